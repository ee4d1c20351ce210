"""Generates `asyncio` programs, and enumerates their outcomes on the standard event loop.

The enumeration shares no code with Quorate. It replaces only the selector and the clock of a
`SelectorEventLoop`. Whenever that loop polls, the selector chooses which replies have come, and
which of the next timers are due. An *outcome* is the list of notes of a program that has ended. A
*moment* is that list between any two callbacks.
"""

import asyncio
import collections
import dataclasses
import enum
import heapq
import itertools
import math
import selectors
import sys
import textwrap

#: `{b}` is a block, `{f}` the call of a new coroutine, and `{n}` a new number.
COMPOUND = [
    "await asyncio.gather({f}, {f})",
    "await asyncio.gather({f}, {f})",
    "async with lock:\n{b}",
    "try:\n{b}\nfinally:\n    log.append({n})",
    "try:\n    await asyncio.wait_for({f}, 1)\nexcept asyncio.TimeoutError:\n    log.append({n})",
    "task{n} = asyncio.create_task({f})\nif True:\n{b}\ntask{same}.cancel()\n"
    "await asyncio.wait([task{same}])",
    "for next{n} in asyncio.as_completed(list(map(asyncio.create_task, [{f}, {f}]))):\n"
    "    await next{same}\n    log.append({n})",
]
if sys.version_info >= (3, 11, 3):
    COMPOUND += [
        "try:\n    async with asyncio.timeout(1):\n{bb}\nexcept TimeoutError:\n    log.append({n})",
        "async with asyncio.TaskGroup() as group:\n    group.create_task({f})\n{b}",
    ]

SIMPLE = [
    "await store.echo({n})\nlog.append({same})",
    "await store.echo({n})\nlog.append({same})",
    "await store.echo({n})\nlog.append({same})\nawait asyncio.sleep(0)\nlog.append({n})",
    "await asyncio.sleep(0)\nlog.append({n})",
    "await asyncio.sleep(1)\nlog.append({n})",
    "await asyncio.sleep(1)\nlog.append({n})\nawait asyncio.sleep(0)\nlog.append({n})",
    "async for _ in rows({n}):\n    break\nawait asyncio.sleep(0)\nlog.append({n})",
    "queue.put_nowait({n})",
    "log.append(await queue.get())",
    "log.append({n})",
]

#: Notes that several turns make without a new event, or that no task makes.
BETWEEN_TURNS = [
    "log.append({n})\nawait asyncio.sleep(0)\nlog.append({n})",
    "log.append({n})\nawait asyncio.sleep(0)\nawait asyncio.sleep(0)\nlog.append({n})",
    "log.append({n})\nlog.append({n})",
    "asyncio.get_running_loop().call_soon(log.append, {n})\nawait asyncio.sleep(0)",
    "asyncio.get_running_loop().call_later(0, log.append, {n})\nawait asyncio.sleep(1)",
    "done{n} = asyncio.create_task(asyncio.sleep(0))\n"
    "done{same}.add_done_callback(lambda _: log.append({same}))\nawait done{same}\nlog.append({n})",
    "await asyncio.shield(store.echo({n}))\nlog.append({same})",
    "await asyncio.gather(store.echo({n}), asyncio.sleep(0))\nlog.append({same})",
]

#: A loop that breaks abandons this generator.
ROWS = "async def rows(number):\n    try:\n        yield\n    finally:\n        log.append(number)"


def draw_program(draw, simple=SIMPLE):
    """Returns the source of an `async def main(store, log)`."""
    numbers = itertools.count(1)
    functions = []

    def block(depth, indent):
        statements = []
        for _ in range(draw.choice([1, 1, 2])):
            is_compound = depth == 2 or (depth == 1 and draw.random() < 0.4)
            statements.append(filled(draw.choice(COMPOUND if is_compound else simple), depth))
            if depth == 2:
                break
        return textwrap.indent("\n".join(statements), " " * indent)

    def filled(template, depth):
        head, *rest = template.split("{")
        number = None
        for part in rest:
            key, _, tail = part.partition("}")
            if key == "n":
                number = next(numbers)
            if key == "f":
                name = f"part{next(numbers)}"
                functions.append(f"async def {name}():\n{block(depth - 1, 4)}")
                head += f"{name}()"
            elif key in ("b", "bb"):
                head += block(depth - 1, 4 * len(key))
            else:
                head += str(number)
            head += tail
        return head

    body = block(2, 0)
    lines = ["lock, queue = asyncio.Lock(), asyncio.Queue()", ROWS, *functions, body]
    return "async def main(store, log):\n" + textwrap.indent("\n".join(lines), " " * 4) + "\n"


class Deadlock(Exception):
    """The loop waits, and nothing can come."""


class Ties(enum.Enum):
    """Which timers with equal delays may fire in any order, and in several turns."""

    #: None. They fire in one turn, and in their order.
    NONE = enum.auto()
    #: Those that one event sets. A check must find all these runs.
    OF_ONE_EVENT = enum.auto()
    #: Also those of events that overlap, as on a coarse clock. A check may find only these runs.
    OF_A_BUSY_LOOP = enum.auto()


class Network(selectors.SelectSelector):
    """The selector of one run. It also is the store, whose replies it delivers.

    The loop holds each timer back until this selector says that it is due. So timers of one
    deadline fire in any order, in one turn or in several, as they may with a real clock.
    """

    def __init__(self, choose, ties):
        super().__init__()
        self.choose = choose
        self.ties = ties
        #: The number of events since the loop was last idle. The first is the program's start.
        self.event_count = 1
        self.loop = None
        self.replies = []
        #: The time of the program. It passes while the loop is idle, and before a timer fires.
        self.now = 0.0
        #: Each timer that has not fired, with its deadline.
        self.timers = []
        #: The number of those that were set before the loop was last idle. Others have had no time.
        self.old_count = 0

    async def echo(self, number):
        self.replies.append(future := self.loop.create_future())
        return await future

    def next_timers(self):
        """Returns the timers that can fire, which are those with the earliest deadline."""
        running = [timer for timer in self.timers[: self.old_count] if not timer.handle.cancelled()]
        earliest = min((timer.deadline for timer in running), default=None)
        return [timer for timer in running if timer.deadline == earliest]

    def select(self, timeout=None):
        is_idle = not self.loop._ready
        if is_idle:
            self.old_count = len(self.timers)
            self.now += 1e-3
            self.event_count = 0

        while True:
            self.replies = [future for future in self.replies if not future.done()]
            timers = self.next_timers()
            events = [*self.replies, *(timers[:1] if self.ties is Ties.NONE else timers)]
            if is_idle and not events:
                raise Deadlock
            event = self.choose(events if is_idle else [None, *events])
            if event is None:
                return []
            is_idle = False

            self.event_count += 1
            if event in self.replies:
                self.replies.remove(event)
                self.loop.make_due(self.loop.call_later(0, resolve, event))
                self.timers.pop()
            else:
                for timer in timers if self.ties is Ties.NONE else [event]:
                    self.fire(timer)

    def fire(self, timer):
        self.now = max(self.now, timer.deadline) + 1e-6
        self.timers.remove(timer)
        self.old_count -= 1
        self.loop.make_due(timer.handle)


def resolve(future):
    if not future.done():
        future.set_result(None)


@dataclasses.dataclass(eq=False)
class Timer:
    handle: asyncio.TimerHandle
    deadline: float


class Ready(collections.deque):
    """The callbacks that are ready. It calls `observe` before each of them runs."""

    observe = None

    def popleft(self):
        if self.observe:
            self.observe()
        return super().popleft()


class Loop(asyncio.SelectorEventLoop):
    """The standard loop with a virtual clock, on which a timer is due once its network says so."""

    def __init__(self, network):
        self.network = network
        #: Times in the past, in their order.
        self.past = itertools.count(-(10**9))
        super().__init__(network)
        self._ready = Ready()
        network.loop = self

    def time(self):
        if self.network.ties is Ties.OF_ONE_EVENT and self.network.event_count > 1:
            self.network.now += 1e-9
        return self.network.now

    def call_at(self, when, *arguments, **options):
        handle = super().call_at(math.inf, *arguments, **options)
        self.network.timers.append(Timer(handle, when))
        return handle

    def make_due(self, handle):
        """Lets a timer fire in this turn, after those that are due already."""
        handle._when = next(self.past)
        heapq.heapify(self._scheduled)


def outcomes(source, runs_max, ties):
    """Returns the set of outcomes of a program, or `None` if it has more than `runs_max` runs."""
    runs = all_runs(source, runs_max, ties)
    return runs and {outcome for outcome, _ in runs if outcome is not None}


def moments(source, runs_max, ties):
    """Does what `outcomes` does for the moments of a program."""
    # Its other tasks go on after it has ended.
    runs = all_runs(f"{source}    await asyncio.Future()\n", runs_max, ties)
    return runs and {moment for _, of_run in runs for moment in of_run}


def all_runs(source, runs_max, ties):
    namespace = {"asyncio": asyncio}
    exec(source, namespace)
    runs = []
    pending = [[]]
    for _ in range(runs_max):
        if not pending:
            return runs
        runs.append(run(namespace["main"], pending.pop(), pending, ties))
    return None


def run(main, prefix, pending, ties):
    """Makes the run whose choices begin with `prefix`, and returns its outcome and its moments.

    It adds the other branches of that run to `pending`.
    """
    taken = []
    results = []
    log = []
    seen = set()

    def choose(options):
        if results:
            return options[0]
        if len(taken) < len(prefix):
            taken.append(prefix[len(taken)])
        else:
            pending.extend([*taken, index] for index in range(1, len(options)))
            taken.append(0)
        return options[taken[-1]]

    async def whole():
        await main(network, log)
        results.append(tuple(log))

    network = Network(choose, ties)
    loop = Loop(network)
    loop._ready.observe = lambda: seen.add(tuple(log))
    try:
        loop.run_until_complete(whole())
    except Deadlock:
        results.append(None)
    loop._ready.observe = None
    seen.add(tuple(log))

    # What is left is cancelled, so that nothing is reported when it is collected.
    while tasks := asyncio.all_tasks(loop):
        for task in tasks:
            task.cancel()
        loop.call_soon(loop.stop)
        loop.run_forever()
    loop.close()
    return results[0], seen
