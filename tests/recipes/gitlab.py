"""As much of GitLab as the recipes use. Each job gets an empty machine; caches and artifacts outlast it."""

import base64
import re
import shutil
import tempfile
from dataclasses import dataclass, field
from datetime import UTC, datetime
from pathlib import Path
from string import Template
from typing import Any

from support import PROJECT, RECIPES, Repository, Server, call, documents, environment

HEADER, JOBS = documents(RECIPES / "gitlab.yml")
INPUTS = HEADER["spec"]["inputs"]
INPUT = re.compile(r"\$\[\[ inputs\.([\w-]+) ]]")


def schedule(description: str) -> dict[str, str]:
    """The variables of a scheduled pipeline. In a new project, nobody may add any."""
    return {"CI_PIPELINE_SOURCE": "schedule", "CI_PIPELINE_SCHEDULE_DESCRIPTION": description}


# The schedule on the day that starts an archive, and on a later day.
FIRST = schedule(f"quorate, new archive {datetime.now(UTC):%F}")
NIGHTLY = schedule("quorate, new archive 2020-02-29")


def interpolated(value: Any, inputs: dict[str, Any]) -> Any:
    if isinstance(value, dict):
        return {interpolated(key, inputs): interpolated(item, inputs) for key, item in value.items()}
    if isinstance(value, list):
        return [interpolated(item, inputs) for item in value]
    if not isinstance(value, str):
        return value
    whole = INPUT.fullmatch(value)
    return inputs[whole[1]] if whole else INPUT.sub(lambda match: str(inputs[match[1]]), value)


def host(root: Path, project: str, tag: str) -> None:
    """Creates a project with the files that installing a release needs."""
    path = root / f"{project}.git"
    shutil.copytree(RECIPES, path / "docs/ci")
    shutil.copy(PROJECT / "Cargo.toml", path)
    script = 'git init -q && git add . && git -c user.name=n -c user.email=n commit -qm release && git tag "$0"'
    assert call(["sh", "-c", script, tag], path, environment(root)).returncode == 0


@dataclass
class GitLab:
    root: Path
    repository: Repository
    server: Server
    caches: dict[str, Path] = field(default_factory=dict)
    pipelines: int = 0

    def directory(self) -> Path:
        return Path(tempfile.mkdtemp(dir=self.root))

    def start(self, inputs: dict[str, Any], trigger: dict[str, str]) -> Pipeline:
        """Starts a pipeline of the template."""
        assert inputs.keys() <= INPUTS.keys()
        self.server.authorization = f"Basic {base64.b64encode(b'gitlab-ci-token:secret').decode()}"
        inputs = {name: inputs[name] if name in inputs else declared["default"] for name, declared in INPUTS.items()}
        return self.pipeline(interpolated(JOBS, inputs), trigger)

    def pipeline(self, jobs: dict[str, Any], trigger: dict[str, str]) -> Pipeline:
        self.pipelines += 1
        return Pipeline(self, self.pipelines, jobs, trigger)


def is_true(condition: str, variables: dict[str, str]) -> bool:
    """Evaluates variables, comparisons and patterns that ignore case, joined by &&."""

    def value(word: str) -> str:
        return variables.get(word[1:], "") if word.startswith("$") else word.strip('"')

    def holds(term: str) -> bool:
        match term.split(" "):
            case [left, "==", right]:
                return value(left) == value(right)
            case [left, "=~", pattern]:
                return bool(re.search(pattern.removeprefix("/").removesuffix("/i"), value(left), re.IGNORECASE))
            case _:
                return bool(value(term))

    return all(holds(term) for term in condition.split(" && "))


def is_included(job: dict[str, Any], variables: dict[str, str]) -> bool:
    """Whether a pipeline of a branch has the job."""
    if "rules" not in job:
        return not any(is_true(condition, variables) for condition in job.get("except", {}).get("variables", []))
    matches = [rule for rule in job["rules"] if is_true(rule["if"], variables)]
    return bool(matches) and matches[0].get("when") != "never"


def copy(patterns: list[str], source: Path, to: Path) -> Path:
    for pattern in patterns:
        for path in source.glob(pattern):
            target = to / path.relative_to(source)
            target.parent.mkdir(parents=True, exist_ok=True)
            (shutil.copytree if path.is_dir() else shutil.copy)(path, target)
    return to


@dataclass
class Pipeline:
    gitlab: GitLab
    id: int
    jobs: dict[str, Any]
    trigger: dict[str, str]
    artifacts: dict[tuple[str, int], Path] = field(default_factory=dict)
    log: str = ""

    @property
    def commit(self) -> str:
        return f"c0ffee{self.id}".ljust(40, "0")

    def job(self, name: str, index: int = 1) -> int:
        """Runs a job, and returns its exit code."""
        gitlab = self.gitlab
        job = self.jobs[self.jobs[name]["extends"]] | self.jobs[name]
        assert is_included(job, self.trigger), f"{name} is not in this pipeline"
        variables = environment(gitlab.root) | {
            "CI_API_V4_URL": f"{gitlab.server.url}/api",
            "CI_COMMIT_REF_SLUG": "main",
            "CI_COMMIT_SHA": self.commit,
            "CI_JOB_TOKEN": "secret",
            "CI_NODE_INDEX": str(index),
            "CI_NODE_TOTAL": str(job.get("parallel", 1)),
            "CI_PIPELINE_ID": str(self.id),
            "CI_PROJECT_ID": "7",
            "CI_SERVER_URL": gitlab.root.as_uri(),
        }
        for variable, value in job["variables"].items():
            variables[variable] = value["value"] if isinstance(value, dict) else Template(value).substitute(variables)
        variables |= self.trigger
        # A key may also be a table with files.
        caches = {Template(str(cache["key"])).substitute(variables): cache for cache in job.get("cache", [])}

        workspace = gitlab.directory()
        restored = [gitlab.caches[key] for key in caches if key in gitlab.caches]
        needed = [path for (of, _), path in self.artifacts.items() if of in job["needs"]]
        for path in [gitlab.repository.path, *restored, *needed]:
            shutil.copytree(path, workspace, dirs_exist_ok=True)
        script = "\n".join([*job.get("before_script", []), *job["script"]])
        done = call(["bash", "-eo", "pipefail", "-c", script], workspace, variables)
        self.log += done.stdout

        def is_saved(what: dict[str, Any]) -> bool:
            return done.returncode == 0 or what.get("when") == "always"

        for key, cache in caches.items():
            if is_saved(cache) and cache.get("policy") != "pull":
                gitlab.caches[key] = copy(cache["paths"], workspace, gitlab.directory())
        if is_saved(job["artifacts"]):
            self.artifacts[name, index] = copy(job["artifacts"]["paths"], workspace, gitlab.directory())
        return done.returncode

    def night(self) -> int:
        assert self.job("quorate-prepare") == 0
        for index in range(self.jobs["quorate-shard"]["parallel"]):
            assert self.job("quorate-shard", index + 1) == 0
        return self.job("quorate-merge")

    @property
    def report(self) -> Path:
        return self.artifacts["quorate-merge", 1] / "quorate-ci/report"
