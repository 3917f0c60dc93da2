"""Measures the table of outages: its speed, how well it predicts real servers, and the times of failovers.

    python3 benches/outages.py QUORATE [speed] [etcd] [postgresql] [cassandra] [failovers]

Without a part, it runs all. Those of real servers need the databases, and root. Nothing else may run on the machine.
"""

import http.client
import itertools
import json
import os
import shlex
import statistics
import subprocess
import sys
import tempfile
import threading
import time
from pathlib import Path
from typing import Any

ROUND_TRIPS = "rtt_ms,us,eu,ap\nus,0.1,40,110\neu,40,0.1,85\nap,110,85,0.1\n"
LEVELS = "LOCAL_QUORUM,QUORUM,ONE"
COMMANDS = {
    "three regions and nine settings": f"cassandra --rf us=3,eu=3,ap=3 --racks 3 --read {LEVELS} --write {LEVELS}"
    " --latencies rtt.csv --clients-in us --lose-data-centre",
    "a grid of N = 5 with a limit": "-n 5 -r all -w all --max-latency 20ms",
}
REGIONS = "--rf us=1,eu=1,ap=1 --latencies rtt.csv --clients-in us --lose-data-centre --may-lose-writes --keys 1000"
# The settings of each system, and what its simulation needs to be told besides.
SYSTEMS = {
    "etcd": ("--leader-in us,eu,ap", ""),
    "postgresql": (
        "--leader-in us,eu,ap --read primary --write on",
        "--with no-failover --set 'synchronous_standby_names=ANY 1'",
    ),
    "cassandra": ("--pairs ONE/ONE,QUORUM/QUORUM,ONE/ALL --consistency eventual", ""),
}
NODES = ("10.77.0.1", "10.77.0.2", "10.77.0.3")
# A shorter time between two writes is no failover.
PAUSE = 0.5


def compare(quorate: str, options: str) -> dict[str, Any]:
    command = [quorate, "compare", *shlex.split(options), "--json"]
    output = subprocess.run(command, stdout=subprocess.PIPE, check=False)
    answer: dict[str, Any] = json.loads(output.stdout)
    return answer


def speed(quorate: str) -> None:
    for name, options in COMMANDS.items():
        seconds = []
        for _ in range(3):
            before = os.times()
            compare(quorate, options)
            after = os.times()
            seconds.append(after.children_user + after.children_system - before.children_user - before.children_system)
        print(f"measured: CPU seconds for {name}: {statistics.median(seconds):.2f}", flush=True)


def medians(answer: dict[str, Any]) -> dict[tuple[int, str, str], list[float]]:
    """In milliseconds, by the place of the setting, the lost region and the operation. Each next leader has its own."""
    names = list(dict.fromkeys(case["setting"] for case in answer["outages"]))
    found: dict[tuple[int, str, str], list[float]] = {}
    for case in (case for case in answer["outages"] if case["outage"] in {"none", "region"}):
        for seen, kind in itertools.product(case["medians"], ("read", "write")):
            if seen[f"{kind}_ns"] is not None:
                key = (names.index(case["setting"]), case["lost"], kind)
                found.setdefault(key, []).append(seen[f"{kind}_ns"] / 1e6)
    return found


def predictions(quorate: str, system: str) -> None:
    settings, of_model = SYSTEMS[system]
    real = medians(compare(quorate, f"--system {system} {settings} {REGIONS} --rounds 1 --rate 40 --duration 3s"))
    simulated = medians(compare(quorate, f"{system} {settings} {of_model} {REGIONS} --rate 40"))
    near = 0
    for key, [measured] in real.items():
        predicted = min(simulated[key], key=lambda one: abs(one - measured))
        is_near = abs(predicted - measured) <= max(2, measured / 4)
        near += is_near
        print(f"{system}, {key}: {measured:.1f} ms, predicted {predicted:.1f} ms{'' if is_near else ' (off)'}")
    print(f"measured: medians of {system} within 25 % or 2 ms: {near} of {len(real)}", flush=True)


def network_of(process: int) -> Path | None:
    """The namespace in which a run of Quorate reaches its nodes."""
    own = Path(f"/proc/{os.getpid()}/ns/net").readlink()
    return next((path for path in Path(f"/proc/{process}/task").glob("*/ns/net") if path.readlink() != own), None)


def write_and_log(process: subprocess.Popen[bytes], node: str, log: list[tuple[str, float]]) -> None:
    """Writes to one node of etcd for as long as the process runs. Logs the namespace and the time of each success."""
    while process.poll() is None:
        time.sleep(0.02)
        try:
            if (path := network_of(process.pid)) is None:
                continue
            with path.open() as namespace:
                os.setns(namespace, os.CLONE_NEWNET)
            connection = http.client.HTTPConnection(node, 2379, timeout=0.1)
            connection.request("POST", "/v3/kv/put", '{"key": "b3RoZXI=", "value": "MQ=="}')
            if connection.getresponse().status == http.client.OK:
                log.append((str(path.readlink()), time.monotonic()))
        except OSError, http.client.HTTPException:
            continue


def failovers(quorate: str) -> None:
    for kind, timeout in itertools.product(("leader-killed", "leader-cut-off"), (1000, 3000)):
        options = f"--system etcd --set server.election-timeout={timeout} --nemesis {kind} --rounds 4 --duration 1s"
        log: list[tuple[str, float]] = []
        with tempfile.TemporaryFile() as output:
            process = subprocess.Popen([quorate, "compare", *options.split(), "--json"], stdout=output)
            clients = [threading.Thread(target=write_and_log, args=(process, node, log)) for node in NODES]
            for client in clients:
                client.start()
            for client in clients:
                client.join()
            output.seek(0)
            own = [nanos / 1e9 for nanos in json.load(output)["failovers"][0]["downtimes_ns"]]
        times = sorted(at for namespace, at in log if namespace == log[-1][0])
        pauses = [later - earlier for earlier, later in itertools.pairwise(times) if later - earlier > PAUSE]
        # A leader that comes back can force another election, which is no failover.
        candidates = itertools.combinations(pauses, len(own))
        worst = min(max(abs(one - other) for one, other in zip(own, seen, strict=True)) for seen in candidates)
        for client_name, seconds in (("Quorate", own), ("the other client", pauses)):
            print(f"etcd, {kind}, {timeout} ms, {client_name}: {[round(one, 2) for one in seconds]}")
        print(f"measured: seconds that another client differs at most, {kind}, {timeout} ms: {worst:.2f}", flush=True)


def main() -> None:
    parts = {"speed", "failovers", *SYSTEMS}
    if len(sys.argv) < 2 or not parts.issuperset(sys.argv[2:]):
        sys.exit(__doc__)
    quorate = str(Path(sys.argv[1]).resolve())
    with tempfile.TemporaryDirectory() as temporary:
        os.chdir(temporary)
        Path("rtt.csv").write_text(ROUND_TRIPS)
        for part in sys.argv[2:] or sorted(parts):
            if part == "speed":
                speed(quorate)
            elif part == "failovers":
                failovers(quorate)
            else:
                predictions(quorate, part)


if __name__ == "__main__":
    main()
