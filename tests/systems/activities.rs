//! The logs of real servers show that a fault fell inside its activity whenever a run says so.

use std::fs;

use super::is_there;
use super::shell::Shell;

/// Kills nodes, and then one of them again at a learned line. Returns the merged log.
fn merged_log(system: &str, first: &str) -> String {
    let shell = Shell::new();
    shell.write(
        "w.toml",
        format!(
            "expect = 'promise'\n[system]\nname = '{system}'\nvalue_size = 8000\n[clients]\nrate = 200\ntime_limit = '40s'\n\
             [[nemesis]]\nfault = 'crash'\n{first}\ninterval = '300ms'\nduration = '800ms'\nwait_for = 'health'\n\
             [[nemesis]]\nfault = 'crash'\ntargets = ['one']\nafter = 'end'\nrole = 'same'\nat_learned_log = true\n\
             within = '100ms'\ninterval = '1ms'\nduration = '50ms'\n"
        ),
    );
    shell.quorate("run w.toml --seed 1 --store runs");
    let run = fs::read_dir(shell.path("runs")).expect("it has run").next().expect("it has run");
    fs::read_to_string(run.expect("it is readable").path().join("merged.log"))
        .expect("it has a log")
}

/// Between the last restart and each such kill, its victim has logged the beginning, and no node the end.
fn assert_inside(system: &str, first: &str, begins: &[&str], ends: &[&str]) {
    if !is_there(system) {
        return;
    }
    let log = merged_log(system, first);
    let lines: Vec<&str> = log.lines().collect();
    let notes =
        (0..lines.len()).filter(|place| lines[*place].ends_with("fell inside its activity"));
    let mut count = 0;
    for note in notes {
        let kill = lines[note..].iter().find_map(|line| line.split_once("(nemesis) crash: "));
        let victim = format!(" {} ", kill.expect("the kill follows").1);
        let restart = lines[..note].iter().rposition(|line| line.contains("(nemesis) restart"));
        let since = &lines[restart.expect("a restart came first")..note];
        let own =
            || since.iter().filter(|line| line.contains(&victim) && !line.contains("(nemesis)"));
        let has = |texts: &[&str]| own().any(|line| texts.iter().any(|text| line.contains(text)));
        assert!(has(begins) && !has(ends), "{system}:\n{}", since.join("\n"));
        count += 1;
    }
    assert!(count > 0, "no fault of {system} fell inside its activity");
}

const A_FOLLOWER: &str = "targets = ['one']\nrole = 'follower'";

#[test]
fn etcd_is_killed_while_it_catches_up() {
    assert_inside("etcd", A_FOLLOWER, &["elected leader"], &["published local member"]);
}

#[test]
fn zookeeper_is_killed_while_it_catches_up() {
    let begins = ["Getting a diff", "Getting a snapshot", "Truncating log"];
    assert_inside("zookeeper", A_FOLLOWER, &begins, &["received UPTODATE"]);
}

#[test]
fn nats_is_killed_while_it_recovers() {
    assert_inside("nats", "targets = ['all']", &["Starting restore"], &["new stream leader"]);
}
