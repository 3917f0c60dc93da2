"""The schedule of the project's own long tests, and the trend of its measurements."""

import itertools
import os
import random
import re
import subprocess
import sys
from pathlib import Path

ROOT = Path(__file__).resolve().parents[2]
ROWS = [line.split() for line in (ROOT / ".ci/parts.txt").read_text().splitlines() if line and line[0] != "#"]
WHOLE_PARTS = {re.sub(r"\.\d+of\d+$", "", row[0]) for row in ROWS}


def arguments_of(*kinds):
    return {part.split(":")[1] for part in WHOLE_PARTS if part.split(":")[0] in kinds}


def rows_of(schedule):
    return [row for row in ROWS if schedule in row[1].split(",")]


def test_a_night_takes_at_most_six_hours():
    assert {schedule for row in ROWS for schedule in row[1].split(",")} == {"night", "release", "extended", "week"}
    assert sum(int(row[2]) for row in rows_of("night")) <= 6 * 3600


def test_no_part_takes_over_twenty_minutes():
    assert [row for row in ROWS if row[2:] and int(row[2]) > 20 * 60] == []


def test_a_part_has_all_its_shards():
    for row in ROWS:
        if shard := re.fullmatch(r"(.*)\.\d+of(\d+)", row[0]):
            names = [other[0] for other in ROWS if other[0].startswith(f"{shard[1]}.")]
            assert names == [f"{shard[1]}.{k + 1}of{shard[2]}" for k in range(int(shard[2]))]


def test_the_checks_of_a_release_take_at_most_three_hours():
    assert sum(int(row[2]) for row in rows_of("release")) <= 3 * 3600


def test_the_list_has_the_last_time_of_this_machine_or_else_that_of_the_table(tmp_path):
    draw = random.Random(1)
    measured = {row[0]: draw.randrange(1, 999) for row in draw.sample(ROWS, 40)}
    results = [f"{part} passed 7 a\n{part} passed {time} b\n{part} failed 0 c\n" for part, time in measured.items()]
    (tmp_path / "results").write_text("".join(results))
    calls = {"night": "nightly", "release": "nightly --release", "extended": "nightly --extended", "week": "weekly"}
    for schedule, call in calls.items():
        environment = os.environ | {"QUORATE_NIGHTLY": str(tmp_path)}
        listed = subprocess.check_output(f".ci/{call} --list".split(), cwd=ROOT, env=environment, text=True)
        for line, (part, _, *seconds) in zip(listed.splitlines(), rows_of(schedule), strict=True):
            time = f"{seconds[0]} s on two cores" if seconds else "not measured"
            assert line.split(maxsplit=1) == [part, f"{measured[part]} s on this machine" if part in measured else time]


def test_every_suite_system_and_version_has_a_part():
    # `cargo test` runs all of these two on every commit.
    suites = {path.parent.name for path in ROOT.glob("tests/*/main.rs")} - {"quick", "transcripts"}
    assert suites <= {part.split(":")[0] for part in WHOLE_PARTS}
    files = {path.stem.removeprefix("test_") for path in ROOT.glob("tests/connect/test_*.py")}
    assert arguments_of("connect", "containers") | {"manual", "portable"} == files
    systems = {path.name.split("-")[0] for path in ROOT.glob("workloads/systems/*.toml")}
    assert arguments_of("workloads") == systems == arguments_of("systems") - {"other"}
    assert sorted(workload.split("-")[0] for workload in arguments_of("once")) == sorted(systems)
    versions = subprocess.check_output([sys.executable, ROOT / "tests/track_record.py", "--list"], text=True)
    assert arguments_of("track_record") == set(versions.split())


def record(file, text):
    command = [sys.executable, ROOT / ".ci/trend.py", file, "1234567"]
    return subprocess.run(command, input=text, text=True, capture_output=True, check=False).returncode


def test_only_six_misses_in_a_row_are_a_collapse(tmp_path):
    for number, weeks in enumerate(itertools.product([0, 1], repeat=3)):
        texts = [f"noise\nmeasured: a #1: {found} of 3; 5 s\nmeasured: b::c: 1 of 1\n" for found in weeks]
        codes = [record(tmp_path / str(number), text) for text in texts]
        assert codes == [0, weeks[:2] == (0, 0), weeks[1:] == (0, 0)]


def test_a_part_that_measures_nothing_fails(tmp_path):
    assert record(tmp_path / "trend", "noise\n") == 1
