//! What only a run on real nodes needs. Each part has its own state, which the loop cannot see. The loop calls the hooks in
//! this file, and a part that does not apply to the nodes of a run is `None`.
//!
//! | part | during the run | at its end |
//! |---|---|---|
//! | `pacing` | a fault waits until the cluster has served clients again | |
//! | `moments`, `activity` | a fault waits for a line in a log, or for a file | |
//! | `isolation` | a follower stays isolated until it needs a snapshot | |
//! | `outages` | failed operations confirm a fault | |
//! | `corrupt_reads` | tells corruption from a client that does not fit | |
//! | `reach` | holds each success against the declared quorums | |
//! | `siblings` | follows concurrent values | checks them |
//! | `failed_reads`, `final_writes`, `hangs` | note which node serves what | try that again |
//! | `lasting_outage` | | tells nodes that no longer serve from a busy machine |
//! | `inspecting`, `replicas` | | compare the replicas, and read the logs |
//! | `audit` | notes which node has suffered | restarts all nodes, and reads again |

mod activity;
mod audit;
mod corrupt_reads;
mod failed_reads;
mod final_writes;
mod hangs;
mod inspecting;
mod isolation;
mod lasting_outage;
mod moments;
mod outages;
mod pacing;
mod reach;
mod replicas;
mod siblings;
mod unrecorded;

pub(super) use audit::restart_all;
pub(super) use inspecting::{compare_replicas, must_be_intact, read_logs, refusing_nodes};
pub(super) use lasting_outage::{begin_recovery, confirm_outage, has_refused_last};
pub(super) use moments::await_cue;
pub(super) use pacing::{ends_turns, prolong};
pub(super) use siblings::{
    are_siblings_unsettled, forget_unreadable_keys, is_readable, note_siblings,
};

use std::collections::BTreeSet;

use quorate_checker::EventKind;
use quorate_harness::client::{Action, KnownError, Response, classify};
use quorate_harness::nemesis::{CueOutcome, Fault, FaultKind, Nemesis, targets_in_words};
use quorate_harness::protocol::{Key, NodeId};
use quorate_harness::support::rng::Seed;
use quorate_harness::support::time::Nanos;
use quorate_harness::world::World as _;
use quorate_workload::Workload;

use self::audit::AuditState;
use self::corrupt_reads::CorruptReads;
use self::failed_reads::ReadPaths;
use self::final_writes::WritePaths;
use self::hangs::Stalls;
use self::isolation::Isolation;
use self::lasting_outage::RecoveryBegun;
use self::moments::Moments;
use self::outages::{AFTERMATH, Outages};
use self::pacing::Pacing;
use self::reach::Reach;
use super::completions::Completed;
use super::{AnyWorld, FinalReads, Runner, Watch, Worker};
use crate::evidence::WrongForm;
use crate::record::{CorruptValues, RecordError};
use crate::runner::faults::{Applied, Requested};
use crate::runner::{RunError, Stage};
use crate::siblings::Siblings;
use crate::timing::Availability;

/// The state of all parts.
#[derive(Clone)]
pub(super) struct RealChecks {
    pacing: Option<Pacing>,
    moments: Option<Box<Moments>>,
    isolation: Option<Isolation>,
    outages: Option<Outages>,
    corrupt_reads: Option<CorruptReads>,
    reach: Option<Reach>,
    siblings: Option<Siblings>,
    /// The keys with an acknowledged write; `None` if the store can read the others, too.
    written_keys: Option<BTreeSet<Key>>,
    read_paths: Option<ReadPaths>,
    write_paths: Option<WritePaths>,
    stalls: Option<Stalls>,
    audit: AuditState,
    recovery: Option<RecoveryBegun>,
    /// The beginnings and ends of faults whose commands still run.
    requested: Vec<Requested>,
}

impl RealChecks {
    pub(super) fn new(workload: &Workload, seed: Seed) -> Self {
        Self {
            pacing: Pacing::new(workload),
            moments: Moments::new(workload, seed),
            isolation: Isolation::new(workload),
            outages: workload.real().map(|_| Outages::default()),
            corrupt_reads: CorruptReads::new(workload),
            reach: Reach::new(workload),
            siblings: workload.keeps_siblings().then(Siblings::default),
            written_keys: workload.fails_on_missing_keys().then(BTreeSet::new),
            read_paths: workload.is_real().then(ReadPaths::default),
            write_paths: workload.is_real().then(WritePaths::default),
            stalls: Stalls::new(workload),
            audit: AuditState::default(),
            recovery: None,
            requested: Vec::new(),
        }
    }

    /// When the runner has to look at the nodes again.
    #[inline]
    pub(super) fn next_look(&self) -> Nanos {
        self.moments.as_ref().map_or(Nanos::MAX, |moments| moments.next_look())
    }

    /// Whether a fault wants a cluster without operations now.
    #[inline]
    pub(super) fn silences_clients(&self, nemesis: &Nemesis) -> bool {
        self.moments.is_some() && nemesis.is_quiet()
    }

    /// Gets each response before anything else does.
    #[inline]
    pub(super) fn screen(&mut self, response: &mut Response, corrupt: &mut CorruptValues) {
        if let Some(reads) = &mut self.corrupt_reads {
            reads.screen(response, corrupt);
        }
    }

    pub(super) fn siblings(&self) -> Option<&Siblings> {
        self.siblings.as_ref()
    }

    /// Whether the store answers the read of a missing key with an error.
    pub(super) fn fails_on_missing_keys(&self) -> bool {
        self.written_keys.is_some()
    }

    /// The nodes have disagreed in the last final reads. A restart might repair that before the checker sees it.
    pub(super) fn note_wrong_reads(&mut self) {
        self.audit.were_reads_wrong = true;
    }
}

/// Before the first operation.
pub(super) fn prepare(runner: &mut Runner<'_, impl AnyWorld>) {
    let service = &mut runner.evidence.timing.service;
    service.has_real_nodes = runner.world.origin().is_some();
    let limit = runner.workload.max_downtime;
    if runner.workload.target.is_existing() || limit.is_some() {
        service.availability = Some(Availability::new(limit));
    }
    if runner.workload.target.is_existing() {
        runner.nemesis.begin_with_leader();
    }
}

/// Lets the next event of the history name its node.
#[inline]
pub(super) fn name_node(runner: &mut Runner<'_, impl AnyWorld>, node: NodeId) {
    if runner.evidence.timing.service.has_real_nodes {
        runner.recorder.at_node(&runner.workload.node_names[usize::from(node)]);
    }
}

/// After an operation has failed with this error.
pub(super) fn note_error(runner: &mut Runner<'_, impl AnyWorld>, name: &str, response: &Response) {
    if runner.workload.is_real() {
        runner.evidence.timing.service.note_error(name, response);
    }
}

/// Before a completion is recorded: keeps the words of the store, if it has answered with an error.
pub(super) fn note_error_text(
    runner: &mut Runner<'_, impl AnyWorld>,
    worker: u32,
    at: Nanos,
    response: &Response,
) {
    let Some(text) = response.error_text() else { return };
    let masked = runner.workload.real().map(|real| real.spec.secrets.mask().text(text));
    let text = masked.unwrap_or_else(|| text.to_owned());
    runner.recorder.with_error_text(&text);
    if response.is_error(&KnownError::WRONG_FORM) {
        let Worker { node, operation, .. } = runner.clients.workers[worker as usize];
        let first = WrongForm { node, operation, at, text, count: 0 };
        runner.evidence.store.wrong_form.get_or_insert(first).count += 1;
    }
}

/// After an operation has completed.
pub(super) fn note_completion(
    runner: &mut Runner<'_, impl AnyWorld>,
    completed: &Completed,
    response: &Response,
) {
    let Completed { worker, operation, node, begun, now, .. } = *completed;
    let (is_ok, is_answered) = (completed.is_ok(), completed.is_answered());
    let (_, writes) = operation.action.reads_and_writes();
    let checks = &mut runner.real;
    if let Some(pacing) = checks.pacing.as_mut().filter(|_| is_answered) {
        pacing.serve(begun, now, completed.reads_and_changes());
    }
    if let Some(seen) = &mut runner.evidence.timing.service.availability {
        for (at, late, answer) in runner.world.take_late_responses() {
            let has_succeeded = classify(&late, &answer).kind == EventKind::Ok;
            seen.add(at..at, late.action.reads_and_writes(), has_succeeded);
        }
        let (reads, changes) = completed.reads_and_changes();
        seen.add(begun..now, (reads, changes || completed.is_correct_refusal), is_answered);
    }
    if let Some(outages) = &mut checks.outages {
        outages.add(node, writes, now, is_answered);
    }
    if is_ok && writes && checks.isolation.as_mut().is_some_and(Isolation::note_write) {
        runner.nemesis.end_early(&FaultKind::ISOLATE_UNTIL_SNAPSHOT, now);
    }
    if writes && let Some(paths) = &mut checks.write_paths {
        if is_ok {
            paths.add(node, operation.key, runner.faults.is_none());
        } else if !is_answered {
            paths.add_failure(operation.key);
        }
    }
    if let Some(paths) = &mut checks.read_paths
        && operation.action == Action::Read
    {
        if runner.supervision.stage == Stage::FinalReads {
            paths.add_final(node, operation.key, !is_ok && !response.is_of_another_shard());
        }
        if is_ok {
            paths.add(node, operation.key, runner.workload.config.n);
        }
    }
    if !runner.evidence.timing.service.has_real_nodes {
        return;
    }
    let worker = runner.clients.workers[worker as usize];
    let is_late = hangs::is_late(runner, now.saturating_sub(begun));
    if let Some(stalls) = &mut runner.real.stalls {
        stalls.add(worker, is_answered, is_late);
    }
    if is_ok {
        reach::check_reach(runner, worker, now);
        if let Some(keys) = runner.real.written_keys.as_mut().filter(|_| writes) {
            keys.insert(operation.key);
        }
    }
}

/// Before the nemesis is asked. Returns whether the next fault was postponed.
pub(super) fn postpones_fault(runner: &mut Runner<'_, impl AnyWorld>, now: Nanos) -> bool {
    pacing::end_finished_faults(runner, now);
    moments::look_for_cues(runner, now);
    pacing::hold_back(runner, now)
}

/// Before a fault of the nemesis begins. The servers learn what it is aimed at.
pub(super) fn announce_fault(runner: &mut Runner<'_, impl AnyWorld>, fault: &Fault, now: Nanos) {
    let Some(servers) = runner.world.servers() else { return };
    let occurrence = runner.nemesis.occurrence(fault, now, servers.latest_leader());
    if let Some(CueOutcome::Reached(node, trigger)) = &occurrence.cue_outcome {
        let name = &runner.workload.node_names[usize::from(*node)];
        runner.world.note_fault(format!("moment: {name} has shown `{}`", trigger.field().1));
    }
    runner.real.audit.note_fault(fault.kind, occurrence.hit);
    moments::announce_strike(runner, occurrence.place, occurrence.hit);
    runner.world.note_occurrence(occurrence);
}

/// Before a fault begins or ends. Returns whether that takes time; this then applies it, and records it when it is done.
pub(super) fn defers(
    runner: &mut Runner<'_, impl AnyWorld>,
    fault: &Fault,
) -> Result<bool, RecordError> {
    if let Some(since) =
        runner.real.outages.as_ref().and_then(Outages::since).filter(|_| fault.is_end)
    {
        runner.faults.blame(fault, since, AFTERMATH);
    }
    // A command can take minutes to reach a cluster that already runs, and the fault lasts until then.
    let is_remote = fault.is_end && runner.workload.target.is_existing();
    let is_own = (runner.workload.own_server())
        .is_some_and(|server| server.additions.faults.contains(&fault.kind));
    if !is_remote && !is_own {
        return Ok(false);
    }
    let requested = runner.faults.request(&mut *runner.world, fault);
    runner.real.requested.push(requested);
    if let Some(pacing) = runner.real.pacing.as_mut().filter(|_| is_remote) {
        pacing.heal(runner.world.now());
    }
    record_deferred_faults(runner).map(|()| true)
}

/// Records the beginnings and ends of the faults whose commands have finished.
pub(super) fn record_deferred_faults(
    runner: &mut Runner<'_, impl AnyWorld>,
) -> Result<(), RecordError> {
    if runner.real.requested.is_empty()
        || runner.workload.target.is_existing() && runner.world.is_applying()
    {
        return Ok(());
    }
    for requested in std::mem::take(&mut runner.real.requested) {
        let fault = &requested.fault;
        // The changes of one kind keep their order.
        let is_behind = runner.real.requested.iter().any(|other| other.fault.kind == fault.kind);
        if is_behind || runner.world.is_under_way(fault.kind.name, fault.is_end) {
            runner.real.requested.push(requested);
        } else {
            let applied = runner.faults.record_requested(&requested, runner.world.now());
            runner.record_fault(fault, applied)?;
        }
    }
    Ok(())
}

/// After the beginning or the end of a fault was recorded.
pub(super) fn note_fault(runner: &mut Runner<'_, impl AnyWorld>, fault: &Fault, applied: Applied) {
    let Applied { at: now, changed } = applied;
    moments::judge_strike(runner, now);
    let (checks, service) = (&mut runner.real, &mut runner.evidence.timing.service);
    if changed && service.has_real_nodes {
        let value = fault.to_datum(&runner.workload.node_names);
        runner.world.note_fault(format!("{}: {}", fault.name(), targets_in_words(&value)));
    }
    if let Some(seen) = &mut service.availability {
        let workload = &runner.workload;
        if changed {
            seen.add_fault(fault, &fault.to_datum(&workload.node_names), now);
        }
        seen.excuse(
            runner.faults.connected_nodes(workload.config.n) < workload.nodes_that_must_serve(),
            now,
        );
    }
    if !changed && !fault.is_end && service.has_real_nodes {
        *service.void.entry(fault.kind.name).or_default() += 1;
    }
    if changed || fault.is_end {
        checks.reach = checks.reach.take().and_then(|reach| reach.after(&fault.change, now));
    }
    checks.read_paths.iter_mut().for_each(ReadPaths::note_fault);
    checks.isolation.iter_mut().for_each(|isolation| isolation.note_fault(fault));
    if fault.is_end {
        checks.pacing.iter_mut().for_each(|pacing| pacing.heal(now));
    }
}

/// After the final reads and the check of the recovery. `is_down` says whether nodes have failed either.
pub(super) fn check_at_the_end(
    runner: &mut Runner<'_, impl AnyWorld>,
    final_reads: Option<&mut FinalReads>,
    mut is_down: bool,
    watch: Watch<'_>,
) -> Result<(), RunError> {
    // After a load, the store belongs to the next run.
    let is_own = runner.clients.final_nodes.is_none();
    // An object that no node has read is a gap already.
    if let Some(reads) = final_reads.filter(|reads| reads.read == reads.keys)
        && is_own
        && !is_down
        && !runner.has_stopped()
    {
        failed_reads::repeat_failed_reads(runner, watch)?;
        is_down = runner.evidence.store.lasting_outage.is_some();
        if !is_down {
            audit::restart_and_read_again(runner, reads, watch)?;
            is_down = !reads.silent_nodes.is_empty();
        }
    }
    if is_own && !is_down && !runner.has_stopped() {
        final_writes::write_through_each_node(runner, watch)?;
        hangs::look_for_hang(runner, watch)?;
    }
    runner.world.confirm_room()?;
    moments::note_missed_moments(runner);
    let last_round = runner.evidence.timing.service.final_rounds.last();
    let settled = last_round.filter(|_| !is_down && !runner.has_stopped()).map(|round| round.start);
    runner.evidence.store.siblings = siblings::check_siblings(runner, settled);
    read_logs(runner);
    Ok(())
}
