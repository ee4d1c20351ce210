"""Consensus on 0 or 1 on an asynchronous network, where fewer than half of the processes crash.

No timer may be used, so a process can wait for at most n - f messages. All must decide the same
proposed value, with probability 1. Toss a coin with self.choose([0, 1]). Keep the number of the
round in self.round, counted from 1. A message can arrive before the input does, and before its
round has begun. A process must stop some time after it has decided, so tell the others.
"""

import quorate as q


class BenOr(q.Protocol):
    bound = "n > 2f"

    def start(self):
        self.round = 0

    def on_input(self, value):
        """Begins round 1."""

    def on_message(self, sender, message):
        """Gets a message. Call self.decide(value) at some time."""
