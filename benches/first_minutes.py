"""Measures how the first minutes on etcd are spent: the runs of a short campaign, and the share of a run under faults.

    python3 benches/first_minutes.py QUORATE

It needs `etcd` in PATH, and root. Nothing else may run on the machine.
"""

import json
import subprocess
import sys
import tempfile
from pathlib import Path

SEEDS = (11, 12, 13)
# The events of the default faults, and whether each begins one.
BEGINS = {"partition": True, "heal": False, "crash": True, "restart": False}


def campaign(quorate: str, store: Path) -> None:
    options = ["--system", "etcd", "--time-limit", "2m", "--jobs", "1", "--seed", str(SEEDS[0]), "--quiet"]
    subprocess.run([quorate, "torture", *options, "--store", store], check=True, stdout=subprocess.DEVNULL)
    rows = [json.loads(line) for line in (store / "rows.jsonl").read_text().splitlines()]
    random = [row for row in rows if "experiments" not in (store / f"runs/{row['seed']}/workload.toml").read_text()]
    conclusive = sum("inconclusive" not in row for row in random)
    dropped = len(list((store / "runs").iterdir())) - len(rows)
    print(f"measured: random runs in two minutes: {conclusive} of {len(random)} conclusive, {dropped} dropped")


def share_under_faults(quorate: str, store: Path, seed: int) -> None:
    command = [quorate, "run", "--system", "etcd", "--seed", str(seed), "--quiet", "--store", str(store)]
    subprocess.run(command, check=True, stdout=subprocess.DEVNULL)
    in_force = successes = under_faults = 0
    for line in next(store.glob("*/history.jsonl")).read_text().splitlines():
        event = json.loads(line)
        if event["f"] in BEGINS:
            in_force = in_force + 1 if BEGINS[event["f"]] else max(in_force - 1, 0)
        elif event["type"] == "ok":
            successes += 1
            under_faults += in_force > 0
    print(f"measured: successes under a fault, seed {seed}: {under_faults / successes:.0%} of {successes}", flush=True)


def main() -> None:
    if len(sys.argv) != 2:
        sys.exit(__doc__)
    with tempfile.TemporaryDirectory() as temporary:
        campaign(sys.argv[1], Path(temporary, "campaign"))
        for seed in SEEDS:
            share_under_faults(sys.argv[1], Path(temporary, str(seed)), seed)


if __name__ == "__main__":
    main()
