"""A sender retransmits until it is acknowledged, so messages pile up on reliable links."""

import quorate as q


class Retransmits(q.Protocol, n=2):
    problem, faults, links = None, "none", "reliable"

    def start(self):
        self.has_data, self.is_acknowledged = False, False
        if self.me == 0:
            self.set_timer("retry", ms=10)

    def on_timer(self, name):
        if not self.is_acknowledged:
            self.send(1, "data")
            self.set_timer("retry", ms=10)

    def on_message(self, sender, message):
        if message == "data":
            self.has_data = True
            self.send(sender, "ack")
        else:
            self.is_acknowledged = True

    @staticmethod
    def invariant_acknowledged_data(processes):
        return processes[1].has_data or not processes[0].is_acknowledged
