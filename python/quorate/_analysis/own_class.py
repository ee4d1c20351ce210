"""Finds out whether a process may tell its class from a subclass that stands in for it."""

from __future__ import annotations

import ast
import types

from quorate._analysis.inspection import Inspection
from quorate._source.files_and_cells import MissingSource, definition_of

#: The attributes of a class that a subclass does not inherit.
_NOT_INHERITED = ("mro", "__base__", "__bases__", "__dict__", "__module__", "__mro__")

#: The methods that get a class only while it is being made.
_MAKING = ("__init__", "__init_subclass__", "__new__")


def uses_own_class(cls: type, inspection: Inspection) -> bool:
    """Returns true if some code does more with a class than to read what a subclass inherits."""
    metaclass: type = type(cls)
    for base in filter(inspection.is_own_class, (*cls.__mro__, *metaclass.__mro__)):
        for name, member in vars(base).items():
            gets_class = isinstance(member, classmethod) or issubclass(base, type)
            if gets_class and name in _MAKING:
                continue

            function = member.fget if isinstance(member, property) else member
            function = member.__func__ if isinstance(member, classmethod) else function
            if _uses_class(function, 0, gets_class):
                return True

            # A descriptor gets the class as its last argument.
            kind = type(member)
            if inspection.is_own_class(kind) and _uses_class(getattr(kind, "__get__", 0), 2, True):
                return True
    return False


def _uses_class(function: object, position: int, is_class: bool) -> bool:
    """Examines the parameter at a position, which is the class or else an instance of it."""
    if not isinstance(function, types.FunctionType):
        return False
    if not is_class and {"type", "__class__"}.isdisjoint(function.__code__.co_names):
        return False
    try:
        definition = definition_of(function)
    except MissingSource:
        # Such a class gets no proof in any case (decision 0088).
        return False
    if definition is None:
        return True

    parameters = [*definition.args.posonlyargs, *definition.args.args]
    receivers = [parameter.arg for parameter in parameters[position : position + 1]]
    nodes = list(ast.walk(definition))
    read_from = {
        node.value
        for node in nodes
        if isinstance(node, ast.Attribute) and isinstance(node.ctx, ast.Load)
        if node.attr not in _NOT_INHERITED
    }

    for node in nodes:
        match node:
            case ast.Name(name) if is_class:
                pass
            case ast.Call(ast.Name("type"), [ast.Name(name)]):
                pass
            case ast.Attribute(ast.Name(name), "__class__"):
                pass
            case _:
                continue
        if name in receivers and node not in read_from:
            return True
    return False
