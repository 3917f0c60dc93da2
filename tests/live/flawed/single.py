"""A store of one node, whose arguments say how it fails.

- `stale`: every third read returns the first value of its key.
- `exits`: it exits after 150 requests, with a line that begins with the date.
- `stuck`: after a restart, it refuses every request, and logs why.
- `gives-up`: after 300 requests, it refuses every request.
- `read-only`: after 300 requests, it refuses every write.
- `complains`: it logs an error at each request, and serves it.
- `torn`: it refuses to start if it has run before.
- `jams`: it refuses requests for a while once four are in progress.
"""

import asyncio
import os
import sys
import time

from common import Journal, Request, Response, log, serve

FLAWS = set(sys.argv[1:])
HAS_RUN = os.environ["QUORATE_START"] == "again"


class Store:
    def __init__(self) -> None:
        self.journal = Journal()
        self.values: dict[str, str] = dict(self.journal.read())
        self.journal.rewrite(self.values.items())
        self.first: dict[str, str] = {}
        self.requests = self.active = 0
        self.jammed_until = 0.0

    async def is_jammed(self) -> bool:
        self.active += 1
        if self.active > 3:
            self.jammed_until = time.monotonic() + 0.5
        await asyncio.sleep(0.02)
        self.active -= 1
        return time.monotonic() < self.jammed_until

    async def handle(self, request: Request) -> Response:
        self.requests += 1
        if "exits" in FLAWS and self.requests == 150:
            log(f"{time.strftime('%a %b %d %H:%M:%S %Y')} fatal: no handle is left")
            os._exit(1)
        is_tired = "gives-up" in FLAWS or ("read-only" in FLAWS and request.method != "GET")
        is_stuck = ("stuck" in FLAWS and HAS_RUN) or (is_tired and self.requests > 300)
        if is_stuck or "complains" in FLAWS:
            log(f"ERROR cannot trim entry {self.requests}")
        if is_stuck or ("jams" in FLAWS and await self.is_jammed()):
            return 500, "not now"
        if request.method == "GET":
            is_stale = "stale" in FLAWS and self.requests > 30 and self.requests % 3 == 0
            value = (self.first if is_stale else self.values).get(request.name)
            return (404, "") if value is None else (200, value)
        self.first.setdefault(request.name, request.body)
        self.values[request.name] = request.body
        self.journal.append([request.name, request.body])
        self.journal.sync()
        return 200, ""


if __name__ == "__main__":
    if "torn" in FLAWS and HAS_RUN:
        sys.exit("the journal is torn")
    asyncio.run(serve(Store().handle))
