"""Grades the solutions of an assignment, and writes the tables and the students' reports.

An *assignment* is a TOML file with tests and points, and a *solution* is a student's Python file.
Each solution is graded by a *worker*: a process of its own, with limits of time and memory
(`_grading_worker.py`). That protects against accidents. It is no sandbox: a solution can do all
that its user may do.

A solution is *refused* if Quorate cannot check it as it is written. It may still be right, so it
gets no score at all, and not 0 points.
"""

from __future__ import annotations

import contextlib
import dataclasses
import io
import json
import os
import shutil
import signal
import sys
import tempfile
from collections.abc import Callable, Sequence
from pathlib import Path
from typing import Any

from ._api import Protocol, Rounds
from ._assignment import Assignment, read_assignment
from ._engine import ask
from ._errors import FileError, ProtocolError, QuestionError, UnfinishedError
from ._subject import Subject

StrPath = str | os.PathLike[str]

_FASTER = "A process should stop sending when it is done, and forget what it will not read again."

#: A solution that sleeps is ended after this multiple of its CPU time.
WALL_CLOCK_FACTOR = 3

#: The exit codes of a worker that has been ended by SIGKILL or SIGXCPU, and by SIGABRT.
_OUT_OF_TIME = (-9, -24)
_ABORTED = -6


@dataclasses.dataclass(frozen=True)
class TestResult:
    """The result of one test. If it has failed, `report` and `svg` show the shortest run."""

    # Without this, pytest would take the class for a test because of its name.
    __test__ = False

    name: str
    passed: bool
    max_points: float
    report: str = ""
    svg: str | None = None
    #: Whether Quorate cannot check the solution as it is written. It may still be right.
    refused: bool = False

    @property
    def points(self) -> float | None:
        """The points, or `None` if the solution is refused."""
        if self.refused:
            return None
        return self.max_points if self.passed else 0


@dataclasses.dataclass(frozen=True)
class Grade:
    """The results of one solution, in the order of the assignment's tests."""

    file: str
    tests: list[TestResult]

    @property
    def refused(self) -> bool:
        """Whether some test has no verdict, so that a person must look at the solution."""
        return any(test.refused for test in self.tests)

    @property
    def points(self) -> float | None:
        """The points, or `None` if the solution is refused."""
        return None if self.refused else sum(test.points or 0 for test in self.tests)

    @property
    def max_points(self) -> float:
        """The points of a solution that passes every test."""
        return sum(test.max_points for test in self.tests)

    @property
    def first_failure(self) -> TestResult | None:
        """The first refusal, or else the first test that has failed, or else `None`."""
        failures = [test for test in self.tests if not test.passed]
        refusals = [test for test in failures if test.refused]
        return next(iter(refusals or failures), None)

    def gradescope(self) -> dict[str, Any]:
        """Returns the content of Gradescope's `results.json`. A refused solution has no score."""
        tests = []
        for test in self.tests:
            entry = {
                "name": test.name,
                "score": test.points,
                "max_score": test.max_points,
                "status": "passed" if test.passed else "failed",
                "output": test.report,
                "output_format": "text",
            }
            if test.refused:
                del entry["score"]
            tests.append(entry)

        if self.refused:
            return {"output": _summary(self), "tests": tests}
        return {"score": self.points, "tests": tests}


#: The workers that have not ended, so that Ctrl-C can end them.
_running: set[Any] = set()


def _kill(process: Any) -> None:
    """Ends a worker, and all that it has started."""
    with contextlib.suppress(OSError):
        if sys.platform == "win32":
            process.kill()
        else:
            os.killpg(process.pid, signal.SIGKILL)


def _run_worker(path: StrPath, assignment: Assignment, solution: Path) -> tuple[list[Any], str]:
    """Returns the result of each test that the worker has finished, and why some may be missing."""
    with tempfile.TemporaryDirectory(ignore_cleanup_errors=True) as folder:
        # The solution is copied into an empty folder, so that it cannot import another student's.
        work = Path(folder, "work")
        work.mkdir()
        # A report repeats this name in a command, where a leading dash would make it an option.
        name = f"{solution.stem.lstrip('-') or 'solution'}.py"
        try:
            shutil.copyfile(solution, work / name)
        except OSError as error:
            return [], f"{solution} cannot be read: {error.strerror or error}"

        results_file = Path(folder, "results")
        arguments = [os.path.abspath(path), name, str(results_file)]
        code = _wait_for_worker(arguments, work, assignment.seconds * WALL_CLOCK_FACTOR)

        # The file may be missing, or may end within a line.
        results = []
        with contextlib.suppress(OSError, ValueError):
            for line in results_file.read_text(encoding="utf-8").splitlines():
                results.append(dict(json.loads(line)))

    if code in _OUT_OF_TIME:
        return (
            results,
            f"out of time: the solution has used its {assignment.seconds:g} s\n{_FASTER}",
        )
    if code == _ABORTED:
        return results, f"out of memory, or aborted: the solution has {assignment.megabytes} MB"
    return results, f"the solution has ended the process, with exit code {code}"


def _wait_for_worker(arguments: list[str], folder: Path, seconds: float) -> int:
    """Runs a worker in a folder, kills it after some time, and returns its exit code."""
    import subprocess

    # The solution's folder is not on the path when the package is imported.
    start = "import sys; del sys.path[0]; from quorate._grading_worker import main; main()"
    process = subprocess.Popen(
        [sys.executable, "-c", start, *arguments],
        cwd=folder,
        # Points must not depend on the order of a set of strings.
        env={**os.environ, "PYTHONHASHSEED": "0"},
        start_new_session=True,
        stdin=subprocess.DEVNULL,
        stdout=subprocess.DEVNULL,
        stderr=subprocess.DEVNULL,
    )
    _running.add(process)

    try:
        process.wait(seconds)
    except subprocess.TimeoutExpired:
        pass
    finally:
        _kill(process)
        code = process.wait()
        _running.discard(process)
    return code


class _IdleInRounds(Rounds):
    """A solution in rounds that does nothing, on which an assignment is tried."""

    def rounds(self) -> int:
        return 1

    def start(self, value: Any) -> None:
        pass

    def send(self, round: int) -> bool | None:
        return None

    def receive(self, round: int, inbox: Any) -> None:
        pass


class _Idle(Protocol):
    """A solution with messages that does nothing, on which an assignment is tried."""

    def on_input(self, value: Any) -> None:
        pass

    def on_message(self, sender: int, message: bool) -> None:
        pass


def _read_and_try(path: StrPath) -> Assignment:
    """Reads an assignment, and tries it on an idle class, so that its mistakes cost no points."""
    assignment = read_assignment(path)
    idle = assignment.properties or (_IdleInRounds if assignment.in_rounds else _Idle)
    for test in assignment.tests:
        # Only the options are being validated, so the search need not finish.
        overrides, options = assignment.question({**test.options, "budget": "1ms"})
        try:
            subject = Subject(idle, "it", overrides)
            # The idle class draws no ballots, but a solution that is proved for all sizes does.
            if test.options.get("all-sizes"):
                subject.admit_to_all_sizes()
            with contextlib.suppress(UnfinishedError):
                ask(test.command, subject, options)
        except (ProtocolError, QuestionError) as error:
            raise FileError(f"{path}: test {test.name!r}: {error}") from None
    return assignment


def grade(assignment: StrPath, solution: StrPath) -> Grade:
    """Grades the Python file `solution` by the tests in the TOML file `assignment`.

    For example, `q.grade("assignment.toml", "flood.py").points`. The result has one `TestResult`
    for each test. Raises `FileError` if the assignment is invalid. Nothing that the solution does
    by accident raises an exception here: if it crashes or runs out of time, it fails the remaining
    tests.
    """
    return _grade(assignment, _read_and_try(assignment), solution)


def _grade(path: StrPath, assignment: Assignment, solution: StrPath) -> Grade:
    """Does the work of `grade` for an assignment that has been read from `path` already."""
    finished, reason = _run_worker(path, assignment, Path(solution))

    results = []
    for index, test in enumerate(assignment.tests):
        outcome = finished[index] if index < len(finished) else {"report": reason}
        results.append(
            TestResult(
                name=test.name,
                passed=outcome.get("passed") is True,
                max_points=test.points,
                report=str(outcome.get("report", "")),
                svg=outcome.get("svg"),
                refused=outcome.get("refused") is True,
            )
        )
    return Grade(os.fspath(solution), results)


def homework_tests(assignment: StrPath, solution: StrPath) -> Callable[..., None]:
    """Returns a pytest test with one case for each test of the assignment.

    Assign it to a name that begins with `test_`, as in
    `test_flood = q.homework_tests("assignment.toml", "flood.py")`. The solution is graded once,
    when the first case runs. A failure prints the shortest counterexample. Raises `FileError` if
    the assignment is invalid.
    """
    import functools

    import pytest

    graded = functools.cache(lambda: grade(assignment, solution))

    @pytest.mark.parametrize("name", [test.name for test in read_assignment(assignment).tests])
    def test(name: str) -> None:
        result = next(test for test in graded().tests if test.name == name)
        if not result.passed:
            pytest.fail(result.report, pytrace=False)

    return test


def _students(files: Sequence[str]) -> list[str]:
    """Names each solution by its file, with as many folders as tell it from the others."""
    paths = [Path(os.path.abspath(file)).with_suffix("").parts[1:] for file in files]
    for count in range(1, max(map(len, paths)) + 1):
        names = ["-".join(path[-count:]) for path in paths]
        # The names become those of files, and some file systems ignore case.
        if len({name.casefold() for name in names}) == len(names):
            return names
    return [f"{number}-{path[-1]}" for number, path in enumerate(paths, 1)]


def _summary(grade: Grade) -> str:
    """Returns the headline of the first failure, for a cell of a table."""
    failure = grade.first_failure
    return failure.report.partition("\n")[0] if failure else ""


def _score(result: Grade | TestResult) -> str:
    return "refused" if result.refused else f"{result.points:g} / {result.max_points:g}"


def _csv(grades: dict[str, Grade]) -> str:
    """Returns a table with a row for each student, and a column for each test."""
    import csv

    def cell(text: str) -> str:
        """A spreadsheet would execute a text that looks like a formula."""
        return f"'{text}" if text.startswith(tuple("=+-@\t\r")) else text

    out = io.StringIO()
    table = csv.writer(out, lineterminator="\n")
    test_names = [cell(test.name) for test in next(iter(grades.values())).tests]
    table.writerow(["student", "points", "max_points", *test_names, "first_failure"])

    for student, grade in grades.items():
        numbers = (grade.points, grade.max_points, *(test.points for test in grade.tests))
        points = ["refused" if number is None else f"{number:g}" for number in numbers]
        table.writerow([cell(student), *points, cell(_summary(grade))])
    return out.getvalue()


def _json(grades: dict[str, Grade]) -> str:
    """Returns all results as one line of JSON, with the schema "quorate/grades"."""

    def row(name: str, grade: Grade) -> dict[str, Any]:
        keys = ("name", "passed", "refused", "points", "max_points", "report")
        tests = [{key: getattr(test, key) for key in keys} for test in grade.tests]
        totals = {"refused": grade.refused, "points": grade.points, "max_points": grade.max_points}
        return {"student": name, "file": grade.file, **totals, "tests": tests}

    rows = [row(name, grade) for name, grade in grades.items()]
    return json.dumps({"schema": "quorate/grades", "version": 1, "solutions": rows}) + "\n"


def _text(grades: dict[str, Grade]) -> str:
    """Returns the table for a terminal. For a single solution, its report follows."""
    width = max(map(len, ["student", *grades]))
    lines = [f"{'student':{width}}  {'points':>9}  first failure"]
    for student, grade in grades.items():
        # The summary may quote the solution, whose control characters must not reach a terminal.
        summary = "".join(character for character in _summary(grade) if character.isprintable())
        lines.append(f"{student:{width}}  {_score(grade):>9}  {summary}".rstrip())

    if len(grades) == 1:
        lines += ["", _feedback(*grades.values()).rstrip()]
    return "\n".join(lines) + "\n"


def _feedback(grade: Grade) -> str:
    """Returns a student's report: the points of each test, and each different failure once."""
    lines = [f"{_score(test)}  {test.name}\n" for test in grade.tests]

    # A report stands at the place of the last test that has it, under the name of the first.
    first_test_with = {test.report: test.name for test in reversed(grade.tests) if not test.passed}
    for report, name in reversed(first_test_with.items()):
        lines.append(f"\n== {name}\n\n{report.rstrip()}\n")
    return "".join(lines)


def _write_files(folder: Path, grades: dict[str, Grade]) -> None:
    """Writes the tables, and each student's report, results and picture of a counterexample."""
    files: dict[str, str | None] = {"grades.csv": _csv(grades), "grades.json": _json(grades)}
    for student, grade in grades.items():
        files[f"students/{student}.txt"] = _feedback(grade)
        files[f"students/{student}.results.json"] = json.dumps(grade.gradescope()) + "\n"
        failure = grade.first_failure
        files[f"students/{student}.svg"] = failure.svg if failure else None

    for name, text in files.items():
        if text:
            (folder / name).write_text(text, encoding="utf-8", errors="replace")
        else:
            # An earlier grading may have left the picture of a failure that is now repaired.
            (folder / name).unlink(missing_ok=True)


def _parse_arguments(arguments: list[str]) -> Any:
    """Returns the options of `quorate grade`, or exits with a message on their usage."""
    import argparse

    parser = argparse.ArgumentParser(
        prog="quorate grade",
        description="Grade solutions of an assignment that are written in Python.",
        epilog="Each solution runs in a process of its own, with limits of time and memory. "
        "This is no sandbox: a solution can do all that you may do. "
        "Run code that you distrust in a container.",
    )
    parser.add_argument("assignment", metavar="ASSIGNMENT.toml")
    parser.add_argument("files", metavar="FILE.py", nargs="+", help="one file for each student")
    formats = ["text", "csv", "json", "gradescope"]
    parser.add_argument("--format", choices=formats, default="text", help="format of the table")
    parser.add_argument(
        "--out",
        metavar="FOLDER",
        type=Path,
        help="also write the tables, and each student's failing run",
    )
    parser.add_argument(
        "--jobs", metavar="N", type=int, help="solutions at a time [default: one for each core]"
    )

    options = parser.parse_args(arguments)
    if options.format == "gradescope" and len(options.files) > 1:
        parser.error("Gradescope takes one solution at a time; --out writes a file for each")
    if options.jobs is not None and options.jobs < 1:
        parser.error("--jobs must be at least 1")
    return options


def _grade_all(
    path: str, assignment: Assignment, files: list[str], jobs: int | None
) -> dict[str, Grade]:
    """Grades `jobs` solutions at a time, and returns the grades by the names of the students."""
    import concurrent.futures

    # Threads suffice, because each only waits for its worker.
    pool = concurrent.futures.ThreadPoolExecutor(jobs or os.cpu_count())
    grades = {}
    try:
        results = pool.map(lambda file: _grade(path, assignment, file), files)
        for student, result in zip(_students(files), results, strict=True):
            grades[student] = result
            if sys.stderr.isatty():
                # The last line of progress is erased.
                end = "\r" if len(grades) < len(files) else "\r\x1b[K"
                print(f"graded {len(grades)} of {len(files)}", end=end, file=sys.stderr)
    finally:
        # Workers are in sessions of their own, so Ctrl-C does not reach them.
        pool.shutdown(wait=False, cancel_futures=True)
        for process in list(_running):
            _kill(process)
    return grades


def main(arguments: list[str]) -> int:
    """Runs `quorate grade`. Its exit code is 0 whatever the points are."""
    options = _parse_arguments(arguments)
    assignment = _read_and_try(options.assignment)

    try:
        # The folder is made first, so that a wrong path is reported before the long work.
        if options.out:
            (options.out / "students").mkdir(parents=True, exist_ok=True)
        grades = _grade_all(options.assignment, assignment, options.files, options.jobs)
        if options.out:
            _write_files(options.out, grades)
    except OSError as error:
        raise FileError(f"{error.filename} cannot be written: {error.strerror}") from None

    if options.format == "gradescope":
        [only_grade] = grades.values()
        print(json.dumps(only_grade.gradescope()))
    else:
        table = {"text": _text, "csv": _csv, "json": _json}[options.format]
        print(table(grades), end="")
    return 0
