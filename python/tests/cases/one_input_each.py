"""Every process gives its one coin to the next. Nobody is ever in debt."""

import quorate as q


class Coins(q.Protocol):
    problem, faults = None, "none"

    def start(self):
        self.coins = 1

    def on_input(self, value):
        self.coins -= 1
        self.send((self.me + 1) % self.n, "coin")

    def on_message(self, sender, message):
        self.coins += 1

    @staticmethod
    def invariant_no_debt(processes):
        assert all(p.coins >= 0 for p in processes)
