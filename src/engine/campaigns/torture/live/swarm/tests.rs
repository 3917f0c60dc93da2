use std::collections::BTreeSet;

use super::super::tests::parsed;
use super::*;
use crate::databases::SERVER_SYSTEMS;
use crate::model::nemesis::Targets;

fn variants(text: &str, fixed: &[Aspect], count: u64, has_own_disks: bool) -> Vec<RunSpec> {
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
    for system in SERVER_SYSTEMS.iter().filter(|system| system.internals.campaign.is_some()) {
        let text = format!("[system]\nname = \"{}\"", system.facts().name);
        for variant in variants(&text, &[], 150, false) {
            assert!(
                variant.promise().condition > Condition::WrittenValues,
                "{}",
                variant.to_toml()
            );
            assert!(!variant.hazards_to_prepare().lost_unsynced && variant.varied.is_empty());
            assert_eq!(parsed(&variant.to_toml()), variant);
        }
        for variant in variants(&text, &[], 150, true) {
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
    let has_settings = |it: &RunSpec| !it.real().unwrap().spec().server_settings.is_empty();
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
            fault.directions.trigger.as_ref().map_or(fault.kind.name, |_| "timed-kill")
        };
        Vec::from_iter(faults.map(name).collect::<BTreeSet<_>>()).join(" ")
    };
    assert_eq!(
        kinds("syncs = false"),
        "crash full-disks partition pause rolling-restart slow-links"
    );
    let all = "leader = \"l\"\njoin = \"j\"\nleave = \"l\"\ncompact = \"c\"\nfiles = [\"*\"]\n\
                   moments = [{ when_log = \"x\", during = \"compact\" }]\nsnapshot_transfer = { writes = 9, log = \"x\" }";
    assert_eq!(
        kinds(all),
        "compact crash flip-bits full-disks isolate-until-snapshot partition pause remove-member rolling-restart \
             slow-disks slow-links timed-kill truncate"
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
    let shows_it = |variant: &RunSpec| {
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
        let real = base.real().unwrap();
        let machine = Machine { has_own_disks: true, can_slow_disks: true };
        for turn in 0..5000 {
            let (scenario, round) = of_turn(&TURNS, turn);
            let stage = Stage { round, workload: &base, real, slowness: 1, machine };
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
    let is_killed = |it: &&&RunSpec| it.nemesis.iter().any(|fault| *fault.kind == FaultKind::CRASH);
    assert!(alone.iter().filter(is_killed).count() > 1);
    assert!(alone.iter().filter(is_killed).all(|it| !it.durability().needs_final_reads()));
    assert!(alone.iter().all(|it| it.real().unwrap().modes.write != "wait-one"));
    assert!(all.iter().all(|it| !it.hazards().lost_unsynced));
}

#[test]
fn what_the_user_has_fixed_stays() {
    let text = "[system]\nname = \"etcd\"\nread = \"serializable\"\nsettings = { snapshot-count = 7 }\n\
                    [cluster]\nnodes = 4\n[clients]\ncount = 9\nkeys = 11\nrate = 50\ntime_limit = \"3s\"\n\
                    [[nemesis]]\nfault = \"pause\"";
    let open = [Aspect::Values, Aspect::Settings, Aspect::Object];
    let fixed: Vec<_> = Aspect::ALL.into_iter().filter(|aspect| !open.contains(aspect)).collect();
    let base = parsed(text);
    for variant in variants(text, &fixed, 30, true) {
        let (RealCluster { spec, modes, .. }, clients) =
            (variant.real().unwrap(), &variant.clients);
        assert_eq!(
            (modes.read, variant.config.n, clients.count, clients.registers.keys),
            ("serializable", 4, 9, 11)
        );
        assert_eq!((clients.pace, clients.time_limit), (base.clients.pace, 3 * SECOND));
        assert_eq!(spec.server_settings["snapshot-count"], "7");
        assert!(matches!(&variant.nemesis[..], [fault] if *fault.kind == FaultKind::PAUSE));
    }
}
