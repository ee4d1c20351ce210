"""Replayed code that reads `time` gets no proof under bounds that its timeline does not model."""

import asyncio
import time

import pytest
from conftest import quorate, sized

import quorate as q

DISTINCT = "no two readings of it coincide"


class Stamper(q.Protocol, n=1, f=0):
    async def on_input(self):
        deleted_at = time.time()
        await asyncio.sleep(0.001)
        assert time.time() > deleted_at


def test_a_proof_without_clocks_says_that_readings_differ():
    class OnLoop(q.Protocol, n=1, f=0):
        async def on_input(self):
            loop = asyncio.get_running_loop()
            assert loop.time() < loop.time()

    for design in Stamper, OnLoop:
        verdict = q.check(design)
        assert verdict.proved and DISTINCT in verdict.assumes


def test_two_readings_coincide_with_a_declared_resolution():
    class Coarse(Stamper):
        clocks = q.Clocks(resolution=15)

    assert q.check(Coarse).violated == ["no-exception"]


class Paused(q.Protocol, n=1, f=0):
    clocks = q.Clocks(pause=500)

    async def on_input(self):
        start = time.monotonic()
        assert time.monotonic() - start < 0.1


class SetBack(q.Protocol, n=1, f=0, restarts=True):
    clocks, last = q.Clocks(jump="any"), q.durable(0.0)

    async def start(self):
        now = time.time()
        assert now >= self.last
        self.last = now


@pytest.mark.parametrize("design", [Paused, SetBack])
def test_a_pause_or_a_jump_leaves_no_proof_and_no_contrary_assumption(design):
    verdict = q.check(design, **sized(short={"guided": 5}, full={}))
    assert verdict.outcome != "proved" and "Only random runs" in str(verdict)
    assert "never set back" not in str(verdict) and DISTINCT not in verdict.assumes


def test_clocks_that_an_option_gives_count_as_declared():
    class Declared(Stamper):
        clocks = q.Clocks()

    for design in Stamper, Declared:
        assert q.check(design, clocks=q.Clocks(resolution=15)).violated == ["no-exception"]


def test_a_scenario_and_a_trace_keep_such_clocks(tmp_path):
    scenario, trace = tmp_path / "coarse.toml", tmp_path / "coarse.jsonl"
    scenario.write_text(f'protocol = "{__file__}:Stamper"\nclocks = "resolution=15ms"\n')

    assert quorate("check", scenario, "--trace", trace).stdout.startswith("violated: no-exception")
    assert quorate("replay", trace).stdout.startswith("violated: no-exception")
