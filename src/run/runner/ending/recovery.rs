//! The recovery check: after the last fault, every client must complete a read and a write.

use quorate_checker::EventKind;
use quorate_harness::client::{Action, Operation, Procedure, Response, Transaction};
use quorate_harness::generator::Writers;
use quorate_harness::nemesis::{Directions, Fault, FaultAction, FaultKind, Targets};
use quorate_harness::protocol::{Key, NodeId, Value};
use quorate_harness::support::time::Nanos;
use quorate_harness::world::World;

use crate::runner::assignment::NodeAssignment;
use crate::runner::phase::Phase;
use crate::runner::{AnyWorld, RunError, Runner, Watch};

/// Whether the cluster recovered after the last fault.
#[derive(Debug, Clone, PartialEq, Eq, serde::Serialize)]
pub struct Recovery {
    /// The time limit in nanoseconds.
    #[serde(rename = "within_ns")]
    pub within: Nanos,
    /// Time until every client had completed a read and a write; null if some did not.
    #[serde(rename = "took_ns")]
    pub took: Option<Nanos>,
    /// Nodes on which a client did not complete a read or a write.
    pub stuck: Vec<String>,
    /// Nodes that were isolated meanwhile, and whose clients were exempt.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub isolated: Vec<String>,
}

impl Recovery {
    /// The isolated nodes as the end of a sentence; empty if there were none.
    pub fn caveat(&self) -> String {
        if self.isolated.is_empty() {
            return String::new();
        }
        format!(" (still isolated, and not checked: {})", self.isolated.join(", "))
    }
}

/// Every client repeats a read and a write until both succeed.
struct Recovering {
    nodes: u16,
    /// The remaining operations of each client, last first.
    left: Vec<Vec<Operation>>,
    attempts: Value,
    /// Writes use values from here on.
    least: Value,
}

/// Whether an action both reads and writes, and succeeds only once on an object.
fn is_claim(action: Action) -> bool {
    matches!(action, Action::Lock(_) | Action::Call(Procedure::InsertIfNone(_)))
}

impl Phase for Recovering {
    fn next(&mut self, worker: u32) -> Option<(NodeId, Operation)> {
        let mut operation = *self.left[worker as usize].last()?;
        if let Action::Write(value) | Action::Enqueue(value) | Action::Send(value) =
            &mut operation.action
        {
            self.attempts += 1;
            *value += self.attempts;
        }
        if let Action::Modelled(action) = &mut operation.action {
            self.attempts += 1;
            action.unique += self.attempts as u32;
        }
        if let Action::Transact(Transaction { first: Some(_), .. }) = operation.action {
            self.attempts += 1;
            operation.action = Action::Transact(Transaction::write(self.least + self.attempts));
        }
        Some((NodeAssignment::home(worker, self.nodes), operation))
    }

    fn learn(&mut self, worker: u32, _now: Nanos, kind: EventKind, _response: Response) {
        let workers = self.left.len() as Key;
        let left = &mut self.left[worker as usize];
        if kind == EventKind::Ok {
            left.pop();
        } else if let Some(claim) = left.last_mut().filter(|last| is_claim(last.action)) {
            // The attempt may have taken the object.
            claim.key += workers;
        }
    }

    fn accepts_rejections(&self) -> bool {
        false
    }
}

/// Runs the recovery check within the time limit `within`, of which `waited` has already passed.
pub(super) fn recover(
    runner: &mut Runner<'_, impl AnyWorld>,
    within: Nanos,
    waited: Nanos,
    watch: Watch<'_>,
) -> Result<Recovery, RunError> {
    let begun = runner.world.now();
    let until = begun.saturating_add(within.saturating_sub(waited));
    let nodes = runner.workload.config.n;
    let least = runner.workload.clients.registers.object.kind().recovery_value;
    let mut recovering = Recovering { nodes, left: to_recover(runner), attempts: 0, least };
    runner.carry_out(&mut recovering, until, watch)?;
    let names = &runner.workload.node_names;
    let behind = (0..).zip(&recovering.left).filter(|(_, left)| !left.is_empty());
    let mut stuck: Vec<NodeId> =
        behind.map(|(worker, _)| NodeAssignment::home(worker, nodes)).collect();
    stuck.sort_unstable();
    stuck.dedup();
    let took = stuck.is_empty().then(|| waited + runner.world.now() - begun);
    let named =
        |nodes: &[NodeId]| nodes.iter().map(|node| names[usize::from(*node)].clone()).collect();
    let isolated = named(&runner.workload.clients.recovery_without);
    Ok(Recovery { within, took, stuck: named(&stuck), isolated })
}

/// Runs the recovery check while some nodes are isolated, if the workload asks for that. Healing every fault hides
/// a cluster that only makes progress with all its nodes.
pub(super) fn recover_without_some(
    runner: &mut Runner<'_, impl AnyWorld>,
    watch: Watch<'_>,
) -> Result<Option<Recovery>, RunError> {
    let (clients, n) = (&runner.workload.clients, runner.workload.config.n);
    let (Some(within), nodes @ [_, ..]) = (clients.recovery, &clients.recovery_without[..]) else {
        return Ok(None);
    };
    let links = (0..n).flat_map(|from| (0..n).map(move |to| (from, to)));
    let cut = links.filter(|(from, to)| nodes.contains(from) != nodes.contains(to)).collect();
    let targets = if nodes.len() == 1 { Targets::One } else { Targets::Halves };
    let fault = Fault {
        directions: Directions::NONE,
        kind: &FaultKind::PARTITION,
        targets,
        is_end: false,
        change: FaultAction::Cut(cut),
    };
    runner.apply(&fault)?;
    let recovery = recover(runner, within, 0, watch)?;
    fault.undo().iter().try_for_each(|heal| runner.apply(heal))?;
    runner.await_changes_watched(watch)?;
    Ok((!runner.has_stopped()).then_some(recovery))
}

/// The operations that each client has to complete, last first.
fn to_recover(runner: &Runner<'_, impl AnyWorld>) -> Vec<Vec<Operation>> {
    let registers = runner.workload.clients.registers;
    let keys: Vec<Key> = runner.evidence.keys.iter().rev().copied().collect();
    let look = Action::read_of(registers.object);
    let change = Action::write_of(registers.object, registers.object.kind().recovery_value);
    let task = |worker: u32| {
        let node = NodeAssignment::home(worker, runner.workload.config.n);
        if runner.workload.clients.recovery_without.contains(&node) {
            return Vec::new();
        }
        let key = match registers.writers {
            // On a used object, the change might be rejected without any write.
            _ if registers.object.has_invariant() => {
                keys.first().map_or(0, |last| last + 1) + worker
            }
            Writers::All => keys.get(worker as usize % keys.len().max(1)).copied().unwrap_or(0),
            // Each register has a single writer.
            Writers::One => worker,
        };
        let actions = [change].into_iter().chain((!is_claim(look)).then_some(look));
        actions.map(|action| Operation { key, action }).collect()
    };
    (0..runner.workload.clients.count).map(task).collect()
}
