"""Grades solutions of an assignment, each in a process of its own with limits of time and memory.

That protects against accidents. It is no sandbox: a solution can do all that its user may do.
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


@dataclasses.dataclass(frozen=True)
class TestResult:
    """The result of one test. If it has failed, `report` and `svg` show the shortest run."""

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
        return None if self.refused else self.max_points if self.passed else 0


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
        return sum(test.max_points for test in self.tests)

    @property
    def first_failure(self) -> TestResult | None:
        """The first refusal, or else the first test that has failed."""
        failures = (it for it in self.tests if not it.passed and it.refused == self.refused)
        return next(failures, None)

    def gradescope(self) -> dict[str, Any]:
        """Returns the content of Gradescope's `results.json`. What is refused has no score."""
        tests = [
            {
                "name": test.name,
                **({} if test.refused else {"score": test.points}),
                "max_score": test.max_points,
                "status": "passed" if test.passed else "failed",
                "output": test.report,
                "output_format": "text",
            }
            for test in self.tests
        ]
        if self.refused:
            return {"output": _summary(self), "tests": tests}
        return {"score": self.points, "tests": tests}


_running: set[Any] = set()


def _kill(process: Any) -> None:
    """Ends a worker, and all that it has started."""
    with contextlib.suppress(OSError):
        if sys.platform == "win32":
            process.kill()
        else:
            os.killpg(process.pid, signal.SIGKILL)


def _run_worker(path: StrPath, assignment: Assignment, solution: Path) -> tuple[list[Any], str]:
    """Returns the lines that the worker has written, and why there may be too few."""
    import subprocess

    with tempfile.TemporaryDirectory(ignore_cleanup_errors=True) as folder:
        work, results = Path(folder, "work"), Path(folder, "results")
        work.mkdir()
        name = f"{solution.stem.lstrip('-') or 'solution'}.py"
        try:
            shutil.copyfile(solution, work / name)
        except OSError as error:
            return [], f"{solution} cannot be read: {error.strerror or error}"
        # The solution's folder is not on the path when the package is imported.
        start = "import sys; del sys.path[0]; import quorate._grading_worker as it; it.main()"
        command = [sys.executable, "-c", start, os.path.abspath(path), name, str(results)]
        silent = dict.fromkeys(("stdin", "stdout", "stderr"), subprocess.DEVNULL)
        environment = {**os.environ, "PYTHONHASHSEED": "0"}
        process = subprocess.Popen(
            command, cwd=work, env=environment, start_new_session=True, **silent
        )  # type: ignore[call-overload]
        _running.add(process)
        try:
            process.wait(assignment.seconds * WALL_CLOCK_FACTOR)
        except subprocess.TimeoutExpired:
            pass
        finally:
            _kill(process)
            code = process.wait()
            _running.discard(process)
        lines = []
        with contextlib.suppress(OSError, ValueError):
            for line in results.read_text(encoding="utf-8").splitlines():
                lines.append(dict(json.loads(line)))
    if code in (-9, -24):
        return lines, f"out of time: the solution has used its {assignment.seconds:g} s\n{_FASTER}"
    if code == -6:
        return lines, f"out of memory, or aborted: the solution has {assignment.megabytes} MB"
    return lines, f"the solution has ended the process, with exit code {code}"


class _IdleInRounds(Rounds):
    def rounds(self) -> int:
        return 1

    def start(self, value: Any) -> None:
        pass

    def send(self, round: int) -> bool | None:
        return None

    def receive(self, round: int, inbox: Any) -> None:
        pass


class _Idle(Protocol):
    def on_input(self, value: Any) -> None:
        pass

    def on_message(self, sender: int, message: bool) -> None:
        pass


def _read_and_try(path: StrPath) -> Assignment:
    """Reads an assignment, and tries it on an idle class, so that its mistakes cost no points."""
    assignment = read_assignment(path)
    idle = assignment.properties or (_IdleInRounds if assignment.in_rounds else _Idle)
    for test in assignment.tests:
        overrides, options = assignment.question({**test.options, "budget": "1ms"})
        try:
            subject = Subject(idle, "it", overrides)
            with contextlib.suppress(UnfinishedError):
                ask(test.command, subject, options)
        except (ProtocolError, QuestionError) as error:
            raise FileError(f"{path}: test {test.name!r}: {error}") from None
    return assignment


def grade(assignment: StrPath, solution: StrPath) -> Grade:
    """Grades one Python file. Nothing that the solution does by accident raises an exception here.

    Raises `FileError` if the assignment is invalid.
    """
    return _grade(assignment, _read_and_try(assignment), solution)


def _grade(assignment: StrPath, read: Assignment, solution: StrPath) -> Grade:
    lines, reason = _run_worker(assignment, read, Path(solution))
    lines += [{"report": reason}] * (len(read.tests) - len(lines))
    results = []
    for test, line in zip(read.tests, lines, strict=False):
        report = str(line.get("report", ""))
        passed, refused = line.get("passed") is True, line.get("refused") is True
        results.append(TestResult(test.name, passed, test.points, report, line.get("svg"), refused))
    return Grade(os.fspath(solution), results)


def homework_tests(assignment: StrPath, solution: StrPath) -> Callable[..., None]:
    """Returns a pytest test with one case for each test of the assignment.

    Assign it to a name that begins with `test_`. A failure prints the shortest run.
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
        if len({name.casefold() for name in names}) == len(names):
            return names
    return [f"{at}-{path[-1]}" for at, path in enumerate(paths, 1)]


def _summary(grade: Grade) -> str:
    failure = grade.first_failure
    return failure.report.partition("\n")[0] if failure else ""


def _score(result: Grade | TestResult) -> str:
    return "refused" if result.refused else f"{result.points:g} / {result.max_points:g}"


def _csv(grades: dict[str, Grade]) -> str:
    import csv

    def cell(text: str) -> str:
        """A spreadsheet would execute a text that looks like a formula."""
        return f"'{text}" if text.startswith(tuple("=+-@\t\r")) else text

    out = io.StringIO()
    table, tests = csv.writer(out, lineterminator="\n"), next(iter(grades.values())).tests
    table.writerow(
        ["student", "points", "max_points", *(cell(it.name) for it in tests), "first_failure"]
    )
    for name, it in grades.items():
        numbers = (it.points, it.max_points, *(test.points for test in it.tests))
        points = ["refused" if number is None else f"{number:g}" for number in numbers]
        table.writerow([cell(name), *points, cell(_summary(it))])
    return out.getvalue()


def _json(grades: dict[str, Grade]) -> str:
    def row(name: str, grade: Grade) -> dict[str, Any]:
        keys = ("name", "passed", "refused", "points", "max_points", "report")
        tests = [{key: getattr(test, key) for key in keys} for test in grade.tests]
        totals = {"refused": grade.refused, "points": grade.points, "max_points": grade.max_points}
        return {"student": name, "file": grade.file, **totals, "tests": tests}

    rows = [row(name, grade) for name, grade in grades.items()]
    return json.dumps({"schema": "quorate/grades", "version": 1, "solutions": rows}) + "\n"


def _text(grades: dict[str, Grade]) -> str:
    width = max(map(len, ["student", *grades]))
    lines = [f"{'student':{width}}  {'points':>9}  first failure"]
    for name, grade in grades.items():
        summary = "".join(it for it in _summary(grade) if it.isprintable())
        lines.append(f"{name:{width}}  {_score(grade):>9}  {summary}".rstrip())
    if len(grades) == 1:
        lines += ["", _feedback(*grades.values()).rstrip()]
    return "\n".join(lines) + "\n"


def _feedback(grade: Grade) -> str:
    """Returns a student's report: the points of each test, and each different failure once."""
    lines = [f"{_score(it)}  {it.name}\n" for it in grade.tests]
    failures = {it.report: it.name for it in reversed(grade.tests) if not it.passed}
    lines += [f"\n== {name}\n\n{report.rstrip()}\n" for report, name in reversed(failures.items())]
    return "".join(lines)


def _write_files(folder: Path, grades: dict[str, Grade]) -> None:
    files = {"grades.csv": _csv(grades), "grades.json": _json(grades)}
    for name, grade in grades.items():
        files[f"students/{name}.txt"] = _feedback(grade)
        files[f"students/{name}.results.json"] = json.dumps(grade.gradescope()) + "\n"
        failure = grade.first_failure
        files[f"students/{name}.svg"] = failure and failure.svg or ""
    for name, text in files.items():
        if text:
            (folder / name).write_text(text, encoding="utf-8", errors="replace")
        else:
            (folder / name).unlink(missing_ok=True)


def main(arguments: list[str]) -> int:
    """Runs `quorate grade`."""
    import argparse
    import concurrent.futures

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
    read = _read_and_try(options.assignment)
    try:
        if options.out:
            (options.out / "students").mkdir(parents=True, exist_ok=True)
        pool = concurrent.futures.ThreadPoolExecutor(options.jobs or os.cpu_count())
        grades = {}
        try:
            results = pool.map(lambda file: _grade(options.assignment, read, file), options.files)
            for name, result in zip(_students(options.files), results, strict=True):
                grades[name] = result
                if sys.stderr.isatty():
                    end = "\r" if len(grades) < len(options.files) else "\r\x1b[K"
                    print(f"graded {len(grades)} of {len(options.files)}", end=end, file=sys.stderr)
        finally:
            pool.shutdown(wait=False, cancel_futures=True)
            for process in list(_running):
                _kill(process)
        if options.out:
            _write_files(options.out, grades)
    except OSError as error:
        raise FileError(f"{error.filename} cannot be written: {error.strerror}") from None
    if options.format == "gradescope":
        print(json.dumps(next(iter(grades.values())).gradescope()))
    else:
        print({"text": _text, "csv": _csv, "json": _json}[options.format](grades), end="")
    return 0
