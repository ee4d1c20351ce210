"""Presents a class and its invariants to the engines."""

from __future__ import annotations

import functools
import inspect
import re
import sys
import traceback
from typing import Any

from . import _core
from ._api import Step
from ._automaton import automaton
from ._declaration import Declaration, listed_names, refuse_coroutine
from ._driver import Driver, growth_error
from ._errors import ProtocolError
from ._inspection import returns_value

#: If a search is inconclusive and an attribute has had this many counts, that is the reason.
SUSPICIOUS_COUNTS = 100


class Subject(Declaration):
    """A declared class with all that runs its code: drivers, invariants and the automaton."""

    def __init__(self, cls: Any, name: str, overrides: dict[str, Any] | None = None) -> None:
        super().__init__(cls, name, overrides)
        #: Maps the names of the values to the automaton. `automaton.rs` calls it.
        self.automaton = functools.partial(automaton, self) if self.only_counts else None
        names = [name for name in dir(cls) if re.fullmatch(r"invariants?(_\w+)?", name)]
        self.invariants = [] if overrides else [Invariant(self, name) for name in names]
        self.drivers: list[Driver] = []
        #: The traceback of the exception that the verdict shows.
        self.traceback: str | None = None

    def driver(self, n: int, f: int, values: int, rounds: int | None) -> Driver:
        self.drivers.append(Driver(self, n, f, values, rounds))
        return self.drivers[-1]

    def keep_order(self, holders: list[str]) -> bool:
        """Prepares to ask again with these dicts in order, if that is new. `class.rs` calls it."""
        if self.codec.ordered.issuperset(holders):
            return False
        self.codec.ordered.update(holders)
        self.drivers.clear()
        self._read_durable()
        return True

    def conclude(
        self, outcome: str, counter: tuple[str, int] | None, raised: str | None
    ) -> list[str]:
        """Checks what a verdict rests on, and returns further notes. `class.rs` calls it.

        `counter` is the attribute with the most values. `raised` is the witness of an exception.
        """
        for driver in self.drivers:
            driver.audit(outcome == "violated")
        notes = []
        if outcome == "inconclusive" and counter and counter[1] >= SUSPICIOUS_COUNTS:
            notes.append(growth_error(self, counter[0], "values", counter[1]).message)
        if self.has_lied and outcome != "violated":
            if self.only_counts:
                notes.append("Traitors sent only what messages() returns.")
            elif self.has_own_lies:
                notes.append("Traitors sent only what lies() returns.")
            elif self.is_signed:
                notes.append("Traitors made chains of up to f + 1 signatures.")
        if self.orders.has_sampled and outcome != "violated":
            notes.append("Some sets had too many orders to try them all. sorted() gives them one.")
        shown = (it for text, it in self.tracebacks.items() if raised and text in raised)
        self.traceback = next(shown, None)
        return [*notes, self.traceback] if self.traceback else notes


class Invariant:
    """A method `invariant` or `invariant_NAME`. `Invariant` in `invariants.rs` reads it."""

    def __init__(self, subject: Subject, method: str) -> None:
        cls, place = subject.cls, subject.head(method)
        self._subject, self._method, self._function = subject, method, getattr(cls, method)
        self.name = method.removeprefix("invariant_").replace("_", "-")
        self._place = place
        refuse_coroutine(self._function, place)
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
        self.watch = listed_names(cls.watch) if cls.watch else None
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

    def _failure(self, driver: Driver, state: Any) -> str | None:
        states, messages = state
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
        judge = functools.partial(self._failure, driver)
        failure = self._subject.orders.call(judge, state, self._place, key=bool)
        self._subject.inspection.check_shared(self._method)
        return failure
