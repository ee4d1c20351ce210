"""Generates `asyncio` programs, and enumerates their outcomes on the standard event loop.

The enumeration shares no code with Quorate. It replaces only the selector and the clock of a
`SelectorEventLoop`. Whenever that loop polls, the selector chooses which replies have come, and
whether the next timer is due. An *outcome* is the list of notes of a program that has ended.
"""

import asyncio
import itertools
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
    "queue.put_nowait({n})",
    "log.append(await queue.get())",
    "log.append({n})",
]


def draw_program(draw):
    """Returns the source of an `async def main(store, log)`."""
    numbers = itertools.count(1)
    functions = []

    def block(depth, indent):
        statements = []
        for _ in range(draw.choice([1, 1, 2])):
            is_compound = depth == 2 or (depth == 1 and draw.random() < 0.4)
            statements.append(filled(draw.choice(COMPOUND if is_compound else SIMPLE), depth))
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
    lines = ["lock, queue = asyncio.Lock(), asyncio.Queue()", *functions, body]
    return "async def main(store, log):\n" + textwrap.indent("\n".join(lines), " " * 4) + "\n"


class Deadlock(Exception):
    """The loop waits, and nothing can come."""


class Network(selectors.SelectSelector):
    """The selector of one run. It also is the store, whose replies it delivers."""

    def __init__(self, choose):
        super().__init__()
        self.choose = choose
        self.now = 0.0
        self.loop = None
        self.replies = []
        #: The timers that were set before the loop was last idle. Others have had no time.
        self.old_timers = []

    async def echo(self, number):
        self.replies.append(future := self.loop.create_future())
        return await future

    def select(self, timeout=None):
        timers = sorted(timer for timer in self.loop._scheduled if not timer.cancelled())
        is_idle = not self.loop._ready
        if is_idle:
            self.old_timers = list(map(id, timers))
            self.kept = timers
        timers = [timer for timer in timers if id(timer) in self.old_timers]

        has_fired = False
        while True:
            self.replies = [future for future in self.replies if not future.done()]
            events = [*self.replies, *timers[:1]]
            if is_idle and not events:
                raise Deadlock
            event = self.choose(events if is_idle else [None, *events])
            if event is None:
                return []
            is_idle = False

            if event in self.replies:
                self.replies.remove(event)
                self.deliver(event, has_fired)
            else:
                # Timers of one cascade have one deadline here, as they nearly do in reality.
                self.now = event.when()
                while timers and timers[0].when() <= self.now + 1e-5:
                    self.now = timers.pop(0).when()
                has_fired = True

    def deliver(self, future, is_after_timer):
        """Lets a reply come. The loop polls before its timers, so a later reply needs a timer."""

        def resolve():
            if not future.done():
                future.set_result(None)

        if is_after_timer:
            self.now += 1e-8
            self.loop.call_at(self.now, resolve)
        else:
            self.loop.call_soon(resolve)


class Loop(asyncio.SelectorEventLoop):
    """The standard loop with a virtual clock, which moves a little with each reading."""

    def __init__(self, network):
        self.network = network
        super().__init__(network)
        network.loop = self

    def time(self):
        self.network.now += 1e-8
        return self.network.now

    def _run_once(self):
        # Time passes while the loop is idle, so timers of two cascades have two deadlines.
        if not self._ready:
            self.network.now += 1e-3
        super()._run_once()


def outcomes(source, runs_max):
    """Returns the set of outcomes of a program, or `None` if it has more than `runs_max` runs."""
    namespace = {"asyncio": asyncio}
    exec(source, namespace)
    found = set()
    pending = [[]]
    for _ in range(runs_max):
        if not pending:
            return found
        outcome = run(namespace["main"], pending.pop(), pending)
        if outcome is not None:
            found.add(outcome)
    return None


def run(main, prefix, pending):
    """Makes the run whose choices begin with `prefix`, and adds its other branches to `pending`."""
    taken = []
    results = []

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
        log = []
        await main(network, log)
        results.append(tuple(log))

    network = Network(choose)
    loop = Loop(network)
    try:
        loop.run_until_complete(whole())
    except Deadlock:
        results.append(None)

    # What is left is cancelled, so that nothing is reported when it is collected.
    while tasks := asyncio.all_tasks(loop):
        for task in tasks:
            task.cancel()
        loop.call_soon(loop.stop)
        loop.run_forever()
    loop.close()
    return results[0]
