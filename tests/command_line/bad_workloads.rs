//! Invalid workloads are rejected before anything starts, with the location and the valid alternatives.

use expect_test::{Expect, expect};

use super::Shell;

/// Asserts that a workload file is rejected before a run is created.
fn refused(text: &str, expected: &Expect) {
    let shell = Shell::new();
    shell.write("bad.toml", text);
    let called = shell.quorate("run bad.toml").ends(254);
    expected.assert_eq(called.err.trim_end());
    assert!(!shell.path("store").exists(), "{text}: a run was created");
}

/// Asserts that options are rejected before a run is created.
fn refused_options(options: &str, expected: &Expect) {
    let shell = Shell::new();
    let called = shell.quorate(&format!("run {options}")).ends(254);
    expected.assert_eq(called.err.trim_end());
    assert!(!shell.path("store").exists(), "{options}: a run was created");
}

#[test]
fn invalid_schedules_and_permanent_faults() {
    refused(
        "[schedule]\naim = 2",
        &expect![
            "quorate: bad.toml:2: field `schedule.aim`: found 2; expected a probability from 0 to 1"
        ],
    );
    refused(
        "[schedule]\nbranches = [[5, 1], [5, 2]]",
        &expect![
            "quorate: bad.toml:2: field `schedule.branches`: found a branch at step 5; expected a step after 5"
        ],
    );
    refused(
        "[system]\nname = \"etcd\"\n[schedule]\nchange_points = 1",
        &expect![
            "quorate: bad.toml:4: field `schedule.change_points`: only the simulator controls the steps of nodes; expected no [schedule]"
        ],
    );
    refused(
        "[clients]\nrecovery_without = [\"n1\"]",
        &expect![[
            r#"quorate: bad.toml:2: field `clients.recovery_without`: has no effect alone; expected also a time limit, such as recovery = "5s""#
        ]],
    );
    refused(
        "[clients]\nrecovery = \"1s\"\nrecovery_without = [\"n4\"]",
        &expect![[
            r#"quorate: bad.toml:3: field `clients.recovery_without`: unknown node "n4"; expected n1, n2 or n3"#
        ]],
    );
    refused(
        "[clients]\ncount = 1\nrecovery = \"1s\"\nrecovery_without = [\"n1\"]",
        &expect![
            "quorate: bad.toml:4: field `clients.recovery_without`: leaves no client to check; expected fewer nodes, or more clients"
        ],
    );
}

#[test]
fn invalid_quorums() {
    refused(
        "[cluster]\nnodes = 3\nr = 4\n",
        &expect![[
            r#"quorate: bad.toml:3: field `cluster.r`: R = 4 > N = 3: no read can ever complete; expected 1 to 3"#
        ]],
    );
    refused(
        "[cluster]\nnodes = 3\nw = 4\n",
        &expect![[
            r#"quorate: bad.toml:3: field `cluster.w`: W = 4 > N = 3: no write can ever complete; expected 1 to 3"#
        ]],
    );
    refused(
        "[cluster]\nr = 0\n",
        &expect![[
            r#"quorate: bad.toml:2: field `cluster.r`: R = 0 < 1: a read must wait for at least one replica; expected 1 to 3"#
        ]],
    );
    refused(
        "[cluster]\nw = -1\n",
        &expect!["quorate: bad.toml:2: field `cluster.w`: -1; expected 1 to 3"],
    );
    refused(
        "[cluster]\nnodes = 0\n",
        &expect!["quorate: bad.toml:2: field `cluster.nodes`: 0; expected 1 to 64"],
    );
    refused(
        "[cluster]\nnodes = 65\n",
        &expect!["quorate: bad.toml:2: field `cluster.nodes`: 65; expected 1 to 64"],
    );
    refused(
        "[cluster]\nnodes = [\"a\", \"b\", \"a\"]\n",
        &expect![[
            r#"quorate: bad.toml:2: field `cluster.nodes`: node "a" is duplicated; expected different names"#
        ]],
    );
    refused(
        "[cluster]\nnodes = \"three\"\n",
        &expect![[
            r#"quorate: bad.toml:2: field `cluster.nodes`: found string; expected the number of nodes, or a list of names"#
        ]],
    );
    refused_options(
        "--r 4",
        &expect!["quorate: --r: R = 4 > N = 3: no read can ever complete; expected 1 to 3"],
    );
    refused_options(
        "--n 5 --w 6",
        &expect!["quorate: --w: W = 6 > N = 5: no write can ever complete; expected 1 to 5"],
    );
    refused_options(
        "--w 0",
        &expect![[
            r#"quorate: --w: W = 0 < 1: a write must wait for at least one replica; expected 1 to 3"#
        ]],
    );
    refused_options("--n -3", &expect!["quorate: --n: -3; expected 1 to 64"]);
}

#[test]
fn invalid_clients() {
    refused(
        "[clients]\ncount = 0\n",
        &expect!["quorate: bad.toml:2: field `clients.count`: 0; expected 1 to 100000"],
    );
    refused(
        "[clients]\nkeys = -5\n",
        &expect!["quorate: bad.toml:2: field `clients.keys`: -5; expected 1 to 10000000"],
    );
    refused(
        "[clients]\nrate = -1.0\n",
        &expect![[
            r#"quorate: bad.toml:2: field `clients.rate`: -1 operations per second; expected 0.001 to 100000000"#
        ]],
    );
    refused(
        "[clients]\nrate = nan\n",
        &expect![[
            r#"quorate: bad.toml:2: field `clients.rate`: NaN operations per second; expected 0.001 to 100000000"#
        ]],
    );
    refused(
        "[clients]\npace = \"fixed\"\n",
        &expect![[
            r#"quorate: bad.toml:2: field `clients.pace`: has no effect without a rate; expected a field `rate` as well"#
        ]],
    );
    refused(
        "[clients]\nrate = 5.0\npace = \"brisk\"\n",
        &expect![[
            r#"quorate: bad.toml:3: field `clients.pace`: found "brisk"; expected poisson or fixed"#
        ]],
    );
    refused(
        "[clients]\nmix = { read = 0, write = 0 }\n",
        &expect![[
            r#"quorate: bad.toml:2: field `clients.mix`: all weights are 0; expected at least one above 0"#
        ]],
    );
    refused(
        "[clients]\nmix = { read = 1, cas = 1 }\n",
        &expect![[
            r#"quorate: bad.toml:2: field `clients.mix`: cas = 1, but protocol abd has no compare-and-set; expected cas = 0"#
        ]],
    );
    refused(
        "[clients]\nmix = { read = -1 }\n",
        &expect![[
            r#"quorate: bad.toml:2: field `clients.mix`: read = -1; expected a weight from 0 to 1000"#
        ]],
    );
    refused(
        "[clients]\nvalues = \"different\"\n",
        &expect![[
            r#"quorate: bad.toml:2: field `clients.values`: found "different"; expected "unique", or the number of values"#
        ]],
    );
    refused(
        "[clients]\nvalues = 1\n",
        &expect!["quorate: bad.toml:2: field `clients.values`: 1; expected 2 to 1000000"],
    );
    refused(
        "[clients]\ntimeout = \"soon\"\n",
        &expect![
            "quorate: bad.toml:2: field `clients.timeout`: `soon` is not a duration; expected a number with a unit, such as 20ms, 1.5s or 2m"
        ],
    );
    refused(
        "[clients]\ntimeout = \"0s\"\n",
        &expect![[
            r#"quorate: bad.toml:2: field `clients.timeout`: 0ns; expected a duration above zero and up to 30 days"#
        ]],
    );
    refused(
        "[clients]\nlatency = \"gaussian 1ms\"\n",
        &expect![
            "quorate: bad.toml:2: field `clients.latency`: `gaussian 1ms` is not a distribution; expected `constant 1ms`, `uniform 1ms 5ms`, `exponential 2ms` (mean), `lognormal 2ms 0.5` (median, sigma), `pareto 1ms 1.5` (minimum, exponent), or `quantiles` and nine latencies (at 0, 10, 25, 50, 75, 90, 99, 99.9 and 100 %)"
        ],
    );
}

#[test]
fn invalid_options_of_clients() {
    refused_options(
        "--rate -5",
        &expect!["quorate: --rate: -5 operations per second; expected 0.001 to 100000000"],
    );
    refused_options(
        "--rate NaN",
        &expect![[r#"
            error: invalid value 'NaN' for '--rate <PER_SECOND>': expected a number, such as 0.5, 200 or 10k

            For more information, try '--help'."#]],
    );
    refused_options("--clients 0", &expect!["quorate: --clients: 0; expected 1 to 100000"]);
    refused_options("--ops -1", &expect!["quorate: --ops: -1; expected 1 to 1000000000"]);
}

#[test]
fn invalid_faults() {
    refused(
        "[[nemesis]]\nfault = \"earthquake\"\n",
        &expect![[
            r#"quorate: bad.toml:2: field `nemesis.fault`: found "earthquake"; expected partition, crash, wipe, pause, slow-links, clock-skew, slow-disks, full-disks, compact, remove-member, repair, replace, empty-restart, restore, replication-factor or read-at-all"#
        ]],
    );
    refused(
        "[[nemesis]]\ninterval = \"1s\"\n",
        &expect!["quorate: bad.toml:1: missing field `fault`"],
    );
    refused(
        "[[nemesis]]\nfault = \"crash\"\ntargets = [\"most\"]\n",
        &expect![[
            r#"quorate: bad.toml:3: field `nemesis.targets`: found "most"; expected one, minority, majority or all"#
        ]],
    );
    refused(
        "[[nemesis]]\nfault = \"crash\"\ntargets = []\n",
        &expect![[
            r#"quorate: bad.toml:3: field `nemesis.targets`: an empty list; expected at least one"#
        ]],
    );
    refused(
        "[[nemesis]]\nfault = \"crash\"\nshapes = [\"one\"]\n",
        &expect![[
            r#"quorate: bad.toml:3: field `nemesis.shapes`: does not apply to fault "crash"; expected targets or lose_unsynced"#
        ]],
    );
    refused(
        "[[nemesis]]\nfault = \"slow-links\"\nfactor = 1\n",
        &expect!["quorate: bad.toml:3: field `nemesis.factor`: 1; expected 2 to 1000000"],
    );
    refused(
        "[network]\nloss = 1.0\n",
        &expect![[
            r#"quorate: bad.toml:2: field `network.loss`: 1; expected a probability of at least 0 and below 1"#
        ]],
    );
    refused(
        "[network]\nbandwidth = 0\n",
        &expect!["quorate: bad.toml:2: field `network.bandwidth`: 0; expected 1 to 1000000000000"],
    );
    refused(
        "[network]\nduplication = -0.1\n",
        &expect![[
            r#"quorate: bad.toml:2: field `network.duplication`: -0.1; expected a probability of at least 0 and below 1"#
        ]],
    );
    refused(
        "[[network.links]]\nfrom = \"n1\"\nto = \"n9\"\nlatency = \"constant 1ms\"\n",
        &expect![[
            r#"quorate: bad.toml:3: field `network.links.to`: no node "n9"; expected n1, n2 or n3"#
        ]],
    );
    refused_options(
        "--nemesis earthquake",
        &expect![[
            r#"quorate: --nemesis: found "earthquake"; expected partition, crash, wipe, pause, slow-links, clock-skew, slow-disks, full-disks, compact, remove-member, repair, replace, empty-restart, restore, replication-factor or read-at-all"#
        ]],
    );
}

#[test]
fn invalid_workload_files() {
    refused(
        "expect = \"peace\"\n",
        &expect![[
            r#"quorate: bad.toml:1: field `expect`: found "peace"; expected linearizable, promise, durable, violation, unwritten-value, dirty-read, future-read, lost-cas, lost-write, stale-read, new-old-inversion, contradiction, lost-element, lost-update, resurrected-write, split-brain, non-monotonic-read, amnesia, stuck-read, duplicate-delivery, missed-own-add or zombie-read"#
        ]],
    );
    refused(
        "[cluster]\nprotocol = \"paxos\"\n",
        &expect![[
            r#"quorate: bad.toml:2: field `cluster.protocol`: found "paxos"; expected abd, abd-single-writer, lww, sloppy, siblings, crdt, voting, gifford, masking, caspaxos, members, raft, primary or chain"#
        ]],
    );
    refused(
        "[cluster]\nquorum = 2\n",
        &expect![
            "quorate: bad.toml:2: unknown field `quorum`, expected one of `protocol`, `nodes`, `start_timeout`, `data_centres`, `r`, `w`, `quorum_system`, `read_quorums`, `write_quorums`, `write_back`, `read_repair`, `anti_entropy`, `contact`, `digests`, `byzantine`, `byzantine_replies`, `witnesses`, `missing_value`, `query`, `durability`, `mutant`, `read_level`, `write_level`, `write_back_on`, `timestamps`, `gc_grace`, `manual_repair`, `r_scale`, `w_scale`, `nearest_reads`, `retries`, `gc_after_repair`, `replacement`, `replicas`, `pr`, `pw`, `plain_writes`, `batching`, `empty_reads`, `read_round`, `commit_round`, `members`, `new_members`, `change`, `change_after`, `reads`, `leader`, `acks`, `min_insync`, `election`"
        ],
    );
    refused(
        "[cluster]\nr = \"two\"\n",
        &expect![[
            r#"quorate: bad.toml:2: field `cluster.r`: invalid type: string "two", expected a whole number"#
        ]],
    );
    refused("[cluster\n", &expect!["quorate: bad.toml:1: unclosed table, expected `]`"]);
    refused(
        "{\"cluster\": {}}\n",
        &expect!["quorate: bad.toml:1: invalid key-value pair, expected key"],
    );
    refused_options(
        "--expect peace",
        &expect![[
            r#"quorate: --expect: found "peace"; expected linearizable, promise, durable, violation, unwritten-value, dirty-read, future-read, lost-cas, lost-write, stale-read, new-old-inversion, contradiction, lost-element, lost-update, resurrected-write, split-brain, non-monotonic-read, amnesia, stuck-read, duplicate-delivery, missed-own-add or zombie-read"#
        ]],
    );
    refused_options(
        "--protocol paxos",
        &expect![[
            r#"quorate: --protocol: found "paxos"; expected abd, abd-single-writer, lww, sloppy, siblings, crdt, voting, gifford, masking, caspaxos, members, raft, primary or chain"#
        ]],
    );
    refused_options(
        "missing.toml",
        &expect![[
            r#"quorate: cannot read the workload missing.toml: No such file or directory (os error 2)"#
        ]],
    );
    refused_options(
        ".",
        &expect![
            "quorate: the files describe no cluster that Quorate reads; docs/validate.md lists those"
        ],
    );
}

#[test]
fn invalid_objects_and_functions() {
    let of_clients = |fields: &str, expected: &Expect| {
        refused(&format!("[clients]\n{fields}\n"), expected);
    };
    of_clients(
        "object = \"stack\"",
        &expect![[
            r#"quorate: bad.toml:2: field `clients.object`: found "stack"; expected register, counter, set, queue or log"#
        ]],
    );
    of_clients(
        "object = \"queue\"",
        &expect![[
            r#"quorate: bad.toml:2: field `clients.object`: protocol abd has no queue; expected register"#
        ]],
    );
    of_clients(
        "mix = { read = 1, enqueue = 1 }",
        &expect![
            "quorate: bad.toml:2: field `clients.mix`: enqueue = 1, but a register has no such function; expected read, write, cas or delete"
        ],
    );
}

#[test]
#[cfg(feature = "tls")]
fn invalid_tls() {
    refused(
        "[http]\nstart = \"./node\"\n[network]\ntls = true\n",
        &expect![
            "quorate: bad.toml:4: field `network.tls`: only embedded nodes have it, not `./node` (http); expected false"
        ],
    );
    refused(
        "[system]\nname = \"etcd\"\n[network]\ntls = true\n",
        &expect![
            "quorate: bad.toml:4: field `network.tls`: only embedded nodes have it, not etcd; expected false"
        ],
    );
    refused(
        "[cluster]\nnodes = [\"a\", \"b c\"]\n[network]\ntls = true\n",
        &expect![[
            r#"quorate: bad.toml:4: field `network.tls`: a certificate cannot have the name of node "b c"; expected DNS names, such as n1"#
        ]],
    );
    refused(
        "[cluster]\nnodes = [\"a\", \"A\"]\n[network]\ntls = true\n",
        &expect![[
            r#"quorate: bad.toml:4: field `network.tls`: the name of node "A" differs from another only in case; expected different names"#
        ]],
    );
}
