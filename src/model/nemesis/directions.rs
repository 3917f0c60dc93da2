//! What a workload says about a fault besides its schedule: its place in a sequence, the role of its nodes, and the
//! moment at which it strikes.

use super::{FaultKind, FaultSchedule};

/// The directions for a fault. [`FaultSchedule`] is public and cannot grow, so its kind carries them.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) struct Directions {
    /// Makes the fault a step of a sequence: it follows the fault before it in the workload.
    pub(crate) after: Option<After>,
    /// The nodes from which its targets are drawn; `None` for all.
    pub(crate) role: Option<NodeRole>,
    /// What a crash waits for before it kills a node.
    pub(crate) trigger: Option<Trigger>,
    /// The pattern of the files to damage; `None` for those in which the system keeps checksums.
    pub(crate) files: Option<&'static str>,
}

impl Directions {
    pub(crate) const NONE: Self = Self { after: None, role: None, trigger: None, files: None };
}

/// The event of the previous fault from which the interval of a step counts.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum After {
    Start,
    End,
}

impl After {
    pub(crate) const ALL: [Self; 2] = [Self::Start, Self::End];

    pub(crate) fn name(self) -> &'static str {
        match self {
            Self::Start => "start",
            Self::End => "end",
        }
    }
}

/// The nodes that a fault is aimed at.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum NodeRole {
    /// All but the leader.
    Follower,
    /// Those that the first fault of the sequence has hit, such as a node that lags.
    Same,
    /// Those that no earlier step has hit.
    Others,
}

impl NodeRole {
    pub(crate) const ALL: [Self; 3] = [Self::Follower, Self::Same, Self::Others];

    pub(crate) fn name(self) -> &'static str {
        match self {
            Self::Follower => "follower",
            Self::Same => "same",
            Self::Others => "others",
        }
    }
}

/// A sign that a node is in the middle of something.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Trigger {
    /// A file whose path matches this pattern appears in its directory.
    File(&'static str),
    /// It logs a line with this text.
    Log(&'static str),
}

impl Trigger {
    /// The field of a workload file, and its value.
    pub(crate) fn field(self) -> (&'static str, &'static str) {
        match self {
            Self::File(pattern) => ("when_file", pattern),
            Self::Log(text) => ("when_log", text),
        }
    }
}

impl FaultKind {
    /// The same kind with these directions. It is kept until the program ends, since schedules refer to kinds by static
    /// references.
    pub(crate) fn directed(&'static self, directions: Directions) -> &'static Self {
        if self.directions == directions {
            return self;
        }
        Box::leak(Box::new(Self { directions, ..*self }))
    }
}

/// Removes a fault. If it began a sequence, the next step does so instead.
pub(crate) fn remove_fault(faults: &mut Vec<FaultSchedule>, index: usize) {
    let began_sequence = faults.remove(index).kind.directions.after.is_none();
    if let Some(next) = faults.get_mut(index).filter(|_| began_sequence) {
        let role = next.kind.directions.role.filter(|role| *role == NodeRole::Follower);
        next.kind = next.kind.directed(Directions { after: None, role, ..next.kind.directions });
    }
}
