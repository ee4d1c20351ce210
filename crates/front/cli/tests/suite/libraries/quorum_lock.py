"""A lock without a lease, like minio/dsync. Each node is a server and a client.

A client holds the lock for 5 s if a majority has granted it within 50 ms, and then gives all grants
back. A server keeps its grant in memory, so restarts during a hold give the lock away twice.
With the argument `saves`, a server keeps its grant on its disk, which is right.
"""

import sys
import time

import quorate_node

SAVES = sys.argv[1:] == ["saves"]


class Member(quorate_node.Node):
    NAME, LINKS, CALLS = "quorum lock", "lossy no-duplicates", ("lock",)
    RESTARTS = CLOCK = True

    def __init__(self, me, n, disk):
        self.n, self.granted = n, disk
        self.attempt, self.grants, self.is_holding, self.due = None, set(), False, None

    def broadcast(self, kind):
        for node in range(self.n):
            self.send(node, (kind, self.attempt))

    def call(self, name, id):
        if self.attempt is None:
            self.attempt, self.grants, self.due = id, set(), time.time() + 0.05
            self.broadcast("lock")

    def receive(self, sender, message):
        kind, attempt = message
        if kind == "lock" and self.granted is None:
            self.granted = attempt
            self.send(sender, ("grant", attempt))
        elif kind == "unlock" and self.granted == attempt:
            self.granted = None
        elif kind == "grant" and attempt == self.attempt and not self.is_holding:
            self.grants.add(sender)
            if 2 * len(self.grants) > self.n:
                self.is_holding, self.due = True, time.time() + 5

    def timer(self, name):
        self.broadcast("unlock")
        self.attempt, self.is_holding, self.due = None, False, None

    def label(self, message):
        return " ".join(map(str, message))

    def describe(self):
        if self.due:
            self.timer_at("release", self.due)
        if self.is_holding:
            self.holds("job")
        return self.granted if SAVES else None


quorate_node.serve(Member)
