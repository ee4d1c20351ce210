"""What a handler gets in place of the classes of `_api/logs.py`, in a proof for all lengths.

The prover knows the entries of a log, its *chain*, by a handle. It does not know their commands:
a term and an index name one entry, as it proves first, and so they also name its command.
"""

from __future__ import annotations

from collections.abc import Iterator
from typing import Any, NoReturn

from quorate._api.ballots import Ballot, ballot_with_key
from quorate._api.logs import Entries, Indices, Log, ends_of, start_of_deletion
from quorate._api.values import Value
from quorate._proofs.indices import Index, Sort, as_index, ask, fact, is_counted
from quorate._proofs.stand_ins import EACH, PARTIES, Number, dialogue, is_short

NEEDS_LOG_PROBLEM = 'this proof takes only with problem = "replicated-log"'


def _last_term(chain: int) -> Ballot:
    numbers = fact("LastTerm", chain)["ballots"]
    return ballot_with_key(numbers[0] << 16 if numbers else 0)


def _check_command(command: Any) -> None:
    """Refuses a command unless `Protocol.apply` would take it in every run."""
    if command is None:
        return

    kind: Any = type(command)
    is_tuple = isinstance(command, tuple) and not hasattr(command, "__dict__")
    is_plain = is_tuple and kind.__iter__ is tuple.__iter__ and kind.__eq__ is tuple.__eq__
    if is_plain and tuple.__len__(command) == 3:
        client, number, value = command
        is_client = type(client) is Number and client._term_of_name() not in (None, EACH)
        is_count = type(number) is int and 0 <= number < 2**32
        is_counter = type(number) is Index and number._sort is Sort.COUNT
        is_value = type(value) in (Value, int) and 0 <= value < 65535
        is_input = type(value) is Index and value._sort is Sort.VALUE
        if is_client and (is_count or is_counter) and (is_value or is_input):
            return
    dialogue().refuse(
        "has a command that this proof cannot show to be None or (client, number, value); take a "
        "name as the client, and count the numbers with self.requests += 1"
    )


class _Opaque:
    """Has no operation but those that a subclass defines."""

    __slots__ = ()

    def _refuse(self, *_: object) -> NoReturn:
        dialogue().refuse(
            "looks into a log, its entries or a q.Indices, or copies or compares one. Take slices "
            "of a log, give them to splice and apply, and ask reached_by for the index of a quorum"
        )

    def __init__(self, *_: object) -> None:
        self._refuse()

    def __iter__(self) -> Iterator[Any]:
        self._refuse()

    __len__ = __eq__ = __ne__ = __hash__ = __repr__ = __format__ = __getattr__ = _refuse
    __reduce_ex__ = __reduce__ = __getstate__ = __sizeof__ = __dir__ = _refuse
    __reversed__ = _refuse


class Slice(_Opaque):
    """Stands in for `Entries`. It is known only by the chain that ends with its last entry."""

    __slots__ = ("_chain", "_is_counted")
    _chain: int
    #: Whether it ends at an index that this step has got from `reached_by`.
    _is_counted: bool

    @classmethod
    def _of(cls, chain: int, is_counted: bool = False) -> Slice:
        entries = object.__new__(cls)
        entries._chain, entries._is_counted = chain, is_counted
        return entries

    @property  # type: ignore[misc]
    def __class__(self) -> type:
        return Entries

    def _half(self, which: str) -> Index:
        """Returns one of the two numbers whose sum is `last_index`."""
        index = Index._unknown()
        index._half_of = which, self
        return index

    def _length(self) -> Index:
        return self._half("len")

    @property
    def prev_index(self) -> Index:
        return self._half("prev_index")

    @property
    def last_index(self) -> Index:
        length = fact("Length", self._chain)
        if self._is_counted:
            dialogue().reached.add(length)
        return Index._of(length)

    def __bool__(self) -> bool:
        return dialogue().choose(2) == 1


class Chain(_Opaque):
    """Stands in for a `Log`."""

    __slots__ = ("_chain",)

    #: The handle of its entries, or `None` if it has never had any.
    _chain: int | None

    @classmethod
    def _of(cls, chain: int | None = None) -> Chain:
        log = object.__new__(cls)
        log._chain = chain
        return log

    @property  # type: ignore[misc]
    def __class__(self) -> type:
        return Log

    def _whole(self) -> int:
        return fact("Empty") if self._chain is None else self._chain

    def _up_to(self, end: object) -> int:
        prefix: int = fact("Prefix", self._whole(), as_index(end)._as_end())
        return prefix

    def _length(self) -> Index:
        return Index._of(fact("Length", self._whole()))

    @property
    def last_term(self) -> Ballot:
        return _last_term(self._whole())

    def term_at(self, index: object) -> Ballot | None:
        end = as_index(index)
        if end > self._length() or (end._sort is Sort.INTEGER and end < 0):
            return None
        return _last_term(self._up_to(end))

    def append(self, term: object, command: object) -> None:
        dialogue().check_outside_loop()
        if type(term) is not Ballot:
            dialogue().refuse("appends with a term that is no q.Ballot; use self.epoch_above")
        _check_command(command)

        longer = ask("Append", self._whole(), term._quorate_key >> 16)
        if longer is False:
            dialogue().fail("it appends with a term that is q.Ballot(), or below the last one")
        self._chain = longer

    def splice(self, entries: object) -> bool:
        if type(entries) is not Slice:
            dialogue().refuse("splices something that is no slice of the log of a process")

        # Nothing is known of the entry before the slice. If this log has it, the two chains agree
        # up to it, and from there on they first differ where their terms do.
        if dialogue().choose(2) == 0:
            return False
        if not fact("IsPrefix", entries._chain, self._whole()):
            self._chain = entries._chain
        return True

    def __bool__(self) -> bool:
        return bool(self._length())

    def __contains__(self, command: object) -> bool:
        _check_command(command)
        return dialogue().choose(2) == 1

    def __getitem__(self, span: object) -> Slice:
        start, stop = ends_of(span)
        if start is not None:
            as_index(start)
        if stop is None:
            whole = self._whole()
            return Slice._of(whole, is_counted(dialogue().facts.get(("Length", whole))))

        end = as_index(stop)
        return Slice._of(self._up_to(end), is_counted(end._handle))

    def __delitem__(self, span: object) -> None:
        dialogue().check_outside_loop()
        start = start_of_deletion(span)
        self._chain = None if start is None else self._up_to(start)


class Table(_Opaque):
    """Stands in for `Indices`."""

    __slots__ = ("_register",)

    #: The prover's number for it.
    _register: int

    @classmethod
    def _of(cls, register: int) -> Table:
        table = object.__new__(cls)
        table._register = register
        return table

    @classmethod
    def _new(cls, first: object) -> Table:
        dialogue().check_outside_loop()
        if type(first) is int and first == 0:
            return cls._of(dialogue().ask("NewVoters"))
        as_index(first)
        return cls._of(dialogue().ask("ForgottenVoters"))

    @property  # type: ignore[misc]
    def __class__(self) -> type:
        return Indices

    def _party(self, process: object) -> str | None:
        """Returns which process of the step a key is, if it is one of the two."""
        term = process._term_of_name() if type(process) is Number else None
        if term is None:
            dialogue().refuse("looks into a q.Indices by a number; use sender or self.me")
        assert dialogue().names[term].role == 0, "a class with a log has no roles"
        return PARTIES.get(term)

    def reached_by(self, count: Any) -> Index:
        dialogue().check_outside_loop()
        threshold = Number({}, count) if type(count) is int else count
        is_formula = type(threshold) is Number and not threshold._is_float
        if not is_formula or threshold._counted or threshold._names():
            dialogue().refuse("gives reached_by no formula in n and f, such as self.n // 2 + 1")
        if not is_short(threshold._text()):
            dialogue().refuse("has a threshold that is no short formula in small whole numbers")

        index = dialogue().ask({"Replicated": [self._register, threshold._text()]})
        dialogue().reached.add(index)
        return Index._of(index)

    def __bool__(self) -> bool:
        return True

    def __getitem__(self, process: object) -> Index:
        party = self._party(process)
        if party is None:
            return Index._unknown()
        return Index._unknown(question=("IndexOf", self._register, party))

    def __setitem__(self, process: object, index: object) -> None:
        dialogue().check_outside_loop()
        party, new = self._party(process), as_index(index)
        if party is None:
            dialogue().refuse("sets the index of a stored name; set only that of sender or self.me")
        ask("SetIndex", self._register, party, new._as_end())
