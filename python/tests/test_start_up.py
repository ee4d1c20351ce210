"""The work before a search is linear in the user's code. 100 tiny classes once took 9 seconds."""

import importlib
import random
import sys
import threading

import pytest
from conftest import seeds, sized

import quorate as q
from quorate._analysis.graphs import Summaries

APP = """
import asyncio
import dataclasses
import quorate as q

{outside}

class App(q.Protocol, n=1, f=0):
    step = 0

    async def on_input(self):
        await {library}.sleep(1)
        self.step = 1
        if self.step == 2:
            {call}

    def invariant_small(self):
        assert self.step < 2

{inside}
"""

#: Code that a handler can reach, and never runs. The part `outside` or `inside` of the class is
#: repeated for each number `i`, and `j` is the next number, or 0 after the last.
SHAPES = {
    "classes": {
        "outside": "class C{i}:\n    async def run(self):\n        await C{j}().run()",
        "call": "await C0().run()",
        "library": "asyncio",
    },
    "coroutines": {
        "outside": "async def f{i}(p):\n    p.a{i} = 1\n    await f{j}(p)",
        "call": "await f0(self)",
    },
    "methods": {
        "inside": "    k{i} = 1\n    def m{i}(self):\n        assert self.k{i} and self.m{j}()",
        "call": "self.m0()",
    },
    "dataclasses": {
        "outside": "@dataclasses.dataclass(frozen=True)\nclass D{i}:\n"
        "    def make(self): return D{j}(), K{i}\ndef g{i}(): return {i}\nK{i} = g{i}()",
        "call": "D0().make()",
    },
    "statements": {
        "call": "pass",
        "statement": "if self.step == {i}: self.step += await q.sleep(1)",
    },
}


def application(shape, size):
    parts = {"outside": "", "inside": "", "library": "q", **SHAPES[shape]}
    for key in ("outside", "inside", "statement"):
        repeated = [parts.get(key, "").format(i=i, j=(i + 1) % size) for i in range(size)]
        parts[key] = ("\n" + " " * 12 * (key == "statement")).join(repeated)
    parts["call"] += "\n" + " " * 12 + parts["statement"]
    return APP.format(**parts)


@pytest.fixture
def load(tmp_path, monkeypatch):
    monkeypatch.syspath_prepend(tmp_path)

    def load(shape, size):
        name = f"{shape}_{size}"
        (tmp_path / f"{name}.py").write_text(application(shape, size))
        importlib.invalidate_caches()
        return importlib.import_module(name).App

    return load


def lines_of_check(cls):
    """Counts the lines of Python that a check runs, in any thread, apart from those of steps."""
    count = 0

    def trace(frame, event, argument):
        nonlocal count
        count += 1
        return trace

    usual = sys.gettrace(), threading.gettrace()
    sys.settrace(trace)
    threading.settrace(trace)
    try:
        verdict = q.check(cls, threads=1)
    finally:
        sys.settrace(usual[0])
        threading.settrace(usual[1])
    assert verdict.outcome == "proved", verdict
    return count


@pytest.mark.parametrize("shape", SHAPES)
def test_each_further_piece_of_code_costs_the_same(shape, load):
    # The first check fills caches.
    q.check(load(shape, 2))
    size = sized(short=15, full=200)
    small, medium, large = (lines_of_check(load(shape, factor * size)) for factor in (1, 2, 4))

    # The second step adds twice as much code as the first. If the work is quadratic, it adds four
    # times as much work.
    assert large - medium < 2.1 * (medium - small), (small, medium, large)


def test_a_chain_of_classes_may_be_longer_than_the_stack(load):
    assert q.check(load("classes", sized(short=400, full=3200))).outcome == "proved"


def test_summaries_are_what_a_search_from_each_node_finds():
    for seed in seeds(short=100, full=10_000):
        chance = random.Random(seed)
        nodes = range(chance.randint(1, 12))
        edges = [chance.choices(nodes, k=chance.randint(0, 3)) for _ in nodes]
        summaries = Summaries(edges.__getitem__, lambda node: 1 << node)

        for root in chance.sample(nodes, len(nodes)):
            reached = [root]
            for node in reached:
                reached += set(edges[node]) - set(reached)
            assert summaries.of(root) == sum(1 << node for node in reached), seed
