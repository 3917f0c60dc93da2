"""Patroni in a Compose file, with its own etcd, and behind HAProxy and PgBouncer."""

import itertools
import json
import subprocess
import time
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path

import pytest
from containers import Docker, program, python_with
from hosts import Called, Run

POSTGRESQL = sorted(Path("/usr/lib/postgresql").iterdir())[-1:]
SERVERS, STORES = ([f"{name}{number}" for number in (1, 2, 3)] for name in ("pg", "etcd"))
COMPOSE = ["--compose", "compose.yaml", "--connect", "postgresql://app@pg1,pg2,pg3/shop"]

USERS = """#!/bin/sh
psql "$1" -c 'CREATE USER app IN ROLE pg_monitor' -c 'CREATE DATABASE shop OWNER app'
"""
HAPROXY = """
resolvers engine
    parse-resolv-conf
    hold valid 1s
defaults
    mode tcp
    timeout connect 1s
    timeout client 30m
    timeout server 30m
listen primary
    bind :5000
    option httpchk GET /primary
    default-server inter 500ms fall 2 rise 1 on-marked-down shutdown-sessions resolvers engine init-addr none
""" + "".join(f"    server {name} {name}:5432 check port 8008\n" for name in SERVERS)
PGBOUNCER = """
[databases]
* = host=127.0.0.1 port=5000
[pgbouncer]
listen_addr = *
listen_port = {}
unix_socket_dir =
auth_type = trust
auth_file = /users
pool_mode = transaction
default_pool_size = 3
ignore_startup_parameters = {}
"""
# It writes to each server that is the primary, and prints when that succeeded.
CLIENT = """
import sys, threading, time, psycopg2

def write(port):
    while True:
        try:
            with psycopg2.connect(host="127.0.0.1", port=port, user="app", dbname="shop", connect_timeout=2) as link:
                link.autocommit = True
                while True:
                    link.cursor().execute("INSERT INTO own VALUES (1); COMMIT")
                    sys.stdout.write(f"{time.time()}\\n")
                    time.sleep(0.05)
        except psycopg2.Error:
            time.sleep(0.05)

for port in (5441, 5442, 5443):
    threading.Thread(target=write, args=[port], daemon=True).start()
sys.stdin.read()
"""


def server(name: str) -> dict:
    dynamic = {"ttl": 20, "loop_wait": 2, "retry_timeout": 8, "postgresql": {"use_pg_rewind": True}}
    logins = {"superuser": {"username": "postgres"}, "replication": {"username": "replicator"}}
    settings = {
        "scope": "shop",
        "name": name,
        "restapi": {"listen": "0.0.0.0:8008", "connect_address": f"{name}:8008"},
        "etcd3": {"hosts": [f"{store}:2379" for store in STORES]},
        "bootstrap": {"dcs": dynamic, "initdb": ["data-checksums"], "post_bootstrap": "/create-users"},
        "postgresql": {
            "listen": "0.0.0.0:5432",
            "connect_address": f"{name}:5432",
            "data_dir": "/data/pg",
            "authentication": logins,
            "basebackup": {"checkpoint": "fast"},
            "parameters": {"unix_socket_directories": "/tmp", "shared_buffers": "32MB"},
            "pg_hba": ["local all all trust", "host all all all trust", "host replication all all trust"],
        },
    }
    return {
        "image": "localhost/patroni",
        "container_name": name,
        "user": "nobody",
        "restart": "unless-stopped",
        "ports": [f"544{name[-1]}:5432", f"{8007 + int(name[-1])}:8008"],
        "environment": {"PATRONI_CONFIGURATION": json.dumps(settings)},
        "command": "python3 -m patroni",
    }


def store(name: str) -> dict:
    members = ",".join(f"{other}=http://{other}:2380" for other in STORES)
    command = f"etcd --name {name} --initial-cluster {members} --initial-advertise-peer-urls http://{name}:2380"
    command += " --listen-peer-urls http://0.0.0.0:2380 --listen-client-urls http://0.0.0.0:2379"
    command += f" --advertise-client-urls http://{name}:2379"
    return {"image": "localhost/patroni", "container_name": name, "command": command}


class Patroni(Docker):
    def sql(self, statement: str, port: int = 5000) -> str:
        words = [POSTGRESQL[0] / "bin/psql", "-XAtq", "-h", "127.0.0.1", "-p", port, "-U", "app", "shop"]
        return self.run(["timeout", "5", *words, "-c", statement]).out.strip()

    def api(self, path: str, *options: str) -> dict:
        return json.loads(self.run(["curl", "-sf", "-m", "5", *options, f"http://127.0.0.1:8008{path}"]).out)

    def roles(self) -> dict[str, str]:
        members = self.api("/cluster")["members"]
        return {member["name"]: member["role"] for member in members if member["state"] in ("running", "streaming")}

    def set_mode(self, mode: str, *, is_strict: bool = False) -> dict[str, str]:
        """Returns the roles, once all members have taken theirs."""
        settings = json.dumps({"synchronous_mode": mode, "synchronous_mode_strict": is_strict})
        self.until(lambda: self.api("/config", "-X", "PATCH", "-d", settings))
        standbys = {"off": ["replica"] * 2, "on": ["replica", "sync_standby"], "quorum": ["quorum_standby"] * 2}

        def is_settled() -> bool:
            before = self.roles()
            self.sql("CREATE TABLE IF NOT EXISTS own (value int)")
            # Two of Patroni's rounds.
            time.sleep(5)
            return self.roles() == before and sorted(before.values()) == ["leader", *standbys[mode]]

        self.until(is_settled)
        return self.roles()

    def writes_within(self, seconds: int) -> bool:
        try:
            self.until(lambda: self.sql("INSERT INTO own VALUES (1) RETURNING 1"), seconds)
        except AssertionError:
            return False
        return True


@pytest.fixture(scope="module")
def host() -> Iterator[Patroni]:
    with Patroni() as host:
        shared = Path("/usr/share/postgresql") / POSTGRESQL[0].name
        paths = [*python_with("patroni"), *POSTGRESQL, shared, Path("/usr/share/zoneinfo")]
        files = {"create-users": USERS, "haproxy.cfg": HAPROXY, "users": '"app" ""\n'}
        files |= {"refusing.ini": PGBOUNCER.format(6432, ""), "dropping.ini": PGBOUNCER.format(6433, "options")}
        host.build("localhost/patroni", [*paths, *map(program, ["etcd", "haproxy", "pgbouncer"])], files)
        proxy = {
            "image": "localhost/patroni",
            "user": "nobody",
            "ports": [f"{port}:{port}" for port in (5000, 6432, 6433)],
            "command": ["sh", "-c", "pgbouncer /refusing.ini & pgbouncer /dropping.ini & exec haproxy -f /haproxy.cfg"],
        }
        host.describe(
            {name: store(name) for name in STORES} | {name: server(name) for name in SERVERS} | {"proxy": proxy}
        )
        host.compose("up", "-d")
        yield host


def watched(host: Patroni, *options: str) -> Run:
    """A run with a failover, whose outages of writes are those that an independent client has seen."""
    python = python_with("patroni")[0] / "bin/python3"
    with (host.dir / "successes").open("w") as out:
        client = subprocess.Popen(host.command([python, "-c", CLIENT]), stdin=subprocess.PIPE, stdout=out)
        run = host.judged(*COMPOSE, "--nemesis", "partition,kill", "--expect", "durable", *options)
        client.communicate()
    assert run.verdict["leader"]["changes"] > 0, run
    times = sorted(map(float, (host.dir / "successes").read_text().split()))
    seen = [later - earlier for earlier, later in itertools.pairwise(times)]
    outages = [cost["writes"] for cost in run.verdict["fault_costs"] if cost["writes"]]
    reported = [(outage["to_ns"] - outage["from_ns"]) / 1e9 for outage in outages if outage["has_ended"]]
    print("reported", reported, "seen", [gap for gap in seen if gap > 0.5])
    assert max(reported) > 5, run
    # The client goes on through the kills after the last operation, so it sees further outages.
    rest = iter(seen)
    assert all(any(abs(gap - length) <= 1 for gap in rest) for length in reported), run
    assert abs(next(gap for gap in seen if gap > 5) - next(length for length in reported if length > 5)) <= 1
    return run


def test_the_asynchronous_cluster_loses_writes(host: Patroni) -> None:
    host.set_mode("off")
    run = watched(host)
    assert run.code == 1 and "Not durable" in run.text, run
    assert sum(cost["lost_writes"] or 0 for cost in run.verdict["fault_costs"] if cost["kind"] == "partition") > 0, run


def test_the_strict_synchronous_cluster_keeps_its_writes(host: Patroni) -> None:
    host.set_mode("on", is_strict=True)
    run = watched(host, "--max-downtime", "60s")
    assert run.code == 0, run


def test_a_failover_through_haproxy_fails_a_low_limit_of_downtime(host: Patroni) -> None:
    host.set_mode("quorum", is_strict=True)
    url = COMPOSE[-1] + "?via=127.0.0.1:5000"
    run = host.judged(*COMPOSE[:-1], url, "--nemesis", "partition", "--expect", "durable", "--max-downtime", "5s")
    assert run.code == 1 and "Too much downtime: no write succeeded" in run.text, run


def test_a_wrong_option_is_refused_before_the_run(host: Patroni) -> None:
    host.set_mode("off")
    for option, problem in [
        ("via=127.0.0.1:5999", "the proxy in via=127.0.0.1:5999: Connection refused"),
        ("via=127.0.0.1:6432&options=-cwork_mem%3D8MB", "a pooler does not pass `options` on"),
        ("patroni_port=abc", "found patroni_port=abc"),
    ]:
        called = host.quorate("run", *COMPOSE[:-1], f"{COMPOSE[-1]}?{option}")
        assert called.code == 254 and problem in called.text, called


@pytest.mark.parametrize("port", [6432, 6433])
def test_runs_through_pgbouncer_have_their_settings_and_leave_none(host: Patroni, port: int) -> None:
    host.set_mode("off")
    # The table notes the settings with which each row was written.
    host.sql("DROP TABLE IF EXISTS seen; CREATE TABLE seen (commit text, isolation text)")
    note = (
        "INSERT INTO seen VALUES (current_setting(''synchronous_commit''), current_setting(''transaction_isolation''))"
    )
    host.sql(f"CREATE OR REPLACE FUNCTION note() RETURNS int LANGUAGE sql AS '{note} RETURNING 1'")
    create = "CREATE TABLE quorate_registers (key int PRIMARY KEY, value bigint NOT NULL, noted int DEFAULT note())"
    for number, more in enumerate(["", "isolation = 'serializable'\n[clients]\nobject = 'rw-register'"]):
        file = host.write("pooled.toml", f"[sql]\ncreate = '{create}'\n[system]\nwrite = 'local'\n{more}")
        url = f"postgresql://app@127.0.0.1:{port}/shop?members=listed"
        run = host.judged(file, "--connect", url, "--time-limit", "5s", "--expect", "promise")
        assert run.code == 0 and "unknown-error" not in run.text, run
        assert run.verdict["durability"]["promise"] == "not-guaranteed", run
        isolation = ["read committed", "serializable"][number]
        assert (
            host.sql("WITH gone AS (DELETE FROM seen RETURNING *) SELECT DISTINCT * FROM gone") == f"local|{isolation}"
        )
    left = "SELECT current_setting('synchronous_commit'), current_setting('transaction_isolation'), count(*)"
    assert {host.sql(f"{left} FROM pg_prepared_statements", port) for _ in range(10)} == {"on|read committed|0"}


def test_one_standby_leads_to_the_whole_cluster(host: Patroni) -> None:
    standby = next(name for name, role in host.set_mode("on").items() if role == "replica")
    address = "{{range .NetworkSettings.Networks}}{{.IPAddress}}{{end}}"
    names = "".join(f"{host.run(['docker', 'inspect', '-f', address, name]).out.strip()} {name}\n" for name in SERVERS)
    hosts = (host.dir / "hosts").read_text()
    host.write("hosts", hosts + names)
    try:
        called = host.quorate("explain", "--connect", f"postgresql://app@{standby}/shop", "--down", ",".join(SERVERS))
    finally:
        host.write("hosts", hosts)
    assert called.code == 0 and "3 nodes" in called.text and "No primary" not in called.text, called


@pytest.mark.parametrize(
    ("mode", "is_strict"), [("off", False), ("on", False), ("on", True), ("quorum", False), ("quorum", True)]
)
def test_explain_knows_after_which_failures_writes_go_on(host: Patroni, mode: str, is_strict: bool) -> None:
    # Places among the members, which are ordered from the leader to the last standby.
    for down in [[0], [1], [0, 1], [0, 2], [1, 2], [3], [3, 4]]:
        roles = host.set_mode(mode, is_strict=is_strict)
        members = sorted(roles, key=lambda name: (roles[name] != "leader", roles[name] == "replica")) + STORES
        names = [members[place] for place in down]
        options = ["--down", ",".join(names), "--failures", "0", "--may-lose-writes"]
        called = host.quorate("explain", *COMPOSE, *options)
        assert called.code in (0, 1), called
        host.run(["docker", "kill", *names])
        # A primary without etcd goes on until it has retried, and then needs time to stop. Its lock lasts 20 s.
        host.run(["sleep", "35" if down == [3, 4] else "3"])
        works = host.writes_within(40)
        host.run(["docker", "start", *names])
        assert works == (called.code == 0), (names, roles, called)


def gate(host: Patroni, *options: str) -> Called:
    called = host.quorate("explain", *COMPOSE, "--may-lose-writes", *options)
    print(called)
    return called


@contextmanager
def stopped(host: Patroni, *names: str) -> Iterator[None]:
    host.engine("stop", *names)
    try:
        yield
    finally:
        host.engine("start", *names)


def test_stopped_members_still_count(host: Patroni) -> None:
    standby = next(name for name, role in host.set_mode("off").items() if role == "replica")
    assert gate(host, "--failures=1").code == 0
    for name in ("etcd3", standby):
        with stopped(host, name):
            members = json.loads(gate(host, "--json").out)["members"]
            assert {one["name"]: one["down"] for one in members} == {one: one == name for one in SERVERS + STORES}
            assert gate(host, "--failures=0", "--down", name).code == 0
            if name in STORES:
                assert gate(host, "--failures=1").code == 1
                assert host.quorate("explain", *COMPOSE, "--restart").code == 1
        host.set_mode("off")


def test_a_replica_on_an_old_timeline_counts_as_down(host: Patroni) -> None:
    roles = host.set_mode("off")
    leader, successor, behind = sorted(roles, key=roles.get)
    pid = host.engine("inspect", "-f", "{{.State.Pid}}", behind).strip()
    nft = ["nsenter", "-n", "-t", pid, "nft"]
    rule = "oifname != lo tcp dport 5432 reject with tcp reset"
    host.run([*nft, f"table inet test {{ chain out {{ type filter hook output priority 0; {rule}; }}; }}"])
    try:
        switch = json.dumps({"leader": leader, "candidate": successor})
        host.run(["curl", "-s", "-d", switch, "http://127.0.0.1:8008/switchover"])
        host.until(lambda: f"{behind} counts as down, since it is on timeline" in gate(host).text)
        assert gate(host, "--failures=0", "--down", f"{leader},{successor}").code == 1
    finally:
        host.run([*nft, "delete table inet test"])


def test_a_standby_cluster_takes_no_writes_and_does_not_lead_to_its_source(host: Patroni) -> None:
    leader = next(name for name, role in host.set_mode("off").items() if role == "leader")
    address = host.engine("inspect", "-f", "{{range .NetworkSettings.Networks}}{{.IPAddress}}{{end}}", leader).strip()
    copy = server("pg4")
    settings = json.loads(copy["environment"]["PATRONI_CONFIGURATION"]) | {"scope": "copy"}
    settings["bootstrap"] = {"dcs": {"loop_wait": 2, "standby_cluster": {"host": address, "port": 5432}}}
    copy["environment"]["PATRONI_CONFIGURATION"] = json.dumps(settings)
    host.write("copy.yaml", json.dumps({"name": "demo", "services": {"pg4": copy}}))
    host.compose("up", "-d", file="copy.yaml")
    try:
        host.until(lambda: host.sql("SELECT status FROM pg_stat_wal_receiver", 5444) == "streaming")
        host.until(lambda: host.run(["curl", "-sf", "http://127.0.0.1:8011/standby-leader"]))
        where = ["--compose", "copy.yaml", "--connect", "postgresql://app@pg4/shop"]
        called = host.quorate("explain", *where, "--failures=0", "--may-lose-writes")
        print(called)
        assert called.code == 1 and "standby cluster" in called.text, called
        run = host.judged(*where, "--time-limit=2s")
        assert run.code == 254 and "accept no writes" in run.text, run
    finally:
        host.engine("rm", "--force", "pg4")
