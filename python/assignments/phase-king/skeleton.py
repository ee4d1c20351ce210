"""Consensus on 0 or 1 in synchronous rounds, with f traitors among more than 4f processes.

All correct processes must decide the same value. If they all propose the same, it must be that one.
Use f + 1 phases of two rounds: in the first all send, and in the second only the king of the phase.
"""

import quorate as q


class PhaseKing(q.Rounds):
    faults, bound = "byzantine", "n > 4f"

    def rounds(self):
        return 2 * (self.f + 1)

    def start(self, value):
        """Sets the attributes, given the proposal of this process."""

    def send(self, round) -> q.Value | None:
        """Returns the message for all processes, or None. Rounds count from 1."""

    def receive(self, round, inbox):
        """Gets a dictionary from sender to message. Call self.decide(value) in some round."""
