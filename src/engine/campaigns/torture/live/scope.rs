//! What the runs of a campaign have tested, where each run draws its own guarantee and faults.

use std::collections::BTreeMap;

use super::read_variant;
use super::scenarios::TURNS;
use crate::campaigns::torture::{CampaignStore, Row};
use crate::model::promise::Condition;

/// Numbers of conclusive runs.
#[derive(Debug, Clone, Default)]
pub struct Scope {
    pub by_guarantee: BTreeMap<Condition, u64>,
    /// How many more runs it takes until each scenario has had its turn.
    pub turns_left: u64,
}

impl Scope {
    /// `None` if the workload of a run is not in the store, as after a merge.
    pub fn of(store: &CampaignStore, rows: &[Row], draws_faults: bool) -> Option<Self> {
        let turns_left = if draws_faults { TURNS.len().saturating_sub(rows.len()) } else { 0 };
        let mut scope = Self { turns_left: turns_left as u64, ..Self::default() };
        for row in rows.iter().filter(|row| row.inconclusive.is_none()) {
            let variant = read_variant(store, row.seed).ok()?;
            *scope.by_guarantee.entry(variant.promise().condition).or_default() += 1;
        }
        Some(scope)
    }
}
