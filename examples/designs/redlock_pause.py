"""Redlock with a pause.

A client holds the lock once a majority of the servers have set a key, which expires. It reads a
counter, makes sure that enough of its time is left, and writes the next value.

Flaw: The client pauses after it has looked at its clock, and writes when another holds the lock.
Repair: The storage notes who has read last, and refuses a write of anybody else.
Source: https://martin.kleppmann.com/2016/02/08/how-to-do-distributed-locking.html
"""

import quorate as q

TTL, MARGIN = 100, 30


class Redis(q.Service):
    is_set = False

    def set_if_absent(self):
        if self.is_set:
            return False
        self.is_set = True
        self.set_timer("expiry", ms=TTL)
        return True

    def on_timer(self, name):
        self.is_set = False


class Storage(q.Service):
    count, writes, reader = 0, 0, None

    def read(self):
        self.reader = self.caller
        return self.count

    def write(self, count):
        if self.reader == self.caller or not self.checks_reader:
            self.count, self.writes = count, self.writes + 1

    def invariant_no_lost_update(self):
        assert self.count == self.writes


class Client(q.Protocol, n=2, f=0):
    servers, storage = q.role(Redis, 3), q.role(Storage)
    timing, links, clocks = "synchronous", "reliable", q.Clocks(drift=0, pause="any")
    checks_reader = q.parameter(False)

    async def on_input(self):
        start, granted = self.now(), 0
        for server in self.servers:
            granted += await server.set_if_absent()
        if granted < 2:
            return
        count = await self.storage.read()
        validity = TTL - (self.now() - start) - MARGIN
        if validity > 0:
            q.spawn(self.storage.write(count + 1))


class Repaired(Client):
    checks_reader = q.parameter(True)


def longest_safe_pause(safe=0, unsafe=TTL):
    """Returns the most whole milliseconds for which `Client` may pause, by bisection."""
    while unsafe - safe > 1:
        pause = (safe + unsafe) // 2
        verdict = q.check(Client, clocks=q.Clocks(pause=pause))
        assert verdict.proved or verdict.violated, verdict
        safe, unsafe = (pause, unsafe) if verdict.proved else (safe, pause)
    return safe
