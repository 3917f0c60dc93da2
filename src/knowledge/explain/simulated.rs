//! The part of a deployment that the simulator can model.

use quorate_harness::protocol::Protocol;
use quorate_harness::support::wording::list;

use crate::cluster::{Dataset, Deployment};
use crate::databases::settings::DatabaseConfig;
use crate::topology::{Domain, Origin, Placement, Role, some_of};

impl Deployment {
    /// Its dataset, or one with the partitions of several that have the same settings.
    ///
    /// # Errors
    /// If they differ.
    pub fn only_dataset(&self) -> Result<Dataset, String> {
        let first = self.datasets.first().ok_or("there is no dataset")?;
        if self
            .datasets
            .iter()
            .any(|one| (&one.replicas, &one.settings) != (&first.replicas, &first.settings))
        {
            let names: Vec<&str> =
                self.datasets.iter().map(|dataset| dataset.name.as_str()).collect();
            return Err(format!(
                "the datasets have different settings; expected --only with one of {}",
                some_of(&names)
            ));
        }
        let mut all = first.clone();
        for other in &self.datasets[1..] {
            all.impairments.extend_from_slice(&other.impairments);
            match (&mut all.placement, &other.placement) {
                (Some(Placement::Listed(own)), Some(Placement::Listed(sets))) => {
                    own.extend_from_slice(sets);
                }
                (own, other) if own == other => {}
                _ => return Err(
                    "the datasets are placed in different ways; expected --only with one of them"
                        .to_owned(),
                ),
            }
        }
        Ok(all)
    }

    /// The settings to simulate, and a sentence on what the simulation leaves out, if anything.
    ///
    /// # Errors
    /// If the settings are invalid, or datasets have different ones.
    pub fn simulated(&self) -> Result<(DatabaseConfig, Option<String>), String> {
        self.simulated_on(0)
    }

    /// The same if the simulator has at least so many of its nodes.
    pub fn simulated_on(&self, count: u16) -> Result<(DatabaseConfig, Option<String>), String> {
        let dataset = &self.only_dataset()?;
        let config = self.config(dataset)?;
        let choice = config.choice()?;
        self.placement(dataset, &choice)?;
        let (topology, nodes) = (&self.topology, &self.topology.nodes);
        let has_regions = !topology.zones(Domain::Region).names.is_empty();
        let left_out = [
            ("the other nodes", topology.members("").len() > usize::from(choice.n().max(count))),
            (
                "the shortage of nodes",
                choice
                    .counts()
                    .iter()
                    .any(|(region, count)| topology.members(region).len() < (*count).into()),
            ),
            ("regions", has_regions && config.replicas.centres().len() < 2),
            ("racks", topology.zones(Domain::Rack).names.len() > 1),
            ("roles", nodes.iter().any(|node| node.roles != [Role::Voter])),
            ("weights", nodes.iter().any(|node| node.weight != 1 || !node.group.is_empty())),
            ("which nodes are down", nodes.iter().any(|node| node.is_down)),
        ];
        let left_out: Vec<&str> =
            left_out.into_iter().filter(|(_, is_there)| *is_there).map(|(what, _)| what).collect();
        let note = (!left_out.is_empty()).then(|| {
            format!("the simulation has the replicas of one key, without {}; `quorate explain` covers these", list(&left_out))
        });
        let given =
            topology.such(|node| node.is_member() && node.origins.member != Origin::Assumed).len();
        let larger = choice.config().ok().filter(|model| {
            model.protocol == Protocol::Sloppy && (1..model.n.into()).contains(&given)
        });
        let of_fallbacks = larger.map(|model| {
            format!("the simulation has {} nodes instead of {given}, so that some can stand in for replicas; it survives more failures than `quorate explain` finds for yours", model.n)
        });
        let note = note
            .into_iter()
            .chain(of_fallbacks)
            .reduce(|first, second| format!("{first}; {second}"));
        let weakened = (choice.system.behaviour.weakened)(&choice, topology)
            .map(|choice| choice.database_config());
        Ok((weakened.unwrap_or_else(|| config.clone()), note))
    }
}
