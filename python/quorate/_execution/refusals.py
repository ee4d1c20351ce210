"""The errors for code whose steps no verdict could rest on, whichever executor has run it."""

from __future__ import annotations

from quorate._api.remote_calls import INCARNATION
from quorate._design.design import Design
from quorate._errors import ProtocolError
from quorate._execution.compiled.tasks import COUNTER
from quorate._execution.interface import Call
from quorate._source.places import Place


def hidden_mistake(
    error: BaseException, place: Place, has_event_loop: bool = False
) -> ProtocolError:
    """Returns the error for a bug, such as a `NameError`, that a broad `except` has caught."""
    kind = type(error).__name__
    text = str(error).partition("\n")[0] or "this line fails"
    if not text.endswith(("?", ".")):
        text += "."

    why = f"An except clause hides this {kind}, so the design would do less than it says."
    advice = f"Catch only what you expect, and write except {kind} if this is expected."
    if has_event_loop:
        advice += " asyncio.gather and asyncio.shield can also drop the exception of a task."
    return ProtocolError(f"{text[0].upper()}{text[1:]} {why} {advice}", place)


def nondeterministic(design: Design, call: Call) -> ProtocolError:
    """Returns the error for a handler that has given two results for one call."""
    return ProtocolError(
        f"{call.handler} gives different results for the same state and arguments. It may use only "
        "those, and self.choose for chance.",
        design.head(call.handler),
    )


def growth_error(design: Design, name: str, what: str, count: int) -> ProtocolError:
    """Returns the error for an attribute that makes the number of states infinite.

    It has had `count` of `what`, which is "values" or "parts". A name in parentheses is one that
    the package keeps for handlers that wait (`_execution/compiled/tasks.py`).
    """
    if name == COUNTER:
        cause = "On links that duplicate messages, each call has a new number"
        return ProtocolError(f"{cause}, and there are {count:,} so far. Bound the calls.")
    if name == INCARNATION:
        cause = "A process that makes calls counts its restarts"
        return ProtocolError(f"{cause}, to recognise old replies. Limit them with max_restarts=.")
    if name.startswith("("):
        cause = f"The handlers that wait have {count:,} {what} so far."
        return ProtocolError(f"{cause} Bound their number and their variables, or the timeouts.")

    # A line outside `start` is more likely to be the one that makes the attribute grow.
    places: list[Place] = design.inspection.attributes.get(name, [])
    later = [place for place in places if design.function_at(place) != "start"]
    options = "rounds=" if name == "round" else "max_timeouts="
    message = f"self.{name} has {count:,} {what} so far. Bound it, or set {options}."
    return ProtocolError(message, next(iter(later + places), None))
