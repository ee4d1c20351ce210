"""Predicates and crashes see what replayed code does between two turns of its event loop."""

import asyncio
import gc

import pytest

import quorate as q


class Overdrawn(q.Protocol, n=1, f=0):
    def start(self):
        self.balance = 10

    async def transfer(self):
        self.balance -= 15
        await asyncio.sleep(0)
        self.balance += 20

    async def on_input(self):
        await asyncio.gather(q.timeout(self.transfer(), ms=100))

    def invariant_solvent(self):
        return self.balance >= 0


class Sink(q.Protocol):
    def start(self):
        self.got = set()

    def on_message(self, sender, message):
        self.got.add(message)


class SendsLate(q.Protocol, n=1, f=0):
    sinks = q.role(Sink)

    def start(self):
        self.is_sent = False

    async def on_input(self):
        self.is_sent = True
        await asyncio.sleep(0)
        self.send(self.sinks[0], "a")

    def invariant_on_its_way(self, sinks, messages):
        return not self.is_sent or bool(messages or sinks[0].got)


class TimesOut(q.Protocol, n=1, f=0):
    def start(self):
        self.future = None

    async def on_input(self):
        self.future = asyncio.get_running_loop().create_future()
        try:
            async with asyncio.timeout(1):
                await self.future
        except TimeoutError:
            self.future = None

    def invariant_live(self):
        return self.future is None or not self.future.cancelled()


class Waits(q.Protocol, n=1, f=0):
    def start(self):
        self.is_done = False

    async def on_input(self):
        await asyncio.sleep(0)
        self.is_done = True

    def invariant_quiet(self):
        return self.is_done or not self.suspended()


@pytest.mark.parametrize("protocol", [Overdrawn, SendsLate, TimesOut, Waits])
def test_an_invariant_sees_the_state_between_two_turns(protocol):
    assert q.check(protocol).outcome == "violated"


class StartsSlowly(q.Protocol, n=1, f=0):
    async def start(self):
        self.count = 0
        await asyncio.sleep(0)
        self.count += 1

    def on_input(self):
        self.count += 1

    def invariant_small(self):
        return self.count <= 2


class StartsATask(StartsSlowly):
    def start(self):
        self.count = 0
        self.task = asyncio.create_task(self.add())

    async def add(self):
        await asyncio.sleep(0)
        self.count += 1


@pytest.mark.parametrize("protocol", [StartsSlowly, StartsATask])
def test_neither_a_request_nor_a_predicate_comes_before_start(protocol):
    class IsOverlapped(protocol):
        def on_input(self):
            assert self.count == 1
            self.count += 1

    assert q.check(protocol).outcome == "proved"
    assert q.check(IsOverlapped).violated == ["no-exception"]


def test_a_request_may_come_between_start_and_the_task_that_it_has_made():
    class Early(StartsATask):
        async def add(self):
            self.count += 1

        def on_input(self):
            assert self.count == 1

    assert q.check(Early).violated == ["no-exception"]


class SendsTwice(q.Protocol, n=1, f=0, restarts=True):
    sinks = q.role(Sink)
    has_begun = q.durable(False)

    async def on_input(self):
        if not self.has_begun:
            self.has_begun = True
            self.send(self.sinks[0], "a")
            await asyncio.sleep(0)
            self.send(self.sinks[0], "b")

    def is_final(self, sinks):
        return len(sinks[0].got) != 1


class SendsTwiceOnStrongLinks(SendsTwice):
    links = "strong"


def test_a_crash_may_come_between_two_sends_on_strong_links():
    bounds = {"max_crashes": 1, "max_restarts": 1}
    assert q.check(SendsTwiceOnStrongLinks, **bounds).outcome == "violated"
    assert q.check(SendsTwice, links="strong", **bounds).outcome == "violated"


class Shares(q.Protocol, n=1, f=0):
    def start(self):
        self.a, self.b = [], []

    async def on_input(self):
        self.b = self.a
        await asyncio.sleep(0)
        self.b = [1]

    def invariant_apart(self):
        return self.a is not self.b


def test_a_predicate_may_not_look_for_a_shared_list():
    with pytest.raises(q.ProtocolError, match="gets copies of plain data"):
        q.check(Shares)


def test_a_spawned_coroutine_that_never_begins_is_no_cause_for_a_warning(recwarn):
    class Spawns(q.Protocol, n=1, f=0):
        def start(self):
            self.lock, self.count = asyncio.Lock(), 0

        def on_input(self):
            q.spawn(self.work())

        async def work(self):
            self.count = 1

        def invariant_small(self):
            return self.count < 2

    assert q.check(Spawns).outcome == "proved"
    gc.collect()
    assert not recwarn.list
