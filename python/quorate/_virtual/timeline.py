"""What a replayed process knows of the times of its events, without any number for them.

A *moment* is the time of one event on the clock of its process, in *ticks* of a microsecond. Moment
0 is the time 0. If delays have no bound, a message may come after any time, and a timer
may be late, so the moments are unknowns. All that is known of them are bounds on their differences:
from timers, which are never early, and from the comparisons that the code has made. A comparison
that those bounds do not decide is a choice, and a search tries both results. So it covers all
times, as a zone does (decision 0081).
"""

from __future__ import annotations

import collections
import copy
import math
from typing import NamedTuple

#: The moment of the boot.
BOOT = 1

#: No run takes longer than ten years. So a check of a deadline against a huge limit is no choice.
_TICKS_MAX = 10 * 365 * 86_400 * 1_000_000

#: How long after its earliest time `example` puts a moment, if nothing comes between.
_MARGIN_TICKS = 1000


class Bound(NamedTuple):
    """The moment `later` is at most `ticks` after the moment `earlier`."""

    later: int
    earlier: int
    ticks: int

    def negated(self) -> Bound:
        """Returns the bound that holds exactly if this one does not."""
        return Bound(self.earlier, self.later, -self.ticks - 1)


class Timeline:
    """The moments of one process since a boot, and the bounds between them."""

    def __init__(self, boot_ticks: int) -> None:
        #: The latest moment.
        self.now = BOOT
        #: The ticks that have passed since that moment, while the code has run.
        self.elapsed = 0
        #: For each moment, the others that are at most so many ticks after it.
        self._edges: dict[int, dict[int, int]] = collections.defaultdict(dict)
        #: The moments whose times are known.
        self._fixed: dict[int, int] = {0: 0}
        self.fix(BOOT, boot_ticks)

    def advance(self) -> None:
        """Adds a moment, which is later than all others."""
        self.now += 1
        self.add(Bound(self.now - 1, self.now, -self.elapsed - 1))
        self.elapsed = 0

    def add(self, bound: Bound) -> None:
        """Adds a bound that the earlier ones admit."""
        edges = self._edges[bound.earlier]
        edges[bound.later] = min(bound.ticks, edges.get(bound.later, bound.ticks))

    def fix(self, moment: int, ticks: int) -> None:
        """Gives a moment a time that is within its `span`."""
        self._fixed[moment] = ticks
        self.add(Bound(moment, 0, ticks))
        self.add(Bound(0, moment, -ticks))

    def span(self, moment: int) -> tuple[int, float]:
        """Returns the earliest and the latest time of a moment. The latest may be infinite."""
        if moment in self._fixed:
            return self._fixed[moment], self._fixed[moment]
        return -int(self._distance(moment, 0)), self._distance(0, moment)

    def example(self) -> dict[int, int]:
        """Returns a time for each moment, so that all bounds hold.

        Each keeps some distance from its bounds if it can, since sums of floats are not exact.
        """
        fixed = copy.deepcopy(self)
        for moment in range(self.now + 1):
            earliest, latest = fixed.span(moment)
            fixed.fix(moment, earliest + int(min((latest - earliest) / 4, _MARGIN_TICKS)))
        return fixed._fixed

    def decides(self, bound: Bound) -> bool | None:
        """Returns whether a bound holds, or `None` if some times meet it and others do not."""
        if abs(bound.ticks) > _TICKS_MAX:
            return bound.ticks > 0
        if self.implies(bound):
            return True
        return False if self.implies(bound.negated()) else None

    def implies(self, bound: Bound) -> bool:
        """Returns true if a bound holds for all times that are possible."""
        return self._distance(bound.earlier, bound.later) <= bound.ticks

    def _distance(self, start: int, end: int) -> float:
        """Returns how long `end` can be after `start`: a shortest path (Bellman 1958)."""
        distances: dict[int, float] = {start: 0}
        queue = collections.deque([start])
        while queue:
            moment = queue.popleft()
            for later, ticks in self._edges[moment].items():
                if distances[moment] + ticks < distances.get(later, math.inf):
                    assert later != start, "the bounds never contradict each other"
                    distances[later] = distances[moment] + ticks
                    queue.append(later)
        return distances.get(end, math.inf)
