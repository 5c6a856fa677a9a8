//! The age of the last good backup of each volume and of etcd, which their `CronJob`s record.

use honey_backup::{Volume, etcd};
use honey_connections::clock::now_seconds;
use honey_desired::kubeconfig_address;
use honey_model::{CheckResult, Diagnostic, Fault, State, codes, text::format_age};
use honey_ports::cluster::ObjectName;
use jiff::Timestamp;
use serde_json::{Value, json};

use super::moved_volumes;
use crate::{Env, objects::recorded};

/// The time that a backup may take, in addition to two periods.
const GRACE_SECONDS: i64 = 600;

fn cron_job(namespace: &str, name: &str) -> ObjectName {
    ObjectName {
        api_version: "batch/v1".to_owned(),
        kind: "CronJob".to_owned(),
        namespace: Some(namespace.to_owned()),
        name: name.to_owned(),
    }
}

pub(super) fn etcd_schedule() -> ObjectName {
    cron_job(etcd::NAMESPACE, etcd::SCHEDULE)
}

pub(super) fn schedule(volume: &Volume) -> ObjectName {
    cron_job(&volume.namespace, &volume.schedule_name())
}

/// Records a backup that the schedule did not start.
pub(crate) async fn record(env: &Env, instance: &str, schedule: &ObjectName) -> Result<(), Fault> {
    let now = Timestamp::from_second(now_seconds()).unwrap_or_default().to_string();
    let (context, patch) =
        (env.read_context(&kubeconfig_address(instance)), json!({ "status": { "lastSuccessfulTime": now } }));
    env.cluster(instance).await?.patch_status(&context, schedule, &patch).await
}

/// Returns a check for etcd and each volume of the active `instance`, which fails if its backup is overdue.
pub(crate) async fn checks(env: &Env, state: &State, instance: &str) -> Vec<CheckResult> {
    let Some(backup) = &env.config.backup else { return Vec::new() };
    let (_, period) = backup.period().unwrap_or_default();
    let context = env.read_context(&kubeconfig_address(instance));
    let check = async |(subject, schedule, period, remark): (String, ObjectName, i64, &str)| {
        let live = match async { env.cluster(instance).await?.get(&context, &schedule).await }.await {
            Ok(live) => live.unwrap_or_default(),
            Err(fault) => {
                return CheckResult::from_result(subject, codes::CHECK_NOT_PERFORMED, Err(fault.to_string()));
            }
        };
        let command =
            if schedule.name == etcd::SCHEDULE { "honey etcd snapshot" } else { "honey backup now" };
        let problem = match evaluate(&live, now_seconds(), period) {
            Ok(Some(age)) => return CheckResult::ok(subject, format!("{} old{remark}", format_age(age))),
            Ok(None) => Diagnostic::warning(codes::BACKUP_OVERDUE, "none has been taken yet"),
            Err(why) => Diagnostic::error(codes::BACKUP_OVERDUE, why),
        };
        CheckResult::found(
            subject,
            problem.with_help(format!("`{command}` takes one, or shows why it fails")),
        )
    };
    let of_volume = |volume: Volume| {
        let has_dump = backup.commands(&volume.namespace, &volume.claim).dump.is_some();
        let remark =
            if has_dump { "" } else { "; of live files, so a database needs `dump` under [backup.volumes]" };
        (format!("backup of {volume}"), schedule(&volume), period, remark)
    };
    let etcd = recorded(state, instance)
        .any(etcd::is_schedule)
        .then(|| ("backup of etcd".to_owned(), etcd_schedule(), etcd::PERIOD, ""));
    futures::future::join_all(
        moved_volumes(state, instance).into_iter().map(of_volume).chain(etcd).map(check),
    )
    .await
}

/// Returns the age of the last good backup in seconds, or `None` if the first is not due yet.
fn evaluate(schedule: &Value, now: i64, period: i64) -> Result<Option<i64>, String> {
    let age =
        |pointer| Some(now - schedule.pointer(pointer)?.as_str()?.parse::<Timestamp>().ok()?.as_second());
    let last = age("/status/lastSuccessfulTime");
    match last.or_else(|| age("/metadata/creationTimestamp")) {
        None => Err("its CronJob does not exist; run `honey apply`".to_owned()),
        Some(age) if age > 2 * period + GRACE_SECONDS => {
            Err(format!("overdue: none for {}", format_age(age)))
        }
        Some(_) => Ok(last),
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::evaluate;

    #[test]
    fn backup_is_overdue_after_two_periods_even_if_none_ever_succeeded() {
        let mut schedule = json!({ "metadata": { "creationTimestamp": "1970-01-01T00:00:00Z" } });
        assert_eq!(evaluate(&schedule, 7200, 3600), Ok(None));
        assert!(evaluate(&schedule, 9000, 3600).is_err());
        schedule["status"] = json!({ "lastSuccessfulTime": "1970-01-01T02:00:00Z" });
        assert_eq!(evaluate(&schedule, 9000, 3600), Ok(Some(1800)));
        assert!(evaluate(&schedule, 16_000, 3600).is_err());
    }
}
