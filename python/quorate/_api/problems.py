"""The problems that a class can solve, such as consensus: their default requirements and outputs.

A *requirement* is a property that is checked, such as agreement. An *output* is what a process
reports for that purpose, such as a decision. The functions here validate outputs, so that
`problems.rs` can rely on their shapes. Their exceptions count as bugs of the user's protocol.
"""

from __future__ import annotations

from collections.abc import Callable, Mapping
from typing import Any, NamedTuple

from quorate._api.values import Value


def as_value(value: object) -> Value | None:
    """Checks a decided or delivered value. `None` stands for no value."""
    if value is not None and not isinstance(value, int):
        raise TypeError(f"{value!r} is not a value: values are the numbers 0, 1, ...")
    return None if value is None else Value(value)


def _as_bit(value: object, n: int) -> Value | None:
    """Checks a decision that must be 0 or 1, such as abort or commit."""
    if value not in (0, 1):
        raise ValueError(f"{value!r} is not a decision: decide 0 or 1")
    return as_value(value)


def _as_vector(values: Any, n: int) -> tuple[Value | None, ...]:
    """Checks a sequence of values, or a dict by process in which a missing one has no value."""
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
    #: Whether a subclass of `Rounds` can solve it.
    in_rounds: bool = True
    #: Whether a process gets an input, and whether it may get several.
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

    # Consensus has several notions of validity. This picks the usual one of each model.
    if problem == "consensus":
        if faults == "byzantine":
            names.append("integrity")
        elif in_rounds:
            names.append("validity-all")
        else:
            names.append("validity-proposed")

    if in_rounds:
        names += PROBLEMS[problem].liveness.split()
    return names
