//! What holds for a deployment, as text, Markdown and JSON.

mod blocks;
mod facts;
mod group;
mod json;

use blocks::Block;

use super::counted;
use crate::cluster::Deployment;
use crate::databases::settings::Assumption;
use crate::explain::{Change, Group, Requirements, Restart, Review, Unmet, operations};
use crate::model::promise::Condition;
use crate::model::topology::{Domain, some_of};
use crate::runs::judge::Headline;
use crate::support::wording::{abridged, capitalised};

/// So many groups of datasets are described in full, unless all details are asked for.
const GROUPS_IN_FULL: usize = 1;

/// The answers to a user's questions about a deployment.
#[derive(Debug, Clone)]
pub(crate) struct Explained<'a> {
    pub(crate) deployment: &'a Deployment,
    pub(crate) review: &'a Review,
    /// What was required, in words, and for each group what it misses; `None` if nothing was.
    pub(crate) gate: Option<(String, Vec<Vec<Unmet>>)>,
    pub(crate) restart: Option<Restart>,
    pub(crate) change: Option<Change>,
    /// Whether to leave nothing out.
    pub(crate) is_detailed: bool,
}

/// Requirements in words.
pub(crate) fn required(requirements: &Requirements) -> Vec<String> {
    let mut parts: Vec<String> =
        requirements.condition.iter().map(|condition| condition.name().to_owned()).collect();
    if requirements.durability {
        parts.push("acknowledged writes survive failovers and the loss of a disk".to_owned());
    }
    if requirements.failures > 0 {
        parts.push(format!(
            "operations survive {}",
            counted(requirements.failures.into(), "failure")
        ));
    }
    let zone =
        |domain: &Domain| if *domain == Domain::Region { "data centre" } else { domain.name() };
    parts.extend(
        requirements
            .zones
            .iter()
            .map(|domain| format!("the loss of a {} is survived", zone(domain))),
    );
    parts
}

/// Assumptions as an entry of a text; empty if there are none.
pub(crate) fn assumed(assumptions: &[Assumption]) -> String {
    blocks::text(&[group::assumes(assumptions)])
}

/// A clause about a group, with its datasets if they have names.
fn about(group: &Group, clause: &str) -> String {
    match &group.datasets[..] {
        [] => clause.to_owned(),
        datasets => format!("{clause} ({})", abridged(datasets, 1)),
    }
}

impl Explained<'_> {
    /// The result, if something was asked that may be answered with no.
    #[expect(clippy::disallowed_methods, reason = "it follows from a rule, and is no test")]
    pub(crate) fn verdict(&self) -> Option<Headline> {
        let all = [self.of_gate(), self.of_change(), self.of_restart()];
        let all: Vec<Result<String, String>> = all.into_iter().flatten().collect();
        Some(match all.iter().find_map(|result| result.clone().err()) {
            Some(text) => Headline::violated(text, false),
            None => Headline::holds(all.into_iter().next()?.ok()?),
        })
    }

    fn of_gate(&self) -> Option<Result<String, String>> {
        let missed = self.misses().into_iter().next();
        self.gate.as_ref()?;
        Some(missed.map_or_else(
            || Ok("Meets all requirements".to_owned()),
            |why| Err(format!("Misses a requirement: {why}")),
        ))
    }

    fn misses(&self) -> Vec<String> {
        let Some((_, unmet)) = &self.gate else { return Vec::new() };
        let groups = self.review.groups.iter().zip(unmet);
        let missed =
            groups.flat_map(|(group, unmet)| unmet.iter().map(|one| about(group, &one.why)));
        self.invalid().chain(missed).collect()
    }

    fn invalid(&self) -> impl Iterator<Item = String> {
        self.review
            .invalid
            .iter()
            .map(|(name, problem)| format!("{name} cannot be served: {problem}"))
    }

    fn of_change(&self) -> Option<Result<String, String>> {
        let Change { before, after, hazard, weakness, steps } = self.change.as_ref()?;
        let (old, new) = (before.guarantee.promise.condition, after.guarantee.promise.condition);
        Some(match hazard {
            Some(hazard) => Err(format!("Not safe in one step: {}", hazard.what)),
            None if !new.implies(old) => {
                Err(format!("The change gives up {} for {}", old.name(), new.name()))
            }
            None => match (weakness, steps) {
                (Some(weakness), _) => Err(format!("After the change, {}", weakness.text)),
                (_, None) => Err("No safe steps were found".to_owned()),
                _ => Ok("The change is safe in every intermediate state".to_owned()),
            },
        })
    }

    fn of_restart(&self) -> Option<Result<String, String>> {
        let Restart { steps, needed, .. } = self.restart.as_ref()?;
        let now = self.review.now();
        Some(match (operations(!now.reads, !now.writes), self.invalid().next()) {
            (_, Some(invalid)) => Err(format!("No rolling restart: {invalid}")),
            (Some(what), _) => Err(format!("No rolling restart: {what} fail already")),
            _ if steps.is_empty() => {
                Err(format!("No rolling restart: reads or writes need {}", some_of(needed)))
            }
            _ => Ok(format!("A rolling restart takes {}", counted(steps.len() as u64, "step"))),
        })
    }

    /// The first line: the verdict, or else the guarantee and the worst weakness.
    pub(crate) fn headline(&self) -> String {
        if let Some(verdict) = self.verdict() {
            return verdict.to_string();
        }
        let groups = &self.review.groups;
        let weakest = groups
            .iter()
            .map(|group| &group.answer.guarantee)
            .min_by_key(|one| one.promise.condition);
        let guarantee =
            weakest.map_or_else(String::new, |guarantee| match guarantee.promise.condition {
                condition if condition <= Condition::WrittenValues => "no guarantee".to_owned(),
                condition if guarantee.needs_clocks() => {
                    format!("{} if clocks agree", condition.name())
                }
                condition => condition.name().to_owned(),
            });
        let worst = self
            .invalid()
            .next()
            .or_else(|| Some(about(&groups[0], &groups[0].weaknesses.first()?.text)));
        let (reads, writes) = self.survived();
        let survives =
            || format!("survives any {}", counted(reads.min(writes) as u64, "failed node"));
        format!("{}; {}", capitalised(&guarantee), worst.unwrap_or_else(survives))
    }

    /// How many failures the reads and the writes of all datasets survive.
    fn survived(&self) -> (usize, usize) {
        let all = self.review.groups.iter().map(|group| group.answer.tolerance.survived());
        all.reduce(|one, other| (one.0.min(other.0), one.1.min(other.1))).unwrap_or_default()
    }

    /// The names of the live nodes that may be stopped, and of those that may not.
    fn stoppable(&self) -> [Vec<&str>; 2] {
        let (nodes, needed) = (&self.deployment.topology.nodes, self.review.needed());
        let live = self.deployment.topology.such(|node| !node.is_down);
        let names = |is_needed| {
            live.iter()
                .filter(|node| needed.contains(node) == is_needed)
                .map(|node| nodes[*node].name.as_str())
                .collect()
        };
        [names(false), names(true)]
    }

    fn names(&self, names: &[impl AsRef<str>]) -> String {
        match names {
            [] => "none".to_owned(),
            _ if self.is_detailed => names.iter().map(AsRef::as_ref).collect::<Vec<_>>().join(", "),
            _ => some_of(names),
        }
    }

    /// What works with the nodes that are down, and what may still be stopped.
    fn state(&self) -> Vec<Block> {
        let nodes = self.deployment.topology.nodes.iter();
        let down: Vec<&str> =
            nodes.filter(|node| node.is_down).map(|node| node.name.as_str()).collect();
        if down.is_empty() {
            return Vec::new();
        }
        let ([may, must_not], now) = (self.stoppable(), self.review.now());
        let works = operations(now.reads, now.writes).map(|what| format!("{what} work"));
        let fails = operations(!now.reads, !now.writes).map(|what| format!("{what} fail"));
        let service = works.into_iter().chain(fails).collect::<Vec<_>>().join(", ");
        let may = match (&may[..], &must_not[..]) {
            _ if !now.is_whole() => "none".to_owned(),
            ([], _) => "none".to_owned(),
            (_, []) => "any one node".to_owned(),
            _ => format!("one of {}; not {}", self.names(&may), self.names(&must_not)),
        };
        let down = [format!("{}: {service}", self.names(&down))];
        vec![Block::entry("down", down), Block::entry("may stop", [may])]
    }

    fn restart(&self) -> Vec<Block> {
        let Some(Restart { steps, wait_for, .. }) = &self.restart else { return Vec::new() };
        let mut lines: Vec<String> = if steps.iter().all(|step| step.len() == 1) {
            Some(steps.concat().join(", then "))
                .into_iter()
                .filter(|line| !line.is_empty())
                .collect()
        } else {
            steps
                .iter()
                .enumerate()
                .map(|(place, step)| format!("{}. {}", place + 1, step.join(", ")))
                .collect()
        };
        lines.push(match (steps.is_empty(), wait_for.is_empty()) {
            (false, _) => "After each step, wait until its nodes have caught up.".to_owned(),
            (_, false) => {
                format!("It is possible once these are up and in sync: {}.", self.names(wait_for))
            }
            _ => "It takes more replicas, or settings that wait for fewer.".to_owned(),
        });
        vec![Block::entry("restart", lines)]
    }

    fn change(&self) -> Vec<Block> {
        let Some(Change { before, after, hazard, steps, .. }) = &self.change else {
            return Vec::new();
        };
        let state = |answer: &crate::explain::Answer| {
            let (guarantee, (reads, writes)) = (&answer.guarantee, answer.tolerance.survived());
            let failures = counted(reads.min(writes) as u64, "failure");
            [format!(
                "{}: {}; survives {failures}",
                guarantee.title,
                guarantee.promise.condition.name()
            )]
        };
        let steps: Vec<String> = match steps {
            Some(steps) => steps
                .iter()
                .enumerate()
                .map(|(place, step)| format!("{}. {step}", place + 1))
                .collect(),
            None => vec!["none were found; stop all clients during the change".to_owned()],
        };
        vec![
            Block::entry("from", state(before)),
            Block::entry("to", state(after)),
            Block::entry("to see it", hazard.as_ref().and_then(|hazard| hazard.command.clone())),
            Block::entry("safe steps", steps),
            group::assumes(&after.guarantee.assumptions),
        ]
    }

    fn blocks(&self) -> Vec<Block> {
        let mut blocks = vec![Block::entry(
            "required",
            self.gate.as_ref().map(|(required, _)| required.clone()),
        )];
        let mut misses = self.misses();
        if misses.len() > 1 {
            let more = misses
                .split_off(if self.is_detailed { misses.len() } else { misses.len().min(8) })
                .len();
            blocks.push(Block::entry(
                "missed",
                misses.into_iter().chain((more > 0).then(|| format!("and {more} more"))),
            ));
        }
        blocks.push(Block::entry("invalid", self.invalid().filter(|_| self.gate.is_none())));
        blocks.extend(self.state().into_iter().chain(self.restart()).chain(self.change()));
        if self.change.is_none() {
            let groups = &self.review.groups;
            let (full, others) =
                groups.split_at(if self.is_detailed { groups.len() } else { GROUPS_IN_FULL });
            blocks.extend(full.iter().flat_map(|group| self.group(group)));
            if !others.is_empty() {
                blocks.push(Block::Heading(
                    "Other datasets; --only NAME or --details shows more".to_owned(),
                ));
                blocks.extend(others.iter().map(group::in_short));
            }
        }
        blocks.extend([Block::Break, Block::entry("notes", self.review.notes.clone())]);
        blocks.extend(self.origins());
        blocks
    }

    pub(crate) fn text(&self) -> String {
        super::wrap(&crate::support::escape::line(&self.headline()), 0, 2)
            + &blocks::text(&[vec![Block::Break], self.blocks()].concat())
    }

    /// A page for a design review.
    pub(crate) fn markdown(&self) -> String {
        let whole = Self { is_detailed: true, ..self.clone() };
        blocks::markdown(&self.headline(), &whole.blocks())
    }
}
