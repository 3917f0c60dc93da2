//! A recommendation as text and JSON.

use std::ops::Deref;

use quorate_harness::support::escape::shell_word;
use quorate_harness::support::time::{Nanos, show_duration};
use quorate_harness::support::wording::{counted, sentence};
use quorate_harness::support::wording::{millis, percent_as_option, percent_in_table, percentile};
use quorate_knowledge::databases::settings::{Assumption, is_assumption};
use quorate_knowledge::explain::{self, Requirement, Unmet};
use quorate_knowledge::guarantee::{Missed, RequiredModel};
use quorate_knowledge::topology::Domain;
use quorate_runs::answer::{Answer, Facts, Next, Rank};
use quorate_runs::campaigns::recommend::{Candidate, Ranked, Recommendation, Requirements, named};
use serde_json::{Value as Json, json};

use super::deployment::assumptions;
use super::required;
use super::text::guarantee;
use crate::view::{Extent, terminal};

/// So many settings are more than background.
const SHOWN: usize = 3;

/// What a recommendation is for, beyond its requirements.
#[derive(Debug, Clone, Default)]
pub struct Background {
    /// What the guarantee of the best settings takes for granted.
    pub assumptions: Vec<Assumption>,
    pub notes: Vec<String>,
    /// The cluster, in words.
    pub cluster: Option<String>,
    /// The operations that were simulated, in words.
    pub load: Option<String>,
    /// The workload whose clients, faults and runbook were assumed.
    pub workload: Option<String>,
    /// The faults that were assumed.
    pub nemesis: Vec<String>,
    /// Whether the loss of a rack must be survived.
    pub loses_rack: bool,
    /// The consistency model as it was asked for.
    pub model: Option<RequiredModel>,
}

/// The requirements that only a simulation can check, in words.
pub fn measured_requirements(requirements: &Requirements) -> Vec<(Requirement, String)> {
    let mut all = Vec::new();
    if let Some(latency) = requirements.latency {
        let at = percentile(requirements.quantile);
        all.push((Requirement::Latency, format!("at most {} at {at}", show_duration(latency))));
    }
    if let Some(share) = requirements.staleness {
        all.push((
            Requirement::Staleness,
            format!("at most {} of reads stale", percent_as_option(share)),
        ));
    }
    all
}

/// The requirements that settings have missed in a simulation.
pub fn unmet_in_simulation(
    one: &Ranked,
    candidate: &Candidate,
    requirements: &Requirements,
) -> Vec<Unmet> {
    let unmet = |missed: &Missed| {
        let (requirement, why) = match missed {
            Missed::Latency => {
                (Requirement::Latency, instead(*missed, one, candidate, requirements))
            }
            Missed::Staleness => {
                (Requirement::Staleness, instead(*missed, one, candidate, requirements))
            }
            _ => (Requirement::Consistency, "the guarantee was violated".to_owned()),
        };
        Unmet::new(requirement, format!("in the simulation, {why}"))
    };
    one.missed.iter().map(unmet).collect()
}

/// Writes a recommendation in each format.
#[derive(Debug, Clone, Copy)]
pub struct RecommendationReport<'r>(pub Recommendation<'r>);

impl<'r> Deref for RecommendationReport<'r> {
    type Target = Recommendation<'r>;

    fn deref(&self) -> &Self::Target {
        &self.0
    }
}

impl RecommendationReport<'_> {
    pub fn text(&self, background: &Background) -> String {
        terminal(&self.answer(background), Extent::All)
    }

    pub fn answer(&self, background: &Background) -> Answer {
        let (mut facts, headline) = (Facts::default(), self.headline());
        let cluster = background.cluster.as_deref().unwrap_or(self.system);
        let load = background.load.as_ref().map(|load| format!("; {load}")).unwrap_or_default();
        facts.paragraph(Rank::Decides, &format!("simulated {cluster}{load}"));
        let count = self.ranked.iter().take(SHOWN).filter(|one| one.missed.is_empty()).count();
        let (shown, others) =
            self.ranked.split_at(if count == 0 { self.ranked.len().min(SHOWN) } else { count });
        facts.append(self.table(shown));
        let mut text = "Rows are ranked by their median times. If those are the same within the noise, the safer row comes first.".to_owned();
        if let count @ 1.. = (others.len() + self.others) as u64 {
            text += &format!(
                " Slower, or short of a requirement: {}.",
                counted(count, "further setting")
            );
        }
        facts.paragraph(Rank::Decides, &text);
        facts.entry(Rank::Decides, "required", &sentence(&self.required(background)));
        if let Some((best, _)) = self.best() {
            facts.entry(Rank::Decides, "guaranteed", &guarantee(&best.promise));
            assumptions(&mut facts, Rank::Weakens, &background.assumptions);
            let is_new =
                |remark: &&&str| background.assumptions.is_empty() || !is_assumption(remark);
            best.remarks
                .iter()
                .filter(is_new)
                .for_each(|remark| facts.entry(Rank::Weakens, "caveat", remark));
            facts.entry(Rank::Background, "source", best.promise.source);
        } else if headline.as_expected || self.comparison.rounds > 0 {
            for (missed, text) in self.relaxed() {
                facts.entry(Rank::Decides, "closest", &format!("If you give up {missed}: {text}"));
            }
        }
        facts.entries(Rank::Weakens, "note", &background.notes);
        let situations: Vec<&str> =
            self.plan.conditions.iter().map(|condition| condition.about()).collect();
        let rounds = counted(self.comparison.rounds.into(), "round");
        let evidence = format!(
            "Each setting was simulated for {rounds} under these conditions: {}",
            situations.join("; ")
        );
        facts.entry(Rank::Background, "evidence", &evidence);
        facts.append_at_most(Rank::Background, self.table(others));
        let next = self.best().map(|(best, _)| Next {
            purpose: "This tests it under faults".to_owned(),
            command: self.trial(best, background),
        });
        Answer { next, ..Answer::new(headline, facts) }
    }

    /// The command that runs a candidate.
    fn trial(&self, candidate: &Candidate, background: &Background) -> String {
        let settings: Vec<String> = candidate.arguments.iter().map(shell_word).collect();
        let faults = match &background.nemesis[..] {
            [] => String::new(),
            faults if faults.iter().any(|fault| fault == "partition" || fault == "none") => {
                format!(" --nemesis {}", faults.join(","))
            }
            faults => format!(" --nemesis partition,{}", faults.join(",")),
        };
        let workload =
            background.workload.as_ref().map(|name| shell_word(name) + " ").unwrap_or_default();
        let (system, settings) = (shell_word(self.system), settings.join(" "));
        format!("quorate run {workload}--like {system} {settings}{faults} --expect promise")
    }

    /// The requirements in a sentence.
    fn required(&self, background: &Background) -> String {
        let Requirements { condition, durability, failures, data_centre, reads, .. } =
            *self.requirements;
        let zones = [(Domain::Rack, background.loses_rack), (Domain::Region, data_centre)];
        let zones =
            zones.into_iter().filter_map(|(domain, is_asked)| is_asked.then_some(domain)).collect();
        let model = background.model.or(Some(RequiredModel::Condition(condition)));
        let theory = required(
            &explain::Requirements::new(None, durability, failures, zones).with_model(model),
        );
        let goal = format!("fastest for {} reads", percent_as_option(reads));
        let measured = measured_requirements(self.requirements).into_iter().map(|(_, words)| words);
        [theory, measured.collect(), vec![goal]].concat().join("; ")
    }

    /// The requirements to relax together, and the best settings that miss only these.
    fn relaxed(&self) -> Vec<(String, String)> {
        let fewest = self.ranked.iter().map(|one| one.missed.len()).min();
        let mut relaxed: Vec<(String, String)> = Vec::new();
        for one in self.ranked.iter().filter(|one| Some(one.missed.len()) == fewest) {
            let names: Vec<&str> = one.missed.iter().map(|missed| missed.name()).collect();
            let names = names.join(" and ");
            if relaxed.iter().all(|(other, _)| *other != names) {
                let candidate = &self.candidates[one.candidate];
                let instead = one
                    .missed
                    .iter()
                    .map(|missed| instead(*missed, one, candidate, self.requirements));
                let instead: Vec<String> = instead.collect();
                relaxed.push((
                    names,
                    format!(
                        "{}. With these settings, {}.",
                        named(candidate),
                        instead.join(", and ")
                    ),
                ));
            }
        }
        relaxed
    }

    fn table(&self, ranked: &[Ranked]) -> Facts {
        let (mut facts, at) = (Facts::default(), percentile(self.requirements.quantile));
        let header = [
            String::new(),
            format!("read {at}"),
            format!("write {at}"),
            "stale".to_owned(),
            "survives".to_owned(),
            "missed".to_owned(),
        ];
        let mut rows = vec![header.to_vec()];
        for one in ranked {
            let candidate = &self.candidates[one.candidate];
            let is_timed = candidate.untimed().is_none();
            let time = |time: Option<Nanos>| {
                time.filter(|_| is_timed)
                    .map_or("-".to_owned(), |time| format!("{} ms", millis(time as f64, 2)))
            };
            let missed: Vec<&str> = one.missed.iter().map(|missed| missed.name()).collect();
            rows.push(vec![
                named(candidate).to_owned(),
                time(one.reads),
                time(one.writes),
                one.staleness.filter(|_| is_timed).map_or("-".to_owned(), percent_as_option),
                survived(candidate),
                if missed.is_empty() { "nothing".to_owned() } else { missed.join(", ") },
            ]);
        }
        if !ranked.is_empty() {
            facts.table(Rank::Decides, rows);
        }
        for candidate in ranked.iter().map(|one| &self.candidates[one.candidate]) {
            if let Some(why) = candidate.untimed() {
                facts.entry(Rank::Weakens, "not modelled", &format!("{}: {why}", named(candidate)));
            }
        }
        facts
    }

    /// Times are in nanoseconds.
    pub fn json(&self, background: &Background) -> Json {
        let requirements = self.requirements;
        let candidate = |one: &Ranked| {
            let candidate = &self.candidates[one.candidate];
            let survived = candidate.survived;
            json!({
                "settings": candidate.settings,
                "arguments": candidate.arguments,
                "promise": candidate.promise,
                "failures_survived":
                    survived.map(|one| json!({ "reads": one.reads, "writes": one.writes })),
                "read_ns": one.reads,
                "write_ns": one.writes,
                "mean_ns": one.mean,
                "stale": one.staleness,
                "unmet": one.missed.iter().map(|missed| missed.name()).collect::<Vec<_>>(),
            })
        };
        json!({
            "version": 1,
            "headline": self.headline(),
            "system": self.system,
            "required": {
                "condition": requirements.condition,
                "durability": requirements.durability,
                "failures": requirements.failures,
                "data_centre": requirements.data_centre,
                "rack": background.loses_rack,
                "latency_ns": requirements.latency,
                "quantile": requirements.quantile,
                "stale": requirements.staleness,
                "read_fraction": requirements.reads,
            },
            "assumptions": background.assumptions,
            "notes": background.notes,
            "rounds": self.comparison.rounds,
            "others": self.others,
            "settings": self.ranked.iter().map(candidate).collect::<Vec<_>>(),
        })
    }
}

/// What settings give instead of a requirement that they miss.
fn instead(
    missed: Missed,
    one: &Ranked,
    candidate: &Candidate,
    requirements: &Requirements,
) -> String {
    match missed {
        Missed::Consistency
            if candidate.promise.condition == quorate_harness::promise::Condition::Linearizable =>
        {
            "linearizability needs perfect clocks".to_owned()
        }
        Missed::Consistency => format!("the guarantee is {}", candidate.promise.condition.name()),
        Missed::Durability => "acknowledged writes can be lost".to_owned(),
        Missed::Failures
            if candidate.survived.is_some_and(|survived| {
                survived.reads.min(survived.writes) >= requirements.failures
            }) =>
        {
            "reads or writes can stop".to_owned()
        }
        Missed::Failures => match &*survived(candidate) {
            "0" => "one failed node stops operations".to_owned(),
            count => format!("no more than {count} of the nodes may fail"),
        },
        Missed::DataCentre => "losing a data centre stops operations".to_owned(),
        Missed::Latency | Missed::Staleness if candidate.untimed().is_some() => {
            format!("its {} is not modelled", missed.name())
        }
        Missed::Latency => {
            format!(
                "reads take {} ms, writes {} ms",
                millis_or_dash(one.reads),
                millis_or_dash(one.writes)
            )
        }
        Missed::Staleness => {
            let is_near = one.staleness.is_some_and(|share| requirements.staleness >= Some(share));
            let doubt = if is_near { ", which is within the noise of the limit" } else { "" };
            format!(
                "{} of reads are stale{doubt}",
                one.staleness.map_or("-".to_owned(), percent_in_table)
            )
        }
    }
}

/// The number of failures that both reads and writes survive.
fn survived(candidate: &Candidate) -> String {
    let survived = candidate.survived;
    survived.map_or("-".to_owned(), |survived| survived.reads.min(survived.writes).to_string())
}

/// A latency in milliseconds, or a dash if no operation succeeded.
fn millis_or_dash(time: Option<Nanos>) -> String {
    time.map_or("-".to_owned(), |time| millis(time as f64, 2))
}
