"""The partial-order reduction proves large sparse networks, and loses no violation."""

import random
import re

import pytest
from conftest import ROOT, cases, quorate, seeds, sized

import quorate as q
from quorate._check.loading import load
from quorate._execution.driver import Driver

CASES = ROOT / "python" / "tests" / "cases" / "sparse"


def sparse(name):
    return load(str(CASES / "sparse.py"), name)


#: For each class: a small and a large n, and the most states of the proof at each.
PROOFS = {
    "Ring": ((11, 78), (100, 5_151)),
    "RingUnordered": ((7, 40), (30, 550)),
    "Peterson": ((12, 40), (50, 400)),
    "EchoTree": ((15, 40), (127, 350)),
}


@pytest.mark.parametrize("name", PROOFS)
def test_a_sparse_network_is_proved_in_few_states(name):
    n, states = sized(short=PROOFS[name][0], full=PROOFS[name][1])
    verdict = q.check(sparse(name), n=n)
    assert verdict.proved and verdict.states <= states, verdict


def test_the_reduction_runs_few_handlers_in_vain_where_processes_have_clocks(monkeypatch):
    """Each test of commutation found later times, and so new messages for the next test."""
    calls, step = [], Driver.step
    monkeypatch.setattr(Driver, "step", lambda *given: calls.append(None) or step(*given))
    mutex = load(str(CASES.parent / "ricart.py"), "Right")
    assert q.check(mutex, n=4, max_timeouts=0).proved
    assert 0 < len(calls) < 20_000


def test_more_than_64_processes_can_be_searched_only_if_none_fails():
    assert q.check(sparse("EchoTree"), n=70, max_timeouts=0).proved
    with pytest.raises(q.QuestionError, match="at most 64 processes"):
        q.check(sparse("EchoTree"), n=70, f=1, max_timeouts=0)
    with pytest.raises(q.QuestionError, match="at most 256 processes"):
        q.check(sparse("EchoTree"), n=257, max_timeouts=0)


def test_a_violation_in_a_small_group_has_the_shortest_run():
    flawed, options = sparse("RingLetsOneThrough"), dict(n=5, max_timeouts=0, verbose=True)
    runs = [q.check(flawed, no_reduction=it, **options) for it in (False, True)]
    reduced, full = (re.search(r"This is a shortest run.*", repr(it))[0] for it in runs)
    assert reduced == full


def test_a_violation_in_a_large_group_is_found_and_not_called_shortest():
    verdict = q.check(sparse("RingLetsOneThrough"), n=30, max_timeouts=0, verbose=True)
    assert verdict.violated == ["greatest"]
    assert "There may be a shorter one" in repr(verdict) and "shortest" not in repr(verdict)


TRAPS = ["LateLink", "Ignored", "Flashes", "NeedNotAct", "Overtakes", "Funnel", "InFlight"]


@pytest.mark.parametrize("name", TRAPS)
def test_a_trap_for_the_reduction_is_violated(name):
    done = quorate("check", f"traps.py:{name}", "-n", 4, "-q", cwd=CASES)
    assert done.returncode == (12 if name == "NeedNotAct" else 10), done


@pytest.mark.parametrize("name", TRAPS)
def test_a_trap_is_violated_where_the_reduction_gains_much(name):
    """With n = 4 the usual search may take over. Beside busy neighbours the reduction stays."""
    trap = load(str(CASES / "traps.py"), name)

    class Busy(trap):
        def start(self):
            super().start()
            if self.me > 3:
                self.send(self.me ^ 1, "chatter")

        def on_message(self, sender, message):
            if self.me <= 3:
                super().on_message(sender, message)

    if name == "InFlight":
        Busy.invariant_flight = staticmethod(
            lambda messages: sorted(it for *_, it in messages if it != "chatter") != ["reply", "x"]
        )
    assert q.check(Busy, n=10, max_timeouts=0).violated


OTHERS = ["RingWakes", "RingWakesUnordered", "RingOnlySwallows", "EchoLadder", "Snapshot"]
OTHERS += ["SnapshotUnordered", "SnapshotComplete", "Safra", "SafraNeverBlack", "SafraOnRing"]


@pytest.mark.parametrize("name", cases([*OTHERS, "Diffusing"], slow=OTHERS[5:]))
def test_the_other_classes_have_the_verdict_of_the_full_search(name):
    options = dict(n=3, max_timeouts=0, links="reliable")
    reduced, full = (q.check(sparse(name), no_reduction=it, **options) for it in (False, True))
    assert (reduced.requirements, reduced.never_ran) == (full.requirements, full.never_ran)


def generated(seed):
    """Returns a protocol with random rules on few links, which has one requirement, and its n."""
    draw = random.Random(seed)
    n, states = draw.choice([4, 5, 6]), draw.choice([2, 3])
    shape = draw.choice(["ring", "line", "star", "random"])

    def neighbour(p):
        return {
            "ring": (p + 1) % n,
            "line": draw.choice([it for it in (p - 1, p + 1) if 0 <= it < n]),
            "star": 0 if p else draw.randrange(1, n),
            "random": (p + draw.choice([1, 2])) % n,
        }[shape]

    def rule(p, state):
        """Returns the next state, and perhaps a message. It may go back to the sender."""
        to = "back" if shape == "star" and draw.random() < 0.7 else neighbour(p)
        sent = (to, draw.randrange(2)) if draw.random() < 0.55 else None
        return draw.randrange(states) if draw.random() < 0.5 else state, sent

    places = [(p, state) for p in range(n) for state in range(states)]
    rules = {(*place, kind): rule(*place) for place in places for kind in range(2)}
    acts = {place: rule(*place) for place in places if draw.random() < 0.15}
    boots = [(neighbour(p), draw.randrange(2)) if draw.random() < 0.7 else None for p in range(n)]
    fuel, has_timer = draw.choice([1, 2, 2, None]), draw.random() < 0.2
    (a, first), (b, second) = ((draw.randrange(n), draw.randrange(1, states)) for _ in range(2))

    class Generated(q.Protocol):
        problem, faults, links, fifo = None, "none", "reliable", draw.random() < 0.5

        def start(self):
            self.state, self.has_acted, self.fuel, self.flag = 0, False, fuel, False
            if boots[self.me]:
                self.send(*boots[self.me])
            if has_timer and self.me in (a, b):
                self.set_timer("flip", ms=10)

        def follow_rule(self, rule, sender):
            self.state, sent = rule
            self.flag = (self.me, self.state) in ((a, first), (b, second))
            if sent and self.fuel != 0:
                self.fuel = self.fuel and self.fuel - 1
                self.send(sender if sent[0] == "back" else sent[0], sent[1])

        def on_message(self, sender, kind):
            self.follow_rule(rules[self.me, self.state, kind], sender)

        def on_timer(self, name):
            self.follow_rule(((self.state + 1) % states, None), None)

        @q.action(fair=draw.random() < 0.5)
        def act(self):
            if not self.has_acted and (self.me, self.state) in acts:
                self.has_acted = True
                self.follow_rule(acts[self.me, self.state], (self.me + 1) % n)

    name, predicate = draw.choice(
        [
            ("invariant", lambda self: not (self.flag and self.fuel in (fuel, None))),
            ("invariant", lambda self: not (self.flag and self.fuel == 0)),
            ("invariant", staticmethod(lambda processes: sum(p.flag for p in processes) < 2)),
            ("invariant", lambda self, messages: not (self.flag and len(messages) == 2)),
            ("eventually_always", lambda self: not self.flag),
            ("is_final", staticmethod(lambda processes: sum(p.flag for p in processes) != 1)),
            ("leads_to", lambda self: (self.flag, not self.flag)),
            ("leads_to", staticmethod(lambda processes: (processes[a].flag, processes[b].flag))),
        ]
    )
    setattr(Generated, name, predicate)
    return Generated, n


def test_generated_protocols_have_the_verdict_of_the_full_search():
    smaller = violated = 0
    for seed in (tried := seeds(short=16, full=200)):
        cls, n = generated(seed)
        options = dict(n=n, max_timeouts=1, no_symmetry=True)
        reduced, full = (q.check(cls, no_reduction=it, **options) for it in (False, True))
        assert reduced.requirements == full.requirements, (seed, reduced, full)
        smaller += not full.violated and 2 * reduced.states < full.states
        violated += bool(full.violated)
    assert min(smaller, violated) >= len(tried) // 8
