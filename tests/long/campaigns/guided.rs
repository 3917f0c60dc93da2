//! Whatever a guided search finds is an ordinary run; permanent faults; the models of real systems.

use std::fs;
use std::path::Path;

use quorate_campaigns::shrink::shrink_in_model;
use quorate_campaigns::torture::{Search, draw};
use quorate_checker::{Anomaly, Cancel, Op};
use quorate_databases::Driver;
use quorate_harness::simulator::Detail;
use quorate_harness::support::rng::Seed;
use quorate_run::record::Recorder;
use quorate_run::runner::{Run, SimulatedRun, simulate};
use quorate_workload::{File, Workload};

use super::resolve;

fn operations(run: &Run) -> Vec<Op> {
    run.history.keys.iter().flat_map(|key| key.ops.clone()).collect()
}

fn run(workload: &Workload) -> Run {
    simulate(workload, Seed(1), None, &mut |_| true).expect("nothing is written")
}

fn real(text: &str) -> Option<Workload> {
    File::parse(Path::new("real.toml"), text).expect("it is TOML").resolve_to_run().ok()
}

#[test]
fn a_branch_of_snapshots_equals_the_run_of_its_workload_file() {
    for (protocol, more) in [("abd", ""), ("raft", ""), ("raft", "change_points = 2")] {
        let text = format!(
            "[cluster]\nprotocol = \"{protocol}\"\n[clients]\nops = 500\nrate = 500\n[schedule]\naim = 0.05\n{more}\n\
                 [[nemesis]]\nfault = \"partition\"\n[[nemesis]]\nfault = \"crash\"\nduration = \"1ms\"\n"
        );
        let base = resolve("base.toml", &text);
        let finish = |run: SimulatedRun| operations(&run.finish(&mut |_| true).expect("no file"));
        let mut path = SimulatedRun::new(&base, Seed(1), Recorder::new(None), Detail::History);
        for seed in 0..3 {
            for _ in 0..40 {
                path.step(&mut |_| true).expect("no file").expect("the run is longer");
            }
            let parent = path.clone();
            path.branch(seed);
            let file = Workload { clients: base.clients.clone(), ..path.to_workload() }.to_toml();
            let replayed = operations(&run(&resolve("branch.toml", &file)));
            assert!(finish(parent) != replayed, "the branch changes nothing:\n{file}");
            assert!(finish(path.clone()) == replayed, "the replay differs:\n{file}");
        }
    }
}

#[test]
fn recovery_without_a_node_needs_quorums_without_it() {
    let stuck = |w: u16, without: &str| {
        let text = format!(
            "[cluster]\nw = {w}\n[clients]\nops = 50\nrecovery = \"1s\"\nrecovery_without = [{without}]"
        );
        run(&resolve("w.toml", &text)).recovery.expect("it is checked").stuck
    };
    assert_eq!(stuck(3, "\"n2\""), ["n1", "n3"]);
    assert!(stuck(3, "").is_empty() && stuck(2, "\"n2\"").is_empty());
}

#[test]
fn every_mode_of_a_real_system_has_a_valid_model_or_none() {
    let mut models = 0;
    for facts in Driver::startable().map(Driver::facts) {
        for (read, write) in
            facts.reads.iter().flat_map(|r| facts.writes.iter().map(move |w| (r.name, w.name)))
        {
            let text =
                format!("[system]\nname = {:?}\nread = {read:?}\nwrite = {write:?}", facts.name);
            match real(&text).map(|real| real.model()) {
                Some(Err(why)) => assert!(why.ends_with("has no model"), "{text}: {why}"),
                model => models += usize::from(model.is_some()),
            }
        }
    }
    assert!(models > 50, "only {models}");
}

#[test]
fn models_show_the_known_anomalies_of_real_systems() {
    for (name, anomaly) in [
        ("etcd-serializable", Anomaly::StaleRead),
        ("cassandra-skewed", Anomaly::LostWrite),
        ("redis-async", Anomaly::LostWrite),
    ] {
        let path = format!("{}/workloads/systems/{name}.toml", env!("CARGO_MANIFEST_DIR"));
        let real = real(&fs::read_to_string(path).expect("it is readable")).expect("it is valid");
        let shrunk =
            shrink_in_model(&real.model().expect("a model"), anomaly.into(), Cancel::NEVER);
        let shrunk = shrunk.unwrap_or_else(|| panic!("no {anomaly} in the model of {name}"));
        assert!(shrunk.after.ops <= 8, "{}", shrunk.workload.to_toml());
    }
}

#[test]
fn campaigns_add_no_fault_that_voids_the_guarantee_within_a_data_centre() {
    let base =
        resolve("w.toml", include_str!("../../../workloads/protocols/lww-local-quorum.toml"));
    assert!((0..50).all(|seed| !draw(&base, Seed(seed), 10, Search::Guided).hazards().clock_skew));
}

#[test]
fn a_chain_does_not_flood_a_wiped_node() {
    let text = "[cluster]\nprotocol = \"chain\"\n[clients]\nops = 300\ntime_limit = \"3s\"\nfinal_reads = false\n\
                    [[nemesis]]\nfault = \"wipe\"\ninterval = \"20ms\"\nduration = \"1ms\"\n\
                    [network]\nlatency = \"constant 100us\"";
    let messages = run(&resolve("w.toml", text)).traffic.messages;
    assert!(messages < 20_000, "{messages}");
}
