"""Tells all others. With --again, until they have answered."""
import sys
import threading

import node

values, unanswered, lock = set(), {}, threading.Lock()


def handle(message, body):
    with lock:
        if body["type"] == "read":
            node.reply(message, {"type": "read_ok", "messages": sorted(values)})
        elif body["type"] == "broadcast":
            values.add(body["message"])
            for other in node.others:
                tell = {"type": "tell", "message": body["message"], "msg_id": len(unanswered)}
                unanswered[len(unanswered)] = (other, tell)
                node.send(other, tell)
            node.reply(message, {"type": "broadcast_ok"})
        elif body["type"] == "tell":
            values.add(body["message"])
            node.reply(message, {"type": "told"})
        elif body["type"] == "told":
            unanswered[body["in_reply_to"]] = None


def again():
    with lock:
        for one in unanswered.values():
            if one:
                node.send(*one)
    threading.Timer(0.1, again).start()


if "--again" in sys.argv:
    again()
node.serve(handle)
