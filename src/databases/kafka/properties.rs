//! The properties files of brokers and of clients. The same name means nothing in the file of the wrong one.

use std::collections::BTreeMap;

use crate::files::file::{File, Line, property, without_breaks};
use crate::topology::Origin;

/// A setting of brokers. A truth value is 0 or 1.
pub struct Setting {
    /// Its name for a topic; empty if topics have none.
    pub of_topic: &'static str,
    pub of_broker: &'static str,
    pub default: u64,
}

const fn setting(of_topic: &'static str, of_broker: &'static str, default: u64) -> Setting {
    Setting { of_topic, of_broker, default }
}

pub const SETTINGS: [Setting; 7] = [
    setting("min.insync.replicas", "min.insync.replicas", 1),
    setting("unclean.leader.election.enable", "unclean.leader.election.enable", 0),
    setting("flush.messages", "log.flush.interval.messages", i64::MAX as u64),
    setting("", "default.replication.factor", 1),
    setting("", "offsets.topic.replication.factor", 3),
    setting("", "transaction.state.log.replication.factor", 3),
    setting("", "transaction.state.log.min.isr", 2),
];
pub const MINIMUM: usize = 0;
pub const UNCLEAN: usize = 1;
pub const FLUSH: usize = 2;
pub const FACTOR: usize = 3;
pub const OFFSETS_FACTOR: usize = 4;
pub const TRANSACTIONS_FACTOR: usize = 5;
pub const TRANSACTIONS_MINIMUM: usize = 6;

const VOTERS: &str = "controller.quorum.voters";
/// The names that only a server has, and those that only a client has.
const OF_SERVER: [&str; 7] =
    ["broker.id", "node.id", "process.roles", "log.dirs", "log.dir", "zookeeper.connect", VOTERS];
const OF_CLIENT: [&str; 5] =
    ["acks", "bootstrap.servers", "key.serializer", "value.serializer", "group.id"];
/// A line with one of these in any spelling must be understood.
const KEYWORDS: [&str; 10] = [
    "mininsyncreplicas",
    "uncleanleaderelectionenable",
    "defaultreplicationfactor",
    "offsetstopicreplicationfactor",
    "transactionstatelogreplicationfactor",
    "transactionstatelogminisr",
    "controllerquorumvoters",
    "currentvoters",
    "partitioncount:",
    "isr:",
];

fn is_of_client(name: &str) -> bool {
    OF_CLIENT.contains(&name) || name.starts_with("spring.kafka.") || name == "producer.acks"
}

/// Whether a setting of a producer, of Streams, of Connect or of Spring turns transactions on.
pub(super) fn asks_for_transactions(name: &str, value: &str) -> bool {
    match name.rsplit_once('.') {
        Some((start, "id")) => start.ends_with("transactional") && !value.is_empty(),
        Some((_, "transaction-id-prefix")) => !value.is_empty(),
        Some((_, "guarantee")) => value.starts_with("exactly_once"),
        _ => name == "exactly.once.source.support" && value == "enabled",
    }
}

pub(super) fn is_typical(line: &str) -> bool {
    let is_known =
        |name| OF_SERVER.contains(&name) || SETTINGS.iter().any(|it| it.of_broker == name);
    // Other programs have `acks` and `group.id`, too.
    let is_client = |name: &str| name == "bootstrap.servers" || name.starts_with("spring.kafka.");
    property(line)
        .is_some_and(|(name, _)| is_known(name) || is_client(name) || line.starts_with("acks="))
}

/// The value of one of [`SETTINGS`].
pub(super) fn value(line: Line<'_>, index: usize, text: &str) -> Result<u64, String> {
    match index {
        UNCLEAN => Ok(line.choice(text, &["false", "true"])? as u64),
        _ => line.parse(text, &format!("a number for {}", SETTINGS[index].of_broker)),
    }
}

/// What the files say together.
#[derive(Default)]
pub(super) struct Properties<'a> {
    /// The brokers whose files are given, as far as they have IDs.
    pub(super) brokers: BTreeMap<u32, Line<'a>>,
    pub(super) has_broker_file: bool,
    /// Whether a broker is a controller, too.
    pub(super) is_combined: bool,
    pub(super) has_zookeeper: bool,
    pub(super) racks: BTreeMap<u32, (&'a str, Line<'a>)>,
    /// The controllers with their hosts.
    pub(super) controllers: BTreeMap<u32, (&'a str, Line<'a>)>,
    /// The values that brokers have for each of [`SETTINGS`].
    pub(super) values: [BTreeMap<u64, Origin>; SETTINGS.len()],
    /// The weakest `acks` of any producer, as an index into [`ACKS`].
    pub(super) acks: Option<(usize, Line<'a>)>,
    /// A line with which a client asks for transactions.
    pub(super) transactions: Option<Line<'a>>,
    /// The settings of brokers in the files of clients.
    pub(super) misplaced: Vec<Line<'a>>,
    /// Those in files that do not show whom they belong to.
    pub(super) stray: Vec<(usize, u64, Line<'a>)>,
}

pub const ACKS: [&str; 4] = ["0", "1", "all", "-1"];

type Entry<'a> = (Line<'a>, &'a str, &'a str);

impl<'a> Properties<'a> {
    /// Reads the lines of a file that are not the output of a tool.
    pub(super) fn read(
        &mut self,
        file: File<'a>,
        is_output: impl Fn(Line<'_>) -> bool,
    ) -> Result<(), String> {
        let all: Vec<Entry<'a>> =
            file.properties().filter(|(line, ..)| !is_output(*line)).collect();
        let server = all.iter().find(|(_, name, _)| OF_SERVER.contains(name));
        let client = all.iter().find(|(_, name, _)| is_of_client(name));
        if let Some(((server, ..), (client, ..))) = server.zip(client) {
            return Err(client
                .wrong(client.text, &format!("only the settings of a broker, as in {server}")));
        }
        let mut values: [Vec<(u64, Line<'a>)>; SETTINGS.len()] = Default::default();
        for &(line, name, text) in &all {
            match SETTINGS.iter().position(|setting| setting.of_broker == name) {
                Some(_) if client.is_some() => self.misplaced.push(line),
                Some(index) => values[index].push((value(line, index, text)?, line)),
                None if client.is_some() && name.rsplit('.').next() == Some("acks") => {
                    let acks = (line.choice(text, &ACKS)?, line);
                    self.acks = self.acks.into_iter().chain([acks]).min_by_key(|(index, _)| *index);
                }
                None if name == VOTERS => self.add_controllers(line, text)?,
                None if name == "process.roles" => {}
                None => line.refuse_if_about(
                    &KEYWORDS,
                    "`name=value` with Kafka's own name, or a whole line of its tools",
                )?,
            }
        }
        let roles =
            all.iter().filter(|(_, name, _)| *name == "process.roles").map(|(.., roles)| roles);
        self.is_combined |=
            roles.clone().any(|it| it.contains("broker") && it.contains("controller"));
        let is_controller =
            roles.clone().count() > 0 && roles.clone().all(|it| !it.contains("broker"));
        self.has_zookeeper |= all.iter().any(|(_, name, _)| *name == "zookeeper.connect");
        let asking = all.iter().find(|(_, name, text)| asks_for_transactions(name, text));
        self.transactions = self.transactions.or(asking.map(|(line, ..)| *line));
        let ids = self.add_racks(&all);
        if server.is_none() || is_controller {
            let lines = values.into_iter().enumerate();
            self.stray.extend(
                lines.flat_map(|(index, all)| {
                    all.into_iter().map(move |(it, line)| (index, it, line))
                }),
            );
            return Ok(());
        }
        self.has_broker_file = true;
        for (index, mut lines) in values.into_iter().enumerate() {
            // In the file of one broker, the last line wins. Of concatenated files, one may lack the line.
            if ids.len() <= 1 {
                lines.drain(..lines.len().saturating_sub(1));
            }
            if lines.len() < ids.len().max(1) {
                self.values[index].entry(SETTINGS[index].default).or_insert(Origin::VendorDefault);
            }
            self.values[index]
                .extend(lines.into_iter().map(|(value, line)| (value, line.origin())));
        }
        self.brokers.extend(ids);
        Ok(())
    }

    /// Adds the racks of a file, and returns its IDs.
    fn add_racks(&mut self, all: &[Entry<'a>]) -> Vec<(u32, Line<'a>)> {
        let ids = all.iter().filter(|(_, name, _)| matches!(*name, "node.id" | "broker.id"));
        let mut ids: Vec<_> =
            ids.filter_map(|(line, _, id)| Some((id.parse().ok()?, *line))).collect();
        ids.dedup_by_key(|(id, _)| *id);
        let racks = all.iter().filter(|(_, name, _)| *name == "broker.rack");
        // Otherwise, it is unclear which of several concatenated files has which rack.
        if ids.len() == racks.clone().count() {
            self.racks.extend(
                ids.iter().zip(racks).map(|((id, _), (line, _, rack))| (*id, (*rack, *line))),
            );
        }
        ids
    }

    fn add_controllers(&mut self, line: Line<'a>, text: &'a str) -> Result<(), String> {
        let mut own = BTreeMap::new();
        for voter in text.split(',').map(without_breaks).filter(|voter| !voter.is_empty()) {
            let (id, address) = voter.split_once('@').unwrap_or((voter, ""));
            let host = address.rsplit_once(':').map_or(address, |(host, _)| host);
            own.insert(line.parse(id, "voters such as 1@host:9093")?, (host, line));
        }
        match self.controllers.values().next() {
            Some((_, other)) if !own.keys().eq(self.controllers.keys()) => {
                Err(line.wrong(text, &format!("the same voters as in {other}")))
            }
            _ => {
                self.controllers = own;
                Ok(())
            }
        }
    }
}
