//! Linearizability of registers, key by key (Herlihy and Wing, "Linearizability", TOPLAS 12(3), 1990: a history of
//! several registers is linearizable if and only if the history of each register is).

mod classify;
mod decide;
mod deletes;
mod item;
mod lost;
mod minimise;
mod place;
mod register;
pub(crate) mod stale;
mod tell_apart;
mod unchanged;
mod zones;

pub(crate) use classify::failed_writer;
pub(crate) use item::{Action, InternedRules, Item};
pub use item::{FailedCas, NilRead, RegisterOptions};

use crate::anomaly::Anomaly;
use crate::effort::Effort;
use crate::history::{History, KeyHistory, Op};
use crate::value::Values;
use crate::verdict::{Budget, KeyReport, Proof, Report};

use decide::{Culprits, Decider, Decision, Found};
use minimise::Minimiser;
use stale::Stale;

/// Checks every register of a history.
///
/// The time is near-linear in the number of operations if no value but the initial one is written twice. Otherwise it may
/// be exponential in the number of concurrent operations, up to the budget.
pub fn check(history: &History, rules: &RegisterOptions, budget: Budget) -> Report {
    Report { keys: check_keys(history, rules, 0..history.keys.len(), budget).collect() }
}

/// Lazily checks some registers, given by their indices in the history. The results are independent of each other.
pub fn check_keys<'h>(
    history: &'h History,
    rules: &'h RegisterOptions,
    keys: impl IntoIterator<Item = usize> + 'h,
    budget: Budget,
) -> impl Iterator<Item = KeyReport> + 'h {
    let interned = InternedRules::new(rules, &history.values);
    check_each(history, rules, keys.into_iter().map(move |number| (number, interned)), budget)
}

/// Like [`check_keys`], but each register has rules of its own, which differ from `rules` in the initial value.
pub(crate) fn check_each<'h>(
    history: &'h History,
    rules: &RegisterOptions,
    keys: impl Iterator<Item = (usize, InternedRules)> + 'h,
    budget: Budget,
) -> impl Iterator<Item = KeyReport> + 'h {
    let interned = InternedRules::new(rules, &history.values);
    let mut decider = Decider::new(interned, InternedRules::value_count(&history.values), budget);
    let settled = history.settled;
    keys.map(move |(number, interned)| {
        decider.interned = interned;
        check_key(&mut decider, &history.keys[number], settled, budget)
    })
}

/// Whether the operations of one register are linearizable, without a proof. `None` if the budget ran out.
pub(crate) fn is_linearizable(
    items: &[Item],
    rules: &RegisterOptions,
    values: &Values,
    budget: Budget,
) -> Option<bool> {
    let count = InternedRules::value_count(values);
    let mut decider = Decider::new(InternedRules::new(rules, values), count, budget);
    let (is_illegal, _) = decider.is_illegal(items, count);
    is_illegal.map(|is_illegal| !is_illegal)
}

fn check_key(
    decider: &mut Decider,
    key: &KeyHistory,
    settled: Option<u32>,
    budget: Budget,
) -> KeyReport {
    decider.budget = budget;
    let Decision { found, engine, why, steps } = decider.decide(&key.ops);
    let proof = match found {
        Found::Linearization(order) => Proof::Linearization(order),
        Found::GaveUp(gave_up) => Proof::GaveUp(gave_up),
        Found::Counterexample(culprits) => {
            let effort = Effort::after(steps, budget);
            let lost = lost::find(&key.ops, decider.interned, settled);
            let culprits = better_culprits(decider.interned, &key.ops, culprits, lost);
            let mut found = Minimiser::new(decider, &key.ops, effort).minimise(&culprits);
            let is_cited = |lost: Stale| found.ops.iter().any(|cited| cited.op == lost.read);
            if found.anomaly == Anomaly::StaleRead && lost.is_some_and(is_cited) {
                found.anomaly = Anomaly::LostWrite;
            }
            Proof::Counterexample(found)
        }
    };
    KeyReport { key: key.key.clone(), op_count: key.ops.len(), engine, why, proof }
}

/// Prefers the most informative violation: a value without a source, then a lost write, then a stale read, then the
/// one that the engine found. So the anomaly tells whether the register is at least regular.
fn better_culprits(
    interned: InternedRules,
    ops: &[Op],
    culprits: Culprits,
    lost: Option<Stale>,
) -> Culprits {
    let items = interned.items(ops);
    if let Some(read) = stale::find_sourceless(items.clone(), interned.initial) {
        return Culprits::Ops(vec![read]);
    }
    match lost.or_else(|| stale::find(items)) {
        Some(stale) => Culprits::Ops(vec![stale.read, stale.missed]),
        None => culprits,
    }
}
