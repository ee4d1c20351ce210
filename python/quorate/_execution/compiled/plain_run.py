"""Repeats a run on plain Python objects before it is shown, so that no counterexample is an
artefact.

The engines keep each state *frozen*, as an immutable tree, and *thaw* it into new objects for
every step. They also run `async def` handlers as compiled state machines. If either changed what
the code does, the user would be shown a run that the code does not have.

In the repetition, a process is one object from its boot to its crash, a message is a deep copy of
what was sent, and a handler that waits is a real coroutine. Only what comes from outside is thawed:
inputs, lies, timers and first durable values. After each step, the state and the effects must be
those of the engines, or else the class is refused.

A frozen value *stands for* another if it is their `join`: they are equal, except perhaps for an
order that the first leaves open.
"""

from __future__ import annotations

import collections
import copy
from typing import Any

from quorate._api.remote_calls import DURABLE
from quorate._api.step import Step
from quorate._core import Frozen
from quorate._errors import ProtocolError
from quorate._execution.compiled.joins import Joins
from quorate._execution.compiled.runner import Runner
from quorate._execution.compiled.tasks import FRAMES, close
from quorate._execution.handlers import Handlers
from quorate._execution.interface import Call, Repetition, Result
from quorate._freezing.objects import attributes_of
from quorate._freezing.orders import Different
from quorate._source.places import Place


def _copy(thing: object) -> Any:
    """Returns a deep copy, as the network or the disk would make one."""
    try:
        return copy.deepcopy(thing)
    except (AttributeError, TypeError):
        # An immutable object with slots, or an exception, may refuse a copy, and needs none.
        return thing


class _CopyingStep(Step):
    """A step that keeps a copy of each message that it sends."""

    def __init__(self, handlers: Handlers, call: Call) -> None:
        super().__init__(handlers, call.handler, call.me, call.choices, call.answers)
        self.copies: dict[Frozen, Any] = {}

    def message(self, message: object, place: Place | None = None, to: int = 0) -> Frozen:
        frozen = super().message(message, place, to)
        self.copies[frozen] = _copy(message)
        return frozen

    def copy_of(self, message: Frozen) -> Any:
        """Returns the copy for which a message of the engines stands."""
        if message in self.copies:
            return self.copies[message]
        for sent, copied in self.copies.items():
            if message.join(sent) == message:
                return copied
        raise AssertionError("the effects of this step were found to be those of the engines")


class PlainRun(Repetition):
    """The objects of one run, each stored under its process and its frozen form in the engines."""

    def __init__(self, handlers: Handlers) -> None:
        self._handlers = handlers
        self._codec = handlers.codec
        self._runner = Runner(handlers)
        self._joins = Joins(handlers.runtime)

        #: It has lists, because twins (two copies of a traitor) have one name and may be equal.
        self.processes: dict[tuple[int, Frozen], list[Any]] = collections.defaultdict(list)
        #: The first step that has led to each state.
        self.origins: dict[tuple[int, Frozen], tuple[Call, Result]] = {}
        #: The messages by their senders, and the values of durable attributes by their names.
        self.messages: dict[tuple[int, Frozen], Any] = {}
        self.stored: dict[tuple[int, str, Frozen], Any] = {}
        #: The coroutines of each object that has booted.
        self.coroutines: list[dict[str, Any]] = []

    def close(self) -> None:
        for stacks in self.coroutines:
            close(stacks)

    def repeat(self, call: Call, expected: Result) -> None:
        steps = [(call, expected)]

        # The engines may leave one state twice, but the first time has used up its object. So
        # the steps that led to it are repeated, from a boot or from an object that is left.
        while call.handler != "start" and not self.processes[call.me, call.state]:
            call, result = self.origins[call.me, call.state]
            steps.append((call, result))

        for call, result in reversed(steps):
            self._take(call, result)

    def _take(self, call: Call, expected: Result) -> None:
        """Runs one handler on the object that is in the call's state, and compares the result."""
        step = _CopyingStep(self._handlers, call)
        if call.handler == "start":
            process = self._handlers.process(self._disk(call), step)
            step.coroutines = {}
            self.coroutines.append(step.coroutines)
        else:
            process = self.processes[call.me, call.state].pop()
            step.coroutines = process._quorate.coroutines
            object.__setattr__(process, "_quorate", step)

        retry = call._replace(is_retry=self._runner.only_repeats_calls(call, expected))
        actual = self._runner.run(retry, process, self._arguments(call), is_plain=True)

        # A real coroutine keeps its place and its variables to itself, so those are not compared.
        state, effects, draws, exception = expected
        visible = attributes_of(self._codec, state)
        visible.pop(FRAMES, None)
        comparable = Result(self._codec.freeze(visible), effects, draws, exception)
        try:
            is_same = self._joins.join(comparable, actual, False) == comparable
        except Different:
            is_same = False
        if not is_same:
            raise ProtocolError(
                f"On plain Python objects, {call.handler} of p{call.me} does not do what it did on "
                "a copy of the state. It may use only the values of its attributes and arguments.",
                self._handlers.design.head(call.handler),
            )

        if not exception:
            self.origins.setdefault((call.me, state), (call, expected))
            self._keep(step, process, expected)

    def _disk(self, call: Call) -> dict[str, Any]:
        """Returns the durable attributes at a boot: copies of what was stored, or first values."""
        return {
            name: _copy(self.stored.get((call.me, name, value), self._codec.thaw(value)))
            for name, value in attributes_of(self._codec, call.state).items()
        }

    def _arguments(self, call: Call) -> Any:
        """Returns the arguments of a handler, with copies of the messages that were really sent."""

        def delivered(pair: Frozen) -> tuple[Any, Any]:
            # If no step has sent the message, it is a lie, and only its thawed form exists.
            sender, thawed = self._codec.thaw(pair)
            frozen = pair.parts()[1]
            return sender, _copy(self.messages.get((sender, frozen), thawed))

        if call.handler == "receive":
            return tuple(map(delivered, call.arguments.parts()))
        if call.handler == "on_message":
            return delivered(call.arguments)
        return self._codec.thaw(call.arguments)

    def _keep(self, step: _CopyingStep, process: object, result: Result) -> None:
        """Keeps the process, its durable attributes and its messages for later steps."""
        state, effects, _, _ = result
        kept = self.processes[step.me, state]
        assert not any(other is process for other in kept), "one object would take two next steps"
        kept.append(process)

        for name, value in attributes_of(self._codec, state).items():
            if name in self._handlers.roles[step.me].first_values or name in DURABLE:
                self.stored[step.me, name, value] = _copy(vars(process)[name])

        for effect in effects.parts():
            frozen_kind, *operands = effect.parts()
            kind = self._codec.thaw(frozen_kind)
            if kind == "send" and self._handlers.in_rounds:
                # Its operand is a table, whose parts are receivers and messages in turn.
                messages = operands[0].parts()[1::2]
            elif kind in ("send", "broadcast"):
                messages = operands[-1:]
            else:
                continue
            for message in messages:
                self.messages[step.me, message] = step.copy_of(message)
