"""Designs that a reduction once got wrong. `is_rare` keeps random runs from finding their bugs."""
import quorate as q

def is_rare(process): return all(process.any_of(range(6)) == 3 for _ in range(5))

class Replica(q.Protocol):
    has_copy = False
    def on_message(self, sender, message):
        self.has_copy = True
        self.send(sender, "ack")

class TwoZones(q.Protocol, n=1, f=0):
    """Each zone may lose one replica, so two copies survive only if they are in one zone."""
    problem, links, assumes = None, "reliable", ["no-restarts"]
    east, west = q.role(Replica, 2, f=1), q.role(Replica, 2, f=1)
    acks = 0

    def on_input(self):
        if is_rare(self):
            first = self.any_of(self.east + self.west)
            second = self.any_of([p for p in self.east + self.west if p != first])
            self.send(first, "write")
            self.send(second, "write")

    def on_message(self, sender, message): self.acks += 1

    def invariant_survives(self, east, west):
        return self.acks < 2 or any(p.has_copy for p in [*east, *west])

class Log(q.Service):
    def add(self): self.output("logged")

class Store(q.Service):
    def put(self):
        if is_rare(self): q.spawn(self.log.add())

class LogsBeforeTheReply(q.Protocol, n=1, f=0):
    store, log, links, is_acked = q.role(Store), q.role(Log), "reliable", False

    async def on_input(self):
        await self.store.put()
        self.is_acked = True

    def invariant_acked_first(self, outputs): assert self.is_acked or not outputs

class OutputsEarly(q.Protocol, n=5, f=0):
    problem, links, assumes, is_ready = None, "reliable", ["all-requests"], False

    def on_input(self):
        if self.me == 1 and is_rare(self): self.output("early")
        self.is_ready = True

    def invariant_ready(self, outputs): return self.me != 0 or self.is_ready or not outputs

class SendsEarly(OutputsEarly):
    def on_input(self):
        if self.me == 1 and is_rare(self): self.send(2, "early")
        self.is_ready = True

    def on_message(self, sender, message): pass

    def invariant_ready(self, messages): return self.me != 0 or self.is_ready or not messages

class CrashesBeforeItsRequest(q.Protocol, n=3, f=1):
    """If requests come first, a message can arrive before a request only if that is never made."""
    problem, links, assumes, has_message = None, "reliable", ["no-restarts", "all-requests"], False

    def on_input(self):
        self.output("asked")
        if self.me == 0 and is_rare(self): self.send(1, "hello")

    def on_message(self, sender, message): self.has_message = True

    @staticmethod
    def invariant_all_asked(processes, outputs):
        return len(outputs) == 3 or not any(p.has_message for p in processes)

class ManyChoices(q.Protocol, n=2, f=0):
    problem, total = None, 0

    def on_input(self): self.total = sum(self.any_of(range(100)) for _ in range(3))

    def invariant_small(self): return self.total < 300
