"""Each mistake that could make "proved" false is refused, with its line and what to write.

A case replaces parts of a right protocol. Its line at fault ends with `# here`.
"""

import textwrap

import pytest

import quorate as q
from quorate._check.loading import load

ROUNDS = """
{top}
class P(q.Rounds):
{members}
    def rounds(self):
        return self.f + 1
    def start(self, value):
        self.seen = {{value}}
{start}
    def send(self, round){annotation}
{send}
        return self.seen
    def receive(self, round, inbox{parameter}
        self.seen = self.seen.union(*inbox.values())
{receive}
        if round == self.last:
            self.decide(min(self.seen))
"""

BYZANTINE = {"members": "faults = 'byzantine'"}


def in_rounds(top="", members="", annotation=":", parameter="):", **bodies):
    bodies = {
        it: textwrap.indent(bodies.get(it, ""), " " * 8) for it in ("start", "send", "receive")
    }
    members = textwrap.indent(members, "    ")
    return ROUNDS.format(
        top=top, members=members, annotation=annotation, parameter=parameter, **bodies
    )


def ping_pong(on_message, start="self.count = 0"):
    return f"""
class P(q.Protocol):
    def start(self):
        {start}
    def on_input(self, value):
        self.send(self.others[0], value)
    def on_message(self, sender, message):
        {on_message}
        self.send(sender, message)
"""


CASES = {
    "class attribute": (
        in_rounds(members="all = set()  # here"),
        "P.all is one set for all processes",
    ),
    "list in a class's tuple": (in_rounds(members="all = ([],)  # here"), "is one list"),
    "assigned global": (
        in_rounds(top="count = 0", receive="global count\ncount += 1  # here"),
        "changes the global count",
    ),
    "changed global": (
        in_rounds(top="ALL = set()", receive="ALL.update(self.seen)  # here"),
        "receive changed the global ALL",
    ),
    "global of a helper": (
        in_rounds(
            top="T = {'a': []}\ndef note(x):\n    T['a'].append(x)  # here", receive="note(1)"
        ),
        "changed the global T",
    ),
    "closure": (
        in_rounds(
            top="def make():\n    k = 0\n    def count():\n        nonlocal k\n"
            "        k += 1  # here\n    return count\ncount = make()",
            receive="count()",
        ),
        "the outer variable k",
    ),
    "default argument": (
        in_rounds(parameter=", log=[]):  # here", receive="log.append(round)"),
        "a default argument of receive",
    ),
    "assigned class attribute": (
        in_rounds(members="best = 0", receive="type(self).best = max(self.seen) + 1  # here"),
        "changed P.best",
    ),
    "shared object": (
        in_rounds(top="class Box: pass\nBOX = Box()", receive="BOX.x = 1  # here"),
        "changed the global BOX",
    ),
    "shared iterator": (
        in_rounds(top="import itertools\nIDS = itertools.count()", receive="next(IDS)  # here"),
        "an iterator that all processes share",
    ),
    "global in the state": (
        in_rounds(top="ALL = []", start="self.log = ALL  # here"),
        "is the global ALL",
    ),
    "random": (in_rounds(top="import random", receive="random.random()  # here"), "self.choose"),
    "imported choice": (
        in_rounds(top="from random import choice", receive="choice([1])  # here"),
        "uses random",
    ),
    "local import": (in_rounds(receive="import uuid  # here"), "uses uuid"),
    "time": (in_rounds(top="from time import time", send="time()  # here"), "self.set_timer"),
    "id": (in_rounds(start="self.tag = id(self)  # here"), "start uses id"),
    "state in a library": (
        in_rounds(
            top="import logging",
            parameter="):  # here",
            receive="log = logging.getLogger('t')\nself.count = log.level = log.level + 1",
        ),
        "different results",
    ),
    "cache": (
        in_rounds(top="import functools", members="@functools.cache  # here\ndef best(self): pass"),
        "The cache of best",
    ),
    "identity": (
        in_rounds(receive="self.same = self.seen is inbox.get(0)  # here"),
        "Write == or !=",
    ),
    "equality by identity": (
        in_rounds(
            top="import dataclasses\n@dataclasses.dataclass(frozen=True, eq=False)\nclass T: pass",
            start="self.a = self.b = T()  # here",
        ),
        "are the same T",
    ),
    "slots": (
        in_rounds(top="class Box: __slots__ = ('x',)\nBOX = Box()", receive="BOX.x = 1  # here"),
        "changed the global BOX",
    ),
    "member of an enum": (
        in_rounds(top="import enum\nclass E(enum.Enum): A = 1", receive="E.A.x = 1  # here"),
        "changed the global E",
    ),
    "queue": (
        in_rounds(top="import queue\nQ = queue.Queue()", receive="Q.put(1)  # here"),
        "one Queue",
    ),
    "others": (in_rounds(receive="self.others.pop()  # here"), "self.others cannot be changed"),
    "middle of a set": (
        in_rounds(start="self.v = {0, 1, 2}", receive="self.x = [*self.v][1]  # here"),
        "depends on the order of self.v",
    ),
    "durable in start": (in_rounds(start="self.x = q.durable(0)  # here"), "outside any method"),
    "invariant that forgets False": (
        in_rounds(
            members="@staticmethod  # here\ndef invariant(processes):\n"
            "    if not processes: return True"
        ),
        "always return True or False",
    ),
    "alias": (
        in_rounds(start="self.sent = self.acked = set()  # here"),
        "self.sent and self.acked are the same set",
    ),
    "repeated row": (
        in_rounds(start="self.rows = [[]] * self.n  # here"),
        "holds the same list twice",
    ),
    "order of small ints": (
        in_rounds(receive="self.first = next(iter(self.seen))  # here"),
        "depends on the order of self.seen",
    ),
    "pop": (in_rounds(receive="self.any = self.seen.copy().pop()  # here"), "order of self.seen"),
    "type of a set": (
        in_rounds(parameter="):  # here", receive="self.x = type(self.seen) is set"),
        "isinstance()",
    ),
    "NaN": (in_rounds(start="self.rate = float('nan')  # here"), "self.rate is a NaN"),
    "function": (in_rounds(start="self.next = [self.send]  # here"), "self.next holds a function"),
    "view": (in_rounds(receive="self.votes = inbox.values()  # here"), "Write sorted(...)"),
    "function in a message": (
        in_rounds(annotation=":  # here", send="return min"),
        "holds a function",
    ),
    "decision in send": (in_rounds(send="self.decide(0)  # here"), "Do that in receive"),
    "endless lies": (
        in_rounds(
            top="class Vote(q.Message):\n    round: int",
            annotation=" -> Vote:  # here",
            **BYZANTINE,
        ),
        "cannot try every int in Vote.round",
    ),
    "no annotation": (
        in_rounds(annotation=":  # here", **BYZANTINE),
        "needs the type of the messages",
    ),
    "narrow annotation": (
        in_rounds(
            top="from typing import Literal",
            annotation=" -> set[Literal[0]]:  # here",
            members="faults, promises = 'byzantine', ['termination']",
        ),
        "A traitor would never try it",
    ),
    "forged signature": (in_rounds(start="self.s = q.Signed(0, (0,))  # here"), "cannot be forged"),
    "given attribute": (in_rounds(start="self.f = 0  # here"), "self.f is provided by Quorate"),
    "swallowed refusal": (
        in_rounds(start="try:\n    self.n = 0  # here\nexcept Exception:\n    pass"),
        "self.n is provided",
    ),
    "constructor": (in_rounds(members="def __init__(self, n): pass  # here"), "no arguments"),
    "generator": (in_rounds(parameter="):  # here", receive="yield"), "would never run"),
    "growing list": (
        ping_pong("self.log += [0] * 20  # here", "self.log = []"),
        "self.log has 5,0",
    ),
    "endless loop": (
        in_rounds(receive="while True: pass  # here"),
        "receive of p0 does not return in round 1",
    ),
}


@pytest.mark.parametrize("name", CASES)
def test_a_mistake_is_refused_at_its_line(name, write):
    budget = 0.5 if name == "endless loop" else None
    source, expected = CASES[name]
    path = write(source)
    with pytest.raises(q.ProtocolError) as raised:
        q.check(load(str(path), "P"), n=2 if "q.Protocol" in source else 3, f=1, budget=budget)
    assert expected in raised.value.message
    assert path.read_text().splitlines()[raised.value.lineno - 1].endswith("# here")


ONE_COUNTER = """
class P(q.Protocol):
    problem, count = None, 0
    @q.action
    def tick(self):
        self.count += self.me == 0  # here
    def invariant_counts(self):
        return self.count >= 0
"""


def test_an_endless_counter_is_refused_at_its_line(write):
    path = write(ONE_COUNTER)
    with pytest.raises(q.ProtocolError, match="self.count has 10,000 values so far") as raised:
        q.check(load(str(path), "P"), n=2, f=1, max_timeouts=0)
    assert path.read_text().splitlines()[raised.value.lineno - 1].endswith("# here")


def test_an_endless_counter_is_named_with_its_line(write):
    """A plain check gives up before it has seen enough values to refuse the class."""
    path = write(ping_pong("self.count += 1  # here"))
    lines = path.read_text().splitlines()
    [line] = [number for number, text in enumerate(lines, 1) if text.endswith("# here")]

    verdict = q.check(load(str(path), "P"), n=2, f=1)
    assert verdict.outcome == "not-tested"
    assert f"values so far. Bound it, or set max_timeouts=. See line {line}." in str(verdict)


HARMLESS = {
    "nothing": in_rounds(),
    "constant table": in_rounds(top="TABLE = {0: [1]}", receive="assert TABLE[0] == [1]"),
    "copy of the others": in_rounds(start="self.peers = self.others\nself.peers.pop()"),
    "logging": in_rounds(top="import logging\nlog = logging.getLogger()", receive="log.debug('x')"),
    "loop over a set": in_rounds(receive="self.sum = sum(value for value in self.seen)"),
    "order of a dict": in_rounds(
        start="self.v = {2: 0, 0: 1, 1: 1}", receive="assert list(self.v) == [2, 0, 1]"
    ),
    "list of a set": in_rounds(send="return tuple(self.seen)", receive="self.all = [*self.seen]"),
    "floats": in_rounds(
        start="self.x = float('inf'), 0.1, -0.0", receive="assert str(self.x) == '(inf, 0.1, -0.0)'"
    ),
    "constructor": in_rounds(
        members="def __init__(self): self.half = self.n / 2", receive="assert self.half == 1.5"
    ),
    "send changes the state": in_rounds(
        start="self.sent = 0", send="self.sent += 1", receive="assert self.sent == round"
    ),
    "stored inbox": in_rounds(receive="self.inbox = inbox"),
    "library containers": in_rounds(
        top="import collections as c, enum, fractions\nclass Phase(enum.Enum):\n    ONE = 1\n"
        "class Box:\n    __slots__ = ('x',)\n"
        "    def __init__(self): self.x = [2**80, b'a', range(3)]",
        start="self.all = (c.deque([1], 2), c.OrderedDict(b=1, a=2), c.defaultdict(lambda: [7]), "
        "c.Counter('aab'), Phase.ONE, fractions.Fraction(1, 3), Box(), Box)",
        receive="queue, ordered, default, counter, phase, third, box, kind = self.all\n"
        "assert queue.maxlen == 2 and list(ordered) == ['b', 'a'] and default[0] == [7]\n"
        "assert counter['a'] == 2 and phase is Phase.ONE and third * 3 == 1\n"
        "assert box.x == [2**80, b'a', range(3)] and kind is Box",
    ),
}


@pytest.mark.parametrize("name", HARMLESS)
def test_a_harmless_style_is_proved(name, write):
    verdict = q.check(load(str(write(HARMLESS[name])), "P"), n=3, f=1)
    assert verdict.proved, verdict


def test_a_module_that_a_handler_imports_cannot_hide_state(write):
    write("ALL = []", "late_helper.py")
    path = write(in_rounds(receive="import late_helper\nlate_helper.ALL.append(1)"))
    with pytest.raises(q.ProtocolError, match="changed late_helper.ALL"):
        q.check(load(str(path), "P"), n=3, f=1)


def test_a_message_that_is_changed_after_send_arrives_as_it_was():
    class Copying(q.Protocol):
        def on_input(self, value):
            message = [value]
            self.broadcast(message)
            message.clear()

        def on_message(self, sender, message):
            self.decide(message[0])

    assert q.check(Copying, n=2, f=0, inputs="1,-").proved


def test_an_exception_is_a_violation_with_its_run_and_traceback(write):
    path = write(in_rounds(receive="self.king = inbox[0]"))
    verdict = q.check(load(str(path), "P"), n=3, f=1)
    assert verdict.violated == ["no-exception"]
    assert "KeyError: 0" in verdict.traceback and "self.king = inbox[0]" in verdict.traceback
    assert sum(event["event"] == "crash" for event in verdict.events) == 1


def test_two_decisions_in_one_round_are_not_lost(write):
    path = write(in_rounds(receive="if round == self.last: self.decide(max(self.seen))"))
    assert "no-exception" in q.check(load(str(path), "P"), n=3, f=1).violated
