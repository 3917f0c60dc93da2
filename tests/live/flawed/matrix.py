"""The store of `objects.py`, with one of the flaws that any object can have, or with the quirks of correct stores.

It serves HTTP. With the name of one of Maelstrom's workloads as its argument, it is a node of that workload instead.
"""

import asyncio
import copy
import json
import os
import pickle
import sys
import time
from pathlib import Path
from typing import Any

from common import Json, Request, Response, encode, serve
from objects import SPARED, RejectedError, Store

FLAW = os.environ["MATRIX_FLAW"]
READS = {"read", "read_set", "read_counter", "read_rows", "read_balances", "read_counters", "poll", "echo", "peek"}
REDELIVERY_SECONDS = 0.3
# Only a store that is going to be killed keeps its data in a file.
FILE = Path(os.environ["QUORATE_DIR"], "state") if os.environ.get("MATRIX_PERSISTS") else None


class UnavailableError(Exception):
    pass


class Matrix:
    def __init__(self) -> None:
        self.store = Store()
        self.serial = asyncio.Lock()
        self.count = 0
        self.changes = 0
        # For each key, a change that takes effect after some later ones.
        self.late: dict[object, tuple[str, Json]] = {}
        self.hidden: list[tuple[float, Json]] = []
        if FILE and FILE.exists():
            self.store.rows, self.store.lists, self.count, self.hidden = pickle.loads(FILE.read_bytes())

    def save(self) -> None:
        if FILE:
            new = FILE.with_suffix(".new")
            new.write_bytes(pickle.dumps((self.store.rows, self.store.lists, self.count, self.hidden)))
            new.replace(FILE)

    async def apply(self, name: str, fields: Json) -> object:
        if name == "generate":
            number = self.store.rows["id"] = self.store.rows.get("id", 0) + 1
            return f"id-{number}"
        holder, token, _ = self.store.rows.get(fields["key"], (None, 0, 0)) if "process" in fields else (None, 0, 0)
        # Maelstrom's messages name the client, and not its process.
        if name in {"lock", "acquire", "acquire_lease"} and holder == fields["process"] and not sys.argv[1:]:
            return token
        return copy.deepcopy(await self.store.perform(name, copy.deepcopy(fields)))

    async def apply_unasked(self, name: str, fields: Json) -> None:
        try:
            await self.apply(name, fields)
        except RejectedError:
            return

    async def pretend(self, name: str, fields: Json) -> object:
        before = copy.deepcopy((self.store.rows, self.store.lists))
        result = await self.apply(name, fields)
        self.store.rows, self.store.lists = before
        return result

    async def change(self, name: str, fields: Json) -> object:
        self.changes += 1
        slips = self.count > SPARED and self.changes % 5 == 0
        key = fields["txn"][0][1] if "txn" in fields else fields.get("key")
        late = self.late.pop(key, None) if slips or FLAW == "twice" else None
        if slips and FLAW in {"lost", "reordered"}:
            result = await self.pretend(name, fields)
        else:
            result = await self.apply(name, fields)
        if late:
            await self.apply_unasked(*late)
        if slips and FLAW in {"twice", "reordered"}:
            self.late[key] = (name, fields)
        if slips and FLAW == "invented":
            await self.apply_unasked({"unlock": "lock", "release": "acquire"}.get(name, name), invented(fields))
        return result

    async def dequeue(self, fields: Json) -> object:
        """The answers to some dequeues get lost, and their elements come again later."""
        while self.hidden and self.hidden[0][0] < time.monotonic():
            await self.apply("enqueue", self.hidden.pop(0)[1])
        value = await self.apply("dequeue", fields)
        if value is not None and self.count > SPARED and self.count % 20 == 0 and os.environ.get("MATRIX_REDELIVERS"):
            self.hidden.append((time.monotonic() + REDELIVERY_SECONDS, {"key": fields["key"], "value": value}))
            self.save()
            raise UnavailableError
        return value

    async def answer(self, name: str, fields: Json) -> object:
        async with self.serial:
            self.count += 1
            is_due = self.count > SPARED and self.count % 50 == 0
            if FLAW == "never-serves" and self.count > 10 * SPARED:
                raise UnavailableError
            if is_due and FLAW == "forgets":
                self.store = Store()
            if name == "dequeue":
                result = await self.dequeue(fields)
            elif name in READS:
                result = await self.apply(name, fields)
            else:
                result = await self.change(name, fields)
            if name not in READS or not self.changes:
                self.save()
        if is_due:
            sys.stderr.buffer.write(b"slow key \xff\x1b\x00\n")
            await asyncio.sleep(0.05)
        slips = self.count > SPARED and self.count % 5 == 0
        if slips and FLAW == "wrong-form" and result is not None:
            return [*result, "junk"] if isinstance(result, list) else None if name in {"generate", "echo"} else "junk"
        return fields["value"] + 1 if slips and FLAW == "invented" and name == "echo" else result

    async def handle(self, request: Request) -> Response:
        try:
            return 200, encode(await self.answer(request.name, json.loads(request.body)))
        except RejectedError:
            return 409, "refused"
        except UnavailableError:
            return 500, "internal error"


def invented(fields: Json) -> Json:
    """The same change with other numbers."""
    other = copy.deepcopy(fields)
    for access in other.get("txn", []):
        access[2] = access[2] and access[2] + 100_000
    return other | {name: fields[name] + 100_000 for name in ("value", "process") if name in fields}


def as_request(workload: str, client: int, body: Json) -> tuple[str, Json, str]:
    """The operation that a message of Maelstrom asks for, and the field of its result."""
    key = body.get("key")
    match workload, body["type"]:
        case "lin-kv", name:
            return name, {"key": key, "value": body.get("value", 0)}, "value"
        case "g-set", "add":
            return "add", {"value": body["element"]}, ""
        case "g-counter", "add":
            return "increment", {"value": body["delta"]}, ""
        case _, "read":
            return "read_set" if workload == "g-set" else "read_counter", {}, "value"
        case _, "send":
            return "send", {"key": key, "value": body["msg"]}, "offset"
        case _, "poll":
            [(key, offset)] = body["offsets"].items()
            return "poll", {"key": key, "offset": offset}, "msgs"
        case _, "txn":
            return "list_txn" if workload == "txn-list-append" else "register_txn", {"txn": body["txn"]}, "txn"
        case _, "generate":
            return "generate", {}, "id"
        case _, "echo":
            return "echo", {"value": body["echo"]}, "echo"
        case _, name:
            return "lock" if name == "acquire" else "unlock", {"key": key, "process": client}, ""


async def reply(matrix: Matrix, workload: str, message: Json) -> None:
    body = message["body"]
    answer: dict[str, Any] = {"type": f"{body['type']}_ok"}
    try:
        if body["type"] != "init":
            # Clients are called c1, c2 and so on.
            name, fields, field = as_request(workload, int(message["src"][1:]), body)
            result = await matrix.answer(name, fields)
            answer[field or "ignored"] = {fields["key"]: [result] if result else []} if name == "poll" else result
    except RejectedError:
        answer = {"type": "error", "code": 22}
    except UnavailableError:
        answer = {"type": "error", "code": 13}
    answer["in_reply_to"] = body["msg_id"]
    print(encode({"src": message["dest"], "dest": message["src"], "body": answer}), flush=True)


async def be_node(workload: str) -> None:
    matrix, lines = Matrix(), asyncio.StreamReader()
    await asyncio.get_running_loop().connect_read_pipe(lambda: asyncio.StreamReaderProtocol(lines), sys.stdin)
    async with asyncio.TaskGroup() as tasks:
        async for line in lines:
            tasks.create_task(reply(matrix, workload, json.loads(line)))


if __name__ == "__main__":
    asyncio.run(be_node(sys.argv[1]) if sys.argv[1:] else serve(Matrix().handle))
