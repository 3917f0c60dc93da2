//! Whether a run put the invariant of its objects to the test. A lock that no two clients want at once is correct in
//! any store.

use std::collections::BTreeMap;

use quorate_checker::{Datum, Outcome};

use super::evidence::Spans;
use super::objects::span;
use crate::client::{ACCESSES_MAX, OPENING_BALANCE};
use crate::protocol::Object;
use crate::run::{ObjectOp, Run};

/// Something that must have happened to at least one object, given its operations in the order of completion, and the
/// reason why the run is inconclusive otherwise.
type Requirement = (fn(&[ObjectOp<'_>]) -> bool, &'static str);

const HANDED_OVER: Requirement =
    (|ops| ok(ops, "acquire").count() > 1, "no lock passed from one holder to the next");

/// Why a violation could not have been observed; `None` if it could.
pub(super) fn untested(object: Object, run: &Run) -> Option<&'static str> {
    let requirements: &[Requirement] = match object {
        Object::Mutex | Object::FencedMutex => &[
            HANDED_OVER,
            (is_contended, "no client tried to acquire a lock while another one held it"),
        ],
        Object::Lease => &[HANDED_OVER, (has_late_write, "no client wrote with an expired lease")],
        Object::Bank => &[
            (|ops| is_read_during(ops, "transfer"), "no read overlapped a transfer"),
            (shows_transfer, "no read showed the effect of a transfer"),
        ],
        Object::Monotonic => {
            &[(|ops| is_read_during(ops, "inc"), "no read overlapped an increment")]
        }
        Object::CausalReverse => &[(|ops| is_read_during(ops, "add"), "no read overlapped an add")],
        Object::AdyaG2 => &[(has_race, "no two inserts for the same predicate overlapped")],
        Object::LongFork => &[(could_fork, "no two reads saw only some writes of their group")],
        _ => return None,
    };
    let mut by_key: BTreeMap<i64, Vec<ObjectOp<'_>>> = BTreeMap::new();
    let group_size = if object == Object::LongFork { ACCESSES_MAX as i64 } else { 1 };
    for op in run.done() {
        by_key.entry(op.key / group_size).or_default().push(op);
    }
    // The models ignore failed operations, so a lock that is never granted again would pass.
    if object == Object::Mutex && by_key.values().any(|ops| rejects_while_free(ops)) {
        return Some("an acquire was rejected although no client held the lock");
    }
    let is_kept = |op: &ObjectOp<'_>| op.function == "release" && op.is_rejected();
    if object != Object::Lease && by_key.values().flatten().any(is_kept) {
        return Some("the release of a lock by its holder was rejected");
    }
    let missed = requirements.iter().find(|(is_met, _)| !by_key.values().any(|ops| is_met(ops)));
    missed.map(|(_, why)| *why)
}

/// The successful operations with this function.
fn ok<'a>(ops: &'a [ObjectOp<'a>], function: &str) -> impl Iterator<Item = &'a ObjectOp<'a>> {
    ops.iter().filter(move |op| op.function == function && op.outcome == Outcome::Ok)
}

/// Whether an acquire began and was rejected between another one and its release.
fn is_contended(ops: &[ObjectOp<'_>]) -> bool {
    let (mut held_from, mut rejected_at) = (i64::MAX, i64::MAX);
    for op in ops {
        match op.function {
            "acquire" if op.outcome == Outcome::Ok => (held_from, rejected_at) = (op.to, i64::MAX),
            "acquire" if op.is_rejected() && op.from >= held_from => {
                rejected_at = rejected_at.min(op.to);
            }
            "release" if rejected_at <= op.from => return true,
            _ => {}
        }
    }
    false
}

/// Whether an acquire was rejected after all that may have succeeded were released.
fn rejects_while_free(ops: &[ObjectOp<'_>]) -> bool {
    let acquires = || ops.iter().filter(|op| op.function == "acquire");
    let mut taken: Vec<i64> =
        acquires().filter(|op| op.outcome != Outcome::Fail).map(|op| op.from).collect();
    taken.sort_unstable();
    let freed: Vec<i64> = ok(ops, "release").map(|op| op.to).collect();
    acquires().filter(|op| op.is_rejected()).any(|op| {
        taken.partition_point(|from| *from <= op.to) <= freed.partition_point(|to| *to < op.from)
    })
}

/// Whether the resource had to reject a write: it began after one with a higher token had succeeded.
fn has_late_write(ops: &[ObjectOp<'_>]) -> bool {
    let mut rejected = ops.iter().filter(|op| op.function == "write" && op.is_rejected());
    rejected.any(|late| ok(ops, "write").any(|op| op.to <= late.from && op.asked > late.asked))
}

/// Whether a read overlapped an operation with this function, and both succeeded.
fn is_read_during(ops: &[ObjectOp<'_>], function: &str) -> bool {
    let changes = Spans::new(ok(ops, function).map(span).collect());
    ok(ops, "read").any(|read| changes.meet(span(read)))
}

/// Whether a balance has changed. A bank that loses all transfers keeps its total, too.
fn shows_transfer(ops: &[ObjectOp<'_>]) -> bool {
    ok(ops, "read")
        .flat_map(|read| items(read.answer))
        .any(|balance| *balance != Datum::Int(OPENING_BALANCE))
}

/// Whether an insert lost against a concurrent one. Other failures, as at a standby, show nothing.
fn has_race(ops: &[ObjectOp<'_>]) -> bool {
    let winners = Spans::new(ok(ops, "insert").map(span).collect());
    let has_lost = |op: &&ObjectOp<'_>| {
        op.is_rejected() || matches!(op.error, Some("serialization" | "deadlock" | "conflict"))
    };
    ops.iter().filter(has_lost).any(|op| winners.meet(span(op)))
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

fn items(list: &Datum) -> &[Datum] {
    if let Datum::List(items) = list { items } else { &[] }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn op(function: &str, (from, to): (i64, i64)) -> ObjectOp<'_> {
        let (asked, answer) = (&Datum::Nil, &Datum::Nil);
        ObjectOp {
            process: 0,
            key: 0,
            function,
            outcome: Outcome::Ok,
            from,
            to,
            asked,
            answer,
            error: None,
        }
    }

    fn failed<'a>(error: &'a str, op: ObjectOp<'a>) -> ObjectOp<'a> {
        ObjectOp { outcome: Outcome::Fail, error: Some(error), ..op }
    }

    fn json(text: &str) -> Datum {
        serde_json::from_str(text).expect("it is JSON")
    }

    #[test]
    fn only_a_concurrent_insert_that_lost_is_a_race() {
        let races = |error, at| has_race(&[op("insert", (1, 4)), failed(error, op("insert", at))]);
        assert!(races("serialization", (2, 5)));
        assert!(!races("standby", (2, 5)));
        assert!(!races("rejected", (5, 6)));
    }

    #[test]
    fn only_a_write_after_one_with_a_higher_token_is_late() {
        let write = |asked, at| ObjectOp { asked, ..op("write", at) };
        let is_late = |token, at| {
            has_late_write(&[write(&Datum::Int(7), (1, 4)), failed("rejected", write(token, at))])
        };
        assert!(is_late(&Datum::Int(3), (5, 6)));
        assert!(!is_late(&Datum::Int(3), (2, 6)));
        assert!(!is_late(&Datum::Int(9), (5, 6)));
    }

    #[test]
    fn a_lock_that_was_released_must_be_granted() {
        let is_stuck = |at| {
            rejects_while_free(&[
                op("acquire", (1, 2)),
                op("release", (4, 6)),
                failed("rejected", op("acquire", at)),
            ])
        };
        assert!(is_stuck((7, 8)) && !is_stuck((5, 8)));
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
