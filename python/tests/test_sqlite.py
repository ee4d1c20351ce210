"""SQLite as the stand-in for a database: no transaction counts before it is committed."""

import contextlib
import sqlite3

import pytest

import quorate as q
from quorate._check.subject import Subject
from quorate._check.supervision import ask


def database(script, **options):
    """Returns a function that makes a database with some first rows."""

    def connect():
        connection = sqlite3.connect(":memory:", **options)
        connection.executescript(script)
        return connection

    return connect


class Post(q.Service):
    sent = 0

    def send(self):
        self.sent += 1

    def invariant_at_most_once(self):
        assert self.sent <= 1


class Sender(q.Protocol, n=2, f=1):
    db = q.role(database("create table mails (is_sent); insert into mails values (0)"))
    post, links = q.role(Post), "reliable"

    async def on_input(self):
        if await self.db.execute("update mails set is_sent = 1 where not is_sent returning 1"):
            await self.post.send()
        await self.db.commit()


class RestartingSender(Sender, n=1, f=0, restarts=True):
    repeat_requests = True


@pytest.mark.parametrize("design", [Sender, RestartingSender])
def test_a_mark_that_a_crash_would_roll_back_does_not_count(design):
    # This was proved, although SQLite itself sends the mail twice.
    with pytest.raises(q.ProtocolError, match="update mails.*has left a transaction open") as error:
        q.check(design)
    assert error.value.filename == __file__

    # Either change would hide the bug, so the advice must not ask for it.
    assert "isolation_level" not in str(error.value) and "one method" not in str(error.value)


@pytest.mark.parametrize("statement", ["begin immediate", "rollback"])
def test_two_callers_cannot_share_the_transaction_of_a_served_connection(statement):
    # One caller's rollback undid the insert of the other, which no real database does.
    class Booker(q.Protocol, n=2, f=0):
        db, links = q.role(database("create table seats (owner)")), "reliable"

        async def on_input(self):
            for sql in sorted(["insert into seats values (1)", statement]):
                await self.db.execute(sql)
            await self.db.commit()

    with pytest.raises(q.ProtocolError, match="has left a transaction open"):
        q.check(Booker, require="no-exception")
    assert q.check(Booker, n=1, require="no-exception").violated == []


class Orders:
    def __init__(self):
        self.connection = sqlite3.connect(":memory:")
        self.connection.execute("create table orders (id)")
        self.connection.execute("insert into orders values (0)")

    def add(self, commits):
        self.connection.execute("insert into orders values (1)")
        if commits:
            self.connection.commit()

    def count(self):
        return len(self.connection.execute("select * from orders").fetchall())


class Shop(q.Protocol, n=1, f=0):
    db, links, commits, is_confirmed = q.role(Orders), "reliable", q.parameter(True), False

    async def on_input(self):
        await self.db.add(self.commits)
        self.is_confirmed = True

    def invariant_stored(self, db):
        assert db.count() >= 1 + self.is_confirmed


def test_a_predicate_sees_the_first_rows_and_only_what_is_committed_since():
    assert q.check(Shop).violated == []
    assert q.check(Shop, set={"commits": False}).violated == ["stored"]


def test_writes_that_no_code_commits_are_refused():
    # No predicate would see a seat, so each would hold.
    class Booker(q.Protocol, n=1, f=0):
        db, links = q.role(database("create table seats (owner)")), "reliable"

        async def on_input(self):
            await self.db.execute("insert into seats values (1), (2)")

        @staticmethod
        def invariant_one_owner(db):
            assert len(db.execute("select * from seats").fetchall()) <= 1

    class AtOnce(Booker):
        db = q.role(database("create table seats (owner)", isolation_level=None))

    with pytest.raises(q.ProtocolError, match="insert into seats.*no code commits"):
        q.check(Booker)
    assert q.check(AtOnce).violated == ["one-owner"]


def test_each_role_that_has_opened_a_database_is_known_after_the_search():
    class Lazy(q.Service):
        def ask(self):
            return sqlite3.connect(":memory:").execute("select 1").fetchone()

    class Mixed(Shop):
        bare, lazy, post = q.role(database("select 1")), q.role(Lazy), q.role(Post)

        async def on_input(self):
            await super().on_input()
            await self.lazy.ask()

    subject = Subject(Mixed, "Mixed")
    assert subject.description()["sqlite_roles"]() == []
    ask("check", subject, {})
    assert subject.description()["sqlite_roles"]() == ["bare", "db", "lazy"]


#: Designs that fail on PostgreSQL: the tables, and a statement that only one caller may win.
RACES = {
    "a booking in one statement": (
        "create table seats (owner)",
        "insert into seats select 1 where not exists (select * from seats) returning 1",
    ),
    "a claim by a subquery": (
        "create table jobs (id, owner); insert into jobs values (1, null)",
        "update jobs set owner = 1 where id = (select id from jobs where owner is null) "
        "returning id",
    ),
}


def assert_conditional(verdict):
    assert verdict.outcome == "proved" and not verdict.proved, verdict
    assert "serializable" in str(verdict).splitlines()[0]


@pytest.mark.parametrize("name", RACES)
def test_the_advice_of_a_refusal_leads_only_to_a_conditional_proof(name):
    tables, statement = RACES[name]

    class Caller(q.Protocol, n=2, f=0):
        db, links, has_won = q.role(database(tables)), "reliable", False

        async def on_input(self):
            self.has_won = bool(await self.db.execute(statement))

        @staticmethod
        def invariant_one_winner(processes):
            assert sum(process.has_won for process in processes) <= 1

    class Advised(Caller):
        db = q.role(database(tables, isolation_level=None))

    with pytest.raises(q.ProtocolError, match="isolation_level=None"):
        q.check(Caller)
    assert_conditional(q.check(Advised))


def test_a_transaction_that_survives_a_failed_statement_gets_only_a_conditional_proof():
    # PostgreSQL rolls all of it back, and its commit says nothing.
    tables = "create table orders (id); create table customers (id primary key)"

    class Confirmer(q.Protocol, n=1, f=0):
        db, links = q.role(database(tables, isolation_level=None)), "reliable"
        is_confirmed = False

        async def on_input(self):
            await self.db.execute("begin")
            await self.db.execute("insert into orders values (1)")
            with contextlib.suppress(sqlite3.IntegrityError):
                await self.db.execute("insert into customers values (7), (7)")
            await self.db.commit()
            self.is_confirmed = True

        def invariant_stored(self, db):
            assert not self.is_confirmed or db.execute("select * from orders").fetchall()

    assert_conditional(q.check(Confirmer))


def test_a_reader_cannot_follow_the_ids_of_an_open_transaction():
    # On PostgreSQL, a later id can be committed first, and the reader then skips the earlier one.
    class Writer(q.Protocol):
        async def on_input(self):
            await self.db.execute("insert into events default values")
            await self.db.commit()

    class Reader(q.Protocol, n=1, f=0):
        db = q.role(database("create table events (id integer primary key)"))
        writer, links = q.role(Writer), "reliable"

        async def on_input(self):
            assert await self.db.execute("select id from events") in ([], [(1,)])

    with pytest.raises(q.ProtocolError, match="select id.*has left a transaction open"):
        q.check(Reader)


class Saver(q.Protocol, n=1, f=0):
    assumes, is_acked = ["serializable"], False

    def start(self):
        self.connection = database("create table rows (id)")()

    async def on_input(self):
        self.connection.execute("insert into rows values (1)")
        self.is_acked = True

    def invariant_saved(self):
        assert not self.is_acked or self.connection.execute("select * from rows").fetchall()


def test_a_transaction_that_a_handler_leaves_open_does_not_count():
    # Only the transactions of calls were hidden, so both of these were proved.
    class Committer(Saver):
        commits = q.parameter(True)

        async def on_input(self):
            await super().on_input()
            if self.commits:
                self.connection.commit()

    with pytest.raises(q.ProtocolError, match="A handler leaves a transaction open"):
        q.check(Saver)
    assert q.check(Committer, set={"commits": False}).violated == ["saved"]
    assert q.check(Committer).proved
