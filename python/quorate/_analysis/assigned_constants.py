"""Finds the attributes to which a user's code assigns only constants.

A condition such as `never role = vote` is simply never true if `vote` only names a message. So
wherever the code shows all that an attribute can hold, a condition must name one of those values.
"""

from __future__ import annotations

import ast
import types
from typing import Any, NamedTuple

from quorate._analysis.inspection import Inspection
from quorate._api.classes import Protocol, Rounds
from quorate._source.files_and_cells import Definition, is_generated, with_nested

#: With these, code can assign to an attribute without naming it.
_REFLECTION = frozenset(["setattr", "vars", "__dict__", "__setattr__"])

#: The most helpers through whose arguments a constant is followed.
_DEPTH_MAX = 4

#: Texts, and whole numbers written as texts. It is `None` if some value is computed.
_Constants = set[str] | None


class _Function(NamedTuple):
    code: types.CodeType
    variables: dict[str, Any]
    definition: Definition


def assigned_words_of(inspection: Inspection) -> list[tuple[str, list[str]]]:
    """Returns each attribute that gets only constants, with those as texts."""
    functions = []
    for function in inspection.functions:
        if any(_REFLECTION.intersection(code.co_names) for code in with_nested(function.__code__)):
            return []
        # A lambda has no definition, and no assignment either.
        if not is_generated(function):
            if definition := inspection.sources.definition(function.__code__):
                functions.append(_Function(function.__code__, function.__globals__, definition))

    found: dict[str, list[_Constants]] = {}
    reader = _Reader(inspection, functions)
    for within in functions:
        for attribute, value in _assignments(within.definition):
            found.setdefault(attribute, []).append(reader.constants_of(value, within))

    result = []
    for attribute, parts in sorted(found.items()):
        defaults = [_of_value(default) or set() for default in reader.defaults(attribute)]
        if (constants := _union([*parts, *defaults])) is not None:
            result.append((attribute, sorted(constants)))
    return result


class _Reader:
    """Tells which constants an expression of the user's code can be."""

    def __init__(self, inspection: Inspection, functions: list[_Function]) -> None:
        self._inspection = inspection
        self._functions = functions

    def defaults(self, name: str) -> list[Any]:
        """Returns the class attributes of this name."""
        return [vars(cls)[name] for cls in self._inspection.classes if name in vars(cls)]

    def constants_of(self, node: ast.expr | None, within: _Function, depth: int = 0) -> _Constants:
        """Returns the constants that an expression of a function can be."""
        match node:
            case ast.Constant(value):
                return _of_value(value)
            case ast.IfExp(body=first, orelse=second):
                return _union([self.constants_of(part, within, depth) for part in (first, second)])
            case ast.Attribute(ast.Name("self"), name) if name not in self._inspection.assigned:
                defaults = self.defaults(name)
                return _union([_of_value(default) for default in defaults]) if defaults else None
            case ast.Name(name):
                codes = with_nested(within.code)
                if any(name in (*c.co_varnames, *c.co_cellvars, *c.co_freevars) for c in codes):
                    return self._of_argument(name, within, depth)
                return _of_value(within.variables[name]) if name in within.variables else None
        return None

    def _of_argument(self, name: str, helper: _Function, depth: int) -> _Constants:
        """Returns what the calls of a method pass for a parameter, as in `self.become("boss")`."""
        definition = helper.definition
        parameters = [argument.arg for argument in definition.args.args]
        if depth == _DEPTH_MAX or parameters[:1] != ["self"] or name not in parameters[1:]:
            return None

        # The engines call handlers and actions with arguments of their own.
        is_handler = hasattr(Protocol, definition.name) or hasattr(Rounds, definition.name)
        if is_handler or definition.name.startswith("on_") or definition.decorator_list:
            return None

        codes = with_nested(helper.code)
        names = (node for node in ast.walk(definition) if isinstance(node, ast.Name))
        is_rebound = any(node.id == name and isinstance(node.ctx, ast.Store) for node in names)
        has_patterns = any(isinstance(node, ast.Match) for node in ast.walk(definition))
        if is_rebound or has_patterns or len(codes) > 1:
            return None

        parts = []
        for caller in self._functions:
            for call in ast.walk(caller.definition):
                if isinstance(call, ast.Call) and getattr(call.func, "attr", "") == definition.name:
                    argument = _argument_of(call, name, parameters.index(name) - 1)
                    parts.append(self.constants_of(argument, caller, depth + 1))

        # A method that is also passed around may be called with anything.
        mentions = self._inspection.attributes.get(definition.name, [])
        return _union(parts) if parts and len(parts) == len(mentions) else None


def _argument_of(call: ast.Call, name: str, position: int) -> ast.expr | None:
    """Returns the expression that a call of a method gives for a parameter, if it is evident."""
    if any(isinstance(argument, ast.Starred) for argument in call.args):
        return None
    if position < len(call.args):
        return call.args[position]
    return next((keyword.value for keyword in call.keywords if keyword.arg == name), None)


def _assignments(definition: Definition) -> list[tuple[str, ast.expr | None]]:
    """Returns each attribute that a function assigns to, with the expression if there is one."""
    pending: list[tuple[ast.expr, ast.expr]] = []
    for node in ast.walk(definition):
        if isinstance(node, ast.Assign):
            pending += [(target, node.value) for target in node.targets]
        elif isinstance(node, ast.AnnAssign) and node.value:
            pending.append((node.target, node.value))

    values = {}
    while pending:
        match pending.pop():
            case ast.Tuple(targets), ast.Tuple(items) if len(targets) == len(items):
                pending += zip(targets, items, strict=True)
            case target, value:
                values[target] = value

    return [
        (node.attr, values.get(node))
        for node in ast.walk(definition)
        if isinstance(node, ast.Attribute) and isinstance(node.ctx, ast.Store)
    ]


def _of_value(value: Any) -> _Constants:
    """Returns a constant as a condition names it. A truth value equals its number."""
    if value is None:
        return set()
    if type(value) in (bool, int):
        return {str(int(value))}
    return {value} if type(value) is str else None


def _union(parts: list[_Constants]) -> _Constants:
    known = [part for part in parts if part is not None]
    return set().union(*known) if len(known) == len(parts) else None
