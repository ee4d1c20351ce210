"""Calls of services, `q.sleep`, `q.until` and the other waits of the package, on an event loop.

Each means here what `_execution/compiled/tasks.py` lets it mean in a compiled handler, so that a
design does not change when it comes to be replayed.
"""

from __future__ import annotations

import asyncio
import contextvars
import dataclasses
import functools
import weakref
from collections.abc import Callable, Coroutine
from typing import Any, NamedTuple

from quorate._api.remote_calls import Reply, Request
from quorate._api.waits import Awaitable
from quorate._errors import ProtocolError
from quorate._execution.replay.clock_and_chance import Surroundings
from quorate._execution.replay.event_loop_timers import Timers
from quorate._execution.stacks import free_name, running_frames, running_place
from quorate._source.places import Place


@dataclasses.dataclass
class _Calls:
    """The calls of one `await`, and their replies so far."""

    awaited: Awaitable
    future: asyncio.Future[Any]
    results: dict[int, Any] = dataclasses.field(default_factory=dict)
    failures: int = 0


class Resumable(NamedTuple):
    """A wait that ends by an action."""

    resume: Callable[[], Any]
    #: It is possible while this is true.
    condition: Callable[[], Any]
    #: Whether no time passes before it under synchrony.
    is_prompt: bool


_NOT_DECODED = (
    "This client has decode_responses=True, but gets bytes, because its execute_command was "
    "replaced. Give it a q.role(quorate.redis.Server) with quorate.redis.connect."
)


def _skips_decoding(awaitable: Awaitable) -> bool:
    """Returns true for a call that stands in for the method in which redis-py decodes a reply."""
    if [method for _, method, _ in awaitable.calls] != ["execute_command"]:
        return False
    frame = next(running_frames(), None)
    pool = getattr(frame and frame.f_locals.get("self"), "connection_pool", None)
    return bool(getattr(pool, "connection_kwargs", {}).get("decode_responses"))


def _has_bytes(reply: object) -> bool:
    if isinstance(reply, list | tuple | set | dict):
        return any(map(_has_bytes, reply.items() if isinstance(reply, dict) else reply))
    return isinstance(reply, bytes)


def _resume(future: asyncio.Future[Any]) -> None:
    if not future.done():
        future.set_result(None)


def _time_out(future: asyncio.Future[Any]) -> None:
    if not future.done():
        future.set_exception(TimeoutError())


class Waits:
    """The waits of one process that have begun and not ended."""

    def __init__(
        self,
        world: Surroundings,
        timers: Timers,
        name_of_task: Callable[[], str],
        note_line: Callable[[Place | None], None],
        before_call: Callable[[], Coroutine[Any, Any, None]],
    ) -> None:
        self._world = world
        self._timers = timers
        self._name_of_task = name_of_task
        self._note_line = note_line
        self._before_call = before_call
        #: The calls whose replies are awaited and not yet polled, each with its index in its wait.
        self.calls: dict[tuple[Any, Any], tuple[_Calls, int]] = {}
        self.call_count = 0
        #: The waits that end by an action, by the name of that.
        self.resumable: dict[str, Resumable] = {}
        #: Each awaitable that is not yet awaited, by its address.
        self._unawaited: dict[int, weakref.ref[Awaitable]] = {}

    def note_made(self, awaitable: Awaitable) -> None:
        """Notes that something is yet to be awaited. Any task may do that, in any later step."""
        awaitable.runner = self._wait_for_text if _skips_decoding(awaitable) else self.wait
        awaitable.place = running_place()
        message = "This is never awaited, so it does nothing. Write await before it."
        error = ProtocolError(message, awaitable.place)
        self._unawaited[id(awaitable)] = weakref.ref(
            awaitable, lambda _: self._world.forgotten.append(error)
        )

    def note_used(self, awaitable: Awaitable) -> bool:
        """Notes that something is awaited. Returns false if it has been before."""
        return self._unawaited.pop(id(awaitable), None) is not None

    async def wait(self, awaited: Awaitable) -> Any:
        """Does what an `Awaitable` describes, just as a compiled handler would."""
        kind = awaited.kind
        if kind == "tasks":
            return await asyncio.gather(*awaited.coroutine)
        if kind == "coroutine":
            return await self._within_timeout(awaited)
        if kind == "pause":
            self._world.counts.count_wait(awaited.place)
            return await self.until(f"resume {self._name_of_task()}", lambda: True, is_prompt=False)

        if awaited.calls:
            await self._before_call()

        future = asyncio.get_running_loop().create_future()
        if kind == "until" and self._holds(awaited):
            return None
        if kind in ("gather", "quorum") and awaited.needed == 0:
            self._send_calls(awaited, None)
            return {} if kind == "quorum" else []

        self._world.counts.count_wait(awaited.place)
        # As in `asyncio`, a timeout starts before the calls that it limits.
        timer = self._timers.add_own(
            awaited, functools.partial(_resume if kind == "sleep" else _time_out, future)
        )
        numbers = self._send_calls(awaited, _Calls(awaited, future))
        try:
            if kind == "until":
                holds = functools.partial(self._holds, awaited)
                return await self.until(f"resume {self._name_of_task()}", holds, True, future)
            return await future
        finally:
            for number in numbers:
                self.calls.pop(number, None)
            if timer:
                timer.cancel()
            # The future has its exception, whose traceback has this frame. That cycle would keep
            # the frames of the callers, and so an async generator in one would never be closed.
            del future

    async def _wait_for_text(self, awaited: Awaitable) -> Any:
        """Waits for a reply that a real client would have decoded, and refuses one with bytes."""
        reply = await self.wait(awaited)
        if _has_bytes(reply):
            self._world.step.refuse(_NOT_DECODED, awaited.place)
        return reply

    async def until(
        self, name: str, condition: Callable[[], Any], is_prompt: bool, future: Any = None
    ) -> None:
        """Waits for an action that is possible while `condition` holds, or else for `future`."""
        future = future or asyncio.get_running_loop().create_future()
        action = free_name(name, self.resumable)
        context = contextvars.copy_context()
        resumable = Resumable(
            functools.partial(_resume, future), lambda: context.run(condition), is_prompt
        )
        self.resumable[action] = resumable
        try:
            await future
        finally:
            if self.resumable.get(action) is resumable:
                del self.resumable[action]
            # Both lead to the exception of a timeout, which would make a cycle as in `wait`.
            del future, resumable

        # An event that has overlapped the action may have made the condition false again.
        if not condition():
            await self.until(name, condition, is_prompt)

    def _holds(self, awaited: Any) -> bool:
        """Evaluates a condition. That may happen any number of times, so it must have no effect."""
        step = self._world.step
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
        task: Any = asyncio.current_task()
        # Its address tells this cancellation from that of a timeout around it. Python 3.10 has no
        # `asyncio.timeout`, which would do the same by counting.
        token = object()
        has_expired = False

        def cancel() -> None:
            nonlocal has_expired
            has_expired = True
            task.cancel(token)

        self._world.counts.count_wait(awaited.place)
        timer = self._timers.add_own(awaited, cancel)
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
            self.call_count += 1
            number = (self._world.boot, self.call_count)
            request = self._world.step.message(
                Request(number, method, arguments), awaited.place, to
            )
            self._world.step.effects.append(("send", to, request))
            self._world.step.new_calls.append((to, number))
            numbers.append((to, number))
            if waiting:
                self.calls[to, number] = (waiting, index)
            self._note_line(awaited.place)
        return numbers

    def receive(self, waiting: _Calls, index: int, reply: Reply) -> None:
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
