//! What deletes and the events of a store's life leave of a guarantee.

use super::Breach;
use crate::model::latency::Latency;
use crate::model::nemesis::FaultKind;
use crate::model::promise::{DataCentreGuarantee, data_centre_guarantees};
use crate::model::protocol::promise::{Condition, promise};
use crate::model::protocol::{Configuration, Durability, Protocol};
use crate::model::quorum::{ReadWriteSystem, Rule};
use crate::model::runbook::Runbook;
use crate::model::runbook::overlap::{Breach as Found, Scope};
use crate::support::time::{Nanos, SECOND};
use crate::workloads::RunSpec;

impl RunSpec {
    /// How its deletes or events end the guarantee `condition` of a cluster. A killed node of a cluster that
    /// `buffers_writes` may lose a write of any age.
    pub(super) fn breach_on(
        &self,
        config: &Configuration,
        condition: Condition,
        buffers_writes: bool,
    ) -> Option<Breach> {
        let Some(runbook) = self.runbook() else {
            return self.after_faults(config).filter(|_| condition > Condition::WrittenValues);
        };
        let unsynced_for = if buffers_writes { Nanos::MAX } else { self.unsynced_for(config) };
        let find =
            |strongest| self.first_breach(runbook, config, [condition, strongest], unsynced_for);
        let first = find(Condition::Linearizable)?;
        let of_acknowledged = find(Condition::WeaklyRegular);
        let grace = config.gc_grace().unwrap_or_default();
        Some(match (of_acknowledged.unwrap_or(first), of_acknowledged) {
            (Found::Tombstones(step), _) => {
                Breach::ExpiredTombstones { step: Some(step.text.clone()), grace }
            }
            (Found::Outdated(step), _) => Breach::OutdatedData { step: step.text.clone(), grace },
            (Found::LastCopy(step), Some(_)) => Breach::LastCopy { step: step.text.clone() },
            (Found::Overlap(step, kind), Some(_)) => {
                // ONE and ONE only intersect at a factor of 1. At a higher one, they still converge if no write is lost.
                let converges = runbook.first_factor().is_some()
                    && promise(config, self.hazards()).condition == Condition::Eventual
                    && *kind == FaultKind::REPLICATION_FACTOR
                    && find(Condition::Eventual).is_none();
                let remains =
                    if converges { Condition::Eventual } else { Condition::WrittenValues };
                Breach::MissedWrite { step: step.text.clone(), kind, remains }
            }
            (Found::Overlap(step, _) | Found::LastCopy(step), None) => {
                Breach::VanishedWrite { step: step.text.clone(), kind: step.faults()[0].kind }
            }
        })
    }

    /// For how long after a write a kill can still lose it.
    fn unsynced_for(&self, config: &Configuration) -> Nanos {
        match self.sim.sync_latency {
            _ if config.durability != Durability::AckBeforeSync => 0,
            // Such a server has handed its writes to the kernel, but nobody knows when it syncs.
            _ if self.is_described() => {
                if self.has_power_failure() {
                    Nanos::MAX
                } else {
                    0
                }
            }
            _ if self.is_real() => SYNCED_WITHIN,
            Latency::Constant(period) => 3 * period,
            _ => Nanos::MAX,
        }
    }

    /// Why all clients lose the guarantee `across`, or those of a data centre lose theirs. Only guarantees up to `strongest` count.
    fn first_breach<'r>(
        &self,
        runbook: &'r Runbook,
        config: &Configuration,
        [across, strongest]: [Condition; 2],
        unsynced_for: Nanos,
    ) -> Option<Found<'r>> {
        // The model of a real cluster may lack some of its nodes.
        let has_same_nodes =
            config.n == self.config.n && config.data_centres == self.config.data_centres;
        let has_levels =
            config.protocol == Protocol::Lww && config.levels.is_some() && has_same_nodes;
        let all = Scope {
            config,
            condition: across.min(strongest),
            system: config.system.as_deref().filter(|_| has_levels),
            is_counted: has_levels
                || config.has_plain_quorums()
                || config.has_counted_versions()
                || self.is_described() && config.protocol != Protocol::Sloppy,
            unsynced_for: 0,
            deletes: self.delete_weight() > 0,
        };
        let local = |one: DataCentreGuarantee| {
            let found = (0..)
                .zip(&one.finds)
                .filter(|(_, finds)| **finds)
                .filter_map(|(place, _)| config.quorums_in(place));
            let writes = Rule::any(found.map(|system| system.writes).collect::<Vec<_>>());
            Some((
                one.condition.min(strongest),
                ReadWriteSystem { writes, ..config.quorums_in(one.data_centre)? },
            ))
        };
        let within = data_centre_guarantees(config, self.hazards()).into_iter();
        let within: Vec<_> =
            within.filter(|one| has_levels && one.condition > across).filter_map(local).collect();
        let scopes = || {
            within
                .iter()
                .map(|(condition, system)| Scope {
                    condition: *condition,
                    system: Some(system),
                    ..all
                })
                .chain([all])
        };
        // The commit log is only to blame if syncing it would be enough.
        [0, unsynced_for].into_iter().find_map(|unsynced_for| {
            scopes().find_map(|scope| runbook.breach(Scope { unsynced_for, ..scope }))
        })
    }

    /// Under a nemesis, clients never pause, and no repair is sure to come in time.
    fn after_faults(&self, config: &Configuration) -> Option<Breach> {
        let has_spare_node =
            self.is_real() && self.config.n > config.n && config.has_plain_quorums();
        let loses_overlap = |kind: &&FaultKind| {
            [
                &FaultKind::REPLACE,
                &FaultKind::EMPTY_RESTART,
                &FaultKind::RESTORE,
                &FaultKind::REPLICATION_FACTOR,
            ]
            .contains(kind)
                || **kind == FaultKind::REMOVE_MEMBER && self.store().is_some() && !has_spare_node
        };
        if let Some(kind) = self.faults().map(|fault| fault.kind).find(loses_overlap) {
            return Some(Breach::Unrepaired(kind));
        }
        let skews = self
            .faults()
            .filter(|fault| *fault.kind == FaultKind::CLOCK_SKEW)
            .map(|fault| fault.value);
        let clients = &self.clients;
        // The phases after the load wait for the nodes several times.
        let longest = clients.time_limit
            + clients.settle
            + 10 * clients.restart_timeout
            + 2 * skews.max().unwrap_or(0);
        let grace = config.gc_grace().filter(|grace| *grace <= longest || self.script.is_some())?;
        self.has_deletes().then_some(Breach::ExpiredTombstones { step: None, grace })
    }
}

/// Three periods of Cassandra's commit log. It holds writes back once a sync is half a period late.
const SYNCED_WITHIN: Nanos = 30 * SECOND;
