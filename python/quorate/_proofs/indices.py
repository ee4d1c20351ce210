"""What a handler gets in place of an index of a log, in a proof for all lengths.

The prover knows an index by a *handle*, and answers each comparison in every way that it cannot
rule out. Of the result of arithmetic nothing is known, and so that may be any number.
"""

from __future__ import annotations

import enum
import numbers
from typing import Any, NoReturn

from quorate._api.values import Value
from quorate._proofs.stand_ins import dialogue


class Sort(enum.Enum):
    """What is known of an `Index`. Each has its text in a certificate."""

    INTEGER = "<a number>"
    NATURAL = "<an index>"
    #: It began small and has grown by ones, so no run is long enough for it to leave 32 bits.
    COUNT = "<a count>"
    #: It is the `Value` of an input. A log is proved for all values at once.
    VALUE = "<a value>"


def ask(question: str, *operands: Any) -> Any:
    """Returns the answer to a `LogQuestion` of `machine.rs`."""
    if not operands:
        return dialogue().ask({"Log": question})
    return dialogue().ask({"Log": {question: operands if operands[1:] else operands[0]}})


def fact(question: str, *handles: int) -> Any:
    """Does the same for a question that has only one true answer, and so is asked only once."""
    facts, key = dialogue().facts, (question, *handles)
    if key not in facts:
        facts[key] = ask(question, *handles)
    return facts[key]


def _refuse(*_: object) -> NoReturn:
    dialogue().refuse(
        "needs the number of an index, a counter or an input. A handler may only copy and compare "
        "those, add to them and subtract from them, and use them in a slice of a q.Log"
    )


class Index:
    """An `int` that is an index of a log, a counter, or the value of a command."""

    __slots__ = ("_half_of", "_handle", "_question", "_sort")

    _sort: Sort
    #: The prover's number for it, once that is needed. One that may be negative never keeps it.
    _handle: int | None
    #: What gets that number.
    _question: tuple[Any, ...]
    #: For the `prev_index` and the `len` of some entries: which of the two it is, and their owner.
    _half_of: tuple[str, Any] | None

    def __init__(self, *_: object) -> None:
        _refuse()

    @classmethod
    def _unknown(
        cls, sort: Sort = Sort.NATURAL, question: tuple[Any, ...] = ("AnyIndex",)
    ) -> Index:
        index = object.__new__(cls)
        index._sort, index._question = sort, question
        index._handle = index._half_of = None
        return index

    @classmethod
    def _of(cls, handle: int) -> Index:
        index = cls._unknown()
        index._handle = handle
        return index

    @property  # type: ignore[misc]
    def __class__(self) -> type:
        return Value if self._sort is Sort.VALUE else int

    def _as_end(self) -> int:
        """Returns its handle. A negative index counts from the end of a log, so it may be any."""
        if self._handle is not None:
            return self._handle

        # In a loop over processes it may be another index in each round.
        dialogue().check_outside_loop()
        handle: int = ask(*self._question)
        if self._sort is not Sort.INTEGER:
            self._handle = handle
        return handle

    def _is_below(self, other: Index) -> bool:
        if self is other:
            return False
        if Sort.INTEGER in (self._sort, other._sort):
            return dialogue().choose(2) == 1
        low, high = self._as_end(), other._as_end()
        if low == high or dialogue().facts.get(("IsBelow", high, low)):
            return False
        return bool(fact("IsBelow", low, high))

    def __lt__(self, other: object) -> Any:
        index = _operand(other)
        return NotImplemented if index is None else self._is_below(index)

    def __gt__(self, other: object) -> Any:
        index = _operand(other)
        return NotImplemented if index is None else index._is_below(self)

    def __le__(self, other: object) -> Any:
        index = _operand(other)
        return NotImplemented if index is None else not index._is_below(self)

    def __ge__(self, other: object) -> Any:
        index = _operand(other)
        return NotImplemented if index is None else not self._is_below(index)

    def __eq__(self, other: object) -> Any:
        index = _operand(other)
        if index is None:
            return NotImplemented
        return not self._is_below(index) and not index._is_below(self)

    def __bool__(self) -> bool:
        return not self == 0

    def __add__(self, other: object) -> Any:
        if type(other) in (int, bool, Value):
            assert isinstance(other, int)
            if other < 0 or self._sort is Sort.INTEGER:
                return Index._unknown(Sort.INTEGER)
            is_count = self._sort is Sort.COUNT and other <= 1
            return Index._unknown(Sort.COUNT if is_count else Sort.NATURAL)

        index = _operand(other)
        if index is None:
            return NotImplemented
        match self._half_of, index._half_of:
            case (half, entries), (other_half, same) if half != other_half and entries is same:
                return entries.last_index
        return Index._unknown(Sort.INTEGER)

    def __sub__(self, other: object) -> Any:
        return NotImplemented if _operand(other) is None else Index._unknown(Sort.INTEGER)

    __radd__, __rsub__ = __add__, __sub__

    def __deepcopy__(self, _: object = None) -> Index:
        return self

    __copy__ = __deepcopy__

    __index__ = __int__ = __float__ = __abs__ = __round__ = __trunc__ = __floor__ = _refuse
    __ceil__ = __pos__ = __neg__ = __invert__ = __mul__ = __rmul__ = __pow__ = __rpow__ = _refuse
    __mod__ = __rmod__ = __divmod__ = __rdivmod__ = __truediv__ = __rtruediv__ = _refuse
    __floordiv__ = __rfloordiv__ = __lshift__ = __rlshift__ = __rshift__ = __rrshift__ = _refuse
    __and__ = __rand__ = __or__ = __ror__ = __xor__ = __rxor__ = __hash__ = _refuse
    __repr__ = __format__ = __getattr__ = __reduce_ex__ = __reduce__ = __getstate__ = _refuse
    __sizeof__ = __dir__ = _refuse


def _operand(thing: Any) -> Index | None:
    """Returns the index that a number is, and `None` for anything that is no number."""
    if type(thing) is Index:
        return thing
    if type(thing) in (int, bool, Value):
        if thing == 0:
            return Index._of(fact("Length", fact("Empty")))
        return Index._unknown(Sort.NATURAL if thing > 0 else Sort.INTEGER)

    if isinstance(thing, numbers.Number):
        dialogue().refuse("mixes an index with a name, a size or a fraction; use whole numbers")
    return None


def is_counted(index: int | None) -> bool:
    """Returns true if a handle is known to be at most an index that `reached_by` has returned."""
    facts, reached = dialogue().facts, dialogue().reached
    if index in reached:
        return True

    # Any other lower index, such as an earlier commit index, may be that of an earlier term.
    is_length = any(key[0] == "Length" and answer == index for key, answer in facts.items())
    return is_length and any(
        facts.get(("IsBelow", index, bound)) is True
        or facts.get(("IsBelow", bound, index)) is False
        for bound in reached
    )


def as_index(thing: object) -> Index:
    """Returns the index that a handler has given to a log or a table."""
    index = _operand(thing)
    if index is None:
        dialogue().refuse("gives a log or a q.Indices an index that is no int")
    return index
