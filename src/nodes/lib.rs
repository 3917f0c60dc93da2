//! Real nodes: processes, network namespaces, remote hosts, containers, and the servers and programs of the user.
//!
//! **This crate is internal.** Any item may change in any release. Depend on `quorate`, which exports the stable ones.

#![expect(
    missing_docs,
    clippy::missing_panics_doc,
    reason = "most public items are only for the other crates of Quorate"
)]
#![allow(rustdoc::private_intra_doc_links, reason = "these docs are for readers of the source")]

pub mod embedded;
pub mod http_interface;
pub mod live;
pub mod machine;

// Some tests name real databases.
#[cfg(test)]
use quorate_drivers as _;
