//! Analyses that take many runs: torture and its nights, calibrate, compare, recommend, prove and shrink.

pub(crate) mod calibrate;
pub(crate) mod compare;
pub(crate) mod earlier;
pub mod guided;
pub(crate) mod nightly;
pub(crate) mod prove;
pub mod recommend;
mod shorten;
pub mod shrink;
pub mod statistics;
pub(crate) mod torture;

/// The first names of a list, and how many others there are.
fn listed(names: &[&str]) -> String {
    const NAMED_MAX: usize = 3;
    match names.len().saturating_sub(NAMED_MAX) {
        0 => names.join(", "),
        more => format!("{} and {more} more", names[..NAMED_MAX].join(", ")),
    }
}
