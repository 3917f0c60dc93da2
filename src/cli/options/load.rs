//! The options for the load of a comparison.

use clap::Args;
use quorate_commands::comparison::load::{LoadOptions, PRELOAD_MOST, RATES, Traffic, Ycsb};
use quorate_commands::request::wanted::share;
use quorate_compare::Rates;
use quorate_databases::driver::VALUE_SIZE_MAX;
use quorate_harness::generator::KeyDistribution;
use quorate_harness::support::time::{Nanos, parse_duration};
use quorate_workload::guarantee::{LatencyLimit, Wanted};

use crate::cli::options::number::{number, number_in, rate};
use crate::cli::options::requirements::given_percentile;

#[derive(Debug, Clone, Default, PartialEq, Args)]
pub(in crate::cli) struct LoadArgs {
    #[command(flatten)]
    pub(in crate::cli) traffic: TrafficArgs,
    /// Double the rate until each configuration is saturated, and find the highest that it sustains.
    #[arg(long)]
    sweep: bool,
    /// Maximum latency in each outage that you name, such as 20ms or read=20ms,write=250ms. With --sweep, the highest rate
    /// within it is found.
    #[arg(long, value_name = "TIME")]
    max_latency: Option<LatencyLimit>,
    /// Longest time without a successful write in a failover, such as 3s. It implies --nemesis leader-killed,leader-cut-off.
    #[arg(long, value_name = "TIME", value_parser = parse_duration)]
    max_downtime: Option<Nanos>,
    /// The percentile that --max-latency applies to.
    #[arg(long, value_name = "PERCENT", default_value_t = 99.0, value_parser = percentile, requires = "max_latency")]
    percentile: f64,
    /// Use only the nodes of this data centre or zone.
    #[arg(long, value_name = "NAME")]
    pub(in crate::cli) clients_in: Option<String>,
}

impl LoadArgs {
    /// These requirements, with the limit and the clients of these options.
    pub(in crate::cli) fn add_to(&self, wanted: Wanted) -> Wanted {
        Wanted {
            max_latency: self.max_latency,
            max_downtime: self.max_downtime,
            percentile: given_percentile(self.percentile),
            clients_in: self.clients_in.clone(),
            ..wanted
        }
    }

    pub(in crate::cli) fn plain(&self, wanted: &Wanted) -> LoadOptions {
        LoadOptions::new(self.traffic.plain(), self.sweep, wanted)
    }
}

// The operations of the clients, which `recommend` takes as well.
#[derive(Debug, Clone, Default, PartialEq, Args)]
pub(in crate::cli) struct TrafficArgs {
    /// Operations per second: one rate, a list such as 100,1k, or a sweep such as 100..20k (default: 100 on a cluster
    /// that already runs, 200 with --system, 500 or less if simulated).
    #[arg(long, value_name = "PER_SECOND", value_parser = rates, allow_negative_numbers = true)]
    rate: Option<Rates>,
    /// A workload of YCSB, with its skew on 1000 keys, and updates of 100 bytes.
    #[arg(long, value_enum, value_name = "WORKLOAD", ignore_case = true)]
    ycsb: Option<Ycsb>,
    /// Share of reads among the operations (default: 0.5).
    #[arg(id = "share_of_reads", long = "read-fraction", value_name = "SHARE", value_parser = share)]
    reads: Option<f64>,
    /// Number of keys (default: 5 if simulated; 10 on a real system, and 1000 with several rates).
    #[arg(long, value_name = "COUNT", value_parser = number::<i64>)]
    keys: Option<i64>,
    /// How often each key is used (default: uniform).
    #[arg(long, value_enum)]
    distribution: Option<KeyDistribution>,
    /// Size of the values on a real system, such as 100 or 4k (default: only a number).
    #[arg(long, value_name = "BYTES", value_parser = number_in(0_u32..=VALUE_SIZE_MAX as u32))]
    value_size: Option<u32>,
    /// Number of connections, spread over the nodes (default: as many as the rate needs).
    #[arg(long, value_name = "COUNT", value_parser = number_in(1_u32..=100_000))]
    clients: Option<u32>,
    /// Number of measured operations of a configuration in each round (default: at least 1000 if simulated).
    #[arg(long, value_name = "COUNT", value_parser = number::<i64>)]
    ops: Option<i64>,
    /// Their duration instead (default on a real system: 5s).
    #[arg(long, value_name = "TIME", value_parser = parse_duration, conflicts_with = "ops")]
    duration: Option<Nanos>,
    /// Unmeasured load before each run (default: 1s on a real system, else a tenth of the run).
    #[arg(long, value_name = "TIME", value_parser = parse_duration)]
    warm_up: Option<Nanos>,
    /// Threads of the clients of a real system (default: one, and more if that is too slow).
    #[arg(long, value_name = "COUNT", value_parser = number_in(1_u16..=1024))]
    threads: Option<u16>,
    /// Number of keys, such as 1M, that a real system gets once before all rows. It is also the default of --keys.
    #[arg(long, value_name = "COUNT", value_parser = number_in(1_u32..=PRELOAD_MOST))]
    preload: Option<u32>,
    /// Writes per second while preloading (default: 5k on a cluster that already runs, otherwise no limit).
    #[arg(long, value_name = "PER_SECOND", value_parser = number_in(1_u32..=10_000_000), requires = "preload")]
    preload_rate: Option<u32>,
    /// Send each operation to a replica of its key, as the drivers of Cassandra do.
    #[arg(long)]
    token_aware: bool,
    /// Let the clients of a node share one connection, as the drivers of Cassandra do. --clients then counts requests in flight.
    #[arg(long)]
    multiplex: bool,
}

impl TrafficArgs {
    pub(in crate::cli) fn plain(&self) -> Traffic {
        Traffic {
            rate: self.rate.clone(),
            ycsb: self.ycsb,
            reads: self.reads,
            keys: self.keys,
            distribution: self.distribution,
            value_size: self.value_size,
            clients: self.clients,
            ops: self.ops,
            duration: self.duration,
            warm_up: self.warm_up,
            threads: self.threads,
            preload: self.preload,
            preload_rate: self.preload_rate,
            token_aware: self.token_aware,
            multiplex: self.multiplex,
        }
    }
}

// The part of these that `explain` takes for its simulation.
#[derive(Debug, Clone, Args)]
pub(in crate::cli) struct SimulatedTrafficArgs {
    /// Simulated operations per second (default: 500 or less).
    #[arg(long, value_name = "PER_SECOND", value_parser = rates, allow_negative_numbers = true)]
    rate: Option<Rates>,
    /// Number of simulated keys (default: 5).
    #[arg(long, value_name = "COUNT", value_parser = number::<i64>)]
    keys: Option<i64>,
    /// How often each key is used (default: uniform).
    #[arg(long, value_enum)]
    distribution: Option<KeyDistribution>,
    /// Number of simulated operations in each round (default: 1000).
    #[arg(long, value_name = "COUNT", value_parser = number::<i64>)]
    ops: Option<i64>,
}

impl SimulatedTrafficArgs {
    pub(in crate::cli) fn plain(&self) -> Traffic {
        let Self { rate, keys, distribution, ops } = self.clone();
        Traffic { rate, keys, distribution, ops, ..Traffic::default() }
    }
}

fn rates(text: &str) -> Result<Rates, String> {
    let one = |text: &str| {
        let rate = Some(rate(text.trim())?).filter(|rate| RATES.contains(rate));
        rate.ok_or_else(|| {
            format!("expected {} to {} operations per second", RATES.start(), RATES.end())
        })
    };
    if let Some((from, to)) = text.split_once("..") {
        let (from, to) = (one(from)?, one(to)?);
        let sweep = (from < to).then_some(Rates::Sweep { from: Some(from), to });
        return sweep
            .ok_or_else(|| "expected a lower rate and a higher one, such as 100..20k".to_owned());
    }
    let mut rates = text.split(',').map(one).collect::<Result<Vec<f64>, String>>()?;
    rates.sort_by(f64::total_cmp);
    rates.dedup();
    Ok(Rates::These(rates))
}

/// A lower one would be a share that was taken for a percentage.
fn percentile(text: &str) -> Result<f64, &'static str> {
    text.parse()
        .ok()
        .filter(|percent| (50.0..=100.0).contains(percent))
        .ok_or("expected 50 to 100, such as 99.9")
}
