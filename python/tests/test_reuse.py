"""A step that is served by what an earlier one has read is what a call would give (decision 0076).

The package makes one in 1,000 of those calls anyway, and refuses the class if the results differ.
Here it makes all of them.
"""

import ballot_grammar
import pytest
from conftest import ROOT, cases, python_blocks, seeds, sized

import quorate as q
from quorate._check.loading import load
from quorate._execution import driver

CASES = ROOT / "python" / "tests" / "cases"
PAXOS = next(
    block[: block.index("\nRESTART")]
    for block in python_blocks(ROOT / "docs/reference/python-classes.md")
    if "class Paxos(" in block
)


@pytest.fixture
def audit_all(monkeypatch):
    monkeypatch.setattr(driver, "REUSE_AUDIT_INTERVAL", 1)


@pytest.fixture
def calls(monkeypatch):
    """Returns a list that gets the handler of each call into Python."""
    handlers = []
    step = driver.Driver.step

    def counted_step(driver, handler, *arguments):
        handlers.append(handler)
        return step(driver, handler, *arguments)

    monkeypatch.setattr(driver.Driver, "step", counted_step)
    return handlers


def test_most_steps_of_paxos_need_no_call_and_each_is_right(write, calls, monkeypatch):
    file = str(write(PAXOS))
    options = sized(short={"n": 2, "f": 1, "inputs": "0,1"}, full={"inputs": "0,1,-"})
    reused = q.check(load(file, None), rounds="any", **options)
    calls_with_reuse = len(calls)

    calls.clear()
    monkeypatch.setattr(driver, "REUSE_AUDIT_INTERVAL", 1)
    audited = q.check(load(file, None), rounds="any", **options)

    assert reused.proved and audited.proved
    assert reused.states == audited.states
    assert sized(short=2, full=10) * calls_with_reuse < len(calls)


@pytest.mark.full_size
def test_a_plain_check_of_paxos_makes_few_calls(write, calls):
    """It once made 205,396, because a step was stored under the whole state."""
    assert q.check(load(str(write(PAXOS)), None)).proved
    assert len(calls) <= 15_000


@pytest.mark.full_size
@pytest.mark.parametrize("seed", seeds(short=1, full=20))
def test_generated_protocols_with_ballots(seed, audit_all, tmp_path):
    file = tmp_path / f"generated_{seed}.py"
    file.write_text(ballot_grammar.source(seed))
    verdict = q.sweep(load(str(file), None), n=2, f=1, runs=20, seed=seed)
    assert verdict.outcome != "inconclusive", verdict


FILES = ["ricart.py:Right", "safra.py:Right", "ballots/stale_vote.py"]


@pytest.mark.parametrize("target", cases(FILES, slow=FILES[1:]))
def test_protocols_by_hand(target, audit_all):
    file, _, name = target.partition(":")
    protocol = load(str(CASES / file), name or None)
    verdict = q.sweep(protocol, runs=sized(short=10, full=100), seed=seeds(short=1, full=1).start)
    assert verdict.outcome != "inconclusive", verdict


@pytest.mark.full_size
def test_a_raft_whose_logs_hold_many_terms(audit_all):
    verdict = q.check(load(str(CASES / "speed" / "raft_wrong_vote.py"), None))
    assert verdict.violated == ["agreement"]


#: A handler that depends on `seen` in one way, when it gets the second message.
HIDDEN_READ = """
class Reader(q.Protocol, n=2, f=0):
    problem, links = None, "reliable"

    def start(self):
        self.seen, self.is_bad = [], False
        if self.me == 0:
            self.send(1, "first")
            self.send(1, "second")

    def on_message(self, sender, message):
        if message == "first":
            {write}
        else:
            self.is_bad = {read}

    def invariant_good(self):
        return not self.is_bad
"""


@pytest.mark.parametrize("is_negated", [False, True])
@pytest.mark.parametrize(
    ("change", "read"),
    [
        ("self.seen.append(1)", "bool(self.seen)"),
        ("self.seen += [1]", "any(True for _ in self.seen)"),
        ("self.extra = 1", "hasattr(self, 'extra')"),
        ("del self.seen", "getattr(self, 'seen', None) is None"),
    ],
)
def test_each_way_to_read_an_attribute_counts(change, read, is_negated, write):
    """One order of the messages is bad. If a read were missed, the other order would serve it."""
    source = HIDDEN_READ.format(write=change, read=f"not ({read})" if is_negated else read)
    assert q.check(load(str(write(source)), None)).violated == ["good"]
