//! Results as text, JSON, HTML and SVG.

use quorate_checker::{Certificate, Footing, KeyResult};
use quorate_harness::promise::Promise;
use quorate_harness::quorum::Explanation;
use quorate_harness::renamed;
use quorate_harness::support::escape::csv_cell;
use quorate_harness::support::rng::Seed;
use quorate_harness::support::time::Nanos;
use quorate_harness::world::Traffic;
use quorate_knowledge::compat::api::workload::{Workload, to_specs};
use quorate_output::report::{
    self as inner, Background, ComparisonReport, PageHead, RecommendationReport,
};
use quorate_runs::campaigns::calibrate::{self, DetectionRate, Power};
use quorate_runs::campaigns::compare::Comparison;
use quorate_runs::campaigns::compare::verdict::Compared;
use quorate_runs::campaigns::recommend::{Candidate, Ranked, Requirements};
use quorate_runs::campaigns::torture::Tally;
use quorate_runs::compat::api::paths::campaign::compare::ComparisonPlan;
use quorate_runs::judge::{Headline, Hierarchy, Judged};
use serde_json::Value as Json;

pub use quorate_output::report::{
    AxisUnit, ConditionResult, Diagram, FaultSpan, Faults, Operation, Plot, STYLE, Series,
    SpaceTimePicture, StalenessResult, Subject, Trace, VerdictFile, calibrated_json, campaign_json,
    conditions, configuration, counted, detection_power, drawing, entry, entry_at, explained,
    explained_by_data_centre, explained_json, explanation, fingerprint, fit, hierarchy, isolation,
    isolation_levels, junit, key_of_consistency, markdown, near_misses_text,
    not_linearizable_either, one_line, page, plots, policy, set_columns, staleness, wrap,
};

renamed! {
    type Story<'a> = Diagram<'a>;
    type Unit = AxisUnit;
}

renamed! {
    fn false_alarms(rates: &[DetectionRate]) -> impl Iterator<Item = &DetectionRate> = calibrate::false_alarms;
    fn ladder(results: &Hierarchy) -> String = hierarchy;
    fn promised(workload: &Workload, promise: &Promise, remarks: &[&str]) -> String = guarantee_text;
    fn quoted(power: &Power, workload: &str, ops: u64, runs: u64) -> Vec<String> = detection_power;
    fn survivors(rates: &[DetectionRate]) -> Vec<&'static str> = calibrate::survivors;
}

#[doc(hidden)]
#[deprecated = "use `key_of_consistency`"]
pub fn key_on_rung(result: &KeyResult, footing: &Footing) -> Json {
    key_of_consistency(result, &footing.clone().into())
}

#[doc(hidden)]
#[deprecated = "use `guarantee_json`"]
pub fn promised_json(
    workload: &Workload,
    promise: &Promise,
    remarks: &[&str],
    quorums: &Explanation,
) -> Json {
    guarantee_json(workload, promise, remarks, Some(quorums))
}

/// A calibration as plain text: the probability that a run of each workload catches each mutant.
pub fn calibrated(workloads: &[Workload], all: &[DetectionRate], headline: &Headline) -> String {
    inner::calibrated(&to_specs(workloads), all, headline)
}

/// The result of a campaign as plain text. `missing` says why it is incomplete, if it is.
pub fn campaign_text(
    workloads: &[Workload],
    tally: &Tally,
    headline: &Headline,
    missing: Option<&str>,
) -> String {
    inner::campaign_text(&to_specs(workloads), tally, headline, missing)
}

/// The result of a campaign as JUnit XML, with a test case for each workload. `missing` says why the campaign is
/// incomplete, if it is; no test case passes then.
pub fn campaign_junit(workloads: &[Workload], tally: &Tally, missing: Option<&str>) -> String {
    inner::campaign_junit(&to_specs(workloads), tally, missing)
}

/// The result of a campaign as Markdown.
pub fn campaign_markdown(workloads: &[Workload], tally: &Tally, headline: &Headline) -> String {
    inner::campaign_markdown(&to_specs(workloads), tally, headline)
}

/// The guarantee as plain text: its reason, its source, how to strengthen it, and caveats (`remarks`).
pub fn guarantee_text(workload: &Workload, promise: &Promise, remarks: &[&str]) -> String {
    inner::guarantee_text(&workload.to_spec(), promise, remarks)
}

/// How many failures reads and writes tolerate, for systems that are not described by quorums; else empty.
pub fn survival(workload: &Workload) -> String {
    inner::survival(&workload.to_spec())
}

/// The guarantee as JSON, with the analysis of `quorums` if there are any.
pub fn guarantee_json(
    workload: &Workload,
    promise: &Promise,
    remarks: &[&str],
    quorums: Option<&Explanation<'_>>,
) -> Json {
    inner::guarantee_json(&workload.to_spec(), promise, remarks, quorums)
}

/// The space-time diagrams for the counterexamples of a simulated run, which is replayed for them. Counterexamples that
/// do not occur in the replay, as after a change of version, are left out.
///
/// # Panics
/// If the workload has an impossible script.
pub fn behind(
    workload: &Workload,
    seed: Seed,
    result: &VerdictFile,
    certificate: &Certificate,
    trace: &Trace,
) -> Vec<SpaceTimePicture> {
    inner::behind(&workload.to_spec(), seed, result, certificate, trace)
}

/// The space-time diagram for the first counterexample of a workload with a script, as an SVG file; `None` if there is
/// no script or no counterexample.
///
/// # Panics
/// If the script is impossible.
pub fn script_picture(workload: &Workload) -> Option<String> {
    inner::script_picture(&workload.to_spec())
}

/// The result of a run, headline first.
pub fn judged(
    workload: &Workload,
    seed: Seed,
    duration: Nanos,
    traffic: Traffic,
    result: &Judged,
) -> String {
    inner::judged(&workload.to_spec(), seed, duration, traffic, result)
}

/// The name of a workload, followed by the system under test unless the name already says it.
pub fn title(workload: &Workload) -> String {
    inner::title(&workload.to_spec())
}

/// Whether every configuration kept its guarantee.
pub fn comparison_headline(question: &ComparisonPlan, comparison: &Comparison) -> Headline {
    Compared::with(&question.to_inner(), comparison, |compared| compared.headline())
}

/// The headline, a table for each condition, and the recommendation.
pub fn comparison_table(question: &ComparisonPlan, comparison: &Comparison) -> String {
    Compared::with(&question.to_inner(), comparison, |compared| ComparisonReport(compared).table())
}

/// A comparison as JSON. Times are in nanoseconds; estimates have 95 % confidence intervals.
pub fn comparison_json(question: &ComparisonPlan, comparison: &Comparison) -> Json {
    Compared::with(&question.to_inner(), comparison, |compared| ComparisonReport(compared).json())
}

/// A comparison as CSV, with a confidence interval beside each estimate.
pub fn comparison_csv(question: &ComparisonPlan, comparison: &Comparison) -> String {
    Compared::with(&question.to_inner(), comparison, |compared| {
        ComparisonReport(compared).csv(csv_cell)
    })
}

/// A row of heat maps for each protocol, N and condition; for the settings of a database, their latencies.
pub fn comparison_picture(question: &ComparisonPlan, comparison: &Comparison) -> String {
    Compared::with(&question.to_inner(), comparison, |compared| {
        ComparisonReport(compared).picture()
    })
}

/// A comparison as an HTML page. `result` replaces its headline and its recommendation.
pub fn comparison_page(
    question: &ComparisonPlan,
    comparison: &Comparison,
    result: Option<&str>,
) -> String {
    let answer = result.map(|text| PageHead::of_text(text, None));
    Compared::with(&question.to_inner(), comparison, |compared| {
        ComparisonReport(compared).page(answer)
    })
}

/// A recommendation and its evidence.
#[derive(Debug, Clone, Copy)]
pub struct Recommendation<'r> {
    /// The name of the system.
    pub system: &'r str,
    /// What was required.
    pub requirements: &'r Requirements,
    /// The settings that were simulated.
    pub candidates: &'r [Candidate],
    /// The number of settings that miss more requirements, or were slower in a first simulation.
    pub others: usize,
    /// The candidates in order of preference.
    pub ranked: &'r [Ranked],
    /// What was simulated.
    pub plan: &'r ComparisonPlan,
    /// The result of the simulation.
    pub comparison: &'r Comparison,
}

impl Recommendation<'_> {
    /// The recommended settings, or that there are none.
    pub fn headline(&self) -> Headline {
        self.with_plan(&self.plan.to_inner()).headline()
    }

    /// The recommendation as text.
    pub fn text(&self) -> String {
        RecommendationReport(self.with_plan(&self.plan.to_inner())).text(&Background::default())
    }

    /// The recommendation as JSON. Times are in nanoseconds.
    pub fn json(&self) -> Json {
        RecommendationReport(self.with_plan(&self.plan.to_inner())).json(&Background::default())
    }

    fn with_plan<'p>(
        &'p self,
        plan: &'p quorate_runs::campaigns::compare::ComparisonPlan,
    ) -> quorate_runs::campaigns::recommend::Recommendation<'p> {
        let Self { system, requirements, candidates, others, ranked, comparison, .. } = *self;
        quorate_runs::campaigns::recommend::Recommendation {
            system,
            requirements,
            candidates,
            others,
            ranked,
            plan,
            comparison,
        }
    }
}
