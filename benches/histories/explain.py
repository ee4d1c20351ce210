#!/usr/bin/env python3
"""Measures what it costs to explain a violation among timeouts, beside only finding it.

    benches/histories/explain.py QUORATE-TEST [--operations N] [--only WORD] [--keep FOLDER]

Ten clients call a correct object, and 2 % of their operations time out. Near the end, one result is
changed: to an old one (`stale`), or to one that nobody wrote (`invented`). The table has the CPU
seconds of `judge -q` and of `judge`, and the explanation.
"""

import argparse
import json
import random
import resource
import subprocess
import tempfile
from pathlib import Path

CLIENTS, TIMEOUTS, INVENTED = 10, 0.02, 10**12


class Register:
    """Each object has `ask`, which makes an invocation, and `take`, which executes it."""

    reads, keys = "read", 0

    def __init__(self):
        self.data = {}

    def ask(self, rng, number):
        key = {"key": rng.randrange(self.keys)} if self.keys else {}
        if rng.random() < 0.5:
            return {"f": "read", "value": None, **key}
        return {"f": "write", "value": number, **key}

    def take(self, call):
        if call["f"] == "read":
            return self.data.get(call.get("key"))
        self.data[call.get("key")] = call["value"]
        return call["value"]


class Store(Register):
    keys = 100


class Cas(Register):
    def ask(self, rng, number):
        if rng.random() < 0.2:
            return {"f": "cas", "value": [self.data.get(None), number]}
        return super().ask(rng, number)

    def take(self, call):
        if call["f"] != "cas":
            return super().take(call)
        old, new = call["value"]
        if self.data.get(None) != old:
            raise Failed
        self.data[None] = new
        return call["value"]


class Counter:
    reads, total = "read", 0

    def ask(self, rng, number):
        return {"f": "read", "value": None} if rng.random() < 0.5 else {"f": "add", "value": 1}

    def take(self, call):
        self.total += call["value"] or 0
        return call["value"] or self.total


class Stack:
    writes, reads = "push", "pop"

    def __init__(self):
        self.elements = []

    def ask(self, rng, number):
        if rng.random() < 0.45:
            return {"f": self.writes, "value": number}
        return {"f": self.reads, "value": None}

    def take(self, call):
        if call["f"] == self.writes:
            self.elements.append(call["value"])
            return call["value"]
        return self.elements.pop() if self.elements else None


class Lists:
    reads, writes = "txn", "append"

    def __init__(self):
        self.data = {}

    def ask(self, rng, number):
        key = number // 20 + rng.randrange(5)
        step = ["r", key, None] if rng.random() < 0.5 else [self.writes, key, number]
        return {"f": "txn", "value": [step]}

    def take(self, call):
        [[name, key, value]] = call["value"]
        if name == "r":
            return [[name, key, self.data.get(key)]]
        self.data[key] = self.data.get(key, []) + [value] if name == "append" else value
        return call["value"]


class Registers(Lists):
    writes = "w"


class Failed(Exception):
    """The operation had no effect."""


def wrong(call, result, first, kind):
    """Returns a wrong result for a read, or None if this read does not suit."""
    if call["f"] != "txn":
        return first.get(call.get("key")) if kind == "stale" else INVENTED
    [[name, key, value]] = result
    if name != "r" or not value:
        return None
    if isinstance(value, list):
        changed = value[:1] if kind == "stale" else [INVENTED]
        return [[name, key, changed]] if len(value) > 8 else None
    return [[name, key, None if kind == "stale" else INVENTED]] if call["late"] else None


def events(model, count, kind):
    """Yields the events of a history that has one wrong result of this kind."""
    rng, names, pending, first, asked = random.Random(1), list(range(CLIENTS)), {}, {}, 0
    while asked < count or pending:
        client = rng.randrange(CLIENTS)
        if client not in pending:
            if asked < count:
                asked += 1
                pending[client] = [model.ask(rng, asked)]
                yield {"process": names[client], "type": "invoke", **pending[client][0]}
        elif len(pending[client]) == 1:
            try:
                pending[client] += ["ok", model.take(pending[client][0])]
            except Failed:
                pending[client] += ["fail", None]
        else:
            call, outcome, result = pending.pop(client)
            if rng.random() < TIMEOUTS:
                yield {"process": names[client], "type": "info", **call}
                names[client] += CLIENTS
                continue
            if call["f"] == model.reads and result is not None:
                first.setdefault(call.get("key"), result)
                late = call["f"] == "txn" and result[0][1] == asked // 20
                is_due = kind and asked > 0.9 * count
                changed = is_due and wrong({**call, "late": late}, result, first, kind)
                if changed:
                    result, kind = changed, None
            yield {"process": names[client], "type": outcome, **call, "value": result}


def judge(command):
    """Returns the CPU seconds of a command, and the lines that it prints."""
    before = resource.getrusage(resource.RUSAGE_CHILDREN)
    done = subprocess.run(command, capture_output=True, text=True, check=False)
    after = resource.getrusage(resource.RUSAGE_CHILDREN)
    seconds = after.ru_utime + after.ru_stime - before.ru_utime - before.ru_stime
    return seconds, (done.stdout + done.stderr).splitlines()


def main():
    parser = argparse.ArgumentParser()
    parser.add_argument("program")
    parser.add_argument("--operations", type=int, default=100_000)
    parser.add_argument("--only", default="", help="histories with this in their names")
    parser.add_argument("--keep", type=Path, help="a folder in which the histories stay")
    args = parser.parse_args()

    with tempfile.TemporaryDirectory() as temporary:
        for model in (Register, Store, Cas, Counter, Stack, Lists, Registers):
            for kind in ("stale", "invented"):
                name = f"{model.__name__.lower()}-{kind}-{args.operations}"
                if args.only not in name:
                    continue
                file = Path(args.keep or temporary, f"{name}.jsonl")
                if not file.exists():
                    with file.open("w") as out:
                        for event in events(model(), args.operations, kind):
                            print(json.dumps(event), file=out)
                quiet, _ = judge([args.program, "judge", file, "-q"])
                full, lines = judge([args.program, "judge", file])
                shown = [line.strip() for line in lines if "strongest" not in line][1:2]
                answer = f"{lines[0].split(':')[0]}: {''.join(shown)}"
                print(f"{name:26} {quiet:6.2f} {full:6.2f}  {answer:.120}", flush=True)


if __name__ == "__main__":
    main()
