"""Keeps a condition such as `never x = 2` from being proved for values that it cannot see.

A condition is tested on the attributes of a process between two steps. So it misses a value that
stays in the class, and one that replayed code holds only between two turns of its event loop.
"""

from __future__ import annotations

import functools
import inspect
import re
from collections.abc import Iterable

from quorate._analysis.inspection import Inspection
from quorate._api.roles import written
from quorate._design.design import Design
from quorate._design.role_classes import RoleClass
from quorate._errors import QuestionError
from quorate._source.bytecode import instructions


class TestedFields:
    """The attributes that the conditions of a question test, and what those have missed."""

    def __init__(self, texts: Iterable[str], design: Design) -> None:
        conditions = " ".join(texts)
        subjects = re.findall(r"(?:\bnever|\band|\bthen|:)(?=\s*(\w+)[. ])", conditions)
        self.names = set(subjects) - {"never", "and", "then"}
        #: Says which value a condition has not seen, and what to do.
        self._unseen: str | None = None
        self._note_properties(design.all_roles)
        self._note_deletions(design.all_roles, design.inspection)

    def note_boot(self, role: RoleClass, process: object) -> None:
        """Looks for an attribute that a process has only from its class after `start`."""
        for name in self.names:
            is_own = name in object.__getattribute__(process, "__dict__")
            if _is_class_data(role, name) and not is_own:
                problem = f"A condition cannot see the first value of {role.cls.__name__}.{name}."
                self._unseen = f"{problem} Assign it to self.{name} in start."

    def _note_properties(self, roles: Iterable[RoleClass]) -> None:
        """Looks for a property, whose name may pass for the attribute of another role."""
        for role in roles:
            for name in self.names:
                member = inspect.getattr_static(role.cls, name, None)
                if isinstance(member, property | functools.cached_property):
                    problem = f"A condition cannot see the property {role.cls.__name__}.{name}."
                    self._unseen = f"{problem} Write it as an invariant, which can."

    def _note_deletions(self, roles: Iterable[RoleClass], inspection: Inspection) -> None:
        """Looks for a `del` after which a process has an attribute only from its class."""
        for function in inspection.functions if self.names else []:
            for instruction, _ in instructions(function.__code__):
                deleted = {instruction.argval} if instruction.opname == "DELETE_ATTR" else set()
                if instruction.opname == "LOAD_GLOBAL" and instruction.argval == "delattr":
                    deleted = self.names

                for name in sorted(deleted & self.names):
                    if any(_is_class_data(role, name) for role in roles):
                        problem = f"A condition cannot see the value of {name} after `del`."
                        self._unseen = f"{problem} Assign that value instead."

    def note_missed_state(self) -> None:
        """Records that a tested attribute has changed twice within a step of replayed code."""
        names = " or ".join(sorted(self.names))
        problem = f"A condition cannot see what {names} is between two turns of the event loop."
        self._unseen = f"{problem} Write it as an invariant, which can."

    def refuse_unseen(self) -> None:
        """Raises `QuestionError` if a condition has missed a value."""
        if self._unseen:
            raise QuestionError(self._unseen)


def _is_class_data(role: RoleClass, name: str) -> bool:
    if name not in written(role.cls) or name in role.first_values:
        return False
    return not hasattr(inspect.getattr_static(role.cls, name), "__get__")
