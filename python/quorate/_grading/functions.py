"""Grades the solutions of an assignment.

An *assignment* is a TOML file with tests and points, and a *solution* is a student's Python file.
Each solution is graded by a *worker*: a process of its own, with limits of time and memory, that is
confined to a temporary folder. `worker_process.py` runs it, and `worker.py` is its code.
"""

from __future__ import annotations

import contextlib
import os
import stat
from collections.abc import Callable, Iterable
from typing import Any

from quorate._api.classes import Protocol, Rounds
from quorate._check.subject import Subject
from quorate._check.supervision import ask
from quorate._errors import FileError, ProtocolError, QuestionError, UnfinishedError
from quorate._grading.assignment import Assignment, read_assignment
from quorate._grading.grades import Grade, TestResult
from quorate._grading.worker_process import run_worker
from quorate._printable import printable

StrPath = str | os.PathLike[str]

#: The largest file of a solution.
SOLUTION_BYTES_MAX = 1 << 20

#: The longest line of a report, in characters. A solution chooses the text of its exceptions.
_LINE_MAX = 2000


class _IdleInRounds(Rounds):
    """A solution in rounds that does nothing, on which an assignment is tried."""

    def rounds(self) -> int:
        return 1

    def start(self, value: object) -> None:
        pass

    def send(self, round: int) -> bool | None:
        return None

    def receive(self, round: int, inbox: object) -> None:
        pass


class _Idle(Protocol):
    """A solution with messages that does nothing, on which an assignment is tried."""

    def on_input(self, value: object) -> None:
        pass

    def on_message(self, sender: int, message: bool) -> None:
        pass


def read_and_try(path: StrPath, solutions: Iterable[StrPath]) -> Assignment:
    """Reads an assignment, and tries it on an idle class, so that its mistakes cost no points."""
    assignment = read_assignment(path, solutions)
    idle = assignment.properties or (_IdleInRounds if assignment.in_rounds else _Idle)
    for test in assignment.tests:
        # Only the options are being validated, so the search need not finish.
        overrides, options = assignment.question({**test.options, "budget": "1ms"})
        try:
            subject = Subject(idle, "it", overrides)
            # The idle class draws no ballots, but a solution that is proved for all sizes does.
            subject.may_have_ballots = bool(test.options.get("all-sizes"))
            with contextlib.suppress(UnfinishedError):
                ask(test.command, subject, options)
        except (ProtocolError, QuestionError) as error:
            raise FileError(f"{path}: test {test.name!r}: {error}") from None
    return assignment


def grade(assignment: StrPath, solution: StrPath, *, unconfined: bool = False) -> Grade:
    """Grades the Python file `solution` by the tests in the TOML file `assignment`.

    For example, `q.grade("assignment.toml", "flood.py").points`. The result has one `TestResult`
    for each test. Nothing that the solution does raises an exception here: if it crashes or runs
    out of time, it fails the remaining tests.

    The solution runs in a process that is confined to a temporary folder, without a network. That
    needs Linux. With `unconfined=True` it runs on any system, and can do all that you may do.

    Raises:
        FileError: If the assignment is invalid.
        QuestionError: If this system cannot confine the solution, and `unconfined` is false.
    """
    return grade_by(read_and_try(assignment, [solution]), solution, unconfined)


def _read_solution(path: StrPath) -> bytes:
    """Returns the content of a file, but at most one byte more than a solution may have."""
    # To open a named pipe would wait for ever.
    if not stat.S_ISREG(os.stat(path).st_mode):
        raise OSError("it is not a file")
    with open(path, "rb") as file:
        return file.read(SOLUTION_BYTES_MAX + 1)


def _outcomes(
    assignment: Assignment, solution: StrPath, unconfined: bool
) -> tuple[list[dict[str, Any]], dict[str, Any]]:
    """Returns the outcome of each test that was finished, and that of all the others."""
    try:
        source = _read_solution(solution)
    except OSError as error:
        return [], {"report": f"{solution} cannot be read: {error.strerror or error}"}
    if len(source) > SOLUTION_BYTES_MAX:
        report = f"refused: {solution} is too large: the limit is {SOLUTION_BYTES_MAX >> 20} MiB"
        return [], {"report": report, "refused": True}
    return run_worker(assignment, os.fspath(solution), source, unconfined)


def grade_by(assignment: Assignment, solution: StrPath, unconfined: bool) -> Grade:
    """Does the work of `grade` for an assignment that has been read already."""
    finished, unfinished = _outcomes(assignment, solution, unconfined)

    results = []
    for index, test in enumerate(assignment.tests):
        outcome = finished[index] if index < len(finished) else unfinished
        lines = printable(str(outcome.get("report", ""))).split("\n")
        short = [line if len(line) <= _LINE_MAX else f"{line[:_LINE_MAX]}…" for line in lines]
        svg = outcome.get("svg")
        results.append(
            TestResult(
                name=test.name,
                passed=outcome.get("passed") is True,
                max_points=test.points,
                report="\n".join(short),
                svg=printable(svg) if isinstance(svg, str) else None,
                refused=outcome.get("refused") is True,
            )
        )
    return Grade(os.fspath(solution), results)


def homework_tests(
    assignment: StrPath, solution: StrPath, *, unconfined: bool = False
) -> Callable[..., None]:
    """Returns a pytest test with one case for each test of the assignment.

    Assign it to a name that begins with `test_`, as in
    `test_flood = q.homework_tests("assignment.toml", "flood.py")`. The solution is graded once,
    when the first case runs. A failure prints the shortest counterexample. `unconfined` and the
    exceptions are those of `grade`.
    """
    import functools

    import pytest

    graded = functools.cache(lambda: grade(assignment, solution, unconfined=unconfined))

    names = [test.name for test in read_assignment(assignment, [solution]).tests]

    @pytest.mark.parametrize("name", names)
    def test(name: str) -> None:
        result = next(test for test in graded().tests if test.name == name)
        if not result.passed:
            pytest.fail(result.report, pytrace=False)

    return test
