"""The logs of the workload kafka, in the memory of one node. An option adds a mistake."""
import collections
import sys

import node

logs, committed = collections.defaultdict(list), {}


def handle(message, body):
    answer = {"type": body["type"] + "_ok"}
    if body["type"] == "send":
        log = logs[body["key"]]
        for _ in range(2 if "--twice" in sys.argv else 1):
            log.append([10 * len(log), body["msg"]])
        answer["offset"] = log[-1][0]
        if "--commits" in sys.argv:
            committed[body["key"]] = 10_000
    elif body["type"] == "poll":
        step = 2 if "--skips" in sys.argv else 1
        answer["msgs"] = {
            key: [pair for pair in logs[key] if pair[0] >= first or "--all" in sys.argv][::step]
            for key, first in body["offsets"].items()
        }
    elif body["type"] == "commit_offsets":
        committed.update(body["offsets"])
    else:
        answer["offsets"] = {"0": "0"} if "--strings" in sys.argv else committed
    node.reply(message, answer)


node.serve(handle)
