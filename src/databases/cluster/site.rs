//! Where a cluster that already runs has its containers, and how this machine reaches them.

use std::collections::BTreeMap;
use std::fmt;
use std::path::PathBuf;

use quorate_harness::support::escape::shell_word;

use super::PublishedPorts;
use crate::driver::FreeConnections;

/// The surroundings of a cluster that already runs. A cluster that Quorate starts has none.
#[derive(Debug, Clone, Default)]
pub struct Site {
    /// How many connections were free when the cluster was discovered for a test; `None` if no node has told that.
    pub free_connections: Option<FreeConnections>,
    pub location: Option<Location>,
    /// The image from which faults are injected at the location.
    pub helper_image: Option<String>,
    /// What this process has found at the location.
    pub located: Option<Located>,
    pub published: PublishedPorts,
    pub helpers: Vec<Helper>,
}

impl Site {
    /// Whether this machine only reaches the nodes through forwarded ports.
    pub fn is_forwarded(&self) -> bool {
        self.located.as_ref().is_some_and(|it| it.is_forwarded)
    }
}

/// Where the containers of a cluster are.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Location {
    Compose(PathBuf),
    /// `NAMESPACE/NAME`, and the context of `kubectl`. A process in a pod needs none.
    Kubernetes {
        pods: String,
        context: Option<String>,
    },
}

/// Formats it as the options that name it.
impl fmt::Display for Location {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Compose(file) => write!(f, "--compose {}", shell_word(file)),
            Self::Kubernetes { pods, context } => {
                write!(f, "--kubernetes {}", shell_word(pods))?;
                context.iter().try_for_each(|name| write!(f, " --context {}", shell_word(name)))
            }
        }
    }
}

/// What was found at a location. Addresses and commands only hold for one process, so a stored workload has neither.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Located {
    /// The port of each node inside its container.
    pub ports: BTreeMap<String, u16>,
    /// The address at which the other containers knew each node when it was found.
    pub ips: BTreeMap<String, String>,
    pub commands: BTreeMap<&'static str, String>,
    /// Whether clients use ports that accept connections even while their node is down.
    pub is_forwarded: bool,
}

/// A process that elects the leader of a cluster that already runs, and serves no clients, such as a Sentinel. A node that a
/// partition isolates is also cut off from these.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Helper {
    /// Its name in the fault commands.
    pub name: String,
    pub host: String,
    /// The port at which it answers in the protocol of the database, if it does.
    pub port: Option<u16>,
}

impl Helper {
    /// In a URL, its name ends with this if a node of the same pod or container has that name.
    pub const SIDECAR: &str = "-sidecar";
}

/// Formats it like a node in a URL.
impl fmt::Display for Helper {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Self { name, host, port } = self;
        if host.contains(':') { write!(f, "{name}=[{host}]") } else { write!(f, "{name}={host}") }?;
        port.map_or(Ok(()), |port| write!(f, ":{port}"))
    }
}
