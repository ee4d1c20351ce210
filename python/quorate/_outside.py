"""Refuses a class whose code has tried to reach the outside past Python, and names the line.

On Linux the kernel refuses such a call (`confinement/mod.rs`). But the code may catch the error,
and would then do less than it really does. So while code of packages runs, a profiler asks after
each call whether the kernel has refused anything. Where the kernel cannot help, the same profiler
stops the drivers that `_c_drivers.py` knows.

Once it is made, the refusal takes the place of every answer of the check.
"""

from __future__ import annotations

import contextlib
import ctypes
import gc
import os
import signal
import stat
import sys
import threading
from collections.abc import Callable, Iterator
from types import FrameType
from typing import Any

from . import _core, _virtual
from ._c_drivers import Drivers
from ._errors import Cancelled, Place, ProtocolError, innermost_place, is_of_python
from ._places import running_place

#: A function for `sys.setprofile`.
Profiler = Callable[[FrameType, str, Any], None]

#: The error number of a call that the kernel has refused, as in `kernel.rs`.
_REFUSED = 4021

_REACHES_OUTSIDE = "uses a real socket or starts a subprocess"


def prepare_thread() -> list[int] | None:
    """Returns the open sockets, or `None` if they are unknown. `confinement/mod.rs` calls it."""
    if sys.platform != "linux":
        return None
    signal.pthread_sigmask(signal.SIG_UNBLOCK, [signal.SIGSYS])

    try:
        # If garbage were closed during the check, a file could get its descriptor.
        if _open_sockets():
            gc.collect()
        return _open_sockets()
    except OSError:
        return None


def _open_sockets() -> list[int]:
    """Returns the descriptors of all sockets but the standard streams, which may be sockets too."""
    inodes = {}
    for descriptor in map(int, os.listdir("/proc/self/fd")):
        # The list has its own descriptor, which is closed by now.
        with contextlib.suppress(OSError):
            status = os.fstat(descriptor)
            if stat.S_ISSOCK(status.st_mode):
                inodes[descriptor] = status.st_ino

    streams = {inodes.get(descriptor) for descriptor in (0, 1, 2)}
    return [descriptor for descriptor, inode in inodes.items() if inode not in streams]


def _take_refused_call() -> bool:
    """Does what `_core.take_refused_call` does, and also asks `ctypes` for its copy of `errno`."""
    is_refused = _core.take_refused_call()
    if ctypes.get_errno() == _REFUSED:
        ctypes.set_errno(0)
        return True
    return is_refused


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
        self._is_watching = False
        #: The context of code that runs without the profiler.
        self.unwatched = _Unwatched(self)

    def check(self) -> None:
        """Raises `ProtocolError` if any code has tried to reach the outside."""
        if self._refusal:
            raise self._refusal

    def check_finally(self, place: Place) -> None:
        """Does what `check` does after the last step. `place` is blamed if no line is known."""
        has_tried = self._refusal is not None or _core.has_tried_to_connect()
        if has_tried and not (self._refusal and self._refusal.lineno):
            message = _virtual.outside_message(_REACHES_OUTSIDE, "Code that this class runs")
            self._refusal = ProtocolError(message, place)
        self.check()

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
            if drivers and (found := drivers.find(frame, event, argument)):
                self._refuse(*found, frame)
            if event == "call" and frame.f_trace:
                self._watch_lines(frame)
            if on_event:
                on_event(frame, event, argument)

        with self._lock:
            if self._is_watching and on_event is None:
                yield
                return

            self.has_missed_a_call |= _take_refused_call()
            usual = sys.getprofile()
            was_watching = self._is_watching
            self._is_watching = True
            try:
                # A finaliser may close a connection of the user's test, which is no part of a step.
                with _virtual.without_collector():
                    sys.setprofile(profile)
                    try:
                        yield
                    finally:
                        sys.setprofile(usual)
            finally:
                self._is_watching = was_watching
                if _take_refused_call():
                    self._refuse(_REACHES_OUTSIDE, None, sys._getframe())
                self.check()

    def _watch_lines(self, frame: FrameType) -> None:
        """Also asks after each line of a function that coverage traces.

        The profiler does not see a call of `ctypes` or of Cython, and would blame a later line.
        """
        trace_coverage: Any = frame.f_trace
        line = frame.f_lineno

        def trace(frame: FrameType, event: str, argument: Any) -> Any:
            nonlocal line
            if event != "opcode":
                if _take_refused_call():
                    self._refuse(_REACHES_OUTSIDE, (frame.f_code.co_filename, line), frame)
                line = frame.f_lineno
            return trace_coverage(frame, event, argument)

        frame.f_trace = trace

    def _refuse(self, what: str, place: Place | None, frame: FrameType) -> None:
        """Keeps the refusal, and ends the running code, which might try again for ever."""
        if self._refusal is None:
            message = _virtual.outside_message(what)
            if _virtual.is_importing():
                message += " If only an import does this, move it to the top of your file."
            self._refusal = ProtocolError(message, place or running_place())

        # Our own code must get to the end of what it undoes.
        if not is_of_python(frame.f_code.co_filename):
            raise Cancelled
