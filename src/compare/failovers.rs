//! The further runs of each row that fail its leader again and again. They harm their cluster, so each gets a new one.

use quorate_checker::Cancel;
use quorate_harness::nemesis::{Directions, FaultSchedule, Targets};
use quorate_harness::support::statistics::Estimate;
use quorate_harness::support::time::{Nanos, SECOND, show_duration};
use quorate_harness::support::wording::counted;
use quorate_harness::world::World;
use quorate_run::life::{Recorded, conclude_benchmark};
use quorate_run::runner::{Failover, Failovers, Repeats, RunError, time_failovers};
use quorate_workload::guarantee::Missed;
use rayon::iter::{IntoParallelRefIterator, ParallelIterator};

use super::plan::Trial;
use super::ranking::Within;
use super::rounds::Tell;
use super::{Benchmark, Rates, Results, Row, Scenario, Step};

/// Unless the user gives a rate, there are so many writes in the time that a client waits for one.
const WRITES_PER_TIMEOUT: f64 = 100.0;
/// Real clients give up after this time, so that writes to a dead leader do not use up their connections.
const REAL_TIMEOUT: Nanos = SECOND;
/// Real servers limit the connections of a node.
const CONNECTIONS_MOST: u32 = 64;

/// The figures of a row, and its history if that violates its guarantee.
type Timed = (Failovers, Option<Recorded>);

impl Benchmark {
    /// The timeout of the clients of a row during failovers, and their writes per second.
    pub fn load_of_failovers(&self, row: &Row) -> (Nanos, f64) {
        let is_near = row.workload.real().is_some_and(|real| !real.spec().delays_links);
        let timeout = row.workload.sim.timeout.min(if is_near { REAL_TIMEOUT } else { Nanos::MAX });
        match &self.rates {
            Rates::These(rates) => (timeout, rates[0]),
            _ => (timeout, WRITES_PER_TIMEOUT * SECOND as f64 / timeout as f64),
        }
    }

    /// Returns false if it was stopped.
    pub(super) fn time_failovers(
        &self,
        results: &mut Results,
        cancel: Cancel,
        tell: Tell<'_>,
    ) -> Result<bool, RunError> {
        let cells: Vec<(usize, Failover)> = (0..self.rows.len())
            .flat_map(|row| self.failovers.iter().map(move |kind| (row, *kind)))
            .collect();
        let of = |&(row, kind): &(usize, Failover)| {
            let goes_on = !cancel.is_requested() && tell(Step::FailsOver { row, kind });
            if goes_on { self.failovers_of(&self.rows[row], kind, cancel) } else { Ok(None) }
        };
        let all: Result<Vec<Option<Timed>>, RunError> = if self.is_simulated() {
            cells.par_iter().map(of).collect()
        } else {
            cells.iter().map(of).collect()
        };
        for (cell, timed) in cells.iter().zip(all?) {
            let Some((failovers, history)) = timed else { continue };
            results.failovers.insert(*cell, failovers);
            if let Some(history) = history {
                results.violation.get_or_insert((cell.0, history));
            }
        }
        Ok(results.failovers.len() == cells.len())
    }

    /// `None` if it was cancelled.
    fn failovers_of(
        &self,
        row: &Row,
        kind: Failover,
        cancel: Cancel,
    ) -> Result<Option<Timed>, RunError> {
        let ((timeout, rate), seed) = (self.load_of_failovers(row), self.seed);
        // Clients find the next leader wherever it is.
        let row = &Row {
            clients_in: None,
            connections: Some(row.workload.config.n.into()),
            ..row.clone()
        };
        let trial =
            Trial { row, scenario: Scenario::Healthy, rate, seed, victim: 0, is_awaited: true };
        let (mut workload, load) = self.load(&trial);
        let (n, waiting) =
            (u32::from(workload.config.n), (rate * timeout as f64 / SECOND as f64) as u32);
        let most = if workload.client_program().is_some() {
            CONNECTIONS_MOST / 4
        } else {
            CONNECTIONS_MOST
        };
        (workload.sim.timeout, workload.clients.count) = (timeout, n * (waiting / n + 4).min(most));
        // The run injects this fault itself, but the guarantee depends on it.
        workload.nemesis = vec![FaultSchedule {
            directions: Directions::NONE,
            kind: kind.fault(),
            targets: vec![Targets::One],
            value: 0,
            interval: timeout,
            duration: timeout,
            at_message: false,
        }];
        workload.clients.final_reads = false;
        let repeats = Repeats { kind, count: self.failover_count, rate };
        let time = |world: &mut dyn World| {
            time_failovers(world, (&workload, &load), repeats, seed, &mut |_| {
                !cancel.is_requested()
            })
        };
        let (run, failovers) =
            self.backend.with_world(&workload, (seed, self.service), cancel, time)?;
        if run.stopped_at.is_some() {
            return Ok(None);
        }
        // A weaker guarantee would take the search for final reads, which it is too early for.
        if !row.is_strong(workload.promise().condition) {
            return Ok(Some((failovers, None)));
        }
        Ok(conclude_benchmark(&workload, run, cancel).map(|(.., history)| (failovers, history)))
    }
}

impl Results {
    fn failovers_of(&self, row: usize) -> impl Iterator<Item = (Failover, &Failovers)> {
        self.failovers
            .iter()
            .filter(move |((own, _), _)| *own == row)
            .map(|((_, kind), failovers)| (*kind, failovers))
    }

    /// The mean time without writes in the failovers of a row.
    pub(super) fn downtime(&self, row: usize) -> Option<Estimate> {
        let all = self.failovers_of(row).flat_map(|(_, failovers)| &failovers.downtimes);
        Estimate::mean(&all.map(|time| *time as f64).collect::<Vec<_>>())
    }

    /// The requirements that the failovers of a row miss or leave open, each with a clause.
    pub(super) fn judge_failovers(
        &self,
        plan: &Benchmark,
        row: usize,
        needs_durability: bool,
    ) -> Vec<(Missed, Within, String)> {
        let mut all = Vec::new();
        for (kind, failovers) in self.failovers_of(row) {
            let when = format!("when {}", kind.in_words(failovers.has_leader));
            match failovers.lost.filter(|_| needs_durability) {
                Some(count @ 1..) => {
                    all.push((
                        Missed::Durability,
                        Within::No,
                        format!("it lost {} {when}", counted(count, "acknowledged write")),
                    ));
                }
                None if needs_durability && failovers.has_resumed => {
                    all.push((
                        Missed::Durability,
                        Within::Unknown,
                        format!("its writes could not be read back {when}"),
                    ));
                }
                _ => {}
            }
            let longest = failovers.downtimes.iter().copied().max().unwrap_or(0);
            if !failovers.has_resumed {
                let missed = if plan.demands.downtime.is_some() {
                    Missed::Downtime
                } else {
                    Missed::Failures
                };
                let is_required = missed == Missed::Downtime || plan.requirements().failures > 0;
                all.extend(is_required.then(|| {
                    (
                        missed,
                        Within::No,
                        format!(
                            "no other node took writes within {} {when}",
                            show_duration(failovers.waited)
                        ),
                    )
                }));
            } else if let Some(limit) = plan.demands.downtime {
                if longest > limit {
                    all.push((
                        Missed::Downtime,
                        Within::No,
                        format!("writes stop for more than {} {when}", show_duration(limit)),
                    ));
                } else if let Some(gap) = failovers.gap {
                    all.push((Missed::Downtime, Within::Unknown, format!("{gap} {when}")));
                }
            }
        }
        all
    }
}
