//! Whether a change of settings or of the number of replicas is safe, and the steps that make it so.

mod ends;
pub(crate) mod members;
mod plan;
mod runbook;
mod state;

use quorate_databases::cluster::{Dataset, Deployment, Replication};
use quorate_databases::settings::{DatabaseSettings, Settings};
use quorate_databases::topology::{Node, Placement, Role, Topology};
use quorate_harness::support::wording::{plural, some_of};
use quorate_workload::guarantee::{Answer, Question, Severity, Weakness, answer_for};
use serde::Serialize;

use super::step::{Action, Step, Steps};
use crate::change::members::{grow, resize};
use crate::options::apply_options;
use crate::restart::{healed, names_of};
use crate::simulated::only_dataset;
use crate::step::note_manager;
use ends::Ends;
use members::Reconfiguration;
use state::Transition;

/// A change of a dataset.
#[derive(Debug, Clone)]
pub struct Change {
    /// What holds before it.
    pub before: Answer,
    /// What holds after it.
    pub after: Answer,
    /// The nodes after it.
    pub topology: Topology,
    /// What can go wrong if it is made all at once, or in any order.
    pub hazard: Option<Hazard>,
    /// The worst way in which a node, a zone or a broken assumption can stop operations or lose data afterwards, but not
    /// before.
    pub weakness: Option<Weakness>,
    /// Steps after each of which nothing can; `None` if none were found.
    pub steps: Option<Vec<String>>,
    /// These steps in full. If there are none, it may have steps of which one leads to the hazard.
    pub plan: Vec<Step>,
    /// What to know before following the plan.
    pub notes: Vec<String>,
    /// The plan as a workload, if a runbook can have its steps.
    pub runbook: Option<String>,
    /// Whether the hazard is the present state of the cluster.
    pub is_blocked: bool,
}

/// What can go wrong during a change.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
pub struct Hazard {
    /// What happens, as a clause.
    pub what: String,
    /// A command that simulates such quorums and shows it.
    pub command: Option<String>,
    #[serde(skip)]
    pub(super) kind: HazardKind,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum HazardKind {
    /// A read or an election can miss an acknowledged write, since two quorums do not intersect.
    MissedWrite,
    /// Operations can fail, data can be lost, or the database refuses the change.
    Disruption,
}

impl Hazard {
    fn new(what: String) -> Self {
        Self { what, command: None, kind: HazardKind::Disruption }
    }
}

/// The result of a search for steps.
struct Plan {
    hazard: Option<Hazard>,
    steps: Vec<Step>,
    /// The steps in short; `None` unless all are safe.
    summary: Option<Vec<String>>,
    runbook: Option<String>,
}

/// Examines a change of its dataset: `rf` or settings, with their new values.
///
/// # Errors
/// If the settings are invalid before or after, nothing changes, or datasets have different settings.
pub(crate) fn plan_change(
    deployment: &Deployment,
    changes: &[(String, String)],
    question: &Question,
) -> Result<Change, String> {
    let system = Settings::find(&deployment.system, None)?;
    let mut change = planned_change(deployment, system, changes, question)?;
    let is_any = |actions: &[Action]| change.plan.iter().any(|it| actions.contains(&it.action));
    let [from, to] = [&change.before, &change.after].map(|it| &it.guarantee.config.replicas);
    let is_resized = from != to;
    let stopped =
        Weakness::all_of(&change.before).into_iter().find(|it| it.severity == Severity::Stopped);
    // Other settings may be just what a stopped cluster needs.
    if let Some(stopped) =
        stopped.filter(|_| is_resized || !change.after.tolerance.now().is_whole())
    {
        (change.hazard, change.steps) = (Some(Hazard::new(stopped.text)), None);
        return Ok(Change {
            plan: Vec::new(),
            notes: Vec::new(),
            runbook: None,
            is_blocked: true,
            ..change
        });
    }
    let (healthy, mut behind) = healed(deployment);
    // Data is copied to or from all replicas, except that a plan can remove dead members.
    if !is_any(&[Action::Resize, Action::Repair]) {
        behind.retain(|node| is_resized && !deployment.topology.nodes[*node].is_down);
    }
    if !behind.is_empty() {
        let (names, before) = (names_of(deployment, &behind), change.before);
        let verb = plural(names.len() as u64, "is", "are");
        let what = format!("{} {verb} down or not in sync", some_of(&names));
        let first = Steps::new(deployment, system).recover(&names);
        change = planned_change(&healthy, system, changes, question)?;
        change.steps.iter_mut().for_each(|steps| steps.insert(0, first.text.clone()));
        change.plan.insert(0, first);
        return Ok(Change { before, hazard: Some(Hazard::new(what)), is_blocked: true, ..change });
    }
    Ok(change)
}

/// The change, whether or not the cluster is fit for it.
fn planned_change(
    deployment: &Deployment,
    system: &'static Settings,
    changes: &[(String, String)],
    question: &Question,
) -> Result<Change, String> {
    let old = &only_dataset(deployment)?;
    let new = &changed(system, old, changes)?;
    let (mut from, to) = (deployment.config(old)?, deployment.config(new)?);
    let is_resized = new.replicas != old.replicas;
    let has_members = is_resized
        && system.is_sized_in_nodes()
        && matches!(from.choice()?.placement(&deployment.topology), Ok(Placement::Listed(_)));
    let is_sharded = matches!(&old.placement, Some(Placement::Listed(sets)) if sets.len() > 1);
    if is_resized && is_sharded && system.is_sized_in_nodes() {
        let problem = "there is no plan for the replicas of several shards";
        return Err(format!("--change rf: {problem}; expected a setting"));
    }
    let (mut start, end) =
        resized(deployment, system, [&from.replicas, &to.replicas], has_members)?;
    if let Some(problem) = (system.behaviour.refuses_change)(&from.choice()?, &to.choice()?) {
        return Err(format!("--change: {problem}"));
    }
    let to = end.config(new)?;
    let before = answer_for(deployment, old, &from.choice()?, question)?;
    let after = answer_for(&end, new, &to.choice()?, question)?;
    if before.guarantee.title == after.guarantee.title && !is_resized {
        return Err(format!(
            "--change: the settings are already those of {}",
            before.guarantee.title
        ));
    }
    if let ([], [(region, _), ..]) = (from.replicas.centres(), to.replicas.centres()) {
        from.replicas = format!("{region}={}", from.replicas.total()).parse()?;
    }
    let (from, to) = (from.choice()?, to.choice()?);
    note_manager(&mut start, &from);
    note_manager(&mut start, &to);
    let ends = &Ends { before: &before, after: &after };
    let steps = Steps { change: Some([&from, &to]), ..Steps::new(&start, system) };
    let worse = |choice: &DatabaseSettings<'_>| {
        let dataset = if choice.replicas == from.replicas { old } else { new };
        answer_for(&end, dataset, choice, question).map_or_else(Some, |answer| ends.worse(&answer))
    };
    let transition = Transition::new(&from, &to, steps, &worse);
    let plan = if has_members {
        let settings = system.settings.iter().zip(from.values.iter().zip(&to.values));
        let settings = settings.filter(|(_, (old, new))| old != new);
        let target = (&end.topology, settings.map(|(it, (_, new))| (it, *new)).collect());
        Reconfiguration::new(steps, old, target, question, ends).plan(transition.hazard())
    } else {
        let added: Vec<usize> =
            (deployment.topology.nodes.len()..end.topology.nodes.len()).collect();
        transition.plan(&from, &names_of(&end, &added))
    };
    let Plan { mut hazard, steps: plan, mut summary, runbook } = plan;
    let (weakness, mut notes) = (ends.weakness(), steps.notes(&plan));
    let least = before.guarantee.promise.condition.min(after.guarantee.promise.condition);
    if let Some(left) = runbook
        .as_deref()
        .filter(|_| summary.is_some())
        .and_then(|text| runbook::breach(text, least))
    {
        (hazard, summary) = (Some(Hazard::new(left.because)), None);
        notes.push(format!(
            "The analysis of these steps as a runbook has this remedy: {}.",
            left.remedy
        ));
    }
    if (system.behaviour.rules)(&from).is_some() && to.n() < from.n() {
        notes.push("Afterwards, run `nodetool cleanup` on each node. Otherwise, former owners can bring deleted data back.".to_owned());
    }
    Ok(Change {
        before,
        after,
        topology: end.topology.clone(),
        hazard,
        weakness,
        steps: summary,
        plan,
        notes,
        runbook,
        is_blocked: false,
    })
}

/// The cluster before and after its number of replicas changes. It gets enough nodes, or exactly so many if they are
/// its `members`.
fn resized(
    deployment: &Deployment,
    system: &Settings,
    [from, to]: [&Replication; 2],
    has_members: bool,
) -> Result<(Deployment, Deployment), String> {
    let mut start = deployment.clone();
    let is_special =
        |node: &Node| node.is_member() && !node.is(Role::Voter) && !node.is(Role::Primary);
    match (from.centres(), to.centres()) {
        _ if from == to => return Ok((start, deployment.clone())),
        _ if deployment.topology.nodes.iter().any(is_special) => {
            return Err(
                "--change rf: the roles of the new nodes are unknown; expected only voters"
                    .to_owned(),
            );
        }
        ([(region, _), ..], []) => {
            return Err(format!(
                "--change rf={to}: expected a number for each region, such as {region}={to}"
            ));
        }
        ([], [(region, _), ..]) => (start.topology.nodes.iter_mut())
            .filter(|node| node.region.is_empty())
            .for_each(|node| node.region.clone_from(region)),
        _ => {}
    }
    let wanted = match to.centres() {
        [] => vec![(String::new(), to.total())],
        centres => centres.to_vec(),
    };
    let mut end = start.clone();
    if has_members {
        resize(&mut end, system, &wanted);
    } else {
        grow(&mut end, &wanted);
    }
    Ok((start, end))
}

/// A dataset after a change.
fn changed(
    system: &Settings,
    old: &Dataset,
    changes: &[(String, String)],
) -> Result<Dataset, String> {
    let (sizes, settings): (Vec<_>, Vec<_>) =
        changes.iter().cloned().partition(|(name, _)| name.eq_ignore_ascii_case("rf"));
    let replicas: Option<Replication> = sizes.last().map(|(_, text)| text.parse()).transpose()?;
    let mut new = Dataset { placement: None, ..old.clone() };
    apply_options(&mut new, system, replicas.as_ref(), &settings)?;
    let is_resized = new.replicas != old.replicas;
    new.placement = (old.placement.clone())
        .filter(|placement| !is_resized || !matches!(placement, Placement::Listed(_)));
    Ok(new)
}
