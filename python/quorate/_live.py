"""One process as live Python objects on an event loop of its own (decision 0082).

Terms:

- An *event* comes from outside: a boot, a request, a message, a timer or an action. As on a real
  loop, it is *polled*: it joins the callbacks at the beginning of the next *turn*. A turn runs the
  callbacks that were ready when it began.
- The *cascade* of an event is all that runs until the loop is *idle* again. A step may *stop* within
  a cascade, and the process then *goes on* by an action. An event that comes before that *overlaps*
  the cascade.
- A callback is *foreign* if it runs the user's code or a library's, and is not merely one by which
  `asyncio` or this file hands on a result.
- A process is *beyond its bounds* once a loop has gone round too often, or the like. A search drops
  such a state and names the bound, whereas a random run goes on.

Nothing here can be copied. `_replay.py` gets a process into a state by repeating its events.
"""

from __future__ import annotations

import ast
import asyncio
import collections
import contextlib
import contextvars
import ctypes
import dataclasses
import functools
import gc
import hashlib
import inspect
import linecache
import math
import os
import random
import sys
import types
import weakref
from collections.abc import Callable, Iterator, Sequence
from typing import Any, NamedTuple, NoReturn

from . import _virtual
from ._api import READS_ME, Protocol, Step
from ._awaitables import Awaitable, running
from ._errors import BUGS, Cancelled, NeedsNumbers, Place, ProtocolError, is_library, is_of_python
from ._event_loop import EventLoop, Task
from ._handlers import Call, Handlers
from ._instants import reading_of, suspend
from ._tasks import INCARNATION, REQUESTS, Origin, Reply, Request, Wait, finish, method_of
from ._timeline import Bound, Timeline

#: The name of the action, and under synchrony of the timer, by which a stopped cascade goes on.
GO_ON = "resume the event loop"

#: The most callbacks of one step. A longer cascade counts as a loop that waits by `sleep(0)`.
CALLBACKS_MAX = 200

#: The most callbacks of each further step of such a loop.
SPINNING_CALLBACKS_MAX = 20

#: What is repeated outside a `while` loop may happen so many times as often as one in it.
REPEATS_PER_ITERATION = 8

#: The most copies of one request that a replayed service gets in a search.
COPIES_MAX = 2

#: The ticks of the engines in a second.
TICKS = 1_000_000

#: Without bounds on delays, a search lets one of these times pass before a reading.
SHORT_WAIT_TICKS = TICKS // 1000
LONG_WAIT_TICKS = 3600 * TICKS

#: Without bounds on delays, each restart sets the clock forward by so much. The clock of each
#: process also starts a little after that of the one before.
RESTART_TICKS = 30 * 86_400 * TICKS
SKEW_TICKS = 7

#: The call that a task serves, and the request on which it works. Its own tasks inherit both.
_origin: contextvars.ContextVar[Origin | None] = contextvars.ContextVar("origin", default=None)
_request: contextvars.ContextVar[Any] = contextvars.ContextVar("request", default=None)

#: The methods of an event loop that would reach the outside.
_OUTSIDE = {
    "uses a real socket": (
        "getaddrinfo getnameinfo create_connection create_server create_unix_connection "
        "create_unix_server create_datagram_endpoint connect_accepted_socket start_tls sendfile "
        "connect_read_pipe connect_write_pipe add_reader add_writer sock_recv sock_recv_into "
        "sock_recvfrom sock_sendall sock_sendto sock_connect sock_accept"
    ),
    "starts a thread": "run_in_executor set_default_executor",
    "starts a subprocess": "subprocess_exec subprocess_shell",
}


class Bounds(NamedTuple):
    """The class attributes `max_iterations`, `max_overlaps` and `max_cancellations`."""

    iterations: int
    overlaps: int
    cancellations: int


class Mark(NamedTuple):
    """What one callback was, and what was possible just before it."""

    is_foreign: bool
    #: Whether a turn began with it, and another event could have joined that turn.
    may_be_overlapped: bool


@dataclasses.dataclass(eq=False)
class _Timer:
    """A timer of the engines. It has all timers of the loop that one event has set for one time."""

    handles: list[asyncio.Handle]
    name: str
    place: Place | None
    #: Its duration, or else its deadline as a `q.Instant`.
    ticks: int
    at: Any = None
    #: The event that has set it, or `None` if it is for `q.sleep` or `q.timeout`, and so alone.
    moment: int | None = None
    #: Whether the engines know of it.
    is_running: bool = False
    #: By how much the engines' timer is longer, so that it fires after those that were set earlier.
    extra_ticks: int = 0
    #: The moment of the `Timeline` at which it was set.
    set_at: int = 0


@dataclasses.dataclass
class _Calls:
    """The calls of one `await`, and their replies so far."""

    awaited: Awaitable
    future: asyncio.Future[Any]
    results: dict[int, Any] = dataclasses.field(default_factory=dict)
    failures: int = 0


class _Resumable(NamedTuple):
    """A wait that ends by an action."""

    resume: Callable[[], Any]
    #: It is possible while this is true.
    condition: Callable[[], Any]
    #: Whether no time passes before it under synchrony.
    is_prompt: bool


@dataclasses.dataclass
class _Handler:
    """A task that runs a handler, a method of a service, or what `q.spawn` has started."""

    name: str
    origin: Origin | None
    #: How often the check may still cancel it, and whether it has.
    cancellations_left: int = 0
    is_cancelled: bool = False
    has_begun: bool = False


@functools.lru_cache(maxsize=256)
def _while_loops(file: str) -> dict[int, int]:
    """Maps each line of a file that is in a `while` loop to the head of the innermost one."""
    try:
        tree = ast.parse("".join(linecache.getlines(file)))
    except (SyntaxError, ValueError):
        return {}

    heads = {}
    # Outer nodes come first, so inner loops replace them.
    for node in ast.walk(tree):
        if isinstance(node, ast.While):
            for line in range(node.lineno, (node.end_lineno or node.lineno) + 1):
                heads[line] = node.lineno
    return heads


def shown(place: Place | None) -> str:
    """Returns a line as "app.py:12". The file of a package is called after that package."""
    if place is None:
        return "an unknown line"
    folder, name = os.path.split(place[0])
    if is_library(place[0]):
        name = f"{os.path.basename(folder)}/{name}"
    return f"{name}:{place[1]}"


def _running_frames() -> Iterator[types.FrameType]:
    """Yields the frames of the running callback that are not Python's or ours, innermost first."""
    frame: types.FrameType | None = sys._getframe(1)
    while frame is not None and frame.f_code is not EventLoop.run_callback.__code__:
        if not is_of_python(frame.f_code.co_filename):
            yield frame
        frame = frame.f_back


def running_place() -> Place | None:
    """Returns the innermost running line of the user's code, or else that of a library."""
    places = [(frame.f_code.co_filename, frame.f_lineno) for frame in _running_frames()]
    own = (place for place in places if not is_library(place[0]))
    return next(own, places[0] if places else None)


def read_engine_clock(step: Step) -> int:
    """Returns the ticks that the engines give for the event of a step, or else suspends it."""
    # `Step.read_clock` would name the running line, and an event has none.
    draw = ("now the event loop", 0, 0)
    if not step.choices:
        suspend(step, draw)
    return reading_of(step.draw(*draw))._quorate_key[1]


class _Loop(EventLoop):
    """The event loop of a `Live`, whose timers are those of the engines."""

    def __init__(self, live: Live) -> None:
        self._live = live
        super().__init__()

    def time(self) -> Any:
        return self._live.seconds(_virtual.MONOTONIC_START)

    def call_later(self, delay: Any, callback: Any, *arguments: Any, context: Any = None) -> Any:  # type: ignore[override]
        # Its deadline is only for `when()`, so this is no reading for which a search tries values.
        self.now = self._live.last_seconds(_virtual.MONOTONIC_START)
        return super().call_later(delay, callback, *arguments, context=context)

    def add_timer(self, handle: asyncio.TimerHandle, delay: Any) -> None:
        self._live.add_timer(handle, float(delay))

    def remove_timer(self, handle: asyncio.TimerHandle) -> None:
        self._live.remove_timer(handle)

    def create_task(self, coroutine: Any, *, name: str | None = None, **options: Any) -> Task:  # type: ignore[override]
        task = super().create_task(coroutine, name=name, **options)
        self._live.note_task(task)
        return task

    def _refuse_control(self, *_: Any, **__: Any) -> NoReturn:
        self._live.refuse(
            "The check runs the event loop, so code cannot start, stop or configure it. Await the "
            "coroutine that your program gives to asyncio.run."
        )

    run_forever = run_until_complete = stop = close = set_task_factory = _refuse_control


def _refusing(what: str) -> Callable[..., NoReturn]:
    return lambda loop, *_, **__: _virtual.refuse_outside(loop._live, what)


for _what, _names in _OUTSIDE.items():
    for _name in _names.split():
        setattr(_Loop, _name, _refusing(_what))


class Live(_virtual.World):
    """A process from its boot, or from a state that is plain data. It is the `tasks` of its steps."""

    def __init__(
        self, handlers: Handlers, me: int, attributes: dict[str, Any], has_booted: bool
    ) -> None:
        self._handlers = handlers
        self._me = me
        self._role = handlers.roles[me]
        self._bounds = Bounds(*handlers.replay_bounds)
        self.step = Step(handlers, "start", me, ())
        #: The number of its boots. A state has it only if the process may restart.
        self.boot: int = attributes.pop(INCARNATION, int(has_booted))
        #: The number of requests that may be made again, and those that the last crash has ended.
        self._accepted, self._interrupted = attributes.pop(REQUESTS, (0, ()))
        self.attributes = attributes
        self.process = handlers.process(attributes, self.step)

        self._loop = _Loop(self)
        #: The callbacks that join the next turn, and the number that are left of this one.
        self._polled: list[asyncio.Handle] = []
        self._left_in_turn = 0
        #: The number of events so far, and of those that have overlapped a cascade.
        self._moment = 0
        self.overlaps = 0
        #: A mark for each callback since the latest event.
        self.marks: list[Mark] = []
        #: Whether the cascade has had more than `CALLBACKS_MAX` callbacks.
        self.is_spinning = False
        #: The effects of the code since the latest event, without the timers of the loop.
        self.effects: list[tuple[Any, ...]] = []

        self._timers: list[_Timer] = []
        #: The names of the timers that the engines have for this loop.
        self._running_timers: set[str] = set()
        #: The calls whose replies are awaited and not yet polled, each with its index in its wait.
        self.calls: dict[tuple[Any, Any], tuple[_Calls, int]] = {}
        self._call_count = 0
        self._resumable: dict[str, _Resumable] = {}
        self._handler_tasks: dict[Task, _Handler] = {}
        #: The tasks that work on a request which would be made again after a crash.
        self._requests: dict[Task, Any] = {}
        self._last_task: Any = None
        self._has_had_request = False
        #: The other tasks that have ended with an exception.
        self._failed: list[Task] = []
        #: Each awaitable that is not yet awaited, and the errors for those that never will be.
        self._unawaited: dict[int, weakref.ref[Awaitable]] = {}
        self._forgotten: list[ProtocolError] = []

        # Real clocks never agree to the microsecond, and some code makes its ids from a reading.
        restarts = self.boot - has_booted
        self._timeline = Timeline(restarts * RESTART_TICKS + me * SKEW_TICKS)
        #: Whether timers and messages keep to durations that the engines follow.
        self._is_timed = handlers.is_synchronous or handlers.has_clocks
        #: Whether each reading is a `float`, and whether the engines give its number.
        self._has_floats = self._role.name in handlers.subject.numeric_roles
        self._has_engine_clock = self._has_floats and handlers.has_clocks
        self._engine_ticks = 0
        #: Whether any time may have passed before the latest event.
        self._is_time_open = False
        #: Whether code has got the number of a time, which later readings must not fall behind.
        self._has_shown_time = False
        # Under synchrony a restart comes at a time that only the engines know.
        if has_booted or (restarts and self._is_timed):
            self._timeline.advance()
        self._id_count = 0
        self._seeded: set[random.Random] = set()

        #: How often each wait and each handler has begun.
        self._counts: collections.Counter[Any] = collections.Counter()
        #: The phrase for the first bound that it has gone beyond.
        self.beyond: str | None = None
        self._is_closed = False
        #: If it is set, it gets the line of each effect, for the listing of a counterexample.
        self.note_line: Callable[[Place | None], None] | None = None

    # What the code asks of its world.

    def seconds(self, start: int) -> Any:
        reading = self.last_seconds(start)
        return float(reading) if self._has_floats else reading

    def last_seconds(self, start: int) -> Any:
        """Returns what the clock shows, without fixing any moment."""
        if self._has_engine_clock:
            return start + self._engine_ticks / TICKS
        return _virtual.Time(self, {self._timeline.now: 1}, start)

    def seconds_at(self, moment: int) -> float:
        self._has_shown_time = True
        earliest, latest = self._timeline.span(moment)
        if earliest == latest:
            return earliest / TICKS

        # A search tries a very short wait, and a very long one.
        ticks = earliest
        is_open = latest - earliest > SHORT_WAIT_TICKS
        if self._is_timed or (is_open and not (self._can_choose() or self._has_floats)):
            self.need_numbers()
        if is_open and self._can_choose():
            longest = int(min(latest - earliest, LONG_WAIT_TICKS))
            between = [longest // divisor for divisor in (2, 10, 100, 1000)]
            waits = (SHORT_WAIT_TICKS, longest)
            ticks += self._pick("any_of", waits, between, "values of the clock")
        self._timeline.fix(moment, ticks)
        return ticks / TICKS

    def _can_choose(self) -> bool:
        """Returns false within a predicate or a condition, which are no steps."""
        return self._loop.is_running() and not self.step.is_in_condition

    def holds(self, bound: Bound) -> bool:
        known = self._timeline.decides(bound)
        if known is not None:
            return known

        # Where delays have bounds, only the engines know which times are possible.
        if self._is_timed or not self._can_choose():
            self.need_numbers()
        holds = bool(self.step.pick("any_of", (True, False)))
        self._timeline.add(bound if holds else bound.negated())
        return holds

    def need_numbers(self) -> NoReturn:
        error = NeedsNumbers("This needs the number of a time.", running_place())
        error.role = self._role.name
        error.is_timed = self._is_timed
        self.step.refusal = self.step.refusal or error
        raise error

    def require_engine_clock(self) -> None:
        """Lets the check start again unless the engines give it a clock with numbers."""
        if not self._has_engine_clock:
            self.need_numbers()

    def choose(self, options: Sequence[Any], others: Sequence[Any] = ()) -> Any:
        return self._pick("choose", options, others, "values of the random number")

    def _pick(self, method: str, options: Sequence[Any], others: Sequence[Any], what: str) -> Any:
        """Draws one of `options`, or goes beyond the bounds and takes one of the `others`."""
        index = self.step.pick(method, range(len(options) + bool(others)))
        if index < len(options):
            return options[index]

        # A second draw would multiply the steps that a search makes only to drop them.
        self.exceed(f"{len(options)} {what} at {shown(running_place())}")
        return others[(self._moment + len(self.step.draws) + self._me) % len(others)]

    def unique_bytes(self, count: int) -> bytes:
        self._id_count += 1
        return hashlib.shake_128(f"{self._me} {self.boot} {self._id_count}".encode()).digest(count)

    def process_id(self) -> int:
        return 1000 * (self._me + 1) + self.boot

    def seeded(self) -> set[random.Random]:
        return self._seeded

    def forget_coroutine(self, coroutine: Any) -> None:
        message = f"{coroutine.__name__} is an async def, and this call of it is never awaited."
        place = running_place() or (coroutine.cr_code.co_filename, coroutine.cr_code.co_firstlineno)
        self._forgotten.append(ProtocolError(f"{message} Write await before it.", place))

    def refuse(self, message: str) -> NoReturn:
        self.step.refuse(message, running_place())

    # The bounds.

    def exceed(self, bound: str) -> None:
        """Notes that the process goes beyond a bound, which is a phrase such as "1 overlap"."""
        # If the engines give the clock, there is no search that could keep to any bound.
        if self.beyond is None and not self._has_engine_clock:
            self.beyond = bound

    def _count(self, what: Any, most: int, noun: str, rest: Callable[[], str]) -> None:
        """Counts one more of something, of which a search admits `most`."""
        self._counts[what] += 1
        if self._counts[what] > most:
            self.exceed(f"{most} {noun}{'' if most == 1 else 's'} {rest()}")

    def _count_wait(self, place: Place | None) -> None:
        """Counts the wait that the running code begins, so that no search follows it for ever."""
        frames = list(_running_frames())
        for frame in frames:
            file = frame.f_code.co_filename
            if frame.f_lineno in _while_loops(file):
                # Each `await` of the loop, on each path to it, is counted for each task.
                path = tuple((frame.f_code, frame.f_lasti) for frame in frames)
                task = asyncio.current_task(self._loop)
                head = (file, _while_loops(file)[frame.f_lineno])
                where = functools.partial("of the loop at {}".format, shown(head))
                self._count((task, path), self._bounds.iterations, "iteration", where)
                break

        # A `for` loop usually ends by itself, and so do tasks that start further tasks.
        most = self._bounds.iterations * REPEATS_PER_ITERATION
        self._count(place, most, "wait", lambda: f"at {shown(place)}")

    def _count_event(self, call: Call, arguments: tuple[Any, ...]) -> None:
        """Counts an event for a handler. Nothing else bounds actions and duplicates."""
        iterations = self._bounds.iterations
        name = call.handler
        if name == "action":
            self._count(arguments[0], iterations, "run", lambda: f"of the action {arguments[0]}")
            return
        if name == "on_message" and type(arguments[1]) is Request:
            name = arguments[1].method
            if self._handlers.has_duplicates:
                self._count(call.arguments, COPIES_MAX, "arrival", lambda: "of one call")
        elif name != "on_input":
            self._count(call.arguments, iterations, "equal event", lambda: f"for {name}")
        self._count(name, iterations * REPEATS_PER_ITERATION, "call", lambda: f"of {name}")

    # The timers.

    def add_timer(self, handle: asyncio.TimerHandle, delay: float) -> None:
        """Keeps a timer of `asyncio`. Those with one deadline fire in the order of creation."""
        if delay <= 0:
            self._polled.append(handle)
            return
        if math.isinf(delay) or self._is_closed:
            return

        # A real timer is never early, and code that reads the clock after it relies on that.
        ticks = max(1, round(min(delay, 1e8) * TICKS)) + self._has_engine_clock
        place = running_place()
        self._count_wait(place)
        for timer in self._timers:
            if (timer.moment, timer.ticks) == (self._moment, ticks):
                timer.handles.append(handle)
                return

        callback = getattr(handle._callback, "__name__", "")  # type: ignore[attr-defined]
        kinds = {"_set_result_unless_cancelled": "sleep", "_on_timeout": "timeout"}
        kind = "timeout" if callback == "_release_waiter" else kinds.get(callback, "timer")
        self._keep(_Timer([handle], self._timer_name(kind, place), place, ticks, None, self._moment))

    def _add_own_timer(self, awaited: Awaitable, callback: Callable[[], Any]) -> Any:
        """Sets the timer of a `q.sleep` or a `q.timeout`. Returns its handle, if it can fire."""
        if not awaited.has_timer or awaited.at == math.inf:
            return None
        if awaited.ms is not None and not awaited.ms >= 0:
            raise ValueError(f"a timer runs between 0 ms and a day, not {awaited.ms} ms")

        handle = asyncio.TimerHandle(0, callback, (), self._loop)
        name = self._timer_name("sleep" if awaited.kind == "sleep" else "timeout", awaited.place)
        ticks = round((awaited.ms or 0) * 1000)
        self._keep(_Timer([handle], name, awaited.place, ticks, awaited.at))
        return handle

    def _keep(self, timer: _Timer) -> None:
        timer.set_at = self._timeline.now
        self._timers.append(timer)
        if self.note_line:
            self.note_line(timer.place)

    def _timer_name(self, kind: str, place: Place | None) -> str:
        """Returns a name for reports, such as "timeout at app.py:12", that no other timer has."""
        taken = {timer.name for timer in self._timers}
        return _free_name(f"{kind} at {shown(place)}" if place else kind, taken)

    def remove_timer(self, handle: asyncio.Handle) -> None:
        """Forgets a timer of the loop."""
        for timer in list(self._timers):
            timer.handles = [other for other in timer.handles if other is not handle]
            if not timer.handles:
                self._timers.remove(timer)

    def publish(self, is_stopped: bool) -> list[tuple[Any, ...]]:
        """Returns the effects that give the engines the timers of the loop, at the end of a step.

        A cascade takes no time, so the timers that it sets are held back until it has ended.
        """
        name_of = self.step.timer_name
        wanted = set()
        effects: list[tuple[Any, ...]] = []
        for timer in self._timers:
            if not timer.is_running and (not is_stopped or self.is_spinning):
                # The engines let a timer overtake an equally long one, which `asyncio` never does.
                equals = [it for it in self._timers if it.is_running and it.ticks == timer.ticks]
                if timer.moment is not None and equals:
                    timer.extra_ticks = 1 + max(it.extra_ticks for it in equals)
                timer.is_running = True
                if timer.at is None or timer.at == -math.inf:
                    ticks = timer.ticks + timer.extra_ticks
                    effects.append(("set_timer", name_of(timer.name), ticks))
                else:
                    effects.append(("set_timer_at", name_of(timer.name), timer.at))
            if timer.is_running:
                wanted.add(timer.name)

        # Under synchrony no time passes before a task goes on. A loop that spins takes time.
        if self._handlers.is_synchronous:
            for name in self.resumable():
                is_prompt = not self.is_spinning if name == GO_ON else self._resumable[name][2]
                if is_prompt:
                    wanted.add(name)
                    effects.append(("set_timer", name_of(name), 0))

        effects += [("cancel_timer", name_of(name)) for name in sorted(self._running_timers - wanted)]
        self._running_timers = wanted
        return effects

    # What the functions of `_awaitables.py` ask of the tasks of a step.

    has_event_loop = True

    @property
    def origin(self) -> Origin | None:
        """The call that the running task serves."""
        return _origin.get()

    @property
    def waits(self) -> dict[str, Wait]:
        """The handlers that have begun and not ended, but for the one that is running."""
        current = asyncio.current_task(self._loop)
        tasks = self._handler_tasks.items()
        return {handler.name: Wait("task", None) for task, handler in tasks if task is not current}

    def method_of(self, process: int, name: str) -> Any:
        """Returns the method that a call names, or raises `AttributeError`."""
        return method_of(self.step, process, name)

    def note_made(self, awaitable: Awaitable) -> None:
        """Notes that something is yet to be awaited. Any task may do that, in any later step."""
        awaitable.runner = self.wait
        awaitable.place = running_place()
        message = "This is never awaited, so it does nothing. Write await before it."
        error = ProtocolError(message, awaitable.place)
        self._unawaited[id(awaitable)] = weakref.ref(
            awaitable, lambda _: self._forgotten.append(error)
        )

    def note_used(self, awaitable: Awaitable) -> bool:
        """Notes that something is awaited. Returns false if it has been before."""
        return self._unawaited.pop(id(awaitable), None) is not None

    def note_task(self, task: Task) -> None:
        """Notes a new task, which works on the same request as the code that has made it."""
        if _request.get() is not None:
            self._requests[task] = _request.get()

    def send_without_reply(self, call: tuple[Any, str, tuple[Any, ...]]) -> None:
        """Sends a call that has no number, so that the service sends no reply."""
        receiver, method, arguments = call
        Protocol.send(self.process, receiver, Request(None, method, arguments))

    def spawn(self, coroutine: Any) -> None:
        """Adds a task that begins in a later step."""
        name = _free_name(getattr(coroutine, "__name__", "task"), self.waits_and_running())
        self._count_wait(running_place())

        async def later() -> None:
            await self._until(name, lambda: True, is_prompt=True)
            await coroutine

        self._handler_tasks[self._loop.create_task(later())] = _Handler(name, None)

    def waits_and_running(self) -> set[str]:
        """Returns the names of all handlers that have begun and not ended."""
        return {handler.name for handler in self._handler_tasks.values()}

    async def wait(self, awaited: Awaitable) -> Any:
        """Does what an `Awaitable` describes, with the meaning that it has in a compiled handler."""
        kind = awaited.kind
        if kind == "tasks":
            return await asyncio.gather(*awaited.coroutine)
        if kind == "coroutine":
            return await self._within_timeout(awaited)
        if kind == "pause":
            self._count_wait(awaited.place)
            return await self._until(self._name_of_wait(), lambda: True, is_prompt=False)

        future = self._loop.create_future()
        if kind == "until" and self._holds(awaited):
            return None
        if kind in ("gather", "quorum") and awaited.needed == 0:
            self._send_calls(awaited, None)
            return {} if kind == "quorum" else []

        def expire() -> None:
            if future.done():
                return
            if kind == "sleep":
                future.set_result(None)
            else:
                future.set_exception(TimeoutError())

        self._count_wait(awaited.place)
        numbers = self._send_calls(awaited, _Calls(awaited, future))
        timer = self._add_own_timer(awaited, expire)
        try:
            if kind == "until":
                holds = functools.partial(self._holds, awaited)
                return await self._until(self._name_of_wait(), holds, True, future)
            return await future
        finally:
            for number in numbers:
                self.calls.pop(number, None)
            if timer:
                timer.cancel()

    def _name_of_wait(self) -> str:
        """Returns the name of the running handler, or else a name for the running task."""
        task: Any = asyncio.current_task(self._loop)
        handler = self._handler_tasks.get(task)
        return handler.name if handler else getattr(task.get_coro(), "__name__", "task")

    async def _until(
        self, name: str, condition: Callable[[], Any], is_prompt: bool, future: Any = None
    ) -> None:
        """Waits for an action that is possible while `condition` holds, or else for `future`."""
        future = future or self._loop.create_future()
        action = _free_name(f"resume {name}", self._resumable)
        context = contextvars.copy_context()
        resumable = _Resumable(
            lambda: future.done() or future.set_result(None),
            lambda: context.run(condition),
            is_prompt,
        )
        self._resumable[action] = resumable
        try:
            await future
        finally:
            if self._resumable.get(action) is resumable:
                del self._resumable[action]

        # An event that has overlapped the action may have made the condition false again.
        if not condition():
            await self._until(name, condition, is_prompt)

    def _holds(self, awaited: Any) -> bool:
        """Evaluates a condition. That may happen any number of times, so it must have no effect."""
        step = self.step
        before = len(step.effects), len(step.draws)
        step.is_in_condition = True
        try:
            holds = bool(awaited.condition())
        finally:
            step.is_in_condition = False
        if (len(step.effects), len(step.draws)) != before:
            step.refuse("A condition may only read, not change, send or choose.", awaited.place)
        return holds

    async def _within_timeout(self, awaited: Awaitable) -> Any:
        """Runs a coroutine in the running task, and cancels that task if the timer fires."""
        task: Any = asyncio.current_task(self._loop)
        # Its address tells this cancellation from that of a timeout around it. Python 3.10 has no
        # `asyncio.timeout`, which would do the same by counting.
        token = object()
        has_expired = False

        def expire() -> None:
            nonlocal has_expired
            has_expired = True
            task.cancel(token)

        self._count_wait(awaited.place)
        timer = self._add_own_timer(awaited, expire)
        try:
            return await awaited.coroutine
        except asyncio.CancelledError as error:
            is_alone = getattr(task, "cancelling", lambda: 1)() == 1
            if has_expired and is_alone and error.args in ((), (token,)):
                raise TimeoutError from None
            raise
        finally:
            if has_expired and hasattr(task, "uncancel"):
                task.uncancel()
            if timer:
                timer.cancel()

    def _send_calls(self, awaited: Awaitable, waiting: _Calls | None) -> list[tuple[Any, Any]]:
        """Sends the calls of an awaitable, if it has any. Returns each receiver with its number."""
        numbers = []
        for index, (to, method, arguments) in enumerate(awaited.calls):
            self._call_count += 1
            number = (self.boot, self._call_count)
            request = self.step.message(Request(number, method, arguments), awaited.place, to)
            self.step.effects.append(("send", to, request))
            self.step.new_calls.append((to, number))
            numbers.append((to, number))
            if waiting:
                self.calls[to, number] = (waiting, index)
            if self.note_line:
                self.note_line(awaited.place)
        return numbers

    def _receive(self, waiting: _Calls, index: int, reply: Reply) -> None:
        """Gives a reply to its wait, and ends that if it has enough results or too many errors."""
        awaited = waiting.awaited
        if waiting.future.done():
            return
        if reply.error is not None:
            waiting.failures += 1
            if len(awaited.calls) - waiting.failures < awaited.needed:
                waiting.future.set_exception(reply.error)
            return

        waiting.results[index] = reply.result
        if len(waiting.results) < awaited.needed:
            return
        results = sorted(waiting.results.items(), key=lambda pair: pair[0])
        if awaited.kind == "quorum":
            waiting.future.set_result({awaited.calls[at][0]: result for at, result in results})
        elif awaited.kind == "gather":
            waiting.future.set_result([result for _, result in results])
        else:
            waiting.future.set_result(reply.result)

    # The events.

    def resumable(self) -> list[str]:
        """Returns the names of the fair actions that are possible now."""
        names = [name for name, wait in self._resumable.items() if wait.condition()]
        return names if self.is_idle() else [*names, GO_ON]

    def cancellable(self) -> dict[str, Task]:
        """Returns the tasks that the check may cancel now, by the names of those actions."""
        tasks = {}
        for task, handler in self._handler_tasks.items():
            if handler.cancellations_left and handler.has_begun:
                tasks[f"cancel {handler.name}"] = task
        return tasks

    def is_idle(self) -> bool:
        """Returns true if no callback is ready or polled."""
        return not (self._loop.ready or self._polled)

    def use_step(self, step: Step) -> None:
        """Lets `step` record all that the code does from now on."""
        self.step = step
        step.tasks = self
        step.reads |= READS_ME
        object.__setattr__(self.process, "_quorate", step)

    def poll(self, call: Call) -> None:
        """Lets an event join the next turn. It must be called within `activated`."""
        arguments = self._handlers.codec.thaw(call.arguments)
        if call.arguments.has_instants():
            self.require_engine_clock()

        # The code that spins is waiting for this event, so that is no overlap worth a bound.
        is_overlap = not self.is_idle()
        if is_overlap and not self.is_spinning:
            self.overlaps += 1
            if self.overlaps > self._bounds.overlaps:
                self.exceed(self.bound_on_overlaps())

        self._moment += 1
        self.marks = []
        self.effects = []
        self._is_time_open = not is_overlap or self.is_spinning
        if call.handler == "start":
            self._boot()
        if not self._poll_own_event(call, arguments):
            self._count_event(call, arguments)
            self._add_polled(self._begin, call, arguments)

        if self._is_time_open:
            self._timeline.advance()
        if self._has_engine_clock:
            self._engine_ticks = read_engine_clock(self.step)

    def bound_on_overlaps(self) -> str:
        """Returns the phrase for the bound on overlaps."""
        most = self._bounds.overlaps
        return f"{most} event{'' if most == 1 else 's'} while an event loop is busy"

    def may_overlap_again(self) -> bool:
        """Returns true if a search admits one more overlap."""
        return self.overlaps < self._bounds.overlaps

    def _add_polled(self, callback: Callable[..., Any], *arguments: Any) -> None:
        """Polls a callback, in a context that nothing outside this process has touched."""
        context = contextvars.Context()
        context.run(running.set, self)
        self._polled.append(asyncio.Handle(callback, arguments, self._loop, context))

    def _boot(self) -> None:
        """Counts the boot, and lets each request that the crash has ended be made again."""
        self._is_time_open = False
        self.boot += 1
        for request in self._interrupted:
            call = Call("on_input", self._me, 0, *[self._handlers.codec.freeze(())] * 2, ())
            resume = functools.partial(self._repeat_request, call, request)
            action = _free_name("resume on_input", self._resumable)
            self._resumable[action] = _Resumable(resume, lambda: True, False)

    def _repeat_request(self, call: Call, request: tuple[Any, ...]) -> None:
        self._interrupted = tuple(other for other in self._interrupted if other != request)
        _request.set(request)
        self._start_task("on_input", self._handlers.call_handler(call, self.process, request[0]))

    def open_requests(self) -> tuple[int, tuple[Any, ...]] | None:
        """Returns the value of the durable attribute `REQUESTS`, if it has one."""
        if not self._accepted:
            return None
        requests = list(self._interrupted)
        for request in self._requests.values():
            if request not in requests:
                requests.append(request)
        return self._accepted, tuple(sorted(requests))

    def _poll_own_event(self, call: Call, arguments: tuple[Any, ...]) -> bool:
        """Polls an event that is meant for a wait. Returns false if it is meant for a handler."""
        if call.handler == "on_message" and type(arguments[1]) is Reply:
            sender, reply = arguments
            self._add_polled(self._receive, *self.calls.pop((sender, reply.number)), reply)
            return True
        if call.handler not in ("on_timer", "action") or type(arguments[0]) is not str:
            return False

        [name] = arguments
        if name in self._resumable:
            self._is_time_open &= not self._resumable[name].is_prompt
            self._add_polled(self._resumable.pop(name).resume)
            return True

        task = self.cancellable().get(name)
        if task is not None:
            self._handler_tasks[task].cancellations_left -= 1
            self._handler_tasks[task].is_cancelled = True
            self._add_polled(task.cancel)
            return True

        for timer in self._timers:
            if call.handler == "on_timer" and timer.name == name and timer.is_running:
                self._timers.remove(timer)
                self._running_timers.discard(name)
                self._is_time_open = False
                self._timeline.advance()
                if timer.at is None:
                    self._timeline.add(Bound(timer.set_at, self._timeline.now, -timer.ticks - 1))
                self._polled += timer.handles
                return True
        return False

    def _begin(self, call: Call, arguments: tuple[Any, ...]) -> None:
        """Calls the handler of an event, or the method of a call. A coroutine becomes a task."""
        if call.handler == "on_message" and type(arguments[1]) is Request:
            caller, request = arguments
            _origin.set(Origin(caller, request.number, request.method))
            try:
                result = self._role.serve(self.process, request.method, request.arguments)
            except BaseException as error:
                finish(self.process, self.origin, None, error)
                return
            if not self._start_task(request.method, result):
                finish(self.process, self.origin, result, None)
            return

        if call.handler == "on_input":
            self._has_had_request = True
            if self._handlers.repeats_requests(self._me):
                # The engines repeat a request whose first step a crash has cut short. If that step
                # has stored the request, `_boot` has taken care of it already.
                if self._accepted >= self._handlers.repeatable_requests:
                    return
                self._accepted += 1
                _request.set((arguments, self._accepted))

        name = arguments[0] if call.handler == "action" else call.handler
        result = self._handlers.call_handler(call, self.process, arguments)
        self._start_task(name, result, is_action=call.handler == "action")

    def _start_task(self, name: str, result: Any, is_action: bool = False) -> bool:
        """Starts a task if a handler has returned something to await. Returns true if it has."""
        if not inspect.isawaitable(result):
            return False

        async def awaiting() -> Any:
            return await result

        is_request = name == "on_input" or is_action
        task = self._loop.create_task(result if inspect.iscoroutine(result) else awaiting())
        self._handler_tasks[task] = _Handler(
            _free_name(name, self.waits_and_running()),
            self.origin,
            cancellations_left=self._bounds.cancellations if is_request else 0,
        )
        # The handler has only made its coroutine, so none of its code has run in this callback.
        self.marks[-1] = self.marks[-1]._replace(is_foreign=not inspect.iscoroutine(result))
        return True

    # The callbacks.

    @contextlib.contextmanager
    def activated(self) -> Iterator[None]:
        """Makes this the running loop and the world of its thread."""
        outer_loop = asyncio._get_running_loop()
        outer_hooks = sys.get_asyncgen_hooks()
        # The collector could run finalisers of any object at any time, which no replay repeats.
        was_collecting = gc.isenabled()
        gc.disable()
        asyncio._set_running_loop(self._loop)
        sys.set_asyncgen_hooks(finalizer=self._close_generator)
        outer_world = _virtual.enter(self)
        try:
            yield
        finally:
            _virtual.enter(outer_world)
            sys.set_asyncgen_hooks(*outer_hooks)
            asyncio._set_running_loop(outer_loop)
            if was_collecting:
                gc.enable()

    def _close_generator(self, generator: Any) -> None:
        """Runs the `finally` blocks of an abandoned async generator, as the standard loop does."""
        if self._loop.is_running():
            self._loop.create_task(generator.aclose())

    def run_callback(self) -> None:
        """Runs the next callback, and raises an exception that it has left uncaught."""
        loop = self._loop
        may_be_overlapped = self._left_in_turn == 0 and self._expects_event()
        if self._left_in_turn == 0:
            loop.ready.extend(self._polled)
            self._polled.clear()
            self._left_in_turn = len(loop.ready)
        self._left_in_turn -= 1

        callback = loop.ready[0]._callback  # type: ignore[attr-defined]
        task: Any = getattr(callback, "__self__", None)
        is_step = isinstance(task, asyncio.Task) and getattr(callback, "__name__", "") != "cancel"
        self.marks.append(Mark(self._is_foreign(callback, is_step), may_be_overlapped))
        if is_step:
            self._last_task = task
            if task in self._handler_tasks:
                self._handler_tasks[task].has_begun = True

        effect_count = len(self.step.effects)
        loop.run_callback()
        if self.step.refusal:
            raise self.step.refusal
        if loop.errors:
            raise loop.errors[0]

        # A task that is cancelled before it has begun drops its arguments, which is no mistake.
        has_failed = is_step and task.done() and (task.cancelled() or task._exception is not None)
        if self._forgotten and not has_failed:
            raise self._forgotten[0]
        self._forgotten.clear()

        if is_step and task.done():
            self._end_task(task)
        self.effects += self.step.effects[effect_count:]
        if self.is_idle():
            self.is_spinning = False
            self._raise_unretrieved()

    def _is_foreign(self, callback: Any, is_step: bool) -> bool:
        if callback is None:
            return False
        if is_step:
            return type(callback.__self__.get_coro()) is not Awaitable
        if getattr(callback, "__func__", None) is Live._begin:
            return True
        if isinstance(getattr(callback, "__self__", None), asyncio.Future):
            return False
        module = getattr(callback, "__module__", None) or ""
        return not module.startswith("asyncio.") and module != __name__

    def _expects_event(self) -> bool:
        """Returns false only if no further event can come before the cascade has ended."""
        role = self._role
        if role.actions or not role.takes_only_replies or hasattr(role.cls, "on_timer"):
            return True

        is_request_polled = any(self._is_request(handle) for handle in self._polled)
        has_had_request = self._has_had_request or is_request_polled
        if role.has_inputs and (self._handlers.has_many_requests or not has_had_request):
            return True
        has_timer = any(timer.is_running for timer in self._timers)
        return bool(self.calls or has_timer or self._resumable or self.cancellable())

    def _is_request(self, handle: Any) -> bool:
        return handle._callback == self._begin and handle._args[0].handler == "on_input"

    def _end_task(self, task: Any) -> None:
        """Takes the result of a task that has just ended."""
        self._loop.tasks.pop(task, None)
        self._requests.pop(task, None)
        handler = self._handler_tasks.pop(task, None)
        if handler is None:
            error = None if task.cancelled() else task._exception
            if isinstance(error, ProtocolError | Cancelled):
                raise error
            if error is not None:
                self._failed.append(task)
            return

        if task.cancelled() and handler.is_cancelled:
            return
        try:
            result = task.result()
        except BaseException as error:
            finish(self.process, handler.origin, None, error)
        else:
            finish(self.process, handler.origin, result, None)

    def _raise_unretrieved(self) -> None:
        """Raises the exception of a task if it is a bug, or if nothing is left that could ask."""
        self._failed = [task for task in self._failed if task._log_traceback]
        may_be_asked = self._expects_event() and (self._loop.tasks or self._timers)
        for task in self._failed:
            error: Any = task._exception
            if isinstance(error, BUGS) or not (may_be_asked or self._timers):
                raise error

    def is_pending(self, error: BaseException) -> bool:
        """Returns true if an exception is still on its way, as during a `finally` that waits."""
        if any(task._exception is error for task in self._failed):
            return True

        # The exception may be in a variable, or in a list or a group of exceptions in one.
        things: list[Any] = [task.get_coro() for task in self._loop.tasks]
        seen = set()
        kinds = (types.CoroutineType, types.AsyncGeneratorType, types.GeneratorType, BaseException)
        for thing in things:
            if thing is error:
                return True
            cls = type(thing)
            is_container = issubclass(cls, (*kinds, list, tuple))
            is_of_asyncio = cls.__module__.startswith("asyncio.") or "async_generator" in str(cls)
            if id(thing) not in seen and (is_container or is_of_asyncio):
                seen.add(id(thing))
                things += gc.get_referents(thing)
        return False

    def spin(self) -> None:
        """Notes that a cascade has had as many callbacks as one step may, and has not ended."""
        self.is_spinning = True
        self._counts["spin"] += 1
        if self._counts["spin"] > self._bounds.iterations:
            self.exceed(self.bound_on_spinning())

    def bound_on_spinning(self) -> str:
        """Returns the phrase for the bounds on a cascade that does not end."""
        return f"{self._bounds.iterations} interruptions of the busy loop at {shown(self.last_place())}"

    def last_place(self) -> Place | None:
        """Returns the line at which the task that has run last is waiting, if one is."""
        place = None
        coroutine = self._last_task.get_coro() if self._last_task else None
        while inspect.iscoroutine(coroutine) and coroutine.cr_frame is not None:
            if not is_of_python(coroutine.cr_code.co_filename):
                place = (coroutine.cr_code.co_filename, coroutine.cr_frame.f_lineno)
            coroutine = coroutine.cr_await
        return place

    def summary(self) -> tuple[Any, ...]:
        """Returns what it waits for, as plain data. A repetition of its events must give the same."""
        timers = tuple((timer.name, timer.ticks) for timer in self._timers)
        return timers, tuple(self.calls), len(self._loop.tasks), len(self.marks), self.is_idle()

    def has_only_attributes(self) -> bool:
        """Returns true if nothing but its attributes can matter to what the process does next."""
        is_waiting = self._loop.tasks or self._timers or self._resumable or self._failed
        has_counters = self._id_count or self._has_shown_time or self._seeded
        # A duplicate of an old reply could be taken for the reply to a new call of its number.
        has_old_calls = self._call_count and self._handlers.has_duplicates
        is_special = self.beyond or self._loop.get_exception_handler()
        return self.is_idle() and not (is_waiting or has_counters or has_old_calls or is_special)

    def close(self) -> None:
        """Cancels all tasks, so that no `finally` block runs later within a step of another."""
        self._is_closed = True
        loop = self._loop
        self.use_step(Step(self._handlers, "start", self._me, ()))
        self._polled.clear()

        with self.activated():
            # Each `await` in a `finally` block needs one more cancellation.
            for _ in range(20):
                for task in list(loop.tasks):
                    if task.done():
                        del loop.tasks[task]
                    task._log_traceback = False
                    task.cancel()
                if not loop.tasks:
                    break
                for _ in range(CALLBACKS_MAX):
                    if not loop.ready:
                        break
                    with contextlib.suppress(SystemExit, KeyboardInterrupt):
                        loop.run_callback()
            self._unawaited.clear()

        # A task that swallows every cancellation would also outlast its finaliser.
        if loop.tasks:
            ctypes.pythonapi.Py_IncRef(ctypes.py_object(self))


def _free_name(name: str, taken: Any) -> str:
    """Returns the first of "name", "name 2", "name 3", ... that is not taken."""
    free = name
    number = 1
    while free in taken:
        number += 1
        free = f"{name} {number}"
    return free
