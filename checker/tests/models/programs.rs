//! Objects whose model is a program, against the built-in models and the oracle.

use std::io;
use std::sync::{Arc, Mutex};

use quorate_checker::model::Program;
use quorate_checker::{
    Assessment, Budget, Cancel, Certificate, Datum, Event, EventKind, HistoryOptions, KeyResult,
    LoadedHistory, Object as Checked, Property, Verdict,
};
use rand::RngExt as _;
use serde::Deserialize;
use serde_json::json;

use super::objects::{NIL, Object, QUEUE, SET, State, UNORDERED_QUEUE, int};
use super::oracle::oracle;
use super::random::{history, simulate};
use crate::common::{rng, scaled, shown};

const REGISTER: Object = Object {
    initial: &[],
    ask: |rng, _| match rng.random_range(0..2) {
        0 => ("write", Datum::Int(rng.random_range(1..=3))),
        _ => ("read", NIL),
    },
    apply: |state, f, argument| match f {
        "write" => vec![(vec![int(argument)], vec![argument.clone()])],
        _ => vec![(state.clone(), vec![state.first().copied().map_or(NIL, Datum::Int)])],
    },
    guess: |rng, f, argument| match f {
        "write" => argument.clone(),
        _ => Datum::Int(rng.random_range(1..=3)),
    },
};

/// Speaks the lines of a program for an object, and keeps the questions.
struct Speaker {
    object: Object,
    asked: Mutex<Vec<String>>,
    /// From this question on, every answer has one more outcome.
    wavers_from: usize,
}

impl std::fmt::Debug for Speaker {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.write_str("a program")
    }
}

impl Program for Speaker {
    fn ask(&self, line: &str, _: Cancel) -> io::Result<String> {
        #[derive(Deserialize)]
        struct Line {
            state: Option<State>,
            f: String,
            value: Datum,
        }
        let Line { state, f, value } = serde_json::from_str(line)?;
        let mut outcomes = Vec::new();
        for (state, results) in (self.object.apply)(&state.unwrap_or_default(), &f, &value) {
            outcomes
                .extend(results.iter().map(|result| json!({ "state": state, "result": result })));
        }
        let mut asked = self.asked.lock().expect("no question has panicked");
        if asked.len() >= self.wavers_from {
            outcomes.push(json!({ "state": [], "result": "something else" }));
        }
        asked.push(line.to_owned());
        Ok(json!(outcomes).to_string())
    }
}

fn speaker(object: Object, wavers_from: usize) -> Arc<Speaker> {
    Arc::new(Speaker { object, asked: Mutex::default(), wavers_from })
}

fn load(events: &[Event], object: Checked, program: Option<Arc<Speaker>>) -> LoadedHistory {
    let program = program.map(|program| program as Arc<dyn Program>);
    let reading = HistoryOptions { object: Some(object), program, ..HistoryOptions::default() };
    LoadedHistory::read(events.iter().cloned().map(Ok), &reading).expect("it is a history")
}

/// A program only gets what succeeded, so finding a queue empty is a success here.
fn plain(mut events: Vec<Event>) -> Vec<Event> {
    for event in events.iter_mut().filter(|event| !event.extra.is_empty()) {
        (event.kind, event.extra) = (EventKind::Ok, Vec::new());
    }
    events
}

fn worst(results: &[KeyResult]) -> Verdict {
    results.iter().map(KeyResult::verdict).max().unwrap_or(Verdict::Valid)
}

#[test]
fn programs_give_the_verdicts_of_the_built_in_models_with_proofs() {
    let objects = [
        (REGISTER, Checked::Register),
        (QUEUE, Checked::Queue),
        (SET, Checked::Set),
        (UNORDERED_QUEUE, Checked::UnorderedQueue),
    ];
    for (object, built_in) in objects {
        let mut counts = [0_u64; 2];
        for seed in 0..scaled(10_000).max(300) {
            let events = plain(history(seed, object));
            let own = load(&events, built_in, Some(speaker(object, usize::MAX)));
            let results: Vec<KeyResult> = own.check(Budget::GENEROUS).collect();
            let expected: Vec<_> = load(&events, built_in, None).check(Budget::GENEROUS).collect();
            assert_eq!(worst(&results), worst(&expected), "{built_in}: {}", shown(&events));
            assert_eq!(worst(&results) == Verdict::Valid, oracle(object, &events));
            counts[usize::from(worst(&results) == Verdict::Valid)] += 1;

            let (mut certificate, mut file) = (own.certificate(), Vec::new());
            certificate.keys.extend(results.iter().map(KeyResult::certificate));
            certificate.write(&mut file).unwrap();
            let verifier = load(&events, built_in, Some(speaker(object, usize::MAX)));
            let verified = verifier.verify(&Certificate::read(&file[..]).unwrap());
            assert_eq!(verified.unwrap(), worst(&results), "{}", shown(&events));
        }
        let all: u64 = counts.iter().sum();
        assert!(counts.iter().all(|count| 20 * count >= all), "{built_in}: {counts:?}");
    }
}

#[test]
fn a_program_that_changes_its_answers_decides_nothing() {
    for seed in 0..300 {
        let events = plain(history(seed, QUEUE));
        let steady = speaker(QUEUE, usize::MAX);
        load(&events, Checked::Own, Some(Arc::clone(&steady)))
            .check(Budget::GENEROUS)
            .for_each(drop);
        if steady.asked.lock().unwrap().is_empty() {
            continue;
        }
        let own = load(&events, Checked::Own, Some(speaker(QUEUE, 1)));
        let results: Vec<KeyResult> = own.check(Budget::GENEROUS).collect();
        let assessment = Assessment::of_results(&results).on(&own, Property::Specification);
        assert_eq!(assessment.conclusion().verdict(), Verdict::Unknown, "{}", shown(&events));
        assert!(own.gap_of_check().unwrap().to_string().contains("in two ways"));
    }
}

#[test]
fn a_long_history_repeats_few_questions() {
    let (events, program) = (plain(simulate(&mut rng(1), SET, 3000, 3)), speaker(SET, usize::MAX));
    let own = load(&events, Checked::Own, Some(Arc::clone(&program)));
    assert_eq!(worst(&own.check(Budget::GENEROUS).collect::<Vec<_>>()), Verdict::Valid);
    let mut asked = program.asked.lock().unwrap().clone();
    let all = asked.len();
    asked.sort_unstable();
    asked.dedup();
    assert!(
        all - asked.len() <= 64 + asked.len() / 64,
        "{all} questions, {} distinct",
        asked.len()
    );
}
