"""Right designs in ordinary Python. Each should be proved."""
import quorate as q

class Design(q.Protocol, n=1, f=0):
    store, links, done = q.role(q.services.KeyValueStore), "reliable", False
    def eventually_always_done(self): return self.done

class WakesLate(Design):
    """A call takes at most 20 ms, and the timeout is 10 s."""
    timing, is_ready = "synchronous", False

    async def fetch(self):
        await self.store.get(1)
        self.is_ready = True

    async def on_input(self):
        q.spawn(self.fetch())
        try:
            await q.timeout(q.until(lambda: self.is_ready), ms=10_000)
            self.done = True
        except TimeoutError:
            pass

class Lock(q.Service):
    def start(self): self.queue = []
    def release(self): self.queue.pop(0)

    async def acquire(self):
        self.queue.append(self.caller)
        await q.until(lambda: self.queue[0] == self.caller)

class CallerInACondition(Design, n=2):
    lock = q.role(Lock)

    async def on_input(self):
        await self.lock.acquire()
        await self.lock.release()
        self.done = True

class Stop(BaseException): pass

class CatchesBaseException(Design):
    async def on_input(self):
        try:
            await self.store.get(1)
            raise Stop
        except Stop:
            self.done = True

class Poller(q.Protocol, n=1, f=0):
    """One write and one poll, on lossy links. The poller can see two values."""
    store, links, seen = q.role(q.services.KeyValueStore), "lossy", None

    def on_input(self): q.spawn(self.store.put("k", 1))

    @q.action(fair=True)
    async def poll(self):
        try:
            self.seen = await q.timeout(self.store.get("k"), ms=100)
        except TimeoutError:
            pass

    def invariant_seen(self, store): assert self.seen in (None, store.data.get("k"))
