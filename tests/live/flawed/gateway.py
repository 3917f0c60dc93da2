"""Nodes without data of their own, in front of the service `storage`, which runs `single.py`.

- `serves-cache`: a node that cannot reach the service returns the first value that it has seen.
- `drains-badly`: while an operator drains a node, it acknowledges writes and drops them.
- `asserts`: it logs a failed assertion when it is drained, and goes on.
"""

import asyncio
import socket

from common import Request, Response, chosen_flaw, frame, log, read_frame, serve

FLAW = chosen_flaw("serves-cache", "drains-badly", "asserts")
STORAGE = socket.gethostbyname("storage")
cache: dict[str, str] = {}
modes: set[str] = set()


async def forward(request: Request) -> Response:
    async with asyncio.timeout(0.3):
        reader, writer = await asyncio.open_connection(STORAGE, 9000)
        try:
            writer.write(frame(f"{request.method} /r/{request.name} HTTP/1.1", request.body))
            first, _, body = await read_frame(reader)
        finally:
            writer.transport.abort()
    return int(first.split()[1]), body


async def handle(request: Request) -> Response:
    if request.kind == "modes":
        (modes.add if request.method == "PUT" else modes.discard)(request.name)
        if FLAW == "asserts":
            log("assertion `open_requests == 0` failed")
        return 200, ""
    if "drained" in modes and request.method == "PUT":
        return (200, "") if FLAW == "drains-badly" else (503, "drained")
    try:
        status, body = await forward(request)
    except OSError:
        is_cached = FLAW == "serves-cache" and request.method == "GET" and request.name in cache
        return (200, cache[request.name]) if is_cached else (504, "no answer from the storage")
    if request.method == "GET" and status == 200:
        cache.setdefault(request.name, body)
    return status, body


if __name__ == "__main__":
    asyncio.run(serve(handle))
