"""Collects the words of a user's code, which are all that a condition can sensibly name.

An attribute has no declared type. So a condition such as `never role = leadr` is simply never true,
and only the code can tell that there is no such word.
"""

from __future__ import annotations

import ast
import enum
import re
import types
from typing import Any

from ._inspection import Inspection
from ._source import is_generated, with_nested

#: With these, code can assign to an attribute without naming it.
_REFLECTION = frozenset(["setattr", "vars", "__dict__", "__setattr__"])


def words_of(inspection: Inspection) -> list[str]:
    """Returns the words in the texts and the names of classes that handlers can reach."""
    pending: list[Any] = [function.__code__ for function in inspection.functions]
    pending += [function.__defaults__ for function in inspection.functions]
    pending += inspection.classes
    pending += [value for _, value in (*inspection.named, *inspection.fields)]

    texts = set()
    visited = {}
    while pending:
        thing = pending.pop()
        if id(thing) in visited:
            continue
        visited[id(thing)] = thing

        # The exact type is asked for, because a user's object may pretend to have another.
        kind = type(thing)
        if kind is str:
            texts.add(thing)
        elif kind is types.CodeType:
            pending += [*thing.co_consts, *thing.co_names]
        elif kind is dict:
            pending += thing.items()
        elif kind in (tuple, list, set, frozenset):
            pending += thing
        elif issubclass(kind, enum.EnumMeta):
            # A condition may write a member in another case, as diagrams do.
            pending.append(thing.__name__)
            for name in thing.__members__:
                pending += [name, name.lower(), name.capitalize(), name.upper()]
        elif issubclass(kind, type):
            texts.add(thing.__name__)
        else:
            pending.append(kind)

    # No attribute ever holds a docstring, whose prose may have just the word that was meant.
    texts -= {function.__doc__ for function in inspection.functions}
    return _split(texts)


def assigned_words_of(inspection: Inspection) -> list[tuple[str, list[str]]]:
    """Returns each attribute to which the code assigns only constants, with their words.

    The other words of the code, such as the names of messages, can never be in that attribute.
    """
    assigned: dict[str, list[tuple[ast.expr | None, types.FunctionType]]] = {}
    for function in inspection.functions:
        if any(_REFLECTION.intersection(code.co_names) for code in with_nested(function.__code__)):
            return []
        # A lambda has no definition, and no assignment either.
        if is_generated(function):
            continue
        if definition := inspection.sources.definition(function.__code__):
            for attribute, value in _assignments(definition):
                assigned.setdefault(attribute, []).append((value, function))

    defaults: dict[str, set[str]] = {}
    for cls in inspection.classes:
        for name, default in vars(cls).items():
            if type(default) is str:
                defaults.setdefault(name, set()).add(default)
    constants = {name: texts for name, texts in defaults.items() if name not in assigned}

    result = []
    for attribute, values in sorted(assigned.items()):
        texts = _union([_texts_of(value, function, constants) for value, function in values])
        if texts is not None:
            result.append((attribute, _split(texts | defaults.get(attribute, set()))))
    return result


def _assignments(definition: ast.AST) -> list[tuple[str, ast.expr | None]]:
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


def _texts_of(
    expression: ast.expr | None, function: types.FunctionType, constants: dict[str, set[str]]
) -> set[str] | None:
    """Returns the texts that an expression of a function can be, or `None` if it is computed."""
    match expression:
        case ast.Constant(value):
            return {value} if isinstance(value, str) else set()
        case ast.IfExp(body=first, orelse=second):
            return _union([_texts_of(branch, function, constants) for branch in (first, second)])
        case ast.Attribute(ast.Name(), name):
            return constants.get(name)
        case ast.Name(name):
            codes = with_nested(function.__code__)
            if any(
                name in code.co_varnames + code.co_cellvars + code.co_freevars for code in codes
            ):
                return None
            text = function.__globals__.get(name)
            return {text} if type(text) is str else None
    return None


def _union(parts: list[set[str] | None]) -> set[str] | None:
    """Returns all texts of the parts, or `None` if one of them is not known."""
    known = [part for part in parts if part is not None]
    return set().union(*known) if len(known) == len(parts) else None


def _split(texts: set[str]) -> list[str]:
    return sorted({word for text in texts for word in re.findall(r"\w+", text)})
