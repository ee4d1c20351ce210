"""Numbers that a handler can add, scale and compare, but not read (decision 0048).

A `Count` is a linear expression: a constant, plus *terms* that are each a coefficient times an
*unknown*, such as n, f or the number of votes for one value.

In a check of one size, counts have no terms, and behave like numbers. In a proof for all sizes,
they have, and an `Oracle` answers each comparison. The handler is run once for each sequence of
answers, which gives its decision tree (`_proofs/automaton.py`). That tree is complete only if
comparisons are all that a handler can learn from a count. So a count cannot become an `int`, a hash
or a text.
"""

from __future__ import annotations

import math
from collections.abc import Iterable
from fractions import Fraction
from typing import Any, NoReturn

from quorate._errors import ProtocolError
from quorate._source.places import caller

#: An unknown of `automaton.rs`: its position in that enum, its name, and its index.
Unknown = tuple[int, str, int]
N: Unknown = (0, "n", 0)
F: Unknown = (1, "f", 0)
PHASE: Unknown = (2, "phase", 0)
IS_KING: Unknown = (3, "is-king", 0)

#: The positions of the two kinds of unknown that have an index: votes, and results of `//`.
VOTES_KIND = 4
QUOTIENT_KIND = 5

#: The largest absolute value of a coefficient, as in `automaton.rs`.
COEFFICIENT_MAX = 2**31

#: The largest number of comparisons in one step. A loop over a count has no such bound.
QUESTIONS_MAX = 100

#: A linear expression in the JSON form of `automaton.rs`.
Linear = dict[str, Any]


class Oracle:
    """Answers the comparisons of one run of a handler by a script, and then with yes."""

    def __init__(self) -> None:
        #: The dividend and the divisor of each unknown that stands for a rounded quotient.
        self.quotients: list[tuple[Linear, int]] = []
        #: The first limit that was exceeded. It refuses the class even if a handler catches it.
        self.failure: str | None = None
        self.begin([])

    def fail(self, reason: str) -> NoReturn:
        self.failure = self.failure or reason
        raise OverflowError(reason)

    def begin(self, script: list[bool]) -> None:
        """Prepares for a run whose first questions get the answers in `script`."""
        self.script = script
        #: The distinct expressions that this run has compared with 0, in order.
        self.questions: list[Linear] = []

    def unknown(self, unknown: Unknown) -> Count:
        return Count(0, {unknown: 1}, self)

    def is_at_most_zero(self, expression: Linear) -> bool:
        """Answers a question. Within one run, the same question always gets the same answer."""
        if expression not in self.questions:
            if len(self.questions) >= QUESTIONS_MAX:
                self.fail(f"one step compares counts over {QUESTIONS_MAX} times")
            self.questions.append(expression)

        index = self.questions.index(expression)
        return self.script[index] if index < len(self.script) else True

    def quotient(self, dividend: Linear, divisor: int) -> Count:
        """Returns the unknown that stands for `dividend // divisor`, which is not linear."""
        if divisor > COEFFICIENT_MAX:
            self.fail("a divisor exceeds 2^31")
        if (dividend, divisor) not in self.quotients:
            self.quotients.append((dividend, divisor))
        return self.unknown((QUOTIENT_KIND, "quotient", self.quotients.index((dividend, divisor))))


def _constant(number: object) -> int | Fraction:
    """Returns an operand as an exact number. Raises an error for a count or a rounded float."""
    if isinstance(number, int | Fraction):
        return number
    if isinstance(number, float):
        # A float that was rounded has about 53 significant bits, and one such as 0.75 has few.
        if math.isfinite(number) and Fraction(number).denominator <= COEFFICIENT_MAX:
            return Fraction(number)
        message = f"The float {number} is inexact, so Python would round this threshold."
        raise ProtocolError(f"{message} Divide last: write n / 3, not n * (1 / 3).", caller())
    raise TypeError("a count can be multiplied and divided only by a number, not by a count")


class Count:
    """A number that depends on the number of processes, such as n, f or a number of votes.

    It has `+`, `-`, comparisons, and `*`, `/` and `//` by a number. All are exact, so a float
    such as 0.7 raises `ProtocolError`. A typical use is `votes[value] > self.n // 2 + self.f`.

    Using it as an `int`, an index or a key, or multiplying two counts, raises `TypeError`. Keeping
    it in the state raises `ProtocolError`. Printing it does not show a number.
    """

    __slots__ = ("__constant", "__oracle", "__terms")

    def __init__(
        self,
        constant: int | Fraction,
        terms: dict[Unknown, int | Fraction] | None = None,
        oracle: Oracle | None = None,
    ) -> None:
        self.__constant = constant
        self.__terms = terms or {}
        self.__oracle = oracle

    def __plus(self, factor: int | Fraction, operand: object) -> Count:
        """Returns `self + factor * operand`. All arithmetic is built on this."""
        addend = operand if isinstance(operand, Count) else Count(_constant(operand))
        terms = dict(self.__terms)
        for unknown, coefficient in addend.__terms.items():
            terms[unknown] = terms.get(unknown, 0) + factor * coefficient
            # A term that cancels is removed, so that `n - n` is a constant.
            if terms[unknown] == 0:
                del terms[unknown]

        oracle = self.__oracle or addend.__oracle
        return Count(self.__constant + factor * addend.__constant, terms, oracle)

    def _integral(self) -> tuple[Linear, int]:
        """Returns this count as an expression with whole coefficients, and a positive divisor."""
        numbers: list[int | Fraction] = [self.__constant, *self.__terms.values()]
        divisor = math.lcm(*(Fraction(number).denominator for number in numbers))
        if any(abs(int(number * divisor)) > COEFFICIENT_MAX for number in numbers):
            (self.__oracle or Oracle()).fail("a factor exceeds 2^31")

        # The terms are sorted, so that equal expressions are one question to the oracle.
        terms = []
        for (kind, name, index), coefficient in sorted(self.__terms.items()):
            unknown = {name: index} if kind in (VOTES_KIND, QUOTIENT_KIND) else name
            terms.append([unknown, int(coefficient * divisor)])
        return {"terms": terms, "constant": int(self.__constant * divisor)}, divisor

    def __is_at_most_zero(self) -> bool:
        if not self.__terms or self.__oracle is None:
            return self.__constant <= 0
        # The divisor is positive, so it does not change the sign.
        expression, _ = self._integral()
        return self.__oracle.is_at_most_zero(expression)

    def __add__(self, operand: object) -> Count:
        return self.__plus(1, operand)

    __radd__ = __add__

    def __sub__(self, operand: object) -> Count:
        return self.__plus(-1, operand)

    def __rsub__(self, operand: object) -> Count:
        return (-self).__plus(1, operand)

    def __neg__(self) -> Count:
        return self * -1

    def __mul__(self, factor: object) -> Count:
        return Count(0).__plus(_constant(factor), self)

    __rmul__ = __mul__

    def __truediv__(self, divisor: object) -> Count:
        return self * (1 / Fraction(_constant(divisor)))

    def __floor__(self) -> Count:
        if not self.__terms or self.__oracle is None:
            return Count(math.floor(self.__constant))
        dividend, divisor = self._integral()
        return self if divisor == 1 else self.__oracle.quotient(dividend, divisor)

    def __ceil__(self) -> Count:
        return -(-self).__floor__()

    def __floordiv__(self, divisor: object) -> Count:
        return self.__truediv__(divisor).__floor__()

    def __mod__(self, divisor: object) -> Count:
        return self.__plus(-_constant(divisor), self.__floordiv__(divisor))

    def __le__(self, operand: object) -> bool:
        return self.__plus(-1, operand).__is_at_most_zero()

    def __ge__(self, operand: object) -> bool:
        return (-self).__plus(1, operand).__is_at_most_zero()

    def __lt__(self, operand: object) -> bool:
        return not self >= operand

    def __gt__(self, operand: object) -> bool:
        return not self <= operand

    def __eq__(self, operand: object) -> bool:
        is_number = isinstance(operand, Count | int | float | Fraction)
        return is_number and self <= operand and self >= operand

    def __bool__(self) -> bool:
        return not self == 0

    def __index__(self) -> NoReturn:
        raise TypeError("a count cannot become an int: compare it with another one")

    def __hash__(self) -> NoReturn:
        raise TypeError("a count cannot be a key or a member of a set")

    def __repr__(self) -> str:
        return "<a count>"


class Votes:
    """What a `ThresholdRounds` knows at the end of a round: how often each message has come.

    `votes[message]` is a `Count`, which is 0 for a message that `messages()` does not list. For
    example, `value, count = votes.most_frequent()`, and then `if count > self.n // 2: ...`.
    """

    def __init__(
        self, counts: Iterable[tuple[Any, Count]], round: Count, last: Count, is_king: Count
    ) -> None:
        self.__counts = list(counts)
        self.__last = last
        self.__is_king = is_king
        #: The number of this round, from 1.
        self.round = round

    def __getitem__(self, message: object) -> Count:
        """Returns the number of processes from which `message` has come."""
        return sum((count for known, count in self.__counts if known == message), Count(0))

    def __contains__(self, message: object) -> bool:
        return self[message] > 0

    def __iter__(self) -> Any:
        """Yields the messages that have come, in the order of `messages`."""
        return (message for message, count in self.__counts if count > 0)

    def total(self) -> Count:
        """Returns the number of all messages."""
        return sum((count for _, count in self.__counts), Count(0))

    def most_frequent(self, default: object = None) -> tuple[Any, Count]:
        """Returns the most frequent message, the first on a tie, and its count.

        If no message has come, it returns `default` and 0.
        """
        if self.__counts:
            message, count = max(self.__counts, key=lambda entry: entry[1])
            if count > 0:
                return message, count
        return default, Count(0)

    @property
    def is_last(self) -> bool:
        """Whether the run ends with this round."""
        return self.round >= self.__last

    @property
    def is_king(self) -> bool:
        """Whether this is the king's round, and this process the king."""
        return self.__is_king > 0
