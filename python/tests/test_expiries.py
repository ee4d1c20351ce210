"""A predicate gets no verdict that holds only until an entry of a replayed object expires."""

import asyncio
import time

import pytest

import quorate as q


class Cache:
    def __init__(self, clock):
        self.clock = clock
        self.deadlines = {}

    def put(self, key, seconds):
        self.deadlines[key] = self.clock() + seconds

    def has(self, key):
        return self.clock() < self.deadlines.get(key, 0)


def filled(get_clock, lock_seconds):
    class Filled(q.Protocol, n=1, f=0):
        cache = None

        async def on_input(self):
            self.cache = Cache(get_clock())
            self.cache.put("data", 10)
            self.cache.put("lock", lock_seconds)
            await asyncio.Event().wait()

    return Filled


CLOCKS = {
    "time": lambda: time.time,
    "monotonic": lambda: time.monotonic,
    "loop": lambda: asyncio.get_running_loop().time,
}


@pytest.mark.parametrize("clock", CLOCKS)
def test_an_invariant_that_holds_only_until_a_deadline_is_refused(clock):
    class Design(filled(CLOCKS[clock], 10)):
        def invariant_has_data(self):
            return self.cache is None or self.cache.has("data")

    with pytest.raises(q.ProtocolError, match=r"something that test_expiries.py:\d+ reads has exp"):
        q.check(Design)


def guarded(lock_seconds):
    class Guarded(filled(CLOCKS["time"], lock_seconds)):
        def invariant_data_is_locked(self):
            return self.cache is None or not self.cache.has("data") or self.cache.has("lock")

    return Guarded


def test_an_invariant_that_fails_only_between_two_deadlines_is_refused():
    with pytest.raises(q.ProtocolError, match="has expired"):
        q.check(guarded(9.999))


def test_an_invariant_that_holds_at_all_times_is_proved():
    assert q.check(guarded(11)).outcome == "proved"


def test_an_invariant_that_fails_at_once_is_violated():
    assert q.check(guarded(-1)).violated == ["data-is-locked"]


def test_a_predicate_cannot_use_the_number_of_a_clock():
    class Design(filled(lambda: lambda: int(time.time()), 10)):
        def invariant_has_data(self):
            return self.cache is None or self.cache.has("data")

    with pytest.raises(q.ProtocolError, match="uses the number of a clock in a predicate"):
        q.check(Design)
