//! The checker against a brute-force oracle, which tries every order of the operations. `checker/tests` has many more histories,
//! and the other models.

#[path = "../../checker/tests/common/oracle.rs"]
mod every_order;
#[path = "../../checker/tests/common/mod.rs"]
mod random;

use quorate_checker::verify::verify;
use quorate_checker::{Budget, History, RegisterOptions, Verdict, check};
use random::{Shape, history, scaled, shown};

#[test]
fn the_checker_agrees_with_a_brute_force_oracle() {
    let rules = RegisterOptions::default();
    let count = scaled(3000).max(3000);
    // Each of these goes to another engine of the checker.
    for (domain, cas) in [(None, false), (None, true), (Some(3), false), (Some(3), true)] {
        let mut invalid = 0;
        for seed in 0..count {
            let has_faults = seed % 2 == 0;
            let shape = Shape {
                op_count_max: 8,
                clients_max: 4,
                domain,
                cas,
                info: has_faults,
                fail: has_faults,
            };
            let events = history(seed, shape);
            let recorded = History::from_events(&events).unwrap();
            let report = check(&recorded, &rules, Budget::GENEROUS);
            let expected = if every_order::oracle(&events, &rules) {
                Verdict::Valid
            } else {
                Verdict::Invalid
            };
            assert_eq!(report.verdict(), expected, "{}", shown(&events));
            for (key, result) in recorded.keys.iter().zip(&report.keys) {
                assert_eq!(
                    verify(key, &recorded.values, &rules, &result.proof),
                    Ok(()),
                    "{}",
                    shown(&events)
                );
            }
            invalid += u64::from(expected == Verdict::Invalid);
        }
        assert!(
            (count / 10..count * 9 / 10).contains(&invalid),
            "{invalid} of {count} are invalid"
        );
    }
}
