//! Real systems: known verdicts, error messages, and cleanup.

// Clippy allows `use super::*` in tests, but only knows those of the standard harness.
#![allow(clippy::wildcard_imports)]

#[macro_use]
extern crate quorate_test_attribute;

mod activities;
mod at_length;
#[path = "../common/attempts.rs"]
mod attempts;
mod bad;
#[cfg(feature = "tls")]
mod certificates;
mod compare;
mod compose;
mod confirmed;
mod containers;
mod existing;
mod invariants;
mod known;
#[path = "../live/left.rs"]
mod left;
mod lifecycle;
mod neighbours;
mod one_server;
mod pages;
mod rules;
#[path = "../common/runbooks.rs"]
mod runbooks;
mod servers;
#[expect(dead_code, reason = "another suite uses the rest")]
#[path = "../command_line/shell.rs"]
mod shell;
#[path = "../common/skip.rs"]
mod skip;
mod survival;

// Links the drivers.
use quorate_databases::driver::named;
use skip::skip;

/// The option that selects the release on which the guarantees of a system are tested. Installs that release.
///
/// Debian's `zookeeper` 3.8.0 damages its data if a follower is interrupted while it catches up, as its page in the manual says.
fn release_for_guarantees(system: &str) -> String {
    if system != "zookeeper" {
        return String::new();
    }
    let release = "zookeeper@3.9.5";
    shell::Shell::new().quorate(&format!("systems install {release}")).ends(0);
    format!("--system {release}")
}

/// Whether a system can be tested on this machine; prints what is missing otherwise.
fn is_there(system: &str) -> bool {
    let facts = named(system).expect("it is known").facts();
    let found = facts.find();
    if let Err(problem) = &found {
        skip(problem);
    }
    found.is_ok() && left::is_possible()
}

fn main() -> std::process::ExitCode {
    skip::run_tests(cfg!(target_os = "linux"))
}
