"""An `asyncio` event loop without sockets, threads and real time, whose runs can be repeated.

Both the package and the kit for adapters use this file, so it imports only Python's library. Beside
an adapter it is called `quorate_loop.py`.

Callbacks run in the order in which they were scheduled, as on the standard loop. A subclass decides
when a timer fires, and what becomes of an exception that nobody has caught.
"""

from __future__ import annotations

import asyncio
import collections
import itertools
from collections.abc import Callable
from typing import Any


class Future(asyncio.Future[Any]):
    """A future that is hashed by its number, so that a set of futures has one order in all runs."""

    def __init__(self, loop: EventLoop) -> None:
        self._number = next(loop.numbers)
        super().__init__(loop=loop)

    def __hash__(self) -> int:
        return self._number


class Task(asyncio.Task[Any]):
    """A task that is hashed and named by its number on its loop.

    `asyncio.wait` returns sets of tasks, and a `TaskGroup` cancels its tasks in the order of a set.
    """

    def __init__(self, coroutine: Any, loop: EventLoop, name: str | None, **options: Any) -> None:
        self.number = next(loop.numbers)
        super().__init__(coroutine, loop=loop, name=name or f"Task-{self.number}", **options)

    def __hash__(self) -> int:
        return self.number


class EventLoop(asyncio.AbstractEventLoop):
    """The callbacks and the tasks of one process. Its time is `now`, in seconds."""

    def __init__(self) -> None:
        self.now: Any = 0.0
        #: The callbacks that can run, the oldest first.
        self.ready: collections.deque[asyncio.Handle] = collections.deque()
        #: The tasks that are not known to be done, as an ordered set.
        self.tasks: dict[Task, None] = {}
        #: The exceptions that have left a callback.
        self.errors: list[BaseException] = []
        #: The numbers of futures and tasks.
        self.numbers = itertools.count(1)
        self._exception_handler: Any = None

    def add_timer(self, handle: asyncio.TimerHandle, delay: object) -> None:
        """Keeps a timer that is due in `delay` seconds. To fire it is to append it to `ready`."""
        raise NotImplementedError

    def remove_timer(self, handle: asyncio.TimerHandle) -> None:
        """Forgets a timer that is being cancelled. It may have fired already."""
        raise NotImplementedError

    def run_callback(self) -> None:
        """Takes the oldest callback from `ready`, and runs it unless it is cancelled."""
        handle = self.ready.popleft()
        if not handle.cancelled():
            handle._run()

    def time(self) -> Any:
        return self.now

    def call_soon(self, callback: Callable[..., Any], *arguments: Any, context: Any = None) -> Any:  # type: ignore[override]
        handle = asyncio.Handle(callback, arguments, self, context)
        self.ready.append(handle)
        return handle

    call_soon_threadsafe = call_soon  # type: ignore[assignment]

    def call_later(self, delay: Any, callback: Any, *arguments: Any, context: Any = None) -> Any:  # type: ignore[override]
        handle = asyncio.TimerHandle(self.now + delay, callback, arguments, self, context)
        self.add_timer(handle, delay)
        return handle

    def call_at(self, when: Any, callback: Any, *arguments: Any, context: Any = None) -> Any:  # type: ignore[override]
        handle = asyncio.TimerHandle(when, callback, arguments, self, context)
        self.add_timer(handle, when - self.time())
        return handle

    def _timer_handle_cancelled(self, handle: asyncio.TimerHandle) -> None:
        self.remove_timer(handle)

    def create_future(self) -> Future:
        return Future(self)

    def create_task(self, coroutine: object, *, name: str | None = None, **options: object) -> Task:  # type: ignore[override]
        task = Task(coroutine, self, name, **options)
        self.tasks[task] = None
        return task

    def call_exception_handler(self, context: dict[str, Any]) -> None:
        # Futures also report here when they are collected, which happens at no fixed time.
        if "handle" not in context:
            return
        if self._exception_handler is None:
            self.default_exception_handler(context)
        else:
            self._exception_handler(self, context)

    def default_exception_handler(self, context: dict[str, Any]) -> None:
        if "exception" in context:
            self.errors.append(context["exception"])

    def set_exception_handler(self, handler: object) -> None:
        self._exception_handler = handler

    def get_exception_handler(self) -> Any:
        return self._exception_handler

    def get_task_factory(self) -> None:
        return None

    def add_signal_handler(self, *_: Any) -> None:  # type: ignore[override]
        """Does nothing, because no signal ever comes."""

    def remove_signal_handler(self, *_: object) -> bool:
        return True

    def is_running(self) -> bool:
        return asyncio._get_running_loop() is self

    def is_closed(self) -> bool:
        return False

    def get_debug(self) -> bool:
        return False

    def set_debug(self, enabled: bool) -> None:
        """Does nothing, because the debug mode measures real time."""
