//! The list of runs, with filters.

use std::collections::{BTreeMap, HashMap};
use std::sync::Arc;

use maud::{Markup, html};
use quorate_checker::Verdict;
use quorate_harness::support::time::show_duration;
use quorate_workload::Workload;

use super::index::{Entry, RunIndex, Stamp};
use super::page::{Page, badge, headline, legend};
use super::{address_of, counted_by, encoded};
use crate::report::fit;

/// Number of runs per page.
const PAGE_LENGTH: usize = 100;

/// What the list needs of a run.
#[derive(Debug)]
struct Listed {
    state: &'static str,
    /// Whether its history is linearizable, which a run need not be to pass. A run without a verdict has its state.
    verdict: &'static str,
    title: String,
    configuration: String,
    row: Markup,
}

/// The runs that had a verdict when they were last listed. Only those whose verdict has changed are read again.
#[derive(Debug, Default)]
pub(super) struct Judged(HashMap<String, (Stamp, Arc<Listed>)>);

impl Judged {
    /// The runs of a store, the latest first, and the names of its campaigns.
    fn list(&mut self, index: &RunIndex) -> (Vec<Arc<Listed>>, Vec<String>) {
        let (mut before, mut runs, mut campaigns) =
            (std::mem::take(&mut self.0), Vec::new(), Vec::new());
        for name in index.names() {
            // It is taken first, so that a change while the run is read shows in the next list.
            let stamp = index.stamp(&name);
            let kept = before.remove(&name).filter(|(old, _)| Some(*old) == stamp);
            let (listed, is_final) = if let Some((_, listed)) = kept {
                (listed, true)
            } else if let Some(entry) = index.entry(&name) {
                let (row, is_final) = (row(&entry), entry.result().is_some());
                let verdict = entry.result().and_then(|result| result.verdict);
                let verdict = verdict.map_or(entry.state.name(), Verdict::name);
                let Entry { state, title, configuration, .. } = entry;
                (
                    Arc::new(Listed { state: state.name(), verdict, title, configuration, row }),
                    is_final,
                )
            } else {
                campaigns.extend(index.is_campaign(&name).then_some(name));
                continue;
            };
            self.0.extend(
                stamp.filter(|_| is_final).map(|stamp| (name, (stamp, Arc::clone(&listed)))),
            );
            runs.push(listed);
        }
        (runs, campaigns)
    }
}

/// The requested filters and page. An empty filter matches all runs.
#[derive(Debug)]
pub(super) struct Filters {
    result: String,
    verdict: String,
    workload: String,
    configuration: String,
    /// From 1.
    page: String,
}

impl Filters {
    pub(super) fn of(parameters: &[(String, String)]) -> Self {
        let value = |name: &str| {
            let found = parameters.iter().find(|(parameter, _)| parameter == name);
            found.map_or_default(|(_, value)| value.clone())
        };
        Self {
            result: value("result"),
            verdict: value("verdict"),
            workload: value("workload"),
            configuration: value("configuration"),
            page: value("page"),
        }
    }

    fn wants(&self, entry: &Listed) -> bool {
        let fits = |wanted: &str, is: &str| wanted.is_empty() || wanted == is;
        fits(&self.result, entry.state)
            && fits(&self.verdict, entry.verdict)
            && fits(&self.workload, &entry.title)
            && fits(&self.configuration, &entry.configuration)
    }

    fn address(&self, page: usize) -> String {
        let [result, verdict, workload, configuration] =
            [&self.result, &self.verdict, &self.workload, &self.configuration]
                .map(|text| encoded(text));
        format!(
            "/?result={result}&verdict={verdict}&workload={workload}&configuration={configuration}&page={page}"
        )
    }
}

pub(super) fn page(index: &RunIndex, judged: &mut Judged, filters: &Filters) -> Page {
    let (entries, campaigns) = &judged.list(index);
    let wanted: Vec<&Arc<Listed>> = entries.iter().filter(|entry| filters.wants(entry)).collect();
    let page_count = wanted.len().div_ceil(PAGE_LENGTH).max(1);
    let number = filters.page.parse::<usize>().unwrap_or(1).clamp(1, page_count);
    let shown = wanted.iter().skip((number - 1) * PAGE_LENGTH).take(PAGE_LENGTH);
    let body = html! {
        header { h1 { "Runs" } (filter_form(entries, filters)) }
        @if !campaigns.is_empty() {
            section { h2 { "Campaigns" } ul {
                @for name in campaigns { li { a href={ "/campaigns/" (encoded(name)) } { (fit(name)) } } }
            } }
        }
        @if entries.is_empty() {
            section { p { "No runs found. Start one with " code { "quorate run" } "." } }
        } @else if wanted.is_empty() {
            section { p { "No run matches these filters. " a href="/" { "Show all runs" } } }
        } @else {
            section {
                form action="/compare" {
                    div.tools { button { "Compare two selected runs" } span.note { (wanted.len()) " runs" } }
                    (legend())
                    table.runs {
                        thead { tr {
                            th {} th { "workload" } th { "configuration and faults" } th { "result" }
                            th { "headline" } th { "nodes" } th.number { "events" } th.number { "duration" }
                            th { "started" }
                        } }
                        tbody { @for entry in shown { (entry.row) } }
                    }
                }
                (pages(filters, number, page_count))
            }
        }
    };
    Page::new("runs", body)
}

fn row(entry: &Entry) -> Markup {
    let title = fit(&entry.title);
    let info = entry.info.as_ref();
    let events = info.filter(|info| info.events > 0).map(|info| info.events.to_string());
    let took = entry.result().map(|result| result.duration_ns).filter(|took| *took > 0);
    let is_repeated = entry.configuration == entry.title
        || entry.workload.as_ref().is_some_and(Workload::is_named_after_cluster);
    let faults = entry.workload.as_ref().map_or(String::new(), |workload| {
        // The faults of a runbook are only in its result.
        let had = entry.result().into_iter().flat_map(|result| result.evidence.faults.keys());
        let planned = workload.nemesis.iter().map(|fault| fault.kind.name);
        let names: Vec<&str> = if workload.runbook().is_some() {
            had.map(AsRef::as_ref).collect()
        } else {
            planned.collect()
        };
        match (&workload.script, &names[..]) {
            (Some(_), _) => "script".to_owned(),
            (None, []) if workload.runbook().is_some() => "runbook".to_owned(),
            (None, []) => "no faults".to_owned(),
            (None, names) => names.join(", "),
        }
    });
    html! {
        tr {
            td { input type="checkbox" name="run" value=(entry.name) aria-label={ "Compare " (title) }; }
            td.title { a href=(address_of(&entry.name)) { (title) }
                @if let Some(info) = info { " " span.note.time { "seed " (info.seed) } } }
            td { @if !is_repeated { div { (unbroken(&fit(&entry.configuration))) } } div.note { (faults) } }
            td { (badge(&entry.state)) }
            td { (headline(entry)) }
            td.nodes { (entry.nodes) }
            td.number { (events.unwrap_or_default()) }
            td.number { (took.map_or_default(show_duration)) }
            td.time { @if let Some(info) = info { (fit(&info.started).replace(['T', 'Z'], " ")) } }
        }
    }
}

/// A text whose lines only break after commas.
fn unbroken(text: &str) -> Markup {
    html! { @for part in text.split_inclusive(", ") { span.part { (part.trim_end()) } " " } }
}

fn filter_form(entries: &[Arc<Listed>], filters: &Filters) -> Markup {
    let results = counted_by(entries.iter().map(|entry| entry.state));
    let verdicts = counted_by(entries.iter().map(|entry| entry.verdict));
    let workloads = counted_by(entries.iter().map(|entry| entry.title.as_str()));
    let configurations = counted_by(entries.iter().map(|entry| entry.configuration.as_str()));
    html! {
        form.tools action="/" {
            (choice("result", &results, &filters.result))
            (choice("workload", &workloads, &filters.workload))
            (choice("configuration", &configurations, &filters.configuration))
            (choice("verdict", &verdicts, &filters.verdict))
            button { "Show" }
        }
    }
}

fn choice(name: &str, counts: &BTreeMap<&str, usize>, chosen: &str) -> Markup {
    html! {
        label { (name) @if name == "verdict" { " on linearizability" } " "
            select name=(name) {
                option value="" { "all" }
                @for (value, count) in counts.iter().filter(|(value, _)| !value.is_empty()) {
                    option value=(value) selected[*value == chosen] { (fit(value)) " (" (count) ")" }
                }
            }
        }
    }
}

fn pages(filters: &Filters, number: usize, count: usize) -> Markup {
    html! {
        @if count > 1 {
            p.tools {
                @if number > 1 { a href=(filters.address(number - 1)) { "‹ Newer" } }
                span.note { "page " (number) " of " (count) }
                @if number < count { a href=(filters.address(number + 1)) { "Older ›" } }
            }
        }
    }
}
