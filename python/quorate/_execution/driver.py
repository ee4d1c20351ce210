"""Runs one step of a Python class for the engines, and checks that its result can be trusted.

The engines, written in Rust, keep states and messages *frozen*: as immutable trees. A *step*
*thaws* a state into a new Python object, calls one handler on it, and freezes the object again.
The engines cache the result, so it must depend on nothing but the `Call`. Where that fails, the
class is *refused* with a `ProtocolError`. An exception of a handler is different: it is a result,
and violates the requirement `no-exception`.

Besides its `Result`, a step reports:

- its *reads*: whether it has looked at `self.me`, and at which parts of its inbox;
- its *points*: the functions and statements that it has run, as bits (`_design/coverage.py`);
- its *footprint*: the attributes that it has read, and those that it has set, as bits.

A frozen set or dict has no order, so a handler that iterates over one is run in several orders.
Their results must have a *join*: one result that stands for all of them (`_freezing/orders.py`).
"""

from __future__ import annotations

import contextlib
import functools
import inspect
import os
import re
import reprlib
import traceback
from collections.abc import Sequence
from typing import Any

from quorate import _core
from quorate._analysis.tables import TableUse
from quorate._api.ballots import hiding_numbers
from quorate._api.counts import Oracle
from quorate._api.instants import Suspended
from quorate._api.remote_calls import INCARNATION, Request
from quorate._api.step import READS_ME, Step
from quorate._design.coverage import Mistakes, as_bytes
from quorate._design.declaration import Declaration
from quorate._errors import Cancelled, NeedsReplay, ProtocolError, Unfreezable
from quorate._execution import diagnosis
from quorate._execution.compiled.guard import guarded
from quorate._execution.compiled.tasks import COUNTER, REPEATED, is_pending, unfreezable_variable
from quorate._execution.handlers import Call, Handlers, Result
from quorate._execution.message_types import MessageType
from quorate._execution.replay.executor import Replayer
from quorate._freezing.objects import Record, attributes_of
from quorate._freezing.orders import Different, Trials
from quorate._printable import encodable
from quorate._source.places import Place

#: The number of steps that are kept, to be run once more after the check.
AUDITED_MAX = 200
REPLAYS_AUDITED_MAX = 20

#: Once that many are kept, one step in so many replaces an older one.
AUDIT_INTERVAL = 64

#: Of the calls that an earlier step serves by what it has read, one in so many is made all the
#: same, and must have the same result. The tests set this to 1.
REUSE_AUDIT_INTERVAL = 1000

#: The coverage and the footprint of a call that runs no handler.
_UNTRACED = b"", (0, 0, None, False)

#: The variables that a step has read and set, its frozen `TableUse.ballots` if there are any, and
#: whether it has read a whole table.
Footprint = tuple[int, int, _core.Frozen | None, bool]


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
        replay_bounds: Sequence[int] = (),
        has_coarse_clock: bool = False,
    ) -> None:
        super().__init__(
            subject,
            n,
            f,
            values,
            last,
            oracle,
            settings or {},
            model,
            replay_bounds,
            has_coarse_clock,
        )
        self.replayer = Replayer(self, self._describe)
        #: The result of `rounds()`. It is 0 without rounds, and in a proof for all sizes.
        self.rounds = self._count_rounds() if subject.in_rounds and not oracle else 0
        self._last = last or self.rounds
        #: The type of the lies to each class, once a traitor has needed it.
        self._message_types: dict[type, MessageType] = {}
        #: A sample of the steps so far, and the number of all.
        self._audited: list[tuple[Call, Result]] = []
        self._steps = 0
        #: `steps.rs` reads it.
        self.reuse_audit_interval = REUSE_AUDIT_INTERVAL

    def _count_rounds(self) -> int:
        """Returns the number of rounds, on which all processes must agree."""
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
        """Takes the fields of a `Call`. Returns those of a `Result`, reads, points and footprint.

        `steps.rs` calls it, also for three services that are no handlers of a process.
        """
        call = Call(*arguments)
        if call.handler == "lies":
            return *self._lies(call), *_UNTRACED
        if call.handler == "compare":
            return call.state, self._compare(call), [], None, 0, *_UNTRACED
        if call.handler == "operation":
            place = self.subject.head("sequential")
            effects = self.subject.orders.call(self._operate, call.arguments, place)
            return call.state, effects, [], None, 0, *_UNTRACED

        try:
            call = self._as_retry(call)
            result, reads, points, footprint = self._in_every_order(call)
        except NeedsReplay as error:
            error.role = error.role or self.roles[call.me].name
            self.subject.start_again_for(error)
        except Suspended as suspended:
            return call.state, self.codec.freeze(()), suspended.args[0], None, READS_ME, *_UNTRACED

        # A replay has repeated most of its steps already, and each further time is slow.
        self._steps += 1
        if self.roles[call.me].is_replayed:
            if len(self._audited) < REPLAYS_AUDITED_MAX:
                self._audited.append((call, result))
        elif len(self._audited) < AUDITED_MAX:
            self._audited.append((call, result))
        elif self._steps % AUDIT_INTERVAL == 0:
            self._audited[self._steps // AUDIT_INTERVAL % AUDITED_MAX] = (call, result)

        # A boot that only sets first values, and an action that does nothing, must not make an
        # attribute or that action look exercised.
        coverage = self.subject.coverage
        if call.handler == "start" and not coverage.recovers:
            points &= ~coverage.mentions
        elif call.handler == "action":
            state, effects, _, _ = result
            if state == call.state and not effects.parts():
                points &= ~(coverage.mentions | coverage.actions)
        return *result, reads, as_bytes(points), footprint

    def _as_retry(self, call: Call) -> Call:
        """Returns a timeout as a retry if it is a mere retry, which is known only after a trial."""
        if call.handler != "on_timer" or not self.merges_retries or self.roles[call.me].is_replayed:
            return call
        retry = call._replace(is_retry=True)
        return retry if self.only_repeats_calls(call, self._in_every_order(retry)[0]) else call

    def _compare(self, call: Call) -> _core.Frozen:
        """Returns, frozen, whether two results of an operation are equal by Python's `==`."""
        with self.subject.refusing_exceptions("sequential"):
            expected, actual = self.codec.thaw(call.arguments)
            return self.codec.freeze(bool(expected == actual))

    def only_repeats_calls(self, call: Call, result: Result) -> bool:
        """Returns true for a timeout after which the same remote calls are made in the same state.

        Both attempts then get one number, so that a loop of retries has finitely many states on
        links that duplicate. That adds no run: under asynchrony, accepting a reply to the first
        attempt is the same as not having timed out.
        """
        if call.handler != "on_timer" or not self.merges_retries:
            return False

        # The retry itself marks its calls as repeated, so that attribute is not compared.
        state, effects, _, _ = result
        before = {**attributes_of(self.codec, call.state), REPEATED: None}
        after = {**attributes_of(self.codec, state), REPEATED: None}
        if before != after:
            return False

        for kind, *operands in self.codec.thaw(effects):
            is_request = kind == "send" and type(operands[1]) is Request
            if not is_request and kind != "set_timer":
                return False
        return True

    def lines(self, *arguments: Any) -> str:
        """Returns the lines of code with which a `Call` has its effects. `steps.rs` calls it."""
        call = Call(*arguments)
        if self.roles[call.me].is_replayed:
            return diagnosis.listing(self, self.replayer.lines(call))
        with hiding_numbers():
            return diagnosis.effective_lines(self, call)

    def waiting_line(self, program: str, place: int) -> str:
        """Returns the line of code at which a frame waits. `steps.rs` calls it."""
        return diagnosis.waiting_line(self, program, place)

    def waiting_tasks(self, history: str) -> str:
        """Returns the lines at which the tasks of a replayed process wait. `steps.rs` calls it."""
        lines = []
        for place, variables in self.replayer.waiting_lines(history):
            lines.append(diagnosis.listing(self, [place]))
            shown = [f"{name} = {reprlib.repr(value)}" for name, value in variables.items()]
            if shown:
                lines.append(f"    {', '.join(shown)}")
        return "\n".join(lines)

    def uses(self, *arguments: Any) -> str:
        """Returns the lines in which a `Call` uses each attribute. `steps.rs` calls it."""
        call = Call(*arguments)
        if self.roles[call.me].is_replayed:
            return ""
        with hiding_numbers():
            return diagnosis.uses_of_attributes(self, call)

    def _operate(self, thawed: Any) -> _core.Frozen:
        """Applies an operation to the user's `sequential` specification, for linearizability.

        Returns the frozen pair of the object afterwards and the operation's result.
        """
        method, arguments, instance = thawed
        with self.subject.refusing_exceptions(method):
            if instance is None:
                instance = self.subject.cls.sequential()
            result = getattr(instance, method)(*arguments)
            frozen = self.codec.freeze((self.codec.freeze(instance, True), result))
        self.subject.inspection.check_shared(method)
        return frozen

    def _in_every_order(self, call: Call) -> tuple[Result, int, int, Footprint]:
        """Runs a handler in the orders of the sets and dicts that it iterates over.

        Returns the join of the results, and the unions of the reads, points and footprints.
        """
        if self.roles[call.me].is_replayed:
            replayed, covered = self.replayer.step(call)
            return replayed, READS_ME, covered, _UNTRACED[1]

        subject = self.subject
        traced = self.traced.get(self.classes[call.me])
        reads = points = variables_read = variables_set = 0
        always_set = -1
        table_use = TableUse()

        def run(thawed: Any) -> Result:
            nonlocal reads, points, variables_read, variables_set, always_set
            attributes, arguments = thawed
            step = Step(self, call.handler, call.me, call.choices, call.answers)
            result = self.run(call, self.process(attributes, step, traced), arguments)
            subject.inspection.check_shared(call.handler)

            reads |= step.reads
            points |= step.points
            variables_read |= step.variables_read
            variables_set |= step.variables_set
            always_set &= step.variables_set
            if step.table_use:
                table_use.ballots += step.table_use.ballots
                table_use.reads_whole_table |= step.table_use.reads_whole_table
            return result

        def join(first: Result, second: Result, is_exact: bool) -> Result:
            nonlocal reads
            if first[1] != second[1] and not subject.in_rounds:
                # The network may reorder messages, but a process handles those to itself in
                # order. So these must agree, and which ones they are depends on who it is.
                reads |= READS_ME
                in_first = self._sent_to(call.me, first[1])
                in_second = self._sent_to(call.me, second[1])
                if not all(map(_core.Frozen.join, in_first, in_second)):
                    raise Different
            return self.join(first, second, is_exact)

        frozen = self.codec.freeze((call.state, call.arguments))
        trials = Trials(subject.orders, run, frozen, join)
        result = trials.result(lambda: subject.head(call.handler))

        # If only some orders set an attribute, they agree only because of the value that it had.
        variables_read |= variables_set & ~always_set
        keys = self.codec.freeze(tuple(table_use.ballots)) if table_use.ballots else None
        footprint = variables_read, variables_set, keys, table_use.reads_whole_table
        return result, reads, points, footprint

    def _sent_to(self, process: int, effects: _core.Frozen) -> list[_core.Frozen]:
        """Returns the messages for one process among some effects, in the order of sending."""
        messages = []
        for effect in effects.parts():
            *head, last = effect.parts()
            if list(map(self.codec.thaw, head)) in (["broadcast"], ["send", process]):
                messages.append(last)
        return messages

    def run(self, call: Call, process: Any, arguments: Any, is_plain: bool = False) -> Result:
        """Calls a handler once. If that raises an exception, the state stays as it was.

        A process that `is_plain` lives through a whole run (`_execution/compiled/plain_run.py`). It
        is never copied, so it may hold one object twice.
        """
        subject = self.subject
        step = process._quorate
        freeze = self.codec.freeze

        # An `except` that hides a typing error makes a design do less, and so look safer. But a
        # broad `except` is a fair way to drop the malformed messages of a traitor.
        is_design = subject.has_own_problem and subject.faults != "byzantine"
        is_strict = subject.has_tasks or (is_design and not subject.is_graded)
        mistakes: Mistakes | None = {} if is_strict and not is_plain else None

        try:
            with hiding_numbers(), self._guard(step):
                _, step.points = subject.coverage.trace(
                    self.invoke, call, process, arguments, mistakes=mistakes
                )
        except (ProtocolError, Cancelled):
            raise
        except BaseException as error:
            if step.refusal:
                raise step.refusal from None
            return call.state, freeze(()), step.draws, self._describe(error)

        # The handler has returned, but it may have caught a refusal or a bug on the way.
        if step.refusal:
            raise step.refusal
        attributes = object.__getattribute__(process, "__dict__")
        if mistakes:
            for mistake, place in mistakes.items():
                if place and not is_pending(mistake, attributes):
                    raise diagnosis.hidden_mistake(mistake, place)

        try:
            state = freeze(Record(attributes), not is_plain)
        except (Unfreezable, _core.Aliased, _core.TooDeep) as error:
            of_task = unfreezable_variable(self.codec, subject.programs, attributes)
            raise of_task or diagnosis.unfreezable_state(self, call, attributes, error) from None

        self._check_state(call, step, attributes, state)
        return state, freeze(tuple(step.effects)), step.draws, None

    def _guard(self, step: Step) -> contextlib.AbstractContextManager[None]:
        subject: Any = self.subject
        if subject.guards_steps:
            return guarded(step, subject.module_state)
        return subject.watched_code()  # type: ignore[no-any-return]

    def _check_state(
        self, call: Call, step: Step, attributes: dict[str, Any], state: _core.Frozen
    ) -> None:
        """Refuses a change that the engines would lose, or that would leave nothing to search."""
        # The automaton of a `ThresholdRounds` changes its state only in `receive`.
        if call.handler == "send" and self.subject.only_counts:
            if call.state.join(state) != call.state:
                raise diagnosis.changed_by_send(self, call)

        if call.handler == "start" and self._last and not self.subject.in_rounds:
            self._check_first_round(attributes.get("round"))

        # `self.others` is a new list each time, so a change lasts only if an attribute keeps it.
        for others in step.lists_of_others:
            if any(others is attribute for attribute in attributes.values()):
                continue
            if others != [process for process in self.processes[: self.n] if process != call.me]:
                raise diagnosis.changed_others(self, call)

        # A write to the disk can set an attribute, but cannot remove one.
        for name in self.roles[call.me].first_values:
            if name not in attributes:
                place = self.subject.inspection.attributes.get(name, [None])[0]
                raise ProtocolError(f"self.{name} is durable, so it cannot be deleted.", place)

    def _check_first_round(self, round: Any) -> None:
        """Refuses a first `self.round` beyond the bound, since a proof would then be vacuous.

        A durable round is exempt, because `start` also runs after a restart.
        """
        is_first = "round" not in self.subject.durable_names
        if is_first and isinstance(round, int) and round > self.last:
            message = (
                f"self.round starts at {round}, so rounds={self.last} leaves no run to search."
            )
            raise ProtocolError(f"{message} Count from 0 or 1.", self.subject.head("start"))

    def _describe(self, error: BaseException) -> str:
        """Returns an exception in one line, which is the same in every run, and keeps its stack."""
        frames = self.subject.inspection.user_frames(error)
        summary = encodable("".join(traceback.format_exception_only(error)).strip())

        # Memory addresses differ from run to run, and a replay must give the same text.
        text = re.sub(r" at 0x[0-9a-fA-F]+", "", " ".join(summary.split()))[:200]
        if frames:
            text += f" (in {frames[-1].name}, line {frames[-1].lineno})"

        if text not in self.subject.tracebacks:
            stack = "".join(traceback.format_list(frames)).replace(os.getcwd() + os.sep, "")
            self.subject.tracebacks[text] = f"Traceback (most recent call last):\n{stack}{summary}"
        return text

    def _lies(self, call: Call) -> tuple[Any, ...]:
        """Returns a `Result` whose effects are the set of a traitor's messages, and the reads."""
        lies = functools.partial(self._list_lies, call)
        # The user's `lies()` may depend on the order of a set in what the traitors have received.
        if self.subject.has_own_lies:
            return self.subject.orders.call(lies, call.arguments, self.subject.head("lies"))
        return lies(self.codec.thaw(call.arguments))

    def _list_lies(self, call: Call, thawed: Any) -> tuple[Any, ...]:
        """Does the work of `_lies`, with the user's `lies()` or else from the type of messages."""
        to, traitors, received = thawed
        subject = self.subject
        step = Step(self, "lies", call.me, ())
        if subject.has_services:
            message = "Traitors cannot make or answer calls. Write the protocol with messages."
            raise ProtocolError(message, subject.head("start"))

        if subject.has_own_lies:
            messages = self._call_lies(step, call.round, to, received)
            step.reads = READS_ME
        else:
            with subject.refusing_exceptions("send" if subject.in_rounds else "on_message"):
                # `to` is `None` if all receivers have the same class.
                message_type = self._type_of_messages(self.classes[to or 0])
                messages = message_type.lies(traitors or (), received) if message_type else []
        subject.has_lied = True

        # In rounds `None` means silence, which the engines try anyway.
        if subject.in_rounds:
            messages = [message for message in messages if message is not None]
        frozen = {step.freeze("lie", message, subject.head("lies")) for message in messages}
        return call.state, self.codec.freeze(frozen), [], None, step.reads

    def _call_lies(self, step: Step, round: int, to: Any, received: Any) -> list[Any]:
        """Calls the user's `lies()`, with arguments by name, or else with `round` and `to`."""
        available = {"round": round, "to": to, "received": list(received or ())}
        with self.subject.refusing_exceptions("lies"):
            lies = self.subject.cls.lies
            names = list(inspect.signature(lies).parameters)[1:]
            if not set(names) <= available.keys():
                names = ["round", "to"]
            return list(lies(self.blank(step), *(available[name] for name in names)))

    def _type_of_messages(self, receiver: type) -> MessageType | None:
        """Returns the annotated type of the messages to a class, or `None` if it takes none."""
        handler = getattr(receiver, "send" if self.subject.in_rounds else "on_message", None)
        if handler and receiver not in self._message_types:
            self._message_types[receiver] = MessageType(handler, self, self.subject.is_graded)
        return self._message_types.get(receiver)

    def audit(self, is_violated: bool) -> None:
        """Tests two things that a verdict rests on, after the check. Raises `ProtocolError`."""
        # Handlers must be functions of their calls. If they keep state anywhere else, running
        # some steps again in another order is likely to give other results.
        for call, result in reversed(self._audited):
            if self._in_every_order(call)[0] != result:
                raise diagnosis.nondeterministic(self, call)

        # A traitor must be able to send all that a correct process sends, or a proof would miss
        # attacks. A counterexample stands even if the type of the lies is too narrow.
        for receiver, message_type in self._message_types.items():
            for message in map(self.codec.thaw, sorted(self._sent[receiver])):
                message_type.check_attributes(message)
                if not is_violated:
                    message_type.check_sent(message)

    def refuse_reuse(self, *arguments: Any) -> None:
        """Refuses a `Call` whose result differs from that of a step which has read the same.

        `steps.rs` calls it.
        """
        raise diagnosis.nondeterministic(self, Call(*arguments))

    def refuse_growth(self, name: str, what: str, count: int) -> None:
        """Raises `growth_error`. `steps.rs` calls it for an attribute that seems unbounded."""
        # A replay bounds each loop of a search, and a long random run may count as far as it likes.
        if not self.subject.has_replay:
            raise growth_error(self.subject, name, what, count)


def growth_error(subject: Declaration, name: str, what: str, count: int) -> ProtocolError:
    """Returns the error for an attribute that makes the number of states infinite.

    It has had `count` of `what`, which is "values" or "parts". A name in parentheses is one that
    the package keeps for handlers that wait (`_execution/compiled/tasks.py`).
    """
    if name == COUNTER:
        cause = "On links that duplicate messages, each call has a new number"
        return ProtocolError(f"{cause}, and there are {count:,} so far. Bound the calls.")
    if name == INCARNATION:
        cause = "A process that makes calls counts its restarts"
        return ProtocolError(f"{cause}, to recognise old replies. Limit them with max_restarts=.")
    if name.startswith("("):
        cause = f"The handlers that wait have {count:,} {what} so far."
        return ProtocolError(f"{cause} Bound their number and their variables, or the timeouts.")

    # A line outside `start` is more likely to be the one that makes the attribute grow.
    places: list[Place] = subject.inspection.attributes.get(name, [])
    later = [place for place in places if subject.function_at(place) != "start"]
    options = "rounds=" if name == "round" else "max_timeouts="
    message = f"self.{name} has {count:,} {what} so far. Bound it, or set {options}."
    return ProtocolError(message, next(iter(later + places), None))
