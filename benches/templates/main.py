"""Compares the CPU time of HTTP templates with that of `wrk`, in turns, on a server that does almost nothing.

    python3 benches/templates/main.py QUORATE

It needs Go, `wrk` and root. Quorate starts the server in a namespace, and records a history. Only the time of its own
process counts. `wrk` sends the same requests over loopback. Nothing else may run on the machine.
"""

import os
import re
import socket
import statistics
import subprocess
import sys
import tempfile
import time
from pathlib import Path

TURNS = 5
CLIENTS = 16
OPERATIONS = 300_000
WORKLOAD = """
[server]
start = "exec ./server $QUORATE_ADDRESS"
port = 8000
in_memory = true
http = { read = "GET /$KEY", write = "PUT /$KEY $VALUE" }
[cluster]
nodes = 1
"""
SCRIPT = """
request = function()
    local path = "/" .. math.random(1000)
    return math.random(2) == 1 and wrk.format("GET", path) or wrk.format("PUT", path, nil, "1234")
end
"""


def run(command: list[str], folder: Path) -> tuple[str, float]:
    """The output of a program, and its CPU seconds without those of its children."""
    with subprocess.Popen(command, cwd=folder, stdout=subprocess.PIPE, text=True) as process:
        output = process.stdout.read() if process.stdout else ""
        os.waitid(os.P_PID, process.pid, os.WEXITED | os.WNOWAIT)
        ticks = Path(f"/proc/{process.pid}/stat").read_text().rsplit(") ", 1)[1].split()[11:13]
    return output, sum(map(int, ticks)) / os.sysconf("SC_CLK_TCK")


def of_quorate(quorate: str, folder: Path) -> float:
    load = f"--clients {CLIENTS} --keys 1000 --rate 1M --ops {OPERATIONS} --duration 1m"
    with tempfile.TemporaryDirectory() as store:
        options = f"{load} --nemesis none --record-only --quiet --store {store}"
        _, seconds = run([quorate, "run", "w.toml", *options.split()], folder)
        return next(Path(store).glob("*/history.jsonl")).read_bytes().count(b'"type":"ok"') / seconds


def of_wrk(folder: Path) -> float:
    with socket.create_server(("127.0.0.1", 0)) as free:
        address = f"127.0.0.1:{free.getsockname()[1]}"
    with subprocess.Popen([folder / "server", address]) as server:
        time.sleep(0.5)
        output, seconds = run(["wrk", "-t1", f"-c{CLIENTS}", "-d4s", "-s", "mix.lua", f"http://{address}"], folder)
        server.kill()
    return int(re.findall(r"(\d+) requests in", output)[0]) / seconds


def main() -> None:
    if len(sys.argv) != 2:
        sys.exit(__doc__)
    with tempfile.TemporaryDirectory() as temporary:
        folder = Path(temporary)
        subprocess.run(["go", "build", "-o", folder / "server", Path(__file__).with_name("server.go")], check=True)
        (folder / "w.toml").write_text(WORKLOAD)
        (folder / "mix.lua").write_text(SCRIPT)
        pairs = [(of_quorate(str(Path(sys.argv[1]).resolve()), folder), of_wrk(folder)) for _ in range(TURNS)]
    own, other = (statistics.median(figures) for figures in zip(*pairs, strict=True))
    ratios = sorted(one / two for one, two in pairs)
    ratio = f"{statistics.median(ratios):.2f} ({ratios[0]:.2f} to {ratios[-1]:.2f})"
    print(f"measured: HTTP templates, operations per CPU second: {own:.0f} beside {other:.0f} of wrk, {ratio}")


if __name__ == "__main__":
    main()
