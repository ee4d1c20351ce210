"""Designs that were once proved because a part of them had no effect, and similar right ones."""

import re

import pytest

import quorate as q
from quorate._check.loading import load

FAILOVER = """
    class Backup(q.Service):
        state = None
        def prepare(self): self.set_timer("t", ms=100)
        def decide(self): self.state = self.state or "commit"
        def on_timer(self, name): self.state = self.state or "abort"
    class Primary({base}, f=1, restarts=False):
        backup = q.role(Backup)
        timing, links, assumes = "synchronous", "reliable", ["no-pauses", "no-restarts"]
        committed = {first}
        async def on_input(self):
            await self.backup.prepare()
            self.committed = True
            await self.backup.decide()
        def invariant_same(self, backup): return {claim}
    """


def failover(write, base, first="q.durable(False)", claim='backup.state != "abort"'):
    source = FAILOVER.format(base=base, first=first, claim=f"not self.committed or {claim}")
    return load(str(write(source)), "Primary")


@pytest.mark.parametrize("base", ["q.Service, n=1", "q.Service, n=2", "q.Protocol, n=1"])
def test_an_invariant_sees_the_disk_of_the_checked_class_after_its_crash(write, base):
    """The backup aborts only if the primary has crashed, which switched the invariant off."""
    assert q.check(failover(write, base)).violated == ["same"]


def test_a_right_invariant_holds_on_the_disk(write):
    assert q.check(failover(write, "q.Service, n=1", claim="backup.state != 'lost'")).proved


def test_what_the_checked_service_loses_for_good_is_refused(write):
    with pytest.raises(q.ProtocolError, match="reads self.committed, which is lost"):
        q.check(failover(write, "q.Service, n=1", first="False"))


def test_an_invariant_of_a_role_with_the_count_one_sees_its_disk():
    class Primary(q.Service):
        stored = q.durable(False)

        def write(self):
            self.stored = True

        def invariant_no_effect(self, processes):
            return not (self.stored and any(it.has_given_up for it in processes))

    class Client(q.Protocol, n=1, f=0):
        primaries, timing = q.role(Primary, 1, f=1, restarts=False), "synchronous"
        has_given_up = False

        async def on_input(self):
            try:
                await q.timeout(self.primaries[0].write(), ms=100)
            except TimeoutError:
                self.has_given_up = True

    assert q.check(Client).violated == ["no-effect"]


DESIGN = """
    import functools, typing
    class Store(q.services.Lease):
        limit, puts = 1, 0
        def put(self): self.puts = min(self.puts + 1, self.limit)
        {service}
    class Client(q.Protocol, n=1, f=0):
        store, links = q.role(Store), "reliable"
        async def on_input(self):
            await self.store.put()
            {handler}
        def invariant_few(self, store): return store.puts <= store.limit
        {design}
    {module}
    """


def design(write, **lines):
    parts = dict.fromkeys(["service", "handler", "design", "module"], "pass") | lines
    return write(DESIGN.format(**parts).replace("\t", "\n        "))


@pytest.mark.parametrize(
    ("where", "line", "words"),
    [
        ("design", "duration_ms = q.parameter(100, 20)", "only in a subclass of Lease"),
        ("design", "duration_ms = 20", "store reads its own duration_ms"),
        ("design", "limit = q.parameter(2)", "hidden from store by Store.limit"),
        ("design", "limit = 2", "Set limit only in Store"),
        ("design", "limit = q.role(q.services.Queue)", "hidden from store"),
        ("design", "def invariant_few(self): return True", "has invariant_few twice"),
        ("design", "def on_input(self): pass", "has on_input twice"),
        ("design", "links = 'lossy'", "has links twice"),
        ("service", "def put(self): pass", "has put twice"),
        ("module", "def invariant_none(store): return not store.puts", "is not a method"),
        ("module", "def on_timer(self, name): pass", "is not a method"),
        ("handler", "def invariant_no(self): return False", "is not a method"),
        ("design", "timing: 'synchronous'", "Write timing = 'synchronous'"),
        ("design", "fifo: True", "Write fifo = True"),
        ("design", "restarts: True", "in the class statement"),
        ("service", "puts: q.durable(0)", "Write puts = q.durable(0)"),
        ("service", "def on_restart(self): self.puts = 0", "start, which runs at every boot"),
        ("design", "def on_timers(self, name): pass", "Did you mean on_timer?"),
    ],
)
def test_what_has_no_effect_is_refused_with_its_line(write, where, line, words):
    file = design(write, **{where: line})
    with pytest.raises(q.ProtocolError, match=re.escape(words)) as refusal:
        q.check(load(str(file), "Client"))
    assert file.read_text().splitlines()[refusal.value.lineno - 1].strip() == line


@pytest.mark.parametrize(
    "lines",
    [
        {"service": "duration_ms = q.parameter(100, 20)"},
        {"service": "store = q.durable(0)"},
        {"design": "limit = 2", "handler": "assert self.limit == 2"},
        {"design": "timing: str\tfifo: 'bool'\tn: int"},
        {"design": "@property\tdef x(self): pass\t@x.setter\tdef x(self, it): pass"},
        {"service": "@typing.overload\tdef get(self): ...\tdef get(self): pass"},
        {
            "design": "@functools.singledispatchmethod\tdef x(self, a): pass"
            "\t@x.register\tdef on_int(self, a: int): pass"
        },
        {
            "design": "def on_done(self): pass",
            "handler": "getattr(self, 'on_' + 'do' + str('ne'))()",
        },
        {"service": "def on_done(self): pass", "handler": "await self.store.on_done()"},
        {"module": "def reachable(graph, start): pass"},
        {
            "module": "def invariant_x(store): return store.puts < 2\n"
            "    Client.invariant_x = invariant_x"
        },
    ],
    ids=str,
)
def test_what_only_looks_like_a_mistake_is_accepted(write, lines):
    assert q.check(load(str(design(write, **lines)), "Client"), n=1).proved


class Spawning(q.Protocol, n=1, f=0):
    begun, ended = q.durable(0), q.durable(0)

    def on_input(self):
        self.begin()

    def begin(self):
        q.spawn(self.work())

    async def work(self):
        self.begun += 1
        await q.sleep()
        self.ended += 1


def test_a_request_is_unfinished_while_a_task_that_it_spawned_runs():
    class Once(Spawning):
        def invariant_once(self):
            return self.begun <= 1

    verdict = q.check(Once, max_crashes=1, max_restarts=1)
    assert str(verdict).startswith("proved only if an unfinished request is not")


def test_a_request_with_two_tasks_is_made_again_once_and_only_until_both_have_ended():
    class Twice(Spawning):
        repeat_requests, inputs, was_done = True, 0, q.durable(False)

        def on_input(self):
            assert not self.was_done
            self.inputs, self.ended = self.inputs + 1, 0
            q.spawn(self.work())
            q.spawn(self.work())

        async def work(self):
            self.ended += 1
            self.was_done = self.ended == 2

        def invariant_once_in_each_life(self):
            return self.inputs <= 1

        def eventually_always_done(self):
            return self.was_done

    assert q.check(Twice, max_crashes=2, max_restarts=2).proved
