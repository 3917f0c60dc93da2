//! From the failed runs of a campaign to their signatures.
//!
//! Runs have different faults, so the faults that a bug needs are the fewest with which it was seen. Failures that have
//! these and more are attributed to the same bug.

use std::collections::{BTreeMap, BTreeSet};
use std::fs;
use std::path::{Path, PathBuf};
use std::time::{Duration, Instant};

use anyhow::Result;
use quorate_checker::{Anomaly, Budget, Cancel};
use quorate_harness::promise::{Hazards, promise};
use quorate_harness::scheduler::{Script, ScriptLine};
use quorate_harness::support::escape::file_name;
use quorate_harness::support::rng::Seed;
use quorate_harness::support::warnings::warn;
use quorate_run::judge::summarize;
use quorate_run::runner::simulate;
use quorate_run::store::workload_file;
use quorate_run::support::extra;
use quorate_workload::{File, Workload};
use serde::{Deserialize, Serialize};

use super::Campaign;
use super::saved::{Failure, Saved, without_bug};
use super::signature::{Signature, former_faults, state_faults_among};
use crate::shrink::{Unshrinkable, shrink_within};
use crate::torture::real::{Measured, saved_as};
use crate::torture::{Exposure, Row, evidence, evidence_of, failures_with, reproduction};

/// The most simulated failures with the same anomaly that are repeated. That many only are if none can be reproduced, or if
/// their rows do not name their faults.
const EXAMINED_MAX: usize = 200;
/// The search for a more general signature takes as long as this many trials, at least and at most.
const SEARCHED: (u64, u64) = (8, 200);
const SEARCHED_OPS_MIN: u64 = 300;
/// Time limit for shrinking a failure.
const SHRINKING_MAX: Duration = Duration::from_secs(30);
/// A longer script takes megabytes, and minutes to write. The workload with its seed is then the better reproduction.
const SCRIPT_STEPS_MAX: usize = 20_000;

/// Failures with the same signature.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub(super) struct Observed {
    pub(super) signature: Signature,
    /// The seeds of the campaign's runs; none if a regression test failed.
    pub(super) failures: BTreeSet<u64>,
    /// The seed of the run that was saved.
    pub(super) seed: Seed,
    /// `None` if this version of Quorate cannot reproduce it.
    pub(super) saved: Option<Saved>,
    /// The directory with the history and logs of a real run.
    #[serde(skip)]
    pub(super) run: Option<PathBuf>,
    #[serde(skip)]
    pub(super) naming: Naming,
    /// The faults after which an earlier release would have named it.
    #[serde(skip)]
    pub(super) former_needs: Option<BTreeSet<String>>,
}

/// How far the work on the name of a finding has come.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub(super) enum Naming {
    /// There was no time to shrink its run, so it is named after all faults of that run.
    Provisional,
    /// It has a reproduction, but fewer faults have not been tried.
    Unconfirmed,
    #[default]
    Confirmed,
}

/// How long failures are examined.
#[derive(Debug, Clone, Copy)]
pub(super) struct Effort {
    /// After this, nothing more is simulated.
    pub(super) cancel: Cancel,
    /// After this, failed runs are still repeated, but they are saved as they are.
    pub(super) shrinking: Cancel,
}

impl Effort {
    pub(super) fn until(cancel: Cancel) -> Self {
        Self { cancel, shrinking: cancel }
    }
}

impl Observed {
    /// One failure with this row, to which the run of `base` with this seed has led.
    pub(super) fn new(
        base: &Workload,
        (seed, ops): (Seed, u64),
        (row, anomaly): (&Row, &str),
        failure: Failure,
    ) -> Self {
        let failure = Failure {
            evidence: evidence_of(&failure.evidence, row, anomaly).to_owned(),
            ..failure
        };
        let signature = Signature::new(&base.name, &failure.workload, anomaly, &failure.evidence);
        let former_needs = Some(former_faults(&failure.workload));
        let saved = Saved::new(signature.clone(), failure, base, seed, ops);
        Self { saved: Some(saved), former_needs, ..Self::of_signature(signature, seed) }
    }

    pub(super) fn of_signature(signature: Signature, seed: Seed) -> Self {
        let (failures, naming) = ([seed.0].into(), Naming::default());
        Self { signature, failures, seed, saved: None, run: None, naming, former_needs: None }
    }

    /// A failure of which only its row and its variant of the workload are known.
    fn unsaved(base: &Workload, variant: &Workload, seed: Seed, anomaly: &str) -> Self {
        let signature = Signature::new(&base.name, variant, anomaly, "");
        Self { former_needs: Some(former_faults(variant)), ..Self::of_signature(signature, seed) }
    }

    /// A simulated failure, from its row alone; `None` if that does not name its faults.
    fn of_row(base: &Workload, row: &Row, anomaly: &str) -> Option<Self> {
        let mut observed = Self::unsaved(base, base, row.seed, anomaly);
        // The steps of a script or a runbook are the same in every run.
        if !base.has_fixed_steps() {
            observed.signature.needs = state_faults_among(row.faults()?);
            observed.former_needs = None;
        }
        Some(observed)
    }
}

/// The failures of a campaign by signature. The result does not depend on the order of its rows.
pub(super) fn examine(campaign: &Campaign, effort: Effort) -> Result<Vec<Observed>> {
    let mut groups: BTreeMap<(usize, &str), Vec<&Row>> = BTreeMap::new();
    for row in &campaign.failed {
        for anomaly in row.failures(&campaign.workloads[row.workload]) {
            groups.entry((row.workload, anomaly)).or_default().push(row);
        }
    }
    let mut all = Vec::new();
    for ((workload, anomaly), mut rows) in groups {
        rows.sort_by_key(|row| row.trial);
        let (base, mut found) = (&campaign.workloads[workload], Vec::new());
        for (nth, row) in rows.iter().enumerate() {
            let observed = if base.is_real() {
                of_real_run(campaign, base, row, anomaly)?
            } else {
                let effort =
                    if nth < EXAMINED_MAX { effort } else { Effort::until(super::no_time()) };
                of_trial(campaign, row, anomaly, &found, effort)
            };
            add(&mut found, observed);
        }
        // A rare bug takes longer to find again.
        let trials = SEARCHED.0 * campaign.tally.runs_of(workload) / rows.len() as u64;
        all.extend(found.into_iter().map(|one| (base, one, trials.clamp(SEARCHED.0, SEARCHED.1))));
    }
    // This comes last, since a reproduction of each finding matters more than its best name.
    let ops = campaign.manifest.ops.max(SEARCHED_OPS_MIN);
    let general = |(base, one, trials): (&Workload, Observed, u64)| {
        let search = || Ok(generalised(base, one.clone(), (trials, ops), effort.shrinking));
        extra::attempt("identifying", search).unwrap_or(one)
    };
    Ok(all.into_iter().map(general).collect())
}

/// A simulated failure. It is only repeated and shrunk if no finding with a reproduction explains it.
fn of_trial(
    campaign: &Campaign,
    row: &Row,
    anomaly: &str,
    found: &[Observed],
    effort: Effort,
) -> Observed {
    let cancel = effort.cancel;
    let (base, ops) = (&campaign.workloads[row.workload], campaign.manifest.ops);
    let is_explained = |new: &Observed| {
        found.iter().any(|one| one.saved.is_some() && one.signature.explains(&new.signature))
    };
    let provisional = |one: Observed| Observed { naming: Naming::Provisional, ..one };
    match Observed::of_row(base, row, anomaly) {
        Some(of_row) if is_explained(&of_row) => return of_row,
        Some(of_row) if cancel.is_requested() => return provisional(of_row),
        None if cancel.is_requested() => {
            let most = found.iter().max_by_key(|one| one.failures.len());
            return most.map_or_else(
                || provisional(Observed::unsaved(base, base, row.seed, anomaly)),
                |most| Observed::of_signature(most.signature.clone(), row.seed),
            );
        }
        _ => {}
    }
    let variant = reproduction(base, row.seed, ops);
    let unsaved = Observed::unsaved(base, &variant.0, row.seed, anomaly);
    if is_explained(&unsaved) {
        return unsaved;
    }
    let name = format!("{}-{anomaly}-{}-shrunk.toml", file_name(&base.name), row.seed);
    let shrunk = Some(campaign.dir.join(name)).filter(|path| campaign.has_whole(path));
    let shrunk = shrunk.and_then(|path| read_workload(&path).ok());
    let is_whole = shrunk.is_none() && effort.shrinking.is_requested();
    let observed = extra::attempt("identifying", || {
        Ok(of_simulated_run(base, (row.seed, ops), anomaly, variant, shrunk, effort))
    });
    match observed.flatten() {
        _ if cancel.is_requested() => provisional(unsaved),
        Some(whole) if is_whole => provisional(whole),
        observed => observed.unwrap_or(unsaved),
    }
}

/// A simulated finding with the most general signature that a search can show of it. Which faults a few failures had,
/// and which anomaly came first, depends on their seeds; this search does not.
fn generalised(base: &Workload, one: Observed, effort: (u64, u64), cancel: Cancel) -> Observed {
    let is_shrunk = !base.is_real() && one.naming != Naming::Provisional;
    let Some(saved) = one.saved.as_ref().filter(|_| is_shrunk) else { return one };
    let mut candidates = one.signature.explained_by(false).split_off(1);
    candidates.sort_by_key(|candidate| (candidate.needs.len(), candidate.rank()));
    let shown = candidates.iter().find_map(|wanted| {
        let mut failures = failures_with(base, |kind| wanted.allows(kind), effort, cancel);
        let (anomaly, variant, seed) = failures.find(|(anomaly, ..)| *anomaly == wanted.anomaly)?;
        of_simulated_run(
            base,
            (one.seed, saved.finding.ops),
            anomaly,
            (variant, seed),
            None,
            Effort::until(cancel),
        )
    });
    match shown {
        _ if cancel.is_requested() => Observed { naming: Naming::Unconfirmed, ..one },
        Some(shown) => Observed { failures: one.failures, ..shown },
        None => one,
    }
}

/// Adds a failure to the finding that explains it, or else as a finding that takes over those that it explains.
fn add(found: &mut Vec<Observed>, mut new: Observed) {
    if let Some(known) = found.iter_mut().find(|it| it.signature.explains(&new.signature)) {
        // `append` would rebuild the whole set for each failure.
        known.failures.extend(std::mem::take(&mut new.failures));
        if known.saved.is_none() && known.signature == new.signature && new.saved.is_some() {
            *known = Observed { failures: std::mem::take(&mut known.failures), ..new };
        }
        return;
    }
    let explained = found.extract_if(.., |it| new.signature.explains(&it.signature));
    new.failures.extend(explained.flat_map(|it| it.failures));
    found.push(new);
}

/// The smallest reproduction of a simulated failure; `None` if its variant does not fail. `shrunk` may be known already.
pub(super) fn of_simulated_run(
    base: &Workload,
    trial: (Seed, u64),
    anomaly: &str,
    (variant, seed): (Workload, Seed),
    shrunk: Option<Workload>,
    Effort { cancel, shrinking }: Effort,
) -> Option<Observed> {
    let shrink = || shrink_to_script(&variant, seed, anomaly, &mut |_| {}, shrinking);
    let shrunk = shrunk.or_else(|| (!shrinking.is_requested()).then(shrink)?);
    // The row of a reproduction, and its finding, if it fails.
    let observed = |workload: Workload| {
        let expecting =
            Workload { expect: without_bug(base), like: base.like.clone(), ..workload.clone() };
        let (row, evidence) = simulated(&expecting, seed, cancel);
        let failure =
            row.is_failure().then_some(Failure { workload, seed, evidence, exposure: None })?;
        Some((Observed::new(base, trial, (&row, anomaly), failure), row))
    };
    // A script that an earlier release shrank may show a lost write as a stale read, and without its cause.
    let keeps_loss = |(_, row): &(Observed, Row)| {
        anomaly != Anomaly::LostWrite.name() || row.found.iter().any(|found| found == anomaly)
    };
    let is_sound = !shrunk.as_ref().is_some_and(outruns_clocks);
    let whole = || observed(variant).map(|(whole, _)| whole);
    match shrunk.and_then(observed).filter(keeps_loss) {
        Some((shrunk, _)) if is_sound => Some(shrunk),
        Some((shrunk, _)) => whole().map(|whole| Observed { signature: shrunk.signature, ..whole }),
        None => whole(),
    }
}

/// Whether a script fires timers in a cluster whose guarantee relies on time, as with leases. A script can fire them
/// early, so it may fail without any bug.
fn outruns_clocks(workload: &Workload) -> bool {
    let with = |clock_skew| {
        promise(&workload.config, Hazards { clock_skew, ..workload.hazards() }).condition
    };
    let mut lines = workload.script.iter().flat_map(Script::lines);
    lines.any(|line| matches!(line, ScriptLine::Timer { .. })) && with(true) != with(false)
}

/// The smallest script for a run with this anomaly; `None` if no script can show it, or the time was not enough for a
/// short one. `watch` gets the steps left.
pub fn shrink_to_script(
    workload: &Workload,
    seed: Seed,
    anomaly: &str,
    watch: &mut dyn FnMut(u64),
    cancel: Cancel,
) -> Option<Workload> {
    extra::attempt("shrinking", || {
        let script = smallest_script(workload, seed, anomaly, watch, cancel);
        if let Some(script) = &script {
            // A reproduction that cannot be stored and read again would fail every later night of its archive.
            File::parse(Path::new("the shrunk workload"), &workload_file::text(script, None))?
                .resolve_to_run()?;
        }
        Ok(script)
    })?
}

fn smallest_script(
    workload: &Workload,
    seed: Seed,
    anomaly: &str,
    watch: &mut dyn FnMut(u64),
    cancel: Cancel,
) -> Option<Workload> {
    let anomaly = Anomaly::REGISTER.into_iter().find(|it| it.name() == anomaly)?;
    let begun = Instant::now();
    let mut attempt = |anomaly| {
        shrink_within(SCRIPT_STEPS_MAX, workload, seed, anomaly, cancel, &mut |size| {
            watch(size.steps as u64);
            begun.elapsed() < SHRINKING_MAX
        })
    };
    let shrunk = match attempt(Some(anomaly.into())) {
        // The trial stopped at the first violation; the complete run may report a different anomaly.
        Err(Unshrinkable::Another { .. }) if anomaly != Anomaly::LostWrite => attempt(None),
        shrunk => shrunk,
    };
    if shrunk == Err(Unshrinkable::Interrupted) && !cancel.is_requested() {
        warn(&format!(
            "the {anomaly} with seed {seed} still has over {SCRIPT_STEPS_MAX} steps after {SHRINKING_MAX:?} of \
             shrinking, so the whole run is saved; `quorate shrink` with a longer --time-limit can reduce it"
        ));
    }
    shrunk.ok().map(|shrunk| shrunk.workload)
}

/// Simulates a workload as it is. Returns the result, and its evidence.
pub(super) fn simulated(workload: &Workload, seed: Seed, cancel: Cancel) -> (Row, String) {
    let run = simulate(workload, seed, None, &mut |_| !cancel.is_requested());
    let run = run.expect("no file to write to");
    let ops = run.op_count() as u64;
    let summary = summarize(workload, run, Budget { cancel, ..Budget::GENEROUS });
    (Row::of(&summary, seed, ops), evidence(&summary, summary.explanations()))
}

/// A failure of real nodes, from its files. Its workload is saved as far as it was shrunk.
fn of_real_run(campaign: &Campaign, base: &Workload, row: &Row, anomaly: &str) -> Result<Observed> {
    let dir = &campaign.dir;
    // A run is shrunk for its first finding.
    let (seed, is_first) = (row.seed, row.finding() == Some(anomaly));
    let [whole, shrunk] =
        ["", "-shrunk"].map(|suffix| dir.join(saved_as(&base.name, seed, suffix)));
    if !campaign.has_whole(&whole) {
        return Ok(Observed::unsaved(base, base, seed, anomaly));
    }
    let run = dir.join(format!("runs/{seed}"));
    let evidence = fs::read_to_string(whole.with_extension("txt"));
    let evidence =
        evidence.or_else(|_| fs::read_to_string(run.join("error.txt"))).unwrap_or_default();
    let is_shrunk = is_first && campaign.has_whole(&shrunk);
    let smallest = if is_shrunk { shrunk } else { whole };
    let workload = read_workload(&smallest)?;
    let Measured { repeats, exposure } =
        Measured::read(&run).filter(|_| is_shrunk).unwrap_or_default();
    // A smaller workload only replaces the whole one once a run of it has failed.
    let exposure = exposure.or_else(|| Exposure::of(row, &workload));
    let failure = Failure { workload, seed, evidence, exposure };
    let mut observed = Observed::new(base, (seed, 0), (row, anomaly), failure);
    if let Some(saved) = observed.saved.as_mut().filter(|_| repeats.runs > 0) {
        saved.set_repeats(repeats);
    }
    if let Some(before) = row.faults_before.get(anomaly) {
        observed.signature.needs.retain(|kind| before.contains(kind));
    }
    let naming = if is_shrunk { Naming::Confirmed } else { Naming::Unconfirmed };
    Ok(Observed { run: Some(run), naming, ..observed })
}

fn read_workload(path: &Path) -> Result<Workload> {
    Ok(File::parse(path, &fs::read_to_string(path)?)?.resolve_to_run()?)
}

#[cfg(test)]
mod tests {
    use super::super::signature::tests::signature;
    use super::*;

    #[test]
    fn findings_are_the_smallest_sets_of_faults_in_any_order() {
        let mut needs: [&[&str]; 4] =
            [&["crash", "wipe"], &["crash"], &["clock-skew", "wipe"], &["crash"]];
        for _ in 0..needs.len() {
            needs.rotate_left(1);
            let mut found = Vec::new();
            for (seed, needs) in (0..).zip(needs) {
                let signature = signature("lost-write", needs);
                add(&mut found, Observed::of_signature(signature, Seed(seed)));
            }
            let found: BTreeMap<_, _> =
                found.iter().map(|it| (it.signature.id(), it.failures.len())).collect();
            let expected =
                [("a-b.lost-write.after-clock-skew+wipe", 1), ("a-b.lost-write.after-crash", 3)];
            assert_eq!(found, expected.map(|(id, count)| (id.to_owned(), count)).into());
        }
    }
}
