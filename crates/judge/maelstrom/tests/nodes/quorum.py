"""Registers on majorities (Attiya, Bar-Noy, Dolev 1995), without compare-and-set. With --counts,
it counts answers instead of the nodes that gave them."""
import sys

import node

registers, rounds = {}, {}


def ask(request, kind, version):
    rounds[request["body"]["msg_id"], kind] = (request, [])
    body = {"type": kind, "key": request["body"]["key"], "version": version}
    for other in [node.name, *node.others]:
        node.send(other, {**body, "msg_id": request["body"]["msg_id"]})


def finish(request, kind, version):
    body, (number, value) = request["body"], version
    if kind == "query":
        written = [number + 1, body.get("value")]
        ask(request, "store", written if body["type"] == "write" else version)
    elif body["type"] == "write":
        node.reply(request, {"type": "write_ok"})
    elif number == 0:
        node.reply(request, {"type": "error", "code": 20})
    else:
        node.reply(request, {"type": "read_ok", "value": value})


def handle(message, body):
    if body["type"] == "cas":
        node.reply(message, {"type": "error", "code": 10})
    elif body["type"] in ("read", "write"):
        ask(message, "query", [0, 0])
    elif body["type"] in ("query", "store"):
        known = max(registers.get(body["key"], [0, 0]), body["version"])
        registers[body["key"]] = known
        version = known if body["type"] == "query" else body["version"]
        node.reply(message, {"type": "answer", "kind": body["type"], "version": version})
    elif (name := (body["in_reply_to"], body["kind"])) in rounds:
        request, answers = rounds[name]
        answers.append((message["src"], body["version"]))
        if 2 * len(answers if "--counts" in sys.argv else dict(answers)) > len(node.others) + 1:
            del rounds[name]
            finish(request, body["kind"], max(version for _, version in answers))


node.serve(handle)
