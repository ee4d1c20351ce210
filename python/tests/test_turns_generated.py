"""Predicates and crashes see just the moments that an enumeration finds between two callbacks.

Each note of a generated program changes an attribute, changes the disk, or sends a message. A
*sight* is what an invariant then sees: both attributes, and the messages that have arrived.
"""

import itertools
import random

import asyncio_grammar
import pytest
from asyncio_grammar import Ties
from conftest import seeds, sized

import quorate as q
from quorate._check.loading import load

CLIENT = """
import asyncio
import quorate as q

{program}

class Store(q.Service):
    def echo(self, number): pass

class Sink(q.Protocol):
    def start(self): self.got = set()
    def on_message(self, sender, number): self.got.add(number)

class Log:
    def __init__(self, client): self.client = client
    def append(self, number):
        if number % 3 == 0: self.client.held = number
        if number % 3 == 1: self.client.stored = number
        if number % 3 == 2: self.client.send(self.client.sink[0], number)

class Client(q.Protocol, n=1, f=0, restarts={restarts}):
    store, sink, links, max_overlaps = q.role(Store), q.role(Sink), "reliable", 20
    assumes = ["no-failed-calls"]
    stored, boots = q.durable(0), q.durable(0)

    def start(self):
        self.held = 0
        self.boots += 1

    async def work(self):
        if self.boots == 1:
            await main(self.store, Log(self))

{handler}

    def invariant_sight(self, sink):
        sight = ({held}, self.stored, tuple(sorted(sink[0].got)))
        return not {applies} or {condition}
"""

#: The ways in which a request reaches the program. Each makes it begin in another callback.
HANDLERS = [
    "    async def on_input(self): await self.work()",
    "    def on_input(self): return self.work()",
    "    def on_input(self): self.task = asyncio.create_task(self.work())",
    "    async def on_input(self): await asyncio.gather(self.work())",
]

#: The number of sights of each program that must be found.
SOUGHT = 4


def sights(moments, sees_memory):
    """Returns all sights in some moments. Any of the messages that were sent may have arrived."""
    found = set()
    for notes in moments:
        held, stored, sent = ([note for note in notes if note % 3 == kind] for kind in range(3))
        held, stored = ([0, *values][-1] for values in (held, stored))
        for size in range(len(set(sent)) + 1):
            for arrived in itertools.combinations(sorted(set(sent)), size):
                found.add((held if sees_memory else 0, stored, arrived))
    return found


def programs(first_seed, runs_max):
    """Yields each program with the moments that a check must find, and those that it may find."""
    simple = asyncio_grammar.SIMPLE + asyncio_grammar.BETWEEN_TURNS
    for seed in itertools.count(first_seed):
        source = asyncio_grammar.draw_program(random.Random(seed), simple)
        found = asyncio_grammar.moments(source, runs_max, Ties.OF_A_BUSY_LOOP)
        if found and len(found) > 3 and max(map(len, found)) <= 8:
            yield seed, source, asyncio_grammar.moments(source, runs_max, Ties.OF_ONE_EVENT), found


@pytest.mark.parametrize("after_crash", [False, True], ids=["live", "after-crash"])
def test_an_invariant_has_just_the_sights_of_the_standard_loop(after_crash, tmp_path):
    first_seed = 700_000 + 100_000 * after_crash + 1000 * seeds(short=1, full=1).start
    drawn = programs(first_seed, runs_max=sized(short=20, full=100))
    bounds = {"max_crashes": 1, "max_restarts": 1} if after_crash else {}

    for seed, program, required, found in itertools.islice(drawn, sized(short=1, full=20)):
        draw = random.Random(seed)
        required = sorted(sights(required, sees_memory=not after_crash))
        sought = draw.sample(required, min(SOUGHT, len(required)))
        cases = [(f"sight != {sight}", ["sight"]) for sight in sought]
        cases.append((f"sight in {sorted(sights(found, sees_memory=not after_crash))}", []))
        handler = draw.choice(HANDLERS)

        for index, (condition, violated) in enumerate(cases):
            file = tmp_path / f"program_{seed}_{index}.py"
            source = CLIENT.format(
                program=program,
                handler=handler,
                restarts=after_crash,
                held=0 if after_crash else "self.held",
                applies=f"self.boots == {1 + after_crash}",
                condition=condition,
            )
            file.write_text(source)

            verdict = q.check(load(str(file), "Client"), max_timeouts=20, **bounds)
            assert verdict.violated == violated, (file, verdict)
            assert violated or verdict.proved, (file, verdict)
