//! The shards that `quorate merge` reads: directories, or copies of what is in object storage.

#[cfg(feature = "object-storage")]
mod bucket;

use std::path::{Path, PathBuf};

use anyhow::{Context, Result, anyhow};
use quorate_platform::leftovers::TempDir;

#[cfg(feature = "object-storage")]
use bucket::download;

/// The store of a shard, as a local directory.
pub(super) enum Shard {
    Directory(PathBuf),
    Downloaded { url: String, copy: TempDir },
}

impl Shard {
    /// Opens a directory, or downloads what a URL names.
    pub(super) fn open(name: &Path) -> Result<Self> {
        let Some(url) = name.to_str().filter(|url| url.contains("://") && !name.is_dir()) else {
            return Ok(Self::Directory(name.to_owned()));
        };
        let copy = TempDir::anywhere().context("cannot create a temporary directory")?;
        download(url, copy.path()).with_context(|| format!("cannot read {url}"))?;
        Ok(Self::Downloaded { url: url.trim_end_matches('/').to_owned(), copy })
    }

    pub(super) fn path(&self) -> &Path {
        match self {
            Self::Directory(path) => path,
            Self::Downloaded { copy, .. } => copy.path(),
        }
    }

    /// The error with the URL in place of the temporary copy, which the user has never seen.
    pub(super) fn name_in(&self, error: anyhow::Error) -> anyhow::Error {
        let Self::Downloaded { url, copy } = self else { return error };
        anyhow!(format!("{error:#}").replace(&copy.path().display().to_string(), url))
    }
}

#[cfg(not(feature = "object-storage"))]
fn download(_url: &str, _into: &Path) -> Result<()> {
    Err(quorate_harness::support::feature::missing_feature("object-storage").into())
}
