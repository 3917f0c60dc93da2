//! The runs of one command, within its time limit.

use std::path::Path;
use std::time::{Duration, Instant};

use anyhow::Result;
use quorate_campaigns::torture::real::{Choices, Limits, LiveCampaign};
use quorate_campaigns::torture::{self, CampaignStore, Plan, Row, Stop, StoredRows, Tally};
use quorate_checker::Cancel;
use quorate_output::report::counted;

use crate::interrupt::Interrupt;
use crate::night::archive::is_disk_full;
use crate::night::outcome::Unsaved;
use crate::night::suite::Suite;
use crate::prepare::live;
use crate::progress::Progress;
use crate::torture::{Torture, USUAL_RUNS};

/// The tally of all trials in a store, and [`Outcome::time`].
pub(super) type TimedTally = (Tally, Option<[Duration; 2]>);

/// The most of its time limit that a campaign of real nodes sets aside for shrinking.
const SHRINKING_MAX: Duration = Duration::from_mins(20);

/// A campaign may exceed its time limit by a tenth, or by this time.
const OVERRUN_MIN: Duration = Duration::from_secs(5);

const FAILED_FAST: &str = "--fail-fast has ended it";

/// The runs of one command, which share its time limit.
pub(super) struct Trials<'a> {
    pub args: &'a Torture,
    pub plan: &'a Plan,
    /// How to run the plan if its nodes are real.
    pub real: Option<LiveCampaign>,
    pub choices: Choices,
    /// Whether some settings fail the campaign, whatever its runs find.
    pub misses_requirement: bool,
    pub interrupt: Interrupt,
    pub begun: Instant,
}

impl Trials<'_> {
    fn time_limit(&self) -> Option<Duration> {
        self.args.time.map(Duration::from_nanos)
    }

    fn deadline(&self) -> Option<Instant> {
        self.time_limit().map(|time| self.begun + time)
    }

    /// When shrinking and identifying end. The rest of the overrun is for stopping them, and for the reports.
    pub(super) fn last_deadline(&self) -> Option<Instant> {
        self.time_limit().map(|time| self.begun + time + (time / 10).max(OVERRUN_MIN) / 2)
    }

    /// Why the campaign has fewer runs than it needs.
    pub(super) fn missing(
        &self,
        store: &CampaignStore,
        stored: &StoredRows,
        tally: &Tally,
        stop: Option<Stop>,
    ) -> Option<String> {
        match store.manifest().missing_runs(tally, stop) {
            Some(_) if stop.is_none() && self.ends_at(tally) => Some(FAILED_FAST.to_owned()),
            // Its settings may have been accepted, and so few runs must not pass for a whole night.
            None if self.args.runs.is_none() && self.has_looked_enough(tally) => {
                Some(FAILED_FAST.to_owned())
            }
            None if self.real.is_some() && self.args.runs.is_none() && stop.is_some() => {
                torture::real::only_probed(store, self.plan, &stored.rows)
            }
            why => why,
        }
    }

    /// Whether `--fail-fast` ends a campaign with this tally.
    fn ends_at(&self, tally: &Tally) -> bool {
        self.args.fail_fast && has_failure(tally) || self.has_looked_enough(tally)
    }

    /// If the settings already miss a requirement, `--fail-fast` only looks briefly for a counterexample.
    fn has_looked_enough(&self, tally: &Tally) -> bool {
        let each = if self.real.is_some() { 1 } else { USUAL_RUNS };
        let enough = each * self.plan.workloads.len() as u64;
        self.args.fail_fast && self.misses_requirement && tally.trials >= enough
    }

    /// When a campaign with a failure turns to shrinking it. One that owes a number of runs does these first.
    fn shrink_from(&self) -> Option<Instant> {
        let shrinks = self.args.runs.is_none()
            && self.args.shrink_runs != Some(0)
            && !self.plan.workloads.iter().any(|workload| workload.target.is_existing());
        self.time_limit()
            .filter(|_| shrinks)
            .map(|time| self.begun + time.saturating_sub((time / 4).min(SHRINKING_MAX)))
    }

    /// They get half of the time. Otherwise a rare finding could leave no time to look for others.
    pub(super) fn run_regression_tests(&self, suite: &mut Suite, dir: &Path) -> Result<()> {
        let limit = self.interrupt.limit(self.time_limit().map(|time| time / 2));
        let done = suite.run_before_campaign(dir, limit.cancel(), self.args.is_quiet);
        limit.end();
        done
    }

    /// Runs the trials that are not among `rows`. Also returns what stopped them, if anything.
    pub(super) fn run(
        &self,
        store: &mut CampaignStore,
        mut rows: Vec<Row>,
    ) -> (Result<TimedTally>, Option<Stop>) {
        let Self { args, plan, interrupt, begun, .. } = *self;
        let limit =
            interrupt.limit(self.time_limit().map(|time| time.saturating_sub(begun.elapsed())));
        let before = Tally::of(&plan.workloads, &rows);
        let ran = match self.real.clone() {
            Some(real) => {
                let real = LiveCampaign { cancel: limit.cancel(), ..real };
                let done = (before, &mut rows);
                let goes_on = |tally: &Tally| {
                    let is_time = self.shrink_from().is_some_and(|from| Instant::now() >= from);
                    !(self.ends_at(tally) || is_time && has_failure(tally))
                };
                live::run(
                    &real,
                    plan,
                    store,
                    done,
                    Limits { goes_on: &goes_on, deadline: self.deadline(), choices: &self.choices },
                    args.is_quiet,
                )
                .map(|tally| (tally, None))
            }
            None => campaign(self, store, before, limit.cancel()),
        };
        // Real nodes stop before the limit if no further run fits.
        let is_out_of_time = limit.end()
            || self.real.is_some()
                && args.time.is_some()
                && ran.as_ref().is_ok_and(|(tally, _)| tally.trials > 0 && !self.ends_at(tally));
        let stop = if interrupt.pressed() {
            Some(Stop::Interrupted)
        } else {
            is_out_of_time.then_some(Stop::OutOfTime)
        };
        (ran, stop)
    }

    /// Shrinks the failures of real nodes, in the time that is left.
    pub(super) fn shrink_real_failures(&self, store: &CampaignStore, tally: &Tally) -> Result<()> {
        let left = self.time_limit().map(|time| time.saturating_sub(self.begun.elapsed()));
        let Some(real) = self.real.clone().filter(|_| left != Some(Duration::ZERO)) else {
            return Ok(());
        };
        let limit = self.interrupt.limit(left);
        let real = LiveCampaign { cancel: limit.cancel(), ..real };
        let runs = (self.args.shrink_runs.unwrap_or(12), self.deadline());
        let shrunk = live::shrink(&real, self.plan, store, tally, runs, self.args.is_quiet);
        limit.end();
        shrunk
    }
}

fn has_failure(tally: &Tally) -> bool {
    tally.groups.iter().any(|group| group.is_failure)
}

/// Tallies the stored rows if the trials have ended with a full disk, since the runs before that may have findings.
pub(super) fn despite_full_disk(
    ran: Result<TimedTally>,
    plan: &Plan,
    stored: &StoredRows,
    unsaved: &mut Unsaved,
) -> Result<TimedTally> {
    let of_stored = || (Tally::of(&plan.workloads, &stored.rows), None);
    match ran {
        Err(error) if !is_disk_full(&error) => Err(error),
        ran => Ok(unsaved.note(ran).unwrap_or_else(of_stored)),
    }
}

/// Runs simulated trials. Also returns [`Outcome::time`], unless there were none left.
fn campaign(
    trials @ Trials { args, plan, .. }: &Trials<'_>,
    store: &mut CampaignStore,
    done: Tally,
    cancel: Cancel,
) -> Result<TimedTally> {
    let begun = Instant::now();
    let mut progress = Progress::begin("torturing", None, args.is_quiet);
    let before = done.trials;
    let (mut covered, mut grown) = (done.covered, begun);
    let tally = torture::continue_from(done, plan, args.jobs(), cancel, store, &mut |tally| {
        progress.describe(|| far(plan, tally, before, begun.elapsed()));
        if trials.ends_at(tally) {
            crate::interrupt::end_limited_work();
        }
        if tally.covered > covered {
            (covered, grown) = (tally.covered, Instant::now());
        }
    })?;
    let time = (tally.trials > before).then(|| [begun.elapsed(), grown.elapsed()]);
    Ok((tally, time))
}

/// The progress as text.
fn far(plan: &Plan, tally: &Tally, before: u64, elapsed: Duration) -> String {
    let of = plan.trial_count().map_or(String::new(), |count| format!(" of {count}"));
    let rate = (tally.trials - before) as f64 / elapsed.as_secs_f64().max(0.001);
    let failed = tally.groups.iter().filter(|group| group.is_failure).count();
    let plateau = if tally.is_plateau() { ", no new coverage" } else { "" };
    // A run that ends early at a finding records none.
    let covered =
        (tally.covered > 0).then(|| format!(", {} behaviours covered{plateau}", tally.covered));
    format!(
        "{}{of} runs, {rate:.0} per second, {} of failure{}",
        tally.trials,
        counted(failed as u64, "kind"),
        covered.unwrap_or_default()
    )
}
