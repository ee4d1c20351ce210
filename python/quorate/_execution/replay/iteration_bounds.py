"""The bounds that keep the search of a replayed process finite (decision 0082).

No two histories are the same state, so whatever can be repeated for ever must be counted. A process
that has done something too often is *beyond its bounds*. A search drops such a state and names the
bound, whereas a random run goes on. `live_process.py` explains cascades and overlaps.
"""

from __future__ import annotations

import ast
import asyncio
import collections
import functools
from collections.abc import Callable
from typing import Any, NamedTuple

from quorate._api.remote_calls import Request
from quorate._execution.interface import Call
from quorate._execution.stacks import running_frames
from quorate._source.files_and_cells import MissingSource, source_of_file
from quorate._source.places import Place, shown

#: What is repeated outside a `while` loop may happen so many times as often as one in it.
REPEATS_PER_ITERATION = 8

#: A random run that has repeated something more often than this may be cut off before it ends.
REPEATS_OF_LONG_RUN = 20

#: The most copies of one request that a replayed service gets in a search.
COPIES_MAX = 2


class Bounds(NamedTuple):
    """The class attributes `max_iterations`, `max_overlaps` and `max_cancellations`."""

    iterations: int
    overlaps: int
    cancellations: int


class BoundMet(NamedTuple):
    """A bound that a process has gone beyond."""

    #: A phrase such as "3 iterations of the loop at app.py:12".
    phrase: str
    #: The class attribute that raises it, if one does.
    setting: str | None = None
    #: The class of an exception that a task has raised, and that nothing has awaited by then.
    unawaited: str | None = None

    def __str__(self) -> str:
        if self.unawaited is None:
            return self.phrase
        remark = f"a task has raised {self.unawaited}, and nothing has awaited it by then"
        return f"{self.phrase} ({remark})"


def _while_loops(file: str) -> dict[int, int]:
    """Maps each line of a file that is in a `while` loop to the head of the innermost one."""
    try:
        return _while_loops_of(source_of_file(file).tree)
    except MissingSource:
        # The waits of its loops are still bounded, as those outside of any loop are.
        return {}


@functools.lru_cache(maxsize=256)
def _while_loops_of(tree: ast.Module) -> dict[int, int]:
    heads = {}
    # Outer nodes come first, so inner loops replace them.
    nodes: list[ast.AST] = [tree]
    for node in nodes:
        # Most nodes of a large file are expressions, which have no statements.
        for block in ("body", "orelse", "handlers", "finalbody", "cases"):
            nodes += getattr(node, block, ())
        if isinstance(node, ast.While):
            for line in range(node.lineno, (node.end_lineno or node.lineno) + 1):
                heads[line] = node.lineno
    return heads


class Counts:
    """How often one process has done each thing that is bounded."""

    def __init__(self, bounds: Bounds, has_duplicates: bool, is_searched: bool) -> None:
        self._bounds = bounds
        self._has_duplicates = has_duplicates
        #: Where only random runs are made, no bound has any effect.
        self._is_searched = is_searched
        self._counts: collections.Counter[Any] = collections.Counter()
        #: The first bound that the process has gone beyond.
        self.beyond: BoundMet | None = None
        #: The phrase for the first thing that it has repeated as a process does that never rests.
        self.endless: str | None = None

    def exceed(self, bound: BoundMet) -> None:
        """Notes that the process goes beyond a bound."""
        if self.beyond is None and self._is_searched:
            self.beyond = bound

    def note_unawaited(self, exception: str) -> None:
        """Says that a bound, if one is met, may hide that nobody ever awaits a failed task."""
        if self.beyond is not None:
            self.beyond = self.beyond._replace(unawaited=exception)

    def _count(self, what: object, most: int, noun: str, rest: Callable[[], str]) -> None:
        """Counts one more of something, of which a search admits `most`."""
        self._counts[what] += 1
        if self._counts[what] > most:
            phrase = f"{most} {noun}{'' if most == 1 else 's'} {rest()}"
            self.exceed(BoundMet(phrase, "max_iterations"))
        if self.endless is None and self._counts[what] > max(most, REPEATS_OF_LONG_RUN):
            self.endless = f"{self._counts[what]} {noun}s {rest()}"

    def count_wait(self, place: Place | None) -> None:
        """Counts the wait that the running code begins, so that no search follows it for ever."""
        frames = list(running_frames())
        for frame in frames:
            file = frame.f_code.co_filename
            if frame.f_lineno in _while_loops(file):
                # Each `await` of the loop, on each path to it, is counted for each task.
                path = tuple((frame.f_code, frame.f_lasti) for frame in frames)
                task = asyncio.current_task()
                head = (file, _while_loops(file)[frame.f_lineno])
                where = functools.partial("of the loop at {}".format, shown(head))
                self._count((task, path), self._bounds.iterations, "iteration", where)
                break

        # A `for` loop usually ends by itself, and so do tasks that start further tasks.
        most = self._bounds.iterations * REPEATS_PER_ITERATION
        self._count(place, most, "wait", lambda: f"at {shown(place)}")

    def count_event(self, call: Call, arguments: tuple[Any, ...]) -> None:
        """Counts an event for a handler. Nothing else bounds actions and duplicates."""
        iterations = self._bounds.iterations
        name = call.handler
        if name == "action":
            self._count(arguments[0], iterations, "run", lambda: f"of the action {arguments[0]}")
            return
        if name == "on_message" and type(arguments[1]) is Request:
            name = arguments[1].method
            if self._has_duplicates:
                self._count(call.arguments, COPIES_MAX, "arrival", lambda: "of one call")
        elif name != "on_input":
            self._count(call.arguments, iterations, "equal event", lambda: f"for {name}")
        self._count(name, iterations * REPEATS_PER_ITERATION, "call", lambda: f"of {name}")

    def count_overlap(self) -> None:
        """Counts an event that has come before the cascade of the one before has ended."""
        if not self.may_overlap():
            self.exceed(self.bound_on_overlaps())
        self._counts["(overlap)"] += 1

    def may_overlap(self) -> bool:
        """Returns true if a search admits one more overlap."""
        return self._counts["(overlap)"] < self._bounds.overlaps

    def bound_on_overlaps(self) -> BoundMet:
        """Returns the bound on overlaps."""
        most = self._bounds.overlaps
        phrase = f"{most} event{'' if most == 1 else 's'} while an event loop is busy"
        return BoundMet(phrase, "max_overlaps")

    def count_spin(self, place: Place | None) -> None:
        """Counts a step that has ended only because its cascade has no end."""
        self._counts["(spin)"] += 1
        if self._counts["(spin)"] > self._bounds.iterations:
            self.exceed(self.bound_on_spinning(place))

    def bound_on_spinning(self, place: Place | None) -> BoundMet:
        """Returns the bound on such steps."""
        phrase = f"{self._bounds.iterations} interruptions of the busy loop at {shown(place)}"
        return BoundMet(phrase, "max_iterations")
