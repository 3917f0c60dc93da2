//! A saved finding: a workload file that reproduces it, with a table `finding`.

use std::collections::{BTreeMap, BTreeSet};
use std::fs;
use std::path::Path;

use anyhow::{Context, Result, anyhow, ensure};
use quorate_harness::support::rng::Seed;
use quorate_run::store::workload_file;
use quorate_stored::NewerVersion;
use quorate_stored::night::FINDING_VERSION as VERSION;
use quorate_workload::{Expectation, File, Workload};
use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};
use toml::Table;

use super::signature::{Signature, state_faults};
use super::{create_dir, toml_files, write};
use crate::damaged::unless_damaged;
use crate::torture::Exposure;
use crate::torture::real::Repeats;

/// The first and the last line of the file. Most beginnings of a finding are valid workloads without its bug, so only
/// these lines show that it was cut short.
const BEGIN: &str = "# begin of a quorate finding";
const END: &str = "# end of the finding";

/// A saved finding.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub struct Saved {
    /// The text of the workload that reproduces it, with its seed.
    pub workload: String,
    pub finding: Record,
}

/// The table `finding`.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub struct Record {
    version: u32,
    #[serde(flatten)]
    pub(crate) signature: Signature,
    /// What is expected without the bug.
    pub(super) expect: String,
    /// How many of `runs` runs showed it.
    pub(super) failures: u64,
    pub(super) runs: u64,
    /// The seed of the campaign's run that found it; as text, since TOML has no integers beyond 2^63.
    pub(super) found_by: String,
    /// Operations per simulated run.
    pub(super) ops: u64,
    pub counterexample: String,
    /// How often its own workload has shown it again, which only real nodes leave open.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub repeats: Option<Repeats>,
    /// What a real run of its workload has done that showed it.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(super) exposure: Option<Exposure>,
    /// A shorter workload that some files have. It was never seen to fail, so no test runs it.
    #[serde(default, skip_serializing_if = "String::is_empty")]
    quick: String,
    /// The clients, network and faults of the campaign, with which the bug is searched for again.
    #[serde(default, skip_serializing_if = "Table::is_empty")]
    pub(super) search: Table,
}

/// A run that failed.
pub(super) struct Failure {
    pub(super) workload: Workload,
    pub(super) seed: Seed,
    pub(super) evidence: String,
    pub(super) exposure: Option<Exposure>,
}

#[derive(Serialize, Deserialize)]
struct Tables<R> {
    finding: Option<R>,
}

/// The error has one line, since the line that the parser would quote may have any length.
fn tables<R: DeserializeOwned>(text: &str) -> Result<Tables<R>> {
    toml::from_str(text).map_err(|error| anyhow!("{}", error.message()))
}

impl Saved {
    /// The finding of a failure, which the run of `base` with the seed `found_by` has led to.
    pub(super) fn new(
        signature: Signature,
        failure: Failure,
        base: &Workload,
        found_by: Seed,
        ops: u64,
    ) -> Self {
        let Failure { mut workload, seed, evidence, exposure } = failure;
        workload.script = workload.script.map(|script| script.lenient());
        let search = if base.existing().is_some() || base.has_fixed_steps() {
            Table::new()
        } else {
            workload_file::load_and_faults(base)
        };

        let finding = Record {
            version: VERSION,
            repeats: None,
            exposure,
            quick: String::new(),
            signature,
            expect: without_bug(base).name().to_owned(),
            failures: 1,
            runs: 1,
            found_by: found_by.to_string(),
            ops,
            counterexample: evidence,
            search,
        };
        Self { workload: workload_file::text(&workload, Some(seed)), finding }
    }

    pub(super) fn set_repeats(&mut self, repeats: Repeats) {
        (self.finding.version, self.finding.repeats) = (VERSION, Some(repeats));
    }

    pub fn id(&self) -> String {
        self.finding.signature.id()
    }

    /// Parses a file; `None` if it is a workload without the table `finding`.
    pub(super) fn parse(text: &str) -> Result<Option<Self>> {
        let has = |marker: &str| text.lines().any(|line| line.trim() == marker);
        ensure!(!text.contains('\0'), "it has NUL bytes");
        ensure!(has(END) || !has(BEGIN), "it is cut short; expected the line `{END}`");
        let text = text.strip_prefix(BEGIN).map_or(text, str::trim_start);
        let Some(table) = tables::<Table>(text)?.finding else { return Ok(None) };
        let version = table.get("version").and_then(toml::Value::as_integer).unwrap_or_default();
        ensure!(
            version <= VERSION.into(),
            NewerVersion(format!(
                "written by a newer version of quorate: found format version {version}; expected at most {VERSION}"
            ))
        );
        // The same line may also be part of a string.
        let mut starts = text.match_indices("\n[finding]\n").map(|(end, _)| &text[..end]);
        let workload = starts.find(|it| it.parse::<Table>().is_ok()).unwrap_or(text).to_owned();
        Ok(tables::<Record>(text)?.finding.map(|finding| Self { workload, finding }))
    }

    /// Reads a file that must be a finding.
    pub(super) fn read(path: &Path) -> Result<Self> {
        let read = || Self::parse(&fs::read_to_string(path)?)?.context("it has no table `finding`");
        read().with_context(|| path.display().to_string())
    }

    /// The intact findings in a folder, for a page; none if it does not exist.
    pub(super) fn read_all(dir: &Path) -> Result<Vec<Self>> {
        let read = |path| unless_damaged(Self::read(path), "the page lacks its counterexample");
        toml_files(dir)?.iter().map(AsRef::as_ref).map(read).filter_map(Result::transpose).collect()
    }

    /// By identifier, the faults of the findings in a folder that have a runbook. Their regression tests report any damage.
    pub(super) fn faults_of_runbooks(dir: &Path) -> Result<BTreeMap<String, BTreeSet<String>>> {
        let faults = |path: &std::path::PathBuf| {
            let saved = Self::read(path).ok().filter(|saved| saved.workload.contains("runbook"))?;
            let workload =
                File::parse(path, &saved.workload).and_then(|file| file.resolve_to_run()).ok()?;
            workload.runbook().map(|_| (saved.id(), state_faults(&workload)))
        };
        Ok(toml_files(dir)?.iter().filter_map(faults).collect())
    }

    /// Its file.
    pub fn text(&self) -> Result<String> {
        let finding = toml::to_string(&Tables { finding: Some(&self.finding) })?;
        let finding = quorate_harness::support::toml_text::visible(&finding);
        Ok(format!("{BEGIN}\n{}\n{finding}\n{END}\n", self.workload))
    }

    /// Saves it in a folder, named after its identifier.
    pub(super) fn save(&self, dir: &Path) -> Result<()> {
        create_dir(dir)?;
        write(&dir.join(format!("{}.toml", self.id())), &self.text()?)
    }
}

/// What a workload expects of a cluster without a bug.
pub(super) fn without_bug(workload: &Workload) -> Expectation {
    if workload.expect.is_found() { Expectation::Promise } else { workload.expect }
}
