//! A comparison as CSV: a row for each configuration, and one for each zone of its clients.

use crate::campaign::compare::{
    Cell, ClientStats, Comparison, ComparisonPlan, promised, stale_at_most,
};
use crate::campaign::statistics::Estimate;
use crate::compat::output::{Release, chosen, comparison_columns};
use crate::judge::Judgement;
use crate::time::Nanos;
use crate::workload::Workload;

/// The data of a row.
struct Line<'a> {
    workload: &'a Workload,
    cell: &'a Cell,
    /// The zone of the clients; empty for all.
    zone: &'a str,
    seen: &'a ClientStats,
}

type Field = fn(&Line<'_>) -> String;

/// The columns, each with its name and its value in a row. Programs count them, so new ones go last.
const COLUMNS: &[(&str, Field)] = &[
    ("condition", |line| line.cell.condition.name().to_owned()),
    ("protocol", |line| line.workload.config.protocol.name().to_owned()),
    ("n", |line| line.workload.config.n.to_string()),
    ("r", |line| line.workload.config.r.to_string()),
    ("w", |line| line.workload.config.w.to_string()),
    ("runs", |line| line.cell.measured.runs().to_string()),
    ("throughput", |line| value(line.cell.measured.throughput())),
    ("throughput_low", |line| low(line.cell.measured.throughput())),
    ("throughput_high", |line| high(line.cell.measured.throughput())),
    ("read_p50_ns", |line| nanos(line.seen.reads.quantile(0.5))),
    ("read_p95_ns", |line| nanos(line.seen.reads.quantile(0.95))),
    ("read_p99_ns", |line| nanos(line.seen.reads.quantile(0.99))),
    ("read_p999_ns", |line| nanos(line.seen.reads.quantile(0.999))),
    ("write_p50_ns", |line| nanos(line.seen.writes.quantile(0.5))),
    ("write_p95_ns", |line| nanos(line.seen.writes.quantile(0.95))),
    ("write_p99_ns", |line| nanos(line.seen.writes.quantile(0.99))),
    ("write_p999_ns", |line| nanos(line.seen.writes.quantile(0.999))),
    ("availability", |line| value(line.seen.availability())),
    ("availability_low", |line| low(line.seen.availability())),
    ("availability_high", |line| high(line.seen.availability())),
    ("stale", |line| value(line.seen.stale())),
    ("stale_low", |line| low(line.seen.stale())),
    ("stale_high", |line| high(line.seen.stale())),
    ("stale_at_most", |line| {
        let most = stale_at_most(line.workload, line.cell.condition);
        most.map_or(String::new(), |share| share.to_string())
    }),
    ("versions_behind_at_most", |line| line.cell.measured.behind.to_string()),
    ("age_p50_ns", |line| nanos(line.cell.measured.ages.quantile(0.5))),
    ("age_p99_ns", |line| nanos(line.cell.measured.ages.quantile(0.99))),
    ("messages_per_operation", |line| value(line.cell.measured.messages())),
    ("bytes_per_operation", |line| value(line.cell.measured.bytes())),
    ("promise", |line| promised(line.workload, line.cell.condition).condition.name().to_owned()),
    ("judgement", |line| line.cell.measured.judgement.map_or("", Judgement::name).to_owned()),
    ("on_pareto_front", |line| line.cell.is_best.to_string()),
    ("zone", |line| quoted(line.zone)),
];

/// A comparison as CSV, with a confidence interval beside each estimate.
pub fn comparison_csv(question: &ComparisonPlan, comparison: &Comparison) -> String {
    let names: Vec<&str> = COLUMNS.iter().map(|(name, _)| *name).collect();
    let (headings, names): (Vec<&str>, Vec<&str>) = comparison_columns(&names).into_iter().unzip();
    let field_of = |name: &&str| Some(COLUMNS.iter().find(|(other, _)| other == name)?.1);
    let columns: Vec<Field> = names.iter().filter_map(field_of).collect();
    let has_zones = chosen() != Ok(Some(Release::First));
    let mut out = headings.join(",") + "\n";
    for cell in &comparison.cells {
        let workload = &question.candidates[cell.candidate];
        let names = question.zones[cell.candidate].iter().map(|zone| zone.name.as_str());
        let zones = names.zip(&cell.measured.zones).filter(|_| has_zones);
        for (zone, seen) in std::iter::once(("", &cell.measured.all)).chain(zones) {
            let line = Line { workload, cell, zone, seen };
            let fields: Vec<String> = columns.iter().map(|field| field(&line)).collect();
            out += &(fields.join(",") + "\n");
        }
    }
    out
}

/// Quotes a field if it has to be.
fn quoted(text: &str) -> String {
    if text.contains([',', '"', '\n']) {
        return format!("\"{}\"", text.replace('"', "\"\""));
    }
    text.to_owned()
}

fn value(estimate: Option<Estimate>) -> String {
    estimate.map_or(String::new(), |estimate| estimate.value.to_string())
}

fn low(estimate: Option<Estimate>) -> String {
    finite(estimate.map(|estimate| estimate.low))
}

fn high(estimate: Option<Estimate>) -> String {
    finite(estimate.map(|estimate| estimate.high))
}

fn finite(number: Option<f64>) -> String {
    number.filter(|number| number.is_finite()).map_or(String::new(), |number| number.to_string())
}

fn nanos(time: Option<Nanos>) -> String {
    time.map_or(String::new(), |time| time.to_string())
}
