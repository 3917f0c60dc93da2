//! The deployment that a cluster has reported.

use crate::cluster::setup::{Stored, View};
use crate::cluster::{Dataset, Deployment};
use crate::model::topology::Topology;

impl Deployment {
    /// The cluster as it is in a view.
    ///
    /// # Errors
    /// If there is no rule for its product.
    pub fn of_view(view: &View) -> Result<Self, String> {
        let system = view.rule.ok_or_else(|| {
            let notes =
                view.notes.iter().map(|note| format!(" {note}")).collect::<Vec<_>>().concat();
            format!(
                "cannot explain this cluster of {}: there is no rule for it, or too little is known; `quorate run --connect` tests it.{notes}",
                view.title()
            )
        })?;
        let dataset = |stored: &Stored| {
            let replicas = stored.replicas.as_deref().map(str::parse).transpose();
            Ok(Dataset {
                name: stored.name.clone(),
                replicas: replicas.map_err(|problem| format!("{}: {problem}", stored.name))?,
                settings: stored.settings.clone(),
                placement: stored.placement.clone(),
            })
        };
        Ok(Self {
            system: system.to_owned(),
            product: view.title(),
            topology: Topology {
                nodes: view.members.iter().map(|peer| peer.node.clone()).collect(),
            },
            datasets: view.datasets.iter().map(dataset).collect::<Result<_, String>>()?,
            notes: [format!("This is the state that {} reports now.", view.title())]
                .into_iter()
                .chain(view.notes.clone())
                .collect(),
        })
    }
}
