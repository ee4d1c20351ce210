"""Explains a step to the user, by running its handler again and watching it line by line.

That serves two purposes. If a class is *refused* with a `ProtocolError`, it finds the line and the
attribute at fault. And for each step of a counterexample, it finds the lines that had an effect.
No verdict depends on anything here: the step has already been run and judged.

A state must be *freezable*: plain data in which no mutable object occurs twice (is *aliased*).
"""

from __future__ import annotations

import contextlib
from collections.abc import Callable
from types import FrameType
from typing import Any

from quorate import _core
from quorate._api.step import Step
from quorate._errors import NeedsReplay, ProtocolError, Unfreezable
from quorate._execution.compiled.dispatch import invoke
from quorate._execution.compiled.tasks import Tasks
from quorate._execution.footprints import with_uses
from quorate._execution.handlers import Handlers
from quorate._execution.interface import AttributeUse, Call
from quorate._execution.listings import run_traced
from quorate._freezing.objects import Record
from quorate._source.places import Place


def _executed_lines(
    handlers: Handlers, call: Call, until: Callable[[dict[str, Any]], bool] = lambda _: False
) -> list[Place]:
    """Returns the lines of a step, up to the first after which `until` holds of the attributes.

    If no line of the user's code runs, it returns the head of the handler.
    """
    step = Step(handlers, call.handler, call.me, call.choices, call.answers)
    process = handlers.process(handlers.codec.thaw(call.state), step)
    arguments = handlers.codec.thaw(call.arguments)
    lines: list[Place] = []
    is_reached = False

    def trace(frame: FrameType, event: str, _: object) -> Any:
        nonlocal is_reached
        if is_reached or not handlers.design.inspection.is_own(frame.f_code.co_filename):
            return None
        # Python reports a line before it runs, so this tests the outcome of the one before.
        is_reached = bool(lines) and until(process.__dict__)
        if event == "line" and not is_reached:
            lines.append((frame.f_code.co_filename, frame.f_lineno))
        return trace

    run_traced(trace, lambda: invoke(handlers, call, process, arguments))
    return lines or [handlers.design.head(call.handler)]


class _EffectTracer:
    """Finds the lines that change an attribute, cause an effect or make a random choice."""

    def __init__(self, handlers: Handlers, process: object, step: Step) -> None:
        self._handlers = handlers
        self._process = process
        self._step = step
        self._is_own = handlers.design.inspection.is_own
        #: The compiled forms of the `async def` handlers.
        self._programs = {program.code for program in handlers.design.programs.by_name.values()}
        self._last_snapshot = self._snapshot()
        #: The latest line of the user's code that has begun.
        self.running: Place | None = None
        #: The lines that have had an effect, as an ordered set.
        self.effective: dict[Place, None] = {}

    def _snapshot(self) -> Any:
        """Returns a value that changes with every effect, or `None` while no state can be made."""
        # The names in parentheses are the package's own.
        attributes = vars(self._process)
        visible = Record((name, attributes[name]) for name in attributes if name[:1] != "(")
        try:
            state = self._handlers.codec.freeze(visible)
        except (Unfreezable, _core.TooDeep):
            return None
        return state, len(self._step.effects), len(self._step.draws)

    def finish_line(self) -> None:
        """Credits the running line with whatever has changed since the last call."""
        snapshot = self._snapshot()
        if snapshot != self._last_snapshot and self.running:
            self.effective[self.running] = None
        self._last_snapshot = snapshot

    def _begin_line(self, frame: FrameType | None) -> None:
        """Makes the line of a frame the running one, if it is a line of the user."""
        if frame is None or not frame.f_lineno or not self._is_own(frame.f_code.co_filename):
            return
        # A compiled handler gives its first line to the jumps between its statements.
        code = frame.f_code
        is_jump = code in self._programs and frame.f_lineno == code.co_firstlineno
        if not (is_jump and self.running):
            self.running = (code.co_filename, frame.f_lineno)

    def trace(self, frame: FrameType, event: str, _: object) -> Any:
        """The function for `sys.settrace`."""
        if not self._is_own(frame.f_code.co_filename):
            return None
        # A lambda or a comprehension counts as a part of the line that has it.
        if event in ("line", "return") and not frame.f_code.co_name.startswith("<"):
            self.finish_line()
            # After a return, the rest of the caller's line runs.
            self._begin_line(frame if event == "line" else frame.f_back)
        return self.trace


def effective_lines(handlers: Handlers, call: Call) -> list[Place] | None:
    """Returns the lines of a step that change or cause something, or else its last line."""
    step = Step(handlers, call.handler, call.me, call.choices, call.answers)
    process = handlers.process(handlers.codec.thaw(call.state), step)
    arguments = handlers.codec.thaw(call.arguments)
    tracer = _EffectTracer(handlers, process, step)

    error = run_traced(tracer.trace, lambda: invoke(handlers, call, process, arguments))
    frames = [] if error is None else handlers.design.inspection.user_frames(error)
    if frames:
        tracer.effective[frames[-1].filename, frames[-1].lineno or 0] = None
    tracer.finish_line()

    if isinstance(step.tasks, Tasks) and step.tasks.has_ignored_reply:
        return None

    places = list(tracer.effective)
    if not places and tracer.running:
        places = [tracer.running]
    return places


def uses_of_attributes(handlers: Handlers, call: Call) -> list[AttributeUse]:
    """Returns each use of a traced attribute in a step."""
    design = handlers.design
    uses: dict[AttributeUse, None] = {}

    def note(name: str, place: Place, is_assignment: bool) -> None:
        kind = "write" if is_assignment else "read"
        if design.tables.uses_whole(name, place):
            kind = "whole"
        if name in design.variables and design.inspection.is_own(place[0]):
            uses[AttributeUse(name, kind, place)] = None

    step = Step(handlers, call.handler, call.me, call.choices, call.answers)
    cls = with_uses(handlers.classes[call.me], note)
    process = handlers.process(handlers.codec.thaw(call.state), step, cls)
    # The step has run before, and its exception has been reported.
    with contextlib.suppress(Exception):
        invoke(handlers, call, process, handlers.codec.thaw(call.arguments))
    return list(uses)


def _error_of(handlers: Handlers, thing: object) -> Exception | None:
    """Returns why an object cannot be frozen as a state, or `None` if it can."""
    try:
        handlers.codec.freeze(thing, True)
    except (Unfreezable, _core.Aliased, _core.TooDeep) as error:
        return error
    return None


def _last_mention(handlers: Handlers, lines: list[Place], names: list[str]) -> Place:
    """Returns the last of `lines` that mentions one of these attributes, or else the very last."""
    attributes = handlers.design.inspection.attributes
    mentions = {place for name in names for place in attributes.get(name, ())}
    return next((line for line in reversed(lines) if line in mentions), lines[-1])


def unfreezable_state(
    handlers: Handlers, call: Call, attributes: dict[str, Any], error: Exception
) -> ProtocolError:
    """Explains why freezing the attributes after a step has raised `error`."""
    lines = _executed_lines(handlers, call, lambda now: _error_of(handlers, now) is not None)
    if isinstance(error, _core.Aliased):
        return NeedsReplay(_aliased(handlers, attributes, error.args[0]), lines[-1])

    # The culprit is the first attribute that fails in the same way when it is frozen alone.
    culprit = next(iter(attributes))
    for name, value in attributes.items():
        if type(_error_of(handlers, value)) is type(error):
            culprit = name
            break

    if isinstance(error, Unfreezable):
        verb = "holds" if len(handlers.codec.walk(attributes[culprit])) > 1 else "is"
        message = f"self.{culprit} {verb} {error.what}, which a state cannot hold. {error.advice}"
    else:
        message = f"self.{culprit} is nested ever more deeply. Bound it, or keep it flat."
    return NeedsReplay(message, _last_mention(handlers, lines, [culprit]))


def _aliased(handlers: Handlers, attributes: dict[str, Any], thing: object) -> str:
    """Says which attributes hold a mutable object that occurs twice, or that processes share."""
    holders = []
    for name, value in attributes.items():
        if any(part is thing for part in handlers.codec.walk(value)):
            holders.append(name)

    kind = type(thing).__name__
    if not holders:
        return f"The state holds one {kind} twice. Make two, or copy."
    shared = handlers.design.inspection.shared.get(id(thing))
    if shared:
        _, use = shared
        return f"The {kind} in self.{holders[0]} is {use.name}, which all processes share. Copy it."
    if len(holders) == 1:
        return f"self.{holders[0]} holds the same {kind} twice. Make two, or copy."

    first, second = holders[:2]
    first_prefix = "" if attributes[first] is thing else "A part of "
    second_prefix = "" if attributes[second] is thing else "a part of "
    both = f"{first_prefix}self.{first} and {second_prefix}self.{second}"
    return f"{both} are the same {kind}. Make two, or copy."


def changed_by_send(handlers: Handlers, call: Call) -> ProtocolError:
    """Returns the error for a `send` of a `ThresholdRounds` that changes an attribute."""

    def is_changed(now: dict[str, Any]) -> bool:
        return bool(_error_of(handlers, now)) or handlers.codec.freeze(Record(now)) != call.state

    message = "In ThresholdRounds, send cannot change the state. Change it in receive."
    return ProtocolError(message, _executed_lines(handlers, call, is_changed)[-1])


def changed_others(handlers: Handlers, call: Call) -> ProtocolError:
    """Returns the error for a change of `self.others`, which the next step would not see."""
    place = _last_mention(handlers, _executed_lines(handlers, call), ["others"])
    message = "self.others cannot be changed. Change a copy: self.peers = list(self.others)."
    return ProtocolError(message, place)
