//! A counter: add and read.

use super::events::{unknown_function, wrong_value};
use super::growing::{self, Fit, Growing, Kind, anomaly, fit_sum};
use super::{Amount, Call, Model, Object, Operation};
use crate::anomaly::Anomaly;
use crate::budget::Budget;
use crate::datum::Datum;
use crate::effort::Effort;
use crate::error::ReadError;
use crate::event::Event;
use crate::hierarchy::Hierarchy;

/// A counter, which may be negative.
///
/// | function | argument | result | effect |
/// |---|---|---|---|
/// | `add` | amount | null, or the amount | adds the amount |
/// | `increment`, `decrement` | amount, or null for 1 | null, or the amount; after null, optionally the new count | adds or subtracts the amount |
/// | `add-and-get` | amount | the new count | adds the amount |
/// | `get-and-add` | amount | the previous count | adds the amount |
/// | `read` | | the count; null for a counter that does not exist yet, which is 0 | |
///
/// A counter has no elements: every earlier addition affects every count, so a counterexample can omit only
/// operations without an effect.
#[derive(Debug, Clone, Copy, Default)]
pub struct Counter {
    /// The count before the first operation.
    pub initial: i64,
}

/// An operation of a [`Counter`].
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash)]
pub enum CounterOp {
    /// Adds an amount.
    Add(i128),
    /// Adds an amount and returns the new count.
    AddAndGet(i128, i64),
    /// Adds an amount and returns the previous count.
    GetAndAdd(i128, i64),
    /// Returns the count.
    Read(i64),
}

impl CounterOp {
    /// The amount added, and the previous count, if the result reveals it.
    fn parts(self) -> (i128, Option<i128>) {
        match self {
            Self::Add(amount) => (amount, None),
            Self::AddAndGet(amount, found) => (amount, Some(i128::from(found) - amount)),
            Self::GetAndAdd(amount, found) => (amount, Some(i128::from(found))),
            Self::Read(found) => (0, Some(i128::from(found))),
        }
    }
}

fn integer(event: &Event) -> Result<i64, ReadError> {
    match event.value {
        Datum::Int(value) => Ok(value),
        ref other => Err(wrong_value(event, other, "a 64-bit integer")),
    }
}

/// Parses `add`, `increment` and `decrement`.
fn add(invocation: &Event, completion: Option<&Event>) -> Result<CounterOp, ReadError> {
    let sign = if invocation.f == "decrement" { -1 } else { 1 };
    let is_step = invocation.f != "add" && invocation.value == Datum::Nil;
    let amount = sign * if is_step { 1 } else { i128::from(integer(invocation)?) };
    match completion {
        Some(Event { value: Datum::Int(count), .. }) if is_step => {
            Ok(CounterOp::AddAndGet(amount, *count))
        }
        Some(done) if done.value != Datum::Nil && done.value != invocation.value => {
            let expected = format!(
                "{} as invoked, or null; if it is the new count, the function is add-and-get",
                invocation.value.brief()
            );
            Err(wrong_value(done, &done.value, &expected))
        }
        _ => Ok(CounterOp::Add(amount)),
    }
}

impl Model for Counter {
    type Op = CounterOp;
    /// Wide enough for any number of additions in a history.
    type State = i128;

    fn initial(&self) -> i128 {
        i128::from(self.initial)
    }

    fn op(&self, operation: &Operation) -> Result<Option<CounterOp>, ReadError> {
        let completion = operation.result();
        let op = match (operation.f(), completion) {
            ("add" | "increment" | "decrement", _) => add(operation.invocation, completion)?,
            ("add-and-get", Some(completion)) => {
                CounterOp::AddAndGet(integer(operation.invocation)?.into(), integer(completion)?)
            }
            ("get-and-add", Some(completion)) => {
                CounterOp::GetAndAdd(integer(operation.invocation)?.into(), integer(completion)?)
            }
            ("add-and-get" | "get-and-add", None) => {
                CounterOp::Add(integer(operation.invocation)?.into())
            }
            ("read", Some(Event { value: Datum::Nil, .. })) => CounterOp::Read(0),
            ("read", Some(completion)) => CounterOp::Read(integer(completion)?),
            ("read", None) => return Ok(None),
            _ => {
                return Err(unknown_function(operation.invocation, Object::Counter));
            }
        };
        Ok(operation.unless_failed(op))
    }

    fn step(&self, count: &i128, op: &CounterOp) -> Result<i128, String> {
        let (amount, before) = op.parts();
        if before.is_some_and(|before| before != *count) {
            return Err(format!("the count is {count}"));
        }
        Ok(count + amount)
    }

    fn is_read_only(&self, op: &CounterOp) -> bool {
        op.parts().0 == 0
    }

    fn amount(&self, op: &CounterOp) -> Option<Amount> {
        let (adds, before) = op.parts();
        Some(Amount { adds, found: before.map(|before| before - self.initial()) })
    }

    fn anomaly(&self, calls: &[Call<CounterOp>], budget: Budget) -> Anomaly {
        anomaly(self, calls, budget)
    }

    fn hierarchy(
        &self,
        calls: &[Call<CounterOp>],
        settled: Option<u32>,
        budget: Budget,
    ) -> Hierarchy {
        growing::hierarchy(self, calls, settled, &Effort::of(budget))
    }

    fn observes(&self, op: &CounterOp) -> bool {
        op.parts().1.is_some()
    }

    fn describe(&self, op: &CounterOp) -> String {
        match op {
            CounterOp::Add(amount) => format!("add of {amount}"),
            CounterOp::AddAndGet(amount, found) => {
                format!("add of {amount}, which made it {found}")
            }
            CounterOp::GetAndAdd(amount, found) => format!("add of {amount} to {found}"),
            CounterOp::Read(found) => format!("read of {found}"),
        }
    }
}

impl Growing for Counter {
    fn kind(&self, op: &CounterOp) -> Kind {
        match op {
            CounterOp::Add(_) => Kind::Adds,
            CounterOp::Read(_) => Kind::Shows,
            CounterOp::AddAndGet(..) | CounterOp::GetAndAdd(..) => Kind::Neither,
        }
    }

    fn fit(
        &self,
        read: &CounterOp,
        required: &[&CounterOp],
        optional: &[&CounterOp],
        effort: &Effort,
    ) -> Fit {
        let CounterOp::Read(found) = read else { return Fit::Fits };
        let amounts = |ops: &[&CounterOp]| ops.iter().map(|op| op.parts().0).collect::<Vec<_>>();
        let seen = i128::from(*found) - i128::from(self.initial);
        fit_sum(seen, &amounts(required), &amounts(optional), effort)
    }

    fn shows_all_of(&self, later: &CounterOp, earlier: &CounterOp) -> bool {
        match (later, earlier) {
            (CounterOp::Read(later), CounterOp::Read(earlier)) => later >= earlier,
            _ => true,
        }
    }

    fn takes_away(&self, add: &CounterOp) -> bool {
        add.parts().0 < 0
    }
}
