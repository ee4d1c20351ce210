"""The proof for all sizes takes protocols as their papers have them, and none that is wrong.

Those use epochs, count themselves, keep names and dicts by sender, and have roles (decision 0079).
"""

import ast
import copy
import json
import random

import pytest
from anonymous_grammar import finished_proof
from anonymous_simulator import Run, simulated_class
from conftest import ROOT, cases, quorate, seeds, sized
from test_all_sizes_from_grammar import Listing, certified_parts

import quorate as q
from quorate._check.loading import load
from quorate._proofs.stand_ins import Number
from quorate._proofs.voters import Reports, SetsByBallot, Voters

CASES = ROOT / "python" / "tests" / "cases"


def sources(folder):
    return {file.stem: file.read_text() for file in sorted((CASES / folder).glob("*.py"))}


RIGHT = sources("all_sizes/right") | {
    name: sources("one_plan")[name] for name in ("p01_nack", "p03_learner_with_invariant", "p05_vr")
}
WRONG, STALLING = sources("all_sizes/wrong"), sources("all_sizes/stalling")


def safety_of(source):
    return "election-safety" if "election_safety" in source else "agreement"


def changed(name, *changes):
    source = RIGHT[name]
    for old, new in changes:
        assert source.count(old) == 1, old
        source = source.replace(old, new)
    return source


def in_one_line(verdict):
    return " ".join(str(verdict).split())


def simulated_violations(source, sizes, observe=lambda process: None):
    cls = simulated_class(source)
    runs = (Run(cls, n, (n - 1) // 2, seed, observe) for seed, n in enumerate(sizes))
    return {name for run in runs for name in run.play(has_turns=False)}


@pytest.mark.parametrize("name", cases(RIGHT, slow=["p01_nack", "p04_synod", "p05_vr", "p07_zab"]))
def test_a_right_protocol_is_proved_as_it_is_written(write, name):
    verdict = q.check(load(str(write(RIGHT[name])), None), all_sizes=True)
    assert verdict.proved and "for all n > 2f and all ballots" in str(verdict), verdict


def test_a_plain_check_proves_an_election_and_has_seen_a_leader(write):
    verdict = q.check(load(str(write(RIGHT["p06_raft"])), None))
    assert verdict.proved and "for all n > 2f" in str(verdict), verdict
    line = RIGHT["p06_raft"].splitlines().index('                    self.state = "leader"') + 1
    assert str(line) not in str(verdict).partition("uncovered")[2].partition("\n")[0], verdict


def test_a_dict_of_promises_gets_termination_too(write):
    verdict = q.check(
        load(str(write(RIGHT["right_dict"])), None), all_sizes=True, require="termination"
    )
    assert verdict.proved, verdict


@pytest.mark.parametrize(
    "name", cases(WRONG, slow=set(WRONG) - {"leader_of_term_zero", "second_of_sorted", "lowest"})
)
def test_a_wrong_protocol_is_not_proved(write, name):
    cls = load(str(write(WRONG[name])), None)
    requirement = "no-exception" if name == "raises" else safety_of(WRONG[name])
    if name in ("one_set_two_names", "with_traitors"):
        with pytest.raises((q.ProtocolError, q.QuestionError), match="same set|only crashes"):
            q.check(cls, all_sizes=True)
    else:
        assert finished_proof(cls, [requirement]).requirements[requirement] != "holds"


@pytest.mark.parametrize(
    "name", cases(STALLING, slow=set(STALLING) - {"counts_before_adding", "not_to_itself"})
)
def test_a_protocol_that_stalls_gets_no_proof_of_termination(write, name):
    verdict = finished_proof(load(str(write(STALLING[name])), None), ["termination"])
    assert verdict.requirements["termination"] != "holds", verdict


BEST = "best = max(self.promises.values(), key=lambda vote: vote[0])"
STORES = "self.promises[sender] = vote"
CAMPAIGNS = '"candidate", self.me, {self.me}'
COUNTS = "self.votes[ballot].add(sender)"


def lines(depth, *statements):
    return f"\n{'    ' * depth}".join(statements)


#: Other ways to write a right protocol.
STYLES = {
    "a method calls the sender otherwise": (
        "right_dict",
        (STORES, "self.note(vote, sender)"),
        (
            "    def prepare",
            "    def note(self, vote, by):\n        self.promises[by] = vote\n\n    def prepare",
        ),
    ),
    "a key has the name of a loop's variable": (
        "right_dict",
        (
            'self.broadcast(("accept", self.ballot, value))',
            lines(5, "for v in range(self.n):", '    self.send(v, ("accept", self.ballot, value))'),
        ),
        ("vote: vote[0]", "v: v[0]"),
    ),
    "sets are kept by a record": (
        "p03_learner_with_invariant",
        (
            "class Proposer",
            "class Vote(q.Message):\n    ballot: q.Ballot\n    value: int\n\nclass Proposer",
        ),
        ("_, ballot, value = message", "ballot, value = Vote(*message[1:]), message[2]"),
    ),
}


@pytest.mark.parametrize("story", cases(STYLES, slow=["sets are kept by a record"]))
def test_another_style_is_proved_too(write, story):
    verdict = q.check(load(str(write(changed(*STYLES[story]))), None), all_sizes=True)
    assert verdict.proved, verdict


@pytest.mark.full_size
def test_a_max_over_a_dict_that_is_not_counted_gets_advice(write):
    counts = (STORES, lines(4, STORES, "self.acks.add(sender)"))
    empties = ('"accepting", {}', '"accepting", {}; self.acks = set()')
    source = changed("right_dict", counts, empties, ("len(self.promises)", "len(self.acks)"))
    verdict = finished_proof(load(str(write(source)), None), ["agreement"])
    assert "compare the len of that dict itself" in in_one_line(verdict), verdict


@pytest.mark.full_size
def test_a_refusal_that_counts_for_a_quorum_gets_advice_that_works(write):
    source = sources("all_sizes")["counts_refusals"]
    verdict = finished_proof(load(str(write(source)), None), ["agreement"])
    assert "add no sender of `('nackWRITE', b1)`" in in_one_line(verdict), verdict

    notes = 'self.nacked = self.nacked or tag == "nackWRITE"'
    aborts = lines(3, 'if tag == "nackWRITE":', "    return self.abort()")
    repaired = load(str(write(source.replace(notes, aborts))), None)
    assert q.check(repaired, all_sizes=True).proved


#: For each way past a condition of the argument: the reason that is given, and the changed file.
REFUSED = {
    "the values reach a min": ("than one max", "right_dict", (BEST, BEST.replace("max", "min"))),
    "the values are also counted": (
        "than one max",
        "right_dict",
        (
            BEST,
            lines(
                5, "votes = [v for v in self.promises.values()]", "best = max(votes)", "len(votes)"
            ),
        ),
    ),
    "a filter reads the state": (
        "with self",
        "right_dict",
        (BEST, "best = max(v for v in self.promises.values() if v[0] < self.ballot)"),
    ),
    "a key calls a function": (
        "calls or computes",
        "right_dict",
        ("vote: vote[0]", "vote: bool(vote[0])"),
    ),
    "the user defines the order": (
        "an order of your own",
        "right_dict",
        (
            "class Paxos",
            "class Vote(tuple):\n    __slots__ = ()\n    __gt__ = lambda *_: True\n\nclass Paxos",
        ),
        (STORES, "self.promises[sender] = Vote(vote)"),
        (BEST, "best = max(self.promises.values())"),
    ),
    "two values cannot be compared": (
        "may raise TypeError",
        "right_dict",
        ("vote: vote[0]", "vote: vote[1]"),
    ),
    "a stored value is changed": (
        "that is changed",
        "right_dict",
        (STORES, lines(4, "self.promises[sender] = vote = list(vote)", "vote[1] = None")),
    ),
    "a stored value has a second name": (
        "also in another place",
        "right_dict",
        (STORES, "self.promises[sender] = self.last = list(vote)"),
    ),
    "a pattern looks into the dict": (
        "looks into",
        "right_dict",
        (STORES, lines(4, STORES, "match self.promises:", "    case {0: _}: pass")),
    ),
    "a rounded size is added to another": (
        "the sizes of two sets",
        "right_dict",
        ("import quorate", "import math, quorate"),
        ("len(self.acks) >= majority", "math.ceil(len(self.promises)) + len(self.acks) > self.n"),
    ),
    "one value is read": ("looks into", "right_dict", (BEST, "best = self.promises[sender]")),
    "a new dict has a second name": (
        "uses a process as a key",
        "right_dict",
        (STORES, lines(4, "self.promises = old = {}", STORES)),
    ),
    "a literal is asked for a number": (
        "uses a process as a key",
        "p06_raft",
        (CAMPAIGNS, f"{CAMPAIGNS} if 0 in {{self.me}} else set()"),
    ),
    "a name is within a key": (
        "within a key",
        "p06_raft",
        (CAMPAIGNS, lines(2, CAMPAIGNS, "self.seen = {(self.me, 1): 0}", "self.seen = None")),
    ),
    "a stored name is counted": (
        "counts something other",
        "p06_raft",
        (
            "self.voted_for = sender",
            lines(
                3,
                "self.voted_for = sender",
                "elif self.voted_for is not None:",
                "    self.votes.add(self.voted_for)",
            ),
        ),
    ),
    "a name is in a timer": (
        "names a timer by data",
        "p06_raft",
        ("self.voted_for = sender", 'self.voted_for = sender; self.set_timer(("t", sender), 9)'),
    ),
    "a name is an output": (
        "no proposed value",
        "p03_learner_with_invariant",
        ("self.decide(value)\n            for", "self.decide(sender)\n            for"),
        ('"retry")\n                self.decide(value)', '"retry")'),
    ),
    "a role counts itself": (
        "counts a process of a role",
        "p03_learner_with_invariant",
        (COUNTS, f"{COUNTS}; self.votes[ballot].add(self.me)"),
    ),
    "a set by ballot is removed": (
        "or removes from it",
        "p03_learner_with_invariant",
        (COUNTS, f"{COUNTS}; self.votes.pop(q.Ballot(), None)"),
    ),
}


@pytest.mark.parametrize("story", REFUSED)
def test_what_the_argument_does_not_cover_is_refused_with_the_reason(write, story):
    """With n = 1 no search follows for long, and the stand-ins are the same for all sizes."""
    reason, *change = REFUSED[story]
    verdict = q.check(load(str(write(changed(*change))), None), all_sizes=True, n=1, f=0)
    assert not verdict.proved and reason in in_one_line(verdict), verdict


def test_a_stand_in_has_no_public_member_that_the_real_thing_lacks():
    """A handler that calls `self.votes.has(sender)` would fail only in a run."""
    for stand_in, real in (Number, int), (Voters, set), (Reports, dict), (SetsByBallot, dict):
        assert {name for name in dir(stand_in) if name[0] != "_"} <= set(dir(real))


@pytest.mark.parametrize(
    "name", cases(["leads_in_place", "leads_by_names"], slow=["leads_in_place"])
)
def test_a_change_within_a_class_can_make_a_leader(write, name):
    verdict = finished_proof(load(str(write(sources("all_sizes")[name])), None), ["one-leader"])
    assert verdict.requirements["one-leader"] != "holds", verdict


def test_a_certificate_cannot_claim_an_invariant_that_has_a_standard_name(write, tmp_path):
    invariant = "\n    def invariant_one_value_chosen(self):\n        return self.phase == 'idle'\n"
    path, file = tmp_path / "proof.json", write(RIGHT["right_dict"] + invariant)
    quorate("check", file, "--all-sizes", "--require", "agreement", "--certificate", path)
    assert quorate("prove", "verify", path).returncode == 0

    certificate = json.loads(path.read_text())
    certificate["all_sizes"]["theorem"]["requirements"] = ["one-value-chosen"]
    path.write_text(json.dumps(certificate))
    assert "which this proof does not cover" in quorate("prove", "verify", path).stderr


#: Wrong changes that the stand-ins accept, so that only the worlds stand in the way of a proof.
ALARMING = {
    "a vote is forgotten in a restart": ("p06_raft", ("q.durable(None)", "None")),
    "a process votes for a second name": ("p06_raft", ("in (None, sender)", "!= self.me")),
    "a candidate does not store its vote": (
        "p06_raft",
        (CAMPAIGNS, '"candidate", None, {self.me}'),
    ),
    "a leader takes a new term with it": (
        "p06_raft",
        ('m["term"], "follower", None', 'm["term"], self.state, None'),
    ),
    "the filter hides the chosen value": (
        "right_dict",
        (
            BEST,
            "best = max((v for v in self.promises.values() if v[1] != 0), "
            "key=lambda v: v[0], default=(0, None))",
        ),
    ),
    "the own report is left out": (
        "epochs_and_dict",
        ("{self.me: self.vote}", "{self.me: (q.Ballot(), None)}"),
    ),
    "an epoch is joined twice": (
        "epochs_and_dict",
        ("if term > self.term", "if term >= self.term and sender != self.me"),
    ),
    "a leader counts itself without storing its value": (
        "epochs_and_dict",
        ('"polling", {}, set()', '"polling", {}, {self.me}'),
    ),
}

#: An invariant that holds of every election, since nobody is ever a king.
ONE_KING = """
    @staticmethod
    def invariant_one_king(processes):
        kings = [p for p in processes if p.state == "king"]
        return len({p.current_term for p in kings}) == len(kings)
"""


@pytest.mark.parametrize(
    "story", cases(ALARMING, slow=set(ALARMING) - {"a leader takes a new term with it"})
)
def test_the_prover_and_the_verifier_each_reject_a_wrong_change(write, tmp_path, story):
    source = changed(*ALARMING[story])
    requirement, file = safety_of(source), write(source)
    assert requirement in simulated_violations(source, [3] * 3000)
    assert finished_proof(load(str(file), None), [requirement]).requirements[requirement] != "holds"

    # The verifier gets the lists of a weaker theorem, with a claim that the prover has not made.
    path = tmp_path / "proof.json"
    weaker = "one-king" if requirement == "election-safety" else "validity-proposed"
    file = write(source + ONE_KING * (weaker == "one-king"))
    quorate("check", file, "--all-sizes", "--require", weaker, "--certificate", path)
    certificate = json.loads(path.read_text())
    certificate["all_sizes"]["theorem"]["requirements"].append(requirement)
    path.write_text(json.dumps(certificate))
    refusal = quorate("prove", "verify", path).stderr
    assert "two processes can lead" in refusal or "two values can be decided" in refusal, refusal


@pytest.mark.parametrize(
    "name", cases(["right_dict", "epochs_and_dict", "p05_vr"], slow=["epochs_and_dict", "p05_vr"])
)
def test_each_state_of_a_run_is_in_the_certificate(write, tmp_path, name):
    parts = certified_parts(load(str(write(RIGHT[name])), None), ["agreement"], tmp_path)
    listing = Listing(parts, simulated_class(RIGHT[name]))
    assert not simulated_violations(
        RIGHT[name], list(range(1, 11)) * sized(short=2, full=30), listing.observe
    )
    assert not listing.missing


OPERATORS = [ast.Lt, ast.LtE, ast.Eq, ast.NotEq, ast.GtE, ast.Gt]


def mutant(source, seed):
    """Returns the source with one random slip in a handler."""
    generator, tree = random.Random(seed), ast.parse(source)
    handlers = [node for node in ast.walk(tree) if isinstance(node, ast.FunctionDef)]
    handlers = [node for node in handlers if node.name != "start" and not node.decorator_list]

    slips = []
    for node in (node for handler in handlers for node in ast.walk(handler)):
        match node:
            case ast.Compare(ops=[operator]) if type(operator) in OPERATORS:
                slips.append((node, "ops", [generator.choice(OPERATORS)()]))
            case ast.BoolOp(values=values):
                slips.append((node, "values", [copy.copy(generator.choice(values))] * 2))
            case ast.Assign([ast.Tuple(targets)], ast.Tuple(values)):
                index = generator.randrange(len(values))
                slips.append(
                    (node.value, "elts", [*values[:index], targets[index], *values[index + 1 :]])
                )
            case ast.Assign([ast.Attribute() as target]):
                slips.append((node, "value", target))
    setattr(*generator.choice(slips))
    return ast.unparse(tree)


@pytest.mark.parametrize(
    "name",
    cases(
        ["p06_raft", "epochs_and_dict", "p05_vr", "p07_zab"],
        slow=["epochs_and_dict", "p05_vr", "p07_zab"],
    ),
)
def test_no_proof_of_a_mutant_disagrees_with_a_search_or_a_simulated_run(write, name):
    for seed in seeds(short=2, full=8):
        source = mutant(RIGHT[name], seed)
        # A class that draws no ballot is not given to this prover.
        if "_above(" not in source:
            continue

        requirement, cls = safety_of(source), load(str(write(source)), None)
        if finished_proof(cls, [requirement]).requirements[requirement] != "holds":
            continue

        sizes = [*range(1, 11), *[3] * 20] * sized(short=10, full=60)
        assert not simulated_violations(source, sizes) & {requirement, "no-exception"}, source
        bounds = {"max_timeouts": 2, "max_crashes": 1} if name == "p06_raft" else {"guided": 1}
        searched = q.check(cls, n=3, f=1, no_theorem=True, require=requirement, **bounds)
        assert not searched.violated, source
