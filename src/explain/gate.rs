//! The outcome of a gate. It passes only if it holds for every cluster that the input may describe.

#[cfg(test)]
mod damage;

use std::collections::BTreeSet;

use quorate_databases::cluster::{Blocks, Deployment, Otherwise, Unknown};
use quorate_databases::settings::{Assumption, Settings};
use quorate_databases::topology::Origin;
use quorate_harness::promise::Condition;
use quorate_harness::uses::{Bearing, Method, Omission};
use quorate_workload::Workload;
use quorate_workload::guarantee::{Question, Requirements};

use super::{Answers, Asked, Sides};
use crate::asked::answers_to;
use crate::doubts::{alternatives_of, required_of_others, unknown_replicas, unknowns_of};
use crate::places::unknown_places;
use crate::review::survey;

/// With more combinations of unknown facts, the gate is inconclusive.
const COMBINATIONS_MAX: usize = 2000;

/// The result of a gate. Only this module makes one, so no pass can skip the unknown facts.
#[derive(Debug, Clone)]
pub struct Conclusion {
    /// Whether an unknown fact might decide, if it were not for a failure.
    pub has_open_facts: bool,
    outcome: Outcome,
    /// The assumptions that decide the outcome, and that no gate waits for.
    assumed: Vec<Unknown>,
    /// The two usual values of what the user has not said, if they decide.
    pub sides: Option<Sides>,
}

#[derive(Debug, Clone)]
pub enum Outcome {
    Passed(String),
    Failed(String),
    /// It would pass, unless one of these is wrong. There is at least one.
    Inconclusive(Vec<Unknown>),
}

impl Conclusion {
    /// For the runbook of a server whose quorums are unknown, so that it has no deployment.
    pub fn of_runbook(workload: &Workload) -> Self {
        let guaranteed = workload.guaranteed();
        let result = super::asked::of_runbook(&Requirements::default().unmet_by(&guaranteed));
        let outcome = match (result, nothing_to_keep(guaranteed.consistency.condition)) {
            (Err(text), _) => Outcome::Failed(text),
            (Ok(_), Some(open)) => Outcome::Inconclusive(vec![open]),
            (Ok(text), None) => Outcome::Passed(text),
        };
        let is_passed = matches!(outcome, Outcome::Passed(_));
        Self {
            has_open_facts: false,
            sides: None,
            outcome,
            assumed: Vec::from_iter(kept_tombstones(workload).filter(|_| is_passed)),
        }
    }

    pub fn outcome(&self) -> &Outcome {
        &self.outcome
    }

    pub fn assumed(&self) -> &[Unknown] {
        &self.assumed
    }
}

/// Asks the same of other clusters.
struct Trial<'a> {
    system: &'static Settings,
    question: &'a Question,
    asked: &'a Asked<'a>,
}

impl Trial<'_> {
    /// Whether a cluster passes; `None` if the system has no such cluster.
    fn passes(&self, other: &Deployment) -> Option<bool> {
        let review = survey(other, self.question).ok()?;
        let answers = answers_to(other, &review, self.question, self.asked).ok()?;
        review.invalid.is_empty().then_some(answers.result(&review)?.is_ok())
    }

    /// Whether an unknown alone could turn a result into its opposite. One without alternatives could only spoil a pass.
    fn decides(&self, deployment: &Deployment, unknown: &Unknown, has_passed: bool) -> bool {
        match alternatives_of(deployment, self.system, &unknown.otherwise) {
            Some(others) => others.iter().any(|other| self.passes(other) == Some(!has_passed)),
            None => has_passed,
        }
    }

    /// Whether an assumed setting or size of the servers is to blame for one of so many misses.
    fn aggravates(&self, deployment: &Deployment, unknown: &Unknown, misses: usize) -> bool {
        let misses_of = |other: &Deployment| {
            let review = survey(other, self.question).ok().filter(|it| it.invalid.is_empty())?;
            Some(answers_to(other, &review, self.question, self.asked).ok()?.misses(&review).len())
        };
        // A single node is only the least that the files allow.
        let is_alone = deployment.topology.members("").len() == 1;
        if is_alone && misses > 0 && matches!(unknown.otherwise, Otherwise::Replicas) {
            return unknown.blocks != Blocks::Nothing;
        }
        let is_fact = matches!(unknown.otherwise, Otherwise::Setting(_) | Otherwise::Replicas);
        let others = (is_fact && misses > 1 && unknown.blocks != Blocks::Nothing)
            .then(|| alternatives_of(deployment, self.system, &unknown.otherwise));
        others.flatten().iter().flatten().filter_map(misses_of).any(|count| count < misses)
    }

    /// Whether every combination of the alternatives passes, with at most `left` tries.
    fn all_pass(&self, deployment: &Deployment, open: &[Unknown], left: &mut usize) -> bool {
        let Some((first, rest)) = open.split_first() else {
            *left = left.saturating_sub(1);
            return *left > 0 && self.passes(deployment) != Some(false);
        };
        let others = alternatives_of(deployment, self.system, &first.otherwise);
        others.is_some_and(|others| {
            // The values of a setting include the assumed one, unless no table lists it.
            others.iter().chain([deployment]).all(|other| self.all_pass(other, rest, left))
        })
    }
}

/// What keeps a gate from passing although the cluster is known.
fn unanswered(review: &super::Review, question: &Question, asked: &Asked<'_>) -> Vec<Unknown> {
    let mut omissions = question.omissions();
    let mut all = Vec::new();
    for group in review.groups.iter().filter(|group| !group.is_only_needed) {
        let guarantee = &group.answer.guarantee;
        if let Ok(choice) = guarantee.config.choice() {
            omissions.extend(choice.omissions(Method::Theory));
            if question.hazards.clock_skew && choice.has_shared_clock() {
                let remedy = "if each application host has its own, as with the drivers' defaults, use --set timestamps=hosts";
                all.push(Unknown::opaque("all clients share one clock", remedy).stated());
            }
            if (choice.system.behaviour.rules)(&choice).is_none() {
                all.extend(question.workload.as_deref().and_then(|run| kept_tombstones(run)));
                all.extend(question.workload.as_deref().and_then(|run| unknown_rebuild(run)));
            }
            let simulated =
                choice.omissions(Method::Simulation).into_iter().filter(|_| asked.needs_simulation);
            omissions.extend(simulated.filter(|omission| omission.bearing == Bearing::Latency));
        }
        all.extend(kept_sessions(&guarantee.assumptions, asked.requirements));
        if question.has_runbook() && asked.requirements.is_none() && guarantee.within.is_empty() {
            all.extend(nothing_to_keep(guarantee.promise.condition));
        }
    }
    all.extend(question.workload.as_deref().and_then(|run| full_repairs(run)));
    for Omission { what, why, .. } in omissions {
        all.push(Unknown::opaque(
            format!("the requirements hold with {what}, which is not modelled ({why})"),
            "test that on real nodes, without requirements",
        ));
    }
    all
}

/// What a runbook takes for granted of a store whose rule for tombstones is unknown.
fn kept_tombstones(workload: &Workload) -> Option<Unknown> {
    let is_open = workload.runbook()?.returns_old_data() && workload.config.gc_grace().is_none();
    let remedy = "Quorate does not know when this store purges them, so look that up";
    is_open.then(|| {
        Unknown::opaque("tombstones are kept until the old data is repaired", remedy).stated()
    })
}

fn full_repairs(workload: &Workload) -> Option<Unknown> {
    let remedy = "an incremental one does not refill a node, so add --incremental-mode full";
    let is_open = workload.runbook()?.may_refill_incrementally();
    is_open
        .then(|| Unknown::opaque("`nodetool cluster repair` is not incremental", remedy).stated())
}

/// What a model that the user has named takes for granted, if it only holds within a session.
fn kept_sessions(assumptions: &[Assumption], required: Option<&Requirements>) -> Option<Unknown> {
    let condition = required.filter(|required| required.usual_reads.is_none())?.condition?;
    let sessions = assumptions.iter().find(|one| one.name == Assumption::SESSIONS)?;
    let remedy = "a new session can read older data, so it must catch up before its first read";
    sessions.matters_for(condition).then(|| Unknown::opaque(sessions.text, remedy).stated())
}

fn unknown_rebuild(workload: &Workload) -> Option<Unknown> {
    let is_open =
        workload.runbook()?.has_rebuild() && workload.config.upkeep().transfers().rebuild.is_none();
    is_open.then(|| {
        Unknown::opaque(
            "`rebuild` copies each key from a peer",
            "Quorate knows no such rule of this store, so use `repair`",
        )
    })
}

fn nothing_to_keep(guaranteed: Condition) -> Option<Unknown> {
    (guaranteed <= Condition::WrittenValues).then(|| {
        Unknown::opaque(
            "the runbook is safe, since its settings guarantee nothing",
            "choose stronger settings",
        )
    })
}

/// The outcome of the answers for this cluster; `None` if nothing was asked.
pub fn conclude(
    deployment: &Deployment,
    review: &super::Review,
    answers: &Answers,
    question: &Question,
    asked: &Asked<'_>,
) -> Option<Conclusion> {
    let mut conclusion = conclude_as_assumed(deployment, review, answers, question, asked)?;
    let question = &Question { failure: None, ..question.clone() };
    let Some(sides) = Sides::of(deployment, (review, answers), question, asked) else {
        return Some(conclusion);
    };
    let is_of_sides =
        |unknown: &Unknown| sides.unknowns.iter().any(|own| own.assumed == unknown.assumed);
    conclusion.assumed.retain(|unknown| !is_of_sides(unknown));
    match &mut conclusion.outcome {
        Outcome::Inconclusive(open) => {
            open.retain(|unknown| !is_of_sides(unknown));
            let has_others = !open.is_empty();
            open.extend(sides.unknowns.iter().cloned());
            conclusion.sides = (!has_others).then_some(sides);
        }
        // A restart that is impossible stays so.
        Outcome::Failed(_) if sides.sides[0].unmet.is_empty() => {}
        outcome => {
            *outcome = Outcome::Inconclusive(sides.unknowns.clone());
            conclusion.sides = Some(sides);
        }
    }
    Some(conclusion)
}

/// The same for the store and the levels that Quorate assumes.
fn conclude_as_assumed(
    deployment: &Deployment,
    review: &super::Review,
    answers: &Answers,
    question: &Question,
    asked: &Asked<'_>,
) -> Option<Conclusion> {
    let (result, system) = (answers.result(review)?, Settings::named(&deployment.system)?);
    // Probabilities belong to the nodes of this cluster, and decide no gate.
    let question = &Question { failure: None, ..question.clone() };
    let of_others = asked.requirements.map(|required| required_of_others(required, review));
    let trial =
        Trial { system, question, asked: &Asked { requirements: of_others.as_ref(), ..*asked } };
    let mut unknowns = unknowns_of(deployment, system);
    // Following a runbook once more for each value of each default would take minutes. The notes name these defaults.
    unknowns.retain(|unknown| unknown.blocks != Blocks::Nothing || !question.has_runbook());
    unknowns.extend(unanswered(review, question, asked));
    unknowns.extend(unknown_places(deployment, system, review, asked.requirements));
    unknowns.extend(answers.undecided.iter().cloned());
    let has_open_facts = unknowns.iter().any(|unknown| unknown.blocks != Blocks::Nothing);
    let deciding = |all: &[Unknown]| -> Vec<Unknown> {
        all.iter().filter(|one| trial.decides(deployment, one, true)).cloned().collect()
    };
    let text = match result {
        Ok(text) => text,
        Err(text) => {
            // Other settings before a change would make it another change.
            let mut assumed = if asked.change.is_empty() { unknowns } else { Vec::new() };
            let misses = answers.misses(review).len();
            assumed.retain(|one| {
                trial.decides(deployment, one, false) || trial.aggravates(deployment, one, misses)
            });
            return Some(Conclusion {
                has_open_facts,
                outcome: Outcome::Failed(text),
                assumed,
                sides: None,
            });
        }
    };
    let (blocking, stated): (Vec<_>, Vec<_>) =
        unknowns.into_iter().partition(|one| match one.blocks {
            Blocks::Every => true,
            Blocks::Requirements => asked.requirements.is_some(),
            Blocks::Nothing => false,
        });
    let mut open = deciding(&blocking);
    let mut left = COMBINATIONS_MAX;
    // Many files may leave the same settings open.
    let mut seen = BTreeSet::new();
    let mut distinct = blocking.clone();
    distinct.retain(
        |one| !matches!(&one.otherwise, Otherwise::Set(settings) if !seen.insert(settings.clone())),
    );
    if open.is_empty() && distinct.len() > 1 && !trial.all_pass(deployment, &distinct, &mut left) {
        open = blocking;
    }
    let outcome = if open.is_empty() { Outcome::Passed(text) } else { Outcome::Inconclusive(open) };
    Some(Conclusion { has_open_facts, outcome, assumed: deciding(&stated), sides: None })
}

/// Whether an unknown fact could keep a gate from passing.
pub(crate) fn has_open_facts(deployment: &Deployment) -> bool {
    Settings::named(&deployment.system).is_none_or(|system| {
        unknowns_of(deployment, system).iter().any(|unknown| unknown.blocks != Blocks::Nothing)
    })
}

/// What may make any answer wrong, for a user who has asked for no gate.
pub fn caveats_of(deployment: &Deployment) -> Vec<Unknown> {
    let is_grave = |one: &&Unknown| {
        matches!(one.otherwise, Otherwise::Anything) && one.blocks == Blocks::Every
    };
    deployment.knowledge.unknowns.iter().filter(is_grave).cloned().collect()
}

/// The number of replicas, if it is a guess about nodes that the user has given.
pub fn guessed_factor(deployment: &Deployment) -> Option<Unknown> {
    let system =
        Settings::named(&deployment.system).filter(|system| !system.is_sized_in_nodes())?;
    let has_nodes = deployment.topology.nodes.iter().any(|it| it.origins.member != Origin::Assumed);
    unknown_replicas(deployment, system).filter(|_| has_nodes)
}
