//! The history and the logs of a run as the nodes have said them, for a command that judges them.

use std::borrow::Cow;
use std::fs::{self, File};
use std::io::{self, BufWriter, Write as _};
use std::os::unix::fs::symlink;
use std::path::{Path, PathBuf};

use quorate_databases::cluster::secrets::restored_in;
use quorate_nodes::hosts::LOGS;
use quorate_platform::mask::{Mask, has_mark};
use quorate_platform::os::unnamed_file;
use tempfile::TempDir;

use crate::support::lines::{lines, try_lines};

pub(super) const HISTORY: &str = "history.jsonl";

/// A folder like that of the run. A file with secrets is a link to a copy in memory, so that even kill -9 leaves none.
pub(super) struct AsSaid {
    dir: TempDir,
    copies: Vec<File>,
}

impl AsSaid {
    pub(super) fn new(run: &Path, mask: &Mask) -> io::Result<Self> {
        let mut said = Self { dir: tempfile::tempdir()?, copies: Vec::new() };
        said.add(run, Path::new(HISTORY), &|event| match serde_json::from_str(event) {
            Ok(json) if has_mark(event) => restored_in(&json, mask).to_string().into(),
            _ => event.into(),
        })?;
        fs::create_dir(said.path().join(LOGS))?;
        for log in fs::read_dir(run.join(LOGS))? {
            said.add(run, &Path::new(LOGS).join(log?.file_name()), &|line| mask.restore(line))?;
        }
        Ok(said)
    }

    pub(super) fn path(&self) -> &Path {
        self.dir.path()
    }

    fn add(
        &mut self,
        run: &Path,
        name: &Path,
        restore: &dyn Fn(&str) -> Cow<'_, str>,
    ) -> io::Result<()> {
        let stored = run.join(name);
        if !lines(&stored).any(|line| has_mark(&line)) {
            return symlink(stored, self.path().join(name));
        }
        let (copy, own_path) = unnamed_file()?;
        let mut out = BufWriter::new(&copy);
        for line in try_lines(&stored)? {
            writeln!(out, "{}", restore(&line?))?;
        }
        out.flush()?;
        drop(out);
        self.copies.push(copy);
        symlink(for_children(&own_path), self.path().join(name))
    }
}

/// For another process, `/proc/self` is another folder.
fn for_children(own_path: &Path) -> PathBuf {
    match own_path.strip_prefix("/proc/self") {
        Ok(rest) => Path::new("/proc").join(std::process::id().to_string()).join(rest),
        Err(_) => own_path.to_owned(),
    }
}
