//! The method of releases before 0.2.0, for programs that compare today's figures with theirs: the clients of the
//! workload, on nodes of unlimited capacity, with latencies from the invocation. In 7e51d23, all configurations get the
//! highest rate that the slowest one can sustain. In dff405d, clients do not pause.

use std::collections::BTreeMap;

use quorate_checker::{Cancel, Consistency, Function, NO_TIME, Op, Outcome};
use quorate_harness::compat::release::Release;
use quorate_harness::generator::Pace;
use quorate_harness::protocol::NodeId;
use quorate_harness::quorum::Zone;
use quorate_harness::simulator::Detail;
use quorate_harness::support::rng::Seed;
use quorate_harness::support::time::{Nanos, SECOND};
use quorate_harness::world::WorldKind;
use quorate_knowledge::workloads::RunSpec;
use quorate_nodes::live::RunPaths;
use rayon::iter::{IntoParallelRefIterator, ParallelIterator};

use super::missed::missed;
use super::plan::Trial;
use super::sample::{Group, Sample};
use super::visibility::Lags;
use super::{Backend, Benchmark, Point, Times};
use crate::judge::Judgement;
use crate::life::conclude_benchmark;
use crate::record::{RecordError, Recorder};
use crate::run::{Run, RunError, run_live, simulate_with};
use crate::store::workload_file;

/// Maximum number of operations in the closed-loop run that measures the rate.
const OPS_MOST: u64 = 1000;
/// Ratio of the request interval to the latency of the slowest client: clients are busy at most half of the time.
const IDLE: u64 = 2;
/// Minimum duration of a run in client timeouts, long enough for faults to start and end.
const TIMEOUTS: u64 = 10;

/// Gives the points the clients of their workloads. Those without a rate get the one that every configuration can sustain
/// under the same condition.
pub(super) fn set_rates(
    plan: &Benchmark,
    points: &mut [Point],
    cancel: Cancel,
) -> Result<(), RunError> {
    let workload = |point: &Point| &plan.row(point.row).workload;
    for point in &mut *points {
        point.connections = workload(point).clients.count;
    }
    if points.iter().all(|point| workload(point).clients.pace.is_some()) {
        return Ok(());
    }
    let hurry = |point: &Point| {
        let mut hurried = point.scenario.impose(workload(point));
        (hurried.clients.ops, hurried.clients.pace) = (hurried.clients.ops.min(OPS_MOST), None);
        let run = run_once(&plan.backend, &hurried, plan.seed, cancel)?;
        Ok((point.scenario, slowest_client(&hurried, &run)))
    };
    let latencies: Result<Vec<_>, RunError> = if plan.is_simulated() {
        points.par_iter().map(hurry).collect()
    } else {
        points.iter().map(hurry).collect()
    };
    let latencies = latencies?;
    for point in points.iter_mut().filter(|point| workload(point).clients.pace.is_none()) {
        let alike = latencies.iter().filter(|(scenario, _)| *scenario == point.scenario);
        let slowest = alike.map(|(_, latency)| *latency).max().unwrap_or(0);
        let RunSpec { clients, sim, .. } = workload(point);
        let interval = match Release::asked() {
            Release::First => slowest / u64::from(clients.count),
            _ => (IDLE * slowest / u64::from(clients.count))
                .max(TIMEOUTS * sim.timeout / clients.ops.max(1)),
        };
        point.rate = SECOND as f64 / interval.max(1) as f64;
    }
    Ok(())
}

/// The mean latency of the slowest client.
fn slowest_client(workload: &RunSpec, run: &Run) -> Nanos {
    let count = workload.clients.count as usize;
    let mut clients = vec![(0, 0); count];
    for op in run.history.keys.iter().flat_map(|key| &key.ops) {
        if op.ret_time != NO_TIME && op.call_time != NO_TIME {
            let (time, ops) = &mut clients[op.process() as usize % count];
            *time += (op.ret_time - op.call_time) as Nanos;
            *ops += 1;
        }
    }
    clients.into_iter().filter_map(|(time, ops)| time.checked_div(ops)).max().unwrap_or(0)
}

/// Measures and checks a trial; `None` if it was cancelled.
pub(super) fn run(
    plan: &Benchmark,
    trial: &Trial<'_>,
    cancel: Cancel,
) -> Result<Option<Sample>, RunError> {
    let mut workload = trial.scenario.impose(&trial.row.workload);
    workload.clients.ops = plan.runs(trial.row, trial.rate).1;
    if workload.clients.pace.is_none() && Release::asked() != Release::First {
        workload.clients.pace = Some(Pace::Poisson((SECOND as f64 / trial.rate).round() as Nanos));
    }
    let sample_of = |workload: &RunSpec| {
        let run = run_once(&plan.backend, workload, trial.seed, cancel)?;
        Ok::<_, RunError>(sample(workload, &trial.row.zones, run, cancel))
    };
    let Some(measured) = sample_of(&workload)? else { return Ok(None) };
    let converges =
        workload.promise().condition.consistencies().contains(&Consistency::Convergence);
    if !converges || measured.judgement == Judgement::Broken {
        return Ok(Some(measured));
    }
    // Only final reads show whether replicas converge, but they would change the figures.
    workload.clients.final_reads = true;
    let Sample { all, zones, duration, throughput, traffic, behind, .. } = measured;
    let with_figures =
        |checked| Sample { all, zones, duration, throughput, traffic, behind, ..checked };
    Ok(sample_of(&workload)?.map(with_figures))
}

fn run_once(
    backend: &Backend,
    workload: &RunSpec,
    seed: Seed,
    cancel: Cancel,
) -> Result<Run, RunError> {
    let (recorder, goes_on) = (Recorder::new(None), &mut |_| !cancel.is_requested());
    let Backend::Processes { program, scratch } = backend else {
        return simulate_with(workload, seed, recorder, Detail::TrafficTimeline, goes_on);
    };
    let dir = tempfile::tempdir_in(scratch).map_err(RecordError::from)?;
    let place = RunPaths { cancel, ..RunPaths::new(program.clone(), dir.path().to_owned()) };
    workload_file::write(&place.workload, workload).map_err(RecordError::from)?;
    run_live(&place, WorldKind::Processes, recorder, workload, seed, goes_on)
}

/// The figures and the verdict of a run; `None` if it was cancelled.
fn sample(workload: &RunSpec, zones: &[Zone], run: Run, cancel: Cancel) -> Option<Sample> {
    if run.stopped_at.is_some() {
        return None;
    }
    let all = group(&run, |_| true);
    let of_zone =
        |zone: &Zone| group(&run, |node| node.is_some_and(|node| zone.nodes.contains(node.into())));
    let zones = zones.iter().map(of_zone).collect();
    let reads = run.history.keys.iter().filter_map(missed).flatten();
    let behind = reads.map(|(_, missed)| missed.versions).max().unwrap_or(0);
    let of_each = |sum: u64| sum as f64 / all.sent.max(1) as f64;
    let traffic = Some([run.traffic.messages, run.traffic.bytes].map(of_each));
    let duration = run.duration;
    let (summary, assessment, history) = conclude_benchmark(workload, run, cancel)?;
    Some(Sample {
        throughput: all.ok as f64 / (duration as f64 / SECOND as f64),
        all,
        zones,
        duration,
        traffic,
        behind,
        lags: Lags::default(),
        client_cpu: None,
        bottleneck: None,
        errors: BTreeMap::new(),
        was_ready: true,
        machine: None,
        judgement: summary.judgement,
        anomalies: summary.anomalies,
        assessment,
        history: history.map(std::sync::Arc::new),
        delay: 0,
        lacked_preloaded_keys: false,
    })
}

/// The figures of the clients of some nodes. They begin with the first success, so after the first election.
fn group(run: &Run, has: impl Fn(Option<NodeId>) -> bool) -> Group {
    let ops = || run.history.keys.iter().flat_map(|key| &key.ops);
    let is_ok = |op: &&Op| op.outcome() == Outcome::Ok;
    let first = ops().filter(is_ok).map(|op| op.ret_time).min().unwrap_or(i64::MIN);
    let sent = || ops().filter(|op| op.call_time >= first && has(run.asked.node(op)));
    let times = |is_read: bool| {
        let alike = sent().filter(is_ok).filter(|op| (op.function() == Function::Read) == is_read);
        Times::of(alike.map(|op| (op.ret_time - op.call_time) as Nanos))
    };
    let reads = run.history.keys.iter().filter_map(missed).flatten();
    let reads: Vec<_> = reads.filter(|(read, _)| has(run.asked.node(read))).collect();
    let stale = reads.iter().filter(|(_, missed)| missed.versions > 0);
    let ages = Times::of(stale.map(|(_, missed)| missed.age));
    Group {
        sent: sent().count() as u64,
        ok: sent().filter(is_ok).count() as u64,
        read: reads.len() as u64,
        stale: ages.count(),
        old: None,
        reads: times(true),
        writes: times(false),
        ages,
    }
}
