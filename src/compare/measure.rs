//! The measurements of a configuration over many runs.

use std::collections::{BTreeMap, BTreeSet};

use hdrhistogram::Histogram;
use quorate_checker::{Anomaly, Assessment, Tolerance};
use quorate_harness::support::statistics::{Estimate, NORMAL_95, TimeHistogram, weighted_mean};
use quorate_harness::support::time::Nanos;
use quorate_run::judge::Judgement;
use quorate_run::support::machine::State;

use super::Figures;
use super::ranking::Within;
use super::sample::{Bottleneck, Group, OldReads, Sample};
use super::visibility::{Lags, Visibility};

/// Significant digits of recorded times.
const DIGITS: u8 = 3;
/// An estimate is tight if half of its confidence interval is at most this fraction of its value.
const TIGHT_SHARE: f64 = 0.05;
/// The same for proportions, as an absolute value.
const TIGHT: f64 = 0.01;

/// Latencies of operations.
#[derive(Debug, Clone)]
pub struct Times {
    histogram: TimeHistogram,
    /// The quantiles of each run.
    medians: Vec<f64>,
    p99s: Vec<f64>,
}

impl Default for Times {
    fn default() -> Self {
        Self { histogram: TimeHistogram::new(DIGITS), medians: Vec::new(), p99s: Vec::new() }
    }
}

impl Times {
    /// The latencies of one run.
    pub(super) fn of(times: impl IntoIterator<Item = Nanos>) -> Self {
        let mut all = Self::default();
        for time in times {
            all.histogram.record(time);
        }
        all.make_one_run();
        all
    }

    fn make_one_run(&mut self) {
        [self.medians, self.p99s] =
            [0.5, 0.99].map(|share| Vec::from_iter(self.quantile(share).map(|time| time as f64)));
    }

    /// Adds the latencies of other clients in the same run.
    pub(super) fn add_simultaneous(&mut self, other: &Self) {
        self.histogram.merge(&other.histogram);
        self.make_one_run();
    }

    /// The same operations as one run, if each took so much longer.
    fn longer_by(&self, time: Nanos) -> Self {
        let mut all = Self::default();
        for bucket in self.histogram().iter_recorded() {
            all.histogram
                .record_many(bucket.value_iterated_to() + time, bucket.count_at_value() as u32);
        }
        all.make_one_run();
        all
    }

    pub(super) fn record(&mut self, time: Nanos) {
        self.histogram.record(time);
    }

    pub(super) fn add(&mut self, other: &Self) {
        self.histogram.merge(&other.histogram);
        self.medians.extend(&other.medians);
        self.p99s.extend(&other.p99s);
    }

    pub fn histogram(&self) -> &Histogram<u64> {
        self.histogram.as_hdr()
    }

    /// The median and the 99th percentile over all runs. Their intervals follow from how much the runs differ, since
    /// the operations of one run are not independent.
    pub fn percentiles(&self) -> [Option<Estimate>; 2] {
        [(0.5, self.median()), (0.99, self.p99())].map(|(share, of_runs)| {
            let (value, half) = (self.quantile(share)? as f64, of_runs?.half_width());
            // Runs that fall into the same bucket of the histogram still differ.
            let half = half.max(value / 10_f64.powi(DIGITS.into()));
            let low = if half.is_finite() { (value - half).max(0.0) } else { f64::NEG_INFINITY };
            Some(Estimate { value, low, high: value + half })
        })
    }

    /// The median, with the interval that follows from the number of operations. It ignores that a machine's speed drifts.
    fn median_of_operations(&self) -> Option<Estimate> {
        let half = NORMAL_95 * 0.5 / (self.count() as f64).sqrt();
        let at = |share: f64| self.quantile(share.clamp(0.0, 1.0)).map(|time| time as f64);
        Some(Estimate { value: at(0.5)?, low: at(0.5 - half)?, high: at(0.5 + half)? })
    }

    /// The share of operations that took longer.
    pub(crate) fn share_above(&self, limit: Nanos) -> Estimate {
        let buckets = self.histogram().iter_recorded();
        let above = buckets.filter(|bucket| bucket.value_iterated_to() > limit);
        Estimate::share(above.map(|bucket| bucket.count_at_value()).sum(), self.count())
    }

    /// The medians of its runs, and their 99th percentiles.
    pub fn of_runs(&self) -> [&[f64]; 2] {
        [&self.medians, &self.p99s]
    }

    /// Number of recorded latencies.
    pub fn count(&self) -> u64 {
        self.histogram.count()
    }

    /// The quantile `share`, from 0 to 1, over all runs; `None` without operations.
    pub fn quantile(&self, share: f64) -> Option<Nanos> {
        self.histogram.quantile(share)
    }

    /// The mean in nanoseconds over all runs; `None` without operations.
    pub fn mean(&self) -> Option<f64> {
        self.histogram.mean()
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

/// Stores the latencies of one run as pairs of a time and its count.
pub(super) mod buckets {
    use serde::{Deserialize as _, Deserializer, Serializer};

    use super::{Nanos, Times};

    /// A histogram cannot grow beyond that.
    const TIME_MAX: Nanos = 1 << 60;

    pub(crate) fn serialize<S: Serializer>(times: &Times, out: S) -> Result<S::Ok, S::Error> {
        out.collect_seq(
            times
                .histogram()
                .iter_recorded()
                .map(|bucket| (bucket.value_iterated_to(), bucket.count_at_value())),
        )
    }

    pub(crate) fn deserialize<'de, D: Deserializer<'de>>(input: D) -> Result<Times, D::Error> {
        let mut times = Times::default();
        for (time, count) in Vec::<(Nanos, u32)>::deserialize(input)? {
            times.histogram.record_many(time.min(TIME_MAX), count);
        }
        times.make_one_run();
        Ok(times)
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
    /// The reads of those runs, and the old ones among them.
    judged: u64,
    old: OldReads,
    /// For each stale read, the time since the first write that it missed was acknowledged.
    pub ages: Times,
}

impl ClientStats {
    /// Clients that send their reads to some nodes and their writes to others, each over a further round trip.
    pub(super) fn from_afar(reads: (&Self, Nanos), writes: (&Self, Nanos)) -> Self {
        let longer = |times: &Times, by| if by == 0 { times.clone() } else { times.longer_by(by) };
        Self {
            reads: longer(&reads.0.reads, reads.1),
            writes: longer(&writes.0.writes, writes.1),
            availability: [&reads.0.availability[..], &writes.0.availability].concat(),
            stale: reads.0.stale.clone(),
            ages: Times::default(),
            ..*reads.0
        }
    }

    /// Whether the share of stale reads is within a limit.
    pub(crate) fn is_rarely_stale(&self, limit: f64) -> Within {
        let none_yet =
            (self.writes.count() > 0 && self.reads.count() == 0).then(|| Estimate::share(0, 0));
        self.stale_reads().or(none_yet).map_or(Within::No, |share| Within::of(share, limit))
    }

    /// The fraction of operations that succeeded; `None` without operations.
    pub fn availability(&self) -> Option<Estimate> {
        Estimate::mean(&self.availability)
    }

    /// The fraction of reads that missed a write acknowledged before they began; `None` without reads, or if written
    /// values are not distinct.
    pub fn stale(&self) -> Option<Estimate> {
        let mean = Estimate::mean(&self.stale)?;
        // Runs that agree, such as those without a stale read, do not make the share certain.
        let counted = Estimate::share(self.ages.count(), self.judged);
        Some(Estimate { high: mean.high.max(counted.high), ..mean })
    }

    /// The same without new-old inversions. This is what the manual calls stale.
    pub fn stale_reads(&self) -> Option<Estimate> {
        (self.judged > 0).then(|| Estimate::share(self.old.stale, self.judged))
    }

    /// The fraction of reads that were not stale, but returned an older value than an earlier read.
    pub fn inversions(&self) -> Option<Estimate> {
        (self.judged > 0).then(|| Estimate::share(self.old.inversions, self.judged))
    }

    /// The median latencies of reads and writes in nanoseconds, averaged by their numbers.
    pub(crate) fn latency(&self) -> Option<f64> {
        let weighted = |times: &Times| Some((times.median()?.value, times.count() as f64));
        weighted_mean([&self.reads, &self.writes].into_iter().filter_map(weighted))
    }

    /// The medians and 99th percentiles of reads, then of writes.
    pub fn percentiles(&self) -> [Option<Estimate>; 4] {
        let ([a, b], [c, d]) = (self.reads.percentiles(), self.writes.percentiles());
        [a, b, c, d]
    }

    /// For each run, the share of operations that succeeded, and the share of reads that were stale.
    pub fn of_runs(&self) -> [&[f64]; 2] {
        [&self.availability, &self.stale]
    }

    /// The medians of reads and writes, weighted by this share of reads. A failed operation counts as a timeout.
    fn typical_wait(&self, reads: f64, timeout: Nanos, by_operations: bool) -> Option<Estimate> {
        let ok = self.availability()?;
        let median = |times: &Times| {
            if by_operations { times.median_of_operations() } else { times.percentiles()[0] }
        };
        let medians = [(&self.reads, reads), (&self.writes, 1.0 - reads)];
        let medians = medians.map(|(times, weight)| Some((median(times)?, weight.max(0.001))));
        let count = (self.reads.count() + self.writes.count()).max(1) as f64;
        let errors = if by_operations {
            NORMAL_95 * ok.value * ((1.0 - ok.value) / count).sqrt()
        } else {
            ok.half_width()
        };
        let of = |part: fn(&Estimate) -> f64| {
            weighted_mean(medians.iter().flatten().map(|(it, weight)| (part(it), *weight)))
                .unwrap_or(0.0)
        };
        let value = of(|it| it.value) * ok.value + timeout as f64 * (1.0 - ok.value);
        let half = of(|it| (it.high - it.value).max(it.value - it.low)) + timeout as f64 * errors;
        Some(Estimate { value, low: value - half, high: value + half })
    }

    pub(super) fn add(&mut self, group: &Group) {
        let Group { sent, ok, read, stale, .. } = *group;
        if sent > 0 {
            self.availability.push(ok as f64 / sent as f64);
        }
        if read > 0 {
            self.stale.push(stale as f64 / read as f64);
        }
        let old = group.old_reads();
        self.judged += read;
        self.old.stale += old.stale;
        self.old.inversions += old.inversions;
        self.reads.add(&group.reads);
        self.writes.add(&group.writes);
        self.ages.add(&group.ages);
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
            && narrow(Estimate::mean(&self.stale))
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
    /// For each run in which operations piled up, why.
    bottlenecks: Vec<Bottleneck>,
    /// The number of operations that ended with each error.
    pub errors: BTreeMap<String, u64>,
    /// How this machine was just before each run.
    pub(super) machine: Vec<State>,
    /// Whether a run had to write new keys, since earlier ones had used up the preloaded keys.
    pub lacked_preloaded_keys: bool,
    lags: Lags,
    client_cpu: Vec<Nanos>,
}

impl Measurements {
    pub(super) fn of_zones(count: usize) -> Self {
        Self { zones: vec![ClientStats::default(); count], ..Self::default() }
    }

    /// Only the times, the failures and the stale reads of these groups of clients.
    pub(super) fn of_clients(zones: Vec<ClientStats>) -> Self {
        let mut all = ClientStats::default();
        for seen in &zones {
            all.reads.add(&seen.reads);
            all.writes.add(&seen.writes);
            all.availability.extend(&seen.availability);
            all.judged += seen.judged;
            all.old.stale += seen.old.stale;
        }
        Self { all, zones, ..Self::default() }
    }

    /// Number of runs.
    pub fn runs(&self) -> usize {
        self.throughput.len()
    }

    /// The assessment of the guarantee over all runs.
    pub(crate) fn assessment(&self) -> Assessment {
        let runs = self.assessments.iter().map(Assessment::conclusion);
        Assessment::of_tests(runs.map(|run| (run, 1)), Tolerance::Half)
    }

    /// Why the load was not sustained, if that happened in at least half of the runs.
    pub fn bottleneck(&self) -> Option<Bottleneck> {
        let count = |kind: &&Bottleneck| self.bottlenecks.iter().filter(|one| one == kind).count();
        let most = self.bottlenecks.iter().max_by_key(count).copied();
        most.filter(|_| 2 * self.bottlenecks.len() >= self.runs())
    }

    /// The expected wait per operation in nanoseconds; a failed operation counts as a full timeout.
    pub(super) fn wait(&self, timeout: Nanos) -> Option<f64> {
        let ok = self.all.availability()?.value;
        Some(self.latency()? * ok + timeout as f64 * (1.0 - ok))
    }

    /// The wait by which settings are ranked: for the clients of one zone, or else for the average client. Its interval
    /// follows from the number of operations in a simulation, whose rounds do not drift, and after a single round.
    pub(crate) fn typical_wait(
        &self,
        zone: Option<usize>,
        reads: f64,
        timeout: Nanos,
        is_simulated: bool,
    ) -> Option<Estimate> {
        let all = if self.zones.is_empty() { std::slice::from_ref(&self.all) } else { &self.zones };
        let groups = zone.and_then(|zone| self.zones.get(zone)).map_or(all, std::slice::from_ref);
        let waits = groups.iter().filter_map(|seen| {
            Some((
                seen.typical_wait(reads, timeout, is_simulated || self.runs() <= 1)?,
                (seen.reads.count() + seen.writes.count()).max(1) as f64,
            ))
        });
        let value = weighted_mean(waits.clone().map(|(wait, count)| (wait.value, count)))?;
        let half = weighted_mean(waits.map(|(wait, count)| (wait.half_width(), count)))?;
        Some(Estimate { value, low: value - half, high: value + half })
    }

    /// `None` unless registers with distinct values were both written and read.
    pub fn visibility(&self) -> Option<Visibility> {
        self.lags.visibility()
    }

    /// The mean CPU time of a client program for each request; `None` with a built-in client.
    pub fn client_cpu(&self) -> Option<Nanos> {
        self.client_cpu.iter().sum::<Nanos>().checked_div(self.client_cpu.len() as u64)
    }

    /// What a gate compares.
    pub fn figures(&self) -> Figures {
        let (seen, runs) = (&self.all, self.runs().max(1) as u64);
        let errors = seen.availability.iter().map(|ok| 1.0 - ok).collect();
        let [reads, writes] = [&seen.reads, &seen.writes];
        Figures {
            rounds: [
                reads.medians.clone(),
                reads.p99s.clone(),
                writes.medians.clone(),
                writes.p99s.clone(),
                errors,
                seen.stale.clone(),
            ],
            operations: [reads.count() / runs, writes.count() / runs],
            is_behind: self.bottleneck().is_some(),
            echoes: self.machine.iter().map(|state| state.echo).collect(),
        }
    }

    /// The fraction of stale reads; 1 if it cannot be determined.
    pub fn staleness(&self) -> f64 {
        self.all.stale().map_or(1.0, |stale| stale.value)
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
        weighted_mean(self.zones.iter().filter_map(|seen| Some((seen.latency()?, count(seen)))))
    }

    /// Whether all estimates are precise enough.
    pub(crate) fn is_tight(&self) -> bool {
        let groups =
            if self.zones.is_empty() { std::slice::from_ref(&self.all) } else { &self.zones };
        groups.iter().all(ClientStats::is_tight)
    }

    /// Adds a run.
    pub(super) fn add(&mut self, sample: &Sample) {
        self.add_figures(sample);
        self.add_verdict(sample);
    }

    pub(super) fn add_figures(&mut self, sample: &Sample) {
        self.lacked_preloaded_keys |= sample.lacked_preloaded_keys;
        self.all.add(&sample.all);
        for (seen, group) in self.zones.iter_mut().zip(&sample.zones) {
            seen.add(group);
        }
        self.throughput.push(sample.throughput);
        self.machine.extend(sample.machine);
        self.messages.extend(sample.traffic.map(|[messages, _]| messages));
        self.bytes.extend(sample.traffic.map(|[_, bytes]| bytes));
        self.ages.add(&sample.all.ages);
        self.lags.add(&sample.lags);
        self.client_cpu.extend(sample.client_cpu);
        self.behind = self.behind.max(sample.behind);
        self.bottlenecks.extend(sample.bottleneck);
        for (error, count) in &sample.errors {
            *self.errors.entry(error.clone()).or_default() += count;
        }
    }

    /// Adds only what the checker has found in a run.
    pub(super) fn add_verdict(&mut self, sample: &Sample) {
        let worst =
            self.judgement.map_or(sample.judgement, |before| worse(before, sample.judgement));
        self.judgement = Some(worst);
        self.anomalies.extend(&sample.anomalies);
        self.assessments.push(sample.assessment.clone());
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
