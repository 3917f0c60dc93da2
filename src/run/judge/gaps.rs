//! What a run lacks for a pass. `docs/reference/results.md` states the thresholds.

use quorate_checker::{Gap, Verdict};
use quorate_databases::driver::VERIFY;
use quorate_harness::client::Action;
use quorate_harness::generator::Mix;
use quorate_harness::nemesis::{Cue, FaultKind, FaultSchedule, OwnEffect, Part};
use quorate_harness::object::ObjectOp;
use quorate_harness::program::Interface;
use quorate_harness::protocol::Object;
use quorate_harness::support::escape;
use quorate_harness::support::time::{Nanos, show_duration};
use quorate_harness::support::wording::counted;
use quorate_harness::world::Failovers;
use quorate_workload::Workload;

use super::Evidence;
use crate::runner::Run;
use crate::runner::faults::FaultWindow;

/// The number of acknowledged writes, and of successful reads, that a pass needs.
const OPERATIONS_LEAST: u64 = 10;

/// The gaps that may be the trace of a bug, although their kind does not say so. No other run makes up for them.
pub(super) fn suspicious(workload: &Workload, run: &Run) -> Vec<Gap> {
    let mut gaps = super::gaps_beyond_values(workload, run);
    gaps.extend(malformed_reads(workload, run));
    gaps.extend(run.evidence.unread_log.clone().map(Gap::Untested));
    // Writes may need a node that is right to stay down.
    if run.evidence.refusing.is_empty() {
        gaps.extend(refused_writes(workload, run));
        gaps.extend(refused_reads(workload, run));
    }
    gaps
}

fn malformed_reads(workload: &Workload, run: &Run) -> Option<Gap> {
    let count @ 1.. = run.seen.malformed else { return None };
    if workload.client_program().is_some() || workload.clients.registers.object != Object::Register
    {
        return Some(Gap::Untested(format!(
            "{} had no result",
            counted(count, "successful answer")
        )));
    }
    let status = if workload.target.is_existing() { "a value" } else { "status 200" };
    Some(Gap::Untested(format!("{status} without a decimal integer in {count} responses to reads")))
}

fn refused_reads(workload: &Workload, run: &Run) -> Option<Gap> {
    let (node, key, error) = run.evidence.unreadable.clone()?;
    let (node, error) = (&workload.node_names[usize::from(node)], escape::line(&error));
    Some(Gap::Untested(format!(
        "at the end of the run, {node} could no longer read key {key} ({error})"
    )))
}

fn refused_writes(workload: &Workload, run: &Run) -> Option<Gap> {
    let writes = run.evidence.final_writes.as_ref().filter(|writes| !writes.is_complete)?;
    let refusals = writes.refusals(&workload.node_names);
    let what =
        if refusals.is_empty() { "to some keys".to_owned() } else { format!("through {refusals}") };
    Some(Gap::Untested(format!("at the end of the run, no write succeeded {what}")))
}

/// A run, and what is known of its operations.
pub(super) struct Witnesses<'a> {
    pub(super) workload: &'a Workload,
    pub(super) run: &'a Run,
    pub(super) evidence: &'a Evidence,
    /// When the last successful read began.
    pub(super) read_at: Option<i64>,
    /// The operations on objects other than registers.
    pub(super) operations: &'a [ObjectOp<'a>],
}

impl Witnesses<'_> {
    /// A gap for each line that the nodes had to log, and did not.
    fn unreached(&self) -> impl Iterator<Item = Gap> {
        let store = &self.run.evidence;
        let is_due = !store.is_one_of_many && !self.workload.is_probe();
        let missed = self.workload.must_reach().iter();
        let missed = missed.filter(move |one| is_due && store.reached.get(one.name) == Some(&0));
        missed.map(|one| Gap::Untested(one.missed()))
    }

    /// The gaps in the evidence, the most important first.
    pub(super) fn gaps(&self) -> Vec<Gap> {
        if let Some(why) = &self.run.evidence.failed_step {
            return vec![Gap::Untested(why.clone())];
        }
        if let Some(gap) =
            malformed_reads(self.workload, self.run).or_else(|| self.without_success())
        {
            return vec![gap];
        }
        if self.workload.script.is_some() {
            return Vec::new();
        }
        if self.run.stopped_at.is_some() {
            let outcomes = self.evidence.outcomes.values();
            let operations = outcomes.map(|count| count.ok + count.fail + count.info).sum();
            let by_violation = self.run.verdict == Some(Verdict::Invalid);
            let missing = self.run.evidence.missing_writes;
            let missing =
                missing.map(|missing| Gap::Untested(format!("interrupted with {missing}")));
            return missing
                .into_iter()
                .chain([Gap::Stopped { by_violation, operations }])
                .collect();
        }
        let mut gaps = super::gaps_beyond_values(self.workload, self.run);
        gaps.extend(self.of_the_end());
        gaps.extend(self.unreached());
        if self.workload.is_probe() {
            // Its caveats name the experiments that it had no time for, and refusals are what it asks for. A single
            // experiment has few operations, and says itself whether they were enough.
            let is_unconfirmed = |kind: &&&FaultKind| {
                self.run.timing.service.unconfirmed.contains_key(kind.name)
                    && !self.evidence.faults.contains_key(kind.name)
            };
            gaps.extend(
                FaultKind::KINDS
                    .iter()
                    .filter(is_unconfirmed)
                    .map(|kind| self.unconfirmed(kind))
                    .chain(self.too_few().into_iter().filter(|_| !self.workload.is_experiment())),
            );
            return gaps;
        }
        if self.workload.has_deletes()
            && !self
                .run
                .timing
                .quantiles()
                .into_iter()
                .any(|(function, _)| function == Action::Delete.name())
        {
            gaps.push(Gap::NoSuccess(Action::Delete.name().to_owned()));
        }
        if self.workload.runbook().is_some() {
            // Each step has succeeded, and what lasts to the end, such as a backup, is no fault.
            gaps.retain(|gap| {
                !matches!(gap, Gap::NoReadAfterFaults(_)) || self.run.final_reads.is_none()
            });
            let unconfirmed = FaultKind::recorded()
                .filter(|kind| self.run.timing.service.unconfirmed.contains_key(kind.name));
            gaps.extend(unconfirmed.map(|kind| self.unconfirmed(kind)).chain(self.too_few()));
            return gaps;
        }
        gaps.extend(self.of_programs());
        let kind = self.workload.clients.registers.object.kind();
        gaps.extend(kind.unmet(self.operations, self.workload.builds_locks()));
        gaps.extend(self.of_faults());
        gaps.extend(self.of_upgrade());
        gaps.extend(self.of_failovers());
        if self.run.timing.service.is_known() {
            gaps.extend(self.of_progress());
            gaps.extend(self.too_few());
        }
        gaps
    }

    /// The names of the functions that read and write.
    fn functions(&self) -> (&'static str, &'static str) {
        let object = self.workload.clients.registers.object;
        (Action::read_of(object).name(), Action::write_of(object, 0).name())
    }

    /// A kind of operation that never succeeded.
    fn without_success(&self) -> Option<Gap> {
        let Self { workload, run, evidence, .. } = *self;
        let (read, write) = self.functions();
        let ok = |function| evidence.outcomes.get(function).map_or(0, |outcomes| outcomes.ok);
        let Mix { write: writes, cas, .. } = workload.clients.registers.mix;
        let missing = match (ok(read) + ok("cas"), ok(write) + ok("cas")) {
            (0, 0) => "operation",
            (0, _) => read,
            (_, 0) => write,
            _ if workload.script.is_some() => return None,
            // Only a check of the recovery has written.
            _ if writes + cas == 0 => {
                let write = if write == "txn" { "write" } else { write };
                return Some(Gap::Untested(format!("no {write} in the mix of operations")));
            }
            _ if evidence.outcomes.contains_key("cas") && ok("cas") == 0 => "cas",
            _ if run.seen.replacements > 0 && run.seen.replaced == 0 => "cas of an existing value",
            _ => return None,
        };
        Some(Gap::NoSuccess(missing.to_owned()))
    }

    /// What is missing after the last fault.
    fn of_the_end(&self) -> Vec<Gap> {
        let Self { workload, run, read_at, .. } = *self;
        let reads = run.final_reads.as_ref();
        let silent =
            reads.filter(|reads| !reads.silent_nodes.is_empty()).map(|reads| Gap::NoResponse {
                nodes: reads.silent_nodes.clone(),
                within: show_duration(reads.restart_timeout),
            });
        let healed_at =
            run.faults.iter().map(|window| window.to).chain(run.timing.service.healed_at).max();
        let unread = healed_at
            .filter(|healed_at| read_at.is_none_or(|read_at| read_at < *healed_at as i64))
            .map(|_| Gap::NoReadAfterFaults(self.functions().0.to_owned()));
        // In some protocols a crash may legitimately leave an object blocked.
        let blocks = workload.config.protocol.facts().blocks;
        let left =
            reads.filter(|reads| reads.read < reads.keys && !blocks).map(|reads| Gap::Unread {
                left: reads.keys - reads.read,
                all: reads.keys,
                object: workload.clients.registers.object.noun().to_owned(),
            });
        [silent, unread, left, refused_writes(workload, run), refused_reads(workload, run)]
            .into_iter()
            .flatten()
            .collect()
    }

    /// Whether the nodes of a program took part, and talked to each other.
    fn of_programs(&self) -> Option<Gap> {
        let Self { workload, run, evidence, .. } = *self;
        let interface = workload.program()?.interface;
        if let Interface::Maelstrom(maelstrom) = interface {
            let failing = super::evidence::failing_nodes(workload, run);
            if !failing.is_empty() && failing.len() + 1 == workload.node_names.len() {
                let nodes = failing.join(", ");
                let why =
                    format!("only one node served clients: no operation succeeded through {nodes}");
                return Some(Gap::Untested(why));
            }
            let service = &run.timing.service;
            let is_per_node = workload.clients.registers.object.kind().is_per_node;
            if let Some(settled_at) = service.settled_at.filter(|_| is_per_node) {
                let served = service.during(settled_at..Nanos::MAX).nodes;
                let silent =
                    (0..).zip(&workload.node_names).filter(|(id, _)| !served.contains(*id));
                if let silent @ [_, ..] =
                    &silent.map(|(_, name)| name.as_str()).collect::<Vec<_>>()[..]
                {
                    let (read, nodes) = (self.functions().0, silent.join(", "));
                    return Some(Gap::Untested(format!(
                        "no {read} succeeded through {nodes} at the end"
                    )));
                }
            }
            if maelstrom.is_local() {
                return None;
            }
        }
        let is_stale = |window: &FaultWindow| window.kind.staleness().is_some();
        if run.traffic.messages == 0 && !run.faults.is_empty() && run.faults.iter().all(is_stale) {
            let why = "the nodes sent each other no message to hold back or replay; choose another --nemesis";
            return Some(Gap::Untested(why.to_owned()));
        }
        (evidence.faults.contains_key(FaultKind::PARTITION.name) && run.traffic.cut == 0).then(|| {
            let why = match interface {
                Interface::Http => {
                    "the partitions blocked no message between nodes, so these probably do not use the proxies in \
                     $QUORATE_PEERS; with a table [server], partitions block any port"
                }
                Interface::Maelstrom(_) => {
                    "the partitions blocked no message between nodes; if these never send any, choose another --nemesis"
                }
            };
            Gap::Untested(why.to_owned())
        })
    }

    /// The configured kinds of faults that tested nothing. A single node has no links, so link faults do not count there
    /// if other kinds are configured.
    fn of_faults(&self) -> Vec<Gap> {
        let Self { workload, run, evidence, .. } = *self;
        let service = &run.timing.service;
        let is_of_links = |kind: &FaultKind| matches!(kind.part, Part::Links | Part::LinkSpeed);
        let is_planned =
            |kind: &&FaultKind| workload.nemesis.iter().any(|fault| fault.kind == *kind);
        let planned = || FaultKind::recorded().filter(is_planned);
        let has_no_links = workload.config.n == 1 && !planned().all(is_of_links);
        // Nodes that are down refuse all operations. What they kept shows afterwards.
        // The second fault of a turn is aimed at a recovery, during which nodes may refuse them as well.
        let has_turns = workload.nemesis.iter().any(|fault| fault.directions.wait_for.is_some());
        let has_quiet = workload.nemesis.iter().any(|fault| fault.directions.is_quiet);
        let is_survived = |window: &FaultWindow| {
            let directions = run.directions_of(window);
            (!window.down.is_empty()
                || directions.is_quiet
                || (has_turns || has_quiet) && directions.after.is_some())
                && service.during(window.to..service.ended_at).reads.ok > 0
        };
        // Faults at learned moments are attempts, and an idle link may have no packet to drop. The caveats name those that failed.
        let is_learned = |cue: &Option<Cue>| cue.as_ref().is_some_and(|cue| cue.trigger.is_none());
        let is_attempt = |kind: &FaultKind| {
            workload
                .nemesis
                .iter()
                .all(|fault| fault.kind != kind || is_learned(&fault.directions.cue))
                && run.faults.iter().any(|window| is_learned(&run.directions_of(window).cue))
        };
        let gap = |kind: &FaultKind| match evidence.faults.get(kind.name) {
            _ if has_no_links && is_of_links(kind) => None,
            Some(faults) if faults.overlapping > 0 => None,
            _ if run.faults.iter().any(|window| window.kind == kind && is_survived(window)) => None,
            None if service.unconfirmed.contains_key(kind.name) => {
                (!is_attempt(kind)).then(|| self.unconfirmed(kind))
            }
            _ => Some(Gap::FaultMissed(kind.name.to_owned())),
        };
        // Other crashes do not stand in for one that waits for a moment.
        let is_missed = |fault: &&FaultSchedule| {
            let trigger = &fault.directions.trigger;
            trigger.is_some()
                && evidence.faults.contains_key(fault.kind.name)
                && run.faults.iter().all(|window| run.directions_of(window).trigger != *trigger)
        };
        let missed =
            workload.nemesis.iter().find(is_missed).map(|fault| self.unconfirmed(fault.kind));
        let missed_cue = run.evidence.missed_cue.iter().map(|cue| {
            Gap::Untested(format!(
                "`{}` never appeared while a fault waited for it; check it, or raise `within`",
                escape::line(cue)
            ))
        });
        planned().filter_map(gap).chain(missed).chain(missed_cue).collect()
    }

    /// Whether a cluster that replaces its leader has done so.
    fn of_failovers(&self) -> Option<Gap> {
        let real = self.workload.real()?;
        real.failover()?;
        let why = match self.run.timing.service.failovers {
            Some(Failovers { changes: 1.., .. }) => return None,
            Some(Failovers { hits: hits @ 1.., .. }) => {
                let helpers = if real.unreached_electors().is_some() {
                    ", and name the nodes that elect it in `helpers`: partitions do not reach them"
                } else {
                    ""
                };
                format!(
                    "the leader never changed, although {} hit it; raise `duration` in [[nemesis]]{helpers}",
                    counted(hits, "fault")
                )
            }
            _ if !self.workload.has_faults_for_the_leader() => return None,
            Some(_) => {
                "no failover was tested, since no fault hit the leader; add the target `leader`"
                    .to_owned()
            }
            None => {
                "no failover was tested, since none of the tested nodes was seen to be the leader"
                    .to_owned()
            }
        };
        Some(Gap::Untested(why))
    }

    /// Whether an upgrade has reached all nodes while clients were at work.
    fn of_upgrade(&self) -> Option<Gap> {
        let Self { workload, run, .. } = *self;
        let upgrades = run.faults.iter().filter(|window| *window.kind == FaultKind::UPGRADE);
        let (done, n) = (
            upgrades.filter(|window| window.to < run.timing.service.ended_at).count(),
            workload.config.n,
        );
        let is_planned = workload.nemesis.iter().any(|fault| *fault.kind == FaultKind::UPGRADE);
        (is_planned && done < n.into()).then(|| {
            Gap::Untested(format!(
                "only {done} of {n} nodes were upgraded before the run ended; raise its time limit"
            ))
        })
    }

    fn unconfirmed(&self, kind: &FaultKind) -> Gap {
        let is_timed =
            |fault: &FaultSchedule| fault.kind == kind && fault.directions.trigger.is_some();
        let remedy = match (kind.part, self.workload.existing()) {
            _ if self.workload.nemesis.iter().any(is_timed) => {
                "the file or the line never appeared while the crash waited for it; check it, or raise `duration`"
            }
            _ if matches!(kind.own, Some(OwnEffect::Commands { .. })) => {
                "its command `start` failed, as the warning says; correct it in [server.faults]"
            }
            _ if kind.own.is_some() => "its service was not running, or no node talked to it",
            _ if kind.maintenance.is_some()
                || FaultKind::STORE_EVENTS.contains(&kind)
                || *kind == FaultKind::REMOVE_MEMBER =>
            {
                "the cluster refused the request, or did not answer it"
            }
            _ if *kind == FaultKind::SLOW_DISKS => {
                "no sync was delayed; the node must sync, and `strace` must be installed and allowed to trace it"
            }
            _ if kind.damages_files => "the node had no such file with data",
            _ if *kind == FaultKind::ISOLATE_UNTIL_SNAPSHOT => {
                "the node caught up without a snapshot; write more, or take snapshots more often with --set"
            }
            // With `--compose` or `--kubernetes`, the user has not written these commands, and does not know their names.
            (Part::Links, Some(existing)) if existing.commands.contains_key(VERIFY) => {
                "the command that tests the links saw no change, or was too slow; read log/commands.log in the \
                 folder of the run"
            }
            (Part::Links, Some(_)) => {
                "check the command `cut`, or add a command `verify` that succeeds only while the link is cut"
            }
            (Part::Links, None) if self.workload.own_server().is_some() => {
                "no packet between the nodes was dropped, so they probably do not talk to each other; check that `start` \
                 or `join` gives each node the addresses of the others, as in $QUORATE_PEERS"
            }
            (Part::Clocks, None) => {
                "libfaketime does not reach static programs, or those written in Go"
            }
            (Part::Links, None) => "no packet between the nodes was dropped",
            _ => "no node stopped answering; check the commands in the table `system`",
        };
        Gap::FaultUnconfirmed { fault: kind.name.to_owned(), remedy: remedy.to_owned() }
    }

    /// Whether the cluster served clients between the faults.
    fn of_progress(&self) -> Option<Gap> {
        let Self { workload, run, .. } = *self;
        let service = &run.timing.service;
        let end = service.ended_at;
        // A cluster should serve clients while messages are stale. Such writes must not hide that other faults stop it.
        let first = run.faults.iter().filter(|window| window.from < end);
        let first =
            first.min_by_key(|window| (window.kind.staleness().is_some(), window.from))?.from;
        if service.during(first..end).writes.ok == 0 {
            return Some(Gap::NoWriteAfterFirstFault);
        }
        // A sequence counts as one fault, since its steps need leave no time to recover.
        let is_followed = |window: &FaultWindow| {
            workload.nemesis.windows(2).any(|pair| {
                (pair[0].kind, &pair[0].directions) == (window.kind, run.directions_of(window))
                    && pair[1].directions.after.is_some()
            })
        };
        let (mut served, mut faults) = (0, 0);
        for kind in FaultKind::KINDS.iter().filter(|kind| kind.staleness().is_none()) {
            let of_kind =
                run.faults.iter().filter(|window| window.kind == *kind && !is_followed(window));
            let mut ends: Vec<Nanos> =
                of_kind.map(|window| window.to).filter(|to| *to < end).collect();
            ends.sort_unstable();
            let schedules = workload.nemesis.iter().filter(|fault| fault.kind == *kind);
            let interval =
                schedules.map(|fault| fault.interval).fold(workload.sim.timeout, Nanos::max);
            for (index, from) in ends.iter().enumerate() {
                let next = ends.get(index + 1);
                let after = service.during(*from..next.copied().unwrap_or(end));
                let has_failed = after.writes.have_failed() || after.reads.have_failed();
                // The end of the run may have left no time to recover from the last fault.
                let had_time = next.is_some() || end - from >= interval;
                served += u64::from(!has_failed && after.writes.ok > 0);
                faults += u64::from(if has_failed { had_time } else { after.writes.ok > 0 });
            }
        }
        (faults > 0 && 2 * served <= faults).then_some(Gap::NoProgress { served, faults })
    }

    fn too_few(&self) -> Option<Gap> {
        let service = &self.run.timing.service;
        let writes = service.during(0..service.ended_at.max(1)).writes.ok;
        let counts = [("writes", writes), ("reads", service.during(0..Nanos::MAX).reads.ok)];
        let (operations, ok) = counts.into_iter().find(|(_, ok)| *ok < OPERATIONS_LEAST)?;
        Some(Gap::TooFew { operations: operations.to_owned(), ok, least: OPERATIONS_LEAST })
    }
}
