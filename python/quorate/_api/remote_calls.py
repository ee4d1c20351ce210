"""The messages by which processes call services, and what a task waits for.

A *call* is a `Request` and a `Reply`, which are ordinary messages. So the network can delay, lose
and duplicate them like any other. A *task* is one execution of an `async def` handler, which may
span many steps. Both executors write these into states and messages, and the extension reads them.
"""

from __future__ import annotations

from typing import Any, NamedTuple

#: The attribute in which a process keeps what each of its handlers waits for.
WAITING = "(waiting)"


#: The names of the actions by which tasks go on. `protocol.rs` reads it.
RESUMABLE = "(resumable)"

#: The calls that nobody waits for any more, and whose replies may still come.
ABANDONED = "(abandoned)"

#: The number of boots. It is durable, since a reply may outlive the process that has called.
INCARNATION = "(incarnation)"

#: If unfinished requests are made again: the number of those that have ever waited, and the
#: `Wait.request` of those that still do.
REQUESTS = "(requests)"

#: The attributes that survive a crash, as in `declaration.rs`.
DURABLE = (INCARNATION, REQUESTS)


class CallNumber(NamedTuple):
    """The number of a call on links that duplicate, where the numbers grow for ever.

    `tree.rs` finds these in states and messages, so that a search can ignore their size. That is
    sound because only the caller compares a number, and only with those that its state holds.
    """

    caller: Any
    boot: int
    index_in_boot: int


#: What tells the calls of one process apart: its boot, and whatever else its executor needs.
CallId = tuple[Any, ...]

#: The receiver and the number of a call.
OpenCall = tuple[int, CallId]


class Request(NamedTuple):
    """A call of a method. Its `number` is `None` if no reply is wanted."""

    number: CallId | None
    method: str
    arguments: tuple[Any, ...]


class Reply(NamedTuple):
    """The result of a call, or the exception that it has raised."""

    number: CallId | None
    method: str
    result: Any
    error: BaseException | None


# `tree.rs` knows these classes by their names.
Request.__name__ = "(request)"
Reply.__name__ = "(reply)"
CallNumber.__name__ = "(number)"


class Origin(NamedTuple):
    """The call that a task or an atomic method serves."""

    caller: int
    number: CallId | None
    method: str


class Scope(NamedTuple):
    """A `q.timeout` around an `async def` that has begun and not ended."""

    #: The name of its timer. Reports show it.
    timer: str
    #: Whether that timer has fired. The function may still wait, as in a `finally` block.
    has_expired: bool = False
    #: Whether a scope around it has expired since it began. A cancellation is then meant for that
    #: one, and must not end here as a `TimeoutError`, which the code between might catch.
    is_overruled: bool = False


class Wait(NamedTuple):
    """What a task waits for. `protocol.rs` reads `calls`, `results` and `failed`."""

    #: The kind of its `Awaitable`, or "spawn" for a task that has not begun.
    kind: str
    #: The call that the task serves, if it is a method of a service.
    origin: Origin | None
    #: The receiver and the number of each call.
    calls: tuple[OpenCall, ...] = ()
    #: The number of results that end the wait.
    needed: int = 0
    #: The index and the result of each call that has returned, in the order of the calls.
    results: tuple[tuple[int, Any], ...] = ()
    #: The indices of the calls that have raised an exception.
    failed: frozenset[int] = frozenset()
    #: Whether the timer of a sleep or of a timeout is running.
    has_timer: bool = False
    #: The calls themselves, if they may be sent again under the same numbers.
    repeatable: Any = None
    #: The `on_input` that it runs or that has spawned it, if that is to be repeated after a crash:
    #: the arguments, and a number that tells equal requests apart.
    request: tuple[Any, ...] | None = None
    #: Whether a timer of no duration runs, by which it goes on under synchrony.
    is_due: bool = False
    #: The scopes that the task is in, the outermost first.
    scopes: tuple[Scope, ...] = ()

    def open_calls(self) -> dict[OpenCall, int]:
        """Returns the calls that have no reply yet, each with its index."""
        answered = {*dict(self.results), *self.failed}
        return {call: index for index, call in enumerate(self.calls) if index not in answered}
