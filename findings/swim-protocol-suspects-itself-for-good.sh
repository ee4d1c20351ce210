#!/usr/bin/env bash
# One would expect: a member is always online in its own view, as the glossary says, and refutes a
# suspicion of itself.
# What happens: a member of swim-protocol 0.6.3 that hears of such a suspicion starts the timeout
# for itself. If packets are lost until that ends, it stays suspect in its own view after the
# network has healed. It keeps telling the other so, whose view of it changes back and forth.
set -uo pipefail
package=swim-protocol version=0.6.3

cannot() { echo "not tried: $*" >&2; exit 2; }
dir=$(mktemp -d) && cd "$dir" || exit 2
trap 'rm -rf "$dir"' EXIT
python3 -m pip -qq --disable-pip-version-check install --target lib \
  "$package==$version" typing-extensions==4.16.0 || cannot "pip cannot install $package $version"

cat >group.py <<'EOF'
import asyncio, sys
from swimprotocol.config import BaseConfig
from swimprotocol.members import Members
from swimprotocol.worker import Worker

# These are the default times, divided by ten.
TIMES = dict(ping_interval=0.1, ping_timeout=0.03, ping_req_timeout=0.09, suspect_timeout=0.5,
             sync_interval=0.05)
group, tasks = {}, []

def start(name, peer):
    config = BaseConfig(secret="s", local_name=name, peers=[peer], local_metadata={"v": b"0"},
                        **TIMES)
    worker = group[name] = Worker(config, Members(config))
    async def transmit():
        while True:
            member, packet = await worker.send_queue.get()
            network(name, member.name, packet)
    tasks.extend(map(asyncio.create_task, [worker.run(), transmit()]))
    return worker.members

async def until(condition):
    while not condition():
        await asyncio.sleep(0.01)

cut = set()

def network(sender, receiver, packet):
    if sender not in cut:
        group[receiver].recv_queue.put_nowait(packet)
        if getattr(packet, "name", "") == "a" == receiver and hasattr(packet, "status"):
            if packet.status.name == "SUSPECT" and cut:
                cut.add("b")  # Now that a has heard of the suspicion, the other direction fails.

async def main():
    a, b = start("a", "b"), start("b", "a")
    await asyncio.sleep(1)
    cut.add("a")
    await until(lambda: "b" in cut)
    await asyncio.sleep(1)
    cut.clear()
    await asyncio.sleep(5)
    changes = []
    async def note(member):
        changes.append(member.name)
    async with b.listener.on_notify(note):
        await asyncio.sleep(3)
    return a.local.status.name, changes.count("a")

status, changes = asyncio.run(main())
print(f"80 probes after the network has healed, a sees itself as {status}; "
      f"during the last 30, b was told of {changes} changes of a")
sys.exit(status != "SUSPECT" or changes < 5)
EOF
result=$(PYTHONPATH=lib timeout 60 python3 group.py) || { echo "changed: $result" >&2; exit 1; }
echo "$package $version: $result"
