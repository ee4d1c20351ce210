"""Three incorrect Paxos classes were once "proved for all ballots". Each stands for a kind.

The files in `cases/ballots` are for three processes. The short forms have two if that suffices.
"""

import pytest
from conftest import ROOT, quorate, sized

import quorate as q
from quorate._check.loading import load

CASES = ROOT / "python" / "tests" / "cases" / "ballots"
GROUP = sized(short={"n": 2, "f": 1, "inputs": "0,1"}, full={"inputs": "0,1,-"})
#: With these options the bounded search after a refused proof is short.
BRIEF = {"max_timeouts": 0, "max_crashes": 0}


def check(name, **options):
    return q.check(load(str(CASES / f"{name}.py"), None), **options)


class SortsBySet(q.Protocol):
    """Decides whether a set has kept its ballots in the order in which they were put in."""

    promises = ("uniform-agreement",)

    def start(self):
        self.ballot = q.Ballot()
        self.set_timer("retry", ms=100)

    def on_input(self, value):
        pass

    def on_timer(self, name):
        self.ballot = self.ballot_above(self.ballot)
        self.send(1 - self.me, self.ballot)
        self.set_timer("retry", ms=100)

    def on_message(self, sender, ballot):
        if self.ballot and ballot > self.ballot:
            self.decide(int(list({self.ballot, ballot}) == [self.ballot, ballot]))
        self.ballot = max(self.ballot, ballot)


def test_the_order_of_a_set_does_not_reveal_the_number_of_a_ballot():
    """The proof's ballots collided in a set, and real ones were ordered by their proposers."""
    small = {"n": 2, "f": 1, "inputs": "1,1", "max_crashes": 0}
    assert q.check(SortsBySet, rounds="any", **small).proved
    assert q.check(SortsBySet, max_timeouts=3, **small).proved


@pytest.mark.full_size
def test_a_paxos_that_sorts_votes_in_a_set_gets_one_answer_from_proof_and_search():
    assert check("set_order", rounds="any", inputs="0,1,-").proved
    bounded = {"max_timeouts": 2, "max_crashes": 0, "require": "agreement"}
    assert check("set_order", inputs="0,1,-", **bounded).proved


def test_draws_are_checked_in_a_step_that_changes_nothing(tmp_path):
    """In the proof no vote was 20 rounds old, so the step that drops such a vote was skipped."""
    certificate = tmp_path / "proof.json"
    verdict = check("stale_vote", rounds="any", certificate=certificate, **GROUP, **BRIEF)
    assert verdict.outcome == "inconclusive"
    assert "opens two ballots in one step" in str(verdict)
    assert not certificate.exists()


def test_one_draw_that_is_only_compared_is_checked_too(write):
    source = (CASES / "stale_vote.py").read_text().replace("range(20)", "range(1)")
    verdict = q.check(load(str(write(source)), None), rounds="any", **GROUP, **BRIEF)
    assert verdict.outcome == "inconclusive"
    assert "may open an earlier ballot" in str(verdict)


@pytest.mark.parametrize("name", ["unused_ballot", "unused_ballot_often"])
def test_several_processes_may_discard_a_ballot_before_the_first(name):
    """A discarded ballot got an owner, so the second process never took the same step."""
    verdict = check(name, rounds="any", inputs="1,1,1", max_crashes=0, require="validity-proposed")
    assert verdict.violated == ["validity-proposed"]


def test_a_refused_proof_with_a_certificate_is_a_verdict(tmp_path):
    """The searches after the refusal kept `--certificate`, and took that for the user's mistake."""
    group = ["-n", 2, "-f", 1, "--inputs", "0,1"]
    options = ["--rounds", "any", "--certificate", tmp_path / "proof.json", *group]
    answer = quorate(
        "check", CASES / "stale_vote.py", *options, *sized(short=["--budget", "2s"], full=[])
    )
    assert answer.returncode == 20, answer.stderr
    # On a slow machine, the short form's budget may end before the refusal.
    assert sized(short="inconclusive", full="There is no proof for all ballots") in answer.stdout


def test_a_refusal_has_short_lines_and_shows_the_code():
    verdict = check("stale_vote", rounds="any", **GROUP, **BRIEF)
    refusal = str(verdict)[str(verdict).index("There is no proof") :].split("\n\n")[0].splitlines()
    assert "self.ballot_above(" in "\n".join(refusal)
    assert max(map(len, refusal)) <= 100


def test_a_draw_that_other_ballots_skip_must_not_lower_a_hint():
    """Only one layer ran the step that lowers `tried`, so all others kept a false lower bound."""
    verdict = check("lowers_counter_rarely", rounds="any", n=2, f=0, max_timeouts=1, max_crashes=0)
    assert verdict.outcome == "inconclusive"
    assert "may lower a variable above which it opens its ballots" in " ".join(str(verdict).split())


def test_the_line_that_ignores_an_old_message_counts_as_covered():
    """The whole proof rests on that line, and the verdict said that it never ran."""
    verdict = check("last_voting", rounds="any", max_timeouts=0, **GROUP)
    assert verdict.proved
    assert not any("27" in place for place in verdict.never_ran), verdict


TIRED = """
import inspect

class Announce(q.Protocol):
    promises = ["agreement", "irrevocability"]
    tired = False

    def start(self):
        self.ballot, self.waited, self.fresh = q.Ballot(), 0, True
        self.set_timer("tick", ms=100)

    def on_input(self, value):
        pass

    def on_timer(self, name):
        self.set_timer("tick", ms=100)
        self.ballot = self.ballot_above(self.ballot)
        if self.me == 0:
            self.broadcast(("learn", self.ballot))
        else:
            self.waited = self.choose([0, min(self.waited + 1, 20)])
            if self.waited == 20:
                {write}

    def on_message(self, sender, message):
        self.decide(1 if {read} else 0)
"""


@pytest.mark.parametrize(
    "tiring, is_tired",
    [
        ('setattr(self, "tired", True)', "self.tired"),
        ("vars(self).update(tired=True)", "self.tired"),
        ('vars(self).pop("fresh", None)', 'not hasattr(self, "fresh")'),
        ("self.tired = True", 'inspect.getattr_static(self, "tired")'),
        ("self.tired = True", 'getattr(object, "__getattribute__")(self, "tired")'),
    ],
)
def test_an_indirect_access_ties_the_parts_of_a_process_together(write, tiring, is_tired):
    """After 20 timeouts p1 is tired, and decides wrongly. The proof took the timer and the handler
    of messages for independent parts, so the copy that handled messages was never tired."""
    file = write(TIRED.format(write=tiring, read=is_tired))
    verdict = q.check(load(str(file), None), rounds="any", n=2, f=1, inputs="0,0", **BRIEF)
    assert "There is no proof for all ballots" in str(verdict)
    assert "ballots" not in verdict.unbounded
