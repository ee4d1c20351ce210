"""What a handler gets in place of sets and dicts of processes, in a proof for all sizes.

The prover keeps each in a *register*, and knows only how its size compares with a threshold. A dict
by sender also has an *entry* for each member, of which a handler can get only the highest.
"""

from __future__ import annotations

import builtins
import collections
import dataclasses
import inspect
import sys
import types
from collections.abc import Iterator, Mapping
from typing import Any, NoReturn, Protocol

from quorate._api.ballots import Ballot
from quorate._proofs.logs import Chain, Slice
from quorate._proofs.stand_ins import COUNT, PARTIES, Number, dialogue, is_short
from quorate._source.files_and_cells import is_generated


def number_of(ballot: Ballot) -> int:
    """Returns the prover's number of a ballot."""
    return ballot._quorate_key >> 16


class Counted:
    """Some processes, which a handler can count but cannot look at."""

    __slots__ = ("_register", "_version")

    #: The prover's number for them, or `None` if there are none.
    _register: int | None
    #: The number of changes in this step.
    _version: int

    def __new__(cls) -> Any:
        counted = object.__new__(cls)
        counted._register = None
        counted._version = 0
        return counted

    def _party(self, member: object) -> str:
        """Returns which process of the step a member is."""
        dialogue().check_outside_loop()
        term = member._term_of_name() if type(member) is Number else None
        if term not in PARTIES:
            dialogue().refuse(
                "counts something other than the sender or self.me; a set may have only those, so "
                "keep only the highest of other data, as with self.vote = max(self.vote, vote)"
            )
        return PARTIES[term]

    def _new_member(self, member: Any) -> str:
        """Prepares for a new member, and returns its party."""
        party = self._party(member)
        if dialogue().names[member._term_of_name()].role != 0:
            dialogue().refuse("counts a process of a role; a quorum may have only the n processes")
        if self._register is None:
            self._register = dialogue().ask("NewVoters")
        self._version += 1
        return party

    def clear(self) -> None:
        """Removes all members."""
        dialogue().check_outside_loop()
        self._register = None
        self._version += 1

    def __contains__(self, member: object) -> bool:
        party = self._party(member)
        return self._register is not None and dialogue().ask({"Has": [self._register, party]})

    def __bool__(self) -> bool:
        return self._register is not None

    def _has(self, question: str, threshold: Number) -> bool:
        """Asks the prover how the number of members compares with a whole number."""
        text = threshold._text()
        if not is_short(text):
            dialogue().refuse("has a threshold that is no short formula in small whole numbers")

        register = dialogue().ask("NewVoters") if self._register is None else self._register
        return bool(dialogue().ask({question: [register, text]}))

    def _refuse(self, *_: object) -> NoReturn:
        dialogue().refuse(
            "looks into a set of senders, or copies it. A handler may only empty such a set or "
            "dict, add the sender or self.me, test for either, compare its len with a formula in "
            "n and f, and take the max of its values()"
        )

    def __iter__(self) -> Iterator[Any]:
        self._refuse()

    __len__ = __eq__ = __ne__ = __lt__ = __le__ = __gt__ = __ge__ = __hash__ = _refuse
    __or__ = __ror__ = __and__ = __rand__ = __sub__ = __rsub__ = __xor__ = __rxor__ = _refuse
    __repr__ = __format__ = __getattr__ = __reduce_ex__ = __getitem__ = __delitem__ = _refuse
    __init__ = __reduce__ = __getstate__ = __sizeof__ = __dir__ = __reversed__ = _refuse


class _SetType(type):
    def __call__(cls: Any, *members: Any) -> Any:
        """Skips `__init__`, so that this can refuse a handler that calls it to empty a set."""
        return builtins.set(*members) if members else cls.__new__(cls)

    def __instancecheck__(cls, thing: object) -> bool:
        return type(thing) is cls or isinstance(thing, builtins.set)


class Voters(Counted, metaclass=_SetType):
    """A set of voters. During a step this class also stands in for the name `set`."""

    __slots__ = ()

    def __class_getitem__(cls, _: object) -> type:
        return cls

    @property  # type: ignore[misc]
    def __class__(self) -> type:
        return builtins.set

    def add(self, member: object, /) -> None:
        """Adds the sender or this process."""
        party = self._new_member(member)
        dialogue().ask({"Add": [self._register, party]})

    def __bool__(self) -> bool:
        if self._register is not None and dialogue().has_log:
            return dialogue().choose(2) == 1
        return self._register is not None


class Entries(Protocol):
    """Translates the entries of one step for the prover."""

    def store(self, entry: object) -> dict[str, Any]:
        """Returns the datum of an entry, which must not change from now on."""

    def load(self, datum: dict[str, Any]) -> Any:
        """Returns the entry of a datum, which must not change either."""

    def order_at(self, frame: types.FrameType) -> int:
        """Returns the number of the order in which a frame takes the highest entry."""


class Reports(Counted):
    """A dict by sender. Those of one `family` share a list of the entries that they may have."""

    __slots__ = ("_entries", "_family")

    _family: int
    _entries: Entries

    @classmethod
    def _empty(cls, family: int, entries: Entries) -> Reports:
        """Returns a dict without members."""
        reports: Reports = cls.__new__(cls)
        reports._family, reports._entries = family, entries
        return reports

    @property  # type: ignore[misc]
    def __class__(self) -> type:
        return dict

    def _for_prover(self) -> dict[str, int | None]:
        return {"register": self._register, "family": self._family}

    def __setitem__(self, member: object, entry: object) -> None:
        party = self._new_member(member)
        dialogue().ask({"Insert": [self._for_prover(), party, self._entries.store(entry)]})

    def values(self) -> list[Any]:
        """Returns the highest entry alone. The caller's syntax must show that no other counts."""
        dialogue().check_outside_loop()
        order = self._entries.order_at(sys._getframe(1))
        if self._register is None:
            return []
        return [self._entries.load(dialogue().ask({"Highest": [self._for_prover(), order]}))]


def ballot_in(key: object) -> Ballot | None:
    """Returns the ballot of a key that is one, or is a record of one and of plain data."""
    parts: list[Any] = [key]
    equality = inspect.getattr_static(type(key), "__eq__")
    if isinstance(key, tuple) and equality is tuple.__eq__:
        parts = list(key)
    elif dataclasses.is_dataclass(key) and inspect.isfunction(equality) and is_generated(equality):
        if all(field.compare for field in dataclasses.fields(key)):
            parts = [getattr(key, field.name) for field in dataclasses.fields(key)]
    ballots = [part for part in parts if type(part) is Ballot]
    is_flat = all(
        type(part) in (Ballot, type(None)) or isinstance(part, int | str) for part in parts
    )
    return ballots[0] if len(ballots) == 1 and is_flat else None


def _is_marked(ballot: Ballot) -> bool:
    return bool(ballot) and bool(dialogue().ask({"IsMarked": number_of(ballot)}))


class SetsByBallot:
    """A `defaultdict(set)` with several ballots among its keys.

    Between steps it has only the sets of the default ballot, of the marked one, and of the highest
    other one. A handler cannot remove a key, so no forgotten set is that of a higher ballot.
    """

    __slots__ = ("_ballots", "_sets")

    _ballots: list[Any]
    _sets: dict[Any, Any]

    @classmethod
    def _of(cls, sets: dict[Any, Any]) -> SetsByBallot:
        """Returns the dict that has these sets, and may have forgotten lower ones."""
        by_ballot = object.__new__(cls)
        by_ballot._sets, by_ballot._ballots = sets, list(map(ballot_in, sets))
        return by_ballot

    @property  # type: ignore[misc]
    def __class__(self) -> type:
        return collections.defaultdict

    def __getitem__(self, key: object) -> Any:
        ballot = ballot_in(key)
        if ballot is None:
            self._refuse()
        if key in self._sets:
            return self._sets[key]

        voters = self._sets[key] = Voters()
        is_lower = any(ballot < kept and not _is_marked(kept) for kept in self._ballots)
        if ballot and is_lower and not _is_marked(ballot) and dialogue().choose(2):
            voters._register = dialogue().ask("ForgottenVoters")
        return voters

    def _remembered(self) -> dict[Any, Any]:
        """Returns the sets that are kept until the next step."""
        ballots: list[Any] = list(map(ballot_in, self._sets))
        unmarked = [
            ballot for ballot in dict.fromkeys(ballots) if ballot and not _is_marked(ballot)
        ]
        forgotten = sorted(unmarked)[:-1]
        pairs = zip(ballots, self._sets.items(), strict=True)
        return dict(item for ballot, item in pairs if ballot not in forgotten)

    def _refuse(self, *_: object) -> NoReturn:
        dialogue().refuse(
            "looks into a dict of sets by ballot, or removes from it. A handler may only use the "
            "set of one key, as in self.votes[ballot].add(sender), or assign a new dict"
        )

    def __iter__(self) -> Iterator[Any]:
        self._refuse()

    __len__ = __bool__ = __contains__ = __setitem__ = __delitem__ = __eq__ = __ne__ = _refuse
    __or__ = __ror__ = __hash__ = __repr__ = __format__ = __getattr__ = __reduce_ex__ = _refuse
    __init__ = __reduce__ = __getstate__ = __sizeof__ = __dir__ = __reversed__ = _refuse


# A pattern for a dict asks the real type, and would otherwise silently not match.
Mapping.register(Reports)
Mapping.register(SetsByBallot)


def length(thing: Any, /) -> Any:
    """Stands in for `len`."""
    if type(thing) in (Voters, Reports):
        return Number({COUNT: 1}, counted=(thing, thing._version))
    if type(thing) in (Chain, Slice):
        return thing._length()
    return len(thing)
