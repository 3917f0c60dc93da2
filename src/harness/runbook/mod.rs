//! Runbooks: what clients and an operator do to a quorum store, one step after the other. The same text runs in the
//! simulator and on real nodes, and [`analysis`] says whether R + W > N still holds at each read.

pub mod analysis;
mod copies;
mod nodetool;
mod outage;
mod parse;
mod state;
mod words;

use std::ops::Range;

use crate::nemesis::{Comeback, Fault, FaultAction, FaultKind, StoreEvent};
use crate::protocol::{CENTRES_MAX, ClientGroup, Key, NodeId, NodeSet, Ring};
use crate::support::time::{Nanos, SECOND};

pub use nodetool::Nodetool;
pub use outage::Outage;
pub use parse::{Names, begins_with_factor, check_commands, last_added_node};
pub use state::State;

/// The sets of nodes are enumerated.
pub const NODES_MAX: u16 = CENTRES_MAX as u16;

#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Runbook {
    pub text: String,
    /// Those of the text, between those that set the cluster up and those that end the faults which the text leaves active.
    pub steps: Vec<Step>,
    /// So many of the first steps only describe the cluster.
    setup: usize,
    /// The ring before the first step.
    pub ring: Ring,
}

#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Step {
    /// Its line in the text, from 0. A step that the text only implies has the line before it.
    pub line: usize,
    pub is_implied: bool,
    pub text: String,
    pub work: Work,
    /// Whether the load of the workload goes on during the step.
    pub serves: bool,
    pub reads_all: bool,
    /// The cluster after the step.
    pub state: State,
    /// How long it takes. Before a run, only the time of waiting is known.
    pub duration: Nanos,
}

#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Work {
    Operate {
        function: Function,
        keys: Range<Key>,
        through: Option<NodeId>,
        /// The index of a group of clients; `None` for all.
        group: Option<usize>,
    },
    Wait,
    /// These faults begin or end, in this order. A change of the clients has none.
    Change(Vec<Fault>),
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Function {
    Read,
    Write,
    Delete,
}

impl Step {
    pub fn faults(&self) -> &[Fault] {
        if let Work::Change(faults) = &self.work { faults } else { &[] }
    }

    fn does(&self, wanted: Function) -> bool {
        matches!(self.work, Work::Operate { function, .. } if function == wanted)
    }

    /// Whether clients work during it.
    pub fn has_clients(&self) -> bool {
        self.serves || matches!(self.work, Work::Operate { .. })
    }

    /// Whether its operations go through a node that is cut off, and so are meant to fail.
    pub fn may_fail(&self) -> bool {
        matches!(self.work, Work::Operate { through: Some(node), .. } if self.state.isolated.contains(node))
    }

    /// The groups that work during it in a state, or would do so, each with its coordinators.
    pub fn clients(&self, state: &State) -> Vec<(ClientGroup, NodeSet)> {
        let Work::Operate { through, group: only, .. } = self.work else { return state.clients() };
        let groups = state.groups().iter().enumerate();
        let chosen = groups.filter(|(place, _)| only.is_none_or(|only| only == *place));
        let nodes = |group| {
            through.map_or_else(|| state.coordinators(group), |it| [it].into_iter().collect())
        };
        chosen.map(|(_, group)| (*group, nodes(*group))).collect()
    }
}

impl Runbook {
    /// The cluster at the start, and the steps that happen to it.
    pub fn start(&self) -> (State, &[Step]) {
        let (setup, steps) = self.steps.split_at(self.setup);
        (setup.last().map_or(State::new(self.ring), |step| step.state), steps)
    }

    /// The replication factor at the start, if the first step gives it for a single data centre.
    pub fn first_factor(&self) -> Option<u16> {
        Some(self.start().0.ring.replication_factor)
            .filter(|factor| *factor != self.ring.replication_factor && !self.ring.has_centres())
    }

    pub fn largest_factor(&self) -> u16 {
        let (start, steps) = self.start();
        steps
            .iter()
            .map(|step| step.state.ring.replication_factor)
            .fold(start.ring.replication_factor, u16::max)
    }

    /// The index of the data centre in which all clients begin.
    pub fn home(&self) -> Option<usize> {
        let start = self.start().0;
        let used: Vec<usize> =
            (0..CENTRES_MAX).filter(|place| start.ring.factors[*place] > 0).collect();
        start.groups()[0].centre.map(usize::from).or((used.len() == 1).then(|| used[0]))
    }

    /// Whether clients differ from the settings of the table, or may lack replicas in their data centre.
    pub fn has_groups(&self) -> bool {
        self.steps.iter().any(|step| {
            step.state.groups() != [ClientGroup::default()]
                || step.state.ring.factors != self.ring.factors
        })
    }

    /// Its text with Quorate's own steps instead of a vendor's commands, as it is stored with a run.
    pub fn in_own_words(&self) -> String {
        let own = |line: &str| {
            let step = words::of_vendor(line.split('#').next().unwrap_or_default());
            step.and_then(Result::ok).unwrap_or_else(|| line.to_owned())
        };
        self.text.split('\n').map(own).collect::<Vec<_>>().join("\n")
    }

    /// The waits between two repairs that are further apart than this. No regular repair can be assumed during them.
    pub fn unrepaired_waits(&self, grace: Nanos) -> Vec<&Step> {
        let is_repair =
            |step: &Step| step.faults().iter().any(|fault| *fault.kind == FaultKind::REPAIR);
        let mut between: Vec<&[Step]> = self.steps.split(is_repair).skip(1).collect();
        between.pop();
        between.retain(|steps| steps.iter().map(|step| step.duration).sum::<Nanos>() > grace);
        between
            .into_iter()
            .flatten()
            .filter(|step| step.work == Work::Wait && !step.is_implied)
            .collect()
    }

    pub fn faults(&self) -> impl Iterator<Item = &Fault> {
        self.steps.iter().flat_map(Step::faults)
    }

    pub fn has_deletes(&self) -> bool {
        self.steps.iter().any(|step| step.does(Function::Delete))
    }

    pub fn has_rebuild(&self) -> bool {
        self.faults()
            .any(|fault| matches!(fault.change, FaultAction::Event(StoreEvent::Rebuild(_))))
    }

    /// Whether a node loses data, and a later repair may be incremental. Such a repair skips what an earlier one has marked.
    pub fn may_refill_incrementally(&self) -> bool {
        let loses_data = |step: &Step| {
            step.faults().iter().any(|fault| {
                matches!(
                    fault.change,
                    FaultAction::Event(
                        StoreEvent::LoseDisk(_, Comeback::Empty) | StoreEvent::Restore(_)
                    )
                )
            })
        };
        let mut later = self.steps.iter().skip_while(|step| !loses_data(step));
        later.any(|step| words::of_nodetool(&step.text, nodetool::leaves_mode_open) == Some(true))
    }

    /// Whether some node misses hours of deletes, and then brings its data back.
    pub fn returns_old_data(&self) -> bool {
        const HOUR: Nanos = 3600 * SECOND;
        let has_backup =
            self.faults().any(|fault| *fault.kind == FaultKind::RESTORE && fault.is_end);
        let is_away =
            |step: &&Step| has_backup || step.state.connected() != step.state.ring.members;
        self.steps.iter().filter(is_away).map(|step| step.duration).sum::<Nanos>() >= HOUR
    }

    pub fn serves(&self) -> bool {
        self.steps.iter().any(|step| step.serves)
    }

    /// How far any clock is from the right time.
    pub fn largest_skew(&self) -> Nanos {
        let offsets = self.faults().filter_map(|fault| match &fault.change {
            FaultAction::SetClocks(offsets) => Some(offsets),
            _ => None,
        });
        offsets.flatten().map(|(_, offset)| offset.unsigned_abs()).max().unwrap_or(0)
    }
}
