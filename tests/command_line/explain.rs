//! `quorate explain`.

use expect_test::{Expect, expect};
use serde_json::json;

use super::Shell;

#[track_caller]
fn check(arguments: &str, expected: &Expect) {
    let called = Shell::new().quorate(&format!("explain {arguments}")).ends(0);
    let wide: Vec<&str> = called.out.lines().filter(|line| line.chars().count() > 80).collect();
    assert!(wide.is_empty(), "wider than 80 columns: {wide:#?}");
    expected.assert_eq(&called.out);
}

#[track_caller]
fn check_refused(arguments: &str, expected: &Expect) {
    let called = Shell::new().quorate(&format!("explain {arguments}")).ends(254);
    assert_eq!(called.out, "");
    expected.assert_eq(&called.err);
}

#[test]
fn quorums_that_do_not_intersect() {
    check(
        "--n 5 --r 2 --w 2 --fail 0.01",
        &expect![[r#"
            R + W = 4 is not greater than N = 5, so a read can miss an acknowledged write

            N = 5, R = 2, W = 2           atomic store     last-write-wins store
            consistency                   no guarantee     eventually consistent
            reads survive                 3 failed nodes   3 failed nodes
            writes survive                3 failed nodes   3 failed nodes
            acknowledged writes survive   not guaranteed   1 lost disk, if clocks agree

            In an atomic store, a read writes its value back to W replicas, and a write
            first asks R replicas for the latest version. A last-write-wins store does
            neither. With these quorums, a write to an atomic store can miss the latest
            version, and lose to an older write. Name yours with --style.

            guaranteed   Nothing, because R + W = 2 + 2 = 4 <= N = 5.
                         A read can happen to ask only replicas that do not have the last
                         write yet, and then returns an old value. Nothing repairs a replica
                         that missed the write.
            remedy       R=4 gives linearizability.

                                reads           writes          fewest failures that stop
                                                                them
            failures survived   3               3               n1, n2, n3, n4
            availability        99.99999504 %   99.99999504 %

            data loss    Losing the disks of 2 nodes (such as n1, n2) can lose an
                         acknowledged write.
            source       - Gifford 1979; Attiya, Bar-Noy and Dolev 1995; DeCandia et al.
                           2007
                         - for its kind of protocol: Gifford 1979; Bailis et al.,
                           "Probabilistically bounded staleness", 2012

            Where the facts come from
            nodes        n1, voter (assumed)
                         n2, voter (assumed)
                         n3, voter (assumed)
                         n4, voter (assumed)
                         n5, voter (assumed)
                         Nodes without a state are assumed to be up.
            settings     replicas=5, R=2, W=2 (given); versions=counters, write_back=true,
                         sloppy=off, anti_entropy=off, durability=sync-before-ack,
                         rack_aware=off (the vendor's default)

            The figures of each quorum by itself

                              reads                 writes
            minimal quorums   10                    10
            smallest quorum   2                     2
            availability      99.99999504 %         99.99999504 %
            expected wait     0.45 x mean latency   0.45 x mean latency

            intersection - NOT every read quorum intersects every write quorum: {n1, n2} and
                           {n3, n4} are disjoint
                         - NOT every two write quorums intersect: {n1, n2} and {n3, n4} are
                           disjoint
            stale        a read misses the last write with probability 30.00 %, and all of
                         the last three with 2.70 %, if quorums are random and writes reach
                         no other replica
            load         0.4 on the busiest node, at 50 % reads
            capacity     2.5 operations, where a single node handles 1
            contacts     2.00 nodes per operation
            strategy     reads 10 quorums with equal probability
                         writes 10 quorums with equal probability

            next         R=4 gives linearizability:
                         quorate explain --n 5 -r 4 --w 2 --fail 0.01
        "#]],
    );
}

#[test]
fn a_grid_quorum_system() {
    check(
        "--reads a*b*c+d*e*f --read-fraction 0.9 --latency a=1ms,b=2ms,c=3ms,d=4ms,e=5ms,f=6ms",
        &expect![[r#"
            Every read asks a node that has the last write; survives any 1 failed node

            nodes        6: {a, b, c, d, e, f}
            reads        a*b*c + d*e*f
            writes       (a + b + c)*(d + e + f)

                                         reads   writes
            minimal quorums              2       9
            smallest quorum              3       2
            failures survived            1       2
            wait, if all are contacted   3ms     4ms

            intersection - every read quorum intersects every write quorum, in at least 1
                           node
                         - NOT every two write quorums intersect: {a, d} and {b, e} are
                           disjoint
            load         0.4833 on the busiest node, at 90 % reads
            capacity     2.069 operations, where a single node handles 1
            contacts     2.90 nodes per operation; average latency 4.55ms
            strategy     reads {a, b, c} 50.0 %, {d, e, f} 50.0 %
                         writes 9 quorums with equal probability
            warning      Write quorums {a, d} and {b, e} do not intersect. A coordinator
                         that reads the latest version from a write quorum may choose too
                         low a version, and its write is lost; read it from a read quorum,
                         or use a single writer.
                         Possibly only one node in a read quorum of 3 has the last write, so
                         a read must return the highest version. Waiting for all or most
                         responses to match returns stale values or blocks.
                         Intersecting quorums do not make reads linearizable: during a
                         write, one read may return the new value and a later one the old
                         value. A read must write the value back to a write quorum before
                         returning it.
                         Intersecting quorums do not order writes: with clock timestamps as
                         versions, clock skew loses acknowledged writes. A coordinator must
                         first read the highest version from a quorum.
                         Sloppy quorums with hinted handoff may not intersect: the
                         substitute nodes are not part of the quorum.
        "#]],
    );
}

#[test]
fn search_for_the_best_quorum_system_of_five_nodes() {
    // The case study of Whittaker et al. 2021; its best quorum system has a capacity of 5005.
    check(
        "--search a,b,c,d,e --resilience 1 \
         --capacity a=4000/2000,b=2000/1000,c=4000/2000,d=2000/1000,e=4000/2000 \
         --read-fraction 0.9:10,0.8:20,0.7:100,0.6:100,0.5:100,0.4:60,0.3:30,0.2:30,0.1:20",
        &expect![[r#"
            Every read asks a node that has the last write; survives any 1 failed node

            nodes        5: {a, b, c, d, e}
            reads        (a + c)*(b*d + e)
            writes       a*c + (b + d)*e

                                reads                 writes
            minimal quorums     4                     3
            smallest quorum     2                     2
            failures survived   1                     1
            expected wait       0.87 x mean latency   0.78 x mean latency

            intersection - every read quorum intersects every write quorum, in at least 1
                           node
                         - NOT every two write quorums intersect: {a, c} and {b, e} are
                           disjoint
            load         0.0002016 on the busiest node, at 52.34 % reads on average, over 9
                         read fractions
            capacity     5005 operations
            contacts     2.17 nodes per operation
            strategy     reads {a, e} 50.0 %, {c, e} 16.7 %, {b, c, d} 33.3 %
                         writes {a, c} 54.2 %, {b, e} 22.9 %, {d, e} 22.9 %
            warning      Write quorums {a, c} and {b, e} do not intersect. A coordinator
                         that reads the latest version from a write quorum may choose too
                         low a version, and its write is lost; read it from a read quorum,
                         or use a single writer.
                         Possibly only one node in a read quorum of 2 has the last write, so
                         a read must return the highest version. Waiting for all or most
                         responses to match returns stale values or blocks.
                         Intersecting quorums do not make reads linearizable: during a
                         write, one read may return the new value and a later one the old
                         value. A read must write the value back to a write quorum before
                         returning it.
                         Intersecting quorums do not order writes: with clock timestamps as
                         versions, clock skew loses acknowledged writes. A coordinator must
                         first read the highest version from a quorum.
                         Sloppy quorums with hinted handoff may not intersect: the
                         substitute nodes are not part of the quorum.
            search       the best of 181 quorum systems (all expressions in which each node
                         occurs once)
        "#]],
    );
}

#[test]
fn json_has_the_quorums_and_warnings() {
    let shell = Shell::new();
    let json = shell.quorate("explain --n 4 --r 2 --w 2 --json").ends(0).json();
    assert_eq!(json["reads"]["quorums"].as_array().map(Vec::len), Some(6));
    assert_eq!(json["reads_meet_writes"]["always"], false);
    assert_eq!(json["reads_meet_writes"]["second"], json!(["n3", "n4"]));
    assert_eq!(json["resilience"], 2);
    assert_eq!(json["best"]["load"], 0.5);
    let names = json["warnings"].as_array().expect("a list").iter().map(|warning| &warning["name"]);
    assert_eq!(names.collect::<Vec<_>>(), ["reads-miss-writes", "writes-miss-writes"]);
}

#[test]
fn warnings_match_the_quorum_system() {
    let shell = Shell::new();
    for (arguments, expected) in [
        ("--n 2 --r 2 --w 2", "two-nodes"),
        ("--n 4 --r 3 --w 3", "even-nodes"),
        ("--n 3 --r 3 --w 1", "single-copy"),
        ("--n 3 --r 3 --w 1", "no-failure-survived"),
        ("--n 3 --r 2 --w 2", "not-linearizable"),
        ("--n 3 --r 2 --w 2", "same-value"),
        ("--n 4 --f 0.5", "failures-share-or-count"),
        ("--n 6 --r 4 --w 3 --zone east=n1,n2,n3", "one-zone"),
        ("--n 6 --r 4 --w 3 --zone east=n1,n2,n3", "zone-stops"),
        ("--reads a+b --writes a*b*c", "idle-nodes"),
    ] {
        let json = shell.quorate(&format!("explain {arguments} --json")).ends(0).json();
        let warnings = json["warnings"].as_array().expect("a list");
        assert!(
            warnings.iter().any(|warning| warning["name"] == expected),
            "{arguments}: {json:#}"
        );
    }
    let json = shell.quorate("explain --n 5 --f 2 --zone a=n1,n2 --json").ends(0).json();
    let text = json["warnings"].to_string();
    for absent in ["two-nodes", "even-nodes", "single-copy", "share", "zone", "idle", "miss-writes"]
    {
        assert!(!text.contains(&format!("\"name\":\"{absent}")), "{absent}: {text}");
    }
}

#[test]
fn the_svg_shows_every_quorum_and_a_disjoint_pair() {
    let shell = Shell::new();
    shell.quorate("explain --n 4 --r 1 --w 2 --svg miss.svg").ends(0);
    let svg = std::fs::read_to_string(shell.path("miss.svg")).expect("it is there");
    assert!(svg.starts_with("<svg ") && svg.ends_with("</svg>\n"));
    assert_eq!(svg.matches("class=\"bar read\"").count(), 4);
    assert_eq!(svg.matches("class=\"bar write\"").count(), 6);
    assert_eq!(svg.matches("class=\"pair\"").count(), 3, "the pair and its two rows");
    assert!(svg.contains("A read can miss a completed write"));
    assert!(svg.contains("prefers-color-scheme: dark"));
}

#[test]
fn invalid_quorum_systems_are_rejected() {
    check_refused(
        "",
        &expect![[r#"
            quorate: no quorums given; expected a database as in `quorate explain cassandra --rf 3`, files as in `quorate explain --from .`, or sizes as in `quorate explain --n 5 --r 3 --w 3`; see --help
        "#]],
    );
    check_refused(
        "--quorums grid:3",
        &expect![[r#"
            quorate: `grid:3` is not a quorum system; expected majority:N, thresholds:N,R,W, flexible:N,ELECTION,REPLICATION, grid:ROWSxCOLUMNS, tree:LEVELSxCHILDREN, hierarchical:AxBx…, wall:WIDTHS, each-zone:SIZES, local-zone:SIZES, zone-majority:SIZES, witnesses:N,WITNESSES, dissemination:N,F, masking:N,F or probabilistic:N,L
        "#]],
    );
    check_refused(
        "--quorums masking:4,1",
        &expect![[r#"
            quorate: N = 4 < 4f + 1 = 5; expected N >= 5 for f = 1 Byzantine nodes
        "#]],
    );
    check_refused(
        "--n 3 --r 4 --w 1",
        &expect![[r#"
        quorate: R = 4 > N = 3; expected 1 to N = 3
    "#]],
    );
    check_refused(
        "--n 0 --r 1 --w 1",
        &expect![[r#"
            quorate: N = 0; expected 1 or more
        "#]],
    );
    check_refused(
        "--n 4 --f 2",
        &expect![[r#"
            quorate: f = 2 failures require N >= 2f + 1 = 5 nodes, but N = 4
        "#]],
    );
    check_refused(
        "--n 5 --r N*f+1 --w N*f+1 --f 2",
        &expect![[r#"
            quorate: R = N*f+1 requires 11 of 5 nodes: f must be a fraction of the nodes there, but f = 2 is a count. With a count, use R = N - f = 3; as a fraction, use f = 0.4, or f = 0.5 for a majority
        "#]],
    );
    check_refused(
        "--n 5 --f 7/5",
        &expect![[r#"
            quorate: --f: `7/5` is not a number of failures; expected a count such as 1, or a fraction such as 0.5 or 1/2
        "#]],
    );
}

#[test]
fn invalid_node_settings_are_rejected() {
    check_refused(
        "--reads a*b+",
        &expect![[r#"
            quorate: --reads: column 5: found end of input; expected a node, `(`, `majority(…)`, `choose K of (…)` or `weighted K of (…)`
        "#]],
    );
    check_refused(
        "--reads a*b --writes a*z --nodes a,b",
        &expect![[r#"
        quorate: --writes: column 3: no node `z`; expected one of a, b
    "#]],
    );
    check_refused(
        "--reads a --nodes a,b,a",
        &expect![[r#"
            quorate: --nodes: duplicate node `a`; expected distinct names
        "#]],
    );
    check_refused(
        "--reads a*b --capacity c=1",
        &expect![[r#"
        quorate: --capacity: no node `c`; expected one of a, b
    "#]],
    );
    check_refused(
        "--reads a*b --capacity a=0",
        &expect![[r#"
            quorate: --capacity a=0: `0` is not a valid capacity; expected a number above 0
        "#]],
    );
    check_refused(
        "--reads a*b --fail 2",
        &expect![[r#"
            quorate: --fail 2: `2` is not a valid probability; expected 0 to 1
        "#]],
    );
    check_refused(
        "--reads a*b --latency a=3",
        &expect![[r#"
            quorate: --latency a=3: `3` is not a duration; expected a number with a unit, such as 20ms, 1.5s or 2m
        "#]],
    );
    check_refused(
        "--reads a*b --read-fraction 1.5",
        &expect![[r#"
            quorate: --read-fraction: 1.5 is not a fraction of operations; expected 0 to 1
        "#]],
    );
    check_refused(
        "--reads a*b --zone east",
        &expect![[r#"
        quorate: --zone east: expected a name and its nodes, such as east=a,b,c
    "#]],
    );
    check_refused(
        "--search a,b --resilience 2",
        &expect![[r#"
            quorate: none of the 2 quorum systems tried is within these limits
        "#]],
    );
}

#[test]
fn a_database_is_explained_in_its_own_terms() {
    check(
        "kafka --write 1",
        &expect![[r#"
            Eventual consistency; a failover can lose acknowledged writes

            kafka RF 3 acks=1

            reads survive                 2 failed nodes
            writes survive                2 failed nodes
            acknowledged writes survive   0 lost disks

            warning      A failover can lose acknowledged writes.
                         Losing one disk can lose acknowledged writes.
            guaranteed   Only eventual consistency, because a write is acknowledged when
                         only the leader has it.
                         So the next leader can lack the last acknowledged writes. Until the
                         old leader learns of the election, it also acknowledges more
                         writes, which are then rolled back.
            assumes      No power failure occurs before a write is on disk.
                         A node that loses its disk is replaced, not restarted empty.
                         A majority of the controllers stays up; with --controllers N, their
                         failures count too.
            caveats      min.insync.replicas only protects writes with acks=all. With fewer
                         replicas in sync, consumers see no new records.
            remedy       acks=all gives sequential consistency (one order of writes, but
                         reads can be stale).
                         No setting of Kafka makes it linearizable.

                                reads   writes   fewest failures that stop them
            failures survived   2       2        n1, n2, n3

            data loss    Losing the disks of 1 node (such as n1) can lose an acknowledged
                         write.
            source       - Kafka documentation, "Replication", "KRaft"
                         - for its kind of protocol: Kingsbury on Redis Sentinel and on
                           MongoDB, 2013; Oki and Liskov, "Viewstamped replication", 1988

            Where the facts come from
            nodes        n1, voter (assumed)
                         n2, voter (assumed)
                         n3, voter (assumed)
                         Nodes without a state are assumed to be up.
            settings     replicas=3 (assumed); acks=1 (given); min.insync.replicas=1,
                         unclean.leader.election.enable=off, flush.messages=unset,
                         follower-fetching=off (the vendor's default)

            next         acks=all gives sequential consistency (one order of writes, but
                         reads can be stale):
                         quorate explain kafka --write all
        "#]],
    );
}

#[test]
fn the_line_after_the_headline_names_the_configuration() {
    for (arguments, title) in [
        ("cassandra --read ONE --write all", "cassandra RF 3 ONE/ALL"),
        ("kafka --min-insync 2", "kafka RF 3 acks=all min.insync.replicas=2"),
        ("mongodb --set j=false", "mongodb 3 nodes readConcern=local w=majority j=false"),
        ("postgres --nodes 5", "postgresql 5 nodes primary synchronous_commit=on (reads: primary)"),
        ("etcd --n 1 --read serializable", "etcd 1 node serializable reads"),
        ("redis --write 2", "redis 3 nodes primary WAIT 2 (reads: primary)"),
    ] {
        let called = Shell::new().quorate(&format!("explain {arguments}")).ends(0);
        assert_eq!(
            called.out.split("\n\n").nth(1).and_then(|rest| rest.lines().next()),
            Some(title)
        );
    }
}

#[test]
fn inapplicable_options_are_rejected_with_an_alternative() {
    for (arguments, expected) in [
        ("--system mine", "expected `quorate explain mine` for a database, or --quorums"),
        ("cassandra --reads a", "expected --read LEVEL"),
        ("cassandra --n 5 --rf 3", "--n conflicts with --rf 3; expected one of the two"),
        ("kafka --capacity 10", "expected --quorums, such as majority:3"),
        ("--min-insync 2", "setting of a database; expected --like"),
        ("--nodes a,b", "expected a number, or --reads as well"),
        ("etcd --write quorum", "settings: --read: serializable or linearizable"),
    ] {
        let called = Shell::new().quorate(&format!("explain {arguments}")).ends(254);
        assert!(called.err.contains(expected), "{arguments}: {}", called.err);
    }
}

#[test]
fn fault_tolerance_and_quorums_agree_with_the_guarantee() {
    let explained = |arguments: &str| {
        Shell::new().quorate(&format!("explain {arguments} --json")).ends(0).json()
    };
    let all_in_sync = explained("kafka --min-insync 3");
    assert_eq!(all_in_sync["survives"], json!({ "reads": 2, "writes": 0 }));
    assert_eq!(all_in_sync["quorums"], json!(null), "the leader orders all writes");
    let waits_for_all = explained("redis --write 2");
    assert_eq!(waits_for_all["promise"]["condition"], "eventual");
    let primaries = explained("riak --pr 2 --pw 2");
    assert_eq!(primaries["quorums"]["reads_meet_writes"]["always"], true);
    assert_eq!(explained("riak")["quorums"], json!(null), "any node counts");
    let remedies = &explained("mongodb --write 1")["remedies"];
    assert_eq!(remedies[1]["arguments"], json!(["--rf", "3", "--read", "linearizable"]));
}
