"""Tests the proof of termination beside a simulator that shares no code with Quorate.

The grammar writes variations of Paxos, of which many stall in some rare state. If one is proved,
then after each of many random histories, every process that has not decided must do so in its turn,
and within the bound on ballots if the verdict gives one.
"""

import collections
import copy
import random
import types

from conftest import seeds, sized

import quorate as q
from quorate._check.loading import load

TEMPLATE = """\
class Generated(q.Protocol):
    bound, timing, links = "n > 2f", "partial", "lossy"
    wish, chosen, vote = q.durable(None), q.durable(None), q.durable(None)
    mine, promised, flag = q.durable(q.Ballot()), q.durable(q.Ballot()), q.durable(False)

    def start(self):
        self.phase, self.heard, self.best, self.seen, self.mood = 0, set(), None, q.Ballot(), False
        if self.chosen is not None:
            self.decide(self.chosen)
        elif self.wish is not None and {resumes}:
            self.set_timer("retry", ms=100)

    def on_input(self, value):
        self.wish = value
        self.set_timer("retry", ms=100)

    def learn(self, value):
        if self.chosen is None:
            self.chosen, self.phase = value, 0
            self.cancel_timer("retry")
            self.decide(value)
            {tells}

    def on_timer(self, name):
        if name == "other":
            {on_other_timer}
            return
        self.set_timer("retry", ms=100)
        {on_timer}
        self.mine = self.ballot_above({above})
        self.phase, self.heard, self.best = 1, set(), None
        self.broadcast(("prepare", self.mine))

    def on_message(self, sender, message):
        match message:
            case "prepare", ballot if ballot {promises} self.promised:
                {on_prepare}
                self.promised = ballot
                self.send(sender, ("promise", ballot, self.vote))
            case "accept", ballot, value if ballot {accepts} self.promised:
                {on_accept}
                self.promised, self.vote = ballot, (ballot, value)
                self.send(sender, ("accepted", ballot, value))
            case {rejected}, ballot, *_:
                self.send(sender, ("reject", ballot, {named}))
            case "reject", ballot, promised if {heeds}:
                {on_reject}
            case "promise", self.mine, vote if self.phase == 1:
                {on_promise}
                self.heard.add(sender)
                if vote and (not self.best or vote > self.best):
                    self.best = vote
                if len(self.heard) > self.n // 2:
                    value = self.best[1] if self.best else self.wish
                    self.phase, self.heard, self.best = 2, set(), None
                    self.broadcast(("accept", self.mine, value))
            case "accepted", self.mine, value if self.phase == 2:
                {on_accepted}
                self.heard.add(sender)
                if len(self.heard) > self.n // 2:
                    self.learn(value)
            case "decided", value:
                self.learn(value)
"""

TESTS = [
    "self.flag",
    "self.mood",
    "self.vote",
    "self.phase == 1",
    "self.phase == 2",
    "self.me == 1",
]
TESTS += ["self.promised > self.mine", "self.seen > self.mine", "self.chosen is not None"]
ACTIONS = ["return", "return", "self.flag = True", "self.flag = False", "self.mood = not self.mood"]
ACTIONS += ['self.cancel_timer("retry")', 'self.set_timer("other", ms=70)', "self.phase = 0"]


def source(seed):
    pick = random.Random(seed).choice

    def statement(rarity=5):
        if pick(range(rarity)):
            return "pass"
        return f"if {pick(['', '', 'not '])}{pick(TESTS)}: {pick(ACTIONS)}"

    return TEMPLATE.format(
        resumes=pick(["True"] * 9 + ["not self.flag", "not self.vote"]),
        tells=pick(["pass", 'self.broadcast(("decided", value))']),
        above=pick(
            ["self.mine", *["max(self.mine, self.seen)"] * 3, "max(self.mine, self.promised)"]
        ),
        promises=pick([">", ">="]),
        accepts=pick([">="] * 6 + ["=="] * 2 + [">"]),
        rejected=pick(['"prepare"', '"prepare" | "accept"', '"prepare" | "accept"', '"accept"']),
        named=pick(["self.promised"] * 4 + ["ballot"]),
        heeds=pick(["True", "ballot == self.mine", "self.phase == 1"]),
        on_reject=pick(
            ["self.seen = max(self.seen, promised)"] * 2
            + ["self.seen = promised", "self.mine, self.phase = max(self.mine, promised), 0"]
        ),
        on_other_timer=statement(1),
        **{name: statement() for name in ("on_timer", "on_prepare", "on_accept")},
        **{name: statement() for name in ("on_promise", "on_accepted")},
    )


class Durable:
    def __init__(self, value):
        self.value = value


class Process:
    """What a handler may call. A ballot is a pair of a round and a process, or empty."""

    def __init__(self, me, n, network):
        self.me, self.n, self.network = me, n, network
        self.has_decided, self.ballots = False, 0
        self.boot({})

    def boot(self, disk):
        for name, declared in vars(type(self)).items():
            if isinstance(declared, Durable):
                setattr(self, name, disk.get(name, declared.value))
        self.timers = set()
        self.start()

    def send(self, to, message):
        self.network.append((self.me, to, message))

    def broadcast(self, message):
        for to in range(self.n):
            self.send(to, message)

    def set_timer(self, name, ms):
        self.timers.add(name)

    def cancel_timer(self, name):
        self.timers.discard(name)

    def decide(self, value):
        self.has_decided = True

    def ballot_above(self, ballot):
        self.ballots += 1
        return (ballot[0] + 1 if ballot else 1, self.me)

    def fire(self, name):
        self.timers.remove(name)
        self.on_timer(name)


def deliver_one(processes, network, up, generator):
    sender, to, message = network.pop(generator.randrange(len(network)))
    if to in up:
        processes[to].on_message(sender, message)


def history(cls, n, generator):
    """Returns processes and their network after timeouts, losses, duplicates and restarts."""
    network = []
    processes = [cls(me, n, network) for me in range(n)]
    for process in processes:
        process.on_input(generator.randrange(2))

    for _ in range(generator.randrange(60)):
        process, chance = generator.choice(processes), generator.random()
        if network and chance < 0.55:
            deliver_one(processes, network, range(n), generator)
        elif network and chance < 0.7:
            network.pop(generator.randrange(len(network)))
        elif network and chance < 0.73:
            network.append(generator.choice(network))
        elif chance > 0.96:
            process.boot(dict(vars(process)))
        elif process.timers:
            process.fire(generator.choice(sorted(process.timers)))
    return processes, network


def ballots_of_turn(processes, network, leader, up, generator):
    """Returns the number of ballots within which a leader decides, or `None` if it does not."""
    while network:
        deliver_one(processes, network, up, generator)

    # No history has had 60 ballots, so a leader that rises by one round at a time has time enough.
    before = processes[leader].ballots
    for _ in range(400):
        if processes[leader].has_decided:
            return processes[leader].ballots - before
        if not processes[leader].timers:
            return None
        processes[leader].fire(generator.choice(sorted(processes[leader].timers)))
        while network:
            deliver_one(processes, network, up, generator)
    return None


def most_ballots(text, n, f, seed):
    """Returns the most ballots of any simulated turn, or `None` if one has had no decision."""
    names = {"q": types.SimpleNamespace(Protocol=Process, durable=Durable, Ballot=tuple)}
    exec(text, names)

    generator = random.Random(seed)
    most = 0
    for _ in range(sized(short=100, full=600)):
        state = history(names["Generated"], n, generator)
        up = generator.sample(range(n), generator.randint(n - f, n))
        for leader in up:
            ballots = ballots_of_turn(*copy.deepcopy(state), leader, up, generator)
            if ballots is None:
                return None
            most = max(most, ballots)
    return most


def answer(seed, folder):
    """Returns what the check and the simulator say. Fails if they contradict each other."""
    n, f = sized(short=(2, 0), full=(3, 1) if seed % 2 else (2, 0))
    file = folder / f"generated_{seed}.py"
    file.write_text(f"import quorate as q\n\n{source(seed)}")

    # The bound only shortens the searches after a refusal.
    options = {"n": n, "f": f, "require": "termination", "max_timeouts": 0, "verbose": True}
    verdict = q.check(load(str(file), None), rounds="any", no_theorem=True, **options)
    text = " ".join(str(verdict).split())
    most = most_ballots(source(seed), n, f, seed)

    context = f"seed {seed}: the simulator needs {most} ballots\n{source(seed)}\n{verdict}"
    assert "that the proof lacks" not in text, context
    if "terminates if one process tries alone" not in text:
        return "not proved, and stalls" if most is None else "not proved"

    assert most is not None, context
    if "decides within 2 ballots" in text:
        assert most <= 2, context
        return "proved with a bound"
    return "proved"


def test_no_proof_disagrees_with_a_simulated_turn(tmp_path):
    counts = collections.Counter(answer(seed, tmp_path) for seed in seeds(short=3, full=40))
    print(dict(counts))

    # Only the proofs test anything, so the grammar must not drift towards refusals.
    assert (counts["proved"] + counts["proved with a bound"]) * 4 > counts.total(), counts
