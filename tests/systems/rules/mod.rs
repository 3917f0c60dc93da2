//! The rule of each system, by which `explain --down` answers, says what still works in a real cluster.
//!
//! Every read mode and every write mode is tried with every set of one or two of three nodes down, up to symmetry.

mod cluster;
mod compare;

use compare::Victim::{Follower, Leader, Node};
use compare::{Setup, assert_agrees};

/// A system with a leader.
const LED: Setup<'_> = Setup {
    nodes: 3,
    options: "",
    modes: &[],
    kills: &[&[Follower, Follower], &[Leader, Leader]],
    keys: 1,
    failover: 5,
    timeout: 1,
    is_heavy: false,
};

/// A system whose nodes are all alike.
const ALIKE: Setup<'_> = Setup { kills: &[&[Node(0), Node(1)]], failover: 10, timeout: 3, ..LED };

/// A system in which each node is the first home of one key. Some key is hit by the worst case, which the rule states.
const SPREAD: Setup<'_> = Setup { keys: 3, failover: 20, timeout: 5, ..ALIKE };

/// Describes nodes that each have data, and this role in the quorum that manages the cluster.
fn all_with(role: &str, nodes: u16) -> String {
    let nodes = (1..=nodes).map(|number| format!("--node n{number}:role=voter+{role}"));
    nodes.collect::<Vec<_>>().join(" ")
}

#[test]
fn cassandra_follows_its_rule() {
    let modes = &[
        ("ONE", "ONE", "--read ONE --write ONE"),
        ("QUORUM", "QUORUM", "--read QUORUM --write QUORUM"),
        ("ALL", "ALL", "--read ALL --write ALL"),
        ("SERIAL", "SERIAL", "--read SERIAL --write SERIAL"),
    ];
    assert_agrees("cassandra", &[Setup { modes, failover: 20, ..ALIKE }]);
}

/// `explain` has no setting for reads from replicas.
#[test]
fn ceph_follows_its_rule() {
    let options = &all_with("monitor", 3);
    let ceph = Setup { options, failover: 20, timeout: 6, is_heavy: true, ..LED };
    let of_three = Setup { modes: &[("primary", "min-size-2", "--rf 3 --min-insync 2")], ..ceph };
    // The rule is for the worst placement. The only placement group of this pool may outlive a pair of nodes other
    // than the two that have it.
    let kills: &[&[_]] = &[&[Leader, Leader], &[Node(0)], &[Node(1)], &[Node(2)]];
    let modes = &[("primary", "min-size-1", "--rf 2 --min-insync 1")];
    let of_two = Setup { modes, kills, ..ceph };
    // Only here do the monitors outlive two nodes, so that `min_size` decides.
    let options = &all_with("monitor", 5);
    let on_five = Setup { nodes: 5, options, kills: &[&[Leader, Leader]], ..of_three };
    assert_agrees("ceph", &[of_three, of_two, on_five]);
}

#[test]
fn consul_follows_its_rule() {
    let modes = &[
        ("default", "put", "--read default"),
        ("consistent", "put", "--read consistent"),
        ("stale", "put", "--read stale"),
    ];
    assert_agrees("consul", &[Setup { modes, failover: 10, timeout: 3, ..LED }]);
}

#[test]
fn galera_follows_its_rule() {
    let modes = &[("local", "commit", "--read 0"), ("sync", "commit", "--read 1")];
    assert_agrees("galera", &[Setup { modes, ..ALIKE }]);
}

#[test]
fn glusterfs_follows_its_rule() {
    let modes = [
        [("read", "auto", "--write auto")],
        [("read", "none", "--write none")],
        [("read", "mtime", "--write none")],
    ];
    assert_agrees("glusterfs", &modes.each_ref().map(|modes| Setup { modes, ..ALIKE }));
}

/// `explain` has no setting for writes that skip the log.
#[test]
fn hbase_follows_its_rule() {
    let hbase = Setup {
        // The first node has the only ZooKeeper server, namenode and master.
        options: "--node n1:role=voter+controller --node n2:role=voter --node n3:role=voter",
        modes: &[("timeline", "put", "--read timeline"), ("strong", "put", "--read strong")],
        kills: &[&[Node(0), Node(1)], &[Node(1), Node(2)], &[Node(2), Node(0)]],
        failover: 40,
        timeout: 10,
        is_heavy: true,
        ..LED
    };
    assert_agrees("hbase", &[hbase]);
}

#[test]
fn hdfs_follows_its_rule() {
    let (options, modes) = (&all_with("controller", 3), &[("open", "rename", "--read active")]);
    let hdfs = Setup { options, modes, failover: 30, timeout: 10, is_heavy: true, ..LED };
    assert_agrees("hdfs", &[hdfs]);
}

/// With `acks=0`, no client learns whether a write works. `explain` has no setting for reads from followers.
#[test]
fn kafka_follows_its_rule() {
    // Clients create their topics, so these share a cluster.
    let modes = &[
        ("leader", "all", "--rf 3 --write all --min-insync 2"),
        ("leader", "1", "--rf 3 --write 1 --min-insync 1"),
        ("leader", "unclean", "--rf 2 --write all --min-insync 1 --with unclean"),
    ];
    let of_three = Setup { options: &all_with("controller", 3), modes, ..SPREAD };
    // Only here do the controllers outlive two nodes, so that `min.insync.replicas` decides.
    let of_five = Setup { nodes: 5, keys: 5, options: &all_with("controller", 5), ..of_three };
    assert_agrees("kafka", &[of_three, of_five]);
}

/// `explain` has no setting for confirmed reads, which are a read and a write.
#[test]
fn nats_follows_its_rule() {
    let modes = &[("direct", "put", "--read direct"), ("leader", "put", "--read leader")];
    assert_agrees("nats", &[Setup { modes, failover: 12, ..LED }]);
}

#[test]
fn nats_with_synced_writes_follows_its_rule() {
    let modes = &[("direct", "synced", "--read direct"), ("leader", "synced", "--read leader")];
    let options = "--set sync_interval=always";
    assert_agrees("nats", &[Setup { options, modes, failover: 12, ..LED }]);
}

/// For `explain`, a classic queue with more than one replica is mirrored.
#[test]
fn rabbitmq_follows_its_rule() {
    let options = "--node n1 --node n2 --node n3";
    let modes = &[
        ("get", "quorum", "--rf 3 --write quorum"),
        ("get", "classic", "--rf 1 --write classic"),
        ("get", "transient", "--rf 1 --write classic"),
    ];
    let mirrored = Setup { modes: &[("get", "mirrored", "--rf 3 --write classic")], ..SPREAD };
    assert_agrees("rabbitmq", &[Setup { options, modes, ..SPREAD }, mirrored]);
}

#[test]
fn zookeeper_follows_its_rule() {
    let modes = &[("plain", "set", "--read plain"), ("sync", "set", "--read sync")];
    assert_agrees("zookeeper", &[Setup { modes, ..LED }]);
}

mod sample {
    use super::*;

    #[test]
    fn etcd_follows_its_rule() {
        let modes = &[
            ("linearizable", "put", "--read linearizable"),
            ("serializable", "put", "--read serializable"),
        ];
        assert_agrees("etcd", &[Setup { modes, failover: 4, ..LED }]);
    }

    #[test]
    fn postgresql_follows_its_rule() {
        let postgresql = Setup {
            options: "--with no-failover --set synchronous_standby_names=ANY 1 (*)",
            modes: &[
                ("primary", "on", "--read primary --write on"),
                ("any", "remote_apply", "--read prefer-standby --write remote_apply"),
                ("primary", "remote_write", "--read primary --write remote_write"),
                ("any", "local", "--read prefer-standby --write local"),
                ("primary", "off", "--read primary --write off"),
            ],
            kills: &[&[Node(2), Node(1)], &[Node(0), Node(1)]],
            failover: 1,
            ..LED
        };
        assert_agrees("postgresql", &[postgresql]);
    }

    #[test]
    fn redis_follows_its_rule() {
        let modes = &[
            ("primary", "async", "--read primary --write async"),
            ("any", "wait-one", "--read replica --write 1"),
            ("primary", "wait-majority", "--read primary --write 1"),
        ];
        assert_agrees("redis", &[Setup { modes, ..LED }]);
    }
}
