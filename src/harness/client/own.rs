//! An operation on an object that a workload declares.

use quorate_checker::Datum;
use rand::RngExt as _;
use serde_json::Value as Json;

use crate::protocol::{Argument, OwnFunction};
use crate::support::rng::Seed;

/// The name of the argument of an operation that has only one.
pub const ONLY_ARGUMENT: &str = "value";

/// Its arguments follow from the two numbers, so that it can be copied like any other.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct OwnAction {
    pub function: &'static OwnFunction,
    pub(crate) seed: u32,
    pub unique: u32,
}

impl OwnAction {
    /// The names and values of its arguments.
    pub(crate) fn arguments(self) -> impl Iterator<Item = (&'static str, Json)> {
        let mut rng = Seed(self.seed.into()).fork("arguments");
        self.function.arguments.iter().map(move |(name, argument)| {
            let value = match argument {
                Argument::Unique => self.unique.into(),
                Argument::Between(range) => rng.random_range(range.clone()).into(),
                Argument::OneOf(choices) => choices[rng.random_range(0..choices.len())].clone(),
            };
            (*name, value)
        })
    }

    /// The `value` of its invocation, which the model gets: null, its only argument, or all of them by name.
    pub fn argument(self) -> Datum {
        let datum = |value| serde_json::from_value(value).expect("JSON is a datum");
        let mut all: Vec<_> = self.arguments().map(|(name, value)| (name, datum(value))).collect();
        match all[..] {
            [] => Datum::Nil,
            [(ONLY_ARGUMENT, _)] => all.swap_remove(0).1,
            _ => Datum::Map(
                all.into_iter().map(|(name, value)| (Datum::text(name), value)).collect(),
            ),
        }
    }
}
