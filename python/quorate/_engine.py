"""Asks the engines on a thread of their own, while this thread shows progress and takes Ctrl-C."""

from __future__ import annotations

import dataclasses
import json
import sys
import threading
import time
from collections.abc import Callable, Mapping
from types import FrameType
from typing import Any, TypeVar

from . import _core
from ._errors import Cancelled, Place, QuestionError, UnfinishedError, innermost_place
from ._subject import Subject
from ._verdict import Verdict

T = TypeVar("T")

_STACK_BYTES = 64 << 20
_one_at_a_time = threading.Lock()
_CALLERS = tuple(f"{__package__}.{name}" for name in ("_automaton", "_driver", "_subject"))


def _is_in_handler(frame: FrameType | None) -> bool:
    while frame and frame.f_globals.get("__name__") not in _CALLERS:
        frame = frame.f_back
    return frame is not None


def _cancel_handlers() -> Place | None:
    """Raises `Cancelled` in each thread that is in a handler. Returns the line of one."""
    import ctypes

    place = None
    for thread, frame in sys._current_frames().items():
        if _is_in_handler(frame):
            place = innermost_place(frame) or place
            ctypes.pythonapi.PyThreadState_SetAsyncExc(
                ctypes.c_ulong(thread), ctypes.py_object(Cancelled)
            )
    return place


def refuse_endless(why: str) -> None:
    """Raises an error with the line of a handler that still runs. `class.rs` calls it."""
    if place := _cancel_handlers():
        advice = "A handler must end: to wait, return, and go on when the next message comes."
        raise UnfinishedError(f"{why}. {advice}", place)


class _ProgressLine:
    """Shows progress on a terminal or in a notebook, after the first second."""

    def __init__(self) -> None:
        is_terminal = sys.stderr is not None and sys.stderr.isatty()
        self.is_watched = is_terminal or "ipykernel" in sys.modules
        self.started, self.width = time.monotonic(), 0

    def show(self, text: str) -> None:
        seconds = time.monotonic() - self.started
        if self.is_watched and seconds > 1 and text:
            self.write(f"{text} [{seconds:.0f} s]")

    def write(self, line: str) -> None:
        if line or self.width:
            print(f"\r{line:{self.width}}", end="" if line else "\r", file=sys.stderr, flush=True)
        self.width = len(line)


def supervise(work: Callable[[], T], engine: _core.Engine) -> T:
    """Does `work` on another thread, and stops it on Ctrl-C."""
    if _is_in_handler(sys._getframe()):
        raise QuestionError("a handler cannot ask a question itself")
    outcome: list[Any] = []
    done = threading.Event()

    def target() -> None:
        try:
            outcome.extend((work(), None))
        except BaseException as error:
            outcome.extend((None, error))
        done.set()

    with _one_at_a_time:
        usual = threading.stack_size(_STACK_BYTES)
        threading.Thread(target=target, daemon=True).start()
        threading.stack_size(usual)
        line = _ProgressLine()
        try:
            while not done.wait(0.1):
                line.show(engine.progress())
        finally:
            line.write("")
            if not done.is_set():
                engine.stop()
                for _ in range(30):
                    if done.wait(0.1):
                        break
                    _cancel_handlers()
    result, error = outcome
    if error is not None:
        raise error
    return result  # type: ignore[no-any-return]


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
        """Takes its own keywords, and returns the others that have a value."""
        given = {key: it for key, it in keywords.items() if it not in (None, [], ())}
        vars(self).update({key: given.pop(key) for key in vars(self) if key in given})
        return given


def _word(value: Any) -> str:
    return "-" if value is None else str(int(value) if isinstance(value, bool) else value)


def _as_json(key: str, value: Any) -> Any:
    """Returns the value of a keyword as a scenario would have it."""
    if isinstance(value, bool):
        return value
    if isinstance(value, Mapping):
        return {name: _word(it) for name, it in value.items()}
    if isinstance(value, list | tuple):
        return list(map(_word, value))
    return f"{value}s" if key == "budget" and isinstance(value, int | float) else str(value)


def verdict_of(subject: Subject | None, work: Callable[[_core.Engine], dict[str, Any]]) -> Verdict:
    engine = _core.Engine(subject)
    forms = supervise(lambda: work(engine), engine)
    return Verdict(**forms, traceback=subject.traceback if subject else None)


def ask(
    method: str, protocol: Subject | str, keywords: Mapping[str, Any], as_commands: bool = False
) -> Verdict:
    """Answers a question about a class, or about a protocol or scenario of the catalogue."""
    subject, name = (None, protocol) if isinstance(protocol, str) else (protocol, protocol.name)
    output = Output(as_commands)
    keys = json.dumps({key: _as_json(key, it) for key, it in output.take(keywords).items()})
    return verdict_of(subject, lambda engine: engine.ask(method, name, keys, output))
