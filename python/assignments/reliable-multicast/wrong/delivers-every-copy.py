"""Violates no-duplication: the delivery is outside the condition."""

import quorate as q


class Reliable(q.Protocol):
    problem = "multicast"

    def start(self):
        self.sent, self.delivered = 0, set()

    def on_input(self, value):
        self.sent += 1
        self.send(self.me, (self.me, self.sent, value))

    def on_message(self, sender, message):
        origin, number, value = message
        if (origin, number) not in self.delivered:
            self.delivered.add((origin, number))
            for other in self.others:
                self.send(other, message)
        self.deliver(origin, value, number)
