"""Ballots are opaque, and a class that keeps to them is proved for all of them."""

import copy

import pytest
from conftest import ROOT, cases, python_blocks, quorate, sized, solution

import quorate as q
from quorate._check.loading import load

PAXOS = next(
    block[: block.index("\nRESTART")]
    for block in python_blocks(ROOT / "docs/reference/python-classes.md")
    if "class Paxos(" in block
)
SMALL = {"n": 2, "f": 1, "inputs": "0,1"}
#: With these options the bounded search after a refused proof is short.
BRIEF = {"inputs": "0,0", "max_timeouts": 0, "max_crashes": 0, "max_restarts": 0}


@pytest.fixture
def paxos(write):
    """Writes the Paxos of the guide with some texts replaced, and returns its path."""

    def paxos(*replacements, more=""):
        source = PAXOS + more
        for old, new in replacements:
            assert source.count(old) == 1, old
            source = source.replace(old, new)
        return write(source)

    return paxos


def check(file, **options):
    return q.check(load(str(file), None), rounds="any", no_theorem=True, **{**SMALL, **options})


def test_the_paxos_of_the_guide_is_proved_for_all_ballots(paxos):
    verdict = q.check(
        load(str(paxos()), None), rounds="any", no_theorem=True, **sized(short=SMALL, full={})
    )
    assert verdict.proved
    assert {"ballots", "timeouts", "restarts"} <= set(verdict.unbounded)


def test_the_paxos_of_the_homework_is_proved_for_all_ballots():
    options = sized(short=SMALL, full={"inputs": "0,1,-"})
    verdict = q.check(solution("paxos/right/tuples"), rounds="any", no_theorem=True, **options)
    assert verdict.proved
    assert "ballots" in verdict.unbounded


WRONG = ["ignores-reports", "breaks-promise", "forgets-accepted", "lowest-ballot"]


@pytest.mark.parametrize("name", cases(WRONG, slow=WRONG[1:]))
def test_a_wrong_solution_gets_a_run(name):
    assert q.check(
        solution(f"paxos/wrong/{name}"), rounds="any", no_theorem=True, inputs="0,1,-"
    ).violated


def test_a_solution_that_counts_its_ballots_is_told_of_the_opaque_ones():
    verdict = q.check(
        solution("paxos/right/phases"),
        rounds="any",
        no_theorem=True,
        max_timeouts=1,
        budget="2s",
        **SMALL,
    )
    assert "ballots" not in verdict.unbounded
    assert "no handler asks for a ballot" in str(verdict)


def test_a_handler_that_heeds_an_old_ballot_is_named(paxos):
    file = paxos(("ballot if ballot > self.promised:", "ballot:"))
    verdict = check(file, **BRIEF)
    assert "ballots" not in verdict.unbounded
    assert all(word in str(verdict) for word in ["self.promised = ballot", "prepare", "earlier"])


def test_a_handler_that_fails_on_an_old_ballot_is_named(paxos):
    late = '            case "accepted", ballot if self.ballot:\n'
    file = paxos(more=late + "                assert ballot >= self.ballot\n")
    assert "fails on a message of an earlier ballot" in str(check(file, **BRIEF))


@pytest.mark.full_size
def test_a_process_that_keeps_all_ballots_is_told_so(paxos):
    file = paxos(
        ("self.value = self.ballot = None", "self.value = self.ballot = None; self.seen = ()"),
        ("self.promised = ballot\n", "self.promised = ballot; self.seen += (ballot,)\n"),
    )
    assert all(word in str(check(file, **BRIEF)) for word in ["more and more ballots", "seen"])


TELLS = ("self.decide(self.value)", 'self.broadcast(("decided", self.value))')
LEARNS = '            case "decided", value:\n                self.decide(value)\n'


def test_a_decision_that_is_only_told_is_no_obstacle(paxos):
    verdict = check(paxos(TELLS, more=LEARNS), **BRIEF)
    assert verdict.proved
    assert "ballots" in verdict.unbounded


def test_a_decision_that_is_told_and_stored_is_no_obstacle(paxos):
    stores = "                self.is_over, self.ballot = True, None\n"
    file = paxos(
        TELLS,
        ("def on_timer(self, name):", "def on_timer(self, name):\n        if self.is_over: return"),
        more=LEARNS + stores + "\n    is_over = q.durable(False)\n",
    )
    verdict = check(file)
    assert verdict.proved
    assert "ballots" in verdict.unbounded


def test_an_obstacle_at_a_longer_log_is_stated_beside_the_narrow_proof(paxos):
    file = paxos(
        ("if ballot > self.promised:", "if ballot > self.promised or len(self.log) > 1:"),
        ("self.promised = ballot\n", "self.promised, self.log = ballot, (0, *self.log)[:2]\n"),
        more="\n    log = q.durable(())\n",
    )
    verdict = check(file, inputs="0,-", max_timeouts=1, max_restarts=0, verbose=True)
    assert "The proof could not be made more general" in str(verdict)


HASTY = "self.is_hasty = self.any_of([False, True])"
SEEN = """; self.send(sender, ("seen", ballot))
            case "seen", ballot if self.is_hasty and ballot == self.ballot:
                self.decide(self.value)"""


def test_a_choice_at_the_start_cannot_hide_the_part_that_a_message_is_for(paxos):
    promise = 'self.send(sender, ("promise", ballot, self.accepted))'
    file = paxos(
        ("self.value = self.ballot = None", "self.value = self.ballot = None; " + HASTY),
        (promise, promise + SEEN),
    )
    assert check(file).violated


def test_a_read_past_the_tracing_keeps_a_process_whole(paxos):
    line = 'self.broadcast(("prepare", self.ballot))'
    spy = f'object.__getattribute__(self, "accepted"); {line}'
    verdict = check(paxos((line, spy)), **BRIEF)
    assert "ballots" not in verdict.unbounded
    assert "may open an earlier ballot" in str(verdict)


def test_an_attribute_that_hides_a_constant_keeps_a_process_whole(paxos):
    line = 'self.broadcast(("prepare", self.ballot))'
    file = paxos(
        (line, f"self.mood; {line}"),
        ("self.promised = ballot\n", 'self.promised = ballot; setattr(self, "mo" + "od", 1)\n'),
        more="\n    mood = 0\n",
    )
    assert "may open an earlier ballot" in str(check(file, **BRIEF))


class Restless(q.Protocol):
    promises = ("validity-proposed",)

    def start(self):
        self.ballot = q.Ballot()
        self.decide(1)
        self.set_timer("retry", ms=100)

    def on_timer(self, name):
        self.ballot = self.ballot_above(self.ballot)
        self.broadcast(self.ballot)
        self.set_timer("retry", ms=100)

    def on_input(self, value):
        pass

    def on_message(self, sender, message):
        pass


@pytest.mark.parametrize("options", [{"rounds": "any"}, {"budget": "2s"}])
def test_a_decision_at_the_boot_of_an_endless_protocol_gets_a_run(options):
    """The first random run once spent all work, and the next was cut off before its inputs."""
    verdict = q.check(Restless, timing="asynchronous", **SMALL, **options)
    assert verdict.violated == ["validity-proposed"]


def test_a_log_that_begins_beyond_the_bound_hides_no_step(paxos):
    file = paxos(("self.n // 2 + 1", "1"), more="\n    log = q.durable((None,) * 8)\n")
    assert check(file, max_entries=1).violated


def test_an_invariant_is_not_left_out_of_the_verdict(paxos):
    invariant = "\n    def invariant_idle(self): return self.accepted is None\n"
    assert check(paxos(more=invariant)).violated == ["idle"]


LEMMAS = '''
    @staticmethod
    def lemma_order(processes):
        """a vote is no later than the promise"""
        return all(p.accepted[0] <= p.promised for p in processes if p.accepted)

    @staticmethod
    def lemma_idle(processes):
        """nobody votes"""
        return not any(p.accepted for p in processes)

    @staticmethod
    def lemma_tally(processes):
        """no proposer has just one vote"""
        return all(len(p.votes) != 1 for p in processes)
'''


def test_only_a_true_lemma_is_given_as_the_reason(paxos):
    verdict = check(paxos(more=LEMMAS), verbose=True)
    assert verdict.proved
    assert verdict.lemmas == ["a vote is no later than the promise"]
    assert "nobody votes" in str(verdict)


def test_a_certificate_is_valid_only_for_the_code_that_it_was_made_of(paxos, tmp_path):
    file, certificate = paxos(), tmp_path / "paxos.json"
    assert check(file, certificate=certificate).proved
    assert quorate("prove", "verify", certificate).returncode == 0
    paxos(("self.n // 2 + 1", "1"))
    refused = quorate("prove", "verify", certificate)
    assert refused.returncode == 3
    assert "refused" in refused.stderr


@pytest.mark.parametrize(
    "use",
    [
        "b + 1",
        "1 + b",
        "b - b",
        "b % 3",
        "b // 3",
        "b * 2",
        "int(b)",
        "b[0]",
        "[1][b]",
        "q.Ballot(3)",
    ],
)
def test_a_handler_cannot_compute_with_a_ballot(paxos, use):
    file = paxos(('self.broadcast(("prepare", self.ballot))', f"b = self.ballot; {use}"))
    with pytest.raises(q.ProtocolError, match=r"ballot_above"):
        check(file)


@pytest.mark.parametrize("use", cases(["repr", "str", "format"], slow=["str", "format"]))
def test_a_handler_cannot_tell_two_ballots_by_their_text(paxos, use):
    line = "self.ballot = self.tried = self.ballot_above(self.tried)"
    same = f"old = self.tried; {line}; assert not old or {use}(old) == {use}(self.ballot)"
    assert check(paxos((line, same)), inputs="0,-", max_restarts=0).proved


@pytest.mark.parametrize(
    "use",
    ["self.reports[str(b)] = 0", "self.broadcast(f'{b}!')", "self.set_timer(repr([b]), ms=1)"],
)
def test_the_text_of_a_ballot_is_no_data(paxos, use):
    file = paxos(('self.broadcast(("prepare", self.ballot))', f"b = self.ballot; {use}"))
    with pytest.raises(q.ProtocolError, match=r"the text of a ballot"):
        check(file)


def test_a_new_ballot_needs_a_ballot_below_it(paxos):
    with pytest.raises(q.ProtocolError, match=r"takes a q.Ballot, not 0"):
        check(paxos(("self.ballot_above(self.tried)", "self.ballot_above(0)")))


def test_the_smallest_ballot_is_false_and_equals_its_copies():
    assert not q.Ballot()
    assert q.Ballot() == copy.copy(q.Ballot()) == copy.deepcopy(q.Ballot()) != 0
