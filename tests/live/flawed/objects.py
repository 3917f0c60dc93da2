"""A store of one node with every object. With QUORATE_FLAW=flawed, each has a flaw that needs no fault.

A request is `POST /op/NAME` with its arguments as JSON. Status 409 means that the state of the object refuses it.
"""

import asyncio
import json
import time
from collections import defaultdict
from contextlib import AbstractAsyncContextManager, nullcontext
from typing import Any

from common import Json, Request, Response, chosen_flaw, encode, serve

IS_FLAWED = chosen_flaw("flawed") == "flawed"
LEASE_SECONDS = 0.3
# The flaws spare the requests with which Quorate tries the description.
SPARED = 30


class RejectedError(Exception):
    pass


class Store:
    def __init__(self) -> None:
        self.rows: dict[Any, Any] = {}
        self.lists: dict[Any, list[int]] = defaultdict(list)
        self.scores: dict[Any, list[int]] = defaultdict(list)
        self.count = 0
        self.serial = asyncio.Lock()

    def slips(self) -> bool:
        return IS_FLAWED and self.count > SPARED and self.count % 5 == 0

    def isolation(self) -> AbstractAsyncContextManager[Any]:
        return nullcontext() if IS_FLAWED else self.serial

    async def get(self, row: object, initial: int | None = None) -> Any:
        """Other requests run between the statements of a transaction."""
        value = self.rows.get(row, initial)
        await asyncio.sleep(0.001)
        return value

    async def transact(self, accesses: list[list[Any]], has_lists: bool) -> list[list[Any]]:
        for access in accesses:
            function, key, value = access
            old = await self.get(key)
            if function == "r":
                access[2] = old
            else:
                self.rows[key] = [*(old or []), value] if has_lists else value
        return accesses

    async def on_rows(self, name: str, key: object, fields: Json) -> object:
        match name:
            case "list_txn" | "register_txn":
                return await self.transact(fields["txn"], name == "list_txn")
            case "transfer":
                source, target = (key, fields["from"]), (key, fields["to"])
                if (balance := await self.get(source, 25)) < fields["amount"]:
                    raise RejectedError
                self.rows[source] = balance - fields["amount"]
                self.rows[target] = await self.get(target, 25) + fields["amount"]
            case "read_balances" | "read_counters":
                return [await self.get((key, row)) for row in range(4)]
            case "increment_row":
                count = self.rows[key, fields["row"]] = await self.get((key, fields["row"]), 0) + 1
                return count
            case "insert_if_none":
                if await self.get(key) is not None:
                    raise RejectedError
                self.rows[key] = fields["row"]
            case _:
                raise ValueError(f"no operation {name}")
        return None

    def on_lock(self, name: str, key: object, fields: Json) -> int | None:
        holder, token, until = self.rows.get(key, (None, 0, 0.0))
        if name.startswith(("unlock", "release")):
            if holder != fields["process"]:
                raise RejectedError
            self.rows[key] = (None, token, 0.0)
            return None
        is_held = holder is not None and (name != "acquire_lease" or time.monotonic() < until)
        if is_held and not (name == "lock" and self.slips()):
            raise RejectedError
        token += 2 if name == "lock" or not self.slips() else -1
        self.rows[key] = (fields["process"], token, time.monotonic() + LEASE_SECONDS)
        return int(token)

    def on_list(self, name: str, elements: list[int], fields: Json) -> object:
        match name:
            case "add" | "increment" | "enqueue" | "insert_row" | "write":
                # A queue has only lost an element if later ones arrive.
                is_lost = self.slips() and (name != "enqueue" or self.count < 10 * SPARED)
                elements.extend([] if is_lost else [fields["row" if name == "insert_row" else "value"]])
                return None
            case "send":
                if self.slips() and elements:
                    elements.pop()
                elements.append(fields["value"])
                return len(elements) - 1
            case "poll":
                return [fields["offset"], elements[fields["offset"]]] if fields["offset"] < len(elements) else None
            case "dequeue":
                return elements.pop(0) if elements else None
            case "read":
                return elements[-1] if elements else None
        return sum(elements) if name == "read_counter" else elements

    async def perform(self, name: str, fields: Json) -> object:
        key = fields.get("key")
        match name:
            case "generate":
                return f"id-{self.count - self.slips()}"
            case "echo":
                return fields["value"] + self.slips()
            case "push":
                self.lists[key].append(fields["value"])
                return len(self.lists[key])
            case "pop":
                return self.lists[key].pop() if self.lists[key] else None
            case "peek":
                return self.lists[key][-2:]
            case "rank":
                self.scores[key].append(fields["value"] * 7919 % 1000)
                return self.scores[key][-1]
            case "ranking":
                return self.scores[key] if self.slips() else sorted(self.scores[key])
            case "lock" | "unlock" | "acquire" | "release" | "acquire_lease" | "release_lease":
                return self.on_lock(name, key, fields)
            case "add" | "increment" | "enqueue" | "insert_row" | "write" | "send" | "poll" | "dequeue":
                return self.on_list(name, self.lists[key], fields)
            case "read" | "read_set" | "read_counter" | "read_rows":
                return self.on_list(name, self.lists[key], fields)
        async with self.isolation():
            return await self.on_rows(name, key, fields)

    async def handle(self, request: Request) -> Response:
        self.count += 1
        try:
            return 200, encode(await self.perform(request.name, json.loads(request.body)))
        except RejectedError:
            return 409, "refused"


if __name__ == "__main__":
    asyncio.run(serve(Store().handle))
