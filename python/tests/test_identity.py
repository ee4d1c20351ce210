"""A predicate may compare processes with `is`, but nothing that is a part of a copied state."""

import pytest

import quorate as q
from quorate._check.loading import load

DESIGN = """
import itertools

class Client(q.Protocol):
    is_leader = False
    log = ()

class Election(q.Protocol, n=2):
    clients = q.role(Client, 2)
    is_leader = False
    log = ()

    def on_input(self):
        self.is_leader = {leads}

    def invariant_one_leader(self, processes, clients):
        {condition}
"""
APART = "not (a.is_leader and b.is_leader)"


@pytest.fixture
def check(write):
    def check(condition, leads="True"):
        return q.check(load(str(write(DESIGN.format(condition=condition, leads=leads))), None))

    return check


@pytest.mark.parametrize(
    "condition",
    [
        f"assert all({APART} for a in processes for b in processes if a is not b)",
        f"assert all(a is b or {APART} for a, b in itertools.product(processes, repeat=2))",
        "assert all(p is self or not (p.is_leader and self.is_leader) for p in processes)",
        "assert all(not p.is_leader or p is processes[0] for _, p in enumerate(processes))",
        "found = [p for p in processes if p.is_leader]; assert all(p is found[0] for p in found)",
        f"assert all(c is not a and (a is b or {APART})\n"
        "for a in processes for b in processes for c in clients if a.log is not None)",
    ],
)
def test_processes_can_be_compared_by_identity(condition, check):
    # The first was once refused, with a private exception.
    assert check(condition).violated == ["one-leader"]
    assert check(condition, leads="self.me == 0").proved


@pytest.mark.parametrize(
    "condition",
    [
        "assert all(a.log is not b.log for a in processes for b in processes if a is not b)",
        "assert all(a is not b for a in self.log for b in self.log)",
        "assert all(p is not self.log for p in processes)",
        "for p in processes: p = p.log; assert p is not self",
        "for p in processes: other = p; p = other.log; assert other is not self",
        "for p in processes: p = [p]; assert p is not self",
        "processes = self.log; assert all(p is self for p in processes)",
        "assert all((lambda p: p is self)(p.log) for p in processes)",
    ],
)
def test_parts_of_a_state_cannot_and_the_refusal_is_public(condition, check):
    with pytest.raises(q.ProtocolError, match="Write == or !=") as refusal:
        check(condition)
    assert refusal.type is q.ProtocolError and refusal.value.lineno == 18
    assert refusal.value.__suppress_context__


def test_a_refusal_from_within_the_search_is_public_too():
    class Aliasing(q.Protocol, n=1):
        def on_input(self):
            self.first = self.second = []

        def invariant_apart(self):
            return not hasattr(self, "third")

    for ask in (q.check, q.sweep, q.run):
        with pytest.raises(q.ProtocolError) as refusal:
            ask(Aliasing)
        assert refusal.type is q.ProtocolError


def test_without_its_source_the_refusal_says_so():
    condition = f"assert all({APART} for a in processes for b in processes if a is not b)"
    names = {"q": q, "__name__": "typed"}
    exec(DESIGN.format(condition=condition, leads="True"), names)
    with pytest.raises(q.ProtocolError, match="the source of invariant_one_leader is missing"):
        q.check(names["Election"])
