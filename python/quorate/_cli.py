"""The commands of the package. All that names no Python file goes to the programs in Rust."""

from __future__ import annotations

import contextlib
import os
import re
import signal
import sys
from pathlib import Path

from . import _core, _grading
from ._engine import ask
from ._errors import Error, FileError, from_core
from ._loading import REFERENCE, load
from ._questions import read_header
from ._subject import Subject

_VERBS = ("check", "sweep", "run", "replay", "explain")


def _prepare_for_rust() -> None:
    """Lets Ctrl-C end the process at once, and lets each program find its siblings."""
    signal.signal(signal.SIGINT, signal.SIG_DFL)
    scripts = os.path.dirname(os.path.abspath(sys.argv[0]))
    os.environ["PATH"] = os.pathsep.join([scripts, os.environ.get("PATH", "")])


def _named_in_file(arguments: list[str]) -> tuple[str, str]:
    """Returns the protocol of the trace or scenario that a command reads, and the file's text."""
    for before, argument in zip(arguments, arguments[1:], strict=False):
        if before in ("--trace", "--svg", "--html") or not os.path.isfile(argument):
            continue
        with contextlib.suppress(FileError, OSError, ValueError):
            if arguments[0] == "replay":
                return read_header(argument)
            text = Path(argument).read_text(encoding="utf-8") if argument.endswith(".toml") else ""
            if named := re.search(r"""^protocol *= *["'](.*?)["']""", text, re.M):
                return named[1], text
    return "", ""


def _run(arguments: list[str]) -> int:
    if arguments[:1] == ["grade"]:
        return _grading.main(arguments[1:])
    if arguments[:2] == ["help", "grade"]:
        return _grading.main(["--help"])
    _prepare_for_rust()
    named, text, given = "", "", None
    if arguments and arguments[0] in _VERBS:
        named, text = _named_in_file(arguments)
        given = next(filter(REFERENCE.fullmatch, arguments[1:]), None)
    reference = REFERENCE.fullmatch(given or named)
    wants_help = not {"-h", "--help"}.isdisjoint(arguments)
    if reference is None or wants_help:
        return _core.run_quorate(
            None, ["quorate", *(arguments[:1] + ["--help"] if reference else arguments)]
        )
    cls = load(reference[1], reference[2])
    if arguments[0] == "replay":
        arguments = [argument for argument in arguments if argument != given]
    subject = Subject(cls, named if arguments[0] == "replay" and named else reference[0])
    if arguments[0] == "explain":
        return _core.run_quorate(subject, ["quorate", *arguments])
    # What a handler prints must not get into the report.
    with contextlib.redirect_stdout(sys.stderr):
        answer, _ = ask(subject, arguments, text)
    return answer.print()


def main() -> int:
    """Runs the command `quorate`, and returns its exit code."""
    try:
        return _run(sys.argv[1:])
    except (Error, _core.Failure) as raised:
        error = raised if isinstance(raised, Error) else from_core(*raised.args)
        print(f"quorate: {str(error).removeprefix('error: ').rstrip()}", file=sys.stderr)
        return error.exit_code
    except KeyboardInterrupt:
        return 130


def main_of_quorate_test() -> int:
    """Runs the command `quorate-test`, and returns its exit code."""
    _prepare_for_rust()
    return _core.run_quorate_test(["quorate-test", *sys.argv[1:]])
