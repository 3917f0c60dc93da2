//! The headline of a comparison.

use quorate_checker::Conclusion;
use quorate_harness::support::wording::counted;
use quorate_run::judge::{Headline, NO_FAULTS};

use super::{Compared, READS, WRITES, reasons};
use crate::{Point, Scenario, Standing};

#[expect(clippy::disallowed_methods, reason = "it claims nothing about a guarantee")]
fn only_timed() -> Headline {
    Headline::holds("Only speed was measured: without writes, no guarantee is tested")
}

impl Compared<'_> {
    /// The answer to what was asked: whether a figure has regressed, or else which settings to use. That only counts if all
    /// rows kept their guarantees.
    pub fn headline(&self) -> Headline {
        let (checked, choice) = (self.checked(), self.choice());
        // No further evidence could make up for a requirement that every row misses.
        let is_complete = self.untested().is_none() && choice.ranking.len() == self.plan.rows.len();
        if let Some(text) = choice.unmet().filter(|_| checked.met().unwrap_or(is_complete)) {
            return Headline::violated(text, false);
        }
        if checked.exit_code() != 0 {
            return checked;
        }
        let objective = self.plan.objective;
        if objective.is_some()
            && self.regressions.is_none()
            && !self.plan.has_outages()
            && !self.results.points.iter().any(|point| point.is_borne(objective))
        {
            return Headline::violated("No configuration meets the limit on latency", false);
        }
        if let Some(open) = choice.open_question().filter(|_| self.regressions.is_none()) {
            return Headline::inconclusive(open);
        }
        let first = choice.ranking.first();
        if let Some(stopped) = first.filter(|first| self.plan.rows[first.row].is_stopped()) {
            return Headline::inconclusive(format!(
                "no settings can be recommended, since {}",
                reasons(stopped)
            ));
        }
        let weakened = choice.ranking.iter().find(|placed| {
            !placed.reasons.is_empty() && self.plan.rows[placed.row].is_weakened_by_faults()
        });
        let is_gate = !self.plan.demands.stated.is_empty();
        if let Some(omission) = first
            .filter(|_| is_gate)
            .and_then(|first| self.plan.rows[first.row].workload.omitted_settings().pop())
        {
            return Headline::inconclusive(omission);
        }
        let has_limit = first.is_some()
            && (self.plan.demands.downtime.is_some()
                || objective.is_some() && !self.plan.rates.are_several());
        let text = match (self.regressions, choice.row()) {
            (Some(all), _) => format!("Passed: {}", all.summary()),
            (None, Some(_)) => format!("Recommended: {}", choice.name()),
            (None, None) => match (first.filter(|first| !first.reasons.is_empty()), weakened) {
                (Some(only), _) if is_gate => {
                    format!("The stated requirements are met, although {}", reasons(only))
                }
                (_, Some(only)) if choice.ranking.len() == 1 => {
                    format!("{}; but {}", checked.text, reasons(only))
                }
                (_, Some(_)) => format!(
                    "{}; but the faults of the workload, which were not injected, end these guarantees",
                    checked.text
                ),
                _ if has_limit => "Meets all requirements".to_owned(),
                _ => return checked,
            },
        };
        Headline { text, ..checked }
    }

    /// Whether every configuration kept its guarantee, and none became worse.
    pub fn checked(&self) -> Headline {
        let (plan, results) = (self.plan, self.results);
        let mut points = results.points.iter().chain(&results.probes);
        let violated = points
            .find(|point| point.standing(plan) == Standing::Violated)
            .map(|point| (point.row, point.scenario));
        // The run that counts lost writes has no point.
        let violated =
            violated.or(results.violation.as_ref().map(|(row, _)| (*row, Scenario::Partitioned)));
        if let Some((row, scenario)) = violated {
            let (guaranteed, name) = (plan.row(row).guarantee(scenario).name(), self.title(row));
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
    pub fn has_tested_too_little(&self) -> bool {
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
            && !plan.has_outages()
            && !results.points.iter().any(|point| point.is_borne(plan.objective))
        {
            text += "; none meets the limit on latency";
        }
        Headline::passed(
            pass,
            text + if plan.scenarios == [Scenario::Healthy]
                && !plan.counts_losses
                && plan.failovers.is_empty()
                && !plan.has_outages()
            {
                NO_FAULTS
            } else {
                ""
            },
        )
    }

    /// Why the whole comparison has tested too little, as a clause.
    fn untested(&self) -> Option<String> {
        let results = self.results;
        if results.missing.is_some() {
            return results.missing.clone();
        }
        if results.is_interrupted {
            return Some(format!("interrupted after {}", counted(results.rounds.into(), "round")));
        }
        if let Some(failure) = &results.failure {
            return Some(format!("ended early, since {failure}"));
        }
        let lacks_runs = results.failovers.len() < self.plan.failovers.len() * self.plan.rows.len()
            || self.plan.has_outages() && results.outages.is_empty();
        if results.rounds > 0 && lacks_runs {
            return Some("stopped before all outages were timed".to_owned());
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

    /// The standing of a configuration, given its points under one condition. An overloaded cluster may do too little for
    /// a test, so such points only count if there are no others.
    pub fn standing(&self, points: &[&Point]) -> Standing {
        let has_others = points.iter().any(|point| point.measured.bottleneck().is_none());
        let standings =
            points.iter().map(|point| (point.standing(self.plan), point.measured.bottleneck()));
        let counted = standings.filter(|(standing, bottleneck)| {
            *standing == Standing::Violated || bottleneck.is_none() || !has_others
        });
        let severity = |standing: &Standing| match standing {
            Standing::Unavailable => 0,
            Standing::NothingGuaranteed | Standing::Kept => 1,
            Standing::Inconclusive(_) => 2,
            Standing::Violated => 3,
        };
        counted.map(|(standing, _)| standing).max_by_key(severity).unwrap_or(Standing::Unavailable)
    }
}
