#!/usr/bin/env python3
"""A follower of etcd that loses power just after a snapshot restarts with its old data, and stays diverged.

Member 3 keeps its data on a loop device. Just after it has applied a snapshot, it is killed, and the image is copied
while it is still mounted. The copy has what a power failure would leave, and the member restarts from it.
The members listen on 127.0.0.1, ports 39171 to 39183. Needs root, and etcd 3.6 or later.

Exit codes: 0 the members agree, 1 member 3 has diverged, 2 the steps could not be carried out.
"""

import argparse
import base64
import json
import subprocess
import sys
import time
import urllib.request
from pathlib import Path
from typing import Any, NamedTuple

MEMBERS = (1, 2, 3)
# With these settings, a follower needs a snapshot after few writes. By default, the leader keeps 5,000 entries for it.
SHORT_LOG = ("--snapshot-count", "10", "--snapshot-catchup-entries", "5")
MISSED_WRITES, MISSED_WRITES_WITH_DEFAULTS = 134, 6000
# Ignores the proxies of the environment.
HTTP = urllib.request.build_opener(urllib.request.ProxyHandler({}))


class StepError(Exception):
    """The cluster has not done what the next step needs."""


def run(*command: str | Path) -> None:
    subprocess.run(command, check=True)


def client_url(member: int) -> str:
    return f"http://127.0.0.1:{39170 + member}"


def peer_url(member: int) -> str:
    return f"http://127.0.0.1:{39180 + member}"


class Disk:
    """A file system on a loop device."""

    def __init__(self, root: Path) -> None:
        self.image, self.copy, self.folder = root / "before.img", root / "after.img", root / "disk"
        self.is_mounted = False

    def create(self, file_system: str) -> None:
        self.folder.mkdir()
        run("truncate", "--size=400M", self.image)
        run(f"mkfs.{file_system}", "-q", self.image)
        self.mount(self.image)

    def mount(self, image: Path) -> None:
        run("mount", "-o", "loop", image, self.folder)
        self.is_mounted = True

    def unmount(self) -> None:
        if self.is_mounted:
            run("umount", self.folder)
            self.is_mounted = False

    def lose_power(self) -> None:
        """Keeps only what the file system has written to its device."""
        run("cp", "--sparse=always", self.image, self.copy)
        self.unmount()
        self.mount(self.copy)


class Cluster:
    def __init__(self, etcd: Path, root: Path, settings: tuple[str, ...]) -> None:
        self.etcd, self.root, self.settings = etcd, root, settings
        self.disk = Disk(root)
        self.running: dict[int, subprocess.Popen[bytes]] = {}
        # Where the log of each member's latest start begins.
        self.log_starts: dict[int, int] = {}

    def start(self, member: int) -> None:
        options = {
            "name": f"n{member}",
            "data-dir": (self.disk.folder if member == 3 else self.root) / str(member),
            "listen-peer-urls": peer_url(member),
            "initial-advertise-peer-urls": peer_url(member),
            "listen-client-urls": client_url(member),
            "advertise-client-urls": client_url(member),
            "initial-cluster": ",".join(f"n{peer}={peer_url(peer)}" for peer in MEMBERS),
        }
        command = [str(self.etcd), *(f"--{name}={value}" for name, value in options.items()), *self.settings]
        with (self.root / f"{member}.log").open("ab") as log:
            self.log_starts[member] = log.tell()
            self.running[member] = subprocess.Popen(command, stdout=log, stderr=subprocess.STDOUT)

    def kill(self, member: int) -> None:
        self.running[member].kill()
        self.running.pop(member).wait()

    def await_log(self, member: int, text: str) -> None:
        """Waits until the member has logged this text since its latest start."""
        deadline, path, logged = time.monotonic() + 60, self.root / f"{member}.log", b""
        with path.open("rb") as log:
            log.seek(self.log_starts[member])
            while text.encode() not in (logged := logged + log.read()):
                if self.running[member].poll() is not None or time.monotonic() > deadline:
                    raise StepError(f'member {member} has not logged "{text}"; see {path}')
                time.sleep(0.001)


def call(member: int, path: str, **fields: str) -> Any:
    body = json.dumps({name: base64.b64encode(text.encode()).decode() for name, text in fields.items()}).encode()
    deadline = time.monotonic() + 60
    while True:
        try:
            with HTTP.open(f"{client_url(member)}/v3/{path}", body, timeout=3) as answer:
                return json.load(answer)
        except OSError as error:
            if time.monotonic() > deadline:
                raise StepError(f"member {member} does not answer: {error}") from error
            time.sleep(0.3)


def write(value: int) -> None:
    call(1, "kv/put", key="k", value=str(value))


class Reading(NamedTuple):
    value: int
    revision: int

    def __str__(self) -> str:
        return f"{self.value} at revision {self.revision}"


def read(member: int) -> Reading:
    """A linearizable read."""
    answer = call(member, "kv/range", key="k")
    return Reading(int(base64.b64decode(answer["kvs"][0]["value"])), int(answer["header"]["revision"]))


def write_without_member_3(cluster: Cluster, missed: int) -> None:
    # Member 3 starts after the election, so that it is a follower.
    cluster.start(1)
    cluster.start(2)
    for member in (1, 2):
        cluster.await_log(member, "ready to serve client")
    write(0)
    cluster.start(3)
    cluster.await_log(3, "ready to serve client")
    for value in range(1, 6):
        write(value)
        time.sleep(0.12)
    old = read(3)
    time.sleep(0.4)
    cluster.kill(3)
    run("sync", "--file-system", cluster.disk.folder)
    for value in range(6, 6 + missed):
        write(value)
    print(f"member 3 has {old}, and has missed {missed} writes")


def lose_power_after_the_snapshot(cluster: Cluster, delay: float) -> None:
    cluster.start(3)
    cluster.await_log(3, "closed old backend file")
    time.sleep(delay)
    cluster.kill(3)
    cluster.disk.lose_power()
    print(f"member 3 has applied a snapshot, and lost power {delay:g} s later")
    cluster.start(3)
    cluster.await_log(3, "ready to serve client")


def has_diverged() -> bool:
    first, third = read(1), read(3)
    print(f"after the restart, member 1 reads {first}, and member 3 reads {third}")
    time.sleep(3)
    write(first.value + 1)
    later_first, later_third = read(1), read(3)
    print(f"3 s and one write later, member 1 reads {later_first}, and member 3 reads {later_third}")
    print(f"alarms: {call(1, 'maintenance/alarm').get('alarms', 'none')}")
    return (first, later_first) != (third, later_third)


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("etcd", type=Path, help="the program `etcd`")
    parser.add_argument("data", type=Path, help="a new folder for the data and the logs")
    parser.add_argument("--file-system", choices=("ext4", "xfs"), default="ext4", help="of member 3 (default: ext4)")
    parser.add_argument("--delay", type=float, default=0, help="seconds from the snapshot to the power failure")
    parser.add_argument("--defaults", action="store_true", help="keep etcd's default settings, and write more")
    args = parser.parse_args()
    cluster = Cluster(args.etcd.resolve(), args.data.resolve(), () if args.defaults else SHORT_LOG)
    try:
        try:
            cluster.root.mkdir(parents=True)
            cluster.disk.create(args.file_system)
            write_without_member_3(cluster, MISSED_WRITES_WITH_DEFAULTS if args.defaults else MISSED_WRITES)
            lose_power_after_the_snapshot(cluster, args.delay)
            is_diverged = has_diverged()
        finally:
            for member in list(cluster.running):
                cluster.kill(member)
            cluster.disk.unmount()
    except (StepError, OSError, KeyError, ValueError, subprocess.CalledProcessError) as error:
        print(f"no result: {error}", file=sys.stderr)
        return 2
    print("DIVERGED: member 3 has lost acknowledged writes" if is_diverged else "kept: the members agree")
    return int(is_diverged)


if __name__ == "__main__":
    sys.exit(main())
