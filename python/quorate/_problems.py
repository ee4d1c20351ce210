"""The problems that a class can solve: what is required by default, and what is output."""

from __future__ import annotations

from collections.abc import Callable, Mapping
from typing import Any, NamedTuple

from ._values import Value


def as_value(value: Any) -> Value | None:
    """Checks a decided or delivered value. `None` stands for no value."""
    if value is not None and not isinstance(value, int):
        raise TypeError(f"{value!r} is no value: values are the numbers 0, 1, ...")
    return None if value is None else Value(value)


def _as_bit(value: Any, n: int) -> Value | None:
    if value not in (0, 1):
        raise ValueError(f"{value!r} is no decision: it is 0 or 1")
    return as_value(value)


def _as_vector(values: Any, n: int) -> tuple[Value | None, ...]:
    if isinstance(values, Mapping):
        values = [values.get(process) for process in range(n)]
    return tuple(map(as_value, values))


class Problem(NamedTuple):
    """How a problem appears to a Python class."""

    #: The requirements of a class without `promises`, apart from validity and termination.
    safety: str
    #: The method by which a process makes an output.
    output: str = "decide"
    #: Checks the argument of `decide`, given n.
    decision: Callable[[Any, int], Any] = lambda value, n: as_value(value)
    #: The requirements that depend on a run's end. They are a default only in rounds.
    liveness: str = "termination"
    in_rounds: bool = True
    has_inputs: bool = True
    has_many_inputs: bool = False


PROBLEMS = {
    "consensus": Problem("agreement irrevocability"),
    "generals": Problem("ic1 ic2"),
    "interactive-consistency": Problem("vector-agreement vector-integrity", decision=_as_vector),
    "atomic-commitment": Problem(
        "uniform-agreement irrevocability commit-validity", decision=_as_bit
    ),
    "coordinated-attack": Problem(
        "agreement irrevocability validity-retreat validity-attack", decision=_as_bit
    ),
    "lattice-agreement": Problem(
        "comparability stability validity-proposed",
        decision=lambda values, n: frozenset(map(as_value, values)),
    ),
    "multicast": Problem(
        "validity no-duplication integrity agreement",
        "deliver",
        liveness="",
        in_rounds=False,
        has_many_inputs=True,
    ),
    "replicated-log": Problem(
        "log-agreement exactly-once in-order integrity",
        "apply",
        in_rounds=False,
        has_many_inputs=True,
    ),
    "failure-detection": Problem(
        "strong-completeness strong-accuracy",
        "suspect",
        liveness="",
        in_rounds=False,
        has_inputs=False,
    ),
    "leader-election": Problem("eventual-leadership", "follow", liveness="", has_inputs=False),
    "linearizable-object": Problem(
        "linearizability", "invoke", liveness="", in_rounds=False, has_many_inputs=True
    ),
    "unspecified": Problem("", decision=lambda value, n: value, liveness="", has_many_inputs=True),
}

ALIASES = {"commit": "atomic-commitment", None: "unspecified"}


def default_promises(problem: str, faults: str, in_rounds: bool) -> list[str]:
    """Returns the requirements of a class that names none."""
    names = PROBLEMS[problem].safety.split()
    if problem == "consensus":
        benign = "validity-all" if in_rounds else "validity-proposed"
        names.append("integrity" if faults == "byzantine" else benign)
    return names + (PROBLEMS[problem].liveness.split() if in_rounds else [])
