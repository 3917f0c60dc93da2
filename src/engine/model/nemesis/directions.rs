//! What a workload says about a fault besides its schedule: its place in a sequence, the role of its nodes, and the
//! moment at which it strikes.

use std::borrow::Cow;

use super::{FaultKind, FaultSchedule};

#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Directions {
    /// Makes the fault a step of a sequence: it follows the fault before it in the workload.
    pub(crate) after: Option<After>,
    /// The nodes from which its targets are drawn; `None` for all.
    pub(crate) role: Option<NodeRole>,
    /// What a crash waits for before it kills a node.
    pub(crate) trigger: Option<Trigger>,
    /// The pattern of the files to damage; `None` for those in which the system keeps checksums.
    pub(crate) files: Option<String>,
}

impl Directions {
    pub(crate) const NONE: Self = Self { after: None, role: None, trigger: None, files: None };
    pub(super) const FOLLOWER: Self =
        Self { after: None, role: Some(NodeRole::Follower), trigger: None, files: None };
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
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Trigger {
    /// A file whose path matches this pattern appears in its directory.
    File(Cow<'static, str>),
    /// It logs a line with this text.
    Log(Cow<'static, str>),
}

impl Trigger {
    pub(crate) const fn file(pattern: &'static str) -> Self {
        Self::File(Cow::Borrowed(pattern))
    }

    pub(crate) const fn log(text: &'static str) -> Self {
        Self::Log(Cow::Borrowed(text))
    }

    /// The field of a workload file, and its value.
    pub(crate) fn field(&self) -> (&'static str, &str) {
        match self {
            Self::File(pattern) => ("when_file", pattern),
            Self::Log(text) => ("when_log", text),
        }
    }
}

/// A moment at which a node is in the middle of something.
#[derive(Debug, Clone, PartialEq)]
pub(crate) struct Moment {
    pub(crate) trigger: Trigger,
    pub(crate) cause: Cause,
}

impl Moment {
    /// Whether it only comes when a follower gets a snapshot.
    pub(crate) fn needs_snapshot(&self) -> bool {
        matches!(self.cause, Cause::After(kind) if *kind == FaultKind::ISOLATE_UNTIL_SNAPSHOT)
    }
}

/// What brings a moment about.
#[derive(Debug, Clone, Copy, PartialEq)]
pub(crate) enum Cause {
    /// This kind of fault is active on the node.
    During(&'static FaultKind),
    /// This kind of fault has ended on the node.
    After(&'static FaultKind),
}

/// Removes a fault. If it began a sequence, the next step does so instead.
pub(crate) fn remove_fault(faults: &mut Vec<FaultSchedule>, index: usize) {
    let began_sequence = faults.remove(index).directions.after.is_none();
    if began_sequence && let Some(next) = faults.get_mut(index) {
        next.directions.after = None;
        next.directions.role.take_if(|role| *role != NodeRole::Follower);
    }
}
