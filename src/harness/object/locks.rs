//! Locks. Only acquires are drawn: what a client does next depends on their outcome.

use quorate_checker::{Object as Model, Outcome};

use super::requirement::{Requirement, ok};
use super::{Call, Draw, ObjectKind, ObjectOp, Returns, Words};
use crate::client::{Action, LockAction};
use crate::promise::Condition;

const ACQUIRE: Action = Action::Lock(LockAction::Acquire);

const HANDED_OVER: Requirement = Requirement::Somewhere(
    |ops| ok(ops, "acquire").count() > 1,
    "no lock passed from one holder to the next",
);
const CONTENDED: Requirement = Requirement::Somewhere(
    is_contended,
    "no client tried to acquire a lock while another one held it",
);
// The models ignore failed operations, so a lock that is never granted or released again would pass.
const GRANTED: Requirement = Requirement::NowhereInStore(
    rejects_while_free,
    "an acquire was rejected although no client held the lock",
);
const RELEASED: Requirement = Requirement::Nowhere(
    |ops| ops.iter().any(|op| op.function == "release" && op.is_rejected()),
    "the release of a lock by its holder was rejected",
);

pub(super) const MUTEX: ObjectKind = ObjectKind {
    calls: &[
        Call::new("lock", "acquire", &["key"], Returns::Nothing).rejectable(),
        Call::new("unlock", "release", &["key"], Returns::Nothing).rejectable(),
    ],
    functions: &["acquire"],
    read: ACQUIRE,
    write: |_| ACQUIRE,
    draw: Draw::Action(|_| ACQUIRE),
    // After an operation of unknown outcome, a lock may stay held forever.
    ops_per_key: Some(100),
    model: Model::Mutex,
    requirements: &[GRANTED, RELEASED, HANDED_OVER, CONTENDED],
    is_lock: true,
    words: Words { noun: Some("lock"), ..Words::BASE },
    ..ObjectKind::INVARIANT
};

pub(super) const FENCED_MUTEX: ObjectKind = ObjectKind {
    calls: &[
        Call::new("acquire", "acquire", &["key"], Returns::Token).rejectable(),
        Call::new("release", "release", &["key", "token"], Returns::Nothing).rejectable(),
    ],
    model: Model::FencedMutex,
    // A stale read only makes the compare-and-set fail.
    relies_on: Some(Condition::Sequential),
    because: Some("compare-and-set is atomic"),
    ..MUTEX
};

pub(super) const LEASE: ObjectKind = ObjectKind {
    calls: &[
        Call::new("acquire_lease", "acquire", &["key"], Returns::Token).rejectable(),
        Call::new("release_lease", "release", &["key", "token"], Returns::Nothing).rejectable(),
        Call::new("fenced_write", "write", &["key", "token"], Returns::Nothing).rejectable(),
    ],
    ops_per_key: None,
    fields: &["fencing"],
    model: Model::Lease,
    relies_on: Some(Condition::Linearizable),
    requirements: &[
        HANDED_OVER,
        // The model lets a lease expire at any time, so one that is granted to everybody would pass.
        Requirement::Somewhere(
            |ops| ops.iter().any(|op| op.function == "acquire" && op.is_rejected()),
            "no acquire was rejected, so no lease was seen to exclude another client",
        ),
        Requirement::Somewhere(has_late_write, "no client wrote with an expired lease"),
    ],
    words: Words { holds: Some("only tokens were judged: they are in order"), ..Words::BASE },
    ..MUTEX
};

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

#[cfg(test)]
mod tests {
    use quorate_checker::Datum;

    use super::super::requirement::samples::{failed, op};
    use super::*;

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
}
