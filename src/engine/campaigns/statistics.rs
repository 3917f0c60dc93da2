//! Confidence intervals for measured values.

pub use crate::support::statistics::{Estimate, trials_for_99_percent};
