//! How the operations on an object are drawn.

use rand::RngExt as _;

use crate::client::Action;
use crate::protocol::{OwnFunction, Value};
use crate::support::rng::Rng;

/// The largest element of a set; a set fits into one value as a bit mask. This element is only added after all faults
/// have ended.
pub(crate) const SET_SIZE: Value = 62;

/// Which values are written. Values added to a set, queue or log are always unique.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Values {
    /// 1, 2, 3, … for each register, so that histories are checked in near-linear time. Counters are incremented by 1.
    Unique,
    /// Random values from 1 to this number. Counters change by up to this amount in either direction.
    Domain(u32),
    /// Counters grow by 1 to this number.
    Increments(u32),
}

/// The ways to draw an operation that changes objects.
#[derive(Clone, Copy)]
pub(crate) enum Draw {
    /// The write of this value to one object.
    Value(fn(&mut Drawn, Values, &mut Rng) -> Value),
    /// This action on one object.
    Action(fn(&mut Rng) -> Action),
    /// A transaction that reads and writes any objects.
    Transaction,
    /// A transaction on a group of registers: the only write of one, or a read of all.
    Group,
    /// One of these functions, which also has those that read.
    Own(&'static [OwnFunction]),
}

/// The values that were drawn for one object.
#[derive(Debug, Clone, Copy, Default)]
pub struct Drawn {
    /// The last unique value; 0 before the first.
    pub(crate) last: Value,
}

impl Drawn {
    /// The next of 1, 2, 3, ….
    pub(crate) fn unique(&mut self) -> Value {
        self.last += 1;
        self.last
    }

    /// Draws a value to write to a register.
    pub fn new_value(&mut self, values: Values, rng: &mut Rng) -> Value {
        match values {
            Values::Unique => self.unique(),
            Values::Domain(size) | Values::Increments(size) => {
                rng.random_range(1..=Value::from(size))
            }
        }
    }

    /// Draws a value that the register may hold; `None` before the first write.
    pub fn old_value(self, values: Values, rng: &mut Rng) -> Option<Value> {
        let value = match values {
            Values::Unique => self.last,
            Values::Domain(size) | Values::Increments(size) => {
                rng.random_range(0..=Value::from(size))
            }
        };
        Some(value).filter(|value| *value > 0)
    }
}
