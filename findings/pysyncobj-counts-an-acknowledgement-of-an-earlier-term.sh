#!/usr/bin/env bash
# One would expect: a command that is answered with SUCCESS is on a majority, and every later leader
# has it.
# What happens: in PySyncObj 0.3.17 an acknowledgement names an index but no term. A member that
# leads for the second time counts one from its first term, which was for other entries. It answers
# SUCCESS for a command that two of five hold, and the other three go on without it. Nobody crashes,
# and each link delivers everything in order, within the connection timeout.
set -uo pipefail
package=pysyncobj version=0.3.17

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
NAMES, links, wires = "abcde", collections.defaultdict(list), {}

class Member(pysyncobj.SyncObj):
    def __init__(self, me):
        others = [Node(name) for name in NAMES if name != me]
        wire = wires[me] = Transport(None, None, None)
        wire.send = lambda to, message: links[me, to.id].append(message) or True
        config = pysyncobj.SyncObjConf(autoTick=False, journalFile=f"{me}.journal")
        super().__init__(Node(me), others, config, transport=wire)
        for other in others:
            wire._onNodeConnected(other)
        self.items = []

    @pysyncobj.replicated
    def add(self, item):
        self.items.append(item)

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
answers = []

def add(name, *items, callback=None):
    for item in items:
        group[name].add(item, callback=callback)
    tick(name, 0)  # The leader appends,
    tick(name, 0.11)  # and sends with its next heartbeat.

# Term 1: only b gets the entries of a. The link from b to a is slow.
elect("a", "cd")
add("a", "old 1", "old 2")
deliver("a", "b")
# Term 2: c overwrites the log of a.
elect("c", "de")
deliver("c", "ade")
# Term 3: only c gets the command of a. Then the acknowledgement of b arrives.
elect("a", "cd")
add("a", "paid", callback=lambda _, reason: answers.append(reason))
deliver("a", "c")
deliver("c", "a")
tick("a", 0)
before = list(answers)
deliver("b", "a")
tick("a", 0)
# Term 4: the other three elect d. Then all links are fast again.
elect("d", "be")
add("d", "next")
for _ in range(6):
    deliver("d", NAMES)
    deliver(NAMES, NAMES)
    for name in NAMES:
        tick(name, 0.03)

success = not before and answers == [pysyncobj.FAIL_REASON.SUCCESS]
items = {name: it.items for name, it in group.items()}
print(f"SUCCESS for 'paid' upon the old acknowledgement: {success}; "
      f"applied after {now:.1f} s, in term {group['d'].raftCurrentTerm}: {items}")
sys.exit(not (success and all(items[name] == ["next"] for name in "bcde")))
EOF
result=$(PYTHONPATH=lib python3 group.py) || { echo "changed: $result" >&2; exit 1; }
echo "$package $version: $result"
