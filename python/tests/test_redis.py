"""A client of redis-py keeps its options, its pipelines and its retries in a check."""

import asyncio

import fakeredis
import pytest
import redis.asyncio
from redis.asyncio.retry import Retry
from redis.backoff import NoBackoff

import quorate as q
from quorate.redis import Server, connect


def patient(server, **options):
    """Returns a client that has no timeouts."""
    return connect(redis.asyncio.Redis(socket_timeout=None, **options), server)


class Client(q.Protocol, n=1, f=0):
    server, links = q.role(Server), "reliable"

    def is_final(self):
        return not self.suspended()


def test_a_client_decodes_its_replies():
    class Worker(Client, n=2, f=0):
        has_freed_another = False

        async def on_input(self):
            client = patient(self.server, decode_responses=True)
            me = f"worker{int(self.me)}"
            if await client.set("lock", me, nx=True, ex=5) and await client.get("lock") == me:
                self.has_freed_another = await client.getdel("lock") not in (me, None)

        def invariant_frees_only_its_own(self):
            assert not self.has_freed_another

    assert q.check(Worker, require="frees-only-its-own").violated == ["frees-only-its-own"]


def test_a_client_whose_decoding_is_cut_out_is_refused():
    class Reader(Client):
        server = q.role(fakeredis.FakeRedis)

        async def on_input(self):
            client = redis.asyncio.Redis(decode_responses=True)
            client.execute_command = self.server.execute_command
            await client.set("lock", "me")
            assert await client.get("lock") != "me"

    with pytest.raises(q.ProtocolError, match="gets bytes"):
        q.check(Reader)


class Pusher(Client):
    links, retries = "tcp", q.parameter(-1)

    async def on_input(self):
        options = {"retry": Retry(NoBackoff(), self.retries)} if self.retries >= 0 else {}
        client = connect(redis.asyncio.Redis(**options), self.server)
        try:
            await client.rpush("jobs", "job")
        except redis.TimeoutError:
            pass

    @staticmethod
    def invariant_pushed_once(server):
        assert server.llen("jobs") <= 1


def test_the_retry_of_a_client_with_default_options_pushes_twice():
    assert q.check(Pusher, require="pushed-once").violated == ["pushed-once"]


@pytest.mark.parametrize("links", ["tcp", "lossy"])
def test_without_retries_a_connection_pushes_once(links):
    assert q.check(Pusher, require="pushed-once", links=links, set={"retries": 0}).proved


class Adder(Client, n=2, f=0):
    has_added, watches = False, q.parameter(True)

    async def on_input(self):
        async def add_one(pipeline):
            count = int(await pipeline.get("count") or 0)
            pipeline.multi()
            pipeline.set("count", count + 1)

        await patient(self.server).transaction(add_one, "count" if self.watches else "other")
        self.has_added = True

    @staticmethod
    def invariant_no_lost_update(processes, server):
        assert sum(process.has_added for process in processes) <= int(server.get("count") or 0)


def test_watch_belongs_to_one_connection():
    class Watcher(Client):
        async def on_input(self):
            client = patient(self.server)
            async with client.pipeline() as pipeline:
                await pipeline.watch("count")
                await client.set("count", 1)
                pipeline.multi()
                await pipeline.set("count", 2).execute()

    verdict = q.check(Watcher)
    assert verdict.violated == ["no-exception"] and "WatchError" in str(verdict)


@pytest.mark.full_size
def test_watch_prevents_a_lost_update():
    assert q.check(Adder).proved
    assert q.check(Adder, set={"watches": False}).violated == ["no-lost-update"]


@pytest.mark.parametrize("protocol", [2, 3])
def test_replies_and_errors_are_those_of_redis_py(protocol):
    class Reader(Client):
        # After a failed call, the client would send its increment again.
        assumes = ["no-failed-calls"]

        async def on_input(self):
            client = patient(self.server, db=1, protocol=protocol)
            pipeline = client.pipeline().incr("a").hset("h", "k", "v").zadd("z", {"m": 1.5})
            pipeline.hgetall("h").zscore("z", "m").get("none").lrange("none", 0, -1).hincrby(
                "h", "k"
            )
            *replies, error = await pipeline.execute(raise_on_error=False)
            assert replies == [1, 1, 1, {b"k": b"v"}, 1.5, None, []]
            assert type(error) is redis.ResponseError

            # The client loads a script once the server has said that it does not know it.
            assert await client.register_script("return redis.call('get', 'a')")() == b"1"
            assert await patient(self.server).get("a") is None

    assert q.check(Reader).proved


@pytest.mark.parametrize("is_atomic", [False, pytest.param(True, marks=pytest.mark.full_size)])
def test_only_a_transaction_keeps_other_clients_out_of_a_pipeline(is_atomic):
    class Counter(Client, n=2, f=0):
        has_gap = False

        async def on_input(self):
            pipeline = patient(self.server).pipeline(transaction=is_atomic)
            first, second = await pipeline.incr("a").incr("a").execute()
            self.has_gap = second != first + 1

        def invariant_no_gap(self):
            assert not self.has_gap

    verdict = q.check(Counter)
    assert verdict.proved if is_atomic else verdict.violated == ["no-gap"], verdict


MISTAKES = {
    "only answers requests": lambda self: patient(self.server).pubsub().subscribe("news"),
    "lpop for blpop": lambda self: patient(self.server).blpop("jobs"),
    "not a redis.client.Redis": lambda self: connect(redis.Redis(), self.server).get("a"),
    "needs a role of quorate.redis.Server": lambda self: patient(self.bare).get("a"),
}


@pytest.mark.parametrize("words", MISTAKES)
def test_what_cannot_be_served_is_refused(words):
    call = MISTAKES[words]

    class Mistaken(Client):
        bare = q.role(fakeredis.FakeRedis)

        async def on_input(self):
            await asyncio.sleep(0)
            await call(self)

    with pytest.raises(q.ProtocolError, match=words):
        q.check(Mistaken)


class Holder(Client):
    holds = False

    async def on_input(self):
        self.holds = await patient(self.server).set("lock", "me", px=100)
        await asyncio.sleep(10)
        self.holds = False


class BareHolder(Holder):
    server = q.role(fakeredis.FakeRedis)

    async def on_input(self):
        self.holds = await self.server.set("lock", "me", px=100)


@pytest.mark.parametrize(
    ("design", "read"),
    [
        (Holder, lambda server: server.exists("lock")),
        (Holder, lambda server: server.keys()),
        (BareHolder, lambda server: server.get("lock")),
    ],
)
def test_an_invariant_that_needs_a_key_not_to_expire_is_refused(design, read):
    # The clock of the server stood still after its last command, so this was proved.
    class Trusting(design):
        def invariant_has_key(self, server):
            assert not self.holds or read(server)

    with pytest.raises(q.ProtocolError, match="whether the key 'lock' has expired"):
        q.check(Trusting)


def test_an_invariant_may_ask_whether_a_key_expires_but_not_when():
    class Expiring(BareHolder):
        def invariant_expires(self, server):
            assert not self.holds or server.ttl("lock") != -1

    class Lasting(BareHolder):
        def invariant_lasts(self, server):
            return not self.holds or not 0 <= server.pttl("lock") < 5

    assert q.check(Expiring).outcome == "proved"
    with pytest.raises(q.ProtocolError, match="time to live has expired"):
        q.check(Lasting)


def test_an_expiry_may_not_start_an_obligation_unnoticed():
    class Stepping(BareHolder):
        def leads_to_lets_go(self, server):
            return not server.exists("lock"), not self.holds

    with pytest.raises(q.ProtocolError, match="whether the key 'lock' has expired"):
        q.check(Stepping)


@pytest.mark.parametrize(
    ("holds", "words"),
    [
        (lambda server: server.hexists("locks", "job"), "a field of the key 'locks' has expired"),
        (lambda server: server.ttl("lock") not in (3, 4), "time to live has expired"),
        (lambda server: server.time()[0] > 0, "the number of a clock"),
    ],
    ids=["field", "ttl", "time"],
)
def test_other_replies_that_change_with_time_are_refused(holds, words):
    class Timed(q.Protocol, n=1, f=0):
        server, links, is_done = q.role(Server), "reliable", False

        async def on_input(self):
            await self.server.set("lock", "me", ex=30)
            await self.server.hsetex("locks", "job", "me", ex=30)
            self.is_done = True

        def invariant_is_timeless(self, server):
            return not self.is_done or bool(holds(server))

    with pytest.raises(q.ProtocolError, match=words):
        q.check(Timed)


def test_a_key_that_will_expire_is_no_deadlock():
    class Ending(Holder):
        @staticmethod
        def is_final(server):
            return not server.exists("lock")

    with pytest.raises(q.ProtocolError, match="whether the key 'lock' has expired"):
        q.check(Ending)


@pytest.mark.parametrize("design", [BareHolder, pytest.param(Holder, marks=pytest.mark.full_size)])
def test_an_invariant_that_no_expiry_can_break_is_proved(design):
    class Careful(design):
        @staticmethod
        def invariant_mine(server):
            assert server.get("lock") in (None, b"me") and server.ttl("lock") != -1

    assert q.check(Careful).outcome == "proved"


def test_an_invariant_that_fails_before_any_expiry_is_violated():
    class Locking(BareHolder):
        @staticmethod
        def invariant_never_locked(server):
            assert not server.exists("lock")

    assert q.check(Locking).violated == ["never-locked"]


def test_a_predicate_must_select_the_database_of_its_client():
    # It read the empty database 0, and so held.
    class Elsewhere(Client):
        async def on_input(self):
            await patient(self.server, db=2).rpush("jobs", 1, 1)

        @staticmethod
        def invariant_blind(server):
            assert server.llen("jobs") <= 1

        @staticmethod
        def invariant_selecting(server):
            server.select(2)
            assert server.llen("jobs") <= 1

    with pytest.raises(q.ProtocolError, match=r"server.select\(2\)"):
        q.check(Elsewhere, require="blind")
    assert q.check(Elsewhere, require="selecting").violated == ["selecting"]
