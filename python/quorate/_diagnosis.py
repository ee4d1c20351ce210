"""Finds the line and the attribute at fault, by running a refused step again line by line."""

from __future__ import annotations

import contextlib
import sys
from collections.abc import Callable
from types import FrameType
from typing import Any

from . import _core
from ._api import Step
from ._errors import Place, ProtocolError
from ._handlers import Call, Handlers
from ._objects import Record, Unfreezable


def _executed_lines(
    handlers: Handlers, call: Call, until: Callable[[dict[str, Any]], bool] = lambda _: False
) -> list[Place]:
    """Returns the lines of a step, up to the first after which `until` holds of the attributes."""
    step = Step(handlers, call.handler, call.me, call.choices)
    process = handlers.process(handlers.codec.thaw(call.state), step)
    arguments = handlers.codec.thaw(call.arguments)
    lines: list[Place] = []
    is_reached = False

    def trace(frame: FrameType, event: str, _: Any) -> Any:
        nonlocal is_reached
        if is_reached or not handlers.subject.inspection.is_own(frame.f_code.co_filename):
            return None
        is_reached = bool(lines) and until(process.__dict__)
        if event == "line" and not is_reached:
            lines.append((frame.f_code.co_filename, frame.f_lineno))
        return trace

    before = sys.gettrace()
    sys.settrace(trace)
    try:
        with contextlib.suppress(Exception, SystemExit):
            handlers.invoke(call, process, arguments)
    finally:
        sys.settrace(before)
    return lines or [handlers.subject.head(call.handler)]


def _error_of(handlers: Handlers, thing: Any) -> Exception | None:
    try:
        handlers.codec.freeze(thing, True)
    except (Unfreezable, _core.Aliased, _core.TooDeep) as error:
        return error
    return None


def _last_mention(handlers: Handlers, lines: list[Place], names: list[str]) -> Place:
    attributes = handlers.subject.inspection.attributes
    mentions = {place for name in names for place in attributes.get(name, ())}
    return next((line for line in reversed(lines) if line in mentions), lines[-1])


def unfreezable_state(
    handlers: Handlers, call: Call, attributes: dict[str, Any], error: Exception
) -> ProtocolError:
    """Explains why the attributes after a step are no state."""
    lines = _executed_lines(handlers, call, lambda now: _error_of(handlers, now) is not None)
    if isinstance(error, _core.Aliased):
        return ProtocolError(_aliased(handlers, attributes, error.args[0]), lines[-1])
    is_culprit = lambda name: type(_error_of(handlers, attributes[name])) is type(error)  # noqa: E731
    name = next(filter(is_culprit, attributes), next(iter(attributes)))
    if not isinstance(error, Unfreezable):
        message = f"self.{name} is nested ever more deeply. Bound it, or keep it flat."
    else:
        verb = "holds" if len(handlers.codec.walk(attributes[name])) > 1 else "is"
        message = f"self.{name} {verb} {error.what}, which a state cannot hold. {error.advice}"
    return ProtocolError(message, _last_mention(handlers, lines, [name]))


def _aliased(handlers: Handlers, attributes: dict[str, Any], thing: Any) -> str:
    def shown(name: str) -> str:
        return f"self.{name}" if attributes[name] is thing else f"a part of self.{name}"

    names = [
        name
        for name, it in attributes.items()
        if any(part is thing for part in handlers.codec.walk(it))
    ]
    kind, shared = type(thing).__name__, handlers.subject.inspection.shared.get(id(thing))
    if not names:
        return f"The state holds one {kind} twice. Make two, or copy."
    if shared:
        text = f"The {kind} in self.{names[0]} is {shared[1].name}, which all processes share."
        return f"{text} Copy it."
    if len(names) == 1:
        return f"self.{names[0]} holds the same {kind} twice. Make two, or copy."
    text = f"{shown(names[0])} and {shown(names[1])} are the same {kind}. Make two, or copy."
    return text if text.startswith("self") else f"A{text[1:]}"


def changed_by_send(handlers: Handlers, call: Call) -> ProtocolError:
    def is_changed(now: dict[str, Any]) -> bool:
        return bool(_error_of(handlers, now)) or handlers.codec.freeze(Record(now)) != call.state

    message = "In ThresholdRounds, send cannot change the state. Change it in receive."
    return ProtocolError(message, _executed_lines(handlers, call, is_changed)[-1])


def changed_others(handlers: Handlers, call: Call) -> ProtocolError:
    place = _last_mention(handlers, _executed_lines(handlers, call), ["others"])
    message = "self.others cannot be changed. Change a copy: self.peers = list(self.others)."
    return ProtocolError(message, place)


def nondeterministic(handlers: Handlers, call: Call) -> ProtocolError:
    return ProtocolError(
        f"{call.handler} gives different results for the same state and arguments. It may use only "
        "those, and self.choose for chance.",
        handlers.subject.head(call.handler),
    )
