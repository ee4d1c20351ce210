"""Generated handlers with `await`, loops and exceptions, beside two references.

One is the same program as explicit states and messages: its verdicts must be equal. The other is
Python itself, whose coroutines repeat every run that is shown, and whose `asyncio` says what a
timeout around a method does.
"""

import asyncio
import random
import selectors
import sys
import textwrap
import types

import pytest
from conftest import seeds

import quorate as q
from quorate._check.loading import load

STORE = """
class Busy(Exception):
    pass

class Store(q.Service):
    value = 0

    def add(self, number):
        if (self.value + number) % 3 == 2:
            self.value = 1
            raise Busy
        self.value = (self.value + number) % 3
        return self.value
"""


def draw_block(draw, depth, is_in_loop=False):
    """Returns statements as tuples. Each loop begins with a call, so that every step ends."""
    block = []
    for _ in range(draw.randint(1, 3 if depth else 2)):
        kinds = ["call", "call", "add", "show", "step", "raise", "return"]
        kinds += ["break", "continue"] * is_in_loop
        kinds += ["if", "if", "while", "for", "try", "try"] * bool(depth)
        kind, number = draw.choice(kinds), draw.randrange(3)

        def inner(is_loop=False):
            return draw_block(draw, depth - 1, is_in_loop or is_loop)

        if kind == "if":
            block.append((kind, number, inner(), inner()))
        elif kind in ("while", "for"):
            block.append((kind, number, (("call", 1), *inner(True))))
        elif kind == "try":
            handler, cleanup = draw.choice([(inner(), None), (None, inner()), (inner(), inner())])
            block.append((kind, number, inner(), handler, cleanup))
        elif kind in ("raise", "return", "break", "continue"):
            block.append(("if", number, ((kind, 0),), (("step", 0),)))
        else:
            block.append((kind, number))
    return tuple(block)


def source_of(block):
    def indented(head, block):
        return [] if block is None else [head, textwrap.indent(source_of(block), "    ")]

    lines = []
    for kind, number, *blocks in block:
        if kind == "if":
            lines += indented(f"if x == {number}:", blocks[0]) + indented("else:", blocks[1])
        elif kind == "while":
            lines += indented(f"while x != {number}:", blocks[0])
        elif kind == "for":
            lines += indented(f"for x in range({number + 1}):", blocks[0])
        elif kind == "try":
            heads = ["try:", "except Busy:", "finally:"]
            lines += [line for pair in zip(heads, blocks, strict=True) for line in indented(*pair)]
        else:
            simple = {
                "call": f"x = await self.store.add(x + {number})",
                "add": f"self.shown ^= await self.store.add({number})",
                "show": "self.shown = x",
                "step": f"x = (x + {number}) % 3",
                "raise": "raise Busy",
            }
            lines.append(simple.get(kind, kind))
    return "\n".join(lines)


WITH_AWAIT = """
class Client(q.Protocol, n=2):
    store, shown, is_done = q.role(Store), 0, False

    async def on_input(self):
        x = int(self.me)
{body}

    @q.action
    def reset(self):
        self.shown %= 2
"""

#: An interpreter whose list of things to do is an attribute, with requests and replies by hand.
EXPLICIT = """
class Server(q.Protocol):
    value = 0

    def on_message(self, sender, number):
        is_busy = (self.value + number) % 3 == 2
        self.value = 1 if is_busy else (self.value + number) % 3
        self.send(sender, "busy" if is_busy else self.value)

class Client(q.Protocol, n=2):
    store, shown, x, todo = q.role(Server), 0, 0, ()

    def on_input(self):
        self.x, self.todo = int(self.me), {program}
        self.go_on()

    @q.action
    def reset(self):
        self.shown %= 2

    def on_message(self, sender, reply):
        (_, old), self.todo = self.todo[0], self.todo[1:]
        if reply == "busy":
            self.leave("raise")
        elif old is None:
            self.x = reply
        else:
            self.shown = old ^ reply
        self.go_on()

    def leave(self, how):
        while self.todo:
            (kind, number, *blocks), self.todo = self.todo[0], self.todo[1:]
            if kind == "cleanup":
                self.todo = (*blocks[0], (how, 0), *self.todo)
            elif kind == "handler" and how == "raise":
                self.todo = (*blocks[0], *self.todo)
            elif kind == "loop" and how in ("break", "continue"):
                self.todo = (*blocks[0] * (how == "continue"), *self.todo)
            else:
                continue
            return

    def go_on(self):
        while self.todo and self.todo[0][0] != "reply":
            statement, self.todo = self.todo[0], self.todo[1:]
            kind, number, *blocks = statement
            first = ()
            if kind in ("call", "add"):
                self.send(self.store[0], number + self.x * (kind == "call"))
                first = (("reply", self.shown if kind == "add" else None),)
            elif kind == "show":
                self.shown = self.x
            elif kind == "step":
                self.x = (self.x + number) % 3
            elif kind == "if":
                first = blocks[self.x != number]
            elif kind == "while" and self.x != number:
                first = (*blocks[0], ("loop", 0, (statement,)))
            elif kind == "for" and (at := blocks[1] if blocks[1:] else 0) <= number:
                self.x = at
                first = (*blocks[0], ("loop", 0, (("for", number, blocks[0], at + 1),)))
            elif kind == "try":
                marks = (("handler", 0, blocks[1]), ("cleanup", 0, blocks[2]))
                first = (*blocks[0], *(it for it in marks if it[2]))
            elif kind in ("loop", "cleanup"):
                first = blocks[0]
            elif kind in ("raise", "return", "break", "continue"):
                self.leave(kind)
            self.todo = (*first, *self.todo)
        if not self.todo:
            self.x = 0
"""


def predicates(store, is_waiting):
    """Returns an invariant against each pair of what two clients show, and two of liveness."""
    lines = [f"def eventually_always_ends(self): return not {is_waiting}"]
    lines += ["def leads_to_shown(self): return self.shown == 0, self.shown != 0"]
    for first, second, value in (divmod(it // 2, 4) + (it % 2,) for it in range(32)):
        lines += [f"def invariant_not_{first}_{second}_{value}(self, processes, store):"]
        shown = f"[p.shown for p in processes] + [{store}.value]"
        lines += [f"    return {shown} != {[first, second, value]}"]
    return textwrap.indent("\n".join(lines), "    ") + "\n"


def all_violated(cls, **options):
    """A search ends soon after a violation, so what it leaves open is asked again."""
    verdict = q.check(cls, f=0, max_timeouts=0, links="reliable", **options)
    left = [name for name, it in verdict.requirements.items() if it == "inconclusive"]
    assert verdict.violated or not left, verdict
    return {*verdict.violated, *(all_violated(cls, require=left) if left else ())}


def test_a_handler_that_waits_has_the_verdicts_of_explicit_states(write):
    violated = set()
    for seed in seeds(short=3, full=40):
        program = (("try", 0, draw_block(random.Random(seed), 3), (("show", 0),), None),)
        body = textwrap.indent(source_of(program), " " * 8)
        sources = [
            STORE + WITH_AWAIT.format(body=body) + predicates("store", "self.suspended()"),
            EXPLICIT.format(program=program) + predicates("store[0]", "self.todo"),
        ]
        classes = [
            load(str(write(it, f"p{seed}_{at}.py")), "Client") for at, it in enumerate(sources)
        ]
        waiting, explicit = map(all_violated, classes)
        assert waiting == explicit, (seed, body)
        violated.add(frozenset(waiting))
    assert len(violated) > 1


EXPRESSIONS = [
    "{0} + {1}",
    "{0} and {1}",
    "{0} or {1}",
    "({0} if {1} else {2})",
    "int({0} < {1})",
    "max({0}, {1}, {2})",
    "max(*[{0}, self.shown], {1})",
    "[{0}, {1}, self.shown][{2} % 3]",
    "{{0: {0}, 1: self.shown, 2: {1}}}[{2} % 3]",
    "len(f'{{{0}}}{{self.shown}}')",
    "self.note({0}, second={1})",
    "(await self.helper({0}))",
    "(await self.store.add({0}))",
    "(await self.store.add({0}))",
    "(y := {0}) + y",
    "y + (y := {0})",
    "sum(it for it in await q.gather(self.store.add(1), self.store.add(y)))",
    "len(await q.quorum([self.store.add({0})]))",
]

STATEMENTS = [
    "x = {e} % 3",
    "self.shown = {e} % 3",
    "self.shown += {e}\nself.shown %= 3",
    "x, y = y, {e} % 3",
    "self.log.append({e} % 3)",
    "log = self.log\nawait q.sleep()\nlog.append({e} % 3)",
    "self.counts[x % 2] += {e} % 3",
    "if {e}:\n{b}\nelse:\n{b}",
    "for x in (1, {e} % 3):\n{b}\n    if {e}:\n        break\nelse:\n{b}",
    "for y in self.log:\n    await q.sleep(1)\n    if len(self.log) > 4 or {e}:\n        break",
    "for x in sorted({{x, y}}):\n    if x == 1:\n        continue\n{b}",
    "for it in map(abs, [x, y]):\n    if it == 2:\n        return it",
    "match {e}, x:\n    case 0, y:\n        self.shown = y\n"
    "    case y, 1 if y > 1:\n        await q.sleep()",
    "try:\n{b}\nexcept Busy as error{d}:\n{b}\n    self.note(len(error{d}.args))\nelse:\n{b}",
    "try:\n{b}\nexcept (KeyError, Busy):\n{b}\n    raise",
    "try:\n{b}\nfinally:\n{b}",
    "try:\n    return {e} % 3\nfinally:\n{b}",
    "try:\n    await q.timeout(q.until(lambda: self.shown != x), ms=5)\nexcept TimeoutError:\n{b}",
    "try:\n    y = await q.timeout(self.store.add(x), ms=8)\nexcept TimeoutError:\n{b}",
    "try:\n    y = await q.timeout(self.helper({e} % 3), ms=9)\nexcept TimeoutError:\n{b}",
    "try:\n    y = await q.timeout(self.guarded(x), ms=12)\nexcept TimeoutError:\n{b}",
]

RICH = """
class Client(q.Protocol, n=2, restarts=True):
    store, shown = q.role(Store), 0

    def start(self):
        self.log, self.counts = [], {{0: 0, 1: 0}}

    def note(self, first, second=0):
        self.output((first, second))
        return first

    async def helper(self, x):
        y = 1
{helper}
        return y

    async def guarded(self, x):
        try:
            return await q.timeout(self.helper(x), ms=14)
        finally:
            self.note(await self.helper(2))

    async def body(self, x, y):
{body}

    async def on_input(self):
        try:
            self.output(await self.body(int(self.me), 2))
        except Busy:
            self.output("busy")

    @q.action
    def disturb(self):
        if len(self.log) == 1:
            self.shown, self.log = 2, [0, 1]

    def invariant(self):
        return self.shown < 100
"""


def draw_source(draw, depth, may_call_helper):
    def expression(depth):
        if not depth:
            return draw.choice(["x", "y", "1", "self.shown"])
        forms = [it for it in EXPRESSIONS if may_call_helper or "helper" not in it]
        form = draw.choice(forms)
        # An f-string cannot hold every expression before Python 3.12.
        parts = [
            "(await self.store.add(x))" if "f'" in form else expression(depth - 1) for _ in "abc"
        ]
        return f"({form.format(*parts)})"

    class Fresh(dict):
        def __missing__(self, key):
            if key == "e":
                return expression(draw.randrange(3))
            return textwrap.indent(draw_source(draw, depth - 1, may_call_helper), "    ")

    forms = STATEMENTS if depth else [it for it in STATEMENTS if "{b}" not in it]
    if not may_call_helper:
        forms = [it for it in forms if "self.helper" not in it and "self.guarded" not in it]
    # Each depth has its own name for an exception, since Python deletes that name after `except`.
    fresh = Fresh(d=depth)
    return "\n".join(draw.choice(forms).format_map(fresh) for _ in range(draw.randint(1, 2)))


@pytest.mark.parametrize(
    "options", [{}, {"script": "crash p0@15ms\nrestart p0@17ms"}, {"duplicate": "30%"}]
)
def test_every_form_of_statement_runs_as_it_does_in_a_coroutine(write, options):
    """A run is shown only if plain coroutines take the same steps. Otherwise `run` raises."""
    events = 0
    for seed in (tried := seeds(short=12, full=150)):
        draw = random.Random(seed)
        helper, body = (draw_source(draw, depth, depth == 2) for depth in (1, 2))
        parts = {"helper": textwrap.indent(helper, " " * 8), "body": textwrap.indent(body, " " * 8)}
        cls = load(str(write(STORE + RICH.format(**parts), f"rich{seed}.py")), "Client")
        verdict = q.run(cls, seed=seed, until="400ms", **options)
        assert not verdict.violated, (seed, verdict)
        events += len(verdict.events)
    assert events > 14 * len(tried)


#: `{b}` is a block, `{m}` the call of a new method, `{t}` a duration and `{n}` a new number.
TIMED = [
    "self.log.append(await q.timeout({m}, {t}))",
    "try:\n    await q.timeout({m}, {t})\nexcept TimeoutError:\n    self.log.append({n})",
    "try:\n    await q.timeout({m}, {t})\nfinally:\n{b}",
    "try:\n{b}\nfinally:\n{b}",
    "try:\n{b}\nexcept Exception:\n{b}",
    "try:\n{b}\nexcept asyncio.CancelledError:\n{b}",
    "try:\n{b}\nexcept BaseException:\n{b}\n    raise",
    "try:\n{b}\nexcept asyncio.CancelledError:\n    raise KeyError",
]

TIMED_CLIENT = """
import asyncio

class Client(q.Protocol, n=1, f=0):
    timing, is_done = "synchronous", False

    async def start(self):
        self.log = []
        try:
            await q.timeout({call}, {ms})
        except Exception as error:
            self.log.append(repr(error))
        self.is_done = True

{methods}
"""


def draw_timed_client(draw):
    """Returns the source of a class whose methods sleep, and call each other under timeouts."""
    methods = []
    # Each duration is used once, and has a low bit of its own. So no two timers are due at one
    # instant, where their order would be open.
    bits = [2**it for it in range(18)]

    def duration():
        return draw.randint(1, 9) * 2**18 + bits.pop()

    def block(depth):
        # The timeouts around this block and the blocks beside it need some of the bits.
        if not depth or len(bits) < 10:
            sleep = f"await q.sleep({duration()})\n" if len(bits) > 5 else ""
            return f"{sleep}self.log.append({draw.randrange(1000)})"

        class Fresh(dict):
            def __missing__(self, key):
                if key == "b":
                    return textwrap.indent(block(draw.randrange(depth)), "    ")
                if key == "m":
                    return method(depth - 1)
                return duration() if key == "t" else draw.randrange(1000)

        return draw.choice(TIMED).format_map(Fresh())

    def method(depth):
        body = textwrap.indent(f"{block(depth)}\nreturn {depth}", "    ")
        methods.append(f"async def method{len(methods)}(self):\n{body}")
        return f"self.method{len(methods) - 1}()"

    ms = duration()
    call = method(4)
    return TIMED_CLIENT.format(
        call=call, ms=ms, methods=textwrap.indent("\n".join(methods), "    ")
    )


def log_in_asyncio(source):
    """Runs a class of `draw_timed_client` in an event loop whose clock jumps to the next timer."""

    class Jumping(selectors.DefaultSelector):
        now = 0

        def select(self, timeout):
            self.now += timeout
            return []

    class Protocol:
        def __init_subclass__(cls, **size):
            pass

    async def timeout(coroutine, duration):
        async with asyncio.timeout(duration):
            return await coroutine

    names = {"q": types.SimpleNamespace(Protocol=Protocol, sleep=asyncio.sleep, timeout=timeout)}
    exec(source, names)
    client = names["Client"]()

    selector = Jumping()
    loop = asyncio.SelectorEventLoop(selector)
    loop.time = lambda: selector.now
    # The loop adds this to the time to find the timers that are due. Rounding must not lose it.
    loop._clock_resolution = 0.5
    loop.run_until_complete(client.start())
    loop.close()
    return client.log


def test_timeouts_around_methods_cancel_as_they_do_in_asyncio(write):
    # Earlier versions have no `asyncio.timeout`, or one that does not work in a `finally` block.
    if sys.version_info < (3, 11, 3):
        return

    for seed in seeds(short=20, full=400):
        source = draw_timed_client(random.Random(seed))
        log = log_in_asyncio(source)
        # The violation makes the run one that is shown, so real coroutines repeat it too.
        source += f"    def invariant_other(self): return not self.is_done or self.log != {log}\n"
        cls = load(str(write(source, f"timed{seed}.py")), "Client")
        assert q.check(cls).violated == ["other"], (seed, source)
