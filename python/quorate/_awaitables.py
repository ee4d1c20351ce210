"""What a handler can wait for: calls, quorums of calls, conditions and time."""

from __future__ import annotations

import contextvars
import dataclasses
import inspect
from collections.abc import Callable, Generator, Iterable
from typing import Any, NoReturn

from ._errors import Place, ProtocolError, caller

#: The `Tasks` of `_tasks.py` of the step that is running, if its protocol has any.
running: contextvars.ContextVar[Any] = contextvars.ContextVar("running", default=None)


def _tasks(what: str) -> Any:
    if (tasks := running.get()) is None:
        raise ProtocolError(f"{what} can be used only in a handler of a q.Protocol.", caller())
    return tasks


def _refuse(message: str) -> NoReturn:
    if (tasks := running.get()) is not None:
        tasks.step.refuse(message)
    raise ProtocolError(message, caller())


@dataclasses.dataclass(eq=False)
class Awaitable:
    """One thing to wait for. Nothing happens until it is awaited."""

    #: One of "call", "gather", "quorum", "until", "sleep" and "pause".
    kind: str
    #: The receiver, the method and the arguments of each call.
    calls: tuple[tuple[Any, str, tuple[Any, ...]], ...] = ()
    #: The number of replies that end the wait.
    needed: int = 0
    condition: Callable[[], Any] | None = None
    #: The duration of a sleep, or the time after which any other wait raises `TimeoutError`.
    ms: float | None = None
    place: Place | None = None

    def made(self) -> Awaitable:
        """Notes the line that has made this, and that it is yet to be awaited."""
        self.place = caller()
        _tasks("await").unawaited.append(self)
        return self

    def __await__(self) -> Generator[Awaitable, Any, Any]:
        return (yield self)

    def __bool__(self) -> NoReturn:
        _refuse("This has no result yet. Write await before it.")

    def use(self) -> Awaitable:
        """Notes that this is awaited, or has become a part of something else."""
        unawaited = _tasks("await").unawaited
        if self not in unawaited:
            _refuse("This is awaited twice. Make the call again, or keep its result.")
        unawaited.remove(self)
        return self


def remote_method(process: Any, name: str) -> Callable[..., Awaitable]:
    """Returns the method `name` of the service at `process`, or raises `AttributeError`."""
    tasks = None if name.startswith("_") else running.get()
    if tasks is None:
        raise AttributeError(f"'Process' object has no attribute {name!r}")
    method = tasks.method_of(process, name)

    def call(*arguments: Any, **keywords: Any) -> Awaitable:
        try:
            bound = inspect.signature(method).bind(None, *arguments, **keywords)
        except TypeError as error:
            # An `except Exception` that is meant for the service's errors would hide a `TypeError`.
            _refuse(f"This call does not fit the parameters of {name}: {error}.")
        if keywords:
            bound.apply_defaults()
        if bound.kwargs:
            _refuse(f"Let {name} take its arguments by position too.")
        return Awaitable("call", ((process, name, bound.args[1:]),), 1).made()

    return call


def _calls(function: str, given: Iterable[Any]) -> tuple[Any, ...]:
    calls: list[Any] = []
    for one in given:
        if not isinstance(one, Awaitable) or one.kind != "call" or one.ms is not None:
            _close(one)
            _refuse(f"q.{function} takes calls of services, such as self.store.get(key).")
        calls += one.use().calls
    return tuple(calls)


def _close(thing: Any) -> None:
    if inspect.iscoroutine(thing):
        thing.close()


def gather(*calls: Awaitable) -> Awaitable:
    """Makes several calls at once. Awaiting it returns the list of all their results.

    The first exception of a call is raised at once.
    """
    return Awaitable("gather", _calls("gather", calls), len(calls)).made()


def quorum(calls: Iterable[Awaitable], size: int | None = None) -> Awaitable:
    """Calls several processes at once, and waits for `size` replies, by default a majority.

    Awaiting it returns a dict from each process that has replied to its result. The other calls
    may still be executed, and their replies are ignored. A call that raises an exception does not
    count. If too few others are left, that exception is raised.
    """
    listed = _calls("quorum", calls)
    size = len(listed) // 2 + 1 if size is None else size
    if len({to for to, _, _ in listed}) < len(listed):
        _refuse("The calls of a quorum go to different processes. Take q.gather.")
    if not isinstance(size, int) or not 0 <= size <= len(listed):
        raise ValueError(f"{len(listed)} calls cannot give a quorum of {size!r}")
    return Awaitable("quorum", listed, size).made()


def until(condition: Callable[[], Any]) -> Awaitable:
    """Waits until `condition()` is true, as in `await q.until(lambda: self.queue)`.

    If it is true at once, the handler does not wait. Otherwise it goes on in a later step in which
    the condition holds. That step is weakly fair: it is taken if the condition stays true. Under
    synchrony, no time passes before it.
    """
    if not callable(condition):
        _refuse("q.until takes a function, as in q.until(lambda: self.is_ready).")
    return Awaitable("until", condition=condition).made()


def sleep(ms: float = 0) -> Awaitable:
    """Waits for a timer of `ms` milliseconds. With 0, it only lets other steps come first."""
    return (Awaitable("sleep", ms=ms) if ms else Awaitable("pause")).made()


def timeout(awaited: Awaitable, ms: float) -> Awaitable:
    """Waits for a call, a quorum or a condition, or raises `TimeoutError` after `ms` milliseconds.

    The outcome of a call that has timed out is unknown: it may have been executed, it may be
    executed later, and on lossy links it may never be.
    """
    is_supported = isinstance(awaited, Awaitable) and awaited.kind != "pause" and awaited.ms is None
    if not is_supported:
        _close(awaited)
        takes = "q.timeout takes one call of a service, q.gather, q.quorum or q.until."
        _refuse(f"{takes} In an async def of your own, give each call its timeout.")
    return dataclasses.replace(awaited.use(), ms=ms).made()


def spawn(started: Any) -> None:
    """Starts something, and does not wait for it.

    A call of a service is sent, and gets no reply. A call of one's own `async def` begins in a
    later step, and runs beside the other handlers. Under synchrony, no time passes before it.
    """
    if inspect.iscoroutine(started):
        _tasks("q.spawn").spawn(started)
    else:
        _tasks("q.spawn").send_without_reply(*_calls("spawn", [started]))
