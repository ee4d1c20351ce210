"""Violates agreement: more than half of the processes may crash."""

import quorate as q


class Flood(q.Rounds):
    def rounds(self):
        return self.n // 2 + 1

    def start(self, value):
        self.known = {value}

    def send(self, round):
        return self.known

    def receive(self, round, inbox):
        for values in inbox.values():
            self.known |= set(values)
        if round == self.last:
            self.decide(min(self.known))
