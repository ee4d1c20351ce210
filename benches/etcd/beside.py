#!/usr/bin/env python3
"""Benchmarks a Quorate group against an etcd cluster, with the same load generator.

    cargo build --release -p quorate-store
    cargo build --release -p quorate-etcd-api --examples
    benches/etcd/beside.py [--seconds S] [--repeats R] [--clients 1,16,64,256] [--connections own,4]
                         [--ops put,get,get-serializable,watch,watch-stream,put-watched,keep-alive]
                         [--systems etcd,quorate,simplex,simplex=silent] [--h2load]
                         [--keys N] [--value-bytes B] [--puts N] [--folder DIR] [--json FILE]
                         [--target DIR] [--set KEY=VALUE ...]

Needs etcd (Debian: etcd-server). The systems take turns, each running all rows alone on fresh data,
so that background load affects all of them. Figures are medians over the repeats. Each group has
three processes on this machine, a heartbeat interval of 100 ms and an election timeout of 1 s, and
syncs before it replies. `simplex` has four members and a gateway, which serves all
clients; in `simplex=HOW` one member lies, as with `up --traitor p2=HOW`. Data goes into a
temporary directory in DIR, so put DIR on the disk to be measured. The script removes that directory
and stops all processes that it starts. --set passes a protocol parameter to `quorate up`.

The clients share the cores with the servers. --h2load (Debian: nghttp2-client) uses h2load as the
client, which takes less CPU time but supports only put and get, on one key per server.

CPU time is the user and system time of all servers between the first and the last request of a row,
divided by the completed operations. Memory is the highest peak RSS (VmHWM) of any process after
--puts puts from 64 clients. All systems get the same puts and keep their revision history.
"""

import argparse
import json
import os
import platform
import re
import resource
import shutil
import statistics
import subprocess
import sys
import tempfile
import time
from pathlib import Path

import groups
from groups import READY_SECONDS, Group

ROOT = Path(__file__).resolve().parents[2]


def etcd(folder, args):
    return groups.etcd(folder)


def quorate(folder, args):
    options = [word for one in args.set for word in ("--set", one)]
    return groups.quorate(folder / "group", args.target / "quorate-store", options=options)


def simplex(traitor):
    return lambda folder, args: groups.quorate(folder / "group", args.target / "quorate-store",
                                               protocol="simplex", traitor=traitor)


TRAITORS = ("worst silent equivocate conflicting-votes censor replay forge false-snapshots "
            "false-answers random flip flood").split()
SYSTEMS = {"etcd": etcd, "quorate": quorate, "simplex": simplex(None),
           **{f"simplex={traitor}": simplex(traitor) for traitor in TRAITORS}}


def load(args, group, op, clients, connections, seconds, *more):
    command = [
        *(args.target / "examples" / "load", "--endpoints", ",".join(group.endpoints)),
        *("--clients", str(clients), "--connections-per-node", connections),
        *("--seconds", str(seconds), "--value-bytes", str(args.value_bytes)),
        *("--keys", str(args.keys), "--op", op, "--json", *more),
    ]
    return subprocess.run(command, capture_output=True, text=True)


def filled(args, group):
    """Writes the initial keys, as soon as the group accepts writes."""
    until = time.monotonic() + READY_SECONDS
    while (done := load(args, group, "get", 3, "1", 0)).returncode != 0:
        if time.monotonic() > until:
            sys.exit(f"the servers do not answer: {done.stderr}")
        time.sleep(0.2)


def written(args, group):
    """Performs the number of puts given by --puts."""
    done = load(args, group, "put", 64, "own", 0, "--operations", str(args.puts))
    if done.returncode != 0:
        sys.exit(f"load has failed: {done.stderr}")


def field(number, data):
    """Encodes a length-delimited protobuf field."""
    length, left = b"", len(data)
    while left >= 128:
        length, left = length + bytes([left & 127 | 128]), left >> 7
    return bytes([number << 3 | 2]) + length + bytes([left]) + data


def h2load(args, group, op, clients):
    """Measures a row with one h2load per server, and one connection per client."""
    before, servers = group.revision(), len(group.endpoints)
    with tempfile.TemporaryDirectory() as folder:
        running = []
        for at, endpoint in enumerate(group.endpoints):
            message = field(1, b"load/%012d" % at)
            message += field(2, b"x" * args.value_bytes) if op == "put" else b""
            body, log = Path(folder, f"{at}.body"), Path(folder, f"{at}.log")
            body.write_bytes(b"\0" + len(message).to_bytes(4, "big") + message)
            command = [
                *("h2load", "-c", str(len(range(at, clients, servers))), "-d", body),
                *("-D", f"{round(args.seconds * 1000)}ms", f"--log-file={log}"),
                *("-H", "content-type: application/grpc", "-H", "te: trailers"),
                f"{endpoint}/etcdserverpb.KV/{'Put' if op == 'put' else 'Range'}",
            ]
            running.append((subprocess.Popen(command, stdout=subprocess.PIPE, text=True), log))
        took, data = [], 0
        for process, log in running:
            data += int(re.search(r"\((\d+)\) data", process.communicate()[0]).group(1))
            took += [int(line.split()[2]) / 1e3 for line in log.read_text().splitlines()]
    took.sort()
    # h2load counts gRPC errors as successes, so count new revisions or returned values instead.
    well = group.revision() - before if op == "put" else data // args.value_bytes
    return {
        "op": op, "clients": clients, "operations": len(took),
        "operations_per_second": len(took) / args.seconds, "p50_ms": took[len(took) // 2],
        "p99_ms": took[len(took) * 99 // 100], "errors": {"any": max(len(took) - well, 0)},
    }


def row(args, group, op, clients, connections):
    if op == "keep-alive":
        # Grants the leases, and renews none.
        load(args, group, op, clients, connections, 0)
    own = resource.getrusage(resource.RUSAGE_CHILDREN)
    cpu = group.cpu_seconds()
    if args.h2load:
        seen = h2load(args, group, op, clients)
    else:
        done = load(args, group, op, clients, connections, args.seconds, "--filled")
        if done.returncode != 0:
            sys.exit(f"load has failed: {done.stderr}")
        seen = json.loads(done.stdout)
    cpu = group.cpu_seconds() - cpu
    after = resource.getrusage(resource.RUSAGE_CHILDREN)
    clients_cpu = after.ru_utime + after.ru_stime - own.ru_utime - own.ru_stime
    many = max(seen["operations"], 1)
    seen["server_cpu_us"] = cpu / many * 1e6
    seen["client_cpu_us"] = clients_cpu / many * 1e6
    seen["load_average"] = os.getloadavg()[0]
    seen["errors"] = sum(seen["errors"].values())
    return seen


def sync_milliseconds(folder, size, samples=200):
    """Returns the time to write and sync `size` bytes in a preallocated file."""
    at, block, took = folder / "floor", os.urandom(size), []
    file = os.open(at, os.O_CREAT | os.O_RDWR)
    try:
        os.write(file, bytes(size * samples))
        os.fsync(file)
        for turn in range(samples):
            begun = time.perf_counter()
            os.pwrite(file, block, turn * size)
            os.fdatasync(file)
            took.append((time.perf_counter() - begun) * 1e3)
    finally:
        os.close(file)
        at.unlink()
    took.sort()
    return {"p50_ms": took[samples // 2], "p99_ms": took[samples * 99 // 100]}


def measure(args, found):
    """Runs one repeat of the benchmark on every system."""
    for system in args.systems:
        folder = Path(tempfile.mkdtemp(prefix="beside-", dir=args.folder))
        try:
            for size in (512, 65536):
                found["sync"].setdefault(str(size), []).append(sync_milliseconds(folder, size))
            with SYSTEMS[system](folder, args) as group:
                filled(args, group)
                for op in args.ops:
                    for connections in args.connections:
                        for clients in args.clients:
                            seen = row(args, group, op, clients, connections)
                            found["rows"].append({"system": system, "own": connections, **seen})
                            rate, p99 = seen["operations_per_second"], seen["p99_ms"]
                            what = f"{system} {op} {clients} {connections}"
                            print(f"{what}: {rate:.0f}/s, p99 {p99:.1f} ms", file=sys.stderr)
            if args.puts:
                (folder / "memory").mkdir()
                with SYSTEMS[system](folder / "memory", args) as group:
                    filled(args, group)
                    found["started_mib"].setdefault(system, []).extend(group.held_mib())
                    written(args, group)
                    found["held_mib"].setdefault(system, []).extend(group.held_mib())
        finally:
            shutil.rmtree(folder, ignore_errors=True)


def median(rows, name):
    return statistics.median(row[name] for row in rows)


def table(args, found):
    print("| operation | clients | connections | system | /s | ratio | p50 ms | p99 ms | "
          "server CPU µs | client CPU µs | errors |")
    print("| - | -: | - | - | -: | -: | -: | -: | -: | -: | -: |")
    for op in args.ops:
        for connections in args.connections:
            for clients in args.clients:
                keys = {system: (system, op, connections, clients) for system in args.systems}
                rows_of = {system: [one for one in found["rows"]
                                    if (one["system"], one["op"], one["own"], one["clients"]) == key]
                           for system, key in keys.items()}
                base = median(rows_of["etcd"], "operations_per_second") if "etcd" in rows_of else 0
                for system, rows in rows_of.items():
                    rate = median(rows, "operations_per_second")
                    ratio = f"{rate / base:.2f}" if base else "-"
                    shown = "own" if connections == "own" else f"{connections} a node"
                    figures = " | ".join(f"{median(rows, name):.{digits}f}" for name, digits in (
                        ("p50_ms", 2), ("p99_ms", 2), ("server_cpu_us", 0), ("client_cpu_us", 0)))
                    errors = sum(one["errors"] for one in rows)
                    print(f"| {op} | {clients} | {shown} | {system} | {rate:.0f} | {ratio} | "
                          f"{figures} | {errors} |")
    print()
    for system, held in found["held_mib"].items():
        started = statistics.median(found["started_mib"][system])
        print(f"{system}: a process held {statistics.median(held):.0f} MiB at most after "
              f"{args.puts} puts (median; {min(held):.0f} to {max(held):.0f}), and {started:.0f} "
              f"when {args.keys} keys were written")
    for size, took in found["sync"].items():
        print(f"{size} bytes written and synced: p50 {median(took, 'p50_ms'):.2f} ms, p99 "
              f"{median(took, 'p99_ms'):.2f} ms")
    loads = [one["load_average"] for one in found["rows"]]
    middle = statistics.median(loads)
    print(f"load average {min(loads):.1f} to {max(loads):.1f}, median {middle:.1f}")


def machine(args):
    cpu = re.search(r"model name\s*: (.*)", Path("/proc/cpuinfo").read_text())
    memory = re.search(r"MemTotal:\s+(\d+)", Path("/proc/meminfo").read_text())
    versions = {}
    if "etcd" in args.systems:
        said = subprocess.run(["etcd", "--version"], capture_output=True, text=True).stdout
        versions["etcd"] = said.splitlines()[0]
    if set(args.systems) - {"etcd"}:
        command = [args.target / "quorate-store", "--version"]
        said = subprocess.run(command, capture_output=True, text=True)
        versions["quorate"] = said.stdout.strip()
    return {
        "cores": os.cpu_count(), "cpu": cpu.group(1) if cpu else platform.machine(),
        "memory_gib": round(int(memory.group(1)) / 2**20, 1), "system": platform.platform(),
        "versions": versions, "command": ["benches/etcd/beside.py", *sys.argv[1:]],
    }


def main():
    words, parser = (lambda text: text.split(",")), argparse.ArgumentParser()
    numbers = lambda text: [int(one) for one in text.split(",")]
    parser.add_argument("--seconds", type=float, default=5)
    parser.add_argument("--repeats", type=int, default=3)
    parser.add_argument("--clients", type=numbers, default=[1, 16, 64, 256])
    parser.add_argument("--connections", type=words, default=["own", "4"])
    parser.add_argument("--ops", type=words, default=["put", "get", "get-serializable"])
    parser.add_argument("--systems", type=words, default=["etcd", "quorate"])
    parser.add_argument("--keys", type=int, default=10_000)
    parser.add_argument("--value-bytes", type=int, default=256)
    parser.add_argument("--puts", type=int, default=100_000)
    parser.add_argument("--folder", type=Path, default=Path(tempfile.gettempdir()))
    parser.add_argument("--target", type=Path, default=ROOT / "target" / "release")
    parser.add_argument("--set", action="append", default=[])
    parser.add_argument("--json", type=Path)
    parser.add_argument("--h2load", action="store_true")
    args = parser.parse_args()
    if args.h2load and (set(args.ops) - {"put", "get"} or args.connections != ["own"]):
        parser.error("--h2load needs --connections own, and --ops put, get or both")
    if args.h2load and not shutil.which("h2load"):
        parser.error("h2load is not there: install it (Debian: nghttp2-client)")
    if unknown := set(args.systems) - set(SYSTEMS):
        parser.error(f"no such system: {', '.join(unknown)}; there are {', '.join(SYSTEMS)}")
    needed = [args.target / "examples" / "load"]
    needed += [args.target / "quorate-store"] if set(args.systems) - {"etcd"} else []
    if absent := [str(one) for one in needed if not one.exists()]:
        parser.error(f"{', '.join(absent)} not there: build as the first lines of this file say")
    if "etcd" in args.systems and not shutil.which("etcd"):
        parser.error("etcd is not there: install it (Debian: etcd-server), or leave it out "
                     "with --systems quorate")
    about = machine(args)
    for name, said in about.items():
        print(f"{name}: {said}")
    print()
    found = {"machine": about, "rows": [], "held_mib": {}, "started_mib": {}, "sync": {}}
    for repeat in range(args.repeats):
        measure(args, found)
        print(f"repeat {repeat + 1} of {args.repeats}", file=sys.stderr)
    table(args, found)
    if args.json:
        args.json.write_text(json.dumps(found, indent=1) + "\n")


if __name__ == "__main__":
    main()
