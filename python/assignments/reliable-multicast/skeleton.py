"""Reliable multicast on an asynchronous network, where processes may crash while they send.

If one correct process delivers a message, all correct ones must. A correct sender must deliver its
own messages. Nobody may deliver a message twice, or one that was not multicast. Deliver the k-th
input of a sender with self.deliver(sender, value, k), where k counts from 1.
"""

import quorate as q


class Multicast(q.Protocol):
    problem = "multicast"

    def start(self):
        """Sets the attributes."""

    def on_input(self, value):
        """Multicasts a value, with self.send(to, message) or self.broadcast(message)."""

    def on_message(self, sender, message):
        """Gets a message."""
