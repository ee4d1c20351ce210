"""Calls the handlers of a class, with the arguments that each of them takes."""

from __future__ import annotations

import collections
import inspect
from collections.abc import Sequence
from typing import Any, NamedTuple

from . import _core, _threshold
from ._api import Group, Inbox
from ._ballots import with_footprints
from ._counts import Oracle
from ._declaration import Declaration
from ._objects import Record
from ._order import Different
from ._tasks import INCARNATION, Tasks
from ._values import Process


class Call(NamedTuple):
    """A handler with its arguments. In `receive` they are the pairs of sender and message."""

    handler: str
    me: int
    round: int
    state: _core.Frozen
    arguments: _core.Frozen
    choices: Sequence[int]
    #: Whether calls that time out in this step are sent again under their old numbers.
    is_retry: bool = False


class Model(NamedTuple):
    """What handlers that wait must know of the fault model. `Group` explains the fields."""

    has_duplicates: bool = False
    has_restarts: bool = False
    merges_retries: bool = False
    is_synchronous: bool = False
    repeatable_requests: int = 0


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
        settings: dict[str, Any],
        model: Sequence[Any],
    ) -> None:
        #: The role of each process, and the value of each parameter.
        self.roles, self.settings = [subject.members] * n, settings
        values_of = dict(settings)
        for role in subject.roles:
            names = tuple(Process(len(self.roles) + at) for at in range(role.count))
            values_of[role.name] = names[0] if role.is_single else names
            self.roles += [role] * role.count
        super().__init__(
            classes=[role.cls for role in self.roles],
            constants={id(subject.constants[name]): it for name, it in values_of.items()},
            codec=subject.codec,
            problem=subject.problem,
            in_rounds=subject.in_rounds,
            is_signed=subject.is_signed,
            n=n,
            f=f,
            values=values,
            oracle=oracle,
            _last=last,
            **Model(*model)._asdict(),
        )
        self.subject = subject
        #: The class whose instances run the handlers, if it is not the declared one.
        self.traced = subject.variables and with_footprints(subject.cls, subject.variables)

    def join(self, one: Result, other: Result, is_exact: bool) -> Result:
        """Returns a result that stands for both, or raises `Different`.

        Unless it `is_exact`, the two may differ in the order of lists in states and messages.
        """
        if one[2] != other[2] or bool(one[3]) != bool(other[3]):
            raise Different
        if one == other or one[3]:
            return one
        state = one[0].join(other[0])
        effects = self._join_effects(one[1], other[1], is_exact or self.subject.is_fifo)
        if state is None or is_exact and (state, effects) != one[:2]:
            raise Different
        return state, effects, one[2], None

    def _join_effects(self, one: _core.Frozen, other: _core.Frozen, is_fifo: bool) -> _core.Frozen:
        """Joins effects. Only those of one timer, one FIFO link, or the outputs have an order."""
        thaw, freeze = self.codec.thaw, self.codec.freeze
        has_broadcast = any(thaw(it.parts()[0]) == "broadcast" for it in one.parts())

        def channel(effect: _core.Frozen) -> tuple[str, Any]:
            name, operand = thaw(effect.parts()[0]), effect.with_plain_ints().parts()[1:2]
            if name in ("send", "broadcast"):
                return "link", None if has_broadcast or self.in_rounds else operand
            return ("timer", operand) if name.endswith("_timer") else ("output", None)

        def join(ours: _core.Frozen, theirs: _core.Frozen, is_sent: bool) -> _core.Frozen | None:
            if not is_sent:
                return ours if ours.join(theirs) == ours else None
            parts = tuple(map(_core.Frozen.join, ours.parts(), theirs.parts()))
            return freeze(parts) if all(parts) else None

        unmatched, joined = collections.defaultdict(list), []
        for effect in other.parts():
            unmatched[freeze(channel(effect))].append(effect)
        for effect in one.parts():
            key = channel(effect)
            is_sent, queue = key[0] == "link", unmatched[freeze(key)]
            next_ones = queue if is_sent and not is_fifo else queue[:1]
            joins = [join(effect, it, is_sent) for it in next_ones]
            joined.append(effect if effect in joins else next(filter(None, joins), None))
            if joined[-1] is None:
                raise Different
            del queue[joins.index(joined[-1])]
        if any(unmatched.values()):
            raise Different
        return freeze(tuple(joined))

    def invoke(self, call: Call, process: Any, arguments: tuple[Any, ...]) -> None:
        """Calls a handler. Its effects are recorded in its step."""
        if not self.subject.has_tasks:
            self._call_handler(call, process, arguments)
            return
        role = self.roles[call.me]
        repeats = bool(self.repeatable_requests) and role.has_waiting_requests
        repeats = repeats and self._may_restart(call.me)
        tasks = process._quorate.tasks = Tasks(process, self.subject.programs, call.is_retry)
        if repeats:
            request = call._replace(handler="on_input")
            tasks.on_input = lambda given: self._call_handler(request, process, given)
        with tasks.running():
            if call.handler == "start" and self._counts_boots(call.me):
                vars(process)[INCARNATION] = vars(process).get(INCARNATION, 0) + 1

            if call.handler == "on_input" and repeats:
                tasks.accept(arguments)
            elif not tasks.take(call.handler, arguments):
                result = self._call_handler(call, process, arguments)
                if inspect.iscoroutine(result):
                    tasks.begin(arguments[0] if call.handler == "action" else call.handler, result)

            if call.handler == "start" and repeats:
                tasks.repeat_requests(inspect.iscoroutinefunction(role.cls.on_input))

    def _may_restart(self, me: int) -> bool:
        role = self.roles[me]
        may_restart = (
            role.restarts or not any(it.restarts for it in self.roles) and (role.f or me < self.n)
        )
        return self.has_restarts and bool(may_restart)

    def _counts_boots(self, me: int) -> bool:
        """Returns true if a process may wait for replies, and may restart meanwhile."""
        return self._may_restart(me) and self.subject.coverage.makes_calls(self.roles[me])

    def _call_handler(self, call: Call, process: Any, arguments: tuple[Any, ...]) -> Any:
        step = process._quorate
        if call.handler == "start":
            for name, value in self.roles[call.me].defaults.items():
                setattr(process, name, value)
            process.__init__()
        name, role = call.handler, self.roles[call.me]
        if name == "action":
            name, arguments = arguments[0], ()
        elif name == "on_input" and not role.has_inputs:
            step.refuse(f"p{call.me} has no on_input. Write - for its input.")
        elif name == "on_input" and not role.takes_value:
            arguments = ()
        # An attribute may have the name of a handler.
        handler = getattr(type(process), name)
        if self.subject.only_counts and call.handler == "receive":
            _threshold.receive(process, call.round, Inbox(arguments, step))
        elif self.subject.only_counts and call.handler == "send":
            if (message := _threshold.send(process, call.round)) is not None:
                step.effects.append(("broadcast", step.message(message, self.subject.head("send"))))
        elif call.handler == "receive":
            handler(process, call.round, Inbox(arguments, step))
        elif call.handler != "send":
            return handler(process, *arguments)
        elif self.subject.sends_to_each:
            sent = ((to, handler(process, call.round, to)) for to in self.processes)
            place = self.subject.head("send")
            sent = ((to, step.message(it, place)) for to, it in sent if it is not None)
            step.effects.append(("send", Record(sent)))
        elif (message := handler(process, call.round)) is not None:
            step.effects.append(("broadcast", step.message(message, self.subject.head("send"))))
