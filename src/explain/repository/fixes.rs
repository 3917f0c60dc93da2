//! Searches for the smallest change with which a dataset meets a requirement. The line of that change is the one to blame.

use std::collections::BTreeSet;
use std::fmt;

use quorate_databases::cluster::{Dataset, Deployment, Replication};
use quorate_databases::settings::{DatabaseConfig, Growth, Settings, Value};
use quorate_databases::topology::{Node, Origin, Placement, Role};
use quorate_harness::support::wording::counted;
use quorate_harness::uses::Method;
use quorate_workload::guarantee::{Answer, Requirement, answer_for};

use super::Lint;
use crate::Group;
use crate::asked::unmet_by_rule;
use crate::change::members::grow;
use crate::change::plan_change;
use crate::facts::origin_of;
use crate::options::apply_options;

/// Larger clusters get no further nodes or replicas.
const GROWTH_MAX: usize = 4;
const TRIES_MAX: usize = 600;

#[derive(Debug, Clone)]
enum Edit {
    /// The index of a setting, and its value.
    Set(usize, Value),
    /// The replicas, and as many nodes as those need.
    Replicas(Replication),
    /// So many nodes of a service beside the replicas.
    Separate(Role, usize),
    /// So many further nodes for replicas.
    Nodes(usize),
}

#[derive(Debug, Clone)]
pub(super) struct Fix {
    edits: Vec<Edit>,
    text: String,
}

impl fmt::Display for Fix {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.text)
    }
}

impl Fix {
    /// The first line that it changes for a dataset. A setting that no file has belongs beside the number of replicas.
    pub(super) fn origin(&self, deployment: &Deployment, dataset: &Dataset) -> Origin {
        let of_node = |is_meant: &dyn Fn(&Node) -> bool| {
            Some(deployment.topology.nodes.iter().find(|it| is_meant(it))?.origins.member.clone())
        };
        let of_edit = |edit: &Edit| match edit {
            Edit::Set(index, _) => {
                Some(origin_of(dataset, &deployment.config(dataset).ok()?.choice().ok()?, *index))
            }
            Edit::Replicas(_) => Some(dataset.origins.replicas.clone()),
            Edit::Separate(role, _) => of_node(&|node| node.is(*role)),
            Edit::Nodes(_) => of_node(&Node::is_member),
        };
        let mut all = self
            .edits
            .iter()
            .filter_map(of_edit)
            .chain([dataset.origins.replicas.clone()])
            .chain(of_node(&Node::is_member));
        all.find(|origin| matches!(origin, Origin::File { .. })).unwrap_or_default()
    }
}

impl Edit {
    /// Changes a deployment with one dataset, and says how.
    fn apply(&self, system: &Settings, deployment: &mut Deployment) -> Option<String> {
        let members = deployment.topology.members("").len();
        match self {
            Self::Set(index, value) => {
                let setting = &system.settings[*index];
                let old = deployment.config(&deployment.datasets[0]).ok()?;
                apply_options(
                    &mut deployment.datasets[0],
                    system,
                    None,
                    &[(setting.option.to_owned(), value.to_string())],
                )
                .ok()?;
                if let Some(text) =
                    deployment.knowledge.fixes.get(&*format!("{}={value}", setting.option))
                {
                    return Some((*text).to_owned());
                }
                let old = old.choice().ok()?;
                if old.is_managed(setting) {
                    let new = deployment.config(&deployment.datasets[0]).ok()?;
                    let new = new.choice().ok().filter(|new| new.is_advised_after(&old))?;
                    let changes = new.written_changes_from(&old);
                    return (!changes.is_empty()).then(|| format!("set {changes}"));
                }
                Some(match setting.written {
                    "" => format!("{} at {value} in all clients", setting.option),
                    _ if system.behaviour.of_clients.contains(&setting.option) => {
                        format!("set {} in all clients", setting.change(*value))
                    }
                    _ => format!("set {}", setting.change(*value)),
                })
            }
            Self::Replicas(replicas) => {
                let dataset = &mut deployment.datasets[0];
                let is_on_all =
                    dataset.replicas.as_ref().is_none_or(|old| usize::from(old.total()) >= members);
                dataset.placement.take_if(|placement| matches!(placement, Placement::Listed(_)));
                dataset.replicas = Some(replicas.clone());
                let whole = [(String::new(), replicas.total())];
                grow(
                    deployment,
                    if replicas.centres().is_empty() { &whole } else { replicas.centres() },
                );
                let now = deployment.topology.members("").len();
                let nodes = counted(now as u64, "node");
                Some(match now {
                    _ if system.is_sized_in_nodes() && is_on_all => format!("run {nodes}"),
                    _ if now > members => {
                        format!("raise the replication factor to {replicas}, on {nodes}")
                    }
                    _ => format!("raise the replication factor to {replicas}"),
                })
            }
            Self::Separate(role, count) => {
                let nodes = &mut deployment.topology.nodes;
                let (known, region) = (
                    nodes.iter().filter(|node| node.is(*role)).count(),
                    nodes.first()?.region.clone(),
                );
                let new = |number| Node {
                    roles: vec![*role],
                    region: region.clone(),
                    ..Node::new(format!("new {} {number}", role.name()))
                };
                nodes.extend((known..*count).map(new));
                Some(format!("run {}", counted(*count as u64, role.name())))
            }
            Self::Nodes(more) => {
                let regions: BTreeSet<String> =
                    deployment.topology.nodes.iter().map(|node| node.region.clone()).collect();
                let wanted = |region: String| {
                    Some((
                        region.clone(),
                        u16::try_from(deployment.topology.members(&region).len() + more).ok()?,
                    ))
                };
                grow(deployment, &regions.into_iter().map(wanted).collect::<Option<Vec<_>>>()?);
                Some(format!(
                    "run {}",
                    counted(deployment.topology.members("").len() as u64, "node")
                ))
            }
        }
    }
}

/// The changes of the size of a deployment with one dataset, the smallest first.
fn sizes(system: &Settings, deployment: &Deployment) -> [Vec<Edit>; 2] {
    let replicas = deployment.datasets[0].replicas.clone().unwrap_or_default();
    let larger = |more: u16| match replicas.centres() {
        [] => Replication::new((replicas.total() + more).into()).ok(),
        centres => {
            let least = centres.iter().map(|(_, count)| *count).min()? + more;
            Replication::in_centres(
                centres.iter().map(|(name, count)| (name.clone(), least.max(*count))).collect(),
            )
            .ok()
        }
    };
    // Two replicas can either survive a failure or keep two copies, so the next fix would ask for a third.
    let least = if replicas.total() == 1 { 2 } else { 1 };
    let nodes = (1..=GROWTH_MAX).map(Edit::Nodes).filter(|_| !system.is_sized_in_nodes());
    let of_replicas =
        nodes.chain((least..=GROWTH_MAX as u16).filter_map(larger).map(Edit::Replicas)).collect();
    let of_role = |role: &Role| {
        let (role, known) = (*role, deployment.topology.such(|node| node.is(*role)).len());
        (known + 1..=known + GROWTH_MAX)
            .filter(move |count| known > 0 && count % 2 == 1)
            .map(move |count| Edit::Separate(role, count))
    };
    [
        of_replicas,
        system.behaviour.roles.iter().filter(|role| role.is_separate()).flat_map(of_role).collect(),
    ]
}

/// Every other value of each setting, the nearest first.
fn settings(deployment: &Deployment) -> Vec<Edit> {
    let Ok(config) = deployment.config(&deployment.datasets[0]) else { return Vec::new() };
    let Ok(choice) = config.choice() else { return Vec::new() };
    // Such a level needs other statements in the application, so it comes last.
    let is_of_transactions = |value: Value| {
        let (has_transactions, mut all) =
            (choice.system.behaviour.has_transactions, choice.system.settings.iter().enumerate());
        !has_transactions(&choice)
            && all.any(|(index, setting)| {
                setting.values(choice.n()).any(|own| own == value)
                    && has_transactions(&choice.with(index, value))
            })
    };
    let mut all = Vec::new();
    for (index, (setting, own)) in choice.system.settings.iter().zip(&choice.values).enumerate() {
        let values: Vec<Value> = setting.values(choice.n()).collect();
        let place = values.iter().position(|value| value == own).unwrap_or(0);
        // No file sets what only describes the surroundings, such as whether a tool promotes standbys.
        let is_settable = !(setting.is_flag()
            && choice.system.behaviour.without_default.contains(&setting.option));
        let others =
            values.into_iter().enumerate().filter(|(_, value)| value != own && is_settable);
        all.extend(others.map(|(other, value)| {
            (
                (is_of_transactions(value), other < place, other.abs_diff(place)),
                Edit::Set(index, value),
            )
        }));
    }
    all.sort_by_key(|(distance, _)| *distance);
    all.into_iter().map(|(_, edit)| edit).collect()
}

impl Lint<'_> {
    /// A change with which a dataset meets all requirements, or else this one and all that it meets now. No setting weakens its guarantee.
    pub(super) fn fix(
        self,
        deployment: &Deployment,
        dataset: &Dataset,
        group: &Group,
        requirement: Requirement,
    ) -> Option<Fix> {
        let system = Settings::named(&deployment.system)?;
        let start = Deployment {
            system: deployment.system.clone(),
            topology: deployment.topology.clone(),
            datasets: vec![Dataset { strictest: Vec::new(), ..dataset.clone() }],
            knowledge: quorate_databases::cluster::Knowledge {
                clients_in: deployment.knowledge.clients_in.clone(),
                fixes: deployment.knowledge.fixes.clone(),
                manager: deployment.knowledge.manager.clone(),
                ..Default::default()
            },
            ..Deployment::default()
        };
        let missed: Vec<Requirement> = unmet_by_rule(deployment, group, self.requirements)
            .iter()
            .map(|it| it.requirement)
            .collect();
        let edited = |edits: &[Edit]| {
            let mut other = start.clone();
            let texts: Option<Vec<String>> =
                edits.iter().map(|edit| edit.apply(system, &mut other)).collect();
            Some((other, texts?.join(", and ")))
        };
        let answer = |edits: &[Edit]| {
            let (other, text) = edited(edits)?;
            let config = other.config(&other.datasets[0]).ok()?;
            // Settings that the theory leaves out would only hide the problem.
            let omitted = |config: &DatabaseConfig| {
                Some(config.choice().ok()?.omissions(Method::Theory).len())
            };
            if omitted(&config) > omitted(&group.answer.guarantee.config) {
                return None;
            }
            Some((
                answer_for(&other, &other.datasets[0], &config.choice().ok()?, self.question)
                    .ok()?,
                text,
            ))
        };
        // The fix, and whether it leaves nothing missed.
        let tried = |edits: Vec<Edit>| {
            let (after, text) = answer(&edits)?;
            let mut unmet = self.requirements.unmet(&after);
            unmet.retain(|it| !group.is_only_needed || it.requirement < Requirement::Durability);
            let is_better = unmet
                .iter()
                .all(|it| it.requirement != requirement && missed.contains(&it.requirement));
            if !is_better || after.loses_writes() && !group.answer.loses_writes() {
                return None;
            }
            let sizes: Vec<Edit> =
                edits.iter().filter(|edit| !matches!(edit, Edit::Set(..))).cloned().collect();
            let keeps = |before: &Answer| {
                after.guarantee.promise.condition.implies(before.guarantee.promise.condition)
            };
            (keeps(&group.answer) || keeps(&answer(&sizes)?.0))
                .then_some((Fix { edits, text }, unmet.is_empty()))
        };
        let [replicas, separate] = sizes(system, &start);
        let both = separate
            .iter()
            .flat_map(|one| replicas.iter().map(|other| vec![other.clone(), one.clone()]));
        let grown: Vec<Vec<Edit>> =
            separate.iter().chain(&replicas).map(|edit| vec![edit.clone()]).chain(both).collect();
        let with_settings = |before: &Vec<Edit>| {
            let settings = edited(before).map_or_default(|(other, _)| settings(&other));
            settings.into_iter().map(|edit| [&before[..], &[edit]].concat()).collect::<Vec<_>>()
        };
        let one_setting = with_settings(&Vec::new());
        // More nodes are the usual cure for an outage, and a setting for a loss.
        let (first, second) =
            if requirement == Requirement::Failures && start.topology.members("").len() < 3 {
                (&grown, &one_setting)
            } else {
                (&one_setting, &grown)
            };
        let pairs =
            grown.iter().take(2 * GROWTH_MAX + 2).chain(&one_setting).flat_map(with_settings);
        let mut partial = None;
        for (fix, is_whole) in
            first.iter().chain(second).cloned().chain(pairs).take(TRIES_MAX).filter_map(tried)
        {
            if is_whole {
                return Some(self.with_steps(system, &start, fix));
            }
            partial.get_or_insert(fix);
        }
        partial.map(|fix| self.with_steps(system, &start, fix))
    }

    /// New replicas may answer before they have any data. Such a fix comes with the steps that keep reads fresh meanwhile.
    fn with_steps(self, system: &Settings, start: &Deployment, mut fix: Fix) -> Fix {
        let change = |edit: &Edit| match edit {
            Edit::Set(index, value) => {
                Some((system.settings[*index].option.to_owned(), value.to_string()))
            }
            Edit::Replicas(replicas) => Some(("rf".to_owned(), replicas.to_string())),
            Edit::Separate(..) | Edit::Nodes(_) => None,
        };
        let is_resized = fix.edits.iter().any(|edit| matches!(edit, Edit::Replicas(_)));
        if let Growth::Repaired(repair) = system.behaviour.growth
            && is_resized
        {
            let changes: Vec<_> = fix.edits.iter().filter_map(change).collect();
            fix.text += &match plan_change(start, &changes, self.question)
                .ok()
                .and_then(|change| change.steps)
            {
                Some(steps) => format!(", in these steps: {}", steps.join("; ")),
                None => format!(", and {repair} before clients read again"),
            };
        }
        fix
    }
}
