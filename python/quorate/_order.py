"""Calls code on thawed objects, so that its result is right for every order of their containers.

A dict is frozen without its order at first. Code that iterates over it is run in all its orders.
If the results differ, the question is asked again, and the dicts of that holder keep their order.
A holder is the name of an attribute, or `MESSAGES`.

A set has no order that could be kept. The results for its orders must have a join.
"""

from __future__ import annotations

import itertools
import math
import random
from collections.abc import Callable, Iterator
from typing import Any, Generic, TypeVar

from . import _core, _watched
from ._errors import Place, ProtocolError, caller

T = TypeVar("T")

#: The holder of all that is in no attribute, as in `codec.rs`.
MESSAGES = ""

#: If the dicts that one call reads have more orders than this, they keep their order.
DICT_ORDERS_MAX = 240

#: If its sets have more orders than the first number, only the second number of them are tried.
SET_ORDERS_MAX, SET_ORDERS_SAMPLED = 36, 8

#: The number of the order of some containers, by their position in the order of thawing.
Arrangement = dict[int, int]

#: Maps two results, and whether only dicts had other orders, to one result that stands for both.
Join = Callable[[T, T, bool], T]


class Different(Exception):
    """Two results have no join."""


class Orders:
    """The orders that are tried in one question."""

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
        none is known. Raises `_core.OrderObserved`, which must reach the engines.
        """

        def join(one: T, other: T, _: bool) -> T:
            if key(one) != key(other):
                raise Different
            return one

        return Trials(self, function, frozen, join).result(lambda: place)


class Trials(Generic[T]):
    """The runs of one call, in the orders of the containers that it reads."""

    def __init__(
        self, orders: Orders, function: Callable[[Any], T], frozen: _core.Frozen, join: Join[T]
    ) -> None:
        self.orders, self.function, self.frozen, self.join = orders, function, frozen, join
        #: The sizes of the containers that were read. What was made of a set counts as a set.
        self.dicts: dict[int, int] = {}
        self.sets: dict[int, int] = {}
        #: The holder of each, and the line that has read it last.
        self.readers: dict[int, tuple[str, Place | None]] = {}
        self.has_plain_sets = False

    def result(self, place: Callable[[], Place]) -> T:
        """Returns the join of all results. Its errors are those of `Orders.call`."""
        result = self._in_all_orders_of_dicts({})
        for arrangement in _arrangements(self.sets, SET_ORDERS_MAX, self._sample):
            try:
                result = self.join(result, self._in_all_orders_of_dicts(arrangement), False)
            except Different:
                holders, lines = zip(*(self.readers[at] for at in arrangement), strict=True)
                names = {f"self.{it}" if it else "a part of a message" for it in holders}
                what = " or ".join(sorted(names))
                raise ProtocolError(
                    f"What this call stores, sends or returns depends on the order of {what}. "
                    "That is the order of a set, which Python leaves open. "
                    "Use sorted(), min() or max().",
                    lines[0] or place(),
                ) from None
        if self.orders.needs_exact_types:
            self.has_plain_sets = True
            try:
                result = self.join(self._in_all_orders_of_dicts({}), result, False)
            except Different:
                message = "A set is of a subclass here. Test it with isinstance(), not with type()."
                raise ProtocolError(message, place()) from None
        return result

    def _in_all_orders_of_dicts(self, of_sets: Arrangement) -> T:
        result = self._run(of_sets)
        for arrangement in _arrangements(self.dicts, DICT_ORDERS_MAX, self._keep_order):
            try:
                self.join(result, self._run(of_sets | arrangement), True)
            except Different:
                self._keep_order(arrangement)
        return result

    def _keep_order(self, dicts: dict[int, int]) -> Any:
        raise _core.OrderObserved(*(self.readers[at][0] for at in dicts))

    def _sample(self, sizes: dict[int, int]) -> Iterator[Arrangement]:
        self.orders.has_sampled = True
        draw = random.Random(hash(self.frozen)).randrange
        yield dict.fromkeys(sizes, -1)
        for _ in range(SET_ORDERS_SAMPLED - 2):
            yield {at: draw(math.factorial(size)) for at, size in sizes.items()}

    def _run(self, arrangement: Arrangement) -> T:
        positions, orders = itertools.count(), self.orders

        def arrange(container: Any, holder: str) -> Any:
            at, cls = next(positions), type(container)
            number = arrangement.get(at, 0)

            def report(size: int = len(container), is_in_call: bool = True) -> int:
                can_keep = cls is dict and holder not in orders.codec.ordered
                sizes = self.dicts if can_keep else self.sets
                sizes[at] = max(size, sizes.get(at, 0))
                self.readers[at] = holder, caller() if is_in_call else None
                return number

            if cls in _watched.SETS:
                if self.has_plain_sets:
                    return container
                watched = _watched.SETS[cls]
            else:
                watched = None if orders.needs_exact_types else _watched.DICTS.get(cls)
                items = container.items() if cls is dict else container
                container = cls(_watched.permuted(items, number)) if number else container
            if watched:
                container = watched(container)
                container._report = report
            else:
                report(is_in_call=False)
            return container

        return self.function(orders.codec.thaw(self.frozen, arrange))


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
        for numbers in filter(any, itertools.product(*map(range, counts))):
            yield {at: number for at, number in zip(done, numbers, strict=True) if number}
