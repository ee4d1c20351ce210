#!/usr/bin/env python3
"""Generates histories that are linearizable, or not, by construction.

    benches/histories/make.py FOLDER [--seed N] [--only WORD]

Clients call a simulated object. Each operation takes effect at one instant between its invocation
and its response, so a file that ends in -ok is linearizable. In a file that ends in -bad, the
results of reads were changed so that no linearization exists; `stale`, `lost` and `ahead` explain
why.

Key-value logs have one map a line. Logs of a register have `process :type :f value`, as Jepsen
prints them: there `:info` means that it is unknown whether the operation took effect.
"""

import argparse
import heapq
import random
from pathlib import Path

NEVER = float("inf")


class Operation:
    """A client's operation, with the indices of its invocation and its response in the history."""

    def __init__(self, process, f, key, value):
        self.process, self.f, self.key, self.value = process, f, key, value
        self.answer, self.kind = None, "ok"
        self.invoked, self.returned = None, NEVER


def simulate(rng, clients, count, ask, take, unanswered=lambda operation: False):
    """Returns the events, as pairs of an operation and True for a response, and the linearization.

    An operation without a response may have taken effect. Its client continues as a new process.
    """
    events, effects, waiting, asked = [], [], [], 0
    processes = list(range(clients))
    for client in range(clients):
        heapq.heappush(waiting, (rng.random(), client, "ask", None))
    while waiting:
        now, client, step, operation = heapq.heappop(waiting)
        later = now + rng.expovariate(1)
        if step == "ask" and asked < count:
            operation = ask(rng, processes[client], asked)
            asked += 1
            operation.invoked = len(events)
            events.append((operation, False))
            if unanswered(operation):
                operation.kind = "info"
            heapq.heappush(waiting, (later, client, "take", operation))
        elif step == "take":
            if operation.kind != "info" or rng.random() < 0.5:
                take(operation)
                effects.append(operation)
            heapq.heappush(waiting, (later, client, "answer", operation))
        elif step == "answer":
            if operation.kind == "info":
                processes[client] += clients
            else:
                operation.returned = len(events)
            events.append((operation, True))
            heapq.heappush(waiting, (now + rng.expovariate(10), client, "ask", None))
    return events, effects


# A key-value store in which every written value is unique.

def store(rng, clients, count, keys=10):
    data = {}

    def ask(rng, process, number):
        f = rng.choices(["get", "put", "append"], [45, 5, 50])[0]
        value = None if f == "get" else f"x {process} {number} y"
        return Operation(process, f, str(rng.randrange(keys)), value)

    def take(operation):
        old = data.get(operation.key, "")
        if operation.f == "get":
            operation.answer = old
        else:
            operation.answer = operation.value
            data[operation.key] = operation.value if operation.f == "put" else old + operation.value

    return simulate(rng, clients, count, ask, take)


def versions(effects, key):
    """Returns the successive versions of a key: each value, with the writes that produced it."""
    held = [("", [])]
    for one in effects:
        if one.key == key and one.f == "put":
            held.append((one.value, [one]))
        elif one.key == key and one.f == "append":
            held.append((held[-1][0] + one.value, held[-1][1] + [one]))
    return held


def gets(events, part):
    """Returns the reads from the given fraction of the history onwards."""
    reads = [one for one, answer in events if answer and one.f in ("get", "read")]
    return reads[int(len(reads) * part):]


def stale(events, effects, part):
    """Makes a read miss a write that completed before the read began.

    That write began after all writes of the old value completed, so it cannot be ordered earlier.
    """
    for read in gets(events, part):
        held = versions(effects, read.key)
        seen = next(at for at, (value, _) in enumerate(held) if value == read.answer)
        for at in range(seen - 1, -1, -1):
            value, made_of = held[at]
            over = max((one.returned for one in made_of), default=-1)
            missed = [value_of[-1] for _, value_of in held[at + 1:seen + 1]]
            if any(over < one.invoked and one.returned < read.invoked for one in missed):
                read.answer = value
                return
    raise ValueError("no read can be made stale")


def ahead(events, effects, part):
    """Makes a read observe a write that began after the read completed."""
    for read in gets(events, part):
        for value, made_of in versions(effects, read.key):
            if made_of and made_of[-1].invoked > read.returned:
                read.answer = value
                return
    raise ValueError("no read can see what comes")


def lost(events, effects, part):
    """Hides an acknowledged append from all reads, although some read sees the preceding value."""
    reads = gets(events, 0)
    for append in effects[int(len(effects) * part):]:
        if append.f != "append":
            continue
        made_of = next(made for _, made in versions(effects, append.key) if append in made)
        if made_of[0].f == "put" and made_of[0].returned > append.invoked:
            continue
        seen = [read for read in reads if read.key == append.key and append.value in read.answer]
        same = [read for read in seen if read.answer.startswith(made_of[0].value)]
        if made_of[0] is not append and any(read.invoked > append.returned for read in same):
            for read in seen:
                read.answer = read.answer.replace(append.value, "")
            return
    raise ValueError("no append can be lost")


def map_line(operation, answer):
    value = operation.answer if answer else operation.value
    value = "nil" if value is None else f'"{value}"'
    kind = operation.kind if answer else "invoke"
    return (f"{{:process {operation.process}, :type :{kind}, :f :{operation.f}, "
            f':key "{operation.key}", :value {value}}}\n')


# A register, in which values repeat.

def register(rng, clients, count, values, kinds, open_count=0):
    held, left = [None], [open_count]

    def ask(rng, process, number):
        f = rng.choice(kinds)
        value = None if f == "read" else rng.randrange(values)
        if f == "cas":
            value = (value, (value + rng.randrange(1, values)) % values)
        return Operation(process, f, None, value)

    def take(operation):
        if operation.f == "read":
            operation.answer = held[0]
            return
        operation.answer = operation.value
        if operation.f == "write":
            held[0] = operation.value
        elif held[0] == operation.value[0]:
            held[0] = operation.value[1]
        elif operation.kind == "ok":
            operation.kind = "fail"

    def unanswered(operation):
        # Writes of the upper half of the values always get a response, so a read of one can be
        # wrong.
        new = written(operation)
        if left[0] and new is not None and new < values // 2 and rng.random() < 0.1:
            left[0] -= 1
            return True
        return False

    return simulate(rng, clients, count, ask, take, unanswered)


def written(operation):
    return operation.value[1] if operation.f == "cas" else operation.value


def old_value(events, effects, part):
    """Makes a read return a value that was already overwritten.

    Among the writes that completed before the read began, take the one that began last. A write
    that completed before that one cannot be the last write before the read. Any other write can, so
    its value is not used.
    """
    asked = [one for one, answer in events if not answer and one.f != "read" and one.kind != "fail"]
    for read in gets(events, part):
        over = max((one.invoked for one in asked if one.returned < read.invoked), default=-1)
        begun = [one for one in asked if one.invoked < read.returned]
        possible = {written(one) for one in begun if one.returned >= over}
        gone = [written(one) for one in begun if written(one) not in possible]
        if over >= 0 and gone:
            read.answer = gone[-1]
            return
    raise ValueError("no read can answer an old value")


def log_line(operation, answer):
    value = operation.answer if answer and operation.kind == "ok" else operation.value
    if answer and operation.kind == "info":
        value = ":timed-out"
    elif isinstance(value, tuple):
        value = f"[{value[0]} {value[1]}]"
    kind = operation.kind if answer else "invoke"
    value = "nil" if value is None else value
    return f"INFO  jepsen.util - {operation.process}\t:{kind}\t:{operation.f}\t{value}\n"


def files():
    """Lists each file's name, simulator, injected anomaly and its position, and format."""
    for clients in (1, 5, 10, 25, 50):
        make = lambda rng, clients=clients: store(rng, clients, 200 + 50 * clients)
        name = f"kv-{clients:02}"
        yield f"{name}-ok.txt", make, None, 0, map_line
        yield f"{name}-stale-late-bad.txt", make, stale, 0.95, map_line
        yield f"{name}-lost-append-bad.txt", make, lost, 0.5, map_line
        yield f"{name}-ahead-bad.txt", make, ahead, 0.5, map_line
        yield f"{name}-stale-early-bad.txt", make, stale, 0.05, map_line
    all_kinds = ["read", "write", "cas"]
    make = lambda rng: register(rng, 5, 2000, 10, all_kinds, 30)
    yield "open-30-ok.log", make, None, 0, log_line
    yield "open-30-stale-late-bad.log", make, old_value, 0.95, log_line
    yield "open-30-stale-early-bad.log", make, old_value, 0.3, log_line
    for values in (3, 5, 10):
        make = lambda rng, values=values: register(rng, 30, 1000, values, all_kinds)
        yield f"cas-30-clients-{values:02}-values-ok.log", make, None, 0, log_line
    for clients in (5, 10):
        for domain, values in (("small", 6), ("large", 1_000_000)):
            make = lambda rng, clients=clients, values=values: register(
                rng, clients, 100_000, values, ["read", "write"])
            name = f"register-100k-{clients:02}-{domain}"
            yield f"{name}-ok.log", make, None, 0, log_line
            yield f"{name}-stale-late-bad.log", make, old_value, 0.95, log_line


def main():
    parser = argparse.ArgumentParser()
    parser.add_argument("folder", type=Path)
    parser.add_argument("--seed", default="1")
    parser.add_argument("--only", default="", help="files with this in their names")
    args = parser.parse_args()
    args.folder.mkdir(parents=True, exist_ok=True)
    for name, make, damage, part, line in files():
        if args.only not in name:
            continue
        rng = random.Random(f"{args.seed} {name}")
        events, effects = make(rng)
        if damage:
            damage(events, effects, part)
        (args.folder / name).write_text("".join(line(*event) for event in events))


if __name__ == "__main__":
    main()
