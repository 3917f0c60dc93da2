//! The result of a run as plain text, wrapped to the width of the terminal.

use std::fmt::Write;

use quorate_checker::{Anomaly, Conclusion, Decision, Explanation, Gap, Isolation, Verdict};
use quorate_harness::client::Action;
use quorate_harness::program::Interface;
use quorate_harness::promise::{Condition, Promise};
use quorate_harness::protocol::Object;
use quorate_harness::support::rng::Seed;
use quorate_harness::support::sorted::{SortedMap, SortedSet};
use quorate_harness::support::time::{Nanos, show_duration};
use quorate_harness::support::wording::plural;
use quorate_harness::world::{Failovers, Traffic, WorldKind};
use quorate_knowledge::databases::live::Existing;
use quorate_knowledge::explain::Requirements;
use quorate_knowledge::workloads::name::configuration;
use quorate_knowledge::workloads::{
    Caveats, DurabilityPromise, Expectation, NamedAnomaly, RunSpec, Symptom, Target,
};
use quorate_runs::judge::gate::Marks;
use quorate_runs::judge::{
    DurabilityResult, Evidence, FaultEvidence, Grounds, Hierarchy, Judged, Judgement, Mark,
    Outcomes,
};
use quorate_runs::run::{FinalReads, Recovery};
use quorate_runs::timing::{ReplicaComparison, StoreEvidence, Timing};
use quorate_runs::verdict::{Tested, caveats_of_run};

use super::data_centres::held;
use super::staleness::{in_detail, stale_reads};
use super::{Document, Rank, Required, Screen};

pub(super) use super::layout::{command_entry, entry, items, wrap};
pub use quorate_harness::support::wording::counted;

/// What follows the consistency models that a run did not violate.
const NOT_PROMISED: &str = ". That is no guarantee: it only covers this run, each key by itself, and clients that \
                            stay with one node.";

/// What follows a headline that names replicas which are behind.
const MAY_LAG: &str = "these replicas may only lag. To fail a run in which they do not catch up in time, add a \
                       deadline such as recovery = \"30s\" to [clients].";

/// Why nodes that differ were not taken for replicas that lag.
const SEPARATE: &str = "no node ever connected to another, or returned a value that was written through another. If the \
                        store replicates this seldom, give it time: add recovery = \"5m\" to [clients].";

/// Some servers send their errors with the status 200.
const ERROR_AS_VALUE: &str = "if an unwritten value is really an error of your server, add a part of its text to \
                              fail = [...] in [server].";

/// The result of a run, headline first.
pub fn judged(
    workload: &RunSpec,
    seed: Seed,
    duration: Nanos,
    traffic: Traffic,
    result: &Judged,
) -> String {
    let caveats = &caveats_of_run(workload, &Timing::default(), result, None);
    let shown = RunText {
        caveats,
        grounds: None,
        world: None,
        required: None,
        levels: "",
        is_detailed: true,
    };
    run_screen(workload, seed, (duration, traffic, &Timing::default()), result, shown).whole()
}

/// What the text of a run has besides its result.
#[derive(Debug, Clone, Copy)]
pub struct RunText<'a> {
    pub caveats: &'a Caveats,
    pub grounds: Option<&'a Grounds>,
    pub world: Option<WorldKind>,
    pub required: Option<(&'a Requirements, &'a Marks)>,
    /// What the levels in the name of a simulated database stand for.
    pub levels: &'a str,
    /// Whether to leave nothing out. Otherwise the text is meant for one screen.
    pub is_detailed: bool,
}

/// Like [`judged`], and with the faults that were not seen to take effect, and the lost writes.
pub fn run_screen(
    workload: &RunSpec,
    seed: Seed,
    (duration, traffic, timing): (Nanos, Traffic, &Timing),
    result: &Judged,
    RunText { caveats, grounds, world, required, levels, is_detailed }: RunText<'_>,
) -> Screen {
    let mut body = Screen::default();
    let place = if world == Some(WorldKind::Sim) { "; simulated" } else { "" };
    let subject = format!("{}; seed {seed}{place}", title(workload));
    body.part().push('\n');
    *body.part() += &wrap(&format!("{subject}{levels}"), 0, 2);
    *body.shorter(Rank::Helpful) += &wrap(&subject, 0, 2);
    if let Some((required, marks)) = required {
        *body.part() += &Required::of(required).text(&|kind| marks.get(kind));
    }
    // Below a pass, a counterexample would look like a contradiction.
    let is_allowed = result.headline.mark == Mark::Holds && !result.violations.is_empty();
    if is_detailed || !is_allowed {
        counterexamples(&mut body, result, is_detailed);
    }
    body.part().push('\n');
    // A violation has its proof. Any other result rests on what the run has seen.
    let seen =
        if result.headline.mark == Mark::Violated { Rank::Background } else { Rank::Important };
    // A valid verdict means nothing if no violation could have been observed.
    if result.verdict != Verdict::Valid || result.evidence.vacuous.is_empty() {
        entry(body.part(), "found", &(verdict(result) + &kinds(result, is_allowed)));
    }
    promised(&mut body, result);
    expected(&mut body, workload, result, grounds);
    hints(body.part(), workload, result, grounds);
    servers(body.optional(Rank::Helpful), workload, &timing.service.store);
    anomalies(body.optional(seen), result, is_detailed);
    evidence(&mut body, workload, result, (duration, traffic), is_detailed);
    real_system(body.optional(Rank::Helpful), workload, timing);
    let errors =
        if result.headline.mark == Mark::Inconclusive { Rank::Important } else { Rank::Background };
    error_counts(body.optional(errors), "failures", &timing.service.frequent_failures());
    unknown_errors(body.optional(seen), workload, timing);
    let caveats =
        Document::new(&result.headline, caveats).with_body(&body.whole()).caveats_screen();
    let mut screen = Screen::from(wrap(&result.headline.to_string(), 0, 2));
    screen.append(body);
    screen.append(caveats);
    if workload.own_server().is_some() && result.symptoms.count(Symptom::UnwrittenValue) > 0 {
        entry(screen.part(), "note", ERROR_AS_VALUE);
    }
    if let Some(Grounds { costs, durability, .. }) = grounds {
        *screen.part() += &super::downtime::table(costs, durability.lost_writes);
    }
    screen
}

/// The guarantee, and how to get a stronger one.
fn promised(screen: &mut Screen, result: &Judged) {
    let promise = &result.promise;
    entry(screen.part(), "guaranteed", &guarantee(promise));
    entry(screen.optional(Rank::Background), "", &promise.reason);
    for (place, line) in held(&result.in_data_centres).enumerate() {
        entry(screen.part(), if place == 0 { "within" } else { "" }, &line);
    }
    let sentences = promise.remedy.split_inclusive(". ");
    let remedies: Vec<String> = sentences.map(|sentence| sentence.trim_end().to_owned()).collect();
    items(screen.part(), "remedy", &remedies);
    items(screen.shorter(Rank::Helpful), "remedy", &remedies[..remedies.len().min(1)]);
    screen.shorter(Rank::Important);
}

/// The expectation, the recovery and the lost writes.
fn expected(screen: &mut Screen, workload: &RunSpec, result: &Judged, grounds: Option<&Grounds>) {
    if !matches!(workload.expect, Expectation::Linearizable) {
        let is_met = result.headline.as_expected
            || grounds.is_some_and(|grounds| {
                grounds.has_too_much_downtime
                    && grounds.guarantee.conclusion() != Conclusion::Violation
            });
        let met = match result.headline.mark {
            _ if is_met => "",
            Mark::Inconclusive => " (not shown)",
            _ => " (not met)",
        };
        let out = if is_met { screen.optional(Rank::Helpful) } else { screen.part() };
        entry(out, "expected", &format!("{}{met}", workload.expect));
    }
    if let Some(recovery) = result.recovery.as_ref().filter(|_| !result.evidence.faults.is_empty())
    {
        let is_fine = recovery.took.is_some() && recovery.caveat().is_empty();
        let out = if is_fine { screen.optional(Rank::Background) } else { screen.part() };
        entry(out, "recovery", &(recovered(recovery) + &recovery.caveat()));
    }
    if let Some(Grounds { durability, .. }) = grounds
        && let Some(text) = lost_writes(workload, result, *durability)
    {
        entry(screen.part(), "durability", &text);
        entry(screen.shorter(Rank::Helpful), "durability", &durability.loss());
    }
}

/// What to do about replicas that may only lag.
fn hints(out: &mut String, workload: &RunSpec, result: &Judged, grounds: Option<&Grounds>) {
    let Some(grounds) = grounds.filter(|_| workload.clients.recovery.is_none()) else { return };
    let is_behind = grounds.guarantee.gaps().iter().any(|gap| matches!(gap, Gap::Behind { .. }));
    if result.headline.met().is_none() && is_behind {
        entry(out, "behind", MAY_LAG);
    }
    if grounds.are_nodes_separate {
        entry(out, "separate", SEPARATE);
    }
}

/// A guarantee with its cause, as a sentence.
pub(super) fn guarantee(promise: &Promise) -> String {
    format!("{}, because {}.", promise.condition.name(), promise.because)
}

/// How stale reads were, and with all details which consistency models were violated.
fn anomalies(out: &mut String, result: &Judged, is_detailed: bool) {
    if result.verdict != Verdict::Valid && is_detailed {
        for (name, verdict, caveat) in [
            ("violated", Verdict::Invalid, ""),
            ("undecided", Verdict::Unknown, ""),
            ("not violated", Verdict::Valid, NOT_PROMISED),
        ] {
            let consistencies = consistencies(&result.hierarchy, verdict);
            if !consistencies.is_empty() {
                entry(out, name, &(consistencies + caveat));
            }
        }
    }
    if result.staleness.stale() > 0 {
        entry(out, "staleness", &stale_reads(&result.staleness));
        if is_detailed {
            items(out, "", &in_detail(&result.staleness));
        }
    }
    items(out, "clients saw", &result.symptoms.in_words());
}

/// What was tested, and what became of its leader.
fn real_system(out: &mut String, workload: &RunSpec, timing: &Timing) {
    if let Some(Failovers { hits, changes }) =
        timing.service.failovers.filter(|_| !workload.nemesis.is_empty())
    {
        entry(
            out,
            "leader",
            &format!(
                "The leader changed {}; {} hit the leader.",
                counted(changes, "time"),
                counted(hits, "fault")
            ),
        );
    }
    if let Some(choice) = workload.real() {
        super::tested::write(&Tested::of(choice), out);
        let names = choice.vendor_names(workload.config.n);
        if !names.is_empty() {
            entry(out, "modes", &names.join(", "));
        }
    }
}

/// How many acknowledged writes were lost; `None` if none was, and the verdict says that already.
fn lost_writes(workload: &RunSpec, result: &Judged, found: DurabilityResult) -> Option<String> {
    let promise = match found.promise {
        DurabilityPromise::Guaranteed => "; durability is guaranteed",
        DurabilityPromise::NotGuaranteed => "; this configuration does not guarantee durability",
        DurabilityPromise::Unstated => "",
    };
    if found.lost_writes > 0 {
        let gate = if found.is_required { "" } else { " (--expect durable fails for a loss)" };
        return Some(format!("{}{promise}{gate}", found.loss()));
    }
    let is_tested =
        workload.durability().needs_final_reads() || workload.expect == Expectation::DURABLE;
    (is_tested && found.registers_tested > 0 && result.headline.as_expected).then(|| {
        let noun = if workload.clients.registers.object == Object::List { "list" } else { "key" };
        let registers = counted(found.registers_tested, noun);
        format!("the final reads found the last acknowledged write to {registers}{promise}")
    })
}

/// What the servers themselves showed, unless that is a violation or a gap.
fn servers(out: &mut String, workload: &RunSpec, store: &StoreEvidence) {
    if let Some(missing) = store.missing_writes {
        entry(
            out,
            "missing",
            &format!("{missing}; the run was stopped before it could tell a loss from lag"),
        );
    }
    if let ReplicaComparison::Equal(count @ 2..) = store.replicas {
        entry(out, "replicas", &format!("{count} were read at the end, and have the same data"));
    }
    if let Some(restart) = store.restart {
        let mut text = "all nodes were killed and restarted before the last reads".to_owned();
        if let Some((first, lagging)) = restart.fed {
            let [first, lagging] = [first, lagging].map(|nodes| {
                nodes
                    .iter()
                    .map(|node| &*workload.node_names[usize::from(node)])
                    .collect::<Vec<_>>()
                    .join(" and ")
            });
            text += &format!("; {lagging} had to catch up from {first}");
        }
        entry(out, "audit", &text);
    }
    if let Some(writes) = &store.final_writes {
        let accepted =
            format!("{} of {}", writes.accepting.len(), counted(workload.config.n.into(), "node"));
        let mut text = format!("{accepted} accepted a write at the end");
        let refusals = writes.refusals(&workload.node_names);
        if !writes.is_complete {
            text += &format!(", although clients tried for {}", show_duration(writes.waited));
        } else if !refusals.is_empty() {
            text += &format!("; final writes failed through {refusals}");
        }
        entry(out, "final writes", &text);
    }
    for node in store.refusing.iter() {
        let name = &workload.node_names[usize::from(node)];
        entry(
            out,
            "refused",
            &format!(
                "{name} stopped serving its data after its file was damaged, which is correct"
            ),
        );
    }
}

fn error_counts(out: &mut String, label: &str, errors: &[(&str, u64)]) {
    for (place, line) in quorate_runs::verdict::error_counts(errors).iter().enumerate() {
        entry(out, if place == 0 { label } else { "" }, line);
    }
}

/// The errors that no table explains, and how to classify them.
fn unknown_errors(out: &mut String, workload: &RunSpec, timing: &Timing) {
    let errors = timing.service.frequent_errors();
    error_counts(out, "errors", &errors);
    let advice = match workload.program().map(|program| program.interface) {
        _ if errors.is_empty() => return,
        _ if workload.client_program().is_some() => {
            "the client program should answer with the type fail"
        }
        _ if workload.own_server().is_some() => {
            "add its status or a part of its text to [server], as in fail = [\"not leader\"]. Other expected errors belong in info = [...]"
        }
        Some(Interface::Http) => "the node should respond with 409 or 421",
        Some(Interface::Maelstrom(_)) => "the node should respond with a definite code, such as 11",
        None => {
            return entry(out, "", "If a write gets such an error, its outcome is unknown.");
        }
    };
    let text = format!(
        "If a write gets such an error, its outcome is unknown. If an error means that the write never takes effect, {advice}."
    );
    entry(out, "", &text);
}

/// Adds a counterexample. The timeline of a register names the operations, so it can take the place of their introduction.
fn proof(screen: &mut Screen, whole: &Explanation, object: Object) {
    *screen.part() += &format!("\n{}", explanation(whole));
    if object == Object::Register && !whole.timeline.is_empty() {
        let out = screen.shorter(Rank::Background);
        *out += &format!("\n{}", wrap(&whole.title, 0, 0));
        out.extend(whole.timeline.lines().map(|line| format!("  {line}\n")));
        out.extend(whole.argument().iter().map(|line| wrap(line, 2, 4)));
    }
}

fn counterexamples(screen: &mut Screen, result: &Judged, is_detailed: bool) {
    let mut told = "";
    if let Some(breach) = &result.breach {
        proof(screen, breach, result.object);
        told = &breach.timeline;
    }
    if let Some(violation) = result.violations.first() {
        if violation.explanation.timeline != told {
            proof(screen, &violation.explanation, result.object);
            if result.breach.is_some() {
                screen.shorter(Rank::Background);
            }
        }
        let others: Vec<(String, NamedAnomaly)> = result.violations[1..]
            .iter()
            .map(|violation| {
                (
                    violation.key.clone(),
                    result.symptoms.anomaly_on(&violation.key, violation.anomaly),
                )
            })
            .collect();
        if is_detailed {
            *screen.part() += &other_violations(&others);
        }
    }
}

fn recovered(recovery: &Recovery) -> String {
    match recovery.took {
        Some(took) => {
            format!(
                "every client could read and write again within {} of the last fault",
                show_duration(took)
            )
        }
        None => format!(
            "NO: {} after the last fault, some clients still cannot read or write through {}",
            show_duration(recovery.within),
            recovery.stuck.join(", ")
        ),
    }
}

/// The name of a workload, followed by the system under test unless the name already says it.
pub fn title(workload: &RunSpec) -> String {
    if workload.is_named_after_cluster() {
        return workload.name.clone();
    }
    format!("{}: {}", workload.name, subject(workload))
}

pub(super) fn subject(workload: &RunSpec) -> String {
    match &workload.target {
        Target::Simulated => configuration(&workload.config),
        Target::Program(program) => format!("{program} with N = {}", workload.config.n),
        Target::Installed(system) | Target::Existing(Existing { real: system, .. }) => {
            format!("{system} with N = {}", workload.config.n)
        }
    }
}

/// The consistency models with this verdict.
fn consistencies(hierarchy: &Hierarchy, verdict: Verdict) -> String {
    let rows = hierarchy.rows.iter().filter(|row| row.verdict() == verdict);
    let names: Vec<&str> = rows.map(|row| row.consistency.name()).collect();
    names.join(", ")
}

/// The result for every consistency model, with a counterexample for each violated one below linearizability.
pub fn hierarchy(hierarchy: &Hierarchy) -> String {
    let mut out = "\nconsistency models, on each key of this history\n".to_owned();
    for row in &hierarchy.rows {
        let keys = row.holds + row.broken + row.open;
        let result = match row.verdict() {
            Verdict::Valid => "holds".to_owned(),
            Verdict::Invalid => format!("violated on {} of {}", row.broken, counted(keys, "key")),
            Verdict::Unknown => format!("undecided: {}", row.why.unwrap_or_default()),
        };
        let _ = writeln!(out, "  {:21}{result}", row.consistency.name());
    }
    // The counterexample to linearizability is printed elsewhere; the same operations are not printed twice.
    let mut told: Vec<&Explanation> = hierarchy.rows[0].example.iter().collect();
    for story in hierarchy.rows[1..].iter().filter_map(|row| row.example.as_ref()) {
        if told.iter().all(|before| before.timeline != story.timeline) {
            out += &format!("\n{}", explanation(story));
            told.push(story);
        }
    }
    out
}

/// The result for every isolation level, with a counterexample for each violated one below the strongest.
pub fn isolation(levels: &[(Isolation, Decision)]) -> String {
    let mut out = "\nisolation\n".to_owned();
    for (level, decision) in levels {
        let result = match decision {
            Decision::Holds => "holds".to_owned(),
            Decision::Violated(example) => {
                format!("violated: {}", example.title.split(':').next().unwrap_or_default())
            }
            Decision::Undecided(why) => format!("undecided: {why}"),
        };
        out += &wrap(&format!("{:36}{result}", level.name()), 2, 38);
    }
    let stories = levels.iter().filter_map(|(_, decision)| match decision {
        Decision::Violated(story) => Some(story),
        Decision::Holds | Decision::Undecided(_) => None,
    });
    out + &stories_once(stories)
}

/// All distinct counterexamples but the first, which is printed elsewhere.
fn stories_once<'a>(stories: impl Iterator<Item = &'a Explanation>) -> String {
    let (mut out, mut told): (String, Vec<&Explanation>) = Default::default();
    for story in stories {
        if told.iter().all(|before| before.title != story.title) {
            if !told.is_empty() {
                out += &format!("\n{}", explanation(story));
            }
            told.push(story);
        }
    }
    out
}

/// A counterexample: its title, the argument, and a timeline.
pub fn explanation(explanation: &Explanation) -> String {
    let mut out = wrap(&explanation.title, 0, 0);
    for line in &explanation.story {
        out += &wrap(line, 2, 4);
    }
    out.push('\n');
    for line in explanation.timeline.lines() {
        let _ = writeln!(out, "  {line}");
    }
    out
}

/// Lists further keys that are not linearizable, without their counterexamples.
pub fn not_linearizable_either(others: &[(String, Anomaly)]) -> String {
    let others: Vec<_> = others.iter().map(|(key, class)| (key.clone(), (*class).into())).collect();
    other_violations(&others)
}

/// The same, with zombie reads by their own name.
pub fn other_violations(others: &[(String, NamedAnomaly)]) -> String {
    const LISTED_MAX: usize = 10;
    if others.is_empty() {
        return String::new();
    }
    let mut out = "\nAlso not linearizable:\n".to_owned();
    let (listed, rest) = others.split_at(others.len().min(LISTED_MAX));
    for (key, anomaly) in listed {
        let _ = writeln!(out, "  key {key}: {anomaly}");
    }
    if !rest.is_empty() {
        let mut counts: SortedMap<NamedAnomaly, u64> = SortedMap::new();
        for (_, anomaly) in rest {
            let anomaly = if anomaly.is_zombie_read { NamedAnomaly::ZOMBIE_READ } else { *anomaly };
            *counts.entry(anomaly).or_default() += 1;
        }
        let counts: Vec<String> =
            counts.iter().map(|(anomaly, count)| format!("{count} {anomaly}")).collect();
        let more = format!("and {}: {}", counted(rest.len() as u64, "more key"), counts.join(", "));
        out += &wrap(&more, 2, 4);
    }
    out
}

/// The kinds of anomalies, as the end of a sentence on the verdict.
fn kinds(result: &Judged, is_allowed: bool) -> String {
    let all: SortedSet<NamedAnomaly> = result
        .violations
        .iter()
        .map(|violation| result.symptoms.anomaly_on(&violation.key, violation.anomaly))
        .collect();
    let names = NamedAnomaly::names(all.iter().copied()).join(", ");
    match all.len() {
        0 => String::new(),
        _ if is_allowed => {
            format!(" ({names}). The guarantee allows that; --details shows an example.")
        }
        _ => format!(" ({names})"),
    }
}

/// What users of a database call an object.
fn noun(object: Object) -> &'static str {
    if object == Object::Register { "key" } else { object.noun() }
}

fn verdict(result: &Judged) -> String {
    let condition = result.promise.condition;
    if matches!(condition, Condition::Correct | Condition::Isolated(_)) {
        let (strongest, name) = (Condition::strongest(result.object), condition.name());
        match (result.judgement, result.verdict) {
            (Judgement::Broken, _) => return format!("{name} is violated"),
            (_, Verdict::Valid) => return format!("{} holds", strongest.name()),
            (Judgement::WeakerByDesign, _) => {
                return format!("not {}, but {name} holds", strongest.adjective());
            }
            (Judgement::NotShown, _) => return format!("{name} holds"),
            _ => {}
        }
    }
    let broken = result.violations.len();
    let all = counted(result.evidence.keys, noun(result.object));
    let (some, words) = (format!("{broken} of {all}"), &result.object.kind().words);
    match (result.verdict, words.valid, words.invalid) {
        (Verdict::Valid, Some(valid), _) => valid.to_owned(),
        (Verdict::Valid, None, _) => {
            format!("every {} is linearizable", noun(result.object))
        }
        (Verdict::Invalid, _, Some(invalid)) => invalid(&some),
        (Verdict::Invalid, _, None) => {
            format!("{some} {} not linearizable", plural(broken as u64, "is", "are"))
        }
        (Verdict::Unknown, ..) => {
            format!(
                "no verdict: {}",
                words.undecided.unwrap_or("the budget ran out (see --budget)")
            )
        }
    }
}

fn evidence(
    screen: &mut Screen,
    workload: &RunSpec,
    result: &Judged,
    (duration, traffic): (Nanos, Traffic),
    is_detailed: bool,
) {
    let Judged { evidence, object, .. } = result;
    let total = |count: fn(&Outcomes) -> u64| evidence.outcomes.values().map(count).sum::<u64>();
    let (ok, fail, info) = (total(|o| o.ok), total(|o| o.fail), total(|o| o.info));
    let ops = ok + fail + info;
    // Messages of external programs are not counted.
    let messages = match traffic.messages {
        sent if sent == 0 || !is_detailed => String::new(),
        sent => format!("; {:.1} messages per operation", sent as f64 / ops.max(1) as f64),
    };
    let first = format!(
        "{} on {} in {}: {ok} succeeded, {fail} failed, {info} had an unknown outcome{messages}",
        counted(ops, "operation"),
        counted(evidence.keys, noun(*object)),
        show_duration(duration),
    );
    let out = screen.part();
    entry(out, "evidence", &first);
    if let Some(contended) =
        contended(*object, evidence).filter(|_| is_detailed || result.verdict == Verdict::Valid)
    {
        entry(out, "", &contended);
    }
    for (kind, fault) in &evidence.faults {
        let FaultEvidence { times, overlapping, ops } = *fault;
        let which = if overlapping == times { String::new() } else { format!("{overlapping} of ") };
        let (faults, ops) = (counted(times, "fault"), counted(ops, "operation"));
        let overlap = match overlapping {
            0 => "which overlapped no operation".to_owned(),
            _ => format!("{which}which overlapped {ops}"),
        };
        let how = workload.what_happens(kind);
        entry(out, "", &format!("{kind}{how}: {faults}, {overlap}"));
    }
    if let Some(reads) = result.final_reads.as_ref().filter(|_| !evidence.faults.is_empty()) {
        let FinalReads { keys, read, .. } = *reads;
        let all = counted(keys, noun(*object));
        entry(out, "", &format!("{read} of {all} were read after the last fault"));
    }
    let mut brief = format!("{ok} of {} succeeded", counted(ops, "operation"));
    for (kind, fault) in &evidence.faults {
        brief += &format!("; {kind}: {}", counted(fault.times, "fault"));
    }
    let is_proved = result.headline.mark == Mark::Violated;
    entry(
        screen.shorter(if is_proved { Rank::Background } else { Rank::Helpful }),
        "evidence",
        &brief,
    );
    if is_proved {
        screen.shorter(Rank::Important);
    }
}

/// How many reads overlapped an update of the same object.
fn contended(object: Object, evidence: &Evidence) -> Option<String> {
    let look = Action::read_of(object).name();
    let looks = evidence.outcomes.get(look).map_or(0, |outcomes| outcomes.ok);
    let met = object.kind().words.change?;
    Some(format!("{} of {looks} successful {look}s overlapped {met}", evidence.concurrent_reads))
}
