//! A map and a set in a sorted vector, for the few entries of settings, files and summaries.
//!
//! They iterate, compare, print and serialise like `BTreeMap` and `BTreeSet`, of which each type compiles its own large copy of
//! the tree and of a sort. An insertion moves the later entries, so whatever grows with a history needs a B-tree.

mod map;
mod set;
#[cfg(test)]
mod tests;

pub use map::SortedMap;
pub use set::SortedSet;
