"""A lock whose server p0 grants it for 1,100 ms. A client trusts it for 900 ms from its request.

That is right up to a drift of 10 %, where 900 / 0.9 = 1100 / 1.1. The argument names a variant:

- `arrival`: a client counts from the arrival of the grant, so a late grant does harm.
- `timer`: a client lets go when a timer fires, so a pause of over 200 ms does harm.
- `stamp`: the server sends the end as a time on its own clock, so a skew of over 200 ms does harm.
- `tight`: a client trusts the whole lease, which is right without drift.
- `wedges`: the server never lets a lease expire.
- `broken`: the adapter writes a line that has no meaning.
- `forgets`: a client that crashes loses its lock, and tells the server so when it is back.
"""

import sys
import time

import quorate_node

VARIANT = sys.argv[1]
GRANTED, TRUSTED = 1.1, 1.1 if VARIANT == "tight" else 0.9


class Member(quorate_node.Node):
    NAME, LINKS, CALLS = "timed lease", "reliable", ("lock",)
    RESTARTS, CLOCK = VARIANT == "forgets", True

    def __init__(self, me, n, disk):
        self.me, self.booted = me, time.time()
        self.until, self.grant = disk if disk and me == 0 else (0, None)
        if disk and me:
            self.send(0, ("back", self.booted))

    def call(self, name, id):
        if self.me:
            self.send(0, ("ask", time.time()))

    def receive(self, sender, message):
        kind, stamp = message
        is_wedged = VARIANT == "wedges" and self.grant
        if kind == "ask" and time.time() >= self.until and not is_wedged:
            self.until, self.grant = time.time() + GRANTED, (sender, stamp)
            self.send(sender, ("grant", time.time() if VARIANT == "stamp" else stamp))
        elif kind == "back" and self.grant and self.grant[0] == sender and self.grant[1] < stamp:
            self.until = 0
        elif kind == "grant" and stamp >= self.booted:
            until = (time.time() if VARIANT == "arrival" else stamp) + TRUSTED
            self.until = until if until > time.time() else self.until

    def timer(self, name):
        self.until = 0

    def label(self, message):
        return " ".join(map(str, message))

    def describe(self):
        if VARIANT == "broken" and time.time() > 0:
            self.say("timer late at noon")
        if self.me and self.until and VARIANT == "timer":
            self.timer_at("expiry", self.until)
            self.holds("job")
        elif self.me:
            self.holds("job", self.until)
        return self.until, self.grant


quorate_node.serve(Member)
