//! Output: text or JSON on standard output, and files.

use std::fs::{self, File};
use std::io::{self, ErrorKind, Write as _};
use std::path::{Path, PathBuf};

use anyhow::{Context, Result};
use clap::Args;
use quorate_engine::compat::json::to_json;
use quorate_engine::runs::judge::Headline;
use quorate_engine::runs::store::replace;
use quorate_engine::support::escape;
use quorate_engine::workloads::Caveats;
use quorate_output::report::Document;
use serde::Serialize;

use super::print;

/// What is printed on standard output.
#[derive(Debug, Clone, Copy, Args)]
pub(super) struct OutputArgs {
    /// Print one JSON document.
    #[arg(long)]
    pub(super) json: bool,
    /// Print only errors.
    #[arg(long, conflicts_with = "json")]
    quiet: bool,
}

impl OutputArgs {
    /// Whether progress is hidden.
    pub(super) fn hides_progress(self) -> bool {
        self.json || self.quiet
    }

    /// Prints the result as JSON or text, or not at all.
    pub(super) fn print<J: Serialize>(
        self,
        json: impl FnOnce() -> J,
        text: impl FnOnce() -> String,
    ) -> io::Result<()> {
        self.print_serialized(|| to_json(&json()), text)
    }

    /// Like [`Self::print`], for JSON that is text already.
    pub(super) fn print_serialized(
        self,
        json: impl FnOnce() -> serde_json::Result<String>,
        text: impl FnOnce() -> String,
    ) -> io::Result<()> {
        if self.json {
            print(&escape::json(&json()?))
        } else if self.quiet {
            Ok(())
        } else {
            print(&text())
        }
    }
}

/// Files for continuous integration.
#[derive(Debug, Clone, Args)]
pub(super) struct CiArgs {
    /// Also write the result as JUnit XML.
    #[arg(long, value_name = "FILE")]
    junit: Option<PathBuf>,
    /// Also append the result as Markdown to this file, such as a CI job summary.
    #[arg(long, value_name = "FILE")]
    markdown: Option<PathBuf>,
}

impl CiArgs {
    /// Writes the requested files for a result that is one test, with the text of the terminal.
    pub(super) fn write_result(
        &self,
        name: (&str, &str),
        headline: &Headline,
        text: impl FnOnce() -> String,
    ) -> Result<()> {
        if self.junit.is_none() && self.markdown.is_none() {
            return Ok(());
        }
        let text = text();
        let document = Document::new(headline, Caveats::NONE).with_body(&text);
        self.write(&document.junit(name), &document.markdown())
    }

    pub(super) fn paths(&self) -> impl Iterator<Item = &PathBuf> {
        self.junit.iter().chain(&self.markdown)
    }

    /// Writes the requested files.
    pub(super) fn write(&self, junit: &str, markdown: &str) -> Result<()> {
        if let Some(path) = &self.junit {
            write_file(path, junit)?;
        }
        self.markdown.as_ref().map_or(Ok(()), |path| append_file(path, markdown))
    }
}

/// Appends to a file. Errors name it.
pub(super) fn append_file(path: &Path, contents: &str) -> Result<()> {
    let file = File::options().create(true).append(true).open(path);
    file.and_then(|mut file| file.write_all(contents.as_bytes()))
        .with_context(|| format!("cannot write {}", path.display()))
}

/// Writes a file. Errors name it.
pub(super) fn write_file(path: &Path, contents: &str) -> Result<()> {
    fs::write(path, contents).with_context(|| format!("cannot write {}", path.display()))
}

/// Writes a file that a later command reads, such as a baseline. If that fails, the file stays as it was.
pub(super) fn replace_file(path: &Path, contents: &str) -> Result<()> {
    let old = fs::metadata(path).ok();
    // Whoever opened `/dev/stdout` would not see a new file of the same name.
    let is_stream = old.as_ref().is_some_and(|old| !old.is_file())
        || ["/dev/stdout", "/dev/stderr", "/dev/fd", "/proc"].iter().any(|it| path.starts_with(it));
    if is_stream || old.is_none() && path.is_symlink() {
        return write_file(path, contents);
    }
    let target = if path.is_symlink() { path.canonicalize()? } else { path.to_owned() };
    let Err(error) = replace(&target, |out| out.write_all(contents.as_bytes())) else {
        // Some file systems have no permissions.
        let _ = old.map(|old| fs::set_permissions(&target, old.permissions()));
        return Ok(());
    };
    match error.downcast_ref::<io::Error>().map(io::Error::kind) {
        // Only the file itself can be written, for example because it is mounted into a container.
        Some(
            ErrorKind::PermissionDenied
            | ErrorKind::ReadOnlyFilesystem
            | ErrorKind::ResourceBusy
            | ErrorKind::InvalidFilename,
        ) => write_file(path, contents),
        _ => Err(error),
    }
}
