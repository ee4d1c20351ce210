"""What all nodes have in common: they read messages, and answer them."""
import json
import sys

name, others, count = "", [], 0


def send(dest, body):
    print(json.dumps({"src": name, "dest": dest, "body": body}), flush=True)


def reply(message, body):
    send(message["src"], {**body, "in_reply_to": message["body"]["msg_id"]})


def serve(handle, start=lambda: None):
    global name, others
    for line in sys.stdin:
        message = json.loads(line)
        body = message["body"]
        if body["type"] == "init":
            name = body["node_id"]
            others = [other for other in body["node_ids"] if other != name]
            reply(message, {"type": "init_ok"})
            start()
        elif body["type"] == "topology":
            reply(message, {"type": "topology_ok"})
        else:
            handle(message, body)
