//! `quorate run`: one test of a request.

pub mod ended;
mod watch;

use std::path::PathBuf;
use std::sync::mpsc::channel;

use anyhow::{Context as _, Error, Result};
use quorate_checker::{Budget, Verdict};
use quorate_harness::nemesis::WaitFor;
use quorate_harness::support::rng::Seed;
use quorate_harness::support::time::Nanos;
use quorate_harness::support::warnings::warn;
use quorate_harness::world::WorldKind;
use quorate_nodes::network::remote::RemoteSettings;
use quorate_nodes::started::power::enter_own_mounts;
use quorate_nodes::world::RunPaths;
use quorate_output::report::TraceBuilder;
use quorate_platform::memory::{Limit, Memory};
use quorate_run::life::{Life, Options, Outcome};
use quorate_run::probe::experiments::with_disjoint_quorums;
use quorate_run::runner::bounds::{Bounds, ensure_runbook_ends};
use quorate_run::store::{RunDir, RunInfo};
use quorate_workload::{Target, Workload};

use crate::interrupt::Interrupt;
use crate::prepare::fit::require_room;
use crate::prepare::room::ensure_for_run;
use crate::prepare::worlds::{check_hosts, enter_namespace_of_user, reject_unsupported, world_of};
use crate::prepare::{default_seed, this_program};
use crate::request::Request;
use crate::request::database::refuse_lists;
use crate::request::resolve::Resolved;
use crate::run::ended::Ended;
use crate::run::watch::Watch;

/// More operations than any run has time for.
const OPS_UNLIMITED: i64 = 1_000_000_000;

/// One run. Each field but the request is the option of the same name.
#[derive(Debug, Clone)]
pub struct SingleRun {
    pub request: Request,
    pub ops: Option<i64>,
    pub duration: Option<Nanos>,
    pub time_limit: Option<Nanos>,
    pub seed: Option<Seed>,
    pub world: Option<WorldKind>,
    pub hosts: Vec<String>,
    pub ssh_config: Option<PathBuf>,
    pub store: PathBuf,
    pub until_violation: bool,
    pub record_only: bool,
    pub budget: Budget,
    pub is_quiet: bool,
}

impl SingleRun {
    /// The hosts of remote nodes, if any.
    fn remote(&self) -> Option<RemoteSettings> {
        let (hosts, config) = (self.hosts.clone(), self.ssh_config.clone());
        (!hosts.is_empty()).then_some(RemoteSettings { hosts, config })
    }

    fn is_simulated(&self) -> bool {
        !self.request.is_real() && self.world.unwrap_or_default() == WorldKind::Sim
    }

    /// The limit of each phase, in the time of its world. Real time says nothing about a simulated phase.
    fn phase_limit(&self) -> Option<Nanos> {
        self.time_limit.filter(|_| !self.is_simulated()).or(self.duration)
    }

    fn bounds<'w>(&self, workload: &'w Workload) -> Bounds<'w> {
        let room = if self.record_only { None } else { Memory::now().tightest().map(Limit::room) };
        let bounds = Bounds::new(workload, room, self.phase_limit());
        if bounds.forbids_settling() {
            warn("`clients.settle` is longer than the run may take, so it cannot pass");
        }
        bounds
    }

    /// Its test, if the options fit together.
    pub fn resolve(&self) -> Result<Resolved> {
        if self.record_only && !self.until_violation && self.request.expect.is_some() {
            warn(
                "--expect is only stored, since --record-only checks nothing without --until-violation",
            );
        }
        if self.record_only && self.budget != Budget::GENEROUS {
            warn("--budget has no effect with --record-only");
        }
        let mut request = self.request.clone();
        request.load.ops = self.ops.or(self.duration.map(|_| OPS_UNLIMITED));
        request.load.time_limit = if self.is_simulated() {
            self.duration
        } else {
            self.duration.into_iter().chain(self.time_limit).min()
        };
        let mut test = request.test(self.world)?;
        let workload = &mut test.workload;
        // Whoever allows hours for many operations does not want the usual minute of virtual time to end them.
        if let Some(limit) =
            self.time_limit.filter(|_| self.is_simulated() && self.duration.is_none())
        {
            workload.clients.time_limit = workload.clients.time_limit.max(limit);
        }
        if request.file.is_none() && request.faults.nemesis.is_none() {
            let_faults_take_turns(workload);
        }
        if test.stated.as_ref().is_some_and(|required| required.durability) {
            workload.require_durability();
        }
        let of_server = workload.real().filter(|_| workload.own_server().is_some());
        refuse_lists(of_server.into_iter().flat_map(|real| &real.spec().settings))?;
        world_of(self.world, workload)?;
        if self.until_violation {
            workload.need_registers("--until-violation")?;
        }
        ensure_runbook_ends(workload).map_err(Error::msg)?;
        Ok(test)
    }

    /// Runs its test, and checks the history.
    pub fn run(&self, mut test: Resolved) -> Result<(Ended<'_>, Outcome, TraceBuilder)> {
        let seed = self.seed.or(test.seed).map_or_else(default_seed, Ok)?;
        let world = world_of(self.world, &test.workload)?;
        test.workload.ensure_runnable().map_err(Error::msg)?;
        prepare_machine(self, &test.workload, seed, world)?;
        require_room(&test.workload, 1)?;
        let interrupt = Interrupt::listen()?;
        let info = RunInfo { hosts: self.hosts.clone(), ..RunInfo::begin(world, seed) };
        let dir = RunDir::create(&self.store, &test.workload.name_of_runs(), &info)?;
        let mut performed = perform(self, &test, (&dir, &info), interrupt)?;
        // What theory predicts must not depend on the seed. The same seed repeats the run, which then goes on.
        if let Outcome::Checked(checked) = &performed.outcome
            && checked.judged.verdict == Verdict::Valid
            && !checked.was_stopped
            && world == WorldKind::Sim
            && let Some(longer) = with_disjoint_quorums(&test.workload)
        {
            test.workload = longer;
            performed = perform(self, &test, (&dir, &info), interrupt)?;
        }
        let Performed { outcome, trace, was_interrupted } = performed;
        Ok((Ended { args: self, test, dir, info, was_interrupted }, outcome, trace))
    }
}

struct Performed {
    outcome: Outcome,
    trace: TraceBuilder,
    was_interrupted: bool,
}

fn perform(
    args: &SingleRun,
    test: &Resolved,
    (dir, info): (&RunDir, &RunInfo),
    interrupt: Interrupt,
) -> Result<Performed> {
    let workload = &test.workload;
    let paths = RunPaths {
        remote: args.remote(),
        cancel: interrupt.cancel(),
        ..RunPaths::new(this_program(), dir.path().to_owned())
    };
    let (mut trace, (sender, notices)) = (TraceBuilder::new(), channel());
    let options = Options {
        required: test.stated.as_ref(),
        shortfall: test.missed.as_ref().map(|(_, shortfall)| shortfall),
        slot: None,
        until_violation: args.until_violation,
        is_impatient: true,
        is_one_of_many: false,
        record_only: args.record_only,
        bounds: Some(args.bounds(workload)),
        // Only these runs take their length from the cluster, so the user cannot know it.
        notices: (workload.target.is_existing()
            || workload.is_real() && workload.runbook.is_some())
        .then_some(sender),
        on_event: Some(&mut |event| trace.push(event)),
    };
    let mut watch = Watch::begin(args, (workload, info.world), interrupt, notices);
    let outcome = Life { workload, dir, info: info.clone(), paths, options }.run(&mut watch);
    let was_interrupted = watch.end();
    Ok(Performed { outcome: outcome?, trace, was_interrupted })
}

/// Makes sure that this machine can run the workload, before any file is written.
fn prepare_machine(
    args: &SingleRun,
    workload: &Workload,
    seed: Seed,
    world: WorldKind,
) -> Result<()> {
    enter_namespace_of_user(workload, Some(world))?;
    if let Target::Installed(choice) = &workload.target {
        choice.find()?;
    }
    if world != WorldKind::Sim {
        reject_unsupported(workload, world)?;
    }
    check_hosts(&args.hosts, world, workload)?;
    // A violation may end the run at any time, and so may the real time of a simulation.
    let may_end_early = args.until_violation
        || world == WorldKind::Sim
            && args.time_limit.is_some_and(|limit| limit < workload.clients.time_limit);
    if !args.record_only && !may_end_early {
        ensure_for_run(workload, seed, world)?;
    }
    if matches!(&workload.target, Target::Installed(_))
        && workload.hazards_to_prepare().lost_unsynced
    {
        enter_own_mounts()
            .context("power failures and full disks need root, and a mount namespace")?;
    }
    crate::prepare::reach::announce_own(workload, &args.hosts);
    Ok(())
}

/// Lets each usual fault of servers that Quorate starts begin soon after the cluster serves again. Side by side, most
/// partitions would fall on nodes that are down, and most operations would succeed between the faults.
fn let_faults_take_turns(workload: &mut Workload) {
    if matches!(workload.target, Target::Installed(_)) && workload.nemesis.len() > 1 {
        for fault in &mut workload.nemesis {
            fault.directions.wait_for = Some(WaitFor::Service);
            fault.interval /= 4;
        }
    }
}
