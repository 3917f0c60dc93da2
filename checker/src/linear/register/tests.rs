//! Tests each search separately against the oracle; in a normal check the others run only if the first is slow.

use super::*;
use crate::search::{ENGINES, Search, run_in_turns};
use crate::verdict::Engine;
use crate::verify::verify;
use crate::{FailedCas, History, Proof, RegisterOptions};

#[path = "../../../tests/common/mod.rs"]
mod common;
#[path = "../../../tests/common/oracle.rs"]
mod every_order;

use common::{Shape, history, scaled, shown};
use every_order::oracle;

/// The result of searches in turns of `moves` on one history: if it is not linearizable, the operation at whose return no
/// order explains it any more; and the engine.
fn decide(
    events: &[crate::Event],
    rules: &RegisterOptions,
    (engines, moves): (&[Engine], u64),
) -> (Option<u32>, Engine) {
    let recorded = History::from_events(events).expect("made histories are well-formed");
    let key = &recorded.keys[0];
    let interned = crate::linear::InternedRules::new(rules, &recorded.values);
    let items: Vec<Item> = interned.items(&key.ops).collect();
    let kept = keep_observable(&items);
    let plan = Plan::new(&kept, interned.initial);
    let searched = run_in_turns::<u64>(&plan, engines, moves, Budget::GENEROUS);
    let refuting = match searched.search {
        Search::Linearization(order) => {
            let order = order.into_iter().map(|number| kept[number as usize].op).collect();
            let proof = Proof::Linearization(order);
            assert_eq!(verify(key, &recorded.values, rules, &proof), Ok(()), "{}", shown(events));
            None
        }
        Search::Counterexample(number) => Some(kept[number as usize].op),
        Search::GaveUp(gave_up) => panic!("{engines:?}: {gave_up:?}\n{}", shown(events)),
    };
    (refuting, searched.engine)
}

fn local_search_gives_up(events: &[crate::Event], rules: &RegisterOptions) -> bool {
    let recorded = History::from_events(events).expect("made histories are well-formed");
    let interned = crate::linear::InternedRules::new(rules, &recorded.values);
    let items: Vec<Item> = interned.items(&recorded.keys[0].ops).collect();
    let plan = Plan::new(&keep_observable(&items), interned.initial);
    let budget = Budget { steps: 50, ..Budget::GENEROUS };
    let searched = run_in_turns::<u64>(&plan, &[Engine::LocalSearch], 1, budget);
    matches!(searched.search, Search::GaveUp(_))
}

#[test]
fn searches_agree_with_the_oracle_and_refute_at_the_same_return() {
    let shape = Shape {
        op_count_max: 8,
        clients_max: 4,
        domain: Some(3),
        cas: true,
        info: true,
        fail: true,
    };
    let mismatch =
        RegisterOptions { failed_cas: FailedCas::Mismatch, ..RegisterOptions::default() };
    let shapes = [
        (shape, RegisterOptions::default()),
        (shape, mismatch.clone()),
        (Shape { domain: None, ..shape }, mismatch),
        (
            Shape { domain: Some(2), cas: false, clients_max: 6, ..shape },
            RegisterOptions::default(),
        ),
    ];
    let (mut invalid, mut handed_on, count) = (0, 0, scaled(25_000));
    for (i, (shape, rules)) in shapes.iter().enumerate() {
        for seed in 0..count {
            let events = history(seed + 10_000_000_000 * (i as u64 + 1), *shape);
            let expected = oracle(&events, rules);
            let (refuting, _) = decide(&events, rules, (&[Engine::BreadthFirst], 1));
            assert_eq!(refuting.is_none(), expected, "{rules:?}\n{}", shown(&events));
            let mut turned = ENGINES;
            turned.rotate_left(seed as usize % ENGINES.len());
            let mut others = vec![&turned[..], &[Engine::DepthFirst], &[Engine::CallOrder]];
            // These cannot refute.
            let finders = [&[Engine::Beam][..], &[Engine::LocalSearch]];
            others.extend(finders.into_iter().filter(|_| expected));
            assert!(expected || local_search_gives_up(&events, rules), "{}", shown(&events));
            for engines in others {
                let (found, engine) = decide(&events, rules, (engines, 0));
                assert_eq!(found, refuting, "{engines:?} {rules:?}\n{}", shown(&events));
                handed_on += u64::from(engine != engines[0]);
            }
            invalid += u64::from(!expected);
        }
    }
    let all = 4 * count;
    assert!(handed_on > all / 40, "only {handed_on} of {all} were handed on");
    assert!((all / 10..all * 9 / 10).contains(&invalid), "{invalid} of {all} invalid");
}
