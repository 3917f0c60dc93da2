//! The sizes of a cluster, and the database that they describe together with other options.

use std::path::Path;

use anyhow::{Context, Error, Result, bail};
use quorate_databases::cluster::{Deployment, Replication};
use quorate_databases::topology::{Origin, Topology};
use quorate_explain::{Options, simulated_workload, simulated_workload_on};
use quorate_harness::support::warnings::warn;
use quorate_workload::{File, Overrides, Workload};

use crate::request::database::{DatabaseOptions, is_server_file};
use crate::request::read_workload;

/// The options for a cluster that need no database.
#[derive(Debug, Clone, Default)]
pub struct Sizes {
    /// In total, or by region.
    pub nodes: Vec<String>,
    /// The `--n` of `explain`, which counts the replicas of a database.
    pub replicas: Option<u32>,
    pub r: Option<i64>,
    pub w: Option<i64>,
    pub protocol: Option<String>,
}

impl Sizes {
    /// The same as fields of a workload, in which every node is a replica.
    pub fn overrides(&self) -> Result<Overrides> {
        let nodes = self.nodes.join(",");
        let n = match (self.replicas, nodes.as_str()) {
            (replicas, "") => replicas.map(i64::from),
            (Some(n), _) => bail!("--nodes conflicts with --n {n}; expected one of the two"),
            (None, _) => Some(nodes.parse().ok().with_context(|| {
                format!("--nodes {nodes}: expected a number, or --like SYSTEM as well")
            })?),
        };
        Ok(Overrides { n, ..self.quorums() })
    }

    fn quorums(&self) -> Overrides {
        Overrides { r: self.r, w: self.w, protocol: self.protocol.clone(), ..Overrides::default() }
    }

    fn replication(&self) -> Result<Option<(&'static str, Replication)>> {
        Ok(self
            .replicas
            .map(|n| Replication::new(n as usize))
            .transpose()?
            .map(|replicas| ("--n", replicas)))
    }

    /// The options of a database, with these among them.
    pub fn add_to(&self, database: &DatabaseOptions) -> Result<DatabaseOptions> {
        if self.protocol.is_some() {
            bail!("--protocol does not apply to a database; expected --read and --write");
        }
        let levels = [self.r, self.w].map(|size| Some(size?.to_string()));
        database.with_levels(levels).with_replicas(self.replication()?)
    }
}

impl DatabaseOptions {
    /// The database that `like`, `--from` or the workload names, or else plain quorums. These only count as a database if an
    /// option needs that, or if the command `prefers_database`. Otherwise the options go into the workload, and this is `None`.
    pub fn describe(
        &self,
        like: Option<&str>,
        sizes: &Sizes,
        file: &mut File,
        prefers_database: bool,
    ) -> Result<Option<Options>> {
        if self.is_named(like) {
            return sizes.add_to(self)?.options(like, sizes.nodes.clone()).map(Some);
        }
        if let Some(config) = file.database().cloned() {
            let database = sizes.add_to(self)?.after(&config).with_places_of(file);
            let nodes = if sizes.nodes.is_empty() { file.node_counts() } else { &sizes.nodes };
            return database.options(Some(&config.system), nodes.clone()).map(Some);
        }
        if let (Some(n), Some(_), []) = (sizes.replicas, &self.rf, &sizes.nodes[..]) {
            // Beside --rf, `--n` can only count the nodes, as it does in the other commands.
            return self.describe(
                like,
                &Sizes { nodes: vec![n.to_string()], replicas: None, ..sizes.clone() },
                file,
                true,
            );
        }
        let of_protocol = sizes.overrides();
        let is_needed = prefers_database || self.is_any() || of_protocol.is_err();
        file.apply_overrides(sizes.quorums());
        let Some(config) = self.plain_quorums(file).filter(|_| is_needed) else {
            file.apply_overrides(of_protocol?);
            return self.set_fields(file)?.without_places().refuse().map(|()| None);
        };
        let mut database = self.with_replicas(sizes.replication()?)?;
        if database.rf.is_none() && !sizes.nodes.is_empty() {
            let nodes = sizes.nodes.join(",");
            database.rf = Some(
                nodes.parse().map_err(Error::msg).with_context(|| format!("--nodes {nodes}"))?,
            );
        }
        database.after(&config).options(Some(&config.system), sizes.nodes.clone()).map(Some)
    }

    /// Gives a workload the simulated cluster of these options, and warns of what that leaves out. Returns the whole
    /// cluster if the workload may only have a part of it.
    pub fn simulate(
        &self,
        like: Option<&str>,
        sizes: &Sizes,
        file: &mut File,
    ) -> Result<Option<Options>> {
        let Some(options) = self.describe(like, sizes, file, !self.zone.is_empty())? else {
            let Some(place) = self.set_fields(file)?.given() else { return Ok(None) };
            warn(&format!(
                "the simulation does not model {place}; requirements and `quorate explain` cover it"
            ));
            let mut options = Options::of_run(&file.resolve()?).context(NO_RULE)?;
            self.add_places(&mut options);
            return Ok(Some(options));
        };
        for note in model(&options, file)?.1 {
            warn(&note);
        }
        Ok(Some(options))
    }
}

/// Replaces the cluster of a workload by the model of a database. Also returns notes on what that leaves out.
pub fn model(options: &Options, file: &mut File) -> Result<(Deployment, Vec<String>)> {
    let deployment = options.deployment().map_err(Error::msg)?;
    file.like(&simulated_workload(&deployment).map_err(Error::msg)?.0)?;
    file.node_counts().clone_from(&options.counts);
    place_leader(&deployment.topology, file)?;
    // Only a runbook gets the nodes without a replica.
    let nodes = file
        .has("runbook")
        .then(|| file.resolve().ok())
        .flatten()
        .map_or(0, |workload| workload.config.n);
    let mut notes = deployment.notes.clone();
    notes.extend(simulated_workload_on(&deployment, nodes).map_err(Error::msg)?.1);
    if is_server_file(&deployment.system) {
        notes.extend(read_workload(Path::new(&deployment.system))?.described_store()?.without_run);
    }
    Ok((deployment, notes))
}

/// Lets the node of a model lead that stands for the primary, if the user has named one.
fn place_leader(topology: &Topology, file: &mut File) -> Result<()> {
    let primary =
        topology.primary().filter(|node| topology.nodes[*node].origins.role == Origin::Given);
    let Some((primary, Ok(model))) = primary.map(|node| (node, file.resolve())) else {
        return Ok(());
    };
    let (config, region) = (&model.config, &topology.nodes[primary].region);
    let centre = config.data_centres.iter().find(|centre| centre.name == *region);
    let node = centre
        .and_then(|centre| centre.nodes.iter().next())
        .unwrap_or(primary % usize::from(config.n));
    if config.has_leader() && model.script.is_none() {
        file.set_of_cluster("leader", &model.node_names[node])?;
    }
    Ok(())
}

/// The cluster of a run that no options of a database describe.
pub fn deployment_of(workload: &Workload) -> Result<Deployment> {
    Options::of_run(workload).context(NO_RULE)?.deployment().map_err(Error::msg)
}

pub const NO_RULE: &str = "Quorate has no rule for this cluster, so it cannot hold it against requirements; expected a database, or a server with [server.quorums]";
