"""What a handler can wait for: remote calls, quorums of calls, conditions and time.

An `Awaitable` only describes a wait. When a handler awaits it, the `Scheduler` of the running step
sends its calls, sets its timer and suspends the handler. On an event loop, an awaitable is also a
coroutine, which `asyncio.gather` and `asyncio.create_task` accept.

An awaitable must be used exactly once. A forgotten `await` would leave
a call unsent, and a design that does nothing looks safe. So the class is *refused* with a
`ProtocolError` then.
"""

from __future__ import annotations

import contextvars
import dataclasses
import inspect
import typing
from collections.abc import Callable, Coroutine, Generator, Iterable, Mapping
from typing import Any, NamedTuple, NoReturn

from quorate._api.instants import Duration, Instant, timer_deadline, timer_ms
from quorate._api.remote_calls import Origin, Wait
from quorate._errors import NeedsReplay, ProtocolError
from quorate._source.places import Place, caller


class Scheduler(typing.Protocol):
    """What runs the tasks of one process. Each executor has its own."""

    #: Whether anything that `asyncio` can await can be a task.
    has_event_loop: bool

    @property
    def origin(self) -> Origin | None:
        """The call that the running task serves."""

    @property
    def waits(self) -> Mapping[str, Wait]:
        """The handlers that have begun and not ended, but for the one that is running."""

    def refuse(self, message: str, place: Place | None, kind: type[ProtocolError]) -> NoReturn:
        """Refuses the class, even if the handler catches the exception."""

    def method_of(self, process: int, name: str) -> Callable[..., Any] | None:
        """Returns the method that a call names if it is known, or raises `AttributeError`."""

    def note_made(self, awaitable: Awaitable) -> None:
        """Notes that something is yet to be awaited."""

    def note_used(self, awaitable: Awaitable) -> bool:
        """Notes that something is awaited. Returns false if it has been before."""

    def spawn(self, coroutine: object) -> None:
        """Adds a task that begins in a later step."""

    def send_without_reply(self, call: ServiceCall) -> None:
        """Sends a call that has no number, so that the service sends no reply."""

    def require_engine_clock(self) -> None:
        """Lets the check start again unless the step can take an instant from the engines."""

    def need_numbers(self) -> NoReturn:
        """Lets the check start again, because a time must be a `float`, as in a message."""


#: The receiver, the method and the arguments of a call.
ServiceCall = tuple[int, str, tuple[Any, ...]]

#: The scheduler of the step that is running, if its handlers may wait.
running: contextvars.ContextVar[Scheduler | None] = contextvars.ContextVar("running", default=None)


def _tasks(what: str) -> Scheduler:
    """Returns the tasks of the running step. `what` names the caller in the error if none runs."""
    tasks = running.get()
    if tasks is None:
        raise ProtocolError(f"{what} can be used only in a handler of a q.Protocol.", caller())
    return tasks


def _refuse(message: str, kind: type[ProtocolError] = ProtocolError) -> NoReturn:
    """Refuses the class. Within a step, that holds even if the handler catches the exception."""
    tasks = running.get()
    if tasks is not None:
        tasks.refuse(message, None, kind)
    raise kind(message, caller())


class Keyword(NamedTuple):
    """An argument of a call that cannot be given by position."""

    name: str
    value: Any


# `tree.rs` knows this class by its name.
Keyword.__name__ = "(keyword)"


def split_arguments(arguments: tuple[Any, ...]) -> tuple[list[Any], dict[str, Any]]:
    """Returns the positional arguments of a call, and those that are given by name."""
    positional = [argument for argument in arguments if type(argument) is not Keyword]
    return positional, dict(argument for argument in arguments if type(argument) is Keyword)


@dataclasses.dataclass(eq=False)
class Awaitable:
    """One thing to wait for. Nothing happens until it is awaited."""

    #: One of "call", "gather", "quorum", "until", "sleep", "pause", "coroutine" and "tasks".
    kind: str
    calls: tuple[ServiceCall, ...] = ()
    #: The number of replies that end the wait.
    needed: int = 0
    condition: Callable[[], Any] | None = None
    #: The duration of a sleep, or the time after which any other wait raises `TimeoutError`.
    ms: float | None = None
    #: The line of the user's code that has made it.
    place: Place | None = None
    #: The call of an `async def` that runs under a timeout. It has not begun. For "tasks", it is
    #: all that a `q.gather` runs.
    coroutine: Any = None
    #: The deadline, if it has one in place of `ms`.
    at: Instant | float | None = None
    #: In a replay: the `async def` that does the waiting, and its coroutine once that has begun.
    runner: Any = None
    _running: Any = None

    @property
    def has_timer(self) -> bool:
        """Whether it has a duration or a deadline."""
        return self.ms is not None or self.at is not None

    def made(self) -> Awaitable:
        """Notes the line that has made this, and that it is yet to be awaited."""
        # `finally` blocks also run when a coroutine is closed, which is outside of any step.
        if running.get() is None:
            discard(self)

        self.place = caller()
        _tasks("await").note_made(self)
        return self

    def __await__(self) -> Generator[Any, Any, Any]:
        if self.runner is None:
            return (yield self)
        return (yield from self.runner(self.use()).__await__())

    def _coroutine(self) -> Any:
        """Returns the coroutine for which this stands in a task of `asyncio`."""
        if self.runner is None:
            _refuse("Only a handler can await this.", NeedsReplay)
        if self._running is None:
            self._running = self.runner(self.use())
        return self._running

    def send(self, value: object) -> Any:
        """With `throw` and `close`, this makes it a `collections.abc.Coroutine`."""
        return self._coroutine().send(value)

    def throw(self, *error: object) -> Any:
        """Raises an exception at its wait, as the cancellation of its task does."""
        return self._coroutine().throw(*error)

    def close(self) -> None:
        """Ends it, or says that it will never be awaited."""
        self._coroutine().close()

    def __bool__(self) -> NoReturn:
        _refuse("This has no result yet. Write await before it.")

    def use(self) -> Awaitable:
        """Notes that this is awaited, or has become a part of something else."""
        tasks = self.runner.__self__ if self.runner else _tasks("await")
        if not tasks.note_used(self):
            _refuse("This is awaited twice. Make the call again, or keep its result.")
        return self


def remote_method(process: Any, name: str) -> Callable[..., Awaitable]:
    """Returns the method `name` of the service at `process`, or raises `AttributeError`."""
    # Python's library probes objects for names such as `__deepcopy__`. Those are never calls.
    tasks = running.get()
    if tasks is None or name.startswith("_"):
        raise AttributeError(f"'Process' object has no attribute {name!r}")
    method = tasks.method_of(process, name)

    def call(*arguments: Any, **keywords: object) -> Awaitable:
        # An object that is served may have a method whose parameters Python cannot tell.
        if method is not None:
            try:
                # `None` stands for the service's `self`.
                bound = inspect.signature(method).bind(None, *arguments, **keywords)
            except TypeError as error:
                # An `except Exception` that is meant for the service's errors would hide this one.
                _refuse(f"This call does not fit the parameters of {name}: {error}.")
            # Equal calls are one message, however their arguments are given.
            arguments, keywords = bound.args[1:], bound.kwargs

        named = [Keyword(*item) for item in keywords.items()]
        return Awaitable("call", ((process, name, (*arguments, *named)),), needed=1).made()

    return call


def _is_call(thing: object) -> bool:
    """Returns true for a single call of a service, without a timeout."""
    return isinstance(thing, Awaitable) and thing.kind == "call" and not thing.has_timer


def _has_event_loop() -> bool:
    tasks = running.get()
    return tasks is not None and tasks.has_event_loop


async def _awaiting(awaited: Any) -> Any:
    return await awaited


def _calls(
    function: str, given: Iterable[Any], refusal: type[ProtocolError] = ProtocolError
) -> tuple[ServiceCall, ...]:
    """Uses up awaitables that must be single calls without a timeout, and returns those calls."""
    calls: list[ServiceCall] = []
    for awaitable in given:
        if not _is_call(awaitable):
            kind = refusal if inspect.isawaitable(awaitable) else ProtocolError
            discard(awaitable)
            _refuse(f"q.{function} takes calls of services, such as self.store.get(key).", kind)
        calls += awaitable.use().calls
    return tuple(calls)


def discard(thing: object) -> None:
    """Closes a coroutine that will never run, so that Python does not also warn about it."""
    if isinstance(thing, Awaitable):
        thing = thing.coroutine
    if inspect.iscoroutine(thing):
        thing.close()


def gather(*calls: object) -> Awaitable:
    """Makes several calls at once. Awaiting it returns the list of their results, in this order.

    For example, `a, b = await q.gather(self.store.get("a"), self.store.get("b"))`. The first
    exception of a call is raised at once. Anything else that can be awaited runs as a task, as in
    `asyncio.gather`. Raises `ProtocolError` for an argument that cannot be awaited.
    """
    if _has_event_loop() and all(map(inspect.isawaitable, calls)) and not all(map(_is_call, calls)):
        return Awaitable("tasks", coroutine=calls).made()
    return Awaitable("gather", _calls("gather", calls, NeedsReplay), len(calls)).made()


def quorum(calls: Iterable[Awaitable], size: int | None = None) -> Awaitable:
    """Calls several processes at once, and waits for `size` replies, by default a majority.

    Awaiting it returns a dict from each process that has replied to its result. The other calls
    may still be executed, and their replies are ignored. A call that raises an exception does not
    count as a reply. If too few calls are then left to reach `size`, that exception is raised.

    For example, `replies = await q.quorum(replica.read() for replica in self.replicas)`. Raises
    `ProtocolError` if two calls go to one process, and `ValueError` if `size` cannot be reached.
    """
    listed = _calls("quorum", calls)
    if size is None:
        size = len(listed) // 2 + 1
    if len({to for to, _, _ in listed}) < len(listed):
        _refuse("The calls of a quorum must go to different processes. Use q.gather.")
    if not isinstance(size, int) or not 0 <= size <= len(listed):
        raise ValueError(f"{len(listed)} calls cannot give a quorum of {size!r}")
    return Awaitable("quorum", listed, size).made()


def until(condition: Callable[[], Any]) -> Awaitable:
    """Waits until `condition()` is true, as in `await q.until(lambda: self.queue)`.

    If it is true at once, the handler does not wait. Otherwise it goes on in a later step in which
    the condition holds. That step is weakly fair: it is taken if the condition stays true. In a
    synchronous network, and with clocks, that step follows without any delay.

    The condition may only read. If it changes, sends or chooses anything, the class is refused.
    """
    if not callable(condition):
        _refuse("q.until takes a function, as in q.until(lambda: self.is_ready).")
    return Awaitable("until", condition=condition).made()


def sleep(ms: Duration = 0, *, until: Instant | float | None = None) -> Awaitable:
    """Waits for a timer of `ms` milliseconds, as in `await q.sleep(100)`.

    With 0 it sets no timer, and only lets other steps come first. With `until`, it waits until the
    clock shows that instant, as in `await q.sleep(until=start + 100)`.
    """
    number = timer_ms(ms)
    if until is not None:
        if number:
            _refuse("q.sleep takes either a duration ms or a deadline until.")
        return Awaitable("sleep", at=timer_deadline(until)).made()
    if not number:
        return Awaitable("pause").made()
    return Awaitable("sleep", ms=number).made()


def timeout(
    awaited: Awaitable | Coroutine[Any, Any, Any],
    ms: Duration | None = None,
    *,
    at: Instant | float | None = None,
) -> Awaitable:
    """Waits for a call, a quorum or a condition, or raises `TimeoutError` after `ms` milliseconds.

    For example, `await q.timeout(self.store.put("k", 1), ms=50)`. The outcome of a call that has
    timed out is unknown: it may have been executed, it may be executed later, and on lossy links
    it may never be. With `at` in place of `ms`, it times out when the clock shows that instant.

    It also takes a call of your own `async def`, as in `await q.timeout(self.renew(), ms=100)`.
    As with `asyncio.timeout`, a single timer then covers the whole function. If it fires, the
    current wait raises `asyncio.CancelledError`, which becomes `TimeoutError` when it leaves the
    function.

    Raises `ProtocolError` for something that cannot be awaited.
    """
    is_simple = isinstance(awaited, Awaitable) and not awaited.has_timer
    if isinstance(awaited, Awaitable) and awaited.kind in ("pause", "tasks"):
        is_simple = False
    if not is_simple and not inspect.iscoroutine(awaited):
        can_wait = inspect.isawaitable(awaited)
        if not (can_wait and _has_event_loop()):
            discard(awaited)
            message = "q.timeout takes something to await, such as the call of a service."
            _refuse(message, NeedsReplay if can_wait else ProtocolError)
        awaited = _awaiting(awaited)
    if inspect.iscoroutine(awaited):
        awaited = Awaitable("coroutine", coroutine=awaited).made()

    assert isinstance(awaited, Awaitable)
    if (ms is None) == (at is None):
        _refuse("q.timeout takes either a duration ms or a deadline at.")
    deadline = None if at is None else timer_deadline(at)
    return dataclasses.replace(awaited.use(), ms=timer_ms(ms), at=deadline).made()


def spawn(started: object) -> None:
    """Starts something, and does not wait for it.

    A call of a service is sent, and gets no reply. A call of one's own `async def` begins in a
    later step, and runs beside the other handlers. In a synchronous network, and with clocks, that
    step follows without any delay.

    For example, `q.spawn(self.renew_lease())`. What cannot be awaited raises `ProtocolError`.
    """
    is_task = _has_event_loop() and inspect.isawaitable(started) and not _is_call(started)
    if is_task or inspect.iscoroutine(started):
        _tasks("q.spawn").spawn(started)
    else:
        _tasks("q.spawn").send_without_reply(*_calls("spawn", [started], NeedsReplay))
