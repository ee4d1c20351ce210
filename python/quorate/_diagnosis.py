"""Finds the line and the attribute at fault, by running a refused step again line by line."""

from __future__ import annotations

import contextlib
import linecache
import os
import sys
import tokenize
import traceback
from collections.abc import Callable
from types import FrameType
from typing import Any

from . import _core
from ._api import Step
from ._errors import Cancelled, Place, ProtocolError
from ._handlers import Call, Handlers
from ._objects import Record, Unfreezable

#: The most lines of code that are shown for one step.
LINES_MAX = 4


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
        handlers.invoke(call, process, arguments)
    except Cancelled:
        raise
    except BaseException:
        # The step is known to fail. Only its lines are wanted here.
        pass
    finally:
        sys.settrace(before)
    return lines or [handlers.subject.head(call.handler)]


def effective_lines(handlers: Handlers, call: Call) -> str:
    """Returns the last lines of a step that change or cause something, or else its last line.

    Each is its number and its text. The number has its file, unless that is the file of the class.
    """
    step = Step(handlers, call.handler, call.me, call.choices)
    process = handlers.process(handlers.codec.thaw(call.state), step)
    programs = {it.code for it in handlers.subject.programs.by_name.values()}
    #: The line that is running, and those that have had an effect.
    running: list[Place] = []
    effective: dict[Place, None] = {}

    def snapshot() -> Any:
        with contextlib.suppress(Unfreezable, _core.TooDeep):
            own = Record(it for it in vars(process).items() if not it[0].startswith("("))
            return handlers.codec.freeze(own), len(step.effects), len(step.draws)

    last = snapshot()

    def enter(frame: FrameType | None) -> None:
        nonlocal last
        if last != (last := snapshot()):
            effective.update(dict.fromkeys(running))
        if frame and handlers.subject.inspection.is_own(frame.f_code.co_filename):
            is_dispatch = frame.f_code in programs and frame.f_lineno == frame.f_code.co_firstlineno
            if frame.f_lineno and not (is_dispatch and running):
                running[:] = [(frame.f_code.co_filename, frame.f_lineno)]

    def trace(frame: FrameType, event: str, _: Any) -> Any:
        is_own = handlers.subject.inspection.is_own(frame.f_code.co_filename)
        if is_own and event in ("line", "return") and not frame.f_code.co_name.startswith("<"):
            enter(frame if event == "line" else frame.f_back)
        return trace if is_own else None

    before = sys.gettrace()
    sys.settrace(trace)
    try:
        handlers.invoke(call, process, handlers.codec.thaw(call.arguments))
    except Cancelled:
        raise
    except BaseException as error:
        frames = traceback.extract_tb(error.__traceback__)
        own = [it for it in frames if handlers.subject.inspection.is_own(it.filename)]
        effective.update({(it.filename, it.lineno or 0): None for it in own[-1:]})
    finally:
        sys.settrace(before)
    enter(None)
    if step.tasks and step.tasks.has_ignored_reply:
        return "ignores a reply for which it no longer waits"
    main = getattr(sys.modules.get(handlers.subject.cls.__module__), "__file__", None)

    def shown(file: str, line: int) -> str:
        is_other = main and file != main and os.path.isfile(file)
        place = f"{os.path.basename(file)}:{line}" if is_other else str(line)
        return f"{place}: {_without_comment(linecache.getline(file, line).strip())}".rstrip()

    return "\n".join(shown(*it) for it in [*(effective or running)][-LINES_MAX:])


def _without_comment(line: str) -> str:
    with contextlib.suppress(tokenize.TokenError, SyntaxError):
        for token in tokenize.generate_tokens(iter([line]).__next__):
            if token.type == tokenize.COMMENT:
                return line[: token.start[1]].rstrip()
    return line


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


def hidden_mistake(error: BaseException, place: Place) -> ProtocolError:
    kind, text = type(error).__name__, str(error).partition("\n")[0] or "this line fails"
    text = text if text.endswith(("?", ".")) else f"{text}."
    why = f"An except clause hides this {kind}, so the design would do less than it says."
    advice = f"Catch only what you expect, and write except {kind} if this is expected."
    return ProtocolError(f"{text[0].upper()}{text[1:]} {why} {advice}", place)


def nondeterministic(handlers: Handlers, call: Call) -> ProtocolError:
    return ProtocolError(
        f"{call.handler} gives different results for the same state and arguments. It may use only "
        "those, and self.choose for chance.",
        handlers.subject.head(call.handler),
    )
