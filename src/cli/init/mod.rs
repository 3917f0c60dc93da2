//! `quorate init`.

mod job;
mod workload;

use std::fs;
use std::path::{Path, PathBuf};

use anyhow::{Context, Error, Result, bail, ensure};
use clap::Args;
use quorate_engine::cluster::Deployment;
use quorate_engine::databases::live::Existing;
use quorate_engine::databases::settings::DatabaseConfig;
use quorate_engine::explain::{Checkout, Question};
use quorate_engine::support::escape::shell_path;
use quorate_engine::workloads::File;
use quorate_engine::worlds::live::{Members, discover};
use quorate_output::report::{command_entry, counted, entry, wrap};
use serde_json::json;

use self::job::{Service, Source};
use super::Exit;
use super::connect::TlsArgs;
use super::database::DatabaseArgs;
use super::output::{OutputArgs, write_file};
use crate::cli::builtin::BuiltIn;

const EXAMPLES: &str = "Examples:
  quorate init
      for the database that the files in this directory describe
  quorate init kafka --acks all --min-insync-replicas 2 --force
      for a database with these settings, instead of the files written before
  quorate init --connect etcd://10.0.0.1 --force
      for a cluster that runs
  quorate init --examples
      write the files that the manual uses to ./examples and ./workloads";

/// The files of `examples/`, by their path in the repository.
const EXAMPLE_FILES: &[(&str, &str)] = include!(concat!(env!("OUT_DIR"), "/examples.rs"));
const WORKLOAD: &str = "quorate.toml";
/// The database of the workload if none is found.
const STAND_IN: &str = "cassandra";

#[derive(Debug, Clone, Args)]
#[command(after_help = EXAMPLES)]
pub(super) struct InitArgs {
    /// A database, such as cassandra or kafka (default: the one that the files in this directory describe).
    #[arg(value_name = "DATABASE")]
    system: Option<String>,
    /// Test a cluster that already runs, such as etcd://HOST. It is asked for its members now, which changes nothing there.
    #[arg(long, value_name = "URL", conflicts_with_all = ["system", "deployment"])]
    connect: Option<String>,
    #[command(flatten)]
    tls: TlsArgs,
    /// Number of nodes, in total or per region, such as us=6,eu=6 (default: one for each replica).
    #[arg(long, value_name = "N", value_delimiter = ',', conflicts_with = "connect")]
    nodes: Vec<String>,
    #[command(flatten)]
    database: DatabaseArgs,
    /// The CI service (default: gitlab if there is a .gitlab-ci.yml, and otherwise github).
    #[arg(long, value_enum, value_name = "SERVICE")]
    ci: Option<Service>,
    /// The Git URL from which the job installs Quorate. Without it, the job reads the CI variable QUORATE_SOURCE.
    #[arg(long, value_name = "URL")]
    source: Option<String>,
    /// Replace files that exist.
    #[arg(long)]
    force: bool,
    /// Instead, write the example files that the manual uses.
    #[arg(long, conflicts_with_all = ["system", "connect", "deployment", "ci", "source"])]
    examples: bool,
    #[command(flatten)]
    output: OutputArgs,
}

/// What the workload tests.
enum Subject {
    /// A simulation of a database. `origin` is the file and line that describe it.
    Simulated { config: DatabaseConfig, origin: Option<String>, is_stand_in: bool },
    /// A cluster that runs, with its read and write levels.
    Running { cluster: Box<Existing>, levels: [Option<String>; 2] },
}

/// The settings of the dataset that `explain` puts first, which is the weakest.
fn weakest(deployment: &Deployment) -> Result<DatabaseConfig> {
    let review = deployment.review(&Question::default()).map_err(Error::msg)?;
    Ok(review.groups.first().context("the files describe no data")?.answer.guarantee.config.clone())
}

impl InitArgs {
    fn subject(&self) -> Result<Subject> {
        if let Some(url) = &self.connect {
            if let Some(option) = self.database.without_levels().given() {
                bail!(
                    "{option} does not apply to a cluster that runs; expected only --read and --write"
                );
            }
            let cluster = self.tls.cluster(url)?;
            discover(&cluster, Members::Answering)?;
            let levels = [self.database.read.clone(), self.database.write.clone()];
            return Ok(Subject::Running { cluster: cluster.into(), levels });
        }
        self.tls.refuse()?;
        if let Some(path) =
            self.system.as_deref().filter(|name| super::database::is_server_file(name))
        {
            bail!(
                "{path} is a workload already; expected a database, or this file in `quorate torture`"
            );
        }
        let (mut database, mut origin) = (self.database.clone(), None);
        if !database.is_named(self.system.as_deref()) {
            let checkout =
                Checkout::of_folder(Path::new("."), None, database.fetch).map_err(Error::msg)?;
            if let Some((name, place)) = checkout.first().map_err(Error::msg)? {
                (database, origin) = (database.of_cluster(Path::new("."), name), Some(place));
            }
        }
        let is_stand_in = !database.is_named(self.system.as_deref());
        let system = self.system.as_deref().or(is_stand_in.then_some(STAND_IN));
        let config = weakest(&database.deployment(system, self.nodes.clone())?)?;
        Ok(Subject::Simulated { config, origin, is_stand_in })
    }
}

impl Subject {
    /// What was found, as a sentence.
    fn found(&self) -> Result<String> {
        Ok(match self {
            Self::Running { cluster, .. } => {
                format!("The workload tests the cluster at {}, without faults.", cluster.url)
            }
            Self::Simulated { config, origin, is_stand_in } => {
                let name = config.choice().map_err(Error::msg)?;
                match origin {
                    Some(origin) => {
                        format!("The workload simulates {name}, which {origin} describes.")
                    }
                    None if *is_stand_in => format!(
                        "No database was found in this directory, so the workload is only an example: it simulates {name}. \
                         Put your database into its table [like]."
                    ),
                    None => format!("The workload simulates {name}."),
                }
            }
        })
    }
}

/// Writes a workload and a CI job.
pub(super) fn init(args: &InitArgs) -> Result<Exit> {
    if args.examples {
        return examples(args.output);
    }
    let service = args.ci.unwrap_or_else(Service::of_this_directory);
    let paths = [WORKLOAD, service.path()].map(PathBuf::from);
    if let Some(path) = paths.iter().find(|path| path.exists() && !args.force) {
        bail!("{} exists; expected --force to replace it", path.display());
    }
    let (subject, source) = (args.subject()?, Source::of(args.source.as_deref()));
    let (found, workload) = (subject.found()?, workload::text(&subject)?);
    // Nothing is written that would not run.
    File::parse(&paths[0], &workload)?.to_spec()?;
    write_with_folder(&paths[0], &workload)?;
    write_with_folder(&paths[1], &service.job(&subject, source))?;
    let text = || {
        let mut text = wrap(&found, 0, 0) + "\n";
        entry(&mut text, "workload", WORKLOAD);
        entry(&mut text, "CI job", &shell_path(&paths[1]));
        for step in service.steps_left(&subject, source) {
            entry(&mut text, "to do", step);
        }
        command_entry(&mut text, "try it", &format!("quorate run {WORKLOAD}"));
        text
    };
    args.output.print(|| json!({ "workload": paths[0], "job": paths[1], "about": found }), text)?;
    Ok(Exit::AsExpected)
}

fn write_with_folder(path: &Path, text: &str) -> Result<()> {
    let folder = path.parent().unwrap_or(Path::new(""));
    fs::create_dir_all(folder).with_context(|| format!("cannot create {}", folder.display()))?;
    write_file(path, text)
}

/// Writes the example files, unless one of them would replace a different file.
fn examples(output: OutputArgs) -> Result<Exit> {
    let files: Vec<(&str, &str)> = EXAMPLE_FILES.iter().copied().chain(BuiltIn::files()).collect();
    for (path, text) in &files {
        let is_free =
            !Path::new(path).exists() || fs::read(path).is_ok_and(|found| found == text.as_bytes());
        ensure!(is_free, "{path} exists and differs from the example; expected another directory");
    }
    for (path, text) in files.iter().filter(|(path, _)| !Path::new(path).exists()) {
        write_with_folder(Path::new(path), text)?;
    }
    let text = || {
        format!(
            "The directories examples and workloads have {}.\n",
            counted(files.len() as u64, "example file")
        )
    };
    output.print(|| json!({ "files": files.len() }), text)?;
    Ok(Exit::AsExpected)
}
