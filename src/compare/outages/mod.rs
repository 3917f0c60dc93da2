//! The table of settings against outages.
//!
//! The rule of a database says what still works in an outage, and whether writes are lost. What is left of the cluster is then
//! timed. Each row of a benchmark that has a [`Site`] gets a [`Column`].

mod cases;
mod figures;
mod judge;
mod links;
mod scene;
mod timing;

use quorate_databases::cluster::{Dataset, Deployment};
use quorate_databases::settings::{DatabaseConfig, Settings};
use quorate_databases::topology::{Effect, Outage, Role, Topology};
use quorate_harness::promise::Condition;
use quorate_workload::guarantee::Question;

pub use figures::Figures;
pub use judge::Judged;
pub use links::{Links, RoundTrips};

/// A dataset on the user's nodes.
#[derive(Debug, Clone)]
pub struct Site {
    pub deployment: Deployment,
    pub dataset: Dataset,
    /// It replaces the settings of the dataset.
    pub config: DatabaseConfig,
    pub question: Question,
    pub links: Links,
    /// Otherwise its column only says what works.
    pub is_timed: bool,
}

/// What one setting does in each outage.
#[derive(Debug, Clone)]
pub struct Column {
    /// The first is the cluster as it is.
    pub cells: Vec<Cell>,
    /// The guarantee for its clients.
    pub condition: Condition,
    /// Whether only writes in another region can be missed.
    pub is_fresh_within_regions: bool,
    /// What elects the leader, if nothing says where those nodes are.
    pub unplaced_electors: Option<&'static str>,
    /// The places that the leader may be in, if nothing says which it is.
    pub open_places: Vec<String>,
    /// Operations per second.
    pub rate: f64,
    /// The limits, and what the rule of the database leaves open.
    pub judged: Vec<Judged>,
}

#[derive(Debug, Clone)]
pub struct Cell {
    pub outage: Outage,
    /// Whether operations and writes must survive it, if only by default.
    pub is_required: bool,
    /// Whether the user has named it, so that limits apply.
    pub is_named: bool,
    /// Whether it has more sets of nodes than were tried.
    pub is_partial: bool,
    pub cases: Vec<Case>,
}

/// One set of lost nodes, with one leader before and one after.
#[derive(Debug, Clone)]
pub struct Case {
    /// The zone or the nodes; empty if nothing is lost.
    pub lost: String,
    /// The one of [`Column::open_places`] that had the leader.
    pub first_leader: Option<String>,
    /// Where the leader is meanwhile, if the cluster has zones.
    pub leader: Option<String>,
    /// Whether that is another one than before.
    pub has_new_leader: bool,
    /// The region that the clients have moved to.
    pub seen_from: Option<String>,
    pub effect: Effect,
    /// `None` if operations stop, or if it was not timed.
    pub figures: Option<Figures>,
    visits: Vec<figures::Visit>,
}

impl Site {
    pub fn topology(&self) -> &Topology {
        &self.deployment.topology
    }

    /// Whether one of its nodes takes all writes.
    pub fn has_leader(&self) -> bool {
        Settings::named(&self.config.system)
            .is_some_and(|system| system.behaviour.roles.contains(&Role::Primary))
    }

    /// What users call the place of a node: its region, or else its rack, or else its zone in a table of latencies.
    fn place_of(&self, node: usize) -> &str {
        let own = &self.topology().nodes[node];
        [&*own.region, &own.rack]
            .into_iter()
            .find(|name| !name.is_empty())
            .unwrap_or(self.links.zone(node))
    }
}
