"""Cassandra as its users run it: in two data centres, and on one node with passwords and TLS."""

import json
import sys
from collections.abc import Iterator

import pytest
from hosts import Hosts, Run, installed, passes, until_shown

CENTRES = {"n1": "east", "n2": "east", "n3": "west", "n4": "west"}
URL = "cassandra://n1"
# Four JVMs are slow on a small machine.
PATIENT = '[clients]\ntimeout = "3s"\n'
# Each login takes a round of bcrypt.
FEW = '[clients]\ncount = 2\ntimeout = "20s"\n'
CUT = f"""{PATIENT}keys = 3
[[nemesis]]
fault = "partition"
shapes = ["data-centre"]
interval = "5s"
duration = "3s"
"""

# Only the size and the time to start differ from the defaults.
JAVA = """-Xms256m -Xmx512m -XX:+UseSerialGC -XX:TieredStopAtLevel=1 -Dcassandra-foreground=yes
    -Dcassandra.ring_delay_ms=1000 -Dcassandra.skip_wait_for_gossip_to_settle=0
    -Dcassandra.superuser_setup_delay_ms=0 -Dcassandra.migration_delay_ms=100"""
OPENED = """java.io java.lang java.lang.reflect java.nio java.util java.util.concurrent
    java.util.concurrent.atomic jdk.internal.misc jdk.internal.ref sun.nio.ch"""
LOGGING = """<configuration>
  <appender name="out" class="ch.qos.logback.core.ConsoleAppender">
    <encoder><pattern>%d %level %msg%n</pattern></encoder>
  </appender>
  <root level="INFO"><appender-ref ref="out"/></root>
</configuration>"""

# The archives have no cqlsh. This sends a statement, and prints the response with its text readable.
CQL = """
import socket, struct, sys
host, user, password, statement = sys.argv[1:]
link = socket.create_connection((host, 9042), 60).makefile("rwb")
def ask(opcode, body):
    link.write(struct.pack(">BxxxBI", 4, opcode, len(body)) + body)
    link.flush()
    opcode, length = struct.unpack(">4xBI", link.read(9))
    body = link.read(length)
    assert opcode != 0, body
    return opcode, body
def long(text):
    return struct.pack(">I", len(text)) + text.encode()
if ask(1, b"\\0\\1\\0\\x0bCQL_VERSION\\0\\x053.0.0")[0] == 3:
    ask(15, long(f"\\0{user}\\0{password}"))
print(ask(7, long(statement) + b"\\0\\1\\0")[1])
"""


def start(hosts: Hosts, node: str, centre: str, **more: object) -> None:
    seeds = {"seeds": ",".join(f"{hosts.host(seed)}:7000" for seed in hosts.nodes)}
    settings = {
        "cluster_name": "Test Cluster",
        "partitioner": "org.apache.cassandra.dht.Murmur3Partitioner",
        "num_tokens": 16,
        "seed_provider": [{"class_name": "org.apache.cassandra.locator.SimpleSeedProvider", "parameters": [seeds]}],
        "endpoint_snitch": "GossipingPropertyFileSnitch",
        "listen_address": hosts.ip(node),
        "rpc_address": hosts.ip(node),
        "commitlog_sync": "periodic",
        "commitlog_sync_period": "10000ms",
        **more,
    }
    hosts.write(f"{node}/conf/cassandra.yaml", json.dumps(settings))
    hosts.write(f"{node}/conf/cassandra-rackdc.properties", f"dc={centre}\nrack=rack1\n")
    hosts.write(f"{node}/conf/logback.xml", LOGGING)
    opened = [f"--add-opens=java.base/{package}=ALL-UNNAMED" for package in OPENED.split()]
    paths = [f"-Dcassandra.storagedir={hosts.dir / node}"]
    paths += ["-cp", f"{hosts.dir / node}/conf:{installed('cassandra')}/lib/*"]
    hosts.start(node, ["java", *JAVA.split(), *opened, *paths, "org.apache.cassandra.service.CassandraDaemon"])


def cql(hosts: Hosts, statement: str, node: str = "n1") -> str:
    """Executes a statement as the superuser."""
    return hosts.run([sys.executable, "-c", CQL, hosts.ip(node), "cassandra", "cassandra", statement]).out


def start_two_centres(hosts: Hosts) -> None:
    for node, centre in CENTRES.items():
        start(hosts, node, centre)
    for node in CENTRES:
        hosts.until(lambda node=node: cql(hosts, "SELECT key FROM system.local", node), 600)
    replication = "{'class': 'NetworkTopologyStrategy', 'east': 2, 'west': 1}"
    hosts.until(lambda: cql(hosts, f"CREATE KEYSPACE IF NOT EXISTS shop WITH replication = {replication}"))


def start_guarded(hosts: Hosts) -> None:
    certificate, key = hosts.certify("server", ["n1"])
    tls = {
        "enabled": True,
        "optional": True,
        "require_client_auth": True,
        "ssl_context_factory": {"class_name": "org.apache.cassandra.security.PEMBasedSslContextFactory"},
        "keystore": str(hosts.write("keystore.pem", key.read_text() + certificate.read_text())),
        "truststore": str(hosts.dir / "ca.pem"),
    }
    guards = {"authenticator": "PasswordAuthenticator", "authorizer": "CassandraAuthorizer"}
    start(hosts, "n1", "datacenter1", client_encryption_options=tls, **guards)
    hosts.until(lambda: cql(hosts, "SELECT key FROM system.local"), 600)
    for user in ("app", "guest"):
        cql(hosts, f"CREATE ROLE {user} WITH PASSWORD = 'secret' AND LOGIN = true")
    cql(hosts, "GRANT CREATE ON ALL KEYSPACES TO app")


@pytest.fixture(scope="module")
def hosts() -> Iterator[Hosts]:
    with Hosts(4) as hosts:
        start_two_centres(hosts)
        yield hosts


@pytest.fixture(scope="module")
def guarded() -> Iterator[Hosts]:
    """One node at an IPv6 address, with passwords, and with TLS for the clients that ask for it."""
    with Hosts(1, ipv6=True) as hosts:
        start_guarded(hosts)
        yield hosts


def remains(hosts: Hosts) -> list[str]:
    """The nodes that have the keyspace, and the files of its table, such as snapshots."""
    query = "SELECT keyspace_name FROM system_schema.keyspaces"
    nodes = [node for node in hosts.nodes if "quorate" in cql(hosts, query, node)]
    return nodes + [str(path) for path in hosts.dir.glob("n*/data/quorate/**/*") if path.is_file()]


def assert_clean(hosts: Hosts) -> None:
    """Nodes delete the files of a dropped table in the background."""
    hosts.until(lambda: remains(hosts) == [], 90)


def within(run: Run) -> dict[str, tuple[str, str, str]]:
    centres = run.verdict["in_data_centres"]
    return {one["name"]: (one["condition"], one["judgement"], one["vacuous"]) for one in centres}


def levels(read: str, write: str) -> list[str]:
    return ["--read", read, "--write", write, "--expect", "promise"]


def test_one_address_shows_the_cluster(hosts):
    run = hosts.test(URL, *levels("QUORUM", "QUORUM"), workload=PATIENT, seconds=5)
    system = run.verdict["system"]
    assert (run.code, run.verdict["promise"]["condition"]) == (0, "linearizable"), run
    assert (system["product"], system["version"]) == ("Cassandra", "5.0.9")
    regions = {member["name"]: member["region"] for member in system["members"]}
    assert regions == {hosts.ip(node): centre for node, centre in CENTRES.items()}
    assert system["settings"] == {"commitlog_sync": "periodic", "max_hint_window": "10800000ms", "paxos_variant": "v1"}
    assert system["replication"] == "NetworkTopologyStrategy with east=2,west=2"
    assert_clean(hosts)


def test_local_quorums_are_stale_only_across_data_centres(hosts):
    run = until_shown(
        lambda: hosts.test(URL, *levels("LOCAL_QUORUM", "LOCAL_QUORUM"), workload=CUT, seconds=15),
        lambda run: "stale-read" in run.anomalies,
    )
    assert run.verdict["promise"]["condition"] == "eventual"
    assert within(run) == dict.fromkeys(["east", "west"], ("linearizable", "kept", "")), run


def test_writes_at_each_quorum_leave_no_stale_reads(hosts):
    def attempt() -> Run:
        run = hosts.test(URL, *levels("LOCAL_QUORUM", "EACH_QUORUM"), workload=CUT, seconds=20)
        assert not {"stale-read", "lost-write"} & run.anomalies, run
        return run

    run = passes(attempt)
    assert run.verdict["promise"]["condition"] == "regular"
    assert within(run) == dict.fromkeys(["east", "west"], ("linearizable", "kept", "")), run


def test_clients_in_one_data_centre_have_its_guarantee(hosts):
    run = hosts.test(f"{URL},n2", *levels("LOCAL_QUORUM", "LOCAL_QUORUM"), workload=PATIENT, seconds=5)
    assert (run.code, run.verdict["promise"]["condition"]) == (0, "linearizable"), run
    assert set(run.verdict["system"]["left_out"]) == {hosts.ip("n3"), hosts.ip("n4")}


def test_transactions_span_data_centres(hosts):
    mix = f"{PATIENT}keys = 8\nrate = 20\nmix = {{ read = 1, write = 1, cas = 1 }}"
    run = hosts.test(URL, *levels("SERIAL", "SERIAL"), "--rf", "east=2,west=1", workload=mix, seconds=15)
    assert (run.code, run.verdict["promise"]["condition"]) == (0, "linearizable"), run
    assert run.verdict["system"]["replication"].endswith("east=2,west=1")


@pytest.mark.parametrize(
    ("options", "problem"),
    [
        (["--rf", "north=1"], "no data centre north; expected east or west"),
        (["--rf", "3"], "3 replicas in east; expected at most 2"),
        (["--rf", "1", "--read", "THREE"], "THREE needs more replicas than east=1,west=1"),
        (["--rf", "east=2", "--read", "LOCAL_ONE"], "west has no replicas"),
        (["--write", "SERIAL", "--set", "timestamps=client"], "timestamps has no effect"),
    ],
)
def test_what_cannot_work_is_refused(hosts, options, problem):
    run = hosts.test(URL, *options)
    assert run.verdict == {}
    assert problem in run.text, run


def test_levels_are_compared_and_calibrate_the_model(hosts):
    url, model, rtt = ["--connect", URL], hosts.dir / "nodes.json", hosts.write("rtt.csv", "rtt_ms\n0.1\n")
    load = ["--read", "ONE,QUORUM", "--latencies", rtt, "--clients-in", "east", "--rounds", "2", "--duration", "2s"]
    called = hosts.quorate("compare", *url, *load, "--value-size", "1k", "--json")
    assert called.code == 0, called
    cells = json.loads(called.out)["cells"]
    assert [cell["configuration"]["settings"] for cell in cells] == ["ONE/ONE", "QUORUM/ONE"]
    assert [cell["offered_rate"] for cell in cells] == [100, 100]
    assert all(cell["predicted"]["read_ns"]["p50"] > 0 for cell in cells)
    called = hosts.quorate("measure", *url, "--clients-in", "east", "--save-model", model)
    assert called.code == 0, called
    called = hosts.quorate("compare", "--like", "cassandra", "--node-model", model, "--read", "ONE", "--json")
    simulated = json.loads(called.out)["cells"][0]["all"]["read_ns"]["p50"]
    assert 0.8 < simulated / json.loads(model.read_text())["read_ns"] < 2
    assert_clean(hosts)


def test_doctor_removes_what_a_run_has_left(hosts):
    cql(hosts, "CREATE KEYSPACE quorate WITH replication = {'class': 'NetworkTopologyStrategy', 'east': 2}")
    assert remains(hosts)
    assert hosts.clean_up(URL).code == 0
    assert_clean(hosts)


def test_kills_under_a_periodic_sync_may_lose_writes(hosts):
    options = levels("LOCAL_QUORUM", "LOCAL_QUORUM")
    workload = f'{PATIENT}restart_timeout = "5m"'
    run = hosts.test(URL, *options, faults=["crash", "partition"], workload=workload, seconds=15)
    assert run.verdict["promise"]["condition"] == "nothing", run
    assert run.verdict["judgement"] in ("weaker-by-design", "not-shown")
    assert "commitlog_sync: periodic" in run.text
    assert_clean(hosts)


def test_explain_answers_for_the_keyspaces_as_they_are_now(hosts):
    answer = hosts.explain(URL, "--read", "ALL")
    assert (answer["datasets"], answer["now"]) == (["shop"], {"reads": True, "writes": True})
    assert "east=2,west=1" in answer["name"]
    hosts.fault("kill", "n2")
    try:
        answer = hosts.explain(URL, "--read", "ALL")
        assert (answer["down"], answer["now"]) == ([hosts.ip("n2")], {"reads": False, "writes": True})
    finally:
        hosts.fault("start", "n2")
        hosts.until(lambda: cql(hosts, "SELECT key FROM system.local", "n2"), 600)


def test_an_ordinary_user_needs_one_grant_to_run_and_one_for_the_settings(guarded):
    url, serial = f"cassandra://app:secret@{guarded.host('n1')}", levels("SERIAL", "SERIAL")
    run = guarded.test(url, *serial, workload=FEW, seconds=10)
    assert run.verdict["promise"]["because"] == "paxos_variant is unknown", run
    assert "GRANT SELECT ON system_views.settings" in run.verdict["system"]["notes"][0]
    cql(guarded, "GRANT SELECT ON system_views.settings TO app")
    # Permissions are cached for two seconds.
    guarded.until(lambda: "GRANT" not in str(guarded.explain(url)))
    run = guarded.test(url, *serial, workload=FEW, seconds=10)
    assert (run.code, run.verdict["promise"]["condition"]) == (0, "linearizable"), run
    assert_clean(guarded)


@pytest.mark.parametrize(
    ("login", "problem"),
    [
        ("", "requires a user and a password (PasswordAuthenticator)"),
        ("app:wrong@", "password are incorrect"),
        ("guest:secret@", "GRANT CREATE ON ALL KEYSPACES"),
    ],
)
def test_logins_that_cannot_run_a_test_are_named(guarded, login, problem):
    run = guarded.test(f"cassandra://{login}n1")
    assert run.verdict == {}
    assert problem in run.text, run
    assert_clean(guarded)


def test_tls_with_a_client_certificate(guarded):
    certificate, key = guarded.certify("app")
    url, trust = "cassandra://app:secret@n1", ["--tls-ca", guarded.dir / "ca.pem"]
    tls = [*trust, "--tls-cert", certificate, "--tls-key", key]
    run = guarded.test(url, *tls, "--set", "timestamps=client", workload=FEW, seconds=10)
    assert (run.code, run.verdict["promise"]["condition"]) == (0, "linearizable"), run
    assert guarded.quorate("explain", "--connect", url, *trust).code != 0
    # The certificate of the server lacks this name.
    with (guarded.dir / "hosts").open("a") as names:
        names.write(f"{guarded.ip('n1')} alias\n")
    alias = url.replace("n1", "alias")
    assert "not valid for name" in guarded.quorate("explain", "--connect", alias, *tls).text
    assert guarded.explain(alias, *tls, "--tls-skip-hostname")["down"] == []
