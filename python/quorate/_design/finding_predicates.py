"""Finds the predicates of a class, and refuses those that would silently go unchecked."""

from __future__ import annotations

import ast
import collections
import difflib
import functools
import inspect
import re
import sys
import types
from collections.abc import Callable, Mapping, Sequence
from typing import Any

from quorate._analysis.witnesses import count_witnesses
from quorate._api.classes import Service
from quorate._api.roles import PREDICATE, SERVED
from quorate._design.attribute_lookup import listed_names
from quorate._design.design import Design
from quorate._design.predicates import Points, Predicate, View
from quorate._design.role_classes import RoleClass
from quorate._design.signatures import refuse_coroutine
from quorate._errors import ProtocolError
from quorate._source.bytecode import returns_value
from quorate._source.files_and_cells import MissingSource, definition_of
from quorate._source.places import head

#: The words that betray a predicate with a wrong name, and the kind that is meant.
_NEAR = {
    **dict.fromkeys(["eventually", "stabilises"], "eventually_always"),
    **dict.fromkeys(["invariant", "inv", "safety", "always"], "invariant"),
    **dict.fromkeys(["leads", "leadsto", "liveness"], "leads_to"),
    **dict.fromkeys(["reachable", "reach"], "reachable"),
    **dict.fromkeys(["final", "isfinal"], "is_final"),
}


#: The names of the parameters of each function of a predicate.
_Parameters = Mapping[Callable[..., Any], Sequence[str]]


def read_predicates(design: Design) -> list[Predicate]:
    """Returns the predicates of all classes. In grading, only those of the teacher count."""
    classes = {role: role.cls for role in design.all_roles}
    if design.is_graded:
        given = design.settings.overrides.get("properties")
        classes = {design.members: given} if given else {}

    # Methods of one name in several classes are one predicate.
    methods: dict[str, dict[RoleClass, Any]] = {}
    for role, cls in classes.items():
        for name in dir(cls):
            member = getattr(cls, name, None)
            if _is_predicate(name, member, role, design):
                methods.setdefault(name, {})[role] = member

    coverage = design.coverage
    functions = [function for by_role in methods.values() for function in by_role.values()]
    coverage.refuse_always_true(functions, in_handlers=not design.is_graded)

    predicates = []
    for name, by_role in methods.items():
        for suffix, shared in _separate_claims(name, by_role):
            predicates.append(_read_predicate(design, name, shared, suffix))
    counts = collections.Counter(predicate.name for predicate in predicates)
    for predicate in predicates:
        if counts[predicate.name] > 1:
            message = f"Two properties are called {predicate.name}. Rename one."
            raise ProtocolError(message, predicate.place)

    # What looks like a predicate is not reported as dead code, even if grading leaves it out.
    lookalikes = []
    for cls in design.classes:
        lookalikes += [getattr(cls, name) for name in dir(cls) if PREDICATE.fullmatch(name)]
    coverage.add_uncalled(lookalikes)
    coverage.watch_exceptions(functions)
    return predicates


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


def _is_predicate(name: str, member: object, role: RoleClass, design: Design) -> bool:
    """Returns true if a member of a class is a predicate.

    Raises `ProtocolError` if it seems meant as one, but would silently go unchecked.
    """
    has_predicate_name = bool(PREDICATE.fullmatch(name))
    is_used = name in design.inspection.attributes
    is_property = isinstance(member, property | functools.cached_property)
    if is_property and has_predicate_name and not is_used:
        raise ProtocolError(f"{name} would not be checked. Write it without @property.")

    if not callable(member) or name.startswith("__"):
        return False
    # A protocol may have an `is_final` of its own, but an invariant is never taken for a helper.
    if is_used and not name.startswith("invariant") and _is_helper(member, design):
        return False
    if has_predicate_name:
        return True

    if not is_used and name not in dict(role.actions) and not design.is_graded:
        _refuse_near_miss(name, member, role)
    return False


def _known_names(design: Design) -> list[str]:
    """Returns the parameters that a predicate can take, apart from `self`."""
    return ["processes", "messages", "outputs", *design.constants]


def _is_helper(function: object, design: Design) -> bool:
    """Returns true for a method with arguments of its own, such as `is_final(self, block)`."""
    if not inspect.isfunction(function):
        return False
    names = list(inspect.signature(function).parameters)
    known = _known_names(design)
    return names[:1] == ["self"] and any(name not in known for name in names[1:])


def _refuse_near_miss(name: str, function: object, role: RoleClass) -> None:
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


def _read_predicate(
    design: Design, method: str, functions: dict[RoleClass, Any], suffix: str
) -> Predicate:
    matched = PREDICATE.fullmatch(method)
    assert matched, "only a method with such a name is taken for a predicate"
    kind = matched[1] or method
    name = ((matched[2] or method) + suffix).replace("_", "-")
    if kind == "is_final":
        name = "no-deadlock"
    elif kind == "reachable":
        # The engines find the state as a counterexample to the opposite claim.
        name = f"never {name}"

    first = next(iter(functions.values()))
    parameters = {
        function: _read_parameters(design, method, function) for function in functions.values()
    }
    view = _view_of(design, kind, functions, parameters)
    predicate = Predicate(
        method=method,
        kind=kind,
        place=head(first),
        name=name,
        text=_description(kind, first),
        functions=functions,
        parameters=parameters,
        returning=frozenset(filter(returns_value, parameters)),
        view=view,
        points=_add_points(design, kind, name, list(functions.values())),
        witnesses=_count_witnesses(kind, view, parameters),
    )
    _refuse_service_that_stays_down(design, predicate)
    _refuse_unfit(design, predicate)
    return predicate


def _read_parameters(design: Design, method: str, function: Callable[..., Any]) -> list[str]:
    """Returns the names of a function's parameters, or refuses one that cannot be given."""
    refuse_coroutine(function, head(function))
    known = _known_names(design)
    names = list(inspect.signature(function).parameters)
    after_self = names[1:] if names[:1] == ["self"] else names
    if not names or any(name not in known for name in after_self):
        message = f"{method} takes self, or any of these by name: {', '.join(known)}."
        raise ProtocolError(f"{message} Rename it if it is not a predicate.", head(function))
    return names


def _description(kind: str, function: Callable[..., Any]) -> str | None:
    """Returns the first paragraph of the docstring, or else what the code claims, if known."""
    if kind in ("is_final", "reachable"):
        return None
    paragraph = (function.__doc__ or "").partition("\n\n")[0]
    text = " ".join(paragraph.split()).rstrip(".")
    return text or _claim(kind, function) or None


def _claim(kind: str, function: object) -> str:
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


def _add_points(design: Design, kind: str, name: str, functions: list[Any]) -> Points:
    coverage = design.coverage
    has_guarded_assertions = False
    for function in functions:
        has_guarded_assertions |= coverage.add_predicate(function)

    premises = 0
    if kind in ("invariant", "eventually_always") and not design.is_graded:
        for function in dict.fromkeys(functions):
            premises |= coverage.add_premises(name, function)

    is_traced = has_guarded_assertions or premises != 0 or any(map(coverage.may_catch, functions))
    return Points(premises, coverage.add_sensitivity(name), is_traced)


def _view_of(
    design: Design, kind: str, functions: dict[RoleClass, Any], parameters: _Parameters
) -> View:
    taken = {name for names in parameters.values() for name in names}
    is_of_each = all("self" in names for names in parameters.values())
    is_about_states = kind in ("invariant", "reachable")
    takes_service = any(role.is_single and role.name in taken for role in design.roles)
    outlived = [
        role
        for role, function in functions.items()
        if is_about_states and _outlives_self(design, role, set(parameters[function]))
    ]

    watch = [] if design.is_graded else listed_names(design.cls.watch or ())
    reads = None
    if kind != "lemma":
        reads = tuple(watch or sorted(_names_in(list(parameters), design)))
        if any(role.factory and role.name in taken for role in design.roles):
            reads = (*reads, SERVED)

    return View(
        is_of_each=is_of_each,
        sees_messages="messages" in taken,
        sees_outputs="outputs" in taken,
        sees_roles=tuple(role.name in taken for role in design.all_roles),
        sees_disks=bool(watch) and set(watch) <= set(design.durable_names) and not is_of_each,
        outlived=frozenset(outlived),
        names_service=bool(outlived) or (is_about_states and takes_service),
        reads=reads,
        is_restricted=bool(watch),
    )


def _outlives_self(design: Design, role: RoleClass, names: set[str]) -> bool:
    """Returns true if parameters tie a service, or the only process of a class, to others.

    Those can make the predicate false after the crash of `self`, and perhaps only then.
    """
    if "self" not in names or not design.roles:
        return False

    # A comparison with its peers is about those that are up, since their list has no others.
    is_service = issubclass(role.cls, Service) and role.name not in names
    others = names - {"self", role.name, *design.parameters}
    return bool(others) and (role.count == 1 or is_service)


def _names_in(functions: list[Any], design: Design) -> set[str]:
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
            if not design.inspection.is_own(code.co_filename):
                continue

            # Lambdas and comprehensions are among the constants.
            codes.extend(code.co_consts)
            for name in set(code.co_names) - names:
                names.add(name)
                pending.append(getattr(function, "__globals__", {}).get(name))
                pending += [getattr(cls, name, None) for cls in design.classes]
    return {name for name in names if not name.startswith("__")}


def _count_witnesses(kind: str, view: View, parameters: _Parameters) -> tuple[int, str]:
    if kind != "invariant" or not view.sees_outputs:
        return 0, "it is no invariant over outputs"
    if view.sees_messages:
        return 0, "it reads the messages in flight"

    (function, names), *_ = parameters.items()
    if any(view.sees_roles) or "self" in names:
        return 0, "it reads both the outputs and the states of processes"
    return count_witnesses(function)


def _refuse_service_that_stays_down(design: Design, predicate: Predicate) -> None:
    """Refuses a predicate that would be switched off by the very crash that it is about."""
    taken = {name for names in predicate.parameters.values() for name in names}
    is_liveness = predicate.kind in ("leads_to", "eventually_always", "is_final")
    for role in design.roles:
        if not (role.is_single and role.f):
            continue

        message = f"{predicate.method} would say nothing once {role.name} has crashed for good."
        if is_liveness and role.name in taken:
            advice = "Leave that parameter out, or give the role the count 1 to get a list."
            raise ProtocolError(f"{message} {advice}", predicate.place)

        # What a service says only of itself cannot become false while it is down.
        function = predicate.functions.get(role)
        taken_by_service = predicate.parameters[function] if function else ()
        others = set(taken_by_service) - {"self", role.name, *design.parameters}
        if predicate.kind == "invariant" and "self" in taken_by_service and others:
            advice = f"Make it a staticmethod that takes {role.name} in place of self."
            raise ProtocolError(f"{message} {advice}", predicate.place)


def _refuse_unfit(design: Design, predicate: Predicate) -> None:
    """Refuses a predicate that could never fail, or that does not fit its class."""
    if sys.flags.optimize:
        raise ProtocolError("python -O skips assert, so no invariant could fail. Leave it out.")
    if predicate.may_assert:
        for function in predicate.parameters:
            if function not in predicate.returning and not design.coverage.may_fail(function):
                message = f"{predicate.method} has neither return nor assert, so it cannot fail."
                raise ProtocolError(f"{message} Put one before its condition.", head(function))

    # Only `self` could select among the functions of several classes.
    if len(predicate.parameters) > 1 and not predicate.view.is_of_each:
        message = f"Several classes define {predicate.method}. Give each self, or rename one."
        raise ProtocolError(message, predicate.place)
    if predicate.kind == "lemma" and list(predicate.parameters.values()) != [["processes"]]:
        message = f"{predicate.method} is about the states between ballots. Let it take processes."
        raise ProtocolError(message, predicate.place)

    if design.in_rounds and predicate.view.sees_messages:
        message = "Between two rounds no message is in flight. Leave out messages."
        raise ProtocolError(message, predicate.place)
    if design.in_rounds and predicate.kind == "is_final":
        message = "Rounds cannot deadlock. For the last state, write eventually_always."
        raise ProtocolError(message, predicate.place)

    for name in [] if design.is_graded else listed_names(design.cls.watch or ()):
        if name not in design.inspection.attributes and name not in design.durable_names:
            owner = design.cls.__name__
            raise ProtocolError(f"{owner}.watch names {name!r}, which is not an attribute.")
