"""Calls a handler once on a thawed process, and freezes what it has done."""

from __future__ import annotations

import contextlib
from typing import Any

from quorate import _core
from quorate._api.ballots import hiding_numbers
from quorate._api.remote_calls import Request
from quorate._api.step import Step
from quorate._design.coverage import Mistakes
from quorate._design.replayed_roles import may_be_replayed
from quorate._errors import Cancelled, ProtocolError, Unfreezable
from quorate._execution.compiled import diagnosis
from quorate._execution.compiled.dispatch import invoke
from quorate._execution.compiled.guard import guarded
from quorate._execution.compiled.tasks import REPEATED, is_pending, unfreezable_variable
from quorate._execution.handlers import Handlers
from quorate._execution.interface import Call, Result
from quorate._execution.refusals import hidden_mistake
from quorate._freezing.objects import Record, attributes_of


class Runner:
    """Runs the handlers of one setup."""

    def __init__(self, handlers: Handlers) -> None:
        self._handlers = handlers
        self._runtime = handlers.runtime
        self._design = handlers.design
        self._codec = handlers.codec
        inspection = self._design.inspection
        #: The inspection does not read the code of packages, which may use the clock or chance.
        self._is_guarded = inspection.uses_packages and may_be_replayed(self._design, inspection)

    def run(self, call: Call, process: Any, arguments: object, is_plain: bool = False) -> Result:
        """Calls a handler once. If that raises an exception, the state stays as it was.

        A process that `is_plain` lives through a whole run (`plain_run.py`). It is never copied, so
        it may hold one object twice.
        """
        design = self._design
        step = process._quorate
        freeze = self._codec.freeze
        assert step.me == call.me and not step.effects, "each run of a handler has a new step"

        # An `except` that hides a typing error makes a design do less, and so look safer. But a
        # broad `except` is a fair way to drop the malformed messages of a traitor.
        is_own = design.problem.is_own and design.model.faults != "byzantine"
        is_strict = design.has_tasks or (is_own and not design.is_graded)
        mistakes: Mistakes | None = {} if is_strict and not is_plain else None

        try:
            with hiding_numbers(), self._guard(step):
                _, step.points = design.coverage.trace(
                    invoke, self._handlers, call, process, arguments, mistakes=mistakes
                )
        except (ProtocolError, Cancelled):
            raise
        except BaseException as error:
            if step.refusal:
                raise step.refusal from None
            return Result(call.state, freeze(()), step.draws, self._runtime.describe(error))

        # The handler has returned, but it may have caught a refusal or a bug on the way.
        if step.refusal:
            raise step.refusal
        attributes = object.__getattribute__(process, "__dict__")
        if mistakes:
            for mistake, place in mistakes.items():
                if place and not is_pending(mistake, attributes):
                    raise hidden_mistake(mistake, place)

        try:
            state = freeze(Record(attributes), not is_plain)
        except (Unfreezable, _core.Aliased, _core.TooDeep) as error:
            of_task = unfreezable_variable(self._codec, design.programs, attributes)
            raise of_task or diagnosis.unfreezable_state(
                self._handlers, call, attributes, error
            ) from None

        self._check_state(call, step, attributes, state)
        return Result(state, freeze(tuple(step.effects)), step.draws)

    def _guard(self, step: Step) -> contextlib.AbstractContextManager[None]:
        if self._is_guarded:
            return guarded(step, self._runtime.module_state)
        return self._runtime.watched_code()

    def _check_state(
        self, call: Call, step: Step, attributes: dict[str, Any], state: _core.Frozen
    ) -> None:
        """Refuses a change that the engines would lose, or that would leave nothing to search."""
        # The automaton of a `ThresholdRounds` changes its state only in `receive`.
        if call.handler == "send" and self._design.only_counts:
            if call.state.join(state) != call.state:
                raise diagnosis.changed_by_send(self._handlers, call)

        if call.handler == "start" and self._handlers.setup.last and not self._design.in_rounds:
            self._check_first_round(attributes.get("round"))

        # `self.others` is a new list each time, so a change lasts only if an attribute keeps it.
        for others in step.lists_of_others:
            if any(others is attribute for attribute in attributes.values()):
                continue
            if others != [
                process
                for process in self._handlers.processes[: self._handlers.n]
                if process != call.me
            ]:
                raise diagnosis.changed_others(self._handlers, call)

        # A write to the disk can set an attribute, but cannot remove one.
        for name in self._handlers.roles[call.me].first_values:
            if name not in attributes:
                place = self._design.inspection.attributes.get(name, [None])[0]
                raise ProtocolError(f"self.{name} is durable, so it cannot be deleted.", place)

    def _check_first_round(self, round: object) -> None:
        """Refuses a first `self.round` beyond the bound, since a proof would then be vacuous.

        A durable round is exempt, because `start` also runs after a restart.
        """
        is_first = "round" not in self._design.durable_names
        last = self._handlers.last
        if is_first and isinstance(round, int) and round > last:
            message = f"self.round starts at {round}, so rounds={last} leaves no run to search."
            raise ProtocolError(f"{message} Count from 0 or 1.", self._design.head("start"))

    def only_repeats_calls(self, call: Call, result: Result) -> bool:
        """Returns true for a timeout after which the same remote calls are made in the same state.

        Both attempts then get one number, so that a loop of retries has finitely many states on
        links that duplicate. That adds no run: under asynchrony, accepting a reply to the first
        attempt is the same as not having timed out.
        """
        if call.handler != "on_timer" or not self._handlers.merges_retries:
            return False

        # The retry itself marks its calls as repeated, so that attribute is not compared.
        state, effects, _, _ = result
        before = {**attributes_of(self._codec, call.state), REPEATED: None}
        after = {**attributes_of(self._codec, state), REPEATED: None}
        if before != after:
            return False

        for kind, *operands in self._codec.thaw(effects):
            is_request = kind == "send" and type(operands[1]) is Request
            if not is_request and kind != "set_timer":
                return False
        return True
