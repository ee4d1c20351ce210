"""Finds out whether code may tell a `Value` from the equal `int`."""

from __future__ import annotations

import ast
import types
import typing
from typing import Any

from quorate._analysis.inspection import Inspection
from quorate._api.values import Value
from quorate._source.files_and_cells import MissingSource, definition_of


def tests_for_values(inspection: Inspection) -> bool:
    """Returns true if the code asks for exact types, or has `Value` in a test of a type."""
    return inspection.needs_exact_types or any(map(_tests_for_value, inspection.functions))


def _tests_for_value(function: types.FunctionType) -> bool:
    module = function.__globals__
    aliases = {name for name in function.__code__.co_names if _has_value(module.get(name))}
    try:
        definition = definition_of(function)
    except MissingSource:
        definition = None
    if definition is None:
        return bool(aliases) or "Value" in function.__code__.co_names

    # A call makes a value and an annotation declares one. Any other use may lead to a test.
    harmless: set[ast.AST] = set()
    for node in ast.walk(definition):
        if isinstance(node, ast.Call):
            harmless.add(node.func)
        for hint in getattr(node, "annotation", None), getattr(node, "returns", None):
            harmless.update(ast.walk(hint) if hint else ())

    for node in ast.walk(definition):
        match node:
            case ast.Attribute(attr="Value") if node not in harmless:
                return True
            case ast.Name(name) if node not in harmless and _has_value(module.get(name)):
                return True
    return False


def _has_value(kind: Any) -> bool:
    """Returns true for the class `Value`, and for a tuple or a union with it."""
    parts = kind if type(kind) is tuple else typing.get_args(kind)
    return kind is Value or any(map(_has_value, parts))
