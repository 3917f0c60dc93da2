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
    response: dict[str, object] = {"type": "info", "error": text}
    if answer.status == http.HTTPStatus.OK:
        response = {"type": "ok", "value": json.loads(text)}
    elif answer.status == http.HTTPStatus.CONFLICT:
        response = {"type": "fail"}
    # Many serialisers write all fields of a struct.
    print(json.dumps({"id": request["id"], "error": None, "value": None, **response}), flush=True)
