//! How a delete or an event of a store's life ends a guarantee, and the sentences for that.

use std::fmt;

use crate::model::nemesis::FaultKind;
use crate::model::promise::{Condition, Promise};
use crate::support::time::{Nanos, show_duration};

/// A `step` is the text of a step of the runbook, and `grace` the lifetime of tombstones.
#[derive(Debug, Clone)]
pub(crate) enum Breach {
    /// Without a step, clients delete under a nemesis.
    ExpiredTombstones {
        step: Option<String>,
        grace: Nanos,
    },
    OutdatedData {
        step: String,
        grace: Nanos,
    },
    LastCopy {
        step: String,
    },
    /// A read can miss an acknowledged write.
    MissedWrite {
        step: String,
        kind: &'static FaultKind,
        remains: Condition,
    },
    /// A failed write that was read can vanish.
    VanishedWrite {
        step: String,
        kind: &'static FaultKind,
    },
    /// Under a nemesis, clients never pause for a repair.
    Unrepaired(&'static FaultKind),
    /// A runbook has a fault, such as clock skew, under which the settings only guarantee this.
    Hazard(Promise),
}

/// A clause.
impl fmt::Display for Breach {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let expire = |grace: &Nanos| {
            format!("can expire, after {}, before every replica has them", show_duration(*grace))
        };
        match self {
            Self::ExpiredTombstones { step: None, grace } => {
                write!(f, "tombstones {}", expire(grace))
            }
            Self::ExpiredTombstones { step: Some(step), grace } => {
                write!(f, "the tombstones of `{step}` {}", expire(grace))
            }
            Self::OutdatedData { step, grace } => write!(
                f,
                "`{step}` brings back old data, and the tombstones of later deletes {}",
                expire(grace)
            ),
            Self::LastCopy { step } => {
                write!(f, "`{step}` can destroy the last copy of an acknowledged write")
            }
            Self::MissedWrite { step, .. } => {
                write!(f, "a read can miss an acknowledged write after `{step}`")
            }
            Self::VanishedWrite { step, .. } => {
                write!(f, "a failed write that was read can vanish after `{step}`")
            }
            Self::Unrepaired(kind) => {
                write!(f, "clients read after the fault {}, before a repair has ended", kind.name)
            }
            Self::Hazard(promise) => f.write_str(&promise.because),
        }
    }
}

impl Breach {
    pub(crate) fn is_of_runbook(&self) -> bool {
        !matches!(self, Self::Unrepaired(_) | Self::ExpiredTombstones { step: None, .. })
    }

    /// What it leaves of a guarantee. Only a store that `is_like_cassandra` has the remedies of that database.
    pub(super) fn remainder(&self, promise: Promise, is_like_cassandra: bool) -> Promise {
        let (reason, mut remedy, mut source) = match self {
            Self::Hazard(_) => return promise,
            Self::ExpiredTombstones { .. } | Self::OutdatedData { .. } => (
                "A replica that missed a delete still has the data. Once the tombstones of the others have expired, reads and repairs bring that data back.",
                "end a full repair within gc_grace_seconds of each delete, and replace a node instead of bringing back data that is older",
                "Cassandra documentation, \"Tombstones\"",
            ),
            Self::LastCopy { .. } => (
                "No later repair can bring that write back.",
                "repair before each step that takes the data of a node, or write to more replicas",
                "Cassandra documentation, \"Repair\"",
            ),
            Self::MissedWrite { kind, .. }
            | Self::VanishedWrite { kind, .. }
            | Self::Unrepaired(kind) => {
                let (reason, remedy) = lost_overlap(kind);
                (
                    reason,
                    remedy,
                    "Cassandra documentation, \"Adding, replacing, moving and removing nodes\" and \"Repair\"",
                )
            }
        };
        if !is_like_cassandra {
            remedy = "repair before and after each step that takes data from a node, while no client works";
            source = "the workload";
        }
        let at_most = match self {
            Self::MissedWrite { remains, .. } => *remains,
            Self::VanishedWrite { .. } => Condition::WeaklyRegular,
            _ => Condition::WrittenValues,
        };
        Promise {
            condition: promise.condition.min(at_most),
            because: self.to_string(),
            rule: None,
            reason: reason.to_owned(),
            remedy: remedy.to_owned(),
            source,
        }
    }
}

/// Why too few replicas have a write after a fault, and the remedy.
fn lost_overlap(kind: &FaultKind) -> (&'static str, &'static str) {
    const REPAIR: &str =
        "repair the other replicas while the node is down, or read at ALL until a repair has ended";
    match kind {
        _ if *kind == FaultKind::CRASH => (
            "The node acknowledged writes before its commit log was synced, so it returns without the last ones.",
            "sync before acknowledging (commitlog_sync=batch), or repair before clients read",
        ),
        _ if *kind == FaultKind::REPLICATION_FACTOR => (
            "The replicas of a key change, but no data moves. A read may only ask nodes that never got the write.",
            "repair before lowering the factor; after raising it, read at ALL until a repair has ended",
        ),
        _ if *kind == FaultKind::REMOVE_MEMBER => (
            "No other node can take over the replica. The node that joins copies each key from one peer, which may have missed the write.",
            "more nodes than replicas",
        ),
        _ if *kind == FaultKind::REPLACE => (
            "The new node copies each key from one peer, which may have missed the write. Fewer than W replicas then have it.",
            REPAIR,
        ),
        _ => (
            "The node returns without writes that it acknowledged. Fewer than W replicas then have them.",
            REPAIR,
        ),
    }
}
