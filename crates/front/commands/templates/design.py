"""Two workers add one to a counter in a store, and one of them may crash.

    quorate check {{FILE}}    tries every order of the calls, and every crash between them

Replace `self.me in counted` by False, and the check shows a request that is counted twice, because
a real client may report a refusal for a write that has taken effect.
"""

import quorate as q


class Worker(q.Protocol, n=2):
    # Each method of a service is atomic.
    store = q.role(q.services.KeyValueStore)
    is_done = False

    async def on_input(self):
        # The counter is the list of the requests that it has counted, so a worker can find its own.
        while not self.is_done:
            # At each await, others may run and this process may crash.
            old = await self.store.get("counted")
            counted = old or []
            if self.me in counted:
                self.is_done = True
            else:
                self.is_done = await self.store.compare_and_set("counted", old, [*counted, self.me])

    @staticmethod
    def invariant_counted(processes, store):
        assert sum(worker.is_done for worker in processes) <= len(store.data.get("counted", []))

    def invariant_at_most_once(self, store):
        assert store.data.get("counted", []).count(self.me) <= 1
