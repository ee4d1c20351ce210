"""The object through which the engines, written in Rust, use a Python class during one check.

Terms:

- The *subject* is the user's class, with its declarations, its predicates and its drivers.
- A *driver* runs the handlers for one size (n and f) and one setting of the parameters. A check
  may try several of those, and so may make several drivers.
- A *holder* is an attribute, or the messages. The dicts in it are stored without their order,
  which merges states, until some code turns out to depend on that order (`_order.py`).

A check starts again if it finds that it has simplified too much. The drivers of the abandoned
attempt are then forgotten, because the verdict does not rest on them.
"""

from __future__ import annotations

import functools
import hashlib
import linecache
import os
import sys
import sysconfig
from collections.abc import Callable
from typing import Any

from ._anonymous import Machine, machine
from ._automaton import automaton
from ._declaration import Declaration
from ._driver import Driver, growth_error
from ._properties import read_properties

#: If a search is inconclusive and an attribute has had this many counts, that is the reason.
SUSPICIOUS_COUNTS = 100


class Subject(Declaration):
    """A declared class with all that runs its code: drivers, properties and the automaton."""

    def __init__(self, cls: Any, name: str, overrides: dict[str, Any] | None = None) -> None:
        super().__init__(cls, name, overrides)
        #: Maps the names of the values to the automaton. `automaton.rs` calls it.
        self.automaton = functools.partial(automaton, self) if self.only_counts else None
        #: Makes the machine of a proof for all sizes and ballots. `anonymous.rs` calls it.
        self.anonymous: Callable[..., Machine | str] | None = None
        if self._mentions_any(["ballot_above"]):
            self.admit_to_all_sizes()

        predicates = read_properties(self, self._driver_of, self._overrides.get("properties"))
        self.properties = [predicate for predicate in predicates if predicate.kind != "lemma"]
        self.lemmas = [predicate for predicate in predicates if predicate.kind == "lemma"]
        self.code_points = self.coverage.points

        # A class may state all that it requires by assertions in its handlers.
        if not (self.promises or self.properties) and self.inspection.can_raise:
            self.promises = ["no-exception"]

        self.drivers: list[Driver] = []
        #: The traceback of the exception that the verdict shows.
        self.traceback: str | None = None

    def driver(
        self, n: int, f: int, values: int, rounds: int | None, settings: Any, model: Any
    ) -> Driver:
        """Makes a driver, and keeps it for the audit in `conclude`. `entry.rs` calls it."""
        driver = Driver(self, n, f, values, rounds, None, self._parameter_values(settings), model)
        self.drivers.append(driver)
        return driver

    def admit_to_all_sizes(self) -> None:
        """Lets a check try the proof for all sizes and ballots, if that covers the problem."""
        if self.problem == "consensus" and not self.in_rounds:
            self.anonymous = self._machine

    def _machine(self, values: int, settings: list[tuple[str, str]]) -> Machine | str:
        return machine(self, values, self._parameter_values(settings))

    def source_hash(self) -> int:
        """Returns a 64-bit hash of the user's code, which a checkpoint names. `class.rs` calls it.

        A handler may call into any module, so this covers each loaded file that is not installed.
        """
        places = sysconfig.get_paths()
        installed = tuple(places[key] + os.sep for key in ("stdlib", "purelib", "scripts"))
        files = set()
        for module in list(sys.modules.values()):
            file = getattr(module, "__file__", None)
            if isinstance(file, str) and file.endswith(".py") and not file.startswith(installed):
                files.add(file)

        # The class itself may be installed, or be in a cell of a notebook, which is no module.
        for ancestor in self.cls.__mro__:
            for member in vars(ancestor).values():
                if hasattr(member, "__code__"):
                    files.add(member.__code__.co_filename)

        # The names are left out, so that the files may be moved together with the checkpoint.
        linecache.checkcache()
        sources = sorted({"".join(linecache.getlines(file)) for file in files})
        digest = hashlib.sha256("\0".join(sources).encode(errors="replace")).digest()
        return int.from_bytes(digest[:8], "big")

    def _parameter_values(self, settings: list[tuple[str, str]]) -> dict[str, Any]:
        """Returns the value of each parameter, given the names and the texts of `--set`."""
        texts = dict(settings)
        return {
            name: parameter.read(name, texts.get(name))
            for name, parameter in self.parameters.items()
        }

    def _driver_of(self, n: int, f: int, settings: list[tuple[str, str]]) -> Driver:
        """Returns the latest driver with this size and these settings, for a predicate."""
        values = self._parameter_values(settings)
        for driver in reversed(self.drivers):
            if driver.n == n and driver.f == f and driver.settings == values:
                return driver
        raise AssertionError("a predicate is evaluated only on states that a driver has made")

    def keep_order(self, holders: list[str]) -> bool:
        """Prepares to check again, after a simplification has turned out to be unsound.

        From now on the dicts of these holders keep their order, and each predicate gets the
        attributes that it has missed. Returns false if nothing of that is new, so that another
        attempt would fail in the same way. `class.rs` calls it.
        """
        has_widened = False
        for predicate in self.properties:
            if predicate.widen():
                has_widened = True
        if not has_widened and self.codec.ordered.issuperset(holders):
            return False

        self.codec.ordered.update(holders)
        self.drivers.clear()
        # The first values of durable attributes were frozen without their order.
        self._read_durable()
        return True

    def assume(self, rule: int) -> None:
        """Prepares to check again, without testing the assumption with this index.

        `class.rs` calls it if the class cannot be checked once that assumption is dropped.
        """
        self.assumes.append(rule)
        self.drivers.clear()

    def conclude(
        self, outcome: str, counter: tuple[str, int] | None, raised: str | None
    ) -> list[str]:
        """Audits the drivers after a check, and returns further notes. `class.rs` calls it.

        `counter` is the attribute that has had the most values, with their number. `raised` says
        why `no-exception` is violated, if it is. Raises `ProtocolError` if an audit fails.
        """
        is_violated = outcome == "violated"
        for driver in self.drivers:
            driver.audit(is_violated)

        notes = []
        if outcome == "inconclusive" and counter:
            attribute, count = counter
            if count >= SUSPICIOUS_COUNTS:
                growth = growth_error(self, attribute, "values", count)
                place = f" See line {growth.lineno}." if growth.lineno else ""
                notes.append(growth.message + place)

        # A counterexample stands whatever was left out of the search.
        if not is_violated:
            notes += self._limits_of_search()

        self.traceback = None
        for summary, traceback in self.tracebacks.items():
            if raised and summary in raised:
                self.traceback = traceback
                notes.append(traceback)
                break
        return notes

    def _limits_of_search(self) -> list[str]:
        """Returns a sentence for each way in which the package has tried less than all."""
        notes = []
        if self.has_lied:
            if self.only_counts:
                notes.append("Traitors sent only what messages() returns.")
            elif self.has_own_lies:
                notes.append("Traitors sent only what lies() returns.")
            elif self.is_signed:
                notes.append("Traitors made chains of up to f + 1 signatures.")
        if self.orders.has_sampled:
            notes.append("Some sets had too many orders to try them all. sorted() gives them one.")
        return notes
