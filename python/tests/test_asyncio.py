"""Handlers that call ordinary `asyncio` code, which a check replays (decision 0082)."""

import datetime
import os
import random
import re
import socket
import subprocess
import sys
import textwrap
import time

import pytest
from conftest import BIN, ROOT, cases, quorate

import quorate as q
from quorate._check.loading import load

RIGHT_DESIGNS = str(ROOT / "python" / "tests" / "cases" / "right_designs.py")
EXAMPLES = ROOT / "python" / "examples"

#: `main` returns an outcome. `{top}` is code of the module, and `{members}` of the class.
PROGRAM = """
import asyncio, contextlib, datetime, functools, os, random, socket, sqlite3, subprocess, threading
import time, uuid
{top}

class Store(q.Service):
    def echo(self, value): return value

class Client(q.Protocol, n=1, f=0):
    store, links, outcomes = q.role(Store), "reliable", ()
{members}

    async def on_input(self):
        self.outcomes = (await self.main(),)

    async def main(self):
{body}
"""


@pytest.fixture
def program(write):
    """Returns a function that makes a class of the body of `main`, and of further members."""
    numbers = iter(range(1000))

    def program(body, members="", top=""):
        parts = {
            "body": textwrap.indent(textwrap.dedent(body), " " * 8),
            "members": textwrap.indent(textwrap.dedent(members), " " * 4),
            "top": textwrap.dedent(top),
        }
        return load(str(write(PROGRAM.format(**parts), f"program{next(numbers)}.py")), "Client")

    return program


@pytest.fixture
def assert_outcomes(program):
    """Returns a function which asserts that `main` can return each of some values, and no other."""

    def assert_outcomes(body, outcomes, members="", top="", is_bounded=False):
        only = f"def invariant_known(self): return all(it in {outcomes!r} for it in self.outcomes)"
        verdict = q.check(program(body, f"{members}\n{only}", top))
        assert verdict.proved and bool(verdict.bounds) == is_bounded, verdict

        for outcome in outcomes:
            never = f"def invariant_never(self): return self.outcomes != ({outcome!r},)"
            verdict = q.check(program(body, f"{members}\n{never}", top))
            assert verdict.violated == ["never"], (outcome, verdict)

    return assert_outcomes


#: Programs that published tools get wrong, each with all of its outcomes.
DEFEATING = {
    "a race on an empty dict": (
        """
        table = {}
        async def insert(key):
            await self.store.echo(key)
            if not table:
                await asyncio.sleep(0)
                table[key] = True
        await asyncio.gather(insert("a"), insert("b"))
        return "".join(table)
        """,
        ["a", "b", "ab", "ba"],
    ),
    "the two orders of a queue": (
        """
        queue = asyncio.Queue()
        async def put():
            queue.put_nowait(await self.store.echo("item"))
        async def get():
            await self.store.echo(0)
            return "empty" if queue.empty() else queue.get_nowait()
        return (await asyncio.gather(put(), get()))[1]
        """,
        ["item", "empty"],
    ),
    "a timeout against a ready reply": (
        """
        ready = asyncio.Event()
        async def work():
            await self.store.echo(0)
            ready.set()
        worker = asyncio.create_task(work())
        try:
            await asyncio.wait_for(ready.wait(), 1)
            return "reply"
        except asyncio.TimeoutError:
            await worker
            return "timeout"
        """,
        ["reply", "timeout"],
    ),
    "60 awaits between two calls": (
        """
        log = []
        async def buffered():
            await self.store.echo(0)
            for _ in range(60):
                await asyncio.sleep(0)
            log.append(await self.store.echo("a"))
        async def plain():
            log.append(await self.store.echo("b"))
        await asyncio.gather(buffered(), plain())
        return "".join(log)
        """,
        ["ab", "ba"],
    ),
    "equal deadlines": (
        """
        log = []
        for number in range(3):
            asyncio.get_running_loop().call_later(1, log.append, number)
        await asyncio.sleep(2)
        return log
        """,
        [[0, 1, 2], [0, 2, 1], [1, 0, 2], [1, 2, 0], [2, 0, 1], [2, 1, 0]],
    ),
    "a lease of a day": (
        """
        expires = time.time() + 86_400
        await asyncio.sleep(86_400)
        return "expired" if time.time() >= expires else "held"
        """,
        ["expired"],
    ),
}


@pytest.mark.parametrize("name", cases(DEFEATING, slow=["60 awaits between two calls"]))
def test_a_program_that_defeats_a_published_tool_has_all_its_outcomes(name, assert_outcomes):
    # Each further overlap multiplies the runs by the number of turns.
    body, outcomes = DEFEATING[name]
    is_long = "range(60)" in body
    assert_outcomes(body, outcomes, f"max_overlaps = {1 if is_long else 3}", is_bounded=is_long)


#: Further programs with all their outcomes.
ORDINARY = {
    "async generators and comprehensions": (
        """
        async def numbers():
            for number in {1, 2}:
                yield await self.store.echo(number)
        return sum([number async for number in numbers()]), [await self.store.echo(7) for _ in "a"]
        """,
        [(3, [7])],
    ),
    "our own waits around anything": (
        """
        async def both():
            return await q.gather(self.store.echo(1), asyncio.sleep(0, 2))
        try:
            await q.timeout(q.sleep(5), ms=10)
            return await q.timeout(both(), ms=100)
        except TimeoutError:
            return "late"
        """,
        [[1, 2], "late"],
    ),
    "a later timer does not overtake an equal one": (
        """
        log = []
        async def nap(name):
            await self.store.echo(name)
            log.append(name)
            await asyncio.sleep(1)
            log.append(name)
        await asyncio.gather(nap("a"), nap("b"))
        return "".join(log)
        """,
        ["aabb", "abab", "baba", "bbaa"],
    ),
    "a slow reply shows on the clock": (
        """
        start = time.monotonic()
        await self.store.echo(0)
        elapsed = time.monotonic() - start
        return elapsed > 5, elapsed * 1000 > 9000
        """,
        [(False, False), (True, False), (True, True)],
    ),
    "random numbers": ("return random.choice('ab') * random.randint(1, 2)", ["a", "aa", "b", "bb"]),
    "a generator with a seed": ("return random.Random(1).randrange(10)", [2]),
    "a generator with another's state": (
        """
        first, second = random.Random(7), random.Random()
        second.setstate(first.getstate())
        return first.randrange(4) == second.randrange(4)
        """,
        [True],
    ),
    "two readings are never equal": (
        "start = time.perf_counter()\nreturn 1 / (time.perf_counter() - start) > 0",
        [True],
    ),
    "two sleeps do not overtake a timer that is due before them": (
        """
        log = []
        asyncio.get_running_loop().call_later(10, log.append, "timer")
        await asyncio.sleep(1)
        await asyncio.sleep(9.5)
        return log
        """,
        [["timer"]],
    ),
    "a timeout has cancelled a future, and its task has not run yet": (
        """
        future, seen = asyncio.get_running_loop().create_future(), []
        async def wait():
            with contextlib.suppress(TimeoutError):
                await q.timeout(get(), ms=1000)
            seen.append("woken")
        async def get():
            await future
        task = asyncio.create_task(wait())
        await self.store.echo(0)
        outcome = future.cancelled(), bool(seen)
        await task
        return outcome
        """,
        [(False, False), (True, False), (True, True)],
    ),
    "results in the order of their completion": (
        """
        calls = [self.store.echo(1), self.store.echo(2)]
        return [await call for call in asyncio.as_completed(fs=calls)]
        """,
        [[1, 2], [2, 1]],
    ),
    "ids": ("return len({uuid.uuid4(), uuid.uuid4(), uuid.uuid1(), os.urandom(8)})", [4]),
    "arguments by name": ("return await asyncio.ensure_future(self.store.echo(value=3))", [3]),
}


@pytest.mark.parametrize("name", ORDINARY)
def test_ordinary_code_has_all_its_outcomes(name, assert_outcomes):
    assert_outcomes(*ORDINARY[name], members="max_overlaps = 3")


@pytest.mark.parametrize(
    "name",
    "WakesLate CallerInACondition Decorated LoopOverItems ConditionalAwait CatchesBaseException "
    "Poller".split(),
)
def test_a_right_design_in_ordinary_python_is_proved(name):
    verdict = q.check(load(RIGHT_DESIGNS, name))
    assert verdict.outcome == "proved" and not verdict.bounds, verdict

    # What the compiler can follow is not replayed.
    is_replayed = any("replayed" in clause for clause in verdict.assumes)
    assert is_replayed == (name in ("Decorated", "LoopOverItems"))


@pytest.mark.parametrize(
    "name",
    cases(
        ["test_checkout.py", "test_redis_lock.py", "test_kubernetes_election.py"],
        slow=["test_redis_lock.py", "test_kubernetes_election.py"],
    ),
)
def test_an_example_is_an_ordinary_test(name):
    # `asyncio.timeout` and `TaskGroup` are new in Python 3.11.
    if sys.version_info < (3, 11):
        return
    command = [BIN / "pytest", "-q", "-p", "no:cacheprovider", "-n", "0", EXAMPLES / name]
    environment = {**os.environ, "PYTHONDONTWRITEBYTECODE": "1"}
    done = subprocess.run(command, capture_output=True, text=True, env=environment, check=False)
    assert "1 passed" in done.stdout, done.stdout


POLLING = """
while not await self.store.echo(self.any_of([False, True])):
    await asyncio.sleep(0)
"""

SAFE = "def invariant_done(self): return self.outcomes in ((), (None,))"

SERIALIZABLE = 'assumes = ["serializable"]'

DONE = "def eventually_always_done(self): return bool(self.outcomes)"


def test_a_verdict_names_the_loop_that_it_has_bounded(program):
    verdict = q.check(program(POLLING, SAFE))
    assert str(verdict).startswith("proved within bounds")
    assert verdict.bounds == ["3 iterations of the loop at program0.py:19"]

    raised = q.check(program(POLLING, SAFE), set={"max_iterations": 5})
    assert raised.bounds == ["5 iterations of the loop at program1.py:19"]


def test_a_bound_on_a_loop_is_no_deadlock_and_no_proof_of_liveness(program):
    ends = "def is_final(self): return bool(self.outcomes)"
    assert not q.check(program(POLLING, ends)).violated

    # `any_of` may say no for ever.
    with pytest.raises(q.UnfinishedError, match="Liveness was not judged"):
        q.check(program(POLLING, DONE))


def test_a_process_that_may_poll_for_ever_does_not_pass_for_live(program):
    # The runs that poll are cut off, and the others once gave "no violation in 126 random runs".
    body = """
    is_lucky = random.randrange(2)
    while not await self.store.echo(is_lucky):
        await asyncio.sleep(10)
    """
    with pytest.raises(q.UnfinishedError, match="program0.py:20.*recovery_ms"):
        q.check(program(body, DONE))
    assert q.check(program(body, f"{DONE}\nrecovery_ms = 20_000")).violated == ["done"]


def test_a_verdict_says_that_runs_which_poll_fast_were_cut_off(program):
    # These runs end long before liveness is due, and once counted as tests of it.
    body = """
    is_lucky = random.randrange(2)
    while not await self.store.echo(is_lucky):
        await asyncio.sleep(0.01)
    """
    verdict = q.check(program(body, f"{DONE}\nrecovery_ms = 60_000"))
    assert not verdict.violated
    assert re.search("Liveness was not judged in|runs cut off", str(verdict)), verdict


def test_random_runs_go_beyond_the_bounds(program):
    body = """
    count = 0
    while count < 10:
        count = await asyncio.ensure_future(self.store.echo(count + 1))
    return count
    """
    assert q.check(program(body, SAFE)).violated == ["done"]


@pytest.mark.full_size
def test_a_loop_that_spins_lets_a_reply_through(assert_outcomes):
    body = """
    task = asyncio.create_task(self.store.echo(4))
    while not task.done():
        await asyncio.sleep(0)
    return task.result()
    """
    assert_outcomes(body, [4], members="max_iterations = 1", is_bounded=True)


@pytest.mark.parametrize(
    ("body", "bound"),
    [
        ("await asyncio.sleep(random.uniform(1, 2))", "2 values of the random number at"),
        ("await self.store.echo(int(time.time()))", "2 values of the clock at"),
        ("await self.store.echo(datetime.datetime.now())", "2 values of the clock at"),
    ],
)
def test_a_number_that_is_only_sampled_is_a_bound(body, bound, program):
    verdict = q.check(program(body, SAFE))
    assert verdict.proved and verdict.bounds[0].startswith(bound), verdict


def test_a_predicate_sees_each_state_within_a_cascade(program):
    body = """
    async def enter():
        self.inside += 1
        await asyncio.sleep(0)
        self.inside -= 1
    await asyncio.gather(enter(), enter())
    """
    members = "inside = 0\ndef invariant_alone(self): return self.inside < 2"
    assert q.check(program(body, members)).violated == ["alone"]


def test_a_predicate_reads_an_object_that_is_not_plain_data(program):
    body = """
    async with self.lock:
        await asyncio.sleep(0)
    """
    members = "def start(self): self.lock = asyncio.Lock()\ndef invariant_free(self): return "
    assert q.check(program(body, members + "not self.lock.locked()")).violated == ["free"]
    assert q.check(program(body, members + "not self.lock._waiters")).proved


CLEANING = """
self.holds = True
try:
    await self.store.echo("work")
finally:
    await {}
    self.holds = False
"""


def test_a_cancellation_can_come_at_any_await(program):
    members = (
        "holds = False\ndef invariant_freed(self): return bool(self.suspended()) or not self.holds"
    )
    # A release that fails would leave the flag set too.
    members += "\nassumes = ['no-failed-calls']"
    careless = program(CLEANING.format("self.store.echo('release')"), members)
    assert q.check(careless).proved
    verdict = q.check(careless, set={"max_cancellations": 1})
    assert verdict.violated == ["freed"] and "cancel on_input" in str(verdict)

    # This await is over before any reply could come.
    brief = program(CLEANING.format("asyncio.sleep(0)"), f"{members}\nmax_cancellations = 1")
    assert q.check(brief).violated == ["freed"]

    careful = CLEANING.replace("await {}", "pass")
    assert q.check(program(careful, f"{members}\nmax_cancellations = 2")).proved


def test_a_cancellation_can_come_at_a_sleep_of_no_time(program):
    # The cancellation once joined the end of the turn, when the task had gone on already.
    body = "self.is_busy = True\nawait asyncio.sleep(0)\nself.is_busy = False"
    members = "max_cancellations, is_busy = 1, False\ndef is_final(self): return not self.is_busy"
    assert q.check(program(body, members)).violated == ["no-deadlock"]


@pytest.mark.parametrize(
    ("release", "is_right"),
    [("{}", False), ("asyncio.gather({})", False), ("asyncio.shield({})", True)],
)
def test_a_cancelled_call_may_never_have_been_sent(release, is_right, program):
    # On reliable links each call once arrived, so a release seemed to need no shield.
    call = release.format("self.locks.put('released', True)")
    members = """
    max_cancellations, locks = 1, q.role(q.services.KeyValueStore)
    @staticmethod
    def is_final(locks): return "released" in locks.data
    """
    verdict = q.check(program(f"try: await asyncio.sleep(1)\nfinally: await {call}", members))
    assert verdict.proved == is_right
    assert is_right or "cancel on_input before a call is sent" in str(verdict)


def test_a_reply_can_come_between_a_plain_handler_and_the_task_that_it_wakes(program):
    members = """
    log = ""
    def start(self): self.poked = asyncio.Event()
    def on_message(self, sender, message):
        self.log += "poke "
        self.poked.set()
    def invariant_apart(self): return self.outcomes != ("poke reply wake ",)
    """
    body = """
    async def sleeper():
        await self.poked.wait()
        self.log += "wake "
    task = asyncio.create_task(sleeper())
    q.spawn(self.poker.poke())
    await self.store.echo(0)
    self.log += "reply "
    await task
    return self.log
    """
    top = "class Poker(q.Service):\n    def poke(self): self.send(self.caller, 'poke')"
    members = f"{textwrap.dedent(members)}poker = q.role(Poker)"
    assert q.check(program(body, members, top)).violated == ["apart"]


def test_a_cancellation_may_never_come(program):
    members = "max_cancellations = 1\ndef eventually_always_over(self): return not self.suspended()"
    assert q.check(program("await asyncio.Event().wait()", members)).violated == ["over"]


@pytest.mark.parametrize(
    ("line", "words"),
    [
        ("socket.create_connection(('127.0.0.1', PORT))", "real socket"),
        ("await asyncio.open_connection('127.0.0.1', PORT)", "real socket"),
        ("threading.Thread(target=print).start()", "starts a thread"),
        ("await asyncio.to_thread(print)", "starts a thread"),
        ("subprocess.run(['touch', FILE])", "starts a subprocess"),
        ("await asyncio.create_subprocess_exec('touch', FILE)", "starts a subprocess"),
        ("open(FILE, 'w')", "changes a real file"),
        ("sqlite3.connect(FILE)", "changes a real file"),
        ("sqlite3.connect(':memory:').execute(f'attach {FILE!r} as x')", "changes a real file"),
        ("sqlite3.Connection(':memory:')", "with the real clock"),
        ("sqlite3.connect('file:x?mode=memory&cache=shared', uri=True)", "all replays would share"),
        ("threading.Event().wait()", "blocks until another thread"),
        ("hash('user') % 2", "differs from one real process to the next"),
        ("time.sleep(1)", "blocks all tasks"),
        ("ESCAPED[0]()", "the real time"),
    ],
)
def test_the_outside_is_refused_with_its_line_and_never_reached(line, words, program, tmp_path):
    with socket.create_server(("127.0.0.1", 0)) as server:
        file = tmp_path / "touched"
        top = f"PORT, FILE, ESCAPED = {server.getsockname()[1]}, {str(file)!r}, (time.time,)"
        body = f"with contextlib.suppress(Exception):\n    {line}"
        with pytest.raises(q.ProtocolError, match=words) as refused:
            q.check(program(body, SAFE, top))

        assert line in str(refused.value) and not file.exists()
        server.setblocking(False)
        with pytest.raises(BlockingIOError):
            server.accept()


def test_code_that_does_not_repeat_itself_gets_no_verdict(program):
    # The counter is in a module of Python, where the inspection does not look.
    body = "for _ in range(3): await self.store.echo(threading.Thread().name)"
    with pytest.raises(q.ProtocolError, match="does not repeat itself|gives different results"):
        q.check(program(body, SAFE))


def test_the_clock_is_virtual_however_code_has_named_it(assert_outcomes):
    top = """
    from time import monotonic
    class Timer:
        clock = time.monotonic
    def read(clock=time.monotonic): return clock()
    """
    body = """
    readers = [monotonic, Timer().clock, read, asyncio.get_running_loop().time]
    starts = [reader() for reader in readers]
    await asyncio.sleep(100)
    return all(reader() - start >= 100 for reader, start in zip(readers, starts))
    """
    assert_outcomes(body, [True], top=top)


@pytest.mark.parametrize(
    "today",
    [
        "time.strftime('%F')",
        "time.asctime()[:10]",
        "sqlite3.connect(':memory:').execute('select date()').fetchone()",
        "sqlite3.connect(':memory:').execute('select current_date').fetchone()",
    ],
)
def test_a_date_that_is_read_in_c_is_virtual_too(today, assert_outcomes):
    # With the real clock, no lease in a database would ever expire.
    body = f"before = {today}\nawait asyncio.sleep(2 * 86_400)\nreturn before == {today}"
    assert_outcomes(body, [False], SERIALIZABLE * ("sqlite3" in today), is_bounded=True)


@pytest.mark.parametrize("draw", ["random.getrandbits(32)", "os.urandom(1)[0]"])
def test_a_random_number_that_may_pick_a_shard_is_both_even_and_odd(draw, assert_outcomes):
    assert_outcomes(f"return {draw} % 2", [0, 1], is_bounded=True)


@pytest.mark.parametrize(
    "top",
    [
        "now = functools.partial(datetime.datetime.now, datetime.timezone.utc)",
        "now = datetime.datetime.now",
    ],
)
def test_a_clock_that_was_looked_up_on_import_is_virtual_too(top, program):
    # A partial function read the real clock unseen, so no deadline ever passed.
    body = "start = now()\nawait asyncio.sleep(100)\nassert (now() - start).total_seconds() < 60"
    assert q.check(program(body, SAFE, top)).violated == ["no-exception"]


def test_a_verdict_says_that_a_boot_has_only_one_time(program):
    # Two boots within one second get the same epoch, and no search tries that.
    members = """
    epoch = q.durable(0)
    def start(self):
        assert int(time.time()) > self.epoch
        self.epoch = int(time.time())
    """
    verdict = q.check(program("pass", textwrap.dedent(members) + SAFE))
    assert "1 value of the clock at program0.py:15 (a month after a crash)" in verdict.bounds[-1]
    assert "its clock is never set back" in verdict.assumes


def test_a_seed_decides_what_the_functions_of_random_return(assert_outcomes):
    # Code that gives a seed to the module once got new results all the same.
    body = """
    draws = []
    for _ in range(2):
        random.seed(7)
        await self.store.echo(0)
        draws.append((random.random(), random.choice("abc"), random.getrandbits(128)))
    return draws[0] == draws[1]
    """
    assert_outcomes(body, [True])


def test_the_spare_number_of_gauss_does_not_reach_another_replay(program):
    body = "await asyncio.gather(self.store.echo(random.gauss(0, 1)), self.store.echo(0))"
    assert q.check(program(body, SAFE)).proved


def test_sql_can_put_its_rows_in_either_random_order(assert_outcomes):
    query = "select * from (select 1 union select 2) order by random()"
    body = f"return sqlite3.connect(':memory:').execute({query!r}).fetchone()[0]"
    assert_outcomes(body, [1, 2], SERIALIZABLE, is_bounded=True)


def test_a_loop_that_spins_until_a_deadline_ends(program):
    # The simulator once went beyond the bound on such a loop, and so contradicted the search.
    body = """
    end = time.monotonic() + 0.01
    while time.monotonic() < end:
        await asyncio.sleep(0)
    return "late"
    """
    assert q.check(program(body, SAFE)).violated == ["done"]


def test_a_long_wait_is_no_violation_of_liveness(program):
    # Random runs once ended after a minute.
    members = "def eventually_always_done(self): return bool(self.outcomes)"
    assert not q.check(program("for _ in range(2): await asyncio.sleep(600)", members)).violated


def test_each_process_has_its_own_copy_of_a_cache(write):
    # With one cache for all, both processes got one id, and both agreed on their leader.
    source = """
        import asyncio, functools, uuid

        @functools.cache
        def node_id(): return uuid.uuid4().hex

        @functools.cache
        def settings(): return {}

        class Node(q.Protocol, n=2, f=0):
            name = leader = None

            async def on_input(self):
                await asyncio.sleep(1)
                assert node_id() == node_id()
                self.name, self.leader = node_id(), settings().setdefault("leader", node_id())

            @staticmethod
            def invariant_distinct(processes):
                return not processes[0].name or processes[0].name != processes[1].name

            @staticmethod
            def invariant_agree(processes):
                return len({process.leader for process in processes} - {None}) <= 1
        """
    node = load(str(write(source)), "Node")
    assert q.check(node, require="distinct").proved
    assert q.check(node, require="agree").violated == ["agree"]


def test_no_two_replays_share_the_server_of_fakeredis(write):
    # fakeredis finds a server by a random id, and each replay once drew the same one.
    source = """
        import asyncio, fakeredis

        class Node(q.Protocol, n=2, f=0):
            redis, links, has_won = q.role(fakeredis.FakeRedis), "reliable", False

            async def on_input(self):
                self.has_won = await self.redis.set("lock", 1, nx=True)

            @staticmethod
            def invariant_one_winner(processes):
                return not all(process.has_won for process in processes)

            @staticmethod
            def invariant_some_winner(processes):
                return any(process.has_won is not None for process in processes)
        """
    assert q.check(load(str(write(source)), "Node")).proved


def test_the_real_functions_are_back_after_a_check(program):
    def current():
        return time.time, os.urandom, random.Random.random, vars(datetime.datetime)["now"]

    before = current()
    q.check(program("await asyncio.sleep(1)", SAFE))
    assert current() == before


@pytest.mark.parametrize(
    "body",
    [
        "self.task = asyncio.create_task(self.store.echo(0))\nself.task.add_done_callback(len)",
        "async def fail(): raise KeyError\nasyncio.create_task(fail())",
        "async def fail(): assert False\nasyncio.create_task(fail())\nawait asyncio.sleep(1)",
        "async def fail(): raise KeyError\nself.both = asyncio.gather(fail(), asyncio.sleep(0))",
        "async def fail(): raise KeyError\n"
        "async def beat():\n    while True: await asyncio.sleep(1)\n"
        "self.tasks = asyncio.create_task(fail()), asyncio.create_task(beat())",
        "try: assert await asyncio.sleep(0)\nfinally: await self.store.echo(0)",
    ],
)
def test_an_exception_that_nobody_catches_is_a_violation(body, program):
    assert q.check(program(body, SAFE)).violated == ["no-exception"]


@pytest.mark.parametrize(
    ("body", "words"),
    [
        ("asyncio.sleep(1)", "never awaited"),
        ("await asyncio.sleep(1)\nself.store.echo(0)", "never awaited"),
        ("try: await asyncio.sleep(self.dealy)\nexcept Exception: pass", "hides this"),
        ("async with LOCK: pass", "one Lock for all processes"),
    ],
)
def test_a_mistake_that_would_make_the_code_do_less_is_refused(body, words, program):
    with pytest.raises(q.ProtocolError, match=words):
        q.check(program(body, SAFE, top="LOCK = asyncio.Lock()"))


def test_under_synchrony_timers_are_searched_and_clock_readings_are_sampled(program):
    timely = "await asyncio.wait_for(self.store.echo(None), 1)"
    verdict = q.check(program(timely, f"{SAFE}\ntiming = 'synchronous'"))
    assert str(verdict).startswith("proved only if no process pauses")

    measured = "start = time.time()\nawait self.store.echo(0)\nassert time.time() - start < {}"
    verdict = q.check(
        program(measured.format(1), f"{SAFE}\ntiming = 'synchronous'"), guided=5, verbose=True
    )
    assert verdict.outcome == "no-violation" and "Only random runs were made" in str(verdict)
    assert q.check(program(measured.format(0.001), f"{SAFE}\ntiming = 'synchronous'")).violated


def test_a_crash_can_come_between_a_call_and_a_later_write_to_disk(write):
    source = """
    import asyncio

    class Bank(q.Service):
        charges = 0
        def charge(self): self.charges += 1
        def invariant_once(self): return self.charges <= 1

    class Shop(q.Protocol, n=1, f=0):
        bank, links, repeat_requests, is_paid = q.role(Bank), "reliable", True, q.durable(False)

        async def on_input(self):
            if not self.is_paid:
                self.is_paid = BEFORE
                task = asyncio.create_task(self.bank.charge())
                await asyncio.sleep(0)
                self.is_paid = True
                await task
    """
    assert q.check(load(str(write(source.replace("BEFORE", "False"))), None)).violated == ["once"]
    assert q.check(load(str(write(source.replace("BEFORE", "True"), "first.py")), None)).proved


def test_a_counterexample_shows_the_lines_of_the_module_and_can_be_replayed(write, tmp_path):
    (tmp_path / "wallet.py").write_text(
        "import asyncio\n\n"
        "async def add(store):\n"
        "    count = await asyncio.wait_for(store.get('count', 0), None)\n"
        "    await store.put('count', count + 1)\n"
    )
    source = """
    import wallet

    class Worker(q.Protocol, n=2, f=0):
        store, is_done = q.role(q.services.KeyValueStore), False

        async def on_input(self):
            await wallet.add(self.store)
            self.is_done = True

        @staticmethod
        def invariant_counted(processes, store):
            assert sum(p.is_done for p in processes) <= store.data.get("count", 0)
    """
    write(source, "design.py")
    checked = quorate("check", "design.py", "--trace", "run.jsonl", cwd=tmp_path)
    assert "wallet.py:5: await store.put('count', count + 1)" in checked.stdout
    assert quorate("replay", "run.jsonl", cwd=tmp_path).returncode == 0

    saved = quorate("check", "design.py", "--checkpoint", "search", cwd=tmp_path)
    assert saved.returncode == 2 and "checked by replay" in saved.stderr
