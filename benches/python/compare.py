#!/usr/bin/env python3
"""Compares protocols in Python with other checkers, and with the catalogue's protocols in Rust.

    pip install ./python minicheck==0.4.0 && benches/python/compare.py

AnySystem is built from crates.io, and needs Python's shared library. Times are CPU times on one
thread, the least of three, without the start of the interpreter.
"""

import os
import re
import subprocess
import sys
import sysconfig
import time
from pathlib import Path

import minicheck

import quorate as q

HERE = Path(__file__).resolve().parent


class Commit(q.Protocol):
    """Two-phase commit in which all vote yes, and nothing fails."""

    problem, promises = "atomic-commitment", ["uniform-agreement"]

    def start(self):
        self.votes = set()

    def on_input(self, value):
        for other in self.others:
            self.send(other, "prepare")

    def on_message(self, sender, message):
        if message == "prepare":
            self.send(sender, "yes")
        elif message == "commit":
            self.decide(q.COMMIT)
        else:
            self.votes.add(sender)
            if len(self.votes) == self.n - 1:
                self.broadcast("commit")


def with_quorate(n):
    options = dict(faults="none", no_reduction=True, no_symmetry=True, max_timeouts=0)
    verdict = q.check(Commit, n=n, f=0, inputs=[1] + [None] * (n - 1), **options)
    assert verdict.proved, verdict
    return verdict.states


def with_minicheck(n):
    """A participant is 0: asked, 1: has voted, 2: is counted, 3: has committed."""

    def transitions(state):
        limit = 3 if min(state) >= 2 else 2
        moves = [at for at, phase in enumerate(state) if phase < limit]
        return [("step", (*state[:at], state[at] + 1, *state[at + 1 :])) for at in moves]

    model = minicheck.Protocol(
        name="commit",
        candidate=True,
        fields=tuple(f"p{p}" for p in range(1, n)),
        initial=(0,) * (n - 1),
        transitions=transitions,
        invariants={"counted": lambda it: max(it.values()) < 3 or min(it.values()) >= 2},
    )
    return minicheck.check_safety(model, max_states=10**7)["reachable_states"]


def with_anysystem(n):
    environment = {**os.environ, "LD_LIBRARY_PATH": sysconfig.get_config_var("LIBDIR")}
    command = [HERE / "target" / "release" / "anysystem-commit", str(n)]
    return int(subprocess.check_output(command, cwd=HERE, env=environment))


def timed(work, times=3):
    """Returns the least CPU time of this process and its children, and the result."""
    seconds = []
    for _ in range(times):
        before = time.process_time() + sum(os.times()[2:4])
        result = work()
        seconds.append(time.process_time() + sum(os.times()[2:4]) - before)
    return min(seconds), result


def peers():
    environment = {**os.environ, "PYO3_PYTHON": sys.executable, "CARGO_TARGET_DIR": "target"}
    subprocess.run(
        ["cargo", "build", "--release", "--quiet"], cwd=HERE, env=environment, check=True
    )
    print(
        "| two-phase commit | n | states | states a second | Quorate's, as a ratio |\n| - | -: | -: | -: | -: |"
    )
    rows = [
        ("Quorate", with_quorate, 12),
        ("minicheck", with_minicheck, 12),
        ("AnySystem", with_anysystem, 6),
    ]
    ours = None
    for name, search, n in rows:
        seconds, states = timed(lambda: search(n))
        ours = ours or states / seconds
        print(
            f"| {name} | {n} | {states:,} | {states / seconds:,.0f} | {ours * seconds / states:.1f} |"
        )


def catalogue():
    """The classes are those of the guide and of the tests."""
    classes = {"__name__": "guide", "q": q}
    guide = (HERE / "../../docs/python.md").read_text(encoding="utf-8")
    tests = (HERE / "../../python/tests/test_protocols.py").read_text(encoding="utf-8")
    pattern = r"^class (?:PhaseKing|Paxos|Init|Echo|Ready|Bracha)\(.*?\n(?=\S)"
    exec("".join(re.findall(pattern, guide + tests, re.S | re.M)), classes)
    restart = dict(inputs="0,1,-", max_timeouts=0, max_crashes=1, max_restarts=1, links="reliable")
    questions = [
        (
            "Paxos",
            "paxos",
            dict(n=3, f=1, timing="asynchronous", require="agreement", **restart),
            {"start": "all"},
        ),
        ("Bracha", "bracha", dict(n=4, f=1, inputs="1,-,-,-", max_timeouts=0), {}),
        ("PhaseKing", "phase-king", dict(n=7, f=1), {}),
        ("PhaseKing", "phase-king", dict(n=9, f=2), {}),
    ]
    print(
        "\n| protocol | n | states: Python, Rust | CPU time: Python, Rust | ratio |\n| - | -: | -: | -: | -: |"
    )
    for cls, name, options, settings in questions:
        times = 1 if options["n"] == 9 else 3
        ours, verdict = timed(lambda: q.check(classes[cls], **options), times)
        theirs, native = timed(lambda: q.check(name, threads=1, set=settings, **options), times)
        assert verdict.proved and native.proved, (verdict, native)
        states = f"{verdict.states:,}, {native.states:,}"
        print(
            f"| {name} | {options['n']} | {states} | {ours:.2f} s, {theirs:.2f} s | {ours / theirs:.1f} |"
        )


peers()
catalogue()
