//! What a whole benchmark writes. Its runs take new keys, and the test data is only removed at the end.

use quorate_databases::driver::Volume;

use super::{Benchmark, Rates, Row};

/// After its doublings, a sweep usually measures so many further rates to find the highest one.
const BISECTIONS: usize = 2;

impl Benchmark {
    /// What all rounds and all shards write to one cluster.
    pub fn volume(&self) -> Volume {
        let rounds = self.gate.as_ref().map_or(self.rounds, |gate| gate.rounds_most);
        // A round that warms up comes first.
        let rounds = u64::from(rounds) + 1;
        let mut all = Volume { repetitions: 1, ..Volume::default() };
        for row in &self.rows {
            let rounds = rounds * self.scenarios.len() as u64 + u64::from(self.counts_losses);
            for rate in self.planned_rates(row) {
                self.add_runs(&mut all, row, rate, rounds);
            }
        }
        for probe in &self.probes {
            self.add_runs(&mut all, probe, self.usual_rate(probe), rounds);
        }
        if let (Some(preload), Some(row)) = (self.preload, self.rows.first()) {
            // Runs use the preloaded keys first.
            all.keys = all.keys.max(preload.keys.into());
            all.writes = all.writes.saturating_add(preload.keys.into());
            self.add_clients(&mut all, row, self.preload_rate());
        }
        all
    }

    fn add_runs(&self, all: &mut Volume, row: &Row, rate: f64, rounds: u64) {
        let (parts, ops) = self.runs(row, rate);
        let run = row.workload.volume_of(ops + self.warm_up_ops(row, rate, ops));
        let runs = rounds.saturating_mul(parts);
        all.keys = all.keys.saturating_add(run.keys.saturating_mul(runs));
        all.writes = all.writes.saturating_add(run.writes.saturating_mul(runs));
        all.value_size = all.value_size.max(run.value_size);
        all.is_appended |= run.is_appended;
        self.add_clients(all, row, rate);
    }

    fn add_clients(&self, all: &mut Volume, row: &Row, rate: f64) {
        let of_shard = u64::from(self.connections(row, rate));
        let at_node = of_shard.div_ceil(u64::from(row.workload.config.n).max(1));
        all.connections = all.connections.max(at_node * self.shard.count);
        all.clients = all.clients.max(of_shard * self.shard.count);
    }

    /// The rates of a row, if the cluster bears them all.
    fn planned_rates(&self, row: &Row) -> Vec<f64> {
        match &self.rates {
            Rates::Usual => vec![self.usual_rate(row)],
            Rates::These(rates) => rates.clone(),
            Rates::Sweep { from, to } => {
                let first = from.unwrap_or_else(|| self.usual_rate(row));
                let doublings = std::iter::successors(Some(first), |rate| Some(2.0 * rate));
                doublings.take_while(|rate| rate < to).chain([*to; 1 + BISECTIONS]).collect()
            }
        }
    }
}
