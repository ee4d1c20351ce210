"""Protocols whose need for a rule of the model shows only late, or only with another rule."""

import quorate as q


class Asks(q.Protocol, n=2):
    """A process sends one message to itself and one to its peer. A subclass says what happens if
    the peer's message overtakes its own."""

    problem, faults = None, "none"

    def start(self):
        self.is_waiting, self.count = False, 0

    def on_input(self):
        self.is_waiting = True
        self.send(self.me, "self")
        self.send(1 - self.me, "peer")

    def on_message(self, sender, message):
        if message == "self":
            self.is_waiting = False
        elif self.is_waiting:
            self.overtaken()


class AfterFiveTimeouts(Asks):
    links = "reliable"

    def overtaken(self):
        self.set_timer("tick", ms=10)

    def on_timer(self, name):
        self.count += 1
        if self.count < 5:
            self.set_timer("tick", ms=10)

    def invariant_few(self):
        return self.count < 5 and self.is_waiting in (True, False)


class OnlyWithDuplicates(Asks):
    def overtaken(self):
        self.count = min(self.count + 1, 2)

    def invariant_few(self):
        return self.count < 2 and self.is_waiting in (True, False)
