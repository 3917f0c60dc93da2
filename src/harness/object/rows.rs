//! Applications on groups of rows in a database, each with an invariant, as in Jepsen's workloads.

use quorate_checker::{Datum, Isolation, Object as Model};
use rand::RngExt as _;

use super::registers::SET;
use super::requirement::{Requirement, is_read_during, items, ok};
use super::{Call, Draw, ObjectKind, ObjectOp, Returns, SET_SIZE, Spans, Words};
use crate::client::{Action, GROUP_SIZE, OPENING_BALANCE, Procedure};
use crate::promise::Condition;
use crate::protocol::Value;
use crate::support::rng::Rng;

/// Systems only guarantee this level if their reads are linearizable, so snapshots are also recent.
pub(super) const SNAPSHOTS: Condition = Condition::Isolated(Isolation::SnapshotIsolation);

pub(super) const BANK: ObjectKind = ObjectKind {
    calls: &[
        Call::new("transfer", "transfer", &["key", "from", "to", "amount"], Returns::Nothing)
            .rejectable(),
        Call::new("read_balances", "read", &["key"], Returns::Balances),
    ],
    functions: &["read", "transfer"],
    read: Action::Call(Procedure::ReadBalances),
    write: |amount| Action::Call(Procedure::Transfer { from: 0, to: 1, amount }),
    draw: Draw::Action(transfer),
    model: Model::Bank,
    initial: Some(OPENING_BALANCE * GROUP_SIZE as Value),
    strongest: Condition::Correct,
    relies_on: Some(SNAPSHOTS),
    requirements: &[
        Requirement::Somewhere(
            |ops| is_read_during(ops, "transfer"),
            "no read overlapped a transfer",
        ),
        Requirement::Somewhere(shows_transfer, "no read showed the effect of a transfer"),
    ],
    has_transactions: true,
    words: Words {
        change: Some("a transfer in the same bank"),
        valid: Some("correctness holds"),
        invalid: Some(|some| format!("{some} showed a wrong total or a negative balance")),
        ..Words::BASE
    },
    ..ObjectKind::INVARIANT
};

pub(super) const ADYA_G2: ObjectKind = ObjectKind {
    calls: &[Call::new("insert_if_none", "insert", &["key", "row"], Returns::Nothing).rejectable()],
    functions: &["insert"],
    read: Action::Call(Procedure::InsertIfNone(0)),
    write: |row| Action::Call(Procedure::InsertIfNone(row as u8)),
    capacity: Some(SET_SIZE),
    // Only the first few inserts can race, and all clients should compete for them.
    keys: 1,
    ops_per_key: Some(8),
    model: Model::AdyaG2,
    strongest: Condition::Correct,
    relies_on: Some(Condition::Isolated(Isolation::Serializable)),
    requirements: &[Requirement::Somewhere(
        has_race,
        "no two inserts for the same predicate overlapped",
    )],
    has_transactions: true,
    reads_by_predicate: true,
    words: Words {
        noun: Some("predicate"),
        valid: Some("correctness holds"),
        invalid: Some(|some| format!("several inserts committed for {some}")),
        ..Words::BASE
    },
    ..ObjectKind::INVARIANT
};

pub(super) const MONOTONIC: ObjectKind = ObjectKind {
    calls: &[
        Call::new("increment_row", "inc", &["key", "row"], Returns::Count).rejectable(),
        Call::new("read_counters", "read", &["key"], Returns::Counters),
    ],
    functions: &["read", "inc"],
    read: Action::Call(Procedure::ReadCounters),
    write: |counter| Action::Call(Procedure::Increment(counter as u8)),
    draw: Draw::Value(|_, _, rng| rng.random_range(0..GROUP_SIZE).into()),
    model: Model::Monotonic,
    relies_on: Some(SNAPSHOTS),
    requirements: &[Requirement::Somewhere(
        |ops| is_read_during(ops, "inc"),
        "no read overlapped an increment",
    )],
    has_transactions: true,
    words: Words {
        noun: Some("counter group"),
        change: Some("an increment in the same group"),
        ..Words::BASE
    },
    ..ObjectKind::INVARIANT
};

pub(super) const CAUSAL_REVERSE: ObjectKind = ObjectKind {
    calls: &[
        Call::new("insert_row", "add", &["key", "row"], Returns::Nothing).rejectable(),
        Call::new("read_rows", "read", &["key"], Returns::Set),
    ],
    functions: SET.functions,
    read: Action::Call(Procedure::ReadRows),
    write: |row| Action::Call(Procedure::Insert(row as u8)),
    result: SET.result,
    draw: SET.draw,
    capacity: SET.capacity,
    model: Model::Set,
    relies_on: Some(Condition::Linearizable),
    requirements: &[Requirement::Somewhere(
        |ops| is_read_during(ops, "add"),
        "no read overlapped an add",
    )],
    reads_by_predicate: true,
    words: Words { noun: Some("set"), ..SET.words },
    ..ObjectKind::INVARIANT
};

fn transfer(rng: &mut Rng) -> Action {
    let from = rng.random_range(0..GROUP_SIZE);
    let to = (from + rng.random_range(1..GROUP_SIZE)) % GROUP_SIZE;
    // Large enough that two concurrent transfers often overdraw an account.
    let amount = rng.random_range(1..=OPENING_BALANCE);
    Action::Call(Procedure::Transfer { from, to, amount })
}

/// Whether a balance has changed. A bank that loses all transfers keeps its total, too.
fn shows_transfer(ops: &[ObjectOp<'_>]) -> bool {
    ok(ops, "read")
        .flat_map(|read| items(read.answer))
        .any(|balance| *balance != Datum::Int(OPENING_BALANCE))
}

/// Whether an insert lost against a concurrent one. Other failures, as at a standby, show nothing.
fn has_race(ops: &[ObjectOp<'_>]) -> bool {
    let winners = Spans::new(ok(ops, "insert").map(ObjectOp::span).collect());
    let has_lost = |op: &&ObjectOp<'_>| {
        op.is_rejected() || matches!(op.error, Some("serialization" | "deadlock" | "conflict"))
    };
    ops.iter().filter(has_lost).any(|op| winners.meet(op.span()))
}

#[cfg(test)]
mod tests {
    use super::super::requirement::samples::{failed, json, op};
    use super::*;

    #[test]
    fn only_a_concurrent_insert_that_lost_is_a_race() {
        let races = |error, at| has_race(&[op("insert", (1, 4)), failed(error, op("insert", at))]);
        assert!(races("serialization", (2, 5)));
        assert!(!races("standby", (2, 5)));
        assert!(!races("rejected", (5, 6)));
    }

    #[test]
    fn a_bank_must_be_read_while_it_changes() {
        let shows = |balances| {
            shows_transfer(&[ObjectOp { answer: &json(balances), ..op("read", (1, 2)) }])
        };
        assert!(shows("[20, 30]") && !shows("[25, 25]"));
        let overlaps = |at| is_read_during(&[op("transfer", (1, 4)), op("read", at)], "transfer");
        assert!(overlaps((2, 5)) && !overlaps((5, 6)));
    }
}
