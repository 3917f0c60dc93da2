//! A recommendation as text and JSON.

use std::ops::Deref;

use quorate_checker::Anomaly;
use quorate_compare::ranking::{self, Entry, Loss};
use quorate_compare::recommend::{Candidate, Goal, Ranked, Recommendation, Standing};
use quorate_compare::verdict::Compared;
use quorate_compare::{ClientStats, Times};
use quorate_databases::settings::{Assumption, PlainStore, is_assumption};
use quorate_databases::topology::Domain;
use quorate_harness::support::escape::shell_word;
use quorate_harness::support::time::Nanos;
use quorate_harness::support::wording::{
    counted, millis, millis_in_table, percent_as_option, percent_in_table, percentile, sentence,
};
use quorate_run::answer::{Answer, Content, Facts, Next, Rank};
use quorate_workload::guarantee::{LatencyLimit, Missed, Requirement};
use serde_json::{Value as Json, json};

use super::deployment::assumptions;
use super::ranking::{
    UPPER_BOUND, spread_of_zones, stale_share, trade_offs, why_behind, why_first,
};
use super::text::guarantee;
use super::{OutageTable, required, review};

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
    /// The options with the user's own requirements, each after a space.
    pub required: String,
    /// As the user has typed it.
    pub command: String,
    /// The zone whose clients count; `None` for all.
    pub zone: Option<String>,
    /// The defaults of the database, with the settings that the user has given.
    pub usual: Option<Candidate>,
}

/// The requirements that only a simulation can check, in words.
pub fn measured_requirements(requirements: &Goal) -> Vec<(Requirement, String)> {
    let mut all = Vec::new();
    if let Some(latency) = requirements.latency {
        let at = percentile(requirements.quantile);
        all.push((Requirement::Latency, format!("at most {} at {at}", latency.in_words())));
    }
    if let Some(share) = requirements.staleness {
        all.push((
            Requirement::Staleness,
            format!("at most {} of reads stale", percent_as_option(share)),
        ));
    }
    all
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
    fn standings(&self, background: &Background) -> Vec<Standing> {
        self.contest(background.zone.as_deref()).standings(self.results)
    }

    fn outages(&self) -> Option<OutageTable<'_>> {
        let compared = Compared {
            plan: self.plan,
            results: self.results,
            regressions: None,
            provenance: None,
        };
        OutageTable::of(compared, &|row| self.candidates[row].name())
    }

    /// The candidates in the table: the first few, and the safest. Of those that only noise tells apart, it has the first.
    fn shown(&self, entries: &[Entry]) -> Vec<usize> {
        let mut shown: Vec<usize> = Vec::new();
        let has_best = self.best().is_some();
        for place in self.ranked.iter().map(|one| one.candidate) {
            let own = &entries[place];
            let is_twin = |other: &usize| {
                own.safety == entries[*other].safety && own.loss(&entries[*other]) == Loss::Tied
            };
            // Beside a single answer, the nearest other settings show what the requirements cost.
            let is_out = has_best && !own.missed.is_empty() && shown.len() > 1;
            if shown.len() < SHOWN && !is_out && !shown.iter().any(is_twin) {
                shown.push(place);
            }
        }
        let safest = ranking::extremes(entries).filter(|_| has_best).map(|[_, safest]| safest);
        let hopeful = match ranking::doubt(entries) {
            Some(ranking::Doubt::Requirement(place, _)) => Some(place),
            _ => None,
        };
        for place in safest.into_iter().chain(hopeful) {
            shown.extend((!shown.contains(&place)).then_some(place));
        }
        shown
    }

    /// Why the defaults of the database are not recommended.
    fn usual(&self, usual: &Candidate, standings: &[Standing]) -> Option<String> {
        let first = self.ranked.first()?.candidate;
        let place = self.candidates.iter().position(|other| other.arguments == usual.arguments);
        let unmeasured = Ranked {
            candidate: 0,
            reads: None,
            writes: None,
            mean: None,
            staleness: None,
            missed: usual.missed.clone(),
            judged: Vec::new(),
        };
        let own = place.map_or(&unmeasured, |place| &standings[place].ranked);
        let at_best = place.map(|place| standings[place].entry.at_best());
        let why = match at_best {
            // No place of the leader is the default.
            _ if place == Some(first) || usual.config == self.candidates[first].config => {
                return None;
            }
            Some(entry) if entry.missed.is_empty() => {
                let best = &standings[first].entry;
                let is_behind = best.missed.is_empty() && entry.loss(best) == Loss::Slower;
                (is_behind || own.missed.is_empty()).then(|| why_behind(&entry, best))?
            }
            _ => {
                let clauses =
                    own.missed.iter().map(|it| instead(*it, own, usual, self.requirements));
                format!("with it, {}", clauses.reduce(|all, next| format!("{all}, and {next}"))?)
            }
        };
        Some(format!(
            "{} is not recommended. {}",
            Candidate { leader: None, ..usual.clone() }.name(),
            sentence(&why)
        ))
    }

    pub fn answer(&self, background: &Background) -> Answer {
        let standings = self.standings(background);
        let entries: Vec<Entry> = standings.iter().map(|it| it.entry.clone()).collect();
        let (mut facts, headline) = (Facts::default(), self.headline_with(&standings));
        let cluster = background.cluster.as_deref().unwrap_or(self.system);
        let load = background.load.as_ref().map_or_default(|load| format!("; {load}"));
        facts.paragraph(Rank::Decides, &format!("simulated {cluster}{load}"));
        let shown = self.shown(&entries);
        facts.append(self.table(&standings, &shown));
        let mut text = "Times are medians without faults. Copies are the nodes that have an acknowledged write.".to_owned();
        let is_bounded = |place: &usize| {
            let is_possible =
                !self.candidates[*place].promise.condition.forbids(Anomaly::StaleRead);
            is_possible && standings[*place].seen.stale_reads().is_some_and(|it| it.value == 0.0)
        };
        text.extend(shown.iter().any(is_bounded).then(|| format!(" {UPPER_BOUND}")));
        if let count @ 1.. = (self.ranked.len() - shown.len() + self.others) as u64 {
            let others = if count == 1 {
                "The other setting is".to_owned()
            } else {
                format!("The other {count} settings are")
            };
            text += &format!(" {others} no better, or missing a requirement.");
        }
        facts.paragraph(Rank::Decides, &text);
        if let Some((best, _)) = self.best() {
            let why = why_first(&entries, "meet the requirements");
            let why = why.unwrap_or_else(|| "it alone meets the requirements".to_owned());
            if headline.exit_code() == 0 {
                facts.entry(Rank::Decides, "why", &sentence(&why));
                facts.append(trade_offs(&entries, &|place| self.candidates[place].name()));
                facts.append(
                    self.outages()
                        .map_or_default(|table| table.about_winner(self.ranked[0].candidate)),
                );
            } else {
                let text = format!("{} is shown to meet the requirements.", best.name());
                facts.entry(Rank::Decides, "best", &text);
            }
        }
        let usual = background.usual.as_ref().and_then(|usual| self.usual(usual, &standings));
        facts.entry(Rank::Decides, "default", &usual.unwrap_or_default());
        facts.entry(Rank::Decides, "required", &sentence(&self.required()));
        if let Some((best, _)) = self.best() {
            let safe = best.as_safe_setting();
            if let Some(safe) = safe {
                facts.entry(Rank::Decides, "holds", safe.holds);
                facts.add(
                    Rank::Decides,
                    Content::Link { label: "see".to_owned(), text: safe.page.to_owned() },
                );
            }
            facts.entry(
                Rank::Decides.only_if(safe.is_none()),
                "guaranteed",
                &guarantee(&best.promise),
            );
            assumptions(&mut facts, Rank::Weakens, &background.assumptions);
            facts.append(self.outages().map_or_default(|table| table.assumptions()));
            let is_new =
                |remark: &&&str| background.assumptions.is_empty() || !is_assumption(remark);
            best.remarks
                .iter()
                .filter(is_new)
                .for_each(|remark| facts.entry(Rank::Weakens, "caveat", remark));
            facts.entry(Rank::Background, "source", best.promise.source);
        } else if headline.exit_code() == 1 {
            let relaxed = self.relaxed();
            for (missed, text) in &relaxed {
                facts.entry(Rank::Decides, "closest", &format!("If you give up {missed}: {text}"));
            }
            // The next command can only give up one of them.
            if relaxed.len() > 1 {
                facts.entry(Rank::Decides, "note", super::ranking::OWN_REQUIREMENTS);
            }
        }
        facts.entries(Rank::Weakens, "note", &background.notes);
        let situations: Vec<String> =
            self.plan.scenarios.iter().map(|scenario| scenario.about(None)).collect();
        let rounds = counted(self.results.rounds.into(), "round");
        let evidence = format!(
            "Each setting was simulated for {rounds} under these conditions: {}",
            situations.join("; ")
        );
        facts.entry(Rank::Background, "evidence", &evidence);
        let others = self.ranked.iter().map(|one| one.candidate).filter(|it| !shown.contains(it));
        facts.append_at_most(Rank::Background, self.table(&standings, &others.collect::<Vec<_>>()));
        if let Some(table) = self.outages() {
            facts.append_at_most(
                Rank::Background,
                table.facts(self.best().map(|(_, best)| best.candidate)),
            );
            facts.add(
                Rank::Background,
                review(table.site().topology(), Some(&table.site().links), &background.command),
            );
        }
        let next = self.best().filter(|_| headline.exit_code() == 0).map(|(best, _)| Next {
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
        let workload = background.workload.as_ref().map_or_default(|name| shell_word(name) + " ");
        let required = &background.required;
        let store = candidate.config.choice().ok().and_then(|choice| choice.plain_store());
        if let Some(PlainStore { n, r, w, .. }) = store.filter(|_| workload.is_empty()) {
            let is_size = |pair: &&[String]| ["--rf", "--read", "--write"].contains(&&*pair[0]);
            let others = settings.chunks(2).filter(|pair| !is_size(pair));
            let others: String = others.flatten().flat_map(|word| [" ", word]).collect();
            return format!("quorate run -n {n} -r {r} -w {w}{others}{faults}{required}");
        }
        let (system, settings) = (shell_word(self.system), settings.join(" "));
        format!("quorate run {workload}--like {system} {settings}{faults}{required}")
    }

    /// The requirements in a sentence.
    fn required(&self) -> String {
        let theory = required(&self.requirements.theory);
        let measured = measured_requirements(self.requirements).into_iter().map(|(_, words)| words);
        [theory, measured.collect()].concat().join("; ")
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
                        candidate.name(),
                        instead.join(", and ")
                    ),
                ));
            }
        }
        relaxed
    }

    /// The figures that decide. A column that says the same of all these candidates is left out.
    fn table(&self, standings: &[Standing], places: &[usize]) -> Facts {
        let Goal { quantile, latency, reads, .. } = *self.requirements;
        let all = || places.iter().map(|place| (&self.candidates[*place], &standings[*place]));
        let mut columns: Vec<Vec<String>> = Vec::new();
        let mut add = |title: &str,
                       is_needed: bool,
                       cell: &dyn Fn(&Candidate, &Standing) -> String| {
            let cells = all().map(|(candidate, standing)| cell(candidate, standing));
            columns
                .extend(is_needed.then(|| [title.to_owned()].into_iter().chain(cells).collect()));
        };
        let timed = |candidate: &Candidate, text: Option<String>| {
            text.filter(|_| candidate.untimed().is_none()).unwrap_or_else(|| "-".to_owned())
        };
        add("", true, &|candidate, _| candidate.name());
        let kinds: [(&str, Of); 2] = [("read", |seen| &seen.reads), ("write", |seen| &seen.writes)];
        for (kind, of) in kinds {
            add(kind, true, &|it, standing| timed(it, median(standing, of)));
        }
        let is_weighted = (reads - 0.5).abs() > 0.01 || all().any(|(_, it)| !it.zones.is_empty());
        add("typical", is_weighted, &|candidate, standing| {
            timed(candidate, standing.entry.wait.map(|wait| in_millis(wait.value)))
        });
        for (kind, of) in kinds {
            add(&format!("{} {kind}", percentile(quantile)), latency.is_some(), &|it, standing| {
                timed(it, of(&standing.seen).quantile(quantile).map(|time| in_millis(time as f64)))
            });
        }
        let stale = |it: &Candidate, standing: &Standing| {
            timed(it, Some(stale_share(&standing.seen, it.promise.condition)))
        };
        add("stale", all().any(|(it, standing)| stale(it, standing) != "never"), &stale);
        add("copies", true, &|_, standing| standing.entry.safety.copies.count.to_string());
        add("survives", true, &|_, it| counted(it.entry.safety.failures.into(), "failure"));
        add("misses", all().any(|(_, it)| !it.entry.missed.is_empty()), &|_, standing| {
            let Entry { missed, unknown, .. } = &standing.entry;
            let name = |it: &Missed| {
                format!("{}{}", it.name(), if unknown.contains(it) { "?" } else { "" })
            };
            missed
                .iter()
                .map(name)
                .reduce(|all, next| format!("{all}, {next}"))
                .unwrap_or("nothing".to_owned())
        });
        let mut facts = Facts::default();
        if !places.is_empty() {
            let row = |line: usize| columns.iter().map(|column| column[line].clone()).collect();
            facts.table(Rank::Decides, (0..=places.len()).map(row).collect());
        }
        for (candidate, _) in all() {
            if let Some(why) = candidate.untimed() {
                facts.entry(Rank::Weakens, "not modelled", &format!("{}: {why}", candidate.name()));
            }
        }
        facts
    }

    /// Times are in nanoseconds.
    pub fn json(&self, background: &Background) -> Json {
        let (requirements, standings) = (self.requirements, self.standings(background));
        let entries: Vec<Entry> = standings.iter().map(|it| it.entry.clone()).collect();
        let ties = ranking::ties(&entries);
        let candidate = |one: &Ranked| {
            let (candidate, Standing { entry, seen, .. }) =
                (&self.candidates[one.candidate], &standings[one.candidate]);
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
                "stale_reads": seen.stale_reads(),
                "inversions": seen.inversions(),
                "median_read_ns": seen.reads.quantile(0.5),
                "median_write_ns": seen.writes.quantile(0.5),
                "typical_ns": entry.wait,
                "copies": entry.safety.copies.count,
                "tie": ties.contains(&one.candidate),
                "unknown": entry.unknown.iter().map(|missed| missed.name()).collect::<Vec<_>>(),
                "unmet": one.missed.iter().map(|missed| missed.name()).collect::<Vec<_>>(),
            })
        };
        json!({
            "version": 1,
            "headline": self.headline_with(&standings),
            "system": self.system,
            "required": {
                "condition": requirements.theory.condition,
                "durability": requirements.theory.durability,
                "failures": requirements.theory.failures,
                "data_centre": requirements.theory.zones.contains(&Domain::Region),
                "rack": requirements.theory.zones.contains(&Domain::Rack),
                "latency_ns": requirements.latency.and_then(LatencyLimit::of_both),
                "read_ns": requirements.latency.and_then(|limit| limit.read),
                "write_ns": requirements.latency.and_then(|limit| limit.write),
                "quantile": requirements.quantile,
                "stale": requirements.staleness,
                "read_fraction": requirements.reads,
            },
            "assumptions": background.assumptions,
            "notes": background.notes,
            "rounds": self.results.rounds,
            "others": self.others,
            "outages": self.outages().map(|table| table.json()),
            "settings": self.ranked.iter().map(candidate).collect::<Vec<_>>(),
        })
    }
}

/// Selects the reads or the writes.
type Of = fn(&ClientStats) -> &Times;

fn in_millis(time: f64) -> String {
    format!("{} ms", millis_in_table(time))
}

/// A median latency, or those of the nearest and the farthest zone.
fn median(standing: &Standing, of: Of) -> Option<String> {
    Some(match spread_of_zones(standing.zones.iter().filter_map(|seen| of(seen).quantile(0.5))) {
        Some([least, most]) => format!("{}-{}", millis_in_table(least), in_millis(most)),
        None => in_millis(of(&standing.seen).quantile(0.5)? as f64),
    })
}

/// What settings give instead of a requirement that they miss.
fn instead(missed: Missed, one: &Ranked, candidate: &Candidate, requirements: &Goal) -> String {
    let judged = one
        .judged
        .iter()
        .find(|judged| judged.missed == missed && !candidate.missed.contains(&missed));
    if let Some(judged) = judged.filter(|_| candidate.untimed().is_none()) {
        return judged.why.clone();
    }
    match missed {
        Missed::Consistency
            if candidate.promise.condition == quorate_harness::promise::Condition::Linearizable =>
        {
            "linearizability needs perfect clocks".to_owned()
        }
        Missed::Consistency
            if requirements
                .theory
                .condition
                .is_some_and(|required| candidate.promise.condition.implies(required)) =>
        {
            "reads can go to a replica that lags".to_owned()
        }
        Missed::Consistency => format!("the guarantee is {}", candidate.promise.condition.name()),
        Missed::Durability => "acknowledged writes can be lost".to_owned(),
        Missed::Failures
            if candidate.survived.is_some_and(|survived| {
                survived.reads.min(survived.writes) >= requirements.theory.failures
            }) =>
        {
            "reads or writes can stop".to_owned()
        }
        Missed::Failures => match &*survived(candidate) {
            "0" => "one failed node stops reads or writes".to_owned(),
            count => format!("no more than {count} of the nodes may fail"),
        },
        Missed::DataCentre => "losing a data centre stops operations".to_owned(),
        Missed::Downtime => "failovers take too long".to_owned(),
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
        Missed::Staleness if one.staleness == Some(0.0) => {
            "stale reads are not ruled out".to_owned()
        }
        Missed::Staleness => {
            format!("{} of reads are stale", one.staleness.map_or("-".to_owned(), percent_in_table))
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
