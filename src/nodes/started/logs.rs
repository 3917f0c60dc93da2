//! Searches the logs of a node.

use std::fs::File;
use std::io::{BufRead as _, BufReader, Seek as _, SeekFrom};
use std::path::PathBuf;

use quorate_databases::driver::internals::{FalseAlarms, Internals};
use quorate_platform::mask::Mask;

/// The part of some logs that has not been read yet.
#[derive(Debug, Clone)]
pub(super) struct LogTail {
    offsets: Vec<(PathBuf, u64)>,
    /// Marks may or may not have replaced the secrets in a line by the time it is read.
    mask: Mask,
}

impl LogTail {
    /// These logs, each from its offset on.
    pub(super) fn from_offsets(logs: &[PathBuf], offsets: &[u64]) -> Self {
        let offsets = logs.iter().cloned().zip(offsets.iter().copied()).collect();
        Self { offsets, mask: Mask::default() }
    }

    /// All of these logs.
    pub(super) fn from_start(logs: &[PathBuf]) -> Self {
        Self::from_offsets(logs, &vec![0; logs.len()])
    }

    /// What is added to these logs from now on.
    pub(super) fn from_now(logs: &[PathBuf]) -> Self {
        let ends: Vec<u64> =
            logs.iter().map(|log| log.metadata().map_or(0, |it| it.len())).collect();
        Self::from_offsets(logs, &ends)
    }

    /// Searches the lines as the node has written them, and returns them without these secrets.
    pub(super) fn with_mask(self, mask: &Mask) -> Self {
        Self { mask: mask.clone(), ..self }
    }

    /// Reads on to the next whole line that contains one of these texts. Returns it with its log.
    pub(super) fn find(&mut self, texts: &[&str]) -> Option<(PathBuf, String)> {
        self.read_until(|line| texts.iter().any(|text| line.contains(text)))
    }

    /// Reads all whole lines, as the node has written them.
    pub(super) fn take_lines(&mut self) -> Vec<String> {
        let mut lines = Vec::new();
        self.read_until(|line| {
            lines.push(line.to_owned());
            false
        });
        lines
    }

    fn read_until(&mut self, mut is_wanted: impl FnMut(&str) -> bool) -> Option<(PathBuf, String)> {
        self.offsets.iter_mut().find_map(|(log, offset)| {
            let mut file = BufReader::new(File::open(&log).ok()?);
            file.seek(SeekFrom::Start(*offset)).ok()?;
            loop {
                let mut line = Vec::new();
                *offset +=
                    file.read_until(b'\n', &mut line).ok().filter(|_| line.ends_with(b"\n"))?
                        as u64;
                let line = String::from_utf8_lossy(&line);
                if is_wanted(&self.mask.restore(&line)) {
                    return Some((log.clone(), self.mask.text(line.trim_end())));
                }
            }
        })
    }

    /// Reads on to the next report of corruption that is no false alarm.
    pub(super) fn find_corruption(&mut self, internals: &Internals) -> Option<(PathBuf, String)> {
        let reports = internals.corruption_reports;
        let Some(FalseAlarms { from, until, repeated_as }) = internals.false_alarms else {
            return self.find(reports);
        };
        let texts = [reports, until, &[from, repeated_as]].concat();
        let (mut is_in_phase, mut had_false_alarm) = (false, false);
        loop {
            let (log, line) = self.find(&texts)?;
            let has = |texts: &[&str]| texts.iter().any(|text| line.contains(text));
            let is_report = has(reports) || had_false_alarm && has(&[repeated_as]);
            if is_report && !is_in_phase {
                return Some((log, line));
            }
            had_false_alarm |= is_report;
            is_in_phase = has(&[from]) || is_in_phase && !has(until);
        }
    }
}

#[cfg(test)]
mod tests {
    use std::io::Write as _;

    use super::*;

    #[test]
    fn zookeeper_is_only_excused_while_it_catches_up_from_a_snapshot() {
        let internals = quorate_databases::driver::named("zookeeper").unwrap().internals;
        let report = |lines: &[&str]| {
            let mut log = tempfile::NamedTempFile::new().unwrap();
            writeln!(log, "{}", lines.join("\n")).unwrap();
            let found = LogTail::from_start(&[log.path().to_owned()]).find_corruption(internals);
            found.map_or_default(|(_, line)| line)
        };
        let snapshot = "Learner - Getting a snapshot from leader 0x100000562";
        let diff = "Learner - Getting a diff from the leader 0x100000562";
        let first = "DataTree - First digest mismatch on txn: 2161,462,4294968674";
        let again = "DataTree - [2 times] Message: Digests are not matching. Value is Zxid.";
        let once = "DataTree - Message:Digests are not matching. Value is Zxid. Value:12884902977";
        for end in [
            "Learner - Learner received NEWLEADER message",
            "QuorumPeer - LOOKING",
            "QuorumPeerConfig - Reading configuration from: zoo.cfg",
        ] {
            assert_eq!(report(&[snapshot, first, again, end]), "");
            assert_eq!(report(&[snapshot, first, end, snapshot, again, end]), "");
            assert_eq!(report(&[snapshot, first, end, again]), again);
            assert_eq!(report(&[snapshot, first, end, once]), "");
            assert_eq!(report(&[snapshot, first, end, once, again]), again);
            assert_eq!(report(&[snapshot, end, first]), first);
            assert_eq!(report(&[first, snapshot, end]), first);
            assert_eq!(report(&[diff, first, end]), first);
        }
    }

    #[test]
    fn a_new_line_is_found_once_however_it_is_written() {
        let text = "noise\nthe sign\nmore\n";
        for split in 0..=text.len() {
            let mut log = tempfile::NamedTempFile::new().unwrap();
            log.write_all(b"an old sign\n").unwrap();
            let (mut tail, mut found) = (LogTail::from_now(&[log.path().to_owned()]), Vec::new());
            for part in [&text[..split], &text[split..]] {
                log.write_all(part.as_bytes()).unwrap();
                found.extend(std::iter::from_fn(|| tail.find(&["sign"])).map(|(_, line)| line));
            }
            assert_eq!(found, ["the sign"]);
        }
    }
}
