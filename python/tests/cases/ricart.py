"""Ricart-Agrawala mutual exclusion. A timer ends the critical section."""

import quorate as q


class Right(q.Protocol):
    problem, faults = None, "none"

    def start(self):
        self.clock, self.stamp, self.inside = 0, None, False
        self.oks, self.deferred = set(), set()

    def on_input(self, value):
        if self.stamp is None:
            self.stamp = self.clock + 1
            for p in self.others:
                self.send(p, ("request", self.stamp))

    def wins(self, stamp, sender):
        return (self.stamp, self.me) < (stamp, sender)

    def see(self, stamp):
        self.clock = max(self.clock, stamp)

    def on_message(self, sender, message):
        if message[0] == "request":
            self.see(message[1])
            if self.stamp is not None and self.wins(message[1], sender):
                self.deferred.add(sender)
            else:
                self.send(sender, ("ok",))
        else:
            self.oks.add(sender)
            if len(self.oks) == self.n - 1:
                self.inside, self.oks = True, set()
                self.set_timer("leave", ms=5)

    def on_timer(self, name):
        for p in sorted(self.deferred):
            self.send(p, ("ok",))
        self.inside, self.stamp, self.deferred = False, None, set()

    @staticmethod
    def invariant_mutex(processes):
        assert sum(p.inside for p in processes) <= 1


class NoTieBreak(Right):
    def wins(self, stamp, sender):
        return self.stamp < stamp


class NoClockMerge(Right):
    def see(self, stamp):
        pass


class BothDefer(Right):  # a deadlock
    def wins(self, stamp, sender):
        return self.stamp <= stamp
