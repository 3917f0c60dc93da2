//! The Rust interface of the releases. No other module uses it.

pub mod existing;
mod foreign;
mod members;
pub mod setup;
pub mod system;
pub mod workload;
