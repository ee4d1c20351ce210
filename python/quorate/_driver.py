"""Runs one step of a Python class: thaws the state, calls the handler, and freezes the result."""

from __future__ import annotations

import functools
import inspect
import os
import re
import traceback
from collections.abc import Sequence
from typing import Any

from . import _core, _diagnosis
from ._api import READS_ME, Step
from ._ballots import hiding_numbers
from ._counts import Oracle
from ._coverage import Mistakes, as_bytes
from ._declaration import Declaration
from ._errors import Cancelled, Place, ProtocolError
from ._handlers import Call, Handlers, Result
from ._lies import MessageType
from ._objects import Record, Unfreezable, attributes_of
from ._order import Different, Trials
from ._tasks import COUNTER, INCARNATION, REPEATED, Request, is_pending, unfreezable_variable

#: The number of steps that are kept, to be run once more after the question.
AUDITED_MAX = 200

#: The coverage and the footprint of a call that runs no handler.
_UNTRACED = b"", (0, 0)


class Driver(Handlers):
    """Runs the steps of a class in one group, and checks their results."""

    def __init__(
        self,
        subject: Declaration,
        n: int,
        f: int,
        values: int,
        last: int | None,
        oracle: Oracle | None = None,
        settings: dict[str, Any] | None = None,
        model: Sequence[Any] = (),
    ) -> None:
        super().__init__(subject, n, f, values, last, oracle, settings or {}, model)
        self.rounds = self._count_rounds() if subject.in_rounds and not oracle else 0
        self._last = last or self.rounds
        self._message_types: dict[type, MessageType] = {}
        self._audited: list[tuple[Call, Result]] = []
        self._steps = 0

    def _count_rounds(self) -> int:
        counts = []
        for me in range(self.n):
            with self.subject.refusing_exceptions("rounds"):
                counts.append(self.blank(Step(self, "rounds", me, ())).rounds())
        count = counts[0]
        if type(count) is not int or not 0 < count < 65535 or counts.count(count) < self.n:
            message = (
                f"rounds() returned {count!r}. It must return a positive int, the same for all."
            )
            raise ProtocolError(message, self.subject.head("rounds"))
        return count

    def step(self, *arguments: Any) -> tuple[Any, ...]:
        """Returns the `Result` of a `Call`, what it has read, its coverage and its footprint."""
        call = Call(*arguments)
        if call.handler == "lies":
            return *self._lies(call), *_UNTRACED
        if call.handler == "compare":
            with self.subject.refusing_exceptions("sequential"):
                expected, actual = self.codec.thaw(call.arguments)
                return (
                    call.state,
                    self.codec.freeze(bool(expected == actual)),
                    [],
                    None,
                    0,
                    *_UNTRACED,
                )
        if call.handler == "operation":
            place = self.subject.head("sequential")
            effects = self.subject.orders.call(self._operate, call.arguments, place)
            return call.state, effects, [], None, 0, *_UNTRACED
        if call.handler == "on_timer" and self.merges_retries:
            retry = call._replace(is_retry=True)
            call = retry if self.only_repeats_calls(call, self._in_every_order(retry)[0]) else call
        result, reads, points, footprint = self._in_every_order(call)
        self._steps += 1
        if len(self._audited) < AUDITED_MAX:
            self._audited.append((call, result))
        elif self._steps % 64 == 0:
            self._audited[self._steps // 64 % AUDITED_MAX] = (call, result)
        if call.handler == "start" and not self.subject.coverage.recovers:
            points &= ~self.subject.coverage.mentions
        elif call.handler == "action" and result[0] == call.state and not result[1].parts():
            points &= ~(self.subject.coverage.mentions | self.subject.coverage.actions)
        return *result, reads, as_bytes(points), footprint

    def only_repeats_calls(self, call: Call, result: Result) -> bool:
        """Returns true for a timeout after which the same calls are made in the same state.

        Both attempts then have one number, so that a loop of retries has finitely many states on
        links that repeat. Under asynchrony, to accept a reply to the first is the same as not to
        have timed out.
        """

        def is_call(kind: str, *operands: Any) -> bool:
            return kind == "set_timer" or kind == "send" and type(operands[1]) is Request

        def others(state: _core.Frozen) -> dict[str, Any]:
            return {**attributes_of(self.codec, state), REPEATED: None}

        is_timeout = call.handler == "on_timer" and self.merges_retries
        is_same = is_timeout and others(result[0]) == others(call.state)
        return is_same and all(is_call(*it) for it in self.codec.thaw(result[1]))

    def lines(self, *arguments: Any) -> str:
        """Returns the lines of code with which a `Call` has its effects. `steps.rs` calls it."""
        with hiding_numbers():
            return _diagnosis.effective_lines(self, Call(*arguments))

    def _operate(self, thawed: Any) -> _core.Frozen:
        """Returns the sequential object after an operation, and the result."""
        method, arguments, thing = thawed
        with self.subject.refusing_exceptions(method):
            thing = self.subject.cls.sequential() if thing is None else thing
            result = getattr(thing, method)(*arguments)
            frozen = self.codec.freeze((self.codec.freeze(thing, True), result))
        self.subject.inspection.check_shared(method)
        return frozen

    def _in_every_order(self, call: Call) -> tuple[Result, int, int, tuple[int, int]]:
        subject, reads, points, footprint = self.subject, 0, 0, (0, 0)

        def run(thawed: Any) -> Result:
            nonlocal reads, points, footprint
            step = Step(self, call.handler, call.me, call.choices)
            result = self.run(call, self.process(thawed[0], step, self.traced), thawed[1])
            subject.inspection.check_shared(call.handler)
            reads |= step.reads
            points |= step.points
            footprint = footprint[0] | step.variables_read, footprint[1] | step.variables_set
            return result

        def join(one: Result, other: Result, is_exact: bool) -> Result:
            nonlocal reads
            if one[1] != other[1] and not subject.in_rounds:
                # A process handles its messages to itself in order.
                reads |= READS_ME
                own = (self._sent_to(call.me, it[1]) for it in (one, other))
                if not all(map(_core.Frozen.join, *own)):
                    raise Different
            return self.join(one, other, is_exact)

        frozen = self.codec.freeze((call.state, call.arguments))
        trials = Trials(subject.orders, run, frozen, join)
        return trials.result(lambda: subject.head(call.handler)), reads, points, footprint

    def _sent_to(self, process: int, effects: _core.Frozen) -> list[_core.Frozen]:
        heads = (["broadcast"], ["send", process])
        parts = map(_core.Frozen.parts, effects.parts())
        return [message for *head, message in parts if list(map(self.codec.thaw, head)) in heads]

    def run(self, call: Call, process: Any, arguments: Any, is_plain: bool = False) -> Result:
        """Calls a handler once. A process that `is_plain` is never copied, and may have aliases."""
        step, freeze = process._quorate, self.codec.freeze
        # A broad `except` is a fair way to drop the malformed messages of a traitor.
        is_design = self.subject.has_own_problem and self.subject.faults != "byzantine"
        is_strict = self.subject.has_tasks or is_design and not self.subject.is_graded
        mistakes: Mistakes | None = {} if is_strict and not is_plain else None
        try:
            with hiding_numbers():
                _, step.points = self.subject.coverage.trace(
                    self.invoke, call, process, arguments, mistakes=mistakes
                )
        except (ProtocolError, Cancelled):
            raise
        except BaseException as error:
            if step.refusal:
                raise step.refusal from None
            return call.state, freeze(()), step.draws, self._describe(error)
        if step.refusal:
            raise step.refusal
        attributes = object.__getattribute__(process, "__dict__")
        for mistake, place in (mistakes or {}).items():
            if place and not is_pending(mistake, attributes):
                raise _diagnosis.hidden_mistake(mistake, place)
        try:
            state = freeze(Record(attributes), not is_plain)
        except (Unfreezable, _core.Aliased, _core.TooDeep) as error:
            of_task = unfreezable_variable(self.codec, self.subject.programs, attributes)
            raise of_task or _diagnosis.unfreezable_state(self, call, attributes, error) from None
        if (
            call.handler == "send"
            and self.subject.only_counts
            and call.state.join(state) != call.state
        ):
            raise _diagnosis.changed_by_send(self, call)
        if call.handler == "start" and self._last and not self.subject.in_rounds:
            self._check_first_round(attributes.get("round"))
        for others in step.lists_of_others:
            is_kept = any(others is attribute for attribute in attributes.values())
            if not is_kept and others != [it for it in self.processes[: self.n] if it != call.me]:
                raise _diagnosis.changed_others(self, call)
        for name in self.roles[call.me].first_values:
            if name not in attributes:
                place = self.subject.inspection.attributes.get(name, [None])[0]
                raise ProtocolError(f"self.{name} is durable, so it cannot be deleted.", place)
        return state, freeze(tuple(step.effects)), step.draws, None

    def _check_first_round(self, round: Any) -> None:
        is_first = "round" not in self.subject.durable_names
        if is_first and isinstance(round, int) and round > self.last:
            message = (
                f"self.round starts at {round}, so rounds={self.last} leaves no run to search."
            )
            raise ProtocolError(f"{message} Count from 0 or 1.", self.subject.head("start"))

    def _describe(self, error: BaseException) -> str:
        """Returns an exception in one line, which is the same in every run, and keeps its stack."""
        extracted = traceback.extract_tb(error.__traceback__)
        frames = [frame for frame in extracted if self.subject.inspection.is_own(frame.filename)]
        summary = "".join(traceback.format_exception_only(error)).strip()
        text = re.sub(r" at 0x[0-9a-fA-F]+", "", " ".join(summary.split()))[:200]
        if frames:
            text += f" (in {frames[-1].name}, line {frames[-1].lineno})"
        if text not in self.subject.tracebacks:
            stack = "".join(traceback.format_list(frames)).replace(os.getcwd() + os.sep, "")
            self.subject.tracebacks[text] = f"Traceback (most recent call last):\n{stack}{summary}"
        return text

    def _lies(self, call: Call) -> tuple[Any, ...]:
        lies = functools.partial(self._list_lies, call)
        if self.subject.has_own_lies:
            return self.subject.orders.call(lies, call.arguments, self.subject.head("lies"))
        return lies(self.codec.thaw(call.arguments))

    def _list_lies(self, call: Call, thawed: Any) -> tuple[Any, ...]:
        to, traitors, received = thawed
        subject, step = self.subject, Step(self, "lies", call.me, ())
        if subject.has_services:
            message = "Traitors cannot make or answer calls. Write the protocol with messages."
            raise ProtocolError(message, subject.head("start"))
        if subject.has_own_lies:
            given = {"round": call.round, "to": to, "received": list(received or ())}
            with subject.refusing_exceptions("lies"):
                lies = subject.cls.lies
                names = list(inspect.signature(lies).parameters)[1:]
                arguments = map(given.get, names if given.keys() >= {*names} else ("round", "to"))
                messages = list(lies(self.blank(step), *arguments))
            step.reads = READS_ME
        else:
            with subject.refusing_exceptions("send" if subject.in_rounds else "on_message"):
                message_type = self._type_of_messages(self.classes[to or 0])
                messages = message_type.lies(traitors or (), received) if message_type else []
        subject.has_lied = True
        messages = [it for it in messages if it is not None or not subject.in_rounds]
        frozen = {step.freeze("lie", message, subject.head("lies")) for message in messages}
        return call.state, self.codec.freeze(frozen), [], None, step.reads

    def _type_of_messages(self, receiver: type) -> MessageType | None:
        handler = getattr(receiver, "send" if self.subject.in_rounds else "on_message", None)
        if handler and receiver not in self._message_types:
            self._message_types[receiver] = MessageType(handler, self, self.subject.is_graded)
        return self._message_types.get(receiver)

    def audit(self, is_violated: bool) -> None:
        """Checks what a verdict rests on, after the question.

        Some steps are run again, in reverse order, to find state that is hidden anywhere. The type
        of the lies must hold all that correct processes send.
        """
        for call, result in reversed(self._audited):
            if self._in_every_order(call)[0] != result:
                raise _diagnosis.nondeterministic(self, call)
        for receiver, message_type in self._message_types.items():
            for message in map(self.codec.thaw, sorted(self._sent[receiver])):
                message_type.check_attributes(message)
                if not is_violated:
                    message_type.check_sent(message)

    def refuse_growth(self, name: str, what: str, count: int) -> None:
        raise growth_error(self.subject, name, what, count)


def growth_error(subject: Declaration, name: str, what: str, count: int) -> ProtocolError:
    """Returns the error for an attribute that makes the number of states infinite."""
    if name == COUNTER:
        cause = "On links that repeat, each call has a new number"
        return ProtocolError(f"{cause}, and there are {count:,} so far. Bound the calls.")
    if name == INCARNATION:
        cause = "A process that makes calls counts its boots"
        return ProtocolError(f"{cause}, to tell old replies. Give a number with max_restarts=.")
    if name.startswith("("):
        cause = f"The handlers that wait have {count:,} {what} so far."
        return ProtocolError(f"{cause} Bound their number and their variables, or the timeouts.")
    places: list[Place] = subject.inspection.attributes.get(name, [])
    later = [place for place in places if subject.function_at(place) != "start"]
    options = "rounds=" if name == "round" else "max_timeouts="
    message = f"self.{name} has {count:,} {what} so far. Bound it, or set {options}."
    return ProtocolError(message, next(iter(later + places), None))
