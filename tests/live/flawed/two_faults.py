"""Registers on one node, with bugs that each need two faults.

QUORATE_FLAW selects one, or several with commas between them:

- `loses`: after a pause, writes stay in memory, so a crash loses them.
- `complains`: a pause after a restart breaks an assertion, which is only logged.
- `dies`: after the fault `rotate`, a restart cannot find the journal.

With `starves`, it has no bug, but takes long to restart, as on a machine that is too busy.
"""

import asyncio
import os
import signal
import sys
import time
from pathlib import Path

from common import Journal, Request, Response, log, serve

FLAWS = os.environ.get("QUORATE_FLAW", "").split(",")


class Store:
    def __init__(self) -> None:
        if "dies" in FLAWS and Path(os.environ["QUORATE_DIR"], "rotated").exists():
            sys.exit("the journal was rotated away")
        self.journal = Journal()
        self.has_restarted = self.journal.path.exists()
        if "starves" in FLAWS and self.has_restarted:
            time.sleep(20)
        self.has_paused = False
        self.values: dict[str, str] = dict(self.journal.read())
        self.journal.rewrite(self.values.items())

    def resume(self) -> None:
        self.has_paused = True
        if "complains" in FLAWS and self.has_restarted:
            log("assertion failed: the lease outlived its owner")

    async def handle(self, request: Request) -> Response:
        if request.method == "GET":
            return (200, self.values[request.name]) if request.name in self.values else (404, "")
        self.values[request.name] = request.body
        if not (self.has_paused and "loses" in FLAWS):
            self.journal.append([request.name, request.body])
            self.journal.sync()
        return 200, ""


async def main() -> None:
    store = Store()
    asyncio.get_running_loop().add_signal_handler(signal.SIGCONT, store.resume)
    await serve(store.handle)


if __name__ == "__main__":
    asyncio.run(main())
