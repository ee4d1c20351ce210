"""What a design declares takes effect or is refused, and nothing hidden ends in "proved"."""

import re
import shlex
import sys
import textwrap

import pytest
from conftest import ROOT, quorate

import quorate as q
from quorate._check.loading import load

CASES = ROOT / "python" / "tests" / "cases"

#: The arguments of `check`, its exit code, and a pattern for what it prints. Each of these once got
#: a wrong answer, or is the repair of one that did.
ANSWERS = [
    ("binding/down_service.py:Failover", 3, r"down_service.py:30: .* reads primary.value"),
    ("binding/down_service.py:WithoutParameter", 10, r"^violated: read-your-write"),
    (
        "binding/hidden_rules.py:CheckThenPay --max-restarts 1",
        20,
        r"^proved only if an unfinished request is not",
    ),
    (
        "binding/hidden_rules.py:UnfencedLease --expect holds",
        20,
        r"^proved only if no process pauses",
    ),
    ("binding/hidden_rules.py:NeverAcks", 20, r"^not-tested.*self.acked is never true"),
    ("binding/ignored.py:RestartsAsAttribute", 3, r"ignored.py:6: Volatile.restarts has no effect"),
    ("binding/ignored.py:Misspelt", 3, r"ignored.py:19: .* Did you mean links\?"),
    (
        "binding/ignored.py:LinksOfARole",
        3,
        r"ignored.py:28: Unordered.fifo has no effect in a role",
    ),
    ("binding/ignored.py:NoSuchMethod", 3, r"ignored.py:45: KeyValueStore has no method set"),
    ("binding/ignored.py:BugInAService", 10, r"^violated: no-exception.*FrozenInstanceError"),
    ("right_designs.py:WakesLate", 0, r"^proved: done"),
    ("right_designs.py:CallerInACondition", 20, r"^proved.* done"),
    ("right_designs.py:CatchesBaseException", 0, r"^proved: done"),
    ("right_designs.py:Poller", 0, r"^proved: seen"),
    ("services/counter_retry.py:Worker", 10, r"^violated: at-most-once"),
    ("services/counter_retry.py:Worker --links tcp", 10, r"^violated .*: at-most-once"),
    ("services/clean_up_after_conflict.py:Writer", 10, r"^violated: readable"),
    ("services/clean_up_after_conflict.py:Writer --links tcp", 10, r"^violated .*: readable"),
    ("services/clean_up_after_conflict.py:Repaired --expect holds", 0, r"^proved: readable"),
    ("services/lock_refused_to_its_holder.py:Client", 12, r"^violated: free"),
    ("services/watermark_consumer.py:Consumer", 10, r"^violated: nothing-skipped"),
    ("services/watermark_consumer.py:Consumer --links tcp", 10, r"^violated .*: nothing-skipped"),
]


@pytest.mark.parametrize(
    ("arguments", "code", "pattern"), ANSWERS, ids=[answer[0] for answer in ANSWERS]
)
def test_a_case_gets_its_right_answer(arguments, code, pattern):
    done = quorate("check", *shlex.split(arguments), cwd=CASES)
    assert re.search(pattern, " ".join((done.stdout + done.stderr).split())), done
    assert done.returncode == code


DESIGN = """
    class Store(q.services.Lease):
        {service}
    class Client(q.Protocol, n=1, f=0):
        store, is_done = q.role(Store), False
        {design}
        async def on_input(self):
            try:
                {handler}
                await self.store.release()
            except Exception:
                pass
            self.is_done = True
        def eventually_always_done(self): return self.is_done
    """


def design(write, **lines):
    parts = {"service": "pass", "design": "pass", "handler": "pass", **lines}
    return write(DESIGN.format(**parts))


@pytest.mark.parametrize(
    ("where", "line", "words"),
    [
        ("design", "timming = 'synchronous'", "Did you mean timing?"),
        ("design", "FIFO = True", "Did you mean fifo?"),
        ("design", "channel = 'lossy'", "Did you mean links?"),
        ("design", "restart = True", "Did you mean restarts?"),
        ("design", "assume = ('no-pauses',)", "Did you mean assumes?"),
        ("design", "restarts = True", "in the class statement"),
        ("design", "f = 1", "in the class statement"),
        ("design", "max_crashes = 2", "--max-crashes"),
        ("design", "links = 'losy'", "cannot be 'losy'"),
        ("design", "assumes = ['ordered-delivery']", "cannot have 'ordered-delivery'"),
        ("service", "timing = 'synchronous'", "no effect in a role"),
        ("service", "optional_requests = True", "no effect in a role"),
        ("service", "assumes = ['no-pauses']", "write it in the checked class"),
        ("service", "n = 3", "in the class statement"),
        ("service", "duration = 500", "Did you mean duration_ms?"),
        ("service", "fault = 'crash'", "Did you mean faults?"),
        ("handler", "self.links = 'lossy'", "in a handler has no effect"),
        ("handler", "await self.store.aquire()", "Did you mean acquire?"),
        ("handler", "await self.store.acquire(1)", "does not fit the parameters"),
        ("handler", "await self.stor.acquire()", "hides this AttributeError"),
        ("handler", "await self.helper()", "hides this AttributeError"),
        ("handler", "await helper()", "hides this NameError"),
    ],
)
def test_what_would_have_no_effect_is_refused_with_its_line(write, where, line, words):
    file = design(write, **{where: line})
    with pytest.raises(q.ProtocolError, match=re.escape(words)) as refusal:
        q.check(load(str(file), "Client"))
    assert file.read_text().splitlines()[refusal.value.lineno - 1].strip() == line


@pytest.mark.parametrize(
    "lines",
    [
        {"service": "links = 'reliable'"},
        {"design": "LINKS = 'reliable'; links = LINKS"},
        {"design": "link, restarts = 0, 0", "handler": "self.link += self.restarts"},
        {"handler": "hasattr(self.store, 'renew')"},
    ],
    ids=str,
)
def test_what_only_looks_like_a_mistake_is_accepted(write, lines):
    assert q.check(load(str(design(write, **lines)), "Client"), n=1).proved


def test_a_declaration_about_the_network_is_refused_in_rounds():
    flood_set = load(str(ROOT / "python/assignments/flood-set/right/sets.py"), None)
    with pytest.raises(q.ProtocolError, match="no effect in rounds"):
        q.check(type("Lossy", (flood_set,), {"links": "lossy", "__module__": __name__}))


def test_an_exception_that_is_no_exception_is_a_violation_and_no_internal_error(write):
    file = design(write, handler="raise GeneratorExit")
    assert q.check(load(str(file), "Client")).violated[-1:] == ["no-exception"]


class Primary(q.Service):
    stored, cached = q.durable(False), False

    def write(self):
        self.stored = self.cached = True


class Giving(q.Protocol, n=1, f=0):
    """It gives up only if the primary has crashed, and that may be after the write."""

    primary, timing, links = q.role(Primary, f=1, restarts=False), "synchronous", "reliable"
    assumes, has_given_up = ["no-pauses", "no-restarts"], False

    async def on_input(self):
        try:
            await q.timeout(self.primary.write(), ms=100)
        except TimeoutError:
            self.has_given_up = True


def test_an_invariant_sees_the_disk_of_a_service_that_is_down():
    class Wrong(Giving):
        def invariant_no_effect(self, primary):
            return not (self.has_given_up and primary.stored)

    class Right(Giving):
        def invariant_typed(self, primary):
            return not self.has_given_up or primary.stored in (True, False)

    assert q.check(Wrong).violated == ["no-effect"]
    assert q.check(Right).proved


def test_what_a_crash_has_lost_is_read_at_the_restart_or_refused():
    class Down(Giving):
        def invariant_cached(self, primary):
            return primary.cached == primary.stored

    class Restarting(Down):
        primary = q.role(Primary)

    assert q.check(Restarting).violated == ["cached"]
    with pytest.raises(q.ProtocolError, match="reads primary.cached, which is lost"):
        q.check(Down)


def test_an_invariant_of_a_service_about_others_is_not_switched_off_by_its_crash():
    class Watching(Primary):
        def invariant_patient(self, processes):
            return not any(it.has_given_up for it in processes)

    class Watched(Giving):
        primary = q.role(Watching, f=1, restarts=False)

    with pytest.raises(q.ProtocolError, match="once primary has crashed for good"):
        q.check(Watched)


class Prompt(q.Protocol, n=1, f=0):
    timing, assumes, phase = "synchronous", ["no-pauses"], "idle"

    def on_timer(self, name):
        self.phase = "late" if self.phase == "begun" else self.phase

    async def finish(self):
        self.phase = "done"

    def on_input(self):
        self.phase = "begun"
        self.set_timer("deadline", ms=1)
        q.spawn(self.finish())

    def invariant_in_time(self):
        return self.phase != "late"


def test_under_synchrony_a_task_begins_at_once_and_in_a_step_of_its_own():
    class Watched(Prompt):
        def invariant_unseen(self):
            return self.phase != "begun"

    assert q.check(Prompt, n=1).proved
    assert q.check(Prompt, timing="asynchronous").violated == ["in-time"]
    assert q.check(Watched).violated == ["unseen"]


def test_a_bound_on_timeouts_does_not_hold_back_a_task_that_is_ready():
    class Unfinished(Prompt):
        def invariant_unfinished(self):
            return self.phase != "done"

    assert q.check(Unfinished, max_timeouts=0).violated == ["unfinished"]


def test_tasks_that_spawn_each_other_for_ever_do_not_stop_the_clock():
    class Spinning(Prompt):
        async def finish(self):
            if self.phase == "begun":
                q.spawn(self.finish())

    assert q.check(Spinning, n=1).violated == ["in-time"]


def test_only_an_unfinished_request_is_made_again():
    class Job(q.Protocol, n=1, f=0):
        repeat_requests, ends = True, q.durable(0)

        async def on_input(self):
            await q.sleep()
            self.ends += 1

        def invariant_once(self):
            return self.ends <= 1

        def eventually_always_ended(self):
            return self.ends == 1

    class Forgotten(Job):
        repeat_requests = False

    assert q.check(Job, max_crashes=2, max_restarts=2).proved
    assert q.check(Forgotten, max_crashes=1, max_restarts=1).violated == ["ended"]


ACKING = """
    def implies(premise, conclusion):
        return (not premise
            or conclusion)
    class Client(q.Protocol, n=1, f=0):
        acks, step, acked, rows = q.parameter({acks}), 0, False, ()
        def on_input(self):
            self.step = 1
            self.acked, self.rows = self.acks, (1,) * self.acks
        def invariant_safe(self, processes):
    """


def acking(write, body, acks):
    source = textwrap.dedent(ACKING.format(acks=acks)) + textwrap.indent(body, " " * 8)
    return q.check(load(str(write(source)), "Client"), n=1)


@pytest.mark.parametrize(
    ("body", "cause"),
    [
        ("return (not self.acked\n or self.step == 1)", "self.acked is never true"),
        ("return (not self.step or not self.acked\n or self.step == 1)", "is always true"),
        ("return not (self.acked\n and self.step != 1)", "self.acked is never true"),
        ("return (self.step == 1\n if self.acked else True)", "self.acked is never true"),
        ("if self.acked:\n assert self.step == 1", "self.acked is never true"),
        ("if not self.acked: return True\nreturn self.step == 1", "self.acked is never true"),
        ("if (self.acked\n and self.step != 1):\n return False\nreturn True", "never true"),
        ("for row in self.rows:\n assert row == self.step", "self.rows is always empty"),
        ("return all(\n p.step == 1\n for p in processes if p.acked)", "p.acked is never true"),
        ("assert all(not p.acked\n or p.step == 1\n for p in processes)", "p.acked is never true"),
        ("ok = (not self.acked\n or self.step == 1)\nassert ok", "self.acked is never true"),
        ("assert implies(self.acked, self.step == 1)", "premise is never true"),
        ("assert self.step < 2\nif self.acked:\n assert self.step", "self.acked is never true"),
    ],
)
def test_an_implication_is_tested_only_if_its_premise_is_ever_true(write, body, cause):
    assert acking(write, body, True).proved

    vacuous = acking(write, body, False)
    # Python 3.10 knows only lines, and gives some jumps the line of the conclusion.
    if sys.version_info >= (3, 11):
        assert vacuous.outcome == "not-tested" and cause in " ".join(repr(vacuous).split())


@pytest.mark.parametrize(
    "body",
    [
        "if self.step > 1: return False\nreturn True",
        "if self.step > 1: raise AssertionError",
        "for row in self.rows: assert False\nassert self.step < 2",
        "return self.step == 0 or not self.acked",
    ],
)
def test_what_must_never_happen_is_no_premise(write, body):
    assert acking(write, body, False).proved


@pytest.mark.parametrize(
    ("case", "name", "clause"),
    [
        ("counter_retry.py:Worker", "definite-refusals", "a refusal by store has had no effect"),
        (
            "watermark_consumer.py:Consumer",
            "ordered-delivery",
            "queue delivers in the order of the puts",
        ),
    ],
)
def test_a_guarantee_that_is_declared_holds_and_is_listed(case, name, clause):
    file, _, cls = case.partition(":")
    weak = load(str(CASES / "services" / file), cls)
    verdict = q.check(type("Declared", (weak,), {"assumes": [name], "links": "reliable"}))
    assert verdict.proved and clause in verdict.assumes, verdict


@pytest.mark.parametrize("lease", [q.services.Lease, q.services.FencedLease])
def test_a_lease_that_is_refused_may_be_held_unless_its_own_class_promises_more(lease):
    class Definite(lease):
        assumes = ["definite-refusals"]

    class Client(q.Protocol, n=1, f=0):
        links, usual, definite = "reliable", q.role(lease), q.role(Definite)
        got = (True, True)

        async def on_input(self):
            self.got = tuple(await q.gather(self.usual.acquire(), self.definite.acquire()))

        def invariant_usual(self):
            return bool(self.got[0])

        def invariant_definite(self):
            return bool(self.got[1])

    assert q.check(Client, require="usual").violated
    verdict = q.check(Client, require="definite")
    assert verdict.proved and "a refusal by definite has had no effect" in verdict.assumes


def test_another_setting_is_not_called_proved_if_it_needs_a_further_rule(write):
    """Only the default setting was tried with duplicates, and the other was "also proved"."""
    file = write(
        """
        class Store(q.Service):
            total = 0
            def add(self): self.total += 1
            def set(self): self.total = 1

        class Writer(q.Protocol, n=1, f=0):
            store = q.role(Store)
            mode = q.parameter("set", "add")
            async def on_input(self):
                if self.mode == "set": await self.store.set()
                else: await self.store.add()
            def invariant_once(self, store): return store.total <= 1
        """
    )
    answer = quorate("check", file, "-v")
    assert answer.returncode == 20
    assert answer.stdout.startswith("proved only if no message is duplicated")
    assert "--set mode=add" in answer.stdout
