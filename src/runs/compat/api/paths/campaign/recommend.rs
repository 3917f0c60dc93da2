//! Recommends settings of a database: the cheapest that meet requirements.

pub use crate::campaigns::recommend::{Candidate, Ranked, Requirements, candidates, candidates_of};
pub use quorate_knowledge::guarantee::Missed;

use crate::campaigns::compare::Comparison;
use crate::campaigns::recommend as inner;
use crate::compat::api::paths::campaign::compare::ComparisonPlan;

/// Ranks candidates by a comparison of their clusters, which must have the same order: first those that meet all
/// requirements, then those that miss fewer, and the fastest first, unless safer settings are as fast within the noise.
/// Only clients in `zone` count, if it is given.
pub fn rank(
    candidates: &[Candidate],
    plan: &ComparisonPlan,
    comparison: &Comparison,
    requirements: &Requirements,
    zone: Option<&str>,
) -> Vec<Ranked> {
    inner::rank(candidates, &plan.to_inner(), comparison, requirements, zone)
}
