"""Tells the user's code from that of libraries, and finds and shows its lines."""

from __future__ import annotations

import contextlib
import inspect
import linecache
import os
import sys
import sysconfig
import tokenize
from types import FrameType
from typing import Any

#: A file and a line of it.
Place = tuple[str, int]


#: The name and the folder of this package.
PACKAGE = "quorate"
PACKAGE_FOLDER = os.path.dirname(os.path.dirname(__file__))

#: The packages that run a test. Code reaches them by a failed `assert` or by `print`, but they are
#: no part of what is checked.
TEST_TOOLS = ("pytest", "_pytest", "ipykernel")

_PACKAGE = PACKAGE_FOLDER + os.sep

_STANDARD = sysconfig.get_path("stdlib") + os.sep

_LIBRARIES = (
    "<frozen",
    _PACKAGE,
    _STANDARD,
    *(sysconfig.get_path(name) + os.sep for name in ("purelib", "platlib")),
)


def is_library(file: str) -> bool:
    """Returns true for a file of Python or of an installed package."""
    return file.startswith(_LIBRARIES)


def is_of_python(file: str) -> bool:
    """Returns true for a file of Python or of this package, but not of another package."""
    if file.startswith(("<frozen", _PACKAGE)):
        # The shipped services count as a library's code, which a counterexample may show.
        return file != f"{_PACKAGE}services.py"
    # The folder of installed packages may be within that of Python's library.
    return file.startswith(_STANDARD) and "-packages" + os.sep not in file


def innermost_place(frame: FrameType | None) -> Place | None:
    """Returns the innermost line of the user's code on a stack, or `None` if it has none."""
    while frame is not None and is_library(frame.f_code.co_filename):
        frame = frame.f_back
    if frame is None:
        return None
    return frame.f_code.co_filename, frame.f_lineno or frame.f_code.co_firstlineno


def caller() -> Place | None:
    """Returns the line of the user's code that has called the package."""
    return innermost_place(sys._getframe())


def head(function: Any, file: str = "") -> Place:
    """Returns the first line of a function, or else line 0 of `file`."""
    code = getattr(inspect.unwrap(function), "__code__", None)
    return (code.co_filename, code.co_firstlineno) if code else (file, 0)


def shown(place: Place | None) -> str:
    """Returns a line as "app.py:12". The file of a package is called after that package."""
    if place is None:
        return "an unknown line"
    folder, name = os.path.split(place[0])
    if is_library(place[0]):
        name = f"{os.path.basename(folder)}/{name}"
    return f"{name}:{place[1]}"


def text_of_line(place: Place) -> str:
    """Returns a line of code for a message, or nothing. No verdict may depend on it."""
    return linecache.getline(*place).strip()


def without_comment(line: str) -> str:
    """Cuts off the comment of a line. It is tokenised, because a string may contain a #."""
    with contextlib.suppress(tokenize.TokenError, SyntaxError):
        for token in tokenize.generate_tokens(iter([line]).__next__):
            if token.type == tokenize.COMMENT:
                return line[: token.start[1]].rstrip()
    return line
