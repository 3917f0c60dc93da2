//! Transactions that read and write several lists or registers.

use std::collections::BTreeSet;

use quorate_checker::{Datum, Isolation, Object as Model, Outcome};

use super::requirement::{Requirement, items, ok};
use super::rows::SNAPSHOTS;
use super::{Call, Draw, ObjectKind, ObjectOp, ReadAtTheEnd, Returns, Words};
use crate::client::{ACCESSES_MAX, Action, Transaction};
use crate::promise::Condition;
use crate::protocol::Value;

pub(super) const RW_REGISTER: ObjectKind = ObjectKind {
    calls: &[Call::new("register_txn", "txn", &["txn"], Returns::Accesses).rejectable()],
    read: Action::Transact(Transaction::READ),
    write: |value| Action::Transact(Transaction::write(value)),
    draw: Draw::Transaction,
    model: Model::MultiRegister,
    strongest: Condition::Isolated(Isolation::StrictSerializable),
    // The order of reads that return nothing is only known in real time.
    requirements: &[Requirement::Somewhere(
        |ops| ops.iter().any(shows_other),
        "no transaction read what another one had written",
    )],
    has_transactions: true,
    ..ObjectKind::BASE
};

pub(super) const LIST: ObjectKind = ObjectKind {
    calls: &[Call::new("list_txn", "txn", &["txn"], Returns::Accesses).rejectable()],
    functions: &["read", "append"],
    // Nodes return whole lists.
    ops_per_key: Some(100),
    model: Model::ListAppend,
    ..RW_REGISTER
};

pub(super) const LONG_FORK: ObjectKind = ObjectKind {
    draw: Draw::Group,
    capacity: Some(ACCESSES_MAX as Value),
    // A group is soon replaced, and until then all clients should compete for it.
    keys: 1,
    final_reads: ReadAtTheEnd::ThroughEveryNode,
    relies_on: Some(SNAPSHOTS),
    requirements: &[Requirement::Somewhere(
        could_fork,
        "no two reads saw only some writes of their group",
    )],
    group_size: ACCESSES_MAX as i64,
    words: Words { noun: Some("register"), ..Words::BASE },
    ..RW_REGISTER
};

/// Whether a transaction read a value before it wrote the key itself.
fn shows_other(done: &ObjectOp<'_>) -> bool {
    let (Outcome::Ok, Datum::List(accesses)) = (done.outcome, done.answer) else { return false };
    let mut own = BTreeSet::new();
    accesses.iter().any(|access| {
        let Datum::List(parts) = access else { return false };
        let [function, key, value] = &parts[..] else { return false };
        if *function != Datum::text("r") {
            own.insert(key);
            return false;
        }
        let is_empty = [Datum::Nil, Datum::List(Vec::new())].contains(value);
        !is_empty && !own.contains(key)
    })
}

/// Whether two reads each saw a write and missed another one that had begun, so that they had to agree on an order.
fn could_fork(ops: &[ObjectOp<'_>]) -> bool {
    let is_write = |op: &&ObjectOp<'_>| values(op.asked) > 0;
    let (writes, reads): (Vec<&ObjectOp<'_>>, Vec<_>) = ok(ops, "txn").partition(is_write);
    let is_partial = |read: &&ObjectOp<'_>| {
        let begun = writes.iter().filter(|write| write.from < read.to).count();
        items(read.answer).len() > 1 && (1..begun).contains(&values(read.answer))
    };
    reads.into_iter().filter(is_partial).count() > 1
}

/// The number of accesses of a transaction that have a value.
fn values(transaction: &Datum) -> usize {
    items(transaction).iter().filter(|access| items(access).last() != Some(&Datum::Nil)).count()
}

#[cfg(test)]
mod tests {
    use super::super::requirement::samples::{json, op};
    use super::*;

    #[test]
    fn reads_of_all_or_no_writes_cannot_fork() {
        let forks = |answer| {
            let write = ObjectOp { asked: &json(r#"[["w", 0, 1]]"#), ..op("txn", (1, 2)) };
            let read = ObjectOp { answer: &json(answer), ..op("txn", (1, 2)) };
            could_fork(&[write, write, read, read])
        };
        assert!(forks(r#"[["r", 0, 1], ["r", 1, null]]"#));
        assert!(!forks(r#"[["r", 0, 1], ["r", 1, 1]]"#));
        assert!(!forks(r#"[["r", 0, null], ["r", 1, null]]"#));
    }
}
