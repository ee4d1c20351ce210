"""The exceptions of the package, and the search for the line of the user's code that is at fault.

A violated requirement is not an exception: it is reported in a verdict. An exception means that
there is no verdict, for example because an option is invalid.
"""

from __future__ import annotations

import linecache
import os
import sys
import sysconfig
import traceback
from types import FrameType

from . import _core
from ._printable import printable, printable_line

Place = tuple[str, int]
"""A file and a line of it."""

#: The errors that come from a bug in the code, and not from a fault that it should tolerate.
BUGS = (AttributeError, NameError, TypeError, AssertionError)

#: The packages that run a test. Code reaches them by a failed `assert` or by `print`, but they are
#: no part of what is checked.
TEST_TOOLS = ("pytest", "_pytest", "ipykernel")

_PACKAGE = os.path.dirname(__file__) + os.sep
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
        return not file.endswith("services.py")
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


class Error(Exception):
    """The base of this package's exceptions. `exit_code` is that of the command `quorate`."""

    exit_code = 70

    def __str__(self) -> str:
        """Returns the message. It may quote a user's text, which must not act on a terminal."""
        return printable(super().__str__())


class QuestionError(Error, ValueError):
    """An option of a check is unknown or invalid, or the options do not fit together."""

    exit_code = 2


class FileError(Error):
    """A file cannot be read or written, or its content is invalid."""

    exit_code = 3


class InternalError(Error):
    """Quorate has a defect. Please report it."""


class ProtocolError(Error):
    """A class cannot be checked as it is written, because a verdict on it could be false.

    `filename` and `lineno` name the line to change, if it is known.
    """

    exit_code = 3

    def __init__(self, message: str, place: Place | None = None) -> None:
        super().__init__(message, place)
        self.message = message
        self.filename: str | None = place[0] if place else None
        self.lineno: int | None = place[1] if place else None

    def __str__(self) -> str:
        if self.filename is None or not self.lineno:
            return printable(self.message)
        source = _core.excerpt(printable(linecache.getline(self.filename, self.lineno).strip()))
        text = f"{os.path.basename(self.filename)}:{self.lineno}: {self.message}"
        return printable(f"{text}\n    {source}" if source else text)


class NeedsReplay(ProtocolError):
    """The state of a process is not plain data, or its code is beyond the compiler.

    A design is then checked by replay (`_replay.py`). For any other class it is a refusal.
    """

    #: The name of the role whose step has raised it, if a step has.
    role: str | None = None


class NeedsNumbers(NeedsReplay):
    """Replayed code needs the number of a time, so the check starts again with numbers."""

    #: Whether timers keep to their durations, so that the clock must agree with them.
    is_timed = False


class UnfinishedError(ProtocolError):
    """A handler does not return, or the budget was spent before there was any verdict."""

    exit_code = 20


def public_error(error: Exception) -> Error | None:
    """Returns what a user gets in place of a private exception, or `None` for any other one."""
    if isinstance(error, NeedsReplay):
        return ProtocolError(*error.args)

    kind = type(error)
    is_ours = kind.__module__.partition(".")[0] in (__package__, "_core")
    if is_ours and not isinstance(error, Error):
        return InternalError(f"Quorate has not handled its own {kind.__name__}. Please report it.")
    return None


def exit_code_and_text(error: BaseException) -> tuple[int, str]:
    """Returns how an exception ends a command. Rust calls it too."""
    if isinstance(error, Error):
        return error.exit_code, str(error)

    # The package has not meant to raise it. Its place is enough to find the defect.
    what = _core.excerpt(printable_line(f"{type(error).__name__}: {error}"))
    for frame, line in list(traceback.walk_tb(error.__traceback__))[-1:]:
        what += f" ({printable_line(os.path.basename(frame.f_code.co_filename))}:{line})"
    return InternalError.exit_code, f"Quorate has a defect; please report this: {what}"


def from_core(code: int, text: str) -> Error:
    """Returns the exception for a failure of the engines, by its exit code. Rust calls it."""
    kinds: dict[int, type[Error]] = {2: QuestionError, 3: FileError, 20: UnfinishedError}
    return kinds.get(code, InternalError)(text)


class Cancelled(BaseException):
    """Raised inside a handler that must end now. `except Exception` does not catch it."""
