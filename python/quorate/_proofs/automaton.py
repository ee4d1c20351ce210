"""Reads the automaton of a `ThresholdRounds` off its handlers, by running them down every path.

A proof for all n and f needs the protocol as a finite *automaton*: for each local state and each
*step* (a round within a phase), the message to send, and a decision tree for what is received. A
*test* of that tree compares linear expressions in n, f and the numbers of votes. A *leaf* has the
next state and the decision.

Handlers get those numbers as unknowns, which they can only compare (`_api/counts.py`). An *oracle*
answers each comparison from a *script*, so one run for each script finds every path. Paths with
contradictory answers are included, which adds behaviour and never removes any.

The result has the JSON form of `Automaton` in `crates/model/threshold/src/automaton.rs`.
"""

from __future__ import annotations

import json
from collections.abc import Callable
from typing import Any

from quorate import _core
from quorate._api.counts import Count, Oracle
from quorate._api.step import Step
from quorate._api.threshold import alphabet
from quorate._api.values import Value
from quorate._errors import ProtocolError
from quorate._execution.compiled.executor import CompiledExecutor
from quorate._execution.handlers import Handlers, Setup
from quorate._execution.interface import Call
from quorate._execution.runtime import Runtime
from quorate._freezing.objects import Record, attributes_of

#: The largest numbers of states, of paths through all handlers, and of messages in one step.
STATES_MAX = 1_000
PATHS_MAX = 20_000
MESSAGES_MAX = 32

#: The number of the decision `None`, as in `Value::BOTTOM`.
BOTTOM = 65535


def automaton(runtime: Runtime, values: list[str]) -> tuple[str, list[list[_core.Frozen]] | None]:
    """Returns the automaton and the messages of each step, or why there is none and `None`."""
    try:
        reader = _Reader(runtime, values)
        frozen = [list(map(runtime.codec.freeze, step)) for step in reader.messages]
        return json.dumps(reader.read()), frozen
    except ProtocolError as error:
        return str(error), None


class _Reader:
    """Explores the local states of a class. Its methods raise `ProtocolError` if they cannot."""

    def __init__(self, runtime: Runtime, values: list[str]) -> None:
        self.runtime = runtime
        #: The names of the values that can be proposed.
        self.values = values
        self.oracle = Oracle()
        # With an oracle, no handler can read n and f, so any size will do.
        self.handlers = Handlers(runtime, Setup(2, 0, len(values), None, {}), self.oracle)
        self.executor = CompiledExecutor(self.handlers)
        #: The number of each local state, in the order of discovery.
        self.states: dict[_core.Frozen, int] = {}
        self.paths = 0

        with runtime.refusing_exceptions("messages"):
            step = Step(self.handlers, "messages", 0, ())
            blank = self.constant("__init__", lambda: self.handlers.blank(step))
            steps = range(runtime.design.cls.phase_rounds)
            #: The messages that can be sent in each step.
            self.messages = self.constant(
                "messages", lambda: [alphabet(blank, number) for number in steps]
            )
        if max(map(len, self.messages)) > MESSAGES_MAX:
            raise ProtocolError(f"it has over {MESSAGES_MAX} different messages: take fewer values")

        with runtime.refusing_exceptions("phases"):
            # Adding `Count(0)` makes a count of a plain int too.
            self.phases, divisor = self.constant(
                "phases", lambda: (Count(0) + blank.phases())._integral()
            )
        if divisor != 1:
            raise ProtocolError("phases() is not always a whole number. Divide with //.")

    def tree(self, handler: Callable[[], Any], script: list[bool], asked: list[Any]) -> Any:
        """Returns a handler's decision tree, below the answers `script` to the tests `asked`."""
        assert len(script) == len(asked)
        self.paths += 1
        if self.paths > PATHS_MAX:
            raise ProtocolError(f"its handlers have over {PATHS_MAX} paths: take fewer values")

        self.oracle.begin(script)
        leaf = handler()
        questions = self.oracle.questions
        if self.oracle.failure:
            raise ProtocolError(self.oracle.failure)
        # After the same answers it must ask the same questions, or the script would be meaningless.
        if questions[: len(asked)] != asked:
            raise ProtocolError("a handler is not a function of its state and its arguments")
        if len(questions) == len(asked):
            return {"leaf": leaf}

        # It has asked more than the script answers, so the next question gets both answers.
        question = questions[len(asked)]
        if_yes = self.tree(handler, [*script, True], [*asked, question])
        if_no = self.tree(handler, [*script, False], [*asked, question])
        if if_yes == if_no:
            return if_yes
        return {"test": [question, [if_yes, if_no]]}

    def constant(self, name: str, handler: Callable[[], Any]) -> Any:
        """Returns the result of a handler, which must be the same on all its paths."""
        tree = self.tree(handler, [], [])
        if "leaf" not in tree:
            raise ProtocolError(f"the result of {name} depends on a comparison of counts")
        return tree["leaf"]

    def call(self, name: str, step: int, state: Any, arguments: Any = ()) -> tuple[int, Any]:
        """Runs a handler. Returns the number of the next state, and what it sent or decided."""
        codec = self.runtime.codec
        call = Call(name, 0, step + 1, state, codec.freeze(arguments), ())
        after, effects, _, error = self.executor.step(call).result
        if error:
            raise ProtocolError(f"on some path {name} raises {error}")
        number = self.number_of(after, before=state)

        # A handler in rounds has at most one effect: a broadcast, or a decision.
        for _, content in codec.thaw(effects):
            return number, BOTTOM if content is None else content
        return number, None

    def number_of(self, state: _core.Frozen, before: _core.Frozen) -> int:
        """Returns the number of the state that a step has made of `before`."""
        codec = self.runtime.codec
        earlier = codec.thaw(before)
        attributes = attributes_of(codec, state)

        # As in the engines, an attribute that held a `Value` still does if it gets an equal int.
        for name, value in codec.thaw(state).items():
            is_in_range = type(value) is int and 0 <= value < len(self.values)
            if is_in_range and isinstance(earlier.get(name), Value):
                attributes[name] = Value(value)

        number = self.states.setdefault(codec.freeze(attributes), len(self.states))
        if len(self.states) > STATES_MAX:
            message = f"a process has over {STATES_MAX} states: keep no counter in the state"
            raise ProtocolError(message)
        return number

    def rule(self, step: int, number: int, pending: list[tuple[int, int]]) -> list[Any]:
        """Returns the index of the message that a state sends in a step, and its decision tree.

        Each state that may follow is added to `pending`, with the next step.
        """
        state = list(self.states)[number]
        sent = self.constant("send", lambda: self.call("send", step, state)[1])
        message_index = None if sent is None else self.messages[step].index(sent)

        def receive() -> dict[str, int | None]:
            after, output = self.call("receive", step, state)
            pending.append(((step + 1) % len(self.messages), after))
            return {"state": after, "output": None if output is None else int(output)}

        return [message_index, self.tree(receive, [], [])]

    def describe(self, state: _core.Frozen) -> str:
        """Returns a state as a report shows it, such as "value = attack, not strong"."""
        fields = []
        for name, value in self.runtime.codec.thaw(state).items():
            if isinstance(value, bool):
                fields.append(name if value else f"not {name}")
            elif isinstance(value, Value) and value < len(self.values):
                fields.append(f"{name} = {self.values[value]}")
            else:
                fields.append(f"{name} = {value!r}")
        return ", ".join(fields)

    def start(self, value: int) -> Any:
        """Returns the number of the state in which a process with this input begins."""
        empty = self.runtime.codec.freeze(Record())
        # The step before the first is round 0.
        return self.constant("start", lambda: self.call("start", -1, empty, (Value(value),))[0])

    def read(self) -> dict[str, Any]:
        """Returns the automaton, with a rule for each step and state that can be reached."""
        initial = [self.start(value) for value in range(len(self.values))]
        rules: list[dict[int, Any]] = [{} for _ in self.messages]
        pending = [(0, number) for number in initial]
        while pending:
            step, number = pending.pop()
            if number not in rules[step]:
                rules[step][number] = self.rule(step, number, pending)

        cls = self.runtime.design.cls
        king = cls.phase_rounds - 1 if cls.has_king else None
        body = {
            "schedule": {"prologue": 0, "phase": cls.phase_rounds, "king": king},
            "timing": {"synchronous": {"phases": self.phases, "rotates_king": True}},
            "states": [self.describe(state) for state in self.states],
            "initial": initial,
            # `automaton.rs` fills in the labels of the messages.
            "steps": [{"messages": [], "rules": of_step} for of_step in rules],
        }
        return {
            "problem": "consensus",
            "values": self.values,
            "quotients": self.oracle.quotients,
            "body": {"rounds": body},
        }
