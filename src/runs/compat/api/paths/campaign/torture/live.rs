//! Campaigns of real systems and external programs. Each run starts a new cluster, and takes real time.

pub use crate::campaigns::torture::live::{
    LiveCampaign, NODE_FAILURE, NearMisses, nearest_misses, reproduction,
};

use anyhow::Result;
use quorate_knowledge::compat::api::workload::Workload;

use super::Plan;
use crate::campaigns::torture::{CampaignStore, Row, Tally, live as inner};

/// Whether a process can run several clusters of a workload at once. Others might share addresses or files.
pub fn can_run_in_parallel(workload: &Workload) -> bool {
    inner::can_run_in_parallel(&workload.to_spec())
}

impl LiveCampaign {
    /// Runs the trials of a plan that are not among `rows` yet, adds them there and to the store, and calls `watch`
    /// after each.
    ///
    /// # Errors
    /// If a cluster cannot be started, or the store cannot be written.
    ///
    /// # Panics
    /// If a run panics.
    pub fn torture(
        &self,
        plan: &Plan,
        store: &mut CampaignStore,
        rows: &mut Vec<Row>,
        watch: &mut dyn FnMut(&Tally),
    ) -> Result<Tally> {
        self.run_plan(&plan.to_inner(), store, rows, watch)
    }
}
