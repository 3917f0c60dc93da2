"""Valkey 9 with its default settings: a primary with replicas, with Sentinels, and as a cluster."""

import functools
import json
import sys
from concurrent.futures import ThreadPoolExecutor

import pytest
from hosts import QUORATE, Hosts, assert_sound, installed, until_shown

PASSWORD = "correct-horse"
APP = f"app:{PASSWORD}@"
WATCHER = f"watcher:{PASSWORD}@"
# `app` is the usual user of an application. `watcher` may also read the state and the settings.
USERS = f"""
requirepass root
masterauth root
user app on >{PASSWORD} ~* +@all -@dangerous
user watcher on >{PASSWORD} ~quorate:* +@all -@dangerous +info +config|get
user reader on >{PASSWORD} ~* +@read
"""
# Forwards a port, as a container engine does, and delays what clients send.
FORWARD = """
import asyncio, sys
async def copy(source, sink, delay):
    while data := await source.read(65536):
        await asyncio.sleep(delay)
        sink.write(data)
    sink.close()
async def serve(reader, writer):
    far = await asyncio.open_connection(sys.argv[2], 6379)
    await asyncio.gather(copy(reader, far[1], float(sys.argv[3])), copy(far[0], writer, 0))
async def main():
    await (await asyncio.start_server(serve, port=int(sys.argv[1]))).serve_forever()
asyncio.run(main())
"""


@functools.cache
def valkey(program):
    return installed("valkey@9") / f"bin/valkey-{program}"


def start(hosts, node, settings, *options, port=6379, program=None):
    (hosts.dir / node / str(port)).mkdir()
    file = hosts.write(f"{node}/{port}.conf", f"dir {hosts.dir / node / str(port)}\nport {port}\n{settings}\n")
    hosts.start(node, [program or valkey("server"), file, *options])
    hosts.wait_for_port(node, port)


def cli(hosts, node, *words, stdin=""):
    command = [valkey("cli"), "-h", node, *words]
    return hosts.run(command, env={"REDISCLI_AUTH": "root"}, stdin=stdin).out.strip()


def keys(hosts, *options):
    return {key for node in hosts.nodes for key in cli(hosts, node, *options, "keys", "quorate*").split()}


def wait_for_replicas(hosts):
    def count(text):
        return sum(cli(hosts, node, "info", "replication").count(text) for node in hosts.nodes)

    hosts.until(lambda: count("state=online") == count("master_link_status:up") == count("role:slave") > 0)


def replicate(hosts, settings=USERS):
    for node in hosts.nodes:
        start(hosts, node, settings + ("" if node == "n1" else f"replicaof {hosts.ip('n1')} 6379"))
    wait_for_replicas(hosts)


def create_cluster(hosts, replicas, settings=""):
    for node in hosts.nodes:
        start(hosts, node, f"{USERS}cluster-enabled yes\n{settings}")
    addresses = [f"{hosts.ip(node)}:6379" for node in hosts.nodes]
    cli(hosts, "n1", "--cluster", "create", *addresses, "--cluster-replicas", replicas, "--cluster-yes")
    wait_for_slots(hosts)


def wait_for_slots(hosts):
    def is_up(node):
        members = cli(hosts, node, "cluster", "nodes")
        is_known = members.count("slave") == len(hosts.nodes) - 3 and "fail" not in members
        return is_known and "cluster_state:ok" in cli(hosts, node, "cluster", "info")

    hosts.until(lambda: all(map(is_up, hosts.nodes)))


def roles(run):
    return sorted("+".join(member["roles"]) for member in run.verdict["system"]["members"])


def assert_refused(run, problem):
    assert run.code == 254, run
    assert run.verdict == {}, run
    assert problem in run.text, run
    assert PASSWORD not in run.text


def assert_guarantees(run, condition="eventual"):
    """These runs expect linearizability, which is not guaranteed: they show an anomaly, or else are inconclusive."""
    assert_sound(run)
    assert run.code == (1 if run.verdict["verdict"] == "invalid" else 2), run
    assert run.verdict["promise"]["condition"] == condition, run


@pytest.fixture(scope="module")
def replicated():
    with Hosts(3) as hosts:
        replicate(hosts)
        yield hosts


@pytest.fixture
def hosts(replicated):
    wait_for_replicas(replicated)
    yield replicated
    replicated.until(lambda: not keys(replicated), 30)


def test_a_replica_leads_to_all_servers(hosts):
    run = hosts.test(f"valkey://{WATCHER}n3", "--write", "wait-majority")
    assert_guarantees(run)
    system = run.verdict["system"]
    assert (system["product"], system["version"][:2], system["n"]) == ("Valkey", "9.", 3)
    assert roles(run) == ["primary", "voter", "voter"]
    assert (system["settings"]["appendonly"], system["settings"]["sentinels"]) == ("no", "0")


def test_an_ordinary_user_is_told_what_is_hidden(hosts):
    run = hosts.test(f"valkey://{APP}n1", "--write", "wait-majority")
    assert_guarantees(run)
    assert (run.verdict["system"]["product"], run.verdict["system"]["n"]) == ("Valkey", 1)
    assert "Without +info" in run.text
    assert "Without +config|get" in run.text
    assert "Without +info" in hosts.quorate("explain", "--connect", f"valkey://{APP}n1").text
    assert_refused(hosts.test(f"valkey://{APP}n2"), "none of the nodes is the primary")
    run = hosts.test(f"valkey://{APP}n1,n2,n3")
    assert_guarantees(run)
    assert roles(run) == ["primary", "voter", "voter"]
    assert hosts.explain(f"valkey://{APP}n1,n2,n3")["promise"]["condition"] == "nothing"


def test_wait_counts_the_replicas_that_the_url_lacks(hosts):
    for node in ["n2", "n3"]:
        hosts.fault("cut", "n1", node)
    try:
        run = hosts.test(f"redis://{WATCHER}n1?members=listed", "--write", "wait-majority")
    finally:
        for node in ["n2", "n3"]:
            hosts.fault("heal", "n1", node)
    assert len(run.verdict["system"]["left_out"]) == 2, run
    assert any("wait-too-few" in file.read_text() for file in run.folder.glob("history.json*"))


def test_kills_and_partitions_lose_writes_as_documented(hosts):
    def attempt():
        wait_for_replicas(hosts)
        return hosts.test(f"valkey://{WATCHER}n1", "--read", "any", faults=["crash", "partition"], seconds=20)

    run = until_shown(attempt, lambda run: run.anomalies & {"lost-write", "stale-read"})
    assert run.verdict["judgement"] == "weaker-by-design", run
    assert_guarantees(run, "nothing")
    assert "appendonly no" in run.verdict["promise"]["reason"]


def test_explain_answers_for_the_servers_that_are_up(hosts):
    answer = hosts.explain(f"valkey://{WATCHER}n2")
    assert (answer["n"], answer["now"]) == (3, {"reads": True, "writes": True})
    hosts.fault("kill", "n1")
    try:
        answer = json.loads(hosts.quorate("explain", "--connect", f"valkey://{WATCHER}n2,n3", "--json").out)
        assert (answer["n"], answer["down"], answer["now"]["writes"]) == (3, [hosts.ip("n1")], False)
    finally:
        hosts.fault("start", "n1")


def test_explain_knows_that_the_primary_lacks_replicas(hosts):
    cli(hosts, "n1", "config", "set", "min-replicas-to-write", "2")
    try:
        assert hosts.explain(f"valkey://{WATCHER}n1")["now"]["writes"]
        hosts.fault("kill", "n3")
        hosts.until(lambda: not hosts.explain(f"valkey://{WATCHER}n1")["now"]["writes"], 30)
    finally:
        cli(hosts, "n1", "config", "set", "min-replicas-to-write", "0")
        hosts.fault("start", "n3")


def test_writable_replicas_promise_nothing(hosts):
    cli(hosts, "n2", "config", "set", "replica-read-only", "no")
    try:
        run = hosts.test(f"valkey://{APP}n1,n2,n3")
        assert run.verdict["promise"]["condition"] == "nothing", run
        assert "replica-read-only" in run.verdict["promise"]["because"]
    finally:
        cli(hosts, "n2", "config", "set", "replica-read-only", "yes")


def test_doctor_finds_leftovers_in_a_database_without_a_scan(hosts):
    # Earlier releases had a string for each register.
    left = "".join(f"set quorate:{number} 1\n" for number in range(700))
    cli(hosts, "n1", "-n", 3, stdin=f"{left}set other 1\nconfig resetstat\n")
    assert_guarantees(hosts.test(f"valkey://{WATCHER}n1"))
    assert_refused(hosts.test(f"valkey://{WATCHER}n1/3"), "doctor --connect")
    done = hosts.clean_up("redis://n2/3", env={"REDISCLI_AUTH": "root"})
    assert done.code == 0, done
    assert "cmdstat_scan" not in cli(hosts, "n1", "info", "commandstats")
    assert cli(hosts, "n1", "-n", 3, "keys", "*") == "other"


def test_published_ports_and_distant_servers_are_reached(hosts):
    hosts.write("forward.py", FORWARD)
    for port, node, delay in [(7001, "n1", 0), (7002, "n2", 0), (7003, "n3", 0), (7004, "n1", 0.45)]:
        hosts.run(["sh", "-c", f"setsid {sys.executable} forward.py {port} {node} {delay} > /dev/null 2>&1 &"])
        hosts.until(lambda port=port: cli(hosts, "localhost", "-p", port, "ping"))
    for node in ["n2", "n3"]:
        cli(hosts, node, "config", "set", "replica-announce-port", 1)
    cli(hosts, "n1", "client", "kill", "type", "replica")
    try:
        wait_for_replicas(hosts)
        run = hosts.test(f"redis://{WATCHER}a=localhost:7001,b=localhost:7002,c=localhost:7003")
        assert run.members == ["a", "b", "c"], run
        done = hosts.quorate("doctor", "--connect", f"redis://{APP}localhost:7004")
        assert done.code == 0, done
    finally:
        for node in ["n2", "n3"]:
            cli(hosts, node, "config", "set", "replica-announce-port", 0)
        cli(hosts, "n1", "client", "kill", "type", "replica")


@pytest.mark.parametrize(
    ("url", "problem"),
    [
        ("redis://app:wrong@n1", "WRONGPASS"),
        ("redis://n1", "requires a password"),
        (f"redis://{APP}n1/16", "database 16: ERR DB index is out of range"),
        (f"redis://{APP}n1/orders", "expected a number"),
        (f"redis://reader:{PASSWORD}@n1", "+del +hget +hset"),
        (f"redis-cluster://{APP}n1", "not in cluster mode"),
    ],
)
def test_what_cannot_work_is_refused(hosts, url, problem):
    assert_refused(hosts.test(url), problem)


def test_single_servers():
    with Hosts(3) as hosts:
        start(hosts, "n1", USERS)
        start(hosts, "n2", f"{USERS}appendonly yes\nappendfsync always", program="redis-server")
        start(hosts, "n3", "")
        system = hosts.test("redis://:root@n2").verdict["system"]
        assert (system["product"], system["settings"]["appendfsync"]) == ("Redis", "always")
        assert_refused(hosts.test(f"redis://{WATCHER}n1,n2"), "different clusters")
        assert_refused(hosts.test(f"redis://{APP}n1,n2"), "both primaries")
        assert_refused(hosts.test(f"redis://{APP}n1", "--write", "wait-one"), "waits for replicas")
        assert_refused(hosts.test("redis://n3"), "protected mode")
        # Every crash empties it.
        run = until_shown(
            lambda: hosts.test(f"redis://{APP}n1", faults=["crash"], seconds=12),
            lambda run: "lost-write" in run.anomalies,
        )
        assert run.verdict["judgement"] == "weaker-by-design", run


def test_a_sentinel_leads_to_the_servers_and_their_failover():
    with Hosts(3) as hosts:
        replicate(hosts, f"{USERS}appendonly yes\n")
        watch = f"sentinel monitor main {hosts.ip('n1')} 6379 2\nsentinel auth-pass main root\n"
        watch += "sentinel down-after-milliseconds main 2000\nsentinel failover-timeout main 5000"
        for node in hosts.nodes:
            start(hosts, node, watch, "--sentinel", port=26379)
        for node in hosts.nodes:
            info = [valkey("cli"), "-h", node, "-p", 26379, "info", "sentinel"]
            hosts.until(lambda info=info: "slaves=2,sentinels=3" in hosts.run(info).out)
        assert hosts.explain(f"valkey://{APP}n2:26379")["n"] == 3
        url = f"valkey://{WATCHER}n2:26379"
        assert hosts.explain(url)["survives"] == {"reads": 1, "writes": 1}
        assert_refused(hosts.test(f"{url}?master=other"), "expected ?master=main")
        for listed in (f"{url},n3:26379", f"{url},n1,n2,n3"):
            run = hosts.test(listed)
            assert len(run.members) == 3 and "helpers = " in (run.folder / "workload.toml").read_text(), run
        run = hosts.test(url, faults=["crash", "partition"], seconds=20)
        assert_guarantees(run)
        assert roles(run) == ["primary+sentinel", "voter+sentinel", "voter+sentinel"]
        assert run.verdict["system"]["settings"]["quorum"] == "2"
        hosts.until(lambda: not keys(hosts), 60)
        hosts.fault("kill", "n1")
        hosts.until(lambda: hosts.ip("n1") in hosts.explain(url)["down"])
        hosts.until(lambda: hosts.explain(url)["survives"] == {"reads": 0, "writes": 0})


def test_tls_with_client_certificates():
    with Hosts(2) as hosts:
        certificate, key = hosts.certify("client")
        for node, names in [("n1", ["n1"]), ("n2", [])]:
            own = hosts.certify(node, names)
            tls = f"tls-port 6380\ntls-cert-file {own[0]}\ntls-key-file {own[1]}\n"
            start(hosts, node, f"{USERS}{tls}tls-ca-cert-file {hosts.dir}/ca.pem")
        files = ["--tls-ca", "ca.pem", "--tls-cert", certificate, "--tls-key", key]
        assert_guarantees(hosts.test(f"valkeys://{APP}n1:6380", *files))
        assert_refused(hosts.test(f"rediss://{APP}n1:6380"), "--tls-ca")
        assert_refused(hosts.test(f"rediss://{APP}n1:6380", *files[:2]), "ertificate")
        assert_refused(hosts.test(f"rediss://{APP}n2:6380", *files), "--tls-skip-hostname")
        assert_guarantees(hosts.test(f"rediss://{APP}n2:6380", *files, "--tls-skip-hostname"))
        assert not keys(hosts)


def test_replicas_over_ipv6():
    with Hosts(2, ipv6=True) as hosts:
        replicate(hosts, f"{USERS}repl-diskless-sync-delay 0\n")
        for node in hosts.nodes:
            run = hosts.test(f"valkey://{WATCHER}{hosts.host(node)}", "--write", "wait-one")
            assert_guarantees(run)
            assert roles(run) == ["primary", "voter"]


def test_shards_over_ipv6():
    with Hosts(3, ipv6=True) as hosts:
        create_cluster(hosts, 0, "appendonly yes")
        url = f"valkey://{WATCHER}{hosts.host('n2')}"
        run = hosts.test(url)
        assert_guarantees(run)
        assert run.verdict["system"]["n"] == 3
        assert not keys(hosts)
        assert_refused(hosts.test(url, "--write", "wait-one"), "has none that is up")


@pytest.fixture(scope="module")
def sharded():
    with Hosts(6) as hosts:
        create_cluster(hosts, 1)
        yield hosts


@pytest.fixture
def cluster(sharded):
    wait_for_slots(sharded)
    wait_for_replicas(sharded)
    yield sharded
    sharded.until(lambda: not keys(sharded), 30)


def test_one_address_leads_to_all_shards(cluster):
    run = cluster.test(f"redis://{APP}n5", "--write", "wait-one")
    assert_guarantees(run)
    system = run.verdict["system"]
    assert (system["name"], system["product"], system["n"]) == ("redis-cluster", "Valkey", 6)
    assert system["replication"] == "in 3 shards, each with a primary and 1 replica"
    assert_refused(cluster.test(f"redis-cluster://{APP}n1,n2"), "is not among the nodes")
    # A URL with several nodes limits the test, and so its faults, to these.
    assert cluster.test(f"redis-cluster://{APP}n1,n2,n3").verdict["system"]["n"] == 3


def test_keys_are_removed_from_all_shards(cluster):
    cli(cluster, "n1", "-c", stdin="".join(f"set quorate:{number} 1\n" for number in range(300)))
    assert len(keys(cluster)) == 300
    assert_refused(cluster.test(f"redis://{APP}n4"), "doctor --connect")
    done = cluster.clean_up(f"redis://{APP}n4")
    assert done.code == 0, done


def test_a_killed_run_leaves_nothing_in_the_shards(cluster):
    run = f"{QUORATE} run --connect valkey-cluster://{APP}n1 --store killed --time-limit 1h"
    pid = cluster.run(["sh", "-c", f"{run} > killed.log 2>&1 & echo $!"]).out.strip()
    cluster.until(lambda: keys(cluster))
    cluster.run(["kill", "-KILL", pid])
    cluster.until(lambda: not keys(cluster), 60)


def test_keys_are_removed_from_a_new_primary_that_the_url_lacks(cluster):
    def leads(node):
        return cli(cluster, node, "role").startswith("master")

    url = f"redis://{APP}{','.join(filter(leads, cluster.nodes))}"
    replica = next(node for node in cluster.nodes if not leads(node))
    with ThreadPoolExecutor() as pool:
        run = pool.submit(cluster.test, url, seconds=12)
        cluster.until(lambda: cli(cluster, replica, "keys", "quorate*"))
        cli(cluster, replica, "cluster", "failover")
        cluster.until(lambda: leads(replica))
    assert_guarantees(run.result())
    assert "could not be removed" not in run.result().text


def test_explain_answers_for_the_shards_as_they_are(cluster):
    url = f"valkey://{APP}n2"
    assert cluster.explain(url)["survives"] == {"reads": 1, "writes": 1}
    cluster.fault("kill", "n4")
    try:
        cluster.until(lambda: cluster.explain(url)["down"] == [cluster.ip("n4")])
        assert cluster.explain(url)["survives"] == {"reads": 0, "writes": 0}
    finally:
        cluster.fault("start", "n4")


def test_shards_lose_writes_under_kills_and_partitions(cluster):
    def attempt():
        wait_for_slots(cluster)
        return cluster.test(f"valkey://{APP}n1", "--read", "any", faults=["crash", "partition"])

    run = until_shown(attempt, lambda run: run.anomalies & {"lost-write", "stale-read"})
    assert run.verdict["judgement"] == "weaker-by-design", run


def test_a_shard_gets_a_failover_or_the_run_is_inconclusive():
    def primaries():
        return {node for node in hosts.nodes if cli(hosts, node, "role").startswith("master")}

    with Hosts(6) as hosts:
        create_cluster(hosts, 1, "appendonly yes\ncluster-node-timeout 5000")
        wait_for_replicas(hosts)
        url, before = f"valkey://{WATCHER}n1", primaries()
        short = '[[nemesis]]\nfault = "partition"\nduration = "1s"'
        run = hosts.test(url, "--expect", "promise", workload=short, seconds=12)
        assert run.code == 2 and "the leader never changed" in run.text and primaries() == before, run
        run = hosts.test(url, "--expect", "promise", faults=["partition"])
        assert run.code == 0 and run.verdict["leader"]["changes"] > 0, run
        # This follows from the node timeout of the cluster, not from the default.
        assert 'duration = "21s"' in (run.folder / "workload.toml").read_text()
        assert any("Failover election won" in log.read_text() for log in hosts.dir.glob("n*.log"))
        assert run.verdict["durability"]["lost_writes"] > 0, run


@pytest.mark.parametrize("system", ["valkey@9", "valkey-cluster@9", "redis --program"])
def test_quorate_starts_other_builds(system, tmp_path):
    words = [*system.split(), *([valkey("server")] if "--program" in system else [])]
    with Hosts(0) as hosts:
        done = hosts.quorate("run", "--system", *words, "--time-limit", "2s", "--store", tmp_path)
    # Only the build is tested. Whether two seconds are enough for a pass depends on the machine.
    assert done.code in (0, 2), done
    verdict = json.loads(next(tmp_path.glob("*/verdict.json")).read_text())
    assert verdict["system"]["version"].startswith("9.")
    assert any("Valkey" in log.read_text() for log in tmp_path.rglob("*.log"))
