//! Whether a history put its objects to the test. A lock that no two clients want at once is correct in any store.

use std::collections::BTreeMap;

use quorate_checker::{Datum, Gap, Object as Model, Outcome};

use super::{ObjectKind, ObjectOp, Spans};

/// Whether something happened to an object, given its operations in the order of completion.
type Happened = fn(&[ObjectOp<'_>]) -> bool;

/// What a pass needs, and why the result is inconclusive otherwise.
pub(super) enum Requirement {
    /// It happened to at least one object.
    Somewhere(Happened, &'static str),
    /// It happened to none.
    Nowhere(Happened, &'static str),
    /// The same, unless clients build the objects from registers, whose reads may be stale.
    NowhereInStore(Happened, &'static str),
}

impl ObjectKind {
    /// A gap for each requirement that these operations do not meet. `are_built` says whether clients build the
    /// objects from registers.
    pub fn unmet(&self, operations: &[ObjectOp<'_>], are_built: bool) -> Vec<Gap> {
        let mut by_key: BTreeMap<i64, Vec<ObjectOp<'_>>> = BTreeMap::new();
        for op in operations.iter().filter(|_| self.has_requirements()) {
            by_key.entry(op.key / self.group_size).or_default().push(*op);
        }
        let happened = |happened: &Happened| by_key.values().any(|ops| happened(ops));
        let unmet = self.requirements.iter().filter_map(|requirement| match requirement {
            Requirement::Somewhere(what, why) => (!happened(what)).then_some(why),
            Requirement::Nowhere(what, why) => happened(what).then_some(why),
            Requirement::NowhereInStore(what, why) => (!are_built && happened(what)).then_some(why),
        });
        // Any operation of the user's own object may be the flawed one.
        let own = self.calls.iter().filter(|_| self.model == Model::Own);
        let untried = own.filter(|call| ok(operations, call.name).next().is_none());
        let untried = untried.map(|call| Gap::NoSuccess(call.name.to_owned()));
        unmet.map(|why| Gap::Untested((*why).to_owned())).chain(untried).collect()
    }
}

/// The successful operations with this function.
pub(super) fn ok<'a>(
    ops: &'a [ObjectOp<'a>],
    function: &str,
) -> impl Iterator<Item = &'a ObjectOp<'a>> {
    ops.iter().filter(move |op| op.function == function && op.outcome == Outcome::Ok)
}

/// Whether a read overlapped an operation with this function, and both succeeded.
pub(super) fn is_read_during(ops: &[ObjectOp<'_>], function: &str) -> bool {
    let changes = Spans::new(ok(ops, function).map(ObjectOp::span).collect());
    ok(ops, "read").any(|read| changes.meet(read.span()))
}

pub(super) fn items(list: &Datum) -> &[Datum] {
    if let Datum::List(items) = list { items } else { &[] }
}

#[cfg(test)]
pub(super) mod samples {
    use super::*;

    pub(in crate::object) fn op(function: &str, (from, to): (i64, i64)) -> ObjectOp<'_> {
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

    pub(in crate::object) fn failed<'a>(error: &'a str, op: ObjectOp<'a>) -> ObjectOp<'a> {
        ObjectOp { outcome: Outcome::Fail, error: Some(error), ..op }
    }

    pub(in crate::object) fn json(text: &str) -> Datum {
        serde_json::from_str(text).expect("it is JSON")
    }
}
