"""Refuses a class whose code has tried to reach the outside past Python, and names the line.

On Linux the kernel refuses such a call (`confinement/mod.rs`). But the code may catch the error,
and would then do less than it really does. So while code of packages runs, a profiler asks after
each call whether the kernel has refused anything. Where the kernel cannot help, the same profiler
stops the drivers that `c_drivers.py` knows. It also stops a write to the buffer of a socket or a
pipe (`_analysis/open_files.py`), which the kernel would see only when the buffer is flushed after
the check.

Once it is made, the refusal takes the place of every answer of the check.
"""

from __future__ import annotations

import contextlib
import ctypes
import gc
import signal
import sys
import threading
import traceback
from collections.abc import Callable, Iterator
from types import FrameType
from typing import Any, NoReturn

from quorate import _core
from quorate._analysis.open_files import effect_of_writing, has_new_channels, open_channels
from quorate._errors import Cancelled, ProtocolError
from quorate._execution.isolation.c_drivers import Drivers, is_for_test_tool
from quorate._execution.stacks import running_place
from quorate._source.places import Place, innermost_place, is_library, is_of_python
from quorate._virtual import worlds

#: A function for `sys.setprofile`.
Profiler = Callable[[FrameType, str, Any], None]

#: The error number of a call that the kernel has refused, as in `kernel.rs`.
_REFUSED = 4021

_REACHES_OUTSIDE = "uses a real socket, a pipe or an open file, or starts a subprocess"

#: The methods by which data gets into the buffer of a stream.
_WRITES = ("write", "writelines")

#: After so many refused calls, code is taken to be in a loop that catches every exception.
_ATTEMPTS_MAX = 3


def prepare_thread() -> list[int] | None:
    """Returns the open channels, or `None` if they are unknown. `confinement/mod.rs` calls it."""
    if sys.platform != "linux":
        return None
    signal.pthread_sigmask(signal.SIG_UNBLOCK, [signal.SIGSYS])

    # If garbage were closed during the check, a file could get its descriptor. A collection takes
    # longer than a small check, so it is not made for the channels that the program has always had.
    if has_new_channels():
        gc.collect()
    return open_channels()


def _take_refused_call() -> bool:
    """Does what `_core.take_refused_call` does, and also asks `ctypes` for its copy of `errno`."""
    is_refused = _core.take_refused_call()
    if ctypes.get_errno() == _REFUSED:
        ctypes.set_errno(0)
        return True
    return is_refused


def _clear_frames(errors: list[BaseException | None]) -> None:
    """Drops the local variables that some exceptions, and those behind them, keep alive."""
    seen = set()
    for error in errors:
        if error is None or id(error) in seen:
            continue
        seen.add(id(error))
        errors += [error.__cause__, error.__context__]

        # A frame also keeps its callers, which the traceback need not list.
        frames = [frame for frame, _ in traceback.walk_tb(error.__traceback__)]
        if frames:
            frames += [frame for frame, _ in traceback.walk_stack(frames[0])]
        for frame in frames:
            # A frame that is still running cannot be cleared.
            with contextlib.suppress(RuntimeError):
                frame.clear()


class _Unwatched(contextlib.AbstractContextManager[None]):
    """Notes after a block whether the kernel has refused one of its calls."""

    def __init__(self, outside: Outside) -> None:
        self._outside = outside

    def __enter__(self) -> None:
        return None

    def __exit__(self, *_: object) -> None:
        if _core.take_refused_call():
            self._outside.has_missed_a_call = True


class Outside:
    """What the code of one check has tried to reach."""

    def __init__(self) -> None:
        self._refusal: ProtocolError | None = None
        self._drivers = Drivers()
        #: Whether the kernel has refused a call while no code was watched.
        self.has_missed_a_call = False
        #: The mark of a refused call does not name its thread, so only one is watched at a time.
        self._lock = threading.RLock()
        #: The profiler of the innermost block that is watched, if there is one.
        self._profile: Profiler | None = None
        #: The number of calls that have been refused.
        self._attempts = 0
        #: Whether code may find a socket, a pipe or a file that is open already.
        self.may_have_channels = open_channels() != []
        #: The context of code that runs without the profiler.
        self.unwatched = _Unwatched(self)

    def check(self) -> None:
        """Raises `ProtocolError` if any code has tried to reach the outside."""
        if self._refusal:
            raise self._refusal

    def check_finally(self, place: Place, is_own: Callable[[str], bool]) -> None:
        """Does what `check` does after the last step.

        `place` is blamed if no line is known in a file that `is_own`. So it is if a role serves a
        real connection, whose methods are called by none of the user's lines.
        """
        has_tried = self._refusal is not None or _core.has_tried_to_connect()
        file = self._refusal.filename if self._refusal else None
        if has_tried and not (file and is_own(file)):
            message = worlds.outside_message(_REACHES_OUTSIDE, "Code that this class runs")
            self._refusal = ProtocolError(message, place)
        self.check()

    def collect_garbage(self, error: BaseException | None = None) -> None:
        """Runs the finalisers of what checked code has left, which would later run unconfined.

        That includes what only the traceback of an `error` keeps. If a finaliser reaches for the
        outside, `check_finally` raises the refusal.
        """
        # A handler that never returns keeps the lock, and its check is given up.
        if not self._lock.acquire(timeout=1):
            return
        try:
            with self.hiding_refused_finalisers(), contextlib.suppress(ProtocolError):
                with self.watched():
                    if error:
                        _clear_frames([error, self._refusal])
                    gc.collect()
        finally:
            self._lock.release()

    @contextlib.contextmanager
    def hiding_refused_finalisers(self) -> Iterator[None]:
        """Keeps Python from reporting the exceptions of finalisers once a refusal is certain.

        pytest would keep their tracebacks, and with those the objects of a process.
        """
        usual_hook = sys.unraisablehook

        def report(unraisable: Any) -> None:
            if self._refusal is None and not _core.has_tried_to_connect():
                usual_hook(unraisable)

        sys.unraisablehook = report
        try:
            yield
        finally:
            sys.unraisablehook = usual_hook

    @contextlib.contextmanager
    def watched(self, on_event: Profiler | None = None) -> Iterator[None]:
        """Runs a block under the profiler, which passes its events on to `on_event`.

        Raises `ProtocolError` if the block has tried to reach the outside, whatever it has raised.
        """
        take_refused_call = _core.take_refused_call
        drivers = None if _core.is_confined() else self._drivers

        # It runs twice for each call, so its usual cases must stay short.
        def profile(frame: FrameType, event: str, argument: Any) -> None:
            if take_refused_call():
                running = frame.f_back if event == "call" else frame
                self._refuse(_REACHES_OUTSIDE, innermost_place(running), frame)
            if event == "c_call" and argument.__name__ in _WRITES:
                self._refuse_buffering(getattr(argument, "__self__", None), frame)
            if drivers and (found := drivers.find(frame, event, argument)):
                self._refuse(*found, frame)
            if event == "call" and frame.f_trace:
                self._watch_lines(frame)
            if on_event:
                on_event(frame, event, argument)

        with self._lock:
            if self._profile and on_event is None:
                yield
                return

            self.has_missed_a_call |= _take_refused_call()
            usual = sys.getprofile()
            usual_trace = sys.gettrace()
            outer, self._profile = self._profile, profile
            try:
                # A finaliser may close a connection of the user's test, which is no part of a step.
                with worlds.without_collector():
                    sys.setprofile(profile)
                    try:
                        yield
                    finally:
                        if self._refusal:
                            sys.settrace(usual_trace)
                        sys.setprofile(usual)
            finally:
                self._profile = outer
                if _take_refused_call():
                    self._refuse(_REACHES_OUTSIDE, None, sys._getframe())
                self.check()

    def _watch_lines(self, frame: FrameType) -> None:
        """Also asks after each line of a function that coverage traces.

        The profiler does not see a call of `ctypes` or of Cython, and would blame a later line.
        """
        trace_coverage: Any = frame.f_trace
        line = frame.f_lineno

        def trace(frame: FrameType, event: str, argument: object) -> Any:
            nonlocal line
            if event != "opcode":
                if _take_refused_call():
                    self._refuse(_REACHES_OUTSIDE, (frame.f_code.co_filename, line), frame)
                line = frame.f_lineno
            return trace_coverage(frame, event, argument)

        frame.f_trace = trace

    def _refuse_buffering(self, stream: object, frame: FrameType) -> None:
        """Refuses a write that is about to begin, if its stream leads to the outside."""
        what = effect_of_writing(stream)
        if what and not is_for_test_tool(frame):
            self._refuse(what, innermost_place(frame), frame)
            # Python's own code, such as a handler of `logging`, must not fill the buffer either.
            self._cancel(frame)

    def _refuse(self, what: str, place: Place | None, frame: FrameType) -> None:
        """Keeps the refusal, and ends the running code, which might try again for ever."""
        if self._refusal is None:
            message = worlds.outside_message(what)
            if worlds.is_importing():
                message += " If only an import does this, move it to the top of your file."
            self._refusal = ProtocolError(message, place or running_place())

        # Our own code must get to the end of what it undoes.
        if not is_of_python(frame.f_code.co_filename):
            self._cancel(frame)

    def _cancel(self, frame: FrameType) -> NoReturn:
        """Raises `Cancelled`, and goes on watching in case the code catches that.

        Python removes a profiler or a tracer that raises an exception, so each restores the other.
        """
        self._attempts += 1
        sys.settrace(self._trace_cancelled)
        caller: FrameType | None = frame
        while caller is not None:
            if not is_library(caller.f_code.co_filename):
                caller.f_trace = self._trace_cancelled
            caller = caller.f_back
        raise Cancelled

    def _trace_cancelled(self, frame: FrameType, event: str, argument: object) -> None:
        """Restores the profiler, and ends a loop that has caught `Cancelled` again and again."""
        if self._profile is None:
            return
        if sys.getprofile() is None:
            sys.setprofile(self._profile)

        # This line is in the clause that catches the exception, so that clause cannot catch this
        # one. It also skips a `finally` block, which is why the first attempts are spared.
        if event == "line" and self._attempts >= _ATTEMPTS_MAX:
            raise Cancelled
