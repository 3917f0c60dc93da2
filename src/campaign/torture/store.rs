//! The store of a campaign: its parameters, and one line per finished trial.
//!
//! Each line is handed to the operating system at once, so `kill -9` loses only the trials in progress. The same
//! command resumes the campaign.

use std::collections::{BTreeMap, BTreeSet};
use std::fs::{self, File};
use std::io::{BufRead, BufReader, Write};
use std::path::{Path, PathBuf};

use anyhow::{Context, Result, bail};
use serde::{Deserialize, Serialize};
use sha2::{Digest, Sha256};

use super::{Plan, Row};
use crate::rng::Seed;
use crate::workload::{File as WorkloadFile, Workload, slug};

/// The file with the parameters of a campaign.
const MANIFEST: &str = "campaign.json";
const WORKLOADS: &str = "workloads";
/// Format version of the store.
const VERSION: u32 = 4;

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
            quorate: env!("CARGO_PKG_VERSION").to_owned(),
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

    /// Whether both stores belong to the same campaign.
    pub fn is_part_of(&self, other: &Self) -> bool {
        Self { parts: other.parts.clone(), ..self.clone() } == *other
    }

    /// The shards in this store, such as `1/8, 3/8`.
    pub fn shown_parts(&self) -> String {
        let shown = self.parts.keys().map(|number| format!("{number}/{}", self.shards));
        shown.collect::<Vec<_>>().join(", ")
    }

    /// Merges the progress of the shards of `other`.
    fn join(&mut self, other: &Self) {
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
        return choice.system.facts().find().ok().map(|found| found.version);
    }
    // Files after `>` are output.
    let words = workload.program.as_ref()?.start.split('>').next()?.split([' ', '\'', '"']);
    let files =
        words.filter(|word| Path::new(word).is_file()).filter_map(|word| fs::read(word).ok());
    Some(hex(files.map(hex).collect::<String>()))
}

fn hex(bytes: impl AsRef<[u8]>) -> String {
    let digest = Sha256::digest(bytes);
    digest.iter().fold(String::new(), |text, byte| text + &format!("{byte:02x}"))
}

/// The store of a campaign on disk.
#[derive(Debug)]
pub struct CampaignStore {
    dir: PathBuf,
    manifest: CampaignManifest,
    rows: File,
}

impl CampaignStore {
    /// Opens or creates the store of a campaign. Returns it with the finished trials.
    ///
    /// # Errors
    /// If the store belongs to another campaign, or cannot be read or written.
    pub fn open(
        dir: &Path,
        manifest: &CampaignManifest,
        workloads: &[Workload],
    ) -> Result<(Self, Vec<Row>)> {
        let own = dir.join(WORKLOADS);
        fs::create_dir_all(&own).with_context(|| format!("cannot create {}", own.display()))?;
        if dir.join(MANIFEST).exists() {
            let found = read_manifest(dir)?;
            if !found.is_part_of(manifest) || !found.parts.keys().eq(manifest.parts.keys()) {
                bail!(
                    "{} is the store of another campaign: {}; expected the original command, or \
                     another --store",
                    dir.display(),
                    difference(&found, manifest)
                );
            }
        }
        for workload in workloads {
            let path = own.join(format!("{}.toml", slug(&workload.name)));
            fs::write(&path, workload.to_toml())
                .with_context(|| format!("cannot write {}", path.display()))?;
        }
        let (found, whole) = read_rows(dir)?;
        let path = dir.join("rows.jsonl");
        let rows = File::options().create(true).append(true).open(&path);
        let rows = rows.with_context(|| format!("cannot write {}", path.display()))?;
        // Removes a line that was cut short by a kill.
        rows.set_len(whole).with_context(|| format!("cannot write {}", path.display()))?;
        let store = Self { dir: dir.to_owned(), manifest: manifest.clone(), rows };
        store.save_manifest()?;
        Ok((store, found))
    }

    /// The parameters of the campaign and the progress of its shards.
    pub fn manifest(&self) -> &CampaignManifest {
        &self.manifest
    }

    /// Marks all shards in this store as finished.
    pub fn end(&mut self) -> Result<()> {
        self.manifest.parts.values_mut().for_each(|part| part.has_ended = true);
        self.save_manifest()
    }

    /// Replaces the file atomically, so that a kill leaves either the old or the new one.
    fn save_manifest(&self) -> Result<()> {
        let text = serde_json::to_string_pretty(&self.manifest)? + "\n";
        let written = self.save("campaign.json.new", &text)?;
        let path = self.dir.join(MANIFEST);
        fs::rename(written, &path).with_context(|| format!("cannot write {}", path.display()))
    }

    /// Appends the result of a trial.
    pub fn add(&mut self, row: &Row) -> Result<()> {
        let line = serde_json::to_string(row)? + "\n";
        let written = self.rows.write_all(line.as_bytes());
        written.with_context(|| format!("cannot write to {}", self.dir.display()))
    }

    /// Writes a file into the store. Returns its path.
    pub fn save(&self, name: &str, text: &str) -> Result<PathBuf> {
        let path = self.dir.join(name);
        fs::write(&path, text).with_context(|| format!("cannot write {}", path.display()))?;
        Ok(path)
    }

    /// The path of a file in the store, which need not exist.
    pub fn file(&self, name: &str) -> PathBuf {
        self.dir.join(name)
    }
}

/// Reads the parameters of the campaign stored in a directory.
pub fn read_manifest(dir: &Path) -> Result<CampaignManifest> {
    let path = dir.join(MANIFEST);
    let text = fs::read_to_string(&path).with_context(|| {
        format!("{} is not the store of a campaign: cannot read {}", dir.display(), path.display())
    })?;
    let in_file = || format!("{} is not a valid campaign file", path.display());
    let found: serde_json::Value = serde_json::from_str(&text).with_context(in_file)?;
    let version = &found["version"];
    if version != VERSION {
        bail!("{}: version {version}; expected version {VERSION}", path.display());
    }
    serde_json::from_value(found).with_context(in_file)
}

/// Reads the finished trials stored in a directory. Also returns their length in bytes, without a last line that was
/// cut short.
pub fn read_rows(dir: &Path) -> Result<(Vec<Row>, u64)> {
    let path = dir.join("rows.jsonl");
    let file = match File::open(&path) {
        Ok(file) => file,
        Err(error) if error.kind() == std::io::ErrorKind::NotFound => return Ok((Vec::new(), 0)),
        Err(error) => {
            return Err(error).with_context(|| format!("cannot read {}", path.display()));
        }
    };
    let (mut rows, mut whole) = (Vec::new(), 0);
    let mut seen = BTreeSet::new();
    let mut reader = BufReader::new(file);
    let mut line = String::new();
    loop {
        line.clear();
        let place = || format!("{}:{}", path.display(), rows.len() + 1);
        let length = reader.read_line(&mut line).with_context(place)?;
        if !line.ends_with('\n') {
            return Ok((rows, whole));
        }
        let row: Row = serde_json::from_str(&line).with_context(place)?;
        if !seen.insert(row.trial) {
            bail!("{}: duplicate trial {}; expected one line per trial", place(), row.trial);
        }
        whole += length as u64;
        rows.push(row);
    }
}

/// Reads the workloads of the campaign stored in a directory.
pub fn read_workloads(dir: &Path, manifest: &CampaignManifest) -> Result<Vec<Workload>> {
    let read = |listed: &Listed| {
        let path = dir.join(WORKLOADS).join(format!("{}.toml", slug(&listed.name)));
        let text =
            fs::read_to_string(&path).with_context(|| format!("cannot read {}", path.display()))?;
        let workload = WorkloadFile::parse(&path, &text)?.resolve_to_run()?;
        if hex(workload.to_toml()) != listed.digest {
            bail!("{} has changed since the campaign started", path.display());
        }
        Ok(workload)
    };
    manifest.workloads.iter().map(read).collect()
}

/// Merges the stores of one campaign: each trial once, in order.
///
/// # Errors
/// If they belong to different campaigns, or have different results for the same trial.
pub fn merge(dirs: &[PathBuf]) -> Result<(CampaignManifest, Vec<Row>)> {
    let mut merged: Option<CampaignManifest> = None;
    let mut rows: BTreeMap<u64, Row> = BTreeMap::new();
    for dir in dirs {
        let manifest = read_manifest(dir)?;
        if let Some(first) = merged.as_ref().filter(|first| !manifest.is_part_of(first)) {
            let difference = difference(&manifest, first);
            bail!("{} is the store of another campaign: {difference}", dir.display());
        }
        merged.get_or_insert_with(|| manifest.clone()).join(&manifest);
        for row in read_rows(dir)?.0 {
            let told = Row { new: Vec::new(), ..row.clone() };
            let before =
                rows.get(&row.trial).map(|before| Row { new: Vec::new(), ..before.clone() });
            if before.is_some_and(|before| before != told) {
                let (dir, trial) = (dir.display(), row.trial);
                bail!("{dir}: the result of trial {trial} differs from that in an earlier store");
            }
            rows.entry(row.trial).or_insert(row);
        }
    }
    let merged = merged.context("nothing to merge; expected at least one store")?;
    Ok((merged, rows.into_values().collect()))
}

/// The first difference between two campaigns.
fn difference(found: &CampaignManifest, now: &CampaignManifest) -> String {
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
        ("version", found.quorate.clone(), now.quorate.clone()),
        ("first seed", found.first_seed.to_string(), now.first_seed.to_string()),
        ("number of operations", found.ops.to_string(), now.ops.to_string()),
        ("shard", found.shown_parts(), now.shown_parts()),
    ];
    let differs = fields.iter().find(|(_, found, now)| found != now);
    differs.map_or(String::new(), |(name, found, now)| format!("its {name} is {found}, not {now}"))
}
