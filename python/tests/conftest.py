"""Helpers for the tests, which run against the installed package."""

import os
import re
import subprocess
import sys
import tempfile
import textwrap
from pathlib import Path

import pytest
from wrong_solutions import write_wrong_solutions

from quorate._check.loading import load

ROOT = Path(__file__).resolve().parents[2]
ASSIGNMENTS = ROOT / "python" / "assignments"
BIN = Path(sys.executable).parent
QUORATE = str(BIN / "quorate")
#: The wrong solutions are written here.
_WRITTEN = tempfile.TemporaryDirectory()

# The tests get no Rust on their PATH.
os.environ["PATH"] = f"{BIN}:/usr/bin:/bin"
# Whether a command prints interim verdicts depends on the speed of the machine.
os.environ["QUORATE_PROGRESS"] = "off"


def _soak_seed():
    """Returns the first seed of the tests at full size, or `None` for their short forms."""
    text = os.environ.get("SOAK_SEED")
    if text is not None and not (text.isdecimal() and int(text) < 2**31):
        raise pytest.UsageError(f"SOAK_SEED must be a whole number below 2^31, not {text!r}")
    return None if text is None else int(text)


def sized(*, short, full):
    """Returns `full` if SOAK_SEED is set, and otherwise `short`."""
    return short if _soak_seed() is None else full


def seeds(*, short, full):
    """Returns `full` seeds from SOAK_SEED on if that is set, and otherwise `short` from 0 on."""
    first = _soak_seed() or 0
    return range(first, first + sized(short=short, full=full))


def cases(names, *, slow):
    """Returns the parameters of a test, of which the `slow` ones run at full size only."""
    assert set(slow) < set(names)
    return [pytest.param(name, marks=[pytest.mark.full_size] * (name in slow)) for name in names]


def rows(table, *, slow):
    """Does what `cases` does for rows of several parameters. The first one names the row."""
    assert set(slow) < {row[0] for row in table}
    return [
        pytest.param(*row, id=row[0], marks=[pytest.mark.full_size] * (row[0] in slow))
        for row in table
    ]


def pytest_report_header():
    return sized(short="short forms", full=f"full size, SOAK_SEED={_soak_seed()}")


def pytest_collection_modifyitems(config, items):
    listed = set(Path(__file__).with_name("slow.txt").read_text(encoding="utf-8").splitlines())
    slow = [
        item
        for item in items
        if item.get_closest_marker("full_size") or f"{item.path.name}::{item.name}" in listed
    ]
    left_out = sized(short=slow, full=[])
    config.hook.pytest_deselected(items=left_out)
    items[:] = [item for item in items if item not in left_out]


@pytest.hookimpl(wrapper=True)
def pytest_runtest_makereport():
    """A skipped test fails, so that a run that passes has run all its tests."""
    report = yield
    if report.skipped:
        report.outcome, report.longrepr = "failed", f"The test was skipped: {report.longrepr}"
    return report


def quorate(*arguments, **options):
    """Runs the command `quorate`."""
    command = [QUORATE, *map(str, arguments)]
    return subprocess.run(command, capture_output=True, text=True, check=False, **options)


def solution_file(name):
    """Returns the file of a solution, such as "paxos/right/tuples" or "paxos/wrong/half"."""
    assignment, kind, _ = name.split("/")
    if kind == "right":
        return ASSIGNMENTS / f"{name}.py"
    file = Path(_WRITTEN.name, f"{name}.py")
    if not file.parent.exists():
        write_wrong_solutions(ASSIGNMENTS / assignment, file.parent)
    return file


def solution(name):
    return load(str(solution_file(name)), None)


def python_blocks(path):
    return re.findall(r"^```python\n(.*?)^```", path.read_text(encoding="utf-8"), re.S | re.M)


@pytest.fixture
def write(tmp_path):
    """Writes a program that has imported the package as q, and returns its path."""

    def write(source, name="protocol.py"):
        path = tmp_path / name
        path.write_text("import quorate as q\n" + textwrap.dedent(source))
        return path

    return write
