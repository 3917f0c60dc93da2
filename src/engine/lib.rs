//! Everything that Quorate knows and does, without its output and its command line.
//!
//! **This crate is internal.** Any item may change in any release. Depend on `quorate`, which exports the stable ones.

#![expect(
    missing_docs,
    clippy::missing_panics_doc,
    reason = "most public items are only for the other crates of Quorate"
)]
#![allow(rustdoc::private_intra_doc_links, reason = "these docs are for readers of the source")]

pub mod campaigns;
pub mod cluster;
pub mod compat;
pub mod databases;
pub mod explain;
pub mod guarantee;
pub mod manifests;
pub mod model;
pub mod runs;
pub mod support;
pub mod workloads;
pub mod worlds;
