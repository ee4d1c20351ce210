"""One process sets a timer of 10 ms and one of 10 s, and expects the short one first."""

import quorate as q


class TwoTimers(q.Protocol):
    problem, faults = None, "none"

    def start(self):
        self.ready = False
        self.set_timer("soon", ms=10)
        self.set_timer("late", ms=10_000)

    def on_timer(self, name):
        assert name == "soon" or self.ready
        self.ready = True

    def on_message(self, sender, message):
        pass
