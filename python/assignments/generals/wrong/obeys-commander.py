"""Violates ic1: a treacherous commander gives different orders."""

import quorate as q


class OralMessages(q.Rounds):
    problem, faults, bound = "generals", "byzantine", "n > 3f"

    def rounds(self):
        return 2

    def start(self, value):
        self.order = value

    def send(self, round) -> q.Value | None:
        if (round == 1) == (self.me == 0):
            return self.order

    def receive(self, round, inbox):
        if round == 1:
            self.order = inbox.get(0, q.RETREAT)
        else:
            self.decide(self.order)
