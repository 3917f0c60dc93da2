"""The sequential model of a sorted set, as in Redis. Its state has the score of each member."""

import json
import sys

for line in sys.stdin:
    request = json.loads(line)
    scores, argument = request["state"] or {}, request["value"] or {}
    member = argument.get("member")
    result: object
    match request["f"]:
        case "zadd":
            result = int(member not in scores)
            scores[member] = argument["score"]
        case "zincrby":
            result = scores[member] = scores.get(member, 0) + argument["by"]
        case "zrem":
            result = int(scores.pop(member, None) is not None)
        case "zrange" | "zrangebyscore":
            ranked = sorted(scores.items(), key=lambda pair: (pair[1], pair[0]))
            result = [[name, score] for name, score in ranked if score >= argument.get("min", score)]
    # Sorted keys give equal states the same text, which saves questions.
    print(json.dumps({"state": scores, "result": result}, sort_keys=True), flush=True)
