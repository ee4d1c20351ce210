"""The object through which the engines, written in Rust, use a Python class during one check.

Terms:

- The *subject* is the user's class, with its declarations, its predicates and its drivers.
- A *driver* runs the handlers for one size (n and f) and one setting of the parameters. A check
  may try several of those, and so may make several drivers.
- A *holder* is an attribute, or the messages. The dicts in it are stored without their order,
  which merges states, until some code turns out to depend on that order (`_freezing/orders.py`).
- A role is *replayed* if its state is not plain data, or its code is beyond the compiler of
  coroutines (`_execution/replay/executor.py`). No role is, until its code turns out to need that.

A check starts again if it finds that it has simplified too much. The drivers of the abandoned
attempt are then forgotten, because the verdict does not rest on them.
"""

from __future__ import annotations

import contextlib
import contextvars
import functools
import inspect
import os
import re
import sys
import sysconfig
from collections.abc import Callable, Iterator
from typing import Any, NoReturn

from quorate import _core
from quorate._analysis.assigned_constants import assigned_words_of
from quorate._analysis.inspection import Inspection
from quorate._analysis.words import names_of_subclasses, words_of
from quorate._api.classes import Protocol, Service
from quorate._api.instants import Clocks
from quorate._design.declaration import REPLAY_SETTINGS, Declaration
from quorate._design.role_classes import RoleClass, roots_of
from quorate._errors import NeedsNumbers, NeedsReplay, ProtocolError, QuestionError, UnfinishedError
from quorate._execution.conditions import TestedFields
from quorate._execution.driver import Driver, growth_error
from quorate._execution.isolation.module_state import ModuleState
from quorate._execution.isolation.outside import Outside
from quorate._execution.predicates import read_properties
from quorate._execution.replay.executor import Histories
from quorate._proofs.anonymous import Machine, machine
from quorate._proofs.automaton import automaton
from quorate._source.bytecode import instructions
from quorate._source.files import forget_files, hash_of_files
from quorate._source.places import Place, shown
from quorate._virtual import worlds

#: The largest value of a bound of a replay.
REPLAY_BOUND_MAX = 1000

#: If a search is inconclusive and an attribute has had this many counts, that is the reason.
SUSPICIOUS_COUNTS = 100

#: The most variables of packages that a note lists.
NAMES_SHOWN_MAX = 3


class Subject(Declaration):
    """A declared class with all that runs its code: drivers, properties and the automaton."""

    def __init__(
        self, cls: Any, name: str, overrides: dict[str, Any] | None = None, is_check: bool = True
    ) -> None:
        #: It is false for a sweep, a run and a replay. Those prove nothing, and need no source.
        self._is_check = is_check
        #: The roles that are replayed, each with the reason.
        self._replayed: dict[str, NeedsReplay] = {}
        #: Those of them whose clock has numbers, each with the reason.
        self.numeric_roles: dict[str, NeedsNumbers] = {}
        #: Whether the next attempt needs the class to be read again, because those have changed.
        self._is_stale = False
        #: The names of the roles that have opened a SQLite database, in any attempt.
        self.roles_with_sqlite: set[str] = set()
        self.outside = Outside()
        #: What looks for a handler that does not return, in place of the watchdog of the engines.
        self.watchdog: Callable[[_core.Engine], None] | None = None
        #: Whether a limit on real time has ended a part of the check.
        self.has_run_out_of_time = False
        #: Whether all code is watched for calls that reach the outside, and not only packages.
        self._watches_all_code = False
        self.histories = Histories()
        #: The caller's context variables. A later attempt reads the class on another thread.
        self._context = contextvars.copy_context()
        forget_files()
        self._read_with_replay(cls, name, overrides)

    def _read_with_replay(self, cls: Any, name: str, overrides: dict[str, Any] | None) -> None:
        """Reads the class, and replays one more role whenever its code turns out to need that."""
        while True:
            try:
                self._context.copy().run(self._read, cls, name, overrides)
                return
            except NeedsReplay as error:
                if not self._adapt_to(error):
                    raise

    def _adapt_to(self, error: NeedsReplay) -> bool:
        """Changes how the role at fault is run. Returns false if that cannot avoid the error."""
        roles = (self.members, *self.roles)
        if self.in_rounds or self.is_graded:
            return False
        # If this raises an error, no replay can avoid that one.
        roots = [root for role in roles for root in roots_of(role)]
        reached = self._context.copy().run(Inspection, [], roots)
        if not self.may_be_replayed(reached):
            return False

        if isinstance(error, NeedsNumbers):
            known = self.numeric_roles.get(str(error.role))
            if known and (known.is_timed or not error.is_timed):
                return False
            self.numeric_roles[str(error.role)] = error
            return True

        # Before any step has run, the role at fault is the one that reaches the line.
        candidates = [role for role in roles if role.name not in self._replayed]
        if error.role is not None:
            candidates = [role for role in candidates if role.name == error.role]
        else:
            candidates.sort(key=lambda role: not _reaches(role, error))
        if not candidates:
            return False
        self._replayed[candidates[0].name] = error
        return True

    def start_again_for(self, error: NeedsReplay) -> NoReturn:
        # Several threads may meet the same error before the check has stopped.
        if not (self._adapt_to(error) or self._is_stale):
            raise error
        self._is_stale = True
        # This makes the check start again, as for a dict. `keep_order` is called before that.
        raise _core.OrderObserved

    def _read(self, cls: Any, name: str, overrides: dict[str, Any] | None) -> None:
        """Reads all that depends on which roles are replayed."""
        super().__init__(cls, name, overrides, self._replayed)
        self._replay_packages()
        self._watch_modules()
        #: The variables that got a random value or a time when their modules were imported.
        self._drawn = self.inspection.drawn_at_import() if self.has_tasks else []
        self.is_only_sampled = self._why_sampled() is not None
        if self.is_only_sampled and self.clocks is None:
            self.clocks = str(Clocks())

        #: Maps the names of the values to the automaton. `automaton.rs` calls it.
        self.automaton = functools.partial(automaton, self) if self.only_counts else None
        #: Makes the machine of a proof for all sizes and ballots. `anonymous.rs` calls it.
        self.anonymous: Callable[..., Machine | str] | None = None
        if self._mentions_any(["ballot_above"]):
            self.admit_to_all_sizes()

        predicates = read_properties(self, self._driver_of, self._overrides.get("properties"))
        self.properties = [predicate for predicate in predicates if predicate.kind != "lemma"]
        self.lemmas = [predicate for predicate in predicates if predicate.kind == "lemma"]
        self.lacks_source = self.inspection.sources.has_gap()
        self.code_points = self.coverage.points
        self.words = words_of(self.inspection)
        self.names_of_subclasses = names_of_subclasses
        self.assigned_words = assigned_words_of(self.inspection)

        # A class may state all that it requires by assertions in its handlers.
        if not (self.promises or self.properties) and self.inspection.can_raise:
            self.promises = ["no-exception"]

        self.drivers: list[Driver] = []
        #: The traceback of the exception that the verdict shows.
        self.traceback: str | None = None

    def _watch_modules(self) -> None:
        roots = [root for role in (self.members, *self.roles) for root in roots_of(role)]
        self.module_state = ModuleState(self.inspection, roots, self.outside)

    def watched_code(self) -> contextlib.AbstractContextManager[None]:
        """Returns the context in which the user's code runs outside of a replay.

        Without packages it can hardly reach the outside, and a profiler would only slow it down.
        But a logger, say, may lead to an open socket. The mark of a refused write is only in
        `errno`, and may be overwritten before the code returns.
        """
        may_write = self.inspection.may_do_io and self.outside.may_have_channels
        if self.inspection.uses_packages or may_write or self._watches_all_code:
            return self.outside.watched()
        return self.outside.unwatched

    @contextlib.contextmanager
    def refusing_exceptions(self, method: str) -> Iterator[None]:
        with self.watched_code(), super().refusing_exceptions(method):
            yield

    def _refuse_drawn(self, n: int) -> None:
        """Refuses a value from an import, unless it is random and only one boot would draw it."""
        callers = [role for role in self.roles if not issubclass(role.cls, Service)]
        is_repeated = any(role.restarts or role.count > 1 for role in (self.members, *self.roles))
        for drawn in self._drawn:
            if drawn.is_time or n > 1 or callers or is_repeated:
                raise drawn.error()

    def _replay_packages(self) -> None:
        """Raises `NeedsReplay` for a served object that may be more than its attributes."""
        for role in self.roles:
            if role.factory is None or role.is_replayed:
                continue
            is_class = isinstance(role.factory, type)
            if is_class and self.inspection.is_own_class(role.factory):
                continue
            error = NeedsReplay(f"{role.name} serves an object that may be a library's.")
            error.role = role.name
            raise error

    def _why_sampled(self) -> NeedsNumbers | None:
        """Returns the reason why no search can check the class, if there is one."""
        return next((error for error in self.numeric_roles.values() if error.is_timed), None)

    def note_conditions(self, required: list[str]) -> None:
        """Learns which attributes the conditions of a question test. `class.rs` calls it."""
        self.tested_fields = TestedFields(required)
        self.tested_fields.note_properties((self.members, *self.roles))
        self.tested_fields.note_deletions((self.members, *self.roles), self.inspection)

    def limits_of_replay(self) -> tuple[str | None, str | None]:
        """Returns why the class is replayed, and why only in random runs. `class.rs` calls it."""
        replayed = sampled = None
        for name, error in self._replayed.items():
            role = next(role for role in (self.members, *self.roles) if role.name == name)
            place = f" (see {shown(_place_of(error))})" if error.lineno else ""
            replayed = f"{role.cls.__name__} is checked by replay{place}"

        reason = self._why_sampled()
        if reason:
            sampled = f"the code at {shown(_place_of(reason))} needs the number of a clock"
        return replayed, sampled

    def bounds_met(self) -> list[str]:
        """Returns a phrase for each bound of a replay that a run has met. `entry.rs` calls it."""
        # The first driver has the asked model. Later ones may test its assumptions.
        of_all = [driver.replayer.bounds_met for driver in self.drivers]
        asked = (self.drivers[0].has_duplicates, self.drivers[0].has_restarts) if of_all else None
        of_asked = [
            driver.replayer.bounds_met
            for driver in self.drivers
            if (driver.has_duplicates, driver.has_restarts) == asked
        ]
        return sorted(set().union(*of_asked) or set().union(*of_all))

    def sqlite_roles(self) -> list[str]:
        """Returns the names of the roles that have opened a SQLite database in the steps so far.

        The n processes of the checked class have the name "processes".
        """
        return sorted(self.roles_with_sqlite)

    def watched_attributes(self) -> set[str] | None:
        """Returns the attributes that some predicate reads, or `None` if one may read all."""
        watched = set()
        for predicate in self.properties:
            if predicate.reads is None:
                return None
            watched.update(predicate.reads)
        return watched

    def finish(self) -> None:
        """Ends the processes, and raises `ProtocolError` if any code has reached for the outside.

        `class.rs` calls it on the confined thread, before it gives any answer.
        """
        self.histories.close()
        # A collection takes longer than a small check, so it is made only if it may run code.
        if self._has_finalisers() or self.has_replay or self.inspection.uses_packages:
            self.outside.collect_garbage()
        self.outside.check_finally(self.head("on_input"), self.inspection.is_own)

    def _has_finalisers(self) -> bool:
        return any("__del__" in vars(cls) for cls in self.inspection.classes)

    def close(self, error: BaseException | None = None) -> None:
        """Ends all that a replay has left running or has replaced, after the check."""
        # A report, or a check that was interrupted, leaves processes with `finally` blocks to run.
        if self.histories.has_kept():
            with contextlib.suppress(ProtocolError):
                _core.call_confined(self.histories.close)

        # The traceback of a refusal keeps the objects of a process for as long as the caller likes.
        is_refused = isinstance(error, ProtocolError) and not isinstance(error, UnfinishedError)
        if is_refused and self._has_finalisers():
            _core.call_confined(functools.partial(self.outside.collect_garbage, error))

        self.module_state.close()
        worlds.uninstall()
        self._watch_modules()

    def _replay_bounds(self, settings: list[tuple[str, str]]) -> list[int]:
        """Returns the values of `REPLAY_SETTINGS`, given the names and the texts of `--set`."""
        texts = {name: str(getattr(Protocol, name)) for name in REPLAY_SETTINGS}
        for name, declared, _ in self.replay_settings:
            texts[name] = dict(settings).get(name, declared)

        for name, text in texts.items():
            least = int(name == "max_iterations")
            if not (text.isdecimal() and least <= int(text) <= REPLAY_BOUND_MAX):
                message = f"{name} can be {least} to {REPLAY_BOUND_MAX}, and not {text}"
                raise QuestionError(message)
        if int(texts["max_cancellations"]):
            self._replay_cancellations()
        return [int(text) for text in texts.values()]

    def _replay_cancellations(self) -> None:
        """Makes the check start again unless each role that may be cancelled is replayed."""
        cancellable = []
        for role in (self.members, *self.roles):
            handlers = [getattr(role.cls, name, None) for name in ("on_input", *dict(role.actions))]
            if any(
                inspect.iscoroutinefunction(inspect.unwrap(handler))
                for handler in handlers
                if handler
            ):
                cancellable.append(role)
        if not cancellable:
            message = "max_cancellations has no effect, because no on_input and no action"
            raise ProtocolError(f"{message} is an async def. Remove it.")

        for role in cancellable:
            if not role.is_replayed:
                error = NeedsReplay("Only an event loop can cancel a handler at any await.")
                error.role = role.name
                self.start_again_for(error)

    def driver(
        self,
        n: int,
        f: int,
        values: int,
        rounds: int | None,
        settings: Any,
        model: Any,
        resolution_ticks: int | None,
    ) -> Driver:
        """Makes a driver, and keeps it for the audit in `conclude`. `entry.rs` calls it.

        `resolution_ticks` is `None` unless the class is replayed and the model has clocks.
        """
        # An option, a scenario or a trace may give clocks, which then count as declared.
        if resolution_ticks is not None and self.clocks is None:
            self._is_asked_with_clocks = self._is_stale = True
            raise _core.OrderObserved

        self._refuse_drawn(n)
        parameters = self._parameter_values(settings)
        bounds = self._replay_bounds(settings)
        is_coarse = bool(resolution_ticks)
        driver = Driver(self, n, f, values, rounds, None, parameters, model, bounds, is_coarse)
        self.drivers.append(driver)
        return driver

    def admit_to_all_sizes(self) -> None:
        """Lets a check try the proof for all sizes and ballots, which says itself what it lacks."""
        if not self.in_rounds:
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
            file = str(getattr(module, "__file__", None))
            if file.lower().endswith((".py", ".pyc")) and not file.startswith(installed):
                files.add(file)

        # The class itself may be installed, or be in a cell of a notebook, which is no module.
        for ancestor in self.cls.__mro__:
            for member in vars(ancestor).values():
                if hasattr(member, "__code__"):
                    files.add(member.__code__.co_filename)

        return hash_of_files(files, self.inspection.sources.has_gap())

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
        self.histories.close()
        self.histories = Histories()
        if self._is_stale:
            self._is_stale = False
            self.module_state.close()
            is_fifo = self.is_fifo
            self._read_with_replay(self.cls, self.name, self._overrides or None)
            self.is_fifo = is_fifo
            return True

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
        # The check starts again to find the line of that call.
        if self.outside.has_missed_a_call and not self._watches_all_code:
            self._watches_all_code = self._is_stale = True
            raise _core.OrderObserved

        is_violated = outcome == "violated"
        for driver in self.drivers:
            driver.audit(is_violated)
        if outcome == "no-violation":
            self._refuse_unjudged_liveness()

        notes = self.inspection.sources.notes_on(outcome, self._is_check)
        if outcome in ("inconclusive", "not-tested", "no-violation") and counter:
            attribute, count = counter
            if count >= SUSPICIOUS_COUNTS:
                growth = growth_error(self, attribute, "values", count)
                place = f" See line {growth.lineno}." if growth.lineno else ""
                notes.append(growth.message + place)

        notes += self._notes_on_modules()

        # A counterexample stands whatever was left out of the search.
        if not is_violated:
            self.tested_fields.refuse_unseen()
            notes += self._limits_of_search()

        self.traceback = None
        for summary, traceback in self.tracebacks.items():
            if raised and summary in raised:
                self.traceback = traceback
                notes.append(traceback)
                break
        return notes

    def _refuse_unjudged_liveness(self) -> None:
        """Refuses to say that liveness was tested, if runs may have been cut off before it was due.

        A process that polls for ever would otherwise pass, because no run lasts for a whole day.
        """
        endless = set().union(*(driver.replayer.endless for driver in self.drivers))
        if self.has_open_recovery and endless:
            raise UnfinishedError(
                f"Liveness was not judged, because a random run went on after {min(endless)}, and "
                "may never make progress. Say in the class how long progress may take after the "
                "last fault, as in recovery_ms = 10_000. That should be at most a few dozen pauses "
                "of the code, because longer runs are cut off."
            )

    def _notes_on_modules(self) -> list[str]:
        """Names the variables of packages that processes have changed, and so did not share."""
        names = sorted(self.module_state.changed_names)
        if not names:
            return []
        more = f" and {len(names) - NAMES_SHOWN_MAX} more" if len(names) > NAMES_SHOWN_MAX else ""
        listed = ", ".join(names[:NAMES_SHOWN_MAX]) + more
        return [f"As real processes would, each had its own {listed}, which a crash resets."]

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
        notes += self._notes_on_replay()
        if self.orders.has_sampled:
            notes.append("Some sets had too many orders to try them all. sorted() gives them one.")
        return notes

    def _notes_on_replay(self) -> list[str]:
        """Returns what a reader must know to get more from a check by replay."""
        replayed, sampled = self.limits_of_replay()
        if sampled:
            return [
                f"Only random runs were made, because {sampled}, and a search with time has none. "
                "Their messages take at most the option delay, or up to 30 times that without "
                "synchrony."
            ]

        bounds = self.bounds_met()
        if not bounds:
            return []
        settings = []
        if any("is busy" in bound for bound in bounds):
            settings.append("max_overlaps")
        if any(
            "is busy" not in bound and not re.match(r"\d+ values? of ", bound) for bound in bounds
        ):
            settings.append("max_iterations")
        advice = f" To search further, raise {' or '.join(settings)}." if settings else ""
        return [f"{replayed}, which cannot cover endless runs.{advice}"]


def _place_of(error: ProtocolError) -> Place | None:
    return (error.filename, error.lineno) if error.filename and error.lineno else None


def _reaches(role: RoleClass, error: ProtocolError) -> bool:
    """Returns true if the code of a role has the line of an error."""
    place = _place_of(error)
    for function in Inspection([], roots_of(role)).functions:
        code = function.__code__
        lines = [line for _, (_, line) in instructions(code)]
        if place and code.co_filename == place[0] and code.co_firstlineno <= place[1] <= max(lines):
            return True
    return False
