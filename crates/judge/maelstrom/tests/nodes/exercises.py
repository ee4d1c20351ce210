"""Answers to Maelstrom's exercises, most with a usual mistake. Usage: exercises.py NAME [ARGUMENT].

A node handles one request at a time.
"""
import json
import sys
import time
from pathlib import Path

name, waiting, calls, known = None, [], 0, []


def send(dest, body):
    print(json.dumps({"src": name, "dest": dest, "body": body}), flush=True)


def call(service, **body):
    """Returns the reply of a service. Requests that come meanwhile must wait."""
    global calls
    calls += 1
    send(service, {**body, "msg_id": calls})
    for line in sys.stdin:
        message = json.loads(line)
        if message["src"] == service:
            return message["body"]
        waiting.append(message)
    sys.exit()


def stale_counter(body):
    """A counter on seq-kv whose reads may be stale for ever."""
    while True:
        old = call("seq-kv", type="read", key="sum").get("value", 0)
        if body["type"] == "read":
            return {"value": old}
        change = {"from": old, "to": old + body["delta"], "create_if_not_exists": True}
        if call("seq-kv", type="cas", key="sum", **change)["type"] == "cas_ok":
            return {}


def barrier(body):
    """A register on seq-kv that writes before each request. Only a `new` value is a barrier."""
    call("seq-kv", type="write", key=name, value=calls if sys.argv[2] == "new" else 0)
    return call("seq-kv", **body)


def ids_on_disk(_):
    """Keeps its counter of ids in a file of the given folder, so a wipe makes it repeat ids."""
    file = Path(sys.argv[2], name)
    file.parent.mkdir(exist_ok=True)
    count = int(file.read_text()) + 1 if file.exists() else 1
    file.write_text(str(count))
    return {"id": f"{name}-{count}"}


def second_try(body):
    """A set that a final read finds complete only when it is repeated."""
    if body["type"] == "add":
        known.append(body["element"])
        return {}
    reads = Path("reads")
    is_repeated = reads.exists() and reads.read_text() == str(len(known))
    reads.write_text(str(len(known)))
    return {"value": known if is_repeated else []}


def echo(body):
    """Echoes, with the fields in the argument."""
    return {"echo": body["echo"], **json.loads(sys.argv[2])}


def registers(body):
    """Keeps registers, whose first values are the arguments in turn."""
    first = [json.loads(text) for text in sys.argv[2:]]
    for step in body["txn"]:
        if step[0] == "w":
            stored[step[1]] = step[2]
        step[2] = stored.get(step[1], first[step[1] % len(first)])
    return {"txn": body["txn"]}


def big_ids(body):
    """Makes ids of 128 bits, and passes each through a service."""
    stored["count"] = stored.get("count", 0) + 1
    call("lin-kv", type="write", key=name, value=2**127 + 10 * stored["count"] + int(name[1:]))
    return {"id": call("lin-kv", type="read", key=name)["value"]}


def slow_echo(body):
    time.sleep(float(sys.argv[2]))
    return {"echo": body["echo"]}


def refuses_one_echo(body):
    return {"type": "error", "code": 11} if body["echo"].endswith(" 1") else {"echo": body["echo"]}


def services(body):
    """Echoes only if the services behave as those of Maelstrom."""
    assert call("lin-tso", type="ts")["ts"] == 0
    create = {"type": "cas", "key": 1, "from": 0, "to": 1, "create_if_not_exists": True}
    assert call("lin-kv", **create)["type"] == "cas_ok"
    assert call("lww-kv", **create)["code"] == 20
    call("lww-kv", type="write", key=1, value=1)
    assert {call("lww-kv", type="read", key=1)["type"] for _ in range(20)} == {"read_ok", "error"}
    return {"echo": body["echo"]}


def hangs(_):
    while True:
        pass


def floods(_):
    while True:
        sys.stdout.write("x" * 100_000)


stored = {}
handle = globals()[sys.argv[1].replace("-", "_")]
while waiting or (line := sys.stdin.readline()):
    message = waiting.pop(0) if waiting else json.loads(line)
    body = message["body"]
    name = body.get("node_id", name)
    fields = {} if body["type"] in ("init", "topology") else handle(body)
    send(message["src"], {"type": body["type"] + "_ok", **fields, "in_reply_to": body["msg_id"]})
