//! What the input leaves open, and the other clusters that it may therefore describe.

use std::collections::BTreeSet;

use quorate_databases::cluster::{
    Blocks, Dataset, Deployment, Knowledge, Otherwise, Replication, Source, Unknown,
};
use quorate_databases::settings::{DatabaseSetting, Settings, Value};
use quorate_databases::topology::{Node, Origin, Placement, Role, Spread};
use quorate_harness::support::wording::{counted, plural};
use quorate_workload::guarantee::{Requirements, Syncing};

use super::asked::as_nodes;
use super::{Review, facts, places};
use crate::facts::origin_of;
use crate::options::apply_options;

/// Everything that an answer takes for granted: what the reader has noticed, and each fact whose origin is assumed.
pub(super) fn unknowns_of(deployment: &Deployment, system: &'static Settings) -> Vec<Unknown> {
    let mut all = deployment.knowledge.unknowns.clone();
    // A file of a client or an option may have given a setting after the reader has missed it.
    all.retain(|unknown| {
        let Otherwise::Setting(option) = unknown.otherwise else { return true };
        let mut open = deployment.datasets.iter().flat_map(|it| assumed_settings(deployment, it));
        open.any(|(setting, ..)| setting.option == option)
    });
    all.extend(unknown_state(deployment));
    // A cluster that runs may hide nodes that are down, but these help no gate to pass.
    if !system.is_sized_in_nodes() || deployment.knowledge.source != Source::Cluster {
        all.extend(unknown_replicas(deployment, system));
    }
    all.extend(unknown_settings(deployment, system));
    if deployment.knowledge.source == Source::Description {
        all = all.into_iter().map(Unknown::stated).collect();
    }
    all
}

/// What is required of the other clusters that the input may describe.
///
/// Few files state that a server syncs, and a gate that was not asked about power failures does not vouch for them. So only
/// a sync that is known to be turned off counts.
pub(super) fn required_of_others(required: &Requirements, review: &Review) -> Requirements {
    let known = review.groups.iter().map(|group| group.answer.guarantee.syncing).min();
    let is_trusted = known.is_some_and(|known| known >= required.syncing);
    let syncing = if is_trusted { Syncing::TurnedOff } else { required.syncing };
    Requirements { syncing, ..required.clone() }
}

/// What would settle an assumed fact: the file or the right that the reader names, or else an option.
fn remedy_of(deployment: &Deployment, fact: &str, option: &str) -> String {
    match deployment.knowledge.remedies.get(fact) {
        Some(remedy) => format!("{remedy}, or use {option}"),
        None => format!("use {option}"),
    }
}

fn unknown_state(deployment: &Deployment) -> Option<Unknown> {
    let (nodes, source) = (&deployment.topology.nodes, deployment.knowledge.source);
    let is_unsure = |node: &&Node| !node.is_down && node.origins.state == Origin::Assumed;
    let names: Vec<String> = nodes.iter().filter(is_unsure).map(|it| it.name.clone()).collect();
    let assumed = match names.len() {
        _ if source == Source::Description => return None,
        0 => return None,
        count if count == nodes.len() => "all nodes are up".to_owned(),
        count => format!("{} {} up", as_nodes(&names), plural(count as u64, "is", "are")),
    };
    let remedy = remedy_of(deployment, Knowledge::STATE, "--down NAMES or --down none");
    let unknown = Unknown::new(assumed, remedy, Otherwise::Down(names));
    Some(if source == Source::Cluster { unknown } else { unknown.stated() })
}

pub(super) fn unknown_replicas(deployment: &Deployment, system: &Settings) -> Option<Unknown> {
    let mut all = deployment.datasets.iter().chain(&deployment.dependencies);
    let dataset = all.find(|dataset| dataset.origins.replicas == Origin::Assumed)?;
    let replicas = dataset.replicas.as_ref()?;
    let assumed = match &dataset.name[..] {
        "" if system.is_sized_in_nodes() => {
            format!("the cluster has {}", counted(replicas.total().into(), "node"))
        }
        "" => format!("the data has RF {replicas}"),
        name => format!("{name} has RF {replicas}"),
    };
    let is_dependency = !deployment.datasets.iter().any(|own| own.name == dataset.name);
    let remedy = match deployment.knowledge.remedies.get(Knowledge::REPLICAS) {
        Some(remedy) if is_dependency => remedy.clone(),
        _ => remedy_of(deployment, Knowledge::REPLICAS, "--rf"),
    };
    Some(Unknown::new(assumed, remedy, Otherwise::Replicas))
}

fn unknown_settings(deployment: &Deployment, system: &'static Settings) -> Vec<Unknown> {
    let (behaviour, mut seen, mut all) = (&system.behaviour, BTreeSet::new(), Vec::new());
    for dataset in &deployment.datasets {
        for (setting, value, is_default) in assumed_settings(deployment, dataset) {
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
            let remedy = remedy_of(deployment, option, &option_text);
            all.push(Unknown {
                blocks,
                ..Unknown::new(assumed, remedy, Otherwise::Setting(option))
            });
        }
    }
    all
}

/// The settings of a dataset whose origin is assumed, each with its value, and whether that is its default.
pub(super) fn assumed_settings(
    deployment: &Deployment,
    dataset: &Dataset,
) -> Vec<(&'static DatabaseSetting, Value, bool)> {
    let Ok(config) = deployment.config(dataset) else { return Vec::new() };
    let Ok(choice) = config.choice() else { return Vec::new() };
    let all = choice.system.settings.iter().zip(&choice.values).enumerate();
    all.filter(|(index, _)| origin_of(dataset, &choice, *index) == Origin::Assumed)
        .map(|(_, (setting, value))| (setting, *value, *value == setting.default_for(choice.n())))
        .collect()
}

/// The clusters that this may be instead; `None` if there is no telling. Some may be invalid.
pub(super) fn alternatives_of(
    deployment: &Deployment,
    system: &'static Settings,
    otherwise: &Otherwise,
) -> Option<Vec<Deployment>> {
    let changed = |change: &dyn Fn(&mut Deployment)| {
        let mut other = deployment.clone();
        change(&mut other);
        vec![other]
    };
    Some(match otherwise {
        Otherwise::Anything => return None,
        Otherwise::Setting(option) => with_other_values(deployment, system, option),
        Otherwise::Set(settings) => changed(&|other| {
            for dataset in &mut other.datasets {
                let is_open = |(name, _): &&(&str, &str)| {
                    let is_it = |own: &str| {
                        system.setting(name).is_some_and(|setting| setting.is_called(own))
                    };
                    !dataset
                        .origins
                        .settings
                        .iter()
                        .any(|(own, origin)| *origin == Origin::Given && is_it(own))
                };
                let open: Vec<_> = settings
                    .iter()
                    .filter(is_open)
                    .map(|(name, value)| ((*name).to_owned(), (*value).to_owned()))
                    .collect();
                // A dataset that cannot have these settings keeps its own.
                let _ = apply_options(dataset, system, None, &open);
            }
        }),
        Otherwise::Transactions(level) => changed(&|other| {
            for mut dataset in deployment.datasets.iter().cloned() {
                let settings = [("write", *level), ("retries", "none")]
                    .map(|(name, value)| (name.to_owned(), value.to_owned()));
                if apply_options(&mut dataset, system, None, &settings).is_ok() {
                    other.dependencies.push(dataset);
                }
            }
        }),
        Otherwise::Replicas if system.is_sized_in_nodes() => return with_other_size(deployment),
        Otherwise::Replicas => with_other_factors(deployment),
        Otherwise::Down(names) => changed(&|other| {
            let names: BTreeSet<&String> = names.iter().collect();
            for node in &mut other.topology.nodes {
                node.is_down |= names.contains(&node.name);
            }
        }),
        Otherwise::OneDown(names) => {
            let nodes = deployment.topology.nodes.iter().enumerate();
            let named: Vec<_> = nodes.filter(|(_, node)| names.contains(&node.name)).collect();
            let is_known = named.iter().any(|(_, node)| node.is_down);
            let down = |&(index, _): &(usize, &Node)| {
                changed(&|other| other.topology.nodes[index].is_down = true)
            };
            named.iter().filter(|_| !is_known).flat_map(down).collect()
        }
        // The user may have given the nodes with this role since.
        Otherwise::Alone(role) if deployment.topology.has(*role) => Vec::new(),
        Otherwise::Alone(role) => changed(&|other| {
            if let Some(node) = busy_node(deployment) {
                other.topology.nodes[node].roles.push(*role);
            }
        }),
        Otherwise::Electors(role) => places::with_electors_together(deployment, *role),
        Otherwise::Leader => places::with_each_leader(deployment),
        Otherwise::Beside => changed(&move_controllers_beside_data),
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
fn busy_node(deployment: &Deployment) -> Option<usize> {
    let nodes = &deployment.topology.nodes;
    let mut candidates = deployment.topology.such(|node| node.is(Role::Primary));
    if let Some(Placement::Listed(sets)) = &deployment.datasets.first()?.placement {
        let in_sync = sets.iter().take(1).flat_map(|set| {
            set.replicas.iter().copied().filter(|node| !set.lagging.contains(node))
        });
        candidates.extend(in_sync);
    }
    candidates.extend(deployment.topology.such(Node::has_data));
    candidates.into_iter().find(|node| !nodes[*node].is_down)
}

fn move_controllers_beside_data(deployment: &mut Deployment) {
    let separate = deployment.topology.such(|node| !node.is_member() && !node.is_down);
    let is_free = |node: &Node| !node.is_down && !node.roles.iter().any(|it| it.is_separate());
    let mut hosts = deployment.topology.such(|node| node.has_data() && is_free(node));
    let busy = busy_node(deployment);
    hosts.sort_by_key(|node| Some(*node) != busy);
    for (controller, host) in separate.into_iter().zip(hosts) {
        // A node without roles counts for nothing, and the indices of the others stay.
        let roles = std::mem::take(&mut deployment.topology.nodes[controller].roles);
        deployment.topology.nodes[host].roles.extend(roles);
    }
}

fn with_other_values(
    deployment: &Deployment,
    system: &'static Settings,
    option: &str,
) -> Vec<Deployment> {
    let Some(setting) = system.setting(option) else { return Vec::new() };
    let is_open = |dataset: &Dataset| {
        assumed_settings(deployment, dataset).iter().any(|(open, ..)| open.option == option)
    };
    let open: Vec<bool> = deployment.datasets.iter().map(is_open).collect();
    let size = |dataset: &Dataset| dataset.replicas.clone().unwrap_or_default().total();
    let most = deployment.datasets.iter().map(size).max().unwrap_or_default();
    let with = |value: Value| {
        let mut other = deployment.clone();
        for (dataset, _) in other.datasets.iter_mut().zip(&open).filter(|(_, open)| **open) {
            // A dataset with fewer replicas gets the greatest number that it can have.
            let value = setting.values(size(dataset)).find(|own| *own == value);
            let value = value.or(setting.values(size(dataset)).last())?;
            apply_options(dataset, system, None, &[(option.to_owned(), value.to_string())]).ok()?;
        }
        Some(other)
    };
    setting.values(most).filter_map(with).collect()
}

/// Files and discovery may miss a node. If options give no size, it may be any.
fn with_other_size(deployment: &Deployment) -> Option<Vec<Deployment>> {
    if deployment.knowledge.source == Source::Description {
        return None;
    }
    let mut other = deployment.clone();
    let like = other.topology.nodes.first().map(|node| (node.region.clone(), node.rack.clone()));
    let (region, rack) = like.unwrap_or_default();
    other.topology.nodes.push(Node { region, rack, ..Node::new("a further node") });
    let (added, count) = (other.topology.nodes.len() - 1, other.topology.members("").len());
    for dataset in other.datasets.iter_mut().filter(|it| it.origins.replicas == Origin::Assumed) {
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
fn with_other_factors(deployment: &Deployment) -> Vec<Deployment> {
    let with = |most: usize| {
        let mut other = deployment.clone();
        let all = other.datasets.iter_mut().chain(&mut other.dependencies);
        for dataset in all.filter(|dataset| dataset.origins.replicas == Origin::Assumed) {
            let count = |region: &str| deployment.topology.members(region).len().min(most);
            let replicas = match dataset.replicas.as_ref()?.centres() {
                [] => Replication::new(count("")),
                centres => Replication::in_centres(
                    centres.iter().map(|(name, _)| (name.clone(), count(name) as u16)).collect(),
                ),
            };
            dataset.replicas = Some(replicas.ok()?);
        }
        Some(other)
    };
    [1, 2, 3, usize::MAX].into_iter().filter_map(with).collect()
}
