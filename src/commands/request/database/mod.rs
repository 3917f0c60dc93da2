//! A cluster of a database: its settings, such as Cassandra's consistency levels, and its nodes.

mod lists;
mod own;

use std::path::{Path, PathBuf};
use std::sync::OnceLock;

use anyhow::{Context, Error, Result, bail};
use quorate_databases::cluster::site::Location;
use quorate_databases::cluster::{Deployment, Platform, Replication};
use quorate_databases::driver::{Existing, RealCluster};
use quorate_databases::settings::{DatabaseConfig, STYLE, Settings};
use quorate_databases::settings_of;
use quorate_explain::{Checkout, Options, deployment_of_view, describe_start};
use quorate_harness::support::warnings::warn;
use quorate_workload::{File, Places, Target};

pub use lists::{Factors, Vocabulary};
pub use own::{is_server_file, refuse_lists};

/// The settings and the nodes of a database. Each field is the option of the same name, as it was typed.
#[derive(Debug, Clone, Default)]
pub struct DatabaseOptions {
    /// Of the lists of read and write levels, the only combinations that count; empty for all.
    pub pairs: Vec<[String; 2]>,
    /// The path and the text of each of Quorate's own examples, which are no clusters of the user.
    pub examples: Vec<(&'static str, &'static str)>,
    pub rf: Option<Replication>,
    pub read: Option<String>,
    pub write: Option<String>,
    pub style: Option<String>,
    pub pr: Option<String>,
    pub pw: Option<String>,
    pub min_insync: Option<String>,
    pub with: Vec<String>,
    pub set: Vec<(String, String)>,
    pub from: Vec<PathBuf>,
    pub cluster: Option<String>,
    pub fetch: bool,
    pub only: Vec<String>,
    pub racks: Vec<String>,
    pub zone: Vec<String>,
    pub node: Vec<String>,
    pub controllers: Vec<String>,
    pub leader_in: Vec<String>,
    pub down: Vec<String>,
}

/// The path and the text of a file, or of standard input.
fn read(path: &Path) -> Result<(String, String)> {
    let name = path.display().to_string();
    let text = if name == "-" {
        // A list of settings makes a deployment of the same files several times.
        static INPUT: OnceLock<String> = OnceLock::new();
        let read = || {
            quorate_harness::support::text::read_from(std::io::stdin())
                .map(|text| INPUT.get_or_init(|| text))
        };
        INPUT.get().map_or_else(read, Ok).cloned()
    } else {
        quorate_harness::support::text::read(path)
    };
    let text = text.with_context(|| format!("cannot read {name}"))?;
    Ok((name, text))
}

impl DatabaseOptions {
    /// The given options as settings of `system`.
    pub fn of(&self, system: &str) -> DatabaseConfig {
        let options = [
            ("read", &self.read),
            ("write", &self.write),
            (STYLE, &self.style),
            ("pr", &self.pr),
            ("pw", &self.pw),
            ("min-insync", &self.min_insync),
        ];
        let options = options.into_iter().filter_map(|(name, value)| Some((name, value.as_ref()?)));
        let options = options.map(|(name, value)| (name.to_owned(), value.clone()));
        let flags = self.with.iter().map(|flag| (flag.clone(), "on".to_owned()));
        DatabaseConfig {
            system: system.to_owned(),
            replicas: self.rf.clone().unwrap_or_default(),
            settings: options.chain(flags).chain(self.set.iter().cloned()).collect(),
        }
    }

    /// The cluster that these options describe, with `--nodes` as the command has it.
    pub fn deployment(&self, system: Option<&str>, counts: Vec<String>) -> Result<Deployment> {
        self.options(system, counts)?.deployment().map_err(Error::msg)
    }

    /// The cluster that has reported this, as changed by these options.
    pub fn discovered(&self, existing: &Existing) -> Result<Options> {
        let view = existing.spec().view().context("the cluster has reported nothing")?;
        let mut discovered = deployment_of_view(view).map_err(Error::msg)?;
        discovered.knowledge.platform =
            existing.spec().site.location.as_ref().map(|location| match location {
                Location::Compose(..) => Platform::Compose,
                Location::Kubernetes { .. } => Platform::Kubernetes,
            });
        let mut options = self.options(None, Vec::new())?;
        options.discovered = Some(discovered);
        if let Some(system) = view.rule.and_then(Settings::named) {
            let in_url =
                existing.settings().into_iter().map(|(name, value)| (name.to_owned(), value));
            let is_new =
                |one: &_| !options.settings.iter().any(|given| system.is_same_setting(one, given));
            let in_url: Vec<_> = in_url.filter(is_new).collect();
            options.settings.extend(in_url);
        }
        Ok(options)
    }

    pub fn options(&self, system: Option<&str>, counts: Vec<String>) -> Result<Options> {
        let is_chosen = self.folder()?.is_some() || self.cluster.is_some() || self.fetch;
        let chosen = || {
            self.checkout()?
                .chosen(self.cluster.as_deref())
                .and_then(|it| it.deployment.clone())
                .map_err(Error::msg)
        };
        let mut options = Options {
            discovered: is_chosen.then(chosen).transpose()?,
            system: system.map(str::to_owned),
            files: if is_chosen { Vec::new() } else { self.files()? },
            ..Options::default()
        };
        options.only.clone_from(&self.only);
        options.replicas.clone_from(&self.rf);
        options.settings = self.of("").settings;
        options.counts = counts;
        options.nodes.clone_from(&self.node);
        options.controllers.clone_from(&self.controllers);
        options.leader_in = self.leader()?.cloned();
        self.add_places(&mut options);
        if let Some(path) = system.filter(|name| is_server_file(name)) {
            Self::describe_server(path, &mut options)?;
        }
        Ok(options)
    }

    /// The one place of the leader, if any is given.
    fn leader(&self) -> Result<Option<&String>> {
        if self.leader_in.len() > 1 {
            bail!(
                "--leader-in {}: expected one place, or `quorate compare` for several",
                self.leader_in.join(",")
            );
        }
        Ok(self.leader_in.first())
    }

    /// The regions and roles of real nodes. Some systems begin with their first node as the primary, so its region comes first.
    fn real_nodes(&self) -> Result<(Option<String>, Vec<String>)> {
        let (rf, mut roles) = (self.rf.as_ref().map(ToString::to_string), self.node.clone());
        let Some(place) = self.leader()? else { return Ok((rf, roles)) };
        let mut regions = self.rf.as_ref().map_or_default(|rf| rf.centres().to_vec());
        let Some(own) = regions.iter().position(|(region, _)| region == place) else {
            roles.push(format!("{place}:role=primary"));
            return Ok((rf, roles));
        };
        if !roles.is_empty() {
            bail!(
                "--leader-in {place} renumbers the nodes that --node names; expected role=primary for one of them instead"
            );
        }
        regions[..=own].rotate_right(1);
        let counts: Vec<String> =
            regions.iter().map(|(region, count)| format!("{region}={count}")).collect();
        Ok((Some(counts.join(",")), vec!["n1:role=primary".to_owned()]))
    }

    fn files(&self) -> Result<Vec<(String, String)>> {
        self.from.iter().map(|path| read(path)).collect()
    }

    /// The directory after `--from`.
    pub fn folder(&self) -> Result<Option<&Path>> {
        match self.from.iter().find(|path| path.is_dir()) {
            Some(folder) if self.from.len() > 1 => {
                bail!("--from {}: expected one directory, or only files", folder.display())
            }
            folder => Ok(folder.map(PathBuf::as_path)),
        }
    }

    /// The clusters in the directory or the files after `--from`.
    pub fn checkout(&self) -> Result<Checkout> {
        match self.folder()? {
            Some(folder) => Checkout::of_folder(folder, None, &self.examples, self.fetch),
            None => Checkout::of_files(&self.files()?, self.fetch),
        }
        .map_err(Error::msg)
    }

    /// Whether `--from` names a directory, or manifests.
    pub fn is_repository(&self) -> Result<bool> {
        if self.folder()?.is_some() {
            return Ok(true);
        }
        // A pipe can only be read once.
        let is_repeatable = self.from.iter().all(|path| path.is_file() || path == Path::new("-"));
        Ok(is_repeatable && !self.from.is_empty() && quorate_manifests::are_among(&self.files()?))
    }

    /// Whether `--from` names a directory, or files with several clusters.
    pub fn may_have_several(&self) -> Result<bool> {
        Ok(self.folder()?.is_some() || self.is_repository()? && self.checkout()?.has_several())
    }

    /// These options for a cluster of a directory.
    #[must_use]
    pub fn of_cluster(self, folder: &Path, name: String) -> Self {
        Self { from: vec![folder.to_owned()], cluster: Some(name), ..self }
    }

    #[must_use]
    pub fn without_levels(&self) -> Self {
        Self { read: None, write: None, ..self.clone() }
    }

    /// These options, and the settings of a workload's table `[like]` that they do not replace.
    #[must_use]
    pub fn after(&self, config: &DatabaseConfig) -> Self {
        let (system, given) = (Settings::named(&config.system), self.of("").settings);
        let is_kept = |old: &&(String, String)| {
            !given.iter().any(|new| system.is_some_and(|it| it.is_same_setting(old, new)))
        };
        let set = config.settings.iter().filter(is_kept).chain(&self.set).cloned().collect();
        Self { rf: self.rf.clone().or(Some(config.replicas.clone())), set, ..self.clone() }
    }

    /// These options, with the places of a workload's table `[like]` unless they have their own.
    #[must_use]
    pub fn with_places_of(mut self, file: &File) -> Self {
        let Places { racks, zone, node, controllers } = file.places.clone();
        if self.racks.is_empty() && self.zone.is_empty() {
            (self.racks, self.zone) = (racks, zone);
        }
        if self.node.is_empty() {
            self.node = node;
        }
        if self.controllers.is_empty() {
            self.controllers = controllers;
        }
        self
    }

    /// The first option that is about one cluster.
    pub fn about_one(&self) -> Option<&'static str> {
        Self { from: Vec::new(), ..self.clone() }.given()
    }

    /// Whether `like` or a file names a database.
    pub fn is_named(&self, like: Option<&str>) -> bool {
        like.is_some() || !self.from.is_empty()
    }

    /// These options with levels from `--r` and `--w`. A level that is then given twice is refused like any other setting.
    #[must_use]
    pub fn with_levels(&self, [read, write]: [Option<String>; 2]) -> Self {
        let mut all = self.clone();
        all.set.extend(read.map(|level| ("read".to_owned(), level)));
        all.set.extend(write.map(|level| ("write".to_owned(), level)));
        all
    }

    /// The cluster of a workload as plain quorums, if these have all settings of the workload and of these options.
    pub fn plain_quorums(&self, file: &File) -> Option<DatabaseConfig> {
        let config = file.as_plain_quorums()?;
        let system = Settings::named(&config.system)?;
        let is_known = |(name, value): &(String, String)| {
            let first = value.split(',').next().unwrap_or_default();
            system.setting(name).is_some() || system.resolve(name, first, 1, &Vec::new()).is_ok()
        };
        self.of("").settings.iter().all(is_known).then_some(config)
    }

    /// Gives the protocol of a workload the values of `--set` and `--with`. Returns the other options.
    pub fn set_fields(&self, file: &mut File) -> Result<Self> {
        for (name, value) in &self.set {
            file.set_of_cluster(name, value)?;
        }
        for flag in &self.with {
            file.set_of_cluster(flag, "true")?;
        }
        Ok(Self { set: Vec::new(), with: Vec::new(), ..self.clone() })
    }

    /// These options without those that only say where nodes are, or that they are down.
    #[must_use]
    pub fn without_places(&self) -> Self {
        Self { racks: Vec::new(), zone: Vec::new(), down: Vec::new(), ..self.clone() }
    }

    pub fn add_places(&self, options: &mut Options) {
        options.racks.clone_from(&self.racks);
        options.zones.clone_from(&self.zone);
        options.down.clone_from(&self.down);
    }

    /// Takes the number of replicas from another option, such as `--n`. Fails if `--rf` is given, too.
    pub fn with_replicas(&self, given: Option<(&str, Replication)>) -> Result<Self> {
        match (given, &self.rf) {
            (Some((option, _)), Some(rf)) => {
                bail!("{option} conflicts with --rf {rf}; expected one of the two")
            }
            (Some((_, replicas)), None) => Ok(Self { rf: Some(replicas), ..self.clone() }),
            (None, _) => Ok(self.clone()),
        }
    }

    /// The first of these options that was given.
    pub fn given(&self) -> Option<&'static str> {
        let all = [
            ("--rf", self.rf.is_some()),
            ("--read", self.read.is_some()),
            ("--write", self.write.is_some()),
            ("--style", self.style.is_some()),
            ("--pr", self.pr.is_some()),
            ("--pw", self.pw.is_some()),
            ("--min-insync", self.min_insync.is_some()),
            ("--with", !self.with.is_empty()),
            ("--set", !self.set.is_empty()),
            ("--from", !self.from.is_empty()),
            ("--cluster", self.cluster.is_some()),
            ("--only", !self.only.is_empty()),
            ("--racks", !self.racks.is_empty()),
            ("--node", !self.node.is_empty()),
            ("--controllers", !self.controllers.is_empty()),
            ("--leader-in", !self.leader_in.is_empty()),
            ("--down", !self.down.is_empty()),
            ("--zone", !self.zone.is_empty()),
        ];
        all.into_iter().find(|(_, is_given)| *is_given).map(|(name, _)| name)
    }

    /// Whether any of these options was given, except for zones, which other quorums have, too.
    pub fn is_any(&self) -> bool {
        self.given().is_some_and(|name| name != "--zone")
    }

    /// Fails if any of these options was given, because no database was named.
    pub fn refuse(&self) -> Result<()> {
        match self.given() {
            None => Ok(()),
            Some(name) => {
                bail!(
                    "{name} is a setting of a database; expected --like SYSTEM as well, such as --like cassandra"
                )
            }
        }
    }

    /// Gives the installed system of a workload the replicas and settings of the cluster that these options describe, and
    /// warns of what that leaves out.
    pub fn start(&self, counts: Vec<String>, file: &mut File) -> Result<Options> {
        let workload = file.resolve_to_run()?;
        let Target::Installed(RealCluster { system, .. }) = &workload.target else {
            bail!(
                "--from conflicts with a cluster that already runs, which describes itself; expected --system"
            );
        };
        let vendor = settings_of(system).map_or(system.facts().name, |vendor| vendor.name);
        let options = self.options(Some(vendor), counts)?;
        let deployment = options.deployment().map_err(Error::msg)?;
        let left_out = describe_start(&deployment, system, file)?;
        for note in deployment.notes.iter().chain([&left_out]) {
            warn(note);
        }
        Ok(options)
    }

    /// Gives a real system these options, except for the levels. Fails if one only describes a deployment.
    pub fn set_up(&self, file: &mut File) -> Result<()> {
        let (set, with, node) = (Vec::new(), Vec::new(), Vec::new());
        let others = Self {
            read: None,
            write: None,
            rf: None,
            min_insync: None,
            set,
            with,
            node,
            leader_in: Vec::new(),
            ..self.clone()
        };
        if let Some(name) = others.given() {
            bail!(
                "{name} does not apply to a real database; expected only --n, --read, --write, --rf, --node, --leader-in, --with and --set"
            );
        }
        let ((rf, roles), option) =
            (self.real_nodes()?, if self.leader_in.is_empty() { "--node" } else { "--leader-in" });
        file.set_of_system("rf", "--rf", rf);
        file.set_of_system("node", option, Some(roles).filter(|all| !all.is_empty()));
        let settings = self.without_levels().of("").settings.into_iter();
        let settings: toml::Table = settings.map(|(name, value)| (name, value.into())).collect();
        let option = match (&self.set[..], &self.with[..]) {
            ([], []) => "--min-insync",
            ([], _) => "--with",
            _ => "--set",
        };
        file.set_of_system("settings", option, Some(settings).filter(|all| !all.is_empty()));
        Ok(())
    }
}
