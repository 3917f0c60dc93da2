//! Tests the search by gaps alone against every order; in a normal check it runs only if the others are slow.

use rand::rngs::ChaCha8Rng;
use rand::{RngExt, SeedableRng};

use super::*;
use crate::search::{Search, run_in_turns};

/// Up to eight operations that take effect one after the other. Some results are then changed.
fn history(rng: &mut ChaCha8Rng) -> Vec<Call<Amount>> {
    let (mut number, spread) = (0, rng.random_range(1..=5));
    let call = |place: u32| {
        let (is_known, is_read) = (rng.random_ratio(5, 6), rng.random());
        let adds = if is_read { 0 } else { rng.random_range(1..=4) };
        let error = if rng.random_ratio(1, 5) { rng.random_range(-3..=3) } else { 0 };
        let has_result = is_known && (is_read || rng.random_ratio(1, 5));
        let op = Amount { adds, found: has_result.then_some(0.max(number + error)) };
        number += if is_known || rng.random() { adds } else { 0 };
        // The last digits keep all positions distinct.
        let call = 16 * (5 + place - rng.random_range(0..spread)) + place;
        let ret = 16 * (5 + place + rng.random_range(0..spread)) + 8 + place;
        let ret = if is_known { ret } else { OPEN };
        Call { op, process: place, call, ret, call_time: 0, ret_time: 0 }
    };
    (0..4 + spread.min(4)).map(call).collect()
}

/// Whether the remaining calls can follow a number: in this order, or in any if there is none.
fn follows(calls: &[Call<Amount>], left: &[u32], number: i128, order: Option<&[u32]>) -> bool {
    let due = left.iter().map(|op| calls[*op as usize].ret).min().unwrap_or(OPEN);
    let firsts = order.map_or(left, |order| &order[..order.len().min(1)]);
    due == OPEN
        || firsts.iter().any(|first| {
            let Call { op, call, .. } = calls[*first as usize];
            let rest: Vec<u32> = left.iter().copied().filter(|other| other != first).collect();
            rest.len() < left.len()
                && call < due
                && op.found.is_none_or(|found| found == number)
                && follows(calls, &rest, number + op.adds, order.map(|order| &order[1..]))
        })
}

fn compare_with_every_order(count: u64) {
    let mut valid = 0;
    for seed in 0..count {
        let calls = history(&mut ChaCha8Rng::seed_from_u64(seed));
        let all: Vec<u32> = (0..calls.len() as u32).collect();
        let (plan, numbers) = plan(&calls).unwrap();
        let budget = Budget { steps: 60, ..Budget::GENEROUS };
        let searched = run_in_turns::<u64>(&plan, &[Engine::Sums], 1, budget).renamed(&numbers);
        if let Search::Linearization(order) = searched.search {
            assert!(follows(&calls, &all, 0, Some(&order)), "seed {seed}: {order:?}");
            valid += 1;
        } else {
            assert!(!follows(&calls, &all, 0, None), "seed {seed}: {calls:?}");
        }
    }
    assert!((count / 5..count * 4 / 5).contains(&valid), "{valid} are valid");
}

#[test]
fn the_search_by_gaps_finds_an_order_if_and_only_if_there_is_one() {
    compare_with_every_order(2_000);
}

#[test]
fn the_search_by_gaps_agrees_on_many_histories() {
    compare_with_every_order(100_000);
}
