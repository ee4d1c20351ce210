"""Remembers where each protocol was defined, and finds the lines of its class attributes."""

from __future__ import annotations

import sys
import types
import weakref
from typing import Any

from quorate._source.bytecode import own_instructions
from quorate._source.places import Place

#: The frame that has executed each class statement, as its code and its line.
_statements: weakref.WeakKeyDictionary[type, tuple[types.CodeType, int]]
_statements = weakref.WeakKeyDictionary()


def note_statement(cls: type) -> None:
    """Remembers where a class is defined. Only `Base.__init_subclass__` may call it."""
    frame: Any = sys._getframe(2)
    # A metaclass, such as that of `abc.ABC`, runs between the statement and this call.
    while frame.f_code.co_name in ("__init_subclass__", "__new__") and frame.f_back:
        frame = frame.f_back
    _statements[cls] = frame.f_code, frame.f_lineno or 0


def code_around_class(cls: type) -> types.CodeType | None:
    """Returns the module or the function that has defined a protocol, if known."""
    return _statements[cls][0] if cls in _statements else None


def line_of_class(cls: type) -> Place | None:
    """Returns a line of the statement that defines a protocol, if known."""
    if cls not in _statements:
        return None
    outer, head = _statements[cls]
    return outer.co_filename, head


def line_of_attribute(cls: type, name: str) -> Place | None:
    """Returns the line that assigns a class attribute, or else that of its class, if known.

    It reads bytecode, so it also works for a class without a source file.
    """
    owner = next((base for base in cls.__mro__ if name in vars(base)), cls)
    if owner not in _statements:
        return None
    outer, class_line = _statements[owner]
    place = (outer.co_filename, class_line)

    # The body of a class is a constant of the code around it. If several classes have this name,
    # ours is the last that begins no later than its statement.
    body = None
    for code in outer.co_consts:
        if not isinstance(code, types.CodeType):
            continue
        if code.co_name == owner.__name__ and code.co_firstlineno <= class_line:
            body = code
    if body is None:
        return place

    # The last assignment is the one in effect.
    for instruction, line in own_instructions(body):
        if instruction.opname == "STORE_NAME" and instruction.argval == name:
            place = line
    return place
