//! The settings that Quorate gives a real system in each of its modes.

use super::Server;
use super::live::SystemWithModes;
use super::settings::behaviour::Given;
use super::settings::{Assumption, DatabaseConfig};

impl SystemWithModes {
    /// The settings that `quorate explain` takes for three such nodes; `None` if it has none for these modes.
    pub fn database_config(&self) -> Option<DatabaseConfig> {
        let mut config = config_in_modes(*self, 3)?;
        config.settings.extend(given(Server::of(self.system)?.surroundings));
        Some(config)
    }

    /// The settings that `quorate explain` takes for `n` such nodes, as far as the cluster has reported them; `None` if it
    /// has none for these modes.
    pub(crate) fn terms(&self, n: u16) -> Option<DatabaseConfig> {
        (Server::of(self.system)?.reported_config)(*self, n)
    }

    /// What the system relies on if it promises more in these modes than its settings do.
    pub(crate) fn relied_on(&self) -> Option<Assumption> {
        let all = Server::of(self.system)?.relies_on;
        all.iter().find(|(write, _)| *write == self.modes.write).map(|(_, assumption)| *assumption)
    }
}

/// The settings with which Quorate starts `n` nodes in these modes; `None` if no model has them.
pub(crate) fn config_in_modes(real: SystemWithModes, n: u16) -> Option<DatabaseConfig> {
    let setup = real.system.setup();
    // A model has a replica on each node, in one data centre.
    if !setup.replicas.is_empty() && setup.replicas != [(String::new(), n)] {
        return None;
    }
    let (database, server) = super::row::find(real.system)?;
    Some(DatabaseConfig {
        system: database.settings.first()?.name.to_owned(),
        replicas: n.to_string().parse().ok()?,
        settings: (server.settings)(real.modes, setup, n)?,
    })
}

/// Settings with these names and values.
pub(crate) fn given(settings: &[(&str, &str)]) -> Given {
    settings.iter().map(|(name, value)| ((*name).to_owned(), (*value).to_owned())).collect()
}
