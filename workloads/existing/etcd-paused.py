#!/usr/bin/env python3
"""Runs a command while three etcd nodes listen on loopback, with relays between them that delay data.

    python3 workloads/existing/etcd-paused.py quorate run workloads/existing/etcd-paused.toml

The command pauses and resumes nodes by writing `pause n1` and `resume n1` to the pipe $FAULTS. Data on its way to a paused
node stands still as well, and each link moves again up to a second after the node. No byte is lost, changed, repeated
or reordered.
"""

import asyncio
import collections
import contextlib
import math
import os
import random
import re
import signal
import subprocess
import sys
import tempfile
import time

NODES = {f"n{number}": f"127.20.41.{number}" for number in (1, 2, 3)}
CLIENTS, PEERS, RELAY = 12379, 12380, 12381
# In seconds.
LATENCY, LATE_MAX, CATCH_UP = 0.02, 1.0, 2.0

# The additional delay of each link, by sender and receiver.
delays = collections.defaultdict(float)


async def carry(reader, writer, link, first=b""):
    """Relays one direction of a connection."""
    queue = asyncio.Queue()

    async def read():
        with contextlib.suppress(OSError):
            data = first or await reader.read(1 << 16)
            while data:
                queue.put_nowait((time.monotonic(), data))
                data = await reader.read(1 << 16)
        queue.put_nowait(None)

    reading = asyncio.create_task(read())
    while (item := await queue.get()) and not writer.is_closing():
        sent, data = item
        while (left := sent + LATENCY + delays[link] - time.monotonic()) > 0:
            await asyncio.sleep(min(left, LATENCY))
        writer.write(data)
    reading.cancel()
    writer.close()


async def relay(node):
    async def accept(reader, writer):
        with contextlib.closing(writer), contextlib.suppress(OSError, EOFError, asyncio.CancelledError):
            head = await reader.readuntil(b"\r\n\r\n")
            # Requests that carry Raft's messages name their sender.
            named = re.search(r"x-peerurls: http://([\d.]+)", head.decode().lower())
            peer = next((name for name, ip in NODES.items() if named and ip == named[1]), None)
            answers, requests = await asyncio.open_connection(NODES[node], PEERS)
            await asyncio.gather(carry(reader, requests, (peer, node), head), carry(answers, writer, (node, peer)))

    return await asyncio.start_server(accept, NODES[node], RELAY)


def start(node, directory):
    ip = NODES[node]
    return subprocess.Popen([
        "etcd", "--name", node, "--data-dir", f"{directory}/{node}", "--logger", "zap", "--log-level", "fatal",
        "--listen-client-urls", f"http://{ip}:{CLIENTS}", "--advertise-client-urls", f"http://{ip}:{CLIENTS}",
        "--listen-peer-urls", f"http://{ip}:{PEERS}", "--initial-advertise-peer-urls", f"http://{ip}:{RELAY}",
        "--initial-cluster", ",".join(f"{name}=http://{ip}:{RELAY}" for name, ip in NODES.items()),
    ])


def inject(pipe, processes, paused):
    def catch_up(node):
        if node not in paused:
            delays.update({(peer, node): 0 for peer in NODES})

    for line in os.read(pipe, 1 << 12).decode().splitlines():
        action, node = line.split()
        if action == "pause":
            processes[node].send_signal(signal.SIGSTOP)
            paused[node] = time.monotonic()
            delays.update({(peer, node): math.inf for peer in NODES})
        elif node in paused:
            processes[node].send_signal(signal.SIGCONT)
            pause = time.monotonic() - paused.pop(node)
            delays.update({(peer, node): pause + random.uniform(0, LATE_MAX) for peer in NODES})
            asyncio.get_running_loop().call_later(CATCH_UP, catch_up, node)


async def main(command):
    with tempfile.TemporaryDirectory() as directory, contextlib.ExitStack() as stack:
        processes = {}
        for node in NODES:
            stack.callback((await relay(node)).close)
            processes[node] = stack.enter_context(start(node, directory))
            stack.callback(processes[node].kill)
        faults = f"{directory}/faults"
        os.mkfifo(faults)
        pipe, loop = os.open(faults, os.O_RDWR), asyncio.get_running_loop()
        loop.add_reader(pipe, inject, pipe, processes, {})
        child = await asyncio.create_subprocess_exec(*command, env={**os.environ, "FAULTS": faults})
        for number in signal.SIGINT, signal.SIGTERM:
            loop.add_signal_handler(number, child.terminate)
        return await child.wait()


sys.exit(asyncio.run(main(sys.argv[1:])) if sys.argv[1:] else __doc__)
