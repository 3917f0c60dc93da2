//! Histories with many keys, some beyond any budget: easy keys are decided first, and results are deterministic.

use std::sync::atomic::{AtomicBool, Ordering};
use std::thread;

use quorate_checker::{
    Budget, Cancel, Examined, Finding, HistoryOptions, KeyResult, LoadedHistory, OutOf, Reader,
    Until, Verdict,
};
use quorate_run::judge::examine;

use appends::{EASY, HARD};

#[path = "../../../checker/tests/common/appends.rs"]
mod appends;

fn read(history: &str) -> LoadedHistory {
    let reader = Reader::new(history.as_bytes(), None).expect("it is a history");
    LoadedHistory::read(reader, &HistoryOptions::default()).expect("it is well-formed")
}

fn results(examined: Vec<Examined>) -> Vec<KeyResult> {
    examined.into_iter().map(|examined| examined.result).collect()
}

/// Search steps spent on keys that stay undecided.
fn steps(results: &[KeyResult]) -> u64 {
    let steps = results.iter().map(|result| match &result.finding {
        Finding::Unknown { gave_up, .. } => gave_up.steps,
        Finding::Valid { .. } | Finding::Invalid { .. } => 0,
    });
    steps.sum()
}

#[test]
fn every_key_gets_its_full_budget_if_all_must_be_decided() {
    let budget = Budget { steps: 30_000, ..Budget::GENEROUS };
    let recorded = read(&appends::history(1, &[(HARD, true), (EASY, true), (EASY, false)]));
    let mut seen = 0;
    let examined = examine(&recorded, budget, Until::AllDecided, false, || seen += 1);
    assert_eq!(seen, 3, "one callback per key");
    let results = results(examined);
    let verdicts: Vec<Verdict> = results.iter().map(KeyResult::verdict).collect();
    assert_eq!(verdicts, [Verdict::Unknown, Verdict::Invalid, Verdict::Valid]);
    assert_eq!(steps(&results), budget.steps);
}

mod slow {
    use super::*;

    #[test]
    #[ignore = "it depends on real time"]
    fn a_violation_is_found_before_the_search_of_harder_keys() {
        let mut keys = vec![(HARD, true); 12];
        keys.push((EASY, true));
        for seed in 0..4 {
            let recorded = read(&appends::history(seed, &keys));
            let examined =
                examine(&recorded, Budget::GENEROUS, Until::FirstViolation, false, || {});
            let results = results(examined);
            let verdicts: Vec<Verdict> = results.iter().map(KeyResult::verdict).collect();
            assert_eq!(verdicts[..12], [Verdict::Unknown; 12]);
            assert_eq!(verdicts[12], Verdict::Invalid);
            // Each hard key used only a small part of its budget.
            assert!(steps(&results) < Budget::GENEROUS.steps / 100, "{} steps", steps(&results));
        }
    }

    /// A search that would take hours stops when its flag is set, and keeps the results so far.
    #[test]
    #[ignore = "it depends on real time"]
    fn a_cancelled_check_keeps_its_results_so_far() {
        static FLAG: AtomicBool = AtomicBool::new(false);
        let budget = Budget { steps: u64::MAX, cancel: Cancel::when(&FLAG), ..Budget::GENEROUS };
        let recorded = read(&appends::history(1, &[(EASY, false), (HARD, true)]));
        let results = thread::scope(|scope| {
            let checked = scope.spawn(|| {
                // The callback runs after the easy key, so only the hard one is left.
                let set = || FLAG.store(true, Ordering::Relaxed);
                results(examine(&recorded, budget, Until::AllDecided, false, set))
            });
            checked.join().expect("it ends")
        });
        assert_eq!(results[0].verdict(), Verdict::Valid);
        let Finding::Unknown { gave_up, .. } = &results[1].finding else { panic!("{results:?}") };
        assert_eq!(gave_up.out_of, OutOf::Time);
    }
}
