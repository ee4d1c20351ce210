"""A replay has just the outcomes that an enumeration finds, and those that the compiler gives."""

import itertools
import random

import asyncio_grammar
import call_grammar
import pytest
from asyncio_grammar import Ties
from conftest import seeds, sized
from test_reductions import predicates

import quorate as q
from quorate._check.loading import load

CLIENT = """
import asyncio
import quorate as q

{program}

class Store(q.Service):
    def echo(self, number): pass

class Client(q.Protocol, n=1, f=0):
    store, links, max_overlaps, outcome = q.role(Store), "reliable", 20, None
    assumes = ["no-failed-calls"]

    async def on_input(self):
        log = []
        await main(self.store, log)
        self.outcome = tuple(log)

    def invariant_outcome(self): return self.outcome not in {forbidden} and ({condition})
"""

#: The number of outcomes of each program that must be found.
SOUGHT = 3


def programs(first_seed, runs_max):
    """Yields each program with several outcomes: those that a check must find, and may find."""
    for seed in itertools.count(first_seed):
        source = asyncio_grammar.draw_program(random.Random(seed))
        found = asyncio_grammar.outcomes(source, runs_max, Ties.OF_A_BUSY_LOOP)
        if found and len(found) > 1:
            required = asyncio_grammar.outcomes(source, runs_max, Ties.OF_ONE_EVENT)
            assert required <= found, source
            yield seed, source, sorted(required), sorted(found)


def assert_outcomes(program, sought, found, stem):
    """Asserts that a check finds each outcome that is `sought`, and none that was not `found`."""
    cases = [((outcome,), "True") for outcome in sought]
    cases.append(((), f"self.outcome in {(None, *found)}"))

    for index, (forbidden, condition) in enumerate(cases):
        file = stem.with_name(f"{stem.name}_{index}.py")
        file.write_text(CLIENT.format(program=program, forbidden=forbidden, condition=condition))
        verdict = q.check(load(str(file), "Client"), max_timeouts=20)
        assert verdict.violated == ["outcome"] * len(forbidden), (file, found, verdict)
        assert forbidden or verdict.proved, (file, verdict)


@pytest.mark.parametrize("part", range(4))
def test_a_replay_has_the_outcomes_of_the_standard_loop(part, tmp_path):
    first_seed = 100_000 * part + 1000 * seeds(short=1, full=1).start
    drawn = programs(first_seed, runs_max=sized(short=60, full=600))

    for seed, program, required, found in itertools.islice(drawn, sized(short=2, full=25)):
        sought = random.Random(seed).sample(required, min(SOUGHT, len(required)))
        assert_outcomes(program, sought, found, tmp_path / f"program_{seed}")


@pytest.mark.parametrize("part", range(2))
def test_a_replay_has_the_outcomes_that_need_equal_deadlines_to_come_apart(part, tmp_path):
    first_seed = 500_000 + 100_000 * part + 1000 * seeds(short=1, full=1).start
    runs_max = sized(short=60, full=600)

    checked = 0
    for seed, program, required, found in programs(first_seed, runs_max):
        together = asyncio_grammar.outcomes(program, runs_max, Ties.NONE)
        apart = sorted(set(required) - together)
        if apart:
            sought = random.Random(seed).sample(apart, min(SOUGHT, len(apart)))
            assert_outcomes(program, sought, found, tmp_path / f"program_{seed}")
            checked += 1
        if checked == sized(short=2, full=10):
            break


@pytest.mark.parametrize("part", range(2))
def test_a_replay_and_the_compiler_agree_with_an_enumeration_of_coroutines(part, tmp_path):
    first_seed = 50_000 + 100_000 * part + 1000 * seeds(short=1, full=1).start
    designs = call_grammar.designs(first_seed, states_max=sized(short=150, full=1000))
    finite = (drawn for drawn in designs if not drawn[1].is_endless)

    checked = 0
    for seed, design, reachable, final in itertools.islice(finite, sized(short=2, full=25)):
        for index, (predicate, is_false) in enumerate(predicates(seed, design, reachable, final)):
            file = tmp_path / f"design_{seed}_{index}.py"
            replayed = "class Replayed(Client):\n    def loop(self): return asyncio.sleep\n"
            file.write_text(f"import asyncio\n{design.source}\n{predicate}\n{replayed}")

            for name in ("Client", "Replayed"):
                verdict = q.check(load(str(file), name), max_timeouts=design.timeouts)
                expected = ("violated",) if is_false else ("proved", "not-tested")
                assert verdict.outcome in expected, (file, name, verdict)
                assert "no-exception" not in verdict.violated, (file, name, verdict)
            checked += 1
    assert checked > 0
