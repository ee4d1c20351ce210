"""Helpers for the tests, which run against the installed package."""

import re
import subprocess
import sys
import textwrap
from pathlib import Path

import pytest

from quorate._loading import load

ROOT = Path(__file__).resolve().parents[2]
ASSIGNMENTS = ROOT / "python" / "assignments"
QUORATE = str(Path(sys.executable).with_name("quorate"))


def quorate(*arguments, cwd=None):
    """Runs the command `quorate`."""
    command = [QUORATE, *map(str, arguments)]
    return subprocess.run(command, capture_output=True, text=True, cwd=cwd, check=False)


def solution(name):
    """Loads a solution of an assignment, such as "paxos/right/tuples"."""
    return load(str(ASSIGNMENTS / f"{name}.py"), None)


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
