"""Takes the steps of a process whose state is plain data.

A step *thaws* the state into a new Python object, calls one handler on it, and freezes the object
again. A frozen set or dict has no order, so a handler that iterates over one is run in several
orders. Their results must have a *join*: one result that stands for all of them (`joins.py`).
"""

from __future__ import annotations

from typing import Any

from quorate import _core
from quorate._analysis.tables import TableUse
from quorate._api.ballots import hiding_numbers
from quorate._api.step import READS_ME, Step
from quorate._execution.compiled import diagnosis
from quorate._execution.compiled.joins import Joins
from quorate._execution.compiled.plain_run import PlainRun
from quorate._execution.compiled.runner import Runner
from quorate._execution.footprints import with_footprints
from quorate._execution.handlers import Handlers
from quorate._execution.interface import (
    AttributeUse,
    Call,
    Executor,
    Footprint,
    Repetition,
    Report,
    Result,
)
from quorate._execution.refusals import nondeterministic
from quorate._freezing.orders import Different, Trials
from quorate._source.places import Place

#: The number of steps that are kept, to be run once more after the check.
AUDITED_MAX = 200

#: Once that many are kept, one step in so many replaces an older one.
AUDIT_INTERVAL = 64


class CompiledExecutor(Executor):
    """The steps of all processes that are not replayed, in one setup."""

    def __init__(self, handlers: Handlers) -> None:
        self._handlers = handlers
        self._runtime = handlers.runtime
        self._design = handlers.design
        self._codec = handlers.codec
        self._runner = Runner(handlers)
        self._joins = Joins(handlers.runtime)

        #: For each class, a subclass that notes which attributes a step uses, if that can be done.
        self._traced: dict[type, type] = {}
        for cls in self._design.classes if self._design.variables else ():
            self._traced[cls] = with_footprints(cls, self._design.variables, self._design.tables)

        #: A sample of the steps so far, and the number of all.
        self._audited: list[tuple[Call, Result]] = []
        self._steps = 0

    def step(self, call: Call) -> Report:
        # Only a trial shows whether a timeout is a mere retry.
        if call.handler == "on_timer" and self._handlers.merges_retries:
            retry = call._replace(is_retry=True)
            if self._runner.only_repeats_calls(call, self._in_every_order(retry).result):
                call = retry
        report = self._in_every_order(call)

        self._steps += 1
        if len(self._audited) < AUDITED_MAX:
            self._audited.append((call, report.result))
        elif self._steps % AUDIT_INTERVAL == 0:
            self._audited[self._steps // AUDIT_INTERVAL % AUDITED_MAX] = (call, report.result)
        return report

    def audit(self) -> None:
        for call, result in reversed(self._audited):
            if self._in_every_order(call).result != result:
                raise nondeterministic(self._design, call)

    def repetition(self) -> Repetition:
        return PlainRun(self._handlers)

    def lines(self, call: Call) -> list[Place] | None:
        with hiding_numbers():
            return diagnosis.effective_lines(self._handlers, call)

    def uses(self, call: Call) -> list[AttributeUse]:
        with hiding_numbers():
            return diagnosis.uses_of_attributes(self._handlers, call)

    def _in_every_order(self, call: Call) -> Report:
        """Runs a handler in the orders of the sets and dicts that it iterates over.

        Returns the join of the results, and the unions of the reads, points and footprints.
        """
        design = self._design
        traced = self._traced.get(self._handlers.classes[call.me])
        reads = points = variables_read = variables_set = 0
        always_set = -1
        table_use = TableUse()

        def run(thawed: Any) -> Result:
            nonlocal reads, points, variables_read, variables_set, always_set
            attributes, arguments = thawed
            step = Step(self._handlers, call.handler, call.me, call.choices, call.answers)
            result = self._runner.run(
                call, self._handlers.process(attributes, step, traced), arguments
            )
            design.inspection.check_shared(call.handler)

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
            if first.effects != second.effects and not design.in_rounds:
                # The network may reorder messages, but a process handles those to itself in
                # order. So these must agree, and which ones they are depends on who it is.
                reads |= READS_ME
                in_first = self._sent_to(call.me, first.effects)
                in_second = self._sent_to(call.me, second.effects)
                if not all(map(_core.Frozen.join, in_first, in_second)):
                    raise Different
            return self._joins.join(first, second, is_exact)

        frozen = self._codec.freeze((call.state, call.arguments))
        trials = Trials(self._runtime.orders, run, frozen, join)
        result = trials.result(lambda: design.head(call.handler))

        # If only some orders set an attribute, they agree only because of the value that it had.
        variables_read |= variables_set & ~always_set
        keys = self._codec.freeze(tuple(table_use.ballots)) if table_use.ballots else None
        footprint = Footprint(variables_read, variables_set, keys, table_use.reads_whole_table)
        assert result.exception is None or result.state == call.state, "a failed step is undone"
        return Report(result, reads, points, footprint)

    def _sent_to(self, process: int, effects: _core.Frozen) -> list[_core.Frozen]:
        """Returns the messages for one process among some effects, in the order of sending."""
        messages = []
        for effect in effects.parts():
            *head, last = effect.parts()
            if list(map(self._codec.thaw, head)) in (["broadcast"], ["send", process]):
                messages.append(last)
        return messages
