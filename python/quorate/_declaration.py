"""Reads and checks what a class declares."""

from __future__ import annotations

import contextlib
import inspect
import re
import traceback
from collections.abc import Iterator, Sequence
from typing import Any

from ._api import Base, Durable, Protocol, Rounds
from ._errors import Cancelled, Error, Place, ProtocolError, QuestionError
from ._inspection import Inspection
from ._objects import Record, Unfreezable, new_codec
from ._order import Orders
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


class Declaration:
    """A class under test, for one question. `declaration.rs` reads its attributes.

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
        self.inspection = Inspection(cls)
        self.codec = new_codec(thing for thing, _ in self.inspection.shared.values())
        self.orders = Orders(self.codec, self.inspection.needs_exact_types)
        self.is_signed = not self.inspection.attributes.keys().isdisjoint(("sign", "countersign"))
        self.has_own_lies = callable(getattr(cls, "lies", None))
        self.sends_to_each = self.in_rounds and _takes(cls.send, 3)
        self._read_durable()
        #: Whether links are FIFO, by the class or by the question.
        self.is_fifo = self.fifo
        self.has_lied = False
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
            self.links = self._declared("links", ("reliable", "strong", "lossy", "tcp"))
            self.fifo = bool(self._declared("fifo", (False, True))) or self.links == "tcp"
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
        self.promises = listed_names(promises) if promises is not None else usual

    def _check_handlers(self) -> None:
        cls = self.cls
        for base in cls.__mro__:
            own = set() if base in (Base, Rounds, Protocol, object) else vars(base).keys()
            if "__new__" in own:
                message = "__new__ is never called. Set the attributes in __init__() or start()."
                raise ProtocolError(message, self.head("__new__"))
            if "__slots__" in own and vars(base)["__slots__"]:
                raise ProtocolError(
                    f"Attributes in {base.__name__}.__slots__ would be lost. Remove it."
                )
        if not _takes(cls.__init__, 1):
            message = "__init__ gets no arguments. It can read self.me, self.n and self.f."
            raise ProtocolError(message, self.head("__init__"))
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
            refuse_coroutine(handler, self.head(name))

    def _read_durable(self) -> None:
        members = {name: inspect.getattr_static(self.cls, name) for name in dir(self.cls)}
        first = {name: it.first for name, it in members.items() if isinstance(it, Durable)}
        if first and self.in_rounds:
            raise ProtocolError(
                "In rounds no process restarts. Use an ordinary attribute, not durable."
            )
        self.durable_names = list(first)
        try:
            self.durable = self.codec.freeze(Record(first))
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


def listed_names(names: Any) -> list[str]:
    return names.replace(",", " ").split() if isinstance(names, str) else list(map(str, names))


def refuse_coroutine(function: Any, place: Place) -> None:
    tests = (inspect.isgeneratorfunction, inspect.iscoroutinefunction, inspect.isasyncgenfunction)
    if any(test(function) for test in tests):
        message = f"{function.__name__} would never run. Write it without yield and async."
        raise ProtocolError(message, place)
