"""The functions `check`, `sweep`, `run`, `replay` and `judge`."""

from __future__ import annotations

import json
import os
import re
import tempfile
from collections.abc import Iterable, Mapping, Sequence
from pathlib import Path
from typing import Any

from . import _core
from ._api import Protocol, Rounds
from ._engine import ask, supervise
from ._errors import FileError, QuestionError, from_core
from ._subject import Subject
from ._verdict import Verdict, as_python

#: A class, or the name of a protocol or scenario of the catalogue.
Examined = type[Rounds] | type[Protocol] | str

_COMMA_LISTS = ("inputs", "values", "require", "operations")


def options_as_arguments(options: Mapping[str, Any]) -> list[str]:
    """Turns keyword arguments into the options of a command line."""
    arguments = []
    for key, value in options.items():
        flag = f"-{key}" if len(key) == 1 else f"--{key.replace('_', '-')}"
        if isinstance(value, Mapping):
            value = [f"{name}={setting}" for name, setting in value.items()]
        if key == "budget" and isinstance(value, int | float):
            value = f"{value}s"
        is_list = isinstance(value, list | tuple)
        if is_list and key in _COMMA_LISTS:
            value, is_list = ",".join("-" if it is None else _word(it) for it in value), False
        if value is True:
            arguments.append(flag)
        elif value is not None and value is not False:
            arguments += [f"{flag}={_word(it)}" for it in (value if is_list else [value])]
    return arguments


def _word(value: Any) -> str:
    return str(int(value)) if isinstance(value, bool) else str(value)


def _reworded(error: QuestionError) -> QuestionError:
    """Rewrites an error of the command line for the user of keyword arguments."""
    text = re.sub(r"\n+(Usage:|For more information|  tip: to pass).*", "", str(error), flags=re.S)
    text = re.sub(r"--([a-z][a-z-]*)", lambda it: it[1].replace("-", "_"), text)
    return QuestionError(" ".join(text.removeprefix("error: ").split()))


def answer(
    subject: Subject | None, arguments: list[str], shown: str, scenario: str = ""
) -> Verdict:
    """Executes a command, writes the files that it names, and returns its verdict."""
    try:
        result, traceback = ask(subject, arguments, scenario)
        result.write_files()
    except QuestionError as error:
        raise _reworded(error) from None
    except _core.Failure as failure:
        raise from_core(*failure.args) from None
    text, data = as_python(result.text(), shown), json.loads(result.json())
    return Verdict(text, data, result.svg(), result.html(), result.trace(), traceback)


def _ask(verb: str, protocol: Examined, options: Mapping[str, Any]) -> Verdict:
    arguments = options_as_arguments(options)
    if isinstance(protocol, str):
        return answer(None, [verb, protocol, *arguments], repr(protocol))
    subject = Subject(protocol, getattr(protocol, "__name__", ""))
    return answer(subject, [verb, subject.name, *arguments], subject.name)


def check(
    protocol: Examined, n: int | None = None, f: int | None = None, **options: Any
) -> Verdict:
    """Searches all runs of `n` processes of which `f` may fail, for a shortest violation.

    The keyword arguments are the options of `quorate check`, such as `values=3`, `rounds=2`,
    `inputs="0,1,-"`, `require=["termination"]`, `max_crashes=1`, `max_restarts=1`,
    `max_timeouts=2`, `links="lossy"`, `budget="30s"` and `svg="run.svg"`. For a
    `ThresholdRounds`, `all_sizes=True` asks for a proof for every n and f.

    Raises `QuestionError` for an invalid option, and `ProtocolError` for a class that cannot be
    checked as it is written.
    """
    return _ask("check", protocol, {"n": n, "f": f, **options})


def sweep(
    protocol: Examined, n: int | None = None, f: int | None = None, **options: Any
) -> Verdict:
    """Simulates many random runs, and minimises the first that fails. It proves nothing.

    The keyword arguments are the options of `quorate sweep`, such as `runs=1000` and `seed=7`.
    Errors are those of `check`.
    """
    return _ask("sweep", protocol, {"n": n, "f": f, **options})


def run(protocol: Examined, n: int | None = None, f: int | None = None, **options: Any) -> Verdict:
    """Simulates one run.

    The keyword arguments are the options of `quorate run`, such as `inputs=[0, 1, 1]`,
    `crash="p0@1:p1"` and `traitor=["p2", "p3=silent"]`. Errors are those of `check`.
    """
    return _ask("run", protocol, {"n": n, "f": f, **options})


def read_header(path: str | os.PathLike[str]) -> tuple[str, str]:
    """Returns the protocol that a trace names, and its first line."""
    try:
        with open(path, encoding="utf-8") as file:
            line = file.readline()
        return str(json.loads(line)["protocol"]), line
    except OSError as error:
        raise FileError(f"{path} cannot be read: {error.strerror}") from None
    except (ValueError, LookupError, TypeError):
        raise FileError(f"{path} is not a trace: write one with the option trace") from None


def replay(protocol: Examined, run: Verdict | str | os.PathLike[str], **options: Any) -> Verdict:
    """Repeats the run of a verdict, or one that the option `trace` has saved, event by event.

    Raises `FileError` if the protocol no longer makes that run.
    """
    if isinstance(run, Verdict):
        if run.trace is None:
            raise QuestionError("this verdict shows no run")
        with tempfile.TemporaryDirectory() as folder:
            (path := Path(folder, "run.jsonl")).write_text(run.trace, encoding="utf-8")
            return replay(protocol, path, **options)
    name, header = read_header(run)
    arguments = ["replay", os.fspath(run), *options_as_arguments(options)]
    if isinstance(protocol, str):
        return answer(None, arguments, repr(protocol))
    return answer(Subject(protocol, name), arguments, protocol.__name__, header)


def judge(history: Iterable[Mapping[str, Any] | Sequence[Any]], **options: Any) -> Verdict:
    """Checks a history of operations, by default for linearizability.

    An event is `(process, type, f, value)`, or a dictionary with these keys as in Jepsen. `type`
    is "invoke", "ok", "fail" or "info". The keyword arguments are the options of `quorate judge`,
    such as `model="register"`, `consistency="sequential"` and `initial=0`. In the report, line k
    is the k-th event.

    >>> judge([(0, "invoke", "write", 1), (0, "ok", "write", 1),
    ...        (1, "invoke", "read", None), (1, "ok", "read", None)]).violated
    ['linearizability']

    Raises `QuestionError` for an invalid option or event.
    """
    lines = []
    for number, event in enumerate(history, 1):
        try:
            keys = ("process", "type", "f", "value")
            fields = dict(event if isinstance(event, Mapping) else zip(keys, event, strict=True))
            lines.append(json.dumps(fields, default=_set_as_list, allow_nan=False) + "\n")
        except (TypeError, ValueError):
            message = (
                f"event {number} is {event!r}: write (process, type, f, value), with plain data"
            )
            raise QuestionError(message) from None
    if "initial" in options and options["initial"] != "unknown":
        options["initial"] = json.dumps(options["initial"]).replace("null", "nil")
    with tempfile.TemporaryDirectory() as folder:
        (path := Path(folder, "history")).write_text("".join(lines), encoding="utf-8")
        arguments = ["quorate", "judge", str(path), *options_as_arguments(options)]
        prefix = os.path.join(folder, "")
        try:
            text, data, svg = supervise(lambda: _core.judge(arguments), _core.Question(), None)
        except (QuestionError, FileError) as error:
            raise _reworded(QuestionError(str(error).replace(prefix, ""))) from None
    text = re.sub(r"^reproduce: .*\n", "", text.replace(prefix, ""), flags=re.M)
    return Verdict(text, json.loads(data.replace(json.dumps(prefix)[1:-1], "")), svg)


def _set_as_list(value: Any) -> list[Any]:
    if not isinstance(value, set | frozenset):
        raise TypeError
    return sorted(value)
