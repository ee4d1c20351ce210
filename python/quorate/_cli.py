"""The entry points of the commands `quorate` and `quorate-test`.

The programs in Rust parse every command line but that of `quorate grade` for solutions in Python.
If a command names a Python file, they call back into this module to load it.
"""

from __future__ import annotations

import contextlib
import functools
import os
import signal
import sys
import sysconfig
from collections.abc import Iterator

from quorate import _core
from quorate._check.loading import load
from quorate._check.subject import Subject
from quorate._errors import UnfinishedError, exit_code_and_text

# The CPU time in which a file must be loaded, with all that it imports.
LOADING_SECONDS = 10.0


def _prepare_for_rust() -> None:
    """Lets Ctrl-C end the process at once, and lets each program find its siblings."""
    signal.signal(signal.SIGINT, signal.SIG_DFL)
    # With `python -m quorate`, the first argument is not among the scripts.
    scripts = [os.path.dirname(os.path.abspath(sys.argv[0])), sysconfig.get_path("scripts")]
    os.environ["PATH"] = os.pathsep.join([*scripts, os.environ.get("PATH", "")])


@contextlib.contextmanager
def _time_limit(file: str) -> Iterator[None]:
    """Gives up a file whose top-level statements do not end. Windows has no timer for that."""
    if sys.platform == "win32":
        yield
        return

    def give_up(*_: object) -> None:
        raise UnfinishedError(f"{file} does not finish loading: look for a loop outside its class.")

    signal.signal(signal.SIGVTALRM, give_up)
    signal.setitimer(signal.ITIMER_VIRTUAL, LOADING_SECONDS)
    try:
        yield
    finally:
        signal.setitimer(signal.ITIMER_VIRTUAL, 0)


def _load(reference: str, name: str, arguments: list[str]) -> Subject:
    """Loads `FILE.py` or `FILE.py:CLASS` for a command. The verdict will call it `name`."""
    if reference.lower().endswith(".py"):
        file = reference
        class_name = ""
    else:
        file, _, class_name = reference.rpartition(":")

    words = {argument.partition("=")[0] for argument in arguments}
    is_check = arguments[:1] not in (["run"], ["sweep"], ["replay"])
    with _time_limit(file):
        subject = Subject(load(file, class_name or None), name, is_check=is_check)

    # The engines write a certificate before the subject sees their verdict.
    if arguments[:1] == ["prove"] or "--certificate" in words:
        subject.design.inspection.sources.require_for_certificate()
    return subject


def _run(arguments: list[str]) -> int:
    """Passes the arguments to the grader or to the program in Rust, and returns its exit code."""
    # The help of the package's grader also covers links.
    is_help = arguments[:2] in (["help", "grade"], ["grade", "--help"], ["grade", "-h"])
    if is_help or arguments[:1] == ["grade"] and _core.is_homework_in_python(arguments[1:]):
        # No other command should wait for this import.
        from quorate._grading import command

        return command.main(["--help"] if is_help else arguments[1:])

    _prepare_for_rust()
    load_subject = functools.partial(_load, arguments=arguments)
    # What a handler prints must not get into the report.
    with contextlib.redirect_stdout(sys.stderr):
        return _core.run_quorate(load_subject, ["quorate", *arguments])


def main() -> int:
    """Runs the command `quorate`, and returns its exit code."""
    try:
        return _run(sys.argv[1:])
    except Exception as error:
        code, text = exit_code_and_text(error)
        _core.print_error(f"quorate: {text}\n")
        return code
    except KeyboardInterrupt:
        return 130


def main_of_quorate_test() -> int:
    """Runs the command `quorate-test`, and returns its exit code."""
    _prepare_for_rust()
    return _core.run_quorate_test(["quorate-test", *sys.argv[1:]])
