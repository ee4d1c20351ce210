"""Repeats the events of a replayed process with a float for each reading of its clock.

In a search, a reading is a `Time` of `_virtual/worlds.py`, which stands for many numbers. It is not
quite a float: `timedelta` rejects it, and `type` tells it apart. So code may fail, or do less, only
because it is being checked. The repetition uses one example of the times that the run admits. If
the code then does anything else, the check starts again, and gives it floats from the beginning.
"""

from __future__ import annotations

import contextlib
from collections.abc import Callable, Sequence
from typing import Any, NamedTuple

from quorate import _core
from quorate._api.step import Step
from quorate._errors import Cancelled, Unfreezable
from quorate._execution.handlers import Handlers
from quorate._execution.interface import Call
from quorate._execution.replay.clock_and_chance import Numbers
from quorate._execution.replay.live_process import Live


class Event(NamedTuple):
    """An event with the results of its draws, and the number of callbacks that it has run."""

    call: Call
    draws: tuple[int, ...]
    callbacks: int


class _Seen(NamedTuple):
    """What an event has done."""

    #: The effects and the waits, or else the class and the lines of an exception.
    result: Any
    #: The attributes that are plain data, frozen.
    attributes: dict[str, Any]


class _StepWithNumbers(Step):
    """A step that repeats the draws of another, except for those about times."""

    def __init__(self, handlers: Handlers, event: Event, skipped: set[int]) -> None:
        super().__init__(handlers, event.call.handler, event.call.me, event.draws)
        self._skipped = skipped

    def draw(self, method: str, operand: int, guess: int) -> int:
        while len(self.draws) in self._skipped:
            super().draw("any_of", 0, 0)
        return super().draw(method, operand, guess)


class FloatRepetition:
    """Repeats events for the executor, which gives it the means to make a process and to run it."""

    def __init__(
        self,
        handlers: Handlers,
        new_live: Callable[[Call, Numbers | None], Live],
        run: Callable[[Live, Step, Event], None],
    ) -> None:
        self._handlers = handlers
        self._new_live = new_live
        self._run = run

    def with_numbers(self, events: Sequence[Event]) -> Live | None:
        """Returns a process that has had these events with floats, or `None` if they differ."""
        original, expected = self._repeat(events, None)
        numbers = original.world.numbers()
        original.close()
        assert len(numbers.draws_of_times) == len(events), "only the last event may raise"

        live, actual = self._repeat(events, numbers)
        is_same = len(actual) == len(expected)
        for before, now in zip(expected, actual, strict=False):
            # An attribute that held a `Time` was no plain data, so only the others are compared.
            is_same &= before.result == now.result
            is_same &= before.attributes.items() <= now.attributes.items()
        if is_same:
            return live
        live.close()
        return None

    def _repeat(self, events: Sequence[Event], numbers: Numbers | None) -> tuple[Live, list[_Seen]]:
        """Gives events to a new process, until one of them raises an exception."""
        live = self._new_live(events[0].call, numbers)
        seen = []
        for index, event in enumerate(events):
            skipped = numbers.draws_of_times[index] if numbers else set()
            try:
                self._run(live, _StepWithNumbers(self._handlers, event, skipped), event)
            except Cancelled:
                raise
            except BaseException as error:
                frames = self._handlers.design.inspection.user_frames(error)
                lines = [(frame.filename, frame.lineno) for frame in frames]
                seen.append(_Seen((type(error).__name__, lines), {}))
                break

            freeze = self._handlers.codec.freeze
            attributes = {}
            for name, value in live.attributes.items():
                with contextlib.suppress(Unfreezable, _core.TooDeep):
                    attributes[name] = freeze(value)
            seen.append(_Seen((freeze(tuple(live.effects)), live.summary()), attributes))
        return live, seen
