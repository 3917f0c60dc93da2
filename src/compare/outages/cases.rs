//! The cases of each outage: which nodes are lost, who leads before and after, and where the clients are.

use std::collections::BTreeSet;

use quorate_checker::Anomaly;
use quorate_databases::settings::DatabaseSettings;
use quorate_databases::topology::{Effect, Layout, Lost, Outage, Placement, SETS_MAX};
use quorate_harness::protocol::Setting;
use quorate_workload::guarantee::{Requirements, clients_in, guarantee_for, with_layout};

use super::figures::{Route, Source, Visit};
use super::scene::{Remains, Scene};
use super::{Case, Cell, Column, Site};
use crate::{Benchmark, Row, Scenario};

/// Up to so many nodes, every set of them is tried. Settings may name single ones, such as standbys.
const FEW_NODES: usize = 9;

const ANYWHERE: [Route; 2] = [Route::Anywhere; 2];

/// Finds the cases of one row, and the scenes that time them.
struct Survey<'s> {
    plan: &'s Benchmark,
    row: &'s Row,
    site: &'s Site,
    choice: &'s DatabaseSettings<'s>,
    /// Whether the next leader may lack acknowledged writes.
    failover_loses: bool,
    scenes: Vec<Scene>,
}

impl Site {
    /// One node for each kind of place that these are in.
    fn one_of_each_place(&self, mut nodes: Vec<usize>) -> Vec<usize> {
        let mut seen = BTreeSet::new();
        nodes.retain(|node| {
            self.topology().nodes[*node].may_lead()
                && seen.insert((self.place_of(*node), self.links.place(*node)))
        });
        nodes
    }

    /// The one of these nodes that is nearest to the clients beside another.
    fn nearest(&self, home: usize, nodes: &[usize]) -> Option<usize> {
        nodes.iter().copied().min_by_key(|node| self.links.round_trip(home, *node))
    }
}

/// The column of a row without its figures, and the scenes that these need.
pub(super) fn survey(
    plan: &Benchmark,
    row: &Row,
    site: &Site,
    required: &Requirements,
    rate: f64,
) -> Result<(Column, Vec<Scene>), String> {
    let (topology, choice) = (site.topology(), &site.config.choice()?);
    let guarantee = guarantee_for(&site.deployment, choice, &site.question)?;
    let is_real = row.workload.is_real();
    let leaders = match topology.primary() {
        None if site.has_leader() => site.one_of_each_place(topology.members("")),
        known => Vec::from_iter(known),
    };
    let name = |node: usize| match site.place_of(node) {
        "" => topology.nodes[node].name.clone(),
        place => place.to_owned(),
    };
    let is_open = leaders.len() > 1;
    // Real nodes elect whom they like.
    let firsts: Vec<Option<usize>> = if leaders.is_empty() || is_real {
        vec![topology.primary()]
    } else {
        leaders.iter().copied().map(Some).collect()
    };
    let cell = |outage: Outage| Cell {
        is_required: outage.is_among(required.failures.into(), &required.zones),
        is_named: plan.demands.names(&outage),
        is_partial: false,
        cases: Vec::new(),
        outage,
    };
    let mut cells: Vec<Cell> = Outage::all(topology, required.failures.into(), firsts[0].is_some())
        .into_iter()
        .map(cell)
        .collect();
    let failover_loses = guarantee.keeps_acknowledged == Some(false);
    let mut survey = Survey { plan, row, site, choice, failover_loses, scenes: Vec::new() };
    for first in firsts {
        let mut deployment = site.deployment.clone();
        if let Some(node) = first {
            deployment.topology.lead_by(node);
        }
        let place = first.filter(|_| is_open).map(name);
        with_layout(&deployment, &site.dataset, choice, |layout| {
            survey.add(layout, place.as_ref(), &mut cells);
        })?;
    }
    cells.retain(|cell| !cell.cases.is_empty());
    let mut open_places: Vec<String> = leaders.into_iter().filter(|_| is_open).map(name).collect();
    open_places.dedup();
    let is_fresh =
        |condition: quorate_harness::promise::Condition| condition.forbids(Anomaly::StaleRead);
    let is_local = is_fresh(guarantee.promise.condition)
        && !is_real
        && !is_fresh(row.workload.promise().condition);
    let column = Column {
        cells,
        condition: guarantee.promise.condition,
        is_fresh_within_regions: is_local && clients_in(&site.deployment, &site.question).is_some()
            || guarantee
                .within
                .iter()
                .any(|one| is_fresh(one.condition) && !is_fresh(guarantee.promise.condition)),
        unplaced_electors: guarantee.unplaced_electors,
        open_places,
        rate,
        judged: Vec::new(),
    };
    Ok((column, survey.scenes))
}

impl Survey<'_> {
    /// Adds the cases that begin with the primary of this layout.
    fn add(&mut self, layout: Layout<'_>, first_leader: Option<&String>, cells: &mut [Cell]) {
        let (site, topology) = (self.site, layout.topology);
        let is_alike = |one, other| {
            topology.nodes.len() > FEW_NODES
                && !matches!(site.dataset.placement, Some(Placement::Listed(_)))
                && site.links.place(one) == site.links.place(other)
        };
        let mut all: Vec<(usize, Lost)> = Vec::new();
        for (place, cell) in cells.iter_mut().enumerate() {
            let sets = cell.outage.sets(topology, topology.primary(), &is_alike);
            cell.is_partial |= sets.len() > SETS_MAX;
            all.extend(sets.into_iter().map(|lost| (place, lost)));
        }
        let (places, all): (Vec<usize>, Vec<Lost>) = all.into_iter().unzip();
        let effects = layout.effects(clients_in(&site.deployment, &site.question), &all);
        for ((place, lost), (effect, set)) in places.into_iter().zip(&all).zip(effects) {
            let mut is_down: Vec<bool> = topology.nodes.iter().map(|node| node.is_down).collect();
            lost.nodes.iter().for_each(|node| is_down[*node] = true);
            let remains = Remains { site, row: self.row, set: &set, is_down: &is_down };
            let cases = self.cases(remains, layout, (&cells[place], lost), effect);
            cells[place].cases.extend(
                cases.into_iter().map(|case| Case { first_leader: first_leader.cloned(), ..case }),
            );
        }
    }

    /// One for each place that may have the leader afterwards.
    fn cases(
        &mut self,
        remains: Remains<'_>,
        layout: Layout<'_>,
        (cell, lost): (&Cell, &Lost),
        mut effect: Effect,
    ) -> Vec<Case> {
        let site = self.site;
        let first = layout.topology.primary().and_then(|primary| remains.leader_like(primary));
        effect.loses_data |=
            self.failover_loses && first.is_some_and(|node| lost.nodes.contains(&node));
        let (homes, seen_from) = self.homes(remains, lost);
        let case = Case {
            lost: lost.name.clone(),
            first_leader: None,
            leader: None,
            has_new_leader: false,
            seen_from,
            effect,
            figures: None,
            visits: Vec::new(),
        };
        let is_modelled = self.row.workload.is_real() || self.choice.untimed(false).is_none();
        if !(effect.service.is_whole() && site.is_timed && is_modelled) || remains.live().is_empty()
        {
            return vec![case];
        }
        if !self.plan.is_simulated() {
            let source = self.on_real_nodes(remains, cell, &homes);
            let visit = |home| Some(Visit { home, source: source?, routes: ANYWHERE });
            return vec![Case { visits: homes.into_iter().filter_map(visit).collect(), ..case }];
        }
        let behaviour = &self.choice.system.behaviour;
        let has_leader = self.row.workload.config.protocol.has(Setting::LEADER);
        if has_leader && behaviour.is_multi_primary {
            let mut visits = Vec::new();
            for home in homes {
                let Some(leader) = site.nearest(home, &remains.live()) else { continue };
                visits.extend(self.visits(remains.led_by(leader, layout, true), &[home], ANYWHERE));
            }
            return vec![Case { visits, ..case }];
        }
        let leaders = match first.filter(|node| !remains.is_down[*node]) {
            _ if !has_leader => {
                return vec![Case {
                    visits: self.visits(remains.as_it_is(), &homes, ANYWHERE),
                    ..case
                }];
            }
            Some(leader) => vec![leader],
            None => site.one_of_each_place(remains.live()),
        };
        if leaders.is_empty() {
            return vec![case];
        }
        let led_by = |leader: usize| {
            let routes = [self.route_of_reads(leader, &remains.live()), Route::To(leader)];
            let scene = remains.led_by(leader, layout, behaviour.waits_for_all);
            let visits = self.visits(scene, &homes, routes);
            let place = Some(site.place_of(leader).to_owned()).filter(|place| !place.is_empty());
            Case { leader: place, has_new_leader: Some(leader) != first, visits, ..case.clone() }
        };
        leaders.into_iter().map(led_by).collect()
    }

    fn route_of_reads(&self, leader: usize, live: &[usize]) -> Route {
        let zone = |node: usize| self.site.links.zone(node);
        let is_beside = |node: &usize| *node != leader && zone(*node) == zone(leader);
        let is_alone = live.len() > 1 && !live.iter().any(is_beside);
        if !self.row.workload.config.reads_locally() {
            Route::To(leader)
        } else if is_alone && (self.choice.system.behaviour.reads_avoid_leader)(self.choice) {
            Route::Around(leader)
        } else {
            Route::Anywhere
        }
    }

    /// A node beside each group of clients, and the region that they have moved to if theirs is lost.
    fn homes(&self, remains: Remains<'_>, lost: &Lost) -> (Vec<usize>, Option<String>) {
        let (site, topology) = (self.site, self.site.topology());
        let is_lost = |node: usize| {
            let region = &topology.nodes[node].region;
            lost.region.as_ref() == Some(region) || topology.lost_regions.contains(region)
        };
        let named =
            clients_in(&site.deployment, &site.question).and_then(|zone| site.links.node_in(zone));
        match named {
            Some(home) if is_lost(home) => {
                let refuge = site.nearest(home, &remains.live());
                (Vec::from_iter(refuge), refuge.map(|node| site.links.zone(node).to_owned()))
            }
            Some(home) => (vec![home], None),
            None => {
                let (mut all, mut seen) = (remains.set.replicas.clone(), BTreeSet::new());
                all.sort_unstable();
                all.retain(|node| {
                    !is_lost(*node)
                        && topology.nodes[*node].has_data()
                        && seen.insert(site.links.zone(*node))
                });
                (all, None)
            }
        }
    }

    /// Real nodes take minutes to start, so only outages that the user has named get a cluster of their own.
    fn on_real_nodes(
        &mut self,
        remains: Remains<'_>,
        cell: &Cell,
        homes: &[usize],
    ) -> Option<Source> {
        let is_existing = self.row.workload.target.is_existing();
        match cell.outage {
            Outage::Nothing if !remains.is_down.contains(&true) => {
                Some(Source::Point(Scenario::Healthy))
            }
            Outage::Node { .. } if is_existing => Some(Source::Point(Scenario::NodeDown)),
            _ if is_existing || !cell.is_named => None,
            // Only a run shows which nodes take writes.
            _ if self.site.has_leader() => Some(self.remember(remains.as_it_is())),
            _ => Some(self.visits(remains.as_it_is(), homes, ANYWHERE).first()?.source),
        }
    }

    /// Leaves a scene the zones that these clients use, which are the nearest ones.
    fn visits(&mut self, mut scene: Scene, homes: &[usize], routes: [Route; 2]) -> Vec<Visit> {
        let site = self.site;
        let all: Vec<usize> =
            scene.zones.iter().filter_map(|zone| site.links.node_in(&zone.name)).collect();
        let allowed = routes.map(|route| {
            let is_allowed = |node: &usize| route.allows(site.links.zone(*node), site);
            all.iter().copied().filter(is_allowed).collect::<Vec<_>>()
        });
        let used =
            homes.iter().flat_map(|home| allowed.iter().map(|nodes| site.nearest(*home, nodes)));
        let used: BTreeSet<&str> = used.flatten().map(|node| site.links.zone(node)).collect();
        scene.zones.retain(|zone| used.contains(&*zone.name));
        let source = self.remember(scene);
        homes.iter().map(|home| Visit { home: *home, source, routes }).collect()
    }

    fn remember(&mut self, scene: Scene) -> Source {
        let known = self.scenes.iter().position(|other| *other == scene);
        self.scenes.extend(known.is_none().then_some(scene));
        Source::Scene(known.unwrap_or(self.scenes.len() - 1))
    }
}
