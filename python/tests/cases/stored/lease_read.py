"""A leader's lease for reads in Raft.

A follower that has heard from its leader helps to elect no other for one election timeout. So a
leader whose heartbeat a majority has answered serves reads by itself for that long, counted from
when it sent the heartbeat. Here one follower stands for the majority, and for the next leader.

Flaw: The leader's clock is slow, so it still serves reads when the next leader has taken a write.
Repair: The lease is shorter than the election timeout, by the drift of both clocks.
Source: https://github.com/tikv/tikv/issues/964
"""

import quorate as q

ELECTION, HEARTBEAT = 100, 50


class Follower(q.Service):
    value = "old"

    def heartbeat(self):
        if self.value == "old":
            self.set_timer("election", ms=ELECTION)
        return self.value == "old"

    def on_timer(self, name):
        self.value = "new"  # It is elected, and commits a write.


class Leader(q.Protocol, n=1, f=0):
    follower, links = q.role(Follower), "reliable"
    clocks = q.Clocks(drift=0.05, pause=0)
    lease_ms, serves_reads = ELECTION, False

    async def on_input(self):
        while True:
            sent = self.now()
            if not await self.follower.heartbeat():
                return
            if self.now() < sent + self.lease_ms:
                self.serves_reads = True
                self.set_timer("lease", at=sent + self.lease_ms)
            await q.sleep(until=sent + HEARTBEAT)

    def on_timer(self, name):
        self.serves_reads = False

    def invariant_reads_are_fresh(self, follower):
        assert not self.serves_reads or follower.value == "old"


class Repaired(Leader):
    lease_ms = 90  # It must be at most 100 * 0.95 / 1.05.
