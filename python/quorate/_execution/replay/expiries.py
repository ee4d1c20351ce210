"""Keeps a predicate from a stale view of an object in which something expires, such as a cache.

The clock of a process moves only at its events, and no predicate is evaluated between them. So an
entry may be gone although the state still has it. A predicate that reads such a clock is therefore
evaluated for each set of the deadlines that may have passed. All results must be the same.
"""

from __future__ import annotations

import math
from collections.abc import Callable, Sequence
from typing import Any, NoReturn

from quorate._execution.replay.clock_and_chance import Surroundings
from quorate._virtual import worlds
from quorate._virtual.timeline import Bound

#: The most evaluations of one predicate in one state. That is enough for six keys of Redis.
EVALUATIONS_MAX = 64

DEPENDS_ON_EXPIRY = (
    "{predicate} depends on whether {what} has expired, and a predicate is not evaluated while "
    "time passes. Let a handler read it and keep the answer in an attribute, or let the predicate "
    "accept that it is gone."
)

TOO_MANY_EXPIRIES = (
    "{predicate} reads too many keys that can expire to try each set of them. Read at most six."
)

NEEDS_NUMBER = (
    "This uses the number of a clock in a predicate, and a predicate is not evaluated while time "
    "passes. Let a handler ask, and keep the answer in an attribute."
)

#: The only moment of a `LaterClock`. Its time is counted from the latest event of the process.
_LATER = 1


class Expiries:
    """Which deadlines have passed, in one evaluation of a predicate."""

    def __init__(self, answers: Sequence[bool]) -> None:
        """`answers` are those to the first questions. No later deadline has passed."""
        self._answers = list(answers)
        #: What each question so far was about, for a message.
        self._subjects: list[str] = []

    def has_expired(self, what: str) -> bool:
        """Answers a new question."""
        if len(self._subjects) == len(self._answers):
            self._answers.append(False)
        self._subjects.append(what)
        return self._answers[len(self._subjects) - 1]

    def next_answers(self) -> list[bool] | None:
        """Returns the `answers` of the next evaluation, depth first, or `None` after the last."""
        answers = self._answers[: len(self._subjects)]
        while answers and answers[-1]:
            answers.pop()
        return [*answers[:-1], True] if answers else None

    def last_expired(self) -> str:
        """Names the last thing that this evaluation has found gone."""
        pairs = zip(self._subjects, self._answers, strict=False)
        return [what for what, is_gone in pairs if is_gone][-1]


class LaterClock(worlds.World):
    """An unknown time that has passed since the latest event of a process."""

    def __init__(
        self,
        has_expired: Callable[[], bool],
        refuse: Callable[[str], NoReturn],
        world: Surroundings | None = None,
        most_ticks: float = math.inf,
    ) -> None:
        """With the `world` of that process, it can be read as its clock."""
        self._world = world
        self._has_expired = has_expired
        self._refuse = refuse
        #: The least and the most ticks that may have passed, given the answers so far.
        self._least: float = 0
        self._most = most_ticks
        #: That world, if the time of its latest event has no number. Most readings are never
        #: compared, so that is no reason yet to give up the search over all times.
        self._open_world: Surroundings | None = None

    def passed(self) -> Any:
        """Returns the seconds that have passed."""
        return worlds.Time(self, {_LATER: 1}, 0, reading=0)

    def seconds(self, start: int) -> Any:
        assert self._world, "only the clock of a process is read"
        latest = self._world.same_seconds(start)
        if type(latest) is worlds.Time:
            self._open_world, latest = self._world, start
        return self.passed() + latest

    def holds(self, bound: Bound) -> bool:
        if self._open_world:
            self._open_world.need_numbers()

        # A lower bound on the time that has passed is the opposite of an upper one.
        is_upper = bound.later == _LATER
        limit = (bound if is_upper else bound.negated()).ticks
        is_past = limit < self._least or (limit < self._most and self._has_expired())
        if is_past:
            self._least = max(self._least, limit + 1)
        else:
            self._most = min(self._most, limit)
        assert self._least <= self._most, "some time agrees with all answers"
        return is_past != is_upper

    def seconds_at(self, moment: int) -> float:
        self.need_numbers()

    def need_numbers(self) -> NoReturn:
        # The code may only have met a time of the process that has no number yet.
        if self._open_world:
            self._open_world.need_numbers()
        self._refuse(NEEDS_NUMBER)
