"""Answers the calls of the engines for one setup, and hands each step to the executor of its role.

`steps.rs` calls the methods of `Driver`, each with the fields of a `Call`.
"""

from __future__ import annotations

import reprlib
from collections.abc import Sequence
from typing import Any, NoReturn

from quorate import _core
from quorate._api.instants import Suspended
from quorate._api.step import READS_ME, Answer, Draw
from quorate._design.coverage import as_bytes
from quorate._errors import NeedsNumbers, NeedsReplay
from quorate._execution.executors import Executors
from quorate._execution.handlers import Handlers
from quorate._execution.interface import Call, Executor, Footprint, Repetition, Report, Result
from quorate._execution.listings import listing, numbered_line
from quorate._execution.refusals import growth_error, nondeterministic
from quorate._execution.sequential import compare, operate
from quorate._execution.traitors import Traitors
from quorate._retry import Retry

#: Of the calls that an earlier step serves by what it has read, one in so many is made all the
#: same, and must have the same result. The tests set this to 1.
REUSE_AUDIT_INTERVAL = 1000


#: A `Report` as `steps.rs` takes it: the fields of its result, its reads, points and footprint.
Returned = tuple[_core.Frozen, _core.Frozen, list[Draw], str | None, int, bytes, Footprint]


class Driver:
    """The steps of a class in one setup."""

    def __init__(self, executors: Executors, handlers: Handlers) -> None:
        self.handlers = handlers
        self._runtime = handlers.runtime
        self._design = handlers.design
        self._all_executors = executors
        #: The executor of each process.
        self.executors = executors.of_processes(handlers)
        self._traitors = Traitors(handlers)

        #: `entry.rs` reads these two.
        self.rounds = handlers.rounds
        self.reuse_audit_interval = REUSE_AUDIT_INTERVAL

    def step(
        self,
        handler: str,
        me: int,
        round: int,
        state: _core.Frozen,
        arguments: _core.Frozen,
        choices: Sequence[int],
        answers: Sequence[Answer] = (),
    ) -> Returned:
        """Takes a step. The engines cache lies and sequential operations as steps too."""
        call = Call(handler, me, round, state, arguments, choices, answers)
        if handler == "lies":
            report = self._traitors.lies(call)
        elif handler == "compare":
            report = Report(Result(state, compare(self._runtime, arguments), []), 0, 0)
        elif handler == "operation":
            report = Report(Result(state, operate(self._runtime, arguments), []), 0, 0)
        else:
            report = self._step_of_process(call)

        result, reads, points, footprint = report
        return *result, reads, as_bytes(points), footprint

    def _step_of_process(self, call: Call) -> Report:
        try:
            report = self.executors[call.me].step(call)
        except NeedsReplay as error:
            raise self.retry_for(error, call) from error.__cause__
        except Suspended as suspended:
            nothing = self._runtime.codec.freeze(())
            return Report(Result(call.state, nothing, suspended.args[0]), READS_ME, 0)

        for (_, _, drawn), prescribed in zip(report.result.draws, call.choices, strict=False):
            assert drawn == prescribed, "the engines would cache this step under other choices"

        # A boot that only sets first values, and an action that does nothing, must not make an
        # attribute or that action look exercised.
        coverage = self._design.coverage
        if call.handler == "start" and not coverage.recovers:
            return report._replace(points=report.points & ~coverage.mentions)
        if call.handler == "action":
            if report.result.state == call.state and not report.result.effects.parts():
                idle = coverage.mentions | coverage.actions
                return report._replace(points=report.points & ~idle)
        return report

    def retry_for(self, error: NeedsReplay, call: Call) -> Retry | NeedsReplay:
        """Returns the `Retry` that avoids the error of a step, or else that error."""
        error.role = error.role or self.handlers.roles[call.me].name
        return self._runtime.retry_for(error)

    def audit(self, is_violated: bool) -> None:
        """Tests what a verdict rests on, after the check. Raises `ProtocolError`."""
        for executor in dict.fromkeys(self.executors):
            executor.audit()
        self._traitors.audit(is_violated)

    def lines(self, *fields: Any) -> str:
        """Returns the numbered lines of code with which a step has its effects."""
        call = Call(*fields)
        return listing(self._design, self.executors[call.me].lines(call))

    def uses(self, *fields: Any) -> str:
        """Returns a line for each use of an attribute in a step, as `Figure::USES` has it."""
        call = Call(*fields)
        uses = self.executors[call.me].uses(call)
        lines = [(name, kind, numbered_line(self._design, place)) for name, kind, place in uses]
        return "\n".join(map("\t".join, lines))

    def waiting_line(self, name: str, place: int) -> str:
        """Returns the numbered line of an `await`, by the name of its program and its place."""
        program = self._design.programs.by_name.get(name)
        if program is None or place not in program.places:
            return name
        file = program.function.__code__.co_filename
        return numbered_line(self._design, (file, program.places[place].line))

    def waiting_tasks(self, history: str) -> str:
        """Returns the lines at which tasks wait after a history, with their variables."""
        lines = []
        for place, variables in self._all_executors.waiting_lines(history):
            lines.append(numbered_line(self._design, place))
            shown = [f"{name} = {reprlib.repr(value)}" for name, value in variables.items()]
            if shown:
                lines.append(f"    {', '.join(shown)}")
        return "\n".join(lines)

    def refuse_reuse(self, *fields: Any) -> NoReturn:
        """Refuses a step whose result differs from that of one which has read the same."""
        raise nondeterministic(self._design, Call(*fields))

    def refuse_growth(self, name: str, what: str, count: int) -> None:
        """Refuses an attribute that seems unbounded, unless the executors bound the search."""
        if not self._all_executors.bound_every_loop:
            raise growth_error(self._design, name, what, count)


class ShownRun:
    """Repeats a run before it is shown, so that no counterexample is an artefact."""

    def __init__(self) -> None:
        self._repetitions: dict[Executor, Repetition] = {}
        #: The traceback of the first handler in it that has raised an exception.
        self.traceback: str | None = None

    def repeat(self, driver: Driver, fields: tuple[Any, ...], result: tuple[Any, ...]) -> None:
        """Takes the next step, and raises an error if its result differs. `steps.rs` calls it."""
        call = Call(*fields)
        expected = Result(*result)
        executor = driver.executors[call.me]
        if executor not in self._repetitions:
            self._repetitions[executor] = executor.repetition()
        try:
            self._repetitions[executor].repeat(call, expected)
        except NeedsNumbers as error:
            raise driver.retry_for(error, call) from None

        if expected.exception and self.traceback is None:
            self.traceback = driver.handlers.runtime.tracebacks[expected.exception]

    def close(self) -> None:
        """Ends the handlers that still wait. `class.rs` calls it."""
        for repetition in self._repetitions.values():
            repetition.close()
