"""Runs a check on a worker thread, while the calling thread shows progress and handles Ctrl-C.

The engines are written in Rust, and call the user's handlers from their own threads. Python
delivers Ctrl-C only to its main thread, and only while that runs Python code. So the main thread
must not be the one that waits inside Rust.

A *subject* is a user's class that has been read and validated (`subject.py`).
"""

from __future__ import annotations

import atexit
import dataclasses
import json
import os
import sys
import threading
import time
from collections.abc import Callable, Mapping
from types import FrameType
from typing import Any, TypeVar

from quorate import _core
from quorate._check.subject import Subject
from quorate._check.verdict import Verdict
from quorate._errors import Cancelled, QuestionError, UnfinishedError
from quorate._printable import printable_line
from quorate._source.places import PACKAGE, Place, innermost_place

T = TypeVar("T")

_STACK_BYTES = 64 << 20

#: The extension knows only the latest check, so checks take turns.
_one_at_a_time = threading.Lock()

#: The modules through which the engines call the user's code.
_CALLERS = tuple(
    f"{PACKAGE}.{name}"
    for name in (
        "_check.attempt",
        "_check.subject",
        "_execution.driver",
        "_execution.evaluator",
        "_proofs.anonymous",
        "_proofs.automaton",
    )
)


def _is_in_handler(frame: FrameType | None) -> bool:
    """Returns true if a stack shows that an engine has called into Python."""
    while frame and frame.f_globals.get("__name__") not in _CALLERS:
        frame = frame.f_back
    return frame is not None


class _SleepForEver(BaseException):
    """Stops the thread in which it is raised. No `except` can prevent that, since Python makes the
    instance before it runs one."""

    _never_released = threading.Lock()
    _never_released.acquire()

    def __init__(self) -> None:
        self._never_released.acquire()


def _cancel_handlers(exception: type[BaseException] = Cancelled) -> Place | None:
    """Raises an exception in each thread that is in a handler. Returns the line of one of them."""
    import ctypes

    place = None
    for thread, frame in sys._current_frames().items():
        if _is_in_handler(frame):
            place = innermost_place(frame) or place
            ctypes.pythonapi.PyThreadState_SetAsyncExc(
                ctypes.c_ulong(thread), ctypes.py_object(exception)
            )
    return place


class _LastAtExit:
    """Stops the handlers that were given up and still run, when Python drops this object.

    A Python that shuts down ends each thread that wants its lock, and that aborts the process if
    the thread has come from Rust. A sleeping thread keeps its locks, which another function for
    `atexit` may need, as that of `logging` does. Python drops their arguments after the last one.
    """

    def __del__(self) -> None:
        if any(map(_is_in_handler, sys._current_frames().values())):
            _cancel_handlers(_SleepForEver)
            time.sleep(0.1)


atexit.register(id, _LastAtExit())


def refuse_endless(why: str) -> None:
    """Raises an error with the line of a handler that still runs, if any. `class.rs` calls it."""
    place = _cancel_handlers()
    if place:
        advice = "A handler must end: to wait, return, and go on when the next message comes."
        raise UnfinishedError(f"{why}. {advice}", place)


class _ProgressLine:
    """Shows progress on a terminal or in a notebook, after the first second."""

    def __init__(self) -> None:
        is_terminal = sys.stderr is not None and sys.stderr.isatty()
        is_wanted = os.environ.get("QUORATE_PROGRESS") != "off"
        self.is_watched = is_wanted and (is_terminal or "ipykernel" in sys.modules)
        self.started = time.monotonic()
        #: The length of the line that is on the screen.
        self.width = 0

    def show(self, text: str) -> None:
        seconds = time.monotonic() - self.started
        if self.is_watched and seconds > 1 and text:
            self.write(f"{printable_line(text)} [{seconds:.0f} s]")

    def write(self, line: str) -> None:
        """Overwrites the line on the screen. An empty `line` erases it."""
        if line or self.width:
            print(f"\r{line:{self.width}}", end="" if line else "\r", file=sys.stderr, flush=True)
        self.width = len(line)


def supervise(
    work: Callable[[], T],
    engine: _core.Engine,
    clean_up: Callable[[BaseException | None], None] | None = None,
    watchdog: Callable[[_core.Engine], None] | None = None,
) -> T:
    """Does `work` on another thread, and returns its result or raises its exception.

    If this thread is interrupted meanwhile, as by Ctrl-C or by an exception of `watchdog`, it stops
    the engine first. It calls `clean_up` at the end, with the exception if any, before any other
    check can begin.
    """
    # The outer check holds the lock, so the inner one would wait for ever.
    if _is_in_handler(sys._getframe()):
        raise QuestionError("a handler cannot start a check itself")

    results: list[T] = []
    errors: list[BaseException] = []
    done = threading.Event()

    def target() -> None:
        try:
            results.append(work())
        except BaseException as error:
            errors.append(error)
        done.set()

    with _one_at_a_time:
        usual_stack_size = threading.stack_size(_STACK_BYTES)
        threading.Thread(target=target, daemon=True).start()
        threading.stack_size(usual_stack_size)

        line = _ProgressLine()
        try:
            while not done.wait(0.1):
                line.show(engine.progress())
                if watchdog:
                    watchdog(engine)
        finally:
            line.write("")
            if not done.is_set():
                _interrupt(engine, done)
            if clean_up:
                clean_up(errors[0] if errors else None)

    if errors:
        raise errors[0]
    return results[0]


def _interrupt(engine: _core.Engine, done: threading.Event) -> None:
    """Stops an engine, and waits for at most three seconds until its thread is `done`."""
    engine.stop()
    for _ in range(30):
        if done.wait(0.1):
            return
        # The engine sees the stop only between handlers, and one of them may be in a loop.
        _cancel_handlers()


@dataclasses.dataclass
class Output:
    """The keywords that say how an answer is shown. `functions.rs` reads them."""

    #: Whether a report ends with command lines, and not with calls of this package.
    as_commands: bool
    svg: Any = None
    html: Any = None
    trace: Any = None
    quiet: bool = False
    verbose: bool = False

    def take(self, keywords: Mapping[str, Any]) -> dict[str, Any]:
        """Stores the keywords that are fields of this class, and returns the remaining ones.

        A keyword that is `None` or an empty sequence counts as left out.
        """
        remaining = {}
        for key, value in keywords.items():
            if value in (None, [], ()):
                continue
            if key in vars(self):
                setattr(self, key, value)
            else:
                remaining[key] = value
        return remaining


def _word(value: object) -> str:
    """Spells an item of a list or a table as the command line does: `None` is "-", `True` is 1."""
    if value is None:
        return "-"
    if isinstance(value, bool):
        return str(int(value))
    return str(value)


def _as_json(key: str, value: object) -> Any:
    """Returns the value of a keyword as a scenario file would have it."""
    if isinstance(value, bool):
        return value
    if isinstance(value, Mapping):
        return {name: _word(item) for name, item in value.items()}
    if isinstance(value, list | tuple):
        return [_word(item) for item in value]
    if key == "budget" and isinstance(value, int | float):
        return f"{value}s"
    return str(value)


def verdict_of(subject: Subject | None, work: Callable[[_core.Engine], dict[str, Any]]) -> Verdict:
    """Does `work` on an engine that knows `subject` beside the built-in protocols."""
    engine = _core.Engine(subject)
    if subject is None:
        return Verdict(**supervise(lambda: work(engine), engine))

    def work_on_engine() -> dict[str, Any]:
        with subject.attempt.runtime.outside.hiding_refused_finalisers():
            return work(engine)

    try:
        forms = supervise(work_on_engine, engine, subject.close, subject.watchdog)
    finally:
        subject.has_run_out_of_time = engine.has_run_out_of_time()
    return Verdict(**forms, traceback=subject.traceback)


def ask(
    method: str, protocol: Subject | str, keywords: Mapping[str, Any], as_commands: bool = False
) -> Verdict:
    """Does a "check", "sweep" or "run" of a class, or of a built-in protocol or scenario."""
    if isinstance(protocol, str):
        subject = None
        name = protocol
    else:
        subject = protocol
        name = protocol.design.name

    output = Output(as_commands)
    options = output.take(keywords)
    encoded = json.dumps({key: _as_json(key, value) for key, value in options.items()})
    return verdict_of(subject, lambda engine: engine.ask(method, name, encoded, output))
