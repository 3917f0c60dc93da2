//! The requirements as a recommendation names them.

use super::Requirement;

/// A requirement that settings miss.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum Missed {
    /// They guarantee less.
    Consistency,
    /// A failover, or the loss of one disk or data centre, can lose acknowledged writes.
    Durability,
    /// Fewer failures stop reads or writes.
    Failures,
    /// The loss of one data centre stops reads or writes.
    DataCentre,
    /// Reads or writes take longer.
    Latency,
    /// More reads are stale.
    Staleness,
    /// A failover takes longer.
    Downtime,
}

impl From<Requirement> for Missed {
    fn from(requirement: Requirement) -> Self {
        match requirement {
            Requirement::Consistency => Self::Consistency,
            Requirement::Durability => Self::Durability,
            Requirement::Failures | Requirement::Rack => Self::Failures,
            Requirement::DataCentre => Self::DataCentre,
            Requirement::Latency => Self::Latency,
            Requirement::Staleness => Self::Staleness,
        }
    }
}

impl Missed {
    /// The requirement in a word.
    pub fn name(self) -> &'static str {
        match self {
            Self::Consistency => "consistency",
            Self::Durability => "durability",
            Self::Failures => "failures",
            Self::DataCentre => "data centre",
            Self::Latency => "latency",
            Self::Staleness => "staleness",
            Self::Downtime => "downtime",
        }
    }
}
