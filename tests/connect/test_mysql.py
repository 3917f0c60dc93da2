"""MySQL and MariaDB with their default settings, and Galera."""

from collections.abc import Iterator
from dataclasses import dataclass
from pathlib import Path

import pytest
from hosts import Called, Hosts, Run, installed, passes, until_shown

PASSWORD = {"QUORATE_PASSWORD": "secret"}
SMALL = ["--innodb-buffer-pool-size=32M"]

# `app` owns one database and nothing else. `tester` may also see the replication.
USERS = """
    CREATE DATABASE shop; CREATE TABLE shop.orders (id int PRIMARY KEY); INSERT INTO shop.orders VALUES (7);
    CREATE USER app IDENTIFIED BY 'secret', tester IDENTIFIED BY 'secret';
    GRANT ALL ON shop.* TO app; GRANT ALL ON quorate.* TO tester;
"""


@dataclass
class Servers:
    """Servers of MySQL, or of MariaDB if they have no `home`."""

    hosts: Hosts
    home: Path | None = None

    def start(self, node: str, *settings: str) -> None:
        folder = self.hosts.dir / node
        own = ["--no-defaults", f"--datadir={folder}/data", *SMALL]
        places = [f"--socket={folder}/socket", f"--pid-file={folder}/pid", f"--tmpdir={folder}"]
        if self.home:
            server = [f"{self.home}/bin/mysqld", *own, "--innodb-redo-log-capacity=8M", "--mysqlx=OFF"]
            install = [*server, "--initialize-insecure"]
        else:
            server = ["mariadbd", *own, "--innodb-log-file-size=8M"]
            install = ["mariadb-install-db", *server[1:], "--skip-test-db"]
            install += ["--auth-root-authentication-method=normal"]
        self.hosts.run(install, node=node, user="mysql")
        self.hosts.start(node, [*server, *places, f"--server-id={node[1:]}", *settings], user="mysql")
        self.wait(node)

    def wait(self, node: str) -> None:
        self.hosts.until(lambda: self.sql(node, "SELECT 1"))

    def sql(self, node: str, statements: str) -> str:
        client = f"{self.home}/bin/mysql" if self.home else "mariadb"
        options = ["--no-defaults", "-uroot", "-N", f"--socket={self.hosts.dir}/{node}/socket"]
        return self.hosts.run([client, *options, "-e", statements]).out.strip()

    def assert_clean(self) -> None:
        ours = """
            SELECT schema_name FROM information_schema.schemata WHERE schema_name LIKE 'quorate%';
            SELECT table_name FROM information_schema.tables WHERE table_name LIKE 'quorate%';
            SELECT id FROM shop.orders
        """
        for node in self.hosts.nodes:
            assert self.sql(node, ours) == "7"


def replicated(servers: Servers) -> None:
    """Makes n2 a replica of n1. It stays writable, as by default."""
    servers.sql("n1", "CREATE USER copier IDENTIFIED BY 'copy'; GRANT REPLICATION SLAVE ON *.* TO copier;" + USERS)
    if servers.home:
        servers.sql("n1", "GRANT REPLICATION CLIENT, PROCESS ON *.* TO tester")
        source = """REPLICATION SOURCE TO SOURCE_HOST='n1', SOURCE_USER='copier', SOURCE_PASSWORD='copy',
            SOURCE_CONNECT_RETRY=1, SOURCE_RETRY_COUNT=1000, SOURCE_AUTO_POSITION=1, SOURCE_SSL=1"""
    else:
        servers.sql("n1", "GRANT REPLICA MONITOR, PROCESS ON *.* TO tester")
        source = "MASTER TO MASTER_HOST='n1', MASTER_USER='copier', MASTER_PASSWORD='copy'"
    servers.sql("n2", f"CHANGE {source}; START REPLICA")
    servers.hosts.until(lambda: "PROCESS" in servers.sql("n2", "SHOW GRANTS FOR tester"))


def start_mysql(hosts: Hosts) -> Servers:
    servers = Servers(hosts, installed("mysql@9"))
    for node in hosts.nodes:
        servers.start(node)
    replicated(servers)
    return servers


def start_mariadb(hosts: Hosts) -> Servers:
    servers = Servers(hosts)
    for node in hosts.nodes:
        servers.start(node, "--log-bin")
    replicated(servers)
    return servers


def start_galera(hosts: Hosts) -> Servers:
    servers = Servers(hosts)
    for node in hosts.nodes:
        settings = ["--wsrep-on", "--wsrep-provider=/usr/lib/galera/libgalera_smm.so", "--binlog-format=ROW"]
        settings += [f"--wsrep-node-address={hosts.ip(node)}", "--wsrep-provider-options=gcache.size=8M"]
        settings += [f"--wsrep-node-incoming-address={node}"] if node == "n1" else []
        settings += [f"--wsrep-cluster-address=gcomm://{','.join(map(hosts.ip, hosts.nodes))}"]
        servers.start(node, *settings, *(["--wsrep-new-cluster"] if node == "n1" else []))
        hosts.until(lambda node=node: "Synced" in servers.sql(node, "SHOW STATUS LIKE 'wsrep_local_state_c%'"))
    servers.sql("n1", USERS)
    return servers


@pytest.fixture(scope="class")
def mysql() -> Iterator[Servers]:
    with Hosts(2) as hosts:
        yield start_mysql(hosts)


@pytest.fixture(scope="class")
def mariadb() -> Iterator[Servers]:
    with Hosts(2, ipv6=True) as hosts:
        yield start_mariadb(hosts)


@pytest.fixture(scope="class")
def galera() -> Iterator[Servers]:
    with Hosts(3) as hosts:
        yield start_galera(hosts)


def assert_linearizable(run: Run) -> None:
    assert run.code == 0, run
    assert "✓ Linearizable" in run.text, run


def assert_refused(called: Called, *parts: str) -> None:
    assert called.code not in (0, 1, 2), called
    assert all(part in called.text for part in parts), called


def assert_replica_follows(servers: Servers) -> None:
    """The replica has all of the source's transactions, and none of its own."""
    gtids = "SELECT @@global.gtid_executed" if servers.home else "SELECT @@global.gtid_current_pos"
    servers.sql("n1", "UPDATE shop.orders SET id = 8; UPDATE shop.orders SET id = 7")
    servers.hosts.until(lambda: servers.sql("n1", gtids) == servers.sql("n2", gtids), 90)
    servers.assert_clean()


class TestMySql:
    def test_an_ordinary_user_logs_in_with_an_empty_cache(self, mysql: Servers) -> None:
        mysql.sql("n1", "FLUSH LOCAL PRIVILEGES")
        run = mysql.hosts.test("mysql://app@n1/shop", env={"MYSQL_PWD": "secret"})
        assert_linearizable(run)
        assert (run.verdict["system"]["product"], run.members) == ("MySQL", ["n1"])
        assert "GRANT REPLICATION CLIENT, PROCESS" in run.text
        assert "galera" not in run.text.lower()
        assert_replica_follows(mysql)

    def test_the_source_is_found_from_a_replica_and_survives_faults(self, mysql: Servers) -> None:
        run = passes(lambda: mysql.hosts.test("mysql://tester@n2", faults=["crash", "partition"], env=PASSWORD))
        assert_linearizable(run)
        assert run.members == ["n1", "n2"]
        assert run.verdict["system"]["replication"] == "on n1, replicated to n2"
        assert_replica_follows(mysql)

    def test_reads_from_a_replica_are_stale(self, mysql: Servers) -> None:
        options = ["--read", "any", "--expect", "promise"]
        run = until_shown(
            lambda: mysql.hosts.test("mysql://tester@n1", *options, faults=["partition"], seconds=15, env=PASSWORD),
            lambda run: "stale-read" in run.anomalies,
        )
        assert run.members == ["n1", "n2"]
        assert "a replica answers from what it has applied" in run.text
        assert_replica_follows(mysql)

    def test_a_user_without_rights_does_not_write_to_a_replica(self, mysql: Servers) -> None:
        assert_refused(mysql.hosts.test("mysql://app@n2/shop", env=PASSWORD), "never writes", "REPLICATION")
        run = mysql.hosts.test("mysql://app@n2,n1/shop", "--read", "local", env=PASSWORD)
        assert "n1 (primary)" in run.text, run
        assert_replica_follows(mysql)

    def test_serializable_transactions_keep_the_total(self, mysql: Servers) -> None:
        bank = 'isolation = "serializable"\n[clients]\nobject = "bank"\nrate = 100'
        run = mysql.hosts.test("mysql://app@n1/shop", workload=bank, env=PASSWORD)
        assert run.code == 0, run

    def test_statements_of_the_user_replace_ours(self, mysql: Servers) -> None:
        wrong = '[sql]\nread = "SELECT v + 1000000 FROM quorate_registers WHERE k = $KEY"'
        assert mysql.hosts.test("mysql://app@n1/shop", workload=wrong, env=PASSWORD).code == 1
        unknown = '[sql]\nsession = "SET SESSION wsrep_sync_wait = 1"'
        assert_refused(mysql.hosts.test("mysql://app@n1/shop", workload=unknown, env=PASSWORD), "1193")
        assert_replica_follows(mysql)

    def test_tls_with_the_certificates_that_mysql_generates(self, mysql: Servers) -> None:
        mysql.sql("n1", "CREATE USER bearer IDENTIFIED BY 'secret' REQUIRE X509; GRANT ALL ON shop.* TO bearer")
        url, ca = "mysql://bearer@n1/shop", ["--tls-ca", "n1/data/ca.pem"]
        own = ["--tls-cert", "n1/data/client-cert.pem", "--tls-key", "n1/data/client-key.pem"]
        assert_linearizable(mysql.hosts.test(url, *ca, *own, "--tls-skip-hostname", env=PASSWORD))
        assert_refused(mysql.hosts.test(url, *ca, *own, env=PASSWORD), "certificate")
        assert_refused(mysql.hosts.test(url, *ca, "--tls-skip-hostname", env=PASSWORD), "1045")

    def test_without_tls_only_a_trusted_network_may_send_the_key_for_the_password(self, mysql: Servers) -> None:
        mysql.sql("n1", "SET GLOBAL tls_version = ''; ALTER INSTANCE RELOAD TLS NO ROLLBACK ON ERROR")
        try:
            mysql.sql("n1", "FLUSH LOCAL PRIVILEGES")
            assert_refused(mysql.hosts.test("mysql://app@n1/shop", env=PASSWORD), "the password was not sent")
            assert_linearizable(mysql.hosts.test("mysql://app@n1/shop?ssl-mode=DISABLED", env=PASSWORD))
        finally:
            mysql.sql("n1", "SET GLOBAL tls_version = DEFAULT; ALTER INSTANCE RELOAD TLS")

    def test_sha256_password(self, mysql: Servers) -> None:
        user = "CREATE USER old IDENTIFIED WITH sha256_password BY 'secret'; GRANT ALL ON shop.* TO old"
        mysql.sql("n1", user)
        assert_linearizable(mysql.hosts.test("mysql://old@n1/shop", env=PASSWORD))

    def test_refusals(self, mysql: Servers) -> None:
        hosts = mysql.hosts
        assert_refused(hosts.test("mysql://app:wrong@n1/shop"), "Access denied", "1045")
        assert_refused(hosts.test("mysql://app@n1/other", env=PASSWORD), "other", "1044")
        assert_refused(hosts.test("mysql://app@n1", env=PASSWORD), "mysql://HOST/DATABASE")
        assert_refused(hosts.test("mysql://app@n1/shop", "--read", "sync", env=PASSWORD), '"sync"', "mysql")
        assert_refused(hosts.test("mysql://app@n1/shop", "--read", "any", env=PASSWORD), "no effect")
        assert_refused(hosts.quorate("explain", "--connect", "mysql://tester@n1", env=PASSWORD), "no rule")
        rights = "CREATE, SELECT, INSERT, UPDATE ON shop.*"
        mysql.sql("n1", f"CREATE USER keeper IDENTIFIED BY 'secret'; GRANT {rights} TO keeper")
        run = hosts.test("mysql://keeper:secret@n1/shop", "--start-timeout", "1s")
        assert_refused(run, "DROP command denied")
        assert "could not be removed" not in run.text
        mysql.assert_clean()

    def test_doctor_removes_only_the_test_data_and_only_at_the_source(self, mysql: Servers) -> None:
        mysql.sql("n1", "CREATE DATABASE quorate; CREATE TABLE shop.quorate_registers (k int PRIMARY KEY)")
        for url in ("mysql://tester@n2", "mysql://app@n2,n1/shop"):
            assert_refused(mysql.hosts.test(url, env=PASSWORD), "quorate doctor --connect")
            mysql.hosts.clean_up(url, env=PASSWORD)
        assert_replica_follows(mysql)

    def test_a_member_of_a_group_is_only_written_to_while_it_is_online(self, mysql: Servers) -> None:
        """This changes the source for good, so it comes last."""
        mysql.sql(
            "n1",
            """INSTALL PLUGIN group_replication SONAME 'group_replication.so';
            SET GLOBAL group_replication_group_name = 'aaaaaaaa-aaaa-aaaa-aaaa-aaaaaaaaaaaa';
            SET GLOBAL group_replication_local_address = 'n1:33061';
            SET GLOBAL group_replication_bootstrap_group = ON; START GROUP_REPLICATION""",
        )
        url, options = "mysql://app@n1/shop", ["--expect", "promise"]
        assert_refused(mysql.hosts.test(url, env=PASSWORD), "replication_group_members")
        mysql.sql("n1", "GRANT SELECT ON performance_schema.replication_group_members TO app")
        run = mysql.hosts.test(url, *options, env=PASSWORD)
        assert run.code == 0, run
        assert "Group Replication" in run.text
        mysql.sql("n1", "STOP GROUP_REPLICATION; SET GLOBAL read_only = OFF")
        assert_refused(mysql.hosts.test(url, *options, env=PASSWORD), "not online")
        assert_replica_follows(mysql)


class TestMariaDb:
    def test_a_source_with_a_replica_by_ipv6(self, mariadb: Servers) -> None:
        for node in ("n1", "n2"):
            run = mariadb.hosts.test(f"mariadb://tester@{mariadb.hosts.host(node)}", env=PASSWORD)
            assert_linearizable(run)
            assert (run.verdict["system"]["product"], run.members) == ("MariaDB", ["n1", "n2"])
        assert_refused(mariadb.hosts.test("mariadb://app@n2/shop", env=PASSWORD), "REPLICA MONITOR")
        assert_replica_follows(mariadb)

    def test_the_defaults_of_the_server_count(self, mariadb: Servers) -> None:
        mariadb.sql("n1", "SET GLOBAL autocommit = 0")
        assert_linearizable(mariadb.hosts.test("mariadb://app@n1/shop", env=PASSWORD))
        mariadb.sql("n1", "SET GLOBAL autocommit = 1, GLOBAL innodb_flush_log_at_trx_commit = 0")
        run = mariadb.hosts.test("mariadb://app@n1/shop", env=PASSWORD)
        mariadb.sql("n1", "SET GLOBAL innodb_flush_log_at_trx_commit = 1")
        assert run.code == 2, run
        assert "innodb_flush_log_at_trx_commit = 0" in run.text

    def test_refusals(self, mariadb: Servers) -> None:
        user = "INSTALL SONAME 'auth_ed25519'; CREATE USER curve IDENTIFIED VIA ed25519 USING PASSWORD('secret')"
        mariadb.sql("n1", f"SET sql_log_bin = 0; {user}")
        assert_refused(mariadb.hosts.test("mariadb://curve@n1", env=PASSWORD), "ed25519 is not supported")
        mariadb.hosts.certify("unused")
        assert_refused(mariadb.hosts.test("mariadb://app@n1/shop", "--tls-ca", "ca.pem", env=PASSWORD), "no TLS")


def test_mariadb_gets_tls_from_a_plain_url() -> None:
    with Hosts(1) as hosts:
        certificate, key = hosts.certify("server")
        key.chmod(0o644)
        servers = Servers(hosts)
        servers.start("n1", f"--ssl-cert={certificate}", f"--ssl-key={key}")
        servers.sql("n1", f"{USERS} ALTER USER app REQUIRE SSL")
        for url in ["mariadb://app@n1/shop", "mysql://app@n1/shop?ssl-mode=PREFERRED"]:
            assert_linearizable(hosts.test(url, env=PASSWORD))
        assert_refused(hosts.test("mariadb://app@n1/shop?ssl-mode=DISABLED", env=PASSWORD), "Access denied")
        assert_refused(hosts.test("mariadb://app@n1/shop?ssl-mode=REQUIRED", env=PASSWORD), "--tls-ca")


def test_a_server_that_calls_itself_tidb_is_promised_little() -> None:
    with Hosts(1) as hosts:
        servers = Servers(hosts)
        servers.start("n1", "--version=8.0.11-TiDB-v7.5.1")
        servers.sql("n1", USERS)
        run = hosts.test("mysql://tester@n1", "--expect", "promise", env=PASSWORD)
        assert run.code == 0, run
        assert "TiDB 7.5.1" in run.text
        assert "does not know the guarantee" in run.text
        servers.assert_clean()


class TestGalera:
    def test_synchronous_reads_survive_faults(self, galera: Servers) -> None:
        url = "mysql://app@n2/shop"
        run = passes(lambda: galera.hosts.test(url, "--read", "sync", faults=["pause", "partition"], env=PASSWORD))
        assert_linearizable(run)
        assert (run.verdict["system"]["product"], len(run.members)) == ("MariaDB Galera", 3)
        galera.assert_clean()

    def test_the_default_mode_is_that_of_the_cluster(self, galera: Servers) -> None:
        run = galera.hosts.test("galera://tester@n1", env=PASSWORD)
        assert "wsrep_sync_wait = 0" in run.text, run
        for node in galera.hosts.nodes:
            galera.sql(node, "SET GLOBAL wsrep_sync_wait = 7")
        assert_linearizable(galera.hosts.test("galera://tester@n1", env=PASSWORD))
        assert_refused(galera.hosts.test("galera://tester@n1", "--read", "any", env=PASSWORD), "local, sync")
        galera.assert_clean()

    def test_explain_follows_the_members(self, galera: Servers) -> None:
        def explained() -> Called:
            return galera.hosts.quorate("explain", "--connect", "mysql://app@n1", env=PASSWORD)

        # n1 publishes a name, and the others their addresses.
        for url in (f"mysql://app@{galera.hosts.ip('n1')}", "mysql://app@n1,n2,n3"):
            assert galera.hosts.explain(url, env=PASSWORD)["n"] == 3
        galera.hosts.fault("kill", "n3")
        galera.hosts.until(lambda: "names 3 nodes, but the cluster has 2" in explained().text)
        galera.hosts.fault("kill", "n2")
        galera.hosts.until(lambda: "it has no quorum" in explained().text)
