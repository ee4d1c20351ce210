"""Tests the proof for all sizes (decision 0079) on the classes of `anonymous_grammar.py`.

Each requirement that is proved, also in a partial proof, must survive the ordinary searches of two
to four processes, and the runs of `anonymous_simulator.py` with up to 15. Each state of a process
in those runs must be listed in the certificate.
"""

import collections
import json
import random

import pytest
from anonymous_grammar import filled, finished_proof, source
from anonymous_simulator import Ballot, Run, first_values, simulated_class
from conftest import seeds, sized

import quorate as q
from quorate._check.loading import load

REQUIREMENTS = ["agreement", "validity-proposed", "termination"]

#: The values of n in simulations. Small runs are cheap, and hit a rare order of steps more often.
SIZES, FEW = list(range(1, 16)), [2, 3, 3, 3, 4]

#: The options of the ordinary searches for safety. The last one is not exhaustive.
SEARCHES = sized(
    short=[{"n": 2, "f": 0, "max_timeouts": 2}],
    full=[
        {"n": 2, "f": 0, "max_timeouts": 3},
        {"n": 3, "f": 1, "max_timeouts": 2, "inputs": "0,1,-"},
        {"n": 4, "f": 1, "guided": 1},
    ],
)


def ballots_in(thing):
    if isinstance(thing, Ballot):
        return {thing} if thing else set()
    if isinstance(thing, tuple | dict):
        parts = thing.items() if isinstance(thing, dict) else thing
        return {ballot for part in parts for ballot in ballots_in(part)}
    return set()


def content_text(content, c):
    """Writes a variable as a certificate does, if the marked ballot is c."""
    ballots = sorted(ballots_in(content))
    below = [ballot for ballot in ballots if ballot < c]
    names = dict(zip(reversed(below), "bazy", strict=False))
    names |= dict(zip([ballot for ballot in ballots if ballot > c], "degh", strict=False))
    return text(content, {**names, c: "c"})


def text(thing, ballots):
    if isinstance(thing, Ballot):
        return ballots[thing] if thing else "none"
    if isinstance(thing, dict) and any(type(key) is int for key in thing):
        return "{...: ...}"
    if isinstance(thing, set):
        return "{...}" if thing else "set()"
    if isinstance(thing, tuple):
        return f"({', '.join(text(part, ballots) for part in thing)})"
    if isinstance(thing, dict):
        pairs = (f"{text(key, ballots)}: {text(thing[key], ballots)}" for key in thing)
        return f"{{{', '.join(pairs)}}}"
    return repr(thing)


class Listing:
    """The states of a certificate, and those of simulated processes that it lacks."""

    def __init__(self, parts, cls):
        self.states = [{frozenset(state.items()) for state in part["states"]} for part in parts]
        self.part_of = {name: i for i, part in enumerate(parts) for name in part["variables"]}
        self.first_values = first_values(cls)
        self.missing = set()

    def observe(self, process):
        variables = {**vars(process), **{f"timer {name!r}": name for name in process.timers}}
        parts = [{} for _ in self.states]
        for name, content in variables.items():
            if name not in self.first_values or content != self.first_values[name]:
                parts[self.part_of.get(name, 0)][name] = content

        # Any ballot may be the marked one, also one that lies between those of the process.
        ballots = ballots_in(tuple(variables.values()))
        for c in [*ballots, *((*ballot, 0) for ballot in ballots), (0, 0)]:
            for part, listed in zip(parts, self.states, strict=True):
                state = frozenset(
                    (name, content_text(content, c)) for name, content in part.items()
                )
                if state not in listed:
                    self.missing.add(state)


def certified_parts(cls, proved, folder):
    """Returns the parts of a certificate. A partial proof writes none, so this asks again.

    A variant that never decides has no certificate, because its theorem is vacuous.
    """
    file = folder / "certificate.json"
    verdict = q.check(cls, all_sizes=True, require=proved, certificate=file)
    if verdict.outcome == "not-tested":
        assert "It is also proved for all" in str(verdict), verdict
        return None
    assert verdict.proved, verdict
    return json.loads(file.read_text())["all_sizes"]["parts"]


def simulate(cls, seed, sizes, observe=lambda process: None):
    """Makes one run for each n, and returns the smallest size that breaks each requirement."""
    generator = random.Random(seed)
    broken = {}
    for n in sorted(sizes):
        f = generator.choice([(n - 1) // 2, generator.randint(0, (n - 1) // 2)])
        for requirement in Run(cls, n, f, generator.random(), observe).play():
            broken.setdefault(requirement, (n, f))
    return broken


def search(cls, proved):
    """Fails if an ordinary search finds a counterexample to a requirement that is proved."""
    safety = [requirement for requirement in proved if requirement != "termination"]
    checks = [{**options, "require": safety} for options in SEARCHES if safety]
    if "termination" in proved:
        turns = {"n": 2, "f": 0, "rounds": "any", "max_timeouts": 1, "require": "termination"}
        checks += sized(short=[], full=[turns])

    for options in checks:
        verdict = q.check(cls, no_theorem=True, **options)
        assert not verdict.violated, verdict


def answers(seed, folder):
    """Returns the outcome for each requirement. Fails if a proof is contradicted."""
    print(f"seed {seed}")
    file = folder / f"generated_{seed}.py"
    file.write_text(source(seed))
    cls, simulated = load(str(file), None), simulated_class(source(seed))

    verdict = finished_proof(cls, REQUIREMENTS)
    proved = [name for name in REQUIREMENTS if verdict.requirements[name] == "holds"]
    broken = simulate(simulated, seed, sized(short=SIZES * 3, full=SIZES * 20 + FEW * 300))

    if proved:
        assert not broken.keys() & {*proved, "no-exception"}, f"{broken}\n{source(seed)}"
        search(cls, proved)

        if parts := certified_parts(cls, proved, folder):
            listing = Listing(parts, simulated)
            simulate(simulated, seed + 1, SIZES + FEW * sized(short=3, full=50), listing.observe)
            assert not listing.missing, source(seed)

    outcomes = {}
    for name in REQUIREMENTS:
        is_violated = name in broken or name in verdict.violated
        outcomes[name] = "proved" if name in proved else "violated" if is_violated else "refused"
    return outcomes


def test_no_proof_disagrees_with_a_search_or_a_simulated_run(tmp_path):
    outcomes = [answers(seed, tmp_path) for seed in seeds(short=1, full=12)]

    for name in REQUIREMENTS:
        print(name, dict(collections.Counter(outcome[name] for outcome in outcomes)))

    # Only the proofs test anything, so the grammar must not drift towards refusals.
    counts = collections.Counter(word for outcome in outcomes for word in outcome.values())
    assert counts["proved"] * 3 > counts.total(), counts


#: Quorums for both phases, the requirement that they break, and the smallest n at which they do.
WRONG_QUORUMS = [
    ("# >= (self.n + 1) // 2", "agreement", 2),
    ("# > 2 * self.n // 5", "agreement", 2),
    ("# > self.n // 2 or # >= 4", "agreement", 8),
    ("# > self.n // 2 or # == 7", "agreement", 14),
    ("# > self.n // 2 and # < 7", "termination", 12),
]


@pytest.mark.parametrize(("quorum", "requirement", "smallest"), WRONG_QUORUMS)
def test_the_simulator_finds_a_quorum_that_is_wrong_for_some_sizes(quorum, requirement, smallest):
    cls = simulated_class(filled({"first_quorum": quorum, "second_quorum": quorum}))
    broken = simulate(cls, 0, SIZES * 30)
    assert requirement in broken and broken[requirement][0] >= smallest, broken


def test_the_simulator_reaches_most_states_of_a_certificate(write, tmp_path):
    """Otherwise the comparison with the certificate might pass because it sees too little."""
    cls = simulated_class(filled())
    parts = certified_parts(load(str(write(filled())), None), REQUIREMENTS, tmp_path)
    complete = Listing(parts, cls)
    empty = Listing([{**part, "states": []} for part in parts], cls)
    for listing in complete, empty:
        simulate(cls, 0, FEW * 30, listing.observe)

    assert not complete.missing
    assert len(empty.missing) * 2 > sum(map(len, complete.states))
