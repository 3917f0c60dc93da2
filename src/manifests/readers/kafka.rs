//! Kafka in a repository: its containers, and what all its descriptions have in common.

mod containers;
mod strimzi;
mod terraform;
mod topics;

use std::collections::BTreeMap;

use quorate_databases::cluster::{Dataset, Deployment, Otherwise, Replication, Unknown};
use quorate_databases::kafka::internal;
use quorate_databases::kafka::properties::{
    ACKS, FACTOR, FLUSH, MINIMUM, OFFSETS_FACTOR, SETTINGS, TRANSACTIONS_FACTOR,
    TRANSACTIONS_MINIMUM, UNCLEAN,
};
use quorate_databases::topology::{Node, Origin, Placement, Spread};

use crate::clients::applications::Application;
use crate::clients::{Claim, Evidence};
use crate::members::described;
use crate::reader::Reader;
use crate::tree::{Tree, last};

pub(super) const READER: Reader = Reader {
    database: &quorate_databases::kafka::DATABASE,
    words: &["kafka", "msk", "bootstrap.servers"],
    directories: containers::directories,
    clusters: |repository| {
        let of_strimzi = strimzi::clusters(repository).into_iter();
        (containers::clusters(repository).into_iter())
            .chain(of_strimzi.map(|cluster| cluster.managed_by("Strimzi")))
            .chain(terraform::clusters(repository))
            .collect()
    },
    is_of_client: |name, value| {
        is_acks(name)
            || channel(name, value).is_some()
            || uses_transactions(name, value)
            || ["bootstrap.servers", "spring.kafka.bootstrap.servers"].contains(&name)
    },
    decisive: &["insync.replicas", "INSYNC_REPLICAS", "ELECTION_ENABLE", "election.enable"],
    add_clients,
    driver_words: &["sarama"],
    is_in_code: topics::is_created,
    add_code: topics::add,
    ..Reader::BASE
};

/// The name of the dataset that stands for topics with the brokers' defaults, beside topics that are declared.
const OTHERS: &str = "other topics";

const DEFAULTS: &str = "topics have the brokers' defaults";
const NO_TOPIC: &str = "No file declares a topic, so this is about one with the brokers' defaults, such as default.replication.factor.";

fn is_acks(name: &str) -> bool {
    // Beats and the OpenTelemetry Collector ignore or refuse a plain `acks`.
    if ["output.kafka.", "exporters.kafka"].iter().any(|start| name.starts_with(start)) {
        return name.ends_with(".required.acks");
    }
    ["acks", "request.required.acks"].contains(&name)
        || name.rsplit('.').next() == Some("acks")
            && ["kafka", "producer", "mp.messaging"].iter().any(|word| name.contains(word))
}

/// The start of the settings of an outgoing channel of Quarkus, if this is one of them.
fn channel<'a>(name: &'a str, value: &Tree) -> Option<&'a str> {
    let start = name
        .strip_suffix("topic")
        .or(name.strip_suffix("connector").filter(|_| value.is("smallrye-kafka")));
    start.filter(|_| name.contains("mp.messaging.outgoing."))
}

fn uses_transactions(name: &str, value: &Tree) -> bool {
    let has_id =
        ["transactional.id", "transaction.id.prefix"].iter().any(|end| name.ends_with(end));
    has_id && !value.text().is_empty()
        || name.ends_with("processing.guarantee") && value.text().starts_with("exactly_once")
}

/// The `acks` of each producer counts for all topics, since no file says which it writes to.
#[expect(clippy::unnecessary_wraps, reason = "the table of readers has this signature")]
fn add_clients(
    deployment: &mut Deployment,
    applications: &[Application],
) -> Result<Vec<Claim>, String> {
    let mut claims = Vec::new();
    for Application { settings, .. } in applications {
        let has_acks = |start: &str| {
            let covers = |other: &str| other.starts_with(start) || !other.contains(".outgoing.");
            settings.iter().any(|(other, _)| is_acks(other) && covers(other))
        };
        for (name, value) in settings {
            let evidence = match value.choice("acks", &ACKS) {
                // Unlike Kafka's own client, Quarkus has this default.
                _ if channel(name, value).is_some_and(|start| !has_acks(start)) => {
                    Evidence::Unset("1")
                }
                _ if !is_acks(name) => continue,
                Ok(Some("-1")) => Evidence::Configured("all"),
                Ok(Some(acks)) => Evidence::Configured(acks),
                Ok(None) => continue,
                Err(_) => Evidence::Open,
            };
            claims.push(Claim::new("acks", value, evidence));
        }
    }
    let mut settings = applications.iter().flat_map(|application| &application.settings);
    if settings.any(|(name, value)| uses_transactions(name, value)) {
        let log = |unknown: &Unknown| match &unknown.otherwise {
            Otherwise::Needed(log) if log.name == internal::TRANSACTIONS => {
                Some(Dataset::clone(log))
            }
            _ => None,
        };
        deployment.dependencies.extend(deployment.knowledge.unknowns.iter().filter_map(log));
        deployment.knowledge.unknowns.retain(|unknown| log(unknown).is_none());
    }
    Ok(claims)
}

/// A topic that a file declares.
#[derive(Debug, Clone)]
struct Topic {
    name: String,
    replicas: Tree,
    settings: Vec<(String, Tree)>,
}

/// The settings of one kind of broker, by Kafka's own names.
#[derive(Debug, Clone, Default)]
struct Broker {
    settings: Vec<(String, Tree)>,
    /// The defaults that differ from Kafka's, by the index of their setting.
    defaults: Vec<(usize, u64)>,
}

fn value(index: usize, value: &Tree) -> Result<Option<u64>, String> {
    let name = SETTINGS[index].of_broker;
    Ok(if index == UNCLEAN {
        value.truth(name)?.map(u64::from)
    } else {
        value.number(name)?.map(|it| it as u64)
    })
}

/// Brokers with the topics that are declared for them. Without brokers, their settings are unknown.
struct Kafka<'a> {
    brokers: &'a [Broker],
    topics: &'a [Topic],
}

impl Kafka<'_> {
    /// The values of a setting on all brokers, in ascending order.
    fn values(&self, index: usize) -> Result<Vec<(u64, Origin)>, String> {
        let of_broker = |broker: &Broker| {
            let set = last(&broker.settings, SETTINGS[index].of_broker, &Tree::default());
            let default = broker
                .defaults
                .iter()
                .find(|(own, _)| *own == index)
                .map_or(SETTINGS[index].default, |it| it.1);
            Ok((value(index, &set)?.unwrap_or(default), set.origin_or_default()))
        };
        let mut all = self.brokers.iter().map(of_broker).collect::<Result<Vec<_>, String>>()?;
        all.extend(all.is_empty().then_some((SETTINGS[index].default, Origin::Assumed)));
        all.sort_by_key(|(value, _)| *value);
        Ok(all)
    }

    /// A topic with its own settings, or else the weakest ones of any broker. `factor` is the setting for its replicas.
    fn dataset(&self, topic: &Topic, factor: usize) -> Result<Dataset, String> {
        let mut dataset = Dataset { name: topic.name.clone(), ..Dataset::default() };
        let (count, origin) = if topic.replicas.exists() && !topic.replicas.is("-1") {
            (
                topic.replicas.count("the replication factor")?.unwrap_or(1) as u64,
                topic.replicas.origin(),
            )
        } else {
            self.values(factor)?.remove(0)
        };
        dataset.set_replicas(
            Replication::new(count as usize).map_err(|error| format!("{origin}: {error}"))?,
            origin,
        );
        dataset.origins.placement = Origin::VendorDefault;
        for index in [MINIMUM, UNCLEAN, FLUSH] {
            let (name, mut values) = (SETTINGS[index].of_topic, self.values(index)?);
            let own = last(&topic.settings, name, &Tree::default());
            if let Some(value) = value(index, &own)? {
                values = vec![(value, own.origin())];
            }
            let (weakest, strictest) = (
                &values[if index == MINIMUM { 0 } else { values.len() - 1 }],
                values[values.len() - 1].0,
            );
            match index {
                UNCLEAN if weakest.0 == 1 => dataset.set(name, true, weakest.1.clone()),
                _ if weakest.0 == SETTINGS[index].default => {
                    dataset.set_origin(name, weakest.1.clone());
                }
                _ => dataset.set(name, weakest.0, weakest.1.clone()),
            }
            dataset
                .strictest
                .extend((strictest != weakest.0).then(|| (name.to_owned(), strictest.to_string())));
        }
        Ok(dataset)
    }

    /// The cluster on these nodes. Unless `knows_racks`, the brokers do not spread replicas over their zones.
    fn deployment(&self, nodes: Vec<Node>, knows_racks: bool) -> Result<Deployment, String> {
        let mut deployment = described("kafka", nodes);
        let plain = |name: &str| Topic {
            name: name.to_owned(),
            replicas: Tree::default(),
            settings: Vec::new(),
        };
        deployment.datasets.clear();
        let mut counts = BTreeMap::<&String, usize>::new();
        self.topics.iter().for_each(|topic| *counts.entry(&topic.name).or_default() += 1);
        let mut seen = BTreeMap::<_, usize>::new();
        for topic in self.topics {
            // Files for different environments may each declare it, and findings are told apart by name.
            let (is_twice, path) = (counts[&topic.name] > 1, &topic.replicas.path);
            let number = seen.entry((&topic.name, path)).and_modify(|it| *it += 1).or_insert(1);
            let place =
                if *number == 1 { path.to_string() } else { format!("{path}, variant {number}") };
            let topic = &Topic {
                name: if is_twice {
                    format!("{} ({place})", topic.name)
                } else {
                    topic.name.clone()
                },
                ..topic.clone()
            };
            match self.dataset(topic, FACTOR) {
                Ok(dataset) => deployment.datasets.push(dataset),
                Err(why) if self.topics.len() == 1 => return Err(why),
                Err(why) => deployment.knowledge.unknowns.push(
                    Unknown::opaque(format!("{} is safe", topic.name), why)
                        .keyed(format!("topic {}", topic.name)),
                ),
            }
        }
        if deployment.datasets.is_empty() {
            deployment.datasets.push(self.dataset(&plain(""), FACTOR)?);
            deployment
                .knowledge
                .unknowns
                .push(Unknown::opaque(DEFAULTS, "add the files that declare topics").stated());
            deployment.notes.push(NO_TOPIC.to_owned());
            let is_off =
                |it: &Broker| last(&it.settings, "auto.create.topics.enable", &Tree::default());
            let switch =
                self.brokers.iter().map(is_off).find(|it| it.text().eq_ignore_ascii_case("false"));
            if let Some(switch) =
                switch.filter(|_| deployment.datasets[0].origins.replicas == Origin::VendorDefault)
            {
                let unknown = switch.doubt(
                    "the topics are safe, which no broker creates by itself",
                    "add the files that declare them",
                );
                topics::assume_safe_topic(&mut deployment);
                deployment.knowledge.unknowns.push(unknown.keyed("undeclared-topics"));
            }
        } else if matches!(self.values(FACTOR)?[0].1, Origin::File { .. }) {
            deployment.datasets.push(self.dataset(&plain(OTHERS), FACTOR)?);
        }
        if self.brokers.is_empty() {
            let remedy = "add the file with the brokers";
            deployment.knowledge.settled_by(&["min-insync", "unclean", "replicas"], remedy);
            deployment.knowledge.unknowns.push(internal::unseen_offsets(remedy).stated());
        } else {
            deployment.dependencies.push(self.dataset(&plain(internal::OFFSETS), OFFSETS_FACTOR)?);
            let mut log = self.dataset(&plain(internal::TRANSACTIONS), TRANSACTIONS_FACTOR)?;
            let (minimum, origin) = self.values(TRANSACTIONS_MINIMUM)?.pop().unwrap_or_default();
            log.strictest.clear();
            log.settings.retain(|(name, _)| name != SETTINGS[MINIMUM].of_topic);
            log.set(SETTINGS[MINIMUM].of_topic, minimum, origin);
            deployment.knowledge.unknowns.push(internal::unseen_transactions(log));
        }
        for dataset in deployment
            .datasets
            .iter_mut()
            .chain(&mut deployment.dependencies)
            .filter(|_| !knows_racks)
        {
            dataset.set_placement(Placement::Spread(Spread::Anywhere), Origin::VendorDefault);
        }
        Ok(deployment)
    }
}
