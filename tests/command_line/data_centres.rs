//! Replicas in several data centres, in the terms of Cassandra.

use super::Shell;

const EVEN: &str = "cassandra --rf dc1=3,dc2=3";

#[test]
fn guarantees_within_and_across_data_centres_are_explained() {
    let shell = Shell::new();
    let explain = |rest: &str| shell.quorate(&format!("explain {rest} --details")).ends(0).out;
    let text = explain(&format!("{EVEN} --read LOCAL_QUORUM --write LOCAL_QUORUM"));
    for said in [
        "Only eventual consistency, because a LOCAL_QUORUM read in dc1",
        "each of dc1, dc2: linearizability, for writes made there",
        "write at EACH_QUORUM: LOCAL_QUORUM reads in any data centre find",
        "reads in dc1 do NOT always intersect writes in dc2: {n1, n2}",
        "reads in dc2 intersect writes in dc2",
    ] {
        assert!(text.contains(said), "{said}:\n{text}");
    }
    assert!(!text.contains("every read quorum intersects every write quorum"), "{text}");
    let text = explain(&format!("{EVEN} --read LOCAL_QUORUM --write EACH_QUORUM"));
    assert!(
        text.contains("Regularity, because LOCAL_QUORUM reads intersect EACH_QUORUM writes"),
        "{text}"
    );
    assert!(!text.contains("NOT"), "{text}");
    assert!(text.contains("without dc2                works                   fails"), "{text}");
}

#[test]
fn runs_agree_with_the_explained_guarantees() {
    let shell = Shell::new();
    for (levels, across) in [
        ("--read LOCAL_QUORUM --write LOCAL_QUORUM", "invalid"),
        ("--read LOCAL_QUORUM --write EACH_QUORUM", ""),
        ("--read LOCAL_SERIAL --write LOCAL_SERIAL", "invalid"),
        ("--read SERIAL --write SERIAL", "valid"),
    ] {
        let run = format!("run --like {EVEN} {levels} --expect promise --seed 1 --ops 3000 --json");
        let json = shell.quorate(&run).ends(0).json();
        let verdict = json["verdict"].as_str().expect("a verdict");
        assert!(across.is_empty() || verdict == across, "{levels}: {verdict}");
    }
}

#[test]
fn every_combination_of_replication_factors_and_levels_is_valid() {
    let shell = Shell::new();
    for rf in ["dc1=3", "dc1=3,dc2=1", "eu-west=1,us=1", "a=3,b=3,c=3", "a=5,b=2"] {
        for level in ["ONE", "TWO", "QUORUM", "ALL", "LOCAL_ONE", "LOCAL_QUORUM", "EACH_QUORUM"] {
            shell
                .quorate(&format!("explain cassandra --rf {rf} --read {level} --write {level}"))
                .ends(0);
        }
        for level in ["SERIAL", "LOCAL_SERIAL"] {
            shell
                .quorate(&format!("explain scylla --rf {rf} --read {level} --write {level}"))
                .ends(0);
        }
        let write = shell.quorate(&format!("explain cassandra --rf {rf} --read ONE --write ANY"));
        write.ends(0);
    }
    for (wrong, expected) in [
        ("--rf a=1,b=1 --read THREE", "more replicas"),
        ("--rf a=1,b=1 --read ANY", "ANY"),
        ("--rf a=1,b=1 --read MOST", "EACH_QUORUM"),
    ] {
        let error = shell.quorate(&format!("explain cassandra {wrong}")).ends(254).err;
        assert!(error.contains(expected), "{error}");
    }
}
