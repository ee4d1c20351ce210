"""The handlers of one process that wait, and the calls between processes.

A *task* is one execution of an `async def` handler. Between two steps the tasks are attributes of
their process, with names in parentheses, which no picture shows. A call is a `Request` and a
`Reply`, which are ordinary messages.

A reply must not be taken for that of another call, and yet equal situations must be equal states.
So a call takes the least number that no request or reply in flight can have (decision 0067).
"""

from __future__ import annotations

import collections
import contextlib
import difflib
import inspect
import itertools
from collections.abc import Callable, Iterator
from typing import Any, NamedTuple

from . import _core, _references
from ._api import WAITING, Protocol, Step
from ._awaitables import Awaitable, running
from ._continuations import Continuation, Frame, Programs
from ._errors import Cancelled, Error, ProtocolError
from ._objects import Record, Unfreezable

#: The places and the variables of the tasks.
FRAMES = "(frames)"
#: The names of the actions by which tasks go on. `protocol.rs` reads it.
RESUMABLE = "(resumable)"
#: The calls that nobody waits for any more, and whose replies may still come.
ABANDONED = "(abandoned)"
#: The number of calls so far, on links that repeat. No number can be used again there.
COUNTER = "(counter)"
#: The open calls that have been sent again under their numbers.
REPEATED = "(repeated)"
#: The number of boots. It is durable, since a reply may outlive the process that has called.
INCARNATION = "(incarnation)"
#: If unfinished requests are made again: the number of those that have ever waited, and the
#: `Wait.request` of those that still do.
REQUESTS = "(requests)"
#: The attributes that survive a crash, as in `declaration.rs`.
DURABLE = (INCARNATION, REQUESTS)
#: Under synchrony, the number of times in a row that a task has gone on at once.
STREAK = "(streak)"

#: After so many steps in no time, further ones may take any time. Otherwise tasks that wake each
#: other for ever would stop the clock, and no timer would fire.
STREAK_MAX = 32


class Request(NamedTuple):
    """A call of a method. Its `number` is `None` if no reply is wanted."""

    number: Any
    method: str
    arguments: tuple[Any, ...]


class Reply(NamedTuple):
    """The result of a call, or the exception that it has raised."""

    number: Any
    method: str
    result: Any
    error: BaseException | None


# `tree.rs` writes the labels of the messages with these names.
Request.__name__, Reply.__name__ = "(request)", "(reply)"


class Origin(NamedTuple):
    """The call that a task or an atomic method serves."""

    caller: Any
    number: Any
    method: str


class Wait(NamedTuple):
    """What a task waits for."""

    #: The kind of its `Awaitable`, or "spawn" for a task that has not begun.
    kind: str
    origin: Origin | None
    #: The receiver and the number of each call.
    calls: tuple[tuple[Any, Any], ...] = ()
    needed: int = 0
    #: The index and the result of each call that has returned, in the order of the calls.
    results: tuple[tuple[int, Any], ...] = ()
    #: The indices of the calls that have raised an exception.
    failed: frozenset[int] = frozenset()
    has_timer: bool = False
    #: The calls themselves, if they may be sent again under the same numbers.
    repeatable: Any = None
    #: The `on_input` that it runs or that has spawned it, if that is to be repeated after a crash:
    #: the arguments, and a number that tells equal requests apart.
    request: tuple[Any, ...] | None = None
    #: Whether a timer of no duration runs, by which it goes on under synchrony.
    is_due: bool = False

    def open_calls(self) -> dict[tuple[Any, Any], int]:
        """Returns the calls that have no reply yet, each with its index."""
        answered = {*dict(self.results), *self.failed}
        return {call: at for at, call in enumerate(self.calls) if at not in answered}


class _Native:
    """A coroutine of Python with the methods of a `Continuation`, for a run on plain objects."""

    def __init__(self, coroutine: Any) -> None:
        self.coroutine, self._awaited = coroutine, None

    def send(self, value: Any) -> Any:
        self._awaited = self.coroutine.send(value)
        return self._awaited

    def throw(self, error: BaseException) -> Any:
        self._awaited = self.coroutine.throw(error)
        return self._awaited

    def awaited(self) -> Any:
        return self._awaited

    def is_repeatable(self) -> bool:
        return True

    def place(self) -> None:
        return None


def _timer(name: str, kind: str) -> str:
    return f"{name} wakes" if kind == "sleep" else f"{name} times out"


def _due_timer(name: str) -> str:
    return f"{name} goes on"


class Tasks:
    """The tasks of one process during one step."""

    def __init__(self, process: Any, programs: Programs, is_retry: bool) -> None:
        self.process, self._programs = process, programs
        self.step: Step = process._quorate
        self._attributes: dict[str, Any] = object.__getattribute__(process, "__dict__")
        self.waits: dict[str, Wait] = dict(self._attributes.pop(WAITING, {}))
        self._abandoned = set(self._attributes.pop(ABANDONED, ()))
        self._repeated = set(self._attributes.pop(REPEATED, ()))
        self._counter: int = self._attributes.pop(COUNTER, 0)
        self._streak: int = self._attributes.pop(STREAK, 0)
        self._attributes.pop(RESUMABLE, None)
        self._accepted, self._unfinished = self._attributes.get(REQUESTS, (0, ()))
        #: The `request` of the task that is running.
        self._request: tuple[Any, ...] | None = None
        #: Calls `on_input` with some arguments. It is set if unfinished requests are made again.
        self.on_input: Callable[[tuple[Any, ...]], Any] = lambda _: None
        #: The call that is being served.
        self.origin: Origin | None = None
        #: What the step has made to be awaited, and has not awaited yet.
        self.unawaited: list[Awaitable] = []
        #: Whether calls that have just timed out may be sent again under their numbers.
        self._is_retry = is_retry
        self._timed_out: Wait | None = None
        #: Whether the step is a reply for which nothing waits.
        self.has_ignored_reply = False
        self._stacks: dict[str, Any] = self.step.coroutines
        if self._stacks is None:
            frames = _references.resolved(process, self._attributes.pop(FRAMES, {}))
            self._stacks = {
                name: Continuation(programs, [Frame(programs.by_name[a], b, c) for a, b, c in all])
                for name, all in frames.items()
            }

    @contextlib.contextmanager
    def running(self) -> Iterator[None]:
        """Lets a handler make calls, and then puts the tasks back into the attributes."""
        token = running.set(self)
        try:
            yield
            for forgotten in self.unawaited:
                advice = "Write await before it, or q.spawn(...) around a call that needs no reply."
                self.step.refuse(
                    f"This is never awaited, so it does nothing. {advice}", forgotten.place
                )
            resumable = self._schedule()
        except ProtocolError as error:
            self.step.refusal = self.step.refusal or error
            raise
        finally:
            running.reset(token)

        if self._accepted:
            self._attributes[REQUESTS] = self._accepted, tuple(sorted(self._open_requests()))
        open_calls = {call for wait in self.waits.values() for call in wait.open_calls()}
        own = {
            WAITING: Record(self.waits),
            RESUMABLE: tuple(f"resume {name}" for name in sorted(resumable)),
            ABANDONED: tuple(sorted(self._abandoned)),
            REPEATED: tuple(sorted(self._repeated & open_calls)),
            COUNTER: self._counter,
            STREAK: self._streak,
        }
        if self.step.coroutines is None:
            stacks = ((name, it.frames) for name, it in self._stacks.items())
            frames = {name: [(a.name, b, c) for a, b, c in all] for name, all in stacks}
            own[FRAMES] = _references.encoded(self.process, frames)
        self._attributes.update((name, it) for name, it in own.items() if it)

    def _schedule(self) -> list[str]:
        """Lets the tasks go on that wait for no message and no time.

        Returns those that do so by a fair action, which may come at any time. Under synchrony a
        task that is ready also gets a timer of no duration, so no time passes before it goes on.
        It keeps its action, because a bound on timeouts may keep that timer from firing. Either
        way it takes a step of its own, so predicates see the state between.
        """
        prompt = [name for name, it in self.waits.items() if it.kind in ("until", "spawn")]
        pausing = [name for name, it in self.waits.items() if it.kind == "pause"]
        if not self.step.group.is_synchronous:
            return prompt + pausing

        ready = [name for name in sorted(prompt) if self._is_ready(name)]
        if not ready:
            self._streak = 0

        for name in ready:
            if self._streak < STREAK_MAX and not self.waits[name].is_due:
                self.waits[name] = self.waits[name]._replace(is_due=True)
                Protocol.set_timer(self.process, _due_timer(name), 0)
        return ready + pausing

    def _is_ready(self, name: str) -> bool:
        """Returns true if a task that waits for no message and no time can go on."""
        wait = self.waits[name]
        # A condition may read `self.caller`.
        self.origin = wait.origin
        return wait.kind != "until" or self._holds(self._awaited(name))

    def method_of(self, process: int, name: str) -> Any:
        """Returns the method that a call names, or raises `AttributeError`."""
        self.step.process(process)
        role = self.step.group.roles[process]  # type: ignore[attr-defined]
        if name in role.methods:
            return getattr(role.cls, name)
        near = difflib.get_close_matches(name, role.methods, 1)
        advice = "Only the public methods of a q.Service can be called, and no attribute be read"
        advice = f"Did you mean {near[0]}?" if near else advice
        raise AttributeError(f"{role.cls.__name__} has no method {name} for others. {advice}")

    def take(self, handler: str, arguments: tuple[Any, ...]) -> bool:
        """Handles an event that is meant for the tasks. Returns false for any other."""
        event = arguments[-1] if arguments else None
        if handler == "on_message" and type(event) is Request:
            self._serve(arguments[0], event)
        elif handler == "on_message" and type(event) is Reply:
            self._receive(arguments[0], event)
        elif handler == "action" and (name := str(event).removeprefix("resume ")) != event:
            if self._is_ready(name):
                self._go_on(name)
        elif handler == "action":
            # An action does not begin again while it waits.
            return event in self.waits
        elif handler == "on_timer" and (due := self._due_task(event)):
            self.waits[due] = self.waits[due]._replace(is_due=False)
            # Another step of the same instant may have made the condition false again.
            if self._is_ready(due):
                self._go_on(due)
        else:
            timers = {
                _timer(name, it.kind): name for name, it in self.waits.items() if it.has_timer
            }
            if handler != "on_timer" or type(event) is not str or event not in timers:
                return False
            self._expire(timers[event])
        return True

    def _go_on(self, name: str) -> None:
        if self.step.group.is_synchronous:
            self._streak = min(self._streak + 1, STREAK_MAX)
        self._resume(name, None, None)

    def _due_task(self, timer: Any) -> str | None:
        due = {_due_timer(name): name for name, wait in self.waits.items() if wait.is_due}
        return due.get(timer) if type(timer) is str else None

    def accept(self, arguments: tuple[Any, ...]) -> None:
        """Begins a request that is to be made again if a crash leaves it unfinished."""
        # The engines make a request again if a crash has cut its first step short. If that step has
        # stored the request, `repeat_requests` has taken care of it already.
        if self._accepted >= self.step.group.repeatable_requests:
            return

        taken = self._open_requests()
        request = next(
            (arguments, number) for number in itertools.count() if (arguments, number) not in taken
        )
        self._begin_request(request)
        self._accepted += request in self._open_requests()

    def _begin_request(self, request: tuple[Any, ...]) -> None:
        self._request = request
        result = self.on_input(request[0])
        if inspect.iscoroutine(result):
            self.begin("on_input", result)

    def _open_requests(self) -> list[tuple[Any, ...]]:
        """Returns the unfinished requests, each once, however many tasks work on it."""
        requests = [wait.request for wait in self.waits.values() if wait.request is not None]
        return [it for at, it in enumerate(requests) if it not in requests[:at]]

    def repeat_requests(self, is_async: bool) -> None:
        """Lets each request that the last crash has left unfinished begin again, at any time."""
        for request in self._unfinished:
            # A plain function would run at once, so it waits without a stack, and is called later.
            if is_async:
                name = self._add("on_input", self.on_input(request[0]))
            else:
                name = self._free_name("on_input")
            self.waits[name] = Wait("pause", None, request=request)

    def begin(self, name: str, coroutine: Any) -> None:
        """Runs a handler up to its first wait."""
        self._run(self._add(name, coroutine), None, None)

    def spawn(self, coroutine: Any) -> None:
        name = self._add(coroutine.__name__, coroutine)
        self.waits[name] = Wait("spawn", None, request=self._request)

    def _free_name(self, handler: str) -> str:
        names = itertools.chain([handler], (f"{handler} {at}" for at in itertools.count(2)))
        return next(name for name in names if name not in self._stacks and name not in self.waits)

    def _add(self, handler: str, coroutine: Any) -> str:
        name = self._free_name(handler)
        if self.step.coroutines is None:
            self._stacks[name] = Continuation(
                self._programs, [self._programs.first_frame(coroutine)]
            )
        else:
            self._stacks[name] = _Native(coroutine)
        return name

    def send_without_reply(self, call: tuple[Any, str, tuple[Any, ...]]) -> None:
        Protocol.send(self.process, call[0], Request(None, *call[1:]))

    def _serve(self, caller: Any, request: Request) -> None:
        self.origin = Origin(caller, request.number, request.method)
        try:
            result = getattr(type(self.process), request.method)(self.process, *request.arguments)
        except BaseException as error:
            return self._finish(None, error)
        if inspect.iscoroutine(result):
            return self.begin(request.method, result)
        self._finish(result, None)

    def _finish(self, result: Any, error: BaseException | None) -> None:
        """Ends a task or an atomic method. Only an exception of the user's own class is a reply."""
        origin = self.origin
        wants_reply = origin is not None and origin.number is not None
        if error is not None:
            # An exception of Python or of a library is a bug of the service. As a reply it could
            # go unnoticed, because a quorum does not need every call.
            inspection = self.step.group.subject.inspection  # type: ignore[attr-defined]
            is_own = inspection.is_own_class(type(error))
            if not (wants_reply and is_own) or isinstance(error, Error | Cancelled):
                raise error

        if origin and wants_reply:
            reply = Reply(origin.number, origin.method, result, error)
            Protocol.send(self.process, origin.caller, reply)

    def _receive(self, sender: Any, reply: Reply) -> None:
        call = (sender, reply.number)
        self._abandoned.discard(call)
        name = next((name for name, it in self.waits.items() if call in it.open_calls()), None)
        is_repeated = name is not None and call in self._repeated
        # The reply may be one to an earlier attempt, and the adversary says whether it is.
        if name is None or is_repeated and Protocol.any_of(self.process, [False, True]):
            self.has_ignored_reply = True
            return
        wait = self.waits[name]
        at = wait.open_calls()[call]
        if reply.error is None:
            results = sorted([*wait.results, (at, reply.result)], key=lambda it: it[0])
            wait = self.waits[name] = wait._replace(results=tuple(results))
        else:
            wait = self.waits[name] = wait._replace(failed=wait.failed | {at})
        if len(wait.results) == wait.needed or len(wait.calls) - len(wait.failed) < wait.needed:
            self._resume(name, _result(wait), reply.error)

    def _expire(self, name: str) -> None:
        wait = self.waits[name] = self.waits[name]._replace(has_timer=False)
        self._timed_out = wait if self._is_retry else None
        self._resume(name, None, None if wait.kind == "sleep" else TimeoutError())

    def _resume(self, name: str, value: Any, error: BaseException | None) -> None:
        wait = self.waits.pop(name)
        if wait.has_timer:
            Protocol.cancel_timer(self.process, _timer(name, wait.kind))
        if wait.is_due:
            Protocol.cancel_timer(self.process, _due_timer(name))
        if not self.step.group.has_duplicates:
            self._abandoned.update(wait.open_calls())
        self.origin, self._request = wait.origin, wait.request
        if name in self._stacks:
            self._run(name, value, error)
        else:
            assert wait.request is not None
            self._begin_request(wait.request)

    def _run(self, name: str, value: Any, error: BaseException | None) -> None:
        stack = self._stacks[name]
        while True:
            try:
                awaited = stack.send(value) if error is None else stack.throw(error)
            except StopIteration as end:
                del self._stacks[name]
                return self._finish(end.value, None)
            except BaseException as raised:
                del self._stacks[name]
                return self._finish(None, raised)
            if type(awaited) is not Awaitable:
                message = (
                    "A handler can await only its own methods, calls of services, and q.until,"
                )
                self.step.refuse(
                    f"{message} q.sleep, q.timeout, q.gather and q.quorum.", stack.place()
                )
            awaited.use()
            if awaited.kind == "until" and not stack.is_repeatable():
                message = "Write the condition where it is awaited: await q.until(lambda: ...)."
                self.step.refuse(message, awaited.place)
            wait = self._send_calls(awaited)
            is_counted = awaited.kind in ("gather", "quorum")
            if not (
                is_counted and not wait.needed or awaited.kind == "until" and self._holds(awaited)
            ):
                break
            if not self.step.group.has_duplicates:
                self._abandoned.update(wait.calls)
            value, error = _result(wait), None
        if awaited.ms is not None:
            Protocol.set_timer(self.process, _timer(name, wait.kind), awaited.ms)
        self.waits[name] = wait

    def _awaited(self, name: str) -> Any:
        awaited = self._stacks[name].awaited()
        self.unawaited.clear()
        return awaited

    def _holds(self, awaited: Any) -> bool:
        before = len(self.step.effects), len(self.step.draws), self._frozen_attributes()
        holds = bool(awaited.condition())
        if before != (len(self.step.effects), len(self.step.draws), self._frozen_attributes()):
            self.step.refuse(
                "A condition may only read, not change, send or choose.", awaited.place
            )
        return holds

    def _frozen_attributes(self) -> Any:
        with contextlib.suppress(Unfreezable, _core.TooDeep):
            return self.step.group.codec.freeze(Record(self._attributes))

    def _send_calls(self, awaited: Awaitable) -> Wait:
        calls: list[tuple[Any, Any]] = []
        has_timer, repeatable = awaited.ms is not None, None
        if has_timer and awaited.calls and self.step.group.merges_retries:
            frozen = self.step.freeze("call", awaited.calls, awaited.place)
            repeatable = self.step.group.codec.thaw(frozen)
        old, self._timed_out = self._timed_out, None
        is_repeat = old is not None and repeatable is not None and old.repeatable == repeatable
        for at, (to, method, arguments) in enumerate(awaited.calls):
            calls.append(old.calls[at] if old and is_repeat else (to, self._new_number(to, calls)))
            request = self.step.message(Request(calls[-1][1], method, arguments), awaited.place, to)
            self.step.effects.append(("send", to, request))
        self._repeated.update(calls if is_repeat else ())
        wait = Wait(awaited.kind, self.origin, tuple(calls), awaited.needed)
        return wait._replace(has_timer=has_timer, repeatable=repeatable, request=self._request)

    def _new_number(self, to: Any, taken: list[tuple[Any, Any]]) -> Any:
        life = self._attributes.get(INCARNATION, 0)
        if self.step.group.has_duplicates:
            self._counter += 1
            return life, self._counter
        waiting = (it for wait in self.waits.values() for it in wait.calls)
        used = {*taken, *self._abandoned, *waiting}
        return next((life, it) for it in itertools.count() if (to, (life, it)) not in used)


def _result(wait: Wait) -> Any:
    """Returns the value of an `await` whose replies have come."""
    if wait.kind == "quorum":
        return {wait.calls[at][0]: result for at, result in wait.results}
    results = [result for _, result in wait.results]
    return results if wait.kind == "gather" else next(iter(results), None)


def close(stacks: dict[str, _Native]) -> None:
    """Ends the coroutines of a run on plain objects. What their `finally` blocks do is ignored."""
    for stack in stacks.values():
        for _ in range(100):
            with contextlib.suppress(BaseException):
                stack.coroutine.close()


def is_pending(error: BaseException, attributes: dict[str, Any]) -> bool:
    """Returns true if a task keeps an exception while it waits, as in a `finally` block."""
    frames = (frame for stack in attributes.get(FRAMES, {}).values() for frame in stack)
    return any(value is error for frame in frames for value in frame[2].values())


def unfreezable_variable(
    codec: _core.Codec, programs: Programs, attributes: dict[str, Any]
) -> ProtocolError | None:
    """Explains which variable of a task cannot be kept in a state, if one is at fault."""
    kept: collections.deque[Any] = collections.deque()
    kept.append(Record({name: it for name, it in attributes.items() if name != FRAMES}))
    frames = (frame for stack in attributes.get(FRAMES, {}).values() for frame in stack)
    variables = ((it[:2], *pair) for it in frames for pair in it[2].items())
    for (name, at), variable, value in itertools.chain([((None, 0), "", None)], variables):
        try:
            kept.append(value)
            codec.freeze(tuple(kept), True)
        except (Unfreezable, _core.Aliased, _core.TooDeep) as error:
            if name is None:
                return None
            program = programs.by_name[name]
            what = "A value that this line needs" if variable.startswith("_quorate") else variable
            if isinstance(error, Unfreezable):
                why = f"holds {error.what}. {error.advice}"
            elif isinstance(error, _core.Aliased):
                why = f"shares a {type(error.args[0]).__name__} with something else. Copy that."
            else:
                why = "is nested ever more deeply."
            place = (program.code.co_filename, program.places[at].line)
            return ProtocolError(f"{what} is kept during this wait, and {why}", place)
    return None
