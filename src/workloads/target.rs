//! What a workload runs against.

use super::Workload;
use crate::databases::live::{Existing, SystemWithModes};
use crate::worlds::program::Program;

/// The nodes of a workload. The fields of [`Workload`] are public and allow combinations that mean nothing, so code that
/// depends on the kind of nodes matches on this instead.
#[derive(Debug, Clone, Copy)]
pub(crate) enum Target<'a> {
    /// One of Quorate's own protocols, in the simulator or as processes.
    Simulated,
    /// A database that Quorate starts.
    Installed(SystemWithModes),
    /// A cluster that already runs.
    Existing(SystemWithModes, &'a Existing),
    /// A program of the user, which Quorate starts for each node.
    Program(&'a Program),
}

impl Workload {
    /// What the workload runs against.
    pub(crate) fn target(&self) -> Target<'_> {
        match (self.system, &self.existing, &self.program) {
            (Some(system), Some(existing), _) => Target::Existing(system, existing),
            (Some(system), None, _) => Target::Installed(system),
            (None, _, Some(program)) => Target::Program(program),
            (None, _, None) => Target::Simulated,
        }
    }
}
