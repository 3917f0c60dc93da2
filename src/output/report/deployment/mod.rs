//! What holds for a deployment, as text, Markdown and JSON.

mod blocks;
mod facts;
mod group;
mod json;
mod plans;
mod settings;
mod steps;

use quorate_harness::promise::Condition;
use quorate_harness::support::wording::capitalised;
use quorate_knowledge::cluster::{Deployment, Unknown};
use quorate_knowledge::databases::settings::Assumption;
use quorate_knowledge::explain::{Answers, Conclusion, Outcome, Review, operations};
use quorate_knowledge::topology::some_of;
use quorate_runs::judge::Headline;
use quorate_runs::judge::gate::{self, assuming};

use super::layout::first_in_one_line;
use super::{Rank, Required, Screen, counted};
use blocks::Block;

pub use steps::steps_text;

/// So many groups of datasets are described in full, unless all details are asked for.
const GROUPS_IN_FULL: usize = 1;

/// The answers to a user's questions about a deployment.
#[derive(Debug, Clone)]
pub struct Explained<'a> {
    pub deployment: &'a Deployment,
    pub review: &'a Review,
    /// `None` if nothing was required.
    pub required: Option<Required>,
    /// The changes of files that would meet the requirements, each with its place.
    pub fixes: Vec<String>,
    pub answers: Answers,
    /// `None` if nothing was asked that may be answered with no.
    pub conclusion: Option<Conclusion>,
    pub has_runbook: bool,
    /// Whether to leave nothing out.
    pub is_detailed: bool,
}

/// Assumptions as an entry of a text; empty if there are none.
pub(crate) fn assumed(assumptions: &[Assumption]) -> String {
    blocks::text(&[group::assumes(assumptions)])
}

impl Explained<'_> {
    /// The result, if something was asked that may be answered with no.
    pub fn verdict(&self) -> Option<Headline> {
        self.conclusion.as_ref().map(gate::headline)
    }

    /// What the input leaves open, and may make the answer wrong.
    fn unknown(&self) -> Vec<Unknown> {
        match self.conclusion.as_ref().map(Conclusion::outcome) {
            Some(Outcome::Inconclusive(open)) => open.clone(),
            _ => self.deployment.caveats(),
        }
    }

    /// The assumptions that decide the headline.
    fn assumed(&self) -> Vec<Unknown> {
        match &self.conclusion {
            Some(conclusion) => conclusion.assumed().to_vec(),
            None => Vec::from_iter(self.deployment.guessed_factor()),
        }
    }

    /// The first line: the verdict, or else the guarantee and the worst weakness.
    pub(crate) fn headline(&self) -> String {
        if let Some(verdict) = self.verdict() {
            return verdict.to_string();
        }
        let groups = &self.review.groups;
        let weakest = groups
            .iter()
            .filter(|group| !group.is_only_needed)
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
        let weakness = || Some(groups[0].about(&groups[0].weaknesses.first()?.text));
        let worst = self.review.problems().next().or_else(weakness);
        let (reads, writes) = self.survived();
        let survives =
            || format!("survives any {}", counted(reads.min(writes) as u64, "failed node"));
        let (worst, assuming) = (worst.unwrap_or_else(survives), assuming(&self.assumed()));
        format!("{}; {worst}{assuming}", capitalised(&guarantee))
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

    /// A line with a mark for each requirement.
    pub(super) fn requirements(&self) -> Vec<String> {
        let (Some(required), Some(conclusion)) = (&self.required, &self.conclusion) else {
            return Vec::new();
        };
        let marks = gate::Marks::of(conclusion, self.review, &self.answers);
        required.lines(&|kind| marks.get(kind))
    }

    /// Why requirements are missed, if the headline cannot say all of it.
    fn missed(&self) -> Option<Block> {
        const MISSES_MAX: usize = 8;
        let mut misses = self.answers.misses(self.review);
        if misses.len() <= 1 {
            return None;
        }
        if !self.is_detailed && misses.len() > MISSES_MAX {
            let more = misses.split_off(MISSES_MAX).len();
            misses.push(format!("and {more} more"));
        }
        // The headline has the first reason, unless it is about a runbook.
        let others = Block::entry("also missed", misses[1..].to_vec());
        let all = Block::entry("missed", misses);
        Some(if self.has_runbook { all } else { all.or_shorter(Rank::Detail, others) })
    }

    fn blocks(&self) -> Vec<Block> {
        let mut blocks = vec![Block::entry("required", self.requirements())];
        blocks.extend(self.missed());
        blocks.push(Block::List("fix", self.fixes.clone()));
        blocks.push(Block::entry(
            "invalid",
            self.review.problems().filter(|_| self.required.is_none()),
        ));
        let line = |start: &'static str| {
            move |one: Unknown| format!("{start} {}; {}", one.assumed, one.remedy)
        };
        blocks.push(Block::entry("unknown", self.unknown().into_iter().map(line("whether"))));
        blocks.push(Block::entry("assumed", self.assumed().into_iter().map(line("that"))));
        blocks.extend(self.state().into_iter().chain(self.restart()).chain(self.change()));
        if self.answers.change.is_none() {
            let groups = &self.review.groups;
            let (full, others) =
                groups.split_at(if self.is_detailed { groups.len() } else { GROUPS_IN_FULL });
            blocks.extend(steps::table(&groups[0].answer.guarantee.steps, self.is_detailed));
            blocks.extend(full.iter().flat_map(|group| self.group(group)));
            blocks.extend(self.table_of_settings());
            if !others.is_empty() {
                blocks.push(Block::Heading(
                    "Other datasets; --only NAME or --details shows more".to_owned(),
                ));
                blocks.extend(others.iter().map(group::in_short));
            }
        }
        let notes = &self.review.notes;
        let notes = Block::entry("notes", notes.clone())
            .or_shorter(Rank::Important, Block::entry("notes", first_in_one_line(notes)));
        blocks.extend([Block::Break, notes]);
        blocks.extend(self.origins());
        blocks
    }

    pub fn text(&self) -> String {
        self.screen().whole()
    }

    pub fn screen(&self) -> Screen {
        let mut screen = Screen::from(super::wrap(
            &quorate_harness::support::escape::line(&self.headline()),
            0,
            2,
        ));
        screen.append(blocks::screen(&[vec![Block::Break], self.blocks()].concat()));
        screen
    }

    /// The same for a page.
    pub(super) fn markup(&self) -> maud::Markup {
        blocks::markup(&self.blocks())
    }

    /// A page for a design review.
    pub fn markdown(&self) -> String {
        let whole = Self { is_detailed: true, ..self.clone() };
        super::layout::in_users_words(&blocks::markdown(&self.headline(), &whole.blocks()))
            .into_owned()
    }
}
