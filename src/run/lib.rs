//! One run: the runner, the recorder of the history, the judge, and what they store.
//!
//! **This crate is internal.** Any item may change in any release. Depend on `quorate`, which exports the stable ones.

#![expect(
    missing_docs,
    clippy::missing_panics_doc,
    reason = "most public items are only for the other crates of Quorate"
)]
#![allow(rustdoc::private_intra_doc_links, reason = "these docs are for readers of the source")]

pub mod answer;
mod error;
pub mod evidence;
pub mod judge;
pub mod known_bugs;
mod ledgers;
pub mod life;
pub mod own_model;
pub mod probe;
pub mod record;
pub mod replay;
pub mod runner;
mod siblings;
pub mod source;
pub mod store;
pub mod story;
pub mod support;
pub mod timing;
pub mod trace;
pub mod verdict;
