"""Adds the measurements in its input to a file of JSON lines, and fails if one has collapsed: trend.py FILE COMMIT.

A measurement is a line such as `measured: etcd #14370: 2 of 3; 458 s, 314 s, missed`. All input is passed on.
"""

import json
import re
import sys
from dataclasses import asdict, dataclass
from datetime import UTC, datetime
from pathlib import Path

# What succeeds in two of three tries misses six in a row once in 729 times.
MISSES_OF_A_COLLAPSE = 6
LINE = re.compile(r"\bmeasured: (.+): (\d+) of (\d+)(?:; (.*))?$")


@dataclass(frozen=True)
class Measurement:
    date: str
    commit: str
    name: str
    successes: int
    tries: int
    details: str


def latest_misses(series: list[Measurement]) -> int:
    misses = 0
    for measurement in series:
        misses = 0 if measurement.successes else misses + measurement.tries
    return misses


def main() -> None:
    file, commit, today = Path(sys.argv[1]), sys.argv[2], datetime.now(UTC).date().isoformat()
    file.parent.mkdir(parents=True, exist_ok=True)
    names: list[str] = []
    with file.open("a", encoding="utf-8") as trend:
        for line in sys.stdin:
            print(line, end="", flush=True)
            if found := LINE.search(line):
                new = Measurement(today, commit, found[1], int(found[2]), int(found[3]), found[4] or "")
                print(json.dumps(asdict(new)), file=trend, flush=True)
                names.append(new.name)
    if not names:
        sys.exit("nothing was measured")
    recorded = [Measurement(**json.loads(line)) for line in file.read_text(encoding="utf-8").splitlines()]
    collapsed: list[str] = []
    for name in names:
        series = [measurement for measurement in recorded if measurement.name == name]
        print(f"trend of {name}:", *(f"{measurement.successes}/{measurement.tries}" for measurement in series[-10:]))
        if latest_misses(series) >= MISSES_OF_A_COLLAPSE:
            collapsed.append(name)
    if collapsed:
        sys.exit(f"no success in the last {MISSES_OF_A_COLLAPSE} tries: {', '.join(collapsed)}")


if __name__ == "__main__":
    main()
