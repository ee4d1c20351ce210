"""The notes of a verdict that only a Python class has."""

from __future__ import annotations

from collections.abc import Iterator

from quorate._analysis.set_orders import read_orders
from quorate._check.attempt import Attempt
from quorate._execution.refusals import growth_error
from quorate._source.places import shown

#: If a search is inconclusive and an attribute has had this many counts, that is the reason.
SUSPICIOUS_COUNTS = 100

#: The most variables of packages that a note lists.
NAMES_SHOWN_MAX = 3


def notes_on(attempt: Attempt, outcome: str, counter: tuple[str, int] | None) -> list[str]:
    """Returns those notes. `counter` is the attribute with the most values, and their number."""
    notes = []
    if outcome in ("inconclusive", "not-tested", "no-violation") and counter:
        attribute, count = counter
        if count >= SUSPICIOUS_COUNTS:
            growth = growth_error(attempt.design, attribute, "values", count)
            place = f" See line {growth.lineno}." if growth.lineno else ""
            notes.append(growth.message + place)

    if names := sorted(attempt.runtime.module_state.changed_names):
        more = f" and {len(names) - NAMES_SHOWN_MAX} more" if len(names) > NAMES_SHOWN_MAX else ""
        listed = ", ".join(names[:NAMES_SHOWN_MAX]) + more
        notes.append(f"As real processes would, each had its own {listed}, which a crash resets.")

    # A counterexample stands whatever was left out of the search.
    if outcome != "violated":
        notes += _limits_of_search(attempt)
    if outcome not in ("violated", "inconclusive"):
        notes += _fixed_orders(attempt)
    return notes


def _limits_of_search(attempt: Attempt) -> Iterator[str]:
    """Yields a sentence for each way in which the package has tried less than all."""
    design = attempt.design
    if attempt.runtime.has_lied:
        if design.only_counts:
            yield "Traitors sent only what messages() returns."
        elif design.has_own_lies:
            yield "Traitors sent only what lies() returns."
        elif design.is_signed:
            yield "Traitors made chains of up to f + 1 signatures."
    yield from attempt.executors.notes()
    if attempt.runtime.orders.has_sampled:
        yield "Some sets had too many orders to try them all. sorted() gives them one."


def _fixed_orders(attempt: Attempt) -> list[str]:
    """Returns a sentence on the first set whose order is another in the next check."""
    places = (read.place for read in read_orders(attempt.design.inspection) if read.is_evident)
    if place := next(places, None):
        what = f"The set at {shown(place)} was tried in one order"
        return [f"{what}, which changes with PYTHONHASHSEED. A tuple has a fixed one."]
    return []
