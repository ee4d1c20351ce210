"""Points depend on CPU time, and never on the load of the machine."""

import json
import os
import re
import signal
import subprocess
import time
from pathlib import Path

import pytest
from conftest import QUORATE, sized

import quorate as q
from quorate._grading import grader
from quorate._grading.assignment import read_assignment

CASES = Path(__file__).parent / "cases" / "grading"
ONE_SECOND = CASES / "one-second.toml"
RIGHT = (CASES / "flood.py").read_text()

IGNORES_SIGNALS = """
    import signal
    signal.signal(signal.SIGPROF, signal.SIG_IGN)
    signal.signal(signal.SIGXCPU, signal.SIG_IGN)
    while True: pass
"""


def on_one_core(*arguments):
    core = str(min(os.sched_getaffinity(0)))
    command = ["taskset", "-c", core, QUORATE, "grade", *map(str, arguments)]
    return subprocess.run(command, capture_output=True, text=True, check=True).stdout


@pytest.mark.parametrize(
    ("assignment", "solution", "copies"),
    sized(
        short=[("one-second.toml", "flood.py", 6)],
        full=[("one-second.toml", "flood.py", 32), ("load.toml", "solution.py", 10)],
    ),
)
def test_many_jobs_on_one_core_get_their_points(assignment, solution, copies, tmp_path):
    # The tests run with a build that is not optimised, in which the sweep needs more CPU time.
    file = tmp_path / assignment
    file.write_text((CASES / assignment).read_text().replace("seconds = 2", "seconds = 8"))
    table = on_one_core(file, *[CASES / solution] * copies, "--jobs", copies, "--format", "json")
    assert [row["points"] for row in json.loads(table)["solutions"]] == [4] * copies


def test_the_default_of_jobs_is_the_number_of_usable_cores():
    assert re.search(r"usable\s+core,\s+here\s+1\]", on_one_core("--help"))


def test_time_in_which_a_worker_cannot_run_costs_no_points(write, tmp_path):
    # Only a solution that is not confined can stop itself, and so at a known point.
    stops = (
        "import os, signal\nos.mkdir(f'pid-{os.getpid()}')\nsignal.raise_signal(signal.SIGSTOP)\n"
    )
    command = [QUORATE, "grade", ONE_SECOND, write(stops + RIGHT), "--unconfined"]
    environment = {**os.environ, "TMPDIR": str(tmp_path)}

    with subprocess.Popen(command, env=environment, stdout=subprocess.PIPE, text=True) as grader:
        while not (marks := list(tmp_path.glob("*/work/pid-*"))):
            assert grader.poll() is None
            time.sleep(0.01)
        worker = int(marks[0].name.removeprefix("pid-"))
        while ") T " not in Path(f"/proc/{worker}/stat").read_text():
            time.sleep(0.01)
        time.sleep(sized(short=1.3, full=12))
        os.kill(worker, signal.SIGCONT)
        assert "4 / 4" in grader.stdout.read()


@pytest.mark.parametrize(
    ("source", "reason"),
    [
        ("import time; time.sleep(600)", "has slept or been blocked for 0.5 s"),
        ("import os; os.read(os.pipe()[0], 1)", "has slept or been blocked for 0.5 s"),
        (RIGHT.replace("return self.seen", "while True: pass"), "does not return within 0.25 s"),
        (IGNORES_SIGNALS, "has used its 0.5 s"),
    ],
    ids=["sleeps", "blocks", "loops", "ignores-the-limit"],
)
def test_a_solution_that_does_not_end_is_told_why(source, reason, write, tmp_path):
    assignment = tmp_path / "assignment.toml"
    assignment.write_text(ONE_SECOND.read_text().replace("seconds = 1", "seconds = 0.5"))
    grade = q.grade(assignment, write(source))
    assert grade.points == 0 and reason in grade.first_failure.report


def test_a_worker_that_is_killed_gets_no_score(write):
    grade = q.grade(ONE_SECOND, write("import os; os.kill(os.getpid(), 9)"))
    assert grade.points is None and "was killed" in grade.first_failure.report


def test_a_check_that_meets_a_limit_on_real_time_gets_no_score():
    """The engines end a search after ten minutes. A budget stands in for that limit."""

    assignment = read_assignment(ONE_SECOND)
    assignment.tests[0].options.update(n=7, f=5, budget="1ms")
    [result] = grader.results(assignment, str(CASES / "flood.py"))
    assert result["refused"] and "less busy" in result["report"]
