"""Reads and checks what a class declares."""

from __future__ import annotations

import contextlib
import enum
import inspect
import itertools
import re
import traceback
from collections.abc import Iterator, Sequence
from string import ascii_uppercase
from typing import Any

from . import _core
from ._api import Base, Protocol, Rounds, Service, line_of_attribute
from ._continuations import Programs
from ._coverage import Coverage
from ._errors import Cancelled, Error, Place, ProtocolError, QuestionError
from ._inspection import Inspection
from ._objects import Record, Unfreezable, new_codec
from ._order import Orders
from ._placement import refuse_ignored_declarations
from ._problems import ALIASES, PROBLEMS, default_promises
from ._roles import Parameter, RoleClass, read_roles, takes, written
from ._threshold import ThresholdRounds, check_class

_FAULTS = ("none", "crash", "omission", "general-omission", "byzantine")

_NEW_BALLOTS = ("ballot_above", "epoch_above")

#: The rules of the model, in the order of `Assumption::ALL` in the kernel.
ASSUMPTIONS = (
    "immediate-self-messages",
    "all-requests",
    "random-choices",
    "no-duplicates",
    "fifo",
    "no-restarts",
    "no-pauses",
    "no-repeated-requests",
)

#: The handlers, each with its parameters after `self`.
_ROUNDS = {"rounds": "", "start": "value", "send": "round", "receive": "round, inbox"}
_PROTOCOL = {"start": "", "on_input": "value", "on_message": "sender, message", "on_timer": "name"}


class Declaration:
    """A class under test, for one question. `declaration.rs` reads its attributes.

    `overrides` replaces what the class declares, and the class in its "properties" the predicates.
    """

    def __init__(self, cls: Any, name: str, overrides: dict[str, Any] | None = None) -> None:
        if not isinstance(cls, type) or not issubclass(cls, Rounds | Protocol):
            raise QuestionError(f"{cls!r} is no subclass of quorate.Rounds or quorate.Protocol")
        self.cls: Any = cls
        self.name, self._overrides = name, overrides or {}
        self.title = (cls.__doc__ or "a Python class").strip().partition("\n")[0]
        self.in_rounds, self.is_graded = issubclass(cls, Rounds), bool(overrides)
        self._read_roles()
        self._read_declarations()
        self._read_faults()
        self._name_roles()
        for role in (self.members, *self.roles):
            self._check_handlers(role)
        self.only_counts = issubclass(cls, ThresholdRounds)
        if self.only_counts:
            check_class(cls, self.problem)
        self.inspection = Inspection(*self.classes)
        self.programs = Programs(() if self.in_rounds else self.inspection.coroutines)
        #: Whether a handler may wait, or a method may be called.
        self.has_services = any(issubclass(it, Service) for it in self.classes)
        self.has_tasks = self.has_services or bool(self.programs.by_name)
        self.codec = new_codec(thing for thing, _ in self.inspection.shared.values())
        self.orders = Orders(self.codec, self.inspection.needs_exact_types)
        self.is_signed = not self.inspection.attributes.keys().isdisjoint(("sign", "countersign"))
        self.has_own_lies = callable(getattr(cls, "lies", None))
        self.sends_to_each = self.in_rounds and takes(cls.send, 3)
        self._read_durable()
        self._read_defaults()
        self._read_assumptions()
        if not self.is_graded:
            refuse_ignored_declarations(self)
        has_ballots = not self.inspection.attributes.keys().isdisjoint(_NEW_BALLOTS)
        # Whether an action is enabled depends on attributes that no step may have read.
        may_have_parts = has_ballots and not (self.roles or self.members.actions or self.has_tasks)
        may_have_parts &= not self.inspection.may_bypass_tracing
        #: The attributes by which a proof for all ballots may divide a process into parts.
        self.variables = sorted({*self.inspection.assigned, *self.durable_names}) * may_have_parts
        self.coverage = Coverage(
            [self.members, *self.roles], self.inspection, self.durable_names, self.programs
        )
        #: Whether links are FIFO, by the class or by the question.
        self.is_fifo = self.fifo
        self.has_lied = False
        #: The traceback of each exception of a handler, by its text in a verdict.
        self.tracebacks: dict[str, str] = {}

    def _declared(self, name: str, options: Sequence[Any]) -> Any:
        value = self._overrides.get(name, getattr(self.cls, name, options[0]))
        if value not in options:
            known = ", ".join(map(repr, options))
            message = f"{self.cls.__name__}.{name} cannot be {value!r}. It can be {known}."
            raise ProtocolError(message, line_of_attribute(self.cls, name))
        return value

    def _read_roles(self) -> None:
        self.members, (self.roles, self.constants) = RoleClass(self.cls), read_roles(self.cls)
        self.classes = [self.cls, *(it.cls for it in self.roles)]
        self.parameters = {key: it for key, it in self.constants.items() if type(it) is Parameter}
        self.parameter_texts = [(key, list(it.values)) for key, it in self.parameters.items()]
        for name in self.constants.keys() & {
            "each",
            "repeat_requests",
            "processes",
            "messages",
            "outputs",
            *dir(Base),
        }:
            raise ProtocolError(f"A parameter or a role cannot be called {name}. Rename it.")
        if self.in_rounds and (self.roles or self.members.actions):
            raise ProtocolError("Roles and actions need a subclass of quorate.Protocol.")

    def _read_faults(self) -> None:
        """Reads how the group and each role fail."""
        n = self.members.count
        if type(n) is not int or not 0 <= n <= 2000 or "n" in self._size() and not n:
            raise ProtocolError(f"The n of {self.cls.__name__} can be 1 to 2000, and not {n!r}.")
        most = n if self.roles else max(n - 1, 0)
        tolerated = most if self.resilience == 1 else (n - 1) // self.resilience
        self.members.read_faults(self.faults, min(1, max(tolerated, 0)), most)
        for role in self.roles:
            own = role.cls.faults if "faults" in written(role.cls) else None
            if own not in (None, "none", "crash"):
                message = f"{role.cls.__name__} is a role, which can only crash."
                place = line_of_attribute(role.cls, "faults")
                raise ProtocolError(f'{message} Write faults = "crash" or "none".', place)
            role.read_faults(own or "crash", int(own == "crash"), role.count)
            if (role.f or role.restarts) and self.faults not in ("none", "crash"):
                message = f"Beside {self.faults} faults, the role {role.name} cannot crash."
                raise ProtocolError(f'{message} Write faults = "none" in {role.cls.__name__}.')

    def _name_roles(self) -> None:
        """Gives a role another name if its own could be taken for an id, or for that of another."""
        taken = {"p"}
        for role, letter in zip((self.members, *self.roles), itertools.cycle(ascii_uppercase)):
            stem, is_numbered = role.singular.rstrip("0123456789"), role.is_group or role.count > 1
            if role.count and (
                not stem[:1].isalpha() or stem in taken or is_numbered and stem != role.singular
            ):
                role.singular = stem = f"role{letter}"
            taken.add(stem)

    def _size(self) -> Any:
        return getattr(self.cls, "_quorate_size", {})

    def _read_declarations(self) -> None:
        problem = self._declared("problem", [*PROBLEMS, *ALIASES])
        is_design = self.roles or "n" in self._size() or issubclass(self.cls, Service)
        if is_design and "problem" not in {*written(self.cls), *self._overrides}:
            problem = None
        self.problem: str = ALIASES.get(problem, problem)
        sequential = None if self.is_graded else getattr(self.cls, "sequential", None)
        if sequential is not None:
            if not isinstance(sequential, type) or problem not in (None, Base.problem):
                raise ProtocolError("Set sequential to a class, and leave out problem.")
            self.problem = "linearizable-object"
        self.has_own_problem = self.problem in ("unspecified", "linearizable-object")
        if self.roles and not self.has_own_problem:
            raise ProtocolError(f"The problem {problem} has no roles. Write problem = None.")
        has_handler = any(it.has_inputs for it in (self.members, *self.roles))
        self.has_inputs = PROBLEMS[self.problem].has_inputs and has_handler
        self.has_many_inputs = PROBLEMS[self.problem].has_many_inputs and has_handler
        if self.in_rounds and not PROBLEMS[self.problem].in_rounds:
            raise ProtocolError(f"The problem {self.problem} needs a subclass of quorate.Protocol.")
        self.faults = self._declared("faults", _FAULTS)
        self.timing, self.links, self.fifo = "synchronous", "reliable", False
        if not self.in_rounds:
            self.timing = self._declared("timing", ("asynchronous", "partial", "synchronous"))
            self.links = self._declared("links", ("reliable", "strong", "lossy", "tcp"))
            self.fifo = bool(self._declared("fifo", (False, True))) or self.links == "tcp"
        author = self._overrides.get("properties", Protocol) if self.is_graded else self.cls
        self.recovery_ms = getattr(author, "recovery_ms", 1000)
        if type(self.recovery_ms) is not int or not 0 < self.recovery_ms <= 86_400_000:
            raise ProtocolError(f"{self.cls.__name__}.recovery_ms must be an int, at most a day.")
        bound = self._overrides.get("bound", self.cls.bound)
        matched = re.fullmatch(r"n *> *([1-9]\d?)? *f", str(bound))
        if not matched:
            raise ProtocolError(f'{self.cls.__name__}.bound cannot be {bound!r}. Write "n > 3f".')
        self.resilience = int(matched[1] or 1)
        promises = self._overrides.get("promises", self.cls.promises)
        usual = default_promises(self.problem, self.faults, self.in_rounds)
        self.promises = listed_names(promises) if promises is not None else usual

    def _read_assumptions(self) -> None:
        """Reads the rules of the model that a class chooses. In grading, the assignment does."""
        author = self._overrides.get("properties", Protocol) if self.is_graded else self.cls
        for name in ("queue_self_messages", "optional_requests", "repeat_requests"):
            if not isinstance(value := getattr(author, name, False), bool):
                message = f"{author.__name__}.{name} can be True or False, not {value!r}."
                raise ProtocolError(message, line_of_attribute(author, name))
            setattr(self, name, value)

        roles = (self.members, *self.roles)
        for role in roles:
            if role.has_inputs and not role.has_waiting_requests:
                role.has_waiting_requests = self.inspection.may_start_task(role.cls.on_input)
        self.has_waiting_requests = any(role.has_waiting_requests for role in roles)
        if getattr(author, "repeat_requests", False) and not self.has_waiting_requests:
            message = "repeat_requests has no effect, because no on_input waits or spawns a task."
            place = line_of_attribute(author, "repeat_requests")
            raise ProtocolError(f"{message} Remove it.", place)

        offered = [name for role in roles for name in _guarantees_of(role)]
        names = _assumed_by(author, [*ASSUMPTIONS, *offered])
        self._read_guarantees(names)

        names += ["no-duplicates"] if "links" in written(author) else []
        names += ["fifo"] if "fifo" in written(author) else []
        names += ["no-repeated-requests"] if "repeat_requests" in written(author) else []
        #: The indices of the rules that a check does not doubt.
        self.assumes = [at for at, it in enumerate(ASSUMPTIONS) if it in names or self.is_graded]

    def _read_guarantees(self, assumed: list[str]) -> None:
        """Gives each service the guarantees that the design has `assumed`, or its own class."""
        #: The clauses for the verdict.
        self.guarantees: list[str] = []
        for role in (self.members, *self.roles):
            offered = _guarantees_of(role)
            # A rule of the model holds for all processes, so a role can only repeat the design's.
            has_own = not role.is_group and "assumes" in written(role.cls)
            own = _assumed_by(role.cls, [*offered, *assumed]) if has_own else []
            role.guarantees = {*assumed, *own} & offered.keys()
            self.guarantees += [offered[rule].format(role.name) for rule in sorted(role.guarantees)]

    def _check_handlers(self, role: RoleClass) -> None:
        cls = role.cls
        for base in cls.__mro__:
            own = set() if base in (*Service.__mro__, Rounds) else vars(base).keys()
            if "__new__" in own:
                message = "__new__ is never called. Set the attributes in __init__() or start()."
                raise ProtocolError(message, self.head("__new__"))
            if "__slots__" in own and vars(base)["__slots__"]:
                raise ProtocolError(
                    f"Attributes in {base.__name__}.__slots__ would be lost. Remove it."
                )
        if not takes(cls.__init__, 1):
            message = "__init__ gets no arguments. It can read self.me, self.n and self.f."
            raise ProtocolError(message, self.head("__init__"))
        optional = {"on_timer"} | ({"on_input", "on_message"} if self.has_own_problem else set())
        optional |= set() if PROBLEMS[self.problem].has_inputs else {"on_input"}
        handlers = dict(_ROUNDS if self.in_rounds else _PROTOCOL)
        if self.has_own_problem and role.has_inputs and not role.takes_value:
            handlers["on_input"] = ""
        for name, parameters in [*handlers.items(), *((name, "") for name, _ in role.actions)]:
            handler, count = getattr(cls, name, None), len(parameters.split()) + 1
            wanted = f"def {name}({', '.join(filter(None, ['self', parameters]))})"
            if handler is None and name in optional:
                continue
            if not callable(handler):
                raise ProtocolError(f"{cls.__name__} lacks a handler. Write {wanted}.")
            if not (takes(handler, count) or name == "send" and takes(handler, 3)):
                raise ProtocolError(
                    f"{name} has the wrong parameters. Write {wanted}.", head(handler)
                )
            refuse_coroutine(handler, head(handler), may_wait=not self.in_rounds)
        for name in role.methods:
            refuse_coroutine(getattr(cls, name), head(getattr(cls, name)), may_wait=True)

    def _read_durable(self) -> None:
        if self.members.first_values and self.in_rounds:
            raise ProtocolError(
                "In rounds no process restarts. Use an ordinary attribute, not durable."
            )
        roles = (self.members, *self.roles)
        self.durable_names = sorted({name for role in roles for name in role.first_values})
        try:
            for role in roles:
                role.durable = self.codec.freeze(Record(role.first_values))
        except Unfreezable as error:
            raise ProtocolError(f"A durable attribute holds {error.what}. {error.advice}") from None

    def _read_defaults(self) -> None:
        """Finds the class attributes that are first values, as `leads = False` is.

        Without a copy, a process that has set one back to that value would be in another state.
        """
        for role in () if self.in_rounds else (self.members, *self.roles):
            for name in self.inspection.assigned & written(role.cls):
                value = inspect.getattr_static(role.cls, name)
                if isinstance(value, int | float | str | tuple | frozenset | enum.Enum | None):
                    with contextlib.suppress(Unfreezable, _core.Aliased):
                        self.codec.freeze(value, True)
                        role.defaults[name] = value

    def head(self, method: str) -> Place:
        """Returns the first line of a method, in the first class that has it."""
        methods = (getattr(cls, method) for cls in self.classes if hasattr(cls, method))
        return head(next(methods, print), self.name)

    def function_at(self, place: Place) -> str | None:
        """Returns the method that contains a line."""
        heads = [(self.head(name), name) for name in dir(self.cls) if not name.startswith("__")]
        before = [(head, name) for head, name in heads if head[0] == place[0] and head <= place]
        return max(before)[1] if before else None

    @contextlib.contextmanager
    def refusing_exceptions(self, method: str) -> Iterator[None]:
        """Turns an exception of code that is no handler into a `ProtocolError`."""
        try:
            yield
        except (Error, Cancelled):
            raise
        except BaseException as error:
            frames = traceback.extract_tb(error.__traceback__)
            own = [
                (it.filename, it.lineno or 0)
                for it in frames
                if self.inspection.is_own(it.filename)
            ]
            message = f"{method} raised {type(error).__name__}: {error}"
            raise ProtocolError(message, own[-1] if own else self.head(method)) from error


def head(function: Any, file: str = "") -> Place:
    """Returns the first line of a function, or else line 0 of `file`."""
    code = getattr(inspect.unwrap(function), "__code__", None)
    return (code.co_filename, code.co_firstlineno) if code else (file, 0)


def _guarantees_of(role: RoleClass) -> dict[str, str]:
    return dict(getattr(role.cls, "_quorate_guarantees", {}))


def _assumed_by(cls: type, known: list[str]) -> list[str]:
    """Returns the names in the `assumes` of a class, or raises `ProtocolError` for another."""
    given = getattr(cls, "assumes", ())
    names = listed_names(given if isinstance(given, str | list | tuple) else [given])
    for name in names:
        if name not in known:
            message = f"{cls.__name__}.assumes cannot have {name!r}."
            if name in ASSUMPTIONS:
                advice = "That rule holds for the whole design, so write it in the checked class."
            else:
                advice = f"It can have {', '.join(map(repr, dict.fromkeys(known))) or 'nothing'}."
            raise ProtocolError(f"{message} {advice}", line_of_attribute(cls, "assumes"))
    return names


def listed_names(names: Any) -> list[str]:
    return names.replace(",", " ").split() if isinstance(names, str) else list(map(str, names))


def refuse_coroutine(function: Any, place: Place, may_wait: bool = False) -> None:
    """Refuses a generator, and an `async def` unless it `may_wait`."""
    is_generator = inspect.isgeneratorfunction(function) or inspect.isasyncgenfunction(function)
    if is_generator or inspect.iscoroutinefunction(function) and not may_wait:
        words = "yield" if may_wait else "yield and async"
        raise ProtocolError(
            f"{function.__name__} would never run. Write it without {words}.", place
        )
