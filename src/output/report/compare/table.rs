//! A comparison as a table of at most 80 columns.

use std::fmt::Write;

use quorate_compare::verdict::row_name;
use quorate_compare::{ClientStats, Point, Rates, Scenario, Standing, stale_bound};
use quorate_harness::support::statistics::Estimate;

use super::choice::ChoiceReport;
use super::names::troubles;
use super::{ComparisonReport, margin, millis_in_table, percent_in_table, percentile, rate, shown};
use crate::report::{counted, entry, entry_at, wrap};

/// The width of the first column, and of the whole table.
const NAME: usize = 20;
const WIDTH: usize = 80;
/// The indentation of remarks on a row.
const REMARK: usize = 6;

impl ComparisonReport<'_> {
    /// All figures, with a table for each condition.
    pub(super) fn in_full(&self) -> String {
        let mut out = String::new();
        for scenario in &self.plan.scenarios {
            out += &self.section(*scenario);
        }
        let tight = if self.results.is_tight { "" } else { " More --rounds make them narrower." };
        let notes = format!("The ranges after ± are 95 % confidence intervals.{tight}");
        out.push('\n');
        let legend = [
            ("±", &*notes),
            (
                "share",
                "The share of stale reads. After <, none was seen, and this is the upper bound.",
            ),
            ("age", "How long such a value had been out of date (p99)."),
            (
                "*",
                "Each other row is slower than this one or more often stale, or equal in both. The star does not recommend the row.",
            ),
        ];
        let is_broken =
            self.results.points.iter().any(|point| point.standing(self.plan) == Standing::Violated);
        for (sign, meaning) in
            legend.into_iter().chain(is_broken.then_some(("!", "The row violated its guarantee.")))
        {
            entry_at(&mut out, REMARK + 1, sign, meaning);
        }
        out.extend(self.visibility_note().map(|note| wrap(&note, 0, 2)));
        out
    }

    /// What would be measured.
    pub fn plan_as_text(&self) -> String {
        let (plan, mut out) = (self.plan, String::new());
        let Some(row) = plan.rows.first() else { return out };
        if let Some(existing) = row.workload.existing() {
            entry(&mut out, "connect", &format!("to {}, and discover its members", existing.url));
            let home = existing.real.system.test_data.map_or("", |data| data.home());
            entry(
                &mut out,
                "create",
                &format!("{home}; remove this at the end, and write no other data"),
            );
        }
        let names = |places: std::ops::Range<usize>| {
            places.map(|place| self.name(place)).collect::<Vec<_>>().join("; ")
        };
        entry(&mut out, "measure", &names(0..plan.rows.len()));
        let conditions: Vec<&str> = plan.scenarios.iter().map(|scenario| scenario.name()).collect();
        entry(&mut out, "conditions", &conditions.join(", "));
        if plan.counts_losses {
            entry(
                &mut out,
                "lost writes",
                "a further run of each configuration, in which a node fails",
            );
        }
        for kind in &plan.failovers {
            let text = format!(
                "{}: a further run of each configuration, with {}",
                kind.name(),
                counted(plan.failover_count.into(), "failover")
            );
            entry(&mut out, "failovers", &text);
        }
        entry(&mut out, "load", &self.load(row));
        let preloading = plan
            .preload
            .and_then(|preload| preload.rate)
            .map(|most| format!("at most {} writes per second", rate(most)));
        for (label, text) in
            [("preloading", preloading), ("defaults", self.defaults()), ("shards", self.shards())]
        {
            if let Some(text) = text {
                entry(&mut out, label, &text);
            }
        }
        let rates = match &plan.rates {
            Rates::Usual => rate(plan.usual_rate(row)),
            Rates::These(rates) => {
                rates.iter().map(|one| rate(*one)).collect::<Vec<_>>().join(", ")
            }
            Rates::Sweep { to, .. } => format!("doubling until saturation, up to {}", rate(*to)),
        };
        entry(&mut out, "rate", &format!("{rates} operations per second"));
        if let Some(limit) = plan.objective {
            entry(
                &mut out,
                "limit",
                &format!("{} within {}", percentile(limit.quantile), limit.latency.in_words()),
            );
        }
        let runs =
            plan.run_count().map_or_default(|count| format!(", {} in all", counted(count, "run")));
        entry(&mut out, "rounds", &format!("{}{runs}", plan.rounds));
        out
    }

    fn section(&self, scenario: Scenario) -> String {
        let mut out = format!(
            "\n{}",
            wrap(&format!("{}: {}", scenario.name(), self.condition(scenario)), 0, 2)
        );
        let measure = if self.plan.is_simulated() { "simulated" } else { "measured" };
        let _ = writeln!(
            out,
            "{measure:NAME$}{:>16}{:>16}{:>28}",
            "reads, ms", "writes, ms", "stale reads"
        );
        out += &line("", &["p50", "p99", "p50", "p99"], &["ops/s", "errors", "share", "age/ms"]);
        let choice = (scenario == self.plan.scenarios[0]).then(|| ChoiceReport(self.choice()));
        for group in self.groups() {
            out += &wrap(&group.name, 0, 2);
            for row in group.rows {
                out += &self.rows(&self.results.of(row, scenario));
                if choice.as_ref().is_some_and(|choice| choice.row() == Some(row)) {
                    out += &wrap("recommended", REMARK, REMARK);
                }
                let lost = choice.as_ref().and_then(|choice| choice.lost(row));
                out.extend(
                    lost.map(|why| wrap(&format!("not recommended: {why}"), REMARK, REMARK + 2)),
                );
            }
        }
        out + &self.below(scenario)
    }

    /// The highest rates and the ties of a condition.
    fn below(&self, scenario: Scenario) -> String {
        let mut out = String::new();
        if let Some((heading, capacities)) = self.capacities(scenario) {
            let _ = writeln!(out, "{heading}:");
            for (row, capacity) in capacities {
                out += &wrap(&format!("{}: {capacity}", self.name(row)), 2, 4);
            }
        }
        out + &self.ties(scenario).map_or_default(|ties| wrap(&ties, 0, 2))
    }

    /// The lines of a configuration: one for each rate, or for each zone, or a single one.
    fn rows(&self, points: &[&Point]) -> String {
        let Some(first) = points.first() else { return String::new() };
        let row = self.row(first);
        let sign = match (self.standing(points), first.is_best) {
            (Standing::Violated, _) => '!',
            (_, true) => '*',
            _ => ' ',
        };
        let name = format!("{sign} {}", row_name(row));
        let bound = stale_bound(&row.workload, first.scenario).filter(|most| *most > 0.0);
        let bound =
            bound.map(|most| format!("; at most {} stale in theory", percent_in_table(most)));
        let verdict = self.verdict(points) + &bound.unwrap_or_default();
        if let Some(why) = row.untimed {
            let remarks = [
                format!("not modelled, so without figures: {why}"),
                format!("in that simulation, {}", self.verdict(points)),
            ];
            return wrap(&name, 0, 4) + &remarks.map(|it| wrap(&it, REMARK, REMARK + 2)).concat();
        }
        let is_single = points.len() == 1 && row.zones.is_empty();
        let mut out = if is_single { String::new() } else { wrap(&name, 0, 4) };
        for point in points {
            let name = if is_single { name.clone() } else { format!("    {}/s", rate(point.rate)) };
            if points.len() > 1 || is_single {
                out += &self.lines_of(&name, point, &point.measured.all, Some(point));
                out += &predicted(point.predicted.as_ref().map(|model| &model.all));
            } else {
                out += &self.zones(point);
            }
            out.extend(
                troubles(self.row(point), point)
                    .iter()
                    .map(|trouble| wrap(trouble, REMARK, REMARK + 2)),
            );
        }
        // The verdict joins the intervals if there is room.
        let last = out.lines().last().unwrap_or_default().chars().count();
        if out.ends_with("%\n")
            && is_single
            && last <= NAME + 32
            && NAME + 34 + verdict.chars().count() <= WIDTH
        {
            out.pop();
            return format!("{out}{:1$}{verdict}\n", "", NAME + 34 - last);
        }
        out + &wrap(&verdict, REMARK, REMARK + 2)
    }

    /// A line for each zone that has clients.
    fn zones(&self, point: &Point) -> String {
        let row = self.row(point);
        let mut out = String::new();
        for (zone, seen) in row.zones.iter().zip(&point.measured.zones) {
            if seen.availability().is_some() {
                out += &self.lines_of(&format!("    {}", zone.name), point, seen, None);
                out += &predicted(point.predicted_in(row, &zone.name));
            }
        }
        out
    }
}

fn line(name: &str, times: &[impl AsRef<str>], others: &[impl AsRef<str>]) -> String {
    let mut out = match name.chars().count() {
        ..=NAME => format!("{name:NAME$}"),
        _ => format!("{}{:NAME$}", wrap(name, 0, 4), ""),
    };
    out.extend(times.iter().map(|time| format!("{:>8}", time.as_ref())));
    out.extend(others.iter().map(|other| format!(" {:>6}", other.as_ref())));
    out.trim_end().to_owned() + "\n"
}

impl ComparisonReport<'_> {
    /// The latencies and the other figures of some clients. `all` is the point if these are all of its clients.
    pub(super) fn cells_of(
        &self,
        point: &Point,
        seen: &ClientStats,
        all: Option<&Point>,
    ) -> [[String; 4]; 2] {
        let value = |estimate: Option<Estimate>| estimate.map(|estimate| estimate.value);
        let percentiles = seen.percentiles();
        let count = |seen: &ClientStats| (seen.reads.count() + seen.writes.count()) as f64;
        let share = all.map_or_else(|| count(seen) / count(&point.measured.all).max(1.0), |_| 1.0);
        let others = [
            shown(value(point.measured.throughput()).map(|all| all * share), rate),
            shown(value(seen.availability()).map(|ok| 1.0 - ok), percent_in_table),
            self.stale_share(point, seen),
            shown(seen.ages.quantile(0.99).map(|age| age as f64), millis_in_table),
        ];
        [percentiles.map(|time| shown(value(time), millis_in_table)), others]
    }

    /// The same as a line, and a line with their intervals.
    fn lines_of(
        &self,
        name: &str,
        point: &Point,
        seen: &ClientStats,
        all: Option<&Point>,
    ) -> String {
        let [times, others] = self.cells_of(point, seen, all);
        let mut out = line(name, &times, &others);
        let margins = seen.percentiles().map(margin);
        if margins.iter().any(|margin| !margin.is_empty()) {
            out += &line("", &margins, &[""]);
        }
        out
    }
}

fn predicted(seen: Option<&ClientStats>) -> String {
    let Some(seen) = seen else { return String::new() };
    let [reads, writes] = [&seen.reads, &seen.writes]
        .map(|times| shown(times.quantile(0.5).map(|time| time as f64), millis_in_table));
    line("      predicted", &[reads, String::new(), writes], &[""])
}
