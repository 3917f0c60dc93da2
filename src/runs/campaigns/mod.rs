//! Analyses that take many runs: torture and its nights, calibrate, compare, recommend, prove and shrink.

pub mod calibrate;
pub mod compare;
pub mod guided;
pub mod nightly;
pub mod prove;
pub mod ranking;
pub mod recommend;
mod shorten;
pub mod shrink;
pub mod statistics;
pub mod torture;

/// As many names of a list as fit into a headline, and how many others there are.
fn listed(names: &[&str]) -> String {
    quorate_harness::support::wording::abridged(names, 3)
}
