//! Whether a load fits into a cluster that already runs: the check before a command, its dry run, and the option that overrides it.

use anyhow::{Result, bail};
use clap::Args;
use quorate_knowledge::databases::live::{Existing, Volume};
use quorate_knowledge::workloads::{File, RunSpec};
use quorate_nodes::live::Fit;
use quorate_output::report::entry;

#[derive(Debug, Clone, Copy, Args)]
pub(super) struct AllowFullArgs {
    /// Write to a cluster that already runs even if the load may not fit, and go on if it evicts keys, as a cache that is
    /// always full does. This can lose the data of other applications.
    #[arg(long)]
    pub(super) allow_full: bool,
}

impl AllowFullArgs {
    /// Gives this option to a workload.
    pub(super) fn set_up(self, file: &mut File) {
        file.set_of_system("allow_full", "--allow-full", self.allow_full.then_some(true));
    }

    /// Fails if the option was given, because there is no cluster to connect to.
    pub(super) fn refuse(self) -> Result<()> {
        if self.allow_full {
            bail!(
                "--allow-full applies to a cluster that already runs; expected --connect as well"
            );
        }
        Ok(())
    }
}

/// Fails unless the cluster has room for so many runs, if it already runs. Some stores keep what a run has removed.
pub(super) fn require_room(workload: &RunSpec, runs: u64) -> Result<()> {
    let Some(existing) = workload.existing() else { return Ok(()) };
    Ok(Fit::require(existing, &workload.volume().repeated(runs))?)
}

/// What a dry run says about the size of a load, and about the room for it.
pub(super) fn planned_room(existing: &Existing, volume: &Volume) -> String {
    let mut text = String::new();
    for (label, line) in Fit::of_plan(existing, volume).entries() {
        entry(&mut text, label, &line);
    }
    text
}
