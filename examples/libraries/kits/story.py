"""The node of the test of the kits: see test.sh."""

import sys
import time

import quorate_node


class Member(quorate_node.Node):
    NAME, LINKS, CALLS = "story 1.0", "tcp", ("put", "remove:member")
    RESTARTS = JOINS = EXACT_DURATIONS = CLOCK = True

    def __init__(self, me, n, disk):
        self.me, self.n, self.count = me, n, disk or 0

    def receive(self, sender, count):
        self.count += count + sender

    def timer(self, name):
        self.send(1 - self.me, self.count)

    def task(self, name):
        assert name != "fail", "two\nlines"
        if name == "lease":
            self.holds("job", time.time() + 0.01)
            self.holds("seat")
            self.timer_at("renew", time.monotonic() + 0.005)
        elif name == "quit":
            self.stop()
        else:
            self.count += 10

    def call(self, name, id, member=None):
        if name.startswith("say_"):
            return self.say(name[4:].replace("_", " ").replace("+", "\n"))
        self.say(f"now {name} {id}" + ("" if member is None else f" p{member}"))

    def label(self, count):
        return f"Count {count}"

    def describe(self):
        self.say(f"state {self.me} of {self.n}")
        self.unsynced(self.count + 1)
        return self.count


if len(sys.argv) > 1:
    try:
        print("played", quorate_node.play(Member, sys.argv[1]))
    finally:
        assert time.time() > 1e9, "the real clock is back"
else:
    quorate_node.serve(Member)
