"""*Watched* sets and dicts: subclasses that report when code reads their order.

States are stored without the order of their sets and dicts. That is sound for a handler which
never reads that order. So a handler is given watched containers, and if one of them reports, the
handler is run again in the other orders (`orders.py`). Looking up a key, or testing membership,
reads no order. Iterating does, unless the result is known to be the same in every order, as that of
`max(votes)` is.

Each instance has a `_report` function, which `orders.py` sets.
"""

from __future__ import annotations

import collections
import sys
from collections.abc import Callable, Iterable
from typing import Any

from quorate._freezing.order_free_expressions import ignores_order


def permuted(items: Iterable[Any], number: int) -> list[Any]:
    """Returns the items in the order with this Lehmer code. 0 keeps them, and -1 reverses them.

    For k items, the numbers below k! give each order once: every digit picks the next item.
    """
    rest = list(items)
    picked = []
    while number and rest:
        number, index = divmod(number, len(rest))
        picked.append(rest.pop(index))
    return picked + rest


def _watched_set(base: Any) -> Any:
    """Returns a subclass whose `_report` takes its size, and returns the order to iterate in."""

    def inheriting(name: str) -> Callable[..., Any]:
        """Wraps an operation that makes a new set, whose order is as unknown as that of `self`."""

        def method(self: Any, *others: object) -> Any:
            result = getattr(base, name)(self, *others)
            if result is not NotImplemented:
                result = type(self)(result)
                result._report = self._report
            return result

        return method

    def iterate(self: Any) -> Any:
        if len(self) > 1 and not ignores_order(sys._getframe(1), self, base.__iter__(self)):
            number = self._report(len(self))
            if number:
                return iter(permuted(base.__iter__(self), number))
        return base.__iter__(self)

    def pop(self: Any) -> Any:
        if not self:
            return base.pop(self)  # This raises Python's usual `KeyError`.
        first = next(iter(self))
        self.remove(first)
        return first

    def show(self: Any) -> str:
        if not self:
            return f"{base.__name__}()"
        text = "{" + repr(list(self))[1:-1] + "}"
        return text if base is set else f"{base.__name__}({text})"

    members: dict[str, Any] = {"__iter__": iterate, "__repr__": show, "_report": lambda *_: 0}
    for name in ("copy", "union", "intersection", "difference", "symmetric_difference"):
        members[name] = inheriting(name)
    for operator in ("or", "and", "sub", "xor"):
        members[f"__{operator}__"] = inheriting(f"__{operator}__")
        members[f"__r{operator}__"] = inheriting(f"__r{operator}__")
    if base is set:
        members["pop"] = pop
    return type(base.__name__, (base,), members)


def _watched_dict(base: Any) -> Any:
    """Returns a subclass that calls its `_report` in each method that exposes its order.

    Copies are noticed too: because it overrides `__iter__`, CPython's `dict(d)`, `{**d}` and
    `update` call its `keys`.
    """
    views = ("__iter__", "keys", "values", "items")

    def reporting(name: str) -> Callable[..., Any]:
        inherited = getattr(base, name)

        def method(self: Any, *arguments: object) -> Any:
            if name not in views or not ignores_order(sys._getframe(1), self, inherited(self)):
                self._report()
            return inherited(self, *arguments)

        return method

    names = (*views, "__reversed__", "__repr__", "__or__", "copy", "popitem")
    members = {name: reporting(name) for name in names}
    return type(base.__name__, (base,), {**members, "_report": lambda _: 0})


#: The watched subclass of each class.
SETS = {base: _watched_set(base) for base in (set, frozenset)}
DICTS = {base: _watched_dict(base) for base in (dict, collections.defaultdict, collections.Counter)}


def converted(entries: Any, cls: Any, *arguments: Any) -> Any:
    """Returns `cls(*arguments, entries)` for a `cls` in `DICTS`. It is watched if `entries` is."""
    if type(entries) is dict:
        return cls(*arguments, entries)

    # `dict.items` copies the entries without a report.
    result = DICTS[cls](*arguments, dict(dict.items(entries)))
    result._report = entries._report
    return result
