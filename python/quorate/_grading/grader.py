"""Makes the tests of an assignment on one student's solution, in the calling process.

A test is *failed* if the solution is wrong, and *refused* if Quorate cannot check the solution as
it is written. The *basics* are runs without faults that every solution must pass before it gets
any points. An assignment with *properties* states its problem by a class of the teacher, from
which the solution inherits.
"""

from __future__ import annotations

import abc
import inspect
import itertools
import sys
import types
from collections.abc import Iterable, Iterator
from pathlib import Path
from typing import Any

from quorate._analysis.inspection import Inspection
from quorate._api.classes import Protocol, Rounds
from quorate._api.roles import Role, declared
from quorate._api.subclasses import hidden_subclass
from quorate._api.values import Value
from quorate._check import supervision
from quorate._check.loading import load
from quorate._check.subject import Subject
from quorate._check.verdict import Verdict
from quorate._errors import Error, ProtocolError, UnfinishedError, exit_code_and_text, public_error
from quorate._grading.assignment import Assignment, Test
from quorate._grading.cpu_watchdog import CpuWatchdog
from quorate._source.bytecode import instructions

#: The best verdict that each command can give.
_PASSING = {"check": "proved", "sweep": "no-violation", "run": "holds"}

#: The classes from which a teacher's class may inherit, and which the teacher has not written.
_BASES = {*Protocol.__mro__, Rounds, abc.ABC}

#: The most CPU time of one call of a handler, in seconds.
_CALL_SECONDS_MAX = 10

_TOO_BUSY = """not graded: a check has met a limit on real time, which depends on the load

Grade this solution again on a machine that is less busy, or with fewer jobs.
"""

_NO_COIN = """not randomised: no run depends on the result of self.choose or self.common_coin

Without a coin, some fair run never decides (Fischer, Lynch, Paterson 1985).
"""


class Failed(Exception):
    """A test has failed. The arguments are the report and the picture."""


class TooBusy(Error):
    """A test has no result, because the machine was too slow."""


def _with_stuck_coins(cls: type) -> type:
    """Returns a subclass that draws as often as the class, and always gets the first result."""
    if not issubclass(cls, Protocol):
        return cls

    def choose(self: Any, options: Iterable[Any]) -> Any:
        listed = sorted(options, key=repr) if isinstance(options, set | frozenset) else [*options]
        Protocol.choose(self, listed)
        return listed[0]

    def common_coin(self: Any, toss: int) -> Value:
        Protocol.common_coin(self, toss)
        return Value(0)

    # The coins come after the solution's methods, whose own `choose` may be no coin at all.
    members = {"choose": choose, "common_coin": common_coin, "__module__": cls.__module__}
    coins = type("StuckCoins", (Protocol,), members)
    return hidden_subclass(cls, {"__module__": cls.__module__}, coins)


def _names_used(inspection: Inspection, teachers_files: set[str]) -> set[str]:
    """Returns the attributes that a solution's own code names, also as text, as for `setattr`."""
    names = set()
    for function in inspection.functions:
        for instruction, (file, _) in instructions(function.__code__):
            is_name = instruction.opname.endswith(("_ATTR", "_METHOD", "_CONST"))
            if is_name and isinstance(instruction.argval, str) and file not in teachers_files:
                names.add(instruction.argval)
    return names


def _names_relied_on(functions: list[types.FunctionType]) -> set[str]:
    """Returns the public attributes that the teacher's functions may read from a process."""
    names = set()
    for function in functions:
        for (receiver, _), (instruction, _) in itertools.pairwise(instructions(function.__code__)):
            # In `self.account.apply` and `json.loads`, the last name is not one of a process.
            is_of_other = receiver.opname in ("LOAD_ATTR", "LOAD_GLOBAL")
            if instruction.opname in ("LOAD_ATTR", "LOAD_METHOD") and not is_of_other:
                names.add(instruction.argval)
    return {name for name in names if not name.startswith("_")}


def _check_extends(cls: type, given: type) -> None:
    """Fails unless a solution defines the abstract methods of `given`, and leaves it the rest.

    The teacher's class records what happens and judges it. A solution that replaced those methods
    or the ones that they call, or touched their private attributes, could pass without solving the
    problem.
    """
    origin = f"{given.__name__} in {Path(inspect.getfile(given)).name}"
    if not issubclass(cls, given):
        raise Failed(f"This assignment asks for a subclass of {origin}.", None)

    def is_replaced(name: str) -> bool:
        return inspect.getattr_static(cls, name) is not inspect.getattr_static(given, name)

    # Of Quorate's own methods, a solution may replace those on which the teacher does not rely.
    of_teacher = Inspection([given])
    functions = of_teacher.functions
    relied_on = {*_names_relied_on(functions), "__getattribute__", "__setattr__"} - {"start"}
    for name in sorted(relied_on):
        member = inspect.getattr_static(Rounds if issubclass(given, Rounds) else Protocol, name, 0)
        if hasattr(member, "__get__") and is_replaced(name) and not _is_abstract(given, name):
            raise Failed(f"{origin} relies on {name}. Use another name.", None)

    teachers_classes = [base for base in given.__mro__ if base not in _BASES]
    teachers_files = {function.__code__.co_filename for function in functions}
    inspection = Inspection([cls])
    used = _names_used(inspection, teachers_files | set(map(inspect.getfile, teachers_classes)))
    for name in dict.fromkeys(name for base in teachers_classes for name in vars(base)):
        member = inspect.getattr_static(given, name)
        if _is_abstract(given, name):
            if not is_replaced(name):
                wanted = f"def {name}{inspect.signature(member) if callable(member) else '(self)'}"
                raise Failed(f"{cls.__name__} lacks a method. Write {wanted}.", None)
            continue

        if name.startswith("__") or name == "_abc_impl":
            continue
        if name.startswith("_"):
            is_taken = is_replaced(name) or name in used
        elif name.isupper():
            is_taken = is_replaced(name) or name in inspection.assigned - of_teacher.assigned
        else:
            # Other public data is a declaration or a first value, and may be replaced.
            is_taken = is_replaced(name) and hasattr(member, "__get__")
        if is_taken:
            raise Failed(f"{name} belongs to {origin}. Use another name.", None)

    if declared(cls, Role).keys() - declared(given, Role).keys():
        raise Failed("A solution may not add processes with q.role.", None)


def _is_abstract(cls: type, name: str) -> bool:
    return getattr(inspect.getattr_static(cls, name), "__isabstractmethod__", False)


class ClosedModuleError(ModuleNotFoundError):
    """A module is installed, but in a folder that a confined solution cannot read."""


def _is_due_to_confinement(error: BaseException) -> bool:
    """Returns true for an error that a correct solution may meet only while it is graded."""
    is_about_limit = isinstance(error, ValueError) and "not allowed to raise" in str(error)
    return is_about_limit or isinstance(error, PermissionError | ClosedModuleError)


class Grader:
    """A loaded solution. The constructor and each method raise `Failed` if it is wrong."""

    def __init__(self, assignment: Assignment, file: str) -> None:
        self.assignment = assignment
        self.file = file

        given = assignment.properties
        if given:
            # The solution imports the very class that the assignment has loaded.
            sys.modules[Path(inspect.getfile(given)).stem] = sys.modules[given.__module__]
        try:
            self.cls = load(file, None, prefer_subclass=True)
        except ProtocolError as error:
            # An error with a context is Python's own, such as a `SyntaxError`, and no refusal.
            if error.__context__ and not _is_due_to_confinement(error.__context__):
                raise Failed(str(error), None) from None
            raise
        if given:
            _check_extends(self.cls, given)

        subject = Subject(self.cls, file, {**assignment.overrides, "bound": "n > f"})
        if subject.design.in_rounds != assignment.in_rounds:
            base = "Rounds" if assignment.in_rounds else "Protocol"
            raise Failed(f"This assignment asks for a subclass of quorate.{base}.", None)
        if subject.design.has_own_lies:
            message = "A solution may not choose its traitors' lies."
            advice = "Annotate the type of its messages."
            raise Failed(
                str(ProtocolError(f"{message} {advice}", subject.design.head("lies"))), None
            )

    def _verdict(self, command: str, subject: Subject, options: dict[str, Any]) -> Verdict:
        """Runs a command, and returns a verdict that does not depend on the load of the machine."""
        # Half of the time is left, so that an endless handler is named before the process is ended.
        watchdog = CpuWatchdog(min(_CALL_SECONDS_MAX, self.assignment.seconds / 2))
        subject.watchdog = watchdog

        # No budget is given, but the engines end a search that takes very long even so.
        try:
            verdict = supervision.ask(command, subject, options, as_commands=True)
        except UnfinishedError:
            if subject.has_run_out_of_time and not watchdog.has_ended_a_call:
                raise TooBusy(_TOO_BUSY) from None
            raise
        if subject.has_run_out_of_time and verdict.outcome != "violated":
            raise TooBusy(_TOO_BUSY)
        return verdict

    def ask(self, command: str, options: dict[str, Any], passing: list[str]) -> tuple[Subject, Any]:
        """Runs a command, whose verdict must be in `passing`. Returns its subject and its JSON."""
        overrides, options = self.assignment.question(options)
        subject = Subject(self.cls, self.file, overrides, is_check=command == "check")
        verdict = self._verdict(command, subject, options)

        expects_violation = passing == ["violated"]
        if _outcome_of_exercised(verdict, subject) not in passing:
            wanted = "A violation was expected here.\n" if expects_violation else ""
            raise Failed(f"{wanted}{verdict}\n", verdict.svg)

        # A run that is cut off violates nothing, so a solution that never ends would pass a sweep.
        if command == "sweep" and not expects_violation:
            if verdict.json.get("sweep", {}).get("unsettled"):
                raise Failed(f"inconclusive: some runs did not end\n\n{verdict}\n", None)
        return subject, verdict.json

    def run_without_faults(self, test: Test, inputs: object) -> tuple[Subject, Any]:
        """Makes one run in the size of a test, which must meet the requirements of the basics."""
        kept = ("n", "f", "values", "set")
        options = {key: value for key, value in test.options.items() if key in kept}

        # Among generals, only the commander has an input.
        if self.assignment.overrides["problem"] == "generals" and isinstance(inputs, list):
            inputs = inputs[:1]
        options["inputs"] = inputs
        options["faults"] = "none"
        options["require"] = self.assignment.basics
        return self.ask("run", options, ["holds"])

    def check_basics(self) -> None:
        """Rules out silence and a constant decision, which would pass every test of safety."""
        test = self.assignment.tests[0]
        for value in (0, 1):
            self.run_without_faults(test, [value] * test.options["n"])

    def check_limits(self, test: Test) -> None:
        """Fails if a run without faults takes more rounds or messages than a test allows."""
        n = test.options["n"]
        tried: list[Any]
        if "inputs" in test.options:
            tried = [test.options["inputs"]]
        elif self.assignment.properties:
            tried = [None]
        else:
            tried = [[0] * n, [1] * n, [process % 2 for process in range(n)]]

        for inputs in tried:
            subject, report = self.run_without_faults(test, inputs)
            # In rounds, all that the class asks for count, even if it decides earlier.
            rounds = (
                subject.attempt.drivers[-1].rounds
                if subject.design.in_rounds
                else report["cost"]["rounds"]
            )
            costs = [
                (rounds, test.max_rounds, "rounds"),
                (report["cost"]["messages"], test.max_messages, "messages"),
            ]
            for used, limit, what in costs:
                if limit is not None and used > limit:
                    text = f"too costly: {used} {what} without faults, and {limit} are allowed\n"
                    raise Failed(f"{text}\nreproduce: {report['reproduce']}\n", None)

    def check_coin(self, test: Test, sweep: dict[str, Any]) -> None:
        """Repeats a sweep with coins that are stuck. If they matter, some run is different."""
        overrides, options = self.assignment.question({**test.options, "no-minimise": True})
        subject = Subject(_with_stuck_coins(self.cls), self.file, overrides, is_check=False)
        try:
            stuck = self._verdict("sweep", subject, options).json["sweep"]
        except ProtocolError:
            return  # A handler tosses until it gets another result.
        if all(stuck[key] == sweep[key] for key in ("events", "rounds", "messages", "ms")):
            raise Failed(_NO_COIN, None)

    def check(self, test: Test) -> None:
        """Makes one test of the assignment."""
        if test.max_rounds is not None or test.max_messages is not None:
            self.check_limits(test)

        if test.expect == "violated":
            passing = ["violated"]
        elif test.expect:
            passing = [_PASSING[test.command], test.expect]
        else:
            passing = [_PASSING[test.command]]
        _, report = self.ask(test.command, test.options, passing)

        if test.is_randomised:
            self.check_coin(test, report["sweep"])


def _outcome_of_exercised(verdict: Verdict, subject: Subject) -> str:
    """Returns the outcome without those standard requirements that no run has exercised.

    An assignment names its requirements once for all tests, and the inputs of one test may leave
    one of them nothing to judge.
    """
    outcomes = {line["name"]: line["verdict"] for line in verdict.json["requirements"]}
    untested = {name for name, outcome in outcomes.items() if outcome == "not-tested"}
    tested = outcomes.keys() - untested - {"no-exception"}
    of_class = {
        predicate.name for predicate in subject.design.predicates if predicate.kind != "lemma"
    }
    if verdict.outcome != "not-tested" or not tested or not untested or untested & of_class:
        return verdict.outcome
    return "no-violation" if "no-violation" in outcomes.values() else "proved"


def _result(error: Exception) -> dict[str, Any]:
    """Returns the result of a test that is not passed. An endless handler counts as failed."""
    if isinstance(error, Failed):
        return {"report": error.args[0], "svg": error.args[1]}
    if isinstance(error, TooBusy):
        return {"report": str(error), "refused": True}
    if isinstance(error, UnfinishedError):
        return {"report": str(error)}
    if isinstance(error, MemoryError):
        return {"report": "out of memory: the solution has used its megabytes"}

    # An exception of the solution becomes a verdict, so any other is not held against it.
    _, text = exit_code_and_text(public_error(error) or error)
    return {"report": f"refused: {text}", "refused": True}


def results(assignment: Assignment, solution: str) -> Iterator[dict[str, Any]]:
    """Makes the tests in this process, and yields the result of each."""
    try:
        grader = Grader(assignment, solution)
        # A problem that the teacher's class states has no basics. Its first test takes their place.
        if assignment.properties:
            grader.check(assignment.tests[0])
        else:
            grader.check_basics()
    except Exception as error:
        for _ in assignment.tests:
            yield _result(error)
        return

    remaining = assignment.tests
    if assignment.properties:
        yield {"passed": True}
        remaining = remaining[1:]

    for test in remaining:
        try:
            grader.check(test)
            yield {"passed": True}
        except Exception as error:
            yield _result(error)
