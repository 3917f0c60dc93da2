//! Unmodified Maelstrom programs as nodes: verdicts and error messages.

mod bad;
mod campaigns;
mod known;
mod stale;

use std::process::{Command, Stdio};

use crate::skip::skip;

/// Whether Python is available; prints a note otherwise.
pub(crate) fn has_python() -> bool {
    let mut python = Command::new("python3");
    let there = python.arg("--version").stdout(Stdio::null()).status().is_ok();
    if !there {
        skip("python3");
    }
    there
}
