"""The predicates of a class: the methods by which a user states what must hold.

The name of a method gives its *kind*:

- `invariant_x` holds in every state, and `reachable_x` in some state.
- `leads_to_x` returns a *trigger* and a *response*: after the first, the second must come.
- `eventually_always_x` holds from some time on.
- `is_final` says in which states a run may end. Any other end is a deadlock.
- `lemma_x` is an invariant that helps a proof for all ballots.

A predicate takes `self`, and is then evaluated for each process, or it takes `processes`,
`messages`, `outputs`, roles and parameters by name.

The engines give it a *view* of the global state, which has only the attributes that it *reads*,
and they cache its result by that view. Which ones it reads is first guessed from its code. If it
asks for another, the guess is widened and the check starts again, so a wrong guess costs only time.

A process that has crashed is *down*. It is missing from the lists of processes, and only its
*disk*, which is its durable attributes, still exists. A *single* service is one that a predicate
gets as an object, and not in a list. A *point* is a bit of code coverage (`_design/coverage.py`).
"""

from __future__ import annotations

import ast
import collections
import difflib
import enum
import functools
import inspect
import re
import sys
import traceback
import types
from collections.abc import Callable
from typing import Any

from quorate import _core
from quorate._analysis.witnesses import count_witnesses
from quorate._api.ballots import count_of_shown
from quorate._api.classes import Service
from quorate._api.instants import Suspended, with_answers
from quorate._api.roles import PREDICATE, SERVED
from quorate._api.step import Step
from quorate._api.values import Process
from quorate._design.coverage import Mistakes, as_bytes
from quorate._design.declaration import Declaration, listed_names, refuse_coroutine
from quorate._design.role_classes import RoleClass
from quorate._errors import NeedsReplay, ProtocolError
from quorate._execution.diagnosis import hidden_mistake
from quorate._execution.driver import Driver
from quorate._execution.replay.executor import HISTORY, Hidden
from quorate._execution.replay.inspector import Inspector, inspected
from quorate._printable import encodable
from quorate._source.bytecode import returns_value
from quorate._source.files import MissingSource, definition_of
from quorate._source.places import caller, head

#: The words that betray a predicate with a wrong name, and the kind that is meant.
_NEAR = {
    **dict.fromkeys(["eventually", "stabilises"], "eventually_always"),
    **dict.fromkeys(["invariant", "inv", "safety", "always"], "invariant"),
    **dict.fromkeys(["leads", "leadsto", "liveness"], "leads_to"),
    **dict.fromkeys(["reachable", "reach"], "reachable"),
    **dict.fromkeys(["final", "isfinal"], "is_final"),
}

#: The most messages in flight that a predicate gets, for each process.
MESSAGES_MAX = 500

#: The attribute that marks the disk of a process that is down, as in `properties.rs`.
DOWN = "(down)"

#: Whether a predicate was put to the test, whether it holds, and why not. For a leads-to, the
#: first two are its trigger and its response.
Truth = tuple[bool, bool, str]

#: The result in a state to which a predicate does not apply. For a leads-to, nothing is triggered.
_NOT_TESTED: Truth = (False, True, "")

#: Maps n, f and the settings to their driver.
Drivers = Callable[[int, int, list[tuple[str, str]]], Driver]


def read_properties(subject: Declaration, drivers: Drivers, given: type | None) -> list[Property]:
    """Returns the properties of all classes. In grading, only those of `given` count."""
    classes: dict[RoleClass, type]
    if subject.is_graded:
        classes = {subject.members: given} if given else {}
    else:
        classes = {role: role.cls for role in (subject.members, *subject.roles)}

    # Methods of one name in several classes are one property.
    methods: dict[str, dict[RoleClass, Any]] = {}
    for role, cls in classes.items():
        for name in dir(cls):
            member = getattr(cls, name, None)
            if _is_predicate(name, member, role, subject):
                methods.setdefault(name, {})[role] = member

    predicates = [function for functions in methods.values() for function in functions.values()]
    subject.coverage.refuse_always_true(predicates, in_handlers=not subject.is_graded)

    names = {cls: _names_of_methods(cls, subject) for cls in subject.classes}
    properties = []
    for name, by_role in methods.items():
        for suffix, functions in _separate_claims(name, by_role):
            properties.append(Property(subject, drivers, name, functions, names, suffix))
    counts = collections.Counter(stated.name for stated in properties)
    for stated in properties:
        if counts[stated.name] > 1:
            raise ProtocolError(
                f"Two properties are called {stated.name}. Rename one.", stated.place
            )

    # What looks like a predicate is not reported as dead code, even if grading leaves it out.
    lookalikes = []
    for cls in subject.classes:
        lookalikes += [getattr(cls, name) for name in dir(cls) if PREDICATE.fullmatch(name)]
    subject.coverage.add_uncalled(lookalikes)
    subject.coverage.watch_exceptions(predicates)
    return properties


def _separate_claims(
    name: str, functions: dict[RoleClass, Any]
) -> list[tuple[str, dict[RoleClass, Any]]]:
    """Divides the methods of one name into properties, each with a suffix for its name.

    An invariant must hold for all its processes anyway. But one process is enough for a reachable
    state, so the method of one class must not answer for that of another.
    """
    if not name.startswith("reachable"):
        return [("", functions)]

    by_function: dict[Any, dict[RoleClass, Any]] = {}
    for role, function in functions.items():
        by_function.setdefault(function, {})[role] = function
    first, *others = by_function.values()
    return [("", first), *((f"_of_{next(iter(shared)).name}", shared) for shared in others)]


def _names_of_methods(cls: type, subject: Declaration) -> set[str]:
    """Returns the names that a predicate can read from a process without getting any state."""
    methods = {name for name in dir(cls) if hasattr(inspect.getattr_static(cls, name), "__get__")}
    # A class may keep a `now` of its own in its state.
    if "now" in subject.inspection.assigned:
        methods.discard("now")
    # These expose all attributes at once.
    return methods - {"__dict__", "__reduce_ex__", "__getstate__"}


def _is_predicate(name: str, member: Any, role: RoleClass, subject: Declaration) -> bool:
    """Returns true if a member of a class is a predicate.

    Raises `ProtocolError` if it seems meant as one, but would silently go unchecked.
    """
    has_predicate_name = bool(PREDICATE.fullmatch(name))
    is_used = name in subject.inspection.attributes
    is_property = isinstance(member, property | functools.cached_property)
    if is_property and has_predicate_name and not is_used:
        raise ProtocolError(f"{name} would not be checked. Write it without @property.")

    if not callable(member) or name.startswith("__"):
        return False
    # A protocol may have an `is_final` of its own, but an invariant is never taken for a helper.
    if is_used and not name.startswith("invariant") and _is_helper(member, subject):
        return False
    if has_predicate_name:
        return True

    if not is_used and name not in dict(role.actions) and not subject.is_graded:
        _refuse_near_miss(name, member, role)
    return False


def _known_names(subject: Declaration) -> list[str]:
    """Returns the parameters that a predicate can take, apart from `self`."""
    return ["processes", "messages", "outputs", *subject.constants]


def _is_helper(function: Any, subject: Declaration) -> bool:
    """Returns true for a method with arguments of its own, such as `is_final(self, block)`."""
    if not inspect.isfunction(function):
        return False
    names = list(inspect.signature(function).parameters)
    known = _known_names(subject)
    return names[:1] == ["self"] and any(name not in known for name in names[1:])


def _refuse_near_miss(name: str, function: Any, role: RoleClass) -> None:
    """Refuses a method that nothing calls, and that seems meant as a predicate or handler."""
    if not inspect.isroutine(function) or not hasattr(function, "__code__"):
        return
    if not role.has_inputs and difflib.get_close_matches(name, ["on_input"], cutoff=0.8):
        raise ProtocolError(f"{name} is never called. Did you mean on_input?", head(function))

    # The name may be in snake case or in camel case. `_design/ignored_declarations.py` looks at
    # unknown handlers.
    words = [word.lower() for word in re.findall(r"[A-Z]?[a-z0-9]+|[A-Z]+", name)]
    if words[:1] == ["on"]:
        return

    kind_of_word = {}
    for word in words:
        near = difflib.get_close_matches(word, _NEAR, 1, 0.85)
        if near:
            kind_of_word[word] = _NEAR[near[0]]
    if not kind_of_word and "processes" not in inspect.signature(function).parameters:
        return

    kind = next(iter(kind_of_word.values()), "invariant")
    meant = [kind]
    if kind != "is_final":
        meant += [word for word in words if word not in kind_of_word and word != "to"]
    message = f"{name} is never called, so nothing is required by it."
    raise ProtocolError(f"{message} Did you mean {'_'.join(meant)}?", head(function))


def _names_in(functions: list[Any], subject: Declaration) -> set[str]:
    """Returns the attributes and globals in some functions, and in those that they seem to call.

    It is the first guess at what a predicate reads, and need not be complete.
    """
    names: set[str] = set()
    pending = list(functions)
    while pending:
        function = inspect.unwrap(pending.pop())
        getter = getattr(function, "fget", function)
        codes = [getattr(getter, "__code__", None)]
        for code in codes:
            if not isinstance(code, types.CodeType):
                continue
            if not subject.inspection.is_own(code.co_filename):
                continue

            # Lambdas and comprehensions are among the constants.
            codes.extend(code.co_consts)
            for name in set(code.co_names) - names:
                names.add(name)
                pending.append(getattr(function, "__globals__", {}).get(name))
                pending += [getattr(cls, name, None) for cls in subject.classes]
    return {name for name in names if not name.startswith("__")}


def _words_in(code: types.CodeType) -> list[str]:
    """Returns the string constants of a function, and then those of the functions within it."""
    words = [constant for constant in code.co_consts if isinstance(constant, str)]
    for constant in code.co_consts:
        if isinstance(constant, types.CodeType):
            words += _words_in(constant)
    return words


def _claim(kind: str, function: Any) -> str:
    """Says what a predicate of liveness requires, in the words of its code if that is one line."""
    try:
        definition = definition_of(function)
    except MissingSource:
        return ""
    match kind, getattr(definition, "body", None):
        case "leads_to", [ast.Return(ast.Tuple([trigger, response]))]:
            return f"whenever {ast.unparse(trigger)}, then or later {ast.unparse(response)}"
        case "eventually_always", [ast.Return(ast.expr() as test) | ast.Assert(test)]:
            return f"from some time on, always {ast.unparse(test)}"
    return ""


def _alternatives(value: Any, words: list[str]) -> list[Any]:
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


class _Lost(BaseException):
    """A predicate reads an attribute that a crash has lost. No `except Exception` hides this."""

    def __init__(self, me: int, name: str) -> None:
        self.me = me
        self.name = name
        self.place = caller()


class Property:
    """The methods with one name, such as `invariant_mutex`. `properties.rs` reads it."""

    def __init__(
        self,
        subject: Declaration,
        drivers: Drivers,
        method: str,
        functions: dict[RoleClass, Any],
        names_of_methods: dict[type, set[str]],
        suffix: str,
    ) -> None:
        self._subject = subject
        self._drivers = drivers
        self._method = method
        self._functions = functions

        first = next(iter(functions.values()))
        matched = PREDICATE.fullmatch(method)
        assert matched
        self.kind = matched[1] or method
        self.place = head(first)
        #: Its name and its description in a verdict.
        self.name = self._requirement_name(((matched[2] or method) + suffix).replace("_", "-"))
        self.text = self._description(first)

        #: The names of the parameters of each function.
        self._parameters = {
            function: self._read_parameters(function) for function in functions.values()
        }
        self._refuse_service_that_stays_down()
        #: The functions that state their condition by `return`, and not only by `assert`.
        self._returning = {function for function in self._parameters if returns_value(function)}

        self._add_points()
        self._choose_view()
        self._views = {cls: self._view_class(cls, names) for cls, names in names_of_methods.items()}
        self._check()
        #: For a proof for all ballots: how many outputs show any violation, or 0 and the reason.
        self.witnesses = self._count_witnesses()

    def _count_witnesses(self) -> tuple[int, str]:
        if self.kind != "invariant" or not self.sees_outputs:
            return 0, "it is no invariant over outputs"
        if self.sees_messages:
            return 0, "it reads the messages in flight"

        [names, *_] = self._parameters.values()
        if any(self.sees_roles) or "self" in names:
            return 0, "it reads both the outputs and the states of processes"
        [function] = self._parameters
        return count_witnesses(function)

    def _requirement_name(self, name: str) -> str:
        """Returns the name in a verdict, given the part of the method's name after its kind."""
        if self.kind == "is_final":
            return "no-deadlock"
        if self.kind == "reachable":
            # The engines find the state as a counterexample to the opposite claim.
            return f"never {name}"
        return name

    def _description(self, function: Any) -> str | None:
        """Returns the first paragraph of the docstring, or else what the code claims, if known."""
        if self.kind in ("is_final", "reachable"):
            return None
        paragraph = (function.__doc__ or "").partition("\n\n")[0]
        text = " ".join(paragraph.split()).rstrip(".")
        return text or _claim(self.kind, function) or None

    def _add_points(self) -> None:
        """Adds the points of coverage by which a verdict can say that it holds only vacuously."""
        coverage = self._subject.coverage
        states_condition = self.kind in ("invariant", "eventually_always")

        has_guarded_assertions = False
        for function in self._functions.values():
            if coverage.add_predicate(function):
                has_guarded_assertions = True

        #: The points of its premises. A helper that predicates share has some for each of them.
        self._premises = 0
        if states_condition and not self._subject.is_graded:
            for function in self._parameters:
                self._premises |= coverage.add_premises(self.name, function)

        #: Tracing is slow, so it is done only if there is a point or a hidden exception to find.
        may_catch = any(map(coverage.may_catch, self._parameters))
        self._is_traced = has_guarded_assertions or self._premises != 0 or may_catch

        #: The point that says that one change of the state could make it fail.
        self._sensitivity = coverage.add_sensitivity(self.name)
        #: Whether that is so, or `None` until it has been tried.
        self._is_sensitive = None if states_condition else False

    def _choose_view(self) -> None:
        """Decides which parts of a global state the engines give to it."""
        subject = self._subject
        taken = {name for names in self._parameters.values() for name in names}
        self.is_of_each = all("self" in names for names in self._parameters.values())
        self.sees_messages = "messages" in taken
        self.sees_outputs = "outputs" in taken
        #: For the group and for each role, whether it takes those processes.
        self.sees_roles = [role.name in taken for role in (subject.members, *subject.roles)]

        #: The classes whose processes are its `self` even while they are down.
        self._outlived = {role for role in self._functions if self._outlives_self(role)}
        takes_service = any(role.is_single and role.name in taken for role in subject.roles)
        is_about_states = self.kind in ("invariant", "reachable")
        #: Whether it is evaluated on the disk of a single service or of `self` that is down.
        self.names_service = bool(self._outlived) or (is_about_states and takes_service)

        #: The attributes to which the class has restricted its predicates, if it has.
        self._watch = [] if subject.is_graded else listed_names(subject.cls.watch or ())
        is_on_disk = bool(self._watch) and set(self._watch) <= set(subject.durable_names)
        #: Whether its lists of processes include those that are down.
        self.sees_disks = is_on_disk and not self.is_of_each

        #: The attributes that it is given, or `None` for all. They grow if it reads another.
        self.reads: list[str] | None = None
        if self.kind != "lemma":
            self.reads = self._watch or sorted(_names_in(list(self._parameters), subject))
        if self.reads is not None and any(
            role.factory and role.name in taken for role in subject.roles
        ):
            self.reads = [*self.reads, SERVED]
        if self._watch and subject.has_replay:
            self.reads = [*self._watch, HISTORY]
        #: While it runs in a class with replayed roles: what gives it their real objects.
        self._inspector: Inspector | None = None
        #: The attributes that it has asked for, and was not given.
        self._missed: set[str] = set()

    def _outlives_self(self, role: RoleClass) -> bool:
        """Returns true if it ties a service, or the only process of a class, to other processes.

        Those can make it false after the crash of `self`, and perhaps only then.
        """
        subject = self._subject
        names = set(self._parameters[self._functions[role]])
        if self.kind not in ("invariant", "reachable") or "self" not in names or not subject.roles:
            return False

        # A comparison with its peers is about those that are up, since their list has no others.
        is_service = issubclass(role.cls, Service) and role.name not in names
        others = names - {"self", role.name, *subject.parameters}
        return bool(others) and (role.count == 1 or is_service)

    def _refuse_service_that_stays_down(self) -> None:
        """Refuses a predicate that would be switched off by the very crash that it is about."""
        taken = {name for names in self._parameters.values() for name in names}
        is_liveness = self.kind in ("leads_to", "eventually_always", "is_final")
        for role in self._subject.roles:
            if not (role.is_single and role.f):
                continue

            message = f"{self._method} would say nothing once {role.name} has crashed for good."
            if is_liveness and role.name in taken:
                advice = "Leave that parameter out, or give the role the count 1 to get a list."
                raise ProtocolError(f"{message} {advice}", self.place)

            # What a service says only of itself cannot become false while it is down.
            taken_by_service = self._parameters.get(self._functions.get(role), [])
            others = set(taken_by_service) - {"self", role.name, *self._subject.parameters}
            if self.kind == "invariant" and "self" in taken_by_service and others:
                advice = f"Make it a staticmethod that takes {role.name} in place of self."
                raise ProtocolError(f"{message} {advice}", self.place)

    def _read_parameters(self, function: Any) -> list[str]:
        """Returns the names of a function's parameters, or refuses one that cannot be given."""
        refuse_coroutine(function, head(function))
        known = _known_names(self._subject)
        names = list(inspect.signature(function).parameters)
        after_self = names[1:] if names[:1] == ["self"] else names
        if not names or any(name not in known for name in after_self):
            message = f"{self._method} takes self, or any of these by name: {', '.join(known)}."
            raise ProtocolError(f"{message} Rename it if it is not a predicate.", head(function))
        return names

    def _check(self) -> None:
        """Refuses a predicate that could never fail, or that does not fit its class."""
        subject = self._subject
        if sys.flags.optimize:
            raise ProtocolError("python -O skips assert, so no invariant could fail. Leave it out.")
        if self._may_assert():
            for function in self._parameters:
                if function not in self._returning and not subject.coverage.may_fail(function):
                    message = f"{self._method} has neither return nor assert, so it cannot fail."
                    raise ProtocolError(f"{message} Put one before its condition.", head(function))

        # Only `self` could select among the functions of several classes.
        if len(self._parameters) > 1 and not self.is_of_each:
            message = f"Several classes define {self._method}. Give each self, or rename one."
            raise ProtocolError(message, self.place)
        if self.kind == "lemma" and list(self._parameters.values()) != [["processes"]]:
            message = f"{self._method} is about the states between ballots. Let it take processes."
            raise ProtocolError(message, self.place)

        if subject.in_rounds and self.sees_messages:
            message = "Between two rounds no message is in flight. Leave out messages."
            raise ProtocolError(message, self.place)
        if subject.in_rounds and self.kind == "is_final":
            message = "Rounds cannot deadlock. For the last state, write eventually_always."
            raise ProtocolError(message, self.place)

        for name in self._watch:
            if name not in subject.inspection.attributes and name not in subject.durable_names:
                owner = subject.cls.__name__
                raise ProtocolError(f"{owner}.watch names {name!r}, which is not an attribute.")

    def _may_assert(self) -> bool:
        """Returns true if a failed assertion means that it is violated. Other kinds must return."""
        return self.kind not in ("leads_to", "reachable")

    def _view_class(self, cls: type, methods: set[str]) -> type:
        """Returns the subclass whose instances the predicate gets in place of the processes.

        It notes each attribute that is read and was not given, even if `hasattr` or a default in
        the class would hide that. It also stops a read of what a crash has lost.
        """

        def is_volatile(name: str) -> bool:
            is_constant = hasattr(cls, name) and name not in self._subject.inspection.assigned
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

        return type(cls.__name__, (cls,), {"__getattribute__": get})

    def _real_object(self, attributes: dict[str, Any], name: str) -> Any:
        """Returns an attribute of a replayed process that is not plain data, by a replay."""
        if HISTORY not in attributes:
            self._missed.add(HISTORY)
            raise _core.OrderObserved
        assert self._inspector is not None, "only a replayed process has such an attribute"
        return self._inspector.attribute(attributes[HISTORY], name)

    def widen(self) -> bool:
        """Gives it the attributes that it has missed. Returns true if there were any."""
        missed = self._missed
        if not missed:
            return False

        self._missed = set()
        if any(name.startswith("__") for name in missed):
            # Through `__dict__` and the like, it can read every attribute.
            self.reads = None
        elif self.reads is not None:
            self.reads = [*self.reads, *missed]
        return True

    def evaluate(
        self, n: int, f: int, settings: Any, who: int | None, view: _core.Frozen, answers: Any
    ) -> tuple[Truth, bytes, tuple[int, int] | None]:
        """Evaluates the predicate on a view, for the process `who`, or once for all processes.

        Returns its truth, and the points that it has covered. If it needs a comparison of instants
        that is not among the `answers`, only that counts, and comes last. `properties.rs` calls it.
        """
        driver = self._drivers(n, f, settings)
        truth_of = functools.partial(self._truth, driver, who)
        if driver.has_clocks:
            truth_of = functools.partial(self._truth_with_answers, driver, who, answers)
        try:
            # The order of a set may change the text of a violation, but not the two truth values.
            truth, points = self._subject.orders.call(
                truth_of, view, self.place, key=lambda result: result[0][:2]
            )
        except Suspended as suspended:
            _, variables, ticks = suspended.args[0][-1]
            return _NOT_TESTED, b"", (variables, ticks)
        except NeedsReplay as error:
            self._subject.start_again_for(error)
        finally:
            # After a missed attribute, neither a result nor an exception means anything.
            if self._missed and self._watch:
                message = f"{self._method} reads {min(self._missed)}."
                raise ProtocolError(f"{message} Add it to watch, or remove watch.", self.place)
            if self._missed:
                # This makes the check start again, as for a dict. `widen` is called before that.
                raise _core.OrderObserved
        self._subject.inspection.check_shared(self._method)

        is_tested, holds, _ = truth
        if self._is_sensitive is None and is_tested and holds:
            self._is_sensitive = self._fails_after_one_change(driver, who, view)
        if self._is_sensitive:
            points |= self._sensitivity
        return truth, as_bytes(points), None

    def _truth_with_answers(
        self, driver: Driver, who: int | None, answers: Any, view: Any
    ) -> tuple[Truth, int]:
        """Does what `_truth` does, in a class with clocks. It may raise `Suspended`."""
        step = Step(driver, self._method, who or 0, (), answers)
        truth, points = with_answers(step, self._truth, driver, who, view)
        if step.refusal:
            raise step.refusal
        if step.shown_instant and truth[1]:
            message = f"{self._method} reads the text of an instant. Only compare instants"
            raise ProtocolError(f"{message}, except in the message of an assert.", self.place)
        return truth, points

    def _fails_after_one_change(self, driver: Driver, who: int | None, view: _core.Frozen) -> bool:
        """Returns true if one other value of one attribute, or one output, makes it fail.

        Only such an invariant says something about attributes that never change.
        """
        states, messages, outputs = driver.codec.thaw(view)
        words = []
        for function in self._parameters:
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
        if self.sees_outputs:
            changed_views.append((states, messages, [(Process(0), ""), *outputs]))

        try:
            for changed_view in changed_views:
                (_, holds, _), _ = self._truth(driver, who, changed_view)
                if not holds:
                    return True
            return False
        except Exception:
            # It has stumbled over the changed value, so it does depend on it.
            return True
        finally:
            # These states are made up, so what it has read in them must not widen its view.
            self._missed.clear()

    def _truth(self, driver: Driver, who: int | None, view: Any) -> tuple[Truth, int]:
        """Calls the predicate once, on a thawed view. Returns its truth and its points."""
        if not self._subject.has_replay:
            return self._truth_of_view(driver, who, view)

        def evaluate(inspector: Inspector) -> tuple[Truth, int]:
            self._inspector = inspector
            return self._truth_of_view(driver, who, view)

        return inspected(
            self._subject,
            self._method,
            self.kind,
            self.place,
            evaluate,
            lambda result: result[0][:2],
        )

    def _truth_of_view(self, driver: Driver, who: int | None, view: Any) -> tuple[Truth, int]:
        states, messages, outputs = view
        if len(messages) > MESSAGES_MAX * len(states) and not self._subject.is_graded:
            message = f"{self._method} gets {len(messages):,} messages, which seem to multiply."
            raise ProtocolError(f"{message} Bound them, or leave out messages.", self.place)

        given = {**driver.settings, "messages": list(messages), "outputs": list(outputs)}
        steps = self._add_processes(given, driver, who, states)

        # A predicate with `self` says nothing of a process that is down, or of another class.
        if who is None:
            function = next(iter(self._functions.values()))
        elif "self" in given and driver.roles[who] in self._functions:
            function = self._functions[driver.roles[who]]
        else:
            return _NOT_TESTED, 0

        parameters = self._parameters[function]
        for role in driver.roles:
            if not role.is_single or role.name not in parameters:
                continue
            if not given[role.name]:
                # Liveness waits for the restart, which is sure to come: it was refused otherwise.
                assert not self.names_service
                return _NOT_TESTED, 0
            [given[role.name]] = given[role.name]

        coverage = self._subject.coverage
        mistakes: Mistakes = {}
        with self._subject.refusing_exceptions(self._method):
            try:
                arguments = [self._argument(name, given[name]) for name in parameters]
                if self._is_traced:
                    truth, points = coverage.trace(
                        self._call, function, arguments, mistakes=mistakes
                    )
                else:
                    truth = self._call(function, arguments)
                    points = 0
            except _Lost as lost:
                self._refuse_if_lost_for_good(driver, lost)
                # The service can restart in this very state, while no other process takes a step.
                # The predicate is evaluated then, so no counterexample is lost.
                return _NOT_TESTED, 0

        for step in steps:
            if step.refusal:
                raise step.refusal
        if any(step.effects or step.draws for step in steps):
            raise ProtocolError(f"{self._method} may only read, not send or choose.", self.place)
        if mistakes:
            self._refuse_hidden(mistakes, holds=truth[1])

        # A helper that this predicate has run is not thereby exercised by the protocol, nor is a
        # premise of another predicate that shares the helper.
        foreign_premises = coverage.premises & ~self._premises
        return truth, points & ~coverage.of_handlers & ~foreign_premises

    def _argument(self, name: str, given: Any) -> Any:
        """Returns an argument of the predicate. A process that serves an object is that object."""
        for role in self._subject.roles:
            if role.name == name and role.factory is not None:
                if role.is_single:
                    return getattr(given, SERVED)
                return [getattr(process, SERVED) for process in given]
        return given

    def _add_processes(
        self, given: dict[str, Any], driver: Driver, who: int | None, states: Any
    ) -> list[Step]:
        """Adds `self` and the list of each role's processes to the arguments in `given`.

        Returns the steps of those objects, which record whatever the predicate makes them do.
        """
        for role in driver.roles:
            given[role.name] = []

        steps = []
        for me, (role, attributes) in enumerate(zip(driver.roles, states, strict=True)):
            is_named_service = role.is_single and self.names_service
            if is_named_service or (me == who and role in self._outlived):
                # An invariant is never skipped because a service that it is about is down.
                if attributes is None:
                    attributes = {DOWN: None}
            elif attributes is None or DOWN in attributes:
                continue

            step = Step(driver, self._method, me, ())
            process = driver.process(attributes, step, self._views[role.cls])
            steps.append(step)
            given[role.name].append(process)
            if me == who:
                given["self"] = process
        return steps

    def _refuse_hidden(self, mistakes: Mistakes, holds: bool) -> None:
        """Refuses a bug or a failed assertion that an `except` within the predicate has hidden."""
        is_violated = not holds and self._may_assert()
        for mistake, place in mistakes.items():
            # The assertion by which a violation is reported has not been hidden.
            is_reported = is_violated and isinstance(mistake, AssertionError)
            if place and not is_reported:
                raise hidden_mistake(mistake, place)

    def _refuse_if_lost_for_good(self, driver: Driver, lost: _Lost) -> None:
        """Refuses to guess an attribute of a service that may never come back."""
        role = driver.roles[lost.me]
        if not role.is_single:
            # This is `self`. What a client, or one of several, has only in memory ends with it.
            is_only_service = issubclass(role.cls, Service) and driver.roles.count(role) == 1
            lasting_crashes = driver.f if role.is_group else role.f
            if not (is_only_service and lasting_crashes):
                return
            raise ProtocolError(
                f"{self._method} reads self.{lost.name}, which is lost once {role.cls.__name__} "
                "has crashed. Make it q.durable, leave it out, or write a staticmethod that takes "
                f"{role.name}, the list of those that are up.",
                lost.place or self.place,
            )

        if role.restarts and not role.f:
            return
        raise ProtocolError(
            f"{self._method} reads {role.name}.{lost.name}, which is lost once {role.name} has "
            "crashed. Make it q.durable, leave it out, or give the role the count 1 to get a list "
            "of those that are up.",
            lost.place or self.place,
        )

    def _call(self, function: Any, arguments: list[Any]) -> Truth:
        """Calls the user's function, and reads its result or its failed assertion as a truth."""
        shown = count_of_shown()
        try:
            result = function(*arguments)
        except AssertionError as error:
            if not self._may_assert():
                raise
            return True, False, _failed_assertion(error)

        # A proof for all ballots would show it other numbers than a run has.
        if count_of_shown() != shown and result is not False:
            message = f"{self._method} reads the text of a ballot. Only compare ballots"
            raise ProtocolError(f"{message}, except in the message of an assert.", head(function))

        # Only real bools count, because most other objects are true whatever they hold.
        match self.kind, result:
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
            case _, None if function not in self._returning:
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
