"""A node with one mistake. Usage: wrong.py MISTAKE. It is meant for one node (-n 1)."""
import json
import sys

mistake, logs, store = sys.argv[1], {}, {}


def answer(body):
    kind = body["type"]
    if kind == "send":
        log = logs.setdefault(body["key"], [])
        log.append(body["msg"])
        return {"offset": len(log) - 1}
    if kind == "poll":
        end = {"polls-nothing": 0, "polls-three": 3}.get(mistake)
        pairs = {key: list(enumerate(logs.get(key, [])))[at:end] for key, at in body["offsets"].items()}
        return {"msgs": pairs}
    if kind == "list_committed_offsets":
        return {"offsets": {}}
    if kind == "txn":
        return {"txn": transaction(body["txn"])}
    if kind == "write":
        store[body["key"]] = body["value"]
    elif kind in ("read", "cas") and body["key"] not in store:
        return {"type": "error", "code": 20}
    elif kind == "read":
        return {"value": store[body["key"]]}
    elif kind == "cas":
        if mistake == "refuses-cas" or store[body["key"]] != body["from"]:
            return {"type": "error", "code": 22}
        store[body["key"]] = body["to"]
    return {}


def transaction(steps):
    added = {}
    for step in steps:
        kind, key, value = step
        if kind == "append":
            added.setdefault(key, []).append(value)
        else:
            step[2] = store.get(key, []) + added.get(key, [])
    for key, values in added.items():
        is_read = any(step[0] == "r" and step[1] == key for step in steps)
        if mistake == "swaps-appends" and len(values) > 2 and not is_read:
            values[:2] = values[1::-1]
        store[key] = store.get(key, []) + values
    return steps


for line in sys.stdin:
    message = json.loads(line)
    body = message["body"]
    reply = {"type": body["type"] + "_ok", "in_reply_to": body["msg_id"], **answer(body)}
    print(json.dumps({"src": message["dest"], "dest": message["src"], "body": reply}), flush=True)
