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


def tasks(node, verb, *_):
    """p0 sends a message and p1 has a task. They disagree if the message is faster."""
    if verb == "boot" and node.me == 0:
        yield from ["agree first task", "send 1 hurry"]
    if verb != "boot":
        node.state += verb[0]
        yield f"agree first {'task' if node.state[0] == 't' else 'message'}"
    if node.me == 1 and "t" not in node.state:
        yield "task write"


def unsynced(node, verb, *_):
    """A put is never synced. The nodes disagree if one boots with the disk of the argument."""
    if verb == "boot":
        yield f"agree boots {'badly' if node.disk == argument else 'well'}"
    else:
        node.disk, node.state = "synced", "x"
    if node.state:
        yield from ["unsynced torn", "unsynced whole"]


def members(node, verb, *words):
    """A node that joins later must not be asked to remove p1. Nothing happens on `add`."""
    if verb == "boot":
        node.joins = node.me >= int(words[1])
        yield "agree wrong no"
    elif words[0].startswith("remove"):
        node.state = "x"
        yield f"agree wrong {'yes' if node.joins and words[0] == 'remove:1' else 'no'}"


def progress(node, verb, *words):
    """A node applies each call, and tells the others, again in each period. With an argument only
    p0 takes calls. With `gaps` nothing is repeated, so a node that has missed a call ignores p0."""
    if verb == "boot":
        node.state = []
    others, new = {0, 1, 2} - {node.me}, []
    if verb == "call" and (not argument or node.me == 0):
        new = [words[1]]
        yield from [f"send {to} apply {len(node.state)} {words[1]}" for to in others]
    elif verb == "recv" and (argument != "gaps" or int(words[2]) == len(node.state)):
        new = [id for id in words[3:] if id not in node.state]
    elif verb == "timer" and argument != "gaps" and node.state:
        yield from [f"send {to} apply 0 {' '.join(node.state)}" for to in others]
    node.state = sorted(node.state + new)
    yield from [f"done {id}" for id in new]
    yield from ["members 0 1 2", "timer tick 100", "agree version 1"]


def idle(node, verb, *words):
    """It applies nothing that it would tell. It `panics` at a call, or sends for ever."""
    if verb == "call" and argument == "panics":
        yield "panic no calls"
    elif verb in ("call", "recv") and argument == "chatters":
        yield f"send {(node.me + 1) % 3} chatter"
    yield from ["members 0 1 2", "agree version 1"]


def late(node, verb, *words):
    """It applies calls only once it has had 100 short timeouts, and waits for a long one."""
    node.state = 0 if verb == "boot" else min(100, node.state + (words[0] == "poll"))
    if verb == "call" and node.state == 100:
        yield from [f"done {words[1]}", *(f"send {to} {words[1]}" for to in {0, 1} - {node.me})]
    if verb == "recv":
        yield f"done {words[1]}"
    yield from ["members 0 1", "timer poll 10", "timer election 1000", "agree version 1"]


def flaps(node, verb, *_):
    """Only p0 changes its mind, at each timeout."""
    node.state = "" if node.state or verb == "boot" or node.me > 0 else "x"
    yield from ["timer period 100", f"now mind {node.state or '-'}"]


def outsider(node, verb, *words):
    """The members tell each other that they have booted. A node that joins later hears nothing."""
    if verb == "boot":
        node.members = range(int(words[1]))
    if node.me in node.members:
        node.state = "x" if verb == "recv" else node.state
        yield from [f"send {to} up" for to in node.members if verb == "timer" and to != node.me]
        yield from [f"members {' '.join(map(str, node.members))}", "timer period 100"]
        yield f"now heard {node.state or '-'}"


def silent(node, verb, *_):
    """p1 waits a second for p0, which has only a short timer."""
    yield f"timer tick {1000 if node.me else 10}"
    yield f"agree suspected {'yes' if node.me and verb == 'timer' else 'no'}"


def gossip(node, verb, *words):
    """The nodes spread the highest id of a call: in each period, or only `once`."""
    if verb in ("call", "recv"):
        node.state = max(int(node.state or 0), int(words[-1]))
    if verb == ("call" if argument == "once" else "timer"):
        yield from [f"send {to} highest {node.state or 0}" for to in {0, 1, 2} - {node.me}]
    yield from [f"now highest {node.state or 0}", "timer period 100"]


def watchdog(node, verb, *words):
    """p0 sends a beat every 30 ms. The others suspect it wrongly if none comes for 100 ms."""
    node.state += "x" * (verb == "recv")
    if node.me == 0:
        yield from ["timer beat 30", "agree suspected no"] + ["send 1 beat"] * (verb == "timer")
    elif verb == "timer":
        yield "agree suspected yes"
    else:
        yield f"timer silence/{len(node.state)} 100"


def echoes(node, verb, *words):
    """p0 proposes the id of its first call. Each node echoes once, and decides on three echoes."""
    if verb == "boot":
        node.state = {}
    elif verb == "call" and node.me == 0 and "proposed" not in node.state:
        node.state["proposed"] = True
        yield from [f"send {to} value {words[1]}" for to in range(4)]
    elif verb == "recv" and words[1] == "value" and "echoed" not in node.state:
        node.state["echoed"] = True
        yield from [f"send {to} echo {words[2]}" for to in range(4)]
    elif verb == "recv" and words[1] == "echo":
        node.state.setdefault(words[0], words[2])
        if list(node.state.values()).count(words[2]) >= 3:
            yield f"agree decision {words[2]}"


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


GREETINGS = {
    "reads": ["calls put read"],
    "ids": ["calls put read"],
    "members": ["calls add:member remove:member", "joins yes"],
    **dict.fromkeys(["watchdog", "silent"], ["durations exact"]),
    "outsider": ["joins yes"],
    "greets": [argument],
    **dict.fromkeys(["unsynced", "progress", "gossip", "echoes", "idle", "late"], ["calls put"]),
}

nodes = {}
for line in sys.stdin:
    verb, *words = line.lstrip("!").split()
    if verb == "use":
        me = int(words[0])
        continue
    if verb == "hello":
        lines = [f"name {name}", f"links {argument if name == 'links' else 'tcp'}"]
        lines += [f"restarts {'yes' if name in ('ids', 'unsynced') else 'no'}"]
        lines += GREETINGS.get(name, [])
    else:
        if verb == "boot":
            nodes[me] = SimpleNamespace(me=me, state="", disk=words[2])
        lines = list(globals()[name](nodes[me], verb, *words))
        lines += [f"state {nodes[me].state}", f"disk {nodes[me].disk}"]
    if line[0] != "!":
        print(*lines, ".", sep="\n", flush=True)
