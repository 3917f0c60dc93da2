//! Many runs that answer one question.

/// Guided search in the simulator: many short runs, each of which branches at states that are new to coverage or close
/// to a violation.
pub mod guided {
    pub use crate::campaigns::guided::NearMiss;
}

/// Confidence intervals for measured values.
pub mod statistics {
    pub use crate::campaigns::statistics::{Estimate, trials_for_99_percent};
}
pub mod calibrate;
pub mod compare;
pub mod prove;
pub mod recommend;
pub mod shrink;
pub mod torture;
