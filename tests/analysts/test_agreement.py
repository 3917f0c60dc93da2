"""Python comes to the conclusion of `quorate check`, with which `tests/command_line/agreement.rs` compares the rest."""

import json
import subprocess
from pathlib import Path

import pytest
import quorate
from test_queries import ROOT, program

RECORDED = sorted(path for path in (ROOT / "histories").glob("*/*/*"))


def variants(text):
    lines = text.splitlines(keepends=True)
    yield text
    yield text + lines[0][:12]
    yield lines[0]
    yield "".join(lines[len(lines) // 2 :] + lines[: len(lines) // 2])
    yield text.replace("value", "val")
    yield text.replace('"key"', '"account"')


def of_program(path):
    called = subprocess.run([program(), "check", path, "--json"], capture_output=True, check=False)
    return json.loads(called.stdout)[0]["verdict"] if called.returncode <= 2 else "refused"


def of_module(path):
    try:
        return quorate.check(path).verdict
    except quorate.QuorateError:
        return "refused"


@pytest.mark.parametrize("recorded", RECORDED, ids=lambda path: str(path.relative_to(ROOT)))
def test_on_recorded_and_damaged_histories(recorded: Path, tmp_path: Path):
    path = tmp_path / recorded.name
    verdicts = []
    for text in variants(recorded.read_text(encoding="utf-8")):
        path.write_text(text, encoding="utf-8")
        verdicts.append(of_program(path))
        assert of_module(path) == verdicts[-1], len(verdicts)
    assert "valid" not in verdicts[1:3]


@pytest.mark.parametrize("later", [[], ["--record-only"]])
@pytest.mark.parametrize(("ops", "verdict"), [("200", "valid"), ("8", "unknown")])
def test_on_runs(tmp_path: Path, later, ops, verdict):
    run = [program(), "run", "--seed", "1", "--nemesis", "none", "--ops", ops, *later]
    subprocess.run(run, cwd=tmp_path, capture_output=True, check=False)
    (history,) = tmp_path.glob("store/2*/history.jsonl")
    assert of_module(history) == of_program(history) == verdict
