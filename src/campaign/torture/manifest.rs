//! The parameters of a campaign, which decide whether two stores belong together.

use std::collections::BTreeMap;
use std::fs;
use std::path::Path;

use serde::{Deserialize, Serialize};
use sha2::{Digest, Sha256};

use super::Plan;
use crate::rng::Seed;
use crate::systems::Build;
use crate::version;
use crate::workload::Workload;

/// Format version of the store.
pub(super) const VERSION: u32 = 5;

/// `campaign.json`: the parameters that must match for a campaign to be resumed or merged.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct CampaignManifest {
    /// Format version of the store.
    pub version: u32,
    /// Version of Quorate that started the campaign.
    pub quorate: String,
    /// The workloads.
    pub workloads: Vec<Listed>,
    /// Seed of the first trial.
    pub first_seed: Seed,
    /// Operations per run.
    pub ops: u64,
    /// Total number of shards.
    pub shards: u64,
    /// The shards in this store, by number from 1.
    pub parts: BTreeMap<u64, Part>,
}

/// The progress of a shard.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Part {
    /// Requested runs of all shards together; null if only the time was limited.
    pub runs: Option<u64>,
    /// Whether it finished, rather than being interrupted or killed.
    pub has_ended: bool,
}

/// A workload of a campaign.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Listed {
    /// Name of the workload.
    pub name: String,
    /// SHA-256 of the resolved workload.
    pub digest: String,
    /// What real nodes run: the version of a system, or a SHA-256 of the files that the command of a program names.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub software: Option<String>,
}

impl CampaignManifest {
    /// The parameters of a plan.
    pub fn of(plan: &Plan) -> Self {
        let listed = |workload: &Workload| Listed {
            name: workload.name.clone(),
            digest: hex(workload.to_toml()),
            software: software(workload),
        };
        Self {
            version: VERSION,
            quorate: version::VERSION.to_owned(),
            workloads: plan.workloads.iter().map(listed).collect(),
            first_seed: plan.first,
            ops: plan.ops,
            shards: plan.shard.count,
            parts: BTreeMap::from([(
                plan.shard.number,
                Part { runs: plan.trials, has_ended: false },
            )]),
        }
    }

    /// Whether both stores belong to the same campaign, whichever versions of Quorate wrote them.
    pub fn is_part_of(&self, other: &Self) -> bool {
        let Self { version, quorate, parts, .. } = other.clone();
        Self { version, quorate, parts, ..self.clone() } == *other
    }

    /// Whether another version of Quorate started the campaign, whose trials may have given other results.
    pub fn is_of_another_version(&self) -> bool {
        self.quorate != version::VERSION || self.version < VERSION
    }

    /// The parameters with the digests that this version gives to their workloads. Versions differ in how they write
    /// the same workload.
    pub(super) fn with_digests(&self, workloads: &[Workload]) -> Self {
        let mut manifest = self.clone();
        for (listed, workload) in manifest.workloads.iter_mut().zip(workloads) {
            listed.digest = hex(workload.to_toml());
        }
        manifest
    }

    /// The shards in this store, such as `1/8, 3/8`.
    pub fn shown_parts(&self) -> String {
        let shown = self.parts.keys().map(|number| format!("{number}/{}", self.shards));
        shown.collect::<Vec<_>>().join(", ")
    }

    /// Merges the progress of the shards of `other`.
    pub(super) fn join(&mut self, other: &Self) {
        if other.is_of_another_version() {
            self.quorate.clone_from(&other.quorate);
            self.version = self.version.min(other.version);
        }
        if self.shards != other.shards {
            // A store of the whole campaign has the progress of all its shards.
            if other.shards == 1 {
                (self.shards, self.parts) = (1, other.parts.clone());
            }
            return;
        }
        for (number, part) in &other.parts {
            let known = self.parts.entry(*number).or_insert(*part);
            // An interrupted shard may have been finished on another machine.
            known.runs = known.runs.max(part.runs);
            known.has_ended |= part.has_ended;
        }
    }
}

/// Identifies the software of real nodes, so that runs of an earlier version do not count for this one.
fn software(workload: &Workload) -> Option<String> {
    if let Some(choice) = &workload.system {
        if workload.existing.is_some() {
            return Some(choice.system.setup().discovered.as_ref()?.merged.version.clone());
        }
        let (version, setup) = (choice.find().ok()?.version, choice.system.setup());
        // A user's builds may all have one version.
        let own = Build::of(choice.system.facts(), setup).ok()?.filter(|_| setup.program.is_some());
        let own = own.and_then(|build| fs::read(build.file()).ok());
        return Some(
            own.map_or(version.clone(), |bytes| format!("{version}+{}", &hex(bytes)[..12])),
        );
    }
    // Files after `>` are output.
    let words = workload.program.as_ref()?.start.split('>').next()?.split([' ', '\'', '"']);
    let files =
        words.filter(|word| Path::new(word).is_file()).filter_map(|word| fs::read(word).ok());
    Some(hex(files.map(hex).collect::<String>()))
}

pub(in crate::campaign) fn hex(bytes: impl AsRef<[u8]>) -> String {
    let digest = Sha256::digest(bytes);
    digest.iter().fold(String::new(), |text, byte| text + &format!("{byte:02x}"))
}

/// The first difference between two campaigns.
pub(super) fn difference(found: &CampaignManifest, now: &CampaignManifest) -> String {
    let names = |manifest: &CampaignManifest| -> Vec<String> {
        manifest.workloads.iter().map(|listed| listed.name.clone()).collect()
    };
    if names(found) != names(now) {
        return format!(
            "its workloads are {}, not {}",
            names(found).join(", "),
            names(now).join(", ")
        );
    }
    let changed = found.workloads.iter().zip(&now.workloads).find(|(a, b)| a != b);
    if let Some((listed, now)) = changed {
        let what = if listed.digest == now.digest { "the software of " } else { "" };
        return format!("{what}{} has changed", listed.name);
    }
    let fields = [
        ("first seed", found.first_seed.to_string(), now.first_seed.to_string()),
        ("number of operations", found.ops.to_string(), now.ops.to_string()),
        ("shard", found.shown_parts(), now.shown_parts()),
    ];
    let differs = fields.iter().find(|(_, found, now)| found != now);
    differs.map_or(String::new(), |(name, found, now)| format!("its {name} is {found}, not {now}"))
}
