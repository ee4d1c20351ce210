#!/usr/bin/env python3
"""Compares protocols in Python with the catalogue's protocols in Rust.

    pip install ./python && benches/python.py

Times are CPU times on one thread, the least of three, without the start of the interpreter.
"""

import os
import re
import runpy
import tempfile
import time
from pathlib import Path

import quorate as q

HERE = Path(__file__).resolve().parent


def timed(work, times=3):
    """Returns the least CPU time of this process and its children, and the result."""
    seconds = []
    for _ in range(times):
        before = time.process_time() + sum(os.times()[2:4])
        result = work()
        seconds.append(time.process_time() + sum(os.times()[2:4]) - before)
    return min(seconds), result


def catalogue(folder):
    """The classes are those of the guide and of the tests."""
    guide = (HERE / "../docs/reference/python-classes.md").read_text(encoding="utf-8")
    tests = (HERE / "../python/tests/test_protocols.py").read_text(encoding="utf-8")
    pattern = r"^class (?:PhaseKing|Paxos|Init|Echo|Ready|Bracha)\(.*?\n(?=\S)"
    # A proof needs the source, so the classes must be in a file.
    file = Path(folder, "guide.py")
    file.write_text("".join(re.findall(pattern, guide + tests, re.S | re.M)), encoding="utf-8")
    classes = runpy.run_path(str(file), {"q": q}, run_name="guide")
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
        "| protocol | n | states: Python, Rust | CPU time: Python, Rust | ratio |\n| - | -: | -: | -: | -: |"
    )
    for cls, name, options, settings in questions:
        options = dict(options, no_theorem=True)
        times = 1 if options["n"] == 9 else 3
        ours, verdict = timed(lambda: q.check(classes[cls], **options), times)
        theirs, native = timed(lambda: q.check(name, threads=1, set=settings, **options), times)
        assert verdict.proved and native.proved, (verdict, native)
        states = f"{verdict.states:,}, {native.states:,}"
        print(
            f"| {name} | {options['n']} | {states} | {ours:.2f} s, {theirs:.2f} s | {ours / theirs:.1f} |"
        )


with tempfile.TemporaryDirectory() as folder:
    catalogue(folder)
