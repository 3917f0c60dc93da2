//! `--compose`, which stands for the URL, the helpers and the fault commands of a cluster in containers.

use std::path::{Path, PathBuf};
use std::sync::{Mutex, PoisonError};
use std::time::Duration;

use anyhow::{Context as _, Error, Result, bail};
use clap::Args;

use super::interrupt::any_stop;
use crate::databases::live::Existing;
use crate::support::time::Nanos;
use crate::workloads::File;
use crate::worlds::live::{ComposeOptions, ComposeProject};

const START_MAX: Duration = Duration::from_secs(120);

/// The projects of this command. A campaign uses one for all its runs.
static PROJECTS: Mutex<Vec<ComposeProject>> = Mutex::new(Vec::new());

#[derive(Debug, Clone, Args)]
pub(super) struct ComposeArgs {
    /// Use the database in a Compose file, with Docker or Podman. If the project is not up, Quorate starts it, and stops it at
    /// the end. A URL in --connect then names services, as in etcd://etcd1,etcd2,etcd3.
    #[arg(id = "compose", long = "compose", value_name = "FILE")]
    pub(super) file: Option<PathBuf>,
    /// With --compose: cut links from a container of this image, which has `nft`. That needs no access to the engine's host,
    /// as on Docker Desktop or without root.
    #[arg(long, value_name = "IMAGE")]
    helper_image: Option<String>,
}

/// Stops the projects that this command has started.
pub(super) fn stop_projects() {
    PROJECTS.lock().unwrap_or_else(PoisonError::into_inner).clear();
}

impl ComposeArgs {
    /// Lets a workload use the cluster of its Compose file, if it has one. Its own fault commands stay.
    pub(super) fn set_up(
        &self,
        file: &mut File,
        start_timeout: Option<Nanos>,
        is_dry_run: bool,
    ) -> Result<()> {
        let given = self.file.as_ref().map(|path| path.display().to_string());
        let Some(path) =
            given.map_or_else(|| file.text_of_system("compose"), |path| Ok(Some(path)))?
        else {
            if self.helper_image.is_some() {
                bail!(
                    "--helper-image has no effect without a Compose file; expected --compose as well"
                );
            }
            return Ok(());
        };
        // The workload is stored with the run, and may be repeated from another folder.
        let path = std::path::absolute(path)?;
        let url = file.text_of_system("url")?.map(|url| Existing::parse(&url)).transpose();
        let url = url.map_err(Error::msg).context("--connect")?;
        let engine = file.text_of_system("commands")?.map(|name| name.to_lowercase());
        let project = open(ComposeOptions {
            engine: engine.as_deref(),
            may_start: !is_dry_run,
            start_timeout: start_timeout.map_or(START_MAX, Duration::from_nanos),
            helper_image: self.helper_image.as_deref(),
            ..usual(&path, url.as_ref())
        })?;
        let lacks_access = !project.can_cut && !file.has("system.cut");
        file.set_located(&path, project.existing.clone(), &project.helpers);
        PROJECTS.lock().unwrap_or_else(PoisonError::into_inner).push(project);
        if lacks_access && file.has_partitions() {
            bail!(
                "partitions need root, `nsenter` and `nft` on the host of the containers; expected that, or \
                 --helper-image with an image that has `nft`"
            );
        }
        Ok(())
    }
}

/// The cluster of a Compose file, to ask it about itself. Its URL also has the helpers that can answer.
pub(super) fn cluster(file: &Path, url: Option<&Existing>) -> Result<Existing> {
    let project = open(usual(file, url))?;
    let existing = project.existing.clone().with_helpers_as_nodes(&project.helpers);
    PROJECTS.lock().unwrap_or_else(PoisonError::into_inner).push(project);
    Ok(existing)
}

fn usual<'a>(file: &'a Path, url: Option<&'a Existing>) -> ComposeOptions<'a> {
    ComposeOptions {
        file,
        engine: None,
        url,
        helper_image: None,
        may_start: true,
        start_timeout: START_MAX,
        cancel: any_stop(),
    }
}

fn open(options: ComposeOptions<'_>) -> Result<ComposeProject> {
    let in_file = || format!("--compose {}", options.file.display());
    std::fs::File::open(options.file).with_context(in_file)?;
    ComposeProject::open(options).map_err(Error::msg).with_context(in_file)
}
