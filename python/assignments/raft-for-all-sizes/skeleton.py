"""Raft that is proved for every n > 2f and every log, with any losses and restarts.

Each process gets a value, and all must apply it as the command (self.me, 1, value). Only attributes
that are declared with q.durable survive a crash; start is called at every boot.

The proof needs handlers that treat all processes and all logs alike:

- Draw each term with self.epoch_above(term), and count the senders of votes in a set.
- Let a vote repeat the last term and index of its request, and compare those with your own log.
- Send slices such as self.log[index:], and store them with self.log.splice(entries).
- Keep matchIndex in a q.Indices(), and ask its reached_by(count) for the index of a majority.
- Apply a slice, as in self.apply(self.log[self.commit_index : index]).

`quorate check FILE --all-sizes -v` prints the proof, or the rule at which it stops.
"""

import quorate as q


class Raft(q.Protocol, restarts=True):
    problem, promises = "replicated-log", ["log-agreement"]
    bound, timing, links = "n > 2f", "partial", "lossy"

    term = q.durable(q.Ballot())
    log = q.durable(q.Log())

    def start(self):
        """Sets the attributes that are not durable, and the election timer."""

    def on_input(self, value):
        """Keeps the command, and gets it into the log of the leader."""

    def on_timer(self, name):
        """Gets a timer that has expired."""

    def on_message(self, sender, message):
        """Gets a message. Call self.apply for the entries that are committed."""
