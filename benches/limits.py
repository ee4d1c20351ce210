#!/usr/bin/env python3
"""Measures how closely commands keep `--budget 1s` and `--memory 100M`.

    benches/limits.py target/release/quorate [WORD...]

It runs the commands that have one of the words, or all. The commands with Python files need the
package's `quorate-check` on the PATH. Each line has the wall time with the budget, and the growth of
the process with the limit on memory. It exits with 1 if any is above 1.5 s or 130 MiB.
"""

import os
import shlex
import subprocess
import sys
import tempfile
import threading
import time
from pathlib import Path

ROOT = Path(__file__).resolve().parents[1]
LIBRARIES = ROOT / "crates/front/cli/tests/suite/libraries"
DESIGNS = ROOT / "examples/designs"

SECONDS_MAX = 1.5
MEBIBYTES_MAX = 130
#: The time after which a command is killed.
KILL_SECONDS = 20

COMMANDS = [
    "sweep raft -n 51",
    "sweep raft -n 101",
    "check raft -n 64",
    "run bracha -n 1000",
    "run flood-set -n 60000 -f 1",
    f"check --node 'python3 {LIBRARIES}/many_sends.py 100000'",
    f"check --node 'python3 {LIBRARIES}/many_sends.py 500000'",
    "check --node 'sleep 100'",
    "check paxos -n 33 --no-theorem",
    "check simplex -n 40",
    "check om -n 13 -f 4",
    "run eig -n 16 -f 5",
    "check ben-or -n 9 --no-theorem",
    "sweep bracha -n 200",
    "sweep phase-king -n 1001 -f 250",
    "check raft --rounds any",
    "check raft --max-timeouts 3 --checkpoint saved",
    "check phase-king-3f --all-sizes",
    "check flood-set -n 60 -f 20 --no-theorem",
    "run heartbeat --until 10000s",
    "run heartbeat --until 300s --html run.html",
    "prove rounds -n 12 -f 6 --rounds 7",
    "prove asynchrony -n 6 --rounds 5",
    "prove traitors -n 30 -f 10 --protocol phase-king",
    f"check {DESIGNS}/outbox.py:Repaired -n 8",
    f"sweep {DESIGNS}/outbox.py:Repaired -n 16 --runs 1000000",
]


def measure(command: list[str]) -> tuple[float, int, int]:
    """Returns the seconds, the peak in MiB and the exit code of a command."""
    with tempfile.TemporaryDirectory() as folder:
        started = time.monotonic()
        process = subprocess.Popen(
            command, cwd=folder, stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL
        )
        killer = threading.Timer(KILL_SECONDS, process.kill)
        killer.start()
        _, status, usage = os.wait4(process.pid, 0)
        killer.cancel()
        return time.monotonic() - started, usage.ru_maxrss >> 10, os.waitstatus_to_exitcode(status)


def main() -> int:
    program, words = str(Path(sys.argv[1]).resolve()), sys.argv[2:]
    native_size = measure([program, "list"])[1]
    python_size = measure([program, "explain", f"{DESIGNS}/outbox.py:Repaired"])[1]

    is_kept = True
    for line in COMMANDS:
        if words and not any(word in line for word in words):
            continue
        command = [program, *shlex.split(line)]
        seconds, _, timed_code = measure([*command, "--budget", "1s"])
        _, peak, limited_code = measure([*command, "--budget", "5s", "--memory", "100M"])
        grown = peak - (python_size if ".py:" in line else native_size)

        is_kept &= seconds <= SECONDS_MAX and grown <= MEBIBYTES_MAX
        shown = line.replace(f"{ROOT}/", "")
        print(
            f"{seconds:5.2f} s ({timed_code:2}) {grown:4} MiB ({limited_code:2})  {shown}",
            flush=True,
        )
    return 0 if is_kept else 1


if __name__ == "__main__":
    sys.exit(main())
