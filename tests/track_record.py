#!/usr/bin/env python3
"""Measures the table of docs/measurements.md: how often and how soon the default campaign finds published bugs.

    tests/track_record.py QUORATE                 all bugs, the fixed versions and the current releases
    tests/track_record.py QUORATE etcd@3.5.2      only these versions

It fails if a version that has the fix of a bug shows that bug. .ci/weekly keeps its figures as a trend.
"""

import argparse
import json
import re
import signal
import subprocess
import sys
import tempfile
import time
import tomllib
from collections.abc import Callable
from dataclasses import dataclass, field
from pathlib import Path

DIVERGED = {"diverged-replicas", "reported-corruption", "version-order"}
DAMAGE = {"flip-bits", "truncate"}
# A leader of ZooKeeper sends a follower transactions from its log on disk.
FROM_DISK = "Use txnlog and committedLog"
# A member of etcd was killed during a compaction.
RESUMED = "resume scheduled compaction"
# The first try has the default seed. The others begin at other seeds and activities.
SEED_STEP = 1019


@dataclass(frozen=True)
class Run:
    """A run of a campaign."""

    seed: int
    findings: set[str]
    is_inconclusive: bool
    nodes: int
    faults: set[str]
    # The logs of its nodes, which also say which files were damaged. Only runs with findings keep them.
    logs: str
    # Whether NATS told a client that the stream does not exist.
    has_lost_its_stream: bool
    has_cas: bool


@dataclass(frozen=True)
class Bug:
    """A published bug. A version may have several, so a finding only counts in a run that has what the bug needs."""

    name: str
    affected: str
    fixed: str | None
    explains: Callable[[Run], bool]


def after_kills(run: Run) -> bool:
    """Whether nodes were killed, and none has lost data by another fault."""
    return "crash" in run.faults and not run.faults & {*DAMAGE, "wipe", "full-disks"}


def has_diverged(run: Run) -> bool:
    return bool(run.findings & DIVERGED) and not run.faults & DAMAGE


def was_killed_while_defragmenting(run: Run) -> bool:
    """A small database is done within milliseconds, so the kill may follow the last line of the defragmentation."""
    return bool(re.search(r'"msg":"defragmenting".*\n(.*\n){0,5}(quorate: the timed kill|.*"Running: ")', run.logs))


def has_defragmented_a_snapshot(run: Run) -> bool:
    return bool(re.search(r'"msg":"defragmenting".*\n(.*\n){0,12}.*"msg":"restored mvcc store"', run.logs))


def has_overwritten_a_snapshot(run: Run) -> bool:
    """That is another bug of ZooKeeper, which docs/systems/README.md describes."""
    return bool(re.search(r"(Snapshotting: \w+ ).*\n(.*\n){0,60}.*Snapshot Thread.*\1", run.logs))


BUGS = [
    Bug(
        "etcd #13766",
        "etcd@3.5.2",
        "etcd@3.5.6",
        lambda run: run.nodes > 1 and after_kills(run) and has_diverged(run) and "defragment" not in run.faults,
    ),
    Bug(
        "etcd #14370",
        "etcd@3.5.4",
        "etcd@3.5.6",
        lambda run: (
            run.nodes == 1
            and after_kills(run)
            and "defragment" not in run.faults
            and "node-failure" not in run.findings
        ),
    ),
    Bug(
        "etcd #14685",
        "etcd@3.5.5",
        "etcd@3.5.6",
        lambda run: has_diverged(run) and was_killed_while_defragmenting(run) and RESUMED not in run.logs,
    ),
    Bug(
        "etcd #17780",
        "etcd@3.5.13",
        "etcd@3.5.23",
        lambda run: has_diverged(run) and RESUMED in run.logs,
    ),
    Bug(
        "etcd #20271",
        "etcd@3.5.13",
        "etcd@3.5.23",
        lambda run: not run.faults & DAMAGE and has_defragmented_a_snapshot(run),
    ),
    Bug("NATS #6194", "nats@2.10.25", "nats", lambda run: after_kills(run) and has_diverged(run) and run.has_cas),
    Bug(
        "NATS #6459",
        "nats@2.10.25",
        "nats",
        lambda run: (
            has_diverged(run) and not run.has_cas and {"rolling-restart", "isolate-until-snapshot"} <= run.faults
        ),
    ),
    Bug(
        "PostgreSQL overwritten log",
        "postgresql@13.3",
        "postgresql@13.5",
        lambda run: after_kills(run) and "stuck-replica" in run.findings and "contrecord" in run.logs,
    ),
    Bug(
        "ZOOKEEPER-4925",
        "zookeeper@3.9.3",
        "zookeeper@3.9.5",
        lambda run: has_diverged(run) and FROM_DISK not in run.logs and not has_overwritten_a_snapshot(run),
    ),
    Bug("PostgreSQL G2-item", "postgresql@12.3", "postgresql@18", lambda run: "G2-item" in run.findings),
    Bug("NATS #6888", "nats@2.10.22", "nats", lambda run: after_kills(run) and run.has_lost_its_stream),
    Bug("NATS #7549", "nats@2.12.1", None, lambda run: bool(re.search("^quorate: .*KV_quorate/msgs", run.logs, re.M))),
    Bug("ZOOKEEPER-2846", "zookeeper@3.9.5", None, lambda run: has_diverged(run) and FROM_DISK in run.logs),
    Bug(
        "ZOOKEEPER-3911",
        "zookeeper@3.6.1",
        "zookeeper@3.9.5",
        lambda run: after_kills(run) and "lost-write" in run.findings and "Truncating log" in run.logs,
    ),
]
CURRENT = ["etcd@3.7", "nats", "postgresql@18", "zookeeper@3.9.5", "mongodb@8", "valkey@9", "kafka", "cassandra"]


@dataclass
class Campaign:
    """The runs of one command, and the seconds after which each bug was found."""

    runs: list[Run] = field(default_factory=list)
    found: dict[str, float] = field(default_factory=dict)


def read_run(store: Path, line: str) -> Run:
    row = json.loads(line)
    folder = store / "runs" / str(row["seed"])
    workload = tomllib.loads((folder / "workload.toml").read_text())
    logs = (log.read_text(errors="replace") for log in folder.glob("log/**/*") if log.is_file())
    findings = set(row.get("found", []))
    return Run(
        seed=row["seed"],
        findings=findings,
        is_inconclusive=row.get("inconclusive") is not None,
        nodes=len(workload["cluster"]["nodes"]),
        faults={fault["fault"] for fault in workload.get("nemesis", [])},
        logs="\n".join(logs),
        has_lost_its_stream="lost-write" in findings and '"no-stream"' in (folder / "history.jsonl").read_text(),
        has_cas=workload["clients"].get("mix", {}).get("cas", 0) > 0,
    )


def torture(command: list[str], store: Path, bugs: list[Bug], stops_early: bool) -> Campaign:
    """Runs a campaign. If it `stops_early`, it is interrupted once it has found all these bugs."""
    campaign, begun, rows = Campaign(), time.monotonic(), store / "rows.jsonl"
    with (
        store.with_name(store.name + ".txt").open("w") as output,
        subprocess.Popen([*command, "--store", store], stdout=output, stderr=output) as process,
    ):
        has_ended = False
        while not has_ended:
            time.sleep(1)
            has_ended = process.poll() is not None
            whole_lines = rows.read_text().split("\n")[:-1] if rows.exists() else []
            for line in whole_lines[len(campaign.runs) :]:
                run = read_run(store, line)
                campaign.runs.append(run)
                for bug in bugs:
                    if run.findings and bug.explains(run):
                        campaign.found.setdefault(bug.name, time.monotonic() - begun)
            if stops_early and len(campaign.found) == len(bugs):
                process.send_signal(signal.SIGINT)
                break
    if not campaign.runs or process.returncode > 250:
        sys.exit(f"{' '.join(command)} has failed:\n{Path(output.name).read_text()}")
    return campaign


def measure(quorate: str, version: str, tries: range, time_limit: str, folder: Path) -> bool:
    """Prints the record of a version. Returns whether it was free of the bugs that it has fixed."""
    subprocess.run([quorate, "systems", "install", version], check=True, stdout=subprocess.DEVNULL)
    command = [quorate, "torture", "--system", version, "--time-limit", time_limit]
    present = [bug for bug in BUGS if bug.affected == version]
    fixed = [bug for bug in BUGS if bug.fixed == version]
    if present:
        campaigns = [
            torture([*command, "--seed", str(1 + SEED_STEP * n)], folder / f"{version}-{n + 1}", present, True)
            for n in tries
        ]
        for bug in present:
            seconds = [f"{it.found[bug.name]:.0f} s" if bug.name in it.found else "missed" for it in campaigns]
            found = len(tries) - seconds.count("missed")
            print(f"measured: {bug.name} in {version}: {found} of {len(tries)}; {', '.join(seconds)}", flush=True)
        if not fixed and version not in CURRENT:
            return True
    campaign = torture(command, folder / version, fixed, False)
    passed = sum(not run.is_inconclusive and not run.findings for run in campaign.runs)
    findings = {run.seed: sorted(run.findings) for run in campaign.runs if run.findings}
    print(f"measured: passed runs of {version}: {passed} of {len(campaign.runs)}; findings: {findings}", flush=True)
    is_conclusive = 5 * sum(run.is_inconclusive for run in campaign.runs) <= len(campaign.runs)
    print(f"measured: at most a fifth of the runs of {version} inconclusive: {int(is_conclusive)} of 1", flush=True)
    return not campaign.found


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("quorate", nargs="?", help="the program")
    parser.add_argument("versions", nargs="*", metavar="NAME@VERSION")
    parser.add_argument("--tries", type=int, default=3, help="campaigns on each version with a bug (default: 3)")
    parser.add_argument("--time-limit", default="10m", help="of each campaign (default: 10m)")
    parser.add_argument("--keep", type=Path, metavar="DIR", help="an empty folder for the stores of the campaigns")
    parser.add_argument("--list", action="store_true", help="only print the versions")
    args = parser.parse_args()
    every = [bug.affected for bug in BUGS] + [bug.fixed for bug in BUGS if bug.fixed] + CURRENT
    if args.list:
        print(*dict.fromkeys(every), sep="\n")
        return
    if not args.quorate:
        parser.error("expected the program")
    with tempfile.TemporaryDirectory() as temporary:
        folder = args.keep or Path(temporary)
        folder.mkdir(parents=True, exist_ok=True)
        versions = dict.fromkeys(args.versions or every)
        failed = [it for it in versions if not measure(args.quorate, it, range(args.tries), args.time_limit, folder)]
    if failed:
        sys.exit(f"these versions are accused of a bug that they have fixed: {' '.join(failed)}")


if __name__ == "__main__":
    main()
