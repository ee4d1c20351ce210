"""Tests the simulated event loop of the Python kit, through the lines of an adapter."""

import asyncio
import contextlib
import io
import random
import sys
import time
import unittest
import unittest.mock

import quorate_node


class Member(quorate_node.AsyncNode):
    """It sends a random beat each second. A call waits half as long for any message."""

    NAME, LINKS, RESTARTS, CALLS = "beats 1.0", "lossy", False, ("wait", "fail")

    async def start(self, me, n, disk):
        self.inbox = asyncio.Queue()
        try:
            await asyncio.create_task(self.beat())
        finally:
            self.send(1, "farewell")

    async def beat(self):
        while True:
            await asyncio.sleep(1)
            self.send(0, (self.loop.time(), random.random()))

    def receive(self, sender, message):
        self.inbox.put_nowait(message)

    async def call(self, name, id):
        assert name == "wait"
        try:
            self.say(f"now got {(await asyncio.wait_for(self.inbox.get(), 0.5))[0]}")
        except asyncio.TimeoutError:
            self.say(f"now late {self.loop.time()}")

    def describe(self):
        pass


class MemberWithClock(Member):
    CLOCK = True


def answers(*events, cls=Member):
    """Returns the answers to these events at p0, each as its lines without the disk."""
    sys.stdin, output = io.StringIO("\n".join(["!use 0", *events, ""])), io.StringIO()
    # The kit replaces the clocks of the module `time`.
    with contextlib.redirect_stdout(output), unittest.mock.patch.dict(vars(time)):
        quorate_node.serve(cls)
    return [it.splitlines() for it in output.getvalue().replace("disk None\n", "").split("\n.\n")]


class EventLoop(unittest.TestCase):
    def test_each_timer_is_said_and_time_passes_only_when_one_fires(self):
        story = ["boot 0 2 -", "call wait 1", "timer call/1", "timer beat/0"]
        boot, call, late, beat, _ = answers(*story)
        self.assertEqual(boot, ["timer beat/0 1000"])
        self.assertEqual(call, ["timer beat/0 1000", "timer call/1 500"])
        self.assertEqual(late, ["now late 0.5", "timer beat/0 500"])
        self.assertRegex(beat[0], r"^send 0 \[1.0, ")

    def test_a_cancelled_timer_is_gone_and_the_next_has_a_new_name(self):
        before = ["boot 0 2 -", "timer beat/0"]
        message = answers(*before)[1][0].removeprefix("send ")
        got, again = answers(*before, "call wait 1", f"recv {message}", "call wait 2")[3:5]
        self.assertEqual(got, ["now got 1.0", "timer beat/1 1000"])
        self.assertEqual(again, ["timer beat/1 1000", "timer call/3 500"])

    def test_a_new_node_repeats_the_random_numbers_and_the_old_one_is_silent(self):
        story = ["boot 0 2 -", "timer beat/0", "timer beat/1"]
        all = answers(*story, *story)
        self.assertEqual(all[:3], all[3:6])
        self.assertNotEqual(all[1][0].split()[-1], all[2][0].split()[-1])

    def test_two_members_draw_different_random_numbers(self):
        all = answers("boot 0 2 -", "timer beat/0", "!use 1", "boot 1 2 -", "timer beat/0")
        self.assertNotEqual(all[1][0], all[3][0])

    def test_with_a_clock_time_also_passes_between_timers(self):
        story = ["!clock 5", "!boot 0 2 -", "!clock 300.25", "call wait 1", "!clock 900"]
        call, late, _ = answers(*story, "timer call/1", cls=MemberWithClock)
        self.assertEqual(call, ["timer beat/0 at 1005.000", "timer call/1 at 800.250"])
        self.assertEqual(late, ["now late 0.9", "timer beat/0 at 1005.000"])

    def test_an_exception_in_a_task_is_a_panic(self):
        self.assertRegex(answers("boot 0 2 -", "call fail 1")[1][0], "^panic .*AssertionError")


unittest.main()
