//! The room of a store that already runs, and how much of it a load takes. Separate keys still share memory, disks, quotas and connections.

use std::io;
use std::pin::Pin;

/// What a store needs for an entry besides its value: the key, an index, and the header of a row or a record.
const ENTRY_BYTES: u64 = 200;

/// What a command writes to a cluster. The figures are estimates, and rather too high than too low.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub struct Volume {
    /// The keys that exist at the same time.
    pub keys: u64,
    /// The writes until the test data is removed, including the first write of each key.
    pub writes: u64,
    /// In bytes; 0 for a bare number.
    pub value_size: u64,
    /// Whether a write adds to its object, as in a log, instead of replacing its value.
    pub is_appended: bool,
    /// The connections of clients to one node.
    pub connections: u64,
    /// The clients of all nodes together.
    pub clients: u64,
    /// How often the test data is written and removed, as in the runs of a campaign.
    pub repetitions: u64,
}

impl Volume {
    /// The bytes of one replica in a store that reuses the room of replaced and removed values.
    pub(crate) fn usual_bytes(&self) -> u64 {
        let entries = if self.is_appended { self.writes } else { self.keys };
        entries.saturating_mul(self.value_size + ENTRY_BYTES)
    }

    /// The same load, so many times in a row.
    #[must_use]
    pub fn repeated(self, repetitions: u64) -> Self {
        Self { repetitions, ..self }
    }
}

/// What a node says about its room.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Room {
    /// `None` if the node tells no limit. Its machine still has one.
    pub limit: Option<Limit>,
    /// The keys that it has evicted since it started.
    pub evicted_keys: u64,
    /// The name of an alarm with which it refuses all writes for lack of room.
    pub alarm: Option<&'static str>,
    /// `None` if the node does not tell how many connections it accepts.
    pub connections: Option<Connections>,
}

/// The most connections that a node accepts.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Connections {
    /// The name of the setting.
    pub name: &'static str,
    pub limit: u64,
    /// How many more it would accept if the connection that has asked were closed.
    pub free: u64,
}

impl Connections {
    /// `used` includes the connection that has asked. Returns `None` for a limit of 0 or less, which means no limit.
    pub(crate) fn new(name: &'static str, limit: i64, used: i64) -> Option<Self> {
        let free = (limit - used + 1).clamp(0, limit.max(0));
        (limit > 0).then_some(Self { name, limit: limit as u64, free: free as u64 })
    }

    /// Of several limits of one node, the limit that is reached first.
    pub(crate) fn tightest(limits: impl IntoIterator<Item = Option<Self>>) -> Option<Self> {
        limits.into_iter().flatten().min_by_key(|limit| limit.free)
    }
}

/// The most that a node stores.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Limit {
    /// The name of the setting, or of the resource.
    pub name: &'static str,
    pub bytes: u64,
    pub free: u64,
    /// What the node does at the limit, such as "evicts keys".
    pub when_full: String,
}

pub type Reading<'g, T = Room> = Pin<Box<dyn Future<Output = io::Result<T>> + Send + 'g>>;

/// Reads the room of one node, again and again. It keeps its connection, since a login can cost more than the whole load.
pub trait Gauge: Send {
    /// Changes nothing. A reading may be dropped at any time, so a gauge only keeps a connection that has answered.
    fn read(&mut self) -> Reading<'_>;

    /// For a store that hides its limit, but says whether it could reserve so many bytes: its refusal, if it could not.
    /// It may create test data for a moment if `may_create`.
    fn refusal_of(&mut self, _bytes: u64, _may_create: bool) -> Reading<'_, Option<String>> {
        Box::pin(std::future::ready(Ok(None)))
    }

    /// Whether such a node may make room by deleting other data.
    fn may_evict(&self) -> bool {
        false
    }

    /// What the operator must do if the node is full, as sentences.
    fn remedy(&self) -> &'static str {
        "Make room."
    }
}
