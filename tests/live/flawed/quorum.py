"""A store without a leader, in which each node is a replica of every key. `quorum.toml` lists its requests.

Registers follow ABD, and are linearizable if R + W > N. Reads of sets and counters are then never stale, but not
linearizable: two concurrent reads may each see a different one of two concurrent changes.

QUORATE_FLAW selects a mistake:

- `delete-comes-back`: the compaction at startup drops tombstones, although another replica may have missed the delete.
- `no-write-back`: a read returns a value that fewer than W replicas may have.
- `sloppy-quorum`: a quorum shrinks to the replicas that can be reached.
- `silence-counts`: a replica that does not answer in time counts as an empty one.
- `first-reply-wins`: a read ignores the versions, and takes the first value that arrives.
- `wall-clock`: the version of a write is the time of its coordinator.
- `wall-clock-no-write-back`: both of these mistakes.
- `no-tie-break`: concurrent writes get equal versions, and each replica keeps the first.
- `no-sync`: a replica answers before the data is on its disk.
- `absent-key`: a read that finds no quorum answers "no such key" if its coordinator has none.
"""

import asyncio
import itertools
import json
import time
from collections import Counter
from typing import Any

from common import (
    INCARNATION,
    MAJORITY,
    MEMBERS,
    PEER_TIMEOUT,
    PEERS,
    Journal,
    Json,
    Peer,
    Request,
    Response,
    chosen_flaw,
    encode,
    log,
    serve,
    spawn,
)

FLAW = chosen_flaw(
    "delete-comes-back",
    "no-write-back",
    "sloppy-quorum",
    "silence-counts",
    "first-reply-wins",
    "wall-clock",
    "wall-clock-no-write-back",
    "no-tie-break",
    "no-sync",
    "absent-key",
)
# A repair sends all data in one message.
REPAIR_TIMEOUT = 3.0

# The state of a key: named cells of the form [version, value], in each of which the highest version wins.
# A register has the one cell REGISTER, where the value None is a tombstone. A set has a cell for each element.
# A counter has a cell for each process, with the sum of the increments that this process has coordinated.
Cells = dict[str, list[Any]]
REGISTER = "register"


class NoQuorumError(Exception):
    pass


def merge(cells: Cells, others: Cells) -> Cells:
    """Updates `cells`, and returns those that have changed."""
    newer = {name: cell for name, cell in others.items() if name not in cells or cell[0] > cells[name][0]}
    cells.update(newer)
    return newer


def is_deleted(cells: Cells) -> bool:
    return REGISTER in cells and cells[REGISTER][1] is None


class Replica:
    def __init__(self) -> None:
        self.journal = Journal()
        self.keys: dict[str, Cells] = {}
        for key, cells in self.journal.read():
            merge(self.keys.setdefault(key, {}), cells)
        if FLAW == "delete-comes-back":
            self.keys = {key: cells for key, cells in self.keys.items() if not is_deleted(cells)}
        self.journal.rewrite(self.keys.items())

    async def answer(self, name: str, message: Json) -> Json:
        reply: Json = {}
        match name:
            case "query":
                reply = dict(self.keys.get(message["key"], {}))
            case "dump":
                reply = {key: dict(cells) for key, cells in self.keys.items()}
            case "store":
                for key, cells in message.items():
                    if newer := merge(self.keys.setdefault(key, {}), cells):
                        self.journal.append([key, newer])
            case _:
                raise ValueError(f"unknown message: {name}")
        # Any reply may depend on cells that another request has yet to sync.
        if FLAW != "no-sync":
            await self.journal.sync_together()
        return reply


class Coordinator:
    def __init__(self) -> None:
        self.replica = Replica()
        self.serials = itertools.count()
        self.sums: Counter[str] = Counter()

    async def broadcast(self, name: str, message: Json, needed: int) -> list[Json]:
        """Asks all replicas, and returns the first `needed` replies."""
        requests = [peer.ask(name, message) for peer in PEERS.values()]
        requests.append(self.replica.answer(name, message))
        outcomes: asyncio.Queue[asyncio.Task[Json | None]] = asyncio.Queue()
        for request in requests:
            spawn(request).add_done_callback(outcomes.put_nowait)
        replies: list[Json] = []
        reachable, begun = len(MEMBERS), time.monotonic()
        while len(replies) < needed:
            if (reply := (await outcomes.get()).result()) is not None:
                replies.append(reply)
            elif FLAW == "silence-counts" and time.monotonic() - begun >= PEER_TIMEOUT:
                replies.append({})
            else:
                reachable -= 1
            if FLAW == "sloppy-quorum":
                needed = min(needed, reachable)
            if reachable < needed:
                raise NoQuorumError
        return replies

    async def read(self, key: str, r: int, w: int) -> list[Any]:
        """Returns the values of the key's cells, except for a tombstone."""
        try:
            replies = await self.broadcast("query", {"key": key}, r)
        except NoQuorumError:
            if FLAW == "absent-key" and key not in self.replica.keys:
                return []
            raise
        cells: Cells = {}
        for reply in replies[:1] if FLAW == "first-reply-wins" else replies:
            merge(cells, reply)
        if cells and replies.count(cells) < w and not FLAW.endswith("no-write-back"):
            await self.store(key, cells, w)
        return [value for _, value in cells.values() if value is not None]

    async def write(self, key: str, value: str | None, r: int, w: int) -> Response:
        if FLAW.startswith("wall-clock"):
            return await self.store(key, {REGISTER: [[time.time_ns(), INCARNATION], value]}, w)
        try:
            replies = await self.broadcast("query", {"key": key}, r)
        except NoQuorumError:
            return 503, "nothing was stored"
        highest = max((reply[REGISTER][0][0] for reply in replies if reply), default=0)
        version = [highest + 1] if FLAW == "no-tie-break" else [highest + 1, INCARNATION, next(self.serials)]
        return await self.store(key, {REGISTER: [version, value]}, w)

    async def store(self, key: str, cells: Cells, w: int) -> Response:
        await self.broadcast("store", {key: cells}, w)
        return 200, ""

    async def repair(self) -> Response:
        """Skips a peer that refuses connections. A silent peer may be up, so it makes the repair fail."""
        up: list[Peer] = []
        try:
            for peer in PEERS.values():
                try:
                    theirs = await peer.call("dump", {}, REPAIR_TIMEOUT)
                except ConnectionRefusedError:
                    continue
                await self.replica.answer("store", theirs)
                up.append(peer)
            everything = await self.replica.answer("dump", {})
            for peer in up:
                await peer.call("store", everything, REPAIR_TIMEOUT)
        except OSError as error:
            return 504, f"the repair is incomplete: {error!r}"
        log(f"repaired {len(everything)} keys on {len(up) + 1} nodes")
        return 200, ""

    async def handle(self, request: Request) -> Response:
        key = f"{request.kind}/{request.name}"
        r, w = (int(request.query.get(name, MAJORITY)) for name in ("r", "w"))
        if min(r, w) < 1 or max(r, w) > len(MEMBERS):
            return 400, f"r and w must be between 1 and {len(MEMBERS)}"
        try:
            match request.method, request.kind:
                case "POST", "peer":
                    return 200, encode(await self.replica.answer(request.name, json.loads(request.body)))
                case "POST", "repair":
                    return await self.repair()
                case "GET", "registers":
                    values = await self.read(key, r, w)
                    return (200, values[0]) if values else (404, "no such key")
                case "PUT", "registers":
                    return await self.write(key, request.body, r, w)
                case "DELETE", "registers":
                    return await self.write(key, None, r, w)
                case "GET", "sets":
                    return 200, encode(await self.read(key, r, w))
                case "POST", "sets":
                    element = int(request.body)
                    return await self.store(key, {str(element): [0, element]}, w)
                case "GET", "counters":
                    return 200, encode(sum(await self.read(key, r, w)))
                case "POST", "counters":
                    self.sums[key] += int(request.body)
                    return await self.store(key, {INCARNATION: [next(self.serials), self.sums[key]]}, w)
        except NoQuorumError:
            return 504, "too few replicas answered"
        return 400, "unknown request"


if __name__ == "__main__":
    asyncio.run(serve(Coordinator().handle))
