"""A build without the code for Linux (`QUORATE_PORTABLE=1`) does what a user of macOS needs."""

from collections.abc import Iterator

import pytest
from containers import Docker, program
from test_patroni import STORES, store


@pytest.fixture(scope="module")
def host() -> Iterator[Docker]:
    with Docker() as host:
        host.build("localhost/tools", map(program, ["etcd", "nft"]))
        ports = {name: [f"{23791 + place}:2379"] for place, name in enumerate(STORES)}
        host.describe({name: store(name) | {"image": "localhost/tools", "ports": ports[name]} for name in STORES})
        yield host


def test_what_needs_linux_says_what_to_do_instead(host: Docker) -> None:
    for command in [
        "run --system etcd",
        "torture --system etcd --runs 1",
        "compare --system etcd",
        "systems install etcd",
        "run --world netns",
    ]:
        called = host.quorate(*command.split())
        assert called.code == 254, called
        assert "needs Linux; on this machine, " in called.text and called.err.count("\n") == 1, called


@pytest.mark.parametrize("fault", ["partition", "kill", "pause"])
def test_processes_get_faults(host: Docker, fault: str) -> None:
    workload = host.write("faults.toml", f'[[nemesis]]\nfault = "{fault}"\ninterval = "2s"\nduration = "500ms"\n')
    run = host.judged(workload, "--world", "processes", "--duration", "10s", "--rate", "200")
    assert run.code == 0, run


def test_a_compose_file_is_started_and_gets_faults(host: Docker) -> None:
    run = host.judged("--compose", "compose.yaml", "--helper-image", "localhost/tools", "--nemesis", "partition,kill")
    assert run.code == 0 and not host.containers(), run


def test_a_cluster_that_runs_is_tested(host: Docker) -> None:
    host.compose("up", "-d")
    url = "etcd://127.0.0.1:23791,127.0.0.1:23792,127.0.0.1:23793"
    host.until(lambda: host.explain(url))
    run = host.judged("--connect", url)
    assert run.code == 0, run
