"""The reusable workflow, called as docs/ci/github.yml does."""

import re
import shutil
from xml.etree import ElementTree

import pytest
from github import Artifact, GitHub
from support import RECIPES, documents, program

EXAMPLE = documents(RECIPES / "github.yml")[0]["jobs"]["night"]["with"]
NEW = {"new-archive": True}
REGRESSED = r"\*\*Regressions:\*\* [1-9] failed"


@pytest.fixture
def github(tmp_path, repository, server):
    return GitHub(tmp_path, repository, server)


@pytest.fixture
def start(github, server):
    # Seeds depend on the ID of the run, and the number of runs is fixed, so every result is.
    small = {"release": server.release()[0], "shards": 2, "runs": "4", "options": "--ops 60\n--jobs 1"}
    return lambda **inputs: github.start(EXAMPLE | {"new-archive": False} | small | inputs)


def remembers(run, *nights):
    page = (run.artifact("report") / "index.html").read_text()
    return all(night.commit[:7] in page for night in nights)


def test_a_bug_is_red_until_it_is_known(start, repository, server):
    clean = start()
    assert clean.night() == 0
    assert "4 runs" in clean.summary

    repository.add_bug()
    red = start()
    assert red.night() == 1
    report = red.artifact("report")
    assert ElementTree.parse(report / "junit.xml").findall(".//failure")
    assert next(report.glob("findings/*.toml")).stem in red.summary
    assert report.as_uri() in red.summary

    later = []

    def night():
        later.append(start())
        return later[-1].artifact("report") / "findings" if later[-1].night() else None

    repository.accept(report / "findings", night)
    assert re.search(REGRESSED, later[-1].summary)
    assert remembers(later[-1], clean, red, *later)
    assert sum(path.endswith(".tar.gz") for path in server.requests) == 1


def test_saved_findings_run_without_their_archive(start, repository):
    repository.add_bug()
    first = start(shards=1, name="other", **{"max-age": "90d", "max-size": "1MB"})
    assert first.night() == 1
    shutil.copytree(first.artifact("report") / "findings", repository.path / "saved")
    second = start(shards=1, regressions="saved", **NEW)
    assert second.night() == 1
    assert re.search(REGRESSED, second.summary)
    assert not remembers(second, first), "each name has its own archive"


def test_an_evicted_archive_comes_from_the_latest_artifact_of_the_branch(start, github, server):
    first = start(shards=1)
    assert first.night() == 0
    github.caches.clear()
    for run, other in enumerate([{"branch": "topic"}, {"repository": 2}, {"expired": True}], 100):
        github.artifacts.append(Artifact(run, "quorate.archive", github.directory(), **other))
    github.artifacts.insert(0, Artifact(99, "quorate.archive", github.directory()))

    server.refusal = 403
    assert start().job("prepare") != 0, "an empty archive would replace the one that exists"
    server.refusal = 0
    second = start(shards=1)
    assert second.night() == 0
    assert remembers(second, first, second)


def test_a_lost_archive_fails_every_night_until_a_new_one_is_started_by_hand(start, github):
    first = start(shards=1)
    assert first.night() == 0
    github.caches.clear()
    github.artifacts.clear()
    first.attempt += 1
    for lost in [start(shards=1), start(shards=1), first]:
        assert lost.job("prepare") == 254
        assert "new-archive" in lost.log
    anew, later = start(shards=1, **NEW), start(shards=1, **NEW)
    assert [anew.night(), later.night()] == [0, 0]
    assert remembers(later, anew), "the input replaces no archive"


def test_overlapping_nights_are_both_kept(start):
    slow, fast = start(shards=1), start(shards=1, **NEW)
    assert (slow.job("prepare"), slow.shards()) == (0, [0])
    assert fast.night() == 0
    assert slow.job("merge") == 0
    assert remembers(slow, slow, fast)


def test_a_lost_shard_is_inconclusive_until_it_is_run_again(start, github):
    run = start()
    assert [run.job("prepare"), run.job("shard", shard=1), run.job("merge")] == [0, 0, 2]
    assert "missing" in run.summary
    run.attempt += 1
    assert [run.job("shard", shard=2), run.job("merge")] == [0, 0]
    assert "4 runs" in run.summary
    assert len(list(github.caches[f"quorate.archive.{run.id}.2"].glob("campaigns/*"))) == 1


def test_bad_input_fails_and_saves_no_archive(start, github):
    run = start(shards=1, workloads="it's;missing.toml")
    assert [run.job("prepare"), *run.shards(), run.job("merge")] == [0, 254, 254]
    assert "it's;missing.toml" in run.log
    assert [key for key in github.caches if "archive" in key] == []
    for inputs in [{"shards": 0}, {"shards": 1.5}, {"shards": 257}, {"name": "a.b"}]:
        assert start(**inputs).job("prepare") == 254


def test_setup_and_sudo_precede_a_shard(start, tmp_path):
    program(tmp_path / "bin/sudo", 'echo "sudo $*"; case $1 in --preserve-env=*PATH*) shift; esac; exec "$@"')
    run = start(shards=1, sudo=True, setup="quorate --version\ncp consistency/store.toml made.toml", workloads="made.*")
    assert (run.job("prepare"), run.shards()) == (0, [0])
    assert " quorate torture made.toml " in run.log
    assert "sudo chown" in run.log
