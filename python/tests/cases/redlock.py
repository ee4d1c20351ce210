"""Redlock without expiry. Every process is a server and a client."""

import quorate as q


class Forgets(q.Protocol):  # a server keeps the lock in memory only
    problem, bound = None, "n > 2f"

    def start(self):
        self.holder, self.grants = None, set()

    def on_input(self, value):
        self.broadcast("lock")

    def on_message(self, sender, message):
        if message == "granted":
            self.grants.add(sender)
        elif self.holder is None:
            self.holder = sender
            self.send(sender, "granted")

    @staticmethod
    def invariant_mutex(processes):
        assert sum(len(p.grants) > p.n // 2 for p in processes) <= 1


class Right(Forgets):
    holder = q.durable(None)

    def start(self):
        self.grants = set()
