"""The choices of an attempt, and the exception by which a check starts again with more of them.

A check begins with the assumptions that make it fastest: every state is plain data, no code reads
the order of a dict, and a predicate reads only the attributes that it names. Whoever finds one of
them to be false raises `Retry`. Choices only grow, so a check has finitely many attempts.
"""

from __future__ import annotations

import dataclasses
from typing import Any, NamedTuple

from quorate._source.places import Place


class Reason(NamedTuple):
    """A role, with the line that has made it need something, if that is known."""

    role: str
    place: Place | None


@dataclasses.dataclass(frozen=True, kw_only=True)
class Choices:
    """How an attempt departs from the fastest way to check a class."""

    #: The roles whose state is not plain data, or whose code is beyond the compiler.
    replayed: tuple[Reason, ...] = ()
    #: Those of them that get a `float` from their clock.
    with_floats: tuple[Reason, ...] = ()
    #: Those of them whose floats must agree with their timers, which only random runs can do.
    sampled: tuple[Reason, ...] = ()
    #: Whether the question gives clocks to a replayed class that declares none.
    has_clocks: bool = False

    #: The attributes whose dicts keep their order (`_freezing/orders.py`).
    ordered: frozenset[str] = frozenset()
    #: The name of a predicate, and an attribute that it reads without naming it.
    reads: frozenset[tuple[str, str]] = frozenset()
    #: The requirements of the question that are conditions, such as `never x = 2`.
    conditions: frozenset[str] = frozenset()
    #: Whether the question makes links FIFO, so that the order of sending counts.
    is_fifo: bool = False
    #: Whether it makes links strong, so that a crash cannot take back what has been sent.
    has_strong_links: bool = False
    #: Whether all code is watched for calls that reach the outside, and not only packages.
    watches_all_code: bool = False

    #: The indices of the assumptions without which the class has been refused.
    assumed: frozenset[int] = frozenset()
    #: Whether it has been refused with fewer processes than it names.
    needs_its_size: bool = False
    #: Whether it has been refused in a state that combines independent parts of a process.
    needs_whole_processes: bool = False

    def __or__(self, more: Choices) -> Choices:
        """Returns all choices of both. A role keeps the first reason that it has had."""
        merged: dict[str, Any] = {}
        for name, known in vars(self).items():
            added = getattr(more, name)
            if isinstance(known, tuple):
                merged[name] = (*known, *(new for new in added if new.role not in dict(known)))
            else:
                merged[name] = known | added
        return Choices(**merged)


class Retry(Exception):
    """The attempt is given up, and the next one has these `choices` too. Users never see it."""

    def __init__(self, choices: Choices) -> None:
        super().__init__(choices)
        self.choices = choices
