"""A store of sorted sets on one node, with a journal and snapshots.

With FLAWED=1, removals are missing from the journal, so a restart brings some members back.
"""

import json
import os
import threading
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from pathlib import Path
from typing import Any

IS_FLAWED = os.environ.get("FLAWED") == "1"
DIRECTORY = Path(os.environ["QUORATE_DIR"])
CHANGES_PER_SNAPSHOT = 100


class Store:
    def __init__(self) -> None:
        self.sets: dict[str, dict[str, int]] = {}
        self.generation = 0
        self.changes = 0
        self.lock = threading.Lock()
        if (DIRECTORY / "snapshot").exists():
            self.generation, self.sets = json.loads((DIRECTORY / "snapshot").read_text())
            print("restored a snapshot", flush=True)
        self.journal().touch()
        for line in self.journal().read_text().splitlines():
            self.apply(**json.loads(line))

    def journal(self) -> Path:
        return DIRECTORY / f"journal-{self.generation}"

    def apply(self, op: str, key: str, member: str = "", number: int = 0) -> object:
        scores = self.sets.setdefault(key, {})
        had_member = member in scores
        match op:
            case "zadd":
                scores[member] = number
                return int(not had_member)
            case "zincrby":
                scores[member] = scores.get(member, 0) + number
                return scores[member]
            case "zrem":
                scores.pop(member, None)
                return int(had_member)
        return [[name, score] for score, name in sorted((s, n) for n, s in scores.items()) if score >= number]

    def perform(self, request: dict[str, Any]) -> object:
        with self.lock:
            result = self.apply(**request)
            if request["op"] in {"zadd", "zincrby"} or (request["op"] == "zrem" and not IS_FLAWED):
                with self.journal().open("a") as journal:
                    journal.write(json.dumps(request) + "\n")
                self.changes += 1
                if self.changes % CHANGES_PER_SNAPSHOT == 0:
                    self.take_snapshot()
            return result

    def take_snapshot(self) -> None:
        self.generation += 1
        (DIRECTORY / "snapshot.new").write_text(json.dumps([self.generation, self.sets]))
        (DIRECTORY / "snapshot.new").replace(DIRECTORY / "snapshot")
        print("took a snapshot", flush=True)


class Handler(BaseHTTPRequestHandler):
    protocol_version = "HTTP/1.1"
    disable_nagle_algorithm = True

    def do_POST(self) -> None:
        request = json.loads(self.rfile.read(int(self.headers["Content-Length"])))
        body = json.dumps(STORE.perform({"op": self.path[1:], **request})).encode()
        self.send_response_only(200)
        self.send_header("Content-Length", str(len(body)))
        self.end_headers()
        self.wfile.write(body)


STORE = Store()
ThreadingHTTPServer((os.environ["QUORATE_IP"], 8000), Handler).serve_forever()
