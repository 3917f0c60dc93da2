//! Run directories: the files that a run writes.
//!
//! These are `workload.toml` (with all defaults), `history.jsonl` (appended during the run), `run.json` (seed,
//! versions, digest), `traffic.json` (messages by node and time, if known), `verdict.json`, `certificate.json`,
//! `report.html` and `plots/`, or only `evidence.json` if it is not checked; for live runs also `log/` and, during the run, `disks/`. All files but the history are
//! replaced atomically, so the directory of a killed run is readable up to the last flushed event.

pub mod workload_file;

use std::cell::Cell;
use std::fs::{self, File};
use std::io::{self, BufRead, BufReader, BufWriter, Write};
use std::path::{Path, PathBuf};
use std::rc::Rc;
use std::time::{Duration, UNIX_EPOCH};

use anyhow::{Context, Result, bail};
use quorate_checker::{Gap, StoredGaps};
use quorate_harness::simulator;
use quorate_harness::support::escape::file_name;
use quorate_harness::support::rng::Seed;
use quorate_harness::world::{TrafficTimeline, WorldKind};
use quorate_stored::run::INFO as FORMAT;
use serde::{Deserialize, Serialize};

use crate::support::digest::Sha256;
use crate::support::version;

/// The current format version of run directories.
const VERSION: u32 = FORMAT.version;
/// Maximum number of bytes of history that are buffered in this process.
const UNFLUSHED_BYTES_MAX: usize = 64 << 10;

/// The headline of a real run that failed, and after an empty line its evidence.
pub const FAILURE: &str = "failure.txt";

/// The directory of a run.
#[derive(Debug, Clone)]
pub struct RunDir {
    path: PathBuf,
}

/// The contents of `run.json`, besides the [`Build`].
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct RunInfo {
    /// Format version of the run directory.
    pub version: u32,
    /// Version of Quorate that wrote it.
    pub quorate: String,
    /// Start time in UTC, as in RFC 3339.
    pub started: String,
    /// The world in which the run took place.
    #[serde(default)]
    pub world: WorldKind,
    /// The hosts of remote nodes; empty for local nodes.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub hosts: Vec<String>,
    /// The seed of all random choices.
    pub seed: Seed,
    /// ID of the process that executes the run.
    #[serde(default)]
    pub process: Option<u32>,
    /// Whether and how the run has ended.
    pub status: Status,
    /// Number of events in the history; 0 until the run has ended.
    pub events: u32,
    /// Number of events when the run was stopped early; `None` if it was not.
    pub stopped_at: Option<u32>,
    /// SHA-256 of `history.jsonl`; empty until the run has ended.
    pub digest: String,
}

/// The build of Quorate that made a run, as `run.json` has it.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Build {
    /// The commit; `None` for runs of version 0.1.0.
    pub commit: Option<String>,
    /// The [revision](simulator::REVISION) of its simulator; 0 if it was not recorded.
    #[serde(default)]
    pub simulator: u32,
}

impl Build {
    /// Whether this program's simulator repeats the runs of that build exactly.
    pub(crate) fn has_this_simulator(&self) -> bool {
        self.simulator == simulator::REVISION
    }
}

/// Whether and how a run has ended.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
pub enum Status {
    /// The run has not ended, or was killed.
    Running,
    /// The run was stopped early by a signal or a violation.
    Interrupted,
    /// The run was completed.
    Finished,
}

impl RunInfo {
    /// The information about a run that starts now.
    pub fn begin(world: WorldKind, seed: Seed) -> Self {
        Self {
            version: VERSION,
            quorate: version::VERSION.to_owned(),
            started: date(now()),
            world,
            hosts: Vec::new(),
            seed,
            process: Some(std::process::id()),
            status: Status::Running,
            events: 0,
            stopped_at: None,
            digest: String::new(),
        }
    }
}

/// The time since 1970.
#[expect(clippy::disallowed_types, reason = "only the dates of runs and campaigns depend on it")]
pub fn now() -> Duration {
    std::time::SystemTime::now().duration_since(UNIX_EPOCH).unwrap_or_default()
}

/// A time since 1970 as a date in UTC, such as `2026-11-23T20:15:00Z`.
pub fn date(time: Duration) -> String {
    humantime::format_rfc3339_seconds(UNIX_EPOCH + time).to_string()
}

/// Replaces a file atomically: after a crash it has either the old or the new contents.
pub fn replace(path: &Path, write: impl FnOnce(&mut dyn Write) -> io::Result<()>) -> Result<()> {
    let mut unfinished = path.as_os_str().to_owned();
    unfinished.push(".unfinished");
    let replace = || {
        let mut file = BufWriter::new(File::create(&unfinished)?);
        write(&mut file)?;
        file.into_inner().map_err(io::IntoInnerError::into_error)?.sync_all()?;
        fs::rename(&unfinished, path)
    };
    // On a full disk, the rest of the new contents would keep the last free space.
    let replaced = replace().inspect_err(|_| _ = fs::remove_file(&unfinished));
    replaced.with_context(|| format!("cannot write {}", path.display()))
}

impl RunDir {
    /// Creates a directory in `store`, named after the time, the workload and the seed.
    pub fn create(store: &Path, workload: &str, info: &RunInfo) -> Result<Self> {
        fs::create_dir_all(store)
            .with_context(|| format!("cannot create the store {}", store.display()))?;
        let date = info.started.replace(['-', ':', 'Z'], "");
        let (name, seed) = (quorate_stored::identifier(&file_name(workload)), info.seed);
        for attempt in 1.. {
            let again = if attempt > 1 { format!("-{attempt}") } else { String::new() };
            let path = store.join(format!("{date}-{name}-{seed}{again}"));
            match fs::create_dir(&path) {
                Ok(()) => return Ok(Self { path }),
                Err(error) if error.kind() == io::ErrorKind::AlreadyExists => {}
                Err(error) => {
                    return Err(error).with_context(|| format!("cannot create {}", path.display()));
                }
            }
        }
        unreachable!("some number is free")
    }

    /// Creates the directory at this path. It replaces a run that was there.
    pub fn create_at(path: &Path) -> Result<Self> {
        fs::create_dir_all(path).with_context(|| format!("cannot create {}", path.display()))?;
        let dir = Self { path: path.to_owned() };
        dir.remove_results();
        Ok(dir)
    }

    /// Removes the history and all that describes it. The workload stays.
    pub fn remove_results(&self) {
        for name in [
            "run.json",
            "verdict.json",
            "certificate.json",
            "traffic.json",
            "history.jsonl",
            StoredGaps::FILE,
            FAILURE,
        ] {
            let _ = fs::remove_file(self.file(name));
        }
    }

    pub fn save_failure(&self, headline: &str, evidence: &str) -> Result<()> {
        self.replace(FAILURE, |out| writeln!(out, "{headline}\n\n{evidence}"))
    }

    /// Opens an existing run directory. Fails if it has no `run.json`.
    pub fn open(path: &Path) -> Result<Self> {
        let dir = Self { path: path.to_owned() };
        if !dir.file("run.json").is_file() {
            let is_of_campaigns =
                ["archive.json", "campaign.json"].iter().any(|it| dir.file(it).is_file());
            let word = quorate_harness::support::escape::shell_path(path);
            let tip = format!(
                "; it has campaigns, so `quorate report {word}` shows it, and `quorate regress {word}/findings` repeats its findings, which are already shrunk"
            );
            bail!(
                "{} is not a run directory: it has no run.json{}",
                path.display(),
                if is_of_campaigns { &tip } else { "" }
            );
        }
        Ok(dir)
    }

    /// The path of the directory.
    pub fn path(&self) -> &Path {
        &self.path
    }

    /// The path of a file in the directory.
    pub fn file(&self, name: &str) -> PathBuf {
        self.path.join(name)
    }

    /// Creates `history.jsonl`.
    pub fn history(&self) -> Result<HistoryFile> {
        let path = self.file("history.jsonl");
        let file =
            File::create(&path).with_context(|| format!("cannot create {}", path.display()))?;
        Ok(HistoryFile {
            file: BufWriter::with_capacity(UNFLUSHED_BYTES_MAX, file),
            digest: Sha256::new(),
        })
    }

    /// Replaces a file atomically: after a crash it has either the old or the new contents.
    pub fn replace(
        &self,
        name: &str,
        write: impl FnOnce(&mut dyn Write) -> io::Result<()>,
    ) -> Result<()> {
        replace(&self.file(name), write)
    }

    /// Replaces a file atomically by `value` as JSON.
    pub(crate) fn replace_json(&self, name: &str, value: &impl Serialize) -> Result<()> {
        self.replace(name, |out| {
            serde_json::to_writer_pretty(&mut *out, value)?;
            out.write_all(b"\n")
        })
    }

    /// Stores the gaps in the evidence of the run, the most important first.
    pub(crate) fn save_gaps(&self, gaps: &[Gap]) -> Result<()> {
        self.replace_json(StoredGaps::FILE, &StoredGaps::new(gaps.to_vec()))
    }

    /// Ends the history with a gap, so that no copy of it can pass. That line is no part of what the cluster did.
    pub(crate) fn end_history_with(&self, gap: &Gap) -> Result<()> {
        let path = self.file("history.jsonl");
        let line = format!("{}{}}}\n", gap_line_start(), serde_json::json!(gap.to_string()));
        File::options()
            .append(true)
            .open(&path)
            .and_then(|mut file| file.write_all(line.as_bytes()))
            .with_context(|| format!("cannot write {}", path.display()))
    }

    /// Writes `run.json` for a run of this build.
    pub(crate) fn save_info(&self, info: &RunInfo) -> Result<()> {
        #[derive(Serialize)]
        struct Whole<'a> {
            #[serde(flatten)]
            info: &'a RunInfo,
            #[serde(flatten)]
            build: Build,
        }
        let build =
            Build { commit: Some(version::commit().to_owned()), simulator: simulator::REVISION };
        self.replace_json("run.json", &Whole { info, build })
    }

    /// Reads `run.json`. Fails if a newer version wrote it.
    pub fn info(&self) -> Result<RunInfo> {
        FORMAT.read(&self.file("run.json"))
    }

    /// Reads which build made the run.
    pub fn build(&self) -> Result<Build> {
        FORMAT.read(&self.file("run.json"))
    }

    /// The SHA-256 of `history.jsonl` as it is now.
    pub(crate) fn history_digest(&self) -> Result<String> {
        let path = self.file("history.jsonl");
        let unread = || format!("cannot read {}", path.display());
        let mut file = BufReader::new(File::open(&path).with_context(unread)?);
        let (mut digest, mut line, gap) = (Sha256::new(), Vec::new(), gap_line_start());
        while file.read_until(b'\n', &mut line).with_context(unread)? > 0
            && !line.starts_with(gap.as_bytes())
        {
            digest.update(&line);
            line.clear();
        }
        Ok(digest.hex())
    }

    /// Reads `traffic.json`; `None` if it does not exist.
    pub fn traffic_timeline(&self) -> Result<Option<TrafficTimeline>> {
        let path = self.file("traffic.json");
        let text = match fs::read_to_string(&path) {
            Err(error) if error.kind() == io::ErrorKind::NotFound => return Ok(None),
            text => text.with_context(|| format!("cannot read {}", path.display()))?,
        };
        let traffic_timeline: TrafficTimeline = serde_json::from_str(&text)
            .with_context(|| format!("cannot parse {}", path.display()))?;
        if let Some(fault) = traffic_timeline.fault() {
            bail!("{}: {fault}", path.display());
        }
        Ok(Some(traffic_timeline))
    }
}

/// Writes `history.jsonl`, and computes its digest.
pub struct HistoryFile {
    file: BufWriter<File>,
    digest: Sha256,
}

impl HistoryFile {
    /// Flushes the file and returns its SHA-256 in hexadecimal.
    pub fn finish(mut self) -> io::Result<String> {
        self.file.flush()?;
        Ok(self.digest.hex())
    }
}

impl Write for HistoryFile {
    fn write(&mut self, bytes: &[u8]) -> io::Result<usize> {
        self.file.write_all(bytes)?;
        self.digest.update(bytes);
        Ok(bytes.len())
    }

    fn flush(&mut self) -> io::Result<()> {
        self.file.flush()
    }
}

/// Compares a replayed history, which is written to it, with the recorded one line by line.
pub struct Comparison {
    recorded: BufReader<File>,
    digest: Sha256,
    line: Vec<u8>,
    made: Vec<u8>,
    /// Number of lines before the first difference.
    same: u64,
    /// The first line that differs, as recorded and as replayed.
    difference: Option<(String, String)>,
    decided: Rc<Cell<bool>>,
}

/// The result of a comparison.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Compared {
    /// Number of lines before the first difference.
    pub same: u64,
    /// The first line that differs, as recorded and as replayed; empty for a history that had already ended.
    pub difference: Option<(String, String)>,
    /// SHA-256 of the replayed history.
    pub digest: String,
}

impl Comparison {
    /// Starts a comparison with the history of `run`.
    pub fn new(run: &RunDir) -> Result<Self> {
        let path = run.file("history.jsonl");
        let file = File::open(&path).with_context(|| format!("cannot read {}", path.display()))?;
        Ok(Self {
            recorded: BufReader::new(file),
            digest: Sha256::new(),
            line: Vec::new(),
            made: Vec::new(),
            same: 0,
            difference: None,
            decided: Rc::default(),
        })
    }

    /// A flag that is set once a difference is found, so that the replay can stop.
    pub fn decided(&self) -> Rc<Cell<bool>> {
        Rc::clone(&self.decided)
    }

    /// Ends the comparison after the last line of the replay.
    pub fn finish(mut self) -> io::Result<Compared> {
        self.line.clear();
        if self.difference.is_none()
            && self.recorded.read_until(b'\n', &mut self.line)? > 0
            && !self.line.starts_with(gap_line_start().as_bytes())
        {
            self.difference = Some((text(&self.line), String::new()));
        }
        Ok(Compared { same: self.same, difference: self.difference, digest: self.digest.hex() })
    }

    fn compare(&mut self) -> io::Result<()> {
        self.line.clear();
        self.recorded.read_until(b'\n', &mut self.line)?;
        if self.line == self.made {
            self.same += 1;
        } else {
            self.difference = Some((text(&self.line), text(&self.made)));
            self.decided.set(true);
        }
        Ok(())
    }
}

impl Write for Comparison {
    fn write(&mut self, bytes: &[u8]) -> io::Result<usize> {
        self.digest.update(bytes);
        if self.difference.is_none() {
            for part in bytes.split_inclusive(|byte| *byte == b'\n') {
                self.made.extend_from_slice(part);
                if part.ends_with(b"\n") && self.difference.is_none() {
                    self.compare()?;
                    self.made.clear();
                }
            }
        }
        Ok(bytes.len())
    }

    fn flush(&mut self) -> io::Result<()> {
        Ok(())
    }
}

fn gap_line_start() -> String {
    format!(r#"{{"process":"nemesis","type":"info","f":"{}","value":"#, Gap::EVENT)
}

fn text(line: &[u8]) -> String {
    String::from_utf8_lossy(line).trim_end().to_owned()
}
