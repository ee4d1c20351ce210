"""Reads what the proof of a class may rest on.

An *assumption* is a rule of the model, such as FIFO links. After a proof, a check tests whether the
proof also holds without it, unless the class says that it relies on it. A *guarantee* is something
that no search can drop, such as the promise of a shipped service. The verdict lists those.
"""

from __future__ import annotations

import contextvars
from collections.abc import Iterator, Sequence
from typing import NamedTuple

from quorate._analysis.failed_calls import Reaction
from quorate._analysis.inspection import Inspection
from quorate._api.roles import written
from quorate._design.attribute_lookup import listed_names
from quorate._design.declaration import Declaration
from quorate._design.role_classes import RoleClass
from quorate._errors import ProtocolError
from quorate._source.attribute_lines import line_of_attribute

#: The rules of the model, in the order of `Assumption::ALL` in the kernel.
ASSUMPTIONS = (
    "immediate-self-messages",
    "all-requests",
    "random-choices",
    "no-duplicates",
    "fifo",
    "no-restarts",
    "no-pauses",
    "no-drift",
    "no-repeated-requests",
    "distinct-readings",
    "no-clock-jumps",
    "boot-together",
    "no-failed-calls",
)


#: The assumption that each call of a role with a SQLite database is one serializable transaction.
_SERIALIZABLE = "serializable"


class Assumptions(NamedTuple):
    """What a class relies on."""

    #: The indices in `ASSUMPTIONS` of those that a check does not test.
    untested: frozenset[int]
    is_serializable: bool
    #: The guarantees, as clauses for the verdict.
    guarantees: tuple[str, ...]


def guarantees_assumed_of(declared: Declaration, role: RoleClass) -> frozenset[str]:
    """Returns the names of the guarantees that the design asks of a shipped service."""
    offered = _guarantees_of(role)
    assumed = _stated_assumptions(declared)
    if not role.is_group and "assumes" in written(role.cls):
        # A rule of the model holds for all processes, so a role can only repeat one.
        assumed += _assumed_by(role.cls, [*offered, *assumed])
    return frozenset(offered).intersection(assumed)


def read_assumptions(
    declared: Declaration, inspection: Inspection, reaction: Reaction, of_executors: Sequence[str]
) -> Assumptions:
    """Reads the assumptions of a class. `of_executors` are the guarantees of how it is run."""
    assumed = _stated_assumptions(declared)
    is_serializable = _SERIALIZABLE in assumed

    # A class that states one of these declarations has chosen that part of its model.
    stated = written(declared.settings.author)
    if "links" in stated:
        assumed.append("no-duplicates")
    if "fifo" in stated:
        assumed.append("fifo")
    if "repeat_requests" in stated:
        assumed.append("no-repeated-requests")
    # Code without any handler gives up at the first error, which its author knows.
    if reaction is Reaction.NONE:
        assumed.append("no-failed-calls")

    # A solution is graded in the model of its assignment, and in no other.
    if declared.is_graded:
        assumed = list(ASSUMPTIONS)
    untested = frozenset(index for index, name in enumerate(ASSUMPTIONS) if name in assumed)

    guarantees = [*_guarantees_of_code(declared, inspection), *of_executors]
    if files := inspection.files_that_may_draw():
        guarantees.append(f"it uses no id or time from the import of {', '.join(files)}")
    return Assumptions(untested, is_serializable, tuple(guarantees))


def _stated_assumptions(declared: Declaration) -> list[str]:
    offered = [name for role in declared.all_roles for name in _guarantees_of(role)]
    return _assumed_by(declared.settings.author, [*ASSUMPTIONS, _SERIALIZABLE, *offered])


def _guarantees_of_code(declared: Declaration, inspection: Inspection) -> Iterator[str]:
    """Yields what each service promises, and what the code may rely on unnoticed."""
    for role in declared.all_roles:
        if promise := getattr(role.cls, "_quorate_promise", None):
            yield promise.format(role.name)
        for name in sorted(role.guarantees):
            yield _guarantees_of(role)[name].format(role.name)

    # Each handler begins in a new context. Whether a real one does depends on the framework.
    has_variable = any(type(value) is contextvars.ContextVar for _, value in inspection.named)
    if has_variable and "set" in inspection.attributes:
        yield "no handler sees what start or another one sets in a ContextVar"

    # No failing call raises such an error, so its handlers may never have run.
    if declared.has_services and inspection.names_errors_of_packages():
        yield "no stand-in for a client fails with an error of its package"


def _guarantees_of(role: RoleClass) -> dict[str, str]:
    """Returns the guarantees of a shipped service, each with its clause for the verdict."""
    return dict(getattr(role.cls, "_quorate_guarantees", {}))


def _assumed_by(cls: type, known: list[str]) -> list[str]:
    """Returns the names in the `assumes` of a class, or refuses one that is not `known`."""
    given = getattr(cls, "assumes", ())
    names = listed_names(given if isinstance(given, str | list | tuple) else [given])
    for name in names:
        if name in known:
            continue

        message = f"{cls.__name__}.assumes cannot have {name!r}."
        if name in (*ASSUMPTIONS, _SERIALIZABLE):
            advice = "That rule holds for the whole design, so write it in the checked class."
        else:
            choices = ", ".join(map(repr, dict.fromkeys(known)))
            advice = f"It can have {choices or 'nothing'}."
        raise ProtocolError(f"{message} {advice}", line_of_attribute(cls, "assumes"))
    return names
