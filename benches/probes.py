"""Measures the time of a probe beside that of another release, in turns.

    python3 benches/probes.py QUORATE OTHER

It probes etcd, Garage and a small store, and needs `etcd` and `garage` in PATH. Nothing else may run on the machine.
"""

import subprocess
import sys
import tempfile
import time
from pathlib import Path

PROJECT = Path(__file__).resolve().parent.parent
# The folder in which each is probed, and its arguments.
CLUSTERS = {
    "etcd": (PROJECT, ["--system", "etcd"]),
    "Garage": (PROJECT / "examples/garage", ["garage.toml"]),
    "a small store": (PROJECT / "tests/live/flawed", ["quorum.toml"]),
}


def seconds(quorate: Path, folder: Path, arguments: list[str]) -> float:
    with tempfile.TemporaryDirectory() as store:
        begun = time.monotonic()
        subprocess.run([quorate, "probe", *arguments, "--store", store, "--quiet"], cwd=folder, check=True)
        return time.monotonic() - begun


def main() -> None:
    if len(sys.argv) != 3:
        sys.exit(__doc__)
    programs = [Path(name).resolve() for name in sys.argv[1:]]
    for name, (folder, arguments) in CLUSTERS.items():
        own, other = (seconds(program, folder, arguments) for program in programs)
        times = f"{own:.0f} s beside {other:.0f} s, a ratio of {own / other:.2f}"
        print(f"measured: a probe of {name}: {times}", flush=True)


if __name__ == "__main__":
    main()
