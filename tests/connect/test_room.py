"""A load harms no cluster: it fits beside the data of an application, and it can be removed at its full size."""

import json
import os
import random
import re
import subprocess
import sys
from contextlib import contextmanager

import pytest
import test_mongodb
import test_nats
import test_zookeeper
from hosts import COMMANDS, QUORATE, Hosts, installed

# An unoptimised build needs half an hour for a million.
KEYS = int(os.environ.get("QUORATE_PRELOAD", "1000000"))
POLICIES = ["noeviction", "allkeys-lru", "allkeys-lfu", "allkeys-random"]
POLICIES += ["volatile-lru", "volatile-lfu", "volatile-random", "volatile-ttl"]
SESSIONS = 2000
LOADS = [
    "run --duration 2s",
    "torture --runs 2 --duration 1s",
    "compare --duration 1s --rounds 1 --preload 200 --value-size 1k",
    "probe --allow-outage --nemesis pause --timeout 500ms",
]
# Each would need more than either store has.
LARGE_LOADS = [
    "run --keys 1M --rate 20k --duration 1m",
    "torture --runs 2 --keys 1M --rate 20k --duration 1m",
    "compare --duration 1s --preload 50k --value-size 1k",
    "compare --duration 1m --keys 1M --value-size 8k",
]
UNITS = {"KiB": 1 << 10, "MiB": 1 << 20, "GiB": 1 << 30}

# Creates registers as release 0.3.0 did: all in the chroot. The last one is the mark.
FLAT_ZNODES = """
import socket, struct, sys
text = lambda value: struct.pack(">i", len(value)) + value
server = socket.create_connection(("n1", 2181)).makefile("rwb")
def ask(body):
    server.write(text(body))
    server.flush()
    return server.read(struct.unpack(">i", server.read(4))[0])
ask(struct.pack(">iqiq", 0, 0, 30000, 0) + text(bytes(16)))
open_to_all = struct.pack(">ii", 1, 31) + text(b"world") + text(b"anyone")
keys = [*range(1, int(sys.argv[1]) + 1), 4040404040]
for first in range(0, len(keys), 2000):
    steps = [struct.pack(">i?i", 1, False, -1) + text(b"/quorate-%d" % key) + text(b"1") + open_to_all + bytes(4)
             for key in keys[first:first + 2000]]
    answer = ask(struct.pack(">ii", 1, 14) + b"".join(steps) + struct.pack(">i?i", -1, True, -1))
    assert answer[12:20] == struct.pack(">ii", 0, 1), answer[:40]
"""


def quorate(hosts, url, line):
    commands = "".join(f'{name} = "{hosts.dir}/fault {name}"\n' for name in COMMANDS)
    hosts.runs += 1
    command, *options = line.split()
    file = hosts.write("workload.toml", f"[system]\n{commands}")
    return hosts.quorate(command, file, "--connect", url, "--store", f"store{hosts.runs}", *options)


def bytes_after(label, text):
    amount, unit = re.search(rf"{label} ([\d.]+) (.iB)", text).groups()
    return float(amount) * UNITS[unit]


class Redis:
    url = "redis://n1"

    def __init__(self, hosts, *options):
        self.hosts = hosts
        server = ["redis-server", "--bind", hosts.ip("n1"), "--protected-mode", "no", "--save", ""]
        hosts.start("n1", [*server, "--dir", "n1", "--appendonly", "yes", *options])
        hosts.wait_for_port("n1", 6379)
        # Half of the keys expire, so that every policy has some to evict.
        lines = [f"SET session:{key} {0:0200d}{' EX 9999' * (key % 2)}\r\n" for key in range(SESSIONS)]
        hosts.run(["redis-cli", "-h", "n1", "--pipe"], stdin="".join(lines))

    def ask(self, *words):
        return self.hosts.run(["redis-cli", "-h", "n1", *words]).out.strip()

    def figure(self, name):
        return int(re.search(rf"(?m)^{name}:(\d+)", self.ask("INFO"))[1])

    def used(self):
        return self.figure("used_memory_peak")

    def test_keys(self):
        count = "local all = 0; for key = 0, 255 do all = all + redis.call('HLEN', 'quorate:' .. key) end; return all"
        return int(self.ask("EVAL_RO", count, "0"))

    def assert_unharmed(self):
        assert (self.ask("DBSIZE"), self.figure("evicted_keys")) == (str(SESSIONS), 0)
        assert self.ask("SET", "session:0", "1") == "OK"


class Etcd:
    url = "etcd://n1"
    # Some lie between the keys of a run.
    OWN = ("app", "quorate/1a", "quorate/007", "quorate/batch/x")

    def __init__(self, hosts, *options):
        self.hosts = hosts
        peers = ",".join(f"{node}=http://{hosts.ip(node)}:2380" for node in hosts.nodes)
        for node in hosts.nodes:
            own, peer = (f"http://{hosts.ip(node)}:{port}" for port in (2379, 2380))
            words = ["etcd", "--name", node, "--data-dir", f"{node}/data", "--initial-cluster", peers]
            words += ["--listen-client-urls", own, "--advertise-client-urls", own, "--listen-peer-urls", peer]
            hosts.start(node, [*words, "--initial-advertise-peer-urls", peer, *options])
        for key in self.OWN:
            hosts.until(lambda key=key: self.ask("put", key, "1"))

    def ask(self, *words, stdin="", check=True):
        command = ["etcdctl", "--endpoints", "n1:2379", "--command-timeout", "1m", *words]
        return self.hosts.run(command, stdin=stdin, check=check).out

    def used(self):
        return json.loads(self.ask("endpoint", "status", "-w", "json"))[0]["Status"]["dbSize"]

    def test_keys(self):
        found = json.loads(self.ask("get", "", "--prefix", "--limit", "1", "-w", "json"))
        return found["count"] - len(self.OWN)

    def assert_unharmed(self):
        self.hosts.until(lambda: self.ask("put", "app", "1"), 20)
        assert self.ask("get", "", "--prefix", "--keys-only").split() == sorted(self.OWN)
        assert self.ask("alarm", "list") == ""


class ZooKeeper:
    url = "zookeeper://n1"

    def __init__(self, hosts):
        self.hosts = hosts
        config = "clientPort=2181\n4lw.commands.whitelist=srvr"
        test_zookeeper.start(hosts, "n1", config, ["-Xmx2g", "-XX:TieredStopAtLevel=4"])
        test_zookeeper.wait(hosts, "n1")
        test_zookeeper.shell(hosts, "create /app", "create /quorate-own")
        self.others = 0
        self.others = self.test_keys()

    def test_keys(self):
        status = self.hosts.run(["bash", "-c", "exec 3<> /dev/tcp/n1/2181; printf srvr >&3; cat <&3"]).out
        return int(re.search(r"Node count: (\d+)", status)[1]) - self.others

    def assert_unharmed(self):
        assert "[app, quorate-own, zookeeper]" in test_zookeeper.shell(self.hosts, "ls /")


def assert_refused(store, line):
    called = quorate(store.hosts, store.url, line)
    assert called.code == 254, called
    assert "nothing was written" in called.text, called


def assert_only_fitting_loads_run(store, fill):
    for line in LARGE_LOADS:
        assert_refused(store, line)
    for line in LOADS:
        called = quorate(store.hosts, store.url, line)
        # So short a test may be inconclusive.
        assert called.code in (0, 2), called
        store.assert_unharmed()
    fill()
    for line in LOADS:
        assert_refused(store, line)
    store.assert_unharmed()


@pytest.mark.parametrize("policy", POLICIES)
def test_redis_keeps_the_keys_of_its_application(policy):
    with Hosts(1) as hosts:
        redis = Redis(hosts, "--maxmemory", "8mb", "--maxmemory-policy", policy)
        assert_only_fitting_loads_run(
            redis, lambda: redis.ask("CONFIG", "SET", "maxmemory", redis.figure("used_memory") + 400_000)
        )


def test_etcd_with_a_small_quota_still_takes_the_writes_of_its_application():
    quota = 4 << 20
    with Hosts(3) as hosts:
        etcd = Etcd(hosts, "--quota-backend-bytes", quota)

        def fill():
            while etcd.used() < quota - 200_000:
                etcd.ask("put", "app", stdin="x" * 20_000)

        # Each of these runs would fit, but etcd keeps the revisions of all.
        assert_refused(etcd, "torture --runs 1000")
        assert_only_fitting_loads_run(etcd, fill)


def test_an_ordinary_user_of_etcd_sees_its_room_and_its_alarm():
    with Hosts(1) as hosts:
        etcd = Etcd(hosts, "--quota-backend-bytes", 2 << 20)
        for words in ["user add root:root", "user grant-role root root", "user add app:secret", "role add app"]:
            etcd.ask(*words.split())
        for words in [
            "role grant-permission app --prefix readwrite quorate/",
            "user grant-role app app",
            "auth enable",
        ]:
            etcd.ask(*words.split())
        etcd.url = "etcd://app:secret@n1"
        assert "free of 2.0 MiB" in quorate(hosts, etcd.url, "run --dry-run").text
        # Each login takes a tenth of a second of the server's processor.
        called = quorate(hosts, etcd.url, "compare --preload 5k --value-size 8k --allow-full --clients 2")
        assert "raised the alarm NOSPACE" in called.text, called


def test_the_shards_of_redis_cluster_share_a_load():
    with Hosts(3) as hosts:
        for node in hosts.nodes:
            options = ["--dir", node, "--cluster-enabled", "yes", "--maxmemory", "30mb", "--protected-mode", "no"]
            hosts.start(node, ["redis-server", *options])
            hosts.wait_for_port(node, 6379)
        addresses = [f"{hosts.ip(node)}:6379" for node in hosts.nodes]
        hosts.run(["redis-cli", "--cluster", "create", *addresses, "--cluster-yes"])

        def each(*words):
            return [hosts.run(["redis-cli", "-h", node, *words]).out.strip() for node in hosts.nodes]

        hosts.until(lambda: all("cluster_state:ok" in info for info in each("CLUSTER", "INFO")))
        line = "compare --value-size 10k --duration 1s --rounds 1 --keys 5 --preload"
        assert quorate(hosts, "redis://n1", f"{line} 4k").code == 254
        # One shard alone could not take this. So short a comparison may be inconclusive.
        assert quorate(hosts, "redis://n1", f"{line} 2k").code in (0, 2)
        assert each("DBSIZE") == ["0"] * 3


def start_quorate(store, line):
    command = [QUORATE, *line.split(), "--connect", store.url]
    return subprocess.Popen(store.hosts.command(command), stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True)


def test_a_load_stops_at_an_eviction_that_the_application_causes():
    with Hosts(1) as hosts:
        redis = Redis(hosts, "--maxmemory", "8mb", "--maxmemory-policy", "volatile-lru")
        run = start_quorate(redis, "run --duration 10m")
        hosts.until(redis.test_keys)
        # The room is the same before and after this.
        limit = "CONFIG SET maxmemory"
        hosts.run(["redis-cli", "-h", "n1"], stdin=f"{limit} 1\nPING\n{limit} 8mb\n")
        said = " ".join(run.communicate(timeout=60)[0].split())
        assert run.returncode == 254
        assert re.search(r"load was stopped, because \S+ has evicted \d+ keys.*Raise `maxmemory`", said), said
        assert redis.test_keys() == 0


def test_even_an_allowed_load_stops_at_an_alarm_and_the_remedy_works():
    with Hosts(1) as hosts:
        etcd = Etcd(hosts, "--quota-backend-bytes", 2 << 20)
        called = quorate(hosts, etcd.url, "compare --preload 5k --value-size 8k --allow-full")
        assert called.code == 254, called
        assert re.search("raised the alarm NOSPACE.*Compact its history, defragment.*disarm", called.text), called
        assert etcd.test_keys() == 0
        assert_refused(etcd, "run --allow-full")
        revision = json.loads(etcd.ask("get", "app", "-w", "json"))["header"]["revision"]
        for words in (["compact", "--physical", revision], ["defrag"], ["alarm", "disarm"]):
            etcd.ask(*words)
        assert quorate(hosts, etcd.url, "run --duration 3s").code == 0
        etcd.assert_unharmed()


@pytest.mark.parametrize("size", [0, 100, 1000, 2100, 9000, 70_000])
@pytest.mark.parametrize("kind", [Redis, Etcd])
def test_a_load_takes_less_than_the_room_that_its_estimate_requires(kind, size):
    line = f"compare --preload {4_000_000 // (size + 300)} --keys 5 --value-size {size} --duration 1s --rounds 1"
    with Hosts(1) as hosts:
        store = kind(hosts)
        before = store.used()
        estimate = bytes_after("data size about", quorate(hosts, store.url, f"{line} --dry-run").text)
        assert quorate(hosts, store.url, line).code in (0, 2)
        print(f"{kind.__name__}, {size} bytes: {(store.used() - before) / estimate:.2f} of the estimate")
        # A load may take half of the free room, and is stopped at three quarters.
        assert estimate / 4 < store.used() - before < estimate * 1.5


def kill_with_watchdog(hosts, line, url, condition):
    """Starts a command, and kills it and all that it has started, as the loss of its machine would."""
    script = '"$@" > /dev/null & until [ -e stop ]; do kill -0 $!; sleep 0.05; done'
    command = ["unshare", "--pid", "--fork", "--mount-proc", "sh", "-ec", script, "sh", QUORATE, *line.split()]
    process = subprocess.Popen(hosts.command([*command, "--connect", url]))
    hosts.until(lambda: process.poll() is not None or condition(), 3600)
    hosts.write("stop", "")
    assert process.wait() == 0
    (hosts.dir / "stop").unlink()


def assert_doctor_continues(store):
    if not isinstance(store, Redis):
        # Redis unlinks all keys within a few round trips.
        kill_with_watchdog(store.hosts, "doctor", store.url, lambda: store.test_keys() < KEYS * 0.9)
        assert store.test_keys() > 0
    called = store.hosts.quorate("doctor", "--connect", store.url)
    assert called.code == 0, called
    assert store.test_keys() == 0
    store.assert_unharmed()


PRELOAD = f"compare --preload {KEYS} --preload-rate 1M --allow-full --duration 1h"


@pytest.mark.parametrize("kind", [Redis, Etcd, ZooKeeper])
def test_a_whole_preload_is_removed_after_the_loss_of_the_machine(kind):
    with Hosts(1) as hosts:
        store = kind(hosts)
        kill_with_watchdog(hosts, PRELOAD, store.url, lambda: store.test_keys() > KEYS)
        if kind is ZooKeeper:
            assert "quorate-own" in test_zookeeper.shell(hosts, "ls /")
        assert_doctor_continues(store)


@pytest.mark.parametrize("kind", [Redis, Etcd, ZooKeeper])
def test_the_watchdog_removes_a_preload_after_a_kill(kind):
    with Hosts(1) as hosts:
        store = kind(hosts)
        script = 'echo $$ > pid; exec "$@"'
        command = ["sh", "-c", script, "sh", QUORATE, *PRELOAD.split(), "--connect", store.url]
        process = subprocess.Popen(hosts.command(command))
        hosts.until(lambda: store.test_keys() > KEYS / 20, 600)
        hosts.run(["sh", "-c", "kill -KILL $(cat pid)"])
        process.wait()
        hosts.until(lambda: store.test_keys() == 0, 600)
        store.assert_unharmed()


def test_the_flat_znodes_of_an_earlier_release_are_removed():
    with Hosts(1) as hosts:
        store = ZooKeeper(hosts)
        hosts.run([sys.executable, "-c", FLAT_ZNODES, KEYS])
        assert store.test_keys() == KEYS + 1
        assert_doctor_continues(store)


def test_a_preload_outlasts_pauses_and_quotes_the_error_that_ends_it():
    with Hosts(1) as hosts:
        redis = Redis(hosts)
        compare = start_quorate(redis, "compare --preload 15k --preload-rate 1k --duration 1s --rounds 1")
        for pause in range(1, 6):
            hosts.until(lambda pause=pause: redis.test_keys() > 1000 * pause)
            hosts.run(["sh", "-c", "./fault pause; sleep 2.5; ./fault resume"], env={"NODE_IP": hosts.ip("n1")})
        said = compare.communicate(timeout=300)[0]
        # So short a comparison may be inconclusive.
        assert compare.returncode in (0, 2), said

        compare = start_quorate(redis, "compare --preload 15k --preload-rate 1k")
        hosts.until(lambda: redis.test_keys() > 1000)
        redis.ask("CONFIG", "SET", "min-replicas-to-write", "1")
        said = ""
        while "last write" not in said and "could not be removed" not in said:
            said += compare.stdout.readline()
        redis.ask("CONFIG", "SET", "min-replicas-to-write", "0")
        said = " ".join((said + compare.communicate(timeout=300)[0]).split())
        assert compare.returncode == 254
        assert '"NOREPLICAS Not enough good replicas to write."' in said
        hosts.until(lambda: redis.test_keys() == 0)


def start_mongodb(hosts):
    # Only the hosts see the disk that the test has mounted.
    hosts.run(["mkdir", "n1/27017"])
    test_mongodb.serve(hosts, "n1", "--replSet", "shop")
    initiate = "import pymongo; pymongo.MongoClient('n1', directConnection=True).admin.command('replSetInitiate')"
    hosts.until(lambda: hosts.run([sys.executable, "-c", initiate]))
    return "mongodb://n1/shop"


def start_kafka(hosts):
    settings = {
        "process.roles": "broker,controller",
        "node.id": 1,
        "controller.quorum.voters": "1@n1:9093",
        "controller.listener.names": "CONTROLLER",
        "listeners": "PLAINTEXT://n1:9092,CONTROLLER://n1:9093",
        "log.dirs": hosts.dir / "n1",
    }
    file = hosts.write("kafka.properties", "".join(f"{name}={value}\n" for name, value in settings.items()))
    java = ["java", "-Xmx300m", "-XX:TieredStopAtLevel=1", "-cp", f"{installed('kafka')}/lib/*"]
    hosts.run([*java, "kafka.tools.StorageTool", "format", "-t", "A" * 21 + "Q", "-c", file])
    hosts.start("n1", [*java, "kafka.Kafka", file])
    hosts.wait_for_port("n1", 9092)
    return "kafka://n1"


@pytest.mark.parametrize("start", [start_mongodb, start_kafka])
def test_the_room_is_that_of_the_disk(start):
    with Hosts(1) as hosts:
        hosts.run(["mount", "-t", "tmpfs", "-o", "size=1000M", "none", "n1"])
        url = start(hosts)
        hosts.until(lambda: "(disk)" in hosts.quorate("run", "--connect", url, "--dry-run").text)
        hosts.run(["fallocate", "-l", "300M", "n1/other"])
        plan = hosts.quorate("run", "--connect", url, "--dry-run").text
        free = int(hosts.run(["df", "--output=avail", "-B1", "n1"]).out.split()[1])
        assert "of 1000 MiB (disk)" in plan
        assert bytes_after("has", plan.partition("free room")[2]) == pytest.approx(free, rel=0.2)
        called = hosts.quorate("run", "--connect", url, "--keys", "5M", "--rate", "1M", "--ops", "10M", "--record-only")
        assert called.code == 254, called
        assert "the load does not fit" in called.text


def test_the_room_of_nats_is_that_of_the_account():
    accounts = "accounts { SHOP { jetstream: { max_file: 20MB }, users: [{ user: app, password: secret }] } }"
    with Hosts(1) as hosts:
        test_nats.start(hosts, "n1", accounts)
        plan = hosts.quorate("run", "--connect", test_nats.URL, "--dry-run").text
        assert "20 MiB free of 20 MiB (storage limit of the account)" in plan
        called = hosts.quorate("compare", "--connect", test_nats.URL, "--preload", "20k", "--value-size", "1k")
        assert called.code == 254, called
        assert "the load does not fit" in called.text


# Writes every 10 ms until its input ends, and then prints how many writes have succeeded, and the other answers.
APPLICATION = r"""
import http.client, json, select, socket, sys
def etcd():
    server = http.client.HTTPConnection("n1", 2379)
    while True:
        server.request("POST", "/v3/kv/put", '{"key": "YXBw", "value": "MQ=="}')
        yield server.getresponse().read().decode()
def nats():
    server = socket.create_connection(("n1", 4222)).makefile("rw", newline="")
    server.write('CONNECT {"verbose":false,"user":"app","pass":"secret"}\r\nSUB _INBOX.app 1\r\n')
    while True:
        server.write("PONG\r\nPUB heartbeats _INBOX.app 1\r\n1\r\n")
        server.flush()
        while not next(server).startswith("MSG"):
            pass
        yield next(server)
answers = []
for answer in globals()[sys.argv[1]]():
    answers.append(answer)
    if select.select([sys.stdin], [], [], 0.01)[0]:
        break
refused = [answer for answer in answers if "error" in answer]
print(json.dumps([len(answers) - len(refused), refused]))
"""

# Fills etcd with records that stay, between heartbeats that are overwritten, until its file has this size.
SCATTER = """
import base64, json, sys, time, urllib.request
def call(path, **body):
    return json.load(urllib.request.urlopen(f"http://n1:2379/v3/{path}", json.dumps(body).encode()))
text = lambda value: base64.b64encode(value.encode()).decode()
size = lambda: int(call("maintenance/status")["dbSize"])
while size() < int(sys.argv[1]):
    keys = [f"records/{time.time()}/{n}" if n % 24 < 6 else f"heartbeats/{n}" for n in range(120)]
    puts = [{"request_put": {"key": text(key), "value": text("x" * 1000)}} for key in keys]
    revision = call("kv/txn", success=puts)["header"]["revision"]
    time.sleep(0.12 if size() > 0.8 * int(sys.argv[1]) else 0)
call("kv/compaction", revision=revision, physical=True)
for _ in range(3):
    call("kv/put", key=text("app"))
    time.sleep(0.15)
"""

# Publishes so many messages of 100 kB to the stream `orders`.
ORDERS = r"""
import socket, sys
server = socket.create_connection(("n1", 4222)).makefile("rw", newline="")
server.write('CONNECT {"verbose":false,"user":"app","pass":"secret"}\r\nSUB _INBOX.fill 1\r\n')
for _ in range(int(sys.argv[1])):
    server.write(f"PUB orders _INBOX.fill 100000\r\n{'x' * 100000}\r\n")
    server.flush()
    while not next(server).startswith("MSG"):
        pass
    assert "error" not in next(server)
"""
SHOP = "accounts { SHOP { jetstream: enabled, users: [{ user: app, password: secret }] } }"
VALUE_SIZES = [100, 1000, 2100, 4000, 9000, 16_000, 64_000, 130_000, 256_000, 512_000]


@contextmanager
def writing(hosts, store):
    """An application writes all the while, and none of its writes may be refused."""
    command = hosts.command([sys.executable, "-c", APPLICATION, store])
    with subprocess.Popen(command, stdin=subprocess.PIPE, stdout=subprocess.PIPE) as application:
        yield
        written, refused = json.loads(application.communicate()[0])
    assert (written > 0, refused[:3]) == (True, [])


def preloads(draw, least, most):
    """For each size of values, a preload of few bytes in all, and one of many."""
    for size in VALUE_SIZES:
        for total in (draw.uniform(least, 2 * least), draw.uniform(most / 4, most)):
            keys = max(1, int(total / (size + 200)))
            yield f"compare --preload {keys} --value-size {size} --keys 1 --rate 2 --duration 1s --rounds 1"


def is_accepted(called):
    # So short a comparison may be inconclusive.
    assert called.code in (0, 1, 2) or "nothing was written" in called.text, called
    return called.code != 254


def test_an_application_goes_on_writing_to_an_etcd_that_is_compacted_but_nearly_full():
    draw, quota, accepted = random.Random(1), 64 << 20, []
    for line in preloads(draw, 200_000, 24 << 20):
        with Hosts(1) as hosts:
            etcd = Etcd(hosts, "--quota-backend-bytes", quota)
            hosts.run([sys.executable, "-c", SCATTER, int(quota * draw.uniform(0.8, 0.92))])
            before = etcd.used()
            with writing(hosts, "etcd"):
                plan = quorate(hosts, etcd.url, f"{line} --dry-run")
                accepted.append(is_accepted(quorate(hosts, etcd.url, line)))
            print(f"{line}: accepted: {accepted[-1]}; the file grew from {before} to {etcd.used()}")
            assert (plan.code == 0, etcd.ask("alarm", "list")) == (accepted[-1], "")
    assert len(accepted) == 20
    assert 5 <= sum(accepted) <= 15


@pytest.mark.parametrize(("nodes", "query"), [(1, ""), (1, "?http_port=8222"), (3, "")])
def test_an_application_goes_on_writing_to_a_nats_with_a_small_limit_of_the_server(nodes, query):
    with Hosts(nodes) as hosts:
        for node in hosts.nodes:
            routes = test_nats.ROUTES if nodes > 1 else ""
            test_nats.start(hosts, node, f"http_port: 8222\n{routes}\n{SHOP}", "max_file_store: 16MB")
        for stream in ("orders", "heartbeats"):
            test_nats.create(hosts, stream, nodes)
        hosts.run([sys.executable, "-c", ORDERS, 60])
        with writing(hosts, "nats"):
            lines = preloads(random.Random(nodes), 200_000, 32 << 20)
            accepted = [is_accepted(quorate(hosts, test_nats.URL + query, line)) for line in lines]
        assert len(accepted) == 20
        assert 5 <= sum(accepted) <= 15
        assert test_nats.streams(hosts) == ["heartbeats", "orders"]


def test_the_first_refusal_of_a_store_that_hides_its_room_stops_the_load():
    """Another account has nearly filled the server, and nothing tells that to an ordinary user."""
    accounts = SHOP.replace(
        "{ SHOP", "{ TEST { jetstream: enabled, users: [{ user: tester, password: secret }] }, SHOP"
    )
    with Hosts(1) as hosts:
        test_nats.start(hosts, "n1", accounts, "max_file_store: 16MB")
        test_nats.create(hosts, "orders", 1)
        hosts.run([sys.executable, "-c", ORDERS, 150])
        called = quorate(hosts, "nats://tester:secret@n1", "compare --preload 300 --value-size 16k --duration 1s")
        assert called.code == 254, called
        assert 'refused a write for lack of room: "insufficient resources (10023)"' in called.text, called
        hosts.run([sys.executable, "-c", ORDERS, 10])
