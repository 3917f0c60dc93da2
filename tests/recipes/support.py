"""What the tests of the recipes share: a user's repository, a release, and a server on the loopback interface."""

import hashlib
import io
import os
import platform
import re
import shlex
import socket
import subprocess
import tarfile
import threading
import time
import tomllib
from collections.abc import Callable, Iterator, Mapping, Sequence
from contextlib import ExitStack, contextmanager
from http.server import BaseHTTPRequestHandler, HTTPServer
from pathlib import Path
from typing import Any

import yaml  # type: ignore[import-untyped]

PROJECT = Path(__file__).resolve().parents[2]
RECIPES = PROJECT / "docs/ci"
QUORATE = Path(os.environ.get("QUORATE", PROJECT / "target/debug/quorate")).absolute()
MANIFEST = tomllib.loads((PROJECT / "Cargo.toml").read_text())
VERSION = MANIFEST["workspace"]["package"]["version"]

CORRECT = """expect = "linearizable"
[cluster]
protocol = "abd"
nodes = 3
r = 2
w = 2
[clients]
count = 4
keys = 2
[[nemesis]]
fault = "partition"
"""
# Almost every run shows a read that is older than the one before it.
BUGGY = CORRECT.replace('"abd"', '"lww"').replace("r = 2\nw = 2", "r = 1\nw = 3")
CHANGE = re.compile(r"[\w-]+\.(?:weaker-guarantee|not-durable|less-available|untested|more-[a-z-]+)\.[\w-]+")


def documents(path: Path) -> list[Any]:
    return list(yaml.safe_load_all(path.read_text()))


def snippet(start: str) -> Any:
    """The block of YAML in the reference that starts with this text."""
    blocks = [part.split("```")[0] for part in (RECIPES / "README.md").read_text().split("```yaml\n")[1:]]
    (block,) = (block for block in blocks if block.startswith(start))
    return yaml.safe_load(block)


def write(path: Path, content: str | bytes) -> Path:
    path.parent.mkdir(parents=True, exist_ok=True)
    path.write_bytes(content.encode() if isinstance(content, str) else content)
    return path


def program(path: Path, script: str) -> Path:
    write(path, f"#!/bin/sh\n{script}\n").chmod(0o755)
    return path


def environment(home: Path) -> dict[str, str]:
    """The variables of a fresh machine. None is inherited that could name a proxy or a real service."""
    return {"PATH": f"{home}/bin:{os.environ['PATH']}", "HOME": str(home), "LANG": "C.UTF-8"}


def call(words: Sequence[str | Path], cwd: Path, variables: Mapping[str, str]) -> subprocess.CompletedProcess[str]:
    """Runs a command, and prints its output for pytest to show after a failure."""
    done = subprocess.run(
        words,
        cwd=cwd,
        env=variables,
        input="",
        stdout=subprocess.PIPE,
        stderr=subprocess.STDOUT,
        text=True,
        timeout=600,
    )
    print(done.stdout, end="")
    return done


def until(condition: Callable[[], object], what: str) -> None:
    deadline = time.monotonic() + 180
    while not condition():
        assert time.monotonic() < deadline, f"waited in vain for {what}"
        time.sleep(0.05)


def free_ports(count: int) -> list[int]:
    with ExitStack() as stack:
        return [stack.enter_context(socket.create_server(("127.0.0.1", 0))).getsockname()[1] for _ in range(count)]


@contextmanager
def daemon(words: Sequence[str | Path], log: Path, variables: Mapping[str, str]) -> Iterator[None]:
    with log.open("w") as file:
        process = subprocess.Popen(words, env=variables, stdin=subprocess.DEVNULL, stdout=file, stderr=file)
    try:
        yield
    finally:
        process.terminate()
        try:
            process.wait(10)
        except subprocess.TimeoutExpired:
            process.kill()
            process.wait()
        print(f"== {log.name}", *log.read_text().splitlines()[-15:], sep="\n")


class Repository:
    """The repository of a user, which has nothing of Quorate."""

    def __init__(self, path: Path, workload: str = "consistency/store.toml") -> None:
        self.path = path
        self.workload = write(path / workload, CORRECT)
        self.known = write(path / "known-findings.toml", "")

    def add_bug(self) -> None:
        write(self.workload, BUGGY)

    def accept(self, findings: Path, night: Callable[[], Path | None]) -> None:
        """Accepts the findings of a folder and the changes on its page, and runs nights until one returns no folder.

        With other seeds a bug may show in another way. Only such a finding may keep the night red, and is accepted too.
        """
        accepted: set[str] = set()
        red: Path | None = findings
        while red:
            ids = {file.stem for file in red.glob("*.toml")}
            assert len(ids) <= 5, "one bug has too many identifiers"
            ids |= set(CHANGE.findall((red.parent / "index.html").read_text()))
            assert ids > accepted, "the night is red without a new finding"
            accepted = ids
            write(self.known, "".join(f'[[known]]\nid = "{one}"\nreason = "reported"\n' for one in sorted(ids)))
            red = night()


class Server(HTTPServer):
    """Serves and stores files. Those under /api need `authorization`, and get the status `refusal` if that is set."""

    def __init__(self) -> None:
        super().__init__(("127.0.0.1", 0), Handler)
        self.url = f"http://127.0.0.1:{self.server_port}"
        self.files: dict[str, bytes] = {}
        self.requests: list[str] = []
        self.authorization = ""
        self.refusal = 0
        threading.Thread(target=self.serve_forever, args=(0.01,), daemon=True).start()

    def release(self) -> tuple[str, str]:
        """Publishes files like those of .ci/release, and returns the URL of their folder and the tar file's path."""
        name = f"quorate-{VERSION}-{platform.machine()}-unknown-linux-gnu"
        # Copying the binary itself from job to job would take most of the time of the tests.
        script = f'#!/bin/sh\nexec {shlex.quote(str(QUORATE))} "$@"\n'.encode()
        member = tarfile.TarInfo(f"{name}/quorate")
        member.size, member.mode = len(script), 0o755
        packed = io.BytesIO()
        with tarfile.open(fileobj=packed, mode="w:gz") as tar:
            tar.addfile(member, io.BytesIO(script))
        path = f"/release/{name}.tar.gz"
        self.files[path] = packed.getvalue()
        self.files[f"{path}.sha256"] = f"{hashlib.sha256(packed.getvalue()).hexdigest()}  {name}.tar.gz\n".encode()
        return f"{self.url}/release", path


class Handler(BaseHTTPRequestHandler):
    server: Server
    # Before it uploads, curl waits for an answer that HTTP/1.0 lacks.
    protocol_version = "HTTP/1.1"

    def do_GET(self) -> None:
        self.server.requests.append(self.path)
        sent = self.rfile.read(int(self.headers.get("Content-Length", 0)))
        status, body = 200, b""
        is_api = self.path.startswith("/api/")
        if is_api and self.headers.get("Authorization") != self.server.authorization:
            status = 401
        elif is_api and self.server.refusal:
            status = self.server.refusal
        elif self.command == "PUT":
            status, self.server.files[self.path] = 201, sent
        elif self.path in self.server.files:
            body = self.server.files[self.path]
        else:
            status, body = 404, b'{"message": "Not Found"}'
        self.send_response(status)
        self.send_header("Content-Length", str(len(body)))
        self.end_headers()
        self.wfile.write(body)

    def do_PUT(self) -> None:
        self.do_GET()

    def log_message(self, format: str, *args: object) -> None:
        pass
