"""Reads the automaton of a `ThresholdRounds` off its handlers, by running them down every path.

The result has the JSON form of `Automaton` in `crates/model/threshold/src/automaton.rs`.
"""

from __future__ import annotations

import json
from collections.abc import Callable
from typing import Any

from . import _core
from ._api import Step
from ._counts import Count, Oracle
from ._declaration import Declaration
from ._driver import Driver
from ._errors import ProtocolError
from ._objects import Record, attributes_of
from ._threshold import alphabet
from ._values import Value

#: The largest numbers of states, of paths through all handlers, and of messages in one step.
STATES_MAX, PATHS_MAX, MESSAGES_MAX = 1_000, 20_000, 32


#: The number of the decision `None`, as in `Value::BOTTOM`.
BOTTOM = 65535


def automaton(
    subject: Declaration, values: list[str]
) -> tuple[str, list[list[_core.Frozen]] | None]:
    """Returns the automaton and the messages of each step, or why there is none and `None`."""
    try:
        reader = _Reader(subject, values)
        frozen = [list(map(subject.codec.freeze, step)) for step in reader.messages]
        return json.dumps(reader.read()), frozen
    except ProtocolError as error:
        return str(error), None


class _Reader:
    def __init__(self, subject: Declaration, values: list[str]) -> None:
        self.subject, self.values, self.oracle = subject, values, Oracle()
        self.driver = Driver(subject, 2, 0, len(values), None, self.oracle)
        self.states: dict[_core.Frozen, int] = {}
        self.paths = 0
        with subject.refusing_exceptions("messages"):
            step = Step(self.driver, "messages", 0, ())
            blank = self.constant("__init__", lambda: self.driver.blank(step))
            steps = range(subject.cls.phase_rounds)
            self.messages = self.constant("messages", lambda: [alphabet(blank, it) for it in steps])
        if max(map(len, self.messages)) > MESSAGES_MAX:
            raise ProtocolError(f"it has over {MESSAGES_MAX} different messages: take fewer values")
        with subject.refusing_exceptions("phases"):
            self.phases, divisor = self.constant(
                "phases", lambda: (Count(0) + blank.phases())._integral()
            )
        if divisor != 1:
            raise ProtocolError("phases() is not always a whole number. Divide with //.")

    def tree(self, handler: Callable[[], Any], script: list[bool], asked: list[Any]) -> Any:
        """Runs a handler once for each sequence of answers that begins with `script`."""
        self.paths += 1
        if self.paths > PATHS_MAX:
            raise ProtocolError(f"its handlers have over {PATHS_MAX} paths: take fewer values")
        self.oracle.begin(script)
        leaf, questions = handler(), self.oracle.questions
        if self.oracle.failure:
            raise ProtocolError(self.oracle.failure)
        if questions[: len(asked)] != asked:
            raise ProtocolError("a handler is not a function of its state and its arguments")
        if len(questions) == len(asked):
            return {"leaf": leaf}
        asked = questions[: len(asked) + 1]
        yes, no = (self.tree(handler, [*script, answer], asked) for answer in (True, False))
        return yes if yes == no else {"test": [asked[-1], [yes, no]]}

    def constant(self, name: str, handler: Callable[[], Any]) -> Any:
        tree = self.tree(handler, [], [])
        if "leaf" not in tree:
            raise ProtocolError(f"the result of {name} depends on a comparison of counts")
        return tree["leaf"]

    def call(self, name: str, step: int, state: Any, arguments: Any = ()) -> tuple[int, Any]:
        """Runs a handler. Returns the number of the next state, and what it sent or decided."""
        codec = self.subject.codec
        after, effects, _, error, *_ = self.driver.step(
            name, 0, step + 1, state, codec.freeze(arguments), ()
        )
        if error:
            raise ProtocolError(f"on some path {name} raises {error}")
        before, attributes = codec.thaw(state), attributes_of(codec, after)
        # As in the engines, an attribute that held a value still does.
        for key, now in codec.thaw(after).items():
            is_value = type(now) is int and 0 <= now < len(self.values)
            if is_value and isinstance(before.get(key), Value):
                attributes[key] = Value(now)
        number = self.states.setdefault(codec.freeze(attributes), len(self.states))
        if len(self.states) > STATES_MAX:
            message = f"a process has over {STATES_MAX} states: keep no counter in the state"
            raise ProtocolError(message)
        results = (BOTTOM if it is None else it for _, it in codec.thaw(effects))
        return number, next(results, None)

    def rule(self, step: int, number: int, pending: list[tuple[int, int]]) -> list[Any]:
        state = list(self.states)[number]
        sent = self.constant("send", lambda: self.call("send", step, state)[1])

        def receive() -> dict[str, int | None]:
            after, output = self.call("receive", step, state)
            pending.append(((step + 1) % len(self.messages), after))
            return {"state": after, "output": None if output is None else int(output)}

        return [
            None if sent is None else self.messages[step].index(sent),
            self.tree(receive, [], []),
        ]

    def describe(self, state: _core.Frozen) -> str:
        def field(name: str, value: Any) -> str:
            if isinstance(value, bool):
                return name if value else f"not {name}"
            is_named = isinstance(value, Value) and value < len(self.values)
            return f"{name} = {self.values[value] if is_named else repr(value)}"

        return ", ".join(field(*it) for it in self.subject.codec.thaw(state).items())

    def read(self) -> dict[str, Any]:
        cls, empty = self.subject.cls, self.subject.codec.freeze(Record())

        def start(value: int) -> Any:
            return self.constant("start", lambda: self.call("start", -1, empty, (Value(value),))[0])

        initial = list(map(start, range(len(self.values))))
        rules: list[dict[int, Any]] = [{} for _ in self.messages]
        pending = [(0, number) for number in initial]
        while pending:
            step, number = pending.pop()
            if number not in rules[step]:
                rules[step][number] = self.rule(step, number, pending)
        king = cls.phase_rounds - 1 if cls.has_king else None
        body = {
            "schedule": {"prologue": 0, "phase": cls.phase_rounds, "king": king},
            "timing": {"synchronous": {"phases": self.phases, "rotates_king": True}},
            "states": list(map(self.describe, self.states)),
            "initial": initial,
            "steps": [{"messages": [], "rules": it} for it in rules],
        }
        return {
            "problem": "consensus",
            "values": self.values,
            "quotients": self.oracle.quotients,
            "body": {"rounds": body},
        }
