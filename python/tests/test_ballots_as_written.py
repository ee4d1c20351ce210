"""Paxos as people write it is proved for all ballots, and a refusal says how to get the proof."""

import re

import pytest
from conftest import ROOT, cases, quorate, sized

import quorate as q
from quorate._check.loading import load

CASES = ROOT / "python" / "tests" / "cases" / "ballots"

#: These bounds only shorten the search after a refusal. A proof covers any number of timeouts.
SMALL = {"n": 2, "f": 1, "inputs": "0,1", "max_timeouts": 0, "max_crashes": 0}
WITHOUT_INPUTS = {"max_timeouts": 1, "max_crashes": 0}


def text_of(case, *replacements):
    source = (CASES / f"{case}.py").read_text()
    for old, new in replacements:
        assert source.count(old) == 1, old
        source = source.replace(old, new)
    return source


@pytest.fixture
def check(write):
    """Checks a case for all ballots, with some texts replaced and some appended."""

    def check(case, *replacements, more="", **options):
        source = text_of(case, *replacements) + more
        usual = WITHOUT_INPUTS if "problem, bound = None" in source else SMALL
        options = {key: value for key, value in {**usual, **options}.items() if value is not None}
        return q.check(load(str(write(source)), None), rounds="any", no_theorem=True, **options)

    return check


def is_proved_for_all_ballots(verdict):
    return verdict.proved and "ballots" in verdict.unbounded


def in_one_line(verdict):
    return " ".join(str(verdict).split())


CONSENSUS = ["guide_above_promised", "lease", "learner", "nack", "tallies_by_ballot"]
AT_FULL_SIZE = {"n": 3, "inputs": "0,1,-", "max_crashes": None}


@pytest.mark.parametrize("case", CONSENSUS)
def test_a_paxos_in_a_natural_style_is_proved(check, case):
    verdict = check(case, **sized(short={}, full=AT_FULL_SIZE))
    assert is_proved_for_all_ballots(verdict), verdict


@pytest.mark.parametrize(
    ("case", "invariant"), [("paxos_roles", "one-value"), ("raft_election", "one-leader-per-term")]
)
def test_an_own_invariant_is_proved(check, case, invariant):
    verdict = check(case, **sized(short={}, full={"max_crashes": None}))
    assert is_proved_for_all_ballots(verdict), verdict
    assert invariant in str(verdict)


def test_a_proposer_may_raise_its_own_counter_on_a_rejection(check):
    """A new ballot that equalled one in another variable once hid that this is only a hint."""
    stores = "self.highest_seen = max(self.highest_seen, promised)"
    verdict = check("nack", (stores, "self.last_tried = max(self.last_tried, promised)"))
    assert is_proved_for_all_ballots(verdict), verdict


#: For each bug: the case, what is replaced, and by what.
BUGS = {
    "ignores the reports": (
        "guide_above_promised",
        "_, self.value = max(filter(None, self.reports.values()), default=(0, self.value))",
        "pass",
    ),
    "forgets its vote when the lease ends": (
        "lease",
        "            self.master = None\n",
        "            self.master = self.accepted = None\n",
    ),
    "counts the votes of all ballots": (
        "learner",
        "list(self.heard.values()).count((ballot, rest[0]))",
        "len(self.heard)",
    ),
    "takes a rejection for an acknowledgement": (
        "nack",
        '                    self.phase = "idle"\n            case "promise"',
        '                    self.on_message(sender, ("accepted", b))\n            case "promise"',
    ),
    "decides its own value": (
        "tallies_by_ballot",
        "decide(self.proposed[b])",
        "decide(self.value)",
    ),
    "accepts despite a promise": ("paxos_roles", "b, v if b >= self.promised:", "b, v:"),
    "votes twice in a term": ("raft_election", " and self.voted_for in (None, sender)", ""),
}


SLOW_BUGS = ["counts the votes of all ballots", "takes a rejection for an acknowledgement"]


@pytest.mark.parametrize("bug", cases(BUGS, slow=SLOW_BUGS))
def test_a_planted_bug_is_never_proved(check, bug):
    case, old, new = BUGS[bug]
    options = sized(short={}, full=AT_FULL_SIZE if case in CONSENSUS else {})

    # If both of two acceptors must promise, all their votes are for one value anyway.
    if case == "learner":
        options = {"n": 3, "inputs": "0,1,-", **options}
    verdict = check(case, (old, new), **{**options, "max_timeouts": 2})
    assert verdict.violated, verdict


@pytest.mark.parametrize(
    "case", cases(["nack", "raft_election", "learner"], slow=["nack", "learner"])
)
def test_a_certificate_is_valid_only_for_its_code(check, write, tmp_path, case):
    certificate = tmp_path / "proof.json"
    assert check(case, certificate=certificate).proved
    verified = quorate("prove", "verify", certificate)
    assert verified.returncode == 0, verified.stderr

    [(old, new)] = [(old, new) for of, old, new in BUGS.values() if of == case]
    write(text_of(case, (old, new)))
    assert quorate("prove", "verify", certificate).returncode == 3


GUIDE = "guide_above_promised"
OPENS = "self.ballot = self.tried = self.ballot_above(max(self.tried, self.promised))"
PREPARES = 'self.broadcast(("prepare", self.ballot))'
PROMISES = "self.promised = ballot\n"
STARTS = "self.value = self.ballot = None"
PROPOSES = "self.proposed[b] = max(votes)[1] if votes else self.value"
VOTES = 'self.send(sender, ("vote", self.term, granted))'
TIMES_OUT = "    def on_timer(self, name):\n"


class Refusal:
    """A protocol that is refused, what the refusal must say, and the change that it advises."""

    def __init__(self, case, *faults, says, variable, advice, follows, **options):
        self.case = case
        self.faults = faults
        self.says = says
        self.variable = variable
        self.advice = advice
        self.follows = follows
        self.options = options


REFUSALS = {
    "heeds an old message": Refusal(
        GUIDE,
        ("ballot if ballot > self.promised:", "ballot:"),
        says="changes its state on a message of an earlier ballot",
        variable="promised",
        advice="ignore it or only reject it",
        follows=[('"prepare", ballot:', '"prepare", ballot if ballot >= self.promised:')],
        inputs="0,0",
    ),
    "fails on an old message": Refusal(
        GUIDE,
        (
            '            case "accepted", self.ballot if',
            '            case "accepted", b if self.ballot and b < self.ballot:\n'
            '                raise ValueError("too late")\n'
            '            case "accepted", self.ballot if',
        ),
        says="fails on a message of an earlier ballot",
        variable=None,
        advice="Ignore or only reject such a message",
        follows=[('raise ValueError("too late")', "pass")],
    ),
    "ties its parts together": Refusal(
        GUIDE,
        (OPENS, "self.ballot = self.promised = self.ballot_above(self.promised)"),
        ("ballot if ballot > self.promised:", "ballot if ballot >= self.promised:"),
        says="`promised` ties them together",
        variable="promised",
        advice="Give each part a variable of its own",
        follows=[("self.ballot = self.promised = self.ballot_above(self.promised)", OPENS)],
    ),
    "sends an old message": Refusal(
        "raft_election",
        (
            '"follower", set()\n        self.set',
            '"follower", set()\n        self.led = None\n        self.set',
        ),
        (
            'self.role = "leader"',
            'self.role, self.led = "leader", term; self.set_timer("beat", ms=5)',
        ),
        (
            TIMES_OUT,
            TIMES_OUT + '        if name == "beat":\n'
            '            return self.broadcast(("beat", self.led))\n',
        ),
        says="sends a message of an earlier ballot",
        variable="led",
        advice="give up its own",
        follows=[('self.broadcast(("beat"', 'self.led == self.term and self.broadcast(("beat"')],
    ),
    "opens an old ballot": Refusal(
        "raft_election",
        (
            "self.term = self.epoch_above(self.term)",
            "self.term = self.own = self.epoch_above(self.own)",
        ),
        ("    def start(self):", "    own = q.durable(q.Ballot())\n\n    def start(self):"),
        says="may open an earlier ballot",
        variable="term",
        advice="Ask for a ballot above the latest in which the process has acted",
        follows=[("epoch_above(self.own)", "epoch_above(max(self.own, self.term))")],
    ),
    "passes a ballot in a variable": Refusal(
        GUIDE,
        (PREPARES, f"{PREPARES}; self.reports[self.me] = self.accepted"),
        says="passes a ballot between two of its parts in a variable",
        variable="accepted",
        advice="let it come in a message",
        follows=[("; self.reports[self.me] = self.accepted", "")],
        inputs="0,0",
    ),
    "lowers its counter": Refusal(
        "nack",
        ("self.highest_seen = max(self.highest_seen, promised)", "self.last_tried = promised"),
        says="may lower a variable above which it opens its ballots",
        variable="last_tried",
        advice="Only ever raise `last_tried`, as with `max`",
        follows=[
            ("self.last_tried = promised", "self.last_tried = max(self.last_tried, promised)")
        ],
    ),
    "opens two ballots": Refusal(
        GUIDE,
        ("max(self.tried, self.promised)", "self.ballot_above(self.tried)"),
        says="opens two ballots in one step",
        variable="tried",
        advice="Ask for one ballot at a time",
        follows=[
            ("self.ballot_above(self.ballot_above(self.tried))", "self.ballot_above(self.tried)")
        ],
    ),
    "keeps a list of ballots": Refusal(
        GUIDE,
        (STARTS, f"{STARTS}; self.seen = ()"),
        (PROMISES, "self.promised = ballot; self.seen += (ballot,)\n"),
        says="keeps more and more ballots",
        variable="seen",
        advice="Keep only the latest ballot in `seen`",
        follows=[("self.seen += (ballot,)", "self.seen = (ballot,)")],
    ),
    "counts its entries": Refusal(
        "tallies_by_ballot",
        ("self.promises[b] = {}", "self.promises[b] = {}\n        assert len(self.promises) > 0"),
        says="assert len(self.promises) > 0",
        variable="promises",
        advice="if no line counts or iterates over all its entries",
        follows=[("len(self.promises) > 0", "b in self.promises")],
    ),
    "hides its use of a dict": Refusal(
        "tallies_by_ballot",
        ("self.acks[b].add(sender)", 'self.acks[b].add(sender); getattr(self, "ac" + "ks")[b]'),
        says="may read what it has stored for every ballot at once",
        variable="acks",
        advice="only by its name",
        follows=[('getattr(self, "ac" + "ks")[b]', "self.acks[b]")],
    ),
    "mixes two entries": Refusal(
        "tallies_by_ballot",
        (PROPOSES, f"{PROPOSES}; self.acks[self.last_tried] = set()"),
        says="mixes what it stores for different ballots",
        variable="acks",
        advice="must neither touch another ballot's entry",
        follows=[("self.acks[self.last_tried] = set()", "self.acks[b] = set()")],
    ),
}


SLOW_REFUSALS = ["fails on an old message", "hides its use of a dict", "mixes two entries"]


@pytest.mark.parametrize("name", cases(REFUSALS, slow=SLOW_REFUSALS))
def test_the_advice_of_a_refusal_leads_to_a_proof(check, name):
    refusal = REFUSALS[name]
    verdict = check(refusal.case, *refusal.faults, **refusal.options)
    assert not verdict.proved, verdict
    assert refusal.says in in_one_line(verdict), verdict
    assert refusal.advice in in_one_line(verdict), verdict

    why = str(verdict)[str(verdict).index("There is no proof") :].partition("reproduce:")[0]
    assert re.search(r"\n  code +\d+: ", why), why
    assert refusal.variable is None or f"\n  variable  {refusal.variable}\n" in why, why
    assert max(map(len, why.splitlines())) <= 100, why
    assert not re.search(r"\d{4}", why), why

    followed = check(refusal.case, *refusal.faults, *refusal.follows, **refusal.options)
    assert is_proved_for_all_ballots(followed), followed


def test_a_refusal_shows_two_lines_and_a_short_run(check):
    refusal = REFUSALS["ties its parts together"]
    text = str(check(refusal.case, *refusal.faults))
    code = text[text.index("\n  code ") : text.index("\n  run ")].strip().splitlines()
    run = text[text.index("\n  run ") : text.index("\n  state ")].strip().splitlines()
    assert [" self.promised = " in line for line in code] == [True, True], text
    assert 2 <= len(run) <= 5, text


ONE_VALUE = "assert len({v for _, v in outputs}) <= 1"
WITH_BALLOT = ("self.output(self.value)", "self.output((self.ballot, self.value))")


@pytest.mark.parametrize(
    "invariant",
    [
        "assert len({value for _, (_, value) in outputs}) <= 1",
        "assert all(x == y for _, (a, x) in outputs for _, (b, y) in outputs if a == b)",
    ],
)
def test_an_invariant_may_read_the_ballots_of_outputs(check, invariant):
    verdict = check("paxos_roles", WITH_BALLOT, (ONE_VALUE, invariant))
    assert is_proved_for_all_ballots(verdict), verdict


def test_outputs_of_different_ballots_meet(check):
    """Each ballot has one value, so only the outputs of two ballots show this bug."""
    invariant = "assert len({value for _, (_, value) in outputs}) <= 1"
    ignores_votes = ("self.value = max(votes)[1]", "pass")
    verdict = check(
        "paxos_roles", WITH_BALLOT, (ONE_VALUE, invariant), ignores_votes, max_timeouts=2
    )
    assert verdict.violated == ["one-value"], verdict


#: For each invariant that no proof covers: its case, its parameter, its body, and the reason.
UNCOVERED = {
    "counts": ("paxos_roles", "outputs", "assert len(outputs) < 50", "can take 50 outputs"),
    "sums": ("paxos_roles", "outputs", "assert sum(v for _, v in outputs) < 50", "more than two"),
    "in-flight": ("paxos_roles", "messages", "assert len(messages) < 50", "messages in flight"),
    "entries": (
        "tallies_by_ballot",
        "processes",
        "assert all(len(p.proposed) < 50 for p in processes)",
        "it reads `proposed`, of which the proof has to forget",
    ),
}


@pytest.mark.parametrize("name", UNCOVERED)
def test_an_invariant_that_is_not_covered_gets_the_true_reason(check, name):
    """Each of these holds in every short run, and is false in a long one."""
    case, parameter, body, reason = UNCOVERED[name]
    more = f"\n    @staticmethod\n    def invariant_small({parameter}):\n        {body}\n"
    verdict = check(case, more=more)
    assert not verdict.proved, verdict
    assert "There is no proof of small for all ballots" in in_one_line(verdict), verdict
    assert reason in in_one_line(verdict), verdict


def test_an_invariant_may_need_several_terms_to_be_false(check):
    invariant = """
    @staticmethod
    def invariant_few_terms(processes):
        assert len({p.term for p in processes if p.term}) < 3
"""
    verdict = check("raft_election", more=invariant, max_timeouts=6)
    assert verdict.violated == ["few-terms"], verdict


def test_a_vote_that_a_restart_forgets_is_found(check):
    forgets = [
        (
            "term, voted_for = q.durable(q.Ballot()), q.durable(None)",
            "term = q.durable(q.Ballot())",
        ),
        (
            'self.role, self.votes = "follower", set()',
            'self.role, self.votes, self.voted_for = "follower", set(), None',
        ),
    ]
    verdict = check("raft_election", *forgets, max_timeouts=2, max_crashes=None)
    assert verdict.violated == ["one-leader-per-term"], verdict


def test_an_endless_series_of_outputs_does_not_delay_the_proof(write):
    """The first random runs once took minutes, as they compared all outputs after each event."""
    source = """
import itertools

import quorate as q


class Counter(q.Protocol):
    problem = None
    epoch = q.durable(q.Ballot())

    def start(self):
        self.set_timer("next", ms=1)

    def on_timer(self, name):
        self.epoch = self.ballot_above(self.epoch)
        self.output(self.epoch)
        self.set_timer("next", ms=1)

    @staticmethod
    def invariant(outputs):
        return all(p == r or a != b for (p, a), (r, b) in itertools.combinations(outputs, 2))
"""
    verdict = q.check(load(str(write(source)), None), n=2, f=0, rounds="any", no_theorem=True)
    assert is_proved_for_all_ballots(verdict), verdict


def test_the_assertions_of_the_handlers_are_proved_without_an_invariant(write):
    source = text_of("raft_election")
    source = source[: source.index("    @staticmethod")]
    for body, is_right in [("self.term >= old", True), ("self.role != 'leader'", False)]:
        more = f"""
class Asserting({load(str(write(source)), None).__name__}):
    def on_message(self, sender, message):
        old = self.term
        super().on_message(sender, message)
        assert {body}
"""
        protocol = load(str(write(source + more)), "Asserting")
        verdict = q.check(protocol, rounds="any", no_theorem=True, **WITHOUT_INPUTS)
        assert is_proved_for_all_ballots(verdict) if is_right else verdict.violated, verdict


def test_an_invariant_cannot_read_the_number_of_a_ballot(check):
    """The proof numbers ballots by their order, so this was never false in any of its states."""
    invariant = """
    @staticmethod
    def invariant_not_700(processes):
        return all(str(p.term) != "700" for p in processes)
"""
    with pytest.raises(q.ProtocolError, match="reads the text of a ballot"):
        check("raft_election", more=invariant)


def test_an_invariant_does_not_cost_a_proposer_with_a_hint_its_proof(check):
    """With an invariant, a crash may undo the whole step on an input, and so discard its ballot."""
    invariant = """
    @staticmethod
    def invariant_promised(processes):
        assert all(not p.accepted or p.accepted[0] <= p.promised for p in processes)
"""
    verdict = check("nack", more=invariant, inputs="0,-", max_crashes=None)
    assert is_proved_for_all_ballots(verdict), verdict
    assert "times of events" not in str(verdict)
