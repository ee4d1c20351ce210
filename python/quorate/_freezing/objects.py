"""Takes apart and rebuilds the objects that are not of a built-in type, for `_core.Codec`.

The codec *freezes* Python objects into immutable trees, which the engines compare and hash, and
*thaws* trees into new objects. It handles numbers, strings, tuples, lists, sets and dicts itself.
Any other object is *reduced* here, to the name of its class and a *content* of simpler objects,
and is later *restored* from those two.

A restored object must behave like the original, or the search would follow runs that the code
does not have. So an object whose whole state cannot be seen is `Unfreezable`.

A *watched* dict or set is of a subclass that reports when code reads its order
(`watched_containers.py`).
"""

from __future__ import annotations

import collections
import dataclasses
import enum
import functools
import sys
import types
from collections.abc import Callable, Iterable, Iterator, Sequence
from typing import Any, NamedTuple

from quorate import _core
from quorate._api import instants
from quorate._api.ballots import HIDDEN, Ballot, ballot_with_key
from quorate._api.counts import Count, Votes
from quorate._api.logs import Entries, Log
from quorate._api.values import Process, Value
from quorate._errors import Unfreezable
from quorate._freezing import watched_containers
from quorate._source.places import PACKAGE
from quorate._virtual.worlds import Time

#: The name of an object's class, its content, and whether the object is mutable. Without a name,
#: the content stands for the object.
Reduced = tuple[_core.Frozen | None, Any, bool]

#: The modules of the classes that a handler can reach, and that are no data.
_API = (f"{PACKAGE}._api.classes", f"{PACKAGE}._api.step")


def _unfreezable(thing: object) -> Unfreezable:
    """Returns the error for an object that cannot be part of a state or of a message."""
    if type(thing) is Time:
        return Unfreezable("a time", "", is_time=True)
    return Unfreezable(*_explanation(thing))


def _explanation(thing: object) -> tuple[str, str]:
    """Returns what an unfreezable object is in the user's terms, and a sentence of advice."""
    name = type(thing).__name__
    article = "an" if name[0].lower() in "aeio" else "a"
    what = f"{article} {name}"

    if isinstance(thing, float):
        return "a NaN", "It does not equal itself. Use None."
    if isinstance(thing, str) and HIDDEN in thing:
        advice = "That is the same for all ballots. Keep the ballot itself, as in a tuple."
        return "the text of a ballot", advice
    if isinstance(thing, str) and instants.HIDDEN in thing:
        advice = "That is the same for all instants. Keep the instant itself, as in a tuple."
        return "the text of an instant", advice
    if isinstance(thing, collections.defaultdict):
        return "a defaultdict whose factory uses outer variables", "Use a dict with setdefault."
    if isinstance(thing, Count | Votes):
        return what, "Keep the result of a comparison instead."
    if name == "Durable":
        return "a q.durable", "Declare that in the class, outside any method."
    if isinstance(thing, tuple):
        return "a tuple with attributes", "Use a dataclass."
    if hasattr(type(thing), "__await__"):
        return "a call that is not awaited", "Write await before it."
    if callable(thing):
        return "a function", "Use its name, or an Enum."
    if isinstance(thing, Iterator | collections.abc.MappingView):
        return what, "Write sorted(...) or set(...) around it."
    return what, "Use int, str, tuple, list, set, dict, an Enum or a dataclass."


class Record(dict[Any, Any]):
    """Attributes by name. It is frozen without any order, and thawed as a plain dict."""


def attributes_of(codec: _core.Codec, state: _core.Frozen) -> Record:
    """Returns the attributes of a frozen state, each still frozen."""
    # The parts of a record are its names and values in turn.
    parts = state.parts()
    return Record(zip(map(codec.thaw, parts[::2]), parts[1::2], strict=True))


class Form(NamedTuple):
    """How the instances of one class are reduced and restored."""

    content: Callable[[Any], Any]
    restore: Callable[[Any], Any]
    #: A mutable object may be in a state only once, because thawing would make two of it.
    is_mutable: bool


def _log(content: tuple[list[Any]]) -> Log:
    log = Log()
    log._entries = tuple(content[0])
    return log


#: A report shows these without the names of their private fields.
_FORMS_OF_LOGS = {
    Log: Form(lambda log: (list(log._entries),), _log, True),
    Entries: Form(
        lambda part: (part.prev_index, part._prev_term, *part._entries),
        lambda parts: Entries(parts[0], parts[1], parts[2:]),
        False,
    ),
}


class _Registry:
    """The classes that have occurred in one check, each under a name of its own."""

    def __init__(self) -> None:
        self.names: dict[Any, _core.Frozen] = {}
        self.reducers: dict[type, Callable[[Any], Reduced]] = {}
        self.restorers: dict[str, Callable[[Any], Any]] = {}

    def name(
        self,
        key: object,
        shown: str,
        restore: Callable[[Any], Any],
        fields: Sequence[str] = (),
        members: Sequence[str] = (),
    ) -> _core.Frozen:
        """Returns the frozen name of a class or a constant, and registers `key` if it is new."""
        if key not in self.names:
            # Two classes may have one name. What follows the # is not shown in reports.
            name = f"{shown}#{len(self.names)}" if shown in self.restorers else shown
            assert name not in self.restorers, "an object would be thawed as one of another class"
            self.names[key] = _core.Frozen.of_class(name, fields, members)
            self.restorers[name] = restore
        return self.names[key]

    def restore(self, name: str, content: object) -> Any:
        """Rebuilds an object from its thawed content. The codec calls it."""
        return self.restorers[name](content)

    def reduce(self, thing: Any, keeps_order: bool) -> Reduced:
        """Takes an object apart, or raises `Unfreezable`. The codec calls it."""
        cls = type(thing)
        if cls is Time or (cls is str and (HIDDEN in thing or instants.HIDDEN in thing)):
            raise _unfreezable(thing)

        # A dict of unknown order is being stored where order counts, so the result depends on it.
        if keeps_order and cls in watched_containers.DICTS.values():
            thing._report()

        if cls not in self.reducers:
            self.reducers[cls] = self.reducer(thing)
        name, content, is_mutable = self.reducers[cls](thing)
        assert content is not thing, "the codec would take this object apart for ever"
        return name, content, is_mutable

    def constant(self, thing: object, shown: str, members: Sequence[str] = ()) -> Reduced:
        """Reduces an object that is restored as itself, such as a class or a member of an enum."""
        key = ("constant", type(thing), thing)
        return self.name(key, shown, lambda _: thing, members=members), None, False

    def reducer(self, example: object) -> Callable[[Any], Reduced]:
        """Returns the function that reduces the objects of the class of `example`."""
        cls: Any = type(example)
        # The codec itself freezes every float but NaN.
        if cls is float or isinstance(example, Count | Votes):
            raise _unfreezable(example)

        if isinstance(example, enum.Enum):
            # Iteration would skip the members of a Flag that have no bit, or several.
            listed = dict.fromkeys(cls.__members__.values())
            members = [f"{cls.__name__}.{member.name}" for member in listed]
            return lambda member: self.constant(member, member.name or str(member.value), members)
        if isinstance(example, type):
            return lambda named: self.constant(named, f"{named.__name__}#class")

        # An `Inbox` and a watched dict are stored as the ordinary dicts that they stand for.
        if isinstance(example, collections.UserDict) and cls.__module__ in _API:
            return lambda inbox: (None, inbox.data, False)
        if cls in watched_containers.DICTS.values():
            cls = cls.__base__
        if cls is dict:
            return lambda watched: (None, _entries(watched), True)
        if cls is collections.defaultdict:
            return self.reduce_defaultdict

        if isinstance(example, BaseException):
            name = self.name(cls, cls.__name__, functools.partial(_exception, cls))
            return lambda error: (name, _content_of_exception(error), False)

        if isinstance(example, tuple) and hasattr(cls, "_fields"):
            form = Form(_fields_of, cls._make, False)
            fields = cls._fields
        elif cls in _FORMS_OF_LOGS:
            form, fields = _FORMS_OF_LOGS[cls], ()
        else:
            form = _standard_form(cls) or _instance_form(example)
            fields = _dataclass_fields(cls)
        content, restore, is_mutable = form
        name = self.name(cls, cls.__name__, restore, fields)
        return lambda thing: (name, content(thing), is_mutable)

    def reduce_defaultdict(self, table: collections.defaultdict[Any, Any]) -> Reduced:
        """Reduces a `defaultdict`. Its factory becomes a part of the name of its class."""
        factory = table.default_factory
        key: Any
        if isinstance(factory, types.FunctionType) and not factory.__closure__:
            # Each evaluation of `lambda: 0` makes a new function, but all have the same code.
            key = factory.__code__
        elif factory is None or isinstance(factory, type):
            key = factory
        else:
            # Its outer variables would be state that no tree holds.
            raise _unfreezable(table)

        def restore(entries: object) -> Any:
            return watched_containers.converted(entries, collections.defaultdict, factory)

        return self.name(("defaultdict", key), "defaultdict", restore), _entries(table), True


def _entries(table: dict[Any, Any]) -> dict[Any, Any]:
    """Returns a plain copy of a dict. A watched one does not report that its order was read."""
    return dict(dict.items(table))


def _exception(cls: Any, content: tuple[Any, ...]) -> BaseException:
    """Undoes `_content_of_exception`. It skips `__init__`, whose parameters may not be `args`."""
    arguments = content
    attributes: tuple[tuple[str, Any], ...] = ()
    if content and type(content[-1]) is _Attributes:
        arguments = content[:-1]
        attributes = content[-1].items

    error: BaseException = cls.__new__(cls, *arguments)
    error.args = arguments
    for name, value in attributes:
        BaseException.__setattr__(error, name, value)
    return error


class _Attributes(NamedTuple):
    """The attributes of an exception, as pairs."""

    items: tuple[tuple[str, Any], ...]


# `tree.rs` knows this class by its name, and leaves it out of reports.
_Attributes.__name__ = "(attributes)"


def _content_of_exception(error: BaseException) -> tuple[Any, ...]:
    """Returns the arguments of an exception, followed by its `_Attributes` if it has any."""
    # Slots, and fields such as `errno`, are not among its `vars`. The `obj` of an `AttributeError`
    # is left out, because it may be any object, such as the process.
    attributes = {}
    cls: type = type(error)
    for name in slots_of(cls):
        if name.startswith("__") or name == "obj":
            continue
        value = getattr(error, name, None)
        if value is not None:
            attributes[name] = value
    attributes.update(vars(error))

    if not attributes:
        return error.args
    return (*error.args, _Attributes(tuple(sorted(attributes.items()))))


def _fields_of(record: Any) -> tuple[Any, ...]:
    """Returns the fields of a named tuple. Further attributes would be lost, so it refuses them."""
    if getattr(record, "__dict__", None):
        raise _unfreezable(record)
    return tuple(record)


def _dataclass_fields(cls: object) -> list[str]:
    """Returns the names of the fields of a dataclass, and none for any other class."""
    if not dataclasses.is_dataclass(cls):
        return []
    return [field.name for field in dataclasses.fields(cls)]


def has_equality(cls: Any) -> bool:
    """Returns false if `==` compares the instances of a class by identity."""
    return cls.__eq__ is not object.__eq__


@functools.lru_cache(maxsize=1024)
def slots_of(cls: type) -> list[str]:
    """Returns the attributes that the instances of a class keep outside their `__dict__`."""
    members = (member for base in cls.__mro__ for member in vars(base).items())
    return [name for name, member in members if isinstance(member, types.MemberDescriptorType)]


def _attributes(thing: object, slots: list[str]) -> dict[str, Any]:
    """Returns what an instance holds, in its dictionary and in the slots of its class."""
    attributes = Record(getattr(thing, "__dict__", ()))
    for name in slots:
        if hasattr(thing, name):
            attributes[name] = getattr(thing, name)
    return attributes


def _standard_form(cls: Any) -> Form | None:
    """Returns the form of a class of Python's library, or `None` if it is not supported."""
    match f"{cls.__module__}.{cls.__name__}":
        case "builtins.int":
            # Only an int of more than 64 bits comes here.
            return Form(lambda number: (hex(number),), lambda digits: int(digits[0], 16), False)
        case "builtins.str":
            # Only a string that has no UTF-8 form comes here.
            return Form(
                lambda text: tuple(map(ord, text)), lambda codes: "".join(map(chr, codes)), False
            )
        case "builtins.bytes":
            return Form(
                lambda data: (data.decode("latin-1"),),
                lambda text: text[0].encode("latin-1"),
                False,
            )
        case "builtins.range":
            return Form(
                lambda span: (span.start, span.stop, span.step), lambda ends: range(*ends), False
            )
        case "collections.Counter":
            return Form(_entries, lambda counts: watched_containers.converted(counts, cls), True)
        case "collections.OrderedDict":
            return Form(lambda table: list(table.items()), cls, True)
        case "collections.deque":
            return Form(lambda queue: (list(queue), queue.maxlen), lambda parts: cls(*parts), True)
        case "datetime.datetime" | "datetime.date" | "datetime.timedelta" | "datetime.timezone":
            return Form(lambda moment: moment.__reduce__()[1], lambda parts: cls(*parts), False)
        case "decimal.Decimal" | "uuid.UUID":
            return Form(lambda value: (str(value),), lambda text: cls(text[0]), False)
        case "fractions.Fraction":
            return Form(cls.as_integer_ratio, lambda ratio: cls(*ratio), False)
        case "types.SimpleNamespace":
            return Form(lambda space: Record(vars(space)), lambda fields: cls(**fields), True)
    return None


def _instance_form(example: object) -> Form:
    """Returns the form of a class of the user, or raises `Unfreezable`."""
    cls: Any = type(example)
    is_dataclass = dataclasses.is_dataclass(cls)

    # This fails for a subclass of a built-in type, whose data is in no attribute.
    try:
        object.__new__(cls)
    except TypeError:
        raise _unfreezable(example) from None

    # Classes of Python's library may have hidden state. Processes and calls are not data.
    is_standard = cls.__module__.partition(".")[0] in sys.stdlib_module_names
    is_of_package = hasattr(cls, "_quorate") or cls.__module__ in _API
    if (is_standard and not is_dataclass) or is_of_package or hasattr(cls, "__await__"):
        raise _unfreezable(example)
    # Each copy would run the finaliser once more.
    if hasattr(cls, "__del__"):
        raise _unfreezable(example)

    slots = slots_of(cls)
    fields = _dataclass_fields(cls)
    field_set = set(fields)

    def content(thing: object) -> Any:
        # A dataclass is the tuple of its fields, unless it has gained or lost an attribute.
        attributes = _attributes(thing, slots)
        if attributes.keys() == field_set:
            return tuple(map(attributes.get, fields))
        return attributes

    def restore(content: Any) -> Any:
        # No code of the user runs here: neither `__init__` nor `__setattr__`.
        thing = object.__new__(cls)
        items: Iterable[tuple[str, Any]]
        items = zip(fields, content, strict=True) if type(content) is tuple else content.items()
        for name, value in items:
            object.__setattr__(thing, name, value)
        return thing

    # Nothing can tell a copy from the original only if it is frozen and compares by value.
    is_value = is_dataclass and cls.__dataclass_params__.frozen and has_equality(cls)
    return Form(content, restore, not is_value)


def new_codec(shared: Iterable[Any]) -> _core.Codec:
    """Returns a codec that refuses the `shared` mutable objects in a state."""
    registry = _Registry()
    addresses = [id(thing) for thing in shared]
    return _core.Codec(
        (Process, Value),
        (Ballot, ballot_with_key),
        (instants.Instant, instants.instant_with_key),
        (*watched_containers.SETS.values(), Record),
        registry.reduce,
        registry.restore,
        addresses,
    )


def undeclared_attributes(thing: object) -> list[str]:
    """Returns the attributes of a dataclass's instance that are none of its fields."""
    cls: Any = type(thing)
    if not hasattr(cls, "__dataclass_fields__"):
        return []
    fields = {field.name for field in dataclasses.fields(cls)} | {"__orig_class__"}
    return sorted(_attributes(thing, slots_of(cls)).keys() - fields)
