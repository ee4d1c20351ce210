"""Opaque ballots.

A proof for all ballots is sound only if the protocol depends on nothing but the order of its
ballots, because then their numbers can be exchanged. So a `Ballot` hides its *key*, the `int` that
has its round above the low 16 bits, and in those its process plus 1, or 0 if it has no process.
"""

from __future__ import annotations

import contextlib
import functools
import threading
from collections.abc import Iterator
from typing import NoReturn, final

from quorate._errors import ProtocolError
from quorate._source.places import caller

#: The text that a handler gets of a ballot. A string that has it is no data.
HIDDEN = "<ballot>"

_thread = threading.local()

#: The one object for each key. Equal ballots are therefore identical, and need no `__eq__`. That
#: matters because all ballots have one hash, so a dict by ballot compares a key with all others.
_by_key: dict[int, Ballot] = {}


@final
@functools.total_ordering
class Ballot:
    """A ballot, term or epoch. `Ballot()` is smaller than every other, and is false.

    A handler can copy and compare ballots, and get a new one from `self.ballot_above` or
    `self.epoch_above`. It can do nothing else with them, and cannot learn their numbers by printing
    or hashing them. So `rounds="any"` can prove a protocol for all of them.

    Arithmetic, `int(ballot)` and `Ballot(3)` raise `ProtocolError`. Outside of handlers, a ballot
    prints as its round and its process: 2.1 is the second round of p1.
    """

    __slots__ = ("_quorate_key",)
    _quorate_key: int

    def __new__(cls, *numbers: object) -> Ballot:
        if numbers:
            cls._refuse()
        return ballot_with_key(0)

    def __lt__(self, ballot: Ballot) -> bool:
        if not isinstance(ballot, Ballot):
            return NotImplemented
        return self._quorate_key < ballot._quorate_key

    def __hash__(self) -> int:
        # A set is ordered by the hashes of its members, so any other hash would reveal the number.
        return 0

    def __bool__(self) -> bool:
        return self._quorate_key != 0

    def __deepcopy__(self, _: object = None) -> Ballot:
        return self

    __copy__ = __deepcopy__

    def __repr__(self) -> str:
        round, owner = divmod(self._quorate_key, 1 << 16)
        if round == 0:
            return "none"
        if getattr(_thread, "is_in_handler", False):
            return HIDDEN
        _thread.shown = count_of_shown() + 1
        if owner == 0:
            return str(round)
        return f"{round}.{owner - 1}"

    @staticmethod
    def _refuse(*_: object) -> NoReturn:
        message = "A ballot has no number. For a larger one, write self.ballot_above(ballot)."
        raise ProtocolError(message, caller())

    __add__ = __radd__ = __sub__ = __rsub__ = __mul__ = __mod__ = __floordiv__ = _refuse
    __int__ = __index__ = __getitem__ = __setattr__ = __reduce_ex__ = __getstate__ = _refuse


def ballot_with_key(key: int) -> Ballot:
    """Makes any ballot. Only the package may call it. The kernel's `ballot_key` defines the key."""
    if key not in _by_key:
        ballot: Ballot = object.__new__(Ballot)
        object.__setattr__(ballot, "_quorate_key", key)
        _by_key.setdefault(key, ballot)
    return _by_key[key]


def count_of_shown() -> int:
    """Returns how often this thread has been given the text of a ballot with its number."""
    count: int = getattr(_thread, "shown", 0)
    return count


@contextlib.contextmanager
def hiding_numbers() -> Iterator[None]:
    """Hides the numbers of ballots from the handler that runs meanwhile."""
    was_in_handler = getattr(_thread, "is_in_handler", False)
    _thread.is_in_handler = True
    try:
        yield
    finally:
        _thread.is_in_handler = was_in_handler
