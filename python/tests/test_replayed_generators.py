"""An abandoned async generator is closed as on the standard loop, however its reader has ended."""

import asyncio
import contextlib

import pytest

import quorate as q


class Refused(Exception):
    pass


class Database(q.Service):
    released = 0

    def fail(self):
        raise Refused

    def release(self):
        self.released += 1


async def rows(db):
    try:
        yield 1
    finally:
        await db.release()


async def read(db, wait):
    # The variable keeps the generator for as long as anything keeps this frame.
    cursor = rows(db)
    async for _ in cursor:
        await wait(db)


class Reader(q.Protocol, n=1, f=0):
    db, links = q.role(Database), "reliable"

    @staticmethod
    def is_final(db):
        return db.released == 1


FAILURES = {
    "a call": lambda db: db.fail(),
    "a gather": lambda db: q.gather(db.fail()),
    "the timeout of a call": lambda db: q.timeout(db.fail(), ms=10),
    "the timeout of a condition": lambda db: q.timeout(q.until(lambda: False), ms=10),
}


@pytest.mark.parametrize("name", FAILURES)
def test_a_generator_is_closed_after_an_exception_of_a_wait(name):
    # The wait kept its own exception in a cycle, and with it the frames of all its callers.
    wait = FAILURES[name]

    class Failing(Reader):
        async def on_input(self):
            with contextlib.suppress(Refused, TimeoutError):
                await read(self.db, wait)

    verdict = q.check(Failing)
    assert verdict.outcome == "proved", verdict


def test_the_generator_of_a_cancelled_task_can_call_a_service():
    class Cancelling(Reader):
        async def on_input(self):
            task = asyncio.create_task(read(self.db, lambda _: asyncio.sleep(5)))
            await asyncio.sleep(1)
            task.cancel()
            del task
            await asyncio.sleep(1)

    assert q.check(Cancelling).proved
