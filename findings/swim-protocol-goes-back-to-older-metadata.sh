#!/usr/bin/env bash
# One would expect: the latest metadata of a member reaches all others, as the introduction says.
# What happens: swim-protocol 0.6.3 takes what a member says about itself without comparing the
# clocks. One overtaken packet brings the older metadata back. If the answer to it is lost, the
# newer is not sent again, and the two members differ until the next change.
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

late, lost = [], []

def is_answer(packet):
    return (packet.name, packet.clock) == (late[0].name, late[0].clock)

def network(sender, receiver, packet):
    if getattr(packet, "metadata", None) == {"v": b"1"} and not late:
        late.append(packet)  # This one packet is slow.
    elif late and type(packet).__name__ == "GossipAck" and is_answer(packet) and not lost:
        lost.append(packet)  # And this one is lost.
    else:
        group[receiver].recv_queue.put_nowait(packet)

async def main():
    a, b = start("a", "b"), start("b", "a")
    await asyncio.sleep(1)
    a.update(a.local, new_metadata={"v": b"1"})
    await until(lambda: late)
    a.update(a.local, new_metadata={"v": b"2"})
    await until(lambda: b.get("a").metadata == {"v": b"2"})
    group["b"].recv_queue.put_nowait(late[0])
    await asyncio.sleep(5)
    return a.local.metadata["v"], b.get("a").metadata["v"], b.get("a").status.name

own, seen, status = asyncio.run(main())
print(f"a has {own}; 100 rounds of gossip later, b sees a as {status} with {seen}")
sys.exit((own, seen, status) != (b"2", b"1", "ONLINE"))
EOF
result=$(PYTHONPATH=lib timeout 60 python3 group.py) || { echo "changed: $result" >&2; exit 1; }
echo "$package $version: $result"
