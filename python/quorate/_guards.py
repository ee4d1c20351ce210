"""The worlds (`_virtual.py`) of the code beside a replay: compiled steps, and predicates."""

from __future__ import annotations

import contextlib
import sys
import types
from collections.abc import Iterator
from typing import Any, NoReturn

from . import _virtual
from ._api import Step
from ._errors import NeedsReplay, ProtocolError
from ._live import Live
from ._module_state import Changes, ModuleState
from ._places import running_place
from ._replay import Histories, one_at_a_time


class _Guard(_virtual.World):
    """The world of a step that is not replayed, in which a library may use the clock or chance."""

    def __init__(self, step: Step) -> None:
        self._step = step

    def _need_replay(self, *_: Any) -> NoReturn:
        self._step.refuse("This uses the clock or chance.", running_place(), NeedsReplay)

    seconds = choose = unique_bytes = process_id = _need_replay  # type: ignore[assignment]
    seeded = caches = _need_replay

    def refuse(self, message: str) -> NoReturn:
        self._step.refuse(message, running_place())


@contextlib.contextmanager
def guarded(step: Step, module_state: ModuleState) -> Iterator[None]:
    """Keeps a step that is not replayed from all that is outside its state."""
    changes: Changes = {}
    try:
        with one_at_a_time, module_state.entered(changes):
            with _virtual.entered(_Guard(step)), module_state.following():
                yield
    finally:
        module_state.check()
        # Only a replayed process can have its own copy of a module's state.
        if changes and not step.refusal:
            step.refusal = NeedsReplay("This changes the state of a package.")


class Inspector(_virtual.World):
    """The world of a predicate, which may read the objects of replayed processes."""

    def __init__(self, histories: Histories, module_state: ModuleState, predicate: str) -> None:
        self._module_state = module_state
        self._histories = histories
        self._predicate = predicate
        self._lives: dict[str, Live] = {}
        #: The process whose object was read last. Such an object may look at the clock.
        self._latest: Live | None = None
        self._refusal: ProtocolError | None = None
        self._caches: dict[Any, Any] = {}

    def attribute(self, history_name: str, name: str) -> Any:
        """Returns the real value of an attribute. It is of a new process, so it may be changed."""
        if history_name not in self._lives:
            history = self._histories.by_name[history_name]
            # The code that the replay runs is not the predicate's.
            profile = sys.getprofile()
            sys.setprofile(None)
            try:
                self._lives[history_name] = history.replayer.replay(history)
            finally:
                sys.setprofile(profile)

        if self._latest is not self._lives[history_name]:
            self._latest = self._lives[history_name]
            self._module_state.switch_to(self._latest.changes)
        return self._latest.attributes[name]

    @contextlib.contextmanager
    def activated(self) -> Iterator[None]:
        """Makes this the world of its thread, and ends its processes afterwards."""
        modules = self._module_state
        with one_at_a_time:
            try:
                with modules.entered({}), _virtual.entered(self), modules.following(self._note):
                    yield
            finally:
                for live in self._lives.values():
                    self._refusal = self._refusal or live.step.refusal
                    live.close()
                if self._refusal:
                    raise self._refusal
            modules.check()

    def _note(self, code: types.CodeType) -> None:
        self._module_state.note_read(self._predicate, code, len(self._lives) == 1)

    def seconds(self, start: int) -> Any:
        if self._latest is None:
            self.refuse(f"{self._predicate} cannot read a clock. Keep a flag in an attribute.")
        return self._latest.world.seconds(start)

    def process_id(self) -> int:
        return self._latest.world.process_id() if self._latest else 0

    def seeded(self) -> dict[Any, Any]:
        return {}

    def caches(self) -> dict[Any, Any]:
        return self._latest.world.caches() if self._latest else self._caches

    def _refuse_chance(self, *_: Any) -> NoReturn:
        self.refuse(f"{self._predicate} may only read, not send or choose.")

    choose = unique_bytes = _refuse_chance  # type: ignore[assignment]

    def refuse(self, message: str) -> NoReturn:
        self._refusal = ProtocolError(message, running_place())
        raise self._refusal
