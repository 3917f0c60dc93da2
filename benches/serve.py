"""Measures the list of `quorate serve` for a store of 5,000 runs.

python3 benches/serve.py QUORATE
"""

import json
import os
import shutil
import statistics
import subprocess
import sys
import tempfile
import time
import urllib.request
from pathlib import Path

RUNS = 5000
REQUESTS = 9


def seconds(url: str) -> float:
    # An opener loads all certificates of the machine, which takes longer than the request.
    opener = urllib.request.build_opener(urllib.request.ProxyHandler({}))
    begun = time.perf_counter()
    with opener.open(url) as answer:
        page = answer.read().decode()
    took = time.perf_counter() - begun
    if f"{RUNS} runs" not in page:
        sys.exit("the list lacks some runs")
    return took


def main(quorate: str) -> None:
    with tempfile.TemporaryDirectory() as store:
        run = [quorate, "run", "--nemesis", "partition", "--seed", "1", "--store", store]
        subprocess.run(run, check=True, capture_output=True)
        (first,) = Path(store).iterdir()
        for number in range(1, RUNS):
            shutil.copytree(first, f"{first}-{number}", copy_function=os.link)
        serve = [quorate, "serve", "--store", store, "--listen", "127.0.0.1:0", "--json"]
        with subprocess.Popen(serve, stdout=subprocess.PIPE, text=True) as server:
            try:
                assert server.stdout is not None
                url = json.loads("".join(iter(server.stdout.readline, "}\n")) + "}")["address"]
                cold, *warm = [seconds(url) for _ in range(1 + REQUESTS)]
            finally:
                server.terminate()
    print("| list of 5,000 runs | first request | later requests: median | slowest |\n|---|---|---|---|")
    print(f"| `serve` | {cold:.2f} s | {statistics.median(warm) * 1000:.0f} ms | {max(warm) * 1000:.0f} ms |")


if __name__ == "__main__":
    main(sys.argv[1])
