#!/usr/bin/env python3
"""Replicated registers in Maelstrom's protocol, with the Raft algorithm (Ongaro and Ousterhout, 2014).

`--bug NAME` replaces a rule of the algorithm with a classic mistake; `--bug` alone lists them.
"""

import json
import os
import random
import select
import sys
import time

BUGS = {
    "vote-not-stored": "a node forgets its vote and term when it restarts",
    "votes-twice": "a node votes for every candidate of a term",
    "votes-for-anyone": "a node votes for candidates whose logs lack entries that it has",
    "minority-election": "one vote fewer than a majority elects a leader",
    "accepts-old-leaders": "a node accepts entries from leaders of earlier terms",
    "previous-term-ignored": "a follower checks the index of the previous entry, but not its term",
    "keeps-conflicts": "a follower keeps its own entries where they differ from the leader's",
    "truncates-always": "a follower removes the entries after those of a message that was delayed",
    "commits-old-terms": "a leader counts the copies of entries from earlier terms",
    "minority-commit": "one copy fewer than a majority commits an entry",
    "acknowledges-early": "a leader answers before an entry is committed",
    "log-not-stored": "a node forgets its log when it restarts",
    "local-reads": "a leader answers reads from its own state",
}

HEARTBEAT = 0.05
ELECTION = 0.2
ENTRIES_MAX = 100

bug = ""


def whole_lines(path):
    """Reads a file, and removes a last line that was cut off by a crash."""
    if not os.path.exists(path):
        return []
    with open(path) as file:
        text = file.read()
    text = text[:text.rfind("\n") + 1]
    os.truncate(path, len(text))
    return text.splitlines()


class Node:
    def __init__(self, name, names):
        self.name, self.others = name, [other for other in names if other != name]
        self.majority = len(names) // 2 + 1
        # Requests from before a restart are not answered again.
        self.life = os.urandom(4).hex()
        # The log begins with an entry that all nodes have.
        self.term, self.vote, self.log = 0, None, [{"term": 0}]
        self.leader, self.votes = None, set()
        self.commit, self.applied = 0, 0
        self.next, self.match = {}, {}
        self.attempt = {other: 0 for other in self.others}
        self.store, self.done = {}, set()
        self.journal = self.recover()
        self.wait()

    def recover(self):
        path = os.path.join(os.environ.get("QUORATE_DIR", "."), "journal")
        for line in whole_lines(path):
            what, *values = json.loads(line)
            if what == "vote" and bug != "vote-not-stored":
                self.term, self.vote = values
            elif what == "entries" and bug != "log-not-stored":
                index, entries = values
                self.log[index:] = entries
        return open(path, "a")

    def keep(self, *record):
        """Stores a record before anything that depends on it is sent."""
        self.journal.write(json.dumps(record) + "\n")
        self.journal.flush()

    def send(self, dest, body):
        sys.stdout.write(json.dumps({"src": self.name, "dest": dest, "body": body}) + "\n")

    def reply(self, client, number, body):
        self.send(client, {**body, "in_reply_to": number})

    def wait(self):
        """Waits for a leader, for longer than a round of messages takes."""
        self.deadline = time.monotonic() + ELECTION * random.uniform(1, 2)

    def tick(self):
        if time.monotonic() < self.deadline:
            return
        if self.leader == self.name:
            self.replicate()
        else:
            self.stand()

    # Elections

    def enter(self, term, vote=None):
        self.term, self.vote = term, vote
        self.keep("vote", term, vote)

    def stand(self):
        """Asks all nodes for their vote in a new term."""
        self.enter(self.term + 1, self.name)
        self.leader, self.votes = None, {self.name}
        self.wait()
        last = len(self.log) - 1
        for other in self.others:
            self.send(other, {"type": "elect", "term": self.term, "last": [self.log[last]["term"], last]})
        self.count()

    def elect(self, src, body):
        own = [self.log[-1]["term"], len(self.log) - 1]
        is_free = self.vote in (None, src) or bug == "votes-twice"
        is_complete = body["last"] >= own or bug == "votes-for-anyone"
        if body["term"] == self.term and is_free and is_complete:
            self.enter(self.term, src)
            self.wait()
            self.send(src, {"type": "vote", "term": self.term})

    def voted(self, src, body):
        if body["term"] == self.term and not self.leader:
            self.votes.add(src)
            self.count()

    def count(self):
        """Becomes the leader if enough nodes have voted for this one."""
        if len(self.votes) >= self.majority - (bug == "minority-election"):
            self.leader = self.name
            self.next = {other: len(self.log) for other in self.others}
            self.match = {other: 0 for other in self.others}
            # Entries of earlier terms are committed together with one of this term.
            if bug != "commits-old-terms":
                self.append({"term": self.term})
            self.replicate()

    # Replication

    def append(self, entry):
        self.log.append(entry)
        self.keep("entries", len(self.log) - 1, [entry])

    def replicate(self):
        for other in self.others:
            self.replicate_to(other)
        self.deadline = time.monotonic() + HEARTBEAT
        self.advance()

    def replicate_to(self, other):
        before = self.next[other] - 1
        entries = self.log[before + 1:before + 1 + ENTRIES_MAX]
        self.send(other, {
            "type": "entries", "term": self.term, "before": [self.log[before]["term"], before],
            "entries": entries, "commit": self.commit, "attempt": self.attempt[other],
        })
        # Further entries follow without waiting. A refusal sets this back.
        self.next[other] += len(entries)

    def receive(self, src, body):
        if body["term"] < self.term and bug != "accepts-old-leaders":
            return
        self.leader = src
        self.wait()
        (term, before), entries = body["before"], body["entries"]
        is_known = before < len(self.log) and (
            self.log[before]["term"] == term or bug == "previous-term-ignored")
        if not is_known:
            # Committed entries cannot conflict. Going back one entry at a time would take a round trip for each.
            has = len(self.log) - 1 if before >= len(self.log) else min(self.commit, before - 1)
            self.send(src, {"type": "refused", "term": body["term"], "has": has, "attempt": body["attempt"]})
            return
        same = 0
        while same < len(entries) and before + 1 + same < len(self.log) and (
                self.log[before + 1 + same]["term"] == entries[same]["term"] or bug == "keeps-conflicts"):
            same += 1
        if same < len(entries) or bug == "truncates-always":
            self.log[before + 1 + same:] = entries[same:]
            self.keep("entries", before + 1 + same, entries[same:])
        stored = before + len(entries)
        self.commit = max(self.commit, min(body["commit"], stored))
        self.apply()
        self.send(src, {"type": "stored", "term": body["term"], "index": stored})

    def stored(self, src, body):
        if self.leader != self.name or body["term"] != self.term:
            return
        self.match[src] = max(self.match[src], body["index"])
        self.advance()

    def advance(self):
        """Commits the entries that a majority has stored."""
        copies = sorted([len(self.log) - 1, *self.match.values()], reverse=True)
        index = copies[self.majority - 1 - (bug == "minority-commit")]
        is_of_term = self.log[index]["term"] == self.term or bug == "commits-old-terms"
        if index > self.commit and is_of_term:
            self.commit = index
            self.apply()

    def refused(self, src, body):
        # One gap makes a follower refuse all messages in flight. Sending entries again for each would flood it.
        if self.leader == self.name and body["term"] == self.term and body["attempt"] == self.attempt[src]:
            self.attempt[src] += 1
            self.next[src] = max(self.match[src], body["has"]) + 1
            self.replicate_to(src)

    # Clients

    def apply(self):
        """Executes committed entries. The node that received a request answers it."""
        while self.applied < min(self.commit, len(self.log) - 1):
            self.applied += 1
            entry = self.log[self.applied]
            if "request" in entry and entry["id"] not in self.done:
                self.done.add(entry["id"])
                answer = self.execute(entry["request"])
                if entry["at"] == [self.name, self.life] and bug != "acknowledges-early":
                    self.reply(entry["client"], entry["request"]["msg_id"], answer)

    def execute(self, request):
        key = str(request["key"])
        match request["type"]:
            case "read":
                return {"type": "read_ok", "value": self.store.get(key)}
            case "write":
                self.store[key] = request["value"]
                return {"type": "write_ok"}
            case "cas" if key not in self.store:
                return {"type": "error", "code": 20, "text": "no such key"}
            case "cas" if self.store[key] != request["from"]:
                return {"type": "error", "code": 22, "text": f"found {self.store[key]}"}
            case "cas":
                self.store[key] = request["to"]
                return {"type": "cas_ok"}

    def propose(self, entry):
        client, request = entry["client"], entry["request"]
        if self.leader == self.name:
            is_early = bug == "acknowledges-early"
            if is_early or bug == "local-reads" and request["type"] == "read":
                self.reply(client, request["msg_id"], self.execute(request))
                if not is_early:
                    return
                self.done.add(entry["id"])
            self.append({**entry, "term": self.term})
            self.replicate()
        elif entry["at"] != [self.name, self.life]:
            pass
        elif self.leader:
            self.send(self.leader, {"type": "propose", "entry": entry})
        else:
            self.reply(client, request["msg_id"], {"type": "error", "code": 11, "text": "no leader"})

    def handle(self, src, body):
        if body.get("term", 0) > self.term:
            self.enter(body["term"])
            self.leader = None
        match body["type"]:
            case "elect":
                self.elect(src, body)
            case "vote":
                self.voted(src, body)
            case "entries":
                self.receive(src, body)
            case "stored":
                self.stored(src, body)
            case "refused":
                self.refused(src, body)
            case "propose":
                self.propose(body["entry"])
            case _:
                number = f"{src}-{body['msg_id']}"
                self.propose({"id": number, "client": src, "request": body, "at": [self.name, self.life]})


def messages(deadline):
    """Yields the messages on standard input, and None after each batch or at the deadline."""
    rest = b""
    while True:
        sys.stdout.flush()
        if not select.select([0], [], [], max(0, deadline() - time.monotonic()))[0]:
            yield None
            continue
        read = os.read(0, 1 << 16)
        if not read:
            return
        *lines, rest = (rest + read).split(b"\n")
        for line in lines:
            yield json.loads(line)
        yield None


def main():
    node = None
    for message in messages(lambda: node.deadline if node else time.monotonic() + 1):
        if message is None:
            if node:
                node.tick()
        elif message["body"]["type"] == "init":
            body = message["body"]
            node = Node(body["node_id"], body["node_ids"])
            node.reply(message["src"], body["msg_id"], {"type": "init_ok"})
        else:
            node.handle(message["src"], message["body"])


if "--bug" in sys.argv:
    bug = sys.argv[-1]
    if bug not in BUGS:
        sys.exit("\n".join(f"{name}: {what}" for name, what in BUGS.items()))
main()
