"""Serves the calls of services, for both executors."""

from __future__ import annotations

import difflib
from collections.abc import Callable
from typing import Any

from quorate._analysis.failed_calls import is_failed_call
from quorate._api.classes import Protocol
from quorate._api.remote_calls import Origin, Reply
from quorate._api.step import Step
from quorate._errors import BUGS, Cancelled, Error
from quorate._execution.handlers import Handlers


def method_of(handlers: Handlers, step: Step, process: int, name: str) -> Callable[..., Any] | None:
    """Returns the method that a call names, or `None` if its parameters are not known.

    Raises `AttributeError` if the process has no such method.
    """
    step.process(process)  # This raises `ValueError` if there is no such process.
    role = handlers.roles[process]
    if name in role.methods or role.has_unknown_methods:
        return role.signed_method(name)

    near = difflib.get_close_matches(name, role.methods, 1)
    if near:
        advice = f"Did you mean {near[0]}?"
    else:
        advice = "Only the public methods of a q.Service can be called, and no attribute be read"
    raise AttributeError(f"{role.cls.__name__} has no method {name} for others. {advice}")


def finish(
    handlers: Handlers,
    process: Any,
    origin: Origin | None,
    result: Any,
    error: BaseException | None,
) -> None:
    """Replies to the call that a method has served, if any. Raises `error` unless it is a reply."""
    step = process._quorate
    wants_reply = origin is not None and origin.number is not None
    if error is not None and is_failed_call(error):
        # Whoever has asked for the work gets the error, as from a real server. That is no bug.
        result = None
    elif error is not None:
        # An exception of Python or of a library is a bug of a service. As a reply it could go
        # unnoticed, because a quorum does not need every call. But an object that knows nothing of
        # Quorate, such as a database, answers with exceptions of any class.
        is_answer = handlers.design.inspection.is_own_class(type(error))
        if handlers.roles[step.me].factory is not None:
            is_answer |= isinstance(error, Exception) and not isinstance(error, BUGS)
        if not (wants_reply and is_answer) or isinstance(error, Error | Cancelled):
            raise error

    if origin and wants_reply:
        Protocol.send(process, origin.caller, Reply(origin.number, origin.method, result, error))
