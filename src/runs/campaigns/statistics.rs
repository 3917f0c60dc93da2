//! Confidence intervals for measured values.

pub use quorate_harness::support::statistics::{Estimate, trials_for_99_percent};
