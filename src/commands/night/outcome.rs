//! Stores the result of a campaign, and gives its answer.

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};
use std::time::{Duration, Instant};

use anyhow::{Context as _, Error, Result};
use quorate_campaigns::nights::{Campaign, Concluded, FINDINGS, Night, OfWorkload, Saved, no_time};
use quorate_campaigns::torture::{CampaignStore, FLOOD, Group, StoredRows, real};
use quorate_checker::Cancel;
use quorate_harness::support::escape::{shell_path, shell_word};
use quorate_harness::support::time::show_duration;
use quorate_harness::support::warnings;
use quorate_output::report::{
    NightReport, Required, campaign_facts, campaign_json, cut_off_facts, episodes_facts,
    groups_facts, near_misses_facts, scope_facts,
};
use quorate_output::view;
use quorate_run::answer::{Answer, Facts, Next, PUBLISHED, Rank};
use quorate_run::judge::Mark;
use quorate_run::support::json::to_json;
use quorate_workload::Workload;
use serde_json::{Value as Json, json};

use crate::files::{CiFiles, Provisional, after_verdict};
use crate::interrupt::Interrupt;
use crate::night::archive::Nights;
use crate::night::reproductions::Reproductions;
use crate::night::{KNOWN, UNEXPLAINED};
use crate::pages::failure_page;
use crate::progress::Progress;
use crate::request::resolve::Resolved;

const PROVISIONAL: &str = "The night was interrupted, so the names of its findings may still change. Repeat the command to \
                           finish the night before you accept a finding.";

/// A campaign whose runs have ended.
pub struct Outcome {
    pub campaign: Campaign,
    pub store: CampaignStore,
    pub required: Option<Required>,
    /// The tests of its workloads; empty for shards that were merged.
    pub tests: Vec<Resolved>,
    /// How likely the runs were to catch bugs, if calibrated.
    pub power: Vec<String>,
    /// How long this command simulated runs, and how much of that came after the last new behaviour.
    pub time: Option<[Duration; 2]>,
    /// Whether only its copy in the archive stays.
    pub is_temporary: bool,
    pub unsaved: Unsaved,
    /// Whether a signal has ended its runs. One that only ends the shrinking leaves a finished campaign.
    pub is_interrupted: bool,
    /// Whether its store had all its runs before this command.
    pub is_repeated: bool,
    /// The Markdown of its result before shrinking.
    pub provisional: Option<Provisional>,
}

/// The first error in saving a campaign whose runs have ended. It waits, so that a full disk cannot hide a finding.
#[derive(Debug, Default)]
pub struct Unsaved(pub Option<Error>);

impl Unsaved {
    pub fn is_empty(&self) -> bool {
        self.0.is_none()
    }

    /// The result of a step that writes; `None` if it has failed.
    pub fn note<T>(&mut self, written: Result<T>) -> Option<T> {
        written.map_err(|error| self.0.get_or_insert(error)).ok()
    }
}

/// A campaign whose result is stored.
pub struct Reported {
    pub outcome: Outcome,
    pub concluded: Concluded,
    misses: real::NearMisses,
    episodes: Vec<real::EpisodeCoverage>,
    /// The folder with its saved findings.
    findings: PathBuf,
    /// Its store in the archive, once it is recorded there.
    pub place: Option<PathBuf>,
}

impl Outcome {
    pub fn new(campaign: Campaign, store: CampaignStore, is_interrupted: bool) -> Self {
        let (power, unsaved) = (Vec::new(), Unsaved::default());
        Self {
            campaign,
            store,
            power,
            time: None,
            required: None,
            tests: Vec::new(),
            is_temporary: false,
            unsaved,
            is_interrupted,
            is_repeated: false,
            provisional: None,
        }
    }

    /// Stores the result and its reports as they are without shrinking, for the case that the job is killed during that.
    pub fn store_verdict(&mut self, nights: &Nights, ci: &CiFiles) -> Result<()> {
        let campaign = &self.campaign;
        if campaign.tally.groups.is_empty()
            || self.is_interrupted
            || self.is_repeated
            || !self.unsaved.is_empty()
        {
            return Ok(());
        }
        let mut concluded = campaign.conclude(&nights.memory(&campaign.dir)?, no_time())?;
        self.describe(&mut concluded.night, Facts::default());
        let (saved, folder) = (saved(&concluded), &campaign.dir.join(FINDINGS));
        let report = NightReport { night: &concluded.night, saved: &saved, folder };
        let mut answer = report.answer();
        answer.facts.append(groups_facts(&campaign.workloads, &campaign.tally, Rank::Decides));
        self.provisional = ci.write_provisional(&report.junit(&answer), &view::markdown(&answer));
        // If the disk is full, the final result reports that.
        let _ = self.store.save("result.json", &to_json(&result_json(campaign, &concluded.night))?);
        let _ = concluded.save_preliminary_summary(&campaign.dir);
        Ok(())
    }

    /// Stores in a night the facts that only its runs can tell, so that every later view has them.
    fn describe(&self, night: &mut Night, of_real_runs: Facts) {
        let Campaign { workloads, tally, missing, manifest, .. } = &self.campaign;
        let version = manifest.workloads.first().and_then(|first| first.software.as_deref());
        let mut facts =
            campaign_facts(workloads, tally, &night.headline, missing.as_deref(), version);
        if let Some(required) = &self.required {
            // A finding that is accepted still violates something.
            facts.append(
                required.after_test(
                    night.headline.mark == Mark::Holds && night.seen().next().is_none(),
                ),
            );
        }
        for (index, test) in self.tests.iter().enumerate() {
            let has_finding =
                tally.groups.iter().any(|group| group.is_failure && group.workload_index == index);
            if night.headline.exit_code() == 1 {
                facts.append(test.shortfall_facts(has_finding));
            }
        }
        let qualifies = Rank::Weakens.only_if(night.headline.exit_code() != 1);
        facts.entries(Rank::Weakens, "power", &self.power);
        facts.append_at_most(Rank::Decides.only_if(qualifies == Rank::Weakens), of_real_runs);
        let is_allowed = |group: &Group| {
            !group.is_failure
                && group.finding != FLOOD
                && workloads[group.workload_index].expect.is_of_guarantee()
        };
        if tally.groups.iter().any(is_allowed) {
            let text = "To fail on anomalies that the settings allow, add --expect linearizable.";
            facts.entry(Rank::Background, "note", text);
        }
        let is_cut_short = |one: &&OfWorkload| one.software.is_none() && 2 * one.failed > one.runs;
        for OfWorkload { name, failed, runs, .. } in night.workloads.iter().filter(is_cut_short) {
            let of = if workloads.len() > 1 { format!(" of {name}") } else { String::new() };
            facts.entry(
                qualifies,
                "note",
                &format!("{failed} of {runs} runs{of} ended at a finding, and tested little else."),
            );
        }
        night.facts = facts;
        for workload in &night.workloads {
            night.about.caveats.entry(workload.name.clone()).or_default().warnings =
                warnings::so_far();
        }
    }

    /// Gives each group its reproduction. All are saved before the first is shrunk, which may take all the time.
    fn save_reproductions(&mut self, deadline: Option<Instant>, cancel: Cancel, quiet: bool) {
        let reproductions = Reproductions { campaign: &self.campaign, store: &self.store };
        let (groups, mut all) = (&self.campaign.tally.groups, Vec::new());
        for group in groups {
            let is_late = deadline.is_some_and(|end| Instant::now() >= end);
            all.push(self.unsaved.note(reproductions.save(group, is_late)).flatten());
        }
        for (group, reproduction) in groups.iter().zip(&mut all) {
            if let Some(reproduction) = reproduction {
                self.unsaved.note(reproductions.shrink(group, reproduction, cancel, quiet));
            }
        }
        for (group, reproduction) in self.campaign.tally.groups.iter_mut().zip(all) {
            group.file = reproduction.map(|reproduction| reproduction.arguments);
        }
    }

    /// Shrinks and identifies the findings until a signal or the deadline, saves them, and adds the campaign to the archive.
    pub fn conclude(
        mut self,
        nights: &Nights,
        (interrupt, deadline): (Interrupt, Option<Instant>),
        quiet: bool,
    ) -> Result<Reported> {
        let left = || deadline.map(|end| end.saturating_duration_since(Instant::now()));
        // Identifying a finding is quick once it is shrunk, but needs some time too.
        let limit = interrupt.limit(left().map(|time| time * 2 / 3));
        self.save_reproductions(deadline, limit.cancel(), quiet);
        limit.end();
        let dir = self.campaign.dir.clone();
        let limit = interrupt.limit(left());
        let concluded = Progress::during("identifying findings", quiet, || {
            self.campaign.conclude(&nights.memory(&dir)?, limit.cancel())
        });
        limit.end();
        let mut concluded = concluded?;
        concluded.runs().for_each(|(id, run)| failure_page::write(run, &id));
        let (mut misses, mut of_real_runs) = (real::NearMisses::default(), Facts::default());
        let mut episodes = Vec::new();
        if self.campaign.workloads.iter().any(Workload::is_real) {
            let rows = StoredRows::read(&dir)?.rows;
            episodes = real::EpisodeCoverage::of(&dir, &self.campaign.workloads, &rows)?;
            misses = real::nearest_misses(&self.store, &rows);
            if let [one] = &self.campaign.workloads[..]
                && !one.varied.is_empty()
                && let Some(scope) = real::Scope::of(&self.store, &rows, one)
            {
                of_real_runs = scope_facts(
                    one,
                    self.campaign.manifest.workloads[0].software.as_deref(),
                    &scope,
                );
            }
            of_real_runs.append(cut_off_facts(&real::CutOff::all(&self.store, &rows)));
            of_real_runs.append(episodes_facts(&episodes));
            of_real_runs.append(near_misses_facts(misses));
        }
        self.describe(&mut concluded.night, of_real_runs);
        self.unsaved.note(concluded.save_findings(&dir));
        if nights.target().is_none() {
            self.unsaved.note(concluded.save_folders(&dir));
        }
        let mut reported = Reported {
            outcome: self,
            concluded,
            misses,
            episodes,
            findings: dir.join(FINDINGS),
            place: None,
        };
        let result = to_json(&reported.json())?;
        let Outcome { store, unsaved, is_interrupted, .. } = &mut reported.outcome;
        unsaved.note(store.save("result.json", &result));
        // A campaign that was interrupted or not saved has no final summary, so that it is continued, or concluded by the
        // next night.
        if !*is_interrupted
            && unsaved.is_empty()
            && let Some((archive, copy)) =
                unsaved.note(nights.record(&dir, &reported.concluded)).flatten()
        {
            (reported.findings, reported.place) = (archive.join(FINDINGS), Some(copy.clone()));
            if reported.outcome.is_temporary {
                let campaign = &mut reported.outcome.campaign;
                for file in campaign.tally.groups.iter_mut().filter_map(|group| group.file.as_mut())
                {
                    *file = file.replace(&*dir.to_string_lossy(), &copy.to_string_lossy());
                }
                campaign.dir = copy;
            }
        }
        if !reported.is_saved() {
            // With a preliminary summary, the same command would not continue this night.
            reported.outcome.unsaved.note(Night::reopen(&dir));
        }
        if reported.outcome.is_repeated {
            reported.concluded.night.tell_that_nothing_ran();
        }
        Ok(reported)
    }
}

fn result_json(Campaign { manifest, tally, .. }: &Campaign, night: &Night) -> Json {
    let mut json = campaign_json(manifest, tally, &night.headline);
    (json["findings"], json["regressions"]) = (json!(night.findings), json!(night.regressions));
    (json["changes"], json["tested"]) = (json!(night.changes), json!(night.workloads));
    (json["caveats"], json["nothing_ran"]) = (json!(night.about.caveats), json!(night.is_repeated));
    json
}

fn saved(concluded: &Concluded) -> BTreeMap<String, Saved> {
    concluded.saved().into_iter().map(|saved| (saved.id(), saved)).collect()
}

impl Reported {
    /// Whether all its files were written.
    pub fn is_saved(&self) -> bool {
        self.outcome.unsaved.is_empty()
    }

    /// Writes JUnit XML and Markdown, in place of those from before shrinking.
    pub fn write_for_ci(&mut self, ci: &CiFiles, answer: &Answer) {
        let saved = saved(&self.concluded);
        let report =
            NightReport { night: &self.concluded.night, saved: &saved, folder: &self.findings };
        // In this order, a kill leaves both summaries rather than none.
        ci.write(&report.junit(answer), &view::markdown(answer));
        if let Some(provisional) = self.outcome.provisional.take() {
            after_verdict("writing", || {
                provisional
                    .withdraw()
                    .context("cannot remove the provisional result from --markdown")
            });
        }
    }

    /// Prunes the archive and writes its page, if the campaign was added to one. The stores `in_use` stay.
    pub fn publish(&self, nights: &Nights, in_use: &[PathBuf]) {
        if self.place.is_some() {
            nights.publish(in_use);
        }
    }

    pub fn json(&self) -> Json {
        let campaign = &self.outcome.campaign;
        let mut json = result_json(campaign, &self.concluded.night);
        if campaign.workloads.iter().any(Workload::is_real) {
            json["near_misses"] = json!(self.misses);
            json["episodes"] = json!(self.episodes);
        }
        json
    }

    /// The reports of the findings in real nodes: those in the archive, if it has them.
    fn reports(&self) -> Facts {
        let saved = self.concluded.saved();
        let repeats_of = |id: &str| saved.iter().find(|one| one.id() == id)?.finding.repeats;
        let all: Vec<(String, &Path)> = self.concluded.runs().collect();
        let mut ordered = all.clone();
        // Of the findings of one run, the one that was shrunk leads. Only its text says how often it comes back.
        ordered.sort_by_key(|(id, run)| {
            (all.iter().position(|(_, other)| other == run), repeats_of(id).is_none())
        });
        let (mut facts, mut filed) = (Facts::default(), Vec::new());
        for (id, run) in ordered {
            let places = [self.findings.join(&id), run.to_owned()];
            let Some(dir) = places.iter().find(|dir| dir.join("report.html").is_file()) else {
                continue;
            };
            facts.code(Rank::Decides, "report", &dir.join("report.html").to_string_lossy());
            let known = std::fs::read_to_string(dir.join(real::KNOWN_BUGS)).unwrap_or_default();
            for sentence in known.lines().filter(|_| !filed.contains(&run)) {
                facts.entry(Rank::Decides, PUBLISHED, sentence);
            }
            // One text has all findings of its run.
            if filed.contains(&run) {
                let text = format!(
                    "{id} comes from the same run as a finding above, so file only that text."
                );
                facts.entry(Rank::Decides, "note", &text);
            } else if dir.join(real::ISSUE).is_file() {
                filed.push(run);
                facts.code(Rank::Decides, "to file", &dir.join(real::ISSUE).to_string_lossy());
            }
            if let Some(repeats) = repeats_of(&id) {
                facts.entry(Rank::Decides, "repeated", &repeats.to_string());
            }
        }
        facts
    }

    /// The answer of its night, with its files.
    pub fn answer(&self, nights: &Nights) -> Answer {
        let Outcome { campaign, time, is_interrupted, .. } = &self.outcome;
        let Campaign { workloads, tally, manifest, dir, .. } = campaign;
        let (night, saved) = (&self.concluded.night, saved(&self.concluded));
        let mut answer = NightReport { night, saved: &saved, folder: &self.findings }.answer();
        let facts = &mut answer.facts;
        // A finding that was not shrunk has no file of its own, so only its group can say how to reproduce it.
        let lacks_files =
            night.seen().any(|finding| finding.is_provisional || !saved.contains_key(&finding.id));
        facts.append(groups_facts(workloads, tally, Rank::Decides.only_if(lacks_files)));
        facts.append(self.reports());
        if self.is_saved()
            && manifest.is_of_another_version()
            && tally.groups.iter().any(|group| group.file.is_none())
        {
            let why = format!(
                "only quorate {}, which found them, can reproduce some findings",
                manifest.quorate
            );
            facts.entry(Rank::Weakens, "note", &why);
        }
        if *is_interrupted && night.seen().next().is_some() {
            facts.warn(&[PROVISIONAL.to_owned()]);
        }
        if let Some(time) = time {
            let [all, last] = time.map(|time| show_duration(time.as_nanos() as u64));
            let is_long = time[1] >= Duration::from_secs(1);
            let more = if is_long {
                format!(" In the last {last}, no new behaviour was seen.")
            } else {
                String::new()
            };
            facts.entry(Rank::Background, "time", &format!("The runs took {all}.{more}"));
        }
        let page = nights.page().filter(|_| self.place.is_some());
        facts.code(
            Rank::Decides.only_if(page.is_none()),
            "stored",
            &dir.join("rows.jsonl").to_string_lossy(),
        );
        if let Some(page) = &page {
            facts.code(Rank::Decides, "page", &page.to_string_lossy());
        }
        facts.warn(&warnings::so_far());
        answer
    }

    /// The command that accepts all that has failed a night; `None` if nothing remembers it, or its names may still change.
    pub fn acceptance(&self, nights: &Nights) -> Option<Next> {
        let Concluded { night, remembers, .. } = &self.concluded;
        let has_findings =
            night.seen().any(|finding| finding.status.fails() && finding.reason.is_none());
        let has_changes =
            night.changes.iter().any(|change| change.is_open() && change.reason.is_none());
        if !*remembers
            || self.outcome.is_interrupted
            || !self.is_saved()
            || !night.has_final_names()
        {
            return None;
        }
        let purpose = match (has_findings, has_changes) {
            (true, true) => "Fix the findings and undo the change, or accept both with your reason",
            (true, false) => "Fix the findings, or accept them with your reason",
            (false, true) => "Undo the change, or accept it with your reason",
            (false, false) => return None,
        };
        let dir = nights.target().map_or(&*self.outcome.campaign.dir, |archive| archive.dir());
        let known = shell_path(nights.known_file().unwrap_or(Path::new(KNOWN)));
        let command = format!(
            "quorate accept {} --known {known} --reason {}",
            shell_path(dir),
            shell_word(UNEXPLAINED)
        );
        Some(Next { purpose: purpose.to_owned(), command })
    }
}
