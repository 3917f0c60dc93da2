//! The settings and the placement of a dataset on the nodes of its cluster.

use super::behaviour::given;
use super::{DatabaseConfig, DatabaseSettings, Settings};
use crate::cluster::{Dataset, Deployment};
use crate::topology::Placement;

impl Deployment {
    /// The settings of a dataset, with the defaults that follow from its nodes.
    ///
    /// # Errors
    /// If they contradict each other.
    pub fn config(&self, dataset: &Dataset) -> Result<DatabaseConfig, String> {
        let system = Settings::find(&self.system, dataset.replicas.as_ref())?;
        let (mut replicas, mut settings) = (dataset.replicas.clone(), dataset.settings.clone());
        if let Some(manager) = system.behaviour.manager
            && self.knowledge.manager.as_deref() == Some(manager.name)
            && let (option, value) = manager.by_default
            && given(&settings, &[option]).is_none()
        {
            settings.push((option.to_owned(), value.to_owned()));
        }
        (system.behaviour.complete)(&mut replicas, &mut settings, &self.topology)
            .map_err(|problem| format!("{}: {problem}", system.name))?;
        Ok(DatabaseConfig {
            system: self.system.clone(),
            replicas: replicas.unwrap_or_default(),
            settings,
        })
    }

    pub fn placement<'d>(
        &self,
        dataset: &'d Dataset,
        choice: &DatabaseSettings<'_>,
    ) -> Result<std::borrow::Cow<'d, Placement>, String> {
        if let Some(listed @ Placement::Listed(_)) = &dataset.placement {
            return Ok(std::borrow::Cow::Borrowed(listed));
        }
        let usual = choice
            .placement(&self.topology)
            .map_err(|problem| format!("{}: {problem}", self.system))?;
        Ok(std::borrow::Cow::Owned(dataset.placement.clone().unwrap_or(usual)))
    }
}
