"""What is required of Raft's election. Students get this file, and do not change it."""

import copy
import inspect
from abc import abstractmethod

import quorate as q

#: The time within which a process that hears nothing must send something.
SILENCE_MS = 3000


class Tries(BaseException):
    """Ends a trial, because its process has sent something or drawn a new term."""


class Trial:
    """The clock of a process that is left alone with its timers."""

    def __init__(self, timers):
        self.now, self.due, self.choices = 0, dict(sorted(timers, key=repr)), 0

    def expired_timers(self):
        """Yields each timer that expires within `SILENCE_MS`. Each takes at least 1 ms."""
        while self.due:
            name = min(self.due, key=self.due.get)
            self.now = max(self.now + 1, self.due.pop(name))
            if self.now > SILENCE_MS:
                return
            yield name

    def choose(self, options):
        """Returns the options in turn, so that a choice which is repeated gives each of them."""
        options, self.choices = sorted(options, key=repr), self.choices + 1
        return options[self.choices % len(options)]


class Effects:
    """Records the timers of a process, and keeps a trial from having any effect on the run."""

    def _record_timer(self, name, ms):
        """Records that a timer has been set, or with `None` that it no longer runs."""
        others = {timer for timer in self._recorded_timers if timer[0] != name}
        self._recorded_timers = frozenset(others if ms is None else others | {(name, ms)})
        if self._trial and ms is None:
            self._trial.due.pop(name, None)
        elif self._trial:
            self._trial.due[name] = self._trial.now + ms

    def _end_trial(self):
        if self._trial:
            raise Tries

    def set_timer(self, name, ms):
        self._record_timer(name, ms)
        if not self._trial:
            super().set_timer(name, ms)

    def set_timer_between(self, name, min_ms, max_ms):
        self._record_timer(name, min_ms)
        if not self._trial:
            super().set_timer_between(name, min_ms, max_ms)

    def cancel_timer(self, name):
        self._record_timer(name, None)
        if not self._trial:
            super().cancel_timer(name)

    def send(self, to, message):
        self._end_trial()
        super().send(to, message)

    def broadcast(self, message):
        self._end_trial()
        super().broadcast(message)

    def epoch_above(self, ballot):
        self._end_trial()
        return super().epoch_above(ballot)

    def ballot_above(self, ballot):
        self._end_trial()
        return super().ballot_above(ballot)

    def choose(self, options):
        return self._trial.choose(options) if self._trial else super().choose(options)

    def any_of(self, options):
        return self._trial.choose(options) if self._trial else super().any_of(options)

    def common_coin(self, toss):
        return self._trial.choose([0, 1]) if self._trial else super().common_coin(toss)


class RaftElection(Effects, q.Protocol):
    problem, bound, timing, links = None, "n > 2f", "partial", "lossy"
    #: A random run must be stable in the second half of this time.
    recovery_ms = 6000

    _recorded_votes, _recorded_leader = q.durable(frozenset()), None

    #: The running timers, each with its duration in milliseconds.
    _recorded_timers = frozenset()
    #: In the copy on which `invariant_keeps_trying` fires timers, what that copy has done.
    _trial = None

    def __init_subclass__(cls, **keywords):
        super().__init_subclass__(**keywords)
        handler = cls.on_timer
        if not inspect.iscoroutinefunction(handler):

            def on_timer(self, name):
                self._record_timer(name, None)
                return handler(self, name)

            cls.on_timer = on_timer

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

    def invariant_keeps_trying(self):
        """A process that hears nothing any more sends something within 3 s."""
        # A handler that waits cannot be copied. The scripted run of the assignment tests those.
        if self.suspended() or inspect.iscoroutinefunction(self.on_timer):
            return

        # The others may be down or waiting too, so nobody may wait for them for ever. A run shows
        # that only if all wait at once, which is rare. So each state is tried alone, on a copy.
        alone = copy.copy(self)
        vars(alone).update(copy.deepcopy(vars(self)))
        alone._trial = Trial(self._recorded_timers)
        try:
            for name in alone._trial.expired_timers():
                alone.on_timer(name)
        except Tries:
            return
        raise AssertionError(f"{self.me} does not stand for election if it hears nothing more")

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
