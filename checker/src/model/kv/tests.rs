//! The decision on its own. In a whole check, a search would hide a wrong contradiction or a missing suspect.

use rand::rngs::ChaCha8Rng;
use rand::{RngExt, SeedableRng};

use super::origin::{Origin, trace};
use super::traced::Traced;
use super::{KvOp, Model, VersionOrder};
use crate::budget::Budget;
use crate::call::{Call, OPEN};

type Calls = Vec<Call<(KvOp, Origin)>>;

/// Operations with few, repeated values. Each takes effect while it is open, but some gets return an earlier string.
fn random(seed: u64) -> Calls {
    let mut rng = ChaCha8Rng::seed_from_u64(seed);
    let (mut calls, mut states) = (Vec::new(), vec![String::new()]);
    let (reach, values) = (rng.random_range(1..6), &["a", "b", "c", ""][..rng.random_range(2..=4)]);
    for number in 0..rng.random_range(4..=11) {
        let value = values[rng.random_range(0..values.len())];
        let op = match rng.random_range(0..12) {
            0..3 => KvOp::Put(value.into()),
            3..7 => KvOp::Append(value.into()),
            7..10 => KvOp::Get(states[states.len() - 1].as_str().into()),
            _ => KvOp::Get(states[rng.random_range(0..states.len())].as_str().into()),
        };
        let is_write = op.written().is_some();
        if is_write && rng.random_range(0..10) > 0 {
            states.extend(super::Kv.step(&states[states.len() - 1], &op));
        }
        // The last digits keep the positions distinct.
        let call = (10 + number - rng.random_range(0..reach)) * 100 + number;
        let ret = (10 + number + rng.random_range(0..reach)) * 100 + 50 + number;
        let ret = if is_write && rng.random_range(0..10) == 0 { OPEN } else { ret };
        calls.push(Call { op, process: number, call, ret, call_time: 0, ret_time: 0 });
    }
    calls.sort_by_key(|call| call.call);
    let origins = trace(calls.iter().map(|call| &call.op));
    calls.iter().zip(origins).map(|(call, origin)| call.with((call.op.clone(), origin))).collect()
}

/// Whether some order of the operations that are not yet placed is legal.
fn is_legal(calls: &Calls, placed: u32, state: &String) -> bool {
    let waiting = || calls.iter().enumerate().filter(|(i, _)| placed & (1 << i) == 0);
    let due = waiting().map(|(_, call)| call.ret).min().unwrap_or(OPEN);
    due == OPEN
        || waiting().filter(|(_, call)| call.call < due).any(|(i, call)| {
            let next = super::Kv.step(state, &call.op.0);
            next.is_ok_and(|next| is_legal(calls, placed | (1 << i), &next))
        })
}

#[test]
fn every_contradiction_is_real_and_shown_by_its_suspects() {
    let mut count = 0;
    for seed in 0..3_000 {
        let calls = random(seed);
        let Some(VersionOrder::Contradiction(suspects)) =
            Traced.version_order(&calls, Budget::GENEROUS)
        else {
            continue;
        };
        assert!(!is_legal(&calls, 0, &String::new()), "seed {seed}");
        let restrict = |call: &Call<_>| Some(call.with(Traced.restrict(&call.op, &suspects)?));
        let rest = calls.iter().filter_map(restrict).collect();
        assert!(!is_legal(&rest, 0, &String::new()), "seed {seed}: {suspects:?} of {calls:?}");
        count += 1;
    }
    assert!(count > 300, "{count}");
}
