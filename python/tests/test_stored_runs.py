"""Saved runs of Python classes open, name the code that they run, and destroy nothing."""

import json
import shutil

import pytest
from conftest import ROOT, quorate

import quorate as q
from quorate._check.loading import load

CASES = ROOT / "python" / "tests" / "cases"


@pytest.fixture
def folder(tmp_path):
    for name in ("stored", "files"):
        shutil.copytree(CASES / name, tmp_path, dirs_exist_ok=True)
    return tmp_path


@pytest.mark.parametrize(
    ("command", "file", "code", "verdict"),
    [
        ("replay", "python-cycle.jsonl", 0, "violated: done"),
        ("run", "python-cycle.toml", 12, "violated: done"),
        ("replay", "python-clocks.jsonl", 0, "violated: reads-are-fresh"),
    ],
)
def test_a_stored_run_keeps_its_verdict(folder, command, file, code, verdict):
    done = quorate(command, file, "-q", cwd=folder)

    assert (done.returncode, done.stdout[: len(verdict)]) == (code, verdict), done.stderr
    assert f"which {file} names" in done.stderr


def test_a_scenario_names_its_python_file_before_that_runs(folder):
    printed = quorate("run", "names_a_file.toml", "-q", cwd=folder).stderr
    assert printed.splitlines()[:2] == [
        "quorate: running the Python code in marker.py, which names_a_file.toml names",
        "this file has run",
    ]


def test_a_file_that_the_user_names_is_not_announced(folder):
    assert quorate("replay", "python-cycle.jsonl", "for_ever.py", cwd=folder).stderr == ""


@pytest.mark.parametrize(
    ("code", "why"),
    [
        (None, "for_ever.py"),
        ("raise ImportError('no module named gone')", "no module named gone"),
        ("changed", "and now has"),
    ],
)
def test_a_trace_is_drawn_whatever_has_become_of_its_class(folder, code, why):
    file = folder / "for_ever.py"
    if code is None:
        file.unlink()
    else:
        file.write_text(
            file.read_text().replace("is_done", "is_over") if code == "changed" else code
        )

    done = quorate("replay", "python-cycle.jsonl", "--svg", "run.svg", cwd=folder)

    assert done.returncode == 3
    assert done.stdout.startswith("The run as it was saved")
    assert "the run could not be repeated" in done.stderr and why in done.stderr
    assert "<svg" in (folder / "run.svg").read_text()


def test_the_function_draws_a_trace_that_it_cannot_repeat(tmp_path):
    trace = ROOT / "crates/front/cli/tests/stored/e10b095d/paxos.jsonl"
    with pytest.raises(q.FileError, match="(?s)could not be repeated.*The run as it was saved"):
        q.replay("paxos", trace, svg=tmp_path / "run.svg")
    assert "<svg" in (tmp_path / "run.svg").read_text()


def test_itf_has_the_loop_of_a_counterexample_to_liveness(folder):
    quorate("replay", "python-cycle.jsonl", "--trace", "run.itf.json", cwd=folder)
    itf = json.loads((folder / "run.itf.json").read_text())
    header = json.loads((folder / "python-cycle.jsonl").read_text().splitlines()[0])

    times = [int(state["time"]["#bigint"]) for state in itf["states"]]
    assert times[itf["loop"] - 1] < header["time"]["plan"]["cycle_start"] <= times[itf["loop"]]


def test_a_picture_does_not_replace_its_design(folder):
    file = folder / "counter.py"
    code = file.read_text()

    assert quorate("check", "counter.py", "--svg", "counter.py", cwd=folder).returncode == 2
    with pytest.raises(q.QuestionError, match="names a program"):
        q.check(load(str(file), None), svg=file)
    assert file.read_text() == code


def test_the_message_of_an_assertion_stays_text():
    printed = quorate("check", "escape.py", cwd=CASES / "grading").stdout
    assert "[31mred" in printed and "\x1b" not in printed


def test_the_budget_ends_the_loading_of_a_file(tmp_path):
    (tmp_path / "slow.py").write_text("import time\ntime.sleep(3600)\n")
    done = quorate("check", "slow.py", "--budget", "10ms", cwd=tmp_path)
    assert done.returncode == 20 and "--budget" in done.stderr


def test_the_budget_ends_a_run_of_the_function():
    with pytest.raises(q.Error, match="the time was up"):
        q.run("flood-set", 60_000, 59_000, budget="10ms")
