//! The theory, as data and functions without I/O: quorums, protocols and their guarantees, operations and faults.

pub mod client;
pub mod generator;
pub mod latency;
pub mod nemesis;
pub mod object;
pub mod protocol;
pub mod quorum;
pub(crate) mod runbook;
pub mod topology;
pub mod uses;

pub use protocol::promise;
