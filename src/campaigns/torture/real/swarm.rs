//! Swarm testing of a real system that Quorate starts (Groce et al., "Swarm testing", 2012). Each run draws everything
//! that the user has left open: its cluster, modes, load, settings and faults. Many bugs need a combination that no
//! single workload would have.

use std::collections::{BTreeMap, BTreeSet};

use quorate_databases::cluster::spec::Observed;
use quorate_databases::driver::internals::{CampaignScale, Internals};
use quorate_databases::driver::{Modes, RealCluster};
use quorate_databases::own_server::functions::DELETE;
use quorate_harness::generator::{Mix, Pace, interval_of_rate};
use quorate_harness::nemesis::{FaultKind, Part};
use quorate_harness::promise::Condition;
use quorate_harness::protocol::Object;
use quorate_harness::support::rng::{Rng, Seed};
use quorate_harness::support::time::{Nanos, SECOND};
use quorate_harness::support::warnings::warn;
use quorate_workload::{Aspect, Conflict, Workload};
use rand::RngExt as _;
use rand::seq::IndexedRandom as _;

use super::corpus::Recipe;
use super::episodes::{Episodes, Ledger, Load, Theme};
use super::machine::Machine;
use super::stage::Stage;
use super::{Election, variant};

/// The time of a run, for a system that restarts within a second.
const RUN_TIME: Nanos = 15 * SECOND;
/// The bytes of a bulky value. Some servers compress larger ones, whose padding then takes no room.
const BULKY_BYTES: u32 = 8000;
/// The draws of a cluster of one size, before the next size is tried.
const ATTEMPTS: usize = 12;

/// The time that the upgrade of one node may take.
const UPGRADE_TIME: Nanos = 5 * SECOND;
/// The most operations on a key of a server of the user.
const OPS_PER_KEY_MAX: u32 = 32;
/// The most clients that are a process each. Starting more would take much of a run.
const PROGRAMS_MAX: u32 = 10;
/// The most bytes that clients write per second, so that no log outgrows what a system keeps for its replicas.
const BYTES_PER_SECOND_MAX: u32 = 4_000_000;

/// The variant for a run. `None` if the system guarantees nothing with what the user has fixed.
pub(super) fn draw(
    base: &Workload,
    recipe: &Recipe,
    ledger: &Ledger,
    machine: Machine,
    election: Election,
) -> Option<(Workload, Episodes)> {
    let swarm = Swarm::new(base, recipe, ledger, machine, election)?;
    let rng = &mut recipe.seed.fork("swarm");
    let themes = if recipe.mutations.is_empty() {
        Theme::of_turn(recipe.turn, ledger, &mut recipe.seed.fork("theme"))
    } else {
        vec![Theme::of_grammar(recipe.turn)]
    };
    let mut first_reason = None;
    for theme in themes {
        match swarm.variant(theme, rng) {
            Ok(drawn) => return Some(drawn),
            Err(reason) => _ = first_reason.get_or_insert(reason),
        }
    }
    warn(&format!(
        "no schedule fits, so runs only vary the faults of the workload: {}",
        first_reason?
    ));
    None
}

/// The episodes that the runs of a workload can have.
pub(super) fn possible_episodes(base: &Workload, machine: Machine) -> BTreeSet<String> {
    let main = super::offered::with_operations(super::offered::with_settings(base, 1, Seed(0)), 1);
    let (recipe, ledger) = (Recipe::new(0, Seed(0)), Ledger::default());
    let Some(swarm) = Swarm::new(&main, &recipe, &ledger, machine, Election::default()) else {
        return BTreeSet::new();
    };
    let rng = &mut recipe.seed.fork("swarm");
    Theme::all()
        .filter_map(|theme| swarm.variant(theme, rng).ok())
        .flat_map(|(_, episodes)| episodes.possible)
        .collect()
}

struct Swarm<'a> {
    base: &'a Workload,
    real: &'a RealCluster,
    internals: &'static Internals,
    scale: CampaignScale,
    machine: Machine,
    recipe: &'a Recipe,
    ledger: &'a Ledger,
}

/// Why a draw is no variant.
#[derive(Debug, thiserror::Error)]
enum Rejected {
    #[error(transparent)]
    Conflict(#[from] Conflict),
    #[error("the modes do not fit the cluster: {0}")]
    Modes(String),
    #[error("the cluster cannot have the faults of the activity")]
    Faults,
    #[error("the clients cannot have the load")]
    Load,
    #[error("the system guarantees nothing with these settings")]
    NoGuarantee,
    #[error("the system does not promise to survive these faults")]
    WeakerGuarantee,
}

fn cluster(variant: &mut Workload) -> &mut RealCluster {
    variant.target.real_mut().expect("a variant has the system of its base")
}

/// Sets the bytes of each value, where 0 is a bare number, and the keys of each write.
fn set_write_sizes(variant: &mut Workload, value_size: u32, batch_size: u32) {
    let clients = &mut cluster(variant).spec_mut().clients;
    (clients.value_size, clients.extra_keys) = (value_size as usize, batch_size as usize - 1);
}

fn one_of<T: Copy>(all: &[T], rng: &mut Rng) -> T {
    *all.choose(rng).expect("there is a choice")
}

impl<'a> Swarm<'a> {
    fn new(
        base: &'a Workload,
        recipe: &'a Recipe,
        ledger: &'a Ledger,
        machine: Machine,
        election: Election,
    ) -> Option<Self> {
        let real = base.real()?;
        let internals = real.system.internals;
        let scale = internals.campaign?;
        let scale = CampaignScale {
            slowness: scale.slowness.max(election.slowness()),
            failover: scale.failover * election.slowness(),
            ..scale
        };
        Some(Self { base, real, internals, scale, machine, recipe, ledger })
    }

    fn varies(&self, aspect: Aspect) -> bool {
        self.base.varied.contains(&aspect)
    }

    fn variant(&self, theme: Theme, rng: &mut Rng) -> Result<(Workload, Episodes), Rejected> {
        // The size of the round may be one that the system cannot have.
        let mut sizes = theme.activity.nodes.to_vec();
        sizes.rotate_left((theme.round % theme.activity.nodes.len() as u64) as usize);
        let mut first_reason = None;
        for size in sizes.into_iter().flat_map(|size| [size; ATTEMPTS]) {
            match self.attempt(theme, size, rng) {
                Ok(drawn) => return Ok(drawn),
                Err(reason) => _ = first_reason.get_or_insert(reason),
            }
        }
        Err(first_reason.expect("an activity has a number of nodes"))
    }

    fn attempt(
        &self,
        theme: Theme,
        size: u16,
        rng: &mut Rng,
    ) -> Result<(Workload, Episodes), Rejected> {
        let base = self.base;
        let mut variant = Workload { varied: BTreeSet::new(), ..base.clone() };
        cluster(&mut variant).spec_mut().observed = Observed::default();
        if self.varies(Aspect::Nodes) {
            variant.resize(size)?;
        }
        let object = self.draw_object(&mut variant, theme.load, rng);
        if base.own_server().is_none() {
            let is_strongest = theme.load == Load::Contended || rng.random();
            self.draw_modes(&mut variant, object, is_strongest, rng);
        }
        self.draw_load(&mut variant, object, theme, rng);
        let sizes = &cluster(&mut variant).spec().clients;
        if theme.load == Load::Bulky && sizes.value_size + sizes.extra_keys == 0 {
            return Err(Rejected::Load);
        }
        self.draw_settings(&mut variant, theme, rng);
        let failover = self.draw_timeouts(&mut variant, rng);
        self.draw_deletes(&mut variant, theme.load, rng);
        variant.check()?;
        let real = &cluster(&mut variant).clone();
        // The modes may wait for more replicas than there are.
        if let Some(terms) = real.terms(variant.config.n) {
            terms.choice().map_err(Rejected::Modes)?;
        }
        self.set_times(&mut variant, theme);
        let mut episodes = Episodes::default();
        let promised = variant.promise().condition;
        if self.varies(Aspect::Faults) {
            let (slowness, machine) = (self.scale.slowness, self.machine);
            let stage =
                Stage { round: theme.round, workload: &variant, real, slowness, failover, machine };
            let mut schedule;
            if theme.is_grammar() {
                schedule = stage.schedule(rng).ok_or(Rejected::Faults)?;
            } else {
                (schedule, episodes) =
                    theme.schedule(&stage, self.ledger, rng).ok_or(Rejected::Faults)?;
            }
            for seed in &self.recipe.mutations {
                stage.mutate(&mut schedule, &mut seed.fork("mutation"));
            }
            let mut faults = schedule.concat();
            faults.extend(
                base.nemesis.iter().filter(|fault| *fault.kind == FaultKind::UPGRADE).cloned(),
            );
            variant.nemesis = faults;
            variant.about = theme.about();
        } else {
            variant.nemesis.iter_mut().for_each(|fault| variant::stretch(fault, rng));
        }
        self.keep_decidable(&mut variant, promised);
        variant.prepare_for_faults();
        variant.check()?;
        if promised <= Condition::WrittenValues {
            return Err(Rejected::NoGuarantee);
        }
        if variant.promise().condition != promised {
            return Err(Rejected::WeakerGuarantee);
        }
        Ok((variant, episodes))
    }

    fn draw_object(&self, variant: &mut Workload, load: Load, rng: &mut Rng) -> Object {
        let (facts, own) = (self.real.system.facts(), self.base.clients.registers.object);
        // The objects of a server of the user take turns instead.
        if !self.varies(Aspect::Object)
            || self.base.own_server().is_some()
            || !matches!(load, Load::Contended | Load::Mixed)
        {
            return own;
        }
        let objects: Vec<Object> = facts
            .objects
            .iter()
            .copied()
            .chain(facts.has_cas.then_some(Object::FencedMutex))
            .collect();
        // The others each look for one anomaly.
        let weight = |object: &Object| match object {
            Object::RwRegister | Object::List if load == Load::Contended => 120,
            Object::Register | Object::RwRegister | Object::List | Object::Log | Object::Queue => {
                12
            }
            _ => 1,
        };
        let object = *objects.choose_weighted(rng, weight).expect("a system has objects");
        if object != own {
            variant.set_object(object);
        }
        object
    }

    /// The stronger a guarantee is, the more bugs break it. So many runs have the strongest one, and the others any.
    fn draw_modes(
        &self,
        variant: &mut Workload,
        object: Object,
        is_strongest: bool,
        rng: &mut Rng,
    ) {
        let RealCluster { system, modes: own, spec } = self.real;
        let facts = system.facts();
        let reads =
            facts.reads.iter().filter(|mode| self.varies(Aspect::Read) || mode.name == own.read);
        let writes = || {
            facts.writes.iter().filter(|mode| self.varies(Aspect::Write) || mode.name == own.write)
        };
        let mut by_guarantee: BTreeMap<Condition, Vec<Modes>> = BTreeMap::new();
        for (read, write) in
            reads.flat_map(|read| writes().map(move |write| (read.name, write.name)))
        {
            let modes = Modes { read, write, isolation: None };
            by_guarantee.entry(system.db.promise(modes, spec).condition).or_default().push(modes);
        }
        let groups: Vec<_> = by_guarantee.into_values().collect();
        let group = if is_strongest { groups.last() } else { groups.choose(rng) };
        let drawn = one_of(group.expect("a system has modes"), rng);
        let modes = &mut cluster(variant).modes;
        (modes.read, modes.write) = (drawn.read, drawn.write);
        if self.varies(Aspect::Isolation) && object.has_transactions() {
            let levels = system.db.isolations();
            modes.isolation = if is_strongest { levels.last() } else { levels.choose(rng) };
        }
    }

    fn draw_load(&self, variant: &mut Workload, object: Object, theme: Theme, rng: &mut Rng) {
        let shape = theme.load.shape(object.has_transactions() && !variant.has_single_accesses());
        let mut clients = self.base.clients.count;
        if self.varies(Aspect::Clients) {
            clients = one_of(shape.clients, rng);
            if self.base.client_program().is_some() {
                clients = clients.min(PROGRAMS_MAX);
            }
            variant.clients.count = clients;
        }
        let mut ops_per_key = None;
        if self.varies(Aspect::Keys) {
            variant.clients.registers.keys = if object == Object::Register {
                shape.keys.unwrap_or(clients * one_of(&[1, 2, 8], rng) / 2 + 1)
            } else {
                object.kind().keys
            };
            // Values that are soon left alone keep what went wrong, and new keys take other paths than old ones.
            if matches!(object, Object::Register | Object::RwRegister | Object::List)
                || variant.is_described() && matches!(object, Object::Set | Object::Counter)
            {
                let ops = one_of(shape.ops_per_key, rng);
                // Only reads show what such a server has, so a key must neither be overwritten for long, nor be hard to check.
                let ops = if variant.is_described() { ops.min(OPS_PER_KEY_MAX) } else { ops };
                variant.clients.registers.ops_per_key = Some(ops);
                ops_per_key = Some(ops).filter(|ops| *ops < 200);
            }
        }
        let mut value_size = 0;
        if self.varies(Aspect::Values) && matches!(object, Object::Register | Object::Log) {
            // A key that is soon replaced may never get a value that a compare-and-set expects.
            let has_cas = object == Object::Register
                && self.real.system.facts().has_cas
                && super::offered::allows_cas(variant)
                && ops_per_key.is_none_or(|ops| ops >= 8)
                && (theme.load == Load::Contended
                    || theme.load == Load::Mixed
                        && (variant.offers(DELETE) || rng.random_ratio(1, 3)));
            value_size = self.draw_writes(variant, has_cas, theme.load, rng);
        }
        if self.varies(Aspect::Rate) {
            let limits = [
                one_of(shape.rates, rng),
                ops_per_key.map(|ops| ops * shape.new_keys_max),
                (BYTES_PER_SECOND_MAX * self.scale.slowness as u32).checked_div(value_size),
            ];
            let pace = |rate: u32| {
                Pace::Poisson(interval_of_rate(f64::from(rate) / self.scale.slowness as f64))
            };
            variant.clients.pace = limits.into_iter().flatten().min().map(pace);
        }
    }

    /// Draws the mix of operations, and the sizes of values and batches. Returns the size of values.
    fn draw_writes(&self, variant: &mut Workload, has_cas: bool, load: Load, rng: &mut Rng) -> u32 {
        let (read, write, cas) = match load {
            Load::Quiet => (1, 1, 0),
            Load::Steady => (1, 2, 0),
            Load::Contended => (2, 2, 6),
            Load::Bulky => (1, 4, 0),
            Load::Mixed => one_of(&[(1, 1, 1), (3, 1, 1), (1, 3, 1)], rng),
        };
        variant.clients.registers.mix = Mix { read, write, cas: if has_cas { cas } else { 0 } };
        let (value_size, batch_size) = match load {
            _ if has_cas || self.base.client_program().is_some() => (0, 1),
            // A kill most often hits a write that is half applied if each write is much work.
            Load::Bulky if self.internals.batch_size_max > 1 => (0, 100),
            Load::Bulky => (BULKY_BYTES, 1),
            Load::Mixed => {
                (one_of(&[0, 0, 0, 100, 1000, 32_000], rng), one_of(&[1, 1, 1, 10, 100], rng))
            }
            Load::Quiet | Load::Steady | Load::Contended => (0, 1),
        };
        let value_size = if self.internals.has_value_sizes { value_size } else { 0 };
        set_write_sizes(variant, value_size, batch_size.min(self.internals.batch_size_max as u32));
        value_size
    }

    /// Gives the servers the settings that the activity needs, and perhaps small values for others.
    fn draw_settings(&self, variant: &mut Workload, Theme { activity, .. }: Theme, rng: &mut Rng) {
        if !self.varies(Aspect::Settings) {
            return;
        }
        // The stronger a guarantee is, the more bugs break it.
        if self.base.draws_modes() {
            variant.use_durable_setting();
        }
        let mut drawn = (activity.settings)(self.internals).to_vec();
        if rng.random_ratio(activity.strained, 8) {
            for setting in self.internals.settings.unwrap_or_default() {
                let value =
                    setting.small.choose(rng).filter(|_| activity.strained == 8 || rng.random());
                drawn.extend(value.map(|value| (setting.name, *value)));
            }
        }
        let settings = &mut cluster(variant).spec_mut().server_settings;
        for (name, value) in drawn {
            settings.entry(name.to_owned()).or_insert_with(|| value.to_owned());
        }
    }

    /// Shortens the timeouts of the servers in most runs. Returns the milliseconds that a failover then takes.
    fn draw_timeouts(&self, variant: &mut Workload, rng: &mut Rng) -> u64 {
        let settings = &mut cluster(variant).spec_mut().server_settings;
        if let Some((short, failover)) = self.internals.short_timeouts
            && self.varies(Aspect::Settings)
            && short.iter().all(|(name, _)| !settings.contains_key(*name))
            && rng.random_ratio(7, 8)
        {
            settings.extend(
                short.iter().map(|(name, value)| ((*name).to_owned(), (*value).to_owned())),
            );
            return failover;
        }
        self.scale.failover
    }

    /// Deletes can hide a lost write, and they switch the check of versions off. So most runs have none.
    fn draw_deletes(&self, variant: &mut Workload, load: Load, rng: &mut Rng) {
        let is_possible = self.varies(Aspect::Values)
            && !variant.is_described()
            && variant.clients.registers.object == Object::Register
            && variant.lacks_deletes().is_none();
        if is_possible && (load == Load::Quiet || load != Load::Steady && rng.random_ratio(1, 3)) {
            variant.clients.deletes = 1;
        }
    }

    /// After one stale read, sequential consistency cannot be decided with deletes or compare-and-sets. So only runs that are
    /// unlikely to have one keep them: those whose reads ask the leader, and in which no replaced leader lives on.
    fn keep_decidable(&self, variant: &mut Workload, promised: Condition) {
        let asks_leader = self
            .real
            .system
            .facts()
            .reads
            .last()
            .is_some_and(|mode| mode.name == cluster(variant).modes.read);
        let only_kills = variant
            .nemesis
            .iter()
            .all(|fault| fault.kind.changes_state && fault.kind.part == Part::Nodes);
        let may_be_stale = variant.config.n > 1 && !(asks_leader && only_kills);
        if promised == Condition::Sequential
            && may_be_stale
            && self.varies(Aspect::Values)
            && variant.clients.registers.object == Object::Register
        {
            (variant.clients.deletes, variant.clients.registers.mix.cas) = (0, 0);
        }
    }

    fn set_times(&self, variant: &mut Workload, theme: Theme) {
        let (slowness, clients) = (self.scale.slowness, &mut variant.clients);
        if self.varies(Aspect::Time) {
            let has_upgrade = self.real.spec().programs.upgrade_to.is_some();
            let upgrade = UPGRADE_TIME * u64::from(variant.config.n) * u64::from(has_upgrade);
            let has_faults = theme.has_faults() || !self.varies(Aspect::Faults);
            clients.time_limit =
                RUN_TIME * if has_faults { slowness } else { 1 } + upgrade * slowness;
        }
        // The final reads are repeated for as long as replicas differ, so the first need not wait for them.
        if self.varies(Aspect::Time) && self.real.system.replicas.is_some() {
            clients.settle = clients.settle.min(SECOND / 2);
        }
        // Such systems take seconds for their first requests, and may take minutes to return on a busy machine.
        if self.base.own_server().is_some() {
            clients.restart_timeout = clients.restart_timeout.max(15 * slowness * SECOND);
        } else if slowness > 2 {
            variant.sim.timeout = variant.sim.timeout.max(2 * SECOND);
            clients.settle = clients.settle.max(5 * SECOND);
            clients.restart_timeout = clients.restart_timeout.max(180 * SECOND);
        }
    }
}

#[cfg(test)]
mod tests;
