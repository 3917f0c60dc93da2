//! Values with versions, as most protocols store them.

use serde::{Deserialize, Serialize};

use super::replica::RegisterState;
use super::{ByzantineReplies, Configuration, Value};
use crate::support::time::Nanos;

/// The version of a value: higher versions win.
///
/// A process writes one value at a time and stops after an unknown outcome, so versions are unique as long as the query
/// quorum of each write intersects the previous write quorum. If it need not (W + W <= N), or if a clock was set back,
/// two writes may share a version.
#[derive(
    Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Default, Serialize, Deserialize,
)]
pub struct Version {
    /// A logical counter, or a timestamp.
    pub counter: u64,
    /// The process that wrote the value. It breaks ties between concurrent writes.
    pub writer: u32,
}

/// A value with its version. The default is a register that was never written. Of two values with the same version the
/// greater one wins, so that replicas converge regardless of the order of messages (as in Cassandra).
#[derive(
    Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Default, Serialize, Deserialize,
)]
pub struct Stored {
    /// Its version.
    pub version: Version,
    /// The value; `None` before the first write, or where only the version is known.
    pub value: Option<Value>,
}

impl Stored {
    pub(super) fn new(counter: u64, writer: u32, value: Value) -> Self {
        Self { version: Version { counter, writer }, value: Some(value) }
    }
}

impl RegisterState for Stored {
    const ONLY_GROWS: bool = true;

    fn merge(&mut self, other: &Self) -> Self {
        *self = (*self).max(*other);
        *other
    }

    fn covers(&self, other: &Self) -> bool {
        self.version >= other.version
    }

    fn value(&self) -> Option<Value> {
        self.value
    }

    fn unexpired(self, config: &Configuration, now: Nanos) -> Self {
        if self.is_expired(config, now) { Self::default() } else { self }
    }

    fn without_value(&self) -> Self {
        Self { value: None, ..*self }
    }

    fn byzantine_reply(byzantine_replies: ByzantineReplies) -> Self {
        match byzantine_replies {
            ByzantineReplies::Forged => Self::new(u64::MAX >> 1, u32::MAX, -1),
            ByzantineReplies::Forgotten => Self::default(),
        }
    }
}
