//! The topics that only scripts and source files show.

use quorate_databases::cluster::{Deployment, Replication};
use quorate_databases::kafka::properties::{MINIMUM, SETTINGS};
use quorate_databases::topology::Origin;

use super::{DEFAULTS, NO_TOPIC};
use crate::tree::Tree;

pub(super) fn is_created(line: &str) -> bool {
    let calls = [
        "NewTopic(",
        "TopicBuilder.name(",
        "createTopics(",
        "CreateTopics(",
        "CreateTopic(",
        "CreateTopicsAsync(",
        "create_topics(",
    ];
    calls.iter().any(|call| line.contains(call))
        || line.split_whitespace().any(|word| word == "--create")
}

pub(super) fn add(deployment: &mut Deployment, line: &Tree) {
    let assumed = format!("the topics that {} creates are safe", line.origin());
    let remedy = "review their replication factor and min.insync.replicas, and accept this finding";
    let unknown = line.doubt(assumed, remedy).keyed(format!("code {} topics", line.path));
    // The first such line of a file stands for the others.
    if deployment.knowledge.unknowns.iter().all(|known| known.key != unknown.key) {
        deployment.knowledge.unknowns.push(unknown);
    }
    assume_safe_topic(deployment);
}

/// If no topic is declared, the one that stands in for the real ones must not be the cause of a failure.
pub(super) fn assume_safe_topic(deployment: &mut Deployment) {
    if !deployment.notes.iter().any(|note| note == NO_TOPIC) {
        return;
    }
    deployment.notes.retain(|note| note != NO_TOPIC);
    deployment.knowledge.unknowns.iter_mut().filter(|it| it.assumed == DEFAULTS).for_each(|it| {
        "topics have up to three replicas, of which two must be in sync"
            .clone_into(&mut it.assumed);
    });
    let brokers = deployment.topology.such(quorate_databases::topology::Node::has_data).len();
    let (topic, count) =
        (&mut deployment.datasets[0], if brokers == 0 { 3 } else { brokers.min(3) });
    if topic.replicas.as_ref().is_some_and(|it| usize::from(it.total()) < count) {
        topic.replicas = Replication::new(count).ok();
    }
    let minimum = SETTINGS[MINIMUM].of_topic;
    if count > 1 && topic.settings.iter().all(|(name, _)| name != minimum) {
        topic.set(minimum, 2, Origin::VendorDefault);
    }
}
