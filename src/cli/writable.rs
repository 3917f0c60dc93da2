//! Checks that all outputs are writable before a command starts, so that hours of work do not end with an error.

use std::fs::{self, File};
use std::path::{Path, PathBuf};

use anyhow::{Context, Result, bail, ensure};
use clap::ArgMatches;

/// Options that name an output file.
const FILES: [&str; 11] = [
    "csv",
    "html",
    "svg",
    "hdr",
    "save_model",
    "junit",
    "sarif",
    "markdown",
    "certificate",
    "output",
    "save",
];
/// Options that name an output directory.
const DIRECTORIES: [&str; 2] = ["store", "into"];
/// Commands that only read the store.
const READERS: [&str; 2] = ["serve", "doctor"];
/// Commands that save a script, and a picture next to it, to the current directory or as `--save`.
const SAVERS: [&str; 2] = ["prove", "shrink"];

/// Fails if an option names an output that cannot be written.
pub(super) fn refuse_unwritable(matches: &ArgMatches) -> Result<()> {
    let Some((command, matches)) = matches.subcommand() else { return Ok(()) };
    let path = |name: &str| matches.try_get_one::<PathBuf>(name).ok().flatten();
    for name in FILES {
        if let Some(path) = path(name) {
            try_file(path)
                .with_context(|| format!("--{} {}", name.replace('_', "-"), path.display()))?;
        }
    }
    for name in DIRECTORIES.iter().filter(|_| !READERS.contains(&command)) {
        if let Some(path) = path(name) {
            try_directory(path).with_context(|| format!("--{name} {}", path.display()))?;
        }
    }
    match path("save").filter(|_| SAVERS.contains(&command)) {
        Some(path) => try_picture(path).with_context(|| format!("--save {}", path.display())),
        None if SAVERS.contains(&command) => try_directory(Path::new("."))
            .context("cannot save to the current directory; expected --save FILE"),
        None => Ok(()),
    }
}

/// Fails if the picture of a script cannot be written next to it.
fn try_picture(script: &Path) -> Result<()> {
    let picture = script.with_extension("svg");
    ensure!(
        picture != script,
        "the name is needed for its picture; expected one that ends in .toml"
    );
    try_file(&picture).with_context(|| format!("its picture {}", picture.display()))
}

/// Fails if a file cannot be written. Does not change an existing file.
pub(super) fn try_file(path: &Path) -> Result<()> {
    ensure!(!path.is_dir(), "it is a directory; expected a file");
    if path.is_file() {
        File::options().append(true).open(path).context("cannot write it")?;
    }
    if path.exists() {
        // Opening a device or a pipe might block.
        return Ok(());
    }
    let parent = parent(path);
    ensure!(
        parent.is_dir(),
        "there is no directory {}; expected an existing one",
        parent.display()
    );
    try_inside(parent)
}

/// Fails if a directory is neither writable nor can be created.
fn try_directory(path: &Path) -> Result<()> {
    let mut there = path;
    while fs::symlink_metadata(there).is_err() {
        there = parent(there);
    }
    if !there.is_dir() {
        bail!("{} is not a directory; expected a directory or a new name", there.display());
    }
    try_inside(there)
}

fn parent(path: &Path) -> &Path {
    path.parent().filter(|parent| !parent.as_os_str().is_empty()).unwrap_or(Path::new("."))
}

/// Fails if no file can be created in a directory.
fn try_inside(directory: &Path) -> Result<()> {
    let made = tempfile::tempfile_in(directory);
    made.map(drop).with_context(|| format!("cannot write to {}", directory.display()))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn what_cannot_be_written_is_known_before_and_nothing_is_left() {
        let dir = tempfile::tempdir().unwrap();
        let at = |name: &str| dir.path().join(name);
        fs::write(at("file"), "kept").unwrap();
        for name in ["new", "file"] {
            try_file(&at(name)).unwrap();
        }
        for name in ["", "missing/new", "file/new"] {
            assert!(try_file(&at(name)).is_err(), "{name}");
        }
        for name in ["", "new", "new/deeper"] {
            try_directory(&at(name)).unwrap();
        }
        for name in ["file", "file/new"] {
            assert!(try_directory(&at(name)).is_err(), "{name}");
        }
        try_picture(&at("new.toml")).unwrap();
        assert!(try_picture(&at("new.svg")).is_err());
        assert_eq!(fs::read(at("file")).unwrap(), b"kept");
        assert_eq!(fs::read_dir(dir.path()).unwrap().count(), 1);
    }
}
