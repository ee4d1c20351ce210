"""Explains why a search was too large, by the parts of a state that have the most values.

The number of states is about the product of those numbers, with one factor for each process. So
the largest factors are the ones worth removing.
"""

from __future__ import annotations

import os

from quorate._design.design import Design

#: The most parts that are named.
NAMED_MAX = 4

#: The number of values from which a part is worth naming.
VALUES_MIN = 4

#: The numbers of values, as `variety.rs` has counted them: of each role and attribute, of each
#: program and place of an `await`, and of the messages.
Counts = tuple[list[tuple[str, str, int]], list[tuple[str, int, int]], int]


def explain(design: Design, n: int, is_synchronous: bool, counts: Counts) -> str | None:
    """Returns a note that names the largest factors and says what to try, if there are any."""
    attributes, waits, messages = counts
    classes = {role.name: role.cls.__name__ for role in design.all_roles}

    parts = [(count, f"{classes[role]}.{name}") for role, name, count in attributes]
    for program_name, place, count in waits:
        program = design.programs.by_name[program_name]
        line = f"{os.path.basename(program.code.co_filename)}:{program.places[place].line}"
        parts.append((count, f"the variables at the await in {line}"))
    parts.append((messages, "the messages"))

    parts.sort(key=lambda part: -part[0])
    largest = [f"{name} ({count:,})" for count, name in parts[:NAMED_MAX] if count >= VALUES_MIN]
    if not largest:
        return None

    advice = ["bound these values", "reset an attribute once it is no longer needed"]
    # A race needs two processes, of which one may belong to a role.
    if n > (1 if design.roles else 2):
        advice.append(f"check fewer than {n} processes")
    of_time = "So do the times of all timers and messages. " if is_synchronous else ""
    return (
        "The states are too many for a proof. These parts multiply them, by the number of their "
        f"values: {', '.join(largest)}. {of_time}Try to {', '.join(advice)}, or give the check a "
        "larger budget."
    )
