"""The grade of a solution, and the tables and reports that are made of grades.

A solution is *refused* if Quorate cannot check it as it is written, or could not finish for a
reason that is not the solution's fault. It may still be right, so it gets no points at all, and not
0 points. Only Gradescope requires a number.
"""

from __future__ import annotations

import dataclasses
import json
import os
from collections.abc import Sequence
from pathlib import Path
from typing import Any

from quorate import _core
from quorate._printable import csv_cell, printable_line

_BY_HAND = "Not graded automatically: please ask your teacher to grade this by hand."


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
        """Returns the content of Gradescope's `results.json`.

        Gradescope requires a score. A refused solution has that of the tests which it has passed,
        and a text that asks for grading by hand.
        """
        tests = [
            {
                "name": test.name,
                "score": test.points or 0,
                "max_score": test.max_points,
                "status": "passed" if test.passed else "failed",
                "output": f"{_BY_HAND}\n\n{test.report}" if test.refused else test.report,
                "output_format": "text",
            }
            for test in self.tests
        ]

        score = sum(test.points or 0 for test in self.tests)
        results: dict[str, Any] = {"score": score, "tests": tests}
        if self.refused:
            results |= {"output": f"{_BY_HAND}\n\n{_summary(self)}", "output_format": "text"}
        return results


def student_names(files: Sequence[str]) -> list[str]:
    """Names each solution by its file, with as many folders as tell it from the others."""
    stems = [os.path.splitext(os.path.abspath(file))[0] for file in files]
    paths = [[printable_line(part) for part in Path(stem).parts[1:]] or ["-"] for stem in stems]
    for count in range(1, max(map(len, paths)) + 1):
        names = ["-".join(path[-count:]) for path in paths]
        # The names become those of files, and some file systems ignore case.
        if len({name.casefold() for name in names}) == len(names):
            return names
    return [f"{number}-{path[-1]}" for number, path in enumerate(paths, 1)]


def _summary(grade: Grade) -> str:
    """Returns the headline of the first failure, for a cell of a table."""
    failure = grade.first_failure
    return _core.excerpt(printable_line(failure.report.partition("\n")[0])) if failure else ""


def _score(result: Grade | TestResult) -> str:
    return "refused" if result.refused else f"{result.points:g} / {result.max_points:g}"


def as_csv(grades: dict[str, Grade]) -> str:
    """Returns a table with a row for each student, and a column for each test."""
    test_names = [test.name for test in next(iter(grades.values())).tests]
    rows = [["student", "points", "max_points", *test_names, "first_failure"]]

    for student, grade in grades.items():
        numbers = (grade.points, grade.max_points, *(test.points for test in grade.tests))
        points = ["refused" if number is None else f"{number:g}" for number in numbers]
        rows.append([student, *points, _summary(grade)])
    return "".join(",".join(map(csv_cell, row)) + "\n" for row in rows)


def as_json(grades: dict[str, Grade]) -> str:
    """Returns all results as one line of JSON, with the schema "quorate/grades"."""

    def row(name: str, grade: Grade) -> dict[str, Any]:
        keys = ("name", "passed", "refused", "points", "max_points", "report")
        tests = [{key: getattr(test, key) for key in keys} for test in grade.tests]
        totals = {"refused": grade.refused, "points": grade.points, "max_points": grade.max_points}
        return {"student": name, "file": printable_line(grade.file), **totals, "tests": tests}

    rows = [row(name, grade) for name, grade in grades.items()]
    return json.dumps({"schema": "quorate/grades", "version": 1, "solutions": rows}) + "\n"


def as_text(grades: dict[str, Grade]) -> str:
    """Returns the table for a terminal. For a single solution, its report follows."""
    width = max(map(len, ["student", *grades]))
    lines = [f"{'student':{width}}  {'points':>9}  first failure"]
    for student, grade in grades.items():
        lines.append(f"{student:{width}}  {_score(grade):>9}  {_summary(grade)}".rstrip())

    if len(grades) == 1:
        lines += ["", feedback(*grades.values()).rstrip()]
    return "\n".join(lines) + "\n"


def feedback(grade: Grade) -> str:
    """Returns a student's report: the points of each test, and each different failure once."""
    lines = [f"{_score(test)}  {test.name}\n" for test in grade.tests]

    # A report stands at the place of the last test that has it, under the name of the first.
    first_test_with = {test.report: test.name for test in reversed(grade.tests) if not test.passed}
    for report, name in reversed(first_test_with.items()):
        lines.append(f"\n== {name}\n\n{report.rstrip()}\n")
    return "".join(lines)


def as_gradescope(grade: Grade) -> str:
    return json.dumps(grade.gradescope()) + "\n"
