import asyncio
import contextlib

import fakeredis
import redis.asyncio

import quorate as q


class Worker(q.Protocol, n=1, f=0):
    server, has_freed_another = q.role(fakeredis.FakeRedis), False

    async def on_input(self):
        client = redis.asyncio.Redis()
        client.execute_command = self.server.execute_command
        lock = client.lock("job", timeout=1, blocking=False)
        await asyncio.gather(self.work(client, lock), self.work(client, lock))

    async def work(self, client, lock):
        with contextlib.suppress(redis.exceptions.LockError):
            async with lock:
                token = lock.local.token
                has_lost_it = await client.get("job") != token
            self.has_freed_another |= has_lost_it

    def invariant_only_the_holder_releases(self):
        assert not self.has_freed_another

def test_two_tasks_that_share_a_lock_free_each_other():
    assert q.check(Worker).violated == ["only-the-holder-releases"]
