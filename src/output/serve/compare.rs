//! The comparison of two runs: different settings, verdicts, figures and plots.

use std::collections::{BTreeMap, BTreeSet};

use maud::{Markup, html};
use quorate_harness::support::time::{SECOND, show_duration};
use quorate_run::judge::Outcomes;
use quorate_run::timing::Quantiles;

use super::address_of;
use super::index::Entry;
use super::page::{Page, badge, headline, legend, way_back};
use crate::report::{VerdictFile, counted, fit};

pub(super) fn page(left: &Entry, right: &Entry) -> Page {
    let both = [left, right];
    let known: Option<Vec<&VerdictFile>> = both.into_iter().map(Entry::result).collect();
    let plots = ["quantiles", "throughput", "availability", "messages"];
    let body = html! {
        header { (way_back()) h1 { "Comparison" }
            table.sides {
                (head(both))
                tbody {
                    tr { th { "verdict" } @for entry in both { td { (badge(&entry.state)) } } }
                    tr { th { "headline" } @for entry in both { td { (headline(entry)) } } }
                    tr { th { "configuration" } @for entry in both { td { (fit(&entry.configuration)) } } }
                    tr { th { "nodes" } @for entry in both { td { (entry.nodes) } } }
                }
            }
            (legend())
        }
        section { h2 { "Different settings" } (differences(left, right)) }
        @if let Some(results) = known {
            section { h2 { "Figures" } (figures(&results, Some(both))) }
        } @else {
            section { p { "Figures are available only for checked runs." } }
        }
        section { h2 { "Over time" }
            @for plot in plots {
                div.beside { @for entry in both {
                    @let path = format!("plots/{plot}.svg");
                    @if entry.dir.file(&path).is_file() {
                        img src={ (address_of(&entry.name)) "/files/" (path) } alt={ (plot) " of " (fit(&entry.name)) };
                    }
                } }
            }
        }
    };
    Page::new("comparison", body)
}

/// The page for any other number of runs than two.
pub(super) fn refusal(selected: usize) -> Page {
    let runs = counted(selected as u64, "run");
    Page::new(
        "comparison",
        html! { header { (way_back()) h1 { "Comparison" } p { "You selected " (runs) "; expected two to compare." } } },
    )
}

fn head(both: [&Entry; 2]) -> Markup {
    html! {
        thead { tr { th {} @for entry in both {
            th { a href=(address_of(&entry.name)) { (fit(&entry.name)) } }
        } } }
    }
}

/// The settings in which the workloads differ.
fn differences(left: &Entry, right: &Entry) -> Markup {
    let [a, b] = [left, right].map(settings);
    let names: Vec<&String> =
        a.keys().chain(b.keys()).collect::<BTreeSet<_>>().into_iter().collect();
    let differing: Vec<&&String> =
        names.iter().filter(|name| a.get(**name) != b.get(**name)).collect();
    let alike = names.len() - differing.len();
    let side = |settings: &BTreeMap<String, String>, name: &str| {
        let lines = settings.get(name).map_or("–", String::as_str).lines().enumerate();
        html! { @for (number, line) in lines { @if number > 0 { br; } (fit(line)) } }
    };
    html! {
        @if names.is_empty() {
            p { "Neither workload can be read." }
        } @else {
            @if !differing.is_empty() {
                table.sides { (head([left, right])) tbody {
                    @for name in differing {
                        tr { th { (fit(name)) } td { (side(&a, name)) } td { (side(&b, name)) } }
                    }
                } }
            }
            p.note { (alike) " settings are identical." }
        }
    }
}

/// All settings of a workload by their full names, such as `cluster.nodes`.
fn settings(entry: &Entry) -> BTreeMap<String, String> {
    let mut settings = BTreeMap::new();
    let text = std::fs::read_to_string(entry.dir.file("workload.toml")).unwrap_or_default();
    if entry.workload.is_some()
        && let Ok(table) = text.parse::<toml::Table>()
    {
        flatten("", &toml::Value::Table(table), &mut settings);
        // This is a description, not a setting.
        settings.remove("about");
    }
    if let Some(info) = &entry.info {
        settings.insert("seed".to_owned(), info.seed.to_string());
        settings.insert("world".to_owned(), info.world.name().to_owned());
    }
    settings
}

fn flatten(name: &str, value: &toml::Value, settings: &mut BTreeMap<String, String>) {
    let joined =
        |part: &str| if name.is_empty() { part.to_owned() } else { format!("{name}.{part}") };
    match value {
        toml::Value::Table(table) => {
            for (part, value) in table {
                flatten(&joined(part), value, settings);
            }
        }
        toml::Value::Array(items) if items.iter().any(toml::Value::is_table) => {
            // Faults are matched by their kind, so that one more does not move the others.
            let mut counts = BTreeMap::new();
            for item in items {
                let kind = item.get("fault").and_then(toml::Value::as_str);
                let number: &mut u32 = counts.entry(kind).or_default();
                *number += 1;
                let own = match kind {
                    Some(kind) if *number == 1 => kind.to_owned(),
                    Some(kind) => format!("{kind} {number}"),
                    None => number.to_string(),
                };
                flatten(&format!("{name} {own}"), item, settings);
            }
        }
        toml::Value::String(text) => drop(settings.insert(name.to_owned(), text.clone())),
        value => drop(settings.insert(name.to_owned(), value.to_string())),
    }
}

/// A figure as text and, if two can be compared, as a number.
struct Figure {
    name: String,
    text: String,
    number: Option<u64>,
}

/// The figures of results, with a column for each result. Two runs also get their names, and the change from the first.
pub(super) fn figures(results: &[&VerdictFile], both: Option<[&Entry; 2]>) -> Markup {
    let all: Vec<Vec<Figure>> = results.iter().map(|result| figures_of(result)).collect();
    let mut names: Vec<&String> = Vec::new();
    for Figure { name, .. } in all.iter().flatten() {
        if !names.contains(&name) {
            names.push(name);
        }
    }
    let change = |row: &[Option<&Figure>]| {
        let [Some(first), Some(second)] = row else { return None };
        let ratio = second.number? as f64 / first.number.filter(|number| *number > 0)? as f64;
        Some(format!("{:+.0} %", 100.0 * (ratio - 1.0)))
    };
    html! {
        table.sides {
            @if let Some(both) = both {
                thead { tr { th {} @for entry in both { th.number { (fit(&entry.name)) } } th.number { "change" } } }
            }
            tbody { @for name in names {
                @let row: Vec<Option<&Figure>> = all.iter().map(|own| own.iter().find(|it| it.name == *name)).collect();
                tr {
                    th { (fit(name)) }
                    @for figure in &row { td.number { (figure.map_or_else(|| "–".to_owned(), |it| fit(&it.text))) } }
                    @if both.is_some() { td.number { (change(&row).unwrap_or_default()) } }
                }
            } }
        }
    }
}

/// The figures of a result.
fn figures_of(result: &VerdictFile) -> Vec<Figure> {
    let mut figures = Vec::new();
    let mut add = |name: &str, text: String, number| {
        figures.push(Figure { name: name.to_owned(), text, number });
    };
    if let Some(promise) = &result.promise {
        add("guaranteed", promise.condition.clone(), None);
    }
    add("duration", show_duration(result.duration_ns), Some(result.duration_ns));
    let outcomes = &result.evidence.outcomes;
    if result.duration_ns > 0 {
        let ok: u64 = outcomes.values().map(|outcomes| outcomes.ok).sum();
        let rate = ok as f64 / (result.duration_ns as f64 / SECOND as f64);
        add("ok operations per second", format!("{rate:.0}"), Some(rate.round() as u64));
    }
    for (function, Outcomes { ok, fail, info }) in outcomes {
        add(function, format!("{ok} ok, {fail} fail, {info} info"), Some(*ok));
    }
    for (fault, met) in &result.evidence.faults {
        add(fault, format!("{}, during {} operations", counted(met.times, "time"), met.ops), None);
    }
    for (function, Quantiles { p50, p99, p999, max, .. }) in &result.timing {
        for (name, time) in [("p50", p50), ("p99", p99), ("p999", p999), ("max", max)] {
            add(&format!("{function}, {name}"), show_duration(*time), Some(*time));
        }
    }
    if let Some(staleness) = &result.staleness {
        add("stale reads", format!("{} of {}", staleness.stale, staleness.reads), None);
        let ages = staleness.age_ns.map(|age| [("p50", age.p50), ("max", age.max)]);
        for (name, age) in ages.into_iter().flatten() {
            if let Some(age) = age {
                add(&format!("age of a stale read, {name}"), show_duration(age), Some(age));
            }
        }
    }
    if let Some(messages) = result.traffic.get("messages") {
        add("messages", messages.to_string(), Some(*messages));
    }
    add("violated registers", result.violations.len().to_string(), None);
    figures
}
