//! What is known about databases and their files, and the guarantees that follow.
//!
//! `cargo install` does not optimise this crate. Code that runs for each operation belongs in another one.
//!
//! **This crate is internal.** Any item may change in any release. Depend on `quorate`, which exports the stable ones.

#![expect(
    missing_docs,
    clippy::missing_panics_doc,
    reason = "most public items are only for the other crates of Quorate"
)]
#![allow(rustdoc::private_intra_doc_links, reason = "these docs are for readers of the source")]

pub mod cluster;
pub mod databases;
pub mod explain;
pub mod guarantee;
pub mod interned;
pub mod manifests;
pub mod toml_file;
pub mod topology;
pub mod workloads;
