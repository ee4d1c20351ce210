"""Asks the engines on a thread of their own, while this thread shows progress and takes Ctrl-C."""

from __future__ import annotations

import json
import re
import sys
import threading
import time
from collections.abc import Callable
from typing import Any, TypeVar

from . import _core
from ._driver import growth_error
from ._errors import Cancelled, Place, ProtocolError, QuestionError, from_core, innermost_place
from ._subject import Subject

T = TypeVar("T")

#: The CPU time in seconds after which one call of a handler counts as endless.
HANDLER_SECONDS = 5.0

#: If a search is inconclusive and an attribute has had this many counts, that is the reason.
SUSPICIOUS_COUNTS = 100

_IN_PYTHON = {"round": "self.round", "recovery_ticks": "the class attribute recovery_ms"}
_THREAD = "quorate"
_STACK_BYTES = 64 << 20
_one_at_a_time = threading.Lock()


def _cancel_handlers(subject: Subject | None) -> Place | None:
    """Raises `Cancelled` in each thread that is in a handler. Returns the line of one."""
    import ctypes

    place = None
    for thread, innermost in sys._current_frames().items():
        frame: Any = innermost
        while frame and frame.f_globals.get("__name__") not in _CALLERS:
            frame = frame.f_back
        if frame and subject and thread != threading.get_ident():
            place = innermost_place(innermost)
            ctypes.pythonapi.PyThreadState_SetAsyncExc(
                ctypes.c_ulong(thread), ctypes.py_object(Cancelled)
            )
    return place


_CALLERS = tuple(f"{__package__}.{name}" for name in ("_automaton", "_driver", "_subject"))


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


def supervise(work: Callable[[], T], question: _core.Question, subject: Subject | None) -> T:
    """Does `work` on another thread. Stops it on Ctrl-C, or if a handler does not return."""
    if threading.current_thread().name == _THREAD:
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
        threading.Thread(target=target, name=_THREAD, daemon=True).start()
        threading.stack_size(usual)
        line, calls, since = _ProgressLine(), question.calls(), time.process_time()
        try:
            while not done.wait(0.1):
                line.show(question.progress())
                if (now := question.calls()) != calls or now[0] == now[1]:
                    calls, since = now, time.process_time()
                elif time.process_time() - since > HANDLER_SECONDS:
                    question.stop()
                    message = f"This has not returned after {HANDLER_SECONDS:.0f} s. A handler must"
                    message += " end: to wait, return, and go on when the next message comes."
                    raise ProtocolError(message, _cancel_handlers(subject))
        finally:
            line.write("")
            if not done.is_set():
                question.stop()
                for _ in range(30):
                    if done.wait(0.1):
                        break
                    _cancel_handlers(subject)
    result, error = outcome
    if isinstance(error, _core.Failure):
        raise from_core(*error.args) from None
    if error is not None:
        raise error
    return result  # type: ignore[no-any-return]


def ask(
    subject: Subject | None, arguments: list[str], scenario: str = ""
) -> tuple[_core.Answer, str | None]:
    """Executes the command `quorate ARGUMENTS`, without its output.

    `scenario` is the text of the scenario or trace that the command reads. Returns the answer, and
    the traceback of the exception that it shows.
    """
    question = _core.Question()
    if subject:
        arguments = _prepare(subject, arguments, scenario)

    def work() -> tuple[_core.Answer, str | None]:
        answer = question.answer(subject, ["quorate", *arguments])
        if answer is None:
            raise Cancelled
        return answer, _conclude(subject, question, answer) if subject else None

    return supervise(work, question, subject)


def _prepare(subject: Subject, arguments: list[str], scenario: str) -> list[str]:
    line = " ".join(arguments)
    flips = r"(?:^|\s)(?:--)?(?:flips?|max-flips|protect)(?: *=| |$)|p\d+=flip\b"
    if re.search(
        flips, " ".join(it for it in arguments if re.match(r"--|p\d", it)) + f" {scenario}"
    ):
        raise QuestionError("a Python object has no layout in bits: leave out flips and protect")
    subject.is_fifo |= bool(re.search(r'--fifo\b|fifo"? *[=:] *true', f"{line} {scenario}"))
    subject.must_be_finite = arguments[0] == "check"
    # Handlers take turns on Python's lock, so more threads seldom help.
    has_threads = arguments[0] in ("check", "sweep") and "--threads" not in line
    return [*arguments, "--threads=1"] if has_threads else arguments


def _conclude(subject: Subject, question: _core.Question, answer: _core.Answer) -> str | None:
    report = json.loads(answer.json())
    is_violated = report["verdict"] == "violated"
    for driver in subject.drivers:
        driver.audit(is_violated)
    name, count = question.largest_counter() or ("", 0)
    if report["verdict"] == "inconclusive" and count >= SUSPICIOUS_COUNTS:
        answer.add_note(growth_error(subject, name, "values", count).message)
    for rust, python in _IN_PYTHON.items():
        if any(re.search(rf"Protocol::{rust}\b", note) for note in report["notes"]):
            answer.add_note(f"In Python, Protocol::{rust} is {python}.")
    if subject.has_lied and not is_violated:
        if subject.only_counts:
            answer.add_note("Traitors sent only what messages() returns.")
        elif subject.has_own_lies:
            answer.add_note("Traitors sent only what lies() returns.")
        elif subject.is_signed:
            answer.add_note("Traitors made chains of up to f + 1 signatures.")
    lines = [it for it in report["requirements"] if it["name"] == "no-exception" and it["witness"]]
    because = lines[0]["witness"]["because"] if lines else ""
    traceback = next((it for text, it in subject.tracebacks.items() if text in because), None)
    if traceback:
        answer.add_note(f"\n{traceback}")
    return traceback
