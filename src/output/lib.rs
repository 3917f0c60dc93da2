//! Results as text, JSON, pages, tables and a local website. Nothing here decides a verdict.
//!
//! **This crate is internal.** Any item may change in any release. Depend on `quorate`, which exports the stable ones.

#![expect(missing_docs, reason = "most public items are only for the other crates of Quorate")]

pub mod export;
pub mod report;
pub mod serve;
pub mod view;
