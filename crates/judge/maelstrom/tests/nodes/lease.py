"""A store without compare-and-set, whose leader keeps its lease and the values in the service
lin-kv. Another node takes the lease if it is not renewed. With --local, the leader reads from its
memory until a renewal has failed."""
import sys

import node

PATIENCE = 80
lease = {"leader": "n0", "renewed": 0, "values": {}}
wanted, waiting, batch, unchanged = None, [], [], 0


def answer(request, values):
    body, key = request["body"], str(request["body"]["key"])
    if body["type"] == "write":
        values[key] = body["value"]
        return {"type": "write_ok"}
    if key not in values:
        return {"type": "error", "code": 20}
    return {"type": "read_ok", "value": values[key]}


def renew_or_watch():
    global wanted, batch
    if lease["leader"] != node.name and unchanged < PATIENCE:
        return node.send("lin-kv", {"type": "read", "key": "lease", "try": unchanged, "msg_id": 0})
    wanted = {"leader": node.name, "renewed": lease["renewed"] + 1, "values": {**lease["values"]}}
    batch = [(request, answer(request, wanted["values"])) for request in waiting]
    waiting.clear()
    swap = {"type": "cas", "key": "lease", "from": lease, "to": wanted}
    node.send("lin-kv", {**swap, "create_if_not_exists": True, "msg_id": 0})


def handle(message, body):
    global lease, unchanged
    if message["src"] == "lin-kv":
        if body["type"] == "cas_ok":
            lease, unchanged = wanted, 0
            for request, result in batch:
                node.reply(request, result)
        elif body["type"] == "read_ok":
            lease, unchanged = body["value"], unchanged + 1 if body["value"] == lease else 0
        elif body["code"] == 22:
            lease, unchanged = {**lease, "leader": node.others[0]}, 0
        renew_or_watch()
    elif body["type"] == "cas":
        node.reply(message, {"type": "error", "code": 10})
    elif lease["leader"] != node.name:
        node.send(lease["leader"], {"type": "forward", "request": body.get("request", message)})
    else:
        request = body.get("request", message)
        if "--local" in sys.argv and request["body"]["type"] == "read":
            node.reply(request, answer(request, lease["values"]))
        else:
            waiting.append(request)


node.serve(handle, renew_or_watch)
