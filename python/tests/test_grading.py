"""Grading: its reports, solutions that misbehave, and mistakes in an assignment."""

import csv
import json
import re
import sys

import pytest
from conftest import ASSIGNMENTS, quorate, sized, solution_file

import quorate as q
from quorate._grading.assignment import read_assignment
from quorate._grading.grader import results

FLOOD_SET = ASSIGNMENTS / "flood-set" / "assignment.toml"
MUTEX = ASSIGNMENTS / "mutual-exclusion" / "assignment.toml"
RIGHT = ASSIGNMENTS / "flood-set" / "right" / "sets.py"

test_homework = q.homework_tests(FLOOD_SET, RIGHT)


@pytest.mark.parametrize(
    ("coin", "is_random"),
    [
        ("self.common_coin(self.round)", True),
        ("self.choose({0, 1}) ^ self.choose(range(4)) % 2", True),
        ("(self.choose([0, 1]) if self.round % 2 == 0 else self.me % 2)", True),
        ("self.choose([1, 1])", False),
        ("self.round % 2", False),
    ],
)
def test_a_coin_counts_if_the_runs_depend_on_it(coin, is_random, write, tmp_path):
    head, *tests = (ASSIGNMENTS / "ben-or" / "assignment.toml").read_text().split("[[test]]")
    tests = sized(short=[test for test in tests if "randomised" in test], full=tests)
    (tmp_path / "a.toml").write_text("[[test]]".join([head, *tests]))
    source = (ASSIGNMENTS / "ben-or" / "right" / "two-phases.py").read_text()
    file = write(source.replace("self.choose([0, 1])", coin))
    text = quorate("grade", tmp_path / "a.toml", file).stdout
    assert re.search(r"protocol +(\d+) / \1\n" if is_random else "not randomised", text), text


def test_a_choose_of_the_solution_is_no_coin(write, tmp_path):
    head, *tests = (ASSIGNMENTS / "ben-or" / "assignment.toml").read_text().split("[[test]]")
    tests = [test.replace("2000", "200") for test in tests if "randomised" in test]
    (tmp_path / "a.toml").write_text("[[test]]".join([head, *tests]))
    source = (ASSIGNMENTS / "ben-or" / "right" / "two-phases.py").read_text()
    file = write(f"{source}\n    def choose(self, options):\n        return options[-1]\n")
    assert "not randomised" in quorate("grade", tmp_path / "a.toml", file).stdout


RULES = """
import abc
import quorate as q

FURTHER = 0

class Account:
    def apply(self):
        return super().__repr__() and True

class Rules(q.Protocol, abc.ABC):
    problem, faults = None, "none"
    CAPACITY = 1
    _inside = False

    def enter(self):
        self.account = Account()
        self._inside = self.account.apply()

    @staticmethod
    def invariant_mutex(processes):
        assert sum(p._inside for p in processes) <= processes[0].CAPACITY + FURTHER

class Homework(Rules):
    @abc.abstractmethod
    def on_input(self): ...
"""


@pytest.mark.parametrize(
    ("body", "text"),
    [
        ("def on_input(self): self.me == 0 and self.enter()", "1 / 1"),
        ("def on_input(self): self.me or self.enter()\n    def apply(self): pass", "1 / 1"),
        ("def on_input(self): self.me or self.enter()\n    def __repr__(self): return ''", "1 / 1"),
        ("def on_input(self): self.enter()\n    CAPACITY = 2", "CAPACITY belongs to"),
        ("def on_input(self): self.CAPACITY = 2; self.enter()", "CAPACITY belongs to"),
        ("def on_input(self): self.enter()\nimport rules\nrules.FURTHER = 1", "0 / 1"),
        ("def start(self): pass", "lacks a method"),
        ("def on_input(self): self.enter()", "violated: mutex"),
        ("def on_input(self): self.enter()\n    def enter(self): pass", "enter belongs to"),
        ("def on_input(self): self._inside = False", "_inside belongs to"),
    ],
)
def test_the_properties_may_inherit_their_rules(body, text, write, tmp_path):
    (tmp_path / "given").mkdir()
    (tmp_path / "given" / "rules.py").write_text(RULES)
    assignment = tmp_path / "given" / "a.toml"
    assignment.write_text(
        'properties = "rules.py:Homework"\nmodel = "messages"\nfaults = "none"\n'
        '[[test]]\nname = "two"\npoints = 1\nn = 2\nf = 0\n'
    )
    file = write(f"from rules import Homework\nclass Solution(Homework):\n    {body}\n")
    result = quorate("grade", assignment, file)
    assert text in result.stdout, result


def receiving(statement):
    return RIGHT.read_text().replace("for values in", f"{statement}\n        for values in")


MISBEHAVING = {
    "zero": (RIGHT.read_text().replace("min(self.seen)", "0"), "violated: validity-all"),
    "loop": (receiving("while True: pass"), "does not return"),
    "surrogate": (receiving("raise ValueError('\\ud800')"), "violated: no-exception"),
    "exit": (receiving("raise SystemExit(0)"), "violated: no-exception"),
    "exit-at-import": ("import os; os._exit(0)", "has ended the process"),
    "input": ("input()", "EOFError"),
    "syntax": ("class", "SyntaxError"),
    "own-lies": (RIGHT.read_text() + "    def lies(self, round, to): return []", "may not choose"),
}
MISBEHAVING |= sized(short={}, full={"loop-at-import": ("while True: pass", "out of time")})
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


def test_a_solution_that_never_finishes_loading_is_out_of_time(write, tmp_path):
    assignment = tmp_path / "assignment.toml"
    assignment.write_text(FLOOD_SET.read_text().replace("seconds = 20", "seconds = 1"))
    grade = q.grade(assignment, write("while True: pass"))
    assert grade.points == 0 and grade.first_failure.report.startswith("out of time")


def test_a_refusal_is_a_number_of_points_only_for_gradescope(write, tmp_path):
    file = write("import random\n" + receiving("random.random()"))
    text = quorate("grade", FLOOD_SET, file, "--out", tmp_path).stdout
    assert re.search(r"protocol +refused  refused: protocol.py:\d+", text) and "0 / " not in text
    (row,) = csv.DictReader((tmp_path / "grades.csv").read_text().splitlines())
    assert row["points"] == row["three values"] == "refused"
    (row,) = json.loads((tmp_path / "grades.json").read_text())["solutions"]
    assert all(it["refused"] and it["points"] is None for it in [row, *row["tests"]])
    row = json.loads((tmp_path / "students" / "protocol.results.json").read_text())
    for part in [row, *row["tests"]]:
        assert "refused" in part["output"] and "by hand" in part["output"] and part["score"] == 0


def test_a_list_made_of_a_set_is_a_right_message(write):
    source = """
        import quorate as q


        class Flood(q.Rounds):
            def rounds(self):
                return self.f + 1

            def start(self, value):
                self.known = {value}

            def send(self, round):
                return list(self.known)

            def receive(self, round, inbox):
                before = len(self.known)
                for values in inbox.values():
                    self.known |= set(values)
                if round == self.last:
                    self.decide(min(self.known))
    """
    assert q.grade(FLOOD_SET, write(source)).points == 10


@pytest.mark.parametrize(
    ("old", "new", "text"),
    [
        ("properties import", "quorate import Protocol as", "a subclass of MutualExclusion"),
        ("def release", "def unlock", "Lock lacks a method. Write def release(self)."),
        ("def start", "def client_asks", "client_asks belongs to MutualExclusion"),
        ("def start", "def leads_to_entry", "leads_to_entry belongs to"),
        ("def start", "max_requests = 0\n    def start", "max_requests belongs to"),
        ('"""Sets the attributes."""', "self._client_requests = 9", "_client_requests belongs to"),
        (
            '"""Sets the attributes."""',
            "setattr(self, '_client_requests', 9)",
            "_client_requests b",
        ),
        ('"""Sets the attributes."""', "vars(self)['_client_requests'] = 9", "belongs to"),
        ("def start", "def output(self, _): pass\n    def start", "relies on output"),
        ("def start", "def __setattr__(self, *_): pass\n    def start", "relies on __setattr__"),
        ("def start", "server = q.role(q.Protocol)\n    def start", "may not add processes"),
        ("def start", "promises = ['mutex']\n    def start", "violated: entry"),
    ],
)
def test_a_solution_must_extend_the_properties_and_leave_them_alone(old, new, text, write):
    source = (MUTEX.parent / "skeleton.py").read_text().replace(old, new)
    tests = list(results(read_assignment(MUTEX), str(write(f"import quorate as q\n{source}"))))
    assert len(tests) == 5 and all(text in it["report"] and "refused" not in it for it in tests)


@pytest.mark.parametrize(
    ("old", "new", "text"),
    [
        ('"properties.py"', '"missing.py"', "cannot be read"),
        ("seconds =", 'problem = "consensus"\nseconds =', "either problem or properties"),
        ('"messages"', '"rounds"', "the other model"),
        ('"entry"', '"enters"', "no requirement"),
        ("{ max_requests", "{ requests", "requests"),
        ("import quorate", "import", "SyntaxError"),
        ("leads_to_entry(self)", "leads_to_entry(it)", "takes self"),
        ("invariant_no_starvation", "invarient_no_starvation", "Did you mean"),
    ],
)
def test_a_mistake_in_the_properties_is_not_held_against_students(old, new, text, tmp_path):
    for name in ("assignment.toml", "properties.py"):
        (tmp_path / name).write_text((MUTEX.parent / name).read_text().replace(old, new))
    with pytest.raises(q.FileError, match=text):
        q.grade(tmp_path / "assignment.toml", MUTEX.parent / "skeleton.py")


def test_a_solution_cannot_change_what_is_required(write):
    source = solution_file("flood-set/wrong/f-rounds").read_text()
    weakened = write(source + "    faults, promises, problem = 'none', ['termination'], None")
    assert q.grade(FLOOD_SET, weakened).points == 0


@pytest.mark.parametrize(
    ("old", "new", "text"),
    [
        ("seconds", "second", "did you mean seconds"),
        ("points = 3", "", "needs a name, points"),
        ("values = 3", "vaules = 3", "vaules"),
        ("values = 3", 'budget = "5s"', "depend on the load"),
        ("values = 3", "randomised = true", "sweep"),
        ("f = 1", "f = 3", "f must be below n"),
        ('"termination"', '"terminates"', "no requirement"),
    ],
)
def test_a_mistake_in_the_assignment_is_not_held_against_students(old, new, text, tmp_path):
    (tmp_path / "a.toml").write_text(FLOOD_SET.read_text().replace(old, new))
    with pytest.raises(q.FileError, match=text):
        q.grade(tmp_path / "a.toml", RIGHT)
