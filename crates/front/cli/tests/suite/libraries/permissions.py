"""Ricart and Agrawala's lock. Each node enters about every 5 s, and stays for 1 s.

forgets  a node that leaves does not answer the requests that it has deferred
"""

import sys
import time

import quorate_node


class Member(quorate_node.Node):
    NAME, LINKS, CALLS = "permissions", "reliable fifo", ()
    RESTARTS, CLOCK = False, True

    def __init__(self, me, n, disk):
        self.me, self.others = me, [peer for peer in range(n) if peer != me]
        self.counter, self.ticket, self.permissions, self.deferred = 0, None, 0, []
        self.timers = {"ask": time.time() + 1.5 * me}

    def timer(self, name):
        del self.timers[name]
        if name == "ask":
            self.counter += 1
            self.ticket, self.permissions = (self.counter, self.me), 0
            for peer in self.others:
                self.send(peer, ("request", self.counter))
            return

        for peer in [] if "forgets" in sys.argv else self.deferred:
            self.send(peer, ("permission", 0))
        self.ticket, self.deferred = None, []
        self.timers["ask"] = time.time() + 4 + 0.1 * self.me

    def receive(self, sender, message):
        kind, counter = message
        self.counter = max(self.counter, counter)
        if kind == "permission":
            self.permissions += 1
            if self.permissions == len(self.others):
                self.timers["leave"] = time.time() + 1
        elif self.ticket and self.ticket < (counter, sender):
            self.deferred.append(sender)
        else:
            self.send(sender, ("permission", 0))

    def label(self, message):
        return " ".join(map(str, message))

    def describe(self):
        for name, due in self.timers.items():
            self.timer_at(name, due)
        if "leave" in self.timers:
            self.holds("job")


quorate_node.serve(Member)
