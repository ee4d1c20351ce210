#!/usr/bin/env python3
"""Compares the CPU time of whole checks between two versions of the Python package's `quorate`.

    benches/plain_checks.py OLD/bin/quorate NEW/bin/quorate [WORD...]

It runs the checks whose arguments have one of the words, or all. The two programs run at the same
time on one thread each, so that other load on the machine affects both alike.
"""

import os
import re
import subprocess
import sys
import tempfile
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

ROOT = Path(__file__).resolve().parents[1]
CASES = ROOT / "python" / "tests" / "cases"

#: The CPU seconds after which a check is ended.
LIMIT = 100

#: The arguments of each check. PAXOS stands for a file with the Paxos of the guide.
CHECKS = [
    "PAXOS --rounds any --inputs 0,1,-",
    "PAXOS",
    "speed/flag.py",
    "sparse/sparse.py:Ring -n 100 --max-timeouts 0",
    "designs/dual_write.py:Repaired",
    "pbft --mutant two-f-plus-one",
    "raft-core --mutant union",
    *["paxos", "raft", "raft-core", "pbft", "tendermint", "simplex", "ben-or"],
]


def paxos_of_the_guide():
    guide = (ROOT / "docs/reference/python-classes.md").read_text(encoding="utf-8")
    source = re.search(r"^class Paxos\(.*?\n(?=\S)", guide, re.S | re.M)[0]
    return f"import quorate as q\n{source}"


def timed(program, words):
    """Returns the CPU seconds of one check, and the outcome with which its verdict begins."""
    command = ["prlimit", f"--cpu={LIMIT}", program, "check", *words, "--threads", "1", "-q"]
    with subprocess.Popen(command, stdout=subprocess.PIPE, text=True, cwd=CASES) as child:
        output = child.stdout.read()
        _, _, usage = os.wait4(child.pid, 0)

    outcome = re.split(r"[:(]", output)[0].strip() or "no answer"
    return usage.ru_utime + usage.ru_stime, outcome


def main():
    if len(sys.argv) < 3:
        sys.exit(__doc__)
    programs = [os.path.abspath(program) for program in sys.argv[1:3]]
    wanted = set(sys.argv[3:])

    print("| check | CPU seconds: old, new | ratio | outcome |\n| - | -: | -: | - |")
    with tempfile.TemporaryDirectory() as folder, ThreadPoolExecutor(2) as pool:
        paxos = Path(folder, "paxos.py")
        paxos.write_text(paxos_of_the_guide(), encoding="utf-8")

        for check in CHECKS:
            if wanted and not wanted.intersection(check.split()):
                continue
            words = [str(paxos) if word == "PAXOS" else word for word in check.split()]
            (old, old_outcome), (new, outcome) = pool.map(timed, programs, [words, words])
            if outcome != old_outcome:
                outcome += f" (was: {old_outcome})"
            print(f"| `{check}` | {old:.1f}, {new:.1f} | {new / old:.2f} | {outcome} |", flush=True)


main()
