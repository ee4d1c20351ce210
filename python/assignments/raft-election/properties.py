"""What is required of Raft's election. Students get this file, and do not change it."""

from abc import abstractmethod

import quorate as q


class RaftElection(q.Protocol):
    problem, bound, timing, links = None, "n > 2f", "partial", "lossy"
    #: A random run must be stable in the second half of this time.
    recovery_ms = 6000

    _recorded_votes, _recorded_leader = q.durable(frozenset()), None

    @abstractmethod
    def on_timer(self, name): ...

    @abstractmethod
    def on_message(self, sender, message): ...

    def record_vote(self, term, candidate):
        self._recorded_votes |= {(term, candidate)}
        if self._recorded_leader and self._recorded_leader[0] < term:
            self._recorded_leader = None

    def record_leader(self, term, leader):
        self._recorded_leader = (term, leader)

    def invariant_one_vote(self):
        """A process votes for one candidate in a term."""
        votes = self._recorded_votes
        assert len({term for term, _ in votes}) == len(votes), f"{self.me} votes twice in a term"

    @staticmethod
    def invariant_majority(processes):
        """A leader has the votes of a majority in its term."""
        for p in processes:
            if p._recorded_leader:
                term, leader = p._recorded_leader
                # The votes of a process that is down cannot be seen.
                rest = [it.me for it in processes if (term, leader) not in it._recorded_votes]
                assert 2 * len(rest) < p.n, f"{leader} leads term {term} without votes of {rest}"

    @staticmethod
    def eventually_always_stable_leader(processes):
        """In the end all that are up name the same term and leader, and that leader is up."""
        named = [p._recorded_leader for p in processes]
        return all(it and it == named[0] and it[1] in [p.me for p in processes] for it in named)
