//! The cluster of a run as a deployment, so that a workload gets the answers that a database gets.

use quorate_databases::cluster::{Dataset, Deployment, Replication};
use quorate_databases::settings::protocol;
use quorate_databases::topology::{Node, NodeOrigins, Origin, Topology};
use quorate_harness::runbook::Runbook;
use quorate_workload::{Target, Workload, name};

use super::Options;

impl Options {
    /// The cluster of a run; `None` if Quorate has no rule for it, or if it must be asked.
    pub fn of_run(workload: &Workload) -> Option<Self> {
        let described = |deployment| Self { discovered: Some(deployment), ..Self::default() };
        let options = match (&workload.target, &workload.like) {
            (Target::Simulated, Some(database)) => Self::from(&database.choice().database_config()),
            (Target::Simulated, None) => return Some(described(of_protocol(workload)?)),
            (Target::Installed(real), _) if workload.own_server().is_some() => Self {
                counts: vec![workload.config.n.to_string()],
                ..Self::from(&real.terms(workload.config.n)?)
            },
            (Target::Installed(real), _) => described(real.deployment(&workload.node_names)?),
            (Target::Existing(_) | Target::Program(_), _) => return None,
        };
        Some(options.at_start_of(workload))
    }

    /// The same cluster, with the replicas that the runbook of a run begins with.
    #[must_use]
    pub fn at_start_of(mut self, workload: &Workload) -> Self {
        if let Some(factor) = workload.runbook().and_then(Runbook::first_factor) {
            self.replicas = Replication::new(factor.into()).ok();
            if self.counts.is_empty() && self.discovered.is_none() && self.files.is_empty() {
                self.counts.push(workload.config.n.to_string());
            }
        }
        self
    }
}

fn of_protocol(workload: &Workload) -> Option<Deployment> {
    let config = &*workload.at_start(&workload.config);
    let mut nodes = Vec::new();
    for (place, name) in workload.node_names.iter().take(config.n.into()).enumerate() {
        let centre = config.data_centres.iter().find(|zone| zone.nodes.contains(place));
        nodes.push(Node {
            region: centre.map_or_default(|zone| zone.name.clone()),
            origins: NodeOrigins { region: Origin::Given, ..NodeOrigins::member(Origin::Given) },
            ..Node::new(name)
        });
    }
    let mut dataset = Dataset::described();
    dataset.set_replicas(Replication::new(nodes.len()).ok()?, Origin::Given);
    Some(Deployment {
        system: protocol::system_of(config, &name::configuration(config)).name.to_owned(),
        topology: Topology { nodes, ..Topology::default() },
        datasets: vec![dataset],
        ..Deployment::default()
    })
}
