//! The answer of a run.

pub(super) mod evidence;
mod servers;
mod stored;

use std::collections::BTreeSet;

use quorate_checker::{Conclusion, Gap, Verdict};
use quorate_harness::promise::Condition;
use quorate_harness::protocol::Object;
use quorate_harness::support::rng::Seed;
use quorate_harness::support::time::{Nanos, show_duration};
use quorate_harness::support::wording::{counted, plural, sentence};
use quorate_harness::uses::{Bearing, Method};
use quorate_harness::world::{Traffic, WorldKind};
use quorate_run::answer::{ASSUMES, Answer, FOUND, Facts, NOT_TESTED, Rank};
use quorate_run::evidence::StoreEvidence;
use quorate_run::judge::gate::Marks;
use quorate_run::judge::{DurabilityResult, Grounds, Judged, Judgement, Mark};
use quorate_run::runner::Recovery;
use quorate_run::story::Story;
use quorate_run::timing::Timing;
use quorate_run::verdict::{Tested, caveats_of_run};
use quorate_workload::guarantee::Requirements;
use quorate_workload::{Caveats, DurabilityPromise, Expectation, NamedAnomaly, Symptom, Workload};

use super::data_centres::held;
use super::staleness::{in_detail, stale_reads};
use super::text::{guarantee, other_violations, subject};
use super::{Contexts, Required, downtime};
use crate::view::{Extent, terminal};

pub(crate) use stored::caveats_markup;
pub use stored::{junit, junit_of, markdown, one_line, outcomes, stored_answer};
pub(super) use stored::{run_case, stored_facts};

/// What follows the consistency models that a run did not violate.
const NOT_PROMISED: &str = ". That is no guarantee: it only covers this run, each key by itself, and clients that \
                            stay with one node.";

/// What follows a headline that names replicas which are behind.
const MAY_LAG: &str = "These replicas may only lag. To fail a run in which they do not catch up in time, add a \
                       deadline such as recovery = \"30s\" to [clients].";

/// Why nodes that differ were not taken for replicas that lag.
const SEPARATE: &str = "No node ever connected to another, or returned a value that was written through another. If the \
                        store replicates this seldom, give it time: add recovery = \"5m\" to [clients].";

/// Some servers send their errors with the status 200.
const ERROR_AS_VALUE: &str = "If an unwritten value is really an error of your server, add a part of its text to \
                              fail = [...] in [server].";

const NO_BUG: &str = "The settings allow this, so it is no bug of the store.";

/// All that is known of a run that was checked.
#[derive(Debug, Clone, Copy)]
pub struct RunReport<'a> {
    pub workload: &'a Workload,
    pub seed: Seed,
    pub world: Option<WorldKind>,
    pub duration: Nanos,
    pub traffic: Traffic,
    pub timing: &'a Timing,
    pub evidence: &'a StoreEvidence,
    pub result: &'a Judged,
    pub caveats: &'a Caveats,
    pub required: Option<(&'a Requirements, &'a Marks)>,
    /// Of the first violation, in the simulator.
    pub story: Option<&'a Story>,
    /// Of the violations on real nodes.
    pub contexts: &'a Contexts,
}

/// The result of a run, headline first.
pub fn judged(
    workload: &Workload,
    seed: Seed,
    duration: Nanos,
    traffic: Traffic,
    result: &Judged,
) -> String {
    let evidence = &StoreEvidence::default();
    let (timing, contexts) = (&Timing::default(), &Contexts::default());
    let report = RunReport {
        workload,
        seed,
        world: None,
        duration,
        traffic,
        timing,
        evidence,
        result,
        caveats: &caveats_of_run(workload, timing, evidence, result),
        required: None,
        story: None,
        contexts,
    };
    terminal(&report.answer(), Extent::All)
}

/// The cluster of a workload in its user's words, such as "simulated atomic store, N = 3, R = 2, W = 2".
pub fn cluster(workload: &Workload, is_simulated: bool, version: Option<&str>) -> String {
    let place = if is_simulated { "simulated " } else { "" };
    let own = match (workload.plain_store(), workload.real(), &workload.like) {
        (Some(store), ..) => format!("{place}{store}"),
        (_, Some(real), _) if workload.own_server().is_none() => {
            let tested = Tested::of(real);
            let tested = version.map_or(tested.clone(), |version| tested.with_version(version));
            let nodes = counted(workload.config.n.into(), "node");
            let modes = real.modes_in_words();
            format!("real {}, {nodes}{modes}", tested.title().unwrap_or(tested.product))
        }
        (_, Some(real), _) => {
            let (nodes, modes) = (counted(workload.config.n.into(), "node"), real.modes_in_words());
            return format!("{}, {nodes}{modes}", workload.name);
        }
        (_, _, Some(database)) => {
            format!("{place}{}{}", database.choice(), database.choice().levels_in_words())
        }
        _ => format!("{place}{}", subject(workload)),
    };
    if workload.has_own_name() { format!("{}: {own}", workload.name) } else { own }
}

impl RunReport<'_> {
    pub fn answer(&self) -> Answer {
        let Self { workload, result, caveats, .. } = *self;
        let mut facts = Facts::default();
        let cluster = cluster(workload, self.world == Some(WorldKind::Sim), None);
        facts.paragraph(Rank::Decides, &format!("{cluster}; seed {}", self.seed));
        if let Some((required, marks)) = self.required {
            facts.append(Required::of(required).facts(&|kind| marks.get(kind), &[]));
        }
        self.proofs(&mut facts);
        let cause = self.cause();
        facts.entries(Rank::Decides, "cause", &cause);
        let qualifies = Rank::Weakens.only_if(!self.is_violated());
        if !self.is_violated() {
            facts.sentences(qualifies, NOT_TESTED, &caveats.not_tested);
        }
        self.found(&mut facts);
        self.hints(&mut facts);
        self.guaranteed(&mut facts, !cause.is_empty());
        self.expected(&mut facts);
        self.tested(&mut facts);
        self.errors(&mut facts);
        self.servers(&mut facts);
        if self.is_violated() {
            // A setting that the simulator lacks might have prevented the violation.
            let (omissions, rest): (Vec<String>, _) =
                caveats.not_tested.iter().cloned().partition(|text| self.may_prevent(text));
            facts.sentences(Rank::Weakens, NOT_TESTED, &omissions);
            facts.sentences(qualifies, NOT_TESTED, &rest);
        }
        facts.sentences(qualifies, ASSUMES, &caveats.assumes);
        self.models(&mut facts);
        facts.append(self.contexts.moments());
        let Grounds { costs, durability, has_too_much_downtime, .. } = &result.grounds;
        let rank = Rank::Decides.only_if(*has_too_much_downtime);
        facts.append_at_most(rank, downtime::facts(costs, durability.lost_writes));
        facts.warn(&caveats.warnings);
        Answer::new(result.headline.clone(), facts)
    }

    /// Whether a caveat names something that is not modelled, and that changes which operations succeed or what they return.
    fn may_prevent(&self, caveat: &str) -> bool {
        self.workload.omissions(Method::Simulation).iter().any(|omission| {
            matches!(omission.bearing, Bearing::Safety | Bearing::Availability)
                && omission.to_string() == caveat
        })
    }

    fn is_violated(&self) -> bool {
        self.result.headline.mark == Mark::Violated
    }

    /// Whether the proof that decides is that of the first violation, of which the story and the context tell.
    fn leads_with_first_violation(&self) -> bool {
        let Judged { breach, violations, .. } = self.result;
        let is_same = |first: &quorate_run::judge::Violation| {
            breach.as_ref().is_none_or(|breach| breach.timeline == first.explanation.timeline)
        };
        self.is_violated() && violations.first().is_some_and(is_same)
    }

    /// Below a pass, a counterexample would look like a contradiction.
    fn proofs(&self, facts: &mut Facts) {
        let Judged { breach, violations, .. } = self.result;
        let leads = self.leads_with_first_violation();
        let account = self.story.and_then(|story| story.account.as_ref()).filter(|_| leads);
        if let Some(account) = account {
            facts.proof(Rank::Decides, account);
        }
        let rank = Rank::Decides.only_if(self.is_violated() && account.is_none());
        if let Some(breach) = breach {
            facts.proof(rank, breach);
        }
        let Some((first, others)) = violations.split_first() else { return };
        if breach.as_ref().is_none_or(|breach| breach.timeline != first.explanation.timeline) {
            facts.proof(rank.only_if(leads), &first.explanation);
        }
        let named = others.iter().map(|other| (other.key.clone(), other.named()));
        facts.listing(Rank::Background, &other_violations(&named.collect::<Vec<_>>()));
    }

    /// What is known of why the counterexample happened, and no more.
    fn cause(&self) -> Vec<String> {
        if !self.leads_with_first_violation() {
            return Vec::new();
        }
        let mut cause = self.story.map_or_default(|story| story.cause.clone());
        let is_allowed =
            self.result.judgement == Judgement::WeakerByDesign && !self.result.grounds.is_bug;
        if !cause.is_empty() {
            cause.extend(is_allowed.then(|| NO_BUG.to_owned()));
        } else if let Some(faults) = self.contexts.faults_in_force() {
            cause.push(faults);
            let because = &self.result.promise.because;
            cause
                .extend(is_allowed.then(|| format!("The settings allow this, because {because}.")));
        }
        cause
    }

    fn found(&self, facts: &mut Facts) {
        let Self { result, caveats, .. } = *self;
        let has_passed = result.headline.mark == Mark::Holds;
        let rank = if self.is_violated() { Rank::Decides } else { Rank::Weakens };
        // A valid verdict means nothing if no violation could have been observed, or if something else has failed.
        if result.verdict != Verdict::Valid {
            let allowed = has_passed && !result.violations.is_empty();
            let allowed = if allowed { " The guarantee allows that." } else { "" };
            facts.entry(rank, FOUND, &(sentence(&(verdict(result) + &kinds(result))) + allowed));
        } else if result.evidence.vacuous.is_empty() && !self.is_violated() {
            facts.entry(Rank::Background, FOUND, &verdict(result));
        }
        let symptoms = result.symptoms.in_words();
        let loss = result.grounds.durability.loss();
        let in_headline = result.grounds.first_defect();
        // The first caveat names the anomalies.
        for found in caveats.found.iter().skip(usize::from(!result.violations.is_empty())) {
            let is_told = symptoms.contains(found) || loss == *found;
            if !is_told && in_headline != Some(found) {
                facts.entry(rank, FOUND, &sentence(found));
            }
        }
        // A history that is valid, or that has its proof, needs no symptoms.
        let matters =
            Rank::Weakens.only_if(result.verdict != Verdict::Valid && !self.is_violated());
        if result.staleness.old() > 0 {
            facts.entry(matters, "staleness", &stale_reads(&result.staleness));
            facts.entries(Rank::Background, "staleness", &in_detail(&result.staleness));
        }
        facts.entries(matters, "clients saw", &symptoms);
    }

    /// What to do about a result that may have a harmless reason.
    fn hints(&self, facts: &mut Facts) {
        let Self { workload, result, .. } = *self;
        if workload.own_server().is_some() && result.symptoms.count(Symptom::UnwrittenValue) > 0 {
            facts.entry(Rank::Weakens, "note", ERROR_AS_VALUE);
        }
        if workload.clients.recovery.is_some() {
            return;
        }
        let grounds = &result.grounds;
        let is_behind =
            grounds.guarantee.gaps().iter().any(|gap| matches!(gap, Gap::Behind { .. }));
        if result.headline.met().is_none() && is_behind {
            facts.entry(Rank::Decides, "behind", MAY_LAG);
        }
        if grounds.are_nodes_separate {
            facts.entry(Rank::Decides, "separate", SEPARATE);
        }
    }

    /// The guarantee, and how to get a stronger one. Its reason is about all runs, so it gives way to a known cause.
    fn guaranteed(&self, facts: &mut Facts, has_cause: bool) {
        let Judged { promise, judgement, in_data_centres, .. } = self.result;
        let rank = Rank::Decides.only_if(!has_cause || *judgement == Judgement::Broken);
        facts.entry(rank, "guaranteed", &guarantee(promise));
        facts.entry(Rank::Background, "guaranteed", &promise.reason);
        facts.entries(Rank::Decides, "within", &held(in_data_centres).collect::<Vec<_>>());
        facts.entry(Rank::Background, "remedy", &promise.remedy);
    }

    /// The expectation, the recovery and the lost writes.
    fn expected(&self, facts: &mut Facts) {
        let Self { workload, result, .. } = *self;
        let grounds = &result.grounds;
        if workload.expect != Expectation::Linearizable {
            let is_met = result.headline.as_expected
                || grounds.has_too_much_downtime
                    && grounds.guarantee.conclusion() != Conclusion::Violation;
            let met = match result.headline.mark {
                _ if is_met => "",
                Mark::Inconclusive => " (not shown)",
                _ => " (not met)",
            };
            let rank = Rank::Decides.only_if(!is_met && !workload.expect.is_of_guarantee());
            facts.entry(rank, "expected", &format!("{}{met}", workload.expect));
        }
        if let Some(recovery) =
            result.recovery.as_ref().filter(|_| !result.evidence.faults.is_empty())
        {
            let is_fine = recovery.took.is_some() && recovery.caveat().is_empty();
            let text = recovered(recovery) + &recovery.caveat();
            facts.entry(Rank::Weakens.only_if(!is_fine), "recovery", &text);
        }
        if let Some(text) = lost_writes(workload, result, grounds.durability) {
            facts.entry(
                Rank::Decides.only_if(grounds.durability.lost_writes > 0),
                "durability",
                &text,
            );
        }
    }

    /// Which consistency models a history that is not valid has violated.
    fn models(&self, facts: &mut Facts) {
        let Judged { verdict, hierarchy, .. } = self.result;
        for (label, own, caveat) in [
            ("violated", Verdict::Invalid, ""),
            ("undecided", Verdict::Unknown, ""),
            ("not violated", Verdict::Valid, NOT_PROMISED),
        ] {
            let rows = hierarchy.rows.iter().filter(|row| row.verdict() == own);
            let names: Vec<&str> = rows.map(|row| row.consistency.name()).collect();
            if *verdict != Verdict::Valid && !names.is_empty() {
                facts.entry(Rank::Background, label, &(names.join(", ") + caveat));
            }
        }
    }
}

/// The kinds of anomalies, as the end of a sentence on the verdict.
fn kinds(result: &Judged) -> String {
    let named = |violation: &quorate_run::judge::Violation| violation.named();
    let all: BTreeSet<NamedAnomaly> = result.violations.iter().map(named).collect();
    let names = NamedAnomaly::names(all.iter().copied()).join(", ");
    if names.is_empty() { names } else { format!(" ({names})") }
}

/// What users of a database call an object.
fn noun(object: Object) -> &'static str {
    if object == Object::Register { "key" } else { object.noun() }
}

fn verdict(result: &Judged) -> String {
    let condition = result.promise.condition;
    if matches!(condition, Condition::Correct | Condition::Isolated(_)) {
        let (strongest, name) = (Condition::strongest(result.object), condition.name());
        match (result.judgement, result.verdict) {
            (Judgement::Broken, _) => return format!("{name} is violated"),
            (_, Verdict::Valid) => return format!("{} holds", strongest.name()),
            (Judgement::WeakerByDesign, _) => {
                return format!("not {}, but {name} holds", strongest.adjective());
            }
            (Judgement::NotShown, _) => return format!("{name} holds"),
            _ => {}
        }
    }
    let broken = result.violations.len();
    let all = counted(result.evidence.keys, noun(result.object));
    let (some, words) = (format!("{broken} of {all}"), &result.object.kind().words);
    match (result.verdict, words.valid, words.invalid) {
        (Verdict::Valid, Some(valid), _) => valid.to_owned(),
        (Verdict::Valid, None, _) => {
            format!("every {} is linearizable", noun(result.object))
        }
        (Verdict::Invalid, _, Some(invalid)) => invalid(&some),
        (Verdict::Invalid, _, None) => {
            format!("{some} {} not linearizable", plural(broken as u64, "is", "are"))
        }
        (Verdict::Unknown, ..) => {
            format!(
                "no verdict: {}",
                words.undecided.unwrap_or("the budget ran out (see --budget)")
            )
        }
    }
}

fn recovered(recovery: &Recovery) -> String {
    match recovery.took {
        Some(took) => {
            format!(
                "every client could read and write again within {} of the last fault",
                show_duration(took)
            )
        }
        None => format!(
            "NO: {} after the last fault, some clients still cannot read or write through {}",
            show_duration(recovery.within),
            recovery.stuck.join(", ")
        ),
    }
}

/// How many acknowledged writes were lost; `None` if none was, and the verdict says that already.
fn lost_writes(workload: &Workload, result: &Judged, found: DurabilityResult) -> Option<String> {
    let promise = match found.promise {
        DurabilityPromise::Guaranteed => "; durability is guaranteed",
        DurabilityPromise::NotGuaranteed => "; this configuration does not guarantee durability",
        DurabilityPromise::Unstated => "",
    };
    if found.lost_writes > 0 {
        let gate = if found.is_required { "" } else { " (--expect durable fails for a loss)" };
        return Some(format!("{}{promise}{gate}", found.loss()));
    }
    let is_tested =
        workload.durability().needs_final_reads() || workload.expect == Expectation::Durable;
    (is_tested && found.registers_tested > 0 && result.headline.as_expected).then(|| {
        let noun = if workload.clients.registers.object == Object::List { "list" } else { "key" };
        let registers = counted(found.registers_tested, noun);
        format!("the final reads found the last acknowledged write to {registers}{promise}")
    })
}
