"""Calls the handlers of a class, with the arguments that each of them takes."""

from __future__ import annotations

from collections.abc import Sequence
from typing import Any, NamedTuple

from . import _core, _threshold
from ._api import Group, Inbox
from ._counts import Oracle
from ._declaration import Declaration


class Call(NamedTuple):
    """A handler with its arguments. In `receive` they are the pairs of sender and message."""

    handler: str
    me: int
    round: int
    state: _core.Frozen
    arguments: _core.Frozen
    choices: Sequence[int]


#: The state afterwards, the effects, the random choices, and the text of an exception.
Result = tuple[_core.Frozen, _core.Frozen, list[Any], str | None]


class Handlers(Group):
    """The handlers of a class in one group."""

    def __init__(
        self,
        subject: Declaration,
        n: int,
        f: int,
        values: int,
        last: int | None,
        oracle: Oracle | None,
    ) -> None:
        super().__init__(
            cls=subject.cls,
            codec=subject.codec,
            problem=subject.problem,
            in_rounds=subject.in_rounds,
            is_signed=subject.is_signed,
            n=n,
            f=f,
            values=values,
            oracle=oracle,
            _last=last,
        )
        self.subject = subject

    def invoke(self, call: Call, process: Any, arguments: tuple[Any, ...]) -> None:
        """Calls a handler. Its effects are recorded in its step."""
        step = process._quorate
        # An attribute may have the name of a handler.
        handler = getattr(type(process), call.handler)
        if self.subject.only_counts and call.handler == "receive":
            _threshold.receive(process, call.round, Inbox(arguments, step))
        elif self.subject.only_counts and call.handler == "send":
            if (message := _threshold.send(process, call.round)) is not None:
                step.effects.append(("broadcast", step.message(message, self.subject.head("send"))))
        elif call.handler == "receive":
            handler(process, call.round, Inbox(arguments, step))
        elif call.handler != "send":
            handler(process, *arguments)
        elif self.subject.sends_to_each:
            sent = ((to, handler(process, call.round, to)) for to in self.processes)
            place = self.subject.head("send")
            sent = ((to, step.message(it, place)) for to, it in sent if it is not None)
            step.effects.append(("send", dict(sent)))
        elif (message := handler(process, call.round)) is not None:
            step.effects.append(("broadcast", step.message(message, self.subject.head("send"))))
