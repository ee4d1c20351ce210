"""Makes the subclasses by which the package watches or extends a class of the user."""

from __future__ import annotations

import abc
from collections.abc import Mapping
from typing import Any


class _Unannounced:
    """As the first base of a class, it keeps the `__init_subclass__` of the others from running."""

    __slots__ = ()

    def __init_subclass__(cls) -> None:
        pass


def hidden_subclass(cls: type, members: Mapping[str, Any], *later_bases: type) -> type:
    """Returns a subclass with the same name, which differs only in these members and bases.

    Neither `__init_subclass__` nor a metaclass of the user runs. It would get none of the keywords
    and methods of the class, and what it then stored would hide what the class has.
    """
    first_bases = (cls,) if issubclass(cls, _Unannounced) else (_Unannounced, cls)
    metaclass: Any = type(cls)
    maker = abc.ABCMeta if issubclass(metaclass, abc.ABCMeta) else type
    namespace = {"__module__": __name__, **members}
    subclass: type = maker.__new__(metaclass, cls.__name__, first_bases + later_bases, namespace)
    return subclass
