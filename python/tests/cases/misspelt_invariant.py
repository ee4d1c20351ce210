"""Everybody enters at once. The invariant's name does not begin with `invariant`, so nothing is checked."""

import quorate as q


class Lock(q.Protocol):
    problem, faults = None, "none"

    def start(self):
        self.inside = False

    def on_input(self, value):
        self.inside = True

    def on_message(self, sender, message):
        pass

    @staticmethod
    def mutex_invariant(processes):
        assert sum(p.inside for p in processes) <= 1
