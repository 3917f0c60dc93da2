#!/usr/bin/env python3
"""Compares two ways to run the default campaign on a real system.

    benches/campaigns.py QUORATE etcd@3.7 --against EARLIER    faults and inconclusive runs, against another program
    benches/campaigns.py QUORATE etcd@3.7 --after DIR          what the servers log, with feedback and without

Two programs take turns on the whole machine. The campaigns with feedback and without take turns too, but all systems
run side by side, with one cluster each. They begin with the schedules that an earlier comparison has kept in DIR, as a
second night does, and count only what its campaign has not reached.

Releases up to a3ca010 do not count their faults. For them, every fault in the log of a finished run counts as
confirmed, which favours them. The only exception is a timed kill that never struck.
"""

import argparse
import contextlib
import json
import os
import re
import shutil
import subprocess
import tempfile
import time
from collections import Counter
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

# The line of a fault that begins, in a merged log.
FAULT = re.compile(r" \(nemesis\) (?!heal|restart|resume|replace|(?:restore|reset|free|end|start|add)-)([a-z-]+):")
# These leave all nodes running and connected, so they cost little time.
MILD = {
    *("compact", "defragment", "snapshot", "transfer-leadership"),
    *("slow-links", "slow-disks", "clock-skew", "skew-clocks"),
}


def logged_faults(log: str) -> Counter[str]:
    """The faults in a merged log. A timed kill is logged when it begins to wait, and struck if its node restarts."""
    faults, events = Counter(FAULT.findall(log)), re.findall(r" \(nemesis\) (crash|restart): (.*)", log)
    for index, (_, nodes) in enumerate(events):
        if "when_" in nodes:
            later = (kind for kind, others in events[index + 1 :] if nodes.split(",")[0] in others.split(", "))
            faults["crash"] -= next(later, "") != "restart"
    return faults


def reached(store: Path | None) -> Counter[str]:
    """The numbers of templates and of sequences that a store has seen."""
    if not store or not (store / "schedules.json").exists():
        return Counter()
    (corpus,) = json.loads((store / "schedules.json").read_text())["workloads"].values()
    return Counter({name: len(points) for name, points in corpus["seen"].items()})


def campaign(command: list[str], store: Path, after: Path | None) -> dict[str, int]:
    """Runs a campaign, and returns its figures."""
    logs = store.with_name(store.name + "-logs")
    logs.mkdir(parents=True)
    if after:
        # Only an archive passes schedules on, and only a night creates an archive.
        archive = store.with_name(store.name + "-archive")
        first = [*command[: command.index("torture")], "torture", "--runs", "1", "--quiet", "--archive", str(archive)]
        subprocess.run(first, check=False)
        shutil.copy(after / "schedules.json", archive)
        command = [*command, "--archive", str(archive)]
    with (
        store.with_name(store.name + ".txt").open("w") as output,
        subprocess.Popen([*command, "--store", store], stdout=output, stderr=output) as process,
    ):
        while process.poll() is None:
            time.sleep(2)
            # A campaign deletes the log of a run that has passed.
            for log in store.glob("runs/*/merged.log"):
                with contextlib.suppress(OSError):
                    os.link(log, logs / log.parent.name)
    rows = [json.loads(line) for line in (store / "rows.jsonl").read_text().splitlines()]
    faults: Counter[str] = Counter()
    for row in rows:
        if (store / "schedules.json").exists():
            faults.update(row.get("circumstances", {}).get("injected", {}))
        else:
            faults.update(logged_faults((logs / str(row["seed"])).read_text(errors="replace")))
    figures = {
        "runs": len(rows),
        "inconclusive runs": sum("inconclusive" in row for row in rows),
        "runs with a finding": sum(bool(row.get("found")) for row in rows),
        "faults": faults.total(),
        "faults that stop or cut off a node": sum(count for kind, count in faults.items() if kind not in MILD),
    }
    return figures | {f"new {name}": count - reached(after)[name] for name, count in reached(store).items()}


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("quorate", help="the program")
    parser.add_argument("systems", nargs="+", metavar="NAME@VERSION")
    parser.add_argument("--against", metavar="EARLIER", help="another program (default: the same without feedback)")
    parser.add_argument("--after", type=Path, metavar="DIR", help="the --keep of an earlier comparison")
    parser.add_argument("--time-limit", default="10m", help="of each campaign (default: 10m)")
    parser.add_argument("--seed", default="1")
    parser.add_argument("--keep", type=Path, metavar="DIR", help="an empty folder for the stores of the campaigns")
    args = parser.parse_args()
    peer = [args.against] if args.against else ["env", "QUORATE_NO_FEEDBACK=1", args.quorate]
    options = ["--time-limit", args.time_limit, "--seed", args.seed, "--shrink-runs", "0"]
    options += [] if args.against else ["--jobs", "1"]
    at_once = 1 if args.against else len(args.systems)
    with tempfile.TemporaryDirectory() as temporary, ThreadPoolExecutor(at_once) as pool:

        def in_turns(system: str) -> list[dict[str, int]]:
            folder, after = Path(args.keep or temporary, system), args.after and args.after / system / "own"
            return [
                campaign([*program, "torture", "--system", system, *options], folder / name, after)
                for name, program in (("peer", peer), ("own", [args.quorate]))
            ]

        for system, (theirs, ours) in zip(args.systems, pool.map(in_turns, args.systems), strict=True):
            for name, other in theirs.items():
                ratio = f", {ours[name] / other:.2f} times as many" if other else ""
                print(f"{system}, {name}: {ours[name]} against {other}{ratio}", flush=True)


if __name__ == "__main__":
    main()
