"""Grades one solution, in a process of its own: `ASSIGNMENT SOLUTION RESULTS`.

It writes one line of JSON for each test, so that finished tests count if the process is killed.
"""

from __future__ import annotations

import inspect
import json
import math
import sys
from collections.abc import Iterable, Iterator
from pathlib import Path
from typing import Any

from . import _engine
from ._assignment import Assignment, Test, read_assignment
from ._errors import Error, ProtocolError, UnfinishedError
from ._inspection import Inspection
from ._loading import load
from ._roles import Role, declared
from ._subject import Subject
from ._values import Value

_PASSING = {"check": "proved", "sweep": "no-violation", "run": "holds"}

_NO_COIN = """not randomised: no run depends on the result of self.choose or self.common_coin

Without a coin, some fair run never decides (Fischer, Lynch, Paterson 1985).
"""


class Failed(Exception):
    """A test has failed. The arguments are the report and the picture."""


def limit_resources(assignment: Assignment) -> None:
    if sys.platform != "win32":
        import resource

        seconds, size = math.ceil(assignment.seconds), assignment.megabytes * 1_000_000
        limits = [(resource.RLIMIT_CPU, seconds), (resource.RLIMIT_CORE, 0)]
        limits += [(resource.RLIMIT_FSIZE, 100_000_000)]
        limits += [(resource.RLIMIT_DATA, size)] if sys.platform == "linux" else []
        for kind, limit in limits:
            resource.setrlimit(kind, (limit, limit))


def _with_stuck_coins(cls: Any) -> type:
    """Returns a subclass that draws as often as the class, and always gets the first result."""

    def choose(self: Any, options: Iterable[Any]) -> Any:
        listed = sorted(options, key=repr) if isinstance(options, set | frozenset) else [*options]
        cls.choose(self, listed)
        return listed[0]

    def common_coin(self: Any, toss: int) -> Value:
        cls.common_coin(self, toss)
        return Value(0)

    members = {"choose": choose, "common_coin": common_coin, "__module__": cls.__module__}
    return type(cls.__name__, (cls,), members)


def _check_extends(cls: type, given: type) -> None:
    """Fails unless a solution defines the abstract methods of `given`, and leaves it the rest."""
    file = inspect.getfile(given)
    origin = f"{given.__name__} in {Path(file).name}"
    if not issubclass(cls, given):
        raise Failed(f"This assignment asks for a subclass of {origin}.", None)
    uses = Inspection(cls).attributes
    for name, member in vars(given).items():
        is_replaced = inspect.getattr_static(cls, name) is not member
        if name.startswith("_"):
            is_taken = is_replaced or any(place[0] != file for place in uses[name])
        else:
            is_taken = is_replaced and hasattr(member, "__get__")
        if getattr(member, "__isabstractmethod__", False):
            if not is_replaced:
                wanted = f"def {name}{inspect.signature(member)}"
                raise Failed(f"{cls.__name__} lacks a method. Write {wanted}.", None)
        elif is_taken and not name.startswith("__"):
            raise Failed(f"{name} belongs to {origin}. Take another name.", None)
    if declared(cls, Role).keys() - declared(given, Role).keys():
        raise Failed("A solution may not add processes with q.role.", None)


class Grader:
    def __init__(self, assignment: Assignment, file: str) -> None:
        self.assignment, self.file = assignment, file
        if given := assignment.properties:
            # The solution imports the very class that the assignment has loaded.
            sys.modules[Path(inspect.getfile(given)).stem] = sys.modules[given.__module__]
        try:
            self.cls = load(file, None, prefer_subclass=True)
        except ProtocolError as error:
            # An error with a context is Python's own, and no refusal.
            raise (Failed(str(error), None) if error.__context__ else error) from None
        if given:
            _check_extends(self.cls, given)
        subject = Subject(self.cls, file, {**assignment.overrides, "bound": "n > f"})
        if subject.in_rounds != assignment.in_rounds:
            base = "Rounds" if assignment.in_rounds else "Protocol"
            raise Failed(f"This assignment asks for a subclass of quorate.{base}.", None)
        if subject.has_own_lies:
            message = (
                "A solution may not choose its traitors' lies. Annotate the type of its messages."
            )
            raise Failed(str(ProtocolError(message, subject.head("lies"))), None)

    def ask(self, command: str, options: dict[str, Any], passing: list[str]) -> tuple[Subject, Any]:
        overrides, options = self.assignment.question(options)
        subject = Subject(self.cls, self.file, overrides)
        verdict = _engine.ask(command, subject, options, as_commands=True)
        report = verdict.json
        if report["verdict"] not in passing:
            wanted = "A violation was expected here.\n" if passing == ["violated"] else ""
            raise Failed(f"{wanted}{verdict}\n", verdict.svg)
        cut_off = report.get("sweep", {}).get("unsettled") if command == "sweep" else 0
        if cut_off and passing != ["violated"]:
            raise Failed(f"inconclusive: some runs did not end\n\n{verdict}\n", None)
        return subject, report

    def run_without_faults(self, test: Test, inputs: Any) -> tuple[Subject, Any]:
        is_commanded = self.assignment.overrides["problem"] == "generals"
        options = {
            key: it for key, it in test.options.items() if key in ("n", "f", "values", "set")
        }
        inputs = inputs[:1] if is_commanded and isinstance(inputs, list) else inputs
        # With a budget, an endless handler is named before the process is out of time.
        options |= {"inputs": inputs, "faults": "none", "budget": self.assignment.seconds / 2}
        return self.ask("run", {**options, "require": self.assignment.basics}, ["holds"])

    def check_basics(self) -> None:
        """Silence and a constant decision are safe, so they are ruled out first."""
        test = self.assignment.tests[0]
        for value in (0, 1):
            self.run_without_faults(test, [value] * test.options["n"])

    def check_limits(self, test: Test) -> None:
        n = test.options["n"]
        usual: list[Any] = [[0] * n, [1] * n, [process % 2 for process in range(n)]]
        usual = [None] if self.assignment.properties else usual
        for inputs in [test.options["inputs"]] if "inputs" in test.options else usual:
            subject, report = self.run_without_faults(test, inputs)
            rounds = subject.drivers[-1].rounds if subject.in_rounds else report["cost"]["rounds"]
            costs = [(rounds, test.max_rounds, "rounds")]
            costs += [(report["cost"]["messages"], test.max_messages, "messages")]
            for used, limit, what in costs:
                if limit is not None and used > limit:
                    text = f"too costly: {used} {what} without faults, and {limit} are allowed\n"
                    raise Failed(f"{text}\nreproduce: {report['reproduce']}\n", None)

    def check_coin(self, test: Test, sweep: dict[str, Any]) -> None:
        """Repeats a sweep with coins that are stuck. If they matter, some run is different."""
        overrides, options = self.assignment.question({**test.options, "no-minimise": True})
        subject = Subject(_with_stuck_coins(self.cls), self.file, overrides)
        try:
            stuck = _engine.ask("sweep", subject, options).json["sweep"]
        except ProtocolError:
            return  # A handler tosses until it gets another result.
        if all(stuck[key] == sweep[key] for key in ("events", "rounds", "messages", "ms")):
            raise Failed(_NO_COIN, None)

    def check(self, test: Test) -> None:
        if test.max_rounds is not None or test.max_messages is not None:
            self.check_limits(test)
        passing = (
            ["violated"] if test.expect == "violated" else [_PASSING[test.command], test.expect]
        )
        _, report = self.ask(test.command, test.options, [it for it in passing if it])
        if test.is_randomised:
            self.check_coin(test, report["sweep"])


def _result(error: Failed | Error) -> dict[str, Any]:
    if isinstance(error, Failed):
        return {"report": error.args[0], "svg": error.args[1]}
    if isinstance(error, UnfinishedError):
        return {"report": str(error)}
    return {"report": f"refused: {error}", "refused": True}


def results(assignment: Assignment, solution: str) -> Iterator[dict[str, Any]]:
    """Makes the tests in this process, and yields the result of each."""
    # A problem of one's own has no basics. Its first test takes their place.
    passed = 1 if assignment.properties else 0
    try:
        grader = Grader(assignment, solution)
        if assignment.properties:
            grader.check(assignment.tests[0])
        else:
            grader.check_basics()
    except (Failed, Error) as error:
        yield from [_result(error)] * len(assignment.tests)
        return
    yield from [{"passed": True}] * passed
    for test in assignment.tests[passed:]:
        try:
            grader.check(test)
            yield {"passed": True}
        except (Failed, Error) as error:
            yield _result(error)


def main() -> None:
    assignment_file, solution, results_file = sys.argv[1:]
    assignment = read_assignment(assignment_file)
    limit_resources(assignment)
    with open(results_file, "w", encoding="utf-8") as out:
        for result in results(assignment, solution):
            print(json.dumps(result), file=out, flush=True)
