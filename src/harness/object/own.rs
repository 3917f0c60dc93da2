//! An object that a workload declares: its operations, how their arguments are drawn, and the program that is its model.

use std::hash::{Hash, Hasher};
use std::ops::RangeInclusive;

use quorate_checker::{Datum, Object as Model};
use rand::RngExt as _;
use serde_json::Value as Json;

use super::{Call, Draw, Drawn, ObjectKind, Returns, Words};
use crate::client::Action;
use crate::protocol::Value;
use crate::support::rng::{Rng, Seed};

/// The name of the argument of an operation that has only one.
pub const ONLY_ARGUMENT: &str = "value";

/// An object of the user's.
pub struct OwnObject {
    pub name: &'static str,
    /// The shell command of its model.
    pub model: String,
    pub functions: &'static [OwnFunction],
    /// Its table in the workload.
    pub declared: toml::Table,
    pub(super) kind: ObjectKind,
}

/// One of its operations.
#[derive(Debug, PartialEq, Eq)]
pub struct OwnFunction {
    pub name: &'static str,
    /// Whether it never changes the object.
    pub reads: bool,
    pub arguments: Vec<(&'static str, Argument)>,
}

/// How an argument is drawn.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Argument {
    /// An integer that no other operation on this key has.
    Unique,
    Between(RangeInclusive<Value>),
    OneOf(Vec<Json>),
}

/// An operation on such an object. Its arguments follow from the two numbers, so that it can be copied like any other.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct OwnAction {
    pub function: &'static OwnFunction,
    seed: u32,
    pub unique: u32,
}

impl OwnObject {
    /// `None` unless one of the functions reads, and one does not. `calls` has the [call](OwnFunction::call) of each.
    pub fn new(
        (name, model): (&'static str, String),
        functions: &'static [OwnFunction],
        calls: &'static [Call],
        declared: toml::Table,
    ) -> Option<Self> {
        functions.iter().find(|function| !function.reads)?;
        // The final reads should show all that there is, as a read without arguments does.
        let reads = functions.iter().filter(|function| function.reads);
        let read = reads.min_by_key(|function| function.arguments.len())?;
        let kind = ObjectKind {
            calls,
            read: Action::Modelled(OwnAction { function: read, seed: 0, unique: 0 }),
            draw: Draw::Own(functions),
            // This keeps states small, and few operations of unknown outcome on each key.
            ops_per_key: Some(200),
            recovery_value: ObjectKind::BASE.recovery_value,
            model: Model::Own,
            words: Words { noun: Some("key"), ..Words::BASE },
            ..ObjectKind::INVARIANT
        };
        Some(Self { name, model, functions, declared, kind })
    }

    /// Its first operation that changes it, with this as its unique value.
    pub(super) fn change(&self, value: Value) -> Action {
        let function = self.functions.iter().find(|function| !function.reads);
        let (function, unique) = (function.expect("`new` has found one"), value as u32);
        Action::Modelled(OwnAction { function, seed: unique, unique })
    }

    /// Each of its functions with some argument.
    pub fn samples(&self) -> impl Iterator<Item = (&'static str, Datum)> {
        let sample = |function| OwnAction { function, seed: 0, unique: 1 };
        self.functions.iter().map(move |function| (function.name, sample(function).argument()))
    }
}

impl OwnFunction {
    /// As a server gets it. `fields` are `key` and the names of its arguments.
    pub fn call(&self, fields: &'static [&'static str]) -> Call {
        let returns = if self.reads { Returns::OfOwnRead } else { Returns::OfOwnChange };
        Call::new(self.name, self.name, fields, returns)
    }
}

impl OwnAction {
    /// Draws one of the functions that read, or one of the others.
    pub(crate) fn draw(
        functions: &'static [OwnFunction],
        reads: bool,
        drawn: &mut Drawn,
        rng: &mut Rng,
    ) -> Self {
        let fitting: Vec<_> = functions.iter().filter(|function| function.reads == reads).collect();
        let function = fitting[rng.random_range(0..fitting.len())];
        Self { function, seed: rng.random(), unique: drawn.unique() as u32 }
    }

    /// The names and values of its arguments.
    pub(super) fn arguments(self) -> impl Iterator<Item = (&'static str, Json)> {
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

impl PartialEq for OwnObject {
    fn eq(&self, other: &Self) -> bool {
        (self.name, &self.model, self.functions) == (other.name, &other.model, other.functions)
    }
}

impl Eq for OwnObject {}

impl Hash for OwnObject {
    fn hash<H: Hasher>(&self, hasher: &mut H) {
        self.name.hash(hasher);
    }
}

impl std::fmt::Debug for OwnObject {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.write_str(self.name)
    }
}
