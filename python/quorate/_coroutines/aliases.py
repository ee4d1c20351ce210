"""Preserves aliases between the variables of waiting handlers and the attributes of their process.

A state is stored as a tree, so it holds no object twice. But after `log = self.log` and an
`await`, both names must still mean one list, or an append through one would be lost to the other.
So such a variable is stored as a `Reference`: the path to the object that it names.

A *task* is a running `async def` handler. It has a stack of *frames*, each with its local
variables. Only whole variables become references. Any other alias stays in the tree, and the
class is then refused when the state is frozen.
"""

from __future__ import annotations

import collections
import enum
from collections.abc import Iterator
from typing import Any, NamedTuple

from quorate._freezing.objects import Record

#: For each task, its frames: the name of the program, the place and the variables.
Frames = dict[str, list[tuple[str, int, dict[str, Any]]]]

#: The task, the depth of the frame in its stack, and the name of a variable.
Address = tuple[str, int, str]

_ATOMS = (int, float, str, bytes, range, frozenset, type(None), type, enum.Enum)


class Reference(NamedTuple):
    """An object that is also elsewhere."""

    #: `None` for the process, or a variable that is stored in full.
    root: Address | None
    #: The keys, indices and names of attributes that lead from there to the object.
    path: tuple[Any, ...]


def _parts(thing: object) -> Any:
    """Returns the parts of an object, each with its key, index or name."""
    if isinstance(thing, dict):
        # `thing.items()` would count as code of the user that depends on the dict's order.
        return dict.items(thing)
    if isinstance(thing, list | tuple | collections.deque):
        return enumerate(thing)
    if isinstance(thing, set):
        return ()
    return getattr(thing, "__dict__", {}).items()


def _is_value(thing: object) -> bool:
    """Returns true if nothing in an object can change, so that a copy is as good."""
    is_frozen = getattr(getattr(thing, "__dataclass_params__", None), "frozen", False)
    if isinstance(thing, tuple) or (is_frozen and not isinstance(thing, type)):
        return all(_is_value(part) for _, part in _parts(thing))
    return isinstance(thing, _ATOMS) or hasattr(thing, "_quorate_key")


def _note(thing: object, reference: Reference, known: dict[int, Reference]) -> None:
    """Adds to `known`, by `id`, the first path to each mutable object within `thing`."""
    if id(thing) in known or _is_value(thing):
        return
    known[id(thing)] = reference
    for key, part in _parts(thing):
        _note(part, Reference(reference.root, (*reference.path, key)), known)


def _variables(frames: Frames) -> Iterator[tuple[Address, dict[str, Any]]]:
    """Yields each variable with the dict that holds it, in an order that equal states share."""
    for task in sorted(frames):
        for depth, (_, _, variables) in enumerate(frames[task]):
            for name in sorted(variables):
                yield (task, depth, name), variables


def encoded(process: object, frames: Frames) -> Record:
    """Returns a copy of the frames in which each variable that is an alias is a `Reference`."""
    copies: Frames = {}
    for task, stack in frames.items():
        copies[task] = [(program, place, Record(variables)) for program, place, variables in stack]

    # Only a mutable object can be told from its copy.
    mutable = []
    for address, variables in _variables(copies):
        value = variables[address[2]]
        if not _is_value(value):
            mutable.append((address, variables, value))

    # Usually the only such variable is `self`, and the attributes need not be walked.
    known = {id(process): Reference(None, ())}
    if any(value is not process for _, _, value in mutable):
        for name, attribute in _parts(process):
            _note(attribute, Reference(None, (name,)), known)

    # A variable that holds others is larger than they are. It comes first and is stored in full,
    # so that they can refer to its parts.
    mutable.sort(key=lambda variable: -_size(variable[2], process))
    for address, variables, value in mutable:
        if id(value) in known:
            variables[address[2]] = known[id(value)]
        else:
            _note(value, Reference(address, ()), known)

    return Record({task: tuple(stack) for task, stack in copies.items()})


def _size(thing: object, process: object) -> int:
    """Counts the mutable objects within `thing`, without looking into the process."""
    known = {id(process): Reference(None, ())}
    _note(thing, Reference(None, ()), known)
    return len(known)


def resolved(process: Any, frames: Frames) -> Frames:
    """Undoes `encoded`, in place, on frames that were just thawed.

    The order does not matter, because the root of a reference is never a reference itself.
    """
    for (_, _, name), variables in _variables(frames):
        reference = variables[name]
        if type(reference) is not Reference:
            continue

        target = process
        if reference.root is not None:
            task, depth, root_name = reference.root
            _, _, root_variables = frames[task][depth]
            target = root_variables[root_name]

        for key in reference.path:
            is_indexed = isinstance(target, dict | list | tuple | collections.deque)
            target = target[key] if is_indexed else vars(target)[key]
        variables[name] = target
    return frames
