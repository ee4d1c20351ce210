"""What real clocks and processes do, and a model of time could leave out without saying so."""

import datetime
import json

import pytest

import quorate as q


def needs(cls, **options):
    """Returns the names of the assumptions without which a proof fails."""
    verdict = q.check(cls, **options)
    assert verdict.outcome == "proved", verdict
    return [each["name"] for each in verdict.assumptions if each["needed"]]


def replayed_violation(cls, **options):
    verdict = q.check(cls, **options)
    assert verdict.violated and q.replay(cls, verdict).violated == verdict.violated, verdict
    return verdict


class Grantor(q.Service):
    owner = None

    def on_message(self, sender, message):
        if self.owner is None:
            self.owner = sender
            self.set_timer("expire", ms=100)
            self.send(sender, "granted")

    def on_timer(self, name):
        self.owner = None


class TimerLast(q.Protocol, n=2, f=0):
    """It asks for a lease of 100 ms, and trusts that for 90 ms."""

    links, clocks, server = "reliable", q.Clocks(drift=0), q.role(Grantor)
    is_waiting = holds = False

    def on_input(self):
        self.is_waiting = True
        self.send(self.server, "acquire")
        self.set_timer("over", ms=90)

    def on_message(self, sender, message):
        self.holds = self.is_waiting

    def on_timer(self, name):
        self.is_waiting = self.holds = False

    @staticmethod
    def invariant_one_holder(processes):
        assert sum(p.holds for p in processes) <= 1


class SleepLast(TimerLast):
    async def on_input(self):
        self.is_waiting = True
        self.send(self.server, "acquire")
        await q.sleep(90)
        self.is_waiting = self.holds = False


class RandomTimerLast(TimerLast):
    def on_input(self):
        self.is_waiting = True
        self.send(self.server, "acquire")
        self.set_timer_between("over", 89, 90)


class TimerFirst(TimerLast):
    def on_input(self):
        self.is_waiting = True
        self.set_timer("over", ms=90)
        self.send(self.server, "acquire")


@pytest.mark.parametrize(
    ("cls", "longest"), [(TimerLast, 5), (SleepLast, 5), (RandomTimerLast, 5), (TimerFirst, 10)]
)
def test_a_process_can_pause_between_a_message_and_its_timer(cls, longest):
    assert q.check(cls, clocks=q.Clocks(pause=longest)).proved
    verdict = replayed_violation(cls, clocks=q.Clocks(pause=longest + 0.01))
    assert verdict.violated == ["one-holder"]


def test_a_process_can_pause_between_two_timers():
    class Pair(q.Protocol, n=1, f=0):
        clocks = q.Clocks(drift=0)
        has_outer_fired = False

        def on_input(self):
            self.set_timer("outer", ms=100)
            self.set_timer("inner", ms=90)

        def on_timer(self, name):
            assert not self.has_outer_fired
            self.has_outer_fired = name == "outer"

    assert q.check(Pair, clocks=q.Clocks(pause=4.99)).proved
    replayed_violation(Pair, clocks=q.Clocks(pause=5.01))


class Table(q.Service):
    value, stamp = None, 0

    def write(self, value, stamp):
        if stamp > self.stamp:
            self.value, self.stamp = value, stamp
        return self.value


class LastWriterWins(q.Protocol, n=1, f=0):
    table = q.role(Table)

    async def on_input(self):
        await self.table.write(None, self.now())
        assert await self.table.write("row", self.now()) == "row"


def test_a_proof_says_if_it_needs_readings_that_never_coincide():
    class Patient(LastWriterWins):
        async def on_input(self):
            await self.table.write(None, self.now())
            await q.sleep(2)
            assert await self.table.write("row", self.now()) == "row"

    class Assuming(LastWriterWins):
        assumes = ["distinct-readings"]

    assert needs(LastWriterWins) == ["distinct-readings"]
    replayed_violation(LastWriterWins, clocks=q.Clocks(resolution=0.01))
    assert q.check(Assuming).proved
    assert q.check(Patient).proved
    replayed_violation(Patient, clocks=q.Clocks(resolution=4))


class Ids(q.Protocol, n=1, f=0, restarts=True):
    """An id is a reading of the clock. The time is saved every 3 s."""

    clocks = q.Clocks(drift=0, pause=0)
    saved, newest = q.durable(0), q.durable(0)
    margin = 0

    async def start(self):
        self.is_ready = False
        if self.saved:
            await q.sleep(until=self.saved + self.margin)
        while True:
            self.saved, self.is_ready = self.now(), True
            await q.sleep(3000)

    @q.action
    def next_id(self):
        if self.is_ready:
            assert self.now() >= self.newest
            self.newest = self.now()


def test_a_proof_says_if_it_needs_a_clock_that_no_restart_sets_back():
    class Careful(Ids):
        margin = 3000

    assert needs(Ids) == ["no-clock-jumps"]
    assert "set back" in str(replayed_violation(Ids, clocks=q.Clocks(jump=1)))
    assert q.check(Careful).proved


class Failover(q.Protocol, n=2, f=0):
    timing, clocks = "synchronous", q.Clocks(drift=0, pause=0)

    def start(self):
        self.is_primary = self.me == 0
        self.set_timer("tick", ms=40 if self.is_primary else 100)

    def on_message(self, sender, message):
        if not self.is_primary:
            self.set_timer("tick", ms=100)

    def on_timer(self, name):
        self.is_primary = True
        for other in self.others:
            self.send(other, "heartbeat")
        self.set_timer("tick", ms=40)

    @staticmethod
    def invariant_one_primary(processes):
        assert sum(p.is_primary for p in processes) <= 1


def test_a_proof_says_if_it_needs_processes_that_boot_together():
    assert needs(Failover) == ["boot-together"]

    # The first heartbeat leaves after 40 ms, and takes up to 10.
    assert q.check(Failover, clocks=q.Clocks(boots=49.99)).proved
    verdict = replayed_violation(Failover, clocks=q.Clocks(boots=50.01))
    events = map(json.loads, verdict.trace.splitlines()[1:])
    assert any(event.get("event") == "boot" for event in events)


class Pinged(q.Service):
    def ping(self):
        pass


class Pinger(q.Protocol, n=1, f=0):
    timing, server, assumes = "synchronous", q.role(Pinged), ["no-pauses", "no-drift"]

    async def on_input(self):
        try:
            await q.timeout(self.server.ping(), ms=100)
        except TimeoutError:
            raise AssertionError("it has timed out") from None


@pytest.mark.parametrize("bounds", [None, q.Clocks()])
def test_a_class_declares_its_bound_on_delays(bounds):
    class Slow(Pinger):
        clocks, delay = bounds, 500

    class Quick(Pinger):
        clocks, delay = bounds, datetime.timedelta(milliseconds=49)

    replayed_violation(Slow)
    assert q.check(Slow, delay="49ms").proved
    verdict = q.check(Quick)
    assert verdict.proved and "49 ms" in str(verdict)


def test_an_attribute_that_looks_like_the_bound_on_delays_is_never_ignored():
    class Renamed(Pinger):
        max_delay = 500

    class Latency(Pinger):
        LATENCY_MS = 500

    class Text(Pinger):
        delay = "soon"

    class Untimely(q.Protocol, n=1, f=0):
        delay = 500

        def on_input(self):
            assert self.me == 0

    class InRole(Pinger):
        class Server(Pinged):
            delay = 500

        server = q.role(Server)

    for cls in Renamed, Latency, Text, Untimely, InRole:
        with pytest.raises(q.ProtocolError, match=r"(?i)delay"):
            q.check(cls)


def test_a_delay_that_handlers_assign_is_an_ordinary_attribute():
    class Backoff(Pinger):
        delay = 500

        async def on_input(self):
            self.delay *= 2
            await Pinger.on_input(self)

    assert q.check(Backoff).proved


def test_a_delay_that_cannot_be_the_declaration_gives_no_proof_for_the_usual_bound():
    class Varied(Pinger):
        delay = q.parameter(500)

        def invariant_positive(self):
            return self.delay > 0

    class Untimed(q.Protocol, n=1, f=0):
        server, assumes, delay = q.role(Pinged), ["no-pauses"], 50

        async def on_input(self):
            assert await q.timeout(self.server.ping(), ms=self.delay) is None

    with pytest.raises(q.ProtocolError, match="cannot be a parameter"):
        q.check(Varied)
    with pytest.raises(q.ProtocolError, match="only beside a timing"):
        q.check(Untimed, timing="synchronous")
    assert q.check(Untimed, timing="synchronous", delay="20ms").proved


def test_a_proof_names_the_resolution_with_which_it_was_tried():
    class Stamping(q.Protocol, n=1, f=0):
        async def on_input(self):
            before = self.now()
            await q.sleep(2)
            assert before < self.now()

    assert "no clock is coarser than 1 ms" in q.check(Stamping).assumes
    assert q.check(Stamping, clocks=q.Clocks(resolution=16)).violated
