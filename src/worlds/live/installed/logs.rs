//! Searches the logs of a node.

use std::fs::File;
use std::io::{BufRead as _, BufReader, Seek as _, SeekFrom};
use std::path::PathBuf;

/// The part of some logs that has not been read yet.
#[derive(Debug, Clone)]
pub(super) struct LogTail(Vec<(PathBuf, u64)>);

impl LogTail {
    /// All of these logs.
    pub(super) fn from_start(logs: &[PathBuf]) -> Self {
        Self(logs.iter().map(|log| (log.clone(), 0)).collect())
    }

    /// What is added to these logs from now on.
    pub(super) fn from_now(logs: &[PathBuf]) -> Self {
        Self(
            logs.iter().map(|log| (log.clone(), log.metadata().map_or(0, |it| it.len()))).collect(),
        )
    }

    /// Reads on to the next whole line that contains one of these texts. Returns it with its log.
    pub(super) fn find(&mut self, texts: &[&str]) -> Option<(PathBuf, String)> {
        self.0.iter_mut().find_map(|(log, offset)| {
            let mut file = BufReader::new(File::open(&log).ok()?);
            file.seek(SeekFrom::Start(*offset)).ok()?;
            loop {
                let mut line = Vec::new();
                *offset +=
                    file.read_until(b'\n', &mut line).ok().filter(|_| line.ends_with(b"\n"))?
                        as u64;
                let line = String::from_utf8_lossy(&line);
                if texts.iter().any(|text| line.contains(text)) {
                    return Some((log.clone(), line.trim_end().to_owned()));
                }
            }
        })
    }
}

#[cfg(test)]
mod tests {
    use std::io::Write as _;

    use super::*;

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
