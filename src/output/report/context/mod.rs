//! What happened in a real cluster around a counterexample: the faults, the leaders, and the lines and messages of those
//! moments. All of it comes from the files of the run.

mod nodes;
mod page;
mod select;
#[cfg(test)]
mod tests;

use std::collections::{BTreeSet, VecDeque};
use std::fs::{self, File};
use std::io::{BufRead as _, BufReader};
use std::ops::RangeInclusive;
use std::path::Path;

use maud::Markup;
use quorate_checker::{Certificate, KeyProof, Outcome};
use quorate_harness::nemesis::FaultKind;
use quorate_harness::support::text::without_middle;
use quorate_harness::support::time::{Nanos, SECOND};
use quorate_nodes::hosts::LOGS;
use quorate_nodes::programs::maelstrom::{Fate, LoggedMessage, MESSAGE_LOG};
use quorate_nodes::world::{LEADER, LogLine, MERGED_LOG, NEMESIS};
use quorate_run::answer::{Facts, Rank};
use quorate_run::judge::Mark;
use quorate_run::support::fit::fit;
use quorate_run::trace::{NONE, Trace};
use quorate_run::verdict::VerdictFile;

use self::select::{Frequencies, Selection};
use super::html::place_of_key;
use super::spacetime::{letter, of_logged_messages};

/// Only so many counterexamples have a context, since each has hundreds of lines.
const CONTEXTS_MAX: usize = 5;
/// The terminal has only so many operations of a counterexample, like its timeline.
const MOMENTS_MAX: usize = 12;
/// The cause of a violation is often an election or a recovery shortly before it.
const BEFORE: Nanos = 5 * SECOND;
const AFTER: Nanos = SECOND;
/// The lines of a fault count from its beginning, if it ended at most this long before the first operation.
const AFTERMATH: Nanos = 10 * SECOND;
const LEADERS_MAX: usize = 10_000;
const BODY_CHARS_MAX: usize = 500;

/// The contexts of a run. It has none unless it has a merged log.
#[derive(Debug, Default)]
pub struct Contexts {
    all: Vec<Context>,
    /// The names of its logs, and the paths by which the page links to them.
    links: Vec<(String, String)>,
    /// Whether a finding without operations has failed the run, so that its first violation may be an allowed one.
    is_of_servers: bool,
    /// Whether the run was simulated, or else on which nodes it ran.
    pub(super) nodes: Option<String>,
}

#[derive(Debug)]
struct Context {
    /// The index of its violation; `None` for the run as a whole.
    violation: Option<usize>,
    operations: Vec<Cited>,
    window: RangeInclusive<Nanos>,
    /// Each with its beginning and its end.
    faults: Vec<(String, Nanos, Nanos)>,
    /// Who led from when on. The first entry may be older than the window.
    leaders: Vec<(Nanos, String)>,
    lines: Vec<Line>,
    /// The number of lines and messages in the window.
    total: u64,
    diagram: Option<Markup>,
}

/// An operation of a counterexample.
#[derive(Debug, Clone)]
pub(super) struct Cited {
    /// Such as `read → 3`.
    pub(super) text: String,
    pub(super) is_read: bool,
    pub(super) process: u32,
    pub(super) node: String,
    pub(super) from: Nanos,
    /// When its client stopped waiting.
    pub(super) to: Nanos,
    pub(super) is_answered: bool,
    pub(super) has_failed: bool,
    key: String,
    /// The value that it wrote or returned.
    value: Option<String>,
}

#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
struct Line {
    at: Nanos,
    /// Its place in its file.
    number: u64,
    source: String,
    text: String,
    /// `None` for a line of a log.
    message: Option<LoggedMessage>,
}

impl Contexts {
    /// Reads the files in the directory of a run. `base` is the path from the page to that directory.
    pub fn read(
        dir: &Path,
        base: &Path,
        result: &VerdictFile,
        certificate: &Certificate,
        trace: &Trace,
    ) -> Self {
        let nodes = nodes::of_directory(dir, trace.node_names());
        if !dir.join(MERGED_LOG).is_file() {
            return Self { nodes, links: links(dir, base), ..Self::default() };
        }
        let violations = result.violations.iter().take(CONTEXTS_MAX).enumerate();
        let mut all: Vec<Context> = violations
            .filter_map(|(index, violation)| {
                let proof = &certificate.keys[place_of_key(certificate, &violation.key)?].proof;
                let KeyProof::Invalid { operations, anomaly, .. } = proof else { return None };
                let cited =
                    operations.iter().map(|cited| Some(Cited::of(trace, trace.find(cited.call)?)));
                let cited: Vec<Cited> = cited.collect::<Option<_>>()?;
                (*anomaly == violation.anomaly && !cited.is_empty())
                    .then(|| Context::around(Some(index), cited, trace))
            })
            .collect();
        let has_first = all.first().is_some_and(|first| first.violation == Some(0));
        if (!has_first || result.breach.is_some()) && result.headline.mark != Mark::Holds {
            all.push(Context::around(None, Vec::new(), trace));
        }
        if !all.is_empty() {
            fill(&mut all, dir, trace);
        }
        let is_of_servers = result.breach.as_ref().is_some_and(|breach| breach.timeline.is_empty());
        Self { all, links: links(dir, base), is_of_servers, nodes }
    }

    fn of_first_violation(&self) -> Option<&Context> {
        self.all.first().filter(|context| context.violation == Some(0) && !self.is_of_servers)
    }

    /// The faults during the operations of the first counterexample, as a sentence; `None` if there is no such context.
    pub(super) fn faults_in_force(&self) -> Option<String> {
        let context = self.of_first_violation()?;
        // The last operation is the one that has seen the anomaly.
        let mut latest_first = context.operations.iter().rev();
        let found = latest_first.find_map(|op| Some((op, context.faults_during(op)?)));
        Some(match found {
            Some((op, faults)) => {
                let has_argument =
                    op.text.split(" → ").next().is_some_and(|call| call.contains(' '));
                let result = if has_argument { " that returned " } else { " of " };
                let operation =
                    op.text.replacen(" → ", result, 1).replacen("write ", "write of ", 1);
                format!("The {operation} went to {} during this fault: {faults}.", op.node)
            }
            None => match context.faults_between() {
                Some(faults) => format!("This fault came between these operations: {faults}."),
                None => "No fault was in force during these operations.".to_owned(),
            },
        })
    }

    /// The first counterexample with its nodes, leaders and faults.
    pub(super) fn moments(&self) -> Facts {
        let mut facts = Facts::default();
        let Some(context) = self.of_first_violation() else { return facts };
        facts.heading(Rank::Background, "In the cluster at those moments:");
        let earlier = context.operations.len().saturating_sub(MOMENTS_MAX);
        if earlier > 0 {
            facts.entry(
                Rank::Background,
                "before",
                &format!("{earlier} more, which the report has."),
            );
        }
        for op in &context.operations[earlier..] {
            let mut text = format!("{} on {}", op.text, op.node);
            text.extend(context.leaders_during(op).map(|leaders| format!(". Leader: {leaders}")));
            let faults = context.faults_during(op).unwrap_or_else(|| "none".to_owned());
            facts.entry(Rank::Background, &seconds(op.from), &format!("{text}. Faults: {faults}."));
        }
        facts
    }
}

impl Cited {
    fn of(trace: &Trace, place: usize) -> Self {
        let op = &trace.operations[place];
        let text = |number: u32| trace.texts.get(number as usize).filter(|_| number != NONE);
        let function = &trace.functions[op.function as usize];
        let argument = text(op.asked).map_or_default(|it| format!(" {it}"));
        let answer = text(op.answered).map_or_default(|it| format!(" → {it}"));
        Self {
            text: format!("{function}{argument}{answer}"),
            is_read: function == "read",
            process: trace.processes[op.process as usize].0,
            node: trace.node_of(place).unwrap_or("?").to_owned(),
            from: op.from.max(0) as Nanos,
            to: op.to.unwrap_or(trace.end).max(op.from).max(0) as Nanos,
            is_answered: op.outcome != Outcome::Info,
            has_failed: op.outcome == Outcome::Fail,
            key: text(op.key).cloned().unwrap_or_default(),
            value: text(op.leaves)
                .or(text(op.answered))
                .or(text(op.asked))
                .filter(|it| it.parse::<i64>().is_ok())
                .cloned(),
        }
    }
}

impl Context {
    /// A context without its leaders and lines. Without operations, it covers the whole run.
    /// The faults from the first operation to the last.
    fn faults_between(&self) -> Option<String> {
        let from = self.operations.iter().map(|op| op.from).min()?;
        let last = self.operations.iter().max_by_key(|op| op.to)?;
        self.faults_during(&Cited { from, ..last.clone() })
    }

    fn around(violation: Option<usize>, operations: Vec<Cited>, trace: &Trace) -> Self {
        let first = operations.iter().map(|op| op.from).min().unwrap_or(0);
        let last = operations.iter().map(|op| op.to + AFTER).max().unwrap_or(Nanos::MAX);
        let faults = trace.faults.iter().zip(&trace.fault_targets);
        let faults = faults.map(|(span, targets)| {
            (format!("{} ({targets})", span.kind), span.from as Nanos, span.to as Nanos)
        });
        let faults: Vec<_> =
            faults.filter(|(_, from, to)| *from <= last && to + AFTERMATH >= first).collect();
        let start =
            faults.iter().map(|(_, from, _)| *from).fold(first.saturating_sub(BEFORE), Nanos::min);
        Self {
            violation,
            operations,
            window: start..=last,
            faults,
            leaders: Vec::new(),
            lines: Vec::new(),
            total: 0,
            diagram: None,
        }
    }

    /// `None` if leaders are unknown.
    fn leaders_during(&self, op: &Cited) -> Option<String> {
        let first = self.leaders.partition_point(|(at, _)| *at <= op.from).saturating_sub(1);
        let during = self.leaders[first..].iter().take_while(|(at, _)| *at <= op.to);
        let names: Vec<&str> = during.map(|(_, names)| names.as_str()).collect();
        (!names.is_empty()).then(|| names.join(", then "))
    }

    /// `None` if no fault was active.
    fn faults_during(&self, op: &Cited) -> Option<String> {
        // A program takes up to a second to notice that its clock is right again.
        let lag = |text: &str| {
            if text.starts_with(FaultKind::CLOCK_SKEW.events[0])
                || text.starts_with(FaultKind::CLOCK_SKEW.name)
            {
                SECOND
            } else {
                0
            }
        };
        let active = self
            .faults
            .iter()
            .filter(|(text, from, to)| *from <= op.to && op.from <= to.saturating_add(lag(text)));
        let mut seen = BTreeSet::new();
        let texts: Vec<&str> =
            active.map(|(text, ..)| text.as_str()).filter(|text| seen.insert(*text)).collect();
        (!texts.is_empty()).then(|| texts.join(", "))
    }
}

/// The last events of the nemesis in the run in this directory. They often explain a crash.
pub fn last_faults(dir: &Path) -> Vec<String> {
    const SHOWN: usize = 4;
    let mut last = VecDeque::new();
    each_line(dir, |line| {
        if line.source == NEMESIS {
            last.push_back(format!("{}  {}", seconds(line.at), fit(&line.text)));
            last.drain(..last.len().saturating_sub(SHOWN));
        }
    });
    last.into()
}

/// Adds the leaders, the lines and the diagrams. The files are read twice, and never kept in memory.
fn fill(contexts: &mut [Context], dir: &Path, trace: &Trace) {
    let (mut frequencies, mut leaders) = (Frequencies::default(), Vec::new());
    each_line(dir, |line| {
        frequencies.add(line);
        if line.source == LEADER && leaders.len() < LEADERS_MAX {
            leaders.push((line.at, fit(&line.text)));
        }
    });
    let mut selections: Vec<Selection> =
        contexts.iter().map(|it| Selection::new(&it.operations, it.window.clone())).collect();
    each_line(dir, |line| {
        let frequency = frequencies.of(line);
        for selection in &mut selections {
            selection.offer(line, frequency);
        }
    });
    let selected: Vec<_> = selections.into_iter().map(Selection::finish).collect();
    for (context, selected) in contexts.iter_mut().zip(selected) {
        let first =
            leaders.partition_point(|(at, _)| at <= context.window.start()).saturating_sub(1);
        context.leaders = leaders[first..]
            .iter()
            .take_while(|(at, _)| at <= context.window.end())
            .cloned()
            .collect();
        (context.lines, context.total) = (selected.lines, selected.total);
        context.diagram = of_logged_messages(
            &context.operations,
            &selected.drawn,
            &context.faults,
            trace.node_names(),
        );
    }
}

/// Reads the merged log, and then the messages. What cannot be read is left out, since the verdict does not depend on it.
fn each_line(dir: &Path, mut see: impl FnMut(&Line)) {
    let texts = |name| {
        File::open(dir.join(name))
            .into_iter()
            .flat_map(|file| BufReader::new(file).lines().map_while(Result::ok))
    };
    for (number, text) in (0..).zip(texts(MERGED_LOG)) {
        if let Some(LogLine { at, source, text }) = LogLine::parse(&text) {
            see(&Line {
                at: at.unwrap_or(0),
                number,
                source: source.to_owned(),
                text: text.to_owned(),
                message: None,
            });
        }
    }
    for (number, text) in (0..).zip(texts(MESSAGE_LOG)) {
        let Ok(message) = serde_json::from_str::<LoggedMessage>(&text) else { continue };
        let fate = match message.fate {
            Fate::Delivered => "",
            Fate::Late => "(an old message) ",
            Fate::Held => "(held back) ",
            Fate::Cut => "(cut off) ",
            Fate::Lost => "(lost) ",
            Fate::Down => "(receiver down) ",
        };
        let (source, text) = (
            format!("{}→{}", message.src, message.dest),
            format!("{fate}{} {}", message.kind, without_middle(&message.body, BODY_CHARS_MAX)),
        );
        see(&Line { at: message.sent, number, source, text, message: Some(message) });
    }
}

fn links(dir: &Path, base: &Path) -> Vec<(String, String)> {
    let logs = fs::read_dir(dir.join(LOGS)).into_iter().flatten().flatten();
    let mut names: Vec<String> =
        logs.map(|log| format!("{LOGS}/{}", log.file_name().to_string_lossy())).collect();
    names.sort();
    let others = [MERGED_LOG, MESSAGE_LOG, "history.jsonl", "workload.toml"]
        .into_iter()
        .filter(|name| dir.join(name).is_file());
    others
        .map(str::to_owned)
        .chain(names)
        .map(|name| (name.clone(), super::runs::href(&base.join(name))))
        .collect()
}

fn seconds(at: Nanos) -> String {
    format!("{:.3} s", at as f64 / SECOND as f64)
}

fn labelled(place: usize, op: &Cited) -> String {
    format!("{}: {}", letter(place), op.text)
}
