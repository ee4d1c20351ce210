"""Violates agreement: two rounds suffice only for one crash."""

import quorate as q


class FloodSet(q.Rounds):
    def rounds(self):
        return 2

    def start(self, value):
        self.seen = {value}

    def send(self, round):
        return self.seen

    def receive(self, round, inbox):
        for values in inbox.values():
            self.seen |= values
        if round == self.last:
            self.decide(min(self.seen))
