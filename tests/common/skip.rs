//! Skips tests that this machine cannot run, except in CI.

use std::fmt::Display;

/// Says what a test needs, before it returns early. With `CI=true` the test fails, since a skip would count as a pass.
#[track_caller]
pub(crate) fn skip(needs: impl Display) {
    let is_ci = std::env::var_os("CI").is_some_and(|value| value == "true");
    assert!(!is_ci, "no test is skipped in CI, and this one needs {needs}");
    eprintln!("skipped: needs {needs}");
}
