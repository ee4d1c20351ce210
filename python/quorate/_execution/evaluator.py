"""Evaluates a predicate (`_design/predicates.py`) on the states of a search.

The engines give it a *view* of the global state, which has only the attributes that it *reads*,
and they cache its result by that view. Which ones it reads is first guessed from its code. If it
asks for another, the guess is widened and the check starts again, so a wrong guess costs only time.

A process that has crashed is *down*. It is missing from the lists of processes, and only its
*disk*, which is its durable attributes, still exists. A *single* service is one that a predicate
gets as an object, and not in a list. A *point* is a bit of code coverage (`_design/coverage.py`).
"""

from __future__ import annotations

import enum
import functools
import inspect
import re
import traceback
import types
from collections.abc import Callable, Sequence
from typing import Any

from quorate import _core
from quorate._api.ballots import count_of_shown
from quorate._api.classes import Service
from quorate._api.instants import Suspended, with_answers
from quorate._api.roles import SERVED
from quorate._api.step import Answer, Step
from quorate._api.subclasses import hidden_subclass
from quorate._api.values import Process
from quorate._design.coverage import Mistakes, as_bytes
from quorate._design.design import Design
from quorate._design.predicates import Predicate
from quorate._errors import NeedsReplay, ProtocolError
from quorate._execution.executors import Executors
from quorate._execution.handlers import Handlers
from quorate._execution.refusals import hidden_mistake
from quorate._execution.replay.inspector import Inspector
from quorate._execution.replay.states import HISTORY, Hidden
from quorate._execution.runtime import Runtime
from quorate._printable import encodable
from quorate._retry import Choices, Retry
from quorate._source.places import caller, head

#: The most messages in flight that a predicate gets, for each process.
MESSAGES_MAX = 500

#: The attribute that marks the disk of a process that is down, as in `properties.rs`.
DOWN = "(down)"

#: Whether a predicate was put to the test, whether it holds, and why not. For a leads-to, the
#: first two are its trigger and its response.
Truth = tuple[bool, bool, str]

#: The result in a state to which a predicate does not apply. For a leads-to, nothing is triggered.
_NOT_TESTED: Truth = (False, True, "")

#: Maps n, f and the settings to the handlers that have made the states of that group.
Groups = Callable[[int, int, Sequence[tuple[str, str]]], Handlers]


def _words_in(code: types.CodeType) -> list[str]:
    """Returns the string constants of a function, and then those of the functions within it."""
    words = [constant for constant in code.co_consts if isinstance(constant, str)]
    for constant in code.co_consts:
        if isinstance(constant, types.CodeType):
            words += _words_in(constant)
    return words


def _alternatives(value: object, words: list[str]) -> list[Any]:
    """Returns values that a handler might put in the place of `value`, or else a foreign object.

    `words` are the strings with which the predicate may compare it.
    """
    match value:
        case bool():
            return [not value]
        case enum.Enum():
            return list(type(value))
        case int() | float():
            return [value + 1]
        case None:
            return [True, *words]
        case str():
            return [f"not {value}", *words]

    # An empty container gets one item: the member 0, or the entry from 0 to 0.
    for kind in (list, tuple, set, frozenset, dict):
        if isinstance(value, kind) and not value:
            return [kind({0: 0})]
    return [object()]


def _names_of_methods(cls: type, design: Design) -> set[str]:
    """Returns the names that a predicate can read from a process without getting any state."""
    methods = {name for name in dir(cls) if hasattr(inspect.getattr_static(cls, name), "__get__")}
    # A class may keep a `now` of its own in its state.
    if "now" in design.inspection.assigned:
        methods.discard("now")
    # These expose all attributes at once.
    return methods - {"__dict__", "__reduce_ex__", "__getstate__"}


class _Lost(BaseException):
    """A predicate reads an attribute that a crash has lost. No `except Exception` hides this."""

    def __init__(self, me: int, name: str) -> None:
        self.me = me
        self.name = name
        self.place = caller()


class Evaluator:
    """A predicate in one attempt. `properties.rs` calls `evaluate`."""

    def __init__(
        self, predicate: Predicate, runtime: Runtime, executors: Executors, groups: Groups
    ) -> None:
        self.predicate = predicate
        self._runtime = runtime
        self._design = runtime.design
        self._executors = executors
        self._groups = groups
        self._method = predicate.method
        #: The attributes that it is given, or `None` for all.
        self.reads = runtime.reads_of(predicate)
        #: The attributes that it has asked for, and was not given.
        self._missed: set[str] = set()

        self._views = {cls: self._view_class(cls) for cls in self._design.classes}
        #: Whether one change of a state could make it fail, or `None` until that has been tried.
        self._is_sensitive = None if predicate.kind in ("invariant", "eventually_always") else False
        #: While it runs beside replayed roles: what gives it their real objects.
        self._inspector: Inspector | None = None

    def _view_class(self, cls: type) -> type:
        """Returns the subclass whose instances the predicate gets in place of the processes.

        It notes each attribute that is read and was not given, even if `hasattr` or a default in
        the class would hide that. It also stops a read of what a crash has lost.
        """
        methods = _names_of_methods(cls, self._design)

        def is_volatile(name: str) -> bool:
            is_constant = hasattr(cls, name) and name not in self._design.inspection.assigned
            is_of_package = name[0] == "("
            return name == "__dict__" or not (is_constant or name in methods or is_of_package)

        def get(process: Any, name: str) -> Any:
            if self.reads is not None and name not in self.reads and name not in methods:
                self._missed.add(name)

            attributes = object.__getattribute__(process, "__dict__")
            if DOWN in attributes and name not in attributes and is_volatile(name):
                raise _Lost(process._quorate.me, name)
            value = object.__getattribute__(process, name)
            return self._real_object(attributes, name) if type(value) is Hidden else value

        return hidden_subclass(cls, {"__getattribute__": get})

    def _real_object(self, attributes: dict[str, Any], name: str) -> Any:
        """Returns an attribute of a replayed process that is not plain data, by a replay."""
        if HISTORY not in attributes:
            self._missed.add(HISTORY)
            self._refuse_missed()
        assert self._inspector is not None, "only a replayed process has such an attribute"
        return self._inspector.attribute(attributes[HISTORY], name)

    def evaluate(
        self,
        n: int,
        f: int,
        settings: Sequence[tuple[str, str]],
        who: int | None,
        view: _core.Frozen,
        answers: Sequence[Answer],
    ) -> tuple[Truth, bytes, tuple[int, int] | None]:
        """Evaluates the predicate on a view, for the process `who`, or once for all processes.

        Returns its truth, and the points that it has covered. If it needs a comparison of instants
        that is not among the `answers`, only that counts, and comes last. `properties.rs` calls it.
        """
        handlers = self._groups(n, f, settings)
        truth_of = functools.partial(self._truth, handlers, who)
        if handlers.has_clocks:
            truth_of = functools.partial(self._truth_with_answers, handlers, who, answers)
        try:
            # The order of a set may change the text of a violation, but not the two truth values.
            truth, points = self._runtime.orders.call(
                truth_of, view, self.predicate.place, key=lambda result: result[0][:2]
            )
        except Suspended as suspended:
            _, variables, ticks = suspended.args[0][-1]
            return _NOT_TESTED, b"", (variables, ticks)
        except NeedsReplay as error:
            raise self._runtime.retry_for(error) from None
        finally:
            # After a missed attribute, neither a result nor an exception means anything.
            self._refuse_missed()
        self._design.inspection.check_shared(self._method)

        is_tested, holds, _ = truth
        if self._is_sensitive is None and is_tested and holds:
            self._is_sensitive = self._fails_after_one_change(handlers, who, view)
        if self._is_sensitive:
            points |= self.predicate.points.sensitivity
        return truth, as_bytes(points), None

    def _refuse_missed(self) -> None:
        """Lets the check start again if it has read an attribute that it was not given."""
        missed = sorted(self._missed)
        if missed and self.predicate.view.is_restricted:
            message = f"{self._method} reads {missed[0]}. Add it to watch, or remove watch."
            raise ProtocolError(message, self.predicate.place)
        if missed:
            raise Retry(Choices(reads=frozenset((self.predicate.name, name) for name in missed)))

    def _truth_with_answers(
        self, handlers: Handlers, who: int | None, answers: Sequence[Answer], view: object
    ) -> tuple[Truth, int]:
        """Does what `_truth` does, in a class with clocks. It may raise `Suspended`."""
        step = Step(handlers, self._method, who or 0, (), answers)
        truth, points = with_answers(step, self._truth, handlers, who, view)
        if step.refusal:
            raise step.refusal
        if step.shown_instant and truth[1]:
            message = f"{self._method} reads the text of an instant. Only compare instants"
            raise ProtocolError(
                f"{message}, except in the message of an assert.", self.predicate.place
            )
        return truth, points

    def _fails_after_one_change(
        self, handlers: Handlers, who: int | None, view: _core.Frozen
    ) -> bool:
        """Returns true if one other value of one attribute, or one output, makes it fail.

        Only such an invariant says something about attributes that never change.
        """
        states, messages, outputs = handlers.codec.thaw(view)
        words = []
        for function in self.predicate.parameters:
            code = getattr(inspect.unwrap(function), "__code__", None)
            if code:
                words += _words_in(code)

        changed_views = []
        for me, attributes in enumerate(states):
            for name, value in (attributes or {}).items():
                if name in (DOWN, HISTORY):
                    continue
                for alternative in _alternatives(value, words):
                    changed_states = list(states)
                    changed_states[me] = {**attributes, name: alternative}
                    changed_views.append((changed_states, messages, outputs))
        if self.predicate.view.sees_outputs:
            changed_views.append((states, messages, [(Process(0), ""), *outputs]))

        try:
            for changed_view in changed_views:
                (_, holds, _), _ = self._truth(handlers, who, changed_view)
                if not holds:
                    return True
            return False
        except Exception:
            # It has stumbled over the changed value, so it does depend on it.
            return True
        finally:
            # These states are made up, so what it has read in them must not widen its view.
            self._missed.clear()

    def _truth(self, handlers: Handlers, who: int | None, view: object) -> tuple[Truth, int]:
        """Calls the predicate once, on a thawed view. Returns its truth and its points."""

        def evaluate(inspector: Inspector | None) -> tuple[Truth, int]:
            self._inspector = inspector
            return self._truth_of_view(handlers, who, view)

        return self._executors.observe(self.predicate, evaluate, lambda result: result[0][:2])

    def _truth_of_view(self, handlers: Handlers, who: int | None, view: Any) -> tuple[Truth, int]:
        states, messages, outputs = view
        if len(messages) > MESSAGES_MAX * len(states) and not self._design.is_graded:
            message = f"{self._method} gets {len(messages):,} messages, which seem to multiply."
            raise ProtocolError(
                f"{message} Bound them, or leave out messages.", self.predicate.place
            )

        given: dict[str, Any] = {
            **handlers.setup.settings,
            "messages": list(messages),
            "outputs": list(outputs),
        }
        steps = self._add_processes(given, handlers, who, states)

        # A predicate with `self` says nothing of a process that is down, or of another class.
        if who is None:
            function = next(iter(self.predicate.functions.values()))
        elif "self" in given and handlers.roles[who] in self.predicate.functions:
            function = self.predicate.functions[handlers.roles[who]]
        else:
            return _NOT_TESTED, 0

        parameters = self.predicate.parameters[function]
        for role in handlers.roles:
            if not role.is_single or role.name not in parameters:
                continue
            if not given[role.name]:
                # Liveness waits for the restart, which is sure to come: it was refused otherwise.
                assert not self.predicate.view.names_service
                return _NOT_TESTED, 0
            [given[role.name]] = given[role.name]

        coverage = self._design.coverage
        mistakes: Mistakes = {}
        with self._runtime.refusing_exceptions(self._method):
            try:
                arguments = [self._argument(name, given[name]) for name in parameters]
                if self.predicate.points.is_traced:
                    truth, points = coverage.trace(
                        self._call, function, arguments, mistakes=mistakes
                    )
                else:
                    truth = self._call(function, arguments)
                    points = 0
            except _Lost as lost:
                self._refuse_if_lost_for_good(handlers, lost)
                # The service can restart in this very state, while no other process takes a step.
                # The predicate is evaluated then, so no counterexample is lost.
                return _NOT_TESTED, 0

        for step in steps:
            if step.refusal:
                raise step.refusal
        if any(step.effects or step.draws for step in steps):
            raise ProtocolError(
                f"{self._method} may only read, not send or choose.", self.predicate.place
            )
        if mistakes:
            self._refuse_hidden(mistakes, holds=truth[1])

        # A helper that this predicate has run is not thereby exercised by the protocol, nor is a
        # premise of another predicate that shares the helper.
        foreign_premises = coverage.premises & ~self.predicate.points.premises
        return truth, points & ~coverage.of_handlers & ~foreign_premises

    def _argument(self, name: str, given: Any) -> Any:
        """Returns an argument of the predicate. A process that serves an object is that object."""
        for role in self._design.roles:
            if role.name == name and role.factory is not None:
                if role.is_single:
                    return getattr(given, SERVED)
                return [getattr(process, SERVED) for process in given]
        return given

    def _add_processes(
        self, given: dict[str, Any], handlers: Handlers, who: int | None, states: Any
    ) -> list[Step]:
        """Adds `self` and the list of each role's processes to the arguments in `given`.

        Returns the steps of those objects, which record whatever the predicate makes them do.
        """
        for role in handlers.roles:
            given[role.name] = []

        steps = []
        for me, (role, attributes) in enumerate(zip(handlers.roles, states, strict=True)):
            is_named_service = role.is_single and self.predicate.view.names_service
            if is_named_service or (me == who and role in self.predicate.view.outlived):
                # An invariant is never skipped because a service that it is about is down.
                if attributes is None:
                    attributes = {DOWN: None}
            elif attributes is None or DOWN in attributes:
                continue

            step = Step(handlers, self._method, me, ())
            process = handlers.process(attributes, step, self._views[role.cls])
            steps.append(step)
            given[role.name].append(process)
            if me == who:
                given["self"] = process
        return steps

    def _refuse_hidden(self, mistakes: Mistakes, holds: bool) -> None:
        """Refuses a bug or a failed assertion that an `except` within the predicate has hidden."""
        is_violated = not holds and self.predicate.may_assert
        for mistake, place in mistakes.items():
            # The assertion by which a violation is reported has not been hidden.
            is_reported = is_violated and isinstance(mistake, AssertionError)
            if place and not is_reported:
                raise hidden_mistake(mistake, place)

    def _refuse_if_lost_for_good(self, handlers: Handlers, lost: _Lost) -> None:
        """Refuses to guess an attribute of a service that may never come back."""
        role = handlers.roles[lost.me]
        if not role.is_single:
            # This is `self`. What a client, or one of several, has only in memory ends with it.
            is_only_service = issubclass(role.cls, Service) and handlers.roles.count(role) == 1
            lasting_crashes = handlers.f if role.is_group else role.f
            if not (is_only_service and lasting_crashes):
                return
            raise ProtocolError(
                f"{self._method} reads self.{lost.name}, which is lost once {role.cls.__name__} "
                "has crashed. Make it q.durable, leave it out, or write a staticmethod that takes "
                f"{role.name}, the list of those that are up.",
                lost.place or self.predicate.place,
            )

        if role.restarts and not role.f:
            return
        raise ProtocolError(
            f"{self._method} reads {role.name}.{lost.name}, which is lost once {role.name} has "
            "crashed. Make it q.durable, leave it out, or give the role the count 1 to get a list "
            "of those that are up.",
            lost.place or self.predicate.place,
        )

    def _call(self, function: Any, arguments: list[Any]) -> Truth:
        """Calls the user's function, and reads its result or its failed assertion as a truth."""
        shown = count_of_shown()
        try:
            result = function(*arguments)
        except AssertionError as error:
            if not self.predicate.may_assert:
                raise
            return True, False, _failed_assertion(error)

        # A proof for all ballots would show it other numbers than a run has.
        if count_of_shown() != shown and result is not False:
            message = f"{self._method} reads the text of a ballot. Only compare ballots"
            raise ProtocolError(f"{message}, except in the message of an assert.", head(function))

        # Only real bools count, because most other objects are true whatever they hold.
        match self.predicate.kind, result:
            case "leads_to", (bool(trigger), bool(response)):
                return trigger, response, ""
            case "leads_to", _:
                advice = "Return two bools: whenever the first is true, the second must follow."
            case "reachable", bool():
                # Its requirement is that the state is never reached.
                return True, not result, f"{self._method} returned {result}"
            case "reachable", _:
                advice = "Always return True or False."
            case _, bool():
                return True, result, f"{self._method} returned {result}"
            case _, None if function not in self.predicate.returning:
                # It has only assertions, and all have passed.
                return True, True, ""
            case _:
                advice = "Use assert, or always return True or False."
        raise ProtocolError(f"{self._method} returned {result!r}. {advice}", head(function))


def _failed_assertion(error: AssertionError) -> str:
    """Returns the message of an assertion, or else its code, or else the number of its line."""
    message = encodable(str(error).partition("\n")[0])
    frame = traceback.extract_tb(error.__traceback__)[-1]
    # A short predicate may be on the line of its `def`.
    code = re.sub(r"^def .*?\): ", "", frame.line or "")
    return message or code or f"the assertion in line {frame.lineno} fails"
