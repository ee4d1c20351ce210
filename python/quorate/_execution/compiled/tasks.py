"""The handlers of one process that wait, and the remote calls between processes.

Terms:

- A *step* is what a process does for one event: a message, a timer, an input or an action.
- A *task* is one execution of an `async def` handler, which may span many steps. It has a *stack*
  (`_coroutines/continuations.py`), and a `Wait` that says which event lets it go on. Between two
  steps, both are attributes of the process. Their names are in parentheses, and no report shows
  them.
- A *scope* is a `q.timeout` around an `async def`, from its beginning to its end. That function
  runs on a further stack of the same task. Only the innermost stack runs, and each of the others
  is suspended at its `await q.timeout(...)`.
- A *request* in lower case is an `on_input`. A client may make it again after a crash.
- In a *plain run*, which repeats a counterexample, the stacks are real coroutines (`plain_run.py`).

A reply must not be taken for that of another call, and yet equal situations must be equal states.
So a call takes the least number that no request or reply in flight can have (decision 0067).
"""

from __future__ import annotations

import contextlib
import inspect
from asyncio import CancelledError
from collections.abc import Callable, Iterator
from typing import Any, NoReturn

from quorate import _core
from quorate._api.classes import Protocol
from quorate._api.instants import as_data
from quorate._api.remote_calls import (
    ABANDONED,
    INCARNATION,
    REQUESTS,
    RESUMABLE,
    WAITING,
    CallId,
    CallNumber,
    OpenCall,
    Origin,
    Reply,
    Request,
    Scope,
    Wait,
)
from quorate._api.step import READS_ME, Step, TimerStart
from quorate._api.waits import Awaitable, ServiceCall, discard, running
from quorate._coroutines import aliases
from quorate._coroutines.continuations import Continuation, Frame, Programs
from quorate._errors import Cancelled, NeedsReplay, ProtocolError, Unfreezable
from quorate._execution.handlers import Handlers
from quorate._execution.services import finish, method_of
from quorate._freezing.objects import Record
from quorate._source.places import Place

#: The places and the variables of the tasks.
FRAMES = "(frames)"
#: The `CallNumber` of the next call, on links that duplicate. No number can be used again there.
COUNTER = "(counter)"
#: The open calls that have been sent again under their numbers.
REPEATED = "(repeated)"
#: Under synchrony, the number of times in a row that a task has gone on at once.
STREAK = "(streak)"

#: After so many steps in no time, further ones may take any time. Otherwise tasks that wake each
#: other for ever would stop the clock, and no timer would fire.
STREAK_MAX = 32

#: The name of the action by which a task goes on is this, followed by the name of the task.
_RESUME = "resume "


class _Native:
    """A coroutine of Python with the methods of a `Continuation`, for a run on plain objects."""

    def __init__(self, coroutine: Any) -> None:
        self.coroutine = coroutine
        self._awaited = None

    def send(self, value: object) -> Any:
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
    """Returns the name of the timer that ends a task's sleep or timeout. Reports show it."""
    return f"{name} wakes" if kind == "sleep" else f"{name} times out"


def _scope_timer(name: str, function: str, depth: int) -> str:
    """Returns the name of the timer of a scope. One function may be at several depths of a task."""
    timer = f"{name} times out in {function}"
    return timer if depth == 1 else f"{timer} at depth {depth}"


def _stack_name(name: str, depth: int) -> str:
    """Returns the name of the stack on which a task runs within so many scopes."""
    return f"{name}/{depth}" if depth else name


def _due_timer(name: str) -> str:
    """Returns the name of the timer of no duration by which a task goes on under synchrony."""
    return f"{name} goes on"


class Tasks:
    """The tasks of one process during one step.

    The constructor takes them out of the attributes of the process, so the handler does not see
    them. `running` puts them back.
    """

    has_event_loop = False

    def __init__(self, handlers: Handlers, process: Any, is_retry: bool) -> None:
        self._handlers = handlers
        self.process = process
        self.step: Step = process._quorate
        self._programs = programs = handlers.design.programs

        # The constants at the top of this file explain these.
        self._attributes: dict[str, Any] = object.__getattribute__(process, "__dict__")
        self.waits: dict[str, Wait] = dict(self._attributes.pop(WAITING, {}))
        self._abandoned = set(self._attributes.pop(ABANDONED, ()))
        self._repeated = set(self._attributes.pop(REPEATED, ()))
        self._next_number: CallNumber | None = self._attributes.pop(COUNTER, None)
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
        #: If so, the wait that has timed out, until the next wait begins.
        self._timed_out: Wait | None = None
        #: Whether the step is a reply for which nothing waits.
        self.has_ignored_reply = False

        #: The stacks, by `_stack_name`. A plain run has kept its coroutines from the step before.
        self._stacks: dict[str, Any] = self.step.coroutines
        if self._stacks is None:
            self._stacks = {}
            # A key in a path may be an instant, which only the search can find in its dict.
            stored = aliases.resolved(process, self._attributes.pop(FRAMES, {}))
            for task, stack in stored.items():
                frames = [
                    Frame(programs.by_name[program], place, variables)
                    for program, place, variables in stack
                ]
                self._stacks[task] = Continuation(programs, frames)

    @contextlib.contextmanager
    def running(self) -> Iterator[None]:
        """Lets a handler make calls, and then puts the tasks back into the attributes."""
        token = running.set(self)
        try:
            yield
            if self.unawaited:
                message = "This is never awaited, so it does nothing."
                advice = "Write await before it, or q.spawn(...) around a call that needs no reply."
                # A variable may keep it for a later step, which only a replay can follow.
                self.step.refuse(f"{message} {advice}", self.unawaited[0].place, NeedsReplay)
            resumable = self._schedule()
        except ProtocolError as error:
            self.step.refusal = self.step.refusal or error
            raise
        finally:
            running.reset(token)
            for forgotten in self.unawaited:
                discard(forgotten)

        self._store(resumable)

    def _store(self, resumable: list[str]) -> None:
        """Writes the tasks into the attributes, in one form for all equal situations."""
        assert self.waits.keys() >= set(resumable), "only a task that waits can go on"
        assert all(name.partition("/")[0] in self.waits for name in self._stacks), (
            "a task that waits for nothing would never go on"
        )
        if self._accepted:
            self._attributes[REQUESTS] = self._accepted, tuple(sorted(self._open_requests()))

        open_calls = {call for wait in self.waits.values() for call in wait.open_calls()}
        hidden = {
            WAITING: Record(self.waits),
            RESUMABLE: tuple(_RESUME + name for name in sorted(resumable)),
            ABANDONED: tuple(sorted(self._abandoned)),
            REPEATED: tuple(sorted(self._repeated & open_calls)),
            COUNTER: self._next_number,
            STREAK: self._streak,
        }
        if self.step.coroutines is None:
            frames = {}
            for task, stack in self._stacks.items():
                frames[task] = [
                    (program.name, place, variables) for program, place, variables in stack.frames
                ]
            hidden[FRAMES] = aliases.encoded(self.process, frames)

        # What is empty is left out, so a process that is done equals one that has never waited.
        for name, value in hidden.items():
            if value:
                self._attributes[name] = value

    def _schedule(self) -> list[str]:
        """Lets the tasks go on that wait for no message and no time.

        Returns those that do so by a fair action, which may come at any time. Under synchrony a
        task that is ready also gets a timer of no duration, so no time passes before it goes on.
        It keeps its action, because a bound on timeouts may keep that timer from firing. Either
        way it takes a step of its own, so predicates see the state between.
        """
        prompt = [name for name, wait in self.waits.items() if wait.kind in ("until", "spawn")]
        pausing = [name for name, wait in self.waits.items() if wait.kind == "pause"]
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

    def method_of(self, process: int, name: str) -> Callable[..., Any] | None:
        """Returns the method that a call names, or raises `AttributeError`."""
        return method_of(self._handlers, self.step, process, name)

    def note_made(self, awaitable: Awaitable) -> None:
        """Notes that something is yet to be awaited, which must happen in this step."""
        self.unawaited.append(awaitable)

    def note_used(self, awaitable: Awaitable) -> bool:
        """Notes that something is awaited. Returns false if it has been before."""
        if awaitable not in self.unawaited:
            return False
        self.unawaited.remove(awaitable)
        return True

    def refuse(self, message: str, place: Place | None, kind: type[ProtocolError]) -> NoReturn:
        """Refuses the class, even if the handler catches the exception."""
        self.step.refuse(message, place, kind)

    def need_numbers(self) -> NoReturn:
        """It is never called, because a compiled handler gets no time from Python's clock."""
        raise AssertionError("only an event loop has times without numbers")

    def require_engine_clock(self) -> None:
        """Does nothing, because a compiled handler can keep an instant that has no number."""

    def take(self, handler: str, arguments: tuple[Any, ...]) -> bool:
        """Handles an event that is meant for the tasks. Returns false if it is for `handler`."""
        if handler == "on_message":
            return self._take_message(*arguments)
        if handler == "action":
            return self._take_action(*arguments)
        if handler == "on_timer":
            return self._take_timer(*arguments)
        return False

    def _take_message(self, sender: object, message: object) -> bool:
        """Handles a `Request` or a `Reply`. Returns false for a message of the user."""
        if type(message) is Request:
            self._serve(sender, message)
            return True
        if type(message) is Reply:
            self._receive(sender, message)
            return True
        return False

    def _take_action(self, action: str) -> bool:
        """Resumes the task that an action names. Returns false if a user's action should run."""
        name = next((name for name in self.waits if action == _RESUME + name), None)
        if name is None:
            # A user's action does not begin again while it waits, so it is taken and does nothing.
            return action in self.waits

        # If the task is not ready, nothing changes, and so the action counts as disabled.
        if self._is_ready(name):
            self._go_on(name)
        return True

    def _take_timer(self, timer: object) -> bool:
        """Resumes the task that has set a timer. Returns false for a timer of the user."""
        if type(timer) is not str:
            return False

        for name, wait in self.waits.items():
            if wait.is_due and timer == _due_timer(name):
                self.waits[name] = wait._replace(is_due=False)
                # Another step of the same instant may have made the condition false again.
                if self._is_ready(name):
                    self._go_on(name)
                return True
            if wait.has_timer and timer == _timer(name, wait.kind):
                self._expire(name)
                return True
            for index, scope in enumerate(wait.scopes):
                if timer == scope.timer:
                    self._cancel(name, index)
                    return True
        return False

    def _go_on(self, name: str) -> None:
        """Resumes a task that is ready, and counts that towards `STREAK_MAX`."""
        if self.step.group.is_synchronous:
            self._streak = min(self._streak + 1, STREAK_MAX)
        self._resume(name, None, None)

    def accept(self, arguments: tuple[Any, ...]) -> None:
        """Begins a request that is to be made again if a crash leaves it unfinished."""
        # The engines make a request again if a crash has cut its first step short. If that step has
        # stored the request, `repeat_requests` has taken care of it already.
        if self._accepted >= self.step.group.repeatable_requests:
            return

        # Requests with equal arguments are told apart by the least number that is free.
        open_requests = self._open_requests()
        number = 0
        while (arguments, number) in open_requests:
            number += 1
        request = (arguments, number)

        self._begin_request(request)
        if request in self._open_requests():
            self._accepted += 1

    def _begin_request(self, request: tuple[Any, ...]) -> None:
        """Calls `on_input`. Each task that this starts is marked as working on `request`."""
        self._request = request
        result = self.on_input(request[0])
        if inspect.iscoroutine(result):
            self.begin("on_input", result)

    def _open_requests(self) -> list[tuple[Any, ...]]:
        """Returns the unfinished requests, each once, however many tasks work on it."""
        requests = []
        for wait in self.waits.values():
            if wait.request is not None and wait.request not in requests:
                requests.append(wait.request)
        return requests

    def repeat_requests(self, is_async: bool) -> None:
        """Lets each request that the last crash has left unfinished begin again, at any time."""
        for request in self._unfinished:
            # A plain function would run at once, so it waits without a stack, and is called later.
            if is_async:
                name = self._add("on_input", self.on_input(request[0]))
            else:
                name = self._free_name("on_input")
            self.waits[name] = Wait("pause", None, request=request)

    def begin(self, name: str, coroutine: object) -> None:
        """Runs a handler up to its first wait."""
        self._run(self._add(name, coroutine), [], None, None)

    def spawn(self, coroutine: Any) -> None:
        """Adds a task that begins in a later step."""
        name = self._add(coroutine.__name__, coroutine)
        self.waits[name] = Wait("spawn", None, request=self._request)

    def _free_name(self, handler: str) -> str:
        """Returns the first of "handler", "handler 2", "handler 3", ... that no task has."""
        name = handler
        number = 1
        while name in self._stacks or name in self.waits:
            number += 1
            name = f"{handler} {number}"
        return name

    def _add(self, handler: str, coroutine: object) -> str:
        """Makes the stack of a task from a coroutine that has not begun. Returns its name."""
        name = self._free_name(handler)
        self._stacks[name] = self._new_stack(coroutine)
        return name

    def _new_stack(self, coroutine: object) -> Continuation | _Native:
        """Returns a stack that runs a coroutine which has not begun."""
        if self.step.coroutines is None:
            return Continuation(self._programs, [self._programs.first_frame(coroutine)])
        return _Native(coroutine)

    def send_without_reply(self, call: ServiceCall) -> None:
        """Sends a call that has no number, so that the service sends no reply."""
        receiver, method, arguments = call
        Protocol.send(self.process, receiver, Request(None, method, arguments))

    def _serve(self, caller: Any, request: Request) -> None:
        """Runs the method that another process calls. An `async def` becomes a task."""
        self.origin = Origin(caller, request.number, request.method)
        role = self._handlers.roles[self.step.me]
        try:
            result = role.serve(self.process, request.method, request.arguments)
        except BaseException as error:
            self._finish(None, error)
            return
        finally:
            self._handlers.runtime.conditions.note_served(role, self.process)

        if inspect.iscoroutine(result):
            self.begin(request.method, result)
        else:
            self._finish(result, None)

    def _finish(self, result: object, error: BaseException | None) -> None:
        """Ends a task or an atomic method."""
        finish(self._handlers, self.process, self.origin, result, error)

    def _receive(self, sender: Any, reply: Reply) -> None:
        """Gives a reply to the task that waits for it, and resumes that if its wait is over."""
        assert reply.number is not None, "a call without a number gets no reply"
        call = (sender, reply.number)
        # The reply is no longer in flight, so its number is free again.
        self._abandoned.discard(call)

        name = next((name for name, wait in self.waits.items() if call in wait.open_calls()), None)
        if name is None:
            self.has_ignored_reply = True
            return

        # Several attempts share this number. A real client would drop a reply to an earlier one,
        # so the search must try that too.
        if call in self._repeated and Protocol.any_of(self.process, [False, True]):
            self.has_ignored_reply = True
            return

        wait = self.waits[name]
        index = wait.open_calls()[call]
        if reply.error is None:
            # They are sorted, so that the order of arrival makes no further states.
            results = sorted([*wait.results, (index, reply.result)], key=lambda pair: pair[0])
            wait = wait._replace(results=tuple(results))
        else:
            wait = wait._replace(failed=wait.failed | {index})
        self.waits[name] = wait

        has_enough = len(wait.results) == wait.needed
        is_hopeless = len(wait.calls) - len(wait.failed) < wait.needed
        if has_enough or is_hopeless:
            assert is_hopeless == (reply.error is not None), "only this reply can have ended it"
            self._resume(name, _result(wait), reply.error)

    def _expire(self, name: str) -> None:
        """Resumes a task whose timer has fired. Any wait but a sleep raises `TimeoutError`."""
        wait = self.waits[name]._replace(has_timer=False)
        self.waits[name] = wait
        self._timed_out = wait if self._is_retry else None
        self._resume(name, None, None if wait.kind == "sleep" else TimeoutError())

    def _cancel(self, name: str, index: int) -> None:
        """Resumes a task with `CancelledError`, because the timer of one of its scopes has fired.

        The timers of the scopes within that one keep running until the exception leaves them. So
        they can interrupt a `finally` block that waits, as they do in `asyncio`.
        """
        wait = self.waits[name]
        assert not wait.scopes[index].has_expired, "the timer of a scope is set only once"
        expired = wait.scopes[index]._replace(has_expired=True)
        within = [scope._replace(is_overruled=True) for scope in wait.scopes[index + 1 :]]
        self.waits[name] = wait._replace(scopes=(*wait.scopes[:index], expired, *within))

        self._timed_out = wait if self._is_retry else None
        self._resume(name, None, CancelledError())

    def _resume(self, name: str, value: object, error: BaseException | None) -> None:
        """Ends the wait of a task. Its `await` raises `error` if there is one, or gives `value`."""
        wait = self.waits.pop(name)
        if wait.has_timer:
            Protocol.cancel_timer(self.process, _timer(name, wait.kind))
        if wait.is_due:
            Protocol.cancel_timer(self.process, _due_timer(name))
        self._abandon(wait)

        self.origin = wait.origin
        self._request = wait.request
        if name in self._stacks:
            self._run(name, list(wait.scopes), value, error)
        else:
            # Only a plain `on_input` that is made again after a crash waits without a stack.
            assert wait.request is not None
            self._begin_request(wait.request)

    def _abandon(self, wait: Wait) -> None:
        """Reserves the numbers of the unanswered calls of a wait, until their replies have come."""
        # On links that duplicate, no number is ever used again.
        if not self.step.group.has_duplicates:
            self._abandoned.update(wait.open_calls())

    def _run(
        self, name: str, scopes: list[Scope], value: object, error: BaseException | None
    ) -> None:
        """Runs a task until it ends, or until it comes to an `await` at which it must wait."""
        # Timers are set only once the task waits, which is at the same instant. So a scope that
        # ends at once has no effect, and an action that does nothing else still counts as disabled.
        new_timers: dict[str, tuple[Awaitable, TimerStart]] = {}

        while True:
            stack_name = _stack_name(name, len(scopes))
            stack = self._stacks[stack_name]
            try:
                awaited = stack.send(value) if error is None else stack.throw(error)
            except (ProtocolError, Cancelled):
                raise
            except BaseException as end:
                del self._stacks[stack_name]
                value, error = (end.value, None) if isinstance(end, StopIteration) else (None, end)
                if not scopes:
                    self._finish(value, error)
                    return
                error = self._leave(scopes.pop(), error, new_timers)
                continue

            self._use(awaited, stack)
            # As in `asyncio`, a timeout starts before the work that it limits.
            timed = awaited, self.step.timer_start()
            if awaited.kind == "coroutine":
                depth = len(scopes) + 1
                timer = _scope_timer(name, awaited.coroutine.__name__, depth)
                scopes.append(Scope(timer))
                new_timers[timer] = timed
                self._stacks[_stack_name(name, depth)] = self._new_stack(awaited.coroutine)
                value = error = None
                continue

            wait = self._send_calls(name, awaited, tuple(scopes))
            if not self._is_over_at_once(awaited):
                break
            self._abandon(wait)
            value = _result(wait)
            error = None

        new_timers[_timer(name, wait.kind)] = timed
        for timer, (awaited, start) in new_timers.items():
            if awaited.has_timer:
                self.step.add_timer(timer, awaited.ms, awaited.at, start)
        self.waits[name] = wait

    def _leave(
        self,
        scope: Scope,
        error: BaseException | None,
        new_timers: dict[str, tuple[Awaitable, TimerStart]],
    ) -> BaseException | None:
        """Ends a scope whose function has returned or raised `error`.

        Returns what its `q.timeout` raises. As in `asyncio`, a function that has been cancelled
        may still return a result or raise another exception, and those pass.
        """
        if scope.timer in new_timers:
            del new_timers[scope.timer]
        elif not scope.has_expired:
            Protocol.cancel_timer(self.process, scope.timer)

        if isinstance(error, CancelledError) and scope.has_expired and not scope.is_overruled:
            return TimeoutError()
        return error

    def _use(self, awaited: Any, stack: Any) -> None:
        """Notes that something is awaited, and refuses it if no state could hold that wait."""
        if type(awaited) is not Awaitable:
            self.step.refuse(
                "A handler can await only its own methods, calls of services, and q.until, "
                "q.sleep, q.timeout, q.gather and q.quorum.",
                stack.place(),
                NeedsReplay,
            )
        awaited.use()
        if awaited.kind == "until" and not stack.is_repeatable():
            message = "Write the condition where it is awaited: await q.until(lambda: ...)."
            self.step.refuse(message, awaited.place, NeedsReplay)

    def _is_over_at_once(self, awaited: Awaitable) -> bool:
        """Returns true if a wait needs no reply, or if its condition holds already."""
        if awaited.kind in ("gather", "quorum"):
            return awaited.needed == 0
        return awaited.kind == "until" and self._holds(awaited)

    def _awaited(self, name: str) -> Any:
        """Makes the `q.until` of a task anew, since its condition is a function and not stored."""
        depth = len(self.waits[name].scopes)
        awaited = self._stacks[_stack_name(name, depth)].awaited()
        # It is being awaited already, so it must not be reported as forgotten.
        self.unawaited.clear()
        return awaited

    def _holds(self, awaited: Any) -> bool:
        """Evaluates a condition. That may happen any number of times, so it must have no effect."""
        before = self._snapshot()
        self.step.is_in_condition = True
        try:
            holds = bool(awaited.condition())
        finally:
            self.step.is_in_condition = False
        if self._snapshot() != before:
            message = "A condition may only read, not change, send or choose."
            self.step.refuse(message, awaited.place)
        return holds

    def _snapshot(self) -> Any:
        """Returns a value that changes with the attributes, and with every effect or choice."""
        try:
            attributes = as_data(self.step.group.codec.freeze, Record(self._attributes))
        except (Unfreezable, _core.TooDeep):
            # If that is still so at the end of the step, the driver reports it with its line.
            attributes = None
        return len(self.step.effects), len(self.step.draws), attributes

    def _send_calls(self, name: str, awaited: Awaitable, scopes: tuple[Scope, ...]) -> Wait:
        """Numbers and sends the calls of an awaitable, if it has any. Returns the wait for it."""
        step = self.step
        has_timer = awaited.has_timer

        # A copy of the calls is kept, so that a retry after the timeout can be recognised.
        repeatable = None
        if (has_timer or scopes) and awaited.calls and step.group.merges_retries:
            repeatable = step.group.codec.thaw(step.freeze("call", awaited.calls, awaited.place))

        # If the first wait after a timeout makes the same calls, they keep their numbers. So a
        # loop of retries has finitely many states (see `Runner.only_repeats_calls`).
        timed_out = self._timed_out
        self._timed_out = None
        calls: list[OpenCall] = []
        if timed_out is not None and repeatable is not None and timed_out.repeatable == repeatable:
            calls += timed_out.calls
            self._repeated.update(calls)
        else:
            for to, _, _ in awaited.calls:
                calls.append((to, self._new_number(name, to, calls)))

        for (to, method, arguments), (_, number) in zip(awaited.calls, calls, strict=True):
            request = step.message(Request(number, method, arguments), awaited.place, to)
            step.effects.append(("send", to, request))

        return Wait(
            awaited.kind,
            self.origin,
            tuple(calls),
            awaited.needed,
            has_timer=has_timer,
            repeatable=repeatable,
            request=self._request,
            scopes=scopes,
        )

    def _new_number(self, task: str, to: int, taken: list[OpenCall]) -> CallId:
        """Returns a number for a call to `to` that no reply in flight can have.

        One part of it counts the boots, since replies may outlive a crash. `taken` has the earlier
        calls of the same wait.
        """
        boot = self._attributes.get(INCARNATION, 0)
        if self.step.group.has_duplicates:
            # A duplicate of any earlier reply may still come.
            self.step.reads |= READS_ME
            fresh = self._next_number or CallNumber(self.step.process(self.step.me), boot, 1)
            self._next_number = fresh._replace(index_in_boot=fresh.index_in_boot + 1)
            return fresh

        # Each task has numbers of its own, or else a state would show which has called first.
        used = {*taken, *self._abandoned}
        for wait in self.waits.values():
            used.update(wait.calls)
        number = 0
        while (to, (boot, task, number)) in used:
            number += 1
        return boot, task, number


def _result(wait: Wait) -> Any:
    """Returns the value of an `await` whose replies have come."""
    if wait.kind == "quorum":
        return {wait.calls[index][0]: result for index, result in wait.results}

    results = [result for _, result in wait.results]
    if wait.kind == "gather":
        return results
    return results[0] if results else None


def close(stacks: dict[str, _Native]) -> None:
    """Ends the coroutines of a run on plain objects. What their `finally` blocks do is ignored."""
    for stack in stacks.values():
        # A `finally` block may wait again, and then the coroutine must be closed once more.
        for _ in range(100):
            with contextlib.suppress(BaseException):
                stack.coroutine.close()


def _kept_variables(attributes: dict[str, Any]) -> Iterator[tuple[str, int, str, Any]]:
    """Yields the program, the place, the name and the value of each variable of each task."""
    for stack in attributes.get(FRAMES, {}).values():
        for program, place, variables in stack:
            for name, value in variables.items():
                yield program, place, name, value


def is_pending(error: BaseException, attributes: dict[str, Any]) -> bool:
    """Returns true if a task keeps an exception while it waits, as in a `finally` block."""
    return any(value is error for *_, value in _kept_variables(attributes))


def unfreezable_variable(
    codec: _core.Codec, programs: Programs, attributes: dict[str, Any]
) -> ProtocolError | None:
    """Explains which variable of a task cannot be kept in a state, if one is at fault."""

    def error_of(things: list[Any]) -> Exception | None:
        try:
            codec.freeze(tuple(things), True)
        except (Unfreezable, _core.Aliased, _core.TooDeep) as error:
            return error
        return None

    kept: list[Any] = [Record(item for item in attributes.items() if item[0] != FRAMES)]
    if error_of(kept) is not None:
        return None

    # The variables are added one by one, because the fault may be an alias between two of them.
    for program_name, place, variable, value in _kept_variables(attributes):
        kept.append(value)
        error = error_of(kept)
        if error is None:
            continue

        if isinstance(error, Unfreezable):
            why = f"holds {error.what}. {error.advice}"
        elif isinstance(error, _core.Aliased):
            why = f"shares a {type(error.args[0]).__name__} with something else. Copy that."
        else:
            why = "is nested ever more deeply."
        what = "A value that this line needs" if variable.startswith("_quorate") else variable
        program = programs.by_name[program_name]
        line = (program.code.co_filename, program.places[place].line)
        return NeedsReplay(f"{what} is kept during this wait, and {why}", line)
    return None
