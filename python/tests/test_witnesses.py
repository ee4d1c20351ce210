"""Tests by brute force how many outputs are said to show each violation of an invariant.

A proof for all ballots shows a predicate only single outputs and pairs. So if the analysis of its
source says "two", every list of outputs that violates it must have two that do so by themselves.
"""

import collections
import itertools
import random

import pytest
from conftest import seeds

from quorate._analysis.witnesses import count_witnesses

OUTPUTS = [(who, (term, value)) for who in (0, 1) for term in (0, 1, 2) for value in (0, 1)]
PRELUDE = "import collections, itertools\nfrom collections import defaultdict\n"


@pytest.fixture
def predicate_of(tmp_path):
    """Makes the predicate with a body, in a file from which its source can be read."""
    numbers = itertools.count()

    def predicate_of(body):
        lines = ["def invariant(outputs):", *("    " + line for line in body.splitlines())]
        file = tmp_path / f"invariant_{next(numbers)}.py"
        file.write_text(PRELUDE + "\n".join(lines) + "\n")
        names = {}
        exec(compile(file.read_text(), str(file), "exec"), names)
        return names["invariant"]

    return predicate_of


def is_violated(predicate, outputs):
    try:
        return predicate(list(outputs)) is False
    except Exception:
        return True


def assert_has_witnesses(predicate, count, body, generator):
    """Fails if some list violates a predicate, and no `count` of its outputs do."""
    for _ in range(150):
        outputs = generator.choices(OUTPUTS, k=generator.randint(2, 6))
        sizes = range(count + 1)
        parts = (part for size in sizes for part in itertools.combinations(outputs, size))
        if is_violated(predicate, outputs):
            assert any(is_violated(predicate, part) for part in parts), f"{outputs}\n{body}"


USUAL = [
    "assert len({value for _, (_, value) in outputs}) <= 1",
    "values = [v for _, (_, v) in outputs]\nassert len(set(values)) < 2, values",
    "return all(a == b for _, a in outputs for _, b in outputs)",
    "assert all(o[1] == outputs[0][1] for o in outputs)",
    "for (p, a), (q, b) in itertools.combinations(outputs, 2):\n    assert a[0] != b[0] or p == q",
    "leaders = {}\nfor p, (term, _) in outputs:\n    assert leaders.setdefault(term, p) == p",
    "seen = {}\nfor p, (t, _) in outputs:\n"
    "    if t in seen:\n        assert seen[t] == p\n    seen[t] = p",
    "groups = defaultdict(set)\nfor p, (t, _) in outputs:\n    groups[t].add(p)\n"
    "assert all(len(group) == 1 for group in groups.values())",
    "terms = [t for _, (t, _) in outputs]\nassert len(terms) == len(set(terms))",
    "assert all(value in (0, 1) for _, (_, value) in outputs)",
]


@pytest.mark.parametrize("body", USUAL)
def test_a_usual_invariant_is_understood(predicate_of, body):
    count, why_not = count_witnesses(predicate_of(body))
    assert count in (1, 2), why_not
    assert_has_witnesses(predicate_of(body), count, body, random.Random(0))


#: Each of these was once said to need fewer outputs than it does, and so was proved although false.
MISJUDGED = {
    "another last output in each turn": "if outputs:\n"
    "    assert sum([t for _, (t, _) in outputs if t == i or t == outputs[0][1][0]][-1] == i"
    " for i in (0, 1, 2)) < 3",
    "an assignment that fails": "for a, b in itertools.combinations(outputs, 2):\n"
    "    (only,) = {a[1], b[1]}",
    "a test that fails": "for a, b in itertools.combinations(outputs, 2):\n"
    "    if {a[1]: 0}[b[1]]:\n        pass",
    "several keys in one name": "seen = {}\nfor p, (t, v) in outputs:\n"
    "    _ = 0\n    a = _ in seen\n    _ = 1\n    b = _ in seen\n    _ = t\n    seen[_] = p\n"
    "    assert not (a and b and t == 2)",
}


@pytest.mark.parametrize("name", MISJUDGED)
def test_an_unusual_invariant_is_refused_or_has_its_witnesses(predicate_of, name):
    predicate = predicate_of(MISJUDGED[name])
    count, _ = count_witnesses(predicate)
    if count > 0:
        assert_has_witnesses(predicate, count, MISJUDGED[name], random.Random(0))


def test_a_missing_result_counts_like_a_violation(predicate_of):
    """A check refuses a predicate that returns `None` in some run, so a proof must too."""
    count, why_not = count_witnesses(predicate_of("if len(set(outputs)) < 3:\n    return True"))
    assert count == 0
    assert "can take 3 outputs" in why_not


def generated(generator):
    """Returns the body of a predicate. Most can take many outputs to be false."""
    pick = generator.choice

    def part():
        return pick(["p", "t", "v", "(t, v)", "(p, t)"])

    def relation():
        return pick(["==", "!=", "<", "<=", ">", ">="])

    def collection():
        each = f"for p, (t, v) in {pick(['outputs'] * 4 + ['outputs[1:]', 'set(outputs)'])}"
        each += pick(["", "", " if v", " if t == outputs[0][1][0]", " if t < len(outputs)"])
        return pick(
            [f"[{part()} {each}]", f"{{{part()} {each}}}", f"{{{part()} {each}}}"]
            + [f"{{{part()}: {part()} {each}}}", f"set({{{part()}: {part()} {each}}}.values())"]
        )

    def condition(depth=1):
        first, second = collection(), collection()
        conditions = [
            f"len({first}) {relation()} {pick([0, 1, 1, 2, 3])}",
            f"len({first}) {relation()} len({pick([second, f'set({first})'])})",
            f"{pick(['all', 'any'])}(a {relation()} b for a in {first} for b in {first})",
            f"{pick(['all', 'any'])}(a {pick(['in', 'not in'])} {second} for a in {first})",
            f"{pick([0, 1])} {pick(['in', 'not in'])} {first}",
            f"outputs[{pick([0, -1, 1])}] {relation()} outputs[{pick([0, -1])}]",
            f"bool({first})",
            "not outputs",
        ]
        if depth > 0 and generator.random() < 0.5:
            return f"{pick(['', 'not '])}({condition(0)} {pick(['and', 'or'])} {condition(0)})"
        return pick(conditions)

    def in_loop():
        key = pick(["t", "t", "p"])
        return pick(
            [
                f"seen[{key}] = {part()}",
                f"if {key} not in seen:\n    seen[{key}] = {part()}",
                f"if v:\n    seen[{key}] = {part()}",
                f"assert seen.setdefault({key}, v) {relation()} v",
                f"assert seen.get({key}, v) {relation()} v",
                f"assert {key} not in seen or seen[{key}] {relation()} {part()}",
                f"if {key} in seen:\n    {pick(['continue', 'return False', 'return True'])}",
                f"if {pick(['v', 't == 2'])}:\n    {pick(['continue', 'break'])}",
                f"seen.pop({key}, None)",
                f"assert {condition(0)}",
                "assert len(seen) < 3",
                f"(only,) = {{seen.get({key}, v), v}}",
            ]
        )

    if generator.random() < 0.4:
        statements = "\n".join(in_loop() for _ in range(pick([1, 2, 2, 3])))
        return "seen = {}\nfor p, (t, v) in outputs:\n    " + statements.replace("\n", "\n    ")
    guard = pick(["", "", f"if {condition(0)}:\n    return True\n"])
    return f"{guard}{pick(['assert', 'return'])} {condition()}"


def test_no_generated_invariant_needs_more_outputs_than_is_said(predicate_of):
    counts = collections.Counter()
    for seed in seeds(short=400, full=20_000):
        generator = random.Random(seed)
        body = generated(generator)
        predicate = predicate_of(body)
        count, _ = count_witnesses(predicate)
        counts[count] += 1
        if count > 0:
            assert_has_witnesses(predicate, count, body, generator)

    # Only the predicates that are understood test anything.
    assert min(counts[1], counts[2]) * 30 > counts.total(), counts
