//! Stores and prints the result of a campaign, for `torture` and `merge`.

use std::path::{Path, PathBuf};
use std::time::{Duration, Instant};

use anyhow::{Context as _, Error, Result};
use clap::Args;
use quorate_checker::Cancel;
use quorate_harness::support::escape::markdown_block;
use quorate_harness::support::time::show_duration;
use quorate_knowledge::workloads::RunSpec;
use quorate_output::report::{
    NightReport, Rank, Required, Screen, campaign_json, campaign_markdown, campaign_screen, entry,
    episodes_screen, near_misses_text, scope_screen, wrap,
};
use quorate_runs::campaigns::nightly::{
    Campaign, Change, Concluded, FINDINGS, Night, OfWorkload, no_time,
};
use quorate_runs::campaigns::torture::{self, CampaignStore, FLOOD, Group, StoredRows, live};
use quorate_runs::compat::json::to_json;
use quorate_runs::judge::Mark;
use serde_json::{Value as Json, json};

use super::files::{Provisional, after_verdict};
use super::interrupt::Interrupt;
use super::next::{Next, ended_on_screen};
use super::nights::{Nights, NightsArgs};
use super::output::{CiArgs, OutputArgs};
use super::progress::Progress;
use super::reproductions::Reproductions;
use super::vocabulary::Retyped;
use super::{Exit, failure_page};

/// What becomes of the result of a campaign.
#[derive(Debug, Clone, Args)]
pub(super) struct OutcomeArgs {
    #[command(flatten)]
    pub(super) nights: NightsArgs,
    #[command(flatten)]
    pub(super) ci: CiArgs,
    #[command(flatten)]
    pub(super) output: OutputArgs,
}

/// A campaign whose runs have ended.
pub(super) struct Outcome {
    pub(super) campaign: Campaign,
    pub(super) store: CampaignStore,
    pub(super) required: Option<Required>,
    /// How likely the runs were to catch bugs, if calibrated.
    pub(super) power: Vec<String>,
    /// How long this command simulated runs, and how much of that came after the last new behaviour.
    pub(super) time: Option<[Duration; 2]>,
    /// Whether only its copy in the archive stays.
    pub(super) is_temporary: bool,
    pub(super) unsaved: Unsaved,
    /// Whether a signal has ended its runs. One that only ends the shrinking leaves a finished campaign.
    pub(super) is_interrupted: bool,
    /// Whether its store had all its runs before this command.
    pub(super) is_repeated: bool,
    /// The Markdown of its result before shrinking.
    pub(super) provisional: Option<Provisional>,
}

/// The first error in saving a campaign whose runs have ended. It waits, so that a full disk cannot hide a finding.
#[derive(Debug, Default)]
pub(super) struct Unsaved(Option<Error>);

impl Unsaved {
    pub(super) fn is_empty(&self) -> bool {
        self.0.is_none()
    }

    /// The result of a step that writes; `None` if it has failed.
    pub(super) fn note<T>(&mut self, written: Result<T>) -> Option<T> {
        written.map_err(|error| self.0.get_or_insert(error)).ok()
    }
}

/// A campaign whose result is stored.
pub(super) struct Reported {
    outcome: Outcome,
    pub(super) concluded: Concluded,
    misses: live::NearMisses,
    /// Only of a campaign whose runs draw their guarantee or faults.
    scope: Option<live::Scope>,
    episodes: Vec<live::EpisodeCoverage>,
    /// The folder with its saved findings.
    findings: PathBuf,
    /// Its store in the archive, once it is recorded there.
    place: Option<PathBuf>,
}

impl Outcome {
    pub(super) fn new(campaign: Campaign, store: CampaignStore, is_interrupted: bool) -> Self {
        let (power, unsaved) = (Vec::new(), Unsaved::default());
        Self {
            campaign,
            store,
            power,
            time: None,
            required: None,
            is_temporary: false,
            unsaved,
            is_interrupted,
            is_repeated: false,
            provisional: None,
        }
    }

    /// Stores the result and its reports as they are without shrinking, for the case that the job is killed during that.
    pub(super) fn store_verdict(&mut self, nights: &Nights, ci: &CiArgs) -> Result<()> {
        let campaign = &self.campaign;
        if campaign.tally.groups.is_empty()
            || self.is_interrupted
            || self.is_repeated
            || !self.unsaved.is_empty()
        {
            return Ok(());
        }
        let concluded = campaign.conclude(&nights.memory(&campaign.dir)?, no_time())?;
        let [junit, markdown] = for_ci(campaign, &concluded, &campaign.dir.join(FINDINGS), "");
        self.provisional = ci.write_provisional(&junit, &markdown);
        // If the disk is full, the final result reports that.
        let _ = self.store.save("result.json", &to_json(&result_json(campaign, &concluded.night))?);
        let _ = concluded.save_preliminary_summary(&campaign.dir);
        Ok(())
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
    pub(super) fn conclude(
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
        let concluded = concluded?;
        concluded.runs().for_each(|(id, run)| failure_page::write(run, &id));
        let (mut misses, mut scope) = (live::NearMisses::default(), None);
        let mut episodes = Vec::new();
        if self.campaign.workloads.iter().any(RunSpec::is_real) {
            let rows = StoredRows::read(&dir)?.rows;
            episodes = live::EpisodeCoverage::of(&dir, &self.campaign.workloads, &rows)?;
            let rows = torture::plain(rows);
            misses = live::nearest_misses(&self.store, &rows);
            if let [one] = &self.campaign.workloads[..]
                && !one.varied.is_empty()
            {
                scope = live::Scope::of(&self.store, &rows, one);
            }
        }
        self.unsaved.note(concluded.save_findings(&dir));
        if nights.target().is_none() {
            self.unsaved.note(concluded.save_folders(&dir));
        }
        let mut reported = Reported {
            outcome: self,
            concluded,
            misses,
            scope,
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

/// JUnit XML and Markdown. `folder` has the saved findings, and `tested` is plain text.
fn for_ci(campaign: &Campaign, concluded: &Concluded, folder: &Path, tested: &str) -> [String; 2] {
    let saved = concluded.saved().into_iter().map(|saved| (saved.id(), saved)).collect();
    let report = NightReport { night: &concluded.night, saved: &saved, folder };
    let markdown = if concluded.remembers {
        report.markdown()
    } else {
        campaign_markdown(&campaign.workloads, &campaign.tally, &concluded.night.headline)
            + &report.details()
    };
    let tested = if tested.is_empty() { String::new() } else { markdown_block(tested) };
    [report.junit(), markdown + &tested]
}

impl Reported {
    /// Whether all its files were written.
    pub(super) fn is_saved(&self) -> bool {
        self.outcome.unsaved.is_empty()
    }

    /// Writes JUnit XML and Markdown, in place of those from before shrinking.
    pub(super) fn write_for_ci(&mut self, ci: &CiArgs) {
        let tested = self.tested().whole();
        let [junit, markdown] =
            for_ci(&self.outcome.campaign, &self.concluded, &self.findings, &tested);
        // In this order, a kill leaves both summaries rather than none.
        ci.write(&junit, &markdown);
        if let Some(provisional) = self.outcome.provisional.take() {
            after_verdict("writing", || {
                provisional
                    .withdraw()
                    .context("cannot remove the provisional result from --markdown")
            });
        }
    }

    /// Prunes the archive and writes its page, if the campaign was added to one. The stores `in_use` stay.
    pub(super) fn publish(&self, nights: &Nights, in_use: &[PathBuf]) {
        if self.place.is_some() {
            nights.publish(in_use);
        }
    }

    fn json(&self) -> Json {
        let campaign = &self.outcome.campaign;
        let mut json = result_json(campaign, &self.concluded.night);
        if campaign.workloads.iter().any(RunSpec::is_real) {
            json["near_misses"] = json!(self.misses);
            json["episodes"] = json!(self.episodes);
        }
        json
    }

    /// The reports of the findings in real nodes: those in the archive, if it has them.
    fn reports(&self) -> Screen {
        let saved = self.concluded.saved();
        let repeats_of = |id: &str| saved.iter().find(|one| one.id() == id)?.finding.repeats;
        let all: Vec<(String, &Path)> = self.concluded.runs().collect();
        let mut ordered = all.clone();
        // Of the findings of one run, the one that was shrunk leads. Only its text says how often it comes back.
        ordered.sort_by_key(|(id, run)| {
            (all.iter().position(|(_, other)| other == run), repeats_of(id).is_none())
        });
        let mut filed = Vec::new();
        let line = |(id, run): (String, &Path)| {
            let places = [self.findings.join(&id), run.to_owned()];
            let dir = places.iter().find(|dir| dir.join("report.html").is_file())?;
            let mut lines = format!("report       {}\n", dir.join("report.html").display());
            // One text has all findings of its run.
            if filed.contains(&run.to_owned()) {
                entry(
                    &mut lines,
                    "note",
                    &format!(
                        "{id} comes from the same run as a finding above, so file only that text."
                    ),
                );
            } else if dir.join(live::ISSUE).is_file() {
                filed.push(run.to_owned());
                lines += &format!("to file      {}\n", dir.join(live::ISSUE).display());
            }
            if let Some(repeats) = repeats_of(&id) {
                entry(&mut lines, "repeated", &repeats.to_string());
            }
            Some(lines)
        };
        let mut screen = Screen::default();
        for (place, lines) in ordered.into_iter().filter_map(line).enumerate() {
            match place {
                0 => *screen.part() += &format!("\n{lines}"),
                _ => *screen.optional(Rank::Important) += &lines,
            }
        }
        screen
    }

    /// The guarantees, audits and episodes of runs on real nodes.
    fn tested(&self) -> Screen {
        let Campaign { workloads, manifest, .. } = &self.outcome.campaign;
        let mut screen = Screen::default();
        if let Some(scope) = &self.scope {
            screen = scope_screen(&workloads[0], manifest.workloads[0].software.as_deref(), scope);
        }
        screen.append(episodes_screen(&self.episodes));
        screen
    }

    /// `page` is the page of the archive.
    fn screen(&self, report: &NightReport<'_>, page: Option<PathBuf>) -> Screen {
        let Outcome { campaign, power, time, required, .. } = &self.outcome;
        let Campaign { workloads, tally, missing, manifest, dir, .. } = campaign;
        let Concluded { night, remembers, .. } = &self.concluded;
        let mut shown = tally.clone();
        // A finding that was not shrunk has no file of its own, so only its group can say how to reproduce it.
        let has_files = *remembers && night.seen().all(|finding| !finding.is_provisional);
        shown.groups.retain(|group| !(has_files && group.is_failure));
        let mut screen =
            Screen::from(wrap(&night.headline.to_string(), 0, 2) + "\n" + &report.changes());
        if let Some(required) = required {
            // A finding that is accepted still violates something.
            let has_passed = night.headline.mark == Mark::Holds && night.seen().next().is_none();
            *screen.part() += &required.after_test(has_passed);
        }
        screen.append(campaign_screen(workloads, &shown, &night.headline, missing.as_deref()));
        for (place, line) in power.iter().enumerate() {
            entry(screen.part(), if place == 0 { "power" } else { "" }, line);
        }
        screen.append(if *remembers {
            report.findings(self.outcome.is_interrupted)
        } else {
            report.identifiers().into()
        });
        screen.append(self.reports());
        screen.part().push('\n');
        let mut tested = self.tested();
        tested.append(report.caveats());
        if night.headline.exit_code() == 1 {
            tested.make_optional(Rank::Important);
        }
        screen.append(tested);
        if self.is_saved()
            && manifest.is_of_another_version()
            && tally.groups.iter().any(|group| group.file.is_none())
        {
            let version = &manifest.quorate;
            let why =
                format!("only quorate {version}, which found them, can reproduce some findings");
            entry(screen.part(), "note", &why);
        }
        let is_allowed = |group: &Group| {
            !group.is_failure
                && group.finding != FLOOD
                && workloads[group.workload_index].expect.is_of_guarantee()
        };
        if tally.groups.iter().any(is_allowed) {
            entry(
                screen.part(),
                "note",
                "These settings allow the anomalies that are marked \"found\", so they do not fail the campaign. To fail on them, add --expect linearizable.",
            );
        }
        let is_cut_short = |it: &OfWorkload| it.software.is_none() && 2 * it.failed > it.runs;
        if let Some(one) = night.workloads.iter().find(|it| *remembers && is_cut_short(it)) {
            let why = format!(
                "{} of {} runs of {} ended at a finding, and tested little else",
                one.failed, one.runs, one.name
            );
            let has_failed = night.headline.exit_code() == 1;
            entry(
                if has_failed { screen.optional(Rank::Helpful) } else { screen.part() },
                "note",
                &why,
            );
        }
        if let Some(time) = time {
            let [all, last] = time.map(|time| show_duration(time.as_nanos() as u64));
            let is_long = time[1] >= Duration::from_secs(1);
            let more = if is_long {
                format!(" In the last {last}, no new behaviour was seen.")
            } else {
                String::new()
            };
            entry(
                screen.optional(Rank::Background),
                "time",
                &format!("The runs took {all}.{more}"),
            );
        }
        *screen.optional(Rank::Detail) += &near_misses_text(self.misses);
        *screen.part() += &format!("stored       {}\n", dir.join("rows.jsonl").display());
        screen.part().extend(page.map(|page| format!("page         {}\n", page.display())));
        screen
    }
}

impl OutcomeArgs {
    /// Whether progress is hidden.
    pub(super) fn hides_progress(&self) -> bool {
        self.output.hides_progress()
    }

    /// Prints the result, and writes the files for continuous integration. A finding is printed whatever cannot be
    /// written; any other result is an error then.
    pub(super) fn print(
        &self,
        reported: &mut Reported,
        nights: &Nights,
        is_detailed: bool,
        next: &dyn Fn(&Campaign, Retyped) -> Option<Next>,
    ) -> Result<Exit> {
        reported.write_for_ci(&self.ci);
        let night = &reported.concluded.night;
        let exit = Exit::of_headline(&night.headline);
        let saved =
            reported.concluded.saved().into_iter().map(|saved| (saved.id(), saved)).collect();
        let report = NightReport { night, saved: &saved, folder: &reported.findings };
        if let Some(error) = reported.outcome.unsaved.0.take_if(|_| exit != Exit::NotAsExpected) {
            return Err(error);
        }
        let page = nights.page().filter(|_| reported.place.is_some());
        let text = || {
            ended_on_screen(&reported.screen(&report, page), is_detailed, &night.headline, |line| {
                // The text has said how to accept a change, and no further run would undo it.
                let is_only_worse = exit == Exit::NotAsExpected
                    && night.findings.iter().all(|it| !it.status.fails());
                next(&reported.outcome.campaign, line)
                    .filter(|_| !(is_only_worse && night.changes.iter().any(Change::is_open)))
            })
        };
        if let Err(error) = self.output.print(|| reported.json(), text) {
            // Nobody has seen the findings. Without its summary, the next night reports them.
            let is_unseen = exit == Exit::NotAsExpected;
            reported.place.iter().filter(|_| is_unseen).try_for_each(|it| Night::reopen(it))?;
            return Err(error.into());
        }
        if let Some(error) = reported.outcome.unsaved.0.take() {
            super::print_aside(&format!("quorate: {:#}", nights.with_way_out(error)));
        }
        Ok(exit)
    }
}
