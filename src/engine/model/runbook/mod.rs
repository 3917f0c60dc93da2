//! Runbooks: what clients and an operator do to a quorum store, one step after the other. The same text runs in the
//! simulator and on real nodes, and [`overlap`] says whether R + W > N still holds at each read.

mod outage;
pub(crate) mod overlap;
mod parse;

use std::ops::Range;

use crate::model::nemesis::{Change, Fault};
use crate::model::protocol::{Key, NodeId, NodeSet, Ring};
use crate::support::time::Nanos;
pub(crate) use outage::Outage;

#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Runbook {
    pub text: String,
    /// Those of the text, and then those that end the faults which the text leaves active.
    pub(crate) steps: Vec<Step>,
    /// The ring before the first step.
    pub(crate) ring: Ring,
}

#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct Step {
    /// Its line in the text, from 0.
    pub(crate) line: usize,
    pub(crate) text: String,
    pub(crate) work: Work,
    /// Whether the load of the workload goes on during the step.
    pub(crate) serves: bool,
    pub(crate) reads_all: bool,
    /// The cluster after the step.
    pub(crate) state: State,
    /// How long it takes. Before a run, only the time of waiting is known.
    pub(crate) duration: Nanos,
}

#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) enum Work {
    Operate {
        function: Function,
        keys: Range<Key>,
        through: Option<NodeId>,
    },
    Wait,
    /// These faults begin or end, in this order.
    Change(Vec<Fault>),
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Function {
    Read,
    Write,
    Delete,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) struct State {
    pub(crate) ring: Ring,
    pub(crate) down: NodeSet,
    pub(crate) isolated: Option<NodeId>,
}

impl State {
    fn new(ring: Ring) -> Self {
        Self { ring, down: NodeSet::EMPTY, isolated: None }
    }

    pub(crate) fn up(self) -> NodeSet {
        self.ring.members.difference(self.down)
    }

    /// The members that are up, and reach each other.
    pub(crate) fn connected(self) -> NodeSet {
        self.isolated.map_or(self.up(), |node| self.up().without(node))
    }
}

impl Step {
    pub(crate) fn faults(&self) -> &[Fault] {
        if let Work::Change(faults) = &self.work { faults } else { &[] }
    }

    fn does(&self, wanted: Function) -> bool {
        matches!(self.work, Work::Operate { function, .. } if function == wanted)
    }
}

impl Runbook {
    /// The cluster at the start, and the steps that happen to it. A first step that sets the replication factor only
    /// describes that cluster.
    pub(crate) fn start(&self) -> (State, &[Step]) {
        match self.steps.split_first() {
            Some((first, rest))
                if first.state.ring.replication_factor != self.ring.replication_factor
                    && !first.serves =>
            {
                (first.state, rest)
            }
            _ => (State::new(self.ring), &self.steps),
        }
    }

    /// The replication factor at the start, if the first step gives it.
    pub(crate) fn first_factor(&self) -> Option<u16> {
        Some(self.start().0.ring.replication_factor)
            .filter(|factor| *factor != self.ring.replication_factor)
    }

    pub(crate) fn largest_factor(&self) -> u16 {
        let (start, steps) = self.start();
        steps
            .iter()
            .map(|step| step.state.ring.replication_factor)
            .fold(start.ring.replication_factor, u16::max)
    }

    pub(crate) fn faults(&self) -> impl Iterator<Item = &Fault> {
        self.steps.iter().flat_map(Step::faults)
    }

    pub(crate) fn has_deletes(&self) -> bool {
        self.steps.iter().any(|step| step.does(Function::Delete))
    }

    pub(crate) fn serves(&self) -> bool {
        self.steps.iter().any(|step| step.serves)
    }

    /// How far any clock is from the right time.
    pub(crate) fn largest_skew(&self) -> Nanos {
        let offsets = self.faults().filter_map(|fault| match &fault.change {
            Change::SetClocks(offsets) => Some(offsets),
            _ => None,
        });
        offsets.flatten().map(|(_, offset)| offset.unsigned_abs()).max().unwrap_or(0)
    }
}
