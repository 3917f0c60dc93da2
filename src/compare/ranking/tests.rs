use proptest::prelude::*;
use proptest::test_runner::RngSeed;
use quorate_harness::promise::Condition;

use super::*;

fn entry() -> impl Strategy<Value = Entry> {
    let missed = proptest::sample::subsequence(vec![Missed::Durability, Missed::Staleness], 0..2);
    let safety =
        (any::<bool>(), 1..6_usize, 0..3_u16).prop_map(|(is_durable, copies, failures)| {
            let copies = Copies::of(copies, 5);
            Safety {
                condition: Condition::Eventual,
                needs_no_clocks: true,
                is_durable,
                copies,
                is_synced: true,
                failures,
            }
        });
    (missed, any::<bool>(), safety, 0..3_usize, 1.0..2.0, 0.0..0.3).prop_map(
        |(missed, is_unknown, safety, count, value, half): (Vec<_>, bool, _, _, f64, f64)| Entry {
            unknown: if is_unknown { missed.clone() } else { Vec::new() },
            is_ruled_out: !is_unknown && !missed.is_empty(),
            missed,
            safety,
            changes: Changes { is_unusual: false, count },
            capacity: 0.0,
            wait: Some(Estimate { value, low: value - half, high: value + half }),
            stale: None,
            downtime: None,
        },
    )
}

fn entries() -> impl Strategy<Value = Vec<Entry>> {
    proptest::collection::vec(entry(), 1..8)
}

proptest! {
    #![proptest_config(ProptestConfig { rng_seed: RngSeed::Fixed(54), ..ProptestConfig::default() })]

    #[test]
    fn the_first_is_neither_beaten_nor_weaker_than_one_as_fast(entries in entries()) {
        let first = &entries[order(&entries)[0]];
        let fastest = &entries[extremes(&entries).unwrap()[0]];
        prop_assert!(first.missed.is_empty() || entries.iter().all(|it| !it.missed.is_empty()));
        prop_assert!(!first.is_slower(fastest));
        for rival in rivals(&entries).into_iter().map(|place| &entries[place]) {
            prop_assert!(rival.safety <= first.safety || rival.is_slower(fastest));
            prop_assert!(!first.is_beaten_by(rival) || rival.is_slower(fastest));
        }
    }

    #[test]
    fn without_a_doubt_no_outcome_of_an_unknown_makes_its_entry_win(entries in entries()) {
        if doubt(&entries).is_none() {
            let at_best: Vec<Entry> = entries.iter().map(Entry::at_best).collect();
            prop_assert!(entries[order(&at_best)[0]].unknown.is_empty());
        } else {
            prop_assert!(!undecided(&entries).is_empty());
        }
    }

    #[test]
    fn equal_figures_go_to_the_fewest_changes_whatever_the_noise(mut entries in entries()) {
        let model = entries[0].clone();
        for entry in &mut entries {
            let value = 1.0 + entry.wait.unwrap().value / 100.0;
            let wait = Some(Estimate { value, low: value - 0.02, high: value + 0.02 });
            *entry = Entry { wait, changes: entry.changes, ..model.clone() };
        }
        let usual = (0..entries.len()).min_by_key(|place| entries[*place].changes);
        prop_assert_eq!(order(&entries).first().copied(), usual);
    }

    #[test]
    fn a_safer_entry_is_a_tie_only_near_the_negligible_difference(model in entry()) {
        for (value, has_tie) in [(1.0, false), (1.045, true), (1.055, true), (1.2, false)] {
            let entries = [(1.0, 1), (value, 2)].map(|(value, failures)| Entry {
                wait: Some(Estimate { value, low: value - 0.01, high: value + 0.01 }),
                safety: Safety { failures, ..model.safety },
                ..model.clone()
            });
            prop_assert_eq!(!ties(&entries).is_empty(), has_tie);
        }
    }
}

#[test]
fn copies_count_up_to_a_majority() {
    for replicas in 1..10 {
        let majority = usize::from(replicas / 2 + 1);
        assert!(Copies::of(majority - 1, replicas) < Copies::of(majority, replicas));
        assert_eq!(Copies::of(majority + 1, replicas), Copies::of(majority, replicas));
    }
}

#[test]
fn a_share_is_within_its_limit_only_if_its_whole_interval_is() {
    let within = |hits, of, limit| Within::of(Estimate::share(hits, of), limit);
    assert_eq!(within(0, 100, 0.003), Within::Unknown);
    assert_eq!(within(0, 10_000, 0.003), Within::Yes);
    assert_eq!(within(5, 100, 0.003), Within::No);
    assert_eq!(within(0, 10_000, 0.0), Within::No);
}
