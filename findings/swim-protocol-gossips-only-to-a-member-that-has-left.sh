#!/usr/bin/env bash
# One would expect: a member gossips to those that it takes for available.
# What happens: swim-protocol 0.6.3 draws them from a list, and a removal from that list can take
# out the wrong member. After one peer was away and another has left, all gossip goes to the one
# that has left. The peer that is online does not get new metadata.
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

away, gossip = set(), []

def network(sender, receiver, packet):
    if sender == "a" and hasattr(packet, "metadata"):
        gossip.append(receiver)
    if not away & {sender, receiver}:
        group[receiver].recv_queue.put_nowait(packet)

async def main():
    a, b = start("a", "b"), start("b", "a")

    async def settle(name, status):
        await until(lambda: {it.name: it.status.name for it in a}.get(name) == status)
        await asyncio.sleep(1)

    await settle("b", "ONLINE")
    start("c", "a")
    await settle("c", "ONLINE")
    away.add("b")
    await settle("b", "OFFLINE")
    away.remove("b")
    await settle("b", "ONLINE")
    away.add("c")
    await settle("c", "OFFLINE")
    gossip.clear()
    a.update(a.local, new_metadata={"v": b"1"})
    await asyncio.sleep(5)
    return {it.name: it.status.name for it in sorted(a.non_local)}, b.get("a").metadata["v"]

view, seen = asyncio.run(main())
print(f"a sees {view} and sets b'1'; in 100 rounds it gossips to {set(gossip)}, and b has {seen}")
sys.exit((view, set(gossip), seen) != ({"b": "ONLINE", "c": "OFFLINE"}, {"c"}, b"0"))
EOF
result=$(PYTHONPATH=lib timeout 60 python3 group.py) || { echo "changed: $result" >&2; exit 1; }
echo "$package $version: $result"
