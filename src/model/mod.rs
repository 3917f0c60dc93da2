//! The theory, as data and functions without I/O: quorums, protocols and their guarantees, operations and faults.

pub(crate) mod client;
pub mod generator;
pub(crate) mod latency;
pub(crate) mod nemesis;
pub mod object;
pub(crate) mod protocol;
pub(crate) mod quorum;
pub mod topology;

pub(crate) use protocol::promise;
