"""Takes the steps of a process that is *replayed*, because its state is not plain data.

Real coroutines, locks and the objects of libraries cannot be copied. So the state of such a process
is its *history*: the events that it has had, with the results of its choices. A step repeats that
history on a new event loop (`live_process.py`), and then adds one event. Each repeated event must
do what it did the first time, or else there is no verdict.

The frozen state has only the name of the history, and a copy of each attribute that is plain data,
for predicates and reports. Equal situations with different histories stay different states, so
loops are bounded. But once a process has no task and only plain data, its history is dropped.

A step usually runs the whole cascade of its event (see `live_process.py` for that word). It stops
earlier:

- before the second callback that changes what a predicate reads, so that no state goes unjudged;
- by a choice, before any turn that another event could join. That is offered only if the cascade
  has two foreign callbacks, because with one the two events might as well come one after the other.
  The exception is an event that acts in its first turn: an interruption, or a plain handler.
"""

from __future__ import annotations

import collections
import contextlib
import dataclasses
import threading
from collections.abc import Sequence
from types import FrameType
from typing import Any, NamedTuple

from quorate import _core
from quorate._api.instants import Suspended, with_answers
from quorate._api.remote_calls import (
    ABANDONED,
    INCARNATION,
    REQUESTS,
    RESUMABLE,
    WAITING,
    OpenCall,
    Reply,
)
from quorate._api.step import READS_ME, Draw, Step
from quorate._design.coverage import Mistakes
from quorate._design.design import Design
from quorate._errors import Cancelled, ProtocolError, Unfreezable
from quorate._execution.handlers import Handlers
from quorate._execution.interface import AttributeUse, Call, Executor, Repetition, Report, Result
from quorate._execution.isolation.module_state import one_at_a_time
from quorate._execution.listings import run_traced
from quorate._execution.refusals import hidden_mistake, nondeterministic
from quorate._execution.replay.clock_and_chance import Numbers, read_engine_clock
from quorate._execution.replay.iteration_bounds import BoundMet
from quorate._execution.replay.live_process import (
    CALLBACKS_MAX,
    GO_ON,
    SPINNING_CALLBACKS_MAX,
    Live,
)
from quorate._execution.replay.states import BEYOND_BOUNDS, HISTORY, OPTIONAL, Hidden
from quorate._execution.replay.with_floats import Event, FloatRepetition
from quorate._execution.runtime import Runtime
from quorate._execution.stacks import waiting_frame, waiting_place
from quorate._freezing.objects import Record, attributes_of
from quorate._source.places import PACKAGE, Place, is_library, is_of_python

#: The number of processes that are kept alive, so that one next step of each needs no replay.
KEPT_MAX = 200

#: The number of steps that are run once more after the check. A replay has repeated most of its
#: steps already, and each further time is slow.
AUDITED_MAX = 10

#: The modules whose objects a copy replaces faithfully, beside the user's own.
_PLAIN_MODULES = ("builtins", "collections", "fractions", "types", PACKAGE)


@dataclasses.dataclass(eq=False)
class History:
    """An event with all that came before it."""

    executor: ReplayExecutor
    #: Without an earlier history, the process begins in the state of `event`.
    earlier: History | None
    event: Call
    draws: tuple[int, ...]
    #: The number of callbacks that have run since the event.
    callbacks: int
    #: Whether the step has stopped there by a choice.
    is_chosen_stop: bool = False
    #: What the process has done and become. A repetition must give the same.
    outcome: _core.Frozen | None = None
    #: The calls whose replies it awaits.
    calls: frozenset[OpenCall] = frozenset()
    has_tasks: bool = False
    name: str = ""

    def events(self) -> list[History]:
        """Returns the history after each of its events, the earliest first."""
        events = [self]
        while events[-1].earlier is not None:
            events.append(events[-1].earlier)
        return events[::-1]


class Histories:
    """The histories of all processes of one check, and the processes that are kept alive."""

    def __init__(self) -> None:
        self.by_name: dict[str, History] = {}
        self._keys: dict[str, _core.Frozen] = {}
        #: By the name of its history and its thread, because `sqlite3` keeps to one thread.
        self._kept: collections.OrderedDict[tuple[str, int], Live] = collections.OrderedDict()

    def add(self, history: History, key: _core.Frozen) -> History:
        """Names a history after its content, and returns the first one that has had that content.

        A name must not depend on the order of the search, because a saved run has it.
        """
        number = hash(key) % 2**64
        while self._keys.setdefault(f"{number:x}", key) != key:
            number += 1
        assert history.outcome is not None, "a repetition needs something to be compared with"
        history.name = f"{number:x}"
        return self.by_name.setdefault(history.name, history)

    def keep(self, history: History, live: Live) -> None:
        """Keeps a process that has just had a history."""
        assert self.by_name.get(history.name) is history, "only a named history is looked up"
        assert history.callbacks == len(live.marks), "the process has run as far as its history"
        older = self._kept.pop((history.name, threading.get_ident()), None)
        self._kept[history.name, threading.get_ident()] = live
        if older is None and len(self._kept) > KEPT_MAX:
            _, older = self._kept.popitem(last=False)
        if older is not None:
            older.close()

    def take(self, history: History) -> Live | None:
        """Returns a kept process with this history, which is then no longer kept."""
        return self._kept.pop((history.name, threading.get_ident()), None)

    def has_kept(self) -> bool:
        """Returns true if any process is kept."""
        return bool(self._kept)

    def close(self) -> None:
        """Ends the processes that are kept."""
        # A handler that never returns keeps the lock, and its check is given up.
        if not one_at_a_time.acquire(timeout=1):
            return
        try:
            # Each process must end here, also if an earlier one has been refused.
            with contextlib.ExitStack() as closing:
                while self._kept:
                    closing.callback(self._kept.popitem()[1].close)
        finally:
            one_at_a_time.release()


class _Attempt(NamedTuple):
    """A process after it has taken an event, or has gone on."""

    live: Live
    step: Step
    #: The number of callbacks since the latest event that had run before this step.
    first_callback: int
    #: The number of callbacks at which it should have stopped, if it has run one too many.
    overshot: int | None


class _Stop(NamedTuple):
    """Where a step ends within its cascade."""

    #: The number of callbacks since the event, or `None` if the step ends where its attempt has.
    callbacks: int | None
    is_chosen: bool
    #: The bound that it is beyond, if there is one.
    beyond: BoundMet | None = None


class ReplayExecutor(Executor):
    """The steps of the replayed processes in one setup."""

    def __init__(self, handlers: Handlers, histories: Histories) -> None:
        self._handlers = handlers
        self._runtime = handlers.runtime
        self._design = handlers.design
        self._codec = handlers.codec
        self._histories = histories
        self._setup_text = handlers.setup.text()
        self._go_on = self._codec.freeze((GO_ON,))
        #: The bounds that some step has gone beyond.
        self.bounds_met: set[BoundMet] = set()
        #: The phrases for what some process has repeated as if it would never end.
        self.endless: set[str] = set()
        self._repetition = FloatRepetition(handlers, self._new_live, self._run_event)
        #: Each set of points that some step has run with floats too.
        self._confirmed: set[int] = set()
        self._audited: list[tuple[Call, Result]] = []

    def step(self, call: Call) -> Report:
        result, points = self.take(call)
        if len(self._audited) < AUDITED_MAX:
            self._audited.append((call, result))
        return Report(result, READS_ME, points)

    def audit(self) -> None:
        for call, result in reversed(self._audited):
            if self.take(call)[0] != result:
                raise nondeterministic(self._design, call)

    def repetition(self) -> Repetition:
        return _ShownSteps(self, self._design)

    def uses(self, call: Call) -> list[AttributeUse]:
        return []

    def take(self, call: Call, is_shown: bool = False) -> tuple[Result, int]:
        """Returns the result of a call, and the points of the code that it has run.

        A step that `is_shown` uses nothing of the search, and is repeated with plain numbers.
        """
        unchanged = (call.state, self._codec.freeze(()))
        history = self._history_of(call)
        # A search for symmetry gives one process the state of another.
        if history and history.event.me != call.me:
            return Result(*unchanged, [], "the history of another process"), 0
        ignored = self._if_ignored(call, history)
        if ignored is not None:
            return Result(ignored, unchanged[1], []), 0

        step = Step(self._handlers, call.handler, call.me, call.choices, call.answers)
        points = 0
        mistakes: Mistakes = {}
        with one_at_a_time:
            # The engines run a step again after it has asked for the clock, so it asks at once.
            is_numeric = self._handlers.roles[call.me].name in dict(
                self._runtime.choices.with_floats
            )
            if (
                is_numeric
                and self._handlers.has_clocks
                and not (call.choices or self._goes_on(call))
            ):
                with_answers(step, read_engine_clock, step)

            live = self._live(call, history, may_use_kept=not is_shown)
            try:
                attempt, points = self._design.coverage.trace(
                    self._run_first, live, step, call, mistakes=mistakes
                )
                self._refuse_hidden(live, mistakes)
                draw_count = len(step.draws)
                stop = self._choose_stop(call, history, attempt)
            except (ProtocolError, Cancelled):
                live.close()
                raise
            except BaseException as error:
                try:
                    if step.refusal:
                        raise step.refusal from None
                    self._confirm(live, self._history_after(call, history, live, step.draws))
                finally:
                    live.close()
                return Result(
                    *unchanged, step.draws, self._runtime.describe(_only_cause(error))
                ), points
            finally:
                self._design.inspection.check_shared(call.handler)
                self._runtime.module_state.check()

            if stop.callbacks is not None:
                live.close()
                live = self._again(call, history, step.draws[:draw_count], stop.callbacks)
                draw_count = len(live.step.draws)

            # To repeat each step would triple the time of a search. But where a `Time` lets code do
            # less, that usually happens on every path through the same lines.
            if is_shown or (live.world.has_open_times and points not in self._confirmed):
                self._confirmed.add(points)
                draws = live.step.draws[:draw_count]
                try:
                    self._confirm(live, self._history_after(call, history, live, draws))
                except ProtocolError:
                    live.close()
                    raise

            points |= self._changes(live)
            state, effects = self._conclude(call, history, live, draw_count, stop)
            return Result(state, effects, step.draws), points

    def _confirm(self, live: Live, history: History) -> None:
        """Raises `NeedsNumbers` unless a process would have the same history with floats."""
        if live.world.has_open_times:
            self.replay_with_numbers(history, live).close()

    def replay_with_numbers(self, history: History, original: Live) -> Live:
        """Returns a process that has had the history of `original` with floats for its times.

        Raises `NeedsNumbers` if it does anything else then.
        """
        events = [Event(past.event, past.draws, past.callbacks) for past in history.events()]
        return self._repetition.with_numbers(events) or original.need_numbers()

    def _run_event(self, live: Live, step: Step, event: Event) -> None:
        # With floats it may take another path, and so change other state of a package.
        live.use_step(step)
        with live.activated(), self._runtime.module_state.following():
            self._run_with_answers(live, event.call, event.callbacks)
            live.publish()

    def _goes_on(self, call: Call) -> bool:
        """Returns true if a call lets a stopped cascade go on."""
        return call.handler in ("action", "on_timer") and call.arguments == self._go_on

    def _history_of(self, call: Call) -> History | None:
        """Returns the history that the state of a call names, or `None` if it is plain data."""
        name = attributes_of(self._codec, call.state).get(HISTORY)
        if name is None or call.handler == "start":
            return None
        return self._histories.by_name[self._codec.thaw(name)]

    def _hidden_attribute(self, state: _core.Frozen, name: str, default: object) -> Any:
        frozen = attributes_of(self._codec, state).get(name)
        return default if frozen is None else self._codec.thaw(frozen)

    def _if_ignored(self, call: Call, history: History | None) -> _core.Frozen | None:
        """Returns the state after an event that the code never sees, or `None` for any other."""
        if call.handler == "action":
            # An action that waits does not begin again.
            [name] = self._codec.thaw(call.arguments)
            return call.state if name in self._hidden_attribute(call.state, WAITING, ()) else None
        if call.handler != "on_message":
            return None

        sender, message = self._codec.thaw(call.arguments)
        if type(message) is not Reply or (history and (sender, message.number) in history.calls):
            return None
        attributes = attributes_of(self._codec, call.state)
        attributes[ABANDONED] = self._unanswered(call, [])
        if not attributes[ABANDONED]:
            del attributes[ABANDONED]
        return self._codec.freeze(attributes)

    def _unanswered(self, call: Call, new_calls: Sequence[OpenCall]) -> tuple[OpenCall, ...]:
        """Returns the calls whose replies may be in flight after a step, awaited or not."""
        if self._handlers.has_duplicates:
            return ()
        calls = {*self._hidden_attribute(call.state, ABANDONED, ()), *new_calls}
        if call.handler == "on_message":
            sender, message = self._codec.thaw(call.arguments)
            if type(message) is Reply:
                calls.discard((sender, message.number))
        return tuple(sorted(calls))

    def _new_live(self, call: Call, numbers: Numbers | None = None) -> Live:
        """Returns a process in the state of a call, which must be plain data."""
        attributes = self._codec.thaw(call.state)
        assert call.handler == "start" or HISTORY not in attributes, "its tasks would be lost"
        attributes.pop(ABANDONED, None)
        return Live(self._handlers, call.me, attributes, call.handler != "start", numbers)

    def _live(self, call: Call, history: History | None, may_use_kept: bool = True) -> Live:
        """Returns a process that is in the state of a call, and that nobody else has."""
        if history is None:
            return self._new_live(call)
        kept = self._histories.take(history) if may_use_kept else None
        assert kept is None or len(kept.marks) == history.callbacks, "a kept process has not run"
        return kept or self.replay(history)

    def replay(self, history: History) -> Live:
        """Returns a new process that has had a history. Raises `ProtocolError` if it differs."""
        events = history.events()
        live = self._new_live(events[0].event)
        for past in events:
            call = past.event
            step = Step(self._handlers, call.handler, call.me, past.draws)
            try:
                self._run(live, step, call, past.callbacks, is_repeated=True)
                self._publish(live)
                is_same = len(step.draws) == len(past.draws) and self._outcome(live) == past.outcome
            except BaseException as error:
                if isinstance(error, Cancelled) and not isinstance(error, Suspended):
                    raise
                is_same = False
            if not is_same:
                divergence = self._divergence(past, live)
                live.close()
                raise divergence
        return live

    def _divergence(self, history: History, live: Live) -> ProtocolError:
        """Returns the error for an event that has done something else when it was repeated."""
        role = self._handlers.roles[history.event.me]
        return ProtocolError(
            f"{role.cls.__name__} does not repeat itself: after the same events, it has sent, "
            "stored or waited for something else. A check runs this code again from its start, so "
            "it may not keep state in Python's own modules or in C, use id(), iterate over a set "
            f"of objects, or read a file that changes.{self._runtime.module_state.suspects()} "
            "There is no verdict.",
            waiting_place(live.last_task) or self._design.head(history.event.handler),
        )

    def _run_first(self, live: Live, step: Step, call: Call) -> _Attempt:
        """Takes a step for the first time, and runs its cascade as far as one step may."""
        live.use_step(step)
        with live.activated(), self._runtime.module_state.following():
            return self._run_with_answers(live, call, None)

    def _run(
        self, live: Live, step: Step, call: Call, callbacks: int, is_repeated: bool = False
    ) -> _Attempt:
        """Runs a cascade until it has had so many callbacks, or is idle."""
        live.use_step(step)
        with live.activated(is_repeated):
            return self._run_with_answers(live, call, callbacks)

    def _run_with_answers(self, live: Live, call: Call, callbacks: int | None) -> _Attempt:
        if self._handlers.has_clocks:
            return with_answers(live.step, self._run_callbacks, live, call, callbacks)
        return self._run_callbacks(live, call, callbacks)

    def _run_callbacks(self, live: Live, call: Call, callbacks: int | None) -> _Attempt:
        step = live.step
        if not self._goes_on(call):
            live.poll(call)
        first = len(live.marks)
        watched = self._runtime.watched_attributes
        watch = _Watch(self._runtime, live, watched) if callbacks is None else None

        # A condition does not divide steps, because a saved run must repeat without it.
        tested = self._runtime.conditions
        wider = None
        if watch and watched is not None and not tested.names <= watched:
            wider = _Watch(self._runtime, live, watched | tested.names)

        while not live.is_idle() and len(live.marks) != callbacks:
            live.run_callback()
            if step.suspended is not None:
                raise Suspended(step.suspended)
            if watch and watch.has_missed_a_state():
                return _Attempt(live, step, first, len(live.marks) - 1)
            if wider and wider.has_missed_a_state():
                tested.note_missed_state()

            most = SPINNING_CALLBACKS_MAX if live.is_spinning else CALLBACKS_MAX
            if len(live.marks) % most == 0 and not live.is_idle():
                live.spin()
                if callbacks is None:
                    break

        live.start_ahead()
        if step.suspended is not None:
            raise Suspended(step.suspended)
        return _Attempt(live, step, first, None)

    def _refuse_hidden(self, live: Live, mistakes: Mistakes) -> None:
        """Refuses a bug that a broad `except` has caught, because the code would do less."""
        for mistake, place in mistakes.items():
            if place and not live.is_pending(mistake):
                # It may be a `Time` that is at fault. If not, the refusal comes again with floats.
                if live.world.has_open_times and isinstance(mistake, TypeError):
                    live.need_numbers()
                raise hidden_mistake(mistake, place, has_event_loop=True)

    def _choose_stop(self, call: Call, history: History | None, attempt: _Attempt) -> _Stop:
        """Chooses where a step stops: where it must, or before a turn that an event could join."""
        live, step, first, overshot = attempt
        usual = _Stop(overshot, is_chosen=False)
        foreign = [index for index, mark in enumerate(live.marks) if mark.is_foreign]
        # The step that has chosen the last stop could have chosen each later one too.
        was_offered = self._goes_on(call) and history is not None and history.is_chosen_stop
        # Each step of a loop that spins ends with a stop anyway. The first one tells of the bound.
        if not foreign or was_offered or (live.is_spinning and self._goes_on(call)):
            return usual

        # After its last foreign callback, an event might as well come when the loop is idle.
        end = foreign[-1] + 1 if overshot is None else overshot
        start = first + 1 if self._goes_on(call) else 0
        turns = [index for index in range(start, end) if live.marks[index].may_be_overlapped]
        if len(foreign) == 1:
            turns = [turn for turn in turns if live.marks[turn].may_be_interrupted]
        stops = [_Stop(turn, is_chosen=True) for turn in turns]
        if not stops:
            return usual

        # Beyond a bound, one stop is enough to tell a search that it has missed some run.
        middle = stops[len(stops) // 2]
        if not live.counts.may_overlap():
            stops = [middle._replace(beyond=live.counts.bound_on_overlaps())]
        elif live.is_spinning:
            stops = [
                middle._replace(beyond=live.counts.bound_on_spinning(waiting_place(live.last_task)))
            ]
        return step.pick("any_of", [usual, *stops])

    def _again(self, call: Call, history: History | None, draws: list[Draw], stop: int) -> Live:
        """Takes a step once more with the same choices, and stops it after so many callbacks."""
        live = self._live(call, history, may_use_kept=False)
        results = [result for _, _, result in draws]
        step = Step(self._handlers, call.handler, call.me, results, call.answers)
        try:
            return self._run(live, step, call, stop).live
        except (ProtocolError, Cancelled):
            raise
        except BaseException:
            raise self._divergence(History(self, history, call, (), 0), live) from None

    def _publish(self, live: Live) -> list[tuple[Any, ...]]:
        with live.activated(is_repeated=True):
            return live.publish()

    def _outcome(self, live: Live) -> _core.Frozen:
        """Returns all that can be seen of what a process has done since its latest event."""
        attributes = Record((name, visible(live, name)) for name in live.attributes)
        return self._codec.freeze((tuple(live.effects), attributes, live.summary()))

    def _conclude(
        self, call: Call, earlier: History | None, live: Live, draw_count: int, stop: _Stop
    ) -> tuple[_core.Frozen, _core.Frozen]:
        """Returns the state and the effects after a step, and records its history.

        The code has made `draw_count` draws. The choice of where to stop comes after those.
        """
        step = live.step
        try:
            effects = self._codec.freeze((*step.effects, *self._publish(live)))
            with live.activated(is_repeated=True):
                attributes = self._attributes(call, live, step)
        except (ProtocolError, Cancelled):
            raise
        except BaseException as error:
            message = f"A condition of q.until has raised {type(error).__name__}: {error}"
            raise ProtocolError(message, self._design.head(call.handler)) from error

        if live.counts.endless:
            self.endless.add(live.counts.endless)
        beyond = live.counts.beyond or stop.beyond
        if beyond is not None:
            attributes[BEYOND_BOUNDS] = True
            if BEYOND_BOUNDS not in attributes_of(self._codec, call.state):
                self.bounds_met.add(beyond)

        if ABANDONED not in attributes and self._is_plain(live):
            live.close()
            return self._codec.freeze(attributes), effects

        history = self._history_after(call, earlier, live, step.draws[:draw_count])
        history.is_chosen_stop = stop.is_chosen
        history.outcome = self._outcome(live)
        history.calls = live.awaited_calls()
        history.has_tasks = bool(live.tasks())

        earlier, event, draws = history.earlier, history.event, history.draws
        beginning = earlier.name if earlier else (self._setup_text, event.me, event.state)
        key = (beginning, event.handler, event.arguments, draws, history.callbacks, stop.is_chosen)
        known = self._histories.add(history, self._codec.freeze(key))
        if known.outcome != history.outcome:
            raise self._divergence(history, live)
        self._histories.keep(known, live)
        attributes[HISTORY] = known.name
        return self._codec.freeze(attributes), effects

    def _history_after(
        self, call: Call, earlier: History | None, live: Live, draws: list[Draw]
    ) -> History:
        """Returns the history, without a name, of a process that has just made these draws."""
        results = tuple(result for _, _, result in draws)
        # To go on only makes the latest event longer. So the state is then the same as if the
        # cascade had never stopped.
        if earlier is not None and self._goes_on(call):
            results = (*earlier.draws, *results)
            return History(self, earlier.earlier, earlier.event, results, len(live.marks))
        return History(self, earlier, call, results, len(live.marks))

    def _attributes(self, call: Call, live: Live, step: Step) -> Record:
        """Returns the attributes of a state, without the name of its history."""
        attributes = Record((name, visible(live, name)) for name in live.attributes)
        for name in self._handlers.roles[call.me].first_values:
            # A write to the disk can set an attribute, but cannot remove one.
            place = self._design.inspection.attributes.get(name, [None])[0]
            if name not in attributes:
                raise ProtocolError(f"self.{name} is durable, so it cannot be deleted.", place)
            step.freeze(f"durable attribute {name}", live.attributes[name], place)

        hidden = {
            INCARNATION: live.world.boot if self._handlers.may_restart(call.me) else 0,
            REQUESTS: live.open_requests(),
            WAITING: Record(live.waits),
            RESUMABLE: tuple(live.resumable()),
            OPTIONAL: tuple(live.cancellable()),
            ABANDONED: self._unanswered(call, step.new_calls),
        }
        attributes.update((name, value) for name, value in hidden.items() if value)
        return attributes

    def _is_plain(self, live: Live) -> bool:
        """Returns true if a copy of the attributes does all that the process itself would."""
        inspection = self._design.inspection
        if inspection.uses_identity or not live.has_only_attributes():
            return False
        try:
            self._codec.freeze(Record(live.attributes), True)
        except (Unfreezable, _core.Aliased, _core.TooDeep):
            return False

        # The object of a library may be tied to state in its module.
        for part in self._codec.walk(Record(live.attributes)):
            cls = type(part)
            is_known = cls.__module__.partition(".")[0] in _PLAIN_MODULES
            if not (is_known or inspection.is_own_class(cls)):
                return False
        return True

    def _changes(self, live: Live) -> int:
        """Returns the points which say that the hidden attributes may have changed."""
        points = 0
        for name in live.attributes:
            if type(visible(live, name)) is Hidden:
                points |= self._design.coverage.change_of(name)
        return points

    def lines(self, call: Call) -> list[Place] | None:
        history = self._history_of(call)
        if self._if_ignored(call, history) is not None:
            return None

        # The step may stop early, and only its result says where.
        (state, _, draws, exception), _ = self.take(call)
        name = None if exception else self._hidden_attribute(state, HISTORY, None)
        stop = self._histories.by_name[name].callbacks if name else -1

        with one_at_a_time:
            live = self._live(call, history, may_use_kept=False)
            step = Step(self._handlers, call.handler, call.me, [draw[2] for draw in draws])
            live.use_step(step)
            # The insides of a library that is served would tell the reader nothing.
            shows_libraries = self._handlers.roles[call.me].factory is None
            tracer = _LineTracer(live, step, shows_libraries)
            error = run_traced(tracer.trace, lambda: self._run(live, step, call, stop))
            tracer.finish_line()
            live.on_line = None
            live.close()

        frames = self._design.inspection.user_frames(_only_cause(error)) if error else []
        if frames:
            tracer.note((frames[-1].filename, frames[-1].lineno or 0))
        return list(tracer.effective) or [place for place in [tracer.running] if place]

    def waiting_lines(self, name: str) -> list[tuple[Place, dict[str, Any]]]:
        """Returns where each task waits after a history, with its variables that are plain data."""
        history = self._histories.by_name[name]
        if not history.has_tasks:
            return []

        lines = []
        with one_at_a_time:
            live = self.replay(history)
            for frame in filter(None, map(waiting_frame, live.tasks())):
                variables = {}
                for variable, value in frame.f_locals.items():
                    with contextlib.suppress(Unfreezable, _core.TooDeep):
                        variables[variable] = self._codec.thaw(self._codec.freeze(value))
                lines.append(((frame.f_code.co_filename, frame.f_lineno), variables))
            live.close()
        return lines


class _ShownSteps(Repetition):
    """The objects of a replay are real already. What is left is to use floats for its times."""

    def __init__(self, executor: ReplayExecutor, design: Design) -> None:
        self._executor = executor
        self._design = design

    def repeat(self, call: Call, expected: Result) -> None:
        result, _ = self._executor.take(call, is_shown=True)
        if result != expected:
            raise nondeterministic(self._design, call)

    def close(self) -> None:
        """Does nothing, because the `Histories` own all processes."""


def _only_cause(error: BaseException) -> BaseException:
    """Returns the one exception in a group, such as a `TaskGroup` raises, or else `error`."""
    group: Any = error
    while type(group).__name__.endswith("ExceptionGroup") and len(group.exceptions) == 1:
        [group] = group.exceptions
    return group  # type: ignore[no-any-return]


def visible(live: Live, name: str) -> Any:
    """Returns a frozen copy of an attribute, or a `Hidden` if it is not plain data."""
    value = live.attributes[name]
    try:
        return live.step.group.codec.freeze(value)
    except (Unfreezable, _core.TooDeep):
        return Hidden(type(value).__name__)


class _Watch:
    """Finds the callback before which a step must stop, so that predicates see every state."""

    def __init__(self, runtime: Runtime, live: Live, watched: set[str] | None) -> None:
        self._live = live
        self._watched = watched
        self._durable = runtime.design.durable_names
        self._sees_sends = runtime.sees_sends
        self._identity_test = runtime.identity_test
        self._sees_waits = watched is None or not watched.isdisjoint(("suspended", WAITING))
        self._seen = self._snapshot()
        self._has_changed = False
        self._has_sent = False

    def _snapshot(self) -> tuple[Any, Any]:
        """Returns what predicates can see of the process, and what is on its disk."""
        live = self._live
        watched = self._watched
        names = [name for name in live.attributes if watched is None or name in watched]
        values = [visible(live, name) for name in names]
        if self._identity_test:
            pairs = zip(names, values, strict=True)
            self._refuse_aliases([name for name, value in pairs if type(value) is not Hidden])

        # Nothing tells whether an object has changed, so each foreign callback may have.
        has_objects = any(type(value) is Hidden for value in values)
        marks = live.marks if has_objects else []
        foreign = sum(mark.is_foreign or mark.may_end_future for mark in marks)

        # Otherwise a later send may join the step: a receiver cannot tell a message that is not yet
        # sent from a slow one, and a crash of its sender may lose it either way.
        kinds = ("output", "send", "broadcast") if self._sees_sends else ("output",)
        effects = sum(effect[0] in kinds for effect in live.step.effects)
        waits = sorted(live.waits) if self._sees_waits else []

        disk = [visible(live, name) for name in self._durable if name in live.attributes]
        return (names, values, foreign, effects, waits), disk

    def _refuse_aliases(self, names: list[str]) -> None:
        """Refuses an `is` in a predicate if these plain attributes share an object."""
        live = self._live
        try:
            live.step.group.codec.freeze([live.attributes[name] for name in names], True)
        except _core.Aliased:
            raise ProtocolError(
                "A predicate gets copies of plain data, so `is` cannot see that an object is "
                "shared. Write == or !=, or assert it in a handler.",
                self._identity_test,
            ) from None

    def has_missed_a_state(self) -> bool:
        """Returns true if the latest callback should have begun a step of its own."""
        live = self._live
        has_sent = self._has_sent
        self._has_sent = any(effect[0] in ("send", "broadcast") for effect in live.step.effects)
        if not (live.marks[-1].is_foreign or live.marks[-1].may_end_future):
            return False

        view, disk = self._snapshot()
        is_change = (view, disk) != self._seen
        self._seen = view, disk
        # A step changes its process before it sends. One that did both would hide a crash between
        # the two, and the states in which the message has arrived before the change.
        if is_change and (self._has_changed or has_sent):
            return True
        self._has_changed |= is_change
        return False


class _LineTracer:
    """Finds the lines that change an attribute, send, or set a timer."""

    def __init__(self, live: Live, step: Step, shows_libraries: bool) -> None:
        self._live = live
        self._step = step
        self._shows_libraries = shows_libraries
        live.on_line = self.note
        self._last_snapshot = self._snapshot()
        #: The latest line of the user's code that has begun, or else that of a library.
        self.running: Place | None = None
        #: The lines that have had an effect, as an ordered set.
        self.effective: dict[Place, None] = {}

    def _snapshot(self) -> Any:
        live = self._live
        effects = len(self._step.effects) - len(self._step.new_calls)
        return [visible(live, name) for name in live.attributes], effects, len(self._step.draws)

    def note(self, place: Place | None) -> None:
        """Notes that a line has had an effect."""
        if place and self._is_shown(place[0]):
            self.effective[place] = None

    def _is_shown(self, file: str) -> bool:
        return self._shows_libraries or not is_library(file)

    def finish_line(self) -> None:
        """Credits the running line with whatever has changed since the last call."""
        snapshot = self._snapshot()
        if snapshot != self._last_snapshot:
            self.note(self.running)
        self._last_snapshot = snapshot

    def trace(self, frame: FrameType, event: str, _: object) -> Any:
        """The function for `sys.settrace`."""
        file = frame.f_code.co_filename
        if is_of_python(file) or file.startswith("<") or not self._is_shown(file):
            return None
        if event == "line" and not frame.f_code.co_name.startswith("<"):
            is_in_own_line = self.running is not None and not is_library(self.running[0])
            if not (is_library(file) and is_in_own_line):
                self.finish_line()
                self.running = (file, frame.f_lineno)
        return self.trace
