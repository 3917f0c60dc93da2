"""The queries in docs/histories.md print the documented output."""

import contextlib
import io
import json
import os
import re
import subprocess
from collections.abc import Iterator
from pathlib import Path

import pytest

ROOT = Path(__file__).parents[2]
TEXT = (ROOT / "docs" / "histories.md").read_text(encoding="utf-8")
QUERIES = re.findall(r"```python\n(.*?)```\n\n```text\n(.*?)```", TEXT, re.DOTALL)


def program() -> Path:
    """The program to test: `QUORATE`, or the newest build."""
    if named := os.environ.get("QUORATE"):
        return Path(named)
    built = [ROOT / "target" / profile / "quorate" for profile in ("debug", "release")]
    there = [path for path in built if path.exists()]
    if not there:
        pytest.skip("skipped: needs a built quorate")
    return max(there, key=lambda path: path.stat().st_mtime)


@pytest.fixture(scope="module")
def tables(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Path]:
    """A directory in which the commands of the section "Exporting" have run."""
    directory = tmp_path_factory.mktemp("tables")
    (directory / "workloads").symlink_to(ROOT / "workloads")
    (directory / "bin").mkdir()
    (directory / "bin" / "quorate").symlink_to(program())
    commands = re.findall(r"```sh\n(.*?)```", TEXT.split("\n## Exporting\n")[1], re.DOTALL)[0]
    path = f"{directory / 'bin'}:{os.environ['PATH']}"
    settings = {**os.environ, "PATH": path}
    subprocess.run(["sh", "-ec", commands], cwd=directory, env=settings, check=True)
    before = Path.cwd()
    os.chdir(directory)
    yield directory
    os.chdir(before)


def answer(query: str) -> str:
    out = io.StringIO()
    with contextlib.redirect_stdout(out):
        exec(compile(query, "docs/histories.md", "exec"), {})  # noqa: S102
    return out.getvalue()


@pytest.mark.parametrize("query, expected", QUERIES)
def test_query(tables: Path, query: str, expected: str) -> None:
    library = query.split()[1]
    pytest.importorskip(library, reason=f"skipped: needs {library}")
    assert answer(query) == expected


def test_every_query_is_found() -> None:
    assert len(QUERIES) == 2 == TEXT.count("```python")


def test_polars_finds_the_same_latencies(tables: Path) -> None:
    pl = pytest.importorskip("polars", reason="skipped: needs polars")
    p99 = (pl.col("return_ns") - pl.col("call_ns")).quantile(0.99, "linear")
    successful = pl.read_parquet(tables / "stale.parquet").filter(pl.col("outcome") == "ok")
    rows = successful.group_by("f").agg((p99 / 1e6).round(1)).sort("f").rows()
    assert [f"{function} {ms}" for function, ms in rows] == QUERIES[0][1].splitlines()


def test_staleness_matches_the_verdict(tables: Path) -> None:
    verdict = json.loads(next(tables.glob("stale/*/verdict.json")).read_text(encoding="utf-8"))
    reads, outdated = map(int, QUERIES[1][1].split())
    staleness = verdict["staleness"]
    assert (reads, outdated) == (staleness["reads"], staleness["stale"] + staleness["inversions"])
