"""The interface by which the steps of a role are executed.

An executor is a function from a `Call` to a `Result`. The engines cache that result, so it must
depend on nothing else. Where that fails, the executor refuses the class with a `ProtocolError`. An
exception of a handler is different: it is a result, and violates the requirement `no-exception`.

`tests/test_executors.py` has what every executor must pass.
"""

from __future__ import annotations

import abc
from collections.abc import Sequence
from typing import NamedTuple

from quorate import _core
from quorate._api.step import Answer, Draw
from quorate._source.places import Place


class Call(NamedTuple):
    """A handler with its arguments. In `receive` they are the pairs of sender and message."""

    handler: str
    me: int
    round: int
    state: _core.Frozen
    arguments: _core.Frozen
    choices: Sequence[int]
    #: The comparisons of instants that the search has decided (`_api/instants.py`).
    answers: Sequence[Answer] = ()
    #: Whether calls that time out in this step are sent again under their old numbers.
    is_retry: bool = False


class Result(NamedTuple):
    """What a process has become and done. After an exception, its state is as it was."""

    state: _core.Frozen
    #: A tuple of effects, such as `("send", to, message)`.
    effects: _core.Frozen
    draws: list[Draw]
    #: The exception in one line, which is the same in every run.
    exception: str | None = None


class Footprint(NamedTuple):
    """What a step has used of its state (`footprints.py`). It is empty unless that is traced."""

    variables_read: int = 0
    variables_set: int = 0
    #: The frozen `TableUse.ballots`, if there are any.
    keys: _core.Frozen | None = None
    reads_whole_table: bool = False


class Report(NamedTuple):
    """A result, with what the engines need to reuse it and to measure coverage."""

    result: Result
    #: The bits of `Step.reads`. A missing one would be unsound, and a needless one costs time.
    reads: int
    #: The functions and statements that it has run, as bits (`_design/coverage.py`).
    points: int
    footprint: Footprint = Footprint()


class Repetition(abc.ABC):
    """Takes the steps of one run again before that is shown, with no shortcut of the search."""

    @abc.abstractmethod
    def repeat(self, call: Call, expected: Result) -> None:
        """Takes the next step. Raises `ProtocolError` or `NeedsReplay` if its result differs."""

    @abc.abstractmethod
    def close(self) -> None:
        """Ends the handlers that still wait."""


class Executor(abc.ABC):
    """Executes the steps of some roles, in one group and one model."""

    @abc.abstractmethod
    def step(self, call: Call) -> Report:
        """Takes a step.

        Raises `Suspended` if that needs a reading or a comparison which the call does not have, and
        `NeedsReplay` if it is beyond this executor.
        """

    @abc.abstractmethod
    def audit(self) -> None:
        """Takes some of its steps again, and raises `ProtocolError` if a result differs.

        If handlers keep state anywhere else, another order is likely to give other results.
        """

    @abc.abstractmethod
    def repetition(self) -> Repetition:
        """Begins to repeat a run, whose steps it has taken before."""

    @abc.abstractmethod
    def lines(self, call: Call) -> list[Place] | None:
        """Returns the lines with which a step has its effects, or `None` for an ignored reply."""

    @abc.abstractmethod
    def uses(self, call: Call) -> list[AttributeUse]:
        """Returns the uses of attributes that the footprint of a step stands for."""


class AttributeUse(NamedTuple):
    """A line that uses an attribute."""

    name: str
    #: "read", "write", or "whole" for a table that is not used by key.
    kind: str
    place: Place
