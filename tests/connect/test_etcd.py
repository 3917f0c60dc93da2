"""etcd 3.7 with its default settings, and what holds for clusters of all systems."""

import itertools
import json
import signal
import subprocess
import sys

import pytest
from hosts import QUORATE, Hosts, installed, passes

USER = "etcd://app:secret@"
FORWARD = """
import asyncio, sys
async def copy(source, sink):
    while data := await source.read(65536):
        sink.write(data)
    sink.close()
async def serve(reader, writer):
    far = await asyncio.open_connection(sys.argv[1], 2379)
    await asyncio.gather(copy(reader, far[1]), copy(far[0], writer))
async def main():
    await (await asyncio.start_server(serve, port=4001)).serve_forever()
asyncio.run(main())
"""


def start(hosts, nodes, *options, scheme="http", port=2379):
    peers = ",".join(f"etcd-{node}=http://{hosts.host(node)}:{port + 1}" for node in nodes)
    for node in nodes:
        own, peer = f"{scheme}://{hosts.host(node)}:{port}", f"http://{hosts.host(node)}:{port + 1}"
        words = [installed("etcd@3.7") / "bin/etcd", "--name", f"etcd-{node}", "--data-dir", f"{node}/{port}"]
        words += ["--listen-client-urls", own, "--advertise-client-urls", own, "--listen-peer-urls", peer]
        hosts.start(node, [*words, "--initial-advertise-peer-urls", peer, "--initial-cluster", peers, *options])
    for node in nodes:
        hosts.wait_for_port(node, port)


def etcdctl(hosts, *words):
    return hosts.run(["etcdctl", "--endpoints", "n1:2379,n2:2379,n3:2379", "--user", "root:root", *words]).out


def keys(hosts):
    return etcdctl(hosts, "get", "", "--prefix", "--keys-only").split()


@pytest.fixture(scope="module")
def cluster():
    with Hosts(3) as hosts:
        start(hosts, hosts.nodes)
        admin = ["etcdctl", "--endpoints", "n1:2379"]
        hosts.until(lambda: hosts.run([*admin, "put", "other", "1"]))
        for words in [
            "user add root:root",
            "user grant-role root root",
            "user add app:secret",
            "role add app",
            "role grant-permission app --prefix readwrite quorate/",
            "user grant-role app app",
            "auth enable",
        ]:
            hosts.run([*admin, *words.split()])
        yield hosts


@pytest.fixture
def hosts(cluster):
    cluster.until(lambda: etcdctl(cluster, "endpoint", "health") is not None)
    return cluster


def test_one_address_leads_to_all_members(hosts):
    run = hosts.test(f"{USER}n2")
    assert run.code == 0, run
    assert run.members == ["etcd-n1", "etcd-n2", "etcd-n3"]
    assert (run.verdict["system"]["n"], run.verdict["system"]["version"][:4]) == (3, "3.7.")
    assert "system etcd 3.7." in run.text
    stored = (run.folder / "workload.toml").read_text()
    assert "rate = 100" in stored
    assert "secret" not in stored
    assert keys(hosts) == ["other"]


def test_it_is_linearizable_under_kills_and_partitions(hosts):
    run = passes(lambda: hosts.test(f"{USER}n1", faults=["crash", "partition"]))
    assert set(run.verdict["evidence"]["faults"]) == {"crash", "partition"}
    assert keys(hosts) == ["other"]


def test_explain_answers_for_the_nodes_that_are_up(hosts):
    assert hosts.explain(f"{USER}n1")["survives"] == {"reads": 1, "writes": 1}
    hosts.fault("kill", "n3")
    try:
        hosts.until(lambda: keys(hosts))
        answer = hosts.explain(f"{USER}n1")
        assert (answer["down"], answer["needed"]) == (["etcd-n3"], ["etcd-n1", "etcd-n2"])
        assert hosts.test(f"{USER}n1").verdict["system"]["left_out"] == {"etcd-n3": "down"}
    finally:
        hosts.fault("start", "n3")


def test_members_that_the_url_lacks_are_named(hosts):
    run = hosts.test(f"{USER}a=n1,b=n2")
    assert run.verdict["system"]["left_out"] == {"etcd-n3": "not in the URL"}
    assert "no fault reached: etcd-n3" in run.text
    assert hosts.test(f"{USER}a=n1,b=n2?members=all").verdict["system"]["n"] == 3
    assert hosts.test(f"{USER}n1?members=listed").verdict["system"]["n"] == 1


def test_a_wrong_password_is_refused(hosts):
    run = hosts.test("etcd://app:wrong@n1")
    assert (run.code, run.verdict) == (254, {})
    assert "authentication failed" in run.text


def test_a_killed_run_is_cleaned_up_in_the_background_or_by_doctor(hosts):
    script = f'echo $$; exec "$0" run --connect {USER}n1 --time-limit 1h --quiet'
    with subprocess.Popen(hosts.command(["sh", "-c", script, QUORATE]), stdout=subprocess.PIPE, text=True) as run:
        pid = run.stdout.readline().strip()
        hosts.until(lambda: len(keys(hosts)) > 1)
        assert "another run uses it" in hosts.test(f"{USER}n1").text
        hosts.run(["sh", "-c", f"kill -{int(signal.SIGKILL)} {pid}"])
    hosts.until(lambda: keys(hosts) == ["other"], 60)
    own = ["quorate/007", "quorate/1:name", "quorate/2fa/secret", "quorate/config"]
    for key in [*own, "quorate/1", "quorate/3"]:
        etcdctl(hosts, "put", key, "1")
    assert hosts.clean_up(f"{USER}n2").code == 0
    assert keys(hosts) == ["other", *own]
    etcdctl(hosts, "del", "--prefix", "quorate/")


def test_the_removal_goes_on_after_the_run_has_ended():
    with Hosts(1) as hosts:
        start(hosts, ["n1"])

        def count():
            return len(hosts.run(["etcdctl", "--endpoints", "n1:2379", "get", "quorate/", "--prefix"]).out)

        hosts.write("short.toml", '[clients]\ntime_limit = "8s"\nrestart_timeout = "1s"\nfinal_reads = false')
        words = [QUORATE, "run", "short.toml", "--connect", "etcd://n1"]
        with subprocess.Popen(hosts.command(words), stderr=subprocess.PIPE, text=True) as run:
            hosts.until(count)
            hosts.fault("kill", "n1")
            assert "repeated in the background" in run.stderr.read()
        hosts.fault("start", "n1")
        hosts.until(lambda: count() == 0, 60)


def test_urls_that_are_not_one_cluster_are_refused():
    with Hosts(2) as hosts:
        for node in hosts.nodes:
            start(hosts, [node])
        hosts.start("n2", [sys.executable, "-c", FORWARD, "n1"])
        hosts.wait_for_port("n2", 4001)
        for node in hosts.nodes:
            hosts.until(lambda node=node: hosts.explain(f"etcd://{node}"))
        for nodes, problem in [("n1,n2", "different clusters"), ("n1,n2:4001", "lead to the same node")]:
            run = hosts.test(f"etcd://{nodes}")
            assert (run.code, run.verdict) == (254, {})
            assert problem in run.text
        assert hosts.test("etcd://n2:4001").verdict["system"]["n"] == 1


def test_tls_with_a_client_certificate_over_ipv6():
    with Hosts(1, ipv6=True) as hosts:
        for port, names in [(2379, ["n1"]), (3379, [])]:
            certificate, key = hosts.certify(f"server{port}", names)
            tls = ["--cert-file", certificate, "--key-file", key, "--trusted-ca-file", "ca.pem", "--client-cert-auth"]
            start(hosts, ["n1"], *tls, scheme="https", port=port)
        certificate, key = hosts.certify("client")
        tls = ["--tls-ca", "ca.pem", "--tls-cert", certificate, "--tls-key", key]
        url = f"etcd://{hosts.host('n1')}"
        assert hosts.test(url, *tls).code == 0
        assert "--tls-skip-hostname" in hosts.test(f"{url}:3379", *tls).text
        assert hosts.test(f"{url}:3379", *tls, "--tls-skip-hostname").code == 0
        # Without the check of the name, the authority still counts.
        stranger = hosts.test(f"{url}:3379", "--tls-ca", certificate, *tls[2:], "--tls-skip-hostname")
        assert "the authority that has issued it" in stranger.text


def test_a_missing_gateway_is_named():
    with Hosts(1) as hosts:
        start(hosts, ["n1"], "--enable-grpc-gateway=false")
        run = hosts.test("etcd://n1")
        assert (run.code, run.verdict) == (254, {})
        assert "enable-grpc-gateway" in run.text


@pytest.mark.parametrize("selection", ["etcd@3.7", "etcd --program {}", "etcd --program {}/bin/etcd"])
def test_another_build_is_started_and_named(selection, tmp_path):
    words = ["run", "--system", *selection.format(installed("etcd@3.7")).split(), "--nemesis", "none"]
    done = subprocess.run([QUORATE, *words, "--time-limit", "2s"], cwd=tmp_path, capture_output=True, text=True)
    assert done.returncode == 0, done
    assert "etcd 3.7." in done.stdout
    assert '"etcd-version":"3.7.' in next(tmp_path.glob("store/*/log/n1.log")).read_text()


def test_faults_of_different_kinds_take_turns_unless_the_workload_lets_them_overlap(cluster):
    def most_at_once(workload):
        run = cluster.test(f"{USER}n1", faults=["kill", "pause", "partition"], workload=workload)
        assert run.verdict["verdict"] == "valid", run
        events = map(json.loads, (run.folder / "history.jsonl").read_text().splitlines())
        steps = [event["f"] for event in events if event["process"] == "nemesis"]
        begins = {"crash", "kill", "pause", "partition", "start-partition"}
        assert len(begins & set(steps)) == 3, steps
        return max(itertools.accumulate(1 if step in begins else -1 for step in steps))

    assert most_at_once("") == 1
    assert any(most_at_once("overlap = true") > 1 for _ in range(3))
