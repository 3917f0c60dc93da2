//! `quorate check --stream`: in memory that does not grow with the history.

use std::path::Path;

use anyhow::{Context, Result, ensure};
use quorate_checker::{
    Assessment, Budget, Datum, Gap, HistoryOptions, KeyFilter, KeyResult, Object, Property,
    ReadError, StreamResult, StreamRouter, Until, Value, Verdict, check_in_parallel,
};
use quorate_output::report::counted;
use quorate_run::answer::{Facts, Rank};
use quorate_run::judge::{CheckedProperty, examine, named_anomalies};
use quorate_run::source::ensure_readable_twice;
use quorate_workload::NamedAnomaly;
use serde_json::json;

use crate::checking::{COUNTEREXAMPLES_MAX, Check, Checked, Limits, Loading, Rest, keys_facts};
use crate::history::recorded_run::RecordedRun;
use crate::history::source;
use crate::interrupt::while_reading;

/// Checks a file in one pass. Undecided registers, and the first violated ones, are read a second time.
pub(super) fn check(
    args: &Check,
    path: &Path,
    limits: Limits,
    rest: Rest,
    of_others: Option<Gap>,
) -> Result<Checked> {
    let reading = args.reading.options.clone();
    ensure_supported(args, &reading)?;
    ensure_readable_twice(path)?;
    let in_file = || path.display().to_string();
    let rules = reading.register_rules().with_context(in_file)?;
    let mut source = source::open(path, &args.reading.format, args.is_quiet)?;
    let read = || check_in_parallel(&mut |batch| source.next_batch(batch), &rules);
    let (router, streamed) = while_reading(|over| rest.give_up(over), read)
        .map_err(registers_only)
        .with_context(in_file)?;
    let cut_short = limits.over();
    let mut keys = Keys::sort(&router, streamed);
    let (mut results, anomalies, doubts_of_keys) =
        read_again(args, path, &keys.again, limits.budget)?;
    let cut_short = cut_short.or_else(|| limits.over().filter(|_| !keys.again.is_empty()));
    if cut_short.is_some() {
        keys.keep_violations(&mut results);
    }
    let doubts = doubts(&router, &keys, &results, doubts_of_keys);
    let truncated = source.truncated().map(|_| Gap::Truncated);
    let gaps: Vec<Gap> =
        of_others.into_iter().chain(router.gaps()).chain(truncated).chain(doubts).collect();
    let events = counted(router.event_count().into(), "event");
    let stopped = cut_short.map(|over| Gap::Untested(format!("{over} after {events}")));
    let run = RecordedRun::of(path);
    let mut assessment =
        Assessment::of_results(&results).with(stopped).with(gaps.clone()).with(run.gaps.clone());
    assessment.add_keys(keys.valid as usize, keys.others.len());
    let verdict = assessment.conclusion().verdict();
    let first_gap = gaps.first().map(ToString::to_string);
    let loading = Loading {
        path,
        format: source.format,
        object: Object::Register,
        events: router.event_count(),
        operations: router.op_count(),
        keys: keys.count,
        outcomes: router.outcomes(),
        truncated: source.truncated(),
        notes: first_gap.into_iter().chain(source.notes().to_vec()).collect(),
    };
    let json = loading.document(json!({
        "verdict": verdict.name(),
        "valid_keys_not_listed": keys.valid,
        "keys": keys.json(&results),
    }));
    let asked = CheckedProperty::of(Object::Register);
    let headline = asked.headline_naming(&anomalies, &assessment, limits.over());
    let facts = loading.facts(
        verdict.name(),
        headline.mark,
        keys.facts(&results, &anomalies, &gaps),
        run.facts(),
    );
    Ok(Checked { headline, facts, json, grounds: (asked, assessment) })
}

/// Refuses the options that need a whole history.
fn ensure_supported(args: &Check, reading: &HistoryOptions) -> Result<()> {
    let is_register =
        reading.program.is_none() && reading.object.is_none_or(|object| object == Object::Register);
    ensure!(is_register, "--stream checks registers; other objects need their whole history");
    ensure!(!args.asks_for_more(), "--stream checks linearizability only");
    ensure!(
        reading.version_order.is_none(),
        "--stream checks registers; --version-order is for transactions"
    );
    Ok(())
}

/// The reasons to distrust a violation: those about the whole file, or else those about the counterexamples.
fn doubts(
    router: &StreamRouter,
    keys: &Keys,
    results: &[KeyResult],
    of_keys: Vec<Gap>,
) -> Vec<Gap> {
    let is_violated =
        !keys.others.is_empty() || results.iter().any(|key| key.verdict() == Verdict::Invalid);
    let of_file = if is_violated { router.doubts() } else { Vec::new() };
    if of_file.is_empty() { of_keys } else { of_file }
}

/// Says why functions of other objects are unknown.
fn registers_only(error: ReadError) -> ReadError {
    const EXPECTED: &str =
        "read, write or cas: --stream checks registers; other objects need their whole history";
    if error.field == Some("f") {
        return ReadError { expected: EXPECTED.to_owned(), ..error };
    }
    error
}

/// The registers of a stream, by result.
struct Keys {
    count: u64,
    valid: u64,
    /// Registers to read a second time.
    again: Vec<Option<Value>>,
    /// Those of them that are not linearizable, with the event of the violation.
    invalid: Vec<(Option<Value>, u32)>,
    /// Other registers that are not linearizable.
    others: Vec<(Option<Value>, u32)>,
}

impl Keys {
    fn sort(router: &StreamRouter, results: Vec<StreamResult>) -> Self {
        let count = router.key_count();
        let (again, invalid, others) = (Vec::new(), Vec::new(), Vec::new());
        let mut keys = Self { count: u64::from(count), valid: 0, again, invalid, others };
        for (number, result) in (0..).zip(results) {
            let key = router.name(number).cloned();
            match result {
                StreamResult::Valid => keys.valid += 1,
                StreamResult::Undecided(..) => keys.again.push(key),
                StreamResult::Invalid(position) if keys.invalid.len() < COUNTEREXAMPLES_MAX => {
                    keys.invalid.push((key.clone(), position));
                    keys.again.push(key);
                }
                StreamResult::Invalid(position) => keys.others.push((key, position)),
            }
        }
        keys
    }

    /// Keeps only the violations of a check that was cut short. Perhaps not everything was read again, but what is
    /// known to be invalid remains so, even without a counterexample.
    fn keep_violations(&mut self, results: &mut Vec<KeyResult>) {
        results.retain(|result| result.verdict() == Verdict::Invalid);
        let explained: Vec<Option<Datum>> =
            results.iter().map(|result| result.key.clone()).collect();
        let is_explained =
            |key: &Option<Value>| explained.contains(&key.as_ref().map(Value::to_datum));
        self.others.extend(self.invalid.drain(..).filter(|(key, _)| !is_explained(key)));
    }

    /// `results` are those of the registers that were read again.
    fn facts(&self, results: &[KeyResult], anomalies: &[NamedAnomaly], gaps: &[Gap]) -> Facts {
        let mut facts = Facts::default();
        if !gaps.iter().any(Gap::voids_violations) {
            facts = keys_facts(results, anomalies);
            if !self.others.is_empty() {
                let count = counted(self.others.len() as u64, "more key");
                facts.paragraph(Rank::Decides, &format!("Not linearizable either: {count}"));
            }
        }
        if self.valid > 0 {
            let (valid, why) =
                (counted(self.valid, "key"), "no value is rewritten while reads may return it");
            facts.entry(
                Rank::Background,
                "method",
                &format!("{valid} checked by stream, since {why}"),
            );
        }
        facts
    }

    /// The registers that were read again, and the other invalid ones.
    fn json(&self, results: &[KeyResult]) -> Vec<serde_json::Value> {
        let other = |(key, until): &(Option<Value>, u32)| {
            let key = key.as_ref().map_or(Datum::Nil, Value::to_datum);
            json!({ "key": key, "verdict": "invalid", "engine": "stream", "until": until })
        };
        results.iter().map(|result| json!(result)).chain(self.others.iter().map(other)).collect()
    }
}

/// Reads the file again, and checks the whole histories of some registers. Also returns their anomalies, and the doubts
/// about their counterexamples.
fn read_again(
    args: &Check,
    path: &Path,
    keys: &[Option<Value>],
    budget: Budget,
) -> Result<(Vec<KeyResult>, Vec<NamedAnomaly>, Vec<Gap>)> {
    if keys.is_empty() {
        return Ok(Default::default());
    }
    let only = KeyFilter::new(keys.iter().cloned());
    let reading = HistoryOptions { object: Some(Object::Register), ..args.reading.options.clone() };
    let source = source::open(path, &args.reading.format, args.is_quiet)?;
    let recorded = source.load_keys(only, &reading).with_context(|| path.display().to_string())?;
    let examined = examine(&recorded, budget, Until::FirstViolation, false, || ());
    let results: Vec<_> = examined.into_iter().map(|examined| examined.result).collect();
    let assessment = Assessment::of_results(&results).on(&recorded, Property::Specification);
    // Other gaps may only arise because the remaining keys were left out.
    let doubts =
        assessment.gaps().iter().filter(|gap| matches!(gap, Gap::Misread(_))).cloned().collect();
    let anomalies = named_anomalies(&recorded, &results);
    Ok((results, anomalies, doubts))
}
