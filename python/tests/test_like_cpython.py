"""Where a replay was once kinder than CPython, or harsher: timers, logging, generators, times."""

import asyncio
import contextlib
import logging
import socket
import textwrap

import pytest
from test_asyncio import SAFE, assert_outcomes, program  # noqa: F401

import quorate as q
from quorate._check.loading import load

# ruff: noqa: F811


def on_the_standard_loop(body, top=""):
    """Returns what the body of an `async def` returns without Quorate."""
    namespace = {"asyncio": asyncio, "contextlib": contextlib}
    body = textwrap.indent(textwrap.dedent(body), " " * 4)
    exec(f"{textwrap.dedent(top)}\nasync def main():\n{body}", namespace)
    return asyncio.run(namespace["main"]())


# Timers with equal deadlines.

#: A pool that loses its slot if a waiter times out just after it was woken.
POOL = """
    class Slots:
        def __init__(self):
            self.free, self.waiters = 1, []

        async def acquire(self):
            if self.free:
                self.free -= 1
            else:
                self.waiters.append(asyncio.get_running_loop().create_future())
                await self.waiters[-1]

        def release(self):
            while self.waiters:
                if not (waiter := self.waiters.pop(0)).done():
                    return waiter.set_result(None)
            self.free += 1

    async def use(slots, work, patience):
        with contextlib.suppress(TimeoutError):
            async with asyncio.timeout(patience):
                await slots.acquire()
                try:
                    await asyncio.sleep(work)
                finally:
                    slots.release()
    """


@pytest.mark.parametrize("model", ["", "timing = 'synchronous'", "clocks = q.Clocks()"])
def test_a_waiter_can_time_out_just_after_an_equal_sleep_has_woken_it(model, program):
    # This was proved, and lost its slot in 71 of 100 runs on a busy loop.
    body = """
        slots = Slots()
        await asyncio.gather(use(slots, 0.005, None), use(slots, 0.005, 0.005))
        return slots.free
        """
    kept = "def invariant_kept(self): return self.outcomes != (0,)"
    assert q.check(program(body, f"{model}\n{kept}", POOL)).violated == ["kept"]


#: Ways to set a timer for "a" and then one for "b", both with one deadline.
TIES = {
    "call_later": "loop.call_later(1, log.append, 'a'); loop.call_later(1, log.append, 'b')",
    "call_at": "loop.call_at(at, log.append, 'a'); loop.call_at(at, log.append, 'b')",
    "call_at, with a reading between": (
        "loop.call_at(at, log.append, 'a'); loop.time(); loop.call_at(at, log.append, 'b')"
    ),
    "call_later, with a reading between": (
        "loop.call_later(1, log.append, 'a'); loop.time(); loop.call_later(1, log.append, 'b')"
    ),
    "in the past": "loop.call_at(at - 5, log.append, 'a'); loop.call_at(at - 5, log.append, 'b')",
    "two sleeps": "await asyncio.gather(note('a'), note('b'))",
}


@pytest.mark.parametrize("name", TIES)
def test_timers_with_one_deadline_fire_in_either_order(name, assert_outcomes):
    body = f"""
        loop, log = asyncio.get_running_loop(), []
        at = loop.time() + 1
        async def note(name):
            await asyncio.sleep(1)
            log.append(name)
        {TIES[name]}
        await asyncio.sleep(2)
        return "".join(log)
        """
    assert_outcomes(body, ["ab", "ba"], "max_overlaps = 3")


def test_a_reply_can_come_between_two_timers_with_one_deadline(program):
    body = """
        log = []
        for _ in range(2):
            asyncio.get_running_loop().call_later(1, log.append, "timer")
        log.append(await self.store.echo("reply"))
        await asyncio.sleep(2)
        return log
        """
    never = "def invariant_never(self): return self.outcomes != (['timer', 'reply', 'timer'],)"
    assert q.check(program(body, never)).violated == ["never"]


@pytest.mark.parametrize("delays", [(2, 1), (-1, -2)])
def test_timers_with_two_deadlines_keep_their_order(delays, assert_outcomes):
    body = f"""
        log = []
        for delay in {delays}:
            asyncio.get_running_loop().call_later(delay, log.append, delay)
        await asyncio.sleep(3)
        return log
        """
    assert_outcomes(body, [sorted(delays)], "max_overlaps = 3")


# Logging.


@pytest.fixture
def logger(request):
    """Returns the code that makes `log`, a logger which no other test has."""
    name = f"checked.{request.node.name}"
    yield f"import logging\nlog = logging.getLogger({name!r})\nlog.propagate = False\n"
    for handler in logging.getLogger(name).handlers:
        handler.close()


#: The set-up of a logger, and a call of it that raises an exception in every real run.
RAISING = {
    "a reserved key": ("", "log.warning('late', extra={'name': 'report'})"),
    "an unknown keyword": ("", "log.error('late', job=1)"),
    "a filter": ("log.addFilter(lambda record: record.job)", "log.warning('late')"),
    "a filter of a handler": (
        "log.addHandler(logging.StreamHandler())\nlog.handlers[0].addFilter(lambda it: it.job)",
        "log.warning('late')",
    ),
    "a handler": (
        "class Alarm(logging.Handler):\n    def emit(self, record): record.job\n"
        "log.addHandler(Alarm())",
        "log.warning('late')",
    ),
    "a guarded line": ("log.setLevel('DEBUG')", "log.isEnabledFor(logging.DEBUG) and 1 / 0"),
}


@pytest.mark.parametrize("name", RAISING)
def test_an_exception_from_logging_is_a_violation(name, logger, program):
    set_up, call = RAISING[name]
    verdict = q.check(program(f"await asyncio.sleep(1)\n{call}", SAFE, logger + set_up))
    assert verdict.violated == ["no-exception"], verdict


def test_a_message_is_formatted_only_if_its_level_is_enabled(logger, assert_outcomes):
    body = """
        rows = [1, 2, 3]
        class Peek:
            def __str__(self): return str(rows.pop())
        await asyncio.sleep(0)
        log.debug("next: %s", Peek())
        log.warning("next: %s", Peek())
        log.warning("a handler survives %d", "this")
        return rows
        """
    assert_outcomes(body, [[1, 2]], top=logger)


def test_a_time_in_the_log_puts_no_bound_on_a_proof(logger, assert_outcomes):
    handler = "log.addHandler(logging.StreamHandler())\n"
    handler += "log.handlers[0].setFormatter(logging.Formatter('%(asctime)s %(message)s'))"
    body = """
        start = time.time()
        await self.store.echo(0)
        for text in ("%s", "%.3f", "%d"):
            log.warning(text, time.time() - start)
        """
    assert_outcomes(body, [None], "timing = 'synchronous'", logger + handler)


def test_the_log_of_a_check_goes_nowhere(logger, program, tmp_path, capfd):
    file = tmp_path / "log"
    with socket.socket(type=socket.SOCK_DGRAM) as server:
        server.bind(("127.0.0.1", 0))
        server.setblocking(False)
        handlers = f"""
            import logging.handlers

            class Shipper(logging.Handler):
                def emit(self, record):
                    with socket.socket(type=socket.SOCK_DGRAM) as client:
                        client.sendto(self.format(record).encode(), {server.getsockname()})

            log.addHandler(Shipper())
            log.addHandler(logging.StreamHandler())
            log.addHandler(logging.handlers.RotatingFileHandler({str(file)!r}, maxBytes=1))
            log.addHandler(logging.handlers.DatagramHandler(*{server.getsockname()}))
            """
        top = logger + textwrap.dedent(handlers)
        design = program("await asyncio.sleep(1)\nlog.warning('checked')", SAFE, top)
        assert q.check(design).proved
        with pytest.raises(BlockingIOError):
            server.recv(100)

        design.main.__globals__["log"].warning("afterwards")
    assert file.read_text() == capfd.readouterr().err == "afterwards\n"


# Async generators.

GENERATORS = """
    async def rows(log):
        try:
            yield
        finally:
            log.append("closed")

    async def outer(log):
        async for _ in rows(log):
            yield

    async def waiting(log):
        try:
            yield
        finally:
            await asyncio.sleep(0)
            log.append("closed")

    async def hold(log, then):
        generator = rows(log)
        await anext(generator)
        await then()

    async def fail():
        raise KeyError
    """

#: Ways to abandon a generator.
ABANDONED = {
    "break": "async for _ in rows(log): break",
    "del": "generator = rows(log); await anext(generator); del generator",
    "within another": "async for _ in outer(log): break",
    "that waits as it closes": "async for _ in waiting(log): break",
    "a return": "await hold(log, lambda: asyncio.sleep(0))",
    "an exception": "with contextlib.suppress(KeyError): await hold(log, fail)",
    "a task that ends": "asyncio.create_task(hold(log, lambda: asyncio.sleep(0)))",
    "a task that is cancelled": (
        "asyncio.get_running_loop().call_soon("
        "asyncio.create_task(hold(log, asyncio.Event().wait)).cancel)"
    ),
}


@pytest.mark.parametrize("name", ABANDONED)
def test_an_abandoned_generator_closes_in_the_turn_in_which_cpython_closes_it(
    name, assert_outcomes
):
    body = f"""
        log = []
        {ABANDONED[name]}
        for turn in range(7):
            await asyncio.sleep(0)
            log.append(turn)
        return log
        """
    expected = on_the_standard_loop(body, GENERATORS)
    assert "closed" in expected
    assert_outcomes(body, [expected], top=GENERATORS)


# Times without numbers.

#: Code that is right with floats. `took` is the difference of two readings of the clock.
RIGHT_WITH_FLOATS = {
    "timedelta": "datetime.timedelta(seconds=took)",
    "type": "assert type(took) is float",
    "marshal": "import marshal; marshal.dumps(took)",
    "another exception": (
        "try: datetime.timedelta(seconds=took)\nexcept TypeError: raise ValueError('no number')"
    ),
    "a wrong result": "return None if type(took) in (int, float) else 'no number'",
    "a later step": ("is_number = type(took) is float\nawait self.store.echo(0)\nassert is_number"),
    "a broad except": "try: datetime.timedelta(seconds=took)\nexcept Exception: return 'failed'",
}

TOOK = "start = time.monotonic()\nawait asyncio.sleep(1)\ntook = time.monotonic() - start\n"


@pytest.mark.parametrize("name", RIGHT_WITH_FLOATS)
def test_a_time_without_a_number_causes_no_counterexample(name, program):
    design = program(TOOK + RIGHT_WITH_FLOATS[name], SAFE)
    assert q.check(design).proved
    assert not q.sweep(design, runs=3).violated


def test_a_time_without_a_number_hides_no_counterexample(program):
    body = TOOK + "with contextlib.suppress(TypeError):\n"
    body += "    return datetime.timedelta(seconds=took).days"
    assert q.check(program(body, SAFE)).violated == ["done"]


def test_a_time_without_a_number_fails_no_predicate(program):
    typed = """
        lease = None
        def invariant_typed(self): return self.lease is None or type(self.lease[1]) is float
        """
    assert q.check(program(TOOK + "self.lease = [asyncio.Lock(), took]", typed)).proved


def test_a_counterexample_that_needs_one_exact_time_survives_plain_numbers(program):
    verdict = q.check(program(TOOK + "return 'hit' if 7 < took < 7.001 else None", SAFE))
    assert verdict.violated == ["done"]


def test_httpx_can_measure_a_request(program):
    application = """
        import httpx

        async def app(scope, receive, send):
            await asyncio.sleep(0.01)
            await send({"type": "http.response.start", "status": 200, "headers": []})
            await send({"type": "http.response.body", "body": b""})
        """
    body = """
        async with httpx.AsyncClient(transport=httpx.ASGITransport(app)) as client:
            assert (await client.get("http://shop/")).status_code == 200
        """
    assert q.check(program(body, SAFE, application)).proved


# Actions.


@pytest.mark.parametrize("wait", ["asyncio.sleep(0)", "asyncio.sleep(1)"])
@pytest.mark.parametrize("overlaps", [1, 3])
def test_two_runs_of_one_action_never_overlap(wait, overlaps, write):
    source = f"""
        import asyncio

        class Flusher(q.Protocol, n=1, f=0):
            flushes, max_overlaps = 0, {overlaps}

            @q.action
            async def flush(self):
                if self.flushes < 2:
                    await {wait}
                    self.flushes += 1

            def invariant_twice(self): return self.flushes <= 2
            def invariant_once(self): return self.flushes <= 1
        """
    flusher = load(str(write(source)), "Flusher")
    assert q.check(flusher, require="twice").proved
    assert q.check(flusher, require="once").violated == ["once"]


# Work of unknown length.


def test_only_a_sleep_without_a_duration_can_outlast_a_longer_timeout(assert_outcomes):
    body = """
        try:
            async with asyncio.timeout(2):
                await {}
        except TimeoutError:
            return "late"
        """
    assert_outcomes(body.format("asyncio.sleep(1)"), [None])
    assert_outcomes(body.format("q.sleep()"), [None, "late"])


def test_the_advice_on_a_thread_keeps_the_race_around_it(program):
    body = """
        totals = [0]
        async def add():
            totals[0] = await to_thread(sum, [totals[0], 1])
        await asyncio.gather(add(), add())
        assert totals == [2]
        """
    with pytest.raises(q.ProtocolError, match=r"await q.sleep\(\) before and after it"):
        q.check(program(body, SAFE, "from asyncio import to_thread"))

    advised = """
        async def to_thread(function, argument):
            await q.sleep()
            result = function(argument)
            await q.sleep()
            return result
        """
    assert q.check(program(body, SAFE, advised)).violated == ["no-exception"]


# The order of a set.


class Locks(q.Service):
    held = frozenset()

    def take(self, name):
        is_free = name not in self.held
        self.held |= {name}
        return is_free


@pytest.mark.parametrize(
    ("order", "is_refused"),
    [
        (set, True),
        (lambda names: enumerate(frozenset(names)), True),
        (lambda names: zip(set(names), "ab", strict=True), True),
        (lambda names: (name.upper() for name in set(names)), True),
        (lambda names: sorted(set(names)), False),
        (lambda names: set(map(len, names)), False),
    ],
)
def test_a_loop_that_waits_is_refused_if_real_processes_differ_in_its_order(order, is_refused):
    class Transfer(q.Protocol, n=2, f=0):
        links, locks, has_failed = "reliable", q.role(Locks), False

        async def on_input(self):
            async with asyncio.timeout(None):
                for account in order(["savings", "loan"]):
                    if not await self.locks.take(account):
                        self.has_failed = True
                        return

        @staticmethod
        def invariant_one_wins(processes):
            assert not all(process.has_failed for process in processes)

    if is_refused:
        with pytest.raises(q.ProtocolError, match="loop over a set"):
            q.check(Transfer)
    else:
        assert q.check(Transfer).proved


@pytest.mark.parametrize(("limit", "outcome"), [(0.0105, "violated"), (0.0125, "proved")])
def test_deadlines_within_a_millisecond_may_be_due_in_one_turn(limit, outcome):
    class Hurried(q.Protocol, n=1, f=0):
        is_late = False

        async def on_input(self):
            timer = asyncio.get_running_loop().call_later(limit, self.give_up)
            await asyncio.sleep(0.0101)
            timer.cancel()

        def give_up(self):
            self.is_late = True

        def invariant_is_in_time(self):
            return not self.is_late

    assert q.check(Hurried).outcome == outcome
