//! Analyses that take many runs: torture and its nights, calibrate, compare, recommend, prove and shrink.

pub(crate) mod calibrate;
pub(crate) mod compare;
pub(crate) mod earlier;
pub mod guided;
pub(crate) mod nightly;
pub(crate) mod prove;
pub(crate) mod ranking;
pub(crate) mod recommend;
mod shorten;
pub(crate) mod shrink;
pub mod statistics;
pub(crate) mod torture;

/// As many names of a list as fit into a headline, and how many others there are.
fn listed(names: &[&str]) -> String {
    crate::support::wording::abridged(names, 3)
}
