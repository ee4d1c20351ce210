#!/usr/bin/env python3
"""Times the questions of docs/reference/performance.md, prints its table, and draws its plot.

    cargo build --release
    pip install matplotlib
    benches/timings.py target/release/quorate docs/pictures/timings.svg

Each question runs three times on one thread. The table has the least CPU time of the whole process.
"""

import json
import os
import subprocess
import sys

import matplotlib.pyplot as plt

NETWORK = "--inputs 0,1,- --timing asynchronous --max-crashes 1"
PAXOS = f"{NETWORK} --set start=all --max-timeouts 0 --no-theorem"
RAFT = f"{NETWORK} --links reliable --fifo --rounds 2 --max-timeouts 1 --assume requests-first"

QUESTIONS = {
    "FloodSet, n = 8, five crashes": "check flood-set -n 8 -f 5 --no-theorem",
    "OM(2), n = 7, two traitors": "check om -n 7 -f 2",
    "Phase King, n = 9, two traitors": "check phase-king -n 9 -f 2 --no-theorem",
    "Bracha, n = 4, one traitor": "check bracha -n 4 --max-timeouts 0 --no-theorem",
    "Paxos, two proposers, a restart": f"check paxos {PAXOS}",
    "Raft, two terms, a restart": f"check raft {RAFT} --require log-agreement",
    "Paxos, 100,000 random runs": "sweep paxos --runs 100000",
    "Raft, 10,000 random runs": "sweep raft --runs 10000",
}


def measure(program, question):
    """Returns the CPU seconds, and the verdict as JSON."""
    command = [program, *question.split(), "--threads", "1", "--format", "json"]
    child = subprocess.Popen(command, stdout=subprocess.PIPE)
    verdict = json.load(child.stdout)
    _, status, usage = os.wait4(child.pid, 0)
    if status != 0:
        sys.exit(f"quorate {question}: {verdict['verdict']}")
    return usage.ru_utime + usage.ru_stime, verdict


def draw(seconds, path):
    plt.rcParams.update({"svg.fonttype": "none", "svg.hashsalt": "quorate", "font.size": 10})
    figure, axes = plt.subplots(figsize=(7.5, 3.2), layout="constrained")
    figure.get_layout_engine().set(w_pad=0.25)
    bars = axes.barh(list(QUESTIONS), seconds, color="#3b6ea5", height=0.6, log=True)
    axes.bar_label(bars, [f"{one:.2g} s" for one in seconds], padding=4)
    axes.set(xlabel="CPU seconds on one thread (logarithmic)", xlim=(0.03, 60))
    axes.xaxis.set_major_formatter("{x:g}")
    axes.invert_yaxis()
    axes.spines[["top", "right"]].set_visible(False)
    figure.savefig(path, metadata={"Date": None, "Creator": None})


def main():
    if len(sys.argv) != 3:
        sys.exit(__doc__)
    print("| question | `quorate` | states | CPU time |\n| - | - | -: | -: |")
    seconds = []
    for name, question in QUESTIONS.items():
        samples = (measure(sys.argv[1], question) for _ in range(3))
        cpu, verdict = min(samples, key=lambda sample: sample[0])
        states = f"{verdict['work']['states']:,}" if question.startswith("check") else ""
        print(f"| {name} | `{question}` | {states} | {cpu:.2g} s |", flush=True)
        seconds.append(cpu)
    draw(seconds, sys.argv[2])


if __name__ == "__main__":
    main()
