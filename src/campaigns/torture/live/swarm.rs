//! Swarm testing of a real system that Quorate starts (Groce et al., "Swarm testing", 2012). Each run draws everything
//! that the user has left open: its cluster, modes, load, settings and faults. Many bugs need a combination that no
//! single workload would have.

use std::collections::BTreeMap;
use std::path::Path;

use rand::RngExt as _;
use rand::seq::IndexedRandom as _;
use toml::{Table, Value};

use super::scenarios::{Machine, Scenario, Stage, TURNS, of_turn};
use super::{Election, variant};
use crate::cluster::setup::Aspect;
use crate::databases::internals::{CampaignScale, Internals};
use crate::databases::live::{Modes, SystemWithModes};
use crate::model::nemesis::FaultKind;
use crate::model::promise::Condition;
use crate::model::protocol::Object;
use crate::support::rng::{Rng, Seed};
use crate::support::time::{Nanos, SECOND};
use crate::workloads::{File, Workload};

/// What a server of the user gets instead of a scenario that its description does not allow. The next turn would mostly be
/// one without faults, and a new store has its bugs in elections more often than a mature one.
const SUBSTITUTES: [Scenario; 3] = [Scenario::Mixed, Scenario::Mixed, Scenario::PausedLeaders];
/// The draws of a cluster of one size, before the next size is tried.
const ATTEMPTS: usize = 12;
/// The time of a run, for a system that restarts within a second.
const RUN_TIME: Nanos = 10 * SECOND;
/// The time that the upgrade of one node may take.
const UPGRADE_TIME: Nanos = 5 * SECOND;
/// The most clients that are a process each. Starting more would take much of a run.
const PROGRAMS_MAX: u32 = 10;
/// The most bytes that clients write per second, so that no log outgrows what a system keeps for its replicas.
const BYTES_PER_SECOND_MAX: u32 = 4_000_000;

/// The variant for a run. `turn` counts up from run to run. `None` if the system guarantees nothing with what the user has fixed.
pub(super) fn draw(
    base: &Workload,
    turn: u64,
    seed: Seed,
    machine: Machine,
    election: Election,
) -> Option<Workload> {
    let (choice, rng) = (base.system?, &mut seed.fork("swarm"));
    let internals = Internals::of(choice.system);
    let scale = internals.campaign?;
    let scale = CampaignScale { slowness: scale.slowness.max(election.slowness()), ..scale };
    let swarm = Swarm { base, choice, internals, scale, machine };
    // A campaign has few runs, so scenarios take turns rather than being drawn.
    let later = (1..TURNS.len() as u64).map(|skipped| of_turn(turn.wrapping_add(skipped)));
    let substitute = base.own_server().map(|_| (SUBSTITUTES[(turn % 3) as usize], turn));
    let mut turns = [of_turn(turn)].into_iter().chain(substitute).chain(later);
    turns.find_map(|(scenario, round)| {
        // The size of the round may be one that the system or the scenario cannot have.
        let mut sizes = scenario.shape().nodes.to_vec();
        let place = round % sizes.len() as u64;
        sizes.rotate_left(place as usize);
        sizes
            .into_iter()
            .flat_map(|size| [size; ATTEMPTS])
            .find_map(|size| swarm.attempt(scenario, round, size, rng))
    })
}

struct Swarm<'a> {
    base: &'a Workload,
    choice: SystemWithModes,
    internals: &'static Internals,
    scale: CampaignScale,
    machine: Machine,
}

/// A workload file that is being changed. Reading it back rejects what the system does not support.
struct Draft(Table);

impl Draft {
    fn of(workload: &Workload) -> Option<Self> {
        workload.to_toml().parse().ok().map(Self)
    }

    fn table(&mut self, name: &str) -> &mut Table {
        let name = if name == "system" && self.0.contains_key("server") { "server" } else { name };
        self.0
            .get_mut(name)
            .and_then(Value::as_table_mut)
            .expect("a workload of a system has this table")
    }

    fn set(&mut self, table: &str, name: &str, value: impl Into<Value>) {
        self.table(table).insert(name.to_owned(), value.into());
    }

    fn remove(&mut self, table: &str, names: &[&str]) {
        self.table(table).retain(|name, _| !names.contains(&name));
    }

    fn resolve(&self, name: &str) -> Option<Workload> {
        let workload =
            File::parse(Path::new(""), &self.0.to_string()).ok()?.resolve_to_run().ok()?;
        Some(Workload { name: name.to_owned(), ..workload })
    }
}

fn one_of<T: Copy>(all: &[T], rng: &mut Rng) -> T {
    *all.choose(rng).expect("there is a choice")
}

impl Swarm<'_> {
    fn varies(&self, aspect: Aspect) -> bool {
        self.base.varied().contains(&aspect)
    }

    /// A variant with this scenario; `None` if what was drawn does not allow it, or guarantees nothing.
    fn attempt(
        &self,
        scenario: Scenario,
        round: u64,
        size: u16,
        rng: &mut Rng,
    ) -> Option<Workload> {
        let base = self.base;
        let mut draft = Draft::of(base)?;
        draft.remove("system", &["vary"]);
        if self.varies(Aspect::Nodes) {
            draft.set("cluster", "nodes", i64::from(size));
        }
        // Without faults, only contention can break a guarantee. Transactions have the most of both.
        let is_contended = scenario == Scenario::Saturation;
        let object = self.draw_object(&mut draft, is_contended, rng);
        if base.own_server().is_none() {
            self.draw_modes(&mut draft, object, is_contended || rng.random_ratio(1, 2), rng)?;
        }
        self.draw_load(&mut draft, object, scenario, rng);
        // A missing sync only shows if a write was acknowledged just before the power failed. Large writes and small
        // settings make that rare.
        let seeks_missing_sync = scenario == Scenario::PowerFailures && size == 1;
        if seeks_missing_sync && self.varies(Aspect::Values) {
            draft.remove("system", &["value_size", "batch_size"]);
        }
        // After a long outage, small settings would make the leader send a snapshot instead of its log.
        if !seeks_missing_sync && scenario != Scenario::LongOutage {
            self.draw_settings(&mut draft, scenario.shape().has_all_settings, rng);
        }
        let mut variant = draft.resolve(&base.name)?;
        // The modes may wait for more replicas than there are.
        if variant.system?.terms(variant.config.n).is_some_and(|terms| terms.choice().is_err()) {
            return None;
        }
        self.set_times(&mut variant, scenario);
        let promised = variant.promise().condition;
        if self.varies(Aspect::Faults) {
            let (slowness, machine) = (self.scale.slowness, self.machine);
            let stage =
                Stage { round, workload: &variant, internals: self.internals, slowness, machine };
            let mut faults = scenario.faults(&stage, rng)?;
            faults.extend(
                base.nemesis.iter().filter(|fault| *fault.kind == FaultKind::UPGRADE).cloned(),
            );
            variant.nemesis = faults;
            scenario.about().clone_into(&mut variant.about);
        } else {
            variant.nemesis.iter_mut().for_each(|fault| variant::stretch(fault, rng));
        }
        // A fault that the system does not promise to survive would leave nothing to check.
        let variant = Draft::of(&variant)?.resolve(&base.name)?;
        (promised > Condition::WrittenValues && variant.promise().condition == promised)
            .then_some(variant)
    }

    fn draw_object(&self, draft: &mut Draft, prefers_transactions: bool, rng: &mut Rng) -> Object {
        let (facts, own) = (self.choice.system.facts(), self.base.clients.registers.object);
        if !self.varies(Aspect::Object) {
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
            Object::RwRegister | Object::List if prefers_transactions => 120,
            Object::Register | Object::RwRegister | Object::List | Object::Log | Object::Queue => {
                12
            }
            _ => 1,
        };
        let object = *objects.choose_weighted(rng, weight).expect("a system has objects");
        if object != own {
            draft.remove("clients", &["mix", "ops_per_key", "values", "writers", "fencing"]);
            draft.remove("system", &["isolation"]);
            draft.set("clients", "object", object.name());
        }
        object
    }

    /// The stronger a guarantee is, the more bugs break it. So many runs have the strongest one, and the others any.
    fn draw_modes(
        &self,
        draft: &mut Draft,
        object: Object,
        is_strongest: bool,
        rng: &mut Rng,
    ) -> Option<()> {
        let SystemWithModes { system, modes: own } = self.choice;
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
            by_guarantee.entry(system.promise(modes).condition).or_default().push(modes);
        }
        let groups: Vec<_> = by_guarantee.into_values().collect();
        let modes = if is_strongest { groups.last() } else { groups.choose(rng) }?.choose(rng)?;
        draft.set("system", "read", modes.read);
        draft.set("system", "write", modes.write);
        if self.varies(Aspect::Isolation) && object.has_transactions() {
            let levels = system.isolations();
            let level = if is_strongest { levels.last() } else { levels.choose(rng) }?;
            draft.set("system", "isolation", level.name);
        }
        Some(())
    }

    fn draw_load(&self, draft: &mut Draft, object: Object, scenario: Scenario, rng: &mut Rng) {
        let (mut clients, shape) = (self.base.clients.count, scenario.shape());
        if self.varies(Aspect::Clients) {
            clients = one_of(shape.clients, rng);
            if self.base.client_program().is_some() {
                clients = clients.min(PROGRAMS_MAX);
            }
            draft.set("clients", "count", clients);
        }
        let mut ops_per_key = None;
        if self.varies(Aspect::Keys) {
            draft.remove("clients", &["keys"]);
            if object == Object::Register {
                draft.set("clients", "keys", clients * one_of(&[1, 2, 8], rng) / 2 + 1);
            }
            // Values that are soon left alone keep what went wrong, and new keys take other paths than old ones.
            if matches!(object, Object::Register | Object::RwRegister | Object::List) {
                let ops = one_of(shape.ops_per_key, rng);
                draft.set("clients", "ops_per_key", ops);
                ops_per_key = Some(ops).filter(|ops| *ops < 200);
            }
        }
        let mut value_size = 0;
        if self.varies(Aspect::Values) && matches!(object, Object::Register | Object::Log) {
            // A key that is soon replaced may never get a value that a compare-and-set expects.
            let has_cas = object == Object::Register
                && self.choice.system.facts().has_cas
                // The client of the user may lack it.
                && self.base.own_server().is_none()
                && self.base.client_program().is_none()
                && ops_per_key.is_none_or(|ops| ops >= 8)
                && !self.needs_batches(scenario)
                && rng.random_ratio(1, 3);
            value_size = self.draw_writes(draft, object, has_cas, scenario, rng);
        }
        if self.varies(Aspect::Rate) {
            let limits = [
                one_of(shape.rates, rng),
                ops_per_key.map(|ops| ops * shape.new_keys_max),
                BYTES_PER_SECOND_MAX.checked_div(value_size),
            ];
            draft.remove("clients", &["rate", "pace"]);
            if let Some(rate) = limits.into_iter().flatten().min() {
                draft.set("clients", "rate", f64::from(rate) / self.scale.slowness as f64);
            }
        }
    }

    /// A run has few kills. They most often hit a write that is half applied if each write is much work.
    fn needs_batches(&self, scenario: Scenario) -> bool {
        scenario == Scenario::RapidKills && self.internals.batch_size_max > 1
    }

    /// Draws the mix of operations, and the sizes of values and batches. Returns the size of values.
    fn draw_writes(
        &self,
        draft: &mut Draft,
        object: Object,
        has_cas: bool,
        scenario: Scenario,
        rng: &mut Rng,
    ) -> u32 {
        let is_busy = scenario.shape().is_busy;
        let (read, write) = if is_busy { (1, 4) } else { one_of(&[(1, 1), (3, 1), (1, 3)], rng) };
        let weights = [read, write, i64::from(has_cas)];
        let mix = object
            .kind()
            .functions
            .iter()
            .zip(weights)
            .map(|(name, weight)| ((*name).to_owned(), weight.into()));
        draft.set("clients", "mix", mix.collect::<Table>());
        draft.remove("system", &["value_size", "batch_size"]);
        // A follower falls behind by the number of writes, so small ones get it there soonest.
        if has_cas || scenario == Scenario::CatchUp || self.base.client_program().is_some() {
            return 0;
        }
        let batch_sizes: &[u32] = match (self.needs_batches(scenario), is_busy) {
            (true, _) => &[100],
            (false, true) => &[1, 100, 100],
            (false, false) => &[1, 1, 1, 10, 100],
        };
        let batch_size = one_of(batch_sizes, rng);
        let batch_size = batch_size.min(self.internals.batch_size_max as u32);
        if batch_size > 1 {
            draft.set("system", "batch_size", batch_size);
        }
        let value_size = one_of(&[0, 0, 0, 100, 1000, if is_busy { 0 } else { 32_000 }], rng);
        if value_size == 0 || !self.internals.has_value_sizes {
            return 0;
        }
        draft.set("system", "value_size", value_size);
        value_size
    }

    /// Gives some settings of the servers small values, or all of them if the scenario `needs_all`.
    fn draw_settings(&self, draft: &mut Draft, needs_all: bool, rng: &mut Rng) {
        let has_some = self.varies(Aspect::Settings) && (needs_all || rng.random_ratio(1, 2));
        for setting in self.internals.settings.unwrap_or_default().iter().filter(|_| has_some) {
            let Some(value) =
                setting.small.choose(rng).filter(|_| needs_all || rng.random_ratio(1, 2))
            else {
                continue;
            };
            let settings = draft.table("system").entry("settings").or_insert(Table::new().into());
            if let Some(settings) = settings.as_table_mut() {
                settings.entry(setting.name).or_insert((*value).into());
            }
        }
    }

    fn set_times(&self, variant: &mut Workload, scenario: Scenario) {
        let (slowness, clients) = (self.scale.slowness, &mut variant.clients);
        if self.varies(Aspect::Time) {
            let has_upgrade = self.choice.system.setup().upgrade_to.is_some();
            let upgrade = UPGRADE_TIME * u64::from(variant.config.n) * u64::from(has_upgrade);
            let own = scenario.shape().length * RUN_TIME;
            clients.time_limit = (own + upgrade) * slowness;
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
mod tests {
    use std::collections::BTreeSet;

    use super::super::tests::parsed;
    use super::*;
    use crate::databases::SERVER_SYSTEMS;
    use crate::model::nemesis::Targets;

    fn variants(text: &str, fixed: &[Aspect], count: u64, has_own_disks: bool) -> Vec<Workload> {
        let mut base = parsed(&format!("expect = \"promise\"\n{text}"));
        base.vary(Aspect::ALL.into_iter().filter(|aspect| !fixed.contains(aspect)).collect());
        (0..count)
            .map(|turn| {
                draw(
                    &base,
                    turn,
                    Seed(turn),
                    Machine { has_own_disks, can_slow_disks: true },
                    Election::default(),
                )
                .expect("something is guaranteed")
            })
            .collect()
    }

    #[test]
    fn every_variant_has_a_guarantee_and_can_be_saved() {
        for system in
            SERVER_SYSTEMS.iter().filter(|system| Internals::of(**system).campaign.is_some())
        {
            let text = format!("[system]\nname = \"{}\"", system.facts().name);
            for variant in variants(&text, &[], TURNS.len() as u64, false) {
                assert!(
                    variant.promise().condition > Condition::WrittenValues,
                    "{}",
                    variant.to_toml()
                );
                assert!(!variant.hazards_to_prepare().lost_unsynced && variant.varied().is_empty());
                assert_eq!(parsed(&variant.to_toml()), variant);
            }
        }
    }

    #[test]
    fn a_campaign_uses_all_that_a_system_has() {
        let all = variants("[system]\nname = \"etcd\"", &[], 150, true);
        let faults: BTreeSet<_> =
            all.iter().flat_map(|it| &it.nemesis).map(|fault| fault.kind.name).collect();
        assert_eq!(
            Vec::from_iter(faults).join(" "),
            "compact crash defragment flip-bits full-disks isolate-until-snapshot partition pause remove-member \
             rolling-restart slow-disks transfer-leadership truncate"
        );
        assert_eq!(all.iter().map(|it| it.config.n).collect::<BTreeSet<_>>(), (1..=5).collect());
        assert!(all.iter().any(|it| it.hazards().lost_unsynced));
        assert!(all.iter().any(|it| it.clients.registers.ops_per_key == Some(2)));
        assert!(all.iter().any(|it| it.clients.pace.is_none()));
        let has_settings =
            |it: &Workload| !it.system.unwrap().system.setup().server_settings.is_empty();
        let (outages, others): (Vec<_>, Vec<_>) =
            all.into_iter().partition(|it| it.about == Scenario::LongOutage.about());
        assert!(!outages.is_empty() && !outages.iter().any(has_settings));
        assert!(others.iter().any(has_settings));
    }

    #[test]
    fn a_server_of_the_user_gets_the_faults_that_its_description_allows() {
        let kinds = |fields: &str| {
            let text = format!("[server]\nstart = \"x\"\nport = 1\nclient = \"c\"\n{fields}");
            let fixed = [
                Aspect::Nodes,
                Aspect::Object,
                Aspect::Read,
                Aspect::Write,
                Aspect::Isolation,
                Aspect::Settings,
            ];
            let all = variants(&text, &fixed, 88, true);
            assert!(all.iter().all(|it| it.config.n == 3
                && it.clients.registers.mix.cas == 0
                && parsed(&it.to_toml()) == *it));
            assert_eq!(all.iter().any(|it| it.hazards().lost_unsynced), !fields.contains("syncs"));
            let faults = all.iter().flat_map(|it| &it.nemesis);
            let name = |fault: &crate::model::nemesis::FaultSchedule| {
                fault.kind.directions.trigger.map_or(fault.kind.name, |_| "timed-kill")
            };
            Vec::from_iter(faults.map(name).collect::<BTreeSet<_>>()).join(" ")
        };
        assert_eq!(kinds("syncs = false"), "crash full-disks partition pause rolling-restart");
        let all = "leader = \"l\"\njoin = \"j\"\nleave = \"l\"\ncompact = \"c\"\nfiles = [\"*\"]\n\
                   moments = [{ when_log = \"x\", during = \"compact\" }]\nsnapshot_transfer = { writes = 9, log = \"x\" }";
        assert_eq!(
            kinds(all),
            "compact crash flip-bits full-disks isolate-until-snapshot partition pause remove-member rolling-restart \
             slow-disks timed-kill truncate"
        );
    }

    #[test]
    fn clusters_have_one_to_five_nodes() {
        for system in ["nats", "postgresql", "redis", "zookeeper"] {
            let all = variants(&format!("[system]\nname = \"{system}\""), &[], 150, true);
            let sizes: BTreeSet<u16> = all.iter().map(|it| it.config.n).collect();
            assert_eq!(sizes, (1..=5).collect(), "{system}");
        }
    }

    #[test]
    fn every_cycle_has_a_power_failure_that_would_show_a_missing_sync() {
        let shows_it = |variant: &Workload| {
            let text = variant.to_toml();
            variant.config.n == 1
                && variant.hazards().lost_unsynced
                && variant.nemesis.iter().any(|fault| *fault.kind == FaultKind::SLOW_DISKS)
                && !["settings", "value_size", "batch_size"].iter().any(|it| text.contains(it))
        };
        let all = variants("[system]\nname = \"etcd\"", &[], 150, true);
        let shown: Vec<bool> = all.iter().map(shows_it).collect();
        assert!(shown.windows(TURNS.len()).all(|cycle| cycle.contains(&true)), "{shown:?}");
    }

    #[test]
    fn no_fault_needs_a_minority_of_a_cluster_that_has_none() {
        for n in 1..=2 {
            let base = parsed(&format!("[system]\nname = \"etcd\"\n[cluster]\nnodes = {n}"));
            let internals = Internals::of(base.system.unwrap().system);
            let machine = Machine { has_own_disks: true, can_slow_disks: true };
            for turn in 0..5000 {
                let (scenario, round) = of_turn(turn);
                let stage = Stage { round, workload: &base, internals, slowness: 1, machine };
                let faults = scenario.faults(&stage, &mut Seed(turn).fork("swarm"));
                for fault in faults.unwrap_or_default() {
                    assert_ne!(fault.targets, [Targets::Minority], "{n} nodes: {scenario:?}");
                }
            }
        }
    }

    #[test]
    fn a_kill_of_a_single_redis_may_lose_writes() {
        let all = variants("[system]\nname = \"redis\"", &[], 100, true);
        let alone: Vec<_> = all.iter().filter(|it| it.config.n == 1).collect();
        let is_killed =
            |it: &&&Workload| it.nemesis.iter().any(|fault| *fault.kind == FaultKind::CRASH);
        assert!(alone.iter().filter(is_killed).count() > 1);
        assert!(alone.iter().filter(is_killed).all(|it| !it.durability().needs_final_reads()));
        assert!(alone.iter().all(|it| it.system.unwrap().modes.write != "wait-one"));
        assert!(all.iter().all(|it| !it.hazards().lost_unsynced));
    }

    #[test]
    fn what_the_user_has_fixed_stays() {
        let text = "[system]\nname = \"etcd\"\nread = \"serializable\"\nsettings = { snapshot-count = 7 }\n\
                    [cluster]\nnodes = 4\n[clients]\ncount = 9\nkeys = 11\nrate = 50\ntime_limit = \"3s\"\n\
                    [[nemesis]]\nfault = \"pause\"";
        let open = [Aspect::Values, Aspect::Settings, Aspect::Object];
        let fixed: Vec<_> =
            Aspect::ALL.into_iter().filter(|aspect| !open.contains(aspect)).collect();
        let base = parsed(text);
        for variant in variants(text, &fixed, 30, true) {
            let (SystemWithModes { system, modes }, clients) =
                (variant.system.unwrap(), &variant.clients);
            assert_eq!(
                (modes.read, variant.config.n, clients.count, clients.registers.keys),
                ("serializable", 4, 9, 11)
            );
            assert_eq!((clients.pace, clients.time_limit), (base.clients.pace, 3 * SECOND));
            assert_eq!(system.setup().server_settings["snapshot-count"], "7");
            assert!(matches!(&variant.nemesis[..], [fault] if *fault.kind == FaultKind::PAUSE));
        }
    }
}
