"""The worlds (`_virtual.py`) of the code beside a replay: compiled steps, and predicates."""

from __future__ import annotations

import contextlib
from collections.abc import Iterator
from typing import Any, NoReturn

from . import _virtual
from ._api import Step
from ._errors import NeedsReplay, ProtocolError
from ._live import Live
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


def guarded(step: Step, is_needed: bool) -> contextlib.AbstractContextManager[None]:
    """Returns a context in which a step that is not replayed reaches nothing outside its state."""
    if not is_needed:
        return contextlib.nullcontext()
    _virtual.install()
    return _virtual.entered(_Guard(step))


class Inspector(_virtual.World):
    """The world of a predicate, which may read the objects of replayed processes."""

    def __init__(self, histories: Histories, predicate: str) -> None:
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
            self._lives[history_name] = history.replayer.replay(history)
        self._latest = self._lives[history_name]
        return self._latest.attributes[name]

    @contextlib.contextmanager
    def activated(self) -> Iterator[None]:
        """Makes this the world of its thread, and ends its processes afterwards."""
        with one_at_a_time:
            _virtual.install()
            try:
                with _virtual.entered(self):
                    yield
            finally:
                for live in self._lives.values():
                    self._refusal = self._refusal or live.step.refusal
                    live.close()
                if self._refusal:
                    raise self._refusal

    def seconds(self, start: int) -> Any:
        if self._latest is None:
            self.refuse(f"{self._predicate} cannot read a clock. Keep a flag in an attribute.")
        return self._latest.world.seconds(start)

    def process_id(self) -> int:
        return self._latest.world.process_id() if self._latest else 0

    def seeded(self) -> set[Any]:
        return set()

    def caches(self) -> dict[Any, Any]:
        return self._latest.world.caches() if self._latest else self._caches

    def _refuse_chance(self, *_: Any) -> NoReturn:
        self.refuse(f"{self._predicate} may only read, not send or choose.")

    choose = unique_bytes = _refuse_chance  # type: ignore[assignment]

    def refuse(self, message: str) -> NoReturn:
        self._refusal = ProtocolError(message, running_place())
        raise self._refusal
