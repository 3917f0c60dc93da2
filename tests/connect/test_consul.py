"""Consul with its default settings, and a token that may only write the test data."""

import json
import os

import pytest
from hosts import Hosts, installed, passes

ROOT = "11111111-1111-1111-1111-111111111111"


def start(hosts, node, **settings):
    settings |= {"node_name": f"consul-{node}", "data_dir": f"{node}/data", "disable_update_check": True}
    settings |= {"bind_addr": hosts.ip(node), "client_addr": hosts.ip(node), "disable_host_node_id": True}
    file = hosts.write(f"{node}.json", json.dumps(settings))
    hosts.start(node, [installed("consul@1") / "bin/consul", "agent", "-config-file", file])


def consul(hosts, command, *words):
    env = {"CONSUL_HTTP_ADDR": "n1:8500", "CONSUL_HTTP_TOKEN": ROOT}
    return hosts.run([installed("consul@1") / "bin/consul", *command.split(), *words], env=env).out


def token(hosts, name, rules):
    # A new server refuses policies until it has left the legacy mode of ACLs.
    hosts.until(lambda: consul(hosts, "acl policy create -name", name, "-rules", rules))
    secret = f"{os.urandom(4).hex()}-1111-1111-1111-111111111111"
    consul(hosts, "acl token create -policy-name", name, "-secret", secret)
    return secret


@pytest.fixture(scope="module")
def cluster():
    with Hosts(4) as hosts:
        acl = {"enabled": True, "default_policy": "deny", "tokens": {"master": ROOT, "agent": ROOT}}
        shared = {"acl": acl, "primary_datacenter": "dc1", "retry_join": ["n1", "n2", "n3"], "retry_interval": "2s"}
        for node in hosts.nodes[:3]:
            start(hosts, node, server=True, bootstrap_expect=3, **shared)
        start(hosts, "n4", **shared)
        hosts.until(lambda: consul(hosts, "kv put other 1"))
        hosts.until(lambda: consul(hosts, "members").count("alive") == 4)
        write = 'key_prefix "quorate/" { policy = "write" }'
        read = 'agent_prefix "" { policy = "read" } node_prefix "" { policy = "read" } operator = "read"'
        yield hosts, token(hosts, "app", write), token(hosts, "monitor", read)


def test_doctor_keeps_the_keys_of_the_user(cluster):
    hosts, app, _ = cluster
    for key in ("1", "2fa"):
        consul(hosts, f"kv put quorate/{key} mine")
    hosts.clean_up(f"consul://{app}@n2")
    assert consul(hosts, "kv get -keys quorate/").split() == ["quorate/2fa"]
    consul(hosts, "kv delete quorate/2fa")


def test_a_token_without_other_rights_finds_and_tests_all_servers(cluster):
    hosts, app, _ = cluster
    url = f"consul://{app}@n2"
    run = passes(lambda: hosts.test(url, "--read", "consistent", faults=["crash", "partition"], seconds=45))
    assert run.members == [hosts.ip(node) for node in hosts.nodes[:3]]
    assert "lacks agent:read" in run.text
    assert app not in run.text + (run.folder / "workload.toml").read_text()
    assert consul(hosts, "kv get -keys").split() == ["other"]


def test_an_agent_is_not_counted_as_a_server(cluster):
    hosts, _, monitor = cluster
    env = {"CONSUL_HTTP_TOKEN": monitor}
    hosts.until(lambda: not hosts.explain("consul://n4", env=env)["down"])
    answer = hosts.explain("consul://n4", env=env)
    assert [member["name"] for member in answer["members"]] == ["consul-n1", "consul-n2", "consul-n3"]
    assert answer["product"].startswith("Consul 1.")
    hosts.fault("kill", "n3")
    hosts.until(lambda: hosts.explain("consul://n1", env=env)["down"] == ["consul-n3"])
    hosts.fault("start", "n3")


def test_an_unknown_token_is_refused(cluster):
    run = cluster[0].test("consul://22222222-1111-1111-1111-111111111111@n1")
    assert (run.code, run.verdict) == (254, {})
    assert "ACL not found" in run.text


def test_tls_with_a_client_certificate_over_ipv6():
    with Hosts(1, ipv6=True) as hosts:
        (certificate, key), client = hosts.certify("server", ["n1"]), hosts.certify("client")
        files = {"ca_file": "ca.pem", "cert_file": str(certificate), "key_file": str(key)}
        start(hosts, "n1", server=True, bootstrap=True, ports={"https": 8501}, verify_incoming_https=True, **files)
        tls = ["--tls-ca", "ca.pem", "--tls-cert", client[0], "--tls-key", client[1]]
        url = f"consul://{hosts.host('n1')}:8501"
        runs = []

        def has_started():
            runs.append(hosts.test(url, *tls, "--read", "consistent"))
            return runs[-1].verdict

        # The run is refused until the server has elected itself.
        hosts.until(has_started)
        assert runs[-1].code == 0, runs[-1]
