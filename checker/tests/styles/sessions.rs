//! Session guarantees that hold by their definitions, but only if the writes of one client took effect out of order.

use std::fmt::Write;

use quorate_checker::{
    Assessment, Budget, Consistency, HistoryOptions, LoadedHistory, Property, ReadOptions, Verdict,
};
use rand::rngs::Xoshiro256PlusPlus;
use rand::{RngExt, SeedableRng};

use super::{answer, entries};

/// A client, whether it writes, and the value.
type Op = (u32, bool, usize);

const WRITES: usize = 4;

/// The verdict by the definition alone, and the one that `check` gives.
fn verdicts(ops: &[Op], model: Consistency) -> (Verdict, Verdict) {
    let mut log = "process,f,key,value,start,end,status\n".to_owned();
    for (place, (process, is_write, value)) in ops.iter().enumerate() {
        let f = if *is_write { "set" } else { "get" };
        writeln!(log, "{process},{f},k,{value},{place}0,{place}1,ok").expect("memory");
    }
    let entries = entries(&log, &ReadOptions::default()).into_iter().map(Ok);
    let history = LoadedHistory::read(entries, &HistoryOptions::default()).expect("a history");
    let result = history.check(Budget::GENEROUS).next().expect("a key");
    let (_, decision) = history.hierarchy_among(&[model], 0, &result, Budget::GENEROUS).remove(0);
    let assessment =
        Assessment::of_decisions([&decision]).on(&history, Property::Consistency(model));
    (decision.verdict(), answer(&assessment).0)
}

/// Two clients write distinct values, and read any earlier one.
fn random_ops(seed: u64) -> Vec<Op> {
    let rng = &mut Xoshiro256PlusPlus::seed_from_u64(seed);
    let mut ops = Vec::new();
    for value in 0..WRITES {
        ops.push((rng.random_range(0..2), true, value));
        for _ in 0..rng.random_range(0..3) {
            ops.push((rng.random_range(0..2), false, rng.random_range(0..=value)));
        }
    }
    ops
}

/// The pairs of values of two operations of one client, the first and the second of which write or read.
fn pairs(ops: &[Op], kinds: (bool, bool)) -> Vec<(usize, usize)> {
    let all = (0..ops.len()).flat_map(|then| (0..then).map(move |first| (ops[first], ops[then])));
    let own = all.filter(|(first, then)| first.0 == then.0 && (first.1, then.1) == kinds);
    own.map(|(first, then)| (first.2, then.2)).filter(|(first, then)| first != then).collect()
}

/// Whether one order of the values has all these pairs. Tries every assignment of ranks.
fn has_order(pairs: &[(usize, usize)]) -> bool {
    let rank = |ranks: usize, value: usize| ranks >> (2 * value) & 3;
    (0..1 << (2 * WRITES))
        .any(|ranks| pairs.iter().all(|(first, then)| rank(ranks, *first) < rank(ranks, *then)))
}

#[test]
fn a_guarantee_passes_only_with_the_writes_of_each_client_in_order() {
    let models = [
        (Consistency::ReadYourWrites, (true, false)),
        (Consistency::MonotonicReads, (false, false)),
        (Consistency::WritesFollowReads, (false, true)),
    ];
    let mut inconclusive = 0;
    for ops in (0..300).map(random_ops) {
        for (model, kinds) in models {
            let own = pairs(&ops, kinds);
            let both = [own.clone(), pairs(&ops, (true, true))].concat();
            let expected = match (has_order(&own), has_order(&both)) {
                (false, _) => (Verdict::Invalid, Verdict::Invalid),
                (true, false) => (Verdict::Valid, Verdict::Unknown),
                // Without such a pair, the history may have tested nothing.
                (true, true) if own.is_empty() => continue,
                (true, true) => (Verdict::Valid, Verdict::Valid),
            };
            assert_eq!(verdicts(&ops, model), expected, "{model} {ops:?}");
            if expected.1 == Verdict::Unknown {
                inconclusive += 1;
                assert_eq!(verdicts(&ops, Consistency::Sequential).1, Verdict::Invalid, "{ops:?}");
            }
        }
    }
    assert!(inconclusive > 30, "{inconclusive}");
}

#[test]
fn monotonic_writes_does_not_pass_if_a_client_saw_them_backwards() {
    for ops in (0..300).map(random_ops).filter(|ops| ops.iter().any(|op| !op.1)) {
        let written = pairs(&ops, (true, true));
        let seen = [pairs(&ops, (false, false)), pairs(&ops, (true, false))].concat();
        let is_backwards = seen.iter().any(|(first, then)| written.contains(&(*then, *first)));
        let expected = if is_backwards { Verdict::Unknown } else { Verdict::Valid };
        assert_eq!(
            verdicts(&ops, Consistency::MonotonicWrites),
            (Verdict::Valid, expected),
            "{ops:?}"
        );
    }
}
