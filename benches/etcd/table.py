#!/usr/bin/env python3
"""Compares Quorate with etcd under the workloads of a large cluster, in one table with ratios.

    cargo build --release -p quorate-store
    cargo build --release -p quorate-etcd-api --example load
    benches/etcd/table.py [--rows large,million,busy,kubernetes,rates] [--quorate PROGRAM]
                        [--before PROGRAM] [--load PROGRAM] [--scale F] [--folder DIR] [--json FILE]

Each row starts a new group of three of each system in turn. --before is an older Quorate, as a third
system. --scale reduces sizes and durations, for a trial run. etcd is taken from the PATH.

large       Values of 1 MB from one client up to the default quota of 2 GiB, for a minute at most.
            Then all members are killed and restarted. Rejections at the quota are expected.
million     A million keys of 100 bytes. The CPU time to read 500 keys from a random key on. The
            resident memory of the median member, and again after all is deleted and compacted.
busy        One client at a follower, while a busy loop runs for each of four neighbours.
kubernetes  The CPU time of all members for 2,000 ConfigMaps of 2 kB. KUBERNETES_BIN must name a
            folder with kube-apiserver: benches/kubernetes/run.sh installs one.
rates       Puts and linearizable reads a second, with a connection for each client.
"""

import argparse
import json
import os
import signal
import statistics
import sys
import tempfile
import time
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

import groups
from groups import Group, b64, run

ROOT = Path(__file__).resolve().parents[2]
sys.path.insert(0, str(ROOT / "peers" / "kubernetes"))
from control_plane import ControlPlane


def load(args, endpoints, op, clients, *more):
    command = ["--endpoints", ",".join(endpoints), "--op", op, "--clients", clients, *more]
    return json.loads(run(args.load, *command, "--connections-per-node", "own", "--json"))


def answered(seen):
    """Returns the figures of a load, which are valid only if no request failed."""
    if seen["errors"]:
        raise RuntimeError(f"requests have failed: {seen['errors']}")
    return seen


def large(args, group):
    term = group.term()
    seen = load(args, group.endpoints, "fill", 1, "--value-bytes", 1_000_000,
                "--keys", round(2400 * args.scale), "--seconds", 60)
    full = sum(many for text, many in seen["errors"].items() if "space exceeded" in text)
    yield "1 MB values: written", seen["operations"]
    yield "1 MB values: the quota was reached", full
    yield "1 MB values: failed requests", sum(seen["errors"].values()) - full
    yield "1 MB values: elections", group.term() - term
    group.kill()
    began = time.monotonic()
    group.start()
    group.ready(40)
    yield "1 MB values: seconds until all answer after a restart", time.monotonic() - began
    term = group.term()
    seen = load(args, group.endpoints, "get", 1, "--filled", "--keys", seen["operations"],
                "--seconds", 5 * args.scale)
    yield "1 MB values: failed reads after the restart", sum(seen["errors"].values())
    yield "1 MB values: further elections after the restart", group.term() - term


def million(args, group):
    keys = ("--keys", round(1_000_000 * args.scale), "--value-bytes", 100)
    answered(load(args, group.endpoints, "fill", 8, *keys, "--seconds", 1000))
    group.ready()
    memory = lambda: statistics.median(group.held_mib("VmRSS"))
    # Let background work from the writes finish, so that it is not charged to the reads.
    time.sleep(5 * args.scale)
    yield "a million keys: MiB of a member", memory()
    cpu = group.cpu_seconds()
    pages = answered(load(args, group.endpoints, "page", 3, *keys, "--seconds", 5 * args.scale))
    cpu = group.cpu_seconds() - cpu
    yield "a million keys: CPU of a page of 500, ms", cpu / pages["operations"] * 1e3
    for first in range(0, keys[1], 100_000):
        part = {"key": b64(f"load/{first:012}"), "range_end": b64(f"load/{first + 100_000:012}")}
        group.call("kv/deleterange", part, seconds=60)
    # A compaction keeps the deletions of its own revision.
    last = group.call("kv/put", {"key": b64("last")})["header"]["revision"]
    # etcd takes minutes to finish, so each system is measured at the same time after the request.
    group.call("kv/compaction", {"revision": last}, seconds=60)
    time.sleep(20 * args.scale)
    yield "a million keys: MiB 20 s after delete and compaction", memory()


def busy(args, group):
    follower = [group.endpoints[(group.leader() + 1) % 3]]
    load(args, follower, "fill", 1, "--keys", 100)
    folder = group.folder / "busy"
    folder.mkdir()
    with Group(folder, [["sh", "-c", "while :; do :; done"]] * 4, []):
        for op in ("put", "get"):
            seen = load(args, follower, op, 1, "--keys", 100, "--filled", "--seconds", 4 * args.scale)
            yield f"four busy loops: median {op}, ms", answered(seen)["p50_ms"]


def kubernetes(args, group):
    with ControlPlane(group.folder / "api", group) as api, ThreadPoolExecutor(8) as pool:
        cpu = group.cpu_seconds()
        list(pool.map(api.create, (f"c{number}" for number in range(round(2000 * args.scale)))))
        yield "2,000 creations through kube-apiserver: CPU, s", group.cpu_seconds() - cpu


def rates(args, group):
    answered(load(args, group.endpoints, "fill", 3))
    for op in ("put", "get"):
        for clients in (64, 256):
            seen = load(args, group.endpoints, op, clients, "--filled", "--seconds", 4 * args.scale)
            yield f"{op}s a second, {clients} clients", answered(seen)["operations_per_second"]


ROWS = {row.__name__: row for row in (large, million, busy, kubernetes, rates)}


def main():
    parser, target = argparse.ArgumentParser(usage=__doc__), ROOT / "target" / "release"
    parser.add_argument("--rows", type=lambda text: text.split(","), default=list(ROWS))
    parser.add_argument("--quorate", type=Path, default=target / "quorate-store")
    parser.add_argument("--before", type=Path)
    parser.add_argument("--load", type=Path, default=target / "examples" / "load")
    parser.add_argument("--scale", type=float, default=1)
    parser.add_argument("--folder", type=Path)
    parser.add_argument("--json", type=Path)
    args = parser.parse_args()
    if unknown := set(args.rows) - set(ROWS):
        parser.error(f"no such row: {', '.join(unknown)}")
    if "kubernetes" in args.rows and "KUBERNETES_BIN" not in os.environ:
        parser.error("the row kubernetes needs KUBERNETES_BIN")
    programs = {"etcd": None, **({"before": args.before} if args.before else {})}
    programs["quorate"] = args.quorate
    found, failures, loads = {}, [], [os.getloadavg()[0]]
    for row in args.rows:
        for system, program in programs.items():
            with tempfile.TemporaryDirectory(prefix="table-", dir=args.folder) as folder:
                at = Path(folder, system)
                try:
                    with groups.quorate(at, program) if program else groups.etcd(at) as group:
                        group.ready()
                        for name, figure in ROWS[row](args, group):
                            found.setdefault(name, {})[system] = figure
                            print(f"{system}: {name}: {figure:.2f}", file=sys.stderr)
                except (OSError, RuntimeError) as error:
                    failures.append(f"{system} has not finished the row {row}: {error}")
            loads.append(os.getloadavg()[0])
    ours = list(programs)[1:]
    heads = [*programs, *(f"{system} / etcd" for system in ours)]
    print(f"| | {' | '.join(heads)} |\n| - |{' -: |' * len(heads)}")
    for name, figures in found.items():
        cells = [figures.get(system) for system in programs]
        cells += [one / cells[0] if cells[0] and one is not None else None for one in cells[1:]]
        shown = lambda one: "-" if one is None else f"{one:,.0f}" if one >= 100 else f"{one:.3g}"
        print(f"| {name} | {' | '.join(map(shown, cells))} |")
    print("", *failures, sep="\n")
    print(f"{run('etcd', '--version').splitlines()[0]}; {os.cpu_count()} cores; scale {args.scale}; "
          f"load average {min(loads):.1f} to {max(loads):.1f}")
    if args.json:
        args.json.write_text(json.dumps({"figures": found, "failures": failures}, indent=1) + "\n")


if __name__ == "__main__":
    signal.signal(signal.SIGTERM, lambda *_: sys.exit("ended"))
    main()
