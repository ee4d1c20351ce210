"""A right CRDT, which sends its whole state in each period. The first argument names it.

set       a set that only grows
register  the highest id wins, so a node may never see a command that is overwritten
"""

import sys

import quorate_node

KIND = sys.argv[1]


class Member(quorate_node.Node):
    NAME, LINKS, RESTARTS, CALLS = f"crdt ({KIND})", "lossy", False, ("put",)

    def __init__(self, me, n, disk):
        self.me, self.n, self.ids = me, n, []

    def merge(self, ids):
        merged = sorted({*self.ids, *ids})
        merged = merged[-1:] if KIND == "register" else merged
        for id in sorted(set(merged) - set(self.ids)):
            self.say(f"done {id}")
        self.ids = merged

    def call(self, name, id):
        self.merge([id])

    def receive(self, sender, message):
        self.merge(message)

    def timer(self, name):
        for other in set(range(self.n)) - {self.me}:
            self.send(other, tuple(self.ids))

    def label(self, message):
        return f"state {message}"

    def describe(self):
        self.say("timer gossip 100")
        self.say(f"members {' '.join(map(str, range(self.n)))}")
        self.say(f"now value {self.ids}")


quorate_node.serve(Member)
