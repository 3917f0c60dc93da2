//! Bad answers end with a command. These tests paste it, and check that it does what its line promises.

use quorate_databases::MODELLED_SYSTEMS;

use super::Shell;
use super::shell::Called;
use crate::size::all_or_each;

/// A text in which each continued command is on one line.
pub(crate) fn unwrapped(text: &str) -> String {
    text.replace("\\\n               ", "")
}

/// What the last command of an answer promises, and its arguments.
pub(crate) fn suggestion(call: &str, answer: &Called) -> (String, String) {
    let text = &answer.out;
    let (_, end) = text.rsplit_once("\nnext ").unwrap_or_else(|| panic!("{call}: {answer:#?}"));
    let (purpose, command) = end.split_once(":\n             quorate ").expect("a command follows");
    let arguments = unwrapped(command.trim());
    assert!(!arguments.contains('\n'), "the command is not the end: {text}");
    (purpose.split_whitespace().collect::<Vec<_>>().join(" ") + ":", arguments)
}

pub(crate) fn pasted(shell: &Shell, arguments: &str) -> Called {
    let mut command = std::process::Command::new("sh");
    command.args(["-c", &format!("\"$0\" {arguments}"), env!("CARGO_BIN_EXE_quorate")]);
    let output = command.current_dir(shell.path("")).output().expect("it starts");
    let [out, err] =
        [output.stdout, output.stderr].map(|it| String::from_utf8_lossy(&it).into_owned());
    Called { code: output.status.code(), out, err }
}

/// Each database with its defaults, and with the first value of each of its levels.
pub(crate) fn clusters() -> Vec<String> {
    let mut all = Vec::new();
    for system in all_or_each(MODELLED_SYSTEMS, 7) {
        let levels = system.settings.iter().filter(|it| ["read", "write"].contains(&it.option));
        let weak = levels.filter_map(|it| {
            Some(format!(
                " --set '{}={}'",
                it.name(),
                it.values(3).find(|own| *own != it.default_for(3))?
            ))
        });
        all.extend([system.name.to_owned(), system.name.to_owned() + &weak.collect::<String>()]);
    }
    all.dedup();
    all
}

/// The options that a table of two sides offers first. Only the user knows which is true, so no command follows it.
fn first_side(text: &str) -> Option<&str> {
    let is_table = text.starts_with("? Inconclusive: that depends on") && !text.contains("\nnext ");
    let line = text.lines().find(|line| is_table && line.starts_with("unknown "))?;
    line[line.find("--")?..].trim_end_matches('.').split(" or ").next()
}

#[test]
fn the_command_after_a_failed_gate_passes() {
    let (shell, mut met) = (Shell::new(), 0);
    for cluster in clusters() {
        for wish in [
            "--rf 2 --failures 1",
            "--failures 2",
            "--consistency linearizable",
            "--nodes 4 --zones 2 --lose-zone",
        ] {
            let mut call = format!("explain {cluster} {wish}");
            let mut answer = pasted(&shell, &call);
            if let Some(side) = first_side(&answer.out) {
                call = format!("{call} {side}");
                answer = pasted(&shell, &call);
            }
            if matches!(answer.code, Some(1 | 2)) {
                let (purpose, next) = suggestion(&call, &answer);
                assert_eq!(pasted(&shell, &next).code, Some(0), "{call}: {next}");
                let requirement = wish.rsplit("--").next().unwrap();
                let is_kept = next.contains(requirement) && !next.contains("--may-lose-writes");
                assert_eq!(is_kept, purpose.starts_with("This meets"), "{call}: {purpose} {next}");
                met += usize::from(is_kept);
            }
        }
    }
    assert!(met > clusters().len(), "{met}");
}

#[test]
fn the_command_after_a_probe_of_several_settings_explains_the_one_that_fails() {
    let (shell, call) = (Shell::new(), "probe -n 3 -r 2,1,3 -w 2 --consistency linearizable");
    let (_, next) = suggestion(call, &shell.quorate(call).ends(1));
    assert!(pasted(&shell, &next).ends(1).out.contains("R = 1, W = 2"), "{next}");
}

#[test]
fn the_command_after_a_time_limit_finishes_the_campaign() {
    for place in ["", "--store s", "--archive a", "--archive a --store s"] {
        let shell = Shell::new();
        let call = format!("torture --runs 2 --seed 1 --time-limit 1ms {place}");
        let (purpose, command) = suggestion(&call, &shell.quorate(&call).ends(2));
        pasted(&shell, &command).ends(0);
        let nights = std::fs::read_dir(shell.path("a/campaigns")).map_or(1, Iterator::count);
        assert_eq!(purpose.contains("continues"), nights == 1, "{call}: {purpose}");
    }
}

#[test]
fn the_command_after_an_inconclusive_exploration_decides_it() {
    let shell = Shell::new();
    for more in ["--states 3", "--depth 2", "--writers 0", "--protocol lww"] {
        let call = format!("prove --readers 1 {more}");
        pasted(&shell, &suggestion(&call, &shell.quorate(&call).ends(2)).1).ends(0);
    }
}

#[test]
fn a_remedy_can_be_appended() {
    let shell = Shell::new();
    for (appended, plain) in [
        ("cassandra --read ONE --read QUORUM", "cassandra --read QUORUM"),
        ("kafka --acks 1 acks=all min.insync.replicas=2", "kafka --acks all --min-insync 2"),
        ("kafka --set acks=1 --set acks=all", "kafka --acks all"),
        ("etcd --nodes 2 --nodes 3", "etcd --nodes 3"),
    ] {
        let [one, other] =
            [appended, plain].map(|it| shell.quorate(&format!("explain {it}")).ends(0).out);
        assert_eq!(one, other);
    }
}

#[test]
fn every_remedy_gives_its_guarantee_when_it_is_appended() {
    let shell = Shell::new();
    for cluster in clusters() {
        let explain =
            |more: &str| pasted(&shell, &format!("explain {cluster} {more} --json")).json();
        for remedy in explain("")["remedies"].as_array().into_iter().flatten() {
            let after = explain(remedy["change"].as_str().unwrap());
            assert_eq!(
                after["promise"]["condition"], remedy["condition"],
                "{cluster} {remedy}: {}",
                after["error"]
            );
        }
    }
}

#[test]
fn each_campaign_keeps_its_own_directory() {
    let shell = Shell::new();
    for (nodes, store) in [(3, "torture/"), (5, "torture-2/"), (3, "torture/"), (5, "torture-2/")] {
        let text = shell.quorate(&format!("torture --n {nodes} --runs 1 --ops 100")).out;
        assert!(text.contains(&format!(" {store}rows.jsonl")), "{text}");
    }
}

#[test]
fn an_answer_has_the_users_word_for_zones() {
    let shell = Shell::new();
    let text = shell.short("explain etcd --nodes 6 --zones 3 --down zone2 --lose-zone").ends(1).out;
    assert!(text.contains("zone1") && !text.contains("rack"), "{text}");
    let text = shell.short("explain cassandra --datacenters 2 --lose-datacenter").ends(1).out;
    assert!(
        text.contains("datacenter") && !text.contains("region") && !text.contains("centre"),
        "{text}"
    );
}

#[test]
fn without_its_containers_no_example_contacts_its_addresses() {
    let shell = Shell::new();
    // Without programs, no engine can have the containers. Without a network, a mistake reaches nothing.
    let run = |arguments: &str| {
        let mut command = std::process::Command::new("unshare");
        command
            .args(["-rn", "env", "PATH=", env!("CARGO_BIN_EXE_quorate")])
            .args(arguments.split(' '));
        let output = command.current_dir(shell.path("")).output().unwrap();
        String::from_utf8([output.stdout, output.stderr].concat()).unwrap()
    };
    assert!(run("run redis --ops 100").contains("simulated"));
    for name in ["existing/redis", "etcd-paused", "workloads/existing/redis.toml"] {
        assert!(run(&format!("run {name}")).contains("has the fixed addresses"), "{name}");
    }
}

#[test]
fn the_command_after_a_bad_run_passes_or_decides_it() {
    let shell = Shell::new();
    for cluster in all_or_each(clusters(), 3) {
        for length in [20, 3000] {
            let call = format!("run --like {cluster} --nemesis partition --ops {length} --seed 1");
            let answer = pasted(&shell, &call);
            if matches!(answer.code, Some(1 | 2)) {
                let (purpose, next) = suggestion(&call, &answer);
                let after = pasted(&shell, &next);
                let may_fail = purpose.starts_with("A longer run may decide it");
                assert!(
                    after.code == Some(0) || may_fail && after.code == Some(1),
                    "{call}: {next}: {after:#?}"
                );
                assert!(
                    !purpose.starts_with("These settings guarantee linearizability")
                        || after.out.starts_with("✓ Linearizable"),
                    "{next}"
                );
            }
        }
    }
}

#[test]
fn other_commands_lead_to_a_pass_too() {
    let shell = Shell::new();
    shell.quorate("init --examples").ends(0);
    for call in [
        "run --n 3 --r 1 --w 1 --ops 3000 --seed 1",
        "run cassandra --cl ONE --ops 3000 --seed 1",
        "torture cassandra --read ONE --write ONE --expect linearizable --runs 3",
        "torture riak --expect linearizable --runs 5 --seed 1 --archive nights --max-size 10MB",
        "explain etcd --nodes 2 --restart",
        "explain cassandra --dcs 2 --lose-dc",
        "explain quorums --lose-rack --max-latency 20ms",
        "explain examples/repository/pull-request",
        "recommend etcd --rf 3 --failures 2 --rounds 2",
        "compare cassandra --read ONE,TWO --write ONE --consistency linearizable --nemesis none --rounds 2 --ops 300",
    ] {
        let (_, next) = suggestion(call, &shell.quorate(call).ends(1));
        assert!(!next.contains("--archive"), "a finding could look fixed: {next}");
        let after = pasted(&shell, &next);
        assert_eq!(after.code, Some(0), "{call}: {next}: {after:#?}");
    }
}

#[test]
fn the_command_after_a_short_campaign_decides_it() {
    let (shell, call) = (Shell::new(), "torture etcd --runs 2 --ops 5");
    pasted(&shell, &suggestion(call, &shell.quorate(call).ends(2)).1).ends(0);
}
