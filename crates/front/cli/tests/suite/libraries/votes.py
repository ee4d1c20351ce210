"""An election that sends its vote before it saves it, so a crash between the two gives two leaders.

One step does both, which hides the bug. With the argument `task`, the write is a task of its own.
"""

import sys

import quorate_node

WRITES_LATER = sys.argv[1:] == ["task"]


class Member(quorate_node.Node):
    NAME, LINKS, RESTARTS, CALLS = "votes", "lossy no-duplicates", True, ()

    def __init__(self, me, n, disk):
        self.me, self.n, self.voters = me, n, set()
        self.vote = self.saved = disk or (0, None)

    def timer(self, name):
        self.vote = self.saved = (self.vote[0] + 1, self.me)
        self.voters = {self.me}
        for other in set(range(self.n)) - {self.me}:
            self.send(other, ("ask", self.vote[0]))

    def receive(self, sender, message):
        kind, term = message
        if kind == "ask" and term > self.vote[0]:
            self.vote = (term, sender)
            self.send(sender, ("grant", term))
            if not WRITES_LATER:
                self.task("write")
        elif kind == "grant" and self.vote == (term, self.me) and self.voters:
            self.voters.add(sender)
            if 2 * len(self.voters) > self.n:
                self.say(f"agree leader/{term} p{self.me}")

    def task(self, name):
        self.saved = self.vote

    def label(self, message):
        return " ".join(map(str, message))

    def describe(self):
        self.say(f"timer election 1000\nround {self.vote[0]}")
        if self.saved != self.vote:
            self.say("task write")
        return self.saved


quorate_node.serve(Member)
