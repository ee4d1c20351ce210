"""Runs a Paxos class against an adversary, for any n. It shares no code with Quorate.

Uniformly random deliveries almost never give two decisions among 15 processes. So a run is a series
of episodes, in each of which one process times out and is heard only by a group of about half the
processes. Restarts, duplicates and other timeouts come in between. Then the network settles, and
processes get their turns.
"""

import copy
import random
import types


class Ballot(tuple):
    """A pair of a round and a process. The smallest ballot is empty."""


class Durable:
    def __init__(self, value):
        self.value = value


class Process:
    """What a handler may call. Only the variables of the class are in `vars(self)`."""

    __slots__ = ("run", "me", "n", "f", "timers", "has_input", "has_decided")

    @property
    def others(self):
        return [other for other in range(self.n) if other != self.me]

    def send(self, to, message):
        self.run.in_flight.append((self.me, to, message))

    def broadcast(self, message):
        for to in range(self.n):
            self.send(to, message)

    def set_timer(self, name, ms):
        self.timers.add(name)

    def cancel_timer(self, name):
        self.timers.discard(name)

    def decide(self, value):
        self.has_decided = True
        self.run.decided.add(value)
        if len(self.run.decided) > 1:
            self.run.broken.add("agreement")
        if value not in self.run.proposed:
            self.run.broken.add("validity-proposed")

    def choose(self, options):
        return self.run.random.choice(options)

    def ballot_above(self, ballot):
        drawn = Ballot((ballot[0] + 1 if ballot else 1, self.me))
        self.run.highest_round = max(self.run.highest_round, drawn[0])
        return drawn

    def epoch_above(self, ballot):
        return Ballot((self.ballot_above(ballot)[0], -1))


def simulated_class(source):
    """Returns the last class of a source, as a subclass of `Process`."""
    names = {
        "q": types.SimpleNamespace(Protocol=Process, durable=Durable, Ballot=Ballot, Value=int),
        "__name__": __name__,
    }
    exec(source.replace("import quorate as q", ""), names)
    return [thing for thing in names.values() if isinstance(thing, type)][-1]


def first_values(cls):
    """Returns the durable variables of a class, with their first values."""
    return {name: kept.value for name, kept in vars(cls).items() if isinstance(kept, Durable)}


class Run:
    """One random run. `observe` is called with a process after each of its steps and crashes."""

    def __init__(self, cls, n, f, seed, observe=lambda process: None):
        self.cls, self.n, self.f, self.observe = cls, n, f, observe
        self.random = random.Random(seed)
        #: The names of the requirements that the run has broken. Any two decided values count
        #: against agreement, also those of one process.
        self.broken = set()
        self.proposed, self.decided = set(), set()
        self.highest_round = 0
        #: In an election, the first leader of each term.
        self.leaders = {}
        #: A message is `(sender, receiver, content)`. An old one may arrive at any time.
        self.in_flight, self.old = [], []
        #: The waves of messages in the episodes of each leader.
        self.waves = [[] for _ in range(n)]
        self.processes = [self.boot(me, first_values(cls), False) for me in range(n)]

    def play(self, has_turns=True):
        """Plays the whole run, and returns the requirements that it breaks."""
        noise = self.random.choice([0, 0.05, 0.2, 0.5])
        leaders = self.random.sample(range(self.n), min(self.n, self.random.randint(2, 4)))
        for _ in range(self.random.randint(0, 10)):
            self.episode(self.random.choice(leaders), noise)

        if has_turns:
            self.settle()
        return self.broken

    def step(self, process, handler, *arguments):
        try:
            handler(*arguments)
        except Exception:
            self.broken.add("no-exception")
        self.observe(process)

        if getattr(process, "state", None) == "leader":
            if self.leaders.setdefault(process.current_term, process.me) != process.me:
                self.broken.add("election-safety")

    def boot(self, me, disk, has_input):
        process = self.cls()
        process.run, process.me, process.n, process.f = self, me, self.n, self.f
        process.timers, process.has_input, process.has_decided = set(), has_input, False
        vars(process).update(copy.deepcopy(disk))
        self.observe(process)

        # A volatile variable that is declared as `None` counts as set from the boot on.
        for name, value in vars(self.cls).items():
            if value is None and not name.startswith("__"):
                setattr(process, name, None)
        self.step(process, process.start)
        return process

    def restart(self, me):
        crashed = self.processes[me]
        disk = {name: getattr(crashed, name) for name in first_values(self.cls)}
        self.processes[me] = self.boot(me, disk, crashed.has_input)

    def give_input(self, me, value=None):
        process = self.processes[me]
        if process.has_input or not hasattr(process, "on_input"):
            return

        if value is None:
            value = self.random.choice(sorted({0, 1} - self.proposed or {0, 1}))
        process.has_input = True
        self.proposed.add(value)
        self.step(process, process.on_input, value)

    def time_out(self, me):
        process = self.processes[me]
        if process.timers:
            name = self.random.choice(sorted(process.timers))
            process.timers.remove(name)
            self.step(process, process.on_timer, name)

    def deliver(self, sender, to, content):
        process = self.processes[to]
        self.step(process, process.on_message, sender, content)

    def group(self):
        """Returns some processes. Two groups from opposite ends overlap as little as they can."""
        n, pick = self.n, self.random.choice
        size = pick([n // 2, n // 2 + 1, n // 2 + 1, n - self.f, self.random.randint(1, n), 1])
        return pick([range(size), range(n - size, n), self.random.sample(range(n), size)])

    def disturb(self, leader):
        me = self.random.choice([leader, self.random.randrange(self.n)])
        chance = self.random.random()
        if chance < 0.3:
            self.restart(me)
        elif chance < 0.45:
            self.give_input(me)
            self.time_out(me)
        elif old := [message for message in self.old if message[1] == me]:
            self.deliver(*self.random.choice(old))

    def episode(self, leader, noise):
        """Lets one process time out, and delivers the waves of messages that follow in a group."""
        group = self.group()
        self.give_input(leader)
        self.time_out(leader)

        for number in range(self.random.choice([1, 2, 3, 4, 4, 4, 4, 4, 6])):
            wave, self.in_flight = self.in_flight, []
            self.old += wave
            self.waves[leader].append(wave)
            if self.random.random() < noise:
                wave = self.random.choice(self.waves[leader]) + wave
            wave = self.random.sample(wave, len(wave))

            # The third wave begins the second phase.
            if self.random.random() < (0.5 if number == 2 else 0.05):
                group = self.group()

            for sender, to, content in wave:
                if to in group or (to == leader and sender in group):
                    self.deliver(sender, to, content)
                    if self.random.random() < noise / len(wave) * 3:
                        self.disturb(leader)

        self.old += self.in_flight
        self.in_flight = []

    def drain(self, up):
        """Delivers all messages to the processes that are up. Returns false if they do not end."""
        for _ in range(100 * self.n**2):
            if not self.in_flight:
                return True
            sender, to, content = self.in_flight.pop(self.random.randrange(len(self.in_flight)))
            if to in up:
                self.deliver(sender, to, content)
        return False

    def settle(self):
        """Ends the faults, with up to f processes down, and gives two processes their turns."""
        n, f = self.n, self.f
        up = self.random.sample(range(n), self.random.choice([n - f, n - f, n]))
        for me in up:
            if self.random.random() < 0.5 or me in up[:2]:
                self.give_input(me)
            if self.random.random() < 0.2:
                self.restart(me)
        self.in_flight += self.random.sample(self.old, min(len(self.old), self.random.randrange(n)))

        if not (self.drain(up) and all(self.decides_in_turn(me, up) for me in up[:2])):
            self.broken.add("termination")

    def decides_in_turn(self, me, up):
        # A leader may rise by one round at a time, and may have timeouts that open no ballot.
        for _ in range(10 * self.highest_round + 50):
            if self.processes[me].has_decided:
                return True
            self.time_out(me)
            if not self.drain(up):
                return False
        return False
