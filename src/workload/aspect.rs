//! The parts of a run that a campaign can vary.

/// A part of a workload that a campaign can vary.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum Aspect {
    Nodes,
    Object,
    Read,
    Write,
    Isolation,
    Clients,
    Keys,
    Rate,
    Values,
    Settings,
    Faults,
    Time,
}

impl Aspect {
    pub const ALL: [Self; 12] = [
        Self::Nodes,
        Self::Object,
        Self::Read,
        Self::Write,
        Self::Isolation,
        Self::Clients,
        Self::Keys,
        Self::Rate,
        Self::Values,
        Self::Settings,
        Self::Faults,
        Self::Time,
    ];

    /// The aspects that say how clients read and write.
    pub const MODES: [Self; 3] = [Self::Read, Self::Write, Self::Isolation];

    /// The name used in workload files.
    pub(crate) fn name(self) -> &'static str {
        match self {
            Self::Nodes => "nodes",
            Self::Object => "object",
            Self::Read => "read",
            Self::Write => "write",
            Self::Isolation => "isolation",
            Self::Clients => "clients",
            Self::Keys => "keys",
            Self::Rate => "rate",
            Self::Values => "values",
            Self::Settings => "settings",
            Self::Faults => "faults",
            Self::Time => "time",
        }
    }
}
