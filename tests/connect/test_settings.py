"""Settings reach real servers, as the vendors' own clients see them, and a mismatch is an error."""

import itertools
import json
import subprocess
import time
from collections.abc import Iterator, Sequence
from concurrent.futures import ThreadPoolExecutor

import pytest
import test_cassandra
import test_kafka
from hosts import Called, Hosts, Word, installed

JAVA = ["java", "-Xmx200m", "-XX:+UseSerialGC", "-XX:TieredStopAtLevel=1"]
# The addresses of two nodes that Quorate starts.
NODES = ["10.77.0.1", "10.77.0.2"]
PATIENT = "--start-timeout 10m"
BRIEF = {"run": "--duration 2s --expect promise", "torture": "--runs 1 --duration 2s", "compare": "--rounds 1"}

# Each witness gets addresses. It waits until clients have written data, and prints a line of settings for each node.
REDIS = """for node; do
    until redis-cli -h "$node" RANDOMKEY | grep -q quorate; do sleep 0.2; done
    redis-cli -h "$node" CONFIG GET appendfsync | tail -1
done"""
POSTGRESQL = """for node; do
    query="SELECT current_setting('shared_buffers') FROM quorate_registers LIMIT 1"
    until psql -XAt -U postgres -h "$node" -c "$query" | grep .; do sleep 0.2; done
done"""
CASSANDRA = """
import com.datastax.driver.core.*;
import com.datastax.driver.core.policies.*;
import java.net.*;
import java.util.*;

public class Witness {
    static String read(String node) throws Exception {
        new Socket(node, 9042).close();
        var only = new WhiteListPolicy(new RoundRobinPolicy(), List.of(new InetSocketAddress(node, 9042)));
        var builder = Cluster.builder().addContactPoint(node).withLoadBalancingPolicy(only).withoutMetrics()
            .withProtocolVersion(ProtocolVersion.V4).withQueryOptions(new QueryOptions().setMetadataEnabled(false));
        var cluster = builder.build();
        try {
            var session = cluster.connect();
            var setting = "SELECT value FROM system_views.settings WHERE name = ?";
            var table = "SELECT read_repair FROM system_schema.tables WHERE keyspace_name = 'quorate'";
            Objects.requireNonNull(session.execute("SELECT k FROM quorate.registers LIMIT 1").one());
            return String.join(" ", session.execute(setting, "commitlog_sync").one().getString(0),
                session.execute(setting, "paxos_variant").one().getString(0),
                session.execute(table).one().getString(0));
        } finally {
            cluster.closeAsync();
        }
    }
"""
KAFKA = """
import java.net.*;
import java.util.*;
import org.apache.kafka.clients.admin.*;
import org.apache.kafka.common.config.ConfigResource;

public class Witness {
    static String read(String node) throws Exception {
        new Socket(node, 9092).close();
        try (var admin = Admin.create(Map.<String, Object>of("bootstrap.servers", node + ":9092"))) {
            var broker = new ConfigResource(ConfigResource.Type.BROKER, node.substring(node.length() - 1));
            var topic = new ConfigResource(ConfigResource.Type.TOPIC, "quorate-1");
            var found = admin.describeConfigs(List.of(broker, topic)).all().get();
            return found.get(broker).get("log.index.interval.bytes").value() + " "
                + found.get(topic).get("min.insync.replicas").value();
        }
    }
"""
MAIN = """
    public static void main(String[] nodes) throws Exception {
        // The libraries log there.
        var out = System.out;
        System.setOut(System.err);
        for (int done = 0; done < nodes.length; ) {
            try {
                out.println(read(nodes[done]));
                done++;
            } catch (Exception early) {
                System.err.println(early);
                Thread.sleep(1000);
            }
        }
        System.exit(0);
    }
}
"""


@pytest.fixture
def hosts() -> Iterator[Hosts]:
    with Hosts(1) as hosts:
        yield hosts


def quorate(hosts: Hosts, line: str, settings: str) -> Called:
    return hosts.quorate(*line.split(), *(f"--set={setting}" for setting in settings.split()))


def witness_of(hosts: Hosts, system: str) -> Sequence[Word]:
    if script := {"redis": REDIS, "postgresql": POSTGRESQL}.get(system):
        return ["sh", "-c", script, "sh"]
    source = hosts.write("Witness.java", {"cassandra": CASSANDRA, "kafka": KAFKA}[system] + MAIN)
    hosts.write("logback.xml", '<configuration><root level="OFF"/></configuration>')
    java = [*JAVA, "-cp", f"{hosts.dir}:{installed(system)}/lib/*"]
    hosts.run([*java, "com.sun.tools.javac.Main", "-proc:none", source])
    return [*java, "Witness"]


def assert_rows(called: Called, name: str, values: Sequence[str]) -> None:
    assert called.code == 0 and "not confirmed" not in called.text, called
    for cell, value in zip(json.loads(called.out)["cells"], values, strict=True):
        assert f"{name}={value}" in json.dumps(cell), cell


@pytest.mark.parametrize(
    ("system", "name", "values", "fixed", "seconds"),
    [
        ("redis", "server.appendfsync", ["always", "no"], {}, 3),
        ("postgresql", "shared_buffers", ["16MB", "24MB"], {}, 3),
        ("kafka", "log.index.interval.bytes", ["64", "512"], {"min.insync.replicas": "1"}, 10),
        ("cassandra", "commitlog_sync", ["periodic", "group"], {"paxos_variant": "v2", "read_repair": "NONE"}, 10),
    ],
)
def test_each_row_has_servers_with_its_value(hosts, system, name, values, fixed, seconds):
    witness = witness_of(hosts, system)
    settings = " ".join(f"{key}={value}" for key, value in {name: ",".join(values), **fixed}.items())
    line = f"compare --system {system} -n 2 --rounds 1 --rate 20 --keys 2 --duration {seconds}s {PATIENT} --json"
    witnesses = {}
    with ThreadPoolExecutor() as pool:
        comparison = pool.submit(quorate, hosts, line, settings)
        while not comparison.done():
            # Each cluster has a network of its own.
            for network in hosts.run(["ls", "/run/netns"]).out.split():
                if network.endswith("-clients") and network not in witnesses:
                    inside = ["ip", "netns", "exec", network]
                    hosts.until(lambda inside=inside: hosts.run([*inside, "true"]))
                    command = hosts.command([*inside, *witness, *NODES])
                    witnesses[network] = subprocess.Popen(command, stdout=subprocess.PIPE, text=True)
            time.sleep(0.3)
    assert_rows(comparison.result(), name, values)
    seen = [process.communicate(timeout=10)[0].splitlines() for process in witnesses.values()]
    first, second = ([" ".join([value, *fixed.values()])] * len(NODES) for value in values)
    # The warm-up takes the rows backwards, and the round then begins on the cluster of the first row.
    assert seen == [second, first, second]


def test_a_running_cassandra_gets_a_table_for_each_row_and_keeps_its_settings(hosts):
    witness = witness_of(hosts, "cassandra")
    test_cassandra.start(hosts, "n1", "datacenter1")
    hosts.until(lambda: test_cassandra.cql(hosts, "SELECT key FROM system.local"), 600)
    line = "compare --connect cassandra://n1 --rounds 1 --rate 20 --keys 2 --duration 10s --json"
    refused = quorate(hosts, line, "commitlog_sync=group,periodic")
    assert refused.code == 254 and "has commitlog_sync=periodic" in refused.text, refused
    assert not list(hosts.dir.glob("n1/data/quorate"))

    hosts.start("n1", ["sh", "-c", 'while :; do "$@" >> seen; done', "sh", *witness, hosts.ip("n1")])
    called = quorate(hosts, line, "read_repair=NONE,BLOCKING commitlog_sync=periodic max_hint_window=180m")
    assert_rows(called, "read_repair", ["NONE", "BLOCKING"])
    seen = [line for line, _ in itertools.groupby((hosts.dir / "seen").read_text().splitlines())]
    assert seen == [f"periodic v1 {value}" for value in ("BLOCKING", "NONE", "BLOCKING")]


def test_a_running_kafka_must_already_have_a_setting(hosts):
    test_kafka.Kafka(hosts, "log.index.interval.bytes=512\n")
    line = f"run --connect kafka://n1:9094 {BRIEF['run']}"
    refused = quorate(hosts, line, "log.index.interval.bytes=64")
    assert refused.code == 254 and "has log.index.interval.bytes=512" in refused.text, refused
    called = quorate(hosts, line, "log.index.interval.bytes=512")
    assert called.code == 0, called


def test_a_running_redis_must_already_have_a_setting(hosts):
    hosts.start("n1", ["redis-server", "--protected-mode", "no", "--appendonly", "yes", "--appendfsync", "always"])
    hosts.wait_for_port("n1", 6379)
    for command, setting, reason in [
        ("compare", "server.appendfsync=no,always", "n1 has appendfsync=always"),
        ("run", "server.appendfsync=no", "n1 has appendfsync=always"),
        ("torture", "server.appendfsync=no", "n1 has appendfsync=always"),
        ("run", "server.unheard-of=1", "n1 does not report it"),
    ]:
        called = quorate(hosts, f"{command} --connect redis://n1 {BRIEF[command]}", setting)
        assert called.code == 254 and reason in called.text, called
    statistics = hosts.run(["redis-cli", "-h", "n1", "INFO", "everything"]).out
    assert "rdb_changes_since_last_save:0" in statistics and "config|set" not in statistics
    called = quorate(hosts, f"run --connect redis://n1 {BRIEF['run']}", "server.appendfsync=Always")
    assert called.code == 0, called


@pytest.mark.parametrize(
    ("command", "system", "settings", "found"),
    [
        # These two servers silently move a value into its range.
        *((command, "redis", "server.hz=1000", "hz=500; expected 1000") for command in BRIEF),
        ("run", "postgresql", "wal_buffers=8kB", "wal_buffers=32kB; expected 8kB"),
        ("run", "kafka", "server.compression.type=gzip", "compression.type=producer"),
        ("run", "cassandra", "max_hint_window=1h server.hinted_handoff_enabled=false", "max_hint_window=0ms"),
    ],
)
def test_a_mismatch_is_an_error(hosts, command, system, settings, found):
    nodes = 3 if system == "redis" else 1
    called = quorate(hosts, f"{command} --system {system} -n {nodes} {BRIEF[command]} {PATIENT}", settings)
    assert called.code == 254 and f"n1 has {found}" in called.text, called


# The values that campaigns draw, and others that the servers respell. Then those that they cannot confirm.
SPELLINGS = {
    "redis": (
        "repl-backlog-size=16kb auto-aof-rewrite-min-size=64kb server.MaxMemory=1G server.slave-read-only=YES",
        "server.notify-keyspace-events=KEA",
    ),
    "postgresql": (
        """shared_buffers=1MB wal_buffers=32kB autovacuum_naptime=1s deadlock_timeout=20ms max_pred_locks_per_page=100
        server.work-mem=2048 server.jit=f server.checkpoint_timeout=120s server.temp_buffers=1001kB
        server.wal_compression=on server.random_page_cost=1.23456789 server.huge_pages=false""",
        "server.wal_level=hot_standby server.DateStyle=iso",
    ),
    "kafka": (
        """log.roll.ms=1000 metadata.log.max.record.bytes.between.snapshots=1024 server.log.preallocate=FALSE
        server.log.cleaner.min.cleanable.ratio=0.50""",
        "server.unheard.of=1",
    ),
    "cassandra": (
        """memtable_cleanup_threshold=0.02 max_hint_window=2s gc_grace_seconds=0 server.dynamic_snitch=yes
        server.range_request_timeout_in_ms=9000 server.compaction_throughput=32MiB/s server.key_cache_size=1MiB""",
        "server.disk_access_mode=mmap_index_only",
    ),
    "mongodb": ("syncdelay=5 replBatchLimitOperations=10 server.ttlMonitorEnabled=0", ""),
    "etcd": ("", "snapshot-count=100"),
}


@pytest.mark.parametrize("system", SPELLINGS)
def test_another_spelling_is_no_mismatch(hosts, system):
    confirmed, unconfirmed = SPELLINGS[system]
    line = f"run --system {system} -n 1 --nemesis none {BRIEF['run']} {PATIENT} --json"
    called = quorate(hosts, line, f"{confirmed} {unconfirmed}")
    assert called.code == 0, called
    notes = json.loads(called.out)["system"]["notes"]
    note = "".join(note for note in notes if note.startswith("not confirmed"))
    settings = f"{confirmed} {unconfirmed}".split()
    named = [setting for setting in settings if setting.removeprefix("server.").split("=")[0] in note]
    assert named == unconfirmed.split(), note
