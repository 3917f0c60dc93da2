//! The heart of the harness: the generator, clients, the nemesis, quorums, protocols and the simulator.
//!
//! It knows no database, starts no process and opens no connection. One seed determines all that it does.
//!
//! **This crate is internal.** Any item may change in any release. Depend on `quorate`, which exports the stable ones.

#![expect(
    missing_docs,
    clippy::missing_panics_doc,
    reason = "most public items are only for the other crates of Quorate"
)]
#![allow(rustdoc::private_intra_doc_links, reason = "these docs are for readers of the source")]

pub mod client;
pub mod generator;
pub mod latency;
pub mod nemesis;
pub mod object;
pub mod program;
pub mod protocol;
pub mod quorum;
pub mod runbook;
pub mod scheduler;
pub mod simulator;
pub mod support;
pub mod trace;
pub mod uses;
pub mod world;

pub use protocol::promise;
