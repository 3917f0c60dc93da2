//! The runs in a store, and their regular files. Symbolic links are ignored.

use std::fs::{self, File};
use std::os::unix::fs::MetadataExt as _;
use std::path::{Path, PathBuf};

use anyhow::{Context, Result};
use quorate_run::answer::Content;
use quorate_run::store::{RunDir, RunInfo, Status};
use quorate_workload::{File as WorkloadFile, Workload};

use crate::report::{Contexts, VerdictFile, configuration, title};

/// Maximum depth of the directories in a run directory.
const DEPTH_MAX: usize = 4;

/// The runs in a store.
#[derive(Debug)]
pub(super) struct RunIndex {
    /// The canonical path of the store.
    root: PathBuf,
}

/// The inode, the time and the size of a file.
pub(super) type Stamp = (u64, [i64; 2], u64);

/// A run, as far as it can be read.
#[derive(Debug)]
pub(super) struct Entry {
    /// The name of its directory.
    pub(super) name: String,
    pub(super) dir: RunDir,
    pub(super) state: RunState,
    /// The contents of `run.json`.
    pub(super) info: Option<RunInfo>,
    pub(super) workload: Option<Workload>,
    /// The name of the workload.
    pub(super) title: String,
    /// A short description of the cluster.
    pub(super) configuration: String,
    /// Whether it was simulated, or else on which nodes it ran; empty if that is unknown.
    pub(super) nodes: String,
}

/// The state of a run.
#[derive(Debug)]
pub(super) enum RunState {
    /// The run is in progress.
    Running,
    /// The run has ended, and its history is being checked.
    Checking,
    /// The process ended before the history was checked.
    Aborted,
    /// The history was checked.
    Judged(Box<VerdictFile>),
    /// The run cannot be read, for this reason.
    Unreadable(String),
}

impl RunState {
    /// The name in lists and filters.
    pub(super) fn name(&self) -> &'static str {
        match self {
            Self::Running => "running",
            Self::Checking => "checking",
            Self::Aborted => "aborted",
            Self::Judged(result) => result.headline.standing().name(),
            Self::Unreadable(_) => "unreadable",
        }
    }

    /// Whether the run or its check is in progress.
    pub(super) fn is_live(&self) -> bool {
        matches!(self, Self::Running | Self::Checking)
    }
}

impl RunIndex {
    pub(super) fn open(store: &Path) -> Result<Self> {
        let root = store.canonicalize();
        let root = root.with_context(|| format!("cannot read the store {}", store.display()))?;
        fs::read_dir(&root)
            .with_context(|| format!("cannot read the store {}", store.display()))?;
        Ok(Self { root })
    }

    pub(super) fn root(&self) -> &Path {
        &self.root
    }

    /// Whether this is the name of a campaign or an archive in the store.
    pub(super) fn is_campaign(&self, name: &str) -> bool {
        ["campaign.json", "archive.json"]
            .iter()
            .any(|file| self.plain_file(&[name, file]).is_some())
    }

    /// What changes whenever the verdict of a run is written again; `None` if it has none.
    pub(super) fn stamp(&self, name: &str) -> Option<Stamp> {
        let about = fs::symlink_metadata(self.root.join(name).join("verdict.json")).ok()?;
        Some((about.ino(), [about.mtime(), about.mtime_nsec()], about.len()))
    }

    /// The names of all that the store has, the latest run first.
    pub(super) fn names(&self) -> Vec<String> {
        let mut names: Vec<String> = fs::read_dir(&self.root)
            .into_iter()
            .flatten()
            .filter_map(|entry| entry.ok()?.file_name().into_string().ok())
            .collect();
        names.sort_by(|a, b| b.cmp(a));
        names
    }

    /// The run with this name, if it exists.
    pub(super) fn entry(&self, name: &str) -> Option<Entry> {
        self.plain_file(&[name, "run.json"])?;
        let dir = RunDir::open(&self.root.join(name)).ok()?;
        let info = dir.info();
        let state = match &info {
            Ok(info) => self.state(name, info),
            Err(error) => RunState::Unreadable(format!("{error:#}")),
        };
        let info = info.ok();
        let workload = self.workload(name);
        let title = match (&state, &info) {
            (RunState::Judged(result), _) if !result.workload.is_empty() => result.workload.clone(),
            (_, Some(info)) => title_of(name, info),
            (_, None) => name.to_owned(),
        };
        let answered =
            if let RunState::Judged(result) = &state { named_database(result) } else { None };
        let configuration =
            answered.unwrap_or_else(|| workload.as_ref().map_or_default(cluster_of));
        // This reads the workload again, which must not be a symbolic link.
        let nodes =
            self.plain_file(&[name, "workload.toml"]).and_then(|_| Contexts::nodes_in(dir.path()));
        let nodes = nodes.unwrap_or_default();
        Some(Entry {
            name: name.to_owned(),
            dir,
            state,
            info,
            workload,
            title,
            configuration,
            nodes,
        })
    }

    fn state(&self, name: &str, info: &RunInfo) -> RunState {
        if let Some(verdict) = self.plain_file(&[name, "verdict.json"]) {
            return match VerdictFile::read(&verdict) {
                Ok(result) => RunState::Judged(Box::new(result)),
                Err(error) => RunState::Unreadable(format!("{error:#}")),
            };
        }
        match info.process {
            Some(process) if quorate_platform::process::exists(process) => match info.status {
                Status::Running => RunState::Running,
                Status::Interrupted | Status::Finished => RunState::Checking,
            },
            _ => RunState::Aborted,
        }
    }

    fn workload(&self, name: &str) -> Option<Workload> {
        let path = self.plain_file(&[name, "workload.toml"])?;
        let text = fs::read_to_string(&path).ok()?;
        WorkloadFile::parse(&path, &text).ok()?.resolve().ok()
    }

    /// Opens a file of a run by its path relative to the run directory.
    pub(super) fn open_file(&self, run: &str, path: &str) -> Option<File> {
        let parts: Vec<&str> = std::iter::once(run).chain(path.split('/')).collect();
        File::open(self.plain_file(&parts)?).ok()
    }

    /// The files of a run and their sizes, by name.
    pub(super) fn files(&self, run: &str) -> Vec<(String, u64)> {
        let mut files = Vec::new();
        self.walk(run, "", 0, &mut files);
        files.sort();
        files
    }

    fn walk(&self, run: &str, under: &str, depth: usize, files: &mut Vec<(String, u64)>) {
        let entries = fs::read_dir(self.root.join(run).join(under));
        for entry in entries.into_iter().flatten().flatten() {
            // This does not follow symbolic links.
            let (Ok(name), Ok(about)) = (entry.file_name().into_string(), entry.metadata()) else {
                continue;
            };
            let path = if under.is_empty() { name } else { format!("{under}/{name}") };
            if about.is_dir() && depth < DEPTH_MAX {
                self.walk(run, &path, depth + 1, files);
            } else if about.is_file() {
                files.push((path, about.len()));
            }
        }
    }

    /// The path of a file; `None` unless it is a regular file and no part of the path is a symbolic link.
    fn plain_file(&self, parts: &[&str]) -> Option<PathBuf> {
        let is_plain = |part: &&str| {
            !part.is_empty() && !part.starts_with('.') && !part.contains(['/', '\\', '\0'])
        };
        if !parts.iter().all(is_plain) {
            return None;
        }
        let path: PathBuf =
            std::iter::once(self.root.as_path()).chain(parts.iter().map(Path::new)).collect();
        let is_there = path.canonicalize().ok()? == path && path.metadata().ok()?.is_file();
        is_there.then_some(path)
    }
}

impl Entry {
    /// The result, if the run was checked.
    pub(super) fn result(&self) -> Option<&VerdictFile> {
        match &self.state {
            RunState::Judged(result) => Some(result),
            _ => None,
        }
    }
}

/// The simulated database that the answer names after the workload. The stored workload only has its model.
fn named_database(result: &VerdictFile) -> Option<String> {
    let Content::Paragraph { text } = &result.facts.iter().next()?.content else { return None };
    let cluster = text.strip_prefix(&result.workload)?.strip_prefix(": simulated ")?;
    let cluster = cluster.split("; ").next()?;
    VerdictFile::modelled_database(cluster).map(|_| cluster.to_owned())
}

/// The cluster of a workload. That of a database is not named after the protocol that models it.
fn cluster_of(workload: &Workload) -> String {
    if workload.is_real() {
        let title = title(workload);
        title.strip_prefix(&format!("{}: ", workload.name)).unwrap_or(&title).to_owned()
    } else if VerdictFile::modelled_database(&workload.name).is_some() {
        workload.name.clone()
    } else {
        configuration(&workload.config)
    }
}

/// The name of the workload, from a directory name of the form `TIME-WORKLOAD-SEED`.
fn title_of(name: &str, info: &RunInfo) -> String {
    let date = info.started.replace(['-', ':', 'Z'], "");
    let rest = name.strip_prefix(&date).and_then(|rest| rest.strip_prefix('-')).unwrap_or(name);
    match rest.rsplit_once(&format!("-{}", info.seed)) {
        Some((title, _)) => title.to_owned(),
        None => rest.to_owned(),
    }
}
