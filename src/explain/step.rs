//! The steps of a plan, each in words, and with the vendor's command if a test runs that.

use quorate_databases::cluster::{Deployment, Replication};
use quorate_databases::settings::behaviour::SettingChange;
use quorate_databases::settings::{DatabaseSetting, DatabaseSettings, Settings, Value};
use quorate_databases::topology::{Node, Placement, ReplicaSet, Role};
use quorate_harness::support::wording::{plural, some_of};
use serde::Serialize;

use super::procedures::{Hosts, Procedures, Task};
use crate::restart::{names_of, primaries_of};

/// What a step does, for programs that carry out a plan.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize)]
#[serde(rename_all = "kebab-case")]
pub enum Action {
    Recover,
    HandOver,
    Restart,
    Start,
    Wait,
    Add,
    Promote,
    Remove,
    Resize,
    Set,
    Repair,
    MoveClients,
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
pub struct Step {
    pub action: Action,
    pub nodes: Vec<String>,
    pub text: String,
    /// Sentences on how to do it.
    pub how: Option<String>,
    /// Private, so that every command comes from the table of procedures.
    command: Option<String>,
    /// The nodes on whose hosts the command runs.
    pub run_on: Vec<String>,
    pub pages: Vec<&'static str>,
}

impl Step {
    /// A step outside the servers.
    pub(super) fn new(action: Action, text: String) -> Self {
        let (nodes, run_on, pages) = Default::default();
        Self { action, nodes, text, how: None, command: None, run_on, pages }
    }

    pub fn command(&self) -> Option<&str> {
        self.command.as_deref()
    }
}

impl From<Task> for Action {
    fn from(task: Task) -> Self {
        match task {
            Task::Recover => Self::Recover,
            Task::Restart | Task::RestartController => Self::Restart,
            Task::Wait | Task::WaitAll | Task::WaitHandOver => Self::Wait,
            Task::HandOver => Self::HandOver,
            Task::Start => Self::Start,
            Task::Add | Task::AddEmpty => Self::Add,
            Task::Promote => Self::Promote,
            Task::Remove | Task::RemoveDead => Self::Remove,
            Task::Resize => Self::Resize,
            Task::Repair => Self::Repair,
            Task::Set => Self::Set,
        }
    }
}

/// Puts the steps for a cluster into words.
#[derive(Clone, Copy)]
pub(super) struct Steps<'a> {
    pub(super) deployment: &'a Deployment,
    pub(super) system: &'static Settings,
    pub(super) procedures: Procedures,
    /// The settings before and after, if the steps are those of a change.
    pub(super) change: Option<[&'a DatabaseSettings<'a>; 2]>,
}

/// A name from the input, or a placeholder if a shell or a program might take it for more than a name.
fn inert<'a>(name: &'a str, placeholder: &'a str) -> &'a str {
    let is_plain = |c: char| c.is_ascii_alphanumeric() || "_-.:".contains(c);
    let is_name = !name.is_empty() && !name.starts_with('-') && name.chars().all(is_plain);
    if is_name { name } else { placeholder }
}

/// Records the tool that these settings imply, unless the input has named one.
pub(super) fn note_manager(deployment: &mut Deployment, choice: &DatabaseSettings<'_>) {
    if let Some(manager) = choice.manager().map(|manager| manager.name) {
        deployment.knowledge.manager.get_or_insert_with(|| manager.to_owned());
    }
}

impl<'a> Steps<'a> {
    pub(super) fn new(deployment: &'a Deployment, system: &'static Settings) -> Self {
        Self { deployment, system, procedures: Procedures::of(deployment), change: None }
    }

    /// What a reader must know before following a plan.
    pub(super) fn notes(self, plan: &[Step]) -> Vec<String> {
        let (deployment, mut notes) = (self.deployment, Vec::new());
        let stops_node = |step: &Step| matches!(step.action, Action::Restart | Action::Remove);
        if plan.iter().any(stops_node)
            && self.procedures.has(Task::HandOver)
            && deployment.topology.such(|node| node.is(Role::Primary) && !node.is_down).is_empty()
            && let [first] = &names_of(deployment, &primaries_of(deployment, self.system))[..]
        {
            notes.push(format!(
                "The steps take {first} for the primary. If another node is, add --node NAME:role=primary."
            ));
        }
        if self.procedures.has_other_manager
            && let Some(manager) = &deployment.knowledge.manager
        {
            notes.push(format!("Take each step through {manager}, which manages this cluster."));
        }
        if plan.iter().any(|step| step.command.is_some())
            && let Some(needs) = self.procedures.commands_need()
        {
            notes.push(format!(
                "The commands need {needs}. Fill in placeholders in capitals, \
                 and stop if a command fails."
            ));
        }
        notes
    }

    /// The other voters that are up, and in sync with the data of these nodes.
    pub(super) fn peers(self, names: &[String]) -> Vec<String> {
        let Deployment { topology, datasets, .. } = self.deployment;
        let own = topology.such(|node| names.contains(&node.name));
        let sets: &[ReplicaSet] = match datasets.first().and_then(|first| first.placement.as_ref())
        {
            Some(Placement::Listed(sets)) => sets,
            _ => &[],
        };
        let mut peers =
            topology.such(|node| !node.is_down && (node.is(Role::Voter) || node.is(Role::Primary)));
        peers.retain(|peer| !own.contains(peer));
        if let Some(set) =
            sets.iter().find(|set| own.iter().any(|node| set.replicas.contains(node)))
        {
            peers.retain(|peer| set.replicas.contains(peer) && !set.lagging.contains(peer));
        }
        names_of(self.deployment, &peers)
    }

    pub(super) fn step(self, task: Task, nodes: &[String], text: String) -> Step {
        self.filled(task, nodes, text, None, &[])
    }

    /// A step whose procedure is filled in. Without `another` node, any peer serves as that.
    fn filled(
        self,
        task: Task,
        nodes: &[String],
        text: String,
        another: Option<&String>,
        settings: &[(&str, String)],
    ) -> Step {
        let (how, pages) = self.procedures.words(task);
        let name = another.map_or("in another zone", String::as_str);
        let how = (!how.is_empty()).then(|| how.join(" ").replace("{another}", name));
        let (command, run_on) = self.command(task, nodes, another, settings).unzip();
        let run_on = run_on.unwrap_or_default();
        Step { action: task.into(), nodes: nodes.to_vec(), text, how, command, run_on, pages }
    }

    fn command(
        self,
        task: Task,
        nodes: &[String],
        another: Option<&String>,
        settings: &[(&str, String)],
    ) -> Option<(String, Vec<String>)> {
        let names: Vec<&str> = settings.iter().map(|(name, _)| *name).collect();
        let (template, hosts) = self.procedures.command(task, &names)?;
        let another = another.cloned().or_else(|| self.peers(nodes).into_iter().next());
        let id = |node: Option<&String>| {
            let node = node.map_or("", String::as_str);
            let id = self.deployment.knowledge.ids.get(node).map_or("", String::as_str);
            inert(id, &format!("ID_OF_{}", inert(node, "NAME"))).to_owned()
        };
        let names: Vec<&str> = nodes.iter().map(|node| inert(node, "NAME")).collect();
        let mut command = template
            .replace("{nodes}", &names.join(" "))
            .replace("{id}", &id(nodes.first()))
            .replace("{id-of-another}", &id(another.as_ref()));
        for (name, value) in settings {
            // Any other character could end the quotes around the value.
            if !value.chars().all(|c| c.is_ascii_alphanumeric() || "_ ,(*)".contains(c)) {
                return None;
            }
            command = command.replace(&format!("{{{name}}}"), value);
        }
        let run_on = match hosts {
            Hosts::Own => nodes.to_vec(),
            Hosts::Another => vec![another?],
            Hosts::All => names_of(self.deployment, &self.deployment.topology.members("")),
        };
        Some((command, run_on))
    }

    /// The nodes that have a property or are yet to be added, and the others.
    fn split(self, names: &[String], has: fn(&Node) -> bool) -> (Vec<String>, Vec<String>) {
        let nodes = &self.deployment.topology.nodes;
        let is_such = |name: &String| nodes.iter().find(|node| node.name == *name).is_none_or(has);
        names.iter().cloned().partition(is_such)
    }

    pub(super) fn wait_for_all(self) -> Step {
        self.step(Task::WaitAll, &[], "wait until every replica has caught up".to_owned())
    }

    fn wait(self, nodes: &[String]) -> Vec<Step> {
        let text = |nodes: &[String], state: &str| {
            let verb = plural(nodes.len() as u64, "has", "have");
            format!("wait until {} {verb} {state}", some_of(nodes))
        };
        let ((with_data, others), mut steps) = (self.split(nodes, Node::has_data), Vec::new());
        if !with_data.is_empty() {
            steps.push(self.step(Task::Wait, &with_data, text(&with_data, "caught up")));
        }
        if !others.is_empty() {
            let step = Step::new(Action::Wait, text(&others, "rejoined"));
            steps.push(Step { nodes: others, ..step });
        }
        steps
    }

    pub(super) fn recover(self, nodes: &[String]) -> Step {
        let text = format!("bring {} back in sync, or replace what is lost", some_of(nodes));
        self.step(Task::Recover, nodes, text)
    }

    /// Lets another node take over. That is the `successor`, if the system lets the operator choose.
    pub(super) fn hand_over(self, primary: &str, successor: Option<&String>) -> Vec<Step> {
        let tasks = [
            (Task::HandOver, format!("let another node take over from {primary}")),
            (Task::WaitHandOver, format!("wait until {primary} has handed over")),
        ];
        (tasks.into_iter().filter(|(task, _)| self.procedures.has(*task)))
            .map(|(task, text)| self.filled(task, &[primary.to_owned()], text, successor, &[]))
            .collect()
    }

    /// Restarts nodes together, after the `primaries` among them have handed over.
    pub(super) fn restart(self, nodes: &[String], primaries: &[String]) -> Vec<Step> {
        let (servers, controllers) = self.split(nodes, Node::is_member);
        let is_stopped =
            |node: &String| self.procedures.has(Task::Start) && primaries.contains(node);
        let (stopped, running): (Vec<String>, Vec<String>) =
            servers.into_iter().partition(is_stopped);
        let mut steps = Vec::new();
        for (task, nodes) in [(Task::Restart, running), (Task::RestartController, controllers)] {
            if !nodes.is_empty() {
                steps.push(self.step(task, &nodes, format!("restart {}", nodes.join(", "))));
            }
        }
        if !stopped.is_empty() {
            let text = format!("start {} as a replica of the new primary", stopped.join(", "));
            steps.push(self.step(Task::Start, &stopped, text));
        }
        steps.extend(self.wait(nodes));
        steps
    }

    /// Adds a member, after which there are `count`.
    pub(super) fn add(self, node: &str, count: usize) -> Vec<Step> {
        let (nodes, is_learner) = (&[node.to_owned()], self.procedures.has(Task::Promote));
        let raises = format!("which sets the number of members to {count}");
        let text = if is_learner {
            format!("add {node} as a learner, without a vote, and start it")
        } else {
            format!("add {node}, {raises}")
        };
        let mut steps = vec![self.step(Task::Add, nodes, text)];
        steps.extend(self.wait(nodes));
        if is_learner {
            steps.push(self.step(Task::Promote, nodes, format!("give {node} a vote, {raises}")));
        }
        steps
    }

    /// Adds nodes that hold no replica yet.
    pub(super) fn add_empty(self, nodes: &[String]) -> Step {
        self.step(Task::AddEmpty, nodes, format!("add {} to the cluster", some_of(nodes)))
    }

    /// Removes a member, after which there are `count`.
    pub(super) fn remove(self, node: &str, is_down: bool, count: usize) -> Step {
        let (task, which) =
            if is_down { (Task::RemoveDead, "the dead member ") } else { (Task::Remove, "") };
        let text = format!("remove {which}{node}, which sets the number of members to {count}");
        self.step(task, &[node.to_owned()], text)
    }

    pub(super) fn resize(self, replicas: &Replication) -> Step {
        let what = if self.system.is_sized_in_nodes() {
            "the number of members"
        } else {
            "the replication factor"
        };
        self.step(Task::Resize, &[], format!("set {what} to {replicas}"))
    }

    pub(super) fn set(self, setting: &DatabaseSetting, value: Value) -> Step {
        let (behaviour, option) = (&self.system.behaviour, setting.option);
        let is_of_clients = behaviour.of_clients.contains(&option);
        let text = match setting.written {
            "" => format!("{option} at {value} in all clients"),
            _ if is_of_clients => format!("set {} in all clients", setting.change(value)),
            _ => format!("set {}", setting.change(value)),
        };
        if is_of_clients {
            return Step::new(Action::Set, text);
        }
        if behaviour.without_default.contains(&option) {
            return Step {
                pages: self.procedures.words(Task::Set).1,
                ..Step::new(Action::Set, text)
            };
        }
        let manager = self.deployment.knowledge.manager.as_deref();
        let change = self.change.map(|[from, to]| SettingChange { option, manager, from, to });
        let Some(settings) = change.as_ref().and_then(behaviour.assignments) else {
            let own = (setting.name(), value.to_string().replace('\'', ""));
            return self.filled(Task::Set, &[], text, None, &[own]);
        };
        let all: Vec<String> =
            settings.iter().map(|(name, value)| format!("{name}={value}")).collect();
        self.filled(Task::Set, &[], format!("set {}", all.join(", ")), None, &settings)
    }
}
