//! The gate of `explain`: what it does not know, what it reads, and its plans.

use super::Shell;

const ROW: &str = "1.5 GiB  16  ?  5f1c0000-0000-4000-8000-00000000000";

/// Small files by their names.
const FILES: &[(&str, &str)] = &[
    (
        "ks.cql",
        "CREATE KEYSPACE app WITH replication = {'class': 'NetworkTopologyStrategy', 'eu': 3};",
    ),
    (
        "alter.cql",
        "ALTER KEYSPACE app WITH replication = {'class': 'NetworkTopologyStrategy', 'eu': 2};",
    ),
    (
        "synonym.cql",
        "create schema tmp with replication = {'class': 'SimpleStrategy', 'replication_factor': 1};",
    ),
    (
        "auth.cql",
        "CREATE KEYSPACE system_auth WITH replication = {'class': 'SimpleStrategy', 'replication_factor': 1};",
    ),
    ("all.cql", "CREATE KEYSPACE dse_system WITH replication = {'class': 'EverywhereStrategy'};"),
    (
        "racks.cql",
        "CREATE KEYSPACE app WITH replication = {'class': 'NetworkTopologyStrategy', 'eu': ['r1', 'r2', 'r3']} AND tablets = {};",
    ),
    ("open.yaml", "endpoint_snitch: SimpleSnitch"),
    ("login.yaml", "authenticator:\n  class_name: PasswordAuthenticator"),
    (
        "members",
        "1, started, x, http://h1:2380, http://h1:2379, false\n2, started, y, http://h2:2380, http://h2:2379, false\n3, started, z, http://h3:2380, http://h3:2379, false",
    ),
    (
        "crowded",
        "1, started, x, http://h1:2380, http://h1:2379, false\n2, started, y, http://h1:3380, http://h1:3379, false\n3, started, z, http://h3:2380, http://h3:2379, false",
    ),
    (
        "healthy",
        "h1:2379 is healthy: successfully committed proposal\nh2:2379 is healthy: successfully committed proposal\nh3:2379 is healthy: successfully committed proposal",
    ),
    (
        "silent",
        "Failed to get the status of endpoint h2:2379 (context deadline exceeded)\nh1:2379, 1, 3.5.9, 1 MB, true, false, 4, 90, 90,",
    ),
    (
        "statuses",
        "h1:2379, 1, 3.6.0, 3.6.0, 1 MB, 1 MB, 0%, 0 B, true, false, 4, 9, 9, , , false\nh2:2379, 2, 3.6.0, 3.6.0, 1 MB, 1 MB, 0%, 0 B, false, false, 4, 9, 9, , , false\nh3:2379, 3, 3.6.0, 3.6.0, 1 MB, 1 MB, 0%, 0 B, false, false, 4, 9, 9, , , false",
    ),
    (
        "wrapped",
        "| h1:2379 | 1 | 3.5.5 | 25 kB | true | false | 2 | 5 | 5 | memberID:1 |\n| | | | | | | | | | alarm:NOSPACE |",
    ),
    (
        "old",
        "h1:2379, 1, 3.1.9, 1 MB, true, 4, 9\nh2:2379, 2, 3.1.9, 1 MB, false, 4, 9\nh3:2379, 3, 3.1.9, 1 MB, false, 4, 9",
    ),
    (
        "first",
        "{\"Endpoint\": \"h1:2379\", \"Status\": {\"header\": {\"member_id\": 1, \"revision\": 70}, \"leader\": 1, \"raftTerm\": 2, \"raftAppliedIndex\": 90}}",
    ),
    (
        "behind",
        "{\"Endpoint\": \"h2:2379\", \"Status\": {\"header\": {\"member_id\": 2, \"revision\": 60}, \"leader\": 1, \"raftTerm\": 2, \"raftAppliedIndex\": 80}}",
    ),
    (
        "diverged",
        "{\"Endpoint\": \"h2:2379\", \"Status\": {\"header\": {\"member_id\": 2, \"revision\": 60}, \"leader\": 1, \"raftTerm\": 2, \"raftAppliedIndex\": 90}}",
    ),
    ("alarm", "memberID:2 alarm:NOSPACE"),
    (
        "init.js",
        "rs.initiate({_id: 'r', members: [{_id: 0, host: 'x:1'}]})\n// rs.add('no:1')\nrs.add('y:1'); rs.add({host: 'z:1'})",
    ),
    ("arbiter.js", "rs.addArb('w:1')"),
    ("conf", "{_id: 'r', version: 3, members: [{host: 'x:1'}, {host: 'y:1'}, {host: 'z:1'}]}"),
    (
        "no-primary",
        "{members: [{name: 'x:1', stateStr: 'SECONDARY'}, {name: 'y:1', stateStr: 'SECONDARY'}, {name: 'z:1', stateStr: 'SECONDARY'}]}",
    ),
    (
        "lag",
        "{members: [{name: 'x:1', state: 1, stateStr: 'PRIMARY', optimeDate: ISODate('2026-01-01T10:00:00Z')}, {name: 'y:1', state: 2, optimeDate: ISODate('2026-01-01T10:00:00Z')}, {name: 'z:1', state: 2, optimeDate: ISODate('2026-01-01T09:00:00Z')}]}",
    ),
    (
        "topic",
        "Topic: t TopicId: A PartitionCount: 1 ReplicationFactor: 3 Configs: min.insync.replicas=2\nTopic: t Partition: 0 Leader: 1 Replicas: 1,2,3 Isr: 1,2,3",
    ),
    (
        "plain",
        "Topic: t TopicId: A PartitionCount: 1 ReplicationFactor: 3 Configs:\nTopic: t Partition: 0 Leader: 1 Replicas: 1,2,3 Isr: 1,2,3",
    ),
    (
        "uneven",
        "Topic: t TopicId: A PartitionCount: 2 ReplicationFactor: 3 Configs: min.insync.replicas=2\nTopic: t Partition: 0 Leader: 1 Replicas: 1,2,3 Isr: 1,2,3\nTopic: t Partition: 1 Leader: 2 Replicas: 2 Isr: 2",
    ),
    (
        "unclean",
        "Topic: t TopicId: A PartitionCount: 1 ReplicationFactor: 2 Configs: a=1, unclean.leader.election.enable=true\nTopic: t Partition: 0 Leader: 1 Replicas: 1,2 Isr: 1",
    ),
    (
        "offsets",
        "Topic: __consumer_offsets TopicId: B PartitionCount: 1 ReplicationFactor: 1 Configs:\nTopic: __consumer_offsets Partition: 0 Leader: 3 Replicas: 3 Isr: 3",
    ),
    ("quorum", "CurrentVoters: [1,2,3]"),
    ("b1", "node.id=1\nmin.insync.replicas=2"),
    ("b2", "node.id=2\nmin.insync.replicas 2"),
    ("b3", "node.id=3\nmin.insync.replicas=1\nmin.insync.replicas: 2"),
    ("b3-default", "node.id=3"),
    ("b3-strict", "node.id=3\nmin.insync.replicas=3"),
    ("producer", "bootstrap.servers=k:9092\nmin.insync.replicas=2"),
    (
        "b1-fragile",
        "node.id=1\ntransaction.state.log.replication.factor=1\ntransaction.state.log.min.isr=1",
    ),
    ("streams", "bootstrap.servers=k:9092\nprocessing.guarantee=exactly_once_v2"),
    ("hasty", "bootstrap.servers=k:9092\nacks=1"),
    ("env", "node.id=1\nKAFKA_UNCLEAN_LEADER_ELECTION_ENABLE=true"),
    (
        "zoo.cfg",
        "tickTime=2000\nserver.1=z1:2888:3888\nserver.2=z2:2888:3888\nserver.3=z3:2888:3888",
    ),
    ("unsynced.cfg", "dataDir=/data\nforceSync=no"),
    ("one-line.cfg", "server.1=z1:2888:3888;2181 server.2=z2:2888:3888;2181"),
    ("values.yaml", "zookeeper:\n  tickTime: 2000"),
    ("my.cnf", "[mysqld]\nmax_connections = 5"),
    ("pg.conf", "wal_level = replica\nsynchronous_standby_names = 'ANY 1 (a, b)'"),
    (
        "pg-more.conf",
        "wal_level = replica\nsynchronous_standby_names = 'ANY 1 (a, b)'\ninclude 'local.conf'",
    ),
    ("pg-four.conf", "wal_level = replica\nsynchronous_standby_names = 'ANY 1 (a, b, c)'"),
    ("local.conf", "work_mem = 4MB"),
    ("pg-alone.conf", "shared_buffers = 1GB"),
    ("pg-altered.conf", "wal_level = replica\nALTER SYSTEM SET synchronous_commit = off;"),
    (
        "patroni.conf",
        "# It will be overwritten by Patroni!\nwal_level = 'replica'\nsynchronous_standby_names = 'b'",
    ),
    ("cnpg.conf", "synchronous_standby_names = 'ANY 1 (\"b\",\"a\")'\ncnpg.config_sha256 = 'f'"),
    ("archived.conf", "wal_level = replica\nsynchronous_standby_names = 'barman_receive_wal, b'"),
    ("r1.conf", "port 1\nappendonly yes"),
    ("r2.conf", "port 2\nreplicaof 127.0.0.1 1"),
    ("r3.conf", "port 3\nreplicaof 127.0.0.1 1"),
    (
        "two.conf",
        "sentinel monitor m a 6379 2\nsentinel known-replica m b 6379\nsentinel known-replica m c 6379\nsentinel known-sentinel m c 26379",
    ),
    ("lagging", "MaxFollowerLagTimeMs: -1\nCurrentVoters: [1,2,3]"),
    ("s.conf", "port 9\nsentinel monitor m 127.0.0.1 2 1"),
    ("redis.conf", "bind 127.0.0.1\nappendonly no\nbind 0.0.0.0\nappendonly yes"),
];

/// A shell with the files, and with `nodetool status` for each code of the last of four nodes.
fn shell() -> Shell {
    let shell = Shell::new();
    for (name, text) in FILES {
        shell.write(name, text);
    }
    for code in ["UN", "DN", "XN", "DS", "DJ", "QQ"] {
        let rows = ["UN", "UN", "UN", code].into_iter().zip(1..);
        let rows: Vec<String> =
            rows.map(|(code, n)| format!("{code}  10.1.0.{n}  {ROW}{n}  r{n}")).collect();
        let text = format!(
            "Datacenter: eu\n--  Address  Load  Tokens  Owns  Host ID  Rack\n{}",
            rows.join("\n")
        );
        shell.write(code, &text);
        if code == "UN" {
            shell.write("owns", text.replace("Owns", "Owns (effective)").replace('?', "50.0%"));
        }
    }
    shell
}

/// Checks the exit code of each command line, and a part of what it says.
#[track_caller]
fn check(cases: &[(&str, i32, &str)]) {
    let shell = shell();
    let is_wrong = |&(arguments, code, expected): &(&str, i32, &str)| {
        let called = shell.quorate(&format!("explain {arguments}"));
        let said = (called.out + &called.err).split_whitespace().collect::<Vec<_>>().join(" ");
        (called.code != Some(code) || !said.contains(expected)).then(|| {
            format!(
                "{arguments}: expected {code} and `{expected}`, found {:?}: {said}",
                called.code
            )
        })
    };
    let wrong: Vec<String> = cases.iter().filter_map(is_wrong).collect();
    assert!(wrong.is_empty(), "{}", wrong.join("\n\n"));
}

#[test]
fn the_headline_states_an_assumption_that_decides() {
    check(&[
        ("etcd --failures 1", 0, "assuming that the cluster has 3 nodes"),
        ("etcd --rf 3 --failures 1", 0, "✓ Meets all requirements etcd"),
        ("cassandra --nodes 9", 0, "assuming that the data has RF 9"),
        ("cassandra --rf 3 --failures 1", 2, "depends on your clients' consistency levels"),
        ("--from topic quorum --failures 1", 0, "acks is all"),
        ("--from topic quorum b1-fragile --failures 1", 0, "no client uses transactions"),
        (
            "--from two.conf --failures 0 --may-lose-writes --set min-replicas-to-write=0",
            0,
            "no two Sentinels share a host",
        ),
        ("--from members old --failures 1", 0, "no alarm is raised"),
        ("--from cnpg.conf --failures 1", 1, "assuming that the cluster has 2 nodes"),
        ("--from zoo.cfg --failures 1", 0, "assuming that all nodes are up"),
        ("--from pg-alone.conf --failures 1 --may-lose-writes", 1, "1 in all"),
        ("--from UN ks.cql login.yaml --failures 1", 1, "assuming that system_auth has RF 1"),
    ]);
}

#[test]
fn where_nodes_differ_the_worst_value_counts_for_each_question() {
    check(&[
        ("--from plain quorum b1 b2 b3-default --failures 1", 1, "losing one disk"),
        ("--from plain quorum b1 b2 b3-strict --failures 1", 1, "losing one node stops writes"),
        ("--from plain quorum b1 b2 b3-strict --failures 0", 0, "Meets all"),
        ("--from uneven quorum --failures 0", 1, "losing one disk"),
        ("--from zoo.cfg unsynced.cfg --nemesis power-failure --failures 1", 1, "forceSync=no"),
        ("--from pg.conf pg-alone.conf --failures 0", 1, "the worst value counts"),
    ]);
}

#[test]
fn a_sync_that_is_turned_off_fails_a_gate() {
    const LOSS: &str = "a power failure can lose acknowledged writes";
    check(&[
        ("zookeeper --rf 3 --set forceSync=no --failures 1", 1, LOSS),
        ("zookeeper --rf 3 --set forceSync=no --failures 1 --may-lose-writes", 0, "Meets all"),
        ("galera --rf 3 --set innodb_flush_log_at_trx_commit=2 --failures 1", 1, LOSS),
        ("-n 3 -r 2 -w 2 --style atomic --durability ack-before-sync --failures 1", 1, LOSS),
        (
            "postgresql --set synchronous_standby_names=1 --set fsync=off --failures 1",
            1,
            "fsync=on",
        ),
        ("--from zoo.cfg unsynced.cfg --down none --failures 1", 1, LOSS),
        // Its options of Java are unknown, but nothing is promised about power failures.
        ("--from zoo.cfg --down none --failures 1", 0, "Meets all"),
        // The usual safe setting does not sync either.
        ("cassandra --rf 3 --read QUORUM --write QUORUM --failures 1", 0, "Meets all"),
    ]);
}

#[test]
fn health_and_what_everything_depends_on_count() {
    check(&[
        ("--from members healthy alarm --failures 0", 1, "writes fail now: the alarm NOSPACE"),
        (
            "--from members wrapped --down none --failures 0",
            1,
            "writes fail now: the alarm NOSPACE",
        ),
        ("--from topic quorum b1-fragile streams --failures 1", 1, "(__transaction_state)"),
        ("etcd --rf 5 --down n2 --restart", 0, "takes 4 rounds, and leaves out n2"),
        ("--from members silent --restart", 1, "down y"),
        ("--from conf no-primary --failures 0", 1, "no member is the primary"),
        ("--from conf lag --restart", 1, "in sync: z:1"),
        ("--from crowded --down none --failures 1", 1, "losing h1 stops"),
        ("--from topic offsets quorum --only t --failures 1", 1, "(__consumer_offsets)"),
        ("--from UN ks.cql auth.cql login.yaml --only app --failures 1", 1, "(system_auth)"),
    ]);
}

#[test]
fn a_failure_names_its_cause() {
    check(&[
        ("redis --nodes 2 --down n1", 0, "1 of 2 Sentinels is no majority"),
        (
            "mongodb --rf 3 --node n3:role=arbiter --write majority --down n1",
            0,
            "an arbiter acknowledges nothing",
        ),
        ("etcd --rf 5 --down n1,n2,n3", 0, "2 of 5 nodes is no majority"),
        ("cassandra --rf 3 --write ALL --down n1", 0, "they need 3 of 3 nodes, and 2 are up"),
        ("kafka --write 1 --min-insync 3 --down n1", 0, "consumers see no new records"),
        ("postgresql --rf 2 --with no-failover --down n1", 0, "no standby is promoted"),
    ]);
}

#[test]
fn an_unknown_fact_is_inconclusive_until_what_it_names_settles_it() {
    check(&[
        ("--from members --failures 1", 2, "endpoint status"),
        ("--from members --restart", 2, "whether all nodes are up"),
        ("--from members --change rf=4", 2, "--down none"),
        ("--from members --restart --down none", 0, "takes 3 rounds"),
        ("--from members healthy --restart", 0, "takes 3 rounds"),
        ("--from statuses --failures 1", 2, "add `etcdctl member list`"),
        ("--from statuses members --restart", 0, "y, then z, then x"),
        ("--from conf --failures 1", 2, "rs.status()"),
        ("--from topic --failures 1", 2, "kafka-metadata-quorum.sh"),
        ("--from topic --failures 0", 0, "Meets all"),
        ("--from topic quorum --failures 1", 0, "Meets all"),
        ("--from topic --controllers 3 --failures 1 --down none", 0, "Meets all"),
        ("--from topic zoo.cfg --failures 1 --down none", 0, "Meets all"),
        ("--from plain quorum b1 --failures 1", 2, "of every broker"),
        ("--from plain quorum b1 b2 b3 --failures 1", 0, "Meets all"),
        ("--from UN --failures 1", 2, "DESCRIBE SCHEMA"),
        ("--from UN --failures 1 --rf eu=3 --read QUORUM --write QUORUM", 0, "Meets all"),
        ("--from UN ks.cql auth.cql --only app --failures 1", 2, "add cassandra.yaml"),
        (
            "--from UN ks.cql auth.cql open.yaml --only app --failures 1 --read QUORUM --write QUORUM",
            0,
            "Meets all",
        ),
        ("--from pg.conf --failures 1", 2, "no-failover"),
        ("--from pg.conf --failures 1 --set no-failover=off", 0, "Meets all"),
        ("--from pg-more.conf --failures 0", 2, "add local.conf"),
        ("--from pg-more.conf local.conf --failures 0", 0, "Meets all"),
        ("--from zoo.cfg --nemesis power-failure --failures 1", 2, "forceSync"),
        ("--from members healthy first behind --failures 1", 0, "Meets all"),
        ("--from members healthy first diverged --failures 1", 2, "have the same data"),
        ("--from archived.conf --failures 1 --set no-failover=off", 2, "can become the primary"),
        (
            "--from r1.conf r2.conf r3.conf s.conf --failures 0 --may-lose-writes",
            2,
            "describe 3 servers",
        ),
        ("--from topic lagging --failures 1", 2, "a controller lags"),
        ("--from topic lagging --restart --down none", 2, "a controller lags"),
        ("--from topic lagging --failures 0", 0, "Meets all"),
        ("--from topic lagging --failures 1 --down 3", 1, "losing one more node"),
        ("--from two.conf --sentinels 2", 0, "on 4 nodes"),
        ("--from two.conf --restart --set min-replicas-to-write=0", 2, "role=voter+sentinel"),
        (
            "--from two.conf --failures 1 --may-lose-writes --node a:role=primary+sentinel",
            1,
            "losing one node",
        ),
        ("--from topic zoo.cfg --controllers 3 --failures 2 --down none", 1, "on 6 nodes"),
        ("--from topic quorum streams --failures 1", 2, "describe __transaction_state"),
        (
            "--from patroni.conf --rf 3 --set patroni=synchronous_mode_strict --failures 1",
            2,
            "--controllers",
        ),
        (
            "--from patroni.conf --rf 3 --set patroni=synchronous_mode_strict --controllers 3 --failures 1",
            0,
            "Meets all",
        ),
    ]);
}

#[test]
fn every_line_that_matters_is_understood_or_refused() {
    check(&[
        ("--from UN ks.cql --failures 1 --read QUORUM --write QUORUM", 0, "Meets all"),
        ("--from XN ks.cql --failures 1", 1, "down 10.1.0.4"),
        ("--from DS ks.cql --restart", 1, "down 10.1.0.4"),
        ("--from DJ ks.cql --restart", 1, "No rolling restart"),
        ("--from QQ ks.cql", 254, "QQ:6: found"),
        ("--from owns --failures 1", 1, "RF eu=2"),
        ("--from alter.cql UN ks.cql --failures 1", 1, "RF eu=2"),
        ("--from UN ks.cql synonym.cql --failures 1", 1, "(tmp)"),
        (
            "--from UN racks.cql all.cql --failures 1 --read QUORUM --write QUORUM",
            0,
            "scylla RF eu=3",
        ),
        ("--from init.js --failures 1", 0, "mongodb 3 nodes"),
        ("--from init.js arbiter.js --failures 1", 1, "mongodb 4 nodes"),
        ("--from plain quorum producer --failures 1", 1, "no effect in a client"),
        ("--from topic quorum hasty --failures 1", 1, "acks=1"),
        ("--from topic env", 254, "env:2: found"),
        ("--from one-line.cfg", 254, "one-line.cfg:1: found"),
        ("--from values.yaml", 254, "helm template"),
        ("--from my.cnf", 254, "Galera"),
        ("--from pg-altered.conf", 254, "pg-altered.conf:2: found"),
        ("--from cnpg.conf --failures 1", 1, "postgresql 2 nodes"),
        ("--from patroni.conf --failures 0", 1, "synchronous_mode_strict"),
        ("--from redis.conf --details", 0, "appendonly=yes (redis.conf:4)"),
    ]);
}

#[test]
fn plans_start_from_the_cluster_as_it_is_and_never_get_worse() {
    check(&[
        ("etcd --rf 3 --change rf=4", 0, "etcdctl member add new1 --learner"),
        ("etcd --rf 5 --down n2 --change rf=6", 1, "1. remove the dead member n2"),
        ("etcd --rf 5 --down n1,n2 --change rf=4", 0, "remove the dead member"),
        ("etcd --rf 1 --change rf=2", 1, "learner first"),
        ("zookeeper --rf 3 --down n1,n2 --change rf=5", 1, "cannot be made now"),
        ("mongodb --rf 5 --change rf=3", 1, "members to 4"),
        ("mongodb --rf 7 --change rf=8", 254, "at most 7"),
        ("etcd --rf a=1,b=1,c=1 --change rf=a=2,b=1,c=1", 1, "losing region a"),
        ("etcd --rf a=1,b=1,c=1 --change rf=a=2,b=2,c=1", 1, "after step 3, losing region a"),
        ("cassandra --nodes 9 --racks 3 --rf 3 --change rf=4", 1, "losing rack"),
        ("cassandra --rf 3 --down n2 --change rf=4", 1, "1. bring n2 back"),
        (
            "cassandra --rf 3 --change write=SERIAL --change read=SERIAL",
            1,
            "lightweight transactions",
        ),
        (
            "cassandra --rf 3 --read ALL --write ONE --down n1 --change write=ALL",
            1,
            "cannot be made now",
        ),
        (
            "kafka --min-insync 3 --down n1 --change min.insync.replicas=2",
            0,
            "1. set min.insync.replicas=2. Change it in the configuration of the topic",
        ),
        ("zookeeper --change forceSync=no", 1, "power failure"),
        ("scylla --rf 5 --read ONE --write ONE --change rf=3", 1, "factor to 4"),
        ("ceph --rf 4 --min-insync 2 --change rf=2", 1, "losing one disk"),
        ("ceph --rf 3 --min-insync 2 --change rf=6", 0, "set min_size=2"),
        ("--from unclean quorum --restart", 1, "in sync: 2"),
        ("galera --rf 3 --node n2:weight=0 --node n3:weight=0 --restart", 1, "need n1"),
        ("redis --rf 3 --restart", 0, "n2, then n3, then n1"),
    ]);
}

#[test]
fn rules_are_no_more_generous_than_their_systems() {
    check(&[
        ("--from pg-four.conf --rf 4 --set no-failover=off --failures 1", 0, "Meets all"),
        (
            "--from pg-four.conf --rf 4 --set no-failover=off --failures 2",
            1,
            "the cluster goes on without them",
        ),
        (
            "--from pg-four.conf --rf 4 --set no-failover=off --failures 2 --may-lose-writes",
            0,
            "Meets all",
        ),
        ("mongodb --rf 2 --consistency regular", 1, "weak regularity"),
        ("mongodb --rf 8 --failures 3", 0, "Meets all"),
        ("mongodb --rf 11 --failures 4", 1, "losing 4 nodes"),
        ("hbase --nodes 8 --failures 3", 1, "losing 3 nodes"),
        (
            "postgresql --rf 3 --node n3:role=passive --set synchronous_standby_names=n3 --failures 0",
            1,
            "a failover can lose",
        ),
        ("glusterfs --rf 2", 0, "quorum-type=none"),
        ("riak --nodes 6 --rf 3 --failures 1", 1, "losing one disk"),
        ("riak --nodes 6 --rf 3 --set node_confirms=2 --failures 1", 0, "Meets all"),
        ("riak --nodes 3 --rf 3 --pw 2 --restart", 1, "same node"),
        (
            "redis --rf 2 --with no-failover --read replica --set replica-serve-stale-data=no --down n1",
            0,
            "reads and writes fail",
        ),
        (
            "nats --set sync_interval=always --set storage=memory --nemesis crash --failures 1",
            1,
            "only in memory",
        ),
        ("ceph --rf 11", 254, "at most 10"),
    ]);
}
