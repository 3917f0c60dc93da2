//! The headline of a comparison, and its recommendation.

use quorate_checker::Conclusion;

use super::names::database;
use super::{Compared, millis_in_table, percent_in_table, percentile, rate};
use crate::campaigns::compare::{Advice, Capacity, ClientStats, Point, Scenario, Standing, Times};
use crate::output::report::counted;
use crate::runs::judge::{Headline, NO_FAULTS};
use crate::support::time::{Nanos, show_duration};

/// Selects the latencies of reads, or of writes.
pub(super) type Of = fn(&ClientStats) -> &Times;
pub(super) const READS: Of = |seen| &seen.reads;
pub(super) const WRITES: Of = |seen| &seen.writes;

/// A sentence names no more configurations than this.
const NAMED_MOST: usize = 3;
/// The share of errors that a recommendation mentions.
const ERRORS_LEAST: f64 = 0.01;

impl Compared<'_> {
    /// Whether every configuration kept its guarantee, and none became worse.
    pub(crate) fn headline(&self) -> Headline {
        let (plan, results) = (self.plan, self.results);
        if let Some(point) = results
            .points
            .iter()
            .chain(&results.probes)
            .find(|point| point.standing(plan) == Standing::Violated)
        {
            let (guaranteed, name) =
                (self.row(point).guarantee(point.scenario).name(), self.title(point.row));
            return Headline::violated(
                format!("BUG: {guaranteed} is guaranteed but was violated by {name}"),
                false,
            );
        }
        if let Some(text) = self.regressions.and_then(super::Regressions::headline) {
            return Headline::violated(text, false);
        }
        if let Some(why) = self.untested().or_else(|| self.regressions?.undecided.clone()) {
            return Headline::inconclusive(why);
        }
        let (mut kept, mut without, mut unavailable) = (0, 0, 0);
        for row in 0..plan.rows.len() {
            let standings: Vec<Standing> = plan
                .scenarios
                .iter()
                .map(|scenario| self.standing(&results.of(row, *scenario)))
                .collect();
            for (scenario, standing) in plan.scenarios.iter().zip(&standings) {
                if let Standing::Inconclusive(why) = standing {
                    let option = if plan.is_real() { "--duration" } else { "--ops" };
                    let (name, scenario) = (self.title(row), scenario.name());
                    return Headline::inconclusive(format!(
                        "{name}, {scenario}: {why} (see {option})"
                    ));
                }
            }
            kept += u64::from(standings.contains(&Standing::Kept));
            without += u64::from(
                !standings.contains(&Standing::Kept)
                    && standings.contains(&Standing::NothingGuaranteed),
            );
            unavailable += u64::from(standings.contains(&Standing::Unavailable));
        }
        let passed = results.points.iter().find(|point| point.standing(plan) == Standing::Kept);
        let assessment = passed.map(|point| point.measured.assessment());
        let Some(Conclusion::Pass(pass)) = assessment.as_ref().map(|one| one.conclusion()) else {
            return Headline::inconclusive("nothing is guaranteed");
        };
        let all = plan.rows.len() as u64;
        let mut text = match kept {
            1 if all == 1 => "The configuration kept its guarantee".to_owned(),
            1 => "1 configuration kept its guarantee".to_owned(),
            2 if all == 2 => "Both configurations kept their guarantees".to_owned(),
            _ if kept == all => format!("All {all} configurations kept their guarantees"),
            _ => format!("{kept} configurations kept their guarantees"),
        };
        if without > 0 {
            text += &format!(
                ", and {without} guarantee{} nothing",
                if without == 1 { "s" } else { "" }
            );
        }
        if unavailable > 0 {
            text += &format!("; {unavailable} could not serve under a fault");
        }
        let is_behind = |row: &usize| {
            results
                .points
                .iter()
                .any(|point| point.row == *row && point.measured.bottleneck().is_some())
        };
        if let (behind @ 1.., false) =
            ((0..plan.rows.len()).filter(is_behind).count(), plan.rates.are_several())
        {
            text += &format!("; {behind} could not keep up with the load");
        }
        if plan.objective.is_some()
            && !results.points.iter().any(|point| point.is_borne(plan.objective))
        {
            text += "; none meets the limit on latency";
        }
        Headline::passed(
            pass,
            text + if plan.scenarios == [Scenario::Healthy] { NO_FAULTS } else { "" },
        )
    }

    /// Why the whole comparison has tested too little, as a clause.
    fn untested(&self) -> Option<String> {
        let results = self.results;
        if results.is_interrupted {
            return Some(format!("interrupted after {}", counted(results.rounds.into(), "round")));
        }
        if let Some(failure) = &results.failure {
            return Some(format!("ended early, since {failure}"));
        }
        if results.rounds == 0 {
            return Some("stopped before the first round was complete".to_owned());
        }
        if results.points.iter().all(|point| point.measured.latency().is_none()) {
            return Some("no operation succeeded".to_owned());
        }
        let mix = self.plan.rows.first()?.workload.clients.registers.mix;
        for (times, what, weight) in
            [(READS, "read", mix.read), (WRITES, "write", mix.write + mix.cas)]
        {
            if results.points.iter().all(|point| times(&point.measured.all).count() == 0) {
                let why = if weight == 0 {
                    ", since the load has none; only speed was measured"
                } else {
                    ""
                };
                return Some(format!("no {what} succeeded{why}"));
            }
        }
        let scenario = results.unconfirmed.first()?.name();
        Some(format!("the fault of the condition {scenario} was not seen to take effect"))
    }

    /// The recommended configuration and why, followed by sentences on the others; `None` if there is only one.
    pub(super) fn advice(&self) -> Option<(Option<usize>, String, Vec<String>)> {
        let Advice { choice, guaranteed, failures, fastest } = self.results.advice(self.plan)?;
        let (row, scenario) = (&self.plan.rows[choice], *self.plan.scenarios.first()?);
        if !row.is_strong(guaranteed) && database(row).is_none() {
            let text = "none of these: with each, reads can miss acknowledged writes. R + W > N prevents that.";
            return Some((None, text.to_owned(), Vec::new()));
        }
        let first = |row: usize| self.results.of(row, scenario).first().copied();
        let (point, rows) = (first(choice)?, &self.plan.rows);
        let mut merits = vec![format!("guarantees {}", guaranteed.name())];
        // A claim about a real cluster is only made where it explains the choice.
        if failures > 0 && (!self.plan.is_real() || rows.iter().any(|other| other.failures() == 0))
        {
            merits.push("tolerates the failure of a node".to_owned());
        }
        if !row.loses_writes() && rows.iter().any(crate::campaigns::compare::Row::loses_writes) {
            // Whether a real failover keeps them also depends on what is promoted, and on restarts.
            let merit = if self.plan.is_real() {
                "replicates a write before acknowledging it"
            } else {
                "keeps acknowledged writes in a failover"
            };
            merits.push(merit.to_owned());
        }
        let text = format!(
            "{}: the fastest that {}; {}.",
            self.title(choice),
            merits.join(" and "),
            self.costs(point)
        );
        let mut more = Vec::new();
        if !row.is_strong(guaranteed) {
            more.push("Its reads can miss acknowledged writes.".to_owned());
        }
        if point.measured.bottleneck().is_some() {
            more.push(
                "It could not keep up with this load, so these times are mostly spent in queues."
                    .to_owned(),
            );
        } else if self.plan.objective.is_some() && !point.is_borne(self.plan.objective) {
            more.push("No configuration meets the limit on latency.".to_owned());
        }
        let too_slow = self.results.too_slow(self.plan, choice);
        if !too_slow.is_empty() {
            more.push(format!(
                "Safer, but not within the limit on latency in these rounds: {}.",
                self.names(&too_slow)
            ));
        }
        more.extend(self.errors(choice));
        let alike: Vec<usize> = self.results.alike(point).iter().map(|other| other.row).collect();
        let is_noisy = |row: &usize| first(*row).is_some_and(Point::is_noisy);
        let (noisy, alike): (Vec<usize>, Vec<usize>) =
            alike.into_iter().partition(|row| point.is_noisy() || is_noisy(row));
        let when = if self.plan.scenarios.len() > 1 {
            format!(" ({})", scenario.name())
        } else {
            String::new()
        };
        if !alike.is_empty() {
            more.push(format!(
                "Its medians show no measurable difference from those of {}{when}.",
                self.names(&alike)
            ));
        }
        if !noisy.is_empty() {
            more.push(format!(
                "The rounds differ too much to tell its speed from that of {}{when}.",
                self.names(&noisy)
            ));
        }
        if choice != fastest && !alike.contains(&fastest) {
            more.push(format!(
                "With {}, {}{}.",
                self.title(fastest),
                self.costs(first(fastest)?),
                self.risks(fastest, guaranteed)
            ));
        }
        Some((Some(choice), text, more))
    }

    /// The names of some configurations, or of the first few.
    fn names(&self, rows: &[usize]) -> String {
        let (named, rest) =
            rows.split_at(if rows.len() > NAMED_MOST { NAMED_MOST - 1 } else { rows.len() });
        let names = named.iter().map(|row| self.name(*row)).collect::<Vec<_>>().join("; ");
        if rest.is_empty() { names } else { format!("{names}; and {} others", rest.len()) }
    }

    /// The conditions under which operations of a configuration have failed, as a sentence.
    fn errors(&self, row: usize) -> Option<String> {
        let share = |scenario: &Scenario| {
            let failed =
                1.0 - self.results.of(row, *scenario).first()?.measured.all.availability()?.value;
            (failed >= ERRORS_LEAST)
                .then(|| format!("{} ({})", percent_in_table(failed), scenario.name()))
        };
        let shares: Vec<String> = self.plan.scenarios.iter().filter_map(share).collect();
        (!shares.is_empty()).then(|| format!("Of its operations, {} failed.", shares.join(" and ")))
    }

    /// What the guarantee of the recommended database, or else of the first, rests on: its name, and a labelled text.
    pub(super) fn grounds(&self) -> Option<(String, (&'static str, String))> {
        let chosen = self.results.advice(self.plan).map(|advice| advice.choice);
        let place = chosen
            .into_iter()
            .chain(0..self.plan.rows.len())
            .find(|row| database(&self.plan.rows[*row]).is_some())?;
        let row = &self.plan.rows[place];
        let entry = if row.workload.target().is_database() {
            let promise = row.workload.promise();
            (
                "guaranteed",
                format!("{}: {}. {}", promise.condition.name(), promise.because, promise.reason),
            )
        } else {
            (
                "assumes",
                row.assumptions.iter().map(ToString::to_string).collect::<Vec<_>>().join("; "),
            )
        };
        (!entry.1.is_empty()).then(|| (self.name(place), entry))
    }

    /// What a configuration gives up, as the end of a sentence.
    fn risks(&self, place: usize, guaranteed: crate::model::promise::Condition) -> String {
        let (row, points) =
            (&self.plan.rows[place], self.results.points.iter().filter(|point| point.row == place));
        let stale =
            points.filter_map(|point| Some(point.measured.all.stale()?.value)).fold(0.0, f64::max);
        let own = self
            .plan
            .scenarios
            .iter()
            .map(|scenario| row.guarantee(*scenario))
            .min()
            .unwrap_or(guaranteed);
        let risks = [
            (stale > 0.0).then(|| format!("up to {} of reads are stale", percent_in_table(stale))),
            (stale == 0.0 && own != guaranteed).then(|| format!("it guarantees {}", own.name())),
            row.loses_writes().then(|| "a failover can lose acknowledged writes".to_owned()),
            (row.failures() == 0 && row.workload.config.n > 1)
                .then(|| "one failed node can stop it".to_owned()),
        ];
        match risks.into_iter().flatten().collect::<Vec<_>>().join(", and ") {
            risks if risks.is_empty() => risks,
            risks => format!(", but {risks}"),
        }
    }

    /// The median latency of reads and writes, and with several rates the highest one.
    fn costs(&self, point: &Point) -> String {
        let medians = [(READS, "reads"), (WRITES, "writes")]
            .map(|(times, name)| Some((name, self.median(point, times)?)));
        let text = match medians {
            [Some((_, reads)), Some((_, writes))] => {
                format!("reads take {reads} and writes {writes}")
            }
            [Some((name, time)), None] | [None, Some((name, time))] => {
                format!("{name} take {time}")
            }
            [None, None] => "nothing succeeded".to_owned(),
        };
        let capacity =
            Capacity::of(&self.results.of(point.row, point.scenario), self.plan.objective);
        match capacity.rate.filter(|_| self.plan.rates.are_several()) {
            Some(most) => {
                format!("{text} at {}/s, and it sustains {}/s", rate(point.rate), rate(most))
            }
            None => text,
        }
    }

    /// The median latency; with clients in several zones, those of the fastest and the slowest zone.
    fn median(&self, point: &Point, times: Of) -> Option<String> {
        let show = |time: Nanos| format!("{} ms", millis_in_table(time as f64));
        let zones = self.row(point).zones.iter().zip(&point.measured.zones);
        let mut zones: Vec<(Nanos, &str)> = zones
            .filter_map(|(zone, seen)| Some((times(seen).quantile(0.5)?, zone.name.as_str())))
            .collect();
        zones.sort_unstable();
        match zones[..] {
            [(least, near), .., (most, far)] if most - least > least / 10 => {
                Some(format!("{} ({near}) to {} ({far})", show(least), show(most)))
            }
            _ => times(&point.measured.all).quantile(0.5).map(show),
        }
    }

    /// The groups of configurations whose latencies cannot be told apart under a condition, in words.
    pub(super) fn ties(&self, scenario: Scenario) -> Option<String> {
        let mut groups: Vec<Vec<usize>> = Vec::new();
        for point in self.results.first(scenario) {
            let alike: Vec<usize> =
                self.results.alike(point).iter().map(|other| other.row).collect();
            match groups.iter_mut().find(|group| group.iter().all(|row| alike.contains(row))) {
                Some(group) => group.push(point.row),
                None => groups.push(vec![point.row]),
            }
        }
        let is_noisy = |row: &usize| self.results.of(*row, scenario)[0].is_noisy();
        let sentence = |are_noisy: bool, start: &str, sign: &str| {
            let groups = groups
                .iter()
                .filter(|group| group.len() > 1 && group.iter().any(is_noisy) == are_noisy);
            let names = |group: &Vec<usize>| match group.len() {
                count @ 3.. if count == self.plan.rows.len() => {
                    format!("all {count} configurations")
                }
                _ => group.iter().map(|row| self.name(*row)).collect::<Vec<_>>().join(sign),
            };
            let ties: Vec<String> = groups.map(names).collect();
            (!ties.is_empty()).then(|| format!("{start}: {}.", ties.join("; ")))
        };
        let sentences = [
            sentence(false, "No measurable difference in the medians", " ≈ "),
            sentence(
                true,
                "Too noisy to tell apart, without more --rounds or a longer --duration",
                " and ",
            ),
        ];
        sentences.into_iter().flatten().reduce(|one, other| format!("{one} {other}"))
    }

    /// With several rates or a limit on latency, a heading, and the highest rate of each configuration.
    pub(super) fn capacities(&self, scenario: Scenario) -> Option<(String, Vec<(usize, String)>)> {
        let objective = self.plan.objective;
        let limit = objective.map(|one| {
            format!(" with {} within {}", percentile(one.quantile), show_duration(one.latency))
        });
        let of = |row: usize| {
            let text = match Capacity::of(&self.results.of(row, scenario), objective) {
                Capacity { rate: Some(most), failed_at: Some(next) } => {
                    format!("{}/s, but not {}/s", rate(most), rate(next))
                }
                Capacity { rate: Some(most), failed_at: None } => {
                    format!("at least {}/s", rate(most))
                }
                Capacity { rate: None, failed_at: Some(least) } => {
                    format!("not even {}/s", rate(least))
                }
                Capacity { rate: None, failed_at: None } => "not measured".to_owned(),
            };
            (row, text)
        };
        (self.plan.rates.are_several() || objective.is_some()).then(|| {
            (
                format!("Highest rate sustained{}", limit.unwrap_or_default()),
                (0..self.plan.rows.len()).map(of).collect(),
            )
        })
    }
}
