"""The reductions for designs lose no state that a predicate can see (decision 0076).

They are symmetry, crashes at the end of a run, a call and its reply as one step, and the numbers
of calls on lossy links. Each generated design gets a predicate that allows just the views which an
enumeration has found, and others that each rule out one rare view. The first must be proved and
the others violated, both with the reductions and by the full search.
"""

import collections
import itertools
import random

import call_grammar
import pytest
from conftest import ROOT, seeds, sized

import quorate as q
from quorate._check.loading import load

HIDDEN = str(ROOT / "python" / "tests" / "cases" / "hidden_by_reductions.py")

#: The parts of a view that a predicate may read: its parameter, its code, and the same part of a
#: view of the enumeration. The first keeps the clients interchangeable, and the second does not.
PARTS = [
    ("processes", "tuple(sorted(p.r for p in processes))", lambda view: sorted_values(view[0])),
    ("processes", "tuple((p.me, p.r) for p in processes)", lambda view: view[0]),
    ("processes", "len(processes)", lambda view: len(view[0])),
    ("stores", "tuple((s.x, s.y) for s in stores)", lambda view: view[1]),
    ("stores", "tuple(sorted(s.x for s in stores))", lambda view: sorted_values(view[1], at=0)),
    ("auditors", "tuple(a.r for a in auditors)", lambda view: view[2]),
    ("outputs", "tuple(value for _, value in outputs)", lambda view: view[3]),
]

#: The number of rare views of each design that must be found.
RARE_VIEWS = 3


def sorted_values(pairs, at=1):
    return tuple(sorted(pair[at] for pair in pairs))


def predicates(seed, design, reachable, final):
    """Returns the sources of some predicates, each with whether it must be violated."""
    draw = random.Random(seed)
    parts = [part for part in PARTS if part[0] != "auditors" or design.has_auditor]
    if "self.output" not in design.source:
        parts = [part for part in parts if part[0] != "outputs"]
    parts = draw.sample(parts, draw.choice([1, 2, 2, 3]))

    # A bound on timeouts, a restart and a loss each give the end of a run further rules.
    may_end = design.links == "reliable" and design.timeouts == 100 and not design.restarts
    is_final = may_end and draw.random() < 0.3
    # A predicate on `self` is about the first client, and says nothing while that is down.
    is_of_self = not (is_final or design.restarts) and draw.random() < 0.3
    if is_of_self:
        others = [part for part in parts if part[0] != "processes"]
        parts = [("self", "self.r", lambda view: dict(view[0])[0]), *others[:1]]

    counts = collections.Counter()
    for view, count in (final if is_final else reachable).items():
        if not is_of_self or 0 in dict(view[0]):
            counts[tuple(of_view(view) for _, _, of_view in parts)] += count
    if len(counts) < 2:
        return []

    parameters = ", ".join(dict.fromkeys(parameter for parameter, _, _ in parts))
    seen = "(" + "".join(f"{code}, " for _, code, _ in parts) + ")"
    name = "is_final" if is_final else "invariant_view"
    if is_of_self:
        head = f"    def {name}({parameters}):\n        return self.me != 0 or {seen}"
    else:
        head = f"    @staticmethod\n    def {name}({parameters}):\n        return {seen}"

    rare = sorted(counts, key=lambda view: (counts[view], draw.random()))[:RARE_VIEWS]
    sources = [(f"{head} != {view!r}\n", True) for view in rare]
    # Of an endless design, the enumeration has only the first views.
    if not design.is_endless:
        sources.append((f"{head} in {tuple(counts)!r}\n", False))
    return sources


@pytest.mark.parametrize("part", range(6))
def test_an_enumeration_of_coroutines_and_the_full_search_agree(part, tmp_path):
    first_seed = 100_000 * part + 1000 * seeds(short=1, full=1).start
    designs = call_grammar.designs(first_seed, states_max=sized(short=500, full=4000))

    checked = 0
    for seed, design, reachable, final in itertools.islice(designs, sized(short=2, full=25)):
        for index, (predicate, is_false) in enumerate(predicates(seed, design, reachable, final)):
            file = tmp_path / f"design_{seed}_{index}.py"
            file.write_text(f"{design.source}\n{predicate}")
            protocol = load(str(file), "Client")
            options = {"max_timeouts": design.timeouts}

            reduced = q.check(protocol, **options)
            expected = ("violated",) if is_false else ("proved", "not-tested")
            assert reduced.outcome in expected, (file, reduced)
            assert "no-exception" not in reduced.violated, (file, reduced)
            # The random runs after a search must not be what has found the violation.
            assert "the search missed" not in str(reduced), (file, reduced)

            # Without its reduction, an endless design has no end.
            if not design.is_endless:
                full = q.check(protocol, no_reduction=True, no_symmetry=True, **options)
                assert full.outcome == reduced.outcome, (file, full)
            checked += 1
    assert checked > 0


def test_processes_are_not_swapped_between_roles_that_fail_apart():
    """Copies in two zones once counted as the same state as copies in one, which are safe."""
    assert q.check(load(HIDDEN, "TwoZones")).violated == ["survives"]


@pytest.mark.parametrize("name", ["LogsBeforeTheReply", "OutputsEarly", "SendsEarly"])
def test_a_predicate_on_self_sees_the_order_if_it_reads_outputs_or_messages(name):
    """A change of `self` once counted as invisible, and so always came first."""
    assert q.check(load(HIDDEN, name)).violated


def test_a_crash_is_not_postponed_if_others_wait_for_its_request():
    verdict = q.check(load(HIDDEN, "CrashesBeforeItsRequest"), requests_first=True)
    assert verdict.violated == ["all-asked"]


def test_the_budget_ends_a_step_with_a_million_outcomes():
    """The search once enumerated 65,536 of them first, and then blamed their number."""
    verdict = q.check(load(HIDDEN, "ManyChoices"), budget="1s")
    assert not verdict.proved
    assert "cut short" in str(verdict), verdict
