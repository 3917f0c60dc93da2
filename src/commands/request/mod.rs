//! One request: the options and the file of any command, as a plain value.
//!
//! A test turns it into a workload with [`Request::test`]. Theory takes its [`Subject`](subject::Subject).

pub mod connection;
pub mod containers;
pub mod database;
pub mod faults;
pub mod latencies;
pub mod resolve;
pub mod sizes;
pub mod subject;
pub mod test;
pub mod wanted;

use std::path::{Path, PathBuf};

use anyhow::{Context as _, Result};
use quorate_explain::{is_deployment, wanted_by};
use quorate_harness::support::text;
use quorate_harness::support::time::Nanos;
use quorate_workload::File;
use quorate_workload::guarantee::Wanted;

use crate::prepare::fit::AllowFull;
use crate::request::connection::TlsOptions;
use crate::request::containers::ContainerOptions;
use crate::request::database::{DatabaseOptions, is_server_file};
use crate::request::faults::Faults;
use crate::request::sizes::Sizes;

/// What a command is asked. Options replace what the file says.
#[derive(Debug, Clone, Default)]
pub struct Request {
    pub file: Option<NamedFile>,
    pub cluster: Cluster,
    pub load: ClientLoad,
    pub faults: Faults,
    pub wanted: Wanted,
    /// The expected outcome, which replaces the default requirement.
    pub expect: Option<String>,
    /// Whether a cluster that already runs must stay untouched.
    pub is_dry_run: bool,
}

/// A workload file, under the name that the user has given.
#[derive(Debug, Clone)]
pub struct NamedFile {
    pub path: PathBuf,
    pub content: File,
}

/// Which cluster is meant. Each field is the option of the same name.
#[derive(Debug, Clone, Default)]
pub struct Cluster {
    pub like: Option<String>,
    pub sizes: Sizes,
    pub database: DatabaseOptions,
    pub system: Option<String>,
    pub program: Option<PathBuf>,
    pub upgrade_to: Option<String>,
    pub connect: Option<String>,
    pub containers: ContainerOptions,
    pub tls: TlsOptions,
    pub allow_full: AllowFull,
    pub client: Option<String>,
    pub maelstrom: Option<String>,
    pub maelstrom_workload: Option<String>,
    pub latencies: Option<PathBuf>,
    pub start_timeout: Option<Nanos>,
}

/// What the clients do.
#[derive(Debug, Clone, Default)]
pub struct ClientLoad {
    pub object: Option<String>,
    pub clients: Option<i64>,
    pub keys: Option<i64>,
    /// The shares of reads and of deletes among the operations.
    pub reads: Option<f64>,
    pub deletes: Option<f64>,
    pub rate: Option<f64>,
    pub ops: Option<i64>,
    /// When clients stop, in the time of their world.
    pub time_limit: Option<Nanos>,
}

impl Request {
    /// Adds what the table `require` of its workload, its server or its deployment says, and no option does.
    #[must_use]
    pub fn with_requirements_of_files(mut self) -> Self {
        let server = self.cluster.like.as_deref().filter(|name| is_server_file(name));
        let mut all = Vec::from_iter(self.file.as_ref().map(|file| file.content.wanted.clone()));
        all.extend(
            server.and_then(|name| read_workload(Path::new(name)).ok()).map(|file| file.wanted),
        );
        // A pipe can only be read once.
        if let [path] = &self.cluster.database.from[..]
            && path.is_file()
        {
            all.extend(
                text::read(path)
                    .ok()
                    .filter(|text| is_deployment(text))
                    .map(|text| wanted_by(&text)),
            );
        }
        for mut in_file in all {
            in_file.consistency.take_if(|_| self.expect.is_some());
            self.wanted = self.wanted.or(in_file);
        }
        self
    }

    /// Whether its nodes are those of a real database, or a program of the user.
    pub fn is_real(&self) -> bool {
        let Cluster { system, maelstrom, connect, containers, .. } = &self.cluster;
        containers.location.option().is_some()
            || [system, maelstrom, connect].iter().any(|option| option.is_some())
            || self
                .file
                .as_ref()
                .is_some_and(|file| file.content.has_system() || file.content.has_own_store())
    }

    /// Whether an option names the model of a database.
    pub fn is_model(&self) -> bool {
        self.cluster.database.is_named(self.cluster.like.as_deref())
    }
}

/// Reads a workload file.
pub fn read_workload(path: &Path) -> Result<File> {
    let text =
        text::read(path).with_context(|| format!("cannot read the workload {}", path.display()))?;
    Ok(File::parse(path, &text)?)
}

/// The file that `init` writes, and that commands read if they are given no cluster.
pub const USUAL_FILE: &str = "quorate.toml";
