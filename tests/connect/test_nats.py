"""`--connect` on NATS with its default settings and ordinary users."""

import base64
import binascii
import json
import os
import subprocess
import sys
import time
from collections.abc import Iterator
from pathlib import Path
from typing import Any

import pytest
from hosts import QUORATE, Hosts, Run, installed, passes, until_shown

URL = "nats://app:secret@n1"
ROUTES = "cluster { name: shop, port: 6222, routes: [nats://n1:6222, nats://n2:6222, nats://n3:6222] }"
USERS = """accounts {
    SHOP { jetstream: enabled, users: [
        { user: app, password: secret,
          permissions: { subscribe: "_INBOX.>", publish: ["$JS.API.>", "$KV.>", "$SYS.REQ.ACCOUNT.>"] } }
        { user: narrow, password: secret,
          permissions: { subscribe: "mine.>",
                         publish: { allow: ["$JS.API.>", "$KV.>"], deny: "$JS.API.STREAM.LIST" } } }
        { user: keeper, password: secret, permissions: { publish: { deny: "$JS.API.STREAM.DELETE.*" } } }
    ] }
    CHAT { users: [{ user: chat, password: secret }] }
    METERED { jetstream: { max_bytes_required: true }, users: [{ user: metered, password: secret }] }
}"""

# Debian has no client for NATS.
REQUEST = r"""
import socket, sys
subject, body = sys.argv[1:]
server = socket.create_connection(("n1", 4222), timeout=6).makefile("rw", newline="")
server.write('CONNECT {"verbose":false,"user":"app","pass":"secret"}\r\nSUB _INBOX.test 1\r\n')
server.write(f"PUB {subject} _INBOX.test {len(body)}\r\n{body}\r\n")
server.flush()
while not next(server).startswith("MSG"):
    pass
print(next(server))
"""


def request(hosts: Hosts, subject: str, body: str = "") -> Any:
    answer = json.loads(hosts.run([sys.executable, "-c", REQUEST, f"$JS.API.{subject}", body]).out)
    assert "error" not in answer
    return answer


def streams(hosts: Hosts) -> list[str]:
    return sorted(request(hosts, "STREAM.NAMES")["streams"] or [])


def create(hosts: Hosts, name: str, replicas: int) -> None:
    config = json.dumps({"name": name, "num_replicas": replicas})
    hosts.until(lambda: request(hosts, f"STREAM.CREATE.{name}", config))


def start(hosts: Hosts, node: str, config: str, jetstream: str = "") -> None:
    store = f"jetstream {{ store_dir: {node}\n{jetstream} }}"
    file = hosts.write(f"{node}.conf", f"server_name: {node}\n{store}\n{config}\n")
    hosts.start(node, [installed("nats") / "bin/nats-server", "--config", file])
    hosts.wait_for_port(node, 4222)


def passed(run: Run) -> Run:
    """Without a guarantee of linearizability, a run that finds nothing is inconclusive."""
    assert run.code == 0 or "linearizable so far" in run.text, run
    assert run.verdict["violations"] == [], run
    return run


def refusal(hosts: Hosts, url: str, *options: str | Path) -> str:
    run = hosts.test(url, *options)
    assert run.code > 1, run
    assert not run.verdict, run
    return run.text


@pytest.fixture(scope="module")
def shared() -> Iterator[Hosts]:
    with Hosts(3) as hosts:
        for node in hosts.nodes:
            start(hosts, node, f"{ROUTES}\n{USERS}\nhttp_port: 8222")
        create(hosts, "orders", 3)
        yield hosts


@pytest.fixture
def cluster(shared: Hosts) -> Iterator[Hosts]:
    """Three servers with a stream, which is all that a test may leave."""

    def is_whole() -> bool:
        group = request(shared, "STREAM.INFO.orders")["cluster"]
        return "leader" in group and all(replica["current"] for replica in group["replicas"])

    shared.until(lambda: streams(shared) and is_whole())
    yield shared
    shared.until(lambda: streams(shared))
    assert streams(shared) == ["orders"]


@pytest.fixture
def single() -> Iterator[Hosts]:
    with Hosts(1) as hosts:
        yield hosts


def test_the_cluster_is_discovered_from_one_address(cluster: Hosts) -> None:
    run = passed(cluster.test(URL, "--read", "confirmed"))
    system = run.verdict["system"]
    assert (system["product"], system["version"]) == ("NATS", "2.15.1")
    assert sorted(run.members) == cluster.nodes
    assert system["replication"] == "3 replicas, on n1, n2, n3"


def test_the_replicas_can_be_chosen(cluster: Hosts) -> None:
    run = passed(cluster.test(URL, "--rf", "1", "--read", "confirmed"))
    assert run.verdict["system"]["replication"].startswith("1 replica, on n")
    assert "at most 3" in refusal(cluster, URL, "--rf", "5")
    assert "from 1 to 5" in refusal(cluster, URL, "--rf", "7")


def test_explain_has_the_streams_and_a_server_that_is_down(cluster: Hosts) -> None:
    def state(url: str) -> tuple[list[str], bool]:
        answer = cluster.explain(url)
        assert answer["n"] == 3
        return answer["down"], answer["now"]["writes"]

    assert state(URL) == ([], True)
    assert "orders" in json.dumps(cluster.explain(URL)["datasets"])
    try:
        cluster.fault("kill", "n3")
        cluster.until(lambda: state(URL) == (["n3"], True))
        cluster.fault("kill", "n2")
        cluster.until(lambda: state(f"{URL}?http_port=8222") == (["n2", "n3"], False))
        cluster.until(lambda: "may lack a majority" in cluster.quorate("explain", "--connect", URL).text)
    finally:
        cluster.fault("start", "n2")
        cluster.fault("start", "n3")


def test_synced_writes_are_refused_unless_the_servers_report_them(cluster: Hosts, single: Hosts) -> None:
    assert "?http_port=8222" in refusal(cluster, URL, "--write", "synced")
    assert "sync_interval=2m" in refusal(cluster, f"{URL}?http_port=8222", "--write", "synced")
    start(single, "n1", "http_port: 8222", "sync_interval: always")
    run = passed(single.test("nats://n1?http_port=8222", "--write", "synced"))
    assert run.verdict["system"]["settings"] == {"sync_interval": "always"}


def test_users_with_few_permissions(cluster: Hosts) -> None:
    assert "inbox_prefix" in refusal(cluster, "nats://narrow:secret@n1")
    run = passed(cluster.test("nats://narrow:secret@n1?inbox_prefix=mine", "--read", "confirmed"))
    assert sorted(run.members) == cluster.nodes
    assert "$JS.API.STREAM.LIST" in run.text
    assert "$JS.API.STREAM.DELETE.KV_quorate" in refusal(cluster, "nats://keeper:secret@n1")
    passed(cluster.test("nats://metered:secret@n1", "--read", "confirmed"))


def test_refusals(cluster: Hosts, single: Hosts) -> None:
    assert "Authorization Violation" in refusal(cluster, "nats://app:wrong@n1")
    assert "JetStream is not enabled for the account" in refusal(cluster, "nats://chat:secret@n1")
    assert "has no TLS" in refusal(cluster, URL, "--tls-ca", cluster.certify("unused")[0])
    single.start("n1", [installed("nats") / "bin/nats-server"])
    single.wait_for_port("n1", 4222)
    assert "without JetStream" in refusal(single, "nats://n1")


def test_doctor_removes_the_bucket(cluster: Hosts) -> None:
    create(cluster, "KV_quorate", 3)
    assert "doctor" in refusal(cluster, URL)
    called = cluster.clean_up(URL)
    assert called.code == 0, called
    assert streams(cluster) == ["orders"]


def test_direct_gets_are_stale_under_faults(cluster: Hosts) -> None:
    run = until_shown(
        lambda: cluster.test(URL, faults=["crash", "partition"]),
        lambda run: "stale-read" in run.anomalies,
    )
    assert run.verdict["judgement"] != "broken", run


def test_confirmed_reads_hold_under_faults(cluster: Hosts) -> None:
    run = passes(lambda: cluster.test(URL, "--read", "confirmed", faults=["crash", "partition"]))
    assert passed(run).verdict["leader"]["changes"] > 0, run


def test_a_run_without_a_failover_is_inconclusive(cluster: Hosts) -> None:
    # A follower waits for at least four seconds before it stands for election.
    short = '[[nemesis]]\nfault = "pause"\nduration = "500ms"'
    run = cluster.test(URL, "--read", "confirmed", workload=short, seconds=10)
    assert run.code == 2 and "the leader never changed" in run.text, run


def test_a_bucket_has_at_most_five_replicas() -> None:
    with Hosts(6) as hosts:
        for node in hosts.nodes:
            start(hosts, node, f"{ROUTES}\n{USERS}")
        create(hosts, "orders", 5)
        hosts.until(lambda: "n6" in json.dumps(hosts.explain(URL)))
        run = passed(hosts.test(URL, "--read", "confirmed"))
        assert sorted(run.members) == hosts.nodes
        assert run.verdict["system"]["replication"].startswith("5 replicas")


def test_tokens_over_ipv6() -> None:
    with Hosts(1, ipv6=True) as hosts:
        start(hosts, "n1", "authorization { token: s3cret }")
        host = hosts.host("n1")
        run = passed(hosts.test(f"nats://s3cret@{host}"))
        assert "s3cret" not in run.text
        assert not [file for file in run.folder.rglob("*") if file.is_file() and b"s3cret" in file.read_bytes()]
        assert hosts.explain(f"nats://:s3cret@{host}")
        assert hosts.explain(f"nats://{host}", env={"QUORATE_PASSWORD": "s3cret"})
        assert hosts.explain(f"nats://{host}", env={"NATS_TOKEN": "s3cret"})
        assert "Authorization Violation" in refusal(hosts, f"nats://wrong@{host}")


class Key:
    """An nkey of an operator (`O`), an account (`A`) or a user (`U`)."""

    def __init__(self, hosts: Hosts, kind: str) -> None:
        secret, number = os.urandom(32), ord(kind) - ord("A")
        self.hosts, self.file = hosts, hosts.dir / f"{secret.hex()[:8]}.der"
        self.file.write_bytes(bytes.fromhex("302e020100300506032b657004220420") + secret)
        public = self.openssl("pkey", "-inform", "DER", "-in", self.file, "-pubout", "-outform", "DER")
        self.public = self.encoded(bytes([number << 3]) + public[-32:])
        self.seed = self.encoded(bytes([18 << 3 | number >> 2, (number & 3) << 6]) + secret)

    @staticmethod
    def encoded(data: bytes) -> str:
        return base64.b32encode(data + binascii.crc_hqx(data, 0).to_bytes(2, "little")).decode().rstrip("=")

    def openssl(self, *words: str | Path) -> bytes:
        self.hosts.run(["openssl", *words, "-out", "output"])
        return (self.hosts.dir / "output").read_bytes()

    def jwt(self, subject: Key, **claims: object) -> str:
        def part(data: bytes) -> str:
            return base64.urlsafe_b64encode(data).decode().rstrip("=")

        body = {"iss": self.public, "sub": subject.public, "iat": int(time.time()), "nats": {"version": 2, **claims}}
        text = ".".join(part(json.dumps(one).encode()) for one in ({"typ": "JWT", "alg": "ed25519-nkey"}, body))
        file = self.hosts.write("input", text)
        signature = self.openssl("pkeyutl", "-sign", "-rawin", "-keyform", "DER", "-inkey", self.file, "-in", file)
        return f"{text}.{part(signature)}"


def test_nkeys(single: Hosts) -> None:
    user = Key(single, "U")
    start(single, "n1", f"authorization {{ users: [{{ nkey: {user.public} }}] }}")
    file = single.write("user.nk", f"{user.seed}\n")
    passed(single.test(f"nats://n1?nkey={file}"))
    assert single.explain("nats://n1", env={"NATS_NKEY": str(file)})
    other = single.write("other.nk", Key(single, "U").seed)
    assert "Authorization Violation" in refusal(single, f"nats://n1?nkey={other}")
    assert "expected a JWT" in refusal(single, f"nats://n1?creds={file}")
    assert "the seed of a user" in refusal(single, "nats://n1?nkey=n1.conf")


def test_credentials_files(single: Hosts) -> None:
    operator, system, account, user = (Key(single, kind) for kind in "OAAU")
    unlimited = dict.fromkeys(["subs", "data", "payload"], -1)
    limits = {**unlimited, "conn": -1, "disk_storage": -1, "streams": -1}
    config = f"""
        operator: "{operator.jwt(operator, type="operator")}"
        system_account: {system.public}
        resolver: MEMORY
        resolver_preload {{
            {system.public}: "{operator.jwt(system, type="account")}"
            {account.public}: "{operator.jwt(account, type="account", limits=limits)}"
        }}
    """
    start(single, "n1", config)
    parts = {"NATS USER JWT": account.jwt(user, type="user", **unlimited), "USER NKEY SEED": user.seed}
    text = "".join(f"-----BEGIN {name}-----\n{part}\n------END {name}------\n\n" for name, part in parts.items())
    file = single.write("user.creds", text)
    passed(single.test(f"nats://n1?creds={file}"))
    assert single.explain("nats://n1", env={"NATS_CREDS": str(file)})
    assert "creds=FILE" in refusal(single, "nats://n1")


def test_tls_with_a_client_certificate(single: Hosts) -> None:
    single.certify("server", ["n1"])
    certificate, key = single.certify("client")
    start(single, "n1", "tls { cert_file: server.pem, key_file: server.key, ca_file: ca.pem, verify: true }")
    passed(single.test("tls://n1", "--tls-ca", "ca.pem", "--tls-cert", certificate, "--tls-key", key))
    assert "requires TLS" in refusal(single, "nats://n1")
    assert "certificate" in refusal(single, "nats://n1", "--tls-ca", "ca.pem").lower()


def test_tls_before_the_greeting_with_a_certificate_for_another_host(single: Hosts) -> None:
    single.certify("server")
    start(single, "n1", "tls { cert_file: server.pem, key_file: server.key, handshake_first: true }")
    url = "nats://n1?tls_first=true"
    assert "--tls-skip-hostname" in refusal(single, url, "--tls-ca", "ca.pem")
    passed(single.test(url, "--tls-ca", "ca.pem", "--tls-skip-hostname"))
    assert "tls_first" in refusal(single, "nats://n1", "--tls-ca", "ca.pem")


def test_a_program_of_the_user_is_run(tmp_path: Path) -> None:
    program = tmp_path / "nightly"
    program.write_text(f'#!/bin/sh\necho "$@" >> {tmp_path}/calls\nexec {installed("nats")}/bin/nats-server "$@"\n')
    program.chmod(0o755)
    words: list[str | Path] = ["--program", program, "--nodes", "3", "--rf", "1", "--store", tmp_path / "store"]
    words += ["--read", "confirmed", "--nemesis", "none", "--time-limit", "2s"]
    subprocess.run([QUORATE, "run", "--system", "nats", *words], check=True)
    assert (tmp_path / "calls").read_text().count("--jetstream") == 3


def test_a_campaign_is_discovered_and_keeps_to_the_load_that_was_asked_for(cluster: Hosts) -> None:
    options = ["--connect", URL, "--clients", "2", "--keys", "1", "--rate", "50", "--duration", "1s"]
    plan = cluster.quorate("torture", *options, "--dry-run")
    assert "with 2 clients on 1 register for 1s" in plan.text, plan
    assert "expected --jobs 1" in cluster.quorate("torture", *options, "--runs", "2", "--jobs", "2").text
    night = cluster.quorate("torture", *options, "--runs", "2", "--archive", "nights", "--json")
    result = json.loads(night.out)
    assert result["trials"] == 2, night
    assert result["campaign"]["workloads"][0]["software"].startswith("2."), night
    files = [path for path in (cluster.dir / "nights").rglob("*") if path.is_file()]
    assert not any(b"secret" in path.read_bytes() for path in files)
    runs = {path.read_text() for path in files if path.name == "workload.toml"}
    assert len(runs) == 1
    assert "nemesis" not in runs.pop()
