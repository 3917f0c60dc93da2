//! Checks recorded histories, for `check` and `replay`.

pub mod condition;
mod stream;

use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::Duration;

use anyhow::{Result, ensure};
use quorate_checker::{
    Anomaly, Assessment, Budget, Caveat, Conclusion, Decision, Engine, Examined, Finding, Gap,
    Isolation, KeyResult, LoadedHistory, Object, Syntax, Until, Verdict,
};
use quorate_harness::support::time::Nanos;
use quorate_harness::support::warnings;
use quorate_harness::support::wording::and_more;
use quorate_output::report::{
    self, StalenessResult, conditions, counted, isolation_levels, keys_json, other_violations,
};
use quorate_run::answer::{Facts, Rank};
use quorate_run::judge::{
    CheckedFiles, CheckedProperty, Headline, Mark, combined, examine, examine_model,
    named_anomalies,
};
use quorate_run::source::client_logs;
use quorate_run::store::RunDir;
use quorate_workload::NamedAnomaly;
use serde_json::{Value, json};

use crate::checking::condition::{AskedModel, OneConsistency, on_level};
use crate::console::print_aside;
use crate::files::{OutputFile, after_verdict};
use crate::history::Reading;
use crate::history::recorded_run::RecordedRun;
use crate::history::source::{Loaded, load};
use crate::interrupt::{Interrupt, while_reading};
use crate::prepare::room::within_memory;
use crate::progress::Progress;

/// Maximum number of counterexamples shown in full.
pub const COUNTEREXAMPLES_MAX: usize = 3;
/// Maximum number of undecided keys listed.
const LISTED_MAX: usize = 10;

/// What `quorate check` is asked. Each field is the option of the same name.
#[derive(Debug, Clone)]
#[expect(clippy::struct_excessive_bools, reason = "each is an option")]
pub struct Check {
    pub reading: Reading,
    pub budget: Budget,
    pub is_quiet: bool,
    /// Whether a file that cannot be read is named at once on standard error.
    pub tells_errors: bool,
    pub files: Vec<PathBuf>,
    pub condition: AskedModel,
    pub time_limit: Option<Nanos>,
    pub stream: bool,
    pub merge: bool,
    pub separately: bool,
    pub certificate: Option<OutputFile>,
}

impl Check {
    /// The headline of the run in this directory, if it has failed. It does not answer a question about another model.
    fn failure_of_run(&self, path: &Path) -> Option<Headline> {
        if path.is_dir() && self.condition.is_linearizable() {
            RecordedRun::of(path).failure()
        } else {
            None
        }
    }

    /// Whether to check other conditions than linearizability.
    pub fn asks_for_more(&self) -> bool {
        !self.condition.is_linearizable()
    }
}

/// The result for one file.
pub struct Checked {
    pub headline: Headline,
    pub facts: Facts,
    pub json: Value,
    /// What the headline follows from.
    pub grounds: (CheckedProperty, Assessment),
}

/// What may end a check early.
#[derive(Clone, Copy)]
pub struct Limits {
    pub budget: Budget,
    interrupt: Interrupt,
}

impl Limits {
    /// Why the check was ended early, if it was.
    pub fn over(self) -> Option<&'static str> {
        let why =
            if self.interrupt.pressed() { "interrupted" } else { "the time limit was reached" };
        self.budget.cancel.is_requested().then_some(why)
    }
}

/// Checks every file. The worst result determines the exit code.
pub fn check(args: &Check, give_up: &GiveUp) -> Result<Summary> {
    if args.certificate.is_some() && args.files.len() > 1 {
        anyhow::bail!("--certificate takes one history; found {}", args.files.len());
    }
    let condition = args.condition;
    let proved =
        condition.is_linearizable() || condition.is_all() || condition.isolation().is_some();
    if args.certificate.is_some() && !proved {
        anyhow::bail!("--certificate is available only for linearizability and isolation levels");
    }

    let interrupt = Interrupt::listen()?;
    let limit = interrupt.limit(args.time_limit.map(Duration::from_nanos));
    let limits = Limits { budget: within_memory(args.budget, limit.cancel()), interrupt };
    if args.merge {
        return check_merged(args, limits, give_up);
    }
    let (shared, mut results) = (Arc::new(args.clone()), Arc::new(Results::default()));
    let rest = Rest {
        print: Arc::clone(give_up),
        args: Arc::clone(&shared),
        place: 0,
        results: Arc::default(),
    };
    let mut of_others = vec![None; args.files.len()];
    if args.files.len() > 1 && !args.separately {
        let look = || client_logs::gaps(&args.files, &args.reading.format);
        of_others = while_reading(|over| rest.give_up(over), look);
    }
    for ((place, path), of_others) in args.files.iter().enumerate().zip(of_others) {
        let rest = Rest {
            print: Arc::clone(give_up),
            args: Arc::clone(&shared),
            place,
            results: Arc::clone(&results),
        };
        let checked = if args.stream {
            stream::check(args, path, limits, rest, of_others)
        } else {
            check_file(args, path, limits, rest, of_others)
        };
        // `rest` is gone by now, so nothing is copied.
        let results = Arc::make_mut(&mut results);
        match checked {
            Ok(checked) => results.add(checked, args.failure_of_run(path)),
            Err(error) if args.files.len() == 1 => {
                return Err(error);
            }
            Err(error) => {
                if args.tells_errors {
                    print_aside(&format!("quorate: {error:#}"));
                }
                let error = format!("{error:#}");
                results.documents.push(json!({ "file": path, "error": error }));
            }
        }
    }
    Ok(Arc::unwrap_or_clone(results).summary(args, limits.over()))
}

/// Checks all files as one history.
fn check_merged(args: &Check, limits: Limits, give_up: &GiveUp) -> Result<Summary> {
    let names: Vec<String> = args.files.iter().map(|path| path.display().to_string()).collect();
    let name = PathBuf::from(names.join(" + "));
    let as_one = Arc::new(Check { files: vec![name.clone()], ..args.clone() });
    let rest = Rest {
        print: Arc::clone(give_up),
        args: Arc::clone(&as_one),
        place: 0,
        results: Arc::default(),
    };
    let read = || client_logs::merge(&args.files, &args.reading.format, &args.reading.options);
    let (recorded, format) = while_reading(|over| rest.give_up(over), read)?;
    let loaded = Loaded::new(recorded, format);
    let mut results = Results::default();
    results.add(check_loaded(args, &name, &loaded, limits)?, None);
    Ok(results.summary(&as_one, limits.over()))
}

/// Checks the history of a run as `quorate check` would without options.
pub fn check_run(run: &RunDir, give_up: &GiveUp) -> Result<Checked> {
    let args = Arc::new(Check {
        reading: Reading::default(),
        budget: Budget::GENEROUS,
        is_quiet: true,
        tells_errors: true,
        files: vec![run.path().to_owned()],
        condition: AskedModel::default(),
        time_limit: None,
        stream: false,
        merge: false,
        separately: false,
        certificate: None,
    });
    let interrupt = Interrupt::listen()?;
    let limits = Limits { budget: within_memory(args.budget, interrupt.cancel()), interrupt };
    let rest = Rest {
        print: Arc::clone(give_up),
        args: Arc::clone(&args),
        place: 0,
        results: Arc::default(),
    };
    check_file(&args, run.path(), limits, rest, None)
}

/// The result for all files.
pub struct Summary {
    pub headline: Headline,
    pub facts: Facts,
    /// The JSON of each file.
    pub documents: Vec<Value>,
    /// The number of files that could not be read.
    pub unreadable: usize,
    pub is_out_of_budget: bool,
}

/// Shows what is known if a history is still being read when the command must end, and returns the exit code.
pub type GiveUp = Arc<dyn Fn(Summary) -> u8 + Send + Sync>;

/// The results of the files so far.
#[derive(Clone, Default)]
struct Results {
    files: CheckedFiles,
    facts: Facts,
    documents: Vec<Value>,
}

impl Results {
    fn add(
        &mut self,
        Checked { headline, facts, mut json, grounds }: Checked,
        failure_of_run: Option<Headline>,
    ) {
        let headline = self.files.add(headline, grounds, failure_of_run);
        json["headline"] = json!(headline);
        let mut own = facts.essential();
        own.warn(&warnings::so_far());
        json["facts"] = json!(own);
        self.documents.push(json);
        self.facts.append(facts);
    }

    fn summary(self, args: &Check, over: Option<&str>) -> Summary {
        let unreadable = args.files.len() - self.files.count();
        let may_be_parts = self.files.count() > 1
            && !args.separately
            && args.files.iter().all(|path| quorate_run::source::run_of(path).is_none());
        let mut facts = self.facts;
        if may_be_parts {
            facts.paragraph(
                Rank::Weakens,
                "Each file was checked by itself. For parts of one run, use --merge.",
            );
        }
        Summary {
            headline: self.files.headline(unreadable, over),
            facts,
            documents: self.documents,
            unreadable,
            is_out_of_budget: over.is_none() && self.files.is_out_of_budget(),
        }
    }
}

/// The files that are left, and the results of those before.
pub struct Rest {
    print: GiveUp,
    args: Arc<Check>,
    /// Index of the first file that is left.
    place: usize,
    results: Arc<Results>,
}

impl Rest {
    /// Prints the results without reading the rest. Returns the exit code.
    pub fn give_up(self, over: &str) -> u8 {
        let mut results = Arc::unwrap_or_clone(self.results);
        for path in &self.args.files[self.place..] {
            results.add(not_read(path, over), None);
        }
        (self.print)(results.summary(&self.args, Some(over)))
    }
}

/// Checks one file. `of_others` is its gap if other files seem to belong to it.
fn check_file(
    args: &Check,
    path: &Path,
    limits: Limits,
    rest: Rest,
    of_others: Option<Gap>,
) -> Result<Checked> {
    let reading = args.reading.for_history(path);
    let format = args.reading.format.clone();
    let read = || load(path, &format, &reading, args.is_quiet);
    let loaded = while_reading(|over| rest.give_up(over), read);
    if let (Some(over), Err(_)) = (limits.over(), &loaded) {
        return Ok(not_read(path, over));
    }
    let mut loaded = loaded?;
    loaded.recorded.add_gaps(of_others);
    check_loaded(args, path, &loaded, limits)
}

fn check_loaded(args: &Check, path: &Path, loaded: &Loaded, limits: Limits) -> Result<Checked> {
    let recorded = &loaded.recorded;
    if let Some(found) = on_isolation(args, path, recorded, limits)? {
        return Ok(checked(path, loaded, found, limits));
    }
    let mut progress = Progress::begin("checking", recorded.key_count as u64, args.is_quiet);
    let mut done = 0;
    let on_key = move || {
        done += 1;
        progress.set(done);
    };
    let found = if let Some(consistency) = args.condition.beyond_default(recorded.object) {
        ensure!(
            args.certificate.is_none(),
            "{}: a certificate of a {} only covers its own rule, which is weaker; leave out --certificate",
            path.display(),
            recorded.object.name()
        );
        let keys = examine_model(recorded, consistency, limits.budget, on_key);
        let one = OneConsistency::new(consistency, keys);
        Found {
            keys: one.assessment(),
            anomalies: Vec::new(),
            said_by_model: None,
            asked: CheckedProperty::consistency(consistency),
            verdict: one.verdict(),
            shown: one.shown(),
            details: one.details(),
            json: one.json(),
        }
    } else {
        let more = args.asks_for_more();
        // Weaker conditions may hold where linearizability does not.
        let until = if more { Until::AllDecided } else { Until::FirstViolation };
        let examined = examine(recorded, limits.budget, until, more, on_key);
        all_conditions(args, recorded, examined, limits)
    };
    Ok(checked(path, loaded, found, limits))
}

/// Combines a result with what was read, for output.
fn checked(path: &Path, loaded: &Loaded, found: Found, limits: Limits) -> Checked {
    let Found { keys, anomalies, said_by_model, asked, verdict: found, shown, details, mut json } =
        found;
    let assessment = loaded.assess(keys, asked.property());
    let mut headline = asked.headline_naming(&anomalies, &assessment, limits.over());
    if let Some(title) = said_by_model.filter(|_| headline.mark == Mark::Violated) {
        headline.text =
            format!("Not linearizable{}", title.trim_start_matches(Anomaly::Contradiction.name()));
    }
    let verdict = assessment.conclusion().verdict();
    let shown = if verdict == found { &shown } else { verdict.name() };
    // A counterexample from a history that was misunderstood would be a false accusation.
    let is_void = found == Verdict::Invalid && verdict != found;
    let details = if is_void { Facts::default() } else { details };
    let mut loading = Loading::of(path, loaded);
    if let (true, Conclusion::Inconclusive(gap)) = (is_void, assessment.conclusion()) {
        let why = gap.to_string();
        loading.notes.extend((!loading.notes.contains(&why)).then_some(why));
    }
    json["verdict"] = verdict.name().into();
    let facts = loading.facts(shown, headline.mark, details, loaded.run.facts());
    Checked { headline, facts, json: loading.document(json), grounds: (asked, assessment) }
}

/// The result for a file that was not read before the check was ended.
fn not_read(path: &Path, over: &str) -> Checked {
    let mut facts = Facts::default();
    facts.paragraph(Rank::Decides, &format!("{}: not read", path.display()));
    Checked {
        headline: Headline::inconclusive(over),
        facts,
        json: json!({ "file": path, "verdict": Verdict::Unknown.name(), "keys": [] }),
        grounds: (CheckedProperty::of(Object::Register), Assessment::default()),
    }
}

/// The result for a history.
struct Found {
    /// The results for its keys.
    keys: Assessment,
    /// The anomaly of each invalid key.
    anomalies: Vec<NamedAnomaly>,
    /// The title of the only counterexample of a model of the user's. It says more than the name of its anomaly.
    said_by_model: Option<String>,
    asked: CheckedProperty,
    /// The verdict on the recorded operations, regardless of caveats about the recording.
    verdict: Verdict,
    /// The verdict as text.
    shown: String,
    details: Facts,
    json: Value,
}

/// Checks the isolation level of `--consistency`; `None` if it names a consistency model.
fn on_isolation(
    args: &Check,
    path: &Path,
    recorded: &LoadedHistory,
    limits: Limits,
) -> Result<Option<Found>> {
    let Some(level) = args.condition.isolation() else { return Ok(None) };
    let Some(result) = recorded.at_level(level, limits.budget) else {
        let object = recorded.object.name();
        let other = args.condition.below_linearizable();
        ensure!(
            other.is_some() && args.certificate.is_none(),
            "{}: {level} applies to transactions, but this is the history of a {object}",
            path.display()
        );
        return Ok(None);
    };
    let result = std::slice::from_ref(&result);
    if let Some(path) = &args.certificate {
        write_certificate(path, recorded, Some(level), result);
    }
    let (shown, details, json) = on_level(level, &result[0]);
    let (keys, asked) = (Assessment::of_results(result), CheckedProperty::isolation(level));
    let anomalies = named_anomalies(recorded, result);
    Ok(Some(Found {
        keys,
        anomalies,
        said_by_model: None,
        asked,
        verdict: result[0].verdict(),
        shown,
        details,
        json,
    }))
}

/// The result for each isolation level; empty if the object has no transactions.
fn isolation<'r>(
    recorded: &LoadedHistory,
    mut results: impl Iterator<Item = &'r KeyResult>,
    budget: Budget,
) -> Vec<(Isolation, Decision)> {
    let is_transactional = [Object::ListAppend, Object::MultiRegister].contains(&recorded.object);
    if is_transactional && results.any(|result| result.engine == Engine::None) {
        // Do not start new work after the check was cancelled.
        let open = Decision::Undecided("the check was ended early");
        return Isolation::ALL.into_iter().map(|level| (level, open.clone())).collect();
    }
    recorded.isolation(budget)
}

/// Checks linearizability or the object's equivalent; with `--consistency all`, also all other conditions.
fn all_conditions(
    args: &Check,
    recorded: &LoadedHistory,
    examined: Vec<Examined>,
    limits: Limits,
) -> Found {
    let more = args.asks_for_more();
    let (results, hierarchy, staleness) = combined(examined);
    if let Some(path) = &args.certificate {
        write_certificate(path, recorded, None, &results);
    }
    let verdict = results.iter().map(KeyResult::verdict).max().unwrap_or(Verdict::Valid);
    let levels = if more { isolation(recorded, results.iter(), limits.budget) } else { Vec::new() };
    let (details, conditions) = if !levels.is_empty() {
        (report::isolation(&levels), Some(isolation_levels(&levels)))
    } else if more {
        let details = report::hierarchy(&hierarchy) + &report::staleness(&staleness);
        (details, Some(conditions(&hierarchy)))
    } else {
        (String::new(), None)
    };
    let mut json = json!({
        "conditions": conditions,
        "staleness": more.then(|| StalenessResult::from(&staleness)),
    });
    json["keys"] = keys_json(&results);
    let anomalies = named_anomalies(recorded, &results);
    let mut facts = keys_facts(&results, &anomalies);
    facts.listing(Rank::Decides, &details);
    let title = |result: &KeyResult| match &result.finding {
        Finding::Invalid { explanation, .. } => Some(explanation.title.clone()),
        _ => None,
    };
    let is_one_of_own = recorded.object == Object::Own && anomalies.len() == 1;
    Found {
        said_by_model: results.iter().find_map(title).filter(|_| is_one_of_own),
        keys: Assessment::of_results(&results),
        asked: CheckedProperty::of(recorded.object),
        verdict,
        shown: verdict.name().to_owned(),
        details: facts,
        anomalies,
        json,
    }
}

fn write_certificate(
    file: &OutputFile,
    recorded: &LoadedHistory,
    isolation: Option<Isolation>,
    results: &[KeyResult],
) {
    let mut certificate = recorded.certificate();
    certificate.isolation = isolation;
    certificate.keys.extend(results.iter().map(KeyResult::certificate));
    after_verdict("writing", || file.write_with(&|mut out| certificate.write(&mut out)));
}

/// What was read of a history.
pub struct Loading<'p> {
    pub path: &'p Path,
    pub format: Syntax,
    pub object: Object,
    pub events: u32,
    pub operations: u64,
    pub keys: u64,
    /// The numbers of operations that succeeded, failed, and ended without an outcome.
    pub outcomes: [u64; 3],
    /// The line of a truncated event at the end of the file.
    pub truncated: Option<u64>,
    /// Caveats about the verdict, and notes on how the history was read.
    pub notes: Vec<String>,
}

impl<'p> Loading<'p> {
    fn of(path: &'p Path, Loaded { recorded, format, truncated, .. }: &Loaded) -> Self {
        let caveat = recorded.caveat.iter().map(ToString::to_string);
        Self {
            path,
            format: *format,
            object: recorded.object,
            events: recorded.event_count,
            operations: recorded.op_count as u64,
            keys: recorded.key_count as u64,
            outcomes: recorded.outcomes,
            truncated: *truncated,
            notes: caveat.chain(recorded.notes.iter().cloned()).collect(),
        }
    }

    /// What was read, with the verdict, the `details` of that, and the facts `of_run`.
    pub fn facts(&self, verdict: &str, mark: Mark, details: Facts, of_run: Facts) -> Facts {
        let of = match self.object {
            Object::ListAppend | Object::MultiRegister => counted(self.operations, "transaction"),
            _ => {
                let keys = counted(self.keys, "key");
                format!("{} on {keys}", counted(self.operations, "operation"))
            }
        };
        let (path, events) = (self.path.display(), counted(self.events.into(), "event"));
        let mut facts = Facts::default();
        facts.listing(
            Rank::Decides,
            &format!("{path}: {verdict} ({of} in {events}, {})", self.format),
        );
        facts.append(details);
        if let Some(line) = self.truncated {
            let text = format!("the file ends in the middle of line {line}: checked up to there");
            facts.entry(Rank::Weakens, "note", &text);
        }
        // The note above already says that the file is truncated.
        let truncated = Caveat::TRUNCATED.to_string();
        self.notes
            .iter()
            .filter(|note| **note != truncated)
            .for_each(|note| facts.entry(Rank::Weakens, "note", note));
        let [ok, failed, unknown] = self.outcomes;
        let text = format!(
            "{} succeeded, {failed} failed, and {unknown} ended without an outcome.",
            counted(ok, "operation")
        );
        let rank = Rank::Decides.only_if(mark != Mark::Violated);
        facts.entry(rank, "tested", &text);
        if unknown > 0 {
            facts.entry(
                rank,
                "tested",
                "An operation without an outcome may have taken effect, or not.",
            );
        }
        facts.append(of_run);
        facts
    }

    /// What was read and the result as JSON.
    pub fn document(&self, result: Value) -> Value {
        let mut document = json!({
            "file": self.path,
            "format": self.format.name(),
            "model": self.object.name(),
            "events": self.events,
            "operations": self.operations,
            "outcomes": { "ok": self.outcomes[0], "fail": self.outcomes[1], "info": self.outcomes[2] },
            "truncated_at_line": self.truncated,
            "notes": self.notes,
        });
        if let (Value::Object(document), Value::Object(result)) = (&mut document, result) {
            document.extend(result);
        }
        document
    }
}

/// How the keys were decided, and the first counterexamples. `anomalies` has one for each invalid key.
pub fn keys_facts(results: &[KeyResult], anomalies: &[NamedAnomaly]) -> Facts {
    let mut facts = Facts::default();
    let (mut invalid, mut undecided) = (Vec::new(), Vec::new());
    for result in results {
        match &result.finding {
            Finding::Valid { .. } => {}
            Finding::Invalid { explanation, .. } => invalid.push((&result.key, explanation)),
            Finding::Unknown { .. } => undecided.push(result),
        }
    }
    // The worst anomaly leads.
    let mut invalid: Vec<_> = invalid.into_iter().zip(anomalies).collect();
    invalid.sort_by_cached_key(|(_, anomaly)| anomaly.class);
    let mut others = Vec::new();
    for (place, ((key, story), anomaly)) in invalid.iter().enumerate() {
        if place < COUNTEREXAMPLES_MAX {
            facts.proof(Rank::Decides.only_if(place == 0), story);
        } else {
            others.push((key.as_ref().map_or_default(ToString::to_string), **anomaly));
        }
    }
    facts.listing(Rank::Background, &other_violations(&others));
    if invalid.len() > 1 {
        let names = NamedAnomaly::names(anomalies.iter().copied()).join(", ");
        facts.entry(
            Rank::Decides,
            "found",
            &format!("{} keys are invalid ({names}).", invalid.len()),
        );
    }
    if invalid.is_empty() {
        add_undecided(&mut facts, &undecided);
    } else if !undecided.is_empty() {
        facts.paragraph(Rank::Weakens, &left_undecided(&undecided));
    }
    for (engine, why, count) in engines(results) {
        let keys = counted(count as u64, "key");
        match engine {
            Engine::None => {
                facts.entry(Rank::Weakens, "method", &format!("{keys} not checked, since {why}"));
            }
            engine => facts.entry(
                Rank::Background,
                "method",
                &format!("{keys} checked by {}, since {why}", engine.name()),
            ),
        }
    }
    facts
}

/// Lists undecided keys after a violation, without details of their search.
fn left_undecided(undecided: &[&KeyResult]) -> String {
    let keys = undecided.iter().filter_map(|result| result.key.as_ref().map(ToString::to_string));
    let listed: Vec<String> = keys.take(LISTED_MAX).collect();
    let count = counted(undecided.len() as u64, "key");
    let listed = and_more(listed.join(", "), undecided.len() - listed.len());
    format!(
        "Also undecided: {count} ({listed}). --consistency all continues after the first violation."
    )
}

/// How far the search of the first undecided keys got, and what would help to decide them. Others are counted.
fn add_undecided(facts: &mut Facts, undecided: &[&KeyResult]) {
    for result in undecided.iter().filter(|one| one.engine != Engine::None).take(LISTED_MAX) {
        let Finding::Unknown { story, helps, .. } = &result.finding else { continue };
        let key = result.key.as_ref().map_or_default(|key| format!("key {key}: "));
        // A larger budget helps only where there was a search.
        let is_searched = result.engine != Engine::Counting;
        let budget = is_searched.then_some("a larger --budget");
        let helps: Vec<&str> = budget.into_iter().chain(helps.iter().map(String::as_str)).collect();
        let text = format!("{key}unknown: {} What helps: {}.", story.join(" "), helps.join(", "));
        facts.paragraph(Rank::Decides, &text);
    }
    if undecided.len() > LISTED_MAX {
        facts.paragraph(
            Rank::Decides,
            &format!("{} are undecided", counted(undecided.len() as u64, "key")),
        );
    }
}

/// How many keys each engine decided, and why.
fn engines(results: &[KeyResult]) -> Vec<(Engine, &'static str, usize)> {
    let mut engines: Vec<(Engine, &str, usize)> = Vec::new();
    for result in results {
        let by = result.engine;
        match engines.iter_mut().find(|(engine, why, _)| (*engine, *why) == (by, result.why)) {
            Some((.., count)) => *count += 1,
            None => engines.push((by, result.why, 1)),
        }
    }
    engines
}
