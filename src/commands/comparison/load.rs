//! The load of a comparison.

use anyhow::{Context, Result, bail};
use clap::ValueEnum;
use quorate_compare::{Benchmark, Length, Objective, Preload, Rates, Row};
use quorate_databases::driver::Existing;
use quorate_harness::generator::{KeyDistribution, Mix, Shape};
use quorate_harness::protocol::Object;
use quorate_harness::support::time::Nanos;
use quorate_harness::support::warnings::warn;
use quorate_harness::support::wording::list;
use quorate_workload::guarantee::Wanted;
use quorate_workload::{File, Overrides};

use super::simulated::resolve;

pub const RATES: std::ops::RangeInclusive<f64> = 0.001..=10_000_000.0;
/// The sum of the weights of reads and writes. A workload file, as a violation is saved with, allows no larger weight.
const WEIGHTS: u32 = 1000;
/// The keys of YCSB's workloads, and the bytes of the one field that an update writes.
const YCSB_KEYS: i64 = 1000;
const YCSB_BYTES: usize = 100;
/// The keys of a real system: few, so that reads meet writes, or in a sweep many, so that writes do not wait for locks.
const REAL_KEYS: [u32; 2] = [10, 1000];
/// Each log or queue is a topic of its own, and each run has new ones.
const TOPICS: u32 = 3;
const TOPICS_MOST: u32 = 64;
pub const PRELOAD_MOST: u32 = 500_000_000;
/// The most bytes of all preloaded values.
const PRELOAD_BYTES_MOST: u64 = 1_000_000_000_000;
/// The longest time that the rate of a preload may imply, as for every duration.
const PRELOAD_DAYS_MOST: u64 = 30;
/// The most keys of a workload.
const KEYS_MOST: u32 = 10_000_000;
/// Others may use a cluster that already runs.
const PRELOAD_RATE: u32 = 5000;

/// The load of a comparison, and the limit that it is held to.
#[derive(Debug, Clone, Default, PartialEq)]
pub struct LoadOptions {
    traffic: Traffic,
    sweep: bool,
    objective: Option<Objective>,
    pub clients_in: Option<String>,
}

/// The operations of the clients. Each field is the option of the same name.
#[derive(Debug, Clone, Default, PartialEq)]
pub struct Traffic {
    pub rate: Option<Rates>,
    pub ycsb: Option<Ycsb>,
    pub reads: Option<f64>,
    pub keys: Option<i64>,
    pub distribution: Option<KeyDistribution>,
    pub value_size: Option<u32>,
    pub clients: Option<u32>,
    pub ops: Option<i64>,
    pub duration: Option<Nanos>,
    pub warm_up: Option<Nanos>,
    pub threads: Option<u16>,
    pub preload: Option<u32>,
    pub preload_rate: Option<u32>,
    pub token_aware: bool,
    pub multiplex: bool,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, ValueEnum)]
pub enum Ycsb {
    /// Half reads, half updates.
    A,
    /// 95 % reads.
    B,
    /// Only reads.
    C,
    /// Half reads, half read-modify-writes.
    F,
}

impl Traffic {
    /// The share of reads, if an option gives it.
    pub fn reads(&self) -> Option<f64> {
        self.reads.or(self.ycsb.map(|workload| match workload {
            Ycsb::A | Ycsb::F => 0.5,
            Ycsb::B => 0.95,
            Ycsb::C => 1.0,
        }))
    }

    fn keys(&self) -> Option<i64> {
        self.keys.or(self.preload.map(|keys| keys.min(KEYS_MOST).into()))
    }

    /// Gives the simulation of a recommendation this load. Its rows already have the share of reads.
    pub fn simulate(&self, plan: &mut Benchmark) -> Result<()> {
        let load = LoadOptions {
            traffic: self.clone(),
            objective: plan.objective,
            ..LoadOptions::default()
        };
        load.set_up(plan)?;
        if plan.rates.are_several() {
            bail!("--rate has several rates; expected one, or `quorate compare`");
        }
        if self.duration.is_none() {
            plan.length = Length::Operations;
        }
        let checked = resolve(File::standard(), load.overrides())?.clients;
        for row in &mut plan.rows {
            let clients = &mut row.workload.clients;
            clients.registers.keys =
                load.overrides().keys.map_or(clients.registers.keys, |_| checked.registers.keys);
            clients.ops = self.ops.map_or(clients.ops, |_| checked.ops);
            row.connections = self.clients.or(row.connections);
        }
        Ok(())
    }

    /// Gives a benchmark the options that only some real systems have.
    fn set_up_data(&self, plan: &mut Benchmark) -> Result<()> {
        for Row { workload, .. } in &plan.rows {
            let (real, registers) = (workload.real(), workload.clients.registers);
            let is_cassandra = real.is_some_and(|real| real.system.under_load.has_tokens());
            for (option, is_given) in
                [("token-aware", self.token_aware), ("multiplex", self.multiplex)]
            {
                if is_given && !is_cassandra {
                    bail!(
                        "--{option} applies to a real Cassandra or Scylla; expected --system cassandra or --connect"
                    );
                }
            }
            if self.preload.is_some() && real.is_none() {
                bail!(
                    "--preload applies to a real system, since simulated nodes are as fast with any data; expected --keys"
                );
            }
            if self.preload.is_some()
                && (registers.object != Object::Register
                    || registers.mix.cas > 0
                    || real.is_some_and(|real| real.spec().keeps_siblings()))
            {
                bail!(
                    "--preload works neither with logs, queues and siblings, nor with compare-and-sets; expected reads and writes of registers"
                );
            }
        }
        for row in plan.rows.iter_mut().chain(&mut plan.probes) {
            if let Some(real) = row.workload.target.real_mut() {
                real.spec_mut().clients.is_multiplexed = self.multiplex;
            }
        }
        let is_existing = plan.rows.iter().any(|row| row.workload.target.is_existing());
        let rate = self.preload_rate.or(is_existing.then_some(PRELOAD_RATE));
        self.preload.map_or(Ok(()), |keys| check_preload(keys, self.value_size, rate))?;
        let rate = rate.map(f64::from);
        (plan.preload, plan.is_token_aware) =
            (self.preload.map(|keys| Preload { keys, rate }), self.token_aware);
        Ok(())
    }
}

/// Fails if a preload is beyond the limits of size or time.
fn check_preload(keys: u32, value_size: Option<u32>, rate: Option<u32>) -> Result<()> {
    let bytes = u64::from(keys) * u64::from(value_size.unwrap_or(0));
    if bytes > PRELOAD_BYTES_MOST {
        bail!(
            "--preload {keys}: its values take {bytes} bytes; expected at most {PRELOAD_BYTES_MOST}, with fewer keys or a lower --value-size"
        );
    }
    let days = rate.map_or(0, |rate| u64::from(keys).div_ceil(86_400 * u64::from(rate)));
    if days > PRELOAD_DAYS_MOST {
        bail!(
            "--preload {keys}: that takes {days} days; expected at most {PRELOAD_DAYS_MOST} days, with fewer keys or a higher --preload-rate"
        );
    }
    Ok(())
}

impl LoadOptions {
    pub fn new(traffic: Traffic, sweep: bool, wanted: &Wanted) -> Self {
        let objective =
            wanted.max_latency.map(|latency| Objective { latency, quantile: wanted.quantile() });
        Self { traffic, sweep, objective, clients_in: wanted.clients_in.clone() }
    }

    /// The usual load, from the nodes of a zone.
    pub fn in_zone(clients_in: Option<String>) -> Self {
        Self { clients_in, ..Self::default() }
    }

    pub fn overrides(&self) -> Overrides {
        let keys = self.traffic.keys().or(self.traffic.ycsb.map(|_| YCSB_KEYS));
        Overrides { ops: self.traffic.ops, keys, nemesis: Some(Vec::new()), ..Overrides::default() }
    }

    /// The size of values, for a system that can or cannot pad them.
    pub fn value_size(&self, can_pad: bool, whom: &str) -> Result<usize> {
        match (self.traffic.value_size, self.traffic.ycsb) {
            (Some(1..), _) if !can_pad => {
                bail!("--value-size: {whom} only writes numbers; expected no size")
            }
            (Some(size), _) => Ok(size as usize),
            (None, Some(_)) if can_pad => Ok(YCSB_BYTES),
            (None, Some(_)) => {
                warn(&format!("{whom} writes numbers instead of the {YCSB_BYTES} bytes of YCSB"));
                Ok(0)
            }
            (None, None) => Ok(0),
        }
    }

    /// The loads for a cluster that does or does not already run.
    pub fn rates(&self, is_existing: bool) -> Result<Rates> {
        let from = match self.traffic.rate.clone() {
            Some(sweep @ Rates::Sweep { .. }) => return Ok(sweep),
            rates if !self.sweep => return Ok(rates.unwrap_or(Rates::Usual)),
            _ if is_existing => {
                bail!(
                    "--sweep would saturate a cluster that others may use; expected a limit, such as --rate 100..5k"
                )
            }
            Some(Rates::These(rates)) if rates.len() > 1 => {
                bail!("--sweep chooses the rates; expected at most one --rate, the first")
            }
            Some(Rates::These(rates)) => rates.first().copied(),
            Some(Rates::Usual) | None => None,
        };
        Ok(Rates::Sweep { from, to: *RATES.end() })
    }

    /// Gives a row the operations and the clients of these options, and otherwise those of the file.
    pub fn finish(&self, file: &File, mut row: Row) -> Result<Row> {
        let is_real = row.workload.target.is_database();
        let has_rates = self.rates(row.workload.target.is_existing())?.are_several();
        let settings = &mut row.workload.clients.registers;
        // The usual mix depends on the protocol, but all rows must have the same.
        if let Some(reads) = self.traffic.reads().or((!file.has("clients.mix")).then_some(0.5)) {
            let read = (reads * f64::from(WEIGHTS)).round() as u32;
            if [0, WEIGHTS].contains(&read) && reads.fract() > 0.0 {
                bail!(
                    "--read-fraction {reads} is too close to 0 or 1; expected one of these, or 0.001 to 0.999"
                );
            }
            settings.mix = Mix { read, write: WEIGHTS - read, cas: 0 };
        }
        let is_register = settings.object == Object::Register;
        if is_real && self.traffic.keys().is_none() && !file.has("clients.keys") {
            settings.keys = match self.traffic.ycsb {
                _ if !is_register => TOPICS,
                Some(_) => settings.keys,
                None => REAL_KEYS[usize::from(has_rates)],
            };
        }
        if !is_register && settings.keys > TOPICS_MOST {
            bail!(
                "--keys {}: each is a {} of its own; expected at most {TOPICS_MOST}",
                settings.keys,
                settings.object.noun()
            );
        }
        let keeps_clients = file.has("clients.rate") && self.traffic.rate.is_none() && !has_rates;
        row.connections = self.traffic.clients.or(row.connections.filter(|_| keeps_clients));
        let n = row.workload.config.n;
        if let Some(count) = row
            .connections
            .filter(|count| (is_real || self.clients_in.is_some()) && *count < n.into())
        {
            bail!("{count} clients cannot reach {n} nodes; expected --clients {n} or more");
        }
        // Zones are only known once a cluster is discovered.
        let is_known = |existing: &Existing| existing.spec().discovered.is_some();
        // The model of a primary that nothing replaces has one node. The table of outages still has all zones.
        let is_of_table =
            n == 1 && row.site.as_ref().is_some_and(|site| site.topology().has_zones());
        if let Some(name) = self
            .clients_in
            .as_ref()
            .filter(|_| !is_of_table && row.workload.existing().is_none_or(is_known))
        {
            let names: Vec<&str> = row.zones.iter().map(|zone| zone.name.as_str()).collect();
            let zone = row.zones.iter().find(|zone| zone.name == *name).with_context(
                || match names[..] {
                    [] => format!(
                        "--clients-in {name}: needs several data centres, or zones in --latencies"
                    ),
                    _ => format!("--clients-in {name}: expected {}", list(&names)),
                },
            )?;
            row.clients_in = Some(zone.clone());
        }
        Ok(row)
    }

    /// Gives a benchmark the rest of these options.
    pub fn set_up(&self, plan: &mut Benchmark) -> Result<()> {
        if self.traffic.duration == Some(0) {
            bail!("--duration is 0; expected one such as 5s");
        }
        if !plan.is_real() && (self.traffic.threads.is_some() || self.traffic.value_size.is_some())
        {
            bail!(
                "--threads and --value-size apply to a real system; expected --system or --connect as well"
            );
        }
        plan.rates = self.rates(plan.rows.iter().any(|row| row.workload.target.is_existing()))?;
        plan.objective = self.objective;
        plan.length = match (self.traffic.ops, self.traffic.duration) {
            (Some(_), _) => Length::Operations,
            (None, time) => time.map_or(Length::Usual, Length::Time),
        };
        plan.shape = Shape {
            distribution: self
                .traffic
                .distribution
                .or(self.traffic.ycsb.map(|_| KeyDistribution::ScrambledZipfian))
                .unwrap_or_default(),
            reads_before_writes: self.traffic.ycsb == Some(Ycsb::F),
        };
        (plan.warm_up, plan.threads) =
            (self.traffic.warm_up, self.traffic.threads.map(usize::from));
        self.traffic.set_up_data(plan)
    }
}
