"""Violates agreement: the sender may crash when it has reached only some."""

import quorate as q


class Reliable(q.Protocol):
    problem = "multicast"

    def start(self):
        self.sent, self.delivered = 0, set()

    def on_input(self, value):
        self.sent += 1
        self.broadcast((self.me, self.sent, value))

    def on_message(self, sender, message):
        origin, number, value = message
        if (origin, number) not in self.delivered:
            self.delivered.add((origin, number))
            self.deliver(origin, value, number)
