"""Violates agreement: two kings take turns, and both may be traitors."""

import quorate as q


class King(q.Rounds):
    faults, bound = "byzantine", "n > 4f"

    def rounds(self):
        return 2 * (self.f + 1)

    def start(self, value):
        self.value, self.count = value, 0

    def king(self, round):
        return (round // 2 - 1) % 2

    def send(self, round) -> q.Value | None:
        if round % 2 == 1 or self.me == self.king(round):
            return self.value

    def receive(self, round, inbox):
        if round % 2 == 1:
            votes = list(inbox.values())
            self.value = q.Value(votes.count(1) > votes.count(0))
            self.count = votes.count(self.value)
            return
        if not self.count > self.n / 2 + self.f:
            self.value = inbox.get(self.king(round), q.Value(0))
        self.count = 0
        if round == self.last:
            self.decide(self.value)
