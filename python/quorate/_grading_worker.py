"""Grades one solution, in a process of its own: `ASSIGNMENT SOLUTION RESULTS`.

It writes one line of JSON for each test, so that finished tests count if the process is killed.
"""

from __future__ import annotations

import json
import math
import sys
from typing import Any

from . import _engine
from ._assignment import Assignment, Test, read_assignment
from ._errors import Error, ProtocolError
from ._loading import load
from ._subject import Subject

_PASSING = {"check": "proved", "sweep": "no-violation", "run": "holds"}


class Failed(Exception):
    """A test has failed. The arguments are the report and the picture."""


def _limit_resources(assignment: Assignment) -> None:
    if sys.platform != "win32":
        import resource

        seconds, size = math.ceil(assignment.seconds), assignment.megabytes * 1_000_000
        limits = [(resource.RLIMIT_CPU, seconds), (resource.RLIMIT_CORE, 0)]
        limits += [(resource.RLIMIT_FSIZE, 100_000_000)]
        limits += [(resource.RLIMIT_DATA, size)] if sys.platform == "linux" else []
        for kind, limit in limits:
            resource.setrlimit(kind, (limit, limit))


class Grader:
    def __init__(self, assignment: Assignment, file: str) -> None:
        self.assignment, self.file = assignment, file
        self.cls = load(file, None, prefer_subclass=True)
        subject = Subject(self.cls, file, {**assignment.overrides, "bound": "n > f"})
        if subject.in_rounds != assignment.in_rounds:
            base = "Rounds" if assignment.in_rounds else "Protocol"
            raise ProtocolError(f"This assignment asks for a subclass of quorate.{base}.")
        if subject.has_own_lies:
            message = (
                "A solution may not choose its traitors' lies. Annotate the type of its messages."
            )
            raise ProtocolError(message, subject.head("lies"))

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
        usual = [[0] * n, [1] * n, [process % 2 for process in range(n)]]
        for inputs in [test.options["inputs"]] if "inputs" in test.options else usual:
            subject, report = self.run_without_faults(test, inputs)
            rounds = subject.drivers[-1].rounds if subject.in_rounds else report["cost"]["rounds"]
            costs = [(rounds, test.max_rounds, "rounds")]
            costs += [(report["cost"]["messages"], test.max_messages, "messages")]
            for used, limit, what in costs:
                if limit is not None and used > limit:
                    text = f"too costly: {used} {what} without faults, and {limit} are allowed\n"
                    raise Failed(f"{text}\nreproduce: {report['reproduce']}\n", None)

    def check(self, test: Test) -> None:
        if test.max_rounds is not None or test.max_messages is not None:
            self.check_limits(test)
        passing = (
            ["violated"] if test.expect == "violated" else [_PASSING[test.command], test.expect]
        )
        if test.expect == "no-violation" and "budget" in test.options:
            passing.append("inconclusive")
        self.ask(test.command, test.options, [outcome for outcome in passing if outcome])


def main() -> None:
    assignment_file, solution, results = sys.argv[1:]
    assignment = read_assignment(assignment_file)
    _limit_resources(assignment)
    with open(results, "w", encoding="utf-8") as out:

        def write(**result: Any) -> None:
            print(json.dumps(result), file=out, flush=True)

        try:
            grader = Grader(assignment, solution)
            grader.check_basics()
        except (Failed, Error) as error:
            text, svg = error.args if isinstance(error, Failed) else (str(error), None)
            return write(fatal=text, svg=svg)
        for test in assignment.tests:
            try:
                grader.check(test)
                write(passed=True)
            except Failed as failure:
                write(passed=False, report=failure.args[0], svg=failure.args[1])
            except Error as error:
                write(passed=False, report=str(error))
