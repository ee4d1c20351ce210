"""A store whose values are in the service lin-kv. With --early, it answers before it has written;
with --copy, it reads from a copy of its own."""
import itertools
import sys

import node

waiting, copy, numbers = {}, {}, itertools.count()


def handle(message, body):
    if "in_reply_to" in body:
        request = waiting.pop(body["in_reply_to"], None)
        if request:
            node.reply(request, {k: v for k, v in body.items() if k != "in_reply_to"})
        return
    if body["type"] == "write":
        copy[body["key"]] = body["value"]
    if "--copy" in sys.argv and body["type"] == "read" and body["key"] in copy:
        node.reply(message, {"type": "read_ok", "value": copy[body["key"]]})
        return
    number = next(numbers)
    node.send("lin-kv", {**body, "msg_id": number})
    if "--early" in sys.argv and body["type"] == "write":
        node.reply(message, {"type": "write_ok"})
    else:
        waiting[number] = message


node.serve(handle)
