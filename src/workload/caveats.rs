//! What a result leaves open. It is stored with the result, so that every command and page shows the same.

use quorate_databases::driver::{Existing, RealCluster};
use quorate_databases::settings::{Assumption, DatabaseConfig};
use quorate_harness::nemesis::FaultKind;
use quorate_harness::promise::{Hazards, promise};
use quorate_harness::protocol::{Durability, election_timeouts};
use quorate_harness::uses::{Method, Omission};
use serde::{Deserialize, Serialize};

use super::injected::{FaultSource, InjectedFault};
use super::{SimulatedDatabase, Workload};
use crate::Target;
use crate::like::assumptions_of_settings;

/// A power failure is a crash that tests more, so it is a kind of fault of its own.
pub const POWER_FAILURE: &str = "power failure";

const UNSYNCED_WRITES: &str = "power failures. They can lose writes here, because writes are acknowledged before they are on \
                              disk. To test them, add --nemesis power-failure.";

/// What a reader has to know besides the headline. These texts are for people, and decide nothing.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct Caveats {
    /// What went wrong, whether or not the guarantee allows it.
    pub found: Vec<String>,
    /// Why operations did not succeed.
    pub failures: Vec<String>,
    pub not_tested: Vec<String>,
    pub assumes: Vec<String>,
    /// About the question or the evidence, such as a part of the workload that was left out.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub warnings: Vec<String>,
}

impl Caveats {
    /// The lists that differ between the runs of a workload.
    pub fn lists_mut(&mut self) -> [&mut Vec<String>; 4] {
        let Self { found, failures, not_tested, assumes, .. } = self;
        [found, failures, not_tested, assumes]
    }
}

impl Workload {
    /// The caveats that all runs of this workload have.
    pub fn caveats(&self) -> Caveats {
        let mut not_tested = Vec::new();
        if self.config.durability != Durability::SyncBeforeAck
            && !self.hazards().lost_unsynced
            && self.runbook().is_none()
        {
            not_tested.push(UNSYNCED_WRITES.to_owned());
        }
        if self.nemesis.iter().any(|fault| *fault.kind == FaultKind::PARTITION)
            && let Some(electors) = self.real().and_then(RealCluster::unreached_electors)
        {
            not_tested.push(format!("partitions from {electors}, which were out of reach"));
        }
        if !self.is_real() {
            not_tested.extend(self.omissions(Method::Simulation).iter().map(Omission::to_string));
        }
        not_tested.extend(self.outage().map(|outage| format!("availability: {outage}")));
        let assumptions = self.assumptions(self.like.as_ref());
        let is_timed = self.max_downtime.is_some() && !self.is_real() && self.config.has_leader();
        let assumes = self
            .start_in_words()
            .into_iter()
            .chain(assumptions.iter().map(ToString::to_string))
            .chain(is_timed.then(|| election_timeouts(self.sim.timeout)))
            .collect();
        Caveats { not_tested, assumes, ..Caveats::default() }
    }

    /// Whether the guarantee only holds if clocks agree.
    pub fn needs_clocks(&self) -> bool {
        // A database may guarantee more than its protocol.
        [None, self.like.as_ref()].into_iter().all(|database| {
            self.assumptions(database).iter().any(|one| one.name == Assumption::CLOCKS)
        })
    }

    /// What the guarantee takes for granted. Without a database, a simulated cluster only has the assumptions of its protocol.
    fn assumptions(&self, database: Option<&SimulatedDatabase>) -> Vec<Assumption> {
        let hazards = self.hazards();
        let of_database = |config: &DatabaseConfig, hazards: Hazards| {
            config.choice().map_or_default(|choice| assumptions_of_settings(&choice, hazards))
        };
        let mut all = match (&self.target, database) {
            (Target::Simulated, Some(database)) if self.has_store_events() => {
                assumptions_of_settings(&database.choice(), hazards)
            }
            (Target::Simulated, Some(database)) => {
                return assumptions_of_settings(&database.choice(), hazards);
            }
            (Target::Simulated, None) => {
                let guarantee =
                    |hazards| Some(promise(&self.at_start(&self.config), hazards).condition);
                let mut all = Assumption::general(hazards, guarantee);
                // Plain quorums have one description, whether or not a setting has made them a database.
                for one in all
                    .iter_mut()
                    .filter(|one| one.name == Assumption::DISKS && self.plain_store().is_some())
                {
                    one.text = Assumption::REPAIRED_FIRST;
                }
                all
            }
            // Each run of a varied workload has a guarantee of its own.
            (Target::Installed(real) | Target::Existing(Existing { real, .. }), _)
                if self.varied.is_empty() =>
            {
                let of_settings =
                    real.terms(self.config.n).map(|config| of_database(&config, hazards));
                // The others are about the failures that a cluster survives, which a run shows by itself.
                let of_guarantee =
                    of_settings.into_iter().flatten().filter(|one| one.otherwise.is_some());
                of_guarantee.chain(real.relied_on()).collect()
            }
            _ => Vec::new(),
        };
        let guarantee = self.promise_of_store().condition;
        all.retain(|one| one.matters_for(guarantee));
        all
    }

    /// Some faults mean one thing in the simulator, and another on real nodes. These words follow the name of such a fault.
    pub fn what_happens(&self, fault: &str) -> &'static str {
        let is_database = self.target.is_database() || self.like.is_some();
        let is_of_audit = |kill: InjectedFault| {
            *kill.kind != FaultKind::CRASH || kill.source == FaultSource::Audit
        };
        if fault == FaultKind::CRASH.name
            && self.audit_restarts_nodes()
            && self.faults().all(is_of_audit)
        {
            return " in the audit";
        }
        if fault == FaultKind::CRASH.name
            && is_database
            && self.script.is_none()
            && !self.buffers_writes()
            && !self.fault_kinds().contains(fault)
        {
            return " with a power failure";
        }
        match self.real() {
            _ if fault != FaultKind::WIPE.name || !is_database => "",
            Some(real) if real.system.upkeep.is_some() && !self.is_described() => {
                " with a replacement"
            }
            Some(_) => "",
            None => " with an empty restart",
        }
    }
}
