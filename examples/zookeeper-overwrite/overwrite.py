#!/usr/bin/env python3
"""Three ZooKeeper servers with default settings lose acknowledged writes after SIGKILLs alone.

Server 3 receives a snapshot, which is its only copy of 600 writes. When it becomes the leader, it rewrites that file in
place, and is killed meanwhile. The servers listen on 127.0.0.1, ports 21401 to 21423.

Exit codes: 0 all writes were kept, 1 writes were lost, 2 the steps could not be carried out.
"""

import argparse
import socket
import struct
import subprocess
import sys
import time
from collections.abc import Callable
from pathlib import Path

WRITES, VALUE_BYTES, SERVERS = 600, 32000, (1, 2, 3)
# The operations of ZooKeeper's wire protocol.
CREATE, GET_CHILDREN, SYNC, CLOSE = 1, 8, 9, -11


class StepError(Exception):
    """The cluster has not done what the next step needs."""


def wait_until(condition: Callable[[], object], what: str, pause: float = 0.001) -> None:
    deadline = time.monotonic() + 60
    while not condition():
        if time.monotonic() > deadline:
            raise StepError(f"waited for a minute until {what}")
        time.sleep(pause)


def mode(server: int) -> str | None:
    """`leader` or `follower`, if the server serves clients."""
    try:
        with socket.create_connection(("127.0.0.1", 21400 + server), 2) as connection:
            connection.sendall(b"srvr")
            _, found, rest = connection.makefile().read().partition("Mode: ")
    except OSError:
        return None
    return rest.split()[0] if found else None


def await_service(*servers: int) -> None:
    wait_until(lambda: all(map(mode, servers)), f"the servers {servers} serve clients", pause=0.1)


class Cluster:
    def __init__(self, jars: Path, root: Path) -> None:
        self.jars, self.root = jars, root
        self.running: dict[int, subprocess.Popen[bytes]] = {}

    def start(self, server: int) -> None:
        data, configuration = self.root / str(server), self.root / f"{server}.cfg"
        data.mkdir(exist_ok=True)
        (data / "myid").write_text(str(server))
        peers = "".join(f"server.{peer}=127.0.0.1:{21410 + peer}:{21420 + peer}\n" for peer in SERVERS)
        configuration.write_text(
            f"tickTime=2000\ninitLimit=10\nsyncLimit=5\ndataDir={data}\n"
            f"clientPort={21400 + server}\nclientPortAddress=127.0.0.1\nadmin.enableServer=false\n{peers}"
        )
        options = ["-Xmx256m", "-XX:+UseSerialGC", "-XX:TieredStopAtLevel=1", "-cp", f"{self.jars}/*"]
        command = ["java", *options, "org.apache.zookeeper.server.quorum.QuorumPeerMain", str(configuration)]
        with (self.root / f"{server}.log").open("a") as log:
            self.running[server] = subprocess.Popen(command, stdout=log, stderr=subprocess.STDOUT)

    def kill(self, server: int) -> None:
        self.running[server].kill()
        self.running.pop(server).wait()


def field(data: bytes) -> bytes:
    return struct.pack(">i", len(data)) + data


class Session:
    def __init__(self, server: int) -> None:
        self.connection = socket.create_connection(("127.0.0.1", 21400 + server), 20)
        self.answers = self.connection.makefile("rb")
        self.requests = 0
        self.exchange(struct.pack(">iqiq", 0, 0, 30000, 0) + field(bytes(16)))

    def exchange(self, message: bytes) -> bytes:
        self.connection.sendall(field(message))
        return self.answers.read(struct.unpack(">i", self.answers.read(4))[0])

    def ask(self, operation: int, body: bytes = b"") -> bytes:
        self.requests += 1
        answer = self.exchange(struct.pack(">ii", self.requests, operation) + body)
        if error := struct.unpack(">iqi", answer[:16])[2]:
            raise StepError(f"the operation {operation} got the error {error}")
        return answer[16:]

    def create(self, path: str, data: bytes) -> None:
        open_to_all = struct.pack(">ii", 1, 31) + field(b"world") + field(b"anyone")
        self.ask(CREATE, field(path.encode()) + field(data) + open_to_all + struct.pack(">i", 0))

    def count(self) -> int:
        """The children of the root besides /zookeeper, once the server has caught up with its leader."""
        self.ask(SYNC, field(b"/"))
        return int(struct.unpack(">i", self.ask(GET_CHILDREN, field(b"/") + b"\0")[:4])[0]) - 1

    def close(self) -> None:
        self.ask(CLOSE)
        self.connection.close()


def write_without_server_3(cluster: Cluster) -> None:
    for server in SERVERS:
        cluster.start(server)
    await_service(*SERVERS)
    Session(3).close()
    cluster.kill(3)
    # A restart begins a second log file. With only one, the leader would send its log instead of a snapshot.
    cluster.kill(1)
    cluster.start(1)
    await_service(1, 2)
    client = Session(1)
    for number in range(WRITES):
        client.create(f"/w{number}", bytes(VALUE_BYTES))
    client.close()
    time.sleep(0.5)
    print(f"servers 1 and 2 have acknowledged {WRITES} writes")


def interrupt_the_rewrite(cluster: Cluster, is_control: bool) -> None:
    cluster.kill(2)
    cluster.start(3)
    await_service(1, 3)
    snapshot = max((cluster.root / "3" / "version-2").glob("snapshot.*"), key=lambda file: file.stat().st_size)
    size = snapshot.stat().st_size
    if size < WRITES * VALUE_BYTES:
        raise StepError("server 3 has received no snapshot")
    print(f"server 3 has received {snapshot.name}, with {size} bytes")

    cluster.kill(1)
    cluster.start(2)
    wait_until(lambda: snapshot.stat().st_size < size, "server 3 rewrites its snapshot")
    if is_control:
        wait_until(lambda: snapshot.stat().st_size >= size, "the snapshot is whole again")
    cluster.kill(3)
    print(f"server 3 has won the election, and was killed; the file has {snapshot.stat().st_size} bytes")


def count_writes(cluster: Cluster) -> dict[int, int]:
    cluster.start(3)
    await_service(2, 3)
    cluster.start(1)
    await_service(*SERVERS)
    counts = {}
    for server in SERVERS:
        client = Session(server)
        counts[server] = client.count()
        client.close()
    return counts


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("jars", type=Path, help="the folder `lib` of ZooKeeper")
    parser.add_argument("data", type=Path, help="a new folder for the data and the logs")
    parser.add_argument("--control", action="store_true", help="kill the server only after the file is whole again")
    args = parser.parse_args()
    cluster = Cluster(args.jars.resolve(), args.data.resolve())
    try:
        cluster.root.mkdir(parents=True)
        write_without_server_3(cluster)
        interrupt_the_rewrite(cluster, args.control)
        counts = count_writes(cluster)
    except (StepError, OSError, struct.error) as error:
        print(f"no result: {error}", file=sys.stderr)
        return 2
    finally:
        for server in list(cluster.running):
            cluster.kill(server)
    is_lost = min(counts.values()) < WRITES
    print(f"{'LOST' if is_lost else 'kept'}: of {WRITES} writes, the servers have {counts}")
    return int(is_lost)


if __name__ == "__main__":
    sys.exit(main())
