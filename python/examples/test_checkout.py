# test_checkout.py
from checkout import Checkout

import quorate as q


class Bank(q.Service):
    def start(self):
        self.charges = {}

    def charge(self, order, *, key):
        self.charges[key] = order

    def invariant_charged_once(self):
        assert len(self.charges) <= 1


class Orders(q.Service):
    claimed = frozenset()

    def claim(self, order):
        is_first = order not in self.claimed
        self.claimed |= {order}
        return is_first


class Server(q.Protocol, n=2):
    bank, orders = q.role(Bank), q.role(Orders)

    async def on_input(self):
        await Checkout(self.bank, self.orders).pay_all(["book", "book"])


def test_a_retry_charges_twice():
    assert q.check(Server).violated == ["charged-once"]
