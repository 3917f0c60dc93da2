//! What a workload says about a fault besides its schedule: its place in a sequence, the role of its nodes, and the
//! moment at which it strikes.

use std::borrow::Cow;

use super::{FaultKind, FaultSchedule};
use crate::protocol::NodeId;
use crate::support::time::Nanos;

#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Directions {
    /// Makes the fault a step of a sequence: it follows the fault before it in the workload.
    pub after: Option<After>,
    /// The nodes from which its targets are drawn; `None` for all.
    pub role: Option<NodeRole>,
    /// What a crash waits for before it kills a node.
    pub trigger: Option<Trigger>,
    /// What the fault waits for once it is due.
    pub cue: Option<Cue>,
    /// Whether clients pause from when the fault is due until its sequence is over.
    pub is_quiet: bool,
    /// The pattern of the files to damage; `None` for those in which the system keeps checksums.
    pub files: Option<String>,
    /// Makes its sequence take turns with the others that have this field.
    pub wait_for: Option<WaitFor>,
    /// The nodes that are drawn first, in this order, as far as they have its role.
    pub prefer: Vec<NodeId>,
    /// Makes all its occurrences alike: they have exactly its times, and draw everything else from this seed.
    pub seed: Option<u32>,
}

impl Directions {
    pub const NONE: Self = Self {
        after: None,
        role: None,
        trigger: None,
        cue: None,
        is_quiet: false,
        files: None,
        wait_for: None,
        prefer: Vec::new(),
        seed: None,
    };
    pub(super) const FOLLOWER: Self = {
        let mut directions = Self::NONE;
        directions.role = Some(NodeRole::Follower);
        directions
    };
}

/// What a sequence waits for, once the sequence before it is over.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum WaitFor {
    /// A read and a write have succeeded.
    Service,
    /// Besides, every node that runs is healthy.
    Health,
}

impl WaitFor {
    pub const ALL: [Self; 2] = [Self::Service, Self::Health];

    pub fn name(self) -> &'static str {
        match self {
            Self::Service => "service",
            Self::Health => "health",
        }
    }
}

/// The event of the previous fault from which the interval of a step counts.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum After {
    Start,
    End,
}

impl After {
    pub const ALL: [Self; 2] = [Self::Start, Self::End];

    pub fn name(self) -> &'static str {
        match self {
            Self::Start => "start",
            Self::End => "end",
        }
    }
}

/// The nodes that a fault is aimed at.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum NodeRole {
    /// All but the leader.
    Follower,
    /// Those that the first fault of the sequence has hit, such as a node that lags.
    Same,
    /// Those that no earlier step has hit.
    Others,
    /// The leader, and as many more as the targets have.
    Leader,
    /// The node from which the first fault's nodes catch up: the leader, or else any other. A trigger watches those nodes.
    Feeder,
}

impl NodeRole {
    pub const ALL: [Self; 5] =
        [Self::Follower, Self::Same, Self::Others, Self::Leader, Self::Feeder];

    /// Whether it refers to an earlier fault of its sequence.
    pub fn is_relative(self) -> bool {
        matches!(self, Self::Same | Self::Others | Self::Feeder)
    }

    pub fn name(self) -> &'static str {
        match self {
            Self::Follower => "follower",
            Self::Same => "same",
            Self::Others => "others",
            Self::Leader => "leader",
            Self::Feeder => "feeder",
        }
    }
}

/// A sign that a node is in the middle of something.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Trigger {
    /// A file whose path matches this pattern appears in its directory.
    File(Cow<'static, str>),
    /// It logs a line with this text.
    Log(Cow<'static, str>),
}

impl Trigger {
    pub const fn file(pattern: &'static str) -> Self {
        Self::File(Cow::Borrowed(pattern))
    }

    /// The field of a workload file, and its value.
    pub fn field(&self) -> (&'static str, &str) {
        match self {
            Self::File(pattern) => ("when_file", pattern),
            Self::Log(text) => ("when_log", text),
        }
    }
}

/// The moment at which a fault hits the first of its nodes that reaches it.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Cue {
    /// `None` for a line that the nodes logged at this step of an earlier turn.
    pub trigger: Option<Trigger>,
    /// The fault begins after this time at the latest.
    pub within: Nanos,
}

/// What became of the cue of a fault.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum CueOutcome {
    /// This node has shown the trigger.
    Reached(NodeId, Trigger),
    /// The nodes log nothing at this step, so the time was drawn.
    Drawn,
    /// The fault has waited in vain, or only to learn what the nodes log.
    Late,
}

/// A moment at which a node is in the middle of something.
#[derive(Debug, Clone, PartialEq)]
pub struct Moment {
    pub trigger: Trigger,
    pub cause: Cause,
}

/// What brings a moment about.
#[derive(Debug, Clone, Copy, PartialEq)]
pub enum Cause {
    /// This kind of fault is active on the node.
    During(&'static FaultKind),
    /// This kind of fault has ended on the node.
    After(&'static FaultKind),
}

/// Removes a fault. If it began a sequence, the next step does so instead.
pub fn remove_fault(faults: &mut Vec<FaultSchedule>, index: usize) {
    let removed = faults.remove(index).directions;
    if removed.after.is_none()
        && let Some(next) = faults.get_mut(index)
        && next.directions.after.take().is_some()
    {
        next.directions.wait_for = removed.wait_for;
        next.directions.cue.take_if(|cue| cue.trigger.is_none());
        next.directions.role.take_if(|role| role.is_relative());
    }
}

/// Each first fault with its later steps.
pub fn sequences(faults: &[FaultSchedule]) -> impl Iterator<Item = &[FaultSchedule]> {
    faults.chunk_by(|_, next| next.directions.after.is_some())
}
