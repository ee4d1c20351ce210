"""Collects the words of a user's code, which are all that a condition can sensibly name.

An attribute has no declared type. So a condition such as `never role = leadr` is simply never true,
and only the code can tell that there is no such word.
"""

from __future__ import annotations

import enum
import inspect
import re
import types
from typing import Any

from quorate._analysis.inspection import Inspection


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
            # The name of a constant, as in `role = LEADER`, is not the text that it stands for.
            pending += thing.co_consts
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
    return sorted({word for text in texts for word in re.findall(r"\w+", text)})


def classes_named(inspection: Inspection, name: str) -> tuple[list[str], list[str] | None]:
    """Returns what a condition needs to know of the classes that are called `name`.

    That is their names with those of all derived classes, and the parameters of their constructor.
    The parameters are `None` unless all of these classes evidently have the same.
    """
    named = [cls for cls in _with_subclasses([object]) if _name_of(cls) == name]

    # Libraries have classes of many names, such as `Task`. The handlers' own is the one meant.
    visible = {id(function.__globals__.get(name)) for function in inspection.functions}
    named = [cls for cls in named if id(cls) in visible] or named

    signatures = set(map(_positional_parameters, named))
    parameters = signatures.pop() if len(signatures) == 1 else None
    derived = sorted(set(map(_name_of, _with_subclasses(named))))
    return derived, None if parameters is None else list(parameters)


# A metaclass may override the name, the equality and the subclasses of its classes. So these two
# functions use those of `type`.
def _name_of(cls: type) -> str:
    return str(vars(type)["__name__"].__get__(cls))


def _with_subclasses(bases: list[type]) -> list[type]:
    found: dict[int, type] = {}
    pending = list(bases)
    while pending:
        cls = pending.pop()
        if id(cls) not in found:
            found[id(cls)] = cls
            pending += type.__subclasses__(cls)
    return list(found.values())


def _positional_parameters(cls: type) -> tuple[str, ...] | None:
    """Returns the names that a constructor gives its positional arguments, if it is in Python."""
    for name in "__init__", "__new__":
        method = inspect.getattr_static(cls, name)
        if type(method) is staticmethod:
            method = method.__func__
        if type(method) is types.FunctionType:
            return method.__code__.co_varnames[1 : method.__code__.co_argcount]
    return None
