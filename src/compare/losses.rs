//! The extra run of each row that counts its lost writes. It harms its cluster, so it gets a new one.

use quorate_checker::Cancel;
use quorate_harness::nemesis::{Directions, FaultKind, FaultSchedule, Targets};
use quorate_harness::world::World;
use quorate_run::life::{Recorded, conclude_benchmark};
use quorate_run::runner::{LostWrites, RunError, count_lost_writes};
use rayon::iter::{IntoParallelIterator, ParallelIterator};

use super::plan::Trial;
use super::{Benchmark, Results, Row, Scenario, Step};

/// The figures of a row, and its history if that violates its guarantee.
type Counted = (LostWrites, Option<Recorded>);

impl Benchmark {
    /// Returns false if it was stopped.
    pub(super) fn count_losses(
        &self,
        results: &mut Results,
        cancel: Cancel,
        tell: &(dyn Fn(Step<'_>) -> bool + Sync),
    ) -> Result<bool, RunError> {
        if !self.counts_losses {
            return Ok(true);
        }
        let of = |place: usize| {
            let goes_on = !cancel.is_requested() && tell(Step::CountsLosses { row: place });
            if goes_on { self.losses_of(&self.rows[place], cancel) } else { Ok(None) }
        };
        let places = 0..self.rows.len();
        let all: Result<Vec<Option<Counted>>, RunError> = if self.is_simulated() {
            places.into_par_iter().map(of).collect()
        } else {
            places.map(of).collect()
        };
        let mut counted_rows = 0;
        for (place, counted) in all?.into_iter().enumerate() {
            let Some((lost, history)) = counted else { continue };
            counted_rows += 1;
            // The simulator has run other settings in the place of these.
            if self.rows[place].untimed.is_none() {
                results.lost_writes.insert(place, lost);
            }
            if let Some(history) = history {
                results.violation.get_or_insert((place, history));
            }
        }
        Ok(counted_rows == self.rows.len())
    }

    /// `None` if it was cancelled.
    fn losses_of(&self, row: &Row, cancel: Cancel) -> Result<Option<Counted>, RunError> {
        let (rate, seed) = (self.usual_rate(row), self.seed);
        let trial =
            Trial { row, scenario: Scenario::Healthy, rate, seed, victim: 0, is_awaited: true };
        let (mut workload, load) = self.load(&trial);
        // The run injects these faults itself, but the guarantee depends on them.
        let fault = |kind| FaultSchedule {
            directions: Directions::NONE,
            kind,
            targets: vec![Targets::One],
            value: 0,
            interval: workload.sim.timeout,
            duration: workload.sim.timeout,
            at_message: false,
        };
        workload.nemesis = [&FaultKind::PARTITION, &FaultKind::CRASH].map(fault).into();
        workload.clients.final_reads = false;
        let count = |world: &mut dyn World| {
            count_lost_writes(world, &workload, &load, seed, &mut |_| !cancel.is_requested())
        };
        let (run, lost) =
            self.backend.with_world(&workload, (seed, self.service), cancel, count)?;
        if run.stopped_at.is_some() {
            return Ok(None);
        }
        // A weaker guarantee would take the search for final reads, which it is too early for.
        if !row.is_strong(workload.promise().condition) {
            return Ok(Some((lost, None)));
        }
        Ok(conclude_benchmark(&workload, run, cancel).map(|(.., history)| (lost, history)))
    }
}
