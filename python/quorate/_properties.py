"""The predicates of a class: invariants, liveness, final states, and what must be reachable."""

from __future__ import annotations

import ast
import difflib
import enum
import functools
import inspect
import itertools
import re
import sys
import textwrap
import traceback
import types
from collections.abc import Callable
from typing import Any

from . import _core
from ._api import Service, Step
from ._coverage import Mistakes, as_bytes
from ._declaration import Declaration, head, listed_names, refuse_coroutine
from ._diagnosis import hidden_mistake
from ._driver import Driver
from ._errors import ProtocolError, caller
from ._inspection import returns_value
from ._roles import PREDICATE, RoleClass
from ._values import Process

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

#: Maps n, f and the settings to their driver.
Drivers = Callable[[int, int, list[tuple[str, str]]], Driver]


def read_properties(subject: Declaration, drivers: Drivers, given: type | None) -> list[Property]:
    """Returns the properties of all classes. In grading, only those of `given` count."""
    holders = {it: it.cls for it in (subject.members, *subject.roles)}
    methods: dict[str, dict[RoleClass, Any]] = {}
    for role, cls in ({subject.members: given} if subject.is_graded else holders).items():
        for name in dir(cls) if cls else ():
            function = getattr(cls, name, None)
            is_used = name in subject.inspection.attributes
            is_property = isinstance(function, property | functools.cached_property)
            if is_property and PREDICATE.fullmatch(name) and not is_used:
                raise ProtocolError(f"{name} would not be checked. Write it without @property.")
            if not callable(function) or name.startswith("__"):
                continue
            if is_used and not name.startswith("invariant") and _is_helper(function, subject):
                continue
            if PREDICATE.fullmatch(name):
                methods.setdefault(name, {})[role] = function
            elif not is_used and name not in dict(role.actions) and not subject.is_graded:
                _refuse_near_miss(name, function, role)
    predicates = [function for functions in methods.values() for function in functions.values()]
    subject.coverage.refuse_always_true(predicates, in_handlers=not subject.is_graded)
    properties = [Property(subject, drivers, *it) for it in methods.items()]
    for one in properties:
        if [it.name for it in properties].count(one.name) > 1:
            raise ProtocolError(f"Two properties are called {one.name}. Rename one.", one.place)
    subject.coverage.add_uncalled(
        [
            getattr(cls, name)
            for cls in subject.classes
            for name in dir(cls)
            if PREDICATE.fullmatch(name)
        ]
    )
    subject.coverage.watch_exceptions(predicates)
    return properties


def _known_names(subject: Declaration) -> list[str]:
    return ["processes", "messages", "outputs", *subject.constants]


def _is_helper(function: Any, subject: Declaration) -> bool:
    """Returns true for a method with arguments of its own, such as `is_final(self, block)`."""
    names = list(inspect.signature(function).parameters) if inspect.isfunction(function) else []
    return names[:1] == ["self"] and not {*names[1:]} <= {*_known_names(subject)}


def _refuse_near_miss(name: str, function: Any, role: RoleClass) -> None:
    """Refuses a method that nothing calls, and that seems meant as a predicate or handler."""
    if not inspect.isroutine(function) or not hasattr(function, "__code__"):
        return
    if not role.has_inputs and difflib.get_close_matches(name, ["on_input"], cutoff=0.8):
        raise ProtocolError(f"{name} is never called. Did you mean on_input?", head(function))
    words = [it.lower() for it in re.findall(r"[A-Z]?[a-z0-9]+|[A-Z]+", name)]
    near = {it: _NEAR[to] for it in words for to in difflib.get_close_matches(it, _NEAR, 1, 0.85)}
    if words[:1] != ["on"] and (near or "processes" in inspect.signature(function).parameters):
        kind = next(iter(near.values()), "invariant")
        rest = [it for it in words if it not in {*near, "to"} and kind != "is_final"]
        message = f"{name} is never called, so nothing is required by it."
        raise ProtocolError(f"{message} Did you mean {'_'.join([kind, *rest])}?", head(function))


def _names_in(functions: list[Any], subject: Declaration) -> set[str]:
    """Returns the names in some functions, and in those that they seem to call."""
    names: set[str] = set()
    while functions:
        function = inspect.unwrap(functions.pop())
        codes = [getattr(getattr(function, "fget", function), "__code__", None)]
        for code in codes:
            if isinstance(code, types.CodeType) and subject.inspection.is_own(code.co_filename):
                codes.extend(code.co_consts)
                for name in {*code.co_names} - names:
                    names.add(name)
                    functions.append(getattr(function, "__globals__", {}).get(name))
                    functions += [getattr(it, name, None) for it in subject.classes]
    return {name for name in names if not name.startswith("__")}


def _words_in(code: types.CodeType) -> list[str]:
    """Returns the strings in a function, and in those nested in it."""
    nested = (_words_in(it) for it in code.co_consts if isinstance(it, types.CodeType))
    return [*(it for it in code.co_consts if isinstance(it, str)), *itertools.chain(*nested)]


def _claim(kind: str, function: Any) -> str:
    """Says what a predicate of liveness requires, in the words of its code if that is one line."""
    try:
        [definition] = ast.parse(textwrap.dedent(inspect.getsource(function))).body
    except (OSError, SyntaxError, TypeError, ValueError):
        return ""
    match kind, getattr(definition, "body", None):
        case "leads_to", [ast.Return(ast.Tuple([trigger, response]))]:
            return f"whenever {ast.unparse(trigger)}, then or later {ast.unparse(response)}"
        case "eventually_always", [ast.Return(ast.expr() as test) | ast.Assert(test)]:
            return f"from some time on, always {ast.unparse(test)}"
    return ""


def _others(value: Any, words: list[str]) -> list[Any]:
    """Returns values that a handler might put in the place of one, or else a foreign object."""
    match value:
        case bool():
            return [not value]
        case enum.Enum():
            return list(type(value))
        case int() | float():
            return [value + 1]
        case None | str():
            return [True, *words] if value is None else [f"not {value}", *words]
        case list() | tuple() | set() | frozenset() | dict() if not value:
            kind = next(it for it in (list, tuple, set, frozenset, dict) if isinstance(value, it))
            return [kind({0: 0})]
    return [object()]


class _Lost(BaseException):
    """A predicate reads an attribute that a crash has lost. No `except Exception` hides this."""

    def __init__(self, me: int, name: str) -> None:
        self.me, self.name, self.place = me, name, caller()


class Property:
    """The methods with one name, such as `invariant_mutex`. `properties.rs` reads it."""

    def __init__(
        self, subject: Declaration, drivers: Drivers, method: str, functions: dict[RoleClass, Any]
    ) -> None:
        self._subject, self._drivers = subject, drivers
        self._method, self._functions = method, functions
        first, matched = next(iter(functions.values())), PREDICATE.fullmatch(method)
        assert matched
        self.kind, self.place = matched[1] or method, head(first)
        name = (matched[2] or method).replace("_", "-")
        self.name = {"is_final": "no-deadlock", "reachable": f"never {name}"}.get(self.kind, name)
        text = " ".join((first.__doc__ or "").partition("\n\n")[0].split()).rstrip(".")
        text = text or _claim(self.kind, first)
        self.text = text if text and self.kind not in ("is_final", "reachable") else None
        self._parameters = {it: self._read_parameters(it) for it in functions.values()}
        self._refuse_service_that_stays_down()
        self._returning = {it for it in functions.values() if returns_value(it)}
        #: Whether it has assertions that may never be reached, premises, or an `except`.
        self._is_traced = any([subject.coverage.add_predicate(it) for it in functions.values()])
        #: The points of its premises. A helper that predicates share has some for each of them.
        self._premises = 0
        if self.kind in ("invariant", "eventually_always") and not subject.is_graded:
            for function in self._parameters:
                self._premises |= subject.coverage.add_premises(self.name, function)
        self._is_traced |= bool(self._premises)
        self._is_traced |= any(map(subject.coverage.may_catch, self._parameters))
        #: The point that says that it is sensitive, and whether it is, once that is known.
        self._sensitivity = subject.coverage.add_sensitivity(self.name)
        self._is_sensitive = None if self.kind in ("invariant", "eventually_always") else False
        seen = {name for names in self._parameters.values() for name in names}
        self.is_of_each = all("self" in names for names in self._parameters.values())
        self.sees_messages, self.sees_outputs = "messages" in seen, "outputs" in seen
        self.sees_others = any(it.name in seen for it in (subject.members, *subject.roles))
        #: The classes whose processes are its `self` even while they are down.
        self._outlived = {role for role in functions if self._outlives_self(role)}
        #: Whether it is evaluated on the disk of a single service or of `self` that is down.
        self.names_service = bool(self._outlived) or (
            self.kind in ("invariant", "reachable")
            and any(role.is_single and role.name in seen for role in subject.roles)
        )
        self._watch = listed_names(not subject.is_graded and subject.cls.watch or ())
        is_on_disk = bool(self._watch) and {*self._watch} <= {*subject.durable_names}
        self.sees_disks = is_on_disk and not self.is_of_each
        #: The attributes that it is given, or `None` for all. They grow if it reads another.
        self.reads: list[str] | None = self._watch or sorted(
            _names_in([*self._parameters], subject)
        )
        self.reads = None if self.kind == "lemma" else self.reads
        self._missed: set[str] = set()
        self._views = {cls: self._view_class(cls) for cls in subject.classes}
        self._check()

    def _outlives_self(self, role: RoleClass) -> bool:
        """Returns true if it ties a service, or the only process of a class, to other processes.

        Those can make it false after the crash of `self`, and perhaps only then.
        """
        subject, names = self._subject, {*self._parameters[self._functions[role]]}
        if self.kind not in ("invariant", "reachable") or "self" not in names or not subject.roles:
            return False

        # A comparison with its peers is about those that are up, since their list has no others.
        is_service = issubclass(role.cls, Service) and role.name not in names
        others = names - {"self", role.name, *subject.parameters}
        return bool(others) and (role.count == 1 or is_service)

    def _refuse_service_that_stays_down(self) -> None:
        """Refuses a predicate that would be switched off by the very crash that it is about."""
        names = {name for parameters in self._parameters.values() for name in parameters}
        is_live = self.kind in ("leads_to", "eventually_always", "is_final")
        for role in self._subject.roles:
            if is_live and role.is_single and role.f and role.name in names:
                message = f"{self._method} would say nothing once {role.name} has crashed for good."
                advice = "Leave that parameter out, or give the role the count 1 to get a list."
                raise ProtocolError(f"{message} {advice}", self.place)

            # What a service says only of itself cannot become false while it is down.
            own = self._parameters.get(self._functions.get(role), [])
            others = {*own} - {"self", role.name, *self._subject.parameters}
            if self.kind == "invariant" and role.is_single and role.f and "self" in own and others:
                message = f"{self._method} would say nothing once {role.name} has crashed for good."
                advice = f"Make it a staticmethod that takes {role.name} in place of self."
                raise ProtocolError(f"{message} {advice}", self.place)

    def _read_parameters(self, function: Any) -> list[str]:
        refuse_coroutine(function, head(function))
        known = _known_names(self._subject)
        names = list(inspect.signature(function).parameters)
        if not names or not {*names[names[0] == "self" :]} <= {*known}:
            message = f"{self._method} takes self, or any of these by name: {', '.join(known)}."
            raise ProtocolError(f"{message} Rename it if it is no predicate.", head(function))
        return names

    def _check(self) -> None:
        subject = self._subject
        if sys.flags.optimize:
            raise ProtocolError("python -O skips assert, so no invariant could fail. Leave it out.")
        for function in {*self._parameters} - self._returning:
            if self.kind not in ("leads_to", "reachable") and not subject.coverage.may_fail(
                function
            ):
                message = f"{self._method} has neither return nor assert, so it cannot fail."
                raise ProtocolError(f"{message} Put one before its condition.", head(function))
        if len(self._parameters) > 1 and not self.is_of_each:
            message = f"Several classes define {self._method}. Give each self, or rename one."
            raise ProtocolError(message, self.place)
        if self.kind == "lemma" and [*self._parameters.values()] != [["processes"]]:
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
                raise ProtocolError(f"{owner}.watch names {name!r}, which is no attribute.")

    def _view_class(self, cls: type) -> type:
        """Returns a subclass that notes each attribute that is read and was not given."""
        methods = {it for it in dir(cls) if hasattr(inspect.getattr_static(cls, it), "__get__")}
        methods -= {"__dict__", "__reduce_ex__", "__getstate__"}

        def is_volatile(name: str) -> bool:
            is_constant = hasattr(cls, name) and name not in self._subject.inspection.assigned
            return name == "__dict__" or not (is_constant or name in methods or name[0] == "(")

        def get(process: Any, name: str) -> Any:
            if self.reads is not None and name not in self.reads and name not in methods:
                self._missed.add(name)
            attributes = object.__getattribute__(process, "__dict__")
            if DOWN in attributes and name not in attributes and is_volatile(name):
                raise _Lost(process._quorate.me, name)
            return object.__getattribute__(process, name)

        return type(cls.__name__, (cls,), {"__getattribute__": get})

    def widen(self) -> bool:
        """Gives it the attributes that it has missed. Returns true if there were any."""
        missed, self._missed = self._missed, set()
        if missed and self.reads is not None:
            reads_all = any(name.startswith("__") for name in missed)
            self.reads = None if reads_all else [*self.reads, *missed]
        return bool(missed)

    def evaluate(
        self, n: int, f: int, settings: Any, who: int | None, view: _core.Frozen
    ) -> tuple[Truth, bytes]:
        """Evaluates the predicate in a global state, for one process or for all.

        Returns its truth, and the points of coverage of its assertions.
        """
        judge = functools.partial(self._truth, self._drivers(n, f, settings), who)
        try:
            truth, points = self._subject.orders.call(
                judge, view, self.place, key=lambda it: it[0][:2]
            )
        finally:
            if self._missed and self._watch:
                message = f"{self._method} reads {min(self._missed)}."
                raise ProtocolError(f"{message} Add it to watch, or remove watch.", self.place)
            if self._missed:
                # This makes the engines ask again, as for a dict. `widen` is called before that.
                raise _core.OrderObserved
        self._subject.inspection.check_shared(self._method)
        if self._is_sensitive is None and truth[0] and truth[1]:
            self._is_sensitive = self._fails_after_one_change(
                self._drivers(n, f, settings), who, view
            )
        return truth, as_bytes(points | self._sensitivity * bool(self._is_sensitive))

    def _fails_after_one_change(self, driver: Driver, who: int | None, view: _core.Frozen) -> bool:
        """Returns true if one other value of one attribute, or one output, makes it fail.

        Only such an invariant says something about attributes that never change.
        """
        states, messages, outputs = driver.codec.thaw(view)
        codes = (getattr(inspect.unwrap(it), "__code__", None) for it in self._parameters)
        words = [word for code in codes if code for word in _words_in(code)]
        changed = [
            ([*states[:me], {**state, name: other}, *states[me + 1 :]], messages, outputs)
            for me, state in enumerate(states)
            for name, value in (state or {}).items()
            if name != DOWN
            for other in _others(value, words)
        ]
        changed += [(states, messages, [(Process(0), ""), *outputs])] if self.sees_outputs else []
        try:
            return any(not self._truth(driver, who, it)[0][1] for it in changed)
        except Exception:
            return True
        finally:
            self._missed.clear()

    def _truth(self, driver: Driver, who: int | None, view: Any) -> tuple[Truth, int]:
        states, messages, outputs = view
        if len(messages) > MESSAGES_MAX * len(states) and not self._subject.is_graded:
            message = f"{self._method} gets {len(messages):,} messages, which seem to multiply."
            raise ProtocolError(f"{message} Bound them, or leave out messages.", self.place)
        given = {**driver.settings, "messages": list(messages), "outputs": list(outputs)}
        given |= {role.name: [] for role in driver.roles}
        steps = []
        for me, (role, attributes) in enumerate(zip(driver.roles, states, strict=True)):
            if role.is_single and self.names_service or me == who and role in self._outlived:
                # An invariant is never skipped because a service that it is about is down.
                attributes = {DOWN: None} if attributes is None else attributes
            elif attributes is not None and DOWN in attributes:
                continue
            if attributes is not None:
                steps.append(Step(driver, self._method, me, ()))
                process = driver.process(attributes, steps[-1], self._views[role.cls])
                given[role.name].append(process)
                given |= {"self": process} if me == who else {}
        if who is not None and ("self" not in given or driver.roles[who] not in self._functions):
            return (False, True, ""), 0
        function = self._functions[
            next(iter(self._functions)) if who is None else driver.roles[who]
        ]
        single = {it.name for it in driver.roles if it.is_single} & {*self._parameters[function]}
        if not all(given[name] for name in single):
            # Liveness waits for the restart, which is sure to come: it was refused otherwise.
            assert not self.names_service
            return (False, True, ""), 0
        given |= {name: given[name][0] for name in single}
        arguments = [given[name] for name in self._parameters[function]]
        coverage = self._subject.coverage
        mistakes: Mistakes = {}
        with self._subject.refusing_exceptions(self._method):
            try:
                if self._is_traced:
                    truth, points = coverage.trace(
                        self._call, function, arguments, mistakes=mistakes
                    )
                else:
                    truth, points = self._call(function, arguments), 0
            except _Lost as lost:
                self._refuse_if_lost_for_good(driver, lost)
                # The service can restart in this very state, while no other process takes a step.
                # The predicate is evaluated then, so no counterexample is lost.
                return (False, True, ""), 0
        if any(step.effects or step.draws for step in steps):
            raise ProtocolError(f"{self._method} may only read, not send or choose.", self.place)
        for mistake, place in mistakes.items():
            is_violation = not truth[1] and self.kind not in ("leads_to", "reachable")
            if place and not (is_violation and isinstance(mistake, AssertionError)):
                raise hidden_mistake(mistake, place)
        of_others = coverage.premises & ~self._premises
        return truth, points & ~coverage.of_handlers & ~of_others

    def _refuse_if_lost_for_good(self, driver: Driver, lost: _Lost) -> None:
        """Refuses to guess an attribute of a service that may never come back."""
        role = driver.roles[lost.me]
        if not role.is_single:
            # This is `self`. What a client, or one of several, has only in memory ends with it.
            is_only_service = issubclass(role.cls, Service) and driver.roles.count(role) == 1
            if not (is_only_service and (driver.f if role.is_group else role.f)):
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
        may_assert = self.kind not in ("leads_to", "reachable")
        try:
            result = function(*arguments)
        except AssertionError as error:
            if not may_assert:
                raise
            line = traceback.extract_tb(error.__traceback__)[-1]
            first = str(error).partition("\n")[0]
            source = re.sub(r"^def .*?\): ", "", line.line or "")
            return True, False, first or source or f"the assertion in line {line.lineno} fails"
        match self.kind, result:
            case "leads_to", (bool(trigger), bool(response)):
                return trigger, response, ""
            case "leads_to", _:
                advice = "Return two bools: whenever the first is true, the second must follow."
            case kind, bool():
                return True, result != (kind == "reachable"), f"{self._method} returned {result}"
            case _, None if may_assert and function not in self._returning:
                return True, True, ""
            case _:
                advice = (
                    f"{'Use assert, or always' if may_assert else 'Always'} return True or False."
                )
        raise ProtocolError(f"{self._method} returned {result!r}. {advice}", head(function))
