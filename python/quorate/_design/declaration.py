"""Reads what the attributes of a class declare, and refuses what does not fit.

The *members* are the n processes of the checked class. A *role* is a set of processes of another
class, declared with `q.role`. A `RoleClass` describes either.
"""

from __future__ import annotations

import contextvars
import dataclasses
import functools
import types
from collections.abc import Iterable, Mapping
from typing import Any, NamedTuple

from quorate._api.classes import Base, Protocol, Rounds, Service
from quorate._api.problems import ALIASES, PROBLEMS, default_promises
from quorate._api.roles import Constant, Parameter, takes, written
from quorate._api.threshold import ThresholdRounds
from quorate._design.attribute_lookup import Settings, listed_names
from quorate._design.fault_model import Model, read_model
from quorate._design.role_classes import RoleClass, read_role, read_roles, with_distinct_names
from quorate._errors import ProtocolError, QuestionError
from quorate._source.attribute_lines import line_of_attribute
from quorate._source.places import Place, head

#: The names of built-in settings, of the parameters of predicates, and of inherited members.
_RESERVED = {"each", "repeat_requests", "calls_fail", "processes", "messages", "outputs"}
_RESERVED.update(dir(Base))


class Problem(NamedTuple):
    """The problem that a class solves."""

    name: str
    #: Whether the user's code says what is required, by predicates or by `sequential`.
    is_own: bool
    has_inputs: bool
    has_many_inputs: bool


@dataclasses.dataclass(frozen=True, kw_only=True, eq=False, repr=False)
class Declaration:
    """What a class says of itself. It is the same in every attempt of a check."""

    cls: Any
    #: What the verdict calls it.
    name: str
    settings: Settings
    #: The context variables of the caller. A later attempt reads the code on another thread.
    context: contextvars.Context
    in_rounds: bool
    #: Whether it is a `ThresholdRounds`.
    only_counts: bool

    members: RoleClass
    roles: tuple[RoleClass, ...]
    #: The roles and the parameters of all classes, by name.
    constants: Mapping[str, Constant]
    problem: Problem
    #: The names of the standard requirements that are checked.
    promises: tuple[str, ...]
    model: Model

    @functools.cached_property
    def is_graded(self) -> bool:
        """Whether the class is a solution of an assignment."""
        return self.settings.is_graded

    @functools.cached_property
    def all_roles(self) -> tuple[RoleClass, ...]:
        """The members, and then the roles."""
        return self.members, *self.roles

    @functools.cached_property
    def classes(self) -> tuple[type, ...]:
        """The class of each of `all_roles`."""
        return tuple(role.cls for role in self.all_roles)

    @functools.cached_property
    def has_services(self) -> bool:
        """Whether any process has methods that others can call."""
        return any(issubclass(cls, Service) for cls in self.classes)

    @functools.cached_property
    def has_own_lies(self) -> bool:
        """Whether the class lists the messages of a traitor."""
        return callable(getattr(self.cls, "lies", None))

    @functools.cached_property
    def sends_to_each(self) -> bool:
        """Whether its `send` in rounds is called for each receiver."""
        return self.in_rounds and takes(self.cls.send, 3)

    @functools.cached_property
    def durable_names(self) -> tuple[str, ...]:
        """The durable attributes of all classes, sorted."""
        return tuple(sorted({name for role in self.all_roles for name in role.first_values}))

    @functools.cached_property
    def parameters(self) -> Mapping[str, Parameter]:
        """The constants that are no roles."""
        constants = self.constants.items()
        return {name: constant for name, constant in constants if type(constant) is Parameter}

    def parameter_values(self, settings: Iterable[tuple[str, str]]) -> dict[str, object]:
        """Returns the value of each parameter, given the names and the texts of `--set`."""
        texts = dict(settings)
        parameters = self.parameters.items()
        return {name: parameter.read(name, texts.get(name)) for name, parameter in parameters}

    def head(self, method: str) -> Place:
        """Returns the first line of a method, in the first class that has it, or else line 0."""
        for cls in self.classes:
            if hasattr(cls, method):
                return head(getattr(cls, method), self.name)
        return self.name, 0

    def function_at(self, place: Place) -> str | None:
        """Returns the name of the last method that begins at or before a line, in its file."""
        file, line = place
        earlier = []
        for name in dir(self.cls):
            if name.startswith("__"):
                continue
            method_file, first_line = self.head(name)
            if method_file == file and first_line <= line:
                earlier.append((first_line, name))
        return max(earlier)[1] if earlier else None


def read_declaration(cls: object, name: str, overrides: Mapping[str, object]) -> Declaration:
    """Reads the attributes of a class. Raises `QuestionError` if it is no protocol."""
    if not isinstance(cls, type) or not issubclass(cls, Rounds | Protocol):
        raise QuestionError(f"{cls!r} is not a subclass of quorate.Rounds or quorate.Protocol")
    settings = Settings(cls, types.MappingProxyType(dict(overrides)))
    in_rounds = issubclass(cls, Rounds)

    members = read_role(cls)
    roles, constants = read_roles(cls)
    for constant in constants:
        if constant in _RESERVED:
            raise ProtocolError(f"A parameter or a role cannot be called {constant}. Rename it.")
    if in_rounds and (roles or members.actions):
        raise ProtocolError("Roles and actions need a subclass of quorate.Protocol.")
    if in_rounds and members.first_values:
        message = "In rounds no process restarts. Use an ordinary attribute, not durable."
        raise ProtocolError(message)

    problem = _read_problem(settings, members, roles)
    model = read_model(settings, [role.cls for role in (members, *roles)], constants)
    promises = settings.value("promises")
    if promises is None:
        promises = default_promises(problem.name, model.faults, in_rounds)

    members, *roles = with_distinct_names(_with_faults(members, roles, model))
    return Declaration(
        cls=cls,
        name=name,
        settings=settings,
        context=contextvars.copy_context(),
        in_rounds=in_rounds,
        only_counts=issubclass(cls, ThresholdRounds),
        members=members,
        roles=tuple(roles),
        constants=types.MappingProxyType(constants),
        problem=problem,
        promises=tuple(listed_names(promises)),
        model=model,
    )


def _read_problem(settings: Settings, members: RoleClass, roles: list[RoleClass]) -> Problem:
    """Reads which problem the class solves, and whether its processes get inputs."""
    cls = settings.cls
    stated = settings.one_of("problem", [*PROBLEMS, *ALIASES])
    # Such a class describes a system of the user, whose predicates say what is required.
    is_system = roles or "n" in members.size or issubclass(cls, Service)
    if is_system and not settings.is_stated("problem"):
        stated = None
    name = ALIASES.get(stated, stated)

    sequential = None if settings.is_graded else getattr(cls, "sequential", None)
    if sequential is not None:
        if not isinstance(sequential, type) or stated not in (None, Base.problem):
            raise ProtocolError("Set sequential to a class, and leave out problem.")
        name = "linearizable-object"

    is_own = name in ("unspecified", "linearizable-object")
    if roles and not is_own:
        raise ProtocolError(f"The problem {stated} has no roles. Write problem = None.")
    known = PROBLEMS[name]
    if issubclass(cls, Rounds) and not known.in_rounds:
        raise ProtocolError(f"The problem {name} needs a subclass of quorate.Protocol.")

    has_inputs = any(role.has_inputs for role in (members, *roles))
    return Problem(
        name, is_own, known.has_inputs and has_inputs, known.has_many_inputs and has_inputs
    )


def _with_faults(members: RoleClass, roles: list[RoleClass], model: Model) -> list[RoleClass]:
    """Reads how many of the members and of each role may fail, and whether they restart."""
    # It is 0 if the class leaves n to the check.
    n = members.count
    if type(n) is not int or not 0 <= n <= 2000 or ("n" in members.size and n == 0):
        raise ProtocolError(f"The n of {members.cls.__name__} can be 1 to 2000, and not {n!r}.")

    # Some process must stay correct, but it may be in a role. By default one member may fail, if
    # the resilience bound allows that.
    most = n if roles else max(n - 1, 0)
    tolerated = most if model.resilience == 1 else (n - 1) // model.resilience
    all_roles = [members.with_faults(model.faults, 1 if tolerated > 0 else 0, most)]

    for role in roles:
        stated = role.cls.faults if "faults" in written(role.cls) else None
        if stated not in (None, "none", "crash"):
            message = f"{role.cls.__name__} is a role, which can only crash."
            place = line_of_attribute(role.cls, "faults")
            raise ProtocolError(f'{message} Write faults = "crash" or "none".', place)

        # A role crashes for good only if it says so.
        role = role.with_faults(stated or "crash", 1 if stated == "crash" else 0, role.count)
        if (role.f or role.restarts) and model.faults not in ("none", "crash"):
            message = f"Beside {model.faults} faults, the role {role.name} cannot crash."
            raise ProtocolError(f'{message} Write faults = "none" in {role.cls.__name__}.')
        all_roles.append(role)
    return all_roles
