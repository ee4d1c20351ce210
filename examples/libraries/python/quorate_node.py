"""The loop of an adapter for `quorate check --node`. Copy this file beside yours.

Derive from `Node`, and call `serve`. The lines are described in docs/line-protocol.md.
"""

import collections
import enum
import os
import pickle
import sys
import traceback

PLAIN = {int, float, str, bytes, bool, type(None)}
SAVED_MAX = 1_000_000


def text(thing):
    """Returns all of some data without cycles, with sets sorted and without addresses."""
    if type(thing) in PLAIN or isinstance(thing, enum.Enum):
        return repr(thing)
    if isinstance(thing, dict):
        return "{" + ", ".join([f"{text(k)}: {text(v)}" for k, v in thing.items()]) + "}"
    if isinstance(thing, (set, frozenset)):
        return "{" + ", ".join(sorted(map(text, thing))) + "}"
    if type(thing) in (list, tuple, collections.deque):
        return "[" + ", ".join([repr(it) if type(it) in PLAIN else text(it) for it in thing]) + "]"
    if callable(thing):
        raise TypeError(f"{thing!r} is no data: leave it out of messages, disks and states")
    if hasattr(thing, "_asdict"):
        return f"{type(thing).__name__} {text(thing._asdict())}"
    _, arguments, *state = thing.__reduce_ex__(2)
    parts = [it for it in (*arguments, *state[:1]) if not isinstance(it, type)]
    parts += [list(items) for items in state[1:3] if items]
    return " ".join([type(thing).__name__, *map(text, parts)])


class Node:
    """One member. It must be deterministic, and share nothing with other nodes.

    A subclass has `NAME`, `LINKS`, `RESTARTS` and `CALLS`, and the methods `__init__(me, n, disk)`,
    `receive(sender, message)`, `timer(name)`, `call(name, id)` and `describe()`. The last says
    timers, round, state and facts, returns the disk, and changes nothing. With `save()` and
    `load(saved)`, a node is set back to an earlier state without a replay.
    """

    def say(self, line):
        """Adds a line to the answer."""
        _lines.append(line)

    def send(self, to, message):
        """Sends a copy of a message. It is remembered under its label, so it is never parsed."""
        if not _is_replay:
            label, copy = self.label(message), pickle.dumps(message)
            first = _messages.setdefault((_me, int(to), label), copy)
            if first != copy and (other := text(pickle.loads(first))) != text(message):
                self.say(f"error `label` must tell these apart: {other} and {text(message)}")
            self.say(f"send {to} {label}")

    def label(self, message):
        """Returns the text of a message. Its first word is its kind, and no other has that text."""
        return text(message)


_me, _is_replay, _lines, _messages, _disks, _saved = 0, False, [], {}, {}, {}


def _handle(cls, node, line):
    verb, first, rest = (line.split(" ", 2) + [""])[:3]
    if verb == "boot":
        n, disk = rest.split(" ", 1)
        return cls(_me, int(n), None if disk == "-" else pickle.loads(_disks[disk]))
    if verb == "recv":
        node.receive(int(first), pickle.loads(_messages[int(first), _me, rest]))
    elif verb == "call":
        node.call(first, int(rest))
    else:
        node.timer(first)
    return node


def _replay(cls, node, history, done):
    """Returns the node after a history, of which it has had the first `done` events."""
    for length in range(len(history), done, -1) if _saved else ():
        if (saved := _saved.get(history[:length])) is not None:
            node.load(saved)
            done = length
            break
    for line in history[done:]:
        node = _handle(cls, node, line)
    if done < len(history) and hasattr(node, "save"):
        if len(_saved) >= SAVED_MAX:
            _saved.clear()
        _saved[history] = node.save()
    return node


def serve(cls):
    """Answers the lines of standard input until it ends."""
    global _me, _is_replay
    output, sys.stdout = sys.stdout, sys.stderr
    nodes, histories, done = {}, {}, {}
    for line in sys.stdin:
        event = sys.intern(line.lstrip("!").rstrip("\n"))
        if event.startswith("use "):
            _me = int(event[4:])
            continue
        if event.startswith("boot "):
            histories[_me], done[_me] = [], 0
        if line[0] == "!":
            histories[_me].append(event)
            continue
        if event == "hello 1":
            _lines[:] = [f"name {cls.NAME}", f"links {cls.LINKS}", f"calls {' '.join(cls.CALLS)}"]
            _lines.append(f"restarts {'yes' if cls.RESTARTS else 'no'}")
        elif event.startswith("hello "):
            _lines[:] = ["error the kit speaks only version 1"]
        else:
            _is_replay = True
            node = _replay(cls, nodes.get(_me), tuple(histories[_me]), done[_me])
            histories[_me].append(event)
            _is_replay, _lines[:], done[_me] = False, [], len(histories[_me])
            try:
                node = nodes[_me] = _handle(cls, node, event)
            except Exception as error:
                place = traceback.extract_tb(error.__traceback__)[-1]
                _lines.append(f"panic at {os.path.basename(place[0])}:{place[1]}: {error!r}")
            else:
                disk = node.describe()
                _disks.setdefault(name := text(disk), pickle.dumps(disk))
                _lines.append(f"disk {name}")
        output.write("\n".join([*_lines, ".\n"]))
        output.flush()
