"""A lock for n >= 2 processes that never fail, on links that deliver every message in order.

Each process has a client, which may ask for the lock at any time, again and again, or never. No two
clients may be inside at once, and each that asks must enter. None may starve: if messages take at
most 10 ms and clients stay for 20 ms, then no client enters eight times while another waits.

Use no timers. Keep properties.py beside this file, and redefine only its abstract methods.
Its attributes that begin with _ are private.
"""

from properties import MutualExclusion


class Lock(MutualExclusion):
    def start(self):
        """Sets the attributes."""

    def acquire(self):
        """Gets the client's request. Call self.enter() once, now or later."""

    def release(self):
        """Learns that the client has left."""

    def on_message(self, sender, message):
        """Gets a message."""
