"""Leader election in Kubernetes.

The leader writes its name and the time into a record, again and again. Another candidate takes over
once it has seen the same record for the length of a lease, by its own clock. So a leader that
cannot renew must stop before that.

Flaw: The leader looks at its deadline only between attempts, so it leads on while a call hangs.
Repair: The deadline also ends the call that is under way.
Source: https://github.com/kubernetes/kubernetes/issues/23731
"""

import quorate as q

LEASE, DEADLINE, RETRY = 150, 100, 20


class Elector(q.Protocol, n=2, f=0):
    api, timing, links = q.role(q.services.KeyValueStore), "synchronous", "tcp"
    clocks = q.Clocks(drift=0.01, pause=0)
    leads, observed, observed_at = False, None, 0

    async def try_acquire_or_renew(self):
        record = await self.api.get("lease")
        now = self.now()
        if record != self.observed:
            self.observed, self.observed_at = record, now
        if record and record[0] != self.me and now < self.observed_at + LEASE:
            return False
        return await self.api.compare_and_set("lease", record, (self.me, now))

    async def acquire(self):
        while not await self.try_acquire_or_renew():
            await q.sleep(RETRY)

    async def renew(self):
        deadline = self.now() + DEADLINE
        while not await self.try_acquire_or_renew():
            await q.sleep(RETRY)
            if self.now() >= deadline:
                raise TimeoutError

    async def on_input(self):
        await self.acquire()
        self.leads = True
        try:
            while True:
                await self.renew()
                await q.sleep(RETRY)
        except TimeoutError:
            self.leads = False

    @staticmethod
    def invariant_one_leader(processes):
        assert sum(p.leads for p in processes) <= 1


class Repaired(Elector):
    async def renew(self):
        await q.timeout(self.acquire(), ms=DEADLINE)
