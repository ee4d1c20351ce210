"""The public functions `check`, `sweep`, `run`, `replay` and `judge`.

Each does what the command of the same name does, takes that command's options as keywords, and
returns a `Verdict`. A *trace* is a saved run, with one JSON object on each line.
"""

from __future__ import annotations

import contextlib
import itertools
import json
import os
import sys
import tempfile
from collections.abc import Iterable, Iterator, Mapping, Sequence
from pathlib import Path
from typing import TYPE_CHECKING, Any

from quorate import _core
from quorate._api.classes import Protocol, Rounds
from quorate._check.options import (
    CheckOptions,
    JudgeOptions,
    OutputOptions,
    RunOptions,
    SweepOptions,
)
from quorate._check.subject import Subject
from quorate._check.supervision import Output, ask, supervise, verdict_of
from quorate._check.verdict import Verdict
from quorate._errors import FileError, QuestionError, public_error

if sys.version_info >= (3, 11):
    from typing import Unpack
elif TYPE_CHECKING:
    from typing_extensions import Unpack

#: The number of events of a list that are encoded together, between two looks at the budget.
_EVENTS_PER_CHUNK = 100

#: A class, or the name of a protocol or scenario of the catalogue.
Examined = type[Rounds] | type[Protocol] | str

#: An event of a history, by the names of its fields or in their order.
Event = Mapping[str, Any] | Sequence[Any]

#: The largest trace, as for the command `replay`.
_TRACE_BYTES_MAX = 1 << 30


@contextlib.contextmanager
def _with_public_errors() -> Iterator[None]:
    """Lets no exception out by which the parts of the package signal to each other."""
    try:
        yield
    except Exception as error:
        if replacement := public_error(error):
            raise replacement.with_traceback(error.__traceback__) from error.__cause__
        raise


def _ask(method: str, protocol: Examined, options: Mapping[str, Any]) -> Verdict:
    """Does a "check", "sweep" or "run". A class is read and validated first."""
    if isinstance(protocol, str):
        return ask(method, protocol, options)

    # `protocol` may be any object. `Subject` then says what is wrong with it.
    name = getattr(protocol, "__name__", "")
    module = sys.modules.get(getattr(protocol, "__module__", ""))
    file = getattr(module, "__file__", None)
    if file and options.get("certificate") and options.get("rounds") == "any":
        # The verifier of the certificate runs the class again, and so has to find its file.
        name = f"{file}:{name}"
    with _with_public_errors():
        subject = Subject(protocol, name, is_check=method == "check")
        if options.get("certificate"):
            subject.design.inspection.sources.require_for_certificate()
        return ask(method, subject, options)


def check(
    protocol: Examined, n: int | None = None, f: int | None = None, **options: Unpack[CheckOptions]
) -> Verdict:
    """Searches all runs of a protocol for a counterexample, or proves that there is none.

    A violated requirement raises no exception. Read the result with `.proved` and `.violated`, or
    print it to see the counterexample.

    Args:
        protocol: A subclass of `Protocol` or `Rounds`, or the name of a built-in protocol, such as
            "paxos".
        n: The number of processes. By default it is the one in the class statement, or else a
            small one for which the protocol claims to be correct.
        f: How many of the processes may fail.
        **options: The keywords of `CheckOptions`, such as `require="termination"`,
            `max_timeouts=2`, `links="lossy"`, `budget="30s"` and `svg="run.svg"`.

    Returns:
        The verdict, with the counterexample if there is one.

    Raises:
        QuestionError: If an option is invalid, or the options do not fit together.
        ProtocolError: If the class cannot be checked as it is written.

    Examples:
        >>> check("flood-set", n=4, f=2, rounds=2).violated
        ['agreement', 'uniform-agreement']
    """
    return _ask("check", protocol, {"n": n, "f": f, **options})


def sweep(
    protocol: Examined, n: int | None = None, f: int | None = None, **options: Unpack[SweepOptions]
) -> Verdict:
    """Simulates many random runs, and minimises the first that fails.

    Use it for systems that are too large for `check`. It proves nothing, so its best outcome is
    "no-violation". The first three arguments and the exceptions are those of `check`. The keywords
    are those of `SweepOptions`, such as `runs=1000` and `seed=7`.
    """
    return _ask("sweep", protocol, {"n": n, "f": f, **options})


def run(
    protocol: Examined, n: int | None = None, f: int | None = None, **options: Unpack[RunOptions]
) -> Verdict:
    """Simulates one run, with the faults that the keywords script.

    The outcome is "holds" if this run satisfies the requirements. The first three arguments and the
    exceptions are those of `check`. The keywords are those of `RunOptions`, such as
    `inputs=[0, 1, 1]`, `crash="p0@1:p1"` and `traitor=["p2", "p3=silent"]`.
    """
    return _ask("run", protocol, {"n": n, "f": f, **options})


def _protocol_of(path: str | os.PathLike[str]) -> str:
    """Returns the protocol that a trace names."""
    header = _core.read_text(path, _TRACE_BYTES_MAX).partition("\n")[0]
    try:
        return str(json.loads(header)["protocol"])
    except (ValueError, LookupError, TypeError, RecursionError):
        raise FileError(f"{path} is not a trace: write one with the option trace") from None


def replay(
    protocol: Examined, run: Verdict | str | os.PathLike[str], **options: Unpack[OutputOptions]
) -> Verdict:
    """Replays a saved run, event by event.

    Args:
        protocol: The class or the built-in protocol that made the run.
        run: A verdict that shows a run, or a file that the keyword `trace` has saved.
        **options: The keywords of `OutputOptions`, such as `verbose=True` and `svg="run.svg"`.

    Raises:
        QuestionError: For any other keyword, or for a verdict without a run.
        FileError: If the file is not a trace, or if the protocol no longer makes that run.
    """
    if isinstance(run, Verdict):
        if run.trace is None:
            raise QuestionError("this verdict shows no run")
        with tempfile.TemporaryDirectory() as folder:
            path = Path(folder, "run.jsonl")
            _core.write(path, run.trace.encode())
            return replay(protocol, path, **options)

    file = os.fspath(run)
    output = Output(as_commands=True)
    unexpected = output.take(options)
    if unexpected:
        raise QuestionError(f"a run is repeated as it was: leave out {', '.join(unexpected)}")
    with _with_public_errors():
        subject = None
        if not isinstance(protocol, str):
            subject = Subject(protocol, _protocol_of(run), is_check=False)
        return verdict_of(subject, lambda engine: engine.replay(file, output))


def judge(
    history: Iterable[Mapping[str, Any] | Sequence[Any]], **options: Unpack[JudgeOptions]
) -> Verdict:
    """Checks a recorded history of operations, by default for linearizability.

    Args:
        history: The events, in the order in which they happened. An event is a tuple
            `(process, type, f, value)`, or a dictionary with these keys as in Jepsen. `type` is
            "invoke", "ok", "fail" or "info", and `f` is the operation. In the report, line k is
            the k-th event.
        **options: The keywords of `JudgeOptions`, such as `model="register"`,
            `consistency="sequential"` and `initial=0`.

    Raises:
        QuestionError: If an option or an event is invalid.

    Examples:
        >>> judge([(0, "invoke", "write", 1), (0, "ok", "write", 1),
        ...        (1, "invoke", "read", None), (1, "ok", "read", None)]).violated
        ['linearizability']
    """
    if "initial" in options and options["initial"] != "unknown":
        options["initial"] = json.dumps(options["initial"], default=_set_as_list)
    if isinstance(options.get("budget"), int | float):
        options["budget"] = f"{options['budget']}s"
    if "memory" in options:
        options["memory"] = str(options["memory"])
    pending = _core.History(json.dumps(options, default=str))

    # The events are read on this thread, since they may come from a cursor that belongs to it.
    # A generator may go on to change what it has yielded, so each of its events is encoded at once.
    size = _EVENTS_PER_CHUNK if isinstance(history, list | tuple) else 1
    events = iter(history)
    first = 1
    while chunk := list(itertools.islice(events, size)):
        if not pending.add(_events_as_json(chunk, first)):
            break
        first += len(chunk)

    try:
        return Verdict(*supervise(pending.judge, _core.Engine(None)))
    except FileError as error:
        # The command reads a history from a file, but here it is an argument.
        raise QuestionError(str(error)) from None


def _events_as_json(events: Sequence[Event], first: int) -> str:
    """Returns events, from the one with the number `first` on, as an array of JSON objects."""
    try:
        records = [event if type(event) is dict else _fields_of(event) for event in events]
        return _ENCODER.encode(records)
    except (TypeError, ValueError, RecursionError):
        # One call for all is several times as fast, but does not say which event is at fault.
        for number, event in enumerate(events[:-1], first):
            _events_as_json([event], number)
        message = f"event {first + len(events) - 1} is {events[-1]!r}"
        raise QuestionError(
            f"{message}: write (process, type, f, value), with plain data"
        ) from None


def _fields_of(event: Event) -> dict[str, Any]:
    if isinstance(event, Mapping):
        return dict(event)
    process, kind, operation, value = event
    return {"process": process, "type": kind, "f": operation, "value": value}


def _set_as_list(value: object) -> list[Any]:
    """Lets `json.dumps` write a set. It expects a `TypeError` for any other object."""
    if not isinstance(value, set | frozenset):
        raise TypeError
    return sorted(value)


#: An event that contains itself ends in a `RecursionError`, so nothing needs to look for one.
_ENCODER = json.JSONEncoder(
    default=_set_as_list, allow_nan=False, check_circular=False, separators=(",", ":")
)
