"""Is too costly: n - 1 rounds are too many if few may crash."""

import quorate as q


class Flood(q.Rounds):
    def rounds(self):
        return self.n - 1

    def start(self, value):
        self.known = {value}

    def send(self, round):
        return self.known

    def receive(self, round, inbox):
        for values in inbox.values():
            self.known |= set(values)
        if round == self.last:
            self.decide(min(self.known))
