"""A log with the fixed leader p0, and one flaw that the first argument names.

none       it is right
snapshots  it is right, and a follower that has missed something gets the whole log at once
unindexed  the same, but its adapter never says `reach`
mute       once a follower has missed an entry, the leader never answers a read again
jammed     after the same, it never finishes a flush again
lazy       a follower asks for a missing entry only when a later one arrives
panics     a follower raises an error if an entry arrives early
splits     it panics like that, and after a second entry it applies a duplicate again
"""

import sys

import quorate_node

FLAW = sys.argv[1]
HAS_SNAPSHOTS = FLAW in ("snapshots", "unindexed")


class Member(quorate_node.Node):
    NAME, LINKS, RESTARTS = f"small log ({FLAW})", "lossy", False
    CALLS = ("put", "flush") if FLAW == "jammed" else ("put", "read")

    def __init__(self, me, n, disk):
        self.me, self.n, self.log, self.has_resent = me, n, [], False

    def call(self, name, id):
        if name == "put":
            self.send(0, ("put", id, 0))
        elif name == "read" and self.me == 0:
            self.say(f"begin {id}")
            if not (FLAW == "mute" and self.has_resent):
                self.say(f"end {id} {len(self.log)}")
        elif name == "flush" and self.me == 0 and not self.has_resent:
            self.say(f"done {id}")

    def apply(self, id):
        self.log.append(id)
        self.say(f"agree log/{len(self.log)} put {id}")
        self.say(f"done {id}")
        self.say_index()

    def say_index(self):
        if FLAW != "unindexed":
            self.say(f"reach {len(self.log)}")

    def receive(self, sender, message):
        kind, first, second = message
        if kind == "put" and first not in self.log:
            self.apply(first)
            for other in range(1, self.n):
                self.send(other, ("entry", len(self.log), first))
        elif kind == "entry":
            self.receive_entry(first, second)
        elif kind == "snapshot" and first > len(self.log):
            self.log = list(second)
            self.say_index()
        elif kind == "have" and first < len(self.log) and HAS_SNAPSHOTS:
            self.send(sender, ("snapshot", len(self.log), tuple(self.log)))
        elif kind == "have" and first < len(self.log):
            self.has_resent = True
            for index in range(first, len(self.log)):
                self.send(sender, ("entry", index + 1, self.log[index]))

    def receive_entry(self, index, id):
        if index == len(self.log) + 1 or FLAW == "splits" and index == len(self.log) >= 2:
            self.apply(id)
        elif index > len(self.log) and FLAW in ("panics", "splits"):
            raise IndexError("a gap in the log")
        elif index > len(self.log) and FLAW == "lazy":
            self.send(0, ("have", len(self.log), 0))

    def timer(self, name):
        if FLAW != "lazy":
            self.send(0, ("have", len(self.log), 0))

    def label(self, message):
        return " ".join(map(str, message))

    def describe(self):
        if self.me:
            self.say("timer ask 100")
        self.say("members 0")
        if FLAW == "lazy" or HAS_SNAPSHOTS:
            self.say("members 0 1 2")
        return self.log


quorate_node.serve(Member)
