"""Services that many designs need. Each is a few lines: copy one, or extend it, to change it.

Each makes a promise, which a clean verdict lists among its assumptions. Some real clients break it
after a lost connection. A design that may rely on more names that in `assumes`, and the verdict
then lists it too:

- "definite-refusals": a `compare_and_set`, a conditional `put` or an `acquire` that is refused has
  had no effect.
- "ordered-delivery": a `Queue` delivers its items for the first time in the order of the puts.

In the checked class, that holds for all services. In a subclass of a service, it holds for that.

Each public method is annotated to return `Any`, because a caller awaits its result, whereas a
subclass gets the result at once.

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

from quorate._api.classes import Service
from quorate._api.roles import action
from quorate._api.waits import sleep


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

    _quorate_promise = "{} is linearizable, and compare_and_set succeeds only on the expected value"

    def start(self) -> None:
        self.data: dict[Any, Any] = {}

    def get(self, key: Any, default: Any = None) -> Any:
        """Returns the value of a key, or `default` if it has none."""
        return self.data.get(key, default)

    def put(self, key: Any, value: Any) -> Any:
        """Sets a key, whatever value it had."""
        self.data[key] = value

    def delete(self, key: Any) -> Any:
        """Removes a key, if it has a value."""
        self.data.pop(key, None)

    def compare_and_set(self, key: Any, expected: Any, value: Any) -> Any:
        """Sets a key if it has the expected value. Expect `None` for a key without a value.

        After `True` the key was set. After `False` it may have been set too, unless the design
        assumes "definite-refusals".
        """
        if self.data.get(key) != expected:
            return False
        self.data[key] = value
        return self._report_success()


class ObjectStore(_Conditional):
    """A bucket as S3 has one: conditional puts, plain deletions, and listings that take time.

    An object stands for its own ETag. So `if_match` accepts an old object again once the old
    content is back, as real stores do.
    """

    _quorate_promise = "{} is linearizable for each key, and a put succeeds only on its condition"

    def start(self) -> None:
        self.objects: dict[str, Any] = {}

    def get(self, key: str) -> Any:
        """Returns the object of a key, or `None` if it has none."""
        return self.objects.get(key)

    def put(self, key: str, body: Any, *, if_absent: bool = False, if_match: Any = None) -> Any:
        """Writes an object: always, or `if_absent`, or if the key has the object `if_match`.

        After `True` it was written. After `False` it may have been written too, unless the design
        assumes "definite-refusals". A put without a condition returns `True`.
        """
        is_refused = if_absent and key in self.objects
        if is_refused or (if_match is not None and self.objects.get(key) != if_match):
            return False
        self.objects[key] = body
        return self._report_success() if if_absent or if_match is not None else True

    def delete(self, key: str) -> Any:
        """Removes an object, if there is one. Some stores ignore a condition, so it has none."""
        self.objects.pop(key, None)

    async def list_keys(self, prefix: str = "") -> list[str]:
        """Returns the keys with a prefix, in order. It is no snapshot.

        It reads one key at a time, as if each page had one, and other calls may come between. So it
        has each key that existed throughout, and may have or lack any other.
        """
        keys: list[str] = []
        while (key := self._key_after(keys, prefix)) is not None:
            keys.append(key)
            await sleep()
        return keys

    def _key_after(self, keys: list[str], prefix: str) -> str | None:
        """Returns the least key with a prefix that is greater than all of `keys`, if any."""
        matching = [key for key in sorted(self.objects) if key.startswith(prefix)]
        return next((key for key in matching if not keys or key > keys[-1]), None)


class Lease(_Conditional):
    """A lock that expires after `duration_ms`, whether or not its holder knows.

    In an asynchronous model, the lease can expire at any time. With `timing = "synchronous"`, it
    lasts exactly its duration. In a design with clocks, that duration is measured on the clock of
    this service, which may drift and pause like any other.
    """

    _quorate_promise = "{} has one holder at a time, and ends after its duration"

    duration_ms = 100

    def start(self) -> None:
        self.holder: Any = None

    def acquire(self) -> Any:
        """Takes the lease if it is free, or renews it for its holder.

        After `True` it was taken. After `False` it may have been taken too, unless the design
        assumes "definite-refusals".
        """
        if self.holder not in (None, self.caller):
            return False
        self.holder = self.caller
        self.set_timer("expiry", ms=self.duration_ms)
        return self._report_success()

    def release(self) -> Any:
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

    _quorate_promise = "{} has one holder at a time, ends after its duration, and its tokens grow"

    def start(self) -> None:
        super().start()
        self.token = 0

    def acquire(self) -> Any:
        """Returns the fencing token, or `None` if refused. A renewal returns the same token."""
        if self.holder is None:
            self.token += 1
        return self.token if super().acquire() else None


class Queue(Service):
    """A queue that delivers each item at least once, in any order. Equal items count as one."""

    _quorate_promise = "{} delivers an item again until that very item is acknowledged"
    _quorate_guarantees = MappingProxyType(
        {"ordered-delivery": "{} delivers in the order of the puts"}
    )

    def start(self) -> None:
        self.ready: list[Any] = []
        self.taken: list[Any] = []

    def put(self, item: Any) -> Any:
        """Adds an item, unless an equal one is ready already."""
        if item not in self.ready:
            self.ready.append(item)

    def take(self) -> Any:
        """Returns an item that is ready, or `None` if there is none.

        The item may be any of those that are ready, or is the oldest if the design assumes
        "ordered-delivery". Unless it is acknowledged, it will be delivered again.
        """
        if not self.ready:
            return None

        # It is one statement, so that no verdict lists the choice as code that never ran.
        has_choice = len(self.ready) > 1 and not self._guarantees("ordered-delivery")
        item = self.ready.pop(self.any_of(range(len(self.ready))) if has_choice else 0)
        if item not in self.taken:
            self.taken.append(item)
        return item

    def acknowledge(self, item: Any) -> Any:
        """Says that an item is done, so that it is not delivered again.

        The acknowledgement may come too late, when the item has already been made ready again.
        """
        if item in self.taken:
            self.taken.remove(item)

    @action(fair=True)  # type: ignore[untyped-decorator]
    def redeliver(self) -> None:
        """Makes the oldest taken item ready again, although its consumer may still work on it."""
        if self.taken:
            self.put(self.taken.pop(0))


class ReceiptQueue(Service):
    """A queue as SQS has one: each delivery has a receipt, and equal items stay apart.

    An old receipt still works. So a consumer that has lost an item can acknowledge it, or can give
    it back while another consumer has it. After `max_deliveries` an item goes to `dead_letters`,
    which also keeps the states finite.
    """

    _quorate_promise = "{} delivers an item again until it is acknowledged or a dead letter"
    _quorate_guarantees = Queue._quorate_guarantees

    max_deliveries = 3

    def start(self) -> None:
        #: Each item that is not acknowledged, and how often it was delivered, by its number.
        self.items: dict[int, Any] = {}
        self.deliveries: dict[int, int] = {}
        #: The numbers of those that some consumer has, and that nobody else can get meanwhile.
        self.taken: set[int] = set()
        self.dead_letters: list[Any] = []
        self.puts = 0

    def put(self, item: Any) -> Any:
        """Adds an item, even if an equal one is there."""
        self.puts += 1
        self.items[self.puts] = item
        self.deliveries[self.puts] = 0

    def take(self) -> Any:
        """Returns a receipt and an item, or `None` if no item is ready.

        It is any such item, or the oldest if the design assumes "ordered-delivery".
        """
        ready = sorted(number for number in self.items if number not in self.taken)
        if not ready:
            return None

        has_choice = len(ready) > 1 and not self._guarantees("ordered-delivery")
        number = self.any_of(ready) if has_choice else ready[0]
        self.taken.add(number)
        self.deliveries[number] += 1
        return (number, self.deliveries[number]), self.items[number]

    def acknowledge(self, receipt: tuple[int, int]) -> Any:
        """Removes the item of a receipt, whoever has that item now."""
        self._remove(receipt[0])

    def give_back(self, receipt: tuple[int, int]) -> Any:
        """Makes the item of a receipt ready again, whoever has that item now."""
        self._release(receipt[0])

    @action(fair=True)  # type: ignore[untyped-decorator]
    def redeliver(self) -> None:
        """The visibility timeout of an item ends, although its consumer may still work."""
        if self.taken:
            self._release(self.any_of(sorted(self.taken)))

    def _release(self, number: int) -> None:
        self.taken.discard(number)
        if self.deliveries.get(number, 0) >= self.max_deliveries:
            self.dead_letters.append(self.items[number])
            self._remove(number)

    def _remove(self, number: int) -> None:
        self.items.pop(number, None)
        self.deliveries.pop(number, None)
        self.taken.discard(number)
