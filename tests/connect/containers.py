"""Podman or Docker inside the namespaces of `Hosts`, with images that are built from the programs of this machine."""

import json
import os
import re
import shutil
import subprocess
import sysconfig
from collections.abc import Iterable, Mapping
from pathlib import Path
from typing import Any, Self

from hosts import Called, Hosts, Run, Word

PODMAN = """#!/bin/sh
export CONTAINERS_CONF={0}/containers.conf
exec {1} --cgroup-manager=cgroupfs --runtime=runc --root={0}/storage --runroot=/run/containers --tmpdir=/run/libpod \
    --network-config-dir={0}/networks --events-backend=none "$@"
"""
LIMITS = '[containers]\ndefault_ulimits = ["nofile=4096:4096", "nproc=4096:4096"]\n'
USERS = "root:x:0:0::/:/bin/sh\nnobody:x:65534:65534::/tmp:/bin/sh\n"


def program(name: str) -> Path:
    found = shutil.which(name)
    if not found:
        raise FileNotFoundError(name)
    return Path(found)


def python_with(script: str) -> list[Path]:
    """The virtual environment that has a script, and the Python that it needs."""
    environment = program(script).parents[1]
    return [environment, (environment / "bin/python3").resolve(), Path(sysconfig.get_path("stdlib"))]


def add(root: Path, source: Path) -> None:
    """Copies a file or a folder to the same place in an image, with the shared libraries that it needs."""
    copy = root / source.relative_to("/")
    copy.parent.mkdir(parents=True, exist_ok=True)
    if source.is_dir():
        subprocess.run(["cp", "-RL", "--remove-destination", "-T", source, copy], check=False, capture_output=True)
    else:
        shutil.copy(source, copy)
    files = [source] if source.is_file() else [*source.rglob("*.so"), *source.glob("bin/*")]
    listed = subprocess.run(["ldd", *files], check=False, capture_output=True, text=True).stdout
    for library in {Path(os.path.normpath(path)) for path in re.findall(r"(/\S+) \(0x", listed)}:
        if not (root / library.relative_to("/")).exists():
            add(root, library)


class Containers(Hosts):
    """A host with Podman. It has no Docker, whatever this machine has."""

    ENGINE = "podman"
    COMPOSE: tuple[str, ...] = ("podman-compose",)

    def __init__(self) -> None:
        super().__init__(0)
        self.env = {"PATH": f"{self.dir}/bin:{os.environ['PATH']}", "KUBECONFIG": f"{self.dir}/kubeconfig"}
        self.run(["sh", "-ec", "for dir in /run /var/lib /var/log; do mount -t tmpfs none $dir; done"])
        self._start_engine()

    def _start_engine(self) -> None:
        self.write("containers.conf", LIMITS)
        self.write("bin/podman", PODMAN.format(self.dir, program("podman"))).chmod(0o755)
        self._hide("docker", "docker-compose")

    def _hide(self, *programs: str) -> None:
        for name in programs:
            self.write(f"bin/{name}", "#!/bin/sh\nexit 127\n").chmod(0o755)

    def _remove_containers(self) -> None:
        self.run(["podman", "rm", "--all", "--force", "--time-limit", "0"], check=False)

    def __enter__(self) -> Self:
        return self

    def __exit__(self, kind: object, *more: object) -> None:
        # This also removes the control groups, which outlive namespaces.
        self._remove_containers()
        super().__exit__(kind, *more)

    def _on(self, words: Any, node: str, user: str) -> list[str]:
        return ["env", *(f"{name}={value}" for name, value in getattr(self, "env", {}).items()), *map(str, words)]

    def serve(self, *words: Word) -> None:
        self.run(["sh", "-c", 'setsid "$@" < /dev/null > "$1.log" 2>&1 &', "sh", *words])

    def engine(self, *words: Word) -> str:
        return self.run([self.ENGINE, *words]).out

    def build(self, tag: str, paths: Iterable[Path], files: Mapping[str, str] | None = None, command: str = "") -> None:
        """Builds an image with BusyBox, and these files and folders. Their programs are on its path."""
        root, paths = self.dir / "image", list(paths)
        add(root, Path("/bin/busybox"))
        for name in subprocess.check_output(["/bin/busybox", "--list"], text=True).split():
            if name != "busybox":
                (root / "bin" / name).symlink_to("busybox")
        for path in paths:
            add(root, path)
        for name, text in {"etc/passwd": USERS, **(files or {})}.items():
            self.write(f"image/{name}", text).chmod(0o755)
        for name in ("tmp", "data"):
            (root / name).mkdir(exist_ok=True)
            (root / name).chmod(0o1777)
        search = ":".join(dict.fromkeys(str(path / "bin" if path.is_dir() else path.parent) for path in paths))
        changes = [f"ENV PATH={search}:/bin", "WORKDIR /data", f"CMD {json.dumps(command.split() or ['sh'])}"]
        self.run(["tar", "-C", root, "-cf", "image.tar", "."])
        self.engine("import", *(f"--change={change}" for change in changes), "image.tar", tag)
        shutil.rmtree(root)

    def describe(self, services: Mapping[str, Any]) -> None:
        self.write("compose.yaml", json.dumps({"name": "demo", "services": services}))

    def compose(self, *words: Word, file: str = "compose.yaml") -> Called:
        return self.run([*self.COMPOSE, "-f", file, *words])

    def containers(self) -> list[str]:
        return self.engine("ps", "--all", "--format", "{{.Names}}").split()

    def judged(self, *words: Word, env: Mapping[str, str] | None = None) -> Run:
        """Runs `quorate run` without a workload file."""
        self.runs += 1
        store = self.dir / f"store{self.runs}"
        called = self.quorate("run", *words, "--store", store, env=env)
        found = sorted(store.glob("*/verdict.json"))
        verdict = json.loads(found[0].read_text()) if found else {}
        print(called)
        return Run(called.code, called.out, called.err, verdict, found[0].parent if found else store)


class Docker(Containers):
    """A host with a Docker engine of its own, which shares no socket, folder or network with one of this machine."""

    ENGINE = "docker"
    COMPOSE = ("docker", "compose")

    def _start_engine(self) -> None:
        self._hide("podman", "podman-compose")
        socket, client = f"unix://{self.dir}/docker.sock", self.dir / "client"
        self.env |= {"DOCKER_HOST": socket, "DOCKER_CONTEXT": "", "DOCKER_CONFIG": str(client)}
        (client / "cli-plugins").mkdir(parents=True)
        (client / "cli-plugins/docker-compose").symlink_to(program("docker-compose"))
        settings = {
            "hosts": [socket],
            "data-root": str(self.dir / "storage"),
            "exec-opts": ["native.cgroupdriver=cgroupfs"],
            "default-ulimits": {"nofile": {"Name": "nofile", "Soft": 4096, "Hard": 4096}},
        }
        # The engine keeps a key in /etc/docker.
        self.run(["sh", "-ec", "mkdir -p /etc/docker; mount -t tmpfs none /etc/docker; mount --make-rshared /"])
        self.serve("dockerd", "--config-file", self.write("daemon.json", json.dumps(settings)))
        self.until(lambda: self.engine("version"), 90)

    def _remove_containers(self) -> None:
        self.run(["sh", "-c", "docker ps --all --quiet | xargs -r docker rm --force"], check=False)
