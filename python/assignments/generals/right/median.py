"""OM(1) with the median, a class of messages, and one message for each receiver."""

import statistics

import quorate as q


class Order(q.Message):
    value: q.Value


class Median(q.Rounds):
    problem, faults, bound = "generals", "byzantine", "n > 3f"

    def rounds(self):
        return 2

    def start(self, value):
        self.order = Order(q.RETREAT if value is None else value)

    def send(self, round, to) -> Order | None:
        speaks = self.me == 0 if round == 1 else self.me != 0
        return self.order if speaks and to != 0 else None

    def receive(self, round, inbox):
        if self.me == 0:
            self.decide(self.order.value)
        elif round == 1:
            self.order = inbox.get(0, self.order)
        else:
            orders = [inbox[p].value if p in inbox else 0 for p in range(1, self.n)]
            self.decide(statistics.median_low(orders))
