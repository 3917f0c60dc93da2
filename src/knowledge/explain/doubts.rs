//! What the input leaves open, and the other clusters that it may therefore describe.

use std::collections::BTreeSet;

use quorate_harness::support::wording::{counted, plural};

use super::asked::as_nodes;
use super::facts;
use crate::cluster::{
    Blocks, Dataset, Deployment, Knowledge, Otherwise, Replication, Source, Unknown,
};
use crate::databases::settings::{DatabaseSetting, System, Value};
use crate::topology::{Node, Origin, Placement, Role, Spread};

impl Deployment {
    /// Everything that an answer takes for granted: what the reader has noticed, and each fact whose origin is assumed.
    pub(super) fn unknowns(&self, system: &'static System) -> Vec<Unknown> {
        let mut all = self.knowledge.unknowns.clone();
        // A file of a client or an option may have given a setting after the reader has missed it.
        all.retain(|unknown| {
            let Otherwise::Setting(option) = unknown.otherwise else { return true };
            let mut open = self.datasets.iter().flat_map(|it| self.assumed_settings(it));
            open.any(|(setting, ..)| setting.option == option)
        });
        all.extend(self.unknown_state());
        // A cluster that runs may hide nodes that are down, but these help no gate to pass.
        if !system.is_sized_in_nodes() || self.knowledge.source != Source::Cluster {
            all.extend(self.unknown_replicas(system));
        }
        all.extend(self.unknown_settings(system));
        if self.knowledge.source == Source::Description {
            all = all.into_iter().map(Unknown::stated).collect();
        }
        all
    }

    /// What would settle an assumed fact: the file or the right that the reader names, or else an option.
    fn remedy(&self, fact: &str, option: &str) -> String {
        match self.knowledge.remedies.get(fact) {
            Some(remedy) => format!("{remedy}, or use {option}"),
            None => format!("use {option}"),
        }
    }

    fn unknown_state(&self) -> Option<Unknown> {
        let (nodes, source) = (&self.topology.nodes, self.knowledge.source);
        let is_unsure = |node: &&Node| !node.is_down && node.origins.state == Origin::Assumed;
        let names: Vec<String> = nodes.iter().filter(is_unsure).map(|it| it.name.clone()).collect();
        let assumed = match names.len() {
            _ if source == Source::Description => return None,
            0 => return None,
            count if count == nodes.len() => "all nodes are up".to_owned(),
            count => format!("{} {} up", as_nodes(&names), plural(count as u64, "is", "are")),
        };
        let remedy = self.remedy(Knowledge::STATE, "--down NAMES or --down none");
        let unknown = Unknown::new(assumed, remedy, Otherwise::Down(names));
        Some(if source == Source::Cluster { unknown } else { unknown.stated() })
    }

    pub(super) fn unknown_replicas(&self, system: &System) -> Option<Unknown> {
        let mut all = self.datasets.iter().chain(&self.dependencies);
        let dataset = all.find(|dataset| dataset.origins.replicas == Origin::Assumed)?;
        let replicas = dataset.replicas.as_ref()?;
        let assumed = match &dataset.name[..] {
            "" if system.is_sized_in_nodes() => {
                format!("the cluster has {}", counted(replicas.total().into(), "node"))
            }
            "" => format!("the data has RF {replicas}"),
            name => format!("{name} has RF {replicas}"),
        };
        let is_dependency = !self.datasets.iter().any(|own| own.name == dataset.name);
        let remedy = match self.knowledge.remedies.get(Knowledge::REPLICAS) {
            Some(remedy) if is_dependency => remedy.clone(),
            _ => self.remedy(Knowledge::REPLICAS, "--rf"),
        };
        Some(Unknown::new(assumed, remedy, Otherwise::Replicas))
    }

    fn unknown_settings(&self, system: &'static System) -> Vec<Unknown> {
        let (behaviour, mut seen, mut all) = (&system.behaviour, BTreeSet::new(), Vec::new());
        for dataset in &self.datasets {
            for (setting, value, is_default) in self.assumed_settings(dataset) {
                let option = setting.option;
                if !seen.insert(option) {
                    continue;
                }
                let clause = behaviour.clauses.iter().find(|(own, _)| *own == option);
                let assumed = match (clause.filter(|_| is_default), facts::name(setting)) {
                    (Some((_, clause)), _) => (*clause).to_owned(),
                    (None, "read" | "write") => format!("--{option} is {value}"),
                    (None, name) => format!("{name} is {value}"),
                };
                let option_text = if setting.is_flag() {
                    format!("--set {option}=on or --set {option}=off")
                } else {
                    setting.option()
                };
                let blocks = if behaviour.of_clients.contains(&option) {
                    Blocks::Nothing
                } else if behaviour.without_default.contains(&option) {
                    Blocks::Requirements
                } else {
                    Blocks::Every
                };
                let remedy = self.remedy(option, &option_text);
                all.push(Unknown {
                    blocks,
                    ..Unknown::new(assumed, remedy, Otherwise::Setting(option))
                });
            }
        }
        all
    }

    /// The settings of a dataset whose origin is assumed, each with its value, and whether that is its default.
    fn assumed_settings(&self, dataset: &Dataset) -> Vec<(&'static DatabaseSetting, Value, bool)> {
        let Ok(config) = self.config(dataset) else { return Vec::new() };
        let Ok(choice) = config.choice() else { return Vec::new() };
        let all = choice.system.settings.iter().zip(&choice.values).enumerate();
        all.filter(|(index, _)| dataset.origin_of(&choice, *index) == Origin::Assumed)
            .map(|(_, (setting, value))| {
                (setting, *value, *value == setting.default_for(choice.n()))
            })
            .collect()
    }

    /// The clusters that this may be instead; `None` if there is no telling. Some may be invalid.
    pub(super) fn alternatives(
        &self,
        system: &'static System,
        otherwise: &Otherwise,
    ) -> Option<Vec<Self>> {
        let changed = |change: &dyn Fn(&mut Self)| {
            let mut other = self.clone();
            change(&mut other);
            vec![other]
        };
        Some(match otherwise {
            Otherwise::Anything => return None,
            Otherwise::Setting(option) => self.with_other_values(system, option),
            Otherwise::Set(settings) => changed(&|other| {
                for dataset in &mut other.datasets {
                    let is_open = |(name, _): &&(&str, &str)| {
                        dataset.origins.settings.get(*name) != Some(&Origin::Given)
                    };
                    let open: Vec<_> = settings
                        .iter()
                        .filter(is_open)
                        .map(|(name, value)| ((*name).to_owned(), (*value).to_owned()))
                        .collect();
                    // A dataset that cannot have these settings keeps its own.
                    let _ = dataset.apply(system, None, &open);
                }
            }),
            Otherwise::Transactions(level) => changed(&|other| {
                for mut dataset in self.datasets.iter().cloned() {
                    let settings = [("write", *level), ("retries", "none")]
                        .map(|(name, value)| (name.to_owned(), value.to_owned()));
                    if dataset.apply(system, None, &settings).is_ok() {
                        other.dependencies.push(dataset);
                    }
                }
            }),
            Otherwise::Replicas if system.is_sized_in_nodes() => return self.with_other_size(),
            Otherwise::Replicas => self.with_other_factors(),
            Otherwise::Down(names) => changed(&|other| {
                let names: BTreeSet<&String> = names.iter().collect();
                for node in &mut other.topology.nodes {
                    node.is_down |= names.contains(&node.name);
                }
            }),
            Otherwise::OneDown(names) => {
                let nodes = self.topology.nodes.iter().enumerate();
                let named: Vec<_> = nodes.filter(|(_, node)| names.contains(&node.name)).collect();
                let is_known = named.iter().any(|(_, node)| node.is_down);
                let down = |&(index, _): &(usize, &Node)| {
                    changed(&|other| other.topology.nodes[index].is_down = true)
                };
                named.iter().filter(|_| !is_known).flat_map(down).collect()
            }
            // The user may have given the nodes with this role since.
            Otherwise::Alone(role) if self.topology.has(*role) => Vec::new(),
            Otherwise::Alone(role) => changed(&|other| {
                if let Some(node) = self.busy_node() {
                    other.topology.nodes[node].roles.push(*role);
                }
            }),
            Otherwise::Beside => changed(&Self::move_controllers_beside_data),
            Otherwise::Unspread => changed(&|other| {
                for dataset in &mut other.datasets {
                    dataset.placement = Some(Placement::Spread(Spread::Anywhere));
                }
            }),
            Otherwise::Needed(dataset) => {
                changed(&|other| other.dependencies.push(Dataset::clone(dataset)))
            }
            Otherwise::Exposed(risks) => {
                changed(&|other| other.knowledge.risks.extend_from_slice(risks))
            }
            Otherwise::Together => changed(&|other| other.knowledge.source = Source::Cluster),
        })
    }

    /// A live node that the first dataset relies on: its primary, or a replica that is in sync.
    fn busy_node(&self) -> Option<usize> {
        let nodes = &self.topology.nodes;
        let mut candidates = self.topology.such(|node| node.is(Role::Primary));
        if let Some(Placement::Listed(sets)) = &self.datasets.first()?.placement {
            let in_sync = sets.iter().take(1).flat_map(|set| {
                set.replicas.iter().copied().filter(|node| !set.lagging.contains(node))
            });
            candidates.extend(in_sync);
        }
        candidates.extend(self.topology.such(Node::has_data));
        candidates.into_iter().find(|node| !nodes[*node].is_down)
    }

    fn move_controllers_beside_data(&mut self) {
        let separate = self.topology.such(|node| !node.is_member() && !node.is_down);
        let is_free = |node: &Node| !node.is_down && !node.roles.iter().any(|it| it.is_separate());
        let mut hosts = self.topology.such(|node| node.has_data() && is_free(node));
        let busy = self.busy_node();
        hosts.sort_by_key(|node| Some(*node) != busy);
        for (controller, host) in separate.into_iter().zip(hosts) {
            // A node without roles counts for nothing, and the indices of the others stay.
            let roles = std::mem::take(&mut self.topology.nodes[controller].roles);
            self.topology.nodes[host].roles.extend(roles);
        }
    }

    fn with_other_values(&self, system: &'static System, option: &str) -> Vec<Self> {
        let Some(setting) = system.setting(option) else { return Vec::new() };
        let is_open = |dataset: &Dataset| {
            self.assumed_settings(dataset).iter().any(|(open, ..)| open.option == option)
        };
        let open: Vec<bool> = self.datasets.iter().map(is_open).collect();
        let size = |dataset: &Dataset| dataset.replicas.clone().unwrap_or_default().total();
        let most = self.datasets.iter().map(size).max().unwrap_or_default();
        let with = |value: Value| {
            let mut other = self.clone();
            for (dataset, _) in other.datasets.iter_mut().zip(&open).filter(|(_, open)| **open) {
                // A dataset with fewer replicas gets the greatest number that it can have.
                let value = setting.values(size(dataset)).find(|own| *own == value);
                let value = value.or(setting.values(size(dataset)).last())?;
                dataset.apply(system, None, &[(option.to_owned(), value.to_string())]).ok()?;
            }
            Some(other)
        };
        setting.values(most).filter_map(with).collect()
    }

    /// Files and discovery may miss a node. If options give no size, it may be any.
    fn with_other_size(&self) -> Option<Vec<Self>> {
        if self.knowledge.source == Source::Description {
            return None;
        }
        let mut other = self.clone();
        let like =
            other.topology.nodes.first().map(|node| (node.region.clone(), node.rack.clone()));
        let (region, rack) = like.unwrap_or_default();
        other.topology.nodes.push(Node { region, rack, ..Node::new("a further node") });
        let (added, count) = (other.topology.nodes.len() - 1, other.topology.members("").len());
        for dataset in other.datasets.iter_mut().filter(|it| it.origins.replicas == Origin::Assumed)
        {
            dataset.replicas = Replication::new(count).ok();
            if let Some(Placement::Listed(sets)) = &mut dataset.placement {
                for set in sets {
                    set.replicas.push(added);
                }
            }
        }
        Some(vec![other])
    }

    /// One, two and three replicas, and one on each node: with an even number, a majority survives fewer failures.
    fn with_other_factors(&self) -> Vec<Self> {
        let with = |most: usize| {
            let mut other = self.clone();
            let all = other.datasets.iter_mut().chain(&mut other.dependencies);
            for dataset in all.filter(|dataset| dataset.origins.replicas == Origin::Assumed) {
                let count = |region: &str| self.topology.members(region).len().min(most);
                let replicas = match dataset.replicas.as_ref()?.centres() {
                    [] => Replication::new(count("")),
                    centres => Replication::in_centres(
                        centres
                            .iter()
                            .map(|(name, _)| (name.clone(), count(name) as u16))
                            .collect(),
                    ),
                };
                dataset.replicas = Some(replicas.ok()?);
            }
            Some(other)
        };
        [1, 2, 3, usize::MAX].into_iter().filter_map(with).collect()
    }
}
