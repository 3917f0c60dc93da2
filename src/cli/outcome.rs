//! Stores and prints the result of a campaign, for `torture` and `merge`.

use std::path::Path;
use std::time::{Duration, Instant};

use anyhow::Result;
use clap::Args;
use quorate_checker::Anomaly;

use super::Exit;
use super::interrupt::Interrupt;
use super::output::{CiArgs, OutputArgs};
use super::progress::Progress;
use crate::campaign::shrink::{self, Size, Unshrinkable};
use crate::campaign::torture::{
    self, CampaignStore, Group, Search, Tally, UNAVAILABLE, live, read_rows,
};
use crate::compat;
use crate::judge::Mark;
use crate::report::{
    campaign_json, campaign_junit, campaign_markdown, campaign_text, counted, entry,
    near_misses_text,
};
use crate::time::show_duration;
use crate::workload::Workload;

/// Time limit for shrinking a finding.
const SHRINKING_MOST: Duration = Duration::from_secs(30);

/// Output options of campaigns.
#[derive(Debug, Clone, Args)]
pub(super) struct OutcomeArgs {
    #[command(flatten)]
    ci: CiArgs,
    #[command(flatten)]
    output: OutputArgs,
}

/// The result of a campaign.
pub(super) struct Outcome {
    pub(super) workloads: Vec<Workload>,
    pub(super) store: CampaignStore,
    pub(super) tally: Tally,
    /// Why the campaign is incomplete, as a clause; `None` if it is complete.
    pub(super) missing: Option<String>,
    /// How likely the runs were to catch bugs, if calibrated.
    pub(super) power: Vec<String>,
    /// How long this command simulated runs, and how much of that came after the last new behaviour.
    pub(super) time: Option<[Duration; 2]>,
}

impl OutcomeArgs {
    /// Whether progress is hidden.
    pub(super) fn hides_progress(&self) -> bool {
        self.output.hides_progress()
    }

    /// Shrinks and saves the findings, and prints the result.
    pub(super) fn report(&self, mut outcome: Outcome, interrupt: Interrupt) -> Result<Exit> {
        let mut groups = std::mem::take(&mut outcome.tally.groups);
        for group in &mut groups {
            group.file = saved(&outcome, group, interrupt, self.hides_progress())?;
        }
        outcome.tally.groups = groups;
        let Outcome { workloads, store, tally, mut missing, power, time } = outcome;
        if interrupt.pressed() {
            missing.get_or_insert_with(|| "interrupted while shrinking findings".to_owned());
        }
        let missing = missing.as_deref();
        let mut headline = tally.headline(&workloads, missing);
        if headline.mark == Mark::Holds && store.manifest().missing_shards().is_some() {
            headline.text += &format!(" of shard {}", store.manifest().shown_parts());
        }
        let mut json = campaign_json(store.manifest(), &tally, &headline);
        let mut misses = live::NearMisses::default();
        if workloads.iter().any(Workload::is_real) {
            misses = live::nearest_misses(&store, &read_rows(&store.file(""))?.0);
            json["near_misses"] = serde_json::to_value(misses)?;
        }
        store.save("result.json", &compat::output::to_json(&json)?)?;
        let junit = campaign_junit(&workloads, &tally, missing);
        self.ci.write(&junit, &campaign_markdown(&workloads, &tally, &headline))?;
        let text = || {
            let mut text = campaign_text(&workloads, &tally, &headline, missing);
            for (place, line) in power.iter().enumerate() {
                entry(&mut text, if place == 0 { "power" } else { "" }, line);
            }
            text.push('\n');
            if tally.groups.iter().any(|group| group.file.is_none()) {
                let version = &store.manifest().quorate;
                let why = format!(
                    "only quorate {version}, which found them, can reproduce some findings"
                );
                entry(&mut text, "note", &why);
            }
            if let Some(time) = time {
                let [all, last] = time.map(|time| show_duration(time.as_nanos() as u64));
                entry(
                    &mut text,
                    "time",
                    &format!("{all}, the last {last} without a new behaviour"),
                );
            }
            let store = store.file("rows.jsonl");
            text + &format!("{}stored       {}\n", near_misses_text(misses), store.display())
        };
        self.output.print(|| json, text)?;
        Ok(Exit::of_headline(&headline))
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
    let Outcome { workloads, store, .. } = outcome;
    if workloads[group.workload_index].is_real() {
        return Ok(Some(live::reproduction(store, group)));
    }
    let Group { finding, seed, .. } = group;
    let name = format!("{}-{finding}-{seed}", group.workload);
    let path = store.file(&format!("{name}-shrunk.toml"));
    let is_run = finding == UNAVAILABLE;
    let again = |path: &Path| {
        let seed = if is_run { format!(" --seed {seed}") } else { String::new() };
        format!("{}{seed}", path.display())
    };
    // It may exist from an earlier session of the campaign.
    let earlier = compat::campaign::finding_names(finding)
        .map(|finding| store.file(&format!("{}-{finding}-{seed}-shrunk.toml", group.workload)));
    if let Some(path) = earlier.iter().find(|path| path.exists()) {
        return Ok(Some(again(path)));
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
    let whole = format!("{}-{finding}-{seed}.toml", group.workload);
    let whole = store.save(&whole, &drawn.to_toml())?;
    let story = shrunk(&drawn, &Group { seed, ..group.clone() }, interrupt, quiet);
    if let Some(story) = story.filter(|_| !interrupt.pressed()) {
        return Ok(Some(again(&super::script::save(&story, path)?.path)));
    }
    Ok(Some(format!("{} --seed {seed}", whole.display())))
}

/// The smallest reproduction of a finding; `None` if it cannot be shrunk.
fn shrunk(drawn: &Workload, group: &Group, interrupt: Interrupt, quiet: bool) -> Option<Workload> {
    let Group { finding, seed, .. } = group;
    let begun = Instant::now();
    let mut progress = Progress::begin("shrinking", None, quiet);
    let mut go_on = |left: u64, what| {
        progress.describe(|| format!("{finding}: {} left", counted(left, what)));
        begun.elapsed() < SHRINKING_MOST
    };
    let cancel = interrupt.cancel();
    if finding == UNAVAILABLE {
        let mut go_on = |workload: &Workload| go_on(workload.clients.ops, "operation");
        return shrink::shrink_unavailable(drawn, *seed, cancel, &mut go_on);
    }
    let anomaly = Anomaly::REGISTER.into_iter().find(|anomaly| anomaly.name() == finding)?;
    let mut go_on = |size: Size| go_on(size.steps as u64, "step");
    let mut shrunk = shrink::shrink(drawn, *seed, Some(anomaly), cancel, &mut go_on);
    // The trial stopped at the first violation; the complete run may report a different anomaly.
    if let Err(Unshrinkable::Another { .. }) = shrunk {
        shrunk = shrink::shrink(drawn, *seed, None, cancel, &mut go_on);
    }
    shrunk.ok().map(|shrunk| shrunk.workload)
}
