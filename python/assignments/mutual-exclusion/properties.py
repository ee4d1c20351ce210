"""The clients of a lock, and what they require. Students get this file, and do not change it."""

from abc import abstractmethod

import quorate as q


class MutualExclusion(q.Protocol):
    problem, faults, fifo = None, "none", True

    #: How often each client may ask.
    max_requests = q.parameter(1, 2)
    #: Whether each client stays for 20 ms, and then asks again at once.
    busy_clients = q.parameter(False)

    _client, _client_requests = "idle", 0

    @abstractmethod
    def acquire(self): ...

    @abstractmethod
    def release(self): ...

    @abstractmethod
    def on_message(self, sender, message): ...

    def enter(self):
        assert self._client == "waiting", "enter() is called, but the client does not wait"
        self._client = "inside"
        if self.busy_clients:
            self.output("enters")
            self.set_timer("client", ms=20)

    @q.action
    def client_asks(self):
        if self._client == "idle" and self._client_requests < self.max_requests:
            self._client, self._client_requests = "waiting", self._client_requests + 1
            if self.busy_clients:
                self.output("asks")
            self.acquire()

    @q.action(fair=True)
    def client_leaves(self):
        if self._client == "inside" and not self.busy_clients:
            self._client = "idle"
            self.release()

    def on_timer(self, name):
        assert name == "client", "a solution may not use timers"
        self._client = "idle"
        self.release()
        self.client_asks()

    @staticmethod
    def invariant_mutex(processes):
        """No two clients are inside."""
        inside = [p.me for p in processes if p._client == "inside"]
        assert len(inside) <= 1, f"{inside} are inside"

    def leads_to_entry(self):
        """A client that waits enters in the end."""
        return self._client == "waiting", self._client == "inside"

    @staticmethod
    def invariant_no_starvation(outputs):
        """While a busy client waits, no other enters eight times."""
        latest = {p: at for at, (p, what) in enumerate(outputs) if what in ("asks", "enters")}
        for p, at in latest.items():
            if outputs[at] == (p, "asks"):
                for other in latest:
                    count = outputs[at:].count((other, "enters"))
                    assert count < 8, f"{other} enters {count} times while {p} waits"
