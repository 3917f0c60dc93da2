//! What the responses of a store showed besides values: its versions, errors that say that the test data does not exist,
//! and whether it was still catching up at the end. The history in memory has none of these.

use std::collections::{BTreeMap, BTreeSet};
use std::fmt;
use std::ops::Range;

use quorate_harness::client::{Action, Operation, Version};
use quorate_harness::protocol::{Key, NodeId, NodeSet, Value};
use quorate_harness::support::escape;
use quorate_harness::support::time::{Nanos, show_duration};
use quorate_harness::support::wording::counted;
use quorate_harness::world::LiveError;
use quorate_harness::world::servers::CorruptionReport;
use rustc_hash::FxHashMap;

use crate::ledgers::Ledgers;
use crate::siblings;

/// The evidence of a run that its values do not carry.
#[derive(Debug, Clone, Default)]
#[expect(clippy::struct_excessive_bools, reason = "they are independent of each other")]
pub struct StoreEvidence {
    /// The first contradiction of each register, in the order of their occurrence.
    pub contradictions: Vec<Contradiction>,
    /// `None` if all nodes ended at the same version, or if they were not compared.
    pub disagreement: Option<Disagreement>,
    /// `None` unless a node still denied at the end that the test data exists.
    pub absence: Option<Absence>,
    /// The objects, other than registers, that lacked an acknowledged write at the end while the store showed no later
    /// one either.
    pub lagging: BTreeSet<Key>,
    /// For the lists and registers of transactions that were written and read at the end, what they lacked then.
    pub remains: BTreeMap<Key, Remains>,
    /// For each round of final reads, and by the name of a key, the nodes that said that another shard has it.
    pub of_other_shards: Vec<BTreeMap<String, NodeSet>>,
    /// For each round of final reads, and by the name of a key, the siblings that simulated replicas had after it. Empty
    /// unless reads pick one of several, and the replicas could be looked into.
    pub stored_siblings: Vec<BTreeMap<String, Vec<Value>>>,
    /// Whether Quorate relayed the links between the nodes, and no node ever used one.
    pub are_nodes_unconnected: bool,
    /// How long each step of the runbook took.
    pub step_times: Vec<Nanos>,
    /// Which step or repair did not succeed, and why, as a clause.
    pub failed_step: Option<String>,
    /// Whether all replicas were repaired after the last fault.
    pub is_repaired: bool,
    pub replicas: ReplicaComparison,
    /// `None` unless an audit has restarted the nodes.
    pub restart: Option<AuditRestart>,
    /// A line or a file that a fault has always waited for in vain.
    pub missed_cue: Option<String>,
    pub corruption_reports: Vec<CorruptionReport>,
    /// The nodes that were down at the end because they refused to run with a damaged file.
    pub refusing: NodeSet,
    /// Whether Quorate has started the nodes, and only one of them ever led.
    pub has_kept_its_leader: bool,
    /// What the run was waiting for when it was stopped.
    pub missing_writes: Option<MissingWrites>,
    /// `None` if the nodes were simulated, or if the run could not pass anyway.
    pub final_writes: Option<FinalWrites>,
    /// A node that could no longer read a key at the end, with its error.
    pub unreadable: Option<(NodeId, Key, String)>,
    /// By whether they are writes, and whether they need a partition.
    pub shortfalls: BTreeMap<(bool, bool), Shortfall>,
    pub replicas_by_call: ReplicasByCall,
    /// `None` unless the store keeps siblings.
    pub siblings: Option<siblings::Verdict>,
    pub hang: Option<Hang>,
    /// By operation of a rule of the user.
    pub own_operations: BTreeMap<&'static str, OwnOutcomes>,
    /// Whether the time was up before all its final operations had been tried.
    pub lacks_final_own: bool,
    /// What that rule has answered; `None` if it was not asked.
    pub rule: Option<RuleAnswer>,
    /// The first match of each pattern that must never be logged.
    pub forbidden_lines: Vec<ForbiddenLine>,
    /// Why a log could not be searched for them, as a clause.
    pub unread_log: Option<String>,
    /// How often nodes have logged each line of `must_reach`, by its name.
    pub reached: BTreeMap<String, u64>,
    /// The first line that has matched each of them, as a clause.
    pub first_reached: BTreeMap<String, String>,
    /// Whether other runs may reach what this one has not.
    pub is_one_of_many: bool,
    /// The first successful answer whose result had the wrong form.
    pub wrong_form: Option<WrongForm>,
    /// `None` unless the transfers of banks must last.
    pub ledgers: Option<Ledgers>,
    /// The failure of a node that has stopped the run.
    pub node_failure: Option<NodeFailure>,
    /// The crashes of nodes that a fault had given a reason to exit, as clauses.
    pub excused_crashes: Vec<String>,
    pub lasting_outage: Option<LastingOutage>,
    /// The errors that nodes have logged again and again after the last fault, as clauses.
    pub repeated_errors: Vec<String>,
    /// When the faults began that waited for a moment of an activity, and took effect before its end.
    pub within_activity: BTreeSet<Nanos>,
    /// What the experiments of the run have left out.
    pub not_tested: Vec<String>,
    pub quorums: Option<crate::probe::experiments::MeasuredQuorums>,
}

impl StoreEvidence {
    pub fn has_excused_crash(&self) -> bool {
        !self.excused_crashes.is_empty()
    }
}

/// By the position of the invocation of a successful operation.
pub type ReplicasByCall = FxHashMap<u32, Replicas>;

#[derive(Debug, Clone, Copy)]
pub enum Replicas {
    Acknowledged(NodeSet),
    Answered(NodeSet),
    /// A real store does not say whom it has asked, but faults have left it only these nodes.
    Reachable(NodeSet),
}

/// The first of some operations that succeeded with fewer reachable replicas than are declared.
#[derive(Debug, Clone)]
pub struct Shortfall {
    pub operation: Operation,
    pub node: NodeId,
    pub time: Range<Nanos>,
    pub reachable: NodeSet,
    pub declared: usize,
    /// Whether enough nodes ran, but were cut off.
    pub needs_partition: bool,
    pub count: u64,
}

/// What has become of the operations of one name that a rule of the user has asked for.
#[derive(Debug, Clone, Default)]
pub struct OwnOutcomes {
    pub sent: u64,
    pub succeeded: u64,
    pub last_error: Option<String>,
    /// Whether it is a final operation, and has never succeeded as such.
    pub has_failed_finally: bool,
}

/// An answer that claims success, with a result that its operation cannot have.
#[derive(Debug, Clone)]
pub struct WrongForm {
    pub node: NodeId,
    pub operation: Operation,
    pub at: Nanos,
    /// The answer, and the form that was expected.
    pub text: String,
    /// The number of such answers.
    pub count: u64,
}

/// The verdict of a rule of the user. Each has its reason as a clause.
#[derive(Debug, Clone)]
pub enum RuleAnswer {
    Valid(String),
    /// With the operations that the rule cites, one in each line, and its own name for the kind of violation.
    Invalid {
        reason: String,
        cited: String,
        name: Option<String>,
    },
    /// Also if its command has crashed, has hung, or has answered in another form.
    Unknown(String),
}

/// A line that a node must never log.
#[derive(Debug, Clone)]
pub struct ForbiddenLine {
    pub pattern: String,
    pub node: String,
    /// Its number in the log of that node, from 1.
    pub number: usize,
    pub text: String,
    /// It and the lines around it.
    pub context: Vec<String>,
    /// The lines of all nodes that match the pattern.
    pub count: u64,
}

/// A node that has exited by itself, or has broken the protocol of its interface.
#[derive(Debug, Clone)]
pub struct NodeFailure {
    pub node: String,
    /// What it has done, as the rest of a clause.
    pub problem: String,
    /// The end of its log.
    pub log: String,
}

impl From<NodeFailure> for LiveError {
    fn from(NodeFailure { node, problem, log }: NodeFailure) -> Self {
        Self::Node { node, problem, log }
    }
}

/// Nodes that ran on a machine with room for them, but did not serve clients again after all faults had ended.
#[derive(Debug, Clone)]
pub struct LastingOutage {
    pub nodes: NodeSet,
    pub function: &'static str,
    pub waited: Nanos,
    /// What the last attempt got.
    pub error: String,
}

/// An operation that an idle cluster without faults did not complete.
#[derive(Debug, Clone)]
pub struct Hang {
    pub node: NodeId,
    pub operation: Operation,
    pub waited: Nanos,
    pub error: String,
}

/// The writes through each node with which a run has ended.
#[derive(Debug, Clone, Default)]
pub struct FinalWrites {
    pub accepting: NodeSet,
    /// The last error of each node that returned one.
    pub errors: BTreeMap<NodeId, String>,
    /// Whether the cluster accepts writes as it did before the faults.
    pub is_complete: bool,
    pub waited: Nanos,
}

impl FinalWrites {
    /// The nodes that accepted no write with their errors, as in `n1, n2 (read-only); n3 (timed-out)`.
    pub fn refusals(&self, names: &[String]) -> String {
        let mut by_error = BTreeMap::<&str, Vec<&str>>::new();
        for (node, error) in self.errors.iter().filter(|(node, _)| !self.accepting.contains(**node))
        {
            by_error.entry(error).or_default().push(&names[usize::from(*node)]);
        }
        let all = by_error
            .iter()
            .map(|(error, nodes)| format!("{} ({})", nodes.join(", "), escape::line(error)));
        all.collect::<Vec<_>>().join("; ")
    }
}

/// The acknowledged writes that no node returned in the last complete round of final reads. They may still arrive.
#[derive(Debug, Clone, Copy, PartialEq, Eq, serde::Serialize, serde::Deserialize)]
pub struct MissingWrites {
    /// One for each key that lacks a write.
    pub count: u64,
    /// The time without writes and faults before that round.
    pub waited_ns: Nanos,
}

impl MissingWrites {
    pub(crate) fn amount(self) -> String {
        format!("at least {}", counted(self.count, "acknowledged write"))
    }
}

impl fmt::Display for MissingWrites {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{} still missing after {}", self.amount(), show_duration(self.waited_ns))
    }
}

/// The result of reading the replicas by the means of the system.
#[derive(Debug, Clone, Default)]
pub enum ReplicaComparison {
    #[default]
    NotCompared,
    /// So many replicas were read.
    Equal(usize),
    Diverged(Divergence),
    /// A node answered promptly, but stayed at one position behind the others.
    Stuck {
        node: NodeId,
        position: String,
        waited: Nanos,
    },
    /// A node did not reach the position of the others, or could not be read.
    Unsettled {
        node: NodeId,
        why: String,
        waited: Nanos,
    },
}

#[derive(Debug, Clone, Copy)]
pub struct AuditRestart {
    /// The nodes that were up to date and those that lagged, if these accepted a write without the rest.
    pub fed: Option<(NodeSet, NodeSet)>,
}

/// Two replicas that have applied the same part of the log, and differ.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Divergence {
    pub nodes: [NodeId; 2],
    pub position: String,
    /// What differs, with its value on each node.
    pub differences: BTreeMap<String, [Option<String>; 2]>,
    /// What each further replica at that position has, in the order of the differences.
    pub others: Vec<(NodeId, Vec<Option<String>>)>,
}

impl Divergence {
    /// What a node has of something that differs; `None` if its replica was not compared, or if that does not differ.
    pub fn value_on(&self, node: NodeId, name: &str) -> Option<&str> {
        let (place, (_, values)) =
            self.differences.iter().enumerate().find(|(_, (other, _))| *other == name)?;
        let of_others = self.others.iter().map(|(node, values)| (node, &values[place]));
        let (_, value) =
            self.nodes.iter().zip(values).chain(of_others).find(|(other, _)| **other == node)?;
        Some(value.as_deref().unwrap_or("nothing"))
    }

    /// The indices and names of the differences, those of the rarest kind first. One lost write may shift the versions of all later ones.
    pub fn by_rarity(&self) -> Vec<(usize, &String)> {
        let kind = |name: &String| -> Vec<bool> {
            let [one, other] =
                self.differences[name].each_ref().map(|it| it.iter().flat_map(|it| it.split(' ')));
            one.zip(other).map(|(one, other)| one == other).collect()
        };
        let mut counts = BTreeMap::<Vec<bool>, usize>::new();
        self.differences.keys().for_each(|name| *counts.entry(kind(name)).or_default() += 1);
        let mut all: Vec<_> =
            self.differences.keys().enumerate().map(|it| (counts[&kind(it.1)], it)).collect();
        all.sort_unstable();
        all.into_iter().map(|(_, it)| it).collect()
    }

    /// Whether the same nodes still differ in all these names. Their position may move on, and each marker may add a difference.
    pub(crate) fn is_like(&self, other: &Self) -> bool {
        self.nodes == other.nodes
            && self.differences.keys().all(|name| other.differences.contains_key(name))
    }
}

/// What the final reads found of a list or a register of transactions.
#[derive(Debug, Clone)]
pub struct Remains {
    /// The acknowledged values that no read returned.
    pub missing: Vec<Value>,
    pub is_empty: bool,
}

/// A successful operation that returned the version of the value that it read or wrote.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct VersionedOp {
    pub process: u32,
    pub node: NodeId,
    pub is_write: bool,
    pub value: Value,
    pub version: Version,
    /// The positions of its invocation and its completion in the history.
    pub call: u32,
    pub ret: u32,
    /// The time of its completion.
    pub at: Nanos,
}

impl VersionedOp {
    /// The value that a successful operation on a register wrote or read, and whether it wrote it.
    pub(crate) fn value_of(action: Action, read: Option<Value>) -> Option<(Value, bool)> {
        match action {
            Action::Write(value) | Action::Cas { new: value, .. } => Some((value, true)),
            Action::Delete => Some((quorate_harness::protocol::TOMBSTONE, true)),
            _ => read.map(|value| (value, false)),
        }
    }
}

/// Two operations on a register whose versions cannot both be right.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Contradiction {
    pub key: Key,
    pub rule: BrokenRule,
    /// In the order of their completions.
    pub ops: [VersionedOp; 2],
}

/// How two operations contradict each other.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum BrokenRule {
    /// They have the same version, but different values.
    TwoValues,
    /// They have the same value, which was written once, but different versions.
    TwoVersions,
    /// The second began after the first had completed, but has a lower version.
    Decrease,
}

/// The last reads of the register with the highest version, which did not agree.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Disagreement {
    pub key: Key,
    /// The nodes through which it was read, with the version; `None` if the register was empty there.
    pub versions: Vec<(NodeId, Option<Version>)>,
    /// The nodes through which it could not be read.
    pub unread: Vec<NodeId>,
    /// How long clients repeated these reads.
    pub waited: Nanos,
}

/// The last responses of all nodes to a read, of which some say that the table or stream with the test data does not
/// exist.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Absence {
    /// The name of that error.
    pub error: &'static str,
    /// The nodes that returned it.
    pub denying: Vec<NodeId>,
    /// The nodes that did not respond.
    pub silent: Vec<NodeId>,
    /// Whether a node returned another error instead, or data in this or an earlier round of these reads.
    pub is_disputed: bool,
    /// The time since the last fault was healed.
    pub waited: Nanos,
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_lost_write_comes_before_the_versions_that_it_has_shifted() {
        for lost in 0..9 {
            let values = |key: usize| {
                [(key + 1, 5), (key, 5 - usize::from(key == lost))]
                    .map(|it| Some(format!("revision {} after {} puts", it.0, it.1)))
            };
            let differences = (0..9).map(|key| (key.to_string(), values(key))).collect();
            let divergence = Divergence {
                nodes: [0, 1],
                position: String::new(),
                differences,
                others: Vec::new(),
            };
            assert_eq!(divergence.by_rarity()[0], (lost, &lost.to_string()));
        }
    }
}
