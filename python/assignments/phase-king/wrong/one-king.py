"""Violates agreement: the only king may be the traitor."""

import quorate as q


class PhaseKing(q.Rounds):
    faults, bound = "byzantine", "n > 4f"

    def rounds(self):
        return 2 * (self.f + 1)

    def start(self, value):
        self.value, self.sure = value, False

    def send(self, round) -> q.Value | None:
        if round % 2 == 1 or self.me == 0:
            return self.value

    def receive(self, round, inbox):
        if round % 2 == 1:
            votes = sorted(inbox.values())
            self.value = max(votes, key=votes.count)
            self.sure = votes.count(self.value) > self.n / 2 + self.f
        elif not self.sure:
            self.value = inbox.get(0, q.Value(0))
        if round == self.last:
            self.decide(self.value)
