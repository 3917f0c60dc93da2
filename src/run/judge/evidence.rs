//! What a run tested, in numbers.

use std::borrow::Cow;
use std::collections::BTreeMap;

use quorate_checker::{Function, History, NO_TIME, Op, Outcome, ValueId};
use quorate_harness::nemesis::FaultKind;
use quorate_harness::object::{Span, Spans};
use quorate_harness::support::time::Nanos;
use quorate_harness::support::wording::{all_of, counted, plural};
use quorate_workload::Workload;
use serde::{Deserialize, Serialize};

use crate::runner::Run;
use crate::runner::faults::FaultWindow;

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
    pub(crate) fn count(&mut self, outcome: Outcome) {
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
    /// Number of faults that were seen to take effect.
    pub times: u64,
    /// Number of faults during which such an operation as in `ops` was in progress.
    pub overlapping: u64,
    /// Number of operations in progress during a fault, without those that were refused or failed.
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
    /// How often nodes have logged each line of `must_reach`, by its name.
    #[serde(skip_serializing_if = "BTreeMap::is_empty")]
    pub reached: BTreeMap<String, u64>,
    /// The first line that has matched each of them, as a clause.
    #[serde(skip_serializing_if = "BTreeMap::is_empty")]
    pub first_reached: BTreeMap<String, String>,
    /// Why some or all violations could not have been observed; empty unless this makes the headline inconclusive.
    pub vacuous: String,
}

impl Evidence {
    /// Its faults, such as "11 partitions and 10 crashes"; empty if it had none.
    pub fn faults_in_words(&self) -> String {
        let mut kinds: Vec<_> = self.faults.iter().filter(|(_, fault)| fault.times > 0).collect();
        kinds.sort_by_key(|(_, fault)| std::cmp::Reverse(fault.times));
        let words = kinds.iter().map(|(kind, fault)| match &***kind {
            "crash" => format!("{} {}", fault.times, plural(fault.times, "crash", "crashes")),
            "partition" | "pause" | "wipe" => counted(fault.times, kind),
            _ => counted(fault.times, &format!("{kind} fault")),
        });
        all_of(&words.collect::<Vec<_>>())
    }

    /// The same for a headline, which has no room for many kinds.
    pub fn faults_in_short(&self) -> String {
        const KINDS_MAX: usize = 2;
        let counts = || self.faults.values().map(|fault| fault.times).filter(|times| *times > 0);
        if counts().count() > KINDS_MAX {
            counted(counts().sum(), "fault")
        } else {
            self.faults_in_words()
        }
    }
}

#[expect(clippy::trivially_copy_pass_by_ref, reason = "the signature is serde's")]
fn is_zero(number: &u64) -> bool {
    *number == 0
}

/// What a run on registers tested, without `vacuous`, and when the last successful read began.
pub(super) fn of_registers(history: &History, windows: &[FaultWindow]) -> (Evidence, Option<i64>) {
    let mut evidence = Evidence { keys: history.keys.len() as u64, ..Evidence::default() };
    let ops = || history.keys.iter().flat_map(|key| &key.ops);
    // Tables instead of branches: the next function is as good as random.
    let (mut counted, mut last_ok) = ([[0; 3]; Function::ALL.len()], [None; Function::ALL.len()]);
    ops().for_each(|op| {
        let function = op.function() as usize;
        counted[function][op.outcome() as usize] += 1;
        if op.outcome() == Outcome::Ok {
            last_ok[function] = last_ok[function].max(Some(op.call_time));
        }
    });
    for function in Function::ALL {
        let [ok, fail, info] = [Outcome::Ok, Outcome::Fail, Outcome::Info]
            .map(|outcome| counted[function as usize][outcome as usize]);
        if ok + fail + info > 0 {
            evidence.outcomes.insert(function.name().into(), Outcomes { ok, fail, info });
        }
    }
    evidence.concurrent_reads = history.keys.iter().map(|key| concurrent_reads(&key.ops)).sum();
    if !windows.is_empty() {
        let counts = |op: &&Op| op.outcome() != Outcome::Fail || op.observed != ValueId::NONE;
        evidence.faults = faults(windows, &ops().filter(counts).map(span).collect::<Vec<_>>());
    }
    (evidence, last_ok[Function::Read as usize].max(last_ok[Function::Cas as usize]))
}

/// The names of the nodes through which no operation succeeded.
pub(super) fn failing_nodes(workload: &Workload, run: &Run) -> Vec<String> {
    let service = &run.timing.service;
    let served = service.during(0..Nanos::MAX).nodes;
    let failing = (0..).zip(&workload.node_names).filter(|(node, _)| !served.contains(*node));
    failing.filter(|_| service.is_known()).map(|(_, name)| name.clone()).collect()
}

/// The time the client waited. A write with unknown outcome may take effect later, but then no client observes how a
/// fault affects it.
fn span(op: &Op) -> Span {
    let to = if op.ret_time == NO_TIME { i64::MAX } else { op.ret_time };
    Span { from: op.call_time, to }
}

fn concurrent_reads(ops: &[Op]) -> u64 {
    let writes = ops
        .iter()
        .filter(|op| op.function() != Function::Read && op.outcome() != Outcome::Fail)
        .map(span);
    let writes = Spans::new(writes.collect());
    let reads =
        ops.iter().filter(|op| op.function() == Function::Read && op.outcome() == Outcome::Ok);
    reads.filter(|op| writes.meet(span(op))).count() as u64
}

/// The evidence for each kind of fault that occurred.
pub(super) fn faults(
    windows: &[FaultWindow],
    ops: &[Span],
) -> BTreeMap<Cow<'static, str>, FaultEvidence> {
    // The operations of each object are in order already, which only a stable sort makes use of.
    let mut ops = ops.to_vec();
    ops.sort_by_key(|op| op.from);
    let any_op = Spans::new(ops.clone());
    let mut faults = BTreeMap::new();
    for kind in FaultKind::recorded() {
        let windows: Vec<Span> = (windows.iter().filter(|window| window.kind == kind))
            .map(|window| Span { from: window.from as i64, to: window.to as i64 })
            .collect();
        if !windows.is_empty() {
            faults.insert(kind.name.into(), fault_evidence(&windows, &ops, &any_op));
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
