"""Verdicts on protocols for each problem, and with each feature of the interface."""

import dataclasses
import enum
from typing import Literal, NamedTuple

import pytest
from conftest import quorate, sized, solution

import quorate as q


class Init(q.Message):
    value: q.Value


class Echo(q.Message):
    value: q.Value


class Ready(q.Message):
    value: q.Value


class Bracha(q.Protocol):
    problem, faults, promises = "generals", "byzantine", ["ic1", "ic2"]
    extra_readies = 0

    def start(self):
        self.echoed = self.ready = self.done = False
        self.echoes, self.readies = {}, {}

    def on_input(self, value):
        self.broadcast(Init(value))

    def get_ready(self, value):
        self.ready, self.echoes = True, {}
        self.broadcast(Ready(value))

    def on_message(self, sender, message: Init | Echo | Ready):
        match message:
            case Init(v) if sender == 0 and not self.echoed:
                self.echoed = True
                self.broadcast(Echo(v))
            case Echo(v) if not self.ready:
                self.echoes.setdefault(sender, v)
                if list(self.echoes.values()).count(v) > (self.n + self.f) / 2:
                    self.get_ready(v)
            case Ready(v) if not self.done:
                self.readies.setdefault(sender, v)
                count = list(self.readies.values()).count(v) + self.extra_readies
                if count > self.f and not self.ready:
                    self.get_ready(v)
                if count > 2 * self.f:
                    self.done, self.readies = True, {}
                    self.decide(v)


def test_bracha_tolerates_every_lie_only_with_its_thresholds():
    class Hasty(Bracha):
        extra_readies = 1

    assert q.check(Bracha, n=4, f=1, inputs="1,-,-,-").proved
    assert q.check(Hasty, n=4, f=1, inputs="1,-,-,-", require="ic2").violated == ["ic2"]


class DolevStrong(q.Rounds):
    problem, faults = "generals", "byzantine"

    def rounds(self):
        return self.f + 1

    def start(self, value):
        self.values = set()
        self.news = set() if value is None else {self.sign(value)}

    def send(self, round) -> set[q.Signed[q.Value]]:
        return self.news

    def is_valid(self, chain, round):
        return chain.signers[0] == 0 and len(set(chain.signers)) == len(chain.signers) == round

    def receive(self, round, inbox):
        self.news = set()
        for chain in sorted(set().union(*inbox.values())):
            if self.is_valid(chain, round) and chain.body not in self.values:
                self.values.add(chain.body)
                if len(chain.signers) <= self.f and self.me != 0:
                    self.news.add(self.countersign(chain))
        if round == self.last:
            self.decide(min(self.values) if len(self.values) == 1 else q.RETREAT)


def test_signatures_let_three_generals_agree_if_they_are_checked():
    assert q.check(DolevStrong, n=3, f=1).proved
    assert "ic1" in q.check(DolevStrong, n=3, f=1, rounds=1).violated


@pytest.mark.full_size
def test_a_traitor_exploits_a_chain_of_signatures_that_is_half_checked():
    class CountsOneTwice(DolevStrong):
        def is_valid(self, chain, round):
            return chain.signers[0] == 0 and len(chain.signers) == round

    class TrustsAnyone(DolevStrong):
        def is_valid(self, chain, round):
            return len(set(chain.signers)) == len(chain.signers) == round

    assert "ic1" in q.check(CountsOneTwice, n=3, f=1).violated
    assert "ic2" in q.check(TrustsAnyone, n=3, f=1).violated


class Colour(enum.Enum):
    RED = 1
    BLUE = 2


class Pair(NamedTuple):
    who: q.Process
    flag: bool


@pytest.mark.parametrize(
    ("annotation", "poison"),
    [
        (Literal["a", "b"] | None, "b"),
        (Colour, Colour.BLUE),
        (tuple[q.Value, bool], (1, True)),
        (Pair, Pair(2, False)),
        (frozenset[q.Process], {0, 2}),
        (dict[q.Value, Echo], {0: Echo(1)}),
    ],
    ids=str,
)
def test_a_traitor_finds_the_one_harmful_message_of_a_type(annotation, poison):
    class Fragile(q.Rounds):
        faults, promises = "byzantine", ["termination"]

        def rounds(self):
            return 1

        def start(self, value):
            pass

        def send(self, round) -> annotation:
            return None

        def receive(self, round, inbox):
            if poison not in inbox.values():
                self.decide(0)

    class Narrowed(Fragile):
        def lies(self, round, to):
            return ["harmless"]

    assert q.check(Fragile, n=3, f=1).violated == ["termination"]
    narrowed = q.check(Narrowed, n=3, f=1, verbose=True)
    assert narrowed.proved and "only what lies() returns" in str(narrowed)


@pytest.mark.parametrize("victim", range(4))
@pytest.mark.parametrize("deaf_to", range(4))
def test_a_bug_at_any_pair_of_processes_survives_symmetry_reduction(victim, deaf_to):
    class Deaf(solution("flood-set/right/sets")):
        def receive(self, round, inbox):
            heard = {p: it for p, it in inbox.items() if (self.me, p) != (victim, deaf_to)}
            super().receive(round, heard)

    reduced, whole = (q.check(Deaf, n=4, f=1, no_symmetry=it) for it in (False, True))
    assert reduced.violated == whole.violated == ([] if victim == deaf_to else ["agreement"])
    assert reduced.json["work"]["runs"] == whole.json["work"]["runs"]


@pytest.mark.parametrize("position", range(4))
def test_a_bug_at_any_position_of_the_messages_survives_symmetry_reduction(position):
    class Skipping(solution("flood-set/right/sets")):
        def receive(self, round, inbox):
            super().receive(
                round, {at: it for at, it in enumerate(inbox.values()) if at != position}
            )

    reduced, whole = (q.check(Skipping, n=4, f=1, no_symmetry=it) for it in (False, True))
    assert reduced.violated == whole.violated != []
    assert reduced.json["requirements"] == whole.json["requirements"]


def test_the_processes_that_are_never_king_are_found_to_be_interchangeable():
    king = solution("phase-king/right/sorted-votes")
    reduced, whole = (q.check(king, n=6, f=1, no_symmetry=it) for it in (False, True))
    assert reduced.proved and not reduced.assumes
    assert reduced.json["work"]["runs"] == whole.json["work"]["runs"]
    assert reduced.states * 4 < whole.states


@pytest.mark.parametrize("toss", [lambda p: p.choose("abc") == "c", lambda p: p.common_coin(0)])
def test_every_random_choice_is_searched(toss):
    class Unlucky(q.Protocol):
        def on_input(self, value):
            self.decide(1 - value if toss(self) and self.choose(range(5)) == 3 else value)

        def on_message(self, sender, message):
            pass

    assert "validity-proposed" in q.check(Unlucky, n=1, f=0).violated


@pytest.mark.parametrize("is_durable", [False, True])
def test_a_decision_is_judged_in_the_step_that_passes_the_bound_on_rounds(is_durable):
    class Endless(q.Protocol):
        round = q.durable(0) if is_durable else 0

        def on_input(self, value):
            self.value, self.round = value, 1
            self.send(1 - self.me, "next")

        def on_message(self, sender, message):
            if self.round and sender != self.me:
                self.decide(1 - self.value if self.round == 2 else self.value)
                self.round += 1
                self.broadcast("next")

    options = dict(n=2, f=0, inputs="0,0", max_crashes=0, max_restarts=0)
    assert q.check(Endless, rounds=1, **options).proved
    assert q.check(Endless, rounds=2, **options).violated == ["irrevocability"]


def test_timers_with_equal_names_are_one():
    class Cancelling(q.Protocol):
        def on_input(self, value):
            self.set_timer(("wait", self.me), ms=1)
            self.cancel_timer(("wait", 0))
            self.decide(value)

        def on_message(self, sender, message):
            pass

    assert q.check(Cancelling, n=1, f=0).proved


def test_the_verdict_does_not_depend_on_the_number_of_threads():
    for name, n in [("phase-king/wrong/at-least", 6), ("reliable-multicast/wrong/no-relay", 3)]:
        one, four = (q.check(solution(name), n=n, f=1, threads=count) for count in (1, 4))
        assert one.violated and one.requirements == four.requirements


class Claim(q.Protocol):
    problem, leads, assumes = None, False, ["immediate-self-messages"]

    def on_input(self, value):
        self.leads = not hasattr(self, "follows")
        self.broadcast("mine")

    def on_message(self, sender, message):
        self.follows = sender

    @staticmethod
    def invariant_one_leader(processes):
        leaders = [p.me for p in processes if p.leads]
        assert len(leaders) < 2, f"{leaders} lead"

    @staticmethod
    def invariant_few_messages(processes, messages):
        return len(messages) <= 2


def test_invariants_see_states_and_messages():
    verdict = q.check(Claim, n=2, f=0)
    assert verdict.violated == ["one-leader"] and "[p0, p1] lead" in str(verdict)
    assert q.replay(Claim, verdict).violated == ["one-leader"]
    assert q.check(Claim, n=2, f=0, require="few-messages").proved
    assert q.check(Claim, n=3, f=0, require="few-messages").violated


def test_an_invariant_cannot_read_what_is_not_watched():
    class Blind(Claim):
        watch = ["follows"]

    with pytest.raises(q.ProtocolError, match="Add it to watch"):
        q.check(Blind, n=2, f=0)


def one_round(problem, decision):
    class Exchange(q.Rounds):
        def rounds(self):
            return 1

        def start(self, value):
            self.value = value

        def send(self, round):
            return self.value

        def receive(self, round, inbox):
            self.decide(decision(inbox))

    Exchange.problem = problem
    return Exchange


@pytest.mark.parametrize(
    ("problem", "decision", "violated"),
    [
        ("interactive-consistency", dict, "vector-agreement"),
        ("atomic-commitment", lambda inbox: min(inbox.values()), "commit-validity"),
        ("coordinated-attack", lambda inbox: min(inbox.values()), "agreement"),
    ],
)
def test_one_exchange_solves_a_problem_until_a_process_crashes(problem, decision, violated):
    assert q.check(one_round(problem, decision), n=3, f=0).proved
    assert violated in q.check(one_round(problem, decision), n=3, f=1).violated


def test_lattice_agreement():
    assert q.check(one_round("lattice-agreement", lambda it: it.values()), n=3, f=0).proved
    alone = one_round("lattice-agreement", lambda it: [inbox for inbox in it.values()][:1])
    assert "termination" in q.check(alone, n=3, f=0).violated


class Sequencer(q.Protocol):
    problem, faults, fifo = "replicated-log", "none", True
    links = "reliable"
    written = slots = 0

    def on_input(self, value):
        self.written += 1
        self.send(0, (None, (self.me, self.written, value)))

    def on_message(self, sender, message):
        slot, command = message
        if slot is None:
            self.slots += 1
            self.broadcast((self.slots, command))
        else:
            self.apply(slot, command)


def test_a_sequencer_replicates_a_log_only_over_fifo_links():
    class Unordered(Sequencer):
        fifo = False

    assert q.check(Sequencer, n=2, f=0, set={"each": sized(short=1, full=2)}).proved
    assert "in-order" in q.check(Unordered, n=2, f=0).violated


class Heartbeats(q.Protocol):
    problem, timing = "failure-detection", "synchronous"

    def start(self):
        self.alive, self.suspected = set(self.others), set()
        self.on_timer("period")

    def on_timer(self, name):
        for process in sorted(set(self.others) - self.alive - self.suspected):
            self.suspected.add(process)
            self.suspect(process)
        self.alive = set()
        self.broadcast("alive")
        self.set_timer("period", ms=30)

    def on_message(self, sender, message):
        self.alive.add(sender)


def test_heartbeats_are_accurate_only_with_bounded_delays():
    assert q.sweep(Heartbeats, n=3, f=1, runs=50).outcome == "no-violation"
    assert (
        "strong-accuracy" in q.sweep(Heartbeats, n=3, f=1, runs=50, timing="asynchronous").violated
    )


def test_a_fixed_leader_is_elected_until_it_crashes():
    class Fixed(q.Protocol):
        problem = "leader-election"

        def start(self):
            self.follow(0)

        def on_message(self, sender, message):
            pass

    assert not q.sweep(Fixed, n=2, f=0, runs=20).violated
    assert q.check(Fixed, n=2, f=1).violated == ["eventual-leadership"]


REPLAY = """
class Replay(q.Rounds):
    problem, faults, bound = "generals", "byzantine", "n > 2f"

    def rounds(self):
        return 3

    def start(self, value):
        self.order = value

    def send(self, round) -> Note | None:
        if self.me == 0 and round == 1:  # a greeting, signed like an order
            return Note(self.sign(q.RETREAT))
        if self.me == 0 and round == 2:
            return Note(self.sign(self.order))
        if self.me != 0 and round == 3 and self.order is not None:
            return Note(self.order)

    def receive(self, round, inbox):
        signed = {p: it.proof for p, it in inbox.items() if it.proof.signers == (0,)}
        if self.me == 0:
            if round == 3:
                self.decide(self.order)
        elif round == 2:
            self.order = signed.get(0)
        elif round == 3:
            orders = {proof.body for p, proof in signed.items() if p != 0}
            self.decide(min(orders) if len(orders) == 1 else q.RETREAT)
"""


@pytest.mark.parametrize(
    "note",
    [
        "class Note(q.Message): FIELD",
        "class Note(NamedTuple): FIELD",
        "@dataclass(frozen=True)\nclass Note: FIELD",
        "@dataclass(frozen=True, slots=True)\nclass Note: FIELD",
        "@dataclass(slots=True)\nclass Note: FIELD",
        "@dataclass(frozen=True, slots=True)\nclass Base: FIELD\nclass Note(Base): pass",
        "@dataclass(frozen=True)\nclass Note:\n    FIELD\n    def __call__(self): pass",
    ],
)
def test_a_traitor_replays_a_signature_from_any_kind_of_class(write, note):
    """The commander signs a greeting like an order. With slots, traitors did not see it."""
    imports = "from dataclasses import dataclass\nfrom typing import NamedTuple\n"
    path = write(imports + note.replace("FIELD", "proof: q.Signed[q.Value]") + REPLAY)
    assert quorate("check", path, "-q").stdout.startswith("violated: ic2")


def test_a_signature_outside_the_fields_of_a_message_is_refused(write):
    """Lies are made of fields, so none had this signature, and the protocol was proved."""
    note = """
from dataclasses import InitVar, dataclass
@dataclass
class Note:
    given: InitVar[q.Signed[q.Value]]
    def __post_init__(self, given): self.proof = given
"""
    assert "Note.proof is not a field" in quorate("check", write(note + REPLAY)).stderr


@dataclasses.dataclass(frozen=True)
class Order:
    value: q.Value = dataclasses.field(compare=False)


def test_a_traitor_keeps_signed_bodies_apart_that_compare_equal():
    class Relays(q.Rounds):
        faults, promises = "byzantine", ["agreement"]

        def rounds(self):
            return 2

        def start(self, value):
            pass

        def send(self, round) -> tuple[q.Signed[Order], q.Signed[Order]] | None:
            if (round, self.me) == (1, 0):
                return self.sign(Order(q.ATTACK)), self.sign(Order(q.RETREAT))

        def receive(self, round, inbox):
            relayed = [it for p, pair in inbox.items() if p != 0 for it in pair]
            if round == 2:
                self.decide(int(len({it.body.value for it in relayed if it.signers == (0,)}) == 2))

    assert "agreement" in q.check(Relays, n=3, f=1).violated
