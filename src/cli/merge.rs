//! `quorate merge`.

use std::fs;
use std::path::{Path, PathBuf};

use anyhow::{Context, Result, bail};
use clap::Args;

use super::Exit;
use super::interrupt::Interrupt;
use super::outcome::{Outcome, OutcomeArgs};
use super::shard::Shard;
use crate::campaign::torture::{CampaignStore, Stop, Tally, merge as merged, read_workloads};

const EXAMPLES: &str = "Examples:
  quorate merge shard-1 shard-2 shard-3 --into night --junit torture.xml
      the combined result of a campaign's shards

Shards may overlap, such as after a machine was replaced, but must agree on runs
that they share. If a shard is missing or was interrupted, the campaign is
inconclusive.

A shard in object storage is given by its URL, such as s3://ci/night/part-1,
gs://... or az://...; credentials and endpoints come from the environment.";

#[derive(Debug, Clone, Args)]
#[command(after_help = EXAMPLES)]
pub(super) struct MergeArgs {
    /// The shards of one campaign: directories, or URLs of object storage.
    #[arg(required = true, value_name = "DIR|URL")]
    stores: Vec<PathBuf>,
    /// New directory for the merged campaign.
    #[arg(long, value_name = "DIR")]
    into: PathBuf,
    #[command(flatten)]
    outcome: OutcomeArgs,
}

/// Merges the shards of a campaign and reports the combined result.
pub(super) fn merge(args: &MergeArgs) -> Result<Exit> {
    if args.into.exists() {
        bail!("--into: {} already exists; expected a new directory", args.into.display());
    }
    let shards = args.stores.iter().map(|name| Shard::open(name)).collect::<Result<Vec<_>>>()?;
    let stores: Vec<PathBuf> = shards.iter().map(|shard| shard.path().to_owned()).collect();
    merge_stores(args, &stores)
        .map_err(|error| shards.iter().fold(error, |error, shard| shard.name_in(error)))
}

fn merge_stores(args: &MergeArgs, stores: &[PathBuf]) -> Result<Exit> {
    let interrupt = Interrupt::listen()?;
    let (manifest, mut rows) = merged(stores)?;
    let workloads = read_workloads(&stores[0], &manifest)?;
    let (mut store, _) = CampaignStore::open(&args.into, &manifest, &workloads)?;
    for place in 0..rows.len() {
        if interrupt.pressed() {
            rows.truncate(place);
            break;
        }
        store.add(&rows[place])?;
    }
    for store in stores {
        take_over(store, &args.into)?;
    }
    let tally = Tally::of(&workloads, &rows);
    let stop = interrupt.pressed().then_some(Stop::Interrupted);
    let missing = manifest.missing_shards().or_else(|| manifest.missing_runs(&tally, stop));
    let power = Vec::new();
    args.outcome.report(Outcome { time: None, workloads, store, tally, missing, power }, interrupt)
}

/// Copies the reproductions that a shard has already saved.
fn take_over(store: &Path, into: &Path) -> Result<()> {
    let entries =
        fs::read_dir(store).with_context(|| format!("cannot read {}", store.display()))?;
    for entry in entries {
        let path = entry.with_context(|| format!("cannot read {}", store.display()))?.path();
        let Some(name) = path.file_name().filter(|name| name.to_string_lossy().ends_with(".toml"))
        else {
            continue;
        };
        fs::copy(&path, into.join(name))
            .with_context(|| format!("cannot copy {}", path.display()))?;
    }
    Ok(())
}
