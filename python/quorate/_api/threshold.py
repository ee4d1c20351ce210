"""Protocols in rounds that only count their messages, and can be proved for all n and f.

The rounds form *phases* of equal length, and a *step* is the number of a round within its phase.
In the last round of a phase, only one process may be allowed to send: that phase's *king*. The
*alphabet* of a step is the list of the messages that can be sent in it.

The same handlers run in two ways. In a check of one size, their counts are numbers. In a proof for
all sizes, the group has an *oracle*, and the counts are unknowns (`counts.py`). The functions here
translate between those handlers and the ordinary `send` and `receive` of `Rounds`.
"""

from __future__ import annotations

from collections.abc import Iterable
from typing import Any, ClassVar, NoReturn

from quorate._api.classes import Inbox, Rounds, given
from quorate._api.counts import IS_KING, PHASE, VOTES_KIND, Count, F, N, Votes
from quorate._api.step import READS_ME
from quorate._api.values import Value
from quorate._errors import ProtocolError


class ThresholdRounds(Rounds):
    """A consensus protocol in synchronous rounds, in each of which a process sends one message to
    all and counts what comes. `all_sizes=True` proves it for every n and f. A subclass defines:

    - `start(self, value)` sets the attributes.
    - `send(self, step)` returns the message for all processes, or `None` for silence.
    - `receive(self, step, votes)` changes attributes, and may call `self.decide`.

    `step` is the number of the round within its phase, from 0. `self.n`, `self.f` and the numbers
    in `votes` are of the type `Count`. No process has a name, so `self.me` raises `ProtocolError`.
    """

    __slots__ = ()

    #: The number of rounds in each phase.
    phase_rounds: ClassVar[int] = 1
    #: Whether only a king sends in the last round of each phase. f + 1 kings take turns.
    has_king: ClassVar[bool] = False

    def phases(self) -> Count | int:
        """Returns the number of phases. It may compute with counts, but not compare them."""
        return self.f + 1

    def messages(self, step: int) -> Iterable[Any]:
        """Returns all messages of a step, by default the values. A traitor sends any of them."""
        return map(Value, range(self._quorate.group.values))

    @given
    def n(self) -> Count:  # type: ignore[override]
        """The number of processes."""
        group = self._quorate.group
        return group.oracle.unknown(N) if group.oracle else Count(group.n)

    @given
    def f(self) -> Count:  # type: ignore[override]
        """The number of faulty processes to tolerate."""
        group = self._quorate.group
        return group.oracle.unknown(F) if group.oracle else Count(group.f)

    @given
    def me(self) -> NoReturn:
        """Raises an error, because the processes of such a protocol have no names."""
        self._quorate.refuse("In ThresholdRounds no process has a name. Use votes.is_king.")

    @given
    def last(self) -> NoReturn:
        """Raises an error, because the number of the last round depends on f."""
        self._quorate.refuse("In ThresholdRounds, use votes.is_last.")

    def rounds(self) -> int:
        """Returns the number of rounds for one size. Define `phases` instead of this."""
        group = self._quorate.read_size("self.rounds()")
        linear, divisor = (Count(0) + self.phases())._integral()
        if divisor != 1 or linear["constant"] < 1:
            size = f"n = {group.n} and f = {group.f}"
            self._quorate.refuse(f"With {size}, phases() must return a whole number from 1 on.")
        return int(linear["constant"]) * self.phase_rounds

    def lies(self, round: int, to: int) -> list[Any]:
        """Returns what a traitor can send in a round. Define `messages` instead of this."""
        self._quorate.read_size("self.lies()")
        step, king = _locate(self, round)
        # In a king's round, the receivers ignore all other senders.
        if king is not None and king != self._quorate.me:
            return []
        return alphabet(self, step)


def check_class(cls: Any, problem: str) -> None:
    """Refuses a subclass of `ThresholdRounds` that does not fit."""
    if problem != "consensus":
        raise ProtocolError(f"ThresholdRounds is for consensus, not {problem}. Use Rounds.")
    if type(cls.phase_rounds) is not int or not 0 < cls.phase_rounds <= 100:
        raise ProtocolError(f"{cls.__name__}.phase_rounds must be an int from 1 to 100.")

    # A proof for all sizes would not see a replacement of these, but a check of one size would.
    for name, instead in (("rounds", "phases"), ("lies", "messages")):
        if getattr(cls, name) is not getattr(ThresholdRounds, name):
            raise ProtocolError(f"In ThresholdRounds, define {instead} instead of {name}.")
    for name in ("n", "f", "me", "last"):
        if getattr(cls, name) is not getattr(ThresholdRounds, name):
            raise ProtocolError(f"{cls.__name__}.{name} is provided by Quorate. Use another name.")


def alphabet(process: Any, step: int) -> list[Any]:
    """Returns the distinct messages of a step."""
    # They must not depend on the state, so they are asked of a process that has none.
    blank = process._quorate.group.blank(process._quorate)
    messages = []
    for message in type(process).messages(blank, step):
        if message is not None and message not in messages:
            messages.append(message)
    return messages


def _locate(process: Any, round: int) -> tuple[int, int | None]:
    """Returns the step of a round, and its king if it is the king's round."""
    cls = type(process)
    phase, step = divmod(round - 1, cls.phase_rounds)
    if not cls.has_king or step < cls.phase_rounds - 1:
        return step, None

    # The callers compare the king with this process, so their result is not one for all processes.
    process._quorate.reads |= READS_ME
    return step, phase % (process._quorate.group.f + 1)


def send(process: Any, round: int) -> Any:
    """Calls the handler `send`, unless it is the round of another process as king."""
    step, king = _locate(process, round)
    execution = process._quorate
    # A proof for all sizes wants to know what each state would send if it were the king's.
    if king is not None and king != execution.me and not execution.group.oracle:
        return None

    message = type(process).send(process, step)
    # A message outside the alphabet would not be counted, nor could a traitor send it.
    if message is not None and message not in alphabet(process, step):
        execution.refuse(f"send returned {message!r}, which messages({step}) does not list.")
    return message


def receive(process: Any, round: int, inbox: Inbox) -> None:
    """Counts the messages of a round, and calls the handler `receive`."""
    cls = type(process)
    step, king = _locate(process, round)
    execution = process._quorate
    messages = alphabet(process, step)

    oracle = execution.group.oracle
    if oracle:
        # This run stands for the step in every phase, for any votes, and for the king or not.
        counts = [oracle.unknown((VOTES_KIND, "count", index)) for index in range(len(messages))]
        number = oracle.unknown(PHASE) * cls.phase_rounds + step + 1
        blank = execution.group.blank(execution)
        last = Count(0) + cls.phases(blank) * cls.phase_rounds
        is_king = Count(0) if king is None else oracle.unknown(IS_KING)
    else:
        received = list(inbox.values()) if king is None else [inbox.get(king)]
        counts = [Count(received.count(message)) for message in messages]
        number = Count(round)
        last = Count(execution.group.last)
        is_king = Count(1 if king == execution.me else 0)

    cls.receive(process, step, Votes(zip(messages, counts, strict=True), number, last, is_king))
