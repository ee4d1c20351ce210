"""An adapter without a kit: `adapter.py STORY [ARGUMENT]`. Each story is one function.

A story gets the attributes of its node and the words of an event, and yields lines.
"""

import os
import sys
import time
from types import SimpleNamespace

name, argument = [*sys.argv[1:], ""][:2]


def links(node, verb, *words):
    """p0 sends a, b and c. p1 disagrees if it has got just the letters of the third argument."""
    if verb == "boot" and node.me == 0:
        yield from ["agree got no", "send 1 a", "send 1 b", "send 1 c"]
    if verb == "recv":
        node.state = (node.state + words[1])[:3]
        yield f"agree got {'yes' if node.state == sys.argv[3] else 'no'}"


def reads(node, verb, *words):
    """p0 applies an entry, and tells the others. A read is answered by p0, or by anyone."""
    if verb == "recv" or (verb, node.me) == ("call", 0) and words[0] == "put":
        node.state = "x"
        yield from ["reach 1"] + ["send 1 apply"] * (node.me == 0)
    if verb == "call" and words[0] == "read":
        yield f"begin {words[1]}"
        if node.me == 0 or argument == "anyone":
            yield f"end {words[1]} {len(node.state)}"


def ids(node, verb, *words):
    """A call is forwarded with the number of boots, which would differ if it came twice."""
    node.disk += "x" * (verb == "boot")
    if verb == "call":
        yield f"send {1 - node.me} {words[1]} {node.disk}"
    if verb == "recv":
        yield f"agree call/{words[1]} {words[2]}"


def rounds(node, verb, *_):
    """The nodes disagree from round 3 on."""
    node.state += "x" * (verb == "timer")
    yield from ["timer tick 10", f"round {len(node.state)}", f"agree late {len(node.state) > 2}"]


def counter(node, verb, *_):
    """The tenth tick disagrees, and `state` does not count them."""
    node.ticks = 0 if verb == "boot" else node.ticks + 1
    yield from ["timer tick 10", f"agree late {node.ticks >= 10}"]


def process(node, *_):
    """The nodes disagree, but about something else after each start of the adapter."""
    yield f"agree id {node.me}/{os.getpid()}"


def fails(node, verb, *_):
    """Its timer dies, hangs, reads a clock, or writes the argument."""
    yield "timer tick 10"
    if verb == "timer":
        if argument == "dies":
            sys.exit(7)
        time.sleep(600 * (argument == "hangs"))
        yield f"round {time.monotonic_ns() % 2**31}" if argument == "clock" else argument


nodes = {}
for line in sys.stdin:
    verb, *words = line.lstrip("!").split()
    if verb == "use":
        me = int(words[0])
        continue
    if verb == "hello":
        lines = [f"name {name}", f"links {argument if name == 'links' else 'tcp'}"]
        lines += [f"restarts {'yes' if name == 'ids' else 'no'}"]
        lines += ["calls put read"] * (name in ("reads", "ids"))
    else:
        if verb == "boot":
            nodes[me] = SimpleNamespace(me=me, state="", disk=words[2])
        lines = list(globals()[name](nodes[me], verb, *words))
        lines += [f"state {nodes[me].state}", f"disk {nodes[me].disk}"]
    if line[0] != "!":
        print(*lines, ".", sep="\n", flush=True)
