"""A boot sends two messages to its own process, on a reliable FIFO link.

The search once let the first be lost after a restart, as if its receiver had been down.
"""

import quorate as q


class Recovers(q.Protocol):
    problem = None
    faults, links, fifo, queue_self_messages = "crash", "reliable", True, True
    boots = q.durable(0)

    def start(self):
        self.boots += 1
        self.is_ready = self.works_too_early = False
        self.send(self.me, ("recover", self.boots))
        self.send(self.me, ("work", self.boots))

    def on_message(self, sender, message):
        if message == ("recover", self.boots):
            self.is_ready = True
        elif message == ("work", self.boots):
            self.works_too_early = not self.is_ready

    def invariant_recovers_first(self):
        return not self.works_too_early
