//! What a benchmark needs to know of a system.

use crate::model::protocol::Key;

/// Which keys are always served by the same nodes.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Shards {
    /// All.
    One,
    /// Those with the same remainder.
    Modulo(Key),
    /// Each key has a leader of its own.
    PerKey,
}

impl Shards {
    /// The number of shards of so many consecutive keys. Keys take turns among them.
    pub(crate) fn count(self, keys: Key) -> Key {
        match self {
            Self::One => 1,
            Self::Modulo(count) => count.min(keys),
            Self::PerKey => keys,
        }
    }
}

/// The traits of a system under load.
#[derive(Debug, Clone, Copy)]
pub struct UnderLoad {
    /// Whether clients of different modes can use the same cluster, since no mode configures the nodes.
    pub(crate) shares_cluster: bool,
    /// Whether its clients can write values of any size.
    pub pads_values: bool,
    pub(crate) shards: Shards,
    /// The modes of reads and writes whose latencies calibrate its model; none if that does not predict latencies.
    pub probes: &'static [(&'static str, &'static str)],
}

impl UnderLoad {
    /// What is safe to assume of any system.
    pub(crate) const UNKNOWN: Self =
        Self { shares_cluster: false, pads_values: false, shards: Shards::One, probes: &[] };

    /// A system whose modes only concern its clients, and which stores values of any size.
    pub(crate) const USUAL: Self =
        Self { shares_cluster: true, pads_values: true, ..Self::UNKNOWN };
}
