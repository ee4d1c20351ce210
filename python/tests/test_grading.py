"""The assignments, their right and wrong solutions, and solutions that misbehave."""

import csv
import json
import re
import sys

import pytest
from conftest import ASSIGNMENTS, quorate

import quorate as q

FLOOD_SET = ASSIGNMENTS / "flood-set" / "assignment.toml"
RIGHT = ASSIGNMENTS / "flood-set" / "right" / "sets.py"

test_homework = q.homework_tests(FLOOD_SET, RIGHT)


def each(pattern):
    files = sorted(ASSIGNMENTS.glob(pattern))
    assert files
    return pytest.mark.parametrize("file", files, ids=lambda it: str(it.relative_to(ASSIGNMENTS)))


@each("*/right/*.py")
def test_a_right_solution_gets_all_points(file):
    grade = q.grade(file.parents[1] / "assignment.toml", file)
    assert grade.points == grade.max_points, grade.first_failure.report


@each("*/wrong/*.py")
def test_a_wrong_solution_fails_as_its_first_line_says(file):
    grade = q.grade(file.parents[1] / "assignment.toml", file)
    named = re.match(r'"""Violates ([\w-]+)', file.read_text())
    expected = rf"^(  also )?violated: ([\w-]+, )*{named[1]}\b" if named else "too costly"
    assert any(re.search(expected, test.report, re.M) for test in grade.tests), grade


@each("*/skeleton.py")
def test_a_skeleton_runs_and_gets_no_points(file):
    grade = q.grade(file.parent / "assignment.toml", file)
    assert grade.points == 0 and grade.first_failure.report.startswith("violated")


def receiving(statement):
    return RIGHT.read_text().replace("for values in", f"{statement}\n        for values in")


MISBEHAVING = {
    "zero": (RIGHT.read_text().replace("min(self.seen)", "0"), "violated: validity-all"),
    "loop": (receiving("while True: pass"), "does not return"),
    "loop-at-import": ("while True: pass", "out of time"),
    "exit": (receiving("raise SystemExit(0)"), "violated: no-exception"),
    "exit-at-import": ("import os; os._exit(0)", "has ended the process"),
    "input": ("input()", "EOFError"),
    "syntax": ("class", "SyntaxError"),
    "own-lies": (RIGHT.read_text() + "    def lies(self, round, to): return []", "may not choose"),
}
if sys.platform == "linux":
    MISBEHAVING["memory"] = ("hoard = bytearray(5_000_000_000)", "MemoryError")


def test_solutions_that_misbehave_get_no_points_and_harm_no_other(write, tmp_path):
    assignment = tmp_path / "assignment.toml"
    assignment.write_text(FLOOD_SET.read_text().replace("seconds = 20", "seconds = 5"))
    files = [write(source, f"{name}.py") for name, (source, _) in MISBEHAVING.items()]
    result = quorate(
        "grade", assignment, *files, RIGHT, "--out", tmp_path / "out", "--format", "csv"
    )
    rows = {row["student"]: row for row in csv.DictReader(result.stdout.splitlines())}
    assert rows["sets"]["points"] == "10"
    for name, (_, reason) in MISBEHAVING.items():
        assert rows[name]["points"] == "0" and reason in rows[name]["first_failure"]
    students = tmp_path / "out" / "students"
    assert "reproduce: quorate run zero.py" in (students / "zero.txt").read_text(encoding="utf-8")
    assert (students / "zero.svg").exists() and not (students / "sets.svg").exists()
    assert json.loads((students / "sets.results.json").read_text())["score"] == 10


def test_a_solution_cannot_change_what_is_required(write):
    source = (ASSIGNMENTS / "flood-set" / "wrong" / "f-rounds.py").read_text()
    weakened = write(source + "    faults, promises, problem = 'none', ['termination'], None")
    assert q.grade(FLOOD_SET, weakened).points == 0


@pytest.mark.parametrize(
    ("old", "new", "text"),
    [
        ("seconds", "second", "did you mean seconds"),
        ("points = 3", "", "needs a name, points"),
        ("values = 3", "vaules = 3", "vaules"),
        ("f = 1", "f = 3", "f must be below n"),
        ('"termination"', '"terminates"', "no requirement"),
    ],
)
def test_a_mistake_in_the_assignment_is_not_held_against_students(old, new, text, tmp_path):
    (tmp_path / "a.toml").write_text(FLOOD_SET.read_text().replace(old, new))
    with pytest.raises(q.FileError, match=text):
        q.grade(tmp_path / "a.toml", RIGHT)
