"""A client program that passes each request on to `objects.py`."""

import http.client
import json
import os
import sys

connection = http.client.HTTPConnection(os.environ["QUORATE_ADDRESS"])
for line in sys.stdin:
    request = json.loads(line)
    connection.request("POST", f"/op/{request['op']}", line.encode())
    answer = connection.getresponse()
    text = answer.read().decode()
    responses: dict[int, dict[str, object]] = {409: {"type": "fail"}, 400: {"type": "info", "error": text}}
    response = responses.get(answer.status) or {"type": "ok", "value": json.loads(text)}
    print(json.dumps({"id": request["id"], **response}), flush=True)
