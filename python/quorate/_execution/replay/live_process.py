"""One process as live Python objects on an event loop of its own (decision 0082).

Terms:

- An *event* comes from outside: a boot, a request, a message, a timer or an action. As on a real
  loop, it is *polled*: it joins the callbacks at the beginning of the next *turn*. A turn runs the
  callbacks that were ready when it began.
- The *cascade* of an event is all that runs until the loop is *idle* again. A step may *stop*
  within a cascade, and the process then *goes on* by an action. An event that comes before that
  *overlaps* the cascade.
- A callback is *foreign* if it runs the user's code or a library's, or changes what such code can
  see. One that merely hands the result of a sleep or of a call to its task is not.
- An *interruption* is a timeout or a cancellation. It cancels a future at once, but the task that
  awaits this future learns of it only in the next turn.
- A cascade *spins* if it has more callbacks than one step may have, as a loop of `sleep(0)` does.

Nothing here can be copied. `executor.py` gets a process into a state by repeating its events.
"""

from __future__ import annotations

import asyncio
import contextlib
import contextvars
import ctypes
import dataclasses
import functools
import gc
import inspect
import sys
import types
from collections.abc import Callable, Iterator
from typing import Any, NamedTuple, NoReturn

from quorate._analysis.failed_calls import is_failed_call
from quorate._api.classes import Protocol, Service
from quorate._api.remote_calls import INCARNATION, REQUESTS, OpenCall, Origin, Reply, Request, Wait
from quorate._api.roles import SERVED
from quorate._api.step import READS_ME, Step
from quorate._api.waits import Awaitable, ServiceCall, running
from quorate._errors import BUGS, Cancelled, ProtocolError
from quorate._execution.handlers import Handlers
from quorate._execution.interface import Call
from quorate._execution.isolation.module_state import Changes
from quorate._execution.replay import set_iteration
from quorate._execution.replay.clock_and_chance import Numbers, Surroundings
from quorate._execution.replay.event_loop_timers import Timers
from quorate._execution.replay.event_loop_waits import Resumable, Waits
from quorate._execution.replay.iteration_bounds import Bounds
from quorate._execution.services import finish, method_of
from quorate._execution.stacks import free_name, running_place, waiting_place
from quorate._source.places import Place, head
from quorate._virtual import worlds
from quorate._virtual.event_loop import EventLoop, Task

#: The name of the action, and under synchrony of the timer, by which a stopped cascade goes on.
GO_ON = "resume the event loop"

#: The most callbacks of one step. A longer cascade counts as a loop that waits by `sleep(0)`.
CALLBACKS_MAX = 200

#: The most callbacks of each further step of such a loop.
SPINNING_CALLBACKS_MAX = 20

#: A cancellation needs a turn for each `wait_for` and each `TaskGroup` around a call. This leaves
#: time for a few of them.
TURNS_TO_CONNECT = 4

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

#: The callbacks of `asyncio` that cancel a future.
_CANCELLATIONS = ("_on_timeout", "cancel")


class Mark(NamedTuple):
    """What one callback was, and what was possible just before it."""

    is_foreign: bool
    #: Whether a turn began with it, and another event could have joined that turn.
    may_be_overlapped: bool
    #: Whether that event could have been an interruption or a plain handler, which another task
    #: might have seen.
    may_be_interrupted: bool
    #: Whether it is one of `asyncio` that may have ended a future, which a predicate may hold.
    may_end_future: bool


@dataclasses.dataclass
class _Handler:
    """A task that runs a handler, a method of a service, or what `q.spawn` has started."""

    name: str
    origin: Origin | None
    #: How often the check may still cancel it, and whether it has.
    cancellations_left: int = 0
    is_cancelled: bool = False
    has_begun: bool = False


class _Loop(EventLoop):
    """The event loop of a `Live`, whose timers are those of the engines."""

    def __init__(self, world: Surroundings, timers: Timers) -> None:
        super().__init__()
        self.world = world
        self._timers = timers
        #: The callbacks that join the next turn.
        self.polled: list[asyncio.Handle] = []
        #: The timers among those that were due when they were set, with their delays, in order.
        self._due: list[tuple[asyncio.Handle, Any]] = []
        #: The tasks that work on a request which would be made again after a crash.
        self.requests: dict[Task, Any] = {}
        #: The tasks for calls of services that only `gather` or `wait_for` can see.
        self.private_tasks: set[Task] = set()

    def time(self) -> Any:
        # `asyncio.timeout` adds its delay to one reading, and `call_at` subtracts the next one.
        caller = sys._getframe(1).f_globals.get("__name__", "")
        if caller.startswith("asyncio."):
            self.world.note_reading()
        if caller.startswith("asyncio.") or caller == EventLoop.__module__:
            return self.world.same_seconds(worlds.MONOTONIC_START)
        # A predicate has its own world, in which time may have passed since the latest event.
        return (worlds.running_world() or self.world).seconds(worlds.MONOTONIC_START)

    def call_later(self, delay: Any, callback: Any, *arguments: Any, context: Any = None) -> Any:  # type: ignore[override]
        # Its deadline is only for `when()`, so this is no reading for which a search tries values.
        self.now = self.world.last_seconds(worlds.MONOTONIC_START)
        self.world.note_reading()
        return super().call_later(delay, callback, *arguments, context=context)

    def add_timer(self, handle: asyncio.TimerHandle, delay: Any) -> None:
        if delay > 0:
            self._timers.add(handle, float(delay))
            return

        # It is due, and so joins the next turn. There it comes before those with later deadlines.
        self._due = [(other, since) for other, since in self._due if _is_in(other, self.polled)]
        first = sum(since < delay for _, since in self._due)
        last = sum(since <= delay for _, since in self._due)
        rank = self.world.step.pick("any_of", range(last, first - 1, -1)) if first < last else last
        if rank < len(self._due):
            follower = self._due[rank][0]
            self.polled.insert([other is follower for other in self.polled].index(True), handle)
        else:
            self.polled.append(handle)
        self._due.insert(rank, (handle, delay))

    def remove_timer(self, handle: asyncio.TimerHandle) -> None:
        self._timers.remove(handle)

    def create_task(self, coroutine: object, *, name: str | None = None, **options: object) -> Task:  # type: ignore[override]
        task = super().create_task(coroutine, name=name, **options)
        # It works on the same request as the code that has made it.
        if _request.get() is not None:
            self.requests[task] = _request.get()

        # One that has a coroutine runs the user's code, whose changes others can see.
        is_only_wait = type(coroutine) is Awaitable and coroutine.coroutine is None
        if is_only_wait and _is_called_from("gather", "wait_for"):
            self.private_tasks.add(task)
        return task

    def _refuse_control(self, *_: object, **__: object) -> NoReturn:
        self.world.refuse(
            "The check runs the event loop, so code cannot start, stop or configure it. Await the "
            "coroutine that your program gives to asyncio.run."
        )

    run_forever = run_until_complete = stop = close = set_task_factory = _refuse_control


def _is_in(handle: asyncio.Handle, handles: list[asyncio.Handle]) -> bool:
    """Does what `in` does, but without `==`, which compares the deadlines of timers."""
    return any(other is handle for other in handles)


def _without_start(effect: tuple[Any, ...]) -> tuple[Any, ...]:
    """Removes the `TimerStart` of an effect, since a repetition joins the steps of a cascade."""
    lengths = {"set_timer": 3, "set_timer_at": 3, "set_timer_between": 4}
    return effect[: lengths.get(effect[0])]


def _is_called_from(*names: str) -> bool:
    """Returns true if one of these functions of `asyncio` has called the caller's function."""
    frame: types.FrameType | None = sys._getframe(2)
    while frame is not None and frame.f_globals.get("__name__") == "asyncio.tasks":
        if frame.f_code.co_name in names:
            return True
        frame = frame.f_back
    return False


def _refusing(what: str) -> Callable[..., NoReturn]:
    return lambda loop, *_, **__: worlds.refuse_outside(loop.world, what)


for _what, _names in _OUTSIDE.items():
    for _name in _names.split():
        setattr(_Loop, _name, _refusing(_what))


class Live:
    """A process from its boot, or from a state of plain data. It is the `tasks` of its steps."""

    def __init__(
        self,
        handlers: Handlers,
        me: int,
        attributes: dict[str, Any],
        has_booted: bool,
        numbers: Numbers | None = None,
    ) -> None:
        """With `numbers`, it repeats a run of another process, and gets a float at each reading."""
        self._handlers = handlers
        self._me = me
        self._role = handlers.roles[me]
        step = Step(handlers, "start", me, ())
        #: The number of requests that may be made again, and those that the last crash has ended.
        self._accepted, self._interrupted = attributes.pop(REQUESTS, (0, ()))
        # A state has the number of its boots only if the process may restart.
        boots = attributes.pop(INCARNATION, int(has_booted))
        self.attributes = attributes
        self.process = handlers.process(attributes, step)

        self._module_state = handlers.runtime.module_state
        #: What it has changed in the modules and classes of packages.
        self.changes: Changes = {}

        self.world = Surroundings(handlers, step, boots, has_booted, numbers)
        self.counts = self.world.counts
        self._timers = Timers(self.world, self._note_line)
        self._waits = Waits(
            self.world, self._timers, self._name_of_task, self._note_line, self._before_call
        )
        self._loop = _Loop(self.world, self._timers)  # type: ignore[abstract]

        #: The number of callbacks that are left of this turn.
        self._left_in_turn = 0
        #: A mark for each callback since the latest event.
        self.marks: list[Mark] = []
        #: The coroutines that `q.spawn` has got.
        self._spawned: list[Any] = []
        #: Whether `start` is yet to be called.
        self._is_booting = not has_booted
        #: The marks of the callbacks that `start_ahead` has run, until their turn comes.
        self._marks_ahead: list[Mark] = []
        #: The number of timers that `start` has polled. Whatever is polled after them is an event.
        self._polled_ahead = 0
        #: Whether the cascade has had more callbacks than one step may have.
        self.is_spinning = False
        #: The effects of the code since the latest event, without the timers of the loop.
        self.effects: list[tuple[Any, ...]] = []

        self._handler_tasks: dict[Task, _Handler] = {}
        #: The other tasks, and the results of `gather`, that have ended with an exception.
        self._failed: list[asyncio.Future[Any]] = []
        #: The task that has run last, unless it has ended.
        self.last_task: Task | None = None
        self._has_had_request = False
        #: If it is set, it gets the line of each effect, for the listing of a counterexample.
        self.on_line: Callable[[Place | None], None] | None = None

    @property
    def step(self) -> Step:
        """The step that is being taken."""
        return self.world.step

    def _note_line(self, place: Place | None) -> None:
        if self.on_line:
            self.on_line(place)

    # The methods of a `Scheduler`.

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

    def method_of(self, process: int, name: str) -> Callable[..., Any] | None:
        """Returns the method that a call names, or raises `AttributeError`."""
        return method_of(self._handlers, self.step, process, name)

    def note_made(self, awaitable: Awaitable) -> None:
        """Notes that something is yet to be awaited."""
        self._waits.note_made(awaitable)

    def note_used(self, awaitable: Awaitable) -> bool:
        """Notes that something is awaited. Returns false if it has been before."""
        return self._waits.note_used(awaitable)

    def refuse(self, message: str, place: Place | None, kind: type[ProtocolError]) -> NoReturn:
        """Refuses the class, even if the handler catches the exception."""
        self.step.refuse(message, place, kind)

    def need_numbers(self) -> NoReturn:
        """Says that a time must be a `float`, as in a message."""
        self.world.need_numbers()

    def require_engine_clock(self) -> None:
        """Lets the check start again unless the engines give it a clock with numbers."""
        self.world.require_engine_clock()

    def send_without_reply(self, call: ServiceCall) -> None:
        """Sends a call that has no number, so that the service sends no reply."""
        receiver, method, arguments = call
        Protocol.send(self.process, receiver, Request(None, method, arguments))

    def spawn(self, coroutine: Any) -> None:
        """Adds a task that begins in a later step."""
        name = free_name(getattr(coroutine, "__name__", "task"), self._handler_names())
        self.counts.count_wait(running_place())
        self._spawned.append(coroutine)

        async def later() -> None:
            await self._waits.until(f"resume {name}", lambda: True, is_prompt=True)
            await coroutine

        self._handler_tasks[self._loop.create_task(later())] = _Handler(name, None)

    def _handler_names(self) -> set[str]:
        """Returns the names of all handlers that have begun and not ended."""
        return {handler.name for handler in self._handler_tasks.values()}

    def _name_of_task(self) -> str:
        """Returns the name of the running handler, or else a name for the running task."""
        task: Any = asyncio.current_task(self._loop)
        handler = self._handler_tasks.get(task)
        return handler.name if handler else getattr(task.get_coro(), "__name__", "task")

    # The events.

    def resumable(self) -> list[str]:
        """Returns the names of the fair actions that are possible now."""
        names = [name for name, wait in self._waits.resumable.items() if wait.condition()]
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
        return not (self._loop.ready or self._loop.polled or self._marks_ahead)

    def use_step(self, step: Step) -> None:
        """Lets `step` record all that the code does from now on."""
        assert step.me == self._me, "a process takes only its own steps"
        self.world.use_step(step)
        step.tasks = self
        step.reads |= READS_ME
        object.__setattr__(self.process, "_quorate", step)

    def poll(self, call: Call) -> None:
        """Lets an event join the next turn. It must be called within `activated`."""
        arguments = self._handlers.codec.thaw(call.arguments)
        if call.arguments.has_instants():
            self.require_engine_clock()

        # Code that spins is waiting for this event, so that is no overlap worth a bound.
        is_overlap = not (self.is_idle() or self.is_spinning)
        if is_overlap:
            self.counts.count_overlap()
        self.marks = []
        self.effects = []

        # Time passes before each event but a boot, an overlap, and the end of a prompt wait.
        # A timer lets its own time pass.
        name = arguments[0] if call.handler in ("on_timer", "action") else None
        name = name if type(name) is str else None
        fired = self._timers.fire(name) if name and call.handler == "on_timer" else []
        resumable = self._waits.resumable.get(name or "")
        if not (
            fired or is_overlap or call.handler == "start" or resumable and resumable.is_prompt
        ):
            self.world.timeline.advance()
        self.world.begin_event()

        if fired:
            self._loop.polled += fired
        elif resumable:
            self._add_polled(self._waits.resumable.pop(name or "").resume)
        elif name in self.cancellable():
            self._cancel(self.cancellable()[name])
        elif call.handler == "on_message" and type(arguments[1]) is Reply:
            sender, reply = arguments
            waiting, index = self._waits.calls.pop((sender, reply.number))
            self._add_polled(self._waits.receive, waiting, index, reply)
        else:
            if call.handler == "start":
                self._resume_requests()
            self.counts.count_event(call, arguments)
            self._add_polled(self._begin, call, arguments)

    async def _before_call(self) -> None:
        """May cancel a handler while a call is not yet sent, as if it waited for a connection."""
        if not self.cancellable():
            return
        name = self.step.pick("any_of", [None, *self.cancellable()])
        if name is None:
            return

        await self._waits.until(f"{name} before a call is sent", lambda: True, is_prompt=True)
        if name in self.cancellable():
            self._cancel(self.cancellable()[name])

        # The call is still sent if the cancellation does not reach it, as under `asyncio.shield`.
        for _ in range(TURNS_TO_CONNECT):
            await asyncio.sleep(0)

    def _cancel(self, task: Task) -> None:
        self._handler_tasks[task].cancellations_left -= 1
        self._handler_tasks[task].is_cancelled = True

        # Another task cancels it, and that may run before it. So it can end at a `sleep(0)` too.
        self._add_polled(task.cancel)
        self._loop.ready.appendleft(self._loop.polled.pop())
        if self._left_in_turn:
            self._left_in_turn += 1

    def publish(self) -> list[tuple[Any, ...]]:
        """Returns the effects that give the engines the timers of the loop, as a step ends."""
        # Under synchrony no time passes before a task goes on. A loop that spins takes time.
        prompt = []
        for name in self.resumable() if self._handlers.is_synchronous else ():
            if not self.is_spinning if name == GO_ON else self._waits.resumable[name].is_prompt:
                prompt.append(name)
        return self._timers.publish(self.is_idle() or self.is_spinning, prompt)

    def _add_polled(self, callback: Callable[..., Any], *arguments: object) -> None:
        """Polls a callback, in a context that has only what the user has set before the check."""
        context = contextvars.Context()
        for variable, value in self._handlers.design.inspection.context_values.items():
            context.run(variable.set, value)
        context.run(running.set, self)
        self._loop.polled.append(asyncio.Handle(callback, arguments, self._loop, context))

    def _resume_requests(self) -> None:
        """Lets each request that the crash has ended be made again."""
        for request in self._interrupted:
            nothing = self._handlers.codec.freeze(())
            call = Call("on_input", self._me, 0, nothing, nothing, ())
            resume = functools.partial(self._repeat_request, call, request)
            action = free_name("resume on_input", self._waits.resumable)
            self._waits.resumable[action] = Resumable(resume, lambda: True, False)

    def _repeat_request(self, call: Call, request: tuple[Any, ...]) -> None:
        self._interrupted = tuple(other for other in self._interrupted if other != request)
        _request.set(request)
        self._start_task("on_input", self._handlers.call_handler(call, self.process, request[0]))

    def open_requests(self) -> tuple[int, tuple[Any, ...]] | None:
        """Returns the value of the durable attribute `REQUESTS`, if it has one."""
        if not self._accepted:
            return None
        requests = list(self._interrupted)
        for request in self._loop.requests.values():
            if request not in requests:
                requests.append(request)
        return self._accepted, tuple(sorted(requests))

    def _begin(self, call: Call, arguments: tuple[Any, ...]) -> None:
        """Calls the handler of an event, or the method of a call. A coroutine becomes a task."""
        if call.handler == "on_message" and type(arguments[1]) is Request:
            self._serve(*arguments)
            return

        if call.handler == "on_input":
            self._has_had_request = True
            if self._handlers.repeats_requests(self._me):
                # The engines repeat a request whose first step a crash has cut short. If that step
                # has stored the request, `_resume_requests` has taken care of it already.
                if self._accepted >= self._handlers.repeatable_requests:
                    return
                self._accepted += 1
                _request.set((arguments, self._accepted))

        name = arguments[0] if call.handler == "action" else call.handler
        # An action does not begin again while it waits. Its first run may have begun in this turn.
        if call.handler == "action" and name in self._handler_names():
            return
        self._is_booting = False
        result = self._handlers.call_handler(call, self.process, arguments)
        self._start_task(name, result, is_action=call.handler == "action")
        if call.handler == "start" and issubclass(self._role.cls, Service):
            self._refuse_shared_database()
            self.world.transactions.commit_first_rows()

    def _refuse_shared_database(self) -> None:
        """Refuses a served connection that this process has got from a package, and not opened."""
        served = self.attributes.get(SERVED)
        is_database = any(base.__module__ == "sqlite3" for base in type(served).__mro__)
        is_connection = is_database and hasattr(served, "commit")
        if is_connection and served not in self.world.transactions.connections:
            message = "All replays would share this database. Give q.role a function that connects."
            self._refuse_service(message)

    def _serve(self, caller: Any, request: Request) -> None:
        """Calls the method of a call, and replies unless that method waits."""
        _origin.set(Origin(caller, request.number, request.method))
        self._refuse_service(self.world.transactions.fault_before(caller, request))

        try:
            result = self._role.serve(self.process, request.method, request.arguments)
        except BaseException as error:
            finish(self._handlers, self.process, self.origin, None, error)
            return
        finally:
            self._handlers.runtime.conditions.note_served(self._role, self.process)
        if not self._start_task(request.method, result):
            self._refuse_service(self.world.transactions.fault_after(request))
            finish(self._handlers, self.process, self.origin, result, None)

    def _refuse_service(self, fault: str | None) -> None:
        """Refuses the design if there is a fault, and names the line that makes this service."""
        if fault is not None:
            factory: Any = self._role.factory
            maker = factory.__init__ if inspect.isclass(factory) else factory
            self.step.refuse(fault, head(maker or self._role.cls.start))

    def _start_task(self, name: str, result: object, is_action: bool = False) -> bool:
        """Starts a task if a handler has returned something to await. Returns true if it has."""
        if not inspect.isawaitable(result):
            return False

        async def awaiting() -> Any:
            return await result

        is_request = name == "on_input" or is_action
        task = self._loop.create_task(result if inspect.iscoroutine(result) else awaiting())
        self._handler_tasks[task] = _Handler(
            free_name(name, self._handler_names()),
            self.origin,
            cancellations_left=Bounds(*self._handlers.setup.replay_bounds).cancellations
            if is_request
            else 0,
        )

        # An `async def` has only made its coroutine, so none of its code has run in this callback.
        # A plain function or a decorator may have done anything before it returned one.
        is_served = self._role.factory is not None and name != "start"
        owner = self.attributes[SERVED] if is_served else type(self.process)
        handler = inspect.getattr_static(owner, name, None)
        code = getattr(handler, "__code__", None)
        is_own = inspect.iscoroutine(result) and result.cr_code is code
        self.marks[-1] = self.marks[-1]._replace(is_foreign=not is_own)
        return True

    # The callbacks.

    @contextlib.contextmanager
    def activated(self, is_repeated: bool = False) -> Iterator[None]:
        """Makes this the running loop and the world of its thread, and gives modules its state.

        The block `is_repeated` if it changes nothing that it has not changed in an earlier run.
        """
        outer_loop = asyncio._get_running_loop()
        outer_hooks = sys.get_asyncgen_hooks()
        asyncio._set_running_loop(self._loop)
        sys.set_asyncgen_hooks(finalizer=self._close_generator)
        try:
            with (
                self._module_state.entered(self.changes, is_repeated),
                worlds.entered(self.world),
            ):
                yield
        finally:
            sys.set_asyncgen_hooks(*outer_hooks)
            asyncio._set_running_loop(outer_loop)

    def _close_generator(self, generator: Any) -> None:
        """Runs the `finally` blocks of an abandoned async generator, as the standard loop does.

        That loop makes the task only in the next turn, so the blocks run in the turn after it.
        """
        if not self._loop.is_running():
            return

        # The last reference to a cancelled task is dropped between two callbacks. The context
        # there belongs to no process, so a call of a service would not find its caller.
        context = contextvars.copy_context() if running.get() is self else contextvars.Context()
        context.run(running.set, self)
        self._loop.call_soon(self._loop.create_task, generator.aclose(), context=context)

    def start_ahead(self) -> None:
        """Runs `start` to its end or its first wait, if the cascade has stopped before that.

        No handler and no predicate may meet a process without its attributes. The turn of `start`
        stays open, so an event that comes next still precedes the tasks that `start` has made.
        """
        stop = len(self.marks)
        while self._is_booting or self._is_start_next():
            self.run_callback()

        if len(self.marks) > stop:
            assert self._left_in_turn == 0, "start is alone in its turn"
            self.marks, self._marks_ahead = self.marks[:stop], self.marks[stop:]
            self._polled_ahead = len(self._loop.polled)

    def _is_start_next(self) -> bool:
        """Returns true if all that is to run is the beginning of an `async def start`."""
        handlers = self._handler_tasks.values()
        is_waiting = any(handler.name == "start" and not handler.has_begun for handler in handlers)
        return is_waiting and len(self._loop.ready) == 1 and not self._loop.polled

    def _catch_up(self) -> None:
        """Counts a callback that has run ahead. The events since then join the last one's turn."""
        self.marks.append(self._marks_ahead.pop(0))
        if not self._marks_ahead:
            events = self._loop.polled[self._polled_ahead :]
            del self._loop.polled[self._polled_ahead :]
            self._loop.ready.extendleft(reversed(events))
            self._left_in_turn = len(events)

    def run_callback(self) -> None:
        """Runs the next callback, and raises an exception that it has left uncaught."""
        if self._marks_ahead:
            self._catch_up()
            return

        loop = self._loop
        may_be_overlapped = self._left_in_turn == 0 and self._expects_event()
        # A plain handler also acts at once, and a task that it wakes runs only in the next turn.
        may_be_interrupted = len(loop.tasks) > 1 and (
            self._expects_interruption() or self._is_listening()
        )
        if self._left_in_turn == 0:
            loop.ready.extend(self._loop.polled)
            self._loop.polled.clear()
            self._left_in_turn = len(loop.ready)
        self._left_in_turn -= 1

        callback = loop.ready[0]._callback  # type: ignore[attr-defined]
        task: Any = getattr(callback, "__self__", None)
        is_step = isinstance(task, asyncio.Task) and getattr(callback, "__name__", "") != "cancel"
        is_foreign = self._is_foreign(callback, is_step)
        is_cancellation = getattr(callback, "__name__", "") in _CANCELLATIONS
        may_end_future = is_foreign is None or is_cancellation
        mark = Mark(bool(is_foreign), may_be_overlapped, may_be_interrupted, may_end_future)
        self.marks.append(mark)
        if is_step:
            self.last_task = task
            if task in self._handler_tasks:
                self._handler_tasks[task].has_begun = True

        effect_count = len(self.step.effects)
        ready_count = len(loop.ready)
        loop.run_callback()
        if is_step and (place := set_iteration.loop_over_set(task)):
            self.step.refuse(set_iteration.REFUSAL, place)
        if is_foreign is None:
            self.marks[-1] = self.marks[-1]._replace(is_foreign=len(loop.ready) >= ready_count)
            self._note_gathered(callback)
        if self.step.refusal:
            raise self.step.refusal
        if loop.errors:
            raise loop.errors[0]

        # A task that is cancelled before it has begun drops its arguments, which is no mistake.
        has_failed = is_step and task.done() and (task.cancelled() or task._exception is not None)
        if self.world.forgotten and not has_failed:
            raise self.world.forgotten[0]
        self.world.forgotten.clear()

        if is_step and task.done():
            self._end_task(task)
        self.effects += map(_without_start, self.step.effects[effect_count:])
        if self.is_idle():
            self.is_spinning = False
            self._raise_unretrieved()

    def _is_foreign(self, callback: Any, is_step: bool) -> bool | None:
        """Returns `None` for an inner callback of `asyncio`: it is foreign if it wakes anything."""
        if callback is None:
            return False
        if is_step:
            return callback.__self__ not in self._loop.private_tasks

        name = getattr(callback, "__name__", "")
        function = callback.func if type(callback) is functools.partial else callback
        module = getattr(callback, "__module__", None) or ""
        is_of_wait = getattr(function, "__module__", None) == Waits.__module__
        is_of_future = inspect.isbuiltin(callback) and asyncio.isfuture(callback.__self__)
        if not (is_of_wait or is_of_future or module.startswith("asyncio.")):
            return True

        if name in _CANCELLATIONS:
            # In a process that does nothing else, no handler can see the cancelled future.
            return len(self._loop.tasks) > 1 or self._is_listening() or self._expects_interruption()
        if name == "_set_result_unless_cancelled" or is_of_wait:
            return False
        return None if module.startswith("asyncio.") and name.startswith("_") else True

    def _note_gathered(self, callback: object) -> None:
        """Notes the exception that `gather` or `shield` has passed on, which nobody may await."""
        if inspect.isfunction(callback) and "outer" in callback.__code__.co_freevars:
            outer = inspect.getclosurevars(callback).nonlocals["outer"]
            is_cancelled = isinstance(outer._exception, asyncio.CancelledError)
            if outer._exception is not None and not is_cancelled and outer not in self._failed:
                self._failed.append(outer)

    def _is_listening(self) -> bool:
        """Returns false only if no handler can begin before the cascade has ended."""
        role = self._role
        if role.actions or not role.takes_only_replies or hasattr(role.cls, "on_timer"):
            return True
        is_request_polled = any(self._is_request(handle) for handle in self._loop.polled)
        has_had_request = self._has_had_request or is_request_polled
        return role.has_inputs and (self._handlers.has_many_requests or not has_had_request)

    def _expects_event(self) -> bool:
        """Returns false only if no further event can come before the cascade has ended."""
        is_waiting = self._waits.calls or self._timers.can_fire() or self._waits.resumable
        return bool(is_waiting or self._is_listening() or self.cancellable())

    def _expects_interruption(self) -> bool:
        return self._timers.can_interrupt() or bool(self.cancellable())

    def _is_request(self, handle: Any) -> bool:
        return bool(handle._callback == self._begin and handle._args[0].handler == "on_input")

    def _end_task(self, task: Any) -> None:
        """Takes the result of a task that has just ended."""
        # Its exception refers to its variables, and would keep a generator in one from closing.
        self.last_task = None
        self._loop.tasks.pop(task, None)
        self._loop.requests.pop(task, None)
        self._loop.private_tasks.discard(task)
        handler = self._handler_tasks.pop(task, None)
        if handler is None:
            error = None if task.cancelled() else task._exception
            if isinstance(error, ProtocolError | Cancelled):
                raise error
            # The error of a failed call only ends its task, even if nobody awaits that.
            if error is not None and not is_failed_call(error):
                self._failed.append(task)
            return

        if task.cancelled() and handler.is_cancelled:
            return
        try:
            result = task.result()
        except BaseException as error:
            finish(self._handlers, self.process, handler.origin, None, error)
        else:
            finish(self._handlers, self.process, handler.origin, result, None)

    def _raise_unretrieved(self) -> None:
        """Raises the exception of a task if it is a bug, or if nothing is under way to await it."""
        self._failed = [task for task in self._failed if task._log_traceback]
        if not self._failed:
            return

        # A heartbeat goes on for ever, so the bound on its loop ends the wait for the process.
        has_handler = bool(self._handler_tasks) and (self._expects_event() or bool(self._timers))
        is_waiting = self._timers or self._waits.calls or self._waits.resumable
        may_be_awaited = has_handler or (is_waiting and not self.counts.beyond)
        for task in self._failed:
            error: Any = task._exception
            if isinstance(error, BUGS) or not may_be_awaited:
                raise error
        self.counts.note_unawaited(type(error).__name__)

    def is_pending(self, error: BaseException) -> bool:
        """Returns true if an exception is still on its way, as during a `finally` that waits."""
        if any(task._exception is error for task in self._failed):
            return True

        # The exception may be in a variable, or in a list or a group of exceptions in one.
        things: list[Any] = [task.get_coro() for task in self._loop.tasks]
        seen = set()
        kinds = (
            types.CoroutineType,
            types.AsyncGeneratorType,
            types.GeneratorType,
            types.FrameType,
        )
        for thing in things:
            if thing is error:
                return True
            cls = type(thing)
            is_container = issubclass(cls, (*kinds, BaseException, list, tuple))
            is_of_asyncio = cls.__module__.startswith("asyncio.") or "async_generator" in str(cls)
            if id(thing) not in seen and (is_container or is_of_asyncio):
                seen.add(id(thing))
                things += gc.get_referents(thing)
        return False

    def spin(self) -> None:
        """Notes that a cascade has had as many callbacks as one step may, and has not ended."""
        self.is_spinning = True
        self.world.spin()
        self.counts.count_spin(waiting_place(self.last_task))

    def awaited_calls(self) -> frozenset[OpenCall]:
        """Returns the receiver and the number of each call whose reply it awaits."""
        return frozenset(self._waits.calls)

    def tasks(self) -> list[Task]:
        """Returns the tasks that have not ended, the oldest first."""
        return list(self._loop.tasks)

    def summary(self) -> tuple[Any, ...]:
        """Returns what it waits for, as plain data. A repetition must give the same."""
        timers = self._timers.summary()
        return (
            timers,
            tuple(self._waits.calls),
            len(self._loop.tasks),
            len(self.marks),
            self.is_idle(),
        )

    def has_only_attributes(self) -> bool:
        """Returns true if nothing but its attributes can matter to what the process does next."""
        is_waiting = self._loop.tasks or self._timers or self._waits.resumable or self._failed
        has_counters = self.world.has_memory() or self.changes
        # A duplicate of an old reply could be taken for the reply to a new call of its number.
        has_old_calls = self._waits.call_count and self._handlers.has_duplicates
        is_special = self.counts.beyond or self._loop.get_exception_handler()
        return self.is_idle() and not (is_waiting or has_counters or has_old_calls or is_special)

    def close(self) -> None:
        """Cancels all tasks, so that no `finally` block runs later within a step of another."""
        loop = self._loop
        self.use_step(Step(self._handlers, "start", self._me, ()))
        self._loop.polled.clear()

        # A `finally` block may use a connection that no step has used yet.
        outside = self._handlers.runtime.outside
        watched = outside.watched() if loop.tasks else contextlib.nullcontext()
        with self.activated(is_repeated=not loop.tasks), watched:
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

        # Python would warn that these were never awaited.
        for coroutine in filter(inspect.iscoroutine, self._spawned):
            if inspect.getcoroutinestate(coroutine) == inspect.CORO_CREATED:
                coroutine.close()

        # A task that swallows every cancellation would also outlast its finaliser.
        if loop.tasks:
            ctypes.pythonapi.Py_IncRef(ctypes.py_object(self))
