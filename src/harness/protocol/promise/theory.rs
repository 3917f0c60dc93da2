//! What theory guarantees for a configuration, and why.

use quorate_checker::{Anomaly, Consistency, Isolation};
use serde::Serialize;

use super::quorums::believed_alive;
use super::{data_centres, reads_meet_writes, writes_meet_writes};
use crate::protocol::{Configuration, Durability, Object, Timestamps};
use crate::quorum::{Intersection, ReadWriteSystem, TooMany};
use crate::support::wording::counted;

/// A consistency condition on each register, weaker ones first.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize)]
#[serde(rename_all = "kebab-case")]
pub enum Condition {
    /// Nothing at all: a read may return a value that was never written.
    #[serde(rename = "nothing-at-all")]
    NoGuarantee,
    /// Only that values come from writes: an acknowledged write may be lost, or visible at some nodes only.
    #[serde(rename = "nothing")]
    WrittenValues,
    /// Once writes stop, all clients eventually read the same value (Vogels, "Eventually consistent", 2009).
    Eventual,
    /// Replicas that have received the same updates are equal, and once updates stop, all replicas eventually have all
    /// acknowledged ones (Shapiro et al., 2011).
    StrongEventual,
    /// Queues: every acknowledged element is eventually delivered, possibly more than once and in any order.
    AtLeastOnce,
    /// Queues: the same, and no element is delivered twice.
    ExactlyOnce,
    /// Logs: every acknowledged record stays in the log at one offset, after those acknowledged before it was sent.
    Durable,
    /// Generators and echoes: no identifier is returned twice, and every number that a client sends comes back.
    /// Banks and predicates: their invariant holds.
    Correct,
    /// All operations have one total order that preserves the order of each client (Lamport, "How to make a
    /// multiprocessor computer that correctly executes multiprocess programs", 1979). Reads may be stale, but
    /// replicas converge. Neither implies nor follows from the regular conditions below.
    Sequential,
    /// Each read returns the last write completed before it, or one concurrent with it (Lamport, "On interprocess
    /// communication", 1986).
    WeaklyRegular,
    /// Both [`StrongEventual`](Self::StrongEventual) and [`WeaklyRegular`](Self::WeaklyRegular).
    ConvergentWeaklyRegular,
    /// Weak regularity with one order of the writes for all reads.
    Regular,
    /// All operations have one total order that respects real time (Herlihy and Wing, 1990).
    Linearizable,
    /// Transactions: this isolation level.
    #[serde(untagged)]
    Isolated(Isolation),
}

impl Condition {
    /// The consistency models that every register, or other object, must satisfy.
    pub fn consistencies(self) -> &'static [Consistency] {
        match self {
            Self::NoGuarantee
            | Self::WrittenValues
            | Self::AtLeastOnce
            | Self::ExactlyOnce
            | Self::Durable
            | Self::Correct
            | Self::Isolated(_) => &[],
            Self::Eventual | Self::StrongEventual => &[Consistency::Convergence],
            Self::Sequential => &[Consistency::Sequential, Consistency::Convergence],
            Self::WeaklyRegular => &[Consistency::WeaklyRegular],
            Self::ConvergentWeaklyRegular => {
                &[Consistency::WeaklyRegular, Consistency::Convergence]
            }
            Self::Regular => &[Consistency::Regular],
            Self::Linearizable => &[Consistency::Linearizable],
        }
    }

    /// Whether this condition implies `other`.
    pub fn implies(self, other: Self) -> bool {
        match (self, other) {
            // Sequential reads may be stale, and regular reads need not have one order.
            (
                Self::Sequential,
                Self::WeaklyRegular | Self::ConvergentWeaklyRegular | Self::Regular,
            )
            | (
                Self::WeaklyRegular | Self::ConvergentWeaklyRegular | Self::Regular,
                Self::Sequential,
            )
            | (Self::Regular, Self::ConvergentWeaklyRegular) => false,
            (Self::Isolated(level), Self::Isolated(other)) => level.implies(other),
            // Weaker levels allow stale reads, and are not checked for convergence.
            (Self::Isolated(level), _) => {
                level == Isolation::StrictSerializable || other <= Self::WrittenValues
            }
            _ => self >= other,
        }
    }

    /// Whether this condition rules out the anomaly.
    pub fn forbids(self, anomaly: Anomaly) -> bool {
        match anomaly {
            // These objects are only checked for what the condition rules out.
            _ if matches!(self, Self::Durable | Self::Correct | Self::Isolated(_)) => true,
            // Values come from writes, unless replicas are Byzantine.
            Anomaly::UnwrittenValue | Anomaly::DirtyRead | Anomaly::FutureRead => {
                self > Self::NoGuarantee
            }
            // Runs only compare versions by the rules that their guarantee implies.
            Anomaly::VersionOrder => self > Self::WrittenValues,
            Anomaly::LostWrite | Anomaly::StaleRead => self >= Self::WeaklyRegular,
            Anomaly::LostElement => {
                matches!(self, Self::AtLeastOnce | Self::ExactlyOnce | Self::Linearizable)
            }
            _ => self == Self::Linearizable,
        }
    }

    /// The adjective for a store with this guarantee.
    pub fn adjective(self) -> &'static str {
        match self {
            Self::NoGuarantee | Self::WrittenValues => "without a guarantee",
            Self::Eventual => "eventually consistent",
            Self::StrongEventual => "strongly eventually consistent",
            Self::AtLeastOnce => "delivered at least once",
            Self::ExactlyOnce => "delivered exactly once",
            Self::Durable => "durable",
            Self::Correct => "correct",
            Self::Sequential => "sequentially consistent",
            Self::WeaklyRegular => "weakly regular",
            Self::ConvergentWeaklyRegular => "weakly regular and convergent",
            Self::Regular => "regular",
            Self::Linearizable => "linearizable",
            Self::Isolated(level) => level.name(),
        }
    }

    /// The name used in reports.
    pub fn name(self) -> &'static str {
        match self {
            Self::NoGuarantee => "nothing at all",
            Self::WrittenValues => "nothing",
            Self::Eventual => "eventual consistency",
            Self::StrongEventual => "strong eventual consistency",
            Self::AtLeastOnce => "at-least-once delivery",
            Self::ExactlyOnce => "exactly-once delivery",
            Self::Durable => "durability",
            Self::Correct => "correctness",
            Self::Sequential => "sequential consistency",
            Self::WeaklyRegular => "weak regularity",
            Self::ConvergentWeaklyRegular => "strong eventual consistency and weak regularity",
            Self::Regular => "regularity",
            Self::Linearizable => "linearizability",
            Self::Isolated(Isolation::StrictSerializable) => "strict serializability",
            Self::Isolated(Isolation::StrongSessionSerializable) => {
                "strong session serializability"
            }
            Self::Isolated(Isolation::Serializable) => "serializability",
            Self::Isolated(Isolation::Causal) => "causal consistency",
            Self::Isolated(level) => level.name(),
        }
    }
}

/// Possible faults besides delay, loss, reordering, partitions and crashes.
#[expect(clippy::struct_excessive_bools, reason = "the hazards are independent")]
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
pub struct Hazards {
    /// Crashes lose unsynced data.
    pub lost_unsynced: bool,
    /// Nodes restart with empty disks.
    pub wiped: bool,
    /// The clocks of nodes differ.
    pub clock_skew: bool,
    /// Several clients write the same register.
    pub many_writers: bool,
    /// The kind of object that clients use, which determines the possible anomalies.
    pub object: Object,
}

impl Hazards {
    /// One clock for all writes cannot be skewed, and ties misorder writes as skew does.
    pub(super) fn with_timestamps_of(self, config: &Configuration) -> Self {
        match config.timestamps() {
            Timestamps::Server | Timestamps::Hosts => self,
            source => Self { clock_skew: source == Timestamps::Seconds, ..self },
        }
    }
}

/// The strongest condition that theory guarantees.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
pub struct Promise {
    /// The guaranteed condition.
    pub condition: Condition,
    /// The deciding inequality or setting.
    pub because: String,
    /// The inequalities on quorums that decide; `None` if the guarantee does not depend on any.
    #[serde(skip)]
    pub rule: Option<QuorumCondition>,
    /// The explanation, in one to three sentences.
    pub reason: String,
    /// The change that would strengthen the guarantee; empty if nothing can.
    pub remedy: String,
    /// The papers or systems behind the result.
    pub source: &'static str,
}

/// The inequalities that decide whether quorums intersect.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct QuorumCondition {
    /// Such as `R + W > N and 2W > N`.
    pub symbols: String,
    /// Whether the guarantee depends on nothing else.
    pub suffices: bool,
}

/// Two kinds of quorums that must intersect.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(in crate::protocol) enum Pair {
    ReadWrite,
    WriteWrite,
}

impl Promise {
    /// Linearizability, because of `because`.
    pub(in crate::protocol) fn because(because: impl Into<String>) -> Self {
        Self {
            condition: Condition::Linearizable,
            because: because.into(),
            rule: None,
            reason: String::new(),
            remedy: String::new(),
            source: "",
        }
    }

    /// The same guarantee, with its explanation and the papers or systems behind it.
    pub(in crate::protocol) fn explained(
        self,
        reason: impl Into<String>,
        source: &'static str,
    ) -> Self {
        Self { reason: reason.into(), source, ..self }
    }

    /// The same with a weaker condition, and the change that would strengthen it.
    pub(in crate::protocol) fn only(self, condition: Condition, remedy: impl Into<String>) -> Self {
        Self { condition, remedy: remedy.into(), ..self }
    }

    /// The same because of whether these pairs of quorums intersect, and because of the `rest`.
    pub(in crate::protocol) fn by_quorums(
        config: &Configuration,
        pairs: &[Pair],
        rest: &str,
    ) -> Self {
        let sums: Vec<String> = pairs.iter().map(|pair| pair.sum(config)).collect();
        let symbols = match (config.levels, &config.system) {
            (Some(levels), _) => Some(levels.to_string()),
            (None, Some(_)) => None,
            (None, None) => {
                let symbols: Vec<&str> = pairs.iter().map(|pair| pair.symbols(config)).collect();
                Some(symbols.join(" and "))
            }
        };
        let rule = symbols.map(|symbols| QuorumCondition { symbols, suffices: rest.is_empty() });
        Self { rule, ..Self::because(sums.join(" and ") + rest) }
    }
}

impl Pair {
    fn intersects(self, config: &Configuration) -> bool {
        match self {
            Self::ReadWrite => reads_meet_writes(config),
            Self::WriteWrite => writes_meet_writes(config),
        }
    }

    fn symbols(self, config: &Configuration) -> &'static str {
        match (self, self.intersects(config)) {
            (Self::ReadWrite, true) => "R + W > N",
            (Self::ReadWrite, false) => "R + W <= N",
            (Self::WriteWrite, true) => "2W > N",
            (Self::WriteWrite, false) => "2W <= N",
        }
    }

    /// Whether the quorums intersect, in terms of the configuration.
    fn sum(self, config: &Configuration) -> String {
        if let Some(levels) = config.levels {
            let (read, write) = (levels.read.name(), levels.write.name());
            return format!("{read} reads intersect {write} writes across data centres");
        }
        let Configuration { n, r, w, .. } = *config;
        let (kinds, names, sizes) = match self {
            Self::ReadWrite => (["read", "write"], "R + W", [r, w]),
            Self::WriteWrite => (["write", "write"], "W + W", [w, w]),
        };
        if let Some(system) = &config.system {
            let meeting = match self {
                Self::ReadWrite => system.reads_meet_writes(),
                Self::WriteWrite => system.writes_meet_writes(),
            };
            return meeting_text(system, kinds, meeting);
        }
        let [one, other] = sizes;
        let sum = one + other;
        let relation = if sum > n { ">" } else { "<=" };
        format!("{names} = {one} + {other} = {sum} {relation} N = {n}")
    }
}

/// The strongest guarantee of a configuration under these hazards.
pub fn promise(config: &Configuration, hazards: Hazards) -> Promise {
    let hazards = hazards.with_timestamps_of(config);
    if hazards.wiped {
        return Promise::because("nodes restart with empty disks under their old names")
            .explained(
                "A node has lost writes that it acknowledged as part of a quorum, and the next \
                 quorum may share only that node with it.",
                "Attiya, Bar-Noy and Dolev 1995 assume that replicas do not lose their state",
            )
            .only(
                Condition::WrittenValues,
                "durable disks; or new members in place of wiped ones",
            );
    }
    if config.durability == Durability::AckBeforeSync && hazards.lost_unsynced {
        let synced = Configuration { durability: Durability::SyncBeforeAck, ..config.clone() };
        let synced = promise(&synced, hazards);
        let remedy = "durability = \"sync-before-ack\"";
        return Promise::because(
            "writes are acknowledged before they are synced, and crashes lose them",
        )
        .explained(
            "A replica that loses an acknowledged write breaks every quorum that it was part of: \
             the write may no longer be on any replica.",
            "Attiya, Bar-Noy and Dolev 1995 assume that replicas do not lose their state",
        )
        .only(
            Condition::WrittenValues,
            match synced.condition {
                Condition::NoGuarantee | Condition::WrittenValues => {
                    format!("{remedy}; and {}", synced.remedy)
                }
                _ => remedy.to_owned(),
            },
        );
    }
    if let Some(promise) = believed_alive(config, hazards) {
        return promise;
    }
    let of_first_attempts = match config.levels {
        Some(levels) => data_centres::across(config, levels, hazards),
        None => (config.protocol.facts().promise)(config, hazards),
    };
    crate::protocol::lww::with_retries(config, of_first_attempts)
}

fn meeting_text(
    system: &ReadWriteSystem,
    [first, second]: [&str; 2],
    meeting: Result<Intersection, TooMany>,
) -> String {
    let show = |set| system.names.show(set);
    match meeting {
        Ok(found) if found.always() => {
            let nodes = counted(found.nodes.into(), "node");
            format!("every {first} quorum intersects every {second} quorum, in at least {nodes}")
        }
        Ok(Intersection { first: one, second: other, .. }) => {
            format!(
                "the {first} quorum {} and the {second} quorum {} are disjoint",
                show(one),
                show(other)
            )
        }
        Err(TooMany) => {
            format!("too many quorums to determine whether every {first} intersects every {second}")
        }
    }
}
