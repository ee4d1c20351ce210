"""The predicates of a class: the methods by which a user states what must hold.

The name of a method gives its *kind*:

- `invariant_x` holds in every state, and `reachable_x` in some state.
- `leads_to_x` returns a *trigger* and a *response*: after the first, the second must come.
- `eventually_always_x` holds from some time on.
- `is_final` says in which states a run may end. Any other end is a deadlock.
- `lemma_x` is an invariant that helps a proof for all ballots.

A predicate takes `self`, and is then evaluated for each process, or it takes `processes`,
`messages`, `outputs`, roles and parameters by name.
"""

from __future__ import annotations

import dataclasses
from collections.abc import Callable, Mapping, Sequence
from typing import Any, NamedTuple

from quorate._design.role_classes import RoleClass
from quorate._source.places import Place


@dataclasses.dataclass(frozen=True, kw_only=True, eq=False, repr=False)
class Predicate:
    """The methods with one name, such as `invariant_mutex`."""

    method: str
    kind: str
    place: Place
    #: Its name and its description in a verdict.
    name: str
    text: str | None

    #: The function of each class that defines it, and the names of their parameters.
    functions: Mapping[RoleClass, Callable[..., Any]]
    parameters: Mapping[Callable[..., Any], Sequence[str]]
    #: The functions that state their condition by `return`, and not only by `assert`.
    returning: frozenset[Callable[..., Any]]

    view: View
    points: Points
    #: For a proof for all ballots: how many outputs show any violation, or 0 and the reason.
    witnesses: tuple[int, str]

    @property
    def may_assert(self) -> bool:
        """Whether a failed assertion means that it is violated. Other kinds must return."""
        return self.kind not in ("leads_to", "reachable")


class View(NamedTuple):
    """The parts of the global state that a predicate gets."""

    #: Whether it takes `self`, and so is evaluated for each process.
    is_of_each: bool
    sees_messages: bool
    sees_outputs: bool
    #: For the group and for each role, whether it takes those processes.
    sees_roles: tuple[bool, ...]
    #: Whether its lists of processes include those that are down.
    sees_disks: bool
    #: The classes whose processes are its `self` even while they are down.
    outlived: frozenset[RoleClass]
    #: Whether it is evaluated on the disk of a single service or of `self` that is down.
    names_service: bool
    #: The first guess at the attributes that it reads, or `None` for all.
    reads: tuple[str, ...] | None
    #: Whether the class has restricted its predicates to those, by `watch`.
    is_restricted: bool


class Points(NamedTuple):
    """The bits of coverage by which a verdict can say that a predicate holds only vacuously."""

    #: Those of its premises. A helper that predicates share has some for each of them.
    premises: int
    #: The one which says that one change of the state could make it fail.
    sensitivity: int
    #: Tracing is slow, so it is done only if there is a point or a hidden exception to find.
    is_traced: bool
