"""Keeps a condition such as `never x = 2` from being proved for values that it cannot see.

A condition is tested on the attributes of a process between two steps. So it misses a value that
stays in the class, one within a served object, and one that replayed code holds only between two
turns of its event loop. It also takes a word for a text, where its author may mean an expression.
"""

from __future__ import annotations

import inspect
import re
from collections.abc import Iterable

from quorate._analysis.inspection import Inspection
from quorate._analysis.words import texts_of
from quorate._api.roles import SERVED, written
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
        #: Those of them that are tested at any process, and do not lead into a served object.
        self._of_anybody = {
            name
            for clause in re.split(r"\b(?:never|and)\s+", conditions)
            if not re.match(r"p\d+\s*:", clause)
            for name, end in re.findall(r"(?:^|\bthen|:)\s*(\w+)([. ])", clause)
            if (name, end) != (SERVED, ".")
        }
        #: For each class of a served object, the attributes that its methods assign.
        self._assigned: dict[type, set[str]] = {}
        #: Says which value a condition has not seen, and what to do.
        self._unseen: str | None = None
        self._note_properties(design.all_roles)
        self._note_deletions(design.all_roles, design.inspection)
        self._note_expressions(conditions, design.inspection)

    def note_boot(self, role: RoleClass, process: object) -> None:
        """Looks for an attribute that a process has only from its class after `start`."""
        self.note_served(role, process)
        for name in self.names:
            is_own = name in object.__getattribute__(process, "__dict__")
            if _is_class_data(role, name) and not is_own:
                problem = f"A condition cannot see the first value of {role.cls.__name__}.{name}."
                self._unseen = f"{problem} Assign it to self.{name} in start."

    def note_served(self, role: RoleClass, process: object) -> None:
        """Looks for an attribute of a served object, whose name may pass for one of a process."""
        if role.factory is None or not self._of_anybody:
            return

        served = object.__getattribute__(process, "__dict__").get(SERVED)
        if type(served) not in self._assigned:
            self._assigned[type(served)] = _assigned_in_methods(type(served))

        for name in sorted(self._of_anybody):
            is_data = not callable(inspect.getattr_static(served, name, callable))
            if is_data or name in self._assigned[type(served)]:
                self._unseen = (
                    f"The condition does not see {role.cls.__name__}.{name}. Write {SERVED}.{name} "
                    f"for that, or name the process that you mean, as in `p0: {name} ...`."
                )

    def _note_expressions(self, conditions: str, inspection: Inspection) -> None:
        """Looks for an operand that reads like an attribute or a negation, and is no text."""
        operands = re.findall(r" = ((?:not )?\w+)(?= and | then | never |$)", conditions)
        for operand in operands:
            is_expression = operand in inspection.assigned or operand.startswith("not ")
            if is_expression and operand not in texts_of(inspection):
                self._unseen = (
                    f"A condition compares with data, and cannot compute `{operand}`. Write it as "
                    "an invariant, or put a text or the name of a value in quotes."
                )

    def _note_properties(self, roles: Iterable[RoleClass]) -> None:
        """Looks for a property, whose name may pass for the attribute of another role."""
        for role in roles:
            for hook in ("__getattr__", "__getattribute__") if self.names else ():
                if inspect.isfunction(inspect.getattr_static(role.cls, hook, None)):
                    problem = f"A condition cannot see what {role.cls.__name__}.{hook} returns."
                    self._unseen = f"{problem} Write it as an invariant, which can."

            for name in self.names:
                member = inspect.getattr_static(role.cls, name, None)
                package = type(member).__module__.partition(".")[0]
                is_descriptor = hasattr(type(member), "__get__")
                is_computed = is_descriptor and package not in ("builtins", "quorate")
                if is_computed or isinstance(member, property):
                    problem = f"A condition cannot see the property {role.cls.__name__}.{name}."
                    self._unseen = f"{problem} Write it as an invariant, which can."

    def _note_deletions(self, roles: Iterable[RoleClass], inspection: Inspection) -> None:
        """Looks for a `del` after which a process has an attribute only from its class."""
        for function in inspection.functions if self.names else []:
            for instruction, _ in instructions(function.__code__):
                deleted = {instruction.argval} if instruction.opname == "DELETE_ATTR" else set()
                is_load = instruction.opname in ("LOAD_GLOBAL", "LOAD_ATTR", "LOAD_METHOD")
                if is_load and instruction.argval in ("delattr", "__delattr__", "vars", "__dict__"):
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


def _assigned_in_methods(cls: type) -> set[str]:
    """Returns the attributes that the methods of a class assign, also after they have waited."""
    members = [member for base in cls.__mro__ for member in vars(base).values()]
    return {
        instruction.argval
        for method in filter(inspect.isfunction, members)
        for instruction, _ in instructions(
            getattr(inspect.unwrap(method), "__code__", method.__code__)
        )
        if instruction.opname == "STORE_ATTR"
    }


def _is_class_data(role: RoleClass, name: str) -> bool:
    if name not in written(role.cls) or name in role.first_values:
        return False
    return not hasattr(inspect.getattr_static(role.cls, name), "__get__")
