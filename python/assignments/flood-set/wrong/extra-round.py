"""Is too costly: it runs one round more than is needed."""

import quorate as q


class FloodSet(q.Rounds):
    def rounds(self):
        return self.f + 2

    def start(self, value):
        self.seen = {value}

    def send(self, round):
        return self.seen

    def receive(self, round, inbox):
        for values in inbox.values():
            self.seen |= values
        if round == self.last:
            self.decide(min(self.seen))
