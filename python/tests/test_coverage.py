"""The lines of a verdict are true of the runs of its proof, however the class is written."""

import textwrap

import pytest

import quorate as q
from quorate._check.loading import load

BASE = """
class Base(q.Protocol):
    problem, faults, links = None, "none", "reliable"
    def start(self): self.step = 0
    def on_input(self): self.send(1 - self.me, "request")
    def on_message(self, sender, message): self.step = 1
    def invariant_small(self): return self.step < 9
"""


@pytest.fixture
def check(write):
    """Checks the class `Tested` of a source. Returns the verdict and the lines marked as idle."""

    def check(source, **options):
        file = write(BASE + textwrap.dedent(source))
        lines = enumerate(file.read_text().splitlines(), 1)
        idle = [number for number, line in lines if line.endswith("# idle")]
        return q.check(load(str(file), "Tested"), **{"n": 2, **options}), idle

    return check


IDLE_LINES = {
    "behind a decorator": """
        def traced(handler):
            return lambda self, sender, message: handler(self, sender, message)
        class Tested(Base):
            @traced
            def on_message(self, sender, message):
                self.step = 1
                if message == "refusal":
                    self.step = 9  # idle
        """,
    "in a table of handlers": """
        def on_request(process):
            process.step = 1
            if process.step == 2:
                process.step = 9  # idle
        HANDLERS = {"request": on_request}
        class Tested(Base):
            def on_message(self, sender, message): HANDLERS[message](self)
        """,
    "in a nested function": """
        class Tested(Base):
            def on_message(self, sender, message):
                def handle():
                    self.step = 1
                    if message == "refusal":
                        self.step = 9  # idle
                handle()
        """,
    "that guards against stale messages": """
        class Tested(Base):
            def on_message(self, sender, message):
                if self.step > 1:
                    return  # idle
                for step in (0, 1):
                    if step == 0: continue
                    self.step = step
                    if step == 1: break
        """,
    "that leaves a loop": """
        class Tested(Base):
            def on_message(self, sender, message):
                for step in (0, 1):
                    if step == 2:
                        break  # idle
                    self.step = step
        """,
    "that only worse links would run": """
        class Tested(Base):
            links = "tcp"
            def on_message(self, sender, message):
                if self.step == 1:
                    self.step = 2  # idle
                self.step = max(self.step, 1)
            def eventually_always_small(self): return self.step < 9
            invariant_small = None
        """,
}


@pytest.mark.parametrize("source", IDLE_LINES.values(), ids=IDLE_LINES)
def test_a_line_is_named(source, check):
    verdict, (line,) = check(source)
    assert verdict.proved and verdict.never_ran == [f"line {line} of protocol.py"], verdict


TIMERS = """
    class Tested(Base):
        timing = "{timing}"
        def on_input(self):
            self.set_timer("short", ms=10)
            self.set_timer("long", ms=100)
        def on_timer(self, name):
            if name == "short":
                self.step = 1
                self.cancel_timer("long")
            else:
                self.step = 9  # idle
        on_message = None
    """


@pytest.mark.parametrize("timing", ["asynchronous", "synchronous"])
def test_a_timer_that_its_duration_keeps_from_firing_is_named(timing, check):
    verdict, (line,) = check(TIMERS.format(timing=timing), n=1)
    assert verdict.never_ran == [f"line {line} of protocol.py", "the timer long"], verdict
    assert "clocks are exact" in verdict.assumes


def test_a_line_beyond_the_bounds_is_named(check):
    source = """
        class Tested(Base):
            def on_input(self): self.set_timer("retry", ms=10)
            def on_timer(self, name):
                if self.step == 1:
                    self.step = 9  # idle
                else:
                    self.step = 1
                    self.set_timer("retry", ms=10)
            on_message = None
        """
    verdict, (line,) = check(source, n=1, max_timeouts=1)
    assert verdict.proved and verdict.never_ran == [f"line {line} of protocol.py"], verdict


def test_a_proof_says_that_a_watchdog_may_hide_a_deadlock(check):
    source = """
        class Tested(Base):
            timing = "synchronous"
            def on_input(self):
                self.step = self.any_of([0, 1])
                if self.step: self.on_timer("tick")
            def on_timer(self, name):
                if name == "tick":
                    self.set_timer("tick", ms=10)
                    self.set_timer("watchdog", ms=100)
                else:
                    self.step = 0
            def is_final(self): return self.step == 0
        """
    verdict, _ = check(source, n=1)
    assert any("no deadlock hides" in it for it in verdict.assumes), verdict
    assert "the timer watchdog" in verdict.never_ran


def test_a_condition_that_only_worse_links_make_true_is_not_tested(check):
    source = """
        class Tested(Base):
            links, invariant_small = "tcp", None
            def on_message(self, sender, message): self.step = min(self.step + 1, 2)
            def leads_to_repaired(self): return self.step == 2, self.step == 2
        """
    assert check(source)[0].requirements["repaired"] == "not-tested"


FLAG = """
    class Tested(Base):
        def start(self): self.seen, self.flag = False, {first}
        def report(self): {report}
        def on_message(self, sender, message):
            if self.seen: self.report()
            self.seen = True
        def invariant_small(self, processes, outputs): return {condition}
    """


@pytest.mark.parametrize(
    ("first", "report", "condition", "outcome"),
    [
        ("False", "self.flag = True", "not self.flag", "holds"),
        ("None", "self.flag = 'twice'", "self.flag is None", "holds"),
        ("'good'", "self.flag = 'bad'", "self.flag != 'bad'", "holds"),
        ("[]", "self.flag.append(1)", "not self.flag", "holds"),
        ("0", "self.output('twice')", "not outputs", "holds"),
        ("False", "self.flag = True", "sum(p.flag for p in processes) <= 1", "not-tested"),
        ("None", "self.flag = 0", "len({p.flag for p in processes} - {None}) < 2", "not-tested"),
        ("0", "self.flag += 1", "self.flag <= 1", "not-tested"),
        ("[]", "self.flag.append(1)", "len(self.flag) <= 1", "not-tested"),
        ("0", "self.output(self.me)", "len(outputs) <= 1", "not-tested"),
    ],
)
def test_only_a_flag_for_errors_may_stay_unchanged(first, report, condition, outcome, check):
    verdict, _ = check(FLAG.format(first=first, report=report, condition=condition))
    assert verdict.requirements["small"] == outcome, verdict


def test_a_flag_may_be_computed_after_a_restart(check):
    source = """
        class Tested(Base):
            faults = "crash"
            one, other = q.durable(0), q.durable(0)
            def start(self): self.is_torn = self.one != self.other
            def on_input(self): self.one = self.other = 1
            def invariant_small(self): return not self.is_torn
        """
    assert check(source)[0].proved


def test_an_invariant_that_cannot_fail_is_refused(check):
    with pytest.raises(q.ProtocolError, match="neither return nor assert"):
        check("class Tested(Base):\n    def invariant_small(self): self.step < 1")


def test_a_choice_after_a_timeout_makes_a_proof_probabilistic(check):
    source = """
        class Tested(Base):
            def on_input(self): self.set_timer("retry", ms=5)
            def on_timer(self, name):
                self.step = self.choose([0, 1])
                if not self.step: self.set_timer("retry", ms=5)
            def eventually_always_done(self): return self.step == 1
            invariant_small = None
        """
    assert repr(check(source, n=1)[0]).startswith("proved with probability 1")


def test_strong_fairness_is_named(check):
    source = """
        class Tested(Base):
            on_input = on_message = None
            def start(self): self.step, self.is_open = 0, False
            @q.action(fair=True)
            def flip(self): self.is_open = not self.is_open
            @q.action(fair="strong")
            def enter(self):
                if self.is_open: self.step = 1
            def eventually_always_done(self): return self.step == 1
        """
    verdict, _ = check(source, n=1)
    assert verdict.proved and any(it.startswith("strong fairness") for it in verdict.assumes)


def test_each_restart_that_is_asked_for_gets_its_crash(check):
    source = """
        class Tested(Base):
            faults, boots = "crash", q.durable(0)
            def start(self): self.boots += 1
            def invariant_small(self): return self.boots < 4
            on_input = on_message = None
        """
    assert check(source, max_restarts=3)[0].violated == ["small"]


@pytest.mark.full_size
def test_liveness_with_retries_and_restarts_is_proved_within_bounds(check):
    source = """
        class Tested(Base):
            faults, links, is_pending = "crash", "lossy", q.durable(False)
            def start(self): self.on_timer("retry")
            def on_input(self):
                self.is_pending = self.me == 0
                self.on_timer("retry")
            def on_timer(self, name):
                if self.is_pending:
                    self.send(1, "request")
                    self.set_timer("retry", ms=50)
            def on_message(self, sender, message):
                if message == "request": self.send(sender, "reply")
                else: self.is_pending = False
            def leads_to_sent(self): return self.is_pending, not self.is_pending
            invariant_small = None
        """
    verdict, _ = check(source, f=0)
    assert verdict.proved and verdict.within_bounds and "1 restart" in verdict.bounds, verdict


def test_a_class_needs_no_module(write):
    file = write(BASE)
    names = {}
    exec(compile(file.read_text(), file, "exec"), names)
    assert q.check(names["Base"], n=2).proved


@pytest.mark.full_size
def test_a_proof_in_which_nothing_is_decided_is_widened():
    class Patient(q.Protocol):
        """Its leader waits for two timeouts, which is more than a first proof has."""

        links, decision, waited = "lossy", q.durable(None), q.durable(0)
        promises = ("agreement",)

        def start(self):
            if self.me == 0:
                self.set_timer("wait", ms=10)

        def on_input(self, value):
            pass

        def on_timer(self, name):
            self.waited = min(self.waited + 1, 2)
            self.set_timer("wait", ms=10)
            if self.waited == 2:
                self.broadcast(0)

        def on_message(self, sender, message):
            if self.decision is None:
                self.decision = message
                self.decide(message)

    verdict = q.check(Patient)
    assert verdict.requirements["agreement"] == "holds" and verdict.proved, verdict
    assert not verdict.never_ran
