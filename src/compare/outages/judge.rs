//! Holds a column against the requirements. The worst outage decides, and is named.

use quorate_databases::topology::{Effect, Outage};
use quorate_harness::support::statistics::{Estimate, weighted_mean};
use quorate_harness::support::wording::{millis, percent_in_table};
use quorate_workload::guarantee::{Missed, operations};

use super::{Case, Cell, Column, Figures};
use crate::ranking::Within;
use crate::{Benchmark, Objective};

/// What a column shows about one requirement.
#[derive(Debug, Clone)]
pub struct Judged {
    pub missed: Missed,
    pub within: Within,
    /// What the worst case does, as a clause.
    pub why: String,
    /// What would settle it if it is unknown, as a command to the user.
    pub remedy: &'static str,
}

const MORE_ROUNDS: &str = "raise --ops, or choose a limit that is further away";
const PLACE_LEADER: &str = "use --leader-in";
const PLACE_ELECTORS: &str =
    "use --controllers with their number in each region, or with 3 for one in each zone";

/// What one case shows about a limit: whether it is kept, by how much, and that as a clause.
type Shown = (Within, f64, String);

impl Case {
    /// Such as "without eu, and with the leader in ap, "; empty for a healthy cluster without a leader.
    pub fn circumstances(&self, outage: &Outage) -> String {
        let lost = match outage {
            Outage::Nothing => None,
            Outage::Rack { .. } => Some(format!("without rack {}", self.lost)),
            _ => Some(format!("without {}", self.lost)),
        };
        let moved = self.seen_from.as_ref().map(|region| format!("seen from {region}"));
        let leader = self.leader.as_ref().map(|place| {
            format!("with the {}leader in {place}", if self.has_new_leader { "next " } else { "" })
        });
        [lost, moved, leader].into_iter().flatten().map(|part| part + ", ").collect()
    }

    /// What it shows if it has no figures; `None` if operations stop that the limit is not about.
    fn untimed(&self, [reads, writes]: [bool; 2], missed: Missed) -> Option<Shown> {
        let service = self.effect.service;
        match operations(reads && !service.reads, writes && !service.writes) {
            Some(stopped) => Some((Within::No, f64::INFINITY, format!("{stopped} stop"))),
            None => service
                .is_whole()
                .then(|| (Within::Unknown, 0.0, format!("its {} is not known", missed.name()))),
        }
    }

    fn latency(&self, limit: Objective) -> Option<Shown> {
        let limits = [limit.latency.read, limit.latency.write];
        let Some(Figures { tails, counts: [reads, writes], failed, is_fast: Some(within), .. }) =
            self.figures
        else {
            return self.untimed(limits.map(|limit| limit.is_some()), Missed::Latency);
        };
        let shares = tails
            .into_iter()
            .zip(limits)
            .filter_map(|(time, limit)| Some(time? as f64 / limit?.max(1) as f64));
        let share = shares.fold(0.0, f64::max);
        let [read, write] =
            tails.map(|time| time.map_or("-".to_owned(), |time| millis(time as f64, 2)));
        let why = match within {
            Within::Unknown => format!(
                "{reads} reads and {writes} writes are too few to tell its latency from the limit"
            ),
            Within::No if share <= 1.0 => {
                format!("{} of operations fail", percent_in_table(failed))
            }
            _ => format!("reads take {read} ms, writes {write} ms"),
        };
        Some((within, share, why))
    }

    fn staleness(&self) -> Option<Shown> {
        let Some(Figures { stale, counts: [reads, _], is_fresh: Some(within), .. }) = self.figures
        else {
            return self.untimed([false; 2], Missed::Staleness);
        };
        let Some(Estimate { value, high, .. }) = stale else {
            return Some((
                within,
                0.0,
                "its stale reads are only known from a load with reads and writes".to_owned(),
            ));
        };
        let why = match within {
            Within::Unknown => format!(
                "{} of {reads} reads were stale, so up to {} may be",
                percent_in_table(value),
                percent_in_table(high)
            ),
            Within::No if value == 0.0 => "stale reads are not ruled out".to_owned(),
            _ => format!("{} of reads are stale", percent_in_table(value)),
        };
        Some((within, value, why))
    }
}

impl Column {
    fn cases(&self, counts: fn(&Cell) -> bool) -> impl Iterator<Item = (&Cell, &Case)> {
        self.cells
            .iter()
            .filter(move |cell| counts(cell))
            .flat_map(|cell| cell.cases.iter().map(move |case| (cell, case)))
    }

    /// Whether a case is fine with the leader in some place, and another is not with the leader elsewhere.
    fn depends_on_leader(
        &self,
        counts: fn(&Cell) -> bool,
        is_bad: &dyn Fn(&Cell, &Case) -> bool,
    ) -> bool {
        let fails = |place: &String| {
            self.cases(counts)
                .any(|(cell, case)| case.first_leader.as_ref() == Some(place) && is_bad(cell, case))
        };
        self.open_places.iter().any(fails) && !self.open_places.iter().all(fails)
    }

    fn limit(&self, missed: Missed, show: &dyn Fn(&Case) -> Option<Shown>) -> Option<Judged> {
        let all = self
            .cases(|cell| cell.is_named)
            .filter_map(|(cell, case)| Some((show(case)?, cell, case)));
        // Of equal ones, the first has the smallest outage.
        let is_worse =
            |one: &Shown, other: &Shown| one.0 > other.0 || one.0 == other.0 && one.1 > other.1;
        let ((within, _, why), cell, case) =
            all.reduce(|worst, next| if is_worse(&next.0, &worst.0) { next } else { worst })?;
        let why = case.circumstances(&cell.outage) + &why;
        let is_bad = |_: &Cell, case: &Case| show(case).is_some_and(|shown| shown.0 == Within::No);
        let has_random_leader = !self.open_places.is_empty() && case.first_leader.is_none();
        let (within, why, remedy) = if has_random_leader
            || self.depends_on_leader(|cell| cell.is_named, &is_bad)
        {
            (Within::Unknown, format!("that depends on where the leader is: {why}"), PLACE_LEADER)
        } else if within == Within::Yes
            && self.cells.iter().any(|cell| cell.is_named && cell.is_partial)
        {
            (
                Within::Unknown,
                "the nodes can fail in too many ways to try all".to_owned(),
                "name the failed nodes with --down",
            )
        } else {
            (within, why, MORE_ROUNDS)
        };
        Some(Judged { missed, within, why, remedy })
    }

    /// The requirements that the rule of the database only meets if the leader, or what elects it, is in the right place.
    fn doubts(&self, plan: &Benchmark) -> Vec<Judged> {
        let required = plan.requirements();
        let unknown = |missed, why, remedy| Judged { missed, within: Within::Unknown, why, remedy };
        let of_zones = if required.zones.contains(&quorate_databases::topology::Domain::Region) {
            Missed::DataCentre
        } else {
            Missed::Failures
        };
        let stops: fn(Effect) -> bool = |effect| !effect.service.is_whole();
        let kinds = [
            (of_zones, "operations can stop", stops),
            (Missed::Durability, "writes can be lost", |effect| effect.loses_data),
        ];
        let mut all = Vec::new();
        for (missed, harm, is_bad) in kinds
            .into_iter()
            .filter(|(missed, ..)| required.durability || *missed != Missed::Durability)
        {
            if self.depends_on_leader(|cell| cell.is_required, &|_, case| is_bad(case.effect)) {
                all.push(unknown(
                    missed,
                    format!("{harm} with the leader in some places"),
                    PLACE_LEADER,
                ));
            }
        }
        if let Some(electors) = self.unplaced_electors.filter(|_| !required.zones.is_empty()) {
            all.push(unknown(
                of_zones,
                format!("one zone may have half of the {electors}"),
                PLACE_ELECTORS,
            ));
        }
        all
    }

    pub(super) fn judge(&mut self, plan: &Benchmark, has_stale_limit: bool) {
        let latency = plan
            .objective
            .and_then(|limit| self.limit(Missed::Latency, &|case| case.latency(limit)));
        let staleness = self.limit(Missed::Staleness, &Case::staleness).filter(|_| has_stale_limit);
        self.judged = self.doubts(plan).into_iter().chain(latency).chain(staleness).collect();
    }

    /// The cases whose further rounds may decide a limit.
    pub(super) fn undecided(&self) -> impl Iterator<Item = &Case> {
        let is_open = |missed| {
            self.judged(missed)
                .is_some_and(|it| it.within == Within::Unknown && it.remedy == MORE_ROUNDS)
        };
        let [latency, staleness] = [Missed::Latency, Missed::Staleness].map(is_open);
        let is_undecided = move |figures: &Figures| {
            latency && figures.is_fast == Some(Within::Unknown)
                || staleness && figures.is_fresh == Some(Within::Unknown)
        };
        self.cases(|cell| cell.is_named)
            .map(|(_, case)| case)
            .filter(move |case| case.figures.as_ref().is_some_and(is_undecided))
    }

    pub fn judged(&self, missed: Missed) -> Option<&Judged> {
        self.judged.iter().find(|judged| judged.missed == missed)
    }

    /// Whether the answer would be known if the place of the leader were.
    pub fn lacks_leader(&self) -> bool {
        self.judged.iter().any(|judged| judged.remedy == PLACE_LEADER)
    }

    /// The same for the nodes that elect it.
    pub fn lacks_electors(&self) -> bool {
        self.judged.iter().any(|judged| judged.remedy == PLACE_ELECTORS)
    }

    fn as_it_is(&self) -> impl Iterator<Item = &Figures> + Clone {
        self.cells[0].cases.iter().filter_map(|case| case.figures.as_ref())
    }

    /// The typical wait in the cluster as it is, averaged over the places of the leader.
    pub fn wait(&self) -> Option<Estimate> {
        let mean = |part: fn(Estimate) -> f64| {
            weighted_mean(self.as_it_is().filter_map(|figures| Some((part(figures.wait?), 1.0))))
        };
        Some(Estimate {
            value: mean(|it| it.value)?,
            low: mean(|it| it.low)?,
            high: mean(|it| it.high)?,
        })
    }

    /// The highest share of stale reads in the cluster as it is.
    pub fn stale(&self) -> Option<Estimate> {
        self.as_it_is()
            .filter_map(|figures| figures.stale)
            .max_by(|one, other| one.value.total_cmp(&other.value))
    }
}
