"""Consensus in synchronous rounds, for processes that may crash (flood-set).

    quorate check {{FILE}}               tries every input and every crash
    quorate check {{FILE}} --rounds 1    shows why one round is not enough
"""

import quorate as q


class FloodSet(q.Rounds):
    # The attributes of this object are the state of one process.

    def rounds(self):
        return self.f + 1

    def start(self, value):
        self.seen = {value}

    def send(self, round) -> frozenset[q.Value]:
        # The result goes to all processes. Its type tells what a traitor could send.
        return frozenset(self.seen)

    def receive(self, round, inbox):
        # The inbox has the message of each sender that was heard in this round.
        self.seen = self.seen.union(*inbox.values())
        if round == self.last:
            self.decide(min(self.seen))
