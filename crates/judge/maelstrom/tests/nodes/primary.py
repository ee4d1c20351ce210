"""A store whose values are at n0, in a file. Each option adds one mistake that needs a fault:

--late      the file is written after the answer, with the next change (a crash shows it)
--twice     a request that arrives again is applied again (a duplicate)
--takeover  another node leads when n0 has missed a request, and n0 still serves (a pause)
"""
import json
import os
import sys

import node

state = json.load(open("state")) if os.path.exists("state") else {"values": {}, "done": []}
waits, leads = False, False


def save():
    with open("state", "w") as file:
        json.dump(state, file)


def apply(body):
    values, key = state["values"], str(body["key"])
    if body["type"] != "write" and key not in values:
        return {"type": "error", "code": 20}
    if body["type"] == "read":
        return {"type": "read_ok", "value": values[key]}
    if body["type"] == "cas" and values[key] != body["from"]:
        return {"type": "error", "code": 22}
    save()
    values[key] = body.get("value", body.get("to"))
    return {"type": body["type"] + "_ok"}


def handle(message, body):
    global waits, leads
    if body["type"] == "result":
        waits = False
        node.reply(body["request"], body["answer"])
    elif body["type"] == "forward":
        request = body["request"]["body"]
        if request["msg_id"] in state["done"] and "--twice" not in sys.argv:
            return
        state["done"].append(request["msg_id"])
        answer = apply(request)
        if "--late" not in sys.argv:
            save()
        node.send(message["src"], {**body, "type": "result", "answer": answer})
    else:
        leads = leads or (waits and "--takeover" in sys.argv)
        waits = True
        node.send(node.name if leads else "n0", {"type": "forward", "request": message})


node.serve(handle)
