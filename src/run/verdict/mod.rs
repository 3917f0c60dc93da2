//! The result of a run: `verdict.json`, from which all reports are made. `docs/formats.md` describes it.

mod caveats;
mod tested;

pub use caveats::{caveats_of_run, error_counts, is_missed_fault};
pub use tested::{Member, Tested};

use std::collections::BTreeMap;
use std::path::Path;

use anyhow::{Result, ensure};
use quorate_checker::{Anomaly, Decision, Explanation, Finding, Isolation, KeyResult, Verdict};
use quorate_databases::MODELLED_SYSTEMS;
use quorate_databases::driver::Existing;
use quorate_harness::protocol::{Object, Setting};
use quorate_harness::support::rng::Seed;
use quorate_harness::support::statistics::quantile;
use quorate_harness::support::time::Nanos;
use quorate_harness::world::{Failovers, Traffic};
use quorate_stored::verdict::VERDICT as FORMAT;
use quorate_workload::{Caveats, Expectation, Target, Workload};
use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};
use serde_json::{Value as Json, json};

use crate::answer::Facts;
use crate::evidence::MissingWrites;
use crate::judge::{
    DurabilityResult, Evidence, FaultCost, Headline, Hierarchy, Judged, Judgement,
    OverallStaleness, Row,
};
use crate::store::RunDir;
use crate::timing::{Quantiles, Timing};

/// The version of `verdict.json`.
const VERSION: u32 = FORMAT.version;

/// The contents of `verdict.json`. Of a history that no run made, fields that only runs have are empty. Fields of type
/// `Json` are for other programs.
#[derive(Debug, Clone, Default, Serialize, Deserialize)]
#[serde(default)]
pub struct VerdictFile {
    version: u32,
    pub workload: String,
    seed: Option<Seed>,
    pub headline: Headline,
    #[serde(flatten)]
    subject: Option<Subject>,
    object: Option<String>,
    pub verdict: Option<Verdict>,
    pub promise: Option<Guarantee>,
    judgement: Option<Judgement>,
    #[serde(skip_serializing_if = "Vec::is_empty")]
    in_data_centres: Vec<Json>,
    pub expected: Option<String>,
    as_expected: Option<bool>,
    pub evidence: Evidence,
    /// The numbers of faults that were not seen to take effect, by kind.
    #[serde(skip_serializing_if = "BTreeMap::is_empty")]
    unconfirmed_faults: BTreeMap<String, u64>,
    pub caveats: Caveats,
    /// What decides or weakens the headline, as every view shows it.
    #[serde(skip_serializing_if = "Facts::is_empty")]
    pub facts: Facts,
    final_reads: Json,
    recovery: Json,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub durability: Option<DurabilityResult>,
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub fault_costs: Vec<FaultCost>,
    #[serde(skip_serializing_if = "Option::is_none")]
    leader: Option<Failovers>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub missing_writes: Option<MissingWrites>,
    pub breach: Option<Counterexample>,
    engines: BTreeMap<String, u64>,
    conditions: Option<Vec<ConditionResult>>,
    pub staleness: Option<StalenessResult>,
    pub violations: Vec<Violation>,
    /// The number of violations before a page left out some; only in pages.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub violation_count: Option<usize>,
    symptoms: Json,
    pub duration_ns: Nanos,
    pub traffic: BTreeMap<String, u64>,
    pub timing: BTreeMap<String, Quantiles>,
    interrupted: bool,
}

/// The system under test.
#[derive(Debug, Clone, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
enum Subject {
    /// Embedded nodes, with the settings that their protocol has.
    Cluster {
        protocol: String,
        n: u16,
        #[serde(skip_serializing_if = "Option::is_none")]
        r: Option<u16>,
        #[serde(skip_serializing_if = "Option::is_none")]
        reads: Option<String>,
        #[serde(skip_serializing_if = "Option::is_none")]
        w: Option<u16>,
        #[serde(skip_serializing_if = "Option::is_none")]
        write_back: Option<bool>,
        durability: String,
    },
    /// An installed system.
    System {
        name: String,
        read: String,
        write: String,
        #[serde(default, skip_serializing_if = "Option::is_none")]
        isolation: Option<String>,
        n: u16,
        #[serde(flatten)]
        tested: Box<Tested>,
    },
    /// An external program.
    Program { interface: String, start: String, n: u16 },
}

/// What theory guarantees.
#[derive(Debug, Clone, Default, Serialize, Deserialize)]
#[serde(default)]
pub struct Guarantee {
    pub condition: String,
    /// The condition in words.
    pub name: String,
    pub because: String,
    pub reason: String,
    remedy: String,
    source: String,
}

/// An object that violates its specification.
#[derive(Debug, Clone, Serialize, Deserialize)]
pub struct Violation {
    pub key: String,
    pub anomaly: Anomaly,
    #[serde(flatten)]
    pub counterexample: Counterexample,
    /// The index of its proof in the document of a page; only in pages.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub proof: Option<usize>,
}

/// The operations that contradict a guarantee, and why.
#[derive(Debug, Clone, Serialize, Deserialize)]
pub struct Counterexample {
    pub title: String,
    pub story: Vec<String>,
    pub timeline: String,
}

/// The result for a consistency model or isolation level.
#[derive(Debug, Clone, Serialize, Deserialize)]
pub struct ConditionResult {
    condition: String,
    verdict: Verdict,
    /// The number of keys by verdict; `None` for isolation levels.
    #[serde(skip_serializing_if = "Option::is_none")]
    keys: Option<BTreeMap<Verdict, u64>>,
    why: Option<String>,
    story: Option<Vec<String>>,
    timeline: Option<String>,
}

/// How stale reads were. Times are in nanoseconds.
#[derive(Debug, Clone, Serialize, Deserialize)]
pub struct StalenessResult {
    pub reads: u64,
    pub stale: u64,
    /// `None` up to release 0.4.0, which counted them as stale.
    #[serde(default)]
    inversions: Option<u64>,
    versions_behind: Spread,
    /// From `least` to `most`.
    k_atomicity: Option<BTreeMap<String, u32>>,
    pub age_ns: Option<Spread>,
    delta_ns: Option<Nanos>,
    gamma_ns: Option<Nanos>,
    t_visibility: Option<Vec<Visibility>>,
    keys_not_measured: u64,
    why: Option<String>,
}

/// Quantiles; `None` without values.
#[derive(Debug, Clone, Copy, Serialize, Deserialize)]
pub struct Spread {
    pub p50: Option<u64>,
    p90: Option<u64>,
    p99: Option<u64>,
    pub max: Option<u64>,
}

/// The share of reads that saw the latest acknowledged write, with its 95 % interval, of those that began within an
/// interval after its acknowledgement.
#[derive(Debug, Clone, Serialize, Deserialize)]
struct Visibility {
    from_ns: Nanos,
    to_ns: Option<Nanos>,
    reads: u64,
    seen: u64,
    share: f64,
    interval: (f64, f64),
}

impl VerdictFile {
    /// Whether the cluster has failed. A run that did not show its expected anomaly has not.
    pub fn has_failed(&self) -> bool {
        let is_expected =
            |expect: Expectation| self.expected.as_ref().is_none_or(|name| name == expect.name());
        self.headline.exit_code() == 1
            && [Expectation::Linearizable, Expectation::Promise, Expectation::Durable]
                .into_iter()
                .any(is_expected)
    }

    /// Whether clients read deleted data.
    pub fn has_zombie_reads(&self) -> bool {
        self.symptoms.get(quorate_workload::Symptom::ZombieRead.name()).is_some()
    }

    /// What is known of a run whose history was not checked.
    pub(crate) fn of_unchecked(workload: &Workload, seed: Seed) -> Self {
        Self {
            version: VERSION,
            workload: workload.name.clone(),
            seed: Some(seed),
            subject: Some(Subject::of(workload)),
            caveats: workload.caveats(),
            interrupted: true,
            ..Self::default()
        }
    }

    /// Whether a guarantee was violated, or a node has failed.
    pub fn is_broken(&self) -> bool {
        self.judgement == Some(Judgement::Broken) || self.verdict.is_none()
    }

    /// The same run, after the failure of a node has ended it. A violation in its history stays visible.
    pub(crate) fn with_node_failure(mut self, headline: Headline, evidence: &str) -> Self {
        let of_history = std::mem::replace(&mut self.headline, headline);
        self.as_expected = self.headline.met();
        let earlier = self.breach.take();
        let first = earlier.as_ref().or(self.violations.first().map(|first| &first.counterexample));
        if let Some(first) = first.filter(|_| of_history.exit_code() == 1) {
            let warning = format!("before that failure, the run had another: {}", first.title);
            self.caveats.warnings.push(warning);
        }
        // The failure takes the place of that counterexample, so it has to carry its text.
        let earlier = earlier.map(|Counterexample { title, story, timeline }| {
            format!("\n\n{title}\n{}\n{timeline}", story.join("\n"))
        });
        self.add_evidence(&(evidence.to_owned() + &earlier.unwrap_or_default()));
        self
    }

    /// The result of checking a history that no run made.
    pub(crate) fn of_checked(
        headline: Headline,
        verdict: Verdict,
        results: &[KeyResult],
        evidence: Evidence,
        conditions: Vec<ConditionResult>,
        staleness: &OverallStaleness,
    ) -> Self {
        let violation = |result: &KeyResult| {
            let Finding::Invalid { anomaly, explanation, .. } = &result.finding else {
                return None;
            };
            let key = result.key.as_ref().map_or_default(ToString::to_string);
            let counterexample = explanation.into();
            Some(Violation { key, anomaly: *anomaly, counterexample, proof: None })
        };
        Self {
            version: VERSION,
            headline,
            verdict: Some(verdict),
            evidence,
            engines: counted(results.iter().map(|result| (result.engine.name(), 1))),
            conditions: Some(conditions),
            staleness: Some(staleness.into()),
            violations: results.iter().filter_map(violation).collect(),
            ..Self::default()
        }
    }

    /// Reads the `verdict.json` of any release.
    pub fn read(path: &Path) -> Result<Self> {
        let read: Self = FORMAT.read(path)?;
        ensure!(read.headline != Headline::default(), "{} has no headline", path.display());
        Ok(Self { version: VERSION, ..read })
    }

    /// Writes it into the directory of its run.
    pub fn save(&self, dir: &RunDir) -> Result<()> {
        let text = crate::support::json::to_json(self)?;
        dir.replace("verdict.json", |out| out.write_all(text.as_bytes()))
    }

    /// The result of a run. `interrupted` says whether it was stopped early.
    pub(crate) fn of_judged(
        workload: &Workload,
        seed: Seed,
        duration: Nanos,
        traffic: Traffic,
        timing: &Timing,
        interrupted: bool,
        result: &Judged,
    ) -> Self {
        let promise = Guarantee {
            name: result.promise.condition.name().to_owned(),
            ..converted(&result.promise)
        };
        let violations = result.violations.iter().map(|violation| Violation {
            key: violation.key.clone(),
            anomaly: violation.anomaly,
            counterexample: (&violation.explanation).into(),
            proof: None,
        });
        Self {
            version: VERSION,
            workload: workload.name.clone(),
            seed: Some(seed),
            headline: result.headline.clone(),
            subject: Some(Subject::of(workload)),
            object: Some(result.object.name().to_owned()),
            verdict: Some(result.verdict),
            promise: Some(promise),
            judgement: Some(result.judgement),
            in_data_centres: result.in_data_centres.iter().map(|one| json!(one)).collect(),
            expected: Some(workload.expect.name().to_owned()),
            as_expected: result.headline.met(),
            evidence: result.evidence.clone(),
            unconfirmed_faults: converted(&timing.service.unconfirmed),
            caveats: Caveats::default(),
            facts: Facts::default(),
            final_reads: json!(result.final_reads),
            recovery: json!(result.recovery),
            durability: Some(result.grounds.durability),
            fault_costs: result.grounds.costs.clone(),
            leader: timing.service.failovers,
            missing_writes: None,
            breach: result.breach.as_ref().map(Into::into),
            engines: counted(result.engines.iter().map(|(engine, count)| (*engine, *count))),
            conditions: (!result.hierarchy.rows.is_empty()).then(|| conditions(&result.hierarchy)),
            staleness: (result.object == Object::Register).then(|| (&result.staleness).into()),
            violations: violations.collect(),
            violation_count: None,
            symptoms: json!(result.symptoms),
            duration_ns: duration,
            traffic: converted(&traffic),
            timing: converted(timing),
            interrupted,
        }
    }

    /// The cluster and the seed, such as `abd, N = 3, R = 2, W = 2, seed 7`, or the version of a real system; otherwise
    /// empty.
    pub fn cluster(&self) -> String {
        if let Some(Subject::System { tested, .. }) = &self.subject {
            return tested.title().unwrap_or_default();
        }
        let Some(Subject::Cluster { protocol, n, r, w, .. }) = &self.subject else {
            return String::new();
        };
        let seed = self.seed.map_or_default(|seed| format!(", seed {seed}"));
        if let Some(database) = Self::modelled_database(&self.workload) {
            return format!("model of {database}{seed}");
        }
        let sizes = [("R", *r), ("W", *w)].into_iter();
        let sizes = sizes.filter_map(|(name, size)| Some(format!(", {name} = {}", size?)));
        format!("{protocol}, N = {n}{}{seed}", sizes.collect::<String>())
    }

    /// The database that a workload with this name models. A stored run only records it in names such as
    /// `cassandra RF 3 ONE/ONE` or `etcd 3 nodes`, which campaigns write with hyphens.
    pub fn modelled_database(workload: &str) -> Option<&'static str> {
        MODELLED_SYSTEMS.iter().map(|system| system.name).find(|name| {
            let words: Vec<&str> =
                workload.strip_prefix(name).unwrap_or_default().split([' ', '-']).collect();
            matches!(words[..], ["", "RF" | "rf", _, ..] | ["", _, "node" | "nodes", ..])
        })
    }

    /// Adds the evidence of a violation that the check of the history does not show, such as a crash. Its first line is
    /// its title.
    pub fn add_evidence(&mut self, evidence: &str) {
        let (title, rest) = evidence.trim().split_once('\n').unwrap_or((evidence.trim(), ""));
        self.breach = Some(Counterexample {
            title: title.to_owned(),
            story: Vec::new(),
            timeline: rest.to_owned(),
        });
    }

    /// Moves the violation with this title to the front, if there is one.
    pub fn begin_with(&mut self, title: &str) {
        self.violations.sort_by_key(|violation| violation.counterexample.title != title);
    }

    /// All counterexamples, that to the guarantee first.
    pub fn counterexamples(&self) -> impl Iterator<Item = &Counterexample> {
        let violations = self.violations.iter().map(|violation| &violation.counterexample);
        self.breach.iter().chain(violations)
    }
}

/// A value as the type with which it is read.
fn converted<T: DeserializeOwned>(value: &impl Serialize) -> T {
    serde_json::from_value(json!(value)).expect("the fields are the same")
}

fn counted<'a>(names: impl Iterator<Item = (&'a str, u64)>) -> BTreeMap<String, u64> {
    let mut counts = BTreeMap::new();
    for (name, count) in names {
        *counts.entry(name.to_owned()).or_default() += count;
    }
    counts
}

impl Subject {
    fn of(workload: &Workload) -> Self {
        let config = &workload.config;
        let n = config.n;
        match &workload.target {
            Target::Installed(choice) | Target::Existing(Existing { real: choice, .. }) => {
                Self::System {
                    name: choice.system.facts().name.to_owned(),
                    read: choice.modes.read.to_owned(),
                    write: choice.modes.write.to_owned(),
                    isolation: choice.modes.isolation.map(|isolation| isolation.name.to_owned()),
                    n,
                    tested: Box::new(Tested::of(choice)),
                }
            }
            Target::Program(program) => Self::Program {
                interface: program.interface.name().to_owned(),
                start: program.start.clone(),
                n,
            },
            Target::Simulated => {
                let has = |setting| config.protocol.has(setting);
                Self::Cluster {
                    protocol: config.protocol.name().to_owned(),
                    n,
                    r: has(Setting::R).then_some(config.r),
                    reads: has(Setting::READS).then(|| config.reads.name().to_owned()),
                    w: has(Setting::W).then_some(config.w),
                    write_back: has(Setting::WRITE_BACK).then_some(config.write_back),
                    durability: config.durability.name().to_owned(),
                }
            }
        }
    }
}

impl From<&Explanation> for Counterexample {
    fn from(explanation: &Explanation) -> Self {
        let Explanation { title, story, timeline } = explanation.clone();
        Self { title, story, timeline }
    }
}

impl From<&OverallStaleness> for StalenessResult {
    fn from(staleness: &OverallStaleness) -> Self {
        fn spread<T: Copy + Into<u64>>(rising: &[T]) -> Spread {
            let at = |share| quantile(rising, share).map(Into::into);
            Spread { p50: at(0.5), p90: at(0.9), p99: at(0.99), max: at(1.0) }
        }
        let times = staleness.times.as_ref();
        let visibility = times.map(|times| times.visibility.buckets());
        let visibility = visibility.map(|buckets| {
            let bucket = buckets.map(|(from_ns, to_ns, bucket)| Visibility {
                from_ns,
                to_ns,
                reads: bucket.reads,
                seen: bucket.seen,
                share: bucket.share(),
                interval: bucket.interval(),
            });
            bucket.collect()
        });
        let bounds = |k: quorate_checker::Atomicity| {
            [("least", k.least), ("most", k.most)].map(|(name, k)| (name.to_owned(), k)).into()
        };
        Self {
            reads: staleness.reads,
            stale: staleness.stale(),
            inversions: Some(staleness.inversions),
            versions_behind: spread(&staleness.behind),
            k_atomicity: staleness.atomicity.map(bounds),
            age_ns: times.map(|times| spread(&times.ages)),
            delta_ns: times.and_then(|times| times.delta),
            gamma_ns: times.map(|times| times.gamma),
            t_visibility: visibility,
            keys_not_measured: staleness.open,
            why: staleness.why.map(str::to_owned),
        }
    }
}

impl ConditionResult {
    fn new(
        condition: &str,
        verdict: Verdict,
        why: Option<&str>,
        example: Option<&Explanation>,
    ) -> Self {
        Self {
            condition: condition.to_owned(),
            verdict,
            keys: None,
            why: why.map(str::to_owned),
            story: example.map(|example| example.story.clone()),
            timeline: example.map(|example| example.timeline.clone()),
        }
    }
}

/// The result for every consistency model.
pub fn conditions(hierarchy: &Hierarchy) -> Vec<ConditionResult> {
    let row = |row: &Row| {
        let keys = [
            (Verdict::Valid, row.holds),
            (Verdict::Invalid, row.broken),
            (Verdict::Unknown, row.open),
        ];
        let name = row.consistency.name();
        let result = ConditionResult::new(name, row.verdict(), row.why, row.example.as_ref());
        ConditionResult { keys: Some(keys.into()), ..result }
    };
    hierarchy.rows.iter().map(row).collect()
}

/// The result for every isolation level.
pub fn isolation_levels(levels: &[(Isolation, Decision)]) -> Vec<ConditionResult> {
    let row = |(level, decision): &(Isolation, Decision)| {
        let (why, example) = details(decision);
        ConditionResult::new(level.name(), decision.verdict(), why, example)
    };
    levels.iter().map(row).collect()
}

/// The result for one key of a history that was checked for one consistency model, as JSON.
pub fn key_of_consistency(result: &KeyResult, decision: &Decision) -> Json {
    let (why, example) = details(decision);
    json!({
        "key": result.key,
        "operations": result.op_count,
        "verdict": decision.verdict().name(),
        "why": why,
        "title": example.map(|example| &example.title),
        "story": example.map(|example| &example.story),
        "timeline": example.map(|example| &example.timeline),
    })
}

/// Why a decision is open, and its counterexample.
fn details(decision: &Decision) -> (Option<&str>, Option<&Explanation>) {
    match decision {
        Decision::Holds => (None, None),
        Decision::Undecided(why) => (Some(why), None),
        Decision::Violated(example) => (None, Some(example)),
    }
}
