"""The Dockerfile, with the command of docs/install.md.

No registry is needed: its two base images are made here, from Debian's packages and the compiler of this machine.
"""

import re
import shutil
import subprocess
from pathlib import Path

from containers import Docker
from hosts import PROJECT

DOCKERFILE = (PROJECT / "Dockerfile").read_text()
IMAGES = dict(re.findall(r"^ARG (\w+)=(.+)$", DOCKERFILE, re.MULTILINE))
# An optimised build would take several times as long, and tests/install has one.
UNOPTIMISED = '\n[build]\nrustflags = ["-C", "opt-level=0"]\n'


def call(*words: str | Path) -> str:
    return subprocess.check_output(words, cwd=PROJECT, text=True)


def add_debian(root: Path, packages: list[str]) -> None:
    call("mmdebstrap", "--quiet", "--variant=apt", f"--include={','.join(packages)}", "bookworm", root)
    # The engine has no route to the outside.
    (root / "etc/apt/sources.list").write_text("")


def add_rust(root: Path) -> None:
    compiler = Path(call("rustc", "--print", "sysroot").strip())
    call("cp", "-R", compiler / "bin", compiler / "lib", root / "usr/local")
    settings = call("cargo", "vendor", "--locked", root / "vendor").replace(str(root), "")
    (root / ".cargo").mkdir()
    (root / ".cargo/config.toml").write_text(settings + UNOPTIMISED)


def import_image(host: Docker, root: Path, tag: str) -> None:
    host.run(["sh", "-c", 'tar -C "$0" -c . | docker import - "$1"', root, tag])
    shutil.rmtree(root)


def test_the_image_is_built_and_runs_for_any_user() -> None:
    [command] = re.findall(r"`(docker build [^`]+)`", (PROJECT / "docs/install.md").read_text())
    [packages] = re.findall(r"--no-install-recommends ([\w -]+)", DOCKERFILE)
    with Docker() as host:
        root = host.dir / "root"
        add_debian(root, packages.split())
        import_image(host, root, IMAGES["RUN_IMAGE"])
        add_debian(root, ["gcc", "git", "libc6-dev"])
        add_rust(root)
        import_image(host, root, IMAGES["BUILD_IMAGE"])
        call("git", "clone", "--quiet", ".", host.dir / "clone")
        subprocess.run(host.command(["sh", "-c", f"cd clone && {command}"]), check=True, timeout=7200)

        runs = host.dir / "runs"
        runs.mkdir()
        shutil.chown(runs, 1234)
        quorate = ["run", "--rm", "--user", "1234", "--volume", f"{runs}:/runs", "quorate"]
        assert "Not linearizable, as expected" in host.engine(*quorate, "run", "stale-read", "--seed", "1")
        assert list(runs.glob("store/*/report.html"))
        host.engine(*quorate, "init", "--examples")
        assert "✓" in host.engine(*quorate, "check", "examples/histories/abd-majority.jsonl")
