//! Translates configurations of real systems, in their own terms, to workloads.
//!
//! Each system, or family of systems, has a table of its settings ([`Settings`]), its own rule for which nodes
//! serve reads and writes, and a function that translates the settings to the protocol that it implements. Failures
//! survived come from the rule. The protocol shows what the settings can guarantee at best, and runs histories.

mod assumptions;
pub mod behaviour;
mod datasets;
pub mod logs;
mod manager;
mod model;
pub mod protocol;
pub(crate) mod quorum_store;
pub mod registry;
pub(crate) mod safe;
mod style;
pub mod table;
pub mod uses;
mod variant;

pub use assumptions::Assumption;
pub use behaviour::Growth;
pub use manager::Manager;
pub use model::{Model, waiting_for};
pub(crate) use model::{led_from_outside, modelled_nodes};
pub use quorum_store::QuorumStore;
pub use safe::SafeSetting;
pub use style::{PlainStore, STYLE, Style};
pub use table::{DatabaseSetting, DatabaseSettings, Settings, Value};
pub use variant::Variant;

use std::borrow::Cow;

use quorate_harness::promise::{
    Condition, Hazards, Promise, Survived, keeps_acknowledged, promise,
};
use quorate_harness::protocol::{Configuration, Durability, Reads};

use crate::cluster::Replication;
use crate::{MODELLED_SYSTEMS, driver};

/// The name of plain N, R and W as a database.
pub const PLAIN_QUORUMS: &str = "quorums";

/// A configuration in the terms of a system. Missing settings have the system's defaults.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct DatabaseConfig {
    /// The system.
    pub system: String,
    /// The number of replicas and their data centres.
    pub replicas: Replication,
    /// Settings and their values. A setting is named after its option, such as `read`, or as in the system, such as
    /// `min.insync.replicas`.
    pub settings: Vec<(String, String)>,
}

/// How a system differs from the cluster that models it.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
pub struct Differences {
    /// It refuses reads when it refuses writes.
    pub refuses_reads: bool,
    /// It buffers acknowledged writes in memory, so a process that dies loses them.
    pub buffers_writes: bool,
    /// Why clients see less than the cluster guarantees.
    pub weaker: Option<Weaker>,
    /// Always `None`: [`DatabaseSettings::survived`] has the failures that the system survives.
    pub survived: Option<Survived>,
}

/// Why clients of a system see less than the cluster that models it guarantees.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Weaker {
    /// A client's reads may be answered by a different replica each time.
    AnyReplica,
    /// A client's reads are answered by whichever node considers itself the leader.
    AnyLeader,
    /// Other nodes stand in for replicas that do not respond.
    SloppyQuorums,
}

impl Differences {
    /// What remains of a guarantee of the cluster.
    pub(crate) fn apply(self, promise: Promise) -> Promise {
        let Some(weaker) = self.weaker else { return promise };
        let (condition, because, reason) = match (weaker, promise.condition) {
            (Weaker::AnyReplica, Condition::Sequential) => (
                Condition::Eventual,
                "each read may be answered by another replica, which may lag behind",
                "A client may read an older state than before, and miss its own writes.",
            ),
            (Weaker::AnyLeader, Condition::Sequential) => (
                Condition::Eventual,
                "a leader that has been replaced can still answer reads",
                "A deposed leader that has not learned of its successor returns old values, also to a client that \
                 has read newer ones.",
            ),
            (
                Weaker::SloppyQuorums,
                Condition::WeaklyRegular | Condition::ConvergentWeaklyRegular,
            ) => (
                Condition::StrongEventual,
                "other nodes stand in for replicas that do not respond, so a read may miss a completed write",
                "Replicas merge concurrent values, and receive what the other nodes have once they respond again.",
            ),
            _ => return promise,
        };
        Promise { condition, because: because.into(), rule: None, reason: reason.into(), ..promise }
    }
}

/// The translation of a configuration.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Translation {
    /// The table `cluster` of a workload, as TOML.
    pub cluster: String,
    /// Caveats about the configuration.
    pub remarks: Vec<&'static str>,
    /// How the system differs from that cluster.
    pub differences: Differences,
}

impl Settings {
    /// Finds a system by name, by a usual one such as `pg`, or by a unique prefix such as `postgres`.
    pub fn named(name: &str) -> Option<&'static Self> {
        const SHORTEST: usize = 4;
        if name.contains(['.', '/', ' ']) {
            return registry::named(name);
        }
        let name = name.to_ascii_lowercase();
        // `QUORUM` is a level, and no short name of plain quorums.
        let mut alike = MODELLED_SYSTEMS
            .iter()
            .copied()
            .filter(|system| system.name.starts_with(&name) && system.name != PLAIN_QUORUMS);
        let exact = MODELLED_SYSTEMS
            .iter()
            .copied()
            .find(|system| system.name == name || system.behaviour.usual_names.contains(&&*name));
        exact.or_else(|| {
            let first = alike.next().filter(|_| name.len() >= SHORTEST);
            first.filter(|_| alike.next().is_none())
        })
    }

    /// Like [`Self::named`], with an error that lists all systems.
    pub fn find(name: &str, replicas: Option<&Replication>) -> Result<&'static Self, String> {
        let replicas = replicas.cloned().unwrap_or_default();
        DatabaseConfig { system: name.to_owned(), replicas, settings: Vec::new() }
            .choice()
            .map(|choice| choice.system)
    }

    /// A description of all settings, with their options and values.
    pub fn help(&self, n: u16) -> String {
        if self.settings.is_empty() {
            return "none".to_owned();
        }
        let help = |setting: &DatabaseSetting| {
            let option = setting.option();
            match (setting.is_flag(), option.ends_with(setting.name())) {
                (true, _) => format!("{option} ({})", setting.written),
                (false, true) => format!("{option}: {}", setting.expected(n)),
                (false, false) => {
                    format!("{option} ({}): {}", setting.name(), setting.expected(n))
                }
            }
        };
        self.settings.iter().map(help).collect::<Vec<_>>().join("; ")
    }
}

impl DatabaseConfig {
    /// Resolves the settings to one value each.
    ///
    /// # Errors
    /// If the system, a setting or a value is unknown, with the known ones.
    pub fn choice(&self) -> Result<DatabaseSettings<'_>, String> {
        let Some(system) = Settings::named(&self.system) else {
            if let Some((system, Variant { name, meaning, .. })) = Variant::named(&self.system) {
                return Err(format!(
                    "{name} is {meaning}, which this command cannot set up; expected {}, `quorate explain {name}`, or \
                     --connect with the URL of a cluster that already runs",
                    system.name
                ));
            }
            let names: Vec<&str> = MODELLED_SYSTEMS.iter().map(|system| system.name).collect();
            let names = names.join(", ");
            let real = driver::named(&self.system).map(|_| {
                "; `quorate systems` says what it guarantees, and `quorate run --system` runs it"
            });
            let real = real.unwrap_or_default();
            return Err(format!(
                "unknown system `{}`; expected one of {names}{real}. For another one with quorums, ask with its numbers \
                 of replicas, such as `quorate explain --n {} --r 1 --w 2`. Add `--style last-write-wins` if timestamps \
                 order its writes, or `--style atomic` if it has version counters and its reads write back",
                self.system,
                self.replicas.total().max(2)
            ));
        };
        let n = self.replicas.total();
        let fault =
            |problem: String| format!("{}: {problem}; settings: {}", system.name, system.help(n));
        let defaults = system.settings.iter().map(|setting| setting.default_for(n));
        let mut values: Vec<Value> = defaults.collect();
        let mut given = vec![false; values.len()];
        let mut settings = Cow::Borrowed(&self.settings);
        if let Some(manager) = system.behaviour.manager {
            (manager.translate)(&Vec::new(), settings.to_mut()).map_err(fault)?;
        }
        for (name, text) in settings.iter() {
            for (index, value) in system.resolve(name, text, n, &settings).map_err(fault)? {
                if std::mem::replace(&mut given[index], true) {
                    return Err(fault(self.given_twice(system, name)));
                }
                values[index] = value;
            }
        }
        Ok(DatabaseSettings { system, replicas: &self.replicas, values })
    }

    /// The problem with a setting that was already given, perhaps as part of a mode.
    fn given_twice(&self, system: &Settings, name: &str) -> String {
        let mut problem = format!("`{name}` is given twice");
        for row in self.settings.iter().filter_map(|(name, text)| system.mode(name, text)) {
            let settings: Vec<String> =
                row.settings.iter().map(|(name, value)| format!("{name}={value}")).collect();
            if row.settings.iter().any(|(_, value)| *value != row.mode) {
                problem += &format!(
                    " (--{} {} stands for {})",
                    row.option,
                    row.mode,
                    settings.join(" and ")
                );
            }
        }
        problem
    }
}

impl DatabaseSettings<'_> {
    /// Translates the configuration to a cluster.
    ///
    /// # Errors
    /// If the settings contradict each other.
    pub fn translate(&self) -> Result<Translation, String> {
        self.model().map(Translation::from)
    }

    /// The simulated cluster that models these settings; fails if they contradict each other.
    pub fn model(&self) -> Result<Model, String> {
        let fault = |problem| format!("{}: {problem}", self.system.name);
        let mut model = (self.system.translate)(self).map_err(fault)?;
        // A model with further nodes, such as stand-ins for a sloppy quorum, has no data centre for them.
        if self.replicas.centres().len() > 1 && model.nodes == self.n() {
            model.data_centres = self.replicas.centres().to_vec();
        }
        if model.durability == Some(Durability::AckBeforeSync) {
            let buffers = model.differences.buffers_writes;
            model.remarks.push(if buffers { BUFFERED } else { UNSYNCED });
        }
        Ok(model)
    }

    /// Whether its levels depend on the data centre of the client.
    pub fn spans_data_centres(&self) -> bool {
        self.system.behaviour.counts_by_region && self.replicas.centres().len() > 1
    }

    /// Whether the guarantee itself says how to strengthen it, so that no other settings are tried.
    pub fn has_own_remedy(&self) -> bool {
        self.spans_data_centres() || self.system.behaviour.protocol.is_some()
    }

    /// Whether advice may lead from `old` to these settings.
    pub fn is_advised_after(&self, old: &Self) -> bool {
        let behaviour = &self.system.behaviour;
        if (behaviour.has_transactions)(old) {
            return (behaviour.has_transactions)(self);
        }
        let suits_manager = old.manager().is_none_or(|manager| (manager.is_advised)(old, self));
        self.values == old.values || (behaviour.is_advised)(self) && suits_manager
    }

    /// The guarantee, given the translation.
    pub fn promise_of(
        &self,
        config: &Configuration,
        differences: Differences,
        hazards: Hazards,
    ) -> Promise {
        let lost_unsynced = hazards.lost_unsynced || differences.buffers_writes;
        let mut promise = differences.apply(promise(config, Hazards { lost_unsynced, ..hazards }));
        if self.system.behaviour.converges_after_crashes
            && promise.condition == Condition::WrittenValues
            && !hazards.wiped
            && matches!(config.reads, Reads::Uncommitted | Reads::AnyUncommitted)
        {
            promise.condition = Condition::Eventual;
            promise.because = "a write is acknowledged while it is only in memory".into();
            promise.reason =
                "A crash can undo it. The members then agree on the log of the next primary."
                    .into();
        }
        // Beside plain reads, the model has plain writes, and so its remedy would give up the transactions.
        let behaviour = &self.system.behaviour;
        if (behaviour.has_transactions)(self)
            && !(behaviour.is_advised)(self)
            && !promise.remedy.is_empty()
        {
            "read and write at SERIAL".clone_into(&mut promise.remedy);
        }
        let rolls_back =
            promise.condition == Condition::Eventual && keeps_acknowledged(config) == Some(false);
        if rolls_back && config.n != self.n() {
            // The reason of the protocol would count the nodes of the model.
            promise.because = "a replica that lacks acknowledged writes may take over".into();
            promise.reason = "The other replicas then roll these writes back.".into();
        }
        (self.system.behaviour.reword)(self, promise)
    }
}

pub const CLOCKS: &str = "Versions are clock timestamps: clock skew can lose acknowledged writes.";
pub const NO_WRITE_BACK: &str =
    "Without read_repair=BLOCKING, reads may go backwards while a write is in progress.";

const BUFFERED: &str =
    "Writes are acknowledged while they are only in memory: a process that dies loses them.";
const UNSYNCED: &str =
    "Writes are acknowledged before they are on disk: a power failure may lose them.";

pub(crate) const ONE_SERVER: &str =
    "one server orders all reads and writes, and there is no failover";

/// Whether a remark only repeats an assumption.
pub fn is_assumption(remark: &str) -> bool {
    [CLOCKS, UNSYNCED].contains(&remark)
}

pub fn majority(n: u16) -> u16 {
    n / 2 + 1
}

#[cfg(test)]
mod tests {
    use super::*;

    fn translated(system: &str, n: &str, settings: &[(&str, &str)]) -> Result<String, String> {
        let terms = DatabaseConfig {
            system: system.to_owned(),
            replicas: n.parse()?,
            settings: settings
                .iter()
                .map(|(name, value)| ((*name).into(), (*value).into()))
                .collect(),
        };
        Ok(terms.choice()?.translate()?.cluster)
    }

    #[test]
    fn levels_are_counts() {
        for (level, r) in [("ONE", 1), ("two", 2), ("QUORUM", 2), ("local-quorum", 2), ("ALL", 3)] {
            let cluster = translated("cassandra", "3", &[("read", level)]).expect("it is known");
            assert!(cluster.contains(&format!("r = {r}\nw = 2\n")), "{level}");
        }
    }

    #[test]
    fn what_a_system_does_not_know_is_refused_with_what_it_knows() {
        for (system, settings, expected) in [
            ("etcd", &[("write", "quorum")][..], "etcd: unknown setting `write`; settings: --read"),
            ("etcd", &[("read", "stale")], "read `stale`; expected serializable or linearizable"),
            ("ceph", &[("min_size", "4")], "min_size `4`; expected 1 to 3"),
            ("kafka", &[("write", "1"), ("acks", "all")], "`acks` is given twice"),
            ("scylla", &[("read", "EACH_QUORUM")], "only for writes"),
            ("postgresql", &[("synchronous_standby_names", "ANY 2 (s1)")], "only 1 can confirm"),
        ] {
            let error = translated(system, "3", settings).expect_err("it is unknown");
            assert!(error.contains(expected), "{error}");
        }
    }
}
