//! Whether a run put the invariant of its objects to the test. A lock that no two clients want at once is correct in
//! any store.

use std::collections::BTreeMap;

use quorate_checker::Outcome;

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
        _ => return None,
    };
    let mut by_key: BTreeMap<i64, Vec<ObjectOp<'_>>> = BTreeMap::new();
    for op in run.done() {
        by_key.entry(op.key).or_default().push(op);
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

/// Whether the resource had to reject a write: it began after one with a higher token had succeeded.
fn has_late_write(ops: &[ObjectOp<'_>]) -> bool {
    let mut rejected = ops.iter().filter(|op| op.function == "write" && op.is_rejected());
    rejected.any(|late| ok(ops, "write").any(|op| op.to <= late.from && op.asked > late.asked))
}
