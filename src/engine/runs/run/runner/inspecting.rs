//! Looks at the servers of a real system after the final reads. Clients may never read from a replica that has diverged.

use std::collections::BTreeMap;
use std::ops::DerefMut;

use super::{RECONNECT, RunError, Runner, Watch};
use crate::databases::live::capabilities::Replica;
use crate::model::promise::Condition;
use crate::model::protocol::{NodeId, NodeSet};
use crate::runs::timing::{Divergence, ReplicaComparison};
use crate::support::time::{Nanos, SECOND};
use crate::worlds::World;

/// Replicas are read one after the other, and a write of unknown outcome may arrive in between. So they have only
/// diverged if they differ in the same way so many times in a row, and for so long.
const CONFIRMATIONS: u32 = 3;
const CONFIRMED_AFTER: Nanos = 2 * SECOND;
/// The pauses between two rounds double up to this length.
const PAUSE_MOST: Nanos = SECOND;
/// The time to read a replica once other nodes have used up the limit.
const READ_LEAST: Nanos = 5 * SECOND;
/// Some systems are read one key at a time, so a large replica needs more than the limit.
const READ_PER_KEY: Nanos = SECOND / 100;

type Replicas = Vec<(NodeId, Result<Replica, String>)>;

impl<W: DerefMut<Target: World>> Runner<'_, W> {
    /// The nodes that have refused to run with a damaged file.
    pub(super) fn refusing_nodes(&mut self) -> NodeSet {
        self.world.servers().map_or(NodeSet::EMPTY, |servers| servers.refusing())
    }

    /// Whether the system must keep its data intact under the faults of the workload.
    pub(super) fn must_be_intact(&self) -> bool {
        self.workload.promise().condition > Condition::WrittenValues
    }

    /// Notes the nodes that have reported corruption, and those that have refused a damaged file.
    pub(super) fn read_logs(&mut self) {
        self.timing.service.store.refusing = self.refusing_nodes();
        let reports = self.world.servers().map(|servers| servers.corruption_reports());
        if let Some(reports) = reports.filter(|_| self.must_be_intact()) {
            self.timing.service.store.corruption_reports = reports;
        }
    }

    /// Compares the replicas of all but the `silent` nodes, until they are equal, have diverged, or have had half of the
    /// restart timeout to catch up.
    pub(super) fn compare_replicas(
        &mut self,
        silent: NodeSet,
        watch: Watch<'_>,
    ) -> Result<(), RunError> {
        let is_due = self.workload.lifecycle.final_repair || self.must_be_intact();
        // After a load, the cluster belongs to the next run.
        if self.world.servers().is_none() || self.final_nodes.is_some() || !is_due {
            return Ok(());
        }
        if self.workload.real().is_some_and(|real| real.system.upkeep.is_some()) {
            // The replicas of a server of the user cannot be read, so a further repair would show nothing.
            if self.workload.is_described() && self.timing.service.store.is_repaired {
                return Ok(());
            }
            // The replicas of a quorum store only have to be equal after a repair.
            self.repair_finally(watch)?;
            if !self.timing.service.store.is_repaired {
                return Ok(());
            }
        }
        let begun = self.world.now();
        let mut suspected: Option<(Divergence, Nanos, u32)> = None;
        let limit = self.workload.clients.restart_timeout / 2;
        let (mut late_rounds, mut time_left) =
            (0, limit.max(READ_LEAST + self.keys.len() as u64 * READ_PER_KEY));
        for round in 0.. {
            if self.stopped_at.is_some() {
                break;
            }
            let (replicas, now) = (self.read_replicas(silent, &mut time_left), self.world.now());
            suspected = divergence(&replicas).map(|found| match suspected.take() {
                Some((before, since, times)) if before.is_like(&found) => (found, since, times + 1),
                _ => (found, now, 1),
            });
            late_rounds += u32::from(now - begun >= limit);
            // A difference that only shows in the last round still gets the rounds that confirm it.
            let is_late = (round >= CONFIRMATIONS || time_left == 0)
                && late_rounds > if suspected.is_some() { CONFIRMATIONS } else { 0 };
            self.timing.service.store.replicas = match (&suspected, unsettled(&replicas)) {
                (Some((found, since, times)), _)
                    if *times >= CONFIRMATIONS && now - since >= CONFIRMED_AFTER =>
                {
                    ReplicaComparison::Diverged(found.clone())
                }
                (None, None) => ReplicaComparison::Equal(replicas.len()),
                (_, reason) if is_late => {
                    let (node, why) =
                        reason.unwrap_or((replicas[0].0, "its data keeps changing".to_owned()));
                    ReplicaComparison::Unsettled { node, why, waited: now - begun }
                }
                _ => {
                    let pause = RECONNECT.saturating_mul(4_u64.saturating_pow(round));
                    self.be_quiet(pause.min(PAUSE_MOST), watch)?;
                    continue;
                }
            };
            break;
        }
        Ok(())
    }

    /// `time_left` is the time that failed reads may still take.
    fn read_replicas(&mut self, silent: NodeSet, time_left: &mut Nanos) -> Replicas {
        let refusing = self.refusing_nodes();
        let nodes = (0..self.workload.config.n)
            .filter(|node| !silent.contains(*node) && !refusing.contains(*node));
        let read = |node| {
            let begun = self.world.now();
            let replica =
                self.world.servers()?.replica(node, READ_LEAST.max(*time_left)).transpose()?;
            if replica.is_err() {
                *time_left = time_left.saturating_sub(self.world.now() - begun);
            }
            Some((node, replica))
        };
        nodes.filter_map(read).collect()
    }
}

/// The first two replicas that differ at the same position.
fn divergence(replicas: &Replicas) -> Option<Divergence> {
    let read =
        || replicas.iter().filter_map(|(node, replica)| Some((*node, replica.as_ref().ok()?)));
    let mut pairs = read().flat_map(|one| read().map(move |other| (one, other)));
    let ((first, one), (second, other)) = pairs.find(|((_, one), (_, other))| {
        one.position == other.position && one.contents != other.contents
    })?;
    let only_in_other = other.contents.keys().filter(|name| !one.contents.contains_key(*name));
    let values = |name: &String| {
        (name.clone(), [one, other].map(|replica| replica.contents.get(name).cloned()))
    };
    let differences = one
        .contents
        .keys()
        .chain(only_in_other)
        .map(values)
        .filter(|(_, [one, other])| one != other);
    let differences: BTreeMap<_, _> = differences.collect();
    let at_position =
        read().filter(|(node, it)| ![first, second].contains(node) && it.position == one.position);
    let others = at_position
        .map(|(node, it)| {
            (node, differences.keys().map(|name| it.contents.get(name).cloned()).collect())
        })
        .collect();
    Some(Divergence { nodes: [first, second], position: one.position.clone(), differences, others })
}

/// A node that cannot be compared with the others yet, and why.
fn unsettled(replicas: &Replicas) -> Option<(NodeId, String)> {
    let first = replicas.iter().find_map(|(_, replica)| replica.as_ref().ok());
    replicas.iter().find_map(|(node, replica)| match (replica, first) {
        (Err(why), _) => Some((*node, why.clone())),
        (Ok(own), Some(first)) if own.position != first.position => Some((
            *node,
            format!("it is at {}, and another node at {}", own.position, first.position),
        )),
        _ => None,
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_replicas_that_are_all_read_and_alike_are_equal() {
        let replica = |position: &str, value: Option<&str>| {
            let contents =
                value.map(|value| ("k".to_owned(), value.to_owned())).into_iter().collect();
            Ok(Replica { position: position.to_owned(), contents })
        };
        let states = [
            Err("down".to_owned()),
            replica("1", None),
            replica("1", Some("a")),
            replica("1", Some("b")),
            replica("2", Some("b")),
        ];
        for number in 0..states.len().pow(3) {
            let chosen = [number % 5, number / 5 % 5, number / 25];
            let replicas: Replicas = (0..).zip(chosen.map(|state| states[state].clone())).collect();
            let at_one: std::collections::BTreeSet<_> =
                chosen.iter().filter(|state| (1..=3).contains(*state)).collect();
            let found = divergence(&replicas);
            assert_eq!(found.is_some(), at_one.len() > 1, "{chosen:?}");
            let are_equal = chosen[0] != 0 && chosen.iter().all(|state| *state == chosen[0]);
            assert_eq!(found.is_none() && unsettled(&replicas).is_none(), are_equal, "{chosen:?}");
            assert!(found.is_none_or(|found| found.differences.len() == 1));
        }
    }
}
