"""A ring, and what is required of its election. Students get this file, and do not change it."""

from abc import abstractmethod

import quorate as q


class RingElection(q.Protocol):
    problem, faults, fifo = None, "none", True

    #: From how many identifiers each process draws. With n, they come in every order.
    uid_choices = q.parameter(3)

    _given_uid, _was_woken, _announced_uid = None, False, None

    @abstractmethod
    def setup(self, uid): ...

    @abstractmethod
    def on_wake(self): ...

    @abstractmethod
    def on_message(self, sender, message): ...

    def start(self):
        self._given_uid = 10 * self.n * self.choose(range(self.uid_choices)) + self.me + 10
        self.setup(self._given_uid)

    @q.action
    def is_woken(self):
        if not self._was_woken:
            self._was_woken = True
            self.on_wake()

    def announce(self, uid):
        assert self._announced_uid in (None, uid), "two different leaders are announced"
        self._announced_uid = uid

    @staticmethod
    def invariant_greatest(processes):
        """Only the greatest identifier is announced."""
        uid = max(p._given_uid for p in processes)
        for p in processes:
            assert p._announced_uid in (None, uid), f"{p.me} names {p._announced_uid}, not {uid}"

    @staticmethod
    def invariant_ring(processes, messages):
        """No message goes further than to a neighbour."""
        for sender, to, _ in messages:
            assert abs(to - sender) in (0, 1, len(processes) - 1), f"{sender} sends to {to}"

    @staticmethod
    def leads_to_election(processes):
        """Once a process is woken, all announce a leader in the end."""
        is_over = all(p._announced_uid is not None for p in processes)
        return any(p._was_woken for p in processes), is_over

    @staticmethod
    def eventually_always_quiet(messages):
        """In the end no message is in flight."""
        return not messages
