//! An [`ExternalStore`] whose callback is told the old faults.

use std::collections::BTreeSet;
use std::{fmt, io};

use quorate_harness::client::{Client, Operation};
use quorate_harness::compat::api::displaced::Fault;
use quorate_harness::nemesis::FaultAction;
use quorate_harness::protocol::NodeId;
use quorate_harness::support::time::Nanos;
use quorate_harness::world::{Completion, Traffic};
use quorate_nodes::live::ExternalStore;

use super::world::World;

type WithoutFaults = fn(&FaultAction) -> bool;

#[doc(hidden)]
#[deprecated = "use `ExternalStore`"]
pub struct Elsewhere<B> {
    store: ExternalStore<WithoutFaults>,
    breaks: B,
    /// The nodes whose next start is a replacement.
    wiped: BTreeSet<NodeId>,
}

impl<B: FnMut(&Fault) -> bool> Elsewhere<B> {
    pub fn new(
        clients: impl IntoIterator<Item = impl Client>,
        patience: Nanos,
        breaks: B,
    ) -> io::Result<Self> {
        let store = ExternalStore::<WithoutFaults>::new(clients, patience, |_| false)?;
        Ok(Self { store, breaks, wiped: BTreeSet::new() })
    }

    fn faults(&mut self, change: FaultAction) -> Vec<Fault> {
        let fault = match change {
            FaultAction::Cut(cuts) => Fault::Partition { cuts },
            FaultAction::Heal(cuts) => Fault::Heal { cuts },
            FaultAction::SlowLinks { links, factor: 1 } => Fault::RestoreLinks { links },
            FaultAction::SlowLinks { links, factor } => Fault::SlowLinks { links, factor },
            FaultAction::Kill { nodes, lose_unsynced } => Fault::Crash { nodes, lose_unsynced },
            FaultAction::Wipe(nodes) => {
                self.wiped.extend(&nodes);
                Fault::Wipe { nodes }
            }
            FaultAction::Start(nodes) => {
                let (wiped, kept): (Vec<_>, Vec<_>) =
                    nodes.into_iter().partition(|node| self.wiped.remove(node));
                let replace = (!wiped.is_empty()).then_some(Fault::Replace { nodes: wiped });
                let restart = (!kept.is_empty()).then_some(Fault::Restart { nodes: kept });
                return replace.into_iter().chain(restart).collect();
            }
            FaultAction::Pause(nodes) => Fault::Pause { nodes },
            FaultAction::Resume(nodes) => Fault::Resume { nodes },
            FaultAction::SetClocks(offsets) if offsets.iter().all(|(_, offset)| *offset == 0) => {
                Fault::ResetClocks { nodes: offsets.into_iter().map(|(node, _)| node).collect() }
            }
            FaultAction::SetClocks(offsets) => Fault::SkewClocks { offsets },
            FaultAction::SlowDisks { nodes, factor: 1 } => Fault::RestoreDisks { nodes },
            FaultAction::SlowDisks { nodes, factor } => Fault::SlowDisks { nodes, factor },
            FaultAction::FillDisks(nodes) => Fault::FillDisks { nodes },
            FaultAction::FreeDisks(nodes) => Fault::FreeDisks { nodes },
        };
        vec![fault]
    }
}

impl<B: FnMut(&Fault) -> bool> World for Elsewhere<B> {
    fn now(&self) -> Nanos {
        self.store.now()
    }

    fn poll_interval(&self) -> Option<Nanos> {
        self.store.poll_interval()
    }

    fn invoke(&mut self, process: u32, node: NodeId, operation: Operation) {
        self.store.invoke(process, node, operation);
    }

    fn apply(&mut self, change: &FaultAction) -> bool {
        let faults = self.faults(change.clone());
        faults.iter().fold(false, |has_changed, fault| (self.breaks)(fault) | has_changed)
    }

    fn next(&mut self, until: Nanos) -> Option<(Nanos, Completion)> {
        self.store.next(until)
    }

    fn traffic(&self) -> Traffic {
        self.store.traffic()
    }
}

impl<B> fmt::Debug for Elsewhere<B> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Elsewhere").field("store", &self.store).finish_non_exhaustive()
    }
}

#[cfg(test)]
mod tests {
    use quorate_harness::client::{Request, Response};

    use super::*;

    struct Down;

    impl Client for Down {
        async fn invoke(&mut self, _: Request) -> Response {
            Response::Unavailable
        }
    }

    #[test]
    fn the_end_of_a_fault_is_told_by_its_own_name() {
        let mut told = Vec::new();
        let tell = |fault: &Fault| {
            told.push(fault.clone());
            true
        };
        let mut world = Elsewhere::new([Down], 1, tell).unwrap();
        for change in [
            FaultAction::Wipe(vec![1]),
            FaultAction::Start(vec![0, 1]),
            FaultAction::Start(vec![1]),
            FaultAction::SlowLinks { links: vec![(0, 1)], factor: 9 }.undo(),
            FaultAction::SlowDisks { nodes: vec![0], factor: 9 }.undo(),
            FaultAction::SetClocks(vec![(0, 5)]),
            FaultAction::SetClocks(vec![(0, 5)]).undo(),
        ] {
            assert!(world.apply(&change));
        }
        drop(world);
        let expected = [
            Fault::Wipe { nodes: vec![1] },
            Fault::Replace { nodes: vec![1] },
            Fault::Restart { nodes: vec![0] },
            Fault::Restart { nodes: vec![1] },
            Fault::RestoreLinks { links: vec![(0, 1)] },
            Fault::RestoreDisks { nodes: vec![0] },
            Fault::SkewClocks { offsets: vec![(0, 5)] },
            Fault::ResetClocks { nodes: vec![0] },
        ];
        assert_eq!(told, expected);
    }
}
