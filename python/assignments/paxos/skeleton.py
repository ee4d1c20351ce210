"""Consensus among processes that crash and restart, on a network that is timely only in the end.

Every process is an acceptor, and one that gets an input proposes. No two may decide differently,
whatever the delays. Once messages take at most 10 ms, every process that is up must decide. Only
attributes that are declared with q.durable survive a crash; start is called at every boot. A
process must stop trying when it has decided.

self.ballot_above(ballot) gives a larger ballot that no other process can get. With such ballots,
`quorate check FILE --rounds any` proves a solution for all of them, or says what is in the way.
"""

import quorate as q


class Paxos(q.Protocol):
    bound, timing = "n > 2f", "partial"

    promised = q.durable(q.Ballot())

    def start(self):
        """Sets the attributes that are not durable."""

    def on_input(self, value):
        """Begins a ballot. Use self.set_timer(name, ms=100) to try again."""

    def on_timer(self, name):
        """Gets a timer that has expired."""

    def on_message(self, sender, message):
        """Gets a message. Call self.decide(value) at some time."""
