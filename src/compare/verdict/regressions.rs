//! Holds a comparison against its baseline, or against its first build.

use quorate_harness::support::wording::{counted, percent_as_option};
use quorate_run::support::machine;
use quorate_workload::guarantee::LatencyLimit;
use serde::Serialize;

use super::names::full_name;
use super::{Baseline, Compared, millis_in_table, percent_in_table, rate};
use crate::{Capacity, Check, Figure, Gate, Outcome, P99_OPERATIONS, Point, Rates, Scenario};

/// If others used so much more or less of the machine than for the baseline, that may be the cause of a change, or hide one.
const LOAD_DIFFERENCE: f64 = 0.15;

/// A figure that has become worse.
#[derive(Debug, Clone, Serialize)]
pub struct Regression {
    pub name: String,
    pub condition: &'static str,
    pub offered_rate: Option<f64>,
    pub figure: &'static str,
    pub before: String,
    pub now: String,
}

/// The checks of one point.
#[derive(Debug, Clone)]
pub struct Gated {
    pub name: String,
    pub condition: &'static str,
    pub rate: f64,
    pub checks: Vec<Check>,
}

/// The differences from a baseline, or from the first build.
#[derive(Debug, Clone, Default)]
pub struct Regressions {
    pub found: Vec<Regression>,
    /// Why it neither passes nor fails, as a clause.
    pub undecided: Option<String>,
    pub points: Vec<Gated>,
    /// What the rows were held against.
    pub against: String,
    pub tolerance: f64,
    pub notes: Vec<String>,
    /// Whether the baseline has rows that were not measured.
    pub lacks_rows: bool,
}

pub fn value(figure: Figure, value: f64) -> String {
    match figure.is_latency() {
        _ if value.is_nan() => "none".to_owned(),
        true => format!("{} ms", millis_in_table(value)),
        false => percent_in_table(value),
    }
}

/// A change in percent for a latency, and in percentage points for a share.
pub fn change(figure: Figure, change: f64) -> String {
    match change * 100.0 {
        percent if !percent.is_finite() => "?".to_owned(),
        1000.0.. => ">+999%".to_owned(),
        percent if figure.is_latency() => format!("{:+.0}%", percent.round() + 0.0),
        points => format!("{:+.1}", (points * 10.0).round() / 10.0 + 0.0),
    }
}

/// Why the figure that has risen the most is undecided, as a clause.
fn undecided(points: &[Gated], has_baseline: bool) -> Option<String> {
    let all =
        points.iter().flat_map(|point| point.checks.iter().map(move |check| (&point.name, check)));
    let open = all.filter(|(_, check)| check.outcome == Outcome::Undecided);
    let (name, check) =
        open.max_by(|one, other| one.1.change.value.total_cmp(&other.1.change.value))?;
    // A baseline gets no further rounds, so its own noise stays.
    let helps =
        if has_baseline { "save the baseline with more --rounds" } else { "try more --rounds" };
    let why = match check {
        Check { is_thin: true, .. } => format!(
            "a p99 is only judged with at least {P99_OPERATIONS} such operations in each round (see --ops or --duration)"
        ),
        Check { is_drift: true, .. } => {
            "the speed of this machine has changed, too; two builds in one run avoid that"
                .to_owned()
        }
        _ if check.change.high.is_finite() => {
            format!(
                "the rounds differ so much that a rise beyond the tolerance is not ruled out; {helps}"
            )
        }
        _ => "a gate needs two rounds on both sides".to_owned(),
    };
    let [before, now] = [check.old, check.new].map(|it| value(check.figure, it));
    Some(format!("{} went from {before} to {now} with {name}, but {why}", check.figure.name()))
}

impl Regressions {
    /// `None` if the comparison has no gate.
    pub fn of(compared: Compared<'_>, baseline: Option<&Baseline>) -> Option<Self> {
        let Compared { plan, results, .. } = compared;
        let gate = plan.gate.as_ref()?;
        let against = plan.rows.first()?.build.clone().unwrap_or_else(|| "the baseline".to_owned());
        let mut all = Self { against, tolerance: gate.tolerance, ..Self::default() };
        let is_old =
            |point: &Point| baseline.is_none() && compared.row(point).build == plan.rows[0].build;
        for point in
            results.points.iter().filter(|point| point.measured.runs() > 0 && !is_old(point))
        {
            all.add(compared, gate, point);
        }
        for scenario in plan.scenarios.iter().filter(|_| plan.rates.are_several()) {
            for row in 0..plan.rows.len() {
                all.add_highest_rate(compared, baseline, (row, *scenario));
            }
        }
        all.undecided = all.undecided.or_else(|| undecided(&all.points, baseline.is_some()));
        if all.points.is_empty() {
            all.undecided
                .get_or_insert(format!("no figure could be compared with {}", all.against));
        }
        if all.points.iter().flat_map(|it| &it.checks).any(|it| it.is_thin) {
            all.notes.push(format!(
                "A p99 is only gated with {P99_OPERATIONS} such operations in each round."
            ));
        }
        baseline.inspect(|baseline| all.add_circumstances(compared, baseline));
        Some(all)
    }

    fn add(&mut self, compared: Compared<'_>, gate: &Gate, point: &Point) {
        let (plan, is_sweep) = (compared.plan, compared.plan.rates.are_several());
        let (name, condition, new) =
            (full_name(compared.row(point)), point.scenario.name(), point.measured.figures());
        let Some(old) = gate.old(plan, point, &compared.results.points) else {
            // A sweep chooses its rates by what it finds.
            if !is_sweep
                || gate
                    .earlier
                    .iter()
                    .all(|it| (it.row, it.scenario) != (point.row, point.scenario))
                    && plan.in_first_build(point.row).is_none()
            {
                self.undecided.get_or_insert(format!(
                    "{} has no figures for {name}, {condition}",
                    self.against
                ));
            }
            return;
        };
        if let Some(figure) = new.latency_missing_in(&old).filter(|_| !is_sweep) {
            let (against, figure) = (&self.against, figure.name());
            self.undecided
                .get_or_insert(format!("{against} has no {figure} for {name}, {condition}"));
        }
        let regression = |figure, before, now| Regression {
            name: name.clone(),
            condition,
            offered_rate: Some(point.rate),
            figure,
            before,
            now,
        };
        if new.is_behind && !old.is_behind && !is_sweep {
            let achieved = point.measured.throughput().map_or(0.0, |achieved| achieved.value);
            self.found.push(regression(
                "throughput",
                format!("{}/s", rate(point.rate)),
                format!("{}/s", rate(achieved)),
            ));
        }
        let checks = gate.checks(&old, &new, is_sweep);
        let failed = checks.iter().filter(|it| it.outcome == Outcome::Failed);
        self.found.extend(failed.map(|it| {
            regression(it.figure.name(), value(it.figure, it.old), value(it.figure, it.new))
        }));
        self.points.extend((!checks.is_empty()).then_some(Gated {
            name,
            condition,
            rate: point.rate,
            checks,
        }));
    }

    /// The highest rate has regressed if a rate fails that is well below the old one. It passes if it is about as high.
    fn add_highest_rate(
        &mut self,
        compared: Compared<'_>,
        baseline: Option<&Baseline>,
        (row, scenario): (usize, Scenario),
    ) -> Option<()> {
        let (plan, condition) = (compared.plan, scenario.name());
        let capacity =
            |row: usize| Capacity::of(&compared.results.of(row, scenario), plan.objective);
        let (name, now) = (full_name(&plan.rows[row]), capacity(row));
        let old = match baseline {
            Some(old)
                if old.limit.map(|it| {
                    (LatencyLimit { read: it.read_ns, write: it.write_ns }, it.quantile)
                }) != plan.objective.map(|it| (it.latency, it.quantile)) =>
            {
                self.undecided
                    .get_or_insert("the baseline has another limit on latency".to_owned());
                return None;
            }
            Some(old) => {
                let found = old
                    .highest_rates
                    .iter()
                    .find(|it| it.name == name && it.condition == condition)?;
                Capacity { rate: found.rate, failed_at: found.failed_at }
            }
            None => capacity(plan.in_first_build(row)?),
        };
        let (most, highest) = (old.rate?, now.rate.unwrap_or(0.0));
        let least = most / (1.0 + self.tolerance);
        let [before, new] = [most, highest].map(|it| format!("{}/s", rate(it)));
        let doubt = match now.failed_at {
            Some(failed) if failed < least => {
                self.found.push(Regression {
                    name,
                    condition,
                    offered_rate: None,
                    figure: "highest rate",
                    before,
                    now: new,
                });
                return Some(());
            }
            Some(_) if highest < least => format!(
                "the highest rate went from {before} to {new} with {name}, which is within one step of the sweep"
            ),
            None if highest < least => {
                self.lacks_rows = true;
                format!("{name} sustained {before} before, but was only measured up to {new}")
            }
            _ if baseline.is_some()
                && old.failed_at.is_none()
                && now.failed_at.unwrap_or(highest) > most * 1.001 =>
            {
                format!("the baseline has only measured {name} up to {before}")
            }
            _ => return None,
        };
        self.undecided.get_or_insert(doubt);
        Some(())
    }

    /// Another machine, or another load on it, may be the cause of a change.
    fn add_circumstances(&mut self, compared: Compared<'_>, baseline: &Baseline) {
        let Compared { plan, results, .. } = compared;
        // A sweep chooses its rates by what it finds, so only its rows count.
        let gone = match plan.rates {
            Rates::Sweep { .. } => {
                baseline.highest_rates.len().saturating_sub(plan.rows.len() * plan.scenarios.len())
            }
            _ => baseline.cell_count().saturating_sub(results.points.len()),
        };
        self.lacks_rows |= gone > 0;
        if gone > 0 {
            self.notes
                .push(format!("Only the baseline has {}.", counted(gone as u64, "further row")));
        }
        if let Some(other) = baseline
            .machine
            .as_ref()
            .filter(|it| !plan.is_simulated() && **it != machine::description())
        {
            self.notes.push(format!(
                "The baseline is from another machine: {other}. Two builds in one run avoid that."
            ));
        }
        let Some((before, now)) = baseline.machine_load.zip(results.machine_load()) else { return };
        let loads = format!(
            "other work kept {:.0}% of this machine busy, and {:.0}% for the baseline",
            now * 100.0,
            before * 100.0
        );
        // A full machine looks the same however much work waits. Only the bounds of latencies allow for that.
        let is_starved =
            now > 1.0 - LOAD_DIFFERENCE && self.found.iter().all(|it| it.figure == "throughput");
        if (now - before > LOAD_DIFFERENCE || is_starved) && !self.found.is_empty() {
            self.undecided = Some(format!("{}, but {loads}", self.found[0].clause()));
            self.found.clear();
            let failed = self
                .points
                .iter_mut()
                .flat_map(|it| &mut it.checks)
                .filter(|it| it.outcome == Outcome::Failed);
            failed.for_each(|check| check.outcome = Outcome::Undecided);
        } else if before - now > LOAD_DIFFERENCE {
            self.undecided = Some(format!("{loads}, which could hide a regression"));
        }
    }

    pub fn outcome(&self) -> Outcome {
        match (self.found.is_empty(), &self.undecided) {
            (false, _) => Outcome::Failed,
            (true, Some(_)) => Outcome::Undecided,
            (true, None) => Outcome::Passed,
        }
    }

    /// The headline, if anything has regressed.
    pub(crate) fn headline(&self) -> Option<String> {
        let more = match self.found.len().checked_sub(1)? {
            0 => String::new(),
            more => format!(", and {more} more"),
        };
        Some(format!("Regression: {}{more}", self.found[0].clause()))
    }

    /// The result as a clause.
    pub fn summary(&self) -> String {
        let found = match (self.found.len(), &self.undecided) {
            (0, None) => "no regression".to_owned(),
            (0, Some(_)) => "no answer".to_owned(),
            (count, _) => counted(count as u64, "regression"),
        };
        let (rows, tolerance) =
            (counted(self.points.len() as u64, "row"), percent_as_option(self.tolerance));
        let has_thin =
            self.points.iter().flat_map(|it| &it.checks).any(|it| it.outcome == Outcome::NotGated);
        let thin = if has_thin { "; a p99 of too few operations was not gated" } else { "" };
        let gone =
            if self.lacks_rows { "; some rows of the baseline were not measured" } else { "" };
        format!(
            "{found} in {rows}, against {} with a tolerance of {tolerance}{thin}{gone}",
            self.against
        )
    }
}

impl Regression {
    pub fn clause(&self) -> String {
        format!("{} went from {} to {} with {}", self.figure, self.before, self.now, self.name)
    }
}

impl Compared<'_> {
    /// What a gate with this tolerance could tell with these results as its baseline, as sentences.
    pub fn as_baseline(&self, tolerance: f64) -> String {
        let gate =
            Gate { tolerance, looks: 3, points: self.results.points.len(), ..Gate::default() };
        let own = |point: &Point| {
            gate.checks(
                &point.measured.figures(),
                &point.measured.figures(),
                self.plan.rates.are_several(),
            )
        };
        let checks: Vec<Check> = self
            .results
            .points
            .iter()
            .flat_map(own)
            .filter(|it| it.outcome != Outcome::NotGated)
            .collect();
        let detectable = checks
            .iter()
            .filter(|it| it.figure.is_latency())
            .map(|it| it.detectable)
            .fold(0.0, f64::max);
        if checks.is_empty() || !detectable.is_finite() {
            return "it has too few rounds for a gate".to_owned();
        }
        let text = format!(
            "against it, the noisiest latency that is gated would fail from {}",
            change(Figure::ReadMedian, detectable)
        );
        if checks.iter().all(|it| it.outcome == Outcome::Passed) {
            return text;
        }
        format!(
            "{text}. Its rounds differ so much that even equal figures may not pass; give it more or longer rounds"
        )
    }
}
