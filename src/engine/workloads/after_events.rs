//! What deletes and the events of a store's life leave of a guarantee.

use super::RunSpec;
use crate::model::latency::Latency;
use crate::model::nemesis::FaultKind;
use crate::model::promise::{DataCentreGuarantee, data_centre_guarantees};
use crate::model::protocol::promise::{Condition, Promise};
use crate::model::protocol::{Configuration, Durability, Protocol};
use crate::model::quorum::{ReadWriteSystem, Rule};
use crate::model::runbook::Runbook;
use crate::model::runbook::overlap::{Breach, Scope};
use crate::support::time::{Nanos, SECOND, show_duration};

impl RunSpec {
    /// Whether its deletes or events end a guarantee of its settings. No data centre then has one of its own.
    pub fn is_weakened_by_events(&self) -> bool {
        self.promise_of_store().because != self.promise_of_settings().because
    }

    /// Whether its runbook keeps all that its settings guarantee.
    pub fn is_runbook_safe(&self) -> bool {
        let mut without = self.clone();
        without.lifecycle.runbook = None;
        let of_settings = |workload: &Self| {
            (workload.promise_of_settings().condition, workload.stronger_guarantees().len())
        };
        let ((own, own_local), (usual, usual_local)) = (of_settings(self), of_settings(&without));
        !self.is_weakened_by_events() && own >= usual && own_local >= usual_local
    }

    /// What its deletes and events leave of a guarantee.
    pub(super) fn after_events(&self, promise: Promise) -> Promise {
        let has_deletes = self.has_deletes();
        if promise.condition <= Condition::WrittenValues || !has_deletes && !self.has_store_events()
        {
            return promise;
        }
        let weakened =
            self.modelled_config().or_else(|| self.store()).and_then(|config| {
                match self.runbook() {
                    Some(runbook) => self.after_runbook(runbook, &config, promise.condition),
                    None => self.after_faults(&config),
                }
            });
        let remedy =
            "repair before and after each step that takes data from a node, while no client works";
        let weakened = weakened.map(|it| {
            if self.is_described() {
                Promise { remedy: remedy.to_owned(), source: "the workload", ..it }
            } else {
                it
            }
        });
        // No check is known for one order of the writes if reads do not say which delete they saw.
        let is_untestable = has_deletes && promise.condition == Condition::Regular;
        weakened.unwrap_or(if is_untestable {
            Promise { condition: Condition::WeaklyRegular, ..promise }
        } else {
            promise
        })
    }

    fn after_runbook(
        &self,
        runbook: &Runbook,
        config: &Configuration,
        condition: Condition,
    ) -> Option<Promise> {
        let breach = |strongest| self.breach(runbook, config, condition, strongest);
        let first = breach(Condition::Linearizable)?;
        let of_acknowledged = breach(Condition::WeaklyRegular);
        Some(match (of_acknowledged.unwrap_or(first), of_acknowledged) {
            (Breach::Tombstones(step), _) => {
                expired_tombstones(&format!("the tombstones of `{}`", step.text), config)
            }
            (Breach::Outdated(step), _) => expired_tombstones(
                &format!(
                    "`{}` brings back old data, and the tombstones of later deletes",
                    step.text
                ),
                config,
            ),
            (Breach::LastCopy(step), Some(_)) => no_guarantee(
                format!("`{}` can destroy the last copy of an acknowledged write", step.text),
                "No later repair can bring that write back.",
                "repair before each step that takes the data of a node, or write to more replicas",
                "Cassandra documentation, \"Repair\"",
            ),
            (Breach::Overlap(step, kind), Some(_)) => lost_overlap(
                format!("a read can miss an acknowledged write after `{}`", step.text),
                kind,
            ),
            (Breach::Overlap(step, _) | Breach::LastCopy(step), None) => Promise {
                condition: condition.min(Condition::WeaklyRegular),
                ..lost_overlap(
                    format!("a failed write that was read can vanish after `{}`", step.text),
                    step.faults()[0].kind,
                )
            },
        })
    }

    /// Why all clients lose the guarantee `across`, or those of a data centre lose theirs. Only guarantees up to `strongest` count.
    fn breach<'r>(
        &self,
        runbook: &'r Runbook,
        config: &Configuration,
        across: Condition,
        strongest: Condition,
    ) -> Option<Breach<'r>> {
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
        let unsynced_for = match self.sim.sync_latency {
            _ if config.durability != Durability::AckBeforeSync => 0,
            // Such a server has handed its writes to the kernel, but nobody knows when it syncs.
            _ if self.is_described() => {
                if self.has_power_failure_in_runbook() {
                    Nanos::MAX
                } else {
                    0
                }
            }
            _ if self.is_real() => SYNCED_WITHIN,
            Latency::Constant(period) => 3 * period,
            _ => Nanos::MAX,
        };
        // The commit log is only to blame if syncing it would be enough.
        [0, unsynced_for].into_iter().find_map(|unsynced_for| {
            scopes().find_map(|scope| runbook.breach(Scope { unsynced_for, ..scope }))
        })
    }

    /// Under a nemesis, clients never pause, and no repair is sure to come in time.
    fn after_faults(&self, config: &Configuration) -> Option<Promise> {
        let has_spare_node = self.config.n > config.n && config.has_plain_quorums();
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
        if let Some(kind) = self.nemesis.iter().map(|fault| fault.kind).find(loses_overlap) {
            return Some(lost_overlap(
                format!("clients read after the fault {}, before a repair has ended", kind.name),
                kind,
            ));
        }
        let skews = self
            .nemesis
            .iter()
            .filter(|fault| *fault.kind == FaultKind::CLOCK_SKEW)
            .map(|fault| fault.value);
        let clients = &self.clients;
        // The phases after the load wait for the nodes several times.
        let longest = clients.time_limit
            + clients.settle
            + 10 * clients.restart_timeout
            + 2 * skews.max().unwrap_or(0);
        let may_expire =
            config.gc_grace().is_some_and(|grace| grace <= longest || self.script.is_some());
        (self.has_deletes() && may_expire).then(|| expired_tombstones("tombstones", config))
    }
}

/// Three periods of Cassandra's commit log. It holds writes back once a sync is half a period late.
const SYNCED_WITHIN: Nanos = 30 * SECOND;

fn no_guarantee(because: String, reason: &str, remedy: &str, source: &'static str) -> Promise {
    Promise {
        condition: Condition::WrittenValues,
        because,
        rule: None,
        reason: reason.to_owned(),
        remedy: remedy.to_owned(),
        source,
    }
}

fn expired_tombstones(which: &str, config: &Configuration) -> Promise {
    let grace = show_duration(config.gc_grace().unwrap_or_default());
    no_guarantee(
        format!("{which} can expire, after {grace}, before every replica has them"),
        "A replica that missed a delete still has the data. Once the tombstones of the others have expired, reads and repairs bring that data back.",
        "end a full repair within gc_grace_seconds of each delete, and replace a node instead of bringing back data that is older",
        "Cassandra documentation, \"Tombstones\"",
    )
}

fn lost_overlap(because: String, kind: &FaultKind) -> Promise {
    const REPAIR: &str =
        "repair the other replicas while the node is down, or read at ALL until a repair has ended";
    let (reason, remedy) = match kind {
        _ if *kind == FaultKind::CRASH => (
            "The node acknowledged writes before its commit log was synced, so it returns without the last ones.",
            "sync before acknowledging (commitlog_sync=batch), or repair before clients read",
        ),
        _ if *kind == FaultKind::REPLICATION_FACTOR => (
            "The replicas of a key change, but no data moves. A read may only ask nodes that never got the write.",
            "repair before lowering the factor; after raising it, read at ALL until a repair has ended",
        ),
        _ if *kind == FaultKind::REMOVE_MEMBER => (
            "No other node can take over the replica. The node that joins copies each key from one peer, which may have missed the write.",
            "more nodes than replicas",
        ),
        _ if *kind == FaultKind::REPLACE => (
            "The new node copies each key from one peer, which may have missed the write. Fewer than W replicas then have it.",
            REPAIR,
        ),
        _ => (
            "The node returns without writes that it acknowledged. Fewer than W replicas then have them.",
            REPAIR,
        ),
    };
    no_guarantee(
        because,
        reason,
        remedy,
        "Cassandra documentation, \"Adding, replacing, moving and removing nodes\" and \"Repair\"",
    )
}
