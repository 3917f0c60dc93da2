//! `report.html`: a self-contained page that needs no network.
//!
//! Its data is one JSON document inside the page, which programs can read as well. Histories are untrusted: the
//! document cannot close its element, the script only inserts text nodes, and the content security policy allows no
//! other script.

mod column;
mod proofs;
mod sample;
mod texts;

use std::fmt::Write as _;

use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use maud::{PreEscaped, html};
use quorate_checker::{Certificate, Datum, KeyCertificate, KeyProof, Object, Value};
use quorate_harness::world::{TrafficTimeline, WorldKind};
use quorate_run::answer::{ASSUMES, Content, FAILURES, FOUND, Facts, NOT_TESTED, WARNING};
use quorate_run::support::fit::{fit, fit_line, fit_lines};
use quorate_run::trace::{FaultSpan, NONE, Operation, Trace};
use quorate_run::verdict::VerdictFile;
use quorate_workload::Caveats;
use serde_json::{Value as Json, json};
use sha2::{Digest, Sha256};

use super::faults::kinds;
use super::plots::{epoch, plots};
use super::run::stored_facts;
use super::{Contexts, Head};
use crate::view;
use column::column;
use proofs::{Proofs, cited};
use sample::{OPERATIONS_MAX, Sample};
use texts::Texts;

/// The version of the JSON document in the page.
const VERSION: u32 = 1;
/// Maximum number of counterexamples in a page.
const VIOLATIONS_MAX: usize = 100;

const STYLE: &str = concat!(
    include_str!("../style/theme.css"),
    include_str!("../style/base.css"),
    include_str!("../../view/page.css"),
    include_str!("page.css"),
    include_str!("../spacetime/picture.css"),
);
const SCRIPT: &str = concat!(
    "\"use strict\";\n(() => {\n",
    include_str!("script/document.js"),
    include_str!("script/elements.js"),
    include_str!("script/verdict.js"),
    include_str!("script/counterexample.js"),
    include_str!("script/quorums.js"),
    include_str!("script/spacetime.js"),
    include_str!("script/context.js"),
    include_str!("script/lanes.js"),
    include_str!("script/timeline.js"),
    include_str!("script/search.js"),
    include_str!("script/stepper.js"),
    include_str!("script/plots.js"),
    include_str!("script/main.js"),
    "})();\n",
);

/// The contents of a page.
#[derive(Debug)]
pub struct Subject {
    /// The title.
    pub title: String,
    /// The source of the history and the command that reproduces it, as names and texts.
    pub origin: Vec<(&'static str, String)>,
    /// The result.
    pub result: VerdictFile,
    /// The proofs of the verdict.
    pub certificate: Certificate,
    /// The history.
    pub trace: Trace,
    /// The traffic between nodes, if it was recorded.
    pub traffic_timeline: Option<TrafficTimeline>,
    /// Space-time diagrams of the counterexamples, if the run can be replayed.
    pub spacetimes: Vec<SpaceTimePicture>,
}

/// The space-time diagram of a counterexample.
#[derive(Debug)]
pub struct SpaceTimePicture {
    /// The index of its key in the certificate.
    pub proof: usize,
    /// An SVG element, as [`Diagram::element`](super::Diagram::element) makes it.
    pub svg: String,
}

/// A report as an HTML page.
pub fn page(subject: &Subject) -> String {
    page_with(subject, &Contexts::default())
}

/// The same, with what happened in a real cluster around its counterexamples.
pub fn page_with(subject: &Subject, contexts: &Contexts) -> String {
    let mut document = document(subject, OPERATIONS_MAX);
    document["nodes"] = json!(contexts.nodes.as_deref().or_else(|| nodes_by_origin(subject)));
    let document = inside_script(&document.to_string());
    let body = html! {
        a.skip href="#timeline" { "Skip to the timeline" }
        main #report {
            noscript { "This report needs JavaScript. It is self-contained and does not use the network." }
        }
        "\n"
        // The script copies a diagram when it shows the counterexample.
        @for picture in &subject.spacetimes {
            template id={ "spacetime-" (picture.proof) } { (PreEscaped(&picture.svg)) } "\n"
        }
        template #answer { (view::markup(&head(&subject.result))) } "\n"
        (contexts.templates())
        script type="application/json" id="document" { (PreEscaped(document)) } "\n"
        script { (PreEscaped(SCRIPT)) }
    };
    Head { title: "Quorate report", style: STYLE, policy: Some(&policy()) }.page(&body)
}

/// The facts in the head of the page. A proof of the checker has a section of its own, directly below.
fn head(result: &VerdictFile) -> Facts {
    stored_facts(result)
        .such(&|fact| !matches!(&fact.content, Content::Proof { title, .. } if !title.is_empty()))
}

/// The lists of caveats that are not empty, each with its label.
pub(super) fn labelled(caveats: &Caveats) -> Vec<(&'static str, Vec<String>)> {
    let Caveats { found, failures, not_tested, assumes, warnings } = caveats;
    let all = [
        (FOUND, found),
        (FAILURES, failures),
        (NOT_TESTED, not_tested),
        (ASSUMES, assumes),
        (WARNING, warnings),
    ];
    let all = all.into_iter().filter(|(_, texts)| !texts.is_empty());
    all.map(|(label, texts)| (label, texts.iter().map(|text| fit_line(text)).collect())).collect()
}

/// What can be said about the nodes without the directory of a run.
fn nodes_by_origin(subject: &Subject) -> Option<&'static str> {
    subject.origin.iter().find_map(|(name, text)| match *name {
        "world" if text == WorldKind::Sim.name() => Some("Simulated"),
        "world" => Some("Real nodes"),
        "history" => Some("Recorded history"),
        _ => None,
    })
}

/// Escapes JSON so that it cannot close its `script` element. The escaped characters only occur in strings.
fn inside_script(json: &str) -> String {
    let mut safe = String::with_capacity(json.len());
    for c in quorate_harness::support::escape::json(json).chars() {
        match c {
            '<' | '>' | '&' => {
                let _ = write!(safe, "\\u{:04x}", u32::from(c));
            }
            c => safe.push(c),
        }
    }
    safe
}

/// The content security policy of reports: only their own script and style, and no network.
pub fn policy() -> String {
    policy_for([&fingerprint(SCRIPT), &fingerprint(STYLE)])
}

/// The policy of a report that this or an earlier release wrote; `None` for any other page.
pub(crate) fn policy_of(page: &str) -> Option<String> {
    let earlier = quorate_stored::run::REPORT_FINGERPRINTS.map(policy_for);
    std::iter::once(policy()).chain(earlier).find(|policy| page.contains(policy))
}

fn policy_for([script, style]: [&str; 2]) -> String {
    format!(
        "default-src 'none'; script-src '{script}'; style-src '{style}'; img-src data:; base-uri 'none'; \
         form-action 'none'"
    )
}

/// The number of space-time diagrams in a report of any release.
pub fn diagram_count(page: &str) -> usize {
    page.matches("<template id=\"spacetime-").count()
        + page.matches("<figure class=\"behind\">").count()
}

/// The hash that identifies an inline script or style sheet in a content security policy.
pub fn fingerprint(text: &str) -> String {
    format!("sha256-{}", STANDARD.encode(Sha256::digest(text.as_bytes())))
}

fn document(subject: &Subject, limit: usize) -> Json {
    let Subject { title, origin, result, certificate, trace, traffic_timeline, .. } = subject;
    let sample = Sample::new(trace.operations.len(), &cited(trace, certificate), limit);
    let mut texts = Texts::new(trace);
    let columns = columns(trace, &sample, &mut texts);
    let initial = initial(certificate);
    let mut proofs =
        Proofs { trace, sample: &sample, texts: &mut texts, initial: initial.as_ref() };
    let proofs: Vec<Json> = certificate.keys.iter().map(|key| proofs.json(key)).collect();
    let mut document = json!({
        "version": VERSION,
        "title": fit(title),
        "origin": origin.iter().map(|(name, text)| json!([name, fit(text)])).collect::<Vec<_>>(),
        "tone": result.headline.standing().tone(),
        "sign": result.headline.mark.sign(),
        "cluster": result.cluster(),
        "caveats": labelled(&result.caveats),
        "result": shown_result(result, certificate),
        "object": certificate.reading.model,
        "clock": if trace.has_times { "ns" } else { "events" },
        "end": trace.end.saturating_sub(epoch(trace)),
        "operations": {
            "total": trace.operations.len(),
            "shown": sample.kept.len(),
            "processes": trace.processes,
            "functions": trace.functions,
            "texts": texts.met,
            "columns": columns,
        },
        "proofs": proofs,
        "faults": trace.faults.iter().enumerate().map(|(place, span)| fault(span, trace.fault_targets.get(place), epoch(trace))).collect::<Vec<_>>(),
        "fault_kinds": kinds(&trace.faults).iter().map(|(kind, colour)| json!({ "kind": kind, "colour": colour.name() })).collect::<Vec<_>>(),
        "pause": trace.pause.map(|pause| pause.map(|time| time.saturating_sub(epoch(trace)))),
        "plots": plots(trace, traffic_timeline.as_ref()).iter().map(|plot| plot.json(epoch(trace))).collect::<Vec<_>>(),
    });
    if !result.fault_costs.is_empty() {
        document["epoch"] = epoch(trace).into();
    }
    if !trace.operation_nodes.is_empty() {
        let node = |number: &u32| {
            trace
                .operation_nodes
                .get(*number as usize)
                .filter(|node| **node != NONE)
                .map(|node| i64::from(*node))
        };
        document["operations"]["columns"]["node"] = column(sample.kept.iter().map(node)).into();
        document["operations"]["nodes"] = trace.node_names().into();
    }
    document
}

/// The initial value of registers; `None` for other objects.
fn initial(certificate: &Certificate) -> Option<Value> {
    let reading = &certificate.reading;
    (reading.model == Object::Register).then(|| Value::from_datum(&reading.initial)).flatten()
}

/// The operations as columns, in the order of their invocations. Pending operations have no duration.
fn columns(trace: &Trace, sample: &Sample, texts: &mut Texts<'_>) -> Json {
    let kept = || sample.kept.iter().map(|number| &trace.operations[*number as usize]);
    let numbers = |number: &dyn Fn(&Operation) -> i64| {
        column(kept().map(|operation| Some(number(operation))))
    };
    let mut named =
        |text: fn(&Operation) -> u32| column(kept().map(|operation| texts.number(text(operation))));
    let lasted = |op: &Operation| Some(op.to?.saturating_sub(op.from).max(0));
    json!({
        "call": numbers(&|op| op.call.into()),
        "process": numbers(&|op| op.process.into()),
        "function": numbers(&|op| op.function.into()),
        "outcome": numbers(&|op| op.outcome as i64),
        "key": named(|op| op.key),
        "asked": named(|op| op.asked),
        "answered": named(|op| op.answered),
        "from": numbers(&|op| op.from.saturating_sub(epoch(trace))),
        "duration": column(kept().map(lasted)),
    })
}

fn fault(span: &FaultSpan, targets: Option<&String>, epoch: i64) -> Json {
    json!({
        "kind": span.kind,
        "what": span.what,
        "targets": targets,
        "from": span.from.saturating_sub(epoch),
        "to": span.to.saturating_sub(epoch),
    })
}

/// The result with the index of the proof of each violation, and truncated and escaped texts.
fn shown_result(result: &VerdictFile, certificate: &Certificate) -> Json {
    let mut result = result.clone();
    result.violation_count = Some(result.violations.len());
    result.violations.truncate(VIOLATIONS_MAX);
    for violation in &mut result.violations {
        // The certificate covers only the values, so its proof for this key may be about something else.
        let proves_it = |place: &usize| matches!(certificate.keys[*place].proof, KeyProof::Invalid { anomaly, .. } if anomaly == violation.anomaly);
        violation.proof = place_of_key(certificate, &violation.key).filter(proves_it);
    }
    let mut json = json!(result);
    cut(&mut json);
    json
}

/// The index in a certificate of the key with this name in the result.
pub(super) fn place_of_key(certificate: &Certificate, name: &str) -> Option<usize> {
    let is_it = |key: &KeyCertificate| match &key.key {
        Datum::Nil => name.is_empty(),
        key => key.to_string() == name,
    };
    certificate.keys.iter().position(is_it)
}

/// Truncates and escapes every text in a document.
fn cut(document: &mut Json) {
    match document {
        Json::String(text) => *text = fit_lines(text),
        Json::Array(items) => items.iter_mut().for_each(cut),
        Json::Object(entries) => entries.values_mut().for_each(cut),
        Json::Null | Json::Bool(_) | Json::Number(_) => {}
    }
}

#[cfg(test)]
mod tests;
