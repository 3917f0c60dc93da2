"""`--compose` on Docker and on Podman: it reaches what the user has named, and nothing else on the engine."""

import json
import re
import secrets
import subprocess
from collections.abc import Iterator

import pytest
from containers import Containers, Docker, program
from hosts import QUORATE, installed, passes

IMAGE = "localhost/db"
KILLS = ["--nemesis", "kill", "--rate", "20", "--time-limit", "12s"]


def service(command: str, **more: object) -> dict:
    return {"image": IMAGE, "command": ["sh", "-c", command], "stop_grace_period": "1s", **more}


def etcd(names: str, scheme: str = "http", options: str = "", **more: object) -> dict:
    """A member for each letter."""

    def member(name: str) -> dict:
        members = ",".join(f"{other}=http://{other}:2380" for other in names)
        command = f"exec etcd --name {name} --initial-cluster {members} --listen-peer-urls http://0.0.0.0:2380"
        command += f" --initial-advertise-peer-urls http://{name}:2380 --listen-client-urls {scheme}://0.0.0.0:2379"
        return service(f"{command} --advertise-client-urls {scheme}://{name}:2379 {options}", **more)

    return {name: member(name) for name in names}


def describe(host: Containers, file: str, services: dict, **more: object) -> str:
    """Writes a file whose project is named after its folder."""
    host.write(file, json.dumps({"services": services, **more}))
    return file


def state(host: Containers) -> list[str]:
    """Everything on the engine. A container that was killed or replaced has another line afterwards."""
    names, line = host.containers(), "{{.Name}} {{.Id}} {{.State.Status}} {{.State.StartedAt}}"
    lines = host.engine("container", "inspect", "-f", line, *names).splitlines() if names else []
    lines += host.engine("volume", "ls", "-q").split() + host.engine("network", "ls", "-q").split()
    return sorted(lines if isinstance(host, Docker) else lines + host.engine("pod", "ps", "-q").split())


@pytest.fixture(params=[Docker, Containers], ids=["docker", "podman"])
def host(request: pytest.FixtureRequest) -> Iterator[Containers]:
    """An engine with a second project, and with unrelated containers and volumes, all of which must stay untouched."""
    with request.param() as host:
        nats = installed("nats") / "bin/nats-server"
        host.build(IMAGE, [*map(program, ["etcd", "etcdctl", "redis-server", "redis-cli", "nft"]), nats])
        host.compose("up", "-d", file=describe(host, "second/compose.yaml", etcd("a", volumes=["/data"])))
        host.engine("run", "-d", "--name", "bystander", "--volume", "/data", IMAGE, "sleep", "9999")
        host.engine("create", "--name", "unrelated", IMAGE)
        host.engine("volume", "create", "unused")
        before = state(host)
        yield host
        assert set(before) <= set(state(host))


def test_another_file_in_the_folder_keeps_its_containers_and_volumes(host: Containers) -> None:
    host.compose("up", "-d", file=describe(host, "shop/compose.yaml", etcd("x") | {"web": service("true")}))
    host.engine("volume", "create", "shop_old")
    host.write("shop/.env", "COMPOSE_REMOVE_ORPHANS=true\n")
    services = etcd("abc", volumes=["/data", "old:/old", "new:/new"])
    file = describe(host, "shop/compose.test.yaml", services, volumes={"old": {}, "new": {}})
    host.until(lambda: any("exited" in line for line in state(host)))
    before = state(host)
    faults = ["--nemesis", "partition,kill,pause", "--rate", "20"]
    run = passes(lambda: host.judged("--compose", file, *faults))
    assert [re.split("[-_]", name)[:2] for name in run.members] == [["shop", name] for name in "abc"], run
    assert state(host) == before


def test_a_file_with_the_same_services_needs_a_project_of_its_own(host: Containers) -> None:
    host.compose("up", "-d", file=describe(host, "shop/compose.yaml", etcd("a")))
    before = state(host)
    for file in ["shop/compose.test.yaml", "elsewhere/shop/compose.yaml"]:
        run = host.judged("--compose", describe(host, file, etcd("abc")), *KILLS)
        assert run.code == 254 and "COMPOSE_PROJECT_NAME" in run.text, run
        assert state(host) == before
    passes(lambda: host.judged("--compose", file, *KILLS, env={"COMPOSE_PROJECT_NAME": "test"}))
    assert state(host) == before


def test_a_network_with_other_settings_is_not_replaced(host: Containers) -> None:
    host.compose("up", "--no-start", file=describe(host, "shop/compose.yaml", {"web": service("true")}))
    before = state(host)
    for settings in [{"ipam": {"config": [{"subnet": "10.88.7.0/24"}]}}, {"internal": True}, {"labels": {"a": "b"}}]:
        file = describe(host, "shop/test.yaml", etcd("a"), networks={"default": settings})
        called = host.quorate("explain", "--compose", file)
        assert state(host) == before
        # podman-compose uses the network as it is.
        if isinstance(host, Docker):
            assert called.code == 254 and "replace the network shop_default" in called.text, called
        else:
            assert called.code == 0, called


def test_a_start_that_fails_leaves_nothing_and_takes_nothing(host: Containers) -> None:
    before = state(host)
    services = etcd("a", container_name="unrelated", volumes=["new:/data"])
    file = describe(host, "shop/compose.yaml", services, name="shop", volumes={"new": {}})
    run = host.judged("--compose", file, *KILLS)
    assert run.code == 254 and "has failed" in run.text, run
    assert state(host) == before


@pytest.mark.parametrize(("end", "why"), [("exit 3", "have exited"), ("sleep 9999", "cannot be reached")])
def test_a_project_that_never_serves_leaves_its_logs_and_reports(host: Containers, end: str, why: str) -> None:
    before, services = state(host), etcd("abc")
    for name, member in services.items():
        member["command"][2] = f"echo {name} lacks its licence; {end}; {member['command'][2]}"
    file = describe(host, "shop/compose.yaml", services)
    run = host.judged("--compose", file, *KILLS, "--junit", "junit.xml", "--markdown", "summary.md")
    assert run.code == 254 and why in run.text and "start-logs" in run.text, run
    logs = "".join(log.read_text() for log in host.dir.glob("start-logs/*/*.log"))
    assert all(f"{name} lacks its licence" in logs for name in services), logs
    assert all("start-logs" in (host.dir / report).read_text() for report in ["junit.xml", "summary.md"])
    assert state(host) == before


def test_the_files_and_services_are_those_of_up(host: Containers) -> None:
    def size(file: str, **env: str) -> int:
        return len(json.loads(host.run([QUORATE, "explain", "--compose", file, "--json"], env=env).out)["members"])

    file = describe(host, "shop/compose.yaml", etcd("a") | etcd("z", profiles=["debug"]))
    describe(host, "shop/compose.override.yaml", etcd("abc"))
    pair = describe(host, "shop/pair.yaml", etcd("ab"))
    assert (size(file), size(pair), size(file, COMPOSE_FILE=f"{file}:{pair}")) == (3, 2, 2)
    # podman-compose does not take its files from there.
    if isinstance(host, Docker):
        host.write("shop/.env", "COMPOSE_FILE=compose.yaml:pair.yaml\n")
        assert size(file) == 2
        host.write("shop/.env", "COMPOSE_FILE=pair.yaml\n")
        assert size(file) == 1
    host.compose("--profile", "debug", "up", "-d", file=file)
    assert size(file) == 1
    host.compose("stop", "a", file=file)
    before = [line.split()[:3] for line in state(host)]
    assert size(file) == 1
    assert [line.split()[:3] for line in state(host)] == before


def test_a_project_with_tls_is_started_and_followed_to_its_new_ports(host: Containers) -> None:
    host.certify("etcd")
    options = "--cert-file /etcd.pem --key-file /etcd.key --client-cert-auth --trusted-ca-file /ca.pem"
    mounts = [f"{host.dir}/{name}:/{name}" for name in ("etcd.pem", "etcd.key", "ca.pem")]
    file = describe(host, "shop/compose.yaml", etcd("abc", "https", options, volumes=mounts, ports=["127.0.0.1::2379"]))
    tls = ["--compose", file, "--tls-ca=ca.pem", "--tls-cert=etcd.pem", "--tls-key=etcd.key", "--tls-skip-hostname"]
    assert host.quorate("explain", *tls, "--failures", "1").code == 0
    # The second run begins with ports that have changed.
    called = host.quorate("torture", *tls, "--nemesis=kill", "--rate=20", "--runs=2", "--duration=15s")
    assert called.code == 0 and "has not answered" not in called.text, called


def test_a_kill_does_not_empty_a_tmpfs_with_the_data(host: Containers) -> None:
    host.compose("up", "-d", file=describe(host, "shop/compose.yaml", etcd("a", tmpfs=["/data"], container_name="db")))
    host.until(lambda: host.engine("exec", "db", "etcdctl", "put", "own", "key"))
    before = state(host)
    run = host.judged("--compose", "shop/compose.yaml", *KILLS)
    assert run.code == 254 and "/data is a tmpfs" in run.text, run
    assert state(host) == before


def test_a_kill_does_not_break_a_sidecar(host: Containers) -> None:
    sidecar = service("exec sleep 9999", network_mode="service:a")
    host.compose("up", "-d", file=describe(host, "shop/compose.yaml", etcd("a") | {"sidecar": sidecar}))
    before = state(host)
    run = host.judged("--compose", "shop/compose.yaml", *KILLS)
    assert run.code == 254 and "shares a namespace" in run.text, run
    assert state(host) == before


def test_a_helper_image_cuts_links_and_leaves_nothing(host: Containers) -> None:
    before, file = state(host), describe(host, "shop/compose.yaml", etcd("abc"))
    workload = host.write("long.toml", "[[nemesis]]\nfault = 'partition'\nduration = '15s'\n")
    passes(lambda: host.judged(workload, "--compose", file, "--helper-image", IMAGE, "--rate=20", "--time-limit=40s"))
    assert state(host) == before


def test_nothing_is_left_after_quorate_is_killed(host: Containers) -> None:
    before, file = state(host), describe(host, "shop/compose.yaml", etcd("abc", volumes=["/data"]))
    words = [QUORATE, "run", "--compose", file, "--nemesis=pause", "--rate=20", "--time-limit=5m"]
    with subprocess.Popen(host.command(["sh", "-c", 'echo $$ > pid; exec "$@"', "sh", *words])):
        host.until(lambda: host.engine("ps", "-aq", "--filter", "status=paused"))
        host.run(["sh", "-c", "kill -9 $(cat pid)"])
    host.until(lambda: state(host) == before)


def test_a_run_repeats_no_job_on_data_that_exists(host: Containers) -> None:
    services = etcd("a", volumes=["stock:/data"], container_name="db")
    services["fill"] = service("until etcdctl --endpoints a:2379 put balance 0; do sleep 1; done", depends_on=["a"])
    file = describe(host, "shop/compose.yaml", services, volumes={"stock": {}})
    host.compose("up", "-d", file=file)

    def balance() -> str:
        return host.engine("exec", "db", "etcdctl", "get", "--print-value-only", "balance").strip()

    host.until(lambda: balance() == "0")
    host.engine("exec", "db", "etcdctl", "put", "balance", "500")
    for step in ("stop", "down"):
        host.compose(step, file=file)
        called = host.quorate("run", "--compose", file, "--duration", "4s")
        assert called.code == 0 and "not started" in called.text, called
    host.compose("up", "-d", "a", file=file)
    host.until(balance)
    assert balance() == "500"


@pytest.mark.parametrize("storage", ["{}", "./{}"], ids=["volumes", "folders"])
def test_a_question_repeats_no_job_on_data_that_exists(host: Containers, storage: str) -> None:
    services = {name: one | {"volumes": [storage.format(name * 2) + ":/data"]} for name, one in etcd("abc").items()}
    # Only its script shows that this one is a server.
    script = host.write("shop/start.sh", services["c"]["command"][2])
    services["c"] |= {"command": ["sh", "/start.sh"], "volumes": [*services["c"]["volumes"], f"{script}:/start.sh"]}
    put = "until etcdctl --endpoints a:2379 put {} 0; do sleep 1; done"
    services["fill"] = service(put.format("balance"), depends_on=["a"])
    services["app"] = service(put.format("quorate/config") + "; exec sleep 9999", depends_on=["a"])
    services["a"]["container_name"] = "db"
    file = describe(host, "shop/compose.yaml", services, volumes={name * 2: {} for name in "abc"})
    host.compose("up", "-d", file=file)

    def values() -> list[str]:
        return host.engine("exec", "db", "etcdctl", "get", "--prefix", "--print-value-only", "").split()

    host.until(lambda: values() == ["0", "0"])
    for key in ("balance", "quorate/config", "quorate/7"):
        host.engine("exec", "db", "etcdctl", "put", key, "500")
    for step in ("ps", "stop", "down"):
        host.compose(step, file=file)
        before = [line.split()[:3] for line in state(host)]
        assert members(host, file) == (3, 0)
        called = host.quorate("doctor", "--compose", file)
        assert called.code == 0 and "without the mark" in called.text, called
        assert [line.split()[:3] for line in state(host)] == before
    host.compose("up", "-d", "a", "b", file=file)
    host.until(values)
    assert values() == ["500"] * 3


REDIS = "redis-server --dir /data --appendonly yes --appendfsync always --protected-mode no"
RESET = "until redis-cli set stock 0 | grep OK; do sleep 0.2; done; redis-cli shutdown"
AWAITED = {"depends_on": {"prime": {"condition": "service_completed_successfully"}}}
# Jobs that start a server of their own on the data. Nothing in the second script shows that it ends.
OFFLINE_JOBS = {"background": f"{REDIS} & {RESET}; wait", "foreground": f"({RESET}) & exec {REDIS}"}


def fill_offline(host: Containers, storage: str, job: str, server: dict) -> str:
    """A project whose job has filled the data, after which the user has changed it. Only the server runs."""
    volumes = {"volumes": [f"{storage}:/data"]}
    services = {"prime": service(OFFLINE_JOBS[job], **volumes), "kv": server | volumes | {"container_name": "kv"}}
    file = describe(host, "shop/compose.yaml", services, volumes={"stock": {}})
    host.compose("up", "prime", file=file)
    assert stock(host, file) == "0"
    host.engine("exec", "kv", "redis-cli", "set", "stock", "500")
    return file


def stock(host: Containers, file: str) -> str:
    """Starts only the server, and reads the user's key."""
    host.compose("up", "-d", "--no-deps", "kv", file=file)
    host.until(lambda: "PONG" in host.engine("exec", "kv", "redis-cli", "ping"))
    return host.engine("exec", "kv", "redis-cli", "get", "stock").strip()


@pytest.mark.parametrize("host", [Docker], indirect=True)
@pytest.mark.parametrize("storage", ["stock", "./stock"], ids=["volume", "folder"])
@pytest.mark.parametrize("job", OFFLINE_JOBS)
@pytest.mark.parametrize(
    "server",
    [service(f"exec {REDIS}", **AWAITED), service(f"exec {REDIS}", ports=["127.0.0.1::6379"])],
    ids=["awaits", "publishes"],
)
def test_a_question_starts_no_job_that_looks_like_a_server(
    host: Containers, storage: str, job: str, server: dict
) -> None:
    file = fill_offline(host, storage, job, server)
    for step in ("ps", "stop", "down"):
        host.compose(step, file=file)
        before = [line.split()[:3] for line in state(host)]
        for command in ("explain", "doctor"):
            called = host.quorate(command, "--compose", file)
            assert called.code == 0, called
            assert (step != "ps") == ("could change your data: prime" in called.text), called
        assert [line.split()[:3] for line in state(host)] == before
        assert stock(host, file) == "500", step


@pytest.mark.parametrize("host", [Docker], indirect=True)
def test_two_scripts_on_one_volume_need_the_name_of_the_server(host: Containers) -> None:
    file = fill_offline(host, "stock", "foreground", service(f"exec {REDIS}"))
    host.compose("stop", file=file)
    before = state(host)
    for more in ([], ["--connect", "redis://kv,prime"]):
        called = host.quorate("explain", "--compose", file, *more)
        assert called.code == 254 and "both write to shop_stock" in called.text, called
        assert state(host) == before
    assert host.quorate("explain", "--compose", file, "--connect", "redis://kv").code == 0
    assert stock(host, file) == "500"

    host.compose("stop", file=file)
    host.compose("run", "--detach", "kv", file=file)
    called = host.quorate("explain", "--compose", file, "--connect", "redis://kv")
    assert called.code == 254 and "runs, and writes to shop_stock" in called.text, called


def test_nodes_may_share_certificates_and_wait_for_their_server(host: Containers) -> None:
    host.write("shop/shared/ca.pem", "")
    services = etcd("abc", restart="unless-stopped")
    for name, member in services.items():
        member["volumes"] = [f"{name * 2}:/data", "./shared:/shared", "certs:/certs"]
    services["c"]["command"][2] = services["c"]["command"][2].removeprefix("exec ") + " & wait"
    volumes = {name: {} for name in ("aa", "bb", "cc", "certs")}
    file = describe(host, "shop/compose.yaml", services, volumes=volumes)
    host.compose("up", "--no-start", file=file)
    assert members(host, file) == (3, 0)


@pytest.mark.parametrize("signal", ["INT", "KILL"])
def test_a_signal_at_any_step_of_a_start_leaves_nothing(host: Containers, signal: str) -> None:
    services = etcd("abc", volumes=["/data", "new:/new"]) | {"job": service("true", depends_on=["a"])}
    before, file = state(host), describe(host, "shop/compose.yaml", services, volumes={"new": {}})
    for listing in ("network ls", "volume ls", "ps -a", "ps"):
        script = f'"$@" & until {host.ENGINE} {listing} | grep -q shop; do kill -0 $!; done; kill -{signal} $!; wait'
        host.run(["sh", "-ec", script, "sh", QUORATE, "run", "--compose", file])
        if signal == "KILL":
            host.until(lambda: state(host) == before, 60)
        assert state(host) == before, listing


@pytest.mark.parametrize("host", [Docker], indirect=True)
def test_an_engine_on_another_host_is_reached_there_or_refused(host: Containers) -> None:
    link = "ip netns add far; ip link add near type veth peer eth0 netns far; ip addr add 10.92.0.1/24 dev near"
    link += "; ip -n far addr add 10.92.0.2/24 dev eth0; ip link set near up; ip -n far link set eth0 up"
    host.run(["sh", "-ec", f"{link}; ip -n far link set lo up"])
    far = ["ip", "netns", "exec", "far"]
    host.serve(*far, "etcd")
    host.serve("socat", "TCP-LISTEN:2375,bind=10.92.0.1,fork", f"UNIX-CONNECT:{host.dir}/docker.sock")
    host.until(lambda: host.run([*far, "etcdctl", "get", "a"]))
    remote = ["env", "DOCKER_HOST=tcp://10.92.0.1:2375"]
    for engine, ports, said in [
        ([], ["2379:2379"], "another network"),
        (remote, ["127.0.0.1:2379:2379"], "to no other machine"),
        (remote, [], "to no other machine"),
        (remote, ["2379:2379"], "✓"),
    ]:
        file = describe(host, "shop/compose.yaml", etcd("a", ports=ports))
        called = host.run([*far, *engine, QUORATE, "run", "--compose", file, "--time-limit=3s"], check=False)
        assert said in called.text, called
        assert json.loads(host.run([*far, "etcdctl", "get", "a", "-w=json"]).out)["header"]["revision"] == 1


@pytest.mark.parametrize("host", [Docker], indirect=True)
def test_no_file_gets_a_secret(host: Containers) -> None:
    secret = secrets.token_hex()
    redis = 'exec redis-server --appendonly yes --appendfsync always --requirepass "$$SECRET"'
    for name, command in [("redis", redis), ("nats", 'exec nats-server -js --auth "$$SECRET"')]:
        services = {name: service(command, environment={"SECRET": secret}, ports=["6379:6379"] * (name == "redis"))}
        host.compose("up", "-d", file=describe(host, f"{name}/compose.yaml", services))
    redis = f"--compose ../redis/compose.yaml --connect redis://:{secret}@redis --rate 20"
    nats = f"--compose ../nats/compose.yaml --connect nats://{secret}@nats --rate 20"
    host.write("own.toml", f"[system]\nurl = 'redis://127.0.0.1?password={secret}'\n")
    (host.dir / "out").mkdir()
    for words in [
        f"run {redis} --nemesis kill --time-limit 10s --store runs --junit run.xml",
        "run ../own.toml --rate 20 --time-limit 2s --store runs",
        f"torture {redis} --nemesis pause --runs 1 --duration 8s --store campaign --markdown campaign.md",
        f"compare {nats} --rounds 1 --duration 1s --save baseline.json --html compare.html",
        f"init --connect redis://:{secret}@127.0.0.1 --source https://{secret}@git.invalid/quorate",
    ]:
        # This also sees temporary files, which would stay if Quorate were killed.
        trace = ["strace", "-f", "--seccomp-bpf", "-y", "-s99999", "-etrace=write,writev,pwrite64", "-o../writes"]
        called = host.run(["env", "-C", "out", *trace, QUORATE, *words.split()], check=False)
        assert called.code in (0, 1, 2) and secret not in called.text, called
        writes = re.findall(r"\(\d+<(/(?!memfd:|dev/)[^>]*)>(.*)", (host.dir / "writes").read_text())
        assert writes and not [path for path, text in writes if secret in text], words
    files = [path for path in (host.dir / "out").rglob("*") if path.is_file()]
    assert {"commands.log", "baseline.json", "quorate.yml"} <= {path.name for path in files}
    assert not [path for path in files if secret.encode() in path.read_bytes()]


def members(host: Containers, file: str) -> tuple[int, int]:
    """The number of members that `explain` finds, and of those that are down."""
    found = json.loads(host.run([QUORATE, "explain", "--compose", file, "--json"]).out)["members"]
    print(found)
    return len(found), sum(member["down"] for member in found)


@pytest.mark.parametrize("host", [Docker], indirect=True)
def test_stopped_members_and_sentinels_still_count(host: Containers) -> None:
    file = describe(host, "etcd/compose.yaml", etcd("abcde"))
    host.compose("up", "-d", file=file)
    host.until(lambda: members(host, file) == (5, 0))
    host.compose("stop", "d", "e", file=file)
    host.until(lambda: members(host, file) == (5, 2), 60)
    assert host.quorate("explain", "--compose", file, "--failures=1").code == 1

    server = "exec redis-server --protected-mode no"
    lines = ["resolve-hostnames yes", "monitor main r1 6379 4", "down-after-milliseconds main 20000"]
    sentinel = "".join(f"echo sentinel {line} >> conf; " for line in lines) + "exec redis-server conf --sentinel"
    services = {"r1": service(server)} | {name: service(f"{server} --replicaof r1 6379") for name in ("r2", "r3")}
    services |= {f"s{number}": service(sentinel, depends_on=["r1"]) for number in range(1, 6)}
    file = describe(host, "redis/compose.yaml", services)
    host.compose("up", "-d", file=file)
    info = ["exec", "redis-s1-1", "redis-cli", "-p", "26379", "info"]
    host.until(lambda: "slaves=2,sentinels=5" in host.engine(*info))
    question = ["explain", "--compose", file, "--failures=1", "--may-lose-writes"]
    # Sentinels list a replica before its first copy is complete.
    host.until(lambda: host.engine("exec", "redis-r1-1", "redis-cli", "info").count("state=online") == 2)
    assert host.quorate(*question).code == 0
    host.compose("stop", "r3", "s4", "s5", file=file)
    # The other Sentinels may not have noticed yet.
    assert host.quorate(*question).code in (1, 2)
    host.until(lambda: members(host, file) == (8, 3), 90)
    assert host.quorate(*question).code == 1


@pytest.mark.parametrize("host", [Docker], indirect=True)
def test_advice_about_the_url_has_the_url(host: Containers) -> None:
    command = "exec nats-server -js -m 8222 --cluster_name c --cluster nats://0.0.0.0:6222"
    command += " --routes nats://n1:6222,nats://n2:6222,nats://n3:6222 --name"
    file = describe(host, "shop/compose.yaml", {name: service(f"{command} {name}") for name in ("n1", "n2", "n3")})
    host.compose("up", "-d", file=file)
    question = ["explain", "--compose", file, "--failures=1", "--may-lose-writes"]

    def passes_with_advice() -> bool:
        called = host.quorate(*question)
        advice = re.search(r"add (\?\S+) to the option --connect (\S+\d)", called.text)
        assert advice, called
        return host.run([QUORATE, *question, "--connect", advice[2] + advice[1]]).code == 0

    host.until(passes_with_advice, 60)
