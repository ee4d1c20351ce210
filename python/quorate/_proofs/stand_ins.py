"""What a handler gets in place of names and sizes, in a proof for all sizes.

That proof is sound only if a handler learns nothing about the group but whether two names are
equal, and whether a set of voters has reached a threshold (decision 0079). So `self.n`, `self.f`,
`self.me` and `sender` are each a `Number`, which is a formula. It asks the prover, through the
`Dialogue` of the step. Any other use of one refuses the class, and names the line.

The stand-ins have only private members, since a handler could reach a public one by mistake.
"""

from __future__ import annotations

import math
import numbers
import os
import re
import sys
import threading
import types
from collections.abc import Callable
from fractions import Fraction
from typing import Any, NamedTuple, NoReturn

from quorate._api.values import Process, Value
from quorate._source.places import Place, caller

#: The terms of a `Number` that are no formula in n and f. Each other name gets a term of its own.
ME, SENDER, EACH, COUNT = "me", "sender", "each", "count"

#: How `machine.rs` calls the two processes that a step knows.
PARTIES = {ME: "Itself", SENDER: "Sender"}

#: The largest n, which a threshold is not limited to. It bounds durations and floats.
N_MAX = 65_535

#: The largest numerator of a float. Of its 53 bits some are spare, so that the error of one
#: division cannot carry it across a whole number.
_NUMERATOR_MAX = 2**50

#: The largest product of the factors and divisors in a threshold: `NUMBER_MAX` of `formula.rs`.
_SCALE_MAX = 100_000

#: The most characters of a quotient. Each further division may double them.
_QUOTIENT_LENGTH_MAX = 1_000

#: The most questions of a step with a log. It is below the prover's limit, which names no line.
_LOG_QUESTIONS_MAX = 80

USE_A_SET = (
    "count the senders with self.voters = set(), self.voters.add(sender) and len(self.voters), or "
    "in a dict that is an attribute itself, with self.reports[sender] = vote and len(self.reports)"
)

_IS_ROUNDED = "computes with a rounded number; multiply first, and divide last, as in 2 * n // 3"

#: A bound on the size of each quotient that is a term of some `Number`, by its text.
_largest_quotients: dict[str, Fraction] = {}

_thread = threading.local()


class Interrupted(BaseException):
    """Ends a step early. Its `Dialogue` has the reason, in case the handler catches this."""


class Name(NamedTuple):
    """What a step knows of a process."""

    #: The index of its role. The n processes have 0.
    role: int
    #: Whether it is the owner, the one process that the prover tells from all others.
    is_owner: bool | None = None


class Dialogue:
    """The prover's answers for one step, and the first reason why the step cannot be completed."""

    def __init__(self, answers: list[Any], has_log: bool = False) -> None:
        self._answers = iter(answers)
        self._is_endless = has_log and len(answers) >= _LOG_QUESTIONS_MAX
        #: The reply to the prover, if the step has been interrupted.
        self.interruption: dict[str, Any] | None = None
        #: Whether a loop over processes is running, whose body stands for any number of rounds.
        self.is_in_loop = False
        #: The names that the step has, by their terms.
        self.names = {ME: Name(0), SENDER: Name(0), EACH: Name(0)}
        #: Returns true if a frame may hash a name, because it makes a set or a dict of voters.
        self.may_hash: Callable[[types.FrameType], bool] = lambda _: False
        #: Whether the problem is a log. A set of voters with a register may then be empty, which
        #: halves the states.
        self.has_log = has_log
        #: The answers about logs so far, by their questions.
        self.facts: dict[tuple[Any, ...], Any] = {}
        #: The handles of the indices that are at most a result of `reached_by`.
        self.reached: set[int] = set()
        _thread.dialogue = self

    def new_name(self, name: Name) -> Number:
        """Returns a name that may or may not be equal to any other of its role."""
        term = f"name{len(self.names)}"
        self.names[term] = name
        return Number._of_process(term)

    def is_owner(self, term: str) -> bool:
        """Returns true if a name is that of the owner."""
        role, is_owner = self.names[term]
        if is_owner is None:
            question = {"IsOwner": PARTIES[term]} if term in PARTIES else {"Choice": 2}
            is_owner = bool(self.ask(question))
            self.names[term] = Name(role, is_owner)
        return is_owner

    def are_equal(self, first: str, second: str) -> bool:
        """Returns true if two names are those of one process."""
        if first == second or self.names[first].role != self.names[second].role:
            return first == second
        are_owners = self.is_owner(first), self.is_owner(second)
        return all(are_owners) if any(are_owners) else self.choose(2) == 1

    def _interrupt(self, reply: dict[str, Any]) -> NoReturn:
        if self.interruption is None:
            self.interruption = reply
        raise Interrupted

    def ask(self, question: object) -> Any:
        """Returns the content of the next answer, or ends the step with this question."""
        answer = next(self._answers, None)
        if answer is None and self._is_endless:
            self.refuse(
                "may loop over the indices of a log; apply a whole slice, and use reached_by"
            )
        if answer is None:
            self._interrupt({"Asks": question})
        return None if answer == "Done" else next(iter(answer.values()))

    def choose(self, options: int) -> int:
        """Returns any number below `options`."""
        self.check_outside_loop()
        return int(self.ask({"Choice": options}))

    def refuse(self, why: str, place: Place | None = None) -> NoReturn:
        """Ends the step, because the handler is not anonymous."""
        place = place or caller()
        if place:
            why = f"{os.path.basename(place[0])}:{place[1]} {why}"
        self._interrupt({"Refuses": why})

    def fail(self, why: str) -> NoReturn:
        """Ends the step as a failure that the handler cannot catch, since a run raises nothing."""
        self._interrupt({"Fails": why})

    def check_outside_loop(self) -> None:
        """Refuses an effect whose result would depend on the number of processes."""
        if self.is_in_loop:
            self.refuse("does more than send in a loop over processes; write self.broadcast")


def dialogue() -> Dialogue:
    """Returns the dialogue of the step that this thread runs."""
    current: Dialogue = _thread.dialogue
    return current


def _text(terms: dict[str, int], constant: int) -> str:
    """Writes a sum as a threshold, which has no leading minus."""
    text = ""
    for term, factor in sorted([*terms.items(), ("", constant)], key=lambda pair: pair[1] < 0):
        if factor == 0:
            continue
        size = str(abs(factor))
        if not term:
            part = size
        elif size == "1":
            part = term
        else:
            part = f"{size}{term}" if term in ("n", "f") else f"{size}({term})"
        text += ("+" if factor > 0 else "-") + part
    return text[1:] if text.startswith("+") else "0" + text


def _is_constant(thing: object) -> bool:
    """Returns true for a number that can be a part of a formula."""
    return type(thing) in (int, bool, Value) or (type(thing) is float and math.isfinite(thing))


def is_short(threshold: str) -> bool:
    """Returns true if a threshold is within the limits of the parser in `formula.rs`."""
    factors_and_divisors = re.findall(r"\d+(?=[nf(])|(?<=/)\d+", threshold)
    if math.prod(map(int, factors_and_divisors)) > _SCALE_MAX:
        return False
    return len(threshold) <= 80 and not re.search(r"\d{5}", threshold)


class Number:
    """A sum of multiples of n, f, quotients of those, names of processes, and a count of voters."""

    __slots__ = ("_constant", "_counted", "_is_float", "_is_name", "_terms")

    def __init__(
        self,
        terms: dict[str, Any],
        constant: Any = 0,
        is_float: bool = False,
        counted: object = None,
    ) -> None:
        self._terms = {term: Fraction(factor) for term, factor in terms.items() if factor}
        self._constant = Fraction(constant)
        #: Whether it is a `float` in a run, and not an `int`.
        self._is_float = is_float
        #: The set of voters whose size the term `COUNT` is, with its version at that time.
        self._counted = counted
        #: Whether it is a `Process` in a run. Arithmetic on one gives a plain `int`.
        self._is_name = False

        # The formula is exact, so a run must not round. That rules out 0.1, but not 0.5.
        if is_float and self._largest() * self._scale() > _NUMERATOR_MAX:
            dialogue().refuse(
                "computes with a float that a run may round, which is no short formula; use small "
                "whole numbers, as in 2 * n // 3"
            )

    @classmethod
    def _of_process(cls, term: str) -> Number:
        """Returns the name of a process, such as that of the sender."""
        name = cls({term: 1})
        name._is_name = True
        return name

    @property  # type: ignore[misc]
    def __class__(self) -> type:
        """Lets `isinstance` answer as it does in a run."""
        if self._is_name:
            return Process
        return float if self._is_float else int

    def _is_only(self, term: str) -> bool:
        """Returns true if this is the one term, such as the name of the sender."""
        return self._terms == {term: 1} and self._constant == 0 and not self._is_float

    def _term_of_name(self) -> str | None:
        """Returns the term if this is the name of a process, and nothing else."""
        return next((term for term in self._names() if self._is_only(term)), None)

    def _names(self) -> set[str]:
        return self._terms.keys() & dialogue().names.keys()

    def _may_be_negative(self) -> bool:
        """Returns false if no part of the formula is negative."""
        has_minus = any(factor < 0 or "-" in term for term, factor in self._terms.items())
        return has_minus or self._constant < 0

    def _largest(self) -> Fraction:
        """Returns a bound on the absolute value in any group."""
        largest = abs(self._constant)
        for term, factor in self._terms.items():
            largest += _largest_quotients.get(term, N_MAX) * abs(factor)
        return largest

    def _is_rounded(self) -> bool:
        """Returns true for a float such as n / 3, whose error may show once it is multiplied."""
        return self._scale().bit_count() > 1

    def _scale(self) -> int:
        factors = [self._constant, *self._terms.values()]
        return math.lcm(*(factor.denominator for factor in factors))

    def _plus(self, other: object, sign: int) -> Any:
        if _is_constant(other):
            other = Number({}, other, type(other) is float)
        elif type(other) is not Number:
            if isinstance(other, numbers.Number):
                self._refuse()
            return NotImplemented

        if self._counted and other._counted:
            dialogue().refuse("combines the sizes of two sets; compare each with a threshold")
        if self._is_rounded() and other._is_rounded():
            dialogue().refuse(_IS_ROUNDED)

        terms = dict(self._terms)
        for term, factor in other._terms.items():
            terms[term] = terms.get(term, 0) + sign * factor
        constant = self._constant + sign * other._constant
        is_float = self._is_float or other._is_float
        return Number(terms, constant, is_float, self._counted or other._counted)

    def _times(self, factor: Any, is_float: bool = False) -> Number:
        terms = {term: own * factor for term, own in self._terms.items()}
        return Number(terms, self._constant * factor, is_float, self._counted)

    def __add__(self, other: object) -> Any:
        return self._plus(other, 1)

    def __sub__(self, other: object) -> Any:
        return self._plus(other, -1)

    def __rsub__(self, other: object) -> Any:
        return (-self)._plus(other, 1)

    def __neg__(self) -> Any:
        return self._times(-1, self._is_float)

    def __mul__(self, factor: Any) -> Any:
        if not _is_constant(factor):
            self._refuse()
        if self._is_rounded():
            dialogue().refuse(_IS_ROUNDED)
        return self._times(Fraction(factor), self._is_float or type(factor) is float)

    __radd__ = __add__
    __rmul__ = __mul__

    def __truediv__(self, divisor: object) -> Any:
        if type(divisor) is not int:
            self._refuse()
        if self._is_rounded():
            dialogue().refuse(_IS_ROUNDED)
        return self._times(Fraction(1, divisor), True)

    def __floordiv__(self, divisor: object) -> Any:
        return math.floor(self / divisor)._times(1, self._is_float)

    def __floor__(self) -> Any:
        scale = self._scale()
        if scale == 1:
            return self._times(1)
        if self._names() or COUNT in self._terms:
            self._refuse()

        dividend = self._times(scale)._text()
        quotient = f"{dividend if dividend.isalnum() else f'({dividend})'}/{scale}"
        if len(quotient) > _QUOTIENT_LENGTH_MAX:
            dialogue().refuse("divides a formula in n and f again and again; keep a plain number")
        _largest_quotients[quotient] = self._largest()
        return Number({quotient: 1})

    def __ceil__(self) -> Any:
        scale = self._scale()
        raised = self._constant + Fraction(scale - 1, scale)
        return math.floor(Number(self._terms, raised, counted=self._counted))

    def _compare(self, other: object, sign: int, relation: str) -> Any:
        """Returns whether `sign * (self - other)` is ">", ">=" or "==" to zero."""
        difference = self._plus(other, -1)
        if difference is NotImplemented:
            return NotImplemented

        # A name can be any number, so each result is possible.
        if (self._names() | difference._names()) - {EACH} and COUNT not in difference._terms:
            return dialogue().choose(2) == 1
        if COUNT not in difference._terms:
            dialogue().refuse(f"compares n or f with a number that is no len of a set; {USE_A_SET}")
        if difference._names():
            self._refuse()

        # With whole numbers, x > 0 means x - 1 >= 0.
        difference = difference._times(sign * difference._scale()) - (relation == ">")
        voters, version = difference._counted
        if voters._version != version:
            dialogue().refuse("uses the len that a set had before a change; take it afterwards")

        factor = int(difference._terms[COUNT])
        rest = Number({**difference._terms, COUNT: 0}, difference._constant)
        if relation == "==":
            if abs(factor) != 1:
                self._refuse()
            return voters._has("HasExactly", rest * -factor)
        if factor > 0:
            return voters._has("HasAtLeast", math.ceil(rest / -factor))
        return not voters._has("HasAtLeast", math.floor(rest / -factor) + 1)

    def __ge__(self, other: object) -> Any:
        return self._compare(other, 1, ">=")

    def __gt__(self, other: object) -> Any:
        return self._compare(other, 1, ">")

    def __le__(self, other: object) -> Any:
        return self._compare(other, -1, ">=")

    def __lt__(self, other: object) -> Any:
        return self._compare(other, -1, ">")

    def __eq__(self, other: object) -> Any:
        terms = self._term_of_name(), other._term_of_name() if type(other) is Number else None
        if terms[0] and terms[1]:
            return dialogue().are_equal(terms[0], terms[1])
        return self._compare(other, 1, "==")

    def __bool__(self) -> bool:
        return not self == 0

    def __deepcopy__(self, _: object = None) -> Number:
        return self

    __copy__ = __deepcopy__

    def _text(self) -> str:
        """Returns the formula. If it has only n and f and is whole, that is a threshold."""
        scale = self._scale()
        whole = self._times(scale)
        terms = {term: int(factor) for term, factor in whole._terms.items()}
        text = _text(terms, int(whole._constant))
        return text if scale == 1 else f"({text})/{scale}.0"

    def __hash__(self) -> int:
        # A real set or dict would take a name for unequal to every number, without asking.
        if not dialogue().may_hash(sys._getframe(1)):
            dialogue().refuse(f"uses a process as a key, or in a set literal; {USE_A_SET}")
        return 0

    def _refuse(self, *_: object) -> NoReturn:
        dialogue().refuse(
            "needs the value of n, f, a name or a count. A handler may only copy and compare "
            "names, and compare the len of a set of senders with a linear formula in n and f"
        )

    def __repr__(self, *_: object) -> NoReturn:
        dialogue().refuse(
            "turns n, f, a name or a count into text, which would reveal its value; leave it out "
            "of the text, also in a log"
        )

    __format__ = __repr__
    __index__ = __int__ = __float__ = __abs__ = __round__ = __trunc__ = __pos__ = _refuse
    __mod__ = __rmod__ = __divmod__ = __rdivmod__ = __pow__ = __rpow__ = __invert__ = _refuse
    __rtruediv__ = __rfloordiv__ = __lshift__ = __rlshift__ = __rshift__ = __rrshift__ = _refuse
    __and__ = __rand__ = __or__ = __ror__ = __xor__ = __rxor__ = _refuse
    __getattr__ = __reduce_ex__ = _refuse
    __reduce__ = __getstate__ = __sizeof__ = __dir__ = _refuse
