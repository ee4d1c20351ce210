"""Helpers for the tests, which run against the installed package."""

import re
import subprocess
import sys
import tempfile
import textwrap
from pathlib import Path

import pytest
from wrong_solutions import write_wrong_solutions

from quorate._loading import load

ROOT = Path(__file__).resolve().parents[2]
ASSIGNMENTS = ROOT / "python" / "assignments"
QUORATE = str(Path(sys.executable).with_name("quorate"))
#: The wrong solutions are written here.
_WRITTEN = tempfile.TemporaryDirectory()


def quorate(*arguments, cwd=None):
    """Runs the command `quorate`."""
    command = [QUORATE, *map(str, arguments)]
    return subprocess.run(command, capture_output=True, text=True, cwd=cwd, check=False)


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
