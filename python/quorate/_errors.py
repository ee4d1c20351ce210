"""The exceptions of the package.

A violated requirement is not an exception: it is reported in a verdict. An exception means that
there is no verdict, for example because an option is invalid.
"""

from __future__ import annotations

import os
import traceback

from quorate import _core
from quorate._printable import printable, printable_line
from quorate._source.places import PACKAGE, Place, text_of_line

#: The errors that come from a bug in the code, and not from a fault that it should tolerate.
BUGS = (AttributeError, NameError, TypeError, AssertionError)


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
        source = _core.excerpt(printable(text_of_line((self.filename, self.lineno))))
        text = f"{os.path.basename(self.filename)}:{self.lineno}: {self.message}"
        return printable(f"{text}\n    {source}" if source else text)


class NeedsReplay(ProtocolError):
    """The state of a process is not plain data, or its code is beyond the compiler.

    A design is then checked by replay (`_execution/replay/executor.py`). For any other class it is
    a refusal.
    """

    #: The name of the role whose step has raised it, if a step has.
    role: str | None = None

    @property
    def place(self) -> Place | None:
        """The line that needs the replay, if it is known."""
        return (self.filename, self.lineno) if self.filename and self.lineno else None


class NeedsNumbers(NeedsReplay):
    """Replayed code needs the number of a time, so the check starts again with numbers."""

    #: Whether timers keep to their durations, so that the clock must agree with them.
    is_timed = False


class UnfinishedError(ProtocolError):
    """A handler does not return, or the budget was spent before there was any verdict."""

    exit_code = 20


class Unfreezable(Exception):
    """An object cannot be part of a state or of a message."""

    def __init__(self, what: str, advice: str, is_time: bool = False) -> None:
        #: A phrase for the object, such as "a function", and what to write in its place.
        self.what = what
        self.advice = advice
        #: Whether it is a reading of a replayed process's clock, which has no number yet.
        self.is_time = is_time


def public_error(error: Exception) -> Error | None:
    """Returns what a user gets in place of a private exception, or `None` for any other one."""
    if isinstance(error, NeedsReplay):
        return ProtocolError(*error.args)

    kind = type(error)
    is_ours = kind.__module__.partition(".")[0] in (PACKAGE, "_core")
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
