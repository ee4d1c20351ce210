"""Collects the words of a user's code, which are all that a condition can sensibly name.

An attribute has no declared type. So a condition such as `never role = leadr` is simply never true,
and only the code can tell that there is no such word.
"""

from __future__ import annotations

import contextlib
import dataclasses
import enum
import inspect
import re
import sys
import types
from collections.abc import Mapping
from typing import Any, NamedTuple

from quorate._analysis.inspection import Inspection
from quorate._api import values as package_values
from quorate._source.bytecode import instructions
from quorate._source.places import is_library

#: What these methods return is shown to people, so their words seldom get into an attribute.
_FORMATTERS = ("__repr__", "__str__", "__format__")


def words_of(inspection: Inspection, with_members: bool = True) -> list[str]:
    """Returns the words in the texts, the classes and the `Enum` members that handlers reach."""
    texts = texts_of(inspection, with_members)
    return sorted({word for text in texts for word in re.findall(r"\w+", text)})


def texts_of(inspection: Inspection, with_members: bool = True) -> set[str]:
    """Returns those texts and names whole."""
    functions = [
        function for function in inspection.functions if function.__name__ not in _FORMATTERS
    ]
    pending: list[Any] = [function.__code__ for function in functions]
    pending += [function.__defaults__ for function in functions]
    pending += inspection.classes
    pending += [value for _, value in (*inspection.named, *inspection.fields)]

    texts = set()
    visited = {}
    while pending:
        thing = pending.pop()
        if id(thing) in visited:
            continue
        visited[id(thing)] = thing

        # The exact type is asked for, because a user's object may pretend to have another.
        kind = type(thing)
        if kind is str:
            texts.add(thing)
        elif kind is types.CodeType:
            # The name of a constant, as in `role = LEADER`, is not the text that it stands for.
            pending += thing.co_consts
        elif kind is dict:
            pending += thing.items()
        elif kind in (tuple, list, set, frozenset):
            pending += thing
        elif issubclass(kind, enum.EnumMeta):
            # A condition may write a member in another case, as diagrams do.
            pending.append(thing.__name__)
            for name in thing.__members__ if with_members else ():
                pending += [name, name.lower(), name.capitalize(), name.upper()]
        elif issubclass(kind, type):
            texts.add(thing.__name__)
        else:
            pending.append(kind)

    # No attribute ever holds a docstring, whose prose may have just the word that was meant.
    return texts - {function.__doc__ for function in inspection.functions}


class Meaning(NamedTuple):
    """What a word stands for in the code, as `WordMeaning` of `registry.rs` has it."""

    derived: list[str]
    doubtful: list[str]
    parameters: tuple[str, ...] | None
    is_constant: bool
    members: list[str] | None
    fields: list[str] | None
    arguments_min: int
    has_twin: bool


def meaning_of(inspection: Inspection, word: str) -> Meaning:
    """Returns the classes and the constants that a word, or a path like `Votes.Ok`, stands for."""
    members = _visible_members(inspection)
    visible = {id(member): member for _, member in members if isinstance(member, type)}
    for _, member in members:
        if issubclass(type(member), enum.Enum):
            visible[id(type(member))] = type(member)

    first, *others_of_path = word.split(".")
    things = _things_called(first, members, inspection.uses_packages)
    for name in others_of_path:
        things = [inner[name] for inner in map(_members_of, things) if name in inner]

    named = list({id(thing): thing for thing in things if issubclass(type(thing), type)}.values())
    derived = _with_subclasses(named)
    names = set(map(_name_of, derived))

    # A state has only the name of a class. And a protocol has instances that do not derive from it.
    others = {_name_of(visible[key]) for key in visible.keys() - set(map(id, derived))}
    is_protocol = any(inspect.getattr_static(cls, "_is_protocol", False) for cls in named)
    doubtful = others if is_protocol else others & names
    if sum(id(cls) in visible for cls in named) > 1:
        doubtful |= names

    signatures = set(map(_positional_parameters, named))
    parameters = signatures.pop() if len(signatures) == 1 else None

    # Unless the code has that very word, it may be a member of an `Enum` in other capitals.
    constants = [member for name, member in members if name == word]
    alike = [member for name, member in members if name.lower() == word.lower()]
    alike = [member for member in alike if issubclass(type(member), enum.Enum)]
    if alike and word not in words_of(inspection, with_members=False):
        constants += alike

    for cls in visible.values():
        if _is_first_value(cls, word):
            del constants[list(map(id, constants)).index(id(vars(cls)[word]))]

    values = [member._value_ if isinstance(member, enum.Enum) else member for member in constants]
    is_constant = any(_is_other_data(value, word) for value in values)
    following = sorted({name for thing in things for name in _members_of(thing)})
    return Meaning(
        derived=sorted(names),
        doubtful=sorted(doubtful),
        parameters=parameters,
        is_constant=is_constant,
        members=following if things else None,
        fields=_fields_of_any(named),
        arguments_min=min(map(_arguments_min, named), default=0),
        has_twin=any(_are_twins(cls, other) for cls in named for other in visible.values()),
    )


def _fields_of_any(classes: list[type]) -> list[str] | None:
    """Returns the names that a field of one of some classes may have, if all those are known."""
    names: dict[str, None] = {}
    for cls in classes:
        fields = _fields_of(cls)
        if fields is None:
            return None
        # A parameter, such as an `InitVar`, is an argument although it may be no field.
        names.update(dict.fromkeys([*fields, *(_positional_parameters(cls) or ())]))
    return list(names) if classes else None


def _arguments_min(cls: type) -> int:
    """An operand gives either all parameters of a class, or all its fields."""
    fields = _fields_of(cls) or []
    return min(len(fields), len(_positional_parameters(cls) or fields))


def _fields_of(cls: type) -> list[str] | None:
    """Returns the fields of a record, or what the methods of a plain class of the user assign."""
    declared = inspect.getattr_static(cls, "__dataclass_fields__", None)
    if isinstance(declared, dict):
        return [field.name for field in dataclasses.fields(cls)]

    declared = inspect.getattr_static(cls, "_fields", None)
    if issubclass(cls, tuple) and isinstance(declared, tuple):
        return list(map(str, declared))

    bases = vars(type)["__mro__"].__get__(cls)[:-1]
    if not all(map(_is_users, bases)):
        return None
    names: dict[str, None] = {}
    for member in (member for base in bases for member in vars(base).values()):
        if type(member) is types.FunctionType:
            for instruction, _ in instructions(member.__code__):
                if instruction.opname == "STORE_ATTR":
                    names[instruction.argval] = None
    return list(names)


def _are_twins(first: type, second: type) -> bool:
    """Returns true for two classes of `Enum` whose members look the same in a state."""
    if first is second or _name_of(first) != _name_of(second):
        return False
    are_enums = all(issubclass(type(cls), enum.EnumMeta) for cls in (first, second))
    return are_enums and _members_of(first).keys() == _members_of(second).keys()


def _things_called(word: str, members: list[tuple[str, Any]], uses_packages: bool) -> list[Any]:
    """Returns the visible `members`, the classes and the user's module of that name."""
    things = [member for name, member in members if name == word]

    # Libraries have classes of many names, such as `Task`. The handlers' own is the one meant.
    classes = [cls for cls in _with_subclasses([object]) if _name_of(cls) == word]
    if not uses_packages:
        classes = [cls for cls in classes if not _is_of_other_package(cls)]
    visible = {id(member) for _, member in members}
    things += [cls for cls in classes if id(cls) in visible] or classes

    module = sys.modules.get(word)
    if isinstance(module, types.ModuleType) and _is_users(module):
        things.append(module)
    return things


def _is_of_other_package(cls: type) -> bool:
    package = str(cls.__module__).partition(".")[0]
    return package not in (*sys.stdlib_module_names, "quorate") and not _is_users(cls)


def _members_of(thing: object) -> dict[str, Any]:
    """Returns the public data and classes that can follow a thing after a dot."""
    kind = type(thing)
    if issubclass(kind, enum.EnumMeta):
        return dict(inspect.getattr_static(thing, "_member_map_"))

    members: dict[str, Any] = {}
    for owner in reversed(vars(type)["__mro__"].__get__(thing if issubclass(kind, type) else kind)):
        members.update(vars(type)["__dict__"].__get__(owner))
    if not issubclass(kind, type):
        with contextlib.suppress(AttributeError):
            members.update(object.__getattribute__(thing, "__dict__"))

    return {
        name: member
        for name, member in members.items()
        if not name.startswith("_") and type(member) is not types.FunctionType
    }


def _is_first_value(cls: type, name: str) -> bool:
    """Returns true if a member of the user's class seems to be the first value of an attribute."""
    if name.isupper() or name not in vars(cls) or not _is_users(cls):
        return False
    has_instances = hasattr(cls, "_quorate") or "__dataclass_fields__" in vars(cls)
    return has_instances or type(vars(cls)[name]) is bool


def _is_other_data(value: object, name: str) -> bool:
    """Returns true if a constant stands for something other than the text that is its name."""
    if isinstance(value, int | float | str):
        return value != name
    # An alias such as `Reply = Ack | Nack` stands for classes.
    is_of_typing = type(value).__module__ == "typing" and not isinstance(value, type)
    if is_of_typing or type(value) in (types.UnionType, types.GenericAlias):
        return True
    return name.isupper() and not isinstance(value, type | types.ModuleType | types.FunctionType)


def _is_users(member: type | types.ModuleType) -> bool:
    module = sys.modules.get(member.__module__) if isinstance(member, type) else member
    file = vars(module).get("__file__", "<frozen>") if module else ""
    return module is sys.modules["__main__"] or not is_library(file or "")


def _visible_members(inspection: Inspection) -> list[tuple[str, Any]]:
    """Returns what the handlers can name, with the members of the user's classes and modules."""
    pending: list[Mapping[str, Any]] = [function.__globals__ for function in inspection.functions]
    for function in inspection.functions:
        cells = zip(function.__code__.co_freevars, function.__closure__ or (), strict=True)
        # A cell may still be empty.
        with contextlib.suppress(ValueError):
            pending.append({name: cell.cell_contents for name, cell in cells})

    # The package has constants too, such as `q.COMMIT`.
    of_package = vars(package_values).items()
    pending.append({name: member for name, member in of_package if name in inspection.attributes})

    seen = set()
    members: list[tuple[str, Any]] = []
    while pending:
        for name, member in list(pending.pop().items()):
            members.append((name, member))
            if not isinstance(member, type | types.ModuleType) or id(member) in seen:
                continue
            seen.add(id(member))

            if _is_users(member):
                pending.append(vars(member))
                pending.append(vars(member).get("_member_map_", {}))
    return members


# A metaclass may override the name, the equality and the subclasses of its classes. So these two
# functions use those of `type`.
def _name_of(cls: type) -> str:
    return str(vars(type)["__name__"].__get__(cls))


def _with_subclasses(bases: list[type]) -> list[type]:
    found: dict[int, type] = {}
    pending = list(bases)
    while pending:
        cls = pending.pop()
        if id(cls) not in found:
            found[id(cls)] = cls
            pending += type.__subclasses__(cls)
    return list(found.values())


def _positional_parameters(cls: type) -> tuple[str, ...] | None:
    """Returns the names that a constructor gives its positional arguments, if it is in Python."""
    for name in "__init__", "__new__":
        method = inspect.getattr_static(cls, name)
        if type(method) is staticmethod:
            method = method.__func__
        if type(method) is types.FunctionType:
            return method.__code__.co_varnames[1 : method.__code__.co_argcount]
    return None
