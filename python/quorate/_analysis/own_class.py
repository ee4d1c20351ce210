"""Finds out whether a process may tell its class from a subclass that stands in for it."""

from __future__ import annotations

import ast
import types

from quorate._analysis.inspection import Inspection
from quorate._source.files_and_cells import MissingSource, definition_of


def uses_own_class(cls: type, inspection: Inspection) -> bool:
    """Returns true if a method does more with its class than to read an attribute of it."""
    for base in filter(inspection.is_own_class, cls.__mro__):
        for name, member in vars(base).items():
            is_of_class = isinstance(member, classmethod)
            function = member.fget if isinstance(member, property) else member
            function = member.__func__ if is_of_class else function
            if isinstance(function, types.FunctionType) and name != "__init_subclass__":
                if _uses_class(function, is_of_class):
                    return True
    return False


def _uses_class(function: types.FunctionType, is_of_class: bool) -> bool:
    if not is_of_class and {"type", "__class__"}.isdisjoint(function.__code__.co_names):
        return False
    try:
        definition = definition_of(function)
    except MissingSource:
        # Such a class gets no proof in any case (decision 0088).
        return False
    if definition is None or not definition.args.args:
        return False

    receiver = definition.args.args[0].arg
    nodes = list(ast.walk(definition))
    read_from = {node.value for node in nodes if isinstance(node, ast.Attribute)}
    for node in nodes:
        match node:
            case ast.Name(name) if is_of_class:
                pass
            case ast.Call(ast.Name("type"), [ast.Name(name)]):
                pass
            case ast.Attribute(ast.Name(name), "__class__"):
                pass
            case _:
                continue
        if name == receiver and node not in read_from:
            return True
    return False
