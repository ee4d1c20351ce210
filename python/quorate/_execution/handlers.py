"""Calls the handlers of a class with the arguments that each takes, and compares their results.

Terms:

- A `Call` is an event at one process, such as a message or a timer, in a given state. States and
  messages are *frozen*: immutable trees, which can be *thawed* into Python objects.
- An *effect* is a tuple that a handler records, such as `("send", to, message)`.
- A handler that iterates over a set is run in several orders of it. The *join* of two such results
  is one result that stands for both. In it, a list whose order has varied is marked as unordered,
  so that later steps are run in the orders of that list too.
- A *task* is an `async def` handler that has begun and not ended (`_execution/compiled/tasks.py`).
"""

from __future__ import annotations

import collections
import inspect
import re
from collections.abc import Sequence
from traceback import walk_tb
from typing import Any, NamedTuple

from quorate import _core
from quorate._api import threshold
from quorate._api.classes import Inbox
from quorate._api.counts import Oracle
from quorate._api.instants import with_answers
from quorate._api.remote_calls import INCARNATION
from quorate._api.step import Group
from quorate._api.values import Process
from quorate._design.declaration import Declaration
from quorate._execution.compiled.tasks import Tasks
from quorate._execution.footprints import with_footprints
from quorate._freezing.objects import Record
from quorate._freezing.orders import Different
from quorate._source.places import Place, is_library


class Call(NamedTuple):
    """A handler with its arguments. In `receive` they are the pairs of sender and message."""

    handler: str
    me: int
    round: int
    state: _core.Frozen
    arguments: _core.Frozen
    choices: Sequence[int]
    #: The comparisons of instants that the search has decided (`_api/instants.py`).
    answers: Sequence[Any] = ()
    #: Whether calls that time out in this step are sent again under their old numbers.
    is_retry: bool = False


class Model(NamedTuple):
    """What handlers that wait must know of the fault model. `Group` explains the fields."""

    has_duplicates: bool = False
    has_restarts: bool = False
    merges_retries: bool = False
    is_synchronous: bool = False
    repeatable_requests: int = 0
    has_many_requests: bool = False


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
        replay_bounds: Sequence[int],
        has_coarse_clock: bool,
    ) -> None:
        #: The fields of `Bounds` in `_execution/replay/live_process.py`.
        self.replay_bounds = tuple(replay_bounds)
        #: Whether the model has a resolution, so that two readings of replayed code can coincide.
        self.has_coarse_clock = has_coarse_clock
        #: All that the steps of this object depend on, beside their calls, as a text.
        self.identity = repr((n, f, values, last, settings, tuple(model), self.replay_bounds))
        self.identity += " with a resolution" if has_coarse_clock else ""
        #: The value of each parameter.
        self.settings = settings
        #: The role of each process. The n processes of the class itself come first.
        self.roles = [subject.members] * n

        constants = dict(settings)
        for role in subject.roles:
            processes = tuple(Process(len(self.roles) + index) for index in range(role.count))
            constants[role.name] = processes[0] if role.is_single else processes
            self.roles += [role] * role.count
        super().__init__(
            classes=[role.cls for role in self.roles],
            constants={id(subject.constants[name]): value for name, value in constants.items()},
            codec=subject.codec,
            problem=subject.problem,
            in_rounds=subject.in_rounds,
            is_signed=subject.is_signed,
            n=n,
            f=f,
            values=values,
            oracle=oracle,
            _last=last,
            has_clocks=subject.clocks is not None,
            **Model(*model)._asdict(),
        )
        self.subject = subject
        #: For each class, a subclass that notes which attributes a step uses, if that can be done.
        self.traced: dict[type, type] = {}
        if subject.variables:
            for cls in subject.classes:
                self.traced[cls] = with_footprints(cls, subject.variables, subject.keyed)

    def join(self, first: Result, second: Result, is_exact: bool) -> Result:
        """Returns a result that stands for both, or raises `Different`.

        If it `is_exact`, `first` must already stand for `second`. Otherwise the two may differ in
        the order of lists in states and messages.
        """
        first_state, first_effects, first_draws, first_error = first
        second_state, second_effects, second_draws, second_error = second
        if first_draws != second_draws or bool(first_error) != bool(second_error):
            raise Different
        # Two exceptions violate the same requirement, whatever their texts are.
        if first == second or first_error:
            return first

        state = first_state.join(second_state)
        is_fifo = is_exact or self.subject.is_fifo
        effects = self._join_effects(first_effects, second_effects, is_fifo)
        if state is None:
            raise Different
        if is_exact and (state != first_state or effects != first_effects):
            raise Different
        return state, effects, first_draws, None

    def _join_effects(
        self, first: _core.Frozen, second: _core.Frozen, is_fifo: bool
    ) -> _core.Frozen:
        """Pairs the effects of two results, and returns their joins, or raises `Different`.

        The order of two effects can be observed only if they are on one *channel*: one timer, one
        FIFO link, or the outputs. So `for p in peers: self.send(p, m)` has one result, although
        `peers` is a set.
        """
        thaw = self.codec.thaw
        freeze = self.codec.freeze
        # A broadcast is on every link, so beside it all links are treated as one.
        has_broadcast = any(thaw(effect.parts()[0]) == "broadcast" for effect in first.parts())
        has_one_link = has_broadcast or self.in_rounds

        unmatched = collections.defaultdict(list)
        for effect in second.parts():
            unmatched[freeze(self._channel(effect, has_one_link))].append(effect)

        joined = []
        for effect in first.parts():
            channel = self._channel(effect, has_one_link)
            is_message = channel[0] == "link"
            queue = unmatched[freeze(channel)]
            partners = queue if is_message and not is_fifo else queue[:1]
            joins = [self._join_effect(effect, partner, is_message) for partner in partners]

            # An equal partner is best, because any other makes some list unordered.
            best = effect if effect in joins else next(filter(None, joins), None)
            if best is None:
                raise Different
            joined.append(best)
            del queue[joins.index(best)]

        if any(unmatched.values()):
            raise Different
        return freeze(tuple(joined))

    def _channel(self, effect: _core.Frozen, has_one_link: bool) -> tuple[str, Any]:
        """Returns the kind of an effect's channel, and its receiver or the name of its timer."""
        kind = self.codec.thaw(effect.parts()[0])
        operand = effect.with_plain_ints().parts()[1:2]
        if kind in ("send", "broadcast"):
            return "link", None if has_one_link else operand
        if kind in ("set_timer", "set_timer_at", "set_timer_between", "cancel_timer"):
            return "timer", operand
        return "output", None

    def _join_effect(
        self, effect: _core.Frozen, partner: _core.Frozen, is_message: bool
    ) -> _core.Frozen | None:
        """Returns the join of two effects, or `None`. Only a message may lose an order by that."""
        if not is_message:
            return effect if effect.join(partner) == effect else None

        # The parts are joined one by one, so that the tuple of the effect keeps its own order.
        parts = tuple(map(_core.Frozen.join, effect.parts(), partner.parts()))
        return self.codec.freeze(parts) if all(parts) else None

    def invoke(self, call: Call, process: Any, arguments: tuple[Any, ...]) -> None:
        """Gives an event to a process: to a task that waits for it, or else to its handler.

        The effects are recorded in the step of the process. Raises `Suspended` if the handler needs
        a reading or a comparison that the call does not have.
        """
        if not self.has_clocks:
            self._dispatch(call, process, arguments)
            return

        step = process._quorate
        try:
            with_answers(step, self._dispatch, call, process, arguments)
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

    def _dispatch(self, call: Call, process: Any, arguments: tuple[Any, ...]) -> None:
        if not self.subject.has_tasks:
            self.call_handler(call, process, arguments)
            return

        role = self.roles[call.me]
        tasks = Tasks(process, self.subject.programs, call.is_retry)
        process._quorate.tasks = tasks

        repeats_requests = self.repeats_requests(call.me)
        if repeats_requests:
            request = call._replace(handler="on_input")
            tasks.on_input = lambda given: self.call_handler(request, process, given)

        with tasks.running():
            # The number of the boot tells a reply to this life from one to an earlier life.
            if call.handler == "start" and self._counts_boots(call.me):
                vars(process)[INCARNATION] = vars(process).get(INCARNATION, 0) + 1

            if call.handler == "on_input" and repeats_requests:
                tasks.accept(arguments)
            elif not tasks.take(call.handler, arguments):
                result = self.call_handler(call, process, arguments)
                if inspect.iscoroutine(result):
                    name = arguments[0] if call.handler == "action" else call.handler
                    tasks.begin(name, result)

            if call.handler == "start" and repeats_requests:
                tasks.repeat_requests(inspect.iscoroutinefunction(role.cls.on_input))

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

    def _counts_boots(self, me: int) -> bool:
        """Returns true if a process may wait for replies, and may restart meanwhile."""
        return self.may_restart(me) and self.subject.coverage.makes_calls(self.roles[me])

    def call_handler(self, call: Call, process: Any, arguments: tuple[Any, ...]) -> Any:
        """Calls the user's method for an event. Returns its coroutine if it is an `async def`."""
        step = process._quorate
        role = self.roles[call.me]
        if call.handler == "start":
            for name, value in role.defaults.items():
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
            self.subject.tested_fields.note_boot(role, process)
            return coroutine
        elif call.handler != "receive":
            return handler(process, *arguments)
        elif self.subject.only_counts:
            threshold.receive(process, call.round, Inbox(arguments, step))
        else:
            handler(process, call.round, Inbox(arguments, step))
        return None

    def _send_in_round(self, send: Any, process: Any, round: int) -> None:
        """Records what the `send` of a `Rounds` returns as one effect. `None` is silence."""
        step = process._quorate
        subject = self.subject
        if subject.sends_to_each and not subject.only_counts:
            place = subject.head("send")
            by_receiver = Record()
            for to in self.processes:
                message = send(process, round, to)
                if message is not None:
                    by_receiver[to] = step.message(message, place)
            step.effects.append(("send", by_receiver))
            return

        message = threshold.send(process, round) if subject.only_counts else send(process, round)
        if message is not None:
            step.effects.append(("broadcast", step.message(message, subject.head("send"))))


def _raising_place(error: BaseException) -> Place | None:
    """Returns the innermost line of the user's code that an exception has come through."""
    frames = [(frame.f_code.co_filename, line) for frame, line in walk_tb(error.__traceback__)]
    return next((place for place in reversed(frames) if not is_library(place[0])), None)
