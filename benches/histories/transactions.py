#!/usr/bin/env python3
"""Prints a history of transactions that has a known isolation level by construction.

    benches/histories/transactions.py STORE registers|lists TRANSACTIONS CLIENTS KEYS LAG

    replica    serializable: read-only transactions see a state that is up to LAG commits old
    snapshots  snapshot isolation: all transactions do, and the first committer wins
    committed  read committed: each read does by itself, unless its transaction writes the key

A list is retired after 32 appends. To compare two builds, with NEW and OLD for `quorate-test`:

    transactions.py replica registers 10000 10 100 20 >replica.jsonl
    time NEW judge replica.jsonl --consistency snapshot-isolation
    transactions.py snapshots lists 100000 10 100 5 >lists.jsonl
    time NEW judge lists.jsonl
    time OLD judge lists.jsonl --consistency snapshot-isolation
"""

import bisect
import collections
import json
import random
import sys

store, write = sys.argv[1], {"registers": "w", "lists": "append"}[sys.argv[2]]
count, clients, keys, lag = map(int, sys.argv[3:])
rng = random.Random(1)
times, values = collections.defaultdict(list), collections.defaultdict(list)
active, running, answers, now, fresh = list(range(keys)), {}, {}, 0, 0


def event(process, type, steps):
    print(json.dumps({"process": process, "type": type, "f": "txn", "value": steps}))


def execute(steps):
    """Commits a transaction at the time `now`, and returns its outcome and its steps."""
    written = {key for kind, key, _ in steps if kind == write}
    snapshot = now if written and store == "replica" else now - rng.randint(0, lag)
    if store == "snapshots" and any(times[key][-1:] > [snapshot] for key in written):
        return "fail", steps
    for step in steps:
        kind, key, value = step
        if kind == write:
            times[key].append(now)
            values[key].append(value)
            continue
        if store == "committed":
            snapshot = now - rng.randint(0, lag)
        seen = values[key][:bisect.bisect_right(times[key], now if key in written else snapshot)]
        step[2] = seen if write == "append" else seen[-1] if seen else None
    return "ok", steps


while count or running or answers:
    process = rng.randrange(clients)
    if process in answers:
        event(process, *answers.pop(process))
    elif process in running:
        now += any(kind == write for kind, _, _ in running[process])
        answers[process] = execute(running.pop(process))
    elif count:
        count -= 1
        running[process] = []
        for _ in range(rng.randint(1, 4)):
            fresh += 1
            kind, slot = rng.choice(["r", write]), rng.randrange(keys)
            if write == "append" and len(values[active[slot]]) >= 32:
                active[slot] += keys
            running[process].append([kind, active[slot], fresh if kind == write else None])
        event(process, "invoke", running[process])
