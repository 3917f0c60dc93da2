//! Compares the results of a benchmark with the JSON of an earlier one.

use serde::Serialize;
use serde_json::Value as Json;

use super::names::full_name;
use super::{Compared, millis_in_table, percent_in_table, rate};
use crate::campaigns::compare::{Capacity, Point, Results};
use crate::campaigns::statistics::Estimate;
use crate::output::report::counted;

/// A share of errors or stale reads must grow by at least this much.
const SHARE_LEAST: f64 = 0.01;

/// A latency that is so many times worse, or a share that is worse by so much, does not pass for being noisy.
const SUSPECT_FACTOR: f64 = 3.0;
const SUSPECT_SHARE: f64 = 0.05;

/// A figure that is worse: its name, both values, and whether their intervals are apart.
type Worse = (&'static str, String, String, bool);

/// An earlier comparison.
#[derive(Debug, Clone)]
pub(crate) struct Baseline {
    document: Json,
    /// By how much a latency may grow, or a rate fall, as a share.
    tolerance: f64,
}

/// A figure that has become worse.
#[derive(Debug, Clone, Serialize)]
pub(super) struct Regression {
    name: String,
    condition: &'static str,
    offered_rate: Option<f64>,
    figure: &'static str,
    before: String,
    now: String,
}

/// The differences from a baseline.
#[derive(Debug, Clone, Default)]
pub(crate) struct Regressions {
    pub(super) found: Vec<Regression>,
    /// The number of points that both have.
    compared: u64,
    /// Those that only this comparison has, or only the baseline.
    unmatched: [u64; 2],
    /// Why a regression could not have been seen, as a clause.
    pub(super) undecided: Option<String>,
}

fn estimate(json: &Json) -> Option<Estimate> {
    Some(Estimate {
        value: json["value"].as_f64()?,
        low: json["low"].as_f64()?,
        high: json["high"].as_f64()?,
    })
}

impl Baseline {
    /// Parses one, and checks that it has measured the same as this benchmark will. The error says what would be right.
    pub(crate) fn parse(
        text: &str,
        tolerance: f64,
        compared: Compared<'_>,
    ) -> Result<Self, String> {
        let document: Json = serde_json::from_str(text).unwrap_or_default();
        let (Some(load), Some(cells)) = (document["load"].as_str(), document["cells"].as_array())
        else {
            return Err("expected a file that `quorate compare --save` has written".to_owned());
        };
        let plan = compared.plan;
        let own = plan.rows.first().map(|row| compared.load(row)).unwrap_or_default();
        if load != own {
            return Err(format!("it has measured {load}; expected the same load: {own}"));
        }
        if document["simulated"] != plan.is_simulated() {
            return Err(
                "only one of the two is simulated; expected the same kind of cluster".to_owned()
            );
        }
        let first = Results::default().next_points(plan, &plan.scenarios);
        let has = |point: &Point| cells.iter().any(|cell| is_same(cell, &compared, point));
        if !first.iter().any(has) {
            let [name, condition] = ["name", "condition"]
                .map(|field| document["cells"][0][field].as_str().unwrap_or("-"));
            let offered = rate(document["cells"][0]["offered_rate"].as_f64().unwrap_or(0.0));
            return Err(format!(
                "it has none of these settings under the same condition at the same rate; expected one such as {name}, \
                 {condition}, {offered}/s"
            ));
        }
        Ok(Self { document, tolerance })
    }

    /// A figure has regressed if its intervals are apart, and it is worse by more than the tolerance.
    pub(crate) fn regressions(&self, compared: Compared<'_>) -> Regressions {
        let cells = self.document["cells"].as_array().map_or(&[][..], Vec::as_slice);
        let mut all = Regressions::default();
        for point in compared.results.points.iter().filter(|point| point.measured.runs() > 0) {
            let Some(cell) = cells.iter().find(|cell| is_same(cell, &compared, point)) else {
                all.unmatched[0] += 1;
                continue;
            };
            all.compared += 1;
            if point.measured.runs() < 2 || cell["rounds"].as_u64() < Some(2) {
                all.undecided = Some(
                    "a regression only shows with at least two rounds on both sides".to_owned(),
                );
            }
            let (name, condition) = (full_name(compared.row(point)), point.scenario.name());
            for (figure, before, now, is_apart) in
                self.worse(cell, point, compared.plan.rates.are_several())
            {
                if is_apart {
                    let (name, offered_rate) = (name.clone(), Some(point.rate));
                    all.found.push(Regression {
                        name,
                        condition,
                        offered_rate,
                        figure,
                        before,
                        now,
                    });
                } else {
                    all.undecided.get_or_insert(format!(
                        "{figure} went from {before} to {now} with {name}, but the rounds differ too much to call that a regression"
                    ));
                }
            }
        }
        all.unmatched[1] = (cells.len() as u64).saturating_sub(all.compared);
        all.found.extend(self.lower_rates(compared));
        all
    }

    /// The figures of a point that are worse than in a cell.
    fn worse(&self, cell: &Json, point: &Point, is_sweep: bool) -> Vec<Worse> {
        let (before, now) = (&cell["all"], &point.measured.all);
        let is_behind = [!cell["bottleneck"].is_null(), point.measured.bottleneck().is_some()];
        if is_sweep && is_behind.contains(&true) {
            // Beyond saturation, only the highest rate says something.
            return Vec::new();
        }
        let mut worse = Vec::new();
        if is_behind == [false, true] {
            let achieved = point.measured.throughput().map_or(0.0, |achieved| achieved.value);
            worse.push((
                "throughput",
                format!("{}/s", rate(point.rate)),
                format!("{}/s", rate(achieved)),
                true,
            ));
        }
        let fields = [
            ("read_ns", "p50_interval"),
            ("read_ns", "p99_interval"),
            ("write_ns", "p50_interval"),
            ("write_ns", "p99_interval"),
        ];
        let names = ["p50 of reads", "p99 of reads", "p50 of writes", "p99 of writes"];
        for ((name, (times, field)), now) in names.into_iter().zip(fields).zip(now.percentiles()) {
            if let Some((before, now)) = estimate(&before[times][field]).zip(now)
                && (now.low > before.high || now.value > SUSPECT_FACTOR * before.high)
                && now.value > before.value * (1.0 + self.tolerance)
            {
                worse.push((
                    name,
                    format!("{} ms", millis_in_table(before.value)),
                    format!("{} ms", millis_in_table(now.value)),
                    now.low > before.high,
                ));
            }
        }
        let failed = |ok: Estimate| Estimate {
            value: 1.0 - ok.value,
            low: 1.0 - ok.high,
            high: 1.0 - ok.low,
        };
        let errors =
            (estimate(&before["availability"]).map(failed), now.availability().map(failed));
        for (name, (before, now)) in
            [("errors", errors), ("stale reads", (estimate(&before["stale"]), now.stale()))]
        {
            if let Some((before, now)) = before.zip(now)
                && (now.low > before.high || now.value > before.high + SUSPECT_SHARE)
                && now.value > before.value * (1.0 + self.tolerance) + SHARE_LEAST
            {
                worse.push((
                    name,
                    percent_in_table(before.value),
                    percent_in_table(now.value),
                    now.low > before.high,
                ));
            }
        }
        worse
    }

    /// The configurations that now fail at a rate well below the one that they have borne.
    fn lower_rates(&self, compared: Compared<'_>) -> Vec<Regression> {
        let (plan, rates) = (compared.plan, self.document["highest_rates"].as_array());
        let limit = &self.document["limit"];
        let limit = limit["latency_ns"].as_u64().zip(limit["quantile"].as_f64());
        let is_alike = plan.rates.are_several()
            && limit == plan.objective.map(|one| (one.latency, one.quantile));
        let lower = |entry: &Json| {
            let row = plan.rows.iter().position(|row| entry["name"] == full_name(row))?;
            let scenario =
                plan.scenarios.iter().find(|scenario| entry["condition"] == scenario.name())?;
            let (before, now) = (
                entry["rate"].as_f64()?,
                Capacity::of(&compared.results.of(row, *scenario), plan.objective),
            );
            (now.failed_at? * (1.0 + self.tolerance) < before).then(|| Regression {
                name: full_name(&plan.rows[row]),
                condition: scenario.name(),
                offered_rate: None,
                figure: "highest rate",
                before: format!("{}/s", rate(before)),
                now: format!("{}/s", rate(now.rate.unwrap_or(0.0))),
            })
        };
        rates.into_iter().flatten().filter(|_| is_alike).filter_map(lower).collect()
    }
}

fn is_same(cell: &Json, compared: &Compared<'_>, point: &Point) -> bool {
    cell["name"] == full_name(compared.row(point))
        && cell["condition"] == point.scenario.name()
        && cell["offered_rate"]
            .as_f64()
            .is_some_and(|offered| (offered / point.rate - 1.0).abs() < 1e-3)
}

impl Regressions {
    /// The headline, if anything has regressed.
    pub(super) fn headline(&self) -> Option<String> {
        let Regression { name, figure, before, now, .. } = self.found.first()?;
        let more = match self.found.len() - 1 {
            0 => String::new(),
            more => format!(", and {more} more"),
        };
        Some(format!("Regression: {figure} went from {before} to {now} with {name}{more}"))
    }

    /// A summary, and a line for each regression.
    pub(super) fn lines(&self) -> Vec<String> {
        let found = if self.found.is_empty() {
            if self.undecided.is_some() { "no certain regression" } else { "no regression" }
                .to_owned()
        } else {
            counted(self.found.len() as u64, "regression")
        };
        let unmatched = match self.unmatched {
            [0, 0] => String::new(),
            [new, old] => {
                format!("; not compared: {new} that it lacks, and {old} that only it has")
            }
        };
        let summary = format!("Baseline: {found} in {}{unmatched}.", counted(self.compared, "row"));
        let line =
            |Regression { name, condition, offered_rate, figure, before, now }: &Regression| {
                let at = offered_rate
                    .map(|offered| format!(", {}/s", rate(offered)))
                    .unwrap_or_default();
                format!("- {name}, {condition}{at}: {figure} went from {before} to {now}")
            };
        std::iter::once(summary).chain(self.found.iter().map(line)).collect()
    }
}
