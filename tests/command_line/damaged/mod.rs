//! One damaged file or a full disk does not block an archive, hide a new finding, or turn a test into a pass.
//!
//! The examples are generated: each file that Quorate has written, with each kind of damage.

mod archives;
mod baselines;
mod findings;
#[cfg(target_os = "linux")]
mod full_disks;
mod shards;

use std::collections::BTreeMap;
use std::fs;
use std::path::Path;

use quorate_harness::support::rng::Seed;
use rand::RngExt as _;
use serde_json::Value;

use super::shell::read_json;
use super::{Called, Shell};

const CORRECT: &str = "[cluster]";
/// Every run of this cluster fails, and its script is short.
const BUGGY: &str = "expect = \"linearizable\"\n[cluster]\nw = 2\nr = 1";
const SMALL: &str = "--ops 100 --jobs 1";

/// The identifier of the finding of a workload that is [`BUGGY`].
fn finding_of(workload: &str) -> String {
    format!("{workload}.stale-read")
}

/// The files below a directory, by their relative paths.
#[derive(Debug, Clone, Default)]
struct Files(BTreeMap<String, Vec<u8>>);

impl Files {
    fn of(root: &Path) -> Self {
        let (mut files, mut open) = (Self::default(), vec![root.to_owned()]);
        while let Some(path) = open.pop() {
            if let Ok(entries) = fs::read_dir(&path) {
                open.extend(entries.map(|entry| entry.expect("it is readable").path()));
            } else {
                let name = path.strip_prefix(root).expect("it is below").display().to_string();
                files.0.insert(name, fs::read(&path).expect("it is readable"));
            }
        }
        files
    }

    fn write_to(&self, root: &Path) {
        for (name, bytes) in &self.0 {
            let path = root.join(name);
            fs::create_dir_all(path.parent().expect("it is below")).expect("it is writable");
            fs::write(path, bytes).expect("it is writable");
        }
    }

    /// A new directory with these files.
    fn shell(&self) -> Shell {
        let shell = Shell::new();
        self.write_to(&shell.path(""));
        shell
    }

    fn below(&self, folder: &str) -> Vec<&str> {
        self.0.keys().map(String::as_str).filter(|name| name.starts_with(folder)).collect()
    }

    fn edit_json(&mut self, name: &str, edit: impl FnOnce(&mut Value)) {
        let mut document = read_json(&self.0[name]);
        edit(&mut document);
        self.0.insert(name.to_owned(), document.to_string().into_bytes());
    }

    /// The same files, of which one is damaged. The seed chooses the place.
    fn with(&self, name: &str, damage: Damage, seed: u64) -> Self {
        let (mut files, mut rng) = (self.clone(), Seed(seed).fork(name));
        let mut bytes = files.0.remove(name).expect("there is such a file");
        // Losing only the last line end loses nothing of a JSON or TOML file.
        let at = rng.random_range(0..bytes.len().saturating_sub(1).max(1));
        match damage {
            Damage::Emptied => bytes.clear(),
            Damage::Truncated => bytes.truncate(at),
            Damage::LinesLost => {
                let end = bytes[..at].iter().rposition(|byte| *byte == b'\n');
                bytes.truncate(end.map_or(0, |end| end + 1));
            }
            Damage::Nuls => {
                bytes.iter_mut().skip(at).take(rng.random_range(1..200)).for_each(|byte| *byte = 0);
            }
            Damage::Removed => return files,
            Damage::AppleDouble => {
                let (folder, file) = name.rsplit_once('/').expect("it is in a folder");
                files.0.insert(
                    format!("{folder}/._{file}"),
                    b"\0\x05\x16\x07\0\x02\0\0Mac OS X\xff".to_vec(),
                );
            }
        }
        files.0.insert(name.to_owned(), bytes);
        files
    }
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Damage {
    Emptied,
    Truncated,
    /// Truncated at the end of a line, so that the rest may still be valid.
    LinesLost,
    Nuls,
    Removed,
    /// The file is intact, but macOS has put its attributes into a file beside it.
    AppleDouble,
}

impl Damage {
    const ALL: [Self; 6] = [
        Self::Emptied,
        Self::Truncated,
        Self::LinesLost,
        Self::Nuls,
        Self::Removed,
        Self::AppleDouble,
    ];
}

impl Called {
    /// The result of `--json`, which may come with warnings.
    fn document(&self) -> Value {
        read_json(self.out.as_bytes())
    }

    /// Whether it names a file, and says what to do about it.
    fn advises_on(&self, file: &str) -> bool {
        let text =
            format!("{} {}", self.out, self.err).split_whitespace().collect::<Vec<_>>().join(" ");
        text.contains(file) && text.contains("restore the file")
    }

    /// Whether the result of `--json` has a finding that is new.
    fn has_new(&self, id: &str) -> bool {
        let document = self.document();
        let mut findings = document["findings"].as_array().into_iter().flatten();
        findings.any(|finding| finding["id"] == id && finding["status"] == "new")
    }
}
