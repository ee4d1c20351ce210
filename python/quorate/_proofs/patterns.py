"""Translates between a class's data and the patterns of the proof for all sizes and ballots.

A *shape* is an immutable copy of some data, in which each ballot is replaced by its rank, and each
name, set of voters, log and index by a placeholder. A *pattern* is the number of a shape. A *datum*
is a pattern with what the prover knows of those, as `machine.rs` defines it.
"""

from __future__ import annotations

import abc
import collections
import enum
import math
import sys
import typing
from collections.abc import Iterator
from fractions import Fraction
from typing import Any, NamedTuple, NoReturn

from quorate._api.ballots import HIDDEN, Ballot, ballot_with_key
from quorate._api.logs import Indices, Log
from quorate._api.values import Process, Value
from quorate._freezing.objects import has_equality, slots_of
from quorate._proofs.indices import Index, Sort
from quorate._proofs.logs import NEEDS_LOG_PROBLEM, Chain, Slice, Table
from quorate._proofs.stand_ins import COUNT, EACH, ME, Name, Number, dialogue
from quorate._proofs.voters import Entries, Reports, SetsByBallot, Voters, ballot_in, number_of
from quorate._source.places import Place, is_library

_BASES_WITHOUT_DATA = (abc.ABC, typing.Generic, typing.Protocol)


class _Unset(enum.Enum):
    UNSET = enum.auto()


#: The content of an attribute that does not exist, and of a timer that does not run.
UNSET: Any = _Unset.UNSET

_ATOMS = (type(None), bool, int, float, str, bytes, Fraction, Value, Process)

#: The factories of a `defaultdict` that make plain data.
_FACTORIES = (None, set, Voters, int, list, dict, tuple, bool, Ballot)

#: The deepest nesting of data. Anything deeper grows with each step.
DEPTH_MAX = 12

#: The most sets of voters in one attribute.
SETS_MAX = 32

Shape = tuple[Any, ...]
Datum = dict[str, Any]

#: The mutable objects that an attribute must not hold, by address. Each is kept, so that its
#: address is not used again, and has a clause that says where else it is and what to do.
Seen = dict[int, tuple[Any, str]]


class Envelope(NamedTuple):
    """A message of a class with roles, and the roles of its sender and of its receivers."""

    sender: str
    receiver: str
    content: Any


def ballot_of(number: int) -> Ballot:
    """Returns the ballot with a number of the prover. It is 0 for the default ballot."""
    return ballot_with_key(number << 16)


class _Freezer:
    """Makes the shape of one attribute or message."""

    def __init__(self, what: str, place: Place | None, seen: Seen | None) -> None:
        self._what = what
        self._place = place
        #: The shared objects and those in the state so far, or `None` for a message: it is copied.
        self._seen = seen
        self.ballots: set[int] = set()
        self.names: list[bool] = []
        self.registers: list[int] = []
        self.handles: list[int] = []

    def _refuse(self, why: str) -> NoReturn:
        dialogue().refuse(f"has {why}".format(self._what), self._place)

    def _note_mutable(self, thing: object) -> None:
        if self._seen is None:
            return
        if id(thing) in self._seen:
            _, elsewhere = self._seen[id(thing)]
            dialogue().refuse(f"has an object in {self._what} that {elsewhere}", self._place)
        self._seen[id(thing)] = thing, "is also in another place; give each its own"

    def shape(self, thing: Any, depth: int = 0) -> Shape:
        """Returns the shape, in which ballots still have the prover's numbers."""
        kind = type(thing)
        if depth > DEPTH_MAX:
            self._refuse("data in {} that is nested ever deeper")

        if kind is Number:
            return self._number(thing)
        if kind is Voters or kind is set:
            return self._set(thing)
        if kind is Reports:
            return self._reports(thing)
        if kind is SetsByBallot:
            return self._sets_by_ballot(thing, thing)
        if kind in (Index, Slice, Chain, Log):
            return self._of_log(thing)
        if kind in (Table, Indices):
            return self._table(thing)
        if kind is frozenset:
            self._refuse("a frozenset in {}; count senders with voters = set() and voters.add")
        if kind is Ballot:
            self.ballots.update([number_of(thing)] if thing else [])
            return "ballot", number_of(thing)
        if kind is str and HIDDEN in thing:
            self._refuse("the text of a ballot in {}; keep the ballot itself")
        if kind is float and math.isnan(thing):
            self._refuse("a NaN in {}, which does not equal itself; use None")

        # Equal shapes get one pattern, but a handler can tell 0.0 from -0.0, and any two members.
        if kind is float:
            return "atom", (kind, math.copysign(1, thing)), thing
        if isinstance(thing, enum.Enum):
            return "atom", (kind, thing._name_), thing
        if kind in _ATOMS:
            return "atom", kind, thing

        def shapes(parts: Any) -> Shape:
            return tuple(self.shape(part, depth + 1) for part in parts)

        if kind is tuple or (isinstance(thing, tuple) and not hasattr(thing, "__dict__")):
            return "tuple", kind, shapes(thing)
        if kind is list:
            self._note_mutable(thing)
            return "list", kind, shapes(thing)
        if self._seen is not None and _has_sets_of_several_ballots(thing):
            return self._sets_by_ballot(thing, SetsByBallot._of(dict(thing)))
        if kind is dict or kind is collections.defaultdict:
            self._note_mutable(thing)
            factory = getattr(thing, "default_factory", None)
            if factory not in _FACTORIES:
                self._refuse("a defaultdict in {} whose factory is no type; use setdefault")
            return "dict", (kind, Voters if factory is set else factory), shapes(thing.items())

        if self._is_record(kind):
            if not _is_value(kind):
                self._note_mutable(thing)
            names = _fields_of(thing)
            return "record", (kind, tuple(names)), shapes(getattr(thing, name) for name in names)
        self._refuse(f"a {kind.__name__} in {{}}; use tuples, lists, dicts and dataclasses")

    @staticmethod
    def _is_record(kind: type) -> bool:
        """Returns true for a class of the user that keeps all its data in attributes."""
        for base in kind.__mro__[:-1]:
            if base in _BASES_WITHOUT_DATA:
                continue
            file = getattr(sys.modules.get(base.__module__), "__file__", None)
            is_ours = base.__module__.startswith("quorate.") and base.__name__ == "Message"
            if base.__module__ == "builtins" or (file and is_library(file) and not is_ours):
                return False
        return not hasattr(kind, "_quorate") and kind is not object

    def _number(self, number: Number) -> Shape:
        # A formula in n and f is the same everywhere, and the own name is the same in all steps.
        names = number._terms.keys() & dialogue().names.keys()
        if names - {ME} or (names and self._seen is None):
            term = number._term_of_name()
            if term is None or term == EACH:
                self._refuse("a number in {} that is computed from a name; keep the name itself")
            self.names.append(dialogue().is_owner(term))
            return "name", dialogue().names[term].role, number._is_name
        if COUNT in number._terms:
            self._refuse("the len of a set in {}; compare it with a threshold at once")
        if number._is_name:
            return ("own name",)
        return "number", tuple(sorted(number._terms.items())), number._constant, number._is_float

    def _set(self, members: Any) -> Shape:
        self._note_mutable(members)
        if type(members) is set and members:
            self._refuse("a set of data in {}; only senders may be kept in a set")
        if type(members) is set:
            return ("empty set",)

        if members._register is None:
            if self._seen is None or not dialogue().has_log:
                return ("empty set",)
            members._register = dialogue().ask("NewVoters")
        if self._seen is None:
            self._refuse("a set of senders in {}; send only that the quorum is complete")
        self.registers.append(members._register)
        return ("voters",)

    def _reports(self, reports: Reports) -> Shape:
        self._note_mutable(reports)
        if reports._register is None:
            return self.shape({})
        if self._seen is None:
            self._refuse("a dict by sender in {}; send only its highest value")
        self.registers.append(reports._register)
        return "reports", reports._family

    def _of_log(self, thing: Any) -> Shape:
        kind = type(thing)
        if not dialogue().has_log:
            self._refuse(f"a q.Log in {{}}, which {NEEDS_LOG_PROBLEM}")
        if kind is Index and (thing._handle is None or thing._sort is not Sort.NATURAL):
            return "any number", thing._sort

        if kind in (Chain, Log):
            self._note_mutable(thing)
        if kind is Log and thing:
            self._refuse("a log in {} that has entries before the run; begin with q.Log()")
        if kind is Log or (kind is Chain and thing._chain is None):
            return ("empty log",)

        self.handles.append(thing._handle if kind is Index else thing._chain)
        return "handle", kind

    def _table(self, table: Any) -> Shape:
        if self._seen is None or type(table) is Indices:
            self._refuse("a q.Indices in {}; make it in a handler, and keep it in memory")
        self._note_mutable(table)
        self.registers.append(table._register)
        return ("table",)

    def _sets_by_ballot(self, original: object, by_ballot: SetsByBallot) -> Shape:
        if self._seen is None:
            self._refuse("sets of senders in {}; send only that the quorum is complete")
        self._note_mutable(original)
        kept = by_ballot._remembered()

        # A set that is forgotten here must not live on in another place.
        for key, voters in by_ballot._sets.items():
            if key not in kept:
                self._note_mutable(voters)

        # No handler can see the order of the keys.
        keys = sorted(kept, key=lambda key: (ballot_in(key), repr(self.shape(key))))
        return "sets by ballot", None, tuple(self.shape((key, kept[key])) for key in keys)


def _has_sets_of_several_ballots(thing: Any) -> bool:
    if type(thing) is not collections.defaultdict or thing.default_factory not in (set, Voters):
        return False
    ballots = list(map(ballot_in, thing))
    are_sets = all(type(members) is Voters for members in thing.values())
    return are_sets and None not in ballots and len(set(filter(None, ballots))) > 1


def _is_value(kind: type) -> bool:
    """Returns true if nothing can tell an instance of a class from its copy."""
    # An undecorated subclass of a frozen dataclass is not frozen: it can gain attributes.
    options = vars(kind).get("__dataclass_params__")
    return options is not None and options.frozen and has_equality(kind)


def _fields_of(record: object) -> list[str]:
    """Returns the names of the attributes of an object, in the order that `vars` shows."""
    kind: type = type(record)
    slots = [name for name in slots_of(kind) if hasattr(record, name)]
    return [*getattr(record, "__dict__", ()), *slots]


def _ranked(shape: Shape, ranks: dict[int, int]) -> Shape:
    if shape[0] == "ballot":
        return "ballot", ranks[shape[1]]
    if shape[0] in ("tuple", "list", "dict", "record", "sets by ballot"):
        return *shape[:2], tuple(_ranked(part, ranks) for part in shape[2])
    return shape


class _Parts(NamedTuple):
    """What fills the placeholders of a shape."""

    ballots: list[int]
    names: Iterator[bool]
    registers: Iterator[int]
    handles: Iterator[int]
    entries: Entries | None


def _thawed(shape: Shape, given: _Parts) -> Any:
    match shape:
        case "atom", _, atom:
            return atom
        case "ballot", rank:
            return ballot_of(given.ballots[rank])
        case "name", role, is_process:
            # After arithmetic, such as `sender + 0`, a name is a plain `int`.
            name = dialogue().new_name(Name(role, next(given.names)))
            name._is_name = is_process
            return name
        case ("own name",):
            return Number._of_process(ME)
        case "number", terms, constant, is_float:
            return Number(dict(terms), constant, is_float)
        case ("empty set",):
            return Voters()
        case ("voters",):
            voters = Voters()
            voters._register = next(given.registers)
            return voters
        case "reports", family:
            assert given.entries is not None, "only an attribute has a dict by sender"
            reports = Reports._empty(family, given.entries)
            reports._register = next(given.registers)
            return reports
        case "any number", sort:
            return Index._unknown(sort)
        case ("empty log",):
            return Chain._of(None)
        case "handle", stand_in:
            return stand_in._of(next(given.handles))
        case ("table",):
            return Table._of(next(given.registers))

    tag, kind, shapes = shape
    parts = [_thawed(part, given) for part in shapes]
    if tag == "tuple":
        return tuple.__new__(kind, parts)
    if tag == "list":
        return parts
    if tag == "sets by ballot":
        return SetsByBallot._of(dict(parts))
    if tag == "dict":
        return dict(parts) if kind[0] is dict else collections.defaultdict(kind[1], parts)

    record = object.__new__(kind[0])
    for name, part in zip(kind[1], parts, strict=True):
        object.__setattr__(record, name, part)
    return record


def _text_of_atom(atom: Any) -> str:
    if not isinstance(atom, enum.Enum):
        # Python does not write the decimal digits of a very long number.
        return hex(atom) if type(atom) is int and atom.bit_length() > 1_000 else repr(atom)

    try:
        return str(atom).encode().decode()
    except Exception:
        # The user's `__str__` has failed, or has returned what is no text.
        return f"{type(atom).__name__}.{atom._name_}"


def _text(shape: Shape, ballots: list[str], names: Iterator[bool], logs: Iterator[str]) -> str:
    match shape:
        case "atom", _, atom:
            return _text_of_atom(atom)
        case "ballot", rank:
            return ballots[rank]
        case ("own name",):
            return Number._of_process(ME)._text()
        case "name", role, _:
            return ("<the owner" if next(names) else "<a process") + (
                f" of role {role}>" if role else ">"
            )
        case "number", terms, constant, is_float:
            return Number(dict(terms), constant, is_float)._text()
        case ("empty set",):
            return "set()"
        case ("voters",):
            return "{...}"
        case "reports", _:
            return "{...: ...}"
        case "any number", sort:
            return str(sort.value)
        case ("empty log",):
            return "Log()"
        case "handle", stand_in:
            return {Index: "{}", Slice: "Entries({})", Chain: "Log({})"}[stand_in].format(
                next(logs)
            )
        case ("table",):
            return "Indices(...)"

    def text(part: Shape) -> str:
        return _text(part, ballots, names, logs)

    tag, kind, shapes = shape
    if tag in ("dict", "sets by ballot"):
        pairs = [": ".join(map(text, pair)) for _, _, pair in shapes]
        if tag != "dict":
            pairs.append("...")
        return f"{{{', '.join(pairs)}}}"

    parts = list(map(text, shapes))
    if kind is Envelope:
        return f"{parts[2]} from {shapes[0][2]} to {shapes[1][2]}"
    if tag == "list":
        return f"[{', '.join(parts)}]"
    if tag == "record":
        fields = (f"{name}={part}" for name, part in zip(kind[1], parts, strict=True))
        return f"{kind[0].__name__}({', '.join(fields)})"
    return f"{'' if kind is tuple else kind.__name__}({', '.join(parts)})"


class Patterns:
    """The shapes that have a number."""

    def __init__(self) -> None:
        self._shapes: list[Shape] = []
        self._numbers: dict[Shape, int] = {}

    def datum(
        self, thing: object, what: str, place: Place | None = None, seen: Seen | None = None
    ) -> Datum:
        """Returns the datum of a message, or of an attribute if the objects `seen` are given.

        If that is no plain data, it refuses the step. `what` then names it, as "self.best" does.
        """
        freezer = _Freezer(what, place, seen)
        shape = freezer.shape(thing)
        if len(freezer.registers) > SETS_MAX:
            why = f"has over {SETS_MAX} sets of senders in {what}; keep only the latest"
            dialogue().refuse(why, place)

        ballots = sorted(freezer.ballots)
        shape = _ranked(shape, {number: rank for rank, number in enumerate([0, *ballots])})

        if shape not in self._numbers:
            self._numbers[shape] = len(self._shapes)
            self._shapes.append(shape)
        return {
            "pattern": self._numbers[shape],
            "ballots": ballots,
            "names": freezer.names,
            "voters": freezer.registers,
            "logs": freezer.handles,
        }

    def data(self, datum: Datum, entries: Entries | None = None) -> Any:
        """Returns new objects for a datum. That of an attribute needs the `entries` of its step."""
        names, registers, handles = (iter(datum[key]) for key in ("names", "voters", "logs"))
        given = _Parts([0, *datum["ballots"]], names, registers, handles, entries)
        return _thawed(self._shapes[datum["pattern"]], given)

    def text(self, pattern: int, ballots: list[str], names: list[bool], logs: list[str]) -> str:
        """Returns a pattern as Python writes it, with these texts for its ballots and logs."""
        return _text(self._shapes[pattern], ["none", *ballots], iter(names), iter(logs))
