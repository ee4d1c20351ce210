"""Violates agreement: it never passes on what it has heard."""

import quorate as q


class FloodSet(q.Rounds):
    def rounds(self):
        return self.f + 1

    def start(self, value):
        self.value, self.seen = value, {value}

    def send(self, round):
        return {self.value}

    def receive(self, round, inbox):
        for values in inbox.values():
            self.seen |= values
        if round == self.last:
            self.decide(min(self.seen))
