//! Describes the cluster that Quorate starts for the table `system` of a workload.

use super::Setting;
use super::modes::{Access, ModeNames, given, settings_of};
use crate::cluster::{Dataset, Deployment, Replication};
use crate::driver::RealCluster;
use crate::settings::{Assumption, DatabaseConfig};
use crate::topology::{Node, NodeOrigins, Origin, Role, Topology};

impl RealCluster {
    /// The cluster that Quorate starts on nodes with these names; `None` if the settings of the database cannot describe
    /// it.
    pub fn deployment(&self, names: &[String]) -> Option<Deployment> {
        let (server, spec, n) = (self.system, self.spec(), names.len() as u16);
        let mut dataset = self.dataset(n)?;
        for (name, value) in server.surroundings {
            dataset.set(name, value, Origin::Given);
        }
        let default = (server.replica_count)(self.modes, spec, n)?;
        let replicas = if spec.replicas.is_empty() {
            Replication::new(default.into())
        } else {
            Replication::in_centres(spec.replicas.clone())
        };
        dataset.set_replicas(replicas.ok()?, Origin::Given);
        let mut nodes = spec.nodes.clone();
        if nodes.is_empty() {
            nodes.extend(names.iter().map(Node::new));
        }
        for node in &mut nodes {
            node.origins =
                NodeOrigins { region: Origin::Given, ..NodeOrigins::member(Origin::Given) };
        }
        Some(Deployment {
            system: settings_of(self.system)?.name.to_owned(),
            topology: Topology { nodes, ..Topology::default() },
            datasets: vec![dataset],
            ..Deployment::default()
        })
    }

    /// The table of settings of its database, if that has this setting of the servers. Clients choose their levels themselves.
    pub fn rule_with(
        &self,
        name: &str,
        value: &str,
        n: u16,
    ) -> Option<&'static crate::settings::Settings> {
        let vendor = settings_of(self.system)?;
        let is_level = matches!(vendor.setting(name)?.option, "read" | "write");
        (!is_level && vendor.resolve(name, value, n, &Vec::new()).is_ok()).then_some(vendor)
    }

    /// The settings of the test data on `n` nodes.
    fn dataset(&self, n: u16) -> Option<Dataset> {
        let mut settings = Vec::new();
        for access in Access::BOTH {
            settings.extend(ModeNames::of(self.system, access)?.settings(access.of(self.modes)));
        }
        settings.extend((self.system.started_with)(self.modes, self.spec(), n)?);
        for (name, value) in &self.spec().server_settings {
            if let Some(vendor) = self.rule_with(name, value, n) {
                let passed = (name.clone(), value.clone());
                settings.retain(|own| !vendor.is_same_setting(own, &passed));
                settings.push(passed);
            }
        }
        let mut dataset = Dataset::described();
        for (name, value) in settings {
            dataset.set(&name, value, Origin::Given);
        }
        Some(dataset)
    }

    /// The settings that `quorate explain` takes for three such nodes; `None` if it has none for these modes.
    pub fn database_config(&self) -> Option<DatabaseConfig> {
        let mut config = config_in_modes(self, 3)?;
        config.settings.extend(given(self.system.surroundings));
        Some(config)
    }

    /// The settings that `quorate explain` takes for `n` such nodes, as far as the cluster has reported them; `None` if it
    /// has none for these modes.
    pub fn terms(&self, n: u16) -> Option<DatabaseConfig> {
        (self.system.reported_config)(self, n)
    }

    /// Like [`Self::terms`], but what a cluster that already runs has reported replaces the settings with
    /// which Quorate would have started it. A choice among levels must hold for that cluster, as `explain` sees it.
    pub fn terms_as_discovered(&self, n: u16) -> Option<DatabaseConfig> {
        let mut config = self.terms(n)?;
        if let Some(reported) = self.spec().view().and_then(self.system.found_with) {
            let started = (self.system.started_with)(self.modes, self.spec(), n)?;
            config.settings.retain(|setting| !started.contains(setting));
            config.settings.extend(reported);
        }
        Some(config)
    }

    /// What the system relies on if it promises more in these modes than its settings do.
    pub fn relied_on(&self) -> Option<Assumption> {
        let all = self.system.relies_on;
        all.iter().find(|(write, _)| *write == self.modes.write).map(|(_, assumption)| *assumption)
    }
}

/// The settings with which Quorate starts `n` nodes in these modes; `None` if no model has them.
pub fn config_in_modes(real: &RealCluster, n: u16) -> Option<DatabaseConfig> {
    let spec = real.spec();
    // A model has a replica on each node, in one data centre.
    let has_factor =
        real.system.db.settings().iter().any(|setting| setting.name == Setting::REPLICAS);
    if has_factor && !spec.replicas.is_empty() && spec.replicas != [(String::new(), n)] {
        return None;
    }
    // Where a user can give roles, they change the guarantee, but all nodes of a model hold data and vote.
    let has_roles = real.system.db.settings().iter().any(|setting| setting.name == Setting::NODE);
    if has_roles && !spec.nodes.iter().all(|node| node.is(Role::Voter) || node.is(Role::Primary)) {
        return None;
    }
    Some(DatabaseConfig {
        system: settings_of(real.system)?.name.to_owned(),
        replicas: Replication::new(n.into()).ok()?,
        settings: real.dataset(n)?.settings,
    })
}
