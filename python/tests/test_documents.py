"""Runs the programs of the reference, the docstrings and the notebooks."""

import doctest
import re
import runpy

import nbclient
import nbformat
import pytest
from conftest import ROOT, cases, python_blocks

import quorate as q

GUIDE = ROOT / "docs/reference/python-classes.md"
BLOCKS = python_blocks(ROOT / "docs/reference/classic-algorithms.md")
#: The examples of docs/reference/classic-algorithms.md, by the class that each checks first.
EXAMPLES = {re.findall(r"check.(\w+)", block)[0]: block for block in BLOCKS}
assert len(EXAMPLES) == len(BLOCKS)


def run_as_file(program, folder, **names):
    """Runs a program as a reader would, because there is no proof without its source."""
    file = folder / "page.py"
    file.write_text(program, encoding="utf-8")
    runpy.run_path(str(file), names, run_name="page")


@pytest.mark.parametrize("page", [GUIDE, ROOT / "python" / "README.md"], ids=lambda it: it.name)
def test_the_programs_of_a_page_run(page, tmp_path):
    blocks = python_blocks(page)
    assert blocks
    run_as_file("\n".join(blocks), tmp_path)


@pytest.mark.parametrize("name", cases(EXAMPLES, slow=["CasPaxos", "Safra"]))
def test_a_short_example_is_proved_and_its_flaw_is_found_without_options(name, tmp_path):
    example = EXAMPLES[name]
    assert len(example.splitlines()) < 45 and re.search(r"check\(\w+\)\.violated", example)
    run_as_file(example, tmp_path, q=q)


@pytest.mark.parametrize(
    "module",
    [q, q._api.instants, q._api.values, q._check.questions, q.services],
    ids=lambda documented: documented.__name__,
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
