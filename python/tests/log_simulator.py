"""Runs a Raft class against an adversary, for any n. It shares no code with Quorate.

A run is a series of episodes, in each of which one process is heard only by a group of about half
the processes. An entry is an object of its own, so two logs can be compared exactly.
"""

import copy
import dataclasses
import random
import types

import anonymous_simulator
from anonymous_simulator import Ballot, Durable, first_values


@dataclasses.dataclass(frozen=True, eq=False)
class Entry:
    term: Ballot
    command: object

    def __deepcopy__(self, _):
        return self


@dataclasses.dataclass(frozen=True)
class Slice:
    prev_index: int
    #: All entries up to the end of the slice. Only those after `prev_index` are sent.
    chain: tuple

    @property
    def last_index(self):
        return len(self.chain)

    def __len__(self):
        return len(self.chain) - self.prev_index


class Log:
    def __init__(self):
        self.chain = ()

    @property
    def last_term(self):
        return self.term_at(len(self))

    def term_at(self, index):
        terms = [Ballot(), *(entry.term for entry in self.chain)]
        return terms[index] if 0 <= index < len(terms) else None

    def append(self, term, command):
        assert term and term >= self.last_term
        self.chain += (Entry(term, command),)

    def splice(self, entries):
        before = entries.chain[entries.prev_index - 1].term if entries.prev_index else Ballot()
        if self.term_at(entries.prev_index) != before:
            return False

        for index in range(entries.prev_index, entries.last_index):
            if self.term_at(index + 1) != entries.chain[index].term:
                self.chain = (*self.chain[:index], entries.chain[index])
        return True

    def __len__(self):
        return len(self.chain)

    def __contains__(self, command):
        return command in [entry.command for entry in self.chain]

    def __getitem__(self, span):
        chain = self.chain[: span.stop]
        return Slice(min(len(self.chain[: span.start or 0]), len(chain)), chain)

    def __delitem__(self, span):
        self.chain = self.chain[: span.start]


class Indices:
    def __init__(self, first=0):
        self.first, self.known = first, {}

    def reached_by(self, count):
        indices = self.known.values()
        reached = [index for index in indices if sum(i >= index for i in indices) >= count]
        return max(reached, default=0)

    def __getitem__(self, process):
        return self.known.get(process, self.first)

    def __setitem__(self, process, index):
        self.known[process] = max(index, 0)


class Process(anonymous_simulator.Process):
    __slots__ = ()

    def __init_subclass__(cls, restarts=None):
        pass

    def set_timer_between(self, name, least, most):
        self.timers.add(name)

    def apply(self, entries):
        for index in range(entries.prev_index, entries.last_index):
            command = entries.chain[index].command
            if self.run.applied.setdefault(index, command) != command:
                self.run.broken.add("log-agreement")


def simulated_class(source):
    """Returns the last class of a source, as a subclass of `Process`."""
    package = types.SimpleNamespace(Protocol=Process, durable=Durable, Ballot=Ballot)
    vars(package).update(Log=Log, Entries=Slice, Indices=Indices, Process=int, Value=int)
    names = {"q": package, "__name__": __name__}
    exec(source.replace("import quorate as q", ""), names)
    return [thing for thing in names.values() if isinstance(thing, type)][-1]


class Run:
    """One random run, with logs of up to `ENTRIES_MAX` entries."""

    ENTRIES_MAX = 20

    def __init__(self, cls, n, seed, is_recorded=False):
        self.cls, self.n, self.is_recorded = cls, n, is_recorded
        self.random = random.Random(seed)
        self.broken, self.applied, self.highest_round = set(), {}, 0
        #: A message is `(sender, receiver, content)`. An old one may arrive at any time.
        self.in_flight, self.old = [], []
        #: If the run is recorded, the variables and the timers of a process after each step.
        self.states = []
        self.processes = [self.boot(me, first_values(cls)) for me in range(n)]

    def play(self):
        """Plays the whole run, and returns the requirements that it breaks."""
        noise = self.random.choice([0, 0.02, 0.1])
        for _ in range(self.random.randint(1, 16)):
            if all(len(process.log) < self.ENTRIES_MAX - 4 for process in self.processes):
                self.episode(self.random.randrange(self.n), noise)
        return self.broken

    def step(self, process, handler, *arguments):
        try:
            handler(*arguments)
        except Exception:
            self.broken.add("no-exception")
        if self.is_recorded:
            self.states.append((copy.deepcopy(vars(process)), set(process.timers)))

    def boot(self, me, disk):
        process = self.cls()
        process.run, process.me, process.n, process.f = self, me, self.n, (self.n - 1) // 2
        process.timers = set()
        vars(process).update(copy.deepcopy(disk))
        self.step(process, process.start)
        return process

    def restart(self, me):
        disk = {name: getattr(self.processes[me], name) for name in first_values(self.cls)}
        self.processes[me] = self.boot(me, disk)

    def time_out(self, me):
        process = self.processes[me]
        if process.timers:
            name = self.random.choice(sorted(process.timers))
            process.timers.remove(name)
            self.step(process, process.on_timer, name)

    def deliver(self, sender, to, content):
        self.step(self.processes[to], self.processes[to].on_message, sender, content)

    def group(self, leader):
        size = self.random.choice([0, self.n // 2, self.n // 2, self.n // 2, self.n - 1])
        others = [process for process in range(self.n) if process != leader]
        return {leader, *self.random.sample(others, min(size, len(others)))}

    def episode(self, leader, noise):
        """Lets one process time out again and again, and delivers its waves of messages."""
        group = self.group(leader)
        for _ in range(self.random.randint(1, 4)):
            if self.random.random() < 0.6:
                client = self.processes[leader]
                self.step(client, client.on_input, self.random.randrange(2))
            self.time_out(leader)

            for _ in range(self.random.choice([2, 2, 2, 3, 4, 4])):
                self.wave(group, noise)
            self.old += self.in_flight
            self.in_flight = []
            if self.random.random() < 0.3:
                group = self.group(leader)

    def wave(self, group, noise):
        wave, self.in_flight = self.in_flight, []
        self.old += wave
        for sender, to, content in self.random.sample(wave, len(wave)):
            if sender in group and to in group:
                self.deliver(sender, to, content)
            if self.random.random() < noise:
                self.deliver(*self.random.choice(self.old))
            if self.random.random() < noise / 2:
                self.restart(to)
