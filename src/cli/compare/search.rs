//! The comparison with which `quorate recommend` measures a real cluster.

use anyhow::Result;
use clap::Args;

use super::load::{LoadArgs, TrafficArgs};
use super::{CompareArgs, ReportArgs, compare, parsed};
use crate::cli::Exit;
use crate::cli::connect::TlsArgs;
use crate::cli::fit::AllowFullArgs;
use crate::cli::recommend::RecommendArgs;
use crate::cli::requirements::model;

/// The options of `recommend` that it shares with `compare`.
#[derive(Debug, Clone, Args)]
pub(in crate::cli) struct MeasuringArgs {
    /// Start the installed database on this machine, and measure its levels instead of simulating them.
    #[arg(long, requires = "system", conflicts_with_all = ["nemesis", "deployment"])]
    measure: bool,
    /// Measure the levels of a cluster that already runs, on test data that is removed afterwards.
    #[arg(long, value_name = "URL", conflicts_with_all = ["system", "measure", "nemesis", "deployment"])]
    connect: Option<String>,
    /// With --connect: print what would be measured, and whether the load fits. It writes nothing.
    #[arg(long, requires = "connect", conflicts_with = "json")]
    dry_run: bool,
    #[command(flatten)]
    pub(in crate::cli) tls: TlsArgs,
    #[command(flatten)]
    pub(in crate::cli) allow_full: AllowFullArgs,
    #[command(flatten)]
    pub(in crate::cli) traffic: TrafficArgs,
}

impl MeasuringArgs {
    pub(in crate::cli) fn is_real(&self) -> bool {
        self.measure || self.connect.is_some()
    }
}

/// Compares the levels that theory does not rule out.
pub(in crate::cli) fn measure_levels(args: RecommendArgs) -> Result<Exit> {
    let RecommendArgs {
        system,
        nodes,
        time_limit,
        html,
        ci,
        output,
        mut database,
        requirements,
        measuring,
        ..
    } = args;
    let MeasuringArgs { connect, dry_run, tls, allow_full, traffic, .. } = measuring;
    for level in [&mut database.read, &mut database.write] {
        level.get_or_insert_with(|| "every".to_owned());
    }
    let (load, mut safety) =
        (LoadArgs::of_requirements(traffic, &requirements), requirements.safety);
    safety.consistency = safety.consistency.or(model("linearizable").ok());
    let sizes: String = nodes.iter().flat_map(|count| [" --n ", count]).collect();
    compare(&CompareArgs {
        system: system.map(|name| crate::cli::vocabulary::real_name(&name).unwrap_or(name)),
        connect,
        dry_run,
        tls,
        allow_full,
        database,
        load,
        safety,
        ci,
        output,
        latencies: requirements.latencies,
        seed: requirements.seed,
        rounds: Some(requirements.rounds),
        time: time_limit,
        reports: ReportArgs { html, ..parsed("")? },
        is_search: true,
        ..parsed(&sizes)?
    })
}
