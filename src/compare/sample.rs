//! The measurements and the verdict of one run.

use std::collections::BTreeMap;
use std::ops::Range;
use std::sync::Arc;

use quorate_checker::{Anomaly, Assessment, Cancel, Function, Op, Outcome};
use quorate_harness::generator::Arrivals;
use quorate_harness::protocol::{NodeId, Object};
use quorate_harness::quorum::Zone;
use quorate_harness::support::statistics::Estimate;
use quorate_harness::support::time::{Nanos, SECOND};
use quorate_run::judge::Judgement;
use quorate_run::life::{Recorded, conclude_benchmark};
use quorate_run::runner::{Ended, Load, Observed, Run, Served};
use quorate_run::support::machine::State;
use quorate_workload::Workload;
use serde::{Deserialize, Serialize};

use super::missed::{Missed, missed_each};
use super::plan::Trial;
use super::visibility::Lags;
use super::{Scenario, Times};

/// A load is not sustained if the throughput falls short of it by this share.
const SHORTFALL: f64 = 0.05;
/// A thread that computes for this share of the time has no reserve.
const BUSY: f64 = 0.85;

/// What has kept a run from sustaining its load.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Bottleneck {
    /// Operations waited for the cluster, or for a connection to it.
    Cluster,
    /// The threads of the clients were busy.
    Client,
}

/// The measurements of a group of clients in one run.
#[derive(Debug, Clone, Serialize, Deserialize)]
pub struct Group {
    pub(super) sent: u64,
    pub(super) ok: u64,
    /// Reads whose staleness can be determined.
    pub(super) read: u64,
    /// Those that missed an acknowledged write: the stale reads, and some new-old inversions.
    pub(super) stale: u64,
    /// `None` in a shard of 0.3.0 and with the method of older releases, which do not tell the two apart.
    pub(super) old: Option<OldReads>,
    #[serde(with = "super::measure::buckets")]
    pub reads: Times,
    #[serde(with = "super::measure::buckets")]
    pub writes: Times,
    #[serde(with = "super::measure::buckets")]
    pub(super) ages: Times,
}

/// The reads that returned an old value.
#[derive(Debug, Clone, Copy, Default, Serialize, Deserialize)]
pub(super) struct OldReads {
    pub(super) stale: u64,
    pub(super) inversions: u64,
}

/// The measurements of one run.
#[derive(Debug, Clone, Serialize, Deserialize)]
pub struct Sample {
    pub all: Group,
    pub(super) zones: Vec<Group>,
    /// The time that the measured operations took.
    pub duration: Nanos,
    pub(super) throughput: f64,
    /// Messages and bytes per operation, if they are known.
    pub(super) traffic: Option<[f64; 2]>,
    pub(super) behind: u32,
    pub(super) lags: Lags,
    pub(super) bottleneck: Option<Bottleneck>,
    pub(super) errors: BTreeMap<String, u64>,
    pub(super) was_ready: bool,
    /// How this machine was just before it.
    #[serde(skip)]
    pub(super) machine: Option<State>,
    /// The CPU time of a client program for each request.
    pub(super) client_cpu: Option<Nanos>,
    pub(super) judgement: Judgement,
    pub(super) anomalies: Vec<Anomaly>,
    pub(super) assessment: Assessment,
    /// Kept if the guarantee was violated.
    #[serde(skip)]
    pub(super) history: Option<Arc<Recorded>>,
    /// For a shard, how long after the meeting of all shards its measurement began.
    pub(super) delay: Nanos,
    pub(super) lacked_preloaded_keys: bool,
}

/// A read that succeeded: its node, and what it missed.
type Read = (NodeId, Missed);

fn is_ok(served: &Served) -> bool {
    matches!(served.ended, Ended::Ok | Ended::Stale(_))
}

impl Group {
    pub(super) fn old_reads(&self) -> OldReads {
        self.old.unwrap_or(OldReads { stale: self.stale, inversions: 0 })
    }

    fn add_simultaneous(&mut self, other: &Self) {
        let (own, theirs) = (self.old_reads(), other.old_reads());
        let (stale, inversions) = (own.stale + theirs.stale, own.inversions + theirs.inversions);
        self.old = Some(OldReads { stale, inversions });
        self.sent += other.sent;
        self.ok += other.ok;
        self.read += other.read;
        self.stale += other.stale;
        self.reads.add_simultaneous(&other.reads);
        self.writes.add_simultaneous(&other.writes);
        self.ages.add_simultaneous(&other.ages);
    }

    fn of(served: &[Served], reads: &[Read], has: impl Fn(NodeId) -> bool) -> Self {
        let sent = || served.iter().filter(|one| has(one.node) && one.ended != Ended::Unsent);
        let times = |is_write| {
            Times::of(
                sent().filter(|one| is_ok(one) && one.is_write == is_write).map(|one| one.latency),
            )
        };
        let own = || reads.iter().filter(|(node, _)| has(*node)).map(|(_, missed)| missed);
        let ages = Times::of(own().filter(|missed| missed.versions > 0).map(|missed| missed.age));
        let old = OldReads {
            stale: own().filter(|missed| missed.is_stale).count() as u64,
            inversions: own().filter(|missed| missed.is_inversion).count() as u64,
        };
        let [reads, writes] = [false, true].map(times);
        Self {
            sent: sent().count() as u64,
            ok: reads.count() + writes.count(),
            read: own().count() as u64,
            stale: ages.count(),
            old: Some(old),
            ages,
            reads,
            writes,
        }
    }
}

/// Measures the clients of each zone, and checks nothing.
pub(super) fn groups(
    zones: &[Zone],
    (workload, load): (&Workload, &Load),
    run: &Run,
    observed: &Observed,
) -> Vec<Group> {
    let served = &observed.served[load.arrivals.warm_up..];
    let (reads, ..) = staleness(workload, run, served, &observed.window);
    zones
        .iter()
        .map(|zone| Group::of(served, &reads, |node| zone.nodes.contains(node.into())))
        .collect()
}

impl Sample {
    /// Measures and checks a run; `None` if it was cancelled.
    pub(super) fn of(
        trial: &Trial<'_>,
        (workload, load): (&Workload, &Load),
        run: Run,
        observed: &Observed,
        cancel: Cancel,
    ) -> Option<Self> {
        if run.stopped_at.is_some() {
            return None;
        }
        let served = &observed.served[load.arrivals.warm_up..];
        let (reads, behind, lags) = staleness(workload, &run, served, &observed.window);
        let all = Group::of(served, &reads, |_| true);
        let zones = trial.row.zones.iter();
        let zones =
            zones.map(|zone| Group::of(served, &reads, |node| zone.nodes.contains(node.into())));
        let is_behind = is_behind(trial.scenario, served, load);
        let mut errors = BTreeMap::new();
        for one in served {
            match &one.ended {
                Ended::Failed(error) => *errors.entry(&**error).or_default() += 1,
                Ended::TimedOut => *errors.entry("timeout").or_default() += 1,
                Ended::Ok | Ended::Stale(_) | Ended::Unsent => {}
            }
        }
        let of_each = |sum: u64| sum as f64 / load.arrivals.all.len() as f64;
        let traffic = [observed.traffic.messages, observed.traffic.bytes].map(of_each);
        let (summary, assessment, history) = conclude_benchmark(workload, run, cancel)?;
        Some(Self {
            zones: zones.collect(),
            duration: observed.window.end.saturating_sub(observed.window.start),
            throughput: throughput(observed, load, is_behind),
            all,
            traffic: (!workload.target.is_database()).then_some(traffic),
            behind,
            lags,
            bottleneck: is_behind.then_some(Bottleneck::Cluster),
            errors: errors.into_iter().map(|(name, count)| (name.to_owned(), count)).collect(),
            delay: 0,
            lacked_preloaded_keys: false,
            was_ready: observed.was_ready,
            machine: None,
            client_cpu: None,
            judgement: summary.judgement,
            anomalies: summary.anomalies,
            assessment,
            history: history.map(Arc::new),
        })
    }

    /// Adds the figures of another shard in the same run, but not its verdict.
    pub(super) fn add_simultaneous(&mut self, other: &Self) {
        self.all.add_simultaneous(&other.all);
        for (own, other) in self.zones.iter_mut().zip(&other.zones) {
            own.add_simultaneous(other);
        }
        self.throughput += other.throughput;
        self.behind = self.behind.max(other.behind);
        self.lags.add(&other.lags);
        self.bottleneck = self.bottleneck.or(other.bottleneck);
        self.lacked_preloaded_keys |= other.lacked_preloaded_keys;
        for (error, count) in &other.errors {
            *self.errors.entry(error.clone()).or_default() += count;
        }
    }

    /// Blames the clients instead of the cluster if their threads were busy.
    pub(super) fn blame(&mut self, observed: &Observed, threads: usize) {
        let [own, others] = observed.busy;
        let is_busy = own > BUSY || threads > 1 && others / (threads - 1) as f64 > BUSY;
        if self.bottleneck.is_some() && is_busy {
            self.bottleneck = Some(Bottleneck::Client);
        }
    }
}

/// The measured reads whose staleness can be determined, the most writes that one of them has missed, and their lags.
fn staleness(
    workload: &Workload,
    run: &Run,
    served: &[Served],
    window: &Range<Nanos>,
) -> (Vec<Read>, u32, Lags) {
    if workload.clients.registers.object == Object::Log {
        let polls = served.iter().filter(|one| is_ok(one) && !one.is_write);
        let missed = |one: &Served| match one.ended {
            Ended::Stale(age) => Missed { versions: 1, age, is_stale: true, is_inversion: false },
            _ => Missed::default(),
        };
        let reads: Vec<Read> = polls.map(|one| (one.node, missed(one))).collect();
        let behind = reads.iter().any(|(_, missed)| missed.is_stale);
        return (reads, behind.into(), Lags::default());
    }
    let (mut reads, mut behind) = (Vec::new(), 0);
    let mut lags =
        Lags { window: window.end.saturating_sub(window.start).max(1), ..Lags::default() };
    let is_measured = |op: &Op| window.contains(&(op.call_time as Nanos));
    for key in &run.history.keys {
        let earlier = reads.len();
        let all = missed_each(key, |read, lag| {
            if is_measured(read) {
                lags.missed.record(lag);
            }
        });
        for (read, missed) in all.into_iter().flatten().filter(|(read, _)| is_measured(read)) {
            if let Some(node) = run.asked.node(read) {
                reads.push((node, missed));
                behind = behind.max(missed.versions);
            }
        }
        let is_write = |op: &&Op| {
            (op.function(), op.outcome()) == (Function::Write, Outcome::Ok) && is_measured(op)
        };
        let pairs = (reads.len() - earlier) * key.ops.iter().filter(is_write).count();
        lags.density += pairs as f64 / lags.window as f64;
    }
    (reads, behind, lags)
}

/// Whether operations have piled up: some were never sent, the last ones waited much longer than the first, or many timed
/// out without a fault.
fn is_behind(scenario: Scenario, served: &[Served], load: &Load) -> bool {
    let window = (load.arrivals.window.end - load.arrivals.window.start) as f64;
    let share =
        |ended| served.iter().filter(|one| one.ended == ended).count() as f64 / served.len() as f64;
    let tenth = served.len().div_ceil(10);
    let latency = |part: &[Served]| {
        let times: Vec<f64> =
            part.iter().filter(|one| is_ok(one)).map(|one| one.latency as f64).collect();
        Estimate::mean(&times)
    };
    let ends = latency(&served[..tenth]).zip(latency(&served[served.len() - tenth..]));
    share(Ended::Unsent) > SHORTFALL / 5.0
        || scenario == Scenario::Healthy && share(Ended::TimedOut) > SHORTFALL
        || ends.is_some_and(|(first, last)| last.low - first.high > SHORTFALL * window)
}

/// Successful operations per second. If operations have piled up, those of the warm-up that ended after it count, too,
/// since the measured ones may not even have been sent.
fn throughput(observed: &Observed, load: &Load, is_behind: bool) -> f64 {
    let Arrivals { all, warm_up, window, .. } = &load.arrivals;
    let ok = || observed.served.iter().zip(all).filter(|(one, _)| is_ok(one));
    let (count, time) = if is_behind {
        let ends = || {
            ok().map(|(one, arrival)| arrival.due + one.latency).filter(|end| *end >= window.start)
        };
        let first = ends().min().unwrap_or(0);
        (ends().count(), ends().max().unwrap_or(0).max(window.end) - first)
    } else {
        (
            observed.served[*warm_up..].iter().filter(|one| is_ok(one)).count(),
            window.end - window.start,
        )
    };
    count as f64 * SECOND as f64 / time.max(1) as f64
}
