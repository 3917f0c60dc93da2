"""docs/ci/install.sh takes a release only with the right checksum, and builds only when the source has changed."""

import hashlib
import shutil

import pytest
from support import PROJECT, RECIPES, VERSION, call, environment, program, write

# Records its arguments, and installs a program where they say.
CARGO = """echo "$*" >> "$HOME/builds"
while [ "$1" != --root ]; do shift; done
mkdir -p "$2/bin"
printf '#!/bin/sh\\necho built\\n' > "$2/bin/quorate"
"""


@pytest.fixture
def install(tmp_path):
    for file in ["Cargo.lock", "checker/src/lib.rs", "src/main.rs", "workloads/one.toml"]:
        write(tmp_path / "source" / file, "")
    shutil.copy(PROJECT / "Cargo.toml", tmp_path / "source")
    shutil.copytree(RECIPES, tmp_path / "source/docs/ci")
    program(tmp_path / "bin/cargo", CARGO)

    def install(argument="installed", **variables):
        return call([tmp_path / "source/docs/ci/install.sh", argument], tmp_path, environment(tmp_path) | variables)

    return install


def test_a_release_is_downloaded_once(install, server, tmp_path):
    url, _ = server.release()
    for _ in range(2):
        assert install(QUORATE_RELEASE=url).stdout.startswith(f"quorate {VERSION} ")
    assert len(server.requests) == 2
    assert not (tmp_path / "builds").exists()


def test_a_damaged_release_is_refused(install, server, tmp_path):
    url, path = server.release()
    server.files[path] += b"\0"
    done = install(QUORATE_RELEASE=url)
    assert (done.returncode, "checksum" in done.stdout) == (254, True)
    assert not (tmp_path / "installed/bin/quorate").exists()


def test_a_given_checksum_overrides_the_published_one_and_the_cache(install, server):
    url, path = server.release()
    assert install(QUORATE_RELEASE=url, QUORATE_SHA256=hashlib.sha256(server.files[path]).hexdigest()).returncode == 0
    assert install(QUORATE_RELEASE=url, QUORATE_SHA256="0" * 64).returncode == 254


def test_a_missing_release_is_an_error_rather_than_a_build(install, server, tmp_path):
    done = install(QUORATE_RELEASE=server.url)
    assert (done.returncode, f"version {VERSION}" in done.stdout) == (254, True)
    assert not (tmp_path / "builds").exists()


def test_the_source_is_built_again_only_after_a_change(install, tmp_path):
    key = install("--key").stdout
    assert [install().stdout for _ in range(2)] == ["built\n"] * 2
    (build,) = (tmp_path / "builds").read_text().splitlines()
    assert build.startswith(f"install --locked --path {tmp_path}/source ")

    write(tmp_path / "source/checker/src/lib.rs", "//! Changed.")
    assert install("--key").stdout != key
    assert install().returncode == 0
    assert len((tmp_path / "builds").read_text().splitlines()) == 2
