"""Readings of a clock, and the bounds on clocks and pauses (decision 0081).

An `Instant` is a *variable* plus some *ticks*, which are microseconds. In the simulator it is
*concrete*: its variable is 0. In a search it is *symbolic*, and only the search can say how two
variables compare. It tries each answer that the earlier ones leave possible.

The engines cache each result, so code cannot ask them. It is given the *answers* so far, and if it
needs another, or a reading, it is *suspended*: it ends with `Suspended`, and is later run again
from its start. So no result rests on a guessed time. `instants.rs` is the other side.

Outside of the user's code, instants are compared *as data*: by their variables and their ticks.
"""

from __future__ import annotations

import ast
import dataclasses
import datetime
import functools
import math
import re
import sys
import threading
import warnings
from collections.abc import Callable
from fractions import Fraction
from typing import Any, Literal, NoReturn, TypeVar, final

from quorate._errors import Cancelled, ProtocolError, QuestionError
from quorate._source.files_and_cells import MissingSource, source_of_file
from quorate._source.places import caller, is_library

T = TypeVar("T")

#: A length of time. A number counts milliseconds.
Duration = float | datetime.timedelta

#: The text that code gets of a symbolic instant. A string that has it is no data.
HIDDEN = "<instant>"

#: The longest duration of a timer, or of what is added to an instant, which is one day.
TIMER_MS_MAX = 86_400_000

#: The largest drift, as `Clocks::DRIFT_PPM_MAX` in the kernel.
_DRIFT_MAX = 0.5

#: The hash of all instants. Two variables may stand for one time, so no other would be right.
_HASH = 0x1257A27

#: The methods of a logger, whose text has no effect on a process.
_LOGGING_METHODS = ("debug", "info", "warning", "error", "exception", "critical")

#: Code that has caught its suspension is suspended again after so many draws.
_GUESSES_IN_A_ROW = 64

#: In `q.timeout(self.renew(), at=self.now() + 5)`, a suspension drops a coroutine.
_DROPPED_COROUTINES = ("ignore", re.compile("coroutine .* never awaited"), RuntimeWarning, None, 0)


class _Running(threading.local):
    #: The `Step` of `classes.py` that has the answers for the code on this thread, if there is one.
    step: Any = None


_running = _Running()


class Suspended(Cancelled):
    """Code needs the result of its last draw. The argument is the list of its draws."""


def suspend(step: Any, draw: tuple[str, int, int]) -> int:
    """Ends the running code with `Suspended`, and asks for a draw.

    Code may catch that and try again, as a loop with a bare `except` does. Nothing that it does
    then counts. So that it ends, most further calls return an arbitrary number of 16 bits.
    """
    step.suspensions += 1
    if step.suspensions % _GUESSES_IN_A_ROW != 1:
        return int(step.suspensions * 0x9E3779B9 % 2**32 >> 16)

    if step.suspended is None:
        step.suspended = [*step.draws, draw]
        warnings.filters.insert(0, _DROPPED_COROUTINES)  # type: ignore[attr-defined]
    raise Suspended(step.suspended)


def with_answers(step: Any, code: Callable[..., T], *arguments: object) -> T:
    """Runs code whose comparisons `step` answers. Raises `Suspended` if it lacks an answer."""
    outer, _running.step = _running.step, step
    try:
        result = code(*arguments)
    except BaseException:
        if step.suspended is None:
            raise
    finally:
        _running.step = outer

    if step.suspended is None:
        return result
    warnings.filters.remove(_DROPPED_COROUTINES)  # type: ignore[attr-defined]
    raise Suspended(step.suspended)


def as_data(code: Callable[..., T], *arguments: object) -> T:
    """Runs code of the package within a step, so that its comparisons ask no search."""
    outer, _running.step = _running.step, None
    try:
        return code(*arguments)
    finally:
        _running.step = outer


def _refuse(message: str) -> NoReturn:
    """Refuses the class. Within a step, that holds even if the handler catches the exception."""
    if _running.step is not None:
        _running.step.refuse(message)
    raise ProtocolError(message, caller())


def _as_ms(duration: object) -> Any:
    """Returns a duration as a number of milliseconds, or `None` if it is no duration."""
    if isinstance(duration, datetime.timedelta):
        return duration / datetime.timedelta(milliseconds=1)
    return duration if isinstance(duration, int | float | Fraction) else None


def timer_ms(duration: object) -> Any:
    """Returns the `ms` of a timer as a number. Refuses an instant and an elapsed time."""
    if type(duration) is int:
        return duration
    if isinstance(duration, Instant | Elapsed):
        _refuse(
            "A duration must be a number, and a time from the clock has none. Give the deadline "
            "instead: self.set_timer(name, at=...), q.sleep(until=...) or q.timeout(..., at=...)."
        )
    return _as_ms(duration) if isinstance(duration, datetime.timedelta) else duration


def timer_deadline(deadline: object) -> Instant | float:
    """Returns the deadline of a timer: an instant, or an infinity for "long ago" and "never"."""
    if isinstance(deadline, Instant):
        return deadline
    if not isinstance(deadline, int | float) or deadline not in (0, math.inf, -math.inf):
        _refuse(f"A deadline is an instant, such as self.now() + 100, and not {deadline!r}.")
    return deadline or -math.inf


def _extreme(number: object) -> float:
    """Returns the infinity for which a number stands beside an instant, or refuses it."""
    if number not in (0, math.inf, -math.inf):
        _refuse(
            f"An instant cannot be compared with {number!r}, because a clock may show any number. "
            "Compare it with an earlier self.now() plus a duration. For a time long ago write "
            "-math.inf, to which a duration can be added, and for never math.inf."
        )
    return number or -math.inf


class _NoNumber:
    """Refuses all that needs the number of an instant or of an elapsed time."""

    __slots__ = ()

    def _refuse_number(self, *_: object) -> NoReturn:
        _refuse(
            "A time from the clock has no number, because a search tries all times at once. "
            "Add or subtract a duration, and compare, as in self.now() - start > 100 or "
            "expires == math.inf."
        )

    __float__ = __int__ = __index__ = __round__ = __trunc__ = __floor__ = __ceil__ = _refuse_number
    __mul__ = __rmul__ = __truediv__ = __rtruediv__ = __floordiv__ = __rfloordiv__ = _refuse_number
    __lshift__ = __rshift__ = __and__ = __rand__ = __or__ = __ror__ = _refuse_number
    __xor__ = __rxor__ = _refuse_number
    __mod__ = __rmod__ = __divmod__ = __rdivmod__ = __pow__ = __rpow__ = _refuse_number

    def __format__(self, _: str) -> str:
        return repr(self)

    def __deepcopy__(self: T, _: object = None) -> T:
        return self

    __copy__ = __deepcopy__


@final
class Instant(_NoNumber):
    """A reading of a clock, from `self.now()`.

    A handler can store and send it, add or subtract milliseconds, compare it, and wait until it.
    The difference of two instants can be compared with milliseconds. In a comparison with an
    instant, 0 and `-math.inf` mean "long ago", and `math.inf` means "never".

    It has no number, so `float(instant)`, `instant * 2` and `instant < 5` raise `ProtocolError`.
    To compare the clocks of two processes, `Clocks` must state a skew.
    """

    __slots__ = ("_quorate_key",)
    #: The variable and the ticks.
    _quorate_key: tuple[int, int]

    def __new__(cls, *_: object) -> Instant:
        _refuse("An instant comes from self.now(). For a time long ago, write -math.inf.")

    def _is_before(self, other: Instant) -> bool:
        (variable, ticks), (other_variable, other_ticks) = self._quorate_key, other._quorate_key
        step = _running.step
        if step is None or variable == other_variable or not (variable and other_variable):
            return self._quorate_key < other._quorate_key

        comparison = (variable << 16 | other_variable, (other_ticks - ticks) % 2**64)
        for known, holds in step.answers:
            if known == comparison:
                return bool(holds)
        return suspend(step, ("before", *comparison)) % 2 == 1

    def __lt__(self, other: Instant | float) -> bool:
        if isinstance(other, Instant):
            return self._is_before(other)
        return _extreme(other) > 0 if _is_time(other) else NotImplemented

    def __gt__(self, other: Instant | float) -> bool:
        if isinstance(other, Instant):
            return other._is_before(self)
        return _extreme(other) < 0 if _is_time(other) else NotImplemented

    def __le__(self, other: Instant | float) -> bool:
        return not self > other

    def __ge__(self, other: Instant | float) -> bool:
        return not self < other

    def __eq__(self, other: object) -> bool:
        if isinstance(other, Instant):
            return not self._is_before(other) and not other._is_before(self)
        if _is_time(other) and not isinstance(other, bool) and _running.step is not None:
            _extreme(other)
        return False

    def __hash__(self) -> int:
        return _HASH

    def __add__(self, duration: Duration) -> Instant:
        if isinstance(duration, Instant | Elapsed):
            _refuse(
                "Only a number of milliseconds can be added to an instant or subtracted from it, "
                "and not a time from the clock. Keep the deadline itself, as in start + 100."
            )
        ms = _as_ms(duration)
        if ms is None:
            return NotImplemented
        if ms in (math.inf, -math.inf):
            return ms  # type: ignore[no-any-return]
        if not abs(ms) <= TIMER_MS_MAX:
            _refuse(f"An instant can be moved by up to a day, not by {ms} ms. Scale the design.")
        variable, ticks = self._quorate_key
        return instant_with_key(variable, ticks + round(ms * 1000))

    __radd__ = __add__

    def __sub__(self, other: Any) -> Any:
        if isinstance(other, Instant):
            return Elapsed(self, other)
        return self + -other if _is_time(other) else NotImplemented

    def __rsub__(self, other: float) -> float:
        return _extreme(other) if _is_time(other) else NotImplemented

    def __repr__(self) -> str:
        variable, ticks = self._quorate_key
        if variable == 0:
            return f"@{_decimal(ticks / 1000, 3)}ms"
        if _running.step is not None and not _is_reporting():
            _running.step.shown_instant = _running.step.shown_instant or caller()
        return HIDDEN

    __neg__ = __abs__ = _NoNumber._refuse_number
    __setattr__ = __reduce_ex__ = __getstate__ = _NoNumber._refuse_number


def _is_reporting() -> bool:
    """Returns true if the running code only prints, logs or raises the text that it is making."""
    frame: Any = sys._getframe()
    while frame is not None:
        file = frame.f_code.co_filename
        if not is_library(file) and frame.f_lineno in _reporting_lines(file):
            return True
        # The frames beyond are those of the test or the command that has asked for the check.
        if frame.f_code is with_answers.__code__:
            break
        frame = frame.f_back
    return False


def _reporting_lines(file: str) -> set[int]:
    """Returns the lines of a file on which no statement does more than print, log or raise."""
    try:
        return _reporting_lines_of(source_of_file(file).tree)
    except MissingSource:
        return set()


@functools.lru_cache(maxsize=32)
def _reporting_lines_of(tree: ast.Module) -> set[int]:
    reporting: set[int] = set()
    others: set[int] = set()
    for node in ast.walk(tree):
        if not isinstance(node, ast.stmt):
            continue
        lines = range(node.lineno, (node.end_lineno or node.lineno) + 1)
        match node:
            case ast.Raise() | ast.Expr(ast.Call(ast.Name("print"))):
                reporting.update(lines)
            case ast.Expr(ast.Call(ast.Attribute(attr=method))) if method in _LOGGING_METHODS:
                reporting.update(lines)
            case _:
                others.add(node.lineno)
    return reporting - others


def _is_time(thing: object) -> bool:
    """Returns true for a duration or an elapsed time."""
    return isinstance(thing, Elapsed) or _as_ms(thing) is not None


def instant_with_key(variable: int, ticks: int) -> Instant:
    """Makes any instant. Only the package may call it."""
    instant: Instant = object.__new__(Instant)
    object.__setattr__(instant, "_quorate_key", (variable, ticks))
    return instant


def reading_of(result: int) -> Instant:
    """Returns the instant that `result_of` in `instants.rs` has made the result of a draw."""
    if result & 1:
        return instant_with_key(result >> 1, 0)
    return instant_with_key(0, (result - 2**64 if result >= 2**63 else result) >> 1)


@final
@dataclasses.dataclass(frozen=True, eq=False)
class Elapsed(_NoNumber):
    """The time from `start` to `end`. It can be shifted by milliseconds, and compared with them."""

    end: Instant
    start: Instant

    def _start_plus(self, duration: Any) -> Any:
        """Returns the instant with which `end` compares as this does with a duration."""
        if isinstance(duration, Instant | Elapsed):
            _refuse(
                "An elapsed time can be compared and combined only with a number of milliseconds, "
                "and not with another time from the clock. Compare deadlines, as in start + 100."
            )
        return self.start + duration

    def __lt__(self, duration: Duration) -> bool:
        return bool(self.end < self._start_plus(duration))

    def __le__(self, duration: Duration) -> bool:
        return bool(self.end <= self._start_plus(duration))

    def __gt__(self, duration: Duration) -> bool:
        return bool(self.end > self._start_plus(duration))

    def __ge__(self, duration: Duration) -> bool:
        return bool(self.end >= self._start_plus(duration))

    def __eq__(self, other: object) -> bool:
        if isinstance(other, Elapsed) and _running.step is None:
            return (self.end, self.start) == (other.end, other.start)
        return _is_time(other) and bool(self.end == self._start_plus(other))

    def __hash__(self) -> int:
        # It may equal any number, so a set or a dict could not find it.
        if _running.step is not None:
            _refuse("An elapsed time cannot be in a set, or be a key. Use its two instants.")
        return _HASH

    def __bool__(self) -> bool:
        return self.end != self.start

    def __neg__(self) -> Elapsed:
        return Elapsed(self.start, self.end)

    def __abs__(self) -> Elapsed:
        return -self if self < 0 else self

    def __sub__(self, duration: Duration) -> Any:
        return self.end - self._start_plus(duration)

    def __rsub__(self, duration: Duration) -> Any:
        return -(self - duration)

    def __add__(self, duration: Duration) -> Any:
        return -(-self - duration)

    __radd__ = __add__

    def __repr__(self) -> str:
        (variable, end), (other_variable, start) = self.end._quorate_key, self.start._quorate_key
        if variable or other_variable:
            return f"{self.end} - {self.start}"
        return f"{_decimal((end - start) / 1000, 3)}ms"


def _decimal(number: float, places: int) -> str:
    return f"{number:.{places}f}".rstrip("0").rstrip(".")


@dataclasses.dataclass(frozen=True, kw_only=True)
class Clocks:
    """Bounds on clocks and pauses, as in `clocks = q.Clocks(drift=0.01, pause=20)` in a class.

    You can also pass it to a check as the keyword `clocks`, which overrides only the bounds that it
    names. Each bound but the skew is 0 if it is left out, and a check tests whether its proof
    depends on that.

    >>> print(Clocks(drift=0.01, pause=20, skew="any"))
    drift=1%,pause=20ms,skew=any

    Raises `QuestionError` for a bound that is out of range, or finer than a millionth or 1 µs.
    """

    #: By which fraction the rate of a clock may differ from that of true time, from 0 to 0.5.
    drift: float | None = None
    #: The longest time, in milliseconds, by which a pause of the process may delay a step, or "any"
    #: for no limit. It counts from when the step is due, as when its timer expires, to its end.
    pause: Duration | Literal["any"] | None = None
    #: How many milliseconds two clocks may be apart, or "any". Code may compare the clocks of two
    #: processes only if this is given.
    skew: Duration | Literal["any"] | None = None
    #: The milliseconds to a multiple of which `self.now()` is rounded down.
    resolution: Duration | None = None
    #: By how many milliseconds a restart may set a clock back, or "any".
    jump: Duration | Literal["any"] | None = None
    #: How many milliseconds after the others a process may boot for the first time, or "any".
    boots: Duration | Literal["any"] | None = None

    def __post_init__(self) -> None:
        str(self)

    def __str__(self) -> str:
        """Returns the bounds as the option `--clocks` takes them."""
        parts = []
        if self.drift is not None:
            if not _is_multiple(self.drift, 1_000_000, _DRIFT_MAX):
                advice = "Write a fraction from 0 to 0.5 in whole millionths, such as 0.01 for 1%"
                raise QuestionError(f"the drift cannot be {self.drift!r}. {advice}")
            parts.append(f"drift={_decimal(float(self.drift) * 100, 4)}%")

        for name in "pause", "skew", "resolution", "jump", "boots":
            bound = getattr(self, name)
            may_be_any = name != "resolution"
            if may_be_any and bound in ("any", math.inf):
                parts.append(f"{name}=any")
            elif ticks_of(bound) is not None:
                parts.append(f"{name}={_decimal(float(_as_ms(bound)), 3)}ms")
            elif bound is not None:
                start = 'Write "any", or' if may_be_any else "Write"
                advice = f"{start} milliseconds up to a day with at most three decimals"
                raise QuestionError(f"the {name} cannot be {bound!r}. {advice}")
        return ",".join(parts) or "usual"


def ticks_of(duration: object) -> int | None:
    """Returns the microseconds of a duration, or `None` unless they are whole and at most a day."""
    ms = _as_ms(duration)
    return round(float(ms) * 1000) if _is_multiple(ms, 1000, TIMER_MS_MAX) else None


def _is_multiple(number: object, parts: int, most: float) -> bool:
    """Returns true for a number from 0 to `most` that is a multiple of 1 / `parts`."""
    if isinstance(number, bool) or not isinstance(number, int | float | Fraction):
        return False
    scaled = float(number) * parts
    return 0 <= number <= most and abs(scaled - round(scaled)) < 1e-4
