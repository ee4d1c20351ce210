"""A class in a cell of IPython gets the answer that it would get in a file, or no proof."""

import json
import subprocess
import sys

import pytest

#: Runs cells in a process of its own, because IPython changes the interpreter for good.
SHELL = """
import json, sys
from IPython.core.interactiveshell import InteractiveShell
from traitlets.config import Config

shell = InteractiveShell.instance(config=Config(HistoryManager={"enabled": False}))
answers = {}
for name, cell in json.load(sys.stdin).items():
    ran = shell.run_cell(cell, store_history=True)
    answers[name] = str(ran.error_in_exec or ran.result)
print("\\n" + json.dumps(answers))
"""

NODE = """
import math
import quorate as q

class Node(q.Protocol, n=2, f=0):
    x = 0

    async def on_input(self):
        await q.sleep(1)
        self.x += math.floor(1.5) + await self.more()

    async def more(self):
        return 0

    @staticmethod
    def invariant_small(processes):
        assert all(p.x < 2 for p in processes)

q.check(Node)
"""
GENERATOR = NODE.replace("assert all(", "assert (")

CELLS = {
    "plain": NODE,
    "generator": GENERATOR,
    "timed": "%%time" + GENERATOR,
    "timed and wrong": "%%time" + NODE.replace("< 2", "< 1"),
    "traceback": "q.check(Node, nn=3)",
    "after a traceback": NODE.replace("< 2", "< 3"),
    "timed check": "%%time\nq.check(Node)",
    "draw": "import uuid\nWORKER = str(uuid.uuid4())",
    "drawn": NODE.replace("return 0", "return not WORKER"),
    "constant": "WORKER = 'w'\nq.check(Node)",
    "timed draw": "%%time\nWORKER = str(uuid.uuid4())",
    "drawn under a magic": "q.check(Node)",
    "captured": "%%capture" + GENERATOR.replace("q.check(Node)", ""),
    "defined under capture": "q.check(Node)",
    "profiled": "%%prun -q" + GENERATOR.replace("q.check(Node)", ""),
    "defined under prun": "q.check(Node)",
    "mixin": "class Lossy:\n    links: 'lossy'",
    "with a mixin": NODE.replace("(q.Protocol", "(Lossy, q.Protocol"),
}


@pytest.fixture(scope="module")
def answers(tmp_path_factory):
    folder = tmp_path_factory.mktemp("ipython")
    with pytest.MonkeyPatch.context() as patch:
        patch.setenv("IPYTHONDIR", str(folder))
        patch.chdir(folder)
        command = [sys.executable, "-c", SHELL]
        printed = subprocess.check_output(command, input=json.dumps(CELLS), text=True)
    return json.loads(printed.splitlines()[-1])


def test_the_cells_of_one_notebook(answers):
    assert answers["plain"].startswith("proved")
    assert "is a generator, which is always true" in answers["generator"]

    # IPython keeps no text of a cell under %%time, and the generator was once proved there.
    assert "there is no proof" in answers["timed"] and "without %%time" in answers["timed"]
    assert answers["timed and wrong"].startswith("violated")
    assert answers["timed check"].startswith("proved")

    # After IPython had shown a traceback, each handler that waits raised `RecursionError`.
    assert "no keyword" in answers["traceback"]
    assert answers["after a traceback"].startswith("proved")

    # A notebook has no file, so nothing noticed that all its processes would share one id.
    assert "WORKER is drawn once" in answers["drawn"]
    assert answers["constant"].startswith("proved")
    assert "WORKER is drawn once" in answers["drawn under a magic"]

    assert "is a generator, which is always true" in answers["defined under capture"]
    assert "there is no proof" in answers["defined under prun"]
    assert "is only an annotation" in answers["with a mixin"]
