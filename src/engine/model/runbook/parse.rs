//! Reads a runbook, and checks that each step is possible after those before it.

use std::ops::Range;

use super::{Function, Runbook, State, Step, Work};
use crate::model::nemesis::{Change, Comeback, Fault, FaultKind, Maintenance, StoreEvent};
use crate::model::protocol::{Key, NodeId, Ring, within_a_month};
use crate::support::time::{Nanos, parse_duration};
use crate::support::wording::list;

const KEYS: &str = " [KEY or FIRST-LAST] [through NODE]";

/// Each step, with what follows its name.
const STEPS: [(&str, &str); 20] = [
    ("write", KEYS),
    ("delete", KEYS),
    ("read", KEYS),
    ("serve", " DURATION"),
    ("wait", " DURATION"),
    ("isolate", " NODE"),
    ("heal", ""),
    ("skew", " NODE OFFSET"),
    ("kill", " NODES"),
    ("power-failure", " NODES"),
    ("start", " NODES"),
    ("replace", " NODE"),
    ("empty-restart", " NODE"),
    ("back-up", " NODE"),
    ("restore", " NODE"),
    ("repair", ""),
    ("compact", ""),
    ("replication-factor", " NUMBER"),
    ("remove-member", " NODE"),
    ("add-member", " NODE"),
];

struct Parser<'a> {
    names: &'a [String],
    keys: Key,
    first_ring: Ring,
    state: State,
    /// The faults that have begun and not ended, each with its node.
    active: Vec<(NodeId, Fault)>,
}

impl Runbook {
    /// Parses the steps for nodes with these names, and so many keys. An error has its line, from 0.
    pub(crate) fn parse(
        text: &str,
        names: &[String],
        ring: Ring,
        keys: Key,
    ) -> Result<Self, (usize, String)> {
        let mut parser =
            Parser { names, keys, first_ring: ring, state: State::new(ring), active: Vec::new() };
        let lines: Vec<&str> = text.lines().map(str::trim).collect();
        let mut steps = Vec::new();
        for (line, text) in lines.iter().enumerate() {
            let text = text.split('#').next().unwrap_or_default().trim();
            if !text.is_empty() {
                steps.push(parser.step(line, text).map_err(|problem| (line, problem))?);
            }
        }
        let last = steps.last().ok_or((0, "no steps; expected at least one".to_owned()))?.line;
        // The final reads need all nodes.
        for (kind, step) in [
            (&FaultKind::PARTITION, "heal"),
            (&FaultKind::CLOCK_SKEW, "skew NODE 0s"),
            (&FaultKind::CRASH, "start NODE"),
            (&FaultKind::REMOVE_MEMBER, "add-member NODE"),
        ] {
            while let Some(&(node, _)) = parser.active.iter().find(|(_, fault)| fault.kind == kind)
            {
                let text = step.replace("NODE", &names[usize::from(node)]);
                steps.push(parser.step(last, &text).map_err(|problem| (last, problem))?);
            }
        }
        Ok(Self { text: lines.join("\n"), steps, ring })
    }
}

/// Removes two words from the end, if they are there.
fn take_ending(words: &mut &[&str], ending: [&str; 2]) -> bool {
    let Some((rest, last)) = words.split_last_chunk::<2>() else { return false };
    let is_there = last.iter().zip(ending).all(|(word, wanted)| word.eq_ignore_ascii_case(wanted));
    if is_there {
        *words = rest;
    }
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

impl Parser<'_> {
    fn step(&mut self, line: usize, text: &str) -> Result<Step, String> {
        let words: Vec<&str> =
            text.split([' ', '\t', ',']).filter(|word| !word.is_empty()).collect();
        let mut words = &words[..];
        let reads_all = take_ending(&mut words, ["at", "ALL"]);
        let serves =
            take_ending(&mut words, ["while", "serving"]) || words.first() == Some(&"serve");
        let (work, duration) = match words {
            ["serve" | "wait", time] => (Work::Wait, duration(time)?),
            ["read", ..] if !serves => (self.operate(Function::Read, words)?, 0),
            ["write", ..] if !serves => (self.operate(Function::Write, words)?, 0),
            ["delete", ..] if !serves => (self.operate(Function::Delete, words)?, 0),
            _ => (Work::Change(self.fault(words)?), 0),
        };
        let step = Step {
            line,
            text: text.to_owned(),
            work,
            serves,
            reads_all,
            state: self.state,
            duration,
        };
        require(
            !reads_all || serves || step.does(Function::Read),
            "`at ALL` is the level of reads; expected it after read, serve or `while serving`",
        )?;
        Ok(step)
    }

    fn operate(&self, function: Function, words: &[&str]) -> Result<Work, String> {
        let (keys, through) = match &words[1..] {
            [keys @ .., "through", node] => (keys, Some(self.running(node)?)),
            keys => (keys, None),
        };
        require(
            through.is_some() || !self.state.connected().is_empty(),
            "no node is up; expected `start` first",
        )?;
        let keys = match keys {
            [] => 0..self.keys,
            [range] => self.keys(range)?,
            _ => return Err(usage(words)),
        };
        Ok(Work::Operate { function, keys, through })
    }

    fn keys(&self, text: &str) -> Result<Range<Key>, String> {
        let (first, last) = text.split_once('-').unwrap_or((text, text));
        match (first.parse(), last.parse()) {
            (Ok(first), Ok(last)) if first <= last && self.keys > last => Ok(first..last + 1),
            _ => Err(format!(
                "found \"{text}\"; expected keys within 0-{}, or more `keys` in [clients]",
                self.keys - 1
            )),
        }
    }

    /// The steps that can happen at any time.
    fn fault(&mut self, words: &[&str]) -> Result<Vec<Fault>, String> {
        let mut faults = Vec::new();
        match *words {
            ["heal"] => {
                let node = self
                    .state
                    .isolated
                    .take()
                    .ok_or("no node is isolated; expected `isolate` first")?;
                faults.extend(self.end(&FaultKind::PARTITION, node));
            }
            ["skew", node, offset] => {
                let (node, sign) = (self.node(node)?, if offset.starts_with('-') { -1 } else { 1 });
                let offset = sign * duration(offset.trim_start_matches(['-', '+']))?.cast_signed();
                faults.extend(self.end(&FaultKind::CLOCK_SKEW, node));
                if offset != 0 {
                    faults.push(self.begin(
                        &FaultKind::CLOCK_SKEW,
                        node,
                        Change::SetClocks(vec![(node, offset)]),
                    ));
                }
            }
            [how @ ("kill" | "power-failure"), _, ..] => {
                for name in &words[1..] {
                    let node = self.running(name)?;
                    self.state.down.insert(node);
                    faults.push(self.begin(
                        &FaultKind::CRASH,
                        node,
                        Change::Kill { nodes: vec![node], lose_unsynced: how != "kill" },
                    ));
                }
            }
            _ => {
                let was_connected = self.state.isolated.is_none();
                faults = self.event(words)?;
                require(was_connected, "a node is still isolated; expected `heal` first")?;
            }
        }
        Ok(faults)
    }

    /// The steps that need a network without partitions.
    fn event(&mut self, words: &[&str]) -> Result<Vec<Fault>, String> {
        let whole = |kind, change| {
            let fault = Fault::of(kind, change);
            [Some(fault.clone()), fault.undo()].into_iter().flatten().collect::<Vec<_>>()
        };
        Ok(match *words {
            ["isolate", node] => {
                let node = self.running(node)?;
                self.state.isolated = Some(node);
                let others = (0..self.state.ring.n).filter(|other| *other != node);
                let links = others.flat_map(|other| [(node, other), (other, node)]).collect();
                vec![self.begin(&FaultKind::PARTITION, node, Change::Cut(links))]
            }
            ["start", _, ..] => {
                let start = |name: &&str| {
                    self.restart(self.node(name)?)
                        .ok_or(format!("{name} was not killed; expected `kill {name}` first"))
                };
                words[1..].iter().map(start).collect::<Result<_, _>>()?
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
                whole(kind, Change::Event(StoreEvent::LoseDisk(node, how)))
                    .into_iter()
                    .chain(restart)
                    .collect()
            }
            ["back-up", node] => {
                let node = self.running(node)?;
                vec![self.begin(&FaultKind::RESTORE, node, Change::Event(StoreEvent::BackUp(node)))]
            }
            ["restore", name] => {
                let node = self.member(name)?;
                let restore = self.end(&FaultKind::RESTORE, node).ok_or(format!(
                    "{name} has no backup from this ring; expected `back-up {name}` first"
                ))?;
                [restore].into_iter().chain(self.restart(node)).collect()
            }
            ["repair" | "compact"] if self.state.up().is_empty() => {
                return Err("no node is up; expected `start` first".to_owned());
            }
            ["repair"] => whole(&FaultKind::REPAIR, Change::Event(StoreEvent::Repair)),
            ["compact"] => whole(
                &FaultKind::COMPACT,
                Change::Maintain(self.state.up().iter().collect(), Maintenance::Compact),
            ),
            _ => vec![self.change_of_ring(words)?],
        })
    }

    fn change_of_ring(&mut self, words: &[&str]) -> Result<Fault, String> {
        let Ring { members, replication_factor, n, .. } = self.state.ring;
        let fault = match *words {
            ["replication-factor", text] => {
                let count: u16 = text.parse().map_err(|_| usage(words))?;
                let first = self.first_ring.replication_factor;
                require(
                    count <= first,
                    &format!(
                        "the cluster is too small; expected rf = {count}, and `replication-factor {first}` as the first step, or else nodes = {count} in [like]"
                    ),
                )?;
                require(
                    (1..=members.len()).contains(&count) && count != replication_factor,
                    &format!(
                        "found {text}; expected 1 to {}, other than the current {replication_factor}",
                        members.len()
                    ),
                )?;
                self.state.ring.replication_factor = count;
                let fault = Fault::of(
                    &FaultKind::REPLICATION_FACTOR,
                    Change::Event(StoreEvent::SetReplicas(Some(count))),
                );
                fault
                    .undo()
                    .filter(|_| count == self.first_ring.replication_factor)
                    .unwrap_or(fault)
            }
            ["remove-member", node] => {
                let node = self.running(node)?;
                require(
                    members.len() == n,
                    "another node is still removed; expected `add-member` first",
                )?;
                require(
                    members.len() > replication_factor,
                    "too few nodes would be left for the replicas; expected a lower `replication-factor` first",
                )?;
                self.state.ring.members = members.without(node);
                self.begin(&FaultKind::REMOVE_MEMBER, node, Change::RemoveMembers(vec![node]))
            }
            ["add-member", name] => {
                let node = self.node(name)?;
                self.state.ring.members.insert(node);
                self.end(&FaultKind::REMOVE_MEMBER, node)
                    .ok_or(format!("{name} is a member; expected `remove-member {name}` first"))?
            }
            _ => return Err(usage(words)),
        };
        self.change_members().map(|()| fault)
    }

    /// A backup from before such a change would bring back a node with a wrong view of the ring.
    fn change_members(&mut self) -> Result<(), String> {
        self.active.retain(|(_, fault)| *fault.kind != FaultKind::RESTORE);
        require(self.state.down.is_empty(), "another node is down; expected `start` first")
    }

    fn begin(&mut self, kind: &'static FaultKind, node: NodeId, change: Change) -> Fault {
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
        self.end(&FaultKind::CRASH, node)
    }

    fn node(&self, name: &str) -> Result<NodeId, String> {
        let place = self.names.iter().position(|other| other == name);
        place
            .map(|place| place as NodeId)
            .ok_or_else(|| format!("no node \"{name}\"; expected {}", list(self.names)))
    }

    fn member(&self, name: &str) -> Result<NodeId, String> {
        let node = self.node(name)?;
        require(
            self.state.ring.members.contains(node),
            &format!("{name} was removed; expected `add-member {name}` first"),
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
}
