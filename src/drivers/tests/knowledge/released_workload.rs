//! The released view of a run.

use quorate_knowledge::compat::api::system::configured;
use quorate_knowledge::compat::api::workload::Workload;
use quorate_knowledge::workloads::{File, RunSpec};

fn spec(text: &str) -> RunSpec {
    File::parse("w.toml".as_ref(), text).unwrap().to_spec().unwrap()
}

#[test]
fn the_view_loses_nothing() {
    let folder = concat!(env!("CARGO_MANIFEST_DIR"), "/../../workloads");
    let paths = walkdir::WalkDir::new(folder).into_iter().map(|entry| entry.unwrap().into_path());
    let files =
        paths.filter_map(|path| File::parse(&path, &std::fs::read_to_string(&path).ok()?).ok());
    let mut all: Vec<RunSpec> = files.filter_map(|file| file.to_spec().ok()).collect();
    // The public functions refuse a runbook.
    all.retain(|run| run.runbook().is_none());
    assert!(all.iter().filter(|run| run.is_real()).count() > 20);
    all.push(spec("[system]\nurl = 'etcd://127.0.0.1'\noverlap = true\nmax_downtime = '3s'"));
    all.push(spec(
        "[system]\nname = 'etcd'\nvary = ['keys']\n[[nemesis]]\nfault = 'crash'\nwhen_log = 'x'",
    ));
    for run in all {
        assert_eq!(Workload::of(run.clone()).to_spec(), run);
    }
}

#[test]
fn a_changed_setup_reaches_the_run_and_learns_from_it() {
    let mut workload = Workload::of(spec("[system]\nname = 'etcd'\nvalue_size = 9"));
    let choice = workload.system.as_mut().unwrap();
    let mut setup = choice.system.setup().clone();
    setup.delays_links = true;
    choice.system = configured(choice.system, setup);
    let run = workload.to_spec();
    let cluster = run.real().unwrap().spec();
    assert!(cluster.delays_links && cluster.clients.value_size == 9);
    cluster.observed.version.set("3.9".to_owned()).unwrap();
    assert_eq!(workload.system.unwrap().system.setup().version.get().unwrap(), "3.9");
}
