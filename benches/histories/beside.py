#!/usr/bin/env python3
"""Runs several linearizability checkers on histories, and compares their verdicts and CPU times.

    benches/histories/beside.py [--repeats N] [--limit SECONDS] [--only WORD] [--logs FOLDER]
                              [--recorded FOLDER]... [--linearizable NAME,...]
                              --system NAME=COMMAND...

Each command gets a file as its last argument. It must exit with 0 if the history is linearizable,
with 10 if it is not, and with another code if it cannot tell. Ratios are relative to the first
system.

CPU time is the user and system time of the whole process, as the median over the repeats. A process
that exceeds the limit is killed. The systems take turns on each file. A file that takes any system
more than 5 s is checked only once.

The expected verdict is in the file name: `-ok` or `-bad`. For recorded files with other names,
--linearizable lists the linearizable ones, without extensions; all others are expected to fail.
Each folder of recorded files is one row of the table.
"""

import argparse
import os
import resource
import shlex
import statistics
import subprocess
import sys
from pathlib import Path

VERDICTS = {0: "ok", 10: "bad"}
ONCE_FROM_SECONDS = 5


def judged(command, file, limit):
    """Runs one checker on a file, and returns its verdict and CPU seconds."""
    bind = lambda: resource.setrlimit(resource.RLIMIT_CPU, (limit, limit))
    process = subprocess.Popen([*shlex.split(command), str(file)], preexec_fn=bind,
                               stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL)
    _, status, used = os.wait4(process.pid, 0)
    process.returncode = os.waitstatus_to_exitcode(status)
    return VERDICTS.get(process.returncode, "?"), used.ru_utime + used.ru_stime


def right(file, linearizable):
    for word in VERDICTS.values():
        if file.stem.endswith(f"-{word}"):
            return word
    return "ok" if file.stem in linearizable else "bad"


def measure(file, args):
    """Returns each system's verdict and median CPU seconds for a file."""
    found = {name: [] for name in args.system}
    for _ in range(args.repeats):
        for name, command in args.system.items():
            found[name].append(judged(command, file, args.limit))
        if max(runs[0][1] for runs in found.values()) > ONCE_FROM_SECONDS:
            break
    return {name: (runs[0][0], statistics.median(seconds for _, seconds in runs))
            for name, runs in found.items()}


def row(args, name, answer, said):
    """Formats a table row. `said` holds each system's verdict and seconds."""
    base = next(iter(said.values()))[1]
    cells = [name, answer]
    for at, (word, seconds) in enumerate(said.values()):
        cells += [word, f"{seconds:.3f}"] + ([f"{seconds / base:.2f}"] if at else [])
    print(f"| {' | '.join(cells)} |", flush=True)


def main():
    pair = lambda text: text.split("=", 1)
    parser = argparse.ArgumentParser()
    parser.add_argument("--repeats", type=int, default=5)
    parser.add_argument("--limit", type=int, default=60)
    parser.add_argument("--only", default="")
    parser.add_argument("--logs", type=Path)
    parser.add_argument("--recorded", type=Path, action="append", default=[])
    parser.add_argument("--linearizable", type=lambda text: text.split(","), default=[])
    parser.add_argument("--system", type=pair, action="append", required=True)
    args = parser.parse_args()
    args.system = dict(args.system)

    heads = [f"{name} | CPU s" + (" | ratio" if at else "") for at, name in enumerate(args.system)]
    print(f"| file | right | {' | '.join(heads)} |")
    print(f"| - | - |{' - | -: |' + ' - | -: | -: |' * (len(args.system) - 1)}")
    groups = [[file] for file in sorted(args.logs.iterdir()) if file.is_file()] if args.logs else []
    groups += [sorted(one for one in folder.iterdir() if one.suffix in (".log", ".txt"))
               for folder in args.recorded]
    total = {name: [0, 0.0] for name in args.system}
    many, wrong = 0, False
    for files in groups:
        files = [file for file in files if args.only in str(file)]
        sums = {name: [0, 0.0] for name in args.system}
        for file in files:
            answer, said = right(file, args.linearizable), measure(file, args)
            many += 1
            for name, (word, seconds) in said.items():
                wrong |= word not in (answer, "?")
                for sum_of in (sums[name], total[name]):
                    sum_of[0] += word == answer
                    sum_of[1] += seconds
            if len(files) == 1:
                row(args, file.name, answer, said)
        if len(files) > 1:
            said = {name: (f"{count} right", seconds) for name, (count, seconds) in sums.items()}
            row(args, f"{files[0].parent.name}: {len(files)} files", "", said)
    row(args, f"all {many} files", "",
        {name: (f"{count} right", seconds) for name, (count, seconds) in total.items()})
    if wrong:
        sys.exit("a system gave a wrong verdict")


if __name__ == "__main__":
    main()
