"""Gives an event to a process: to a task that waits for it, or else to its handler."""

from __future__ import annotations

import inspect
import re
from traceback import walk_tb
from typing import Any

from quorate._api.instants import with_answers
from quorate._api.remote_calls import INCARNATION
from quorate._execution.compiled.tasks import Tasks
from quorate._execution.handlers import Handlers
from quorate._execution.interface import Call
from quorate._source.places import Place, is_library


def invoke(handlers: Handlers, call: Call, process: Any, arguments: tuple[Any, ...]) -> None:
    """Runs the code for an event. Its effects are recorded in the step of the process.

    Raises `Suspended` if that needs a reading or a comparison which the call does not have.
    """
    if not handlers.has_clocks:
        _dispatch(handlers, call, process, arguments)
        return

    step = process._quorate
    try:
        with_answers(step, _dispatch, handlers, call, process, arguments)
    except TypeError as error:
        # A library such as `json` wants a number, and real code would have given it one.
        if not re.search(r"\b(Instant|Elapsed)\b", str(error)) or "NoneType" in str(error):
            raise
        message = f"A time from the clock is no number here: {error}. Keep the instant itself."
        step.refuse(message, _raising_place(error))

    # All instants have one text in a search, so whatever is computed from it would be wrong.
    # A failed assertion has raised by now, and so may show one.
    if step.shown_instant:
        message = (
            "This line takes the text of an instant, which has none in a search. Keep the "
            "instant itself, or only print or log it."
        )
        step.refuse(message, step.shown_instant)


def _dispatch(handlers: Handlers, call: Call, process: Any, arguments: tuple[Any, ...]) -> None:
    if not handlers.design.has_tasks:
        handlers.call_handler(call, process, arguments)
        return

    role = handlers.roles[call.me]
    tasks = Tasks(handlers, process, call.is_retry)
    process._quorate.tasks = tasks

    repeats_requests = handlers.repeats_requests(call.me)
    if repeats_requests:
        request = call._replace(handler="on_input")
        tasks.on_input = lambda given: handlers.call_handler(request, process, given)

    with tasks.running():
        # The number of the boot tells a reply to this life from one to an earlier life.
        if call.handler == "start" and _counts_boots(handlers, call.me):
            vars(process)[INCARNATION] = vars(process).get(INCARNATION, 0) + 1

        if call.handler == "on_input" and repeats_requests:
            tasks.accept(arguments)
        elif not tasks.take(call.handler, arguments):
            result = handlers.call_handler(call, process, arguments)
            if inspect.iscoroutine(result):
                name = arguments[0] if call.handler == "action" else call.handler
                tasks.begin(name, result)

        if call.handler == "start" and repeats_requests:
            tasks.repeat_requests(inspect.iscoroutinefunction(role.cls.on_input))


def _counts_boots(handlers: Handlers, me: int) -> bool:
    """Returns true if a process may wait for replies, and may restart meanwhile."""
    return handlers.may_restart(me) and handlers.design.coverage.makes_calls(handlers.roles[me])


def _raising_place(error: BaseException) -> Place | None:
    """Returns the innermost line of the user's code that an exception has come through."""
    frames = [(frame.f_code.co_filename, line) for frame, line in walk_tb(error.__traceback__)]
    return next((place for place in reversed(frames) if not is_library(place[0])), None)
