//! External programs as nodes. An interface defines the requests to such a node and the meaning of its responses.
//!
//! This module neither starts programs nor carries messages; a world does. Each interface has one table of errors. An
//! error that is not in the table has an unknown outcome: info.

pub mod maelstrom;

use std::fmt;

use crate::promise::{Condition, Promise};
use crate::protocol::Object;
use maelstrom::MaelstromWorkload;

/// An external program that runs as a node, as the workload describes it.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Program {
    /// How clients talk to it.
    pub interface: Interface,
    /// The shell command that runs a node.
    pub start: String,
    /// The shell command that stops a node gracefully, run before its processes are killed.
    pub stop: Option<String>,
    /// The shell command that kills a node, run before its processes are killed.
    pub kill: Option<String>,
    /// The shell command that succeeds for the node that leads.
    pub leader: Option<String>,
    /// The consistency that it is said to guarantee.
    pub promised: Condition,
}

/// The protocol between the harness and a program.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Interface {
    /// Maelstrom's protocol: JSON messages over standard input and output.
    Maelstrom(MaelstromWorkload),
    /// HTTP requests.
    Http,
}

impl Interface {
    /// The objects that a program stores.
    pub fn objects(self) -> &'static [Object] {
        match self {
            Self::Maelstrom(workload) => workload.objects(),
            Self::Http => &[Object::Register],
        }
    }

    /// The guarantees that a program can claim, the default first.
    pub fn guarantees(self) -> &'static [Condition] {
        match self {
            Self::Maelstrom(workload) => workload.guarantees(),
            Self::Http => MaelstromWorkload::LinKv.guarantees(),
        }
    }

    /// The name used in workload files.
    pub fn name(self) -> &'static str {
        match self {
            Self::Maelstrom(_) => "maelstrom",
            Self::Http => "http",
        }
    }
}

impl Program {
    /// Whether faults can target the leader: a command reports it, or the messages between nodes reveal it.
    pub fn has_leader(&self) -> bool {
        self.leader.is_some() || self.interface != Interface::Http
    }

    /// The guarantee, as the workload states it.
    pub fn promise(&self) -> Promise {
        Promise {
            condition: self.promised,
            because: "the workload declares it".to_owned(),
            rule: None,
            reason: "Quorate does not know how the program works.".to_owned(),
            remedy: String::new(),
            source: "the workload",
        }
    }
}

impl fmt::Display for Program {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "`{}` ({})", self.start, self.interface.name())
    }
}
