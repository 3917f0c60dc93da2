//! `quorate torture`: many runs of one or more requests.

mod outline;
mod requirement;
mod seeds;
mod store;
mod trials;

use std::io;
use std::path::{Path, PathBuf};
use std::thread::available_parallelism;
use std::time::{Duration, Instant};

use anyhow::{Context, Error, Result, bail};
use quorate_campaigns::calibrate::Power;
use quorate_campaigns::nights::{About, Campaign, Lock, Night, Profile, ensure_manifest};
use quorate_campaigns::torture::real::{
    Choices, Impossible, LiveCampaign, impossible_faults, leave_out_impossible_faults,
};
use quorate_campaigns::torture::{
    self, CampaignManifest, CampaignStore, Plan, Row, Stop, StoredRows, Tally,
};
use quorate_harness::support::escape::file_name;
use quorate_harness::support::rng::Seed;
use quorate_harness::support::time::{Nanos, SECOND};
use quorate_output::report::{detection_power, entry};
use quorate_run::runner::bounds::ensure_runbook_ends;
use quorate_run::support::extra;
use quorate_run::support::shard::Shard;
use quorate_workload::{Aspect, Caveats, Target, Workload};

use crate::files::CiFiles;
use crate::interrupt::Interrupt;
use crate::night::archive::{NightOptions, Nights, lock_store};
use crate::night::outcome::{Outcome, Reported, Unsaved};
use crate::night::suite::Suite;
use crate::prepare::dry_run::dry_run;
use crate::prepare::{default_seed, live};
use crate::request::Request;
use crate::request::resolve::Resolved;
use crate::torture::seeds::{SEED_OF_SHARDS, stored_seed};
use crate::torture::store::usual_store;
use crate::torture::trials::{Trials, despite_full_disk};

/// The end of a simulated campaign, and of one on real nodes, unless the user gives one.
const USUAL_RUNS: u64 = 100;
const USUAL_TIME: Nanos = 600 * SECOND;

/// A campaign. Each field but the requests is the option of the same name.
#[derive(Debug, Clone)]
pub struct Torture {
    /// One for each workload.
    pub requests: Vec<Request>,
    pub nights: NightOptions,
    pub ci: CiFiles,
    pub is_quiet: bool,
    pub runs: Option<u64>,
    pub time: Option<Nanos>,
    pub fail_fast: bool,
    pub ops: Option<u64>,
    pub jobs: Option<u16>,
    pub shard: Shard,
    pub seed_from: Option<Seed>,
    pub store: Option<PathBuf>,
    pub regressions: Option<PathBuf>,
    pub calibration: Option<PathBuf>,
    pub run_time: Option<Nanos>,
    pub activity: Vec<String>,
    pub shrink_runs: Option<u64>,
}

impl Torture {
    fn test(request: &Request) -> Result<Resolved> {
        let file = request.file.as_ref().map(|file| &file.content);
        let mut test = requirement::test(request)?;
        let workload = &mut test.workload;
        let has_expectation =
            request.expect.is_some() || file.is_some_and(|file| file.has("expect"));
        // No fault that the campaign adds may then lose a write.
        let is_by_default = !has_expectation
            && !request.wanted.may_lose_writes
            && workload.like.is_some()
            && !workload.has_declared_guarantee();
        if is_by_default && test.missed.is_none()
            || test.stated.as_ref().is_some_and(|required| required.durability)
        {
            workload.require_durability_of_campaign();
        }
        workload.allows_other_faults &= request.faults.nemesis.is_none() || workload.is_real();
        ensure_runbook_ends(workload).map_err(Error::msg)?;
        Ok(test)
    }

    pub fn tests(&self, nights: &Nights) -> Result<Vec<Resolved>> {
        self.ensure_new_seeds(nights)?;
        self.requests.iter().map(Self::test).collect()
    }

    /// Gives a campaign an end if the user has not.
    pub fn end_by_default(&mut self, tests: &[Resolved]) {
        if self.runs.is_some() || self.time.is_some() {
            return;
        }
        if tests.iter().any(|test| test.workload.is_real()) {
            self.time = Some(USUAL_TIME);
        } else {
            self.runs = Some(USUAL_RUNS);
        }
    }

    /// `None` if there are several workloads, or if the options are wrong.
    pub fn only_test(&self) -> Option<Resolved> {
        let [request] = &self.requests[..] else { return None };
        Self::test(request).ok()
    }

    /// Whether the options fit a simulated campaign.
    pub fn has_simulated_plan(&self) -> bool {
        let workload = self
            .only_test()
            .map(|resolved| resolved.workload)
            .filter(|workload| !workload.is_real());
        workload.is_some_and(|workload| {
            self.plan(vec![workload]).and_then(|mut plan| self.live(&mut plan)).is_ok()
        })
    }

    /// A workload for a campaign. Without a file, whatever no option has set for a real database varies. So does
    /// whatever the file of a server of the user leaves open.
    fn varied(&self, request: &Request, test: &Resolved) -> (Workload, Origin) {
        let path = request.file.as_ref().map(|file| file.path.as_path());
        let (mut workload, mut open) = (test.workload.clone(), test.open.clone());
        open.retain(|aspect| *aspect != Aspect::Time || self.run_time.is_none());
        if path.is_none() && matches!(&workload.target, Target::Installed(_)) {
            workload.vary(open.clone());
        }
        if workload.own_server().is_some() && workload.varied.is_empty() {
            workload.vary(open);
        }
        let mut origin = Origin::of(&mut workload, path);
        origin.caveats.assumes.extend(requirement::durable_settings(test, &workload));
        if !request.is_model() && workload.like.is_none() || workload.runbook().is_some() {
            return (workload, origin);
        }
        let stem = origin.file.as_deref().unwrap_or_default();
        (Workload { name: file_name(&format!("{stem} {}", workload.name)), ..workload }, origin)
    }

    fn plan(&self, workloads: Vec<Workload>) -> Result<Plan> {
        // Files and findings are named after them.
        let mut names: Vec<(String, &str)> = workloads
            .iter()
            .map(|workload| (file_name(&workload.name), workload.name.as_str()))
            .collect();
        names.sort_unstable();
        if let Some([(file, one), (_, other)]) =
            names.windows(2).find(|pair| pair[0].0 == pair[1].0)
        {
            if one == other {
                bail!("duplicate workload name {one}; expected distinct names");
            }
            bail!(
                "the files of the workloads `{one}` and `{other}` would both be called {file}; expected names that \
                 differ in their ASCII letters or digits"
            );
        }
        Ok(Plan {
            workloads,
            first: self.seed_from.unwrap_or(SEED_OF_SHARDS),
            trials: self.runs,
            shard: self.shard,
            ops: self.ops.unwrap_or(1000),
        })
    }

    /// How to run the plan if its nodes are real.
    fn live(&self, plan: &mut Plan) -> Result<Option<LiveCampaign>> {
        let simulated =
            [("--ops", self.ops.is_some()), ("--calibration", self.calibration.is_some())];
        let real = [
            ("--duration", self.run_time.is_some()),
            ("--shrink-runs", self.shrink_runs.is_some()),
            ("--activity", !self.activity.is_empty()),
        ];

        let are_real = live::are_real(&plan.workloads, &simulated, &real)?;
        let has_own_faults = |workload: &&Workload| !workload.varied.contains(&Aspect::Faults);
        if let Some(fixed) =
            plan.workloads.iter().find(has_own_faults).filter(|_| !self.activity.is_empty())
        {
            bail!(
                "--activity chooses the faults, but {} has faults of its own; expected --system or a [server], without a nemesis",
                fixed.name
            );
        }
        are_real.then(|| live::prepare(&mut plan.workloads, self.run_time, self.jobs)).transpose()
    }

    /// The directory of the campaign, locked. A night of an archive gets its first seed there.
    fn store(&self, plan: &mut Plan, nights: &Nights) -> Result<(PathBuf, Lock)> {
        if let (Some(archive), None) = (nights.target(), &self.store) {
            let (manifest, label) =
                (CampaignManifest::of_plan(plan), nights.label().unwrap_or_default());
            let (dir, lock, first) = archive.begin(&manifest, self.seed_from.is_some(), label)?;
            plan.first = first;
            return Ok((dir, lock));
        }
        let draws_seed = self.seed_from.is_none() && self.shard == Shard::WHOLE;
        let dir =
            self.store.clone().map_or_else(|| usual_store(plan, nights.label(), draws_seed), Ok)?;
        if draws_seed {
            plan.first = stored_seed(&dir).map_or_else(default_seed, Ok)?;
        }
        CampaignStore::refuse_foreign_files(&dir, &plan.workloads)?;
        let lock = lock_store(&dir)?;
        // A store without its parameters could pass off the runs of any campaign as runs of this one.
        ensure_manifest(&dir, "choose another --store")?;
        Ok((dir, lock))
    }

    fn workloads(&self, tests: &[Resolved]) -> (Vec<Workload>, Vec<Origin>) {
        self.requests.iter().zip(tests).map(|(request, test)| self.varied(request, test)).unzip()
    }

    /// Prints what each workload would do.
    pub fn dry_run(
        &self,
        tests: &[Resolved],
        print: &dyn Fn(&str) -> io::Result<()>,
    ) -> Result<()> {
        let plan = self.plan(self.workloads(tests).0)?;
        for (mut workload, test) in plan.workloads.clone().into_iter().zip(tests) {
            workload.clients.time_limit = self.run_time.unwrap_or(workload.clients.time_limit);
            if workload.existing().is_some() {
                dry_run(&workload, most_runs(self, &plan, &workload), print)?;
            } else {
                let mut text = outline::text(&plan, &workload, self.time, &self.choices(""))?;
                if let Some(settings) = requirement::durable_settings(test, &workload) {
                    entry(&mut text, "assumes", &settings);
                }
                print(&text)?;
            }
        }
        Ok(())
    }

    /// Runs the trials that are not in the store yet, and stores the result of all. The lock keeps other jobs from that store.
    pub fn night(&self, tests: &[Resolved], nights: &Nights) -> Result<(Reported, Lock)> {
        night(self, tests, nights)
    }

    fn choices(&self, label: &str) -> Choices {
        Choices {
            activities: self.activity.clone(),
            has_one_cluster: self.jobs == Some(1),
            label: label.to_owned(),
        }
    }

    fn jobs(&self) -> usize {
        let cores = || available_parallelism().map_or(1, usize::from);
        self.jobs.map_or_else(cores, usize::from)
    }
}

/// What a stored workload no longer says.
struct Origin {
    /// The stem of its file.
    file: Option<String>,
    caveats: Caveats,
    /// The faults that it named, and that this machine cannot inject.
    left_out: Vec<Impossible>,
}

impl Origin {
    /// Also takes those faults out of the workload.
    fn of(workload: &mut Workload, path: Option<&Path>) -> Self {
        let left_out = leave_out_impossible_faults(workload);
        let is_drawn = workload.varied.contains(&Aspect::Faults);
        let mut caveats = workload.caveats();
        for Impossible { kind, needs } in
            if is_drawn { impossible_faults(workload) } else { left_out.clone() }
        {
            caveats.not_tested.push(format!("the fault {kind}, which needs {needs}"));
        }
        let file = path.and_then(Path::file_stem).map(|stem| stem.to_string_lossy().into_owned());
        Self { file, caveats, left_out }
    }

    fn add_to(self, about: &mut About, workload: &Workload, ops: u64) {
        let mut profile = Profile::of(workload, self.file.as_deref(), ops);
        profile.left_out = self.left_out.iter().map(|fault| fault.kind.to_owned()).collect();
        about.profiles.insert(workload.name.clone(), profile);
        about.caveats.insert(workload.name.clone(), self.caveats);
    }
}

fn ensure_room(args: &Torture, plan: &Plan, is_real: bool) -> Result<()> {
    for workload in &plan.workloads {
        crate::prepare::fit::require_room(workload, most_runs(args, plan, workload))?;
    }
    if is_real { Ok(()) } else { crate::prepare::room::ensure_for_jobs(args.jobs()) }
}

fn night(args: &Torture, tests: &[Resolved], nights: &Nights) -> Result<(Reported, Lock)> {
    let (workloads, origins) = args.workloads(tests);
    let mut plan = args.plan(workloads)?;
    let (real, quiet) = (args.live(&mut plan)?, args.is_quiet);
    ensure_room(args, &plan, real.is_some())?;

    let calibration =
        args.calibration.as_deref().map(Power::read).transpose().context("--calibration")?;
    let mut suite = Suite::of_folder(args.regressions.as_deref(), &plan.workloads, args.jobs)?;
    let (interrupt, begun) = (Interrupt::listen()?, Instant::now());

    nights.make_room(args.store.as_slice())?;
    let (dir, lock) = args.store(&mut plan, nights)?;
    let mut about = labelled(&dir, nights)?;
    for (origin, workload) in origins.into_iter().zip(&plan.workloads) {
        origin.add_to(&mut about, workload, plan.ops);
    }
    for (test, workload) in tests.iter().zip(&plan.workloads) {
        about.shortfalls.remove(&workload.name);
        about.shortfalls.extend(
            test.missed
                .as_ref()
                .map(|(_, shortfall)| (workload.name.clone(), shortfall.why().to_owned())),
        );
    }
    let (mut store, rows) = reopen(&dir, &plan, &about)?;
    let is_repeated =
        plan.trial_count().is_some_and(|count| count > 0 && rows.len() as u64 >= count);
    nights.recover(interrupt, args.time.map(Duration::from_nanos), quiet)?;
    if let Some(archive) = nights.archive.as_ref().filter(|_| real.is_some()) {
        torture::real::pass_on_schedules(archive.dir(), &dir)?;
    }

    let (choices, misses_requirement) = (args.choices(&about.label), !about.shortfalls.is_empty());
    let trials = Trials { args, plan: &plan, real, choices, misses_requirement, interrupt, begun };
    if args.shard.number == 1 {
        suite.add_archive(nights, &plan)?;
        trials.run_regression_tests(&mut suite, &dir)?;
    }
    let (ran, stop) = trials.run(&mut store, rows);
    let (stored, mut unsaved) = (StoredRows::read(&dir)?, Unsaved::default());
    let (tally, time) = despite_full_disk(ran, &plan, &stored, &mut unsaved)?;
    if stop != Some(Stop::Interrupted) && unsaved.is_empty() {
        unsaved.note(store.end());
    }

    let missing = stored.lost().or_else(|| trials.missing(&store, &stored, &tally, stop));
    let power = calibration.map_or_else(Vec::new, |calibration| power(&calibration, &plan, &tally));
    about.seconds += begun.elapsed().as_secs_f64();
    unsaved.note(about.save(&dir));
    let (workloads, failed) = (plan.workloads.clone(), torture::failures(stored.rows));
    let campaign =
        Campaign { dir, manifest: store.manifest().clone(), workloads, tally, failed, missing };
    let is_interrupted = stop == Some(Stop::Interrupted);
    let mut outcome = Outcome::new(campaign, store, is_interrupted);
    (outcome.power, outcome.time, outcome.unsaved, outcome.is_repeated) =
        (power, time, unsaved, is_repeated);
    outcome.required = tests
        .last()
        .and_then(|test| test.stated.as_ref())
        .map(quorate_output::report::Required::of);
    outcome.tests = tests.to_vec();
    outcome.store_verdict(nights, &args.ci)?;
    extra::attempt("shrinking", || {
        trials.shrink_real_failures(&outcome.store, &outcome.campaign.tally)
    });
    Ok((outcome.conclude(nights, (interrupt, trials.last_deadline()), quiet)?, lock))
}

/// The most runs that the campaign can make, if all are as long as those of this workload.
fn most_runs(args: &Torture, plan: &Plan, workload: &Workload) -> u64 {
    let in_time = args.time.map(|time| time.div_ceil(workload.clients.time_limit.max(1)));
    plan.trial_count().into_iter().chain(in_time).min().unwrap_or(1)
}

/// The description of the store in `dir`, with tonight's label. Runs with different labels must not share a store.
fn labelled(dir: &Path, nights: &Nights) -> Result<About> {
    let about = About::of(dir)?;
    if let Some(label) =
        nights.label().filter(|label| !about.label.is_empty() && *label != about.label)
    {
        bail!(
            "{} has runs with the label {}, not {label}; expected another --store",
            dir.display(),
            about.label
        );
    }
    Ok(nights.labelled(about))
}

/// Opens the store in `dir` for further trials, and returns those that it has.
fn reopen(dir: &Path, plan: &Plan, about: &About) -> Result<(CampaignStore, Vec<Row>)> {
    let (store, rows) =
        CampaignStore::salvage(dir, &CampaignManifest::of_plan(plan), &plan.workloads)?;
    Night::reopen(dir)?;
    about.save(dir)?;
    Ok((store, rows))
}

/// How likely these runs were to catch bugs.
fn power(calibration: &Power, plan: &Plan, tally: &Tally) -> Vec<String> {
    let runs = tally.trials / plan.workloads.len() as u64;
    let quote = |workload: &Workload| detection_power(calibration, &workload.name, plan.ops, runs);
    plan.workloads.iter().flat_map(quote).collect()
}
