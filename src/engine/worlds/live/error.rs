//! Errors of live worlds.

use std::io;
use std::net::SocketAddr;
use std::path::PathBuf;
use std::time::Duration;

use quorate_checker::Cancel;

use crate::databases::live::NotFound;
use crate::support::process::{Crash, Process};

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
    #[error("{}", of_set_up(what, error))]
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
}

/// A load does not fit into a cluster that already runs. [`LiveError`] is exported, and cannot get a variant for this.
#[derive(Debug, thiserror::Error)]
#[error("{0}")]
struct NoRoom(String);

fn is_no_room(error: &io::Error) -> bool {
    error.get_ref().is_some_and(<dyn std::error::Error + Send + Sync>::is::<NoRoom>)
}

fn of_set_up(what: &str, error: &io::Error) -> String {
    if is_no_room(error) { error.to_string() } else { format!("cannot set up {what}: {error}") }
}

impl LiveError {
    /// A load was refused or stopped, for lack of room.
    pub(super) fn no_room(problem: String) -> Self {
        Self::SetUp { what: "the load", error: io::Error::other(NoRoom(problem)) }
    }

    /// Whether another attempt would harm the cluster.
    pub(crate) fn is_lack_of_room(&self) -> bool {
        matches!(self, Self::SetUp { error, .. } if is_no_room(error))
    }

    /// An error of a node with this process.
    pub(super) fn node(node: &str, problem: String, process: Option<&Process>) -> Self {
        let log = process.map_or_else(|| "it is down".to_owned(), Process::log_end);
        Self::Node { node: node.to_owned(), problem, log }
    }

    pub(super) fn ended(node: &str, how: &str, process: &Process) -> Self {
        if let Some(held) = process.memory_at_stop() {
            // As a crash, it has the same identifier in every night, whatever its size was.
            let crash = Crash { message: "out of memory".to_owned(), frame: String::new() };
            return Self::node(node, format!("was stopped ({held}) {crash}"), Some(process));
        }
        let crash = process.crash(how).map(|crash| format!(" {crash}")).unwrap_or_default();
        Self::node(node, format!("exited unexpectedly ({how}){crash}"), Some(process))
    }

    pub(super) fn not_ready(
        node: &str,
        after: Duration,
        why: &str,
        process: Option<&Process>,
    ) -> Self {
        let remedy = "raise --start-timeout, or start_timeout in [cluster]";
        Self::node(node, format!("is not ready after {after:?}: {why}; {remedy}"), process)
    }

    /// An error if a signal has arrived while nodes were starting.
    pub(super) fn if_interrupted(cancel: Cancel) -> Result<(), Self> {
        if cancel.is_requested() { Err(Self::Interrupted) } else { Ok(()) }
    }

    pub(super) fn partition(error: io::Error) -> Self {
        Self::SetUp { what: "the partition", error }
    }
}
