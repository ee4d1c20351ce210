"""Lists the messages that a traitor can send."""

from __future__ import annotations

import functools
import inspect
from typing import Any

from quorate._api.step import READS_ME, Step
from quorate._errors import ProtocolError
from quorate._execution.handlers import Handlers
from quorate._execution.interface import Call, Report, Result
from quorate._execution.lies_from_annotations import MessageType


class Traitors:
    """The lies in one setup."""

    def __init__(self, handlers: Handlers) -> None:
        self._handlers = handlers
        self._runtime = handlers.runtime
        self._design = handlers.design
        self._codec = handlers.codec
        #: The type of the lies to each class, once a traitor has needed it.
        self._message_types: dict[type, MessageType] = {}

    def lies(self, call: Call) -> Report:
        """Returns a result whose effects are the set of the messages that a traitor can send."""
        lies = functools.partial(self._list_lies, call)
        # The user's `lies()` may depend on the order of a set in what the traitors have received.
        if self._design.has_own_lies:
            return self._runtime.orders.call(lies, call.arguments, self._design.head("lies"))
        return lies(self._codec.thaw(call.arguments))

    def _list_lies(self, call: Call, thawed: Any) -> Report:
        """Does the work of `lies`, with the user's `lies()` or else from the type of messages."""
        to, traitors, received = thawed
        design = self._design
        step = Step(self._handlers, "lies", call.me, ())
        if design.has_services:
            message = "Traitors cannot make or answer calls. Write the protocol with messages."
            raise ProtocolError(message, design.head("start"))

        if design.has_own_lies:
            messages = self._call_lies(step, call.round, to, received)
            step.reads = READS_ME
        else:
            with self._runtime.refusing_exceptions("send" if design.in_rounds else "on_message"):
                # `to` is `None` if all receivers have the same class.
                message_type = self._type_of_messages(self._handlers.classes[to or 0])
                messages = message_type.lies(traitors or (), received) if message_type else []
        self._runtime.has_lied = True

        # In rounds `None` means silence, which the engines try anyway.
        if design.in_rounds:
            messages = [message for message in messages if message is not None]
        frozen = {step.freeze("lie", message, design.head("lies")) for message in messages}
        return Report(Result(call.state, self._codec.freeze(frozen), []), step.reads, 0)

    def _call_lies(self, step: Step, round: int, to: Any, received: Any) -> list[Any]:
        """Calls the user's `lies()`, with arguments by name, or else with `round` and `to`."""
        available = {"round": round, "to": to, "received": list(received or ())}
        with self._runtime.refusing_exceptions("lies"):
            lies = self._design.cls.lies
            names = list(inspect.signature(lies).parameters)[1:]
            if not set(names) <= available.keys():
                names = ["round", "to"]
            return list(lies(self._handlers.blank(step), *(available[name] for name in names)))

    def _type_of_messages(self, receiver: type) -> MessageType | None:
        """Returns the annotated type of the messages to a class, or `None` if it takes none."""
        handler = getattr(receiver, "send" if self._design.in_rounds else "on_message", None)
        if handler and receiver not in self._message_types:
            self._message_types[receiver] = MessageType(
                handler, self._handlers, self._design.is_graded
            )
        return self._message_types.get(receiver)

    def audit(self, is_violated: bool) -> None:
        """Raises `ProtocolError` unless a traitor could send all that a correct process has sent.

        Otherwise a proof would miss attacks. A counterexample stands even if the type of the lies
        is too narrow.
        """
        for receiver, message_type in self._message_types.items():
            for message in map(self._codec.thaw, sorted(self._handlers.sent[receiver])):
                message_type.check_attributes(message)
                if not is_violated:
                    message_type.check_sent(message)
