//! What is wrong, in sentences: what, where, and the next step where there is one.

use honey_model::{Alarm, text::visible};
use serde::Serialize;

/// An alarm with its sentence.
#[derive(Clone, Debug, PartialEq, Serialize)]
pub struct Line {
    /// As data.
    #[serde(flatten)]
    pub alarm: Alarm,
    /// For people.
    pub text: String,
}

/// What puts a singleton right.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Remedy {
    /// An apply of its instance.
    Apply,
    /// The operator, who then ends the unfinished cutover. No apply runs beside that, and it goes neither on nor back while a
    /// singleton runs where it must not.
    EndCutover,
}

impl Line {
    /// An alarm with the next step that works now.
    pub fn new(alarm: Alarm, remedy: Remedy) -> Self {
        let text = sentence(&alarm, remedy);
        Self { alarm, text }
    }
}

impl Remedy {
    /// How a singleton gets this many replicas on these instances.
    fn sets(self, singleton: &str, namespace: &str, instances: &[&String], replicas: u8) -> String {
        let (object, namespace) = (visible(singleton, 120), visible(namespace, 60));
        let change = match singleton.split_once('/') {
            Some(("CronJob", _)) if replicas == 0 => {
                format!(r#"patch {object} -n {namespace} -p '{{"spec":{{"suspend":true}}}}'"#)
            }
            _ => format!("scale {object} -n {namespace} --replicas={replicas}"),
        };
        let command = |instance: &&String| match self {
            Self::Apply => format!("`honey apply --provider {}`", name(instance)),
            Self::EndCutover => format!("`honey kubectl --provider {} {change}`", name(instance)),
        };
        let then = match self {
            Self::Apply => "",
            Self::EndCutover => "; then end the cutover: `honey cutover --resume` or `honey cutover --abort`",
        };
        let commands: Vec<String> = instances.iter().map(command).collect();
        format!("{} sets it to {replicas}{then}", commands.join(" and "))
    }
}

/// One line without a period. Text from outside is bounded and escaped.
fn sentence(alarm: &Alarm, remedy: Remedy) -> String {
    match alarm {
        Alarm::RunUnfinished { run, command, damaged: false } => {
            format!(
                "the run {} was not finished: `{}` goes on; nothing else is applied before that",
                name(run),
                visible(command, 200)
            )
        }
        Alarm::RunUnfinished { run, command, damaged: true } => format!(
            "the run {} was not finished, and nobody can go on from its journal: `{}` sets it aside",
            name(run),
            visible(command, 200)
        ),
        Alarm::CutoverWithoutRun { from, to } => format!(
            "the state is in the middle of a cutover from {0} to {1}, and its run is gone: no singleton may start \
             until `honey cutover --resume` goes on to {1} or `honey cutover --abort` goes back to {0}",
            name(from),
            name(to)
        ),
        Alarm::StateOutdated { instance, active } => format!(
            "{} says that {} is the active instance, and this state does not know it; `honey state recover` \
             records who is active",
            name(instance),
            name(active)
        ),
        Alarm::ClusterUnreachable { instance, why, standby: Some(standby) } => format!(
            "{0}: the cluster does not answer: {1}; `honey node list --provider {0}` shows its servers; where they do not \
             come back, `honey failover --to {2}` switches them off and takes over",
            name(instance),
            visible(why, 300),
            name(standby)
        ),
        Alarm::ClusterSwitchedOff { instance } => format!(
            "{0} was switched off by a failover and has to stay off: it would start its singletons; \
             `honey destroy --provider {0}` and `honey apply --provider {0}` make a standby of it",
            name(instance)
        ),
        Alarm::ClusterUnreachable { instance, why, standby: None } => format!(
            "{0}: the cluster does not answer: {1}; `honey node list --provider {0}` shows its servers",
            name(instance),
            visible(why, 300)
        ),
        Alarm::ActiveUnrecorded { instance } => format!(
            "{} is the active instance, and this state has nothing of it; `honey apply` finds what exists and records it",
            name(instance)
        ),
        Alarm::Incomplete { instance, machines } => format!(
            "{0} is half-built: {machines} machines and no cluster; `honey apply --provider {0}` goes on",
            name(instance)
        ),
        Alarm::NodesMissing { instance, nodes, expected } => format!(
            "{0} is half-built: {nodes} of {expected} nodes are there; `honey apply --provider {0}` brings the \
             others in",
            name(instance)
        ),
        Alarm::NodeNotReady { instance, node, stranger: true } => format!(
            "{0}: node {1}, which is none of honey's, is not Ready; where its machine is gone, \
             `honey kubectl --provider {0} delete node {1}` takes it out; a singleton's pod on it stays until it has the \
             annotation honey.dev/ended=true and is deleted by force",
            name(instance),
            name(node)
        ),
        Alarm::NodeCordoned { instance, node, stranger: true } => format!(
            "{0}: node {1}, which is none of honey's, is cordoned; `honey kubectl --provider {0} uncordon {1}` lets it \
             take pods again",
            name(instance),
            name(node)
        ),
        Alarm::NodeNotReady { instance, node, stranger: false } => format!(
            "{0}: node {1} is not Ready; where it does not come back by itself, `honey node reboot {1} --provider {0}` \
             restarts it",
            name(instance),
            name(node)
        ),
        Alarm::NodeCordoned { instance, node, stranger: false } => format!(
            "{0}: node {1} is cordoned; `honey node uncordon {1} --provider {0}` lets it take pods again",
            name(instance),
            name(node)
        ),
        Alarm::SingletonTwice { singleton, namespace, instances, active } => {
            let others: Vec<&String> = instances.iter().filter(|one| Some(*one) != active.as_ref()).collect();
            format!(
                "{} runs more than once: on {}; {}: {}",
                singleton_name(singleton, namespace),
                list(instances, " and on "),
                may_run(active.as_deref()),
                remedy.sets(singleton, namespace, &others, 0)
            )
        }
        Alarm::SingletonScaled { singleton, namespace, instance, copies } => format!(
            "{} runs {copies} times on {}; {}",
            singleton_name(singleton, namespace),
            name(instance),
            remedy.sets(singleton, namespace, &[instance], 1)
        ),
        Alarm::SingletonElsewhere { singleton, namespace, instance, wanted, pods, active } => format!(
            "{} runs on {} ({wanted} wanted, {pods} pods); {}: {}",
            singleton_name(singleton, namespace),
            name(instance),
            may_run(active.as_deref()),
            remedy.sets(singleton, namespace, &[instance], 0)
        ),
        Alarm::SingletonDown { singleton, namespace, instance, wanted, why } => {
            let because = match (wanted, why.is_empty()) {
                (0, _) => {
                    format!("it is stopped there; `honey apply --provider {}` starts it", name(instance))
                }
                (_, false) => visible(why, 300),
                (_, true) => "no pod of it is Ready".to_owned(),
            };
            format!(
                "{} does not run on the active instance {}: {because}",
                singleton_name(singleton, namespace),
                name(instance)
            )
        }
        Alarm::SingletonStranded { singleton, namespace, instance, pod, node, deleted } => format!(
            "{}: {} has {}",
            name(instance),
            singleton_name(singleton, namespace),
            stranded(instance, namespace, pod, node, *deleted)
        ),
        Alarm::WorkloadFailed { instance, workload, why } => {
            format!("{}: {} failed: {}", name(instance), visible(workload, 120), visible(why, 300))
        }
        Alarm::NameElsewhere { name: full, record_type, recorded, values, leads_to, expected } => {
            let leads_to = leads_to.as_deref().map_or_else(|| "no machine of ours".to_owned(), name);
            let step = match (recorded, expected.as_slice()) {
                (false, _) => "; honey did not make it: remove it where it was made".to_owned(),
                (true, [only]) => {
                    format!("; `honey plan --provider {}` shows what would move it", name(only))
                }
                (true, _) => String::new(),
            };
            format!(
                "{} {} leads to {leads_to} ({}), not to {}{step}",
                visible(full, 120),
                visible(record_type, 10),
                list(values, ", "),
                list(expected, " or ")
            )
        }
        Alarm::NameGone { name: full, record_type } => format!(
            "{} {} leads nowhere: the record is gone; `honey plan` shows what puts it back",
            visible(full, 120),
            visible(record_type, 10)
        ),
        Alarm::CertificateEnds { instance, name: full, left } => format!(
            "{}: the certificate for {} ends in {}, and nobody has renewed it",
            name(instance),
            visible(full, 120),
            visible(left, 20)
        ),
        Alarm::CheckFailed { check, why } => {
            format!("the check of {} fails: {}", visible(check, 200), visible(why, 300))
        }
        Alarm::NamesUnknown { why } => format!(
            "nobody could say where the names lead, they are shown as recorded: {}",
            visible(why, 300)
        ),
    }
}

/// Where the pod of a singleton stays, and how it comes to its end.
fn stranded(instance: &str, namespace: &str, pod: &str, node: &str, deleted: bool) -> String {
    let (instance, namespace, pod, node) = (name(instance), name(namespace), visible(pod, 253), name(node));
    let (how, step) = match deleted {
        true => ("was deleted", format!("`honey apply --provider {instance}` brings a node of honey's back")),
        false => (
            "does not answer",
            format!("`honey node replace {node} --provider {instance}` makes sure of its end"),
        ),
    };
    format!(
        "the pod {pod} on node {node}, which {how}, and no other one starts beside it; {step}; or, once you are sure \
         that its container is gone: `honey kubectl --provider {instance} annotate pod {pod} -n {namespace} \
         honey.dev/ended=true`, then `honey kubectl --provider {instance} delete pod {pod} -n {namespace} --force`"
    )
}

fn name(text: &str) -> String {
    visible(text, 80)
}

fn singleton_name(singleton: &str, namespace: &str) -> String {
    format!("the singleton {} (namespace {})", visible(singleton, 120), visible(namespace, 60))
}

fn may_run(active: Option<&str>) -> String {
    match active {
        Some(active) => format!("only {}, the active instance, may run it", name(active)),
        None => "no instance may run it now".to_owned(),
    }
}

fn list(all: &[String], between: &str) -> String {
    all.iter().map(|one| name(one)).collect::<Vec<_>>().join(between)
}

#[cfg(test)]
mod tests {
    use honey_model::Alarm;

    use super::{Line, Remedy};

    #[test]
    fn beside_an_unfinished_cutover_no_singleton_is_left_to_an_apply() {
        let (worker, namespace) = (|| "Deployment/worker".to_owned(), || "shop".to_owned());
        let (north, south) = (|| "north".to_owned(), || "south".to_owned());
        let twice = Alarm::SingletonTwice {
            singleton: worker(),
            namespace: namespace(),
            instances: vec![north(), south()],
            active: Some(south()),
        };
        let scaled = Alarm::SingletonScaled {
            singleton: worker(),
            namespace: namespace(),
            instance: north(),
            copies: 2,
        };
        let elsewhere = Alarm::SingletonElsewhere {
            singleton: "CronJob/report".to_owned(),
            namespace: namespace(),
            instance: north(),
            wanted: 1,
            pods: 0,
            active: None,
        };
        for (alarm, change) in [
            (twice, "scale Deployment/worker -n shop --replicas=0"),
            (scaled, "scale Deployment/worker -n shop --replicas=1"),
            (elsewhere, r#"patch CronJob/report -n shop -p '{"spec":{"suspend":true}}'"#),
        ] {
            let usual = Line::new(alarm.clone(), Remedy::Apply).text;
            assert!(usual.contains("`honey apply --provider north` sets it to"), "{usual}");
            let text = Line::new(alarm, Remedy::EndCutover).text;
            assert!(text.contains(&format!("`honey kubectl --provider north {change}`")), "{text}");
            assert!(text.ends_with("`honey cutover --resume` or `honey cutover --abort`"), "{text}");
            assert!(!text.contains("honey apply") && !text.contains("--provider south"), "{text}");
        }
    }
}
