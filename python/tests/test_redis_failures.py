"""Calls of redis-py that fail.

These are apart from `test_redis.py`, because a file that names `ConnectionError` lets the calls of
all its classes fail.
"""

import pytest
import redis
from redis.asyncio.retry import Retry
from redis.backoff import NoBackoff
from test_redis import Client, patient

import quorate as q


@pytest.mark.parametrize("has_bug", [False, True])
def test_the_error_of_a_client_for_a_failed_call_is_no_violation(has_bug):
    class Writer(Client):
        async def on_input(self):
            try:
                await patient(self.server, retry=Retry(NoBackoff(), 0)).set("key", 1)
            except redis.ConnectionError:
                assert not has_bug
                raise

    verdict = q.check(Writer, set={"calls_fail": 1})
    assert verdict.violated == (["no-exception"] if has_bug else []), verdict
