//! What the plainest questions print. `UPDATE_EXPECT=1` rewrites the files in `answers/`.

use expect_test::expect_file;

use super::Shell;

/// Its quorums are declared, so it can be explained and simulated without being started.
const SERVER: &str = "[server]\nstart = \"store\"\nport = 6379\nprotocol = \"redis\"\n\n[server.quorums]\nr = 2\nw = 2\nversions = \"timestamps\"\n";

/// The answers to commands, with the times at which runs began replaced.
fn transcript(commands: &[&str]) -> String {
    let shell = Shell::new();
    shell.write("my-store.toml", SERVER);
    let mut all = String::new();
    for command in commands {
        let (command, called) = (command.replace("  ", " "), shell.short(command));
        assert!(matches!(called.code, Some(0..=2)), "{command}: {called:#?}");
        let lines = called.out.lines().map(|line| match line.split_once("store/2") {
            Some((before, path)) => {
                format!("{before}store/…{}\n", path.find('/').map_or("", |end| &path[end..]))
            }
            None => format!("{line}\n"),
        });
        all += &format!("$ quorate {command}\n{}\n", lines.collect::<String>());
    }
    all
}

#[test]
fn plain_quorums_are_explained() {
    expect_file!["answers/explain.txt"].assert_eq(&transcript(&[
        "explain -n 3 -r 1 -w 3",
        "explain -n 5 -r 2 -w 3 --consistency linearizable --failures 2",
        "explain -n 3 -r 1 -w 3 --consistency linearizable",
        "explain -n 3 -r 1 -w 2 --style last-write-wins",
    ]));
}

#[test]
fn plain_quorums_are_run() {
    expect_file!["answers/run.txt"].assert_eq(&transcript(&[
        "run --seed 42",
        "run -n 3 -r 1 -w 2 --nemesis partition --seed 1",
        "run -n 3 -r 1 -w 2 --seed 1",
        "torture -n 3 -r 2 -w 2 --runs 10 --seed 1",
    ]));
}

#[test]
fn plain_quorums_are_compared() {
    expect_file!["answers/compare.txt"].assert_eq(&transcript(&[
        "compare -n 3 -r all -w all --style last-write-wins --consistency regular --rounds 3",
        "recommend -n 5 --rounds 2",
    ]));
}

#[test]
fn a_worse_night_names_its_change() {
    expect_file!["answers/nights.txt"].assert_eq(&transcript(&[
        "torture etcd --runs 6 --seed 1 --archive nights --expect promise",
        "torture etcd --read serializable --runs 6 --seed 10 --archive nights --expect promise --fail-if-worse",
    ]));
}

/// The same questions as for plain quorums.
fn about(cluster: &str, weak: &str, levels: &str) -> String {
    let simulated = cluster.replace("my-store", "--like my-store");
    transcript(&[
        &format!("explain {cluster}"),
        &format!("explain {cluster} {weak} --consistency linearizable --failures 1"),
        &format!("run {simulated} --nemesis partition --expect promise --ops 2000 --seed 1"),
        &format!("run {simulated} {weak} --nemesis partition --ops 2000 --seed 1"),
        &format!("torture {simulated} --expect promise --runs 3 --ops 300 --seed 1"),
        &format!("compare {simulated} {levels} --rounds 2 --ops 300"),
        &format!("recommend {cluster} --rounds 2"),
    ])
}

#[test]
fn cassandra() {
    let answers = about("cassandra --rf 3", "--read ONE", "--read ONE,QUORUM --write ONE,QUORUM");
    expect_file!["answers/cassandra.txt"].assert_eq(&answers);
}

#[test]
fn kafka() {
    let answers = about("kafka --rf 3 --min-insync 2", "--acks 1", "--acks 1,all");
    expect_file!["answers/kafka.txt"].assert_eq(&answers);
}

#[test]
fn etcd() {
    let answers = about("etcd --rf 3", "--read serializable", "--read linearizable,serializable");
    expect_file!["answers/etcd.txt"].assert_eq(&answers);
}

#[test]
fn a_server_of_the_user() {
    expect_file!["answers/server.txt"].assert_eq(&about("my-store.toml", "", ""));
}
