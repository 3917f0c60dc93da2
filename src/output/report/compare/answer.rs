//! The headline of a comparison, and what its rows have in common.

use quorate_checker::Conclusion;

use super::names::database;
use super::{Compared, percentile, rate};
use crate::campaigns::compare::{Capacity, ClientStats, Point, Scenario, Standing, Times};
use crate::output::report::counted;
use crate::output::report::text::guarantee;
use crate::runs::judge::{Headline, NO_FAULTS};
use crate::support::time::show_duration;

/// Selects the latencies of reads, or of writes.
pub(super) type Of = fn(&ClientStats) -> &Times;
pub(super) const READS: Of = |seen| &seen.reads;
pub(super) const WRITES: Of = |seen| &seen.writes;

#[expect(clippy::disallowed_methods, reason = "it claims nothing about a guarantee")]
fn only_timed() -> Headline {
    Headline::holds("Only speed was measured: without writes, no guarantee is tested")
}

impl Compared<'_> {
    /// The answer to what was asked: whether a figure has regressed, or else which settings to use. That only counts if all
    /// rows kept their guarantees.
    pub(crate) fn headline(&self) -> Headline {
        let (checked, choice) = (self.checked(), self.choice());
        if checked.exit_code() != 0 {
            return checked;
        }
        if let Some(text) = choice.unmet() {
            return Headline::violated(text, false);
        }
        let text = match (self.regressions, choice.row()) {
            (Some(all), _) => format!("Passed: {}", all.summary()),
            (None, Some(_)) => format!("Recommended: {}", choice.name()),
            (None, None) => return checked,
        };
        Headline { text, ..checked }
    }

    /// The entries below the headline, each with its label.
    pub(super) fn summary(&self) -> Vec<(&'static str, String)> {
        let (checked, headline, choice) = (self.checked(), self.headline(), self.choice());
        let name = choice
            .row()
            .map(|_| choice.name())
            .filter(|_| !headline.text.starts_with("Recommended"));
        let checked =
            (checked != headline).then(|| checked.text[..1].to_lowercase() + &checked.text[1..]);
        let name = name.map(|name| ("best", name));
        name.into_iter()
            .chain(choice.entries())
            .chain(checked.map(|text| ("checked", text)))
            .collect()
    }

    /// Whether every configuration kept its guarantee, and none became worse.
    fn checked(&self) -> Headline {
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
        if plan.rows.first().is_some_and(|row| !row.has_writes()) {
            return only_timed();
        }
        self.kept()
    }

    /// Whether operations of some kind never succeeded, or too few did for a verdict on some row.
    pub(crate) fn has_tested_too_little(&self) -> bool {
        let is_open = |point: &Point| {
            let standing = self.standing(&self.results.of(point.row, point.scenario));
            matches!(standing, Standing::Inconclusive(_)) && self.row(point).has_writes()
        };
        self.untested().is_some() || self.results.points.iter().any(is_open)
    }

    /// How many configurations kept their guarantees.
    fn kept(&self) -> Headline {
        let (plan, results) = (self.plan, self.results);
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
        let writes = Some(mix.write + mix.cas)
            .filter(|weight| *weight > 0)
            .map(|weight| (WRITES, "write", weight));
        for (times, what, weight) in [(READS, "read", mix.read)].into_iter().chain(writes) {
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

    /// What the guarantee of the recommended database, or else of the first, rests on: its name, and a labelled text.
    pub(super) fn grounds(&self) -> Option<(String, (&'static str, Vec<String>))> {
        let chosen = self.results.advice(self.plan).map(|advice| advice.choice);
        let place = chosen
            .into_iter()
            .chain(0..self.plan.rows.len())
            .find(|row| database(&self.plan.rows[*row]).is_some())?;
        let row = &self.plan.rows[place];
        let entry = if row.workload.target.is_database() {
            let promise = row.workload.promise();
            ("guaranteed", vec![format!("{} {}", guarantee(&promise), promise.reason)])
        } else {
            ("assumes", row.assumptions.iter().map(ToString::to_string).collect())
        };
        (!entry.1.is_empty()).then(|| (self.name(place), entry))
    }

    /// The groups of configurations whose latencies cannot be told apart under a condition, in words.
    pub(super) fn ties(&self, scenario: Scenario) -> Option<String> {
        let mut groups: Vec<Vec<usize>> = Vec::new();
        for point in self.results.first(scenario) {
            let is_timed = |row: &usize| {
                [*row, point.row].iter().all(|row| self.plan.rows[*row].untimed.is_none())
            };
            let alike: Vec<usize> = self
                .results
                .alike(point)
                .iter()
                .map(|other| other.row)
                .filter(is_timed)
                .filter(|row| self.plan.rows[*row].build == self.row(point).build)
                .collect();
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
                "Too noisy to tell apart (try more --rounds or a longer --duration)",
                " ≈ ",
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
