//! `--world netns`: the kernel partitions nodes, whatever program they run.

use std::process::{Command, Stdio};

use quorate_harness::client::{Action, Response};
use quorate_harness::nemesis::FaultAction;
use quorate_harness::world::WorldKind;

use super::attempts::until_shown;
use super::left::{assert_nothing_runs_in, is_possible, namespaces_of};
use super::shell::{Shell, project};

use super::world::Client;

/// The packet filter of a node, as printed by `nft`.
fn filter(namespace: &str) -> String {
    let mut command = Command::new("ip");
    command.args(["netns", "exec", namespace, "nft", "list", "ruleset"]).stdin(Stdio::null());
    let output = command.output().expect("there is an ip");
    assert!(output.status.success(), "{output:?}");
    String::from_utf8(output.stdout).expect("text")
}

/// The name of the network namespace of a process.
fn namespace_of(process: u32) -> String {
    let output = Command::new("ip").args(["netns", "identify", &process.to_string()]).output();
    String::from_utf8_lossy(&output.expect("there is an ip").stdout).trim().to_owned()
}

#[test]
fn the_kernel_drops_packets_from_partitioned_nodes() {
    if !is_possible() {
        return;
    }
    let mut client =
        Client::in_world(WorldKind::Netns, "r = 2\nw = 2", "300ms", "latency = \"constant 0ms\"");
    assert_eq!(client.insist(0, Action::Write(1)), Response::Written);
    let first = &namespace_of(client.world.process(0).expect("it runs"));
    // Other tests of this process have namespaces, too.
    let ours = first.strip_suffix("n1").expect("a namespace of n1");
    let count =
        || namespaces_of(std::process::id()).iter().filter(|name| name.starts_with(ours)).count();
    assert!(count() >= 3, "{first}");
    assert!(!filter(first).contains("drop"), "{}", filter(first));
    let cuts = vec![(0, 1), (1, 0), (0, 2), (2, 0)];
    client.apply(&FaultAction::Cut(cuts.clone()));
    assert!(
        filter(first).contains("ip saddr { 10.77.0.2, 10.77.0.3 } counter"),
        "{}",
        filter(first)
    );
    assert_eq!(client.ask(0, Action::Write(2)), Response::TimedOut);
    assert_eq!(client.insist(1, Action::Read), Response::Value(Some(1)));
    client.apply(&FaultAction::Heal(cuts));
    assert!(!filter(first).contains("drop"), "{}", filter(first));
    assert_eq!(client.insist(0, Action::Write(3)), Response::Written);
    client.apply(&FaultAction::Kill { nodes: vec![2], lose_unsynced: true });
    assert_eq!(client.ask(2, Action::Read), Response::Refused);
    client.apply(&FaultAction::Start(vec![2]));
    assert_eq!(client.insist(2, Action::Read), Response::Value(Some(3)));
    drop(client);
    assert_eq!(count(), 0);
}

mod slow {
    use super::*;

    #[test]
    fn workloads_have_the_expected_verdicts_in_namespaces() {
        if !is_possible() {
            return;
        }
        for (workload, headline) in [
            ("first-steps/majority-abd", "✓ Linearizable"),
            #[cfg(feature = "tls")]
            ("live/tls", "✓ Linearizable"),
            ("first-steps/lost-write-clock-skew", "✗ Not linearizable"),
        ] {
            let shell = Shell::new();
            let workload = project(&format!("workloads/{workload}.toml"));
            let run = format!("run {workload} --world netns --ops 2000 --time-limit 20s --seed 1");
            let run = || shell.quorate(&run);
            let called = if headline.starts_with('✗') {
                until_shown(|| run().shows(0))
            } else {
                run().ends(0)
            };
            assert!(called.out.starts_with(headline), "{}", called.out);
            assert_nothing_runs_in(&shell.path(""));
        }
        let shell = Shell::new();
        let workload = project("workloads/first-steps/stale-read.toml");
        let called = shell.quorate(&format!("run {workload} --world netns")).ends(254);
        assert!(called.err.contains("--world netns cannot slow links down"), "{}", called.err);
        for setting in ["bandwidth = 1000", "cut = \"reset\""] {
            std::fs::write(shell.path("w.toml"), format!("[network]\n{setting}\n"))
                .expect("it is writable");
            let called = shell.quorate("run w.toml --world netns").ends(254);
            assert!(
                called.err.contains("--world netns does not support network."),
                "{}",
                called.err
            );
        }
    }
}
