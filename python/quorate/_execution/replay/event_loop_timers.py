"""The timers of a replayed process's event loop, as timers of the engines.

The engines decide when a timer fires. They never let one overtake a shorter timer that was set no
later. Timers with one deadline fire in any order, as `asyncio` documents. Their real deadlines are
microseconds apart, so a busy loop may run other callbacks and take other events between them.

With clocks, a process may pause within a step. A timer then starts at the reading of the clock from
which its deadline is computed, and not at the end of its step.
"""

from __future__ import annotations

import asyncio
import dataclasses
import functools
import math
from collections.abc import Callable, Iterable
from typing import Any

from quorate._api.waits import Awaitable
from quorate._execution.replay.clock_and_chance import TICKS, Reading, Surroundings
from quorate._execution.stacks import free_name, running_place
from quorate._source.places import Place, shown
from quorate._virtual.timeline import Bound

#: What the timers of `asyncio` are for, by the names of their callbacks. Reports show it.
_KINDS = {
    "_set_result_unless_cancelled": "sleep",
    "_on_timeout": "timeout",
    "_release_waiter": "timeout",
}

#: A real loop rounds each wait up to a multiple of this, which is a millisecond.
_WAIT_RESOLUTION_TICKS = 1000

#: A longer delay, in seconds, counts as this one.
_DELAY_MAX = 1e8


@dataclasses.dataclass(eq=False)
class _Timer:
    """A timer of the loop, which is also one of the engines."""

    handle: asyncio.Handle
    name: str
    #: One of the values of `_KINDS`, or "timer" for any other callback.
    kind: str
    #: The moment of the `Timeline` at which it was set, and the ticks that had passed since that.
    set_at: int
    elapsed: int
    #: The reading of the clock from which it runs.
    reading: Reading
    #: Its duration, or else its deadline as a `q.Instant`.
    ticks: int
    at: Any = None
    #: Whether it is for `asyncio`. One for `q.sleep` or `q.timeout` is alone, and has no order.
    is_of_loop: bool = False
    #: Whether the engines know of it.
    is_running: bool = False
    #: By how much the engines' timer is longer, so that it fires after those that were set earlier.
    extra_ticks: int = 0
    #: Whether a pause may have come between its start and that of a timer which has fired.
    may_start_late: bool = False


def _is_tie(first: _Timer, second: _Timer) -> bool:
    """Returns true if one event has set two timers of `asyncio` for one deadline."""
    are_of_loop = first.is_of_loop and second.is_of_loop
    return are_of_loop and (first.set_at, first.ticks) == (second.set_at, second.ticks)


class Timers:
    """The timers of one process that have neither fired nor been cancelled."""

    def __init__(self, world: Surroundings, note_line: Callable[[Place | None], None]) -> None:
        self._world = world
        self._note_line = note_line
        self._timers: list[_Timer] = []
        #: The names of the timers that the engines have for this loop.
        self._published: set[str] = set()

    def __bool__(self) -> bool:
        return bool(self._timers)

    def can_fire(self) -> bool:
        """Returns true if the engines know of some timer."""
        return any(timer.is_running for timer in self._timers)

    def can_interrupt(self) -> bool:
        """Returns true if some timer can fire that does more than to end a sleep."""
        return any(timer.is_running and timer.kind != "sleep" for timer in self._timers)

    def summary(self) -> tuple[tuple[str, int], ...]:
        """Returns the name and the duration of each timer."""
        return tuple((timer.name, timer.ticks) for timer in self._timers)

    def add(self, handle: asyncio.TimerHandle, delay: float) -> None:
        """Keeps a timer of `asyncio` that is due in `delay` seconds, which is more than 0."""
        if math.isinf(delay):
            return
        place = running_place()
        self._world.counts.count_wait(place)

        # A real timer is a little late, and code that reads the clock after it relies on that.
        ticks = max(1, round(min(delay, _DELAY_MAX) * TICKS))
        elapsed = self._world.ticks_since_event()
        if self._world.has_engine_clock:
            ticks += elapsed + 1
        now = self._world.timeline.now
        kind = _KINDS.get(getattr(handle._callback, "__name__", ""), "timer")  # type: ignore[attr-defined]

        # Two calls of `call_at` for one deadline have other delays if the clock is read between
        # them. The engines compare only durations, and would always fire the later call first.
        for other in self._timers:
            is_of_event = other.is_of_loop and other.set_at == now
            if is_of_event and other.elapsed + other.ticks == elapsed + ticks:
                elapsed, ticks = other.elapsed, other.ticks

        name = self._name(kind, place)
        reading = self._world.latest_reading
        self._timers.append(
            _Timer(handle, name, kind, now, elapsed, reading, ticks, is_of_loop=True)
        )
        self._note_line(place)

    def add_own(self, awaited: Awaitable, callback: Callable[[], Any]) -> Any:
        """Sets the timer of a `q.sleep` or a `q.timeout`. Returns its handle, if it can fire."""
        if not awaited.has_timer or awaited.at == math.inf:
            return None
        if awaited.ms is not None and not awaited.ms >= 0:
            raise ValueError(f"a timer runs between 0 ms and a day, not {awaited.ms} ms")

        handle = asyncio.TimerHandle(0, callback, (), asyncio.get_running_loop())
        kind = "sleep" if awaited.kind == "sleep" else "timeout"
        name = self._name(kind, awaited.place)
        now, elapsed = self._world.timeline.now, self._world.ticks_since_event()
        ticks = round((awaited.ms or 0) * 1000)
        self._world.note_reading()
        reading = self._world.latest_reading
        self._timers.append(_Timer(handle, name, kind, now, elapsed, reading, ticks, awaited.at))
        self._note_line(awaited.place)
        return handle

    def _name(self, kind: str, place: Place | None) -> str:
        """Returns a name for reports, such as "timeout at app.py:12", that no other timer has."""
        taken = {timer.name for timer in self._timers}
        return free_name(f"{kind} at {shown(place)}" if place else kind, taken)

    def remove(self, handle: asyncio.Handle) -> None:
        """Forgets a timer of the loop."""
        self._timers = [timer for timer in self._timers if timer.handle is not handle]

    def fire(self, name: str) -> list[asyncio.Handle]:
        """Lets the time of a timer pass, and returns its callbacks. A user's timer has none."""
        timer = next(
            (other for other in self._timers if other.name == name and other.is_running), None
        )
        if timer is None:
            return []
        is_first = not any(
            _is_tie(other, timer) for other in self._timers[: self._timers.index(timer)]
        )
        self._timers.remove(timer)
        self._published.discard(name)

        timeline = self._world.timeline
        timeline.advance()
        if timer.at is None:
            timeline.add(Bound(timer.set_at, timeline.now, -timer.elapsed - timer.ticks - 1))

        # The timeline has one moment for a whole event, so it knows of no pause within one.
        for other in self._timers if self._world.may_pause else ():
            if other.set_at == timer.set_at and other.reading.number > timer.reading.number:
                other.may_start_late = True

        # The engines only compare durations, so they let two sleeps of 1 s and 9.5 s overtake a
        # timer of 10 s. A real loop would first run that timer.
        overdue = [other for other in self._timers if self._is_due_before(other, timer)]
        overdue.sort(key=functools.cmp_to_key(self._compare_deadlines))

        # An idle loop usually runs all timers of one deadline in one turn. A search could reach
        # that run by overlaps, but their bound would soon leave it out.
        running = [other for other in self._timers if other.is_running]
        equals = [other for other in running if self._may_share_turn(timer, other)]
        equals.sort(key=lambda other: other.ticks)
        if not (equals and is_first and self._world.step.pick("any_of", (True, False))):
            equals = []
        for other in equals:
            timeline.add(Bound(other.set_at, timeline.now, -other.elapsed - other.ticks - 1))

        self._timers = [other for other in self._timers if other not in (*overdue, *equals)]
        return [fired.handle for fired in (*overdue, timer, *equals)]

    def _may_share_turn(self, first: _Timer, second: _Timer) -> bool:
        """Returns true if an idle loop that wakes for one timer may find another one due too."""
        if not (first.is_of_loop and second.is_of_loop) or second.may_start_late:
            return False
        # The engines' clock would not have reached a later deadline.
        slack = 1 if self._world.has_engine_clock else _WAIT_RESOLUTION_TICKS
        return first.set_at == second.set_at and 0 <= second.ticks - first.ticks < slack

    def _is_due_before(self, first: _Timer, second: _Timer) -> bool:
        """Returns true if one timer of `asyncio` surely has an earlier deadline than another."""
        if not (first.is_of_loop and second.is_of_loop) or self._world.has_engine_clock:
            return False
        if first.may_start_late:
            return first.reading.number <= second.reading.number and first.ticks < second.ticks

        # The readings of the clock within an event must not set two equal deadlines apart.
        lead = second.ticks - first.ticks + min(second.elapsed - first.elapsed, 0)
        return self._world.is_sure(Bound(first.set_at, second.set_at, lead - 1))

    def _compare_deadlines(self, first: _Timer, second: _Timer) -> int:
        return self._is_due_before(second, first) - self._is_due_before(first, second)

    def publish(self, has_new_timers: bool, prompt: Iterable[str]) -> list[tuple[Any, ...]]:
        """Returns the effects that give the engines these timers, at the end of a step.

        A cascade takes no time, so it holds its new timers back until it has ended. Each name of
        `prompt` gets a timer of no duration.
        """
        step = self._world.step
        name_of = step.timer_name
        effects: list[tuple[Any, ...]] = []
        for timer in self._timers:
            if timer.is_running or not has_new_timers:
                continue

            # The engines let a timer overtake an equally long one. But if an earlier event has set
            # that one, it has the earlier deadline.
            for other in self._timers if timer.is_of_loop else ():
                if other.is_running and other.ticks == timer.ticks:
                    lag = other.extra_ticks + (other.set_at != timer.set_at)
                    timer.extra_ticks = max(timer.extra_ticks, lag)
            timer.is_running = True

            # A timer that was held back starts before all that this step has done.
            start = timer.reading.start
            if timer.reading.step is not step:
                start = (0,) * len(start)
            if timer.at is None or timer.at == -math.inf:
                ticks = timer.ticks + timer.extra_ticks
                effects.append(("set_timer", name_of(timer.name), ticks, *start))
            else:
                effects.append(("set_timer_at", name_of(timer.name), timer.at, *start))

        wanted = {timer.name for timer in self._timers if timer.is_running}
        for name in prompt:
            wanted.add(name)
            effects.append(("set_timer", name_of(name), 0, *step.timer_start()))

        effects += [("cancel_timer", name_of(name)) for name in sorted(self._published - wanted)]
        self._published = wanted
        return effects
