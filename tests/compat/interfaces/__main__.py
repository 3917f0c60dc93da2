"""Checks that no public Rust item or Python name of a release has disappeared or changed its signature."""

from __future__ import annotations

import argparse
import shutil
import subprocess
import sys
from pathlib import Path

from . import listing, python, rust

COMPAT = Path(__file__).resolve().parents[1]
ROOT = COMPAT.parents[1]
EXCEPTIONS = COMPAT / "api-exceptions.txt"
RUST, PYTHON = "rust-api.txt", "python-api.txt"


def python_today() -> set[listing.Fact]:
    return python.listing((ROOT / "checker/python/quorate.pyi").read_text(encoding="utf-8"), "quorate")


def record(release: str) -> int:
    files = [COMPAT / release / name for name in (RUST, PYTHON)]
    for file in files:
        if file.exists():
            raise ValueError(f"{file} exists, and stands for what users have; expected the name of a new release")
    listings = [rust.listing(rust.document(ROOT), set()), python_today()]
    for file, facts in zip(files, listings, strict=True):
        file.parent.mkdir(exist_ok=True)
        listing.write(file, facts)
        print(f"{file.relative_to(ROOT)}: {len(facts)} facts")
    # tests/long/releases.rs compiles and runs them.
    programs = COMPAT / release / "programs"
    programs.mkdir(exist_ok=True)
    for example in [*ROOT.glob("examples/*.rs"), *ROOT.glob("checker/examples/*.rs")]:
        shutil.copy(example, programs)
    return 0


def check() -> int:
    accepted = listing.read_exceptions(EXCEPTIONS)
    files = [sorted(COMPAT.glob(f"*/{name}")) for name in (RUST, PYTHON)]
    if not all(files):
        raise ValueError(f"{COMPAT} has no release with {RUST} and {PYTHON}")
    documents = rust.document(ROOT)
    found: set[str] = set()
    for file in files[0] + files[1]:
        release = listing.read(file)
        if not release:
            raise ValueError(f"{file} is empty")
        today = rust.listing(documents, release) if file.name == RUST else python_today()
        breaks = [f"{file.parent.name} {line}" for line in listing.breaks(release, today)]
        refused = [line for line in breaks if line not in accepted]
        for line in refused:
            print(line)
            path = line.split(" ")[2].removesuffix(":")
            for fact in sorted(fact for fact in today - release if fact.path == path and " lost " in line):
                print(f"    today: {fact.says}")
        counts = f"{len(release)} facts, {len(refused)} broken, {len(breaks) - len(refused)} accepted"
        print(f"{file.relative_to(COMPAT)}: {counts}")
        found.update(breaks)
    for line in sorted(accepted - found):
        print(f"{EXCEPTIONS.name} accepts what is not broken: {line}")
    return int(found != accepted)


def main() -> int:
    parser = argparse.ArgumentParser(prog="tests/compat/api", description=__doc__)
    commands = parser.add_subparsers(dest="command", required=True)
    commands.add_parser("check", help=f"compare this tree with every release; {EXCEPTIONS.name} has accepted breaks")
    commands.add_parser("record", help="list the interfaces and copy the examples of this tree").add_argument("release")
    arguments = parser.parse_args()
    try:
        return check() if arguments.command == "check" else record(arguments.release)
    except (ValueError, OSError, subprocess.CalledProcessError) as error:
        print(f"error: {error}", file=sys.stderr)
        return 2


if __name__ == "__main__":
    sys.exit(main())
