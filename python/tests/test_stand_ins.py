"""What checked code talks to: any object as a service, the object store, and the receipts."""

import os
import sqlite3
import subprocess

import pytest
from conftest import BIN

import quorate as q
from quorate.services import ObjectStore, ReceiptQueue


def database():
    connection = sqlite3.connect(":memory:", isolation_level=None)
    connection.execute("create table seats (number integer, owner integer)")
    return connection


class Booker(q.Protocol, n=2, f=0):
    db, links = q.role(database), "reliable"

    async def on_input(self):
        if not await self.db.execute("select * from seats where number = 1"):
            await self.db.execute("insert into seats values (1, ?)", (int(self.me),))

    @staticmethod
    def invariant_one_owner(db):
        assert len(db.execute("select * from seats").fetchall()) <= 1


def test_the_finaliser_of_other_garbage_is_no_part_of_a_step():
    # An old connection of redis-py was once collected within a step, and its call of `os.getpid`
    # was blamed on that step. This garbage renews itself, so that each collection finds some.
    process_ids = set()

    class Garbage:
        is_renewed = True

        def __init__(self):
            self.cycle = self

        def __del__(self):
            process_ids.add(os.getpid())
            if Garbage.is_renewed:
                Garbage()

    Garbage()
    try:
        assert q.check(Booker).violated == ["one-owner"]
    finally:
        Garbage.is_renewed = False
    assert process_ids == {os.getpid()}


def test_a_database_is_a_service_and_its_exceptions_reach_the_caller():
    def with_index():
        connection = database()
        connection.execute("create unique index once on seats (number)")
        return connection

    class Unique(Booker):
        db = q.role(with_index)

    class Catching(Unique):
        assumes = ["serializable"]

        async def on_input(self):
            try:
                await super().on_input()
            except sqlite3.IntegrityError:
                pass

    assert q.check(Booker).violated == ["one-owner"]
    assert "IntegrityError" in q.check(Unique).traceback
    assert q.check(Catching).proved


def test_a_database_in_a_file_is_refused_before_it_is_made(tmp_path):
    file = str(tmp_path / "seats.db")

    class OnDisk(Booker):
        db = q.role(lambda: sqlite3.connect(file))

    with pytest.raises(q.ProtocolError, match="changes a real file"):
        q.check(OnDisk)
    assert not list(tmp_path.iterdir())


class Counter:
    """It knows nothing of Quorate, and has a method with the name of one of ours."""

    def __init__(self):
        self.count = 0

    def send(self, *, step):
        self.count = (self.count + step) % 3


def test_a_plain_object_is_not_replayed_so_a_loop_of_calls_has_a_finite_search():
    class Sender(q.Protocol, n=1, f=0):
        counter, links = q.role(Counter), "reliable"

        async def on_input(self):
            while True:
                await self.counter.send(step=2)

        @staticmethod
        def invariant_small(counter):
            return counter.count < 3

    class Misspelt(Sender):
        async def on_input(self):
            await self.counter.sned(step=1)

    verdict = q.check(Sender)
    assert verdict.proved and not verdict.bounds
    assert "Did you mean send?" in q.check(Misspelt).traceback


class Committer(q.Protocol, n=2, f=0):
    """It writes its data, commits a pointer to that, and cleans up after a conflict."""

    bucket, links = q.role(ObjectStore), "reliable"

    async def on_input(self):
        data = f"data/{int(self.me)}"
        await self.bucket.put(data, "rows")
        if not await self.bucket.put("table", data, if_absent=True):
            await self.bucket.delete(data)

    @staticmethod
    def invariant_readable(bucket):
        return "table" not in bucket.objects or bucket.objects["table"] in bucket.objects


def test_a_conditional_put_that_is_refused_may_have_written():
    class Trusting(Committer):
        assumes = ["definite-refusals"]

    assert q.check(Committer).violated == ["readable"]
    assert q.check(Trusting).proved


def test_a_listing_can_miss_an_object_that_is_moved_but_none_that_stays():
    class Mover(q.Protocol):
        async def start(self):
            await self.bucket.put("a", "moved")
            await self.bucket.delete("c")

    class Filled(ObjectStore):
        def start(self):
            self.objects = {"b": "stays", "c": "moved"}

    class Lister(q.Protocol, n=1, f=0):
        bucket, movers, links, keys = q.role(Filled), q.role(Mover), "reliable", ("b", "c")

        async def on_input(self):
            self.keys = tuple(await self.bucket.list_keys())

        def invariant_sees_what_stays(self):
            return "b" in self.keys

        def invariant_sees_what_moves(self):
            return "a" in self.keys or "c" in self.keys

    assert q.check(Lister, require="sees-what-stays").proved
    assert q.check(Lister).violated == ["sees-what-moves"]


class Filled(ReceiptQueue):
    def start(self):
        super().start()
        self.put("job")
        self.put("job")


def test_equal_items_stay_apart_and_each_delivery_has_its_own_receipt():
    class Consumer(q.Protocol, n=1, f=0):
        queue, links, receipts = q.role(Filled), "reliable", ()

        async def on_input(self):
            for _ in range(2):
                receipt, _ = await self.queue.take()
                self.receipts += (receipt,)

        def invariant_different(self):
            return len(set(self.receipts)) == len(self.receipts)

    assert q.check(Consumer).proved


def test_an_old_receipt_takes_an_item_from_its_new_consumer():
    class Watched(Filled):
        has_robbed = False

        def give_back(self, receipt):
            number, delivery = receipt
            self.has_robbed |= number in self.taken and delivery < self.deliveries[number]
            super().give_back(receipt)
            assert number not in self.taken

        def invariant_no_robbery(self):
            return not self.has_robbed

    class Consumer(q.Protocol, n=2, f=0):
        queue, links = q.role(Watched), "reliable"

        async def on_input(self):
            if delivery := await self.queue.take():
                await self.queue.give_back(delivery[0])

    assert q.check(Consumer).violated == ["no-robbery"]


def test_mypy_knows_the_methods_of_a_role(tmp_path):
    source = """
import quorate as q

class Worker(q.Protocol, n=2):
    store = q.role(q.services.KeyValueStore)
    buckets = q.role(q.services.ObjectStore, 3)

    async def on_input(self) -> None:
        await self.store.put("key", await self.store.get("other"))
        await q.quorum(bucket.put("key", 1, if_absent=True) for bucket in self.buckets)
        await q.timeout(self.buckets[0].list_keys(), ms=10)
        await self.store.raed("key")
        await self.buckets[0].get()
"""
    (tmp_path / "design.py").write_text(source)
    command = [BIN / "mypy", "--strict", "--cache-dir", "/dev/null", "design.py"]
    printed = subprocess.run(command, capture_output=True, text=True, cwd=tmp_path).stdout
    errors = [line for line in printed.splitlines() if ": error:" in line]
    assert len(errors) == 2 and '"raed"' in errors[0] and '"key"' in errors[1], printed
