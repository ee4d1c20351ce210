"""Serves the calls of services, for both executors."""

from __future__ import annotations

import difflib
from typing import Any

from quorate._analysis.failed_calls import is_failed_call
from quorate._api.classes import Protocol
from quorate._api.remote_calls import Origin, Reply
from quorate._api.step import Step
from quorate._errors import BUGS, Cancelled, Error


def method_of(step: Step, process: int, name: str) -> Any:
    """Returns the method that a call names, or `None` if its parameters are not known.

    Raises `AttributeError` if the process has no such method.
    """
    step.process(process)  # This raises `ValueError` if there is no such process.
    role = step.group.roles[process]  # type: ignore[attr-defined]
    if name in role.methods or role.has_unknown_methods:
        return role.signed_method(name)

    near = difflib.get_close_matches(name, role.methods, 1)
    if near:
        advice = f"Did you mean {near[0]}?"
    else:
        advice = "Only the public methods of a q.Service can be called, and no attribute be read"
    raise AttributeError(f"{role.cls.__name__} has no method {name} for others. {advice}")


def finish(process: Any, origin: Origin | None, result: Any, error: BaseException | None) -> None:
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
        is_answer = step.group.subject.inspection.is_own_class(type(error))
        if step.group.roles[step.me].factory is not None:
            is_answer |= isinstance(error, Exception) and not isinstance(error, BUGS)
        if not (wants_reply and is_answer) or isinstance(error, Error | Cancelled):
            raise error

    if origin and wants_reply:
        Protocol.send(process, origin.caller, Reply(origin.number, origin.method, result, error))
