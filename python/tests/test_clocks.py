"""Classes that read their clock (decision 0081). Each threshold is the one of arithmetic."""

import datetime
import hashlib
import json
import logging
import math
import runpy
import warnings

import pytest
from conftest import ROOT, cases, quorate

import quorate as q
from quorate._check.loading import load

GALLERY = ROOT / "examples" / "designs"
EXACT = q.Clocks(drift=0, pause=0)


def check(cls, **bounds):
    return q.check(cls, clocks=q.Clocks(**bounds))


def refusal(cls, **options):
    with pytest.raises(q.ProtocolError) as caught:
        q.check(cls, **options)
    return caught.value


class Grantor(q.Service):
    granted = -math.inf

    def acquire(self):
        now = self.now()
        if now - self.granted <= 110:
            return False
        self.granted = now
        return True


class Holder(q.Protocol, n=2, f=0):
    """It trusts a lease of 110 ms for 90 ms from its request."""

    lease, links, clocks = q.role(Grantor), "reliable", EXACT
    holds = False

    async def on_input(self):
        asked = self.now()
        if await self.lease.acquire() and self.now() - asked < 90:
            self.holds = True
            await q.sleep(until=asked + 90)
            self.holds = False

    @staticmethod
    def invariant_one_holder(processes):
        assert sum(p.holds for p in processes) <= 1


class Shipped(Holder):
    class Lease(q.services.Lease):
        duration_ms = 110

    lease = q.role(Lease)


class Fenced(Holder):
    class Lease(q.services.FencedLease):
        duration_ms = 110

    lease = q.role(Lease)


@pytest.mark.parametrize("cls", [Holder, Shipped, Fenced])
def test_a_lease_is_proved_at_its_largest_drift_and_pause_and_refuted_just_above(cls):
    # 90 / (1 - drift) = 110 / (1 + drift) at 10%.
    assert check(cls, drift=0.1).proved
    assert check(cls, drift=0.100001).violated == ["one-holder"]
    # It can pause after it has found its lease valid, and again before its timer fires.
    assert check(cls, pause=10).proved
    assert check(cls, pause=10.001).violated == ["one-holder"]


def test_a_class_that_reads_its_clock_has_clocks_and_its_proof_names_what_it_needs():
    class Undeclared(Holder):
        clocks = None

    class Assuming(Undeclared):
        assumes = ["no-pauses", "no-drift"]

    verdict = q.check(Undeclared)
    assert verdict.outcome == "proved" and not verdict.proved
    assert "only if no process pauses" in str(verdict)
    assert q.check(Assuming).proved


def test_a_counterexample_has_clocks_and_is_replayed():
    verdict = q.check(Holder, clocks="pause=50ms")
    header, *events = map(json.loads, verdict.trace.splitlines())
    assert header["time"]["clocks"] and any("clock" in event for event in events)
    assert q.replay(Holder, verdict).violated == ["one-holder"]


def test_random_runs_keep_to_the_bounds():
    assert q.sweep(Holder, runs=100, clocks="drift=10%").outcome == "no-violation"


def test_clocks_of_the_question_let_no_time_pass_before_a_task_goes_on():
    class Prompt(q.Protocol, n=1, f=0):
        has_begun = False

        def on_input(self):
            self.set_timer("late", ms=1)
            q.spawn(self.begin())

        async def begin(self):
            self.has_begun = True

        def on_timer(self, name):
            assert self.has_begun

    assert q.check(Prompt).violated
    assert q.check(Prompt, clocks=EXACT).proved


class Stamper(q.Protocol, n=1, f=0):
    """It reads its clock twice, 10 ms apart, and then runs `use`."""

    clocks = EXACT

    async def on_input(self):
        first = self.now()
        await q.sleep(10)
        self.use(first, self.now())

    def use(self, first, second):
        raise NotImplementedError


def test_instants_and_elapsed_times_compute_like_numbers():
    class Computing(Stamper):
        def use(self, first, second):
            elapsed, period = second - first, datetime.timedelta(milliseconds=10)
            assert first < second and first <= second and second > first and first != second
            assert first + 10 == second == 10 + first and second - 10.0 >= first
            assert first + period == second and elapsed == period
            assert elapsed == 10 and 9.999 < elapsed < 10.001 and elapsed <= 10 <= elapsed
            assert 30 - elapsed - 5 == 15 and elapsed + 1 == 11 and -elapsed == -10
            assert abs(first - second) == 10 and elapsed and not elapsed - 10
            assert min(second, first) == first and max(first + 11, second) == first + 11
            assert first and 0 < first < math.inf and first > -math.inf and first != 0
            assert first - -math.inf > 5 and 0 - first < 0 and elapsed < math.inf

    assert q.check(Computing).proved
    assert q.sweep(Computing, runs=3).outcome == "no-violation"


def test_sets_and_dicts_hold_instants_by_their_times():
    class Keeping(Stamper):
        def use(self, first, second):
            self.seen, self.names = {first, second, first + 10}, {first: "a", second: "b"}
            self.elapsed, self.first = second - first, first
            self.set_timer("later", ms=1)

        def on_timer(self, name):
            assert len(self.seen) == 2 and self.first + 10 in self.seen
            assert self.first + 5 not in self.seen and self.elapsed == 10
            assert self.names[self.first + 10] == "b" and max(self.seen) == self.first + 10
            # Each order of the set asks its questions in another order.
            recent = {stamp for stamp in self.seen if stamp > self.first + 5}
            assert recent == {self.first + 10}
            self.output(self.first)

    class Reaching(Keeping):
        @staticmethod
        def invariant_silent(outputs):
            return not outputs

    assert q.check(Keeping).proved
    assert q.check(Reaching).violated == ["silent"]


def test_no_code_runs_on_a_time_that_no_run_has():
    class Guarded(Stamper):
        def use(self, first, second):
            try:
                if second < first or self.now() != second:
                    float(first)
            except BaseException:
                self.fate = "caught"
            else:
                self.fate = "passed"

        def invariant_uncaught(self):
            return getattr(self, "fate", None) != "caught"

    verdict = q.check(Guarded)
    assert verdict.proved and "uncovered" in str(verdict)


def test_a_loop_of_retries_may_catch_every_exception():
    class Retrying(q.Protocol, n=1, f=0):
        clocks = EXACT

        async def on_input(self):
            start = self.now()
            while True:
                try:
                    await q.sleep(until=max(self.now(), start + 5))
                    break
                except BaseException:
                    pass
            assert self.now() - start == 5

    assert q.check(Retrying).proved


def test_a_timeout_and_a_timer_take_a_deadline():
    class Waiting(q.Protocol, n=1, f=0):
        clocks, fired = EXACT, ()

        async def wait(self):
            await q.until(lambda: "never" in self.fired)

        async def on_input(self):
            start = self.now()
            for name, at in ("never", math.inf), ("soon", start + 5), ("past", start - 5), (0, 0):
                self.set_timer(name, at=at)
            try:
                await q.timeout(self.wait(), at=self.now() + 20)
            except TimeoutError:
                assert self.now() - start == 20
                assert len(self.fired) == 3 and self.fired[-1] == "soon"

        def on_timer(self, name):
            self.fired += (name,)

    with warnings.catch_warnings(record=True) as caught:
        warnings.simplefilter("always")
        filters = list(warnings.filters)
        verdict = q.check(Waiting)
        assert warnings.filters == filters
    assert verdict.proved and not verdict.never_ran and not caught


def test_a_durable_instant_outlasts_a_restart():
    class Forgetful(Holder):
        lease = q.role(Grantor, restarts=True)

    class Remembering(Holder):
        class Durable(Grantor):
            granted = q.durable(-math.inf)

        lease = q.role(Durable)

    assert q.check(Forgetful, max_restarts=1).violated == ["one-holder"]
    assert q.check(Remembering, max_restarts=1).proved


def test_an_action_is_enabled_by_a_comparison():
    class Acting(q.Protocol, n=1, f=0):
        clocks, stamps, has_acted = EXACT, (), False

        async def on_input(self):
            first = self.now()
            await q.sleep()
            self.stamps = first, self.now()

        @q.action
        def act(self):
            if self.stamps and self.stamps[1] - self.stamps[0] > 50:
                self.has_acted = True

        def invariant_idle(self):
            return not self.has_acted

    assert q.check(Acting).violated == ["idle"]


def test_a_predicate_compares_the_stamps_of_two_clocks_within_their_skew():
    waiting = load(str(GALLERY / "commit_wait.py"), "Repaired")
    assert check(waiting, skew=8, resolution=0).proved
    assert check(waiting, skew=8.001, resolution=0).violated == ["stamps-ascend"]
    assert check(waiting, skew=7, resolution=1).proved
    assert check(waiting, skew=7.1, resolution=1).violated == ["stamps-ascend"]

    class Unbounded(waiting):
        clocks = EXACT

    with pytest.raises(q.QuestionError, match=r"commit_wait.py:\d+.*skew"):
        q.check(Unbounded)


def test_the_message_of_an_assertion_shows_the_times_of_the_run():
    class Showing(Stamper):
        def use(self, first, second):
            self.elapsed = second - first

        def invariant_brief(self):
            assert not hasattr(self, "elapsed") or self.elapsed < 5, f"it took {self.elapsed}"

    assert "it took 10ms" in str(q.check(Showing))


MISUSES = [
    ("float(now)", "has no number"),
    ("round(now)", "has no number"),
    ("now * 2", "has no number"),
    ("now % 2", "has no number"),
    ("now << 16", "has no number"),
    ("(now - now) / 2", "has no number"),
    ("now < 5", "cannot be compared with 5"),
    ("now == 5", "cannot be compared with 5"),
    ("now - now < now - now", "only with a number"),
    ("now + (now - now)", "Only a number"),
    ("now + now", "Only a number"),
    ("now + 1e9", "up to a day"),
    ("{now - now}", "cannot be in a set"),
    ("q.Instant()", "comes from self.now()"),
    ("self.set_timer('t', ms=now - now)", "at=..."),
    ("self.set_timer('t', at=5)", "A deadline is an instant"),
    ("self.set_timer(('t', now), ms=5)", "name of a timer"),
    ("await q.sleep(now - now)", "until=..."),
    ("await q.until(lambda: self.now() > now + 5)", "nothing would wake it"),
    ("while self.now() < now + 5: pass", "without end"),
    ("self.any_of({now, now + 1})", "sorted"),
    ("self.send(0, f'at {now}')", "the text of an instant"),
    ("self.invoke('write', now)", "cannot judge an instant"),
]

MISUSING = """
import datetime, time

class Register:
    def write(self, value): pass

class Misusing(q.Protocol, n=1, f=0):
    sequential = Register

    async def on_input(self):
        now = self.now()
        try:
            {}
        except Exception:
            pass
"""


@pytest.mark.parametrize(("statement", "advice"), MISUSES)
def test_a_misuse_is_refused_with_its_line_even_if_it_is_caught(statement, advice, write):
    error = refusal(load(str(write(MISUSING.format(statement))), "Misusing"))
    assert advice in error.message and statement in str(error)


@pytest.mark.parametrize("reading", ["time.monotonic()", "datetime.datetime.now()"])
def test_a_class_that_also_reads_pythons_clock_is_replayed(reading, write):
    cls = load(str(write(MISUSING.format(f"self.started = {reading}"))), "Misusing")
    verdict = q.sweep(cls, require="no-exception", runs=3)
    assert not verdict.violated and any("replayed" in clause for clause in verdict.assumes)


def test_a_token_that_is_made_from_the_text_of_an_instant_is_refused():
    """All instants have one text in a search, so two tokens were equal, and this was proved."""

    class Tokens(q.Protocol, n=1, f=0):
        async def on_input(self):
            first = hashlib.md5(f"{self.now()}".encode()).hexdigest()
            await q.sleep(10)
            assert first == hashlib.md5(f"{self.now()}".encode()).hexdigest()

    class Encoding(q.Protocol, n=1, f=0):
        def on_input(self):
            assert json.dumps({"at": self.now()})

    assert "text of an instant" in refusal(Tokens).message
    assert "json.dumps" in str(refusal(Encoding))


def test_a_local_variable_may_be_the_entry_of_an_instant_in_a_dict():
    """The key was looked up by the number of its variable, which had changed during the wait."""

    class Batches(q.Protocol, n=1, f=0):
        def start(self):
            self.batches = {}

        async def on_input(self):
            batch = self.batches.setdefault(self.now(), [])
            await q.sleep(10)
            batch.append(1)
            assert list(self.batches.values()) == [[1]]

    assert check(Batches, drift=0, pause=0).outcome == "proved"


def test_what_a_predicate_cannot_do_is_refused():
    class Reading(Holder):
        def invariant_in_time(self):
            return self.now() > 0

    class Printing(Holder):
        @staticmethod
        def invariant_text(lease):
            return str(lease.granted) != "never"

    assert "Keep a flag" in refusal(Reading).message
    assert "text of an instant" in refusal(Printing).message


def test_a_reading_after_a_send_is_refused_if_a_pause_could_come_between():
    class Late(q.Protocol, n=2, f=0):
        def on_input(self):
            self.send(self.others[0], "hello")
            assert self.now()

        def on_message(self, sender, message):
            pass

    assert check(Late, drift=0, pause=0).outcome == "proved"
    with pytest.raises(q.QuestionError, match="sends a message and then"):
        check(Late, pause=1)


def test_a_declaration_without_effect_is_refused():
    class InRole(Holder):
        class Lease(Grantor):
            clocks = q.Clocks(pause=5)

        lease = q.role(Lease)

    class Misnamed(Holder):
        clock = q.Clocks(pause=5)

    class AsText(Holder):
        clocks = "pause=5ms"

    class Bare(Holder):
        drift = 0.01

    class Indirect(q.Protocol, n=1, f=0):
        def on_input(self):
            assert q.Protocol.now(self)

    class InRounds(q.Rounds):
        def rounds(self):
            return 1

        def start(self, value):
            self.began = self.now()

        def send(self, round):
            return None

        def receive(self, round, inbox):
            self.decide(0)

    assert "no effect in a role" in refusal(InRole).message
    assert "Call it clocks" in refusal(Misnamed).message
    assert "q.Clocks(" in refusal(AsText).message
    assert "q.Clocks(drift=0.01)" in refusal(Bare).message
    assert "clocks = q.Clocks()" in refusal(Indirect).message
    assert "has no clock" in refusal(InRounds, n=2, f=0).message


def test_a_class_may_have_a_now_and_clocks_of_its_own():
    class Logical(q.Protocol, n=1, f=0):
        clocks = (0, 0)

        def start(self):
            self.now = 0

        def on_input(self):
            self.now += 1 + self.clocks[0]

        def invariant_small(self):
            return self.now < 2

    verdict = q.check(Logical)
    assert verdict.proved and "drift" not in str(verdict)


@pytest.mark.parametrize(
    "bounds", [{"drift": 0.6}, {"drift": 1e-7}, {"drift": "1%"}, {"pause": -1}, {"skew": "all"}]
)
def test_a_bound_that_the_model_cannot_have_is_refused(bounds):
    with pytest.raises(q.QuestionError, match="cannot be"):
        q.Clocks(**bounds)


def test_bounds_are_written_as_the_command_takes_them():
    clocks = q.Clocks(drift=0.000123, pause=math.inf, skew=datetime.timedelta(seconds=1))
    assert str(clocks) == "drift=0.0123%,pause=any,skew=1000ms"
    done = quorate("check", GALLERY / "lease_read.py:Repaired", "--clocks", "drift=6%", "-q")
    assert done.stdout.startswith("violated: reads-are-fresh")


#: The designs of the gallery that have clocks, each with the requirement that its flaw violates.
DESIGNS = {
    "commit_wait": "stamps-ascend",
    "lease_read": "reads-are-fresh",
    "redlock_pause": "no-lost-update",
    "renew_deadline": "one-leader",
}


@pytest.mark.parametrize("name", cases(DESIGNS, slow=["redlock_pause", "renew_deadline"]))
def test_a_design_of_the_gallery_is_refuted_and_its_repair_is_proved(name):
    repaired = load(str(GALLERY / f"{name}.py"), "Repaired")
    assert q.check(repaired.__base__).violated == [DESIGNS[name]]
    verdict = q.check(repaired)
    assert verdict.proved and not verdict.sampled and not verdict.within_bounds, verdict
    assert "not-tested" not in verdict.requirements.values()


@pytest.mark.full_size
def test_a_bisection_finds_the_longest_safe_pause():
    # The client pauses after its reading, its write takes 10 ms, and the storage pauses.
    assert runpy.run_path(str(GALLERY / "redlock_pause.py"))["longest_safe_pause"]() == 10


@pytest.mark.full_size
def test_the_election_as_written_needs_bounded_delays_and_good_clocks():
    elector = load(str(ROOT / "python" / "tests" / "cases" / "leader_election_as_written.py"), None)
    # 10 + 120 / (1 - drift) = 150 / (1 + drift) between 7.4% and 7.5%.
    assert q.check(elector, f=0, clocks="drift=7.4%,pause=0").proved
    for options in (
        {"clocks": "drift=7.5%,pause=0"},
        {"clocks": "drift=0,pause=any"},
        {"clocks": EXACT, "timing": "asynchronous"},
    ):
        assert q.check(elector, f=0, **options).violated == ["one-leader"], options


def test_an_instant_may_be_printed_and_logged():
    class Talking(q.Protocol, n=1, f=0):
        def on_input(self):
            print(f"it is {self.now()}")
            logging.getLogger("talking").debug(f"it is {self.now()}")
            assert self.now()

    assert check(Talking, drift=0, pause=0).outcome == "proved"


class Register:
    value = 0

    def read(self):
        return self.value

    def write(self, value):
        self.value = value


class Owner(q.Service):
    """Grants one lease for reads, and writes once that has expired."""

    def grant(self):
        self.set_timer("expiry", ms=100)
        return 0

    def on_timer(self, name):
        self.invoke("write", 1)
        self.respond()


class Reader(q.Protocol, n=1, f=0):
    owner, links, sequential = q.role(Owner), "reliable", Register

    async def on_input(self):
        until = self.now() + 100
        value = await self.owner.grant()
        await self.read(value, until)

    async def read(self, value, until):
        self.invoke("read")
        if self.now() < until:
            self.respond(value)
        else:
            self.fail()


def test_a_reading_never_precedes_the_invocation_before_it():
    """The invocation was moved to the end of its step, behind a pause, and refuted this read."""

    class Split(Reader):
        async def read(self, value, until):
            self.invoke("read")
            await q.sleep(1)
            if self.now() < until:
                self.respond(value)
            else:
                self.fail()

    class Early(Reader):
        async def read(self, value, until):
            if self.now() < until:
                self.invoke("read")
                self.respond(value)

    with pytest.raises(q.QuestionError, match="in a later step"):
        check(Reader, drift=0, pause=20)
    assert check(Split, drift=0, pause="any").proved
    assert check(Early, drift=0, pause=20).violated == ["linearizability"]


def test_liveness_that_no_run_has_judged_is_not_clean():
    """Every random run was cut off, and the verdict was no-violation."""

    class Never(q.Protocol, n=1, f=0):
        is_done = False

        def start(self):
            self.on_timer("poll")

        def on_timer(self, name):
            self.polled = self.now()
            self.set_timer("poll", ms=10)

        def eventually_always_done(self):
            return self.is_done

    assert check(Never, drift=0, pause=0).outcome in ("inconclusive", "violated")
