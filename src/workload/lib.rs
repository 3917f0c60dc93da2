//! Workloads: which cluster runs, what clients do, which faults are injected, and the expected outcome.
//!
//! A workload is a small TOML file. Every field has a default and can be overridden on the command line
//! ([`Overrides`]). Errors are reported before the run starts, with the line or option at fault.
//!
//! **This crate is internal.** Any item may change in any release. Depend on `quorate`, which exports the stable ones.

#![expect(missing_docs, reason = "most public items are only for the other crates of Quorate")]
#![allow(rustdoc::private_intra_doc_links, reason = "these docs are for readers of the source")]

mod aspect;
mod audit;
mod caveats;
mod client_program;
mod cluster_fields;
mod data_centres;
mod directions;
mod durability;
mod faults;
mod file;
pub mod guarantee;
mod injected;
mod lifecycle;
mod like;
mod like_table;
mod live;
mod modes;
pub mod name;
mod objects;
mod own_server;
mod plain;
mod program;
mod quorums;
mod remedies;
mod resolve;
mod running;
mod saved_run;
mod schedule;
mod servers;
mod spec;
mod standard;
mod symptom;
mod system;
mod target;
mod tls;
mod variation;
mod volume;
mod write;

use std::fmt;

use quorate_checker::Anomaly;
use quorate_harness::generator::{Pace, RegisterSettings};
use quorate_harness::protocol::NodeId;
use quorate_harness::support::time::Nanos;

pub use aspect::Aspect;
pub use audit::Audit;
pub use caveats::{Caveats, POWER_FAILURE};
pub use cluster_fields::can_set;
pub use data_centres::BETWEEN;
pub use durability::{DurabilityPromise, DurabilityTest};
pub use file::{File, Overrides, WorkloadError};
pub use injected::FaultSource;
pub use lifecycle::Experiments;
pub use like::{
    SimulatedDatabase, assumptions_of_settings, conditional_guarantee, configuration_of,
    promise_of_settings,
};
pub use like_table::Places;
pub use live::{Cut, LiveSettings};
pub(crate) use objects::promise as promise_for_objects;

pub use own_server::unused_settings;
pub use remedies::{Remedies, Remedy, remedies_of, variations_of};
pub use saved_run::CLUSTER_TABLES;
pub use schedule::{Branch, Schedule};
pub use servers::{server_settings, unknown_settings, unknown_settings_caveat};
pub use spec::Workload;
pub use symptom::{NamedAnomaly, Symptom, Symptoms};
pub use target::Target;
pub use variation::Conflict;

/// What the clients do, and for how long.
#[derive(Debug, Clone, PartialEq)]
pub struct Clients {
    /// The number of clients.
    pub count: u32,
    /// The operations that they perform.
    pub registers: RegisterSettings,
    /// The combined rate of all clients; `None` to start each operation as soon as a client is idle.
    pub pace: Option<Pace>,
    /// The number of operations, without the final reads.
    pub ops: u64,
    /// The time limit.
    pub time_limit: Nanos,
    /// Whether every object is read after the last fault has ended, before any further write. Queues and logs always
    /// are, up to their end.
    pub final_reads: bool,
    /// Whether the resource that a lease protects rejects writes with old tokens.
    pub fencing: bool,
    /// The time for nodes to respond again after the last fault, before the final reads start anyway. On real systems,
    /// also the longest time that a fault waits for the cluster to serve clients again.
    pub restart_timeout: Nanos,
    /// The quiet period before the final reads.
    pub settle: Nanos,
    /// The time after the last fault within which every client must complete a read and a write (or a dequeue and an
    /// enqueue); `None` to skip this check.
    pub recovery: Option<Nanos>,
    /// Nodes that stay isolated during that check, as after a permanent failure. Their own clients are exempt.
    pub recovery_without: Vec<NodeId>,
    /// The weight of deletes, beside those of the mix.
    pub deletes: u32,
    /// Whether the run ends with a repair, and on real nodes with a comparison of the replicas.
    pub final_repair: bool,
    pub experiments: Option<Experiments>,
    pub audit: Option<Audit>,
}

/// The expected outcome of a run.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Expectation {
    /// Every object is linearizable; queues and logs lose no element.
    Linearizable,
    /// The guarantee of the configuration holds, even if it is weaker than linearizability.
    Promise,
    /// That guarantee holds, and no acknowledged write is lost.
    Durable,
    /// Some register is not linearizable.
    Violation,
    /// Some register shows this anomaly.
    Anomaly(Anomaly),
    /// Clients observe this symptom, whether or not the registers are linearizable.
    Symptom(Symptom),
}

impl Expectation {
    /// All expectations that have a name of their own.
    pub fn all() -> impl Iterator<Item = Self> {
        let anomalies =
            Anomaly::REGISTER.into_iter().chain([Anomaly::LostElement, Anomaly::LostUpdate]);
        let anomalies = anomalies.map(Self::Anomaly);
        let is_new = |symptom: &Symptom| {
            Anomaly::REGISTER.iter().all(|anomaly| anomaly.name() != symptom.name())
        };
        let symptoms = Symptom::ALL.into_iter().filter(is_new).map(Self::Symptom);
        let general = [Self::Linearizable, Self::Promise, Self::Durable, Self::Violation];
        general.into_iter().chain(anomalies).chain(symptoms)
    }

    /// The name used in workload files and on the command line.
    pub fn name(self) -> &'static str {
        match self {
            Self::Linearizable => "linearizable",
            Self::Promise => "promise",
            Self::Durable => "durable",
            Self::Violation => "violation",
            Self::Anomaly(anomaly) => anomaly.name(),
            Self::Symptom(symptom) => symptom.name(),
        }
    }

    /// Whether a run must show a violation or symptom, rather than none.
    pub fn is_found(self) -> bool {
        match self {
            Self::Linearizable | Self::Promise | Self::Durable => false,
            Self::Violation | Self::Anomaly(_) | Self::Symptom(_) => true,
        }
    }

    /// Whether a run must keep the guarantee of its configuration, however weak that is.
    pub fn is_of_guarantee(self) -> bool {
        matches!(self, Self::Promise | Self::Durable)
    }

    /// Whether a run with these anomalies and symptoms meets the expectation.
    pub fn is_shown(self, anomalies: &[NamedAnomaly], symptoms: &Symptoms) -> bool {
        anomalies.iter().any(|anomaly| self.is_shown_by(anomaly.class.name()))
            || self.is_found() && symptoms.has(self.name())
    }

    /// Whether a violation of this name meets the expectation.
    pub fn is_shown_by(self, finding: &str) -> bool {
        match self {
            Self::Linearizable | Self::Promise | Self::Durable => false,
            Self::Violation => true,
            Self::Anomaly(Anomaly::StaleRead) if finding == Anomaly::LostWrite.name() => true,
            Self::Anomaly(_) | Self::Symptom(_) => self.name() == finding,
        }
    }
}

impl fmt::Display for Expectation {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(self.name())
    }
}

/// A feature was used that supports only registers.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
#[error(
    "{what} supports only registers, but this workload uses a {object}; expected object = \"register\""
)]
pub struct NeedsRegisters {
    what: String,
    object: &'static str,
}
