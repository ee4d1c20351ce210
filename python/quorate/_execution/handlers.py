"""Calls the handlers of a class with the arguments that each takes. Both executors use it."""

from __future__ import annotations

from typing import Any, NamedTuple

from quorate._api import threshold
from quorate._api.classes import Inbox
from quorate._api.counts import Oracle
from quorate._api.step import Group, Step
from quorate._api.values import Process
from quorate._errors import ProtocolError
from quorate._execution.interface import Call
from quorate._execution.runtime import Runtime
from quorate._freezing.objects import Record


class Network(NamedTuple):
    """What handlers that wait must know of the fault model. `Group` explains the fields."""

    has_duplicates: bool = False
    has_restarts: bool = False
    merges_retries: bool = False
    is_synchronous: bool = False
    repeatable_requests: int = 0
    has_many_requests: bool = False


class Setup(NamedTuple):
    """All that a step depends on beside its call. A check may try several."""

    n: int
    f: int
    #: The number of values that can be proposed.
    values: int
    #: The bound on rounds, if the question has one.
    last: int | None
    #: The value of each parameter.
    settings: dict[str, object]
    network: Network = Network()
    #: The values of `REPLAY_SETTINGS`.
    replay_bounds: tuple[int, ...] = ()
    #: Whether the model has a resolution, so that two readings of replayed code can coincide.
    has_coarse_clock: bool = False

    def text(self) -> str:
        """Returns a text that differs between any two setups. Saved runs depend on it."""
        n, f, values, last, settings, network, replay_bounds, has_coarse_clock = self
        text = repr((n, f, values, last, settings, tuple(network), replay_bounds))
        return f"{text} with a resolution" if has_coarse_clock else text


class Handlers(Group):
    """The handlers of a class in one setup."""

    def __init__(self, runtime: Runtime, setup: Setup, oracle: Oracle | None = None) -> None:
        self.runtime = runtime
        self.design = design = runtime.design
        self.setup = setup
        #: The role of each process. The n processes of the class itself come first.
        self.roles = [design.members] * setup.n

        constants = dict(setup.settings)
        for role in design.roles:
            processes = tuple(Process(len(self.roles) + index) for index in range(role.count))
            constants[role.name] = processes[0] if role.is_single else processes
            self.roles += [role] * role.count
        super().__init__(
            classes=[role.cls for role in self.roles],
            guarantees=[role.guarantees for role in self.roles],
            constants={id(design.constants[name]): value for name, value in constants.items()},
            codec=runtime.codec,
            problem=design.problem.name,
            in_rounds=design.in_rounds,
            is_signed=design.is_signed,
            n=setup.n,
            f=setup.f,
            values=setup.values,
            oracle=oracle,
            _last=setup.last,
            has_clocks=design.model.clocks is not None,
            **setup.network._asdict(),
        )

        #: The result of `rounds()`. It is 0 without rounds, and in a proof for all sizes.
        self.rounds = self._count_rounds() if design.in_rounds and not oracle else 0
        self._last = setup.last or self.rounds

    def _count_rounds(self) -> int:
        """Returns the number of rounds, on which all processes must agree."""
        counts = []
        for me in range(self.n):
            with self.runtime.refusing_exceptions("rounds"):
                counts.append(self.blank(Step(self, "rounds", me, ())).rounds())

        count = counts[0]
        if type(count) is not int or not 0 < count < 65535 or counts.count(count) < self.n:
            message = (
                f"rounds() returned {count!r}. It must return a positive int, the same for all."
            )
            raise ProtocolError(message, self.design.head("rounds"))
        return count

    def repeats_requests(self, me: int) -> bool:
        """Returns true if an `on_input` that a crash leaves unfinished is made again."""
        may_repeat = self.repeatable_requests > 0 and self.roles[me].has_waiting_requests
        return may_repeat and self.may_restart(me)

    def may_restart(self, me: int) -> bool:
        """Returns true if the fault model of this check lets a process restart."""
        if not self.has_restarts:
            return False
        if any(role.restarts for role in self.roles):
            return self.roles[me].restarts

        # No class declares restarts, so they come from an option. That applies to the n processes,
        # and to the roles that may crash.
        return me < self.n or self.roles[me].f > 0

    def call_handler(self, call: Call, process: Any, arguments: tuple[Any, ...]) -> Any:
        """Calls the user's method for an event. Returns its coroutine if it is an `async def`."""
        step = process._quorate
        role = self.roles[call.me]
        if call.handler == "start":
            for name, value in role.defaults:
                setattr(process, name, value)
            process.__init__()

        name = call.handler
        if name == "action":
            name = arguments[0]
            arguments = ()
        elif name == "on_input" and not role.has_inputs:
            step.refuse(f"p{call.me} has no on_input. Write - for its input.")
        elif name == "on_input" and not role.takes_value:
            arguments = ()

        # It is looked up in the class, because an attribute may have the name of a handler.
        handler = getattr(type(process), name)
        if call.handler == "send":
            self._send_in_round(handler, process, call.round)
        elif call.handler == "start":
            coroutine = handler(process, *arguments)
            self.runtime.conditions.note_boot(role, process)
            return coroutine
        elif call.handler != "receive":
            return handler(process, *arguments)
        elif self.design.only_counts:
            threshold.receive(process, call.round, Inbox(arguments, step))
        else:
            handler(process, call.round, Inbox(arguments, step))
        return None

    def _send_in_round(self, send: Any, process: Any, round: int) -> None:
        """Records what the `send` of a `Rounds` returns as one effect. `None` is silence."""
        step = process._quorate
        design = self.design
        if design.sends_to_each and not design.only_counts:
            place = design.head("send")
            by_receiver = Record()
            for to in self.processes:
                message = send(process, round, to)
                if message is not None:
                    by_receiver[to] = step.message(message, place)
            step.effects.append(("send", by_receiver))
            return

        message = threshold.send(process, round) if design.only_counts else send(process, round)
        if message is not None:
            step.effects.append(("broadcast", step.message(message, design.head("send"))))
