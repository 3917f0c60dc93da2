//! What a workload runs against.

use super::Workload;
use crate::cluster::own_server::OwnServer;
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

impl Target<'_> {
    /// Whether the nodes are a real database, whoever starts it.
    pub(crate) fn is_database(self) -> bool {
        matches!(self, Self::Installed(_) | Self::Existing(..))
    }

    /// Whether the nodes are a cluster that already runs.
    pub(crate) fn is_existing(self) -> bool {
        matches!(self, Self::Existing(..))
    }

    /// Whether the nodes are a program of the user.
    pub(crate) fn is_program(self) -> bool {
        matches!(self, Self::Program(_))
    }
}

impl Workload {
    /// The server of the user that the table `server` describes, if any.
    pub(crate) fn own_server(&self) -> Option<&'static OwnServer> {
        self.system?.system.setup().server.as_deref()
    }

    /// The command of the user's client, if it replaces Quorate's.
    pub(crate) fn client_program(&self) -> Option<&'static str> {
        self.system?.system.setup().client_program.as_deref()
    }

    /// Whether the user declares the guarantee, since Quorate does not know the system.
    pub(crate) fn has_declared_guarantee(&self) -> bool {
        self.program.is_some()
            || self.system.is_some_and(|real| real.system.setup().promised.is_some())
    }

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
