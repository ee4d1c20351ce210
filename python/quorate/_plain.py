"""Repeats a run on plain Python objects, before it is shown.

A process is one object from its boot to its crash, and a message is a deep copy of what was sent.
Only what comes from outside is thawed: inputs, lies, timers and first durable values. States are
frozen only to compare them with those of the engines. A handler that waits is a plain coroutine.
"""

from __future__ import annotations

import collections
import copy
from typing import Any

from ._api import Step
from ._core import Frozen
from ._driver import Driver
from ._errors import Place, ProtocolError
from ._handlers import Call, Result
from ._objects import Record, attributes_of
from ._order import Different
from ._tasks import DURABLE, FRAMES, close


def _copy(thing: Any) -> Any:
    try:
        return copy.deepcopy(thing)
    except (AttributeError, TypeError):
        # An immutable object with slots, or an exception, may refuse a copy, and needs none.
        return thing


class _CopyingStep(Step):
    """A step that keeps a copy of each message that it sends."""

    def __init__(self, driver: Driver, call: Call) -> None:
        super().__init__(driver, call.handler, call.me, call.choices)
        self.copies: dict[Frozen, Any] = {}

    def message(self, message: Any, place: Place | None = None, to: int = 0) -> Frozen:
        frozen = super().message(message, place, to)
        self.copies[frozen] = _copy(message)
        return frozen

    def copy_of(self, message: Frozen) -> Any:
        """Returns the copy for which a message of the engines stands."""
        alike = (it for it in self.copies if message.join(it) == message)
        return self.copies[message if message in self.copies else next(alike)]


class PlainRun:
    """The objects of one run, each under its process and what the engines take it for."""

    def __init__(self) -> None:
        #: Twins have one name, and may have one state.
        self.processes: dict[tuple[int, Frozen], list[Any]] = collections.defaultdict(list)
        #: The first step that has led to each state.
        self.origins: dict[tuple[int, Frozen], tuple[Call, Result]] = {}
        self.messages: dict[tuple[int, Frozen], Any] = {}
        self.stored: dict[tuple[int, str, Frozen], Any] = {}
        #: The coroutines of each object that has booted.
        self.coroutines: list[dict[str, Any]] = []

    def close(self) -> None:
        """Ends the coroutines that still wait. `class.rs` calls it."""
        for stacks in self.coroutines:
            close(stacks)

    def repeat(self, driver: Driver, fields: tuple[Any, ...], expected: Result) -> None:
        """Takes the next step, and raises an error if its result differs. `steps.rs` calls it."""
        steps = [(call := Call(*fields), expected)]
        # The engines may leave one state twice. A second object then lives the same life up to it.
        while call.handler != "start" and not self.processes[call.me, call.state]:
            steps.append(self.origins[call.me, call.state])
            call = steps[-1][0]
        for call, result in reversed(steps):
            self._take(driver, call, result)

    def _take(self, driver: Driver, call: Call, expected: Result) -> None:
        step = _CopyingStep(driver, call)
        if call.handler == "start":
            process = driver.process(self._disk(driver, call), step)
            step.coroutines = {}
            self.coroutines.append(step.coroutines)
        else:
            process = self.processes[call.me, call.state].pop()
            step.coroutines = process._quorate.coroutines
            object.__setattr__(process, "_quorate", step)
        retry = call._replace(is_retry=driver.only_repeats_calls(call, expected))
        result = driver.run(retry, process, self._arguments(driver, call), is_plain=True)
        # A coroutine keeps its place and its variables to itself.
        attributes = attributes_of(driver.codec, expected[0])
        visible = Record(it for it in attributes.items() if it[0] != FRAMES)
        comparable = (driver.codec.freeze(visible), *expected[1:])
        try:
            if driver.join(comparable, result, False) != comparable:
                raise Different
        except Different:
            raise ProtocolError(
                f"On plain Python objects, {call.handler} of p{call.me} does not do what it did on "
                "a copy of the state. It may use only the values of its attributes and arguments.",
                driver.subject.head(call.handler),
            ) from None
        if not expected[3]:
            self.origins.setdefault((call.me, expected[0]), (call, expected))
            self._keep(driver, step, process, expected)

    def _disk(self, driver: Driver, call: Call) -> dict[str, Any]:
        return {
            name: _copy(self.stored.get((call.me, name, value), driver.codec.thaw(value)))
            for name, value in attributes_of(driver.codec, call.state).items()
        }

    def _arguments(self, driver: Driver, call: Call) -> Any:
        def delivered(pair: Frozen) -> tuple[Any, Any]:
            sender, lie = driver.codec.thaw(pair)
            return sender, _copy(self.messages.get((sender, pair.parts()[1]), lie))

        if call.handler == "receive":
            return tuple(map(delivered, call.arguments.parts()))
        return (delivered if call.handler == "on_message" else driver.codec.thaw)(call.arguments)

    def _keep(self, driver: Driver, step: _CopyingStep, process: Any, result: Result) -> None:
        state, effects, *_ = result
        self.processes[step.me, state].append(process)
        for name, value in attributes_of(driver.codec, state).items():
            if name in driver.roles[step.me].first_values or name in DURABLE:
                self.stored[step.me, name, value] = _copy(vars(process)[name])
        for kind, *operands in map(Frozen.parts, effects.parts()):
            if (name := driver.codec.thaw(kind)) in ("send", "broadcast"):
                is_table = name == "send" and driver.in_rounds
                for message in operands[0].parts()[1::2] if is_table else operands[-1:]:
                    self.messages[step.me, message] = step.copy_of(message)
