//! What a run tested, and whether a violation could have been observed at all.

use std::borrow::Cow;
use std::collections::BTreeMap;

use quorate_checker::{Function, History, NO_TIME, Op, Outcome, Verdict};
use serde::{Deserialize, Serialize};

use super::{invariants, objects};
use crate::client::Action;
use crate::generator::Mix;
use crate::nemesis::{FaultKind, Part};
use crate::program::Interface;
use crate::protocol::Object;
use crate::run::{FaultWindow, Run};
use crate::time::show_duration;
use crate::workload::Workload;

/// How the reason begins if nodes did not return after the last fault.
pub const NO_RESPONSE: &str = "no valid response from";

/// Numbers of operations by outcome.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Outcomes {
    /// Succeeded.
    pub ok: u64,
    /// Certainly did not take effect.
    pub fail: u64,
    /// Outcome unknown.
    pub info: u64,
}

impl Outcomes {
    /// Counts an operation.
    pub fn count(&mut self, outcome: Outcome) {
        match outcome {
            Outcome::Ok => self.ok += 1,
            Outcome::Fail => self.fail += 1,
            Outcome::Info => self.info += 1,
        }
    }
}

/// How often a kind of fault occurred, and which operations it affected.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct FaultEvidence {
    /// Number of faults.
    pub times: u64,
    /// Number of faults during which an operation was in progress.
    pub overlapping: u64,
    /// Number of operations in progress during a fault.
    pub ops: u64,
}

/// What a run tested.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct Evidence {
    /// Number of registers or other objects.
    pub keys: u64,
    /// Outcomes by function.
    pub outcomes: BTreeMap<Cow<'static, str>, Outcomes>,
    /// Successful reads, dequeues or polls concurrent with a write to the same object.
    pub concurrent_reads: u64,
    /// Faults by kind.
    pub faults: BTreeMap<Cow<'static, str>, FaultEvidence>,
    /// The nodes through which no operation on a register succeeded.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub failing_nodes: Vec<String>,
    /// Compare-and-sets that were rejected without the value that the register held.
    #[serde(skip_serializing_if = "is_zero")]
    pub unexplained: u64,
    /// Why some or all violations could not have been observed; empty unless this makes the headline inconclusive.
    pub vacuous: String,
}

#[expect(clippy::trivially_copy_pass_by_ref, reason = "the signature is serde's")]
fn is_zero(number: &u64) -> bool {
    *number == 0
}

/// What a run on registers tested, without `vacuous`, and when the last successful read began.
pub(super) fn of_registers(history: &History, windows: &[FaultWindow]) -> (Evidence, Option<i64>) {
    let mut evidence = Evidence { keys: history.keys.len() as u64, ..Evidence::default() };
    for function in Function::ALL {
        let ops = history.keys.iter().flat_map(|key| &key.ops);
        let mut outcomes = Outcomes::default();
        ops.filter(|op| op.function() == function).for_each(|op| outcomes.count(op.outcome()));
        if outcomes != Outcomes::default() {
            evidence.outcomes.insert(function.name().into(), outcomes);
        }
    }
    evidence.concurrent_reads = history.keys.iter().map(|key| concurrent_reads(&key.ops)).sum();
    let spans: Vec<Span> = history.keys.iter().flat_map(|key| &key.ops).map(Span::of_op).collect();
    evidence.faults = faults(windows, &spans);
    let is_read = |op: &&Op| op.function() != Function::Write && op.outcome() == Outcome::Ok;
    let reads = history.keys.iter().flat_map(|key| &key.ops).filter(is_read);
    let read_at = reads.map(|op| op.call_time).max();
    (evidence, read_at)
}

/// The names of the nodes through which no operation succeeded.
pub(super) fn failing_nodes(workload: &Workload, run: &Run) -> Vec<String> {
    let mut names: Vec<Option<&String>> = workload.node_names.iter().map(Some).collect();
    let ops = run.history.keys.iter().flat_map(|key| &key.ops);
    let of_registers = ops.filter(|op| op.outcome() == Outcome::Ok).map(|op| run.asked.node(op));
    let done = run.done();
    let of_others = done.iter().filter(|done| done.outcome == Outcome::Ok);
    let of_others = of_others.map(|done| run.asked.node_of(done.process));
    for node in of_registers.chain(of_others).flatten() {
        names[usize::from(node)] = None;
        if names.iter().all(Option::is_none) {
            break;
        }
    }
    names.into_iter().flatten().cloned().collect()
}

/// An interval of time.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct Span {
    pub(super) from: i64,
    pub(super) to: i64,
}

impl Span {
    /// The time the client waited. A write with unknown outcome may take effect later, but then no client observes how
    /// a fault affects it.
    fn of_op(op: &Op) -> Self {
        let to = if op.ret_time == NO_TIME { i64::MAX } else { op.ret_time };
        Self { from: op.call_time, to }
    }
}

/// Intervals sorted by start, each with the latest end so far, for fast overlap queries.
pub(super) struct Spans(Vec<Span>);

impl Spans {
    pub(super) fn new(mut spans: Vec<Span>) -> Self {
        spans.sort_unstable();
        for i in 1..spans.len() {
            spans[i].to = spans[i].to.max(spans[i - 1].to);
        }
        Self(spans)
    }

    pub(super) fn meet(&self, other: Span) -> bool {
        let before = self.0.partition_point(|span| span.from < other.to);
        before > 0 && self.0[before - 1].to > other.from
    }
}

fn concurrent_reads(ops: &[Op]) -> u64 {
    let writes = ops
        .iter()
        .filter(|op| op.function() != Function::Read && op.outcome() != Outcome::Fail)
        .map(Span::of_op);
    let writes = Spans::new(writes.collect());
    let reads =
        ops.iter().filter(|op| op.function() == Function::Read && op.outcome() == Outcome::Ok);
    reads.filter(|op| writes.meet(Span::of_op(op))).count() as u64
}

/// The evidence for each kind of fault that occurred.
pub(super) fn faults(
    windows: &[FaultWindow],
    ops: &[Span],
) -> BTreeMap<Cow<'static, str>, FaultEvidence> {
    let any_op = Spans::new(ops.to_vec());
    let mut faults = BTreeMap::new();
    for kind in FaultKind::ALL {
        let windows: Vec<Span> = (windows.iter().filter(|window| window.kind == *kind))
            .map(|window| Span { from: window.from as i64, to: window.to as i64 })
            .collect();
        if !windows.is_empty() {
            faults.insert(kind.name.into(), fault_evidence(&windows, ops, &any_op));
        }
    }
    faults
}

fn fault_evidence(windows: &[Span], ops: &[Span], any_op: &Spans) -> FaultEvidence {
    let any_window = Spans::new(windows.to_vec());
    FaultEvidence {
        times: windows.len() as u64,
        overlapping: windows.iter().filter(|window| any_op.meet(**window)).count() as u64,
        ops: ops.iter().filter(|op| any_window.meet(**op)).count() as u64,
    }
}

/// Why some or all violations could not have been observed; empty if all could. `read_at` is when the last successful
/// read began.
pub(super) fn untested(
    workload: &Workload,
    run: &Run,
    evidence: &Evidence,
    read_at: Option<i64>,
) -> String {
    if let count @ 1.. = run.seen.malformed {
        return format!("status 200 without a decimal integer in {count} responses to reads");
    }
    let object = workload.clients.registers.object;
    let (look, change) = (Action::read_of(object).name(), Action::write_of(object, 0).name());
    let ok = |function| evidence.outcomes.get(function).map_or(0, |outcomes| outcomes.ok);
    let (looks, changes) = (ok(look) + ok("cas"), ok(change) + ok("cas"));
    match (looks, changes) {
        (0, 0) => return "no operation succeeded".to_owned(),
        (0, _) => return format!("no {look} succeeded"),
        (_, 0) => return format!("no {change} succeeded"),
        _ if workload.script.is_some() => return String::new(),
        _ => {}
    }
    let Mix { write, cas, .. } = workload.clients.registers.mix;
    if write + cas == 0 {
        // Only a check of the recovery has written.
        let change = if change == "txn" { "write" } else { change };
        return format!("no {change} in the mix of operations");
    }
    if evidence.outcomes.contains_key("cas") && ok("cas") == 0 {
        return "no cas succeeded".to_owned();
    }
    if run.seen.replacements > 0 && run.seen.replaced == 0 {
        return "no cas of an existing value succeeded".to_owned();
    }
    if run.stopped_at.is_some() {
        let outcomes = evidence.outcomes.values();
        let ops: u64 = outcomes.map(|outcomes| outcomes.ok + outcomes.fail + outcomes.info).sum();
        let why = match run.verdict {
            Some(Verdict::Invalid) => "stopped at the first violation",
            _ => "interrupted",
        };
        return format!("{why} after {ops} operations");
    }
    if let Some(reads) = &run.final_reads
        && !reads.silent_nodes.is_empty()
    {
        let nodes = reads.silent_nodes.join(", ");
        let within = show_duration(reads.restart_timeout);
        return format!("{NO_RESPONSE} {nodes} within {within} after the last fault");
    }
    let healed_at = run.faults.iter().map(|window| window.to).max();
    if healed_at.is_some_and(|healed_at| read_at.is_none_or(|read_at| read_at < healed_at as i64)) {
        return format!("no {look} succeeded after the last fault");
    }
    // In some protocols a crash may legitimately leave an object blocked.
    let blocks = workload.config.protocol.facts().blocks;
    if let Some(reads) = run.final_reads.as_ref().filter(|reads| reads.read < reads.keys && !blocks)
    {
        let (left, all) = (reads.keys - reads.read, reads.keys);
        return format!("{left} of {all} {}s could not be read at the end", object.noun());
    }
    let interface = workload.program.as_ref().map(|program| program.interface);
    let is_maelstrom = matches!(interface, Some(Interface::Maelstrom(_)));
    if is_maelstrom
        && let [_, ..] = &evidence.failing_nodes[..]
        && evidence.failing_nodes.len() + 1 == workload.node_names.len()
    {
        let nodes = evidence.failing_nodes.join(", ");
        return format!("only one node served clients: no operation succeeded through {nodes}");
    }
    // These look at the operations, which a run that only records does not keep.
    let has_operations = !run.events.is_empty();
    if has_operations && (is_maelstrom || object == Object::RwRegister) {
        let untested = objects::untested(workload, run);
        if !untested.is_empty() {
            return untested;
        }
    }
    if has_operations && let Some(why) = invariants::untested(object, run) {
        return why.to_owned();
    }
    let is_local = matches!(interface, Some(Interface::Maelstrom(workload)) if workload.is_local());
    if interface.is_some()
        && !is_local
        && evidence.faults.contains_key(FaultKind::PARTITION.name)
        && run.traffic.cut == 0
    {
        return "the partitions blocked no message between nodes; if these never send any, choose another \
                --nemesis"
            .to_owned();
    }
    missed_faults(workload, evidence)
}

/// Reports a configured kind of fault that overlapped no operation; empty if there is none. A single node has no links,
/// so link faults do not count there if other kinds are configured.
fn missed_faults(workload: &Workload, evidence: &Evidence) -> String {
    let is_of_links = |kind: &FaultKind| matches!(kind.part, Part::Links | Part::LinkSpeed);
    let mut planned = workload.nemesis.iter().map(|fault| fault.kind);
    let is_of_links_alone = planned.clone().all(is_of_links);
    let missed = planned.find(|kind| {
        let met = evidence.faults.get(kind.name).is_some_and(|fault| fault.overlapping > 0);
        !(met || workload.config.n == 1 && !is_of_links_alone && is_of_links(kind))
    });
    missed.map_or(String::new(), |kind| {
        format!("no operation overlapped a fault of kind {}", kind.name)
    })
}
