//! Why a world of real nodes cannot start or continue.

use std::io;
use std::net::SocketAddr;
use std::path::PathBuf;

use quorate_checker::Cancel;

/// Why a live world cannot continue.
#[derive(Debug, thiserror::Error)]
pub enum LiveError {
    /// The run directory cannot be prepared.
    #[error("cannot prepare {}: {error}", dir.display())]
    Dir {
        /// The directory.
        dir: PathBuf,
        /// The cause.
        error: io::Error,
    },
    /// A part of the environment cannot be set up.
    #[error("cannot set up {what}: {error}")]
    SetUp {
        /// The part.
        what: &'static str,
        /// The cause.
        error: io::Error,
    },
    /// A host cannot be reached or used.
    #[error(
        "host {host}: {error}; expected `ssh {host}` to log in without a password, as a user \
             who may use `nft`"
    )]
    Host {
        /// The host.
        host: String,
        /// The cause.
        error: io::Error,
    },
    /// The system is not installed.
    #[error(transparent)]
    NotFound(#[from] NotFound),
    /// A node cannot be started.
    #[error("cannot start node {node}: {error}")]
    Start {
        /// The node.
        node: String,
        /// The cause.
        error: io::Error,
    },
    /// A node exited unexpectedly, is not ready, or violated the protocol of its interface.
    #[error("node {node} {problem}; {log}")]
    Node {
        /// The node.
        node: String,
        /// What it did, and what was expected.
        problem: String,
        /// The end of its log.
        log: String,
    },
    /// A node has exited while the disk of this machine was full. That is no fault of the node.
    #[error("node {node} has exited, and the disk with {} is full", log.display())]
    DiskFull {
        /// The node.
        node: String,
        /// Its log.
        log: PathBuf,
        /// Of the kind [`io::ErrorKind::StorageFull`].
        source: io::Error,
    },
    /// The user's command that stops a node has failed. That is no fault of the node.
    #[error("node {node} could not be stopped: `{command}` {problem}; {log}")]
    StopCommand {
        /// The node.
        node: String,
        /// The command.
        command: String,
        /// How the command ended.
        problem: String,
        /// Where its output is.
        log: String,
    },
    /// A node of a cluster that already runs does not accept connections.
    #[error(
        "node {node} cannot be reached at {at}: {error}; expected each node in the URL to be up"
    )]
    Unreachable {
        /// The node.
        node: String,
        /// Its address.
        at: String,
        /// The cause.
        error: io::Error,
    },
    /// Two nodes of a URL are the same.
    #[error("nodes {other} and {node} are both at {at}; expected each node once")]
    SameNode {
        /// A node.
        node: String,
        /// The node before it.
        other: String,
        /// Their address.
        at: SocketAddr,
    },
    /// A cluster that already runs has registers that are not of this run.
    #[error(
        "the cluster already has {home}: another run uses it, or was killed; expected none. \
         `quorate doctor --connect {}` removes what a run has left",
        crate::support::escape::shell_word(.url)
    )]
    Occupied {
        /// What contains the registers.
        home: &'static str,
        /// The URL of the cluster.
        url: String,
    },
    /// A signal arrived before all nodes were ready.
    #[error("interrupted while the nodes were starting")]
    Interrupted,
    /// The cluster started, but its setup failed.
    #[error("{system} started, but its setup failed: {why}")]
    Unprepared {
        /// The system.
        system: &'static str,
        /// The cause.
        why: String,
    },
    /// A load was refused or stopped, for lack of room. Another attempt would harm the cluster.
    #[error("{0}")]
    NoRoom(String),
}

impl LiveError {
    /// An error if a signal has arrived while nodes were starting.
    pub fn if_interrupted(cancel: Cancel) -> Result<(), Self> {
        if cancel.is_requested() { Err(Self::Interrupted) } else { Ok(()) }
    }

    pub fn partition(error: io::Error) -> Self {
        Self::SetUp { what: "the partition", error }
    }
}

/// The reason why a system cannot be used.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum NotFound {
    /// A program is missing.
    #[error("{system} is not installed: {program} not found; install it with `{install}`")]
    Missing {
        /// The system.
        system: &'static str,
        /// The missing program.
        program: &'static str,
        /// The command that installs it.
        install: String,
    },
    /// It was never downloaded.
    #[error("{system} is not installed; install it with `quorate systems install {system}`")]
    NotDownloaded {
        /// The system.
        system: &'static str,
    },
    /// A program does not report a version.
    #[error("`{command}` did not print a version: {said}")]
    Garbage {
        /// The command that was run.
        command: String,
        /// The first line of its output.
        said: String,
    },
    /// The installed version is too old. This is no longer returned: such a version gets a warning.
    #[error("{system} {version} is too old: expected {}.{} or newer; {tried} is known to work", oldest.0, oldest.1)]
    Old {
        /// The system.
        system: &'static str,
        /// The installed version.
        version: String,
        /// The oldest supported version.
        oldest: (u32, u32),
        /// A version that is known to work.
        tried: &'static str,
    },
}
