//! Which row is recommended and why, and why each other row lost.

use std::ops::Deref;

use quorate_compare::ranking::Loss;
use quorate_compare::verdict::{Choice, Compared, Of, READS, WRITES, reasons};
use quorate_compare::{Placed, Point, Scenario};
use quorate_databases::settings::{DatabaseSetting, Value};
use quorate_harness::support::time::{Nanos, show_duration};
use quorate_harness::support::wording::{percent_as_option, percentile, sentence};
use quorate_run::answer::{Facts, Rank};
use quorate_workload::guarantee::Missed;

use super::{millis_in_table, percent_in_table, rate};
use crate::report::ranking::{OWN_REQUIREMENTS, trade_offs, why_behind, why_first};
use crate::report::required;

/// The share of errors that a recommendation mentions.
const ERRORS_LEAST: f64 = 0.01;

/// Puts a choice into words.
pub(super) struct ChoiceReport<'r>(pub(super) Choice<'r>);

impl<'r> Deref for ChoiceReport<'r> {
    type Target = Choice<'r>;

    fn deref(&self) -> &Self::Target {
        &self.0
    }
}

impl ChoiceReport<'_> {
    /// Why the first row won, and what was required.
    pub(super) fn facts(&self) -> Facts {
        let (mut facts, plan) = (Facts::default(), self.compared.plan);
        let stale = plan
            .demands
            .staleness
            .map(|most| format!("at most {} of reads stale", percent_as_option(most)));
        let latency = plan.objective.map(|limit| {
            format!("at most {} at {}", limit.latency.in_words(), percentile(limit.quantile))
        });
        let downtime = plan
            .demands
            .downtime
            .map(|most| format!("at most {} without writes", show_duration(most)));
        let limits = [latency, stale, downtime].into_iter().flatten().collect();
        let wanted = [required(&plan.requirements()), limits].concat().join("; ");
        let Some(best) = self.best() else {
            let none = if plan.rows.iter().any(quorate_compare::Row::is_weakened_by_faults) {
                "use none of these: with each, the faults of the workload let reads miss acknowledged writes"
            } else {
                "use none of these: with each, reads can miss acknowledged writes. R + W > N prevents that"
            };
            let is_too_slow = |it: &Placed| it.entry.missed.contains(&Missed::Latency);
            let is_weak = self.ranking.len() > 1
                && self.unmet().or_else(|| self.open_question()).is_none()
                && !is_too_slow(&self.ranking[0]);
            if is_weak {
                facts.entry(Rank::Decides, "advice", &sentence(none));
            }
            if plan.demands.is_gate() {
                facts.entry(Rank::Decides, "required", &sentence(&wanted));
            }
            return facts;
        };
        let point = self.compared.results.of(best.row, plan.scenarios[0])[0];
        let is_behind = point.measured.bottleneck().map(|_| {
            "it could not keep up with this load, so its times are mostly spent in queues"
                .to_owned()
        });
        let warnings =
            plan.rows[best.row].answer.iter().flat_map(|it| it.guarantee.warnings.clone());
        if self.open_question().is_none() {
            facts.entry(Rank::Decides, "why", &sentence(&self.why().unwrap_or_default()));
            let name = |place: usize| self.compared.name(self.ranking[place].row);
            facts.append(trade_offs(&self.entries(), &name));
        }
        facts.entry(Rank::Decides, "required", &sentence(&wanted));
        let is_ranked_by_errors = Self::failed_share(point).is_some();
        facts.entry(
            Rank::Decides.only_if(is_ranked_by_errors),
            "speed",
            &self.speed(best, point).unwrap_or_default(),
        );
        facts.entry(
            Rank::Weakens,
            "only with",
            &self.further_settings(best.row).unwrap_or_default(),
        );
        let mut hint = OWN_REQUIREMENTS.to_owned();
        let row = &plan.rows[best.row];
        if row.answer.is_some() && (row.workload.is_real() || row.workload.like.is_some()) {
            hint += " The command `recommend` also tries the settings that are not compared here.";
        }
        if !best.reasons.is_empty() {
            facts.entry(Rank::Decides, "note", &hint);
        }
        // A table of outages says more about faults.
        facts.entries(
            Rank::Weakens.only_if(!plan.has_outages() || plan.is_real()),
            "faults",
            &self.errors(best.row),
        );
        facts.sentences(
            Rank::Weakens,
            "caveat",
            &is_behind.into_iter().chain(warnings).collect::<Vec<_>>(),
        );
        facts
    }

    /// Why the recommended row won, as a clause.
    pub(super) fn why(&self) -> Option<String> {
        let (alone, so_near) = match self.best()?.reasons[..] {
            [] => ("it alone meets the requirements", "meet the requirements"),
            _ => (
                "no setting meets all requirements, and this one comes nearest",
                "come nearest to the requirements",
            ),
        };
        Some(why_first(&self.entries(), so_near).unwrap_or_else(|| alone.to_owned()))
    }

    /// The figure that decided, and the medians that it consists of.
    fn speed(&self, best: &Placed, point: &Point) -> Option<String> {
        let plan = self.compared.plan;
        let wait = millis_in_table(best.entry.wait?.value);
        let medians = [(READS, "reads"), (WRITES, "writes")]
            .map(|(times, name)| Some(format!("{name} {}", self.median(point, times)?)));
        let medians = medians.into_iter().flatten().collect::<Vec<_>>().join(", ");
        let failures = if Self::failed_share(point).is_some() {
            ", in which a failed operation counts as a timeout"
        } else {
            ""
        };
        let text = format!(
            "the medians are: {medians} ({}). Rows are ranked by their weighted mean{failures}: {wait} ms.",
            point.scenario.name()
        );
        Some(match best.entry.capacity {
            most if plan.rates.are_several() && most > 0.0 && most < f64::MAX => {
                format!("it sustains {}/s; at {}/s, {text}", rate(most), rate(point.rate))
            }
            _ => text,
        })
    }

    /// Why a row is not the recommended one, as a clause.
    pub(super) fn lost(&self, row: usize) -> Option<String> {
        if self.best().is_none() {
            return self.unmet().and(self.of(row).map(reasons));
        }
        let (best, own) = (self.best().filter(|best| best.row != row)?, self.of(row)?);
        let (first, entry, rows) = (&best.entry, &own.entry, &self.compared.plan.rows);
        let is_twin = self.compared.plan.is_simulated()
            && rows[row].workload.config == rows[best.row].workload.config;
        Some(match entry.loss(first) {
            Loss::Misses(missed) => own.reasons.iter().find(|(it, _)| *it == missed)?.1.clone(),
            Loss::Stale => "it guarantees no more, and had stale reads".to_owned(),
            Loss::Tied if is_twin && entry.safety == first.safety => {
                "the simulator cannot tell it from the recommended row".to_owned()
            }
            _ => why_behind(entry, first),
        })
    }

    /// The settings of a real cluster that are neither defaults of its database nor in the name of the row. Without
    /// them, the recommended setting may guarantee less.
    fn further_settings(&self, place: usize) -> Option<String> {
        let row = self.compared.plan.row(place);
        let answer = row.answer.as_ref().filter(|_| self.compared.plan.is_real())?;
        let (choice, name) = (answer.guarantee.config.choice().ok()?, self.compared.name(place));
        let is_further = |(setting, value): &(&DatabaseSetting, &Value)| {
            setting.written.ends_with('=')
                && !matches!(setting.option, "read" | "write")
                && **value != setting.default_for(choice.n())
                && !name.contains(setting.written)
        };
        let all = choice.system.settings.iter().zip(&choice.values).filter(is_further);
        let all: Vec<String> = all.map(|(setting, value)| setting.show(*value)).collect();
        (!all.is_empty()).then(|| {
            format!(
                "{}, as in the measured cluster; the database's default differs",
                all.join(", ")
            )
        })
    }

    /// The share of all operations that failed; `None` if it is not worth mentioning.
    fn failed_share(point: &Point) -> Option<f64> {
        Some(1.0 - point.measured.all.availability()?.value).filter(|share| *share >= ERRORS_LEAST)
    }

    /// A sentence for each condition under which operations of a row have failed. Each share is of the whole run, so the
    /// sentence says for how much of it the fault lasted.
    fn errors(&self, row: usize) -> Vec<String> {
        let Compared { plan, results, .. } = self.compared;
        let sentence = |scenario: &Scenario| {
            let share = percent_in_table(Self::failed_share(results.of(row, *scenario).first()?)?);
            let condition = scenario.about(plan.is_real().then_some("one node"));
            Some(match scenario {
                Scenario::Healthy => {
                    format!("Even without faults, {share} of all operations failed.")
                }
                Scenario::Partitioned if plan.is_simulated() => format!(
                    "With {}, {share} of all operations failed in runs in which {condition}. Its clients do not switch to another node.",
                    self.compared.name(row)
                ),
                _ => format!(
                    "With {}, {share} of all operations failed in runs in which {condition}.",
                    self.compared.name(row)
                ),
            })
        };
        plan.scenarios.iter().filter_map(sentence).collect()
    }

    /// The median latency; with clients in several zones, those of the fastest and the slowest zone.
    fn median(&self, point: &Point, times: Of) -> Option<String> {
        let show = |time: Nanos| format!("{} ms", millis_in_table(time as f64));
        let zones = self.compared.row(point).zones.iter().zip(&point.measured.zones);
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
}
