"""Runs command lines and routes on copies of what a release stored. Both `run` and `record` use it."""

import json
import re
import shlex
import shutil
import subprocess
import tempfile
import urllib.error
import urllib.request
from collections.abc import Callable, Iterable, Iterator
from contextlib import contextmanager
from dataclasses import dataclass
from pathlib import Path

HERE = Path(__file__).resolve().parent
# Only there to end a command that hangs: an unoptimised build on a busy machine is slow.
TIMEOUT = 300
# Objects whose keys depend on what happened in a run.
OPEN_MAPS = {"engines", "faults", "outcomes", "symptoms", "timing"}
# Fields whose values are names that programs compare with.
NAMES = {"verdict", "anomaly", "condition", "engine", "format", "model"}

Get = Callable[[str], tuple[int, str]]


@dataclass
class Result:
    """What a command line did."""

    subcommand: str
    code: int
    message: str
    says: set[str]
    written: set[str]


@contextmanager
def copy_of(release: Path, paths: Iterable[str]) -> Iterator[Path]:
    """A temporary directory with those of the paths that the release has."""
    with tempfile.TemporaryDirectory() as work:
        for path in paths:
            source, target = release / path, Path(work) / path
            if "/" in path and source.exists() and not target.exists():
                target.parent.mkdir(parents=True, exist_ok=True)
                if source.is_dir():
                    shutil.copytree(source, target)
                else:
                    shutil.copy(source, target)
        yield Path(work)


def call(binary: str, words: list[str], work: Path) -> tuple[int, str, str]:
    """The exit code, standard output and standard error."""
    try:
        done = subprocess.run(
            [binary, *words],
            cwd=work,
            stdin=subprocess.DEVNULL,
            capture_output=True,
            encoding="utf-8",
            errors="replace",
            timeout=TIMEOUT,
            check=False,
        )
    except subprocess.TimeoutExpired:
        return -1, "", f"no result within {TIMEOUT} s"
    return done.returncode, done.stdout, done.stderr


def attempt(binary: str, release: Path, command: str) -> Result:
    """Runs `A` or `A && B` on copies of the files that it names, and returns the result of the last command."""
    with copy_of(release, shlex.split(command)) as work:
        before = set(work.rglob("*"))
        for part in command.split(" && "):
            words = shlex.split(part)
            code, out, err = call(binary, words, work)
        written = {str(path.relative_to(work)) for path in set(work.rglob("*")) - before if path.is_file()}
        junit = "".join(path.read_text() for path in work.glob("*.xml"))
    try:
        fields = list(walk(json.loads(out))) if "--json" in words else []
    except ValueError:
        fields = []
    says = {f"{path}={value}" for path, value in fields if path.rpartition(".")[2] in NAMES and isinstance(value, str)}
    if junit:
        says.add("junit=" + ("failure" if "<failure" in junit else "error" if "<error" in junit else "success"))
    # The name of a run's directory has the time in it.
    written = {re.sub(r"\d{8}T\d{6}[^/]*", "RUN", path) for path in written}
    message = dict(fields).get(".error.message") or dict(fields).get(".headline.text") or err or out
    return Result(words[0], code, str(message), says, written)


def walk(value: object, path: str = "") -> Iterator[tuple[str, object]]:
    """Every key path of a JSON document, such as `.keys[].verdict`, with its value."""
    if path:
        yield path, value
    if isinstance(value, list):
        for element in value:
            yield from walk(element, path + "[]")
    elif isinstance(value, dict):
        is_open = path.rpartition(".")[2] in OPEN_MAPS
        for key, field in value.items():
            yield from walk(field, f"{path}.{'*' if is_open else key}")


def one_line(text: str) -> str:
    return " ".join(text.split())[:140]


@contextmanager
def serving(binary: str, release: Path) -> Iterator[tuple[Get, object]]:
    """Serves a copy of the stored runs on a free local port. Yields a function that gets a route, and the JSON."""
    with copy_of(release, ["stored/runs"]) as work:
        words = [binary, "serve", "--store", "stored/runs", "--listen", "127.0.0.1:0", "--json"]
        server = subprocess.Popen(words, cwd=work, stdout=subprocess.PIPE, stderr=subprocess.DEVNULL, text=True)
        opener = urllib.request.build_opener(urllib.request.ProxyHandler({}))

        def get(route: str) -> tuple[int, str]:
            if not address:
                return -1, "serve did not start"
            try:
                with opener.open(address[0] + route, timeout=TIMEOUT) as response:
                    return response.status, response.read().decode(errors="replace")
            except urllib.error.HTTPError as error:
                return error.code, error.read().decode(errors="replace")
            except OSError as error:
                return -1, str(error)

        try:
            printed = ""
            while server.stdout and not printed.endswith("}\n") and (line := server.stdout.readline()):
                printed += line
            address = re.search(r"http://127\.0\.0\.1:\d+", printed)
            yield get, json.loads(printed) if address else None
        finally:
            server.kill()
            server.wait()
