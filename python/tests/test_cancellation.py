"""`q.timeout` around an `async def`, which cancels that function as `asyncio.timeout` does."""

import textwrap

import pytest

import quorate as q
from quorate._check.loading import load

TIMED = """
import asyncio
from asyncio import CancelledError

class Client(q.Protocol, n=1, f=0):
    timing, log, is_done = "synchronous", (), False

    def note(self, word): self.log += (word,)

    async def nap(self, ms, cleanup_ms=0):
        try:
            await q.sleep(ms)
            return "slept"
        finally:
            if cleanup_ms:
                await q.sleep(cleanup_ms)
                self.note("clean")

    async def start(self):
        try: self.note(await q.timeout(self.body(), ms=100))
        except TimeoutError: self.note("timeout")
        except KeyError: self.note("error")
        # A timer that was left running would fire meanwhile, and find no on_timer.
        await q.sleep(1000)
        self.is_done = True

    def invariant_expected(self): return not self.is_done or self.log == {log}
    def invariant_unfinished(self): return not self.is_done

    async def body(self):
"""

CATCHING = "try: await q.timeout({}, ms={})\nexcept TimeoutError: self.note('inner')\nreturn 'end'"

#: The body of a method that has 100 ms, and what is noted.
BODIES = {
    "no wait": ("return 'now'", "now"),
    "just in time": ("for _ in range(3): await q.sleep(33)\nreturn 'end'", "end"),
    "just too late": ("for _ in range(3): await q.sleep(34)\nreturn 'end'", "timeout"),
    "endless": ("while True: await self.nap(30)", "timeout"),
    "condition": ("await q.until(lambda: self.is_done)", "timeout"),
    "exception": ("await q.sleep(5)\nraise KeyError", "error"),
    "finally": ("await self.nap(200, 300)", "clean timeout"),
    "except Exception": ("try: await q.sleep(200)\nexcept Exception: return 'caught'", "timeout"),
    "caught": (
        "try: await q.sleep(200)\nexcept asyncio.CancelledError: return await self.nap(300)",
        "slept",
    ),
    "raised again": (
        "try: await q.sleep(200)\nexcept CancelledError:\n self.note('seen')\n raise",
        "seen timeout",
    ),
    "replaced": ("try: await q.sleep(200)\nfinally: raise KeyError", "error"),
    "spawned": ("q.spawn(self.nap(150, 1))\nawait q.sleep(200)", "timeout clean"),
    "inner first": (CATCHING.format("self.nap(200)", 50), "inner end"),
    "outer first": (CATCHING.format("self.nap(200)", 150), "timeout"),
    "around a plain timeout": (CATCHING.format("q.until(lambda: False)", 150), "timeout"),
    "outer during cleanup": (CATCHING.format("self.nap(200, 80)", 50), "timeout"),
    "inner during cleanup": (CATCHING.format("self.nap(200, 80)", 150), "timeout"),
    "begun during cleanup": (
        "try: await q.sleep(200)\nfinally:\n try: await q.timeout(self.nap(50), ms=5)\n"
        " except TimeoutError: self.note('inner')",
        "inner timeout",
    ),
    "recursive": (
        "self.note('in')\nif len(self.log) < 3: await q.timeout(self.body(), ms=150)\n"
        "await q.sleep(120)\nself.note('out')",
        "in in in timeout",
    ),
}


@pytest.mark.parametrize("name", BODIES)
def test_a_method_under_a_timeout_ends_as_in_asyncio(write, name):
    body, words = BODIES[name]
    source = TIMED.format(log=tuple(words.split())) + textwrap.indent(body, " " * 8)
    cls = load(str(write(source)), "Client")
    verdict = q.check(cls, require=["expected", "no-exception"])
    assert repr(verdict).startswith("proved"), verdict
    # The end is reached, and real coroutines repeat the run that shows it.
    assert q.check(cls, require="unfinished").violated == ["unfinished"]


class Echo(q.Service):
    last = 0

    def echo(self, value):
        self.last = value
        return value


class Asking(q.Protocol, n=1, f=0):
    server, asked = q.role(Echo), q.durable(0)
    is_wrong, is_inside, given_up = False, False, None

    async def ask(self, value):
        self.is_inside = True
        try:
            return await self.server.echo(value)
        finally:
            self.is_inside = False

    async def start(self):
        while self.asked < 2:
            self.asked += 1
            try:
                self.is_wrong |= await q.timeout(self.ask(self.asked), ms=10) != self.asked
            except TimeoutError:
                self.given_up = self.asked

    def invariant_own_reply(self):
        return not self.is_wrong

    def invariant_cleaned_up(self):
        return self.is_inside == bool(self.suspended())

    def invariant_not_executed(self, server):
        return server.last != self.given_up


@pytest.mark.parametrize("links", ["reliable", "lossy", "tcp"])
def test_no_call_gets_the_reply_to_one_that_was_cancelled_or_lost_in_a_crash(links):
    faults = {"max_timeouts": 2, "max_crashes": 1, "max_restarts": 1}
    required = ["own-reply", "cleaned-up", "no-exception"]
    verdict = q.check(Asking, links=links, require=required, **faults)
    assert verdict.proved, verdict


def test_a_cancelled_call_may_still_be_executed():
    verdict = q.check(Asking, require="not-executed", max_crashes=0)
    assert verdict.violated and "start times out in ask" in repr(verdict), verdict


def test_a_crash_ends_a_timeout_without_running_its_finally_blocks():
    class Crashing(q.Protocol, n=1, f=0, restarts=True):
        boots, cleanups = q.durable(0), q.durable(0)

        async def hang(self):
            try:
                await q.until(lambda: False)
            finally:
                self.cleanups += 1

        async def start(self):
            self.boots += 1
            if self.boots < 3:
                try:
                    await q.timeout(self.hang(), ms=10)
                except TimeoutError:
                    pass

        def invariant_once_in_a_boot(self):
            return self.cleanups <= min(self.boots, 2)

        def invariant_none_missed(self):
            return self.boots < 2 or self.cleanups != 1 or bool(self.suspended())

    faults = {"max_crashes": 2, "max_restarts": 2}
    assert q.check(Crashing, require=["once-in-a-boot", "no-exception"], **faults).proved
    assert q.check(Crashing, require="none-missed", **faults).violated


def test_a_method_of_a_service_replies_after_its_own_timeout():
    class Gate(q.Service):
        async def opened(self):
            await q.until(lambda: self.caller is None)

        async def enter(self):
            try:
                await q.timeout(self.opened(), ms=10)
            except TimeoutError:
                return self.caller

    class Visitor(q.Protocol, n=2, f=0):
        links, gate, is_told = "reliable", q.role(Gate), False

        async def start(self):
            self.is_told = await self.gate.enter() == self.me

        def eventually_always_told(self):
            return self.is_told

    assert q.check(Visitor).proved


@pytest.mark.parametrize("timing", ["asynchronous", "synchronous"])
def test_an_endless_loop_of_timeouts_has_finitely_many_states(timing):
    class Looping(q.Protocol, n=1, f=0):
        is_late = False

        async def poll(self):
            while not self.is_late:
                await q.sleep(30)

        async def start(self):
            while True:
                try:
                    await q.timeout(self.poll(), ms=100)
                    self.is_late = False
                except TimeoutError:
                    self.is_late = True
                await q.sleep(5)

        def leads_to_late(self):
            return not self.is_late, self.is_late

        def invariant_never_late(self):
            return not self.is_late

    verdict = q.check(Looping, timing=timing, require="late")
    assert verdict.proved and "timeouts" in verdict.unbounded, verdict
    assert q.check(Looping, timing=timing, require="never-late").violated


def test_retries_of_a_method_are_finite_on_lossy_links_and_may_all_time_out():
    class Retrying(q.Protocol, n=1, f=0):
        links, server, is_done = "lossy", q.role(Echo), False

        async def attempt(self):
            await self.server.echo(1)

        async def on_input(self):
            while not self.is_done:
                try:
                    await q.timeout(self.attempt(), ms=50)
                    self.is_done = True
                except TimeoutError:
                    pass

        def eventually_always_done(self):
            return self.is_done

        def invariant_executed(self, server):
            return server.last == 1 or not self.is_done

    verdict = q.check(Retrying, require="executed")
    assert verdict.proved and "timeouts" in verdict.unbounded, verdict
    assert q.check(Retrying, require="done", max_timeouts=0).violated == ["done"]
    assert q.check(Retrying, timing="partial", max_timeouts=1).proved
