"""Paxos with a counter of ballots, and a proposer that goes through phases."""

import quorate as q


class Paxos(q.Protocol):
    bound, timing = "n > 2f", "partial"

    value = q.durable(None)
    tries = q.durable(0)
    promised = q.durable((0, 0))
    accepted = q.durable(None)

    def start(self):
        self.phase, self.promises, self.acks = 0, {}, set()
        if self.value is not None:
            self.set_timer("retry", ms=100)

    def on_input(self, value):
        self.value = value
        self.on_timer("retry")

    def on_timer(self, name):
        self.tries = max(self.tries, self.promised[0]) + 1
        self.phase, self.promises, self.acks = 1, {}, set()
        self.broadcast(("prepare", (self.tries, self.me)))
        self.set_timer("retry", ms=100 + 60 * self.me)

    def on_message(self, sender, message):
        kind, ballot = message[:2]
        mine, majority = (self.tries, self.me), self.n // 2 + 1
        if kind == "prepare" and ballot > self.promised:
            self.send(sender, ("promise", ballot, self.accepted))
            self.promised = ballot
        elif kind == "accept" and ballot >= self.promised:
            self.promised, self.accepted = ballot, (ballot, message[2])
            self.send(sender, ("accepted", ballot))
        elif kind == "promise" and self.phase == 1 and ballot == mine:
            self.promises[sender] = message[2]
            if len(self.promises) >= majority:
                reports = [it for it in self.promises.values() if it]
                self.value = max(reports)[1] if reports else self.value
                self.phase, self.promises = 2, {}
                self.broadcast(("accept", mine, self.value))
        elif kind == "accepted" and self.phase == 2 and ballot == mine:
            self.acks.add(sender)
            if len(self.acks) >= majority:
                self.phase, self.acks = 3, set()
                self.cancel_timer("retry")
                self.decide(self.value)
