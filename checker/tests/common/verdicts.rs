//! How often random histories satisfy a condition. A test of histories that are nearly all valid, or nearly all invalid,
//! proves little.

use std::collections::BTreeMap;
use std::fmt::Display;

/// Number of valid and of invalid histories for each condition.
#[derive(Default)]
pub(crate) struct Verdicts(BTreeMap<String, [u64; 2]>);

impl Verdicts {
    pub(crate) fn add(&mut self, condition: impl Display, is_valid: bool) {
        self.0.entry(condition.to_string()).or_default()[usize::from(!is_valid)] += 1;
    }

    /// Prints the numbers, and asserts that at least about one in ten decided histories is valid, and one in ten invalid.
    /// Returns the least number of histories for a condition.
    #[track_caller]
    pub(crate) fn are_mixed(&self, condition_count: usize) -> u64 {
        for (condition, [valid, invalid]) in &self.0 {
            println!("{condition}: {valid} valid, {invalid} invalid");
        }
        assert_eq!(self.0.len(), condition_count);
        for (condition, [valid, invalid]) in &self.0 {
            // Three standard deviations less, for small samples.
            let least = ((valid + invalid) / 10).saturating_sub((valid + invalid).isqrt());
            assert!(*valid >= least && *invalid >= least, "{condition}: {valid}, {invalid}");
        }
        self.0.values().map(|[valid, invalid]| valid + invalid).min().unwrap_or(0)
    }
}
