"""PostgreSQL 18 with its default settings, and a user who only owns the database `shop`."""

import json
import subprocess
from collections.abc import Iterator
from contextlib import contextmanager
from functools import cache
from pathlib import Path
from typing import Any

import pytest
from hosts import QUORATE, Called, Hosts, Run, installed, passes, until_shown

PASSWORD = "correct horse"
LOGIN = {"PGPASSWORD": PASSWORD}
ACCESS = """
host all postgres all trust
host replication postgres all trust
host all trusted all trust
host all plain all password
host all old all md5
hostssl all certified all cert
host all kerberos all gss
hostnossl all unencrypted all trust
host all app,watcher all scram-sha-256
"""
USERS = f"""
CREATE USER app PASSWORD '{PASSWORD}';
CREATE DATABASE shop OWNER app;
CREATE USER watcher PASSWORD '{PASSWORD}' IN ROLE app, pg_monitor;
CREATE USER trusted IN ROLE app;
CREATE USER plain PASSWORD '{PASSWORD}' IN ROLE app;
CREATE USER certified IN ROLE app;
CREATE USER unencrypted IN ROLE app;
SET password_encryption = md5;
CREATE USER old PASSWORD '{PASSWORD}' IN ROLE app;
"""
TABLE = "CREATE TABLE quorate_registers (key int PRIMARY KEY, value bigint NOT NULL)"
ONE, WATCHED, LISTED = (f"postgresql://{rest}/shop" for rest in ("app@n1", "watcher@n1", "app@n1,n2,n3"))


@cache
def programs() -> Path:
    return installed("postgresql@18") / "bin"


def sql(hosts: Hosts, statements: str, node: str = "n1", database: str = "postgres") -> str:
    words = [programs() / "psql", "-XAtq", "-v", "ON_ERROR_STOP=1", "-h", node, "-U", "postgres", database]
    return hosts.run(words, stdin=statements).out.strip()


def serve(hosts: Hosts, node: str, *settings: str) -> None:
    settings = ("listen_addresses=*", "unix_socket_directories=", f"hba_file={hosts.dir}/hba", *settings)
    options = [f"--{setting}" for setting in (*settings, "dynamic_shared_memory_type=mmap")]
    hosts.start(node, [programs() / "postgres", "-D", f"{node}/data", *options], user="nobody")


def start_primary(hosts: Hosts, node: str, *settings: str) -> None:
    hosts.write("hba", ACCESS)
    hosts.run([programs() / "initdb", "-U", "postgres", "--no-sync", f"{node}/data"], node=node, user="nobody")
    serve(hosts, node, *settings)
    hosts.until(lambda: sql(hosts, "SELECT 1", node))
    sql(hosts, USERS, node)


def start_standby(hosts: Hosts, node: str, source: str, name: str = "") -> None:
    source = f"host={source} user=postgres" + (f" application_name={name}" if name else "")
    copy = [programs() / "pg_basebackup", "-d", source, "-RN", "-c", "fast", "-D", f"{node}/data"]
    hosts.run(copy, node=node, user="nobody")
    serve(hosts, node)


def wait_for_standbys(hosts: Hosts, count: int, node: str = "n1") -> None:
    query = "SELECT count(*) FROM pg_stat_replication WHERE state = 'streaming'"
    hosts.until(lambda: sql(hosts, query, node) == str(count))


def configure(hosts: Hosts, name: str, value: str) -> None:
    sql(hosts, f"ALTER SYSTEM SET {name} = '{value}'; SELECT pg_reload_conf()")
    hosts.until(lambda: sql(hosts, f"SHOW {name}") == value)


@contextmanager
def setting(hosts: Hosts, name: str, value: str) -> Iterator[None]:
    before = sql(hosts, f"SHOW {name}")
    configure(hosts, name, value)
    try:
        yield
    finally:
        configure(hosts, name, before)


@contextmanager
def killed(hosts: Hosts, *nodes: str) -> Iterator[None]:
    for node in nodes:
        hosts.fault("kill", node)
    try:
        if "n1" not in nodes:
            wait_for_standbys(hosts, 2 - len(nodes))
        yield
    finally:
        for node in nodes:
            hosts.fault("start", node)
        wait_for_standbys(hosts, 2)


def is_clean(hosts: Hosts, node: str = "n1") -> bool:
    return sql(hosts, "SELECT count(*) FROM pg_class WHERE relname LIKE 'quorate%'", node, "shop") == "0"


def states(described: Any) -> dict[str, str]:
    """The role of each member in a verdict or an explanation, unless it is down."""
    return {one["name"]: "down" if one["down"] else one["roles"][0] for one in described["members"]}


def outcomes(run: Run, function: str) -> set[tuple[str, str]]:
    """How the operations of a kind ended, each with its error."""
    events = map(json.loads, (run.folder / "history.jsonl").read_text().splitlines())
    ends = (event for event in events if event["f"] == function and event["type"] != "invoke")
    return {(event["type"], event.get("error", "")) for event in ends}


def assert_refused(called: Called, problem: str) -> None:
    assert called.code == 254, called
    assert problem in called.text, called


def assert_kept(run: Run, condition: str = "linearizable") -> None:
    assert run.verdict.get("judgement") in ("kept", "not-shown"), run
    assert run.verdict["promise"]["condition"] == condition, run
    assert any(counts["ok"] for counts in run.verdict["evidence"]["outcomes"].values()), run


def own_sql(**statements: str) -> str:
    return "[sql]\n" + "".join(f"{name} = {json.dumps(text)}\n" for name, text in statements.items())


@pytest.fixture(scope="module")
def cluster() -> Iterator[Hosts]:
    """A primary whose commits wait for one of the standbys `east` and `west`."""
    with Hosts(3) as hosts:
        start_primary(hosts, "n1")
        start_standby(hosts, "n2", "n1", "east")
        start_standby(hosts, "n3", "n1", "west")
        wait_for_standbys(hosts, 2)
        configure(hosts, "synchronous_standby_names", "ANY 1 (east, west)")
        yield hosts


@pytest.fixture(scope="module")
def single() -> Iterator[Hosts]:
    """A server with IPv6 and optional TLS. Its certificate does not name its second address."""
    with Hosts(1, ipv6=True) as hosts:
        certificate, key = hosts.certify("server", ["n1"])
        hosts.certify("certified")
        hosts.run(["chown", "nobody", key])
        hosts.run(["ip", "address", "add", "fd00:91::9/64", "nodad", "dev", "eth0"], node="n1")
        files = [f"ssl_cert_file={certificate}", f"ssl_key_file={key}", f"ssl_ca_file={hosts.dir}/ca.pem"]
        start_primary(hosts, "n1", "ssl=on", *files)
        yield hosts


def test_one_address_leads_to_all_members(cluster):
    run = cluster.test(WATCHED, env=LOGIN)
    assert_kept(run)
    system = run.verdict["system"]
    assert (system["product"], system["version"][:3], system["n"]) == ("PostgreSQL", "18.", 3)
    assert states(system) == {"n1": "primary", "east": "voter", "west": "voter"}
    assert system["settings"]["synchronous_standby_names"] == "ANY 1 (east, west)"
    assert "public.quorate_registers in the database shop" in system["replication"]
    from_standby = cluster.explain("postgresql://watcher@n3/shop", env=LOGIN)
    assert states(from_standby) == states(system)
    assert is_clean(cluster)


def test_an_ordinary_user_sees_the_standbys_but_not_their_addresses(cluster):
    system = cluster.test(ONE, env=LOGIN).verdict["system"]
    assert system["left_out"] == {"east": "its address is unknown", "west": "its address is unknown"}
    assert "GRANT pg_monitor TO app" in system["notes"][0]
    answer = cluster.explain(LISTED, "--set", "no-failover=off", env=LOGIN)
    assert states(answer) == {"n1": "primary", "n2": "voter", "n3": "voter"}
    assert (answer["survives"]["writes"], answer["keeps_acknowledged_writes"]) == (1, True)


def test_explain_knows_the_standbys_that_are_down(cluster):
    def state(url):
        answer = cluster.explain(url, env=LOGIN)
        return answer["n"], answer["down"], answer["now"]["writes"]

    assert state(ONE) == (3, [], True)
    with killed(cluster, "n3"):
        assert state(ONE) == state(WATCHED) == (3, ["west"], True)
        assert state(LISTED) == (3, ["n3"], True)


def test_commits_that_would_wait_forever_are_refused(cluster):
    with killed(cluster, "n2", "n3"):
        assert not cluster.explain(ONE, env=LOGIN)["now"]["writes"]
        assert_refused(cluster.test(ONE, env=LOGIN), "commits would wait forever")
        assert_kept(cluster.test(ONE, "--write", "local", env=LOGIN))
        assert is_clean(cluster)


def test_explain_knows_that_the_primary_is_down(cluster):
    with killed(cluster, "n1"):
        for url, members in [("postgresql://watcher@n2/shop", 2), (LISTED, 3)]:
            cluster.until(lambda url=url: cluster.explain(url, env=LOGIN)["down"] == ["n1"], 30)
            answer = cluster.explain(url, env=LOGIN)
            assert (answer["n"], answer["now"]["writes"]) == (members, False)
            assert any("settings of a standby" in note for note in answer["notes"])


def test_the_primary_is_linearizable_under_faults(cluster):
    def attempt():
        return cluster.test(WATCHED, faults=["crash", "partition"], env=LOGIN)

    assert_kept(passes(attempt))
    wait_for_standbys(cluster, 2)
    assert all(is_clean(cluster, node) for node in cluster.nodes)


def test_standbys_have_stale_reads(cluster):
    def attempt():
        return cluster.test(LISTED, "--read", "any", faults=["partition"], seconds=15, env=LOGIN)

    run = until_shown(attempt, lambda run: run.anomalies)
    assert run.verdict["promise"]["condition"] == "eventual"
    wait_for_standbys(cluster, 2)


def test_the_guarantee_follows_the_settings(cluster):
    with setting(cluster, "synchronous_standby_names", ""):
        assert not cluster.explain(ONE, "--set", "no-failover=off", env=LOGIN)["keeps_acknowledged_writes"]
        assert "commits wait for none" in cluster.test(ONE, env=LOGIN).verdict["promise"]["reason"]
        assert_refused(cluster.test(ONE, "--write", "remote_apply", env=LOGIN), "has no effect")
    with setting(cluster, "synchronous_commit", "off"):
        run = cluster.test(ONE, env=LOGIN)
        assert_kept(run, "eventual")
        assert run.verdict["system"]["write"] == "off"
    # The session that discovers the cluster stands in for that of the tool.
    run = cluster.test(f"{ONE}?application_name=Patroni", env=LOGIN)
    assert_kept(run, "eventual")
    assert run.verdict["promise"]["because"] == "Patroni may promote a standby"


def test_doctor_removes_the_table_through_a_standby(cluster):
    sql(cluster, f"SET ROLE app; {TABLE}", database="shop")
    assert_refused(cluster.test(ONE, env=LOGIN), "quorate doctor --connect")
    called = cluster.clean_up("postgresql://watcher@n2/shop", env=LOGIN)
    assert called.code == 0, called
    assert all(is_clean(cluster, node) for node in cluster.nodes)


def test_a_standby_alone_is_refused(cluster):
    assert_refused(cluster.test("postgresql://app@n2/shop", env=LOGIN), "expected the primary in the URL")


def test_a_server_without_tls_is_refused(cluster):
    cluster.certify("unused")
    assert_refused(cluster.test(ONE, "--tls-ca", "ca.pem", env=LOGIN), "the server has no TLS")


def test_standbys_without_names_may_feed_each_other():
    with Hosts(3) as hosts:
        start_primary(hosts, "n1")
        start_standby(hosts, "n2", "n1")
        wait_for_standbys(hosts, 1)
        start_standby(hosts, "n3", "n2")
        wait_for_standbys(hosts, 1, "n2")
        for url in [WATCHED, "postgresql://watcher@n3/shop", LISTED]:
            answer = hosts.explain(url, env=LOGIN)
            assert list(states(answer).values()) == ["primary", "voter", "voter"], answer["members"]
            assert answer["members"][0]["name"] == "n1"
        sql(hosts, "SELECT pg_promote()", "n3")
        assert_refused(hosts.test(LISTED, env=LOGIN), "are both primaries")
        hosts.fault("kill", "n3")
        hosts.run(["rm", "-r", "n3/data"])
        start_primary(hosts, "n3")
        assert_refused(hosts.test(LISTED, env=LOGIN), "belong to different clusters")


def test_two_addresses_of_one_server_are_refused(single):
    run = single.test("postgresql://trusted@a=n1,b=[fd00:91::9]/shop")
    assert_refused(run, "lead to the same node")


@pytest.mark.parametrize("user", ["trusted", "plain", "old", "app", "unencrypted"])
def test_logins(single, user):
    run = single.test(f"postgres://{single.host('n1')}", env={**LOGIN, "PGUSER": user, "PGDATABASE": "shop"})
    assert_kept(run)
    assert is_clean(single)


@pytest.mark.parametrize(
    ("query", "env", "is_encrypted"),
    [
        ("", {}, True),
        ("?sslmode=prefer", {}, True),
        ("?sslmode=allow", {}, True),
        ("?sslmode=disable", {}, False),
        ("", {"PGSSLMODE": "disable"}, False),
        ("?ssl=true", {"PGSSLMODE": "disable", "PGSSLROOTCERT": "ca.pem"}, True),
    ],
)
def test_a_plain_url_gets_tls_if_the_server_has_it(single, query, env, is_encrypted):
    check = f"SELECT 1 / (ssl = {is_encrypted})::int FROM pg_stat_ssl WHERE pid = pg_backend_pid()"
    assert_kept(single.test(f"postgresql://plain@n1/shop{query}", workload=own_sql(session=check), env=LOGIN | env))


def test_a_plain_password_only_goes_without_tls_if_that_is_turned_off(cluster):
    url = "postgresql://plain@n1/shop?members=listed"
    for query in ["", "&sslmode=prefer", "&sslmode=allow"]:
        assert_refused(cluster.test(url + query, env=LOGIN), "the password was not sent")
    assert_kept(cluster.test(f"{url}&sslmode=disable", env=LOGIN))


def test_the_authorities_of_libpq_are_trusted_and_no_others(single):
    url = "postgresql://app@[fd00:91::9]/shop?sslmode=verify-ca"
    single.write("home/.postgresql/root.crt", (single.dir / "ca.pem").read_text())
    assert_kept(single.test(url, env={**LOGIN, "HOME": str(single.dir / "home")}))
    assert_refused(single.test(url, env={**LOGIN, "HOME": str(single.dir)}), "--tls-ca")


def test_tls(single):
    url = "postgresql://certified@n1/shop"
    files = {"PGSSLROOTCERT": "ca.pem", "PGSSLCERT": "certified.pem", "PGSSLKEY": "certified.key"}
    assert_kept(single.test(url, env={"PGSSLMODE": "verify-full", **files}))
    assert_refused(single.test(url), "requires a valid client certificate")
    assert_refused(single.test(url, "--tls-ca", "ca.pem"), "requires a valid client certificate")
    unnamed = ("postgresql://app@[fd00:91::9]/shop", "--tls-ca", "ca.pem")
    assert_refused(single.test(*unnamed, env=LOGIN), "--tls-skip-hostname")
    assert_kept(single.test(*unnamed, "--tls-skip-hostname", env=LOGIN))
    assert is_clean(single)


@pytest.mark.parametrize(
    ("url", "problem"),
    [
        ("app:wrong@n1/shop", "28P01 password authentication failed"),
        ("app@n1/shop", "the server requires a password"),
        ("kerberos@n1/shop", "GSSAPI"),
        ("trusted@n1/missing", 'database "missing" does not exist'),
        ("trusted@n1", "GRANT CREATE ON SCHEMA public TO trusted"),
        ("trusted@n1/shop?search_path=missing", "the search_path has no schema"),
        ("trusted@n1/shop?options=-c%20missing%3D1", "unrecognized configuration parameter"),
        ("trusted@n1/shop?connect_timeout=soon", "expected a number of seconds"),
        ("trusted@n1/shop?channel_binding=require", "channel_binding=require is not supported"),
    ],
)
def test_refusals(single, url, problem):
    run = single.test(f"postgresql://{url}")
    assert_refused(run, problem)
    assert not run.verdict


def test_explain_needs_no_right_to_create_tables(single):
    assert single.explain("postgresql://trusted@n1")["n"] == 1


def test_the_url_selects_a_schema(single):
    sql(single, "CREATE SCHEMA tests AUTHORIZATION app", database="shop")
    for option in ["search_path=tests&connect_timeout=10", "options=-c%20search_path%3Dtests"]:
        run = single.test(f"{ONE}?{option}", env=LOGIN)
        assert run.verdict["system"]["replication"].startswith("tests.quorate_registers"), run
    assert is_clean(single)


def test_an_ambiguous_commit_is_in_doubt_whatever_its_message_says(single):
    fail = "RAISE 'result is ambiguous at 125.740001826, key 25006' USING ERRCODE = '40003'"
    write = "INSERT INTO quorate_registers VALUES ($KEY, $VALUE) ON CONFLICT (key) DO UPDATE SET value = $VALUE"
    workload = own_sql(write=f"BEGIN; {write}; COMMIT; DO $$ BEGIN {fail}; END $$")
    run = single.test("postgresql://trusted@n1/shop", workload=workload)
    assert ("info", "ambiguous") in outcomes(run, "write")
    assert ("fail", "serialization") not in outcomes(run, "write")
    assert not run.anomalies, run


def test_the_statements_of_the_user_replace_the_prepared_ones(single):
    statements = own_sql(
        session="PREPARE put AS INSERT INTO quorate_registers VALUES ($1, $2) "
        "ON CONFLICT (key) DO UPDATE SET value = $2",
        create="CREATE TABLE quorate_registers (key bigint PRIMARY KEY, value numeric)",
        read="SELECT value, 'more' FROM quorate_registers WHERE key = $KEY",
        write="EXECUTE put($KEY, $VALUE)",
        cas="BEGIN; UPDATE quorate_registers SET value = $VALUE WHERE key = $KEY AND value = $EXPECTED; COMMIT",
    )
    workload = f"{statements}[clients]\ncount = 3\nrate = 200\nmix = {{ read = 1, write = 1, cas = 2 }}\n"
    run = single.test("postgresql://trusted@n1/shop", workload=workload, seconds=5)
    assert_kept(run)
    assert ("ok", "") in outcomes(run, "write")
    assert {("ok", ""), ("fail", "not-as-expected")} <= outcomes(run, "cas")


def test_transactions_are_serializable(single):
    workload = 'isolation = "serializable"\n[clients]\nobject = "rw-register"\nrate = 200\n'
    assert_kept(single.test(ONE, workload=workload, env=LOGIN), "serializable")


def test_other_products_are_tested_without_discovery(single):
    """A function in the search path stands in for the `version()` of CockroachDB."""
    banner = "CockroachDB CCL v23.1.11 (x86_64-pc-linux-gnu)"
    function = f"CREATE FUNCTION other.version() RETURNS text RETURN '{banner}'"
    sql(single, f"CREATE SCHEMA other AUTHORIZATION app; {function}", database="shop")
    url = "postgresql://trusted@n1/shop?search_path=other,pg_catalog"
    run = single.test(url)
    assert_kept(run)
    assert (run.verdict["system"]["product"], run.verdict["system"]["version"]) == ("CockroachDB", "23.1.11")
    assert_refused(single.quorate("explain", "--connect", url), "cannot explain this cluster of CockroachDB")
    assert is_clean(single)


@pytest.mark.parametrize("by_path", [False, True])
def test_quorate_starts_another_version(tmp_path, by_path):
    folder = programs().parent
    system = ["postgresql", "--program", folder] if by_path else ["postgresql@18"]
    words = [QUORATE, "run", "--system", *system, "--nemesis", "none", "--time-limit", "3s", "--store", tmp_path]
    done = subprocess.run(words, capture_output=True, text=True, check=False)
    # Three seconds may have too few operations on a slow machine. The gap is checked below.
    assert done.returncode in (0, 2), done
    (folder,) = tmp_path.glob("*-postgresql*")
    verdict = json.loads((folder / "verdict.json").read_text())
    assert (verdict["judgement"], verdict["system"]["version"][:3]) == ("kept", "18.")
    assert done.returncode == (2 if verdict["evidence"]["vacuous"] else 0), done
    assert not verdict["final_reads"]["silent_nodes"], done
    logs = [log.read_text() for log in folder.glob("log/n?.log")]
    assert sum("starting PostgreSQL 18." in log for log in logs) == 3
