"""Calls code on thawed objects, so that its result is right for every order of their containers.

States and messages are stored *frozen*, as immutable trees, and are *thawed* into Python objects
for each call. A tree forgets the order of its sets and dicts, so that states which differ only in
that are searched once. This file makes that sound. The thawed containers are *watched*: they
report if the code reads their order. Then the call is repeated in their other orders.

- A dict does have an order in Python. If the results differ, the check starts again, and the dicts
  of that *holder* keep their order from then on. A holder is an attribute, or `MESSAGES`.
- A set has no order that could be kept. Its results must have a *join*, which is one result that
  stands for all of them. Otherwise the class is refused with a `ProtocolError`.

An *arrangement* picks an order for each container. The order 0 is that of thawing.
"""

from __future__ import annotations

import itertools
import math
import random
from collections.abc import Callable, Iterable, Iterator
from typing import Any, Generic, NoReturn, TypeVar

from quorate import _core
from quorate._errors import ProtocolError
from quorate._freezing import watched_containers
from quorate._retry import Choices, Retry
from quorate._source.places import Place, caller

T = TypeVar("T")

#: The holder of all that is in no attribute, as in `codec.rs`.
MESSAGES = ""

#: The holder that stands for all, as in `codec.rs`.
EVERY_HOLDER = "*"

#: If the dicts that one call reads have more orders than this, they keep their order.
DICT_ORDERS_MAX = 240

#: If its sets have more orders than the first number, only the second number of them are tried.
SET_ORDERS_MAX = 36
SET_ORDERS_SAMPLED = 8

#: The number of the order of some containers, by their position in the order of thawing.
Arrangement = dict[int, int]

#: Maps two results, and whether only dicts had other orders, to one result that stands for both.
Join = Callable[[T, T, bool], T]


class Different(Exception):
    """Two results have no join."""


class Orders:
    """The orders that are tried in one check."""

    def __init__(self, codec: _core.Codec, needs_exact_types: bool) -> None:
        self.codec = codec
        #: Whether the code could tell a watched container from a plain one. All dicts then count
        #: as read, and each call is also made with plain sets.
        self.needs_exact_types = needs_exact_types
        #: Whether the orders of some sets were too many to try them all.
        self.has_sampled = False

    def call(
        self,
        function: Callable[[Any], T],
        frozen: _core.Frozen,
        place: Place,
        key: Callable[[T], Any] = lambda result: result,
    ) -> T:
        """Returns `function(thawed)`, whose `key` must be the same in every order.

        Raises `ProtocolError` if it depends on the order of a set. `place` is the line to blame if
        none is known. Raises `Retry`, which must reach the engines.
        """

        def join(first: T, second: T, _: bool) -> T:
            if key(first) != key(second):
                raise Different
            return first

        return Trials(self, function, frozen, join).result(lambda: place)


class Trials(Generic[T]):
    """The runs of one call, in the orders of the containers that it reads."""

    def __init__(
        self, orders: Orders, function: Callable[[Any], T], frozen: _core.Frozen, join: Join[T]
    ) -> None:
        self.orders = orders
        self.function = function
        self.frozen = frozen
        self.join = join
        #: The sizes of the containers that were read, by their positions in the order of thawing.
        #: What was made of a set, such as a list, counts as a set.
        self.dicts: dict[int, int] = {}
        self.sets: dict[int, int] = {}
        #: The holder of each, and the line that has read it last.
        self.readers: dict[int, tuple[str, Place | None]] = {}
        #: Whether sets are left unwatched in the runs from now on.
        self.has_plain_sets = False

    def result(self, place: Callable[[], Place]) -> T:
        """Returns the join of all results. Its errors are those of `Orders.call`."""
        # Usually the first run reads no order, and is the only one.
        result = self._in_all_orders_of_dicts({})
        for arrangement in _arrangements(self.sets, SET_ORDERS_MAX, self._sample):
            try:
                result = self.join(result, self._in_all_orders_of_dicts(arrangement), False)
            except Different:
                raise self._depends_on_sets(arrangement, place) from None

        # Code that asks for `type(x)` might treat a watched set otherwise than a real one.
        if self.orders.needs_exact_types:
            self.has_plain_sets = True
            try:
                result = self.join(self._in_all_orders_of_dicts({}), result, False)
            except Different:
                message = "A set is of a subclass here. Test it with isinstance(), not with type()."
                raise ProtocolError(message, place()) from None
        return result

    def _depends_on_sets(self, arrangement: Arrangement, place: Callable[[], Place]) -> Exception:
        """Returns the error for a result that has changed with the order of these sets."""
        holders, lines = zip(*(self.readers[position] for position in arrangement), strict=True)
        names = {f"self.{holder}" if holder else "a part of a message" for holder in holders}
        what = " or ".join(sorted(names))
        return ProtocolError(
            f"What this call stores, sends or returns depends on the order of {what}. "
            "That is the order of a set, which Python leaves open. "
            "Use sorted(), min() or max().",
            lines[0] or place(),
        )

    def _in_all_orders_of_dicts(self, of_sets: Arrangement) -> T:
        """Returns the result for one arrangement of the sets. No dict's order may change it."""
        result = self._run(of_sets)
        for arrangement in _arrangements(self.dicts, DICT_ORDERS_MAX, self._keep_order):
            try:
                self.join(result, self._run(of_sets | arrangement), True)
            except Different:
                self._keep_order(arrangement)
        return result

    def _keep_order(self, positions: Iterable[int]) -> NoReturn:
        """Makes the check start again, with the holders of these dicts keeping their order."""
        holders = frozenset(self.readers[position][0] for position in positions)
        assert holders - self.orders.codec.ordered, "the next attempt would end here again"
        raise Retry(Choices(ordered=holders))

    def _sample(self, sizes: dict[int, int]) -> Iterator[Arrangement]:
        """Yields the reverse order and some random ones. The verdict then says that it sampled."""
        self.orders.has_sampled = True
        yield dict.fromkeys(sizes, -1)

        # The seed depends only on the call, so that a run can be repeated.
        draw = random.Random(hash(self.frozen)).randrange
        for _ in range(SET_ORDERS_SAMPLED - 2):
            yield {position: draw(math.factorial(size)) for position, size in sizes.items()}

    def _run(self, arrangement: Arrangement) -> T:
        """Thaws the arguments in one arrangement, calls the function, and notes what it reads."""
        orders = self.orders
        positions = itertools.count()

        def arrange(container: Any, holder: str) -> Any:
            """The codec calls it for each container whose order is unknown."""
            position = next(positions)
            cls = type(container)
            number = arrangement.get(position, 0)

            def report(size: int = len(container), is_in_call: bool = True) -> int:
                # If a holder keeps its order, a dict without one was made of a set.
                can_keep = cls is dict and orders.codec.ordered.isdisjoint([holder, EVERY_HOLDER])
                sizes = self.dicts if can_keep else self.sets
                sizes[position] = max(size, sizes.get(position, 0))
                self.readers[position] = holder, caller() if is_in_call else None
                return number

            # A set takes its order when it is read. Anything else is built in that order now.
            if cls in watched_containers.SETS:
                if self.has_plain_sets:
                    return container
                watched_class = watched_containers.SETS[cls]
            else:
                if number:
                    items = container.items() if cls is dict else container
                    container = cls(watched_containers.permuted(items, number))
                watched_class = (
                    None if orders.needs_exact_types else watched_containers.DICTS.get(cls)
                )

            if watched_class is None:
                # A read of it would go unnoticed, so it counts as read.
                report(is_in_call=False)
                return container
            watched = watched_class(container)
            watched._report = report
            return watched

        thawed = orders.codec.thaw(self.frozen, arrange)
        assert max(arrangement, default=-1) < next(positions), "each thaw has the same containers"
        return self.function(thawed)


def _arrangements(
    sizes: dict[int, int], limit: int, beyond: Callable[[dict[int, int]], Iterator[Arrangement]]
) -> Iterator[Arrangement]:
    """Yields all arrangements but the first, or those of `beyond` if there are over `limit`.

    `sizes` may grow meanwhile, since in another order the code may read further containers.
    """
    done: dict[int, int] = {}
    while done != sizes:
        done = dict(sizes)
        counts = [math.factorial(size) for size in done.values()]
        if math.prod(counts) > limit:
            yield from beyond(done)
            return

        for numbers in itertools.product(*map(range, counts)):
            orders = zip(done, numbers, strict=True)
            arrangement = {position: number for position, number in orders if number}
            # The empty one is the order of thawing, which the caller has run already.
            if arrangement:
                yield arrangement
