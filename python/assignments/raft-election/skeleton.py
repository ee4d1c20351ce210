"""Raft's leader election, without a log, for n >= 3 (Ongaro, Ousterhout 2014, section 5.2).

Call self.record_vote(term, candidate) when this process votes, also for itself. Call
self.record_leader(term, leader) when it wins a term, and when it hears from the winner. A process
has one vote in a term, and a leader needs a majority of them. So no term has two leaders.

Processes crash and restart, and only attributes that are declared with q.durable survive. Links
lose, repeat and reorder messages. In the end a majority is up, and messages take at most 10 ms.
Within 3 s, all that are up must then name one term and one leader that is up, and keep them.
A process that hears nothing more must send something within 3 s, whatever its role is or was.

Keep properties.py beside this file, and redefine only its abstract methods.
Its attributes that begin with _ are private.
"""

from properties import RaftElection

import quorate as q


class Raft(RaftElection):
    term = q.durable(0)

    def start(self):
        """Runs at every boot. Use self.set_timer(name, ms=150), and self.choose for chance."""

    def on_timer(self, name):
        """Gets a timer that has expired."""

    def on_message(self, sender, message):
        """Gets a message."""
