"""The design of hudi_timestamps.py with three writers, whose stamps are numbers and no readings."""
import quorate as q

class Storage(q.services.KeyValueStore):
    def timeline(self): return sorted(stamp for kind, stamp in self.data if kind == "completed")

class Writer(q.Protocol, n=3):
    storage, lock, links = q.role(Storage), q.role(q.services.KeyValueStore), "reliable"
    uses_put_if_absent = False

    async def on_input(self):
        stamp = self.any_of(range(1, 4))               # a clock that may be anywhere
        seen = await self.storage.timeline()
        if seen and stamp <= seen[-1]: return
        rows = await self.storage.get(("slice", seen[-1])) if seen else frozenset()
        if not self.uses_put_if_absent: await self.storage.put(("slice", stamp), rows | {self.me})
        elif not await self.storage.compare_and_set(("slice", stamp), None, rows | {self.me}): return
        while not await self.lock.compare_and_set("table", None, self.me): pass
        try:
            if await self.storage.timeline() == seen:
                await self.storage.put(("completed", stamp), True)
                self.output("committed")
        finally:
            await self.lock.delete("table")

    @staticmethod
    def invariant_committed_is_read(storage, outputs):
        for writer, _ in outputs: assert writer in storage.data["slice", storage.timeline()[-1]]

class Repaired(Writer):
    uses_put_if_absent = True
