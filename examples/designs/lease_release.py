"""A leader that gives its lease back.

Controllers elect a leader by writing their name into a store. A leader that shuts down deletes its
name, so that the next one need not wait. The report is about a bug of this kind, and this design is
simpler than its code.

Flaw: The leader deletes its name while it still works, so two controllers work at once.
Repair: The leader stops its work before it deletes its name.
Source: https://github.com/kubernetes/kubernetes/pull/139991
"""

import quorate as q


class Controller(q.Protocol, n=3):
    api, links = q.role(q.services.KeyValueStore), "reliable"
    leads = False

    @q.action
    async def campaign(self):
        if self.leads:
            await self.step_down()
        else:
            self.leads = await self.api.compare_and_set("holder", None, self.me)

    async def step_down(self):
        await self.api.delete("holder")
        self.leads = False

    @staticmethod
    def invariant_one_leader(processes):
        assert sum(p.leads for p in processes) <= 1


class Repaired(Controller):
    async def step_down(self):
        self.leads = False
        await self.api.delete("holder")
