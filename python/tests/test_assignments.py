"""The assignments give the right points to their right, wrong and mutated solutions."""

import json
import random
import re
import subprocess
import sys

import pytest
from conftest import ASSIGNMENTS, ROOT, cases, quorate, seeds, sized, solution_file
from wrong_solutions import wrong_solutions

import quorate as q
from quorate._grading.assignment import read_assignment
from quorate._grading.grader import results

NAMES = sorted(file.parent.name for file in ASSIGNMENTS.glob("*/assignment.toml"))
RIGHT = [
    f"{name}/right/{file.stem}"
    for name in NAMES
    for file in sorted(ASSIGNMENTS.glob(f"{name}/right/*.py"))
]
#: The failure that grading must report for each wrong solution.
WRONG = {
    f"{name}/wrong/{mistake}": wrong.failure
    for name in NAMES
    for mistake, wrong in wrong_solutions(ASSIGNMENTS / name).items()
}
SLOW_RIGHT = [
    "ben-or/right/two-phases",
    "mutual-exclusion/right/ricart-agrawala",
    "mutual-exclusion/right/token-ring",
    "paxos/right/phases",
    "paxos/right/tuples",
    "phase-king/right/counter",
    "raft-election/right/roles",
    "raft-for-all-sizes/right/forwarding",
]
SLOW_WRONG = [
    "ben-or/wrong/decides-on-two",
    "paxos/wrong/accept-keeps-promise",
    "paxos/wrong/forgets-accepted",
    "paxos/wrong/half",
    "paxos/wrong/keeps-acks",
    "paxos/wrong/keeps-promises",
    "paxos/wrong/one-ballot-variable",
    "paxos/wrong/stale-ack",
    "paxos-for-all-sizes/wrong/a-third",
    "raft-election/wrong/counts-copies",
    "raft-election/wrong/deposed-by-heartbeat",
    "raft-election/wrong/deposed-by-refusal",
    "raft-election/wrong/deposed-ignores-timer",
    "raft-election/wrong/deposed-only-waits",
    "raft-election/wrong/deposed-waits-an-hour",
    "raft-for-all-sizes/wrong/compares-lengths",
    "raft-for-all-sizes/wrong/votes-for-any-log",
]


def assignment_of(name):
    return ASSIGNMENTS / name.partition("/")[0] / "assignment.toml"


def script(name, *arguments):
    command = [sys.executable, ROOT / "python" / "tests" / name, *map(str, arguments)]
    return subprocess.run(command, capture_output=True, text=True, check=False)


@pytest.mark.parametrize("name", NAMES)
def test_a_skeleton_runs_and_gets_no_points(name):
    grade = q.grade(assignment_of(name), ASSIGNMENTS / name / "skeleton.py")
    assert grade.points == 0 and grade.first_failure.report.startswith("violated")


@pytest.mark.parametrize("name", cases(RIGHT, slow=SLOW_RIGHT))
def test_a_right_solution_gets_all_points(name):
    grade = q.grade(assignment_of(name), solution_file(name))
    assert grade.points == grade.max_points, grade.first_failure.report


def results_up_to_the_failure(assignment, file):
    """Makes the tests in this process, each only when its result is read."""
    return results(read_assignment(assignment), str(file))


def results_of_the_command(assignment, file):
    table = json.loads(quorate("grade", assignment, file, "--format", "json").stdout)
    return table["solutions"][0]["tests"]


@pytest.mark.parametrize("name", cases(WRONG, slow=SLOW_WRONG))
def test_a_wrong_solution_fails_as_its_table_says(name):
    grade = sized(short=results_up_to_the_failure, full=results_of_the_command)
    tests = grade(assignment_of(name), solution_file(name))
    _, violated, what = WRONG[name].rpartition("violated: ")
    expected = rf"^(  violated +|violated: )([\w-]+, )*{what}\b" if violated else f"^{what}"
    assert any(re.search(expected, test.get("report", ""), re.M) for test in tests)


@pytest.mark.parametrize(
    ("old", "error"), [("two", ""), ("three", "occurs 0 times"), ("one", "occurs 2 times")]
)
def test_a_text_is_replaced_only_if_it_occurs_once(old, error, tmp_path):
    (tmp_path / "right").mkdir()
    (tmp_path / "right" / "sum.py").write_text('"""Adds one and two."""\none + one + two\n')
    (tmp_path / "wrong.toml").write_text(f"""
        [less]
        base = "right/sum"
        mistake = "The sum is too small."
        failure = "violated: agreement"
        replace = [{{ old = "{old}", new = "zero" }}]
    """)
    result, file = (
        script("wrong_solutions.py", tmp_path, tmp_path / "out"),
        tmp_path / "out/less.py",
    )
    if error:
        assert result.returncode == 1 and error in result.stderr and not file.exists()
    else:
        assert file.read_text().endswith('"""\none + one + zero\n')


@pytest.mark.full_size
@pytest.mark.parametrize("seed", seeds(short=0, full=8))
@pytest.mark.parametrize("name", NAMES)
def test_no_mutant_with_all_points_breaks_in_longer_checks(name, seed):
    """The seed draws one of the 100 mutants of which docs/how-to/grade-homework.md says this."""
    skipped = random.Random(seed).randrange(100)
    result = script("mutants.py", ASSIGNMENTS / name, "--skip", skipped, "--count", 1)
    assert result.returncode == 0 and ": 1 mutants" in result.stdout, result.stdout


def test_mutants_show_the_gap_of_a_weak_assignment(tmp_path):
    (tmp_path / "right").mkdir()
    (tmp_path / "right" / "sets.py").write_text(solution_file("flood-set/right/sets").read_text())
    test = '[[test]]\nname = "two"\npoints = 1\nn = 2\nf = 1'
    (tmp_path / "assignment.toml").write_text(f'model = "rounds"\n{test}')
    result = script("mutants.py", tmp_path, "--count", 15)
    assert result.returncode == 1 and "gap: sets.py" in result.stdout
