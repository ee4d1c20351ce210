"""The server p0 grants a lease, which the other nodes renew. They number their requests.

lease=S      the length of the lease, which is 60 s by default
from-answer  a client counts its lease from the answer, and its rival polls out of phase
renumbers    a client numbers its requests from 1 again after a restart
"""

import sys
import time

import quorate_node

ARGUMENTS = [word.partition("=") for word in sys.argv[1:]]
FLAGS = {name: float(value or 1) for name, _, value in ARGUMENTS}
LEASE = FLAGS.get("lease", 60)
RENEWAL, RETRY, TIMEOUT = LEASE / 3, LEASE * 3 / 4, LEASE / 12


class Member(quorate_node.Node):
    NAME, LINKS, CALLS = "numbered-lease", "lossy", ()
    RESTARTS, CLOCK = True, True

    def __init__(self, me, n, disk):
        self.owner, self.expiry, boots = disk or (None, 0, 0)
        self.boots = 0 if "renumbers" in FLAGS else boots + 1
        self.count, self.asked, self.until = 0, None, 0
        self.timers = {"ask": time.time() + me / 1000} if me else {}

    def timer(self, name):
        now = time.time()
        if name == "ask":
            self.count, self.asked, self.timers = self.count + 1, now, {"timeout": now + TIMEOUT}
            self.send(0, ("take", self.boots, self.count))
        else:
            self.asked, self.timers = None, {"ask": now + RETRY}

    def receive(self, sender, message):
        kind, *request = message
        now = time.time()
        if kind == "take":
            if self.owner == sender or now >= self.expiry:
                self.owner, self.expiry = sender, now + LEASE
            self.send(sender, ("grant" if self.owner == sender else "refusal", *request))
        elif self.asked is not None and request == [self.boots, self.count]:
            if kind == "grant":
                self.until = (now if "from-answer" in FLAGS else self.asked) + LEASE
            self.asked, self.timers = None, {"ask": now + (RENEWAL if kind == "grant" else RETRY)}

    def label(self, message):
        return " ".join(map(str, message))

    def describe(self):
        for name, due in self.timers.items():
            self.timer_at(name, due)
        if time.time() < self.until:
            self.holds("job", self.until)
        return self.owner, self.expiry, self.boots


quorate_node.serve(Member)
