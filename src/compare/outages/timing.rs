//! Runs the scenes of all columns.

use quorate_checker::Cancel;
use quorate_harness::nemesis::FaultAction;
use quorate_harness::protocol::NodeId;
use quorate_harness::quorum::{NodeSet, Zone};
use quorate_harness::support::rng::Seed;
use quorate_harness::world::World;
use quorate_run::life::{Recorded, conclude_benchmark};
use quorate_run::runner::{RunError, offer};
use rayon::iter::{IntoParallelIterator, IntoParallelRefIterator, ParallelIterator};

use super::cases::survey;
use super::figures::Source;
use super::scene::Scene;
use super::{Column, Figures, Site};
use crate::plan::Trial;
use crate::rounds::{SETTLING_SIMULATED, Tell};
use crate::sample::{Group, groups};
use crate::{Benchmark, ClientStats, Length, Results, Row, Scenario, Step};

/// The operations of a simulated round, unless the user has given a length.
const OPS: u64 = 1000;

/// A column while it is timed.
struct Draft<'d> {
    place: usize,
    row: &'d Row,
    site: &'d Site,
    column: Column,
    scenes: Vec<Scene>,
    /// By scene: its rounds so far, and what each of its zones has served.
    timed: Vec<(u32, Vec<ClientStats>)>,
}

/// By zone, and the history if it violates the guarantee.
type Ran = (Vec<Group>, Option<Recorded>);

impl Draft<'_> {
    fn update(&mut self, plan: &Benchmark, results: &Results) {
        let served = |source| match source {
            Source::Scene(place) => {
                let scene: &Scene = &self.scenes[place];
                scene.zones.iter().map(|zone| &*zone.name).zip(&self.timed[place].1).collect()
            }
            Source::Point(scenario) => match results.of(self.place, scenario).first() {
                None => Vec::new(),
                Some(point) if self.row.zones.is_empty() => vec![("", &point.measured.all)],
                Some(point) => self
                    .row
                    .zones
                    .iter()
                    .map(|zone| &*zone.name)
                    .zip(&point.measured.zones)
                    .collect(),
            },
        };
        let most_stale = plan
            .demands
            .staleness
            .filter(|_| !self.column.condition.forbids(quorate_checker::Anomaly::StaleRead));
        for case in self.column.cells.iter_mut().flat_map(|cell| &mut cell.cases) {
            case.figures = Figures::of(case, plan, (self.row, self.site), most_stale, &served);
        }
        self.column.judge(plan, most_stale.is_some());
    }

    /// The scenes whose further rounds may decide a limit.
    fn undecided(&self) -> Vec<usize> {
        let visits = self.column.undecided().flat_map(|case| &case.visits);
        let mut all: Vec<usize> = visits
            .filter_map(
                |visit| if let Source::Scene(place) = visit.source { Some(place) } else { None },
            )
            .filter(|place| self.timed[*place].0 < SETTLING_SIMULATED)
            .collect();
        all.sort_unstable();
        all.dedup();
        all
    }
}

impl Benchmark {
    /// Whether some row has a column in the table of outages.
    pub fn has_outages(&self) -> bool {
        self.rows.iter().any(|row| row.site.is_some())
    }

    /// Returns false if it was stopped.
    pub(crate) fn time_outages(
        &self,
        results: &mut Results,
        cancel: Cancel,
        tell: Tell<'_>,
    ) -> Result<bool, RunError> {
        if !self.has_outages() {
            return Ok(true);
        }
        let required = self.requirements();
        let draft = |place: usize| {
            let (row, site) = (&self.rows[place], self.rows[place].site.as_deref()?);
            let rate = self.rates.next(self, row, &[]).unwrap_or_else(|| self.usual_rate(row));
            // The row could not have been made if its site rejected its settings.
            let (column, scenes) = survey(self, row, site, &required, rate).ok()?;
            let timed = scenes
                .iter()
                .map(|scene| (0, vec![ClientStats::default(); scene.zones.len()]))
                .collect();
            Some(Draft { place, row, site, column, scenes, timed })
        };
        let mut drafts: Vec<Draft<'_>> =
            (0..self.rows.len()).into_par_iter().filter_map(draft).collect();
        let mut wanted: Vec<Vec<usize>> =
            drafts.iter().map(|draft| (0..draft.scenes.len()).collect()).collect();
        loop {
            let mut runs = Vec::new();
            for (at, (draft, scenes)) in drafts.iter().zip(&wanted).enumerate() {
                for scene in scenes.iter().copied() {
                    // Each look at the results is a further chance of a wrong answer, so the rounds double between two looks.
                    let done = draft.timed[scene].0;
                    runs.extend((done..(2 * done).max(1)).map(|round| (at, scene, round)));
                }
            }
            let run = |&(at, scene, round): &(usize, usize, u32)| {
                let draft = &drafts[at];
                let goes_on =
                    !cancel.is_requested() && tell(Step::TimesOutage { row: draft.place });
                let seed = Seed(self.seed.0.wrapping_add(round.into()));
                if goes_on {
                    self.run_scene(
                        draft.row,
                        &draft.scenes[scene],
                        (draft.column.rate, seed),
                        cancel,
                    )
                } else {
                    Ok(None)
                }
            };
            let all: Result<Vec<Option<Ran>>, RunError> = if self.is_simulated() {
                runs.par_iter().map(run).collect()
            } else {
                runs.iter().map(run).collect()
            };
            let mut is_complete = true;
            for ((at, scene, _), ran) in runs.into_iter().zip(all?) {
                is_complete &= ran.is_some();
                let (groups, history) = ran.unwrap_or_default();
                let draft = &mut drafts[at];
                draft.timed[scene].0 += 1;
                draft.timed[scene]
                    .1
                    .iter_mut()
                    .zip(&groups)
                    .for_each(|(seen, group)| seen.add(group));
                if let Some(history) = history {
                    results.violation.get_or_insert((draft.place, history));
                }
            }
            for (draft, scenes) in drafts.iter_mut().zip(&wanted) {
                if !scenes.is_empty() || draft.scenes.is_empty() {
                    draft.update(self, results);
                }
            }
            wanted = drafts.iter().map(Draft::undecided).collect();
            if !is_complete || !self.is_simulated() || wanted.iter().all(Vec::is_empty) {
                results.outages =
                    drafts.into_iter().map(|draft| (draft.place, draft.column)).collect();
                return Ok(is_complete);
            }
        }
    }

    /// `None` if it was cancelled.
    fn run_scene(
        &self,
        row: &Row,
        scene: &Scene,
        (rate, seed): (f64, Seed),
        cancel: Cancel,
    ) -> Result<Option<Ran>, RunError> {
        let (mut workload, n) = (row.workload.clone(), scene.config.n);
        if !workload.is_real() {
            workload.config = scene.config.clone();
            workload.node_names.resize(n.into(), String::new());
            workload.sim.network.links.clone_from(&scene.links);
        }
        workload.clients.count = workload.clients.count.max(n.into());
        let is_short = self.is_simulated() && self.length == Length::Usual;
        workload.clients.ops = if is_short { OPS } else { workload.clients.ops };
        let nodes = scene.zones.iter().map(|zone| zone.nodes).fold(NodeSet::EMPTY, NodeSet::union);
        let row = &Row {
            clients_in: Some(Zone { name: String::new(), nodes }),
            connections: row.connections.map(|count| count.max(n.into())),
            ..Row::new(workload, Vec::new())
        };
        let length = if is_short { Length::Operations } else { self.length };
        let trial =
            Trial { row, scenario: Scenario::Healthy, rate, seed, victim: 0, is_awaited: true };
        let (mut workload, mut load) = self.load_of_length(&trial, length);
        load.routing.unreachable = scene.down.iter().copied().collect();
        // A simulated scene only stands for the cluster in its times. The other runs test the guarantee.
        workload.clients.final_reads &= !self.is_simulated();
        let run = |world: &mut dyn World| {
            if !scene.down.is_empty() {
                let nodes: Vec<NodeId> = scene.down.clone();
                world.apply(&FaultAction::Kill { nodes, lose_unsynced: false });
            }
            offer(world, &workload, &load, seed, &mut |_| !cancel.is_requested())
        };
        let (run, observed) =
            self.backend.with_world(&workload, (seed, self.service), cancel, run)?;
        if run.stopped_at.is_some() {
            return Ok(None);
        }
        let groups = groups(&scene.zones, (&workload, &load), &run, &observed);
        if self.is_simulated() {
            return Ok(Some((groups, None)));
        }
        Ok(conclude_benchmark(&workload, run, cancel).map(|(.., history)| (groups, history)))
    }
}
