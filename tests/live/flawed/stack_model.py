"""The model of the stack in `objects.py`."""

import json
import sys

for line in sys.stdin:
    request = json.loads(line)
    stack = request["state"] or []
    after, result = {
        "push": ([*stack, request["value"]], len(stack) + 1),
        "pop": (stack[:-1], stack[-1] if stack else None),
        "peek": (stack, stack[-2:]),
    }[request["f"]]
    print(json.dumps({"state": after, "result": result}), flush=True)
