"""Decides which roles are replayed, and what that changes in a design.

A role is *replayed* if its state is not plain data, or its code is beyond the compiler of
coroutines. No role is, until its code raises `NeedsReplay`, while it is read or while it runs.
"""

from __future__ import annotations

import dataclasses
from collections.abc import Iterator

from quorate._analysis.failed_calls import Reaction, reaction_to_failed_calls
from quorate._analysis.inspection import Inspection
from quorate._api.instants import TIMER_MS_MAX, Clocks
from quorate._api.roles import SERVED, written
from quorate._coroutines.continuations import Programs
from quorate._design.declaration import Declaration
from quorate._design.fault_model import Model
from quorate._design.role_classes import RoleClass, roots_of
from quorate._errors import NeedsNumbers, NeedsReplay
from quorate._retry import Choices, Reason, Retry
from quorate._source.bytecode import instructions
from quorate._source.places import Place

#: What a proof assumes of the clock of replayed code, in a model without clocks.
_EXACT_CLOCK = ("its clock is never set back", "no two readings of it coincide")


#: The class attributes that bound a replay, in the order of `Bounds` in
#: `_execution/replay/iteration_bounds.py`.
REPLAY_SETTINGS = {
    "max_iterations": "how often a search follows each while loop of replayed code",
    "max_overlaps": "how many events may reach a replayed process while its event loop is busy",
    "max_cancellations": "how often each request and each action may be cancelled",
}


#: The default of `recovery_ms` for a class with a replayed role, unless it asks for liveness.
REPLAY_RECOVERY_MS = 60_000


#: The methods by which a handler draws a ballot.
NEW_BALLOTS = ("ballot_above", "epoch_above")


def may_be_replayed(declared: Declaration, inspection: Inspection) -> bool:
    """Returns true for a class with services or coroutines, given what its handlers reach.

    Any other class is a state machine by intent, and gains more from advice on how to stay one.
    The proofs about ballots need states that are data, and an assignment asks for the same.
    """
    waits = declared.has_services or bool(inspection.coroutines) or inspection.uses_asyncio
    has_ballots = any(name in inspection.attributes for name in NEW_BALLOTS)
    return waits and not (declared.in_rounds or declared.is_graded or has_ballots)


def retry_for(declared: Declaration, choices: Choices, error: NeedsReplay) -> Retry | NeedsReplay:
    """Returns the `Retry` that avoids an error, or the error itself if no replay can."""
    if declared.in_rounds or declared.is_graded:
        return error
    # If this raises an error, no replay can avoid that one.
    reached = declared.context.copy().run(Inspection, [], roots_of(*declared.all_roles))
    if not may_be_replayed(declared, reached):
        return error

    if isinstance(error, NeedsNumbers):
        assert error.role in dict(choices.replayed), "only replayed code has times without numbers"
        reasons = (Reason(error.role, error.place),)
        more = Choices(with_floats=reasons, sampled=reasons if error.is_timed else ())
        return error if choices | more == choices else Retry(more)

    # Before any step has run, the role at fault is the one that reaches the line.
    candidates = [role for role in declared.all_roles if role.name not in dict(choices.replayed)]
    if error.role is not None:
        candidates = [role for role in candidates if role.name == error.role]
    else:
        candidates.sort(key=lambda role: not _reaches(role, error.place))
    if not candidates:
        return error
    return Retry(Choices(replayed=(Reason(candidates[0].name, error.place),)))


def _reaches(role: RoleClass, place: Place | None) -> bool:
    """Returns true if the code of a role has a line."""
    for function in Inspection([], roots_of(role)).functions:
        code = function.__code__
        lines = [line for _, (_, line) in instructions(code)]
        if place and code.co_filename == place[0] and code.co_firstlineno <= place[1] <= max(lines):
            return True
    return False


def inspect_roles(declared: Declaration, choices: Choices) -> Inspection:
    """Reads the code of all roles. Raises `NeedsReplay` if more of them must be replayed."""
    replayed = [role for role in declared.all_roles if role.name in dict(choices.replayed)]
    compiled = [role for role in declared.all_roles if role not in replayed]
    inspection = Inspection(roots_of(*compiled), roots_of(*replayed))
    if any(role.factory for role in declared.all_roles):
        inspection.assigned.add(SERVED)

    for role in compiled:
        is_own = isinstance(role.factory, type) and inspection.is_own_class(role.factory)
        if role.factory is not None and not is_own and not role.is_group:
            error = NeedsReplay(f"{role.name} serves an object that may be a library's.")
            error.role = role.name
            raise error
    return inspection


def model_for(declared: Declaration, choices: Choices) -> Model:
    """Returns the declared model, with the defaults that replayed code needs."""
    model = declared.model
    if model.clocks is None and (choices.has_clocks or choices.sampled):
        model = dataclasses.replace(model, clocks=Clocks())

    # Real code waits for seconds, so a random run that ended after one would miss most of it.
    if choices.replayed and "recovery_ms" not in written(declared.cls):
        # A run that ends before a long sleep does would be a false violation of liveness.
        names = [name for cls in declared.classes for name in dir(cls)]
        has_liveness = any(name.startswith(("leads_to", "eventually_always")) for name in names)
        recovery_ms = TIMER_MS_MAX if has_liveness else REPLAY_RECOVERY_MS
        model = dataclasses.replace(model, recovery_ms=recovery_ms, has_open_recovery=has_liveness)
    return model


def reaction_of(declared: Declaration, choices: Choices, inspection: Inspection) -> Reaction:
    """Returns how the code seems to react if a call of a service fails."""
    if not declared.has_services:
        return Reaction.NONE
    runs_clients = bool(choices.replayed) and inspection.uses_packages
    return reaction_to_failed_calls(inspection, runs_clients)


def waits(declared: Declaration, choices: Choices, programs: Programs) -> bool:
    """Returns true if a handler may wait, or a method may be called."""
    return declared.has_services or bool(programs.by_name) or bool(choices.replayed)


def replay_settings_of(declared: Declaration, inspection: Inspection) -> Iterator[tuple[str, str]]:
    """Yields the name and the value of each bound of a replay that `--set` can replace."""
    if may_be_replayed(declared, inspection):
        for name in REPLAY_SETTINGS:
            # An attribute that the code reads is the user's own.
            if name not in declared.constants and name not in inspection.attributes:
                yield name, str(getattr(declared.cls, name))


def guarantees_of_executors(
    declared: Declaration, choices: Choices, inspection: Inspection
) -> Iterator[str]:
    """Yields what a proof assumes because of how the code is run, as clauses for the verdict."""
    if choices.replayed:
        yield (
            "replayed code does not depend on the order of sets, the values of ids, or the "
            "garbage collector"
        )
        yield "no time passes while it computes"
        # With clocks the model states these itself, and no proof rests on a reading.
        may_read_clock = inspection.uses_clock or "time" in inspection.attributes
        if (may_read_clock or inspection.uses_packages) and declared.model.clocks is None:
            yield from _EXACT_CLOCK

    # A check imports each module once, whereas each real process would import it for itself.
    if inspection.uses_packages:
        is_watched = bool(choices.replayed) or may_be_replayed(declared, inspection)
        state = "state in C" if is_watched else "state"
        yield f"its packages keep no {state}, and draw no id on import"


def is_design_of(choices: Choices, earlier: Choices) -> bool:
    """Returns true if `read_design` makes no difference between two sets of choices."""
    is_run_alike = (choices.replayed, choices.sampled) == (earlier.replayed, earlier.sampled)
    return is_run_alike and choices.has_clocks == earlier.has_clocks
