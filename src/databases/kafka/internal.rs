//! What all clients of Kafka depend on: its internal topics, and its controllers.

use super::properties::{
    MINIMUM, OFFSETS_FACTOR, SETTINGS, TRANSACTIONS_FACTOR, TRANSACTIONS_MINIMUM,
    asks_for_transactions,
};
use super::settings::KAFKA;
use crate::cluster::{Dataset, Deployment, Otherwise, Replication, Unknown};
use crate::settings::behaviour::Given;
use crate::topology::{Origin, Role};

/// The topic without which no consumer group works.
pub const OFFSETS: &str = "__consumer_offsets";
pub const TRANSACTIONS: &str = "__transaction_state";
/// The internal topics. Each only exists once a client needs it.
pub const NAMES: [&str; 2] = [OFFSETS, TRANSACTIONS];

/// An internal topic, as brokers would create it.
pub(super) fn topic(name: &str, replicas: Option<Replication>, origin: Origin) -> Dataset {
    let mut dataset = Dataset { name: name.to_owned(), ..Dataset::default() };
    (dataset.replicas, dataset.origins.replicas) = (replicas, origin);
    dataset
}

pub fn unseen_offsets(remedy: &str) -> Unknown {
    let unreplicated = Box::new(topic(OFFSETS, Replication::new(1).ok(), Origin::Given));
    Unknown::new(format!("{OFFSETS} is replicated"), remedy, Otherwise::Needed(unreplicated))
}

/// `log` is the topic of transactions, which a client may need.
pub fn unseen_transactions(log: Dataset) -> Unknown {
    let remedy = format!("describe {TRANSACTIONS}, or add the properties of those that do");
    Unknown::new("no client uses transactions", remedy, Otherwise::Needed(Box::new(log))).stated()
}

pub fn unseen_controllers(remedy: &str) -> Unknown {
    let assumed = "the controllers, or ZooKeeper, survive the same failures";
    Unknown::new(assumed, remedy, Otherwise::Alone(Role::Controller))
}

/// Whether this setting of brokers only concerns an internal topic.
pub(super) fn is_setting(name: &str) -> bool {
    [OFFSETS_FACTOR, TRANSACTIONS_FACTOR, TRANSACTIONS_MINIMUM]
        .iter()
        .any(|index| SETTINGS[*index].of_broker == name)
}

/// Removes a setting of brokers, and returns its last value.
fn take(settings: &mut Given, index: usize) -> Result<Option<Replication>, String> {
    let own = SETTINGS[index].of_broker;
    let last = settings.extract_if(.., |(name, _)| name.eq_ignore_ascii_case(own)).last();
    let parse = |(_, text): (String, String)| {
        let count = text.parse().ok().and_then(|count| Replication::new(count).ok());
        count.ok_or_else(|| format!("{own} `{text}`; expected 1 to 64"))
    };
    last.map(parse).transpose()
}

/// Removes what is open about an internal topic. Returns that topic as the files describe it, or as brokers with these
/// settings would create it, and whether clients are known to need it.
fn take_topic(name: &str, settings: &Given, deployment: &mut Deployment) -> (Dataset, bool) {
    let mut open = None;
    deployment.knowledge.unknowns.retain(|unknown| match &unknown.otherwise {
        Otherwise::Needed(dataset) if dataset.name == name => {
            // That of `unseen_offsets` is only the worst case.
            open = (name == TRANSACTIONS).then(|| Dataset::clone(dataset));
            false
        }
        _ => true,
    });
    let needed = deployment.dependencies.extract_if(.., |dataset| dataset.name == name).last();
    let is_needed = needed.is_some();
    let mut dataset = needed.or(open).unwrap_or_else(|| {
        let mut dataset = topic(name, Some(Replication::default()), Origin::VendorDefault);
        dataset.origins.unmentioned = Origin::VendorDefault;
        if name == TRANSACTIONS {
            let minimum = SETTINGS[TRANSACTIONS_MINIMUM].default;
            dataset.set(SETTINGS[MINIMUM].of_topic, minimum, Origin::VendorDefault);
        }
        dataset
    });
    // It inherits these from the brokers. The topic of transactions has a minimum of its own.
    for setting @ (own, value) in settings {
        let is = |option: &str| KAFKA.setting(option).is_some_and(|setting| setting.is_called(own));
        if name == OFFSETS && (is("min-insync") || is("unclean")) {
            dataset.settings.retain(|old| !KAFKA.is_same_setting(old, setting));
            dataset.set(own, value, Origin::Given);
        }
    }
    (dataset, is_needed)
}

/// Takes the settings of the internal topics out of the given ones. They mean the same as in the file of a broker.
pub(super) fn configure(settings: &mut Given, deployment: &mut Deployment) -> Result<(), String> {
    if let Some(replicas) = take(settings, OFFSETS_FACTOR)? {
        let (mut offsets, _) = take_topic(OFFSETS, settings, deployment);
        offsets.set_replicas(replicas, Origin::Given);
        deployment.dependencies.push(offsets);
    }
    let replicas = take(settings, TRANSACTIONS_FACTOR)?;
    let minimum = take(settings, TRANSACTIONS_MINIMUM)?;
    let asking = settings.extract_if(.., |(name, value)| asks_for_transactions(name, value));
    let is_asked = asking.count() > 0;
    if replicas.is_none() && minimum.is_none() && !is_asked {
        return Ok(());
    }
    let (mut log, is_needed) = take_topic(TRANSACTIONS, settings, deployment);
    if let Some(replicas) = replicas {
        log.set_replicas(replicas, Origin::Given);
    }
    if let Some(minimum) = minimum {
        log.settings.retain(|(name, _)| name != SETTINGS[MINIMUM].of_topic);
        log.set(SETTINGS[MINIMUM].of_topic, minimum, Origin::Given);
    }
    if is_needed || is_asked {
        deployment.dependencies.push(log);
    } else {
        let remedy = "if one does, add --set transactional.id=NAME".to_owned();
        deployment.knowledge.unknowns.push(Unknown { remedy, ..unseen_transactions(log) });
    }
    Ok(())
}
