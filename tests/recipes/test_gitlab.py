"""The template, included as in docs/ci/README.md."""

import re
from xml.etree import ElementTree

import pytest
from gitlab import FIRST, NIGHTLY, GitLab, host, is_included, schedule
from support import snippet


@pytest.fixture
def gitlab(tmp_path, repository, server):
    return GitLab(tmp_path, repository, server)


@pytest.fixture
def start(gitlab, server):
    (include,) = snippet("include:")["include"]
    host(gitlab.root, include["project"], include["ref"])
    # Seeds depend on the ID of the pipeline, and the number of runs is fixed, so every result is.
    small = {"release": server.release()[0], "shards": 2, "runs": "4", "options": "--ops 60 --jobs 1"}
    return lambda trigger=NIGHTLY, **inputs: gitlab.start(include["inputs"] | small | inputs, trigger)


@pytest.mark.parametrize("keep", ["cache", "package"])
def test_a_red_night_is_remembered(start, gitlab, repository, server, keep):
    repository.add_bug()
    red = start(FIRST, keep=keep)
    assert red.night() == 1
    junit = red.jobs["quorate-merge"]["artifacts"]["reports"]["junit"]
    assert ElementTree.parse(red.artifacts["quorate-merge", 1] / junit).findall(".//failure")

    def night():
        if keep == "package":
            del gitlab.caches["quorate.archive.main"]
        later = start(keep=keep)
        status = later.night()
        assert red.commit[:7] in (later.report / "index.html").read_text()
        return later.report / "findings" if status else None

    repository.accept(red.report / "findings", night)
    assert sum(path.startswith("/release") for path in server.requests) == 2
    assert any(path.startswith("/api") for path in server.requests) == (keep == "package")


def test_a_refusal_of_the_package_registry_is_not_taken_for_the_first_night(start, server):
    server.refusal = 403
    pipeline = start(FIRST, keep="package")
    assert pipeline.job("quorate-prepare") == 254
    assert "status 403" in pipeline.log


@pytest.mark.parametrize("keep", ["cache", "package"])
def test_a_lost_archive_fails_every_night_until_a_new_one_is_started_by_hand(start, gitlab, server, keep):
    assert start(FIRST, keep=keep).night() == 0
    del gitlab.caches["quorate.archive.main"]
    server.files = {path: content for path, content in server.files.items() if not path.startswith("/api")}
    for trigger in [NIGHTLY, schedule("Quorate"), schedule("quorate, new archive")]:
        lost = start(trigger, keep=keep)
        assert lost.job("quorate-prepare") == 254
        (advised,) = re.findall(r'the description "(.*?)"', lost.log)
        assert lost.job("quorate-merge") != 0
    assert start(schedule(advised), keep=keep).night() == 0
    assert start(keep=keep).job("quorate-prepare") == 0


def test_a_night_and_the_other_jobs_of_the_example_stay_out_of_each_others_pipelines(start):
    others, night = snippet("deploy:").values(), start().jobs[".quorate-job"]
    branch = {"CI_COMMIT_BRANCH": "main", "CI_DEFAULT_BRANCH": "main"}
    for trigger in [FIRST, NIGHTLY, schedule("backup"), {"CI_PIPELINE_SOURCE": "push"}]:
        is_night = trigger in [FIRST, NIGHTLY]
        assert is_included(night, trigger | branch) == is_night
        assert [is_included(job, trigger | branch) for job in others] == [not is_night] * 2
