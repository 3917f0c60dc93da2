//! The built-in workloads, in a directory without a checkout.

use std::fs;

use super::{Shell, project};

#[test]
fn a_file_comes_before_a_built_in_workload_of_its_name() {
    let shell = Shell::new();
    shell.write("stale-read", "[cluster]\nprotocol = \"raft\"\n");
    assert_eq!(shell.quorate("explain stale-read --json").ends(0).json()["protocol"], "raft");
    assert_eq!(shell.quorate("explain majority-abd --json").ends(0).json()["protocol"], "abd");
}

#[test]
fn a_name_that_selects_no_workload_says_what_would() {
    let shell = Shell::new();
    for (name, hint) in [
        ("redis-wait", "expected famous/redis-wait or systems/redis-wait"),
        ("stale-reads", "`quorate workloads` lists"),
        ("elsewhere/stale-read.toml", "the built-in workload is called stale-read"),
        ("maelstrom/raft", "`quorate workloads --export .`"),
    ] {
        let called = shell.quorate(&format!("run {name}")).ends(254);
        assert!(called.err.contains(hint), "{name}: {}", called.err);
    }
}

#[test]
fn all_are_listed_and_exported_but_no_edited_file_is_replaced() {
    let shell = Shell::new();
    let listed = shell.quorate("workloads --json").ends(0).json();
    shell.quorate("workloads --export .").ends(0);
    let listed = listed.as_array().expect("a list");
    assert!(listed.len() > 100);
    for one in listed {
        let path = format!("workloads/{}.toml", one["full_name"].as_str().expect("a name"));
        assert_eq!(fs::read(shell.path(&path)).unwrap(), fs::read(project(&path)).unwrap());
    }
    shell.write("workloads/maelstrom/raft.py", "mine");
    assert!(shell.quorate("workloads --export .").ends(254).err.contains("raft.py exists"));
    assert_eq!(fs::read_to_string(shell.path("workloads/maelstrom/raft.py")).unwrap(), "mine");
}

#[test]
fn a_built_in_workload_gives_the_same_run_as_its_file() {
    let digest = |workload: &str| {
        let shell = Shell::new();
        let run =
            shell.quorate(&format!("run {workload} --seed 1 --ops 200 --json")).ends(0).json();
        assert_eq!(run["workload"], "stale-read");
        shell.json(&format!("{}/run.json", shell.only_run()))["digest"].clone()
    };
    let of_file = digest(&project("workloads/first-steps/stale-read.toml"));
    assert_eq!(digest("stale-read"), of_file);
    assert_eq!(digest("first-steps/stale-read"), of_file);
}

#[test]
fn what_is_assumed_about_an_input_is_said() {
    let shell = Shell::new();
    shell.write("empty.toml", "# nothing\n");
    shell.write("apart.csv", "from,to,rtt_ms\neu,us,80\neu,ap,200\n");
    shell.write("nodes.csv", "from,to,rtt_ms\nn1,n2,8\nn1,n3,8\n");
    shell.write("case.csv", "from,to,rtt_ms\neu,us,8\nUS,eu,8\n");
    let run = "run --ops 300 --seed 1 --nemesis none";
    for (call, code, expected) in [
        (format!("{run} empty.toml"), 0, "empty.toml has no settings"),
        (format!("{run} --latencies apart.csv"), 254, "no time between ap and us"),
        (format!("{run} --latencies nodes.csv"), 0, "no time between n2 and n3: these links keep"),
        (format!("{run} --latencies case.csv"), 0, "`US` is taken as `us`"),
        (format!("{run} --latencies case.csv"), 0, "no time within eu"),
        ("explain cassandra --rf us=3,US=3".to_owned(), 0, "`US` and `us` look alike"),
    ] {
        let called = shell.quorate(&call).ends(code);
        assert_eq!(called.err.matches(expected).count(), 1, "{call}: {}", called.err);
    }
    assert!(shell.quorate("explain --search 3").ends(0).out.contains("n3"));
    let many = shell.quorate("prove --n 64 --states 10").ends(2);
    assert!(many.out.contains("1 move deep"), "{}", many.out);
}

#[test]
fn the_name_of_a_database_starts_no_server() {
    let shell = Shell::new();
    for system in quorate_databases::driver::Driver::startable() {
        for name in [system.facts().name.to_owned(), format!("{}@3.5", system.facts().name)] {
            let called = shell.quorate(&format!("torture {name} --dry-run"));
            if called.code == Some(0) {
                assert!(called.out.contains("simulated"), "{name}: {}", called.out);
            } else {
                assert!(called.ends(254).err.contains(&format!("--system {name}")), "{name}");
            }
        }
    }
}
