"""The server p0 grants a lock on request. A client has a flag, so its hold names no end.

lease=S   the server gives the lock away again after S seconds, and otherwise never
trusts=S  a client clears its flag at its first tick S seconds after its request
named     a client names that time as the end of its hold
ticker=S  each client has a ticker
"""

import math
import sys
import time

import quorate_node

ARGUMENTS = [word.partition("=") for word in sys.argv[1:]]
FLAGS = {name: float(value or 1) for name, _, value in ARGUMENTS}
LEASE, TRUSTED = FLAGS.get("lease", math.inf), FLAGS.get("trusts", math.inf)


class Member(quorate_node.Node):
    NAME, LINKS, CALLS = "flag lock", "lossy no-duplicates", ("acquire", "release")
    RESTARTS = CLOCK = True

    def __init__(self, me, n, disk):
        self.me, self.token, self.until = me, None, 0
        self.owner, self.expiry = disk or (None, 0)
        self.tick = time.time() + FLAGS.get("ticker", 0)

    def call(self, name, id):
        if self.me and name == "acquire" and not self.until:
            self.token = id
            self.send(0, ("ask", id, time.time()))
        elif name == "release" and self.token:
            self.send(0, ("free", self.token, 0))
            self.token, self.until = None, 0

    def timer(self, name):
        self.tick = time.time() + FLAGS.get("ticker", 0)
        if time.time() >= self.until:
            self.until = 0

    def receive(self, sender, message):
        kind, token, asked = message
        if kind == "ask" and time.time() >= self.expiry:
            self.owner, self.expiry = token, time.time() + LEASE
            self.send(sender, ("grant", token, asked))
        elif kind == "free" and token == self.owner:
            self.owner, self.expiry = None, 0
        elif kind == "grant" and token == self.token and time.time() < asked + TRUSTED:
            self.until = asked + TRUSTED

    def label(self, message):
        return " ".join(map(str, message))

    def describe(self):
        if self.me and "ticker" in FLAGS:
            self.timer_at("tick", self.tick)
        if self.until:
            self.holds("job", self.until if "named" in FLAGS else None)
        return self.owner, self.expiry


quorate_node.serve(Member)
