//! The age of the last good backup of each volume and of etcd, which their `CronJob`s record.

use honey_backup::{Volume, etcd};
use honey_connections::clock::now_seconds;
use honey_desired::kubeconfig_address;
use honey_model::{CheckResult, Fault, State, codes, text::format_age};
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

fn schedule(volume: &Volume) -> ObjectName {
    cron_job(&volume.namespace, &volume.schedule_name())
}

/// Records a backup that the schedule did not start.
pub(crate) async fn record(env: &Env, instance: &str, volume: &Volume) -> Result<(), Fault> {
    let now = Timestamp::from_second(now_seconds()).unwrap_or_default().to_string();
    let (context, patch) =
        (env.read_context(&kubeconfig_address(instance)), json!({ "status": { "lastSuccessfulTime": now } }));
    env.cluster(instance).await?.patch_status(&context, &schedule(volume), &patch).await
}

/// Returns a check for etcd and each volume of the active `instance`, which fails if its backup is overdue.
pub(crate) async fn checks(env: &Env, state: &State, instance: &str) -> Vec<CheckResult> {
    let Some((_, period)) = env.config.backup.as_ref().and_then(honey_config::schema::Backup::period) else {
        return Vec::new();
    };
    let context = env.read_context(&kubeconfig_address(instance));
    let check = async |(subject, schedule, period): (String, ObjectName, i64)| match async {
        env.cluster(instance).await?.get(&context, &schedule).await
    }
    .await
    {
        Ok(live) => {
            let found = evaluate(&live.unwrap_or_default(), now_seconds(), period);
            CheckResult::from_result(subject, codes::BACKUP_OVERDUE, found)
        }
        Err(fault) => CheckResult::from_result(subject, codes::CHECK_NOT_PERFORMED, Err(fault.to_string())),
    };
    let volumes = moved_volumes(state, instance);
    let volumes = volumes.iter().map(|volume| (format!("backup of {volume}"), schedule(volume), period));
    let etcd = recorded(state, instance)
        .any(etcd::is_schedule)
        .then(|| ("backup of etcd".to_owned(), cron_job(etcd::NAMESPACE, etcd::SCHEDULE), etcd::PERIOD));
    futures::future::join_all(volumes.chain(etcd).map(check)).await
}

fn evaluate(schedule: &Value, now: i64, period: i64) -> Result<String, String> {
    let age =
        |pointer| Some(now - schedule.pointer(pointer)?.as_str()?.parse::<Timestamp>().ok()?.as_second());
    let (age, text) = match (age("/status/lastSuccessfulTime"), age("/metadata/creationTimestamp")) {
        (Some(age), _) => (age, format!("{} old", format_age(age))),
        (None, Some(age)) => (age, "none yet".to_owned()),
        (None, None) => return Err("its CronJob does not exist; run `honey apply`".to_owned()),
    };
    match age > 2 * period + GRACE_SECONDS {
        true => Err(format!("overdue: {text}; `honey backup now` or `honey etcd snapshot` shows why")),
        false => Ok(text),
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::evaluate;

    #[test]
    fn backup_is_overdue_after_two_periods_even_if_none_ever_succeeded() {
        let mut schedule = json!({ "metadata": { "creationTimestamp": "1970-01-01T00:00:00Z" } });
        assert_eq!(evaluate(&schedule, 7200, 3600).as_deref(), Ok("none yet"));
        assert!(evaluate(&schedule, 9000, 3600).is_err());
        schedule["status"] = json!({ "lastSuccessfulTime": "1970-01-01T02:00:00Z" });
        assert_eq!(evaluate(&schedule, 9000, 3600).as_deref(), Ok("30 min old"));
        assert!(evaluate(&schedule, 16_000, 3600).is_err());
    }
}
