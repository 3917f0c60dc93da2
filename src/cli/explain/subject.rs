//! What the arguments of `quorate explain` name: a database, a workload or a quorum system.

use std::path::Path;

use anyhow::{Result, bail};
use quorate_engine::cluster::Replication;
use quorate_engine::databases::settings::{DatabaseConfig, System};
use quorate_engine::explain::{Options, is_deployment};
use quorate_engine::model::quorum::ReadWriteSystem;
use quorate_engine::workloads::{File, Overrides, RunSpec};
use quorate_engine::worlds::Target;
use quorate_engine::worlds::live::{Members, discover};

use super::ExplainArgs;
use super::quorums::SystemArgs;
use crate::cli::builtin::BuiltIn;
use crate::cli::database::{DatabaseArgs, is_server_file, refuse_lists};
use crate::cli::workloads::load;

/// What is explained.
pub(super) enum Configured {
    Database(Box<Options>),
    Workload(Box<RunSpec>),
    /// A quorum system, or a search for one.
    Quorums,
}

impl ExplainArgs {
    /// Whether all clusters after `--from` are to be judged. Any option about one cluster says no.
    pub(super) fn is_about_all_clusters(&self) -> Result<bool> {
        let SystemArgs { n, r, w, f, reads, quorums, system, nodes, .. } = &self.system;
        let has_quorums = n.is_some()
            || !nodes.is_empty()
            || [r, w, f, reads, quorums, system].iter().any(|it| it.is_some());
        let is_named = self.configuration.is_some()
            || self.location.option().is_some()
            || !self.search.search.is_empty();
        let about_one =
            (self.database.about_one().or(self.questions.about_one()).or(self.about_quorums()))
                .or((has_quorums || is_named).then_some("a database or its size"));
        match (self.questions.repository.given(), about_one) {
            (Some(all), Some(one)) => bail!(
                "{all} is about all clusters in the files, and {one} about one; expected one of the two"
            ),
            (None, Some(_)) => Ok(false),
            (all, None) => {
                let is_about_all = all.is_some() || self.database.may_have_several()?;
                is_about_all.then(|| self.tls.refuse()).transpose()?;
                Ok(is_about_all)
            }
        }
    }

    pub(super) fn configured(&self) -> Result<Configured> {
        if let Some(system) = &self.system.system
            && (ReadWriteSystem::named(system).is_err()
                || self.system.n.is_some()
                || self.system.reads.is_some()
                || !self.search.search.is_empty())
        {
            bail!(
                "--system {system}: expected `quorate explain {system}` for a database, or --quorums {system} for a \
                 quorum system"
            );
        }
        if let Some(option) = self.location.option()
            && (self.configuration.is_some()
                || self.database.is_named(None)
                || self.system.n.is_some()
                || !self.search.search.is_empty())
        {
            bail!(
                "{option} names the cluster; expected no other database, file or number of nodes"
            );
        }
        if self.connect.is_some() || self.location.option().is_some() {
            self.system.refuse_quorums("the cluster")?;
        }
        let listed = self.connect.as_ref().map(|url| self.tls.cluster(url)).transpose()?;
        let url = listed.as_ref();
        let discovered =
            match self.location.cluster(url, &self.tls, |found| found.inspect(url.is_some()))? {
                None => url.map(|url| discover(url, Members::Answering)).transpose()?,
                in_containers => in_containers,
            };
        if let Some(existing) = discovered {
            return Ok(Configured::Database(self.database.discovered(&existing)?.into()));
        }
        self.tls.refuse()?;
        let Some(name) = self.configuration.as_deref() else {
            if self.database.is_named(None) {
                return self.deployment(None, &self.database);
            }
            if self.database.is_any() {
                bail!(
                    "--read, --write and similar options are settings of a database; expected its name, as in `quorate explain cassandra`"
                );
            }
            if self.nemesis.is_some() {
                bail!("--nemesis is about a database or a workload; expected its name");
            }
            return Ok(Configured::Quorums);
        };
        let path = Path::new(name);
        let is_file =
            path.exists() || name.contains(['/', '.']) || !BuiltIn::named(name).is_empty();
        if System::named(name).is_some() || !is_file {
            return self.deployment(Some(name), &self.database);
        }
        if let Some(config) = Self::simulated_database(path) {
            return self.deployment(Some(&config.system), &self.database.after(&config));
        }
        if path.is_file()
            && quorate_engine::support::text::read(path).is_ok_and(|text| is_deployment(&text))
        {
            let mut database = self.database.clone();
            database.from.push(path.to_owned());
            return self.deployment(None, &database);
        }
        self.workload_file(name)
    }

    /// What a workload file, or a built-in workload, describes.
    fn workload_file(&self, name: &str) -> Result<Configured> {
        let path = Path::new(name);
        self.system.refuse_quorums(name)?;
        if let Some(mut file) = load(path).ok().filter(|file| file.has("runbook")) {
            file.apply_overrides(Overrides {
                nemesis: self.nemesis.clone(),
                ..Overrides::default()
            });
            if is_server_file(name) {
                self.database.set_up(&mut file)?;
                file.apply_overrides(Overrides {
                    n: self.system.count()?.map(|(_, n)| n.into()),
                    ..Overrides::default()
                });
            } else {
                self.database.simulate(None, self.system.nodes.clone(), &mut file)?;
            }
            let workload = file.to_spec()?;
            refuse_lists(workload.real().into_iter().flat_map(|real| &real.spec().settings))?;
            return Ok(Configured::Workload(Box::new(workload)));
        }
        if is_server_file(name) {
            return self.own_server(name);
        }
        if let Some(option) = self.database.given().filter(|_| self.database.is_any()) {
            bail!(
                "{option} is a setting of a database, but {name} is a workload; expected one of the two"
            );
        }
        let n = self.system.count()?.map(|(_, n)| n.into());
        let mut file = load(path)?;
        if !file.has_system() {
            return Ok(Configured::Workload(Box::new(self.workload(file, n)?)));
        }
        file.apply_overrides(Overrides { n, ..Overrides::default() });
        Ok(Configured::Database(self.started(name, &file.to_spec()?)?.into()))
    }

    /// The server that a file describes.
    fn own_server(&self, name: &str) -> Result<Configured> {
        // Every value of a list must exist, although only the first one is explained in full.
        let mut file = load(Path::new(name))?;
        self.database.choose_settings(&mut file);
        file.described_store()?;
        // The answer has a table of all values, but a gate is about one.
        let is_gate = self.questions.refuse().is_err();
        self.deployment(
            Some(name),
            &if is_gate { self.database.clone() } else { self.database.with_first_values() },
        )
    }

    /// The database in the table `[like]` of a workload file.
    fn simulated_database(path: &Path) -> Option<DatabaseConfig> {
        // A pipe can only be read once, and other files are parsed later, with their warnings.
        let text = path.is_file().then(|| quorate_engine::support::text::read(path).ok())??;
        text.parse::<toml::Table>()
            .ok()
            .filter(|table| !table.contains_key("runbook"))?
            .get("like")?;
        File::parse(path, &text).ok()?.database().cloned()
    }

    /// The cluster that Quorate starts for a workload with the table `system`.
    fn started(&self, name: &str, workload: &RunSpec) -> Result<Options> {
        let Target::Installed(real) = &workload.target else {
            bail!("{name} is about a cluster that already runs; expected --connect with its URL");
        };
        if workload.own_server().is_some() {
            bail!("{name}: the table `server` is read several times; expected a file, not a pipe");
        }
        // The rules of a database are about its plain reads and writes, not about transactions or locks.
        let object = workload.clients.registers.object;
        if Some(&object) != real.system.facts().objects.first() {
            let (object, system) = (object.name(), real.system.facts().name);
            bail!(
                "{name}: there is no rule for the object {object}; `quorate explain {system}` answers for plain reads and writes"
            );
        }
        let Some(mut deployment) = real.deployment(&workload.node_names) else {
            let system = real.system.facts().name;
            bail!(
                "{name}: there is no rule for {real}; `quorate systems {system}` says what it guarantees"
            );
        };
        if self.nemesis.is_none() && !workload.nemesis.is_empty() {
            let note =
                "The faults of the workload are left out; --nemesis names the faults to assume.";
            deployment.notes.push(note.to_owned());
        }
        let mut options = Options::default();
        options.discovered = Some(deployment);
        Ok(options)
    }

    fn deployment(&self, system: Option<&str>, database: &DatabaseArgs) -> Result<Configured> {
        self.system.refuse_quorums(system.unwrap_or("the database"))?;
        if !self.search.search.is_empty() {
            bail!("--search finds quorums, but the database has its own; expected one of the two");
        }
        let replicas = self.system.n.map(|n| Replication::new(n as usize)).transpose()?;
        let replicas = replicas.map(|replicas| ("--n", replicas));
        Ok(Configured::Database(
            database.with_replicas(replicas)?.options(system, self.system.nodes.clone())?.into(),
        ))
    }

    pub(super) fn workload(&self, mut file: File, n: Option<i64>) -> Result<RunSpec> {
        file.apply_overrides(Overrides {
            n,
            nemesis: self.nemesis.clone(),
            ..Overrides::default()
        });
        Ok(file.to_simulated_spec()?)
    }
}
