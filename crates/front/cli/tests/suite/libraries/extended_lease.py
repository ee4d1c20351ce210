"""The server p0 grants a lease of 30 s, which a call takes or extends. A client waits for 0.5 s.

blind  the server extends any lease that has not expired, without asking whose it is
"""

import sys
import time

import quorate_node

LEASE, TIMEOUT = 30, 0.5


class Member(quorate_node.Node):
    NAME, LINKS, CALLS = "extended-lease", "tcp", ("lock", "extend")
    RESTARTS, CLOCK = False, True

    def __init__(self, me, n, disk):
        self.me, self.owner, self.expiry = me, None, 0
        self.asked, self.until = None, 0

    def call(self, name, number):
        now = time.time()
        if self.me and self.asked is None and (name == "extend") == (now < self.until):
            self.asked = now
            self.send(0, (name, now))

    def timer(self, name):
        self.asked = None

    def receive(self, sender, message):
        kind, asked = message
        now = time.time()
        if kind == "grant":
            if asked == self.asked:
                self.asked, self.until = None, asked + LEASE
            return

        is_free = now >= self.expiry
        may_extend = not is_free and (self.owner == sender or "blind" in sys.argv)
        if is_free if kind == "lock" else may_extend:
            self.owner, self.expiry = sender, now + LEASE
            self.send(sender, ("grant", asked))

    def label(self, message):
        return " ".join(map(str, message))

    def describe(self):
        if self.asked is not None:
            self.timer_at("timeout", self.asked + TIMEOUT)
        if time.time() < self.until:
            self.holds("job", self.until)


quorate_node.serve(Member)
