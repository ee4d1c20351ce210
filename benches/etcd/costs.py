#!/usr/bin/env python3
"""Measures what a start, a backup, a restore and clients that wait cost, and the rates under load.

    benches/etcd/costs.py [--earlier PROGRAM] [--repeats R] [start] [waiting] [rates]

Build as for beside.py. Three members of etcd, of this build and of an earlier one take turns.
Figures are medians. Needs etcd, etcdctl and GNU time.
"""

import argparse
import json
import resource
import socket
import statistics
import subprocess
import tempfile
import time
from collections import defaultdict
from contextlib import ExitStack
from pathlib import Path
from subprocess import PIPE

import groups
from groups import b64, run, until


def load(args, group, op, clients, *more):
    return [args.target / "examples" / "load", "--endpoints", ",".join(group.endpoints), "--json",
            "--op", op, "--clients", str(clients), "--connections-per-node", "own", *map(str, more)]


def peak_mib(*command):
    with tempfile.NamedTemporaryFile("r") as report:
        run("/usr/bin/time", "-f", "%M", "-o", report.name, *command)
        return int(report.read()) / 1024


def start(args, group, program):
    """All members are killed under load, when they have 1 GiB in values of 10 kB."""
    command = load(args, group, "put", 32, "--seconds", 900, "--value-bytes", 10_000, "--keys", 10**9)
    with subprocess.Popen(command, stdout=subprocess.DEVNULL) as writing:
        until("1 GiB is written", lambda: group.revision() * 10_000 > 2**30, 900)
        group.kill()
        writing.kill()
    group.start()
    group.ready()
    yield "start: CPU s of a member", statistics.mean(group.cpu_seconds_each())
    yield "start: most MiB", max(group.held_mib())
    if program:
        file, address = group.folder / "backup.db", group.endpoints[0].removeprefix("http://")
        yield "backup: most MiB", peak_mib(program, "backup", "--from", address, file)
        yield "restore: most MiB", peak_mib(program, "restore", file, "--data", group.folder / "new")


def post(links, endpoint, path, request):
    """Sends a request on a connection that stays open."""
    link = links.enter_context(socket.create_connection(("127.0.0.1", endpoint.rpartition(":")[2])))
    body = json.dumps(request)
    link.sendall(f"POST /v3/{path} HTTP/1.1\r\nHost: a\r\nContent-Length: {len(body)}\r\n\r\n{body}".encode())


def waiting(args, group, _):
    def put_ms():
        before = group.cpu_seconds()
        run(*load(args, group, "put", 3, "--operations", 6_000))
        return (group.cpu_seconds() - before) / 6

    alone = put_ms()
    yield "CPU ms of a put", alone
    with ExitStack() as links:
        for stream in range(10):
            command = ["etcdctl", "--endpoints", group.endpoints[stream % 3], "watch", "-i"]
            watcher = links.enter_context(subprocess.Popen(command, stdin=PIPE, stdout=PIPE, text=True))
            links.callback(watcher.kill)
            lines = [f"watch --prefix {side}/{stream}/{n}/" for side in "az" for n in range(1_000)]
            # The last watch has an event, which shows that all are there.
            revision = group.call("kv/put", {"key": b64("last")})["header"]["revision"]
            print(*lines, f"watch last --rev {revision}", sep="\n", file=watcher.stdin, flush=True)
            watcher.stdout.readline()
        yield "... beside 20,000 watches, as a ratio", put_ms() / alone
    with ExitStack() as links:
        before = group.revision()
        for client in range(1_000):
            post(links, group.endpoints[client % 3], "lock/lock", {"name": b64(f"lock{client % 100}")})
        until("all wait", lambda: group.revision() >= before + 1_000)
        time.sleep(1)
        yield "... beside 900 waiters for locks, as a ratio", put_ms() / alone


def rates(args, group, _):
    for op in "put", "get":
        for clients in 1, 64, 256:
            seen = json.loads(run(*load(args, group, op, clients, "--seconds", 3, "--value-bytes", 256)))
            yield f"{op}s a second, {clients} at once", seen["operations_per_second"]


def main():
    parts = {part.__name__: part for part in (start, waiting, rates)}
    parser = argparse.ArgumentParser()
    parser.add_argument("parts", nargs="*", default=list(parts))
    parser.add_argument("--earlier", type=Path)
    parser.add_argument("--repeats", type=int, default=3)
    parser.add_argument("--target", type=Path, default=Path(__file__).resolve().parents[2] / "target/release")
    args = parser.parse_args()
    resource.setrlimit(resource.RLIMIT_NOFILE, [resource.getrlimit(resource.RLIMIT_NOFILE)[1]] * 2)
    programs = {"etcd": None, **({"earlier": args.earlier} if args.earlier else {}),
                "this build": args.target / "quorate-store"}
    print(f"| | {' | '.join(programs)} |\n| - |{' -: |' * len(programs)}")
    for part in args.parts:
        rows = defaultdict(lambda: defaultdict(list))
        for name, program in list(programs.items()) * args.repeats:
            with tempfile.TemporaryDirectory() as folder:
                folder = Path(folder, "group")
                with groups.quorate(folder, program) if program else groups.etcd(folder) as group:
                    group.ready()
                    for row, figure in parts[part](args, group, program):
                        rows[row][name].append(figure)
        for row, of in rows.items():
            figures = (f"{statistics.median(of[name]):.2f}" if of[name] else "" for name in programs)
            print(f"| {row} | {' | '.join(figures)} |", flush=True)


if __name__ == "__main__":
    main()
