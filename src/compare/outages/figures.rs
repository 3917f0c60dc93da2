//! What the clients of a case see.

use quorate_harness::support::statistics::Estimate;
use quorate_harness::support::time::Nanos;

use super::{Case, Site};
use crate::ranking::Within;
use crate::verdict::{Of, READS, WRITES};
use crate::{Benchmark, ClientStats, Measurements, Row, Scenario};

/// The runs that time a case.
#[derive(Debug, Clone, Copy)]
pub(super) enum Source {
    Scene(usize),
    /// Those that the benchmark has anyway.
    Point(Scenario),
}

/// The clients beside one node. They use the nearest zone that serves them, and pay the round trip to it.
#[derive(Debug, Clone, Copy)]
pub(super) struct Visit {
    pub(super) home: usize,
    pub(super) source: Source,
    /// Of reads and of writes.
    pub(super) routes: [Route; 2],
}

/// The zones that may serve an operation.
#[derive(Debug, Clone, Copy)]
pub(super) enum Route {
    Anywhere,
    /// That of this leader.
    To(usize),
    /// All but that of a leader that reads avoid, and that is alone in it.
    Around(usize),
}

impl Route {
    pub(super) fn allows(self, zone: &str, site: &Site) -> bool {
        match self {
            Self::Anywhere => true,
            Self::To(leader) => site.links.zone(leader) == zone,
            Self::Around(leader) => site.links.zone(leader) != zone,
        }
    }
}

/// Each pair is for reads and for writes. A time is `None` if no such operation succeeded.
#[derive(Debug, Clone)]
pub struct Figures {
    /// By the zone of the clients.
    pub medians: Vec<(String, [Option<Nanos>; 2])>,
    /// At the percentile of the limit, or else the 99th.
    pub tails: [Option<Nanos>; 2],
    pub counts: [u64; 2],
    /// The share of operations that failed.
    pub failed: f64,
    pub stale: Option<Estimate>,
    /// By which settings are ranked.
    pub wait: Option<Estimate>,
    /// `None` without such a limit.
    pub is_fast: Option<Within>,
    pub is_fresh: Option<Within>,
}

/// What the nodes of each zone have served in some runs.
pub(super) type Served<'s> = &'s dyn Fn(Source) -> Vec<(&'s str, &'s ClientStats)>;

impl Visit {
    fn seen(self, site: &Site, served: Served<'_>) -> Option<ClientStats> {
        let all = served(self.source);
        let nearest = |of: Of, route: Route| {
            let allowed = all.iter().filter(|(zone, _)| route.allows(zone, site));
            let hop = |zone: &str| {
                site.links.node_in(zone).map_or(0, |node| site.links.round_trip(self.home, node))
            };
            allowed
                .map(|(zone, seen)| (*seen, hop(zone)))
                .min_by_key(|(seen, hop)| (of(seen).count() == 0, *hop))
        };
        let [reads, writes] = self.routes;
        Some(ClientStats::from_afar(nearest(READS, reads)?, nearest(WRITES, writes)?))
    }
}

impl Figures {
    /// `None` if it was not timed. `most_stale` is the limit, unless a guarantee rules out stale reads.
    pub(super) fn of(
        case: &Case,
        plan: &Benchmark,
        (row, site): (&Row, &Site),
        most_stale: Option<f64>,
        served: Served<'_>,
    ) -> Option<Self> {
        let zones: Vec<ClientStats> =
            case.visits.iter().map(|visit| visit.seen(site, served)).collect::<Option<_>>()?;
        let measured = Measurements::of_clients(zones);
        let (all, reads) = (&measured.all, row.share_of_reads());
        let at = |seen: &ClientStats, share| [READS, WRITES].map(|of| of(seen).quantile(share));
        let medians = case.visits.iter().zip(&measured.zones);
        Some(Self {
            failed: 1.0 - all.availability()?.value,
            medians: medians
                .map(|(visit, seen)| (site.links.zone(visit.home).to_owned(), at(seen, 0.5)))
                .collect(),
            tails: at(all, plan.objective.map_or(0.99, |limit| limit.quantile)),
            counts: [all.reads.count(), all.writes.count()],
            stale: all.stale_reads(),
            wait: measured.typical_wait(None, reads, row.workload.sim.timeout, plan.is_simulated()),
            is_fast: plan.objective.map(|limit| limit.is_kept(all, reads, plan.is_simulated())),
            is_fresh: most_stale.map(|most| all.is_rarely_stale(most)),
        })
    }
}
