//! An object that a workload declares: its operations, how their arguments are drawn, and the program that is its model.

use std::hash::{Hash, Hasher};
use std::ops::RangeInclusive;

use serde_json::Value as Json;

use super::Value;

/// An object of the user's.
pub struct OwnObject {
    pub name: &'static str,
    /// The shell command of its model.
    pub model: String,
    pub functions: &'static [OwnFunction],
    /// Its table in the workload.
    pub declared: toml::Table,
    /// Its name and that table, by which what follows from them is interned.
    pub(crate) text: String,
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
