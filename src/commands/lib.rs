//! The commands of Quorate. Each is a function from a [`Request`](request::Request) to an answer, and uses no other command.
//!
//! **This crate is internal.** Any item may change in any release. Depend on `quorate`, which exports the stable ones.

#![expect(
    missing_docs,
    clippy::missing_panics_doc,
    reason = "most public items are only for the other crates of Quorate"
)]
#![allow(rustdoc::private_intra_doc_links, reason = "these docs are for readers of the source")]

pub mod checking;
pub mod comparison;
pub mod console;
pub mod explain;
pub mod files;
pub mod history;
pub mod init;
pub mod interrupt;
pub mod merge;
pub mod night;
pub mod pages;
pub mod prepare;
pub mod probe;
pub mod progress;
pub mod prove;
pub mod recommend;
pub mod reduce;
pub mod regress;
pub mod request;
pub mod run;
mod styles;
pub mod torture;

use quorate_harness::support::warnings;
use quorate_run::answer::Answer;

/// The answer of a command, and its JSON.
#[derive(Debug, Clone)]
pub struct Reply {
    /// What it is about, as a test in JUnit.
    pub name: String,
    pub answer: Answer,
    pub json: serde_json::Value,
}

impl Reply {
    /// Adds the warnings that the command has found.
    pub fn new(name: &str, mut answer: Answer, json: serde_json::Value) -> Self {
        answer.facts.warn(&warnings::so_far());
        Self { name: name.to_owned(), answer, json }
    }
}
