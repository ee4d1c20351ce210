"""Reads an assignment: a TOML file with a problem, a model, and tests with points.

The *model* is the kind of faults, the timing and the links. It *overrides* whatever a student's
class declares, so that a solution cannot choose an easier task. The problem is a named one, such
as consensus, or is stated by the predicates of a teacher's class, the *properties*. Each *test* is
one `check`, `sweep` or `run` with its options. Every mistake in the file raises `FileError`.
"""

from __future__ import annotations

import dataclasses
import difflib
import inspect
import json
import os
import sys
from collections.abc import Iterable
from pathlib import Path
from typing import Any

from quorate import _core
from quorate._api.classes import Rounds
from quorate._api.problems import PROBLEMS, default_promises
from quorate._check.loading import load
from quorate._check.subject import Subject
from quorate._errors import Error, FileError
from quorate._printable import printable_line

_StrPath = str | os.PathLike[str]

#: The keys of an assignment, with their defaults.
_KEYS: dict[str, Any] = {
    "title": "",
    "problem": "consensus",
    "properties": "",
    "model": "",
    "faults": "crash",
    "timing": "asynchronous",
    "links": "reliable",
    "fifo": False,
    "require": [],
    "seconds": 60,
    "megabytes": 2000,
    "test": [],
}

#: The least limit on memory. Python and the extension need that much before any test.
MEGABYTES_MIN = 300

#: What a run without faults must satisfy, if all processes are given the same value.
_BASICS = {
    "consensus": "validity-all,termination",
    "generals": "ic2,termination",
    "interactive-consistency": "vector-integrity,termination",
    "atomic-commitment": "commit-validity,abort-validity,termination",
    "coordinated-attack": "validity-retreat,validity-attack,termination",
    "lattice-agreement": "validity-proposed,termination",
    "multicast": "validity,integrity,agreement",
    "replicated-log": "integrity,termination",
    "failure-detection": "strong-accuracy",
    "leader-election": "eventual-leadership",
}


#: The keys whose value is one of a few words.
_CHOICES = {
    "model": ["rounds", "messages"],
    "problem": list(_BASICS),
    "faults": ["none", "crash", "omission", "general-omission", "byzantine"],
    "timing": ["asynchronous", "partial", "synchronous"],
    "links": ["reliable", "strong", "lossy", "tcp"],
}


@dataclasses.dataclass(frozen=True)
class Test:
    """One test of an assignment. It is passed as a whole, or not at all."""

    name: str
    points: float
    command: str
    #: The outcome that passes, if it is not the best one that the command can give.
    expect: str | None
    #: The limits on the cost of a run without faults.
    max_rounds: int | None
    max_messages: int | None
    #: Whether the runs of this sweep must depend on a coin.
    is_randomised: bool
    options: dict[str, Any]


@dataclasses.dataclass(frozen=True)
class Assignment:
    """A validated assignment."""

    #: The absolute path of its file.
    path: str
    title: str
    in_rounds: bool
    #: What replaces the declarations of a solution.
    overrides: dict[str, Any]
    #: The requirements of a run without faults. With `properties` they are all of them.
    basics: str | None
    #: The CPU time and the memory of one solution, for all its tests together.
    seconds: float
    megabytes: int
    tests: list[Test]

    @property
    def properties(self) -> type | None:
        """The teacher's class that states the problem, if it is none of the catalogue."""
        return self.overrides.get("properties")

    def question(self, options: dict[str, Any]) -> tuple[dict[str, Any], dict[str, Any]]:
        """Returns the declarations that replace a solution's, and all options of a question.

        The model is among the options, so that a student can repeat the command. The bound keeps a
        failing run from being shrunk to a group in which no solution works.
        """
        keys = ("faults",) if self.in_rounds else ("faults", "timing", "links", "fifo")
        model = {key: self.overrides[key] for key in keys if self.overrides[key]}
        options = {**model, "require": self.overrides["promises"], **options}

        # A proof for all sizes covers every timing and every order of messages.
        if options.get("all-sizes"):
            options = {key: options[key] for key in options if key not in ("timing", "fifo")}

        # This is the strictest bound n > kf that the test's size meets. A class can state 1 to 99.
        size = options if "n" in options else self.tests[0].options
        k = (size["n"] - 1) // max(size["f"], 1)
        k = min(max(k, 1), 99)
        return {**self.overrides, "promises": options["require"], "bound": f"n > {k}f"}, options


def _is_number(value: Any) -> bool:
    """Returns true for a sensible amount, such as points. A bool, a NaN or an infinity is none."""
    return type(value) in (int, float) and 0 <= value < 1e9


def _shown(value: object) -> str:
    return _core.excerpt(repr(value))


def _read_test(table: object, where: str) -> Test:
    """Reads one `[[test]]`. The keys that are not taken out here are the options of its command."""
    items = table.items() if isinstance(table, dict) else ()
    options = {key.replace("_", "-"): value for key, value in items}

    name = options.pop("name", None)
    points = options.pop("points", None)
    size = {"n", "f"} & options.keys()
    has_size = len(size) == 2 or (options.get("all-sizes") is True and not size)
    if not isinstance(name, str) or not _is_number(points) or not has_size:
        raise FileError(f"{where} needs a name, points, n and f")
    if any(type(options[key]) is not int for key in size):
        raise FileError(f"{where}: n and f are whole numbers")

    command = options.pop("command", "check")
    if command not in ("check", "sweep", "run"):
        raise FileError(f'{where}: command is "check", "sweep" or "run", not {_shown(command)}')

    expect = options.pop("expect", None)
    if expect not in (None, "violated", "no-violation"):
        raise FileError(f'{where}: expect is "violated" or "no-violation", not {_shown(expect)}')
    # A guided search is not exhaustive, so it cannot be asked for a proof.
    if expect is None and "guided" in options:
        expect = "no-violation"

    max_rounds = options.pop("max-rounds", None)
    max_messages = options.pop("max-messages", None)
    for limit in (max_rounds, max_messages):
        if limit is not None and not _is_number(limit):
            raise FileError(f"{where}: max-rounds and max-messages are numbers")
        if limit is not None and not size:
            raise FileError(f"{where}: max-rounds and max-messages need n and f")

    is_randomised = options.pop("randomised", False)
    if is_randomised is not False and (is_randomised, command) != (True, "sweep"):
        raise FileError(f'{where}: write randomised = true, beside command = "sweep"')
    if "budget" in options:
        raise FileError(f"{where}: with a budget, points depend on the load: use guided or runs")
    name = printable_line(name)
    return Test(name, points, command, expect, max_rounds, max_messages, is_randomised, options)


def _read_properties(path: Path, name: str, in_rounds: bool, solutions: Iterable[_StrPath]) -> type:
    """Loads the teacher's class from `FILE.py[:CLASS]`, which is relative to the assignment."""
    class_name = None
    if not name.lower().endswith(".py") and ":" in name:
        name, _, class_name = name.rpartition(":")

    # This code is not confined, and even Python's own modules try imports that may fail. So it
    # must not find its neighbours if students have named some of them.
    file = path.parent / name
    folders = {Path(solution).absolute().parent.resolve() for solution in solutions}
    is_among_solutions = file.absolute().parent.resolve() in folders

    usual_path = sys.path.copy()
    try:
        cls = load(str(file), class_name, sees_neighbours=not is_among_solutions)
        # The assignment is tried on this class itself, and the grader looks for missing methods.
        if inspect.isabstract(cls):
            cls.__abstractmethods__ = frozenset()  # type: ignore[attr-defined]
        Subject(cls, name)  # This refuses a predicate with a wrong name.
    except Error as error:
        advice = ""
        if is_among_solutions and isinstance(error.__context__, ModuleNotFoundError):
            advice = "\nIt cannot import a neighbour while solutions lie in its folder: move them."
        raise FileError(f"{path}: properties: {error}{advice}") from None
    finally:
        # Solutions may lie in the same folder, and no later import may find one of them.
        sys.path[:] = usual_path
    if issubclass(cls, Rounds) != in_rounds:
        raise FileError(f"{path}: {cls.__name__} in {name} is written for the other model")
    return cls


def _check_entry(key: str, value: Any, where: str) -> None:
    """Refuses a top-level key that is unknown, or whose value has the wrong type."""
    if key not in _KEYS:
        near = difflib.get_close_matches(key, _KEYS, 1)
        hint = f"; did you mean {near[0]}?" if near else ""
        raise FileError(f"{where}: {_core.excerpt(key)} is not a key of an assignment{hint}")

    expected = type(_KEYS[key])
    if expected is int:
        fits = _is_number(value) and value > 0
    else:
        fits = type(value) is expected
    if not fits:
        kinds = {int: "a positive number", str: "a text", bool: "true or false", list: "a list"}
        raise FileError(f"{where}: {key} must be {kinds[expected]}")


def read_assignment(path: _StrPath, solutions: Iterable[_StrPath] = ()) -> Assignment:
    """Reads and validates the file by which `solutions` are to be graded.

    Raises `FileError` if it cannot be read or is no assignment.
    """
    stated = json.loads(_core.read_assignment(path))
    for key, value in stated.items():
        _check_entry(key, value, f"{path}")
    has_properties = "properties" in stated
    if has_properties and "problem" in stated:
        raise FileError(f"{path}: write either problem or properties")
    table = {**_KEYS, **stated}
    for key, words in _CHOICES.items():
        if table[key] not in words:
            raise FileError(f"{path}: {key} must be one of {', '.join(words)}")

    tests = [
        _read_test(test, f"{path}: test {number}") for number, test in enumerate(table["test"], 1)
    ]
    if not tests or len({test.name for test in tests}) < len(tests):
        raise FileError(f"{path} needs at least one [[test]], and a different name for each")
    if "n" not in tests[0].options:
        raise FileError(f"{path}: the first test needs n and f, from which the bound on n follows")

    problem = "unspecified" if has_properties else table["problem"]
    in_rounds = table["model"] == "rounds"
    if in_rounds and not PROBLEMS[problem].in_rounds:
        raise FileError(f'{path}: the problem {problem} needs model = "messages"')

    overrides = {key: table[key] for key in ("faults", "timing", "links", "fifo")}
    overrides["problem"] = problem
    overrides["promises"] = table["require"] or default_promises(
        problem, table["faults"], in_rounds
    )
    if has_properties:
        overrides["properties"] = _read_properties(
            Path(path), table["properties"], in_rounds, solutions
        )

    if table["megabytes"] < MEGABYTES_MIN:
        raise FileError(f"{path}: megabytes must be at least {MEGABYTES_MIN}, for Python itself")
    return Assignment(
        path=os.path.abspath(path),
        title=table["title"],
        in_rounds=in_rounds,
        overrides=overrides,
        basics=_BASICS.get(problem),
        seconds=table["seconds"],
        megabytes=int(table["megabytes"]),
        tests=tests,
    )
