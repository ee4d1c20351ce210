"""A commit wait under clock skew.

Each shard stamps a transaction with the time on its own clock, and a snapshot has all transactions
up to some stamp. A user commits on one shard, and then on another. No snapshot may have the second
transaction without the first.

Flaw: The second shard's clock is behind, so the later transaction gets the earlier stamp.
Repair: A shard answers only when every clock has passed its stamp, as in Spanner.
Source: https://www.cockroachlabs.com/blog/living-without-atomic-clocks/
"""

import quorate as q

SKEW = 7
TICK = 1  # A real clock counts in steps, so two readings can be equal.


class Shard(q.Service):
    async def commit(self):
        stamp = self.now()
        if self.waits:
            await q.sleep(until=stamp + SKEW + TICK)
        return stamp


class User(q.Protocol, n=1, f=0):
    shards, links = q.role(Shard, 2), "reliable"
    clocks = q.Clocks(drift=0, pause="any", skew=SKEW)
    waits, stamps = q.parameter(False), ()

    async def on_input(self):
        for shard in self.shards:
            self.stamps += (await shard.commit(),)

    def invariant_stamps_ascend(self):
        assert len(self.stamps) < 2 or self.stamps[0] < self.stamps[1]


class Repaired(User):
    waits = q.parameter(True)
