"""Two workers add one to a counter in a store, and one of them may crash.

    quorate check {{FILE}}    tries every order of the calls, and every crash between them

Let compare_and_set always write and return True, and the check shows a lost update.
"""

import quorate as q


class Store(q.Service):
    # Each method of a service is atomic.
    count = 0

    def read(self):
        return self.count

    def compare_and_set(self, old, new):
        is_unchanged = self.count == old
        if is_unchanged:
            self.count = new
        return is_unchanged


class Worker(q.Protocol, n=2):
    store = q.role(Store)
    is_done = False

    async def on_input(self):
        while not self.is_done:
            # At each await, others may run and this process may crash.
            count = await self.store.read()
            self.is_done = await self.store.compare_and_set(count, count + 1)

    @staticmethod
    def invariant_counted(processes, store):
        assert sum(worker.is_done for worker in processes) <= store.count
