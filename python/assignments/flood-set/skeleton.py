"""Consensus in synchronous rounds, although up to f processes crash.

A process can crash while it sends, so that only some receive its message. All correct processes
must decide the same value, and it must have been proposed. You may use f + 1 rounds.
"""

import quorate as q


class FloodSet(q.Rounds):
    def rounds(self):
        return 1

    def start(self, value):
        """Sets the attributes, given the proposal of this process."""

    def send(self, round):
        """Returns the message for all processes, or None."""

    def receive(self, round, inbox):
        """Gets a dictionary from sender to message. Call self.decide(value) in some round."""
