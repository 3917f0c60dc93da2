#!/usr/bin/env python3
"""Runs `quorate torture` with workloads/maelstrom/raft.toml on the mutants that can violate safety.

Each campaign stops at its first finding. Prints a line for each mutant, then the counts.
"""

import argparse
import json
import shlex
import subprocess
import sys
from collections import Counter
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

import mutants

VIOLATION = "found as a violation of consistency"
FAILURE = "found as a failed or unavailable node"
MISSED = "missed"
SAFE = "cannot violate safety"


def table(name: str) -> dict[str, list[str]]:
    lines = (mutants.HERE / name).read_text().splitlines()
    return {mutant: rest for mutant, *rest in (line.split("\t") for line in lines if not line.startswith("#"))}


def is_unsafe(name: str) -> bool:
    is_shown = any(result.startswith("unsafe") for result in table("simulated.tsv")[name])
    return is_shown or table("reasons.tsv")[name][0] == "unsafe"


def campaign(mutant: mutants.Mutant, options: argparse.Namespace) -> tuple[str, str]:
    """The outcome for a mutant, and its details."""
    directory: Path = options.store.resolve() / mutant.name
    directory.mkdir(parents=True, exist_ok=True)
    (directory / "raft.py").write_text(mutant.source)
    start = json.dumps(shlex.join([sys.executable, "-S", "raft.py"]))
    workload = options.workload.read_text().replace('"python3 workloads/maelstrom/raft.py"', start)
    (directory / "raft.toml").write_text(workload)
    # The same command continues a campaign, so each call adds one run.
    for runs in range(1, options.runs + 1):
        command = [options.quorate.resolve(), "torture", "raft.toml", "--runs", str(runs), "--duration", "20s"]
        command += ["--seed", str(options.seed_from), "--shrink-runs", "0", "--quiet"]
        called = subprocess.run(command, cwd=directory, capture_output=True, text=True, check=False)
        if called.returncode not in (0, 1, 2):
            sys.exit(f"{mutant.name}: {called.stderr}")
        lines = (directory / "torture" / "rows.jsonl").read_text().splitlines()
        rows = [json.loads(line) for line in lines[:runs]]
        if rows[-1].get("expected") is False and (found := rows[-1].get("found")):
            is_violation = not set(found) <= {"node-failure", "unavailable"}
            return VIOLATION if is_violation else FAILURE, f"run {runs}: {', '.join(found)}"
    return MISSED, f"{sum('inconclusive' in row for row in rows)} of {len(rows)} runs were inconclusive"


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("quorate", type=Path, help="the program")
    parser.add_argument("names", nargs="+", help="halves, or mutants that are run whatever their label")
    parser.add_argument("--store", type=Path, default=Path("target/raft-mutants"), help="a call continues it")
    parser.add_argument("--workload", type=Path, default=mutants.WORKLOADS / "raft.toml")
    parser.add_argument("--runs", type=int, default=14)
    parser.add_argument("--seed", type=int, default=1)
    parser.add_argument("--jobs", type=int, default=4, help="campaigns at a time")
    options = parser.parse_args()
    every = mutants.fixed()
    if unknown := set(options.names) - {*mutants.HALVES, *(mutant.name for mutant in every)}:
        parser.error(f"not in halves.tsv: {', '.join(sorted(unknown))}")

    def measure(mutant: mutants.Mutant) -> str:
        if mutant.name not in options.names and not is_unsafe(mutant.name):
            return SAFE
        outcome, details = campaign(mutant, options)
        print(f"{mutant.name}\t{outcome}\t{details}", flush=True)
        return outcome

    chosen = [mutant for mutant in every if {mutant.name, mutant.half} & set(options.names)]
    with ThreadPoolExecutor(options.jobs) as pool:
        counts = Counter(pool.map(measure, chosen))
    for outcome in (VIOLATION, FAILURE, MISSED, SAFE):
        print(f"{counts[outcome]:4}  {outcome}")


if __name__ == "__main__":
    main()
