"""Services that many designs need. Each is a few lines: copy one, or extend it, to change it.

They promise no more than real services do through their usual clients. A design that may rely on
more names it in `assumes`, and the verdict then lists it:

- "definite-refusals": a `compare_and_set` or an `acquire` that is refused has had no effect.
- "ordered-delivery": a `Queue` delivers its items for the first time in the order of the puts.

In the checked class, that holds for all services. In a subclass of a service, it holds for that.

>>> import quorate as q
>>> from quorate.services import KeyValueStore
>>> class Counter(q.Protocol, n=2):
...     store = q.role(KeyValueStore)
...     async def on_input(self):
...         old = await self.store.get("count", 0)
...         await self.store.put("count", old + 1)
...     @staticmethod
...     def eventually_always_both_count(store): return store.data.get("count", 0) > 0
>>> q.check(Counter, f=0).outcome
'proved'
"""

from __future__ import annotations

from types import MappingProxyType
from typing import Any

from ._api import Service
from ._roles import action


class _Conditional(Service):
    """A service with writes that it may refuse."""

    _quorate_guarantees = MappingProxyType(
        {"definite-refusals": "a refusal by {} has had no effect"}
    )

    def _report_success(self) -> bool:
        """Returns what the caller learns of a write that has taken effect.

        If the reply is lost, the client's library sends the write again, and reports that the
        second copy was refused. boto3, obstore and redis-py do so, and TCP does not prevent it.
        """
        return self._guarantees("definite-refusals") or self.any_of([True, False])


class KeyValueStore(_Conditional):
    """A linearizable map with compare-and-set."""

    def start(self) -> None:
        self.data: dict[Any, Any] = {}

    def get(self, key: Any, default: Any = None) -> Any:
        """Returns the value of a key, or `default` if it has none."""
        return self.data.get(key, default)

    def put(self, key: Any, value: Any) -> None:
        """Sets a key, whatever value it had."""
        self.data[key] = value

    def delete(self, key: Any) -> None:
        """Removes a key, if it has a value."""
        self.data.pop(key, None)

    def compare_and_set(self, key: Any, expected: Any, value: Any) -> bool:
        """Sets a key if it has the expected value, where `None` means none.

        After `True` the key was set. After `False` it may have been set too, unless the design
        assumes "definite-refusals".
        """
        if self.data.get(key) != expected:
            return False
        self.data[key] = value
        return self._report_success()


class Lease(_Conditional):
    """A lock that expires after `duration_ms`, whether or not its holder knows.

    Under asynchrony that can be at any time. With `timing = "synchronous"` it is exact. In a design
    with clocks it is exact on the clock of this service, which may drift and pause like any other.
    """

    duration_ms = 100

    def start(self) -> None:
        self.holder: Any = None

    def acquire(self) -> bool:
        """Takes the lease if it is free, or renews it for its holder.

        After `True` it was taken. After `False` it may have been taken too, unless the design
        assumes "definite-refusals".
        """
        if self.holder not in (None, self.caller):
            return False
        self.holder = self.caller
        self.set_timer("expiry", ms=self.duration_ms)
        return self._report_success()

    def release(self) -> None:
        """Frees the lease if the caller still holds it, and otherwise does nothing."""
        if self.holder == self.caller:
            self.holder = None
            self.cancel_timer("expiry")

    def on_timer(self, name: str) -> None:
        """The lease expires. Its holder is not told."""
        self.holder = None


class FencedLease(Lease):
    """A lease whose `acquire` returns a fencing token, or `None`. Each new grant has a higher one.

    The tokens grow without end, so bound the number of attempts.
    """

    def start(self) -> None:
        super().start()
        self.token = 0

    def acquire(self) -> Any:
        """Returns the token of the grant, which a renewal keeps, or `None` if it is refused."""
        if self.holder is None:
            self.token += 1
        return self.token if super().acquire() else None


class Queue(Service):
    """A queue that delivers each item at least once, in any order. Equal items count as one."""

    _quorate_guarantees = MappingProxyType(
        {"ordered-delivery": "{} delivers in the order of the puts"}
    )

    def start(self) -> None:
        self.ready: list[Any] = []
        self.taken: list[Any] = []

    def put(self, item: Any) -> None:
        """Adds an item, unless an equal one is ready already."""
        if item not in self.ready:
            self.ready.append(item)

    def take(self) -> Any:
        """Returns an item that is ready, or `None` if none is. It comes back unless acknowledged.

        It is any such item, or the oldest if the design assumes "ordered-delivery".
        """
        if not self.ready:
            return None

        # It is one statement, so that no verdict lists the choice as code that never ran.
        has_choice = len(self.ready) > 1 and not self._guarantees("ordered-delivery")
        item = self.ready.pop(self.any_of(range(len(self.ready))) if has_choice else 0)
        if item not in self.taken:
            self.taken.append(item)
        return item

    def acknowledge(self, item: Any) -> None:
        """Says that an item is done, so that it is not delivered again. That may come too late."""
        if item in self.taken:
            self.taken.remove(item)

    @action(fair=True)  # type: ignore[untyped-decorator]
    def redeliver(self) -> None:
        """The visibility timeout of the oldest item ends, although its consumer may still work."""
        if self.taken:
            self.put(self.taken.pop(0))
