"""Handlers that wait, services, roles that fail, and what their counterexamples show."""

import ast
import json
import re
import subprocess
import textwrap

import nbclient
import nbformat
import pytest
from conftest import BIN, ROOT, cases, quorate

import quorate as q
from quorate._check.loading import load

GALLERY = ROOT / "examples" / "designs"
BY_HAND = ROOT / "python" / "tests" / "cases" / "designs"
ALL_DESIGNS = sorted(file.stem for file in GALLERY.glob("*.py"))
#: Those with clocks have no form by hand. `test_clocks.py` checks them.
WITH_CLOCKS = ["commit_wait", "lease_read", "redlock_pause", "renew_deadline"]
DESIGNS = [name for name in ALL_DESIGNS if name not in WITH_CLOCKS]


def design(name):
    """Returns the flawed and the repaired class of a design."""
    repaired = load(str(GALLERY / f"{name}.py"), "Repaired")
    return repaired.__base__, repaired


@pytest.mark.parametrize(
    "name", cases(DESIGNS, slow=[it for it in DESIGNS if it != "late_end_txn"])
)
def test_a_design_has_the_verdicts_of_its_form_by_hand(name):
    flawed, repaired = design(name)
    assert q.check(flawed).violated == q.check(load(str(BY_HAND / f"{name}.py"), "Broken")).violated
    verdict = q.check(repaired)
    assert repr(verdict).startswith("proved") and not verdict.sampled, verdict
    assert "not-tested" not in verdict.requirements.values()


def test_the_gallery_has_each_design_with_its_source():
    page = (ROOT / "docs/reference/design-gallery.md").read_text(encoding="utf-8")
    assert DESIGNS == sorted(file.stem for file in BY_HAND.glob("*.py"))
    for name in ALL_DESIGNS:
        story = ast.get_docstring(ast.parse((GALLERY / f"{name}.py").read_text(encoding="utf-8")))
        assert f"designs/{name}.py" in page
        assert all(label in story for label in ("Flaw:", "Repair:", "Source: "))


class Counter(q.Protocol, n=2, f=0):
    store = q.role(q.services.KeyValueStore)
    is_done = False

    async def on_input(self):
        old = await self.store.get("count", 0)
        await self.store.put("count", old + 1)
        self.is_done = True

    @staticmethod
    def invariant_counted(processes, store):
        return sum(p.is_done for p in processes) <= store.data.get("count", 0)


class Retrying(Counter):
    # Otherwise every attempt may be counted and yet refused, and the count has no bound.
    assumes = ["definite-refusals"]

    async def on_input(self):
        while True:
            old = await self.store.get("count")
            if await self.store.compare_and_set("count", old, (old or 0) + 1):
                break
        self.is_done = True


def test_others_run_at_a_wait_and_a_loop_of_retries_is_proved():
    assert q.check(Counter).violated == ["counted"]
    assert q.check(Retrying, n=3).proved


class Pinged(q.Service):
    count = 0

    def ping(self):
        self.count = min(self.count + 1, 2)


class Persistent(q.Protocol, n=1, f=0):
    links, server, is_done = "lossy", q.role(Pinged), False

    async def on_input(self):
        while not self.is_done:
            try:
                await q.timeout(self.server.ping(), ms=50)
                self.is_done = True
            except TimeoutError:
                pass

    def eventually_always_done(self):
        return self.is_done

    def invariant_executed(self, server):
        return server.count > 0 or not self.is_done


def test_retries_after_timeouts_have_finitely_many_states_on_lossy_links():
    verdict = q.check(Persistent, require="executed")
    assert verdict.proved and {"timeouts", "losses", "duplicates"} <= {*verdict.unbounded}, verdict


@pytest.mark.parametrize("links", ["reliable", "lossy", "tcp"])
def test_every_attempt_may_time_out_unless_delays_are_bounded_in_the_end(links):
    """A retry once took the reply to an earlier attempt, and so was proved to end."""
    verdict = q.check(Persistent, links=links, require="done", max_timeouts=0)
    assert verdict.violated == ["done"] and "The loop:" in repr(verdict)
    assert q.check(Persistent, links=links, timing="partial", max_timeouts=1).proved


def test_a_retry_never_gets_a_reply_that_takes_longer_than_its_timeout():
    class Slow(Pinged):
        async def ping(self):
            await q.sleep(55)

    class Waiting(Persistent):
        timing, server = "synchronous", q.role(Slow)

        def invariant_never(self):
            return not self.is_done

    assert not q.run(Waiting, require="never", until="300ms").violated
    assert not q.sweep(Waiting, require="never", runs=3, until="300ms").violated


def test_a_least_delay_is_refused_on_links_that_repeat():
    """Each retransmission made the message young again, so that it never arrived."""
    with pytest.raises(q.QuestionError, match="message delay on links that duplicate"):
        q.check(Persistent, timing="synchronous", delay="8ms..10ms")


def test_liveness_is_not_proved_by_the_crash_of_the_service_that_it_reads():
    class Hanging(Persistent):
        server = q.role(Pinged, f=1)

        def leads_to_counted(self, server):
            return True, self.is_done and server.count > 0

    with pytest.raises(q.ProtocolError, match="once server has crashed for good"):
        q.check(Hanging)


#: Bodies of a handler with what they return in Python, which once differed in a search.
AS_IN_PYTHON = [
    ("return {**self.data, 1: await self.change()}[0]", 0),
    ("return dict(**self.names, b=await self.change())['a']", 0),
    ("try: None.get(await self.change())\nexcept AttributeError: return self.data[0]", 0),
    (
        "e = 1\ntry: raise Slotted\nexcept Slotted as e: await q.sleep()\n"
        "try: return e\nexcept UnboundLocalError: return 2",
        2,
    ),
    (
        "try: raise OSError(2, 'x', 'f')\nexcept OSError as e:\n await q.sleep()\n"
        " return e.errno, e.filename",
        (2, "f"),
    ),
    ("e = Slotted()\ne.size = 3\nawait q.sleep()\nreturn e.size", 3),
    (
        "first = Slotted()\ntry: raise first\nexcept Slotted as e:\n await q.sleep()\n"
        " return e == first",
        True,
    ),
    ("try: await self.stop()\nexcept RuntimeError: return 1", 1),
    (
        "try: return 1\nfinally:\n for _ in range(2):\n  try: return 2\n  finally:\n"
        "   await q.sleep()\n   continue",
        1,
    ),
]


@pytest.mark.parametrize(("body", "result"), AS_IN_PYTHON, ids=range(len(AS_IN_PYTHON)))
def test_a_handler_that_waits_returns_what_it_does_in_python(write, body, result):
    head = f"""
        class Slotted(Exception):
            __slots__ = ("size",)
        class Client(q.Protocol, n=1):
            def start(self): self.data, self.names, self.result = {{0: 0}}, {{"a": 0}}, None
            async def change(self):
                await q.sleep()
                self.data[0] = self.names["a"] = 1
            async def stop(self):
                await q.sleep()
                next(iter([]))
            async def on_input(self): self.result = await self.body()
            def invariant_other(self): return self.result != {result!r}
            async def body(self):
        """
    file = write(textwrap.dedent(head).rstrip(" ") + textwrap.indent(body, " " * 8))
    assert q.check(load(str(file), "Client"), n=1).violated == ["other"]


@pytest.mark.parametrize(
    ("links", "timeouts", "outcome"),
    [("reliable", 0, "proved"), ("reliable", 1, "violated"), ("lossy", 0, "violated")],
)
def test_a_call_is_executed_twice_only_by_a_retry_or_by_links_that_repeat(links, timeouts, outcome):
    class Once(Persistent):
        def invariant_executed(self, server):
            return server.count < 2

    assert q.check(Once, links=links, max_timeouts=timeouts, require="executed").outcome == outcome


class Echo(q.Service):
    def echo(self, value):
        return value


class Asking(q.Protocol, n=1, f=0):
    """It gives up on calls in every way, and must never get the reply to another call."""

    echoes, asked, is_wrong = q.role(Echo, 2), q.durable(0), False

    async def start(self):
        while self.asked < 3:
            self.asked += 1
            try:
                calls = [it.echo(self.asked) for it in self.echoes]
                replies = await q.timeout(q.quorum(calls, 1), ms=10)
                self.is_wrong |= [*replies.values()] != [self.asked]
            except TimeoutError:
                pass

    def invariant_own_reply(self):
        return not self.is_wrong


@pytest.mark.parametrize("links", ["reliable", "lossy", "tcp"])
def test_no_call_gets_an_old_reply_after_a_quorum_a_timeout_or_a_restart(links):
    verdict = q.check(Asking, links=links, max_timeouts=1, max_crashes=1, max_restarts=1)
    assert verdict.proved, verdict


def test_a_condition_may_be_missed_and_is_fair_once_it_stays_true():
    class Waiter(q.Protocol, n=1):
        faults, light, has_seen = "none", "off", False
        stays_on = q.parameter(True, False)

        async def start(self):
            await q.until(lambda: self.light == "on")
            self.has_seen = True

        @q.action(fair=True)
        def switch(self):
            self.light = "on" if self.light == "off" or self.stays_on else "broken"

        def eventually_always_seen(self):
            return self.has_seen

    assert q.check(Waiter, n=1, set={"stays_on": True}).proved
    assert q.check(Waiter, set={"stays_on": False}).violated == ["seen"]


def test_two_handlers_that_wait_for_each_other_are_a_deadlock():
    class Lock(q.Service):
        is_held = False

        async def acquire(self):
            await q.until(lambda: not self.is_held)
            self.is_held = True

        def release(self):
            self.is_held = False

    class User(q.Protocol, n=2, f=0):
        links, locks, is_ordered = "reliable", q.role(Lock, 2), q.parameter(True, False)

        async def on_input(self):
            for lock in self.locks[:: 1 if self.is_ordered or self.me else -1]:
                await lock.acquire()
            await q.gather(*(lock.release() for lock in self.locks))

        def is_final(self):
            return not self.suspended()

    assert q.check(User, n=2, set={"is_ordered": True}).proved
    assert q.check(User, set={"is_ordered": False}).violated == ["no-deadlock"]


def test_only_an_exception_of_ones_own_class_reaches_the_caller():
    class Full(Exception):
        def __init__(self, *, size):
            self.size = size

    class Disk(q.Service):
        def write(self, how):
            raise Full(size=7) if how == "full" else KeyError(how)

    class Writer(q.Protocol, n=1, f=0):
        disk, how, size = q.role(Disk), q.parameter("full", "bug"), 0
        # A `ConnectionError` has no size.
        assumes = ["no-failed-calls"]

        async def on_input(self):
            try:
                await self.disk.write(self.how)
            except Exception as error:
                self.size = error.size

        def eventually_always_told(self):
            return self.size == 7

    assert q.check(Writer, n=1, set={"how": "full"}).proved
    verdict = q.check(Writer, set={"how": "bug"})
    assert "no-exception" in verdict.violated and "KeyError" in verdict.traceback


@pytest.mark.parametrize(("refusals", "outcome"), [(0, "won"), (1, "won"), (2, "lost")])
def test_a_quorum_raises_only_if_too_few_calls_are_left(refusals, outcome):
    class Refused(Exception):
        pass

    class Voter(q.Service):
        def vote(self):
            if self.me in self.voters[:refusals]:
                raise Refused

    class Candidate(q.Protocol, n=1, f=0):
        voters, result = q.role(Voter, 3), None

        async def on_input(self):
            try:
                assert len(await q.quorum([it.vote() for it in self.voters])) == 2
                self.result = "won"
            except Refused:
                self.result = "lost"

        def eventually_always_known(self):
            return self.result == outcome

    assert q.check(Candidate, n=1).proved


def test_a_lease_that_expires_needs_a_fencing_token():
    class Storage(q.Service):
        highest, is_stale = 0, False

        def write(self, token):
            self.is_stale |= token < self.highest and not self.checks
            self.highest = max(self.highest, token)

        def invariant_in_order(self):
            return not self.is_stale

    class Holder(q.Protocol, n=2):
        lease, storage = q.role(q.services.FencedLease), q.role(Storage)
        checks = q.parameter(True, False)

        async def on_input(self):
            if token := await self.lease.acquire():
                await self.storage.write(token)
                await self.lease.release()

    assert q.check(Holder, set={"checks": False}).violated == ["in-order"]
    assert q.check(Holder, n=2, set={"checks": True}).proved


@pytest.mark.full_size
def test_the_queue_delivers_at_least_once_and_perhaps_twice():
    class Worker(q.Protocol, n=1, f=0, restarts=True):
        queue, done = q.role(q.services.Queue), q.durable(0)

        async def on_input(self):
            await self.queue.put("job")

        @q.action(fair=True)
        async def work(self):
            if item := await self.queue.take():
                self.done = min(self.done + 1, 2)
                await self.queue.acknowledge(item)

        def leads_to_done(self, queue):
            return "job" in queue.ready, self.done > 0

        def invariant_once(self):
            return self.done < 2

    assert q.check(Worker, require="once").violated
    assert repr(q.check(Worker, require="done")).startswith("proved")


class Replica(q.Service):
    def ping(self):
        pass


class Durable(Replica):
    pings = q.durable(0)

    def ping(self):
        self.pings = 1


def with_replicas(role, size):
    class Client(q.Protocol, n=1, f=0):
        replicas, is_done = role, False

        async def on_input(self):
            await q.quorum([it.ping() for it in self.replicas], size)
            self.is_done = True

        def eventually_always_done(self):
            return self.is_done

    return Client


@pytest.mark.parametrize("ask", [q.check, q.sweep])
@pytest.mark.parametrize(
    ("role", "size", "is_violated"),
    [
        (q.role(Replica, 3), 3, False),
        (q.role(Replica, 3, f=1), 3, True),
        (q.role(Replica, 3, f=1), 2, False),
        (q.role(Replica, 3, f=2), 2, True),
        (q.role(Replica, 3, restarts=True), 3, True),
        (q.role(Durable, 3), 3, True),
        (q.role(Durable, 3, restarts=False), 3, False),
    ],
)
def test_a_role_fails_as_it_says(ask, role, size, is_violated):
    cls = with_replicas(role, size)
    verdict = ask(cls, **({"runs": 300} if ask == q.sweep else {"max_timeouts": 0}))
    assert bool(verdict.violated) == is_violated, verdict
    if is_violated:
        assert q.replay(cls, verdict).violated == verdict.violated


def test_each_role_keeps_to_its_own_f_and_its_own_restarts():
    class Witness(q.Protocol):
        boots = q.durable(0)

        def start(self):
            self.boots = min(self.boots + 1, 2)

    class Design(q.Protocol, n=2, f=1):
        left, right = q.role(Witness, 2, f=1, restarts=False), q.role(Witness, 1)

        @staticmethod
        def invariant_one_of_each(processes, left):
            return len(processes) > 0 and len(left) > 0 and all(p.boots == 1 for p in left)

        @staticmethod
        def eventually_always_back(right):
            return len(right) == 1

        @staticmethod
        def reachable_all_faults(processes, left, right):
            return len(processes) == len(left) == 1 and [p.boots for p in right] == [2]

    assert not q.sweep(Design, runs=300).violated
    assert q.check(Design, max_crashes=3, max_restarts=1, require="never all-faults").violated
    verdict = q.check(Design, max_crashes=3, max_restarts=1)
    assert not verdict.violated and "left0 and left1 never restart" in verdict.assumes, verdict
    with pytest.raises(q.QuestionError, match="in its role none does"):
        q.run(Design, script="crash p2@1ms\nrestart p2@2ms")
    with pytest.raises(q.QuestionError, match="role left fail for good"):
        q.run(Design, script="crash p2@1ms\ncrash p3@2ms")


def test_a_counterexample_has_the_names_the_lines_and_the_changes(tmp_path):
    done = quorate("check", GALLERY / "lease_release.py:Controller", "--svg", tmp_path / "run.svg")
    assert re.search(r"controller0 +controller1 +controller2 +api\n", done.stdout)
    assert re.search(
        r"api +services.py:\d+: self.data.pop\(key, None\)\n +→ data = \{\}", done.stdout
    )
    assert re.search(r"controller\d +\d+: self.leads = await .*\n +→ leads = True", done.stdout)
    assert "controller1" in (tmp_path / "run.svg").read_text(encoding="utf-8")


def test_a_step_that_a_crash_cuts_short_keeps_its_lines():
    class Twice(q.Protocol, n=1, f=0, restarts=True):
        server = q.role(Pinged)

        async def start(self):
            await q.sleep()
            await self.server.ping()

        def invariant_once(self, server):
            return server.count < 2

    assert re.search(r"twice +\d+: await self.server.ping\(\)\n +crashes", repr(q.check(Twice)))


def test_a_reply_that_comes_too_late_is_called_ignored():
    verdict = q.check(Persistent, links="reliable", require="done", max_timeouts=0)
    assert "ignores a reply for which it no longer waits" in repr(verdict)


def test_the_picture_has_the_steps_of_all_processes_that_a_predicate_reads():
    class Apart(q.Protocol, n=2, f=0):
        store, is_on = q.role(q.services.KeyValueStore), False

        async def on_input(self):
            self.is_on = await self.store.get(int(self.me), True)

        def invariant_alone(self, processes):
            return sum(p.is_on for p in processes) < 2

    assert "Left out" not in repr(q.check(Apart, verbose=True))


def test_a_counterexample_to_liveness_has_the_loop_and_what_stays_false():
    verdict = q.check(design("outbox")[0])
    for text in (repr(verdict), verdict._repr_html_()):
        assert "from some time on, always self.published == database.rows" in text
        loop = text.partition("The loop:")[2]
        assert "self.database.select" in loop and "published is false in each pass" in loop
        assert re.search(r"relay +published = \{2\}\n +database +rows = \{1, 2\}", loop)


def test_the_page_of_a_run_has_each_waiting_line_with_its_variables(tmp_path):
    page = tmp_path / "run.html"
    file = ROOT / "python" / "tests" / "cases" / "reports" / "iceberg_commit.py"
    subprocess.run([BIN / "quorate", "check", f"{file}:Writer", "--html", page], check=False)
    data = json.loads(re.search(r'id="data">(.*?)</script>', page.read_text("utf-8"))[1])

    waits = list(data["waiting"].values())
    (at_swap,) = [text for text in waits if "self.catalog.swap(base, file)" in text]
    assert re.match(r"\d+: if await q.timeout", at_swap)
    assert "file = (writer0, 0)" in at_swap and "self =" not in at_swap
    assert any("self.history += (new,)" in lines for lines in data["code"].values())


def test_pytest_shows_the_counterexample_of_a_check_that_fails(tmp_path):
    source = (GALLERY / "late_end_txn.py").read_text(encoding="utf-8")
    (tmp_path / "test_it.py").write_text(
        f"{source}\ndef test_it(): assert q.check(Producer).proved"
    )
    done = subprocess.run([BIN / "pytest"], cwd=tmp_path, capture_output=True, text=True)
    assert "the last verdict of Quorate" in done.stdout and "committed = (0, 1)" in done.stdout


def test_a_design_in_a_notebook_shows_its_steps(tmp_path):
    source = (GALLERY / "late_end_txn.py").read_text(encoding="utf-8")
    cells = [nbformat.v4.new_code_cell(it) for it in (source, "q.check(Producer)")]
    notebook = nbformat.v4.new_notebook(cells=cells)
    nbclient.execute(notebook, cwd=str(tmp_path), kernel_name="python3")
    assert "await self.broker.write(1)" in notebook.cells[1].outputs[-1]["data"]["text/html"]


#: The body of a handler, in which the last line is at fault, and a part of the error.
REFUSED = [
    ("self.store.get(1)", "never awaited"),
    ("self.helper()", "helper is an async def"),
    ("call = self.store.get(1)\nawait call\nawait call", "awaited twice"),
    ("if self.store.get(1): pass", "Write await before it"),
    ("q.timeout(self.helper(), ms=5)", "never awaited"),
    ("await q.quorum([self.store.get(1), self.store.get(2)])", "different processes"),
    ("await q.until(self.x)", "takes a function"),
    ("await q.until(lambda: self.output(1))", "may only read"),
    ("await self.store.put(1, len)", "not plain data"),
]

#: Bodies that the compiler cannot follow, and that are right.
BEYOND_THE_COMPILER = [
    "call = self.store.get(1)\nawait q.sleep()\nawait call",
    "await asyncio.sleep(1)",
    "with contextlib.suppress(KeyError): await q.sleep()",
    "[await self.store.get(it) for it in (1, 2)]",
    "0 < 1 < await self.store.get(1, 2)",
    "for it in {1, 2}: await self.store.get(it)",
    "for it in enumerate('ab'): await self.store.get(it)",
    "later = lambda: 1\nself.x = await self.store.get(1) or later()",
    "self.x = [[]]\nboth = (self.x[0], 1)\nawait q.sleep() or both",
    "async def inner(): pass",
    "await q.timeout(q.sleep(1), ms=5)",
    "await q.timeout(q.timeout(self.helper(), ms=9), ms=5)",
    "q.spawn(q.timeout(self.helper(), ms=5))",
    "await q.gather(q.timeout(self.helper(), ms=5))",
    "asyncio.current_task()",
    "await q.gather(self.helper())",
    "condition = q.until(lambda: True)\nawait condition",
    "self.x = f'{self.x}{await self.store.get(1)}'",
    "self.x = KeyError().__cause__",
    "locals()",
]

#: Bodies that the compiler cannot follow, and for which Python raises an exception.
RAISING = [
    "async with self.store: pass",
    "async for it in self.store: pass",
    "await q.sleep()\nraise",
]


def client_with(write, body):
    """Returns the file of a class whose `on_input` has a body."""
    head = """
        import asyncio, contextlib
        class Client(q.Protocol, n=1):
            store, x = q.role(q.services.KeyValueStore), 0
            def invariant(self): return self.x != 5
            async def helper(self): pass
            async def on_input(self):
        """
    return write(textwrap.dedent(head).rstrip(" ") + textwrap.indent(body, " " * 8))


@pytest.mark.parametrize(("body", "words"), REFUSED, ids=[it[0][-40:] for it in REFUSED])
def test_a_mistake_in_a_wait_is_refused_with_its_line(write, body, words):
    file = client_with(write, body)
    with pytest.raises(q.ProtocolError, match=re.escape(words)) as refusal:
        q.check(load(str(file), "Client"))
    assert refusal.value.lineno == len(file.read_text().splitlines())


@pytest.mark.parametrize("body", BEYOND_THE_COMPILER)
def test_what_the_compiler_cannot_follow_is_run_to_its_end(write, body):
    file = client_with(write, f"{body}\nself.x = 5")
    assert q.check(load(str(file), "Client")).violated == ["invariant"]


@pytest.mark.parametrize("body", RAISING)
def test_what_the_compiler_cannot_follow_raises_what_python_does(write, body):
    assert q.check(load(str(client_with(write, body)), "Client")).violated == ["no-exception"]


def test_a_handler_whose_file_has_changed_is_checked_as_it_was_loaded(write):
    source = """
        class Client(q.Protocol, n=1):
            x = 0
            async def start(self): self.x = 1 + 1
            def invariant(self): return self.x != 3
        """
    cls = load(str(write(source)), "Client")
    write(source.replace("1 + 1", "1 + 2  # a longer file"))
    assert not q.check(cls).violated


@pytest.mark.parametrize(
    ("declaration", "words"),
    [
        ("class A(q.Protocol, n=0): pass", "can be 1 to"),
        ("class A(q.Protocol, f=1): problem = None", "has an f and no n"),
        ("class A(q.Protocol, n=2, f=2): pass", "can be 0 to 1"),
        ("class A(q.Protocol, n=2, restarts=1): pass", "True or False"),
        ("class A(q.Protocol, n=2, f=1): faults = 'none'", 'says faults = "none"'),
        ("class A(q.Protocol): b = q.role(B, 2, f=3)", "can be 0 to 2"),
        ("class A(q.Protocol): faults, b = 'byzantine', q.role(B, f=1)", "cannot crash"),
        ("class A(q.Service):\n def to_bytes(self): pass", "Rename it"),
    ],
)
def test_a_size_or_a_fault_that_cannot_be_is_refused(write, declaration, words):
    file = write(f"class B(q.Protocol): pass\n{declaration}")
    with pytest.raises(q.ProtocolError, match=words):
        q.check(load(str(file), "A"), require="no-exception")
