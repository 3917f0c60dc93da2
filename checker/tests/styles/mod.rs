//! Logging styles, crossed with a correct, a stale and a lossy store: no style leads to a wrong verdict, and with the
//! options that the messages name, every style leads to the right one.

mod advice;
mod attempts;
mod cases;
mod objects;
mod sessions;
mod spaces;
mod store;
mod style;

use quorate_checker::{
    Assessment, Budget, ClientLog, Conclusion, Entry, Gap, HistoryOptions, LoadedHistory,
    MergedLogs, Property, ReadOptions, Reader, RegisterOptions, StreamResult, Verdict,
    check_in_parallel,
};
use rand::rngs::Xoshiro256PlusPlus;
use rand::{RngExt, SeedableRng};

use store::{Store, Workload, shows_violation, simulate};
use style::{Expectation, Miss, Style};

/// The number of styles, each of which is tried with every store.
const STYLES: u64 = 200;

/// A verdict, and the gap that prevents one.
type Answer = (Verdict, Option<Gap>);

fn answer(assessment: &Assessment) -> Answer {
    match assessment.conclusion() {
        Conclusion::Inconclusive(gap) => (Verdict::Unknown, Some(gap.clone())),
        conclusion => (conclusion.verdict(), None),
    }
}

fn reader<'a>(text: &'a str, options: &ReadOptions) -> Reader<&'a [u8]> {
    Reader::with_options(text.as_bytes(), options).unwrap_or_else(|error| panic!("{error}\n{text}"))
}

fn entries(text: &str, options: &ReadOptions) -> Vec<Entry> {
    let entries = reader(text, options).entries().collect::<Result<_, _>>();
    entries.unwrap_or_else(|error| panic!("{error}\n{text}"))
}

fn check(entries: Vec<Entry>) -> Answer {
    check_with(entries, &HistoryOptions::default())
}

fn check_with(entries: Vec<Entry>, options: &HistoryOptions) -> Answer {
    let history = LoadedHistory::read(entries.into_iter().map(Ok), options);
    let history = history.expect("a history");
    let results: Vec<_> = history.check(Budget::GENEROUS).collect();
    answer(&Assessment::of_results(&results).on(&history, Property::Specification))
}

/// `None` if the stream leaves a key to a second pass.
fn check_as_stream(mut entries: Vec<Entry>) -> Option<Verdict> {
    let mut batches = |batch: &mut Vec<Entry>| {
        *batch = std::mem::take(&mut entries);
        Ok(())
    };
    let (router, results) =
        check_in_parallel(&mut batches, &RegisterOptions::default()).expect("a history");
    let count = |verdict| {
        results.iter().copied().map(StreamResult::verdict).filter(|it| *it == verdict).count()
    };
    let doubts = if count(Verdict::Invalid) > 0 { router.doubts() } else { Vec::new() };
    let mut assessment = Assessment::default().with(router.gaps()).with(doubts);
    assessment.add_keys(count(Verdict::Valid), count(Verdict::Invalid));
    (count(Verdict::Unknown) == 0).then(|| assessment.conclusion().verdict())
}

fn merged(files: &[String], options: &ReadOptions) -> Vec<Entry> {
    let mut logs = MergedLogs::default();
    for text in files {
        logs.add(&mut reader(text, options)).expect("a log with times");
    }
    logs.finish().expect("one clock").0
}

/// Whether each file is taken for a part of a run that another one belongs to.
fn are_of_one_run(files: &[String], options: &ReadOptions) -> Vec<bool> {
    let read = |text: &String| ClientLog::read(&mut reader(text, options)).expect("a log");
    let logs: Vec<_> = files.iter().map(read).enumerate().collect();
    let has_partner = |(place, log): &(usize, ClientLog)| {
        logs.iter().any(|(at, other)| at != place && log.is_of_same_run(other))
    };
    logs.iter().map(has_partner).collect()
}

/// A log, and the verdict that follows from the simulation; `None` if the store's flaw may not show.
struct Trial {
    name: String,
    style: Style,
    workload: Workload,
    files: Vec<String>,
    truth: Option<Verdict>,
}

impl Trial {
    fn new(seed: u64, store: Store) -> Self {
        let rng = &mut Xoshiro256PlusPlus::seed_from_u64(seed);
        let style = Style::draw(rng);
        let workload = Workload {
            clients: rng.random_range(2..5),
            ops_each: rng.random_range(12..30),
            keys: (rng.random_range(1..3), rng.random_range(1..3)),
            has_cas: rng.random(),
            has_timeouts: rng.random_bool(0.4),
        };
        let ops = simulate(store, workload, rng);
        let truth = match store {
            Store::Correct => Some(Verdict::Valid),
            _ => shows_violation(&ops, style.resolution()).then_some(Verdict::Invalid),
        };
        let name = format!("seed {seed}, {store:?}, {workload:?}, {style:?}");
        Self { name, files: style.log(&ops, rng), style, workload, truth }
    }

    fn entries(&self, options: &ReadOptions) -> Vec<Entry> {
        match &self.files[..] {
            [text] => entries(text, options),
            files => merged(files, options),
        }
    }

    /// Whether a file is refused with a message that names the field with the results.
    fn is_refused(&self, options: &ReadOptions) -> bool {
        self.style.expectation == Expectation::Logged
            && self.files.iter().any(|text| {
                let error = reader(text, options).entries().find_map(Result::err);
                error.is_some_and(|error| error.to_string().contains("value=actual"))
            })
    }

    /// The answer for a user who knows what the log means.
    fn informed_answer(&self) -> Answer {
        let options = self.style.all_options();
        let is_merged = self.style.has_sorted_ties();
        check(if is_merged { merged(&self.files, &options) } else { self.entries(&options) })
    }

    /// Whether a gap names what this style hides.
    fn is_named_by(&self, gap: &Gap) -> bool {
        let Style { miss, miss_word, outcome_field, key_field, .. } = &self.style;
        match gap {
            Gap::UnclearError { error, .. } if error.is_empty() => *miss == Miss::Failure,
            Gap::UnclearError { error, .. } => {
                error.contains(miss_word) || self.style.expectation == Expectation::Asserted
            }
            Gap::Untested(why) => {
                self.style.expectation == Expectation::Asserted && why.contains("--answered")
            }
            Gap::Misread(why) => {
                why.contains(&self.style.timeout_word)
                    || self.style.has_sorted_ties() && why.contains("--merge")
            }
            Gap::IgnoredOutcome { field, content, .. } => {
                field == outcome_field || field == miss_word || content.contains(miss_word)
            }
            Gap::IgnoredKeyPart(field) => field == key_field,
            _ => false,
        }
    }
}

/// How many of some trials went as they should.
#[derive(Debug, Default)]
struct Share {
    good: usize,
    bad: Vec<String>,
}

impl Share {
    fn add(&mut self, is_good: bool, trial: &Trial, answer: &Answer) {
        self.good += usize::from(is_good);
        self.bad.extend((!is_good).then(|| format!("{answer:?} for {}", trial.name)));
    }

    #[track_caller]
    fn assert(&self, percent: usize, what: &str) {
        let all = self.good + self.bad.len();
        println!("{what}: {} of {all}", self.good);
        let bad = self.bad.join("\n");
        assert!(
            all >= 50 && 100 * self.good >= percent * all,
            "{what}: {} of {all}\n{bad}",
            self.good
        );
    }
}

#[test]
fn no_style_of_logging_leads_to_a_wrong_verdict() {
    let scale = std::env::var("QUORATE_HISTORIES").map_or(1.0, |it| it.parse().expect("a number"));
    let [mut not_wrong, mut plain, mut named, mut informed] = [(); 4].map(|()| Share::default());
    for seed in 0..STYLES.max((STYLES as f64 * scale) as u64) {
        for store in [Store::Correct, Store::Stale, Store::Lossy] {
            let trial = Trial::new(seed, store);
            let Some(truth) = trial.truth else { continue };
            let options = trial.style.first_options();
            if !trial.style.is_plain(trial.workload) {
                let second = trial.informed_answer();
                not_wrong.add([truth, Verdict::Unknown].contains(&second.0), &trial, &second);
                informed.add(second.0 == truth, &trial, &second);
            }
            if trial.is_refused(&options) {
                continue;
            }
            if trial.files.len() > 1 {
                assert!(!are_of_one_run(&trial.files, &options).contains(&false), "{}", trial.name);
            }
            let entries = trial.entries(&options);
            let first = check(entries.clone());
            not_wrong.add([truth, Verdict::Unknown].contains(&first.0), &trial, &first);
            // A stream starts threads, which takes longer than the check.
            // Only the second pass of the command notices ties.
            if seed % 4 == 0 && trial.style.resolution() == 1 {
                assert!(check_as_stream(entries).is_none_or(|it| it == first.0), "{}", trial.name);
            }
            if trial.style.is_plain(trial.workload) {
                plain.add(first.0 == truth, &trial, &first);
            } else if let Some(gap) = &first.1 {
                named.add(trial.is_named_by(gap), &trial, &first);
            }
        }
    }
    not_wrong.assert(100, "not wrong");
    plain.assert(97, "right without options, if the style hides nothing");
    named.assert(97, "the gap names what the style hides");
    informed.assert(97, "right with options");
}

#[test]
fn every_verdict_names_the_fields_that_it_ignores() {
    for seed in 0..STYLES {
        let trial = Trial::new(seed, Store::Correct);
        let options = trial.style.first_options();
        if trial.is_refused(&options) {
            continue;
        }
        let events = trial.entries(&options).into_iter().map(Ok);
        let notes = LoadedHistory::read(events, &HistoryOptions::default())
            .expect("a history")
            .notes
            .concat();
        for field in trial.style.unknown_fields() {
            assert!(notes.contains(&format!("`{field}`")), "{field} in {notes}: {}", trial.name);
        }
        assert!(notes.contains("one clock"), "{notes}: {}", trial.name);
    }
}

#[test]
fn histories_of_independent_runs_are_not_taken_for_one() {
    for seed in 0..30 {
        let rng = &mut Xoshiro256PlusPlus::seed_from_u64(seed);
        let mut style = Style::draw(rng);
        (style.own_files, style.miss, style.expectation) = (None, Miss::Null, Expectation::Nothing);
        let workload =
            Workload { clients: 3, ops_each: 10, keys: (2, 1), has_cas: true, has_timeouts: true };
        let log = |store| style.log(&simulate(store, workload, rng), rng).concat();
        let files = [Store::Correct, Store::Stale, Store::Lossy].map(log);
        assert_eq!(are_of_one_run(&files, &style.first_options()), [false; 3], "{style:?}");
    }
}
