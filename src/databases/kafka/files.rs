//! Kafka: `kafka-topics.sh --describe`, and what tells more about brokers and controllers.

use std::collections::{BTreeMap, BTreeSet};

use serde_json::Value;

use crate::cluster::{Dataset, Deployment, Replication};
use crate::databases::files::file::{File, Line, property};
use crate::databases::files::{Format, note_on};
use crate::model::topology::{Node, NodeOrigins, Origin, Placement, ReplicaSet, Role, Topology};

pub(super) const FORMAT: Format = Format {
    system: "kafka",
    kinds: "`kafka-topics.sh --describe`, optionally with `kafka-cluster.sh list-endpoints`, \
            `kafka-broker-api-versions.sh`, `kafka-metadata-quorum.sh describe --status`, server.properties",
    is_typical,
    read,
};

/// The settings that matter, by their names for a topic and for a broker.
const SETTINGS: [[&str; 2]; 3] = [
    ["min.insync.replicas", "min.insync.replicas"],
    ["unclean.leader.election.enable", "unclean.leader.election.enable"],
    ["flush.messages", "log.flush.interval.messages"],
];
const UNCLEAN: usize = 1;
const BROKER: &str = "the ID of a broker";

fn is_typical(line: &str) -> bool {
    let names = ["Topic", "CurrentVoters", "broker.id", "node.id", "process.roles", "log.dirs"];
    let is_known = |name| names.contains(&name) || SETTINGS.iter().any(|names| names[1] == name);
    property(line).is_some_and(|(name, _)| is_known(name) || name == "controller.quorum.voters")
        || is_endpoints(line)
        || versions(line).is_some()
}

/// Whether it is the head of the table of `list-endpoints`.
fn is_endpoints(line: &str) -> bool {
    line.split_whitespace().take(4).eq(["ID", "HOST", "PORT", "RACK"])
}

/// The ID and the rest of a line such as `host:9092 (id: 1 rack: a isFenced: false) -> (`.
fn versions(line: &str) -> Option<(&str, &str)> {
    line.split_once(") -> ")?.0.split_once(" (id: ")?.1.split_once(" rack: ")
}

#[derive(Default)]
struct Cluster<'a> {
    topics: BTreeMap<&'a str, Topic<'a>>,
    /// Whether each broker in a list of brokers is fenced.
    listed: BTreeMap<u32, (bool, Line<'a>)>,
    racks: BTreeMap<u32, (&'a str, Line<'a>)>,
    controllers: BTreeMap<u32, Line<'a>>,
    /// The values that brokers have for each of `SETTINGS`.
    defaults: [BTreeMap<u64, Line<'a>>; 3],
}

#[derive(Default)]
struct Topic<'a> {
    /// The line with its number of partitions, and that number.
    partition_count: Option<(Line<'a>, usize)>,
    settings: [Option<(u64, Line<'a>)>; 3],
    partitions: BTreeMap<u32, Partition<'a>>,
}

struct Partition<'a> {
    line: Line<'a>,
    leader: Option<u32>,
    replicas: Vec<u32>,
    in_sync: BTreeSet<u32>,
    /// The replicas outside of `in_sync` that may still become the leader.
    eligible: Vec<u32>,
    is_moving: bool,
}

fn read(files: &[File<'_>]) -> Result<Deployment, String> {
    let (mut cluster, mut notes) = (Cluster::default(), Vec::new());
    files.iter().try_for_each(|file| cluster.read(*file))?;
    if cluster.partitions().next().is_none() {
        let path = files[0].path;
        return Err(format!(
            "{path}: found no partitions; expected `kafka-topics.sh --describe`, too"
        ));
    }
    let (ids, nodes): (Vec<u32>, _) = cluster.nodes(&mut notes).into_iter().unzip();
    let datasets = cluster.datasets(&ids, &mut notes)?;
    Ok(Deployment { topology: Topology { nodes }, datasets, notes, ..Deployment::default() })
}

/// The fields of a line about a topic. Tabs do not survive copying, but values have no spaces.
fn fields(line: &str) -> BTreeMap<&str, &str> {
    let (mut fields, mut name) = (BTreeMap::new(), "");
    let mut words = line.split_whitespace().peekable();
    while let Some(word) = words.next() {
        let is_name = |name: &str| name.bytes().all(|byte| byte.is_ascii_alphabetic());
        let mut value = word;
        if matches!(word, "Adding" | "Removing") && words.next_if_eq(&"Replicas:").is_some() {
            (name, value) = (word, "");
        } else if let Some(field) = word.split_once(':').filter(|(name, _)| is_name(name)) {
            (name, value) = field;
        }
        let known = fields.entry(name).or_insert(value);
        if known.is_empty() {
            *known = value;
        }
    }
    fields
}

/// The value of one of `SETTINGS`, where true is 1.
fn value(line: Line<'_>, index: usize, text: &str) -> Result<u64, String> {
    match index {
        UNCLEAN => Ok(line.choice(text, &["false", "true"])? as u64),
        _ => line.parse(text, &format!("a number for {}", SETTINGS[index][0])),
    }
}

impl<'a> Cluster<'a> {
    fn read(&mut self, file: File<'a>) -> Result<(), String> {
        let (mut ids, mut racks, mut in_table) = (Vec::new(), Vec::new(), false);
        for line in file.lines() {
            let words: Vec<&str> = line.text.split_whitespace().collect();
            let is_row = in_table && words.first().is_some_and(|id| id.parse::<u32>().is_ok());
            in_table = is_row || is_endpoints(line.text);
            if is_row {
                self.endpoint(line, &words)?;
            } else if let Some((id, rest)) = versions(line.text) {
                let (rack, fenced) = rest.split_once(" isFenced: ").unwrap_or((rest, ""));
                self.list(line, id, rack, fenced == "true")?;
            } else if let Some((name, text)) = property(line.text) {
                match name {
                    "Topic" => self.topic(line)?,
                    "node.id" | "broker.id" => ids.extend(text.parse::<u32>()),
                    "broker.rack" => racks.push((text, line)),
                    "CurrentVoters" => self.voters(line, text)?,
                    "controller.quorum.voters" => {
                        for voter in text.split(',').filter(|voter| !voter.is_empty()) {
                            let id = voter.split('@').next().unwrap_or_default();
                            self.controllers
                                .insert(line.parse(id, "voters such as 1@host:9093")?, line);
                        }
                    }
                    _ => {
                        if let Some(index) = SETTINGS.iter().position(|names| names[1] == name) {
                            self.defaults[index].insert(value(line, index, text)?, line);
                        }
                    }
                }
            }
        }
        ids.dedup();
        // Otherwise, it is unclear which of several concatenated files has which rack.
        if ids.len() == racks.len() {
            self.racks.extend(ids.into_iter().zip(racks));
        }
        Ok(())
    }

    fn endpoint(&mut self, line: Line<'a>, words: &[&'a str]) -> Result<(), String> {
        match words {
            [id, _, _, _, .., "controller"] => {
                self.controllers.insert(line.parse(id, BROKER)?, line);
            }
            [id, _, _, rack, more @ ..] => {
                self.list(line, id, rack, more.contains(&"fenced"))?;
            }
            _ => return Err(line.wrong(line.text, "ID, host, port and rack")),
        }
        Ok(())
    }

    fn list(
        &mut self,
        line: Line<'a>,
        id: &str,
        rack: &'a str,
        is_fenced: bool,
    ) -> Result<(), String> {
        let id = line.parse(id, BROKER)?;
        self.listed.insert(id, (is_fenced, line));
        self.racks.extend((rack != "null").then_some((id, (rack, line))));
        Ok(())
    }

    /// Reads a list of IDs, or since version 3.9 of objects.
    fn voters(&mut self, line: Line<'a>, text: &str) -> Result<(), String> {
        let wrong = || line.wrong(text, "a list of voters");
        for voter in serde_json::from_str::<Vec<Value>>(text).map_err(|_| wrong())? {
            let id = voter.get("id").unwrap_or(&voter).as_u64().and_then(|id| id.try_into().ok());
            self.controllers.insert(id.ok_or_else(wrong)?, line);
        }
        Ok(())
    }

    fn topic(&mut self, line: Line<'a>) -> Result<(), String> {
        let fields = fields(line.text);
        let field = |name: &str| {
            let wrong = || line.wrong(line.text, &format!("`{name}:` in it"));
            fields.get(name).copied().ok_or_else(wrong)
        };
        let ids = |text: &str| -> Result<Vec<u32>, String> {
            let ids = text.split(',').filter(|id| !matches!(*id, "" | "N/A"));
            ids.map(|id| line.parse(id, BROKER)).collect()
        };
        let topic = self.topics.entry(field("Topic")?).or_default();
        if let Some(count) = fields.get("PartitionCount") {
            topic.partition_count = Some((line, line.parse(count, "a number of partitions")?));
            for (name, text) in field("Configs")?.split(',').filter_map(|one| one.split_once('=')) {
                if let Some(index) = SETTINGS.iter().position(|names| names[0] == name) {
                    topic.settings[index] = Some((value(line, index, text)?, line));
                }
            }
            return Ok(());
        }
        let number = line.parse(field("Partition")?, "the number of a partition")?;
        let partition = Partition {
            line,
            leader: match field("Leader")? {
                "none" | "-1" => None,
                id => Some(line.parse(id, BROKER)?),
            },
            replicas: ids(field("Replicas")?)?,
            in_sync: ids(field("Isr")?)?.into_iter().collect(),
            eligible: ids(field("Elr").unwrap_or_default())?,
            is_moving: fields.contains_key("Adding") || fields.contains_key("Removing"),
        };
        let distinct: BTreeSet<u32> = partition.replicas.iter().copied().collect();
        if distinct.is_empty() || distinct.len() < partition.replicas.len() {
            return Err(line.wrong(field("Replicas")?, "replicas on different brokers"));
        }
        if !partition.in_sync.is_subset(&distinct) {
            return Err(line.wrong(field("Isr")?, "only replicas of the partition to be in sync"));
        }
        match topic.partitions.insert(number, partition) {
            Some(old) if old.line.text != line.text => {
                Err(line.wrong(line.text, &format!("the same as in {}", old.line)))
            }
            _ => Ok(()),
        }
    }

    fn partitions(&self) -> impl Iterator<Item = &Partition<'a>> {
        self.topics.values().flat_map(|topic| topic.partitions.values())
    }

    fn nodes(&self, notes: &mut Vec<String>) -> BTreeMap<u32, Node> {
        // Each broker is in these maps with a line that shows it.
        let mut brokers: BTreeMap<u32, Line<'_>> =
            self.listed.iter().map(|(id, (_, line))| (*id, *line)).collect();
        let (mut working, mut stopped) = (BTreeMap::new(), BTreeMap::new());
        for partition in self.partitions() {
            let shown = |id: &u32| (*id, partition.line);
            for id in &partition.replicas {
                brokers.entry(*id).or_insert(partition.line);
            }
            match partition.leader {
                Some(_) => working.extend(partition.in_sync.iter().map(shown)),
                // Any of them would be the leader if it were up.
                None => {
                    stopped.extend(partition.in_sync.iter().chain(&partition.eligible).map(shown));
                }
            }
        }
        let state = |id: &u32| match (self.listed.get(id), working.get(id), stopped.get(id)) {
            (Some((is_fenced, line)), ..) => (*is_fenced, line.origin()),
            (None, Some(line), _) => (false, line.origin()),
            (None, None, Some(line)) => (true, line.origin()),
            // Lists leave out brokers that are down, unless they are asked for.
            (None, None, None) => (!self.listed.is_empty(), Origin::Assumed),
        };
        let is_down = |id: &u32| state(id).0;
        let unsure = brokers.keys().filter(|id| state(id) == (false, Origin::Assumed));
        note_on(notes, "Brokers that are nowhere in sync count as up", unsure);
        let has_racks = !self.racks.is_empty()
            && brokers.keys().all(|id| self.racks.contains_key(id) || is_down(id));
        let node = |(id, line): (&u32, &Line<'_>)| {
            let is_broker = brokers.contains_key(id);
            let roles =
                [(Role::Voter, is_broker), (Role::Controller, self.controllers.contains_key(id))];
            let mut node = Node {
                roles: roles.into_iter().filter_map(|(role, has)| has.then_some(role)).collect(),
                origins: NodeOrigins::member(line.origin()),
                ..Node::new(id.to_string())
            };
            if let Some((rack, line)) = self.racks.get(id).filter(|_| has_racks) {
                (node.rack, node.origins.rack) = ((*rack).to_owned(), line.origin());
            }
            if is_broker {
                (node.is_down, node.origins.state) = state(id);
            }
            (*id, node)
        };
        let nodes: BTreeMap<u32, Node> =
            brokers.iter().chain(&self.controllers).map(node).collect();
        let unplaced =
            nodes.keys().filter(|id| !self.racks.is_empty() && !self.racks.contains_key(id));
        let text = if has_racks {
            "Nodes without a known rack count as one more rack"
        } else {
            "Racks are left out, as some nodes have no known rack"
        };
        note_on(notes, text, unplaced);
        if self.controllers.is_empty() {
            notes.push(
                "For the controllers, add `kafka-metadata-quorum.sh describe --status`.".to_owned(),
            );
        }
        nodes
    }

    /// `ids` has the IDs of the nodes in ascending order.
    fn datasets(&self, ids: &[u32], notes: &mut Vec<String>) -> Result<Vec<Dataset>, String> {
        let [minimum, unclean, flush] = &self.defaults;
        let weakest = [minimum.first_key_value(), unclean.last_key_value(), flush.last_key_value()];
        let differing = SETTINGS.iter().zip(&self.defaults).filter(|(_, values)| values.len() > 1);
        let text = "Where brokers differ, the weakest value counts";
        note_on(notes, text, differing.map(|(names, _)| names[1]));
        let index = |id: &u32| ids.partition_point(|other| other < id);
        let mut datasets = Vec::new();
        for (name, topic) in &self.topics {
            let Some(widest) = topic.partitions.values().max_by_key(|one| one.replicas.len())
            else {
                continue;
            };
            let set = |(number, one): (&u32, &Partition<'_>)| ReplicaSet {
                lagging: one
                    .replicas
                    .iter()
                    .filter(|id| !one.in_sync.contains(id))
                    .map(index)
                    .collect(),
                ..ReplicaSet::new(
                    format!("{name}-{number}"),
                    one.replicas.iter().map(index).collect(),
                )
            };
            let found = topic.partitions.len();
            if let Some((line, all)) = topic.partition_count.filter(|(_, all)| found < *all) {
                return Err(format!(
                    "{line}: found {found} partitions of {name}; expected all {all}"
                ));
            }
            let mut dataset = Dataset { name: (*name).to_owned(), ..Dataset::default() };
            let replicas = Replication::new(widest.replicas.len());
            let replicas = replicas.map_err(|error| format!("{}: {error}", widest.line))?;
            dataset.set_replicas(replicas, widest.line.origin());
            let placement = Placement::Listed(topic.partitions.iter().map(set).collect());
            dataset.set_placement(placement, widest.line.origin());
            for (index, [name, _]) in SETTINGS.iter().enumerate() {
                let of_brokers = weakest[index].map(|(value, line)| (*value, *line));
                match topic.settings[index].or(of_brokers) {
                    Some((value, line)) if index == UNCLEAN => {
                        dataset.set(name, value == 1, line.origin());
                    }
                    Some((value, line)) => dataset.set(name, value, line.origin()),
                    None => {}
                }
            }
            datasets.push(dataset);
        }
        let mut note = |text, is_meant: &dyn Fn(&Topic<'_>) -> bool| {
            let topics = self.topics.iter().filter(|(_, topic)| is_meant(topic));
            note_on(notes, text, topics.map(|(name, _)| name));
        };
        note("Where min.insync.replicas is not shown, the default of 1 is assumed", &|topic| {
            topic.settings[0].is_none() && minimum.is_empty()
        });
        note("During a reassignment, both old and new replicas count", &|topic| {
            topic.partitions.values().any(|partition| partition.is_moving)
        });
        Ok(datasets)
    }
}
