#!/usr/bin/env python3
"""Tells which mutants can violate safety, without Quorate. Prints the contents of simulated.tsv.

The class `Node` runs in this process, under an adversary that decides each step: which message arrives, however old and
however often, which node times out or restarts, and which links are cut. A mutant is unsafe if clients then see a
history that is not linearizable. A search that finds none proves nothing, so reasons.tsv argues each of these cases.
"""

import argparse
import ast
import math
import random
import signal
from collections import defaultdict
from dataclasses import dataclass
from types import SimpleNamespace
from typing import Any

import mutants

Body = dict[str, Any]
Message = tuple[str, str, Body]

# The processor time, in seconds, after which an episode is taken to be in an endless loop.
EPISODE_SECONDS = 0.3


class EndlessError(BaseException):
    """An episode does not end."""


@dataclass
class Operation:
    request: Body
    begun: int
    ended: float = math.inf
    answer: Body | None = None


def is_linearizable(operations: list[Operation]) -> bool:
    """Checks a register with unique values by the zones of Gibbons and Korach.

    A compare-and-set counts as a read and a write that need not be adjacent, so this can only err towards true.
    """
    writes: dict[int | None, tuple[float, float]] = {None: (-1, -1)}
    reads: list[tuple[int | None, Operation]] = []
    for operation in operations:
        request, answer = operation.request, operation.answer or {}
        if answer.get("type") == "read_ok":
            reads.append((answer["value"], operation))
        elif answer.get("type") == "cas_ok":
            reads.append((request["from"], operation))
        elif answer.get("code") == 20:
            reads.append((None, operation))
        if request["type"] != "read" and answer.get("type") != "error":
            writes[request["msg_id"]] = (operation.begun, operation.ended)
    # For each value, the last beginning and the first end among its operations.
    zones = dict(writes)
    for value, read in reads:
        if value not in writes or read.ended < writes[value][0]:
            return False
        zones[value] = (max(zones[value][0], read.begun), min(zones[value][1], read.ended))
    return not any(
        value != other and end < other_beginning and other_end < beginning
        for value, (beginning, end) in zones.items()
        for other, (other_beginning, other_end) in zones.items()
    )


class Episode:
    """A cluster under an adversary, whose habits the seed determines."""

    def __init__(self, program: dict[str, Any], size: int, seed: int) -> None:
        self.program, self.random = program, random.Random(seed)
        self.names = [f"n{number}" for number in range(size)]
        self.disks: dict[str, list[Any]] = {name: [] for name in self.names}
        self.flying: list[Message] = []
        self.sent: dict[str, list[Message]] = defaultdict(list)
        self.apart: set[str] = set()
        self.operations: list[Operation] = []
        self.keys, self.now, self.has_raised = self.random.choice([1, 3, 8]), 0, False
        # Small batches stand for the long logs that fill the real ones.
        program["ENTRIES_MAX"] = self.random.choice([1, 2, 4, 100])
        program["time"] = SimpleNamespace(monotonic=lambda: self.now)
        program["json"] = SimpleNamespace(loads=lambda record: record)
        program["open"] = lambda *_: None
        self.nodes = {name: self.start(name) for name in self.names}

    def start(self, name: str) -> Any:
        self.program["whole_lines"] = lambda _: self.disks[name]
        node = self.program["Node"](name, self.names)
        node.keep = lambda *record: self.disks[name].append(record)
        node.send = lambda dest, body: self.send(name, dest, body)
        return node

    def send(self, src: str, dest: str, body: Body) -> None:
        if dest not in (*self.names, "client"):
            raise LookupError(dest)
        if dest != "client":
            self.flying.append((src, dest, body))
            self.sent[body["type"]].append((src, dest, body))
        elif (operation := self.operations[body["in_reply_to"]]).answer is None:
            operation.answer, operation.ended = body, self.now

    def call(self, name: str, method: str, *arguments: Any) -> None:
        """Lets a node take a step. It restarts if it raises an exception."""
        self.now += 1
        try:
            getattr(self.nodes[name], method)(*arguments)
        except Exception:
            self.has_raised = True
            self.nodes[name] = self.start(name)

    def deliver(self, place: int = 0) -> None:
        if self.flying:
            src, dest, body = self.flying.pop(place)
            if (src in self.apart) == (dest in self.apart):
                self.call(dest, "handle", src, body)

    def reorder(self) -> None:
        self.deliver(self.random.randrange(len(self.flying) or 1))

    def lose(self) -> None:
        del self.flying[: self.random.randint(1, 3)]

    def replay(self) -> None:
        if self.sent:
            old = self.random.choice(list(self.sent.values()))
            src, dest, body = self.random.choice(old[-self.random.choice([4, 16, len(old)]) :])
            self.call(dest, "handle", src, body)

    def time_out(self, name: str | None = None) -> None:
        name = name or self.random.choice(self.names)
        self.nodes[name].deadline = -1
        self.call(name, "tick")

    def leaders(self) -> list[str]:
        return [name for name, node in self.nodes.items() if node.leader == name] or self.names

    def heartbeat(self) -> None:
        self.time_out(self.random.choice(self.leaders()))

    def restart(self) -> None:
        name = self.random.choice(self.names)
        self.nodes[name] = self.start(name)

    def partition(self) -> None:
        self.apart = set(self.random.sample(self.names, self.random.randint(0, len(self.names) // 2)))

    def depose(self) -> None:
        """Starts an election apart from a leader, and lets it and the new leader's work get some way."""
        self.partition()
        self.apart = {self.random.choice(self.leaders()), *sorted(self.apart)[1:]}
        self.time_out(self.random.choice([name for name in self.names if name not in self.apart]))
        for _ in range(self.random.randint(1, 6 * len(self.names))):
            self.deliver()

    def ask(self, name: str, request: Body) -> None:
        self.now += 1
        self.operations.append(Operation({**request, "msg_id": len(self.operations)}, self.now))
        self.call(name, "handle", "client", self.operations[-1].request)

    def operate(self) -> None:
        value = len(self.operations)
        request = {"type": self.random.choice(["read", "read", "write", "write", "write", "cas"])}
        fields = {"key": self.random.randrange(self.keys), "value": value, "to": value}
        expected = {"from": value - self.random.randint(1, 4)}
        self.ask(self.random.choice(self.random.choice([self.names, self.leaders()])), request | fields | expected)

    def settle(self) -> None:
        for _ in range(300):
            if not self.flying:
                return
            self.deliver()

    def is_safe(self) -> bool:
        """Plays the episode, reads everything through every node, and checks the history."""
        faults = [self.reorder, self.lose, self.replay, self.restart, self.partition, self.depose, self.settle]
        weights = [self.random.choice([0, 1, 3, 10]) for _ in faults]
        weights += [
            self.random.choice([1, 1, 3, 10]),
            3,
            self.random.choice([5, 15]),
            self.random.choice([10, 30, 100]),
        ]
        steps = [*faults, self.time_out, self.heartbeat, self.operate, self.deliver]
        for step in self.random.choices(steps, weights, k=self.random.choice([100, 300])):
            step()
        self.apart = set()
        for _ in range(3):
            self.heartbeat()
            self.settle()
        for name in self.names:
            for key in range(self.keys):
                self.ask(name, {"type": "read", "key": key})
        self.settle()
        return all(
            is_linearizable([operation for operation in self.operations if operation.request["key"] == key])
            for key in range(self.keys)
        )


def search(source: str, size: int, episodes: int) -> str:
    """`unsafe` with the first seed that shows it; otherwise `hangs`, `raises` or `nothing`."""
    program: dict[str, Any] = {}
    exec(source.removesuffix("main()\n"), program)
    seen = "nothing"
    for seed in range(episodes):
        episode = Episode(program, size, seed)
        try:
            signal.setitimer(signal.ITIMER_VIRTUAL, EPISODE_SECONDS)
            if not episode.is_safe():
                return f"unsafe {seed}"
        except EndlessError:
            return "hangs"
        finally:
            signal.setitimer(signal.ITIMER_VIRTUAL, 0)
        seen = "raises" if episode.has_raised else seen
    return seen


def interrupt(*_: object) -> None:
    raise EndlessError


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("names", nargs="*", help="mutants, halves or `correct` (default: all)")
    parser.add_argument("--episodes", type=int, default=2000, help="for each size of the cluster")
    options = parser.parse_args()
    signal.signal(signal.SIGVTALRM, interrupt)
    correct = mutants.Mutant("correct", "", "", ast.unparse(mutants.correct()) + "\n")
    for mutant in [correct, *mutants.fixed()]:
        if not options.names or {mutant.name, mutant.half} & set(options.names):
            three = search(mutant.source, 3, options.episodes)
            five = "" if three.startswith("unsafe") else search(mutant.source, 5, options.episodes // 2)
            print(f"{mutant.name}\t{three}\t{five}".rstrip(), flush=True)


if __name__ == "__main__":
    main()
