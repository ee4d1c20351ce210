#!/usr/bin/env bash
# One would expect: a Raft member with a journal file remembers its term and its vote, so that a
# term has at most one leader.
# What happens: the journal of PySyncObj 0.3.15 holds neither. A member votes, is restarted with its
# journal, and votes for another candidate of the same term. Both lead. The cause is known
# (bakwc/PySyncObj#202), and 0.3.17 stores both.
set -uo pipefail
package=pysyncobj version=0.3.15

cannot() { echo "not tried: $*" >&2; exit 2; }
dir=$(mktemp -d) && cd "$dir" || exit 2
trap 'rm -rf "$dir"' EXIT
python3 -m pip -qq --disable-pip-version-check install --target lib "$package==$version" ||
  cannot "pip cannot install $package $version"

cat >group.py <<'EOF'
import collections, logging, random, sys
import pysyncobj, pysyncobj.syncobj
from pysyncobj.node import Node
from pysyncobj.transport import Transport

# The program sets the clock, and each election timeout is the shortest one, 0.4 seconds.
now = 0
pysyncobj.syncobj.monotonicTime = lambda: now
random.random = lambda: 0
logging.disable()
NAMES, links, wires = "abc", collections.defaultdict(list), {}

class Member(pysyncobj.SyncObj):
    def __init__(self, me):
        others = [Node(name) for name in NAMES if name != me]
        wire = wires[me] = Transport(None, None, None)
        wire.send = lambda to, message: links[me, to.id].append(message) or True
        config = pysyncobj.SyncObjConf(autoTick=False, journalFile=f"{me}.journal")
        super().__init__(Node(me), others, config, transport=wire)
        for other in others:
            wire._onNodeConnected(other)

def tick(name, seconds):
    global now
    now += seconds
    group[name].doTick()

def deliver(senders, receivers):
    for sender in senders:
        for receiver in receivers:
            for message in links.pop((sender, receiver), []):
                wires[receiver]._onMessageReceived(Node(sender), message)

def elect(name, voters):
    tick(name, 0.41)
    deliver(name, voters)
    deliver(voters, name)

group = {name: Member(name) for name in NAMES}
elect("a", "b")
group["b"].destroy()
group["b"] = Member("b")
for other in "ac":  # What was on its way to the old process is lost.
    links.pop((other, "b"), None)
elect("c", "b")
leaders = {name: it.raftCurrentTerm for name, it in group.items() if it._isLeader()}
print(f"b voted, and was restarted with its journal; leaders and their terms: {leaders}")
sys.exit(leaders != {"a": 1, "c": 1})
EOF
result=$(PYTHONPATH=lib python3 group.py) || { echo "changed: $result" >&2; exit 1; }
echo "$package $version: $result"
