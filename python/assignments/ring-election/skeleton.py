"""An election on a ring of n >= 2 processes that never fail. Links deliver every message in order.

The neighbours of a process are (self.me + 1) % self.n and (self.me - 1) % self.n, and it may send
to no other process. The identifiers are different positive numbers, in any order. Any process may
be woken once, at any time, also during or after the election. If one is, each process must call
self.announce(uid) with the greatest identifier, and never with another. Messages must cease.

Use no timers. Keep properties.py beside this file, and redefine only its abstract methods.
Its attributes that begin with _ are private.
"""

from properties import RingElection


class Election(RingElection):
    def setup(self, uid):
        """Gets the identifier of this process, and sets the attributes."""

    def on_wake(self):
        """Learns that a leader is needed."""

    def on_message(self, sender, message):
        """Gets a message."""
