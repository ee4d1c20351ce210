"""Violates no-exception: a traitor may send nothing."""

import quorate as q


class OralMessages(q.Rounds):
    problem, faults, bound = "generals", "byzantine", "n > 3f"

    def rounds(self):
        return 2

    def start(self, value):
        self.order = value

    def send(self, round) -> q.Value | None:
        if (round == 1) == (self.me == 0):
            return self.order

    def receive(self, round, inbox):
        if round == 1:
            self.order = inbox.get(0, q.RETREAT)
        elif self.me == 0:
            self.decide(self.order)
        else:
            orders = [inbox[p] for p in range(1, self.n)]
            majority = [order for order in orders if 2 * orders.count(order) > len(orders)]
            self.decide(majority[0] if majority else q.RETREAT)
