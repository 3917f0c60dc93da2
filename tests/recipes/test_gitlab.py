"""The template, included as in docs/ci/README.md."""

from xml.etree import ElementTree

import pytest
from gitlab import GitLab, host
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
    return lambda **inputs: gitlab.start(include["inputs"] | small | inputs)


@pytest.mark.parametrize("keep", ["cache", "package"])
def test_a_red_night_is_remembered(start, gitlab, repository, server, keep):
    repository.add_bug()
    red = start(keep=keep)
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
    pipeline = start(keep="package")
    assert pipeline.job("quorate-prepare") == 254
    assert "status 403" in pipeline.log
