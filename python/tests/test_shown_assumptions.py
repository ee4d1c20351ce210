"""An assumption that can change the reader's decision is never folded away."""

import sqlite3

import pytest

import quorate as q


def words(verdict):
    return " ".join(str(verdict).split())


class Adder(q.Protocol, n=2):
    store, has_added = q.role(q.services.KeyValueStore), False

    async def on_input(self):
        count = await self.store.get("count")
        self.has_added = await self.store.compare_and_set("count", count, (count or 0) + 1)

    @staticmethod
    def invariant_no_lost_update(processes, store):
        assert sum(process.has_added for process in processes) <= store.data.get("count", 0)


def test_a_proof_shows_the_promise_of_its_store():
    verdict = q.check(Adder)
    assert verdict.proved
    assert "compare_and_set succeeds only on the expected value" in words(verdict)
    assert "store never fails" in words(verdict)


SHIPPED = [
    value
    for name, value in vars(q.services).items()
    if isinstance(value, type) and value.__module__ == q.services.__name__ and name[0] != "_"
]


@pytest.mark.parametrize("service", SHIPPED)
def test_each_shipped_service_has_a_promise_that_a_subclass_keeps(service):
    class Extended(service):
        def ping(self):
            return "pong"

    class Client(q.Protocol, n=1, f=0):
        backend, links, answer = q.role(Extended), "reliable", None

        async def on_input(self):
            self.answer = await self.backend.ping()

        def invariant_is_answered(self):
            return self.answer in (None, "pong")

    verdict = q.check(Client, max_timeouts=0)
    [promise] = [each["text"] for each in verdict.assumptions if each["name"] == "guarantee"]
    assert promise.startswith("backend ") and promise in words(verdict)


class Seats:
    def __init__(self):
        self.connection = sqlite3.connect(":memory:", isolation_level=None)
        self.connection.execute("create table seats (owner)")

    def book(self, who):
        if self.connection.execute("select * from seats").fetchall():
            return False
        self.connection.execute("insert into seats values (?)", (who,))
        return True


class Booker(q.Protocol, n=2):
    """On PostgreSQL, two calls of `book` can both find the seat free."""

    db, has_seat = q.role(Seats), False

    async def on_input(self):
        self.has_seat = await self.db.book(int(self.me))

    @staticmethod
    def invariant_one_owner(processes):
        assert sum(process.has_seat for process in processes) <= 1


def test_a_proof_on_sqlite_holds_only_if_each_call_is_serializable():
    verdict = q.check(Booker)
    assert verdict.outcome == "proved" and not verdict.proved
    assert "only if each call is one serializable transaction" in str(verdict).splitlines()[0]
    assert [each["assumes"] for each in verdict.only_if] == [
        "each call of db is one serializable transaction"
    ]


def test_a_design_that_declares_serializable_calls_is_proved_and_shows_that():
    class Declaring(Booker):
        assumes = ["serializable"]

    verdict = q.check(Declaring)
    assert verdict.proved and "each call of db is one serializable transaction" in words(verdict)
