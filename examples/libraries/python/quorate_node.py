"""The loop of an adapter for `quorate check --node`. Copy this file beside yours.

An `AsyncNode` also needs `quorate_loop.py`, or the package `quorate-check`.

Derive from `Node` or `AsyncNode`, and call `serve`. The lines are described in docs/reference/line-protocol.md.
"""

import asyncio
import collections
import enum
import functools
import itertools
import math
import os
import pickle
import random
import sys
import time
import traceback

PLAIN = {int, float, str, bytes, bool, type(None)}
SAVED_MAX = 1_000_000
CALLBACKS_MAX = 100_000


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
    `receive(sender, message)`, `timer(name)`, `task(name)`, `call(name, id)` and `describe()`. The
    last says timers, round, state and facts, returns the disk, and changes nothing. A call such as
    `remove:member` gets that member as a third argument. With `save()` and `load(saved)`, a node is
    set back to an earlier state without a replay.
    """

    JOINS = False
    """Whether a node can boot outside the first group of `n`, and be added later."""
    EXACT_DURATIONS = False
    """Whether each timer runs for just its duration, whatever arrives."""
    CLOCK = False
    """Whether the library reads a clock. Then `time.time()`, `time.monotonic()` and
    `time.perf_counter()` return the clock of the node. `datetime.now()` does not, nor does a function
    that was imported by `from time import ...` before `serve`."""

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

    def holds(self, key, until=None):
        """Says that the node holds a key, until `time.time()` returns `until`, or until `describe`
        no longer says so."""
        if len(str(key).split()) != 1:
            raise ValueError(f"a key is one word, and {key!r} is not")
        end = "" if until is None else f" {max(0, math.floor(until * 1e6 + 1e-3)) / 1000:.3f}"
        self.say(f"holds {key}{end}")

    def timer_at(self, name, due):
        """Names a timer that fires when `time.time()` returns `due`. Call this in `describe`."""
        _lines.append(f"timer {name} at {max(0, math.ceil(due * 1e6 - 1e-3)) / 1000:.3f}")

    def stop(self):
        """Stops the node on purpose when the present event ends, as an exit of its process would.
        What it has sent and stored counts, and it gets no event before its next boot."""
        self.say("stop")

    def unsynced(self, disk):
        """Says what else the disk may hold after a crash, since it was not yet synced."""
        _store("unsynced", disk)

    def label(self, message):
        """Returns the text of a message. Its first word is its kind, and no other has that text."""
        return text(message)

    def _do(self, method, *arguments):
        method(*arguments)

    def _describe(self):
        _store("disk", self.describe())


@functools.cache
def _event_loop_class():
    """Returns the class of the loop of an `AsyncNode`. Only that needs the kit's second file."""
    try:
        from quorate_loop import EventLoop
    except ModuleNotFoundError:
        try:
            from quorate._virtual.event_loop import EventLoop
        except ModuleNotFoundError:
            sys.exit("an AsyncNode needs quorate_loop.py: copy it from beside quorate_node.py")

    class NodeLoop(EventLoop):
        """Unless its node has a `CLOCK`, its time passes only when a timer fires."""

        def __init__(self, seed):
            super().__init__()
            self.timers, self.timer_numbers = {}, itertools.count()
            self.random = random.Random(seed).getstate()

        def add_timer(self, handle, delay):
            """Names the timer after its callback, or after its task if it only sleeps or waits."""
            task, owner = asyncio.current_task(self), handle._callback
            if task and getattr(owner, "__module__", "").startswith("asyncio"):
                owner = task.get_coro()
            name = getattr(owner, "__name__", "callback")
            self.timers[f"{name}/{next(self.timer_numbers)}"] = handle

        def remove_timer(self, handle):
            self.timers = {name: it for name, it in self.timers.items() if it is not handle}

        def run_in_executor(self, executor, function, *arguments):
            async def run():
                return function(*arguments)

            return self.create_task(run())

        def fire_timer(self, name):
            """Lets the time pass until this timer fires."""
            handle = self.timers.pop(name)
            self.now = max(self.now, handle.when())
            self.ready.append(handle)

        def run_until_idle(self):
            """Runs all callbacks that are ready, and raises an exception that nobody has got."""
            asyncio._set_running_loop(self)
            random.setstate(self.random)
            try:
                for count in itertools.count():
                    if not self.ready:
                        break
                    if count == CALLBACKS_MAX:
                        raise RuntimeError("a task is busy for ever, and never waits for anything")
                    self.run_callback()
            finally:
                self.random = random.getstate()
                asyncio._set_running_loop(None)

            for task in [task for task in self.tasks if task.done()]:
                del self.tasks[task]
                if task._log_traceback:
                    self.errors.append(task.exception())
            if self.errors:
                raise min(self.errors, key=repr)

    return NodeLoop


class AsyncNode(Node):
    """A member whose library uses `asyncio`. It has its own `loop`, and its own state of `random`.

    A subclass has `start(me, n, disk)` in place of `__init__`, and no `timer`: the timers of the
    loop are said and fired for it. Its other methods run in the loop, and all but `describe` may be
    coroutines.
    """

    EXACT_DURATIONS = True

    def __init__(self, me, n, disk):
        self.loop = _event_loop_class()(seed=me)
        self._do(self.start, me, n, disk)

    def say(self, line):
        # The tasks of a node that was replaced run their `finally` whenever they are collected.
        if self.loop.is_running():
            super().say(line)

    def send(self, to, message):
        if self.loop.is_running():
            super().send(to, message)

    def timer(self, name):
        self.loop.fire_timer(name)

    def _do(self, method, *arguments):
        def begin():
            if asyncio.iscoroutine(result := method(*arguments)):
                self.loop.create_task(result)

        if self.CLOCK:
            self.loop.now = max(self.loop.now, _seconds())
        self.loop.call_soon(begin)
        self.loop.run_until_idle()

    def _describe(self):
        for name, handle in self.loop.timers.items():
            if self.CLOCK:
                self.timer_at(name, handle.when())
            else:
                milliseconds = max(1, round(1000 * (handle.when() - self.loop.now)))
                _lines.append(f"timer {name} {milliseconds}")
        self._do(super()._describe)


_me, _is_replay, _lines, _messages, _disks, _saved = 0, False, [], {}, {}, {}
_microseconds = 0


def _seconds():
    return _microseconds / 1e6


def _replace_clocks():
    for name in ("time", "monotonic", "perf_counter"):
        setattr(time, name, _seconds)
        setattr(time, f"{name}_ns", lambda: 1000 * _microseconds)


def _store(keyword, disk):
    _disks.setdefault(name := text(disk), pickle.dumps(disk))
    _lines.append(f"{keyword} {name}")


def _handle(cls, node, line):
    global _microseconds
    verb, first, rest = (line.split(" ", 2) + [""])[:3]
    if verb == "clock":
        _microseconds = round(1000 * float(first))
        return node
    if verb == "boot":
        n, disk = rest.split(" ", 1)
        return cls(_me, int(n), None if disk == "-" else pickle.loads(_disks[disk]))
    if verb == "recv":
        node._do(node.receive, int(first), pickle.loads(_messages[int(first), _me, rest]))
    elif verb == "call":
        name, *member = first.split(":")
        node._do(node.call, name, int(rest), *map(int, member))
    else:
        node._do(getattr(node, verb), first)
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
    output, sys.stdout = sys.stdout, sys.stderr
    if cls.CLOCK:
        _replace_clocks()
    for answer in _answers(cls, sys.stdin):
        output.write("\n".join([*answer, ".\n"]))
        output.flush()


def _answers(cls, lines):
    """Gives lines to a new group of nodes, and yields the answer to each that has one."""
    global _me, _is_replay
    nodes, histories, done, clock = {}, {}, {}, []
    for line in lines:
        event = sys.intern(line.lstrip("!").rstrip("\n"))
        if event.startswith("use "):
            _me = int(event[4:])
            continue
        if event.startswith("clock "):
            clock = [event]
            continue
        if event.startswith("boot "):
            histories[_me], done[_me] = [], 0
        if line[0] == "!":
            histories[_me] += [*clock, event]
            continue
        if event == "hello 1":
            _lines[:] = [f"name {cls.NAME}", f"links {cls.LINKS}", f"calls {' '.join(cls.CALLS)}"]
            _lines.append(f"restarts {'yes' if cls.RESTARTS else 'no'}")
            _lines.extend(["joins yes"] * cls.JOINS + ["durations exact"] * cls.EXACT_DURATIONS)
            _lines.extend(["clock yes"] * cls.CLOCK)
        elif not event.startswith(("boot ", "recv ", "timer ", "task ", "call ")):
            _lines[:] = [f"error the kit does not know the line: {event}"]
        else:
            _is_replay = True
            node = nodes.get(_me)
            # To copy the history at each event would make the time of a long run quadratic.
            if done[_me] < len(histories[_me]):
                node = _replay(cls, node, tuple(histories[_me]), done[_me])
            histories[_me] += [*clock, event]
            _is_replay, _lines[:], done[_me] = False, [], len(histories[_me])
            try:
                for part in [*clock, event]:
                    node = nodes[_me] = _handle(cls, node, part)
            except Exception as error:
                place = traceback.extract_tb(error.__traceback__)[-1]
                _lines.append(f"panic at {os.path.basename(place[0])}:{place[1]}: {error!r}")
            else:
                node._describe()
        yield "\n".join(_lines).split("\n")


def play(cls, path):
    """Gives the events of a file from `quorate check --trace FILE.lines` to new nodes.

    Returns how many events have happened. Raises `AssertionError` if the nodes violate a requirement,
    and `ValueError` if the file has no events or the adapter reports an error. If the library now acts
    so that the run cannot go on after N events, that is a `ValueError` too, unless the file has the
    line `ends after N`.
    """
    with open(path, encoding="utf-8") as file:
        lines = file.read().split("\n")
    if not any(line.startswith("> boot ") for line in lines):
        raise ValueError(f"{path} has no events: save a run with --trace FILE.lines")

    # Another adapter in this process may have used the same texts.
    _messages.clear()
    _disks.clear()

    # The other tests of this process need their real clocks back.
    real_clocks = dict(vars(time))
    if cls.CLOCK:
        _replace_clocks()
    try:
        return _Player(cls).play(path, lines)
    finally:
        vars(time).update(real_clocks)


def _split(line):
    """Returns the first word and the rest."""
    return line.partition(" ")[::2]


class _Player:
    # The first words of the lines that must stay as they were saved, if the file says `exact`.
    COMPARED = ("send", "timer", "task", "done", "end", "reach", "members", "now")

    def __init__(self, cls):
        self.given = collections.deque()
        self.server = _answers(cls, iter(self.given.popleft, None))
        self.is_exact, self.traitors = False, set()
        # The node that has the present event, what all clocks show, and each node's last answer.
        self.me, self.clocks, self.answers = 0, [], {}
        # How much more often each node has written each line `send` than in the saved run.
        self.surplus = collections.Counter()
        # The first value of each key, the highest index so far, and that index as each read began.
        self.values, self.reached, self.reads = {}, 0, {}

    def play(self, path, lines):
        played, saved = 0, []
        for number, line in enumerate(lines, 1):
            keyword, rest = _split(line)
            violation = None
            if line.startswith("> !"):
                self.given.append(rest)
                if rest.startswith("!use "):
                    self.me = int(_split(rest)[1])
            elif keyword == ">":
                if (event := self.as_it_can_happen(rest)) is None:
                    break
                self.given.append(event)
                self.answers[self.me] = next(self.server)
                played, saved, violation = played + 1, [], self.judge()
            elif keyword == "." and not self.can_go_on(saved):
                break
            elif keyword == "exact":
                self.is_exact = True
            elif keyword == "traitor":
                self.traitors.add(int(rest))
            elif keyword == "clocks":
                self.clocks = [float(clock) for clock in rest.split()]
            elif keyword == "stuck":
                violation = rest
            else:
                saved.append(line)

            if violation:
                raise AssertionError(f"{path}:{number}: violated: {violation}")
        else:
            return played

        if f"ends after {played}" not in lines:
            raise ValueError(
                f"{path}:{number}: the run cannot go on here, so the rest is not tested: "
                f"if a repair is the reason, add the line `ends after {played}` to the file"
            )
        return played

    def said(self, node, keyword):
        """Returns what follows a keyword in each line of a node's last answer."""
        return [rest for first, rest in map(_split, self.answers.get(node, ())) if first == keyword]

    def as_it_can_happen(self, event):
        """Returns the line of a saved event, or `None` if the event cannot happen any more."""
        verb, rest = _split(event)
        first, rest = _split(rest)
        if verb != "boot" and self.said(self.me, "stop"):
            return None
        if verb == "recv" and self.surplus.get((int(first), f"send {self.me} {rest}"), -1) < 0:
            return None
        if verb in ("timer", "task") and first not in dict(map(_split, self.said(self.me, verb))):
            return None

        # A repaired library may store something else, and restarts with that.
        n, disk = _split(rest)
        if verb == "boot" and disk not in ("-", *self.said(self.me, "unsynced")):
            return f"boot {first} {n} {[*self.said(self.me, 'disk'), disk][0]}"
        return event

    def can_go_on(self, saved):
        """Compares the last answer with the saved one."""
        now, before = (
            sorted(line for line in answer if _split(line)[0] in self.COMPARED)
            for answer in (self.answers[self.me], saved)
        )
        self.surplus.update((self.me, line) for line in now)
        self.surplus.subtract((self.me, line) for line in before)
        return now == before or not self.is_exact

    def judge(self):
        """Returns the violation that the last answer shows, if any."""
        me = self.me
        for why in self.said(me, "error"):
            raise ValueError(f"the adapter reports an error: {why}")
        if me in self.traitors:
            return None
        for why in self.said(me, "panic"):
            return f"no-panic: p{me} panics {why}"

        for key, value in map(_split, self.said(me, "agree")):
            first, by = self.values.setdefault(key, (value, me))
            if first != value:
                return f"agreement: p{by} says {key} = {first}, and p{me} says {key} = {value}"

        # What a step reaches counts last, because the order of its lines means nothing.
        self.reads.update(dict.fromkeys(self.said(me, "begin"), self.reached))
        for id, index in map(_split, self.said(me, "end")):
            if int(index) < self.reads.get(id, 0):
                due = f"a node had reached {self.reads[id]} before it began"
                return f"fresh-reads: read {id} ends at {index} on p{me}, but {due}"
        self.reached = max([self.reached, *map(int, self.said(me, "reach"))])

        for rival in set(range(len(self.clocks))) - self.traitors - {me}:
            for key in sorted(self.held(me) & self.held(rival)):
                return f"mutual-exclusion: p{rival} and p{me} hold {key}"
        return None

    def held(self, node):
        """Returns the keys that a node holds during the present event."""
        holds = map(_split, [] if self.said(node, "stop") else self.said(node, "holds"))
        return {key for key, until in holds if self.clocks[node] < float(until or "inf")}
