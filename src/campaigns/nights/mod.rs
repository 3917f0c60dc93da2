//! What campaigns remember from one night to the next.
//!
//! The failed runs of a campaign are [examined](examine) for their [signatures](signature), which identify findings.
//! A [`Night`] compares these with earlier nights and with the user's [`Known`] findings. An [`Archive`] keeps the
//! nights, and a [`Saved`] reproduction of each finding, which is a [`RegressionTest`]. A night also has its
//! [changes]: where its [`Profile`] and its figures differ from those of earlier nights.

mod about;
mod archive;
mod changes;
mod damage;
mod examine;
mod known;
mod night;
mod noise;
mod profile;
mod prune;
mod recovery;
mod reduce;
mod regression;
mod saved;
pub(crate) mod signature;
mod status;
mod trend;
mod verdict;

use std::fs;
use std::path::{Path, PathBuf};
use std::sync::atomic::AtomicBool;

use anyhow::{Context, Result};
use quorate_checker::Cancel;
use quorate_run::store::replace;
use serde::Serialize;

use crate::damaged::or_damage;
use damage::has_results;
use night::SUMMARY;

pub use about::About;
pub use archive::{Archive, Lock, copy_tree};
pub use changes::{Change, Direction};
pub use damage::{ensure_manifest, with_way_out};
pub use examine::shrink_to_script;
pub use known::Known;
pub use night::{Campaign, Concluded, Memory, Night, OfWorkload};
pub use profile::Profile;
pub use prune::Limits;
pub use reduce::{Reduced, Reduction, Sought};
pub use regression::{Regression, RegressionTest, Regressions, Tests, Unreadable};
pub use saved::Saved;
pub use status::{Finding, Status};
pub use trend::{Sightings, Trend, has_nights, sightings, warn_of_deleted_findings};

/// The folder with the saved findings of a campaign or an archive.
pub const FINDINGS: &str = "findings";

/// For a conclusion that leaves out shrinking and all other simulation.
pub fn no_time() -> Cancel {
    static IS_OVER: AtomicBool = AtomicBool::new(true);
    Cancel::when(&IS_OVER)
}

fn write(path: &Path, text: &str) -> Result<()> {
    replace(path, |out| out.write_all(text.as_bytes()))
}

fn write_json(path: &Path, value: &impl Serialize) -> Result<()> {
    write(path, &(serde_json::to_string_pretty(value)? + "\n"))
}

fn create_dir(dir: &Path) -> Result<()> {
    fs::create_dir_all(dir).with_context(|| format!("cannot create {}", dir.display()))
}

/// What is in a directory, by name; nothing if it does not exist.
fn entries(dir: &Path) -> Result<Vec<PathBuf>> {
    if !dir.exists() {
        return Ok(Vec::new());
    }
    let paths = fs::read_dir(dir).and_then(|all| all.map(|entry| Ok(entry?.path())).collect());
    let mut paths: Vec<PathBuf> =
        paths.with_context(|| format!("cannot read {}", dir.display()))?;
    paths.sort();
    Ok(paths)
}

/// The TOML files in a directory, by name. Archives and copies from macOS have the attributes of `x` in a file `._x`.
fn toml_files(dir: &Path) -> Result<Vec<PathBuf>> {
    let mut paths = entries(dir)?;
    paths.retain(|path| {
        let name = path.file_name().unwrap_or_default();
        path.extension().is_some_and(|it| it == "toml")
            && !name.as_encoded_bytes().starts_with(b"._")
    });
    Ok(paths)
}

/// Removes a file or a directory, if it exists.
fn remove(path: &Path) -> Result<()> {
    let Ok(metadata) = path.symlink_metadata() else { return Ok(()) };
    let removed = if metadata.is_dir() { fs::remove_dir_all(path) } else { fs::remove_file(path) };
    removed.with_context(|| format!("cannot remove {}", path.display()))
}
