//! What the measurements of candidates mean for their rank.

use quorate_checker::Anomaly;
use quorate_harness::support::wording::percent_in_table;
use quorate_run::judge::Judgement;
use quorate_workload::guarantee::Missed;

use super::{Candidate, Goal, Ranked};
use crate::outages::Column;
use crate::ranking::{self, Changes, Entry, Within};
use crate::sweep::SHARE_LEAST;
use crate::{Benchmark, ClientStats, Objective, Point, Results, Scenario};

/// A candidate with all that decides its rank.
#[derive(Debug, Clone)]
pub struct Standing {
    pub ranked: Ranked,
    pub entry: Entry,
    /// The clients that count, while there were no faults.
    pub seen: ClientStats,
    /// The same by zone, if they are in several.
    pub zones: Vec<ClientStats>,
}

/// The candidates of a simulation, in the order of its plan, and what is asked of them.
#[derive(Debug, Clone, Copy)]
pub struct Contest<'c> {
    pub candidates: &'c [Candidate],
    pub plan: &'c Benchmark,
    pub requirements: &'c Goal,
    /// The zone whose clients count; `None` for all.
    pub zone: Option<&'c str>,
}

impl Contest<'_> {
    /// In the order of the candidates.
    pub fn standings(&self, results: &Results) -> Vec<Standing> {
        let standing = |place: usize| {
            let own = || results.points.iter().filter(|point| point.row == place);
            let is_broken = own().any(|point| point.measured.judgement == Some(Judgement::Broken));
            let healthy = own().find(|point| point.scenario == Scenario::Healthy);
            self.standing(place, healthy, results.outages.get(&place), is_broken)
        };
        (0..self.candidates.len()).map(standing).collect()
    }

    fn entries(&self, results: &Results) -> Vec<Entry> {
        self.standings(results).into_iter().map(|standing| standing.entry).collect()
    }

    /// The candidates whose further rounds may settle which one is best.
    pub fn undecided(&self, results: &Results) -> Vec<usize> {
        ranking::undecided(&self.entries(results))
    }

    /// After a short simulation, the candidates that may still be best, and then all others. Each list begins with the most promising.
    pub fn preselect(&self, results: &Results) -> [Vec<usize>; 2] {
        let entries = self.entries(results);
        let at_best: Vec<Entry> = entries.iter().map(Entry::at_best).collect();
        let proven = entries.iter().filter(|entry| entry.missed.is_empty());
        let fastest = proven.min_by(|one, other| one.by_speed(other));
        let (hopeful, others): (Vec<usize>, _) =
            ranking::order(&at_best).into_iter().partition(|place| {
                let own = &at_best[*place];
                own.missed.is_empty() && fastest.is_none_or(|fastest| !own.is_slower(fastest))
            });
        // Few operations tie most candidates. So the safest and the fastest take turns.
        let mut by_speed = hopeful.clone();
        by_speed.sort_by(|one, other| entries[*one].by_speed(&entries[*other]));
        let mut both = Vec::new();
        for place in hopeful.into_iter().zip(by_speed).flat_map(<[usize; 2]>::from) {
            both.extend((!both.contains(&place)).then_some(place));
        }
        [both, others]
    }

    /// First the candidates that meet all requirements, then those that miss fewer. The fastest comes first, unless safer
    /// settings are as fast within the noise.
    pub fn rank(&self, results: &Results) -> Vec<Ranked> {
        let (ranked, entries): (Vec<Ranked>, Vec<Entry>) =
            self.standings(results).into_iter().map(|it| (it.ranked, it.entry)).unzip();
        ranking::order(&entries).into_iter().map(|place| ranked[place].clone()).collect()
    }

    fn standing(
        &self,
        place: usize,
        healthy: Option<&Point>,
        column: Option<&Column>,
        is_broken: bool,
    ) -> Standing {
        let (candidate, required) = (&self.candidates[place], self.requirements);
        let zone =
            self.plan.rows[place].zones.iter().position(|it| Some(it.name.as_str()) == self.zone);
        let figures = healthy.map(|healthy| &healthy.measured);
        let seen = figures.map(|all| zone.and_then(|zone| all.zones.get(zone)).unwrap_or(&all.all));
        let seen = seen.cloned().unwrap_or_default();
        // All else being equal, the other operations count, too.
        let reads = required.reads.clamp(SHARE_LEAST, 1.0 - SHARE_LEAST);
        let means = seen.reads.mean().zip(seen.writes.mean());
        let mean = means.map(|(read, write)| read * reads + write * (1.0 - reads));
        let is_fresh = candidate.promise.condition.forbids(Anomaly::StaleRead);
        let staleness = if is_fresh { Some(0.0) } else { seen.stale_reads().map(|it| it.value) };
        let is_timed = candidate.untimed().is_none();
        let (mut missed, mut unknown) = (candidate.missed.clone(), Vec::new());
        // Then theory is wrong, or the model of the system.
        missed.extend(is_broken.then_some(Missed::Consistency));
        let judged = column.map_or_default(|column| column.judged.clone());
        let objective =
            required.latency.map(|latency| Objective { latency, quantile: required.quantile });
        let limits = [
            (Missed::Latency, objective.map(|limit| limit.is_kept(&seen, required.reads, true))),
            (
                Missed::Staleness,
                required.staleness.filter(|_| !is_fresh).map(|it| seen.is_rarely_stale(it)),
            ),
        ];
        let mut measured: Vec<(Missed, Within)> = Vec::new();
        for (requirement, within) in limits {
            // The figures of other settings cannot show that these meet a limit.
            let within = within.map(|within| if is_timed { within } else { Within::No });
            measured.extend(
                within
                    .filter(|_| !is_timed || column.is_none())
                    .map(|within| (requirement, within)),
            );
        }
        measured.extend(judged.iter().map(|it| (it.missed, it.within)));
        for (requirement, within) in
            measured.into_iter().filter(|(_, within)| *within != Within::Yes)
        {
            unknown.extend(
                (within == Within::Unknown && !missed.contains(&requirement))
                    .then_some(requirement),
            );
            missed.push(requirement);
        }
        missed.sort();
        missed.dedup();
        let timed = healthy.filter(|_| mean.is_some() && is_timed);
        let entry = Entry {
            is_ruled_out: missed.len() > unknown.len(),
            missed: missed.clone(),
            unknown,
            safety: candidate.safety(),
            changes: candidate.config.choice().map_or_default(|it| Changes::of(&it)),
            capacity: 0.0,
            wait: column.and_then(Column::wait).or_else(|| {
                timed
                    .and_then(|it| it.measured.typical_wait(zone, required.reads, it.timeout, true))
            }),
            downtime: None,
            stale: seen.stale_reads().filter(|share| share.value > 0.0),
        };
        let [reads, writes] = [&seen.reads, &seen.writes].map(|it| it.quantile(required.quantile));
        let ranked = Ranked { candidate: place, reads, writes, mean, staleness, missed, judged };
        let zones = figures.filter(|_| zone.is_none()).map(|all| all.zones.clone());
        Standing { ranked, entry, seen, zones: zones.unwrap_or_default() }
    }
}

impl Standing {
    /// What was measured of a requirement that is neither met nor missed, as a clause.
    pub fn uncertainty(&self, missed: Missed) -> String {
        if let Some(judged) = self.ranked.judged.iter().find(|judged| judged.missed == missed) {
            return judged.why.clone();
        }
        let reads = self.seen.reads.count();
        match self.seen.stale_reads().filter(|_| missed == Missed::Staleness) {
            Some(share) => format!(
                "{} of {reads} reads were stale, so up to {} may be",
                percent_in_table(share.value),
                percent_in_table(share.high)
            ),
            None => format!(
                "{reads} reads and {} writes are too few to tell its {} from the limit",
                self.seen.writes.count(),
                missed.name()
            ),
        }
    }
}
