//! The measurements of one run, and their aggregation over many runs.

use std::collections::BTreeSet;

use hdrhistogram::Histogram;
use quorate_checker::{
    Anomaly, Assessment, Budget, Cancel, Conclusion, Function, Gap, Op, Outcome, Tolerance,
};

use super::missed::missed;
use crate::campaign::statistics::Estimate;
use crate::judge::{Judgement, Summary, summarize_with_grounds};
use crate::quorum::Zone;
use crate::run::Run;
use crate::time::{Nanos, SECOND};
use crate::workload::Workload;

/// Significant digits of recorded times.
const DIGITS: u8 = 3;
/// An estimate is tight if half of its confidence interval is at most this fraction of its value.
const TIGHT_SHARE: f64 = 0.05;
/// The same for proportions, as an absolute value.
const TIGHT: f64 = 0.01;

/// Latencies of operations.
#[derive(Debug, Clone)]
pub struct Times {
    histogram: Histogram<u64>,
    /// The quantiles of each run.
    medians: Vec<f64>,
    p99s: Vec<f64>,
}

impl Default for Times {
    fn default() -> Self {
        let histogram = Histogram::new(DIGITS).expect("three digits are possible");
        Self { histogram, medians: Vec::new(), p99s: Vec::new() }
    }
}

impl Times {
    /// Adds the latencies of one run.
    fn add(&mut self, mut times: Vec<Nanos>) {
        times.sort_unstable();
        for time in &times {
            self.histogram.record(*time).expect("the histogram grows as it needs");
        }
        let at = |share| crate::judge::quantile(&times, share).map(|time| time as f64);
        self.medians.extend(at(0.5));
        self.p99s.extend(at(0.99));
    }

    /// Number of recorded latencies.
    pub fn count(&self) -> u64 {
        self.histogram.len()
    }

    /// The quantile `share`, from 0 to 1, over all runs; `None` without operations.
    pub fn quantile(&self, share: f64) -> Option<Nanos> {
        (!self.histogram.is_empty()).then(|| self.histogram.value_at_quantile(share))
    }

    /// The mean in nanoseconds over all runs; `None` without operations.
    pub fn mean(&self) -> Option<f64> {
        (!self.histogram.is_empty()).then(|| self.histogram.mean())
    }

    /// The median of a run in nanoseconds, averaged over all runs.
    pub fn median(&self) -> Option<Estimate> {
        Estimate::mean(&self.medians)
    }

    /// The 99th percentile of a run in nanoseconds, averaged over all runs.
    pub fn p99(&self) -> Option<Estimate> {
        Estimate::mean(&self.p99s)
    }
}

/// The measurements of all clients, or of those in one zone.
#[derive(Debug, Clone, Default)]
pub struct ClientStats {
    /// Latencies of successful reads.
    pub reads: Times,
    /// Latencies of successful writes.
    pub writes: Times,
    /// The fraction of successful operations in each run.
    availability: Vec<f64>,
    /// The fraction of stale reads in each run where staleness can be determined.
    stale: Vec<f64>,
}

impl ClientStats {
    /// The fraction of operations that succeeded; `None` without operations.
    pub fn availability(&self) -> Option<Estimate> {
        Estimate::mean(&self.availability)
    }

    /// The fraction of reads that missed a write acknowledged before they began; `None` without reads, or if written
    /// values are not distinct.
    pub fn stale(&self) -> Option<Estimate> {
        Estimate::mean(&self.stale)
    }

    /// The median latencies of reads and writes in nanoseconds, averaged by their numbers.
    pub fn latency(&self) -> Option<f64> {
        let of = |times: &Times| Some((times.count() as f64, times.median()?.value));
        let (reads, writes) = (of(&self.reads), of(&self.writes));
        let both = || reads.into_iter().chain(writes);
        let count: f64 = both().map(|(count, _)| count).sum();
        (count > 0.0).then(|| both().map(|(part, median)| part * median / count).sum())
    }

    fn add(&mut self, sample: Group) {
        let Group { operations, ok, read, stale, reads, writes } = sample;
        if operations > 0 {
            self.availability.push(ok as f64 / operations as f64);
        }
        if read > 0 {
            self.stale.push(stale as f64 / read as f64);
        }
        self.reads.add(reads);
        self.writes.add(writes);
    }

    fn is_tight(&self) -> bool {
        let narrow = |estimate: Option<Estimate>| {
            estimate.is_none_or(|estimate| estimate.half_width() <= TIGHT)
        };
        let relative = |estimate: Option<Estimate>| {
            estimate.is_none_or(|one| one.half_width() <= TIGHT_SHARE * one.value.abs())
        };
        relative(self.reads.median())
            && relative(self.writes.median())
            && narrow(self.availability())
            && narrow(self.stale())
    }
}

/// The measurements of one configuration under one condition, over all runs.
#[derive(Debug, Clone, Default)]
pub struct Measurements {
    /// All clients.
    pub all: ClientStats,
    /// The clients of each zone, in the order of the zones.
    pub zones: Vec<ClientStats>,
    /// Successful operations per second in each run.
    throughput: Vec<f64>,
    /// Messages per operation in each run.
    messages: Vec<f64>,
    /// Bytes per operation in each run.
    bytes: Vec<f64>,
    /// For each stale read, the time since the first write that it missed was acknowledged.
    pub ages: Times,
    /// The most acknowledged writes missed by a single read; 0 if no read was stale.
    pub behind: u32,
    /// The worst judgement of all runs.
    pub judgement: Option<Judgement>,
    /// The anomalies found.
    pub anomalies: BTreeSet<Anomaly>,
    /// The assessment of the guarantee in each run.
    assessments: Vec<Assessment>,
    /// That of a run with final reads, if only such a run can decide the guarantee.
    settled: Option<Assessment>,
}

impl Measurements {
    pub(super) fn of_zones(count: usize) -> Self {
        Self { zones: vec![ClientStats::default(); count], ..Self::default() }
    }

    /// Number of runs.
    pub fn runs(&self) -> usize {
        self.throughput.len()
    }

    /// The assessment of the guarantee over all runs.
    pub fn assessment(&self) -> Assessment {
        let counts = |run: &Conclusion<'_>| self.settled.is_none() || *run == Conclusion::Violation;
        let measured = self.assessments.iter().map(Assessment::conclusion).filter(counts);
        let runs = measured.chain(self.settled.iter().map(Assessment::conclusion));
        Assessment::of_tests(runs.map(|run| (run, 1)), Tolerance::Half)
    }

    /// Adds the result of a run with final reads, which was not measured.
    pub(super) fn add_settled(&mut self, summary: Summary, assessment: Assessment) {
        if summary.judgement == Judgement::Broken {
            self.judgement = Some(Judgement::Broken);
            self.anomalies.extend(summary.anomalies);
        }
        self.settled = Some(assessment);
    }

    /// Successful operations per second.
    pub fn throughput(&self) -> Option<Estimate> {
        Estimate::mean(&self.throughput)
    }

    /// Messages between nodes per operation.
    pub fn messages(&self) -> Option<Estimate> {
        Estimate::mean(&self.messages)
    }

    /// Bytes sent between nodes per operation.
    pub fn bytes(&self) -> Option<Estimate> {
        Estimate::mean(&self.bytes)
    }

    /// The latency of an operation for the average client in nanoseconds: the mean over all zones, weighted by their
    /// operations.
    pub fn latency(&self) -> Option<f64> {
        if self.zones.is_empty() {
            return self.all.latency();
        }
        let count = |seen: &ClientStats| (seen.reads.count() + seen.writes.count()) as f64;
        let all: f64 = self.zones.iter().map(count).sum();
        let parts = self.zones.iter().filter_map(|seen| Some(seen.latency()? * count(seen) / all));
        (all > 0.0).then(|| parts.sum())
    }

    /// Whether all estimates are precise enough.
    pub fn is_tight(&self) -> bool {
        let groups =
            if self.zones.is_empty() { std::slice::from_ref(&self.all) } else { &self.zones };
        groups.iter().all(ClientStats::is_tight)
    }

    /// Adds a run.
    pub(super) fn add(&mut self, sample: Sample) {
        self.all.add(sample.all);
        for (seen, group) in self.zones.iter_mut().zip(sample.zones) {
            seen.add(group);
        }
        self.throughput.push(sample.throughput);
        self.messages.push(sample.messages);
        self.bytes.push(sample.bytes);
        self.ages.add(sample.ages);
        self.behind = self.behind.max(sample.behind);
        let worst =
            self.judgement.map_or(sample.judgement, |before| worse(before, sample.judgement));
        self.judgement = Some(worst);
        self.anomalies.extend(sample.anomalies);
        self.assessments.push(sample.assessment);
    }
}

/// The more severe of two judgements.
fn worse(one: Judgement, other: Judgement) -> Judgement {
    let order = [
        Judgement::Broken,
        Judgement::Undecided,
        Judgement::WeakerByDesign,
        Judgement::NotShown,
        Judgement::Kept,
    ];
    order.into_iter().find(|judgement| [one, other].contains(judgement)).unwrap_or(one)
}

/// The measurements of a group of clients in one run.
#[derive(Debug, Clone, Default)]
struct Group {
    operations: u64,
    ok: u64,
    /// Reads whose staleness can be determined.
    read: u64,
    stale: u64,
    reads: Vec<Nanos>,
    writes: Vec<Nanos>,
}

impl Group {
    fn add(&mut self, op: &Op) {
        self.operations += 1;
        if op.outcome() == Outcome::Ok {
            self.ok += 1;
            let time = (op.ret_time - op.call_time) as Nanos;
            let times =
                if op.function() == Function::Read { &mut self.reads } else { &mut self.writes };
            times.push(time);
        }
    }
}

/// The measurements of one run.
pub(super) struct Sample {
    all: Group,
    zones: Vec<Group>,
    throughput: f64,
    messages: f64,
    bytes: f64,
    ages: Vec<Nanos>,
    behind: u32,
    judgement: Judgement,
    anomalies: Vec<Anomaly>,
    assessment: Assessment,
}

/// Measures a run whose clients are in these zones.
pub(super) fn sample(workload: &Workload, zones: &[Zone], run: Run, cancel: Cancel) -> Sample {
    let zone = |op: &Op| {
        let node = usize::from(run.asked.node(op)?);
        zones.iter().position(|zone| zone.nodes.contains(node))
    };
    let (mut all, mut groups) = (Group::default(), vec![Group::default(); zones.len()]);
    let (mut ages, mut behind) = (Vec::new(), 0);
    // Excludes the time before the first leader election: measures from the first successful operation.
    let ops = run.history.keys.iter().flat_map(|key| &key.ops);
    let answered = ops.filter(|op| op.outcome() == Outcome::Ok).map(|op| op.ret_time);
    let first = answered.min().unwrap_or(i64::MIN);
    for key in &run.history.keys {
        for op in key.ops.iter().filter(|op| op.call_time >= first) {
            all.add(op);
            if let Some(zone) = zone(op) {
                groups[zone].add(op);
            }
        }
        for (read, missed) in missed(key).into_iter().flatten() {
            let is_stale = missed.versions > 0;
            let group = zone(read).map(|zone| &mut groups[zone]);
            for group in std::iter::once(&mut all).chain(group) {
                group.read += 1;
                group.stale += u64::from(is_stale);
            }
            ages.extend(is_stale.then_some(missed.age));
            behind = behind.max(missed.versions);
        }
    }
    let of_each = |sum: u64| sum as f64 / all.operations.max(1) as f64;
    let throughput = all.ok as f64 / (run.duration as f64 / SECOND as f64);
    let (messages, bytes) = (of_each(run.traffic.messages), of_each(run.traffic.bytes));
    let (summary, assessment) =
        summarize_with_grounds(workload, run, Budget { cancel, ..Budget::GENEROUS });
    Sample {
        all,
        zones: groups,
        throughput,
        messages,
        bytes,
        ages,
        behind,
        judgement: summary.judgement,
        anomalies: summary.anomalies,
        // Final reads would distort the measurements, so a run may end during a partition, which loses no data.
        assessment: assessment.excusing(|gap| matches!(gap.innermost(), Gap::NoReadAfterFaults(_))),
    }
}
