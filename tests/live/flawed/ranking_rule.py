"""A rule for `objects.py`: each ranking is in order."""

import json
import os
from pathlib import Path

events = map(json.loads, Path(os.environ["QUORATE_HISTORY"]).read_text().splitlines())
rankings = [event for event in events if event["f"] == "ranking" and event["type"] == "ok"]
wrong = [event["index"] for event in rankings if event["value"] != sorted(event["value"])]
if wrong:
    print(json.dumps({"verdict": "invalid", "reason": "a ranking is out of order", "operations": wrong[:1]}))
else:
    print(json.dumps({"verdict": "valid", "reason": f"{len(rankings)} rankings are in order"}))
