import asyncio
import contextlib

from kubernetes_asyncio.leaderelection import electionconfig, leaderelection
from kubernetes_lock import Api, Lock

import quorate as q


class Candidate(q.Protocol, n=2, f=0):
    api, timing, links, leads = q.role(Api), "synchronous", "reliable", False

    async def on_input(self):
        config = electionconfig.Config(Lock(self.api, self.me), 4, 3, 2, self.lead, None)
        with contextlib.suppress(ConnectionError):
            await leaderelection.LeaderElection(config).run()

    async def lead(self):
        self.leads = True
        try:
            await asyncio.Event().wait()
        finally:
            self.leads = False

    @staticmethod
    def invariant_one_leader(processes):
        assert sum(process.leads for process in processes) <= 1


def test_a_refused_connection_gives_two_leaders():
    assert q.check(Candidate).violated == ["one-leader"]
