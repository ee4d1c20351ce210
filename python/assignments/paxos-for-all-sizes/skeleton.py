"""Paxos that is proved for every n > 2f and every ballot, with any losses and restarts.

Every process is an acceptor, and one that gets an input proposes. Only attributes that are declared
with q.durable survive a crash; start is called at every boot. A process must stop trying when it
has decided, and must decide again after a restart.

The proof needs handlers that treat all processes alike:

- Reply to the sender, or broadcast. A broadcast reaches this process too.
- Count senders in a set, and compare its len with a formula in self.n.
- Keep the highest vote that was reported so far, or take the `max` of a dict by sender.
- Draw each ballot with self.ballot_above(ballot), on an input or a timer.

`quorate check FILE --all-sizes -v` prints the proof, or the smallest group that breaks.
"""

import quorate as q


class Paxos(q.Protocol):
    bound, timing, links = "n > 2f", "partial", "lossy"

    promised = q.durable(q.Ballot())

    def start(self):
        """Sets the attributes that are not durable."""

    def on_input(self, value):
        """Begins a ballot. Use self.set_timer(name, ms=100) to try again."""

    def on_timer(self, name):
        """Gets a timer that has expired."""

    def on_message(self, sender, message):
        """Gets a message. Call self.decide(value) at some time."""
