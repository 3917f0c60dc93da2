"""MongoDB as its users run it: replica sets with access control, with and without an arbiter."""

import itertools
import json
import sys
import time
from collections.abc import Iterator, Mapping, Sequence
from functools import partial
from typing import Any

import pytest
from hosts import Hosts, Word, installed, passes

LINEARIZABLE = ("--read", "linearizable")
WRITER = {"role": "readWrite", "db": "shop"}
USERS: dict[str, dict[str, Any]] = {
    "app": {"pwd": "secret", "roles": [WRITER]},
    "monitor": {"pwd": "secret", "roles": [WRITER, {"role": "clusterMonitor", "db": "admin"}]},
    "old": {"pwd": "secret", "roles": [WRITER], "mechanisms": ["SCRAM-SHA-1"]},
    "roman": {"pwd": "Ⅸ", "roles": [WRITER], "mechanisms": ["SCRAM-SHA-256"]},
}

# Sends a command with the official driver, and prints the reply.
COMMAND = """
import sys
from bson.json_util import dumps, loads
from pymongo import MongoClient
url, database, command = sys.argv[1:]
print(dumps(MongoClient(url, serverSelectionTimeoutMS=5000)[database].command(loads(command))))
"""

# Prints for each URL whether the official driver can read and write with its options.
PROBE = """
import json, sys
from concurrent.futures import ThreadPoolExecutor
from pymongo import MongoClient, errors
def works(operation):
    try:
        operation()
    except errors.PyMongoError:
        return False
    return True
def probe(url):
    orders = MongoClient(url, serverSelectionTimeoutMS=2000, wTimeoutMS=2000, retryWrites=False).shop.orders
    return {
        "reads": works(lambda: orders.find_one({"_id": url}, max_time_ms=2000)),
        "writes": works(lambda: orders.update_one({"_id": url}, {"$inc": {"n": 1}}, upsert=True)),
    }
print(json.dumps(list(ThreadPoolExecutor(9).map(probe, sys.argv[1:]))))
"""


def command(hosts: Hosts, url: str, database: str, body: Mapping[str, object], node: str = "") -> Any:
    return json.loads(hosts.run([sys.executable, "-c", COMMAND, url, database, json.dumps(body)], node=node).out)


def serve(hosts: Hosts, node: str, *options: Word, port: int = 27017, program: str = "mongod") -> None:
    """Starts a server. Only its size differs from the defaults."""
    words: list[Word] = [installed("mongodb@8") / "bin" / program, "--port", port, "--nounixsocket", *options]
    words += ["--bind_ip", f"127.0.0.1,{hosts.ip(node)}", *(["--ipv6"] if ":" in hosts.prefix else [])]
    if program == "mongod":
        (hosts.dir / node / str(port)).mkdir()
        words += ["--dbpath", f"{node}/{port}", "--wiredTigerCacheSizeGB", "0.25"]
    hosts.start(node, words)
    hosts.wait_for_port(node, port)


def replica_set(hosts: Hosts, members: Sequence[Mapping[str, object]], *options: Word, query: str = "") -> None:
    """Starts a set with access control and `USERS`, whose first node is the primary."""
    hosts.write("key", "c2hhcmVkIGJ5IHRoZSBtZW1iZXJz").chmod(0o600)
    for node in hosts.nodes:
        serve(hosts, node, "--replSet", "rs0", "--keyFile", "key", *options)
    config = [{"_id": place, "host": hosts.host(hosts.nodes[place]), **own} for place, own in enumerate(members)]
    local = f"127.0.0.1/?directConnection=true{query}"
    command(hosts, f"mongodb://{local}", "admin", {"replSetInitiate": {"_id": "rs0", "members": config}}, "n1")
    hosts.until(lambda: command(hosts, f"mongodb://{local}", "admin", {"hello": 1}, "n1")["isWritablePrimary"])
    command(hosts, f"mongodb://{local}", "admin", {"createUser": "root", "pwd": "root", "roles": ["root"]}, "n1")
    everywhere = {"writeConcern": {"w": sum("arbiterOnly" not in member for member in members)}}
    for name, user in USERS.items():
        command(hosts, f"mongodb://root:root@{local}", "shop", {"createUser": name, **user, **everywhere}, "n1")


def url(hosts: Hosts, user: str = "app", node: str = "n2", query: str = "") -> str:
    return f"mongodb://{user}:secret@{hosts.host(node)}/shop?replicaSet=rs0{query}"


def collections(hosts: Hosts, address: str = "") -> list[str]:
    reply = command(hosts, address or url(hosts), "shop", {"listCollections": 1})
    return [collection["name"] for collection in reply["cursor"]["firstBatch"]]


def roles(explained: Any) -> list[str]:
    return sorted(member["roles"][0] for member in explained["members"])


class TestThreeMembers:
    @pytest.fixture(scope="class")
    @classmethod
    def hosts(cls) -> Iterator[Hosts]:
        with Hosts(3) as hosts:
            replica_set(hosts, [{"priority": 2, "tags": {"az": "a"}}, {"tags": {"az": "b"}}, {"tags": {"az": "c"}}])
            yield hosts

    @pytest.mark.parametrize("user", ["app", "monitor"])
    def test_one_address_leads_to_all_members(self, hosts: Hosts, user: str) -> None:
        explained = hosts.explain(url(hosts, user), *LINEARIZABLE)
        assert explained["product"].startswith("MongoDB 8.")
        assert roles(explained) == ["primary", "voter", "voter"]
        assert [member["rack"] for member in explained["members"]] == ["a", "b", "c"]
        assert explained["promise"]["condition"] == "linearizable"
        assert any("clusterMonitor" in note for note in explained["notes"]) == (user == "app")

    def test_options_of_the_url_are_the_modes(self, hosts: Hosts) -> None:
        query = "&w=2&journal=true&wtimeoutMS=900&readConcernLevel=majority&retryWrites=true&appName=shop"
        assert hosts.explain(url(hosts, "monitor", query=query))["promise"]["condition"] == "sequential"
        # An ordinary user cannot see whether two members are a majority.
        for user, condition in [("monitor", "sequential"), ("app", "eventual")]:
            run = hosts.test(url(hosts, user, query=query), "--expect", "promise")
            assert run.code == 0, run
            assert (run.verdict["system"]["write"], run.verdict["promise"]["condition"]) == ("2", condition)

    @pytest.mark.parametrize("read", ["local", "available", "majority", "snapshot"])
    def test_secondaries_answer_at_each_read_concern(self, hosts: Hosts, read: str) -> None:
        run = hosts.test(url(hosts, query="&readPreference=secondary"), "--read", read, "--clients", 3)
        events = map(json.loads, (run.folder / "history.jsonl").read_text().splitlines())
        assert run.verdict["judgement"] != "broken", run
        readers = {event["process"] % 3 for event in events if (event["type"], event["f"]) == ("ok", "read")}
        assert readers == {1, 2}

    @pytest.mark.parametrize(
        ("login", "query"),
        [
            ("old:secret", ""),
            ("app:secret", "?authMechanism=SCRAM-SHA-1"),
            ("roman:%E2%85%A8", "?authMechanism=SCRAM-SHA-256"),
            ("root:root", "?authSource=admin"),
        ],
    )
    def test_logins(self, hosts: Hosts, login: str, query: str) -> None:
        run = hosts.test(f"mongodb://{login}@n1/shop{query}", *LINEARIZABLE)
        assert run.code == 0, run

    @pytest.mark.parametrize(
        ("address", "problem"),
        [
            ("app:wrong@n1/shop", "SCRAM-SHA-256 of app with authSource=shop was refused"),
            ("app:secret@n1", "authSource=admin was refused"),
            ("n1/shop", "requires a login"),
            ("app:secret@n1/bank?authSource=shop", "readWrite on the database `bank`"),
            ("app:secret@n1/shop?authMechanism=GSSAPI", "authMechanism=GSSAPI is not supported"),
            ("n1/shop?authMechanism=MONGODB-X509", "needs a certificate"),
            ("app:secret@n1/shop?replicaSet=rs1", "belongs to the replica set `rs0`"),
            ("app:secret@n1,10.91.0.1/shop", "n1"),
            ("monitor:secret@n1/shop?w=4", "w=4 needs as many members with data"),
            ("app:secret@n1/shop?readConcernLevel=linearizable&readPreference=nearest", "requires the primary"),
        ],
    )
    def test_refusals(self, hosts: Hosts, address: str, problem: str) -> None:
        run = hosts.test(f"mongodb://{address}")
        assert run.code not in (0, 1, 2) and problem in run.text, run
        assert collections(hosts) == []

    def test_doctor_removes_what_a_killed_run_left(self, hosts: Hosts) -> None:
        command(hosts, url(hosts), "shop", {"insert": "quorate", "documents": [{"_id": 0}]})
        assert "quorate doctor" in hosts.test(url(hosts)).text
        hosts.clean_up(url(hosts))
        assert collections(hosts) == []

    def test_linearizable_reads_hold_under_faults(self, hosts: Hosts) -> None:
        run = passes(lambda: hosts.test(url(hosts), *LINEARIZABLE, faults=["crash", "partition"], seconds=45))
        assert (run.verdict["judgement"], run.verdict["promise"]["condition"]) == ("kept", "linearizable")
        assert run.verdict["system"]["product"] == "MongoDB" and len(run.members) == 3
        hosts.until(lambda: collections(hosts) == [])


QUERIES = {
    "default": "",
    "committed": "&w=1&readConcernLevel=majority",
    "nearest": "&w=2&readConcernLevel=majority&readPreference=nearest",
    "linearizable": "&w=majority&readConcernLevel=linearizable",
    "snapshot": "&w=1&readConcernLevel=snapshot",
    "secondary": "&w=1&readPreference=secondary",
    "all": "&w=3&readConcernLevel=majority&readPreference=primaryPreferred",
}


def assert_agreement(hosts: Hosts, down: Sequence[str], has_arbiter: bool) -> bool:
    """Compares what works for the official driver with what `quorate explain` says."""
    up = next(node for node in hosts.nodes if node not in down)
    urls = {name: url(hosts, node=up, query=query) for name, query in QUERIES.items()}
    found = dict(zip(urls, json.loads(hosts.run([sys.executable, "-c", PROBE, *urls.values()]).out), strict=True))
    if has_arbiter and down == ("n1", "n2"):
        assert not any(works for one in found.values() for works in one.values())
        assert "no member with data answers" in hosts.quorate("explain", "--connect", urls["default"]).text
        return True
    if has_arbiter and down in [("n2",), ("n1", "n3"), ("n2", "n3")]:
        # These reads stop once the last member with data wins an election, so the rule does not count on them.
        name = "secondary" if "n3" in down else "committed"
        assert found[name]["reads"], down
        found[name]["reads"] = False
    explained = {name: hosts.explain(address) for name, address in urls.items()}
    assert {name: one["now"] for name, one in explained.items()} == found, down
    for one in (explained["default"], hosts.explain(url(hosts, "monitor", up))):
        assert one["down"] == [hosts.ip(node) for node in down]
    return True


def is_whole(hosts: Hosts, copies: int) -> bool:
    """Whether the first node is the primary, and all members with data have its writes."""
    insert = {"insert": "orders", "documents": [{}], "writeConcern": {"w": copies, "wtimeout": 5000}}
    first = url(hosts, node="n1", query="&directConnection=true")
    return "writeConcernError" not in command(hosts, first, "shop", insert)


@pytest.mark.parametrize("has_arbiter", [False, True], ids=["secondary", "arbiter"])
def test_the_rule_agrees_with_the_server_whichever_members_are_down(has_arbiter: bool) -> None:
    with Hosts(3) as hosts:
        replica_set(hosts, [{"priority": 2}, {}, {"arbiterOnly": True} if has_arbiter else {}])
        root = "mongodb://root:root@n1"
        config = command(hosts, root, "admin", {"replSetGetConfig": 1})["config"]
        config["version"] += 1
        config["settings"] |= {"electionTimeoutMillis": 2000, "heartbeatIntervalMillis": 500}
        command(hosts, root, "admin", {"replSetReconfig": config})
        if has_arbiter:
            run = hosts.test(url(hosts, "monitor", "n3"), "--expect", "promise", "--set", "j=true")
            assert run.code == 0 and run.verdict["system"]["write"] == "1", run
        for down in [subset for count in range(3) for subset in itertools.combinations(hosts.nodes, count)]:
            hosts.until(partial(is_whole, hosts, 2 if has_arbiter else 3))
            if has_arbiter:
                # An arbiter that has restarted may need the other members to learn its role.
                arbiter = "mongodb://n3/?directConnection=true"
                hosts.until(lambda arbiter=arbiter: command(hosts, arbiter, "admin", {"hello": 1}).get("arbiterOnly"))
            for node in down:
                hosts.fault("kill", node)
            # A primary without a majority still acknowledges writes until it steps down.
            time.sleep(3)
            hosts.until(partial(assert_agreement, hosts, down, has_arbiter), 60)
            for node in down:
                hosts.fault("start", node)


def test_tls_certificates_and_ipv6() -> None:
    with Hosts(1, ipv6=True) as hosts:
        for name in ("server", "client"):
            hosts.write(f"{name}.both", "".join(path.read_text() for path in hosts.certify(name)))
        tls = "&tlsCAFile=ca.pem&tlsCertificateKeyFile=client.both"
        any_name = f"{tls}&tlsAllowInvalidHostnames=true"
        options = ["--tlsMode", "requireTLS", "--tlsCAFile", "ca.pem", "--tlsCertificateKeyFile", "server.both"]
        replica_set(hosts, [{}], *options, query=any_name)
        root = f"mongodb://root:root@{hosts.host('n1')}/?directConnection=true{any_name}"
        command(hosts, root, "$external", {"createUser": "CN=client", "roles": [WRITER]})
        by_certificate = f"mongodb://{hosts.host('n1')}/shop?authMechanism=MONGODB-X509"
        for words in [
            [url(hosts, node="n1", query=any_name)],
            [by_certificate + tls, "--tls-skip-hostname"],
        ]:
            run = hosts.test(*words, *LINEARIZABLE)
            assert run.code == 0, run
        assert "certificate" in hosts.test(by_certificate + tls).text
        assert "requires TLS" in hosts.test(url(hosts, node="n1")).text
        assert collections(hosts, root) == []


def test_what_is_no_replica_set_is_refused_by_name() -> None:
    with Hosts(1) as hosts:
        serve(hosts, "n1", port=1)
        for port, kind in [(2, "configsvr"), (3, "shardsvr")]:
            serve(hosts, "n1", f"--{kind}", "--replSet", kind, port=port)
            config = {"_id": kind, "members": [{"_id": 0, "host": f"n1:{port}"}]}
            command(hosts, f"mongodb://n1:{port}/?directConnection=true", "admin", {"replSetInitiate": config})
        serve(hosts, "n1", "--configdb", "configsvr/n1:2", port=4, program="mongos")
        hosts.until(lambda: command(hosts, "mongodb://n1:4", "admin", {"addShard": "shardsvr/n1:3"}))
        for port, problem in enumerate(["standalone", "config server", "a shard", "mongos"], 1):
            run = hosts.test(f"mongodb://n1:{port}")
            assert problem in run.text and "not supported" in run.text, run
