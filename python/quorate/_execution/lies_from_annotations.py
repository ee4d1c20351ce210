"""Lists all values of an annotated type, as the messages that a traitor can send.

A *traitor* is a Byzantine process, and a *lie* is any message that it sends. The user annotates
the type of the messages, such as `Vote | Commit`, and a search tries every value of it. A proof
therefore holds only if that list is complete. So a type with too many values is refused, and after
a check, every message of a correct process must turn out to be of the type.

Signatures are the exception. A *chain* is a body with a sequence of signers. A traitor can sign
only in the names of traitors, and has the signatures of others only from chains that it has seen.
"""

from __future__ import annotations

import dataclasses
import enum
import inspect
import itertools
import math
import types
import typing
from collections.abc import Iterable, Sequence
from typing import Any

from quorate._analysis.inspection import closure
from quorate._api.step import Group
from quorate._api.values import Process, Signed, Value, signed
from quorate._errors import ProtocolError
from quorate._freezing.objects import undeclared_attributes
from quorate._freezing.orders import MESSAGES
from quorate._source.places import Place

#: The greatest number of different lies to one process.
LIES_MAX = 65_536


def _parts(annotation: Any) -> tuple[Any, tuple[Any, ...]]:
    """Splits a type into its constructor and its arguments: `set[bool]` gives `set, (bool,)`."""
    if annotation is None:
        return type(None), ()
    # These are a `NewType` and a `type` statement, which only give another name to a type.
    if hasattr(annotation, "__supertype__"):
        return _parts(annotation.__supertype__)
    if type(annotation).__name__ == "TypeAliasType":
        return _parts(annotation.__value__)

    origin = typing.get_origin(annotation)
    if origin is types.UnionType:
        origin = typing.Union
    return origin or annotation, typing.get_args(annotation)


class MessageType:
    """The annotated type of the messages of a class, in one group.

    Raises `ProtocolError` if it is missing or has too many values.
    """

    def __init__(self, handler: Any, group: Group, is_graded: bool) -> None:
        handler = inspect.unwrap(handler)
        #: The number of processes, including those in roles.
        self.n = len(group.classes)
        self.f = group.f
        self.values = group.values
        self.codec = group.codec
        self.place: Place = (handler.__code__.co_filename, handler.__code__.co_firstlineno)
        #: The types that stand for the values. An assignment's traitors know no other numbers.
        self.value_types = (Value, int) if is_graded else (Value,)
        #: The end of each advice. A graded solution may not list its own lies.
        self.or_lies = "" if is_graded else " Or list the lies in a method lies()."
        #: The outer variables, which annotations may name.
        self.names = closure(handler)

        if group.in_rounds:
            parameter = "return"
            self.where = "the result of send"
            example = "send(self, round) -> q.Value | None"
        else:
            parameter = list(inspect.signature(handler).parameters)[-1]
            self.where = f"the parameter {parameter}"
            example = "on_message(self, sender, message: Vote | Commit)"

        hints = self._hints(handler)
        if parameter not in hints:
            message = "A traitor needs the type of the messages, to try them all."
            raise ProtocolError(f"{message} Annotate it, as in def {example}.", self.place)
        self.annotation = hints[parameter]

        #: During a call of `lies`: who can sign, and the chains that they have seen.
        self.traitors: Sequence[Process] = ()
        self.chains: list[Signed[Any]] = []

    def _hints(self, annotated: Any) -> dict[str, Any]:
        """Returns the evaluated annotations of a function or a class."""
        try:
            return typing.get_type_hints(annotated, localns=self.names or None)
        except Exception as error:
            message = f"An annotation of {annotated.__name__} cannot be evaluated: {error}."
            raise ProtocolError(message, self.place) from None

    def _fields(self, cls: object) -> dict[str, Any] | None:
        """Returns the types of the fields of a dataclass or a named tuple, and else `None`."""
        if not isinstance(cls, type):
            return None
        if dataclasses.is_dataclass(cls):
            names = [field.name for field in dataclasses.fields(cls)]
        elif hasattr(cls, "_fields"):
            names = cls._fields
        else:
            return None

        hints = self._hints(cls)
        return {name: hints.get(name, Any) for name in names}

    def lies(self, traitors: Iterable[Process], received: object) -> list[Any]:
        """Returns every message of the type that traitors can make of what they have received."""
        self.traitors = sorted(traitors)
        self.chains = [part for part in self.codec.walk(received) if isinstance(part, Signed)]
        return self._all(self.annotation, self.where, 0)

    def _limit(self, count: int, where: str) -> None:
        """Refuses a type with too many values. Trying only some of them would be unsound."""
        if count > LIES_MAX:
            message = f"A traitor has more than {LIES_MAX:,} choices for {where}."
            raise ProtocolError(f"{message} Use a smaller type.{self.or_lies}", self.place)

    def _product(self, options: list[list[Any]], where: str) -> Iterable[tuple[Any, ...]]:
        """Returns all ways to take one item of each list, after checking that they are not too
        many.
        """
        self._limit(math.prod(map(len, options)), where)
        return itertools.product(*options)

    def _all(self, annotation: object, where: str, depth: int) -> list[Any]:
        """Returns every value of a type, or refuses it. `where` names its place in an error."""
        if depth > 20:
            message = f"A traitor cannot try every value of {where}, whose type contains itself."
            raise ProtocolError(f"{message} Use a flat type.{self.or_lies}", self.place)

        def inner(part: object, where: str = where) -> list[Any]:
            return self._all(part, where, depth + 1)

        kind, arguments = _parts(annotation)
        if kind in self.value_types:
            return [Value(number) for number in range(self.values)]
        if kind is Process:
            return [Process(number) for number in range(self.n)]
        if kind is bool:
            return [False, True]
        if kind is type(None):
            return [None]
        if kind is typing.Literal:
            return list(arguments)
        if isinstance(kind, enum.EnumMeta) and not issubclass(kind, enum.Flag):
            return list(typing.cast(Any, kind))

        if kind is typing.Union:
            return [value for part in arguments for value in inner(part)]
        if kind is tuple and arguments and ... not in arguments:
            return list(self._product([inner(part) for part in arguments], where))
        if kind in (set, frozenset) and arguments:
            # Each possible member is left out or taken.
            subsets = self._product([[(), (member,)] for member in inner(arguments[0])], where)
            return [kind(itertools.chain(*subset)) for subset in subsets]
        if kind is dict and arguments:
            values = inner(arguments[1])
            return self._dicts(inner(arguments[0]), values, where)
        if kind is Signed and arguments:
            return self._chains(arguments[0], inner(arguments[0]), where)

        # `Signed` is a dataclass too, but its fields must never be filled freely.
        fields = None if kind is Signed else self._fields(kind)
        if fields is None:
            raise self._unlistable(kind, where)
        options = [inner(part, f"{kind.__name__}.{name}") for name, part in fields.items()]
        return [_record(kind, fields, chosen) for chosen in self._product(options, where)]

    def _unlistable(self, kind: object, where: str) -> ProtocolError:
        """Returns the error for a type with infinitely many values, or with unknown ones."""
        name = getattr(kind, "__name__", str(kind))
        if name == "int":
            instead = "q.Value, q.Process or Literal[1, 2]"
        elif name == "str":
            instead = 'Literal["yes", "no"]'
        else:
            instead = "a set, a dict or a tuple of fixed length, with the types of its parts"
        message = f"A traitor cannot try every {name} in {where}."
        return ProtocolError(f"{message} Write {instead}.{self.or_lies}", self.place)

    def _dicts(self, keys: list[Any], values: list[Any], where: str) -> list[dict[Any, Any]]:
        """Returns all dicts in which each key is missing, or has one of the values."""
        options = [[None, *((key, value) for value in values)] for key in keys]
        tables = []
        for chosen in self._product(options, where):
            tables.append([entry for entry in chosen if entry is not None])
        if MESSAGES not in self.codec.ordered:
            return [dict(table) for table in tables]

        # Some handler depends on the order of the dicts in messages, so a traitor tries each.
        self._limit(sum(math.factorial(len(table)) for table in tables), where)
        return [dict(order) for table in tables for order in itertools.permutations(table)]

    def _chains(self, annotation: object, bodies: list[Any], where: str) -> list[Signed[Any]]:
        """Returns the chains that traitors can make, with bodies of the type `annotation`.

        Each begins with a prefix of a chain that they have seen, or with any of the `bodies`. They
        extend it by their own signatures, up to a length of f + 1. A verdict names that bound.
        """
        starts = []
        for seen in self.chains:
            if self._has(annotation, seen.body):
                for length in range(1, len(seen.signers) + 1):
                    starts.append((seen.body, seen.signers[:length]))
        starts += [(body, ()) for body in bodies]

        # They are told apart in their frozen form, because a class may define an equality that
        # hides a difference which a handler can see.
        chains = {}
        for body, signers in starts:
            fewest_added = 0 if signers else 1
            most_added = max(0, self.f + 1 - len(signers))
            for added in range(fewest_added, most_added + 1):
                for extension in self._product([list(self.traitors)] * added, where):
                    chain = signed(body, signers + extension)
                    chains[self.codec.freeze(chain)] = chain
        return list(chains.values())

    def check_attributes(self, message: object) -> None:
        """Refuses a message of a correct process that holds more than a lie of its type would."""
        for part in self.codec.walk(message):
            for name in undeclared_attributes(part):
                text = f"{type(part).__name__}.{name} is not a field, so lies would lack it."
                raise ProtocolError(f"{text} Declare it as a field, or as a property.", self.place)

    def check_sent(self, message: object) -> None:
        """Refuses a message of a correct process that no traitor would try."""
        if not self._has(self.annotation, message):
            raise ProtocolError(
                f"A correct process sends {message!r}, which is not of the type of {self.where}. "
                "A traitor would never try it. Widen the annotation, as with Literal[2, 3].",
                self.place,
            )

    def _has(self, annotation: object, value: Any) -> bool:
        """Returns true if a value equals one that `_all` lists, whoever has signed it."""
        kind, arguments = _parts(annotation)

        # Any equal int will do, because a handler that sends 1 means the same as `Value(1)`.
        sizes = {**dict.fromkeys(self.value_types, self.values), Process: self.n, bool: 2}
        if kind in sizes:
            return isinstance(value, int) and 0 <= value < sizes[kind]
        if kind is typing.Literal:
            return value in arguments
        if kind is typing.Union:
            return any(self._has(part, value) for part in arguments)

        if kind in (set, frozenset):
            if not isinstance(value, set | frozenset):
                return False
            return all(self._has(arguments[0], member) for member in value)
        if kind is tuple:
            if not isinstance(value, tuple) or len(value) != len(arguments):
                return False
            return all(map(self._has, arguments, value))
        if kind is dict:
            if not isinstance(value, dict):
                return False
            entry_type = tuple[arguments]  # type: ignore[valid-type]
            return all(self._has(entry_type, entry) for entry in value.items())

        # An instance of a subclass is not among the lies, and a handler could tell it from them.
        if type(value) is not kind:
            return False
        if kind is Signed:
            return len(value.signers) <= self.f + 1 and self._has(arguments[0], value.body)
        fields = self._fields(kind) or {}
        return all(self._has(part, getattr(value, name)) for name, part in fields.items())


def _record(cls: Any, fields: Iterable[str], values: tuple[Any, ...]) -> Any:
    """Makes an instance without its constructor, whose checks would not bind a traitor."""
    if issubclass(cls, tuple):
        return tuple.__new__(cls, values)
    record = object.__new__(cls)
    for name, value in zip(fields, values, strict=True):
        object.__setattr__(record, name, value)
    return record
