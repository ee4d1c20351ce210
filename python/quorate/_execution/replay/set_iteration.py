"""Finds a task that waits within a loop over a set whose order differs between real processes.

Each real process has its own seed for the hashes of strings, whereas all processes of a check share
one. So a check would see two processes take their locks in the same order, and real ones do not.
"""

from __future__ import annotations

import asyncio
import enum
import gc
import inspect
import types
from collections.abc import Iterator
from typing import Any

from quorate._source.places import Place, is_library, is_of_python

REFUSAL = (
    "It waits within a loop over a set. Real processes go through such a set in different orders, "
    "and a check would try only one. Loop over sorted(...) of it."
)

_SET_ITERATOR: type = type(iter(set()))

#: What may stand between a coroutine and the iterator of its loop. A frame does before Python 3.11.
_WRAPPERS = (types.FrameType, enumerate, zip, map, filter, types.GeneratorType)


def loop_over_set(task: asyncio.Task[Any]) -> Place | None:
    """Returns the line of the user's code at which a task waits within such a loop, if it does."""
    coroutine: Any = task.get_coro()
    while inspect.iscoroutine(coroutine) and coroutine.cr_frame is not None:
        file = coroutine.cr_code.co_filename
        if not (is_of_python(file) or is_library(file)):
            for members in _iterated_sets(coroutine):
                if len(members) > 1 and not all(map(_has_fixed_hash, members)):
                    return file, coroutine.cr_frame.f_lineno
        coroutine = coroutine.cr_await
    return None


def _iterated_sets(holder: object) -> Iterator[Any]:
    """Yields the sets of the loops of a coroutine. Only the collector can see their iterators."""
    for referent in gc.get_referents(holder):
        if type(referent) is _SET_ITERATOR:
            # An iterator that is exhausted has let go of its set.
            for iterated in gc.get_referents(referent):
                if isinstance(iterated, set | frozenset):
                    yield iterated
        elif type(referent) in _WRAPPERS and type(holder) is not type(referent):
            yield from _iterated_sets(referent)
        elif type(referent) is tuple and type(holder) in (zip, map):
            yield from _iterated_sets(referent)


def _has_fixed_hash(member: object) -> bool:
    """Returns false if the hash of a member depends on the seed of its process."""
    if isinstance(member, tuple | frozenset):
        return all(map(_has_fixed_hash, member))
    # The hash of a member of an enumeration is that of its name.
    return not isinstance(member, str | bytes | enum.Enum)
