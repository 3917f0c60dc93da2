//! Helpers shared by the fuzz targets. Every panic or failed assertion is a finding.

pub mod bytes;

use quorate_checker::verify::verify;
use quorate_checker::{
    Budget, Builder, Consistency, Event, FailedCas, Format, History, HistoryOptions, KeyHistory,
    LoadedHistory, ModelResult, NilRead, Proof, ReadOptions, Reader, RegisterOptions, Value,
    Verdict, check, explain, hierarchy, staleness,
};

/// A small budget, so that every input is fast.
pub const BUDGET: Budget = Budget { steps: 2000, bytes: 1 << 20, ..Budget::GENEROUS };
/// Histories with at least this many operations are parsed, but not checked.
const OPS_MAX: usize = 12;

/// Parses bytes as a history of registers up to the first error, and checks it. Returns the events.
///
/// # Panics
/// If the checker has a bug.
pub fn read_registers(bytes: &[u8], format: Format) -> Vec<Event> {
    let mut events = Vec::new();
    let Ok(reader) = Reader::new(bytes, Some(format)) else { return events };
    let mut builder = Builder::default();
    for event in reader {
        let pushed = event.and_then(|event| builder.push(&event).map(|()| event));
        match pushed {
            Ok(event) => events.push(event),
            Err(error) => {
                assert!(error.line > 0, "no line: {error}");
                assert!(error.to_string().chars().count() < 1000, "a long message: {error}");
                break;
            }
        }
    }
    let history = builder.finish();
    for rules in all_rules(&Value::Nil) {
        judge(&history, &rules);
    }
    events
}

/// Parses bytes as the history of the object that its functions show, and checks it.
///
/// # Panics
/// If the checker has a bug.
pub fn read_any_object(bytes: &[u8], options: &ReadOptions) {
    let reader = Reader::with_options(bytes, options);
    match reader.and_then(|reader| LoadedHistory::read(reader, &HistoryOptions::default())) {
        Ok(recorded) => judge_recorded(&recorded),
        Err(error) => assert!(error.to_string().chars().count() < 1000, "a long message: {error}"),
    }
}

/// All combinations of rules.
pub fn all_rules(initial: &Value) -> impl Iterator<Item = RegisterOptions> + '_ {
    [FailedCas::Ignore, FailedCas::Mismatch].into_iter().flat_map(move |failed_cas| {
        [NilRead::Value, NilRead::Any].map(|nil_read| RegisterOptions {
            initial: initial.clone(),
            failed_cas,
            nil_read,
        })
    })
}

/// Checks a small history, and compares all results of the checker with each other.
///
/// # Panics
/// If the checker has a bug.
pub fn judge(history: &History, rules: &RegisterOptions) {
    if history.op_count() >= OPS_MAX {
        return;
    }
    let report = check(history, rules, BUDGET);
    assert_eq!(report.keys.len(), history.keys.len());
    for (key, report) in history.keys.iter().zip(&report.keys) {
        match &report.proof {
            Proof::GaveUp(_) => {}
            proof => verify(key, &history.values, rules, proof).expect("the proof is accepted"),
        }
        if let Proof::Counterexample(counterexample) = &report.proof {
            explain(key, &history.values, rules, counterexample);
        }
        judge_below(key, history, rules, report.verdict());
    }
}

/// Checks that stronger consistency models imply weaker ones.
fn judge_below(key: &KeyHistory, history: &History, rules: &RegisterOptions, verdict: Verdict) {
    // Pass an unknown verdict, so that no model is assumed to hold.
    let results = hierarchy(key, &history.values, rules, history.settled, Verdict::Unknown, BUDGET);
    let breaks = |consistency: Consistency| {
        results.iter().any(|(other, result)| {
            *other == consistency && matches!(result, ModelResult::Violated(_))
        })
    };
    let holds = |consistency: Consistency| results.contains(&(consistency, ModelResult::Holds));
    let implies = |stronger: bool, weaker: Consistency| {
        assert!(!stronger || !breaks(weaker), "{weaker} is violated: {results:?} of {key:?}");
    };
    for consistency in Consistency::ALL
        .into_iter()
        .filter(|consistency| consistency.is_implied_by_linearizability())
    {
        implies(verdict == Verdict::Valid, consistency);
    }
    implies(holds(Consistency::Regular), Consistency::WeaklyRegular);
    implies(holds(Consistency::WeaklyRegular), Consistency::Safe);
    for session in [
        Consistency::ReadYourWrites,
        Consistency::MonotonicReads,
        Consistency::MonotonicWrites,
        Consistency::WritesFollowReads,
    ] {
        implies(holds(Consistency::Sequential), session);
    }
    let Ok(staleness) = staleness(key, &history.values, rules, BUDGET) else { return };
    assert!(staleness.behind.len() as u64 <= staleness.reads);
    if verdict == Verdict::Valid {
        assert!(staleness.behind.is_empty(), "a stale read of a linearizable register");
    }
    if let Some(times) = staleness.times.filter(|_| verdict != Verdict::Unknown) {
        let atomic = (times.delta == Some(0), times.gamma == 0);
        let valid = verdict == Verdict::Valid;
        assert_eq!(atomic, (valid, valid), "{times:?} of {key:?}");
    }
}

/// Checks a small history of any object, and verifies its certificate after a round trip through its file format.
///
/// # Panics
/// If the checker has a bug.
pub fn judge_recorded(recorded: &LoadedHistory) {
    if recorded.op_count >= OPS_MAX {
        return;
    }
    let mut certificate = recorded.certificate();
    let mut verdict = Verdict::Valid;
    for (number, result) in recorded.check(BUDGET).enumerate() {
        verdict = verdict.max(result.verdict());
        certificate.keys.push(result.certificate());
        recorded.hierarchy(number, &result, BUDGET);
        let _ = recorded.staleness(number, BUDGET);
    }
    let mut file = Vec::new();
    certificate.write(&mut file).expect("writing to memory");
    let certificate = quorate_checker::Certificate::read(&file[..]).expect("it was just written");
    assert_eq!(recorded.verify(&certificate).expect("the certificate is accepted"), verdict);
}
