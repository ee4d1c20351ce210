"""The clock and the chance of a replayed process: the world that `_virtual/worlds.py` asks.

Whatever they give must be the same in each repetition. So a result is either computed from the
events so far, or is a *draw* of the step, which the history records and a search varies.
"""

from __future__ import annotations

import asyncio
import hashlib
import random
from collections.abc import Sequence
from typing import Any, NamedTuple, NoReturn

from quorate._api.instants import reading_of, suspend
from quorate._api.step import Step, TimerStart
from quorate._errors import NeedsNumbers, ProtocolError
from quorate._execution.handlers import Handlers
from quorate._execution.replay.iteration_bounds import BoundMet, Bounds, Counts
from quorate._execution.replay.transactions import Transactions
from quorate._execution.stacks import running_place
from quorate._source.places import shown
from quorate._virtual import worlds
from quorate._virtual.timeline import BOOT, Bound, Timeline

#: The ticks of the engines in a second.
TICKS = 1_000_000

#: Without bounds on delays, a search lets one of these times pass before a reading.
SHORT_WAIT_TICKS = TICKS // 1000
LONG_WAIT_TICKS = 3600 * TICKS

#: Without bounds on delays, each restart sets the clock forward by so much. The clock of each
#: process also starts a little after that of the one before.
RESTART_TICKS = 30 * 86_400 * TICKS
SKEW_TICKS = 7


def read_engine_clock(step: Step) -> int:
    """Returns the ticks that the engines give for the event of a step, or else suspends it."""
    # `Step.read_clock` would name the running line, and an event has none.
    draw = ("now the event loop", 0, 0)
    step.readings += 1
    if not step.choices:
        suspend(step, draw)
    return reading_of(step.draw(*draw))._quorate_key[1]


class Numbers(NamedTuple):
    """What a process needs to repeat, with floats, a run in which its times had no numbers."""

    #: The time of each moment.
    ticks: dict[int, int]
    #: The bounds that were sure when the timers asked for them, each with the moment of that.
    sure: set[tuple[int, Bound]]
    #: For each step, the positions of its draws about times. Floats need no such draws.
    draws_of_times: list[set[int]]


class Reading(NamedTuple):
    """The point at which code has read its clock, or set a timer. A pause may come beside it."""

    #: It is larger than that of each earlier reading of the process.
    number: int
    step: Step
    start: TimerStart


class Surroundings(worlds.World):
    """What one process gets from `time`, `random` and `uuid`, from one boot on."""

    def __init__(
        self, handlers: Handlers, step: Step, boot: int, has_booted: bool, numbers: Numbers | None
    ) -> None:
        """`boot` is the number of boots so far. Unless it `has_booted`, the next event is one."""
        #: The step that is being taken.
        self.step = step
        self._me = me = step.me
        self._role = handlers.roles[me].name
        #: The number of the boot that begins, or has begun, this life of the process.
        self.boot = boot + (not has_booted)

        # Real clocks never agree to the microsecond, and some code makes its ids from a reading.
        restarts = boot - has_booted
        self.timeline = Timeline(restarts * RESTART_TICKS + me * SKEW_TICKS)
        #: What a bound on the values of the clock must add.
        self._since_crash = " (a month after a crash)" if restarts else ""
        #: Whether timers and messages keep to durations that the engines follow.
        self._is_timed = handlers.is_synchronous or handlers.has_clocks
        #: Whether each reading is a `float`, and whether the engines give its number.
        self._has_floats = self._role in dict(handlers.runtime.choices.with_floats)
        self.has_engine_clock = self._has_floats and handlers.has_clocks
        self._is_coarse = handlers.setup.has_coarse_clock
        #: The number of readings so far, without those by which `asyncio` sets its timers.
        self._reading_count = 0
        #: The clock of the engines at the latest event, and the latest reading that code has got.
        self._engine_ticks = 0
        self._read_ticks = 0
        #: Whether code has got the number of a time, which later readings must not fall behind.
        self._has_shown_time = False
        self._has_shown_boot = False
        # Under synchrony a restart comes at a time that only the engines know.
        if has_booted or (restarts and self._is_timed):
            self.timeline.advance()
        #: Whether the model has clocks, and so may have pauses within a step.
        self.may_pause = handlers.has_clocks
        self.latest_reading = Reading(0, step, step.timer_start())
        #: Whether code has got a `Time` in the place of a float.
        self.has_open_times = False
        #: The numbers that it repeats a run with, and what it collects for such a repetition.
        self._numbers = numbers
        self._sure: set[tuple[int, Bound]] = set()
        self._draws_of_times: list[set[int]] = []
        self._id_count = 0
        self._seeded: dict[random.Random, random.Random] = {}
        self._caches: dict[Any, Any] = {}
        self._runtime = handlers.runtime
        self.transactions = Transactions(handlers.design.inspection)

        #: The errors for what the code has dropped without awaiting it, in the latest callback.
        self.forgotten: list[ProtocolError] = []
        bounds = Bounds(*handlers.setup.replay_bounds)
        self.counts = Counts(bounds, handlers.has_duplicates, not self.has_engine_clock)

    def use_step(self, step: Step) -> None:
        """Lets `step` record all draws from now on."""
        self.step = step
        self._draws_of_times.append(set())

    def numbers(self) -> Numbers:
        """Returns times that agree with all that the code has learned about its clock so far."""
        return Numbers(self.timeline.example(), set(self._sure), list(self._draws_of_times))

    def is_sure(self, bound: Bound) -> bool:
        """Returns true if a bound holds for all times that are possible."""
        if self._numbers is not None:
            return (self.timeline.now, bound) in self._numbers.sure
        is_sure = self.timeline.implies(bound)
        if is_sure:
            self._sure.add((self.timeline.now, bound))
        return is_sure

    def begin_event(self) -> None:
        """Reads the clock of the engines for a new event, if they give one."""
        if self.has_engine_clock:
            self._engine_ticks = read_engine_clock(self.step)
            self._read_ticks = max(self._read_ticks, self._engine_ticks)

    def ticks_since_event(self) -> int:
        """Returns by how much the readings of the code have moved its clock on."""
        if self.has_engine_clock:
            return self._read_ticks - self._engine_ticks
        return self.timeline.elapsed

    def spin(self) -> None:
        """Lets time pass in a loop that spins, because that loop may wait for the clock."""
        if not self.has_engine_clock:
            self.timeline.elapsed += min(self.timeline.elapsed + SHORT_WAIT_TICKS, LONG_WAIT_TICKS)

    def has_memory(self) -> bool:
        """Returns true if later results depend on earlier ones, as ids that must not repeat do."""
        has_read_clock = self._has_shown_time or self.has_engine_clock
        return bool(self._id_count or self._seeded or self._caches or has_read_clock)

    def seconds(self, start: int) -> Any:
        # Code divides by the difference of two readings, or reads until the clock has moved.
        if not self.step.is_in_condition:
            self.timeline.elapsed += 1
            self._read_ticks += not self._is_coarse
            self._reading_count += 1
            self.note_reading()
        return self.same_seconds(start)

    def note_reading(self) -> None:
        """Notes that code reads its clock, so that the next timer starts at this point."""
        self.latest_reading = Reading(
            self.latest_reading.number + 1, self.step, self.step.timer_start()
        )

    def same_seconds(self, start: int) -> Any:
        """Reads the clock, which shows what it has shown last."""
        reading = self.last_seconds(start)
        if self._has_floats:
            return float(reading)
        self.has_open_times |= type(reading) is worlds.Time
        return reading

    def last_seconds(self, start: int) -> Any:
        """Returns what the clock shows, without fixing any moment."""
        if self.has_engine_clock:
            return start + self._read_ticks / TICKS
        if self._numbers is not None:
            return start + (self._numbers.ticks[self.timeline.now] + self.timeline.elapsed) / TICKS
        seconds = start + self.timeline.elapsed / TICKS
        return worlds.Time(self, {self.timeline.now: 1}, seconds, self._reading_count)

    def _require_exact_clock(self) -> None:
        """Lets the check start again with random runs, if the model has clocks.

        The timeline knows no pause, drift, resolution or jump, so nothing that it says of a reading
        is sure then. That also holds if the model has none of them, because the test of an
        assumption can add each.
        """
        if self.may_pause:
            self.need_numbers()

    def relate_readings(self) -> None:
        self._require_exact_clock()

    def seconds_at(self, moment: int) -> float:
        self._require_exact_clock()

        # A boot has only one time, so a proof does not cover a quick restart or a late start.
        if moment == BOOT and not self._has_shown_boot and self._can_choose():
            self._has_shown_boot = True
            self._note_draw_of_time()
            self._pick("any_of", [None], [None], "value of the clock", self._since_crash)

        self._has_shown_time = True
        earliest, latest = self.timeline.span(moment)
        if earliest == latest:
            return earliest / TICKS

        # A search tries a very short wait, and a very long one.
        ticks = earliest
        is_open = latest - earliest > SHORT_WAIT_TICKS
        if self._is_timed or (is_open and not (self._can_choose() or self._has_floats)):
            self.need_numbers()
        if is_open and self._can_choose():
            longest = int(min(latest - earliest, LONG_WAIT_TICKS))
            between = [longest // divisor for divisor in (2, 10, 100, 1000)]
            waits = (SHORT_WAIT_TICKS, longest)
            self._note_draw_of_time()
            ticks += self._pick("any_of", waits, between, "values of the clock", self._since_crash)
        self.timeline.fix(moment, ticks)
        return ticks / TICKS

    def _note_draw_of_time(self) -> None:
        """Notes that the next draw decides something about a time."""
        self._draws_of_times[-1].add(len(self.step.draws))

    def _can_choose(self) -> bool:
        """Returns false within a predicate or a condition, which are no steps."""
        return asyncio._get_running_loop() is not None and not self.step.is_in_condition

    def holds(self, bound: Bound) -> bool:
        self._require_exact_clock()
        known = self.timeline.decides(bound)
        if known is not None:
            return known

        # Where delays have bounds, only the engines know which times are possible.
        if self._is_timed or not self._can_choose():
            self.need_numbers()
        self._note_draw_of_time()
        holds = bool(self.step.pick("any_of", (True, False)))
        self.timeline.add(bound if holds else bound.negated())
        return holds

    def need_numbers(self) -> NoReturn:
        error = NeedsNumbers("This needs the number of a time.", running_place())
        error.role = self._role
        error.is_timed = self._is_timed
        self.step.refusal = self.step.refusal or error
        raise error

    def require_engine_clock(self) -> None:
        """Lets the check start again unless the engines give it a clock with numbers."""
        if not self.has_engine_clock:
            self.need_numbers()

    def choose(self, options: Sequence[Any], others: Sequence[Any] = ()) -> Any:
        return self._pick("choose", options, others, "values of the random number")

    def _pick(
        self,
        method: str,
        options: Sequence[Any],
        others: Sequence[Any],
        what: str,
        remark: str = "",
    ) -> Any:
        """Draws one of `options`, or goes beyond the bounds and takes one of the `others`."""
        index = self.step.pick(method, range(len(options) + bool(others)))
        if index < len(options):
            return options[index]

        # A second draw would multiply the steps that a search makes only to drop them.
        self.counts.exceed(BoundMet(f"{len(options)} {what} at {shown(running_place())}{remark}"))
        return others[(self.timeline.now + len(self.step.draws) + self._me) % len(others)]

    def unique_bytes(self, count: int) -> bytes:
        self._id_count += 1
        seed = f"{self._me} {self.boot} {self._id_count}"
        return hashlib.shake_128(seed.encode()).digest(count)

    def process_id(self) -> int:
        return 1000 * (self._me + 1) + self.boot

    def seeded(self) -> dict[random.Random, random.Random]:
        return self._seeded

    def caches(self) -> dict[Any, Any]:
        return self._caches

    def note_database(self, connection: object) -> None:
        self._runtime.roles_with_sqlite.add(self._role)
        self.transactions.connections.append(connection)

    def forget_coroutine(self, coroutine: Any) -> None:
        message = f"{coroutine.__name__} is an async def, and this call of it is never awaited."
        place = running_place() or (coroutine.cr_code.co_filename, coroutine.cr_code.co_firstlineno)
        self.forgotten.append(ProtocolError(f"{message} Write await before it.", place))

    def refuse(self, message: str) -> NoReturn:
        self.step.refuse(message, running_place())
