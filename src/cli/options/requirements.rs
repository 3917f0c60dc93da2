//! Requirements as options.

use std::path::PathBuf;

use anyhow::Result;
use clap::Args;
use quorate_commands::comparison::candidates::Simulation;
use quorate_commands::request::faults::Faults;
use quorate_commands::request::wanted::share;
use quorate_commands::request::{Cluster, Request};
use quorate_harness::support::rng::Seed;
use quorate_workload::guarantee::{LatencyLimit, Wanted, required_model};

use super::number::{number, number_in};
use crate::cli::options::named::add_named;
use crate::cli::output::OutputArgs;

/// The requirements on durability and availability, which every command takes.
#[derive(Debug, Clone, Args)]
pub(in crate::cli) struct ToleranceArgs {
    /// Accept settings with which a failover, or the loss of one disk, can lose acknowledged writes.
    #[arg(long)]
    pub(in crate::cli) may_lose_writes: bool,
    /// Number of nodes that may fail without stopping reads or writes (default: 1, or 0 with fewer than
    /// three replicas; explain only judges what is given).
    #[arg(long, value_name = "COUNT", value_parser = number::<u16>)]
    pub(in crate::cli) failures: Option<u16>,
    /// Reads and writes must also go on while any one rack is down.
    #[arg(long)]
    lose_rack: bool,
    /// Reads and writes must also go on while any one data centre or region is down.
    #[arg(long)]
    lose_data_centre: bool,
}

/// The requirements that mean the same for `compare`.
#[derive(Debug, Clone, Args)]
pub(in crate::cli) struct SafetyArgs {
    /// The weakest acceptable guarantee: linearizable, regular, weakly-regular (no stale reads), sequential, eventual,
    /// none, or another model of `quorate check` (default of recommend and compare: that of the database's usual safe setting).
    #[arg(long, value_name = "MODEL", value_parser = model_name)]
    pub(in crate::cli) consistency: Option<String>,
    #[command(flatten)]
    pub(in crate::cli) tolerance: ToleranceArgs,
    /// Maximum share of stale reads, also in each outage that you name, such as 0.01.
    #[arg(long, value_name = "SHARE", value_parser = share)]
    max_stale: Option<f64>,
}

#[derive(Debug, Clone, Args)]
pub(in crate::cli) struct RequirementArgs {
    #[command(flatten)]
    pub(in crate::cli) safety: SafetyArgs,
    /// Maximum simulated latency in each outage that you name, such as 20ms or read=20ms,write=250ms.
    #[arg(long, value_name = "TIME")]
    pub(in crate::cli) max_latency: Option<LatencyLimit>,
    /// The percentile that --max-latency applies to.
    #[arg(long, value_name = "PERCENT", default_value_t = 99.0)]
    pub(in crate::cli) percentile: f64,
    /// The data centre of all clients, or their zone in --latencies (default: clients are everywhere).
    #[arg(long, value_name = "NAME")]
    pub(in crate::cli) clients_in: Option<String>,
    /// CSV file of measured round-trip times, as written by `quorate measure`. One time, such as 40ms, is the distance between data centres.
    #[arg(long, value_name = "FILE")]
    pub(in crate::cli) latencies: Option<PathBuf>,
    /// Seed of the first simulated round.
    #[arg(long, default_value = "1")]
    pub(in crate::cli) seed: Seed,
    /// Number of simulated rounds; fewer once all estimates are precise enough, and more for settings that are undecided.
    #[arg(long, value_name = "COUNT", default_value_t = 5, value_parser = number_in(1_u32..=100_000))]
    pub(in crate::cli) rounds: u32,
}

/// Checks the name of a consistency model for registers.
pub(in crate::cli) fn model_name(name: &str) -> Result<String, String> {
    required_model(name).map(|_| name.trim().to_owned())
}

impl ToleranceArgs {
    pub(in crate::cli) fn wanted(&self) -> Wanted {
        let Self { may_lose_writes, failures, lose_rack, lose_data_centre } = *self;
        Wanted { may_lose_writes, failures, lose_rack, lose_data_centre, ..Wanted::default() }
    }
}

impl SafetyArgs {
    pub(in crate::cli) fn wanted(&self) -> Wanted {
        Wanted {
            consistency: self.consistency.clone(),
            max_stale: self.max_stale,
            ..self.tolerance.wanted()
        }
    }
}

/// The percentile of the option, unless it is the default, which a file may replace.
pub(in crate::cli) fn given_percentile(percentile: f64) -> Option<f64> {
    Some(percentile).filter(|percentile| percentile.total_cmp(&99.0).is_ne())
}

impl RequirementArgs {
    /// The request of a command that theory answers. `name` is a database, a deployment or a workload.
    pub(in crate::cli) fn request(
        &self,
        name: Option<&str>,
        cluster: Cluster,
        nemesis: Option<Vec<String>>,
    ) -> Result<Request> {
        let mut request = Request {
            cluster: Cluster { latencies: self.latencies.clone(), ..cluster },
            faults: Faults { nemesis, commands: None },
            wanted: Wanted {
                max_latency: self.max_latency,
                percentile: given_percentile(self.percentile),
                clients_in: self.clients_in.clone(),
                ..self.safety.wanted()
            },
            ..Request::default()
        };
        if let Some(name) = name {
            add_named(&mut request, name)?;
        }
        Ok(request.with_requirements_of_files())
    }

    pub(in crate::cli) fn simulation(&self, output: OutputArgs) -> Simulation {
        Simulation { seed: self.seed, rounds: self.rounds, is_quiet: output.hides_progress() }
    }
}
