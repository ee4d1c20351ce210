"""Follows the pages of the book that use Python, and checks their types and the reference.

`UPDATE_GOLDEN=1` rewrites the outputs and the reference. Read the difference, because the prose
around an output may no longer be true.
"""

import os
import runpy
import shutil
import subprocess
import sys

import book
import pytest
from conftest import ROOT, cases

DOCS = ROOT / "docs"
IS_UPDATE = "UPDATE_GOLDEN" in os.environ

PAGES = [
    "../README.md",
    "tutorials/check-a-design.md",
    "tutorials/check-a-history.md",
    "tutorials/check-a-library.md",
    "tutorials/explore-paxos.md",
    "tutorials/prove-raft.md",
    "tutorials/python-protocol.md",
    "how-to/asyncio.md",
    "how-to/byzantine-faults.md",
    "how-to/ci.md",
    "how-to/debug-a-handler.md",
    "how-to/grade-homework.md",
    "how-to/invariants.md",
    "how-to/leases.md",
    "how-to/liveness.md",
    "how-to/message-loss.md",
    "how-to/partitions.md",
    "how-to/read-a-counterexample.md",
    "how-to/restarts.md",
    "how-to/slow-checks.md",
    "how-to/timeouts.md",
    "reference/python-clocks.md",
    "reference/python-services.md",
    "reference/python-waiting.md",
]

#: The examples of these pages are run by test_documents.py, and only their types are checked here.
RUN_ELSEWHERE = ["reference/classic-algorithms.md", "reference/python-classes.md"]


def expect_text(path, text):
    if IS_UPDATE:
        path.write_text(text, "utf-8")
    assert path.read_text("utf-8") == text, (
        f"{path.name} differs; if it should, set UPDATE_GOLDEN=1"
    )


@pytest.mark.parametrize("page", cases(PAGES, slow=["tutorials/prove-raft.md"]))
def test_a_page_does_what_it_shows(page, tmp_path):
    expect_text(DOCS / page, book.follow(DOCS / page, tmp_path))


def test_the_page_on_asyncio_shows_the_files_of_the_examples(tmp_path):
    book.save_programs(DOCS / "how-to/asyncio.md", tmp_path)
    for name in ("checkout.py", "test_checkout.py"):
        example = (ROOT / "python" / "examples" / name).read_text("utf-8")
        assert (tmp_path / name).read_text("utf-8") == example


def test_a_wrong_output_is_noticed_and_corrected(tmp_path):
    page = tmp_path / "page.md"
    page.write_text("```console\n$ seq 101 105\n101\n...\n104\n1055\n```\n")
    assert book.follow(page, tmp_path) == "```console\n$ seq 101 105\n101\n...\n104\n105\n```\n"


def test_the_examples_pass_mypy(tmp_path):
    # Two pages import files that `quorate new` writes.
    shutil.copy(ROOT / "crates/front/commands/templates/design.py", tmp_path)
    shutil.copy(ROOT / "examples/libraries/python/quorate_node.py", tmp_path)
    owners = {}
    # README has the same example as the first tutorial.
    for page in PAGES[1:] + RUN_ELSEWHERE:
        folder = tmp_path / "pages" / page
        folder.mkdir(parents=True)
        book.save_programs(DOCS / page, folder)
        for file in folder.iterdir():
            assert owners.setdefault(file.name, page) == page, f"two pages have {file.name}"
            shutil.copy(file, tmp_path)

    command = [sys.executable, "-m", "mypy", "--check-untyped-defs", "--follow-imports=silent"]
    done = subprocess.run([*command, *owners], capture_output=True, text=True, cwd=tmp_path)
    assert done.returncode == 0, done.stdout


def test_the_reference_has_the_present_docstrings():
    for path, text in runpy.run_path(str(ROOT / "python" / "reference.py"))["pages"]().items():
        expect_text(path, text)
