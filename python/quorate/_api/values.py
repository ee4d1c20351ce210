"""The types that states and messages are made of: processes, values, messages and signatures.

`Process` and `Value` are subclasses of `int`. Their type tells the engines which numbers they may
rename when they look for symmetry, and which numbers a traitor can put into a message.
"""

from __future__ import annotations

import dataclasses
from collections.abc import Callable
from typing import TYPE_CHECKING, Any, Generic, TypeVar

from quorate._api.waits import remote_method
from quorate._errors import ProtocolError
from quorate._source.places import caller

if TYPE_CHECKING:
    from typing_extensions import dataclass_transform
else:

    def dataclass_transform(**_: bool) -> Callable[[type], type]:
        return lambda cls: cls


T = TypeVar("T", covariant=True)
Small = TypeVar("Small", bound="_SmallInt")


class _SmallInt(int):
    """An `int` that fits in the 16 bits of the engines. They keep 65535 for "no value"."""

    __slots__ = ()

    def __new__(cls: type[Small], number: int) -> Small:
        if not 0 <= number < 65535:
            raise ValueError(f"a {cls.__name__} is between 0 and 65534, not {number}")
        return super().__new__(cls, number)


class Process(_SmallInt):
    """The name of a process: an `int` from 0 to n - 1 that prints as p0, p1, ...

    Because names have a type of their own, Quorate can swap them to find out which processes are
    interchangeable. If the process is a `Service`, its methods can be called on its name: `await
    store.get(key)`.
    """

    __slots__ = ()

    def __repr__(self) -> str:
        return f"p{int(self)}"

    def __getattr__(self, name: str) -> Any:
        return remote_method(self, name)


class Value(_SmallInt):
    """A value that can be proposed: an `int` below the option `values`, by default 0 or 1."""

    __slots__ = ()


#: The decision to abort, in atomic commitment.
ABORT = Value(0)
#: The decision to commit, in atomic commitment.
COMMIT = Value(1)
#: The order to retreat, for generals and armies.
RETREAT = ABORT
#: The order to attack, for generals and armies.
ATTACK = COMMIT


@dataclass_transform(frozen_default=True, order_default=True)
class Message:
    """A base class that makes its subclasses frozen, ordered dataclasses.

    >>> class Vote(Message):
    ...     value: Value
    >>> Vote(Value(1))
    Vote(value=1)
    """

    def __init_subclass__(cls) -> None:
        dataclasses.dataclass(frozen=True, order="__lt__" not in vars(cls))(cls)


@dataclasses.dataclass(frozen=True, order=True, init=False)
class Signed(Generic[T]):
    """A body with a chain of signatures, each over the body and the signatures before it.

    Only `self.sign` and `self.countersign` make one, so it cannot be forged. A traitor can repeat,
    shorten and extend the chains that traitors have seen, and has the keys of all traitors.
    """

    body: T
    signers: tuple[Process, ...]

    def __init__(self, *_: object, **__: object) -> None:
        raise ProtocolError("A signature cannot be forged. Write self.sign(body).", caller())


def signed(body: object, signers: tuple[Process, ...]) -> Signed[Any]:
    """Makes a chain with any signers, past the constructor. Only the package may call it."""
    chain: Signed[Any] = object.__new__(Signed)
    vars(chain).update(body=body, signers=signers)
    return chain
