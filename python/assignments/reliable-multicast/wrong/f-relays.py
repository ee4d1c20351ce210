"""Violates agreement: it relays only to the first f + 1 processes."""

import quorate as q


class Multicast(q.Protocol):
    problem = "multicast"

    def start(self):
        self.sent, self.seen = 0, set()

    def on_input(self, value):
        self.sent += 1
        self.broadcast((self.me, self.sent, value))

    def on_message(self, sender, message):
        origin, number, value = message
        if (origin, number) not in self.seen:
            self.seen.add((origin, number))
            if origin != self.me:
                for p in self.others[: self.f + 1]:
                    self.send(p, message)
            self.deliver(origin, value, number)
