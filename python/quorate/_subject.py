"""Checks what a class declares, and presents it to the engines."""

from __future__ import annotations

import contextlib
import functools
import inspect
import re
import sys
import traceback
from collections.abc import Iterator, Sequence
from typing import Any

from . import _core
from ._api import Base, Durable, Protocol, Rounds, Step
from ._automaton import automaton
from ._driver import Driver
from ._errors import Cancelled, Error, Place, ProtocolError, QuestionError
from ._inspection import Inspection, returns_value
from ._objects import Unfreezable, new_codec, other_orders
from ._problems import ALIASES, PROBLEMS, default_promises
from ._threshold import ThresholdRounds, check_class

_FAULTS = ("none", "crash", "omission", "general-omission", "byzantine")

#: The handlers, each with its parameters after `self`.
_ROUNDS = {"rounds": "", "start": "value", "send": "round", "receive": "round, inbox"}
_PROTOCOL = {"start": "", "on_input": "value", "on_message": "sender, message", "on_timer": "name"}


def _takes(function: Any, count: int) -> bool:
    try:
        inspect.signature(function).bind(*range(count))
    except (TypeError, ValueError):
        return False
    return True


class Subject:
    """A class under test, for one question. `Declaration` in `entry.rs` reads its attributes.

    `overrides` replaces what the class declares, and then its invariants are not checked.
    """

    def __init__(self, cls: Any, name: str, overrides: dict[str, Any] | None = None) -> None:
        if not isinstance(cls, type) or not issubclass(cls, Rounds | Protocol):
            raise QuestionError(f"{cls!r} is no subclass of quorate.Rounds or quorate.Protocol")
        self.cls: Any = cls
        self.name, self._overrides = name, overrides or {}
        self.title = (cls.__doc__ or "a Python class").strip().partition("\n")[0]
        self.in_rounds, self.is_graded = issubclass(cls, Rounds), bool(overrides)
        self._read_declarations()
        self._check_handlers()
        self.only_counts = issubclass(cls, ThresholdRounds)
        if self.only_counts:
            check_class(cls, self.problem)
        #: Maps the names of the values to the automaton. `automaton.rs` calls it.
        self.automaton = functools.partial(automaton, self) if self.only_counts else None
        self.inspection = Inspection(cls)
        self.codec = new_codec(thing for thing, _ in self.inspection.shared.values())
        self.is_signed = not self.inspection.attributes.keys().isdisjoint(("sign", "countersign"))
        self.has_own_lies = callable(getattr(cls, "lies", None))
        self.sends_to_each = self.in_rounds and _takes(cls.send, 3)
        self._read_durable()
        names = [name for name in dir(cls) if re.fullmatch(r"invariants?(_\w+)?", name)]
        self.invariants = [] if overrides else [Invariant(self, name) for name in names]
        #: Whether links are FIFO, and whether this is a search. The question's options set them.
        self.is_fifo, self.must_be_finite = self.fifo, False
        self.has_lied = False
        self.drivers: list[Driver] = []
        #: The traceback of each exception of a handler, by its text in a verdict.
        self.tracebacks: dict[str, str] = {}

    def _declared(self, name: str, options: Sequence[Any]) -> Any:
        value = self._overrides.get(name, getattr(self.cls, name, options[0]))
        if value not in options:
            known = ", ".join(map(repr, options))
            raise ProtocolError(
                f"{self.cls.__name__}.{name} cannot be {value!r}. It can be {known}."
            )
        return value

    def _read_declarations(self) -> None:
        problem = self._declared("problem", [*PROBLEMS, *ALIASES])
        self.problem: str = ALIASES.get(problem, problem)
        self.has_inputs = PROBLEMS[self.problem].has_inputs and hasattr(self.cls, "on_input")
        self.has_many_inputs = PROBLEMS[self.problem].has_many_inputs and not self.in_rounds
        if self.in_rounds and not PROBLEMS[self.problem].in_rounds:
            raise ProtocolError(f"The problem {self.problem} needs a subclass of quorate.Protocol.")
        self.faults = self._declared("faults", _FAULTS)
        self.timing, self.links, self.fifo = "synchronous", "reliable", False
        if not self.in_rounds:
            self.timing = self._declared("timing", ("asynchronous", "partial", "synchronous"))
            self.links = self._declared("links", ("reliable", "strong", "lossy"))
            self.fifo = bool(self._declared("fifo", (False, True)))
        self.recovery_ms = getattr(Protocol if self.is_graded else self.cls, "recovery_ms", 1000)
        if type(self.recovery_ms) is not int or not 0 < self.recovery_ms <= 86_400_000:
            raise ProtocolError(f"{self.cls.__name__}.recovery_ms must be an int, at most a day.")
        bound = self._overrides.get("bound", self.cls.bound)
        matched = re.fullmatch(r"n *> *([1-9]\d?)? *f", str(bound))
        if not matched:
            raise ProtocolError(f'{self.cls.__name__}.bound cannot be {bound!r}. Write "n > 3f".')
        self.resilience = int(matched[1] or 1)
        promises = self._overrides.get("promises", self.cls.promises)
        usual = default_promises(self.problem, self.faults, self.in_rounds)
        self.promises = _names(promises) if promises is not None else usual

    def _check_handlers(self) -> None:
        cls = self.cls
        for base in cls.__mro__:
            own = set() if base in (Base, Rounds, Protocol, object) else vars(base).keys()
            for name in own & {"__init__", "__new__", "__post_init__"}:
                message = f"{name} is never called. Set the attributes in start()."
                raise ProtocolError(message, self.head(name))
            if "__slots__" in own and vars(base)["__slots__"]:
                raise ProtocolError(
                    f"Attributes in {base.__name__}.__slots__ would be lost. Remove it."
                )
        optional = {"on_timer"} | ({"on_input"} if self.problem == "unspecified" else set())
        optional |= set() if PROBLEMS[self.problem].has_inputs else {"on_input"}
        for name, parameters in (_ROUNDS if self.in_rounds else _PROTOCOL).items():
            handler, count = getattr(cls, name, None), len(parameters.split()) + 1
            wanted = f"def {name}({', '.join(filter(None, ['self', parameters]))})"
            if handler is None and name in optional:
                continue
            if not callable(handler):
                raise ProtocolError(f"{cls.__name__} lacks a handler. Write {wanted}.")
            if not (_takes(handler, count) or name == "send" and _takes(handler, 3)):
                raise ProtocolError(
                    f"{name} has the wrong parameters. Write {wanted}.", self.head(name)
                )
            _refuse_coroutine(handler, self.head(name))

    def _read_durable(self) -> None:
        members = {name: inspect.getattr_static(self.cls, name) for name in dir(self.cls)}
        first = {name: it.first for name, it in members.items() if isinstance(it, Durable)}
        if first and self.in_rounds:
            raise ProtocolError(
                "In rounds no process restarts. Use an ordinary attribute, not durable."
            )
        self.durable_names = list(first)
        try:
            self.durable = self.codec.freeze(first)
        except Unfreezable as error:
            raise ProtocolError(f"A durable attribute holds {error.what}. {error.advice}") from None

    def head(self, method: str) -> Place:
        """Returns the first line of a method."""
        code = getattr(inspect.unwrap(getattr(self.cls, method, print)), "__code__", None)
        return (code.co_filename, code.co_firstlineno) if code else (self.name, 0)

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

    def driver(self, n: int, f: int, values: int, rounds: int | None) -> Driver:
        self.drivers.append(Driver(self, n, f, values, rounds))
        return self.drivers[-1]


def _names(names: Any) -> list[str]:
    return names.replace(",", " ").split() if isinstance(names, str) else list(map(str, names))


def _refuse_coroutine(function: Any, place: Place) -> None:
    tests = (inspect.isgeneratorfunction, inspect.iscoroutinefunction, inspect.isasyncgenfunction)
    if any(test(function) for test in tests):
        message = f"{function.__name__} would never run. Write it without yield and async."
        raise ProtocolError(message, place)


class Invariant:
    """A method `invariant` or `invariant_NAME`. `Invariant` in `invariants.rs` reads it."""

    def __init__(self, subject: Subject, method: str) -> None:
        cls, place = subject.cls, subject.head(method)
        self._subject, self._method, self._function = subject, method, getattr(cls, method)
        self.name = method.removeprefix("invariant_").replace("_", "-")
        _refuse_coroutine(self._function, place)
        parameters = list(inspect.signature(self._function).parameters)
        if parameters[:1] == ["self"] or len(parameters) not in (1, 2):
            message = (
                f"Write @staticmethod above def {method}(processes), or (processes, messages)."
            )
            raise ProtocolError(message, place)
        if sys.flags.optimize:
            raise ProtocolError("python -O skips assert, so no invariant could fail. Leave it out.")
        self._returns_value = returns_value(self._function)
        self.sees_messages = len(parameters) == 2
        self.watch = _names(cls.watch) if cls.watch else None
        self.sees_disks = bool(self.watch) and {*(self.watch or ())} <= {*subject.durable_names}
        for name in self.watch or ():
            if name not in subject.inspection.attributes and name not in subject.durable_names:
                raise ProtocolError(f"{cls.__name__}.watch names {name!r}, which is no attribute.")

    @functools.cached_property
    def _view_class(self) -> type:
        """A subclass whose instances refuse to answer for an attribute that is not watched."""
        subject, watch = self._subject, self.watch

        def get(process: Any, name: str) -> Any:
            is_state = name in subject.inspection.attributes or name in subject.durable_names
            is_method = hasattr(inspect.getattr_static(subject.cls, name, None), "__get__")
            if watch and name not in watch and is_state and not is_method:
                message = f"{self._method} reads {name}. Add it to watch, or remove watch."
                raise ProtocolError(message, subject.head(self._method))
            return object.__getattribute__(process, name)

        return (
            type(subject.cls.__name__, (subject.cls,), {"__getattribute__": get})
            if watch
            else subject.cls
        )

    def _failure(self, driver: Driver, state: _core.Frozen, order: int) -> str | None:
        states, messages = self._subject.codec.thaw(state, order)
        processes = []
        for me, attributes in enumerate(states):
            if attributes is not None:
                process: Any = object.__new__(self._view_class)
                process.__dict__, process._quorate = attributes, Step(driver, "invariant", me, ())
                processes.append(process)
        with self._subject.refusing_exceptions(self._method):
            try:
                result = self._function(*(processes, list(messages))[: 1 + self.sees_messages])
            except AssertionError as error:
                line = traceback.extract_tb(error.__traceback__)[-1]
                first = str(error).partition("\n")[0]
                return first or line.line or f"the assertion in line {line.lineno} fails"
        if not isinstance(result, bool) and (result is not None or self._returns_value):
            message = (
                f"{self._method} returned {result!r}. Use assert, or always return True or False."
            )
            raise ProtocolError(message, self._subject.head(self._method))
        return f"{self._method} returned False" if result is False else None

    def check(self, n: int, f: int, state: _core.Frozen) -> str | None:
        """Returns why the invariant fails in a global state, or `None`."""
        driver = next(it for it in reversed(self._subject.drivers) if (it.n, it.f) == (n, f))
        failure = self._failure(driver, state, 0)
        self._subject.inspection.check_shared(self._method)
        others = (self._failure(driver, state, it) for it in other_orders(state.longest_dict(3)))
        if any((other is None) != (failure is None) for other in others):
            message = f"{self._method} depends on the order of a set or dict. Use sorted()."
            raise ProtocolError(message, self._subject.head(self._method))
        return failure
