#!/usr/bin/env python3
"""A lock service for the workload lin-mutex. All nodes forward requests to the first one, which keeps the locks in
memory: they are linearizable as long as it does not crash.

With --local, each node grants locks on its own.
"""

import json
import sys

LOCAL = "--local" in sys.argv
PRECONDITION_FAILED = 22

name, nodes = "", []
holders = {}  # the client that holds each lock
latest = {}  # the number of each client's last forwarded request


def send(dest, body):
    print(json.dumps({"src": name, "dest": dest, "body": body}), flush=True)


def answer(client, request):
    kind, key = request["type"], request["key"]
    before, after = (None, client) if kind == "acquire" else (client, None)
    if holders.get(key) != before:
        return {"type": "error", "in_reply_to": request["msg_id"], "code": PRECONDITION_FAILED}
    holders[key] = after
    return {"type": kind + "_ok", "in_reply_to": request["msg_id"]}


for line in sys.stdin:
    message = json.loads(line)
    sender, body = message["src"], message["body"]
    if body["type"] == "init":
        name, nodes = body["node_id"], body["node_ids"]
        send(sender, {"type": "init_ok", "in_reply_to": body["msg_id"]})
    elif body["type"] == "forward":
        client, request = body["client"], body["request"]
        # A duplicate of a release could free a lock that its client has acquired again.
        if request["msg_id"] > latest.get(client, 0):
            latest[client] = request["msg_id"]
            send(sender, {"type": "answer", "client": client, "answer": answer(client, request)})
    elif body["type"] == "answer":
        send(body["client"], body["answer"])
    elif LOCAL or name == nodes[0]:
        send(sender, answer(sender, body))
    else:
        send(nodes[0], {"type": "forward", "client": sender, "request": body})
