"""Runs the programs of the guide, the docstrings and the notebooks."""

import doctest
import re
import runpy
import shlex

import nbclient
import nbformat
import pytest
from conftest import ROOT, cases, python_blocks, quorate

import quorate as q

GUIDE = ROOT / "docs/reference/python-classes.md"
BLOCKS = python_blocks(ROOT / "docs/reference/classic-algorithms.md")
#: The examples of docs/reference/classic-algorithms.md, by the class that each checks first.
EXAMPLES = {re.findall(r"check.(\w+)", block)[0]: block for block in BLOCKS}
assert len(EXAMPLES) == len(BLOCKS)


@pytest.mark.parametrize("page", [GUIDE, ROOT / "python" / "README.md"], ids=lambda it: it.name)
def test_the_programs_of_a_page_run(page):
    blocks = python_blocks(page)
    assert blocks
    exec(compile("\n".join(blocks), page.name, "exec"), {"__name__": "page"})


@pytest.mark.parametrize("name", cases(EXAMPLES, slow=["CasPaxos", "Safra"]))
def test_a_short_example_is_proved_and_its_flaw_is_found_without_options(name):
    example = EXAMPLES[name]
    assert len(example.splitlines()) < 45 and re.search(r"check\(\w+\)\.violated", example)
    exec(compile(example, "classic-algorithms.md", "exec"), {"__name__": "page", "q": q})


def test_the_guide_to_designs_runs_and_prints_what_it_shows(tmp_path):
    page = ROOT / "docs/tutorials/check-a-design.md"
    (tmp_path / "counter.py").write_text(python_blocks(page)[0])
    [shown] = re.findall(
        r"^\$ quorate check counter.py\n(.*?)^```", page.read_text("utf-8"), re.S | re.M
    )
    printed = quorate("check", "counter.py", cwd=tmp_path).stdout
    assert all(part in printed for part in shown.split("...\n")), printed


@pytest.mark.parametrize(
    "page",
    [
        "tutorials/check-a-design.md",
        "reference/python-roles.md",
        "reference/python-services.md",
        "reference/python-waiting.md",
    ],
)
def test_the_designs_of_a_page_run(page, tmp_path):
    # A handler that waits needs its source.
    (tmp_path / "page.py").write_text("\n".join(python_blocks(ROOT / "docs" / page)))
    runpy.run_path(str(tmp_path / "page.py"))


def test_the_commands_of_the_guide_print_what_it_shows(tmp_path):
    (tmp_path / "flood.py").write_text(python_blocks(GUIDE)[0])
    steps = re.findall(r"^\$ quorate (.*)\n(.*)", GUIDE.read_text(encoding="utf-8"), re.M)
    assert steps
    for command, expected in steps:
        assert quorate(*shlex.split(command), cwd=tmp_path).stdout.splitlines()[0] == expected


def test_the_assignment_of_the_guide_is_graded(tmp_path):
    assignment = re.search(r"```toml\n(.*?)```", GUIDE.read_text(encoding="utf-8"), re.S)[1]
    (tmp_path / "assignment.toml").write_text(assignment)
    (tmp_path / "flood.py").write_text(python_blocks(GUIDE)[0])
    assert q.grade(tmp_path / "assignment.toml", tmp_path / "flood.py").points == 4


@pytest.mark.parametrize(
    "module", [q, q._instants, q._values, q._questions, q.services], ids=lambda it: it.__name__
)
def test_docstrings(module):
    failed, attempted = doctest.testmod(module)
    assert attempted and not failed


@pytest.mark.parametrize("name", ["flood-set", "phase-king", "paxos"])
def test_a_notebook_runs_and_shows_a_picture_and_its_steps(name, tmp_path):
    notebook = nbformat.read(ROOT / "examples" / "notebooks" / f"{name}.ipynb", as_version=4)
    nbclient.execute(notebook, cwd=str(tmp_path))
    outputs = [output for cell in notebook.cells for output in cell.get("outputs", [])]
    pages = "".join(output.get("data", {}).get("text/html", "") for output in outputs)
    assert "proved" in pages and "data:image/svg+xml" in pages and "<iframe" in pages
