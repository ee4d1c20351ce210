"""The world (`_virtual/worlds.py`) of a predicate that reads the objects of replayed processes."""

from __future__ import annotations

import contextlib
import functools
import inspect
import sys
import types
from collections.abc import Callable, Iterator, Sequence
from typing import Any, NoReturn, TypeVar

from quorate._design.predicates import Predicate
from quorate._errors import ProtocolError
from quorate._execution.isolation.module_state import ModuleState, one_at_a_time
from quorate._execution.replay.executor import Histories
from quorate._execution.replay.expiries import (
    DEPENDS_ON_EXPIRY,
    EVALUATIONS_MAX,
    TOO_MANY_EXPIRIES,
    Expiries,
    LaterClock,
)
from quorate._execution.replay.live_process import Live
from quorate._execution.replay.redis_view import RedisView, is_called_by_fakeredis
from quorate._execution.stacks import running_place
from quorate._source.places import is_of_python, shown
from quorate._virtual import worlds

T = TypeVar("T")


class Inspector(worlds.World):
    """The world of a predicate, which may read the objects of replayed processes.

    A method of such an object runs with the clock, the id and the modules of its own process.
    """

    def __init__(
        self,
        histories: Histories,
        module_state: ModuleState,
        predicate: str,
        has_floats: bool,
        answers: Sequence[bool] = (),
    ) -> None:
        """If it `has_floats`, its processes get a float in the place of each `Time`."""
        self._has_floats = has_floats
        self.expiries = Expiries(answers)
        self._redis = RedisView(self.expiries, self.refuse)
        #: The clock that it has got from each process, by the address of that.
        self._clocks: dict[int, worlds.World] = {}
        #: The latest process that it has shown with a `Time`.
        self.with_open_times: Live | None = None
        self._module_state = module_state
        self._histories = histories
        self._predicate = predicate
        self._lives: dict[str, Live] = {}
        #: The process whose object was used last.
        self._latest: Live | None = None
        #: The process of each object by its address. The object is kept, so that this stays valid.
        self._owners: dict[int, tuple[Live, Any]] = {}
        #: The calls of methods of those objects that have not returned, the innermost last.
        self._methods: list[tuple[types.FrameType, Live]] = []
        #: Whether code has begun since the latest change of process. If not, no module is changed.
        self._has_run_code = False
        self._refusal: ProtocolError | None = None
        self._caches: dict[Any, Any] = {}

    def attribute(self, history_name: str, name: str) -> Any:
        """Returns the real value of an attribute. It is of a new process, so it may be changed."""
        if history_name not in self._lives:
            history = self._histories.by_name[history_name]
            # The code that the replay runs is not the predicate's.
            profile = sys.getprofile()
            sys.setprofile(None)
            self._enter(None)
            try:
                live = self._lives[history_name] = history.executor.replay(history)
                if live.world.has_open_times:
                    self.with_open_times = live
                if live.world.has_open_times and self._has_floats:
                    with contextlib.closing(live):
                        live = history.executor.replay_with_numbers(history, live)
                    self._lives[history_name] = live
                if fault := live.world.transactions.hide_uncommitted():
                    self.refuse(fault)
                roots = [*live.attributes.values(), *live.changes.values()]
                self._redis.watch(self._adopt(live, roots))
            finally:
                sys.setprofile(profile)

        live = self._lives[history_name]
        self._enter(live)
        return live.attributes[name]

    def _adopt(self, live: Live, roots: list[Any]) -> list[Any]:
        """Notes that the objects to which `roots` lead belong to a process, and returns them."""
        things = self._module_state.private_objects(roots)
        for thing in things:
            self._owners.setdefault(id(thing), (live, thing))
        return things

    def _enter(self, live: Live | None) -> None:
        """Gives the predicate the world of a process. `None` makes way for a replay."""
        if live is None or live is not self._latest:
            self._latest = live
            self._module_state.switch_to(live.changes if live else None, not self._has_run_code)
            self._has_run_code = False

    @contextlib.contextmanager
    def activated(self) -> Iterator[None]:
        """Makes this the world of its thread, and ends its processes afterwards."""
        modules = self._module_state
        with one_at_a_time:
            try:
                with modules.entered({}), worlds.entered(self), modules.following(self._follow):
                    yield
            finally:
                for live in self._lives.values():
                    self._refusal = self._refusal or live.step.refusal
                    live.close()
                # The predicate keeps this object, which must not keep theirs from being collected.
                self._lives, self._owners, self._clocks, self._latest = {}, {}, {}, None
                if self._refusal:
                    raise self._refusal
            modules.check()

    def _follow(self, frame: types.FrameType, event: str, argument: object) -> None:
        """Enters the process of each object whose method runs, and notes what code may read."""
        if event == "call":
            owner = self._owner(_receiver(frame)) if self._owners else None
            if owner:
                self._methods.append((frame, owner))
                self._enter(owner)
            self._has_run_code |= not is_of_python(frame.f_code.co_filename)
            self._module_state.note_read(self._predicate, frame, bool(self._methods))

        elif event == "return" and self._methods and self._methods[-1][0] is frame:
            _, live = self._methods.pop()
            if self._methods:
                self._enter(self._methods[-1][1])
                self._has_run_code = True
            else:
                # The result may be a new object, such as a cursor or a pipeline.
                self._adopt(live, [argument])

        # A method in C may call back, as SQLite does for the time.
        elif event == "c_call" and not self._methods:
            owner = self._owner(getattr(argument, "__self__", None))
            if owner:
                self._enter(owner)

    def _owner(self, thing: object) -> Live | None:
        return self._owners[id(thing)][0] if id(thing) in self._owners else None

    def seconds(self, start: int) -> Any:
        if self._latest is None:
            self.refuse(f"{self._predicate} cannot read a clock. Keep a flag in an attribute.")
        world = self._latest.world
        if is_called_by_fakeredis():
            return world.seconds(start)

        # The first evaluation sees the time of the latest event, so its counterexample is real.
        if id(world) not in self._clocks:
            what = f"something that {shown(running_place())} reads"
            has_expired = functools.partial(self.expiries.has_expired, what)
            is_later = has_expired()
            self._clocks[id(world)] = (
                LaterClock(has_expired, self.refuse, world) if is_later else world
            )
        return self._clocks[id(world)].seconds(start)

    def process_id(self) -> int:
        return self._latest.world.process_id() if self._latest else 0

    def seeded(self) -> dict[Any, Any]:
        return {}

    def caches(self) -> dict[Any, Any]:
        return self._latest.world.caches() if self._latest else self._caches

    def _refuse_chance(self, *_: object) -> NoReturn:
        self.refuse(f"{self._predicate} may only read, not send or choose.")

    choose = unique_bytes = _refuse_chance  # type: ignore[assignment]

    def refuse(self, message: str) -> NoReturn:
        self._refusal = ProtocolError(message, running_place())
        raise self._refusal


def inspected(
    histories: Histories,
    module_state: ModuleState,
    stated: Predicate,
    evaluate: Callable[[Inspector], T],
    truth_of: Callable[[T], tuple[bool, bool]],
) -> T:
    """Returns the result of a predicate that may read the objects of replayed processes.

    `truth_of` gives the first two parts of its `Truth`.

    If it fails on an object with a `Time`, it must fail with floats too. Otherwise the check starts
    again with floats. It is refused if its result depends on whether something has expired.
    """
    predicate, kind, place = stated.method, stated.kind, stated.place

    def holds(result: T) -> bool:
        return truth_of(result)[1]

    def meaning_of(result: T) -> object:
        # A trigger that only an expiry makes true would start an obligation.
        return truth_of(result) if kind == "leads_to" else holds(result)

    inspector = Inspector(histories, module_state, predicate, has_floats=False)
    try:
        with inspector.activated():
            result = evaluate(inspector)
    except ProtocolError as error:
        if inspector.with_open_times and isinstance(error.__cause__, TypeError):
            inspector.with_open_times.need_numbers()
        raise

    if inspector.with_open_times and not holds(result):
        second = Inspector(histories, module_state, predicate, has_floats=True)
        with second.activated():
            holds_with_floats = holds(evaluate(second))
        if holds_with_floats:
            inspector.with_open_times.need_numbers()

    # An invariant that fails needs no time to pass for that, so its counterexample is real. Any
    # other result may change as time passes, as that of `is_final` does after the last event.
    if kind == "invariant" and not holds(result):
        return result
    evaluation_count = 1
    while answers := inspector.expiries.next_answers():
        evaluation_count += 1
        if evaluation_count > EVALUATIONS_MAX:
            raise ProtocolError(TOO_MANY_EXPIRIES.format(predicate=predicate), place)

        inspector = Inspector(histories, module_state, predicate, False, answers)
        with inspector.activated():
            is_same = meaning_of(evaluate(inspector)) == meaning_of(result)
        if not is_same:
            what = inspector.expiries.last_expired()
            raise ProtocolError(DEPENDS_ON_EXPIRY.format(predicate=predicate, what=what), place)
    return result


def _receiver(frame: types.FrameType) -> Any:
    """Returns the first argument of a call, which is `self` in a method, or `None`."""
    code = frame.f_code
    if code.co_argcount:
        return frame.f_locals.get(code.co_varnames[0])
    if code.co_flags & inspect.CO_VARARGS:
        arguments = frame.f_locals.get(code.co_varnames[code.co_kwonlyargcount])
        return arguments[0] if type(arguments) is tuple and arguments else None
    return None
