//! The table of settings against outages, the place of the leader, and failovers.

mod round_trips;

use serde_json::Value;

use super::Shell;

const CASSANDRA: &str =
    "cassandra --rf us=3,eu=3,ap=3 --latencies rtt.csv --clients-in us --ops 300";
const ETCD: &str = "etcd --rf us=1,eu=1,ap=1 --latencies rtt.csv --clients-in us --ops 300";

fn shell() -> Shell {
    let shell = Shell::new();
    shell.write("rtt.csv", "rtt_ms,us,eu,ap\nus,1,70,210\neu,70,1,170\nap,210,170,1\n");
    shell
}

#[track_caller]
fn assert_says(text: &str, all: &[&str]) {
    for said in all {
        assert!(text.contains(said), "{said}:\n{text}");
    }
}

#[test]
fn equivalent_outages_share_a_line_and_the_deciding_one_is_named() {
    let pairs = "--pairs LOCAL_QUORUM/LOCAL_QUORUM,LOCAL_QUORUM/EACH_QUORUM,QUORUM/QUORUM";
    let text = shell()
        .short(&format!("compare {CASSANDRA} --racks 3 --lose-data-centre {pairs} --rate 10"))
        .ends(0)
        .flat();
    assert_says(
        &text,
        &[
            "✓ Recommended: QUORUM/QUORUM",
            "clients in us; 10 operations per second",
            "a node or rack is lost 1.5 / 1.5 1.5 / 211 71 / 71 eu is lost 1.5 / 1.5 ✗ writes stop 211 / 211",
            "us is lost, seen from eu ✗ loses writes ✗ writes stop 171 / 171",
            "LOCAL_QUORUM/LOCAL_QUORUM is faster. But if us is lost, acknowledged writes can be lost.",
            "Without eu, reads take 211 ms, writes 211 ms.",
        ],
    );
}

#[test]
fn a_winner_says_what_it_gives_up() {
    let options = "--pairs LOCAL_QUORUM/EACH_QUORUM,QUORUM/QUORUM --read-fraction 0.9 --consistency weakly-regular";
    let text = shell().short(&format!("compare {CASSANDRA} {options}")).ends(0).flat();
    assert_says(
        &text,
        &["Recommended: LOCAL_QUORUM/EACH_QUORUM", "gives up If a region is lost, writes stop."],
    );
}

#[test]
fn all_commands_hold_a_limit_in_exactly_the_outages_that_are_named() {
    let shell = shell();
    for command in ["explain", "compare", "recommend"] {
        for (more, code) in [
            ("--max-latency 150ms", 0),
            ("--max-latency 150ms --failures 1", 0),
            ("--max-latency 150ms --lose-data-centre", 1),
            ("--max-latency 150ms --down eu --failures 0", 1),
            ("--max-latency read=250ms,write=50ms", 1),
            ("--max-latency write=250ms --lose-data-centre", 0),
        ] {
            let text = shell
                .short(&format!(
                    "{command} {CASSANDRA} --read QUORUM --write QUORUM --percentile 90 {more}"
                ))
                .ends(code)
                .flat();
            assert!(text.contains("operations per second"), "{text}");
            assert!(
                code == 0 || !more.contains("lose") || text.contains("without eu, reads take 21"),
                "{text}"
            );
        }
    }
}

#[test]
fn the_place_of_the_leader_decides_or_is_unknown() {
    let shell = shell();
    let limit = "--max-latency write=200ms --percentile 90";
    for command in ["explain", "compare"] {
        for (place, code) in
            [("--leader-in us", 0), ("--node n2:role=primary", 0), ("--leader-in ap", 1), ("", 2)]
        {
            let text = shell.short(&format!("{command} {ETCD} {limit} {place}")).ends(code).flat();
            assert!(
                code != 2
                    || text.contains("depends on where the leader is")
                        && text.contains("--leader-in"),
                "{text}"
            );
        }
    }
    assert_says(
        &shell.short(&format!("compare {ETCD} --leader-in ap,eu")).ends(0).flat(),
        &["Recommended: leader in eu", "healthy 381 / 381 141 / 141"],
    );
    assert_says(
        &shell.short(&format!("recommend {ETCD}")).ends(0).flat(),
        &["Recommended: linearizable, leader in us", "--leader-in us"],
    );
    assert_says(
        &shell.quorate(&format!("explain {CASSANDRA} --leader-in us")).ends(254).err,
        &["cassandra has no leader"],
    );
    assert_says(
        &shell.quorate(&format!("explain {ETCD} --leader-in us,eu")).ends(254).err,
        &["expected one place"],
    );
}

#[test]
fn a_placed_leader_keeps_the_guarantee_under_faults() {
    for database in ["etcd --rf 5", "kafka --rf 3 --min-insync 2", "zookeeper --rf 3 --read sync"] {
        shell().quorate(&format!("torture {database} --leader-in n2 --runs 6 --seed 1")).ends(0);
    }
}

#[test]
fn two_sites_need_a_third_for_what_elects_the_leader() {
    let (shell, kafka) = (
        shell(),
        "kafka --rf dc1=2,dc2=2 --write all --min-insync 2 --lose-data-centre --may-lose-writes",
    );
    let text = shell.short(&format!("explain {kafka}")).ends(1).flat();
    assert_says(
        &text,
        &[
            "a majority of the controllers is lost",
            "✗ may stop",
            "--controllers dc1=1,dc2=1,third-site=1",
        ],
    );
    shell.short(&format!("compare {kafka} --ops 200")).ends(1);
    shell.short(&format!("explain {kafka} --controllers dc1=1,dc2=1,third-site=1")).ends(0);
    let three =
        "compare kafka --rf a=1,b=1,c=1 --write all --min-insync 2 --lose-data-centre --ops 200";
    assert_says(
        &shell.short(three).ends(2).flat(),
        &["half of the controllers", "--controllers 3"],
    );
    shell.short(&format!("{three} --controllers 3")).ends(0);
}

#[test]
fn failovers_are_timed_and_gated() {
    let shell = shell();
    let failovers = |options: &str, code| -> Vec<Value> {
        let answer = shell
            .quorate(&format!("compare {options} --rounds 4 --ops 200 --json"))
            .ends(code)
            .json();
        answer["failovers"].as_array().unwrap().clone()
    };
    for cell in failovers("etcd --max-downtime 1s", 0) {
        assert_eq!(
            (cell["downtimes_ns"].as_array().unwrap().len(), &cell["lost"]),
            (4, &0.into()),
            "{cell}"
        );
        // The nodes miss their leader for at least 12.5 ms.
        assert!((12e6..200e6).contains(&cell["median_ns"].as_f64().unwrap()), "{cell}");
    }
    assert_eq!(failovers("etcd --nemesis leader-killed --max-downtime 5ms", 1).len(), 1);
    let lost = &failovers("redis --nemesis leader-cut-off", 1)[0]["lost"];
    assert!(lost.as_u64() > Some(0), "{lost}");
    let text = shell.short("compare etcd --max-downtime 1s --rounds 2").ends(0).flat();
    assert_says(
        &text,
        &["writes stop: median (longest)", "elect another leader after 12.5ms to 25ms"],
    );
}

#[test]
fn downtime_only_counts_while_enough_nodes_are_up() {
    let shell = shell();
    let run = |targets: &str, limit: &str| {
        let fault = format!(
            "[[nemesis]]\nfault = 'crash'\ntargets = ['{targets}']\ninterval = '1s'\nduration = '3s'\n"
        );
        shell.write("w.toml", format!("[cluster]\nprotocol = 'raft'\n[require]\nmax_downtime = '{limit}'\n[clients]\nrate = 100\nops = 1500\n{fault}"));
        shell.quorate("run w.toml --seed 1")
    };
    assert_says(&run("majority", "1s").ends(0).flat(), &["elect another leader after"]);
    assert_says(&run("majority", "1ms").ends(1).flat(), &["Too much downtime"]);
    let stored = std::fs::read_dir(shell.path("store"))
        .unwrap()
        .flatten()
        .filter_map(|run| std::fs::read_to_string(run.path().join("workload.toml")).ok());
    assert!(stored.into_iter().any(|text| text.contains("[require]\nmax_downtime = \"1ms\"")));
}

#[test]
fn a_review_has_the_requirements_the_table_the_picture_and_its_origin() {
    let shell = shell();
    for command in ["explain", "compare"] {
        let options = format!(
            "{CASSANDRA} --racks 3 --read QUORUM --write QUORUM --lose-data-centre --markdown {command}.md --html {command}.html"
        );
        shell.short(&format!("{command} {options}")).ends(0);
        for (extension, picture) in [("md", "```mermaid"), ("html", "<svg")] {
            let page =
                std::fs::read_to_string(shell.path(&format!("{command}.{extension}"))).unwrap();
            let version = format!("quorate {}", env!("CARGO_PKG_VERSION"));
            let line = format!("quorate {command} cassandra --rf");
            assert_says(
                &page,
                &[
                    "survive the loss of a data centre",
                    "us is lost, seen from eu",
                    picture,
                    "rack3",
                    &version,
                    &line,
                ],
            );
        }
    }
}

#[test]
fn a_primary_that_nothing_replaces_is_timed_from_the_clients() {
    let command = "compare redis --with no-failover --rf us=1,eu=1 --latencies 40ms --leader-in us,eu --clients-in us";
    let text = shell().short(&format!("{command} --failures 0 --may-lose-writes")).ends(0).flat();
    assert_says(&text, &["healthy 0.4 / 0.4 40 / 40"]);
}
