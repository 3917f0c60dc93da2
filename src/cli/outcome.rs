//! Stores and prints the result of a campaign, for `torture` and `merge`.

use std::path::{Path, PathBuf};
use std::time::{Duration, Instant};

use anyhow::{Error, Result};
use clap::Args;
use quorate_engine::campaigns::nightly::{
    Campaign, Concluded, FINDINGS, Night, OfWorkload, shrink_to_script,
};
use quorate_engine::campaigns::shrink;
use quorate_engine::campaigns::torture::{
    self, CampaignStore, FLOOD, Group, Search, StoredRows, UNAVAILABLE, live,
};
use quorate_engine::runs::store::workload_file;
use quorate_engine::support::time::show_duration;
use quorate_engine::support::{escape, extra};
use quorate_engine::workloads::RunSpec;
use quorate_output::report::{
    NightReport, campaign_json, campaign_markdown, campaign_text, counted, entry, near_misses_text,
    scope_text,
};
use serde_json::{Value as Json, json};

use super::files::{Kind, OutputFile};
use super::interrupt::Interrupt;
use super::next::{Next, ended};
use super::nights::{Nights, NightsArgs};
use super::output::{CiArgs, OutputArgs};
use super::progress::Progress;
use super::vocabulary::Retyped;
use super::{Exit, failure_page};

/// Time limit for shrinking a run in which a client stays unavailable.
const SHRINKING_MOST: Duration = Duration::from_secs(30);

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
    /// How likely the runs were to catch bugs, if calibrated.
    pub(super) power: Vec<String>,
    /// How long this command simulated runs, and how much of that came after the last new behaviour.
    pub(super) time: Option<[Duration; 2]>,
    /// Whether only its copy in the archive stays.
    pub(super) is_temporary: bool,
    pub(super) unsaved: Unsaved,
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
    /// The folder with its saved findings.
    findings: PathBuf,
    /// Its store in the archive, once it is recorded there.
    place: Option<PathBuf>,
    is_interrupted: bool,
}

impl Outcome {
    /// Shrinks, identifies and saves the findings, and adds the campaign to the archive.
    pub(super) fn conclude(
        mut self,
        nights: &Nights,
        interrupt: Interrupt,
        quiet: bool,
    ) -> Result<Reported> {
        let mut groups = std::mem::take(&mut self.campaign.tally.groups);
        for group in &mut groups {
            let file = saved(&self, group, interrupt, quiet);
            group.file = self.unsaved.note(file).flatten();
        }
        self.campaign.tally.groups = groups;
        let dir = self.campaign.dir.clone();
        let mut concluded = Progress::during("identifying findings", quiet, || {
            self.campaign.conclude(&nights.memory(&dir)?, interrupt.cancel())
        })?;
        if interrupt.pressed() && self.campaign.missing.is_none() {
            self.campaign.missing = Some("interrupted while shrinking findings".to_owned());
            concluded = self.campaign.conclude(&nights.memory(&dir)?, interrupt.cancel())?;
        }
        concluded.runs().for_each(|(id, run)| failure_page::write(run, &id));
        let (mut misses, mut scope) = (live::NearMisses::default(), None);
        if self.campaign.workloads.iter().any(RunSpec::is_real) {
            let rows = torture::plain(StoredRows::read(&dir)?.rows);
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
            findings: dir.join(FINDINGS),
            place: None,
            is_interrupted: interrupt.pressed(),
        };
        let result = quorate_engine::compat::json::to_json(&reported.json())?;
        let Outcome { store, unsaved, .. } = &mut reported.outcome;
        unsaved.note(store.save("result.json", &result));
        // A campaign that was interrupted or not saved has no summary, so that it is continued, or concluded by the
        // next night.
        if !interrupt.pressed()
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
        Ok(reported)
    }
}

impl Reported {
    /// Whether all its files were written.
    pub(super) fn is_saved(&self) -> bool {
        self.outcome.unsaved.is_empty()
    }

    /// Prunes the archive and writes its page, if the campaign was added to one. The stores `in_use` stay.
    pub(super) fn publish(&self, nights: &Nights, in_use: &[PathBuf]) {
        if self.place.is_some() {
            nights.publish(in_use);
        }
    }

    fn json(&self) -> Json {
        let (Campaign { manifest, tally, workloads, .. }, night) =
            (&self.outcome.campaign, &self.concluded.night);
        let mut json = campaign_json(manifest, tally, &night.headline);
        if workloads.iter().any(RunSpec::is_real) {
            json["near_misses"] = json!(self.misses);
        }
        (json["findings"], json["regressions"]) = (json!(night.findings), json!(night.regressions));
        json["caveats"] = json!(night.about.caveats);
        json
    }

    /// The reports of the findings in real nodes: those in the archive, if it has them.
    fn reports(&self) -> String {
        let saved = self.concluded.saved();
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
            if let Some(repeats) =
                saved.iter().find(|it| it.id() == id).and_then(|it| it.finding.repeats)
            {
                entry(&mut lines, "repeated", &repeats.to_string());
            }
            Some(lines)
        };
        let lines: String = self.concluded.runs().filter_map(line).collect();
        if lines.is_empty() { lines } else { format!("\n{lines}") }
    }

    /// `page` is the page of the archive.
    fn text(&self, report: &NightReport<'_>, page: Option<PathBuf>) -> String {
        let Outcome { campaign, power, time, .. } = &self.outcome;
        let Campaign { workloads, tally, missing, manifest, dir, .. } = campaign;
        let Concluded { night, remembers, .. } = &self.concluded;
        let mut shown = tally.clone();
        shown.groups.retain(|group| !(*remembers && group.is_failure));
        let mut text = campaign_text(workloads, &shown, &night.headline, missing.as_deref());
        for (place, line) in power.iter().enumerate() {
            entry(&mut text, if place == 0 { "power" } else { "" }, line);
        }
        text += &if *remembers { report.text(self.is_interrupted) } else { report.identifiers() };
        text += &self.reports();
        text.push('\n');
        if let Some(scope) = &self.scope {
            text += &scope_text(&workloads[0], manifest.workloads[0].software.as_deref(), scope);
        }
        text += &report.caveats();
        if self.is_saved() && tally.groups.iter().any(|group| group.file.is_none()) {
            let version = &manifest.quorate;
            let why =
                format!("only quorate {version}, which found them, can reproduce some findings");
            entry(&mut text, "note", &why);
        }
        let is_allowed = |group: &Group| {
            !group.is_failure
                && group.finding != FLOOD
                && workloads[group.workload_index].expect.is_of_guarantee()
        };
        if tally.groups.iter().any(is_allowed) {
            entry(
                &mut text,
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
            entry(&mut text, "note", &why);
        }
        if let Some(time) = time {
            let [all, last] = time.map(|time| show_duration(time.as_nanos() as u64));
            let is_long = time[1] >= Duration::from_secs(1);
            let more = if is_long {
                format!(" In the last {last}, no new behaviour was seen.")
            } else {
                String::new()
            };
            entry(&mut text, "time", &format!("The runs took {all}.{more}"));
        }
        text += &near_misses_text(self.misses);
        text += &format!("stored       {}\n", dir.join("rows.jsonl").display());
        text + &page.map(|page| format!("page         {}\n", page.display())).unwrap_or_default()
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
        next: &dyn Fn(&Campaign, Retyped) -> Option<Next>,
    ) -> Result<Exit> {
        let Concluded { night, remembers, .. } = &reported.concluded;
        let exit = Exit::of_headline(&night.headline);
        let saved =
            reported.concluded.saved().into_iter().map(|saved| (saved.id(), saved)).collect();
        let report = NightReport { night, saved: &saved, folder: &reported.findings };
        let Campaign { workloads, tally, .. } = &reported.outcome.campaign;
        let markdown = if *remembers {
            report.markdown()
        } else {
            campaign_markdown(workloads, tally, &night.headline) + &report.details()
        };
        self.ci.write(&report.junit(), &markdown);
        if let Some(error) = reported.outcome.unsaved.0.take_if(|_| exit != Exit::NotAsExpected) {
            return Err(error);
        }
        let page = nights.page().filter(|_| reported.place.is_some());
        let text = || {
            ended(reported.text(&report, page), &night.headline, |line| {
                next(&reported.outcome.campaign, line)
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

/// Saves the workload of a finding and, if it can be shrunk, its smallest reproduction. Returns the
/// arguments with which `quorate run` reproduces it; `None` if another version found it, and this one does not.
fn saved(
    outcome: &Outcome,
    group: &Group,
    interrupt: Interrupt,
    quiet: bool,
) -> Result<Option<String>> {
    let Outcome { campaign: campaign @ Campaign { workloads, .. }, store, .. } = outcome;
    if workloads[group.workload_index].is_real() {
        return Ok(Some(live::reproduction(store, group)));
    }
    let Group { finding, seed, .. } = group;
    // Earlier releases have used the name as it is.
    let name = &group.workload;
    let name = if escape::is_file_name(name) { name.clone() } else { escape::file_name(name) };
    let path = store.file(&format!("{name}-{finding}-{seed}-shrunk.toml"));
    let is_run = finding == UNAVAILABLE;
    let again = |path: &Path| {
        let seed = if is_run { format!(" --seed {seed}") } else { String::new() };
        format!("{}{seed}", path.display())
    };
    // It may exist from an earlier session of the campaign.
    let earlier = |name: &String| {
        quorate_engine::campaigns::earlier::finding_names(finding).into_iter().find_map(|finding| {
            quorate_engine::campaigns::earlier::file(
                &store.file(""),
                &format!("{name}-{finding}-{seed}-shrunk.toml"),
            )
        })
    };
    if let Some(path) = earlier(&name).or_else(|| earlier(&group.workload))
        && campaign.has_whole(&path)
    {
        return Ok(Some(again(&path)));
    }
    let workload = &workloads[group.workload_index];
    if store.manifest().is_of_another_version() {
        let (index, ops) = (group.workload_index, store.manifest().ops);
        let row = torture::trial(workload, index, group.trial, *seed, ops, Search::Guided);
        let is_found_again =
            row.finding().map_or(row.is_failure(), |_| row.found.contains(finding));
        if !is_found_again {
            return Ok(None);
        }
    }
    let (drawn, seed) = torture::reproduction(workload, *seed, store.manifest().ops);
    let whole = format!("{name}-{finding}-{seed}.toml");
    let whole = store.save(&whole, &workload_file::text(&drawn, Some(seed)))?;
    let story = Progress::during_steps("shrinking", quiet, |describe| {
        extra::attempt("shrinking", || {
            Ok(shrunk(&drawn, &Group { seed, ..group.clone() }, interrupt, describe))
        })?
    });
    if let Some(story) = story.filter(|_| !interrupt.pressed()) {
        let file = OutputFile::in_store(path.clone(), Kind::Workload);
        if story.script.is_some() {
            super::script::save(&story, Some(&file))?;
        } else {
            file.write(&workload_file::text(&story, Some(seed)))?;
        }
        return Ok(Some(again(&path)));
    }
    Ok(Some(format!("{} --seed {seed}", whole.display())))
}

/// The smallest reproduction of a finding; `None` if it cannot be shrunk.
fn shrunk(
    drawn: &RunSpec,
    group: &Group,
    interrupt: Interrupt,
    describe: &dyn Fn(String),
) -> Option<RunSpec> {
    let Group { finding, seed, .. } = group;
    let begun = Instant::now();
    let go_on = |left: u64, what| {
        describe(format!("{finding}: {} left", counted(left, what)));
        begun.elapsed() < SHRINKING_MOST
    };
    let cancel = interrupt.cancel();
    if finding == UNAVAILABLE {
        let mut go_on = |workload: &RunSpec| go_on(workload.clients.ops, "operation");
        return shrink::shrink_unavailable(drawn, *seed, cancel, &mut go_on);
    }
    let mut story =
        shrink_to_script(drawn, *seed, finding, &mut |left| _ = go_on(left, "step"), cancel)?;
    story.script = story.script.map(|script| script.lenient());
    Some(story)
}
