//! The Rust interface of the releases. No other module uses it.

#![expect(deprecated, reason = "old names refer to each other")]

mod elsewhere;
mod members;
pub mod paths;
mod verdict;
mod world;
