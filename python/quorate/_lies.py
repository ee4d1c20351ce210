"""Lists all values of an annotated type, as the messages that a traitor can send."""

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

from ._api import Group
from ._errors import Place, ProtocolError
from ._inspection import closure
from ._objects import undeclared_attributes
from ._order import MESSAGES
from ._values import Process, Signed, Value, signed

#: The greatest number of different lies to one process.
LIES_MAX = 65_536


def _parts(annotation: Any) -> tuple[Any, tuple[Any, ...]]:
    """Splits a type into its outermost constructor and its arguments."""
    annotation = type(None) if annotation is None else annotation
    origin, arguments = typing.get_origin(annotation), typing.get_args(annotation)
    if hasattr(annotation, "__supertype__"):
        return _parts(annotation.__supertype__)
    if type(annotation).__name__ == "TypeAliasType":
        return _parts(annotation.__value__)
    return (typing.Union if origin is types.UnionType else origin or annotation), arguments


class MessageType:
    """The annotated type of the messages of a class, in one group.

    Raises `ProtocolError` if it is missing or has too many values.
    """

    def __init__(self, handler: Any, group: Group, is_graded: bool) -> None:
        handler = inspect.unwrap(handler)
        self.n, self.f, self.values = len(group.classes), group.f, group.values
        self.codec, in_rounds = group.codec, group.in_rounds
        self.place: Place = (handler.__code__.co_filename, handler.__code__.co_firstlineno)
        #: The types that stand for the values. An assignment's traitors know no other numbers.
        self.value_types = (Value, int) if is_graded else (Value,)
        self.or_lies = "" if is_graded else " Or list the lies in a method lies()."
        self.names = closure(handler)
        parameter = "return" if in_rounds else list(inspect.signature(handler).parameters)[-1]
        self.where = "the result of send" if in_rounds else f"the parameter {parameter}"
        hints = self._hints(handler)
        if parameter not in hints:
            example = "send(self, round) -> q.Value | None"
            example = example if in_rounds else "on_message(self, sender, message: Vote | Commit)"
            message = "A traitor needs the type of the messages, to try them all."
            raise ProtocolError(f"{message} Annotate it, as in def {example}.", self.place)
        self.annotation = hints[parameter]
        self.traitors: Sequence[Process] = ()
        self.chains: list[Signed[Any]] = []

    def _hints(self, annotated: Any) -> dict[str, Any]:
        try:
            return typing.get_type_hints(annotated, localns=self.names or None)
        except Exception as error:
            message = f"An annotation of {annotated.__name__} cannot be evaluated: {error}."
            raise ProtocolError(message, self.place) from None

    def _fields(self, cls: Any) -> dict[str, Any] | None:
        """Returns the types of the fields of a dataclass or of a named tuple."""
        if not isinstance(cls, type):
            return None
        is_dataclass = dataclasses.is_dataclass(cls)
        names = [it.name for it in dataclasses.fields(cls)] if is_dataclass else None
        names = names if is_dataclass else getattr(cls, "_fields", None)
        hints = {} if names is None else self._hints(cls)
        return None if names is None else {name: hints.get(name, Any) for name in names}

    def lies(self, traitors: Iterable[Process], received: Any) -> list[Any]:
        """Returns every message of the type that traitors can make of what they have received."""
        self.traitors = sorted(traitors)
        self.chains = [part for part in self.codec.walk(received) if isinstance(part, Signed)]
        return self._all(self.annotation, self.where, 0)

    def _limit(self, count: int, where: str) -> None:
        if count > LIES_MAX:
            message = f"A traitor has more than {LIES_MAX:,} choices for {where}."
            raise ProtocolError(f"{message} Take a smaller type.{self.or_lies}", self.place)

    def _product(self, options: list[list[Any]], where: str) -> Iterable[tuple[Any, ...]]:
        self._limit(math.prod(map(len, options)), where)
        return itertools.product(*options)

    def _all(self, annotation: Any, where: str, depth: int) -> list[Any]:
        kind, arguments = _parts(annotation)

        def inner(part: Any, where: str = where) -> list[Any]:
            return self._all(part, where, depth + 1)

        leaves: dict[Any, list[Any]] = {
            **dict.fromkeys(self.value_types, list(map(Value, range(self.values)))),
            Process: list(map(Process, range(self.n))),
            bool: [False, True],
            type(None): [None],
            typing.Literal: list(arguments),
        }
        if depth > 20:
            message = f"A traitor cannot try every value of {where}, whose type contains itself."
            raise ProtocolError(f"{message} Take a flat type.{self.or_lies}", self.place)
        if kind in leaves:
            return leaves[kind]
        if kind is typing.Union:
            return [value for part in arguments for value in inner(part)]
        if kind is tuple and arguments and ... not in arguments:
            return list(self._product([inner(part) for part in arguments], where))
        if kind in (set, frozenset) and arguments:
            subsets = self._product([[(), (member,)] for member in inner(arguments[0])], where)
            return [kind(itertools.chain(*subset)) for subset in subsets]
        if kind is dict and arguments:
            values = inner(arguments[1])
            entries = [[(), *(((key, it),) for it in values)] for key in inner(arguments[0])]
            tables = [sum(chosen, ()) for chosen in self._product(entries, where)]
            if MESSAGES not in self.codec.ordered:
                return list(map(dict, tables))
            self._limit(sum(math.factorial(len(it)) for it in tables), where)
            return [dict(order) for it in tables for order in itertools.permutations(it)]
        if kind is Signed and arguments:
            return self._chains(arguments[0], inner(arguments[0]), where)
        if isinstance(kind, enum.EnumMeta) and not issubclass(kind, enum.Flag):
            return list(typing.cast(Any, kind))
        fields = None if kind is Signed else self._fields(kind)
        if fields is not None:
            options = [inner(part, f"{kind.__name__}.{name}") for name, part in fields.items()]
            return [_record(kind, fields, chosen) for chosen in self._product(options, where)]
        name = getattr(kind, "__name__", str(kind))
        instead = {"int": "q.Value, q.Process or Literal[1, 2]", "str": 'Literal["yes", "no"]'}
        instead_of_others = "a set, a dict or a tuple of fixed length, with the types of its parts"
        raise ProtocolError(
            f"A traitor cannot try every {name} in {where}. "
            f"Write {instead.get(name, instead_of_others)}.{self.or_lies}",
            self.place,
        )

    def _chains(self, annotation: Any, bodies: list[Any], where: str) -> list[Signed[Any]]:
        """Returns the known chains and their prefixes, and their extensions to f + 1 signatures."""
        known = [chain for chain in self.chains if self._has(annotation, chain.body)]
        starts = [(it.body, it.signers[: at + 1]) for it in known for at in range(len(it.signers))]
        # A class may define an equality that hides a difference which a handler can see.
        chains = {}
        for body, signers in starts + [(body, ()) for body in bodies]:
            for added in range(not signers, max(0, self.f + 1 - len(signers)) + 1):
                for more in self._product([list(self.traitors)] * added, where):
                    chain = signed(body, signers + more)
                    chains[self.codec.freeze(chain)] = chain
        return list(chains.values())

    def check_attributes(self, message: Any) -> None:
        """Refuses a message of a correct process that holds more than a lie of its type would."""
        for part in self.codec.walk(message):
            for name in undeclared_attributes(part):
                text = f"{type(part).__name__}.{name} is no field, so a traitor's messages lack it."
                raise ProtocolError(f"{text} Declare it as a field, or as a property.", self.place)

    def check_sent(self, message: Any) -> None:
        """Refuses a message of a correct process that no traitor would try."""
        if not self._has(self.annotation, message):
            raise ProtocolError(
                f"A correct process sends {message!r}, which is not of the type of {self.where}. "
                "A traitor would never try it. Widen the annotation, as with Literal[2, 3].",
                self.place,
            )

    def _has(self, annotation: Any, value: Any) -> bool:
        kind, arguments = _parts(annotation)
        sizes = {**dict.fromkeys(self.value_types, self.values), Process: self.n, bool: 2}
        if kind in sizes:
            return isinstance(value, int) and 0 <= value < sizes[kind]
        if kind is typing.Literal:
            return value in arguments
        if kind is typing.Union:
            return any(self._has(part, value) for part in arguments)
        if kind in (set, frozenset):
            return isinstance(value, set | frozenset) and all(
                self._has(arguments[0], it) for it in value
            )
        if not isinstance(value, kind) or type(value) is not kind and kind not in (tuple, dict):
            return False
        if kind is tuple:
            return len(value) == len(arguments) and all(map(self._has, arguments, value))
        if kind is dict:
            return all(self._has(tuple[arguments], entry) for entry in value.items())  # type: ignore[valid-type]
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
