//! Workloads for clusters that already run.

use quorate_databases::cluster::site::{Located, Location};
use quorate_databases::driver::{EXISTS, Existing};
use quorate_harness::support::time::SECOND;
use quorate_workload::{File, Workload};

fn parsed(text: &str) -> Workload {
    File::parse("w.toml".as_ref(), text).unwrap().resolve_to_run().unwrap()
}

#[test]
fn nodes_only_have_to_exist_for_commands_that_need_them() {
    for (fields, fault, is_checked) in [
        ("commands = 'docker'", "partition", true),
        ("commands = 'docker'\nkill = 'docker kill db-$NODE'", "kill", false),
        ("commands = 'systemd'", "kill", true),
        ("commands = 'systemd'", "partition", false),
    ] {
        let text =
            format!("[system]\nurl = 'etcd://a,b,c'\n{fields}\n[[nemesis]]\nfault = '{fault}'");
        assert_eq!(
            parsed(&text).existing().unwrap().commands.contains_key(EXISTS),
            is_checked,
            "{text}"
        );
    }
}

#[test]
fn a_stored_workload_keeps_its_helpers() {
    let text = "[system]\nurl = 'redis://a,b'\nhelpers = 's1=h:26379, h2,s3=[::1]:7'";
    let stored = parsed(&parsed(text).to_toml());
    let spec = stored.real().unwrap().spec();
    let helpers: Vec<String> = spec.site.helpers.iter().map(ToString::to_string).collect();
    assert_eq!(helpers, ["s1=h:26379", "h2=h2", "s3=[::1]:7"]);
}

#[test]
fn a_stored_workload_has_the_location_of_its_cluster_but_no_addresses_or_commands_from_there() {
    let text =
        "[system]\nkill = 'own'\n[require]\nmax_downtime = '5s'\n[[nemesis]]\nfault = 'delete-pod'";
    let mut file = File::parse("w.toml".as_ref(), text).unwrap();
    let location =
        Location::Kubernetes { pods: "shop/etcd".to_owned(), context: Some("test".to_owned()) };
    let mut existing = Existing::parse("etcd://etcd-0=127.0.0.1:40000").unwrap();
    existing.commands = ["kill", "start", "delete"].map(|name| (name, "found".to_owned())).into();
    let located = Located {
        ips: std::collections::BTreeMap::new(),
        ports: [("etcd-0".to_owned(), 2379)].into(),
        commands: existing.commands.clone(),
        is_forwarded: true,
    };
    file.set_located(&location, &existing, &[], &located);
    let stored = parsed(&file.resolve_to_run().unwrap().to_toml());
    assert_eq!((stored.max_downtime, stored.has_one_fault_at_a_time()), (Some(5 * SECOND), true));
    assert_eq!(
        (stored.clients.restart_timeout, stored.catch_up_timeout()),
        (360 * SECOND, 60 * SECOND)
    );
    let Existing { real, url, commands, .. } = stored.existing().unwrap().clone();
    assert_eq!((&*url, commands), ("etcd://etcd-0:2379", [("kill", "own".to_owned())].into()));
    assert_eq!(real.spec.site.location, Some(location));
}
