"""Designs from public reports get an answer, and one that is too large says why (decision 0076)."""

import pytest
from conftest import ROOT, cases, quorate, sized

import quorate as q
from quorate._check.loading import load

CASES = ROOT / "python" / "tests" / "cases"
REPORTS = sorted(file.stem for file in CASES.glob("reports/*.py"))

#: The repairs that are proved only for a smaller case.
TOO_LARGE = ["kubelet_stale_list", "orswot_merge"]


def report(name, class_name="Repaired"):
    return load(str(CASES / "reports" / f"{name}.py"), class_name)


def text(verdict):
    return " ".join(str(verdict).split())


@pytest.mark.parametrize(
    "name", cases(REPORTS, slow=[name for name in REPORTS if name != "cancelled_command"])
)
def test_a_flaw_is_found_and_its_repair_gets_an_answer(name):
    repaired = report(name)
    assert q.check(repaired.__base__).violated

    verdict = q.check(repaired, verbose=True)
    if name in TOO_LARGE:
        assert "For a smaller case, proved" in text(verdict)
    elif name == "idempotency_key":
        # The repair takes a refused compare-and-set to have had no effect.
        assert verdict.violated == ["paid"]
    else:
        assert verdict.outcome == "proved", verdict


def test_two_enactors_have_fewer_states_with_each_reduction():
    def states(**options):
        verdict = q.check(
            report("dns_enactor"), n=2, set={"max_plans": sized(short=1, full=3)}, **options
        )
        assert verdict.outcome == "proved", verdict
        return verdict.states

    reduced = states(max_timeouts=0)
    assert 1.5 * reduced < states(max_timeouts=0, no_symmetry=True)
    assert 5 * reduced < states(max_timeouts=0, no_reduction=True)


@pytest.mark.full_size
def test_the_dns_design_has_about_as_many_states_as_in_tla():
    """TLC has 4,077 with symmetry, atomic calls and no crashes. We once gave no answer."""
    verdict = q.check(report("dns_enactor"))
    assert verdict.proved and not verdict.within_bounds
    assert verdict.states < 5_000


LAST_ONE_UP = """
class Store(q.Service):
    def get(self):
        return 1

class Worker(q.Protocol, n=3, f={f}):
    store, got = q.role(Store), 0

    async def on_input(self):
        self.got = await self.store.get()

    @staticmethod
    def invariant_not_alone(processes):
        return len(processes) > 1 or not processes[0].got
"""


def test_an_invariant_sees_the_crashes_that_are_left_to_the_end(write):
    """Only the second crash breaks it, so the first must be taken although it is harmless."""
    assert q.check(load(str(write(LAST_ONE_UP.format(f=2))), "Worker")).violated == ["not-alone"]


NAMES_THE_THIRD = """
class Store(q.Service):
    total = 0

    def add(self, amount):
        self.total = (self.total + amount) % 7

class Worker(q.Protocol, n=3, f=0):
    store, last = q.role(Store), 0

    @q.action
    async def work(self):
        self.last = self.any_of(range(6))
        await self.store.add(self.last + self.me)

    @staticmethod
    def invariant_small(processes, store):
        return processes[2].last < 6 and store.total < 7
"""


@pytest.mark.full_size
def test_a_smaller_case_does_not_refute_a_design_that_names_its_size(write):
    """With two workers the invariant raises IndexError, which says nothing about three."""
    verdict = q.check(load(str(write(NAMES_THE_THIRD)), "Worker"), verbose=True)
    assert "smaller case" in text(verdict)
    assert verdict.outcome == "proved", verdict


@pytest.mark.full_size
def test_a_design_that_is_too_large_names_what_multiplies_its_states():
    verdict = q.check(report("orswot_merge"))
    assert not verdict.proved
    assert "These parts multiply them" in text(verdict)
    assert "check fewer than 3 processes" in text(verdict)


@pytest.mark.full_size
def test_an_attempt_that_is_begun_again_is_shown():
    done = quorate("check", "designs/wal_fence.py:Repaired", "-v", cwd=CASES)
    assert "abandoned, as the check began again" in done.stdout, done


@pytest.mark.full_size
def test_a_small_raft_is_refuted_with_little_memory():
    """Its long random runs once took 1.7 GB, and kept the check from the search with the bug."""
    done = quorate("check", "speed/raft_wrong_vote.py", "--memory", "300M", cwd=CASES)
    assert done.stdout.startswith("violated"), done
