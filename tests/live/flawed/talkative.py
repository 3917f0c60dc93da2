"""A store that repeats the word in $WORD in its log, its errors and its results. $QUORATE_FLAW gives it a flaw.

With the argument `model`, this is the model of its object `label`. With `rule`, it is a rule that needs that word.
"""

import json
import os
import sys
import threading
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from pathlib import Path

WORD = os.environ["WORD"]
FLAW = os.environ.get("QUORATE_FLAW", "none")
LOCK = threading.Lock()
values: dict[str, object] = {}
requests = 0


def answer(operation: str, key: str, argument: str) -> tuple[int, object]:
    is_rare = requests % 20 == 0
    if operation == "lock":
        if FLAW == "takes-no-lock" and key == "0":
            return 503, "no quorum"
        status = 409 if key in values else 200
        values[key] = True
        # The client never learns that it has the lock, so both locks of the load are soon held for good.
        is_lost = status == 200 and requests > 20
        return (504 if is_lost else status), None
    if operation == "unlock":
        return (200 if values.pop(key, None) else 409), None
    if operation == "mode":
        return 200, WORD[::-1] if FLAW == "other-mode" else WORD
    if operation == "get":
        return 200, values.get(key)
    if not is_rare or FLAW in ("writes-and-fails", "writes-and-rejects"):
        values[key] = int(argument) if argument.isdigit() else argument
    if is_rare:
        return (409 if FLAW == "writes-and-rejects" else 500), f"{WORD} is busy"
    return 200, None


class Handler(BaseHTTPRequestHandler):
    protocol_version = "HTTP/1.1"

    def do_POST(self) -> None:
        global requests
        _, operation, key, argument = [*self.path.split("/"), ""][:4]
        with LOCK:
            requests += 1
            status, result = answer(operation, key, argument)
        body = json.dumps(result).encode()
        self.wfile.write(b"HTTP/1.1 %d -\r\nContent-Length: %d\r\n\r\n%s" % (status, len(body), body))

    def log_message(self, *_: object) -> None:
        pass


def model() -> None:
    for line in sys.stdin:
        question = json.loads(line)
        state = question["value"] if question["f"] == "set" else question["state"]
        result = {"set": None, "get": state, "mode": WORD}[question["f"]]
        print(json.dumps({"state": state, "result": result}), flush=True)


def rule() -> None:
    log = (Path(os.environ["QUORATE_LOGS"]) / "n1.log").read_text()
    history = Path(os.environ["QUORATE_HISTORY"]).read_text()
    is_valid = f"serves {WORD}" in log and ('"mode"' not in history or f'"{WORD}"' in history)
    print(f"looked for {WORD}", file=sys.stderr)
    print(json.dumps({"verdict": "valid" if is_valid else "invalid", "reason": f"looked for {WORD}"}))


def serve() -> None:
    print(f"serves {WORD}", flush=True)
    if FLAW == "complains":
        print(f"assertion {WORD} >= commit failed", flush=True)
    ThreadingHTTPServer((os.environ["QUORATE_IP"], 8000), Handler).serve_forever()


{"model": model, "rule": rule, "serve": serve}[sys.argv[1]]()
