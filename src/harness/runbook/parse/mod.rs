//! Reads a runbook, and checks that each step is possible after those before it.

mod clients;
mod ring;

use super::nodetool::{Nodetool, check_vendor};
use super::words::{self, is_name};
use super::{Function, Runbook, State, Step, Work};
use crate::nemesis::{Comeback, Fault, FaultAction, FaultKind, Maintenance, StoreEvent};
use crate::protocol::{ClientGroup, Key, NodeId, NodeSet, Ring, within_a_month};
use crate::support::time::{Nanos, SECOND, parse_duration};
use crate::support::wording::list;

/// The search for a remedy reads and analyses all steps about a hundred times.
const STEPS_MAX: usize = 100_000;
/// The clock of a run has room for 584 years.
const YEARS_MAX: u64 = 100;

const KEYS: &str = " [KEY or FIRST-LAST] [through NODE] [as CLIENTS]";

/// Each step, with what follows its name.
const STEPS: [(&str, &str); 27] = [
    ("write", KEYS),
    ("delete", KEYS),
    ("read", KEYS),
    ("serve", " DURATION"),
    ("wait", " DURATION"),
    (
        "clients",
        " [NAME] [in DATA-CENTRE or everywhere] [read LEVEL] [write LEVEL] [retries RULE] [timestamps SOURCE]",
    ),
    ("isolate", " NODES"),
    ("heal", ""),
    ("skew", " NODE OFFSET"),
    ("stop", " NODES"),
    ("kill", " NODES"),
    ("power-failure", " NODES"),
    ("start", " NODES"),
    ("replace", " NODE"),
    ("empty-restart", " NODE"),
    ("back-up", " NODE"),
    ("restore", " NODE"),
    ("repair", " [all]"),
    ("compact", ""),
    ("cleanup", " [NODES]"),
    ("replication-factor", " NUMBER, or DATA-CENTRE=NUMBER for some"),
    ("add-member", " NODE [without data]"),
    ("remove-member", " NODE"),
    ("remove-dead", " NODE"),
    ("add-data-centre", " NAME"),
    ("rebuild", " DATA-CENTRE or NODE [from DATA-CENTRE]"),
    ("remove-data-centre", " NAME"),
];

/// What the steps of a runbook can refer to.
#[derive(Clone, Copy)]
pub struct Names<'a> {
    pub nodes: &'a [String],
    /// Empty unless the ring has data centres.
    pub centres: &'a [String],
    /// The number of keys.
    pub keys: Key,
}

struct Parser<'a> {
    names: Names<'a>,
    /// The names of the groups of clients.
    groups: Vec<String>,
    first_ring: Ring,
    state: State,
    /// The faults that have begun and not ended, each with its node.
    active: Vec<(NodeId, Fault)>,
    /// The ends of the crashes of the dead nodes that were removed.
    restarts_of_dead: Vec<(NodeId, Fault)>,
    /// The data centre that has last got its first replicas.
    newest_centre: Option<usize>,
}

/// The steps of a text, each with its line.
fn lines_of(text: &str) -> impl Iterator<Item = (usize, &str)> {
    let lines = text.lines().map(|line| line.split('#').next().unwrap_or_default().trim());
    lines.enumerate().filter(|(_, line)| !line.is_empty())
}

/// The highest number of a node such as `n4` that a text adds to the cluster.
pub fn last_added_node(text: &str) -> Option<u16> {
    let number = |(_, line): (usize, &str)| match &words::of(line)[..] {
        [verb, name, ..] if verb == "add-member" => name.strip_prefix('n')?.parse().ok(),
        _ => None,
    };
    lines_of(text).filter_map(number).max()
}

/// Whether the first step of a text sets the replication factor while no client works. It then describes the cluster.
pub fn begins_with_factor(text: &str) -> bool {
    let words = lines_of(text).next().map_or_default(|(_, line)| words::of(line));
    words.first().is_some_and(|verb| verb == "replication-factor")
        && !words.iter().any(|word| word == "serving")
}

/// Refuses the commands of a text that this vendor's `nodetool` does not carry out. An error has its line, from 0.
pub fn check_commands(text: &str, vendor: Nodetool) -> Result<(), (usize, String)> {
    for (line, step) in lines_of(text) {
        if let Some(Err(problem)) = words::of_nodetool(step, |words| check_vendor(words, vendor)) {
            return Err((line, problem));
        }
    }
    Ok(())
}

/// The steps that take away what the text adds before it has removed it.
fn absences(text: &str, names: Names<'_>) -> Vec<String> {
    let steps: Vec<Vec<String>> = lines_of(text).map(|(_, line)| words::of(line)).collect();
    let is_added = |name: &String, verbs: &[&str]| {
        let is_about = |step: &&Vec<String>| {
            step.len() > 1 && verbs.contains(&step[0].as_str()) && is_name(&step[1], name)
        };
        steps.iter().find(is_about).is_some_and(|step| step[0] == verbs[0])
    };
    let centres = names
        .centres
        .iter()
        .filter(|name| is_added(name, &["add-data-centre", "remove-data-centre"]));
    let nodes = names
        .nodes
        .iter()
        .filter(|name| is_added(name, &["add-member", "remove-member", "remove-dead"]));
    centres
        .map(|name| format!("remove-data-centre {name}"))
        .chain(nodes.map(|name| format!("remove-member {name}")))
        .collect()
}

impl Runbook {
    /// An error has its line, from 0.
    pub fn parse(text: &str, names: Names<'_>, ring: Ring) -> Result<Self, (usize, String)> {
        if let Some((line, _)) = lines_of(text).nth(STEPS_MAX) {
            return Err((line, format!("too many steps; expected at most {STEPS_MAX}")));
        }
        let mut parser = Parser {
            names,
            groups: vec![clients::FIRST_GROUP.to_owned()],
            first_ring: ring,
            state: State::new(ring),
            active: Vec::new(),
            restarts_of_dead: Vec::new(),
            newest_centre: None,
        };
        let mut lines = lines_of(text).peekable();
        let last =
            lines_of(text).last().ok_or((0, "no steps; expected at least one".to_owned()))?.0;
        let mut steps = Vec::new();
        if let Some((line, text)) = lines.next_if(|_| begins_with_factor(text)) {
            let is_usual = !ring.has_centres()
                && words::of(text)[1..] == [ring.replication_factor.to_string()];
            let step = parser.step(line, if is_usual { "wait 0s" } else { text }, false)?;
            steps.push(Step { text: text.to_owned(), ..step });
        }
        for text in absences(text, names) {
            let line = lines.peek().map_or(last, |(line, _)| *line);
            steps.push(parser.step(line, &text, true).map_err(|(line, problem)| {
                (line, format!("the cluster cannot begin without what the runbook adds: {problem}"))
            })?);
        }
        let mut setup = steps.len();
        let mut time = 0;
        for (line, text) in lines {
            let step = parser.step(line, text, false)?;
            time += step.duration;
            if time > YEARS_MAX * 365 * 24 * 3600 * SECOND {
                return Err((
                    line,
                    format!("the steps last too long; expected at most {YEARS_MAX} years together"),
                ));
            }
            // Where the clients begin is also a part of the cluster.
            let is_home = matches!(step.state.groups(), [group] if *group == ClientGroup { centre: group.centre, ..ClientGroup::default() } && group.centre.is_some());
            let is_first =
                steps.last().is_none_or(|last: &Step| last.state.groups()[0].centre.is_none());
            setup += usize::from(steps.len() == setup && is_home && is_first && !step.serves);
            steps.push(step);
        }
        // The final reads need all nodes.
        for (kind, step) in [
            (&FaultKind::PARTITION, "heal"),
            (&FaultKind::CLOCK_SKEW, "skew NODE 0s"),
            (&FaultKind::CRASH, "start NODE"),
            (&FaultKind::SHUT_DOWN, "start NODE"),
            (&FaultKind::REMOVE_MEMBER, "add-member NODE"),
            (&FaultKind::REMOVE_DEAD, "add-member NODE"),
        ] {
            while let Some(&(node, _)) = parser.active.iter().find(|(_, fault)| fault.kind == kind)
            {
                let text = step.replace("NODE", &names.nodes[usize::from(node)]);
                steps.push(parser.step(last, &text, true)?);
            }
        }
        let text = text.lines().map(str::trim).collect::<Vec<_>>().join("\n");
        Ok(Self { text, steps, setup, ring })
    }
}

/// Removes two words from the end, if they are there.
fn take_ending(words: &mut &[&str], ending: [&str; 2]) -> bool {
    let is_there = words.ends_with(&ending);
    *words = &words[..words.len() - if is_there { ending.len() } else { 0 }];
    is_there
}

fn require(holds: bool, problem: &str) -> Result<(), String> {
    if holds { Ok(()) } else { Err(problem.to_owned()) }
}

fn duration(text: &str) -> Result<Nanos, String> {
    match parse_duration(text)? {
        0 => Ok(0),
        time => within_a_month(time),
    }
}

fn usage(words: &[&str]) -> String {
    let expected = match STEPS.iter().find(|(name, _)| words.first() == Some(name)) {
        Some((name, arguments)) => format!("{name}{arguments}"),
        None => list(&STEPS.map(|(name, _)| name)),
    };
    format!("found \"{}\"; expected {expected}", words.join(" "))
}

/// A fault that ends within its step.
fn whole(kind: &'static FaultKind, change: FaultAction) -> Vec<Fault> {
    let fault = Fault::of(kind, change);
    [Some(fault.clone()), fault.undo()].into_iter().flatten().collect()
}

impl Parser<'_> {
    fn step(&mut self, line: usize, text: &str, is_implied: bool) -> Result<Step, (usize, String)> {
        words::of_vendor(text).transpose().map_err(|problem| (line, problem))?;
        let words = words::of(text);
        let words: Vec<&str> = words.iter().map(String::as_str).collect();
        let mut words = &words[..];
        let is_of_clients = words.first() == Some(&"clients") && !words.contains(&"serving");
        let reads_all = !is_of_clients && take_ending(&mut words, ["at", "all"]);
        let serves =
            take_ending(&mut words, ["while", "serving"]) || words.first() == Some(&"serve");
        let (work, duration) = self.work(words, serves).map_err(|problem| (line, problem))?;
        let (text, state) = (text.to_owned(), self.state);
        let step = Step { line, is_implied, text, work, serves, reads_all, state, duration };
        if reads_all && !serves && !step.does(Function::Read) {
            let problem =
                "`at ALL` is the level of reads; expected it after read, serve or `while serving`";
            return Err((line, problem.to_owned()));
        }
        Ok(step)
    }

    fn work(&mut self, words: &[&str], serves: bool) -> Result<(Work, Nanos), String> {
        Ok(match words {
            ["serve" | "wait", time] => (Work::Wait, duration(time)?),
            ["read", ..] if !serves => (self.operate(Function::Read, words)?, 0),
            ["write", ..] if !serves => (self.operate(Function::Write, words)?, 0),
            ["delete", ..] if !serves => (self.operate(Function::Delete, words)?, 0),
            _ => (Work::Change(self.fault(words)?), 0),
        })
    }

    /// The steps that can happen at any time.
    fn fault(&mut self, words: &[&str]) -> Result<Vec<Fault>, String> {
        let mut faults = Vec::new();
        match *words {
            ["clients", ..] => self.change_clients(words)?,
            ["heal"] => {
                let node = std::mem::take(&mut self.state.isolated).iter().next();
                let node = node.ok_or("no node is isolated; expected `isolate` first")?;
                faults.extend(self.end(&FaultKind::PARTITION, node));
            }
            ["skew", node, offset] => {
                let (node, sign) = (self.node(node)?, if offset.starts_with('-') { -1 } else { 1 });
                let offset = sign * duration(offset.trim_start_matches(['-', '+']))?.cast_signed();
                faults.extend(self.end(&FaultKind::CLOCK_SKEW, node));
                if offset != 0 {
                    let change = FaultAction::SetClocks(vec![(node, offset)]);
                    faults.push(self.begin(&FaultKind::CLOCK_SKEW, node, change));
                }
            }
            [how @ ("kill" | "power-failure" | "stop"), _, ..] => {
                for name in &words[1..] {
                    for node in self.all_running(&[name])?.iter() {
                        faults.push(if how == "stop" {
                            self.stop(node)
                        } else {
                            self.kill(node, how != "kill")
                        });
                    }
                }
            }
            _ => {
                let was_connected = self.state.isolated.is_empty();
                faults = self.event(words)?;
                require(was_connected, "a node is still isolated; expected `heal` first")?;
            }
        }
        Ok(faults)
    }

    /// The steps that need a network without partitions.
    fn event(&mut self, words: &[&str]) -> Result<Vec<Fault>, String> {
        Ok(match *words {
            ["isolate", _, ..] => vec![self.isolate(self.all_running(&words[1..])?)?],
            ["start", _, ..] => {
                let mut faults = Vec::new();
                for name in &words[1..] {
                    let nodes = self.nodes(name)?.intersection(self.state.down);
                    require(
                        !nodes.is_empty(),
                        &format!("{name} was not killed; expected `kill {name}` first"),
                    )?;
                    faults.extend(nodes.iter().filter_map(|node| self.restart(node)));
                }
                faults
            }
            [how @ ("replace" | "empty-restart"), node] => {
                let node = self.member(node)?;
                let restart = self.restart(node);
                self.change_members()?;
                require(
                    self.state.ring.replication_factor > 1,
                    "the only replica would be lost; expected a replication factor of 2 or more",
                )?;
                let (kind, how) = if how == "replace" {
                    (&FaultKind::REPLACE, Comeback::Replaced)
                } else {
                    (&FaultKind::EMPTY_RESTART, Comeback::Empty)
                };
                whole(kind, FaultAction::Event(StoreEvent::LoseDisk(node, how)))
                    .into_iter()
                    .chain(restart)
                    .collect()
            }
            ["back-up", node] => {
                let node = self.running(node)?;
                vec![self.begin(
                    &FaultKind::RESTORE,
                    node,
                    FaultAction::Event(StoreEvent::BackUp(node)),
                )]
            }
            ["restore", name] => {
                let node = self.member(name)?;
                let restore = self.end(&FaultKind::RESTORE, node).ok_or(format!(
                    "{name} has no backup from this ring; expected `back-up {name}` first"
                ))?;
                [restore].into_iter().chain(self.restart(node)).collect()
            }
            ["repair" | "compact" | "cleanup"] if self.state.up().is_empty() => {
                return Err("no node is up; expected `start` first".to_owned());
            }
            ["repair", "all"] if !self.state.down.is_empty() => {
                return Err("while a node is down, this repair fails or leaves out that node's primary ranges; expected `start` first, Cassandra's `nodetool repair --full --force` without -pr, or the step `repair`".to_owned());
            }
            ["repair"] | ["repair", "all"] => {
                whole(&FaultKind::REPAIR, FaultAction::Event(StoreEvent::Repair))
            }
            ["compact"] => whole(
                &FaultKind::COMPACT,
                FaultAction::Maintain(self.state.up().iter().collect(), Maintenance::Compact),
            ),
            ["cleanup", ..] => {
                let nodes =
                    if words.len() == 1 { self.state.up() } else { self.all_running(&words[1..])? };
                whole(&FaultKind::CLEANUP, FaultAction::Event(StoreEvent::Cleanup(nodes)))
            }
            ["rebuild", ref targets @ .., "from", source] => self.rebuild_from(targets, source)?,
            ["rebuild", _, ..] => self.rebuild(self.all_running(&words[1..])?)?,
            _ => self.change_ring(words)?,
        })
    }

    fn isolate(&mut self, nodes: NodeSet) -> Result<Fault, String> {
        let others = NodeSet::first(self.state.ring.n).difference(nodes);
        let first = nodes.iter().next().filter(|_| nodes.len() == 1 || !others.is_empty());
        let first = first.ok_or("these are all nodes; expected only some")?;
        self.state.isolated = nodes;
        let of_node = |node| others.iter().flat_map(move |other| [(node, other), (other, node)]);
        let links = nodes.iter().flat_map(of_node).collect();
        Ok(self.begin(&FaultKind::PARTITION, first, FaultAction::Cut(links)))
    }

    fn kill(&mut self, node: NodeId, lose_unsynced: bool) -> Fault {
        self.state.down.insert(node);
        self.begin(&FaultKind::CRASH, node, FaultAction::Kill { nodes: vec![node], lose_unsynced })
    }

    fn stop(&mut self, node: NodeId) -> Fault {
        self.state.down.insert(node);
        self.begin(&FaultKind::SHUT_DOWN, node, FaultAction::Stop(vec![node]))
    }

    fn begin(&mut self, kind: &'static FaultKind, node: NodeId, change: FaultAction) -> Fault {
        let fault = Fault::of(kind, change);
        self.active.push((node, fault.clone()));
        fault
    }

    /// `None` if no such fault is active.
    fn end(&mut self, kind: &FaultKind, node: NodeId) -> Option<Fault> {
        let place =
            self.active.iter().position(|(own, fault)| *own == node && fault.kind == kind)?;
        self.active.remove(place).1.undo()
    }

    fn restart(&mut self, node: NodeId) -> Option<Fault> {
        self.state.down = self.state.down.without(node);
        self.end(&FaultKind::CRASH, node).or_else(|| self.end(&FaultKind::SHUT_DOWN, node))
    }

    fn node(&self, name: &str) -> Result<NodeId, String> {
        let place = self.names.nodes.iter().position(|other| is_name(name, other));
        place
            .map(|place| place as NodeId)
            .ok_or_else(|| format!("no node \"{name}\"; expected {}", list(self.names.nodes)))
    }

    fn centre(&self, name: &str) -> Result<usize, String> {
        let centres = self.names.centres;
        centres.iter().position(|other| is_name(name, other)).ok_or_else(|| match centres {
            [] => format!("no data centre \"{name}\"; expected several in `rf`, such as \"eu=3,us=3\", also those that are added later"),
            _ => format!("no data centre \"{name}\"; expected {}, or another one in `rf`", list(centres)),
        })
    }

    /// One node, those of a data centre, or all.
    fn nodes(&self, name: &str) -> Result<NodeSet, String> {
        let centre = self.centre(name).ok().and_then(|place| self.state.ring.centres().nth(place));
        match (self.node(name), centre) {
            (Err(_), Some((nodes, _))) => Ok(nodes),
            (Err(_), None) if name == "all" => Ok(self.state.ring.members),
            (node, _) => node.map(|node| [node].into_iter().collect()),
        }
    }

    fn member(&self, name: &str) -> Result<NodeId, String> {
        let node = self.node(name)?;
        require(
            self.state.ring.members.contains(node),
            &format!("{name} is no member; expected `add-member {name}` first"),
        )
        .map(|()| node)
    }

    fn running(&self, name: &str) -> Result<NodeId, String> {
        let node = self.member(name)?;
        require(
            !self.state.down.contains(node),
            &format!("{name} is down; expected `start {name}` first"),
        )
        .map(|()| node)
    }

    /// These nodes, and those of these data centres that are up.
    fn all_running(&self, names: &[&str]) -> Result<NodeSet, String> {
        let mut all = NodeSet::EMPTY;
        for name in names {
            if self.node(name).is_ok() {
                all.insert(self.running(name)?);
                continue;
            }
            let nodes = self.nodes(name)?.intersection(self.state.up());
            require(!nodes.is_empty(), &format!("{name} is down; expected `start {name}` first"))?;
            all = all.union(nodes);
        }
        Ok(all)
    }
}
