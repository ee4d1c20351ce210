"""Opaque ballots, and what a proof for any number of them needs to know of a step.

A proof for all ballots is sound only if the protocol depends on nothing but the order of its
ballots, because then their numbers can be exchanged. So a `Ballot` hides its *key*, the `int` that
has its round above the low 16 bits, and in those its process plus 1, or 0 if it has no process.

That proof is smaller if a process consists of independent parts, such as a proposer and an
acceptor. To find those, each *step* (one execution of a handler) reports its *footprint*: the
*variables*, which are attributes, that it has read and that it has set.
"""

from __future__ import annotations

import contextlib
import functools
import threading
from collections.abc import Iterator, Sequence
from typing import Any, NoReturn, final

from ._errors import ProtocolError, caller

#: The number of variables that are told apart, as `Footprint::VARIABLES` in the kernel. The last
#: one stands for all further attributes.
VARIABLES = 62

#: The text that a handler gets of a ballot. A string that has it is no data.
HIDDEN = "<ballot>"

_thread = threading.local()


@final
@functools.total_ordering
class Ballot:
    """A ballot, term or epoch. `Ballot()` is smaller than every other, and is false.

    A handler can copy and compare ballots, and get a new one from `self.ballot_above` or
    `self.epoch_above`. It can do nothing else with them, and even their text and hash are hidden
    from it. So `rounds="any"` can prove a protocol for all of them.

    Arithmetic, `int(ballot)` and `Ballot(3)` raise `ProtocolError`. Outside of handlers, a ballot
    prints as its round and its process: 2.1 is the second round of p1.
    """

    __slots__ = ("_quorate_key",)
    _quorate_key: int

    def __new__(cls, *numbers: object) -> Ballot:
        if numbers:
            cls._refuse()
        return ballot_with_key(0)

    def __eq__(self, ballot: object) -> bool:
        return isinstance(ballot, Ballot) and self._quorate_key == ballot._quorate_key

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
    ballot: Ballot = object.__new__(Ballot)
    object.__setattr__(ballot, "_quorate_key", key)
    return ballot


@contextlib.contextmanager
def hiding_numbers() -> Iterator[None]:
    """Hides the numbers of ballots from the handler that runs meanwhile."""
    was_in_handler = getattr(_thread, "is_in_handler", False)
    _thread.is_in_handler = True
    try:
        yield
    finally:
        _thread.is_in_handler = was_in_handler


def with_footprints(cls: type, variables: Sequence[str]) -> type:
    """Returns a subclass whose instances note in their step which variables they read and set.

    Too large a footprint only ties parts together, whereas too small a one would be unsound. A
    change within a container is only a read here. `steps.rs` finds it by comparing the states.
    """
    bits = {name: 1 << min(index, VARIABLES - 1) for index, name in enumerate(variables)}
    last_variable = 1 << (VARIABLES - 1)
    all_variables = (1 << VARIABLES) - 1
    for name in ("__dict__", "__getstate__", "__reduce__", "__reduce_ex__"):
        # These expose every attribute at once.
        bits[name] = all_variables

    # It reads the slot directly, because `process._quorate` would call `get` again.
    step_of = cls._quorate.__get__  # type: ignore[attr-defined]
    base: Any = cls

    def get(process: Any, name: str) -> Any:
        # A constant or a method of the class counts as the last variable, because `setattr` could
        # hide it. As long as no step sets that variable, reading it ties no parts together.
        step_of(process).variables_read |= bits.get(name, last_variable)
        if name == "__dict__":
            # Whoever has the dictionary, as from `vars`, can add and remove any attribute.
            step_of(process).variables_set |= all_variables
        return base.__getattribute__(process, name)

    def put(process: Any, name: str, value: Any) -> None:
        step_of(process).variables_set |= bits.get(name, last_variable)
        base.__setattr__(process, name, value)

    def delete(process: Any, name: str) -> None:
        # It fails if there is no such attribute, so it also reads that.
        step_of(process).variables_read |= bits.get(name, last_variable)
        step_of(process).variables_set |= bits.get(name, last_variable)
        base.__delattr__(process, name)

    members = {"__getattribute__": get, "__setattr__": put, "__delattr__": delete}
    return type(cls.__name__, (cls,), {**members, "__module__": __name__})
