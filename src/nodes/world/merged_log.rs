//! `merged.log`: the lines of all logs of a run in one file, each with its time, among the faults and the changes of the
//! leader. `docs/formats.md` has the format.
//!
//! Nodes write to their own files, which a thread follows. With a pipe in between, a slow reader would stall a node, and a
//! kill of Quorate would lose its last lines. That thread also puts a mark in the place of each secret that a line has.

use std::collections::BTreeMap;
use std::fs::{self, File};
use std::io::{self, BufRead as _, BufReader, BufWriter, Seek as _, SeekFrom, Write as _};
use std::os::unix::fs::FileExt as _;
use std::path::{Path, PathBuf};
use std::sync::mpsc::{Receiver, RecvTimeoutError, Sender, channel};
use std::thread::{self, JoinHandle};
use std::time::{Duration, Instant, UNIX_EPOCH};

use quorate_harness::support::time::{Nanos, SECOND};
use quorate_platform::mask::Mask;

use crate::hosts::LOGS;

pub const MERGED_LOG: &str = "merged.log";
/// The sources of Quorate's own lines. No file of a node has such a name.
pub const NEMESIS: &str = "(nemesis)";
pub const LEADER: &str = "(leader)";
/// The end of the line with which Quorate notes a kill in the log of a node, if that kill has waited for a moment.
pub const TIMED_KILL: &str = "the timed kill has struck";
/// A line is stamped about this long after it was written, unless the machine is overloaded.
const LOOK_EVERY: Duration = Duration::from_millis(2);
/// Further logs appear seldom, so the directory is only read at every so many looks.
const LOOKS_PER_LISTING: u32 = 10;
const LINE_BYTES_MAX: usize = 8 << 10;

/// A line of the file.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct LogLine<'a> {
    /// Its time in the history; `None` while the cluster was starting.
    pub at: Option<Nanos>,
    /// The name of its log without `.log`, or [`NEMESIS`] or [`LEADER`].
    pub source: &'a str,
    pub text: &'a str,
}

impl<'a> LogLine<'a> {
    pub fn parse(line: &'a str) -> Option<Self> {
        let (_, rest) = line.split_once(' ')?;
        let (seconds, rest) = rest.trim_start().split_once(' ')?;
        let (source, text) = rest.split_once(' ').unwrap_or((rest, ""));
        let at = match seconds.split_once('.') {
            Some((whole, micros)) => whole
                .parse::<Nanos>()
                .ok()?
                .checked_mul(SECOND)?
                .checked_add(micros.parse::<u32>().ok().map(Nanos::from)? * 1000),
            None => None,
        };
        Some(Self { at, source, text })
    }

    fn write(&self, wall: Duration, out: &mut impl io::Write) -> io::Result<()> {
        let seconds = self
            .at
            .map_or("-".to_owned(), |at| format!("{}.{:06}", at / SECOND, at % SECOND / 1000));
        writeln!(out, "{} {seconds:>11} {} {}", wall_time(wall), self.source, self.text)
    }
}

/// A time since 1970 in UTC, such as `2026-11-23T20:15:00.123456Z`.
fn wall_time(since_1970: Duration) -> String {
    humantime::format_rfc3339_micros(UNIX_EPOCH + since_1970).to_string()
}

enum Order {
    Begin(Instant),
    Note(&'static str, String),
}

/// The thread that writes the file. Dropping it adds the last lines.
#[derive(Debug)]
pub(super) struct MergedLog {
    clock: WallClock,
    writer: Option<(Sender<Order>, JoinHandle<()>)>,
}

/// The wall-clock time of one instant. All others follow from it, so that a step of the clock reorders nothing.
#[derive(Debug, Clone, Copy)]
struct WallClock(Instant, Duration);

impl WallClock {
    fn at(self, instant: Instant) -> Duration {
        self.1 + instant.saturating_duration_since(self.0)
    }
}

impl MergedLog {
    /// Begins the file of a run. It follows the logs in the directory of the cluster, also those that do not exist yet.
    pub(super) fn start(run: &Path, cluster: &Path, mask: Mask) -> io::Result<Self> {
        let clock = WallClock(Instant::now(), UNIX_EPOCH.elapsed().unwrap_or_default());
        let out = BufWriter::new(File::create(run.join(MERGED_LOG))?);
        let mut writer = Writer {
            dir: cluster.join(LOGS),
            logs: BTreeMap::new(),
            out,
            clock,
            began: None,
            mask,
        };
        // What is there already is from an earlier attempt to start the cluster.
        writer.list();
        writer.logs.values_mut().try_for_each(|log| log.file.seek(SeekFrom::End(0)).map(drop))?;
        let (orders, queue) = channel();
        let thread = thread::Builder::new()
            .name("merged log".to_owned())
            .spawn(move || writer.follow(&queue))?;
        Ok(Self { clock, writer: Some((orders, thread)) })
    }

    /// Sets the origin of the history, and returns its wall-clock time.
    pub(super) fn begin(&self, began: Instant) -> String {
        self.send(Order::Begin(began));
        wall_time(self.clock.at(began))
    }

    pub(super) fn note(&self, source: &'static str, text: String) {
        self.send(Order::Note(source, text));
    }

    fn send(&self, order: Order) {
        let _ = self.writer.as_ref().map(|(orders, _)| orders.send(order));
    }
}

impl Drop for MergedLog {
    fn drop(&mut self) {
        if let Some((orders, thread)) = self.writer.take() {
            drop(orders);
            let _ = thread.join();
        }
    }
}

struct Writer {
    dir: PathBuf,
    /// By source.
    logs: BTreeMap<String, Followed>,
    out: BufWriter<File>,
    clock: WallClock,
    began: Option<Instant>,
    mask: Mask,
}

struct Followed {
    file: BufReader<File>,
    /// The beginning of a line whose end has not been written yet.
    line: Vec<u8>,
}

impl Writer {
    /// Errors in writing are ignored: the logs themselves are intact, and the history reports a full disk.
    fn follow(mut self, orders: &Receiver<Order>) {
        // A cluster that already runs may have no logs here. Until the first line, only a listing wakes this thread.
        let mut has_lines = false;
        for look in (0..LOOKS_PER_LISTING).cycle() {
            let order =
                orders.recv_timeout(LOOK_EVERY * if has_lines { 1 } else { LOOKS_PER_LISTING });
            let is_last = matches!(order, Err(RecvTimeoutError::Disconnected));
            if look == 0 || is_last || !has_lines {
                self.list();
            }
            let now = Instant::now();
            let (at, wall) =
                (self.began.map(|began| (now - began).as_nanos() as Nanos), self.clock.at(now));
            for (source, Followed { file, line }) in &mut self.logs {
                while file.read_until(b'\n', line).is_ok()
                    && (line.ends_with(b"\n") || is_last && !line.is_empty())
                {
                    if self.mask.overwrite(line)
                        && let Ok(end) = file.stream_position()
                    {
                        let _ = file
                            .get_ref()
                            .write_all_at(line, end.saturating_sub(line.len() as u64));
                    }
                    let text = String::from_utf8_lossy(&line[..line.len().min(LINE_BYTES_MAX)]);
                    let _ =
                        LogLine { at, source, text: text.trim_end() }.write(wall, &mut self.out);
                    line.clear();
                    has_lines = true;
                }
            }
            match order {
                Ok(Order::Begin(began)) => self.began = Some(began),
                Ok(Order::Note(source, text)) => {
                    drop(LogLine { at, source, text: &text }.write(wall, &mut self.out));
                }
                Err(_) => {}
            }
            let _ = self.out.flush();
            if is_last {
                return;
            }
        }
    }

    /// Opens the logs that are new. Those of `strace` only confirm slow disks.
    fn list(&mut self) {
        for entry in fs::read_dir(&self.dir).into_iter().flatten().flatten() {
            let name = entry.file_name().to_string_lossy().into_owned();
            if let Some(source) =
                name.strip_suffix(".log").filter(|source| !source.contains(".syncs"))
                && !self.logs.contains_key(source)
                && let Ok(file) = File::options().read(true).write(true).open(entry.path())
            {
                self.logs.insert(
                    source.to_owned(),
                    Followed { file: BufReader::new(file), line: Vec::new() },
                );
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use quorate_harness::support::rng::Seed;
    use rand::RngExt as _;

    use super::*;

    #[test]
    fn every_line_is_merged_once_and_in_order_however_it_is_written() {
        let (dir, mut rng) = (tempfile::tempdir().unwrap(), Seed(1).fork("parts"));
        let merged = MergedLog::start(dir.path(), dir.path(), Mask::default()).unwrap();
        fs::create_dir(dir.path().join(LOGS)).unwrap();
        let lines: Vec<String> = (0..300).map(|number| format!("  é {number} 1.5 x")).collect();
        let text = lines.join("\n");
        merged.begin(Instant::now());
        for node in ["n1", "n2"] {
            let (mut log, mut rest) = (
                File::create(dir.path().join(format!("log/{node}.log"))).unwrap(),
                text.as_bytes(),
            );
            while !rest.is_empty() {
                let (part, later) = rest.split_at(rng.random_range(1..=rest.len().min(200)));
                log.write_all(part).unwrap();
                thread::sleep(LOOK_EVERY / 2);
                rest = later;
            }
            merged.note(LEADER, node.to_owned());
        }
        drop(merged);
        let text = fs::read_to_string(dir.path().join(MERGED_LOG)).unwrap();
        let all: Vec<LogLine> = text.lines().map(|line| LogLine::parse(line).unwrap()).collect();
        assert!(all.is_sorted_by_key(|line| line.at) && all.last().unwrap().at.is_some());
        let of = |source| {
            all.iter()
                .filter(|line| line.source == source)
                .map(|line| line.text)
                .collect::<Vec<_>>()
        };
        assert!(of("n1") == lines && of("n2") == lines && of(LEADER) == ["n1", "n2"]);
    }
}
