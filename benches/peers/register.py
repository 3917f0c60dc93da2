"""The model of a register, as `porcupine/models.go` has it in Go."""

import json
import sys

for line in sys.stdin:
    request = json.loads(line)
    state, value = request["state"], request["value"]
    answer: object
    if request["f"] == "read":
        answer = {"state": state, "result": state}
    elif request["f"] == "write":
        answer = {"state": value}
    else:
        answer = [{"state": value[1]}] if state == value[0] else []
    print(json.dumps(answer), flush=True)
