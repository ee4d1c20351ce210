#!/usr/bin/env python3
"""Measures the CPU time for a block of Simplex, in Quorate and in commonware-consensus.

    benches/etcd/commonware.py PEER [--seconds S] [--repeats R] [--clients N]
                                    [--folder DIR] [--target DIR]

Build Quorate as for beside.py. PEER is a release build of the crate commonware-log with three
changes: it has no user interface, allows 10,000 messages a second instead of 10, and prints the
view of each finalization on a line.

Both groups have four members, Ed25519, TCP on loopback, and their logs in DIR. They take turns. The
peer's blocks are a hash alone, follow each other without a pause, and travel encrypted. The blocks
of Quorate have puts, which a gateway has signed, and which every process applies to its store. With
four clients they too follow without a pause; with one, each is final before the next is proposed.
"""

import argparse
import statistics
import tempfile
import time
from pathlib import Path

import groups

WARM_UP_BLOCKS = 200


def per_block(group, blocks, work):
    """Returns the CPU time of each process for a block during `work`, in ms."""
    before, first = group.cpu_seconds_each(), blocks()
    work()
    after, count = group.cpu_seconds_each(), blocks() - first
    return [(end - start) / count * 1e3 for start, end in zip(before, after)]


def peer(folder, args):
    ports = groups.ports(4)
    commands = [[args.peer, "--me", f"{at}@{port}", "--participants", "0,1,2,3",
                 "--storage-dir", folder / f"p{at}",
                 *(["--bootstrappers", f"0@127.0.0.1:{ports[0]}"] if at else [])]
                for at, port in enumerate(ports)]
    blocks = lambda at=0: len((folder / f"p{at}.log").read_text().splitlines())
    with groups.Group(folder, commands, []) as group:
        groups.until("all finalize", lambda: min(map(blocks, range(4))) > WARM_UP_BLOCKS)
        return per_block(group, blocks, lambda: time.sleep(args.seconds))


def quorate(folder, args):
    with groups.quorate(folder, args.target / "quorate-store", protocol="simplex") as group:
        group.ready()
        load = [args.target / "examples" / "load", "--endpoints", group.endpoints[0], "--filled",
                "--op", "put", "--clients", args.clients, "--seconds", args.seconds]
        # The index is the view of the last block. Only a stall of 100 ms has a view skipped.
        blocks = lambda: int(group.statuses()[0]["raftIndex"])
        return per_block(group, blocks, lambda: groups.run(*load))


def main():
    parser = argparse.ArgumentParser()
    parser.add_argument("peer", type=Path)
    parser.add_argument("--seconds", type=float, default=5)
    parser.add_argument("--clients", type=int, default=4)
    parser.add_argument("--repeats", type=int, default=3)
    parser.add_argument("--folder", type=Path)
    parser.add_argument("--target", type=Path, default=Path(__file__).parents[2] / "target/release")
    args, times = parser.parse_args(), {peer: [], quorate: []}
    for _ in range(args.repeats):
        for system, found in times.items():
            with tempfile.TemporaryDirectory(dir=args.folder) as folder:
                found.append(system(Path(folder), args))
    median = lambda system, count: statistics.median(sum(one[:count]) for one in times[system])
    print("| processes | CPU ms for a block | ratio |\n| - | -: | -: |")
    for name, ms in [("commonware-consensus, four members", median(peer, 4)),
                     ("Quorate, four members", median(quorate, 4)),
                     ("Quorate, with the gateway", median(quorate, 5))]:
        print(f"| {name} | {ms:.2f} | {ms / median(peer, 4):.2f} |")


if __name__ == "__main__":
    main()
