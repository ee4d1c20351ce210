"""Sets and dicts that report when code reads their order."""

from __future__ import annotations

import collections
import sys
from collections.abc import Callable, Iterable, Iterator
from typing import Any

from ._consumers import ignores_order


def permuted(items: Iterable[Any], number: int) -> list[Any]:
    """Returns the items in the order with this Lehmer code. 0 keeps them, and -1 reverses them."""
    rest, result = list(items), []
    while number and rest:
        number, at = divmod(number, len(rest))
        result.append(rest.pop(at))
    return result + rest


def _watched_set(base: Any) -> Any:
    """Returns a subclass whose `_report` maps its size to the number of its order."""

    def inheriting(name: str) -> Callable[..., Any]:
        def method(self: Any, *others: Any) -> Any:
            result = getattr(base, name)(self, *others)
            if result is not NotImplemented:
                result = type(self)(result)
                result._report = self._report
            return result

        return method

    def iterate(self: Any) -> Iterator[Any]:
        is_read = len(self) > 1 and not ignores_order(sys._getframe(1), self, base.__iter__(self))
        number = self._report(len(self)) if is_read else 0
        return iter(permuted(base.__iter__(self), number) if number else base.__iter__(self))

    def pop(self: Any) -> Any:
        first = next(iter(self)) if self else base.pop(self)
        self.remove(first)
        return first

    def show(self: Any) -> str:
        text = f"{{{repr(list(self))[1:-1]}}}" if self else ""
        return text if text and base is set else f"{base.__name__}({text})"

    names = ["copy", "union", "intersection", "difference", "symmetric_difference"]
    names += [f"__{side}{name}__" for name in ("or", "and", "sub", "xor") for side in ("", "r")]
    members: dict[str, Any] = {name: inheriting(name) for name in names}
    members |= {"__iter__": iterate, "__repr__": show, "_report": lambda *_: 0}
    return type(base.__name__, (base,), members | ({"pop": pop} if base is set else {}))


def _watched_dict(base: Any) -> Any:
    """Returns a subclass that calls its `_report`.

    As it overrides `__iter__`, CPython's `dict(d)`, `{**d}` and `update` call its `keys`.
    """
    views = ("__iter__", "keys", "values", "items")

    def reporting(name: str) -> Callable[..., Any]:
        inherited = getattr(base, name)

        def method(self: Any, *arguments: Any) -> Any:
            if name not in views or not ignores_order(sys._getframe(1), self, inherited(self)):
                self._report()
            return inherited(self, *arguments)

        return method

    names = (*views, "__reversed__", "__repr__", "__or__", "copy", "popitem")
    members = {name: reporting(name) for name in names}
    return type(base.__name__, (base,), {**members, "_report": lambda _: 0})


#: The watched subclass of each class.
SETS = {base: _watched_set(base) for base in (set, frozenset)}
DICTS = {it: _watched_dict(it) for it in (dict, collections.defaultdict, collections.Counter)}


def converted(entries: Any, cls: Any, *arguments: Any) -> Any:
    """Returns a dict as an instance of one of `DICTS`. It is watched if it was before."""
    if type(entries) is dict:
        return cls(*arguments, entries)
    result = DICTS[cls](*arguments, dict(dict.items(entries)))
    result._report = entries._report
    return result
