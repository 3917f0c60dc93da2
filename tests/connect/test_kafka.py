"""Kafka with its default settings, ACLs, and a listener for each kind of login."""

import json
import subprocess
import sys
from collections.abc import Iterator
from pathlib import Path
from typing import Any

import pytest
from hosts import Hosts, Run, installed, passes, until_shown

JAVA = ["java", "-Xmx300m", "-XX:+UseSerialGC", "-XX:TieredStopAtLevel=1", "-XX:-UsePerfData"]

# Each listener with its port and protocol. Whoever reaches INTERNAL is a superuser.
LISTENERS = {
    "LOGIN": (9092, "SASL_PLAINTEXT"),
    "INTERNAL": (9094, "PLAINTEXT"),
    "CERTIFIED": (9095, "SSL"),
    "MISNAMED": (9096, "SASL_SSL"),
    "OAUTH": (9097, "SASL_PLAINTEXT"),
    "ALIAS": (9098, "SASL_PLAINTEXT"),
}
SECURITY = "org.apache.kafka.common.security"
# The password of each user is its name, followed by this.
SECRET = "-secret"
PLAIN_USERS = ("app", "minimal", "undeleting", "uncreating")

# Kafka's own client, which carries out one command after another: a JVM takes long to start.
ADMIN = """
import java.util.*;
import org.apache.kafka.clients.admin.*;
import org.apache.kafka.common.acl.*;
import org.apache.kafka.common.resource.*;

public class Operator {
    public static void main(String[] servers) {
        var admin = Admin.create(Map.of("bootstrap.servers", servers[0]));
        for (var lines = new Scanner(System.in); lines.hasNextLine(); ) {
            try {
                System.out.println("ok " + String.join(" ", answer(admin, lines.nextLine().split(" "))));
            } catch (Exception error) {
                System.out.println(error.toString().replace('\\n', ' '));
            }
        }
        System.exit(0);
    }

    static Collection<String> answer(Admin admin, String[] words) throws Exception {
        switch (words[0]) {
            case "topics": return admin.listTopics().names().get();
            case "settled":
                var all = admin.describeTopics(List.of(words[1])).allTopicNames().get().get(words[1]);
                var lags = all.partitions().stream().anyMatch(one -> one.isr().size() < one.replicas().size());
                return lags ? List.of() : List.of("yes");
            case "create":
                var topic = new NewTopic(words[1], Integer.parseInt(words[2]), Short.parseShort(words[3]));
                admin.createTopics(List.of(topic.configs(Map.of("min.insync.replicas", words[4])))).all().get();
                return List.of();
            default:
                var type = ResourceType.fromString(words[2]);
                var pattern = new ResourcePattern(type, words[3], PatternType.valueOf(words[4].toUpperCase()));
                var operation = AclOperation.fromString(words[5]);
                var entry = new AccessControlEntry("User:" + words[1], "*", operation, AclPermissionType.ALLOW);
                admin.createAcls(List.of(new AclBinding(pattern, entry))).all().get();
                return List.of();
        }
    }
}
"""

POLICY = """
import org.apache.kafka.common.errors.PolicyViolationException;

public class Policy implements org.apache.kafka.server.policy.CreateTopicPolicy {
    public void validate(RequestMetadata topic) {
        if ("true".equals(topic.configs().get("unclean.leader.election.enable"))) {
            throw new PolicyViolationException("Elections must be clean.");
        }
    }
    public void configure(java.util.Map<String, ?> settings) {}
    public void close() {}
}
"""

# Stands in for an old broker with more partitions than this machine could hold. It only has the first
# version of ApiVersions, and of Metadata the first that creates no topics.
CROWDED = """
import socketserver, struct

def text(name): return struct.pack(">h", len(name)) + name
def array(items): return struct.pack(">i", len(items)) + b"".join(items)

PARTITIONS = array([struct.pack(">hiiiiiiii", 0, n, 1, 2, 1, 2, 2, 1, 2) for n in range(10_000)])
topics = {b"big%d" % n: PARTITIONS for n in range(10)} | {b"quorate-7": array([])}
APIS = array([struct.pack(">hhh", *api) for api in [(18, 0, 0), (3, 0, 4), (20, 1, 1), (32, 1, 1)]])

def answer(key, version, body):
    if key == 18: return struct.pack(">h", 35 if version else 0) + APIS
    if key == 32: return bytes(8)
    if key == 20:
        del topics[b"quorate-7"]
        return bytes(4) + array([text(b"quorate-7") + bytes(2)])
    assert body[-1] == 0, "it must not create topics"
    broker = struct.pack(">i", 1) + text(b"n1") + struct.pack(">ih", 9092, -1)
    found = [bytes(2) + text(name) + bytes(1) + rest for name, rest in topics.items() if body[0] or name in body]
    return bytes(4) + array([broker]) + text(b"old") + struct.pack(">i", 1) + array(found)

class Broker(socketserver.StreamRequestHandler):
    def handle(self):
        while length := self.rfile.read(4):
            request = self.rfile.read(int.from_bytes(length, "big"))
            response = request[4:8] + answer(*struct.unpack(">hh", request[:4]), request[10 + request[9]:])
            self.wfile.write(struct.pack(">i", len(response)) + response)

socketserver.ThreadingTCPServer(("", 9092), Broker).serve_forever()
"""

OWN = "topic quorate- prefixed"
USE = ("create", "delete", "read", "write")
GRANTS = {
    "app": {
        OWN: (*USE, "describe_configs"),
        "topic orders literal": ("describe", "describe_configs"),
        "cluster kafka-cluster literal": ("describe", "describe_configs"),
    },
    **{user: {OWN: USE} for user in ("sha256", "sha512", "CN=client")},
    "minimal": {OWN: USE, "topic orders literal": ("describe",)},
    "undeleting": {OWN: ("create", "read", "write")},
    "uncreating": {OWN: ("delete", "read", "write")},
}


class Kafka:
    """Hosts that each run a broker which is a controller, too."""

    def __init__(self, hosts: Hosts, settings: str = "") -> None:
        self.hosts = hosts
        self.java = [*JAVA, "-cp", f"{installed('kafka')}/lib/*:{hosts.dir}"]
        if "Policy" in settings:
            hosts.run([*self.java, "com.sun.tools.javac.Main", hosts.write("Policy.java", POLICY)])
        for name, nodes in (("server", hosts.nodes), ("misnamed", []), ("client", [])):
            certificate, key = hosts.certify(name, nodes)
            hosts.write(f"{name}.both", key.read_text() + certificate.read_text())
        files = [hosts.write(f"{node}.properties", self.settings(node) + settings) for node in hosts.nodes]
        users = [f"--add-scram=SCRAM-SHA-{n}=[name=sha{n},password=sha{n}{SECRET}]" for n in (256, 512)]
        for file in files:
            tool = ["kafka.tools.StorageTool", "format", "-t", "MkU3OEVBNTcwNTJENDM2Qg", "-c", file]
            hosts.run([*self.java, *tool, *users])
        for node, file in zip(hosts.nodes, files, strict=True):
            hosts.start(node, [*self.java, "kafka.Kafka", file])
        self.wait_for_brokers()
        servers = ",".join(f"{hosts.host(node)}:9094" for node in hosts.nodes)
        self.operator = subprocess.Popen(
            hosts.command([*self.java, hosts.write("Operator.java", ADMIN), servers]),
            stdin=subprocess.PIPE,
            stdout=subprocess.PIPE,
            stderr=subprocess.DEVNULL,
            text=True,
        )

    def settings(self, node: str) -> str:
        hosts = self.hosts
        host = hosts.host(node)
        voters = ",".join(f"{other[1:]}@{hosts.host(other)}:9093" for other in hosts.nodes)
        listeners = ",".join(f"{name}://{host}:{port}" for name, (port, _) in LISTENERS.items())
        protocols = ",".join(f"{name}:{protocol}" for name, (_, protocol) in LISTENERS.items())
        # Nothing resolves the hosts of ALIAS, like those inside of a container network.
        advertised = [
            f"{name}://{node + '.invalid' if name == 'ALIAS' else node}:{port}" for name, (port, _) in LISTENERS.items()
        ]
        users = " ".join(f'user_{user}="{user}{SECRET}"' for user in PLAIN_USERS)
        plain = f"plain.sasl.jaas.config={SECURITY}.plain.PlainLoginModule required {users};"
        scram = f"sasl.jaas.config={SECURITY}.scram.ScramLoginModule required;"
        oauth = f'{SECURITY}.oauthbearer.OAuthBearerLoginModule required unsecuredLoginStringClaim_sub="x";'
        return f"""
            process.roles=broker,controller
            node.id={node[1:]}
            broker.rack=rack{node[1:]}
            log.dirs={hosts.dir / node}
            controller.quorum.voters={voters}
            controller.listener.names=CONTROLLER
            inter.broker.listener.name=INTERNAL
            listeners=CONTROLLER://{host}:9093,{listeners}
            advertised.listeners={",".join(advertised)}
            listener.security.protocol.map=CONTROLLER:PLAINTEXT,{protocols}
            num.network.threads=1
            log.cleaner.dedupe.buffer.size=2097152
            authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer
            super.users=User:ANONYMOUS
            sasl.enabled.mechanisms=PLAIN
            listener.name.login.sasl.enabled.mechanisms=PLAIN,SCRAM-SHA-256,SCRAM-SHA-512
            listener.name.login.{plain}
            listener.name.login.scram-sha-256.{scram}
            listener.name.login.scram-sha-512.{scram}
            listener.name.misnamed.{plain}
            listener.name.alias.{plain}
            listener.name.oauth.sasl.enabled.mechanisms=OAUTHBEARER
            listener.name.oauth.oauthbearer.sasl.jaas.config={oauth}
            ssl.keystore.type=PEM
            ssl.keystore.location={hosts.dir}/server.both
            ssl.truststore.type=PEM
            ssl.truststore.location={hosts.dir}/ca.pem
            listener.name.certified.ssl.client.auth=required
            listener.name.misnamed.ssl.keystore.type=PEM
            listener.name.misnamed.ssl.keystore.location={hosts.dir}/misnamed.both
        """

    def wait_for_brokers(self) -> None:
        for node in self.hosts.nodes:
            self.hosts.wait_for_port(node, 9094)

    def admin(self, command: str) -> list[str]:
        assert self.operator.stdin
        assert self.operator.stdout
        print(command, file=self.operator.stdin, flush=True)
        status, *words = self.operator.stdout.readline().split() or ["ended"]
        assert status == "ok", (command, status, *words)
        return words

    def settle(self) -> None:
        """Waits until all brokers are up and in sync."""
        self.wait_for_brokers()
        self.hosts.until(lambda: self.admin("settled orders"))

    def assert_clean(self) -> None:
        self.hosts.until(lambda: self.admin("topics") == ["orders"], 30)

    def passes(self, url: str, *options: str | Path) -> Run:
        """A run without faults, in which the guarantee holds, and which leaves nothing."""
        run = self.hosts.test(url, "--expect", "promise", *options, seconds=6, workload=CLIENTS)
        assert run.code == 0, run
        self.assert_clean()
        return run


CLIENTS = '[clients]\nkeys = 3\ntimeout = "3s"\n'


def url(user: str = "app", rest: str = "n1") -> str:
    """Most users log in with PLAIN, and most listeners have no TLS. An option for TLS overrides the URL."""
    return f"kafka://{user}:{user}{SECRET}@{rest}{'&' if '?' in rest else '?'}tls=false"


@pytest.fixture(scope="module")
def cluster() -> Iterator[Kafka]:
    with Hosts(3) as hosts:
        kafka = Kafka(hosts)
        with kafka.operator:
            populate(kafka)
            yield kafka


def populate(kafka: Kafka) -> None:
    for user, grants in GRANTS.items():
        for resource, operations in grants.items():
            for operation in operations:
                kafka.admin(f"allow {user} {resource} {operation}")
    count = len(kafka.hosts.nodes)
    kafka.hosts.until(lambda: kafka.admin(f"create orders 3 {count} {min(count, 2)}") == [])


@pytest.fixture
def kafka(cluster: Kafka) -> Kafka:
    cluster.settle()
    return cluster


@pytest.fixture(scope="module")
def single() -> Iterator[Kafka]:
    """One broker on IPv6, whose defaults would compress, compact and expire records."""
    defaults = """
        compression.type=lz4
        log.cleanup.policy=compact,delete
        log.retention.ms=1000
        log.retention.check.interval.ms=1000
        log.initial.task.delay.ms=0
        create.topic.policy.class.name=Policy
    """
    with Hosts(1, ipv6=True) as hosts:
        kafka = Kafka(hosts, defaults)
        with kafka.operator:
            populate(kafka)
            yield kafka


def succeeded(run: Run, function: str) -> int:
    events = map(json.loads, (run.folder / "history.jsonl").read_text().splitlines())
    return sum(event.get("type") == "ok" and event.get("f") == function for event in events)


def test_the_cluster_is_discovered_from_one_address(kafka: Kafka) -> None:
    run = kafka.passes(url(rest="10.91.0.2"))
    system = run.verdict["system"]
    assert (system["product"], system["version"][:22]) == ("Kafka", "(metadata.version 4.4-")
    assert [(one["name"], one["rack"], one["roles"]) for one in system["members"]] == [
        (f"n{number}", f"rack{number}", ["voter", "controller"]) for number in (1, 2, 3)
    ]
    assert system["settings"] == {
        "default.replication.factor": "1",
        "min.insync.replicas": "1",
        "unclean.leader.election.enable": "false",
    }
    assert system["replication"] == (
        "topics with 3 replicas, min.insync.replicas=2 (the brokers' default is 1), "
        "unclean.leader.election.enable=false"
    )
    assert "notes" not in system


def test_options_select_the_settings_of_the_topics(kafka: Kafka) -> None:
    run = kafka.passes(url(), "--rf", "2", "--min-insync", "1", "--read", "any")
    assert run.verdict["system"]["replication"].startswith("topics with 2 replicas, min.insync.replicas=1,")
    assert "acks=all and min.insync.replicas=1" in json.dumps(run.verdict)
    for options, problem in [
        (["--rf", "4"], "--rf 4 needs as many brokers, but the run has 3"),
        (["--min-insync", "4"], "expected 1 to 3"),
        (["--rf", "a=1,b=2"], "no replication factor per data centre"),
    ]:
        assert problem in kafka.hosts.test(url(), *options).text


def test_a_user_without_rights_on_the_cluster_learns_what_would_help(kafka: Kafka) -> None:
    system = kafka.passes(url("minimal", "10.91.0.1")).verdict["system"]
    assert [member["name"] for member in system["members"]] == ["n1", "n2", "n3"]
    assert "reading them back needs DescribeConfigs" in system["replication"]
    assert system["notes"][:3] == [
        "The brokers' defaults are unknown: that needs DescribeConfigs on the cluster.",
        "Without DescribeConfigs on them, these topics count with the defaults: orders.",
        "The controllers are unknown: that needs Describe on the cluster.",
    ]


@pytest.mark.parametrize("user", ["app", "minimal"])
def test_brokers_know_that_they_lead_whatever_they_advertise(kafka: Kafka, user: str) -> None:
    run = kafka.hosts.test(url(user, "n1:9098,n2:9098,n3:9098"), "--write", "0", seconds=6, workload=CLIENTS)
    assert run.verdict["verdict"] == "valid", run
    assert succeeded(run, "send") > 0
    assert len(run.members) == 3
    kafka.assert_clean()


@pytest.mark.parametrize(
    ("user", "query"),
    [
        ("sha256", ""),
        ("sha512", ""),
        ("sha256", "?mechanism=scram-sha-256"),
        ("app", "?sasl.mechanism=PLAIN"),
    ],
)
def test_logins(kafka: Kafka, user: str, query: str) -> None:
    assert kafka.passes(url(user, f"n1{query}")).members == ["n1", "n2", "n3"]


def test_tls(kafka: Kafka) -> None:
    ca = ["--tls-ca", "ca.pem"]
    kafka.passes("kafka://n1:9095", *ca, "--tls-cert", "client.pem", "--tls-key", "client.key")
    assert "not valid for name" in kafka.hosts.test(url(rest="n1:9096"), *ca).text
    kafka.passes(url(rest="n1:9096"), *ca, "--tls-skip-hostname")


@pytest.mark.parametrize(
    ("address", "problem"),
    [
        ("kafka://app:wrong@n1?tls=false", "the password with SCRAM-SHA-512, SCRAM-SHA-256 or PLAIN"),
        (f"kafka://app:app{SECRET}@n1", "the password was not sent"),
        (f"kafka://app:app{SECRET}@n1?mechanism=PLAIN", "tls=false"),
        (url("sha256", "n1?mechanism=SCRAM-SHA-512"), "rejects the user or the password with SCRAM-SHA-512"),
        ("kafka://n1", "requires a login with"),
        (url(rest="n1:9094"), "has no SASL"),
        (url(rest="n1:9096"), "this listener uses TLS"),
        (url(rest="n1:9097"), "only offers OAUTHBEARER (OAuth), which Quorate does not support"),
        (url(rest="n1:9098?mechanism=SCRAM-SHA-256"), "does not offer SCRAM-SHA-256, only PLAIN"),
        (url(rest="n1?sasl.mechanism=GSSAPI"), "sasl.mechanism=GSSAPI is not supported"),
        ("kafka://n1:9093", "expected a broker's listener for clients"),
        (url(rest="n1,other=n1:9098"), "lead to the same node"),
        (url("undeleting"), "the user needs Delete on the topics with the prefix `quorate-`"),
        (url("uncreating"), "TOPIC_AUTHORIZATION_FAILED (29)"),
    ],
)
def test_refusals(kafka: Kafka, address: str, problem: str) -> None:
    run = kafka.hosts.test(address)
    assert problem in run.text
    assert not run.verdict
    assert kafka.admin("topics") == ["orders"]


def test_doctor_removes_what_a_killed_run_has_left(kafka: Kafka) -> None:
    kafka.admin("create quorate-0 1 3 2")
    kafka.admin("create quorate-4711 1 1 1")
    kafka.hosts.until(lambda: kafka.admin("settled quorate-4711"))
    assert "quorate doctor --connect" in kafka.hosts.test(url("minimal")).text
    doctor = kafka.hosts.clean_up(url("minimal", "n3"))
    assert doctor.code == 0, doctor
    kafka.assert_clean()


def test_explain_answers_for_the_cluster_as_it_is(kafka: Kafka) -> None:
    def state() -> tuple[list[str], bool, int]:
        answer: Any = kafka.hosts.explain(url())
        (group,) = answer["groups"]
        assert (group["name"], group["datasets"]) == ("kafka RF 3 acks=all min.insync.replicas=2", ["orders"])
        (clients,) = answer["clients"]
        return answer["down"], clients["now"]["writes"], len(clients["stops_writes"]["nodes"])

    assert state() == ([], True, 2)
    try:
        kafka.hosts.fault("kill", "n3")
        kafka.hosts.until(lambda: state() == (["n3"], True, 1))
        # Without a quorum, the cluster cannot fence this one.
        kafka.hosts.fault("kill", "n2")
        kafka.hosts.until(lambda: state()[:2] == (["n2", "n3"], False))
    finally:
        kafka.hosts.fault("start", "n2")
        kafka.hosts.fault("start", "n3")


# With default settings, the controllers take nine seconds to fence a broker.
FAULTS = """
[cluster]
start_timeout = "3m"

[clients]
keys = 2
timeout = "3s"
restart_timeout = "3m"
"""


def test_acknowledged_records_survive_kills_and_partitions(kafka: Kafka) -> None:
    def attempt() -> Run:
        kafka.settle()
        faults = ["crash", "partition"]
        return kafka.hosts.test(url(), "--expect", "promise", faults=faults, seconds=60, workload=FAULTS)

    assert not passes(attempt).anomalies
    kafka.assert_clean()


def test_an_isolated_leader_loses_records_with_acks_1(kafka: Kafka) -> None:
    isolation = '[[nemesis]]\nfault = "partition"\nshapes = ["leader"]\ninterval = "3s"\nduration = "25s"\n'

    def attempt() -> Run:
        kafka.settle()
        return kafka.hosts.test(url(), "--write", "1", seconds=35, workload=FAULTS + isolation)

    assert until_shown(attempt, lambda run: "lost-write" in run.anomalies).verdict["judgement"] != "broken"
    kafka.assert_clean()


def test_the_defaults_of_a_broker_on_ipv6_do_not_reach_the_topics(single: Kafka) -> None:
    run = single.passes(url(rest=single.hosts.host("n1")))
    assert run.verdict["system"]["replication"].startswith("topics with 1 replica, min.insync.replicas=1,")
    assert succeeded(run, "poll") > 0


def test_a_policy_is_named(single: Kafka) -> None:
    run = single.hosts.test(url(), "--set", "unclean.leader.election.enable=true")
    assert "POLICY_VIOLATION (44): Elections must be clean" in run.text
    assert single.admin("topics") == ["orders"]


def test_nothing_is_created_that_cannot_be_deleted(single: Kafka) -> None:
    hosts, file = single.hosts, single.hosts.dir / "n1.properties"

    def restart(settings: str) -> None:
        hosts.fault("kill", "n1")
        file.write_text(settings)
        hosts.fault("start", "n1")
        single.settle()

    usual = file.read_text()
    restart(f"{usual}\ndelete.topic.enable=false\n")
    try:
        assert "expected delete.topic.enable=true" in hosts.test(url()).text
        assert single.admin("topics") == ["orders"]
    finally:
        restart(usual)


def test_test_data_is_found_among_100_000_partitions() -> None:
    with Hosts(1) as hosts:
        hosts.start("n1", [sys.executable, hosts.write("crowded.py", CROWDED)])
        hosts.wait_for_port("n1", 9092)
        first, second = (hosts.quorate("doctor", "--force", "--connect", "kafka://n1") for _ in range(2))
        assert (first.code, second.code) == (0, 0), (first, second)
        assert "removed" in first.text.lower()
        assert "removed" not in second.text.lower()
