//! Predicate reads against brute force: predicates are evaluated on the states of every commit order.

use quorate_checker::{Budget, HistoryOptions, Isolation, LoadedHistory, Reader, Verdict};
use rand::RngExt;
use rand::rngs::ChaCha8Rng;
use serde_json::{Value, json};

use super::is_proved;
use crate::common::{rng, scaled};
use crate::verdicts::Verdicts;

const KEYS: usize = 3;
type State = [Option<i64>; KEYS];

#[derive(Clone, Copy)]
enum Step {
    Write(usize, Option<i64>),
    Read(usize, Option<i64>),
    /// Reads the keys that are multiples of a number.
    Select(i64, State),
}

struct Txn {
    steps: Vec<Step>,
    outcome: &'static str,
}

fn selected(state: State, divisor: i64) -> State {
    state.map(|value| value.filter(|value| value % divisor == 0))
}

fn after(mut state: State, steps: &[Step]) -> State {
    for step in steps {
        if let Step::Write(key, value) = step {
            state[*key] = *value;
        }
    }
    state
}

/// Successive transactions that read old or torn snapshots. Values are distinct; a few keys change more than once.
fn random(rng: &mut ChaCha8Rng) -> (State, Vec<Txn>) {
    let initial: State =
        std::array::from_fn(|_| rng.random_bool(0.5).then(|| rng.random_range(0..2)));
    let (mut states, mut txns, mut changes) = (vec![initial], Vec::new(), [0; KEYS]);
    for _ in 0..rng.random_range(2..=4) {
        let mut seen = states[rng.random_range(0..states.len())];
        let mut steps = Vec::new();
        for _ in 0..rng.random_range(1..=3) {
            let key = rng.random_range(0..KEYS);
            if rng.random_bool(0.3) {
                seen[key] = states[rng.random_range(0..states.len())][key];
            }
            let seen = if rng.random_bool(0.1) { seen } else { after(seen, &steps) };
            steps.push(match rng.random_range(0..6) {
                0..3 if changes[key] == 0 || rng.random_bool(0.1) => {
                    changes[key] += 1;
                    let deletes =
                        changes[key] == 1 && initial[key].is_some() && rng.random_bool(0.3);
                    Step::Write(key, (!deletes).then(|| 2 * changes[key] + rng.random_range(0..2)))
                }
                3 => Step::Read(key, seen[key]),
                _ => {
                    let divisor = rng.random_range(1..=2);
                    Step::Select(divisor, selected(seen, divisor))
                }
            });
        }
        states.push(after(states[states.len() - 1], &steps));
        let outcome = ["fail", "info", "ok"][rng.random_range(0..6).min(2)];
        txns.push(Txn { steps, outcome });
    }
    (initial, txns)
}

fn jsonl(initial: State, txns: &[Txn]) -> String {
    let map = |state: State| -> Value {
        (0..KEYS).filter_map(|key| Some((key.to_string(), state[key]?))).collect()
    };
    let step = |step: &Step| match *step {
        Step::Write(key, None) => json!(["delete", key]),
        Step::Write(key, value) => json!(["w", key, value]),
        Step::Read(key, value) => json!(["r", key, value]),
        Step::Select(1, rows) => json!(["rp", true, map(rows)]),
        Step::Select(divisor, rows) => json!(["rp", ["mod", divisor, 0], map(rows)]),
    };
    let txns = txns.iter().map(|txn| ("txn", txn.outcome, txn.steps.iter().map(step).collect()));
    let mut text = String::new();
    for (process, (f, outcome, value)) in
        [("init", "ok", map(initial))].into_iter().chain(txns).enumerate()
    {
        for kind in ["invoke", outcome] {
            text +=
                &format!(r#"{{"process":{process},"type":"{kind}","f":"{f}","value":{value}}}"#);
            text.push('\n');
        }
    }
    text
}

/// Whether the remaining transactions can follow a commit order with these states.
fn holds(level: Isolation, states: &[State], left: &[&Txn]) -> bool {
    let last = states.len() - 1;
    let fits = |txn: &Txn| {
        match level {
        Isolation::Serializable => reads(txn, &states[last..], &states[last..]),
        Isolation::RepeatableRead => reads(txn, &states[last..], states),
        Isolation::ReadCommitted => reads(txn, states, states),
        _ => states.chunks(1).any(|snapshot| {
            let conflicts = |step: &Step| matches!(step, Step::Write(key, _) if snapshot[0][*key] != states[last][*key]);
            reads(txn, snapshot, snapshot) && !txn.steps.iter().any(conflicts)
        }),
    }
    };
    left.iter().all(|txn| txn.outcome == "info")
        || (0..left.len()).any(|next| {
            (left[next].outcome == "info" || fits(left[next]))
                && holds(
                    level,
                    &[states, &[after(states[last], &left[next].steps)]].concat(),
                    &[&left[..next], &left[next + 1..]].concat(),
                )
        })
}

/// Whether each returned key is as in one of the states `items`, and each omitted one as in one of `omitted`.
fn reads(txn: &Txn, items: &[State], omitted: &[State]) -> bool {
    txn.steps.iter().enumerate().all(|(place, step)| {
        let seen = |state: &State| after(*state, &txn.steps[..place]);
        match *step {
            Step::Write(..) => true,
            Step::Read(key, value) => items.iter().any(|state| seen(state)[key] == value),
            Step::Select(divisor, rows) => (0..KEYS).all(|key| {
                let states = if rows[key].is_some() { items } else { omitted };
                states.iter().any(|state| selected(seen(state), divisor)[key] == rows[key])
            }),
        }
    })
}

#[test]
fn predicate_reads_agree_with_the_definitions() {
    let defined = [
        Isolation::Serializable,
        Isolation::RepeatableRead,
        Isolation::SnapshotIsolation,
        Isolation::ReadCommitted,
    ];
    let (mut verdicts, mut phantoms) = (Verdicts::default(), 0);
    let count = scaled(110_000).max(5000);
    for seed in 0..count {
        let (initial, txns) = random(&mut rng(seed));
        let text = jsonl(initial, &txns);
        let events = Reader::new(text.as_bytes(), None).expect("it is JSON");
        let recorded =
            LoadedHistory::read(events, &HistoryOptions::default()).expect("it is well-formed");
        let is_complete =
            recorded.caveat.as_ref().is_none_or(|why| !why.to_string().contains("predicate"));
        let txns: Vec<&Txn> = txns.iter().filter(|txn| txn.outcome != "fail").collect();
        let expected = defined.map(|level| holds(level, &[initial], &txns));
        phantoms += u64::from(expected[0] != expected[1]);
        let other = Isolation::ALL[seed as usize % Isolation::ALL.len()];
        for (level, holds) in
            [(other, None)].into_iter().chain(defined.into_iter().zip(expected.map(Some)))
        {
            let result = recorded.at_level(level, Budget::GENEROUS).expect("it is of transactions");
            let context = || format!("{level}: seed {seed}\n{text}{result:?}");
            is_proved(&recorded, (level, &result), seed, &context);
            if let Some(holds) = holds.filter(|holds| *holds || is_complete) {
                assert_eq!(result.verdict() == Verdict::Valid, holds, "{}", context());
                verdicts.add(level, holds);
            }
        }
    }
    assert!(verdicts.are_mixed(defined.len()) >= count * 9 / 10);
    assert!(phantoms > count / 150, "only {phantoms}");
}
