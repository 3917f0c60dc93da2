//! Which failures a dataset tolerates, derived from the rule of its system.

use std::collections::{BTreeMap, BTreeSet};

use quorate_harness::quorum::Formula;

use super::layout_index::LayoutIndex;
use super::{Domain, Layout, Lost, Origin, Placement, ReplicaSet, Rules, Zones};

/// What a dataset tolerates, beyond the nodes that are down. A dataset is served if all of its keys are.
#[derive(Debug, Clone, PartialEq)]
pub struct Tolerance {
    /// The clients of each region, or all together if their region does not matter.
    pub clients: Vec<RegionClients>,
    /// Each rack and region.
    pub zones: Vec<ZoneFailure>,
    /// The live nodes whose stop would end something that works now.
    pub needed: BTreeSet<usize>,
    /// The nodes that are down.
    pub down: Vec<usize>,
    /// Whether an acknowledged write may be only on the nodes that the user has named as down.
    pub has_lost_data: bool,
    /// Why operations fail now, as a clause.
    pub cause: Option<String>,
    /// Whether something other than a node that is down is wrong, such as an alarm or a replica that lags.
    pub is_impaired: bool,
}

/// Which operations are served.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Service {
    /// Whether reads are.
    pub reads: bool,
    /// Whether writes are.
    pub writes: bool,
}

/// What the clients in a region get.
#[derive(Debug, Clone, PartialEq)]
pub struct RegionClients {
    /// The region; empty for all.
    pub region: String,
    /// What is served now.
    pub now: Service,
    /// What stops reads.
    pub reads: BlockingSets,
    /// What stops writes.
    pub writes: BlockingSets,
    /// What can take an acknowledged write with it, whichever nodes are down.
    pub data: BlockingSets,
    /// The least probabilities that a key can be read and written; `None` unless those of failures are given.
    pub availability: Option<(f64, f64)>,
}

/// A smallest set of nodes, of racks and of regions whose loss has some effect. An empty one means that nothing more
/// has to be lost.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct BlockingSets(BTreeMap<Domain, Vec<String>>);

/// What happens if a rack or a region is lost or cut off.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct ZoneFailure {
    /// The kind of zone.
    pub domain: Domain,
    /// Its name.
    pub name: String,
    /// What the other nodes still serve.
    pub without: Service,
    /// What it serves if it is cut off from them.
    pub alone: Service,
    /// Whether an acknowledged write may be nowhere else.
    pub loses_data: bool,
}

/// What the loss of some nodes does to a dataset.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Effect {
    /// What the other nodes still serve.
    pub service: Service,
    /// Whether an acknowledged write may be nowhere else.
    pub loses_data: bool,
}

impl Service {
    /// Reads and writes.
    pub const ALL: Self = Self { reads: true, writes: true };

    /// Whether both reads and writes are served.
    pub fn is_whole(self) -> bool {
        self == Self::ALL
    }

    /// What both serve.
    #[must_use]
    pub fn and(self, other: Self) -> Self {
        Self { reads: self.reads && other.reads, writes: self.writes && other.writes }
    }

    fn of(rules: &[Rules], is_down: &[bool]) -> Self {
        let is_live = |node: usize| !is_down[node];
        Self {
            reads: rules.iter().all(|rules| rules.reads.holds(&is_live)),
            writes: rules.iter().all(|rules| rules.writes.holds(&is_live)),
        }
    }
}

impl BlockingSets {
    /// The names in a smallest set; `None` if there are no such zones, or none of them have the effect.
    pub fn smallest(&self, domain: Domain) -> Option<&[String]> {
        self.0.get(&domain).map(Vec::as_slice)
    }

    /// How many may be lost, whichever they are.
    pub(crate) fn survived(&self, domain: Domain) -> Option<usize> {
        self.smallest(domain).map(|set| set.len().saturating_sub(1))
    }
}

impl Tolerance {
    /// Adds another dataset on the same nodes that tolerates equally many failures, but perhaps not the same ones.
    pub fn merge(&mut self, other: Self) {
        self.needed.extend(other.needed);
        self.has_lost_data |= other.has_lost_data;
        for (own, other) in self.zones.iter_mut().zip(other.zones) {
            (own.without, own.alone) = (own.without.and(other.without), own.alone.and(other.alone));
            own.loses_data |= other.loses_data;
        }
        for (own, other) in self.clients.iter_mut().zip(other.clients) {
            let both = own.availability.zip(other.availability);
            own.availability = both.map(|(own, other)| (own.0.min(other.0), own.1.min(other.1)));
        }
    }

    /// What all clients get now.
    pub fn now(&self) -> Service {
        self.clients.iter().fold(Service::ALL, |all, clients| all.and(clients.now))
    }

    /// How many nodes may fail without stopping the reads of any client, and without stopping the writes.
    pub fn survived(&self) -> (usize, usize) {
        let least = |of: fn(&RegionClients) -> &BlockingSets| {
            self.clients
                .iter()
                .filter_map(|clients| of(clients).survived(Domain::Node))
                .min()
                .unwrap_or(0)
        };
        (least(|clients| &clients.reads), least(|clients| &clients.writes))
    }
}

/// The rules that decide for the clients of a region.
struct Audience<'a> {
    index: &'a LayoutIndex<'a>,
    region: String,
    rules: Vec<Rules>,
}

impl Audience<'_> {
    /// Applies a function to the rules of the keys that are worst off if these nodes are down.
    fn with_rules<T>(&self, is_down: &[bool], then: impl FnOnce(&[Rules]) -> T) -> T {
        match self.index.layout.placement {
            Placement::Listed(_) => then(&self.rules),
            Placement::Spread(_) => {
                then(&self.index.rules(&self.index.replica_sets(is_down, false), &self.region))
            }
        }
    }

    fn service(&self, is_down: &[bool]) -> Service {
        self.with_rules(is_down, |rules| Service::of(rules, is_down))
    }

    fn loses_data(&self, is_lost: &[bool]) -> bool {
        self.with_rules(is_lost, |rules| {
            rules.iter().any(|rules| rules.holders.holds(&|node| is_lost[node]))
        })
    }

    /// The live nodes without which less is served than `now`.
    fn needed(&self, is_down: &[bool], now: Service) -> Vec<usize> {
        let nodes = &self.index.layout.topology.nodes;
        if let Placement::Listed(_) = self.index.layout.placement {
            let reads = self.rules.iter().map(|rules| &rules.reads).filter(|_| now.reads);
            let writes = self.rules.iter().map(|rules| &rules.writes).filter(|_| now.writes);
            let needed = |formula: &Formula| {
                let is_needed =
                    |node: &usize| !formula.holds(&|other| other != *node && !is_down[other]);
                formula.nodes().into_keys().filter(is_needed).collect::<Vec<_>>()
            };
            return reads.chain(writes).flat_map(needed).collect();
        }
        // Any key may be on any node of a rack, so they are all alike.
        let (mut known, mut is_down) = (BTreeMap::new(), is_down.to_vec());
        let is_needed = |index: &usize| {
            let node = &nodes[*index];
            !node.is_down
                && *known.entry((node.location(), &node.roles)).or_insert_with(|| {
                    is_down[*index] = true;
                    let service = self.service(&is_down);
                    is_down[*index] = false;
                    service != now
                })
        };
        (0..nodes.len()).filter(is_needed).collect()
    }

    /// The smallest sets that block any of these formulas. The region of the clients themselves only counts if
    /// `with_own`: without it, there are no clients to stop.
    fn blocking(
        &self,
        formulas: &[Formula],
        zones: &[(Domain, Zones)],
        with_own: bool,
    ) -> BlockingSets {
        let smallest = |(domain, zones): &(Domain, Zones)| {
            let own = zones.names.iter().position(|name| *name == self.region);
            let own = own.filter(|_| *domain == Domain::Region && !with_own);
            let zone = |node: usize| {
                if Some(zones.of[node]) == own {
                    Formula::constant(true)
                } else {
                    zones.of[node].into()
                }
            };
            let distinct: BTreeSet<Formula> =
                formulas.iter().map(|formula| formula.replace(&zone)).collect();
            let sets = distinct.iter().filter_map(Formula::smallest_blocking_set);
            let set = sets.min_by(|one, other| (one.len(), one).cmp(&(other.len(), other)))?;
            Some((*domain, set.into_iter().map(|zone| zones.names[zone].clone()).collect()))
        };
        BlockingSets(zones.iter().filter_map(smallest).collect())
    }

    fn clients(
        &self,
        is_down: &[bool],
        zones: &[(Domain, Zones)],
        failure: Option<&[f64]>,
    ) -> RegionClients {
        let left = |formula: &Formula| {
            formula
                .replace(&|node| if is_down[node] { Formula::constant(false) } else { node.into() })
        };
        let reads: Vec<Formula> = self.rules.iter().map(|rules| left(&rules.reads)).collect();
        let writes: Vec<Formula> = self.rules.iter().map(|rules| left(&rules.writes)).collect();
        // A write is safe as long as the remaining nodes meet every set of holders.
        let keeps =
            |rules: &[Rules]| rules.iter().map(|rules| rules.holders.dual()).collect::<Vec<_>>();
        let keeps = match self.index.layout.placement {
            Placement::Spread(_) if is_down.contains(&true) => {
                let sets = self.index.replica_sets(&vec![false; is_down.len()], true);
                keeps(&self.index.rules(&sets, &self.region))
            }
            _ => keeps(&self.rules),
        };
        let least = |formulas: &[Formula], failure| {
            formulas.iter().map(|formula| formula.probability(failure)).fold(1.0, f64::min)
        };
        RegionClients {
            region: self.region.clone(),
            now: Service::of(&self.rules, is_down),
            reads: self.blocking(&reads, zones, false),
            writes: self.blocking(&writes, zones, false),
            data: self.blocking(&keeps, zones, true),
            availability: failure.map(|failure| (least(&reads, failure), least(&writes, failure))),
        }
    }
}

/// The clients of a dataset.
struct Audiences<'a> {
    /// Those that the question is about.
    own: Vec<Audience<'a>>,
    /// Those of the other regions. They stand in where a zone has none of the first, or leaves none.
    elsewhere: Vec<Audience<'a>>,
    /// Those of the first whose region is down already. Their writes must survive, too.
    moved: Vec<Audience<'a>>,
}

impl<'a> Audiences<'a> {
    fn new(index: &'a LayoutIndex<'a>, sets: &[ReplicaSet], clients_in: Option<&str>) -> Self {
        let layout = index.layout;
        let audience =
            |region: String| Audience { index, rules: index.rules(sets, &region), region };
        let mut regions = layout.client_regions();
        let only = clients_in.filter(|region| layout.has_own_rule(region, &regions));
        regions.retain(|region| Some(region.as_str()) != only);
        let mut own: Vec<Audience<'_>> = regions.into_iter().map(audience).collect();
        let mut elsewhere = only
            .map_or_default(|only| std::mem::replace(&mut own, vec![audience(only.to_owned())]));
        let is_lost = |one: &Audience<'_>| layout.topology.lost_regions.contains(&one.region);
        elsewhere.retain(|one| !is_lost(one));
        let has_refuge = !elsewhere.is_empty() || !own.iter().all(is_lost);
        let moved = own.extract_if(.., |one| has_refuge && is_lost(one)).collect();
        if own.is_empty() {
            own = std::mem::take(&mut elsewhere);
        }
        Self { own, elsewhere, moved }
    }

    /// What those get for which `is_there` holds, while these nodes are down.
    fn service(&self, is_down: &[bool], is_there: &dyn Fn(&str) -> bool) -> Service {
        let of = |all: &[Audience<'_>]| {
            let there = all.iter().filter(|one| one.region.is_empty() || is_there(&one.region));
            there.map(|one| one.service(is_down)).reduce(Service::and)
        };
        of(&self.own)
            .or_else(|| of(&self.elsewhere))
            .unwrap_or(Service { reads: false, writes: false })
    }

    fn lose_data(&self, is_lost: &[bool]) -> bool {
        self.own.iter().chain(&self.moved).any(|one| one.loses_data(is_lost))
    }

    /// Judges the loss of some nodes, on top of those that are down. If they are a `region`, its clients move.
    fn effect(&self, is_down: &[bool], is_lost: &[bool], region: Option<&str>) -> Effect {
        let is_gone: Vec<bool> =
            is_down.iter().zip(is_lost).map(|(down, lost)| *down || *lost).collect();
        Effect {
            service: self.service(&is_gone, &|own| Some(own) != region),
            loses_data: self.lose_data(is_lost),
        }
    }
}

impl Layout<'_> {
    fn is_down(&self) -> Vec<bool> {
        self.topology.nodes.iter().map(|node| node.is_down).collect()
    }

    /// The nodes that the user has named as down. A cluster that reports others as down has long gone on without them.
    fn is_named_down(&self) -> Vec<bool> {
        self.topology
            .nodes
            .iter()
            .map(|node| node.is_down && node.origins.state == Origin::Given)
            .collect()
    }

    /// What it tolerates for the clients in a region, or in all. `failure` has the probability that each node is down.
    pub fn tolerance(&self, clients_in: Option<&str>, failure: Option<&[f64]>) -> Tolerance {
        let is_down = self.is_down();
        let index = LayoutIndex::new(*self);
        let sets = index.replica_sets(&is_down, true);
        let audiences = Audiences::new(&index, &sets, clients_in);
        let zones = Domain::ALL.into_iter().map(|domain| (domain, self.topology.zones(domain)));
        let zones: Vec<(Domain, Zones)> =
            zones.filter(|(_, zones)| !zones.names.is_empty()).collect();
        let clients: Vec<RegionClients> =
            audiences.own.iter().map(|one| one.clients(&is_down, &zones, failure)).collect();
        let needed = (audiences.own.iter().zip(&clients))
            .flat_map(|(one, clients)| one.needed(&is_down, clients.now))
            .collect();
        let larger = zones.iter().filter(|(domain, _)| *domain != Domain::Node);
        let all = larger.flat_map(|(domain, zones)| {
            (0..zones.names.len()).map(move |zone| (*domain, zones, zone))
        });
        let is_named = self.is_named_down();
        Tolerance {
            clients,
            zones: all.map(|zone| self.failure(zone, &is_down, &audiences)).collect(),
            needed,
            down: self.topology.such(|node| node.is_down),
            has_lost_data: is_named.contains(&true) && audiences.lose_data(&is_named),
            cause: None,
            is_impaired: sets.iter().any(|set| !set.lagging.is_empty()),
        }
    }

    /// What each of these losses does for the clients in a region, or in all. Also returns the replicas of a key that is worst off.
    pub fn effects(&self, clients_in: Option<&str>, all: &[Lost]) -> Vec<(Effect, ReplicaSet)> {
        let is_down = self.is_down();
        let index = LayoutIndex::new(*self);
        let sets = index.replica_sets(&is_down, true);
        let audiences = Audiences::new(&index, &sets, clients_in);
        let judge = |lost: &Lost| {
            let mut is_lost = vec![false; is_down.len()];
            lost.nodes.iter().for_each(|node| is_lost[*node] = true);
            if lost.nodes.is_empty() {
                is_lost = self.is_named_down();
            }
            let is_gone: Vec<bool> =
                is_down.iter().zip(&is_lost).map(|(down, lost)| *down || *lost).collect();
            let harm = |set: &&ReplicaSet| {
                let regions: BTreeSet<&str> =
                    set.replicas.iter().map(|node| &*self.topology.nodes[*node].region).collect();
                (set.replicas.iter().filter(|node| is_gone[**node]).count(), regions.len())
            };
            let worst = index.replica_sets(&is_gone, false).iter().max_by_key(harm).cloned();
            (
                audiences.effect(&is_down, &is_lost, lost.region.as_deref()),
                worst.unwrap_or_default(),
            )
        };
        all.iter().map(judge).collect()
    }

    /// What all clients get while these nodes are down.
    pub fn service(&self, clients_in: Option<&str>, is_down: &[bool]) -> Service {
        let index = LayoutIndex::new(*self);
        let sets = index.replica_sets(is_down, false);
        let of_region = |region: &String| Service::of(&index.rules(&sets, region), is_down);
        self.regions_of(clients_in).iter().map(of_region).fold(Service::ALL, Service::and)
    }

    /// What the loss of a zone leaves, and what the zone serves if it is cut off.
    fn failure(
        &self,
        (domain, zones, zone): (Domain, &Zones, usize),
        is_down: &[bool],
        audiences: &Audiences<'_>,
    ) -> ZoneFailure {
        let is_in: Vec<bool> = zones.of.iter().map(|of| *of == zone).collect();
        let first = is_in.iter().position(|is_in| *is_in);
        let region = first.map_or("", |node| &self.topology.nodes[node].region);
        let effect =
            audiences.effect(is_down, &is_in, (domain == Domain::Region).then_some(region));
        let is_apart: Vec<bool> =
            is_down.iter().zip(&is_in).map(|(down, is_in)| *down || !is_in).collect();
        ZoneFailure {
            domain,
            name: zones.names[zone].clone(),
            without: effect.service,
            alone: audiences.service(&is_apart, &|own| own == region),
            loses_data: effect.loses_data,
        }
    }
}
