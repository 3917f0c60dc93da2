"""`--connect` on ZooKeeper with its default settings."""

import base64
import hashlib
import json
import subprocess
from collections.abc import Iterator, Sequence
from pathlib import Path

import pytest
from hosts import QUORATE, Hosts, Run, installed, until_shown

URL = "zookeeper://app:secret@n1/apps/shop"
JAVA = ["java", "-Xmx128m", "-XX:+UseSerialGC", "-XX:TieredStopAtLevel=1"]
DEBIAN = "/usr/share/java/zookeeper.jar:/usr/share/java/slf4j-simple.jar"
# As in zoo_sample.cfg. The server for administration needs libraries that are optional.
DEFAULTS = "tickTime=2000\ninitLimit=10\nsyncLimit=5\nadmin.enableServer=false\n"
# A JVM that has just started takes long for its first handshakes.
PATIENT = '[clients]\ncount = 3\ntimeout = "5s"'
# Responses in a session are ordered, so only clients that never write keep reading from an isolated server.
READERS = '[clients]\ncount = 12\nkeys = 2\nwriters = "one"\nrate = 200\nops = 100_000\ntimeout = "1s"'
HASH = base64.b64encode(hashlib.sha1(b"app:secret").digest()).decode()


def start(hosts: Hosts, node: str, config: str, options: Sequence[str] = (), classes: str = DEBIAN) -> None:
    hosts.write(f"{node}/myid", node.removeprefix("n"))
    file = hosts.write(f"{node}.cfg", f"{DEFAULTS}dataDir={hosts.dir / node}\n{config}\n")
    main = "org.apache.zookeeper.server.quorum.QuorumPeerMain"
    hosts.start(node, [*JAVA, *options, "-cp", classes, main, file])


def wait(hosts: Hosts, *nodes: str) -> None:
    for node in nodes:
        status = ["bash", "-c", f"exec 3<> /dev/tcp/{node}/2181; printf srvr >&3; cat <&3"]
        hosts.until(lambda status=status: "Mode: " in hosts.run(status).out)  # type: ignore[misc]


def shell(hosts: Hosts, *commands: str) -> str:
    """Runs commands in ZooKeeper's own client."""
    client = [*JAVA, "-cp", DEBIAN, "org.apache.zookeeper.ZooKeeperMain", "-server", "n1", "-waitforconnection"]
    return hosts.run(client, stdin="\n".join(["addauth digest app:secret", *commands, "quit\n"])).out


def is_clean(hosts: Hosts) -> bool:
    listed = shell(hosts, "sync /", "ls -R /apps")
    return "/apps/shop/quorate-own" in listed and listed.count("quorate-") == 1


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
    with Hosts(4) as hosts:
        servers = "".join(f"server.{number}=n{number}:2888:3888\n" for number in (1, 2, 3))
        servers += "server.4=n4:2888:3888:observer\nclientPort=2181\n"
        for node in hosts.nodes:
            start(hosts, node, servers + ("peerType=observer" if node == "n4" else ""))
        wait(hosts, *hosts.nodes)
        shell(
            hosts,
            "create /apps",
            f"create /apps/shop x digest:app:{HASH}:crd",
            "create /apps/shop/quorate-own",
            f"create /apps/public x world:anyone:r,digest:app:{HASH}:cd",
            "setAcl / world:anyone:r",
        )
        yield hosts


@pytest.fixture
def cluster(shared: Hosts) -> Hosts:
    """Three voters and an observer, where the user can only write to some znodes."""
    wait(shared, *shared.nodes)
    return shared


def test_the_ensemble_is_discovered_from_one_address(cluster: Hosts) -> None:
    run = passed(cluster.test(URL, "--read", "sync"))
    system = run.verdict["system"]
    assert (system["product"], system["version"][:3]) == ("ZooKeeper", "3.8")
    assert run.members == cluster.nodes
    roles = [member["roles"] for member in system["members"]]
    assert (sorted(roles[:3]), roles[3]) == ([["primary"], ["voter"], ["voter"]], ["learner"])
    assert "settings" not in system
    assert is_clean(cluster)


def test_explain_needs_no_login_and_has_a_server_that_is_down(cluster: Hosts) -> None:
    def state() -> tuple[list[str], bool, int]:
        answer = cluster.explain("zookeeper://n1")
        return answer["down"], answer["now"]["writes"], answer["survives"]["writes"]

    assert state() == ([], True, 1)
    cluster.fault("kill", "n2")
    try:
        cluster.until(lambda: state()[:2] == (["n2"], True))
    finally:
        cluster.fault("start", "n2")


def test_refusals(cluster: Hosts) -> None:
    assert "the user or the password is wrong" in refusal(cluster, URL.replace("secret", "wrong"))
    assert "the password is wrong, since" in refusal(cluster, "zookeeper://app:wrong@n1/apps/public")
    assert "another chroot" in refusal(cluster, "zookeeper://app:secret@n1")
    assert "another chroot" in refusal(cluster, "zookeeper://n1/apps/shop")
    assert "/apps/none does not exist" in refusal(cluster, "zookeeper://n1/apps/none")
    assert "sasl=GSSAPI is not supported" in refusal(cluster, f"{URL}?sasl=GSSAPI")
    assert "does not offer SASL" in refusal(cluster, f"{URL}?sasl=DIGEST-MD5")
    assert is_clean(cluster)


def test_doctor_removes_the_registers(cluster: Hosts) -> None:
    shell(cluster, "create /apps/shop/quorate-7 1")
    assert "doctor" in refusal(cluster, URL)
    called = cluster.clean_up(URL)
    assert called.code == 0, called
    assert is_clean(cluster)


def test_plain_reads_are_stale_but_sequential_under_faults(cluster: Hosts) -> None:
    run = until_shown(
        lambda: cluster.test(URL, faults=["crash", "partition"], seconds=20, workload=READERS),
        lambda run: "stale-read" in run.anomalies,
    )
    assert run.verdict["judgement"] != "broken", run
    wait(cluster, "n1")
    assert is_clean(cluster)


def test_sasl_over_ipv6() -> None:
    with Hosts(1, ipv6=True) as hosts:
        module = "org.apache.zookeeper.server.auth.DigestLoginModule"
        jaas = hosts.write("jaas.conf", f'Server {{ {module} required user_app="secret"; }};')
        provider = "authProvider.1=org.apache.zookeeper.server.auth.SASLAuthenticationProvider"
        config = f"clientPort=2181\n{provider}\nsessionRequireClientSASLAuth=true"
        start(hosts, "n1", config, [f"-Djava.security.auth.login.config={jaas}"])
        wait(hosts, "n1")
        host = hosts.host("n1")
        assert len(passed(hosts.test(f"zookeeper://app:secret@{host}?sasl=DIGEST-MD5")).members) == 1
        assert "rejects the user or the password" in refusal(hosts, f"zookeeper://app:wrong@{host}?sasl=DIGEST-MD5")
        assert "Kerberos is not supported" in refusal(hosts, f"zookeeper://{host}")
        assert "sasl=DIGEST-MD5" in refusal(hosts, f"zookeeper://app:secret@{host}")


def test_tls_with_a_client_certificate_on_a_later_release() -> None:
    with Hosts(1) as hosts:
        store = hosts.write("store.pem", "".join(file.read_text() for file in hosts.certify("server", ["n1"])))
        certificate, key = hosts.certify("client")
        config = f"""
            secureClientPort=2281
            serverCnxnFactory=org.apache.zookeeper.server.NettyServerCnxnFactory
            ssl.keyStore.location={store}
            ssl.trustStore.location={hosts.dir / "ca.pem"}
        """
        start(hosts, "n1", config, classes=f"{installed('zookeeper@3.9.4')}/lib/*")
        hosts.wait_for_port("n1", 2281)
        tls: list[str | Path] = ["--tls-ca", "ca.pem", "--tls-cert", certificate, "--tls-key", key]
        run = passed(hosts.test("zookeeper://n1:2281", *tls, seconds=8, workload=PATIENT))
        assert run.verdict["system"]["version"] == "3.9.4"
        assert "certificate" in refusal(hosts, "zookeeper://n1:2281", *tls[:2]).lower()
        hosts.run(["sh", "-c", f"echo {hosts.ip('n1')} alias >> hosts"])
        assert "--tls-skip-hostname" in refusal(hosts, "zookeeper://alias:2281", *tls)
        passed(hosts.test("zookeeper://alias:2281", *tls, "--tls-skip-hostname", workload=PATIENT))


def test_a_release_is_run(tmp_path: Path) -> None:
    installed("zookeeper@3.9.4")
    words: list[str | Path] = ["--nodes", "1", "--nemesis", "none", "--time-limit", "2s", "--store", tmp_path]
    command = [QUORATE, "run", "--system", "zookeeper@3.9.4", *words]
    assert "linearizable so far" in subprocess.run(command, capture_output=True, text=True, check=False).stdout
    assert json.loads(next(tmp_path.glob("*/verdict.json")).read_text())["system"]["version"] == "3.9.4"
