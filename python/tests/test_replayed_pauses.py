"""With clocks, a replayed process may pause on either side of each timer that it sets."""

import textwrap

import pytest

import quorate as q
from quorate._check.loading import load

#: A client asks for a lease of 100 ms, and gives it up by a timer of `{ms}`.
LEASE = """
import asyncio, contextlib
from test_clock_assumptions import Grantor

class Client(q.Protocol, n=1, f=0):
    links, clocks, server = "reliable", q.Clocks(drift=0, pause=8), q.role(Grantor)
    is_waiting = holds = False
    # An event that overlaps the timeout is a further step, whose pause would add to the others.
    max_overlaps = 0

    async def on_input(self):
        loop, seconds, self.is_waiting = asyncio.get_running_loop(), {ms} / 1000, True
        with contextlib.suppress(TimeoutError):
{body}
        self.give_up()

    def ask(self):
        self.send(self.server, "acquire")

    def give_up(self):
        self.is_waiting = self.holds = False

    def on_message(self, sender, message):
        self.holds = self.is_waiting

    def invariant_owner(self, server):
        assert not self.holds or server.owner == self.me
"""

FOR_EVER = "await loop.create_future()"

#: The timer starts after the request has left, so the pause before it adds to its own lateness.
AFTER_THE_SEND = {
    "sleep": "self.ask()\nawait asyncio.sleep(seconds)",
    "call_later": f"self.ask()\nloop.call_later(seconds, self.give_up)\n{FOR_EVER}",
    "wait_for": "self.ask()\nawait asyncio.wait_for(loop.create_future(), seconds)",
    "timeout": f"self.ask()\nasync with asyncio.timeout(seconds): {FOR_EVER}",
    "q.sleep": "self.ask()\nawait q.sleep(seconds * 1000)",
}

BEFORE_THE_SEND = {
    "call_later": f"loop.call_later(seconds, self.give_up)\nself.ask()\n{FOR_EVER}",
    "timeout": f"async with asyncio.timeout(seconds): self.ask(); {FOR_EVER}",
    "call_at": (
        f"at = loop.time() + seconds\nself.ask()\nloop.call_at(at, self.give_up)\n{FOR_EVER}"
    ),
}


@pytest.fixture
def check_lease(write):
    def check_lease(body, ms):
        source = LEASE.format(body=textwrap.indent(body, " " * 12), ms=ms)
        return q.check(load(str(write(source, f"lease{ms}.py")), "Client"))

    return check_lease


@pytest.mark.parametrize("name", AFTER_THE_SEND)
def test_a_pause_can_come_between_a_send_and_the_start_of_a_timer(name, check_lease):
    assert check_lease(AFTER_THE_SEND[name], ms=90).violated == ["owner"]
    assert check_lease(AFTER_THE_SEND[name], ms=80).proved


@pytest.mark.parametrize("name", BEFORE_THE_SEND)
def test_a_timer_that_starts_before_a_send_is_late_by_only_one_pause(name, check_lease):
    assert check_lease(BEFORE_THE_SEND[name], ms=90).proved
    assert check_lease(BEFORE_THE_SEND[name], ms=95).violated == ["owner"]


TWO_TIMERS = """
import asyncio

class Node(q.Protocol, n=1, f=0):
    clocks, order = q.Clocks(drift=0, pause={pause}), ""

    async def on_input(self):
        for name, seconds in zip("ab", {delays}):
            asyncio.get_running_loop().call_later(seconds, self.note, name)

    def note(self, name):
        self.order += name

    def invariant_shorter_first(self):
        return not self.order.startswith({longer!r})
"""


@pytest.mark.parametrize(
    ("pause", "delays", "longer", "is_proved"),
    [(8, (0.1, 0.095), "a", False), (0, (0.1, 0.095), "a", True), (8, (0.095, 0.1), "b", True)],
)
def test_a_pause_between_two_timers_can_only_delay_the_second(
    pause, delays, longer, is_proved, write
):
    verdict = q.check(load(str(write(TWO_TIMERS.format(**locals()))), "Node"))
    assert verdict.proved if is_proved else verdict.violated == ["shorter-first"], verdict


def test_a_cascade_of_several_steps_repeats_itself_with_a_timer_of_the_class(write):
    source = """
        import asyncio

        class Node(q.Protocol, n=1, f=0):
            clocks, stage = q.Clocks(drift=0, pause=8), 0

            async def on_input(self):
                for self.stage in range(1, 4):
                    self.set_timer("stage", ms=10)
                    await asyncio.sleep(0)
                await asyncio.sleep(1)
                self.stage = 4

            def on_timer(self, name): pass

            def invariant_early(self): return self.stage < 4
        """
    assert q.check(load(str(write(source)), "Node")).violated == ["early"]
