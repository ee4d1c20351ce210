"""Takes apart and rebuilds the objects that are not of a built-in type, for `_core.Codec`."""

from __future__ import annotations

import collections
import dataclasses
import enum
import functools
import sys
import types
from collections.abc import Callable, Iterable, Iterator, Sequence
from typing import Any, NamedTuple

from . import _core, _watched
from ._ballots import HIDDEN, Ballot, ballot_with_key
from ._counts import Count, Votes
from ._values import Process, Value

#: The name of an object's class, its content, and whether the object is mutable. Without a name,
#: the content stands for the object.
Reduced = tuple[_core.Frozen | None, Any, bool]


_API = f"{__package__}._api"


class Unfreezable(Exception):
    """An object cannot be part of a state or of a message."""

    def __init__(self, thing: Any) -> None:
        name = type(thing).__name__
        self.what = f"{'an' if name[0].lower() in 'aeio' else 'a'} {name}"
        self.advice = "Use int, str, tuple, list, set, dict, an Enum or a dataclass."
        if isinstance(thing, float):
            self.what, self.advice = "a NaN", "It does not equal itself. Use None."
        elif isinstance(thing, str) and HIDDEN in thing:
            self.what = "the text of a ballot"
            self.advice = "That is the same for all ballots. Keep the ballot itself, as in a tuple."
        elif isinstance(thing, collections.defaultdict):
            self.what = "a defaultdict whose factory uses outer variables"
            self.advice = "Use a dict with setdefault."
        elif isinstance(thing, Count | Votes):
            self.advice = "Keep the result of a comparison instead."
        elif name == "Durable":
            self.what, self.advice = "a q.durable", "Declare that in the class, outside any method."
        elif isinstance(thing, tuple):
            self.what, self.advice = "a tuple with attributes", "Use a dataclass."
        elif hasattr(type(thing), "__await__"):
            self.what, self.advice = "a call that is not awaited", "Write await before it."
        elif callable(thing):
            self.what, self.advice = "a function", "Use its name, or an Enum."
        elif isinstance(thing, Iterator | collections.abc.MappingView):
            self.advice = "Write sorted(...) or set(...) around it."


class Record(dict[Any, Any]):
    """Attributes by name. It is frozen without any order, and thawed as a plain dict."""


def attributes_of(codec: _core.Codec, state: _core.Frozen) -> Record:
    """Returns the attributes of a frozen state, each still frozen."""
    parts = state.parts()
    return Record(zip(map(codec.thaw, parts[::2]), parts[1::2], strict=True))


class _Registry:
    """The classes that have occurred in one question, each under a name of its own."""

    def __init__(self) -> None:
        self.names: dict[Any, _core.Frozen] = {}
        self.reducers: dict[type, Callable[[Any], Reduced]] = {}
        self.restorers: dict[str, Callable[[Any], Any]] = {}

    def name(
        self,
        key: Any,
        shown: str,
        restore: Callable[[Any], Any],
        fields: Sequence[str] = (),
        members: Sequence[str] = (),
    ) -> _core.Frozen:
        if key not in self.names:
            name = f"{shown}#{len(self.names)}" if shown in self.restorers else shown
            self.names[key] = _core.Frozen.of_class(name, fields, members)
            self.restorers[name] = restore
        return self.names[key]

    def restore(self, name: str, content: Any) -> Any:
        return self.restorers[name](content)

    def reduce(self, thing: Any, keeps_order: bool) -> Reduced:
        cls = type(thing)
        if cls is str and HIDDEN in thing:
            raise Unfreezable(thing)
        if keeps_order and cls in _watched.DICTS.values():
            thing._report()
        if cls not in self.reducers:
            self.reducers[cls] = self.reducer(thing)
        return self.reducers[cls](thing)

    def constant(self, thing: Any, shown: str, members: Sequence[str] = ()) -> Reduced:
        key = ("constant", type(thing), thing)
        return self.name(key, shown, lambda _: thing, members=members), None, False

    def reducer(self, example: Any) -> Callable[[Any], Reduced]:
        cls: Any = type(example)
        if isinstance(example, Count | Votes):
            raise Unfreezable(example)
        if isinstance(example, enum.Enum):
            # The members of a Flag can be combined, so no list has them all.
            listed = [] if isinstance(example, enum.Flag) else list(cls)
            members = [f"{cls.__name__}.{member.name}" for member in listed]
            return lambda member: self.constant(member, member.name or str(member.value), members)
        if isinstance(example, type):
            return lambda named: self.constant(named, f"{named.__name__}#class")
        if isinstance(example, collections.UserDict) and cls.__module__ == _API:
            return lambda inbox: (None, inbox.data, False)
        if cls is float:
            raise Unfreezable(example)  # The codec itself freezes every float but NaN.
        cls = cls.__base__ if cls in _watched.DICTS.values() else cls
        if cls is dict:
            return lambda watched: (None, _entries(watched), True)
        if cls is collections.defaultdict:
            return self.reduce_defaultdict
        if isinstance(example, BaseException):
            name = self.name(cls, cls.__name__, functools.partial(_exception, cls))
            return lambda error: (name, _content_of_exception(error), False)
        is_record = isinstance(example, tuple) and hasattr(cls, "_fields")
        form = (
            (_fields_of, cls._make, False)
            if is_record
            else _standard_form(cls) or _instance_form(example)
        )
        content, restore, is_mutable = form
        fields = example._fields if is_record else _dataclass_fields(cls)
        name = self.name(cls, cls.__name__, restore, fields)
        return lambda thing: (name, content(thing), is_mutable)

    def reduce_defaultdict(self, table: collections.defaultdict[Any, Any]) -> Reduced:
        factory = table.default_factory
        is_function = isinstance(factory, types.FunctionType) and not factory.__closure__
        if not (is_function or factory is None or isinstance(factory, type)):
            raise Unfreezable(table)
        key = ("defaultdict", getattr(factory, "__code__", factory) if is_function else factory)
        name = self.name(
            key, "defaultdict", lambda it: _watched.converted(it, collections.defaultdict, factory)
        )
        return name, _entries(table), True


Form = tuple[Callable[[Any], Any], Callable[[Any], Any], bool]


def _entries(table: dict[Any, Any]) -> dict[Any, Any]:
    """Returns a plain copy of a dict. A watched one does not notice that."""
    return dict(dict.items(table))


def _exception(cls: Any, content: tuple[Any, ...]) -> BaseException:
    """Rebuilds an exception of its arguments and its attributes, without calling `__init__`."""
    has_attributes = bool(content) and type(content[-1]) is _Attributes
    error: BaseException = cls.__new__(cls, *content[: len(content) - has_attributes])
    error.args = content[: len(content) - has_attributes]
    for name, value in content[-1].items if has_attributes else ():
        BaseException.__setattr__(error, name, value)
    return error


class _Attributes(NamedTuple):
    """The attributes of an exception, as pairs."""

    items: tuple[tuple[str, Any], ...]


def _content_of_exception(error: BaseException) -> tuple[Any, ...]:
    # Slots, and fields such as `errno`, are not among its `vars`.
    members = (it for base in type(error).__mro__ for it in vars(base).values())
    names = (it.__name__ for it in members if isinstance(it, types.MemberDescriptorType))
    fields = {name: getattr(error, name, None) for name in names if not name.startswith("__")}
    fields = {name: it for name, it in fields.items() if it is not None and name != "obj"}
    attributes = tuple(sorted({**fields, **vars(error)}.items()))
    return (*error.args, _Attributes(attributes)) if attributes else error.args


def _fields_of(record: Any) -> tuple[Any, ...]:
    if getattr(record, "__dict__", None):
        raise Unfreezable(record)
    return tuple(record)


def _dataclass_fields(cls: Any) -> list[str]:
    return (
        [field.name for field in dataclasses.fields(cls)] if dataclasses.is_dataclass(cls) else []
    )


def has_equality(cls: Any) -> bool:
    """Returns false if `==` compares the instances of a class by identity."""
    return cls.__eq__ is not object.__eq__


@functools.lru_cache(maxsize=1024)
def slots_of(cls: type) -> list[str]:
    members = (member for base in cls.__mro__ for member in vars(base).items())
    return [name for name, member in members if isinstance(member, types.MemberDescriptorType)]


def _attributes(thing: Any, slots: list[str]) -> dict[str, Any]:
    """Returns what an instance holds, in its dictionary and in the slots of its class."""
    attributes = Record(getattr(thing, "__dict__", ()))
    for name in slots:
        if hasattr(thing, name):
            attributes[name] = getattr(thing, name)
    return attributes


def _standard_form(cls: Any) -> Form | None:
    """Returns how a class of Python's library is taken apart and rebuilt, and if it is mutable."""
    forms: dict[str, Form] = {
        "builtins.int": (lambda number: (hex(number),), lambda it: int(it[0], 16), False),
        "builtins.str": (lambda it: tuple(map(ord, it)), lambda it: "".join(map(chr, it)), False),
        "builtins.bytes": (tuple, bytes, False),
        "builtins.range": (lambda it: (it.start, it.stop, it.step), lambda it: range(*it), False),
        "collections.Counter": (_entries, lambda it: _watched.converted(it, cls), True),
        "collections.OrderedDict": (lambda it: list(it.items()), cls, True),
        "collections.deque": (lambda it: (list(it), it.maxlen), lambda it: cls(*it), True),
        "fractions.Fraction": (lambda it: it.as_integer_ratio(), lambda it: cls(*it), False),
        "types.SimpleNamespace": (lambda it: Record(vars(it)), lambda it: cls(**it), True),
    }
    return forms.get(f"{cls.__module__}.{cls.__name__}")


def _instance_form(example: Any) -> Form:
    """Returns the same for a class of the user. A dataclass is a tuple of its fields."""
    cls: Any = type(example)
    is_standard = cls.__module__.partition(".")[0] in sys.stdlib_module_names
    try:
        object.__new__(cls)
    except TypeError:
        raise Unfreezable(example) from None
    is_dataclass = dataclasses.is_dataclass(cls)
    if hasattr(cls, "__await__"):
        raise Unfreezable(example)
    if is_standard and not is_dataclass or hasattr(cls, "_quorate") or cls.__module__ == _API:
        raise Unfreezable(example)
    slots = slots_of(cls)
    fields = _dataclass_fields(cls)
    field_set = set(fields)

    def content(thing: Any) -> Any:
        attributes = _attributes(thing, slots)
        return tuple(map(attributes.get, fields)) if attributes.keys() == field_set else attributes

    def restore(content: Any) -> Any:
        thing = object.__new__(cls)
        items: Iterable[tuple[str, Any]]
        items = zip(fields, content, strict=True) if type(content) is tuple else content.items()
        for name, value in items:
            object.__setattr__(thing, name, value)
        return thing

    is_value = is_dataclass and cls.__dataclass_params__.frozen and has_equality(cls)
    return content, restore, not is_value


def new_codec(shared: Iterable[Any]) -> _core.Codec:
    """Returns a codec that refuses the `shared` mutable objects in a state."""
    registry = _Registry()
    addresses = [id(thing) for thing in shared]
    return _core.Codec(
        (Process, Value),
        (Ballot, ballot_with_key),
        (*_watched.SETS.values(), Record),
        registry.reduce,
        registry.restore,
        addresses,
    )


def undeclared_attributes(thing: Any) -> list[str]:
    """Returns the attributes of a dataclass's instance that are none of its fields."""
    cls: Any = type(thing)
    if not hasattr(cls, "__dataclass_fields__"):
        return []
    fields = {field.name for field in dataclasses.fields(cls)} | {"__orig_class__"}
    return sorted(_attributes(thing, slots_of(cls)).keys() - fields)
