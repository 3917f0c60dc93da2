//! What a picture of a deployment needs besides its review.

use super::{Question, Review};
use crate::cluster::Deployment;
use crate::topology::{AllRules, Placement};

#[derive(Debug, Clone)]
pub struct Diagram {
    /// The nodes that hold one key of the worst dataset.
    pub replicas: Vec<usize>,
    /// The rules of each dataset; `None` if they are too many for a page.
    pub datasets: Option<Vec<Ruled>>,
}

#[derive(Debug, Clone)]
pub struct Ruled {
    pub name: String,
    pub rules: AllRules,
    /// Whether only its availability counts.
    pub is_only_needed: bool,
}

impl Deployment {
    pub fn diagram(&self, review: &Review, question: &Question) -> Result<Diagram, String> {
        let worst = review.groups[0].datasets.first().map_or("", String::as_str);
        let (strictest, mut replicas, mut datasets) = (self.strictest()?, Vec::new(), Vec::new());
        let needed = strictest.iter().chain(&self.dependencies).map(|dataset| (dataset, true));
        let all = self.datasets.iter().map(|dataset| (dataset, false)).chain(needed);
        for (dataset, is_only_needed) in
            all.filter(|(it, _)| review.invalid.iter().all(|(name, _)| *name != it.name))
        {
            let config = self.config(dataset)?;
            let rules = self.with_layout(dataset, &config.choice()?, |layout| {
                if let Placement::Listed(sets) = layout.narrowed()
                    && dataset.name == worst
                {
                    replicas = sets
                        .into_iter()
                        .flat_map(|set| set.replicas)
                        .filter(|node| self.topology.nodes[*node].has_data())
                        .collect();
                }
                layout.all_rules(self.clients_in(question))
            })?;
            datasets.push(rules.map(|rules| Ruled {
                name: dataset.name.clone(),
                rules,
                is_only_needed,
            }));
        }
        Ok(Diagram { replicas, datasets: datasets.into_iter().collect() })
    }
}
