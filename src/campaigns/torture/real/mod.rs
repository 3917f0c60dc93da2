//! Campaigns of real systems and external programs. Runs take real time. Each starts a new cluster, unless it has a runbook.
//!
//! A seed does not determine such a run, so the store keeps more than its row: `runs/SEED/` has the variant of the
//! workload and its near misses and, unless all was well, all other files of a run.

mod affected;
mod causes;
mod company;
mod corpus;
mod coverage;
mod election;
mod episodes;
mod experiments;
mod folder;
mod grammar;
mod issue;
mod kills;
mod leaderless;
mod machine;
mod near;
mod offered;
mod opening;
mod outline;
mod probe;
mod run;
mod scope;
mod shrink;
mod stage;
mod swarm;
mod throttle;
mod timeline;
mod trials;
mod variant;

use std::fs;
use std::path::{Path, PathBuf};

use anyhow::{Context, Result};
use quorate_checker::Cancel;
use quorate_harness::support::rng::Seed;
use quorate_nodes::hosts::LOGS;
use quorate_nodes::programs::maelstrom::MESSAGE_LOG;
use quorate_nodes::world::MERGED_LOG;
use quorate_run::store::{RunDir, workload_file};
use quorate_workload::{Aspect, File, Workload};
use rustc_hash::FxHashSet;

use self::corpus::Recipe;
use self::coverage::Coverage;
use self::episodes::{Episodes, Ledger, Turn};
use super::simulated::trial::{SEPARATOR, evidence_of};
use super::{CampaignStore, Group, Plan, Row};

pub use corpus::pass_on_schedules;
pub(crate) use election::Election;
pub use episodes::{EpisodeCoverage, activity_names};
pub(crate) use folder::add_reproduction;
pub use folder::{ISSUE, KNOWN_BUGS};
pub(crate) use machine::faults_asked_for;
pub use machine::{Impossible, impossible_faults, leave_out_impossible_faults};
pub use near::NearMisses;
pub(crate) use offered::strongest_variant;
pub use outline::Outline;
pub use probe::only_probed;
pub use scope::{CutOff, Scope};
pub(crate) use shrink::Measured;
pub use shrink::Repeats;
pub(crate) use shrink::{few_turns, recordings, shorter, smaller};
pub use trials::{Choices, Limits};

const WORKLOAD: &str = "workload.toml";
const NEAR_MISSES: &str = "near-misses.json";

/// How to carry out real runs.
#[derive(Debug, Clone)]
pub struct LiveCampaign {
    /// This program, which supervises the nodes.
    pub program: PathBuf,
    /// Number of parallel runs; see `can_run_in_parallel`.
    pub jobs: usize,
    /// Whether the logs of servers steer later runs. If not, runs are independent of each other.
    pub is_steered: bool,
    /// Drops the runs in progress.
    pub cancel: Cancel,
}

/// A finished run.
pub(crate) struct Finished {
    pub(crate) row: Row,
    covered: FxHashSet<u64>,
    /// What its servers have logged.
    logged: Coverage,
    turns: Vec<Turn>,
    /// Whether it went on to its end.
    is_complete: bool,
    /// The counterexample, or what a node did wrong; empty if there is neither.
    pub(crate) evidence: String,
}

impl Finished {
    /// Leaves out the anomalies that the guarantee of this variant allows. Nothing else knows that guarantee later.
    fn within_guarantee_of(mut self, base: &Workload, variant: &Workload) -> Self {
        if base.varied.is_empty()
            && base.own_server().is_none_or(|server| server.settings.is_empty())
        {
            return self;
        }
        let failures = self.row.failures(variant);
        if !failures.is_empty() {
            let parts =
                failures.iter().map(|finding| evidence_of(&self.evidence, &self.row, finding));
            self.evidence = parts.collect::<Vec<_>>().join(SEPARATOR);
        }
        let is_zombie_read =
            self.row.is_zombie_read() && failures.first().copied() == self.row.finding();
        self.row.found = failures.into_iter().map(str::to_owned).collect();
        self.row.found.extend(
            is_zombie_read.then(|| quorate_workload::Symptom::ZombieRead.name().to_owned()),
        );
        self
    }
}

/// The variant for a trial of a workload that leaves nothing open.
fn draw_fixed(plan: &Plan, trial: u64, election: Election) -> Workload {
    let (place, seed) = plan.trial(trial);
    if plan.workloads[place].existing().is_some() {
        // The load and the faults of a cluster that already runs are the user's decision.
        return plan.workloads[place].clone();
    }
    let turn = trial / plan.workloads.len() as u64;
    let mut variant = election.pace(variant::draw(&plan.workloads[place], turn, seed));
    variant.add_audit(false);
    variant
}

/// The variant for a turn: one with a drawn schedule if the workload leaves aspects open, and else one with its own faults.
pub(crate) fn draw_turn(base: &Workload, turn: u64, seed: Seed, election: Election) -> Workload {
    draw_recipe(base, &Recipe::new(turn, seed), &Ledger::default(), election).0
}

fn draw_recipe(
    base: &Workload,
    recipe: &Recipe,
    ledger: &Ledger,
    election: Election,
) -> (Workload, Episodes) {
    let (machine, seed) = (machine::Machine::this(), recipe.seed);
    let base = offered::with_settings(base, recipe.turn, seed);
    if base.runbook().is_some() {
        return (base, Episodes::default());
    }
    let turn = match leaderless::draw(&base, recipe.turn, seed, machine) {
        _ if ledger.is_limited() => recipe.turn,
        Ok(variant) => return (variant, Episodes::default()),
        Err(turn) => turn,
    };
    let drawn = (!base.varied.is_empty()).then(|| {
        swarm::draw(
            &offered::with_operations(base.clone(), turn),
            &Recipe { turn, ..recipe.clone() },
            ledger,
            machine,
            election,
        )
    });
    let (mut variant, episodes) = drawn
        .flatten()
        .unwrap_or_else(|| (election.pace(variant::draw(&base, turn, seed)), Episodes::default()));
    variant.add_audit(base.varied.contains(&Aspect::Faults));
    (variant, episodes)
}

/// Stores the result of a run. The row comes last, so that a run with a row has all its files.
fn keep(
    store: &mut CampaignStore,
    workload: &Workload,
    row: &Row,
    (evidence, is_witness): (&str, bool),
) -> Result<()> {
    if row.is_failure() || !row.found.is_empty() {
        let (variant, name) =
            (read_variant(store, row.seed)?, saved_as(&workload.name, row.seed, ""));
        store.save(&name, &workload_file::text(&variant, Some(row.seed)))?;
        store.save(&(name.trim_end_matches("toml").to_owned() + "txt"), evidence)?;
    } else if row.inconclusive.is_none() && !is_witness {
        // A night of these would fill the disk.
        let dir = run_dir(store, row.seed);
        RunDir::open(&dir)?.remove_results();
        let _ = [MERGED_LOG, MESSAGE_LOG].map(|name| fs::remove_file(dir.join(name)));
        let _ = fs::remove_dir_all(dir.join(LOGS));
    }
    store.append(row)
}

fn run_dir(store: &CampaignStore, seed: Seed) -> PathBuf {
    store.file(&format!("runs/{seed}"))
}

/// The name of the file with the workload of a run that had a finding. Its evidence is beside it, as `.txt`.
pub(crate) fn saved_as(workload: &str, seed: Seed, suffix: &str) -> String {
    format!("{}-{seed}{suffix}.toml", quorate_harness::support::escape::file_name(workload))
}

fn read_variant(store: &CampaignStore, seed: Seed) -> Result<Workload> {
    read_workload(&run_dir(store, seed).join(WORKLOAD))
}

fn read_workload(path: &Path) -> Result<Workload> {
    let text =
        fs::read_to_string(path).with_context(|| format!("cannot read {}", path.display()))?;
    Ok(File::parse(path, &text)?.resolve_to_run()?)
}

/// The arguments with which `quorate run` repeats the first run of a group, shrunk if it was.
pub fn reproduction(store: &CampaignStore, group: &Group) -> String {
    let [shrunk, whole] =
        ["-shrunk", ""].map(|suffix| store.file(&saved_as(&group.workload, group.seed, suffix)));
    format!("{} --seed {}", if shrunk.exists() { shrunk } else { whole }.display(), group.seed)
}

/// The nearest misses of all runs without findings, unless their directories were removed.
pub fn nearest_misses(store: &CampaignStore, rows: &[Row]) -> NearMisses {
    let of_run = |row: &Row| {
        let text = fs::read(run_dir(store, row.seed).join(NEAR_MISSES)).ok()?;
        serde_json::from_slice(&text).ok()
    };
    let misses = rows.iter().filter(|row| row.found.is_empty()).filter_map(of_run);
    misses.fold(NearMisses::default(), NearMisses::nearer)
}

#[cfg(test)]
mod tests {
    use super::*;

    pub(super) const RAFT: &str = include_str!("../../../../workloads/maelstrom/raft.toml");

    pub(super) fn parsed(text: &str) -> Workload {
        File::parse(Path::new("w.toml"), text).unwrap().resolve_to_run().unwrap()
    }
}
