"""What is required of Raft's election. Students get this file, and do not change it."""

import copy
from abc import abstractmethod

import quorate as q

#: The time within which a process that hears nothing must send something.
SILENCE_MS = 3000


class Trial:
    """The clock of a process that is left alone with its timers."""

    def __init__(self, timers):
        self.now, self.due = 0, dict(sorted(timers, key=repr))
        self.has_sent, self.choices = False, 0

    def next_timer(self):
        """Lets at least 1 ms pass, and returns the timer that expires next."""
        name = min(self.due, key=self.due.get)
        self.now = max(self.now + 1, self.due.pop(name))
        return name

    def choose(self, options):
        """Returns the options in turn, so that a choice which is repeated gives each of them."""
        options, self.choices = sorted(options, key=repr), self.choices + 1
        return options[self.choices % len(options)]


class RaftElection(q.Protocol):
    problem, bound, timing, links = None, "n > 2f", "partial", "lossy"
    #: A random run must be stable in the second half of this time.
    recovery_ms = 6000

    _recorded_votes, _recorded_leader = q.durable(frozenset()), None

    #: The running timers, each with its duration in milliseconds.
    _timers = frozenset()
    #: In the copy on which `invariant_keeps_trying` fires timers, what that copy has done.
    _trial = None

    def __init_subclass__(cls, **keywords):
        super().__init_subclass__(**keywords)
        if handler := vars(cls).get("on_timer"):

            def on_timer(self, name):
                self._forget_timer(name)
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

    def _forget_timer(self, name):
        self._timers = frozenset(timer for timer in self._timers if timer[0] != name)

    def _note_timer(self, name, ms):
        self._forget_timer(name)
        self._timers |= {(name, ms)}
        if self._trial:
            self._trial.due[name] = self._trial.now + ms

    def set_timer(self, name, ms):
        self._note_timer(name, ms)
        if not self._trial:
            super().set_timer(name, ms)

    def set_timer_between(self, name, min_ms, max_ms):
        self._note_timer(name, min_ms)
        if not self._trial:
            super().set_timer_between(name, min_ms, max_ms)

    def cancel_timer(self, name):
        self._forget_timer(name)
        if self._trial:
            self._trial.due.pop(name, None)
        else:
            super().cancel_timer(name)

    def send(self, to, message):
        if self._trial:
            self._trial.has_sent = True
        else:
            super().send(to, message)

    def broadcast(self, message):
        if self._trial:
            self._trial.has_sent = True
        else:
            super().broadcast(message)

    def choose(self, options):
        return self._trial.choose(options) if self._trial else super().choose(options)

    def any_of(self, options):
        return self._trial.choose(options) if self._trial else super().any_of(options)

    def invariant_keeps_trying(self):
        """A process that hears nothing any more sends something within 3 s."""
        # The others may be down or waiting too, so nobody may wait for them for ever. A run shows
        # that only if all wait at once, which is rare. So each state is tried alone, on a copy.
        alone = copy.copy(self)
        vars(alone).update(copy.deepcopy(vars(self)))
        alone._trial = trial = Trial(self._timers)
        while trial.due and not trial.has_sent and trial.now <= SILENCE_MS:
            alone.on_timer(trial.next_timer())
        assert trial.has_sent, f"{self.me} never stands for election if it hears nothing more"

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
