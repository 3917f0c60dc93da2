"""The jobs of `quorate init` are valid workflows, download a release only once, and notice a lost archive."""

import os
import re
import shutil

import pytest
import yaml
from github import GitHub
from gitlab import FIRST, NIGHTLY, GitLab, is_included, schedule
from support import QUORATE, VERSION, Repository, call, documents, environment, program, write

JOB = ".github/workflows/quorate.yml"
REPLICAS = """services:
  a: { image: bitnami/redis, environment: { REDIS_PASSWORD: hunter2 } }
  b: { image: bitnami/redis, environment: { REDIS_REPLICATION_MODE: slave, REDIS_MASTER_HOST: a } }
"""


def init(folder, options=""):
    done = call([os.environ["QUORATE"], "init", *options.split()], folder, environment(folder))
    assert done.returncode == 0, done.stdout
    return done.stdout


@pytest.mark.parametrize(
    ("options", "field"),
    [
        ("", 'url = "redis://default@a,b"'),
        ("--compose compose.yaml", 'compose = "compose.yaml"'),
        ("--system etcd@3.7", 'name = "etcd@3.7"'),
        ("--kubernetes shop/db --context staging --helper-image nft", 'kubernetes = "shop/db"'),
    ],
)
def test_the_night_is_real_and_pull_requests_are_explained(tmp_path, options, field):
    write(tmp_path / "compose.yaml", REPLICAS)
    said = init(tmp_path, options)
    workload, job = (tmp_path / "quorate.toml").read_text(), (tmp_path / JOB).read_text()
    assert field in workload
    assert "hunter2" not in said + workload + job
    assert list(documents(tmp_path / JOB)[0]["jobs"]) == ["quorate", "explain"]
    linted = call(["actionlint", JOB], tmp_path, dict(os.environ))
    assert linted.returncode == 0, linted.stdout


def test_a_release_is_downloaded_once(tmp_path, server):
    init(tmp_path)
    _, path = server.release()
    steps = documents(tmp_path / JOB)[0]["jobs"]["quorate"]["steps"]
    script = next(step["run"] for step in steps if "run" in step) + "quorate --version"
    variables = {"PATH": "/usr/bin:/bin", "QUORATE_SOURCE": server.url + path, "GITHUB_PATH": "paths"}
    for _ in range(2):
        assert f"quorate {VERSION} " in call(["bash", "-ec", script], tmp_path, variables).stdout
    assert len(server.requests) == 1


def test_a_build_from_source_ignores_the_toolchain_of_the_project_and_leaves_its_url_in_no_cached_file(tmp_path):
    source = tmp_path / "hunter2/quorate"
    write(source / "Cargo.toml", '[package]\nname = "quorate"\nversion = "1.0.0"\nedition = "2021"\n')
    write(source / "src/main.rs", "fn main() {}")
    commit = "git init && git add . && git -c user.name=test -c user.email=test@localhost commit -m all"
    assert call(["sh", "-c", commit], source, dict(os.environ)).returncode == 0
    init(tmp_path, "etcd")
    write(tmp_path / "rust-toolchain.toml", f'[toolchain]\npath = "{tmp_path}/missing"\n')
    steps = documents(tmp_path / JOB)[0]["jobs"]["quorate"]["steps"]
    script = next(step["run"] for step in steps if "run" in step).replace("command -v quorate", "false")
    variables = {"QUORATE_SOURCE": source.as_uri(), "GITHUB_PATH": "paths", "CARGO_HOME": str(tmp_path / "cargo")}
    done = call(["bash", "-ec", script], tmp_path, os.environ | variables)
    assert done.returncode == 0, done.stdout
    files = [path for path in (tmp_path / ".quorate").rglob("*") if path.is_file()]
    assert [path.name for path in files] == ["quorate"]
    assert b"hunter2" not in files[0].read_bytes()


def test_exported_examples_are_not_the_database_of_the_user(tmp_path):
    write(tmp_path / "deploy/compose.yaml", REPLICAS)
    init(tmp_path, "--examples")
    init(tmp_path)
    assert 'compose = "deploy/compose.yaml"' in (tmp_path / "quorate.toml").read_text()


def test_the_file_of_a_server_is_tested_as_it_is(tmp_path):
    text = '[server]\nstart = "./store"\nport = 7000\nprotocol = "redis"\n[cluster]\nnodes = 3\n'
    write(tmp_path / "store.toml", text)
    init(tmp_path, "store.toml --force")
    assert (tmp_path / "store.toml").read_text() == text
    assert not (tmp_path / "quorate.toml").exists()
    assert "quorate torture store.toml" in (tmp_path / JOB).read_text()
    linted = call(["actionlint", JOB], tmp_path, dict(os.environ))
    assert linted.returncode == 0, linted.stdout


@pytest.mark.parametrize("stages", [None, ["build", "test"], [".pre", "compile", "ship"]])
@pytest.mark.parametrize("source", ["push", "merge_request_event"])
def test_the_jobs_for_gitlab_use_the_stages_and_the_kind_of_pipelines_of_the_project(tmp_path, stages, source):
    project = {"own": {"script": "true", "rules": [{"if": f'$CI_PIPELINE_SOURCE == "{source}"'}]}}
    write(tmp_path / ".gitlab-ci.yml", yaml.safe_dump(project | ({"stages": stages} if stages else {})))
    write(tmp_path / "compose.yaml", REPLICAS)
    init(tmp_path)
    (jobs,) = documents(tmp_path / ".gitlab/quorate.yml")
    assert set(jobs) == {".quorate", "quorate", "quorate-explain"}
    assert jobs[".quorate"]["stage"] in set(stages or ["test"]) - {".pre"}
    assert f'"{source}"' in jobs["quorate-explain"]["rules"][0]["if"]
    assert jobs["quorate"]["cache"][1]["when"] == "always"


class Project(Repository):
    """A repository with the job of `init` for a simulated Cassandra. Its nights are short, and have fixed seeds."""

    def __init__(self, root, service):
        self.path = root / "repository"
        self.path.mkdir()
        self.said = init(self.path, f"cassandra --rf 3 --read QUORUM --write QUORUM --ci {service}")
        (file,) = self.path.glob(".git*/**/quorate.yml")
        assert "--runs 200" in file.read_text()
        self.jobs = yaml.safe_load(file.read_text().replace("--runs 200", "--runs 6 --ops 300 --jobs 1 --seed 1"))
        program(root / "bin/quorate", f'exec "{QUORATE}" "$@"')

    def read_at(self, level):
        workload = self.path / "quorate.toml"
        write(workload, re.sub('"read" = "[A-Z]+"', f'"read" = "{level}"', workload.read_text()))


@pytest.mark.parametrize("pull_requests", [0, 2])
def test_on_github_a_lost_archive_never_turns_a_red_night_green(tmp_path, server, pull_requests):
    project = Project(tmp_path, "github")
    github = GitHub(tmp_path, project, server, workflow=project.jobs, runs=pull_requests)
    # One more pull request arrives while the first night runs.
    github.pull_requests = [*range(1, pull_requests + 1), 100]
    first = github.start({})
    assert first.job("quorate") == 0
    project.read_at("ONE")
    assert github.start({}).job("quorate") == 1
    github.caches.clear()
    assert github.start({"new-archive": True}).job("quorate") == 1, "the artifact replaces the cache"

    github.caches.clear()
    github.artifacts.clear()
    first.attempt += 1
    for lost in [github.start({}), github.start({}), first]:
        assert lost.job("quorate") == 254
        assert "no archive" in lost.log
        github.caches.clear()
        assert github.artifacts == []
    project.read_at("QUORUM")
    assert [github.start(inputs).job("quorate") for inputs in [{"new-archive": True}, {}]] == [0, 0]


def test_a_refusal_of_github_is_not_taken_for_the_first_night(tmp_path, server):
    project = Project(tmp_path, "github")
    github = GitHub(tmp_path, project, server, workflow=project.jobs)
    github.list_pull_requests = lambda: None
    assert github.start({}).job("quorate") != 0
    assert github.artifacts == []


def test_on_gitlab_a_lost_archive_never_turns_a_red_night_green(tmp_path, server):
    project = Project(tmp_path, "gitlab")
    gitlab = GitLab(tmp_path, project, server)

    def nights(*triggers):
        return [gitlab.pipeline(project.jobs, trigger).job("quorate") for trigger in triggers]

    assert nights(NIGHTLY, FIRST) == [254, 0]
    project.read_at("ONE")
    assert nights(NIGHTLY, FIRST) == [1, 1]
    gitlab.caches.clear()
    assert nights(NIGHTLY, schedule("Quorate"), schedule("quorate, new archive")) == [254] * 3
    project.read_at("QUORUM")
    assert nights(FIRST, NIGHTLY) == [0, 0]


def test_on_gitlab_the_printed_rules_keep_a_night_and_the_other_jobs_apart(tmp_path):
    project = Project(tmp_path, "gitlab")
    rules, without_rules = (yaml.safe_load(line) for line in project.said.splitlines() if "$CI_PIPELINE" in line)
    deploy = {"rules": [*rules, {"if": "$CI_COMMIT_BRANCH"}]}
    for trigger in [FIRST, NIGHTLY, schedule("backup"), *({"CI_PIPELINE_SOURCE": kind} for kind in ["web", "push"])]:
        variables, is_night = trigger | {"CI_COMMIT_BRANCH": "main"}, trigger in [FIRST, NIGHTLY]
        included = [is_included(job, variables) for job in [project.jobs["quorate"], deploy, without_rules]]
        assert included == [is_night, not is_night, not is_night]
    scripts = [*project.jobs[".quorate"]["before_script"], *project.jobs["quorate"]["script"]]
    file = write(tmp_path / "job.sh", "\n".join(scripts))
    assert call(["shellcheck", "--shell=bash", file], tmp_path, dict(os.environ)).returncode == 0


@pytest.mark.parametrize("kinds", [["vars"], ["secrets"], ["secrets", "vars"]])
def test_on_github_the_source_is_a_secret_or_else_a_variable(tmp_path, server, kinds):
    project = Project(tmp_path, "github")
    shutil.rmtree(tmp_path / "bin")
    job = project.jobs["jobs"]["quorate"]
    job["steps"] = [next(step for step in job["steps"] if "run" in step)]
    job["env"]["PATH"] = "/usr/bin:/bin"
    github = GitHub(tmp_path, project, server, workflow=project.jobs)
    _, path = server.release()
    for kind, url in zip(kinds, [server.url + path, f"{server.url}/other.tar.gz"], strict=False):
        github.settings[kind]["QUORATE_SOURCE"] = url
    assert github.start({}).job("quorate") == 0
    assert server.requests == [path]
