//! A load must fit into a cluster that already runs. `tests/connect/test_room.py` has the real databases.

use std::sync::Arc;

use super::fake_redis::{CROWDED, FULL, FakeRedis};
use super::{Called, Shell};

const MIB: u64 = 1 << 20;

/// Every command that writes to such a cluster, with a small load.
const COMMANDS: [&str; 6] = [
    "run w.toml --duration 1s",
    "torture w.toml --runs 1 --duration 1s",
    "compare w.toml --duration 1s --warm-up 0s --rounds 1",
    "probe w.toml --allow-outage",
    "recommend --connect URL --consistency eventual --may-lose-writes --duration 1s --rounds 1",
    "measure --connect URL --read any --samples 5",
];

struct Cluster {
    shell: Shell,
    redis: Arc<FakeRedis>,
}

fn memory(limit: u64, used: u64, evicted: u64) -> String {
    format!(
        "maxmemory:{limit} used_memory:{used} evicted_keys:{evicted} maxmemory_policy:volatile-lru"
    )
}

/// Both outputs without line breaks.
fn said(called: &Called) -> String {
    format!("{} {}", called.out, called.err).split_whitespace().collect::<Vec<_>>().join(" ")
}

impl Cluster {
    fn with(memory: &str) -> Self {
        Self::denying(&[], memory)
    }

    fn denying(commands: &'static [&'static str], memory: &str) -> Self {
        let (shell, redis) = (Shell::new(), FakeRedis::start(1, commands));
        redis.set_memory(memory);
        let clients =
            "[clients]\nmix = { read = 1, write = 1 }\ntimeout = \"20s\"\nsettle = \"100ms\"\n";
        let system = format!("url = \"redis://{}\"\nread = \"any\"", redis.address(0));
        let commands = "pause = \"true\"\nresume = \"true\"";
        shell.write("w.toml", format!("{clients}[system]\n{system}\n{commands}\n"));
        Self { shell, redis }
    }

    fn quorate(&self, line: &str) -> Called {
        self.shell.quorate(&line.replace("URL", &format!("redis://{}", self.redis.address(0))))
    }

    fn has_written(&self) -> bool {
        ["HSET", "SET", "DEL", "UNLINK"].iter().any(|verb| self.redis.has_executed(0, verb))
    }
}

#[test]
fn no_command_writes_to_a_full_store() {
    for command in COMMANDS {
        let cluster = Cluster::with(&memory(64 * MIB, 64 * MIB - 1000, 0));
        let text = said(&cluster.quorate(command).ends(254));
        for part in ["nothing was written", "1 KiB free of 64 MiB", "volatile-lru", "--allow-full"]
        {
            assert!(text.contains(part), "{command}: {text}");
        }
        assert!(!cluster.has_written(), "{command}");
    }
}

#[test]
fn a_dry_run_has_the_size_and_the_room_and_exits_as_its_command_would() {
    for command in &COMMANDS[..5] {
        for (used, room, is_refused) in [(0, "64 MiB free", false), (64 * MIB, "0 KiB free", true)]
        {
            let cluster = Cluster::with(&memory(64 * MIB, used, 0));
            let text =
                said(&cluster.quorate(&format!("{command} --dry-run")).ends(if is_refused {
                    254
                } else {
                    0
                }));
            assert!(text.contains("data size about") && text.contains(room), "{command}: {text}");
            assert_eq!(text.contains("would be refused"), is_refused, "{command}: {text}");
            assert!(!cluster.has_written(), "{command}");
        }
    }
    let text = said(&Shell::new().quorate("run --connect etcd://127.0.0.1:1 --dry-run").ends(254));
    assert!(text.contains("127.0.0.1:1"), "{text}");
}

#[test]
fn no_load_takes_more_than_half_of_the_free_connections() {
    for command in &COMMANDS[..3] {
        for free in [1, 5, 6, 10, 23, 24, 1000] {
            let cluster =
                Cluster::with(&format!("maxclients:1000 connected_clients:{}", 1001 - free));
            // Its commands for faults reserve two more connections.
            let fits = free >= 10;
            let called = cluster.quorate(&format!("{command} --dry-run"));
            let text = said(&called.ends(if fits { 0 } else { 254 }));
            assert!(text.contains(&format!("has {free} free of 1000 (maxclients)")), "{text}");
            let taken =
                text.split("connections at most ").nth(1).and_then(|rest| rest.split(' ').next());
            let taken: u64 = taken.unwrap().parse().unwrap();
            assert_eq!(2 * taken <= free, fits, "{command}: {text}");
            cluster.quorate(&format!("{command} --dry-run --allow-full")).ends(0);
        }
    }
}

#[test]
fn a_preload_is_refused_if_its_values_alone_take_half_of_the_room_and_never_for_a_tenth() {
    let cluster = Cluster::with(&memory(1100 * MIB, 100 * MIB, 0));
    for size in [300, 1000, 20_000, 200_000] {
        for (percent, is_refused) in [(1, false), (10, false), (51, true), (300, true)] {
            let keys = 10 * MIB * percent / size;
            let line =
                format!("compare w.toml --preload {keys} --value-size {size} --keys 5 --dry-run");
            let text = said(&cluster.quorate(&line).ends(if is_refused { 254 } else { 0 }));
            assert_eq!(text.contains("does not fit"), is_refused, "{line}: {text}");
        }
    }
}

#[test]
fn only_a_large_load_is_refused_if_the_room_is_unknown() {
    let cluster = Cluster::with(&memory(0, MIB, 0));
    let text = said(&cluster.quorate("compare w.toml --preload 1M").ends(254));
    assert!(text.contains("free room is unknown") && !cluster.has_written(), "{text}");
    let text = said(&cluster.quorate("run w.toml --duration 1s --record-only").ends(0));
    assert!(text.contains("the free room of the cluster is unknown"), "{text}");
    assert!(cluster.has_written() && cluster.redis.is_empty());
}

#[test]
fn a_load_stops_at_an_eviction_at_a_refusal_or_before_the_room_runs_out() {
    let roomy = memory(64 * MIB, 0, 7) + " maxclients:100 connected_clients:1";
    let loads = [
        "run w.toml --duration 1h",
        "torture w.toml --runs 3 --duration 1h",
        "compare w.toml --duration 1h --rate 20",
        "compare w.toml --preload 20k --preload-rate 20",
    ];
    for (later, cause, remedy) in [
        (memory(64 * MIB, 0, 9), "has evicted 2 keys", "Raise `maxmemory`"),
        (memory(64 * MIB, 60 * MIB, 7), "the room runs out", "Raise `maxmemory`"),
        (FULL.to_owned(), "lack of room: \"OOM command not allowed", "Make room"),
        (CROWDED.to_owned(), "no free connection: \"ERR max number of clients", "fewer clients"),
        (format!("{roomy} connected_clients:90"), "the connections run out", "fewer clients"),
    ] {
        for command in loads {
            let cluster = Cluster::with(&roomy);
            cluster.redis.set_memory_after(25, &later);
            let text = said(&cluster.quorate(command).ends(254));
            for part in ["the load was stopped", cause, remedy] {
                assert!(text.contains(part), "{command}: {text}");
            }
            assert!(cluster.redis.is_empty(), "{command}");
        }
    }
}

#[test]
fn a_comparison_that_is_stopped_after_some_rounds_does_not_pass() {
    let cluster = Cluster::with(&memory(64 * MIB, 0, 0));
    cluster.redis.set_memory_after(400, &memory(64 * MIB, 0, 3));
    let line = "compare w.toml --ops 100 --rate 500 --warm-up 0s --rounds 100";
    let text = said(&cluster.quorate(line).ends(2));
    assert!(text.contains("has evicted 3 keys") && text.contains("Raise `maxmemory`"), "{text}");
}

#[test]
fn an_eviction_at_the_last_write_is_seen_before_the_verdict() {
    let cluster = Cluster::with(&memory(64 * MIB, 0, 0));
    cluster.redis.set_memory_after(4, &memory(64 * MIB, 0, 1));
    let line = "run w.toml --ops 4 --rate 1000 --read-fraction 0";
    assert!(said(&cluster.quorate(line).ends(254)).contains("has evicted 1 key"));
}

#[test]
fn a_load_that_may_fill_the_store_goes_on_after_a_refusal() {
    let cluster = Cluster::with(&memory(64 * MIB, 0, 0));
    cluster.redis.set_memory_after(25, FULL);
    cluster.quorate("run w.toml --duration 1s --record-only --allow-full").ends(0);
    let history = cluster.shell.path(&cluster.shell.only_run()).join("history.jsonl");
    assert!(std::fs::read_to_string(history).unwrap().matches("out-of-memory").count() > 1);
}

#[test]
fn a_load_that_may_fill_the_store_stops_at_a_refused_connection() {
    let cluster = Cluster::with(&memory(64 * MIB, 0, 0));
    cluster.redis.set_memory_after(25, CROWDED);
    let called = cluster.quorate("run w.toml --duration 5s --record-only --allow-full").ends(254);
    assert!(said(&called).contains("has no free connection"), "{called:?}");
}

mod slow {
    use super::*;

    #[test]
    fn one_option_lets_a_load_into_a_cache_that_is_always_full() {
        for command in ["run w.toml --duration 1s --record-only", COMMANDS[2], COMMANDS[5]] {
            let cluster = Cluster::with(&memory(MIB, MIB, 5));
            cluster.redis.set_memory_after(4, &memory(MIB, MIB, 50));
            let called = cluster.quorate(&format!("{command} --allow-full"));
            // On a busy machine, so short a comparison may be inconclusive.
            assert!(matches!(called.code, Some(0 | 2)), "{called:?}");
            assert!(called.err.contains("evicts keys"), "{command}: {}", called.err);
            assert!(cluster.has_written() && cluster.redis.is_empty(), "{command}");
        }
        for command in ["run", "torture --runs 1", "compare", "probe", "recommend -n 3"] {
            let text = said(&Shell::new().quorate(&format!("{command} --allow-full")).ends(254));
            assert!(text.contains("applies to a cluster that already runs"), "{command}: {text}");
        }
    }

    #[test]
    fn a_store_that_may_evict_and_hides_its_room_only_gets_a_tiny_load() {
        let cluster = Cluster::denying(&["INFO"], "");
        let text = said(&cluster.quorate("compare w.toml --preload 2k --value-size 1k").ends(254));
        assert!(text.contains("+info") && text.contains("may evict any key"), "{text}");
        assert!(!cluster.has_written());
        cluster.quorate("run w.toml --duration 1s --record-only").ends(0);
    }
}
