"""Sends only the least value, and only when it has changed."""

import quorate as q


class MinFlood(q.Rounds):
    def rounds(self):
        return self.f + 1

    def start(self, value):
        self.least, self.is_new = value, True

    def send(self, round):
        return self.least if self.is_new else None

    def receive(self, round, inbox):
        least = min([self.least, *inbox.values()])
        self.least, self.is_new = least, least != self.least
        if round == self.last:
            self.decide(self.least)
