"""A node for the workload broadcast that gossips when SIGALRM comes, and never sleeps for a time."""
import signal

import node

known = set()


def gossip(*_):
    for other in node.others:
        node.send(other, {"type": "gossip", "messages": sorted(known)})


def handle(message, body):
    # An alarm must not print in the middle of an answer.
    signal.pthread_sigmask(signal.SIG_BLOCK, [signal.SIGALRM])
    answer(message, body)
    signal.pthread_sigmask(signal.SIG_UNBLOCK, [signal.SIGALRM])


def answer(message, body):
    if body["type"] == "gossip":
        known.update(body["messages"])
        return
    if body["type"] == "broadcast":
        known.add(body["message"])
    fields = {"messages": sorted(known)} if body["type"] == "read" else {}
    node.reply(message, {**fields, "type": body["type"] + "_ok"})


signal.signal(signal.SIGALRM, gossip)
signal.setitimer(signal.ITIMER_REAL, 0.5, 0.5)
node.serve(handle)
