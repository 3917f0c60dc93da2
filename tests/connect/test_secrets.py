"""A secret is never stored or printed, and is no argument of a process that Quorate starts.

Each database gets a marked password in every way that Quorate takes one, and so does the server of a workload.
"""

import base64
import gzip
import hashlib
import re
import shlex
import sys
import tempfile
from dataclasses import dataclass
from pathlib import Path

import pytest
import test_cassandra
import test_consul
import test_kafka
import test_mongodb
import test_mysql
import test_nats
import test_postgresql
import test_zookeeper
from hosts import QUORATE, Hosts

# Consul only takes a UUID. Both secrets have this mark.
MARK = "5ec2e7ed"
SECRET, WRONG = (f"{MARK}-1111-1111-1111-11111111111{end}" for end in "12")
REPORTS = "--junit junit.xml --markdown summary.md"
PATIENT = "[clients]\ncount = 2\ntimeout = '10s'\nsettle = '10ms'\nrate = 60\n"


class Searched:
    """Runs Quorate in a folder of its own, and searches all that it leaves."""

    def __init__(self, hosts, env):
        self.hosts, self.env = hosts, env
        self.dir = Path(tempfile.mkdtemp(dir=hosts.dir))
        self.given = set()

    def give(self, name, text):
        self.given.add(self.dir / name)
        (self.dir / name).write_text(text)

    def quorate(self, line, codes, env=None):
        trace = self.hosts.dir / "trace"
        strace = ["strace", "--seccomp-bpf", "-f", "-qq", "-e", "trace=execve", "-s", "100000", "-o", trace]
        env = {"XDG_STATE_HOME": str(self.dir / "state"), **(self.env if env is None else env)}
        command = ["env", "-C", self.dir, *strace, QUORATE, *shlex.split(line)]
        called = self.hosts.run(command, env=env, check=False)
        assert called.code in codes, (line, called)
        assert MARK not in called.text, (line, called)
        # The first one is the command that the user has typed.
        for started in trace.read_text().splitlines()[1:]:
            assert MARK not in started, line
        for file in self.dir.rglob("*"):
            if file.is_file() and file not in self.given:
                content = gzip.decompress(file.read_bytes()) if file.suffix == ".gz" else file.read_bytes()
                assert MARK.encode() not in content, (line, file)
        return called

    def stored_workload(self):
        return min(self.dir.glob("store/*/workload.toml"))


@dataclass
class Database:
    # With `{}` for the login.
    url: str
    user: str
    variables: tuple[str, ...] = ()
    options: str = ""
    can_explain: bool = True


def cassandra(hosts):
    test_cassandra.start_guarded(hosts)
    # A password can only be changed every five seconds.
    hosts.until(lambda: test_cassandra.cql(hosts, f"ALTER ROLE app WITH PASSWORD = '{SECRET}'") or True)
    return Database("cassandra://{}n1", "app")


def consul(hosts):
    acl = {"enabled": True, "default_policy": "deny", "tokens": {"master": SECRET, "agent": SECRET}}
    test_consul.start(hosts, "n1", server=True, bootstrap_expect=1, acl=acl, primary_datacenter="dc1")
    return Database("consul://{}n1", "", ("CONSUL_HTTP_TOKEN",))


def etcd(hosts):
    own = f"http://{hosts.ip('n1')}:2379"
    addresses = ["--listen-client-urls", own, "--advertise-client-urls", own]
    hosts.start("n1", ["etcd", "--data-dir", "n1/data", "--bcrypt-cost", "4", *addresses])
    for words in [f"user add root:{SECRET}", "user grant-role root root", "auth enable"]:
        hosts.until(lambda words=words: hosts.run(["etcdctl", "--endpoints", own, *words.split()]))
    return Database("etcd://{}n1", "root", ("ETCDCTL_PASSWORD",))


def kafka(hosts):
    plain = f'{test_kafka.SECURITY}.plain.PlainLoginModule required user_app="{SECRET}";'
    settings = f"listener.name.login.plain.sasl.jaas.config={plain}\nsuper.users=User:ANONYMOUS;User:app\n"
    test_kafka.Kafka(hosts, settings).operator.communicate()
    return Database("kafka://{}n1?tls=false", "app")


def mongodb(hosts):
    test_mongodb.replica_set(hosts, [{}])
    root = "mongodb://root:root@127.0.0.1/?directConnection=true"
    test_mongodb.command(hosts, root, "shop", {"updateUser": "monitor", "pwd": SECRET}, "n1")
    return Database("mongodb://{}n1/shop", "monitor")


def mysql(hosts):
    servers = test_mysql.Servers(hosts)
    servers.start("n1")
    servers.sql("n1", f"CREATE DATABASE shop; CREATE USER app IDENTIFIED BY '{SECRET}'; GRANT ALL ON *.* TO app")
    return Database("mariadb://{}n1/shop", "app", ("MYSQL_PWD",), can_explain=False)


def nats(hosts):
    test_nats.start(hosts, "n1", f'authorization {{ user: app, password: "{SECRET}" }}')
    return Database("nats://{}n1", "app", ("NATS_PASSWORD",))


def nats_with_a_token(hosts):
    test_nats.start(hosts, "n1", f'authorization {{ token: "{SECRET}" }}')
    return Database("nats://{}n1", "", ("NATS_TOKEN",))


def postgresql(hosts):
    test_postgresql.start_primary(hosts, "n1")
    test_postgresql.sql(hosts, f"ALTER USER app PASSWORD '{SECRET}'")
    return Database("postgresql://{}n1/shop", "app", ("PGPASSWORD",))


def redis(hosts):
    hosts.start("n1", ["redis-server", "--dir", "n1", "--appendonly", "yes", "--requirepass", SECRET])
    return Database("redis://{}n1", "default", ("REDISCLI_AUTH", "VALKEYCLI_AUTH"), "--read any")


def zookeeper(hosts):
    test_zookeeper.start(hosts, "n1", "clientPort=2181")
    test_zookeeper.wait(hosts, "n1")
    digest = base64.b64encode(hashlib.sha1(f"app:{SECRET}".encode()).digest()).decode()
    test_zookeeper.shell(hosts, f"create /shop x digest:app:{digest}:crd")
    return Database("zookeeper://{}n1/shop", "app")


def ways_of(database, secret, file):
    """Each way is a URL and an environment."""
    user = database.user
    plain = database.url.format(f"{user}@" if user else "")
    file.write_text(f"{secret}\n")
    yield database.url.format(f"{user}:{secret}@" if user else f"{secret}@"), {}
    yield f"{plain}{'&' if '?' in plain else '?'}password={secret}", {}
    yield database.url.format(f"{user}:$PW_2@" if user else "$PW_2@"), {"PW_2": secret}
    yield plain, {"QUORATE_PASSWORD_FILE": str(file)}
    for variable in ("QUORATE_PASSWORD", *database.variables):
        yield plain, {variable: secret}


def check_database(hosts, database):
    url, _ = next(ways_of(database, SECRET, hosts.dir / "password"))
    hosts.until(lambda: hosts.quorate("run", "--connect", url, "--dry-run").code == 0, 600)
    short = f"--duration 1s {database.options}"
    for url, env in ways_of(database, SECRET, hosts.dir / "password"):
        user = Searched(hosts, env)
        user.give("w.toml", f"[system]\nurl = '{url}'\n{PATIENT}")
        user.give("load.toml", PATIENT)
        connect = f"--connect '{url}'"
        # So short a run may be inconclusive.
        user.quorate(f"run load.toml {connect} {short} --expect promise {REPORTS} -vv", (0, 2))
        repeated = user.quorate(f"run {user.stored_workload()}", (254,), env={})
        needed = {"PW_2"} if "PW_2" in env else {"QUORATE_PASSWORD", *database.variables}
        assert any(variable in repeated.text for variable in needed), repeated
        user.quorate(f"torture w.toml --runs 1 {short} --expect unwritten-value --archive nights {REPORTS}", (1,))
        user.quorate(
            f"compare load.toml {connect} {short} --rounds 1 --warm-up 0s --save b.json --html b.html", (0, 1, 2)
        )
        user.quorate(f"init {connect} --ci github", (0,))
        user.quorate(f"explain {connect} --failures 1 --html page.html", (1, 2) if database.can_explain else (254,))
        for mistake in [f"'{url}' extra", f"--conect '{url}'", f"--connect '{url}&unknown=1' --json"]:
            user.quorate(f"run {mistake}", (254,))
    for url, env in ways_of(database, WRONG, hosts.dir / "password"):
        Searched(hosts, env).quorate(f"run --connect '{url}' {short} {REPORTS}", (254,))


# A store that logs each request with its headers, and quotes a token that it refuses.
HTTP_STORE = """
import http.server, os, sys
values = {}
audit = open(os.environ["QUORATE_DIR"] + "/audit.log", "w")
print(" " * 200_000, file=audit)
class Store(http.server.BaseHTTPRequestHandler):
    protocol_version, wbufsize = "HTTP/1.1", -1
    def answer(self, status, body):
        self.send_response(status)
        self.send_header("Content-Length", str(len(body)))
        self.end_headers()
        self.wfile.write(body)
    def do_GET(self):
        body = self.rfile.read(int(self.headers.get("Content-Length", 0)))
        cookies = self.headers.get("Cookie", "").replace("=", ";").split(";")
        print(self.headers, *cookies, file=sys.stderr, flush=True)
        print(self.headers, file=audit, flush=True)
        if os.environ["EXPECTED"] not in str(self.headers):
            return self.answer(401, b"unknown token in " + str(self.headers).encode())
        if len(values) > 2 and os.environ.get("FLAW") == "crash":
            print("panic: cannot parse", *self.headers.values(), file=sys.stderr, flush=True)
            os._exit(2)
        if self.command == "PUT" and (os.environ.get("FLAW") != "forget" or self.path not in values):
            values[self.path] = body
        self.answer(200 if self.path in values else 404, values.get(self.path, b""))
    do_PUT = do_GET
http.server.ThreadingHTTPServer(("", 8000), Store).serve_forever()
"""
HTTP = f"""start = "exec {sys.executable} -S store.py"
port = 8000
in_memory = true
rule.command = '''echo "$PW_2 $QUORATE_HEADER_AUTHORIZATION" >&2; echo '{{"verdict": "valid"}}' '''
http.read = "GET /$KEY"
http.write = "PUT /$KEY $VALUE"
"""
REDIS = """start = 'echo "requirepass $EXPECTED" | redis-server - --dir $QUORATE_DIR'
port = 6379
in_memory = true
protocol = "redis"
"""


def own_server(_hosts):
    """Each way is the fields of `[server]`, an environment, and the variable that repeats its run."""
    headers = HTTP + "http.headers = "
    return [
        (REDIS + "password = '{}'", "", "QUORATE_PASSWORD"),
        (REDIS + "password = '$PW_2'", "PW_2", "PW_2"),
        (REDIS, "QUORATE_PASSWORD", "QUORATE_PASSWORD"),
        (headers + "{ Authorization = 'Bearer {}' }", "", "QUORATE_HEADER_AUTHORIZATION"),
        (headers + "{ X-Shop = '{}', Accept = 'text/plain' }", "", "QUORATE_HEADER_X_SHOP"),
        (headers + "{ Cookie = 'session={}; theme=dark' }", "", "QUORATE_HEADER_COOKIE"),
        (headers + "{ Authorization = 'Bearer ${PW_2}' }", "PW_2", "PW_2"),
    ]


def check_own_server(hosts, ways):
    for fields, variable, needed in ways:

        def user_with(secret, fields=fields, variable=variable):
            user = Searched(hosts, {"EXPECTED": SECRET, **({variable: secret} if variable else {})})
            rest = "[cluster]\nnodes = 1\n[clients]\ncount = 3\nrate = 200\ntime_limit = '1s'\nsettle = '10ms'\n"
            user.give("w.toml", f"[server]\n{fields.replace('{}', secret)}\n{rest}")
            user.give("store.py", HTTP_STORE)
            return user

        user = user_with(SECRET)
        user.quorate(f"run w.toml {REPORTS} -vv", (0,))
        stored = user.stored_workload()
        assert needed in user.quorate(f"run {stored}", (254,), env={"EXPECTED": SECRET}).text
        user.quorate(f"run {stored}", (0,), env={"EXPECTED": SECRET, needed: SECRET})
        user.quorate(f"report {stored.parent} -o page.html", (0,), env={})
        night = f"torture w.toml --runs 1 --duration 1s --nemesis none --shrink-runs 2 --archive nights {REPORTS}"
        if "http." in fields:
            user.quorate(night, (1,), env={**user.env, "FLAW": "forget"})
            assert list(user.dir.rglob("*-shrunk.toml")), "shrinking has had the secret"
            user.quorate(f"run w.toml {REPORTS}", (1,), env={**user.env, "FLAW": "crash"})
        else:
            user.quorate(f"{night} --expect unwritten-value", (1,))
        user_with(WRONG).quorate(f"run w.toml --start-timeout 3s {REPORTS}", (254,))
    user = Searched(hosts, {})
    for mistake in [f"password = ['{SECRET}']", f"password = {SECRET}"]:
        user.give("w.toml", f"[server]\n{REDIS}{mistake}")
        user.quorate("run w.toml", (254,))
    for mistake in [
        f"'A: {SECRET}'",
        f"{{ A = ['{SECRET}'] }}",
        f'{{ A = "{SECRET}\\n" }}',
        f"{{ 'A: {SECRET}' = '' }}",
    ]:
        user.give("w.toml", f"[server]\n{HTTP}http.headers = {mistake}")
        user.quorate("run w.toml", (254,))


DATABASES = [cassandra, consul, etcd, kafka, mongodb, mysql, nats, nats_with_a_token, postgresql, redis, zookeeper]


@pytest.mark.parametrize("start", [own_server, *DATABASES])
def test_a_secret_is_in_no_file_no_output_and_no_argument(start):
    with Hosts(1) as hosts:
        (check_own_server if start is own_server else check_database)(hosts, start(hosts))


def test_every_scheme_of_a_url_is_tried():
    with Hosts(1) as hosts:
        schemes = set(re.findall(r"(\w+)://", hosts.quorate("run", "--connect", "x://n1").text))
    other_names = {"x", "scylla", "scylladb", "galera", "mariadb", "tls", "postgres", "zk"}
    other_names |= {"cluster", "rediss", "valkey", "valkeys"}
    # Quorate sends no login to `tcp://`: that is up to the client program.
    assert schemes - other_names - {"tcp"} == {start.__name__ for start in DATABASES} - {"nats_with_a_token"}


def test_a_password_that_the_start_command_repeats_is_not_stored():
    with Hosts(1) as hosts:
        server = REDIS.replace('echo "requirepass $EXPECTED" | redis-server -', f"redis-server --requirepass {SECRET}")
        hosts.write("w.toml", f"[server]\n{server}password = '{SECRET}'\n[cluster]\nnodes = 1\n")
        assert hosts.quorate("run", "w.toml", "--duration", "1s").code == 0
        (stored,) = hosts.dir.glob("store/*/workload.toml")
        assert MARK not in stored.read_text()
        assert hosts.quorate("run", stored, env={"QUORATE_PASSWORD": "another"}).code == 0
